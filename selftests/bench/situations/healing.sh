# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# Eight machines with pools have 64 volumes, which DST has placed. One machine dies, and the timers rebuild its copies and witnesses.
# Each of its copies has 80 MiB of data, and each link 50 Mbit/s, as if a copy had 16 GiB at 10 Gbit/s. ssh does not use these slow
# links. The time runs from the end of the delay until each volume has two copies. The goal is half of what the seven other links can
# carry. Then a second machine is evacuated. That reads each new copy back before it gives up the old one, so its data crosses a link
# twice.
# This needs 9 GiB in `$DST_CACHE`.
# systems: dst
# shellcheck source=selftests/bench/guest/pools.sh
. /x/bench/guest/pools.sh
mib=80 mbit=50

# fill N: writes the volumes that have a copy on mN, and sets $bytes to their sum
fill() {
	local name primary device
	bytes=0
	while read -r name primary; do
		device=$(on "${primary#m}" volume show "$name" --json | jq -r '"\(.major):\(.minor)"')
		dd if=/tmp/data of="/dev/$(basename "$(readlink "/sys/dev/block/$device")")" bs=1M oflag=direct conv=fsync,nocreat status=none
		bytes=$((bytes + (mib << 20)))
	done < <({ on 1 machine list --json || :; } | jq -r --arg m "m$1" '.volumes[] | select(.copies | index($m)) | "\(.name) \(.primary)"')
}
links() { local m; for m in $(seq "$1"); do cable "$m" delay 100us "${@:2}"; done; }
# holds CONDITION: it is true for each volume, on its primary
holds() {
	local m
	for m in {1..7}; do on "$m" volume list --json; done |
		jq -se "add | map(select(.state != \"standby\")) | length == 64 and all($1)" > /dev/null
}
# use LABEL LINKS: reports which part of so many links has carried $bytes in $us
use() {
	figure "$1: time" "$us" us
	figure "$1: use of the links" $((bytes * 8 * 100 / (us * mbit * $2))) % '>=' 50
}

head -c ${mib}M /dev/urandom > /tmp/data
cluster 8
on 1 cluster set --heal-after 60 > /dev/null
for n in {1..64}; do on $((n % 8 + 1)) volume create "v$n" --size ${mib}M > /dev/null; done
fill 8
links 8 rate ${mbit}mbit
cable 8 loss 100%
ip link set ssh8 nomaster
took on 1 machine list > /dev/null || :
figure "machine list beside the dead machine" "$us" us '<=' 3000000
# The standbys take over, and the delay passes.
sleep 100
SECONDS=0
for m in {1..7}; do
	while :; do
		due=$((SECONDS + 60))
		on "$m" machine sync --if-pending || :
		((SECONDS >= due)) || sleep $((due - SECONDS))
	done &
	timers+=($!)
done
poll=2 took eventually holds '.least_copies == 2'
use "a dead machine" 7
poll=2 eventually holds '.state == "active"'
figure "a dead machine: until each volume is healthy" $((SECONDS * 1000000)) us
kill "${timers[@]}"

links 7
fill 7
links 7 rate ${mbit}mbit
took on 1 machine evacuate m7
use "an evacuation" 6
