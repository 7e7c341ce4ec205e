#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A user without privileges tries to get in the way of DST.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/members
load ../lib/peers
load ../lib/served

nobody=(setpriv --reuid 65534 --regid 65534 --clear-groups)

@test "a user can open no file that dstctl or a script locks" {
	local file locked
	traced() { strace -f -y -A -o "$BATS_TEST_TMPDIR/calls" -e trace=flock,fcntl "$@"; }
	policies linear
	volume v --policy linear "$(disk a 8)"
	defer rm -f /etc/dst/config.json
	dstctl config save
	traced dstctl volume set v --grace 7
	defer dstctl export remove e
	traced dstctl export add e "$(disk b 8)" --listen 127.0.0.1
	traced dstctl export show e
	traced dstctl volume links
	run traced dstctl pool add /dev/b
	traced /usr/lib/dst/lvm stop v
	run traced /usr/lib/dst/backup v "$BATS_TEST_TMPDIR"
	locked=$(sed -nE '/flock|SETLK/s/^[^<]*<(\/[^>]*)>.*/\1/p' "$BATS_TEST_TMPDIR/calls" | sort -u)
	for file in $locked; do
		refused 'Permission denied' "${nobody[@]}" cat "$file"
	done
	equal locks "$(xargs <<< "${locked//\/run\//}")" \
		"dst-backup-v.lock dst-links.lock dst-lvm.lock dst-pool/config dst-pool/pool dst-pool/volume-v dstctl.lock"
}

@test "a user can't lock a file that dst-serve has served" {
	files
	truncate -s 4M "$files/f"
	"${nobody[@]}" flock -n "$files/f" true
	serving f f "$files/f" --listen 127.0.0.1
	refused 'Permission denied' "${nobody[@]}" cat "$files/f"
}
