#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Guests' disks in pools: the commands find the writer by themselves, and a machine needs no copy.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
load ../lib/guests

export BATS_TEST_TIMEOUT=600

# guest_disk: v has copies on a and b. w has the witness, and c nothing
guest_disk() {
	pools a b w c
	on a machine add b w c
	on a volume create v --size 20M --on a,b --witness-on w --guest
	on a volume acquire v
}
# migrates FROM TO MARK: as a manager of guests does it
migrates() {
	on "$2" volume acquire v --next
	opens "$2"
	write_mark "$1" "$3"
	sync "$(device "$1")"
	has_mark "$2" "$3"
	write_mark "$2" "$3" 1
	has_role "$2" primary
	cannot_write "$1"
	closes "$1"
	on "$1" volume release v
}

@test "a guest migrates to a machine with a copy, to one without, to the witness, and back" {
	guest_disk
	opens a
	refused "in use on a" on c volume acquire v
	not runs_on c v
	migrates a b 1
	migrates b c 2
	all_well a b c
	refused "in use on c" on a volume acquire v
	refused "in use on c" on a volume delete v
	migrates c w 3
	not runs_on c v
	migrates w a 4
	closes a
	on a volume release v
	all_well a b w c
	on c volume delete v
}

# bats test_tags=slow
@test "a guest that has not written yet migrates again, and starts elsewhere when its machine has died" {
	guest_disk
	opens a
	write_mark a 1
	on b volume acquire v --next
	opens b
	closes a
	on c volume acquire v --next
	opens c
	write_mark b 2
	write_mark c 3
	sync "$(device c)"
	cannot_write b
	closes b
	isolate c
	on a volume acquire v
	has_mark a 3
	background write_mark c 4
	reconnect c
	not wait "$background"
	has_mark a 3
	closes c
	on c volume release v
	not runs_on c v
}

# bats test_tags=slow
@test "a volume and a clone become guests' disks, which are rolled back and resized" {
	pools a b w
	on a volume create base --size 20M --on a,b --witness-on w --failover 10
	on a snapshot create base first
	on b volume upgrade base
	on b volume set base --guest
	on b volume acquire base
	on w volume clone base@first v --guest
	equal places "$(places a)" a,b/w
	on b volume acquire v
	write_mark b 1
	on a snapshot create v one
	has_role b primary
	write_mark b 2
	opens b
	refused "in use on b" on a snapshot rollback v one
	on a volume resize v --size 32M
	equal sectors "$(sectors "$(device b)")" 65536
	closes b
	on a snapshot rollback v one
	has_mark a 1
	on a volume acquire v
	write_mark a 3
}

# bats test_tags=slow
@test "while a guest runs, its machine loses its copy, changes its access and saves its configuration" {
	guest_disk
	opens a
	on a node replace v 0 --on c
	retry 120 eval 'tick a c; [[ $(holders) != *a* ]]'
	write_mark a 1
	has_mark b 1
	pool a --allow 10.9.0.0/24
	on a export show v | grep 10.9.0.0/24
	on a config save
	not inside a grep '"none"' /etc/dst/config.json
	closes a
	on b volume delete v
	not on a export show v
}

names() { on "$1" machine list --json | jq -r '[.volumes[] | .long_name // .name] | join(" ")'; }

@test "a long name follows its volume through a clone, a rename and a move" {
	local long=vm-123456789-state-a123456789b123456789c123456789d123456789
	pools a b w c
	on a machine add b w c
	on a volume create "long:$long" --size 20M --on a,b --witness-on w --guest
	# Stored volumes depend on this rule.
	equal path "$(on c volume path "long:$long")" /dev/dst/vm-123456789-state.bbb65dbd
	equal path "$(on c volume path long:v)" /dev/dst/v
	on c snapshot create "long:$long" one
	on a volume clone "long:$long@one" long:v-part1 --guest --on a,b --witness-on w
	equal names "$(names c)" "v-part1 $long"
	on a volume set long:v-part1 --name v
	on a volume delete "long:$long" --snapshots
	equal snapshots "$(snapshots)" ""
	equal names "$(names c)" v
	on a volume set v --name "long:$long"
	on a node replace "long:$long" 1 --on c
	equal tag "$(on c pool show "long:$long" --json | jq -r '.copies[0].long_name')" $long
	run -2 on a volume show 'long:a b'
	[[ $output == *"is not a long name"* ]]
}

@test "a machine without a copy reads a guest's disk and its snapshot, and is no obstacle afterwards" {
	local device
	guest_disk
	opens a
	on a volume acquire v --again
	write_mark a 1
	on a snapshot create v one
	write_mark a 2
	on c volume acquire v --read
	has_mark c 2
	equal "read-only" "$(blockdev --getro "$(device c)")" 1
	all_well a b c
	on c config save
	not inside c grep '"v"' /etc/dst/config.json
	write_mark a 3
	closes a
	device=$(device_of c "$(basename "$(on c snapshot open v one)")")
	dd if="$device" bs=4k count=1 iflag=direct status=none | cmp - <(_mark 1)
	on c snapshot close v one
	equal copies "$(holders)" "a b w"
	on c volume acquire v
	write_mark c 4
	for m in a b; do on $m volume acquire v --read; done
	on c volume release v
	on c snapshot rollback v one --no-snapshot
	has_mark a 1
	on c volume acquire v
	on a volume set v --name u
	not runs_on c u
	on c volume acquire u --read
	on c snapshot open u one
	on b volume delete u --snapshots
	equal left "$(holders)$(snapshots)" ""
	equal volumes "$(on c volume list --json | jq length)" 0
}

# bats test_tags=slow
@test "beside a dead machine, a guest's disk is cloned with all its copies, and is deleted unless it may run there" {
	guest_disk
	on a snapshot create v one
	on a volume create u --size 20M --on b,a --witness-on w --guest
	on b volume acquire u
	isolate b
	sleep 30
	warning_allow "can't use b|b (is away|will|keeps)|on b"
	on a volume clone v@one x --guest
	[[ $({ places a x; } 2> /dev/null) == a,[cw]/[cw] ]]
	refused "may run there" on a volume delete u
	on a volume delete v --snapshots
	reconnect b
	sleep 30
	tick a b
	equal snapshots "$(snapshots)" ""
	not runs_on b v

	on a volume create y --size 20M --on a,b --witness-on w --guest
	on c volume acquire y
	isolate c
	sleep 60
	refused "may run there" on a volume delete y
	on a volume delete y --force
}

@test "a guest's disk whose standby fails to start leaves nothing, and the room counts its copies once" {
	pools a b w
	on a machine add b w
	mkdir -p /dev/dst
	inside b mount -t tmpfs -o ro tmp /dev/dst
	run -1 on a volume create v --size 20M --on a,b --witness-on w --guest
	[[ $output == *"b: can't make the link /dev/dst/v"* ]]
	equal copies "$(holders)" ""
	not runs_on b v
	on a machine list --json | jq -e '.room.copies == 2 and (.room.free - ([.machines[].pool.free] | add) / 2 | fabs) < 2'
	on a machine list --copies 3 | grep "^Volumes with 3 copies have room for"
	on a machine list --copies 4 --json | jq -e '.room.free == 0'
}
