#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Both targets and the kernel's initiator follow the sections "Keys" and "Encryption" of docs/dev/protocol.md.
# net/tls.bats has what needs TLS.
load ../lib/helpers
load ../lib/volumes
load ../lib/protocol

export BATS_TEST_TIMEOUT=240

node='dst://127.0.0.1/e?key=test-a'
mark=4453546d61726b	# "DSTmark"

without_records() {
	defer eval "echo 0 > /sys/kernel/debug/dst/no_records"
	echo 1 > /sys/kernel/debug/dst/no_records
}

# Each target is the other one's other target. Both listen with IPv6, and so see IPv4 as mapped addresses.
@test "both targets follow the rules for keys" {
	local host rules=(e --only "T2,T4,T5,T58,T59,T60,T61,T62,T64,T65" --key /etc/dst/keys/test-a --other-export other --other-key /etc/dst/keys/test-b)
	key a
	key b
	exported e "$(disk a 8)" --listen :: --allow key:test-a
	exported other "$(disk b 8)" --listen :: --allow key:test-a --allow key:test-b=read
	cat > "$BATS_TEST_TMPDIR/config" <<-END
		{"exports": [{"name": "e", "device": "$(disk c 8)", "listen": ["dst://[::]:7701"], "allow": ["key:test-a"]},
			{"name": "other", "device": "$(disk d 8)", "listen": ["dst://[::]:7701"], "allow": ["key:test-a", "key:test-b=read"]}]}
	END
	serving other --config "$BATS_TEST_TMPDIR/config"
	for host in 127.0.0.5 '[::1]'; do
		conforms "$host:7700" "${rules[@]}" --other-target "$host:7701"
		conforms "$host:7701" "${rules[@]}" --other-target "$host:7700"
	done
	conforms "$host:7700" "${rules[@]}" --other-target "$host:7701" --encrypt
	conforms "$host:7701" "${rules[@]}" --other-target "$host:7700" --encrypt
}

@test "a live relay gets no session from either target, unless the key's own entry accepts NAT" {
	local target
	for target in kernel serve; do
		key a
		key b
		exported e "$(disk e 8)" --allow key:test-a --allow key:test-b,nat
		background socat TCP-LISTEN:7701,reuseaddr,fork TCP:127.0.0.1:7700
		retry 5 eval 'ss -Htln "sport = :7701" | grep -q .'
		refused "the connection is relayed" dstctl volume create v --raw "dst://127.0.0.1:7701/e?key=test-a"
		volume v --raw "dst://127.0.0.1:7701/e?key=test-b"
		verified /dev/dst/v 1 1
		run_deferred
	done
}

@test "a wrong or missing key is named with both machines, and a removed secret ends its sessions" {
	local target near here
	for target in kernel serve; do
		key a
		near=near-$target
		netns $near
		link init $near
		here=$(address init $near)
		exported e "$(disk e 8)" --listen "$here" --allow key:test-a
		creates() { ns=$near volume v --raw --no-wait "dst://$here/e$1"; }
		reloads() { if [ $target = serve ]; then kill -HUP "$served" && sleep 1; else dstctl key load; fi; }
		refused "requires a key: append .key=NAME" creates ""
		refused "the key test-a is not loaded on this machine.*dstctl key load" creates '?key=test-a'
		ns=$near dst key load
		creates '?key=test-a'
		openssl rand -hex 32 > /etc/dst/keys/test-a
		reloads
		retry 10 eval 'dstctl export show e --json | jq -e ".sessions == []"'
		ns=$near dst volume stop v --force
		refused "the key test-a of $(address $near init) differs from that of $here.*dstctl key replace" creates '?key=test-a'
		rm /etc/dst/keys/test-a
		reloads
		refused "the key test-a of $(address $near init) is not loaded on $here" creates '?key=test-a'
		run_deferred
	done
}

# answers HOW: tells the poser how to answer from now on
answers() { echo "$1" >> "$BATS_TEST_TMPDIR/how"; }
# posing HOW: starts it
posing() {
	seen=$BATS_TEST_TMPDIR/seen
	answers "$1"
	background "$protocol/poser" /etc/dst/keys/test-a "$BATS_TEST_TMPDIR/how" > "$seen"
	retry 10 grep -q listening "$seen"
}

