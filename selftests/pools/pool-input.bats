#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The files of a pool after a slip in an editor, sizes as people type them, and text from peers.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=900

# edit FILE SCRIPT: changes a file of machine a with sed. unchanged FILE: nothing has written to it since. undo FILE
edit() { inside a cp -p "$1" "$BATS_TEST_TMPDIR/before" && inside a sed -i "$2" "$1" && inside a cp "$1" "$BATS_TEST_TMPDIR/after"; }
unchanged() { inside a cmp "$1" "$BATS_TEST_TMPDIR/after"; }
undo() { inside a cp -p "$BATS_TEST_TMPDIR/before" "$1"; }

@test "a broken config.json stops nothing of the pool, and its sizes may have fractions" {
	pools a
	on a volume create v --size 9.02MiB --on a
	on a volume resize v --size 9.02M
	on a volume resize v --size 10244k
	on a volume resize v --size 10.00M
	on a volume resize v --size 10.00M --shrink
	equal size "$(on a volume show v --json | jq .size)" $((10244 << 10))
	fill a
	on a config save
	edit /etc/dst/config.json 's/"volumes": \[\]/&,/'
	crash a
	refused "config.json, line [0-9]+: a comma too many" on a config restore
	intact a
	tells a "config.json  DOWN: only the pool starts"
	on a volume set v --grace 9
	on a volume set v --name w
	on a volume delete w
	unchanged /etc/dst/config.json
}

@test "a slip in pool.json is named, no wrong value becomes a default, and the file stays" {
	local file=/etc/dst/pool.json slip
	pools a
	on a volume create v --size 8M --on a
	fill a
	for slip in '1a "overcommit": 1.5,|whole number' '1a "overcommit": "2",|whole number' '1a "overcommit": 0,|1 to 1000' \
		's/"any[^"]*"/1/|entry of .allow' '/"listen"/d|listen. is missing' '1a "thin": "x",|duplicate' 's/"pool",/&,/|a comma too many'; do
		edit $file "${slip%|*}"
		tells a "pool.json.*${slip#*|}"
		refused "pool.json.*${slip#*|}" pool a
		refused "pool.json.*${slip#*|}" on a pool remove
		unchanged $file
		undo $file
	done
	edit $file '$ d'
	refused "pool.json, line" on a config save
	undo $file
	edit $file '1s/^/\xef\xbb\xbf/; s/$/\r/'
	crash a
	restore a
	all_well a
	equal saved "$(on a config save - | jq -c '.exports + .volumes | map(.name | select(startswith("v")))')" "[]"
	inside a truncate -s 0 $file
	crash a
	refused "pool.json is empty. Repeat 'dstctl pool create'" on a config restore
	pool a
	restore a
	intact a
}

# bats test_tags=slow
@test "a damaged cluster.json or key is named and kept, and its note is applied after the repair" {
	local file=/etc/dst/cluster.json slip key
	warning_allow 'as soon as it can'
	pools a b
	on a volume create v --size 8M --on a,b
	isolate b
	on a volume delete v
	for slip in 's/"notes"/"note"/|unknown key' 's/"serial": \([0-9]*\)/"serial": "\1"/|whole number' 's/7700"$/&,/|a comma too many'; do
		edit $file "${slip%|*}"
		tells a "cluster.json.*${slip#*|}"
		refused "cluster.json.*${slip#*|}" on a machine sync
		on a volume create own --size 8M --on a
		on a volume delete own
		unchanged $file
		undo $file
	done
	reconnect b
	on a machine sync
	equal holders "$(holders)" ""
	key=$(key_of a)
	edit "/etc/dst/keys/$key" 's/.$//'
	tells a "keys/$key is not a key"
	refused "is not a key" on a key replace "$key"
	run -1 pool a
	unchanged "/etc/dst/keys/$key"
	inside a mv "/etc/dst/keys/$key" /etc/dst/
	on a key replace "$key"
	all_well a b
}

@test "what ssh prints stays text" {
	pools a
	printf '%s\n' '#!/bin/sh' "printf 'refus\\351 \\033[2J' >&2; exit 255" | install /dev/fd/0 "$BATS_TEST_TMPDIR/ssh"
	export DST_SSH=$BATS_TEST_TMPDIR/ssh
	run -1 on a volume create v --size 8M --on a,b
	[[ $output == *"refus? ?[2J"* ]]
	run -1 on a volume create v --size 8M --on a,b --json
	[[ $(jq -r .error <<< "$output") == *"refus? ?[2J"* ]]
}
