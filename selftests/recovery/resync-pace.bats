#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The pace of resyncs and moves: they fill a long link, leave room for requests, and obey the operator and the policy.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

data=
metric() { dstctl metrics | awk -v series="$1" 'index($1, series) == 1 { print $2 }'; }
now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
virtual_time() { [ "${DST_KERNEL-}" = uml ] || skip "it measures speed, so it needs virtual time"; }
# misses MEGABYTES [VOLUME]: node 1 is suspended, and misses $data
misses() {
	data=$BATS_TEST_TMPDIR/data
	numbered "$data" "$1"
	dstctl node suspend "${2-v}" 1
	put "$data" "/dev/dst/${2-v}"
}
# slow_disk NAME MEGABYTES: a disk that takes 200 ms for each request, and any number at a time
slow_disk() { disk "$1" "$2" completion_nsec=200000000 max_sectors=2048 > /dev/null; }
# copier_mib: prints the MiB that the buffers of copiers have
copier_mib() { awk '/add_copier/ { sum += $2 } END { print int(sum / 1048576) }' /proc/vmallocinfo; }
has_many_copiers() { [ "$(copier_mib)" -ge 16 ]; }
has_no_copiers() { [ "$(copier_mib)" = 0 ]; }

# Guards against: one MiB at a time, which would take 13 s.
@test "a resync keeps many regions under way, and frees their memory afterwards" {
	local began
	virtual_time
	policies mirror
	disk a 66 > /dev/null
	slow_disk b 66
	volume v --policy mirror /dev/a /dev/b
	in_sync v
	misses 64
	dstctl node resume v 1
	began=$(now_ms)
	retry 10 has_many_copiers
	in_sync v
	echo "$(($(now_ms) - began)) ms"
	[ $(($(now_ms) - began)) -lt 8000 ]
	retry 5 has_no_copiers
	stopped_equal /dev/a /dev/b
}

# Guards against: the node keeps the latency of its old disk, so only a few KiB are under way.
# bats test_tags=latency
@test "beside requests, a distant disk that replaces a local one is resynced at the speed of the link" {
	local began
	virtual_time
	policies mirror
	volume v --policy mirror "$(disk a 66 completion_nsec=50000)" "$(disk b 66 completion_nsec=50000)"
	far
	remote c "$(disk c 66 max_sectors=2048)"
	misses 64
	slow_link init far delay 10ms rate 400mbit limit 100000
	slow_link far init delay 10ms limit 100000
	background fio --name=w --filename=/dev/dst/v --rw=randwrite --bs=4k --direct=1 --size=1M --rate_iops=20 --time_based \
		--runtime=12 --output=/dev/null
	dstctl node replace v 1 "dst://$far/c"
	began=$(now_ms)
	in_sync v
	echo "$(($(now_ms) - began)) ms"
	[ $(($(now_ms) - began)) -lt 3000 ]
}

# Guards against: the first node is the source, so all data of an evacuated machine crosses its one link.
@test "a resync reads a local copy, although the first node is a remote one" {
	local before
	policies mirror
	far
	remote a "$(disk a 34)"
	volume v --policy mirror "dst://$far/a" "$(disk b 34)" "$(disk c 34)"
	in_sync v
	numbered "$BATS_TEST_TMPDIR/data" 32
	dstctl node suspend v 2
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	before=$(awk '{ print $3 }' /sys/block/a/stat)
	dstctl node resume v 2
	in_sync v
	[ $(($(awk '{ print $3 }' /sys/block/a/stat) - before)) -lt 4096 ]
	stopped_equal /dev/b /dev/c
}

# scrubs_fast: a scrub finds the 4 KiB that differ on b, in less than half the time of one MiB after the other
scrubs_fast() {
	local began
	spoil /dev/b $((40 << 20)) 4096
	dmesg_allow 'volume v: scrub: '
	began=$(now_ms)
	dstctl volume scrub v --wait | grep "4k differed and were repaired"
	echo "$(($(now_ms) - began)) ms"
	[ $(($(now_ms) - began)) -lt 6400 ]
	volume_is v scrub_errors 4096
	volume_is v scrub_skipped 0
}

