# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A program reads 4 KiB from a remote disk, with one system call for each read. This runs on Linux 6.12 in a VM that counts
# instructions: those of both ends, above the raw disk. The last figure is for a disk that takes 0.3 ms. The link takes no time,
# and the same workers serve both ends, so depth 32 is the best case. For two machines, see `batches`.
# The peers do not encrypt, so DST has `--encryption off` here.
# counts instructions
# systems: dst dst-off nvme
there=127.0.0.1 encryption=off
echo 16 > /proc/sys/vm/nr_hugepages
# cost DEVICE DEPTH: prints the nanoseconds, which are instructions, for each read
cost() {
	fio --name=cost --filename="$1" --iodepth="$2" --rw=randread --thread --ioengine=io_uring --direct=1 --mem=shmhuge \
		--norandommap --gtod_reduce=1 --time_based --ramp_time=40ms --runtime=100ms --output-format=json |
		jq '1e9 / .jobs[0].read.iops | round'
}
disk fast 64 irqmode=0
disk slow 64 completion_nsec=300000
dd if=/dev/zero of=/dev/fast bs=1M count=64 oflag=direct status=none
raw=$(cost /dev/fast 1)
single /dev/fast
one=$(cost "$dev" 1)
figure "depth 1" $((one - raw)) instructions '<=' 36000
many=$(cost "$dev" 32)
figure "depth 32" $((many - raw)) instructions '<=' 11000
down
single /dev/slow
one=$(cost "$dev" 1)
four=$(cost "$dev" 4)
figure "rate at depth 4, of that at depth 1" $((100 * one / four)) % '>=' 320
