#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The commands that move data, and how dstctl shows extents and moves.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# Healing takes minutes.
export BATS_TEST_TIMEOUT=600

# disks MEGABYTES NAME...: creates disks with so much room for data
disks() { local name; for name in "${@:2}"; do disk "$name" $(($1 + 1)) > /dev/null; done; }
# filled MEGABYTES: writes the data that intact checks
filled() { numbered "$BATS_TEST_TMPDIR/data" "$1" && put "$BATS_TEST_TMPDIR/data" /dev/dst/v; }
nodes_are() { equal "$1" "$(dstctl node show v --json | jq -r "map($1) | join(\" \")")" "$2"; }
metric() { dstctl metrics | awk -v series="$1" 'index($1, series) == 1 { print $2 }' | paste -sd ' '; }
# slow_target: v is linear on the disk a. The disk /dev/mapper/slow is so slow that a test sees the moves to it.
slow_target() {
	policies linear mirror
	disks 32 a b
	dm_delay slow /dev/b 50 > /dev/null
	volume v --policy linear /dev/a
	filled 32
}

@test "create takes sizes, zones and weights, and so does node add" {
	policies linear
	disks 16 a b c
	volume v --policy linear /dev/a,zone=3 /dev/b,weight=7,zone=4 --size 20M --block-size 4k
	equal "alignment on disks with smaller blocks" "$(blockdev --getalignoff --getpbsz /dev/dst/v | xargs)" "0 4096"
	equal size "$(blockdev --getsize64 --getss /dev/dst/v | paste -sd ' ')" "$((20 << 20)) 4096"
	volume_is v written 0
	dstctl node add v /dev/c,weight=9,zone=5 --json | jq -e '.added == 2 and .to_copy == 0'
	nodes_are '"\(.zone)/\(.weight)"' "3/100 4/7 5/9"
	dstctl map v | grep "/dev/b, zone 4, weight 7$"
}

@test "node set changes the zone and the weight, moves data accordingly, and outlasts a stop" {
	policies spread
	disks 8 a b c w
	volume v --policy spread --param spare=0 /dev/a /dev/b /dev/c,zone=1 --witness /dev/w --size 6M
	filled 6
	in_sync v
	equal plan "$(dstctl node set v /dev/b --zone 1 --dry-run)" "v: this would copy 2M. Nothing has changed"
	nodes_are .zone "0 0 1 0"
	dstctl node set v 1 --zone 1 --wait | grep "^v: copying 2M"
	equal used "$(used)" "6 3 3 0"
	refused "there are fewer zones than copies" dstctl node set v 0 --zone 1
	refused "node 3 is a witness" dstctl node set v 3 --weight 5
	dstctl node set v 2 --weight 200 --wait --json | jq -e '.changed == 2'
	equal used "$(used)" "6 2 4 0"
	stop v
	again v /dev/a /dev/b /dev/c /dev/w
	equal shown "$(dstctl node show v | awk '{ print $(NF - 7) "/" $(NF - 6) }' | xargs)" "ZONE/WEIGHT -/100 1/100 1/200 -/-"
	dstctl node set v 2 --zone 0
	nodes_are '"\(.zone)/\(.weight)"' "0/100 1/100 0/200 0/100"
	intact
}

@test "node replace keeps the zone and the weight, whether the old disk works or not" {
	policies spread
	disks 8 a b c d
	volume v --policy spread /dev/a,zone=1,weight=50 /dev/b,zone=2,weight=70 --size 2M
	filled 2
	dstctl node suspend v 0
	dstctl node replace v 0 /dev/c --wait
	dstctl node replace v 1 /dev/d --wait
	nodes_are '"\(.zone)/\(.weight)"' "1/50 2/70"
	intact
}

@test "mistakes in the options of a node, and a size without its suffix, are named" {
	policies linear
	disks 4 a b
	volume v --policy linear /dev/a
	run -2 dstctl node add v /dev/b,zoen=1
	[[ $output == *"'zoen=1' is not zone=N or weight=N"* ]]
	run -2 dstctl node replace v 0 /dev/b,zone=1
	[[ $output == *"gets the zone and weight of the old one"* ]]
	refused "Without a suffix such as G, it counts bytes" dstctl volume resize v --size 20
	refused '"code":"EEXIST"' dstctl policy new mirror --json
}

# bats test_tags=slow
@test "a volume stays healthy while an empty node joins, but not while a new copy is filled" {
	policies linear mirror
	disks 4 a b c
	volume v --policy linear /dev/a
	filled 4
	background dstctl node add v "$(dm_delay slow /dev/b 200)"
	until node_is v 1 state in-sync > /dev/null; do dstctl status v; sleep 0.1; done
	wait "$background"
	not grep "is degraded" <(dmesg_since)
	dstctl node suspend v 1
	run -3 dstctl status v
	dstctl node remove v 1
	dstctl volume policy v mirror
	dstctl node add v /dev/c
	dmesg_since | grep "is degraded: node 2 is \(connecting\|syncing\)"
	in_sync v
}

@test "a command that copies nothing says what the volume is now, and a policy with fewer copies warns" {
	warning_allow 'copies, and will keep only' 'copies, and would keep only'
	policies linear mirror
	disks 4 a b c
	volume v --policy mirror /dev/a /dev/b /dev/c
	in_sync v
	equal removed "$(dstctl node remove v 2)" "v: nothing to copy. It is now mirror: 2 copies"
	equal same "$(dstctl volume policy v mirror --dry-run 2>&1)" "v: this would copy no data. Nothing has changed"
	run -0 dstctl volume policy v linear --dry-run --accept-data-loss
	equal warning "${lines[0]}" "dstctl: warning: volume v has 2 copies, and would keep only 1"
	run -0 dstctl volume policy v linear --accept-data-loss
	equal warning "${lines[0]}" "dstctl: warning: volume v has 2 copies, and will keep only 1"
	equal layout "${lines[1]}" "v: nothing to copy. It is now linear: 1 copy on 2 nodes"
}

@test "completion offers the parameters of the policy" {
	offered() {
		# shellcheck source=/dev/null
		. /usr/share/bash-completion/completions/dstctl
		COMP_WORDS=(dstctl "$@") COMP_CWORD=$#
		_dstctl
		echo "${COMPREPLY[*]}"
	}
	policies mirror
	disks 4 a
	volume v --policy mirror /dev/a
	equal set "$(offered volume set v --unset-param "")" "min_copies slow hedge resync_from resync_hours retry discard_diverged"
	equal policy "$(offered volume policy v spread --param he)" "heal= hedge="
	equal create "$(offered volume create w --policy tier --param "")" hot=
}

@test "--dry-run says what each command would copy, and changes nothing" {
	local before
	policies linear mirror
	disks 16 a b c
	volume v --policy linear /dev/a /dev/b --size 12M
	filled 5
	quiet v
	before=$(dstctl config save -)
	equal policy "$(dstctl volume policy v mirror --dry-run)" "v: this would copy 5M. Nothing has changed"
	equal remove "$(dstctl node remove v 0 --dry-run)" "v: this would copy 5M. Nothing has changed"
	equal replace "$(dstctl node replace v 0 /dev/c --dry-run)" "v: this would copy 5M. Nothing has changed"
	equal add "$(dstctl node add v /dev/c --dry-run)" "v: this would copy no data. Nothing has changed"
	dstctl volume rebalance v --dry-run --json | jq -e '.dry_run and .to_copy == 0'
	dstctl volume resize v --dry-run | grep -x "v: would have 32M in place of 12M"
	dstctl volume set v --name w --grace 9 --dry-run
	equal configuration "$(dstctl config save -)" "$before"
	dstctl volume show v --json | jq -e '.size == 12582912 and (.moving | not) and all(.nodes[]; .leaving | not)'
	not dstctl node probe /dev/c
}

@test "volume policy loads the policy, waits with --wait, and changes the saved configuration" {
	policies linear
	disks 16 a b
	volume v --policy linear /dev/a /dev/b --size 8M
	filled 8
	defer rm -rf /etc/dst/config.json
	dstctl config save
	refused "there is no policy 'raid1'. Did you mean 'mirror'" dstctl volume policy v raid1
	defer rm -f /sys/fs/bpf/dst/stripe
	run -0 dstctl volume policy v stripe --param copies=2 --wait
	equal output "$output" $'v: copying 8M. That goes on if you interrupt this command\nv: done'
	status_says "^v  8M  stripe: 2 copies  HEALTHY: survives any 1 disk$"
	jq -e '.volumes[0] | .policy == "stripe" and .params == {copies: 2}' /etc/dst/config.json
	intact
	stop v
	dstctl config restore
	volume_is v least_copies 2
}

@test "a node that leaves shows everywhere; its moves can be paused, continued and cancelled" {
	slow_target
	dstctl node add v /dev/mapper/slow
	run -0 dstctl node remove v 0
	equal first "${lines[0]}" "v: copying 32M in the background. 'dstctl status v' shows the progress"
	[[ ${lines[1]} == "Node 0 (/dev/a) is leaving. Keep its disk connected"* ]]
	dstctl volume set v --resync pause
	status_says "^  0  /dev/a +in-sync, leaving"
	status_says "^  moving data  \[.*\] [0-9]+ %"
	status_says "^ +dstctl volume set v --resync resume$"
	dstctl node show v | grep -E '^0 .* leaving'
	dstctl tree | grep "in-sync, leaving"
	dstctl top --count 1 --json | jq -e '.[0].moved_percent < 100 and .[1].leaving'
	equal metrics "$(metric dst_node_leaving) $(metric dst_volume_resync_paused)" "1 0 1"
	refused "is still paused in its resync after 30 s" dstctl volume wait v --until in-sync --timeout 30
	dstctl node remove v 0 | grep "to copy, but that is paused. To go on: dstctl volume set v --resync resume$"
	dstctl volume rebalance v --cancel | grep "^v: cancelled"
	nodes_are .leaving "false false"
	in_sync v
	dstctl node remove v 0 > /dev/null
	dstctl volume set v --resync pause
	dstctl volume set v --resync resume
	in_sync v
	nodes_are .where /dev/mapper/slow
	intact
}

@test "--wait shows the progress, and fails when the moves are paused" {
	slow_target
	dstctl node add v /dev/mapper/slow
	dstctl volume set v --resync-limit 1M
	dstctl volume policy v mirror --wait > "$BATS_TEST_TMPDIR/said" 2>&1 &
	background=$!
	retry 30 grep -E "^moving data  \[.*\] [0-9]+ %" "$BATS_TEST_TMPDIR/said"
	dstctl volume set v --resync pause
	not wait $background
	grep "has not finished copying: its resyncs and moves are paused" "$BATS_TEST_TMPDIR/said"
}

@test "node replace --wait ends when the old disk is no longer needed" {
	slow_target
	dstctl node replace v 0 /dev/mapper/slow --wait | tail -n 1 | grep -x "v: done"
	nodes_are '"\(.where) \(.state)"' "/dev/mapper/slow in-sync"
	disk_gone a
	intact
}

@test "a configuration that was saved while a node was leaving works before and after it has left" {
	slow_target
	dstctl node add v /dev/mapper/slow
	dstctl node remove v 0
	dstctl volume set v --resync pause
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	nodes_are .leaving "true false"
	dstctl volume set v --resync resume --wait
	stop v
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	nodes_are .where /dev/mapper/slow
	intact
}

@test "a volume shrinks only with --shrink, and grows to --size" {
	policies mirror
	disks 16 a b
	volume v --policy mirror /dev/a /dev/b
	filled 4
	in_sync v
	refused "has 16M. Shrink its file system first, then add --shrink" dstctl volume resize v --size 4M
	volume_is v size $((16 << 20))
	equal shrunk "$(dstctl volume resize v --size 4M --shrink --accept-data-loss)" "v: 4M"
	dstctl volume resize v --size 6M --json | jq -e '.size == 6291456'
	refused "" dstctl volume resize v --size 17M
	equal size "$(blockdev --getsize64 /dev/dst/v)" $((6 << 20))
	intact
}

@test "map draws where the data is, and how full each node is" {
	policies linear stripe
	disks 4 a b c d
	volume v --policy linear /dev/a /dev/b,zone=2 --size 6M
	writes $((1 << 20))
	run -0 dstctl map v
	equal picture "$(printf '%s\n' "${lines[@]:0:4}")" "$(cat <<-'E'
	v  6M  linear: 1 copy on 2 nodes, 6 extents of 1M
	      0  ####..  100 % of 4M       /dev/a
	      1  ....##   50 % of 4M       /dev/b, zone 2
	written  .#....   16 % of 6M
	E
	)"
	dstctl map v 0 | grep "unwritten"
	dstctl map v 2048 | grep -F "node 0 (/dev/a), sector 2048 of its data, 4096 of its disk"
	volume s --policy stripe /dev/c /dev/d
	dstctl map s --json | jq -e '[.nodes[].picture] == ["++++", "++++"]'
}

