#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Raw volumes: one export as it is, from its first sector. They have no policy and no metadata, and they reconnect.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# Offsets count from the start of a disk.
# shellcheck disable=SC2034 # used by the helpers
raw=1

# offered [ATTRIBUTE=VALUE]...: exports the disk a of 16 MiB as e on host far. $e is its address, $data a file of 4 MiB.
offered() {
	far
	disk a 16 "$@" > /dev/null
	remote e /dev/a
	e=dst://$far/e data=$BATS_TEST_TMPDIR/data
	numbered "$data" 4
}
# reads: reads a block of v. writes [DD-OPTION...]: writes the first MiB of $data to v. Both must end within 20 s.
reads() { at_most 20 dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct status=none; }
writes() { at_most 20 dd if="$data" of=/dev/dst/v bs=1M count=1 oflag=direct status=none "$@"; }
# fails COMMAND...: the command must report an I/O error, and not just time out
fails() { refused 'Input/output error' "$@"; }
# waits: starts a write of $data to v, and returns when v holds it. $background is the writer.
waits() {
	background dd if="$data" of=/dev/dst/v bs=1M oflag=direct status=none
	retry 40 not volume_is v held 0
}
# status_is HEALTH CODE...: dstctl status must report this health of v, and exactly these problems
status_is() { equal status "$(dstctl status v --json | jq -r '.[0] | [.health, .problems[].code] | join(" ")')" "$*"; }
# rebooted [DEVICE]: removes the export and adds it again, as after a reboot of its machine
rebooted() { unexport e && because 0 reconnecting . && remote e "${1:-/dev/a}"; }
# restarted [DEVICE]: likewise, and the operator lets the volume go on if it can
restarted() { rebooted "$@" && { dstctl node resume v 0 2> /dev/null || :; }; }

# ---- data

@test "a raw volume shows all of its export, from the first sector, and writes no metadata" {
	offered
	numbered "$data" 16
	put "$data" /dev/a
	volume v --raw "$e"
	equal sectors "$(sectors /dev/dst/v)" "$(sectors /dev/a)"
	got "$data" /dev/dst/v
	numbered "$data" 16 100
	put "$data" /dev/dst/v
	stop v
	got "$data" /dev/a
}

@test "a raw volume passes requests of all sizes, with and without data digests" {
	offered
	volume v --raw "$e" --connections 2
	verified /dev/dst/v 2 4
	stop v
	volume v --raw "$e" --data-digest
	verified /dev/dst/v 2 4
	equal outages "$(node_field v 0 outages)" 0
}

@test "a raw volume has the block size and the partitions of its export" {
	requires command sfdisk
	local a
	a=$(loop_disk a 16M --sector-size 4096)
	echo start=256,size=512 | sfdisk -q --no-reread --no-tell-kernel "$a"
	exported e "$a"
	volume v --raw dst://127.0.0.1/e --scan-contents
	equal "block size" "$(queue v logical_block_size)" 4096
	equal "partition" "$(cat "$(sysfs v)"/dst*p1/start)" 2048
}

@test "a flush and a write with FUA reach the disk of a raw volume" {
	local issued=/sys/kernel/tracing/events/block/block_rq_issue/enable
	seen() { grep -cE " $1 " /sys/kernel/tracing/trace || :; }
	offered cache=8
	volume v --raw "$e"
	echo > /sys/kernel/tracing/trace
	echo 1 > $issued
	defer eval "echo 0 > $issued"
	writes bs=64k
	equal "flushes and writes with FUA" "$(seen '(FF|WFS 65536)')" 0
	flushed
	equal flushes "$(seen FF)" 1
	writes bs=64k oflag=direct,dsync
	equal "writes with FUA" "$(seen 'WFS 65536')" 1
}

# The journal sends writes that begin with a flush.
@test "ext4 on a raw volume can be mounted from the disk afterwards" {
	offered cache=8
	volume v --raw "$e"
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$BATS_TEST_TMPDIR/fs"
	dd if="$data" of="$BATS_TEST_TMPDIR/fs/file" bs=1M oflag=sync status=none
	umount "$BATS_TEST_TMPDIR/fs"
	stop v
	unexport e
	fsck.ext4 -fn /dev/a
	mounted /dev/a "$BATS_TEST_TMPDIR/fs"
	cmp "$data" "$BATS_TEST_TMPDIR/fs/file"
}

