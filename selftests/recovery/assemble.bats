#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Volumes that are assembled after a stop or a crash.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

dump() { "$superdump" "$1" | jq -r "$2"; }

@test "a volume survives one torn superblock, whichever of the two copies it is" {
	local_pair 16
	patterns
	put "$new" /dev/dst/v
	local copy
	for copy in 0 1; do
		stop v
		raw=1 spoil /dev/b $((copy * 65536)) 4096
		equal "good copies" "$(dump /dev/b '[.copies[] | select(.valid)] | length')" 1
		again v /dev/a /dev/b
		quiet v
		got "$new" /dev/dst/v
	done
	stopped_equal /dev/a /dev/b
}

@test "volume assemble names unusable disks, and does not modify them" {
	local_pair 16
	stop v
	disk c 16 > /dev/null
	disk d 16 > /dev/null
	local name
	for name in c d; do dd if=/dev/b of=/dev/$name bs=1M iflag=direct oflag=direct status=none; done
	damage /dev/c
	mkfs.ext4 -q "$(disk e 16)"
	volume w --policy mirror "$(disk f 16)"
	stop w
	for name in a b c d e f; do sum /dev/$name; done > "$BATS_TEST_TMPDIR/before"
	refused "superblock of /dev/c is damaged" dstctl volume assemble v /dev/a /dev/c
	refused "nodes /dev/. and /dev/d are the same disk, or one is a clone" dstctl volume assemble v /dev/a /dev/b /dev/d
	refused "has no DST superblock|only 1 of 2 nodes" dstctl volume assemble v /dev/a /dev/e
	refused "belongs to volume 'w', not to 'v'" dstctl volume assemble v /dev/a /dev/f
	refused "only 1 of 2 nodes are available, and more than half are needed.*volume recover" dstctl volume assemble v /dev/b
	for name in a b c d e f; do sum /dev/$name; done > "$BATS_TEST_TMPDIR/after"
	same_bytes "$BATS_TEST_TMPDIR/before" "$BATS_TEST_TMPDIR/after"
	again v /dev/b /dev/a
}

@test "three nodes assemble in any order; a missing one joins later; with only one, a recovery is needed" {
	policies mirror
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk c 16 > /dev/null
	remote c /dev/c
	volume v --policy mirror /dev/a /dev/b "dst://$far/c"
	patterns
	put "$old" /dev/dst/v
	quiet v
	stop v
	again v "dst://$far/c" /dev/b /dev/a
	dstctl node show v --json | jq -e 'map(.where)[0:2] == ["/dev/a", "/dev/b"]'
	got "$old" /dev/dst/v
	stop v
	unexport c
	again v /dev/b "dst://$far/c" /dev/a --grace 1
	state_is 2 outdated
	put "$new" /dev/dst/v
	remote c /dev/c
	in_sync v
	stop v
	same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"
	same_bytes /dev/a /dev/c "$(data_bytes /dev/a)"
	unexport c
	refused "only 1 of 3 nodes" dstctl volume assemble v /dev/b
	recovered v /dev/b
	got "$new" /dev/dst/v
}

@test "a recovery knows absent exports by their addresses, in any order" {
	policies mirror
	far
	for name in b c; do remote $name "$(disk $name 8)"; done
	volume v --policy mirror "$(disk a 8)" "dst://$far/"{b,c} --same-machine
	stop v
	for name in b c; do unexport $name; done
	recovered v /dev/a "dst://$far/"{c,b}
	for name in b c; do remote $name /dev/$name; done
	in_sync v
}

# A read error in one superblock must not prevent the assembly.
@test "a node whose superblocks can't be read counts as missing when the volume is assembled" {
	policies mirror
	local name
	for name in a b c; do disk $name 16 > /dev/null; done
	dm_linear flaw /dev/c > /dev/null
	volume v --policy mirror /dev/a /dev/b /dev/mapper/flaw
	in_sync v
	stop v
	raw=1 dm_hole flaw /dev/c 0 136
	refused "1 of 3 nodes are available; the superblock of /dev/mapper/flaw is damaged: unreadable sector" \
		dstctl volume assemble v /dev/a /dev/mapper/flaw
	again v /dev/a /dev/b /dev/mapper/flaw
	because 2 rejected "unreadable sector"
	dm_heal flaw /dev/c
	retry 20 works 2
	in_sync v
}

