#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Allow-lists, and the limits for peers. net/tls.bats has what needs TLS.
load ../lib/helpers
load ../lib/volumes
load ../lib/peers
load ../lib/protocol

# hosts NAME...: creates hosts with a link to this one. The first has the address 10.77.1.2, the second 10.77.2.2
hosts() {
	local host
	for host; do
		netns "$host"
		link init "$host"
	done
}
# offered OPTION...: adds the export e at all addresses
offered() { exported e "$(disk a 8)" --listen :: "$@"; }
# from HOST ARGUMENT...: runs wirepeer on HOST. gets REGEX HOST OPTION...: its HELLO must get that answer
from() { in_ns "$1" "$peer" "${@:2}" "$(address init "$1"):7700" e; }
gets() {
	run from "${@:2}" hello
	[[ $output =~ $1 ]] || { echo "wanted $1, got: $output"; return 1; }
}
# holds HOST OPTION...: opens a session from HOST, and keeps it
holds() {
	: > "$BATS_TEST_TMPDIR/held"
	background nsenter --net="/run/netns/$1" "$peer" --seconds 90 "${@:2}" watch "$(address init "$1"):7700" e >> "$BATS_TEST_TMPDIR/held"
	retry 5 grep -q ^welcome "$BATS_TEST_TMPDIR/held"
}
export_field() { dstctl export show e --json | jq -cr ".$1"; }
# storm HOST NUMBER: opens so many connections from HOST, and says nothing
storm() {
	background nsenter --net="/run/netns/$1" bash -c 'for ((n = 0; n < $1; n++)); do exec {fd}<> "/dev/tcp/$0/7700"; done 2> /dev/null; exec sleep 60' \
		"$(address init "$1")" "$2"
}

# bats test_tags=kernel
@test "an export that other machines can reach needs an allow-list" {
	local a listen
	a=$(disk a 8)
	for listen in 0.0.0.0 :: dst+vsock://any dst+mptcp://0.0.0.0; do
		refused "anyone who can connect.*--allow key:NAME.*--allow any" dstctl export add e "$a" --listen 127.0.0.1:7701 --listen $listen
	done
	refused "needs an export with TLS" dstctl export add e "$a" --listen :: --allow cert:k
	refused "each entry has key:NAME or cert:NAME" dstctl export add e "$a" --listen :: --tls
	refused "each entry has key:NAME or cert:NAME" dstctl export add e "$a" --listen :: --tls --allow cert:k --allow ::1
	refused "plain TCP address" dstctl export add e "$a" --listen dst+mptcp://0.0.0.0 --tls --allow cert:k
	dstctl export add e "$a" --listen 127.0.0.1 --listen ::1
	dstctl export remove e
}

@test "each peer has the highest right of the entries that match its address" {
	hosts reader writer owner stranger
	offered --allow 10.77.0.0/22=read --allow 10.77.2.2=write --allow 10.77.3.0/24 --allow fd77::4:0/112=read
	gets welcome reader --role reader
	gets "read, but not write" reader
	gets "read, but not write" reader --role shared
	gets welcome writer
	gets "write, but not take over" writer --takeover
	gets welcome owner --takeover
	gets "not in the allow-list" stranger --role reader
	gets "not in the allow-list" stranger --probe
	in_ns stranger "$peer" --role reader hello "[$(address init stranger 6)]:7700" e
	equal denied "$(export_field denied)" 5
	dstctl status | grep "denied: 5. The last one came from 10.77.4.2: the address is not in the allow-list"
	# A stranger can't find out which exports exist.
	run in_ns stranger "$peer" hello "$(address init stranger):7700" other
	[[ $output == *"not in the allow-list"* ]]
}

# bats test_tags=kernel
@test "exports at one address have their own lists, which config restore brings back" {
	hosts one
	key k
	offered --tls --allow key:test-k=write,nat --allow cert:a.example@10.1.0.0/16
	exported open "$(disk b 8)" --listen :: --allow any --allow fd77::/16=read --allow 10.0.0.1 --allow 0.0.0.0/0=read
	dstctl config save "$BATS_TEST_TMPDIR/config"
	dstctl export remove open
	dstctl export remove e
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	equal list "$(export_field 'allow | join(" ")')" "key:test-k=write,nat cert:a.example@10.1.0.0/16=takeover"
	equal list "$(dstctl export show open --json | jq -r '.allow | join(" ")')" "any=takeover fd77::/16=read 10.0.0.1=takeover 0.0.0.0/0=read"
	sed -i s/test-k=write/test-k=read/ "$BATS_TEST_TMPDIR/config"
	refused "is taken" dstctl config restore "$BATS_TEST_TMPDIR/config"
	gets "requires a key" one --role reader
	in_ns one "$peer" hello "$(address init one):7700" open
}