@test "a raw volume passes discards and writes of zeroes on, for exactly their range" {
	local a data=$BATS_TEST_TMPDIR/data
	a=$(loop_disk a 4M)
	numbered "$data" 4
	put "$data" "$a"
	exported e "$a"
	volume v --raw dst://127.0.0.1/e
	not equal "limit" "$(queue v write_zeroes_max_bytes)" 0
	blkdiscard -f -l 1M /dev/dst/v
	blkdiscard -f -z -o 2M -l 1M /dev/dst/v
	dd if=/dev/zero of="$data" bs=1M count=1 conv=notrunc status=none
	dd if=/dev/zero of="$data" bs=1M count=1 seek=2 conv=notrunc status=none
	got "$data" "$a"
}

@test "an error of the disk fails one request of a raw volume" {
	disk a 16 > /dev/null
	dm_linear holed /dev/a > /dev/null
	exported e /dev/mapper/holed
	volume v --raw dst://127.0.0.1/e
	dm_hole holed /dev/a 2048 8
	fails at_most 20 dd if=/dev/dst/v of=/dev/null bs=4k skip=256 count=1 iflag=direct status=none
	reads
	equal "errors and outages" "$(node_field v 0 errors) $(node_field v 0 outages)" "1 0"
	status_says "DEGRADED: requests have failed"
	equal offset "$(volume_field v failed_read_offset)" $((1 << 20))
	fails at_most 20 dd if=/dev/zero of=/dev/dst/v bs=4k seek=256 count=1 oflag=direct status=none
	status_says "reads and writes have failed here"
}

# ---- who may use the export

@test "a raw volume is the only writer of its export, and a read-only one reads beside it" {
	offered
	volume w --raw "$e"
	refused "export 'e' is busy: volume 'w' uses it as writer" dstctl volume create x --raw "$e"
	refused "export 'e' is not shared" dstctl volume create x --raw --shared "$e"
	volume v --raw --read-only "$e"
	put "$data" /dev/dst/w
	got "$data" /dev/dst/v
	equal read-only "$(blockdev --getro /dev/dst/v)" 1
	not writes 2> /dev/null
	equal outages "$(node_field v 0 outages)" 0
	stop w
	volume x --raw "$e"
}

@test "raw volumes that share an export reconnect without displacing each other" {
	warning_allow 'is shared'
	offered
	unexport e
	ns=far exported e /dev/a --listen "dst://$far" --shared
	volume v --raw --shared "$e"
	volume w --raw --shared "$e"
	kill_connections init 7700
	put "$data" /dev/dst/v
	put "$data" /dev/dst/w 4
	got "$data" /dev/dst/w
	got "$data" /dev/dst/v 4
	equal outages "$(node_field v 0 outages) $(node_field w 0 outages)" "1 1"
}

# Guards against: the raw volume returns when the other writer has left, and overwrites its data.
@test "a raw volume whose export was taken over fails its requests for good" {
	policies linear
	offered
	volume w --policy linear "$e"
	stop w
	ns=far retry 5 sessions_are e 0
	volume v --raw "$e" --overwrite
	again w "$e" --takeover
	retry 10 volume_is v state fenced
	stop w
	sleep 10
	fails writes
	ns=far sessions_are e 0
	status_is down fenced
	refused "fenced" dstctl volume resize v
	again w "$e"
}

@test "a raw volume does not connect to an export of itself" {
	offered
	volume v --raw "$e"
	restarted /dev/dst/v
	retry 10 because 0 reconnecting 'cycle|loop|stacked'
	unexport e
}

# ---- reconnects

@test "a raw volume loses no write when its connections are reset again and again" {
	offered
	volume v --raw "$e" --connections 2
	history_start /dev/dst/v
	for _ in {1..6}; do
		kill_connections init 7700
		sleep 0.3
		history_goes_on
	done
	history_stop
	history_check
	history_check /dev/a
	node_has v 0 outages 6
}

@test "requests in flight wait during a long cut of the link, and end after it" {
	offered
	volume v --raw "$e"
	history_start /dev/dst/v
	cut_link far init
	retry 15 volume_is v state degraded
	sleep 60
	not volume_is v held 0
	equal blocked "$(cat "$(sysfs v)/dst/blocked")" 1
	status_is down requests-wait node-reconnecting
	heal
	history_goes_on 8
	history_stop
	history_check
	status_is healthy
}

@test "a raw volume waits while its export is suspended, and after a restart until it is resumed" {
	offered
	volume v --raw "$e"
	history_start /dev/dst/v
	ns=far dst export suspend e
	because 0 reconnecting suspended
	ns=far dst export resume e
	retry 5 works 0
	history_goes_on 5
	rebooted
	sleep 20
	status_says "has restarted.*ONLY IF NO OTHER MACHINE"
	status_says "dstctl node resume v 0"
	not works 0
	dstctl node resume v 0
	works 0
	history_goes_on 5
	history_stop
	history_check
	# The disk has no cache, so nothing was lost.
	flushed
}

