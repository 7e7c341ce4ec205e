#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The policies that DST ships: they are listed with their descriptions, and loaded when a volume needs them.
load ../lib/helpers
load ../lib/volumes
load ../lib/policies

listed() { dstctl policy list --json | jq -r ".[] | select(.name == \"$1\").$2"; }

@test "policy list shows each shipped policy with its description and parameters, loaded or not" {
	local before
	equal "without a description" "$(dstctl policy list --json | jq -c 'map(select(.description == "").name)')" "[]"
	dstctl policy list | grep -E '^mirror +available +- +each node has a copy'
	dstctl policy list | grep -E '^ +--param stripe: bytes'
	before=$(listed stripe parameters)
	policies stripe
	dstctl policy list | grep -E '^stripe +loaded +0 +chunks'
	equal "as the kernel has it" "$(listed stripe parameters)" "$before"
	dstctl policy show stripe | grep -E '^parameter +stripe: '
}

@test "a policy whose description has control characters is refused" {
	refused "bad_text" dstctl policy load "$hostile/bad_text.bpf.o"
	dmesg_since | grep 'printable ASCII'
}

@test "volume create and volume assemble load a shipped policy" {
	disk a 8 > /dev/null
	disk b 8 > /dev/null
	exported a /dev/a
	exported b /dev/b
	defer policy_gone stripe
	volume v --policy stripe dst://127.0.0.1/{a,b}
	equal loaded "$(listed stripe loaded)" true
	stop v
	dstctl policy unload stripe
	refused "there is no policy 'stripe'.*policy load FILE" \
		env DST_POLICY_DIR=/nonexistent dstctl volume create w --policy stripe --overwrite dst://127.0.0.1/{a,b}
	# The disks are remote, so only the module can find out the name of the policy.
	dstctl volume assemble v dst://127.0.0.1/{a,b}
	volume_is v state active
	retry 5 volume_is v policy_missing false
}

@test "volumes that are created at the same time load their policy once" {
	local n
	create() { dstctl volume create "v$1" --policy linear "/dev/d$1"; }
	defer policy_gone linear
	for n in 0 1 2 3; do
		disk d$n 8 > /dev/null
		defer _volume_gone v$n init
	done
	together 4 create
	equal volumes "$(listed linear volumes)" 4
}
