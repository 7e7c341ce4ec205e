#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The extent map on the disks: damage to its two sides, crashes while it is written, and witnesses. All volumes begin with
# unwritten extents of 1 MiB, so each first write makes a new map.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

# mapped DISK JQ-FILTER: prints a part of what superdump says about the map
mapped() { "$superdump" --map "$1" | jq -cr "$2"; }
both_valid() { [ "$(mapped "$1" '[.sides[].valid]')" = '[true,true]' ]; }
# side_sector SIDE [GRANULE]: prints where that part of the map begins
side_sector() { echo $((1576 + 32 * $1 + 64 * ${2:-0})); }
# damage_side DISK SIDE...: overwrites the first entries of these sides. The disk must not be in use.
damage_side() {
	local side
	for side in "${@:2}"; do
		dd if=/dev/zero of="$1" bs=512 count=1 seek="$(side_sector "$side")" oflag=direct conv=notrunc status=none
	done
}
# rewrite DISK CODE: runs Perl code for the offset $super of each superblock in the first MiB, $area. Then corrects their checksums.
rewrite() {
	perl -e '
		my ($disk, $code) = @ARGV;
		open(my $fd, "+<:raw", $disk) or die("$disk: $!\n");
		sub crc {
			my $crc = 0xffffffff;
			for my $byte (unpack("C*", shift)) {
				$crc ^= $byte;
				$crc = $crc >> 1 ^ ($crc & 1) * 0x82f63b78 for 1 .. 8;
			}
			return pack("V", $crc ^ 0xffffffff);
		}
		sysread($fd, my $area, 1 << 20) == 1 << 20 or die("$disk: $!\n");
		for my $super (0, 65536) {
			eval($code) // die($@);
			substr($area, $super + 16, 4) = pack("V", 0);
			substr($area, $super + 16, 4) = crc(substr($area, $super, unpack("V", substr($area, $super + 12, 4))));
		}
		sysseek($fd, 0, 0) and syswrite($fd, $area) == 1 << 20 and close($fd) or die("$disk: $!\n");
	' "$@"
	blockdev --flushbufs "$1"
}
# forge DISK WORD VALUE: changes a word of 32 bits on both sides, and corrects all checksums. The map must fit into a granule.
forge() {
	rewrite "$1" "substr(\$area, \$_ * 512 + 4 * $2, 4) = pack('V', $3) for 1576, 1608;
		substr(\$area, \$super + 1236, 4) = crc(substr(\$area, 1576 * 512, $("$superdump" "$1" | jq '.super | 4 * .extents * (2 + .width)')))"
}
# forge_super DISK OFFSET VALUE: changes 32 bits of the superblocks
forge_super() { rewrite "$1" "substr(\$area, \$super + $2, 4) = pack('V', $3)"; }
# written POLICY DISK...: creates volume v over these new disks, writes $old at 5 MiB, and stops it
written() {
	local name disks=()
	policies "$1"
	for name in "${@:2}"; do disks+=("$(disk "$name" 16)"); done
	patterns 1
	volume v --policy "$1" "${disks[@]}"
	put "$old" /dev/dst/v 5
	stop v
}
# as_written: v has $old at 5 MiB, and zeroes before it
as_written() { got "$old" /dev/dst/v 5 && zeroes /dev/dst/v 0 5M; }
# first_write_in WINDOW: begins to write $new at 9 MiB, and waits until the commit of its map is in that window
first_write_in() {
	window "$1"
	background put "$new" /dev/dst/v 9
	defer let_go
	in_window
}

# ---- damage

@test "both sides get the latest map soon, so either one may go bad, and is repaired" {
	local side
	written linear a
	for side in 0 1; do
		damage_side /dev/a $side
		equal "side $side" "$(mapped /dev/a ".sides[$side].why")" "bad crc"
		again v /dev/a
		as_written
		retry 5 both_valid /dev/a
		stop v
	done
	again v /dev/a
	put "$new" /dev/dst/v 9
	retry 5 both_valid /dev/a
	equal unwritten "$(mapped /dev/a '[.extents[4, 5, 9].unwritten]')" '[true,false,false]'
}

