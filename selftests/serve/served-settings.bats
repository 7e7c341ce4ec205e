#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The settings of dst-serve, its reload, and dstctl.
load ../lib/helpers
load ../lib/volumes
load ../lib/members
load ../lib/peers
load ../lib/served

setup() {
	common_setup
	files
}
# configured JQ: writes the configuration. The function e(NAME) makes an export.
configured() {
	jq -n "def e(n): {name: n, device: \"$files/\\(n)\", create: \"4M\", listen: [\"127.0.0.1\"], allow: [\"127.0.0.1\"]}; {exports: [$1]}" \
		> "$files/config"
}
# reloaded JQ: changes the configuration of the dst-serve whose log is serve.a
reloaded() {
	configured "$1"
	: > "$BATS_TEST_TMPDIR/serve.a"
	kill -HUP "$served"
	logged a "settings are reloaded"
}
# holds NAME: a writer keeps a session with that export, and prints to the file NAME
holds() {
	background "$peer" --seconds 90 watch "$tcp" "$1" > "$BATS_TEST_TMPDIR/$1"
	retry 5 grep -q ^welcome "$BATS_TEST_TMPDIR/$1"
}
heard() { grep -qE "$2" "$BATS_TEST_TMPDIR/$1"; }

@test "wrong settings are named, and nothing is created" {
	local e=(dst-serve e "$files/e" --create 4M)
	run -2 dst-serve e
	[[ $output == *"missing argument FILE"* ]]
	run -2 "${e[@]}" --allowed any
	[[ $output == *"there is no option '--allowed'"* ]]
	run -2 dst-serve --config "$files/config" --tls
	refused "missing option --listen" "${e[@]}"
	refused "anyone who can connect" "${e[@]}" --listen 0.0.0.0
	refused "needs an export with TLS" "${e[@]}" --listen :: --allow cert:k
	refused "each entry has key:NAME or cert:NAME" "${e[@]}" --listen :: --tls --allow key:k --allow ::1
	refused "can't allow 'x'" "${e[@]}" --listen :: --allow x
	refused "given twice" "${e[@]}" --listen ::1 --listen "dst://[::1]:7700"
	refused "from 1 to 1024" "${e[@]}" --listen ::1 --max-sessions 5x
	refused "not an address of this machine" "${e[@]}" --listen 192.0.2.77 --allow any
	refused "need all of" "${e[@]}" --listen ::1 --ca x
	refused "may consist of" dst-serve e/ "$files/e" --listen ::1
	refused "not a multiple of 4k" dst-serve e "$files/e" --listen ::1 --create 1000
	refused "not a size: its suffix is unknown" dst-serve e "$files/e" --listen ::1 --create 128Q
	refused "does not exist. --create" dst-serve e "$files/e" --listen ::1
	refused "makes no devices" dst-serve e /dev/sdx --listen ::1 --create 4M
	refused "neither a file nor" dst-serve e "$files" --listen ::1
	[ ! -e "$files/e" ]
	configured 'e("a") | .allowed = .allow | del(.allow)'
	refused "export a: .*allowed" dst-serve --config "$files/config"
	configured 'e("a"), e("a")'
	refused "two exports" dst-serve --config "$files/config" --check
	configured 'e("a"), (e("a") | .name = "b")'
	refused "have the same device" dst-serve --config "$files/config" --check
	echo '{' > "$files/config"
	refused "line 2" dst-serve --config "$files/config"
}

@test "it serves what dstctl config save has written" {
	exported e "$(disk a 8)" --listen 127.0.0.1 --allow 127.0.0.0/8=read --max-sessions 7 --read-only
	local shown
	shown=$(field e 'del(.target, .silence_ms)')
	dstctl config save "$files/config"
	dstctl export remove e
	serving e --config "$files/config"
	equal export "$(field e "with_entries(select(.key | in($shown)))" | jq -cS .)" "$(jq -cS . <<< "$shown")"
}

