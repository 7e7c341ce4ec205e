# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Functions that all bats files share. `load ../lib/helpers` defines setup and teardown; a file with its own versions calls
# common_setup and common_teardown in them. A test registers each cleanup command with defer before the step that needs it. The
# commands always run, last first. A test fails if the kernel logged a complaint, if a command printed a warning that the test has
# not allowed, or if an object of DST is left.
bats_require_minimum_version 1.5.0
# bats reads each file several times: to list its tests ("source"), before the first and after the last test (""),
# and for each test.
if [ "${BATS_TEST_NAME-source}" = source ]; then
	# While bats lists the tests, its DEBUG trap takes most of the time (see trace_failures_only).
	trap - DEBUG
elif declare -F bats_test_function > /dev/null; then
	# For each test, bats parses the names of all tests, which takes longer than most setups. Parse only the current name.
	eval "_$(declare -f bats_test_function)"
	bats_test_function() { [ "${*: -1}" != "$BATS_TEST_NAME" ] || _bats_test_function "$@"; }
fi

setup() { common_setup; }
teardown() { common_teardown; }

common_setup() {
	trace_failures_only
	_defers=$BATS_TEST_TMPDIR/defers _allowed=$BATS_TEST_TMPDIR/allowed
	: > "$_defers"
	: > "$_allowed"
	_marker="dst-test: begin ${BATS_TEST_FILENAME##*/} $BATS_TEST_NUMBER $$ $BATS_TEST_DESCRIPTION"
	echo "<5>$_marker" > /dev/kmsg
	[ "${DST_KERNEL-}" != uml ] || vary_timing
}

# vary_timing: applies SEED and LATE of selftests/vm/run. Without them, a test would only ever meet one order of events.
vary_timing() {
	local late=${LATE:-0} ms=$(((${SEED:-0} * 7919 + BATS_TEST_NUMBER * 613) % 1000))
	[[ " ${BATS_TEST_TAGS[*]} " != *" latency "* ]] || late=0
	echo "$late" > /sys/module/kernel/parameters/late
	[ ! "${SEED-}" ] || sleep "${ms}e-3"
}

common_teardown() {
	local status=0
	no_unexpected_warning || status=1
	run_deferred || status=1
	nothing_left || status=1
	dmesg_clean || status=1
	return $status
}

# bats records the call stack before each command, to report where a test failed. Under emulation that takes 4 ms, longer than
# most commands. These traps record the stack only when a command fails or the test times out.
# shellcheck disable=SC2034 # bats's own
trace_failures_only() {
	trap - DEBUG
	BATS_DEBUG_LAST_STACK_TRACE=() BATS_DEBUG_LASTLAST_STACK_TRACE=()
	trap _command_failed ERR
	trap '_time_is_up "$BASH_COMMAND"' ABRT
}
_command_failed() {
	BATS_ERROR_STATUS=${BATS_ERROR_STATUS:-$?}
	bats_capture_stack_trace
	bats_error_trap
}
# shellcheck disable=SC2034 # likewise
_time_is_up() {
	echo "interrupted: $1"    # the line number in the stack is wrong
	bats_capture_stack_trace
	BATS_DEBUG_LASTLAST_STACK_TRACE=("${BATS_DEBUG_LAST_STACK_TRACE[@]}")
	bats_timeout_trap
}

# ---- cleanup

# defer COMMAND...: runs the command at the end of the test, last first. The test fails if the command fails.
# The list is a file, because most helpers run in a subshell: disk=$(disk a 64)
defer() { printf '%s\n' "${*@Q}" >> "$_defers"; }

