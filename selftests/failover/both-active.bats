#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Each attached machine has the device of a shared volume, and its requests outlast the primary.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/parity

warning_allow 'is shared'

export real_size=1

# One test waits for ten minutes.
export BATS_TEST_TIMEOUT=900

# both_write: writers on a and b share one history. $on_a and $on_b are their processes.
both_write() {
	history_start "$(device a)" --size 8M --pause 20
	on_a=$history_pid
	background "$history" write "$(device b)" --log "$history_log" --join --size 8M --readers 1 --seed 99 --pause 20
	on_b=$background
	sleep 1
}
# ends PID: these writers have had no error
ends() { history_pid=$1 history_stop; }

# slowest MACHINE: writes there every 10 ms, and keeps the longest wait in $BATS_TEST_TMPDIR/slowest.MACHINE
slowest() {
	local dev begin took worst=0
	dev=$(device "$1")
	while begin=${EPOCHREALTIME/./} && dd if=/dev/zero of="$dev" bs=4k count=1 seek=3001 oflag=direct status=none; do
		took=$(((${EPOCHREALTIME/./} - begin) / 1000))
		[ $took -le $worst ] || { worst=$took; echo $worst > "$BATS_TEST_TMPDIR/slowest.$1"; }
		sleep 0.02
	done
	echo 999999 > "$BATS_TEST_TMPDIR/slowest.$1"
}

@test "two machines write at once, and the copies are equal" {
	cluster --shared
	equal "write cache" "$(< "/sys/block/$(basename "$(device b)")/queue/write_cache")" "write through"
	both_write
	ends "$on_a"
	ends "$on_b"
	history_check "$(device a)"
	history_check "$(device b)"
	copies_equal
}

@test "the standby goes on without an error when the primary dies" {
	cluster --shared
	both_write
	power_off a
	becomes b primary 12
	history_goes_on 1
	boot a
	ns=b in_sync v
	retry 10 writes_on a
	ends "$on_b"
	history_check "$(device a)"
	copies_equal
}

# bats test_tags=slow
@test "the primary goes on when the standby or the witness dies" {
	cluster --shared
	both_write
	power_off w
	sleep 12
	writes_on b
	boot w
	all_well a b
	power_off b
	writes_on a
	ends "$on_a"
	history_check "$(device a)"
}

@test "a primary that is cut off keeps its device, and its requests end at the next primary" {
	cluster --shared
	both_write
	isolate a
	becomes b primary 12
	tells a "requests that wait"
	sleep 2
	reconnect a
	writes_on a
	ns=b in_sync v
	ends "$on_a"
	ends "$on_b"
	history_check "$(device a)"
	copies_equal
}

@test "a reset of its connections does not harm a standby" {
	local n
	cluster --shared
	both_write
	for n in 1 2 3 4 5; do kill_connections b 7700; sleep 0.$((2 * n - 1)); done
	writes_on b
	ends "$on_a"
	ends "$on_b"
	has_role a primary
	history_check "$(device b)"
}

@test "promote and demote move the role while the device is open, and requests wait less than a second" {
	local m
	cluster --shared
	both_write
	background slowest a
	background slowest b
	for m in b a b; do
		on $m volume promote v
		has_role $m primary
		sleep 1
	done
	on b volume demote v
	has_role a primary
	sleep 1
	echo "# longest waits: $(< "$BATS_TEST_TMPDIR/slowest.a") and $(< "$BATS_TEST_TMPDIR/slowest.b") ms" >&3
	for m in a b; do [ "$(< "$BATS_TEST_TMPDIR/slowest.$m")" -lt 1000 ]; done
	ends "$on_a"
	ends "$on_b"
	history_check "$(device b)"
}

# bats test_tags=latency
@test "a forwarded request costs one more round trip" {
	local m begin other
	local -A took
	cluster --shared
	for m in a b; do for other in a b w; do [ $m = $other ] || slow_link $m $other delay 5ms; done; done
	for m in a b; do
		begin=$(now_ms)
		dd if=/dev/zero of="$(device $m)" bs=4k count=100 oflag=direct status=none
		took[$m]=$(($(now_ms) - begin))
	done
	echo "# 100 writes with a round trip of 10 ms: ${took[a]} ms on the primary, ${took[b]} ms on the standby" >&3
	[ $((took[b] - took[a])) -le 1100 ]
}

@test "a machine without a copy uses a shared volume, and never becomes its primary" {
	warning_allow "can't take over now"
	machines a b c w
	refused "export add v none" on c volume create v --policy mirror "$(at a)" "$(at b)" --witness "$(at w)" --failover 10 --shared
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	on b volume attach v
	on c volume attach v "$(at w)"
	ns=a in_sync v
	history_start "$(device c)" --size 8M --pause 20
	refused "no export of this machine has a copy" on c volume promote v
	refused "in use" on c volume stop v
	power_off a
	becomes b primary 12
	history_goes_on 2
	history_stop
	history_check "$(device b)"
}

@test "a shared volume may begin as a pair, and fails over once it has its witness" {
	warning_allow "can't take over now"
	machines a b w
	refused "three" on a volume create v --policy mirror export:a --failover 10 --shared
	on a volume create v --policy mirror export:a "$(at b)" --failover 10 --shared | grep 'Add a witness'
	on b volume attach v
	ns=a in_sync v
	tells a 'failover needs nodes on three machines'
	both_write
	# Neither machine can tell a broken link from a dead peer, so the standby must not take over.
	cut_link a b
	sleep 25
	has_role b standby
	restore_link a b
	ns=a in_sync v 60
	on a node add v "$(at w)" --witness
	all_well a b
	ends "$on_a"
	power_off a
	becomes b primary 12
	history_goes_on 2
	ends "$on_b"
	history_check "$(device b)"
}