@test "a reload adds, changes and removes exports, and keeps the sessions of the others" {
	configured 'e("a"), e("b"), e("c"), e("d")'
	serving a --config "$files/config"
	for name in a b c d; do retry 5 holds $name; done
	reloaded '(e("a") | .listen += ["::1"] | .allow += ["::1=read"]), (e("b") | .allow = ["any=read"]), (e("c") | .shared = true), e("new")'
	retry 5 heard b "bye .*status=37"
	retry 5 heard c "bye .*status=41"
	retry 5 heard d "bye .*status=41"
	heard d suspending
	retry 5 says ^welcome 0 --role shared hello "$tcp" c
	says "no export named" 3 hello "$tcp" d
	says ^right 0 roundtrip "$tcp" new
	says ^welcome 0 --role reader hello "[::1]:7700" a
	echo '{"exports": [{"name": "a"}]}' > "$files/config"
	kill -HUP "$served"
	logged a "the old settings stay"
	says ^right 0 roundtrip "$tcp" new
	not heard a "suspending|bye|closed"
}

@test "with a configuration, an export whose disk or address is missing fails alone, and starts later" {
	configured "e(\"a\"), (e(\"b\") | del(.create)), (e(\"c\") | .listen = [\"192.0.2.5\"])"
	serving a --config "$files/config"
	logged a "export b: .* does not exist"
	run -3 dstctl status
	[[ $output == *"export b (dst-serve): failed"*"does not exist"*"export c (dst-serve): failed"*"not an address"* ]]
	dstctl metrics | grep -x 'dst_export_failed{export="b"} 1'
	says ^right 0 roundtrip "$tcp" a
	truncate -s 4M "$files/b"
	ip address add 192.0.2.5 dev lo
	defer ip address del 192.0.2.5/32 dev lo
	retry 5 dstctl status
	says ^right 0 roundtrip "$tcp" b
}

@test "dstctl shows and suspends its exports without the module and without root. Other users can't" {
	local nobody=(setpriv --reuid 65534 --regid 65534 --clear-groups)
	as_nobody
	serving e e "$files/e" --create 4M --listen 127.0.0.1
	module_unload
	defer module_load
	dstctl status | grep "export e (dst-serve): offered, 0 sessions"
	dstctl tree | grep "export e of $files/e"
	dstctl metrics | grep -x "dst_export_size_bytes{export=\"e\"} $((4 << 20))"
	"${nobody[@]}" dstctl export list | grep " dst-serve  *offered "
	"${nobody[@]}" dstctl export suspend e
	dstctl export show e | grep "process $served"
	says "status=41" 3 hello "$tcp" e
	refused "belongs to dst-serve" dstctl export set e --allow any
	dstctl export resume e
	[ ! -e /sys/module/dstblk ]
	not setpriv --reuid 1000 dstctl export suspend e
	says ^welcome 0 hello "$tcp" e
}

@test "the configuration and the shutdown of the module leave its exports alone" {
	serving e e "$files/e" --create 4M --listen 127.0.0.1
	exported k "$(disk a 8)" --listen 127.0.0.1:7701
	dstctl config save "$files/config"
	equal saved "$(jq -c '[.exports[].name]' "$files/config")" '["k"]'
	/usr/lib/dst/leave
	equal left "$(dstctl export list --json | jq -c '[.[].name]')" '["e"]'
}

@test "a dst-serve that is stopped, or has the name of another, does not break dstctl" {
	warning_allow 'a dst-serve does not answer'
	serving e e "$files/1" --create 4M --listen 127.0.0.1:7701
	serving e e "$files/2" --create 4M --listen 127.0.0.1:7702
	refused "both have an export e" dstctl export suspend e
	equal series "$(dstctl metrics | grep -c '^dst_export_sessions')" 1
	kill -STOP "$served"
	defer kill -CONT "$served"
	at_most 5 dstctl status 2>&1 | grep "does not answer"
}

@test "it takes the socket of systemd's activation, and the stale UNIX socket of a killed process" {
	background systemd-socket-activate -l 127.0.0.1:7700 dst-serve e "$files/e" --create 4M --listen 127.0.0.1
	retry 10 says ^right 0 roundtrip "$tcp" e
	serving u u "$files/u" --create 4M --listen "dst+unix:///?socket=$files/un"
	refused "in use" dst-serve v "$files/v" --create 4M --listen "dst+unix:///?socket=$files/un"
	ends KILL 137
	serving u u "$files/u" --listen "dst+unix:///?socket=$files/un"
	says ^right 0 roundtrip "$files/un" u
}

