#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A running volume exports its local disk, and stays its writer.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

export real_size=1

# begins_local [ARGUMENT...]: v runs on a, with a local disk that has a volatile cache
begins_local() {
	cache=8 machines a b w
	on a export remove a
	on a volume create v --policy mirror /dev/a "$@"
}

# The machines share /etc/dst. This gives b its own, so that it does not miss the saved export of a.
b_is_healthy() { in_ns b unshare --mount sh -c 'mount -t tmpfs tmp /etc/dst && dstctl status' > /dev/null; }

@test "a volume on a local disk gets an export, a copy and failover under load, and keeps them at boot" {
	begins_local --no-wait --grace 0
	defer rm -f /etc/dst/config.json
	on a config save
	history_start "$(device a)" --size 4M
	on a node add v "$(at b)" --wait
	on a node add v "$(at w)" --witness
	refused "/dev/a is not exported. 'dstctl export add' exports it while" on a volume set v --failover 10
	offers a
	ns=a node_is v 0 where export:a
	on a volume set v --failover 10
	on b volume attach v
	history_goes_on
	history_stop
	all_well a
	retry 30 b_is_healthy
	ns=a node_is v 0 outages 0
	# An idle writer without a socket is not silent.
	sleep 30
	has_role a primary
	power_off a
	becomes b primary
	history_check "$(device b)"
	reconnect a
	on a config restore
	all_well a
	retry 30 b_is_healthy
	has_role a standby
	copies_equal
}

@test "the volume is the writer of its new export, until a takeover fences it" {
	local old
	begins_local
	old=$(device a)
	writes_on a
	offers a
	refused "volume 'v' uses it as writer" on b volume assemble v "$(at a)"
	refused "volume 'v' uses it as writer" on b volume create r --raw "$(at a)"
	refused "/dev/a is busy" on a export add second /dev/a --listen dst://127.0.0.1
	on b volume assemble v "$(at a)" --takeover
	not dd if=/dev/urandom of="$old" bs=4k count=1 seek=3000 oflag=direct conv=nocreat
	ns=a retry 10 volume_is v state fenced
	zeroes "$(device b)" 12000k 4096
	on a volume stop v
	# The claim on the disk has outlasted the volume that made it.
	refused "/dev/a is busy" dstctl volume create u --policy mirror /dev/a --overwrite
	writes_on b
}

@test "the new export is no restart of the disk, so writes in its cache do not count as lost" {
	warning_allow 'has the last copy in sync'
	begins_local
	writes_on a
	dd if=/dev/urandom of="$(device a)" bs=4k count=1 seek=3000 oflag=direct status=none
	offers a
	on a export suspend a --force
	on a export resume a
	writes_on a
	all_well a
}

@test "an export that fails changes nothing, and one that was added can be taken back" {
	warning_allow 'has the last copy in sync' 'is down until the node is resumed'
	begins_local
	history_start "$(device a)" --size 4M
	not on a export add a /dev/a --listen dst://192.0.2.77 --allow any
	refused "/dev/a is busy" on b export add other /dev/a --listen dst://127.0.0.1
	ns=a exported reader /dev/a --read-only
	ns=a node_is v 0 where /dev/a
	offers a
	on a node suspend v 0
	on a export remove a --force
	on a node replace v 0 /dev/a
	history_goes_on
	ns=a node_is v 0 where /dev/a
	offers a
	history_stop
	history_check
	writes_on a
}

@test "the disk of a suspended node is refused, and so is the name that another node has" {
	warning_allow 'has the last copy in sync'
	policies mirror
	exported e "$(disk b 8)"
	volume v --policy mirror "$(disk a 8)" export:e --witness "$(disk w 2)"
	dstctl node suspend v 0
	refused 'which is suspended' dstctl export add f /dev/a --listen 127.0.0.1
	dstctl node resume v 0
	in_sync v
	dstctl export remove e --force
	refused 'is export:e' dstctl export add e /dev/a --listen 127.0.0.1
}
