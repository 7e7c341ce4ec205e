#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The relay "meddler" changes what it can between the kernel's initiator and each target.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/protocol

node='dst://127.0.0.1:7701/e?key=test-a'
export BATS_TEST_TIMEOUT=900

# slowly: prints numbered blocks of 4 KiB, until the relay has played all its tricks
slowly() {
	local n
	for ((n = 0; n < 3000; n++)); do
		[[ $(< "$seen") != *@(finished|Error)* ]] || return 0
		printf '%-4096s' "$private $n"
		pause 0.25
	done
}

withstands() {
	local data=$BATS_TEST_TMPDIR/data
	policies mirror
	key a
	target=$1 exported e "$(disk e 16)" --allow key:test-a,nat
	meddling
	volume v --policy mirror --connections 1 "$(disk a 16)" "$node"
	sleep 10
	kill -USR1 "$background"
	kill_connections init 7701
	slowly | tee "$data" | dd of=/dev/dst/v bs=4k iflag=fullblock oflag=direct status=none
	cat "$seen"
	grep -qx finished "$seen"
	grep -qx STARTTLS "$seen"
	in_sync v
	node_is v 1 encryption on
	stop v
	got "$data" /dev/e
}

# Protocol: I32 I33 I34 I35
@test "a relay can't read or change the data of a mirror, or turn its encryption off" { withstands kernel; }
@test "the same with dst-serve" { withstands serve; }

@test "the relay notices a session in the clear" {
	key a
	exported e "$(disk e 8)" --allow key:test-a,nat --encryption off
	seen=$BATS_TEST_TMPDIR/seen
	background "$protocol/meddler" "$private" > "$seen"
	retry 10 grep -q listening "$seen"
	volume v --raw --connections 1 "$node"
	printf '%-4096s' "$private" | dd of=/dev/dst/v bs=4k iflag=fullblock oflag=direct status=none
	grep -q "the initiator has sent opcode 1 in the clear" "$seen"
	grep -q "the initiator has sent data in the clear" "$seen"
}
