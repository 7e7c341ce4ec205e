#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# dstctl volume adopt: formats, sizes, refusals and power cuts. selftests/howto/adopt has the real md and DRBD.
load ../lib/helpers
load ../lib/volumes

setup() {
	common_setup
	policies mirror
	tmp=$BATS_TEST_TMPDIR
}
adopt() { defer _volume_gone v init; dstctl volume adopt v "$@"; }
bytes() { blockdev --getsize64 "$1"; }
# remember DISK MEGABYTES, unchanged DEVICE: the device begins with the bytes that the disk had
remember() { dd if="$1" of="$tmp/before" bs=1M count="$2" iflag=direct status=none; }
unchanged() { raw=1 got "$tmp/before" "$1"; }
# filled DISK MEGABYTES: each sector differs from all others
filled() { numbered "$tmp/numbers" "$2" && raw=1 put "$tmp/numbers" "$1"; }
# hidden DISK: no program recognizes its contents
hidden() { blockdev --flushbufs "$1" && equal signatures "$(wipefs "$1")" ""; }
ext4() { mkfs.ext4 -qF -E nodiscard "$@"; }
luks() { cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --luks2-keyslots-size 1M "$@" <<< secret; }

# ---- contents

# bats test_tags=slow
@test "ext4 is adopted after the advised shrink, gets a copy and grows while mounted, with sectors of 512 and 4k" {
	local block a b
	warning_allow 'copies, and will keep only'
	numbered "$tmp/file" 4
	for block in 512 4096; do
		a=$(loop_disk a 24M -b $block) b=$(loop_disk b 24M -b $block)
		ext4 -b 4096 "$a"
		mounted "$a" "$tmp/mnt"
		cp "$tmp/file" "$tmp/mnt/"
		refused "is busy. Unmount it" adopt "$a"
		umount "$a"
		refused "lacks 2 MiB .* 'lvextend -L \+2M'.* 'resize2fs $a 22M'" adopt "$a"
		resize2fs -f "$a" 22M
		remember "$a" 24
		equal size "$(adopt "$a" --dry-run --json | jq .size)" $((22 << 20))
		unchanged "$a"
		remember "$a" 22
		output=$(adopt "$a")
		[[ $output == "/dev/dst/v: 22M, mirror: "*healthy ]]
		unchanged /dev/dst/v
		hidden "$a"
		equal "block size" "$(queue v logical_block_size)" $block
		mounted /dev/dst/v "$tmp/mnt"
		dstctl volume adopt v "$a"
		dstctl node add v "$b" --wait
		enlarge "$a" 34M
		enlarge "$b" 34M
		dstctl volume resize v --size 32M
		resize2fs /dev/dst/v
		dstctl volume scrub v --wait
		dstctl node remove v 0 --wait
		umount /dev/dst/v
		e2fsck -fn /dev/dst/v
		debugfs -R "cat file" /dev/dst/v | cmp - "$tmp/file"
		run_deferred
	done
}

@test "XFS keeps its whole size, and a journal that may hide a larger size is refused" {
	local a b
	a=$(loop_disk a 400M) b=$(loop_disk b 24M)
	mkfs.xfs -q -d size=300m "$a"
	mounted "$a" "$tmp/mnt"
	xfs_growfs -D 90001 "$tmp/mnt"
	xfs_io -x -c "shutdown -f" "$tmp/mnt"
	umount "$a"
	refused "not unmounted cleanly" adopt "$a"
	mount "$a" "$tmp/mnt"
	umount "$a"
	refused "would cut data off: the xfs" adopt "$a" --size 350M
	adopt "$a"
	equal size "$(bytes /dev/dst/v)" $((90001 * 4096))
	xfs_repair -n /dev/dst/v
	stop v
	ext4 "$b" 16M
	mount "$b" "$tmp/mnt"
	xfs_io -x -c "shutdown -f" "$tmp/mnt"
	umount "$b"
	refused "not unmounted cleanly" adopt "$b"
}

