#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Sectors that no copy can read cost only themselves.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export BATS_TEST_TIMEOUT=900

# rebuild SECTOR NUMBER [OPTION]: the second disk of v is replaced by c, while these sectors of the first one can't be read
rebuild() {
	policies mirror
	for name in a b c; do disk $name 8 > /dev/null; done
	volume v --policy mirror "$(dm_linear flaw /dev/a)" /dev/b
	patterns 4
	put "$old" /dev/dst/v
	quiet v
	dm_hole flaw /dev/a "$1" "$2"
	dstctl node suspend v 1
	dstctl node replace v 1 /dev/c "${@:3}"
}
sector() { dd if=/dev/dst/v bs=512 skip="$1" count=1 iflag=direct status=none; }

# These disks exist only in virtual time. Their bad sectors can be written. sim N VERB...: see selftests/sim/disk/simdisk.c
sim() { echo "$*" > /sys/module/simdisk/parameters/command; }
# spoil N SECTOR NUMBER: disk N can't read these sectors of the volume
spoil() { sim "$1" bad $((2048 + $2)) "$3"; }
# behind [CACHE]: v is a mirror of the disks 0 and 1, which have $mib MiB, and has $old. Node 1 is suspended.
# With checksums=off, its old version of a lost sector does not count
behind() {
	requires module simdisk
	modprobe simdisk
	policies mirror
	for nr in 0 1; do
		sim "$nr" add $((${mib:-12} * 2048)) "${1:-0}"
		defer sim "$nr" remove
		sim "$nr" delay 100 100
	done
	volume v --policy mirror --checksums "${checksums:-on}" /dev/sim0 /dev/sim1
	patterns 8
	put "$old" /dev/dst/v
	in_sync v
	quiet v
	dstctl node suspend v 1
}
# lose [CACHE]: like behind, but then both nodes are in sync, and the sectors 800 to 807 are lost
lose() {
	behind "$@"
	changes 0
	spoil 0 800 8
	dstctl node resume v 1
	in_sync v 90
	volume_is v lost 4096
}
# zero SECTOR: writes this sector of v
zero() { timeout 60 dd if=/dev/zero of=/dev/dst/v bs=512 seek="$1" count=1 oflag=direct status=none; }
# changes SECTOR: the same, and the resync must copy all of the first MiB
changes() { dd if="$old" of=/dev/dst/v bs=1M count=1 oflag=direct status=none && zero "$1"; }

@test "a resync passes a bad sector, which fails reads on each copy until it is written" {
	rebuild 2051 2
	in_sync v 90
	volume_is v lost 1024
	status_says "The first 1024 bytes of them begin at sector 2051"
	# The record that calls node 1 in sync follows in a moment.
	sleep 0.5
	dm_fail flaw
	dstctl volume stop v --force
	recovered v /dev/c
	for nr in 2051 2052; do not sector $nr; done
	for nr in 2050 2053; do cmp <(sector $nr) <(dd if="$old" bs=512 skip=$nr count=1 status=none); done
	dd if="$old" of=/dev/dst/v bs=512 skip=2051 seek=2051 count=1 oflag=direct status=none
	# The write was acknowledged, so a crash must not bring the entry back.
	dstctl volume stop v --force
	again v /dev/c
	volume_is v lost 512
	sector 2051 > /dev/null
	eval "$(dstctl status v | grep -o 'dstctl volume clear.*')"
	volume_is v lost 0
	zeroes=$(sector 2052 | tr -d '\0')
	[ -z "$zeroes" ]
}

@test "a disk that fails for half a minute loses no sector" {
	rebuild 2051 2
	sleep 30
	dm_heal flaw /dev/a
	in_sync v
	got "$old" /dev/dst/v
}

