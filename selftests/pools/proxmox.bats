#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The storage plugin, called through Proxmox's own library. PVE_LIBRARY names the folder with its PVE/: see docs/dev/testing.md.
# shellcheck disable=SC2034,SC2154 # the libraries use ip and page, and set pv
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
load ../lib/guide
export BATS_TEST_TIMEOUT=3000 DM_DISABLE_UDEV=1 page=howto-proxmox.md
disk=dst:vm-100-disk-0

setup() {
	common_setup
	requires file /x/proxmox-library/PVE/Storage.pm
	ip=([alpha]=192.0.2.1 [beta]=192.0.2.2 [gamma]=192.0.2.3 [delta]=192.0.2.4)
	tmp=$BATS_TEST_TMPDIR
	[ -e /usr/share/perl5/JSON.pm ] || cp -a /x/proxmox/usr/. /usr/
	sed -n '/^dst: dst/,/^```/ { /```/d; p }' "$BATS_TEST_DIRNAME/../build/$page" > "$tmp/storage.cfg"
	echo '{}' > "$tmp/guests.json"
	mkdir -p "$tmp/bin" /dev/dst
	# All machines see all devices of this kernel, so dstctl may link the wrong one. This does what each machine's udev would do.
	install /dev/fd/0 "$tmp/bin/dstctl" <<-'H'
		#!/bin/bash
		/usr/sbin/dstctl "$@" || exit
		[[ $3 =~ acquire|open ]] || exit 0
		/usr/sbin/dstctl volume list --json | jq -r '.[] | select(.major > 0) | "\(.name) \(.major):\(.minor)"' | while read -r name number; do
			ln -sf "../$(basename "$(readlink "/sys/dev/block/$number")")" "/dev/dst/$name"
		done
	H
}

on_machine() { inside "$1" bash -c "${2//\/dev\/sdb/${pv[$1]}}"; }
# cluster [MACHINE...]: follows the guide, and adds more hosts. Only gamma has a small pool. With $folder, the disks are there
cluster() {
	local m
	hosts alpha beta gamma "$@"
	# shellcheck disable=SC2004 # pv has names as its keys
	for m in ${folder:+"${all[@]}"}; do pv[$m]=$(BATS_TEST_TMPDIR=$folder loop_disk "$m" 1G); done
	for m in alpha beta "$@"; do truncate -s "${pool_size:-10G}" "$(losetup -nO BACK-FILE "${pv[$m]}")"; losetup -c "${pv[$m]}"; done
	truncate -s "${small_size:-1G}" "$(losetup -nO BACK-FILE "${pv[gamma]}")"
	losetup -c "${pv[gamma]}"
	steps "Set up the hosts" 4
	for m; do pool "$m" --class guests; on alpha machine add "$m"; done
}
# pve MACHINE FUNCTION ARGUMENT...: see call.pl. A warning of Perl is a failure
pve() {
	local status=0 errors=$tmp/errors.$BASHPID
	inside "$1" "$BATS_TEST_DIRNAME/proxmox/call.pl" "$tmp" "${@:2}" 2> "$errors" || status=$?
	cat "$errors" >&2
	! grep -v ': DST: ' "$errors" | grep -q '^perl warns' && return $status
}
# says WANTED MACHINE FUNCTION ARGUMENT...: the results, without quotes
says() { equal "${*:3}" "$(pve "${@:2}" | xargs)" "$1"; }
# fails REGEX MACHINE FUNCTION ARGUMENT...
fails() { run ! pve "${@:2}"; echo "$output"; [[ $output =~ $1 && $output != *" line "[0-9]* ]]; }
images() { pve "$1" vdisk_list dst "${@:2}" | jq -r '[.dst[].volid[4:]] | join(" ")'; }
owner() { echo "{\"100\": {\"node\": \"$1\", \"type\": \"qemu\"}}" > "$tmp/guests.json"; }
# activate MACHINE VOLID [SNAPSHOT]: sets $dev
activate() {
	pve "$1" activate_volumes "[\"$2\"]" "${3:-undef}"
	dev=$(readlink -e "$(pve "$1" path "$2" "${3:-undef}" | head -n 1 | xargs)")
}
deactivate() { pve "$1" deactivate_volumes "[\"$2\"]" "${3:-undef}"; }
mark() { printf "%4096s" "$1"; }
writes() { mark "$2" | dd of="$1" bs=4k iflag=fullblock oflag=direct conv=nocreat,fsync status=none; }
reads() { dd if="$1" bs=4k count=1 iflag=direct status=none | cmp - <(mark "$2"); }
runs_guest() { background sh -c "exec sleep 1d < $1"; sleep 1; }
is_empty() { equal "left in the pools" "$(holders)$(snapshots)" ""; }

