#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# snapshot send and snapshot receive. The machines a and b share no key. SEED chooses the random history.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/pools
load ../lib/lvm-conf
export BATS_TEST_TIMEOUT=1800

setup() {
	common_setup
	stream=$BATS_TEST_TMPDIR/stream
}

# keep NAME: takes this snapshot of v, and notes its data. arrived NAME: the volume copy on b has that data
keep() { on a snapshot create v "$1" && dd if="$(device a)" of="$BATS_TEST_TMPDIR/$1" bs=1M iflag=direct status=none; }
arrived() { dd if="$(device_of b copy)" bs=1M iflag=direct status=none | cmp - "$BATS_TEST_TMPDIR/$1"; }
write_at() { dd if=/dev/urandom of="$(device a)" bs="$2" count=1 seek="$(numfmt --from=iec "$1")"B iflag=fullblock oflag=direct status=none; }
# stops REGEX: b refuses the stream for this reason, and tells how to go on
stops() { run -1 on b snapshot receive copy; echo "$output"; [[ $output =~ $1.*'is as it was'.*--resume ]]; }
volumes() { on b volume list --json | jq -r '.[].name' | xargs; }

@test "a random history arrives whole, as a full stream and differences" {
	local size=$((8 << 20)) n at len
	RANDOM=${SEED:-1}
	pools a b
	on a volume create v --size $size --on a
	for n in 1 2 3 4 5; do
		for _ in 1 2 3 4 5 6; do
			len=$((512 << RANDOM % 13))
			at=$((RANDOM * 512 % (size - len + 512)))
			case $((RANDOM % 4)) in
			0) blkdiscard -f -o $at -l $len "$(device a)" ;;
			1) blkdiscard -f -z -o $at -l $len "$(device a)" ;;
			*) write_at $at $len ;;
			esac
		done
		((n != 3)) || on a volume resize v --size $((size += 4 << 20))
		keep s$n
		if ((n == 1)); then on a snapshot send v s1; else on a snapshot send v s$((n - 1)) s$n; fi | on b snapshot receive copy
		arrived s$n
	done
	for n in 1 3; do cmp "$(on b snapshot open copy s$n)" "$BATS_TEST_TMPDIR/s$n"; done
	equal volumes "$(volumes)" copy
	all_well b
	for n in 1 3; do on b snapshot close copy s$n; done
	inside b sh -c "dstctl snapshot list copy --json | jq -r '.[:-2][].id' | xargs -rn1 dstctl snapshot delete copy"
	equal left "$(on b snapshot list copy --json | jq -r '.[].snapshot' | xargs)" "s4 s5"
}

# bats test_tags=slow
@test "a stream that is cut goes on from its token, and a bad one changes nothing" {
	local token
	pools a b
	on a volume create v --size 8M --on a
	write_at 0 6M
	keep one
	write_at 1M 3M
	keep two
	write_at 7M 64K
	keep three
	on a snapshot send v one > "$stream.1"
	on a snapshot send v one two > "$stream.2"
	on a snapshot send v two three > "$stream.3"
	[ "$(stat -c %s "$stream.3")" -lt 70000 ]
	refused 'not from .dstctl snapshot send' on b snapshot receive copy < "$BATS_TEST_TMPDIR/one"
	refused 'First receive its base' on b snapshot receive copy < "$stream.2"

	stops 'ends too early' < <(head -c 3500000 "$stream.1")
	token=$(on b snapshot receive copy --token)
	refused 'token is from another stream' on a snapshot send v two --resume "$token"
	on a snapshot send v one --resume "$token" > "$stream"
	[ "$(stat -c %s "$stream")" -lt 3200000 ]
	on b snapshot receive copy < "$stream"
	arrived one

	refused 'has this snapshot already' on b snapshot receive copy < "$stream.1"
	refused 'lacks the snapshot that the stream builds on' on b snapshot receive copy < "$stream.3"
	refused 'is open|in use' on b snapshot receive copy < "$stream.2" 9< "$(device_of b copy)"
	cp "$stream.2" "$stream"
	printf wrong | dd of="$stream" bs=1 seek=2500000 conv=notrunc status=none
	stops 'data of a record is damaged' < "$stream"
	arrived one
	on a snapshot send v one two --resume "$(on b snapshot receive copy --token)" | on b snapshot receive copy
	arrived two

	stops 'ends too early' < <(head -c -1 "$stream.3")
	on b snapshot receive copy --abort
	dd if=/dev/urandom of="$(device_of b copy)" bs=4k count=1 oflag=direct status=none
	refused 'has changed since its snapshot two' on b snapshot receive copy < "$stream.3"
	on b snapshot rollback copy two --no-snapshot
	on b snapshot receive copy < "$stream.3"
	arrived three
	equal volumes "$(volumes)" copy
	all_well b
}

# bats test_tags=slow
@test "two senders leave a snapshot closed, and a difference without room for its snapshot is refused at once" {
	local first
	pools a
	on a volume create v --size 8M --on a
	write_at 0 4M
	keep one
	on a snapshot send v one | { sleep 5; cat > "$stream"; } 3>&- 4>&- &
	first=$!
	sleep 2
	on a snapshot send v one | { sleep 10; cmp - "$stream"; }
	wait $first
	equal open "$(on a snapshot list v --json | jq -c '.[0].open_on')" '[]'

	on a snapshot receive copy < "$stream"
	write_at 0 8M
	keep two
	on a volume create rest --size $(($(on a pool show --json | jq .pool.free) / 1048576 - 8))M --on a
	on a snapshot send v one two > "$stream"
	refused 'room' on a snapshot receive copy < "$stream"
	dd if="$(device_of a copy)" bs=1M iflag=direct status=none | cmp - "$BATS_TEST_TMPDIR/one"
}

