#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Machines are the unit of failure, and the status says what a volume survives.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/promise

export real_size=1

# bats test_tags=slow
@test "the guide: six disks on three machines lose the primary, fail over, heal, and get the machine back" {
	local who line m
	machines a b c
	policies spread
	for m in a b c; do on $m export remove $m; disk ${m}2 16 > /dev/null; defer _export_gone $m one; defer _export_gone $m two; done
	dstctl key create storage
	defer eval 'rm /etc/dst/keys/storage; dstctl key load'
	defer _all_stopped
	while read -r who line; do
		for m in $(tr g c <<< "${who:0:1}" | sed "s/.*/$([ "$who" = all ] && echo 'a b c' || echo '&')/"); do
			# shellcheck disable=SC2046 # a list of words
			in_ns "$m" $(sed "s/'//g; s/192.0.2/10.9.0/g; s/ data/ v/; s,/dev/sdb,/dev/$m,; s,/dev/sdc,/dev/${m}2," <<< "$line")
		done
	done < <(sed -nE '1,/^## Six disks on three machines/d; /^#/q; s/^    ([a-z]+)# +(dstctl (export|volume create|volume attach))/\1 \2/p' "$BATS_TEST_DIRNAME/../build/howto-pair.md")
	all_well a b c
	tells a "HEALTHY: survives any 1 machine.*enough for the data of any one machine"
	numbered "$BATS_TEST_TMPDIR/data" 20
	put "$BATS_TEST_TMPDIR/data" "$(device a)"
	isolate a
	sleep 20
	has_role b primary && m=b || m=c
	in_time nodes_are "$m" '.used > 0' '[false,false,true,true,true,true]'
	got "$BATS_TEST_TMPDIR/data" "$(device "$m")"
	reconnect a
	in_time nodes_are "$m" '.used > 0 and .votes > 0' '[true,true,true,true,true,true]'
	all_well a b c
	on "$m" volume demote v --to "${ip[a]}"
	becomes a primary 10
	got "$BATS_TEST_TMPDIR/data" "$(device a)"
	on a volume demote --all
	has_role a standby
}

