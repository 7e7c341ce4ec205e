#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# No request waits for a slow copy, or for one at another site. The first is given up. The second is in write-behind mode: it
# gets all writes later.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

warning_allow 'has been outdated since'

# pace NAME MILLISECONDS: each request to the disk /dev/mapper/NAME takes so long
pace() { dm_table "$1" "0 $(sectors "/dev/raw-$1") delay /dev/raw-$1 0 $2"; }
# three MIB [OPTION...]: creates mirror v over three disks with caches: the local ones a and b, and the remote one c
three() {
	local name
	policies mirror
	far
	for name in a b c; do dm_delay $name "$(disk raw-$name "$1" cache=4)" 0 > /dev/null; done
	remote c /dev/mapper/c
	volume v --policy mirror "${@:2}" /dev/mapper/a /dev/mapper/b "dst://$far/c"
	writes 0 1024
	in_sync v
}
# two_sites MIB [OPTION...]: creates volume v over the local disks a and b, and the disk c, which is 50 ms away
two_sites() {
	policies sites
	far
	remote c "$(disk c "$1" cache=4)"
	volume v --policy sites "${@:2}" "$(disk a "$1")" "$(disk b "$1")" "dst://$far/c,zone=1"
	writes 0 1024
	slow_link init far delay 25ms limit 100000
	slow_link far init delay 25ms limit 100000
	because 2 write-behind asynchronous
}
# small_backlog: creates volume v with an asynchronous copy on the local disk /dev/mapper/c, and a backlog of 8 MiB
small_backlog() {
	policies sites
	dm_delay c "$(disk raw-c 16)" 0 > /dev/null
	volume v --policy sites --param backlog=8M "$(disk a 16)" "$(disk b 16)" /dev/mapper/c,zone=1
	writes 0 1024
	because 2 write-behind asynchronous
}
# commits SECONDS [RATE]: writes and flushes for so long, 50 times a second. Sets $most to the longest of them, in milliseconds.
commits() {
	most=$(fio --name=commits --filename=/dev/dst/v --direct=1 --sync=dsync --rw=randwrite --size=4M --time_based --runtime="$1" \
		--rate_iops="${2:-50}" --output-format=json | jq '.jobs[0].write.lat_ns.max / 1e6 | ceil')
}
dm_hang_in() { sleep "$1" && dmsetup suspend --noudevsync --noflush "$2"; }
at_most() { [ "$2" -le "$3" ] || { echo "$1: $2, but at most $3 is allowed"; return 1; }; }
# slow_down NAME INDEX: makes that disk slow, and writes until its node is given up
slow_down() {
	pace "$1" 200
	commits 9 2
	retry 20 node_is v "$2" slow true
}

# bats test_tags=latency,slow
@test "a slow copy is given up, status names it, and it returns when it is fast again" {
	three 16
	for node in c:2 a:0; do
		slow_down "${node%:*}" "${node#*:}"
		commits 2
		at_most "the longest commit in ms" "$most" 5
		status_says "outdated +slow, writes take 2.. ms"
		status_says "Its copy gets older"
		dstctl metrics | grep -E "^dst_node_slow.*node=\"${node#*:}\".* 1"
		history_start /dev/dst/v --offset 4M --size 4M --pause 20
		pace "${node%:*}" 0
		in_sync v 120
		history_stop
	done
	history_check --base any
	legs_equal v /dev/mapper/{a,b,c}
}

@test "a pass does not wait for ever for a copy that stays slow" {
	warning_allow 'copies, and will keep only'
	three 16
	policies stripe
	patterns 12
	put "$old" /dev/dst/v
	slow_down c 2
	put "$old" /dev/dst/v
	dstctl volume policy v stripe --param copies=2
	retry 90 volume_is v moving false
	in_sync v
	got "$old" /dev/dst/v
}

@test "a machine that dies stalls writes for at most two seconds, and a disk that hangs for six" {
	three 16
	commits 1
	cut_link far init
	commits 15
	at_most "the stall for a silent machine in ms" "$most" 2000
	heal
	in_sync v 120
	background dm_hang_in 0.5 a
	commits 9 2000
	dmsetup resume --noudevsync a
	at_most "the stall for a hung local disk in ms" "$most" 6500
	in_sync v 120
	legs_equal v /dev/mapper/{a,b,c}
}

