#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Volumes with nodes at dst-serve: files, NBD servers, and what can go wrong with them.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/peers
load ../lib/served

setup() {
	common_setup
	far
	files
}
instance() { "$peer" --role reader hello "$far:7700" "$1" | sed -n 's/^instance=//p'; }
# file_on_disk: makes $file with 17 MiB, in a file system on /dev/mapper/b. Its blocks are one range, from sector $first on
file_on_disk() {
	file=$files/mnt/b
	mkfs.ext4 -q -b 4096 -O ^has_journal "$(dm_linear b "$(disk b 32)")"
	mounted /dev/mapper/b "$files/mnt"
	fallocate -l 17M "$file"
	dd if=/dev/zero of="$file" bs=1M count=17 conv=notrunc,fsync status=none
	first=$(filefrag -e -b512 "$file" | awk '$1 == "0:" && /eof/ { print $4 + 0 }')
	[ "$first" ] || { filefrag -e "$file"; return 1; }
}
# file_fails MIB NUMBER: the disk fails so many MiB of $file, from that one on
file_fails() { raw=1 dm_hole b /dev/b $((first + ($1 << 11))) $(($2 << 11)); }
# forget_cache: the pages of $file that can't be written are lost
forget_cache() { sync; echo 3 > /proc/sys/vm/drop_caches; }

@test "a user without root serves a new file as a copy, where io_uring is forbidden" {
	as_nobody
	defer sysctl -q kernel.io_uring_disabled=0
	sysctl -q kernel.io_uring_disabled=1
	served_pair "$files/b" --create 17M
	equal "owner and mode" "$(stat -c '%u %a %s' "$files/b")" "65534 600 $((17 << 20))"
	verified /dev/dst/v 2 6
	dstctl volume scrub v --wait
	same_as_a "$files/b"
}

@test "data digests, several connections, discards and zeroes work, and a discard gives space back" {
	policies linear
	serves b "$files/b" --create 18M
	volume v --policy linear --data-digest --connections 2 "dst://$far/b"
	verified /dev/dst/v 1 4
	equal "digest errors" "$(node_field v 0 digest_errors)" 0
	equal connections "$(ns=far field b '.sessions[0].connections')" 2
	dd if=/dev/urandom of=/dev/dst/v bs=1M count=16 oflag=direct status=none
	blkdiscard -z -o 512 -l 1M /dev/dst/v
	zeroes /dev/dst/v 512 1M
	not zeroes /dev/dst/v 0 512
	blkdiscard -f -o 2M /dev/dst/v
	# The disks get the discard just after its commit.
	pause 0.1
	[ "$(stat -c %b "$files/b")" -le $((4 << 11)) ]
}

@test "after SIGTERM the mirror goes on at once, and the copy gets only what it missed" {
	served_pair "$files/b" --create 17M
	history_start /dev/dst/v --size 4M
	ends TERM
	history_goes_on 2
	history_stop
	equal outages "$(node_field v 1 outages)" 0
	serves b "$files/b" --create 1G
	in_sync v
	history_check
	equal "size of a file that existed" "$(stat -c %s "$files/b")" $((17 << 20))
	same_as_a "$files/b"
}

@test "a kill that loses the page cache loses nothing of a mirror, at any moment" {
	local n
	file_on_disk
	served_pair "$file"
	for n in 0.003 0.05 0.13; do
		history_start /dev/dst/v --size 8M --fua 0 --flush-every 200
		sleep $n
		file_fails 0 17
		ends KILL 137
		forget_cache
		dm_heal b /dev/b
		serves b "$file"
		history_stop
		dstctl node resume v 1 || :
		in_sync v 30
	done
	history_check
	forget_cache
	same_as_a "$file"
}

@test "with one copy, a flush fails after a kill if writes were not flushed" {
	policies linear
	serves b "$files/b" --create 8M
	volume v --policy linear "dst://$far/b"
	dd if=/dev/urandom of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	ends KILL 137
	serves b "$files/b"
	refused "Input/output error" flushed
	dstctl volume clear v --accept-data-loss
	flushed
}

@test "a failed flush ends all sessions, changes the instance, and leaves no lost write in the cache" {
	local before
	file_on_disk
	served_pair "$file"
	before=$(instance b)
	background "$peer" --role reader --seconds 60 watch "$far:7700" b > "$BATS_TEST_TMPDIR/reader"
	retry 5 grep -q welcome "$BATS_TEST_TMPDIR/reader"
	file_fails 1 1
	dd if=/dev/urandom of=/dev/dst/v bs=1M count=1 oflag=direct conv=fsync status=none
	logged b "Writes since the last flush may be lost"
	retry 5 grep -q 'bye .*status=37' "$BATS_TEST_TMPDIR/reader"
	dm_heal b /dev/b
	retry 10 eval '[ "$(instance b)" ]'
	not equal instance "$(instance b)" "$before"
	ns=far dst status | grep "failed flushes"
	dstctl node resume v 1 || :
	in_sync v 100
	forget_cache
	same_as_a "$file"
}

