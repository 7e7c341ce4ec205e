#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# TLS with the real tlshd, and MPTCP. The kernel for virtual time has neither.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/protocol
load ../lib/guide

# service HOST: starts tlshd on that host. Unless there is a file HOST.conf, its certificate is the file HOST.pem, which it reads
# for each handshake.
service() {
	requires command tlshd
	modprobe -a nvme-keyring tls
	local folder=$BATS_TEST_TMPDIR side enter=()
	[ -e "$folder/$1.conf" ] || for side in client server; do
		printf '%s\n' "[authenticate.$side]" "x509.truststore=$folder/ca.pem" "x509.certificate=$folder/$1.pem" "x509.private_key=$folder/key"
	done > "$folder/$1.conf"
	[ "$1" = init ] || enter=(nsenter --net="/run/netns/$1")
	background "${enter[@]}" tlshd -s -c "$folder/$1.conf"
	# It is ready when it has joined a group of generic netlink.
	retry 20 awk '$2 == 16 && $4 != "00000000" { ok = 1 } END { exit !ok }' "/proc/$background/net/netlink"
}
# identity NAME: prints the name that the key test-NAME has in TLS and in the keyring
identity() { dstctl key load --json | jq -r ".[] | select(.name == \"test-$1\") | \"dst:\(.name):\(.checksum):\""; }
# encrypted HOST: its connections to exports have TLS records
encrypted() { in_ns "$1" ss -tiH state established "dport = :7700" | grep -q "tcp-ulp-tls version: 1.3 .* rxconf: sw txconf: sw"; }
# protected HOW: the link of the volume v has that encryption
protected() { node_is v 0 encryption "$1" && encrypted init; }
far_field() { ns=far dst export show e --json | jq -r ".$1"; }
# denied REGEX ADDRESS: a volume over that node must be refused, and both ends must say why
denied() {
	local before
	before=$(far_field denied)
	refused "$1" dstctl volume create v --policy linear "$2"
	_denied() { [[ $(far_field "denied as \$n | select(\$n > $before).last_denied") =~ $1 ]]; }
	retry 10 _denied "$1" || { far_field last_denied; return 1; }
}

# bats test_tags=quick
@test "pre-shared keys: each mistake is named; data is encrypted; new keys and reconnects need nobody" {
	policies linear
	far
	local node=dst+tls://$far/e session fake
	key a
	key ab
	key r
	ns=far exported e "$(disk a 16)" --listen "$far" --tls --allow "key:test-a@$(address init far)" --allow key:test-r=read \
		--allow key:test-ab@192.0.2.1
	denied "requires a key" "dst://$far/e"
	denied "on the target, tlshd does not run" "$node?key=test-a"
	service far
	refused "on this machine, tlshd does not run" dstctl volume create v --policy linear "$node?key=test-a"
	service init
	refused "the key none is not loaded on this machine" dstctl volume create v --policy linear "$node?key=none"
	denied "key:test-ab is not in the allow-list" "$node?key=test-ab"
	denied "lets key:test-r read, but not write" "$node?key=test-r"
	# Both ends share the keyring here. This changes only the initiator's copy of the key.
	keyctl session - sh -c "keyctl link %:.nvme @s; head -c 32 /dev/zero | keyctl padd user $(identity a) %:.nvme" > /dev/null
	denied "the key is not loaded on both machines, or differs" "$node?key=test-a"
	dstctl key load

	volume v --policy linear --connections 1 "$node?key=test-a"
	equal where "$(node_field v 0 where)" "dst+tls://$far:7700/e?key=test-a"
	equal peer "$(far_field 'sessions[0].peer_name')" key:test-a
	encrypted init
	reconnected() { [[ $(far_field 'sessions[0].id') != @($session|null) ]]; }
	session=$(far_field 'sessions[0].id')
	defer eval "echo $(< /sys/kernel/debug/dst/rekey_bytes) > /sys/kernel/debug/dst/rekey_bytes"
	echo $((3 << 20)) > /sys/kernel/debug/dst/rekey_bytes
	verified /dev/dst/v 1 4
	retry 20 reconnected
	echo $((1 << 30)) > /sys/kernel/debug/dst/rekey_bytes
	in_sync v
	session=$(far_field 'sessions[0].id')
	rm /etc/dst/keys/test-a
	fake=$(python3 -S "$BATS_TEST_DIRNAME/../tools/fakering.py")
	defer keyctl invalidate "$fake"
	key a
	equal "keys in a user's fake keyring" "$(keyctl rlist "$fake")" ""
	ns=far dst key load
	retry 20 reconnected
	writes 0
}

