# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Functions for tests in which nodes fail and return, on top of helpers, volumes and recovery: `load ../lib/members`.
# shellcheck disable=SC2034 # used by the tests
superdump=$BATS_TEST_DIRNAME/../build/superdump

# far: creates host "far" and a link to it; $far is its address. remote NAME DEVICE: adds an export on far.
# unexport NAME: removes it
far() {
	netns far
	link init far
	far=$(address far init)
}
remote() { ns=far exported "$1" "$2" --listen "dst://$far"; }
unexport() { ns=far dst export remove --force "$1"; }

# pair SIZE [OPTION...]: creates mirror v over the local disk a and the remote disk b, waits until it is in sync and no region
# is dirty, and records events. far_disk=ATTRIBUTE=VALUE sets an attribute of disk b.
pair() {
	local size=$1
	shift
	policies mirror
	far
	disk a "$size" > /dev/null
	disk b "$size" ${far_disk:+"$far_disk"} > /dev/null
	remote b /dev/b
	listen /dev/a
	volume v --policy mirror "$@" /dev/a "dst://$far/b"
	in_sync v
	quiet v
	retry 10 _has_told_start
	forget
}
# An event may come later than the state that it reports.
_has_told_start() { [[ $(< "$_events") == *'"connecting"'*'"connecting"'* ]]; }
# hosts N SIZE: creates hosts h0, h1, ... with one exported disk each: d0, d1, ... ${where[@]} has their addresses.
# host_disk="ATTRIBUTE=VALUE..." sets attributes of these disks.
hosts() {
	local n
	for ((n = 0; n < $1; n++)); do
		netns h$n
		link init h$n
		# shellcheck disable=SC2086 # a list of words
		disk d$n "$2" ${host_disk-} > /dev/null
		ns=h$n exported d$n /dev/d$n --listen "dst://$(address h$n init)"
		where[n]=dst://$(address h$n init)/d$n
	done
}
# mirrored N SIZE [OPTION...]: creates mirror v over N such hosts, and waits until it is in sync
mirrored() {
	local n=$1 size=$2
	shift 2
	policies mirror
	hosts "$n" "$size"
	volume v --policy mirror "$@" "${where[@]}"
	in_sync v
}
# cut_host N: disconnects host hN. New connections are refused at once, so tests do not wait for timeouts. heal_host N: ends that
cut_host() {
	in_ns "h$1" nft -f - <<-'NFT'
	table inet cut-init {
		chain in { type filter hook input priority -300; iifname "to-init" ip protocol tcp reject with tcp reset; iifname "to-init" drop; }
		chain out { type filter hook output priority -300; oifname "to-init" tcp flags & rst != rst drop; }
	}
	NFT
	defer _restore_link "h$1" init
}
heal_host() { restore_link "h$1" init; }
# unexport_host N, export_host N: removes and adds the export of dN. The new export has a new identity, like after a reboot.
unexport_host() { ns=h$1 dst export remove --force "d$1"; }
export_host() { ns=h$1 exported "d$1" "/dev/d$1" --listen "dst://$(address "h$1" init)"; }
# again NAME ARGUMENT...: assembles the volume. The end of the test stops it.
again() {
	dst volume assemble "$@" || return
	defer _volume_gone "$1" "${ns:-init}"
}

