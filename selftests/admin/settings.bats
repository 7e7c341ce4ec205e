#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Settings that change while a volume or an export runs. A refused change changes nothing.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

settings() { dstctl volume show "$1" --json | jq -c '{name, params, grace_ms, io_timeout_ms, generation}'; }
allowed() { ns=far dst export show b --json | jq -r '.allow | join(" ")'; }
# renamed OLD NEW [OPTION...]: the end of the test stops the volume under its new name
renamed() { defer _volume_gone "$2" init && dstctl volume set "$1" --name "${@:2}"; }

@test "a volume gets a new name under load, and is assembled with it after a crash" {
	pair 16
	history_start /dev/dst/v
	renamed v w
	history_goes_on
	history_stop
	[ -b /dev/dst/w ]
	[ ! -L /dev/dst/v ]
	dstctl volume stop w --force
	refused "belongs to volume 'w', not to 'v'" dstctl volume assemble v /dev/a "dst://$far/b"
	again w /dev/a "dst://$far/b"
	history_check /dev/dst/w
}

@test "a node that has missed a rename is found, and gets the new name" {
	local_pair 8
	dstctl node suspend v 1
	renamed v w
	stop w
	dstctl node probe /dev/b | grep -x DST_VOLUME=v
	again w --scan
	in_sync w
	stop w
	dstctl node probe /dev/b | grep -x DST_VOLUME=w
}

@test "a crash in a rename leaves a volume that starts with one of its names" {
	local_pair 8
	window commit_before_ms
	background dstctl volume set v --name w
	in_window
	defer _volume_gone w init
	background dstctl volume stop w --force
	retry 10 not sysfs w
	let_go
	retry 20 eval 'dstctl volume assemble w --scan || dstctl volume assemble v --scan'
	equal running "$(dstctl volume list --json | jq -r '.[].state')" active
}

@test "a bad setting is refused, and the good ones beside it change nothing" {
	local before
	policies stripe
	local_pair 8
	disk c 8 > /dev/null
	disk d 8 > /dev/null
	volume s --policy stripe /dev/c /dev/d
	before=$(settings v; settings s)
	refused "volume name 's' is taken" dstctl volume set v --grace 9 --param min_copies=1 --name s
	refused "ends like the name of a partition" dstctl volume set v --grace 9 --name x-part1
	refused "may consist of" dstctl volume set v --name a/b
	refused "min_copies must be from 1 to the number of copies" dstctl volume set v --name w --grace 9 --param min_copies=3
	refused "has no parameter 'ack'" dstctl volume set v --io-timeout 9 --param ack=1
	refused "'x' is not a number" dstctl volume set v --param min_copies=x
	refused "parameter 'min_copies' is not set" dstctl volume set v --unset-param min_copies
	refused "given twice" dstctl volume set v --param min_copies=1 --unset-param min_copies
	refused "the stripe of a volume can't be changed" dstctl volume set s --name t --param stripe=128k
	exported e /dev/dst/s
	refused "export e uses the path /dev/dst/s" dstctl volume set s --name t
	run -2 dstctl volume set v --grace 3601 --name w
	run -2 dstctl volume set v
	equal settings "$(settings v; settings s)" "$before"
}

@test "without a quorum the name can't change, but the time-outs can" {
	warning_allow 'too few nodes have stored them'
	mirrored 3 8 --grace 1
	unexport_host 1
	unexport_host 2
	retry 30 volume_is v state no-quorum
	refused "has no quorum" dstctl volume set v --name w --grace 7
	volume_is v grace_ms 1000
	for _ in 1 2; do dstctl volume set v --grace 7 2>&1 | grep "too few nodes have stored them yet"; done
	volume_is v grace_ms 7000
	export_host 1
	export_host 2
	in_sync v
	dstctl volume stop v --force
	again v "${where[@]}"
	volume_is v grace_ms 7000
}

@test "an assembly has the stored settings, and stores those that it is given" {
	local_pair 8 --grace 7 --io-timeout 9
	stop v
	again v /dev/a /dev/b --grace 3
	dstctl volume stop v --force
	again v /dev/a /dev/b
	volume_is v grace_ms 3000
	volume_is v io_timeout_ms 9000
}

@test "--no-wait on fails the requests that wait, and off needs the nodes back" {
	warning_allow 'too few nodes have stored them' 'has the last copy in sync'
	mirrored 1 8 --grace 1
	writes 0
	unexport_host 0
	background writes 0
	sleep 20
	kill -0 "$background"
	dstctl volume set v --no-wait on
	not wait "$background"
	refused "fail already" dstctl volume set v --no-wait off
	export_host 0
	in_sync v
	dstctl volume set v --no-wait off
	volume_is v no_wait false
}