@test "a node with two damaged sides gets the map from another one, and stays in sync" {
	written mirror a b
	damage_side /dev/a 0 1
	refused "extent map of node 0 is damaged: bad crc" dstctl volume recover v /dev/a --force-quorum --accept-data-loss
	again v /dev/a /dev/b
	works 0
	as_written
	retry 5 both_valid /dev/a
	stop v
	recovered v /dev/a
	as_written
}

@test "without any intact map, an assembly is refused, and writes nothing" {
	local before
	written mirror a b
	dd if=/dev/b of="$BATS_TEST_TMPDIR/good" bs=1M count=1 iflag=direct status=none
	damage_side /dev/a 0 1
	damage_side /dev/b 0 1
	before=$(sum /dev/a; sum /dev/b)
	refused "extent map of node [01] is damaged: bad crc" dstctl volume assemble v /dev/a /dev/b
	refused "extent map of node 0 is damaged: bad crc" dstctl volume recover v /dev/a --force-quorum --accept-data-loss
	equal disks "$(sum /dev/a; sum /dev/b)" "$before"
	raw=1 put "$BATS_TEST_TMPDIR/good" /dev/b
	again v /dev/a /dev/b
	as_written
}

# Guards against: the latest record is used with an older map, and acknowledged writes read as zeroes.
@test "an older map does not stand in for the damaged one of the latest record" {
	written mirror a b c
	again v /dev/a /dev/b
	put "$new" /dev/dst/v 9
	stop v
	damage_side /dev/a 0 1
	damage_side /dev/b 0 1
	refused "extent map of node [01] is damaged" dstctl volume assemble v /dev/a /dev/b /dev/c
	recovered v /dev/c
	as_written
	zeroes /dev/dst/v 9M 1M
}

@test "a map with a right crc is refused if a slot is outside its node, or is used twice" {
	written linear a
	forge /dev/a 2 15
	refused "extent map of node 0 is damaged: a slot is outside its node" dstctl volume assemble v /dev/a
	forge /dev/a 2 5
	refused "extent map of node 0 is damaged: a slot is used twice" dstctl volume assemble v /dev/a
	forge /dev/a 2 $((1 << 24))
	refused "extent map of node 0 is damaged: invalid holders" dstctl volume assemble v /dev/a
	forge /dev/a 2 0
	forge /dev/a 0 2
	refused "extent map of node 0 is damaged: a subextent is outside its extent" dstctl volume assemble v /dev/a
	forge /dev/a 0 0
	forge /dev/a 1 128
	refused "extent map of node 0 is damaged: unknown flag" dstctl volume assemble v /dev/a
	forge /dev/a 1 256
	refused "extent map of node 0 is damaged: a holder has a shard" dstctl volume assemble v /dev/a
	forge /dev/a 1 0
	again v /dev/a
	as_written
}

# Guards against: the larger map of the second disk is read into the memory for that of the first.
@test "a dry run of a recovery survives a disk that hangs after its superblock, beside an image from before a shrink" {
	requires module simdisk
	modprobe simdisk
	policies mirror
	for n in 0 1 2; do mib=3100 sim_disk $n; done
	volume v --policy mirror /dev/sim{0,1} --witness /dev/sim2 --size 3G --max-size 4G
	sim 1 save
	dstctl volume resize v --size 8M --shrink --accept-data-loss
	stop v
	sim 1 restore
	sim 2 blank
	sim 0 hang 3 512
	defer sim 0 hang 0
	dstctl volume recover v /dev/sim{0,1}
}

# Guards against: that disk is never left out, and wins one attempt after the other.
@test "an assembly ends if the latest record calls its own disk abandoned, and its map is damaged" {
	written mirror a b
	forge_super /dev/a 184 1000 # the generation
	forge_super /dev/a 1236 0 # the crc of the map
	forge_super /dev/a 1744 64 # the flags of node 0
	timeout -s KILL 20 dstctl volume recover v /dev/a /dev/b --force-quorum --accept-data-loss
	as_written
}

