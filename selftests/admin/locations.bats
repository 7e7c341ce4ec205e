#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A volume knows where its nodes are, and each machine knows its role.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

dump() { "$superdump" "$1" | jq -r ".super | $2"; }
places() { dst node show v --json | jq -r 'map(.where) | join(" ")'; }
# as HOST COMMAND...: runs a program under that host name, in the network namespace $ns
as() { in_ns "${ns:-init}" unshare --uts sh -c 'echo "$0" > /proc/sys/kernel/hostname && exec "$@"' "$@"; }
# says REGEX COMMAND...: the command must succeed, and its output must match
says() {
	local said
	said=$("${@:2}" 2>&1) || { echo "failed: $said"; return 1; }
	[[ $said =~ $1 ]] || { echo "wanted '$1', got: $said"; return 1; }
}
# name_is [ADDRESS]: sets the address of the host "beta", or removes the name
name_is() {
	if [ ! -e "$BATS_TEST_TMPDIR/hosts" ]; then
		touch /etc/hosts
		cp /etc/hosts "$BATS_TEST_TMPDIR/hosts"
		defer cp "$BATS_TEST_TMPDIR/hosts" /etc/hosts
	fi
	{ cat "$BATS_TEST_TMPDIR/hosts"; echo "${1:+$1 beta}"; } > /etc/hosts
}

# trio: creates mirror v on the host alpha. Its export a listens on a wildcard. The export b and the witness w are on far.
trio() {
	local name
	policies mirror
	far
	near=$(address init far)
	for name in a b w; do disk $name 16 > /dev/null; done
	exported a /dev/a --listen dst://0.0.0.0
	remote b /dev/b
	remote w /dev/w
	defer _volume_gone v init
	as alpha dstctl volume create v --policy mirror --grace 1 export:a "dst://$far/b" --witness "dst://$far/w"
	in_sync v
	patterns 1
	put "$old" /dev/dst/v
	quiet v
}
# named_pair: creates mirror v over the disk a and the export b of the host "beta"
named_pair() {
	policies mirror
	far
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	name_is "$far"
	ns=far exported b /dev/b --listen dst://0.0.0.0
	volume v --policy mirror --grace 1 /dev/a dst://beta/b
	in_sync v
	quiet v
}
# renumber: gives far the address $moved instead of its old one
renumber() {
	moved=${far%.*}.9
	ip -n far address del "$far/24" dev to-init
	ip -n far address add "$moved/24" dev to-init
	kill_connections init 7700
}
# catches_up INDEX DISK COMMAND...: after a write of 1 MiB and the command, the node must get in sync without a full resync
catches_up() {
	local before
	patterns 1
	put "$new" /dev/dst/v 3
	retry 40 node_is v "$1" in_sync false
	before=$(sectors_written "$2")
	"${@:3}"
	in_sync v
	got "$new" "$2" 3
	[ $(($(sectors_written "$2") - before)) -lt 12288 ] || { echo "it got more than it had missed"; return 1; }
}
# plug NAME DISK: makes the disk appear as /dev/mapper/NAME. unplug NAME: it fails, and its name disappears
plug() { dm_linear "$1" "$2" > /dev/null; }
unplug() { dm_fail "$1" && rm "/dev/mapper/$1"; }
# plugged_pair: creates mirror v over the disk a, and the disk b under the name "first"
plugged_pair() {
	policies mirror
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	plug first /dev/b
	volume v --policy mirror /dev/a /dev/mapper/first
	in_sync v
	quiet v
}
# replug: the disk b returns as "second". The volume must be stopped before that name is removed.
replug() {
	unplug first
	plug second /dev/b
	defer _volume_gone v init
}

# ---- assembly

@test "the superblocks name the primary, and the address of each export, also of one with a wildcard" {
	trio
	equal primary "$(dump /dev/w .primary_host)" alpha
	equal locations "$(dump /dev/w '[.nodes[].location | "\(.address):\(.port)/\(.export)"] | join(" ")')" \
		"$near:7700/a $far:7700/b $far:7700/w"
}

@test "a local disk and a loopback address have no location" {
	policies mirror
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	exported b /dev/b
	volume v --policy mirror /dev/a dst://127.0.0.1/b
	equal locations "$(dump /dev/b '[.nodes[].location] | tojson')" "[null,null]"
}

