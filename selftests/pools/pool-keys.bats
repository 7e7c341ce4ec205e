#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Keys, as docs/user/keys.md describes them. Each machine has its own files, and the real sshd.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=600

secret_on() { inside "$1" cat "/etc/dst/keys/$2"; }
# reads MACHINE ADDRESS: it can open that export
reads() { on "$1" volume create peek --raw --read-only "$2" && on "$1" volume stop peek; }
# reinstall MACHINE...: they lose power, their /etc/dst, and the keys of their module
reinstall() {
	local m
	for m; do inside "$m" sh -c 'rm -r /etc/dst/*'; done
	crash "$@"
}

# bats test_tags=slow
@test "a pool admits only the key of each volume, also where two groups of pools meet" {
	pools a b w c
	inside a strace -f -qq -s 999 -e trace=execve -o "$BATS_TEST_TMPDIR/commands" \
		dstctl volume create v --size 20M --on a,b --witness-on w --failover 10
	key=$(key_of a) address=dst://${ip[b]}/$(copy_of b)
	fill a
	on c volume create other --size 8M --on c,b
	refused 'requires a key' reads c "$address"
	refused "the key $key is not loaded on this machine" reads c "$address?key=$key"
	refused 'not in the allow-list' reads c "$address?key=$(key_of c)"
	refused 'Permission denied' inside w setpriv --reuid 65534 --clear-groups --regid 65534 cat "/etc/dst/keys/$key"
	on a pool show --json > "$BATS_TEST_TMPDIR/shown"
	not grep -q "$(secret_on a "$key")" "$BATS_TEST_TMPDIR"/{commands,shown} <(head -c 32M "${pv[a]}")
	on w node replace v 1 --on c
	isolate a
	becomes c primary
	intact c
}

# bats test_tags=slow
@test "a secret is replaced while the volume runs, also after an interruption at each step" {
	pools a b w c
	pair
	key=$(key_of a) address="dst://${ip[b]}/$(copy_of b)?key=$(key_of a)"
	on a key copy "$key" --to c
	on c volume create peek --raw --read-only "$address"
	refused "${ip[c]} uses the key" on a key replace "$key"
	on c volume stop peek
	# This ssh ends the agent of b before it gets step $STEP.
	cat > "$BATS_TEST_TMPDIR/ssh" <<-'S'
	[ "$1" = b ] || exec ssh "$@"
	exec ssh "$@" < <(exec 2>&-; while read -r line; do [[ $line != *'"set"'* ]] || ((--STEP)) || exit; echo "$line"; done)
	S
	for step in 1 2 3; do
		STEP=$step DST_SSH="bash $BATS_TEST_TMPDIR/ssh" refused 'lost the connection to b' on w key replace "$key"
		reads w "$address"
		reads b "${address/${ip[b]}/${ip[a]}}"
	done
	on w key replace "$key"
	for _ in {1..8}; do
		fill a
		ns=a not node_is v 1 state outdated
		sleep 1
	done
	has_role a primary
	all_well a b w
	equal lines "$(for m in a b w; do secret_on $m "$key"; done | sort -u | wc -l)" 1
	refused "the key $key of ${ip[c]} differs from that of ${ip[b]}.*key replace" reads c "$address"
	refused "differs from that of.*key replace" on c volume attach v "$address"
	refused "key replace $key --on a,c" on a node add v --on c
	on a key replace "$key" --on a,c
	on a node add v --on c
}

# bats test_tags=slow
@test "a machine that has missed a new secret is named in the status, whose command lets it in" {
	warning_allow 'is locked out'
	pools a b w
	pair
	key=$(key_of a)
	inside b truncate -s 0 "/etc/dst/keys/$key"
	tells b "the file of the key $key is missing, damaged"
	DST_SSH=false refused "reaches all with ssh$" on b key replace "$key" --force
	on a key replace "$key"
	sleep 5
	all_well a b w
	isolate b
	refused "can't reach b" on a key replace "$key"
	on a key replace "$key" --force
	fill a
	reconnect b
	sleep 40
	tells a "of ${ip[a]} differs from that of ${ip[b]}.*dstctl key replace $key"
	tells b "dstctl key replace $key"
	on b key replace "$key"
	all_well a b w
}

# bats test_tags=slow
@test "the volumes return after one system was installed anew, and after all were" {
	pools a b w
	pair --prefer
	fill a
	key=$(key_of a)
	reinstall w
	DST_SSH=false refused "the key $key is missing" pool w
	tells w "the file of the key $key is missing"
	pool w
	restore w
	all_well a b w
	reinstall a b w
	for m in b w a; do pool $m; done
	DST_SSH=false restore a b w
	becomes a primary
	all_well a b w
	intact a
}

@test "the agent hands over only the keys of pools" {
	pools a
	on a key create backup
	run -0 on a pool serve <<< '{"run": ["copy", "create", "x", "--uuid=0123456789abcdef0123456789abcdef", "--size=8M", "--tag=key=backup"]}'
	[[ $output == *"backup is not a key of this pool"* ]]
	on a copy create x --uuid 0123456789abcdef0123456789abcdef --size 8M --tag key=backup
	for request in '"backup", "read": true' '"../pool.json", "read": true' "\"new\", \"set\": [\"$(printf %064d 1)\"]"; do
		equal status "$(on a pool serve <<< "{\"key\": $request}" | jq -s 'last.status')" 1
	done
}

@test "a volume that is assembled without the name of its key trusts no export in that place" {
	hosts a b
	on a key create storage
	on a key copy storage --to b
	on a volume create v --policy mirror "${pv[a]}" "$(at b)?key=storage"
	on a volume stop v
	refused 'needs a key.*--key NAME' on a volume assemble v "${pv[a]}"
	on a volume assemble v "${pv[a]}" --key storage
	all_well a
}

@test "a superblock does not lead past the key of an export of the same machine" {
	hosts a
	on a volume create v --policy mirror "${pv[a]}" export:a
	on a volume stop v
	on a key create private
	on a export set a --allow key:private
	refused 'requires a key' on a volume assemble v "${pv[a]}"
	on a volume assemble v "${pv[a]}" export:a
}

@test "a pair on whole disks gets a key while it runs, and fails over with it" {
	hosts a b w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10
	on b volume attach v
	on a key create storage
	on a key copy storage --to b,w
	for m in a b w; do on $m export set $m --allow key:storage --allow 10.9.0.0/24; done
	refused 'uses the export' on w export set w --allow key:storage
	for node in 1:b 2:w; do
		on a node suspend v "${node%:*}"
		on a node replace v "${node%:*}" "$(at "${node#*:}")?key=storage"
		on a volume wait v --until in-sync
	done
	on b volume stop v
	on b volume attach v
	all_well a b
	for m in a b w; do on $m export set $m --allow key:storage; done
	refused 'Add that machine to --on' on a key replace storage --on b
	on a key replace storage --on b,w
	sleep 5
	for m in a b; do
		all_well a b
		on $m volume demote v
	done
	all_well a b
}
