#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# volume delete destroys nothing that is in use, and nothing that its operator does not mean.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

# advised MACHINE CODE: runs the commands of this problem
advised() { inside "$1" sh -exc "$(on "$1" status --json | jq -r ".. | select(.code? == \"$2\").commands[]")"; }

# bats test_tags=slow
@test "a shared volume may be open on a machine that has no copy, or that ssh does not reach" {
	warning_allow 'is shared' "can't take over now"
	pools a b w c
	pair --shared
	printf '[ "$1" != b ] && exec ssh "$@"\n' > "$BATS_TEST_TMPDIR/ssh"
	DST_SSH="sh $BATS_TEST_TMPDIR/ssh" refused 'b is running, but ssh' on a volume delete v
	on a key copy "$(key_of a)" --to c
	on c volume attach v "dst://${ip[a]}/$(copy_of a)?key=$(key_of a)"
	refused 'a machine without a copy' on a volume delete v
	refused 'in use on c' on a volume delete v --on c 9< "$(device c)"
	on a volume delete v --on c
	equal copies "$(holders)" ""
}

# bats test_tags=slow
@test "a machine whose copy was replaced says so, and deletes no other copy" {
	warning_allow 'will delete its former copy'
	pools a b w c
	pair
	fill a
	crash b
	isolate b
	retry 30 _tells a 'dstctl node replace v 1 --on MACHINE'
	on a node replace v 1 --on c
	on a machine forget b
	reconnect b
	restore b
	refused 'no longer has the copy of this machine' on b volume delete v --force
	tells b 'copy remove'
	advised b copy-replaced
	equal copies "$(holders)" "a c w"
	all_well a b c
	intact a
}

# bats test_tags=slow
@test "the first site returns after a start at the second one, deletes nothing there, and gets the volume back" {
	warning_allow 'has been outdated since'
	policies sites
	pools a c
	on a volume create v --size 8M --on a --async-on c
	run -1 on a volume delete v 9< "$(on c snapshot open v auto-c)"
	on c snapshot close v auto-c
	healthy a
	crash a
	isolate a
	retry 60 _tells c "volume recover"
	[[ $(advised c primary-lost) == *"Nothing was changed"* ]]
	on c volume recover v --force-quorum --accept-data-loss "export:$(copy_of c)"
	fill c
	on c snapshot auto
	[[ $(on c snapshot list v 2> /dev/null) == *before-forced-start* ]]
	reconnect a
	not on a config restore
	refused 'has other data' on a volume delete v
	on c volume stop v
	refused 'has other data' on a volume delete v --force
	on c volume recover v --force-quorum --accept-data-loss "export:$(copy_of c)"
	refused 'has an old copy' on c node replace v 0 --on a
	on a copy remove "$(copy_of a)" --accept-data-loss
	on c node replace v 0 --on a
	on c volume stop v
	on a volume assemble v
	intact a
}

@test "--on does not lead to the wrong one of two volumes with one name" {
	pools a c
	on a volume create v --size 8M --on a
	on c volume create v --size 8M --on c
	refused 'a has another volume v' on c volume delete v --on a
	equal copies "$(holders)" "a c"
}
