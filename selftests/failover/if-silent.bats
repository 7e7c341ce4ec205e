#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# "volume assemble --if-silent" as a lock, for volumes without failover. And what else the CSI driver needs from DST.

load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/members
load ../lib/promise

export real_size=1

# elsewhere: v runs on c, which has no node. a and b have its copies
elsewhere() {
	machines a b c w
	on c volume create v --policy mirror "$(at a)" "$(at b)" --witness "$(at w)"
	ns=c in_sync v
}
# claims MACHINE [NODE...]
claims() { on "$1" volume assemble v "export:$1" "${@:2}" --if-silent 10 --json; }
# refused_with CODE COMMAND...: and it advises no risk
refused_with() {
	run "${@:2}"
	equal code "$(jq -r .code <<< "$output")" "$1"
	not grep -e --takeover -e recover <<< "$output"
}
# takes MS COMMAND...: it succeeds within that time
takes() {
	local began
	began=$(now_ms)
	"${@:2}"
	echo "took $(($(now_ms) - began)) ms"
	(($(now_ms) - began <= $1))
}

@test "a claim is refused while the primary has its majority, and does not disturb it" {
	elsewhere
	refused_with EBUSY claims b
	cut_link b c
	sleep 30
	refused_with EBUSY claims b
	writes_on c
	restore_link b c
	ns=c in_sync v 60
	writes_on c
}

@test "after a cut, a fence and the next assembly take 13 s, and the old write never lands" {
	machines a b w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)"
	ns=a in_sync v
	patterns 1
	put "$old" "$(device a)"
	isolate a
	put "$new" "$(device a)" 3>&- 4>&- &
	local writer=$!
	moves() {
		until claims b; do pause 0.2; done
		pause 0.5
		on b volume stop v
		on w volume assemble v export:w --if-silent 10
		got "$old" "$(device w)"
	}
	takes 13000 moves
	reconnect a
	not wait $writer
	on a volume stop v --force
	ns=w in_sync v 60
	got "$old" "$(device w)"
	copies_equal
}

@test "a primary that reaches only the witness loses the volume" {
	elsewhere
	cut_link c a
	cut_link c b
	refused_with EBUSY claims b --dry-run
	sleep 11
	claims b --dry-run
	not on b volume show v
	claims b
	writes_on b
	retry 30 nodes_are b .state '["in-sync","in-sync","in-sync"]'
	is_fenced() { on c volume show v --json | jq -e '.state == "fenced"'; }
	retry 10 is_fenced
}

@test "a clean stop lets the next claim in at once, but a crash does not" {
	elsewhere
	on c volume stop v
	is_released() { on b export show b --json | jq -e .released; }
	retry 1 is_released
	takes 500 claims b
	on b volume stop v --force
	sleep 4
	refused_with EBUSY claims a
	on a metrics | grep -E '^dst_export_silence_seconds\{.*\} [45]'
	sleep 7
	claims a
}

@test "a claim keeps the longer failover time of a volume" {
	machines a b w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 30
	ns=a in_sync v
	isolate a
	sleep 20
	refused_with EBUSY claims b
	sleep 11
	claims b
}

@test "each refusal has its code" {
	elsewhere
	on c node suspend v 1
	writes_on c
	on c volume stop v
	isolate b
	refused_with EAGAIN claims b
	reconnect b
	isolate a
	refused_with ENODATA claims b
	run on b volume assemble v export:b --json
	equal code "$(jq -r .code <<< "$output")" ENODATA
	not claims b --takeover
	refused_with EINVAL claims b /dev/c
}

@test "an assembly does not wait for an outdated node, but for a distant copy in sync" {
	elsewhere
	isolate a
	writes_on c
	on c volume stop v
	takes 1500 on b volume assemble v "$(at a)" export:b
	reconnect a
	ns=b in_sync v 60
	on b volume stop v
	slow_link b a delay 700ms
	on b volume assemble v export:b
	nodes_are b .state '["in-sync","in-sync","in-sync"]'
}

@test "a client of a shared volume is healthy, and never takes over" {
	warning_allow 'is shared' "can't take over now"
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	ns=a in_sync v
	on b volume attach v --client
	on c volume attach v "$(at b)" --client
	all_well b c
	writes_on c
	isolate a
	sleep 30
	has_role b standby
	on b volume attach v
	becomes b primary
	writes_on c
}

@test "only a shared volume has clients" {
	cluster
	not on b volume attach v --client
	all_well a b
}

# bats test_tags=slow
@test "a discard on a shared volume frees its subextents, from each machine" {
	warning_allow 'is shared'
	size=160 cluster --shared
	written() { on a volume show v --json | jq '.written / 1048576'; }
	dd if=/dev/urandom of="$(device b)" bs=1M count=150 oflag=direct status=none
	blkdiscard -f -o 150M "$(device b)"    # what DST has zeroed ahead
	blkdiscard -f -o 3M -l 137M "$(device b)"
	equal written "$(written)" 13
	blkdiscard -f -l 3M "$(device a)"
	equal written "$(written)" 10
	isolate a
	becomes b primary
	cmp -n 140M <(dd if="$(device b)" bs=1M iflag=direct status=none) /dev/zero
}
