#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Failover and shared volumes in awkward situations: disks that hang, standbys that can't help, commands that race.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

warning_allow 'is shared' "can't take over now"

export real_size=1

# ends_in SECONDS COMMAND...: the command succeeds in time. It may hang in the kernel, so nobody waits for it.
ends_in() {
	local file=$BATS_TEST_TMPDIR/ended.$RANDOM
	( "${@:2}" && : > "$file" ) 3>&- 4>&- < /dev/null > /dev/null 2>&1 &
	retry "$1" test -e "$file"
}
hang() { dmsetup suspend --noudevsync --noflush --nolockfs "$1"; defer unhang "$1"; }
unhang() { dmsetup resume --noudevsync "$1"; }
# quick MILLISECONDS COMMAND...
quick() { local begin took; begin=$(now_ms); "${@:2}"; took=$(($(now_ms) - begin)); echo "took $took ms"; [ $took -le "$1" ]; }
promoted() { on "$1" volume promote v; writes_on "$1"; }
demoted() { on "$1" volume demote v || :; ends_in 20 writes_on "$1"; }

# storm: four shells run random commands on a and b at once. Then the volume must get well.
storm() {
	local m n pids=()
	for n in 1 2; do for m in a b; do (set +e; _commands $m $((n * 7 + ${#pids[@]}))) > /dev/null 2>&1 3>&- 4>&- & pids+=($!); done; done
	wait "${pids[@]}"
	for m in a b; do on $m volume attach v; on $m volume resume v || :; done
	sleep 25
	on a volume promote v || on b volume promote v
	all_well a b
}
_commands() {
	local n
	RANDOM=$2
	for ((n = 0; n < 14; n++)); do
		case $((RANDOM % 10)) in
		0 | 1) on "$1" volume promote v ;;
		2) on "$1" volume demote v --force ;;
		3) on "$1" volume stop v --force; on "$1" volume attach v ;;
		4) on "$1" volume assemble v --takeover ;;
		5) on "$1" volume quiesce v; on "$1" volume resume v ;;
		6) on "$1" volume set v --failover $((10 + n)) ;;
		7) on "$1" status; kill_connections "$1" 7700 ;;
		8) writes_on "$1" & ;;
		9) on "$1" volume demote v ;;
		esac || :
		sleep 0.$((RANDOM % 4))
	done
}

@test "an outage of 3 s does not take the device with a failover time of 10 s" {
	local n
	cluster
	for n in 1 2 3; do
		isolate a; sleep 3; reconnect a
		sleep 4.3
		has_role a primary
		all_well a b
	done
}

@test "promote moves a shared volume while the witness is down" {
	cluster --shared
	power_off w
	sleep 15
	quick 1000 promoted b
}

@test "demote of a shared volume is quick while the disk of the witness hangs" {
	dm=1 cluster --shared
	hang w
	sleep 1
	quick 2000 demoted a
}

@test "a read at the primary's hung disk does not block the other requests of a standby" {
	local n dev
	dm=1 cluster --shared
	dev=$(device b)
	make_written "$dev"
	hang a
	for n in 1 2 3 4; do dd if="$dev" of=/dev/null bs=4k count=1 skip=$((n * 700)) iflag=direct 3>&- 4>&- > /dev/null 2>&1 & done
	sleep 20
	ends_in 5 writes_on b
	sleep 25
	ends_in 5 writes_on a
	ends_in 40 writes_on b || { on a status; on b status; false; }
}

@test "a shared primary does not hand over to a standby that can't take over" {
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	on c volume attach v "$(at w)"
	ns=a in_sync v
	sleep 11
	on a export remove --force a
	sleep 15
	ends_in 15 writes_on a || { on a volume promote v; false; }
}

@test "a primary does not count a standby that can't take over" {
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	on c volume attach v "$(at w)"
	ns=a in_sync v
	sleep 3
	tells a "the standby abstains"
	refused "no standby would take over" on a volume demote v
	ends_in 15 writes_on a
}

@test "a primary notices that its standby has died" {
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	on c volume attach v "$(at w)"
	ns=a in_sync v
	all_well a c
	power_off c
	quick 15000 retry 100 not healthy a
}

@test "demote --force lets a standby take over at once" {
	cluster
	on a volume demote v --force
	quick 2000 becomes b primary
}

@test "a standby recovers from a disk that hung" {
	dm=1 cluster
	hang b
	sleep 35
	unhang b
	ns=a in_sync v
	all_well a b
	power_off a
	becomes b primary 12
}

@test "a primary with a bad link does not yield to a standby that needs the vote of its hung disk" {
	dm=1 machines a b c
	on a volume create v --policy mirror export:a "$(at b)" "$(at c)" --failover 10 --grace 1 --io-timeout 3 --param slow=0
	on b volume attach v
	all_well a b
	cut_link a c
	sleep 5
	restore_link a c
	sleep 4
	# The standby needs longest to notice it if it has just read the disk.
	local before
	reads() { awk '{ print $1 }' /sys/block/b/stat; }
	has_read() { [ "$(reads)" != "$before" ]; }
	before=$(reads)
	retry 15 has_read
	hang b
	ends_in 30 writes_on a
	has_role a primary
	sleep 10
	tells b "can't take over"
}

@test "a standby whose disk hangs can be stopped" {
	dm=1 cluster
	hang b
	sleep 12
	ends_in 15 on b volume stop v
}

