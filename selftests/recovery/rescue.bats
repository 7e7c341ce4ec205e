#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# --rescue gives dead nodes up, says beforehand what that costs, and leaves a volume that runs. Lost extents fail until they are cleared.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/rescue

warning_allow 'To keep its data, also name it' 'requests for .* fail' 'copies, and will keep only'
warning_allow 'are old or mixed'

# Healing waits for its passes.
export BATS_TEST_TIMEOUT=400

# over NUMBER POLICY [OPTION...]: v has 12 MiB with $old, on so many disks that can fail. ${on[E]} are the holders of extent E
over() {
	local i
	policies "$2"
	disks=()
	for ((i = 0; i < $1; i++)); do disks+=("$(dm_linear "n$i" "$(disk "d$i" "${mib:-17}")")"); done
	volume v --size 12M --grace 1 --policy "${@:2}" "${disks[@]}"
	patterns 12
	put "$old" /dev/dst/v
	quiet v
	mapfile -t on < <(for i in {0..11}; do dstctl map v $((i << 11)) --json; done | jq -r '[.legs[].node] | sort | join("")')
}
# spread: $x and $y have both copies of the extents in $shared, and 0 is one of these. $others are the other disks
spread() {
	local i
	over 5 spread
	x=${on[0]:0:1} y=${on[0]:1:1} shared=() others=()
	for i in "${!on[@]}"; do [ "${on[i]}" != "$x$y" ] || shared+=("$i"); done
	for i in {0..4}; do [[ $x$y == *$i* ]] || others+=("${disks[i]}"); done
}
# forgets EXTENT...: $old has zeroes there
forgets() { for extent; do dd if=/dev/zero of="$old" bs=1M seek="$extent" count=1 conv=notrunc status=none; done; }
# only_lost EXTENT...: requests for these fail, and all others have the data of $old
only_lost() {
	local i
	for i in {0..11}; do
		if [[ " $* " == *" $i "* ]]; then
			eio reads $((i << 20))
			eio writes $((i << 20))
		else
			cmp <(dd if=/dev/dst/v bs=1M skip="$i" count=1 iflag=direct status=none) <(dd if="$old" bs=1M skip="$i" count=1 status=none)
		fi
	done
	equal listed "$(dstctl map v --json | jq -r '[.lost_ranges[] | range(.sector; .sector + .nr_sectors; 2048) / 2048] | join(" ")')" "$*"
}

