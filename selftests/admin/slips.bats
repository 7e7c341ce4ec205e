#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Slips of an administrator that would lose data, and that DST can see. pools/pool-slips.bats has those in pools.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

v=/dev/dst/v
shrink() { dstctl volume resize v --shrink --size "$@"; }
# single MEGABYTES: v has only the disk a
single() { policies mirror && volume v --policy mirror "$(disk a "$1")"; }
is_node() { dstctl node probe "$1" > /dev/null; }

# ---- volume resize --shrink

@test "a shrink does not cut a file system, mounted or not, and goes on when that was shrunk" {
	local mnt=$BATS_TEST_TMPDIR/mnt
	single 32
	mkfs.ext4 -q $v
	refused "the ext4 on volume v has $((31 << 20)) bytes" shrink 20M --dry-run
	mounted $v "$mnt"
	head -c 4M /dev/urandom | tee "$mnt/file" > "$BATS_TEST_TMPDIR/file"
	refused "would be cut" shrink 20M
	umount "$mnt"
	e2fsck -fp $v
	resize2fs $v 20M
	refused "has 20971520 bytes" shrink 20476k
	mount $v "$mnt"
	shrink 24M
	umount "$mnt"
	shrink 20M
	e2fsck -fn $v
	mount $v "$mnt"
	cmp "$mnt/file" "$BATS_TEST_TMPDIR/file"
}

@test "a shrink does not trust the size of a file system that has a journal to replay" {
	single 32
	mkfs.ext4 -q $v 16M
	debugfs -w -R 'feature needs_recovery' $v > /dev/null
	refused "not unmounted cleanly" shrink 20M
}

@test "a shrink cuts no partition, no GPT and no physical volume" {
	single 32
	echo "start=1M, size=20M" | sfdisk -q --no-reread --no-tell-kernel --label dos $v
	refused "the partition table on volume v has 22020096 bytes" shrink 20M
	shrink 30M
	wipefs -qaf $v
	echo "start=1M, size=20M" | sfdisk -q --no-reread --no-tell-kernel --label gpt $v
	refused "the partition table on volume v" shrink 20M
	refused "GPT is invalid without its end" shrink 28M
	wipefs -qaf $v
	local lvm=(-qq -y --config 'devices/types=["dst",16]' --devices "$(readlink -f $v)")
	pvcreate "${lvm[@]}" "$(readlink -f $v)"
	refused "the LVM2_member on volume v" shrink 24M
	pvresize "${lvm[@]}" --setphysicalvolumesize 24M "$(readlink -f $v)" 2> /dev/null
	shrink 24M
}

@test "a shrink of LUKS, or of unknown data that is not blank behind the new size, needs --accept-data-loss" {
	single 32
	printf x | dd of=$v bs=1 seek=$(((24 << 20) + 511)) conv=fsync status=none
	refused "has data beyond 20M" shrink 20M
	refused "has data beyond 24M" shrink 24M
	shrink $(((24 << 20) + 512))
	cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --luks2-keyslots-size 1M $v <<< secret > /dev/null
	refused "holds crypto_LUKS, so DST can't tell" shrink 20M
	shrink 20M --accept-data-loss
	volume_is v size $((20 << 20))
}

@test "adopt --size finds data that lies far behind that size" {
	policies mirror
	disk a 32 > /dev/null
	raw=1 spoil /dev/a $((28 << 20)) 512
	refused "not blank behind --size" dstctl volume adopt v /dev/a --size 8M
}

# ---- node wipe

# b_outdated: in the mirror v, the disk b has missed a write, and does not know that
b_outdated() {
	policies mirror
	dm_linear b "$(disk b 16)" > /dev/null
	volume v --policy mirror "$(disk a 16)" /dev/mapper/b "$@"
	in_sync v
	dm_fail b
	writes 0
	retry 20 state_is 1 failed
	dstctl node suspend v 1
	dm_heal b /dev/b
}

@test "node wipe takes an outdated copy and a witness, but not the last copy" {
	b_outdated --witness "$(disk w 4)"
	stop v
	refused "may be the last up-to-date copy" dstctl node wipe /dev/a
	dstctl node wipe /dev/mapper/b
	dstctl node wipe /dev/w
	refused "may be the last up-to-date copy" dstctl node wipe /dev/a
	is_node /dev/a
	dstctl node wipe /dev/a --accept-data-loss
	not is_node /dev/a
}

