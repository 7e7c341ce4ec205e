# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# For the files of earlier releases, in selftests/corpus.
# shellcheck disable=SC2154 # the other helpers set these variables

# corpus_data: makes $old, with which each volume of a corpus begins, and $new. So patterns must never change.
corpus_data() { patterns 4; }

# each_release FUNCTION...: calls it for each corpus, whose folder is then $corpus
each_release() {
	for corpus in "$BATS_TEST_DIRNAME"/../corpus/[0-9]*; do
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

_json_names() {
	on "$@" --json | jq -r --arg command "${*:2:2}" 'paths(type != "object" and type != "array") as $path |
		"\($command): \($path | map(if type == "number" then "[]" else . end) | join(".")) is a \(getpath($path) | type)"'
}
# names_for_scripts: makes a pair in pools. Prints the options of all commands, their keys in JSON, and the metrics with their labels.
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
	} | LC_ALL=C sort -u
}
