#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# `dstctl policy new`, `dstctl policy test`, and the examples of docs/user/policies.md, with the installed headers.
load ../lib/helpers
load ../lib/volumes
load ../lib/policies

# follow FILE: writes each block of C to mine.bpf.c, and runs the commands of each console block. Prints them with their output.
follow() {
	local line block=
	while IFS= read -r line; do
		case $block,$line in
		,'```c') block=c; rm -f mine.bpf.[co] ;;
		,'```console') block=console ;;
		*,'```') block= ;;
		c,*) printf '%s\n' "$line" >> mine.bpf.c ;;
		console,'$ '*) echo "$line"; eval "${line#$ }" < /dev/null 2>&1 || return ;;
		esac
	done < "$1"
}

@test "the examples of the guide build, and print what the guide shows" {
	local guide=$BATS_TEST_DIRNAME/../build/policies.md out=$BATS_TEST_TMPDIR/out
	cd "$BATS_TEST_TMPDIR"
	defer policy_gone spread
	defer policy_gone mine
	follow "$guide" > "$out" || { cat "$out"; false; }
	sed -n '/^```console$/,/^```$/{/^```/!p}' "$guide" | diff - <(sed 's/ *$//' "$out")
	blank 8 a b c
	volume v --policy mine /dev/a,zone=1 /dev/b,zone=1 /dev/c,zone=2
	equal used "$(used)" "4 3 7"
}

@test "policy new writes a policy that builds and works, and policy test does not leave it loaded" {
	cd "$BATS_TEST_TMPDIR"
	dstctl policy new own
	refused "can't create the folder own: File exists" dstctl policy new own
	refused "DST ships a policy mirror" dstctl policy new mirror
	make -s -C own BPF_CFLAGS='-Wall -Werror' test NODES=5x200M OPTIONS='--json --param copies=3 --size 200M' > report
	jq -e '.copies == 3 and .fullest == 1 and .changes[1].reason == "" and .changes[1].to_copy == .nodes[0].used' report
	refused "policy own is not loaded" dstctl policy show own
	refused "fewer nodes than copies" dstctl policy test own/own.bpf.o 1G
	refused "is source code" dstctl policy test own/own.bpf.c 1G
	defer policy_gone own
	make -s -C own load
	# An author goes on with the file while the policy is loaded.
	sed -i 's/"copies", 2/"copies", 1/' own/own.bpf.c
	make -s -C own test NODES=2x1G OPTIONS=--json | jq -e '.copies == 1'
	equal loaded "$(dstctl policy list --json | jq -c 'map(select(.loaded).name)')" '["own"]'
	dstctl policy test own 2x100M | grep -E '^survives +the loss of any 1 node$'
	make -s -C own load
	dstctl policy test own 2x100M --json | jq -e '.copies == 1'
}
