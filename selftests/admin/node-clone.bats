#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# dstctl node clone and node probe, on copies of disks.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

id=7c0e1f52-3b9a-4d68-a1c4-5e2f8b6d9a03

setup() {
	common_setup
	policies mirror spread
	patterns 4
}
disks() { local name; for name; do disk "$name" 12 > /dev/null; done; }
# snap FROM TO: copies a disk that is not being written
snap() { dd if="/dev/$1" of="/dev/$2" bs=1M iflag=direct oflag=direct status=none; }
probed() { dstctl node probe "/dev/$1" | sed -n "s/^DST_$2=//p"; }

@test "one disk of a mirror becomes a healthy volume beside its origin, and neither takes a disk of the other" {
	disks a b w s more
	exported b /dev/b
	volume v --policy mirror --param min_copies=2 /dev/a dst://127.0.0.1/b --witness /dev/w
	put "$old" /dev/dst/v
	stop v
	snap a s
	equal states "$(probed s STATE) $(probed w STATE)" "whole witness"
	refused 'is a witness' dstctl node probe /dev/w --whole
	refused 'is a witness' dstctl node clone /dev/w --name c --force
	refused 'would LOSE that copy' dstctl node clone /dev/a --name c
	refused 'is in use' dstctl node clone /dev/b --name c --force
	refused 'fits no other disk' dstctl node clone /dev/s --name c --force --nodes 0,1 --uuid $id
	refused 'no node 2 with data' dstctl node clone /dev/s --name c --force --nodes 0,2
	refused 'not a name' dstctl node clone /dev/s --name a/b --force
	refused 'Give a new one' dstctl node clone /dev/s --name c --force --uuid "$(probed a VOLUME_UUID)"
	same_bytes /dev/a /dev/s
	again v /dev/a dst://127.0.0.1/b /dev/w
	put "$new" /dev/dst/v
	dstctl node probe /dev/s --whole
	dstctl node clone /dev/s --name c --force --uuid $id
	again c /dev/s --takeover
	dstctl node clone /dev/s --name c --force --uuid $id
	dstctl status c
	volume_is c uuid $id
	got "$old" /dev/dst/c
	put "$old" /dev/dst/c 1
	dstctl volume set c --resync-limit 1M
	dstctl node add c /dev/more
	retry 5 node_is c 1 state syncing
	stop c
	refused 'resync has not ended' dstctl node probe /dev/more --whole
	refused 'resync has not ended' dstctl node clone /dev/more --name d --force
	got "$new" /dev/dst/v
	stop v
	again v /dev/s dst://127.0.0.1/b /dev/w
	sleep 5
	stop v
	again c /dev/s /dev/more
	in_sync c
	got "$old" /dev/dst/c 1
}

@test "a clone that is interrupted at any write is completed by repeating it" {
	local write torn copy
	disks a b s
	volume v --policy mirror /dev/a /dev/b
	put "$old" /dev/dst/v
	stop v
	for write in 1 2 3; do
		for torn in "" yes; do
			snap b s
			run -137 strace -o "$BATS_TEST_TMPDIR/calls" -e pwrite64 -e signal=none -e inject=pwrite64:signal=KILL:when=$write \
				dstctl node clone /dev/s --name c --force
			[ ! "$torn" ] || raw=1 spoil /dev/s "$(sed -n "${write}s/.*, \([0-9]*\)).*/\1/p" "$BATS_TEST_TMPDIR/calls")" 512
			dstctl node clone /dev/s --name c --force
			# Each superblock alone must be that of the clone.
			for copy in 0 1; do
				snap s a
				raw=1 spoil /dev/a $((copy << 16)) 512
				equal volume "$(probed a VOLUME_UUID)" "$(probed s VOLUME_UUID)"
			done
			again c /dev/s
			got "$old" /dev/dst/c
			stop c
		done
	done
}