@test "LUKS, LVM, partition tables and unknown data need a size, and a smaller one is refused" {
	local kind a
	warning_allow 'keyslots area .* is very small'
	for kind in luks lvm gpt dos unknown; do
		a=$(loop_disk a 20M --partscan)
		filled "$a" 20
		case $kind in
		luks) luks "$a" ;;
		lvm) pvcreate -q --devices "$a" "$a" ;;
		gpt | dos) sfdisk -q --label $kind "$a" <<< 'start=2048'; [ -b "${a}p1" ] ;;
		esac
		enlarge "$a" 30M
		remember "$a" 30
		refused "can't tell where its data ends" adopt "$a"
		refused "would cut data off|not blank behind --size" adopt "$a" --size $(((20 << 20) - 512))
		unchanged "$a"
		remember "$a" 20
		case $kind in
		gpt) equal advice "$(adopt "$a" --size 20M --scan-contents 2>&1 > /dev/null)" "" ;;
		unknown) equal advice "$(adopt "$a" --size 20M 2>&1 > /dev/null)" "" ;;
		*) [[ $(adopt "$a" --size 20M 2>&1) == *"run 'dstctl volume set v --scan-contents on'"* ]] ;;
		esac
		[ $kind != dos ] || dstctl volume set v --scan-contents on
		unchanged /dev/dst/v
		hidden "$a"
		[ ! -e "${a}p1" ]
		case $kind in
		luks) cryptsetup open --test-passphrase /dev/dst/v <<< secret ;;
		gpt | dos) retry 10 test -b "$(readlink -f /dev/dst/v)p1" ;;
		esac
		run_deferred
	done
}

@test "a signature outside the part that moves is refused; data may be smaller than that part" {
	local a
	warning_allow 'keyslots area .* is very small'
	a=$(loop_disk a 100M)
	luks "$a" --luks2-metadata-size 2M
	remember "$a" 20
	refused "has a signature at 0x200000" adopt "$a" --size 20M
	adopt "$a" --size 20M --max-size 4T
	unchanged /dev/dst/v
	hidden "$a"
}

@test "what lay behind the data never shows when the volume grows, and is gone from the end of the disk" {
	local a size=$(((5 << 20) + 512))
	a=$(loop_disk a 12M)
	filled "$a" 12
	adopt "$a" --size $size --overwrite
	raw=1 zeroes "$a" 11M 1M
	dstctl volume resize v
	cmp -n $size /dev/dst/v "$tmp/numbers"
	zeroes /dev/dst/v $size $(((10 << 20) - size))
}

@test "wrong names, sizes and disks are refused before anything is written" {
	local a b
	a=$(loop_disk a 12M) b=$(loop_disk b 12M)
	ext4 "$a" 8M
	remember "$a" 12
	volume taken --policy mirror "$b"
	refused "name 'taken' is taken" dstctl volume adopt taken "$a"
	refused "ends like the name of a partition" dstctl volume adopt v-part1 "$a"
	refused "may consist of" dstctl volume adopt v/w "$a"
	refused "not a block device" adopt "$tmp/a.img"
	refused "has only 12582912 bytes" adopt "$a" --size 8G
	refused "multiple of 512" adopt "$a" --size 9000001
	refused "max-size is less" adopt "$a" --max-size 4M
	exported e "$a" --shared
	refused "remove export e first" adopt "$a"
	unchanged "$a"
	dstctl export remove e
	# From 16 TiB on, the size of ext4 has a second word.
	ext4 -b 4096 "$a" 8M
	debugfs -w -R "ssv blocks_count_hi 1" "$a"
	refused "its data can't have $(((16 << 40) + (8 << 20)))" adopt "$a"
	stop taken
	refused "is a node already" adopt "$b"
	# This leaves the second superblock, and an assembly would overwrite the new format.
	mkswap -q "$b"
	refused "holds swap, and a DST superblock" dstctl volume adopt taken "$b"
}

@test "a file system that fsck has revived after an interruption does not get its old start back" {
	local a
	a=$(loop_disk a 24M)
	ext4 -b 1024 "$a" 20M
	# The sixth write is that of the metadata.
	run -137 strace -o /dev/null -e pwrite64 -e inject=pwrite64:signal=KILL:when=6 dstctl volume adopt v "$a"
	hidden "$a"
	run e2fsck -y "$a"
	debugfs -w -R "write /etc/passwd later" "$a"
	refused "was repaired or formatted" adopt "$a"
	dstctl node wipe "$a" --accept-data-loss
	adopt "$a"
	debugfs -R "cat later" /dev/dst/v | cmp - /etc/passwd
}

