#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Both targets follow the numbered rules of docs/dev/protocol.md. net/tls.bats has TLS for the kernel's target.
load ../lib/helpers
load ../lib/volumes
load ../lib/protocol

export BATS_TEST_TIMEOUT=240

# all_rules kernel|serve [OPTION...]
all_rules() {
	local hook=("$BATS_TEST_DIRNAME/hook" "$1" "$BATS_TEST_TMPDIR")
	modprobe -a dm_delay dm_flakey
	disk a 16 cache=4 discard=1 > /dev/null
	echo 16384 > "$BATS_TEST_TMPDIR/sectors"
	dm_disk conform "0 16384 linear /dev/a 0" > /dev/null
	"${hook[@]}" start
	defer "${hook[@]}" stop
	defer "${hook[@]}" release
	conforms 127.0.0.1 e --hook "${hook[*]}" --reader-source 127.0.0.2 "${@:2}" || { tail "$BATS_TEST_TMPDIR/log"; return 1; }
}
# The other tests of this file, and keys.bats, have the skipped ones.
without_key() {
	skips="T1 T11 T8 T9 T10 T58 T59 T59 T2 T60 T61 T62 T63 T64 T64 T64 T64 T65 T71 T72 T72 T73 T74 T75 T59 T2 T76 T77 T77 T77 T77 T78" all_rules "$1"
}
encrypted() {
	key a
	KEY=test-a skips="T1 T11 T7 T8 T9 T10 T60 T63 T64 T64 T73" all_rules "$1" --key /etc/dst/keys/test-a --encrypt
}

@test "the kernel's target follows the rules" { without_key kernel; }
@test "dst-serve follows the rules" { without_key serve; }
@test "the kernel's target follows the rules with encryption" { encrypted kernel; }
@test "dst-serve follows the rules with encryption" { encrypted serve; }
@test "the encryption of conform gives the published vectors" { "$protocol/vectors"; }

@test "both targets answer the example HELLO with the example WELCOME, here on a UNIX socket" {
	local target address
	for target in kernel serve; do
		address="dst+unix:///?socket=$BATS_TEST_TMPDIR/$target"
		exported e "$(loop_disk $target 8M)" --listen "$address"
		conforms "$address" e --example --only T1
		run_deferred
	done
}

@test "the kernel's target follows the rule for an export that is a volume" {
	policies linear
	volume v --policy linear "$(disk a 8)"
	exported e /dev/dst/v
	conforms 127.0.0.1 e --only T11
}

@test "dst-serve follows the rules for TLS" {
	cd "$BATS_TEST_TMPDIR"
	mkdir keys
	(umask 077; openssl rand -hex 32 > keys/k)
	certificate ca
	certificate target target.example
	certificate peer peer.example
	target=serve exported e "$(disk a 8)" --tls --allow key:k --allow cert:peer.example \
		--keys keys --ca ca.pem --certificate target.pem --private-key key
	conforms 127.0.0.1 e --only T8,T9,T10,T61,T62,T63,T65 --tls --key keys/k --certificate peer.pem --private-key key
}

@test "dst-serve marks no nonce with TLS, and refuses TLS that it has not asked for" {
	key a
	cat > "$BATS_TEST_TMPDIR/config" <<-END
		{"exports": [{"name": "e", "device": "$(disk a 8)", "listen": ["127.0.0.1"], "allow": ["key:test-a"], "tls": true},
			{"name": "other", "device": "$(disk b 8)", "listen": ["127.0.0.1"], "allow": ["key:test-a"]}]}
	END
	serving other --config "$BATS_TEST_TMPDIR/config"
	conforms 127.0.0.1 e --only T71,T73 --tls --key /etc/dst/keys/test-a --other-export other
}
