#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Snapshots follow the copies of their volume, are scrubbed and mended, and are taken by a schedule or of several volumes.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=3600

# listed MACHINE [VOLUME]: prints each snapshot with its machines
listed() { on "$1" snapshot list "${2-v}" --json 2> /dev/null | jq -r '.[] | "\(.snapshot):\(.machines | sort | join(","))"' | xargs; }
# change MIB: overwrites that MiB of v
change() { dd if=/dev/urandom of="$(device a)" bs=1M seek="$1" count=1 oflag=direct conv=fsync status=none; }
# keep NAME: takes this snapshot of v, and notes its data. has MACHINE NAME: the snapshot there has that data
keep() { on a snapshot create v "$1" && dd if="$(device a)" of="$BATS_TEST_TMPDIR/$1" bs=1M iflag=direct status=none; }
has() { cmp "$(on "$1" snapshot open v "$2")" "$BATS_TEST_TMPDIR/$2" && on "$1" snapshot close v "$2"; }
used() { on "$1" pool show --json | jq .pool.used; }

@test "healing takes the snapshots along, and they share their chunks as before" {
	warning_allow 'copies have this snapshot' 'as soon as it can' 'may lack snapshots'
	pools a b w c
	restrict_key
	on a machine add b w c
	on a cluster set --heal-after 60
	pair
	dd if=/dev/urandom of="$(device a)" bs=1M count=12 oflag=direct status=none
	keep one
	change 3
	keep two
	change 5
	isolate b
	_forget b
	sleep 20
	keep three
	change 14
	tick a
	tells a 'snapshots lack a copy: v@three, v@two, v@one'
	on a metrics | grep 'dst_volume_snapshots_at_risk{volume="v"} 3'
	sleep 70
	tick a a
	equal list "$(listed a)" "one:a,c two:a,c three:a,c"
	all_well a c w
	echo "used: $(used a) on a, $(used c) on c"
	[ "$(used c)" -le $(($(used a) + (1 << 20))) ]
	isolate a
	becomes c primary
	has c one
	has c two
	has c three
	on c snapshot rollback v one --no-snapshot
	cmp "$(device c)" "$BATS_TEST_TMPDIR/one"
}

# bats test_tags=slow
@test "an evacuation takes along the snapshots of a deleted volume, and twins make a clone with two copies" {
	warning_allow 'keeps its snapshots' 'copies have this snapshot' 'as soon as it can'
	pools a b c
	on a volume create v --size 8M --on a,b
	on a machine add b c
	fill a
	isolate b
	sleep 20
	keep one
	reconnect b
	all_well a
	tick a
	equal list "$(listed a)" one:a,b
	on a volume delete v
	run -0 on a machine evacuate b
	[[ $output == *"v@one: copied to c"* ]]
	[[ $output != *"exist only on"* ]]
	equal snapshots "$(snapshots)" "a c"
	on b pool remove
	on c volume clone v@one new --on c,a
	has_filling "$(device_of c new)"
	on c volume scrub new --wait
	all_well a c
}

# Guards against: each run of the timer spends its time on a temporary snapshot that misses its quiesce, and so never copies.
# bats test_tags=slow
@test "a snapshot follows although LVM is too slow for the quiesce, and for a run of the timer" {
	warning_allow 'copies have this snapshot'
	pools a b
	on a volume create v --size 8M --on a,b
	on a machine add b
	fill a
	isolate b
	sleep 20
	keep one
	change 3
	reconnect b
	all_well a
	background flock -s /run/lock/lvm/V_dst_b sleep 70
	tick a
	dmesg | grep 'so its quiesce ends'
	equal list "$(listed a)" one:a,b
	has b one
	all_well a b
}

