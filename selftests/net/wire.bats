#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A target against initiators that violate the protocol. build/wirepeer --help lists its modes.
load ../lib/helpers
load ../lib/volumes
load ../lib/peers

# Peers address whole disks.
# shellcheck disable=SC2034 # used by the helpers
raw=1

# on_offer NAME MEGABYTES [OPTION...]: exports a disk as e, on TCP and on the UNIX socket $un
on_offer() {
	local disk
	disk=$(disk "$1" "$2") || return
	shift 2
	un=$BATS_TEST_TMPDIR/un
	exported e "$disk" --listen "dst://$tcp" --listen "dst+unix:///?socket=$un" "$@"
}

rejected() { dstctl export show e --json | jq .rejected; }
rejected_is() { [ "$(rejected)" = "$1" ]; }

# closes MODE...: for each mode, the target must close the TCP connection, and count it as rejected
closes() {
	local mode before
	before=$(rejected)
	for mode; do
		if ! "$peer" --role "${role:-shared}" "$mode" "$tcp" e > "$BATS_TEST_TMPDIR/out"; then
			echo "$mode: not closed, but:"
			cat "$BATS_TEST_TMPDIR/out"
			return 1
		fi
	done
	retry 5 rejected_is $((before + $#)) || { echo "rejected: $(rejected), before: $before, and $# since"; return 1; }
	retry 5 sessions_are e 0
}

@test "a correct initiator in userspace can use an export over TCP and UNIX sockets" {
	on_offer a 8
	says '^welcome .*size=16384 block=512' 0 hello "$tcp" e
	says '^right' 0 roundtrip "$tcp" e
	says '^right' 0 --length 512 --sector 8191 roundtrip "$un" e
	says '^right' 0 --length 1048576 --sector 8192 roundtrip "$un" e
	says '^right' 0 --length 1048576 --sector 2047 roundtrip "$tcp" e
	says '^closed' 0 bye "$tcp" e
	says '^welcome' 0 slow-hello "$tcp" e
	says '^welcome' 0 slow-hello "$un" e
	equal rejected "$(rejected)" 0
	retry 5 sessions_are e 0
}

@test "an invalid header ends the connection" {
	on_offer a 8 --shared
	closes bad-magic bad-crc wrong-version reserved unknown-opcode opcode-zero unknown-flag reply-flag read-fua \
		wrong-epoch no-epoch has-status has-digest welcome reject suspending ping-flag bye-epoch
	says '^right' 0 --role shared roundtrip "$tcp" e
}

@test "a command beyond the end of the export or the granted limits ends the connection" {
	on_offer a 8 --shared
	closes tag-out-of-range tag-huge length-zero length-huge length-over length-odd past-end over-end sector-huge \
		write-over write-past-end flush-range zeroes-over zeroes-past-end zeroes-fua discard-over discard-huge
	says '^right' 0 --role shared roundtrip "$tcp" e
}

@test "a target grants only the features that it knows, and that are wanted" {
	on_offer a 8
	says '^welcome' 0 --role reader hello "$tcp" e
	grep -qx features=0 "$BATS_TEST_TMPDIR/out"
	says '^welcome' 0 --role reader --features 0xffffffff hello "$tcp" e
	grep -qx features=1 "$BATS_TEST_TMPDIR/out"
}

@test "a command that is not aligned to blocks ends the connection" {
	local a
	a=$(disk a 8 blocksize=4096)
	exported e "$a" --shared
	closes unaligned short-block length-odd over-end
	says '^right' 0 --role shared roundtrip "$tcp" e
}

@test "a reader that sends a write is disconnected, and nothing is written" {
	on_offer a 8
	role=reader closes write write-past-end zeroes-past-end discard-huge
	zeroes /dev/a 0 $((8 << 20))
	ns=init dst export remove --force e
	exported e /dev/a --read-only
	role=reader closes write
	says "export 'e' is read-only" 3 --role writer hello "$tcp" e
	zeroes /dev/a 0 $((8 << 20))
}

@test "an invalid HELLO ends the connection" {
	on_offer a 8
	closes hello-bad-crc hello-length hello-huge hello-epoch hello-flags command-first hello-no-version \
		hello-version-order hello-role hello-flag hello-no-instance hello-reader-takeover hello-shared-takeover \
		hello-late-takeover hello-late-probe hello-probe-takeover hello-conn hello-no-conns hello-many-conns hello-session \
		hello-depth hello-request hello-window hello-no-chain hello-long-chain hello-export hello-no-export hello-volume
	says '^welcome' 0 hello "$tcp" e
}

@test "a probe returns the instance number of an export, even while it has a writer, and creates no session" {
	on_offer a 8 --max-sessions 1
	background "$peer" --instance 5 --hold hello "$tcp" e > "$BATS_TEST_TMPDIR/owner"
	local owner=$background
	retry 5 grep -q '^welcome' "$BATS_TEST_TMPDIR/owner"
	instance() { sed -n 's/^instance=//p' "$BATS_TEST_TMPDIR/$1"; }
	session() { dstctl export show e --json | jq -c '.sessions | map(.id)'; }
	session=$(session)
	"$peer" --instance 5 --probe hello "$tcp" e > "$BATS_TEST_TMPDIR/probe"
	grep -q '^welcome' "$BATS_TEST_TMPDIR/probe"
	equal instance "$(instance probe)" "$(instance owner)"
	equal session "$(session)" "$session"
	says "^reject .*no export named 'f' here" 3 --probe hello "$tcp" f
	# A probe can't send commands, and its connection does not stay open.
	says 'no reply .closed.' 1 --probe read "$tcp" e
	says '^closed' 0 --probe --seconds 20 idle "$tcp" e
	kill_wait "$owner"
	retry 5 sessions_are e 0
	background "$peer" --client 00000000-0000-0000-0000-000000000002 --hold hello "$tcp" e > "$BATS_TEST_TMPDIR/other"
	retry 5 grep -q '^welcome' "$BATS_TEST_TMPDIR/other"
	says "^reject status=36 .*already has the maximum of 1 sessions" 3 --probe hello "$tcp" e
	dstctl export suspend e
	says "^reject status=41" 3 --probe hello "$tcp" e
}

@test "a valid HELLO that can't be granted is refused with the reason" {
	on_offer a 8
	says "^reject .*no common protocol version: the target has version 1" 3 future "$tcp" e
	says "^reject .*no export named 'f' here" 3 hello "$tcp" f
	says "^reject .*no such session at export 'e'" 3 --conn 1 --conns 2 --session 4711 hello "$tcp" e
	says "^reject .*export 'e' is not shared" 3 --role shared hello "$un" e
	says '^welcome' 0 hello "$tcp" e
	retry 5 rejected_is 4
}

@test "a connection of another client, instance or role can't join a session" {
	local session
	on_offer a 8 --shared
	background "$peer" --instance 5 --role shared --conns 2 --hold hello "$tcp" e > "$BATS_TEST_TMPDIR/held"
	retry 5 grep -q welcome "$BATS_TEST_TMPDIR/held"
	session=$(sed -n 's/.*session=\([0-9]*\) .*/\1/p' "$BATS_TEST_TMPDIR/held")
	says 'no such session' 3 --instance 5 --role shared --conns 2 --conn 1 --session "$session" \
		--client 00000000-0000-0000-0000-000000000001 hello "$tcp" e
	says 'no such session' 3 --instance 6 --role shared --conns 2 --conn 1 --session "$session" hello "$tcp" e
	says 'no such session' 3 --instance 5 --role reader --conns 2 --conn 1 --session "$session" hello "$tcp" e
	says 'no such session' 3 --instance 5 --role shared --conns 9 --conn 8 --session "$session" hello "$tcp" e
	says '^welcome' 0 --instance 5 --role shared --conns 2 --conn 1 --session "$session" hello "$tcp" e
	# This connection ends, and with it the session.
	retry 5 sessions_are e 0
}

@test "when one connection of a session ends, the others end, too" {
	on_offer a 8
	says '^closed' 0 --conns 2 sibling "$tcp" e
	retry 5 sessions_are e 0
	says '^closed' 0 --conns 2 sibling "$un" e
	retry 5 sessions_are e 0
}

@test "a reused tag, an exceeded window or a second HELLO ends the connection; many PINGs are answered" {
	on_offer a 64 --shared
	closes tag-in-use window hello-twice
	says '^closed' 0 --role shared tag-in-use "$un" e
	says '^closed' 0 --role shared window "$un" e
	says '^right' 0 --role shared ping-flood "$tcp" e
	says '^right' 0 --role shared ping-flood "$un" e
	says '^right' 0 --role shared roundtrip "$tcp" e
}

@test "random data ends the connection" {
	on_offer a 8
	closes garbage
	role=writer closes late-garbage
	says '^closed' 0 garbage "$un" e
	says '^closed' 0 late-garbage "$un" e
	# Send the text with one write. printf would write each line, and get SIGPIPE when the target closes after the first.
	printf 'GET / HTTP/1.1\r\nHost: here\r\nUser-Agent: curl/8.14.1\r\nAccept: */*\r\n\r\n' > "$BATS_TEST_TMPDIR/get"
	cat "$BATS_TEST_TMPDIR/get" > /dev/tcp/127.0.0.1/7700
	retry 5 rejected_is 5
	says '^right' 0 roundtrip "$tcp" e
}

@test "the data of an incomplete message is never written" {
	on_offer a 8
	for at in "$tcp" "$un"; do
		for mode in short-header short-payload; do
			says '^closed' 0 $mode "$at" e
			retry 5 sessions_are e 0
		done
	done
	zeroes /dev/a 0 $((8 << 20))
	equal rejected "$(rejected)" 0
}

@test "initiators that disappear leave nothing behind" {
	on_offer a 64
	for _ in 1 2 3 4 5; do
		retry 5 says '^gone' 0 vanish "$tcp" e
		says '^gone' 0 hello-gone "$tcp" e
		retry 5 says '^gone' 0 vanish "$un" e
	done
	retry 5 sessions_are e 0
	says '^right' 0 roundtrip "$tcp" e
}

@test "a silent connection is closed after 5 seconds in the handshake, and after 12 seconds in a session" {
	local start=$SECONDS pids=()
	on_offer a 8
	says() { "$peer" --seconds 30 "$@" > "$BATS_TEST_TMPDIR/out-$1-${2##*/}"; }
	says silent "$tcp" e & pids+=($!)
	says half-hello "$tcp" e & pids+=($!)
	says silent "$un" e & pids+=($!)
	says half-hello "$un" e & pids+=($!)
	says idle "$tcp" e & pids+=($!)
	wait "${pids[@]:0:4}"
	[ $((SECONDS - start)) -ge 4 ]
	[ $((SECONDS - start)) -le 10 ]
	retry 5 rejected_is 4
	wait "${pids[4]}"
	[ $((SECONDS - start)) -ge 11 ]
	[ $((SECONDS - start)) -le 20 ]
	retry 5 sessions_are e 0
}

@test "the number of silent connections is limited, and they do not block other initiators for long" {
	local start=$SECONDS
	on_offer a 8
	background python3 -c '
import socket, sys, time
socks = []
for n in range(300):
    try:
        socks.append(socket.create_connection(("127.0.0.1", 7700)))
    except ConnectionResetError:    # one too many
        pass
print("connected", flush=True)
time.sleep(600)' > "$BATS_TEST_TMPDIR/out"
	retry 10 grep -q connected "$BATS_TEST_TMPDIR/out"
	retry 5 eval '[ "$(rejected)" -ge 44 ]'
	retry 10 says '^right' 0 roundtrip "$tcp" e
	[ $((SECONDS - start)) -le 15 ]
}

@test "a failed read returns no data" {
	dm_error bad 16384 > /dev/null
	exported e /dev/mapper/bad
	# A writer that leaves without BYE keeps the next one out, until the target has noticed that.
	says 'read tag=5 status=1 length=0' 0 --role reader read "$tcp" e
	says 'read tag=5 status=1 length=0' 0 --role reader --length 1048576 read "$tcp" e
	equal rejected "$(rejected)" 0
}

@test "export remove sends BYE to the initiators, and closes their connections" {
	on_offer a 8
	background "$peer" idle "$tcp" e > "$BATS_TEST_TMPDIR/out"
	retry 5 sessions_are e 1
	dstctl export remove --force e
	retry 5 grep -q closed "$BATS_TEST_TMPDIR/out"
	grep -q 'bye .*status=39' "$BATS_TEST_TMPDIR/out"
}

@test "export remove deletes the UNIX socket, and its path can be used again" {
	on_offer a 8
	[ -S "$un" ]
	dstctl export remove --force e
	not [ -e "$un" ]
	exported e /dev/a --listen "dst+unix:///?socket=$un"
	says '^right' 0 roundtrip "$un" e
	# A file that another program has created at this path is not deleted.
	rm "$un"
	echo other > "$un"
	dstctl export remove --force e
	equal "what is there" "$(cat "$un")" other
}

@test "the target survives thousands of mutated messages" {
	local seed
	on_offer a 8
	for seed in 1 2 3; do
		says '^welcome' 0 --seed $seed --count 300 storm "$tcp" e
	done
	says '^welcome' 0 --seed 4 --count 300 storm "$un" e
	[ "$(rejected)" -gt 50 ]
	retry 5 sessions_are e 0
	says '^right' 0 roundtrip "$tcp" e
}

@test "hostile initiators do not disturb another initiator of the same export" {
	local fio
	warning_allow 'is shared'
	on_offer a 64 --shared
	volume v --raw --same-machine --shared dst://"$tcp"/e
	verified /dev/dst/v 1 16 > "$BATS_TEST_TMPDIR/verified" 2>&1 &
	fio=$!
	defer kill_wait $fio
	while kill -0 $fio 2> /dev/null; do
		says '^welcome' 0 --role reader --seed $RANDOM --count 50 storm "$tcp" e
		"$peer" --role reader late-garbage "$un" e > "$BATS_TEST_TMPDIR/out"
		"$peer" --role shared window "$tcp" e > "$BATS_TEST_TMPDIR/out"
	done
	wait $fio || { cat "$BATS_TEST_TMPDIR/verified"; return 1; }
	equal outages "$(node_field v 0 outages)" 0
}

slab_objects() { awk '/^kmalloc-(1k|2k|4k|8k) / { n += $2 } END { print n }' /proc/slabinfo; }
minus_free_kb() { echo $((-$(free_kb))); }
# grown_less NUMBER BEFORE COMMAND: true if the number that COMMAND prints has grown by less than NUMBER since BEFORE
grown_less() { [ $(($($3) - $2)) -lt "$1" ]; }
free_kb() { sync; echo 3 > /proc/sys/vm/drop_caches; awk '/^MemFree/ { print $2 }' /proc/meminfo; }

# bats test_tags=kernel
@test "hostile connections cause no memory leak" {
	local slab free
	on_offer a 8 --shared
	says '^welcome' 0 --role shared --seed 1 --count 100 storm "$tcp" e
	retry 5 sessions_are e 0
	slab=$(slab_objects) free=$(free_kb)
	says '^welcome' 0 --role shared --seed 2 --count 400 storm "$tcp" e
	retry 5 sessions_are e 0
	# At least 100 sessions with a reserve of 1 MiB each were created and ended.
	grep -q 'connections=[1-9][0-9][0-9]' "$BATS_TEST_TMPDIR/out"
	# With kmemleak, the kernel keeps freed memory for a while.
	if [ ! -e /sys/kernel/debug/kmemleak ]; then
		retry 10 grown_less 80 "$slab" slab_objects
		retry 10 grown_less 32768 $((-free)) minus_free_kb
	fi
	dstctl export remove --force e
	module_unload
	module_load
}
