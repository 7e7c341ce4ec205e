#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Follows docs/user/parity.md, and the parity of howto-pair.md. Their commands must work, and print the lines that they quote.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/policies
load ../lib/members
load ../lib/machines
load ../lib/guide

export page=parity.md
ip+=([alpha]=192.0.2.1 [beta]=192.0.2.2 [gamma]=192.0.2.3)

on_machine() { in_ns "$1" sh -c "${2/\/dev\/sd//dev/$1-}"; }

# bats test_tags=slow
@test "the guide makes 4+2 on three machines, which survives one of them" {
	local m
	machines alpha beta gamma
	policies spread
	dstctl key create storage
	defer eval 'rm /etc/dst/keys/storage; dstctl key load'
	for m in alpha beta gamma; do
		on $m export remove $m
		real_size=1 disk $m-b 16 > /dev/null
		real_size=1 disk $m-c 16 > /dev/null
		defer _export_gone $m one
		defer _export_gone $m two
	done
	page=howto-pair.md section "Six disks on three machines"
	step
	step
	page=howto-pair.md section "With parity"
	step
	defer on alpha volume stop data --force
	step
	defer on beta volume stop data --force
	step
	defer on gamma volume stop data --force
	all_well alpha beta gamma
	step
	section "Make a volume"
	skip_step
	step
}

@test "the guide repairs a wrong shard with one parity" {
	local offset
	policies spread
	blank 12 a b c
	volume data --policy spread --param data=2 --param parity=1 --checksums off /dev/{a,b,c}
	patterns 4
	put "$old" /dev/dst/data
	offset=$(dstctl map data 0 --json | jq '.legs[] | select(.node == 2) | .sector * 512')
	spoil /dev/c "$offset" 4096
	refused differ dstctl volume scrub data --wait
	section "If shards differ"
	step
	got "$old" /dev/dst/data
	dstctl volume scrub data --wait
	dstctl status data
}
