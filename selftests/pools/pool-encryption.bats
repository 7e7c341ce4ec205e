#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The links of the quick start are encrypted and authenticated, unless an operator turns that off.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

# links MACHINE: prints how the link to each node of v is protected
links() { on "$1" volume show v --json | jq -r '.nodes | map(.encryption) | join(" ")'; }
links_are() { [ "$(links "$1")" = "$2" ]; }
# readable FROM TO: prints how many large packets show the data at TO, while FROM writes to v. Fails if there are none at all
readable() {
	local count
	inside "$2" nft 'table inet tap { chain in { type filter hook input priority 0;
		meta l4proto tcp meta length > 1200 counter @ih,8000,64 0xaaaaaaaaaaaaaaaa counter; }; }'
	head -c 2M /dev/zero | tr '\0' '\252' | dd of="$(device "$1")" bs=1M iflag=fullblock oflag=direct conv=fsync status=none
	mapfile -t count < <(inside "$2" nft list table inet tap | grep -oP 'packets \K\d+')
	inside "$2" nft delete table inet tap
	((count[0])) && echo "${count[1]}"
}

@test "in the quick start no packet shows the data, nor that of a forwarded request, and each machine says so" {
	warning_allow 'is shared'
	pools a b w
	pair --shared
	all_well a b
	equal "packets to the copy" "$(readable a b)" 0
	equal "packets to the primary" "$(readable b a)" 0
	equal primary "$(links a)" "local on on"
	equal standby "$(links b)" "on local on"
	tells a "links to ${ip[b]}, ${ip[w]}: encrypted"
	tells w "links from .*: encrypted"
	on a metrics | grep -E '^dst_node_encryption\{volume="v",node="1",.*state="on"\} 1$'
	equal sessions "$(on a export list --json | jq -r '[.[].sessions[].encryption] | unique | join(" ")')" "local on"
}

# bats test_tags=slow
@test "a router that changes packets spoils no copy" {
	pools a b w
	pair
	inside a nft "table inet router { chain out { type filter hook output priority 0;
		tcp dport 7700 ip daddr ${ip[b]} meta length > 9000 counter @ih,64000,16 set 0x1234; }; }"
	background fill a
	sleep 3
	inside a nft list table inet router | grep 'packets [1-9]'
	inside a nft delete table inet router
	wait "$background"
	all_well a b
	on a volume scrub v --wait
	equal repaired "$(on a volume show v --json | jq '[.nodes[].checksum_repaired] | add')" 0
	crash a
	becomes b primary 100
	intact b
}

# bats test_tags=slow
@test "an operator turns it off and on for one pool, while the volume is written, and that outlasts a boot" {
	pools a b w
	pair
	history_start "$(device a)" --size 8M
	run -2 pool b --encryption no
	pool b --encryption off
	retry 10 links_are a "local off on"
	tells a "link to ${ip[b]}: in the clear, as encryption is turned off"
	history_goes_on
	history_stop
	history_check "$(device a)"
	[ "$(readable a b)" -gt 0 ]
	crash b
	restore b
	all_well a b
	pool b
	equal links "$(links a)" "local off on"
	on b pool show | grep -E 'encryption:? +off'
	pool b --encryption on
	retry 10 links_are a "local on on"
	equal "readable packets" "$(readable a b)" 0
	# DST 1.0 would refuse the file.
	not inside b grep cleartext /etc/dst/pool.json
	warning_allow 'gets the settings of its pool again'
	on b export set "$(copy_of b)" --encryption off
	retry 10 links_are a "local off on"
	pool b
	retry 10 links_are a "local on on"
	all_well a b
}
