#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The timer completes or undoes the move of a node whose command was interrupted.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
export BATS_TEST_TIMEOUT=1800

# interrupted ARGUMENT...: the command is killed while v copies slowly to c
interrupted() {
	dd if=/dev/urandom of="$(device a)" bs=1M seek=2 count=18 oflag=direct status=none
	on a volume set v --resync-limit 64k
	run -124 inside a timeout 40 dstctl "$@"
	[[ $(holders) == *c* ]]
}

# bats test_tags=slow
@test "the timer completes an evacuation, also of a volume that had to wait for its turn" {
	local n
	pools a b w c
	pair
	fill a
	for n in 1 2 3 4; do on a volume create "v$n" --size 8M --on a,b --witness-on w; done
	for n in 1 2 3 4; do
		dd if=/dev/urandom of="$(device_of a "v$n")" bs=1M count=8 oflag=direct status=none
		on a volume set "v$n" --resync-limit 64k
	done
	interrupted machine evacuate b --to c
	equal copies "$(holders | tr -cd c)" cccc
	for n in '' 1 2 3 4; do on a volume set "v$n" --resync-limit none; done
	tick a a
	equal copies "$(holders)" "a a a a a c c c c c w w w w w"
	all_well a b c w
	isolate a
	becomes c primary
	intact c
}

# bats test_tags=slow
@test "a replacement whose new machine dies is undone, and another one is completed" {
	warning_allow 'will delete its former copy'
	pools a b w c d
	on a machine add b w c d
	on a cluster set --heal-after 60
	pair
	fill a
	interrupted node replace v 1 --on c
	isolate c
	_forget c
	sleep 90
	tick a
	equal places "$(places a)" a,b/w
	all_well a b w
	run -124 inside a timeout 40 dstctl node replace v 1 --on d
	on a volume set v --resync-limit none
	tick a
	equal places "$(places a)" a,d/w
	isolate a
	becomes d primary
	intact d
}

# bats test_tags=slow
@test "an evacuation goes on to the next machine after a refusal, although sshd drops connections" {
	local n
	warning_allow "can't connect to the pool"
	defer sed -i /MaxStartups/d /etc/ssh/sshd_config
	pools a b c d
	for n in 1 2 3; do on a volume create "v$n" --size 8M --on a,b; done
	on a machine add c d
	pool c --allow 192.0.2.1
	echo 'MaxStartups 1' >> /etc/ssh/sshd_config
	kill -HUP "$(< "$BATS_TEST_TMPDIR/b.pid")"
	sleep 1
	# This connection takes the only place for a second and a half.
	inside a bash -c 'exec 3<> /dev/tcp/b/22; sleep 1.5' 3>&- 4>&- &
	sleep 0.1
	run -0 on a machine evacuate b
	[[ $output == *'moving its copy to c'* ]]
	[[ $output != *"can't read the pool"* ]]
	equal copies "$(holders)" "a a a d d d"
}

# bats test_tags=slow
@test "a dry run tells the moves that an interrupted evacuation has begun or planned" {
	local n
	pools a b c
	for n in 1 2 3 4 ''; do on a volume create "v$n" --size 20M --on a,b; done
	for n in 1 2 3 4; do
		dd if=/dev/urandom of="$(device_of a "v$n")" bs=1M count=8 oflag=direct status=none
		on a volume set "v$n" --resync-limit 64k
	done
	interrupted machine evacuate b --to c
	on a machine evacuate b --to c --dry-run --json > "$BATS_TEST_TMPDIR/plan"
	equal targets "$(jq -j '.volumes[].to' "$BATS_TEST_TMPDIR/plan")" ccccc
}

# bats test_tags=slow
@test "refused commands leave the primary and an earlier replacement alone" {
	pools a b w c d
	pair
	run -1 on a machine evacuate a --to b
	[[ $output != *'is the primary now'* ]]
	interrupted node replace v 1 --on c
	run -1 on a node replace v 1 --on d
	on a volume set v --resync-limit none
	tick a
	equal places "$(places a)" a,c/w
	runs_on c v
}
