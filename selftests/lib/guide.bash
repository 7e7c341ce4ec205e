# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Follows a page of docs/user in a bats test: its commands must work, and print the lines that it quotes.
# The test has "export page=NAME.md", and selftests/Makefile copies that page into build/.
#
# A command is a line that is indented by 4 or more, and begins with a prompt:
#	# COMMAND		runs in the network namespace $ns, or in the test's own
#	alpha# COMMAND		runs with "on_machine alpha COMMAND". The test defines that function.
#	both# COMMAND		runs on alpha and beta, and "all#" also on gamma
# A command that ends with a backslash continues in one more line.
# The indented lines below a command are its output, up to the next prompt or the next line of text. Each must be a part of what the
# command prints on each machine, in any order. Numbers, the widths of columns, and IDs as in data-3f09f654 may differ.
# "..." stands for lines left out.
# shellcheck disable=SC2154 # page

_prompt='^([a-z]*)# +(.*)'

# section TITLE: the next steps are those below this heading, of any level
section() {
	mapfile -t _quoted < <(awk -v title="$1" '
		sub(/^#+ /, "") { here = $0 == title; next }
		here && /\\$/ && getline rest { $0 = substr($0, 1, length($0) - 1) rest }
		here && NF { print sub(/^    +/, "") ? $0 : "" }' "$BATS_TEST_DIRNAME/../build/$page")
	_section=$1 _line=0
}

# step [STATUS]: runs the next command of the section. It must exit with that status, or with 0
step() {
	local machines command expected machine
	_next_command || return
	for machine in "${machines[@]}"; do _run_command "$machine" "${1:-0}" || return; done
}

# steps TITLE N: runs the first N commands of this section
steps() { local n; section "$1"; for ((n = 0; n < $2; n++)); do step 0 || return; done; }

# skip_step: passes over the next command of the section
skip_step() {
	local machines command expected
	_next_command
}

# _next_command: sets $machines, $command and $expected. In $_quoted, an empty line stands for a line of text.
_next_command() {
	until [[ ${_quoted[_line]-} =~ $_prompt ]]; do
		((++_line < ${#_quoted[@]})) || { echo "no further command under '$_section' in $page"; return 1; }
	done
	command=${BASH_REMATCH[2]} expected=()
	case ${BASH_REMATCH[1]} in
	all) machines=(alpha beta gamma) ;;
	both) machines=(alpha beta) ;;
	*) machines=("${BASH_REMATCH[1]}") ;;
	esac
	while [ "${_quoted[++_line]-}" ] && [[ ! ${_quoted[_line]} =~ $_prompt ]]; do
		[ "${_quoted[_line]}" = ... ] || expected+=("${_quoted[_line]}")
	done
}

# _run_command MACHINE STATUS
_run_command() {
	local output line status=0
	if [ "$1" ]; then
		output=$(on_machine "$1" "$command" 2>&1) || status=$?
	else
		output=$(in_ns "${ns:-init}" sh -c "$command" 2>&1) || status=$?
	fi
	printf '%s# %s\n%s\n' "$1" "$command" "$output"
	equal status "$status" "$2" || return
	output=$(_plain <<< "$output")
	for line in "${expected[@]}"; do
		[[ $output == *"$(_plain <<< "$line")"* ]] || { echo "it has not printed: $line"; return 1; }
	done
}
_plain() { sed -E 's/-[0-9a-f]{8}\b/-ID/g; s/[0-9]+/N/g; s/ +/ /g'; }
