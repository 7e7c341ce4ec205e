#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Slips of an administrator that would lose data in pools. admin/slips.bats has those on whole disks.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

warning_allow 'keeps its snapshots'

# ids: prints the id of each snapshot of v, the oldest first
ids() { on a snapshot list v --json | jq -r 'map(.id) | join(" ")'; }

@test "a shrink from another machine does not cut the file system" {
	pools a b w
	pair
	mkfs.ext4 -q "$(device a)"
	refused "ext4 on volume v .* would be cut" on b volume resize v --size 8M --shrink
	e2fsck -fn "$(device a)"
	on b volume resize v --size 8M --shrink --accept-data-loss
	equal size "$(blockdev --getsize64 "$(device a)")" $((8 << 20))
}

# bats test_tags=slow
@test "a new volume with the name of a deleted one gets the old snapshots only by their ids" {
	local old
	pools a b
	on a volume create v --size 8M --on a,b
	fill a
	cp "$BATS_TEST_TMPDIR"/{data,earlier}
	on a snapshot create v daily
	old=$(ids)
	on a volume delete v
	on a volume create v --size 8M --on a,b
	fill a
	refused "earlier volume .* its ID is $old" on a snapshot rollback v daily
	refused "its ID is $old" on a snapshot delete v daily
	refused "its ID is $old" on b volume clone v@daily c
	refused "its ID is $old" on b snapshot diff v daily
	refused "is of an earlier volume" on a snapshot rollback v "$old"
	on a snapshot list v | grep "$old.*of an earlier volume"
	on a snapshot create v daily
	on a snapshot rollback v daily --no-snapshot
	intact a
	on a snapshot rename v daily weekly
	on a snapshot rename v "$old" weekly
	on a snapshot delete v weekly
	equal snapshots "$(ids)" "$old"
	cp "$BATS_TEST_TMPDIR"/{earlier,data}
	on a volume clone "v@$old" c
	has_filling "$(device_of a c)"
	on a snapshot rollback v "$old" --accept-data-loss
	intact a
}

# bats test_tags=slow
@test "a clone that takes the place of its deleted origin keeps the name of its source" {
	pools a b
	on a volume create v --size 8M --on a,b
	fill a
	on a snapshot create v daily
	on a volume delete v
	on a volume clone v@daily v
	blkdiscard -fz "$(device a)" 2> /dev/null
	on a snapshot rollback v daily
	intact a
}

# bats test_tags=slow
@test "a machine that has missed the deletion does not take the old volume for the present one" {
	local old
	warning_allow 'will delete its copy'
	pools a b c
	on a volume create v --size 8M --on a,b
	on a snapshot create v daily
	old=$(ids)
	isolate b
	on a volume delete v
	on a volume create v --size 8M --on a,c
	on a snapshot create v daily
	reconnect b
	on b snapshot delete v daily --on a,c
	equal "the snapshots that are left" "$(ids)" "$old"
}
