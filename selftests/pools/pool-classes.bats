#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Machines with several pools, the classes of volumes, and moves between the pools of a machine.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/parity
load ../lib/pools
export BATS_TEST_TIMEOUT=3600

# with_hdd MACHINE...: makes a, b, w and c with a pool of the class nvme. These also get one of the class hdd, on ${hdd[MACHINE]}
with_hdd() {
	local m
	declare -gA hdd
	for m; do hdd[$m]=$(loop_disk "$m-hdd" 256M); done
	hosts a b w c
	for m in a b w c; do pool "$m" --class nvme; done
	for m; do on "$m" pool create "${hdd[$m]}" --class hdd; done
	restrict_key
	on a machine add b w c
}
# groups [VOLUME]: prints the group of each copy with data
groups() { lvs "${_only_loops[@]}" --noheadings -o vg_name -S "lv_name=~^dst-${1:-v}- && lv_tags=dst.role=data" 2> /dev/null | xargs; }
no_leftovers() { equal leftovers "$(lvs "${_only_loops[@]}" --noheadings -o lv_name -S 'lv_name=~^dst.move' 2> /dev/null)" ""; }

# bats test_tags=slow
@test "a volume lies in the pools of its class, and so do its snapshots, its clones and its new nodes" {
	warning_allow 'keeps its snapshots'
	with_hdd a b c
	equal pools "$(on a pool list --json | jq -c 'map([.name, .class])')" '[["dst_a/pool","nvme"],["dst_a_hdd/pool","hdd"]]'
	equal rows "$(on w machine list | grep -c ' hdd$')" 3
	on a volume create v --size 20M --class hdd --on a,b --witness-on w --failover 10
	on a volume create fast --size 8M --on a,b
	on w volume create chosen --size 8M --class hdd --copies 3
	equal groups "$(groups), $(groups fast), $(groups chosen)" "dst_a_hdd dst_b_hdd, dst_a dst_b, dst_a_hdd dst_b_hdd dst_c_hdd"
	refused 'w has no working pool of the class hdd' on a volume create x --size 8M --class hdd --on a,w
	refused 'no working pool of the class ssd' on a volume create x --size 8M --class ssd
	refused 'w has no working pool of the class hdd' on a node add chosen --on w
	on a volume delete chosen

	fill a
	on a snapshot create v monday
	on a volume resize v --size 30M
	on a volume clone v@monday copy --on a,c
	equal clone "$(groups copy)" "dst_a_hdd dst_c_hdd"
	has_filling "$(device_of a copy)"
	on a node replace v 1 --on c
	equal groups "$(groups)" "dst_a_hdd dst_c_hdd"
	on a volume set v --name renamed
	on a volume set renamed --name v

	crash a b w c
	restore a b w c
	all_well a b w c
	equal saved "$(on a config save - | jq -c '[.volumes[].name, .exports[].name]')" '["a"]'
	equal metrics "$(on a metrics | grep -c '^dst_pool_size')" 2
	on a volume demote v --to c 2> /dev/null || becomes c primary
	intact c
}

# bats test_tags=slow
@test "the commands for disks find their pool, and the access applies to all pools" {
	local more new
	more=$(loop_disk more 64M) new=$(loop_disk new 64M)
	with_hdd a
	on a volume create v --size 8M --class hdd --on a
	refused 'give --pool with one of: dst_a/pool, dst_a_hdd/pool' on a pool add "$more"
	refused 'give --pool' on a pool remove
	refused 'belongs to the pool dst_a/pool' on a pool add "${pv[a]}" --pool hdd --overwrite
	refused 'For another pool.*--class' on a pool create "$more"
	on a pool add "$more" --pool hdd
	on a pool remove "$more"
	on a pool create "$more" --class hdd --overwrite | grep dst_a_hdd_2/pool
	on a pool remove --pool dst_a_hdd_2
	refused 'still has copies' on a pool remove --pool hdd

	on a pool create "${pv[a]}" --encryption off
	on a export show "$(copy_of a)" --json | jq -e .cleartext
	# The other machines still know a without its first pool.
	on b machine set a --zone north
	on a pool remove --pool nvme
	equal pools "$(on a pool list --json | jq -c 'map(.name)')" '["dst_a_hdd/pool"]'
	equal zone "$(on b machine list --json | jq -c '.machines | map(select(.name == "a").zone)')" '["north"]'
	refused 'no working pool of its default class' on a volume create fast --size 8M --on a
	on a pool create "$new" | grep 'class nvme'
	on a volume create fast --size 8M --on a
	crash a
	restore a
	all_well a
}

