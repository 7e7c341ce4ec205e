#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Sizes as people type them, files as their editors save them, and text from disks.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# saved FORM FILE: saves the file again in this form
saved() {
	case $1 in
	bom) sed -i '1s/^/\xef\xbb\xbf/' "$2" ;;
	crlf) sed -i 's/$/\r/' "$2" ;;
	no-newline) truncate -s -1 "$2" ;;
	utf-16) iconv -t UTF-16 "$2" > "$BATS_TEST_TMPDIR/wide" && cp "$BATS_TEST_TMPDIR/wide" "$2" ;;
	esac
}
# names FILE REGEX: the status fails, and has this file with this cause
names() {
	not dstctl status --json > "$BATS_TEST_TMPDIR/status"
	jq -e --arg file "$1" --arg cause "$2" 'any(.name == $file and (.problems[0].text | test($cause)))' "$BATS_TEST_TMPDIR/status" ||
		{ cat "$BATS_TEST_TMPDIR/status"; return 1; }
}

@test "a size may have a fraction and any binary suffix, and a printed size is no shrink" {
	local size
	policies linear
	volume v --policy linear "$(disk a 64)" --size 1.5mib
	equal size "$(dstctl volume show v --json | jq .size)" $((1536 << 10))
	dstctl volume resize v --size 1.7MB
	equal size "$(dstctl volume show v --json | jq .size)" $((436 << 12))
	# These are printed as 9.00M, 9.02M and 9.02M: rounded down, up, and down.
	for size in 9220 9232 9240; do
		dstctl volume resize v --size ${size}k
		run -0 dstctl volume resize v --size ${size}k
		dstctl volume resize v --size "${lines[0]#v: }"
		dstctl volume resize v --size "${lines[0]#v: }" --shrink
		equal size "$(dstctl volume show v --json | jq .size)" $((size << 10))
	done
	refused "add --shrink" dstctl volume resize v --size 9.01M
	dstctl volume set v --resync-limit '1.5 MiB/s'
	equal resync_limit "$(dstctl volume show v --json | jq .resync_limit)" $((1536 << 10))
}