# Guards against: the kernel drops a page that it could not write. A read then gets the old data, without an error.
@test "a read does not return old data after the kernel has failed to write a page back" {
	file_on_disk
	serves b "$file"
	volume v --raw --no-wait "dst://$far/b"
	numbered "$BATS_TEST_TMPDIR/new" 1
	put "$BATS_TEST_TMPDIR/new" /dev/dst/v
	file_fails 0 17
	forget_cache
	dm_heal b /dev/b
	refused "Input/output error" dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct status=none
	logged b "may be lost"
}

@test "a bad sector of a block device fails only its own requests, and a scrub finds it" {
	local flag
	served_pair "$(dm_linear b "$(disk b 16 blocksize=4096)")"
	patterns 4
	put "$old" /dev/dst/v
	got "$old" /dev/dst/v
	blkdiscard -f -z -o 4096 -l 8192 /dev/dst/v
	dstctl volume scrub v --wait
	ns=far dst status | grep -w v
	dm_hole b /dev/b 8 8
	dstctl volume scrub v --wait || :
	not works 1
	dm_heal b /dev/b
	dstctl node resume v 1
	in_sync v
	dstctl node suspend v 0
	dm_hole b /dev/b 8 8
	for flag in direct direct,dsync; do
		refused "Input/output error" dd if=/dev/zero of=/dev/dst/v bs=4k seek=1 count=1 oflag=$flag status=none
	done
	flushed
	equal "lost caches" "$(ns=far field b .lost_caches)" 0
}

@test "a block device that has lost its sectors is not called full" {
	served_pair "$(dm_linear b "$(disk b 16)")"
	patterns 1
	put "$old" /dev/dst/v
	dstctl node suspend v 0
	dm_table b "0 2048 linear /dev/b 0"
	refused "Input/output error" dd if=/dev/zero of=/dev/dst/v bs=4k seek=1 count=1 oflag=direct status=none
	not status_says "no space"
}

@test "a full file system fails writes, and a mirror goes on with its other copy" {
	mount -o remount,size=20M "$files"
	served_pair "$files/b" --create 17M
	fallocate --dig-holes "$files/b"
	not dd if=/dev/zero of="$files/full" bs=64k status=none
	numbered "$BATS_TEST_TMPDIR/data" 8
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	flushed
	not works 1
	dstctl node show v | grep "no space is left"
	ns=far dst status | grep "failed commands: .* no space is left"
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	rm "$files/full"
	in_sync v 100
	same_as_a "$files/b"
}

@test "a second process gets neither the file nor the disk, also while writes of a killed one are under way" {
	local b
	serves f "$files/f" --create 4M
	refused "is busy" dst-serve g "$files/f" --listen 127.0.0.1
	refused "is busy" dst-serve g "$files/f" --listen 127.0.0.1 --read-only
	ends TERM
	# A file on a disk that holds writes
	b=$(disk b 16)
	mkfs.ext4 -q "$b"
	modprobe dm_delay
	dm_linear b "$b" > /dev/null
	mounted /dev/mapper/b "$files/mnt"
	serves e "$files/mnt/e" --create 4M
	dmsetup load b --table "0 $(sectors "$b") delay $b 0 0 $b 0 600000"
	dmsetup resume --noudevsync --nolockfs b
	defer eval "dmsetup load b --table '0 $(sectors "$b") linear $b 0'; dmsetup resume --noudevsync --nolockfs b"
	background "$peer" --seed 170 submit "$far:7700" e > "$BATS_TEST_TMPDIR/old"
	retry 5 grep -q submitted "$BATS_TEST_TMPDIR/old"
	kill -KILL "$served"
	refused "is busy" dst-serve e "$files/mnt/e" --listen 127.0.0.1
	dmsetup load b --table "0 $(sectors "$b") linear $b 0"
	dmsetup resume --noudevsync --nolockfs b
	wait "$served" || :
	serves e "$files/mnt/e"
	says "read byte=aa" 0 read "$far:7700" e
	ends TERM
	disk c 4 > /dev/null
	serves c /dev/c
	refused "is busy" dst-serve c /dev/c --listen 127.0.0.1
	refused "is busy" dstctl export add c /dev/c --listen 127.0.0.1
}

