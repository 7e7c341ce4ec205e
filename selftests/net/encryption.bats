#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Which links are encrypted, what the status says about them, and how that changes. protocol/ has the rules of the handshake.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/protocol

# keyed_pair [OPTION...]: creates a mirror whose second node is the export e with these options
keyed_pair() {
	policies mirror
	far
	key a
	ns=far exported e "$(disk b 16)" --listen "$far" --allow key:test-a "$@"
	volume v --policy mirror "$(disk a 16)" "dst://$far/e?key=test-a"
}
# link_is STATE: both ends say so
link_is() { node_is v 1 encryption "$1" && [ "$(ns=far dst export show e --json | jq -r '.sessions[0].encryption')" = "$1" ]; }
session() { ns=far dst export show e --json | jq -r '.sessions[0].id'; }
# debug NAME VALUE: sets that file of the module until the test ends
debug() {
	defer eval "echo $(< "/sys/kernel/debug/dst/$1") > /sys/kernel/debug/dst/$1"
	echo "$2" > "/sys/kernel/debug/dst/$1"
}

@test "a key is enough, and requests of all sizes arrive" {
	keyed_pair
	link_is on
	verified /dev/dst/v 1 8
	dstctl volume scrub v --wait
	volume_is v mismatched 0
	status_says "link to $far: encrypted"
}

# bats test_tags=latency,slow
@test "a write after a pause does not wait for a delayed ACK" {
	local fio=(fio --name=writes --filename=/dev/dst/v --direct=1 --rw=write --output-format=json) us
	[ "${DST_KERNEL-}" = uml ] || skip "it measures time, so it needs virtual time"
	keyed_pair
	slow_link init far delay 100us rate 10gbit
	slow_link far init delay 100us rate 10gbit
	# TCP delays the ACK only when its window has opened as far as its buffer allows.
	"${fio[@]}" --bs=1M --loops=12 > /dev/null
	quiet v
	us=$("${fio[@]}" --bs=64k --number_ios=10 --thinktime=2s | jq '.jobs[0].write.lat_ns.max / 1000 | floor')
	((us < 20000)) || equal "the slowest write" "$us us" "less than 20 ms"
}

@test "the last message of a session arrives, although a reset follows it" {
	local n
	keyed_pair
	for n in {1..5}; do
		stop v
		retry 5 eval 'ns=far dst export show e --json | jq -e .released'
		again v /dev/a "dst://$far/e?key=test-a"
	done
}

@test "an export can do without, and the status names that and a link without a key" {
	keyed_pair --encryption off
	link_is off
	ns=far exported f "$(disk c 16)" --listen "$far:7701"
	dstctl node add v "dst://$far:7701/f"
	in_sync v
	node_is v 2 encryption no-key
	status_says "link to $far: in the clear, as encryption is turned off"
	status_says "link to $far: in the clear, for lack of a key"
}

@test "a kernel without TLS goes on in the clear, and says so" {
	debug no_records 1
	keyed_pair
	link_is unavailable
	status_says "in the clear, as a kernel was built without TLS"
	echo 0 > /sys/kernel/debug/dst/no_records
	kill_connections far 7700
	retry 10 link_is on
}

@test "the link outlasts a time in which TCP has no memory" {
	local usual
	usual=$(sysctl -n net.ipv4.tcp_mem)
	keyed_pair
	writes 0
	defer sysctl -q "net.ipv4.tcp_mem=$usual"
	sysctl -q net.ipv4.tcp_mem="0 0 0"
	background writes 0 256
	sleep 2
	sysctl -q "net.ipv4.tcp_mem=$usual"
	wait "$background"
	node_is v 1 outages 0
}

troubles() { dstctl node show v --json | jq 'map(.outages) | add'; dmesg_since | grep -E 'outdated|reconnecting|degraded' || :; }
# renews: the session gets new keys several times under load, and the volume does not notice
renews() {
	local sessions=() n before
	before=$(troubles)
	debug rekey_bytes $((64 << 10))
	history_start /dev/dst/v --pause 500
	for n in {1..4}; do
		# shellcheck disable=SC2034 # eval reads it
		# shellcheck disable=SC2034 # eval reads it
		sessions[n]=$(session)
		retry 10 eval '[[ $(session) != @(null|${sessions[n]}) ]]'
	done
	history_stop
	history_check
	dstctl status v
	equal troubles "$(troubles)" "$before"
}

@test "new keys need nobody, and are no outage" {
	keyed_pair
	renews
	link_is on
}

@test "they fail no request of a volume that does not wait" {
	far
	key a
	ns=far exported e "$(disk b 16)" --listen "$far" --allow key:test-a=write
	volume v --raw --no-wait --connections 2 "dst://$far/e?key=test-a"
	renews
}

@test "a slow request delays them, and does not hold up the others" {
	local before
	far
	key a
	disk b 16 > /dev/null
	modprobe dm_delay
	ns=far exported e "$(dm_disk slow "0 16384 linear /dev/b 0
		16384 16384 delay /dev/b 16384 0 /dev/b 16384 20000")" --listen "$far" --allow key:test-a
	volume v --raw "dst://$far/e?key=test-a"
	before=$(session)
	debug rekey_bytes 1
	background writes $((12 << 20))
	sleep 4
	at_most 1 dd if=/dev/zero of=/dev/dst/v bs=4k count=20 oflag=direct status=none
	wait "$background"
	retry 40 eval '[[ $(session) != @(null|$before) ]]'
	node_is v 0 outages 0
}

@test "they cost an asynchronous copy no resync" {
	policies sites
	far
	key a
	slow_link init far delay 10ms
	ns=far exported e "$(disk b 16)" --listen "$far" --allow key:test-a
	volume v --policy sites "$(disk a 16)" "dst://$far/e?key=test-a,zone=1" --witness "$(disk w 4)"
	retry 30 state_is 1 write-behind
	renews
	state_is 1 write-behind
}

# bats test_tags=kernel
@test "export set turns it off and on under load, keeps the allow-list, and saves the change" {
	keyed_pair
	defer rm -f /etc/dst/config.json
	ns=far dst config save
	history_start /dev/dst/v
	run -2 in_ns far dstctl export set e
	refused "either --tls or --encryption off" in_ns far dstctl export set e --tls --encryption off
	refused "TLS always encrypts" dst-serve f /dev/b --listen 127.0.0.1 --allow key:test-a --tls --encryption off --check
	ns=far dst export set e --encryption off
	retry 10 link_is off
	jq -e '.exports[0] | .cleartext and .allow == ["key:test-a=takeover"]' /etc/dst/config.json
	ns=far dst export set e --allow key:test-a --allow key:test-a@192.0.2.1
	history_goes_on
	link_is off
	ns=far dst export set e --encryption on
	retry 10 link_is on
	not grep cleartext /etc/dst/config.json
	history_stop
	history_check
	dmesg_since | not grep outdated
}
