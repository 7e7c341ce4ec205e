# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# The kernel's DRBD 8.4, with large buffers and a resync that may fill the link. Its metadata has a disk of its own, except
# in the first hour.
# It knows only one network namespace, so its link is the loopback device. There both directions share the rate.
cp -a /x/extra/usr/. /usr/
modules lru_cache drbd
echo disabled > /sys/module/drbd/parameters/usermode_helper
mkdir -p /var/lib/drbd
ip link set lo mtu 1500
loopback=1 dev=/dev/drbd0

# side MINOR DISK PROTOCOL
side() {
	local meta=("/dev/meta$port-$1" flex-external flexible)
	if [ "${gib-}" ]; then meta=("$2" flex-internal internal); else disk "meta$port-$1" 16 blocksize=512; fi
	drbdsetup new-resource "r$1"
	drbdsetup new-minor "r$1" "$1" 0
	drbdmeta --force "$1" v08 "${meta[@]:0:2}" create-md &> /dev/null
	drbdsetup attach "$1" "$2" "${meta[0]}" "${meta[2]}" --resync-rate=1200M --c-plan-ahead=20 --c-max-rate=2000M --c-min-rate=0 \
		--c-fill-target=64M ${gib:+--size=${gib}G}
	connect "$1" "$3"
}
# connect MINOR PROTOCOL
connect() {
	drbdsetup connect "r$1" "ipv4:127.0.0.1:$((port + $1))" "ipv4:127.0.0.1:$((port + 1 - $1))" --protocol="$2" \
		--max-buffers=40000 --max-epoch-size=20000
}
both() { [ "$(grep -c "$1" /proc/drbd)" = 2 ]; }
pair() {
	port=$((port + 2))
	side 0 "$1" "$3"
	sleep 0.17    # in virtual time, two sides that start together can cross for ever
	side 1 "$2" "$3"
	eventually both cs:Connected
	sleep 1    # until each side has the state of the other
}
mirror() {
	pair "$1" "$2" "${3:-C}"
	drbdsetup new-current-uuid --clear-bitmap 0
	eventually both 'ds:Up[A-Za-z]*/Up'
	drbdsetup primary 0
}
whole() { gib=$1 mirror "${@:2}"; }
leave() { drbdsetup disconnect "ipv4:127.0.0.1:$((port + 1))" "ipv4:127.0.0.1:$port"; }
resync() {
	connect 1 C
	poll=1 eventually both 'cs:Connected .*ds:Up[A-Za-z]*/Up'
}
come_back() { written_by sim1 resync; }
distant() { mirror "$1" "$2" A; }
# DRBD needs a local copy, too. That one is fast.
single() {
	disk "local$port" $(($(blockdev --getsz "$1") >> 11)) memory_backed=0
	mirror "/dev/local$port" "$1"
}
rebuild() { pair "$1" "$2" C; drbdsetup primary 0 --force=yes; }
down() { eventually drbdsetup secondary 0; drbdsetup down r0; drbdsetup down r1; }
