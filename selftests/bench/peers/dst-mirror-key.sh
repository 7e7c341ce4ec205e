# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# dst-mirror-remote with a key, and so encrypted
# against: md-integrity-tls
up() {
	modprobe -a aesni-intel dstblk && dstctl key create k >&2 && a=$(disk nullb0) && b=$(dst_export nullb1 --allow key:k) &&
		dst_volume v mirror "$a" "$b?key=k" && dst_synced v
}
down() { dst_volume_gone v; dst_export_gone nullb1; disk_gone nullb0; }
