#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# DST chooses the machines of volumes in pools, and each machine knows each volume.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=1800

# copies_each MACHINE: prints the number of copies on each machine, in ascending order
copies_each() { on "$1" machine list --json | jq -r '[.volumes[].copies[]] | group_by(.) | map(length) | sort | join(" ")'; }

@test "a volume gets what one, two and three machines can give" {
	warning_allow 'only one machine' 'only two machines'
	policies spread
	pools a b c
	run -0 on a volume create one --size 8M
	[[ $output == *'gets one copy'* ]]
	refused 'needs 3 machines.*copy 2' on a volume create v --size 8M --copies 2
	on b machine add a
	run -0 on a volume create two --size 8M
	[[ $output == *'no witness and no failover'*'2 copies'* ]]
	refused 'failover needs' on a volume create v --size 8M --failover 15
	refused "can't reach nowhere" on a machine add nowhere
	on a machine add c
	refused 'copy 1: .*has room for' on c volume create v --size 1G
	on c volume create v --size 8M --dry-run | grep 'c .*copy, primary'
	equal copies "$(holders)" "a a b"
	killed 2 volume create v --size 8M
	on c volume create v --size 8M | grep '2 copies and a witness, healthy; . stands by'
	on b volume create three --size 8M --copies 3 | grep '3 copies, healthy; ., . stand by'
	on b volume create shards --size 8M --parity 2+1 --failover 0 | grep '2+1'
	all_well a b c
	isolate c
	refused 'its witness: .*c does not answer' on a volume create late --size 8M
}

# bats test_tags=slow
@test "a machine that is long away with nodes that do not heal still counts for a new volume" {
	pools a b c
	on a machine add b
	on a machine add c
	on a cluster set --heal-after 60
	on a volume create v --size 8M --on a,b
	on a volume set v --heal off
	isolate c
	sleep 90
	refused 'its witness: .*c does not answer' on a volume create late --size 8M
}

# bats test_tags=slow
@test "copies and clones fill the zones evenly, and a rebalance gives a new machine its share" {
	local n
	bytes=1G pools a b c d w
	on a machine add a b --zone north
	on a machine add c d --zone south
	on a volume create v --size 20M
	fill a
	on a snapshot create v gold
	for n in {1..7}; do on a volume clone v@gold "clone$n"; done
	on a machine list --json | jq -e 'all(.volumes[]; .copies | sort | join(",") | test("^[ab],[cd]$"))'
	[[ $(copies_each a) == [2-4]' '?' '?' '[4-6] ]]
	for n in {1..4}; do on b volume create "w$n" --size 20M; done
	on d machine list | grep '^12 of 12 volumes: healthy'

	on w machine add a
	on w cluster rebalance --dry-run | grep 'would move its copy from . to w'
	equal 'copies on w' "$(on w pool show --json | jq '.copies | length')" 0
	on w cluster rebalance
	[[ $(copies_each a) == [3-5]' '?' '?' '?' '[56] ]]
	all_well a b c d w
	on w cluster rebalance | grep 'No move'
	for n in {1..7}; do has_filling "$(device_of "$(on w volume show "clone$n" --json | jq -r .primary)" "clone$n")"; done

	isolate d
	sleep 30
	SECONDS=0
	run -3 on a machine list
	[ "$SECONDS" -le 4 ]
	[ "${#lines[@]}" -le 40 ]
	on a machine evacuate d 2> /dev/null
	all_well a b c w
}

# bats test_tags=slow
@test "a machine without a copy shows, changes and attaches a volume" {
	warning_allow 'keeps its snapshots'
	pools a b w c
	on a machine add b,w,c
	pair
	fill a
	on c volume show v | grep '^primary  *a'
	on w volume show v --json | jq -e '.primary == "a" and (has("state") | not)'
	refused 'no volume other runs' on c volume show other
	refused 'services need systemd' on c volume services v srv.mount
	refused 'no volume other runs' on c volume services other srv.mount
	equal 'volumes on c' "$(on c volume list --json | jq length)" 0
	on a status v | grep -E '^  1  b +in-sync'
	on c volume resize v --size 24M
	on c snapshot create v monday
	on c volume demote v --to B
	becomes b primary
	refused 'exists' on c volume create v --size 8M --on c
	on c volume create other --size 8M --on c
	refused 'another volume v' on c volume set other --name v
	not inside c test -e "/etc/dst/keys/$(key_of a)"

	on c volume attach v
	crash c
	restore c
	all_well a b c
	on b volume demote v --to c
	intact c
	on c volume demote v --to a
	on c volume stop v
	on c volume save v
	on c volume delete v
	equal copies "$(holders)" c
}

# bats test_tags=slow
@test "a machine without a copy never guesses which volume of a name is meant" {
	pools a b w
	on a volume create v --size 8M --on a
	isolate a
	on b volume create v --size 8M --on b
	reconnect a
	on w machine add a b
	refused 'different volumes v' on w volume resize v --size 16M
	refused 'no volume v runs' on w volume show v
	# A volume of DST 1.0 lacks this tag.
	inside b lvchange -qq --deltag dst.unique_name=yes "dst_b/dst-$(copy_of b)"
	on a volume delete v
	refused 'add --on b' on a volume delete v
	equal copies "$(holders)" b
	on a volume delete v --on b
	equal copies "$(holders)" ""
}

# bats test_tags=slow
@test "a volume with spread or parity reserves its share, and keeps its room through each change" {
	local options
	policies spread
	pools a b w c d
	for options in '--param spare=0' '--param copies=2' '--param data=2 --param parity=1' '--param data=2 --param parity=1 --param spare=0'; do
		# shellcheck disable=SC2086 # several words
		on a volume create v --size 280M --on a,b,w,c,d --policy spread $options
		fill a
		on a volume resize v --size 300M
		equal "lack of room for checksums" "$(on a volume show v --json | jq '[.nodes[].checksums_lack] | add')" 0
		[[ $options == *spare=0 ]] || equal room "$(on a volume show v --json | jq .room_to_heal)" true
		on a node remove v 4
		on a node add v --on d
		on a volume resize v --size 100M --shrink --accept-data-loss
		all_well a
		intact a
		on a volume delete v
	done
}

# bats test_tags=slow
@test "shares grow for more copies, and on a machine that has missed a growth" {
	warning_allow 'gets the new size' 'will keep only 2'
	policies spread
	pools a b w c d
	on a volume create v --size 100M --on a,b,w,c,d --policy spread
	fill a
	on b volume set v --param copies=3 --wait
	on a volume set v --param copies=2 --wait
	crash d
	isolate d
	on a volume resize v --size 300M
	reconnect d
	restore d
	tick a d
	all_well a d
	intact a
}
