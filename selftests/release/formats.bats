#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# An upgrade changes no format, until "volume upgrade". system/upgrade has two real builds.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/releases

export BATS_TEST_TIMEOUT=400

# calls_again MACHINE [OTHER]: it connects again to that machine, or to all. So both ends tell their release again.
calls_again() { in_ns "$1" ss -K -t -n "dport = :7700 ${2:+and dst ${ip[$2]}}" > /dev/null && sleep 3; }
attaches_again() { on b volume stop v && on b volume attach v && all_well a b; }
# upgraded: all machines have the later release, and so has v
upgraded() {
	cluster
	later
	calls_again a
	attaches_again
	on a volume upgrade v
}

@test "a later release runs and changes a volume, and the earlier one can go back until the upgrade" {
	filled_mirror
	stop v
	later
	again v /dev/a /dev/b
	status_says "keeps format 1.0"
	dstctl status v
	dstctl metrics | grep -x 'dst_volume_upgradable{volume="v"} 1'
	dstctl node add v "$(disk c 32)"
	defer _volume_gone v init
	dstctl volume set v --grace 9
	dstctl volume upgrade v --dry-run | grep "would have format $next_format"
	in_sync v
	stop v
	earlier
	again v /dev/a /dev/b /dev/c
	intact
	dstctl volume upgrade v --dry-run --json | jq -e --arg next "$next_format" '.format != $next'
	later
	dstctl volume upgrade v | grep "now has format $next_format"
	volume_is v upgradable false
	stop v
	earlier
	for name in a b c; do harmless dstctl volume recover v /dev/$name --force-quorum --accept-data-loss; done
	later
	again v /dev/a /dev/b /dev/c
	volume_is v format "$next_format"
	intact
}

@test "the upgrade waits for the machine of each node, and for each standby" {
	cluster
	history_start "$(device a)" --size 4M
	later
	tells a "versions: $next_format.0 here; $this_release on a standby; $this_release on node 1;"
	refused "the machine of node 1 runs DST $this_release. Upgrade it first" on a volume upgrade v
	isolate w
	ns=a retry 60 not node_is v 2 state in-sync
	calls_again a b
	refused "node 2 is away" on a volume upgrade v
	reconnect w
	all_well a b
	refused "a standby runs DST $this_release" on a volume upgrade v
	refused "standby" on b volume upgrade v
	attaches_again
	on a volume upgrade v
	history_goes_on
	history_stop
	all_well a b
	power_off a
	becomes b primary
	ns=b volume_is v format "$next_format"
	history_check "$(device b)"
}

@test "a new volume gets the oldest format, so the earlier release can run it" {
	later
	filled_mirror
	volume_is v format 1.0
	volume_is v newest_format "$next_format"
	stop v
	earlier
	again v /dev/a /dev/b
	intact
}

@test "a release without a new format has nothing to upgrade" {
	local before
	filled_mirror
	before=$(dstctl volume upgrade v --json | jq -r .format)
	later_without_format
	volume_is v upgradable false
	dstctl volume upgrade v | grep "has format $before, the newest one"
	dstctl volume set v --grace 9
	stop v
	earlier
	again v /dev/a /dev/b
	intact
}

@test "a machine with the earlier release can join a new volume, but not an upgraded one" {
	policies mirror
	target=serve exported b "$(disk b 8)"
	later
	volume v --policy mirror "$(disk a 8)" dst://127.0.0.1/b --same-machine
	node_is v 1 release "$this_release"
	refused "the machine of node 1 runs DST $this_release" dstctl volume upgrade v
	volume w --policy mirror "$(disk c 8)"
	dstctl volume upgrade w
	target=serve exported e "$(disk e 8)" --listen dst://127.0.0.1:7701
	refused "the machine of the new disk runs DST $this_release" dstctl node add w dst://127.0.0.1:7701/e --same-machine
}

@test "a standby that is too old for the volume does not count, and both machines say why" {
	upgraded
	earlier
	on b volume stop v
	not healthy a
	harmless on b volume attach v
	not healthy a
}

@test "a standby that goes back while it is attached stops counting" {
	upgraded
	earlier
	calls_again b
	tells b "newer DST"
	tells a "standby needs a newer DST"
	not healthy a
	power_off a
	sleep 60
	has_role b standby
	harmless on b status v
	later
	becomes b primary 90
}

@test "dstctl says when the module is too old for a request" {
	cd "$BATS_TEST_TMPDIR"
	gcc -shared -fPIC -o later.so "$BATS_TEST_DIRNAME/later.c"
	filled_mirror
	refused "needs a newer module: the one that runs has version $this_release" env LD_PRELOAD=./later.so dstctl volume set v --grace 8
	refused "this command needs a newer module" env COMMAND=1 LD_PRELOAD=./later.so dstctl volume clear v --accept-data-loss
	dstctl version --json | jq -e "[.[]] == [\"$this_release\", \"$this_release\", \"$this_release\"]"
	echo 0.9.9 > version
	mount --bind version /sys/module/dstblk/version
	defer umount /sys/module/dstblk/version
	dstctl status | grep "The module has 0.9.9 until the next reboot"
}
