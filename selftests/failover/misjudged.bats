#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Ordinary situations that must cost no mount, no copy and no failover.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

warning_allow "v is shared"
export BATS_TEST_TIMEOUT=600

# bats test_tags=slow
@test "an outage that is 8 s shorter than the failover time ends no primary" {
	local outage writer
	cluster
	for outage in 7 12 22 22; do
		on a volume set v --failover $((outage + 8))
		sleep 12.3
		isolate a
		cut_link b w
		writes_on a &
		writer=$!
		sleep "$outage"
		reconnect a
		restore_link b w
		wait "$writer"
		has_role a primary
		retry 300 healthy a b
	done
}

# bats test_tags=slow
@test "a link that loses packets is named, and costs no mount" {
	cluster
	slow_link a b loss 15%
	retry 120 loses_packets
	has_role a primary
	slow_link a b loss 0%
	retry 300 healthy a b
}

@test "a standby takes over although the witness allows only one session" {
	machines a b w
	on w export remove w
	on w export add w /dev/w --listen "dst://${ip[w]}" --allow 10.9.0.0/24 --max-sessions 1
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	ns=a in_sync v
	on b volume attach v
	all_well a b
	power_off a
	becomes b primary 60
}

@test "a shared volume does not depend on the first export of its primary" {
	local m
	policies spread
	machines a b w
	for m in a b; do ns=$m exported "${m}2" "$(disk "${m}2" 16)" --listen "dst://${ip[$m]}" --allow 10.9.0.0/24; done
	defer _all_stopped
	on a volume create v export:a,zone=1 "$(at b),zone=2" export:a2,zone=1 "dst://${ip[b]}/b2,zone=2" --witness "$(at w)" \
		--policy spread --param spare=0 --failover 10 --shared
	on b volume attach v
	all_well a b
	on b export suspend b
	sleep 20
	on b volume promote v
	writes_on b
	writes_on a
}

@test "six volumes that overload the same three disks stay healthy" {
	local jobs=() name n
	policies mirror
	for name in a b c; do disk $name 48 mbps=10 > /dev/null; done
	for n in {0..5}; do
		for name in a b c; do dm_disk "$name$n" "0 16384 linear /dev/$name $((n * 16384))" > /dev/null; done
		volume "v$n" --policy mirror /dev/mapper/{a,b,c}"$n"
		jobs+=(--name="v$n" --filename="/dev/dst/v$n")
	done
	fio --thread --direct=1 --ioengine=libaio --rw=write --bs=256k --iodepth=32 --loops=4 "${jobs[@]}" > /dev/null
	dstctl status
	not grep -E 'outdated|slow' <(dmesg_since)
}

# slices MACHINE COUNT: exports so many parts of its disk, as MACHINE0, MACHINE1 and so on
slices() {
	local n
	on "$1" export remove "$1"
	for ((n = 0; n < $2; n++)); do
		ns=$1 exported "$1$n" "$(dm_disk "$1$n" "0 16384 linear /dev/$1 $((n * 16384))")" --listen "dst://${ip[$1]}" --allow 10.9.0.0/24
	done
}
# all_write SECONDS OPTION...: all volumes are written at once, and none of them loses a copy, unless for the reason $excuse
all_write() {
	local jobs=() name before
	before=$(dmesg_since | wc -l)
	for name in /dev/dst/v?; do jobs+=(--name="${name##*/}" --filename="$name"); done
	fio --thread --direct=1 --ioengine=libaio --rw=write --time_based --runtime="$1" "${@:2}" "${jobs[@]}" > /dev/null
	not grep -E '(outdated|reconnecting): |slow|no-quorum' <(dmesg_since | tail -n +$((before + 1)) | grep -vF "${excuse:-no excuse}")
	[ ! "${excuse-}" ] || retry 300 on a status > /dev/null
	on a status
}

# bats test_tags=slow
@test "ten volumes that fill one link keep their asynchronous copies" {
	local n
	policies sites
	size=80 machines a b c
	for n in a b c; do slices $n 10; done
	slow_link a c delay 10ms rate 100mbit limit 1000
	for n in {0..9}; do
		ns=a volume "v$n" --policy sites --param backlog=8M "export:a$n" "$(at b)$n" "$(at c)$n,zone=1"
		make_written "/dev/dst/v$n"
		dd if=/dev/urandom of="/dev/dst/v$n" bs=1M count=4 oflag=direct status=none
		sleep 3
	done
	all_write 30 --bs=1M --iodepth=4
}

# bats test_tags=slow
@test "four mirrors on thin links with long queues take no copy for silent" {
	local n
	size=32 machines a b c
	for n in a b c; do slices $n 4; done
	for n in {0..3}; do
		ns=a volume "v$n" --policy mirror "export:a$n" "$(at b)$n" "$(at c)$n"
		make_written "/dev/dst/v$n"
	done
	for n in b c; do
		ip -n a link set "to-$n" gso_max_segs 1
		slow_link a $n delay 5ms rate 10mbit limit 1000
	done
	kill_connections a 7700
	sleep 10
	# Such a queue can starve one connection of TCP. That copy is then really slow.
	excuse='it is slow' all_write 60 --bs=1M --iodepth=16
}