@test "the name of a volume is enough on each machine with a node, which uses its own exports without a socket" {
	trio
	stop v
	again v
	equal nodes "$(places)" "export:a dst://$far:7700/b dst://$far:7700/w"
	in_sync v
	stop v
	ns=far again v
	equal nodes "$(ns=far places)" "dst://$near:7700/a export:b export:w"
	equal peer "$(ns=far dst export show b --json | jq -r '.sessions[].peer')" local
	ns=far in_sync v
	got "$old" /dev/dst/v
}

@test "an unused local disk is enough for an assembly by name" {
	pair 16
	stop v
	again v
	equal nodes "$(places)" "/dev/a dst://$far:7700/b"
	in_sync v
	refused "Give the address of one of its nodes" dstctl volume assemble other
}

@test "the address of one node is enough for an assembly, even that of the witness" {
	trio
	stop v
	again v "dst://$far/w"
	equal nodes "$(places)" "export:a dst://$far:7700/b dst://$far:7700/w"
	in_sync v
	got "$old" /dev/dst/v
}

@test "the name of a volume is enough for a takeover" {
	echo 1 > /sys/kernel/debug/dst/machines
	defer eval 'echo 0 > /sys/kernel/debug/dst/machines'
	trio
	ns=far refused "takeover fences" dst volume assemble v
	defer _volume_gone v far
	ns=far as beta dstctl volume assemble v --takeover
	got "$old" /dev/dst1
	not at_most 20 dd if="$new" of=/dev/dst0 bs=1M oflag=direct
	dstctl volume stop v --force
	ns=far in_sync v
	says "primary: beta \($far\)" dstctl status v
	ns=far stop v
}

@test "a location that fewer than half of the known nodes name is not used" {
	mirrored 5 16 --grace 1
	# Only the nodes 0 and 4 learn that node 1 was relocated.
	ip -n h1 address add 10.77.2.9/24 dev to-init
	dstctl node suspend v 2
	dstctl node suspend v 3
	unexport_host 1
	ns=h1 exported d1 /dev/d1 --listen dst://10.77.2.9
	retry 20 state_is 1 outdated
	dstctl node replace v 1 dst://10.77.2.9/d1
	retry 20 works 1
	stop v
	unexport_host 4
	again v "${where[0]}" "${where[2]}" "${where[3]}"
	[[ $(places) != *10.77.2.9* ]]
	stop v
}

@test "config restore uses the stored address of a host whose name can't be looked up" {
	named_pair
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	name_is
	dstctl config restore "$BATS_TEST_TMPDIR/config"
	in_sync v
	equal nodes "$(places)" "/dev/a dst://beta:7700/b"
}

@test "config restore refuses a former primary, and a person can still assemble the volume" {
	trio
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop v
	as alpha dstctl config restore "$BATS_TEST_TMPDIR/config"
	stop v
	defer _volume_gone v far
	ns=far as beta dstctl volume assemble v
	put "$new" /dev/dst/v
	ns=far stop v
	run -1 as alpha dstctl config restore "$BATS_TEST_TMPDIR/config"
	[[ $output == *"another machine (beta) has used the volume"* ]]
	not sysfs v
	again v
	got "$new" /dev/dst/v
}

@test "config restore refuses the clone of a primary" {
	pair 16
	patterns 1
	dstctl config save "$BATS_TEST_TMPDIR/config"
	dd if=/dev/a of="$BATS_TEST_TMPDIR/clone" bs=1M iflag=direct status=none
	put "$new" /dev/dst/v
	stop v
	dd if="$BATS_TEST_TMPDIR/clone" of=/dev/a bs=1M oflag=direct status=none
	run -1 dstctl config restore "$BATS_TEST_TMPDIR/config"
	[[ $output == *"this machine is a clone"* ]]
	not sysfs v
	got "$new" /dev/b
}

# ---- nodes that are relocated

@test "node replace follows an export to another address, and it gets only what it missed" {
	named_pair
	renumber
	catches_up 1 /dev/b dstctl node replace v 1 "dst://$moved/b"
	equal location "$(dump /dev/a '.nodes[1].location.address')" "$moved"
}

@test "node replace follows the last copy to another address" {
	named_pair
	patterns 1
	dstctl node suspend v 0
	put "$new" /dev/dst/v
	renumber
	retry 20 not works 1
	dstctl node replace v 1 "dst://$moved/b"
	within 20 got "$new" /dev/dst/v
	dstctl node resume v 0
	in_sync v
}

