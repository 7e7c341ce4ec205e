#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Nodes that are lost and return: requests wait or go on, and a resync copies exactly what the node missed.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

@test "a node that reconnects within the grace time gets its pending requests again, and needs no resync" {
	pair 32 --grace 60
	history_start /dev/dst/v --size 16M
	forget
	kill_connections init 7700
	retry 20 told 1 in-sync
	cut
	retry 20 state_is 1 reconnecting
	sleep 2
	heal
	retry 30 works 1
	history_goes_on
	history_stop
	history_check
	changes_are 1 "in-sync>reconnecting reconnecting>in-sync in-sync>reconnecting reconnecting>in-sync"
	equal errors "$(node_field v 0 errors)" 0
	stopped_equal /dev/a /dev/b
}

@test "a write waits for a disconnected node within the grace time, and is stored on both nodes" {
	pair 16 --grace 60
	patterns 1
	cut
	retry 20 state_is 1 reconnecting
	background put "$new" /dev/dst/v 3
	local writer=$background
	sleep 2
	kill -0 "$writer"
	heal
	wait "$writer"
	works 1
	not told 1 outdated
	stop v
	got "$new" /dev/a 3
	got "$new" /dev/b 3
}

@test "when an export is removed and added again within the grace time, DST resyncs only dirty regions" {
	pair 64 --grace 60
	local before
	background eval 'while writes $((5 << 20)); do :; done'
	retry 10 volume_is v dirty 1048576
	unexport b
	retry 20 state_is 1 reconnecting
	before=$(sectors_written /dev/b)
	fault region_ms 1000
	remote b /dev/b
	retry 30 state_is 1 syncing
	# The dirty MiB: some of its writes may be lost with the cache of the removed target.
	equal "to copy" "$(node_field v 1 sync_total)" 1048576
	in_sync v
	kill_wait "$background"
	changes_are 1 "in-sync>reconnecting reconnecting>outdated outdated>syncing syncing>in-sync"
	[ $(($(sectors_written /dev/b) - before)) -le 16384 ]
	stopped_equal /dev/a /dev/b
}

# Guards against: DST reads the metadata of a returning node, and a silent peer blocks this read.
# All metadata updates wait behind it.
@test "a node whose link passes a handshake but no data does not block writes" {
	pair 64 --grace 1
	cut
	retry 20 state_is 1 outdated
	in_ns far nft -f - <<-'NFT'
	table inet narrow {
		chain in { type filter hook input priority 0; meta length > 1000 drop; }
		chain out { type filter hook output priority 0; meta length > 1000 drop; }
	}
	NFT
	heal
	local number
	for number in {1..20}; do
		at_most 4 dd if=/dev/urandom of=/dev/dst/v bs=4k count=1 seek=$((number * 512)) oflag=direct conv=notrunc status=none
		sleep 0.3
	done
	[ "$(connections init 7700)" -gt 0 ]
	state_is 1 outdated
	in_ns far nft delete table inet narrow
	in_sync v
	stopped_equal /dev/a /dev/b
}

# Guards against: the node stays in the state reconnecting, although DST does not try to connect to it.
@test "a disconnected node can be suspended, even if it has the only up-to-date copy" {
	warning_allow 'is down until the node is resumed'
	far_disk=cache=8 pair 16
	dst node suspend v 0
	writes 0
	cut_link far init
	at_most 40 dstctl node suspend v 1
	state_is 1 suspended
	heal
	dst node resume v 1
	retry 20 works 1
	dst node resume v 0
	in_sync v
	stopped_equal /dev/a /dev/b
}

