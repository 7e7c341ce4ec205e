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

# boot_pools PART [MACHINE]: that one has no pool yet
boot_pools() {
	local m
	unpacked "$1"
	bytes=$(stat -c %s "$part/a.disk") hosts a b w "${@:2}"
	corpus_data
	for m in a b w; do
		filled_from "$part/$m.disk" "${pv[$m]}"
		sed -i "s|/dev/loop[0-9]*|${pv[$m]}|" "$part/$m/pool.json"
		tar -C "$part/$m" -c . | inside "$m" tar -C /etc/dst -x
	done
	restore w b a
	all_well a b w
}
start_pools() {
	boot_pools pools "$@"
	# After a power failure, either machine may become the primary.
	primary=a standby=b
	has_role a primary || primary=b standby=a
}

old_pools() {
	start_pools
	got_both_ends "$(device $primary)" "$old" "$new"
	got_both_ends "$(device_of a child)" "$new" "$old"
	equal snapshots "$(on w snapshot list v --json | jq -r '.[].snapshot' | xargs)" "first second"
	on b volume clone v@first before --on b
	got_both_ends "$(device_of b before)" "$new" "$new"

	isolate $primary
	becomes $standby primary
	got_both_ends "$(device $standby)" "$old" "$new"
	reconnect $primary
	all_well a b w
	on w snapshot rollback v second
	got_both_ends "$(device $standby)" "$new" "$old"
}
@test "pools start with their key, and a volume fails over, is cloned and is rolled back" { each_release old_pools; }

old_snapshots() {
	local m
	start_pools c
	pool c
	for m in a b; do on $m snapshot scrub v --json | jq -e 'length == 2 and all(.damaged | not)'; done
	tick a b
	all_well a b
	on a snapshot send v first | on w snapshot receive sent --copies 1
	on a snapshot send v first second | on w snapshot receive sent
	on a node replace v "$(on $primary volume show v --json | jq ".nodes[] | select(.where | contains(\"${ip[$standby]}:\")).index")" --on c
	equal machines "$(on a snapshot list v --json | jq -r '.[].machines | sort | join(",")' | xargs)" "$primary,c $primary,c"
	on c volume clone v@first before --on c
	got_both_ends "$(device_of c before)" "$new" "$new"
	on c volume clone v@second after --on c
	got_both_ends "$(device_of c after)" "$new" "$old"
	got_both_ends "$(device_of "$(on w machine list --json | jq -r '.volumes[] | select(.name == "sent").primary')" sent)" "$new" "$old"
}
# bats test_tags=slow
@test "snapshots are scrubbed, sent, and follow their volume to another machine" { each_release old_snapshots; }

old_guest() {
	boot_pools guest
	on w machine list --json | jq -e --arg name "${corpus_guest#*:}" '.volumes[0].long_name == $name and all(.machines[]; .pool.class == "nvme")'
	on b snapshot schedule "$corpus_guest" | grep "7 daily"
	on b volume acquire "$corpus_guest"
	got "$old" "$(device_of b "$corpus_guest")"
	got "$new" "$(device_of b "$corpus_guest")" 4
	put "$new" "$(device_of b "$corpus_guest")"
	not put "$old" "$(device_of a "$corpus_guest")"
	raw=1 got "$old" "$(on a snapshot open "$corpus_guest" first)"
}
@test "a guest's disk keeps its long name, its class and its schedule, and gets a new writer" { with=guest each_release old_guest; }

old_streams() {
	unpacked streams
	pools a
	corpus_data
	on a snapshot receive v --copies 1 < "$part/full"
	got "$old" "$(device a)"
	zeroes "$(device a)" 4M 4M
	on a snapshot receive v < "$part/difference"
	got "$old" "$(device a)"
	got "$new" "$(device a)" 4
}
@test "a full stream and a difference are received" { with=streams each_release old_streams; }

@test "a pool whose file has an unknown key is not taken for lost" {
	pools a
	inside a sed -i '1a "later": 1,' /etc/dst/pool.json
	refused "unknown key.*upgrade DST$" pool a
	refused "unknown key.*upgrade DST$" on a pool remove
	not healthy a
}

@test "no option, key of JSON, metric, tag, file or reply of 'pool serve' has gone" {
	names_for_scripts > "$BATS_TEST_TMPDIR/names"
	equal missing "$(LC_ALL=C sort -u "$BATS_TEST_DIRNAME"/../corpus/*/names.txt | LC_ALL=C comm -23 - "$BATS_TEST_TMPDIR/names")" ""
}
