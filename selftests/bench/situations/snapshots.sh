# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A volume has a history of snapshots, and 2 MiB change after each. The small history has 16 MiB of data and 2 snapshots, the large one
# 160 MiB, and the long one 20 snapshots. Each link has 50 Mbit/s. `node add` gives a second machine the volume and its snapshots. Then
# the first snapshot and each difference are sent to another cluster. The use of the link counts only the data that has to cross it.
# systems: dst
# shellcheck source=selftests/bench/guest/pools.sh
. /x/bench/guest/pools.sh
mbit=50 change=2

# write NAME MIB COUNT: overwrites a part of the volume
write() {
	local device
	device=$(on 1 volume show "$1" --json | jq -r '"\(.major):\(.minor)"')
	dd if=/dev/urandom of="/dev/$(basename "$(readlink "/sys/dev/block/$device")")" bs=1M seek="$2" count="$3" iflag=fullblock \
		oflag=direct conv=fsync,nocreat status=none
}
# send_all NAME SNAPSHOTS
send_all() {
	local n base=()
	for n in $(seq "$2"); do
		inside 3 python3 -SEc 'import os, socket, sys
os.dup2(socket.create_server(("", 9000)).accept()[0].detach(), 0)
os.execvp("dstctl", sys.argv[1:])' dstctl snapshot receive "$1" --json &
		until inside 3 ss -Hltn sport 9000 | grep -q .; do sleep 0.01; done
		inside 1 bash -c 'dstctl snapshot send "$@" --json > /dev/tcp/192.0.2.3/9000' - "$1" "${base[@]}" "s$n"
		wait $!
		base=("s$n")
	done
}
# use LABEL MIB: reports which part of the link has carried so much in $us
use() {
	figure "$1: time" "$us" us
	figure "$1: use of the link" $((($2 << 20) * 8 * 100 / (us * mbit))) % "${@:3}"
}
# history NAME MIB SNAPSHOTS
history() {
	local n
	on 1 volume create "$1" --size "$2M" --on m1 > /dev/null
	write "$1" 0 "$2"
	for n in $(seq "$3"); do
		on 1 snapshot create "$1" "s$n" > /dev/null
		write "$1" $((n * change % $2)) $change
	done
	took on 1 node add "$1" --on m2 > /dev/null
	[ "$(on 1 snapshot list "$1" --json | jq 'all(.machines | length == 2)')" = true ]
	use "$1, rebuild" $(($2 + $3 * change)) '>=' 70
	took send_all "$1" "$3" > /dev/null
	use "$1, send" $(($2 + ($3 - 1) * change))
}

cluster 2
machine 3
for m in 1 2 3; do cable $m delay 100us rate ${mbit}mbit; done
history small 16 2
history large 160 2
history long 16 20