# ---- disks that exist only in virtual time. sim VERB...: see selftests/sim/disk/simdisk.c

sim() { echo "0 $*" > /sys/module/simdisk/parameters/command; }
sim_disk() {
	requires module simdisk
	modprobe simdisk
	sim add $(($1 << 11)) 1
	defer sim remove
	sim delay 100 200
}
# interrupted COUNT PERCENT [OPTION...]: the power goes in that write or flush of an adoption. Fails if it has fewer.
interrupted() {
	local had_power=
	sim cut "$1"
	dstctl volume adopt v /dev/sim0 "${@:3}" &> /dev/null || :
	! dd if=/dev/sim0 of=/dev/null count=1 iflag=direct 2> /dev/null || had_power=1
	sim off "$2"
	! sysfs v > /dev/null || dstctl volume stop v --force
	sim on
	[ ! "$had_power" ]
}
is_marked() { cmp -s -n 16 /dev/sim0 - <<< DSTSUPERADOPTING; }
# each_cut BETWEEN [OPTION...]: cuts the power in each write and flush, runs BETWEEN, and repeats the command
each_cut() {
	local count percent more=1
	defer _volume_gone v init
	sim save
	cp "$tmp/before" "$tmp/original"
	for ((count = 1; more; count++)); do
		for percent in 50 100; do
			echo "request $count, $percent % of the cache are lost"
			sim restore
			interrupted $count $percent "${@:2}" || more=0
			$1
			dstctl volume adopt v /dev/sim0 "${@:2}"
			unchanged /dev/dst/v
			stop v
		done
	done
	((count > 12))
}

# After the reboot, /etc/fstab mounts the disk if it can.
use_if_possible() {
	cp "$tmp/original" "$tmp/before"
	dd if=/dev/sim0 of="$tmp/seen" bs=4M count=1 iflag=direct status=none
	mount -t ext4 /dev/sim0 "$tmp/mnt" 2> /dev/null || return 0
	cmp -i 512 -n $(((4 << 20) - 512)) "$tmp/seen" "$tmp/original"
	echo new > "$tmp/mnt/file"
	umount "$tmp/mnt"
	! is_marked || used_with_mark=1
	remember /dev/sim0 4
	dd if="$tmp/original" of="$tmp/before" count=1 conv=notrunc status=none
}

# bats test_tags=slow
@test "a power cut in each write: ext4 is intact or can't be mounted, and keeps what was written meanwhile" {
	sim_disk 8
	filled /dev/sim0 8
	ext4 /dev/sim0 4M
	remember /dev/sim0 4
	mkdir "$tmp/mnt"
	each_cut use_if_possible
	[ "$used_with_mark" ]
}

cut_again() { interrupted $((1 + (count + percent / 50) % 6)) 50 --size 4M || :; }

# bats test_tags=slow
@test "a power cut in each write, and another one in the repetition: LUKS, which has two headers" {
	warning_allow 'keyslots area .* is very small'
	sim_disk 8
	filled /dev/sim0 4
	luks /dev/sim0 --offset 4096
	remember /dev/sim0 4
	each_cut cut_again --size 4M
}

@test "other commands leave a half-adopted disk alone; it may be enlarged, and a changed copy is noticed" {
	local count=0
	sim_disk 8
	filled /dev/sim0 4
	remember /dev/sim0 4
	sim save
	# Until the metadata has begun to replace the data
	while cmp -s -i 4096 -n 512k /dev/sim0 "$tmp/before"; do
		sim restore
		interrupted $((++count)) 0 --size 4M
	done
	equal udev "$(dstctl node probe /dev/sim0)" DST_NODE=damaged
	refused "Repeat 'dstctl volume adopt'" dstctl node wipe /dev/sim0
	refused "Repeat 'dstctl volume adopt'" dstctl volume create v --policy mirror /dev/sim0
	refused "Repeat 'dstctl volume adopt'" dstctl pool create /dev/sim0 --listen 127.0.0.1 --allow any
	refused "adoption was interrupted" dstctl volume assemble v /dev/sim0
	exported e /dev/sim0
	refused "not blank" dstctl volume create v --policy mirror export:e
	dstctl export remove e
	refused "has begun with --size 4194304" adopt /dev/sim0 --size 5M
	sim save
	sim garble 9000
	refused "the copy of the first 1 MiB .* has changed.*--force" adopt /dev/sim0
	adopt /dev/sim0 --force
	cmp -i 1M /dev/dst/v "$tmp/before"
	stop v
	sim restore
	dstctl node wipe /dev/sim0 --accept-data-loss
	not dstctl node probe /dev/sim0
	sim restore
	sim grow 8192
	adopt /dev/sim0
	unchanged /dev/dst/v
}

