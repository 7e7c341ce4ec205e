#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# This release reads the key file of each earlier one, and shakes hands with its test programs: see selftests/corpus.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/members
load ../lib/protocol
load ../lib/corpus

node='dst://127.0.0.1/e?key=test-corpus'

# old_key: loads the stored key. $part then has the programs, and their own copy of the key.
old_key() {
	unpacked keys
	defer dstctl key load
	defer rm -f /etc/dst/keys/test-corpus
	install -D -m 600 "$part/test-corpus" /etc/dst/keys/test-corpus
	dstctl key load
}

old_initiator() {
	old_key
	exported e "$(disk e 8)" --allow key:test-corpus
	# Not the rules about invalid messages: a later release may give a reserved field a meaning.
	protocol=$part conforms 127.0.0.1:7700 e --only T4,T58 --key "$part/test-corpus"
	corpus_data
	volume v --raw --same-machine "$node"
	put "$old" /dev/dst/v
	got "$old" /dev/dst/v
}
@test "both targets accept the proof of an earlier initiator" {
	each_release old_initiator
	target=serve each_release old_initiator
}

old_target() {
	local seen=$BATS_TEST_TMPDIR/seen
	old_key
	echo right > "$BATS_TEST_TMPDIR/how"
	background "$part/poser" "$part/test-corpus" "$BATS_TEST_TMPDIR/how" > "$seen"
	retry 10 grep -q listening "$seen"
	# The poser hangs up after it has checked the proof in HELLO.
	refused "connection lost" dstctl volume create v --raw "$node"
	grep -x proven "$seen"
}
@test "an earlier target and this initiator accept each other's proof" { each_release old_target; }
