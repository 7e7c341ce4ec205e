#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A command for pools that is killed after any step is completed by repeating it.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

warning_allow 'is not ready, and starts no volume' 'is half deleted'

# bats test_tags=slow
@test "create and delete" {
	local n
	pools a b w
	for ((n = 1; ; n++)); do
		killed $n volume create v --size 20M --on a,b --witness-on w --failover 10 || break
		pair
		all_well a b
		equal copies "$(holders)" "a b w"
		killed $n volume delete v
		run on a volume delete v
		equal "copies after '$output'" "$(holders)" ""
	done
	equal steps $n 9
}

# bats test_tags=slow
@test "a volume that was used before its creation had ended keeps its data" {
	pools a b w
	killed 4 volume create v --size 20M --on a,b --witness-on w --failover 10
	retry 10 has_role a primary
	fill a
	crash a b w
	run -0 restore a b w
	[[ $output == *"Repeat the 'volume create'"* ]]
	run -4 on a status
	DST_SSH=false refused 'is running, but ssh' on b volume delete v
	refused 'has data' pair
	all_well a b
	intact a
}

# bats test_tags=slow
@test "a volume that is half deleted is reported, and can be kept" {
	pools a
	on a volume create v --size 8M --on a
	fill a
	killed 1 volume delete v
	run -1 on a volume delete v 9< "$(device a)"
	crash a
	restore a
	intact a
	killed 2 volume delete v
	retry 10 not has_role a primary
	crash a
	run -0 restore a
	[[ $output =~ dstctl\ copy\ set\ ([^ ]*) ]]
	local copy=${BASH_REMATCH[1]}
	run -4 on a status
	on a copy set "$copy" --tag state=ready
	restore a
	intact a
}

# bats test_tags=slow
@test "the primary is not healthy while the next boot would leave another copy out" {
	pools a b
	killed 4 volume create v --size 8M --on b,a
	retry 10 inside b flock -n /run/dst-pool/volume-v true
	run -3 on b status
	on a volume create v --size 8M --on b,a
	all_well a b
	killed 1 volume delete v
	retry 10 inside b flock -n /run/dst-pool/volume-v true
	run -3 on b status
}

# bats test_tags=slow
@test "a replace is completed after a resize" {
	pools a b c
	on a volume create v --size 20M --on a,b
	killed 1 node replace v 1 --on c
	on a volume resize v --size 60M
	on a node replace v 1 --on c
	equal copies "$(holders)" "a c"
}

# bats test_tags=slow
@test "add and remove" {
	local n node
	pools a b
	on a volume create v --size 8M --on a
	fill a
	for n in 2 1 3; do
		killed $n node add v --on b
		node=$(on a node add v --on b --json | jq -e .added)
		all_well a b
		killed $((n % 2 + 1)) node remove v "$node"
		on a node remove v "$node"
		equal copies "$(holders)" a
	done
	intact a
}

# bats test_tags=slow
@test "resize" {
	local n
	pools a b w
	pair
	fill a
	for n in 1 2 3; do
		killed $n volume resize v --size $((20 + 8 * n))M
		on a volume resize v --size $((20 + 8 * n))M
		equal size "$(sectors "$(device a)")" $(((20 + 8 * n) << 11))
	done
	intact a
}

# bats test_tags=slow
@test "replace" {
	local n to=(b c) node=1
	pools a b c w
	pair
	fill a
	for ((n = 1; ; n++)); do
		killed $n node replace v "$node" --on "${to[n % 2]}" || break
		node=$(on a node replace v "$node" --on "${to[n % 2]}" --json | jq -e .added)
		equal copies "$(holders)" "a ${to[n % 2]} w"
		all_well a b c
	done
	equal steps $n 7
	all_well a b c
	on a volume demote v
	intact "${to[n % 2]}"
}

# bats test_tags=slow
@test "a clone is not exported before it has its own identity, also after a power loss" {
	local bin=$BATS_TEST_TMPDIR/bin
	pools a
	on a volume create v --size 8M --on a
	fill a
	on a snapshot create v s
	mkdir "$bin"
	# shellcheck disable=SC2016 # for the script
	printf '#!/bin/sh\n%s "$@" || exit\n[ "$1" != lvcreate ] || kill -KILL $PPID\n' "$(command -v lvm)" > "$bin/lvm"
	chmod +x "$bin/lvm"
	PATH=$bin:$PATH refused 'was killed' on a volume clone v@s x
	on a volume stop v
	on a volume assemble v
	crash a
	restore a
	equal exports "$(on a export list | grep -c /dst_a/)" 1
	[[ $(on a snapshot list x) == *incomplete ]]
	killed 2 volume clone v@s x
	retry 10 runs_on a x
	crash a
	restore a
	refused 'the clone x still needs' on a snapshot delete v s
	on a volume clone v@s x
	has_filling "$(device_of a x)"
	equal snapshots "$(snapshots)" a
}
