# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# md-raid1-remote with TLS. Each disk is dm-integrity with CRC32C and its bitmap, which costs less than its journal
# summed NAME DEVICE: prints dm-integrity on that device. With the default buffer_sectors, Linux 6.12 panics over TLS
summed() {
	modprobe dm-integrity && dd if=/dev/zero of="$2" bs=1M count=1 oflag=direct status=none &&
		dm "$1" "0 $((48 << 11)) integrity $2 0 4 B 4 internal_hash:crc32c block_size:4096 buffer_sectors:8 fix_padding" &&
		dd if=/dev/zero of="/dev/mapper/$1" bs=1M count=48 oflag=direct conv=fsync status=none
}
up() {
	tls_service && nvme gen-tls-key --hostnqn="$(nvme show-hostnqn)" --subsysnqn=nullb1 --insert >&2 &&
		a=$(summed a "$(disk nullb0)") && b=$(summed b "$(nvme_disk nullb1 --tls)") && md_mirror "$a" --write-mostly "$b"
}
down() { md_mirror_gone; dm_gone a; dm_gone b; nvme_disk_gone nullb1; disk_gone nullb0; }
