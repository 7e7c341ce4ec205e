#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The host does not act on what a guest writes: docs/user/contents.md.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines

export LVM_SUPPRESS_FD_WARNINGS=1

udev() {
	udevadm control --ping 2> /dev/null && return
	defer rm -rf --one-file-system /run/udev /run/lvm /dev/disk /dev/dst
	background /usr/lib/systemd/systemd-udevd
	retry 20 udevadm control --ping
	defer udevadm settle
}
# boots DEVICE...: udev sees them as at boot
boots() { udevadm trigger --settle --action=add "$@"; }
saved() { defer rm -rf /etc/dst; dstctl config save; }
# group DEVICE: makes the logical volume guest/root, which is not active
group() {
	vgcreate -qq --devices "$1" --driverloaded n guest "$1" 2> /dev/null
	lvcreate -qq --devices "$1" --driverloaded n -an -Zn -L 4M -n root guest 2> /dev/null
}
# install DEVICE: writes the disk of a guest, with the label BOOT in partition 1 and LVM in partition 2
install() {
	local image
	image=$(loop_disk image 12M --partscan)
	printf '%s\n' start=2048,size=2M start=6144 | sfdisk -q "$image"
	mkfs.ext2 -q -L BOOT "${image}p1"
	group "${image}p2"
	dd if="$image" of="$1" bs=1M iflag=direct oflag=direct conv=fsync status=none
	blkdiscard -qf "$image"
}
is_active() { dmsetup info guest-root &> /dev/null; }
left_alone() { udevadm settle && ! is_active && [ ! -e /dev/disk/by-label/BOOT ]; }
# is_found: the opposite. Then it deactivates the group.
is_found() { retry 20 is_active && udevadm settle && dmsetup remove guest-root && [ -e /dev/disk/by-label/BOOT ]; }
has_partitions() { [ -b "$(device "$1")p2" ]; }

@test "the host finds partitions, labels and LVM in a volume only while --scan-contents is on" {
	policies linear
	volume v --policy linear "$(disk a 16)"
	install /dev/dst/v
	stop v
	udev
	again v /dev/a
	left_alone
	not blockdev --rereadpt /dev/dst/v
	not has_partitions init
	not vgchange -ay guest
	dstctl volume set v --scan-contents on
	is_found
	udevadm settle
	dstctl volume set v --scan-contents off
	left_alone
	equal links "$(ls /dev/dst)" v
}

@test "udev does not read a volume, and the filter of the guide hides its group from LVM" {
	local filter='devices/global_filter=["r|^/dev/disk/dst-opaque/|"]' before
	policies linear
	udev
	volume v --policy linear "$(disk a 16)"
	group /dev/dst/v
	udevadm settle
	before=$(< "$(sysfs v)/stat")
	boots /dev/dst/v
	equal requests "$(< "$(sysfs v)/stat")" "$before"
	[[ $(udevadm info /dev/dst/v) != *@(SYSTEMD_READY|DM_UDEV)* ]]
	not vgs --config "$filter" guest
	dstctl volume set v --scan-contents on
	udevadm settle
	vgs --config "$filter" guest
}

@test "--scan-contents follows a failover" {
	cluster
	install "$(device a)"
	on a volume set v --scan-contents on
	power_off a
	becomes b primary
	retry 5 has_partitions b
}

@test "--scan-contents changes the devices of a shared volume on all machines" {
	warning_allow "is shared"
	cluster --shared
	install "$(device a)"
	not blockdev --rereadpt "$(device a)"
	not blockdev --rereadpt "$(device b)"
	on a volume set v --scan-contents on
	retry 5 has_partitions a
	retry 20 has_partitions b
	on a volume set v --scan-contents off
	retry 5 not has_partitions a
	retry 20 not has_partitions b
}

@test "udev leaves a raw volume and its exported disk alone, also before the export starts at boot" {
	local a
	a=$(loop_disk a 16M --partscan)
	install "$a"
	blockdev --rereadpt "$a"
	exported e "$a"
	udev
	volume v --raw dst://127.0.0.1/e
	boots "$a" "$a"p?
	left_alone
	not has_partitions init
	stop v
	saved
	equal export "$(dstctl export probe "$a" --json | jq -r .export)" e
	dstctl export remove e
	boots "$a" "$a"p?
	left_alone
	rm /etc/dst/config.json
	boots "$a" "$a"p?
	[ -e /dev/disk/by-label/BOOT ]
	[[ $(udevadm info "${a}p2") == *ID_FS_TYPE=LVM2_member* ]]
}

@test "a raw volume keeps --scan-contents in the saved configuration" {
	exported e "$(disk a 16)"
	volume v --raw dst://127.0.0.1/e --scan-contents
	install /dev/dst/v
	saved
	stop v
	dstctl config restore
	has_partitions init
}

@test "dstctl finds a node in a volume only if the saved configuration has it there" {
	policies linear
	volume vm --policy linear "$(disk a 16)"
	volume data --policy linear /dev/dst/vm
	saved
	stop data
	again data
	stop data
	# A guest gets the volume, and uses the same name.
	volume data --policy linear /dev/dst/vm --overwrite
	stop data
	refused "no export and no unused disk" dstctl volume assemble data
	exported e /dev/dst/vm
	refused "no export and no unused disk" dstctl volume assemble data
	dstctl export remove e
	dm_linear above /dev/dst/vm
	refused "no export and no unused disk" dstctl volume assemble data
	dstctl volume set vm --scan-contents on
	again data
}

@test "an image of a lost disk in a volume does not rejoin" {
	policies mirror linear
	volume vm --policy linear "$(disk c 20)"
	volume v --policy mirror "$(disk a 16)" "$(disk b 16)" "$(disk d 16)"
	dd if=/dev/b of=/dev/dst/vm bs=1M iflag=direct oflag=direct status=none
	disk_gone b
	dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	retry 30 not node_is v 1 state in-sync
	equal rejoined "$(dstctl node rejoin /dev/dst/vm --json | jq .rejoined)" false
	dstctl volume set vm --scan-contents on
	equal rejoined "$(dstctl node rejoin /dev/dst/vm --json | jq .rejoined)" true
}

@test "udev gives a volume back to the volume that lies on it" {
	policies mirror linear
	udev
	volume low --policy linear "$(disk c 20)"
	volume v --policy mirror "$(disk a 16)" /dev/dst/low "$(disk d 16)"
	dstctl volume stop low --force
	dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	retry 30 not node_is v 1 state in-sync
	dstctl volume assemble low /dev/c
	retry 10 node_is v 1 state in-sync
}

@test "a signature of RAID in the data does not hide a node" {
	local a
	policies linear
	a=$(loop_disk a 16M)
	volume v --policy linear "$a"
	printf 'Promise Technology, Inc.' | dd of=/dev/dst/v seek=$((32768 - 3087 - 2048)) conv=fsync status=none
	stop v
	equal type "$(blkid -p -o value -s TYPE "$a")" promise_fasttrack_raid_member
	udev
	boots "$a"
	[[ $(udevadm info "$a") == *ID_FS_TYPE=dst_member* ]]
	again v
}
