#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# volume quiesce and resume: the rules Q1 to Q9 of docs/dev/recovery.md.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines

flagged() { "$superdump" "$1" | jq -e .super.quiesced > /dev/null; }
# held COMMAND...: starts a request to v, which must wait. It is $writer.
held() {
	background "$@"
	writer=$background
	retry 10 volume_is v held 1
}
# breakable: creates a mirror of the disks a and b, with a witness. no_records: a fails the writes to its superblocks.
breakable() {
	policies mirror
	dm_linear a "$(disk a 16)" > /dev/null
	volume v --policy mirror /dev/mapper/a "$(disk b 16)" --witness "$(disk w 2)" "$@"
	in_sync v
}
no_records() {
	dm_table a "0 256 flakey /dev/a 0 0 1 1 error_writes"$'\n'"256 $(($(sectors /dev/a) - 256)) linear /dev/a 256"
	defer dm_heal a /dev/a
}

@test "a quiesce holds writes, even with --no-wait. Reads go on, and the volume stays healthy" {
	local said generation
	filled_mirror --no-wait
	said=$(dstctl volume quiesce v --for 60 --json)
	generation=$(volume_field v generation)
	equal answer "$(jq -c '[.name, .generation, .timeout_ms, .nodes]' <<< "$said")" "[\"v\",$generation,60000,[0,1]]"
	flagged /dev/a
	flagged /dev/b
	held writes $((5 << 20))
	intact
	dstctl status v
	status_says "quiesced for a snapshot: writes wait for up to [0-9]+ s more"
	dstctl metrics | grep -E '^dst_volume_quiesce_left_seconds\{volume="v"\} [1-9]'
	equal "what udev sees" "$(< "$(sysfs v)/dst/blocked")" 0
	refused "quiesced already" dstctl volume quiesce v
	sleep 1
	kill -0 "$writer"
	dstctl volume resume v --generation "$generation" --json | jq -e ".generation == $generation and .waited_ms >= 1000"
	not flagged /dev/a
	not flagged /dev/b
	wait "$writer"
	refused "is not quiesced" dstctl volume resume v
}

@test "a forgotten quiesce ends by itself, and its late resume leaves the next one alone" {
	local first
	filled_mirror
	first=$(dstctl volume quiesce v --for 2 --json | jq .generation)
	write_within 10 5
	not flagged /dev/a
	refused "is not quiesced" dstctl volume resume v
	dstctl volume quiesce v --for 60
	refused "generation $first has ended before" dstctl volume resume v --generation "$first"
	dstctl volume resume v
}

@test "under load with first writes and discards, the data and the bitmap epochs of the disks stand still" {
	local before n
	policies mirror
	volume v --policy mirror "$(disk a 10)" "$(disk b 10)"
	history_start /dev/dst/v --pause 50 --discard 1048576
	for n in 0 0 12; do
		history_goes_on
		dstctl volume quiesce v --for 60
		before=$(data_sum /dev/a; bitmap_epoch_of /dev/a)
		sleep $n
		equal disk "$(data_sum /dev/a; bitmap_epoch_of /dev/a)" "$before"
		equal bitmap_epoch "$(bitmap_epoch_of /dev/b)" "$(bitmap_epoch_of /dev/a)"
		dstctl volume resume v
	done
	history_stop
	history_check /dev/dst/v
	quiet v
}
bitmap_epoch_of() { echo $(($(dd if="$1" bs=4k skip=64 count=1 iflag=direct status=none | od -An -tu8 -j496 -N8) >> 16)); }