@test "a superblock that claims more extents than fit into the memory is refused" {
	requires module simdisk # that kernel has 1 GiB
	written linear a
	forge_super /dev/a 144 0
	forge_super /dev/a 148 8 # 16 TiB
	forge_super /dev/a 156 $((1 << 21)) # the start of the data
	forge_super /dev/a 1232 $((1 << 24)) # the extents
	refused "the volume on /dev/.* needs 1[0-9]{3} MiB of available memory" dstctl volume assemble v /dev/a
}

@test "a map is read although each side has an unreadable sector" {
	local device first second
	policies linear
	patterns 1
	device=$(loop_disk a 3G)
	dm_linear flaw "$device" > /dev/null
	volume v --policy linear --max-size 4G /dev/mapper/flaw
	put "$old" /dev/dst/v 5
	# The entry of this extent is in the second granule.
	put "$new" /dev/dst/v 1500
	stop v
	first=$(side_sector 0) second=$(side_sector 1 1)
	dm_table flaw "$(printf '%s\n' "0 $first linear $device 0" "$first 1 error" \
		"$((first + 1)) $((second - first - 1)) linear $device $((first + 1))" "$second 1 error" \
		"$((second + 1)) $(($(sectors "$device") - second - 1)) linear $device $((second + 1))")"
	equal sides "$(mapped /dev/mapper/flaw '[.sides[].why]')" '["unreadable","unreadable"]'
	again v /dev/mapper/flaw
	as_written
	got "$new" /dev/dst/v 1500
	stop v
	raw=1 dm_hole flaw "$device" "$first" 64
	refused "extent map of node 0 is damaged: it can't be read" dstctl volume assemble v /dev/mapper/flaw
}

# Guards against: a superblock names a side that has not got the map.
@test "a node that can't store a new map fails, and keeps its old one" {
	written mirror a b
	dm_linear flaw /dev/a > /dev/null
	again v /dev/mapper/flaw /dev/b
	raw=1 dm_hole flaw /dev/a "$(side_sector "$(mapped /dev/a '1 - .side')")" 1
	put "$new" /dev/dst/v 9
	because 0 failed "superblock|map"
	got "$new" /dev/dst/v 9
	stop v
	equal "the map of node 0" "$(mapped /dev/a '[.sides[.side].valid, .extents[9].unwritten]')" '[true,true]'
	dm_heal flaw /dev/a
	again v /dev/mapper/flaw /dev/b
	in_sync v
	stopped_equal /dev/a /dev/b
	equal "the map of node 0" "$(mapped /dev/a .extents)" "$(mapped /dev/b .extents)"
}

# ---- crashes

# Guards against: the new map overwrites the side that the old superblock names.
@test "a crash between a new map and its superblock leaves the old map" {
	local n
	mirrored 2 16
	patterns 1
	put "$old" /dev/dst/v 5
	for n in 0 1; do retry 5 both_valid /dev/d$n; done
	fault super_sectors 1
	first_write_in commit_after_ms
	cut_and_crash
	for n in 0 1; do
		equal "node $n" "$(mapped /dev/d$n '[.sides[.side, 1 - .side].valid, .extents[9].unwritten]')" '[true,false,true]'
	done
	again v --takeover "${where[@]}"
	as_written
	zeroes /dev/dst/v 9M 1M
	for n in 0 1; do retry 5 both_valid /dev/d$n; done
	put "$new" /dev/dst/v 9
	got "$new" /dev/dst/v 9
}

# ---- witnesses

