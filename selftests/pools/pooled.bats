#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Volumes in pools, with the real sshd and LVM.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

@test "one command creates a volume with failover, one resizes it, and one deletes it" {
	pools a b w
	run -0 pair
	echo "$output"
	[[ $output == *"on a: 20"*"healthy; b stands by" ]]
	all_well a b w
	equal size "$(sectors "$(device a)")" $((20 << 11))
	fill a
	refused 'exists, and has data' pair
	refused 'room for' on a volume resize v --size 1G
	refused 'then add --shrink' on a volume resize v --size 8M
	on w volume resize v --size 50M
	isolate a
	becomes b primary
	intact b
	equal size "$(sectors "$(device b)")" $((50 << 11))
	reconnect a
	all_well a b
	refused 'in use on b' on a volume delete v 9< "$(device b)"
	on a volume delete v
	equal copies "$(holders)" ""
	all_well a b w
}

@test "everything returns after a power loss, also on disks with other names, and config save adds nothing" {
	pools a b w
	pair --prefer
	on a volume create plain --size 8M --on b --witness-on a
	on a volume create one_tdata --size 8M --on w
	on a copy create foreign --uuid 0123456789abcdef0123456789abcdef --size 8M --tag owner=other
	refused 'belongs to other' on a volume delete foreign
	fill a
	equal saved "$(on b config save - | jq -c '[.exports[], .volumes[] | .name]')" '["b"]'
	crash a b w
	run -4 on a status
	inside a sed -i "s,${pv[a]},${pv[b]}," /etc/dst/pool.json
	inside b sed -i "s,${pv[b]},/dev/gone," /etc/dst/pool.json
	restore b a w
	becomes a primary
	intact a
	all_well a b w
	runs_on b plain
	runs_on w one_tdata
	not runs_on a plain
	not on a export show foreign-01234567
	on b volume stop plain
	run -4 on b status
	on a volume assemble plain
	crash a b
	restore a b
	runs_on a plain
}

# bats test_tags=slow
@test "a wrong request is refused before anything changes" {
	hosts a b w
	pool a
	pool b
	mkfs.ext4 -q "${pv[w]}"
	refused 'holds ext4' pool w
	blkdiscard -f "${pv[w]}" 2> /dev/null
	refused 'reach this one' on w pool create "${pv[w]}" --listen dst://0.0.0.0:7701 --allow any
	refused 'w: there is no pool' pair
	refused "can't reach typo" on a volume create v --size 8M --on a,typo
	refused 'not a host name' on a volume create v --size 8M --on a,-oProxyCommand
	refused 'given twice' on a volume create v --size 8M --on "b,${ip[b]}"
	refused 'not a name' on a volume create a/b --size 8M --on a,b
	refused 'not a name' on a volume create _ --size 8M --on a,b
	refused 'like that of a partition' on a volume create x-part1 --size 8M --on a,b
	refused 'pool of a has room for' on a volume create v --size 1G --on a,b
	refused 'no pool here has a copy' on a volume delete v
	equal copies "$(holders)" ""
	on w volume create v --size 8M --on a,b
	refused 'another size' on a volume create v --size 12M --on a,b
	refused 'other options' on a volume create v --size 8M --on a,b --param min_copies=2
	on a volume stop v
	refused 'is stopped' on a volume create v --size 8M --on a,b
	on a volume assemble v
	refused 'still has copies' on a pool remove
	refused 'a volume uses' on b copy remove "$(on b pool show --json | jq -r '.copies[0].name')" --accept-data-loss
	on w volume delete v --on b
	equal copies "$(holders)" ""
}

# bats test_tags=slow
@test "a pool grows, can be taken again, and holds terabytes" {
	warning_allow 'will delete its former copy'
	bytes=8G hosts a b c d
	pool a
	refused 'room for' on a volume create v --size 12G --on a
	refused 'pool add' on a pool create "${pv[c]}" --listen "${ip[a]}" --allow any
	on a pool add "${pv[c]}"
	on a pool add "${pv[c]}"
	on a volume create small --size 12G --on a
	pool a --overcommit 1000
	pool a
	pool b
	on b pool remove
	on b pool create dst_b/pool --listen "${ip[b]}" --allow any --overcommit 1000
	on a volume create v --size 2T --on a,b
	fill a
	on a volume resize v --size $(((3 << 40) + 4096))
	equal size "$(sectors "$(device a)")" $(((3 << 31) + 8))
	pool d --overcommit 1000
	isolate b
	retry 30 not healthy a
	on a node replace v 1 --on d
	all_well a
	intact a
}

