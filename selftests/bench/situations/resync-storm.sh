# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# Twelve idle volumes resync at the same time, as after a reboot of the other machine. They share a disk there with a volume that
# holds a database. That disk serves one request at a time: up to 128 KiB in 1 ms. The goal is half of the usual commits.
# systems: dst
wire 50 10
disk hdd $((22 * 13)) hw_queue_depth=1 submit_queues=1 max_sectors=256 completion_nsec=1000000
for n in {0..12}; do
	disk "a$n" 22 irqmode=0
	table "b$n" "0 45056 linear /dev/hdd $((45056 * n))"
	exported "/dev/mapper/b$n"
	dstctl volume create "v$n" --policy mirror "/dev/a$n" "$url" > /dev/null
	dstctl volume wait "v$n" --until in-sync --timeout 60 > /dev/null
done
dev=/dev/dst/v0
commits() { load --rw=randwrite --sync=1 --ioengine=psync --size=1M --time_based --runtime=1; }
commits
figure "commits without a resync" "$iops" "a second"
usual=$iops
head -c 20M /dev/urandom > /tmp/data
for n in {1..12}; do
	dstctl node suspend "v$n" 1 > /dev/null
	dd if=/tmp/data of="/dev/dst/v$n" bs=1M oflag=direct conv=fsync status=none
done
for n in {1..12}; do dstctl node resume "v$n" 1 > /dev/null; done
sleep 0.5
traffic hdd commits
figure "commits beside the resyncs" "$iops" "a second" '>=' $((usual / 2))
figure "all writes to that disk meanwhile" "$seen" MB/s