@test "a bad sector or a full thin pool ends the command, and it can be repeated" {
	local room
	sim_disk 8
	sim thin 128 0
	ext4 /dev/sim0 4M
	remember /dev/sim0 4
	sim bad 100 1
	refused "can't (read|find out)" adopt /dev/sim0
	sim mend 0
	unchanged /dev/sim0
	for room in 0 3000 1200; do
		sim pool $(($(< /sys/kernel/debug/simdisk/0/allocated) + room))
		refused "No space left" adopt /dev/sim0
	done
	is_marked
	sim pool 0
	adopt /dev/sim0
	unchanged /dev/dst/v
}

@test "4 TB on a thin hard disk take seconds and little room, also after a power cut, and can grow" {
	local end=3815447 places mib before start
	places="0 63 64 127 $((2 << 20)) $((end - 1))"
	sim_disk $((end + 129))
	sim thin 128 0
	for mib in $places; do
		numbered "$tmp/at.$mib" 1 $((mib % 60000))
		raw=1 put "$tmp/at.$mib" /dev/sim0 "$mib"
	done
	sync /dev/sim0
	before=$(< /sys/kernel/debug/simdisk/0/allocated)
	sim delay 4000 12000
	sim rate 150
	start=$SECONDS
	# The pool ends the first attempt in the middle of the metadata.
	sim pool $((before + (96 << 11)))
	refused "No space left" adopt /dev/sim0 --size ${end}M
	sim off 50
	sim on
	sim pool 0
	is_marked
	adopt /dev/sim0 --size ${end}M
	echo "# both attempts took $((SECONDS - start)) s" >&3
	((SECONDS - start < 20))
	(($(< /sys/kernel/debug/simdisk/0/allocated) - before <= 129 << 11))
	volume_is v dirty 0
	sim grow $((100 << 21))
	dstctl volume resize v
	(($(bytes /dev/dst/v) > (end + 90000) << 20))
	for mib in $places; do got "$tmp/at.$mib" /dev/dst/v "$mib"; done
}

@test "a disk is refused while a boot would find it by a name that stays" {
	local a name units=/etc/systemd/system
	a=$(loop_disk a 32M -P)
	printf '%s\n' 'label: gpt' 'name="my data", uuid=01234567-89ab-cdef-0123-456789abcdef' | sfdisk -q "$a"
	a+=p1
	ext4 -L old "$a" 16M
	remember "$a" 16
	cp /etc/fstab "$tmp/"
	defer cp "$tmp/fstab" /etc/
	defer rm -rf /etc/crypttab $units/srv.{mount,swap,mount.d} /dev/disk/by-{id,label}/old
	mkdir -p /dev/disk/by-{id,label} $units/srv.mount.d
	for name in id label; do ln -s "$a" /dev/disk/by-$name/old; done
	for name in "$a" /dev/disk/by-id/old ID=old PARTUUID=01234567-89ab-cdef-0123-456789abcdef 'PARTLABEL="my\040data"'; do
		echo " $name /srv ext4 nofail 0 2" > /etc/fstab
		refused "/etc/fstab has an entry for" adopt "$a"
	done
	refused /etc/fstab dstctl volume create v --policy mirror "$a" --overwrite
	refused /etc/fstab dstctl export add e "$a" --listen 127.0.0.1
	refused /etc/fstab dstctl pool create "$a" --listen 127.0.0.1 --allow any --overwrite
	printf '%s /srv ext4\n' "#$a" LABEL=old /dev/disk/by-label/old PARTLABEL=other /dev/dst/v > /etc/fstab
	echo "secret $a" > /etc/crypttab
	refused /etc/crypttab adopt "$a" --dry-run
	rm /etc/crypttab
	for name in "$units"/srv.{mount,swap,mount.d/disk.conf}; do
		echo "What = $a" > "$name"
		refused "$name" adopt "$a"
		rm "$name"
	done
	unchanged "$a"
	adopt "$a"
}
