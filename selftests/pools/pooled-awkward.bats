#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Volumes in pools whose primary, addresses or disks are not as "volume create" has left them.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

# bats test_tags=slow
@test "a primary without a copy, and nodes with other addresses, are found" {
	pools a b w c
	on a volume create v --size 8M --on a,b --witness-on w
	on a volume stop v
	on a key copy "$(key_of a)" --to c
	on c volume assemble v dst://{a,b,w}/"$(copy_of a)?key=$(key_of a)"
	run -0 on w snapshot create v s
	[[ $output == *"taken on a, b"* ]]
	on a volume resize v --size 16M
	equal size "$(sectors "$(device c)")" $((16 << 11))
	refused 'has node 1' on a node add v --on b
}

# bats test_tags=slow
@test "a replace says so if the old machine has become the primary" {
	pools a b c w
	pair
	fill a
	on a volume set v --resync-limit 64k
	killed 3 node replace v 1 --on c
	sleep 3
	on a volume demote v
	on b volume set v --resync-limit none
	run -0 on a node replace v 1 --on c
	[[ $output == *"b stays the primary"* ]]
	intact b
	equal copies "$(holders)" "a c w"
}

# bats test_tags=slow
@test "a copy whose disk takes no writes is replaced, and does not keep its volume from being deleted" {
	warning_allow 'going on without the pool' 'as soon as it can' 'so it stays there'
	pools a b c
	on a volume create v --size 8M --on a,b
	fill a
	blockdev --setro "${pv[b]}"
	defer blockdev --setrw "${pv[b]}"
	run -0 on a node replace v 1 --on c
	[[ $output == *"b will delete its former copy"*"is on c" ]]
	all_well a
	run -0 on a volume delete v
	[[ $output == *"will delete its copy"* ]]
	equal copies "$(holders)" b
}

# bats test_tags=slow
@test "config save keeps what the pool does not start: a standby on the witness, and a logical volume with a similar name" {
	pools a b w
	pair
	on w volume attach v
	DM_DISABLE_UDEV=1 lvcreate -q --devices "${pv[w]}" -T dst_w/pool -V 8M -n dst-own
	on w export add own /dev/dst_w/dst-own --listen "${ip[w]}" --allow any
	on w config save
	crash w
	restore w || :
	runs_on w v
	inside w grep -q dst-own /etc/dst/config.json
}
