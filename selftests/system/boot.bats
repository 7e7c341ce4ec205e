#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# How systemd uses the installed unit, and udev the installed rules.
load ../lib/helpers

# transaction: prints what systemd would start on a system with dst enabled, and with a _netdev mount of a volume in /etc/fstab
transaction() {
	local root=$BATS_TEST_TMPDIR/root units
	units=$root/etc/systemd/system
	install -D -m 644 /usr/lib/systemd/system/dst.service "$root/usr/lib/systemd/system/dst.service"
	systemctl --root="$root" enable dst
	mkdir -p "$units/multi-user.target.wants" "$units/remote-fs.target.requires"
	ln -s /usr/lib/systemd/system/remote-fs.target "$units/multi-user.target.wants/"
	# systemd-fstab-generator creates such a unit.
	printf '%s\n' '[Unit]' Before=remote-fs.target '[Mount]' What=/dev/dst/v Where=/mnt Type=ext4 Options=_netdev > "$units/mnt.mount"
	ln -s ../mnt.mount "$units/remote-fs.target.requires/"
	chmod -R go+rX "$BATS_RUN_TMPDIR"
	if [ ! -e /sys/fs/cgroup/cgroup.procs ] && [ ! -e /sys/fs/cgroup/unified ]; then
		mount -t cgroup2 cgroup /sys/fs/cgroup || return
		defer umount /sys/fs/cgroup
	fi
	# systemd refuses a test run as root.
	SYSTEMD_UNIT_PATH="$units:" SYSTEMD_LOG_TARGET=console HOME=/ setpriv --reuid=nobody --clear-groups \
		/usr/lib/systemd/systemd --test --system --unit=multi-user.target
}
# unit NAME: prints what the transaction contains for that unit
unit() { awk -v unit="Unit $1:" '/^\t.* Unit / { found = index($0, unit) } found' "$BATS_TEST_TMPDIR/boot"; }

# linear: loads the module and the policy linear for this test
linear() {
	defer module_unload
	module_load
	dstctl policy load linear
	defer dstctl policy unload linear
}

@test "the enabled unit starts at boot, before the mounts of its volumes" {
	requires command setpriv systemctl
	requires file /usr/lib/systemd/systemd /usr/lib/systemd/system/dst.service
	transaction > "$BATS_TEST_TMPDIR/boot" 2> "$BATS_TEST_TMPDIR/said" || { cat "$BATS_TEST_TMPDIR/said"; return 1; }
	local name
	for name in dst.service remote-fs-pre.target mnt.mount remote-fs.target; do
		unit "$name" | grep -q "Action: $name -> start" || { echo "$name does not start"; return 1; }
	done
	unit dst.service | grep -q "Before: remote-fs-pre.target "
	unit mnt.mount | grep -q "After: remote-fs-pre.target "
	# At shutdown the order is reversed, but only if both units are stopped.
	unit dst.service | grep -q "Conflicts: shutdown.target "
	not grep -i -e cycle -e "dst.service: " "$BATS_TEST_TMPDIR/said"
}

# udev: if udev does not run, starts one for this test. It only handles the devices that the test triggers.
udev() {
	udevadm control --ping 2> /dev/null && return
	# A signal ends it. "udevadm control --exit" does not wait for the end of the process.
	background /usr/lib/systemd/systemd-udevd
	retry 20 udevadm control --ping
}
# look DEVICE: makes udev process the device, and waits for it
look() { udevadm trigger --settle --action=change "$1"; }
# has_link DEVICE -e FOLDER...: true if the device has a link in such a folder of /dev/disk
has_link() { udevadm info --query=symlink "$1" | grep -w "${@:2}"; }
stop() { dstctl volume stop "$1"; }
property() { udevadm info --query=property --property="$2" --value "$1"; }

