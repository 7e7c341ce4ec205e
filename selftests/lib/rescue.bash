# SPDX-License-Identifier: GPL-2.0
# Helpers for the tests of "volume recover". The volume is v, and its disks that can fail are n0, n1 and so on.

# The disk below a dead n0 can still be read.
warning_allow 'is a node of volume v, too' 'did not answer in 20 seconds'

dies() { for node; do dm_fail "n$node"; done; }
_toll() { jq -c '[.absent, .old / 1048576, .lost / 1048576]'; }
# would_cost COST NODE...: a dry run with these nodes reports COST, which has the absent nodes, the old MiB and the lost MiB
would_cost() { equal "dry run" "$(dstctl volume recover v --json "${@:2}" | _toll)" "$1"; }
# costs COST [NODE...]: a dry run and then the recovery report COST. Without nodes, v runs, and is stopped first
costs() {
	local cost=$1
	shift
	# shellcheck disable=SC2154 # set by stop_rest
	if [ $# = 0 ]; then stop_rest && set -- "${rest[@]}"; fi
	would_cost "$cost" "$@"
	equal recovery "$(recovered v --json "$@" | _toll)" "$cost"
	defer _volume_gone v init
}
# junk NAME: prints a disk that has been used before
junk() { dd if=/dev/urandom of="$(disk "$1" 17)" bs=1M count=17 oflag=direct status=none && echo "/dev/$1"; }
