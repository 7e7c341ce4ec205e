#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# --data-digest: a network that damages data, and buffers that change while their request is in flight.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/peers

export real_size=1

# single: creates the volume v over the remote disk b
single() {
	policies linear
	far
	remote b "$(disk b 16)"
	volume v --policy linear --data-digest "dst://$far/b"
}
# pattern: creates the file $data, in which all bytes are 0xaa
pattern() {
	data=$BATS_TEST_TMPDIR/data
	head -c 4M /dev/zero | tr '\0' '\252' > "$data"
}
# damaging HOST: the host changes a byte 0xaa to 0xab in its long packets. TCP does not notice that. mended HOST: ends that
damaging() {
	in_ns "$1" nft 'table inet card { chain out { type filter hook output priority 0;
		meta l4proto tcp meta length > 1200 @ih,8000,16 0xaaaa @ih,8000,16 set 0xaaab; }; }'
	defer mended "$1"
}
mended() { in_ns "$1" nft destroy table inet card; }
reason_has() { [[ $(node_field v "$1" reason) == *"$2"* ]]; }
# undisturbed: node 0 has never lost its connection
undisturbed() { equal "digest errors" "$(node_field v 0 digest_errors)" 0 && equal outages "$(node_field v 0 outages)" 0; }

@test "a write that the network damages never reaches the disk, and is sent again" {
	real_size=''
	pair 16 --data-digest --grace 60
	pattern
	damaging init
	background put "$data" /dev/dst/v
	retry 30 node_has v 1 digest_errors 3
	retry 30 reason_has 1 "wrong data digest: a write was damaged"
	kill -0 "$background"
	equal "damaged bytes" "$(dd if=/dev/b bs=1M skip=1 count=4 iflag=direct status=none | tr -d '\0\252' | wc -c)" 0
	dmesg_since | grep "export b: refused a write from .*: wrong data digest"
	mended init
	wait "$background"
	in_sync v
	got "$data" /dev/b
	dstctl status v | grep "wrong data digests: [1-9]"
	dstctl metrics | grep '^dst_node_digest_errors_total{.*node="1".*} [1-9]'
}

# Protocol: I9
@test "a read that the network damages does not complete, and is sent again" {
	single
	pattern
	put "$data" /dev/dst/v
	damaging far
	background dd if=/dev/dst/v of="$data.read" bs=1M count=4 iflag=direct status=none
	retry 30 node_has v 0 digest_errors 3
	retry 30 reason_has 0 "wrong data digest: a read was damaged"
	kill -0 "$background"
	mended far
	wait "$background"
	cmp "$data" "$data.read"
}

@test "a mirror goes on without a node whose link damages each attempt" {
	pair 16 --data-digest --grace 2
	pattern
	damaging init
	at_most 30 dd if="$data" of=/dev/dst/v bs=1M oflag=direct status=none
	got "$data" /dev/dst/v
	mended init
	in_sync v
	got "$data" /dev/b
}

# Guards against: the checksum covers the pages of the process, so that any process can break the session again and again.
# Protocol: I10
@test "a buffer that changes during a write, or that a read fills twice, causes no digest error" {
	single
	numbered "$BATS_TEST_TMPDIR/data" 1
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	slow_link init far delay 20ms
	at_most 60 python3 - <<-'EOF'
	import mmap, os, threading, time
	fd, buf = os.open("/dev/dst/v", os.O_RDWR | os.O_DIRECT), mmap.mmap(-1, 65536)
	assert os.preadv(fd, [buf, buf], 0) == 2 * len(buf)
	writer = threading.Thread(target=lambda: [os.pwrite(fd, buf, 0) for _ in range(4)])
	writer.start()
	while writer.is_alive():
	    buf[:] = os.urandom(len(buf))
	    time.sleep(0.005)
	EOF
	undisturbed
}

@test "with data digests, requests of all sizes arrive intact over TCP and UNIX sockets" {
	local socket=$BATS_TEST_TMPDIR/socket node
	policies linear
	exported e "$(disk a 20)" --listen dst://127.0.0.1 --listen "dst+unix:///?socket=$socket"
	for node in dst://127.0.0.1/e "dst+unix:///e?socket=$socket"; do
		volume v --policy linear --data-digest --overwrite "$node"
		verified /dev/dst/v 2 8
		undisturbed
		stop v
	done
}

@test "assemble and config restore take the option, and a resync passes the check" {
	pair 16
	equal "data digest" "$(volume_field v data_digest)" false
	stop v
	again v --data-digest /dev/a "dst://$far/b"
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	equal "data digest" "$(volume_field v data_digest)" true
	dstctl volume show v | grep "data digest"
	in_sync v
	dstctl node suspend v 1
	dd if=/dev/urandom of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	dstctl node resume v 1
	in_sync v
	equal "digest errors" "$(node_field v 1 digest_errors)" 0
	stopped_equal /dev/a /dev/b
}

@test "a target is refused if it does not grant data digests, or grants them unasked" {
	local socket=$BATS_TEST_TMPDIR/socket features
	policies linear
	for features in 0 1; do
		background "$peer" --features $features good "$socket$features" > "$socket$features.log"
		retry 5 grep -q listening "$socket$features.log"
	done
	refused "has no data digests" dstctl volume create v --policy linear --data-digest "dst+unix:///e?socket=${socket}0"
	refused "feature that was not requested" dstctl volume create v --policy linear "dst+unix:///e?socket=${socket}1"
}

@test "digests are turned on for the connections that exist, and no request fails for that" {
	mirrored 1 16 --no-wait
	history_start /dev/dst/v --offset 8M --size 4M --pause 5
	dstctl volume set v --data-digest on
	dstctl volume set v --data-digest off
	dstctl volume set v --data-digest on
	history_stop
	dstctl volume set v --no-wait off
	pattern
	damaging init
	background put "$data" /dev/dst/v
	retry 30 node_has v 0 digest_errors 1
	mended init
	wait "$background"
	got "$data" /dev/dst/v
}
