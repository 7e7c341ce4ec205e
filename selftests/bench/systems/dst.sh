# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# DST, with default settings. dst-off.sh and dst-clear.sh set ${settings[@]} and $encryption.
modprobe -a dstblk dm-zero
dev=/dev/dst/v
dstctl key create k > /dev/null

# exported DISK: exports the disk on the other machine, and sets $url
exported() {
	port=$((port + 1)) url="dst://$there:$port/e$port?key=k"
	far dstctl export add "e$port" "$1" --listen "dst://$there:$port" --allow key:k --encryption "${encryption:-on}" > /dev/null
}
create_unwritten() { dstctl volume create v --overwrite "${settings[@]}" --policy "$@" > /dev/null; }
# The peers have no unwritten space, and only the situations first-hour and new-volume are about it.
# If the disks are larger than the memory, $used names the ranges that are written, as FIRST:LENGTH in MiB.
create() {
	local range
	create_unwritten "$@"
	[ "${used-}" ] || blkdiscard --zeroout --force "$dev" 2> /dev/null
	for range in ${used-}; do blkdiscard --zeroout --force --offset "${range%:*}M" --length "${range#*:}M" "$dev" 2> /dev/null; done
	sync "$dev"
}
is_clean() { dstctl volume show v --json | jq -e '.dirty == 0' > /dev/null; }
mirror() {
	local nodes=("$1") name
	for name in "${@:2}"; do exported "$name"; nodes+=("$url"); done
	create mirror "${nodes[@]}"
	poll=10 eventually is_clean
}
single() { exported "$1"; create linear "$url"; }
rebuild() {
	local lines
	big "old$port"
	# The first disk keeps its data while the volume is written.
	mapfile -t lines < <(dmsetup table "${1##*/}")
	table "${1##*/}" "${lines[0]}" "2048 $(($(blockdev --getsz "$1") - 2048)) zero"
	# That data is not what was written, so it must have no checksums. The resync still reads and writes the table.
	settings=(--checksums off)
	create mirror "$1" "/dev/mapper/old$port"
	table "${1##*/}" "${lines[@]}"
	dstctl node suspend v 1 > /dev/null
	dstctl volume set v --checksums on > /dev/null
	exported "$2"
	dstctl node replace v 1 "$url" --overwrite > /dev/null
}
# The first site needs more than half of the votes, so it also has a witness.
distant() {
	disk witness 8
	exported "$2"
	create sites "$1,zone=1" "$url,zone=2" --witness /dev/witness
	poll=5 eventually is_write_behind
}
is_write_behind() { dstctl node show v --json | jq -e '.[1].state == "write-behind"' > /dev/null; }
# With this limit a small volume has the layout of a large one, and so its journal.
array() {
	local nodes=() name policy=(spread --param data="$2" --param parity=2)
	for name in "${@:3}"; do
		if [ "$name" = "${near-}" ]; then url=$name; else exported "$name"; fi
		nodes+=("$url")
	done
	[ "$2" != 1 ] || policy=(mirror)
	create_unwritten "${policy[@]}" --size "$1M" --max-size 1T "${nodes[@]}"
	last=$((${#nodes[@]} - 1))
}
lose_last() { dstctl node suspend v "$last" > /dev/null; }
replace_last() {
	exported "$1"
	dstctl node replace v "$last" "$url" --overwrite > /dev/null
}
whole() {
	exported "$3"
	whole_export=e$port
	create_unwritten mirror --size "$1G" "$2" "$url"
	dev=/dev/dst/v
}
leave() { dstctl node suspend v 1 > /dev/null; }
resync() {
	dstctl node resume v 1
	dstctl volume wait v --until in-sync --timeout 3600
} > /dev/null
come_back() { written_by sim1 resync; }
is_written() { dstctl volume show v --json | jq -e '.written == .size' > /dev/null; }
# Writing all of a large volume would take long here. Scattered writes let DST do that.
# The table of terabytes takes minutes of CPU time. So unless $summed is set, such a volume gets its checksums only afterwards, and
# its summing pass is paused. A write then causes the same requests for its page of the table as with a full one.
make_written() {
	local is_large=$(($(blockdev --getsize64 "$dev") >> 40 && ${#settings[@]} == 0 && !${summed:-0}))
	((!is_large)) || dstctl volume set v --checksums off > /dev/null
	load --rw=randwrite --bs=4k --zero_buffers --iodepth=32 --number_ios=7000
	eventually is_written
	poll=10 eventually is_clean
	((!is_large)) || dstctl volume set v --resync pause --checksums on > /dev/null
}
down() {
	dstctl volume stop v --force > /dev/null
	[ -z "${whole_export-}" ] || far dstctl export remove "$whole_export" --force > /dev/null
}

# ---- the quick start: alpha is this machine, beta the other one, and gamma lies behind beta ----

# on HOST COMMAND...
on() { nsenter -t "$(< "/run/$1.pid")" -m -u -n "${@:2}"; }
# Each has its own host name, configuration and locks. ssh is not in the path of the data, so nsenter takes its place.
make_hosts() {
	local host
	echo 1 > /sys/kernel/debug/dst/machines
	ip netns attach alpha $$
	ip netns add gamma
	ip link add gamma netns far type veth peer name wire netns gamma
	printf '%s\n' "address add 198.51.100.2/24 dev gamma" "link set gamma up" "link set lo up" | ip -n far -batch -
	printf '%s\n' "address add 198.51.100.3/24 dev wire" "link set wire up" "route add default via 198.51.100.2" |
		ip -n gamma -batch -
	ip route add 198.51.100.0/24 via "$there"
	far sysctl -q net.ipv4.ip_forward=1
	mkdir -p /etc/dst /run/dst-pool
	for host in alpha beta gamma; do
		# shellcheck disable=SC2016 # for the inner shell
		nsenter --net="/run/netns/${host/beta/far}" unshare --mount --uts sh -c 'hostname $0
			mount -t tmpfs tmp /etc/dst; mount -t tmpfs tmp /run/dst-pool; echo $$ > /run/$0.pid; exec sleep 100d' "$host" &
		disown
		eventually test -s "/run/$host.pid"
	done
	# shellcheck disable=SC2016 # for that script
	printf '%s\n' '#!/bin/sh' 'host=$1; shift' 'exec nsenter -t "$(cat /run/$host.pid)" -m -u -n "$@"' > /run/enter
	export DST_SSH='sh /run/enter'
}
pooled() {
	local allow=(--allow 192.0.2.0/24 --allow 198.51.100.0/24 --encryption "${encryption:-on}")
	[ -e /run/gamma.pid ] || make_hosts
	echo "2 add $((1 << 21)) 1" > /sys/module/simdisk/parameters/command
	echo "2 delay 100 100" > /sys/module/simdisk/parameters/command
	on alpha dstctl pool create "$2" --listen 192.0.2.1 "${allow[@]}" > /dev/null
	on beta dstctl pool create "$3" --listen "$there" "${allow[@]}" > /dev/null
	on gamma dstctl pool create /dev/sim2 --listen 198.51.100.3 "${allow[@]}" > /dev/null
	on alpha dstctl volume create v --size "$1G" --on alpha,beta --witness-on gamma --failover 15 "${settings[@]}" > /dev/null
	dev=/dev/dst/v
	sleep 10
}
# failing_over GIB DISK DISK: like whole, but with the machines of the quick start, and with failover
failing_over() {
	local access=(--allow 192.0.2.0/24 --allow 198.51.100.0/24) from=(192.0.2.1 "$there" 198.51.100.3) hosts=(alpha beta gamma) i
	make_hosts
	echo "2 add $((1 << 21)) 1" > /sys/module/simdisk/parameters/command
	echo "2 delay 100 100" > /sys/module/simdisk/parameters/command
	for i in 0 1 2; do on "${hosts[i]}" dstctl export add "d$i" "/dev/sim$i" --listen "${from[i]}" "${access[@]}"; done
	on alpha dstctl volume create v --policy mirror --size "$1G" export:d0 "dst://$there/d1" --witness "dst://${from[2]}/d2" --failover 15
	on beta dstctl volume attach v
	dev=/dev/dst/v
} > /dev/null
device_on() { echo "/dev/$(basename "$(readlink "/sys/dev/block/$(on "$1" dstctl volume show v --json | jq -r '"\(.major):\(.minor)"')")")"; }
make_guest() {
	on alpha dstctl volume upgrade v
	on alpha dstctl volume set v --guest
	on alpha dstctl volume acquire v
	dev=$(device_on alpha)
} > /dev/null
prepare_migration() {
	on beta dstctl volume acquire v --next
	on alpha dstctl volume promote v
	next_dev=$(device_on beta)
} > /dev/null
unpool() {
	local host
	on alpha dstctl volume delete v > /dev/null
	for host in alpha beta gamma; do on $host dstctl pool remove > /dev/null; done
	eventually remove_tables
	echo "2 remove" > /sys/module/simdisk/parameters/command
}
