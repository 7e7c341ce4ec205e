#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Snapshots and clones of volumes in pools.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

warning_allow 'keeps its snapshots'

# scribble DEVICE: overwrites what fill has written
scribble() { dd if=/dev/urandom of="$1" bs=1M count=2 iflag=fullblock oflag=direct conv=fsync status=none; }
# listed MACHINE: prints each snapshot of v with its machines
listed() { on "$1" snapshot list v --json | jq -r '.[] | "\(.snapshot):\(.machines | sort | join(","))"' | xargs; }
# writer DEVICE: changes its third MiB all the time
writer() { while dd if=/dev/urandom of="$1" bs=4k seek=512 count=256 oflag=direct status=none; do :; done; }

@test "a snapshot under load is one instant, and its clone fails over and reboots beside the origin" {
	local here there
	pools a b w
	pair
	all_well a b
	fill a
	background writer "$(device a)"
	run -0 on w snapshot create v one
	echo "$output"
	[[ $output == "v@one: taken on a, b; writes waited for "[1-9]*" ms" ]]
	kill "$background"
	scribble "$(device a)"
	here=$(on a snapshot open v one)
	there=$(on b snapshot open v one)
	has_filling "$here"
	cmp "$here" "$there"
	not scribble "$here"
	cmp "$here" "$(on w snapshot open v one)"
	on w snapshot close v one
	run -0 on b volume clone v@one copy --witness-on w --failover 10
	[[ $output == *"on b: 20"*"a stands by" ]]
	cmp "$here" "$(device_of b copy)"
	all_well a b w
	on b snapshot close v one
	[ ! -e "$there" ]
	run -1 on b snapshot delete v one 9< "$here"
	equal snapshots "$(snapshots)" "a b"
	on b snapshot delete v one
	equal snapshots "$(snapshots)" ""
	isolate b
	on a volume wait copy --until primary --timeout 60
	has_filling "$(device_of a copy)"
	fill a
	scribble "$(device_of a copy)"
	intact a
	crash a b w
	restore a b w
	all_well a b w
}

# bats test_tags=slow
@test "snapshots outlive their volume, are no nodes, and bring it back under its name" {
	local dev
	warning_allow 'listed as changed'
	pools a
	on a volume create v --size 8M --on a
	fill a
	on a snapshot create v one
	refused 'v@one exists' on a snapshot create v one
	refused 'not a name' on a snapshot create v a,b
	refused 'no snapshot v@two' on a volume clone v@two x
	refused 'volume v exists' on a volume clone v@one v
	scribble "$(device a)"
	on a volume resize v --size 16M
	run -0 on a volume delete v
	[[ $output == *"a keeps its snapshots"* ]]
	refused 'still has snapshots' on a pool remove
	equal promised "$(on a pool show --json | jq .pool.promised)" 0
	crash a
	restore a
	dev=$(on a pool show --json | jq -r '.snapshots[0].device')
	[ ! -e "$dev" ]
	DM_DISABLE_UDEV=1 lvchange --devices "${pv[a]}" -ay -K "$dev"
	refused 'no unused disk' on a volume assemble v
	run -1 on a volume assemble v "$dev"
	healthy a
	on a volume clone v@one v
	intact a
	equal size "$(sectors "$(device a)")" $((8 << 11))
	refused 'volume v exists' on a volume clone v@one v
	on a snapshot create v two
	refused 'v@two exists' on a snapshot rename v one two
	on a snapshot rename v one old
	run -0 on a snapshot list v
	echo "$output"
	[[ ${lines[1]} == old*"its volume was deleted or moved" ]]
	[[ ${lines[2]} == two*" a"* ]]
	equal full "$(on a snapshot diff v old two --json | jq .full)" true
	crash a
	restore a
	intact a
}

# bats test_tags=slow
@test "one copy of a snapshot restores terabytes on new machines, after all others are lost" {
	local m
	warning_allow 'min_copies is lower than in the snapshot'
	bytes=8G hosts a b c w
	for m in a b c w; do pool $m --overcommit 1000; done
	on a volume create v --size 2T --on a,b --param min_copies=2
	fill a
	put "$BATS_TEST_TMPDIR/data" "$(device a)" 2000000
	on a snapshot create v one
	scribble "$(device a)"
	isolate a
	cmp -n 2M "$BATS_TEST_TMPDIR/data" "$(on b snapshot open v one)" 0 2000000M
	equal data "$(on b snapshot diff v one --json | jq '[.ranges[] | select(.zero | not).length] | add')" $((4 << 20))
	refused 'Begin --on with b' on b volume clone v@one new --on c,b
	on b volume clone v@one new --on b,c --witness-on w --failover 10
	ns=b in_sync new 600
	retry 30 on b status new
	on b volume demote new
	has_filling "$(device_of c new)"
	got "$BATS_TEST_TMPDIR/data" "$(device_of c new)" 2000000
}