@test "the target follows the protocol's rules for TLS" {
	cd "$BATS_TEST_TMPDIR"
	key a
	certificate ca
	certificate init target.example
	certificate peer peer.example
	service init
	exported e "$(disk a 8)" --tls --allow key:test-a --allow cert:peer.example
	exported other "$(disk b 8)" --allow key:test-a
	conforms 127.0.0.1 e --only T8,T9,T10,T61,T62,T63,T65,T71,T73 --tls --key /etc/dst/keys/test-a --other-export other \
		--certificate peer.pem --private-key key
}

@test "the records of this kernel follow the protocol's rules" {
	key a
	exported e "$(disk a 8)" --allow key:test-a
	conforms 127.0.0.1 e --only T76,T77 --key /etc/dst/keys/test-a
}

# Protocol: I31
@test "a forged ETLS does not lead to a session with TLS" {
	key a
	service init
	exported e "$(disk a 8)" --allow key:test-a,nat
	meddling reject-47
	refused "has not asked for TLS" dstctl volume create v --raw "dst://127.0.0.1:7701/e?key=test-a"
}

@test "a container gets only the derived key from the keyring, and that opens no export" {
	local ring stolen
	key a
	service init
	exported e "$(disk a 8)" --tls --allow key:test-a
	ring=$(awk '$8 == "keyring" && $9 == ".nvme:" { print "0x" $1 }' /proc/keys)
	# shellcheck disable=SC2016 # for the inner shell
	stolen=$(unshare --mount --pid --net --ipc --fork setpriv --bounding-set -all --inh-caps -all --no-new-privs keyctl session - \
		sh -c 'keyctl link $0 @s; for key in $(keyctl rlist $0); do keyctl pipe $key | basenc --base16; done' "$ring" 2> /dev/null | sort -u)
	equal "all that it can read" "$stolen" "$(printf psk | openssl mac -digest SHA256 -macopt "hexkey:$(< /etc/dst/keys/test-a)" HMAC)"
	# T8 tries that value in TLS without a proof, and as the secret of a proof.
	conforms 127.0.0.1 e --only T8 --tls --key /etc/dst/keys/test-a
	netns thief
	link init thief
	exported plain "$(disk b 8)" --listen "$(address init thief)" --allow key:test-a
	echo "$stolen" > /etc/dst/keys/test-a
	ns=thief dst key load
	ns=thief refused "the key test-a of .* differs" dst volume create v --raw "dst://$(address init thief)/plain?key=test-a"
}

# switches_tls NODE COMMAND...: the command turns TLS on and off for the export of that node, while the volume v writes
switches_tls() {
	policies linear
	volume v --policy linear --same-machine --connections 1 "$1?key=test-a"
	refused "tlshd does not run" "${@:2}" --tls
	service init
	history_start /dev/dst/v --size 1M
	protected on
	"${@:2}" --tls
	retry 20 protected tls
	history_goes_on 20
	# A connection keeps its TLS. The next one has the encryption of DST.
	"${@:2}" --no-tls
	kill_connections init 7700
	writes $((2 << 20))
	protected on
	history_stop
	history_check
}

@test "TLS is turned on and off for an export while its volume writes" {
	key a
	exported e "$(disk a 8)" --allow key:test-a
	switches_tls dst://127.0.0.1/e dstctl export set e --allow key:test-a
}

@test "TLS is turned on and off for a pool while its volume writes" {
	local create
	export LVM_SUPPRESS_FD_WARNINGS=1
	modprobe dm-thin-pool
	defer sysctl -q "kernel.hostname=$HOSTNAME"
	hostname alpha
	key a
	create=(dstctl pool create "$(loop_disk pool 128M)" --listen 127.0.0.1)
	"${create[@]}" --key test-a
	defer dstctl pool remove
	dstctl copy create c --uuid 0b1e55ed-0000-4000-8000-000000000001 --size 8M
	defer dstctl copy remove c-0b1e55ed --accept-data-loss
	switches_tls dst://127.0.0.1/c-0b1e55ed "${create[@]}"
}