@test "udev does not create links to a node for the UUID and label of the file system in the volume" {
	requires command udevadm
	defer module_unload
	module_load
	dstctl policy load mirror
	defer dstctl policy unload mirror
	local a b plain uuid=00112233-4455-6677-8899-aabbccddeeff
	a=$(loop_disk a 24M)
	b=$(loop_disk b 24M)
	plain=$(loop_disk plain 24M)
	dstctl volume create v --policy mirror "$a" "$b"
	mkfs.ext4 -q -U $uuid -L inside /dev/dst/v
	stop v
	mkfs.ext4 -q -U ${uuid/0/f} -L outside "$plain"
	not blkid -p "$a"
	udev
	look "$a"
	look "$plain"
	equal type "$(property "$a" ID_FS_TYPE)" dst_member
	equal usage "$(property "$a" ID_FS_USAGE)" raid
	equal ready "$(property "$a" SYSTEMD_READY)" 0
	equal volume "$(property "$a" DST_VOLUME)" v
	equal names "$(property "$a" ID_FS_UUID)$(property "$a" ID_FS_LABEL_ENC)" ""
	not has_link "$a" -e by-uuid -e by-label
	[ ! -e /dev/disk/by-uuid/$uuid ]
	[ ! -e /dev/disk/by-label/inside ]
	equal type "$(property "$plain" ID_FS_TYPE)" ext4
	equal link "$(readlink -f /dev/disk/by-label/outside)" "$plain"
	# This disk is not a node.
	refused "'$plain' is not a node" dstctl node wipe "$plain"
	dstctl volume assemble v "$a" "$b"
	refused "'$a': it is in use" dstctl node wipe "$a"
	stop v
	equal wiped "$(dstctl node wipe "$a" --json | jq -r .wiped)" "$a"
	refused "'$a' is not a node" dstctl node probe "$a"
	dstctl node probe "$b" > /dev/null
	look "$a"
	equal type "$(property "$a" ID_FS_TYPE)" ""
}

@test "udev names a volume, its partitions and their file systems, also while reads wait" {
	warning_allow 'is down until the node is resumed'
	requires command udevadm sfdisk
	linear
	local a wwn
	a=$(loop_disk a 24M)
	udev
	dstctl volume create v --policy linear --scan-contents "$a"
	wwn=uuid.$(dstctl volume show v --json | jq -r .uuid)
	echo size=8M | sfdisk -q --lock /dev/dst/v
	udevadm settle
	flock /dev/dst/v mkfs.ext4 -q -L inside /dev/dst/v-part1
	retry 20 test -b /dev/disk/by-label/inside
	udevadm settle
	dstctl node suspend v 0
	timeout 20 udevadm trigger --settle --action=change /dev/dst0p1
	dstctl node resume v 0
	dstctl volume wait v --until in-sync --timeout 60
	equal lsblk "$(lsblk -rn -o NAME,FSTYPE,LABEL,WWN /dev/disk/by-label/inside)" "dst0p1 ext4 inside $wwn"
	equal link "$(readlink -f "/dev/disk/by-id/dst-$wwn")" /dev/dst0
	# After this write udev opens the device. The stop must wait for that.
	dd if=/dev/zero of=/dev/dst/v seek=40000 count=1 status=none
	stop v
	udevadm settle
}

# array OPTION...: creates a volume on /dev/md77, an array of two disks.
array() {
	requires command udevadm mdadm
	requires module raid1
	linear
	export MDADM_NO_UDEV=1
	local size=$(((24 << 20) + (512 << 10)))
	a=$(loop_disk a $size)
	b=$(loop_disk b $size)
	mdadm --create /dev/md77 --run --level=1 --raid-devices=2 "$@" --bitmap=none --assume-clean "$a" "$b" 2> "$BATS_TEST_TMPDIR/mdadm"
	defer mdadm --stop -q /dev/md77
	dstctl volume create v --policy linear /dev/md77
	stop v
	mdadm --stop -q /dev/md77
}
found_on_array() {
	udev
	look "$a"
	equal type "$(property "$a" ID_FS_TYPE)" linux_raid_member
	equal node "$(property "$a" DST_NODE)" ""
	refused "no unused disk" dstctl volume assemble v --scan
	mdadm --assemble -q /dev/md77 "$a" "$b"
	dstctl volume assemble v --scan
	stop v
}