# bats test_tags=latency
@test "a scrub keeps many regions under way, also on an asynchronous copy" {
	export prefilled=1
	virtual_time
	policies sites
	disk a 66 > /dev/null
	slow_disk b 66
	volume v --policy sites --param sync=1 /dev/a,zone=1 /dev/b,zone=2
	numbered "$BATS_TEST_TMPDIR/data" 64
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	scrubs_fast
	dstctl volume set v --param sync=0
	retry 30 node_is v 1 state write-behind
	sleep 10
	scrubs_fast
}

# With late timers the break can hit a repair, which is then not counted. The next test has that case.
# bats test_tags=latency
@test "a scrub whose connection breaks counts each difference once" {
	local n
	pair 34
	numbered "$BATS_TEST_TMPDIR/data" 32
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	quiet v
	for n in {0..31}; do spoil /dev/b $((n << 20)) 512; done
	dmesg_allow 'volume v: scrub: '
	slow_link far init delay 20ms rate 200mbit limit 100000
	dstctl volume scrub v
	retry 10 not volume_is v scrub_done 0
	kill_connections init 7700
	[ "$(volume_field v scrub_done)" -lt $((24 << 20)) ]
	retry 60 volume_is v scrub_done "$(volume_field v scrub_total)"
	volume_is v scrub_skipped 0
	same_bytes /dev/a /dev/b $((32 << 20))
	volume_is v scrub_errors $((32 * 4096))
}

# Guards against: the block is mended only in memory, and the scrub counts its disk as right.
@test "a scrub repairs each wrong block, whenever its connection breaks" {
	local n pause
	pair 18
	numbered "$BATS_TEST_TMPDIR/data" 16
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	quiet v
	dmesg_allow 'volume v: scrub: '
	# The outages together must stay within the grace time.
	dstctl volume set v --grace 60
	slow_link far init delay 20ms
	for pause in 0.{02..20..2}; do
		for n in {0..15}; do spoil /dev/b $((n << 20)) 512; done
		dstctl volume scrub v
		sleep "$pause"
		kill_connections init 7700
		retry 60 volume_is v scrub_done "$(volume_field v scrub_total)"
		volume_is v scrub_skipped 0
		same_bytes /dev/a /dev/b $((16 << 20))
		in_sync v
	done
}

@test "regions with one copy left are resynced first, and their node does not wait for the other one" {
	mirrored 3 18
	dstctl node add v "$(disk w 2)" --witness
	dstctl node add v "$(disk x 2)" --witness
	quiet v
	misses 16
	sleep 30 # until node 2 is known to have these regions
	dstctl node suspend v 2
	dd if="$data" of=/dev/dst/v bs=1M skip=14 seek=14 oflag=direct status=none
	dstctl volume set v --resync-limit 256k
	dstctl node resume v 1
	retry 10 state_is 1 syncing
	dstctl node resume v 2
	retry 30 state_is 2 in-sync
	[ "$(node_field v 1 dirty)" -ge $((10 << 20)) ]
	dstctl volume set v --resync-limit none
	in_sync v
	dstctl volume scrub v --wait
}

@test "a move keeps many subextents under way" {
	local began
	export prefilled=1
	virtual_time
	policies linear
	disk a 66 > /dev/null
	slow_disk b 70
	volume v --policy linear /dev/a
	numbered "$BATS_TEST_TMPDIR/data" 64
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dstctl node add v /dev/b
	in_sync v
	began=$(now_ms)
	dstctl node remove v 0
	retry 60 volume_is v move_done $((65 << 20))
	echo "$(($(now_ms) - began)) ms"
	[ $(($(now_ms) - began)) -lt 9000 ]
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
}

# bats test_tags=latency
@test "the resyncs of other volumes leave a database on the same disk half of its speed" {
	local i before during
	virtual_time
	policies mirror
	disk hdd 60 hw_queue_depth=1 submit_queues=1 max_sectors=256 > /dev/null
	for i in 0 1 2 3; do
		dm_disk "lv$i" "0 28672 linear /dev/hdd $((28672 * i))" > /dev/null
		volume "v$i" --policy mirror "$(disk "a$i" 13)" "/dev/mapper/lv$i"
		in_sync "v$i"
	done
	commits() {
		fio --name=db --filename=/dev/dst/v0 --rw=randwrite --bs=4k --direct=1 --size=1M --time_based --runtime=500ms \
			--output-format=json | jq '.jobs[0].write.iops | floor'
	}
	before=$(commits)
	for i in 1 2 3; do misses 12 "v$i"; done
	for i in 1 2 3; do dstctl node resume "v$i" 1; done
	retry 5 node_is v3 1 state syncing
	during=$(commits)
	echo "$during of $before"
	node_is v3 1 state syncing
	[ $((during * 2)) -ge "$before" ]
	for i in 1 2 3; do in_sync "v$i"; done
}

