#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The writer of an export: reconnect, takeover and suspend.
# build/wirepeer simulates the initiators, and dm-delay holds requests at the disk.
load ../lib/helpers
load ../lib/volumes
load ../lib/peers

other=00000000-0000-0000-0000-000000000002
third=00000000-0000-0000-0000-000000000003

# on_offer [OPTION...]: creates export e
on_offer() {
	local a
	a=$(disk a 8)
	exported e "$a" "$@"
}

# held [MILLISECONDS]: creates export e on a disk that holds writes until release, or for that time. Reads complete at once.
held() {
	requires module dm_delay
	modprobe dm_delay
	held=$(disk a 8)
	dm_disk held "0 $(sectors "$held") delay $held 0 0 $held 0 ${1:-600000}" > /dev/null
	exported e /dev/mapper/held
	defer release
}
# When a dm table is replaced, its delayed requests complete.
release() { dm_table held "0 $(sectors "$held") linear $held 0"; }

# start NAME ARGUMENT...: starts an initiator in the background, with its output in file NAME. Returns when it has received
# WELCOME, or printed a line that matches $wait.
start() {
	local name=$1
	shift
	background "$peer" --seconds 90 "$@" > "$BATS_TEST_TMPDIR/$name"
	retry 10 said "$name" "${wait-welcome}"
}
# parked NAME ARGUMENT...: starts an initiator in the background that must not get an answer yet
parked() {
	wait=hello start "$@"
	sleep 1
	not grep -E 'welcome|reject|closed' "$BATS_TEST_TMPDIR/$1"
}
# said NAME REGEX...: for each REGEX, a line in the output of that initiator must match
said() {
	local regex
	for regex in "${@:2}"; do grep -qE "^$regex" "$BATS_TEST_TMPDIR/$1" || { echo "$1 has not said $regex, but:"; cat "$BATS_TEST_TMPDIR/$1"; return 1; }; done
}
instance() { sed -n 's/^instance=//p' "$BATS_TEST_TMPDIR/$1"; }
rejected() { dstctl export show e --json | jq .rejected; }

# ---- reconnect

@test "a reconnecting instance replaces its old session when the disk has completed the old writes" {
	held
	wait=submitted start old --instance 5 --seed 170 submit "$tcp" e
	parked new --instance 5 read "$tcp" e
	retry 5 said old 'bye .*status=37' closed
	not said new welcome
	release
	retry 10 said new 'read byte=aa'
	retry 5 sessions_are e 0
	equal rejected "$(rejected)" 0
}

@test "a HELLO message that waits for the old session is not subject to the handshake timeout" {
	held
	wait=submitted start old --instance 5 --seed 170 submit "$tcp" e
	parked new --instance 5 read "$tcp" e
	sleep 8
	not said new 'welcome|reject|closed'
	release
	retry 10 said new 'read byte=aa'
	equal rejected "$(rejected)" 0
}

@test "if two HELLO messages of one instance wait, the newer one gets the session" {
	held
	wait=submitted start old --instance 5 submit "$tcp" e
	parked first --instance 5 watch "$tcp" e
	parked second --instance 5 watch "$tcp" e
	retry 5 said first "reject status=37 .*volume 'wirepeer' has opened a newer session with export 'e'"
	release
	retry 10 said second welcome
	not said first welcome
	equal sessions "$(sessions e)" 1
	not said second bye
}

@test "another instance of the same volume is refused while the first one is connected" {
	on_offer
	start first --instance 5 watch "$tcp" e
	says "^reject status=33 .*busy: volume 'wirepeer' uses it as writer" 3 --instance 6 hello "$tcp" e
	says "^reject status=33 .*busy" 3 --client $other --instance 5 hello "$tcp" e
	not said first bye
}

@test "a session that has said BYE delays a new writer, but does not cause a refusal" {
	held
	wait=submitted start old --seed 187 leave "$tcp" e
	retry 5 said old closed
	parked new --client $other read "$tcp" e
	release
	retry 10 said new 'read byte=bb'
}

