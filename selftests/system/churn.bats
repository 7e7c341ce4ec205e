#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Creating and removing objects must not leak memory. A debug kernel in virtual time shows that: SLUB debugging counts all
# objects, and kmemleak finds objects without references. A stock kernel runs the same commands with two CPUs, to find races.
load ../lib/helpers
load ../lib/volumes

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

prepare() {
	policies linear stripe mirror
	disk a 8 > /dev/null
	disk b 8 > /dev/null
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
