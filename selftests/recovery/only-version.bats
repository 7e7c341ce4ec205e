#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# No healing, move, command or assembly erases the only good version of a sector, unless the operator asks for that.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

warning_allow 'copies, and will keep only'

export BATS_TEST_TIMEOUT=900
# in_time COMMAND...: must succeed within five minutes. Healing looks only once a minute
in_time() { for _ in {1..30}; do "$@" && return; sleep 10; done; "$@"; }

# These disks exist only in virtual time. Their bad sectors can be written. sim N VERB...: see selftests/sim/disk/simdisk.c
sim() { echo "$*" > /sys/module/simdisk/parameters/command; }
# filled N POLICY [OPTION...]: v has 4 MiB with $old, on the first N of at least five such disks
filled() {
	requires module simdisk
	modprobe simdisk
	policies mirror spread linear stripe
	for nr in $(seq 0 $(($1 > 4 ? $1 : 4))); do
		sim "$nr" add $((12 * 2048)) 0
		defer sim "$nr" remove
		sim "$nr" delay 100 100
	done
	mapfile -t all < <(seq -f /dev/sim%g 0 $(($1 - 1)))
	volume v --size 4M --policy "${@:2}" "${all[@]}"
	patterns 4
	put "$old" /dev/dst/v
	in_sync v
	quiet v
	read -r good sick _ <<< "$(holders)"
}
# The tests are about the sectors 800 to 807. holders: prints their nodes. place NODE: their first sector on its disk
holders() { dstctl map v 800 --json | jq -r '[.legs[].node] | join(" ")'; }
place() { dstctl map v 800 --json | jq ".data_offset / 512 + (.legs[] | select(.node == $1) | .sector)"; }
held_by() { [ "$(holders | wc -w)" = "$1" ]; }
rot() { sim "$1" bad "$(place "$1")" 8; }
# heals_around: node $good is away while the other copy has the bad sectors, and the volume heals
heals_around() {
	filled 4 spread --param heal=5 --checksums "${checksums:-on}"
	rot "$sick"
	dstctl node suspend v "$good"
	"$@"
	in_time held_by 3
	volume_is v lost 4096
}

@test "healing keeps the holder that has a lost sector; it gives that back after a restart and a change of nodes" {
	heals_around true
	node_is v "$good" irreplaceable true
	not status_says 'blkdiscard|dstctl node re(place|move)'
	refused "only good version" dstctl node remove v "$good"
	refused "only good version" dstctl node replace v "$good" /dev/sim4
	dstctl node add v /dev/sim4 --wait
	stop v
	again v "${all[@]}" /dev/sim4
	retry 60 volume_is v lost 0
	got "$old" /dev/dst/v
	in_time held_by 2
	got "$old" /dev/dst/v
	dstctl volume scrub v --wait
}

@test "a lost sector comes back while another holder is away, and that one gets it later" {
	heals_around true
	dstctl volume set v --param heal=3600
	dstctl node suspend v "$sick"
	dstctl node resume v "$good"
	retry 60 volume_is v lost 0
	dstctl node resume v "$sick"
	in_sync v
	dstctl volume scrub v --wait
	volume_is v repaired 0
	got "$old" /dev/dst/v
}

@test "a holder that has missed a write nearby restores a lost sector that matches its checksum" {
	heals_around dd if="$BATS_TEST_TMPDIR/old" of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	dstctl node resume v "$good"
	in_time volume_is v lost 0
	got "$old" /dev/dst/v
	in_time held_by 2
}

@test "without checksums, such a holder keeps its version, which only the operator can accept" {
	checksums=off heals_around dd if="$BATS_TEST_TMPDIR/old" of=/dev/dst/v bs=4k count=1 oflag=direct status=none
	dstctl node resume v "$good"
	sleep 130
	dstctl volume resize v --size 5M
	[[ $(holders) == *$good* ]]
	[[ $(holders) == *$sick* ]]
	not reads $((800 * 512))
	status_says "node $good may still have them.* its version MAY BE OLD"
	for nr in $(holders); do [ "$nr" = "$good" ] || dstctl volume scrub v --repair --source "$nr" --accept-data-loss --wait || true; done
	volume_is v lost 4096
	dstctl volume scrub v --repair --source "$good" --accept-data-loss
	retry 5 volume_is v lost 0
	got "$old" /dev/dst/v
	in_time held_by 2
}