@test "a copy that a stream keeps busy does not count as slow" {
	three 16
	slow_link init far delay 1ms rate 400mbit limit 100000
	fio --name=stream --filename=/dev/dst/v --direct=1 --ioengine=io_uring --iodepth=8 --rw=write --bs=1M --size=8M --loops=16 > /dev/null
	sleep 3
	equal "bytes of its resync" "$(node_field v 2 sync_total)" 0
	state_is 2 in-sync
}

@test "a copy that is as slow as the others of its extent does not count as slow beside idle disks" {
	local name
	policies spread
	for name in a b c d e; do dm_delay $name "$(disk raw-$name 16)" 0 > /dev/null; done
	volume v --policy spread --param copies=3 --size 10M /dev/mapper/{a,b,c,d,e}
	writes 0
	quiet v
	for name in a b c d e; do pace $name 30; done
	for _ in {1..20}; do
		fio --name=hot --filename=/dev/dst/v --direct=1 --rw=write --size=64k > /dev/null
		equal "slow nodes" "$(dstctl node show v --json | jq 'map(select(.slow)) | length')" 0
	done
}

@test "a scrub of an idle volume makes no copy count as slow, and still no write waits for a dead one" {
	policies mirror
	far
	remote c "$(disk c 32)"
	volume v --policy mirror "$(disk a 32)" "$(disk b 32)" "dst://$far/c"
	patterns 30
	put "$old" /dev/dst/v
	quiet v
	slow_link far init rate 8mbit limit 100000
	for _ in 1 2 3; do
		reads 0
		equal skipped "$(dstctl volume scrub v --wait --json | jq .skipped)" 0
	done
	state_is 2 in-sync
	dstctl volume scrub v
	sleep 5
	cut_link far init
	# The queue of the link still delivers for some seconds.
	write_within 7 0
}

@test "a scrub does not prolong the wait of an older write for a copy that hangs" {
	local began name
	three 16 --grace 30
	for name in a c; do dm_hang_in 0 $name; done
	defer dmsetup resume --noudevsync c
	background writes 0
	sleep 2.5
	dstctl volume scrub v
	dmsetup resume --noudevsync a
	began=$SECONDS
	wait "$background"
	at_most "the rest of its wait in s" $((SECONDS - began)) 6
}

@test "a volume stops while a slow disk hangs, and cleanly while it is only slow" {
	three 16
	slow_down a 0
	refused "node 0 is slow.*set v --param slow=0" dstctl volume resize v --size 8M --shrink
	stop v
	within 5 again v /dev/mapper/a /dev/mapper/b "dst://$far/c"
	slow_down a 0
	dmsetup suspend --noudevsync --noflush a
	defer dmsetup resume --noudevsync a
	writes 0
	within 30 dstctl volume stop v
}

@test "a slow copy stays if fewer than two others would be in sync, or if the policy forbids it" {
	three 16
	dstctl node suspend v 1
	pace c 200
	commits 8 2
	state_is 2 in-sync
	dstctl node resume v 1
	commits 5 2
	retry 20 node_is v 2 slow true
	dstctl volume policy v mirror --param slow=0
	in_sync v
	commits 5 2
	state_is 2 in-sync
}

@test "a slow copy that must stay is named" {
	three 16 --param slow=0
	pace c 200
	commits 10 2
	status_says "node 2 .*slow"
	state_is 2 in-sync
	pace c 0
	sleep 100
	dstctl status v
}

@test "an asynchronous copy whose disk limps holds writes up for only some seconds, and stays whole" {
	small_backlog
	pace c 300
	commits 20 1000
	state_is 2 outdated
	commits 10 200
	at_most "the longest commit in ms" "$most" 50
	pace c 0
	retry 300 state_is 2 write-behind
}

# floods SECONDS: writes and flushes as fast as possible, and reports the writes a second
floods() {
	fio --name=floods --filename=/dev/dst/v --direct=1 --sync=dsync --rw=randwrite --size=4M --time_based --runtime="$1" \
		--rate_iops=1000 --output-format=json | jq '.jobs[0].write.iops | floor'
}

