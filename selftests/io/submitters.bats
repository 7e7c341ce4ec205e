#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The way in which a program submits its requests costs no copy: its I/O priority, and the alignment of its buffers.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/parity
load ../lib/served

# busy_mirror: v is a mirror of two hard disks with mq-deadline, which holds a request of a lower class for 10 s
busy_mirror() {
	local n
	requires module simdisk
	modprobe simdisk
	policies mirror
	for n in 0 1; do sim_disk $n; done
	volume v --policy mirror /dev/sim0 /dev/sim1
	patterns 4
	put "$old" /dev/dst/v
	in_sync v
	for n in 0 1; do
		echo mq-deadline > /sys/block/sim$n/queue/scheduler
		sim $n delay 4000 12000
	done
}

# bats test_tags=slow
@test "no class of I/O priority starves another one, or costs a copy" {
	local classes longest
	busy_mirror
	# 1 is real time, 2 is the default, and 3 is idle.
	for classes in '2 3' '1 2'; do
		longest=$(fio --filename=/dev/dst/v --size=4M --direct=1 --time_based --runtime=12 --eta=never --output-format=json \
			--name=busy --prioclass="${classes% *}" --rw=randrw --ioengine=libaio --iodepth=16 \
			--name=reader --prioclass="${classes#* }" --rw=randread \
			--name=writer --prioclass="${classes#* }" --rw=randwrite | jq '[.jobs[] | .read, .write | .clat_ns.max] | max / 1e6 | floor')
		echo "classes $classes: a request has taken $longest ms"
		[ "$longest" -lt 2000 ]
		equal outages "$(dstctl node show v --json | jq '[.[].outages] | add')" 0
	done
}

@test "dst-serve has the default class, whoever starts it" {
	far
	files
	truncate -s 8M "$files/e"
	# shellcheck disable=SC2034 # for serves
	serve_with=(ionice -c 3)
	serves e "$files/e"
	equal classes "$(for task in /proc/"$served"/task/*; do ionice -p "${task##*/}"; done | sort -u)" 'best-effort: prio 4'
}

# state: prints the first MiB of v as a checksum, its problems, and the outages of its nodes
state() {
	dd if="${device:-/dev/dst/v}" bs=1M count=1 iflag=direct status=none | cksum
	dst status v --json | jq -c '[.[0].problems[].code]'
	dst node show v --json | jq -c '[.[].outages]'
}

# refuses_unaligned: requests to v from memory that no disk can take fail with EINVAL, and change nothing
refuses_unaligned() {
	local before
	before=$(state)
	equal results "$(python3 - "${device:-/dev/dst/v}" <<-'P'
	import errno, mmap, os, sys
	device = os.open(sys.argv[1], os.O_RDWR | os.O_DIRECT)
	memory = memoryview(mmap.mmap(-1, 1 << 20))
	results = set()
	for vectors in [memory[16:16 + 512]], [memory[16:16 + 65536]], [memory[:4096], memory[8192:8200], memory[16384:16384 + 504]]:
	    for call in os.pwritev, os.preadv:
	        try:
	            results.add(str(call(device, vectors, 0)))
	        except OSError as error:
	            results.add(errno.errorcode[error.errno])
	print(*results)
	P
	)" EINVAL
	equal state "$(state)" "$before"
}

# any_buffers: new volumes get the buffers of O_DIRECT unchecked, as with Linux 6.18 to 7.1
any_buffers() {
	echo 1 > /sys/kernel/debug/dst/any_buffers
	defer eval 'echo 0 > /sys/kernel/debug/dst/any_buffers'
}

@test "a mirror refuses an unaligned buffer" {
	any_buffers
	pair 8
	patterns 1
	put "$old" /dev/dst/v
	refuses_unaligned
}

@test "a volume with parity refuses an unaligned buffer" {
	any_buffers
	coded 2 1 3
	consistent
	refuses_unaligned
}

@test "a raw volume refuses an unaligned buffer" {
	any_buffers
	far
	remote e "$(disk a 8)"
	patterns 1
	put "$old" /dev/a
	volume v --raw "dst://$far/e"
	refuses_unaligned
}

@test "a shared volume refuses an unaligned buffer" {
	warning_allow 'is shared'
	any_buffers
	cluster --shared
	local m
	for m in a b; do
		ns=$m device=$(device $m) refuses_unaligned
	done
	all_well a b
}