@test "the loss of a copy ends a quiesce. Its return, a scrub and a short cut do not" {
	export prefilled=1
	pair 16 --grace 60
	dstctl volume quiesce v --for 60
	dstctl volume scrub v
	cut
	retry 20 state_is 1 reconnecting
	heal
	retry 30 works 1
	dstctl volume resume v
	dstctl volume quiesce v --for 60
	dstctl node suspend v 1
	write_within 10 1
	refused "is not quiesced" dstctl volume resume v
	flagged /dev/b
	dstctl volume quiesce v --for 60 --json | jq -e '.nodes == [0]'
	dstctl node resume v 1
	retry 10 volume_is v votes 2
	sleep 2
	dstctl volume resume v
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "a quiesce is refused while a copy in sync is away" {
	pair 16 --grace 120
	cut
	retry 20 state_is 1 reconnecting
	refused "node 1 has current data, but is away" dstctl volume quiesce v
	not flagged /dev/a
	heal
	write_within 30 1
}

@test "a resync pauses for a quiesce, and goes on after it" {
	local left
	filled_mirror
	dstctl node suspend v 1
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
	dstctl volume set v --resync-limit 64k
	dstctl node resume v 1
	retry 10 state_is 1 syncing
	dstctl volume quiesce v --for 60 --json | jq -e '.nodes == [0]'
	left=$(node_field v 1 dirty)
	sleep 20
	node_is v 1 dirty "$left"
	dstctl volume resume v
	retry 40 not node_is v 1 dirty "$left"
}

@test "an asynchronous copy takes no part in a quiesce, and does not end it" {
	policies sites
	volume v --policy sites "$(disk a 8)" "$(disk b 8)" "$(disk c 8),zone=1"
	retry 60 state_is 2 write-behind
	history_start /dev/dst/v --pause 500
	sleep 6
	dstctl volume quiesce v --for 60 --json | jq -e '.nodes == [0, 1]'
	sleep 12
	dstctl volume resume v
	history_stop
	quiet v
}

@test "a last copy that can't store the end of a quiesce gets no write, but serves reads and a resync" {
	local before
	breakable --witness "$(disk x 2)"
	dstctl node suspend v 1
	writes 0
	dstctl volume quiesce v --for 60
	before=$(data_sum /dev/a)
	no_records
	refused "have not stored the end of the quiesce" dstctl volume resume v
	held writes 0
	reads 0
	status_says "DOWN"
	dstctl node resume v 1
	retry 60 works 1
	wait "$writer"
	flagged /dev/a
	equal data "$(data_sum /dev/a)" "$before"
}

@test "such a copy also serves reads after a broken connection" {
	policies mirror
	far
	dm_linear a "$(disk a 16)" > /dev/null
	remote a /dev/mapper/a
	volume v --policy mirror "dst://$far/a" --witness "$(disk w 2)" --witness "$(disk x 2)"
	writes 0
	dstctl volume quiesce v --for 60
	no_records
	not dstctl volume resume v
	held writes 0
	kill_connections init 7700
	sleep 10
	timeout 20 dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct
	kill -0 "$writer"
	dm_heal a /dev/a
	wait "$writer"
}

@test "a quiesce waits for the writes that a full backlog slows, and reads go on meanwhile" {
	local flood
	policies sites
	far
	remote c "$(disk c 26)"
	volume v --policy sites --param backlog=8M "$(disk a 26)" "$(disk b 26)" "dst://$far/c,zone=1"
	retry 60 state_is 2 write-behind
	sleep 5
	slow_link init far rate 8mbit
	background fio --name=f --filename=/dev/dst/v --ioengine=io_uring --direct=1 --rw=write --bs=256k --iodepth=96 --size=24M
	flood=$background
	sleep 2
	background dstctl volume quiesce v
	sleep 1
	timeout 2 dd if=/dev/dst/v of=/dev/null bs=4k count=1 iflag=direct
	wait "$background"
	dstctl volume resume v
	wait "$flood"
}

@test "writes go on by themselves when the copies can store the end of a quiesce" {
	breakable
	dstctl node suspend v 1
	dstctl volume quiesce v --for 60
	no_records
	not dstctl volume resume v
	held writes 0
	dm_heal a /dev/a
	wait "$writer"
	not flagged /dev/a
}

@test "snapshots of a spread volume, taken seconds apart, start as a clone. A late one is refused" {
	local n before uuid=c10ec10e-0000-4000-8000-000000000001
	policies spread
	for n in d0 d1 d2 s0 s1 s2; do disk $n 6 > /dev/null; done
	volume v --policy spread /dev/d{0,1,2} --size 4M
	history_start /dev/dst/v --pause 200
	sleep 2
	dstctl volume quiesce v --for 60
	before=$(sum /dev/dst/v)
	for n in 0 1 2; do take /dev/d$n /dev/s$n; sleep 5; done
	dstctl volume resume v
	history_goes_on
	for n in 0 1 2; do dstctl node clone /dev/s$n --name copy --uuid $uuid --nodes 0,1,2; done
	again copy /dev/s{0,1,2}
	volume_is copy state active
	equal clone "$(sum /dev/dst/copy)" "$before"
	history_stop
	history_check /dev/dst/v
	stop copy
	take /dev/d0 /dev/s0
	not dstctl node clone /dev/s0 --name copy --uuid $uuid --nodes 0,1,2
}
take() { dd if="$1" of="$2" bs=1M iflag=direct oflag=direct status=none; }

# LVM first reads all block devices, also the volume.
@test "LVM takes a snapshot below a quiesced volume. In a full pool, writes go on when it has room" {
	warning_allow 'metadata update is NOT backed up' 'Sum of all thin volume sizes'
	requires command lvcreate
	policies mirror
	modprobe dm-thin-pool
	lvm_does vgcreate -s 1M quiesce "$(loop_disk pv 32M)"
	defer lvm_does vgremove -ff quiesce
	lvm_does lvcreate -T -L 8M -c 64k --errorwhenfull y -V 6M -n node quiesce/pool
	lvm_does lvcreate -T -V 8M -n other quiesce/pool
	volume v --policy mirror /dev/mapper/quiesce-node
	writes 0
	dstctl volume quiesce v --for 60
	within 30 lvm_does lvcreate -s -kn -n first quiesce/node
	not dd if=/dev/zero of=/dev/mapper/quiesce-other bs=1M count=8 oflag=direct
	dstctl node probe /dev/mapper/quiesce-first | grep -x DST_STATE=quiesced
	refused "have not stored the end of the quiesce" dstctl volume resume v
	held writes 0
	within 30 lvm_does lvremove -f quiesce/other
	wait "$writer"
}
lvm_does() {
	DM_DISABLE_UDEV=1 LVM_SUPPRESS_FD_WARNINGS=1 "$1" -qq "${@:2}" \
		--config 'activation/monitoring=0 devices/use_devicesfile=0 backup/backup=0 backup/archive=0'
}

@test "a stop, a crash and a change end a quiesce" {
	filled_mirror
	dstctl volume quiesce v --for 60
	stop v
	"$superdump" /dev/a | jq -e '.super.clean and (.super.quiesced | not)'
	again v /dev/a /dev/b
	dstctl volume quiesce v --for 60
	dstctl volume stop v --force
	flagged /dev/a
	again v /dev/a /dev/b
	not flagged /dev/a
	dstctl volume quiesce v --for 60
	dstctl node add v "$(disk c 32)"
	refused "is not quiesced" dstctl volume resume v
	in_sync v
	intact
}

@test "a standby takes over from a quiesced primary, whose resume then fails" {
	cluster
	not on b volume quiesce v
	on a volume quiesce v --for 60
	isolate a
	not on a volume resume v
	becomes b primary
	writes_on b
	not flagged /dev/b
}

@test "a quiesce holds the writes of a shared standby, until a hand-over ends it" {
	warning_allow 'is shared'
	cluster --shared
	on a volume quiesce v --for 60
	ns=a held writes_on b
	at_most 10 dd if="$(device b)" of=/dev/null bs=4k count=1 iflag=direct status=none
	on a volume demote v
	becomes b primary
	wait "$writer"
	not flagged /dev/b
	refused "is not quiesced" on b volume resume v
}
