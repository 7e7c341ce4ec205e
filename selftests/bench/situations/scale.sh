# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A machine has 20 and then 200 volumes in its pool. Another one has 102 and then 1024 on whole disks. A figure is the cost of a
# command with many volumes, in % of that with a tenth of them. A boot is `config restore`. Computing takes no virtual time, so the
# cost is in cycles of the host's CPU. Other work on the host adds cycles, so the cost is the least of five runs, or of three boots.
# The idle traffic is what three machines send in all, with Ethernet headers, for each of six volumes with default settings.
# systems: dst
# shellcheck source=selftests/bench/guest/pools.sh
. /x/bench/guest/pools.sh
gcc -x c -o /tmp/cycles - <<< 'int printf(const char *, ...); int main(void) { printf("%llu\n", __builtin_ia32_rdtsc()); }'
declare -A few

# cost LABEL RUNS PREPARE COMMAND...: calls PREPARE before each run. The second call with a label reports the figure
cost() {
	local began all least
	all=$(for _ in $(seq "$2"); do
		"$3"
		began=$(/tmp/cycles)
		"${@:4}" > /dev/null
		echo $(($(/tmp/cycles) - began))
	done | sort -n | xargs)
	echo "cycles of $1: $all"
	least=${all%% *}
	[ ! "${few[$1]-}" ] || figure "$1" $((100 * least / ${few[$1]})) % '<=' 1500
	few[$1]=$least
}
# A clock that stands still ends the kernel.
pause() { sleep 0.01; }
# costs LABEL DSTCTL...
costs() {
	local command
	# shellcheck disable=SC2086 # several words
	for command in 'config save' status metrics; do cost "$1: $command" 5 pause "${@:2}" $command; done
}
# forget KIND VERB DSTCTL...: takes all volumes or exports out of the module, as a reboot does
forget() {
	local name
	for name in $("${@:3}" "$1" list --json | jq -r '.[].name'); do "${@:3}" "$1" "$2" "$name" --force &> /dev/null; pause; done
}
stop_pool() {
	forget volume stop on 4
	forget export remove on 4
	inside 4 vgchange -qq -an
}
# Each stop checks the links of all volumes, which would take minutes. So the links go first, and the stops get an empty /dev.
stop_disks() {
	rm -rf /dev/dst
	forget volume stop unshare --mount sh -c 'mount -t tmpfs tmp /dev && exec dstctl "$@"' sh
}
sent() { local m; for m in 1 2 3; do inside "$m" cat /proc/net/dev; done | awk '$1 == "eth0:" { sum += $10 } END { printf "%.0f", sum }'; }

# 1024 volumes need nearly all memory of this kernel, so they come first. Their disks are loop devices on one simulated disk.
blank 0
mkdir -p /dev/disk/by-id /etc/dst
n=0
for count in 102 1024; do
	stop_disks
	while ((n < count)); do
		n=$((n + 1))
		loop=$(losetup -f --show --direct-io=on --offset $((4 * n))M --sizelimit 4M /dev/sim0)
		ln -s "$loop" "/dev/disk/by-id/disk-$n"    # as udev does
		dstctl volume create "v$n" "$loop" --policy mirror > /dev/null
		# A creation checks all links, too.
		((n % 32 && n < count)) || { dstctl config save - >> /tmp/saved; stop_disks; }
	done
	jq -s '.[0] + {volumes: map(.volumes[])}' /tmp/saved > /etc/dst/config.json
	cost "whole disks: boot" 3 stop_disks dstctl config restore
	[ "$(dstctl volume list --json | jq length)" = $count ]
	costs "whole disks" dstctl
done
stop_disks
rm -r /dev/disk/by-id
losetup --detach-all
python3 -S -c 'import fcntl, os
LOOP_CTL_REMOVE, control = 0x4C81, os.open("/dev/loop-control", os.O_RDWR)
for n in range(1024): fcntl.ioctl(control, LOOP_CTL_REMOVE, n)'

cluster 3
for n in {1..6}; do on 1 volume create "idle$n" --size 1G > /dev/null; done
sleep 60
before=$(sent)
sleep 300
figure "an idle volume sends" $((($(sent) - before) / 300 / 6)) "bytes a second" '<=' 6143
for n in {1..6}; do on 1 volume delete "idle$n" > /dev/null; done
for m in 1 2 3; do inside "$m" vgchange -qq -an; done

machine 4
n=0
for count in 20 200; do
	for (( ; n < count; n++)); do on 4 volume create "p$n" --size 8M --on m4 > /dev/null; done
	costs "in a pool" on 4
	cost "in a pool: machine list" 5 pause on 4 machine list
	cost "in a pool: boot" 3 stop_pool on 4 config restore
done
