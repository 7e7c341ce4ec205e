#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The script of dst-lvm@.service: a thin pool on a volume follows its primary. selftests/howto/lvm tries the unit with systemd.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/group
load ../lib/lvm-conf

# LVM has many warnings for a disk that vanishes.
warning_allow '^  WARNING: '

export BATS_TEST_TIMEOUT=600

sum() { dd if="$1" bs=1M iflag=direct status=none | cksum; }

# bats test_tags=slow
@test "a thin pool keeps its flushed writes and its snapshot through a cut and a demote" {
	group 8M
	equal autoactivation "$(vgs --noheadings --binary -o vg_autoactivation | xargs)" 0
	refused 'no /dev/dst/my-vg. Name the unit after the volume' /usr/lib/dst/lvm start 'my\x2dvg'
	history_start /dev/my-vg/db --writers 2 --max 8192 --flush-every 2 --pause 50
	sleep 1
	lvcreate -qq -s -kn -pr -n monday my-vg/db
	monday=$(sum /dev/my-vg/monday)
	history_goes_on
	lose_device
	wait "$history_pid" || :
	unit stop
	no_devices 'my--vg|dst_lost'
	take_over
	history_check --durable flushed

	unit stop 9< /dev/my-vg/monday
	refused 'in use' on b volume demote v
	unit start
	unit stop
	on b volume demote v
	becomes a primary
	unit start
	history_check --durable flushed
	equal snapshot "$(sum /dev/my-vg/monday)" "$monday"
}

@test "a process that holds the lost file system can't write to the volume, and does not keep it from starting" {
	group 16M
	mnt=$BATS_TEST_TMPDIR/mnt
	mkdir "$mnt"
	mkfs.ext4 -q /dev/my-vg/db
	mount /dev/my-vg/db "$mnt"
	echo old > "$mnt/file"
	exec 8<> "$mnt/file"
	umount --lazy "$mnt"
	# The cut comes within a snapshot, and the stop of the unit is left out.
	dmsetup suspend my--vg-db
	lose_device
	take_over
	mount /dev/my-vg/db "$mnt"
	echo new >> "$mnt/file"
	umount "$mnt"
	run ! dd of=/dev/fd/8 conv=notrunc,fsync <<< bad
	exec 8>&-
	retry 10 no_devices dst_lost
	fsck.ext4 -fn /dev/my-vg/db
	equal file "$(debugfs -R 'cat file' /dev/my-vg/db | xargs)" "old new"
}

# suspend_pool: leaves the devices as an lvextend that is killed. Their removal would have to flush.
suspend_pool() {
	dd if=/dev/urandom of=/dev/my-vg/db bs=64k count=1 conv=fsync status=none
	dmsetup suspend --noflush "$@" my--vg-pool-tpool my--vg-pool_tdata
}

# bats test_tags=slow
@test "the group starts although the lost pool is suspended, whether its volume is open or not" {
	group 1M
	exec 8< /dev/my-vg/db
	suspend_pool my--vg-db
	lose_device
	timeout 60 /usr/lib/dst/lvm stop v
	take_over
	exec 8<&-
	retry 10 no_devices dst_lost

	suspend_pool
	lose_device
	timeout 60 /usr/lib/dst/lvm stop v
	take_over
}

