#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# HEALTHY is a promise: machines are the unit of failure, there is one verdict on failover, and whoever sees a successor stops.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

export BATS_TEST_TIMEOUT=1800
in_time() { for _ in {1..40}; do "$@" && return; sleep 20; done; "$@"; }
# more NAME...: further exports. The first letter of each name is its machine
more() { for name; do ns=${name:0:1} exported "$name" "$(disk "$name" 16)" --listen "dst://${ip[${name:0:1}]}"; done; defer _all_stopped; }
url() { echo "dst://${ip[${1:0:1}]}/$1"; }
nodes() { on "$1" node show v --json | jq -c "map($2)"; }
nodes_are() { [ "$(nodes "$1" "$2")" = "$3" ]; }
mark() { printf '%-4096s' "$2" | dd of="$(device "$1")" bs=4k seek="${3:-100}" iflag=fullblock oflag=direct,dsync conv=nocreat status=none; }
marked() { equal block "$(dd if="$(device "$1")" bs=4k skip="${3:-100}" count=1 iflag=direct status=none | tr -d ' \0')" "$2"; }

# ---- machines

@test "the guide: six disks on three machines lose the primary, fail over, heal, and get the machine back" {
	local who line m
	machines a b c
	policies spread
	for m in a b c; do on $m export remove $m; disk ${m}2 16 > /dev/null; defer _export_gone $m one; defer _export_gone $m two; done
	defer _all_stopped
	while read -r who line; do
		for m in $(tr g c <<< "${who:0:1}" | sed "s/.*/$([ "$who" = all ] && echo 'a b c' || echo '&')/"); do
			# shellcheck disable=SC2046 # a list of words
			in_ns "$m" $(sed "s/192.0.2/10.9.0/g; s/ data/ v/; s,/dev/sdb,/dev/$m,; s,/dev/sdc,/dev/${m}2," <<< "$line")
		done
	done < <(sed -nE '/^## A machine fails/q; s/^    ([a-z]+)# +(dstctl (export|volume create|volume attach))/\1 \2/p' "$BATS_TEST_DIRNAME/../build/howto-cluster.md")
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
	got "$BATS_TEST_TMPDIR/data" "$(device a)"
	on a volume demote --all
	has_role a standby
}

@test "copies go to different machines, also if a machine has two addresses, and the status names one that it needs" {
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
	equal crowded "$(on a volume show v --json | jq .crowded)" 0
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
	retry 30 nodes_are a .state '["trailing","in-sync"]'
}

