#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The callbacks of a policy for recovery (selftests/policy/hostile/resync and others). DST follows their answers.
# If an answer is invalid, DST uses the default.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

hostile=$BATS_TEST_DIRNAME/../build/hostile

# loaded NAME: loads a policy of selftests/policy/hostile. switched NAME LEVEL: selects its answers from now on
loaded() {
	dstctl policy load "$hostile/$1.bpf.o" || return
	defer policy_gone "$1"
}
policy_gone() { [ ! -e "/sys/fs/bpf/dst/$1" ] || dstctl policy unload "$1"; }
switched() { retry 10 bpftool map update name "k_$1" key 0 0 0 0 value "$2" 0 0 0; }
faults() { volume_field v policy_faults; }
faults_are() { equal "policy faults" "$(faults)" "$1"; }
# at_least_faults NUMBER: true if the policy has given at least that many invalid answers
at_least_faults() { [ "$(faults)" -ge "$1" ]; }
# disks SIZE NAME...: creates local disks
disks() {
	local size=$1 name
	shift
	for name; do disk "$name" "$size" > /dev/null || return; done
}
reason_of() { [[ $(node_field v "$1" reason) =~ $2 ]] || { node_field v "$1" reason; return 1; }; }

# ---- the interface

@test "a policy that was built before the recovery callbacks existed can be loaded and used" {
	local a
	a=$(disk a 8)
	policies minimal
	loaded old_object
	equal callbacks "$(dstctl policy show old_object --json | jq -r '.callbacks | join(" ")')" pick_read
	volume v --policy old_object "$a"
	volume w --policy minimal "$(disk b 8)"
	writes 0
	reads 0
	faults_are 0
}

# verifier_says REGEX NAME: the policy must not load, and the log must match REGEX
verifier_says() {
	not dstctl policy load --verbose "$hostile/$2.bpf.o" 2> "$BATS_TEST_TMPDIR/log" || return
	grep -qE "$1" "$BATS_TEST_TMPDIR/log" || { cat "$BATS_TEST_TMPDIR/log"; return 1; }
}

@test "only recovery callbacks can read the state of nodes, and only answers are writable" {
	verifier_says 'dstb_member_view' wrong_view
	verifier_says 'dstblk: the member at offset 8 is read-only' wrong_out
	local name
	for name in resync:resync_next assesses:assess errs:io_error sides:arbitrate ticks:tick lags:write_behind; do
		loaded "${name%:*}"
		equal callbacks "$(dstctl policy show "${name%:*}" --json | jq -r '.callbacks | join(" ")')" "layout place ${name#*:}"
	done
}

# ---- resync_next

# lacking SIZE LEVEL [MILLISECONDS]: creates a mirror over the disks a and b with the policy resync. Disk a has $new, disk b has
# $old, and the resync of b has started. LEVEL selects the policy's answers, MILLISECONDS the extra time for each region.
lacking() {
	disks "$1" a b
	loaded resync
	volume v --policy resync /dev/a /dev/b
	quiet v
	patterns $(($1 - 1))
	put "$old" /dev/dst/v
	dstctl node suspend v 1
	retry 10 volume_is v state degraded
	put "$new" /dev/dst/v
	switched resync "$2"
	fault region_ms "${3:-0}"
	dstctl node resume v 1
}
# has_mib FILE N: true if MiB N of disk b is the same as in the file
has_mib() { dd if="$1" bs=1M skip="$2" count=1 status=none | cmp -s - <(dd if=/dev/b bs=1M skip=$(($2 + 1)) count=1 iflag=direct status=none); }