@test "a node that is no longer allowed says so, and returns when it is" {
	warning_allow 'has the last copy in sync'
	policies linear
	offered --allow 127.0.0.1
	volume v --policy linear --same-machine dst://127.0.0.1/e
	dstctl export remove e --force
	exported e /dev/a --listen :: --allow 10.0.0.1
	retry 20 eval 'dstctl status v | grep "not in the allow-list"'
	dstctl export remove e
	exported e /dev/a --listen :: --allow 127.0.0.1
	dstctl volume wait v --until active --timeout 20
	stop v
}

@test "a peer that knows the identity of the writer can't end its session" {
	hosts reader writer other
	offered --allow any=read --allow 10.77.2.0/23=write
	holds writer --instance 5
	local session
	session=$(export_field 'sessions[0].id')
	gets welcome reader --role reader --instance 5
	gets "is busy" other --instance 5
	equal session "$(export_field 'sessions[0].id')" "$session"
	gets welcome writer --instance 5
}

@test "a reader that connects first with the identity of the writer is not taken for the writer" {
	hosts reader owner
	offered --allow any=read --allow 10.77.2.2
	holds reader --role reader --instance 5
	holds owner --instance 5
	# A writer that replaces a session must wait for all requests of that session.
	equal sessions "$(export_field 'sessions | length')" 2
}

@test "one peer gets 4 sessions, and readers take no room from a volume that may write" {
	policies linear
	hosts one two
	offered --allow any=read --allow 127.0.0.1 --max-sessions 5
	for _ in 1 2 3 4; do holds one --role reader; done
	gets "maximum of 4 sessions from this peer" one --role reader
	holds two --role reader
	gets "maximum of 5 sessions" two --role reader
	volume v --policy linear --same-machine dst://127.0.0.1/e
}

# bats test_tags=kernel
@test "a reader or writer of an exported volume can't keep that volume from connecting to its node" {
	warning_allow 'is down until the node is resumed'
	policies linear
	hosts liar
	volume low --policy linear "$(disk a 8)"
	exported low /dev/dst/low --listen 127.0.0.1:7701
	volume v --policy linear dst://127.0.0.1:7701/low
	exported e /dev/dst/v --listen :: --allow any
	holds liar --role reader --chain "$(volume_field low uuid)"
	holds liar --chain "$(volume_field low uuid)"
	dstctl node suspend v 0
	dstctl node resume v 0
	dstctl volume wait v --until active --timeout 5
	equal "sessions of the liar" "$(export_field 'sessions | length')" 2
}

# bats test_tags=kernel
@test "node add and node replace refuse a cycle through a local export" {
	local node cycle="volume 'upper', which would then contain itself"
	policies linear mirror
	volume v --policy mirror "$(disk a 16)" "$(disk b 16)" --witness "$(disk w 8)"
	exported e /dev/dst/v
	volume upper --policy linear export:e
	for node in /dev/dst/upper export:upper dst://127.0.0.1/upper; do
		[ $node != export:upper ] || exported upper /dev/dst/upper
		refused "$cycle" dstctl node add v $node --witness --overwrite
		refused "$cycle" dstctl node replace v 2 $node --overwrite
	done
	dstctl node replace v 2 /dev/w --overwrite
}

@test "storms of silent connections are bounded, end after 5 s, fill no log, and keep no allowed peer out" {
	hosts good bad stranger
	offered --allow 10.77.1.2 --allow 10.77.2.2=read
	storm stranger 300
	sleep 1
	equal "connections of strangers" "$(connections init 7700)" 16
	storm bad 300
	sleep 1
	equal connections "$(connections init 7700)" $((16 + 64))
	gets welcome good
	sleep 6
	equal connections "$(connections init 7700)" 0
	equal denied "$(export_field denied)" $((300 - 16))
	equal "lines in the log" "$({ dmesg_since; cat "$BATS_TEST_TMPDIR"/serve.* 2> /dev/null; } | grep -cE 'dstblk:|dst-serve: (denied|conn)')" 10
}

# Protocol: I4 I5
@test "an answer before TLS can't fence a volume, and the initiator never goes on without TLS" {
	policies linear
	offered --allow any
	refused "offers no export with TLS" dstctl volume create v --policy linear --same-machine dst+tls://127.0.0.1/e
	[[ $(export_field last_denied) == *"offers no export with TLS"* ]]
	# A REJECT with the status EFENCED
	python3 "$BATS_TEST_DIRNAME/../tools/starttls.py" reject 40 > "$BATS_TEST_TMPDIR/reject"
	background socat TCP-LISTEN:7701,reuseaddr SYSTEM:"cat $BATS_TEST_TMPDIR/reject; sleep 1"
	sleep 1
	refused '"code":"EACCES"' dstctl volume create v --policy linear dst+tls://127.0.0.1:7701/e --json
}

@test "readers with many addresses can't keep the writer from connecting" {
	hosts good r1 r2 r3 r4
	offered --allow 10.77.1.2 --allow 10.77.0.0/16=read
	for name in r1 r2 r3 r4; do storm $name 64; done
	sleep 1
	gets welcome good
}
