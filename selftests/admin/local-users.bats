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

@test "the error names the process that holds a port" {
	local a named address
	files
	a=$(disk a 32)
	dstctl export add e "$a" --listen 127.0.0.1
	dstctl config save "$files/config"
	dstctl export remove e
	background socat TCP-LISTEN:7700,bind=127.0.0.2 /dev/null
	background "${nobody[@]}" python3 -c 'import os, time; from socket import *
open("/proc/self/comm", "w").write("evil\x1b\n")
held = create_server(("127.0.0.1", 7700)), create_server(("::", 7701), family=AF_INET6, dualstack_ipv6=True), socket(), socket(AF_UNIX)
held[2].bind(("0.0.0.0", 7702)); held[3].bind("/run/served/socket")
print(os.getpid(), file=open("/run/served/pid", "w"), flush=True); time.sleep(600)'
	retry 20 test -s "$files/pid"
	named="in use.* Process $(< "$files/pid") \(evil\?\?\) of user nobody holds it"
	for address in dst://127.0.0.1:770{0,1,2} "dst+unix:///?socket=$files/socket"; do
		refused "$named" dstctl export add e "$a" --listen dst://127.0.0.1:7703 --listen "$address"
	done
	refused "$named" dstctl pool create "$a" --listen 127.0.0.1 --allow any
	run -1 dstctl config restore "$files/config"
	[[ $output =~ $named ]]
	refused "$named" dst-serve e "$a" --listen 127.0.0.1
	refused 'A process of user nobody holds it' setpriv --reuid 1 dst-serve e "$files/e" --create 4M --listen 127.0.0.1
}
