#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# This release uses the pools of each earlier one, and scripts for those still work: see selftests/corpus.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/pools
load ../lib/corpus

export BATS_TEST_TIMEOUT=600

old_pool() {
	hosts a
	unpacked pool
	corpus_data
	dd if="$part/disk" of="${pv[a]}" bs=1M conv=fsync,sparse status=none
	sed "s|/dev/loop[0-9]*|${pv[a]}|" "$part/pool.json" | inside a tee /etc/dst/pool.json
	on a key replace "$(key_of a)"
	restore a
	got "$old" "$(device a)"
	on a volume clone v@first before
	got "$new" "$(device_of a before)"
	all_well a
}
@test "a pool with a volume and a snapshot" { each_release old_pool; }

@test "a pool whose file has an unknown key is not taken for lost" {
	pools a
	inside a sed -i '1a "later": 1,' /etc/dst/pool.json
	refused "unknown key.*upgrade DST$" pool a
	refused "unknown key.*upgrade DST$" on a pool remove
	not healthy a
}

@test "no option, key of JSON or metric has gone" {
	names_for_scripts > "$BATS_TEST_TMPDIR/names"
	equal missing "$(LC_ALL=C sort -u "$BATS_TEST_DIRNAME"/../corpus/*/names.txt | LC_ALL=C comm -23 - "$BATS_TEST_TMPDIR/names")" ""
}
