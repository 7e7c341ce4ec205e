#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The kernel's initiator follows rules of docs/dev/protocol.md. The proxy "watch" stands between it and its target.
load ../lib/helpers
load ../lib/volumes

node=dst://127.0.0.1:7701/e

# watching [OPTION...]: adds export e, and starts the proxy. The test fails if the proxy sees a broken rule.
watching() {
	seen=$BATS_TEST_TMPDIR/seen
	exported e "$(disk e 16)"
	background "$BATS_TEST_DIRNAME/watch" "$@" > "$seen" 2>&1
	retry 5 grep -q listening "$seen"
	defer not grep -m 5 -E '^broken|Error' "$seen"
}
# saw NUMBER REGEX: the proxy has printed at least so many lines that match
saw() { [ "$(grep -cE "$2" "$seen")" -ge "$1" ]; }
# reads BLOCK, writes BLOCK: one request of 4 KiB to v
reads() { dd if=/dev/dst/v of=/dev/null bs=4k skip="$1" count=1 iflag=direct status=none; }
writes() { dd if=/dev/urandom of=/dev/dst/v bs=4k seek="$1" count=1 oflag=direct status=none; }
# mirror: creates the mirror v of a local disk and export e
mirror() {
	policies mirror
	volume v --policy mirror "$(disk a 16)" $node
	retry 60 node_is v 1 state in-sync
}

# Protocol: I1 I8
@test "the initiator waits for WELCOME, and stays within the window" {
	watching --window 16384
	volume v --raw $node --connections 2
	saw 1 'hello conn=1'
	fio --name=window --filename=/dev/dst/v --ioengine=libaio --direct=1 --iodepth=32 --rw=rw --bs=512 --size=32k > /dev/null
	dd if=/dev/zero of=/dev/dst/v bs=256k count=1 oflag=direct status=none
	saw 10 'window full'
}

# Protocol: I2 I4
@test "the initiator waits for the answer to STARTTLS, and sends no HELLO after a REJECT" {
	watching
	refused "offers no export with TLS" dstctl volume create v --raw dst+tls://127.0.0.1:7701/e
	sleep 2
	saw 1 'opcode 12'
	not saw 1 hello
}

# Protocol: I7
@test "a mirror has only one write to a sector in flight" {
	watching
	mirror
	same_block() { writes 100; }
	together 8 same_block
	saw 8 "^write $((2048 + 800))$"
}

@test "the backlog of a write-behind copy sends its barriers without waiting for replies" {
	watching
	policies sites
	volume v --policy sites "$(disk a 16)" "$(disk b 16)" $node,zone=1
	retry 60 node_is v 2 state write-behind
	for _ in $(seq 40); do writes 100; done
	retry 10 saw 40 "^write $((2048 + 800))$"
	saw 1 'barrier behind many'
	stop v
	cmp <(dd if=/dev/a bs=4k skip=356 count=1 iflag=direct) <(dd if=/dev/e bs=4k skip=356 count=1 iflag=direct)
}

# Protocol: I11
@test "the initiator sends no PING before the last one has its reply" {
	watching --ping 7
	volume v --raw $node --connections 1
	sleep 30
	saw 3 ping
	equal outages "$(node_field v 0 outages)" 0
}

# Protocol: I13
@test "a reply just before BYE completes its request" {
	watching --bye 4096 39
	volume v --raw --no-wait $node
	writes 512
	retry 5 node_has v 0 outages 1
	sleep 10
	equal writes "$(grep -c '^write 4096$' "$seen")" 1
}

# Protocol: I15 I16 I19
@test "an assembly has a new instance. A reconnect keeps it, ends the old session first, and takes nothing over" {
	local first
	# writer: prints the flags and the instance of the last writer
	writer() { sed -n 's/^hello conn=0 role=0 //p' "$seen" | tail -n 1; }
	policies linear
	watching
	volume v --policy linear $node --connections 2
	first=$(writer)
	stop v
	dstctl volume assemble v --takeover --connections 2 $node
	[[ $(writer) == "flags=1 "* ]]
	not equal instance "${first#* }" "$(writer | cut -d ' ' -f 2)"
	first=$(writer)
	# Only one connection breaks, so the initiator must close the other one.
	ss -K "sport = :$(ss -Htn state established 'dport = :7701' | awk -F '[ :]+' 'END { print $4 }')" > /dev/null
	retry 5 node_has v 0 outages 1
	writes 0
	equal "after the reconnect" "$(writer)" "flags=0 ${first#* }"
}

# Protocol: I18
@test "a fenced initiator reads the superblock before it writes again" {
	watching --bye $((2048 + 800)) 40
	mirror
	writes 100
	saw 1 bye
	retry 5 node_has v 1 outages 1
	writes 101
	retry 60 node_is v 1 state in-sync
	writes 102
	saw 1 "^write $((2048 + 816))$"
}

# Protocol: I25
@test "a reply after SUSPENDING completes its request" {
	policies linear
	watching --suspending $((2048 + 800))
	volume v --policy linear $node
	writes 100
	saw 1 suspending
	retry 20 saw 2 'hello conn=0 role=0'
	writes 101
	equal writes "$(grep -c "^write $((2048 + 800))$" "$seen")" 1
}

# Protocol: I23
@test "an unknown status below 32 fails one request, and the session goes on" {
	watching --status 4096 31
	volume v --raw --no-wait $node
	refused 'Input/output error' reads 512
	refused 'Input/output error' writes 512
	reads 1
	equal outages "$(node_field v 0 outages)" 0
}

# crash_and_assemble: writes for some seconds, stops v by force during the writes, and assembles it again
crash_and_assemble() {
	for _ in $(seq 12); do writes 100; sleep 1; done
	writes 100
	dstctl volume stop --force v
	dstctl volume assemble v /dev/a $node
	retry 60 node_is v 1 state in-sync
	reads 100
}

@test "a volume makes its export forget recent writes, and reads them after a crash" {
	watching
	mirror
	crash_and_assemble
	saw 2 '^forget$'
	saw 1 '^recent$'
}

# Protocol: I30
@test "a target without the feature RECENT gets no command for it" {
	watching --no-recent
	mirror
	crash_and_assemble
	not saw 1 '^(forget|recent)$'
}