# Protocol: I27 I28
@test "a poser gets no HELLO, and never the same nonce" {
	local how
	key a
	posing welcome
	refused "no CHALLENGE" dstctl volume create v --raw "$node"
	for how in zeroes damaged replayed reflected other-target other-export; do
		answers $how
		refused "its proof of key test-a is wrong" dstctl volume create v --raw "$node"
	done
	answers right
	refused "connection lost" dstctl volume create v --raw "$node"
	equal "other messages than AUTH" "$(grep -v ^auth "$seen" | xargs)" "listening proven"
	equal "repeated parts of nonces" "$(grep -oE '[0-9a-f]{16}' "$seen" | sort | uniq -d)" "${mark}01"
}

# Protocol: I31
@test "the initiator marks its nonce, and says if its kernel can't encrypt" {
	key a
	posing 4
	refused posed dstctl volume create v --raw "$node"
	without_records
	refused posed dstctl volume create v --raw "$node"
	equal marks "$(awk '/^auth/ { print $6 }' "$seen" | uniq | xargs)" "${mark}01 ${mark}03"
}

# Protocol: T72
@test "a target whose kernel can't encrypt answers with the mark UNAVAILABLE" {
	key a
	exported e "$(disk e 8)" --allow key:test-a
	without_records
	PYTHONPATH=$protocol python3 -B -c "
from initiator import *
t = Target(SimpleNamespace(address='127.0.0.1', export='e', key='/etc/dst/keys/test-a', tls=False, encrypt=True))
assert mark_of(t.open(on=t.auth().challenged()).challenge.nonce) == MARK_UNAVAILABLE"
}

# Protocol: I33 I34 I35
@test "the initiator takes an unknown mark for ENCRYPT, and uses only records of application data" {
	local how
	key a
	posing mark-1
	for how in mark-1 mark-0 mark-9; do
		answers $how
		refused "data was changed" dstctl volume create v --raw "$node"
	done
	equal "other messages than AUTH" "$(grep -v ^auth "$seen")" listening
	for how in mark-1-23 mark-9-23; do
		answers $how
		refused posed dstctl volume create v --raw "$node"
	done
	for how in mark-1-21 mark-1-22; do
		answers $how
		refused "connection lost" dstctl volume create v --raw "$node"
	done
	equal "other messages than AUTH" "$(grep -v ^auth "$seen" | uniq | xargs)" "listening proven in a record"
}

# Protocol: I36
@test "an encrypted session ends after too many bytes, sent or received" {
	local session transfer data=$BATS_TEST_TMPDIR/data
	current() { dstctl export show e --json | jq -r '.sessions[] | select(.encryption == "on").id'; }
	replaced() { [[ $(current) != @($session|) ]]; }
	key a
	exported e "$(disk e 8)" --allow key:test-a
	numbered "$data" 4
	equal limit "$(< /sys/kernel/debug/dst/rekey_bytes)" $((256 << 30))
	defer eval "echo $((256 << 30)) > /sys/kernel/debug/dst/rekey_bytes"
	echo $((3 << 20)) > /sys/kernel/debug/dst/rekey_bytes
	volume v --raw --connections 1 "$node"
	for transfer in put got; do
		session=$(current)
		sleep 10
		equal "an idle session" "$(current)" "$session"
		raw=1 $transfer "$data" /dev/dst/v
		retry 10 replaced
	done
}

# Protocol: I29
@test "no REJECT of a poser fences or suspends a volume, or makes it go on without the key" {
	local status before
	warning_allow "has the last copy in sync"
	policies linear
	key a
	exported e "$(disk e 8)" --allow key:test-a
	volume v --policy linear --connections 1 "$node"
	dstctl export remove e --force
	sleep 40
	states() { dstctl node show v --json | jq -c '.[] | [.state, .rejection]'; dstctl volume show v --json | jq .state; }
	before=$(states)
	posing 4
	# Each of these has its own meaning in a REJECT of HELLO, or of AUTH.
	for status in 4 32 33 40 41 44 45 46 47; do
		answers "$status"
		retry 30 grep -q "^auth $status " "$seen"
		sleep 1
		equal "after status $status" "$(states)" "$before"
	done
	# Only ETLS has an effect.
	equal "other messages than AUTH" "$(grep -v ^auth "$seen" | uniq | xargs)" "listening opcode 12"
	kill_wait "$background"
	exported e /dev/e --allow key:test-a
	dstctl volume wait v --until in-sync --timeout 20
	verified /dev/dst/v 1 1
}
