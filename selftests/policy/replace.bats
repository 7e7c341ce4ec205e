#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A policy gets another program while its volumes run. An author learns why one is refused.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/policies

# built NAME [SED-SCRIPT]: compiles the skeleton of the policy "own" with that change to NAME.o. Its description is NAME.
built() {
	cd "$BATS_TEST_TMPDIR" || return
	[ -d own ] || { dstctl policy new own > /dev/null && defer unloaded; }
	sed -e "s/copies on the nodes in turn/$1/" -e "${2-}" own/own.bpf.c > "$1.c"
	clang-19 -g -O2 -target bpf -mcpu=v3 -idirafter "/usr/include/$(gcc -print-multiarch)" -c "$1.c" -o "$1.o"
}
unloaded() { [ ! -e /sys/fs/bpf/dst/own ] || dstctl policy unload own; }
runs() { equal program "$(dstctl policy show own --json | jq -r .description)" "$1"; }
# with_own NAME...: creates volumes on two disks each
with_own() { local name; for name; do volume "$name" --policy own "$(disk "${name}0" 12)" "$(disk "${name}1" 12)" --size 6M; done; }

@test "the program changes again and again under load, and the volumes never lack a policy" {
	local name
	built first
	built second
	dstctl policy load --replace first.o
	listen "$(disk e 2)"
	with_own v w
	refused "policy own is already loaded. --replace gives it the new program" dstctl policy load second.o
	history_start /dev/dst/v
	for name in second first second first second; do
		dstctl policy load --replace $name.o
		runs $name
		dstctl status
		history_goes_on
	done
	not grep -i 'detached\|missing\|is back' "$_events"
	dstctl node add v "$(disk more 12)"
	defer _volume_gone v init
	dstctl node remove v 0
	dstctl policy load --replace first.o
	retry 60 volume_is v nr_nodes 2
	history_stop
	history_check
	stop v
	stop w
	dstctl policy unload own
	retry 10 not bpftool map show name own
}

@test "a program that refuses one volume gets none" {
	built first
	built fewer 's/"copies", 2/"copies", 1/'
	built forgets 's/dstb_layout_param(args, "copies", 2)/2/'
	dstctl policy load first.o
	with_own v
	volume w --policy own --param copies=2 "$(disk a 8)" "$(disk b 8)"
	refused "policy own keeps its program, because 'fewer.o' refuses volume v: it wants 1 copies and min_copies=1, not 2 and 1" \
		dstctl policy load --replace fewer.o
	refused "refuses volume w: .*has no parameter 'copies'" dstctl policy load --replace forgets.o
	runs first
	dstctl status
	dstctl volume rebalance v
	dstctl volume set w --unset-param copies
	dstctl policy load --replace forgets.o
	runs forgets
}

@test "the status leads out of a parameter that the loaded program does not know" {
	built first
	built forgets 's/dstb_layout_param(args, "copies", 2)/2/'
	dstctl policy load first.o
	volume v --policy own --param copies=2 "$(disk a 8)" "$(disk b 8)"
	bpftool link detach pinned /sys/fs/bpf/dst/own
	rm /sys/fs/bpf/dst/own
	dstctl policy load forgets.o
	retry 5 status_says "has no parameter 'copies'"
	status_says "dstctl volume set v --unset-param"
	dstctl volume set v --unset-param copies
	retry 10 dstctl status v
	bpftool link detach pinned /sys/fs/bpf/dst/own
	rm /sys/fs/bpf/dst/own
	dstctl policy load forgets.o
	dstctl policy load --replace first.o
	dstctl status v
}

@test "a command that has asked the old program changes nothing" {
	built first
	built forgets 's/dstb_layout_param(args, "copies", 2)/2/'
	dstctl policy load first.o
	volume v --policy own --size 4M "$(disk a 8)" "$(disk b 8)" "$(disk c 8)"
	writes
	defer let_go
	fault hold_legs 7
	background writes
	sleep 0.2
	(sleep 1; dstctl policy load --replace forgets.o; let_go) 3>&- 4>&- &
	refused "has just got another program. Repeat the command" dstctl volume set v --param copies=3
	wait $!
	runs forgets
	dstctl status v
}

@test "a program that wants fewer copies does not get a volume at its assembly either" {
	built first
	built fewer 's/"copies", 2/"copies", 1/'
	dstctl policy load first.o
	with_own v
	stop v
	dstctl policy load --replace fewer.o
	again v /dev/v0 /dev/v1
	status_says "refuses the volume .it wants 1 copies"
	dstctl policy load --replace first.o
	volume_is v policy_missing false
}

@test "a policy whose pin was removed is replaced, and pinned again" {
	built first
	built second
	dstctl policy load first.o
	with_own v
	rm /sys/fs/bpf/dst/own
	dstctl policy load --replace second.o
	stop v
	runs second
}

@test "an author gets the cause and the source line" {
	built null '/if (!nodes)/,+1d'
	refused "null.o': .*_or_null.*, at null.c:[0-9]+: .*dstb_fits.* -- Check the pointer for NULL first" dstctl policy load null.o
	built loop 's/if (!nodes)$/while (!nodes);\n&/'
	refused "infinite loop detected.*, at loop.c:[0-9]+: .* -- Use bpf_for" dstctl policy load loop.o
	built section 's/^int DSTB_PROG(place.*/SEC("xdp") int own_place(struct dstb_layout *layout, struct dstb_place *where)/'
	refused "is no valid policy .*own_place.*DSTB_PROG" dstctl policy load section.o
	built unused '/\.place =/d; s/own_layout,$/own_layout);/'
	refused "no callback of DSTB_POLICY\(\) is the function own_place" dstctl policy load unused.o
	built kfunc 's/^int DSTB_PROG(place/extern int dstb_later(void) __ksym;\n&/; s/if (!nodes)/if (!nodes || dstb_later())/'
	refused "'dstb_later' in 'kfunc.o' needs a newer module" dstctl policy load kfunc.o
	refused "it was built for ABI 4, which the module does not have" dstctl policy load "$hostile/bad_abi.bpf.o"
}

@test "a policy of a later release loads, unless it sets a callback that the module lacks" {
	built first
	mkdir -p later/dst
	cp /usr/include/dst/*policy* later/dst/
	sed -i '/^struct dstb_policy_ops {/,/^}/s/^}/\tint (*later)(void);\n}/' later/dst/dst_policy.h
	CPATH=later built unset
	dstctl policy load unset.o
	CPATH=later built set 's/^DSTB_POLICY(own,/SEC("struct_ops") int own_later(void) { return 0; }\n& .later = (void *)own_later,/'
	refused "'later' in 'set.o' needs a newer module" dstctl policy load --replace set.o
	runs unset
}
