# shellcheck shell=bash disable=SC2034
# SPDX-License-Identifier: GPL-2.0
# The disks, the link and the loads of first-hour, and of the situations that refer to it.
modprobe simdisk
wire 200 10
poll=1 seed=0

# ssds MODEL GIB [COMMAND]...: makes /dev/sim0 and /dev/sim1 anew. They store no zeroes, so all loads write zeroes.
ssds() {
	local commands=("add $(($2 << 21)) 1" "delay 100 100" "rate 2000") command n
	[ "$1" != SATA ] || commands+=("rate 500" "zeroes 0" "flush 1000")
	[ "$1" != HDD ] || commands+=("rate 200" "zeroes 0" "seek 6000")
	for n in 0 1; do
		[ ! -b /dev/sim$n ] || echo "$n remove" > /sys/module/simdisk/parameters/command
		for command in "${commands[@]}" "${@:3}"; do echo "$n $command" > /sys/module/simdisk/parameters/command; done
	done
}
random() { load --rw=randwrite --bs=4k --zero_buffers --iodepth="$1" --randseed=$((++seed)) "${@:2}"; }
random_for() { random "$1" --time_based --runtime="$2" "${@:3}"; }
