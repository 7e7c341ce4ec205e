#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Another machine takes a volume over: the old writer is fenced, and its lease ends.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

peer=$BATS_TEST_DIRNAME/../build/wirepeer

other=00000000-0000-0000-0000-000000000002

# bats test_tags=quick,R5
@test "a node that another volume uses is only taken with --takeover, which fences that volume" {
	policies linear
	disk b 16 > /dev/null
	exported b /dev/b
	volume v --policy linear dst://127.0.0.1/b
	stop v
	local before
	before=$(sum /dev/b)
	background "$peer" --seconds 100 --client $other --instance 9 watch 127.0.0.1:7700 b > "$BATS_TEST_TMPDIR/peer"
	retry 5 sessions_are b 1
	refused "busy: volume 'wirepeer' uses it as writer.* --takeover fences" dstctl volume assemble v dst://127.0.0.1/b
	equal "what is on it" "$(sum /dev/b)" "$before"
	again v --takeover dst://127.0.0.1/b
	writes 0
	reads 0
	retry 5 grep -q "^bye .*status=40" "$BATS_TEST_TMPDIR/peer"
}

# Protocol: I12
@test "a machine that is cut off reads no old data after a takeover" {
	policies mirror
	echo 1 > /sys/kernel/debug/dst/machines
	defer eval 'echo 0 > /sys/kernel/debug/dst/machines'
	far
	for name in a b w; do disk $name 16 > /dev/null; done
	remote b /dev/b
	remote w /dev/w
	# With these timeouts the volume notices the cut much later than its lease ends.
	volume v --policy mirror --io-timeout 60 --grace 60 /dev/a "dst://$far/b" --witness "dst://$far/w"
	in_sync v
	patterns 1
	put "$old" /dev/dst0 3
	cut_link far init
	ns=far again v --takeover export:b export:w
	put "$new" /dev/dst1 3
	background dd if=/dev/dst0 of="$BATS_TEST_TMPDIR/read" bs=1M skip=3 count=1 iflag=direct
	sleep 2
	dstctl volume stop v --force
	wait "$background" || :
	[ ! -s "$BATS_TEST_TMPDIR/read" ]
}

# two_machines: v runs here on the local export a, with the copy b and the witness w on far. $a is the address of a for far.
two_machines() {
	policies mirror
	echo 1 > /sys/kernel/debug/dst/machines
	defer eval 'echo 0 > /sys/kernel/debug/dst/machines'
	far
	for name in a b w; do disk $name 16 > /dev/null; done
	exported a /dev/a --listen "dst://$(address init far)"
	a=dst://$(address init far)/a
	remote b /dev/b
	remote w /dev/w
	volume v --policy mirror export:a "dst://$far/b" --witness "dst://$far/w"
	quiet v
}

@test "a volume that was taken over fails its I/O, lets go of its disks, and does not recover by itself" {
	two_machines
	ns=far dst volume assemble v --takeover "$a" export:b export:w
	retry 10 volume_is v state fenced
	eio dd if=/dev/dst0 of=/dev/null count=1 iflag=direct
	refused "fenced" dstctl volume wait v --until up --timeout 5
	ns=far stop v
	sleep 10
	volume_is v state fenced
	sessions_are a 0
}

# Protocol: I20
@test "an old primary that returns ends, and the new one gets its disk" {
	two_machines
	cut_link far init
	sleep 15
	background dd if=/dev/zero of=/dev/dst0 count=1 oflag=direct
	ns=far again v "$a" export:b export:w
	heal
	ns=far in_sync v 30
	retry 10 volume_is v state fenced
	not wait "$background"
}

@test "an old writer that holds a node does not keep an assembly out" {
	two_machines
	cut_link far init
	sleep 15
	ns=far dst volume assemble v export:b export:w
	ns=far stop v
	# The old primary still can't reach the others, so it learns nothing.
	in_ns far nft 'table inet half { chain i { type filter hook input priority 0; iifname "to-init" tcp dport 7700 drop; }; }'
	heal
	ns=far again v "$a" export:b export:w
	ns=far in_sync v 30
}

@test "a takeover that ends before its first record leaves the primary running" {
	two_machines
	for name in b w; do
		in_ns far "$peer" --client $other --instance 9 --takeover hello "$far:7700" $name | grep '^welcome'
	done
	at_most 5 dd if=/dev/zero of=/dev/dst0 count=1 oflag=direct
	# This one has ended both sessions and stored its promise. It dies while it waits for the lease.
	dst export set a --allow 127.0.0.1
	background eval 'ns=far dst volume assemble v --takeover export:b export:w'
	sleep 2
	in_ns far dstctl export remove --force w
	if wait "$background"; then return 1; fi
	remote w /dev/w
	in_sync v 40
	at_most 5 dd if=/dev/zero of=/dev/dst0 count=1 oflag=direct
}

# faulty_minority COMMAND...: a takeover of three copies must succeed, although the command has spoiled the third, "flaw"
faulty_minority() {
	warning_allow 'the superblock could be written to only 2 of 3 nodes'
	local begin
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	dm_linear flaw /dev/c > /dev/null
	exported a /dev/a
	exported b /dev/b
	[[ $third == /* ]] || exported c /dev/mapper/flaw
	volume v --policy mirror dst://127.0.0.1/a dst://127.0.0.1/b "$third"
	patterns 1
	put "$old" /dev/dst/v 3
	quiet v
	dstctl volume stop v --force
	"$@"
	begin=$SECONDS
	again v --takeover dst://127.0.0.1/a dst://127.0.0.1/b "$third"
	[ $((SECONDS - begin)) -lt 20 ]
	got "$old" /dev/dst/v 3
	write_within 15 5
}
third=dst://127.0.0.1/c
fails_writes() { modprobe dm_flakey && dm_table flaw "0 $(sectors /dev/c) flakey /dev/c 0 0 1 1 error_writes"; }
delays_writes() { modprobe dm_delay && dm_table flaw "0 $(sectors /dev/c) delay /dev/c 0 0 /dev/c 0 25000"; }
hangs() { dmsetup suspend --noudevsync --noflush --nolockfs flaw && defer dmsetup resume --noudevsync flaw; }
is_read_only() { dstctl export remove c && exported c /dev/mapper/flaw --read-only; }
@test "a node that fails writes blocks no takeover" { faulty_minority fails_writes; }
@test "a node whose writes hang blocks no takeover" { faulty_minority delays_writes; }
@test "a read-only export blocks no takeover" { faulty_minority is_read_only; }
@test "a local disk that hangs blocks no takeover" { third=/dev/mapper/flaw faulty_minority hangs; }

@test "the time of an assembly does not grow with the number of dead nodes" {
	local begin
	mirrored 7 4
	stop v
	for n in 0 1 2; do cut_link h$n init; done
	begin=$SECONDS
	again v "${where[@]}"
	[ $((SECONDS - begin)) -le 7 ]
}

@test "a takeover that fails names the node that has refused it, not the one that is dead" {
	mirrored 3 8
	stop v
	ns=h2 dst export set d2 --allow any=write
	cut_link h0 init
	refused "only 1 of 3 nodes .*write, but not take over" dstctl volume assemble v "${where[@]}" --takeover
}
