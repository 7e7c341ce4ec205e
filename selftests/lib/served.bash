# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Functions for tests of dst-serve, on top of volumes.bash and members.bash: `load ../lib/served`.
# shellcheck disable=SC2034,SC2154 # used or set by the tests and other helpers

# files: creates the folder $files, which each user can write. It is in memory.
files() {
	files=/run/served
	mkdir -p $files
	mount -t tmpfs -o "size=${1:-128M}" served $files
	defer umount $files
}
# as_nobody: dst-serve runs as the user nobody from now on
as_nobody() { serve_with=(setpriv --reuid 65534 --regid 65534 --clear-groups); }
# serves NAME FILE [OPTION...]: a dst-serve on host far offers FILE. Sets $served to its pid.
serves() { ns=far serving "$1" "$@" --listen "$far${port:+:$port}" --allow any; }
# logged NAME REGEX: waits until the log of that dst-serve has such a line
logged() { retry 10 grep -qE "$2" "$BATS_TEST_TMPDIR/serve.$1" || { cat "$BATS_TEST_TMPDIR/serve.$1"; return 1; }; }
# ends SIGNAL [STATUS]: sends the signal to the last dst-serve, which must end with that status
ends() {
	local status=0
	kill "-$1" "$served"
	wait "$served" 2> /dev/null || status=$?
	equal "exit status" $status "${2:-0}"
}
# field NAME JQ: prints a part of what dstctl shows of that export
field() { dst export show "$1" --json | jq -cr "$2"; }

# served_pair FILE [OPTION...]: v is a mirror of the local disk a, and of FILE at a dst-serve with these options
served_pair() {
	policies mirror
	serves b "$@"
	volume v --policy mirror "$(disk a 16)" "dst://$far/b"
	in_sync v
}
# same_as_a FILE: stops v. Its data must be the same in FILE as on disk a.
same_as_a() { stop v && dd if=/dev/a bs=1M iflag=direct status=none | cmp -i 1M -n $((15 << 20)) - "$1"; }
