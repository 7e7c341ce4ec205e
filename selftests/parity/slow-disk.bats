#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# One slow disk does not slow 4+2 on three machines with failover.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/parity
load ../lib/machines

export BATS_TEST_TIMEOUT=1200

# three_machines: a is the primary, and has the nodes 0 and 1
three_machines() {
	local n m nodes=()
	requires module simdisk
	modprobe simdisk
	policies spread
	for n in {0..5}; do sim_disk "$n"; done
	machines a b c
	for n in {0..5}; do
		m=${all[n / 2]}
		ns=$m exported "d$n" "/dev/sim$n" --listen "dst://${ip[$m]}" --allow 10.9.0.0/24
		if [ "$m" = a ]; then nodes+=("export:d$n"); else nodes+=("dst://${ip[$m]}/d$n"); fi
	done
	defer _all_stopped
	on a volume create v --policy spread --param data=4 --param parity=2 --failover 15 "${nodes[@]}"
	for m in b c; do on $m volume attach v; done
	writes_on a
	all_well a b c
}
# goes_on_without NODE: writes stop waiting for its slow disk, and it returns when that is fast
goes_on_without() {
	local began
	three_machines
	sim "$1" delay 300000 300000
	for _ in {1..30}; do writes_on a; sleep 0.1; done
	tells a "node $1 .*because it was slow"
	began=$(now_ms)
	for _ in {1..10}; do writes_on a; done
	(($(now_ms) - began < 1000))
	sim "$1" delay 50 200
	ns=a in_sync v 200
	all_well a b c
}

@test "writes stop waiting for a slow disk of a standby" { goes_on_without 3; }
@test "writes stop waiting for a slow disk of the primary" { goes_on_without 0; }