# bats test_tags=slow
@test "a snapshot with parity is sent, into a volume with failover" {
	policies spread
	pools a b c
	on a machine add b c
	on a volume create v --size 8M --parity 2+1 --here
	write_at 0 3M
	keep one
	write_at 2M 128K
	keep two
	promised() { on a pool show --json | jq .pool.promised; }
	before=$(promised)
	# A sender that is killed leaves its clone, which takes no room. The next one deletes it.
	inside a sh -c 'timeout -s KILL 30 dstctl snapshot send v two | sleep 31'
	on a volume list | grep v.send-
	equal promised "$(promised)" "$before"
	on a snapshot send v one | on b snapshot receive copy
	not grep v.send- <(on a volume list)
	on a snapshot send v one two > "$stream"
	[ "$(stat -c %s "$stream")" -lt 140000 ]
	on b snapshot receive copy < "$stream"
	arrived two
	equal copies "$(on b snapshot list copy --json | jq -c 'map(.machines | length)')" '[2,2]'
	all_well a b c
}

# bats test_tags=slow
@test "the restricted key takes no stream for requests, and a key for 'receive' works" {
	pools a b
	on a volume create v --size 8M --on a
	write_at 0 1M
	keep one
	restrict_key
	run -1 inside a sh -c 'dstctl snapshot send v one | ssh b dstctl snapshot receive copy'
	[[ $output == *"allows only 'dstctl pool serve'"* ]]
	sed -i 's/pool serve/snapshot receive copy/' /root/.ssh/authorized_keys
	inside a sh -c 'dstctl snapshot send v one | ssh b true'
	arrived one
}

# bats test_tags=slow
@test "a schedule keeps the snapshots of a stream that was cut" {
	local hour
	[ "${DST_KERNEL-}" = uml ] || skip "it sets the clock"
	pools a b
	on a volume create v --size 8M --on a
	on a snapshot schedule v --hourly 1
	defer date -s "@$((EPOCHSECONDS + 600))"
	for hour in 1 2 3 4 5; do
		write_at 0 3M
		date -s "2027-03-01 $hour:10 UTC"
		tick a
		if ((hour == 1)); then
			on a snapshot send v scheduled-20270301-0110 | on b snapshot receive copy
		else
			on a snapshot send v scheduled-20270301-0{1,"$hour"}10 | head -c 2M | not on b snapshot receive copy
		fi
	done
	equal kept "$(on a snapshot list v --json | jq -r '.[].snapshot[-3:]' | xargs)" "110 210 410 510"
	on a snapshot send v scheduled-20270301-0{1,2}10 --resume "$(on b snapshot receive copy --token)" | on b snapshot receive copy
}

# bats test_tags=slow
@test "data beyond 32 bits of bytes and of sectors is sent, scrubbed, and follows its volume" {
	local places=(0 4095M 5G 2047G 2500G $((3 * 2 ** 40 - 2 ** 20))) at name
	# samples DEVICE: prints a sum of what it has at each place, and behind that
	samples() {
		for at in "${places[@]}"; do dd if="$1" bs=1M count=2 skip="$(numfmt --from=iec "$at")"B iflag=direct status=none | cksum; done
	}
	# The disks are in memory, and LVM would fill their metadata with zeroes.
	lvm_conf 'allocation { zero_metadata = 0 }'
	bytes=4T pools a b c
	on a volume create v --size 3T --on a
	for name in one two; do
		for at in "${places[@]}"; do write_at "$at" 128K; done
		places+=(4G 2T)
		on a snapshot create v $name
		samples "$(device a)" > "$BATS_TEST_TMPDIR/$name"
		if [ $name = one ]; then on a snapshot send v one; else on a snapshot send v one two; fi | on b snapshot receive copy
		samples "$(device_of b copy)" | diff - "$BATS_TEST_TMPDIR/$name"
	done
	for at in "${places[@]}"; do write_at "$at" 64K; done
	on a node add v --on c
	samples "$(on c snapshot open v two)" | diff - "$BATS_TEST_TMPDIR/two"
	on c snapshot close v two
	on c snapshot scrub --json | jq -e 'length == 2 and all(.read >= 6 * 131072 and (.damaged | not))'
}

@test "input after the end of a stream is an error" {
	pools a b
	on a volume create v --size 8M --on a
	keep one
	write_at 0 64K
	keep two
	{ on a snapshot send v one; on a snapshot send v one two; } > "$stream"
	run -1 on b snapshot receive copy < "$stream"
	[[ $output == *"the rest was not used"* ]]
	arrived one
}

# bats test_tags=slow
@test "a new volume has the block size of its source, unless the command names another" {
	pools a b
	on a volume create v --size 8M --on a
	write_at 0 64K
	keep one
	on a snapshot send v one > "$stream"
	on b snapshot receive same < "$stream"
	on b snapshot receive copy --block-size 4096 < "$stream"
	equal sizes "$(blockdev --getss "$(device_of b same)" "$(device_of b copy)" | xargs)" "512 4096"
	arrived one
	run -2 on a volume clone v@one mine --only-read
	[[ $output == *"only 'snapshot send'"* ]]
}