@test "an export has the same instance number for all sessions, and a new one after it is added again" {
	on_offer
	says '^welcome' 0 hello "$tcp" e
	first=$(instance out)
	retry 5 says '^welcome' 0 --client $other hello "$tcp" e
	equal instance "$(instance out)" "$first"
	dstctl export remove --force e
	exported e /dev/a
	says '^welcome' 0 hello "$tcp" e
	not equal instance "$(instance out)" "$first"
}

# ---- takeover

@test "a takeover fences the old writer, and starts when the disk has completed the old writes" {
	held
	wait=submitted start old --instance 5 --seed 170 submit "$tcp" e
	says "^reject status=33" 3 --client $other hello "$tcp" e
	parked new --client $other --takeover read "$tcp" e
	retry 5 said old 'bye .*status=40' closed
	not said new welcome
	release
	retry 10 said new 'read byte=aa'
	# The target remembers nothing. Only the superblock can tell the old writer that it has lost.
	retry 5 sessions_are e 0
	says '^welcome' 0 --instance 5 hello "$tcp" e
}

@test "if two initiators take over at the same time, the last one gets the export" {
	held
	wait=submitted start old --instance 5 submit "$tcp" e
	parked first --client $other --instance 6 --takeover watch "$tcp" e
	parked second --client $third --instance 7 --takeover watch "$tcp" e
	said old 'bye .*status=40' closed
	release
	retry 10 said second welcome
	said first welcome 'bye .*status=40' closed
	equal sessions "$(sessions e)" 1
	not said second bye
	says "^reject status=33" 3 --client $other --instance 6 hello "$tcp" e
}

@test "during a pending takeover, other initiators are refused" {
	held
	wait=submitted start old --instance 5 submit "$tcp" e
	parked again --instance 5 watch "$tcp" e
	parked new --client $other --takeover watch "$tcp" e
	says "^reject status=33 .*busy" 3 --client $third hello "$tcp" e
	release
	retry 10 said again 'bye .*status=40'
	retry 10 said new welcome
}

@test "a takeover of a shared export fences all writers, but no readers" {
	on_offer --shared
	start a --role shared --instance 5 watch "$tcp" e
	start b --role shared --client $other watch "$tcp" e
	start c --role reader --client $third watch "$tcp" e
	start d --client 00000000-0000-0000-0000-000000000004 --takeover watch "$tcp" e
	retry 5 said a 'bye .*status=40' closed
	retry 5 said b 'bye .*status=40' closed
	not said c bye
	equal sessions "$(sessions e)" 2
	says "^reject status=33" 3 --role shared --instance 5 hello "$tcp" e
}

@test "IF_OLDER ends only the session of a writer of the same volume with a lower term" {
	on_offer
	start old --instance 5 --term 7 watch "$tcp" e
	says "^reject status=33" 3 --instance 6 --term 8 hello "$tcp" e
	says "^reject status=33" 3 --instance 6 --term 7 --if-older hello "$tcp" e
	says "^reject status=33" 3 --client $other --term 8 --if-older hello "$tcp" e
	not said old bye
	says '^welcome' 0 --instance 6 --term 8 --if-older hello "$tcp" e
	retry 5 said old 'bye .*status=40' closed
	# A claimant that has gone locks nobody out.
	retry 5 sessions_are e 0
	says '^welcome' 0 --instance 5 --term 7 hello "$tcp" e
}

@test "a takeover that is refused for an invalid role or version fences no writer" {
	on_offer
	start old watch "$tcp" e
	says "^reject status=33" 3 --role shared --client $other hello "$tcp" e
	says "^reject status=34" 3 --client $other --takeover future "$tcp" e
	not said old bye
	equal sessions "$(sessions e)" 1
}

