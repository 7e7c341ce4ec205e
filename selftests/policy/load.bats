#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Policies: loading, unloading and replacing, with the kernel's verifier and JIT.
load ../lib/helpers
load ../lib/volumes
load ../lib/policies

shipped=/usr/lib/dst/policies

registered() { [ "$(dstctl policy list --json | jq -r '.[] | select(.loaded).name' | grep -cx "$1")" = 1 ]; }
policy_field() { dstctl policy show "$1" --json | jq -r ".$2"; }

detach() { bpftool link detach pinned "/sys/fs/bpf/dst/$1" && rm "/sys/fs/bpf/dst/$1"; }
missing() { retry 5 volume_is v policy_missing "$1"; }

# ---- loading

@test "dstctl loads, lists, shows and unloads policies" {
	policies linear mirror
	equal names "$(dstctl policy list --json | jq -r '[.[] | select(.loaded).name] | sort | join(" ")')" "linear mirror"
	equal pin "$(policy_field linear pin)" /sys/fs/bpf/dst/linear
	equal callbacks "$(policy_field linear 'callbacks | join(" ")')" place
	equal volumes "$(policy_field linear volumes)" 0
	refused 'policy linear is already loaded' dstctl policy load linear
	dstctl policy unload linear
	[ ! -e /sys/fs/bpf/dst/linear ]
	retry 5 not registered linear
	dstctl policy load $shipped/linear.bpf.o
	registered linear
}

@test "every policy that DST ships loads from its single object file" {
	local file name n=0
	for file in "$shipped"/*.bpf.o; do
		name=${file##*/} name=${name%.bpf.o}
		policies "$name"
		registered "$name"
		n=$((n + 1))
	done
	[ $n -ge 6 ]
}

# bats test_tags=quick
@test "Debian's bpftool registers, lists and dumps policies, and a volume on one is mounted" {
	local name
	disk a 16 > /dev/null
	disk b 16 > /dev/null
	# minimal has no programs, so BPF calls less of the module for it.
	for name in minimal mirror; do
		bpftool struct_ops register $shipped/$name.bpf.o /sys/fs/bpf/dst
		defer dstctl policy unload $name
		equal pin "$(policy_field $name pin)" /sys/fs/bpf/dst/$name
		bpftool struct_ops list > "$BATS_TEST_TMPDIR/list"
		grep -w $name "$BATS_TEST_TMPDIR/list"
	done
	bpftool struct_ops dump > "$BATS_TEST_TMPDIR/dump"
	grep '"name": "mirror"' "$BATS_TEST_TMPDIR/dump"
	volume v --policy mirror /dev/a /dev/b
	mkfs.ext4 -q /dev/dst/v
	mounted /dev/dst/v "$BATS_TEST_TMPDIR/mnt"
}

@test "with bpftool_workaround=0 the map of a policy reports its real type, which is not one of vmlinux" {
	local switch=/sys/module/dstblk/parameters/bpftool_workaround
	defer eval "echo 1 > $switch"
	echo 0 > $switch
	policies linear
	# bpftool up to 7.8 crashes. A later one may find the type.
	run bpftool struct_ops list
	[[ $status = 139 || $output == *dstb_policy_ops* ]]
}

@test "a policy without callbacks creates a linear volume" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	policies minimal
	volume v --policy minimal "$a" "$b"
	equal size "$(volume_field v size)" $((14 << 20))
	numbered "$BATS_TEST_TMPDIR/numbers" 14
	put "$BATS_TEST_TMPDIR/numbers" /dev/dst/v
	cmp -i 0:1M -n $((7 << 20)) "$BATS_TEST_TMPDIR/numbers" "$a"
	cmp -i $((7 << 20)):1M -n $((7 << 20)) "$BATS_TEST_TMPDIR/numbers" "$b"
}

@test "a policy without a BPF link can be used, unregistered and registered again" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	bpftool struct_ops register "$hostile/no_link.bpf.o"
	defer eval 'not registered no_link || bpftool struct_ops unregister name no_link'
	registered no_link
	refused 'policy no_link is not pinned' dstctl policy unload no_link
	volume v --policy no_link "$a" "$b"
	writes
	bpftool struct_ops unregister name no_link
	missing true
	not registered no_link
	bpftool struct_ops register "$hostile/no_link.bpf.o"
	missing false
	reads
	stop v
	bpftool struct_ops unregister name no_link
	not registered no_link
}

@test "policy load refuses a policy if its pin exists already" {
	policies linear
	detach_only() { bpftool link detach pinned /sys/fs/bpf/dst/linear; }
	detach_only
	not registered linear
	refused '/sys/fs/bpf/dst/linear exists, but policy linear is not loaded' dstctl policy load linear
	rm /sys/fs/bpf/dst/linear
	dstctl policy load linear
}

# verifier_says REGEX NAME: the log of --verbose must match. The short error message depends on the kernel, so it is not compared.
verifier_says() {
	not dstctl policy load --verbose "$hostile/$2.bpf.o" 2> "$BATS_TEST_TMPDIR/log" || return
	grep -qE "$1" "$BATS_TEST_TMPDIR/log" || { cat "$BATS_TEST_TMPDIR/log"; return 1; }
}