run_deferred() {
	local command status=0 commands n
	[ -s "${_defers-}" ] || return 0
	mapfile -t commands < "$_defers"
	: > "$_defers"
	for ((n = ${#commands[@]} - 1; n >= 0; n--)); do
		command=${commands[n]}
		if ! eval "$command"; then echo "cleanup failed: $command"; status=1; fi
	done
	return $status
}

# background COMMAND...: runs the command in the background and sets $background to its pid. The end of the test kills it.
background() {
	"$@" 3>&- 4>&- < /dev/null &
	background=$!
	defer kill_wait $background
}
# has_ended PID: true also for a zombie. bash may reap none while it only runs builtins, as in retry
has_ended() {
	local stat
	! read -r stat 2> /dev/null < "/proc/$1/stat" || [[ ${stat##*) } == Z* ]]
}
kill_wait() {
	kill "$1" 2> /dev/null || return 0
	retry 10 has_ended "$1" || kill -KILL "$1" 2> /dev/null || :
	wait "$1" 2> /dev/null || :
}

# ---- kernel log

# shellcheck source=selftests/lib/complaints.bash
. "${BASH_SOURCE[0]%/*}/complaints.bash"

# dmesg_since: prints the kernel log since the start of this test
dmesg_since() {
	dmesg | awk -v marker="$_marker" 'index($0, marker) { found = 1; next } found; END { exit !found }' ||
		{ echo "BUG: the kernel's log has lost the mark of this test"; dmesg; }
}

# dmesg_allow REGEX: ignores matching lines of the kernel log, which this test causes on purpose
dmesg_allow() { printf '%s\n' "$1" >> "$_allowed"; }

dmesg_clean() {
	local log=$BATS_TEST_TMPDIR/dmesg
	dmesg_since > "$log" 2> /dev/null
	if [ -s "$_allowed" ]; then
		grep -vE -f "$_allowed" "$log" > "$log.kept" || :
		mv "$log.kept" "$log"
	fi
	grep -qE "$complaints" "$log" || return 0
	echo "the kernel complained:"
	grep -E -m 1 -B 5 -A 60 "$complaints" "$log"
	return 1
}

# ---- warnings of commands

# warning_allow REGEX...: commands may print warnings that match: in this test, or in all tests of a file if it is called outside them
warning_allow() { _allowed_warnings+=("$@"); }

# "run" hides the output of a command. If the command succeeds, its warnings still go to the output of the test.
if [ "${BATS_TEST_NAME:-source}" != source ]; then
	eval "_bats_$(declare -f run)"
	# shellcheck disable=SC2154 # bats sets $output
	run() {
		_bats_run "$@" || return
		[[ $status != 0 || $output${stderr-} != *@(warning|Warning|WARNING)* ]] || printf '%s\n' "$output" "${stderr-}"
	}
fi

no_unexpected_warning() {
	local line lines regex status=0 warning='(^ *|: |")warning:|"code":"warning"'
	mapfile -t lines < "$BATS_OUT"
	for line in "${lines[@]}"; do
		[[ ${line,,} =~ $warning ]] || continue
		for regex in "${_allowed_warnings[@]}"; do [[ ! $line =~ $regex ]] || continue 2; done
		echo "unexpected: $line"
		status=1
	done
	return $status
}

# ---- leftovers: a test must remove all objects that it creates

# _listed OBJECT: prints the names of all objects of that kind
_listed() {
	local list
	list=$(dstctl "$1" list --json 2> /dev/null)
	[ "$list" = "[]" ] || jq -r '.. | objects | .name? // empty' <<< "$list" 2> /dev/null
}

# _is_kept PIN: true if the policy stays loaded for the next tests of this file (see policies)
_is_kept() { [ -e "$BATS_FILE_TMPDIR/policies" ] && [[ $'\n'$(< "$BATS_FILE_TMPDIR/policies")$'\n' == *$'\n'"$1"$'\n'* ]]; }
# no_policies: unloads the policies that earlier tests of this file left loaded
no_policies() {
	local pin
	[ -e "$BATS_FILE_TMPDIR/policies" ] || return 0
	while read -r pin; do [ ! -e "$pin" ] || dstctl policy unload "${pin##*/}" || return; done < "$BATS_FILE_TMPDIR/policies"
	rm "$BATS_FILE_TMPDIR/policies"
}

nothing_left() {
	local name left=
	if [ ! -d /sys/module/dstblk ] || ! command -v dstctl > /dev/null; then return 0; fi
	# If the module's reference count is 0, there are no volumes and no exports.
	if [ "$(< /sys/module/dstblk/refcnt)" != 0 ]; then
		for name in $(_listed volume); do
			left+=" volume:$name"
			dstctl volume stop "$name" || :
		done
		for name in $(_listed export); do
			left+=" export:$name"
			dstctl export remove --force "$name" || :
		done
	fi
	for name in /sys/fs/bpf/dst/*; do
		[ -e "$name" ] || continue
		! _is_kept "$name" || continue
		left+=" pin:$name"
		rm -rf "$name"
	done
	for name in /sys/block/dst[0-9]*; do [ ! -e "$name" ] || left+=" disk:$name"; done
	[ -n "$left" ] || return 0
	echo "left behind:$left"
	return 1
}

# ---- requirements

# requires module NAME | command NAME | file PATH | kernel VERSION | config OPTION | root: skips the test if it is missing
requires() {
	local kind=$1 what
	shift
	for what in "${@:-}"; do
		case $kind in
		module) modprobe -n -q "$what" || skip "needs the kernel module $what" ;;
		command) command -v "$what" > /dev/null || skip "needs the command $what" ;;
		file) [ -e "$what" ] || skip "needs $what" ;;
		kernel) printf '%s\n' "$what" "$(uname -r)" | sort -CV || skip "needs kernel $what" ;;
		config) grep -qE "^(CONFIG_)?$what=[ym]" "/boot/config-$(uname -r)" 2> /dev/null ||
			grep -qE "^CONFIG_${what#CONFIG_}=[ym]" "/boot/config-$(uname -r)" 2> /dev/null ||
			skip "needs a kernel with ${what#CONFIG_}" ;;
		root) [ "$(id -u)" = 0 ] || skip "needs root" ;;
		*) echo "requires: what is $kind?"; return 1 ;;
		esac
	done
}

# ---- waiting and asserting

not() { ! "$@"; }

# retry SECONDS COMMAND...: repeats the command until it succeeds. Fails if it does not succeed within SECONDS.
# In a VM that may have to wait for a busy host, it tries DST_SLACK times as long.
retry() {
	local begin=$SECONDS end=$((SECONDS + $1 * ${DST_SLACK:-1})) ms=20 seconds
	shift
	until "$@"; do
		if [ $SECONDS -ge $end ]; then echo "in vain: $*"; return 1; fi
		# The pause grows: most conditions hold at once, and polling for the slow ones must not keep a CPU busy.
		printf -v seconds '%d.%03d' $((ms / 1000)) $((ms % 1000))
		pause "$seconds"
		((ms >= 400 && ms >= (SECONDS - begin) * 30)) || ms=$((ms * 3 / 2))
	done
}
# pause SECONDS: sleeps without starting a process
pause() {
	[ "${_never-}" ] || exec {_never}<> <(:)
	read -r -t "$1" -u "$_never" || :
}

# refused REGEX COMMAND...: the command must exit with status 1 and print exactly one line on stderr, which matches REGEX
refused() {
	local regex=$1 status=0 message
	shift
	message=$("$@" 2>&1 > /dev/null) || status=$?
	if [ $status != 1 ] || ! [[ $message =~ $regex ]] || [[ $message == *$'\n'* ]]; then
		echo "expected status 1 and: $regex"
		echo "got status $status and: $message"
		return 1
	fi
}

# equal WHAT GOT WANTED: fails, and prints both values, if they differ
equal() { [ "$2" = "$3" ] || { echo "$1: got '$2', wanted '$3'"; return 1; }; }

# data_start DEVICE: sets $start to the byte at which the data of a volume begins: 1 MiB on a disk (64 MiB with real_size=1), 0 on
# a volume or in a file. Helpers count their offsets from there. With raw=1 they count from the start of the disk:
#	raw=1 spoil /dev/a 0 512
data_start() {
	start=$((1 << 20))
	[ ! "${real_size-}" ] || start=$((64 << 20))
	[[ ! ${raw-} && -b $1 && $1 != /dev/dst* ]] || start=0
}

# same_bytes A B [BYTES]: compares two devices or files. With BYTES, two disks are compared from data_start on.
# For devices it avoids cmp, which reads 512 bytes at a time and takes seconds.
same_bytes() {
	local start
	if [ -b "$1" ] && [ -b "$2" ]; then
		data_start "$1"
		"$BATS_TEST_DIRNAME/../build/history" compare "$1" "$2" ${3:+--offset "$start" --bytes "$3"}
	else
		cmp ${3:+-n "$3"} "$1" "$2"
	fi
}

# ---- the module

# sysfs VOLUME: prints the folder of the volume's block device. Fails if there is no such device.
sysfs() {
	local file name
	for file in /sys/block/dst*/dst/name; do
		if read -r name 2> /dev/null < "$file" && [ "$name" = "$1" ]; then echo "${file%/dst/name}"; return 0; fi
	done
	return 1
}

module_load() { modprobe dstblk "$@"; }
# A process that just exited may hold a reference to the module for a moment.
module_unload() { no_policies && retry 5 _module_unload; }
_module_unload() { [ ! -d /sys/module/dstblk ] || modprobe -r dstblk 2> "$BATS_TEST_TMPDIR/unload" || { tail -n 1 "$BATS_TEST_TMPDIR/unload"; return 1; }; }

# ---- disks: each function prints the path of its device. The end of the test removes the device.

# disk NAME MEGABYTES [ATTRIBUTE=VALUE]...: creates a null_blk device that stores its data. Attributes: blocksize=4096,
# discard=1, cache=8 (MB of volatile write cache), or any other file in its configfs folder.
# MEGABYTES counts data and metadata. Unless raw=1, the disk has one more MiB: the last one, which DST does not use.
# With real_size=1, a disk of more than 4 MiB gets 100 GiB more, which take no memory, and a witness 64 MiB. The volume then has the layout that users
# get: 64 MiB of metadata, and extents of 4 MiB. The test still uses only the first MEGABYTES of the volume.
disk() {
	local name=$1 size=$2 folder=/sys/kernel/config/nullb/$1 attribute
	shift 2
	[ -d /sys/kernel/config/nullb ] || modprobe null_blk nr_devices=0 || return
	mkdir "$folder" || return
	defer _disk_gone "$name"
	[ ! "${real_size-}" ] || size=$((size + (size > 4 ? 100 << 10 : 64)))
	[ "${raw-}" ] || size=$((size + 1))
	echo "$size" > "$folder/size"
	echo 1 > "$folder/memory_backed"
	echo 512 > "$folder/blocksize"
	# With virtual time (UML), time only passes while a process waits. A completion by timer makes it pass.
	[ "${DST_KERNEL-}" != uml ] || { echo 2 > "$folder/irqmode"; echo 1000000 > "$folder/completion_nsec"; }
	for attribute; do
		case $attribute in cache=*) attribute=cache_size=${attribute#*=}; _preempt_fully ;; esac
		if [ ! -e "$folder/${attribute%%=*}" ]; then echo "null_blk has no ${attribute%%=*}" >&2; return 1; fi
		echo "${attribute#*=}" > "$folder/${attribute%%=*}" || return
	done
	echo 1 > "$folder/power" || return
	retry 5 test -b "/dev/$name" >&2 || return
	echo "/dev/$name"
}
# null_blk spins while another thread writes back a page of its cache. With one CPU, that thread runs only if it can preempt.
_preempt_fully() {
	local file=/sys/kernel/debug/sched/preempt
	[[ -e $file && $(< $file) =~ \((none|voluntary)\) ]] || return 0
	defer sh -c "echo ${BASH_REMATCH[1]} > $file"
	echo full > $file
}
_disk_gone() { [ ! -d "/sys/kernel/config/nullb/$1" ] || rmdir "/sys/kernel/config/nullb/$1"; }
# disk_gone NAME: removes the disk now, like a disk that is pulled out
disk_gone() { rmdir "/sys/kernel/config/nullb/$1"; }
# power_cycled DISK: removes the disk and adds it again. The content of its write cache is lost.
power_cycled() {
	echo 0 > "/sys/kernel/config/nullb/$1/power"
	echo 1 > "/sys/kernel/config/nullb/$1/power"
	retry 5 test -b "/dev/$1"
}

# loop_disk NAME SIZE [LOSETUP-OPTION]...: creates a loop device on a file in memory. SIZE has the format of truncate.
loop_disk() {
	local file=$BATS_TEST_TMPDIR/$1.img device
	truncate -s "$2" "$file" || return
	defer rm -f "$file"
	[ -e /dev/loop-control ] || modprobe loop || return
	shift 2
	device=$(losetup -f --show "$@" "$file") || return
	defer losetup -d "$device"
	echo "$device"
}
# data_device DISK: creates a read-only loop device that shows the data area of the disk
data_device() {
	local device
	[ -e /dev/loop-control ] || modprobe loop || return
	blockdev --flushbufs "$1" && device=$(losetup -f --show --read-only --offset 1M "$1") || return
	defer losetup -d "$device"
	echo "$device"
}
# enlarge LOOP-DEVICE SIZE: gives a loop_disk a new size
enlarge() { truncate -s "$2" "$(< "/sys/block/${1#/dev/}/loop/backing_file")" && losetup -c "$1"; }

sectors() { blockdev --getsz "$1"; }

# dm_disk NAME TABLE: creates a device-mapper device. It works without udev.
dm_disk() {
	dmsetup create "$1" --noudevsync --noudevrules --table "$2" || return
	defer _dm_gone "$1"
	dmsetup mknodes "$1" || return
	echo "/dev/mapper/$1"
}
_dm_gone() { dmsetup remove --noudevsync --noudevrules --retry "$1" && dmsetup mknodes "$1"; }
dm_table() { dmsetup suspend --noudevsync --noflush "$1" && dmsetup load "$1" --table "$2" && dmsetup resume --noudevsync "$1"; }

# dm_linear NAME DEVICE: maps all requests to DEVICE. After dm_fail NAME all requests fail, until dm_heal NAME DEVICE.
dm_linear() { dm_disk "$1" "0 $(sectors "$2") linear $2 0"; }
dm_fail() { dm_table "$1" "0 $(sectors "/dev/mapper/$1") error"; }
dm_heal() { dm_table "$1" "0 $(sectors "$2") linear $2 0"; }
# dm_hole NAME DEVICE SECTOR NUMBER: requests to NUMBER sectors from SECTOR on fail, until dm_heal. holed: prints that table
dm_hole() { dm_table "$1" "$(holed "${@:2}")"; }
holed() {
	local start first end
	data_start "$1"
	first=$((start / 512 + $2)) end=$((start / 512 + $2 + $3))
	[ $first = 0 ] || echo "0 $first linear $1 0"
	printf '%s\n' "$first $3 error" "$end $(($(sectors "$1") - end)) linear $1 $end"
}
# dm_error NAME SECTORS: creates a disk on which all requests fail
dm_error() { dm_disk "$1" "0 $2 error"; }
# dm_flaky NAME DEVICE UP DOWN [FEATURE...]: the disk works for UP seconds, then fails for DOWN seconds, and repeats
dm_flaky() {
	local name=$1 device=$2 up=$3 down=$4
	shift 4
	requires module dm_flakey
	modprobe dm_flakey
	dm_disk "$name" "0 $(sectors "$device") flakey $device 0 $up $down${1:+ $# $*}"
}
# dm_delay NAME DEVICE MILLISECONDS: delays all requests to DEVICE
dm_delay() {
	modprobe dm_delay || return
	dm_disk "$1" "0 $(sectors "$2") delay $2 0 $3"
}

# slowed: true if a request is in flight on the dm-delay device "slow"
slowed() { dmsetup status slow | awk '$3 == "delay" && $5 > 0 { ok = 1 } END { exit !ok }'; }

# ---- hosts: each is a network namespace. "init" is the namespace in which the test runs.

netns() {
	local name
	for name; do
		ip netns add "$name" || return
		defer ip netns delete "$name"
		ip -n "$name" link set lo up || return
	done
}

# in_ns NAME COMMAND...: runs the command in that namespace. "ip netns exec" would hide the mounts below /sys.
in_ns() {
	local name=$1
	shift
	if [ "$name" = init ]; then "$@"; else nsenter --net="/run/netns/$name" "$@"; fi
}

# link A B: creates a veth pair: interface to-B in A, to-A in B. Link number N has 10.77.N.1 and fd77::N:1 at A, .2 and :2 at B.
link() {
	local a=$1 b=$2 n links at_b=()
	echo "$a $b" >> "$BATS_TEST_TMPDIR/links"
	mapfile -t links < "$BATS_TEST_TMPDIR/links"
	n=${#links[@]}
	[ "$b" = init ] || at_b=(netns "$b")
	in_ns "$a" ip link add name "to-$b" type veth peer name "to-$a" "${at_b[@]}" || return
	_link_end "$a" "$b" "10.77.$n.1" "fd77::$n:1" && _link_end "$b" "$a" "10.77.$n.2" "fd77::$n:2"
}
_link_end() {
	local dev=to-$2
	[ "$1" != init ] || defer ip link delete "$dev"
	printf '%s\n' "address add $3/24 dev $dev" "address add $4/112 dev $dev nodad" "link set $dev up" |
		in_ns "$1" ip -batch -
}

# address A B [6]: prints the IPv4 (or IPv6) address of A on its link to B
address() {
	local n end links
	mapfile -t links < "$BATS_TEST_TMPDIR/links"
	for n in "${!links[@]}"; do
		case ${links[n]} in
		"$1 $2") end=1 ;;
		"$2 $1") end=2 ;;
		*) continue ;;
		esac
		break
	done
	[ "${end-}" ] || { echo "no link $1 $2" >&2; return 1; }
	n=$((n + 1))
	if [ "${3-}" = 6 ]; then echo "fd77::$n:$end"; else echo "10.77.$n.$end"; fi
}

# cut_link A B: drops all packets between A and B; neither end is notified. restore_link A B: ends that
cut_link() {
	in_ns "$1" nft -f - <<-NFT
	table inet cut-$2 {
		chain in { type filter hook input priority -300; iifname "to-$2" drop; }
		chain out { type filter hook output priority -300; oifname "to-$2" drop; }
	}
	NFT
	defer _restore_link "$1" "$2"
}
restore_link() { in_ns "$1" nft delete table inet "cut-$2"; }
_restore_link() { restore_link "$1" "$2" 2> /dev/null || :; }

# slow_link A B NETEM...: applies netem options to packets from A to B, for example: slow_link a b delay 20ms loss 1%
slow_link() {
	local a=$1 b=$2
	shift 2
	in_ns "$a" tc qdisc replace dev "to-$b" root netem "$@"
}

# kill_connections NS PORT: resets every TCP connection from or to PORT in that namespace
kill_connections() { in_ns "$1" ss -K -n "( sport = :$2 or dport = :$2 )" > /dev/null; }
# connections NS PORT: prints the number of established connections from or to PORT
connections() { in_ns "$1" ss -Htn state established "( sport = :$2 or dport = :$2 )" | wc -l; }
