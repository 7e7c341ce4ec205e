#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# dstctl top: its numbers, its output in a pipe and on a terminal, and that nothing is counted without it.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

# slow_mirror: creates mirror v, whose node 1 needs 20 ms more than node 0
slow_mirror() {
	policies mirror
	disk a 16 cache=1 > /dev/null
	disk b 16 > /dev/null
	# The delay counts ticks of 10 ms, so a request takes 20 to 30 ms.
	dm_delay slow /dev/b 30 > /dev/null
	volume v --policy mirror /dev/a /dev/mapper/slow
	in_sync v
}
# loaded_with OPTION...: 20 requests of 64 KiB each second
loaded_with() {
	background fio --name=load --filename=/dev/dst/v --direct=1 --bs=64k --size=1M --rate_iops=20 --time_based --runtime=600 \
		--output=/dev/null "$@"
	retry 10 node_has v 0 writes 5
}
meters_are() { [ "$(< /sys/kernel/debug/dst/meters)" = "$1" ]; }
terminal() { tmux -S "$BATS_TEST_TMPDIR/tmux" "$@"; }
screen_has() { terminal capture-pane -p | grep -E "$1"; }

@test "top measures the rates of a known load, and shows which node is slow" {
	slow_mirror
	loaded_with --rw=write
	dstctl top v --interval 10 --count 1 --json > "$BATS_TEST_TMPDIR/top"
	cat "$BATS_TEST_TMPDIR/top"
	jq -e 'def near($n): . > 0.95 * $n and . < 1.05 * $n;
		map(.node) == [null, 0, 1] and
		all(.write.requests_per_s | near(20)) and all(.write.bytes_per_s | near(20 * 65536)) and
		all(.read.requests_per_s == 0) and all(.write.histogram | add | near(200)) and
		.[1].write.latency_ns < 5e6 and all(.[0, 2]; .write.latency_ns > 15e6 and .write.latency_ns < 40e6) and
		(.[2].write.histogram[:14] | add) == 0' "$BATS_TEST_TMPDIR/top"
}

# bats test_tags=latency
@test "in a pipe top prints plain lines, and a histogram on request" {
	slow_mirror
	loaded_with --rw=write --fsync=1
	dstctl top --count 3 > "$BATS_TEST_TMPDIR/top"
	cat "$BATS_TEST_TMPDIR/top"
	not grep -P '\x1b' "$BATS_TEST_TMPDIR/top"
	equal "lines, and those with all fields" "$(awk 'NF == 14 { n++ } END { print NR, n }' "$BATS_TEST_TMPDIR/top")" "10 10"
	awk '$2 == "v" && $3 == "-" && $11 > 0 { flushes = 1 } END { exit !flushes }' "$BATS_TEST_TMPDIR/top"
	dstctl top v --count 1 --histogram | grep -A 3 '^write latency of node 1 /dev/mapper/slow' | grep -E '< 32.8 ms +[0-9]+ #'
	refused "no volume w runs" dstctl top w
}

@test "top shows the requests that wait, and the I/O of a resync" {
	export prefilled=1
	slow_mirror
	dstctl volume quiesce v --for 60
	background writes 0
	retry 10 volume_is v held 1
	dstctl top --count 1 --json | jq -e '.[0].queue == 1 and .[0].state == "active"'
	dstctl volume resume v
	disk c 16 > /dev/null
	wait "$background"
	# Otherwise the old node stays, and is the source.
	dstctl node suspend v 0
	(sleep 1; dstctl node replace v 0 /dev/c) 3>&- &
	dstctl top --interval 5 --count 1 --json | tee /dev/stderr | jq -e '.[0].read.bytes_per_s < 1e5 and .[-1].read.bytes_per_s > 1e6'
	wait $!
}

@test "the module counts only while top runs, also if top is killed" {
	local_pair 8
	retry 20 meters_are off
	dstctl status > /dev/null
	meters_are off
	background dstctl top > /dev/null
	sleep 30
	meters_are on
	kill -KILL "$background"
	sleep 5
	meters_are off
}

@test "top goes on while volumes and nodes come and go" {
	warning_allow 'copies, and will keep only'
	local_pair 8
	disk c 8 > /dev/null
	background dstctl top --json > "$BATS_TEST_TMPDIR/top"
	writes 0 100
	sleep 2
	dstctl node add v /dev/c
	in_sync v
	dstctl node remove v 0
	sleep 2
	stop v
	again v /dev/b /dev/c
	sleep 3
	kill -0 "$background"
	tail -n 1 "$BATS_TEST_TMPDIR/top" | jq -e 'map(.where) == ["", "/dev/b", "/dev/c"]'
}

@test "on a terminal top draws a table, keeps addresses whole, and leaves the terminal as it was" {
	pair 16
	loaded_with --rw=write
	LC_ALL=C.UTF-8 TERM=xterm terminal new-session -d -x 80 -y 24 'dstctl top v; echo "status $?"; stty -a | grep -o " echo "; sleep 99' 3>&- 4>&-
	defer terminal kill-server
	retry 10 screen_has '^v +0 +0.0 +- +(19|20|21) +1.[23] '
	screen_has "^  1 dst://$far:7700/b$"
	terminal send-keys h
	retry 10 screen_has '^write latency of v$'
	terminal capture-pane -p
	terminal send-keys q
	retry 10 screen_has 'status 0$'
	retry 10 screen_has '^ echo$'
}