# Guards against: the timer of the grace time still runs, and puts the failed node back in use.
@test "a node that reconnects in time and then fails stays failed when the grace time ends" {
	policies mirror
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear flaw /dev/b > /dev/null
	remote b /dev/mapper/flaw
	listen /dev/a
	volume v --policy mirror --grace 6 /dev/a "dst://$far/b"
	in_sync v
	patterns
	kill_connections init 7700
	retry 10 told 1 reconnecting .
	in_sync v
	dm_fail flaw
	put "$new" /dev/dst/v
	retry 5 state_is 1 failed
	dm_heal flaw /dev/b
	sleep 7
	state_is 1 failed
	dstctl node resume v 1
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

# bats test_tags=quick,R9
@test "after the grace time a node is outdated, writes continue, and the node gets missed data when it returns" {
	pair 32 --grace 1
	history_start /dev/dst/v --size 16M
	cut
	retry 20 state_is 1 outdated
	told 1 outdated ".; not back within 1 s"
	retry 10 volume_is v state degraded
	history_goes_on
	local missed
	missed=$(node_field v 1 dirty)
	[ "$missed" -gt 0 ]
	heal
	in_sync v
	history_goes_on
	history_stop
	history_check
	changes_are 1 "in-sync>reconnecting reconnecting>outdated outdated>syncing syncing>in-sync"
	equal errors "$(node_field v 0 errors)" 0
	equal state "$(volume_field v state)" active
	stopped_equal /dev/a /dev/b
}

@test "a resync copies only the regions that the node missed" {
	pair 64 --grace 1
	unexport b
	retry 20 state_is 1 outdated
	local before
	before=$(sectors_written /dev/b)
	writes $((3 << 20))
	writes $((40 << 20))
	equal missed "$(node_field v 1 dirty)" $((2 << 20))
	remote b /dev/b
	in_sync v
	[ $(($(sectors_written /dev/b) - before)) -le $((2 * 2048 + 2048)) ]
	stopped_equal /dev/a /dev/b
}

@test "an interrupted resync continues after a connection loss, a forced stop, and a normal stop" {
	pair 32 --grace 1
	patterns 24
	unexport b
	retry 20 state_is 1 outdated
	put "$new" /dev/dst/v
	fault region_ms 1000
	remote b /dev/b
	retry 30 state_is 1 syncing
	less() { [ "$(node_field v 1 dirty)" -le "$1" ]; }
	local before
	before=$(sectors_written /dev/b)
	retry 30 less $((14 << 20))
	kill_connections init 7700
	retry 30 less $((8 << 20))
	retry 30 state_is 1 syncing
	dstctl volume stop v --force
	equal in-sync "$("$superdump" /dev/a | jq .super.nodes[1].in_sync)" false
	again v "dst://$far/b" /dev/a
	fault region_ms 1000
	retry 30 less $((4 << 20))
	stop v
	again v "dst://$far/b" /dev/a
	got "$new" /dev/dst/v
	in_sync v
	# If each resync started from zero, it would copy at least 10 + 16 + 24 MiB. The saved progress may be some seconds old.
	[ $(($(sectors_written /dev/b) - before)) -le $((44 * 2048)) ]
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

@test "reads avoid a syncing node for regions that it has not received yet" {
	pair 32 --grace 1
	patterns 24
	put "$old" /dev/dst/v
	unexport b
	retry 20 state_is 1 outdated
	put "$new" /dev/dst/v
	fault region_ms 300
	remote b /dev/b
	retry 30 state_is 1 syncing
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	# Writes during the resync reach the syncing node too.
	put "$old" /dev/dst/v
	fault region_ms 0
	in_sync v
	for _ in 1 2 3; do got "$old" /dev/dst/v; done
	stopped_equal /dev/a /dev/b
}

# Guards against: DST always reads from the local copy, even where this copy missed writes (R2).
# bats test_tags=quick,R2
@test "reads avoid the local node, which DST prefers, for regions that it has not received yet" {
	pair 32
	patterns 24
	put "$old" /dev/dst/v
	dstctl node suspend v 0
	put "$new" /dev/dst/v
	fault region_ms 300
	dstctl node resume v 0
	retry 30 state_is 0 syncing
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	state_is 0 syncing
	fault region_ms 0
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

# Guards against: each attempt to connect node 2 invalidates the resync progress of node 1.
@test "a resync completes while another node is unreachable, however long a region takes" {
	policies mirror
	hosts 3 16
	disk w 16 > /dev/null
	volume v --policy mirror --grace 1 "${where[@]}" --witness /dev/w
	patterns 1
	in_sync v
	quiet v
	cut_host 2
	retry 20 state_is 2 outdated
	dst node suspend v 1
	put "$new" /dev/dst/v 3
	# Longer than the longest pause between two connection attempts.
	fault region_ms 8000
	defer let_go
	dst node resume v 1
	retry 40 works 1
	got "$new" /dev/d1 3
}

# Guards against: DST sends the write again after a newer write to the same sectors, and old data overwrites new data (R6).
# Protocol: I17
# bats test_tags=quick,R6
@test "a write whose reply is lost is sent again before newer writes" {
	local first
	pair 16 --io-timeout 3
	patterns 1
	# This marks the region as dirty, so the next WRITE message carries data.
	put "$new" /dev/dst/v 3
	fault lose_reply 5
	background put "$old" /dev/dst/v 3
	first=$background
	retry 10 eval '[ "$(cat /sys/kernel/debug/dst/faults/v/lose_reply)" = 0 ]'
	put "$new" /dev/dst/v 3
	wait "$first"
	retry 10 told 1 reconnecting "a request timed out"
	got "$new" /dev/dst/v 3
	in_sync v
	stop v
	got "$new" /dev/a 3
	got "$new" /dev/b 3
}

# Guards against: TCP still refers to the pages, and sends their new content when the link is back (R10).
# Protocol: I14
# bats test_tags=quick,R10
@test "the pages of a failed write are never sent again" {
	export prefilled=1
	policies linear
	far
	disk b 16 > /dev/null
	remote b /dev/b
	volume v --policy linear --no-wait --grace 1 --io-timeout 2 "dst://$far/b"
	cut_link far init
	# Write a buffer of A. When the write fails, overwrite the buffer in memory with B at once.
	python3 - <<-'E'
	import mmap, os
	page = mmap.mmap(-1, 65536)
	page.write(b"A" * 65536)
	device = os.open("/dev/dst/v", os.O_WRONLY | os.O_DIRECT)
	try:
	    os.pwrite(device, page, 1 << 20)
	    raise SystemExit("it was written")
	except OSError as error:
	    print(error)
	page.seek(0)
	page.write(b"B" * 65536)
	os.close(device)
	# Stop the volume first. Otherwise its next session would end the connection that may still send.
	os.system("dstctl volume stop v --force; ip netns exec far nft delete table inet cut-init; sleep 10")
	E
	data_start /dev/b
	not grep -q B <(dd if=/dev/b bs=64k skip=$((start / 65536 + 16)) count=1 iflag=direct status=none)
}

# late_packet DELAY [OPTION...]: a write waits so long in a queue of this machine, and its copy is given up meanwhile. The packet has
# the buffer of dd, which gets the second block when the write ends. Then v is recovered from that copy.
late_packet() {
	pair 16 --grace 1 --io-timeout 2 "${@:2}"
	dstctl volume set v --resync pause
	patterns 1
	put "$old" /dev/dst/v
	slow_link init far delay "$1"
	dd if="$new" of=/dev/dst/v bs=4k count=2 oflag=direct status=none
	sleep 6
	dstctl volume stop v
	unexport b
	dstctl volume recover v --force-quorum --accept-data-loss /dev/b
}

# bats test_tags=quick,latency,R10
@test "a late packet leaves no foreign data on an outdated copy" {
	late_packet 4500ms
	cmp -n 4K /dev/dst/v "$new"
}

@test "with data digests, a late packet leaves no foreign data on an outdated copy" {
	late_packet 5s --data-digest
	cmp -n 4K /dev/dst/v "$new"
}

@test "a packet that never leaves this machine holds its write only for seconds, and is reported" {
	local began
	pair 16 --grace 1 --io-timeout 2
	writes 0
	slow_link init far delay 100s
	began=$SECONDS
	writes 0
	((SECONDS - began < 15))
	dmesg_since | grep "volume v: .* export 'b' .* may get wrong data"
}

# Guards against: a superblock stores a history of 16 ages (generations).
# DST does not find the node's age, and reports a split brain (R9).
@test "a node that missed more than 16 generations returns without a split brain" {
	local n
	policies mirror
	for n in a b c d; do disk $n 16 > /dev/null; done
	volume v --policy mirror /dev/a /dev/b /dev/c /dev/d
	quiet v
	patterns 1
	dstctl node suspend v 2
	put "$new" /dev/dst/v 3
	for ((n = 1; $(volume_field v age) < 20; n++)); do
		dstctl node suspend v 1
		writes $((n % 15 << 20))
		dstctl node resume v 1
		retry 30 works 1
	done
	dstctl node resume v 2
	in_sync v
	stop v
	same_bytes /dev/a /dev/c "$(data_bytes /dev/a)"
}

# Guards against: a target that accepts connections and breaks them at once fills the log, and keeps both ends busy.
@test "DST connects less and less often to a node whose sessions break at once" {
	local breaker before nr
	opened() { in_ns far nstat -asz TcpPassiveOpens | awk '/PassiveOpens/ { print $2 }'; }
	pair 16
	before=$(opened)
	background bash -c 'while :; do ss -K -n "dport = :7700" > /dev/null; sleep 0.1; done'
	breaker=$background
	sleep 10
	nr=$(($(opened) - before))
	echo "$nr connections"
	[ "$nr" -gt 2 ]
	[ "$nr" -lt 24 ]
	kill_wait "$breaker"
	retry 20 works 1
	in_sync v
}

# Guards against: node 0 had the only up-to-date copy when it was suspended. Writes wait for it, although node 1 is in sync again.
@test "writes do not wait for a node that was suspended while the other node was disconnected" {
	warning_allow 'is down until the node is resumed'
	pair 16 --grace 60
	patterns 1
	cut
	retry 20 state_is 1 reconnecting
	dst node suspend v 0
	heal
	retry 20 works 1
	at_most 20 dd if="$new" of=/dev/dst/v bs=1M oflag=direct conv=notrunc status=none
	dst node resume v 0
	retry 20 works 0
	in_sync v
	stop v
	got "$new" /dev/a
}

# Guards against: the read waits only for the node that was selected first, although another node has returned.
@test "a read that waits for a disconnected node is served by another node that returns sooner" {
	local reader
	export prefilled=1
	disk w 4 > /dev/null
	disk x 4 > /dev/null
	mirrored 2 16 --grace 90 --witness /dev/w --witness /dev/x
	quiet v
	cut_host 0
	cut_host 1
	retry 20 state_is 0 reconnecting
	retry 20 state_is 1 reconnecting
	background dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct status=none
	reader=$background
	sleep 1
	kill -0 "$reader"
	heal_host 1
	retry 20 works 1
	retry 10 has_ended "$reader"
	wait "$reader"
	state_is 0 reconnecting
	heal_host 0
	in_sync v
}

@test "status names a dead peer, and by default writes go on within 15 s" {
	pair 16
	cut_link far init
	background write_within 15 3
	sleep 5
	[[ $(dstctl status v) =~ "no answer for "[3-6]" s" ]]
	wait "$background"
	state_is 1 outdated
}

@test "a peer that can be read but not written stalls writes once" {
	pair 16
	in_ns far nft -f - <<< 'table inet small { chain in { type filter hook input priority -300; meta length > 1000 drop; }; }'
	write_within 15 0
	for n in {1..12}; do
		sleep 4
		write_within 2 "$n"
	done
	in_ns far nft delete table inet small
	in_sync v
}

@test "a copy that reboots gets only what it has missed, although a third one lacks everything" {
	local before
	# The fourth copy keeps the quorum while two are away.
	mirrored 4 32 --grace 1
	quiet v
	cut_host 2
	patterns 30
	put "$old" /dev/dst/v
	sleep 15
	before=$(sectors_written /dev/d1)
	unexport_host 1
	writes $((5 << 20))
	retry 5 node_is v 1 dirty 1048576
	export_host 1
	retry 20 works 1
	[ $(($(sectors_written /dev/d1) - before)) -lt 4096 ]
	heal_host 2
	in_sync v
	stopped_equal /dev/d0 /dev/d1
	same_bytes /dev/d0 /dev/d2 "$(data_bytes /dev/d0)"
}
