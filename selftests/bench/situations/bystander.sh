# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# Two copies are spread over 16 remote disks, 0.2 ms away. One disk takes 50 ms for each write, and later its machine dies. A program
# writes once a second, only to extents of which that disk has no copy. Each figure is the longest of 16 writes.
# systems: dst
wire 200 10
nodes=()
for n in {0..15}; do disk "d$n" 20 cache_size=1; done
pace d15 0 0
for name in /dev/d{0..14} /dev/mapper/d15; do exported "$name"; nodes+=("$url"); done
create_unwritten spread --size 96M "${nodes[@]}"
mapfile -t others < <(for n in {0..79}; do dstctl map v $((n << 11)) --json; done | jq -s 'to_entries[] | select(all(.value.legs[]; .node != 15)).key')
# writes FIRST [STEP...]: writes to 16 of these extents
writes() { timed "$dev" 16 write "at=${others[*]:$1:16}" "${@:2}"; }
# measure STATE FIRST COMMAND...
measure() {
	sleep 10
	"${@:3}"
	{ sleep 0.5 && writes "$2" pause=1000 && figure "$1: an unwritten extent" "$most" us '<=' 10000; } &
	writes 0 pause=1000
	figure "$1: an idle region" "$most" us '<=' 2000
	wait $!
}
dies() { far nft -f - <<< "table inet t { chain in { type filter hook input priority 0; tcp dport $port drop; }; }"; }
writes 0
measure healthy 16 true
measure "one disk is slow" 32 pace d15 0 50
pace d15 0 0
measure "one machine dies" 48 dies