@test "the operator limits a resync, and lifts the limit" {
	local began
	local_pair 18
	run -2 dstctl volume set v --resync-limit 100
	[[ $output == *"'100' is not 'none', or a size of at least 64k"* ]]
	dstctl volume set v --resync-limit 2M
	misses 16
	began=$(now_ms)
	dstctl node resume v 1
	in_sync v
	[ $(($(now_ms) - began)) -ge 7000 ]
	[ "${DST_KERNEL-}" != uml ] || [ $(($(now_ms) - began)) -lt 10000 ]
	dstctl volume set v --resync-limit 64k
	misses 16
	dstctl node resume v 1
	sleep 2
	run dstctl status
	[[ $output == *"copying is limited to 64"*"--resync-limit none"* ]]
	equal metric "$(metric dst_volume_resync_limit_bytes_per_second)" 65536
	dstctl volume set v --resync-limit none
	in_sync v 10
	stopped_equal /dev/a /dev/b
}

@test "the limit is saved, and does not delay a stop" {
	local_pair 8
	defer rm -rf /etc/dst
	dstctl config save
	dstctl volume set v --resync-limit 64k
	misses 6
	dstctl node resume v 1
	sleep 1
	at_most 8 dstctl volume stop v
	dstctl config restore
	volume_is v resync_limit 65536
}

@test "the operator pauses a resync, a scrub and a move" {
	warning_allow 'the scrub is paused'
	local_pair 10
	misses 8
	run -2 dstctl volume set v --resync stop
	dstctl volume set v --resync pause
	dstctl node resume v 1
	refused "is still paused in its resync after 20 s" dstctl volume wait v --until in-sync --timeout 20
	node_is v 1 dirty $((8 << 20))
	run dstctl status
	[[ $output == *"dstctl volume set v --resync resume"* ]]
	equal metric "$(metric dst_volume_resync_paused)" 1
	run timeout 15 dstctl monitor --delay 1
	[[ $output == *"the resync of volume v is paused"* ]]
	got "$data" /dev/dst/v
	dstctl volume set v --resync resume
	in_sync v
	dstctl volume set v --resync pause
	dstctl volume scrub v
	sleep 5
	volume_is v scrub_done 0
	dstctl volume set v --resync resume
	retry 10 volume_is v scrub_done "$(volume_field v scrub_total)"
	policies linear
	volume w --policy linear "$(disk c 6)"
	dstctl node add w "$(disk d 8)"
	in_sync w
	dstctl volume set w --resync pause
	dstctl node remove w 0
	sleep 20
	volume_is w move_done 0
	dstctl volume set w --resync resume
	in_sync w
	stopped_equal /dev/a /dev/b
}

# stays_whole: node 1 returns, first writes and discards change the map, and disk b alone starts with the old data
stays_whole() {
	patterns 2
	put "$old" /dev/dst/v
	quiet v
	dstctl node suspend v 1
	put "$new" /dev/dst/v
	put "$new" /dev/dst/v 4
	dstctl node resume v 1
	because 1 outdated "$1"
	put "$new" /dev/dst/v 8
	blkdiscard -f -l 4M /dev/dst/v
	sleep 20
	node_is v 1 resync_postponed true
	run dstctl status
	[[ $output != *"node replace"* ]]
	stop v
	recovered v /dev/b
	got "$old" /dev/dst/v
	zeroes /dev/dst/v 4M 8M
}

@test "a copy whose resync is paused stays whole" {
	policies mirror
	volume v --policy mirror "$(disk a 18)" "$(disk b 18)"
	dstctl volume set v --resync pause
	stays_whole "its resync is paused"
}

@test "a copy that waits for the night stays whole" {
	policies sites
	volume v --policy sites --param resync_from=$(((EPOCHSECONDS / 3600 + 3) % 24)) "$(disk a 18)" "$(disk b 18)"
	stays_whole "waits for the policy"
}

