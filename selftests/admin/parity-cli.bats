#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Volumes with parity, as the operator sees them: their placement, their status, repairs, clones and refusals.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/policies
load ../lib/members
load ../lib/machines

# Healing takes minutes.
export BATS_TEST_TIMEOUT=900
id=7c0e1f52-3b9a-4d68-a1c4-5e2f8b6d9a03

setup() {
	common_setup
	policies spread
}
teardown() { common_teardown; }

# trial DATA PARITY ARGUMENT...: runs `dstctl policy test`
trial() { dstctl policy test spread --param "data=$1" --param "parity=$2" "${@:3}"; }
# shows CONDITION COMMAND...: its JSON must meet this condition of jq
shows() {
	local json
	json=$("${@:2}" --json) || :
	jq -en "input | $1" <<< "$json" > /dev/null || { echo "not: $1"; jq -c . <<< "$json"; return 1; }
}
# prints REGEX COMMAND...
prints() { run "${@:2}"; [[ $output =~ $1 ]] || { echo "$output"; return 1; }; }
# coded DATA PARITY ARGUMENT...: creates v, and writes $old
coded() {
	volume v --policy spread --param "data=$1" --param "parity=$2" "${@:3}" > "$BATS_TEST_TMPDIR/created"
	patterns 4
	put "$old" /dev/dst/v
}
created() { prints "$1" cat "$BATS_TEST_TMPDIR/created"; }
# locate SECTOR: sets $node, $path and $offset to where the data area of a disk has it
locate() {
	read -r node path offset < <(dstctl map v "$1" --json |
		jq -r '.shard as $s | .legs[] | select(.shard == $s) | "\(.node) \(.where) \(.sector * 512)"')
}
# rack DISK...: exports these disks. The first letter of each is its machine. ${nodes[@]} has their addresses
rack() {
	local name m
	for name; do
		m=${name:0:1}
		disk "$name" 16 > /dev/null
		ns=$m exported "$name" "/dev/$name" --listen "dst://${ip[$m]}"
		nodes+=("dst://${ip[$m]}/$name")
	done
}

@test "spread refuses shards that can't work, with the reason" {
	refused 'data must be from 2 to 14' trial 1 1 3x50M
	refused 'data must be from 2 to 14' trial 15 1 16x50M
	refused 'parity must be 1 or 2' trial 2 0 5x50M
	refused 'parity must be 1 or 2' trial 2 3 5x50M
	refused 'fewer nodes than shards' trial 4 2 5x50M
	refused 'either copies, or data and parity' trial 2 1 --param copies=3 3x50M
	refused 'min_copies must be from 1 to parity \+ 1' trial 2 1 --param min_copies=3 3x50M
	refused 'need each other' dstctl policy test spread --param data=2 3x50M
	refused 'need each other' dstctl policy test spread --param parity=1 3x50M
	refused 'a zone would get more shards' trial 4 2 3x50M,zone={1,2}
	refused 'no room' trial 2 1 3x6M
	run -2 trial 2 1 3x50M,machine=0
}

@test "policy test says what shards survive and cost, and no machine or zone gets more than the parities" {
	prints '4\+2 shards.*1.5 times the data, in place of 3 copies.*any 2 nodes.*any machine' trial 4 2 2x50M,machine={1,2,3}
	shows '.size == 14 * 44 * 1048576 and .survives.data_nodes == 2' trial 14 2 16x50M
	shows '.shared_zone == 0 and .survives.data_zone' trial 2 2 2x50M,zone={1,2,3,4}
	shows '.survives.data_zone and .fullest < 1.1 and all(.changes[]; .reason == "")' trial 4 2 4x50M,zone={1,2,3}
	shows '.survives.data_machine and .size == 4 * 44 * 1048576' trial 4 2 2x50M,machine=1 3x50M,machine=2 4x50M,machine=3
	# The large disk takes only one shard of each extent, so 92 fit. The noise of the placement can cost the last ones.
	shows '.survives.data_machine and .size >= 4 * 90 * 1048576' trial 4 2 --param spare=0 400M,machine=1 2x50M,machine=1 2x200M,machine={2,3}
	shows '.survives.data_machine and .fullest < 1.1' trial 4 2 50M,machine={1,2} 3x50M,machine={3,4,5}
	prints 'but not the loss of a machine' trial 4 2 3x50M,machine={1,2}
	prints 'but not the loss of a machine' trial 4 1 2x50M,machine={1,2,3}
}