@test "after a crash, DST resyncs only the regions that were being written" {
	local_pair 32
	patterns 1
	put "$new" /dev/dst/v 3
	# Skip the clean shutdown. Then make the copies differ in a dirty region and in a clean one.
	dstctl volume stop v --force
	equal clean "$(dump /dev/a .super.clean)" false
	"$superdump" --bitmap /dev/b | grep -q '^3'
	spoil /dev/b $((3 << 20)) 65536
	spoil /dev/b $((20 << 20)) 65536
	again v /dev/b /dev/a
	for _ in 1 2 3; do got "$new" /dev/dst/v 3; done
	quiet v
	stop v
	got "$new" /dev/b 3
	not same_bytes /dev/a /dev/b "$(data_bytes /dev/a)" > /dev/null
	cmp -i 1M -n $((20 << 20)) /dev/a /dev/b
	equal clean "$(dump /dev/a .super.clean)" true
}

# Guards against: a clean stop records that no write was in flight.
# DST then never compares regions that may differ since the crash (R3).
@test "all regions that may differ after a crash are resynced, even if the volume is stopped meanwhile" {
	local nr
	local_pair 32
	patterns 1
	for nr in 3 5 7; do put "$new" /dev/dst/v $nr; done
	dstctl volume stop v --force
	for nr in 3 5 7; do spoil /dev/b $((nr << 20)) 65536; done
	echo 60000 > /sys/kernel/debug/dst/first_region_ms
	defer eval 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	again v /dev/a /dev/b
	retry 20 _in_window
	# The stop waits for the region that is being compared.
	dstctl volume stop v
	echo 0 > /sys/kernel/debug/dst/first_region_ms
	not same_bytes /dev/a /dev/b "$(data_bytes /dev/a)" > /dev/null
	equal clean "$(dump /dev/a .super.clean)" false
	again v /dev/a /dev/b
	quiet v
	stopped_equal /dev/a /dev/b
	for nr in 3 5 7; do got "$new" /dev/b $nr; done
	equal clean "$(dump /dev/a .super.clean)" true
}

# Guards against: the superblocks say that no node has the data of the failed node, and the volume can't be assembled any more.
@test "an error of a volume without redundancy fails only that request" {
	policies linear
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear flaw /dev/a > /dev/null
	volume v --policy linear /dev/mapper/flaw /dev/b
	patterns 1
	put "$old" /dev/dst/v 20
	put "$old" /dev/dst/v
	dm_fail flaw
	not dd if="$new" of=/dev/dst/v bs=64k count=1 oflag=direct 2> /dev/null
	node_is v 0 failing true
	put "$new" /dev/dst/v 20
	dm_heal flaw /dev/a
	got "$old" /dev/dst/v
	stop v
	again v /dev/mapper/flaw /dev/b
	got "$old" /dev/dst/v
	got "$new" /dev/dst/v 20
	stop v
}

@test "an old copy of a node's disk is not used as a source when the volume is assembled" {
	local_pair 16
	patterns
	put "$old" /dev/dst/v
	stop v
	disk c 16 > /dev/null
	dd if=/dev/b of=/dev/c bs=1M iflag=direct oflag=direct status=none
	again v /dev/a /dev/b
	put "$new" /dev/dst/v
	stop v
	again v /dev/a /dev/c
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	in_sync v
	for _ in 1 2 3; do got "$new" /dev/dst/v; done
	stopped_equal /dev/a /dev/c
}

@test "a policy of the same name that places data elsewhere moves nothing when the volume is assembled" {
	local_pair 16
	patterns 15
	put "$old" /dev/dst/v
	stop v
	dstctl policy unload mirror
	dstctl policy load "$BATS_TEST_DIRNAME/../build/hostile/linear_mirror.bpf.o"
	defer rm /sys/fs/bpf/dst/linear_mirror
	again v /dev/a /dev/b
	status_says "refuses the volume .it wants 1 copies"
	sleep 90
	got "$old" /dev/dst/v
	put "$new" /dev/dst/v
	stop v
	got "$new" /dev/a
	got "$new" /dev/b
}

