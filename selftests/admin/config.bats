#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The saved configuration, and what DST does at a shutdown.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

@test "a disk that appears after the boot joins its volume by itself" {
	policies mirror
	local table="0 $((16 << 11)) linear /dev/c 2048"
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk c 18 > /dev/null
	# This device begins 1 MiB into disk c, so disk c does not look like a node.
	dm_disk late "$table" > /dev/null
	volume v --policy mirror /dev/a /dev/b /dev/mapper/late
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	_dm_gone late
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	node_is v 2 state outdated
	equal place "$(node_field v 2 where)" /dev/mapper/late
	numbered "$BATS_TEST_TMPDIR/data" 4
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dmsetup create late --noudevsync --noudevrules --table "$table"
	dmsetup mknodes late
	dstctl volume wait v --until in-sync
	stop v
	same_bytes /dev/a /dev/mapper/late $((4 << 20))
	# The command does not name the third node. "node resume" finds it, unless its disk is in use.
	dstctl volume assemble v /dev/a /dev/b
	exported late /dev/mapper/late
	refused "node 2 was not given" dstctl node resume v 2
	dstctl export remove late
	dstctl node resume v 2
	in_sync v
	stop v
}

# Guards against: config restore waits for the device and can't be killed, and the boot waits for config restore.
@test "config restore skips a device that does not answer, and restores the other volumes" {
	warning_allow 'is down until the node is resumed'
	policies linear
	disk a 32 > /dev/null
	disk b 16 > /dev/null
	volume mute --policy linear /dev/a
	volume over --policy linear /dev/dst/mute
	volume v --policy linear /dev/b
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop over
	stop v
	dstctl node suspend mute 0
	defer dstctl node resume mute 0
	local status=0
	at_most 90 dstctl config restore "$BATS_TEST_TMPDIR/config" 2> "$BATS_TEST_TMPDIR/said" || status=$?
	equal status $status 1
	grep -q "/dev/dst/mute did not answer in 20 seconds: it is left out" "$BATS_TEST_TMPDIR/said"
	grep -q "^dstctl: volume over: " "$BATS_TEST_TMPDIR/said"
	defer _volume_gone v init
	volume_is v state active
}

@test "config restore finds disks that were renamed, and restores the options of the volume" {
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	dm_linear first /dev/b > /dev/null
	volume v --policy mirror --grace 5 --connections 3 --io-timeout 9 /dev/a /dev/mapper/first
	numbered "$BATS_TEST_TMPDIR/data" 4
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	renamed_back() { _volume_gone v init && dmsetup rename --noudevsync second first && dmsetup mknodes; }
	defer renamed_back
	dmsetup rename --noudevsync first second
	dmsetup mknodes
	# Another disk has the old name now.
	disk c 16 > /dev/null
	mkfs.ext4 -q /dev/c
	dm_linear first /dev/c > /dev/null
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	intact
	dstctl volume show v --json | jq -e '.grace_ms == 5000 and .connections == 3 and .io_timeout_ms == 9000 and .in_sync_nodes == 2'
	dstctl node show v --json | jq -e 'map(.where) == ["/dev/a", "/dev/mapper/second"]'
	dstctl config restore "$BATS_TEST_TMPDIR/config"
}

# Guards against: the snapshot has the same superblock as the node, and DST refuses the volume at every boot.
@test "a snapshot of an exported node does not prevent config restore" {
	warning_allow 'it is a copy of another node'
	policies mirror
	local name
	for name in a b c d; do disk $name 16 > /dev/null; done
	exported e /dev/a
	volume v --policy mirror export:e /dev/b
	in_sync v
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	for name in c d; do cat /dev/a > /dev/$name; done
	refused "it is exported. Give it as export:e$" dstctl volume assemble v /dev/a dst://127.0.0.1/e
	dstctl config restore "$BATS_TEST_TMPDIR/config" 2> "$BATS_TEST_TMPDIR/said"
	grep "/dev/c is left out: it is a copy of another node" "$BATS_TEST_TMPDIR/said"
	in_sync v
	equal places "$(dstctl node show v --json | jq -r 'map(.where) | join(" ")')" "export:e /dev/b"
}

# Guards against: the saved configuration has more nodes than the volume, and DST refuses the volume at every boot.
@test "a node that was removed after config save does not prevent config restore" {
	policies mirror
	local name
	for name in a b; do disk $name 16 > /dev/null; done
	disk w 4 > /dev/null
	exported w /dev/w
	volume v --policy mirror /dev/a /dev/b --witness dst://127.0.0.1/w
	in_sync v
	dstctl config save "$BATS_TEST_TMPDIR/config"
	dstctl node remove v 2
	stop v
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	in_sync v
	stop v
	# The same, if only the kernel can read the superblocks.
	for name in a b; do exported $name /dev/$name; done
	jq '(.volumes[].nodes[] | select(.where | startswith("/dev/"))).where |= sub("/dev/"; "export:")' "$BATS_TEST_TMPDIR/config" \
		> "$BATS_TEST_TMPDIR/exports"
	dstctl config restore "$BATS_TEST_TMPDIR/exports"
	in_sync v
	stop v
}

