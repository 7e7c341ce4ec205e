#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The commands for pools harm nothing outside the pools.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

@test "a pool refuses the disks that a volume refuses, and takes them with --overwrite" {
	local sector node table
	hosts a
	for sector in 524287 4095 0; do
		dd of="${pv[a]}" seek=$sector conv=fsync status=none <<< data
		refused "not blank \(sector $sector\). --overwrite" on a volume create v "${pv[a]}" --policy linear
		refused "not blank \(sector $sector\). --overwrite" pool a
	done
	pool a --overwrite
	on a volume create v --size 8M --on a
	fill a
	node=$(loop_disk node 32M) table=$(loop_disk table 32M)
	defer _forget a
	dd of="$table" seek=99 conv=fsync status=none <<< data
	refused 'not blank' on a pool add "$table"
	sfdisk -q "$table" <<< 'label: gpt'
	on a volume create other "$node" --policy linear
	refused 'is in use' on a pool add "$table" "$node" --overwrite
	on a volume stop other
	refused 'holds a partition table' on a pool add "$table"
	refused 'holds node 0' on a pool add "$node"
	on a pool add "$table" "$node" "${pv[a]}" --overwrite
	refused 'not a node' on a node probe "$node"
	pool a --overwrite
	intact a
}

# bats test_tags=slow
@test "a machine with another pool protocol gets no request, and the error names both versions" {
	local release command
	read -r _ release < <(dstctl --version)
	pools a b w
	pair
	fill a
	cat > "$BATS_TEST_TMPDIR/ssh" <<-S
	[ "\$1" = b ] || [ "\$1" = ${ip[b]} ] || exec ssh "\$@"
	echo '{"id": "b", "protocol": 2, "release": "2.0.1"}'
	exec cat >> $BATS_TEST_TMPDIR/requests
	S
	export DST_SSH="sh $BATS_TEST_TMPDIR/ssh"
	for command in 'volume create x --size 8M --on a,b' 'volume resize v --size 30M' 'volume delete v --force' 'machine list'; do
		# shellcheck disable=SC2086 # a list of words
		refused "b has DST 2.0.1 with pool protocol 2, but this machine has DST $release with pool protocol 1. Install" on a $command
	done
	equal copies "$(holders)" "a b w"
	# The volume starts at boot nevertheless.
	crash a b w
	restore a b w
	all_well a b w
	has_role a primary || on b volume demote v
	intact a
	not grep . "$BATS_TEST_TMPDIR/requests"
}

# bats test_tags=slow
@test "the commands for pools work with a restricted ssh key" {
	warning_allow "keeps its snapshots"
	pools a b w
	restrict_key
	on w volume create v --size 8M --max-size 1G --on a,b --witness-on w --failover 10 --prefer --connections 1 --grace 6 \
		--io-timeout 20 --no-wait --data-digest --block-size 4k --policy mirror --param min_copies=1
	fill a
	on w volume resize v --size 12M
	on b snapshot create v one --for 20
	on w volume delete v
	on b volume clone v@one v --on a
	on b snapshot delete v one
	intact a
}

@test "a restricted ssh key can only work on the pool" {
	local uuid=01234567-89ab-cdef-0123-456789abcdef tmp=$BATS_TEST_TMPDIR copy spare saved before why step reply
	hosts a b
	pool b
	restrict_key
	spare=$(loop_disk spare 16M)
	on b volume create stopped "$(loop_disk stopped 8M)" --policy linear
	on b volume create own "$(loop_disk own 8M)" --policy linear
	on b export add x-01234567 "$(loop_disk x 16M)" --listen "${ip[b]}" --allow any
	defer on b export remove x-01234567
	defer _forget b
	on b config save
	saved=$(on b volume show stopped --json | jq -r .uuid)
	on b volume stop stopped
	on b volume create unsaved "$(loop_disk unsaved 8M)" --policy linear
	on a volume create v --size 8M --on b
	on b copy create new --uuid $uuid --size 12M
	copy=$(copy_of b)
	defer rm /root/mine.o
	cp /usr/lib/dst/policies/stripe.bpf.o /root/mine.o
	state() { on b config save -; on b policy list; holders; }
	before=$(state)
	cat > "$tmp/steps" <<- STEPS
	does not run|monitor --test --run >$tmp/escaped
	does not run|metrics --output $tmp/escaped
	does not run|--json config save $tmp/escaped
	does not run|policy load mine.o
	does not run|export add e $spare --listen ${ip[b]} --allow any
	does not run|pool add $spare
	does not run|volume services v ssh
	does not run|volume start stopped
	not a command|status
	does not understand|volume stop
	can't have --help|copy create --help
	can't have --name|volume set v --local --name other
	can't have --on|node add v --on a
	can't have --raw|volume create new --raw export:new-01234567
	can't have --scan|volume assemble new export:new-01234567 --scan
	needs --local|volume resize v --size 12M
	neither a name|volume stop /dev/dst/own
	neither a name|volume policy v /root/mine.o
	neither a name|copy create --uuid $uuid --size 8M -- --config
	neither a name|copy set $copy --tag key=../../shadow
	no policy 'mine.o'|volume policy v mine.o
	no policy 'mine.o'|volume create new export:new-01234567 --policy mine.o
	not in pools|volume stop own
	not in pools|volume resize own --local --shrink --size 1M
	not in pools|node add own export:new-01234567
	not in pools|copy create own --uuid $uuid --size 8M
	not in pools|copy create stopped --uuid $uuid --size 8M
	not in pools|copy create other --uuid ${saved//-/} --size 8M
	not in pools|copy rename other --uuid $(on b volume show unsaved --json | jq -r .uuid)
	not in the pool|copy create x --uuid $uuid --size 8M
	not in the pool|volume create x export:x-01234567 --policy linear
	not a copy|volume create x dst://${ip[b]}/x-01234567 --policy linear
	not a copy|volume assemble new
	not a copy|volume create new export:new-01234567 --witness=$spare --policy linear
	not a copy|node add v $spare --overwrite
	not a copy|node add v export:b
	not a copy|node replace v 0 dst://${ip[b]}/b?/$copy
	not a copy|node replace v 0 dst+unix:///b?socket=/$copy
	STEPS
	{
		jq -Rc '{run: (split("|")[1] / " ")}' "$tmp/steps"
		printf '%s\n' '{"run": ["volume", "resize", "v", null, "--local"]}' '{"lock": "v/../../escaped"}'
	} | inside a ssh b "touch $tmp/escaped; dstctl pool serve" | jq -c 'select(has("status"))' > "$tmp/replies"
	not inside a ssh b touch "$tmp/escaped"
	printf '%s\n' 'not a command|null' 'Invalid argument|lock' >> "$tmp/steps"
	while IFS='|' read -r why step reply; do
		[[ $reply == '{"status":1,'*"$why"* ]] || { echo "$step: $reply"; return 1; }
	done < <(paste -d '|' "$tmp"/{steps,replies})
	[ ! -e "$tmp/escaped" ]
	equal state "$(state)" "$before"
	# A hint must not lead a secret to another machine.
	on a key create secret
	inside b jq -c '{store: {machines: {x: {name: "b", host: "nowhere", pool: .id}}}}' /etc/dst/pool.json | on a pool serve
	refused "can't reach nowhere" on a key copy secret --to nowhere
	# A tag leads the next command to a machine. It must not become an option of ssh.
	on b copy set "$copy" --tag machines=b+-Fmine.o --tag state=new
	on b volume stop v
	refused 'not a host name' on b volume delete v
}