# bats test_tags=slow
@test "a machine that is away misses a snapshot, and what it keeps is never taken for a later one" {
	warning_allow 'listed as changed' 'as soon as it can' 'copies have this snapshot'
	pools a b c
	on a volume create v --size 8M --on a,b
	on a snapshot create v one
	retry 10 inside b flock -n /run/dst-pool/volume-v true
	isolate b
	fill a
	run -0 on a snapshot delete v one
	[[ $output == *"b will delete a snapshot"* ]]
	run -0 on a snapshot create v one
	[[ $output == *"only 1 of 2 copies"* ]]
	reconnect b
	all_well a
	run -1 on b snapshot open v one
	[[ $output == *"needs three machines"*"Run this on a" ]]
	on a snapshot create v two
	run -0 on a node replace v 1 --on c
	equal list "$(listed c)" "one:a,c two:a,c"
	has_filling "$(on c snapshot open v one)"
}

# bats test_tags=slow
@test "a snapshot that misses its quiesce is removed, and can't be accepted" {
	local name
	pools a b
	on a volume create v --size 8M --on a,b
	# LVM on b can read, but waits with each change.
	background flock -s /run/lock/lvm/V_dst_b sleep 30
	run -1 on a snapshot create v late --for 2
	[[ $output == *"v@late was not taken"* ]]
	equal snapshots "$(snapshots)" ""
	fill a
	name=$(on a copy snapshot "$(on a pool show --json | jq -r '.copies[0].name')" plain)
	refused 'not quiesced' on a copy accept "$name"
	refused 'not ready' on a copy open "$name"
	refused 'never completed' on a volume clone v@plain x
	on a copy accept "$name" --whole
	on b volume clone v@plain x
	has_filling "$(device_of a x)"
}

# bats test_tags=slow
@test "a pool that snapshots have filled takes no more, keeps them intact, and recovers when one is deleted" {
	bytes=64M hosts a
	pool a --overcommit 2
	on a volume create v --size 28M --on a --no-wait
	dd if=/dev/urandom of="$(device a)" bs=1M count=28 iflag=fullblock oflag=direct status=none
	fill a
	on a snapshot create v one
	refused 'has room for' on a volume clone v@one x
	not dd if=/dev/urandom of="$(device a)" bs=1M count=28 iflag=fullblock oflag=direct status=none
	refused 'pool of a is full' on a snapshot create v two
	has_filling "$(on a snapshot open v one)"
	on a snapshot delete v one
	retry 60 fill a
	on a snapshot create v two
	has_filling "$(on a snapshot open v two)"
}

# bats test_tags=slow
@test "with udev, an open snapshot can be mounted, but the label of the volume never leads to it" {
	local dev mnt=$BATS_TEST_TMPDIR/mnt
	pools a
	on a volume create v --size 8M --on a --scan-contents
	ns=a volume_is v scan_contents true
	mkdir "$mnt"
	echo hello > "$mnt/file"
	mkfs.ext4 -q -L origin -d "$mnt" "$(device a)"
	rm "$mnt/file"
	background /usr/lib/systemd/systemd-udevd
	retry 20 udevadm control --ping
	on a snapshot create v one
	on a volume delete v
	dev=$(on a snapshot open v one)
	udevadm settle
	[[ $(udevadm info "$dev") == *DM_NAME=dst+v@* ]]
	[[ ! -e /dev/disk/by-label/origin ]]
	[[ $(udevadm info "$dev") == *disk/dst-opaque/* ]]
	mounted "$dev" "$mnt" -o ro,noload
	equal file "$(< "$mnt/file")" hello
	refused 'is in use' on a snapshot delete v one
	umount "$mnt"
	on a volume clone v@one v
	on a snapshot delete v one
	udevadm settle
	[[ ! -e /dev/disk/by-label/origin ]]
	on a volume set v --scan-contents on
	retry 20 test -e /dev/disk/by-label/origin
	on a volume delete v
}

# bats test_tags=slow
@test "a clone from one copy gets the copies of its origin, and says how to get min_copies back" {
	warning_allow 'min_copies is lower than in the snapshot'
	policies spread
	pools a b c
	on a volume create v --size 8M --on a,b --policy spread --param min_copies=2
	fill a
	on a snapshot create v s
	run -0 on a volume clone v@s x --on a,c
	[[ $output == *"volume set x --param min_copies=2"* ]]
	retry 60 on a status x
	equal "MiB on the nodes" "$(on a node show x --json | jq -r 'map(.used / 1048576) | join(" ")')" "8 8"
	on a volume set x --param min_copies=2
}

# bats test_tags=slow
@test "the snapshot of a volume that nearly fills its pool starts" {
	local mb first
	bytes=80M hosts a
	pool a --overcommit 2
	mb=$(($(on a pool show --json | jq .pool.size) >> 20))
	on a volume create v --size $((mb - 4))M --on a
	first=$(on a copy snapshot "$(copy_of a)" auto-a --tag auto=auto-a)
	dd if=/dev/zero of="$(device a)" bs=1M count=$((mb - 4)) oflag=direct status=none
	fill a
	on a volume stop v
	# Only an automatic snapshot is renewed in such a pool.
	on a copy accept "$(on a copy snapshot "$(copy_of a)" auto-a --tag auto=auto-a)" --whole
	on a copy remove "$first" --accept-data-loss
	on a snapshot rename v auto-a last
	on a volume delete v
	on a pool show --json | jq -e '.pool.data_percent >= 95'
	on a volume clone v@last v
	intact a
}