@test "a suspect extent heals each loss, and keeps all its holders" {
	filled 5 spread --param heal=5 --checksums off
	spoil "/dev/sim$sick" $((($(place "$sick") - 2048) * 512)) 4096
	not dstctl volume scrub v --wait
	dstctl node suspend v "$good"
	in_time held_by 3
	dstctl node suspend v "$sick"
	in_time held_by 4
	in_time volume_is v least_copies 2
	stop v
	again v "${all[@]}"
	in_sync v
	dstctl volume scrub v --repair --source "$good" --accept-data-loss --wait
	in_time held_by 2
	got "$old" /dev/dst/v
}

@test "--accept-data-loss removes a node that may have lost sectors" {
	heals_around true
	in_time node_is v "$good" used $((1 << 20))
	dstctl node remove v "$good" --accept-data-loss
	volume_is v nr_nodes 3
	volume_is v lost 4096
}

@test "copies that differ all stay until a repair, also across a restart" {
	filled 3 mirror --checksums off
	spoil /dev/sim0 $((800 * 512)) 4096
	not dstctl volume scrub v --wait
	stop v
	again v "${all[@]}"
	volume_is v suspect $((1 << 20))
	refused "only good version" dstctl node remove v 1
	dstctl volume policy v linear --accept-data-loss
	sleep 130
	held_by 3
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait
	in_time held_by 1
	volume_is v suspect 0
	got "$old" /dev/dst/v
}

@test "a disk that is replaced stays while the copies differ" {
	filled 2 mirror --checksums off
	spoil /dev/sim0 $((800 * 512)) 4096
	not dstctl volume scrub v --wait
	refused "only good version" dstctl node replace v 1 /dev/sim2 --wait
	sleep 130
	status_says "node 1 can't leave"
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait
	in_time volume_is v nr_nodes 2
	got "$old" /dev/dst/v
}

@test "a repair from the wrong source overwrites nothing after it was stopped" {
	filled 2 mirror --checksums off
	spoil /dev/sim0 $((800 * 512)) 4096
	sim 1 hang 1
	dstctl volume scrub v --repair --source 0 --accept-data-loss
	sleep 1
	dstctl volume scrub v --stop
	sim 1 hang 0
	sleep 5
	got "$old" /dev/sim1
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait
	got "$old" /dev/sim0
}

@test "after a failed read, neither a command nor a blank disk takes the place of the copy that is away" {
	filled 2 mirror
	dstctl node suspend v 1
	rot 0
	not reads $((800 * 512))
	refused "only good version" dstctl node replace v 1 /dev/sim2
	refused "only good version" dstctl node remove v 1
	dd if=/dev/sim1 of="$BATS_TEST_TMPDIR/disk" bs=1M status=none
	dd if=/dev/sim2 of=/dev/sim1 bs=1M oflag=direct status=none
	dstctl node resume v 1
	because 1 rejected "the old one may have data"
	dd if="$BATS_TEST_TMPDIR/disk" of=/dev/sim3 bs=1M oflag=direct status=none
	dstctl node replace v 1 /dev/sim3
	in_sync v
	in_time volume_is v suspect 0
	got "$old" /dev/dst/v
}

@test "a local disk that waits for the night is healed, but is not called lost" {
	filled 3 spread --param heal=5 --param resync_from=$(((EPOCHSECONDS / 3600 + 3) % 24))
	dstctl node suspend v 1
	put "$new" /dev/dst/v
	dstctl node resume v 1
	in_time node_is v 1 used 0
	status_says "until its resync can begin"
	not status_says "lost for good"
}

@test "a failed read that was repaired keeps no node" {
	filled 3 mirror
	dstctl node suspend v 2
	rot 0
	for _ in {1..20}; do got "$old" /dev/dst/v; done
	dstctl node replace v 2 /dev/sim3
	in_sync v
	volume_is v suspect 0
}

@test "the removal of a copy first repairs a bad sector that nobody has read" {
	filled 2 mirror
	rot 0
	dstctl node remove v 1
	volume_is v nr_nodes 1
	got "$old" /dev/dst/v
}

