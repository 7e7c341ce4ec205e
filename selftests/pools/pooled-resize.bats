#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Volumes in pools change their size, also as clones, and while a machine is away.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

# pool_mib MACHINE FIELD: prints a size of its pool in MiB
pool_mib() { on "$1" pool show --json | jq ".pool.$2 / 1048576 | floor"; }
# random_at DEVICE MIB COUNT: writes random data there
random_at() { dd if=/dev/urandom of="$1" bs=1M seek="$2" count="$3" iflag=fullblock oflag=direct conv=fsync status=none; }

# bats test_tags=slow
@test "a shared clone of a small template grows during its resync, on both machines at once" {
	hosts a b w
	for m in a b w; do pool $m --overcommit 1000; done
	on a volume create template --size 20M --on a
	random_at "$(device_of a template)" 0 20
	on a snapshot create template base
	defer eval 'echo 0 > /sys/kernel/debug/dst/first_region_ms'
	echo 4000 > /sys/kernel/debug/dst/first_region_ms
	on a volume clone template@base v --on a,b --witness-on w --failover 10 --shared 2> "$BATS_TEST_TMPDIR/said"
	grep -q "v is shared" "$BATS_TEST_TMPDIR/said"
	on a volume set v --resync pause
	on b volume wait v --until up --timeout 30
	equal state "$(on a node show v --json | jq -r '.[1].state')" syncing
	on b volume resize v --size 40G
	equal sizes "$(sectors "$(device a)") $(sectors "$(device b)")" "$((40 << 21)) $((40 << 21))"
	random_at "$(device b)" 40000 1
	on a volume set v --resync resume
	on a volume wait v --until in-sync --timeout 120
	on a volume scrub v --wait
	cmp -n 20M "$(device_of a template)" "$(device b)"
	all_well a b w
}

# bats test_tags=slow
@test "a shrink gives room back, but no data, and a refused growth keeps none" {
	pools a b w
	pair
	random_at "$(device a)" 0 20
	fill a
	refused 'may have data beyond' on b copy shrink "$(copy_of b)" --size 12M
	on a volume resize v --size 6M --shrink --accept-data-loss
	for m in a b; do
		equal promised "$(pool_mib $m promised)" 8
		(($(pool_mib $m used) < 8))
	done
	on a volume quiesce v --for 60
	refused 'quiesced' on a volume resize v --size 30M
	on a volume resume v
	equal promised "$(pool_mib b promised)" 8
	on a volume resize v --size 30M
	zeroes "$(device a)" 6M 24M
	intact a
	crash a b w
	restore w b a
	all_well a b w
}

# resize_without_b OPTION...: b is off during a resize
resize_without_b() {
	crash b
	isolate b
	on a volume resize v "$@" 2> "$BATS_TEST_TMPDIR/said"
	grep -q 'b gets the new size' "$BATS_TEST_TMPDIR/said"
	fill a
	reconnect b
	restore b 2> /dev/null
	all_well a b w
}

# bats test_tags=slow
@test "a machine that has missed a growth or a shrink follows when it returns" {
	pools a b w
	pair
	random_at "$(device a)" 0 20
	resize_without_b --size 62M
	equal promised "$(pool_mib b promised)" 64
	resize_without_b --size 6M --shrink --accept-data-loss
	equal promised "$(pool_mib b promised)" 8
	(($(pool_mib b used) < 8))
	isolate a
	becomes b primary
	intact b
}