@test "node wipe asks the running volume" {
	warning_allow 'is down until'
	b_outdated
	dstctl node wipe /dev/mapper/b
	dstctl node suspend v 0
	refused "no other node of volume v has" dstctl node wipe /dev/a
	dstctl node resume v 0
}

@test "node wipe takes one of two copies in sync, if the other is here and is no old image" {
	local_pair 16
	disk old 16 > /dev/null
	stop v
	dd if=/dev/b of=/dev/old bs=1M iflag=direct oflag=direct status=none
	again v /dev/a /dev/b
	writes 0
	stop v
	dm_disk hides "0 8 linear /dev/b 4096" > /dev/null
	refused "may be the last" dstctl node wipe /dev/a
	dm_fail hides
	exported b /dev/b
	dstctl node wipe /dev/a
}

@test "node wipe takes no member of a stripe, and no shard that is needed" {
	policies stripe spread
	local name
	for name in a b c; do disk $name 16 > /dev/null; done
	volume v --policy stripe /dev/a /dev/b
	stop v
	refused "may be the last" dstctl node wipe /dev/b
	volume v --policy spread --param data=2 --param parity=1 /dev/a /dev/b /dev/c --overwrite
	in_sync v
	stop v
	dstctl node wipe /dev/a
	refused "may be the last" dstctl node wipe /dev/b
}

# ---- images of a missing disk

# b_is_missing: the file $image has an image of the disk b, which has then been pulled out, and has missed a write
b_is_missing() {
	image=$BATS_TEST_TMPDIR/image.img
	dd if=/dev/b of="$image" bs=1M iflag=direct status=none
	disk_gone b
	writes 0
	retry 20 state_is 1 failed
}

@test "neither udev nor node resume gives a volume the image of its missing disk" {
	local_pair 16
	b_is_missing
	local loop before
	loop=$(loop_disk image "$(stat -c %s "$image")") before=$(sum "$loop")
	defer _volume_gone v init
	refused "may be an image" dstctl node rejoin "$loop"
	refused "may be an image" dstctl node resume v 1
	sleep 30
	equal image "$(sum "$loop")" "$before"
	dstctl node replace v 1 "$loop"
	in_sync v
}

@test "a disk that was saved by its id rejoins only if it has that id" {
	local_pair 16
	mkdir -p /dev/disk/by-id
	ln -s /dev/b /dev/disk/by-id/ata-b
	defer rm -rf /dev/disk/by-id/ata-b /etc/dst/{config.json,current}
	dstctl config save
	b_is_missing
	raw=1 put "$image" "$(disk c 16)"
	defer _volume_gone v init
	refused "is not the disk that node 1 of volume v had .*ata-b" dstctl node rejoin /dev/c
	ln -sf /dev/c /dev/disk/by-id/ata-b
	dstctl node rejoin /dev/c
	in_sync v
}

# ---- other writers

@test "a raw volume writes to the node of a stopped volume only with --overwrite" {
	single 16
	stop v
	exported a /dev/a
	refused "is a node of volume v" dstctl volume create r --raw dst://127.0.0.1/a
	not sysfs r
	volume r --raw dst://127.0.0.1/a --read-only
	stop r
	volume r --raw dst://127.0.0.1/a --overwrite
}

@test "config save leaves out a volume while Pacemaker runs it" {
	agent() { OCF_RESKEY_name=v /usr/lib/ocf/resource.d/dst/volume "$1"; }
	saved() { dstctl config save - | jq -r '.volumes | map(.name) | join(" ")'; }
	single 16
	stop v
	agent start
	equal volumes "$(saved)" ""
	agent stop
	again v /dev/a
	equal volumes "$(saved)" v
}

@test "a machine with another system UUID starts no volume, by any command" {
	single 16
	stop v
	mkdir -p /etc/dst
	defer rm /etc/dst/system-uuid
	echo 0f0e0d0c-0b0a-4908-8706-050403020100 > /etc/dst/system-uuid
	refused "may be a clone" dstctl volume assemble v
	refused "may be a clone" dstctl volume attach v
	refused "may be a clone" dstctl volume recover v --accept-data-loss
}