@test "an export whose disk hangs answers PING and dstctl, and does not hold up another export" {
	local b
	b=$(disk b 16)
	dm_linear b "$b" > /dev/null
	jq -n --arg far "$far" --arg f "$files/f" '{exports: [{name: "b", device: "/dev/mapper/b"}, {name: "f", device: $f, create: "4M"}] |
		map(.listen = [$far] | .allow = ["any"])}' > "$files/config"
	ns=far serving f --config "$files/config"
	logged f "export b: .* bytes"
	dmsetup suspend --noudevsync --nolockfs b
	defer dmsetup resume --noudevsync b
	for _ in 1 2 3; do background "$peer" --role reader --count 100 --length 32768 --seconds 60 read-flood "$far:7700" b; done
	sleep 1
	says ^right 0 ping-flood "$far:7700" b
	says ^right 0 roundtrip "$far:7700" f
	ns=far dst status | grep "its disk does not answer"
}

@test "dstctl recognizes a file as a node, and says when a file that is served was deleted" {
	served_pair "$files/b" --create 17M
	logged b "created the empty file"
	dstctl node probe "$files/b" | grep -x DST_VOLUME=v
	refused "in use" dstctl node wipe "$files/b"
	cp "$files/b" "$files/old"
	dstctl node wipe "$files/old"
	refused "is not a node" dstctl node probe "$files/old"
	rm "$files/b"
	run -3 in_ns far dstctl status
	[[ $output == *"its file was deleted"* ]]
	logged b "its file was deleted"
	verified /dev/dst/v 1 1
	works 1
}

@test "a volume grows with its file" {
	policies linear
	serves b "$files/b" --create 8M
	volume v --policy linear "dst://$far/b"
	truncate -s 20M "$files/b"
	dstctl volume resize v
	equal size "$(blockdev --getsize64 /dev/dst/v)" $((18 << 20))
	verified /dev/dst/v 1 18 --io_size=2M
}

# QEMU's tools spin in virtual time. So io/data.bats has the test with qcow2.
@test "an NBD server is a copy. It is started again when it dies, and ends with dst-serve" {
	local command="nbdkit file $files/b"
	truncate -s 17M "$files/b"
	# This server outlives dst-serve. SIGSTOP can't do that: the kernel continues a process group that loses its parent.
	defer eval 'pkill -KILL nbdkit || :'
	served_pair "$files/b" --nbd "env --block-signal=TERM $command"
	history_start /dev/dst/v --size 4M
	kill -KILL "$(pgrep -P "$served")"
	logged b "may be lost"
	history_stop
	dstctl node resume v 1 || :
	in_sync v 100
	history_check
	# A server that outlives dst-serve keeps the lock.
	server=$(pgrep -P "$served")
	ends KILL 137
	refused "is busy" timeout 10 dst-serve b "$files/b" --listen 127.0.0.1 --nbd "$command"
	kill -KILL "$server"
	retry 5 not pgrep nbdkit
	serves b "$files/b" --nbd "$command"
	in_sync v
	ends KILL 137
	retry 5 not pgrep nbdkit
	serves b "$files/b" --nbd "$command"
	in_sync v
	same_as_a "$files/b"
	ends TERM
	not pgrep nbdkit
}

@test "a plugin of nbdkit is a node. A server that can't keep the promises is refused" {
	touch "$files/lock"
	serves m "$files/lock" --nbd "nbdkit memory 8M"
	says ^right 0 --length 1048576 roundtrip "$far:7700" m
	ends TERM
	refused "can't flush" dst-serve m "$files/lock" --listen 127.0.0.1 --nbd "nbdkit eval get_size='echo 1M' pread=true pwrite=true"
	refused "is read-only" dst-serve m "$files/lock" --listen 127.0.0.1 --nbd "nbdkit pattern 1M"
	refused "does not start" dst-serve m "$files/lock" --listen 127.0.0.1 --nbd true
}

@test "dstctl refuses data on a dst-serve of the same machine, but not a witness" {
	policies mirror
	serving f f "$files/f" --create 17M --listen :: --allow any
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	refused "is a dst-serve on this machine" dstctl volume create v --policy mirror /dev/a dst://127.0.0.1/f
	refused "is a dst-serve on this machine" dstctl volume create v --raw "dst://$(address init far)/f"
	volume v --policy mirror /dev/a /dev/b
	refused "is a dst-serve on this machine" dstctl node add v dst://127.0.0.1/f
	refused "is a dst-serve on this machine" dstctl node replace v 1 "dst://[::1]/f"
	dstctl node add v dst://127.0.0.1/f --witness
	refused "dst-serve can export a file" dstctl export add g "$files/f" --listen 127.0.0.1:7701
}
