# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Damage that no disk reports, on top of members.bash and parity.bash. Node N of the volume v is the disk ${disks[N]}, and the file
# $old has what v must return. A BLOCK counts 4 KiB from the start of v. A LEG is the number of a copy, or of a shard.
# shellcheck disable=SC2034,SC2154 # the tests and the other helpers share these variables

export BATS_TEST_TIMEOUT=900

# new_disks N: makes the disks 0 to N-1. ${nodes[@]} has their names for dstctl.
new_disks() {
	local n
	requires module simdisk
	modprobe simdisk
	disks=()
	for ((n = 0; n < $1; n++)); do sim_disk $n && disks+=("/dev/sim$n"); done
	nodes=("${disks[@]}")
}
# made KIND [OPTION...]: creates v, which has 12 MiB or $size, and writes 8 MiB to it.
made() {
	local count=2 policy=(mirror) kind=$1 mib=${mib:-16} size=${size:-12M}
	shift
	[ ! "${real_size-}" ] || mib=$((110 << 10)) size=100G
	case $kind in
	single) count=1 policy=(linear) ;;
	three) count=3 ;;
	stripes) count=4 policy=(stripe --param copies=2) ;;
	spread) count=3 policy=(spread) ;;
	asynchronous) policy=(sites) ;;
	?+?) count=$((kind)) policy=(spread --param "data=${kind%+*}" --param "parity=${kind#*+}") ;;
	esac
	policies "${policy[0]}"
	new_disks $count
	if [[ $kind == @(pair|asynchronous) ]]; then
		[ -e /run/netns/far ] || far
		remote b /dev/sim1
		nodes[1]=dst://$far/b
	fi
	if [ "$kind" = asynchronous ]; then
		sim_disk 2
		disks+=(/dev/sim2) nodes+=(/dev/sim2)
		set -- --witness /dev/sim2 "$@"
		volume v --policy sites --size "$size" /dev/sim0 "${nodes[1]},zone=1" "$@"
		retry 30 state_is 1 write-behind
	else
		volume v --policy "${policy[@]}" --size "$size" "${nodes[@]}" "$@"
	fi
	filled
}
# filled: writes $old to v, and waits until its sums are stored
filled() {
	patterns 8
	# The parity of these patterns would be zeroes.
	head -c 8M /dev/urandom > "$old"
	put "$old" /dev/dst/v
	flushed
	quiet v
	rm -f "$BATS_TEST_TMPDIR"/harmed*
}
# each_kind FUNCTION KIND...: calls it for a new volume of each kind
each_kind() {
	local kind
	for kind in "${@:2}"; do
		echo "kind: $kind"
		made "$kind"
		"$1"
		run_deferred
		rm -f "$BATS_TEST_TMPDIR"/{links,history.log}
		history_runs=0
	done
}
# cold: v starts again, so that it has no sum in its cache
cold() { stop v && again v "${nodes[@]}" && retry 30 volume_is v state active; }
# crashes: v ends at once. The disks keep their caches
crashes() { dstctl volume stop v --force && again v "${nodes[@]}" --takeover; }

