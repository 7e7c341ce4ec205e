#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A pool whose metadata is damaged, and one that LVM has repaired.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

export BATS_TEST_TIMEOUT=400 DM_DISABLE_UDEV=1
warning_allow 'may have lost data in a repair'

# problem MACHINE CODE: prints this problem of the status
problem() { { on "$1" status --json || :; } | jq -e --arg code "$2" 'first(.[].problems[] | select(.code == $code))'; }
lvm_on() { lvm "${@:2}" -qq --devices "${pv[$1]}" 2> "$BATS_TEST_TMPDIR/said" || { cat "$BATS_TEST_TMPDIR/said"; return 1; }; }

# bats test_tags=slow
@test "the status names damaged metadata, and the steps for a lost pool mend the volume" {
	pools a b w
	pair
	fill a
	local start
	start=$(dmsetup table dst_b-pool_tmeta | awk '{ print $5; exit }')
	crash b
	dd if=/dev/urandom of="${pv[b]}" bs=512 seek=$((start + 8)) count=2000 oflag=direct status=none
	refused 'Manual repair required' on b config restore
	problem b pool-inactive | grep 'Check of pool dst_b/pool failed.*metadata is damaged.*Replace a lost pool'
	intact a

	crash b
	wipefs -qa "${pv[b]}"
	on b pool remove
	pool b --overwrite
	on a node replace v 1 --on b
	all_well a b w
}

# bats test_tags=slow
@test "after a repair by LVM, no copy or snapshot is used until a person decides" {
	pools a b w
	pair
	on b volume create only --size 8M --on b
	fill a
	on a snapshot create v one
	local copy only commands
	copy=$(copy_of b) only=$(on b pool show only --json | jq -r '.copies[0].name')
	crash b
	lvm_on b lvconvert --repair dst_b/pool
	lvm_on b lvremove --yes dst_b/pool_meta0
	lvm_on b vgchange -ay dst_b
	problem b copy-repaired
	on b copy set "$only" --tag holes=no
	for _ in 1 2; do
		restore b
		runs_on b only
		not on b export show "$copy"
		crash b
	done
	restore b
	refused 'may have lost data' on b copy open "$(on b pool show v --json | jq -r '.snapshots[0].name')"
	refused 'may have lost data' on b copy create v --uuid "$(on a volume show v --json | jq -r .uuid)" --size 8M
	refused 'copy remove' on a node replace v 1 --on b

	commands=$(problem b copy-repaired | jq -r '.commands[]' | sed 's/NUMBER/1/; s/MACHINE/b/')
	inside b sh -exc "$commands"
	all_well a b w
	isolate a
	becomes b primary
	intact b
}

# bats test_tags=slow
@test "a repair of another thin pool in the group leaves the copies in use" {
	hosts a b
	pool a
	on a volume create v --size 8M --on a
	on a pool add "${pv[b]}"
	crash a
	pv[a]+=,${pv[b]}
	lvm_on a lvcreate -L 8M --thinpool dst_a/other -V 4M -n guest
	lvm_on a vgchange -an dst_a
	lvm_on a lvconvert --repair dst_a/other
	restore a
	all_well a
}

@test "a pool that has only lost LVM's spare was not repaired" {
	pools a
	on a volume create v --size 8M --on a
	lvm_on a lvremove -y dst_a/lvol0_pmspare
	on a snapshot create v one
	healthy a
}

# bats test_tags=slow
@test "a pool whose disk is overwritten gives up its copies, also if their metadata lies elsewhere" {
	pools a b w
	pair
	fill a
	on a snapshot create v one
	dd if=/dev/urandom of="${pv[b]}" bs=1M count=1 oflag=direct status=none
	refused "has overwritten the pool's disk" on b snapshot auto
	sleep 35
	tells a "node 1 .*rejected: its superblock was overwritten.*--on MACHINE"
	not healthy b
	intact a
}

# bats test_tags=slow
@test "the last copy in an overwritten pool waits for a person, once" {
	pools a
	on a volume create v --size 8M --on a
	fill a
	dd if=/dev/urandom of="${pv[a]}" bs=4k count=1 oflag=direct status=none
	retry 60 eval "on a status | grep 'volume clear v --accept-data-loss'"
	on a volume clear v --accept-data-loss
	sleep 5
	not healthy a
	sleep 40
	intact a
}