@test "a local mirror boots with either disk, but never with the older one, and not after a crash" {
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

# ---- successors

@test "after --degraded, the machines that were off join the successor" {
	cluster
	power_off a w
	on b volume assemble v export:b --takeover --degraded
	mark b new
	boot w
	boot a
	all_well b a
	has_role a standby
	marked b new
}

@test "a standby that has seen a successor does not take over while that reboots" {
	cluster
	isolate b
	mark a old
	on b volume assemble v export:b --takeover --degraded
	reconnect b
	becomes a standby
	sleep 20
	not on a volume assemble v
	isolate b
	sleep 60
	tells a "DOWN: split brain"
}

@test "of two forced primaries that meet, one stops" {
	cluster
	isolate a
	isolate b
	sleep 40
	on a volume assemble v export:a --takeover --degraded
	on b volume assemble v export:b --takeover --degraded
	reconnect a
	reconnect b
	sleep 90
	if has_role a primary; then has_role b standby; else has_role b primary; fi
}

@test "of two primaries that meet, the earlier one stops, and node resolve needs no primary" {
	cluster
	isolate b
	mark a old
	on b volume assemble v export:b --takeover --degraded
	mark b new
	reconnect b
	becomes a standby
	on b volume stop v
	sleep 40
	tells a "DOWN: split brain"
	on a node resolve v 0 --discard
	marked a new
	ns=a in_sync v
}

@test "a raw volume is fenced if another writer has come and gone" {
	machines a b c
	on a volume create v --raw "$(at c)"
	isolate a
	mark a old 2> /dev/null &
	sleep 30
	on b volume create v --raw "$(at c)"
	mark b new
	on b volume stop v
	reconnect a
	not wait $!
	tells a fenced
	on b volume create v --raw "$(at c)"
	marked b new
}

# ---- the verdict

@test "the primary repeats the verdict of the standby, and demote obeys it" {
	cluster
	cut_link b w
	sleep 15
	tells a "no failover is possible: the standby reaches too few nodes"
	not on a volume demote v
	restore_link b w
	all_well a b
	not on a volume demote v --to nobody
	has_role a primary
}

@test "a standby that loses its right at the witness is not ready, and demote --force can still name it" {
	cluster
	on w export set w --allow "${ip[a]}" --allow "${ip[b]}=write" --force
	sleep 20
	tells a "no failover is possible"
	not on a volume demote v --to "${ip[b]}"
	on a volume demote v --to "${ip[b]}" --force
	becomes b primary
}

@test "a demote whose successor dies takes the volume back" {
	machines a b c d
	on a volume create v --policy mirror export:a "$(at b)" "$(at c)" --failover 10
	on d volume attach v "$(at b)"
	all_well a d
	isolate d
	on a volume demote v 2>&1 | grep "has taken v back"
	writes_on a
}

@test "--prefer goes before a copy" {
	machines a b d w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	on b volume attach v
	on d volume attach v "$(at w)" --prefer
	all_well a b d
	power_off a
	becomes d primary
}

@test "a standby that lacks the policy says so, and the monitor loads it" {
	cluster
	bpftool link detach pinned /sys/fs/bpf/dst/mirror
	rm /sys/fs/bpf/dst/mirror
	tells b "lacks the policy"
	in_ns b timeout 3 dstctl monitor || :
	all_well a b
}

@test "a primary whose links all lose packets keeps the standby's copy" {
	cluster
	history_start "$(device a)" --size 8M --pause 20
	for m in b w; do slow_link a $m loss 33%; slow_link $m a loss 33%; done
	sleep 120
	isolate a
	becomes b primary 60
	history_check "$(device b)"
}

@test "the last copy of a volume with failover can't be suspended" {
	cluster
	on a node suspend v 1
	not on a node suspend v 0
	not on a node suspend v 2
	writes_on a
}

@test "a standby finds its volume from its own disk, although the saved nodes are gone" {
	cluster
	on b config save "$BATS_TEST_TMPDIR/config"
	more a2 w2
	on a node replace v 2 "$(url w2)"
	on a node replace v 0 export:a2 --wait
	on b volume stop v
	on b config restore "$BATS_TEST_TMPDIR/config"
	all_well a b
	isolate a
	becomes b primary
}

# ---- shared volumes

@test "a write of a standby that has died does not land after a later one" {
	dm=1 cluster --shared
	mark a first 1280
	dm_table b "0 $(sectors /dev/b) delay /dev/b 0 50"
	dd if=/dev/urandom of="$(device b)" bs=8k count=1 seek=$((1279 * 4096)) oflag=direct,seek_bytes 2> /dev/null &
	sleep 0.02
	power_off b
	sleep 3
	mark a later 1280
	sleep 30
	marked a later 1280
}

@test "the primary of a shared volume needs no copy" {
	machines a b c d
	not on d volume create v --policy mirror "$(at a)" "$(at b)" "$(at c)" --failover 10 --shared
	ns=d exported v none --listen "dst://${ip[d]}"
	defer _all_stopped
	on d volume create v --policy mirror "$(at a)" "$(at b)" "$(at c)" --failover 10 --shared
	on a volume attach v
	all_well a d
	mark a one
	not on b volume create v --raw "dst://${ip[d]}/v"
	on a volume promote v
	marked d one
	on d volume promote v
	marked a one
	on d config save "$BATS_TEST_TMPDIR/config"
	on d export remove v --force
	on d config restore "$BATS_TEST_TMPDIR/config"
	mark a two
}

@test "a standby that can't reach the primary of a shared volume shows on both" {
	cluster --shared
	cut_link a b
	sleep 15
	tells a "volume promote"
	tells b "can't reach the primary.*volume promote"
}
