#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Tests of dstctl, libdstbpf and the netlink family that do not belong to one kind of object, and of help,
# man pages and completion.
load ../lib/helpers
load ../lib/volumes

# Unload the policies after each test, because some tests count them.
teardown() { common_teardown && no_policies; }

# tools/test/command-line tests errors in the command line, as this needs no module.

@test "every command and option is in --help, the man page and the completion" {
	local words rest options option help page
	page=$(mandoc -T ascii /usr/share/man/man8/dstctl.8 | sed "s/.$(printf "\b")//g" | tr -s ' \n' ' ')
	while IFS='|' read -r words rest; do
		options=${rest##*|}
		# shellcheck disable=SC2086 # two words
		help=$(dstctl $words --help)
		[[ $page == *" $words"* ]] || { echo "dstctl.8 lacks $words"; return 1; }
		grep -qF "$words|" /usr/share/bash-completion/completions/dstctl
		for option in $options; do
			option=${option%=}
			[[ $help == *"$option"* ]] || { echo "$words --help lacks $option"; return 1; }
			[[ $page == *"$option"* ]] || { echo "dstctl.8 lacks $option of $words"; return 1; }
		done
	done < <(dstctl --dump words)
}

@test "every function of the library has a man page, and every exported symbol is declared" {
	local name exported
	exported=$(nm -D --defined-only "/usr/lib/$(gcc -print-multiarch)/libdstbpf.so.1")
	for name in $(grep -hv '^ \*' /usr/include/dst/dst{,_export}.h | grep -o '\bdst_[a-z0-9_]*(' | tr -d '(' | sort -u); do
		[ -e "/usr/share/man/man3/$name.3" ] || { echo "no page for $name"; return 1; }
		[[ $exported == *" T $name@@DST_"* ]] || { echo "$name is not exported"; return 1; }
	done
	mandoc -T lint -W warning /usr/share/man/man[378]/dst*
}

@test "completion offers the names of existing objects" {
	policies linear
	local a
	a=$(disk a 8)
	volume something --policy linear "$a"
	complete_words() {
		# shellcheck source=/dev/null
		. /usr/share/bash-completion/completions/dstctl
		COMP_WORDS=(dstctl "$@") COMP_CWORD=$#
		_dstctl
		echo " ${COMPREPLY[*]} "
	}
	[[ $(complete_words volume stop "") == *" something "* ]]
	[[ $(complete_words volume create v --policy "") == *" linear "* ]]
	[[ $(complete_words policy load mir) == *" mirror "* ]]
	[[ $(complete_words volume stop --f) == *" --force "* ]]
	[[ $(complete_words node suspend something "") == *" 0 "* ]]
	[[ $(complete_words volume wait something --until "") == *" in-sync "* ]]
}

@test "a program builds against the installed library, and gets its error messages" {
	cat > "$BATS_TEST_TMPDIR/p.c" <<-'C'
	#include <dst/dst.h>
	#include <stdio.h>
	static int show(const struct dst_volume_info *v, void *arg)
	{
		(void)arg;
		printf("%s %s\n", v->name, dst_volume_state__name(v->state));
		return 0;
	}
	int main(void)
	{
		struct dst_handle *h = dst_handle__new();
		int err = dst_volume__for_each(h, "nothing", show, NULL);

		printf("%d %s\n", err, dst_handle__error(h));
		err = dst_volume__for_each(h, NULL, show, NULL);
		dst_handle__free(h);
		return err;
	}
	C
	# shellcheck disable=SC2046 # a list of words
	gcc -Wall -Werror -o "$BATS_TEST_TMPDIR/p" "$BATS_TEST_TMPDIR/p.c" $(pkg-config --cflags --libs libdstbpf)
	equal "what it prints" "$("$BATS_TEST_TMPDIR/p")" "-2 no volume nothing runs on this machine"
}

@test "every command prints JSON with --json" {
	policies linear
	local a
	a=$(disk a 8)
	dstctl volume create v --policy linear "$a" --json | jq -e '.volume == "v" and .device == "/dev/dst/v"'
	defer _volume_gone v init
	dstctl export add e /dev/dst/v --listen dst://127.0.0.1 --json | jq -e '.added == "e"'
	defer _export_gone e init
	dstctl policy show linear --json | jq -e '.name == "linear" and .volumes == 1 and .pin == "/sys/fs/bpf/dst/linear"'
	dstctl policy list --json | jq -e 'map(select(.loaded)) | length == 1'
	dstctl volume show v --json | jq -e '(.nodes | length == 1) and .health == "healthy" and .problems == []'
	dstctl volume list --json | jq -e 'length == 1'
	dstctl node show v --json | jq -e '.[0].volume == "v" and .[0].local'
	dstctl node show v --json | jq -e '.[0] | .witness == false and (.since_ms | type) == "number" and
		has("in_sync") and has("uuid") and has("dirty") and has("sync_total") and has("sync_rate") and has("left_ms")'
	dstctl volume show v --json | jq -e 'has("no_wait") and has("grace_ms") and has("metadata") and has("generation") and has("votes") and
		has("nr_votes") and has("region_size") and has("dirty") and has("scrub_done") and has("scrub_total") and
		has("scrub_errors") and has("repaired")'
	dstctl export show e --json | jq -e '.sessions == [] and .listen == ["dst://127.0.0.1:7700"]'
	dstctl export list --json | jq -e '.[0].device == "/dev/dst/v" and .[0].suspended == false'
	dstctl status v --json | jq -e '.[0].nr_nodes == 1 and .[0].problems == [] and .[0].nodes[0].index == 0'
	dstctl volume wait v --until active --json | jq -e '.state == "active"'
	dstctl config save - | jq -e '.version == 1 and .policies == [{"name": "linear"}] and .exports[0].listen == ["dst://127.0.0.1:7700"] and
		.volumes[0].nodes[0].where == "/dev/a"'
	dstctl config save "$BATS_TEST_TMPDIR/config" --json | jq -e '.saved | endswith("/config")'
	dstctl config restore "$BATS_TEST_TMPDIR/config" --json | jq -e '.failed == [] and .restored == ["policy linear", "export e", "volume v"]'
	dstctl tree --json | jq -e '.volumes[0].exports[0].name == "e" and .exports == []'
	dstctl map v 8 --json | jq -e '.sector == 8'
	dstctl export remove --force e --json | jq -e '.removed == "e"'
	dstctl volume stop v --json | jq -e '.stopped == "v"'
}

# bats test_tags=slow
@test "a volume of 256 nodes is shown completely, and one of 257 nodes is refused" {
	policies linear
	local a n names=() nodes=() tables=
	a=$(disk a 771)
	for ((n = 0; n < 257; n++)); do
		tables+="n$n,,,rw,0 6144 linear $a $((n * 6144));"
		names+=("n$n")
		nodes+=("/dev/mapper/n$n")
	done
	# Create all devices with one process. Hundreds of processes would exceed the time limit of the test.
	defer dmsetup remove --noudevsync "${names[@]}"
	dmsetup create --noudevsync --noudevrules --concise "${tables%;}"
	dmsetup mknodes
	refused "at most 256 nodes" dstctl volume create v --policy linear "${nodes[@]}"
	volume v --policy linear "${nodes[@]:0:256}"
	equal nodes "$(dstctl node show v --json | jq -c '[.[].index] == [range(256)]')" true
	equal where "$(dstctl node show v --json | jq -r '.[255].where')" /dev/mapper/n255
	equal up "$(volume_field v in_sync_nodes)" 256
	equal lines "$(dstctl volume show v | grep -c ' in-sync ')" 256
}

@test "lists are complete while volumes are created and stopped" {
	policies linear
	local a b i
	a=$(disk a 8)
	b=$(disk b 8)
	volume stays --policy linear "$a"
	come_and_go() { while dstctl volume create goes --policy linear --overwrite "$b"; do dstctl volume stop goes; done; }
	come_and_go > /dev/null 2>&1 &
	background=$!
	for ((i = 0; i < 15; i++)); do
		dstctl volume list --json | jq -e 'any(.name == "stays")' > /dev/null
		dstctl status | grep -q '^stays .* HEALTHY: '
		dstctl tree --json | jq -e 'any(.volumes[]; .name == "stays") and all(.volumes[]; .nodes | length == 1)' > /dev/null
		dstctl config save - | jq -e 'any(.volumes[]; .name == "stays") and all(.volumes[]; .nodes | length == 1)' > /dev/null
	done
	kill $background
	wait $background || :
	retry 10 dstctl volume stop goes 2> /dev/null || [ ! -e /dev/dst/goes ]
}

# somebody_listens: true if a socket listens to DST events. Group 16 is excluded: it reports new netlink families.
somebody_listens() { awk '$2 == 16 && $4 !~ /^0000[08]000$/ { found = 1 } END { exit !found }' /proc/net/netlink; }

@test "events end after --count and --timeout" {
	local status=0
	refused "^dstctl: timed out, 2 events are missing$" dstctl events --count 2 --timeout 1
	equal "nothing" "$(dstctl events --timeout 1)" ""
	dstctl events --count 1 --timeout 30 > "$BATS_TEST_TMPDIR/event" &
	background=$!
	retry 10 somebody_listens
	policies linear
	wait $background || status=$?
	equal status $status 0
	grep -qE '^[0-9-]+ [0-9:.]+ policy linear registered' "$BATS_TEST_TMPDIR/event"
}

@test "an event listener ends when the module is unloaded, and a library handle works with the next module" {
	local status=0 gone="-19 the kernel module dstblk is not loaded (modprobe dstblk)"
	# The cleanup of an earlier test may still hold a reference to the module.
	module_unload
	module_load
	dstctl events 2> "$BATS_TEST_TMPDIR/said" &
	background=$!
	defer kill_wait $background
	retry 10 somebody_listens
	cat > "$BATS_TEST_TMPDIR/p.c" <<-'C'
	#include <dst/dst.h>
	#include <stdio.h>
	#include <stdlib.h>
	static int show(const struct dst_node_info *n, void *arg)
	{
		(void)n;
		(void)arg;
		return 0;
	}
	static void look(struct dst_handle *h, const char *name)
	{
		int err = dst_node__for_each(h, name, show, NULL);

		printf("%d %s\n", err, dst_handle__error(h));
	}
	int main(int argc, char **argv)
	{
		struct dst_handle *h = dst_handle__new();
		int i;

		look(h, NULL);
		for (i = 1; i < argc; i++) {
			if (system(argv[i]))
				return 1;
			look(h, NULL);
			look(h, "v");
		}
		dst_handle__free(h);
		return 0;
	}
	C
	# shellcheck disable=SC2046 # a list of words
	gcc -Wall -Werror -o "$BATS_TEST_TMPDIR/p" "$BATS_TEST_TMPDIR/p.c" $(pkg-config --cflags --libs libdstbpf)
	defer module_load
	# Otherwise the kernel would load the module on demand.
	defer cp "$BATS_TEST_TMPDIR/modprobe" /proc/sys/kernel/modprobe
	cp /proc/sys/kernel/modprobe "$BATS_TEST_TMPDIR/modprobe"
	echo /bin/false > /proc/sys/kernel/modprobe
	equal "what it prints" "$("$BATS_TEST_TMPDIR/p" "modprobe -r dstblk" "modprobe dstblk")" \
		"$(printf '%s\n' "0 " "$gone" "$gone" "0 " "-2 no volume v runs on this machine")"
	wait $background || status=$?
	equal status $status 1
	equal said "$(< "$BATS_TEST_TMPDIR/said")" "dstctl: the kernel module dstblk was unloaded"
}

@test "the script of the systemd unit loads all policies of a list, and only once" {
	# The name of a file can differ from the name of its policy, and the last line of the list can lack its newline.
	local file=$BATS_TEST_TMPDIR/stripe-the-second-version.bpf.o
	cp /usr/lib/dst/policies/stripe.bpf.o "$file"
	printf '# a comment\n\nlinear\n%s\nmirror' "$file" > "$BATS_TEST_TMPDIR/list"
	/usr/lib/dst/load-policies "$BATS_TEST_TMPDIR/list"
	defer dstctl policy unload linear
	defer dstctl policy unload mirror
	defer dstctl policy unload stripe
	/usr/lib/dst/load-policies "$BATS_TEST_TMPDIR/list"
	equal policies "$(dstctl policy list --json | jq -c 'map(select(.loaded).name) | sort')" '["linear","mirror","stripe"]'
	echo "linear too" > "$BATS_TEST_TMPDIR/list"
	not /usr/lib/dst/load-policies "$BATS_TEST_TMPDIR/list" 2> /dev/null
}

@test "policy load refuses a policy that is loaded, and a pin that belongs to another policy" {
	policies linear
	refused "policy linear is already loaded" dstctl policy load linear
	touch "$BATS_TEST_TMPDIR/x"
	dstctl policy load mirror
	mv /sys/fs/bpf/dst/mirror /sys/fs/bpf/dst/other
	defer dstctl policy unload mirror
	equal pin "$(dstctl policy show mirror --json | jq -r .pin)" /sys/fs/bpf/dst/other
	refused "policy mirror is already loaded" dstctl policy load mirror
	dstctl policy load mirror --if-needed
	dstctl policy unload linear
	retry 10 not dstctl policy show linear > /dev/null 2>&1
	mv /sys/fs/bpf/dst/other /sys/fs/bpf/dst/linear
	refused "/sys/fs/bpf/dst/linear exists, but policy linear is not loaded" dstctl policy load linear --if-needed
	dstctl policy unload mirror
	dstctl policy load linear --if-needed
	retry 10 dstctl policy load mirror 2> /dev/null
}

# Guards against: libbpf has one log callback per process, and one thread replaces the callback of the other.
@test "two threads load policies at the same time, and each gets its own log" {
	cat > "$BATS_TEST_TMPDIR/p.c" <<-'C'
	#include <dst/dst.h>
	#include <pthread.h>
	#include <string.h>
	static void *loads(void *file)
	{
		struct dst_handle *h = dst_handle__new();
		void *bad = NULL;
		int i;

		for (i = 0; i < 300; i++)
			if (!dst_policy__load(h, file, NULL) || !strstr(dst_handle__log(h), file))
				bad = h;
		return bad;
	}
	int main(int argc, char **argv)
	{
		void *bad[2];
		pthread_t threads[2];
		int i;

		for (i = 0; i < 2; i++)
			pthread_create(&threads[i], NULL, loads, argv[i + 1]);
		for (i = 0; i < 2; i++)
			pthread_join(threads[i], &bad[i]);
		return argc != 3 || bad[0] || bad[1];
	}
	C
	# shellcheck disable=SC2046 # a list of words
	gcc -Wall -Werror -pthread -o "$BATS_TEST_TMPDIR/p" "$BATS_TEST_TMPDIR/p.c" $(pkg-config --cflags --libs libdstbpf)
	echo x > "$BATS_TEST_TMPDIR/one.o"
	echo x > "$BATS_TEST_TMPDIR/two.o"
	"$BATS_TEST_TMPDIR/p" "$BATS_TEST_TMPDIR/one.o" "$BATS_TEST_TMPDIR/two.o" 2> "$BATS_TEST_TMPDIR/said"
	[ ! -s "$BATS_TEST_TMPDIR/said" ]
}

@test "commands for a missing node, volume or export are refused" {
	policies linear
	local a verb
	a=$(disk a 8)
	volume v --policy linear "$a"
	for verb in suspend resume; do
		refused "volume v has no node 1" dstctl node $verb v 1
		refused "no volume w runs" dstctl node $verb w 0
		refused "no volume w runs" dstctl volume "${verb/suspend/quiesce}" w
		refused "no export" dstctl export $verb e
	done
	refused "volume v has no node 4294967295" dstctl node resolve v 4294967295 --accept-data-loss
	refused "volume v has no node 1" dstctl node replace v 1 export:e
	refused "no volume w runs" dstctl node replace w 0 dst://127.0.0.1/e
	refused "no volume w runs.*only stopped.*volume assemble w" dstctl volume scrub w
	refused "no volume w runs" dstctl volume wait w --until up
	equal state "$(volume_field v state)" active
}

@test "volume create says what is on a disk that is not blank; --overwrite uses the disk" {
	policies linear
	local a b
	a=$(disk a 16)
	b=$(disk b 16)
	mkfs.ext4 -q -L precious "$a"
	refused "/dev/a holds ext4 \\(label 'precious'\\). --overwrite destroys its data" \
		dstctl volume create v --policy linear "$b" "$a"
	refused "/dev/a holds ext4" dstctl volume create v --policy linear "$b" --witness "$a"
	echo 'label: gpt' | sfdisk -q "$b"
	refused "/dev/b holds a partition table \\(gpt\\)" dstctl volume create v --policy linear "$b"
	fsck.ext4 -fn "$a" > /dev/null
	volume v --policy linear --overwrite "$a" "$b"
}

@test "volume wait ends at once if the state is reached, and also after a timeout or when the volume stops" {
	policies mirror
	local a b status=0
	a=$(disk a 16)
	b=$(dm_linear slow "$(disk b 16)")
	volume v --policy mirror "$a" "$b"
	for state in up in-sync active; do at_most 5 dstctl volume wait v --until $state; done
	dm_fail slow
	dd if=/dev/zero of=/dev/dst/v bs=64k count=1 oflag=direct status=none
	retry 10 volume_is v state degraded
	dmesg_allow 'volume v: node 1 failed'
	at_most 5 dstctl volume wait v --until up
	refused "volume v is still degraded after 1 s, not active: dstctl status v" \
		dstctl volume wait v --until active --timeout 1
	refused "volume v is still degraded after 1 s, not in-sync" dstctl volume wait v --until in-sync --timeout 1
	dstctl volume wait v --until active > /dev/null 2> "$BATS_TEST_TMPDIR/waits" &
	background=$!
	sleep 1
	stop v
	wait $background || status=$?
	equal status $status 1
	grep -qxE "dstctl: (no volume v runs.*|volume v is being stopped)" "$BATS_TEST_TMPDIR/waits"
}

@test "status --watch prints only changes, and redraws the screen on a terminal" {
	policies linear
	local a b
	a=$(disk a 8)
	b=$(disk b 8)
	volume v --policy linear "$a"
	dstctl status --watch --full > "$BATS_TEST_TMPDIR/watch" &
	background=$!
	defer kill_wait $background
	retry 10 grep -q "^v .* HEALTHY" "$BATS_TEST_TMPDIR/watch"
	volume w --policy linear "$b"
	retry 10 grep -q "^w .* HEALTHY" "$BATS_TEST_TMPDIR/watch"
	sleep 2
	# The output may also contain w in the state attaching. But no line is repeated, although the command checks every second.
	equal "last line" "$(tail -n 1 "$BATS_TEST_TMPDIR/watch")" "  last scrub: never"
	equal "of w, twice" "$(grep -A 1 --no-group-separator "^w " "$BATS_TEST_TMPDIR/watch" | paste - - | uniq -d)" ""
	equal "of v" "$(grep -c "^v .* HEALTHY" "$BATS_TEST_TMPDIR/watch")" $((1 + $(grep -c "^w " "$BATS_TEST_TMPDIR/watch")))
	timeout 3 dstctl status --watch --json | head -n 1 | jq -e 'map(.name) == ["v", "w"]'
	timeout -s INT 5 script -qec "timeout -s INT 3 dstctl status v --watch" /dev/null < /dev/null \
		> "$BATS_TEST_TMPDIR/drawn" || :
	grep -q "$(printf '\033')\[H$(printf '\033')\[Kv .*HEALTHY.*: no redundancy" "$BATS_TEST_TMPDIR/drawn"
	refused "no volume x runs" dstctl status x --watch
}

# These volumes have no superblocks, so config restore creates them again. admin/create-assemble.bats tests volumes with superblocks.
@test "config restore restores volumes and exports that depend on each other" {
	policies linear
	local a b before
	a=$(disk a 8)
	b=$(disk b 8)
	volume low --policy linear "$a" "$b"
	exported mid /dev/dst/low --read-only --max-sessions 5
	volume high --raw --read-only --connections 2 --io-timeout 7 dst://127.0.0.1/mid
	exported top /dev/dst/high --read-only --shared --listen dst://127.0.0.1:7701 --listen 'dst://[::1]:7702'
	dstctl config save
	defer rm -rf /etc/dst/config.json
	# configured: prints the tree, without what changes by itself
	configured() {
		dstctl tree --json | jq -S 'del(.. | .in_flight?, .reads?, .writes?, .since_ms?, .silence_ms?, .silent_ms?, .latency_ns?,
			.write_latency_ns?, .major?, .minor?, .id?, .sessions?, .generation?)'
	}
	before=$(configured)
	dstctl export remove --force top
	stop high
	dstctl export remove --force mid
	stop low
	dstctl policy unload linear
	dstctl config restore
	equal tree "$(configured)" "$before"
	dstctl config restore
	equal files "$(ls /etc/dst/config.json*)" /etc/dst/config.json
}

