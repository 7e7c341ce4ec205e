#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The work of a command grows only in proportion to the number of volumes. selftests/bench/situations/scale.sh measures its CPU time.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# count LABEL ARGUMENT...: counts the system calls of dstctl and its children that start a process or name a file.
# The second call with a label has four times the volumes.
count() {
	local calls
	strace -f -qq -e trace=%file,%process -e signal=none -o "$BATS_TEST_TMPDIR/calls" dstctl "${@:2}" > /dev/null
	calls=$(grep -vc 'resumed>' "$BATS_TEST_TMPDIR/calls")
	echo "$1: $calls calls"
	[ ! "${few[$1]-}" ] || ((calls <= 4 * few[$1] * 11 / 10)) || too_many+="$1; "
	few[$1]=$calls
}

# Guards against: for each volume, a command looks at all links, all names of disks, or all saved nodes.
# bats test_tags=slow
@test "four times the volumes need four times the system calls in a boot, a save, the status and the metrics" {
	policies mirror
	local -A few
	local n=0 i total too_many=
	mkdir -p /dev/disk/by-id
	defer eval 'rm -rf /dev/disk/by-id/test-* /etc/dst/{config.json,current}'
	for total in 5 20; do
		while ((n < total)); do
			n=$((n + 1))
			# Each disk has another latency, so the volumes start one after the other.
			ln -s "$(disk "a$n" 4 completion_nsec=$((n * 3000000)))" "/dev/disk/by-id/test-$n"
			volume "v$n" --policy mirror "/dev/a$n"
		done
		count save config save
		for ((i = 1; i <= n; i++)); do stop "v$i"; done
		count boot config restore
		equal links "$(find /dev/dst -type l | wc -l)" $n
		# dst.service repeats the command while a volume is missing. The others are block devices then.
		stop v1
		count "second attempt" config restore
		count status status
		count metrics metrics
	done
	equal "too many calls" "$too_many" ''
}

@test "each volume and its partitions have their links before the volumes on them start, while another volume waits" {
	policies linear
	local name file=$BATS_TEST_TMPDIR/config
	volume first --policy linear "$(disk a 8)"
	volume low --policy linear "$(disk b 16 completion_nsec=20000000)" --scan-contents
	echo , | sfdisk -q /dev/dst/low
	dstctl volume links
	exported part /dev/dst/low-part1
	far
	remote c "$(disk c 8)"
	volume slow --policy linear "dst://$far/c"
	dstctl config save "$file"
	dstctl export remove part
	for name in first low slow; do stop $name; done
	cut_link far init
	background dstctl config restore "$file"
	retry 3 dstctl export show part
	kill -0 "$background"
	restore_link far init
	wait "$background"
}