@test "a policy of one's own can have parity, but no wrong shards, and no policy can change them" {
	local data
	warning_allow 'this drops --param'
	loaded shards
	policies mirror sites
	for data in 2 5 6 260 4294967295; do refused "$data shards of data for 5" dstctl policy test shards --param data=$data 5x50M; done
	refused '15 shards of data' dstctl policy test shards --param data=15 16x50M
	refused 'together with parity' dstctl policy test shards --param={data=2,columns=2,chunk=128} 3x50M
	refused 'min_copies of 3' dstctl policy test shards --param={data=2,min_copies=3} 3x50M
	shows '.data_shards == 0 and .copies == 3' dstctl policy test shards --param data=1 3x50M
	blank 12 a b c d e f g
	coded 2 1 /dev/{a,b,c}
	refused 'either copies, or data' dstctl volume set v --param copies=2
	refused "2\+1 shards, and that can't change" dstctl volume set v --unset-param={data,parity}
	refused "can't change" dstctl volume policy v mirror --accept-data-loss
	refused "can't change" dstctl volume policy v sites
	refused 'fewer nodes than shards' dstctl node remove v 0
	dstctl volume policy v shards --param data=2
	refused "can't change" dstctl node add v /dev/d
	dstctl volume policy v spread --param={data=2,parity=1}
	dstctl node add v /dev/d --wait
	refused "can't change" dstctl volume set v --param parity=2
	refused "can't change" dstctl volume set v --param data=3
	got "$old" /dev/dst/v
	volume m --policy mirror /dev/{e,f,g}
	refused "can't get parity" dstctl volume policy m spread --param={data=2,parity=1}
	refused 'no parity.*--source' dstctl volume scrub m --repair --wrong 0 --accept-data-loss
}

@test "create and resize say what the room to heal takes, and how to do without it" {
	blank 40 a b c d e
	refused 'are missing.*room to heal.*spare=0' dstctl volume create v --policy spread --param={data=2,parity=1} --size 90M /dev/{a,b,c,d}
	coded 2 1 /dev/{a,b,c,d}
	created 'Room to heal a disk costs .*spare=0.*With that room, the volume takes 2.* times its size'
	refused 'offers no more space.*set v --param spare=0.*grow by about [0-9]+M' dstctl volume resize v
	refused 'are missing.*spare=0' dstctl volume resize v --size 90M
	dstctl node add v /dev/e --wait
	prints 'keeps room to heal' dstctl volume resize v
	dstctl volume set v --param spare=0
	prints '^v: 1[0-9]+M$' dstctl volume resize v
	refused 'or add a node$' dstctl volume resize v
}

# bats test_tags=slow
@test "the status, the map and the metrics count shards, and the map finds each chunk" {
	local sector
	warning_allow 'is down until the node is resumed'
	blank 12 a b c d e f
	coded 4 2 /dev/{a,b,c,d,e,f}
	created '28.*4\+2 shards, healthy.*1.5 times.*does not survive a machine'
	prints 'HEALTHY: survives any 2 disks.*space: 1.5 times' dstctl status v
	shows '[.copies, .data_shards, .least_copies, .journal_extents, .written] == [6, 4, 3, 4, 4194304]' dstctl volume show v
	prints '4 of data, 2 of parity.*least shards +6 in sync' dstctl volume show v
	prints 'dst_volume_data_shards[^ ]* 4' dstctl metrics
	prints '7 extents of 4.*written  #\.{6} .*journal takes 24.*any 2 disks' dstctl map v
	prints 'sectors 136 to 255.*shard D1, which has them' dstctl map v 136
	for sector in 0 136 384 5000; do
		locate $sector
		cmp -n 4096 -i $((sector * 512)):$((offset + (1 << 20))) "$old" "$path"
	done
	"$superdump" /dev/a | jq -e '.super.data == 4'
	refused 'only shards' dstctl node probe /dev/a --whole
	refused 'Assemble the volume' dstctl node probe /dev/a --offset
	dstctl node suspend v 0
	status_says 'DEGRADED: survives any 1 more disk'
	dstctl node suspend v 1
	status_says 'one more failure can stop it'
	dstctl volume set v --param min_copies=2
	status_says 'writes wait until 5 shards are in sync'
	prints 'is down until.*too few shards' dstctl node suspend v 2
}

@test "with one parity, a repair needs the wrong node" {
	blank 12 a b c
	coded 2 1 --checksums off /dev/{a,b,c}
	locate 128
	spoil "$path" "$offset" 4096
	refused differ dstctl volume scrub v --wait
	prints 'parity does not match.*--repair --wrong NUMBER' dstctl status v
	[[ $output != *--source* ]]
	refused "can't tell.*--wrong" dstctl volume scrub v --repair
	refused 'has parity.*--wrong' dstctl volume scrub v --repair --source 0 --accept-data-loss
	refused 'node 7' dstctl volume scrub v --repair --wrong 7 --accept-data-loss
	run -2 dstctl volume scrub v --wrong "$node" --accept-data-loss
	dstctl volume scrub v --repair --wrong "$node" --accept-data-loss --wait
	got "$old" /dev/dst/v
	status_says HEALTHY
}