@test "a removal that can't read the other copies at once leaves that to a pass" {
	filled 2 mirror
	rot 0
	sim 0 delay 3000000 100
	dstctl node remove v 1
	node_is v 1 leaving true
	sim 0 delay 100 100
	in_time volume_is v nr_nodes 1
	got "$old" /dev/dst/v
}

@test "fewer copies: the copy that stays is read first, and one that is away stays if that fails" {
	filled 2 mirror
	rot 0
	dstctl node suspend v 1
	dstctl volume policy v linear --accept-data-loss
	sleep 130
	equal used "$(used)" "4 1"
	dstctl node resume v 1
	in_time held_by 1
	got "$old" /dev/dst/v
}

@test "a new policy inherits the copies, or needs --accept-data-loss" {
	warning_allow 'this drops --param'
	filled 4 spread --param copies=3 --param min_copies=2 --param spare=0
	dstctl volume policy v stripe --wait
	equal copies "$(volume_field v least_copies) $(volume_field v min_copies)" "3 2"
	refused "has 3 copies, and policy 'linear' would keep only 1" dstctl volume policy v linear
	refused "would keep only 1" dstctl volume set v --unset-param copies --unset-param min_copies
	run -0 dstctl volume set v --param copies=2
	equal warning "${lines[0]}" "dstctl: warning: volume v has 3 copies, and will keep only 2"
}

@test "an outdated node with the last copy is not replaced, and the status does not advise that" {
	warning_allow 'is down until the node is resumed'
	filled 5 spread
	dstctl node suspend v "$good"
	put "$new" /dev/dst/v
	dstctl node suspend v "$sick"
	refused "last copy" dstctl node replace v "$good" "$(disk a 12)"
	status_says 'dstctl volume recover v'
	not status_says 'node replace'
}

@test "an assembly from a snapshot alone does not overwrite it" {
	mirrored 3 8
	patterns 1
	put "$old" /dev/dst/v
	quiet v
	snapshot=$(disk s 8)
	dd if=/dev/d1 of="$snapshot" bs=1M iflag=direct oflag=direct status=none
	put "$new" /dev/dst/v
	quiet v
	stop v
	before=$(sum "$snapshot")
	refused "old copy of node 1" dstctl volume assemble v "$snapshot"
	equal snapshot "$(sum "$snapshot")" "$before"
	again v "$snapshot" "${where[0]}"
	in_sync v
	got "$new" "$snapshot"
}

# no_majority: a repair without a source leaves the only right copy, on node 1, alone
no_majority() {
	refused "differ" dstctl volume scrub v --repair --accept-data-loss --wait
	equal blamed "$(dstctl node show v --json | jq 'map(.wrong) | add')" 0
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait
	got "$old" /dev/dst/v
	in_time volume_is v suspect 0
}

@test "a copy that is added after a scrub has found a difference makes no majority" {
	filled 2 mirror --checksums off
	spoil /dev/sim0 $((800 * 512)) 4096
	not dstctl volume scrub v --wait
	dstctl node add v /dev/sim2
	in_sync v
	no_majority
}

# mismatched N: a scrub has found that node 0 of N differs from the others
mismatched() {
	filled "$1" mirror --checksums off
	spoil /dev/sim0 $((800 * 512)) 4096
	not dstctl volume scrub v --wait
}
# rewrite BLOCK: gives 4 KiB of v and of $old the data of $new
rewrite() {
	dd if="$new" of="$old" bs=4k skip="$1" seek="$1" count=1 conv=notrunc status=none
	dd if="$new" of=/dev/dst/v bs=4k skip="$1" seek="$1" count=1 oflag=direct status=none
}
# misses NODE COMMAND...: the node is away during the command, and returns after a crash
misses() {
	dstctl node suspend v "$1"
	"${@:2}"
	dstctl volume stop v --force
	again v "${all[@]}"
	in_sync v
}
# repairs [OPTION...]: after such a repair v has $old on all nodes, and is healthy
repairs() {
	dstctl volume scrub v --repair "$@" --accept-data-loss --wait
	for nr in "${all[@]}"; do got "$old" "$nr"; done
	in_time volume_is v suspect 0
	status_says HEALTHY
}

@test "a resync from the wrong one of three copies leaves the majority as it is" {
	mismatched 3
	misses 2 rewrite 0
	repairs
}