@test "an asynchronous copy far below its usual rate is named, and given up if no healthy disk is so slow" {
	small_backlog
	fio --name=burst --filename=/dev/dst/v --direct=1 --ioengine=libaio --iodepth=64 --rw=write --size=4M --loops=16 > /dev/null
	sleep 2
	pace c 4
	floods 20 &
	sleep 15
	run dstctl status v
	wait $!
	[[ $output =~ "far slower than usual" ]] || { echo "$output"; false; }
	state_is 2 write-behind
	retry 60 dstctl status v
	pace c 25
	floods 15
	state_is 2 outdated
	at_most "writes a second" 800 "$(floods 5)"
	pace c 0
	retry 120 state_is 2 write-behind
}

@test "a thin link keeps its asynchronous copy if the data is mostly zeroes" {
	local data=$BATS_TEST_TMPDIR/data
	two_sites 16 --param backlog=8M
	for _ in {1..64}; do head -c 4k /dev/urandom; head -c 124k /dev/zero; done > "$data"
	slow_link init far delay 5ms rate 20mbit limit 1000
	for _ in {1..32}; do dd if="$data" of=/dev/dst/v bs=1M oflag=direct status=none; done
	state_is 2 write-behind
	not grep 'it is slow' <(dmesg_since)
}

@test "a slow copy returns when the volume needs it" {
	three 16
	slow_down c 2
	patterns 2
	put "$new" /dev/dst/v
	pace c 1600
	dm_fail b
	writes $((8 << 20))
	retry 90 state_is 2 in-sync
	pace c 0
	got "$new" /dev/mapper/c
}

# bats test_tags=latency
@test "a very slow copy stalls no write when it reconnects" {
	three 16
	slow_down c 2
	pace c 1500
	kill_connections init 7700
	most=$(fio --name=new --filename=/dev/dst/v --direct=1 --rw=write:1020k --offset=4M --size=11M --number_ios=11 --rate_iops=1 \
		--output-format=json | jq '.jobs[0].write.lat_ns.max / 1e6 | ceil')
	at_most "the longest first write in ms" "$most" 100
	pace c 0
}

@test "a backlog that takes long to drain is kept, and a resync under load ends" {
	two_sites 24 --param backlog=16M
	patterns 12
	put "$old" /dev/dst/v
	quiet v
	slow_link init far delay 25ms rate 10mbit limit 100000
	listen "$(disk e 4)"
	put "$new" /dev/dst/v
	dstctl node suspend v 1
	writes 0
	dstctl node resume v 1
	retry 20 node_is v 2 lag 0
	not told 2 outdated "catch up"
	cut
	put "$old" /dev/dst/v
	heal
	because 2 syncing ""
	history_start /dev/dst/v --size 12M --max 4096 --pause 80
	retry 50 state_is 2 write-behind
	history_stop
}

@test "a disk that turns out not to write zeroes does not fail" {
	policies sites
	far
	loop=$(loop_disk c 18M)
	remote c "$loop"
	volume v --policy sites "$(disk a 16)" "$(disk b 16)" "dst://$far/c,zone=1"
	because 2 write-behind asynchronous
	patterns 8
	put "$new" /dev/dst/v
	blkdiscard -f -z -o 1M -l 3M /dev/dst/v
	sleep 5
	because 2 write-behind asynchronous
	stop v
	same_bytes /dev/a "$loop" $((8 << 20))
}

# thin_link MIB [OPTION...]: as two_sites, with 20 Mbit/s and the smallest backlog. Listens to the events.
thin_link() {
	two_sites "$@" --param backlog=8M
	slow_link init far delay 25ms rate 20mbit limit 100000
	listen "$(disk e 4)"
}
# site_lost: the first site is lost when the backlog is empty. Disk c must have stayed whole, and starts alone.
site_lost() {
	retry 20 node_is v 2 lag 0
	changes_are 2 ""
	cut
	dstctl volume stop v --force
	unexport c
	recovered v /dev/c
}

@test "a full backlog slows a burst of writes, but no commit and no read" {
	thin_link 48
	patterns 24
	background dd if="$new" of=/dev/dst/v bs=1M seek=4 status=none conv=fsync
	writer=$!
	retry 5 node_has v 2 lag $((6 << 20))
	at_most "the backlog in bytes" "$(node_field v 2 lag)" $((8 << 20))
	within 1 blkdiscard -f -l 4M /dev/dst/v
	within 1 dd if=/dev/dst/v of=/dev/null bs=1M skip=4 count=1 iflag=direct status=none
	kill -0 "$writer"
	wait "$writer"
	site_lost
	got "$new" /dev/dst/v 4
}