@test "a disk of an MD array is not taken for a node if the array is one" {
	array --metadata=1.0
	dstctl node probe "$a" | grep -qx DST_VOLUME=v
	found_on_array
}

@test "MD and LVM do not find the contents of a volume on its disks" {
	requires command mdadm lvm
	! udevadm control --ping 2> /dev/null || skip "udev would assemble the array"
	requires module raid1
	defer module_unload
	module_load
	dstctl policy load mirror
	defer dstctl policy unload mirror
	export MDADM_NO_UDEV=1
	local a b c
	a=$(loop_disk a 24M)
	b=$(loop_disk b 24M)
	c=$(loop_disk c 40M)
	dstctl volume create v --policy mirror "$a" "$b"
	mdadm --create /dev/md77 --run --level=1 --raid-devices=2 --metadata=1.0 --bitmap=none /dev/dst/v missing 2> "$BATS_TEST_TMPDIR/mdadm"
	mdadm --stop -q /dev/md77
	dstctl node replace v 1 "$c"
	dstctl volume wait v --until in-sync --timeout 60
	stop v
	not mdadm --examine "$a"
	dstctl node probe "$a" | grep -qx DST_VOLUME=v
	dstctl node probe "$c" | grep -qx DST_VOLUME=v
	dstctl volume assemble v --scan
	mdadm --zero-superblock /dev/dst/v
	lvm_on pvcreate /dev/dst/v
	lvm_on vgcreate dstvg /dev/dst/v
	stop v
	not lvm_on vgs dstvg
	dstctl node probe "$a" | grep -qx DST_VOLUME=v
	dstctl node probe "$c" | grep -qx DST_VOLUME=v
	dstctl volume assemble v --scan
	stop v
}

# lvm_on COMMAND ARGUMENT...: runs an LVM command that works without udev
lvm_on() {
	local command=$1
	shift
	lvm "$command" --yes --config 'activation { udev_sync = 0 udev_rules = 0 } devices { use_devicesfile = 0 obtain_device_list_from_udev = 0 }' "$@" \
		> "$BATS_TEST_TMPDIR/lvm" 2>&1 || { cat "$BATS_TEST_TMPDIR/lvm"; return 1; }
}

@test "a node on a partition, and an old partition on a node, are distinguished from the whole disk" {
	requires command udevadm sfdisk
	linear
	local disk leg
	disk=$(loop_disk disk $(((24 << 20) + 64 * 512)) -P)
	leg=$(loop_disk leg 24M -P)
	echo "start=2048, size=$((23 * 2048))" | sfdisk -q --label gpt "$disk"
	retry 5 test -b "${disk}p1"
	dstctl volume create outer --policy linear "${disk}p1"
	stop outer
	dstctl node probe "${disk}p1" --json | jq -e '.volume == "outer" and .node == 0 and (.damaged | not)'
	refused "'$disk' is not a node" dstctl node probe "$disk"
	dstctl volume assemble outer --scan
	stop outer
	echo start=2048 | sfdisk -q --label dos "$leg"
	retry 5 test -b "${leg}p1"
	dstctl volume create inner --policy linear --overwrite "$leg"
	mkfs.ext4 -q -L inside /dev/dst/inner
	stop inner
	udev
	look "$disk"
	look "${disk}p1"
	look "$leg"
	look "${leg}p1"
	equal disk "$(property "$disk" DST_NODE)" ""
	equal partition "$(property "${disk}p1" DST_VOLUME)" outer
	has_link "${disk}p1" -e by-partuuid
	equal leg "$(property "$leg" DST_VOLUME)" inner
	equal inside "$(property "${leg}p1" ID_FS_TYPE)" dst_member
	not has_link "${leg}p1" -e by-uuid -e by-label -e by-partuuid
}