@test "a resync passes a scratch of 2 MiB, and a scrub gets it back when the disk can read it again" {
	rebuild 2048 4096
	in_sync v 300
	volume_is v lost $((2 << 20))
	status_says "The first 2097152 bytes of them begin at sector 2048"
	status_says "node 0 may still have"
	for nr in 2048 4000 6143; do not sector $nr; done
	for nr in 2047 6144; do cmp <(sector $nr) <(dd if="$old" bs=512 skip=$nr count=1 status=none); done
	dm_heal flaw /dev/a
	dstctl volume scrub v
	retry 60 volume_is v lost 0
	got "$old" /dev/dst/v
	legs_equal v /dev/a /dev/c
}

# A cache can have the metadata of a disk that is dead.
@test "a disk that can read nothing of a MiB, and fails all writes, loses no sector" {
	behind
	changes 0
	spoil 0 0 2048
	dstctl node resume v 1
	sleep 10
	sim 0 fail 2
	sleep 120
	volume_is v lost 0
	sim 0 fail 0
	sim 0 mend 0
	in_sync v
}

@test "a disk that fails all reads but for a moment loses no sector" {
	behind
	put "$new" /dev/dst/v
	sim 0 delay 1000 1000
	dstctl node resume v 1
	sim 0 fail 1
	sleep 70
	sim 0 fail 0
	sleep 0.02
	sim 0 fail 1
	sleep 30
	volume_is v lost 0
	sim 0 fail 0
	in_sync v
	got "$new" /dev/dst/v
}

@test "the search for bad sectors on a slow disk lets writes through, and ends" {
	behind
	changes 0
	spoil 0 8 512
	sim 0 delay 50000 50000
	dstctl node resume v 1
	sleep 70
	within 10 zero 0
	not volume_is v lost 0
	sim 0 delay 100 100
	in_sync v
	volume_is v lost $((512 * 512))
}

# scattered NUMBER: like behind, but node 1 has missed all, and disk 0 can't read so many sectors, 32 KiB apart
scattered() {
	local nr
	mib=54 behind
	patterns 50
	put "$new" /dev/dst/v
	for ((nr = 1; nr <= $1; nr++)); do spoil 0 $((nr * 64)) 1; done
	dstctl node resume v 1
}

# bats test_tags=slow
@test "a resync passes as many places as the list has. Further ones wait until some are written" {
	scattered 1025
	sleep 300
	volume_is v lost $((1024 * 512))
	node_is v 1 state syncing
	status_says "That list is full"
	zero 64
	in_sync v
	volume_is v lost $((1024 * 512))
	stop v
	again v /dev/sim0 /dev/sim1
	volume_is v lost $((1024 * 512))
	for nr in 128 $((1025 * 64)); do not sector $nr; done
	cmp <(sector 129) <(dd if="$new" bs=512 skip=129 count=1 status=none)
}

# bats test_tags=slow
@test "a full list of lost sectors leaves room for 54 nodes" {
	scattered 1024
	in_sync v 300
	for nr in {2..54}; do disk "w$nr" 2 > /dev/null; done
	defer _volume_gone v init
	for nr in {2..53}; do dstctl node add v "/dev/w$nr" --witness; done
	refused "no room for another node" dstctl node add v /dev/w54 --witness
	for nr in {1..7}; do zero $((nr * 64)); done
	dstctl node add v /dev/w54 --witness
}

@test "lost sectors on a disk with slow errors do not hold up other work" {
	behind
	changes 0
	spoil 0 800 1024
	dstctl node resume v 1
	in_sync v 120
	sim 0 retry 2000
	sim 2 add $((12 * 2048)) 0
	defer sim 2 remove
	defer _volume_gone v init
	dstctl volume set v --resync resume
	sleep 5
	dstctl node add v /dev/sim2
	in_sync v 30
}

@test "a write to a lost sector fails if the last copy can't flush it, and the sector stays lost" {
	checksums=off lose 1
	dstctl node suspend v 1
	sim 0 fail 4
	within 10 not zero 800
	sim 0 fail 0
	sleep 10
	not sector 800
	zero 800
	volume_is v lost 3584
}

