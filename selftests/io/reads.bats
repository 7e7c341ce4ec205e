#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Which copy serves a read: the fastest one, with samples of the others, and with hedges if it is late.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/policies

# three POLICY [OPTION...]: creates v with the data $old on the disks a, b and c. Those in $remote are exports.
three() {
	local name nodes=()
	policies "$1"
	for name in a b c; do
		disk "raw-$name" 6 > /dev/null
		nodes+=("$(dm_linear $name "/dev/raw-$name")")
		[[ ${remote-bc} = *$name* ]] || continue
		exported $name /dev/mapper/$name
		nodes[-1]=dst://127.0.0.1/$name
	done
	volume v --policy "$@" "${nodes[@]}"
	patterns 2
	put "$old" /dev/dst/v
	quiet v
}
# pace DISK MS: reads of that disk take so long
pace() { dm_table "$1" "0 12288 delay /dev/raw-$1 0 $2 /dev/raw-$1 0 0"; }
# late COUNT [KIB [PAUSE]]: reads v so often, PAUSE ms apart, and prints how many reads took more than 10 ms. Each must have the
# data $old, and nothing may write to its buffer afterwards.
late() {
	python3 -S - "$old" "$1" "${2:-4}" "${3:-1}" <<-'P'
	import mmap, os, sys, time
	data, (count, size, pause) = open(sys.argv[1], 'rb').read(), map(int, sys.argv[2:])
	fd, size, buffers, late = os.open('/dev/dst/v', os.O_RDONLY | os.O_DIRECT), size << 10, [], 0
	for n in range(count):
	    at, buffer, began = n * size % len(data), mmap.mmap(-1, size), time.monotonic()
	    os.preadv(fd, [buffer], at)
	    late += time.monotonic() - began > 0.01
	    assert buffer[:] == data[at:at + size], 'wrong data'
	    buffer[:] = bytes(size)
	    buffers.append(buffer)
	    time.sleep(pause / 1000)
	time.sleep(0.5)
	assert not any(buffer[:] != bytes(size) for buffer in buffers), 'a late answer has changed a buffer'
	print(late)
	P
}
hedged() { dstctl node show v --json | jq 'map(.hedged) | add'; }

# bats test_tags=latency
@test "reads leave a slow local disk, no reader waits for a sample, and they return when it is fast" {
	local before
	three mirror --param hedge=0
	equal healthy "$(late 20)" 0
	[ "$(node_field v 0 reads)" -ge 20 ]
	[ "$(node_field v 1 reads)" -le 3 ]
	pace a 50
	[ "$(late 100)" -le 3 ]
	before=$(node_field v 0 reads)
	equal "with samples" "$(late 100 4 50)" 0
	node_has v 0 reads $((before + 3))
	pace a 0
	before=$(node_field v 0 reads)
	equal "fast again" "$(late 100 4 20)" 0
	node_has v 0 reads $((before + 50))
	equal hedged "$(hedged)" 0
}

# bats test_tags=latency,slow
@test "by default reads are hedged after a late one, and not for ever" {
	three mirror
	late 5
	pace a 100
	equal "late reads" "$(late 50)" 1
	node_has v 0 hedged 1
	dstctl status v | grep 'late and hedged: [1-9]'
	dstctl metrics | grep '^dst_node_hedged_reads_total{.*node="0".*} [1-9]'
	pace a 0
	sleep 2
	fio --name=many --filename=/dev/dst/v --direct=1 --rw=read --bs=1M --size=2M --loops=240 --thread > /dev/null
	pace a 100
	equal "late reads, much later" "$(late 50)" 1
}

# bats test_tags=latency
@test "hedge: no read waits for two late copies, local or remote, and the losers leave the buffer alone" {
	remote=c
	three mirror --param hedge=1000
	late 5
	pace a 100
	pace b 100
	equal "late local disks" "$(late 4 1024)" 0
	node_has v 0 hedged 1
	node_has v 1 hedged 1
	pace b 0
	pace c 100
	equal "a late export" "$(late 20)" 0
	node_has v 2 hedged 1
	refused "hedge must be from 0 to 1000000" dstctl volume policy v mirror --param hedge=1000001
}