@test "a byte order mark, CR LF and a missing newline change nothing, and UTF-16 is named" {
	local form file files=(/etc/dst/{config.json,keys/k,policies}) checksum
	filled_mirror
	defer eval 'rm -rf /etc/dst; dstctl key load'
	checksum=$(dstctl key create k --json | jq -r '.[0].checksum')
	printf '%s\n' mirror 'mirror # again' > /etc/dst/policies
	dstctl config save
	cp -a /etc/dst "$BATS_TEST_TMPDIR/clean"
	for form in bom crlf no-newline; do
		stop v
		for file in "${files[@]}"; do saved $form "$file"; done
		/usr/lib/dst/load-policies
		dstctl config restore
		equal checksum "$(dstctl key load k --json | jq -r '.[0].checksum')" "$checksum"
		intact
		dstctl status
		cp -a "$BATS_TEST_TMPDIR"/clean/* /etc/dst
	done
	for file in "${files[@]}"; do
		saved utf-16 "$file"
		names "$file" UTF-16
	done
	refused "policies.*UTF-16" /usr/lib/dst/load-policies
	refused "config.json.*UTF-16" dstctl config restore
	refused "keys/k.*UTF-16" dstctl key load k
}

@test "a slip in the configuration is named, and a file that can't be parsed is never overwritten" {
	local slip config=/etc/dst/config.json
	filled_mirror
	exported e "$(disk e 8)" --allow 127.0.0.1
	defer rm -rf /etc/dst
	dstctl config save
	cp $config "$BATS_TEST_TMPDIR/clean"
	for slip in 's/"version": 1,/&,/|a comma too many' 's/"witness": false/&,/|a comma too many' 's/"version": 1,/& &/|duplicate' \
		'$ d|line [0-9]+' 's/"mirror"/"\xe9"/|not saved as UTF-8'; do
		sed "${slip%|*}" "$BATS_TEST_TMPDIR/clean" | tee $config > "$BATS_TEST_TMPDIR/wrong"
		names $config "${slip#*|}"
		refused "$config.*${slip#*|}" dstctl config restore
		refused "$config.*${slip#*|}" dstctl config save
		refused "$config.*${slip#*|}" dstctl volume save v
		refused "not saved: $config.*${slip#*|}" dstctl volume set v --grace 9
		cmp $config "$BATS_TEST_TMPDIR/wrong"
	done
	for slip in '.exports[0].allow = [1]|entry of .allow' '.exports[0].max_sessions = 4294967297|too large' \
		'.volumes[0].connections = -1|negative' '.volumes[0].params.retry = "9"|entry of .params'; do
		jq "${slip%|*}" "$BATS_TEST_TMPDIR/clean" > $config
		names $config "${slip#*|}"
		refused "$config.*${slip#*|}" dstctl config restore
	done
	: > $config
	names $config "is empty"
	dstctl config save
	cmp $config "$BATS_TEST_TMPDIR/clean"
}

@test "the status names each line of /etc/default/dst that has no effect, or a wrong one" {
	local slip file=/etc/default/dst
	defer rm -f $file
	for slip in 'export DST_MAIL_TO=x|line 1.*export' '\xef\xbb\xbfDST_MAIL_TO=x|byte order mark' 'A="\n"\nDST_MAIL_TO: x|line 3.*NAME=VALUE' \
		'DST_MAILTO=x|it has DST_MAIL_TO' 'mail_to=x|it has DST_MAIL_TO' 'DST_MAIL_TO="x|quote' 'DST_MAIL_TO=x # me|comment' \
		'DST_ALERT_DELAY=5m|seconds' 'DST_ALERT_REPEAT=1|seconds' 'DST_MAIL_TO=\xe9|UTF-8' '\xff\xfeD\0|UTF-16'; do
		printf '%b\n' "${slip%|*}" > $file
		names $file "${slip#*|}"
	done
	printf '%s\r\n' "# it's right" '' ' DST_MAIL_TO = "a@b, c@d"' "DST_ALERT_DELAY='30'" DST_URL=x DST_SSH= 'DST_ALERT_COMMAND="echo \"' 'a b"' > $file
	dstctl status
	: > $file
	dstctl status
}

@test "dst-serve reads such files too, and a broken key that no export uses stops nothing" {
	local config=$BATS_TEST_TMPDIR/config keys=$BATS_TEST_TMPDIR/keys form
	mkdir "$keys"
	printf '%064d\n' 7 | install -m 600 /dev/fd/0 "$keys/k"
	jq -n --arg keys "$keys" '{keys: $keys, exports: [{name: "e", device: "/tmp/e", create: "0.1gb", listen: ["127.0.0.1"], allow: ["key:k"]}]}' > "$config"
	for form in no-newline crlf bom; do
		saved $form "$config"
		saved $form "$keys/k"
		dst-serve --config "$config" --check
	done
	echo notes | install -m 600 /dev/fd/0 "$keys/README"
	dst-serve --config "$config" --check 2>&1 | grep -q "README is not a key"
	dst-serve --config "$config" --check 2> /dev/null
	mv "$keys/README" "$keys/k"
	refused "k is not a key" dst-serve --config "$config" --check
	sed -i 's/"name": "e",/& "tls": "yes",/' "$config"
	refused "config: export e: .tls. is not true or false" dst-serve --config "$config" --check
	sed -i 's/"key:k"/&,/' "$config"
	refused "config, line [0-9]+: a comma too many" dst-serve --config "$config" --check
}

@test "the label of a disk stays text, in JSON and on a terminal" {
	local a label
	policies linear
	a=$(disk a 16)
	for label in $'B\xfccher|B?cher' $'a\e[2J\nb|a?[2J?b' $'\xc2\x9b\xe2\x80\xaex|??x' 'Bücher|Bücher'; do
		mkfs.ext4 -qF -L "${label%|*}" "$a"
		run -1 dstctl volume create v "$a" --policy linear
		[[ $output == *"(label '${label#*|}')"* ]]
		run -1 dstctl volume create v "$a" --policy linear --json
		[[ $(jq -r .error <<< "$output") == *"(label '${label#*|}')"* ]]
	done
}

@test "the list of policies keeps a line for each parameter" {
	policies mirror
	dstctl policy list | grep -E '^ +--param slow: '
	dstctl policy list --json | jq -e '.[] | select(.name == "mirror").parameters | contains("\nslow: ")'
}