@test "a last copy with a bad sector is not down, but one that fails its heartbeats is" {
	behind
	changes 0
	spoil 0 800 8
	dstctl node resume v 1
	sleep 20
	node_is v 0 failing false
	not status_says 'DOWN|volume recover'
	sim 0 fail 3
	retry 60 status_says 'DOWN: its last copy does not work'
	status_says 'dstctl volume recover v /dev/sim1$'
	sim 0 fail 0
}

@test "a resync and a scrub leave a lost sector of the other copy alone, and never serve it" {
	checksums=off lose
	dstctl volume scrub v --repair --source 0 --accept-data-loss --wait || true
	volume_is v scrub_errors 0
	volume_is v repaired 0
	cmp <(dd if=/dev/sim1 bs=4k skip=356 count=1 iflag=direct status=none) <(dd if="$old" bs=4k skip=100 count=1 status=none)
	not sector 800
}

@test "lost sectors come back when the source can read them again" {
	rebuild 2051 2
	in_sync v 90
	volume_is v lost 1024
	dm_heal flaw /dev/a
	dstctl volume scrub v
	retry 10 volume_is v lost 0
	got "$old" /dev/dst/v
	legs_equal v /dev/a /dev/c
}

@test "lost sectors come back with a copy that has missed nothing" {
	behind
	for nr in 2 3; do
		sim $nr add $((12 * 2048)) 0
		defer sim $nr remove
	done
	defer _volume_gone v init
	dstctl node resume v 1
	dstctl node add v /dev/sim2
	in_sync v
	quiet v
	spoil 0 14400 8
	dstctl volume set v --resync pause
	dstctl node suspend v 2
	dstctl node replace v 2 /dev/sim3
	retry 10 node_is v 2 state syncing
	dstctl node suspend v 1
	dstctl volume set v --resync resume
	retry 120 node_is v 2 state in-sync
	volume_is v lost 4096
	dstctl node resume v 1
	retry 30 volume_is v lost 0
	got "$old" /dev/dst/v
	legs_equal v /dev/sim0 /dev/sim1 /dev/sim3
}

@test "all lost sectors are listed, and a scrub does not hide them" {
	checksums=off behind
	changes 0
	spoil 0 60 10
	spoil 0 1001 1
	dstctl node resume v 1
	in_sync v 90
	status_says "'dstctl map' lists all"
	equal list "$(dstctl map v | grep ^lost | xargs)" "lost sectors 60 to 69 lost sectors 1001 to 1001"
	run dstctl volume scrub v --wait
	[ "$status" != 0 ]
	[[ $output = *"compared, some data can't be read"*"are still lost"* ]]
}

@test "a replacement that has lost a sector does not just say done" {
	rebuild 2051 2 --wait > "$BATS_TEST_TMPDIR/said"
	tail -n 1 "$BATS_TEST_TMPDIR/said" | grep "^v: ended, but SOME DATA CAN'T BE READ"
}

@test "a scrub says that it has found sectors that no copy can read" {
	behind
	dstctl node resume v 1
	in_sync v
	for nr in 0 1; do spoil $nr 800 8; done
	refused "compared, some data can't be read" dstctl volume scrub v --wait
}

@test "a move takes a bad sector from another copy, and repairs it" {
	behind
	policies spread
	sim 2 add $((12 * 2048)) 0
	defer sim 2 remove
	defer _volume_gone v init
	dstctl node resume v 1
	in_sync v
	dstctl volume policy v spread --param spare=0
	dstctl volume set v --resync pause
	dstctl node add v /dev/sim2
	spoil 0 800 8
	dstctl node remove v 1
	dstctl volume set v --resync resume
	in_sync v
	volume_is v lost 0
	got "$old" /dev/sim0
	dstctl node suspend v 0
	got "$old" /dev/dst/v
}
