#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A volume serves requests only with a quorum of its nodes.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export real_size=1

# majority [OPTION...]: creates mirror v over the local disk a and the remote disk b, with a remote witness w
majority() {
	policies mirror
	far
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	disk w 4 > /dev/null
	remote b /dev/b
	remote w /dev/w
	volume v --policy mirror --grace 1 "$@" /dev/a "dst://$far/b" --witness "dst://$far/w"
	quiet v
}

@test "with two nodes and a witness, one may be missing; if two are missing, I/O waits for one of them" {
	majority
	history_start /dev/dst/v --size 8M
	unexport w
	retry 20 state_is 2 outdated
	history_goes_on
	remote w /dev/w
	retry 30 works 2
	unexport b
	retry 20 state_is 1 outdated
	history_goes_on
	unexport w
	retry 20 volume_is v state no-quorum
	[[ $(volume_field v reason) =~ "1 of 3 votes; I/O waits" ]]
	background reads 0
	local reader=$background
	sleep 3
	kill -0 "$reader"
	# The witness is enough for a quorum.
	remote w /dev/w
	retry 20 volume_is v state degraded
	wait "$reader"
	history_goes_on
	remote b /dev/b
	in_sync v
	history_stop
	history_check
	stopped_equal /dev/a /dev/b
}

# Guards against: a waiting write requests a metadata update.
# The update fails, and the write requests it again, in an endless loop.
@test "without a quorum DST updates no metadata, and waiting writes complete when the quorum returns" {
	majority
	history_start /dev/dst/v --size 8M
	unexport w
	retry 20 state_is 2 outdated
	# Writes are in flight when node 1 disconnects. DST acknowledges them only after it has recorded that node 1 missed them.
	unexport b
	retry 20 volume_is v state no-quorum
	local before
	# When the grace time of node 1 ends, node 0 gets a heartbeat.
	sleep 2
	before=$(sectors_written /dev/a)
	sleep 5
	# Metadata on a single node has no quorum, so DST must not write it.
	equal "sectors written" "$(sectors_written /dev/a)" "$before"
	remote w /dev/w
	retry 20 volume_is v state degraded
	history_goes_on
	remote b /dev/b
	in_sync v
	history_stop
	history_check
	stopped_equal /dev/a /dev/b
}

@test "node replace works without the witness, because the old disk votes until the new one is complete" {
	majority
	disk c 16 > /dev/null
	unexport w
	retry 20 state_is 2 outdated
	remote c /dev/c
	dstctl node replace v 1 "dst://$far/c"
	retry 60 volume_is v nr_nodes 3
	works 1
	within 1 writes 0
}

# Guards against: an isolated volume counts a new local disk as a vote, while another machine continues with the other nodes.
@test "a new disk does not restore the quorum, neither by node replace nor in the place of an old disk" {
	majority
	disk c 16 > /dev/null
	disk x 4 > /dev/null
	unexport w
	retry 20 state_is 2 outdated
	unexport b
	retry 20 volume_is v state no-quorum
	background writes 0
	local writer=$background
	refused "no quorum: 1 of the other nodes are connected, 2 are needed" dstctl node replace v 1 /dev/c
	refused "no quorum: 1 of the other nodes are connected, 2 are needed" dstctl node replace v 2 /dev/x
	remote w /dev/x
	because 2 rejected "blank, and too few other nodes are connected"
	volume_is v state no-quorum
	kill -0 "$writer"
	unexport w
	remote w /dev/w
	retry 40 volume_is v state degraded
	wait "$writer"
	dstctl node replace v 1 /dev/c
	in_sync v
	stopped_equal /dev/a /dev/c
}

@test "if the other nodes are lost for good, a recovery starts the volume, and node replace adds new disks" {
	majority
	stop v
	disk c 16 > /dev/null
	disk x 4 > /dev/null
	recovered v /dev/a
	dstctl node replace v 1 /dev/c
	dstctl node replace v 2 /dev/x
	in_sync v
	stopped_equal /dev/a /dev/c
	again v /dev/c /dev/x
	stop v
}

# Guards against: DST assumes a crash, and compares the copies at the next assembly.
@test "a normal stop counts as clean, even if the witness is missing" {
	majority
	writes 0
	unexport w
	retry 20 state_is 2 outdated
	writes 0
	stop v
	"$superdump" /dev/a | jq -e .super.clean
	remote w /dev/w
	again v --grace 1 "dst://$far/w" "dst://$far/b"
	retry 20 volume_is v state degraded
	equal dirty "$(volume_field v dirty)" 0
	stop v
}

@test "without a quorum I/O fails with --no-wait" {
	majority --no-wait
	unexport b
	unexport w
	retry 20 volume_is v state no-quorum
	eio writes 0
	eio reads 0
	remote w /dev/w
	retry 20 volume_is v state degraded
	writes 0
	reads 0
}
