#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Copies that were written independently.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

# apart: causes a split brain between the disks a and b
apart() {
	pair 16 --grace 1
	patterns
	write_apart "$new"
}

@test "copies with a split brain are not assembled together" {
	apart
	local a b
	a=$(data_sum /dev/a) b=$(data_sum /dev/b)
	refused "split brain: the nodes were written independently" dstctl volume assemble v /dev/a "dst://$far/b"
	refused "split brain: the nodes were written independently" dstctl volume recover v --force-quorum --accept-data-loss "dst://$far/b" /dev/a
	equal a "$(data_sum /dev/a)" "$a"
	equal b "$(data_sum /dev/b)" "$b"
}

# bats test_tags=quick,R8
@test "a node with a split brain is rejected until node resolve --accept-data-loss discards its data" {
	export prefilled=1
	apart
	local b
	b=$(sum /dev/b)
	unexport b
	recovered v --grace 1 /dev/a "dst://$far/b"
	remote b /dev/b
	because 1 rejected "split brain: it was written independently"
	got "$new" /dev/dst/v
	equal b "$(sum /dev/b)" "$b"
	dstctl node resolve v 1 --accept-data-loss
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

@test "after a split brain one copy starts the volume, and node replace overwrites the other" {
	export prefilled=1
	apart
	recovered v --grace 1 /dev/a
	because 1 outdated "was not given at assembly"
	refused "nothing to resolve" dstctl node resolve v 1 --accept-data-loss
	dstctl node replace v 1 "dst://$far/b" --overwrite
	in_sync v
	got "$new" /dev/dst/v
	stopped_equal /dev/a /dev/b
}

# This is the procedure if the machine with the volume is lost for good.
@test "the machine with the other copy takes over the volume, from its own export" {
	pair 16
	patterns
	put "$new" /dev/dst/v
	cut
	dstctl volume stop v --force
	ns=far recovered v export:b --takeover
	got "$new" /dev/dst/v
	writes 0
}

@test "the order of the nodes does not decide between two timelines with equal votes" {
	policies mirror
	for name in a b w; do disk $name 16 > /dev/null; done
	volume v --policy mirror /dev/a /dev/b --witness /dev/w
	quiet v
	stop v
	for name in a b; do recovered v /dev/$name && writes 0 && stop v; done
	refused "split brain" dstctl volume assemble v /dev/a /dev/b /dev/w
	refused "split brain" dstctl volume assemble v /dev/b /dev/w /dev/a
}