# bats test_tags=slow
@test "bursts of first writes, discards and zeroes do not spoil an asynchronous copy" {
	thin_link 18
	for _ in {1..40}; do
		fio --name=first --filename=/dev/dst/v --direct=1 --rw=write:4092k --size=16M --number_ios=4 --name=trim --stonewall \
			--filename=/dev/dst/v --rw=trim --bs=4M --size=16M > /dev/null
	done
	blkdiscard -f -z /dev/dst/v
	at_most "the backlog in bytes" "$(node_field v 2 lag)" $((8 << 20))
	site_lost
	zeroes /dev/dst/v 0 16M
}

@test "a shortage of memory slows the writes to an asynchronous copy" {
	thin_link 16
	fault backlog_bytes 65536
	patterns 4
	put "$new" /dev/dst/v
	at_most "the backlog in bytes" "$(node_field v 2 lag)" $((2 << 20))
	site_lost
	got "$new" /dev/dst/v
}

@test "writes wait only seconds for a backlog that does not move, and its copy stays whole" {
	thin_link 48 --io-timeout 60
	patterns 24
	cut_link far init
	within 8 put "$new" /dev/dst/v
	retry 1 told 2 outdated "backlog is full"
	dstctl volume stop v --force
	unexport c
	recovered v /dev/c
}

@test "a slow copy stays whole, also across a restart and while another node reconnects" {
	three 16
	patterns 4
	put "$old" /dev/dst/v 8
	slow_down a 0
	within 1 put "$new" /dev/dst/v 8
	cut
	sleep 1.5
	heal
	because 2 in-sync ""
	stop v
	again v /dev/mapper/a /dev/mapper/b "dst://$far/c"
	sleep 30
	node_is v 0 slow true
	stop v
	pace a 0
	recovered v /dev/mapper/a
	got "$old" /dev/dst/v 8
}

# samples SECONDS: a database writes for so long. Sets $away to the seconds in which node 2 was outdated.
samples() {
	local n
	away=0
	background fio --name=db --filename=/dev/dst/v --direct=1 --rw=randwrite --bs=64k --size=14M --rate_iops=10 --time_based \
		--runtime="$1" > /dev/null
	for ((n = 0; n < $1; n += 5)); do
		sleep 5
		! state_is 2 outdated || away=$((away + 5))
	done
	wait "$background"
}

@test "a copy behind a thin link stays away, although short writes are fast" {
	three 16
	slow_link init far rate 10mbit limit 100000
	samples 40
	at_most "seconds in service" $((40 - away)) 10
	equal resyncs "$(dmesg_since | grep -c 'node 2 syncing')" 0
}

@test "a slow disk that passes its tests ends each resync, and is away for most of the time" {
	three 16
	yes | dd of=/dev/dst/v bs=1M count=14 iflag=fullblock oflag=direct status=none
	dm_table c "0 2048 linear /dev/raw-c 0
2048 $(($(sectors /dev/raw-c) - 2048)) delay /dev/raw-c 2048 0 /dev/raw-c 2048 100 /dev/raw-c 2048 0"
	samples 80
	dmesg_since | grep 'node 2'
	dmesg_since | grep -q 'node 2 syncing'
	at_most "seconds in service" $((80 - away)) 35
	# It may be in a resync now. After that it is given up only if writes wait for it.
	retry 30 eval 'writes 0 4 && state_is 2 outdated'
	not is_inconsistent raw-c
}

@test "fast writes of the bitmap do not hide that a disk is slow for data" {
	local region
	three 64
	yes | dd of=/dev/dst/v bs=1M count=60 iflag=fullblock oflag=direct,sync status=none
	sleep 60    # until the bits are cleared, so that each write below sets one
	dm_table c "0 2048 linear /dev/raw-c 0
2048 $(($(sectors /dev/raw-c) - 2048)) delay /dev/raw-c 2048 0 /dev/raw-c 2048 300 /dev/raw-c 2048 0"
	for ((region = 0; region < 20; region++)); do
		dd if=/dev/zero of=/dev/dst/v bs=4k count=1 seek=$((region * 3 * 256)) oflag=direct status=none
		sleep 0.3
	done
	dmesg_since | grep 'node 2 outdated.*slow'
}