# Guards against: DST connects as a writer only to read what is on the disk, and fences the real writer,
# which is disconnected for a moment.
# bats test_tags=kernel
@test "reading the metadata of a disk does not fence its writer while it is disconnected" {
	local there=dst://127.0.0.1
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	owned() { says '^welcome' 0 --instance 5 hello "$tcp" "$1" && retry 5 sessions_are "$1" 0; }
	mkfs.ext4 -q /dev/c
	exported c /dev/c
	owned c
	refused "node 0 is not blank" dstctl volume create v --policy mirror $there/c
	owned c
	exported b /dev/b
	volume v --policy mirror /dev/a $there/b
	retry 60 node_is v 1 state in-sync
	refused "the new disk is not blank" dstctl node add v $there/c
	owned c
	refused "the new disk is not blank" dstctl node replace v 1 $there/c
	owned c
	dstctl export remove --force c
	stop v
	dstctl export remove --force b
	dst volume recover v --force-quorum --accept-data-loss /dev/a $there/b
	exported b /dev/c
	owned b
	retry 20 node_is v 1 state rejected
	owned b
	dstctl node resume v 1
	retry 20 node_is v 1 state rejected
	owned b
	dstctl export remove --force b
	exported b /dev/b
	dstctl node resume v 1
	retry 30 node_is v 1 state in-sync
}

# Guards against: the old node waits until the new writer disconnects for a moment, and connects as the writer that it was.
# bats test_tags=kernel
@test "a node that was in service does not fence the new writer of its export" {
	local there=dst://127.0.0.1 name
	policies mirror
	for name in a b c; do disk $name 16 > /dev/null; done
	owned() { says '^welcome' 0 --instance 5 hello "$tcp" b && retry 5 sessions_are b 0; }
	exported b /dev/b
	volume v --policy mirror /dev/a $there/b
	retry 60 node_is v 1 state in-sync
	dstctl node suspend v 1
	retry 10 sessions_are b 0
	dstctl export remove --force b
	mkfs.ext4 -q /dev/c
	exported b /dev/c
	start owner --instance 5 watch "$tcp" b
	retry 5 sessions_are b 1
	dstctl node resume v 1
	# DST connects at once, and is refused, because the new writer is connected.
	sleep 2
	kill "$background"
	retry 30 node_is v 1 state rejected
	owned
}

@test "an initiator that disconnects while it waits leaves nothing behind" {
	held
	wait=submitted start old --instance 5 submit "$tcp" e
	parked new --client $other --takeover watch "$tcp" e
	kill "$background"
	parked next --client $third --takeover watch "$tcp" e
	release
	retry 10 said next welcome
	not said next bye
	equal sessions "$(sessions e)" 1
}

@test "an export can be removed while HELLO messages wait" {
	held
	wait=submitted start old --instance 5 submit "$tcp" e
	parked first --instance 5 watch "$tcp" e
	parked second --client $other --takeover watch "$tcp" e
	said old 'bye .*status=37' closed
	background dstctl export remove --force e
	defer release # register this before anything waits for the removal
	# This instance was fenced by the takeover. It can get that answer before it is told that the export is removed.
	retry 5 said first "reject status=(40|32)"
	retry 5 said second "reject status=32 .*no export named 'e' here"
	release
	wait "$background"
}

@test "many waiting and aborted HELLO messages block nothing, and leave nothing behind" {
	local n pids=()
	held 300
	for n in {1..40}; do
		"$peer" --seconds 20 --client "00000000-0000-0000-0000-00000000000$((n % 3))" --instance $((n % 5 + 1)) \
			--takeover --seed "$n" submit "$tcp" e > "$BATS_TEST_TMPDIR/peer-$n" & pids+=($!)
		[ $((n % 4)) != 0 ] || kill "${pids[$((RANDOM % n))]}" 2> /dev/null || :
		sleep 0.05
	done
	sleep 2
	kill "${pids[@]}" 2> /dev/null || :
	wait "${pids[@]}" || :
	retry 20 sessions_are e 0
	says '^welcome' 0 --client $other --instance 99 hello "$tcp" e
	at_most 10 dstctl export remove --force e
}

# ---- suspend

suspended() { dstctl export show e --json | jq -r .suspended; }
suspended_is() { [ "$(suspended)" = "$1" ]; }
# suspending: suspends export e in the background, with the error messages in file suspend
suspending() {
	background dstctl export suspend e 2> "$BATS_TEST_TMPDIR/suspend"
	retry 5 suspended_is true
}