# The steps are those of "key replace". In each, one end is ahead of the other.
@test "a secret is replaced under TLS, and a reconnect works at each step" {
	local old new name
	secrets() { printf '%s\n' "${@:2}" > /etc/dst/keys/test-a && ns=$1 dst key load; }
	reconnects() { kill_connections init 7700 && writes 0 && protected tls; }
	far
	key a
	service far
	service init
	old=$(< /etc/dst/keys/test-a) new=$(openssl rand -hex 32) name=$(identity a)
	ns=far exported e "$(disk a 8)" --listen "$far" --tls --allow key:test-a
	volume v --raw --connections 1 "dst://$far/e?key=test-a"
	secrets far "$old" "$new"
	reconnects
	secrets init "$new" "$old"
	reconnects
	secrets far "$new"
	reconnects
	equal denied "$(far_field denied)" 0
	not keyctl session - sh -c "keyctl link %:.nvme @s; keyctl search @s psk $name"
}

# Guards against: TLS still reads a bounce buffer that the next write already uses.
@test "data digests work over TLS" {
	policies linear
	far
	key a
	service far
	service init
	ns=far exported e "$(disk a 16)" --listen "$far" --tls --allow key:test-a
	volume v --policy linear --data-digest --connections 1 "dst+tls://$far/e?key=test-a"
	verified /dev/dst/v 1 4
	equal "digest errors" "$(node_field v 0 digest_errors)" 0
}

@test "a standby finds the nodes, forwards and takes over with TLS. So does a raw volume connect" {
	warning_allow 'is shared'
	# shellcheck disable=SC2034 # used by machines.bash
	local tls=test-a m
	key a
	machines a b w
	for m in a b w; do service $m; done
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 30 --shared --connections 1
	ns=a in_sync v
	on b volume attach v --key test-a --connections 1
	all_well a b
	writes_on b
	on b volume promote v
	writes_on a
	all_well a b
	ns=w dst export show w --json | jq -e '[.sessions[].peer_name] | unique == ["key:test-a"]'
	ns=b exported r "$(disk r 8)" --listen "${ip[b]}" --tls --allow key:test-a
	ns=a volume r --raw "dst+tls://${ip[b]}/r?key=test-a" --connections 1
	verified "$(sysfs r | sed 's|/sys/block|/dev|')" 1 2
}

# Protocol: I3
@test "certificates: both ends are verified, and the allow-list has their names" {
	policies linear
	far
	local node=dst+tls://$far/e expired=(-not_before 20200101000000Z -not_after 20210101000000Z)
	certificate ca
	certificate far beta.example "${expired[@]}"
	certificate init gamma.example
	service far
	service init
	ns=far exported e "$(disk a 16)" --listen 0.0.0.0 --tls --allow cert:alpha.example
	denied "a certificate has expired" "$node?name=beta.example"
	certificate far beta.example
	denied "or has the wrong name" "$node?name=delta.example"
	denied "cert:gamma.example is not in the allow-list" "$node?name=beta.example"
	in_ns far python3 "$BATS_TEST_DIRNAME/../tools/starttls.py" anonymous
	[[ $(far_field last_denied) == "127.0.0.1: the peer must send exactly one certificate"* ]]
	certificate init alpha.example "${expired[@]}"
	denied "a certificate has expired" "$node?name=beta.example"
	env -C "$BATS_TEST_TMPDIR" openssl req -x509 -key key -subj /CN=alpha.example -out init.pem
	refused "not trusted" dstctl volume create v --policy linear "$node?name=beta.example"
	certificate init alpha.example
	volume v --policy linear --overwrite "$node?name=beta.example"
	writes 0 16
	stop v

	equal "data before TLS" "$(in_ns far python3 "$BATS_TEST_DIRNAME/../tools/starttls.py" inject)" refused
	run in_ns far python3 "$BATS_TEST_DIRNAME/../tools/starttls.py" fail 8
	if [ "$output" = late ]; then
		echo "# this machine is too slow to test the limit on failed handshakes" >&3
	else
		equal "a handshake after 8 that failed" "$output" refused
	fi
	background in_ns far python3 "$BATS_TEST_DIRNAME/../tools/starttls.py" stall 10 > "$BATS_TEST_TMPDIR/stalled"
	retry 20 test -s "$BATS_TEST_TMPDIR/stalled"
	equal "handshakes of one peer" "$(< "$BATS_TEST_TMPDIR/stalled")" 8
	unexport e
	wait "$background"
}

