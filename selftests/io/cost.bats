#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# What a volume costs. The tests print the figures of docs/dev/benchmarks.md.
load ../lib/helpers
load ../lib/volumes

# iops SIZE DEPTH WRITES [OPTION...]: prints the rate of random 4 KiB writes to the first SIZE bytes of volume v
iops() {
	fio --name=random --filename=/dev/dst/v --ioengine=io_uring --direct=1 --rw=randwrite --norandommap --size="$1" \
		--iodepth="$2" --number_ios="$3" --randseed="$2" --iodepth_batch="$2" --iodepth_batch_complete_max="$2" \
		--group_reporting --output-format=json "${@:4}" | jq '.jobs[0].write.iops | floor'
}

# huge NAME: creates a disk of 4 TiB with 1 ms latency. It stores only its first and last 32 MiB, for the metadata.
huge() {
	local ends rest end=65536 size=$((4 << 31))
	ends=$(disk "$1-ends" 64)
	rest=$(disk "$1-rest" $((4 << 20)) memory_backed=0)
	dm_disk "$1" "$(printf '%s\n' "0 $end linear $ends 0" "$end $((size - 2 * end)) linear $rest 0" \
		"$((size - end)) $end linear $ends $end")"
}

# spreads PERCENT [OPTION...]: random writes over 3 TiB reach that share of the rate over 2 GiB
spreads() {
	policies mirror
	volume v --policy mirror "${@:2}" "$(huge a)" "$(huge b)"
	# Depth 4 is four processes that pause after each write, so their writes do not arrive together.
	apart=(--ioengine=psync --numjobs=4 --thread --thinktime=30us)
	# The same writes come again below. So none of those is a first write.
	iops 3T 32 20000
	iops 3T 1 400 "${apart[@]}"
	blkdiscard --zeroout --length 2G /dev/dst/v
	quiet v
	iops 2G 64 12000    # sets the bits
	near=([4]=$(iops 2G 1 200 "${apart[@]}") [32]=$(iops 2G 32 4000))
	far=([32]=$(iops 3T 32 20000) [4]=$(iops 3T 1 400 "${apart[@]}"))
	dirty=$(volume_field v dirty)
	echo "# IOPS at depth 4 and 32: ${near[*]} over 2 GiB, ${far[*]} over 3 TiB; dirty: $dirty" >&3
	for depth in 4 32; do [ $((100 * far[depth] / near[depth])) -ge "$1" ]; done
	[ "$dirty" -le $((1 << 40)) ]
	quiet v
}

# bats test_tags=latency,slow
@test "random writes over 3 TiB reach 45 % of the rate over 2 GiB, and mark at most 1 TiB" {
	spreads 45 --checksums off
}

# Each write has a page of the table to itself, which the disks must read and write.
# bats test_tags=latency,slow
@test "with checksums they reach 40 %" {
	spreads 40
}

# threads: prints the number of DST's kernel threads
threads() { cat /proc/[0-9]*/comm 2> /dev/null | grep -c '^kworker/R-dstb'; }
# mirrors FIRST LAST: creates the mirrors vFIRST to vLAST, each of the disks aN and bN
mirrors() {
	local n
	for ((n = $1; n <= $2; n++)); do volume "v$n" --policy mirror --overwrite "/dev/a$n" "/dev/b$n"; done
	for ((n = $1; n <= $2; n++)); do quiet "v$n"; done
}
# disks LAST: creates the disks for the mirrors 0 to LAST. They store nothing, so they use no memory.
disks() {
	local n
	for ((n = 0; n <= $1; n++)); do disk "a$n" 32 memory_backed=0 && disk "b$n" 32 memory_backed=0; done
}

@test "each volume has seven threads of its own, until it stops" {
	policies mirror
	none=$(threads)
	disks 1
	mirrors 0 1
	equal "threads of two mirrors" "$(threads)" $((none + 14))
	dstctl volume stop v1
	retry 5 eval '[ "$(threads)" = $((none + 7)) ]'
}

@test "a disk that hangs does not stall another volume, nor its stop" {
	policies mirror
	disks 1
	volume hung --policy mirror --overwrite /dev/a1 "$(dm_linear slow /dev/b1)"
	quiet hung
	dmsetup suspend --noudevsync slow
	background dd if=/dev/zero of=/dev/dst/hung bs=4k count=1 oflag=direct
	defer dmsetup resume --noudevsync slow
	mirrors 0 0
	at_most 1 dd if=/dev/zero of=/dev/dst/v0 bs=1M count=8 oflag=direct
	at_most 5 dstctl volume stop v0
}

# free_kib: prints the free memory, including the pages in the lists of the CPUs
free_kib() {
	echo 3 > /proc/sys/vm/drop_caches
	sleep 3
	awk '$1 == "nr_free_pages" || $1 == "count:" { pages += $2 } END { print 4 * pages }' /proc/zoneinfo
}

@test "a small idle mirror uses at most 1.5 MiB of memory" {
	policies mirror
	disks 8
	mirrors 0 0
	before=$(free_kib)
	mirrors 1 8
	each=$(((before - $(free_kib)) / 8))
	echo "# KiB for each mirror: $each" >&3
	[ $each -le 1536 ]
}