# bats test_tags=latency
@test "hedge: a read does not wait for a local disk that hangs, and the volume can stop" {
	three spread --param copies=3 --param hedge=1000
	dmsetup suspend --noudevsync --noflush --nolockfs a
	defer dmsetup resume --noudevsync a
	equal "late reads" "$(late 20)" 0
	retry 30 node_is v 0 state outdated
	at_most 10 dstctl volume stop v
}

# bats test_tags=latency
@test "hedge: a read that fails goes to another copy at once, and fails if no copy has the sector" {
	three mirror --param hedge=1000000
	dm_hole a /dev/raw-a 0 8
	equal "late reads" "$(late 1)" 0
	retry 20 node_is v 0 state failed
	dm_hole b /dev/raw-b 64 8
	dm_hole c /dev/raw-c 64 8
	eio dd if=/dev/dst/v of=/dev/null bs=4k skip=8 count=1 iflag=direct
}

# Guards against: the error of one attempt and the lost connection of the other add up to a failed read.
@test "hedge: a read waits for a copy that reconnects, if the other one has a bad sector" {
	policies mirror
	far
	remote b "$(disk b 6 completion_nsec=200000000)"
	disk raw-a 6 > /dev/null
	dm_linear bad /dev/raw-a > /dev/null
	volume v --policy mirror --param hedge=1000 "$(dm_linear a /dev/mapper/bad)" "dst://$far/b"
	patterns 1
	put "$old" /dev/dst/v
	quiet v
	# The error must come after the connection has broken.
	dm_hole bad /dev/raw-a 64 8
	dm_table a "0 12288 delay /dev/mapper/bad 0 400 /dev/mapper/bad 0 0"
	dd if=/dev/dst/v of="$BATS_TEST_TMPDIR/got" bs=4k skip=8 count=1 iflag=direct 3>&- &
	sleep 0.1
	kill_connections init 7700
	wait $!
	cmp -n 4096 -i 32768:0 "$old" "$BATS_TEST_TMPDIR/got"
}

@test "hedge: reads of io_uring that the local disk must split stay there" {
	export prefilled=1
	policies mirror
	exported b "$(disk b 6 completion_nsec=5000000)"
	volume v --policy mirror --param hedge=20000 "$(disk a 6 max_sectors=128)" dst://127.0.0.1/b
	writes 0 1024
	quiet v
	fio --name=r --filename=/dev/dst/v --direct=1 --ioengine=io_uring --thread --bs=256k --size=1M --loops=25 > /dev/null
	node_has v 0 reads 95
	node_is v 0 errors 0
}

@test "hedge: the reads that have lost do not pile up behind a slow link" {
	policies mirror
	far
	remote b "$(disk b 6)"
	volume v --policy mirror --param hedge=1000 "$(disk a 6 completion_nsec=2000000 max_sectors=2048)" "dst://$far/b"
	patterns 2
	put "$old" /dev/dst/v
	quiet v
	slow_link far init delay 5ms rate 100mbit limit 100000
	fio --name=r --filename=/dev/dst/v --direct=1 --thread --bs=1M --size=2M --loops=50 > /dev/null
	node_has v 0 hedged 4
	[ "$(node_field v 1 in_flight)" -le 8 ]
}

@test "samples of a very slow disk do not keep its extents from moving" {
	three spread --size 3M
	pace a 2500
	background fio --name=r --filename=/dev/dst/v --direct=1 --thread --size=2M --rw=randread --rate_iops=10 --time_based \
		--runtime=70 --output=/dev/null
	sleep 20
	dstctl node remove v 0
	retry 45 volume_is v nr_nodes 2
}
