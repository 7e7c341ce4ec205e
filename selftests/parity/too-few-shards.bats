#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# More failures than parities: "volume recover", and "node salvage".
# shellcheck disable=SC2046,SC2154 # except prints several words; the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity

export BATS_TEST_TIMEOUT=3000

# second_failure: node $other has missed a write to block 0, and the other shard of data dies before the resync. So the
# first stripe, with 32 blocks, has only its parity
second_failure() {
	coded 2 1 3
	spare 3
	quiet v
	misses 0 0 0
	sleep 2
	shard 0 1
	sim "$node" off 0
	dstctl volume stop v --force
}
fail_only() { no_wrong "$old" && equal failing "$failing" "$1"; }

@test "a recovery loses only the blocks with too few shards. They fail until they are written" {
	second_failure
	refused "fewer than 2 current shards" dstctl volume assemble v $(except "$node")
	equal lost "$(dstctl volume recover v --json $(except "$node") | jq .lost)" $((32 << 12))
	recovered v $(except "$node")
	fail_only 32
	both 1
	fail_only 31
	power_cut
	again v $(except "$node")
	dstctl node replace v "$node" /dev/sim3
	in_sync v
	status_says "have lost some of their blocks"
	dstctl node suspend v "$other"
	both 17
	fail_only 30
	returns
	dstctl volume clear v --accept-data-loss
	for n in 0 {2..16} {18..31}; do new=/dev/zero set_block "$n" "$old"; done
	fail_only 0
	consistent
}

@test "node salvage takes no marker of a lost block for data" {
	second_failure
	recovered v $(except "$node")
	retry 60 node_is v "$other" state in-sync
	stop v
	equal unreadable "$(dstctl node salvage "/dev/sim$other" "$BATS_TEST_TMPDIR/image" --json | jq .unreadable)" 65536
	cmp -n 65536 /dev/zero "$BATS_TEST_TMPDIR/image"
	warning_allow 'is not in sync, so its chunks'
	again v $(except "$node")
	dstctl node replace v "$node" /dev/sim3
	in_sync v
	stop v
	sim "$node" on
	dstctl node salvage /dev/sim{0..3} "$BATS_TEST_TMPDIR/all"
	cmp -i 65536 -n 65536 "$old" "$BATS_TEST_TMPDIR/all"
}

# half_new: node 1 has died during the resync of a new disk
half_new() {
	coded 2 1 3
	spare 3
	quiet v
	dstctl node suspend v 0
	sim 3 slow 2048 30000 400
	dstctl node replace v 0 /dev/sim3
	sleep 0.5
	sim 1 off 0
	sleep 30
	sim 3 slow 0 0 0
}
@test "a recovery with a new disk in its resync returns no wrong data" {
	half_new
	dstctl volume stop v --force
	recovered v /dev/sim{2,3}
	no_wrong "$old"
}

@test "a recovery mixes no disk that was set back with a newer one" {
	warning_allow 'To keep its data, also name it'
	coded 2 1 3
	quiet v
	sim 1 save
	put "$new" /dev/dst/v
	quiet v
	stop v
	set_back 1
	recovered v /dev/sim{1,2}
	no_wrong "$new"
}

@test "a recovery does not overwrite old disks that have all data of their time" {
	coded 2 1 3
	quiet v
	for n in 0 1; do sim $n save; done
	set_block 0
	sleep 3
	power_cut
	set_back 0 1
	refused "nodes 0-1 are old copies.*ONLY the old ones" dstctl volume assemble v "${disks[@]}"
	refused "ONLY the old ones" dstctl volume recover v --force-quorum --accept-data-loss "${disks[@]}"
	again v /dev/sim{0,1}
	got "$old" /dev/dst/v
}

@test "new parity follows a recovery also after a power cut" {
	coded 2 2 4
	both 0
	power_cut
	for n in 0 1 2 3; do sim $n bad 2048 8192; done
	again v "${disks[@]}"
	sleep 5
	recover_rest --without-journal
	power_cut
	for n in 0 1 2 3; do sim $n mend 0; done
	again v "${disks[@]}"
	gets_healthy
	consistent
	got "$old" /dev/dst/v
}

@test "a wide volume heals after a recovery" {
	coded 2 1 5
	spare 5
	for n in 4 8; do put "$old" /dev/dst/v $n; done
	for n in 0 1; do sim $n off 0; done
	sleep 40
	recover_rest
	no_wrong "$old"
	dstctl node replace v 0 /dev/sim5
	sleep 20
	dstctl node remove v 1
	sleep 20
	dstctl volume clear v --accept-data-loss
	soon 100 put "$new" /dev/dst/v
	gets_healthy
	consistent
	got "$new" /dev/dst/v
}