@test "node replace follows the only copy to another address, and refuses a blank disk" {
	policies linear
	far
	disk b 16 > /dev/null
	disk c 16 > /dev/null
	ns=far exported b /dev/b --listen dst://0.0.0.0
	ns=far exported c /dev/c --listen dst://0.0.0.0
	volume v --policy linear "dst://$far/b"
	patterns 1
	put "$new" /dev/dst/v
	renumber
	retry 20 not works 0
	refused "no other node has the data" dstctl node replace v 0 "dst://$moved/c"
	dstctl node replace v 0 "dst://$moved/b"
	within 20 got "$new" /dev/dst/v
}

@test "node replace follows a local disk to another name" {
	plugged_pair
	replug
	catches_up 1 /dev/b dstctl node replace v 1 /dev/mapper/second
}

@test "node resume finds a local disk under another name" {
	plugged_pair
	replug
	catches_up 1 /dev/b dstctl node resume v 1
	equal nodes "$(places)" "/dev/a /dev/mapper/second"
}

@test "node resume finds the last copy under another name" {
	plugged_pair
	patterns 1
	dstctl node suspend v 0
	put "$new" /dev/dst/v
	flushed
	replug
	not writes $((8 << 20))
	dstctl node resume v 1
	within 20 got "$new" /dev/dst/v
}

@test "node resume takes no blank disk, and does not choose between two copies of a node" {
	disk c 32 > /dev/null
	plugged_pair
	unplug first
	plug second /dev/b
	writes 0
	retry 20 state_is 1 failed
	dd if=/dev/b of=/dev/c bs=1M iflag=direct oflag=direct status=none
	refused "are copies of node 1" dstctl node resume v 1
	blkdiscard -fz /dev/b 2> /dev/null
	blkdiscard -fz /dev/c 2> /dev/null
	dstctl node resume v 1
	sleep 5
	equal nodes "$(places)" "/dev/a /dev/mapper/first"
	equal state "$("$superdump" /dev/b | jq -r .state) $("$superdump" /dev/c | jq -r .state)" "blank blank"
}

@test "node resume looks up the name of a host again, and takes no blank disk there" {
	named_pair
	disk c 32 > /dev/null
	exported b /dev/c
	renumber
	name_is 127.0.0.1
	retry 40 state_is 1 outdated
	says "keeps its old address: the disk there is not node 1" dstctl node resume v 1
	sleep 30
	equal state "$("$superdump" /dev/c | jq -r .state)" blank
	name_is "$moved"
	catches_up 1 /dev/b dstctl node resume v 1
	equal location "$(dump /dev/a '.nodes[1].location | "\(.host) \(.address)"')" "beta $moved"
}

@test "the monitor does not resume a suspended node whose host has a new address" {
	named_pair
	dstctl node suspend v 1
	renumber
	name_is "$moved"
	background dstctl monitor
	sleep 30
	state_is 1 suspended
}

@test "the monitor follows a host to its new address without a person" {
	named_pair
	background dstctl monitor
	renumber
	name_is "$moved"
	catches_up 1 /dev/b true
	equal location "$(dump /dev/a '.nodes[1].location.address')" "$moved"
}

@test "node rejoin takes neither a suspended node, nor the copy of a disk that is still there" {
	disk c 32 > /dev/null
	plugged_pair
	dd if=/dev/b of=/dev/c bs=1M iflag=direct oflag=direct status=none
	dm_fail first
	writes 0
	retry 20 state_is 1 failed
	equal rejoined "$(dstctl node rejoin /dev/c --json | jq .rejoined)" false
	dstctl node suspend v 1
	replug
	equal rejoined "$(dstctl node rejoin /dev/mapper/second --json | jq .rejoined)" false
	state_is 1 suspended
}

@test "node rejoin replaces a disk that was pulled out before the volume has noticed it" {
	local_pair 16
	disk c 16 > /dev/null
	defer _volume_gone v init
	dd if=/dev/b of=/dev/c bs=1M iflag=direct oflag=direct status=none
	disk_gone b
	works 1
	says "rejoins volume v as node 1" dstctl node rejoin /dev/c
	in_sync v
	equal nodes "$(places)" "/dev/a /dev/c"
}