@test "each name and size of Proxmox works, and the status counts the copies once" {
	local name state=vm-123456789-state-a123456789b123456789c123456789d123456789 names=()
	cluster
	pve alpha storage_info | jq -e '.dst | .active == 1 and .shared == 1 and .used == 0 and .total > 9.5e9 and .total < 11e9'
	says $disk alpha vdisk_alloc dst 100 raw undef 1048576
	pve gamma storage_info | jq -e '.dst.used > 1e9 and .dst.used < 1.3e9'
	says "1073741824 raw 0 null" gamma volume_size_info $disk
	says dst:vm-100-disk-1 beta vdisk_alloc dst 100 undef undef 528
	says "540672 raw 0 null" alpha volume_size_info dst:vm-100-disk-1
	for name in cloudinit:4096 fleece-0:1 state-suspend-2027-01-15:130 state-part1:128; do
		says "dst:vm-100-${name%:*}" alpha vdisk_alloc dst 100 raw "vm-100-${name%:*}" "${name#*:}"
		names+=("vm-100-${name%:*}")
	done
	says dst:$state beta vdisk_alloc dst 123456789 raw $state 8192
	equal images "$(images beta 100)" "$(printf '%s\n' "${names[@]}" vm-100-disk-{0,1} | sort | xargs)"
	equal images "$(images gamma 123456789)" $state
	on alpha machine list --json | jq -e 'all(.volumes[]; .witnesses == ["gamma"])'
	equal images "$(images alpha undef '["dst:vm-100-cloudinit"]')" vm-100-cloudinit
	pve alpha volume_list dst 123456789 images | jq -e '.[0] | .size == 8388608 and .content == "images" and .format == "raw"'
	activate gamma dst:$state
	writes "$dev" ram
	on beta volume show long:$state

	fails "vm-100-cloudinit exists" beta vdisk_alloc dst 100 raw vm-100-cloudinit 4096
	fails "format raw, not qcow2" beta vdisk_alloc dst 100 qcow2 undef 4096
	fails "must begin with vm-100-" beta vdisk_alloc dst 100 raw vm-101-disk-0 4096
	fails "no name for an image" beta vdisk_alloc dst 100 raw 'vm-100-a b;c' 4096
	fails "DST: .*Add a machine or a disk" beta vdisk_alloc dst 100 raw undef $((100 << 20))
	fails "DST: no pool .* vm-100-disk-9" beta activate_volumes '["dst:vm-100-disk-9"]'
	fails "storage 'dst' has all disks" beta '->on_add_hook' second '{}'
	says "" beta '->on_add_hook' dst '{}'
	for name in $(images alpha); do pve alpha vdisk_free "dst:$name"; done
	is_empty

	sed -i '/dst-class/d' "$tmp/storage.cfg"
	printf '\tdst-copies 3\n\tshared 0\n' >> "$tmp/storage.cfg"
	pve alpha storage_info | jq -e '.dst | .shared == 1 and .total < 1.1e9'
	says $disk alpha vdisk_alloc dst 100 raw undef 4096
	equal places "$(places alpha vm-100-disk-0)" alpha,beta,gamma/
	printf '\tdst-class nvme\n' >> "$tmp/storage.cfg"
	fails "DST: .*nvme" alpha vdisk_alloc dst 100 raw undef 4096
}

@test "a guest migrates, grows, and starts elsewhere when its host has died" {
	local old guest
	cluster delta
	owner alpha
	on alpha volume create vm-100-disk-0 --size 20M --on alpha,beta --witness-on gamma --guest
	activate alpha $disk
	pve alpha qemu_blockdev_options $disk 10.0 '{}' | jq -e '.driver == "host_device" and .filename == "/dev/dst/vm-100-disk-0"'
	says storage alpha volume_qemu_snapshot_method $disk
	old=$dev
	runs_guest "$old"
	guest=$background
	activate alpha $disk
	writes "$old" 1

	activate delta $disk
	deactivate delta $disk
	writes "$old" cancelled
	activate delta $disk
	runs_guest "$dev"
	writes "$old" 2
	reads "$dev" 2
	owner delta
	writes "$dev" 3
	not writes "$old" wrong
	kill_wait "$guest"
	deactivate alpha $disk
	guest=$background old=$dev
	pve delta volume_resize $disk $((30 << 20 | 512)) 1
	equal size "$(blockdev --getsize64 "$old")" $((30 << 20 | 4096))
	fails "in use on delta" alpha vdisk_free $disk

	owner beta
	fails "in use on delta" beta activate_volumes "[\"$disk\"]"
	isolate delta
	pve beta vdisk_list dst | jq -e '.dst[0].size == 31461376'
	activate beta $disk
	reads "$dev" 3
	background writes "$old" wrong
	reconnect delta
	not wait "$background"
	kill_wait "$guest"
	reads "$dev" 3
	sleep 20
	pve alpha vdisk_free $disk
	is_empty
	not runs_on delta vm-100-disk-0
}