@test "a contiguous disk can be read from the offset that dstctl names, and another one has none" {
	local offset
	policies mirror linear
	disks 80 a b
	disks 4 c d
	volume v --policy mirror /dev/a /dev/b --max-size 1T
	filled 2
	equal contiguous "$(dstctl map v | grep -c 'contiguous from offset 64M$')" 2
	stop v
	offset=$(dstctl node probe /dev/b --offset)
	cmp -n $((2 << 20)) "$BATS_TEST_TMPDIR/data" /dev/b 0 "$offset"
	volume l --policy linear /dev/c /dev/d
	refused "does not have all data of volume l in order" dstctl node probe /dev/c --offset
}

@test "health and last copies follow from the map, not from the number of lost nodes" {
	local name
	policies stripe
	disks 8 a b c d w
	for name in a b c d; do exported $name /dev/$name; done
	volume v --policy stripe --param copies=2 export:a export:b export:c export:d --witness /dev/w
	in_sync v
	dstctl node suspend v 0
	sleep 2
	equal "last copies" "$(dstctl export list --json | jq -r 'map(select(.last_copy).name) | join(" ")')" b
	dstctl node suspend v 2
	run -3 dstctl status v
	status_says "2 copies on 4 nodes and a witness  DEGRADED: one more failure can stop it"
	equal metric "$(metric dst_volume_least_copies)" 1
	writes 0
}

