#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# An asynchronous copy in a pool, and its automatic snapshot. The tests run the command of the timer themselves.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

setup() {
	common_setup
	policies sites
}
# tick MACHINE: does what the timer does, and prints the id of the snapshot that is kept
tick() { on "$1" snapshot auto --json | jq -er '.[].id'; }
whole() { dstctl node probe /dev/dst_c/dst-v-* --whole &> /dev/null; }
reaches() { ns=a retry 120 node_is v "$@"; }
is_write_behind() { reaches "$1" state write-behind && retry 30 whole; }
start_copy() { on c volume recover v --force-quorum --accept-data-loss "export:$(copy_of c)"; }
metric() { on c metrics | sed -n "s/^dst_volume_auto_snapshot_$1{volume=\"v\"} //p"; }
until_full() { retry 120 eval 'dmsetup status dst_c-pool-tpool | grep -q out_of_data_space'; }
overwrite() { dd if=/dev/urandom of="$(device a)" bs=1M count="$1" iflag=fullblock oflag=direct conv=fsync status=none; }

@test "the first site is lost in a resync, and the second one starts from a state that a crash could have left" {
	local first last archived
	warning_allow 'the list may lack snapshots' 'so the clone has no copy there' 'as soon as it can' 'so it stays there' 'keeps its snapshots'
	pools a c
	slow_link a c delay 10ms limit 100000
	on a volume create v --size 40M --on a --async-on c
	equal snapshots "$(snapshots)" c
	history_start "$(device a)" --max 8K --writers 2 --flush-every 2 --pause 60
	is_write_behind 1
	sleep 3
	mkdir -p /etc/lvm/archive
	archived=$(ls /etc/lvm/archive)
	first=$(tick c)
	sleep 3
	last=$(tick c)
	[ "$first" != "$last" ]
	equal "archive of LVM" "$(ls /etc/lvm/archive)" "$archived"
	equal snapshots "$(snapshots)" c
	healthy c
	isolate c
	reaches 1 state outdated
	sleep 20
	on a volume set v --resync-limit 1M
	reconnect c
	retry 120 not whole
	sleep 5
	equal snapshot "$(tick c)" "$last"
	isolate c
	history_stop
	_forget a
	_forget c
	restore c
	not whole
	equal snapshot "$(tick c)" "$last"
	tells c 'dstctl volume clone v@auto-c'
	[ "$(metric age_seconds)" -ge 25 ]
	[[ $(on c volume recover v "export:$(copy_of c)") == *Mixed:*"volume clone v@auto-c"* ]]
	on c snapshot list v | grep auto-c
	on c volume clone v@auto-c new
	history_check /dev/dst/new --behind
	not zeroes /dev/dst/new 0 $((40 << 20))
	# The copy itself must fail that check.
	run -1 history_check "$(losetup -fr --show -o 1M --sizelimit 40M /dev/dst_c/dst-v-* | tee "$BATS_TEST_TMPDIR/loop")" --behind
	losetup -d "$(< "$BATS_TEST_TMPDIR/loop")"
	on c volume delete v --force
	on c volume clone v@auto-c v
	same_bytes /dev/dst/new "$(device c)"
}

# bats test_tags=slow
@test "the second site does not stand by, and follows a resize, a replacement and a delete" {
	pools a b c d
	run -2 on a volume create v --size 20M --on a --async-on c,d
	run -0 on a volume create v --size 20M --on a,b --async-on c --failover 10
	[[ $output == *"; b stands by" ]]
	fill a
	isolate c
	reaches 2 state outdated
	crash c
	restore c
	not runs_on c v
	is_write_behind 2
	on c volume resize v --size 30M
	on a node replace v 2 --on d
	not runs_on d v
	equal places "$(holders), $(snapshots)" "a b d, d"
	all_well a b d
	on b snapshot auto
	equal snapshots "$(snapshots)" d
	on a volume delete v
	equal left "$(holders)$(snapshots)" ""
}

# bats test_tags=slow
@test "a volume that runs gets a second site, and keeps its parameters" {
	pools a c d
	on a volume create v --size 8M --on a --policy mirror --param retry=60
	fill a
	on a node add v --on c --async
	is_write_behind 1
	equal snapshots "$(snapshots)" c
	equal retry "$(on a volume show v --json | jq .params.retry)" 60
	refused 'would wait for the votes' on a node add v --on d --async
	on a node add v --on d
	reaches 2 state in-sync
	has_filling "$(on c snapshot open v auto-c)"
}

# bats test_tags=slow
@test "a copy keeps its snapshot while that is open, and starts the volume if it is whole" {
	local id
	pools a c
	on a volume create v --size 8M --on a --async-on c
	id=$(tick c)
	on c snapshot open v auto-c
	on c copy set "$(on c pool show --json | jq -r '.snapshots[0].name')" --tag time=$((EPOCHSECONDS - 601))
	equal snapshot "$(tick c)" "$id"
	tells c 'no[[:space:]]+recent'
	equal overdue "$(metric overdue)" 1
	on c snapshot close v auto-c
	fill a
	on a volume stop v
	retry 20 eval '! on c export list --json | grep -q "primary_connected.: true"'
	id=$(tick c)
	equal "snapshot of a stopped volume" "$(tick c)" "$id"
	equal problems "$(on c status --json | jq -r '.[].problems[].code')" no-primary
	isolate c
	start_copy
	intact c
	on c snapshot auto
	[[ $(on c snapshot list v 2> /dev/null) == *before-forced-start* ]]
}

# bats test_tags=slow
@test "a nearly full pool renews the snapshot, and a full one keeps the last" {
	local id mb
	warning_allow 'so the clone has no copy there' 'as soon as it can' 'so it stays there' 'keeps its snapshots'
	bytes=80M hosts a c
	pool a
	pool c --overcommit 2
	mb=$(($(on c pool show --json | jq .pool.size) >> 20))
	on a volume create v --size $((mb - 6))M --on a --async-on c
	is_write_behind 1
	overwrite $((mb - 6))
	sleep 10
	id=$(tick c)
	fill a
	sleep 10
	on c pool show --json | jq -e '.pool.data_percent >= 95'
	run -0 tick c
	[ "$output" != "$id" ]
	on c pool show --json | jq -e '.pool.data_percent < 95'
	id=$(tick c)
	isolate c
	reaches 1 state outdated
	overwrite 16
	reconnect c
	until_full
	equal snapshot "$(tick c)" "$id"
	isolate c
	_forget a
	retry 60 _tells c 'v@auto-c'
	on c snapshot rename v auto-c last
	on c volume delete v --force
	on c volume clone v@last v
	intact c
}