# place BLOCK LEG: sets $node, and $at to the number of that block on the disk of this node
place() {
	read -r node at < <(dst map v $(($1 * 8)) --json | jq -r ".data_offset as \$start | .legs | sort_by(.shard)[$2] | \"\(.node) \(.sector / 8 + \$start / 4096)\"")
}
# data_place BLOCK: likewise for its first copy, or for the shard that has its data
data_place() { place "$1" "$(dst map v $(($1 * 8)) --json | jq .shard)"; }
peek() { dd if="${disks[node]}" bs=4k skip="$at" count=1 iflag=direct status=none; }
poke() { dd of="${disks[node]}" bs=4k seek="$at" count=1 iflag=fullblock oflag=direct,dsync conv=notrunc status=none; }
# harm_place byte|misdirected|hole: damages the block at $node and $at, and remembers what it had
harm_place() {
	local right=$BATS_TEST_TMPDIR/harmed.$node.$at
	peek > "$right"
	case $1 in
	byte) perl -0777 -pe "substr(\$_, 1000 + $node, 1) ^= 'x'" "$right" ;;
	misdirected) dd if="$new" bs=4k skip=$((at % 2048)) count=1 status=none ;;
	hole) head -c 4k /dev/zero ;;
	esac | poke
}
# harm BLOCK LEG [byte|misdirected|hole|lost]. With "lost", the block is written twice, and that leg misses the second write.
harm() {
	place "$1" "$2"
	[ "${3-}" = lost ] || { harm_place "${3:-byte}"; return; }
	head -c 4k /dev/urandom | dd of=/dev/dst/v bs=4k seek="$1" oflag=direct,dsync iflag=fullblock status=none
	sleep 1
	peek > "$BATS_TEST_TMPDIR/former"
	new=$old set_block "$1"
	quiet v
	peek > "$BATS_TEST_TMPDIR/harmed.$node.$at"
	poke < "$BATS_TEST_TMPDIR/former"
}
# mended: each block that was damaged is right again on its disk
mended() {
	local file node at
	for file in "$BATS_TEST_TMPDIR"/harmed.*; do
		IFS=. read -r _ node at <<< "${file##*/}"
		peek | cmp -s - "$file" || { echo "block $at of disk $node is not mended"; return 1; }
	done
}
# has_block BLOCK LEG: that copy is right
has_block() { place "$1" "$2" && peek | cmp - <(block "$1" "$old"); }
# right BLOCK...: v returns what was written. unreadable BLOCK...: a read fails
right() { local n; for n; do block "$n" | cmp - <(block "$n" "$old") || return; done; }
unreadable() { local n; for n; do ! block "$n" > /dev/null 2>&1 || { echo "block $n can be read"; return 1; }; done; }
all_right() { got "$old" /dev/dst/v; }
# repairs: prints the blocks that were repaired on each node
repairs() { dst node show v --json | jq -r 'map(.checksum_repaired / 4096) | join(" ")'; }
all_repairs() { dst node show v --json | jq 'map(.checksum_repaired) | add / 4096'; }
# scrubbed: a scrub reaches all copies, and leaves no difference and no loss
scrubbed() { dst volume scrub v --wait --json | jq -e '.skipped == 0' > /dev/null && volume_is v mismatched 0 && volume_is v lost 0; }
# summed: waits until all data has checksums
summed() { retry 300 _is_summed || { dst status v; return 1; }; }
_is_summed() { dst volume show v --json | jq -e '.checksums and .checksums_done == .checksums_total' > /dev/null; }
# problem CODE: the status has that problem
problem() { dst volume show v --json | jq -e --arg code "$1" 'any(.problems[]; .code == $code)' > /dev/null; }

# protected BLOCK...: these have sums. With damage on all legs, a read fails. Then they are written again.
protected() {
	local n leg legs
	for n; do
		legs=$(dst map v $((n * 8)) --json | jq '.legs | length')
		block "$n" > "$BATS_TEST_TMPDIR/protected"
		for ((leg = 0; leg < legs; leg++)); do place "$n" $leg && peek > "$BATS_TEST_TMPDIR/leg.$leg"; done
		for ((leg = 0; leg < legs; leg++)); do place "$n" $leg && head -c 4k /dev/urandom | poke; done
		unreadable "$n" || return
		for ((leg = 0; leg < legs; leg++)); do place "$n" $leg && poke < "$BATS_TEST_TMPDIR/leg.$leg"; done
		dd if="$BATS_TEST_TMPDIR/protected" of=/dev/dst/v bs=4k seek="$n" oflag=direct,dsync status=none || return
	done
}

# table BLOCK LEG: like place, for the page of the table that has its sum. See "The table" in docs/dev/checksums.md.
table() {
	local start extent
	place "$1" "$2"
	start=$(($(volume_field v data_offset) / 4096)) extent=$(($(volume_field v extent_size) / 4096))
	at=$(((at - start) / (extent < 1024 ? extent : 1024)))
	if ((start == 256)); then at=$((65 + at)); else at=$((start + $(node_field v "$node" size) / 4096 / extent * extent + at)); fi
	peek | tr -d '\0' | grep -qa . || { echo "node $node has no table at block $at"; return 1; }
}
# disk_reads: prints how many blocks all disks have read
disk_reads() { awk '{ sectors += $3 } END { print int(sectors / 8) }' /sys/block/sim*/stat; }