@test "an assembly loads the policy, and only warns if it can't; status and the monitor then tell" {
	warning_allow 'is not loaded, and DST ships none'
	disks 8 a b
	defer rm -f /sys/fs/bpf/dst/mirror
	no_policies
	volume v --policy mirror /dev/a /dev/b
	filled 2
	stop v
	dstctl policy unload mirror
	again v /dev/a /dev/b
	retry 5 volume_is v policy_missing false
	stop v
	dstctl policy unload mirror
	DST_POLICY_DIR=/nonexistent run -0 dstctl volume assemble v /dev/a /dev/b
	[[ $output == *"warning: "*"No data can move until it is loaded"* ]]
	intact
	background dstctl monitor --delay 5 > "$BATS_TEST_TMPDIR/told"
	retry 30 grep "^policy-missing: volume v can't move its data" "$BATS_TEST_TMPDIR/told"
	equal metric "$(metric dst_volume_policy_missing)" 1
	dstctl status v --json | jq -r '.[0].problems[].commands[]' | bash -e
	retry 30 grep "^healthy" "$BATS_TEST_TMPDIR/told"
}

@test "status says whether there is room to heal, and what to do with the lost node afterwards" {
	policies spread
	disks 8 a b c
	volume v --policy spread --param heal=1 /dev/a /dev/b /dev/c --size 6M
	filled 6
	in_sync v
	status_says "free room: enough for the data of any one node"
	disk_gone c
	retry 100 node_is v 2 used 0
	status_says "It holds no data. If it is lost for good, remove it"
	dstctl status v --json | jq -r '.[0].problems[].commands[0]' | bash -e
	run -0 dstctl status v
	intact
}

