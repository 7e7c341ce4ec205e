#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Which of several stale copies "volume recover" keeps, and what "node salvage" saves of the others.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/rescue

warning_allow 'is not in sync, so its chunks' 'To keep its data, also name it' 'has been outdated since'

export BATS_TEST_TIMEOUT=600

# three MIB [OPTION...]: v is an unwritten mirror with extents of 4 MiB, on the disks n0, n1 and n2, and a witness
three() {
	local i disks=()
	policies mirror
	for i in 0 1 2; do disks+=("$(dm_linear "n$i" "$(disk "d$i" 80)")"); done
	volume v --size "$1"M --max-size 4T --grace 1 --policy mirror "${disks[@]}" --witness "$(disk w 2)" "${@:2}"
	patterns "$1"
}
# part FILE MIB...: writes these MiB of the file to v
part() { for n in "${@:2}"; do dd if="$1" of=/dev/dst/v bs=1M skip="$n" seek="$n" count=1 oflag=direct status=none; done; }
away() { for node; do dstctl node suspend v "$node"; done; }
# renew NODE NAME: gives the node the new disk /dev/mapper/NAME, which gets the first written MiB now, and one more each 16 s
renew() {
	dstctl volume set v --resync-limit 64K
	dstctl node replace v "$1" "$(dm_linear "$2" "$(disk "raw-$2" 80)")" --overwrite
	defer _volume_gone v init
}
# last_moments: node 1 begins a resync and gets nothing, before node 0 dies
last_moments() {
	dstctl node resume v 1
	sleep 6
	node_is v 1 state syncing
	dies 0
	sleep 60
}
# old_and_new MIB...: node 1 has only these of $old. Then MiB 0, 1 and 3 get $new, and the new disk a gets 0 and 1
old_and_new() {
	three 4
	part "$old" "$@"
	away 1 2
	part "$new" 0 1 3
	renew 2 a
	sleep 20
	last_moments
}
save() { dd if="$1" of="$BATS_TEST_TMPDIR/saved" bs=1M iflag=direct conv=sparse status=none; }
roll_back() { dd if="$BATS_TEST_TMPDIR/saved" of="$1" bs=1M oflag=direct status=none; }

# has WORD...: what each MiB of v, or of the file $from, is: old, new, zero, lost or junk
has() {
	local i mib=$BATS_TEST_TMPDIR/mib seen=()
	for ((i = 0; i < $#; i++)); do
		if ! dd if="${from:-/dev/dst/v}" of="$mib" bs=1M skip=$i count=1 iflag=direct status=none 2> /dev/null; then seen+=(lost)
		elif cmp -s -n 1M "$mib" /dev/zero; then seen+=(zero)
		elif cmp -s -n 1M -i 0:${i}M "$mib" "$old"; then seen+=(old)
		elif cmp -s -n 1M -i 0:${i}M "$mib" "$new"; then seen+=(new)
		else seen+=(junk); fi
	done
	equal data "${seen[*]}" "$*"
}
# heals_with WORD...: v has that, also when its copies are equal again
heals_with() {
	has "$@"
	dstctl volume set v --resync-limit none
	dstctl node remove v 0
	dstctl volume rebalance v --wait
	retry 200 status_says HEALTHY
	dstctl volume scrub v --wait
	has "$@"
}
# salvages "WORD..." DISK...: the image of these disks has that
salvages() {
	local image=$BATS_TEST_TMPDIR/image
	rm -f "$image"
	dstctl node salvage "${@:2}" "$image"
	# shellcheck disable=SC2086 # a list of words
	from=$image has $1
}

@test "a new disk with more of an extent does not push out the subextent of an old one" {
	warning_allow 'copies, and will keep only'
	old_and_new 3
	dstctl volume stop v --force
	salvages "new new zero zero" /dev/mapper/a
	costs "[[0],4,0]" /dev/mapper/{a,n1} /dev/w
	heals_with zero zero zero old
}

@test "node salvage takes the newest version, although an older disk has stored later records" {
	three 4
	part "$old" 0 1 3
	away 1
	part "$new" 0
	sleep 10
	away 2
	part "$new" 1 2
	renew 2 a
	sleep 26
	dstctl volume set v --resync pause
	dstctl node resume v 1
	sleep 10
	dstctl volume stop v --force
	salvages "new old zero old" /dev/mapper/{n2,n1}
}

@test "node salvage prefers the last holders, and has the latest size" {
	policies spread
	volume v --size 8M --grace 1 --policy spread --param heal=10000 "$(disk a 17)" "$(dm_linear n1 "$(disk b 17)")" \
		"$(dm_linear n2 "$(disk c 17)")" "$(disk d 17)" "$(disk e 17)"
	patterns 12
	dd if="$old" of=/dev/dst/v bs=1M count=8 oflag=direct status=none
	save /dev/e
	dstctl volume resize v --size 12M
	away 0
	put "$new" /dev/dst/v
	dstctl volume set v --resync pause
	sleep 10
	dies 1 2
	sleep 60
	dstctl node resume v 0
	sleep 20
	dstctl volume stop v --force
	dstctl node salvage "$BATS_TEST_TMPDIR/saved" /dev/{a,b,c,d,e} "$BATS_TEST_TMPDIR/image"
	cmp "$new" "$BATS_TEST_TMPDIR/image"
}

@test "node salvage copies a stripe with small chunks" {
	policies stripe
	volume v --size 12M --policy stripe --param stripe=4k "$(disk a 17)" "$(disk b 17)" "$(disk c 17)"
	patterns 12
	put "$old" /dev/dst/v
	stop v
	dstctl node salvage /dev/{a,b,c} "$BATS_TEST_TMPDIR/image"
	cmp "$old" "$BATS_TEST_TMPDIR/image"
}

@test "of two copies that have left in the same second, the later one stays" {
	three 4
	part "$old" 0
	sleep "$(date +%N | awk '{ print 1 - $1 / 1e9 }')"
	away 1
	part "$new" 0
	away 2
	part "$old" 1
	dstctl volume stop v --force
	costs "[[0],4,0]" /dev/mapper/n[12] /dev/w
	has new zero
}

@test "an old snapshot goes before a new disk" {
	three 4
	part "$old" 0
	stop v
	save /dev/d1
	again v /dev/mapper/n[012] /dev/w
	part "$new" 0 1 2 3
	quiet v
	stop v
	again v /dev/mapper/n[012] /dev/w
	away 2
	renew 2 a
	sleep 26
	dstctl volume stop v --force
	roll_back /dev/d1
	costs "[[0],4,0]" /dev/mapper/{a,n1} /dev/w
	has old zero zero zero
}

@test "a stale disk whose map is damaged counts for nothing" {
	three 4
	part "$old" 0 3
	away 1 2
	part "$new" 1 2
	dstctl volume stop v --force
	dd if=/dev/urandom of=/dev/d2 bs=512 seek=1576 count=128 oflag=direct status=none
	costs "[[0],4,0]" /dev/mapper/n[12] /dev/w
	has old zero zero old
}