# Protocol: I6
@test "if an export may have lost its cache, flushes of a raw volume fail until volume clear" {
	offered cache=8
	volume v --raw "$e"
	# Neither a new connection nor a restart after a flush loses anything.
	writes
	kill_connections init 7700
	flushed
	restarted
	flushed
	refused "has lost no writes" dstctl volume clear v --accept-data-loss
	writes
	restarted
	fails flushed
	fails flushed
	status_is down writes-lost
	dstctl volume clear v --accept-data-loss
	flushed
	status_is healthy
}

@test "a raw volume does not use an export that returns smaller, read-only or with larger blocks" {
	offered
	disk small 8 > /dev/null
	disk coarse 16 blocksize=4096 > /dev/null
	volume v --raw "$e"
	restarted /dev/small
	waits
	retry 10 because 0 reconnecting 'smaller than before'
	restarted /dev/coarse
	retry 10 because 0 reconnecting 'larger blocks'
	unexport e
	ns=far exported e /dev/a --listen "dst://$far" --read-only
	retry 10 because 0 reconnecting 'read-only'
	restarted
	wait "$background"
	got "$data" /dev/a
	zeroes /dev/small 0 4096
}

@test "a request that times out is repeated when the disk of the export answers again" {
	offered
	unexport e
	dm_linear held /dev/a > /dev/null
	remote e /dev/mapper/held
	volume v --raw "$e" --io-timeout 2
	dmsetup suspend --noudevsync --noflush held
	defer dmsetup resume --noudevsync held
	background dd if="$data" of=/dev/dst/v bs=1M oflag=direct status=none
	retry 5 state_is 0 reconnecting
	because 0 reconnecting 'timed out'
	sleep 70
	dmsetup resume --noudevsync held
	wait "$background"
	got "$data" /dev/a
}

@test "with --no-wait, requests fail at once while the export is away" {
	offered
	volume v --raw "$e" --no-wait
	cut
	retry 1 state_is 0 reconnecting
	fails at_most 1 dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct status=none
	heal
	retry 10 works 0
	writes
}

@test "volume resize gives a raw volume the new size of its export, and no request fails" {
	local a
	a=$(loop_disk a 8M)
	exported e "$(dm_delay slow "$a" 10)"
	volume v --raw dst://127.0.0.1/e --no-wait
	history_start /dev/dst/v
	enlarge "$a" 12M
	dm_table slow "0 24576 delay $a 0 10"
	dstctl volume resize v
	equal sectors "$(sectors /dev/dst/v)" 24576
	history_goes_on
	history_stop
	history_check
	equal outages "$(node_field v 0 outages)" 0
	dd if=/dev/urandom of=/dev/dst/v bs=1M seek=11 count=1 oflag=direct status=none
	same_bytes /dev/dst/v "$a"
	dstctl export remove --force e
	refused "can't reach its export" dstctl volume resize v
}

# ---- the end

@test "an open raw volume stops only with --force, which fails its waiting requests at once" {
	offered
	volume v --raw "$e"
	cut
	waits
	refused "volume 'v' is in use" dstctl volume stop v
	at_most 1 dstctl volume stop v --force
	not wait "$background"
	not test -e /dev/dst/v
	heal
	retry 15 volume v --raw "$e"
}

@test "a forced stop of a raw volume does not wait for requests in flight, or for a mounted file system" {
	offered
	volume v --raw "$e"
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$BATS_TEST_TMPDIR/fs"
	cut_link far init
	background dd if="$data" of="$BATS_TEST_TMPDIR/fs/file" bs=1M conv=fsync status=none
	retry 5 node_has v 0 in_flight 1
	at_most 2 dstctl volume stop v --force
	not wait "$background"
	at_most 5 umount "$BATS_TEST_TMPDIR/fs"
}

@test "the module can be unloaded only after the last raw volume has stopped" {
	offered
	volume v --raw "$e"
	unexport e
	not modprobe -r dstblk 2> /dev/null
	at_most 1 dstctl volume stop v
	module_unload
	module_load
}

# in_guest: creates raw volume v in the namespace guest, which the test must delete
in_guest() {
	ip netns add guest
	defer eval 'ip netns delete guest 2> /dev/null || :'
	offered
	link guest far
	ns=far exported f /dev/a --listen "dst://$(address far guest)" --read-only
	ns=guest dst volume create v --raw --read-only "dst://$(address far guest)/f"
}

