#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Sessions with several connections, of which one breaks.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

# break_least WHAT: breaks the connection to the target for which ss reports the lowest value of WHAT. The target is not
# notified, and keeps the other connection. ss leaves a value of 0 out. Of two with the same value, the one that has sent less breaks.
break_least() {
	local port
	ss -tinHO state established "dport = :7700" | tee "$BATS_TEST_TMPDIR/connections"
	port=$(awk -v what="$1" '{
		delete value
		for (i = 5; i <= NF; i++) if (split($i, pair, ":") == 2) value[pair[1]] = pair[2]
		sub(/.*:/, "", $3)
		print value[what] + 0, value["bytes_sent"], $3
	}' "$BATS_TEST_TMPDIR/connections" | sort -k 1,1n -k 2,2n | sed -n '1s/.* //p')
	[ "$port" ]
	in_ns far nft "table inet one { chain in { type filter hook input priority -300; tcp sport $port drop; }; }"
	ss -K -n "sport = :$port" > /dev/null
}

# Guards against: DST gives the node up, and reads its metadata over the connection that still works. The node joins, and then
# its session ends. DST does not reconnect it, so it stays in sync forever without a connection.
@test "a node does not join over the remaining connections of a session that is about to end" {
	local cpus=/sys/devices/virtual/workqueue/cpumask
	pair 16 --grace 1 --connections 2
	patterns 1
	# The metadata is read over the first connection. The second one has sent less data, so it breaks.
	defer eval "echo $(cat $cpus) > $cpus"
	echo 1 > $cpus
	taskset 1 dd if=/dev/zero of=/dev/dst/v bs=4k count=500 oflag=direct conv=notrunc status=none
	window lost_ms
	break_least bytes_sent
	in_window
	# DST gives the node up, and tries to connect it again.
	retry 20 state_is 1 outdated
	sleep 3
	state_is 1 outdated
	let_go
	retry 20 works 1
	at_most 20 dd if="$new" of=/dev/dst/v bs=1M oflag=direct conv=notrunc status=none
	in_sync v
	stop v
	got "$new" /dev/b
}

# Guards against: the same, if a connection breaks after the node is connected, and before DST reads its metadata.
@test "a node does not join if a connection breaks before DST reads its metadata" {
	local cpus=/sys/devices/virtual/workqueue/cpumask
	pair 16 --grace 1 --connections 2
	patterns 1
	defer eval "echo $(cat $cpus) > $cpus"
	echo 1 > $cpus
	window commit_before_ms
	unexport b
	retry 20 state_is 1 outdated
	in_window
	remote b /dev/b
	retry 20 eval '[ "$(connections init 7700)" = 2 ]'
	sleep 1
	window lost_ms
	# Break the second connection, which was established last, and has sent nothing since.
	break_least lastsnd
	retry 20 eval '[ "$(cat /sys/kernel/debug/dst/faults/v/waiting)" = 2 ]'
	fault commit_before_ms 0
	sleep 2
	state_is 1 outdated
	let_go
	retry 20 works 1
	at_most 20 dd if="$new" of=/dev/dst/v bs=1M oflag=direct conv=notrunc status=none
	in_sync v
	stop v
	got "$new" /dev/b
}