@test "snapshots of one quiesce make a clone, also without one of three, and those of two quiesces do not" {
	local name before
	disks a b c sb sc later
	volume v --policy spread --param spare=0 /dev/a /dev/b /dev/c
	put "$old" /dev/dst/v
	dstctl volume quiesce v --for 60
	snap b sb
	snap c sc
	dstctl volume resume v
	put "$new" /dev/dst/v
	dstctl volume quiesce v --for 60
	snap c later
	dstctl volume resume v
	equal states "$(probed sb STATE) $(probed sb GENERATION)" "quiesced $(probed sc GENERATION)"
	refused 'only a part' dstctl node probe /dev/sb --whole
	refused 'would lack data' dstctl node clone /dev/sb --name c
	refused 'same new --uuid' dstctl node clone /dev/sb --name c --nodes 1,2
	refused 'does not name it' dstctl node clone /dev/sb --name c --nodes 0,2 --uuid $id
	for name in sb sc later; do dstctl node clone /dev/$name --name c --nodes 1,2 --uuid $id; done
	before=$(sum /dev/sb; sum /dev/later)
	not dstctl volume assemble c /dev/sb /dev/later
	dstctl volume recover c /dev/sb /dev/later --json | jq -e '.lost > 0'
	equal disks "$(sum /dev/sb; sum /dev/later)" "$before"
	# A clone has had no primary, so it waits for no lease.
	within 4 again c /dev/sb /dev/sc
	got "$old" /dev/dst/c
	put "$old" /dev/dst/c 1
	got "$new" /dev/dst/v
}

# clone_of DISK...: makes c from snapshots of these disks of v, which are its first nodes. It must be healthy, and take writes.
clone_of() {
	local name
	put "$old" /dev/dst/v
	dstctl volume quiesce v --for 60
	for name; do snap "$name" "s$name"; done
	dstctl volume resume v
	for name; do dstctl node clone "/dev/s$name" --name c --nodes "$(seq -s , 0 $(($# - 1)))" --uuid $id; done
	again c "${@/#//dev/s}"
	got "$old" /dev/dst/c
	timeout 60 dd if=/dev/zero of=/dev/dst/c bs=1M oflag=direct status=none count=$(($(blockdev --getsize64 /dev/dst/c) >> 20))
	retry 20 dstctl status c
	stop c
	stop v
}

@test "a clone without some nodes wants no more copies than it has, whatever its zones are" {
	policies stripe
	disks a b c d sa sb sc
	volume v --policy spread /dev/{a,b},zone=1 /dev/{c,d},zone=2
	clone_of a b
	volume v --policy stripe --param copies=2 /dev/{a,b},zone=1 /dev/{c,d},zone=2 --overwrite
	clone_of a b c
	volume v --policy spread --param spare=0 --param min_copies=2 /dev/{a,b,c} --overwrite
	clone_of a b
}

@test "after a crash in a quiesce, the real disk is refused, and so is the identity of the origin" {
	disks a s
	volume v --policy mirror /dev/a
	defer rm -f /etc/dst/config.json
	dstctl config save
	dstctl volume quiesce v
	dstctl volume stop v --force
	snap a s
	refused 'starts at boot' dstctl node clone /dev/a --name c
	refused 'Give a new one' dstctl node clone /dev/s --name v --uuid "$(probed a VOLUME_UUID)"
	again v /dev/a
}

@test "a clone of terabytes has its data, and a lost sector stays lost" {
	local a b
	a=$(loop_disk a 2T)
	b=$(loop_disk b 2T)
	dm_linear a "$a" > /dev/null
	volume v --policy mirror /dev/mapper/a
	put "$old" /dev/dst/v
	put "$new" /dev/dst/v 2000000
	raw=1 dm_hole a "$a" $(($(dstctl node probe /dev/mapper/a --offset) / 512 + 8)) 8
	dstctl node add v "$b"
	retry 100 node_is v 1 state in-sync
	stop v
	dstctl node clone "$b" --name c --force
	again c "$b"
	got "$new" /dev/dst/c 2000000
	refused 'No data available' dd if=/dev/dst/c of=/dev/null bs=4k skip=1 count=1 iflag=direct status=none
	put "$old" /dev/dst/c
	got "$old" /dev/dst/c
}
