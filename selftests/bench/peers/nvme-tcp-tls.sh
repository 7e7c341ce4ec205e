# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# nvme-tcp with TLS and a pre-shared key
up() { tls_service && nvme gen-tls-key --hostnqn="$(nvme show-hostnqn)" --subsysnqn=nullb0 --insert >&2 && nvme_disk nullb0 --tls; }
down() { nvme_disk_gone nullb0; }