# Guards against: after a reboot another disk has the saved name, and DST exports it or writes to it.
@test "config save stores persistent names of disks, if they exist" {
	policies linear
	local a file=$BATS_TEST_TMPDIR/config name=/dev/disk/by-id/test-a
	a=$(disk a 8)
	mkdir -p /dev/disk/by-id
	defer rm -f /dev/disk/by-id/{dm-name-a,dm-uuid-a,test-a,wwn-a,lvm-pv-b,md-name-b,md-uuid-b}
	ln -s ../../a /dev/disk/by-id/dm-name-a
	ln -s ../../a /dev/disk/by-id/dm-uuid-a
	ln -s ../../a /dev/disk/by-id/test-a
	ln -s ../../a /dev/disk/by-id/wwn-a
	volume v --policy linear "$a"
	exported e "$a" --read-only
	dstctl config save "$file"
	jq -e --arg name $name '.exports[0].device == $name and .volumes[0].nodes[0].where == $name' "$file"
	# The persistent names are missing now, and /dev/a can be another disk after the next boot.
	# So config save keeps the saved name.
	rm /dev/disk/by-id/*-a
	mv /dev/a /dev/away
	dstctl config save "$file"
	mv /dev/away /dev/a
	for name in wwn-a test-a; do ln -s ../../a "/dev/disk/by-id/$name"; done
	name=/dev/disk/by-id/test-a
	jq -e --arg name $name '.exports[0].device == $name and .volumes[0].nodes[0].where == $name' "$file"
	# All objects exist already, so nothing changes.
	dstctl config restore "$file"
	stop v
	dstctl export remove --force e
	dstctl config restore "$file"
	volume_is v state active
	equal device "$(dstctl export show e --json | jq -r .device)" $name
	dstctl config restore "$file"
	# MD arrays have no other persistent names.
	disk b 8 > /dev/null
	for name in lvm-pv-b md-name-b md-uuid-b; do ln -s ../../b "/dev/disk/by-id/$name"; done
	exported f /dev/b
	dstctl config save "$file"
	equal array "$(jq -r '.exports[] | select(.name == "f").device' "$file")" /dev/disk/by-id/md-uuid-b
}

# Guards against: a volume is missing after a boot, and the next config save drops it.
@test "config save warns about objects that are missing now, and keeps the previous file" {
	policies linear
	local a b file=$BATS_TEST_TMPDIR/config
	a=$(disk a 8)
	b=$(disk b 8)
	volume stays --policy linear "$a"
	volume lost --policy linear "$b"
	exported e /dev/dst/stays
	dstctl config save "$file" 2> "$BATS_TEST_TMPDIR/said"
	cp "$file" "$BATS_TEST_TMPDIR/former"
	stop lost
	dstctl config save "$file" 2>> "$BATS_TEST_TMPDIR/said"
	equal said "$(< "$BATS_TEST_TMPDIR/said")" \
		"dstctl: warning: volume lost is not running and is left out of $file. Old file: $file.old"
	cmp "$BATS_TEST_TMPDIR/former" "$file.old"
	# Another config save has nothing new to report.
	dstctl config save "$file" 2> "$BATS_TEST_TMPDIR/said"
	[ ! -s "$BATS_TEST_TMPDIR/said" ]
	cmp "$BATS_TEST_TMPDIR/former" "$file.old"
	echo "{" > "$file"
	refused "line 2: .*move it away" dstctl config save "$file"
	equal kept "$(< "$file")" "{"
	cmp "$BATS_TEST_TMPDIR/former" "$file.old"
}

@test "config restore reports what it can't restore, and restores the rest" {
	warning_allow 'has the last copy in sync'
	policies linear
	local a b status=0
	a=$(disk a 8)
	b=$(disk b 8)
	volume good --policy linear "$a"
	volume bad --policy linear "$b"
	exported e "$b" --read-only
	dstctl config save "$BATS_TEST_TMPDIR/config"
	stop good
	stop bad
	dstctl export remove --force e
	dd if="$b" of="$BATS_TEST_TMPDIR/b" bs=1M iflag=direct status=none
	disk_gone b
	dstctl config restore "$BATS_TEST_TMPDIR/config" 2> "$BATS_TEST_TMPDIR/said" || status=$?
	equal status $status 1
	grep -q "^dstctl: export e: device '/dev/b': No such file" "$BATS_TEST_TMPDIR/said"
	grep -q "^dstctl: volume bad: no node is available; /dev/b does not exist" "$BATS_TEST_TMPDIR/said"
	equal lines "$(wc -l < "$BATS_TEST_TMPDIR/said")" 2
	volume_is good state active
	refused "can't write /nowhere/config: No such file" dstctl config save /nowhere/config
	jq '.volumes = [] | .exports = [.exports[0] | .name = "f" | .device = "/dev/a" | .listen = [7700]]' "$BATS_TEST_TMPDIR/config" > "$BATS_TEST_TMPDIR/wrong"
	refused "/wrong: export f: an entry of .listen. is not a string" dstctl config restore "$BATS_TEST_TMPDIR/wrong"
	# Restore again, as dst.service does, and once more when the disk is back. Existing objects cause no messages.
	status=0
	dstctl config restore "$BATS_TEST_TMPDIR/config" 2> "$BATS_TEST_TMPDIR/again" || status=$?
	equal status $status 1
	same_bytes "$BATS_TEST_TMPDIR/said" "$BATS_TEST_TMPDIR/again"
	raw=1 put "$BATS_TEST_TMPDIR/b" "$(disk b 8)"
	dstctl config restore "$BATS_TEST_TMPDIR/config" 2> "$BATS_TEST_TMPDIR/again"
	equal said "$(cat "$BATS_TEST_TMPDIR/again")" ""
	volume_is bad state active
	equal export "$(dstctl export show e --json | jq -r .device)" /dev/b
	dstctl export remove --force e
	stop bad
}
