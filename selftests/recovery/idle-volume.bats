#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# No node of an idle volume is given up as slow, because no request waits for it.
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
# thin: fills the link from the remote disk for seconds, if a scrub reads there
thin() { slow_link far init rate 8mbit limit 100000; }
keeps_all() { equal "nodes that were given up" "$(dmesg_since | grep -c 'volume v: .*outdated')" 0; }
# scrubs VOLUME...: scrubs these over a thin link. v must keep all its nodes.
scrubs() {
	local name
	sleep 3
	thin
	for name; do equal "skipped in $name" "$(dstctl volume scrub "$name" --wait --json | jq .skipped)" 0; done
	sleep 10
	keeps_all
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

@test "reads from other copies make no copy slow during a scrub" {
	written mirror
	background fio --name=reader --filename=/dev/dst/v --direct=1 --rw=randread --size=24M --time_based --runtime=40 \
		--rate_iops=500 > /dev/null
	scrubs v
}

@test "a read that another copy has answered makes no copy slow" {
	export prefilled=1
	mirrored 3 32 --param hedge=2000
	# Reads must prefer the copy that gets slow.
	for n in 1 2; do slow_link "h$n" init delay 1ms; done
	quiet v
	background fio --name=reader --filename=/dev/dst/v --direct=1 --ioengine=io_uring --iodepth=4 --rw=randread --size=24M \
		--time_based --runtime=8 --rate_iops=400 > /dev/null
	sleep 2
	slow_link h0 init delay 2500ms
	wait "$background"
	[ "$(node_field v 0 hedged)" -gt 0 ]
	keeps_all
}

@test "a volume without statistics is idle, too" {
	written mirror
	echo 0 > "/sys/block/$(basename "$(readlink -f /dev/dst/v)")/queue/iostats"
	scrubs v
}

@test "the latency of an idle time does not count against the writes after it" {
	written mirror
	neighbour
	thin
	background dstctl volume scrub w --wait
	for n in {1..6}; do
		sleep 2
		dstctl volume set v --resync-limit "${n}G"
	done
	wait "$background"
	[ "$(node_field v 2 write_latency_ns)" -gt 10000000 ]
	for n in {1..5}; do
		writes 0
		sleep 0.5
	done
	keeps_all
}

@test "the resync of an idle volume ends although a scrub fills its link" {
	written mirror
	neighbour
	dstctl node suspend v 2
	put "$new" /dev/dst/v
	dstctl volume set v --resync-limit 1M
	dstctl node resume v 2
	retry 10 state_is 2 syncing
	thin
	dstctl volume scrub w --wait
	in_sync v
	equal resyncs "$(dmesg_since | grep -c 'volume v: node 2 syncing')" 1
}

@test "a flush alone does not wait for a silent copy" {
	written mirror
	cut_link far init
	within 2 flushed
}

# stalls_briefly MIB: the remote node of the idle volume stops answering. A write to this offset must not wait for it.
stalls_briefly() {
	in_sync v 120
	quiet v
	cut_link far init
	write_within 4 "$1"
	heal
}

@test "a write does not wait for the bit or the record of a silent copy" {
	written mirror
	stalls_briefly 0
	stalls_briefly 28
}

@test "a write does not wait for a silent holder of shards" {
	written parity
	stalls_briefly 0
	stalls_briefly 50
}

@test "a command on an idle volume ends although a copy is silent" {
	written mirror
	cut_link far init
	within 12 dstctl volume set v --resync-limit 1G
	within 5 dstctl volume stop v
}