@test "a resync leaves the right one of two copies its version" {
	mismatched 2
	misses 1 rewrite 101
	status_says DEGRADED
	volume_is v maybe_wrong 0
	dstctl map v | grep -x 'differ   sectors 800 to 807'
	repairs --source 1
}

@test "a copy that was away during the scrub keeps its version, too" {
	filled 3 mirror
	dstctl node suspend v 2
	spoil /dev/sim0 $((800 * 512)) 4096
	not dstctl volume scrub v --wait
	rewrite 101
	dstctl node resume v 2
	in_sync v
	repairs
}

@test "so does the last of nine copies" {
	mismatched 9
	dstctl node suspend v 8
	rewrite 101
	dstctl node resume v 8
	sleep 60
	cmp -n 4096 -i $((800 * 512)):$((2848 * 512)) "$old" /dev/sim8
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait || :
	in_sync v
	repairs --source 1
}

@test "so does the comparison after a crash" {
	mismatched 2
	rewrite 101
	dstctl volume stop v --force
	again v "${all[@]}"
	quiet v
	repairs --source 1
}

# gets_right_copy N: the new node N gets the right version, and then misses a write beside it
gets_right_copy() {
	mismatched "$1"
	dstctl node suspend v 0
	dstctl node add v "/dev/sim$1"
	retry 30 state_is "$1" in-sync
	dstctl node resume v 0
	in_sync v
	dstctl node suspend v "$1"
	rewrite 101
}
# keeps_version NODE OTHER...: the node returns, and the others have wrong data
keeps_version() {
	for nr in "${@:2}"; do spoil "/dev/sim$nr" $((($(place "$nr") - 2048) * 512)) 4096; done
	dstctl node resume v "$1"
	sleep 30
	cmp -n 4096 -i $((800 * 512)):$(($(place "$1") * 512)) "$old" "/dev/sim$1"
}

@test "a copy that was added after the scrub keeps its version" {
	gets_right_copy 3
	keeps_version 3 1 2
	in_sync v
}

@test "so does an eighth one, without the operator" {
	gets_right_copy 7
	keeps_version 7 {1..6}
	in_sync v
}

@test "so does a ninth one" {
	gets_right_copy 8
	keeps_version 8 {1..7}
	volume_is v mismatch_overflow $((1 << 20))
	status_says "too many places or copies"
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait || :
	in_sync v
}

@test "so does one that a move has made" {
	filled 3 spread --param heal=5 --checksums off
	spoil "/dev/sim$sick" $((($(place "$sick") - 2048) * 512)) 4096
	not dstctl volume scrub v --wait
	dstctl node suspend v "$sick"
	in_time held_by 3
	dstctl node resume v "$sick"
	in_sync v
	dstctl node suspend v $((3 - good - sick))
	rewrite 101
	keeps_version $((3 - good - sick)) "$good"
	in_sync v
}

@test "so does one whose resync has not ended" {
	mismatched 3
	dstctl node suspend v 0
	fault region_ms 2000
	dstctl node add v /dev/sim3
	retry 30 node_is v 3 dirty $((3 << 20))
	dstctl volume set v --resync pause
	fault region_ms 0
	sleep 30
	state_is 3 syncing
	dstctl node suspend v 3
	rewrite 101
	dstctl volume set v --resync resume
	keeps_version 3 1 2
	state_is 3 in-sync
}

@test "a new copy keeps nothing that it has not got yet" {
	mismatched 3
	dstctl node suspend v 0
	dstctl volume set v --resync pause
	dstctl node add v /dev/sim3
	sleep 30
	dstctl volume set v --resync resume
	retry 30 state_is 3 in-sync
	got "$old" /dev/sim3
}

@test "a copy that has missed a write to mismatched sectors gets that" {
	mismatched 2
	misses 1 rewrite 100
	got "$old" /dev/sim1
	dstctl volume scrub v --wait
}

# renew: discards the first MiB, and writes its first block
renew() {
	blkdiscard -f --length 1M /dev/dst/v
	dd if=/dev/zero of="$old" bs=1M count=1 conv=notrunc status=none
	rewrite 0
}

@test "a copy that has missed the discard of mismatched sectors gets their zeroes" {
	mismatched 2
	misses 1 renew
	got "$old" /dev/sim1
}