# code_of_step N: prints the code in that step of the guide to certificates
code_of_step() { sed -n "/^## With certificates/,\$ { /^$1\. /,/^$(($1 + 1))\. / s/^       //p }" "$BATS_TEST_DIRNAME/../build/$page"; }
on_machine() {
	local -A host=([alpha]=init [beta]=far)
	local command=${2/192.0.2.2/$far}
	in_ns "${host[$1]}" sh -c "${command/sdb/$1}"
}

@test "the guide makes certificates, and a mirror that uses them" {
	local page=howto-tls.md pair
	policies mirror
	far
	cd "$BATS_TEST_TMPDIR"
	code_of_step 1 | sh -e
	for pair in alpha:init beta:far; do
		disk "${pair%:*}" 8 > /dev/null
		code_of_step 2 | sed "s|/etc/dst|$PWD/${pair%:*}|; s/ alpha/ ${pair%:*}/" | sh -e
		code_of_step 3 | sed "s|/etc/dst|$PWD/${pair%:*}|" > "${pair#*:}.conf"
		service "${pair#*:}"
	done
	section "With certificates"
	step
	defer unexport backup
	step
	defer dstctl volume stop data
	encrypted init
	verified /dev/dst/data 1 4
	dstctl status data
}

@test "dst-serve speaks TLS with the module: keys, certificates, and a reload that takes a key away" {
	policies linear
	far
	local node=dst+tls://$far/e folder=$BATS_TEST_TMPDIR
	key a
	key other
	certificate ca
	certificate far beta.example
	certificate init gamma.example
	service init
	mkdir "$folder/keys"
	cp /etc/dst/keys/test-a "$folder/keys/"
	ns=far target=serve exported e "$folder/e" --create 8M --listen "$far" --tls --allow key:test-a --allow cert:alpha.example \
		--keys "$folder/keys" --ca "$folder/ca.pem" --certificate "$folder/far.pem" --private-key "$folder/key"
	denied "the key is not loaded on both machines, or differs" "$node?key=test-other"
	denied "cert:gamma.example is not in the allow-list" "$node?name=beta.example"
	env -C "$folder" openssl req -x509 -key key -subj /CN=alpha.example -out init.pem
	denied "not trusted" "$node?name=beta.example"
	certificate init alpha.example
	volume v --policy linear --connections 1 "$node?name=beta.example"
	writes 0 16
	stop v
	volume v --policy linear --overwrite --connections 2 "$node?key=test-a"
	verified /dev/dst/v 1 3
	equal peer "$(far_field 'sessions[0].peer_name')" key:test-a
	mv "$folder/keys/test-a" "$folder/"
	kill -HUP "$served"
	retry 10 grep -q "its key was removed" "$folder/serve.e"
	dstctl volume stop v --force
}

# Protocol: I31
@test "MPTCP with a key: if one of two links is cut, requests go on over the other one, without a reconnect" {
	policies linear
	netns near far
	link near far
	key a
	ns=near dst key load
	ip -n near link add second type veth peer name second netns far
	printf '%s\n' "address add 10.78.0.1/24 dev second" "link set second up" "mptcp limits set subflow 2 add_addr_accepted 2" |
		ip -n near -batch -
	printf '%s\n' "address add 10.78.0.2/24 dev second" "link set second up" "mptcp endpoint add 10.78.0.2 dev second signal" |
		ip -n far -batch -
	ns=far exported e "$(disk a 16)" --listen dst+mptcp://0.0.0.0 --allow "key:test-a@$(address near far)"
	# The listener also accepts plain TCP, as from behind a firewall that removes the option for MPTCP.
	ns=near volume v --policy linear --connections 1 "dst://$(address far near)/e?key=test-a"
	ns=near stop v
	ns=near volume v --policy linear --overwrite --connections 1 "dst+mptcp://$(address far near)/e?key=test-a"
	equal encryption "$(far_field 'sessions[0].encryption')" mptcp
	local session
	session=$(far_field 'sessions[0].id')
	retry 10 eval '[ "$(connections near 7700)" = 2 ]'
	history_start /dev/dst/v --size 2M
	cut_link near far
	at_most 5 dd if=/dev/zero of=/dev/dst/v bs=4k seek=1024 count=1 oflag=direct status=none
	history_goes_on 5
	history_stop
	history_check
	verified /dev/dst/v 1 6
	equal session "$(far_field 'sessions[0].id')" "$session"
}