# Guards against: config save omits the policy, and DST can't assemble the volume at the next boot.
@test "config save includes a policy that was unloaded while a volume uses it" {
	warning_allow 'stays only while volumes use it'
	policies linear
	disk a 16 > /dev/null
	volume v --policy linear /dev/a
	dstctl policy unload linear
	dstctl policy load --if-needed linear 2> "$BATS_TEST_TMPDIR/said"
	grep "policy linear was unloaded, and stays only while volumes use it" "$BATS_TEST_TMPDIR/said"
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	# The kernel frees the policy a moment later.
	retry 5 not dstctl policy show linear
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	volume_is v state active
}

@test "config restore restores a volume over a local export" {
	policies linear
	disk a 16 > /dev/null
	exported e /dev/a
	volume v --policy linear export:e
	equal where "$(node_field v 0 where)" export:e
	equal local "$(node_field v 0 local)" true
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	dstctl export remove --force e
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	equal state "$(volume_field v state)" active
	stop v
	refused "no export|nothing" dstctl volume create w --policy linear export:nothing
}

# Guards against: each volume waits for the same dead machine in turn.
@test "many volumes share the wait for a dead machine, and the errors are in the saved order" {
	policies mirror
	far
	local i status=0 file=$BATS_TEST_TMPDIR/config
	for i in {1..12}; do
		disk "a$i" 4 > /dev/null
		disk "b$i" 4 > /dev/null
		remote "b$i" "/dev/b$i"
		# The even volumes have a quorum without host far.
		if ((i % 2)); then
			volume "v$i" --policy mirror "/dev/a$i" "dst://$far/b$i"
		else
			volume "v$i" --policy mirror "/dev/a$i" "$(disk "c$i" 4)" "dst://$far/b$i"
		fi
		in_sync "v$i"
	done
	dstctl config save "$file"
	for i in {1..12}; do stop "v$i"; done
	cut_link far init
	at_most 25 dstctl config restore "$file" 2> "$BATS_TEST_TMPDIR/said" || status=$?
	equal status $status 1
	equal errors "$(sed 's/^dstctl: volume \([^:]*\): only 1 of 2 .*/\1/' "$BATS_TEST_TMPDIR/said" | xargs)" "v1 v3 v5 v7 v9 v11"
	equal running "$(dstctl volume list --json | jq length)" 6
	# No volume starts now, so there is no second round.
	status=0
	at_most 9 dstctl config restore "$file" 2> "$BATS_TEST_TMPDIR/again" || status=$?
	equal status $status 1
	same_bytes "$BATS_TEST_TMPDIR/said" "$BATS_TEST_TMPDIR/again"
	restore_link far init
	dstctl config restore "$file"
	equal running "$(dstctl volume list --json | jq length)" 12
}

# Guards against: a mirror starts before the volumes below it, and so without these nodes. Or it waits for an unrelated volume.
@test "stacked volumes start after the volumes below them, and do not wait for other volumes" {
	policies mirror linear
	far
	local name file=$BATS_TEST_TMPDIR/config
	for name in a b c d e f g h; do disk $name 16 > /dev/null; done
	remote a /dev/a
	volume slow --policy linear "dst://$far/a"
	volume low --policy linear /dev/b
	volume offered --policy linear /dev/c
	volume served --policy linear /dev/d
	exported local /dev/dst/offered
	exported tcp /dev/dst/served
	volume top --policy mirror /dev/{e,f,g,h} /dev/dst/low export:local dst://127.0.0.1/tcp
	in_sync top
	dstctl config save - | jq '.volumes |= [.[0]] + (.[1:] | reverse)' > "$file"
	stop top
	for name in local tcp; do dstctl export remove --force $name; done
	for name in slow low offered served; do stop $name; done
	cut_link far init
	background dstctl config restore "$file"
	retry 3 sysfs top
	retry 3 volume_is top state active
	equal "nodes that were left out" "$(dmesg_since | grep -c 'volume top: .*\(does not exist\|no export\|refused\)')" 0
	volume_is top in_sync_nodes 7
	restore_link far init
	wait "$background"
}

# Guards against: each disk without an answer delays each volume.
@test "devices that do not answer share one timeout, and do not delay volumes that have their disks" {
	warning_allow 'is down until the node is resumed' 'did not answer in'
	policies linear
	local i status=0 file=$BATS_TEST_TMPDIR/config
	for i in 1 2 3; do
		volume "mute$i" --policy linear "$(disk "a$i" 16)"
		volume "over$i" --policy linear "/dev/dst/mute$i"
	done
	volume v --policy linear "$(disk b 16)"
	dstctl config save "$file"
	stop v
	for i in 1 2 3; do
		stop "over$i"
		dstctl node suspend "mute$i" 0
		defer dstctl node resume "mute$i" 0
	done
	background at_most 25 dstctl config restore "$file"
	retry 4 sysfs v
	wait "$background" || status=$?
	equal status $status 1
}