@test "copies go to different machines, also if a machine has two addresses, and the status names one that it needs" {
	real_size=''
	machines a b c
	policies spread stripe
	more c2
	ip -n b address add 10.9.0.22/32 dev lo
	ip -n a route add 10.9.0.22 dev to-b src "${ip[a]}"
	ns=b exported b2 "$(disk b2 16)" --listen dst://10.9.0.22
	defer _all_stopped
	four=("$(at b)" dst://10.9.0.22/b2 "$(at c)" "$(url c2)" --param copies=2 --overwrite)
	for policy in spread stripe; do
		on a volume create v "${four[@]}" --policy $policy
		nodes_are a .machine '[1,1,2,2]'
		tells a "HEALTHY: survives any 1 machine"
		on a volume stop v
	done
	on a volume create v "${four[@]}" --policy stripe --param machines=0
	tells a "survives any 1 disk, but not the loss of ${ip[b]} or ${ip[c]}"
	on a volume stop v
	on a volume create v "${four[@]:1}" --policy spread | grep "cost 7M. --param machines=0"
}

@test "unequal machines without a spare have no extent with both copies on one of them" {
	local spec six=()
	machines a b c
	policies spread
	for spec in a2:100 a3:100 b2:40 b3:40 c2:20 c3:20; do
		ns=${spec:0:1} exported "${spec%:*}" "$(disk "${spec%:*}" "${spec#*:}")" --listen "dst://${ip[${spec:0:1}]}"
		six+=("$(url "${spec%:*}")")
	done
	defer _all_stopped
	on a volume create v export:a2 export:a3 "${six[@]:2}" --policy spread --param spare=0
	equal colocated "$(on a volume show v --json | jq .colocated)" 0
}

@test "two servers behave like a pair, however many disks each has" {
	machines a b
	more b2 b3
	on a volume create v export:a "$(at b)" "$(url b2)" "$(url b3)" --policy mirror
	tells a "or any 1 other machine"
	isolate b
	mark a alone
	on a volume stop v --force
	not on b volume assemble v
	on a volume assemble v
	marked a alone
}

@test "after a stop, a server with two disks starts the volume without the single disk of its primary" {
	machines a b
	more b2
	on a volume create v export:a "$(at b)" "$(url b2)" --policy mirror
	mark a kept
	on a volume stop v
	on a volume assemble v
	tells a "or any 1 other machine"
	on a volume stop v
	on a export remove a
	on a volume assemble v "$(at b)" "$(url b2)"
	marked a kept
}

@test "disks that have died and were healed do not count against the others" {
	local n
	policies spread
	for n in {0..4}; do dm_linear "d$n" "$(disk "d$n" 10)" > /dev/null; done
	volume v /dev/mapper/d{0..4} --policy spread --size 4M --param heal=1
	for n in 4 3 2; do
		dm_table d$n "0 $(sectors /dev/d$n) error"
		in_time node_is v $n votes 0
	done
	stop v
	dstctl volume assemble v /dev/mapper/d{0,1}
	dstctl node remove v 4
}

@test "a standby takes over while a disk of the primary is replaced" {
	cluster
	more a2
	dd if=/dev/urandom of="$(device a)" bs=1M count=12 oflag=direct status=none
	on a volume set v --resync-limit 100k
	on a node replace v 0 export:a2
	sleep 12
	isolate a
	becomes b primary
}

@test "the home of sites is the nearest zone, whatever the numbers of nodes and zones" {
	machines a b c
	policies sites
	slow_link a c delay 25ms
	on a volume create v "$(at c),zone=1" "$(at b),zone=2" --policy sites
	retry 30 nodes_are a .state '["write-behind","in-sync"]'
}

@test "a local mirror boots with either disk, but never with the older one, and not after a crash" {
	warning_allow 'has started with half of its disks'
	local config=$BATS_TEST_TMPDIR/config
	policies mirror
	defer rm -rf /etc/dst/current
	volume v "$(disk x 8)" "$(disk y 8)" --policy mirror
	dstctl config save "$config"
	out() { dd if="/dev/$1" of="$config.$1" bs=1M count=1 iflag=direct status=none; dd if=/dev/urandom of="/dev/$1" bs=1M count=1 oflag=direct status=none; }
	back() { dd if="$config.$1" of="/dev/$1" bs=1M oflag=direct status=none; }
	dstctl volume stop v --force
	out y
	not dstctl config restore "$config"
	back y
	dstctl config restore "$config"
	in_sync v
	stop v
	out y
	dstctl config restore "$config"
	stop v
	out x
	back y
	not dstctl config restore "$config"
}

@test "half of a local mirror boots again" {
	warning_allow 'has started with half of its disks'
	local config=$BATS_TEST_TMPDIR/config
	policies mirror
	defer rm -rf /etc/dst/current
	volume v "$(disk p 8)" "$(disk q 8)" "$(disk x 8)" "$(disk y 8)" --policy mirror
	dstctl config save "$config"
	stop v
	for d in x y; do dd if=/dev/zero of=/dev/$d bs=1M count=1 oflag=direct status=none; done
	dstctl config restore "$config"
	stop v
	dstctl config restore "$config"
}

@test "a local mirror boots if half of its disks take no writes, but not with fewer" {
	warning_allow 'has started with half of its disks'
	local config=$BATS_TEST_TMPDIR/config d
	policies mirror
	defer rm -rf /etc/dst/current
	modprobe dm_flakey
	for d in p q x y; do dm_linear "d$d" "$(disk $d 8)" > /dev/null; done
	read_only() { dm_table "d$1" "0 $(sectors "/dev/$1") flakey /dev/$1 0 0 600 1 error_writes"; }
	volume v /dev/mapper/d{p,q,x,y} --policy mirror
	dstctl config save "$config"
	stop v
	read_only x
	read_only y
	dstctl config restore "$config"
	for d in x y; do dm_heal d$d /dev/$d; done
	stop v
	dstctl config restore "$config"
	in_sync v
	dstctl config save "$config"
	stop v
	for d in q x y; do read_only $d; done
	refused "only 1 of 4" dstctl config restore "$config"
}

@test "a local mirror boots with the disk that has come back, and was resynced" {
	local config=$BATS_TEST_TMPDIR/config
	policies mirror
	defer rm -rf /etc/dst/current
	volume v "$(dm_linear dx "$(disk x 8)")" "$(dm_linear dy "$(disk y 8)")" --policy mirror
	dstctl config save "$config"
	stop v
	dm_fail dy
	dstctl config restore "$config"
	stop v
	dm_heal dy /dev/y
	dstctl config restore "$config"
	in_sync v
	stop v
	dm_fail dx
	dstctl config restore "$config"
}

# bats test_tags=slow
@test "after a long outage of a server, the volume is not healthy while the copies move apart" {
	machines a b c
	policies spread
	more b2 c2
	on a volume create v "$(at b)" "$(url b2)" "$(at c)" "$(url c2)" --witness export:a --policy spread
	numbered "$BATS_TEST_TMPDIR/data" 12
	put "$BATS_TEST_TMPDIR/data" "$(device a)"
	isolate b
	in_time nodes_are a '.used > 0' '[false,false,true,true,false]'
	on a volume set v --resync-limit 1M
	reconnect b
	tells a "DEGRADED.*until the data has moved"
	retry 120 healthy a
	isolate c
	got "$BATS_TEST_TMPDIR/data" "$(device a)"
}

@test "a rebalance that can't separate the copies says so" {
	warning_allow 'keep two copies on one machine'
	machines a b c
	policies stripe
	more b2 c2
	on a volume create v "$(at b),zone=1" "$(url b2),zone=2" "$(at c),zone=1" "$(url c2),zone=2" --policy stripe --param copies=2
	make_written "$(device a)"
	tells a "two copies on the same machine"
	on a volume rebalance v 2>&1 | grep "warning: .* keep two copies on one machine"
}

# bats test_tags=slow
@test "without a quorum, the status advises a recovery from the nodes that are left" {
	machines a b c d w
	policies spread
	more a2 b2 w2
	on a volume create v export:a export:a2 "$(at b)" "$(url b2)" "$(at c)" "$(at d)" "$(url w2)" --policy spread
	make_written "$(device a)"
	for m in c d w; do isolate $m; done
	sleep 120
	tells a "4 of 7 nodes are there, but the nodes of a machine share one vote.*volume recover v export:a export:a2 dst:"
}

# ---- zones

@test "a witness without a zone may fail with any zone" {
	machines a b w
	on a volume create v --policy mirror export:a,zone=1 "$(at b),zone=2" --witness "$(at w)" | grep "A witness without a zone"
	not _tells a "any 1 (other )?zone"
	on a node set v 2 --zone 2
	not _tells a "any 1 (other )?zone"
	on a node set v 2 --zone 3
	on a volume stop v
	on a volume assemble v
	tells a "any 1 other zone"
}

@test "a primary without a disk does not promise to outlast its own zone" {
	machines a b c d w
	on a volume create v --policy mirror "$(at b),zone=1" "$(at c),zone=2" "$(at d),zone=3" --failover 10
	on w volume attach v "$(at b)" "$(at c)"
	all_well a w
	tells a "any 1 other zone"
}

@test "room in the zone of the other copy is no room to heal" {
	machines a b c d
	policies spread
	on a volume create v "$(at b),zone=1" "$(at c),zone=1" "$(at d),zone=2" --policy spread --size 4M
	tells a "free room: too little"
	more a2
	on a node add v export:a2,zone=2 --wait
	tells a "free room: enough"
}
