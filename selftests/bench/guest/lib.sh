# shellcheck shell=bash disable=SC2154
# SPDX-License-Identifier: GPL-2.0
# Functions for the files in peers, to be sourced in the VM. A function that makes a device prints its path.

# disk NAME: a null_blk disk of 64 MiB with its data in memory, which is allocated at once
disk() {
	modprobe null_blk nr_devices=0
	local d=/sys/kernel/config/nullb/$1
	mkdir "$d" || return
	echo 64 > "$d/size"
	echo 4096 > "$d/blocksize"    # null_blk copies data in pieces of this size
	echo 0 > "$d/irqmode"    # complete at once, in the submitter
	nproc > "$d/submit_queues"
	echo 128 > "$d/hw_queue_depth"
	echo 2048 > "$d/max_sectors"
	echo 1 > "$d/memory_backed"
	echo 1 > "$d/power"
	dd if=/dev/zero of="/dev/$1" bs=1M count=64 oflag=direct 2> /dev/null || return
	echo "/dev/$1"
}
disk_gone() { rmdir "/sys/kernel/config/nullb/$1"; }

# appears GLOB COMMAND...: runs COMMAND, and prints the path of the new block device that matches GLOB
appears() {
	local glob=$1 before device i
	shift
	before=" $(compgen -G "$glob" | tr '\n' ' ') "
	"$@" >&2 || return
	for ((i = 0; i < 100; i++)); do
		for device in $(compgen -G "$glob"); do
			[[ $before == *" $device "* || ! -b $device || $(blockdev --getsz "$device") = 0 ]] || { echo "$device"; return; }
		done
		sleep 0.1
	done
	echo "nothing new among $glob" >&2
	return 1
}

# cached DEVICE: reads it once, so that its server has all data in the page cache
cached() { dd if="$1" of=/dev/null bs=1M iflag=direct status=none && echo "$1"; }

# tls_service: starts tlshd
tls_service() {
	# On a real machine, udev loads the driver for the AES instructions.
	modprobe -a aesni-intel nvme-keyring tls
	tlshd -s > /tmp/tlshd 2>&1 &
	sleep 1
}

# nvme_disk NAME [--tls]: a disk NAME exported and connected over NVMe/TCP on loopback
nvme_disk() {
	modprobe -a nvmet-tcp nvme-tcp
	local t=/sys/kernel/config/nvmet
	mkdir -p "$t/subsystems/$1/namespaces/1"
	echo 1 > "$t/subsystems/$1/attr_allow_any_host"
	disk "$1" > "$t/subsystems/$1/namespaces/1/device_path"
	echo 1 > "$t/subsystems/$1/namespaces/1/enable"
	if mkdir "$t/ports/1" 2> /dev/null; then
		(cd "$t/ports/1" && echo ipv4 > addr_adrfam && echo tcp > addr_trtype && echo 4420 > addr_trsvcid && echo 127.0.0.1 > addr_traddr)
		[ ! "${2-}" ] || echo tls1.3 > "$t/ports/1/addr_tsas"
	fi
	ln -s "$t/subsystems/$1" "$t/ports/1/subsystems/$1"
	appears '/dev/nvme*n1' nvme connect -t tcp -a 127.0.0.1 -s 4420 -n "$1" -i "$(nproc)" "${@:2}"
}
nvme_disk_gone() {
	local t=/sys/kernel/config/nvmet
	nvme disconnect -n "$1" > /dev/null
	rm "$t/ports/1/subsystems/$1"
	rmdir "$t/subsystems/$1/namespaces/1" "$t/subsystems/$1"
	disk_gone "$1"
}

# dm NAME TABLE-LINE...: a device-mapper device. It doesn't wait for udev, which does not run here.
dm() {
	local name=$1
	shift
	printf '%s\n' "$@" | dmsetup create "$name" --noudevsync --noudevrules
	dmsetup mknodes "$name"
	echo "/dev/mapper/$name"
}
dm_gone() { dmsetup remove --noudevsync "$1"; }

# md_mirror OPTION|DISK...: /dev/md0, a raid1 without metadata and without bitmap
md_mirror() {
	mdadm --build /dev/md0 --level=1 --raid-devices=2 --assume-clean "$@" >&2
	echo /dev/md0
}
md_mirror_gone() { mdadm --stop /dev/md0 2> /dev/null; }

# dst_export NAME [OPTION...]: a disk NAME exported over TCP on loopback; prints its address
dst_export() {
	local port=$((7700 + ${1#nullb}))
	modprobe dstblk
	dstctl export add "$1" "$(disk "$1")" --listen "dst://127.0.0.1:$port" "${@:2}" >&2 || return
	echo "dst://127.0.0.1:$port/$1"
}
dst_export_gone() { dstctl export remove --force "$1" >&2; disk_gone "$1"; }

# dst_volume NAME POLICY NODE...: a volume without unwritten extents, which DST would read without any disk
dst_volume() {
	local name=$1 policy=$2
	shift 2
	modprobe dstblk
	dstctl policy load "$policy" >&2 && dstctl volume create "$name" --policy "$policy" "${settings[@]}" "$@" >&2 || return
	dstctl volume show "$name" --json | jq -e '.written == .size' > /dev/null ||
		dd if=/dev/zero of="/dev/dst/$name" bs=1M count="$(blockdev --getsize64 "/dev/dst/$name")B" oflag=direct conv=fsync status=none ||
		return
	echo "/dev/dst/$name"
}
# dst_synced NAME: waits until all copies are in sync
dst_synced() { dstctl volume wait "$1" --until in-sync --timeout 60 >&2; }
dst_volume_gone() { dstctl volume stop "$1" >&2; }