# bats test_tags=slow
@test "a volume changes its class while it is written" {
	local writer
	with_hdd a b c
	pair
	fill a
	on a snapshot create v monday
	refused "snapshots of volume v can't move" on a volume set v --class hdd
	refused 'no machine has the class ssd' on a volume set v --class ssd
	on a snapshot delete v monday
	on w volume set v --class hdd --dry-run | grep 'copy on b would move'
	equal groups "$(groups)" "dst_a dst_b"

	fio --name=load --filename="$(device a)" --offset=2M --size=18M --direct=1 --rw=randwrite --bs=16k --rate_iops=60 \
		--verify=crc32c --verify_state_save=0 --verify_fatal=1 --output="$BATS_TEST_TMPDIR/fio" 3>&- 4>&- &
	writer=$!
	sleep 1
	on w volume set v --class hdd
	kill -0 $writer
	wait $writer
	equal groups "$(groups)" "dst_a_hdd dst_b_hdd"
	no_leftovers
	all_well a b w
	on a volume scrub v --wait --json | jq -e '.differed == 0'
	equal repairs "$(on a metrics | awk '/^dst_node_.*repair/ { sum += $2 } END { print sum + 0 }')" 0
	on a volume set v --class none
	equal groups "$(groups)" "dst_a dst_b"
	isolate a
	becomes b primary
	intact b
}

# bats test_tags=slow
@test "a copy goes to another machine if its own lacks the class, and a single copy moves, too" {
	with_hdd a c
	pair
	fill a
	on a volume set v --class hdd
	equal groups "$(groups)" "dst_a_hdd dst_c_hdd"
	intact a
	on a volume create one --size 8M --on a
	dd if="$BATS_TEST_TMPDIR/data" of="$(device_of a one)" bs=1M oflag=direct status=none
	on a volume set one --class hdd
	equal groups "$(groups one)" dst_a_hdd
	has_filling "$(device_of a one)"
	sync "$(device_of a one)"
	all_well a b c w
}

# bats test_tags=slow
@test "the timer or a boot ends a move that was killed at any step" {
	local n=0 class=hdd
	with_hdd a
	on a volume create v --size 8M --on a
	# Each run of LVM, and each change of the file of the move, is a step.
	while fill a; ! inside a strace -o /dev/null -e inject=clone3,clone,vfork,rename:signal=KILL:when=$((++n)) \
		dstctl copy move "$(copy_of a)" --class $class; do
		sleep 2
		if ((n % 2)); then tick a; else crash a && restore a; fi
		no_leftovers
		all_well a
		intact a
		if [ "$(groups)" = dst_a ]; then class=hdd; else class=nvme; fi
	done
	echo "$n steps"
	((n > 10))
	intact a
}

@test "a dead disk costs only its pool" {
	warning_allow 'will delete its former copy'
	requires module simdisk
	modprobe simdisk
	mib=256 sim_disk 0
	with_hdd a c
	on b pool create /dev/sim0 --class hdd
	on a cluster set --heal-after 60
	pair --class hdd
	on a volume create fast --size 8M --on b,a
	fill a
	sim 0 fail 3
	fill a
	sleep 100
	tick a
	equal places "$(places a)" a,c/w
	crash b
	sleep 30
	refused 'dst_b_hdd/pool is missing' on b pool show v
	not on b config restore
	on b volume wait fast --until in-sync --timeout 60
	on b status fast
	tells b 'pool dst_b_hdd/pool  DOWN'
	on a volume create new --size 8M --on b,a
	refused 'dst_b_hdd/pool' on a node add v --on b

	on b pool remove --pool hdd
	on a machine sync
	all_well a b c w
	intact a
}