@test "a large read fails on each machine if only its first part can't be read" {
	local m
	size=8 dm=1 cluster --shared
	make_written "$(device a)"
	for m in a b; do dm_hole $m "/dev/$m" 8 8; done
	for m in a b; do not dd if="$(device $m)" of=/dev/null bs=4M count=1 iflag=direct; done
}

@test "a standby shows for ten minutes that a request of its program has failed, and alerts" {
	local m
	export told=$BATS_TEST_TMPDIR/told
	size=8 dm=1 cluster --shared
	make_written "$(device a)"
	# shellcheck disable=SC2016 # for the shell of the monitor
	background in_ns b dstctl monitor --run 'echo $DST_EVENT >> $told'
	for m in a b; do dm_hole $m "/dev/$m" 8 8; done
	not dd if="$(device b)" of=/dev/null bs=4k skip=1 count=1 iflag=direct
	tells b "DEGRADED: requests have failed.*reads have failed here"
	retry 15 grep -qsx data-unreadable "$told"
	for m in a b; do dm_heal $m "/dev/$m"; done
	[ "${DST_KERNEL-}" = uml ] || return 0
	sleep 560
	tells b "DEGRADED: requests have failed"
	sleep 40
	all_well a b
}

@test "a stop by force ends the requests that wait for a primary" {
	cluster --shared
	both_write
	power_off a w
	sleep 15
	kill -0 "$on_b"
	on b volume stop v --force
	retry 5 has_ended "$on_b"
}

# Guards against: the removal waits for the write, the write for the copy, and the copy for its export.
@test "the export of the primary can be restarted while a write of a standby waits for its copy" {
	warning_allow 'is down until the node is resumed'
	cluster --shared
	on a volume set v --param min_copies=2
	on a node suspend v 0
	background writes_on b
	local writer=$background
	sleep 1
	in_ns a timeout -s KILL 5 dstctl export remove --force a
	offers a
	# The standby repeats the write. Its first attempt must not land after a later write (R6).
	sleep 3
	kill -0 "$writer"
	on a node resume v 0
	retry 20 has_ended "$writer"
	wait "$writer"
	echo later | dd of="$(device b)" bs=4k seek=3000 conv=sync,nocreat oflag=direct status=none
	sleep 10
	on a volume set v --param min_copies=1
	all_well a b
	equal block "$(dd if="$(device a)" bs=4k skip=3000 count=1 iflag=direct status=none | tr -d '\0')" later
	copies_equal
}

@test "a shared volume reports no lost writes when its only copy of some data restarts" {
	warning_allow 'has the last copy in sync'
	cache=4 machines a b w
	policies linear
	on a volume create v --policy linear export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	writes_on a
	# After a crash, no node with a cache counts as flushed.
	on a volume stop v --force
	on a volume assemble v export:a "$(at b)" "$(at w)" --takeover
	on b export remove --force b
	offers b
	sleep 2
	ns=a in_sync v
	refused "has lost no writes" on a volume clear v --accept-data-loss
	writes_on a
}

sim_export() { on "$1" export add "s$1" "/dev/sim$2" --listen "dst://${ip[$1]}" --allow 10.9.0.0/24; }
# on_sim_disks: as "cluster --shared", without a standby. The disks have caches, and a command for zeroes.
on_sim_disks() {
	requires module simdisk
	modprobe simdisk
	sim_disk 0
	sim_disk 1
	machines a b w
	sim_export a 0
	defer _export_gone a sa
	sim_export b 1
	defer _export_gone b sb
	defer _all_stopped
	on a volume create v --policy mirror export:sa "dst://${ip[b]}/sb" --witness "$(at w)" --failover 10 --shared
	ns=a in_sync v
}
# survives_blackout: v has the same contents after both disks have lost their caches
survives_blackout() {
	local before=$BATS_TEST_TMPDIR/before
	dd if="$(device a)" of="$before" bs=1M iflag=direct status=none
	sim 0 off 100
	sim 1 off 100
	_all_stopped
	on a export remove sa
	on b export remove sb
	sim 0 on
	sim 1 on
	sim_export a 0
	sim_export b 1
	on a volume assemble v export:sa "dst://${ip[b]}/sb" "$(at w)"
	cmp "$before" <(dd if="$(device a)" bs=1M iflag=direct status=none)
}

@test "a power loss does not undo a small discard on a shared volume" {
	on_sim_disks
	dd if=/dev/urandom of="$(device a)" bs=1M count=2 oflag=direct status=none
	blkdiscard -f -o 256K -l 1M "$(device a)"
	survives_blackout
}

@test "a discard repairs the lost sectors of a shared volume for good" {
	on_sim_disks
	on a node suspend v 1
	dd if=/dev/urandom of="$(device a)" bs=1M count=4 oflag=direct status=none
	sim 0 bad $((2048 + 800)) 8
	on a node resume v 1
	ns=a in_sync v 200
	ns=a volume_is v lost 4096
	blkdiscard -f "$(device a)"
	ns=a volume_is v lost 0
	survives_blackout
}