@test "with two parities, a scrub repairs the wrong node, and the status names it" {
	blank 12 a b c d
	coded 2 2 --checksums off /dev/{a,b,c,d}
	locate 128
	spoil "$path" "$offset" 4096
	prints '14M compared, .* were repaired' dstctl volume scrub v --wait
	status_says "node $node .*differed from the other nodes"
	got "$old" /dev/dst/v
}

# bats test_tags=slow
@test "4+2 on three machines survives one of them, also after healing" {
	machines a b c d
	rack {a,b}{1,2,3} c{1,2,3,4}
	export ns=d
	coded 4 2 --param heal=30 "${nodes[@]}"
	not created 'does not survive'
	tells d 'survives any 2 disks, or any 1 machine.*enough for the data of any one node'
	on a export remove a1 --force
	retry 300 node_is v 0 used 0
	shows '.[0] | .survives.machine == "any" and .least_copies == 3 and .colocated == 0' on d status v
	# The third shard of a machine is better than none, and goes back when it can.
	on a export remove a2 --force
	retry 300 node_is v 1 used 0
	tells d 'but not the loss of'
	ns=a exported a2 /dev/a2 --listen "dst://${ip[a]}"
	retry 300 _tells d 'any 1 more machine'
	isolate c
	got "$old" /dev/dst/v
	put "$new" /dev/dst/v
	got "$new" /dev/dst/v
}

@test "a standby knows when it reaches too few shards" {
	machines a b c d w
	on a volume create v --policy spread --param={data=3,parity=1} export:a "$(at b)" "$(at c)" "$(at d)" --witness "$(at w)" --failover 10
	on b volume attach v
	all_well a b
	tells b '3\+1 shards and a witness.*ready to take over'
	cut_link b c
	retry 60 _tells b "can't take over"
	restore_link b c
	all_well a b
	on a node suspend v 3
	refused 'indispensable shards' on c export remove c
}

@test "without enough shards the status advises no old copy, and the map lists whole lost extents" {
	warning_allow 'has indispensable shards'
	hosts 5 12
	coded 2 1 --param spare=0 --grace 1 "${where[@]}"
	make_written /dev/dst/v
	unexport_host 0
	retry 30 state_is 0 outdated
	unexport_host 1
	retry 30 status_says 'DOWN: some data has too few shards'
	prints 'too few shards in sync.*volume recover v' dstctl status v
	[[ $output != *"IS OLD"* ]]
	sleep 30
	recover_rest
	shows '.lost_extents > 0 and .lost_extents == ([.lost_ranges[].nr_sectors * 512] | add)' dstctl map v
	read -r first count < <(dstctl map v --json | jq -r '.lost_ranges[0] | "\(.sector) \(.nr_sectors)"')
	not dd if=/dev/dst/v of=/dev/null bs=4k skip=$((first / 8)) count=$((count / 8)) iflag=direct
}

@test "k shards of a quiesce become a clone, and new disks replace the others" {
	local name
	blank 12 a b c d sb sd x y
	coded 2 2 --param min_copies=2 /dev/{a,b,c,d}
	dstctl volume quiesce v
	sleep 3
	for name in b d; do dd if=/dev/$name of=/dev/s$name bs=1M iflag=direct oflag=direct status=none; done
	dstctl volume resume v
	put "$new" /dev/dst/v
	refused 'needs 2 or more --nodes' dstctl node clone /dev/sb --name c
	refused 'Name more --nodes' dstctl node clone /dev/sb --name c --nodes 1
	for name in b d; do dstctl node clone /dev/s$name --name c --nodes 1,3 --uuid $id; done
	again c /dev/s{b,d}
	got "$old" /dev/dst/c
	put "$new" /dev/dst/c 4
	dstctl node replace c 0 /dev/x --wait
	dstctl node replace c 2 /dev/y --wait
	dstctl status c
	dstctl node suspend c 1
	dstctl node suspend c 3
	got "$old" /dev/dst/c
	got "$new" /dev/dst/c 4
	got "$new" /dev/dst/v
}

@test "a volume whose journal is stalled is down, and the status says why" {
	local name
	blank 12 a b c
	for name in a b c; do dm_linear $name /dev/$name; done
	coded 2 1 /dev/mapper/{a,b,c}
	locate 0
	dstctl node suspend v $(((node + 1) % 3))
	dm_hole "${path##*/}" "/dev/${path##*/}" $((offset / 512)) 8
	eio writes 0 32
	prints 'DOWN: its journal is stalled.*all writes fail until a bad disk' dstctl status v
	dm_heal "${path##*/}" "/dev/${path##*/}"
	dstctl node resume v $(((node + 1) % 3))
	retry 120 dstctl status v
}
