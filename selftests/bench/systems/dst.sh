# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# DST, with default settings.
modprobe -a dstblk dm-zero
dev=/dev/dst/v

# exported DISK: exports the disk on the other machine, and sets $url
exported() {
	port=$((port + 1)) url=dst://$there:$port/e$port
	far dstctl export add "e$port" "$1" --listen "dst://$there:$port" --allow any > /dev/null
}
create_unwritten() { dstctl volume create v --overwrite --policy "$@" > /dev/null; }
# The peers have no unwritten space, and only the situation new-volume is about it.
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
	create mirror "$1" "/dev/mapper/old$port"
	table "${1##*/}" "${lines[@]}"
	dstctl node suspend v 1 > /dev/null
	exported "$2"
	dstctl node replace v 1 "$url" --overwrite > /dev/null
}
# The first site needs more than half of the votes, so it also has a witness.
distant() {
	disk witness 8
	exported "$2"
	create sites "$1,zone=1" "$url,zone=2" --witness /dev/witness
	poll=5 eventually is_trailing
}
is_trailing() { dstctl node show v --json | jq -e '.[1].state == "trailing"' > /dev/null; }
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
down() { dstctl volume stop v --force > /dev/null; }