@test "a group with a suspended pool stays active, until it is refreshed" {
	local advice
	group 1M
	suspend_pool
	run -0 timeout 60 /usr/lib/dst/lvm stop v
	advice=${output##*run: }
	[[ $advice == "vgchange --refresh --devices /dev/dst"[0-9]* ]]
	refused 'in use' on a volume demote v
	$advice
	unit stop
	no_devices my--vg
}

@test "the group starts although an interrupted lvcreate has left a device without a table" {
	group 1M
	lvcreate -qq --thin -V 4M -n new my-vg/pool
	uuid=$(dmsetup info -c --noheadings -o uuid my--vg-new)
	unit stop
	dmsetup create my--vg-new --uuid "$uuid" --notable
	unit start
	equal data "$(sum /dev/my-vg/new)" "$(head -c 4M /dev/zero | cksum)"
}

# bats test_tags=slow
@test "the group starts after a cut at any time within lvcreate or lvremove" {
	group 1M
	head -c 1M /dev/urandom | dd of=/dev/my-vg/db conv=fsync status=none
	data=$(sum /dev/my-vg/db)
	cycle() { lvcreate -qq -s -n "$1" my-vg/db && lvremove -qq -y "my-vg/$1"; }
	began=$(now_ms)
	cycle first
	took=$(($(now_ms) - began)) cuts=12
	for ((n = 1; n < cuts; n++)); do
		background cycle "s$n"
		sleep "$((took * n / cuts))e-3"
		lose_device
		wait "$background" || :
		unit stop
		take_over
		equal "data after cut $n" "$(sum /dev/my-vg/db)" "$data"
		cycle again
	done
}

@test "the group of a clone does not take the devices of its origin, and starts with a new identity" {
	local before advice
	group 8M
	lvcreate -qq --thin -V 4M -n other my-vg/pool
	lvchange -an my-vg/other
	on a volume quiesce v --for 60
	dd if=/dev/a of="$(disk s 64)" bs=1M iflag=direct oflag=direct status=none
	on a volume resume v
	dstctl node clone /dev/s --name c
	dstctl volume assemble c /dev/s
	defer dstctl volume stop c
	defer /usr/lib/dst/lvm stop c
	before=$(dmsetup table | grep ^my--vg)
	run -1 /usr/lib/dst/lvm start c
	advice=${output#*identity: }
	${advice/NEW-NAME/copy}
	defer rm -rf --one-file-system /dev/copy
	/usr/lib/dst/lvm start c
	equal tables "$(dmsetup table | grep ^my--vg)" "$before"
	equal data "$(sum /dev/copy/db)" "$(sum /dev/my-vg/db)"
}

# bats test_tags=slow
@test "the group starts after an lvcreate that was cut off, and takes further snapshots" {
	local trace=$BATS_TEST_TMPDIR/trace options at step n=0
	group 4M
	dd if=/dev/urandom of=/dev/my-vg/db bs=64k count=1 conv=fsync status=none
	data=$(sum /dev/my-vg/db)
	for options in '-s -kn my-vg/db' '-V 4M -T my-vg/pool'; do
		# LVM sends two messages to the thin pool. The kill comes before, between or after them.
		for at in 0 1 2; do
			# shellcheck disable=SC2086 # a list of words
			create() { strace -o "$trace" -e trace=ioctl "${@:2}" lvcreate -qq -n "$1" $options 2> /dev/null; }
			create probe
			lvremove -qq -y my-vg/probe
			step=$(($(grep ^ioctl "$trace" | grep -n -m 1 DM_TARGET_MSG | sed 's/:.*//') + at))
			not create "cut$((++n))" -e inject=ioctl:signal=KILL:when=$step
			equal messages "$(grep -c 'DM_TARGET_MSG.* = 0$' "$trace")" $at
			lose_device
			unit stop
			take_over
			equal data "$(sum /dev/my-vg/db)" "$data"
			[[ $options != -s* ]] || equal snapshot "$(sum /dev/my-vg/cut$n)" "$data"
			lvcreate -qq -s -n next my-vg/db
			lvremove -qq -y my-vg/next my-vg/cut$n
		done
	done
}

@test "the group starts with a host's own settings: for output, a system ID, a list of groups, and a devices file" {
	group 4M
	lvm_conf 'global { system_id_source = "lvmlocal" } local { system_id = "alpha" }'
	unit stop
	vgchange -qq --yes --systemid alpha my-vg
	local host='activation { volume_list = [ "root" ] } devices { use_devicesfile = 1 }'
	lvm_conf "$host $other_output"
	mkdir -p "$LVM_SYSTEM_DIR/devices"
	touch "$LVM_SYSTEM_DIR/devices/system.devices"
	unit start
	test -b /dev/my-vg/db
	/usr/lib/dst/backup my-vg/db "$BATS_TEST_TMPDIR/backup"
	/usr/lib/dst/backup my-vg/db "$BATS_TEST_TMPDIR/backup" | grep incremental
}
