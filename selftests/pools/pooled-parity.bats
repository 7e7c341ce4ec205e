#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A volume with parity in pools.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

export BATS_TEST_TIMEOUT=600

@test "each pool gets only its shards; the volume grows, and a snapshot on two of three machines becomes a clone" {
	local create=(volume create v --size 40M --param data=2 --param parity=1)
	policies spread
	pools a b c
	run -2 on a "${create[@]}" --on a,b
	run -2 on a "${create[@]}" --on a,b --async-on c
	[[ $output == *"a shard that lags"* ]]
	run -0 on a "${create[@]}" --on a,b,c
	[[ $output == *"spread: 2+1 shards, healthy" ]]
	fill a
	on a volume resize v --size 60M
	equal disk "$(on b pool show v --json | jq '.copies[0].size / 1048576')" 36
	on a snapshot create v one
	dd if=/dev/zero of="$(device a)" bs=1M count=2 oflag=direct status=none
	refused 'no disk can be read alone' on a snapshot open v one
	refused 'no disk can be read alone' on a snapshot diff v one
	refused 'needs 2 or more machines' on b volume clone v@one copy --on b
	on b volume clone v@one copy --on b,c
	has_filling "$(device_of b copy)"
	refused 'a shard that lags' on b node add copy --on a --async
	on b node replace copy 0 --on a
	all_well a b c
	on b volume scrub copy --wait
}

# bats test_tags=slow
@test "full pools fail only first writes, and after a discard the volume returns by itself" {
	local m
	policies spread
	bytes=96M hosts a b c
	for m in a b c; do pool $m --overcommit 10; done
	on a volume create v --size 200M --param data=2 --param parity=1 --on a,b,c
	run -1 dd if=/dev/zero of="$(device a)" bs=2M count=100 oflag=direct
	[[ $output == *"No space left"* ]]
	fill a
	blkdiscard -f -o 2M "$(device a)"
	retry 30 writes_on a
	ns=a in_sync v 400
	all_well a b c
	intact a
}

# bats test_tags=slow
@test "a pool with a snapshot or a clone of shards promises no more than it has" {
	local m large=(volume create large --size 400M --on a)
	warning_allow 'keeps its snapshots'
	policies spread
	hosts a b c
	for m in a b c; do pool $m --overcommit 10; done
	on a volume create v --size 160M --param data=2 --param parity=1 --on a,b,c
	fill a
	on a "${large[@]}"
	refused 'pool of a lacks .* with parity allows no overcommit' on a snapshot create v one
	refused 'lacks .* with parity allows no overcommit' on a copy snapshot "$(copy_of a)" one
	equal snapshots "$(snapshots)" ""
	on a volume delete large
	# An interrupted command leaves this.
	on a copy snapshot "$(copy_of a)" one
	refused 'has room for .* with parity .v-' on a "${large[@]}"
	on a snapshot create v one
	on a pool show --json | jq -e '.pool | .reserves_for and .free <= .size - .demand'
	refused 'has room for .* with parity .v-' on a "${large[@]}"
	on a volume create rest --size 80M --on a
	refused 'has room for .* with parity .v-' on a volume clone v@one copy
	on a volume delete rest
	on a volume delete v
	on a volume clone v@one copy
	on a snapshot delete v one
	refused 'has room for .* with parity .copy-' on a "${large[@]}"
	on a volume delete copy
	on a "${large[@]}"
}