@test "a suspended export ends all sessions, and refuses new ones until it is resumed" {
	local life
	on_offer --shared
	equal suspended "$(suspended)" false
	start stays --role shared watch "$tcp" e
	start leaves --role shared --client $other polite "$tcp" e
	life=$(instance leaves)
	at_most 20 dstctl export suspend e
	retry 5 said stays 'suspending tag=0 status=0 length=0' 'bye .*status=41' closed
	retry 5 said leaves suspending closed
	not said leaves bye
	equal suspended "$(suspended)" true
	equal sessions "$(sessions e)" 0
	says "^reject status=41 .*export 'e' is suspended: try again later" 3 --role shared hello "$tcp" e
	says "^reject status=41" 3 --client $third --takeover hello "$tcp" e
	refused "export 'e' is suspended already" dstctl export suspend e
	dstctl export resume e
	refused "export 'e' is not suspended" dstctl export resume e
	refused "no export named 'f'" dstctl export suspend f
	refused "no export named 'f'" dstctl export resume f
	equal suspended "$(suspended)" false
	says '^welcome' 0 --role shared hello "$tcp" e
	equal instance "$(instance out)" "$life"
}

@test "export suspend waits for requests in flight, and the initiator gets its reply" {
	held
	wait=submitted start old submit "$tcp" e
	suspending
	retry 5 said old suspending
	sleep 3
	not said old bye
	release
	wait "$background"
	retry 5 said old 'write tag=1 status=0' 'bye .*status=41' closed
}

@test "export suspend disconnects an initiator that does not leave within 30 seconds" {
	local start=$SECONDS
	held 1000
	start old busy "$tcp" e
	at_most 60 dstctl export suspend e
	[ $((SECONDS - start)) -ge 29 ]
	retry 5 said old suspending 'bye status=41' closed
	equal sessions "$(sessions e)" 0
}

# bats test_tags=kernel
@test "if export suspend is interrupted, all initiators are disconnected, and the export is suspended" {
	held
	wait=submitted start old submit "$tcp" e
	suspending
	kill "$background"
	retry 5 has_ended "$background"
	retry 5 said old 'bye .*status=41' closed
	equal suspended "$(suspended)" true
	equal sessions "$(sessions e)" 1
	release
	retry 10 sessions_are e 0
	dstctl export resume e
	says '^welcome' 0 --client $other hello "$tcp" e
}

# Guards against: netlink sends no answer after a signal, and the library waits for one for ever.
# bats test_tags=kernel
@test "a command that is stopped and continued in a wait says that it was interrupted" {
	held
	wait=submitted start old submit "$tcp" e
	suspending
	kill -STOP "$background"
	retry 5 said old closed
	kill -CONT "$background"
	retry 5 has_ended "$background"
	grep -q "a signal has interrupted the command" "$BATS_TEST_TMPDIR/suspend"
	release
}

@test "an export can be resumed or removed while it is being suspended" {
	held
	wait=submitted start old submit "$tcp" e
	suspending
	dstctl export resume e
	wait "$background" || equal status "$?" 1
	grep -q "export 'e' was resumed meanwhile" "$BATS_TEST_TMPDIR/suspend"
	not said old bye
	suspending
	background dstctl export remove --force e
	defer release # register this before anything waits for the removal
	retry 10 grep -q "export 'e' was removed meanwhile" "$BATS_TEST_TMPDIR/suspend"
	retry 5 said old 'bye .*status=39'
	release
	wait "$background"
}

@test "waiting HELLO messages are refused when the export is suspended" {
	held
	wait=submitted start old --instance 5 submit "$tcp" e
	parked first --client $other --takeover watch "$tcp" e
	parked second --client $third --takeover watch "$tcp" e
	suspending
	retry 5 said first 'reject status=41'
	retry 5 said second 'reject status=41'
	release
	wait "$background"
}

