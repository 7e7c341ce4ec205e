# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A machine has 20 and then 200 volumes in its pool. Another one has 64 and then 640 on whole disks. A figure is the cost of a
# command with many volumes, in % of that with a tenth of them. Computing takes no virtual time, so the cost is in cycles of the
# host's CPU, which must be idle. It is the least of three runs, except for the boot, which is `config restore`.
# The boot on whole disks has no figure: with 640 volumes it computes for more than 40 s, and the watch ends such a kernel.
# systems: dst
# shellcheck source=selftests/bench/guest/pools.sh
. /x/bench/guest/pools.sh
gcc -x c -o /tmp/cycles - <<< 'int printf(const char *, ...); int main(void) { printf("%llu\n", __builtin_ia32_rdtsc()); }'
declare -A few

# cost LABEL RUNS COMMAND...: the second call with a label reports the figure
cost() {
	local began least
	least=$(for _ in $(seq "$2"); do
		began=$(/tmp/cycles)
		"${@:3}" > /dev/null
		echo $(($(/tmp/cycles) - began))
	done | sort -n | head -n 1)
	[ ! "${few[$1]-}" ] || figure "$1" $((100 * least / ${few[$1]})) % '<=' 1500
	few[$1]=$least
}
# costs LABEL DSTCTL...
costs() {
	local command
	# shellcheck disable=SC2086 # several words
	for command in status metrics 'config save'; do cost "$1: $command" 3 "${@:2}" $command; done
}
# forget KIND VERB DSTCTL...: takes all volumes or exports out of the module, as a reboot does
forget() {
	local name
	for name in $("${@:3}" "$1" list --json | jq -r '.[].name'); do "${@:3}" "$1" "$2" "$name" --force &> /dev/null; sleep 0.01; done
}

machine 1
n=0
for count in 20 200; do
	for (( ; n < count; n++)); do on 1 volume create "p$n" --size 8M --on m1 > /dev/null; done
	costs "in a pool" on 1
	cost "in a pool: machine list" 3 on 1 machine list
	forget volume stop on 1
	forget export remove on 1
	inside 1 vgchange -qq -an
	cost "in a pool: boot" 1 on 1 config restore
done
forget volume stop on 1
forget export remove on 1
inside 1 vgchange -qq -an

n=0
for count in 64 640; do
	for (( ; n < count; n++)); do
		truncate -s 4M "/x/disks/d$n"
		dstctl volume create "v$n" "$(losetup -f --show "/x/disks/d$n")" --policy mirror > /dev/null
		sleep 0.01    # these disks take no time, and a clock that stands still ends the kernel
	done
	costs "whole disks" dstctl
done
