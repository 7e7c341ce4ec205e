#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# No node of an idle volume is given up as slow, because no request waits for it.
# These tests fail at present: scrub_needs() in members/standing.c covers neither case.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# written mirror|parity: creates v on disks with caches, of which one is remote. Writes to it without a flush.
written() {
	local name nodes=() names=(a b) options=(--policy mirror)
	if [ "$1" = parity ]; then names+=(d e) options=(--policy spread --param data=3 --param parity=2 --size 60M); fi
	policies mirror spread
	far
	remote c "$(disk c 32 cache=64)"
	for name in "${names[@]}"; do nodes+=("$(disk "$name" 32 cache=64)"); done
	volume v "${options[@]}" "${nodes[@]}" "dst://$far/c"
	patterns 24
	put "$old" /dev/dst/v
}
# scrubs VOLUME...: scrubs these over a thin link. v must keep all its nodes.
scrubs() {
	local name
	sleep 3
	slow_link far init rate 8mbit limit 100000
	for name; do equal "skipped in $name" "$(dstctl volume scrub "$name" --wait --json | jq .skipped)" 0; done
	sleep 10
	equal "nodes that were given up" "$(dmesg_since | grep -c 'volume v: .*outdated')" 0
}
# neighbour: creates w, which shares the link with v. Flushes v.
neighbour() {
	remote w "$(disk w 32)"
	volume w --policy mirror "$(disk x 32)" "dst://$far/w"
	put "$old" /dev/dst/w
	writes 0
	sync /dev/dst/v
}

@test "a scrub makes no copy slow whose cache has writes" {
	written mirror
	scrubs v
}

@test "a scrub makes no holder of shards slow whose cache has writes" {
	written parity
	scrubs v
}

@test "the scrub of another volume makes no copy slow" {
	written mirror
	neighbour
	scrubs w v
}

@test "the scrub of another volume makes no holder of shards slow" {
	written parity
	neighbour
	scrubs w v
}