# given_up_by COMMAND...: runs the command each 3 s, with a MiB as its last argument. After twelve times, node 2 must be slow.
given_up_by() {
	local mib
	for mib in {8..52..4}; do
		"$@" "$mib"
		sleep 3
	done
	dmesg_since | grep 'node 2 outdated.*slow'
}
discards() { blkdiscard -f -o "$1M" -l 1M /dev/dst/v; }

@test "a copy is slow if discards wait for its records" {
	export prefilled=1
	three 64
	quiet v
	pace c 200
	given_up_by discards
}

@test "a copy is slow if rare first writes wait for its flushes" {
	three 64
	dm_table c "0 $(sectors /dev/raw-c) delay /dev/raw-c 0 0 /dev/raw-c 0 0 /dev/raw-c 0 200"
	given_up_by write_within 3
}

@test "a copy is slow if rare writes wait for its bitmap" {
	three 64
	quiet v
	dm_table c "0 2048 delay /dev/raw-c 0 0 /dev/raw-c 0 200 /dev/raw-c 0 0
2048 $(($(sectors /dev/raw-c) - 2048)) linear /dev/raw-c 2048"
	given_up_by write_within 3
}

@test "a copy is not slow if only a command has waited for it, just after a write" {
	three 16
	quiet v
	writes 0
	pace c 100
	dstctl volume set v --grace 21
	sleep 3
	not eval "dmesg_since | grep outdated"
}

@test "with prefer_resync, a copy that has overrun its backlog gets a resync" {
	two_sites 48 --param backlog=8M --param prefer_resync=1
	slow_link init far delay 25ms rate 20mbit limit 100000
	patterns 24
	listen "$(disk e 4)"
	within 2 put "$new" /dev/dst/v
	at_most "the backlog in bytes" "$(node_field v 2 lag)" $((8 << 20))
	retry 10 told 2 syncing
	told 2 outdated "backlog is full"
	because 2 write-behind asynchronous
	stop v
	got "$new" /dev/c
}

@test "a copy at another site adds no latency, keeps up, and lets the bitmap be cleared" {
	two_sites 16
	commits 2
	at_most "the longest commit in ms" "$most" 5
	fio --name=many --filename=/dev/dst/v --direct=1 --ioengine=io_uring --iodepth=8 --rw=write --size=4M --loops=4 \
		--rate_iops=4000 > /dev/null
	at_most "the lag in ms" "$(node_field v 2 lag_ms)" 200
	status_says "HEALTHY"
	status_says "write-behind +asynchronous, behind by"
	quiet v
	state_is 2 write-behind
}

