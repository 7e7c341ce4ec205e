#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The initiator against targets that violate the protocol. build/wirepeer --help lists its modes.
load ../lib/helpers
load ../lib/volumes
load ../lib/peers

# Peers address whole disks.
# shellcheck disable=SC2034 # used by the helpers
raw=1

# target MODE [OPTION...]: starts a simulated target on the UNIX socket $sock
target() {
	sock=$BATS_TEST_TMPDIR/$1.sock
	background "$peer" "$@" "$sock" > "$BATS_TEST_TMPDIR/$1"
	retry 5 grep -q listening "$BATS_TEST_TMPDIR/$1"
}
# ended REGEX: true if the first session of v that broke has ended with a reason that matches REGEX
ended() { [[ $(jq -r 'select(.kind == "node" and .new == "reconnecting").reason' "$BATS_TEST_TMPDIR/events" | head -n 1) =~ $1 ]]; }
# watched EXPORT [OPTION...]: creates raw volume v on the simulated target, and records its events. With --no-wait, a request
# fails when its session ends. Otherwise it would be repeated for ever.
watched() {
	[ -z "${watcher-}" ] || kill_wait "$watcher"
	background dstctl events --json > "$BATS_TEST_TMPDIR/events"
	watcher=$background
	volume v --raw --read-only --no-wait "${@:2}" "dst+unix:///$1?socket=$sock"
}
# breaks EXPORT REGEX SECONDS [OPTION...]: creates a volume whose only target misbehaves when sector 4096 is read. Within that
# time the read must fail, and the session must end with a reason that matches REGEX.
breaks() {
	local name=$1 regex=$2 seconds=$3
	shift 3
	watched "$name" "$@"
	dd if=/dev/dst/v of=/dev/null bs=4k skip=1 count=1 iflag=direct status=none
	refused 'Input/output error' at_most "$seconds" dd if=/dev/dst/v of=/dev/null bs=4k skip=512 count=1 iflag=direct status=none
	retry 5 ended "$regex" || { cat "$BATS_TEST_TMPDIR/events"; return 1; }
	stop v
}

@test "a volume works with another implementation of the target" {
	policies linear
	target good
	volume v --policy linear "dst+unix:///e?socket=$sock"
	# This target answers in no time. If fio ends before a worker of io_uring has, the kernel spins, and virtual time stands still.
	verified /dev/dst/v 1 2 --exec_postrun='sleep 0.01 #'
	numbered "$BATS_TEST_TMPDIR/numbers" 2
	put "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
	blkdiscard -z -o 1048576 -l 4096 /dev/dst/v
	zeroes /dev/dst/v 1048576 4096
	# An idle initiator sends PINGs.
	retry 8 grep -q ping "$BATS_TEST_TMPDIR/good"
	stop v
	retry 5 grep -q bye "$BATS_TEST_TMPDIR/good"
	not grep broke "$BATS_TEST_TMPDIR/good"
}

# Guards against: the first connection times out at either end before the last one is established.
@test "the connections of a session are kept alive while the others are opened" {
	policies linear
	target good --conns 2 --bad slow
	volume v --policy linear --connections 2 "dst+unix:///e?socket=$sock"
	equal connections "$(node_field v 0 connections)" 2
	equal "what came first" "$(grep -m 1 -xE 'ping|welcome' "$BATS_TEST_TMPDIR/good")" ping
}

# Guards against: the initiator was told that there is no cache, and does not flush it. A power loss then loses data (R7).
@test "if a disk gets a volatile write cache after WELCOME, the target writes with FUA" {
	local issued=/sys/kernel/tracing/events/block/block_rq_issue/enable
	# durable: prints how many of dd's writes of 64 KiB reach the disk with FUA
	durable() {
		echo > /sys/kernel/tracing/trace
		dd if=/dev/urandom of=/dev/dst/v bs=64k count=4 oflag=direct status=none
		grep -c ' WFS 65536 ' /sys/kernel/tracing/trace || :
	}
	disk a 16 cache=8 > /dev/null
	exported e /dev/a
	policies linear
	echo 1 > $issued
	defer eval "echo 0 > $issued"
	# An initiator that knows of the cache flushes it, so FUA is not needed.
	volume v --policy linear dst://127.0.0.1/e
	equal "writes with FUA" "$(durable)" 0
	stop v
	echo write through > /sys/block/a/queue/write_cache
	dst volume assemble v dst://127.0.0.1/e
	equal "writes with FUA" "$(durable)" 0
	echo write back > /sys/block/a/queue/write_cache
	equal "writes with FUA" "$(durable)" 4 || { cat /sys/kernel/tracing/trace; return 1; }
}

