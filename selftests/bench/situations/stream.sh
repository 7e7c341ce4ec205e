# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# One program streams to and from a remote disk, with 96 requests of 1 MiB at a time. The sysctls of TCP allow large buffers. The
# goal is 80 % of the link. DRBD reads its local copy, so only its writes count.
# systems: dst nvme drbd
wire 200 10
large_buffers
# carried: prints the bytes that have passed the link in the direction of the data. A target may read far ahead of that.
carried() { cat "/sys/class/net/$([ "${loopback-}" ] && echo lo || echo wire)/statistics/$([ "$way" = read ] && echo rx || echo tx)_bytes"; }
n=0
for kind in "10 1" "50 1" "10 10" "50 10"; do
	read -r ms gbit <<< "$kind"
	n=$((n + 1))
	wire $((ms * 1000)) "$gbit"
	blank $n
	single /dev/sim$n
	for way in write read; do
		[ "$system $way" != "drbd read" ] || continue
		fio --name=stream --filename="$dev" --direct=1 --ioengine=io_uring --thread --zero_buffers --rw=$way --bs=1M \
			--iodepth=96 --time_based --runtime=60 > /dev/null &
		# Each byte costs CPU time here, so it stops as soon as the link is full. Otherwise TCP gets 130 round trips to gain speed.
		for _ in {1..13}; do
			before=$(carried)
			took sleep "${ms}e-2"
			seen=$((($(carried) - before) / us))
			((seen * 100 < link * 95)) || break
		done
		kill $!
		wait $! || :
		figure "$ms ms, $gbit Gbit/s, $way" "$seen" MB/s '>=' $((link * 80 / 100))
	done
	sleep 1
	down
done