# bats test_tags=slow
@test "the scrub finds damage in a snapshot, reads shared blocks once, and each copy is mended from the other" {
	local m
	warning_allow 'damaged here'
	pools a b
	on a volume create v --size 8M --on a,b
	fill a
	dd if="$(device a)" of="$BATS_TEST_TMPDIR/one" bs=1M iflag=direct status=none
	for m in a:8192 b:1048576; do
		raw=1 spoil "$(on "${m%:*}" pool show v --json | jq -r '.copies[0].device')" $(((1 << 20) + ${m#*:})) 4096
	done
	ns=a quiet v
	on a snapshot create v one
	change 0
	change 1
	on a snapshot create v two
	on a snapshot create v three
	run -1 inside a sh -c 'dstctl snapshot send v one > /dev/null'
	[[ $output == *"v@one is damaged here"* ]]
	equal scrub "$(on b snapshot scrub --json | jq -c 'map([.damaged, .read])')" "[[true,$((2 << 20))],[false,$((2 << 20))],[false,0]]"
	tells b 'snapshots are damaged here: v@one'
	tick a
	for m in a b; do
		has $m one
		on $m snapshot scrub --json | jq -e 'all(.damaged | not)'
	done
	all_well a b
}

# bats test_tags=slow
@test "one command takes a snapshot of volumes with different primaries at one instant, or none" {
	local first second
	policies spread
	pools a b c
	on a volume create v --size 8M --on a,b
	on a volume create wide --size 24M --on a,b,c --policy spread
	on c volume create far --size 8M --on c,b
	background python3 -SEc '
import itertools, mmap, os, sys, time
disks, block = [os.open(path, os.O_WRONLY | os.O_DIRECT | os.O_DSYNC) for path in sys.argv[1:]], mmap.mmap(-1, 4096)
for count in itertools.count(1):
    block[:20] = b"%-20d" % count
    for disk in disks:
        os.pwrite(disk, block, 0)
    time.sleep(0.02)' "$(device a)" "$(device_of a wide)" "$(device_of c far)"
	sleep 2
	on b snapshot create far,v,wide all
	kill "$background"
	read -rn 20 first < "$(on a snapshot open v all)"
	read -rn 20 second < "$(on c snapshot open far all)"
	((first > 0 && (first == second || first == second + 1)))
	on a volume clone wide@all narrow
	read -rn 20 first < "$(device_of a narrow)"
	((first == second || first == second + 1))
	on c snapshot create far taken
	refused 'far@taken exists' on a snapshot create v,far taken
	run -0 on a snapshot list
	echo "$output"
	[[ $output == *far@all*far@taken*v@all*wide@all*"each machine has a part" && $output != *v@taken* ]]
}

# bats test_tags=slow
@test "a schedule follows the primary, catches up, deletes only its own snapshots, and tells of a failure" {
	local hour
	[ "${DST_KERNEL-}" = uml ] || skip "it sets the clock"
	pools a b w
	pair
	on a snapshot create v mine
	defer date -s "@$((EPOCHSECONDS + 600))"
	run -0 on w snapshot schedule v --hourly 2
	equal output "$output" "v: keeps 2 hourly snapshots"
	for hour in 1 2 5; do
		date -s "2027-03-01 $hour:10 UTC"
		tick a a
	done
	equal list "$(listed a)" "mine:a,b scheduled-20270301-0210:a,b scheduled-20270301-0510:a,b"
	on a snapshot rename v scheduled-20270301-0210 saved
	on a volume demote v
	date -s "2027-03-01 6:10 UTC"
	on b snapshot create v scheduled-20270301-0610
	run on b machine sync --if-pending
	tells b 'its scheduled snapshot has failed'
	on b metrics | grep 'dst_volume_schedule_failed{volume="v"} 1'
	on b snapshot delete v scheduled-20270301-0610
	for hour in 7 8; do
		date -s "2027-03-01 $hour:10 UTC"
		tick a b
	done
	equal list "$(listed a)" "mine:a,b saved:a,b scheduled-20270301-0710:a,b scheduled-20270301-0810:a,b"
	all_well a b
}

@test "a timer without ssh says that it can't check the snapshots" {
	pools a b w
	pair
	on a snapshot create v one
	DST_SSH=false tick a
	tells a "snapshots may lack a copy: v@one. The timer, which has no ssh agent, can't reach b: "
	sleep 180
	tick a
	all_well a b w
}