# bats test_tags=slow
@test "a copy or a witness moves to another machine, also if its own is away" {
	warning_allow 'will delete its former copy'
	pools a b c w
	pair
	fill a
	refused 'has node 2' on a node replace v 1 --on w
	refused 'has no node 7' on a node replace v 7 --on c
	on w node replace v 2 --on c
	equal copies "$(holders)" "a b c"
	isolate b
	retry 30 not healthy a
	run -0 on a node replace v 1 --on w
	[[ $output == *"b will delete its former copy"* ]]
	all_well a w
	on a volume demote v
	intact w
}

# bats test_tags=slow
@test "a volume on one machine gets a copy, a witness and failover while it is open, and loses a node again" {
	warning_allow 'copies, and will keep only'
	pools a b w
	on a volume create v --size 21M --on a
	fill a
	{
		on a node add v --on b
		refused 'has node 0' on a node add v --on a
		on b node add v --on w --witness
		on a volume set v --failover 10
	} 9< "$(device a)"
	all_well a b w
	refused 'three votes' on a node remove v 0
	refused 'has no node 7' on a node remove v 7
	on a volume demote v
	intact b
	on b volume set v --failover 0
	on w node remove v 0
	equal copies "$(holders)" "b w"
	not runs_on a v
	crash b
	restore b
	intact b
}

# bats test_tags=slow
@test "a machine with a new pool gets its copy again" {
	pools a b w
	pair
	fill a
	crash b
	blkdiscard -f "${pv[b]}"
	refused 'pool remove' pool b
	on b pool remove
	pool b
	on a node replace v 1 --on b
	all_well a b
	on a volume demote v
	intact b
}

# bats test_tags=slow
@test "what a delete has left on a machine never harms a new volume with that name" {
	warning_allow 'as soon as it can' 'so it stays there'
	pools a b w
	pair
	retry 10 inside b flock -n /run/dst-pool/volume-v true
	isolate b
	refused 'may run there|Stop it there' on b volume delete v
	run -0 on a volume delete v
	on a volume create v --size 8M --on a,w
	fill a
	reconnect b
	on a node replace v 1 --on b
	equal copies "$(holders)" "a b"
	intact a
}

# bats test_tags=slow
@test "a delete leaves no saved entry and no services" {
	warning_allow 'is left out of'
	pools a
	on a volume create v --size 8M --on a --policy mirror
	on a node add v "$(disk extra 128)" --wait
	on a config save
	inside a sh -c 'mkdir /etc/dst/services && echo srv.mount > /etc/dst/services/v'
	equal saved "$(inside a jq '.volumes | length' /etc/dst/config.json)" 1
	on a volume delete v
	equal saved "$(inside a jq '.volumes | length' /etc/dst/config.json)" 0
	not on a volume services v
}

# bats test_tags=slow
@test "the thin pool begins with a superblock, and is no node" {
	pools a
	on a volume create v --size 8M --on a
	fill a
	on a volume stop v
	refused 'not a node' on a node wipe /dev/mapper/dst_a-pool
	on a volume assemble v
	intact a
}

# bats test_tags=slow
@test "two machines create one name at the same time" {
	pools a b
	background on a volume create v --size 8M --on a,b
	run on b volume create v --size 8M --on b,a
	wait "$background" || status=$((status + 1))
	equal failures "$status" 1
	equal copies "$(holders)" "a b"
}

# bats test_tags=slow
@test "a pool zeroes its chunks again when it starts, because its copies rely on that" {
	warning_allow 'did not zero its new chunks'
	pools a b w
	pair
	crash b
	DM_DISABLE_UDEV=1 lvchange "${_only_loops[@]}" -qq --zero n dst_b/pool
	restore b
	equal zero "$(lvs "${_only_loops[@]}" --noheadings --binary -o zero dst_b/pool | xargs)" 1
	on a volume wait v --until in-sync --timeout 60
	equal provisioning "$(on a node show v --json | jq -c 'map(.provisioning)')" '["thin","thin","thin"]'
}
