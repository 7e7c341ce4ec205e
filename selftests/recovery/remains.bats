#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Which of several unfinished copies --rescue keeps, what "node salvage" saves of the others, and damaged inventories.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/rescue

warning_allow 'a rescue does not keep' 'is not in sync, so its chunks' 'To keep its data, also name it'

export BATS_TEST_TIMEOUT=600
# With extents of 4 MiB: how many sectors later the data begins than on a small disk.
DATA=$((131072 - 2048))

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
# pair: v has 12 extents of 1 MiB, on the used disks n0 and b
pair() {
	policies mirror
	volume v --size 12M --grace 1 --policy mirror "$(dm_linear n0 "$(junk a)")" "$(junk b)" --overwrite
	patterns 12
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
# costs TOLL [DISK...]: a dry run says so, and then the rescue
costs() {
	equal "dry run" "$(toll --dry-run "${@:2}")" "$1"
	equal rescue "$(toll "${@:2}")" "$1"
	defer _volume_gone v init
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
# warns [DISK...]: a dry run says that the rescue would drop something
warns() { dstctl volume assemble v --rescue --dry-run "$@" 2>&1 | grep "node salvage"; }
# salvages "WORD..." DISK...: the image of these disks has that
salvages() {
	local image=$BATS_TEST_TMPDIR/image
	rm -f "$image"
	dstctl node salvage "${@:2}" "$image"
	# shellcheck disable=SC2086 # a list of words
	from=$image has $1
}

@test "a new disk with more of an extent does not push out the piece of an old one, in a running volume" {
	warning_allow 'copies, and will keep only'
	old_and_new 3
	warns
	salvages "new new zero old" /dev/mapper/{a,n1}
	costs "[[0],4,0]"
	heals_with zero zero zero old
}

@test "a new disk with more of an extent does not push out the piece of an old one, after a crash" {
	warning_allow 'copies, and will keep only'
	old_and_new 3
	dstctl volume stop v --force
	warns /dev/mapper/{a,n1} /dev/w
	salvages "new new zero old" /dev/mapper/{n1,a}
	costs "[[0],4,0]" /dev/mapper/{a,n1} /dev/w
	heals_with zero zero zero old
}

@test "a new disk that has all pieces of an old one takes the extent, which is not lost" {
	warning_allow 'copies, and will keep only'
	old_and_new 0
	not warns
	salvages "new new zero zero" /dev/mapper/{a,n1}
	salvages "new new zero zero" /dev/mapper/{n1,a}
	costs "[[0],4,0]"
	heals_with new new zero zero
}

@test "node salvage puts two new disks together, and the dry run says so" {
	three 8
	part "$old" 0 1 4
	away 1 2
	renew 1 a
	sleep 26
	away 1
	dstctl volume set v --resync pause
	renew 2 b
	retry 10 node_is v 2 state syncing
	part "$new" 2
	sleep 10
	dstctl volume stop v --force
	warns /dev/mapper/{a,b} /dev/w
	salvages "old old new zero zero" /dev/mapper/{a,b}
	costs "[[0],0,8]" /dev/mapper/{a,b} /dev/w
}

@test "the dry run warns if a disk that was rolled back would push out the piece of an old one" {
	three 4
	stop v
	save /dev/d2
	again v /dev/mapper/n[012] /dev/w
	part "$old" 3
	stop v
	again v /dev/mapper/n[012] /dev/w
	away 1 2
	part "$new" 0 1
	roll_back /dev/d2
	dstctl volume set v --resync-limit 64K
	dstctl node resume v 2
	sleep 20
	last_moments
	warns
	salvages "new new zero old" /dev/mapper/n[12]
}

@test "node salvage shows no former contents of a disk, and no sector that it never got" {
	local image=$BATS_TEST_TMPDIR/image
	pair
	put "$old" /dev/dst/v
	dm_hole n0 /dev/a 2051 1
	away 1
	dstctl volume set v --resync-limit 64K
	dstctl node replace v 1 "$(junk c)" --overwrite
	sleep 10
	salvages "old zero zero zero zero zero zero zero zero zero zero zero" /dev/c
	rm "$image"
	retry 300 volume_is v lost 512
	sleep 30
	dstctl volume stop v --force
	equal unreadable "$(dstctl node salvage /dev/c "$image" --json | jq .unreadable)" 4096
	cmp -n 1M "$old" "$image"
	cmp -n 4096 -i 1M:0 "$image" /dev/zero
	cmp -i 1028K "$old" "$image"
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
	salvages "new new zero old" /dev/mapper/{a,n2,n1}
}

@test "node salvage prefers the heirs, and has the latest size" {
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

@test "the dry run advises node salvage if healing has taken extents from a disk that is back" {
	policies spread
	volume v --size 12M --grace 1 --policy spread --param heal=5 "$(disk a 17)" "$(disk b 17)" "$(disk c 17)" "$(disk d 17)"
	patterns 12
	put "$old" /dev/dst/v
	away 0
	sleep 200
	dstctl volume stop v --force
	warns /dev/a /dev/b
}

@test "node salvage copies what a damaged inventory still lists, and says so" {
	warning_allow 'the inventory of .* is damaged'
	pair
	put "$old" /dev/dst/v
	away 1
	dstctl volume set v --resync-limit 64K
	dstctl node replace v 1 "$(junk c)" --overwrite
	sleep 10
	dstctl volume stop v --force
	spoil /dev/c $((INVENTORY_OF_EXTENTS - 56)) 56
	salvages "old zero" /dev/c
	spoil /dev/c "$INVENTORY_OF_EXTENTS"
	salvages "zero zero" /dev/c 2> "$BATS_TEST_TMPDIR/said"
	grep "the inventory of '/dev/c' is damaged" "$BATS_TEST_TMPDIR/said"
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

@test "an old snapshot does not hide that a new disk lacks a part of an extent" {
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
	costs "[[0],0,4]" /dev/mapper/{a,n1} /dev/w
	dstctl volume clear v
	has new new zero zero
}

@test "an heir that returns in the last moment of a rescue is not overwritten" {
	warning_allow 'are old or mixed'
	old_and_new 0
	window rescue_ms
	defer let_go
	background dstctl volume assemble v --rescue
	in_window
	dm_heal n0 /dev/d0
	sleep 20
	let_go
	wait "$background"
	dstctl volume set v --resync-limit none
	sleep 60
	node_is v 0 state rejected
	cmp -n 1M -i 67M:3M <(dd if=/dev/d0 bs=1M iflag=direct status=none) "$new"
}

@test "the old disk stays a holder where the new one is better, and gives a sector that this can't read" {
	three 8
	part "$old" 0 7
	quiet v
	away 1 2
	part "$new" 1 3 7
	renew 2 a
	sleep 20
	last_moments
	dstctl volume stop v --force
	dm_hole a /dev/raw-a $((DATA + 100)) 8
	costs "[[0],8,0]" /dev/mapper/{a,n1} /dev/w
	dstctl volume set v --resync-limit none
	sleep 200
	has old new zero zero zero zero zero old
}

@test "a disk remembers that its inventory was damaged" {
	warning_allow 'the resync of this copy did not end'
	pair
	put "$old" /dev/dst/v
	quiet v
	away 1
	put "$new" /dev/dst/v
	dstctl volume set v --resync-limit 64K
	dstctl node resume v 1
	sleep 6
	dstctl volume set v --resync pause
	away 1
	spoil /dev/b "$INVENTORY_OF_EXTENTS"
	dstctl node resume v 1
	sleep 10
	dstctl volume stop v --force
	# The bitmap has shown that it has the first extent.
	equal toll "$(toll /dev/b --dry-run)" "[[0],1,11]"
}

@test "a stale disk whose map is damaged has only the pieces in which it has missed nothing" {
	pair
	part "$old" 0 3
	quiet v
	away 1
	part "$new" 1 2
	spoil /dev/b -472 472
	dies 0
	dstctl node resume v 1
	sleep 30
	costs "[[0],2,2]"
	has old lost lost old zero
}

@test "a disk that can't read its map for a moment does not count as damaged" {
	policies mirror
	volume v --size 12M --grace 1 --policy mirror "$(dm_linear n0 "$(disk a 17)")" "$(dm_linear n1 "$(disk b 17)")"
	patterns 12
	put "$old" /dev/dst/v
	away 1
	part "$new" 1 2 3
	dstctl volume set v --resync pause
	dm_hole n1 /dev/b -472 472
	dstctl node resume v 1
	sleep 2
	dm_heal n1 /dev/b
	sleep 60
	dies 0
	sleep 30
	costs "[[0],12,0]"
}