@test "snapshots are rolled back, renamed, mounted on a host without them, and freed with their disk" {
	local long=a123456789b123456789c123456789d123456789
	cluster delta
	owner delta
	on alpha volume create vm-100-disk-0 --size 20M --on alpha,beta --witness-on gamma --guest
	says 1 delta volume_has_feature snapshot $disk
	says 1 delta volume_snapshot_needs_fsfreeze $disk
	activate delta $disk
	mkfs.ext4 -q "$dev"
	mkdir "$tmp/mnt"
	mount "$dev" "$tmp/mnt"
	echo first > "$tmp/mnt/file"
	fsfreeze -f "$tmp/mnt"
	pve delta volume_snapshot $disk vzdump
	fsfreeze -u "$tmp/mnt"
	echo second > "$tmp/mnt/file"
	fails "in use on delta" delta volume_snapshot_rollback $disk vzdump
	umount "$tmp/mnt"
	pve delta volume_snapshot $disk $long
	fails "exists" delta volume_snapshot $disk $long

	for m in alpha delta; do
		activate $m $disk vzdump
		equal path "$(readlink -e "$(pve $m map_volume $disk vzdump | xargs)")" "$dev"
		not writes "$dev" wrong
		mount -o ro,noload "$dev" "$tmp/mnt"
		equal file "$(< "$tmp/mnt/file")" first
		equal images "$(images beta)" vm-100-disk-0
		fails "in use|is open" $m volume_snapshot_delete $disk vzdump
		umount "$tmp/mnt"
		deactivate $m $disk vzdump
	done
	equal copies "$(holders)" "alpha beta gamma"

	deactivate delta $disk
	pve delta volume_snapshot_rollback $disk vzdump
	activate delta $disk
	mount "$dev" "$tmp/mnt"
	equal file "$(< "$tmp/mnt/file")" first
	umount "$tmp/mnt"
	pve delta rename_snapshot $disk $long other
	pve delta volume_snapshot_info $disk | jq -e 'keys == ["other", "vzdump"] and (.other | .id != "" and .timestamp > 0)'
	activate delta $disk vzdump
	pve delta volume_snapshot_delete $disk vzdump
	activate delta $disk other
	pve beta vdisk_free $disk
	is_empty
}

@test "a template gives linked clones, and disks are renamed" {
	local base=dst:base-100-disk-0 long=vm-7-a-name-that-is-much-too-long-for-a-volume
	cluster delta
	owner delta
	on alpha volume create vm-100-disk-0 --size 20M --on alpha,beta --witness-on gamma --guest
	activate delta $disk
	writes "$dev" template
	fails "no template" alpha vdisk_clone $disk 101
	on alpha volume create base-100-disk-0 --size 4M
	fails "base-100-disk-0" delta vdisk_create_base $disk
	says "{}" delta volume_snapshot_info $disk
	on alpha volume delete base-100-disk-0
	says $base delta vdisk_create_base $disk
	says 1 alpha volume_has_feature clone $base
	fails "Resize its clones" alpha volume_resize $base $((30 << 20)) 0
	says 0 alpha volume_has_feature snapshot $base

	says dst:vm-101-disk-0 delta vdisk_clone $base 101
	activate beta dst:vm-101-disk-0
	reads "$dev" template
	writes "$dev" clone
	pve beta volume_snapshot dst:vm-101-disk-0 one
	says dst:vm-102-disk-0 alpha vdisk_clone dst:vm-101-disk-0 102 one
	for m in alpha delta; do
		activate $m $base
		reads "$dev" template
		not writes "$dev" wrong
	done
	all_well alpha beta gamma delta
	pve beta vdisk_free $base

	says dst:vm-102-disk-1 alpha rename_volume dst:vm-101-disk-0 102 undef
	says dst:$long alpha rename_volume dst:vm-102-disk-0 7 $long
	fails "exists|another volume" alpha rename_volume dst:vm-102-disk-1 7 $long
	equal images "$(images gamma)" "vm-102-disk-1 $long"
	activate delta dst:$long
	reads "$dev" clone
	pve alpha volume_snapshot_rollback dst:vm-102-disk-1 one
	for m in vm-102-disk-1 $long; do pve alpha vdisk_free "dst:$m"; done
	is_empty
}

