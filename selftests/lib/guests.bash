# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# What a guest does to its disk v, on top of machines.bash.

declare -gA _guests

# opens MACHINE: a guest there keeps the device open. closes MACHINE: it ends
opens() {
	background sh -c "exec sleep 1d < $(device "$1")"
	# shellcheck disable=SC2154 # helpers.bash sets it
	_guests[$1]=$background
	retry 5 _is_open "$1"
}
_is_open() { on "$1" volume show v --json | jq -e '.open > 0' > /dev/null; }
closes() { kill_wait "${_guests[$1]}"; }

_mark() { printf "%4096s" "$1"; }
# write_mark MACHINE NUMBER [BLOCK]: writes the number, without a flush. has_mark MACHINE NUMBER [BLOCK]: reads it
write_mark() { _mark "$2" | dd of="$(device "$1")" bs=4k seek="${3:-0}" iflag=fullblock oflag=direct conv=nocreat status=none; }
has_mark() { dd if="$(device "$1")" bs=4k skip="${3:-0}" count=1 iflag=direct status=none | cmp - <(_mark "$2"); }
cannot_write() { [[ $(write_mark "$1" wrong 2>&1) == *"Input/output error"* ]]; }