@test "a suspended export keeps its instance number if its cache was flushed, and gets a new one if not" {
	local a life
	requires module dm_flakey
	modprobe dm_flakey
	a=$(disk a 8 cache=4)
	dm_linear lin "$a" > /dev/null
	exported e /dev/mapper/lin
	start old watch "$tcp" e
	life=$(instance old)
	dstctl export suspend e
	dstctl export resume e
	says '^welcome' 0 hello "$tcp" e
	equal instance "$(instance out)" "$life"
	dm_table lin "0 $(sectors "$a") flakey $a 0 0 10"
	refused "'e' is suspended, but can't be flushed" dstctl export suspend e
	equal suspended "$(suspended)" true
	dm_heal lin "$a"
	dstctl export resume e
	says '^welcome' 0 hello "$tcp" e
	not equal instance "$(instance out)" "$life"
}

# Guards against: an initiator connects before the flush fails.
# It gets the old instance number, and never learns that data is lost.
# bats test_tags=kernel
@test "an export can't be resumed while its disk is being flushed" {
	local a life through
	requires module dm_delay dm_flakey
	modprobe dm_delay
	modprobe dm_flakey
	a=$(disk a 8 cache=4)
	dm_linear lin "$a" > /dev/null
	dm_disk slow "0 $(sectors "$a") delay /dev/mapper/lin 0 0 /dev/mapper/lin 0 0 /dev/mapper/lin 0 600000" > /dev/null
	exported e /dev/mapper/slow
	through="0 $(sectors "$a") linear /dev/mapper/lin 0"
	defer dm_table slow "$through"
	says '^welcome' 0 hello "$tcp" e
	life=$(instance out)
	retry 5 sessions_are e 0
	suspending
	sleep 1 # no session is left, so the disk is being flushed now
	background dstctl export resume e
	sleep 1
	kill -0 "$background"
	equal suspended "$(suspended)" true
	says '^reject status=41' 3 hello "$tcp" e
	dm_table lin "0 $(sectors "$a") flakey $a 0 0 10"
	dm_table slow "$through"
	wait "$background"
	retry 5 grep -q "'e' is suspended, but can't be flushed" "$BATS_TEST_TMPDIR/suspend"
	dm_heal lin "$a"
	says '^welcome' 0 hello "$tcp" e
	not equal instance "$(instance out)" "$life"
}

# bats test_tags=kernel
@test "an export gets a new instance number if suspending was interrupted before the flush" {
	local a life
	requires module dm_delay
	modprobe dm_delay
	a=$(disk a 8 cache=4)
	dm_disk slow "0 $(sectors "$a") delay $a 0 0 $a 0 600000" > /dev/null
	exported e /dev/mapper/slow
	says '^welcome' 0 hello "$tcp" e
	life=$(instance out)
	retry 5 sessions_are e 0
	wait=submitted start old submit "$tcp" e
	suspending
	refused "'e' is suspended already" dstctl export suspend e
	kill "$background"
	retry 5 has_ended "$background"
	dm_table slow "0 $(sectors "$a") linear $a 0"
	retry 10 sessions_are e 0
	dstctl export resume e
	says '^welcome' 0 hello "$tcp" e
	not equal instance "$(instance out)" "$life"
}

# bats test_tags=kernel
@test "events report fenced sessions, and suspended and resumed exports" {
	local events=$BATS_TEST_TMPDIR/events
	: > "$events"
	background dstctl events --json >> "$events"
	on_offer
	retry 5 eval 'dstctl export remove --force e; exported e /dev/a && grep -q added "$events"'
	start old --volume lost watch "$tcp" e
	says '^welcome' 0 --volume won --client $other --takeover hello "$tcp" e
	retry 5 sessions_are e 0
	dstctl export suspend e
	dstctl export resume e
	changes() { jq -r "select(.kind == \"$1\" and .name == \"e\") | \"\(.old)>\(.new)\"" "$events" | tail -n "$2" | paste -sd ' '; }
	retry 5 eval '[ "$(changes export 2)" = "added>suspended suspended>added" ]'
	equal session "$(changes session 5)" ">open open>fenced fenced>closed >open open>closed"
	jq -r .reason "$events" | grep -q "fenced: volume 'won' has taken export 'e' over from 'lost'"
}