@test "images are exported and imported, and a stream that ends early leaves nothing" {
	cluster
	{ perl -e 'print pack("Q<", 3146240)'; head -c 1M /dev/urandom; head -c 1M /dev/zero; head -c 1049088 /dev/urandom; } > "$tmp/in"
	says raw+size alpha volume_import_formats $disk undef undef 0
	says "" alpha volume_export_formats $disk undef undef 1
	head -c 2M "$tmp/in" | fails "has 2097144 bytes, but should have 3146240" alpha volume_import stdin $disk raw+size undef undef 0 0
	is_empty
	says $disk alpha volume_import stdin $disk raw+size undef undef 0 0 < "$tmp/in"
	fails exists alpha volume_import stdin $disk raw+size undef undef 0 0 < "$tmp/in"
	fails "format raw.size" alpha volume_import stdin $disk zfs undef undef 0 1 < "$tmp/in"
	pve gamma volume_export stdout $disk raw+size undef undef 0 > "$tmp/out"
	cmp -i 8 -n 3146240 "$tmp/in" "$tmp/out"
	equal size "$(stat -c %s "$tmp/out")" $((8 + (3 << 20) + 4096))
	pve beta volume_snapshot $disk one
	pve gamma volume_export stdout $disk raw+size one undef 0 | cmp - "$tmp/out"
	says dst:base-100-disk-1 beta volume_import stdin dst:base-100-disk-0 raw+size undef undef 0 1 < "$tmp/out"
	says dst:vm-101-disk-0 beta vdisk_clone dst:base-100-disk-1 101
	pve alpha volume_export stdout dst:vm-101-disk-0 raw+size undef undef 0 | cmp - "$tmp/out"
}

# timed NAME COMMAND...: prints its virtual time for benchmarks.md. It finds no note that a host is dead
timed() {
	inside alpha sh -c 'rm -f /run/dst-pool/silent-*'
	local start=${EPOCHREALTIME/.}
	"${@:2}" > "$tmp/result"
	echo "# $1: $(((${EPOCHREALTIME/.} - start) / 1000)) ms" >&3
}
measure() {
	timed "$1, status" pve alpha storage_info
	jq -e '.dst.active' "$tmp/result"
	timed "$1, list" pve alpha vdisk_list dst
	jq -e --argjson n "$2" '.dst | length >= $n and all(.size > 0)' "$tmp/result"
	timed "$1, create" pve alpha vdisk_alloc dst "$2" raw undef 16384
	timed "$1, activate" pve alpha activate_volumes "[$(< "$tmp/result")]"
	timed "$1, clone" pve alpha vdisk_clone dst:base-100-disk-0 "$2"
	equal copies "$(places alpha "$(jq -r '.[4:]' "$tmp/result")" | tr -cd ,/)" ,/
	timed "$1, free" pve alpha vdisk_free "$(xargs < "$tmp/result")"
}
@test "with 200 disks and a dead host, disks are listed, created, cloned and freed" {
	local i kind hosts=(alpha beta delta)
	warning_allow "the clone has no copy there"
	folder=/x/results pool_size=4G small_size=2G cluster delta
	on alpha volume create vm-100-disk-0 --size 16M --on alpha,delta --witness-on gamma --guest
	pve alpha vdisk_create_base $disk
	measure "1 disk" 1
	# All machines share 1.7G of memory, and the nodes of a guest's disk take 12M. So the last 130 disks have one copy.
	for ((i = 2; i < 200; i++)); do
		if ((i < 70)); then kind=("${hosts[i % 3]}" --guest --here); else kind=("${hosts[i % 2]}" --on "${hosts[i % 2]}"); fi
		on "${kind[0]}" volume create "vm-$((i + 1000))-disk-0" --size 16M --class guests "${kind[@]:1}" > /dev/null
	done
	measure "$i disks" $i
	isolate delta
	sleep 60
	measure "$i disks and a dead host" $i
}
