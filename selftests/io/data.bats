#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Data is read back as written, and is stored where the policy says: with all transports, and with requests of many sizes.
load ../lib/helpers
load ../lib/volumes
load ../lib/peers

# ---- test volumes. SIZE is the size of a node in MiB; further arguments are attributes of its disk.

# on_linear SIZE: one local node, one over TCP
on_linear() {
	policies linear
	disk a "$@" > /dev/null
	disk b "$@" > /dev/null
	exported b /dev/b
	volume v --policy linear /dev/a dst://127.0.0.1/b
}

# on_stripe SIZE: four nodes over TCP
on_stripe() {
	local name
	policies stripe
	for name in a b c d; do
		disk $name "$@" > /dev/null
		exported $name /dev/$name
	done
	volume v --policy stripe dst://127.0.0.1/{a,b,c,d}
}

# on_mirror SIZE: one local node, one over TCP, one over a UNIX socket
on_mirror() {
	policies mirror
	disk a "$@" > /dev/null
	disk b "$@" > /dev/null
	disk c "$@" > /dev/null
	exported b /dev/b
	exported c /dev/c --listen "dst+unix:///?socket=$BATS_TEST_TMPDIR/socket"
	volume v --policy mirror /dev/a dst://127.0.0.1/b "dst+unix:///c?socket=$BATS_TEST_TMPDIR/socket"
}

# all_in_sync: on a busy host, one of three copies may count as slow for a while
all_in_sync() { dstctl volume wait v --until in-sync --timeout 90; }
no_node_failed() { all_in_sync && equal errors "$(dstctl node show v --json | jq 'map(.errors) | add')" 0; }

# alike DISK...: fails if the data on the disks differs
alike() {
	local first=$1 other
	shift
	for other; do same_bytes "$first" "$other" "$(data_bytes "$first")"; done
}

# no_exports NAME...: removes the exports, so that the test can read the disks
no_exports() {
	local name
	for name; do dstctl export remove --force "$name"; done
}

# ---- requests of many sizes, four jobs, queue depth 32

@test "fio verifies: linear over local and TCP" {
	on_linear 18
	verified /dev/dst/v 4 8
}

@test "fio verifies: stripe over four TCP nodes" {
	on_stripe 10
	verified /dev/dst/v 4 8
}

# bats test_tags=quick
@test "fio verifies: mirror over local, TCP and UNIX; the copies are equal" {
	on_mirror 33
	verified /dev/dst/v 4 8
	all_in_sync
	stop v
	no_exports b c
	alike /dev/a /dev/b /dev/c
}

@test "fio verifies: mirror over TCP and vsock; the copies are equal" {
	requires module vsock_loopback
	modprobe vsock_loopback
	policies mirror
	disk a 25
	disk b 25
	exported a /dev/a
	exported b /dev/b --listen dst+vsock://any:7700
	volume v --policy mirror dst://127.0.0.1/a dst+vsock://1:7700/b
	verified /dev/dst/v 4 6
	stop v
	no_exports a b
	alike /dev/a /dev/b
}

@test "fio verifies: linear over vsock alone" {
	requires module vsock_loopback
	modprobe vsock_loopback
	policies linear
	disk a 25
	exported a /dev/a --listen dst+vsock://1
	volume v --policy linear dst+vsock://1/a
	verified /dev/dst/v 4 6
}

@test "after overlapping reads and writes on a mirror, the copies are equal" {
	on_mirror 9
	# Four jobs write to the same sectors. Reads can return the data of any job, but the copies must be equal in the end.
	fio --name=overlap --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=32 --rw=randrw --numjobs=4 \
		--size=4M --io_size=12M --norandommap --bssplit=512/30:4k/30:12k/20:256k/20 --output="$BATS_TEST_TMPDIR/fio"
	all_in_sync
	stop v
	no_exports b c
	alike /dev/a /dev/b /dev/c
}

# ---- placement

@test "a striped volume stores its chunks on the nodes in turn" {
	on_stripe 5
	numbered "$BATS_TEST_TMPDIR/data" 16
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	stop v
	no_exports a b c d
	python3 - "$BATS_TEST_TMPDIR/data" <<-'PY'
	import sys
	data, chunk = open(sys.argv[1], "rb").read(), 65536
	for node, name in enumerate("abcd"):
	    wanted = b"".join(data[n:n + chunk] for n in range(node * chunk, len(data), 4 * chunk))
	    found = open("/dev/" + name, "rb").read((1 << 20) + len(wanted))[1 << 20:]
	    assert found == wanted, f"node {name} differs"
	PY
}

