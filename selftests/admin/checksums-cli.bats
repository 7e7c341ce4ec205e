#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# What dstctl shows of checksums, and its advice, as docs/user/checksums.md describes them.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

metric() { dstctl metrics | awk -v series="$1" 'index($1, series) == 1 { print $2 }'; }
all_summed() { dstctl volume show v --json | jq -e '.checksums and .checksums_total > 0 and .checksums_done == .checksums_total'; }
# advice CODE: prints the first command of that problem
advice() { dstctl status v --json | jq -er --arg code "$1" 'first(.[0].problems[] | select(.code == $code)).commands[0]'; }

@test "checksums are on by default, and their switch outlasts a restart without a key in the configuration" {
	filled_mirror
	all_summed
	not grep -i checksum <<< "$(dstctl status v)"
	dstctl volume set v --checksums off
	status_says 'checksums: off'
	equal metric "$(metric 'dst_volume_checksums{')" 0
	dstctl config save "$BATS_TEST_TMPDIR/config"
	not grep -i checksum "$BATS_TEST_TMPDIR/config"
	stop v
	dstctl node probe /dev/a --json | jq -e '.checksums == false'
	again v /dev/a /dev/b
	volume_is v checksums false
	dstctl volume set v --checksums on --dry-run
	volume_is v checksums false
	run -2 dstctl volume set v --checksums maybe
	run -2 dstctl volume create r dst://127.0.0.1/r --raw --checksums on
	intact
}

@test "the status shows how much is protected, and stays healthy meanwhile" {
	filled_mirror --checksums off
	volume_is v checksums false
	dstctl volume set v --resync pause
	dstctl volume set v --checksums on
	sleep 10
	dstctl status v
	status_says 'protected by checksums .* 0 %'
	equal "done" "$(metric 'dst_volume_checksums_done_bytes{')" 0
	equal total "$(metric 'dst_volume_checksums_size_bytes{')" $((4 << 20))
	dstctl volume set v --resync resume
	retry 60 all_summed
	not grep -i checksum <<< "$(dstctl status v)"
	dstctl node probe /dev/a --json | jq -e .checksums
}

@test "a repair shows in the status, the metrics and the monitor, and the volume stays healthy" {
	filled_mirror
	quiet v
	background dstctl monitor --run "echo \$DST_EVENT >> $BATS_TEST_TMPDIR/told"
	spoil /dev/b 8192 4096
	dstctl volume scrub v --wait
	dstctl status v
	status_says 'node 1 \(/dev/b\): 4k on it had wrong checksums, and were repaired'
	equal repaired "$(metric 'dst_node_checksum_repaired_bytes_total{' | xargs)" "0 4096"
	retry 30 grep -sx node-damaged "$BATS_TEST_TMPDIR/told"
	stopped_equal /dev/a /dev/b
}

@test "the monthly scrub finds damage in a single copy, and the advice accepts it" {
	policies linear
	disk a 16 > /dev/null
	volume v --policy linear /dev/a
	writes 0 256
	quiet v
	spoil /dev/a 8192 4096
	equal started "$(dstctl volume scrub --all --json | jq -c .started)" '["v"]'
	retry 30 volume_is v lost 4096
	not reads 8192
	run -3 dstctl status v
	[[ $output == *"with the right checksums"*"begin at sector 16"*"clear --sectors"*"DAMAGED"* ]]
	[[ $output != *"no differences"* ]]
	eval "$(advice sectors-lost) --wait"
	reads 8192
	dstctl status v
	dstctl volume set v --checksums off
	equal started "$(dstctl volume scrub --all --json | jq -c .started)" '[]'
}

@test "with parity, the advice finds the block of a row that has too few right shards" {
	local name sector
	policies spread
	for name in a b c; do disk $name 32 > /dev/null; done
	volume v --policy spread --param data=2 --param parity=1 /dev/a /dev/b /dev/c
	writes 0 256
	quiet v
	while read -r name sector; do
		raw=1 spoil "$name" $((sector * 512)) 4096
	done < <(dstctl map v 0 | sed -nE 's/.*\((.*)\).* ([0-9]+) of its disk: shard (P|D0).*/\1 \2/p')
	not dstctl volume scrub v --wait
	status_says "The first 4096 bytes of them begin at sector 0"
	equal blocks "$(badblocks -b 4096 /dev/dst/v)" 0
	dstctl volume clear v --sectors --accept-data-loss
	zeroes /dev/dst/v 0 4k
	dstctl volume scrub v --wait
	retry 30 dstctl status v
}

@test "a disk without room for checksums is adopted, and gets them by the advice of the status" {
	local a
	policies mirror
	a=$(loop_disk a 140M)
	mkfs.ext4 -qF -E nodiscard "$a"
	refused "lacks 3 MiB" dstctl volume adopt v "$a"
	enlarge "$a" 142M
	defer _volume_gone v init
	dstctl volume adopt v "$a"
	dstctl status v
	status_says 'node 0 .* lacks 1 MiB for the checksums'
	enlarge "$a" 143M
	eval "$(advice checksums-no-room)"
	retry 60 all_summed
	node_is v 0 checksums_lack 0
	volume_is v size $((140 << 20))
	fsck.ext4 -fn /dev/dst/v
}

@test "the clone of a disk that was being written refuses no good block" {
	policies linear
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	volume v --policy linear /dev/a
	writes 0 512
	quiet v
	# The copy has these blocks, but their old checksums.
	writes 0 16
	dd if=/dev/a of=/dev/b bs=17M iflag=direct oflag=direct status=none
	raw=1 spoil /dev/b $((2 << 20)) 4096
	dstctl node clone /dev/b --name c --force
	again c /dev/b
	same_bytes /dev/dst/v /dev/dst/c $((1 << 20))
	not dd if=/dev/dst/c of=/dev/null bs=4k count=1 skip=256 iflag=direct
	retry 30 volume_is c checksums_renewed 65536
	dstctl status c | grep 'computed anew for 64k'
}
