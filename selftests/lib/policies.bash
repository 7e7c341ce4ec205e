# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Functions for tests with the policies of selftests/policy/hostile, on top of helpers and volumes: `load ../lib/policies`.

# These tests need a system without policies.
teardown() { common_teardown && no_policies; }

hostile=$BATS_TEST_DIRNAME/../build/hostile

# loaded NAME: loads a hostile policy
loaded() {
	dstctl policy load "$hostile/$1.bpf.o" || return
	defer policy_gone "$1"
}
policy_gone() { [ ! -e "/sys/fs/bpf/dst/$1" ] || rm "/sys/fs/bpf/dst/$1"; }
# switched NAME LEVEL: selects the invalid answers of a hostile policy. The map of an earlier test may be there for a moment.
switched() { retry 10 bpftool map update name "k_$1" key 0 0 0 0 value "$2" 0 0 0; }
# writes [BLOCK], reads [BLOCK]: one request of 4 KiB to v
writes() { dd if=/dev/urandom of=/dev/dst/v bs=4k count=1 seek="${1:-0}" oflag=direct status=none; }
reads() { dd if=/dev/dst/v of=/dev/null bs=4k count=1 skip="${1:-0}" iflag=direct status=none; }
# blank MEGABYTES NAME...: creates disks
blank() {
	local name
	for name in "${@:2}"; do disk "$name" "$1" > /dev/null || return; done
}
# holders FIRST LAST: prints the holders of these MiB of v, for example "01 12"
holders() {
	local mib
	for ((mib = $1; mib <= $2; mib++)); do dstctl map v $((mib * 2048)) --json; done | jq -rs 'map([.legs[].node] | sort | join("")) | join(" ")'
}
# settled: waits for the end of the pass of v
settled() { retry 60 volume_is v moving false; }
