#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# "volume recover" gives dead nodes up, says beforehand what that costs, and leaves a volume that runs. Lost extents fail until they are cleared.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/rescue

warning_allow 'copies, and will keep only' 'has been outdated since'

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
	refused "volume v runs.*dstctl volume stop v" dstctl volume recover v
	dies "$x" "$y"
	retry 60 node_is v "$x" last_holder true
	retry 60 volume_is v unavailable $((${#shared[@]} << 20))
	status_says DOWN
	status_says "dstctl volume recover v ${others[*]}$"
	not status_says 'node replace|node remove|--accept-data-loss'
	disk spare 17 > /dev/null
	refused "last current copy.*dstctl status v" dstctl node replace v "$x" /dev/spare --overwrite --accept-data-loss
	refused "last current copy" dstctl node remove v "$y" --accept-data-loss
	dstctl volume stop v --force
	before=$(sum "${others[0]}")
	run -0 --separate-stderr dstctl volume recover v "${others[@]}"
	[[ ${lines[0]} == "Nodes to abandon: $x, $y "* ]]
	equal cost "${lines[1]}" "Lost: up to ${#shared[@]}M have no copy left"
	equal "next step" "${lines[-1]}" "Nothing was changed. To go on, add --accept-data-loss"
	equal disk "$(sum "${others[0]}")" "$before"
	refused "To recover without it, list only the other nodes" dstctl volume recover v "${disks[@]}"
	dm_heal "n$y" "/dev/d$y"
	again v "${disks[@]}"
	got "$old" /dev/dst/v
}

@test "a volume loses only the extents of two dead disks, heals, and fails them until they are cleared" {
	spread
	dies "$x" "$y"
	background reads 0
	reader=$background
	costs "[[$x,$y],0,${#shared[@]}]"
	export told=$BATS_TEST_TMPDIR/alerts
	# shellcheck disable=SC2016 # for the shell of the monitor
	background dstctl monitor --run 'echo $DST_EVENT >> $told'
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
	dstctl volume clear v --accept-data-loss
	refused "has lost no" dstctl volume clear v --accept-data-loss
	run -2 dstctl volume clear v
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
	refused "dstctl volume recover v" dstctl volume assemble v "${others[@]}"
	recovered v "${others[@]}" > "$BATS_TEST_TMPDIR/said"
	grep "Lost: up to ${#shared[@]}" "$BATS_TEST_TMPDIR/said"
	only_lost "${shared[@]}"
	dstctl volume clear v --accept-data-loss
	forgets "${shared[@]}"
	dstctl node replace v "$x" "$(disk a 17)"
	dstctl node replace v "$y" "$(disk b 17)"
	in_sync v 200
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
}

# colocated MIB: like spread, but six disks of that size have the 12 extents. Then $x and $y die, and are given up
colocated() {
	mib=$1 over 6 spread --param spare=0
	x=${on[0]:0:1} y=${on[0]:1:1}
	dies "$x" "$y"
	recover_rest
}

@test "lost extents without room are not cleared, and the commands of the status lead to a healthy volume" {
	colocated 5
	sleep 100
	status_says 'DEGRADED: some data is lost'
	not status_says 'volume clear' > /dev/null
	refused "no node yet.*First replace" dstctl volume clear v --accept-data-loss
	eio writes 0
	status_says "dstctl node replace v $x NEW-DISK"
	dstctl node replace v "$x" "$(disk a 5)"
	dstctl node replace v "$y" "$(disk b 5)"
	retry 30 status_says 'dstctl volume clear v'
	dstctl volume clear v --accept-data-loss
	within 10 put "$new" /dev/dst/v
	retry 100 status_says HEALTHY
	not status_says "can't move"
	retry 70 eval 'dstctl status v --json | jq -e ".[0].problems == []" > /dev/null' || { dstctl status v; false; }
	got "$new" /dev/dst/v
}

@test "lost extents get nodes before healing copies any data" {
	over 6 spread
	dstctl volume set v --resync-limit 64K
	dies "${on[11]:0:1}" "${on[11]:1:1}"
	recover_rest
	dstctl volume clear v --accept-data-loss
	within 5 writes $((11 << 20))
	volume_is v least_copies 1
}

@test "an extent goes back to its outdated copy, and the node that was given up does not return by itself" {
	spread
	dstctl node suspend v "$x"
	put "$new" /dev/dst/v
	dies "$y"
	dstctl node resume v "$x"
	sleep 30
	costs "[[$y],${#shared[@]},0]"
	for i in "${shared[@]}"; do dd if="$old" of="$new" bs=1M skip="$i" seek="$i" count=1 conv=notrunc status=none; done
	got "$new" /dev/dst/v
	retry 60 node_is v "$x" state in-sync
	dm_heal "n$y" "/dev/d$y"
	before=$(sum "/dev/d$y")
	stop v
	again v "${disks[@]}"
	because "$y" rejected "has abandoned it"
	status_says "dstctl node resolve v $y --accept-data-loss"
	equal disk "$(sum "/dev/d$y")" "$before"
	dstctl node resolve v "$y" --accept-data-loss
	in_sync v 200
	dstctl volume scrub v --wait
	got "$new" /dev/dst/v
}

@test "a forced quorum needs its own option, and a node without writes of its own rejoins by itself" {
	over 3 mirror
	dies 1 2
	background writes $((13 << 19))
	retry 60 volume_is v state no-quorum
	dstctl volume stop v --force
	run -0 dstctl volume recover v "${disks[0]}"
	[[ $output == *"To bring one back"*"No data becomes old or lost"*"MUST BE OFF"*"--accept-data-loss --force-quorum" ]]
	refused "old primary is off, and add --force-quorum" dstctl volume recover v "${disks[0]}" --accept-data-loss
	recovered v "${disks[@]}"
	put "$new" /dev/dst/v
	retry 20 state_is 1 failed
	dm_heal n1 /dev/d1
	dstctl node resume v 1
	retry 60 works 1
	dstctl node remove v 2
	stop v
	again v "${disks[@]:0:2}"
	got "$new" /dev/dst/v
}

@test "without nodes, a recovery asks all that it can find" {
	policies mirror
	hosts 3 16
	volume v --policy mirror --grace 1 "$(disk a 16)" "${where[@]}"
	stop v
	cut_host 0
	cut_host 1
	dstctl volume recover v --json | jq -e '.absent == [1, 2] and .no_quorum and (.abandons | not)'
	recovered v
	works 3
	heal_host 0
	retry 60 works 1
}

@test "a stripe loses the chunks of its dead disk, and takes a new one" {
	over 3 stripe
	chunk=$(volume_field v chunk)
	dies 1
	not writes "$chunk"
	status_says 'dstctl volume recover v'
	costs "[[1],0,4]"
	equal ranges "$(dstctl map v --json | jq -c '[.lost_ranges[][]]')" "[$((chunk >> 9)),$((chunk >> 9)),$(((4 << 20) / chunk)),$((3 * chunk >> 9))]"
	eio reads "$chunk"
	reads 0
	dstctl node replace v 1 "$(disk a 17)"
	in_sync v
	eio reads "$chunk"
	dstctl volume clear v --accept-data-loss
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
	costs "[[$x,$y],0,0]"
	within 200 put "$new" /dev/dst/v
	got "$new" /dev/dst/v
}

@test "the last copy of a mirror hangs, and a recovery goes on with the outdated one" {
	over 2 mirror
	dstctl node suspend v 1
	put "$new" /dev/dst/v
	dmsetup suspend --noudevsync --noflush n0
	defer dmsetup resume --noudevsync n0
	background writes 0
	dstctl node resume v 1
	sleep 20
	within 60 dstctl volume stop v --force
	costs "[[0],12,0]" /dev/mapper/n1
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
	sleep 30
	costs "[[0],12,0]"
	got "$new" /dev/dst/v
	retry 200 volume_is v least_copies 2
	dstctl node remove v 0
	in_sync v
	dstctl volume scrub v --wait
	got "$new" /dev/dst/v
}

# half_replaced: node 1 of a pair is a used disk that has got a part of its data, when node 0 dies
half_replaced() {
	over 2 mirror
	dstctl volume set v --resync-limit 256K
	dstctl node suspend v 1
	dstctl node replace v 1 "$(junk a)" --overwrite
	sleep 25
	dies 0
	sleep 30
}

@test "a new disk counts for nothing until its first resync has ended, but node salvage copies it" {
	warning_allow 'its chunks may be old, or garbage'
	half_replaced
	dstctl volume stop v --force
	dstctl volume recover v /dev/a | grep "node salvage"
	dstctl node salvage /dev/a "$BATS_TEST_TMPDIR/image"
	cmp -n 2M "$old" "$BATS_TEST_TMPDIR/image"
	costs "[[0],0,12]" /dev/a
	only_lost {0..11}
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

@test "the dry run says that a copy in a resync may show the former contents of its disk" {
	half_resynced
	dstctl volume stop v --force
	dstctl volume recover v /dev/b | grep "^Mixed: up to 12M.*former contents"
	costs "[[0],12,0]" /dev/b
	cmp -n 2M "$new" /dev/dst/v
	cmp -i 11M "$old" /dev/dst/v
}

@test "a copy in a resync gets the data of the whole copy that a recovery has chosen" {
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
	sleep 30
	recover_rest
	got "$old" /dev/dst/v
	dstctl volume set v --resync-limit none --resync resume
	dstctl node remove v 0
	in_sync v 200
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
}

@test "a recovery prefers a copy in a resync to a new disk" {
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
	sleep 30
	costs "[[0],12,0]"
	got "$old" /dev/dst/v
	dstctl volume set v --resync-limit none
	dstctl node remove v 0
	in_sync v 200
	dstctl volume scrub v --wait
	got "$old" /dev/dst/v
}

@test "a subextent whose first write the stale copy has missed reads as zeroes" {
	policies mirror
	volume v --size 12M --grace 1 --policy mirror "$(dm_linear n0 "$(junk a)")" "$(junk b)" --overwrite
	writes 0
	dstctl node suspend v 1
	writes $((4 << 20))
	dies 0
	recover_rest
	dd if=/dev/dst/v bs=1M skip=4 count=1 iflag=direct status=none | cmp -n 1M - /dev/zero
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
	sleep 30
	recover_rest
	sleep 200
	got "$old" /dev/dst/v
}

@test "the nodes that a recovery has left start again, although they are no majority" {
	over 5 spread
	dies 2 3 4
	retry 60 volume_is v state no-quorum
	recover_rest
	dstctl volume clear v --accept-data-loss
	within 200 put "$new" /dev/dst/v
	stop v
	refused "quorum|only 1 of" dstctl volume assemble v "${disks[0]}"
	again v "${disks[@]:0:2}"
	got "$new" /dev/dst/v
	stop v
	for i in 2 3 4; do dm_heal "n$i" "/dev/d$i"; done
	again v "${disks[@]}"
	because 2 rejected "has abandoned it"
	got "$new" /dev/dst/v
}

@test "linear gives the extents of a dead disk to free room" {
	over 3 linear
	dstctl volume resize v --size 20M
	dstctl node add v "$(disk w 2)" --witness
	dies 0
	not writes 0
	costs "[[0],0,12]"
	dstctl volume clear v --accept-data-loss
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

@test "a recovery of a stopped volume warns of a disk that was not named, and of writes that it can't know" {
	policies mirror
	volume v --policy mirror "$(disk a 8)" "$(disk b 8)"
	stop v
	run -0 dstctl volume recover v /dev/a
	[[ $output == *"/dev/b is a node of volume v, too"*"ALL WRITES SINCE THEN ARE LOST"* ]]
	run -0 dstctl volume recover v /dev/a /dev/b
	[[ $output != *"too"* && $output != *"ALL WRITES"* ]]
}