@test "resync_next() selects the order of the resync" {
	lacking 12 1 500
	retry 20 has_mib "$new" 10
	retry 20 has_mib "$new" 9
	has_mib "$old" 0
	has_mib "$old" 4
	switched resync 0
	retry 20 has_mib "$new" 0
	fault region_ms 0
	in_sync v
	faults_are 0
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

@test "resync_next() can pause the resync, and volume stop does not wait for the pause" {
	local began=$SECONDS
	lacking 12 6
	in_sync v
	[ $((SECONDS - began)) -ge 3 ]
	dstctl node suspend v 1
	put "$old" /dev/dst/v
	switched resync 7
	dstctl node resume v 1
	retry 20 has_mib "$old" 0
	sleep 1
	has_mib "$new" 1
	faults_are 0
	at_most 8 dstctl volume stop v
	again v /dev/a /dev/b
	switched resync 0
	in_sync v 90
	got "$old" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

@test "an invalid answer of resync_next() is counted, and the default order is used" {
	local level before
	lacking 16 2 1500
	for level in 2 3 4 5; do
		switched resync $level
		# DST may have asked once before the switch.
		before=$(faults)
		retry 20 at_least_faults $((before + 2))
	done
	has_mib "$new" 4
	has_mib "$old" 14
	fault region_ms 0
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

# ---- assess

# assessed LEVEL DISK...: creates a mirror over the local disk a, the remote disk b, and more disks, with the policy assesses
assessed() {
	far
	disks 8 a b
	remote b /dev/b
	loaded assesses
	volume v --policy assesses --grace 600 /dev/a "dst://$far/b" "${@:2}"
	quiet v
	switched assesses "$1"
	sleep 2
}

@test "assess() can give a lost node up at once and choose its hold-down time, but can't give up the last copy" {
	assessed 1
	cut
	within 10 writes 0
	heal
	retry 10 reason_of 1 "until it is steady"
	sleep 15
	state_is 1 outdated
	in_sync v 15
	dstctl node suspend v 0
	writes 0
	cut
	retry 10 reason_of 1 "no other node has its data"
	heal
	retry 30 works 1
	faults_are 0
}

@test "assess() can wait for a node that DST would give up" {
	export prefilled=1
	assessed 3 "$(disk c 8)"
	cut
	background writes 0
	sleep 12
	state_is 1 reconnecting
	switched assesses 0
	retry 3 state_is 1 outdated
	wait "$background"
	heal
}

@test "assess() can't stop the volume, and its invalid answers change nothing" {
	local level before
	assessed 0 "$(disk c 8)"
	for level in 4 5 6; do
		before=$(faults)
		switched assesses $level
		retry 5 at_least_faults $((before + 4))
		in_sync v 1
	done
	history_start /dev/dst/v --pause 50
	switched assesses 2
	because 0 outdated slow
	sleep 5
	history_goes_on
	switched assesses 0
	in_sync v
	history_stop
	history_check
	legs_equal v /dev/{a,b,c}
}

# ---- write_behind

# write_behind_nodes_are NUMBER: true if so many nodes of v are in write-behind mode
write_behind_nodes_are() { [ "$(dstctl node show v --json | jq 'map(select(.state == "write-behind")) | length')" = "$1" ]; }

@test "write_behind() can't take the quorum away, and its invalid answers change nothing" {
	local level before
	disks 8 a b c
	loaded lags
	volume v --policy lags /dev/a /dev/b /dev/c
	for level in 2 3 4; do
		before=$(faults)
		switched lags $level
		retry 5 at_least_faults $((before + 4))
		in_sync v 1
	done
	history_start /dev/dst/v --pause 50
	switched lags 1
	retry 20 write_behind_nodes_are 1
	sleep 5
	write_behind_nodes_are 1
	history_goes_on
	switched lags 0
	in_sync v
	history_stop
	history_check
	legs_equal v /dev/{a,b,c}
}

@test "no copy enters write-behind mode in the middle of a resize" {
	disks 16 a b c
	loaded lags
	volume v --size 4M --policy lags /dev/a /dev/b /dev/c
	writes 0 1024
	quiet v
	fault intent_ms 5000
	background dd if=/dev/urandom of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	in_window
	background dstctl volume resize v --size 8M
	sleep 1
	switched lags 1
	wait "$background"
	fault intent_ms 0
	retry 60 write_behind_nodes_are 1
}

# ---- io_error

# flawed LEVEL: creates a mirror over the disks flaw (a dm-linear device on disk a) and b with the policy errs, and writes $new.
# LEVEL selects the policy's answers.
flawed() {
	disks 16 a b
	dm_linear flaw /dev/a > /dev/null
	loaded errs
	volume v --policy errs /dev/mapper/flaw /dev/b
	in_sync v
	quiet v
	patterns
	put "$new" /dev/dst/v
	quiet v
	switched errs "$1"
}
# bad_spot: makes 4 KiB of the disk flaw unusable for reads and writes
bad_spot() { dm_hole flaw /dev/a 4096 8; }
# reads_flaw NUMBER: true if node 0 had that many errors. Reads prefer the first of two idle nodes.
reads_flaw() { node_has v 0 errors "$1"; }

@test "io_error() can keep a node that has a read error" {
	flawed 1
	bad_spot
	retry 10 eval 'got "$new" /dev/dst/v && reads_flaw 2'
	sleep 1
	got "$new" /dev/dst/v
	works 0
	equal repaired "$(volume_field v repaired)" 0
	faults_are 0
	# By default DST tries to repair the sector, which is impossible here.
	switched errs 0
	retry 20 eval 'got "$new" /dev/dst/v && state_is 0 failed'
	reason_of 0 "could not be repaired"
	got "$new" /dev/dst/v
	faults_are 0
}

@test "io_error() can fail a node that has a read error, and the node stays failed" {
	flawed 2
	bad_spot
	retry 10 eval 'got "$new" /dev/dst/v && state_is 0 failed'
	reason_of 0 "^a read failed$"
	dm_heal flaw /dev/a
	sleep 3
	state_is 0 failed
	got "$new" /dev/dst/v
	faults_are 0
	dstctl node resume v 0
	in_sync v
}

@test "io_error() can make DST retry a node that missed a write, and the node gets missed data when it works" {
	flawed 3
	dm_fail flaw
	put "$old" /dev/dst/v
	retry 10 state_is 0 failed
	# DST has retried the node, which still fails.
	retry 20 reason_of 0 "checking the disk failed"
	got "$old" /dev/dst/v
	dm_heal flaw /dev/a
	in_sync v
	for _ in 1 2 3; do got "$old" /dev/dst/v; done
	faults_are 0
	stopped_equal /dev/a /dev/b
}

@test "io_error() can't resume a node that an administrator suspended" {
	flawed 3
	dm_fail flaw
	put "$old" /dev/dst/v
	retry 10 state_is 0 failed
	dstctl node suspend v 0
	dm_heal flaw /dev/a
	sleep 3
	state_is 0 suspended
	dstctl node resume v 0
	in_sync v
	stopped_equal /dev/a /dev/b
}

@test "an invalid answer of io_error() is counted, and the default is used" {
	local level before
	flawed 4
	for level in 4 5 6; do
		before=$(faults)
		switched errs $level
		dm_fail flaw
		put "$old" /dev/dst/v
		retry 10 state_is 0 failed
		retry 10 at_least_faults $((before + 1))
		dm_heal flaw /dev/a
		sleep 2
		state_is 0 failed
		dstctl node resume v 0
		in_sync v
	done
	# The same for a read error.
	quiet v
	before=$(faults)
	bad_spot
	retry 10 eval 'got "$old" /dev/dst/v && state_is 0 failed'
	reason_of 0 "could not be repaired"
	[ "$(faults)" -gt "$before" ]
	got "$old" /dev/dst/v
}

@test "with the parameter retry, a failed disk returns by itself when it works again" {
	policies stripe
	disks 8 a b
	volume v --policy stripe --param copies=2 --param retry=20 "$(dm_linear flaw /dev/a)" /dev/b
	dm_fail flaw
	writes 0
	sleep 25
	dm_heal flaw /dev/a
	sleep 5
	state_is 0 failed
	in_sync v 20
	faults_are 0
}

# ---- arbitrate

# sides LEVEL: causes a split brain between the local disk a and the remote disk b, in a mirror with the policy sides. Then v
# runs on a, with $new, and b is connected again. LEVEL selects the policy's answers. $apart is a checksum of b.
sides() {
	far
	disks 16 a b
	remote b /dev/b
	loaded sides
	volume v --policy sides --grace 1 /dev/a "dst://$far/b"
	in_sync v
	quiet v
	patterns
	write_apart "$old"
	apart=$(data_sum /dev/b)
	switched sides "$1"
	# volume assemble refuses both copies together, whatever the policy answers.
	refused "split brain: the nodes were written independently" dstctl volume assemble v /dev/a "dst://$far/b"
	refused "split brain: the nodes were written independently" dstctl volume recover v --force-quorum --accept-data-loss /dev/a "dst://$far/b"
	equal "the data on b" "$(data_sum /dev/b)" "$apart"
	apart=$(sum /dev/b)
	unexport b
	recovered v --grace 1 /dev/a "dst://$far/b"
	remote b /dev/b
}
stays_apart() {
	because 1 rejected "split brain: it was written independently" && got "$new" /dev/dst/v &&
		equal "what is on b" "$(sum /dev/b)" "$apart"
}

@test "arbitrate() can select the running volume, and DST discards the data of the other copy" {
	export prefilled=1
	sides 1
	in_sync v
	got "$new" /dev/dst/v
	faults_are 0
	dmesg_since | grep "split brain on node 1 .* policy 'sides' discards"
	stopped_equal /dev/a /dev/b
	got "$new" /dev/b
}

@test "by default or if arbitrate() selects no copy, the node stays rejected, and DST asks again later" {
	export prefilled=1
	sides 0
	stays_apart
	switched sides 2
	dstctl node resume v 1
	stays_apart
	faults_are 0
	switched sides 1
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

@test "with the parameter discard_diverged, the running volume wins a split brain" {
	policies mirror
	sides 0
	dstctl volume policy v mirror
	sleep 12
	stays_apart
	dstctl volume set v --param discard_diverged=1
	in_sync v
	stop v
	got "$new" /dev/b
}

@test "an invalid answer of arbitrate() is counted, and no copy is discarded" {
	sides 3
	retry 40 at_least_faults 1
	stays_apart
}

@test "a volume that runs without a quorum does not ask arbitrate()" {
	local name
	far
	disks 16 a b c
	remote b /dev/b
	loaded sides
	volume v --policy sides --grace 1 /dev/a "dst://$far/b" /dev/c
	in_sync v
	quiet v
	stop v
	recovered v "dst://$far/b"
	writes 0
	stop v
	apart=$(sum /dev/b)
	switched sides 1
	unexport b
	recovered v --grace 1 /dev/a "dst://$far/b"
	writes 0
	patterns
	put "$new" /dev/dst/v
	remote b /dev/b
	stays_apart
	dstctl node resume v 1
	sleep 2
	stays_apart
}

# ---- tick

# seen KEY: prints a counter of the policy ticks. seen_is KEY NUMBER: compares it.
# ticked NUMBER: true after that many calls of tick()
seen() { bpftool -j map lookup name m_ticks key "$1" 0 0 0 2> /dev/null | jq -r .formatted.value; }
seen_is() { [ "$(seen "$1")" = "$2" ]; }
ticked() { [ "$(seen 0)" -ge "$1" ]; }

@test "tick() is called once a second, and can read the state of all nodes" {
	local before began nr
	warning_allow 'is down until the node is resumed'
	disks 8 a b w
	loaded ticks
	volume v --policy ticks --witness /dev/w /dev/a /dev/b
	in_sync v
	retry 10 ticked 1
	before=$(seen 0) began=$SECONDS
	sleep 6
	nr=$(($(seen 0) - before))
	[ "$nr" -ge 2 ]
	[ "$nr" -le $((SECONDS - began + 2)) ]
	seen_is 1 3
	dstctl node suspend v 1
	retry 10 seen_is 1 2
	dstctl node resume v 1
	in_sync v
	retry 10 seen_is 1 3
	# The calls continue without a quorum.
	dstctl node suspend v 1
	dstctl node suspend v 2
	retry 10 volume_is v state no-quorum
	retry 10 seen_is 1 1
	dstctl node resume v 1
	dstctl node resume v 2
	in_sync v
	seen_is 2 0
	faults_are 0
	stopped_equal /dev/a /dev/b
}

@test "calls of tick() end with the volume or the policy, and start again with them" {
	local before
	disks 8 a b c
	loaded ticks
	volume v --policy ticks /dev/a /dev/b
	retry 10 ticked 2
	stop v
	before=$(seen 0)
	sleep 3
	seen_is 0 "$before"
	again v /dev/a /dev/b
	retry 10 ticked $((before + 2))
	bpftool link detach pinned /sys/fs/bpf/dst/ticks
	retry 5 volume_is v policy_missing true
	sleep 1 # one call may have been in progress
	before=$(seen 0)
	sleep 3
	seen_is 0 "$before"
	rm /sys/fs/bpf/dst/ticks
	retry 10 not bpftool map show name m_ticks > /dev/null 2>&1
	loaded ticks
	retry 10 volume_is v policy_missing false
	retry 10 ticked 2
	stop v
	seen_is 2 0
}

@test "calls of tick() continue while nodes are added and removed" {
	local before
	warning_allow 'copies, and will keep only'
	disks 8 a b c
	loaded ticks
	volume v --policy ticks /dev/a /dev/b
	in_sync v
	quiet v
	for _ in 1 2 3; do
		dstctl node add v /dev/c --overwrite
		in_sync v
		retry 10 seen_is 1 3
		dstctl node remove v /dev/c
		retry 10 seen_is 1 2
	done
	seen_is 2 0
	before=$(seen 0)
	retry 10 ticked $((before + 2))
	stopped_equal /dev/a /dev/b
}
