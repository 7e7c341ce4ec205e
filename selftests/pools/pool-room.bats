#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# What a pool promises, and what could run out in it.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

setup() {
	common_setup
	warning_allow 'NOT backed up' 'active volume' 'Forced restore'
}
lvm_here() { DM_DISABLE_UDEV=1 lvm "$@" -qq --devices "${pv[a]}" --config 'backup/archive=0 backup/backup=0'; }
# overwrite VOLUME MIB
overwrite() { dd if=/dev/urandom of="$(device_of a "$1")" bs=1M count="$2" iflag=fullblock oflag=direct conv=fsync status=none; }
pool_has() { on a pool show --json | jq -e ".pool | ($1) or error"; }
# edit_group SED-SCRIPT: changes LVM's description of the pool
edit_group() {
	lvm_here vgcfgbackup -f "$BATS_TEST_TMPDIR/group" dst_a
	sed -i -f - "$BATS_TEST_TMPDIR/group" <<< "$1"
	lvm_here vgcfgrestore -y --force -f "$BATS_TEST_TMPDIR/group" dst_a
}
warns() { on a status --json | jq -e --arg text "$1" 'any(.[].problems[]; .code == "pool-limit" and (tostring | contains($text)))'; }

@test "no order of snapshots, clones, discards and overwrites fills a pool" {
	bytes=64M pools a
	on a volume create v --size 10M --on a
	overwrite v 10
	on a snapshot create v one
	on a volume clone v@one x
	on a snapshot delete v one
	# v has no snapshot now, but shares all its chunks with this one.
	on a snapshot create x one
	refused 'Snapshots reserve 12M' on a volume create y --size 10M --on a
	overwrite v 10
	refused 'pool of a lacks .* for this snapshot' on a snapshot create v two
	refused 'lacks .* for this snapshot' on a copy snapshot "$(copy_of a)" two
	blkdiscard -f -o 4M "$(device a)"
	retry 30 on a snapshot create v two
	overwrite v 10
	overwrite x 10
	pool_has '.can_fill == false and .used <= .demand'
	healthy a

	# A snapshot that has passed the first check is counted again.
	on a volume quiesce v
	run -0 on a copy snapshot "$(copy_of a)" late --copy-tag volume=v --copy-tag "uuid=$(on a volume show v --json | jq -r .uuid)"
	on a volume resume v
	refused 'lacks .* for this snapshot' on a copy accept "$output"
	equal snapshots "$(snapshots)" "a a"
	on a snapshot delete x one
	on a snapshot create v three
}

@test "snapshots with little change share their room, and overwrites do not take more" {
	local n
	bytes=64M pools a
	on a volume create v --size 10M --on a
	on a volume create other --size 10M --on a
	overwrite v 10
	overwrite other 10
	for n in 1 2 3 4; do overwrite v 1; on a snapshot create v s$n; done
	overwrite v 10
	pool_has '.reserved > 15 * 1048576 and .reserved < 16 * 1048576 and .data_percent >= 80'
	healthy a
}

# bats test_tags=slow
@test "a second site reserves room for its snapshot, and renews it without new thin ids" {
	local ids
	thin_ids() { lvs "${_only_loops[@]}" --noheadings -o thin_id -O thin_id dst_c | xargs; }
	renew() { fill a; sleep 30; on c snapshot auto; }
	policies sites
	bytes=48M pools a c
	refused 'pool of c .* with its automatic snapshot' on a volume create v --size 14M --on a --async-on c
	on a volume create v --size 14M --on a
	refused 'pool of c .* with its automatic snapshot' on a node add v --on c --async
	on a volume delete v
	on a volume create v --size 10M --on a --async-on c
	refused 'pool of c .* with its automatic snapshot' on a volume resize v --size 14M
	renew
	ids=$(thin_ids)
	renew
	renew
	equal ids "$(thin_ids)" "$ids"
	overwrite v 10
	sleep 10
	has_filling "$(on c snapshot open v auto-c)"
	on c snapshot close v auto-c
	on a volume delete v
	equal ids "$(thin_ids)" ""
}

@test "the snapshot counter warns and refuses, and a boot resets it" {
	local meta=/dev/mapper/old-metadata table xml=$BATS_TEST_TMPDIR/xml
	pools a
	on a volume create v --size 8M --on a
	fill a
	on a snapshot create v one
	table=$(dmsetup table dst_a-pool_tmeta)
	crash a
	DM_DISABLE_UDEV=1 dmsetup create "${meta##*/}" --table "$table"
	thin_dump $meta | sed -E 's/time="([0-9])"/time="1670000\1"/g' > "$xml"
	thin_restore -q -i "$xml" -o $meta
	DM_DISABLE_UDEV=1 dmsetup remove $meta
	lvm_here vgchange -ay dst_a
	restore a
	warns '99 % of the kernel'
	refused 'snapshot counter' on a snapshot create v two
	crash a
	restore a
	all_well a
	intact a
	overwrite v 2
	has_filling "$(on a snapshot open v one)"
	on a snapshot create v two
	on a snapshot close v one
	not lvm_here lvs dst_a/pool_meta0
}

@test "LVM's metadata area and its thin ids warn, and the refusal names them" {
	pools a
	on a volume create v --size 8M --on a
	lvm_here lvcreate -an -V 4M -T dst_a/pool -n other --addtag filler
	edit_group 's/device_id = 2$/device_id = 16777215/'
	warns 'thin ids'
	refused 'thin ids' on a snapshot create v one
	edit_group "s/\"filler\"/$(printf '"%01000d", ' {1..497})\"x\"/"
	warns 'metadata area'
	refused 'metadata area' on a volume create new --size 8M --on a
	lvm_here lvremove -y dst_a/other
	healthy a
}

# bats test_tags=slow
@test "the metadata takes its reserve, and LVM's writes are durable" {
	local n
	bytes=1G pools a
	inside a strace -fe openat -o "$BATS_TEST_TMPDIR/calls" dstctl copy create x --uuid 0123456789abcdef0123456789abcdef --size 900M
	grep "${pv[a]}.*O_RDWR|O_DSYNC" "$BATS_TEST_TMPDIR/calls"
	pool_has '.metadata_size < .metadata_limit'
	# Each thin device takes a block of the metadata.
	for ((n = 100; n < 900; n++)); do echo "create_thin $n"; done | xargs -L 1 dmsetup message dst_a-pool-tpool 0
	on a volume create v --size 8M --on a
	pool_has '.metadata_size == .metadata_limit'
}

@test "a boot completes a snapshot whose transaction was cut" {
	pools a
	on a volume create v --size 8M --on a
	on a copy snapshot "$(copy_of a)" cut --id 00000000
	edit_group "s/zero_new_blocks = 1/&\nmessage1 { create = \"dst+$(copy_of a)+00000000\" }/"
	dmsetup message dst_a-pool-tpool 0 set_transaction_id 2 1
	crash a
	restore a
	on a snapshot create v cut
	equal snapshots "$(snapshots)" a
}
