#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Checksums with each shape of a request.
# shellcheck disable=SC2034,SC2154 # the helpers share these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/checksums

# write_at SECTOR COUNT: writes these sectors of $new to v and to $old
write_at() {
	local file
	for file in /dev/dst/v "$old"; do
		dd if="$new" of="$file" bs=$(($2 * 512)) skip=$(($1 * 512))B seek=$(($1 * 512))B count=1 oflag=direct conv=notrunc status=none || return
	done
}
# right_at SECTOR COUNT
right_at() { cmp <(read_at "$@" /dev/dst/v) <(read_at "$@" "$old"); }
read_at() { dd if="$3" bs=$(($2 * 512)) skip=$(($1 * 512))B count=1 iflag=direct status=none; }

parts_of_blocks() {
	write_at 801 1
	write_at 815 2
	write_at 1603 30
	write_at 2047 2
	write_at 4001 4500
	all_right
	cold
	right_at 801 1
	right_at 813 5
	right_at 2041 4099
	scrubbed
	equal repairs "$(all_repairs)" 0
	protected 100 101 102 200 204 255 256 500 1062
}
# bats test_tags=slow
@test "writes to parts of blocks, and across them, keep them protected" { each_kind parts_of_blocks single pair stripes asynchronous 2+1; }

damaged_parts() {
	data_place 100
	harm_place byte
	right_at 801 1
	data_place 200
	harm_place byte
	right_at 1599 4
	data_place 300
	harm_place byte
	write_at 2407 2
	all_right
	scrubbed
	all_right
}
@test "a read or a write of a part of a block notices damage in that block" { each_kind damaged_parts pair 2+1; }

@test "a write to a part of a lost block does not make the rest of it readable" {
	made pair
	harm 300 0
	harm 300 1
	write_at 2407 1
	right_at 2407 1
	not read_at 2401 1 /dev/dst/v > /dev/null
	write_at 2400 7
	right 300
	volume_is v lost 0
}

first_writes() {
	dd if=/dev/zero of="$old" bs=1M seek=8 count=4 status=none
	numbered "$new" 12 500
	write_at $((9 * 2048 + 3)) 1
	write_at $((10 * 2048 - 1)) 10
	all_right
	cold
	all_right
	scrubbed
	protected $((9 * 256)) $((9 * 256 + 100)) $((10 * 256))
}
# bats test_tags=slow
@test "a first write, and the zeroes around it, are protected" { each_kind first_writes single pair 2+1; }

# Each block has several writers at a time, and readers.
racing() {
	blkdiscard --zeroout --force --length 1M /dev/dst/v 2> /dev/null
	history_start /dev/dst/v --size 32K --max 6144 --writers 6 --readers 3 --pause 10
	sleep 5
	history_stop
	history_check
	scrubbed
	equal repairs "$(all_repairs)" 0
	protected 0 7
}
# bats test_tags=slow
@test "requests that race in one block cause no error and no repair" { each_kind racing pair asynchronous 2+1; }

overlapping() {
	fio --name=overlap --filename=/dev/dst/v --direct=1 --ioengine=io_uring --iodepth=16 --rw=randrw --bssplit=4k/60:16k/40 --size=64k \
		--norandommap --refill_buffers --io_size=8M --output=/dev/null
	reads 0 16
	cold
	reads 0 16
	scrubbed
	equal repairs "$(all_repairs)" 0
}
# bats test_tags=slow
@test "writes of the same blocks at the same time leave them readable" { each_kind overlapping single pair 2+1; }

# changing read|write: a thread changes the buffer while the first 32 blocks of v are read or written
changing() {
	python3 -S - "$1" <<-'P'
	import mmap, os, sys, threading, time
	fd, buffer, done = os.open("/dev/dst/v", os.O_RDWR | os.O_DIRECT), mmap.mmap(-1, 4096), threading.Event()
	def change():
	    while not done.wait(0.00003):
	        buffer[:8] = os.urandom(8)
	threading.Thread(target=change, daemon=True).start()
	for block in range(32):
	    (os.preadv if sys.argv[1] == "read" else os.pwritev)(fd, [buffer], block * 4096)
	done.set()
	P
}
changing_buffer() {
	sim 0 delay 1000 2000
	changing write
	changing read
	sleep 2
	scrubbed
	equal repairs "$(all_repairs)" 0
	protected 0 31
}
# bats test_tags=slow
@test "a buffer that changes during a request causes no error, and no difference" { each_kind changing_buffer single pair asynchronous 2+1; }

# erase OPTION...: runs blkdiscard on whole extents, on whole blocks and on parts of blocks
erase() {
	local range
	for range in 2048:4096 800:16 1601:2 8195:30; do
		blkdiscard --force "$@" --offset $((${range%:*} * 512)) --length $((${range#*:} * 512)) /dev/dst/v 2> /dev/null
		dd if=/dev/zero of="$BATS_TEST_TMPDIR/erased" seek="${range%:*}" count="${range#*:}" conv=notrunc status=none
	done
}
zeroed() {
	cp "$old" "$BATS_TEST_TMPDIR/erased"
	erase --zeroout
	mv "$BATS_TEST_TMPDIR/erased" "$old"
	all_right
	cold
	all_right
	scrubbed
	equal repairs "$(all_repairs)" 0
	protected 100 200 1024 1025
}
# bats test_tags=slow
@test "zeroes are protected" { each_kind zeroed single pair 2+1; }

discarded() {
	erase
	reads 0 2048
	cold
	reads 0 2048
	right 99 102 201 1023 1029
	scrubbed
	put "$old" /dev/dst/v
	protected 100 300
}
# bats test_tags=slow
@test "discards cause no error" { each_kind discarded single pair 2+1; }
@test "discards cause no error on thin disks" { thin=1 each_kind discarded pair; }

@test "a volume with blocks of 4096 bytes is protected" {
	made pair --block-size 4096
	harm 300 0
	cold
	all_right
	protected 301
}

@test "stripes of less than a page of the table are protected in each column" {
	made stripes --param stripe=4096
	all_right
	cold
	protected 0 1 2 3 2047
}

# took_ms COMMAND...: prints how long it takes
took_ms() {
	local began=${EPOCHREALTIME/./}
	"$@" > /dev/null
	echo $(((${EPOCHREALTIME/./} - began) / 1000))
}
# bats test_tags=latency
@test "an aligned request waits for one request of the disks, also if its sums are not cached" {
	made pair
	cold
	both 1301
	sim 0 delay 100000 100000
	sim 1 delay 100000 100000
	(($(took_ms set_block 1300) < 150))
	(($(took_ms block 300) < 150))
}