@test "one disk of a mirror can be mounted read-only without DST" {
	local_pair 32
	local fs=$BATS_TEST_TMPDIR/fs
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$fs"
	numbered "$fs/file" 4
	cp "$fs/file" "$BATS_TEST_TMPDIR/file"
	umount "$fs"
	stop v
	local name before
	for name in a b; do
		before=$(sum /dev/$name)
		blockdev --setro /dev/$name
		copy=$(data_device /dev/$name)
		mounted "$copy" "$fs" -o ro
		same_bytes "$fs/file" "$BATS_TEST_TMPDIR/file"
		umount "$fs"
		e2fsck -fn "$copy" > "$BATS_TEST_TMPDIR/fsck"
		blockdev --setrw /dev/$name
		equal "what is on it" "$(sum /dev/$name)" "$before"
	done
}

@test "the survivor of a pair restarts alone, and the outdated copy can't" {
	pair 16 --grace 1
	patterns 1
	unexport b
	put "$new" /dev/dst/v 3
	dstctl volume stop v --force
	refused "only 1 of 2 nodes" dstctl volume assemble v /dev/b
	again v /dev/a "dst://$far/b"
	got "$new" /dev/dst/v 3
	remote b /dev/b
	in_sync v
	stop v
	got "$new" /dev/b 3
	unexport b
	refused "only 1 of 2 nodes" dstctl volume assemble v /dev/a
}

# promise_most DISK: gives both superblocks the highest promise that is valid
promise_most() {
	perl -e 'open F, "+<", $ARGV[0]; binmode F;
		for $at (0, 65536) {
			sysseek F, $at, 0; sysread F, $s, 65536; $n = unpack "V", substr $s, 12, 4;
			substr($s, 1264, 8) = pack "VV", 0xffffffff, 0x7fffffff; substr($s, 16, 4) = "\0" x 4;
			$c = 0xffffffff;
			for (unpack "C*", substr $s, 0, $n) { $c ^= $_; $c = $c >> 1 ^ ($c & 1 ? 0x82f63b78 : 0) for 1 .. 8 }
			substr($s, 16, 4) = pack "V", $c ^ 0xffffffff; sysseek F, $at, 0; syswrite F, $s;
		}' "$1"
	sync "$1"
}

@test "one wrong disk of three does not keep the volume from starting, and is not modified" {
	local before
	starts_without() {
		before=$(sum /dev/d2)
		again v "${where[@]}"
		because 2 rejected "$1"
		writes 0
		stop v
		equal "the disk" "$(sum /dev/d2)" "$before"
	}
	mirrored 3 8
	stop v
	unexport_host 2
	promise_most /dev/d2
	export_host 2
	starts_without "term too high"
	unexport_host 2
	damage /dev/d2
	export_host 2
	starts_without "its superblock is damaged"
	volume w --policy mirror "${where[2]}" --overwrite
	stop w
	starts_without "belongs to volume w"
	unexport_host 2
	mkfs.ext4 -qF /dev/d2
	export_host 2
	starts_without "not blank|damaged"
}

@test "a disk that is too small, or has larger blocks, is left out of an assembly" {
	local loop
	starts_without() {
		again v "$1" /dev/b /dev/c
		because 0 rejected "$2"
		equal "block size" "$(blockdev --getss /dev/dst/v)" 512
		stop v
	}
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	volume v --policy mirror /dev/a /dev/b /dev/c
	stop v
	loop=$(losetup -f --show --sizelimit 8M /dev/a)
	defer losetup -d "$loop"
	refused "1 of 3 nodes are available; node 0 is too small" dstctl volume assemble v "$loop" /dev/b
	starts_without "$loop" "too small"
	loop=$(losetup -f --show --sector-size 4096 /dev/a)
	defer losetup -d "$loop"
	starts_without "$loop" "larger blocks"
	starts_without "$(disk d 16 blocksize=4096)" "larger blocks"
}

@test "an error does not give a disk the number of another node" {
	policies linear
	volume v --policy linear "$(disk a 8)" "$(disk b 8)" "$(disk c 8)"
	writes 0
	stop v
	refused "node 0 has the only copy; /dev/blank has no DST superblock" \
		dstctl volume assemble v /dev/b /dev/c "$(disk blank 8; dd if=/dev/urandom of=/dev/blank bs=1M count=1 oflag=direct status=none)"
}
