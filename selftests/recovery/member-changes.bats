#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A volume that outlasts a failure before and after a change of its members must also outlast it at each commit of that change.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

export BATS_TEST_TIMEOUT=3000

# erase_host may come before the export has noticed that the volume has stopped.
warning_allow 'copies, and will keep only' 'has the last copy in sync'

# at_each_commit FAILURE COMMAND...: for each commit of the command, creates v with the arguments in $made_of, runs the command,
# and calls the function FAILURE just before that commit. Then v must have its data, and take a write.
at_each_commit() {
	local commit command ended='' n
	patterns 1
	for ((commit = 0; ! ended; commit++)); do
		echo "the failure comes before commit $commit"
		volume v --grace 1 "${made_of[@]}"
		in_sync v
		put "$old" /dev/dst/v
		quiet v
		fault commit_before_ms 1000
		background "${@:2}"
		command=$background
		sleep "$commit.5"
		if has_ended "$command"; then ended=1; fi
		"$1"
		sleep 30
		takes_a_write
		got "$old" /dev/dst/v
		for n in "${!where[@]}"; do _restore_link "h$n" init; done
		wait "$command" || :
		in_sync v
		got "$old" /dev/dst/v
		stop v
		for n in "${!where[@]}"; do erase_host "$n"; done
	done
	[ "$commit" -gt 2 ]
}
takes_a_write() { background writes $((2 << 20)) && retry 60 has_ended "$background" && wait "$background"; }
erase_host() { unexport_host "$1" && dd if=/dev/zero of="/dev/d$1" bs=1M count=16 oflag=direct status=none && export_host "$1"; }
lose_host_1() { cut_host 1 && let_go; }
# lose_primary: the primary dies together with h0, and another machine assembles v. h3, or else h2, may not be a member.
lose_primary() {
	cut_and_crash
	cut_host 0
	again v --takeover "${where[@]}" || again v --takeover "${where[@]:0:3}" ||
		again v --takeover "${where[@]:0:2}" "${where[3]}"
}

@test "one of three machines fails while another one is removed" {
	policies mirror
	hosts 3 16
	made_of=(--policy mirror "${where[@]}")
	at_each_commit lose_host_1 dstctl node remove v 2
}

@test "one of three machines fails while another one is emptied and removed" {
	policies spread
	hosts 3 16
	made_of=(--policy spread --size 4M "${where[@]}")
	at_each_commit lose_host_1 dstctl node remove v 2 --wait
}

@test "one machine of a pair fails while the witness is removed" {
	policies mirror
	hosts 3 16
	made_of=(--policy mirror "${where[@]:0:2}" --witness "${where[2]}")
	at_each_commit lose_host_1 dstctl node remove v 2
}

@test "the witness fails while one copy of a pair is removed" {
	policies mirror
	hosts 3 16
	made_of=(--policy mirror "${where[0]}" "${where[2]}" --witness "${where[1]}")
	at_each_commit lose_host_1 dstctl node remove v 1
}

@test "a removal is refused because the other copy fails, and the volume goes on" {
	local delay
	policies mirror
	hosts 3 16
	for delay in 0 0.5 1.5; do
		volume v --policy mirror --grace 1 "${where[@]:0:2}" --witness "${where[2]}"
		fault commit_before_ms 1000
		if [ $delay = 0 ]; then cut_link h1 init; fi
		background not dstctl node remove v 0
		sleep $delay
		if [ $delay != 0 ]; then cut_link h1 init; fi
		let_go
		wait "$background"
		volume_is v nr_nodes 3
		takes_a_write
		restore_link h1 init
		stop v
		for n in 0 1 2; do erase_host $n; done
	done
}

@test "the other machine is outdated, and a local disk fails while another one is removed" {
	policies mirror
	hosts 1 16
	for name in a b c d; do disk $name 16 > /dev/null; done
	dm_linear failing /dev/a
	volume v --policy mirror --grace 1 /dev/mapper/failing /dev/{b,c,d} "${where[0]}"
	cut_host 0
	sleep 40
	writes 0
	state_is 4 outdated
	sleep 5
	fault commit_before_ms 1000
	background dstctl node remove v 3
	sleep 2.5
	dm_fail failing
	let_go
	sleep 60
	takes_a_write
}

@test "one machine of a pair fails while a third copy is added" {
	policies mirror
	hosts 3 16
	made_of=(--policy mirror "${where[@]:0:2}")
	at_each_commit lose_host_1 dstctl node add v "${where[2]}"
}

@test "one machine of a pair fails while a witness is added" {
	policies mirror
	hosts 3 16
	made_of=(--policy mirror "${where[@]:0:2}")
	at_each_commit lose_host_1 dstctl node add v --witness "${where[2]}"
}

@test "one machine of a pair fails while the witness is replaced" {
	policies mirror
	hosts 4 16
	made_of=(--policy mirror "${where[@]:0:2}" --witness "${where[2]}")
	at_each_commit lose_host_1 dstctl node replace v 2 "${where[3]}"
}

@test "one of three machines fails while the disk of another one is replaced" {
	policies mirror
	hosts 4 16
	made_of=(--policy mirror "${where[@]:0:3}")
	at_each_commit lose_host_1 dstctl node replace v 2 "${where[3]}" --wait
}

@test "the primary dies while one of four machines is removed" {
	policies mirror
	hosts 4 16
	made_of=(--policy mirror "${where[@]}")
	at_each_commit lose_primary dstctl node remove v 3
}

@test "the primary dies while the witness is replaced" {
	policies mirror
	hosts 4 16
	made_of=(--policy mirror "${where[@]:0:2}" --witness "${where[2]}")
	at_each_commit lose_primary dstctl node replace v 2 "${where[3]}"
}

@test "the primary dies while a fourth machine is added" {
	policies mirror
	hosts 4 16
	made_of=(--policy mirror "${where[@]:0:3}")
	at_each_commit lose_primary dstctl node add v "${where[3]}"
}
