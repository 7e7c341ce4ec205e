#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Tests of the sector-history checker: it must find all kinds of wrong data, and must not report correct data. Each test puts an
# error into a copy of a disk, or into the log of a reader.
load ../lib/helpers

history=$BATS_TEST_DIRNAME/../build/history

setup() {
	common_setup
	cd "$BATS_TEST_TMPDIR" || return
	# Do not use a file here. While a sector in the page cache is written, a reader may get half of it, which no disk does.
	device=$(disk h 16)
	"$history" write "$device" --log one --writes 60 --writers 3 --readers 1 --max 16K --seed 5 --flush-every 7 --fua 5
	cp "$device" before
	cat one > log
	"$history" write "$device" --log log --writes 60 --writers 3 --max 16K --seed 6
	cp "$device" disk
}

check() { "$history" check disk --log log "$@"; }
# found WHAT [OPTION...]: the check must exit with status 1, and report exactly one sector, as WHAT
found() {
	local what=$1 status=0
	shift
	check "$@" > out || status=$?
	cat out
	equal status "$status" 1
	equal violations "$(grep -E '^[0-9]+ sectors ' out)" "1 sectors $what"
}
# copy_sector N FROM TO [M]: copies sector N of FROM to sector M of TO, by default to N
copy_sector() { dd if="$2" of="$3" bs=512 skip="$1" seek="${4:-$1}" count=1 conv=notrunc status=none; }
# both: prints a sector that was written and acknowledged in both runs
both() {
	awk '/^H/ { run++ }
		/^I/ { for (s = $4; s < $4 + $5; s++) { if (run == 1) one[s] = 1; else if (s in one) { print s; exit } } }' log
}
# neither: prints a sector that was not written in any run
neither() {
	awk '/^H/ { end = $6 } /^I/ { for (s = $4; s < $4 + $5; s++) seen[s] = 1 } END { for (s = 0; s < end; s++) if (!(s in seen)) { print s; exit } }' log
}
# unacknowledged RUN: removes all acknowledgements from that run on
unacknowledged() { awk -v from="$1" '/^H/ { run++ } !(/^A/ && run >= from)' log > log.cut && mv log.cut log; }

@test "correct data passes the check, also after another run" {
	check --settle settled
	"$history" check disk --log settled
	"$history" check before --log one --durable flushed
	cp settled log
	"$history" write "$device" --log log --writes 60 --readers 2 --max 16K --seed 7
	"$history" check "$device" --log log --settle again
	"$history" check "$device" --log again
}

@test "a discard allows zeroes, but not in place of a later write, and no older data" {
	local sector
	sector=$(both)
	copy_sector "$sector" /dev/zero disk
	cp log whole
	awk -v s="$sector" '{ print } /^H/ && ++run == 2 { print "D 0 1 " s " 1\nC 0 1" }' whole > log
	found lost
	{ cat whole; echo "D 0 1 $sector 1"; } > log
	check
	copy_sector "$sector" before disk
	found stale
}

@test "a run with discards passes the check, and may use a longer range than the run before" {
	blkdiscard -z "$device"
	"$history" write "$device" --log new --writes 20 --size 1M
	"$history" write "$device" --log new --writes 200 --writers 2 --readers 1 --max 16K --size 4M --discard 1M
	grep -q '^D' new
	"$history" check "$device" --log new
}

@test "a lost write is found: the sector contains zeroes" {
	copy_sector "$(both)" /dev/zero disk
	found lost
}

@test "a stale sector is found, and the message says which write was expected" {
	copy_sector "$(both)" before disk
	found stale
	grep -E '^stale: sector [0-9]+ holds write .*; expected write [0-9]+[.][0-9]+ .* or a later one$' out
}

@test "a torn sector is found" {
	local n
	n=$(both)
	dd if=before of=disk bs=256 skip=$((n * 2)) seek=$((n * 2)) count=1 conv=notrunc status=none
	found torn
}

@test "a misplaced sector is found, in place of written and of unwritten sectors" {
	cp disk good
	copy_sector "$(both)" good disk $(($(both) + 1))
	found misplaced
	cp good disk
	copy_sector "$(both)" good disk "$(neither)"
	found misplaced
}

@test "foreign data is found, in place of written and of unwritten sectors" {
	cp disk good
	copy_sector "$(both)" /dev/urandom disk
	found foreign
	cp good disk
	copy_sector "$(neither)" /dev/urandom disk
	found foreign
	check --base any
	copy_sector "$(both)" /dev/urandom disk
	found foreign --base any
}

@test "a write that was never issued is found" {
	local status=0
	"$history" write disk --log other --writes 60 --max 16K --seed 8
	check || status=$?
	equal status $status 1
}

@test "an unacknowledged write may be missing, but an older acknowledged one may not" {
	unacknowledged 2
	check
	# The last acknowledged write is from the first run.
	cp disk good
	cp before disk
	check
	copy_sector "$(both)" /dev/zero disk
	found lost
}

@test "a write that was missing in an earlier check must not appear later" {
	local n
	n=$(both)
	unacknowledged 2
	cp disk later
	cp before disk
	check --settle log.settled
	mv log.settled log
	check
	copy_sector "$n" later disk
	found 'never issued'
}

