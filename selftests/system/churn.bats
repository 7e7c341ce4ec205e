#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Creating and removing objects must not leak memory. A debug kernel in virtual time shows that: SLUB debugging counts all
# objects, and kmemleak finds objects without references. A stock kernel runs the same commands with two CPUs, to find races.
load ../lib/helpers
load ../lib/volumes
load ../lib/members

# Policies are loaded by each test, because loading could leak memory, too.
teardown() { common_teardown && no_policies; }

setup_file() { module_load; }

# objects: prints the number of objects in each kmalloc cache and each cache of the module, as "NAME NUMBER"
objects() {
	sync
	echo 3 > /proc/sys/vm/drop_caches
	sleep 4    # some objects are freed after an RCU grace period
	# KASAN keeps freed objects until the cache is shrunk.
	for cache in /sys/kernel/slab/*/shrink; do echo 1 > "$cache"; done 2> /dev/null
	sleep 4    # wait until the files that this loop opened are freed
	awk '/^(kmalloc|dma-kmalloc|dstb|bio|biovec|bdev_cache|inode_cache|sock_inode|TCP|UNIX)/ { print $1, $2 }' /proc/slabinfo
	echo "percpu $(awk '/^Percpu:/ { print $2 }' /proc/meminfo)"
	echo "vmalloc $(grep -vc unpurged /proc/vmallocinfo)"    # unpurged areas are freed, but not unmapped yet
}

# leaks COMMAND...: runs the command in rounds of five calls, until no cache has grown by at least five objects in each round.
# If a cache still grows after six rounds, the command leaks memory. Other growth does not continue like that. The first two
# rounds are a warm-up.
leaks() {
	local round grown _
	if [ ! -e /sys/kernel/debug/kmemleak ]; then
		for _ in {1..15}; do "$@" || return; done
		return
	fi
	for round in {0..7}; do
		for _ in {1..5}; do "$@" || return; done
		objects > "$BATS_TEST_TMPDIR/$round"
		[ "$round" -gt 1 ] || continue
		grown=$(grown "$round")
		[ "$grown" ] || return 0
	done
	echo "leaked: $grown"
	return 1
}

# grown ROUND: prints the caches that gained at least five objects in each round, with their numbers
grown() (
	cd "$BATS_TEST_TMPDIR" && eval "cat {1..$1}" | awk '
		$1 in last && $2 - last[$1] < 5 { steady[$1] }
		{ last[$1] = $2; all[$1] = all[$1] " " $2 }
		END { for (cache in all) if (!(cache in steady)) print cache ":" all[cache] }'
)

# nothing_of_ours: fails if a workqueue (seen by its rescuer thread) or a disk exists, or a slab cache outlives the module
nothing_of_ours() {
	! cat /proc/[0-9]*/comm 2> /dev/null | grep '^kworker/R-dstb-' &&
		! compgen -G '/sys/block/dst[0-9]*' &&
		{ [ -e /sys/module/dstblk ] || ! grep '^dstb' /proc/slabinfo; }
}

# no_leak_reports: fails if kmemleak reports an object of DST without references
no_leak_reports() {
	local leaks=/sys/kernel/debug/kmemleak
	[ -e $leaks ] || return 0
	sleep 6    # kmemleak does not report objects that are younger than five seconds
	echo scan > $leaks
	echo scan > $leaks
	cat $leaks > "$BATS_TEST_TMPDIR/leaks"
	not grep -B 30 -A 30 -m 1 dstb_ "$BATS_TEST_TMPDIR/leaks"
}

one_volume() {
	dstctl volume create v --policy mirror --overwrite /dev/a dst://127.0.0.1/b || return
	dd if=/dev/zero of=/dev/dst/v bs=64k count=2 oflag=direct conv=notrunc status=none || return
	dstctl volume stop v
}

one_export() {
	dstctl export add e /dev/a --listen dst://127.0.0.1:7702 &&
		dstctl volume create v --policy linear --overwrite dst://127.0.0.1:7702/e &&
		dd if=/dev/dst/v of=/dev/null bs=64k count=2 iflag=direct status=none &&
		dstctl volume stop v && dstctl export remove --force e
}