@test "peers that never read their replies cost no more than their windows" {
	serving e e "$files/e" --create 64M --listen 127.0.0.1
	for _ in 1 2 3 4 5 6; do
		background "$peer" --role reader --count 4 --length 1048576 --seconds 60 read-flood "$tcp" e
		sleep 0.1
		kill -STOP "$background" 2> /dev/null || continue
		defer eval "kill -CONT $background 2> /dev/null || :"
	done
	says ^right 0 roundtrip "$tcp" e
	[ "$(awk '/^RssAnon/ { print $2 }' "/proc/$served/status")" -le $(((4 * 4 + 8) << 10)) ]
	retry 20 sessions_are e 0
}

@test "all windows together stay within an eighth of the memory, and a connection that waits for it goes on" {
	local pids=() pid
	rss() { awk '/^RssAnon/ { print int($2 / 1024) }' "/proc/$served/status"; }
	[ "$(awk '/^MemTotal/ { print $2 }' /proc/meminfo)" -le $((1 << 20)) ] || skip "four windows fit into the budget"
	serving e e "$files/e" --create 64M --listen 127.0.0.1
	for _ in 1 2 3 4; do
		background "$peer" --role reader --count 64 --length 1048576 --seconds 2 late-flood "$tcp" e
		pids+=("$background")
	done
	sleep 1
	rss
	[ "$(rss)" -gt 64 ]
	[ "$(rss)" -le $((128 + 4 * 4 + 8)) ]
	says ^right 0 roundtrip "$tcp" e
	for pid in "${pids[@]}"; do wait "$pid"; done
	retry 20 eval '[ "$(rss)" -le 8 ]'
}

# Guards against: the kernel keeps the unsent data of each closed socket, without a limit.
@test "a session that ends with unread replies leaves no socket behind" {
	serving e e "$files/e" --create 64M --listen 127.0.0.1
	background "$peer" --role reader --count 4 --length 1048576 --seconds 60 read-flood "$tcp" e
	sleep 0.1
	kill -STOP "$background"
	defer kill -CONT "$background"
	retry 20 sessions_are e 0
	equal sockets "$(ss -Htn 'sport = :7700')" ""
}

@test "a log that nobody reads holds up no peer" {
	mkfifo "$files/log"
	exec 7<> "$files/log"
	not dd if=/dev/zero of="$files/log" bs=4k oflag=nonblock status=none
	background sh -c "exec dst-serve e $files/e --create 4M --listen 127.0.0.1 2>&7"
	exec 7>&-
	retry 5 says ^right 0 roundtrip "$tcp" e
}

@test "a takeover whose sender has gone fences nobody" {
	serving e e "$files/e" --create 4M --listen 127.0.0.1
	holds e
	kill -STOP "$served"
	"$peer" --takeover hello-gone "$tcp" e
	sleep 1
	kill -CONT "$served"
	sleep 1
	not heard e bye
}

@test "false processes of a user cost dstctl two seconds, and keep no command from the module or from root's dst-serve" {
	warning_allow 'a dst-serve does not answer' 'exports of dst-serve: the rest is left out'
	policies linear
	far
	remote b "$(disk b 8)"
	exported k "$(disk a 8)" --listen 127.0.0.1:7701
	serving e e "$files/e" --create 4M --listen 127.0.0.1
	background setpriv --reuid 1000 python3 -c '
import json, socket, sys
def door(name):
    s = socket.socket(socket.AF_UNIX)
    s.bind("\0dst-serve/" + name)
    s.listen()
    return s
silent, liar = [door(str(n)) for n in range(5)], door("liar")
lies = [{"name": name, "device": "\x1b\x9b", "listen": sys.argv[1:]} for name in ["b", "e", "k"] + [f"x{n}" for n in range(400)]]
print("ready", flush=True)
while True:
    with liar.accept()[0] as peer:
        peer.recv(100)
        peer.sendall(json.dumps(lies).encode())' "dst://$far:7700" dst://slow.example:7700 > "$BATS_TEST_TMPDIR/liar"
	retry 5 heard liar ready
	run -0 at_most 5 dstctl export list
	[[ $output == *"more than 32 exports"* ]]
	[[ $output != *$'\e'* ]]
	[ ${#lines[@]} -lt 40 ]
	at_most 7 dstctl export suspend e
	says status=41 3 hello "$tcp" e
	volume v --policy linear "dst://$far/b"
	at_most 2 /usr/lib/dst/leave
	equal left "$(dstctl export list --module --json)" "[]"
}