@test "with udev, a disk that returns under another name rejoins without a person" {
	requires command udevadm
	plugged_pair
	unplug first
	if ! udevadm control --ping 2> /dev/null; then
		background /usr/lib/systemd/systemd-udevd
		retry 20 udevadm control --ping
	fi
	catches_up 1 /dev/b udevadm trigger --settle --action=add /dev/b
	equal nodes "$(places)" "/dev/a /dev/b"
}

# ---- roles

@test "a secondary and a witness show the volume, its primary and the state of their copy" {
	trio
	local json
	ns=far says "export b: offered, 1 session.  volume v, node 1: in sync.  primary: alpha \($near\)" dst status
	ns=far says "volume v, node 2: witness" dst status v
	says "primary: alpha \(this machine\)" dstctl status
	ns=far says "copy:? +in sync.*primary:? +alpha" dst export show b
	ns=far says "b .* v +in sync" dst export list
	ns=far refused "no volume" dst status other
	json=$(ns=far dst export show b --json)
	equal json "$(jq -c '[.volume, .node, .copy, .last_copy, .primary, .primary_connected]' <<< "$json")" \
		'["v",1,"in-sync",false,"alpha",true]'
	equal status "$(ns=far dst status v --json | jq -c 'map([.name, .state, (.exports | map(.copy) | sort)])')" \
		'[["v","exported",["in-sync","witness"]]]'
	ns=far dst metrics > "$BATS_TEST_TMPDIR/metrics"
	grep -x 'dst_export_copy_state{export="w",state="witness"} 1' "$BATS_TEST_TMPDIR/metrics"
	grep -x 'dst_export_volume_info{export="b",volume="v",uuid=".*",primary="alpha"} 1' "$BATS_TEST_TMPDIR/metrics"
	if command -v promtool > /dev/null; then promtool check metrics < "$BATS_TEST_TMPDIR/metrics"; fi
}

@test "a secondary shows when it has the last copy, when it is syncing, and when it can't know" {
	trio
	# This fills the page cache, which the target does not update.
	exec {held}< /dev/b
	head -c 128k /dev/b > /dev/null
	dstctl node suspend v 0
	writes 0
	ns=far retry 10 says "node 1: the last copy in sync" dst status v
	exec {held}<&-
	says "was in sync.primary:? +not connected, so this may be old. The last one was alpha" dstctl export show a
	ns=far says 'dst_export_last_copy\{export="b"\} 1' dst metrics
	defer let_go
	window region_ms
	dstctl node resume v 0
	retry 10 says "copy:? +syncing" dstctl export show a
	let_go
	in_sync v
	ns=far retry 10 says "node 1: in sync" dst status v
}

@test "export suspend and export remove need --force for the last copy of a running volume" {
	trio
	ns=far dst export suspend w
	ns=far dst export resume w
	in_sync v
	refused "export a is in use: stop the volumes that 'dstctl export show' lists" dstctl export remove a
	equal "the output for a spare copy" "$(dstctl export suspend a 2>&1)" ""
	writes 0
	ns=far refused "export b has the last copy in sync of volume v, which runs on alpha.*--force" dst export suspend b
	ns=far refused "export b has the last copy in sync" dst export remove b
	writes 0
	ns=far says "warning: export b has the last copy in sync" dst export suspend --force b
	ns=far dst export resume b
	retry 20 works 1
	stop v
	ns=far dst export remove b
}

@test "a shutdown takes the last copy away with a warning" {
	trio
	dstctl node suspend v 0
	writes 0
	ns=far says "warning: export b has the last copy in sync" in_ns far /usr/lib/dst/leave
	equal exports "$(ns=far dst export list --json)" "[]"
	dstctl volume stop v --force
}

@test "hung disks delay the status by 2 seconds in all, and only one process waits for each" {
	local name
	for name in a b c; do
		disk $name 16 > /dev/null
		plug hung-$name /dev/$name
		exported $name /dev/mapper/hung-$name
	done
	policies linear
	volume v --policy linear dst://127.0.0.1/a
	for name in a b c; do
		dmsetup suspend --noudevsync --noflush hung-$name
		defer dmsetup resume --noudevsync hung-$name
	done
	within 3 says "export c: offered, 0 sessions.  its disk does not answer" dstctl status
	within 3 says 'dst_export_answers\{export="b"\} 0' dstctl metrics
	refused "does not answer, so it may have the last copy" dstctl export suspend a
	sleep 1
	equal "processes that hang" "$(pgrep -c -r D -x dstctl)" 3
}