@test "a copy whose resync is paused stores a new map when the volume needs its vote" {
	policies mirror
	volume v --policy mirror "$(disk a 18)" "$(disk b 18)" "$(disk c 18)"
	dstctl volume set v --resync pause
	misses 2
	dstctl node resume v 1
	because 1 outdated "its resync is paused"
	dstctl node suspend v 2
	within 5 put "$data" /dev/dst/v 8
	dstctl node resume v 2
	dstctl volume set v --resync resume
	in_sync v
	got "$data" /dev/dst/v 8
}

@test "a resync runs only in its window" {
	local hour=$((EPOCHSECONDS / 3600))
	policies mirror
	disk a 10 > /dev/null
	disk b 10 > /dev/null
	refused "from must be an hour" dstctl volume create v --policy mirror --param resync_from=24 /dev/a /dev/b
	volume v --policy mirror --param resync_from=$(((hour + 3) % 24)) --param resync_hours=20 /dev/a /dev/b
	quiet v
	misses 8
	dstctl node resume v 1
	sleep 30
	node_is v 1 dirty $((8 << 20))
	run dstctl status
	[[ $output == *"the resync waits until policy mirror allows it"*"--param resync_hours=24"* ]]
	equal metric "$(metric dst_volume_resync_deferred)" 1
	dstctl volume set v --param resync_hours=24
	in_sync v 15
	volume_is v resync_deferred false
	volume_is v policy_faults 0
	stopped_equal /dev/a /dev/b
}

@test "a resync ignores its window if writes wait for min_copies" {
	policies mirror
	volume v --policy mirror --param resync_from=$(((EPOCHSECONDS / 3600 + 3) % 24)) "$(disk a 10)" "$(disk b 10)"
	quiet v
	misses 2
	dstctl node resume v 1
	retry 10 volume_is v resync_deferred true
	dstctl volume set v --param min_copies=2
	within 5 writes 0
	in_sync v 5
}

@test "a change of the policy keeps min_copies" {
	warning_allow 'this drops --param'
	local_pair 10
	policies sites
	dstctl volume set v --param min_copies=2
	dstctl volume policy v sites
	volume_is v min_copies 2
}

@test "a resync begins by itself when its window opens" {
	virtual_time
	policies mirror
	disk a 10 > /dev/null
	disk b 10 > /dev/null
	date -s "@$((EPOCHSECONDS / 3600 * 3600 + 7200 - 60))" > /dev/null
	volume v --policy mirror --param resync_from=$(((EPOCHSECONDS / 3600 + 1) % 24)) /dev/a /dev/b
	quiet v
	misses 8
	dstctl node resume v 1
	sleep 20
	volume_is v resync_deferred true
	in_sync v 60
	stopped_equal /dev/a /dev/b
}

# Guards against: the resync waits for the backlog while it has a region locked.
@test "no write waits for the resync of a slow write-behind node" {
	local slowest
	virtual_time
	policies sites
	disk a 34 > /dev/null
	disk b 34 > /dev/null
	disk c 34 completion_nsec=100000000 hw_queue_depth=1 submit_queues=1 max_sectors=512 > /dev/null
	volume v --policy sites --param backlog=8M /dev/a,zone=1 /dev/b,zone=1 /dev/c,zone=2
	retry 120 node_is v 2 state write-behind
	dstctl node suspend v 2
	numbered "$BATS_TEST_TMPDIR/data" 32
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dstctl node resume v 2
	retry 30 node_has v 2 lag $((2 << 20))
	slowest=$(fio --name=w --filename=/dev/dst/v --rw=randwrite --bs=4k --direct=1 --size=32M --rate_iops=50 --time_based \
		--runtime=5 --output-format=json | jq '.jobs[0].write.lat_ns.max / 1e6 | floor')
	echo "$slowest ms"
	node_is v 2 state syncing
	[ "$slowest" -lt 50 ]
	retry 120 node_is v 2 state write-behind
	stopped_equal /dev/a /dev/c
}

# Guards against: the old node counts as a copy, so the new one is given up, and the old one never leaves.
@test "a slow node that replaces one of a pair is not given up" {
	virtual_time
	local_pair 10
	slow_disk c 10
	misses 8
	dstctl node resume v 1
	in_sync v
	dstctl volume set v --resync-limit 1M
	dstctl node replace v 1 /dev/c
	in_sync v
	equal "given up" "$(dmesg_since | grep -c 'it is slow')" 0
	stopped_equal /dev/a /dev/c
}