# Guards against: the target closes connections above its limit for one address, and healthy nodes are left out.
# bats test_tags=slow
@test "more volumes than a target admits at once can start together" {
	far
	# An export allows 4 readers from one peer.
	local i
	disk a 4 > /dev/null
	for i in {0..17}; do ns=far exported "e$i" /dev/a --listen "dst://$far" --read-only; done
	# Connections are accepted, but their HELLO is held back.
	in_ns far nft 'table inet hold { chain in { type filter hook input priority 0; tcp flags & psh == psh drop; }; }'
	release() { sleep 2; in_ns far nft delete table inet hold; }
	background release
	start() { volume "v$1" --raw --read-only --connections 1 "dst://$far/e$(($1 / 4))" > /dev/null; }
	together 70 start
}

# leaves HOST: runs the command of dst-leave.service, which runs at shutdown
leaves() { in_ns "$1" /usr/lib/dst/leave; }

@test "a shutdown stops the machine's volumes, and other machines continue without its nodes at once" {
	policies mirror
	policies linear
	far
	local name
	for name in a b c d; do disk $name 16 > /dev/null; done
	remote b /dev/b
	# A volume on host far, which is exported and becomes a node of v.
	ns=far volume under --policy linear /dev/c
	remote under /dev/dst/under
	listen /dev/a
	volume v --policy mirror /dev/a /dev/d "dst://$far/b" "dst://$far/under"
	in_sync v
	forget
	leaves far
	retry 5 state_is 2 suspended
	retry 5 state_is 3 suspended
	not told 2 reconnecting
	not told 3 reconnecting
	equal volumes "$(ns=far dst volume list --json | jq length)" 0
	at_most 10 dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
}

@test "a shutdown keeps volumes that are in use, and their exports" {
	policies linear
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	exported e /dev/a
	exported other /dev/b
	volume v --policy linear export:e
	exec 5< /dev/dst/v
	leaves init
	equal state "$(volume_field v state)" active
	equal exports "$(dstctl export list --json | jq -r '.[].name')" e
	at_most 10 dd if=/dev/zero of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	exec 5<&-
	leaves init
	equal volumes "$(dstctl volume list --json | jq length)" 0
	equal exports "$(dstctl export list --json | jq length)" 0
}

# Guards against: after each export, the shutdown tries to stop each volume in turn.
@test "the work of a shutdown does not grow with exports times volumes" {
	policies linear
	local i
	for i in {1..8}; do
		volume "v$i" --policy linear "$(disk "a$i" 4)"
		exported "e$i" "/dev/dst/v$i"
	done
	# The script runs each command through timeout.
	printf '%s\n' '#!/bin/sh' "echo \"\$*\" >> $BATS_TEST_TMPDIR/trace" "exec $(command -v timeout) \"\$@\"" > "$BATS_TEST_TMPDIR/timeout"
	chmod +x "$BATS_TEST_TMPDIR/timeout"
	PATH=$BATS_TEST_TMPDIR:$PATH leaves init
	equal volumes "$(dstctl volume list --json | jq length)" 0
	# Each volume is tried once before its export ends, and once after.
	equal stops "$(grep -c 'volume stop' "$BATS_TEST_TMPDIR/trace")" 16
}

@test "an unknown key, or a wrong type, keeps its object from starting, and no other one" {
	local config=$BATS_TEST_TMPDIR/config change
	filled_mirror
	exported e "$(disk e 8)" --read-only
	dstctl config save "$config"
	stop v
	dstctl export remove e
	for change in '.exports[0] |= (.readonly = true | del(.read_only))' '.exports[0].read_only = "yes"'; do
		jq "$change" "$config" > "$config.new"
		refused "export e: (unknown key .readonly|.read_only. is not true or false)" dstctl config restore "$config.new"
		not dstctl export show e
		intact
		stop v
	done
	for change in '.volumes[0].later = 1' '.volumes[0].nodes[1].later = 1'; do
		jq "$change" "$config" > "$config.new"
		refused "volume v: unknown key .later" dstctl config restore "$config.new"
		not dstctl volume show v
		dstctl export remove e
	done
	jq '.later = []' "$config" > "$config.new"
	refused "config.new: unknown key .later" dstctl config restore "$config.new"
	intact
}

@test "the status names an error in the configuration, and a save keeps that file" {
	local change
	warning_allow 'had an error, and is kept as'
	filled_mirror
	defer rm /etc/dst/config.json{,.old}
	dstctl config save
	for change in s/volumes/volume/ s/prefer/preferred/ 's/"version": 1/&1/'; do
		sed -i "$change" /etc/dst/config.json
		cp /etc/dst/config.json "$BATS_TEST_TMPDIR/wrong"
		run -4 dstctl status
		[[ $output =~ config.json.*\"(volume|preferred|version)\" ]]
		dstctl config save
		cmp /etc/dst/config.json.old "$BATS_TEST_TMPDIR/wrong"
		dstctl status
	done
}