@test "a linear volume fills one node after the other" {
	on_linear 5
	numbered "$BATS_TEST_TMPDIR/data" 8
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	stop v
	no_exports b
	head -c 4M "$BATS_TEST_TMPDIR/data" > "$BATS_TEST_TMPDIR/first"
	tail -c 4M "$BATS_TEST_TMPDIR/data" > "$BATS_TEST_TMPDIR/second"
	got "$BATS_TEST_TMPDIR/first" /dev/a
	got "$BATS_TEST_TMPDIR/second" /dev/b
	# The first MiB of each node stores the superblock, not data of the volume.
	dd if=/dev/a bs=1M count=1 status=none | grep -qa DSTSUPER
}

# ---- sizes and alignment of requests

@test "requests of 32 MiB are stored correctly" {
	on_mirror 70
	defer eval "echo 0 > /proc/sys/vm/nr_hugepages"
	echo 40 > /proc/sys/vm/nr_hugepages
	# With huge pages the kernel creates a single bio for each request.
	fio --name=large --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=2 --bs=32M --size=64M --rw=write \
		--iomem=mmaphuge --verify=crc32c --verify_fatal=1 --output="$BATS_TEST_TMPDIR/fio"
	all_in_sync
	stop v
	no_exports b c
	alike /dev/a /dev/b /dev/c
}

@test "requests of single sectors are stored correctly, anywhere in a chunk" {
	on_stripe 5
	fio --name=small --filename=/dev/dst/v --ioengine=io_uring --direct=1 --iodepth=32 --bs=512 --size=1M --rw=randwrite \
		--verify=crc32c --verify_fatal=1 --output="$BATS_TEST_TMPDIR/fio"
}