@test "if only the witness has stored the latest map, an assembly takes it from there" {
	local n witness
	witness=$(disk w 4)
	mirrored 2 16 --witness "$witness"
	patterns 1
	put "$old" /dev/dst/v 5
	first_write_in commit_before_ms
	for n in 0 1; do cut_host $n; done
	let_go
	retry 30 eval '[ "$(mapped "$witness" ".extents[9].unwritten")" = false ]'
	dstctl volume stop v --force
	for n in 0 1; do
		heal_host $n
		equal "unwritten on node $n" "$(mapped /dev/d$n '.extents[9].unwritten')" true
	done
	again v --takeover "${where[@]}" "$witness"
	as_written
	zeroes /dev/dst/v 9M 1M
	for n in 0 1; do equal "unwritten on node $n" "$(mapped /dev/d$n '.extents[9].unwritten')" false; done
}

@test "the map of a witness stands in for the damaged ones of all copies" {
	local witness
	witness=$(disk w 4)
	mirrored 2 16 --witness "$witness"
	patterns 1
	put "$old" /dev/dst/v 5
	stop v
	damage_side /dev/d0 0 1
	damage_side /dev/d1 0 1
	again v "${where[@]}" "$witness"
	as_written
	retry 5 both_valid /dev/d0
}

# 100 GiB have a map of 2000 KiB, and its two sides end after 4 MiB.
# bats test_tags=slow
@test "a volume does not grow until its witness has room for the larger map" {
	local a b w size
	policies mirror
	patterns 1
	a=$(loop_disk a 128M) b=$(loop_disk b 128M) w=$(loop_disk w 3M)
	volume v --policy mirror --max-size 1T "$a" "$b" --witness "$w"
	put "$old" /dev/dst/v 5
	size=$(sectors /dev/dst/v)
	enlarge "$a" 101G
	enlarge "$b" 101G
	refused "witness 2 is too small for the extent map: it needs 6 MiB" dstctl volume resize v --size 100G
	equal size "$(sectors /dev/dst/v)" "$size"
	works 2
	enlarge "$w" 6M
	dstctl volume resize v --size 100G
	put "$new" /dev/dst/v 102399
	retry 5 both_valid "$w"
	stop v
	enlarge "$w" 3M
	again v "$a" "$b" "$w"
	because 2 rejected "too small|smaller"
	as_written
	got "$new" /dev/dst/v 102399
}

# ---- volume recover

# Guards against: the outdated node serves old data of the extents that another node has in sync.
@test "a recovery takes an outdated copy of only those extents that have no other one" {
	local name extent from
	policies spread
	for name in a b c; do disk $name 16 > /dev/null; done
	volume v --policy spread --param copies=2 --size 6M /dev/a /dev/b /dev/c
	patterns 6
	put "$old" /dev/dst/v
	stop v
	again v /dev/b /dev/c
	put "$new" /dev/dst/v
	stop v
	mapfile -t from < <(mapped /dev/c '.extents[].nodes | if index(2) then "new" else "old" end')
	equal "kinds of extents" "$(mapped /dev/c '[.extents[].nodes] | unique')" '[[0,1],[0,2],[1,2]]'
	for extent in {0..5}; do
		dd if="${!from[extent]}" bs=1M skip="$extent" count=1 status=none
	done > "$BATS_TEST_TMPDIR/wanted"
	refused "volume recover" dstctl volume assemble v /dev/a /dev/c
	refused "To recover without it, list only the other nodes" dstctl volume recover v /dev/a "$(dm_error gone "$(sectors /dev/b)")" /dev/c
	recovered v /dev/a /dev/c > "$BATS_TEST_TMPDIR/said"
	grep "^Old: up to 2M" "$BATS_TEST_TMPDIR/said"
	got "$BATS_TEST_TMPDIR/wanted" /dev/dst/v
	stop v
	equal abandoned "$("$superdump" /dev/a | jq -c '[.super.nodes[].abandoned]')" '[false,true,false]'
	again v /dev/a /dev/b /dev/c
	because 1 rejected "has abandoned it"
	dstctl node resolve v 1 --accept-data-loss
	retry 30 works 1
	dstctl volume rebalance v
	in_sync v
	got "$BATS_TEST_TMPDIR/wanted" /dev/dst/v
}
