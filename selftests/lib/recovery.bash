# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Functions for tests of recovery, on top of helpers.bash: `load ../lib/recovery`. Writers log each write to a device while the test
# breaks and restores links or disks. Then history_check proves that each sector has a valid content (see selftests/tools/history).
#	history_start /dev/dst/v
#	cut_link ...; restore_link ...
#	history_stop
#	in_sync v
#	history_check
#	legs_equal v "$disk_a" "$disk_b"
# A test can start and stop the writers several times. A check covers all writes of the test.
# The device must contain zeroes at first.

history=${BATS_TEST_DIRNAME-}/../build/history

# history_start DEVICE [OPTION...]: starts writers in the background, with the options of `history write`: --size 32M limits
# them to a part of the device, --errors N allows errors. Returns when the first write is acknowledged.
history_start() {
	history_device=$1
	history_log=$BATS_TEST_TMPDIR/history.log
	shift
	history_runs=$((${history_runs:-0} + 1))
	background "$history" write "$history_device" --log "$history_log" --readers 1 --fua 5 --seed "${history_seed:-$history_runs}" \
		${real_size:+--size 14M} "$@"
	# shellcheck disable=SC2154 # set by background
	history_pid=$background
	retry 30 _history_has "$history_runs"
}
_history_has() { awk -v run="$1" '/^H/ { n++ } /^A/ && n == run { ok = 1; exit } END { exit !ok }' "$history_log" 2> /dev/null; }

# history_acks: prints the number of acknowledged writes. history_goes_on [SECONDS]: waits for more of them, 30 s by default
history_acks() { grep -c ^A "$history_log"; }
history_goes_on() {
	local before
	before=$(history_acks)
	retry "${1:-30}" _history_more "$before"
}
_history_more() { [ "$(history_acks)" -gt "$1" ]; }

# history_stop [SECONDS]: ends the writers. Fails if a writer had an error, or if its requests do not complete in time.
history_stop() {
	kill -TERM "$history_pid"
	retry "${1:-60}" has_ended "$history_pid" || return
	wait "$history_pid"
}

# history_check [DEVICE] [OPTION...]: proves that all acknowledged writes are on the volume. For
# options see `history check`. Use --durable flushed if a disk lost its cache: only flushed writes must be there.
history_check() {
	local device=$history_device
	if [ "${1-}" ] && [[ $1 != --* ]]; then
		device=$1
		shift
	fi
	"$history" check "$device" --log "$history_log" "$@"
}

# in_sync VOLUME [SECONDS]: waits until all nodes of the volume are in sync
in_sync() { in_ns "${ns:-init}" dstctl volume wait "$1" --until in-sync --timeout "${2:-60}"; }

# legs_equal VOLUME DISK DISK...: proves that the disks below the volume hold the same data, over the size of the volume
legs_equal() {
	local volume=$1 first=$2 bytes leg
	shift 2
	[ $# -gt 0 ] || { echo "legs_equal: one leg is equal to itself"; return 1; }
	bytes=$(blockdev --getsize64 "/dev/dst/$volume") || return
	for leg; do "$history" compare "$first" "$leg" --offset 1M --bytes "$bytes" || return; done
}
