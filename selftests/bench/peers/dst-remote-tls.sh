# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# dst-remote with TLS and a pre-shared key
# against: nvme-tcp-tls
up() { tls_service && modprobe dstblk && dstctl key create k >&2 && a=$(dst_export nullb0 --tls --allow key:k) && dst_volume v minimal "${a/dst/dst+tls}?key=k"; }
down() { dst_volume_gone v; dst_export_gone nullb0; }
