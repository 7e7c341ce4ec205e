# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# DST, with default settings.
modprobe dstblk
dev=/dev/dst/v

# exported DISK: exports the disk on the other machine, and sets $url
exported() {
	port=$((port + 1)) url=dst://$there:$port/e$port
	far dstctl export add "e$port" "$1" --listen "dst://$there:$port" --allow any > /dev/null
}
create() { dstctl volume create v --overwrite --policy "$@" > /dev/null; }
is_clean() { dstctl volume show v --json | jq -e '.dirty == 0' > /dev/null; }
mirror() {
	local nodes=("$1") name
	for name in "${@:2}"; do exported "$name"; nodes+=("$url"); done
	create mirror "${nodes[@]}"
	poll=10 eventually is_clean
}
single() { exported "$1"; create linear "$url"; }
rebuild() {
	big "old$port"
	create mirror "$1" "/dev/mapper/old$port"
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
down() { dstctl volume stop v --force > /dev/null; }