@test "policies that break the rules are refused, and the verifier's reason is shown" {
	local name
	for name in wrong_kfunc forged wrong_write wrong_sleep; do
		refused "the kernel refuses '.*/$name.bpf.o'" dstctl policy load "$hostile/$name.bpf.o"
	done
	verifier_says dstb_place_node wrong_kfunc
	verifier_says 'dstblk: the member at offset 0 is read-only' wrong_write
	verifier_says "dstblk: only the callback's arguments can be written to|dstb_place_node" forged
	for name in bad_abi bad_flags bad_name; do
		refused "$name" dstctl policy load "$hostile/$name.bpf.o"
	done
	dmesg_since | grep -q "policy 'bad_abi' was built for ABI 4, but this module has ABI 3"
	dmesg_since | grep -q "a policy name must have 1 to 15 characters"
	equal policies "$(dstctl policy list --json | jq 'map(select(.loaded)) | length')" 0
}

@test "an unprivileged user can't load a policy" {
	local nobody=(setpriv --reuid=65534 --regid=65534 --clear-groups)
	not "${nobody[@]}" dstctl policy load linear 2> /dev/null
	not registered linear
}

# ---- policies and volumes

@test "the module can't be unloaded while a policy, a volume or an export exists" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	policies linear
	not modprobe -r dstblk 2> "$BATS_TEST_TMPDIR/err"
	grep -q 'in use' "$BATS_TEST_TMPDIR/err"
	exported e "$b"
	volume v --policy linear "$a"
	dstctl policy unload linear
	not modprobe -r dstblk 2> /dev/null
	stop v
	not modprobe -r dstblk 2> /dev/null
	dstctl export remove --force e
	retry 5 modprobe -r dstblk
	module_load
	dstctl policy load linear    # for the cleanup, which unloads it
}

@test "a volume continues when its policy is unloaded, and releases the policy when it stops" {
	local a
	a=$(disk a 8)
	dstctl policy load linear
	volume v --policy linear "$a"
	equal volumes "$(policy_field linear volumes)" 1
	dstctl policy unload linear
	[ ! -e /sys/fs/bpf/dst/linear ]
	writes
	reads
	equal state "$(volume_field v state)" active
	equal pin "$(policy_field linear pin)" ""
	refused 'policy linear is not pinned' dstctl policy unload linear
	# The volume still uses the policy, so no other policy can have this name.
	refused 'policy linear is already loaded' dstctl policy load linear
	stop v
	retry 5 not registered linear
}

@test "several volumes can use one policy" {
	local name
	policies linear
	for name in a b c; do volume "v$name" --policy linear "$(disk $name 8)"; done
	equal volumes "$(policy_field linear volumes)" 3
	stop vb
	equal volumes "$(policy_field linear volumes)" 2
}

@test "a volume runs and assembles without its policy, but its nodes can't change" {
	warning_allow 'is not loaded, and DST ships none'
	local a b c data=$BATS_TEST_TMPDIR/data
	a=$(disk a 8) b=$(disk b 8) c=$(disk c 8)
	policies stripe
	volume v --policy stripe "$a" "$b"
	numbered "$data" 14
	detach stripe
	missing true
	volume_is v state active
	put "$data" /dev/dst/v
	dstctl map v 0 > /dev/null
	at_most 10 dstctl volume stop v
	DST_POLICY_DIR=/nonexistent dstctl volume assemble v "$a" "$b"
	missing true
	got "$data" /dev/dst/v
	DST_POLICY_DIR=/nonexistent refused "policy 'stripe'" dstctl node add v "$c"
	dstctl policy load stripe
	missing false
	equal volumes "$(policy_field stripe volumes)" 1
	got "$data" /dev/dst/v
}

@test "a new version of a policy that wants fewer copies gets its volume only by a rebalance" {
	warning_allow 'copies, and will keep only'
	local a b data=$BATS_TEST_TMPDIR/data
	a=$(disk a 8) b=$(disk b 8)
	policies mirror
	volume v --policy mirror "$a" "$b"
	numbered "$data" 7
	put "$data" /dev/dst/v
	detach mirror
	missing true
	loaded linear_mirror
	retry 5 volume_is v move_reason "it wants 1 copies and min_copies=1, not 2 and 1"
	[[ $(dstctl status v) == *"'dstctl volume rebalance' accepts that"* ]]
	missing true
	got "$data" /dev/dst/v
	equal "before the pass" "$(used)" "7 7"
	dstctl volume rebalance v
	missing false
	settled
	equal "after the pass" "$(used)" "7 0"
	got "$data" /dev/dst/v
}

@test "a new version of a policy whose layout() refuses the volume is not used" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	policies mirror
	volume v --policy mirror --param min_copies=2 "$a" "$b"
	detach mirror
	loaded linear_mirror
	retry 5 eval '[[ $(volume_field v move_reason) =~ min_copies ]]'
	missing true
	volume_is v min_copies 2
	writes
	dstctl policy unload mirror
	dstctl policy load mirror
	missing false
}

@test "a policy can be detached and loaded again several times under load" {
	local a b fio
	a=$(disk a 64) b=$(disk b 64)
	policies mirror
	volume v --policy mirror "$a" "$b"
	verified /dev/dst/v 1 16 > "$BATS_TEST_TMPDIR/verified" 2>&1 &
	fio=$!
	defer kill_wait $fio
	for _ in 1 2 3 4 5 6; do
		detach mirror
		missing true
		dstctl policy load mirror
		missing false
	done
	wait $fio || { cat "$BATS_TEST_TMPDIR/verified"; return 1; }
	cmp -i 1M -n $((16 << 20)) "$a" "$b"
}