# one_refusal: volume create fails after it has connected some nodes
one_refusal() {
	not dstctl volume create v --policy linear --overwrite /dev/a dst://127.0.0.1/nothing 2> /dev/null &&
		not dstctl volume create v --policy stripe --overwrite --param stripe=5000 /dev/a dst://127.0.0.1/b 2> /dev/null
}

one_failure() {
	dstctl volume create v --policy mirror --overwrite /dev/a dst://127.0.0.1/b || return
	kill_connections init 7700
	dd if=/dev/zero of=/dev/dst/v bs=64k count=2 oflag=direct conv=notrunc status=none || return
	dstctl volume stop v --force
	retry 10 sessions_are b 0
}

one_load() {
	module_load && dstctl policy load linear && dstctl volume create v --policy linear --overwrite /dev/a &&
		dstctl volume stop v && dstctl policy unload linear && module_unload
}

# small POLICY ARGUMENT...: creates volume v with two unwritten extents, and writes to the first one
small() {
	dstctl volume create v --policy "$@" --size 2M --overwrite &&
		dd if=/dev/zero of=/dev/dst/v bs=64k count=2 oflag=direct conv=notrunc status=none &&
		volume_is v written $((1 << 20))
}

one_first_write() {
	small mirror /dev/a dst://127.0.0.1/b && blkdiscard --force /dev/dst/v && volume_is v written 0 && stop v
}

# one_pass: the data moves to another node. Then the volume is stopped while the data moves back.
one_pass() {
	small linear /dev/a && dstctl node add v dst://127.0.0.1/b --overwrite && dstctl node remove v 0 --wait &&
		dstctl node add v /dev/a && window region_ms && dstctl node remove v 1 && in_window && stop v
}

# one_policy_change: a dry run, a refusal, and changes that drop copies and make them again
one_policy_change() {
	small mirror /dev/a dst://127.0.0.1/b && dstctl volume policy v linear --accept-data-loss --dry-run &&
		dstctl volume policy v linear --accept-data-loss --wait && dstctl volume resize v --size 8M &&
		refused "missing|room" dstctl volume policy v mirror && dstctl volume resize v --size 2M --shrink --accept-data-loss &&
		dstctl volume policy v mirror --wait && stop v
}

prepare() {
	policies linear stripe mirror
	disk a 8 discard=1 > /dev/null
	disk b 8 discard=1 > /dev/null
	exported b /dev/b
}

@test "creating and stopping volumes leaks no memory" {
	prepare
	leaks one_volume
	dstctl export remove --force b
	retry 10 nothing_of_ours
	no_leak_reports
}

@test "adding and removing exports leaks no memory" {
	prepare
	leaks one_export
	dstctl export remove --force b
	retry 10 nothing_of_ours
	no_leak_reports
}

@test "refused volumes leak no memory" {
	prepare
	leaks one_refusal
	dstctl export remove --force b
	retry 10 nothing_of_ours
	no_leak_reports
}

@test "volumes that fail and are stopped by force leak no memory" {
	prepare
	leaks one_failure
	dstctl export remove --force b
	retry 10 nothing_of_ours
	no_leak_reports
}

@test "first writes and discards leak no memory" {
	prepare
	leaks one_first_write
	dstctl export remove --force b
	retry 10 nothing_of_ours
	no_leak_reports
}

@test "passes leak no memory" {
	prepare
	leaks one_pass
	dstctl export remove --force b
	retry 10 nothing_of_ours
	no_leak_reports
}

@test "changes of the policy and the size leak no memory" {
	warning_allow 'copies, and (will|would) keep only'
	prepare
	leaks one_policy_change
	dstctl export remove --force b
	retry 10 nothing_of_ours
	no_leak_reports
}

@test "loading and unloading the module leaks no memory" {
	disk a 8 > /dev/null
	defer module_load
	module_unload
	leaks one_load
	[ ! -e /sys/kernel/btf/dstblk ]
	[ ! -e /sys/kernel/debug/dst ]
	nothing_of_ours
	no_leak_reports
}
