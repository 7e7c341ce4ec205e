# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# dst-remote with a key, and so encrypted. On a real machine, udev loads the driver for the AES instructions
# against: nvme-tcp-tls
up() { modprobe -a aesni-intel dstblk && dstctl key create k >&2 && a=$(dst_export nullb0 --allow key:k) && dst_volume v minimal "$a?key=k"; }
down() { dst_volume_gone v; dst_export_gone nullb0; }