@test "after the loss of the first site, ext4 recovers on the other one, with the files up to some moment" {
	two_sites 64
	mnt=$BATS_TEST_TMPDIR/mnt
	mkdir "$mnt"
	mkfs.ext4 -q /dev/dst/v
	mount /dev/dst/v "$mnt"
	for n in {100..199}; do
		[ "$n" != 180 ] || cut_link far init
		seq "$n" 9999 | dd of="$mnt/$n" conv=fsync status=none
		pause 0.005
	done
	umount "$mnt"
	dstctl volume stop v --force
	unexport c
	power_cycled c
	recovered v /dev/c
	mount /dev/dst/v "$mnt"
	defer umount "$mnt"
	files=("$mnt"/1??)
	last=$((98 + ${#files[@]}))
	at_most "the last file that must be whole" 150 "$last"
	at_most "the last file" "$last" 180
	for ((n = 100; n <= last; n++)); do seq "$n" 9999 | cmp - "$mnt/$n"; done
	mount -o remount,ro "$mnt"
	e2fsck -fn /dev/dst/v
}

@test "a pause does not leave an asynchronous copy in the middle of its resync" {
	two_sites 16
	patterns 12
	dstctl node suspend v 2
	put "$new" /dev/dst/v
	dstctl volume set v --resync-limit 1M
	dstctl node resume v 2
	retry 10 node_is v 2 state syncing
	sleep 2
	dstctl volume set v --resync pause
	state_is 2 syncing
	retry 30 node_is v 2 state write-behind
	stop v
	got "$new" /dev/c
}

is_inconsistent() { [[ $("$superdump" "/dev/$1") =~ \"inconsistent\":\ *true ]]; }

@test "an asynchronous copy has all subextents as soon as its disk says that its resync has ended" {
	two_sites 16
	patterns 8
	dstctl node suspend v 2
	put "$old" /dev/dst/v
	disk clone 16 > /dev/null
	slow_link init far delay 300ms limit 100000
	dstctl node resume v 2
	until is_inconsistent c; do pause 0.02; done
	while is_inconsistent c; do pause 0.02; done
	cut
	dd if=/dev/c of=/dev/clone bs=1M iflag=direct oflag=direct status=none
	dstctl volume stop v --force
	recovered v /dev/clone
	got "$old" /dev/dst/v
}

@test "an asynchronous copy can be the source of a repair" {
	two_sites 16 --checksums off
	patterns 4
	put "$old" /dev/dst/v
	sleep 5
	for name in a b; do dd if=/dev/urandom of=/dev/$name bs=4k seek=300 count=1 oflag=direct status=none; done
	not dstctl volume scrub v --wait
	dstctl volume scrub v --repair --source 2 --accept-data-loss --wait
	got "$old" /dev/dst/v
}

@test "a new asynchronous copy keeps its version of mismatched sectors" {
	two_sites 16 --checksums off
	patterns 4
	put "$old" /dev/dst/v
	sleep 5
	spoil /dev/c 8192 512
	not dstctl volume scrub v --wait
	remote d "$(disk d 16)"
	# It must enter write-behind mode before its resync ends.
	dstctl volume set v --resync pause
	dstctl node add v "dst://$far/d,zone=1"
	sleep 10
	dstctl volume set v --resync resume
	because 3 write-behind asynchronous
	sleep 30
	dstctl node suspend v 3
	dd if="$old" of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	for name in a b; do spoil /dev/$name 8192 512; done
	dstctl node resume v 3
	because 3 write-behind asynchronous
	stop v
	got "$old" /dev/d
}

@test "a stop brings an asynchronous copy into sync, and an assembly puts it back in write-behind mode" {
	two_sites 16
	patterns 4
	put "$new" /dev/dst/v
	stop v
	got "$new" /dev/c
	again v /dev/a /dev/b "dst://$far/c"
	because 2 write-behind asynchronous
}

@test "a volume with an asynchronous copy can grow, be scrubbed, and get its nodes replaced" {
	two_sites 32 --size 8M
	patterns 4
	put "$new" /dev/dst/v
	listen "$(disk e 4)"
	dstctl volume resize v --size 24M --dry-run
	not dstctl volume resize v --size 1G
	sleep 2
	changes_are 2 ""
	dstctl volume resize v --size 24M
	put "$old" /dev/dst/v 18
	because 2 write-behind asynchronous
	dstctl volume scrub v --wait
	spoil /dev/c 8192 512
	dstctl volume scrub v --wait | grep "4k differed and were repaired"
	dstctl volume scrub v --wait | grep "nothing differs"
	dstctl node replace v 0 "$(disk n 32)" --wait
	remote d "$(disk d 32)"
	dstctl node replace v 2 "dst://$far/d" --wait
	because 2 write-behind asynchronous
	stop v
	recovered v "dst://$far/d"
	got "$new" /dev/dst/v
	got "$old" /dev/dst/v 18
}

@test "a copy at another site is added without slowing the volume" {
	policies sites
	far
	remote c "$(disk c 64)"
	volume v --policy sites --param backlog=8M "$(disk a 64)" "$(disk b 64)"
	patterns 40
	put "$new" /dev/dst/v 4
	writes 0 1024
	slow_link init far delay 25ms rate 200mbit limit 100000
	slow_link far init delay 25ms limit 100000
	dstctl node add v "dst://$far/c,zone=1"
	retry 60 node_is v 2 used "$(node_field v 0 used)"
	commits 2
	# A write may wait while the local disks store a record, but never for the round trip of 50 ms.
	at_most "the longest commit in ms" "$most" 15
	because 2 write-behind asynchronous
	retry 10 node_is v 2 lag 0
	cut
	dstctl volume stop v --force
	unexport c
	recovered v /dev/c
	got "$new" /dev/dst/v 4
}

@test "the only copy in sync can be removed when the asynchronous one has caught up" {
	warning_allow 'copies, and will keep only'
	policies sites
	far
	remote c "$(disk c 16)"
	volume v --policy sites "$(disk a 16)" "dst://$far/c,zone=1" --witness "$(disk w 16)"
	patterns 4
	put "$old" /dev/dst/v
	because 1 write-behind asynchronous
	refused "last one that has all data: node 1 is an asynchronous copy.*volume set v --param sync=1" dstctl node remove v 0
	dstctl volume set v --param sync=1
	retry 30 state_is 1 in-sync
	dstctl node remove v 0 --wait
	got "$old" /dev/dst/v
}

@test "the successor of a slow disk does not count as slow" {
	three 16
	slow_down a 0
	dstctl node replace v 0 "$(disk n 16)" --wait
	in_sync v 5
}

@test "an asynchronous copy that is in sync stays so until the resync of a near copy has ended" {
	two_sites 16
	patterns 8
	dstctl volume set v --param sync=1
	retry 30 node_is v 2 state in-sync
	dstctl node suspend v 1
	put "$new" /dev/dst/v
	dstctl volume set v --resync-limit 256K
	dstctl node resume v 1
	retry 10 node_is v 1 state syncing
	dstctl volume set v --param sync=0
	sleep 15
	node_is v 1 state syncing
	node_is v 2 state in-sync
	dstctl volume set v --resync-limit none
	because 2 write-behind asynchronous
}

# Guards against: the reads go to another copy, and return older data than before (R3).
@test "a copy does not enter write-behind mode while it alone has data that was read" {
	policies sites
	far
	remote c "$(disk c 16)"
	volume v --policy sites --param sync=1 "dst://$far/c,zone=1" "$(disk a 16)" "$(disk b 16)"
	patterns 4
	put "$old" /dev/dst/v
	dstctl volume set v --resync-limit 256K
	put "$old" /dev/dst/v
	dstctl volume stop v --force
	# As if a write had reached only this copy.
	put "$new" /dev/c
	again v "dst://$far/c" /dev/a /dev/b
	got "$new" /dev/dst/v
	dstctl volume set v --param sync=0
	sleep 2
	got "$new" /dev/dst/v
	dstctl volume set v --resync-limit none
	because 0 write-behind asynchronous
	got "$new" /dev/dst/v
}

# only_on_first [OPTION...]: node 0 is in write-behind mode, and alone has $new, because that write has failed. The resync is slow,
# and reads get $old.
only_on_first() {
	policies sites
	far
	remote c "$(disk c 16)"
	volume v --policy sites "dst://$far/c,zone=1" "$(dm_linear near "$(disk a 16)")" "$@"
	patterns 4
	put "$old" /dev/dst/v
	because 0 write-behind asynchronous
	dstctl volume set v --resync-limit 256K
	dm_hole near /dev/a 0 8192
	eio dd if="$new" of=/dev/dst/v bs=4M oflag=direct status=none
	dm_heal near /dev/a
	got "$old" /dev/dst/v
}

# Guards against: it becomes the first copy, so reads change without a write (R3).
@test "a copy does not catch up while it alone has a failed write" {
	only_on_first
	dstctl volume set v --param sync=1
	sleep 3
	got "$old" /dev/dst/v
	dstctl volume set v --resync-limit none
	in_sync v 10
	got "$old" /dev/dst/v
}

@test "a stop does not bring a copy into sync while it alone has a failed write" {
	only_on_first
	dstctl volume stop v
	again v "dst://$far/c" /dev/mapper/near
	got "$old" /dev/dst/v
}

@test "a copy that alone has a failed write still takes over from a last copy that dies" {
	only_on_first --witness "$(disk w 16)"
	dm_fail near
	writes $((8 << 20)) || true
	dstctl volume set v --resync-limit none
	retry 10 works 0
	retry 10 state_is 1 failed
	put "$new" /dev/dst/v
	got "$new" /dev/dst/v
}
