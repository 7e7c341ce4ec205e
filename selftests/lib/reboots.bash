# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Functions for tests in which the host "far" reboots, on top of members: `load ../lib/reboots`.
# shellcheck disable=SC2034,SC2154 # the tests and the other helpers share these variables

# reboot_far [DEVICE]: the new namespace has the same address and the same export, but is another machine to DST
reboot_far() {
	unexport b
	ip link delete to-far
	ip netns delete far
	ip netns add far
	ip link add to-far type veth peer name to-init netns far
	printf '%s\n' "address add ${far%.*}.1/24 dev to-far" "link set to-far up" | ip -batch -
	printf '%s\n' "address add $far/24 dev to-init" "link set to-init up" "link set lo up" | ip -n far -batch -
	ns=far dst export add b "${1:-/dev/b}" --listen "dst://$far" --allow any
}

# timed COMMAND...: sets $took to its milliseconds
timed() {
	local begin=${EPOCHREALTIME/./}
	"$@"
	took=$(((${EPOCHREALTIME/./} - begin) / 1000))
}