@test "--no-wait on does not change the state of a node that was given up" {
	mirrored 3 8 --grace 1
	unexport_host 2
	retry 10 node_is v 2 state outdated
	dstctl volume set v --no-wait on
	node_is v 2 state outdated
}

@test "a parameter takes effect at once, and is stored" {
	local_pair 8 --no-wait
	dstctl node suspend v 1
	writes 0
	dstctl volume set v --param min_copies=2
	eio writes 0
	stop v
	again v /dev/a --no-wait
	eio writes 0
	dstctl volume set v --unset-param min_copies
	writes 0
	equal parameters "$(dstctl volume show v --json | jq -c .params)" "{}"
}

@test "new time-outs apply to the connections that exist" {
	local begin
	pair 8 --grace 100 --io-timeout 100
	dstctl volume set v --grace 1 --io-timeout 2
	cut_link far init
	begin=$SECONDS
	writes 0
	[ $((SECONDS - begin)) -le 6 ]
	state_is 1 outdated
	dstctl volume set v --io-timeout default
	volume_is v io_timeout_ms 0
}

@test "an allow-list changes without a break, and takes a disk away only with --force" {
	local here
	pair 8 --grace 1
	here=$(address init far)
	ns=far dst export set b --allow "$here=write" --allow 192.0.2.0/24=read
	equal list "$(allowed)" "$here=write 192.0.2.0/24=read"
	writes 0
	ns=far refused "volume 'v' at .* uses the export.*--force" dst export set b --allow 192.0.2.1
	ns=far refused "uses the export" dst export set b --allow "$here=read"
	ns=far refused "needs an export with TLS" dst export set b --allow cert:k --force
	ns=far refused "can't allow 'alpha'" dst export set b --allow "$here" --allow alpha
	equal list "$(allowed)" "$here=write 192.0.2.0/24=read"
	changes_are 1 ""

	ns=far dst export set b --allow 192.0.2.1 --force
	writes 0
	retry 20 status_says "not in the allow-list"
	ns=far dst export set b --allow "$here"
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "a change goes into the saved configuration, and nothing else does" {
	local_pair 8
	disk c 8 > /dev/null
	exported e /dev/c --allow 192.0.2.1
	defer rm -rf /etc/dst
	dstctl config save
	disk d 8 > /dev/null
	exported unsaved /dev/d
	run -0 renamed v w --grace 9
	equal output "$output" ""
	dstctl export set e --allow 192.0.2.2
	dstctl export set unsaved --allow 192.0.2.3
	stop w
	dstctl export remove e
	dstctl export remove unsaved
	dstctl config restore
	volume_is w grace_ms 9000
	equal exports "$(dstctl export list --json | jq -c 'map(.name, .allow[])')" '["e","192.0.2.2=takeover"]'
}

@test "a volume starts at boot although its new name was not saved" {
	local_pair 8
	defer rm -rf /etc/dst
	dstctl config save
	cp /etc/dst/config.json "$BATS_TEST_TMPDIR/before"
	dstctl volume set v --name w
	stop w
	dstctl config restore "$BATS_TEST_TMPDIR/before"
	writes 0
}

@test "a new name must not break a saved path, and a broken configuration is no secret" {
	local_pair 8
	defer rm -rf /etc/dst
	exported e "$(readlink -f /dev/dst/v)"
	dstctl config save
	refused "e uses the path /dev/dst/v" dstctl volume set v --name w
	echo , >> /etc/dst/config.json
	run -4 dstctl status
	[[ $output == *"/etc/dst/config.json  DOWN: nothing starts at boot"* ]]
	refused "the change is made, but not saved" dstctl volume set v --grace 9
}

@test "nothing is ignored or dropped in silence: a wrong parameter, those of the old policy, or a scrub in a pause" {
	policies mirror spread
	volume v --policy mirror "$(disk a 8)" "$(disk b 8)" --param retry=10 --param slow=0
	refused "must be 0 or 1" dstctl volume set v --param discard_diverged=2
	refused "needs resync_from" dstctl volume set v --param resync_hours=3
	equal dropped "$(dstctl volume policy v spread --param slow=1 --wait 2>&1 | grep -o 'drops .*')" "drops --param retry=10"
	dstctl volume set v --resync pause
	[[ $(dstctl volume scrub v 2>&1) == *"the scrub is paused"* ]]
}
