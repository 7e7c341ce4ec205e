# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# For the files of earlier releases, in selftests/corpus.
# shellcheck disable=SC2154 # the other helpers set these variables

# corpus_data: makes $old, with which each volume of a corpus begins, and $new. So patterns must never change.
corpus_data() { patterns 4; }

# last_mib DEVICE: prints the MiB at which a large volume of a corpus has its second 4 MiB of data
last_mib() { echo $(($(blockdev --getsize64 "$1") / 1048576 - 6)); }
# put_both_ends DEVICE FIRST LAST: writes one file near the start of a large volume, and one near its end. Both fill no whole extent.
put_both_ends() { put "$2" "$1" 2 && put "$3" "$1" "$(last_mib "$1")"; }
# got_both_ends DEVICE FIRST LAST: the volume has these files, and zeroes before each
got_both_ends() {
	local last
	last=$(last_mib "$1")
	got "$2" "$1" 2 && got "$3" "$1" "$last" && zeroes "$1" 0 2M && zeroes "$1" $((last - 2))M 2M
}

# shellcheck disable=SC2034 # for the recipes and the tests
corpus_guest=long:vm-100-state-a-name-that-is-too-long

# [with=PART] each_release FUNCTION...: calls it for each corpus that has this part. Its folder is then $corpus
each_release() {
	for corpus in "$BATS_TEST_DIRNAME"/../corpus/[0-9]*; do
		[ ! "${with-}" ] || [ -e "$corpus/$with.tar.xz" ] || continue
		echo "release ${corpus##*/}"
		"$@"
		run_deferred
	done
}

# unpacked NAME: extracts that part into the folder $part
unpacked() {
	part=$BATS_TEST_TMPDIR/$1
	mkdir "$part"
	defer rm -r "$part"
	tar -C "$part" -xmJf "$corpus/$1.tar.xz"
}

# filled_from FILE LOOP-DEVICE: gives the device the contents of a sparse file of its size
filled_from() { cp --sparse=always "$1" "$(< "/sys/block/${2#/dev/}/loop/backing_file")" && blockdev --flushbufs "$2"; }

_paths='def names($what): paths(type != "object" and type != "array") as $path |
	"\($what): \($path | map(if type == "number" then "[]" else . end) | join(".")) is a \(getpath($path) | type)";'
_json_names() { on "$@" --json | jq -r --arg command "${*:2:2}" "$_paths"'names($command)'; }
# _serve_names MACHINE LABEL REQUEST: sends a request to "dstctl pool serve", which must accept it. Prints the keys of hello and reply.
_serve_names() {
	local replies
	replies=$(on "$1" pool serve <<< "$3")
	jq -se 'length == 2 and .[1].status == 0' <<< "$replies" > /dev/null ||
		{ echo "pool serve does not take $3: $replies" >&2; return 1; }
	jq -sr --arg request "$2" "$_paths"'(.[0] | del(.file[]?[]) | names("pool serve, hello")),
		(.[1] | del(.file[]?[]) | names("pool serve, \($request)"))' <<< "$replies"
}
# _step_names MACHINE WORD...: likewise for a step
_step_names() { _serve_names "$1" "run $2 $3" "$(jq -cn '{run: $ARGS.positional}' --args -- "${@:2}")"; }
_agent_names() {
	local key copy uuid=00000000-0000-4000-8000-000000000001
	key=$(key_of a) copy=$(copy_of b)
	_serve_names b lock '{"lock": "v"}'
	_serve_names b 'run with text' '{"run": ["pool", "show"], "text": true}'
	_serve_names b store '{"store": {"notes": {"none": null}}}'
	_serve_names b key '{"key": "'"$key"'", "read": true, "users": true}'
	_serve_names b 'key with set' '{"key": "'"$key"'", "set": ["'"$(inside b head -n 1 "/etc/dst/keys/$key")"'"]}'
	_step_names b machine list --local
	_step_names b pool show
	_step_names b copy create other --uuid $uuid --size 20M
	_step_names a volume quiesce v
	_step_names b copy snapshot "$copy" second --id 00000002
	_step_names a volume resume v
	_step_names b copy diff "$(on b pool show v --json | jq -r '.snapshots[] | select(.snapshot == "first").name')"
}
# names_for_scripts: makes a pair in pools. Prints the options of all commands, their keys in JSON, the metrics with their labels,
# the keys of the tags of LVs, the files in /etc/dst, and the keys in the replies of "dstctl pool serve".
names_for_scripts() {
	local command
	pools a b w > /dev/null
	pair > /dev/null
	fill a
	on a snapshot create v first > /dev/null
	all_well a b >&2
	ns=a quiet v
	{
		awk -F '|' 'NF == 3 && /--help/ { for (n = split($3, words, " "); n; n--) print "option: " $1, words[n] }' \
			/usr/share/bash-completion/completions/dstctl
		for command in status tree version 'map v 0' 'volume list' 'volume show v' 'node show v' 'export list' 'policy list' \
			'policy show mirror' 'pool show' 'pool list' 'snapshot list v' 'volume upgrade v'; do
			# shellcheck disable=SC2086 # several words
			_json_names a $command
		done
		_json_names b status | sed 's/^/standby /'
		on a metrics | sed -E '/^#/d; s/="[^"]*"//g; s/ [^ ]*$//; s/^/metric: /'
		lvs "${_only_loops[@]}" --noheadings -o lv_tags,vg_tags | grep -oE 'dst[^=, ]*(=|,| |$)' | sed 's/[, ]$//; s/^/tag: /'
		inside a find /etc/dst -type f ! -name "$(key_of a)" -printf 'file: %p\n'
		inside a jq -r "$_paths"'names("pool.json")' /etc/dst/pool.json
		inside a jq -r "$_paths"'map_values(map(.)) | names("cluster.json")' /etc/dst/cluster.json
		_agent_names
	} > "$BATS_TEST_TMPDIR/unsorted"
	LC_ALL=C sort -u "$BATS_TEST_TMPDIR/unsorted"
}