@test "node salvage copies the chunks that too few disks have" {
	image=$BATS_TEST_TMPDIR/image
	size=4M coded 4 1 5 --no-wait
	sim 0 off 0
	both 0
	sim 1 off 0
	sleep 60
	no_wrong "$old"
	dstctl node salvage /dev/sim{2,3,4} "$image.running"
	dstctl volume stop v --force
	refused "can't start from these.*node salvage" dstctl volume recover v --force-quorum --accept-data-loss /dev/sim{2,3,4}
	echo text > "$BATS_TEST_TMPDIR/other"
	refused "must name a new file" dstctl node salvage /dev/sim2 "$BATS_TEST_TMPDIR/other"
	exported four /dev/sim4
	volume four --raw --read-only dst://127.0.0.1/four
	dstctl node salvage /dev/sim{2,3} /dev/dst/four "$image" --json | jq -e '.unreadable == 0'
	cmp "$image" "$image.running"
	equal missing "$(python3 -Sc "
image, old = open('$image', 'rb').read(), open('$old', 'rb').read()
differ = [at for at in range(0, len(old), 4096) if image[at:at + 4096] != old[at:at + 4096]]
print(len(differ) if all(image[at:at + 4096] == bytes(4096) for at in differ) else 'garbage')")" "$failing"
}

@test "it names a disk that has dropped out, and prefers the chunks of its successor" {
	warning_allow 'is not in sync, so its chunks'
	image=$BATS_TEST_TMPDIR/image
	size=4M coded 2 1 4 --param heal=5
	quiet v
	shard 0 0
	first=$node
	sim "$first" off 0
	retry 400 node_is v "$first" used 0
	put "$new" /dev/dst/v
	stop v
	sim "$first" on
	# shellcheck disable=SC2046 # one word for each disk
	dstctl node salvage $(except "$first") "/dev/sim$first" "$image" 2>&1 | grep "sim$first' is not in sync"
	cmp "$new" "$image"
}

@test "it takes a disk whose resync was cut short" {
	warning_allow 'is not in sync, so its chunks'
	coded 2 1 3
	quiet v
	misses 0 0 600
	put "$old" /dev/dst/v
	sim "$other" slow 2048 30000 2000
	dstctl node resume v "$other"
	sleep 1
	for n in 0 1 2; do [ $n = "$other" ] || sim $n off 0; done
	sleep 5
	sim "$other" slow 0 0 0
	dstctl volume stop v --force
	dstctl node salvage "/dev/sim$other" "$BATS_TEST_TMPDIR/image" 2>&1 | grep "may be old"
	cmp -n 4096 "$old" "$BATS_TEST_TMPDIR/image"
}

# bats test_tags=slow
@test "a recovery loses what its dry run has said, although the journal can't be read" {
	size=20M coded 2 1 6
	patterns 20
	put "$old" /dev/dst/v
	shard 0 0
	gone=("$node")
	shard 0 1
	for n in "${gone[0]}" "$node"; do sim "$n" off 0; done
	sleep 90
	stop_rest
	cost=$(dstctl volume recover v "${rest[@]}" --json | jq .lost)
	recovered v "${rest[@]}"
	no_wrong "$old"
	equal lost $((failing * 4096)) "$cost"
}

@test "without a quorum of disks that can be written, a copy of the bad one brings all back" {
	coded 2 1 3
	spare 3 4
	sim 0 off 0
	both 0
	sleep 40
	sim 1 fail 2
	set_block 1 3>&- 4>&- &
	retry 100 status_says "copy the disk"
	dstctl volume stop v --force
	dd if=/dev/sim1 of=/dev/sim3 bs=1M iflag=direct oflag=direct status=none
	again v /dev/sim{2,3}
	dstctl node replace v 0 /dev/sim4
	consistent
	no_wrong "$old" "$new"
	equal failing "$failing" 0
}

@test "it leaves out bad sectors, and the dry run of a recovery names it" {
	warning_allow 'has missed writes near lost blocks'
	coded 2 1 3
	misses 8 0 0
	spoil_shard 8 1 bad
	restarts
	quiet v
	bad=$node
	misses 8 2 600
	sim "$bad" off 0
	dstctl node resume v "$other"
	sleep 40
	shard 8 0
	stop_rest
	dstctl volume recover v "${rest[@]}" | grep "node salvage"
	sim "$node" bad $((at + 8)) 8
	equal unreadable "$(dstctl node salvage "/dev/sim$node" "$BATS_TEST_TMPDIR/image" --json | jq .unreadable)" 4096
}

@test "with --no-wait, the status says that requests wait for a suspended node" {
	warning_allow 'is down until the node is resumed'
	coded 4 1 5 --no-wait
	dstctl node suspend v 0
	both 0
	dstctl node suspend v 1
	retry 10 status_says "requests for them wait"
	dstctl node resume v 1
}

@test "the dry run of a recovery warns if the last writes can't be replayed" {
	coded 2 1 3
	misses 0 0 16
	shard 0 1
	power_cut
	sim "$node" off 0
	dstctl volume recover v $(except "$node") | grep "^Torn: "
}