@test "a disk that was rolled back keeps no version of mismatched sectors" {
	filled 2 mirror --checksums off
	dd if=/dev/sim0 of=/dev/sim4 bs=1M iflag=direct oflag=direct status=none
	rewrite 100
	spoil /dev/sim0 $((800 * 512)) 4096
	not dstctl volume scrub v --wait
	misses 0 dd if=/dev/sim4 of=/dev/sim0 bs=1M iflag=direct oflag=direct status=none
	got "$old" /dev/sim0
	status_says "THE DATA MAY BE WRONG"
	refused "may agree on wrong data" dstctl volume scrub v --wait
	repairs --source 1
}

# bats test_tags=latency
@test "a resync waits for the operator where the copies differ in too many places" {
	policies mirror
	all=("$(disk a 40)" "$(disk b 40)")
	volume v --size 32M --checksums off --policy mirror "${all[@]}"
	patterns 32
	put "$old" /dev/dst/v
	quiet v
	spoil /dev/a 0 $((30 << 20))
	# One region at a time, so that the list fills from the start of the volume.
	dstctl volume set v --resync-limit 1M
	not dstctl volume scrub v --wait
	dstctl volume set v --resync-limit none
	volume_is v mismatch_overflow $((14 << 20))
	dstctl node suspend v 1
	for block in 0 $((29 * 256)) $((31 * 256)); do rewrite $block; done
	dstctl node resume v 1
	sleep 120
	node_is v 1 dirty 4096
	status_says "too many places"
	equal list "$(dstctl map v | grep ^waits)" "waits    sectors $((29 * 2048)) to $((30 * 2048 - 1))"
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait || :
	cmp -n $((29 << 20)) "$old" /dev/dst/v
	dd if=/dev/b of=/dev/dst/v bs=4k skip=$((30 * 256 + 1)) seek=$((29 * 256 + 1)) count=255 iflag=direct oflag=direct status=none
	dstctl volume scrub v --repair --source 0 --accept-data-loss --wait || :
	in_sync v
	repairs --source 0
}

@test "the repair of a bad sector does not end the warning about a difference" {
	filled 2 mirror --checksums off
	spoil /dev/sim0 $((800 * 512)) 4096
	not dstctl volume scrub v --wait
	rot 1
	not dstctl volume scrub v --wait
	sleep 130
	refused "may agree on wrong data" dstctl volume scrub v --wait
	volume_is v maybe_wrong $((1 << 20))
}

@test "what a hung disk has not read is not overwritten" {
	filled 2 mirror --checksums off
	spoil /dev/sim0 $((800 * 512)) 4096
	sim 1 hang 3
	dstctl volume scrub v
	sleep 20
	sim 1 hang 0
	in_sync v
	sleep 60
	not dstctl volume scrub v --wait
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait
	got "$old" /dev/dst/v
}

@test "the warning about a difference can be ended when only one copy is left" {
	filled 2 mirror --checksums off
	spoil /dev/sim0 $((800 * 512)) 4096
	not dstctl volume scrub v --wait
	dstctl node suspend v 0
	dstctl node remove v 0 --accept-data-loss
	dstctl volume scrub v --repair --source 1 --accept-data-loss --wait
	volume_is v mismatched 0
	in_time volume_is v suspect 0
	got "$old" /dev/dst/v
}

@test "a witness beside a snapshot is no consent to overwrite it" {
	mirrored 2 8
	dstctl node add v "$(disk w 4)" --witness
	patterns 1
	put "$old" /dev/dst/v
	quiet v
	dd if=/dev/d1 of="$(disk s 8)" bs=1M iflag=direct oflag=direct status=none
	put "$new" /dev/dst/v
	quiet v
	stop v
	before=$(sum /dev/s)
	refused "old copy of node 1" dstctl volume assemble v /dev/s /dev/w
	equal snapshot "$(sum /dev/s)" "$before"
}

@test "a blank disk with another name does not become a node by getting its device number" {
	filled 2 mirror
	number=$(< /sys/block/sim1/dev)
	dstctl node suspend v 1
	sim 1 off 0
	sleep 5
	sim 5 add $((12 * 2048)) 0
	defer sim 5 remove
	equal number "$(< /sys/block/sim5/dev)" "$number"
	dstctl node resume v 1
	because 1 rejected "another name"
	sim 1 on
	dstctl node rejoin /dev/sim1
	in_sync v
}
