# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# The volumes have parity: 2+1 for the history, and 3+2 for the files.
# shellcheck source=selftests/system/power/guest/on-dst.sh
. /x/selftests/system/power/guest/on-dst.sh
storage_up() {
	local volume=$1 how=$2 nodes=("${@:3}") data=2
	if [ "$volume" = hist ]; then nodes+=("$(leg e)"); else data=3 nodes+=("$(leg f)" "$(leg g)" "$(leg h)"); fi
	modprobe dstblk || return
	if [ "$how" = create ]; then
		dstctl volume create "$volume" --policy spread --param data=$data --param parity=$((${#nodes[@]} - data)) --size 60M "${nodes[@]}"
	else
		dstctl volume assemble "$volume" "${nodes[@]}" --takeover
	fi
}
storage_scrub() { dstctl volume scrub "$1" --wait --json | jq -e '.differed == 0 and .skipped == 0' || { dstctl status "$1"; return 1; }; }