@test "a standby takes over in time while the disk of a fifth node hangs" {
	dm=1 machines a b c d w
	on a volume create v --policy mirror export:a "$(at b)" "$(at c)" "$(at d)" --witness "$(at w)" --failover 10
	ns=a in_sync v
	on b volume attach v
	all_well a b
	power_off a
	hang d
	quick 11000 becomes b primary 40
}

@test "the host can stop a shared standby of a namespace by force" {
	cluster --shared
	exec 9< "$(device b)"
	defer eval 'exec 9<&-'
	power_off a w
	echo 0 > /sys/kernel/debug/dst/machines
	defer eval 'echo 1 > /sys/kernel/debug/dst/machines'
	dstctl volume stop v --force
}

@test "a standby that shares the fate of the primary's two nodes says so" {
	machines a b
	disk a2 2 > /dev/null
	defer _export_gone a2 a
	defer _all_stopped
	on a export add a2 /dev/a2 --listen "dst://${ip[a]}" --allow 10.9.0.0/24
	on a volume create v --policy mirror export:a "$(at b)" --witness export:a2 --failover 10
	ns=a in_sync v
	on b volume attach v
	tells a "no failover is possible"
	tells b "can't take over"
}

@test "a standby follows the primary's copy to another export" {
	cluster --shared
	disk a2 16 > /dev/null
	defer _export_gone a2 a
	defer _all_stopped
	on a export add a2 /dev/a2 --listen "dst://${ip[a]}" --allow 10.9.0.0/24
	sleep 1
	on a node replace v 0 export:a2 || on a node replace v 0 export:a2 --force
	quick 2000 ends_in 30 writes_on b
}

@test "a shared standby that names its own export by address takes over" {
	machines a b w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	ns=a in_sync v
	on b volume attach v "$(at a)" "$(at b)" "$(at w)"
	power_off a
	becomes b primary 15
}

@test "a standby that attached at one node during an outage finds the others" {
	cluster
	power_off a b w
	boot b 2> /dev/null
	sleep 15
	boot w
	becomes b primary 13
	writes_on b
}

@test "commands race on a shared volume" {
	cluster --shared
	storm
	ends_in 10 writes_on a
	ends_in 10 writes_on b
	copies_equal
}

# Protocol: I22
@test "a restarted standby gets no session while its old write is under way" {
	local dev
	cluster --shared
	head -c 4096 /dev/zero | tr '\0' O > "$BATS_TEST_TMPDIR/old"
	dev=$(device b)
	on a volume quiesce v --for 60
	dd if="$BATS_TEST_TMPDIR/old" of="$dev" bs=4k seek=5 oflag=direct conv=nocreat 3>&- 4>&- > /dev/null 2>&1 &
	sleep 1
	on b volume stop v --force
	on b volume attach v
	sleep 1
	# The old write is still in the primary, so the new attachment must not have a session yet.
	on a export show a
	[ "$(on a export show a --json | grep -c '"forward"')" -le 1 ]
}

@test "demote of a shared volume is quick just after the witness has died" {
	cluster --shared
	power_off w
	quick 1500 demoted a
}

@test "a shared volume grows on all machines" {
	local m n
	for m in a b; do disk more$m 8 > /dev/null; done
	dm=1 cluster --shared
	for m in a b; do n=$(sectors /dev/$m); dm_table $m "0 $n linear /dev/$m 0"$'\n'"$n 16384 linear /dev/more$m 0"; done
	on a volume resize v
	on b volume promote v
	retry 15 eval '[ $(sectors $(device a)) = $(sectors $(device b)) ]'
	writes_on a
}

@test "namespaces of a standby and of the primary end" {
	local m
	machines a b c w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 --shared
	on b volume attach v
	on c volume attach v "$(at w)"
	ns=a in_sync v
	for m in c a; do writes_on $m; ip netns delete $m; sleep 3; ip netns add $m; done
	becomes b primary 15
	writes_on b
}

@test "commands race on a volume that is not shared" {
	cluster
	storm
	copies_equal
}

@test "two demotes in a row move a shared volume there and back" {
	local n
	cluster --shared
	for n in 1 2 3; do
		on a volume demote v
		quick 2000 demoted b
		sleep 3.$n
	done
}

@test "two machines write the same block, and the copies are equal" {
	local m n pid da db
	cluster --shared
	for m in a b; do head -c 1M /dev/zero | tr '\0' $m > "$BATS_TEST_TMPDIR/$m"; done
	da=$(device a) db=$(device b)
	slow_link a b delay 2ms rate 200mbit limit 100000
	for n in 0 1 2 3 4 5 6 7 8 9; do
		dd if="$BATS_TEST_TMPDIR/b" of="$db" bs=1M seek=$n oflag=direct status=none 3>&- & pid=$!
		sleep 0.0$((n / 2))$((n * 3 % 10))
		dd if="$BATS_TEST_TMPDIR/a" of="$da" bs=4k count=1 seek=$((n * 256 + 255)) oflag=direct status=none 3>&- &
		[ $((n % 2)) = 0 ] || { sleep 0.002; kill_connections b 7700; }
		wait "$pid" $!
	done
	ns=a in_sync v
	copies_equal
}

@test "a forwarded read that hangs at the primary's disk does not keep the standby from connecting again" {
	dm=1 cluster --shared
	dd if=/dev/urandom of="$(device b)" bs=4k count=1 oflag=direct status=none
	hang a
	dd if="$(device b)" of=/dev/null bs=4k count=1 iflag=direct status=none 3>&- &
	sleep 100
	in_ns b ss -K -t dst "${ip[a]}" > /dev/null
	ends_in 60 dd if=/dev/urandom of="$(device b)" bs=4k seek=9 count=1 oflag=direct status=none
}