@test "a dry run says what two dead disks cost, and changes nothing" {
	spread
	refused "no node of volume 'v' is absent" dstctl volume assemble v --rescue --dry-run
	dies "$x" "$y"
	run -0 dstctl volume assemble v --rescue --dry-run
	equal nodes "${lines[0]}" "Nodes to give up for good: $x, $y"
	equal cost "${lines[1]}" "Lost: up to ${#shared[@]}M have no copy left"
	retry 30 node_is v "$x" heir true
	volume_is v unavailable $((${#shared[@]} << 20))
	status_says DOWN
	status_says 'dstctl volume assemble v --rescue --dry-run'
	not status_says 'node replace|node remove|--discard'
	disk spare 17 > /dev/null
	refused "last current copy.*--rescue --dry-run" dstctl node replace v "$x" /dev/spare --overwrite --discard
	refused "last current copy" dstctl node remove v "$y" --discard
	dstctl volume stop v --force
	before=$(sum "${others[0]}")
	equal toll "$(toll --dry-run "${others[@]}")" "[[$x,$y],0,${#shared[@]}]"
	equal disk "$(sum "${others[0]}")" "$before"
	refused "does not run.*name all its nodes" dstctl volume assemble v --rescue
	refused "To give it up, do not name it" dstctl volume assemble v --rescue "${disks[@]}"
	dm_heal "n$y" "/dev/d$y"
	again v "${disks[@]}"
	got "$old" /dev/dst/v
}

@test "a running volume loses only the extents of two dead disks, heals, and fails them until they are cleared" {
	spread
	dies "$x" "$y"
	background reads 0
	reader=$background
	export told=$BATS_TEST_TMPDIR/alerts
	# shellcheck disable=SC2016 # for the shell of the monitor
	background dstctl monitor --run 'echo $DST_EVENT >> $told'
	equal toll "$(toll)" "[[$x,$y],0,${#shared[@]}]"
	not wait "$reader"
	retry 10 grep -x extents-lost "$told"
	only_lost "${shared[@]}"
	retry 200 node_is v "$x" used 0
	retry 200 node_is v "$y" used 0
	dstctl node remove v "$y"
	dstctl node remove v "$x"
	status_says 'DEGRADED: some data is lost'
	dstctl metrics | grep -x "dst_volume_lost_extent_bytes{.*} $((${#shared[@]} << 20))"
	stop v
	again v "${others[@]}"
	only_lost "${shared[@]}"
	dstctl volume clear v
	refused "has lost no" dstctl volume clear v
	forgets "${shared[@]}"
	got "$old" /dev/dst/v
	retry 30 status_says HEALTHY
	put "$new" /dev/dst/v
	dstctl volume scrub v --wait
	got "$new" /dev/dst/v
}

@test "a stopped volume loses only the extents of two dead disks" {
	spread
	stop v
	dies "$x" "$y"
	refused "--rescue --dry-run" dstctl volume assemble v "${others[@]}" --degraded
	again v "${others[@]}" --rescue > "$BATS_TEST_TMPDIR/said"
	grep "Lost: up to ${#shared[@]}" "$BATS_TEST_TMPDIR/said"
	only_lost "${shared[@]}"
	dstctl volume clear v
	forgets "${shared[@]}"
	dstctl node replace v "$x" "$(disk a 17)"
	dstctl node replace v "$y" "$(disk b 17)"
	in_sync v 200
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
}

# crowded MIB: like spread, but six disks of that size have the 12 extents. Then $x and $y die, and are given up
crowded() {
	mib=$1 over 6 spread --param spare=0
	x=${on[0]:0:1} y=${on[0]:1:1}
	dies "$x" "$y"
	dstctl volume assemble v --rescue
}

@test "lost extents without room are not cleared, and the commands of the status lead to a healthy volume" {
	crowded 5
	sleep 100
	status_says 'DEGRADED: some data is lost'
	not status_says 'volume clear' > /dev/null
	refused "no node yet.*First replace" dstctl volume clear v
	eio writes 0
	status_says "dstctl node replace v $x NEW-DISK"
	dstctl node replace v "$x" "$(disk a 5)"
	dstctl node replace v "$y" "$(disk b 5)"
	retry 30 status_says 'dstctl volume clear v'
	dstctl volume clear v
	within 10 put "$new" /dev/dst/v
	retry 100 status_says HEALTHY
	not status_says "can't move"
	retry 70 eval 'dstctl status v --json | jq -e ".[0].problems == []" > /dev/null' || { dstctl status v; false; }
	got "$new" /dev/dst/v
}

@test "the commands of the manual name the files that a rescue has damaged" {
	local i damaged
	cd "$BATS_TEST_TMPDIR"
	spread
	mkdir tree
	for i in {10..29}; do head -c 400k /dev/urandom > "tree/file$i"; done
	mkfs.ext4 -q -F -b 4096 -O ^has_journal -N 64 -d tree /dev/dst/v
	# The metadata is in extent 0.
	for i in 3 4 5 6; do [ "${on[i]}" = "${on[0]}" ] || x=${on[i]:0:1} y=${on[i]:1:1}; done
	dies "$x" "$y"
	dstctl volume assemble v --rescue
	dstctl map v --json > lost.json
	sed -n "/^    jq '.lost_ranges/,/^$/ { s,/dev/dst/data,/dev/dst/v,; p }" "$BATS_TEST_DIRNAME/../build/repair.md" > recipe
	bash -e recipe > named
	dstctl volume clear v
	e2fsck -fn /dev/dst/v
	mounted /dev/dst/v "$PWD/mnt" -o ro
	damaged=$(for i in {10..29}; do cmp -s {tree,mnt}/file"$i" || echo "file$i"; done | xargs)
	[ "$damaged" ]
	equal files "$(grep -o 'file[0-9]*' named | sort | xargs)" "$damaged"
}

@test "lost extents get nodes before healing copies any data" {
	over 6 spread
	dstctl volume set v --resync-limit 64K
	dies "${on[11]:0:1}" "${on[11]:1:1}"
	dstctl volume assemble v --rescue
	dstctl volume clear v
	within 5 writes $((11 << 20))
	volume_is v least_copies 1
}

@test "an extent goes back to its outdated copy, and the node that was given up does not return by itself" {
	warning_allow 'a rescue does not keep'
	spread
	dstctl node suspend v "$x"
	put "$new" /dev/dst/v
	dies "$y"
	dstctl node resume v "$x"
	retry 30 would_cost "[[$y],${#shared[@]},0]"
	equal toll "$(toll)" "[[$y],${#shared[@]},0]"
	for i in "${shared[@]}"; do dd if="$old" of="$new" bs=1M skip="$i" seek="$i" count=1 conv=notrunc status=none; done
	got "$new" /dev/dst/v
	retry 60 node_is v "$x" state in-sync
	dm_heal "n$y" "/dev/d$y"
	before=$(sum "/dev/d$y")
	dstctl node resume v "$y"
	because "$y" rejected "given up for good"
	status_says "dstctl node resolve v $y --discard"
	stop v
	again v "${disks[@]}"
	because "$y" rejected "given up for good"
	equal disk "$(sum "/dev/d$y")" "$before"
	dstctl node resolve v "$y" --discard
	in_sync v 200
	dstctl volume scrub v --wait
	got "$new" /dev/dst/v
}

@test "without a quorum, a rescue lets the running volume go on, and the dead nodes can be removed" {
	over 3 mirror
	dies 1 2
	background writes $((13 << 19))
	retry 60 volume_is v state no-quorum
	run -0 dstctl volume assemble v --rescue
	[[ $output == *"No data is old or lost"*"NO OTHER MACHINE"* ]]
	within 5 wait "$background"
	put "$new" /dev/dst/v
	dstctl node remove v 2
	dstctl node replace v 1 "$(disk a 17)"
	in_sync v
	stop v
	again v /dev/a "${disks[0]}"
	got "$new" /dev/dst/v
}

@test "a stripe loses the chunks of its dead disk, and takes a new one" {
	over 3 stripe
	chunk=$(volume_field v chunk)
	dies 1
	not writes "$chunk"
	status_says 'dstctl volume assemble v --rescue --dry-run'
	equal toll "$(toll)" "[[1],0,4]"
	equal ranges "$(dstctl map v --json | jq -c '[.lost_ranges[][]]')" "[$((chunk >> 9)),$((chunk >> 9)),$(((4 << 20) / chunk)),$((3 * chunk >> 9))]"
	eio reads "$chunk"
	reads 0
	dstctl node replace v 1 "$(disk a 17)"
	in_sync v
	eio reads "$chunk"
	dstctl volume clear v
	for ((i = 1; i * chunk < 12 << 20; i += 3)); do dd if=/dev/zero of="$old" bs="$chunk" seek="$i" count=1 conv=notrunc status=none; done
	got "$old" /dev/dst/v
	put "$new" /dev/dst/v
	got "$new" /dev/dst/v
}

@test "an unwritten extent loses nothing" {
	spread
	blkdiscard --force /dev/dst/v
	volume_is v written 0
	dies "$x" "$y"
	equal toll "$(toll)" "[[$x,$y],0,0]"
	within 200 put "$new" /dev/dst/v
	got "$new" /dev/dst/v
}

@test "the last copy of a mirror hangs, and a rescue goes on with the outdated one" {
	over 2 mirror
	dstctl node suspend v 1
	put "$new" /dev/dst/v
	dmsetup suspend --noudevsync --noflush n0
	defer dmsetup resume --noudevsync n0
	background writes 0
	dstctl node resume v 1
	sleep 20
	equal toll "$(within 60 toll)" "[[0],12,0]"
	within 10 wait "$background"
	dd if=/dev/dst/v of="$old" bs=4k count=1 iflag=direct conv=notrunc status=none
	got "$old" /dev/dst/v
}

@test "of two outdated copies the newer one stays, and the other one gets its data" {
	over 3 mirror
	dstctl node suspend v 1
	put "$new" /dev/dst/v
	sleep 2
	dstctl node add v "$(disk w 2)" --witness
	dstctl node suspend v 2
	dd if=/dev/zero of=/dev/dst/v bs=1M count=2 oflag=direct,dsync status=none
	dies 0
	dstctl node resume v 1
	dstctl node resume v 2
	retry 30 would_cost "[[0],12,0]"
	equal toll "$(toll)" "[[0],12,0]"
	got "$new" /dev/dst/v
	retry 200 volume_is v least_copies 2
	dstctl node remove v 0
	in_sync v
	dstctl volume scrub v --wait
	got "$new" /dev/dst/v
}

# half_replaced: node 1 of a pair is a used disk that has got a part of its data, when node 0 dies. $gone are the other extents
half_replaced() {
	over 2 mirror
	dstctl volume set v --resync-limit 256K
	dstctl node suspend v 1
	dstctl node replace v 1 "$(junk a)" --overwrite
	sleep 25
	dies 0
	sleep 30
}
# lost_ones: prints the extents that are lost. They must be some, but not all
lost_ones() { dstctl map v --json | jq -er '[.lost_ranges[] | range(.sector; .sector + .nr_sectors; 2048) / 2048] | select(length > 2 and length < 10) | join(" ")'; }

@test "a new disk is a copy only of what it has got, in a running volume" {
	half_replaced
	dstctl volume assemble v --rescue
	gone=$(lost_ones)
	# shellcheck disable=SC2086 # a list of words
	only_lost $gone
}

@test "a new disk is a copy only of what it has got, after a crash" {
	warning_allow 'the resync of this copy did not end'
	half_replaced
	dstctl volume stop v --force
	again v /dev/a --rescue
	gone=$(lost_ones)
	# shellcheck disable=SC2086 # a list of words
	only_lost $gone
	dstctl volume clear v
	# shellcheck disable=SC2086 # a list of words
	forgets $gone
	got "$old" /dev/dst/v
}

@test "a new disk is a copy of what it has got beyond a place where its resync was stuck" {
	over 3 mirror
	dstctl node add v "$(disk w 2)" --witness
	dies 2
	dm_hole n0 /dev/d0 2048 2048
	dstctl node suspend v 1
	dstctl node replace v 1 "$(junk a)" --overwrite
	sleep 30
	dstctl volume stop v --force
	again v /dev/a /dev/w --rescue
	only_lost 1
}

# half_resynced: node 1 of a pair on used disks has missed all first writes but one. It has got some of them, when node 0 dies
half_resynced() {
	policies mirror
	volume v --size 12M --grace 1 --policy mirror "$(dm_linear n0 "$(junk a)")" "$(junk b)" --overwrite
	patterns 12
	dd if="$old" of=/dev/dst/v bs=1M skip=11 seek=11 oflag=direct status=none
	dstctl node suspend v 1
	put "$new" /dev/dst/v
	dstctl volume set v --resync-limit 256K
	dstctl node resume v 1
	sleep 25
	dies 0
	sleep 30
}
# is_mixed: v begins with some MiB of $new. Zeroes follow, and the last MiB of $old
is_mixed() {
	local i=0
	while cmp -s -n 1M -i $((i << 20)) "$new" /dev/dst/v; do i=$((i + 1)); done
	((i > 2 && i < 10))
	cmp -n $(((11 - i) << 20)) -i $((i << 20)):0 /dev/dst/v /dev/zero
	cmp -i 11M "$old" /dev/dst/v
}

@test "a copy in a resync shows no former contents of its disk, in a running volume" {
	half_resynced
	dstctl volume assemble v --rescue
	is_mixed
}

@test "a copy in a resync shows no former contents of its disk, after it has reconnected" {
	warning_allow 'is down until the node is resumed'
	half_resynced
	dstctl node suspend v 1
	dstctl node resume v 1
	retry 30 would_cost "[[0],12,0]"
	dstctl volume assemble v --rescue
	is_mixed
}

@test "a copy in a resync shows no former contents of its disk, after a crash" {
	warning_allow 'the resync of this copy did not end'
	half_resynced
	dstctl volume stop v --force
	again v /dev/b --rescue
	is_mixed
}

@test "a copy in a resync shows no former contents of its disk, although its inventory can't be read" {
	warning_allow 'the resync of this copy did not end'
	half_resynced
	dstctl volume stop v --force
	dm_linear n1 /dev/b
	dm_hole n1 /dev/b "$INVENTORY_OF_EXTENTS" 1
	equal toll "$(toll /dev/mapper/n1 --dry-run)" "[[0],0,12]"
	dm_hole n1 /dev/b $((INVENTORY_OF_EXTENTS - 1)) 1
	equal toll "$(toll /dev/mapper/n1)" "[[0],12,0]"
	is_mixed
	stop v
}

@test "a copy that can't store its inventory gets no resync, and stays whole" {
	policies mirror
	volume v --size 12M --grace 1 --policy mirror "$(dm_linear n0 "$(junk a)")" "$(dm_linear n1 "$(junk b)")" --overwrite
	patterns 12
	dstctl node suspend v 1
	put "$old" /dev/dst/v
	dstctl volume set v --resync-limit 256K
	dm_hole n1 /dev/b "$INVENTORY_OF_EXTENTS" 1
	dstctl node resume v 1 || :
	sleep 20
	node_is v 1 state failed
	dies 0
	dstctl volume stop v --force
	dm_heal n1 /dev/b
	again v /dev/mapper/n1 --rescue
	cmp -n 12M /dev/dst/v /dev/zero
}

@test "a copy in a resync gets the data of the whole copy that a rescue has chosen" {
	over 3 mirror
	dstctl node add v "$(disk w 2)" --witness
	dstctl node suspend v 1
	dstctl node suspend v 2
	put "$new" /dev/dst/v
	dstctl volume set v --resync-limit 256K
	dstctl node resume v 2
	sleep 25
	dstctl volume set v --resync pause
	dstctl node resume v 1
	dies 0
	retry 90 would_cost "[[0],12,0]"
	dstctl volume assemble v --rescue
	got "$old" /dev/dst/v
	dstctl volume set v --resync-limit none --resync resume
	dstctl node remove v 0
	in_sync v 200
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
}

@test "of the copies that are not whole, each extent takes the one that has most of it" {
	policies mirror
	volume v --size 12M --grace 1 --policy mirror "$(dm_linear n0 "$(junk a)")" "$(junk b)" "$(junk c)" --witness "$(disk w 2)" --overwrite
	patterns 12
	dd if="$old" of=/dev/dst/v bs=1M skip=11 seek=11 oflag=direct status=none
	dstctl node suspend v 1
	dd if="$old" of=/dev/dst/v bs=1M count=11 oflag=direct status=none
	dstctl volume set v --resync-limit 256K
	dstctl node suspend v 2
	dstctl node replace v 2 "$(junk d)" --overwrite
	sleep 36
	dstctl volume set v --resync-limit 64K
	sleep 6
	dstctl node resume v 1
	sleep 12
	dies 0
	sleep 60
	dstctl volume assemble v --rescue
	cmp -n 8M "$old" /dev/dst/v
	cmp -i 11M "$old" /dev/dst/v
	dstctl volume set v --resync-limit none
	dstctl node remove v 0
	dstctl volume rebalance v --wait
	retry 60 status_says HEALTHY
	dstctl volume scrub v --wait
	cmp -n 8M "$old" /dev/dst/v
}

# rewritten: node 1 of a pair is a used disk that never got sector 2051, which was lost. It was away when that was written again
rewritten() {
	over 2 mirror
	dm_hole n0 /dev/d0 2051 1
	dstctl node suspend v 1
	dstctl node replace v 1 "$(junk a)" --overwrite
	in_sync v 90
	volume_is v lost 512
	dstctl node suspend v 1
	dm_heal n0 /dev/d0
	dd if="$old" of=/dev/dst/v bs=512 skip=2051 seek=2051 count=1 oflag=direct status=none
	volume_is v lost 0
}
is_lost_again() {
	volume_is v lost 512
	not dd if=/dev/dst/v of=/dev/null bs=512 skip=2051 count=1 iflag=direct
	cmp -n $((2051 * 512)) "$old" <(dd if=/dev/dst/v bs=$((2051 * 512)) count=1 iflag=direct status=none)
}

@test "a lost sector that was written without the stale copy is lost again after a rescue" {
	rewritten
	dies 0
	dstctl node resume v 1
	retry 30 would_cost "[[0],12,0]"
	dstctl volume assemble v --rescue
	is_lost_again
}

@test "a lost sector is lost again after --degraded, although the stale copy has stored the latest record" {
	warning_allow 'has been outdated since'
	rewritten
	dstctl volume set v --resync pause
	dstctl node resume v 1
	sleep 10
	dstctl volume stop v --force
	again v /dev/a --degraded
	is_lost_again
}

@test "an extent with a sector that its copy lacks is lost if the inventory can't say which" {
	warning_allow 'has been outdated since'
	rewritten
	dstctl volume set v --resync pause
	dstctl node resume v 1
	sleep 10
	dstctl volume stop v --force
	spoil /dev/a $((INVENTORY_OF_EXTENTS - 55))
	equal "toll, with damage after the end of the list" "$(toll /dev/a --dry-run)" "[[0],12,0]"
	spoil /dev/a $((INVENTORY_OF_EXTENTS - 56))
	again v /dev/a --rescue
	only_lost 0 1
}

@test "a rescue prefers a copy in a resync to a new disk" {
	over 3 mirror
	dstctl node add v "$(disk w 2)" --witness
	dstctl volume set v --resync-limit 64K
	dstctl node suspend v 1
	put "$old" /dev/dst/v
	dstctl node resume v 1
	sleep 5
	dstctl node suspend v 2
	dstctl node replace v 2 "$(junk a)" --overwrite
	sleep 5
	dies 0
	retry 60 would_cost "[[0],12,0]"
	equal toll "$(toll)" "[[0],12,0]"
	got "$old" /dev/dst/v
	dstctl volume set v --resync-limit none
	dstctl node remove v 0
	in_sync v 200
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
}

@test "a piece whose first write the stale copy has missed reads as zeroes" {
	policies mirror
	volume v --size 12M --grace 1 --policy mirror "$(dm_linear n0 "$(junk a)")" "$(junk b)" --overwrite
	writes 0
	dstctl node suspend v 1
	writes $((4 << 20))
	dies 0
	dstctl node resume v 1
	sleep 30
	dstctl volume assemble v --rescue
	cmp -n 1M <(dd if=/dev/dst/v bs=1M skip=4 count=1 iflag=direct status=none) /dev/zero
}

@test "the older of two stale copies gives a sector that the newer one can't read" {
	over 3 mirror
	dstctl node add v "$(disk w 2)" --witness
	dstctl node suspend v 1
	dd if="$old" of=/dev/dst/v bs=4k count=1 oflag=direct,dsync status=none
	sleep 2
	dstctl node suspend v 2
	dd if="$old" of=/dev/dst/v bs=4k count=1 oflag=direct,dsync status=none
	dm_hole n2 /dev/d2 $(((1 + 5) << 11)) 8
	dies 0
	dstctl node resume v 1
	dstctl node resume v 2
	retry 30 would_cost "[[0],12,0]"
	dstctl volume assemble v --rescue
	sleep 200
	got "$old" /dev/dst/v
}

@test "the nodes that a rescue has left start again, although they are no majority" {
	over 5 spread
	dies 2 3 4
	retry 60 volume_is v state no-quorum
	dstctl volume assemble v --rescue
	dstctl volume clear v
	within 200 put "$new" /dev/dst/v
	stop v
	refused "quorum|only 1 of" dstctl volume assemble v "${disks[0]}"
	again v "${disks[@]:0:2}"
	got "$new" /dev/dst/v
	stop v
	for i in 2 3 4; do dm_heal "n$i" "/dev/d$i"; done
	again v "${disks[@]}"
	because 2 rejected "given up for good"
	got "$new" /dev/dst/v
}

@test "after a rescue that leaves no majority, a disk can be added once another one is replaced" {
	over 4 spread
	# Healing would take the votes of the abandoned nodes.
	dstctl volume set v --resync pause
	dies 2 3
	dstctl volume stop v --force
	again v "${disks[@]:0:2}" --rescue
	refused "no quorum.*or replace it" dstctl node add v "$(disk a 17)"
	dstctl node replace v 2 /dev/a
	dstctl node add v "$(disk b 17)"
}

@test "linear gives the extents of a dead disk to free room" {
	over 3 linear
	dstctl volume resize v --size 20M
	dstctl node add v "$(disk w 2)" --witness
	dies 0
	not writes 0
	equal toll "$(toll)" "[[0],0,12]"
	dstctl volume clear v
	within 200 put "$new" /dev/dst/v
	got "$new" /dev/dst/v
}

@test "the commands of the status remove the dead nodes" {
	over 6 spread --param heal=1
	for i in 1 2; do
		dies "$i"
		retry 200 node_is v "$i" used 0
	done
	dstctl status v --json | jq -r '.[0].problems[].commands[0]' | bash -e
	retry 30 status_says HEALTHY
	equal nodes "$(dstctl node show v --json | jq length)" 4
}

@test "a dry run names the nodes that it would give up although their disks work" {
	warning_allow 'is only suspended'
	over 2 mirror
	dstctl node suspend v 1
	put "$new" /dev/dst/v
	run -0 dstctl volume assemble v --rescue --dry-run
	[[ $output == *"node 1 is only suspended"*"dstctl node resume v 1"* ]]
	dies 0
	run -1 dstctl volume assemble v --rescue --dry-run
	[[ $output == *"Bring one back"*"dstctl node resume v 1"* ]]
}

@test "a dry run says how to keep the data of a disk that was rolled back" {
	warning_allow 'has the last copy in sync' 'the disk of node .* is rejected'
	mirrored 2 8 --grace 1
	dstctl node suspend v 1
	writes 0
	sleep 20
	dd if=/dev/d0 of="$BATS_TEST_TMPDIR/snapshot" bs=1M iflag=direct status=none
	writes 0
	sleep 8
	unexport_host 0
	dd if="$BATS_TEST_TMPDIR/snapshot" of=/dev/d0 bs=1M oflag=direct status=none
	export_host 0
	dstctl node resume v 1
	retry 20 status_says "old copy"
	sleep 5
	run -0 dstctl volume assemble v --rescue --dry-run
	[[ $output == *"node 0 ("*") is rejected. If it is an old copy"*"stop the volume, and name that disk"* ]]
}

@test "a rescue of a stopped volume warns of a disk that was not named, and of writes that it can't know" {
	policies mirror
	volume v --policy mirror "$(disk a 8)" "$(disk b 8)"
	stop v
	run -0 dstctl volume assemble v /dev/a --rescue --dry-run
	[[ $output == *"/dev/b is a node of volume v, too"*"ALL WRITES SINCE THEN ARE LOST"* ]]
	run -0 dstctl volume assemble v /dev/a /dev/b --rescue --dry-run
	[[ $output != *"too"* && $output != *"ALL WRITES"* ]]
}