# Guards against: the same. WRITE_ZEROES has no FUA, so the target must write the zeroes.
@test "if a disk gets a volatile write cache after WELCOME, the target writes zeroes as data" {
	export prefilled=1
	local disk cache issued=/sys/kernel/tracing/events/block/block_rq_issue/enable
	# unwritten: prints how many WRITE_ZEROES requests blkdiscard -z causes on the loop device
	unwritten() {
		numbered "$BATS_TEST_TMPDIR/numbers" 1
		put "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
		echo > /sys/kernel/tracing/trace
		blkdiscard -z -l 1048576 /dev/dst/v
		grep -cE ' 7,[0-9]+ (N|WZ)[A-Z]* ' /sys/kernel/tracing/trace || :
		zeroes /dev/dst/v 0 1048576 >&2
	}
	disk below 64 > /dev/null
	mkfs.ext4 -q /dev/below
	mounted /dev/below "$BATS_TEST_TMPDIR/ext4"
	disk=$(loop_disk ext4/a 16M)
	cache=/sys/block/${disk#/dev/}/queue/write_cache
	echo write through > "$cache"
	exported e "$disk"
	policies linear
	volume v --policy linear dst://127.0.0.1/e
	echo 1 > $issued
	defer eval "echo 0 > $issued"
	not equal "WRITE_ZEROES" "$(unwritten)" 0
	echo write back > "$cache"
	equal "WRITE_ZEROES" "$(unwritten)" 0 || { cat /sys/kernel/tracing/trace; return 1; }
}

@test "if the size of a disk is not a multiple of its block size, the export ends at the last whole block" {
	local odd
	odd=$(loop_disk odd 8389120 --sector-size 4096)
	equal sectors "$(sectors "$odd")" 16385
	exported e "$odd"
	policies linear
	volume v --policy linear dst://127.0.0.1/e
	numbered "$BATS_TEST_TMPDIR/numbers" 2
	put "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
	got "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
}

# Protocol: I24
@test "a reply that matches no request ends the session" {
	local fault
	target named --sector 4096
	for fault in unknown-tag free-tag short-reply long-reply wrong-op odd-status pong; do
		breaks $fault 'reply without a request' 5
	done
}

# Protocol: I24
@test "a reply that is not a valid message of the session ends the session" {
	target named --sector 4096
	breaks wrong-epoch 'wrong epoch' 5
	breaks reply-flag 'flag not allowed' 5
	breaks bad-reply-crc 'bad header crc' 5
	breaks noise-reply 'bad magic' 5
}

# Protocol: I24
@test "a target may only send BYE or SUSPENDING without a request; any other message ends the session" {
	target named --sector 4096
	breaks no-reply 'opcode not allowed here' 5
	breaks bye-epoch 'wrong epoch' 5
	breaks bye-sector 'reserved field not zero' 5
	breaks suspending-status 'status in a notice' 5
}

@test "a target can end the session" {
	target named --sector 4096
	breaks bye 'the target closed the session' 5
	breaks close 'closed by the peer|connection lost' 5
}

@test "an I/O error of a target's disk is returned to the application, and the session continues" {
	target eio --sector 4096
	volume v --raw --read-only "dst+unix:///e?socket=$sock"
	not at_most 5 dd if=/dev/dst/v of=/dev/null bs=4k skip=512 count=1 iflag=direct status=none 2> /dev/null
	dd if=/dev/dst/v of=/dev/null bs=4k skip=1 count=1 iflag=direct status=none
	equal outages "$(node_field v 0 outages)" 0
	equal errors "$(node_field v 0 errors)" 1
}

@test "a duplicate reply ends the session" {
	target named --sector 4096
	watched twice
	dd if=/dev/dst/v of=/dev/null bs=4k skip=512 count=1 iflag=direct status=none || :
	retry 5 ended 'reply without a request'
	stop v
}

@test "a request that is never answered ends the session after the I/O timeout" {
	target named --sector 4096
	breaks stall 'a request timed out' 5 --io-timeout 1
}

@test "a reply that arrives too slowly ends the session after the I/O timeout" {
	target named --sector 4096
	breaks trickle '.' 6 --io-timeout 1
}

@test "a target that stops in the middle of a reply ends the session within 17 seconds" {
	target named --sector 4096
	breaks half-reply '.' 17 --io-timeout 1
}

# bats test_tags=latency
@test "a target that becomes silent ends the session after 12 seconds" {
	target named --sector 4096
	breaks dead 'the peer stopped responding' 17
}

@test "a mirror continues when one of its targets violates the protocol after each reconnect" {
	local a fault
	a=$(disk a 64)
	policies mirror
	numbered "$BATS_TEST_TMPDIR/numbers" 4
	target named --sector 4096
	# It gives a wrong reply to the write itself, or to the zeroes before a first write.
	for fault in unknown-tag zeroes-tag; do
		volume v --policy mirror --grace 1 --overwrite "$a" "dst+unix:///$fault?socket=$sock"
		at_most 30 dd if="$BATS_TEST_TMPDIR/numbers" of=/dev/dst/v bs=1M oflag=direct conv=notrunc status=none
		retry 10 volume_is v state degraded
		got "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
		[ $fault = zeroes-tag ] || node_has v 1 errors 1
		equal local "$(node_field v 0 state)" in-sync
		equal errors "$(node_field v 0 errors)" 0
		at_most 30 dstctl volume stop v
	done
}

@test "a forced stop ends at once, even if the target is silent" {
	policies linear
	target named --sector 4096
	volume v --policy linear "dst+unix:///dead?socket=$sock"
	background dd if=/dev/zero of=/dev/dst/v bs=4k seek=256 count=1 oflag=direct status=none
	retry 5 grep -q 'now: dead' "$BATS_TEST_TMPDIR/named"
	refused "volume 'v' is in use" dstctl volume stop v
	at_most 5 dstctl volume stop v --force
	retry 5 has_ended "$background"
}

# Guards against: the stop waits for a handshake that never completes, once for each connection.
@test "a forced stop ends at once while the volume connects to a target that does not answer" {
	modprobe dummy
	policies mirror
	disk b 16 > /dev/null
	disk c 16 > /dev/null
	# The target accepts the connection, but does not answer HELLO.
	exported e /dev/b --listen dst://127.0.0.1:7704
	volume v --policy mirror /dev/c dst://127.0.0.1:7704/e
	dstctl node suspend v 1
	dstctl export remove --force e
	background "$peer" silent 127.0.0.1:7704 > "$BATS_TEST_TMPDIR/silent"
	retry 5 grep -q listening "$BATS_TEST_TMPDIR/silent"
	dstctl node resume v 1
	retry 5 eval 'ss -Htn state established dst 127.0.0.1:7704 | grep -q .'
	at_most 2 dstctl volume stop v --force
	# The target does not answer the TCP SYN.
	ip addr add 10.99.0.2/32 dev lo
	exported e /dev/b --listen dst://10.99.0.2
	volume v --policy mirror --overwrite /dev/c dst://10.99.0.2/e
	dstctl node suspend v 1
	ip addr del 10.99.0.2/32 dev lo
	ip link add void type dummy
	defer ip link del void
	ip link set void arp off up
	ip addr add 10.99.0.1/24 dev void
	dstctl node resume v 1
	retry 5 eval 'ss -Htn state syn-sent dst 10.99.0.2 | grep -q .'
	at_most 2 dstctl volume stop v --force
}

# Guards against: DST takes ESTALE from the file system for the target's message that the volume is fenced, and stops for good.
@test "an ESTALE error of the file system with the target's socket does not fence the volume" {
	export prefilled=1
	warning_allow 'has the last copy in sync'
	local folder=$BATS_TEST_TMPDIR/folder
	requires module fuse
	modprobe fuse
	fails() { [[ $(node_field v 0 reason) = *": can't connect" ]]; }
	mkdir "$folder"
	disk a 16 > /dev/null
	exported e /dev/a --listen "dst+unix:///?socket=$folder/un"
	policies linear
	volume v --policy linear "dst+unix:///e?socket=$folder/un"
	# Mount a FUSE file system in which each file access returns ESTALE.
	background python3 -c '
import ctypes, errno, os, struct, sys
fuse = os.open("/dev/fuse", os.O_RDWR)
how = "fd=%d,rootmode=40000,user_id=0,group_id=0" % fuse
if ctypes.CDLL(None).mount(b"stale", sys.argv[1].encode(), b"fuse", 0, how.encode()):
    sys.exit("not mounted")
print("mounted", flush=True)
while True:
    size, op, unique = struct.unpack_from("IIQ", os.read(fuse, 1 << 18))
    if op == 26:                # INIT
        os.write(fuse, struct.pack("IiQIIIIHHI40x", 80, 0, unique, 7, 31, 0, 0, 0, 0, 4096))
    elif op not in (2, 42):     # FORGET, BATCH_FORGET
        os.write(fuse, struct.pack("IiQ", 16, -errno.ESTALE, unique))' "$folder" > "$BATS_TEST_TMPDIR/out"
	defer eval "umount -l $folder 2> /dev/null || :"
	retry 5 grep -q mounted "$BATS_TEST_TMPDIR/out"
	not stat "$folder/un" 2> "$BATS_TEST_TMPDIR/stat"
	grep -q 'Stale file handle' "$BATS_TEST_TMPDIR/stat"
	dstctl export suspend e --force
	dstctl export resume e
	retry 10 fails
	# umount fails while DST tries to connect, so repeat it.
	retry 10 umount "$folder" 2> /dev/null
	retry 10 node_is v 0 state in-sync
	zeroes /dev/dst/v 0 4096
}

# Protocol: I26
@test "a target of a later release is used, whatever it has in the spare bytes of its WELCOME" {
	target good --bad later
	volume v --raw "dst+unix:///e?socket=$sock"
	dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct status=none
	node_is v 0 release 1.200.0
}