@test "status says if there is too little room to heal" {
	policies spread
	disks 8 a b c
	volume v --policy spread --param spare=0 /dev/a /dev/b /dev/c --size 11M
	status_says "free room: too little to heal after the next loss"
	equal metric "$(metric dst_volume_room_to_heal)" 0
	dstctl node suspend v 2
	status_says "free room: too little for the data of the missing nodes"
	dstctl node resume v 2
	in_sync v
	dstctl volume resize v --size 4M --shrink --accept-data-loss
	dstctl node suspend v 2
	status_says "free room: enough for the data of the missing nodes"
}

@test "status says when a lost node heals, and that room is missing for that, until a node is added or returns" {
	policies mirror spread
	disks 8 a b c d
	volume v --policy spread --param spare=0 --param heal=150 /dev/a /dev/b /dev/c --size 11M
	filled 11
	in_sync v
	dstctl node suspend v 2
	sleep 1
	status_says "node 2 .* In 2 min.*, DST begins to rebuild its data on other nodes"
	[[ $(metric dst_node_heal_left_seconds) == "0 0 14"[89]* ]]
	sleep 140
	equal early "$(metric dst_volume_no_room_bytes) $(metric dst_node_heals)" "0 0 0 1"
	sleep 75
	equal used "$(used)" "8 8 6"
	status_says "6M can't heal, because the nodes that the policy wants are full"
	equal metric "$(metric dst_volume_no_room_bytes)" $((6 << 20))
	dstctl node resume v 2
	sleep 70
	dstctl status v --json | jq -e '.[0] | .no_room == 0 and .problems == [] and all(.nodes[]; .heals | not)'
	dstctl node suspend v 2
	sleep 215
	status_says "can't heal"
	dstctl node add v /dev/d --wait
	node_is v 2 used 0
	volume_is v no_room 0
	intact
}

@test "status promises no healing with a policy that does not heal" {
	policies stripe
	disks 4 a b c d
	volume v --policy stripe --param copies=2 /dev/a /dev/b /dev/c /dev/d --size 4M
	dstctl node suspend v 0
	sleep 70
	dstctl status v --json | jq -e '.[0] | .no_room == 0 and (.nodes[0].heals | not) and (.problems | tostring | test("rebuild") | not)'
}

@test "a move that is stuck shows in the status and the metrics, and the monitor tells" {
	export prefilled=1
	policies linear
	disks 4 a b
	dm_linear flaw /dev/a > /dev/null
	volume v --policy linear /dev/mapper/flaw
	filled 4
	dstctl node add v /dev/b
	dm_hole flaw /dev/a 64 8
	background dstctl monitor --delay 5 > "$BATS_TEST_TMPDIR/told"
	dstctl node remove v 0
	retry 30 grep "^moves-stuck: volume v can't move its data" "$BATS_TEST_TMPDIR/told"
	status_says "some data waits to move: extent 0 can't be read"
	equal metric "$(metric dst_volume_moves_stuck)" 1
	dm_heal flaw /dev/a
	in_sync v
	intact
}