@test "with --durable flushed, acknowledged writes may be lost, and flushed writes may not" {
	local n
	# Remove all flushes and FUA writes of the second run.
	awk '/^H/ { run++ } !(/^[FG]/ && run == 2)' log > log.cut
	mv log.cut log
	cp disk good
	cp before disk
	check --durable flushed
	copy_sector "$(both)" /dev/zero disk
	check --durable flushed || n=1
	[ -n "$n" ]
	cp before disk
	check --show 1 || n=2
	equal "with --durable all" "$n" 2
}

@test "a flush covers only writes that were acknowledged before it" {
	cat > log <<-'L'

	H 1 abc 1 0 32768
	I 0 1 8 1
	A 0 1
	F 0 1
	I 0 2 9 1
	A 0 2
	G 0 1
	L
	truncate -s 0 disk
	truncate -s 16M disk
	found lost --durable flushed
	grep 'lost: sector 8 ' out
	sed -i 's/^I 0 2 9 1/& f/' log
	check --durable flushed > out || :
	grep '^2 sectors lost' out
}

@test "with --behind, a copy may stop at any time, but may not lack what was flushed before a write that it has" {
	local sector
	"$history" check before --log log --behind
	# One of the first writes, and no later one of the second run
	sector=$(awk '/^H/ { run++ } /^I/ { for (s = $4; s < $4 + $5; s++) if (run == 2) delete only[s]; else if (++n < 99) only[s] }
		END { for (s in only) { print s; exit } }' log)
	copy_sector "$sector" /dev/zero disk
	found lost --behind
	# The same within a run. Without its flushes, any write may be missing.
	cp before disk
	copy_sector "$sector" /dev/zero disk
	cp one log
	found lost --behind
	sed -i '/^[FG]/d; s/ f$//' log
	check --behind
}

@test "a read that returned old data is found, whatever the disk contains in the end" {
	cat > log <<-'L'

	H 1 abc 1 0 32768
	I 0 1 8 1
	Q 0 1 8 1
	R 0 1 8 1:z
	A 0 1
	Q 0 2 8 1
	R 0 2 8 1:z
	I 0 2 8 1
	E 0 2 5
	L
	truncate -s 0 disk
	truncate -s 16M disk
	check > out || :
	grep 'lost: sector 8 was read as zeroes between entries 6 and 7; expected write 0.1' out
	grep -c 'was read as' out | grep -qx 1
}

@test "after a read returned new data, the old data must not return, even if the write failed" {
	cat > log <<-'L'

	H 1 abc 1 0 32768
	I 1 1 0 1
	A 1 1
	I 0 1 8 1
	E 0 1 5
	Q 0 1 8 1
	R 0 1 8 1:0.1
	Q 0 2 8 1
	R 0 2 8 1:z
	L
	truncate -s 0 disk
	truncate -s 16M disk
	check > out || :
	grep 'back to what was there before: sector 8 was read as zeroes between entries 8 and 9' out
	grep 'back to what was there before: sector 8 holds zeroes' out
	# As long as the write has not ended, it can still reach the disk.
	sed -i '/^E/d' log
	echo "E 0 1 5" >> log
	run -1 check
	[[ $output != *"back to what"* ]]
}

@test "a log that ends early is accepted, and a log with an error in the middle is refused" {
	local size n
	unacknowledged 2
	cp before disk
	size=$(stat -c %s one)
	for n in 1 5 12 30; do
		{ cat one; tail -c +$((size + 1)) log | head -c $((2000 + n)); } > short
		"$history" check disk --log short
	done
	head -c $((2000)) one > short
	cat log >> short
	sed -i '20s/.*/I 0 zero/' log
	run -2 check
}

@test "a check without writes or without flushes is refused" {
	printf '\nH 1 abc 1 0 32768\n' > log
	run -2 check
	: > log
	run -2 check
	printf '\nH 1 abc 1 0 32768\nI 0 1 8 1\nA 0 1\n' > log
	run -2 check --durable flushed
}

@test "compare prints the first sectors that differ, and their content" {
	local n
	n=$(both)
	cp disk other
	"$history" compare disk other
	copy_sector "$n" before other
	run -1 "$history" compare disk other
	[[ ${lines[0]} == "sector $n differs" ]]
	[[ ${lines[1]} == *"disk: write "* ]]
	[[ $output == *"34816 sectors compared, 1 differ" ]]
	"$history" compare disk other --bytes $((n * 512))
}

@test "the functions for other tests work: start, stop, start again, check, and find an error" {
	load ../lib/recovery
	truncate -s 0 disk
	truncate -s 16M disk
	# This is a file, so use no readers.
	history_start disk --max 16K --readers 0 --pause 2
	history_goes_on
	history_stop
	cp disk before
	cp history.log log
	history_start disk --max 16K --readers 0 --pause 2
	history_goes_on
	history_stop
	history_check
	history_check disk --durable flushed
	cp history.log log
	copy_sector "$(both)" before disk
	run -1 history_check
	[[ $output == *"1 sectors stale"* ]]
}