@test "a raw volume ends with its network namespace" {
	in_guest
	refused "volume name 'v' is taken in another network namespace" dstctl volume create v --raw "$e"
	ip netns delete guest
	retry 10 not sysfs v
	volume v --raw "$e"
	writes
}

@test "an open raw volume keeps its namespace, and the initial one can stop it by force" {
	local device
	in_guest
	exec {device}< /dev/dst/v
	ip netns delete guest
	sleep 5
	dd of=/dev/null bs=4k count=1 status=none <&"$device"
	refused "belongs to another network namespace" dstctl volume stop v
	dstctl volume stop v --force
	not sysfs v
	exec {device}<&-
}

# ---- dstctl

@test "the commands that show volumes show a raw one" {
	offered
	volume v --raw "$e" > "$BATS_TEST_TMPDIR/out"
	equal said "$(< "$BATS_TEST_TMPDIR/out")" "/dev/dst/v: 16M, raw: 1 copy, healthy"
	writes
	dstctl volume show v --json | jq -e '.raw and (.metadata | not) and .state == "active" and .size == 16777216'
	dstctl node show v --json | jq -e --arg e "dst://$far:7700/e" 'length == 1 and .[0].where == $e and .[0].writes > 0'
	dstctl volume list | grep -E '^v +active +16M +raw +1/1 '
	dstctl volume show v | grep -E '^policy +none'
	dstctl status | grep '^v  16M  raw: 1 copy  HEALTHY'
	dstctl tree | grep -E '^volume v, .*, raw$'
	dstctl volume wait v --until in-sync --timeout 1
	dstctl metrics | grep -E '^dst_volume_size_bytes\{volume="v"\} 16777216$'
	background dd if=/dev/dst/v of=/dev/null bs=4k iflag=direct status=none
	dstctl top v --count 1 --json | jq -e 'map(.node) == [null, 0] and all(.read.requests_per_s > 0 and .read.latency_ns > 0)'
	dstctl top --count 1 | grep -E '^[0-9:]+ +v '
}

@test "a raw volume reports each change as an event" {
	local events=$BATS_TEST_TMPDIR/events
	changes() { [ "$(jq -r "select(.kind == \"$1\").new" "$events" | paste -sd ' ')" = "$2" ]; }
	offered
	background dstctl events --json > "$events"
	sleep 1
	volume v --raw "$e"
	kill_connections init 7700
	reads
	stop v
	retry 5 changes volume "active degraded active stopped"
	changes node "reconnecting in-sync"
}

@test "config restore creates raw volumes with their options" {
	warning_allow 'is shared'
	local file=$BATS_TEST_TMPDIR/config before name
	options() { dstctl volume list --json | jq -S 'sort_by(.name) | map(del(.major, .minor))'; }
	offered
	ns=far exported s "$(disk b 8)" --listen "dst://$far" --shared
	volume v --raw "$e" --connections 2 --io-timeout 7 --no-wait --data-digest
	volume r --raw --read-only "$e"
	volume s --raw --shared "dst://$far/s"
	before=$(options)
	dstctl config save "$file"
	for name in v r s; do stop $name; done
	dstctl config restore "$file"
	equal volumes "$(options)" "$before"
	dstctl config restore "$file"
	writes
}

@test "a raw volume can be exported, and can be a node" {
	policies linear
	offered
	volume v --raw "$e"
	volume w --policy linear /dev/dst/v
	put "$data" /dev/dst/w
	refused "in use" dstctl volume stop v
	stop w
	exported f /dev/dst/v
	again w dst://127.0.0.1/f
	got "$data" /dev/dst/w
}

@test "a raw volume refuses what needs a policy or metadata, and says why" {
	local command
	policies linear
	offered
	refused "connection refused" dstctl volume create v --raw "dst://$far:7701/e"
	refused "no export" dstctl volume create v --raw "dst://$far/f"
	volume v --raw "$e"
	refused "volume name 'v' is taken" dstctl volume create v --raw --read-only "$e"
	refused "volume name 'v' is taken" dstctl volume create v --policy linear "$(disk b 8)"
	for command in "volume scrub v" "volume quiesce v" "volume set v --grace 1" "volume promote v" "volume demote v" \
		"node add v /dev/b" "node remove v 0" "node suspend v 0" "node replace v 0 /dev/b" "map v 0"; do
		# shellcheck disable=SC2086 # a list of words
		refused "volume v is raw" dstctl $command
	done
}