# recovered NAME [ARGUMENT...]: starts a volume without its absent nodes, whatever that costs
recovered() {
	dst volume recover "$@" --force-quorum --accept-data-loss || return
	defer _volume_gone "$1" "${ns:-init}"
}
# stop_rest: stops v by force. $rest are its nodes that can still be read
stop_rest() {
	local place
	rest=()
	for place in $(dst node show v --json | jq -r '.[] | select((.local or .connections > 0) and (.abandoned | not)).where'); do
		[[ $place == /* ]] && ! dd if="$place" of=/dev/null bs=4k count=1 iflag=direct status=none 2> /dev/null || rest+=("$place")
	done
	dst volume stop v --force
}
# recover_rest [OPTION...]: stops v, and starts it without the other nodes
recover_rest() { stop_rest && recovered v "${rest[@]}" "$@"; }

# cut: drops all packets to and from host far, and resets the connections. heal: ends that
cut() {
	cut_link far init
	kill_connections init 7700
}
heal() { restore_link far init; }
works() { node_is v "$1" state in-sync; }
state_is() { node_is v "$1" state "$2"; }
# because INDEX STATE REGEX: waits until node INDEX of v is in that state. Its reason must match REGEX.
because() {
	retry 40 state_is "$1" "$2" || { dstctl node show v; return 1; }
	[[ $(node_field v "$1" reason) =~ $3 ]] || { echo "node $1 is $2, because: $(node_field v "$1" reason)"; return 1; }
}

# flushed: flushes v; fails if the flush fails
flushed() { dd if=/dev/null of=/dev/dst/v conv=fsync,notrunc status=none; }
# stopped_equal A B: stops v, and compares its copies on the disks A and B
stopped_equal() { stop v && same_bytes "$1" "$2" "$(data_bytes "$1")"; }
# sum DEVICE: prints a checksum of all data on the device
sum() { dd if="$1" bs=1M ${real_size:+count=80} iflag=direct status=none | sha256sum; }
# data_sum DISK: the same without its first MiB. A refused assembly stores a later fork in the superblock
data_sum() { dd if="$1" bs=1M skip=1 ${real_size:+count=80} iflag=direct status=none | sha256sum; }
# spoil DISK OFFSET BYTES: overwrites a part of the disk with random data, without the volume's knowledge
spoil() {
	local start
	data_start "$1"
	dd if=/dev/urandom of="$1" bs="$3" count=1 seek=$((start + $2))B oflag=direct conv=notrunc status=none
}
# damage DISK [OFFSET]: overwrites 64 bytes at OFFSET in both superblocks. The disk must not be in use.
damage() {
	local copy
	for copy in 0 65536; do
		head -c 64 /dev/urandom | dd of="$1" bs=1 seek=$((copy + ${2:-64})) conv=notrunc,fsync status=none
	done
}
# damage_marks DISK: overwrites the first sector of the bitmap. The disk must not be in use.
damage_marks() {
	dd if=/dev/urandom of="$1" bs=512 count=1 seek=512 oflag=direct conv=notrunc status=none
}
# sectors_written DISK: prints how many sectors were written to the disk so far
sectors_written() { awk '{ print $7 }' "/sys/block/${1#/dev/}/stat"; }
# fault NAME VALUE: sets a fault injection point of v
fault() { echo "$2" > "/sys/kernel/debug/dst/faults/v/$1"; }
# window NAME: holds a race window open until let_go. in_window: waits until a thread is in such a window
window() { fault "$1" 60000; }
in_window() { retry 20 _in_window; }
_in_window() { [ "$(cat /sys/kernel/debug/dst/faults/v/waiting)" -gt 0 ]; }
let_go() {
	local name
	for name in intent_ms commit_before_ms commit_after_ms lost_ms region_ms bye_ms hold_legs; do
		[ ! -e /sys/kernel/debug/dst/faults/v ] || fault $name 0 2> /dev/null || :
	done
}
# cut_and_crash: cuts all hosts off, and forces v to stop. So nothing more reaches a disk.
cut_and_crash() {
	local n stopping
	for n in "${!where[@]}"; do cut_host "$n"; done
	dstctl volume stop v --force 3>&- 4>&- &
	stopping=$!
	let_go
	wait $stopping
	for n in "${!where[@]}"; do heal_host "$n"; done
}
# patterns [MEGABYTES]: creates the files $old and $new, which differ in each sector
patterns() {
	old=$BATS_TEST_TMPDIR/old new=$BATS_TEST_TMPDIR/new
	defer rm -f "$old" "$new"
	numbered "$old" "${1:-8}"
	numbered "$new" "${1:-8}" 500
}
# write_apart FILE: causes a split brain: writes $new only to disk a, and FILE only to the remote disk b (at 6 MiB).
# v is stopped then.
write_apart() {
	put "$old" /dev/dst/v
	stop v
	recovered v /dev/a
	put "$new" /dev/dst/v
	stop v
	recovered v "dst://$far/b"
	put "$1" /dev/dst/v 6
	stop v
}
# eio COMMAND...: the command must fail with an I/O error
eio() {
	local message
	message=$("$@" 2>&1) && { echo "no error: $*"; return 1; }
	[[ $message == *"Input/output error"* ]] || { echo "$message"; return 1; }
}
reads() { dd if=/dev/dst/v of=/dev/null bs=4k count="${2:-1}" skip=$(($1 / 4096)) iflag=direct status=none; }
writes() { dd if=/dev/urandom of=/dev/dst/v bs=4k count="${2:-1}" seek=$(($1 / 4096)) oflag=direct conv=notrunc status=none; }

# without_b: creates a pair, and waits until its remote node is outdated
without_b() {
	pair 16 --grace 1
	unexport b
	retry 20 state_is 1 outdated
}
# local_pair SIZE [OPTION...]: creates mirror v over the local disks a and b, and waits until no region is dirty
local_pair() {
	local size=$1
	shift
	policies mirror
	disk a "$size" > /dev/null
	disk b "$size" > /dev/null
	volume v --policy mirror "$@" /dev/a /dev/b
	quiet v
}
# within SECONDS COMMAND...: the command, which may be a function, must succeed in that time
within() {
	local begin=$SECONDS
	"${@:2}" || return
	[ $((SECONDS - begin)) -le "$1" ] || { echo "${*:2} took $((SECONDS - begin)) s"; return 1; }
}
# write_within SECONDS MIB: writes a block at this offset of v
write_within() {
	local begin=$SECONDS
	dd if=/dev/zero of=/dev/dst/v bs=4k count=1 seek=$(($2 * 256)) oflag=direct status=none
	[ $((SECONDS - begin)) -lt "$1" ] || { echo "the write took $((SECONDS - begin)) s"; return 1; }
}
# filled_mirror [OPTION...]: creates mirror v over the disks a and b, and writes data to it
filled_mirror() {
	policies mirror
	disk a 32 > /dev/null
	disk b 32 > /dev/null
	volume v --policy mirror "$@" /dev/a /dev/b
	numbered "$BATS_TEST_TMPDIR/data" 4
	put "$BATS_TEST_TMPDIR/data" /dev/dst/v
}
# intact: v still has the data of filled_mirror
intact() { got "$BATS_TEST_TMPDIR/data" /dev/dst/v; }
# status_says REGEX: a line of `dstctl status v` must match
status_says() { dstctl status v | grep -E "$1" > /dev/null || { dstctl status v; return 1; }; }

# ---- events

# listen DEVICE: starts to record events. DEVICE must not be in use.
# told INDEX STATE [REGEX]: true if an event said that node INDEX changed to STATE, with a reason that matches REGEX
listen() {
	_events=$BATS_TEST_TMPDIR/events _listened=$1
	: > "$_events"
	background dstctl events --json >> "$_events"
	retry 10 _listens
}
# The recorder is ready when it has recorded the events of a temporary export.
_listens() { exported listens "$_listened" && dstctl export remove --force listens && [ -s "$_events" ]; }
told() {
	jq -r "select(.kind == \"node\" and .node == $1 and .new == \"$2\").reason" "$_events" > "$BATS_TEST_TMPDIR/told"
	grep -qE "${3-}" "$BATS_TEST_TMPDIR/told"
}
# changes INDEX: prints all state changes of that node, for example "in-sync>outdated outdated>syncing"
changes() { jq -r "select(.kind == \"node\" and .node == $1) | \"\(.old)>\(.new)\"" "$_events" | paste -sd ' '; }
changes_are() { [ "$(changes "$1")" = "$2" ] || { echo "changes of node $1: $(changes "$1")"; return 1; }; }
forget() { : > "$_events"; }
