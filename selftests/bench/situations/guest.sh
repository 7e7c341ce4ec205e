# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A written guest's disk of 100G, on the SATA disks of `first-hour` with a flush of 2 ms, as desktop SSDs have it. It should have 95 % of
# the rates of an ordinary volume. DRBD has one primary. In a migration, the guest writes 1000 blocks a second, flushes, and goes on
# with a write on the machine of the other copy.
# systems: dst drbd
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

rates() {
	random 32 --number_ios=20000
	random_for 32 300ms
	rate=("$iops")
	random_for 1 1
	rate+=("$iops")
	random_for 1 1 --fdatasync=1
	rate+=("$iops")
	random_for 32 300ms --rw=randread --ramp_time=1
	rate+=("$iops")
	load --rw=write --bs=1M --zero_buffers --iodepth=4 --size=256M
	rate+=("$mbs")
}
labels=("random writes, depth 32" "random writes, depth 1" "random writes with fdatasync" "random reads, depth 32" "a stream of writes")
units=("a second" "a second" "a second" "a second" MB/s)

ssds SATA 101 "zeroes 1" "flush 2000"
if [ "$system" = dst ]; then failing_over 100 /dev/sim{0,1}; else whole 100 /dev/sim{0,1}; fi
make_written
rates
if [ "$system" = dst ]; then
	ordinary=("${rate[@]}")
	poll=10 eventually is_clean
	make_guest
	rates
fi
for i in "${!rate[@]}"; do figure "${labels[i]}" "${rate[i]}" "${units[i]}" ${ordinary:+'>=' $((ordinary[i] * 95 / 100))}; done
[ "$system" = dst ] || exit 0

poll=10 eventually is_clean
prepare_migration
random_for 4 20 --rate_iops=1000
goes_on() {
	sync "$dev"
	dd if=/dev/zero of="$next_dev" bs=4k count=1 oflag=direct status=none
}
took goes_on
figure "a migration holds I/O for" "$us" us '<=' 500000