@test "buffers of several parts that are not aligned to pages are stored correctly" {
	on_linear 9
	on_pieces() {
		python3 - /dev/dst/v "$(sysfs v)/queue/dma_alignment" <<-'PY'
		import mmap, os, random, sys
		rnd = random.Random(7)
		align = int(open(sys.argv[2]).read()) + 1
		fd = os.open(sys.argv[1], os.O_RDWR | os.O_DIRECT)
		arena = mmap.mmap(-1, 4 << 20)
		back = mmap.mmap(-1, 4 << 20)
		for turn in range(200):
		    pieces, where = [], rnd.randrange(0, 4096, align)
		    for n in range(rnd.randint(1, 8)):
		        size = 512 * rnd.choice((1, 2, 3, 7, 8, 9, 16, 100))
		        pieces.append((where, size))
		        where += size + rnd.randrange(0, 8192, align)
		    total = sum(size for _, size in pieces)
		    data = rnd.randbytes(total)
		    done = 0
		    for where, size in pieces:
		        arena[where:where + size] = data[done:done + size]
		        done += size
		    # Also test the border between the two nodes.
		    offset = 512 * rnd.choice((rnd.randrange(0, 30000), 8 * 2048 - rnd.randrange(0, total // 512 + 1)))
		    offset = min(offset, (16 << 20) - total)
		    assert os.pwritev(fd, [memoryview(arena)[w:w + s] for w, s in pieces], offset) == total
		    shift = rnd.randrange(0, 4096, align)
		    assert os.preadv(fd, [memoryview(back)[shift:shift + total]], offset) == total
		    assert back[shift:shift + total] == data, f"turn {turn} at {offset}"
		PY
	}
	on_pieces
}

# Linux 7.3 leaves some checks of a buffer to the disk. Only the local copy can fail them.
@test "a buffer that does not suit a local disk fails no node of a mirror" {
	on_mirror 4 blocksize=4096 virt_boundary=1
	python3 -S - <<-'PY'
	import errno, mmap, os
	fd = os.open("/dev/dst/v", os.O_RDWR | os.O_DIRECT)
	arena = memoryview(mmap.mmap(-1, 1 << 16))
	arena[:] = os.urandom(len(arena))
	for pieces in [arena[n << 12:][:512] for n in range(8)], [arena[1:4097]]:
	    try:
	        os.pwritev(fd, pieces, 0)
	    except OSError as error:
	        assert error.errno == errno.EINVAL
	PY
	no_node_failed
}

@test "data written through the page cache is stored correctly" {
	on_linear 9
	numbered "$BATS_TEST_TMPDIR/data" 16
	dd if="$BATS_TEST_TMPDIR/data" of=/dev/dst/v bs=5000 conv=notrunc,fsync status=none
	blockdev --flushbufs /dev/dst/v
	cmp -n $((16 << 20)) "$BATS_TEST_TMPDIR/data" /dev/dst/v
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
}

# ---- discard and zeroes

@test "discarded and zeroed sectors read as zeroes: linear" {
	policies linear
	a=$(loop_disk a 18M)
	b=$(loop_disk b 18M)
	exported b "$b"
	volume v --policy linear "$a" dst://127.0.0.1/b
	erases
}

@test "discarded and zeroed sectors read as zeroes: stripe" {
	local name device
	policies stripe
	for name in a b c d; do
		device=$(loop_disk $name 10M)
		exported $name "$device"
	done
	volume v --policy stripe dst://127.0.0.1/{a,b,c,d}
	erases
}

@test "discarded and zeroed sectors read as zeroes: mirror; the copies are equal" {
	local a b c
	policies mirror
	a=$(loop_disk a 34M)
	b=$(loop_disk b 34M)
	c=$(loop_disk c 34M)
	exported b "$b"
	exported c "$c" --listen "dst+unix:///?socket=$BATS_TEST_TMPDIR/socket"
	volume v --policy mirror "$a" dst://127.0.0.1/b "dst+unix:///c?socket=$BATS_TEST_TMPDIR/socket"
	erases
	no_node_failed
	stop v
	no_exports b c
	alike "$a" "$b" "$c"
}

@test "if one copy refuses write zeroes, DST writes the zeroes as data, and the node stays in sync" {
	local a b
	policies mirror
	disk below 64 > /dev/null
	mkfs.ext4 -q /dev/below
	mounted /dev/below "$BATS_TEST_TMPDIR/ext4"
	# Use zeroes that must not unmap. ext4 supports them. tmpfs does not, but only reports this when it gets such a request.
	a=$(loop_disk ext4/a 34M)
	b=$(loop_disk b 34M)
	volume v --policy mirror "$a" "$b"
	numbered "$BATS_TEST_TMPDIR/data" 32
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	blkdiscard -z -o $(((5 << 20) + 512)) -l $((3 << 20)) /dev/dst/v
	zeroes /dev/dst/v $(((5 << 20) + 512)) $((3 << 20))
	dd if=/dev/zero of="$BATS_TEST_TMPDIR/data" bs=512 seek=$(((10 << 10) + 1)) count=$((6 << 10)) conv=notrunc status=none
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	no_node_failed
	# The second disk would return zeroes for discarded sectors, so the volume must not pass the discard on.
	blkdiscard -o $((20 << 20)) -l $((1 << 19)) /dev/dst/v
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
	stop v
	alike "$a" "$b"
}

# erases: discards and zeroes parts of v, which has 32 MiB, and verifies that the other data is unchanged
erases() {
	numbered "$BATS_TEST_TMPDIR/data" 32
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	erased() {
		"${@:3}" -o "$1" -l "$2" /dev/dst/v
		zeroes /dev/dst/v "$1" "$2"
		dd if=/dev/zero of="$BATS_TEST_TMPDIR/data" bs=512 seek=$(($1 / 512)) count=$(($2 / 512)) conv=notrunc status=none
	}
	erased $((1 << 20)) $((3 << 20)) blkdiscard
	erased $((15 << 20)) $((2 << 20)) blkdiscard
	# WRITE_ZEROES that may unmap. fallocate fails if the device does not support it.
	erased $((20 << 20)) $((5 << 20)) fallocate -p
	erased $((28 << 20)) 4096 fallocate -p
	# WRITE_ZEROES that must not unmap. tmpfs does not support it, so the block layer writes zeroes as data.
	erased $((26 << 20)) $((1 << 20)) blkdiscard -z
	erased $(((31 << 20) + 512)) 1024 blkdiscard -z
	erased $(((16 << 20) - 512)) 512 blkdiscard -z
	got "$BATS_TEST_TMPDIR/data" /dev/dst/v
}

@test "fstrim frees the unused space of a file system on all nodes" {
	local a b
	policies mirror
	a=$(loop_disk a 66M)
	b=$(loop_disk b 66M)
	exported b "$b"
	volume v --policy mirror "$a" dst://127.0.0.1/b
	# Create the file system in a file. On the volume, mkfs would send zeroes that must not unmap. tmpfs does not support
	# them, and the loop device would then disable write zeroes.
	truncate -s 64M "$BATS_TEST_TMPDIR/made"
	mkfs.ext4 -q "$BATS_TEST_TMPDIR/made"
	dd if="$BATS_TEST_TMPDIR/made" of=/dev/dst/v bs=64k conv=sparse,notrunc oflag=direct status=none
	mounted /dev/dst/v "$BATS_TEST_TMPDIR/fs"
	dd if=/dev/urandom of="$BATS_TEST_TMPDIR/fs/large" bs=1M count=24 status=none
	echo small > "$BATS_TEST_TMPDIR/fs/small"
	sync -f "$BATS_TEST_TMPDIR/fs"
	local before after
	before=$(stat -c %b "$BATS_TEST_TMPDIR/b.img")
	rm "$BATS_TEST_TMPDIR/fs/large"
	sync -f "$BATS_TEST_TMPDIR/fs"
	fstrim -v "$BATS_TEST_TMPDIR/fs"
	after=$(stat -c %b "$BATS_TEST_TMPDIR/b.img")
	[ $((before - after)) -gt $((20 << 11)) ] || { echo "blocks before $before, after $after"; return 1; }
	umount "$BATS_TEST_TMPDIR/fs"
	fsck.ext4 -fn /dev/dst/v
	stop v
	no_exports b
	alike "$a" "$b"
}

# ---- file systems

# file_system TYPE MKFS-OPTION...: creates a file system on v, fills it, and verifies the files after another mount
file_system() {
	local type=$1 fs=$BATS_TEST_TMPDIR/fs blob=$BATS_TEST_TMPDIR/blob
	shift
	modprobe -q "$type" || :
	"mkfs.$type" -q "$@" /dev/dst/v
	head -c 6M /dev/urandom > "$blob"
	mounted /dev/dst/v "$fs"
	mkdir "$fs/many"
	split -b 9973 -a 4 "$blob" "$fs/many/x"
	cp "$blob" "$fs/blob"
	# Fill the file system completely.
	not dd if=/dev/zero of="$fs/rest" bs=1M status=none 2> /dev/null
	umount "$fs"
	check "$type"
	mount /dev/dst/v "$fs"
	cat "$fs"/many/x* | cmp - "$blob"
	cmp "$blob" "$fs/blob"
	rm -r "$fs/many" "$fs/rest"
	cp "$blob" "$fs/again"
	umount "$fs"
	check "$type"
	mount -o ro /dev/dst/v "$fs"
	cmp "$blob" "$fs/again"
	umount "$fs"
}
check() {
	if [ "$1" = xfs ]; then xfs_repair -n /dev/dst/v > "$BATS_TEST_TMPDIR/repair" 2>&1 || { cat "$BATS_TEST_TMPDIR/repair"; return 1; }
	else fsck.ext4 -fn /dev/dst/v > "$BATS_TEST_TMPDIR/fsck" 2>&1 || { cat "$BATS_TEST_TMPDIR/fsck"; return 1; }; fi
}
ext4() { file_system ext4; }
# The smallest xfs, with sectors of 512 bytes: its headers and small log writes are in slab pages.
xfs() { file_system xfs --unsupported -f -s size=512 -b size=4096 -l size=16m; }

# bats test_tags=slow
@test "ext4 on stripe over four TCP nodes" { on_stripe 16; ext4; }
# bats test_tags=slow
@test "xfs on linear over local and TCP" { on_linear 32; xfs; }
@test "xfs on mirror over local, TCP and UNIX; the copies are equal" {
	on_mirror 48
	xfs
	all_in_sync
	stop v
	no_exports b c
	alike /dev/a /dev/b /dev/c
}

# ---- volumes on volumes

# bats test_tags=slow
@test "a volume works over an export of a volume over an export of a volume" {
	policies linear mirror
	disk a 66
	disk b 66
	volume low --policy linear /dev/a
	exported low /dev/dst/low
	volume middle --policy linear dst://127.0.0.1/low
	exported middle /dev/dst/middle --listen "dst+unix:///?socket=$BATS_TEST_TMPDIR/socket"
	volume v --policy mirror "dst+unix:///middle?socket=$BATS_TEST_TMPDIR/socket" /dev/b
	verified /dev/dst/v 2 8
	# The copies of a discarded subextent may differ.
	file_system ext4 -E nodiscard
	stop v
	no_exports middle
	stop middle
	no_exports low
	# Each level puts 1 MiB of metadata before its data.
	cmp -n $((61 << 20)) <(dd if=/dev/dst/low bs=1M skip=2 iflag=direct status=none) <(dd if=/dev/b bs=1M skip=1 iflag=direct status=none)
}

# flushes DISK: prints how many flushes the disk has completed. The kernel does not send flushes to a disk without a write cache.
flushes() { awk '{ print $16 }' "/sys/block/$1/stat"; }

@test "flushes and FUA writes reach the caches of local and remote nodes" {
	policies linear
	local a b at before
	a=$(disk a 16 cache=4)
	# The kernel turns FUA into a flush for a disk that lacks it. Only that can be counted.
	b=$(disk b 16 cache=4 fua=0)
	exported b "$b"
	volume v --policy linear "$a" dst://127.0.0.1/b
	for at in 0 $((20 << 20)); do dd if=/dev/zero of=/dev/dst/v bs=4k count=1 seek=${at}B oflag=direct status=none conv=notrunc; done
	before="$(flushes a) $(flushes b)"
	dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none conv=notrunc,fsync
	[ "$(flushes a)" -gt "${before% *}" ]
	[ "$(flushes b)" -gt "${before#* }" ]
	# A FUA write only reaches the node that stores the sector.
	before="$(flushes a) $(flushes b)"
	xfs_io -d -c "open -ds /dev/dst/v" -c "pwrite -b 4k 20m 4k" /dev/dst/v > /dev/null
	[ "$(flushes b)" -gt "${before#* }" ]
}

# Guards against: all initiators pass the check for the session limit at the same time, and each of them allocates 4 MiB.
@test "if many initiators connect at once, DST allocates memory only for those that it accepts" {
	local probes=/sys/kernel/tracing/kprobe_events
	exported e "$(disk a 8)" --max-sessions 1
	echo p:dst_room dstb_export_io_init > $probes
	defer eval "echo -:dst_room >> $probes"
	echo 1 > /sys/kernel/tracing/events/kprobes/dst_room/enable
	defer eval 'echo 0 > /sys/kernel/tracing/events/kprobes/dst_room/enable'
	says '^crowd welcome=1$' 0 --role reader --count 60 crowd "$tcp" e
	equal "with memory" "$(awk '$1 == "dst_room" { print $2 }' /sys/kernel/tracing/kprobe_profile)" 1
}

@test "sessions with one connection use different CPUs, at the target and at the initiator" {
	export prefilled=1
	local trace=/sys/kernel/tracing/instances/dst name
	[ "$(nproc)" -ge 2 ] || skip "needs two CPUs"
	policies linear
	for name in a b; do
		exported $name "$(disk $name 8)"
		volume $name --policy linear --connections 1 dst://127.0.0.1/$name
	done
	mkdir $trace
	defer rmdir $trace
	echo 1 > $trace/events/workqueue/workqueue_queue_work/enable
	for name in a b; do dd if=/dev/dst/$name of=/dev/null bs=4k count=1 iflag=direct; done
	# both_work WORKQUEUE: it has got work for two CPUs. A ping of an idle session is work, too.
	both_work() { [ "$(grep "workqueue=$1 " $trace/trace | grep -o 'req_cpu=[0-9]*' | sort -u | wc -l)" = 2 ]; }
	both_work dstb-export
	retry 10 both_work dstb_queue
}

@test "dst-serve offers a qcow2 image through qemu-nbd" {
	local image=$BATS_TEST_TMPDIR/e.qcow2
	qemu-img create -q -f qcow2 "$image" 2M
	target=serve exported e "$image" --nbd "qemu-nbd -f qcow2 --discard=unmap $image"
	volume v --raw --same-machine dst://127.0.0.1/e
	numbered "$BATS_TEST_TMPDIR/data" 2
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	stop v
	dstctl export remove e
	qemu-img compare -F raw "$image" "$BATS_TEST_TMPDIR/data"
}

@test "dst-serve writes to no file on overlayfs" {
	local top=$BATS_TEST_TMPDIR/overlay
	grep -qw overlay /proc/filesystems || requires module overlay
	mounted overlay "$top" -t tmpfs
	mkdir "$top"/{lower,upper,work}
	mounted overlay "$top/merged" -t overlay -o "lowerdir=$top/lower,upperdir=$top/upper,workdir=$top/work"
	refused "is on overlayfs" dst-serve e "$top/merged/e" --create 4M --listen 127.0.0.1
}
