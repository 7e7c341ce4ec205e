# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Runs the commands of a how-to page, which are lines like "    alpha# COMMAND". For a script with "set -e".
# That script sets $page, defines "on MACHINE COMMAND", and calls "report" when it exits.
# shellcheck disable=SC2154 # page
passed=0 current='setting up' began=$SECONDS

# commands [HEADING]: prints the commands below this heading of any level, or of the whole page, as "MACHINE COMMAND"
commands() {
	awk -v want="${1-}" 'sub(/^##+ /, "") { heading = $0 }
		(want == "" || heading == want) && /^    +[a-z]+# / { sub(/# +/, " "); sub(/^ +/, ""); print }' "$page"
}

# packages: prints what the page installs. "follow" leaves these commands out.
packages() { commands | sed -n 's/^[a-z]* apt install //p'; }

# follow HEADING [SED-SCRIPT]: runs the commands of this section, each on its machines. The script changes them first.
follow() {
	local lines line machine machines
	mapfile -t lines < <(commands "$1" | sed -E -e '/^[a-z]* apt install /d' -e "${2-}")
	[ ${#lines[@]} -gt 0 ] || { echo "no commands under '$1' in $page"; return 1; }
	for line in "${lines[@]}"; do
		case ${line%% *} in
		all) machines="alpha beta gamma" ;;
		both) machines="alpha beta" ;;
		*) machines=${line%% *} ;;
		esac
		for machine in $machines; do
			# The pages expect this key, and their machines here have no ssh.
			[[ $line != *key[:=]storage* ]] || on "$machine" 'printf %064d 7 | install -D -m 600 /dev/fd/0 /etc/dst/keys/storage; dstctl key load'
			echo "# [$SECONDS s] $machine# ${line#* }"
			on "$machine" "${line#* }"
		done
	done
}

# within SECONDS COMMAND...: repeats COMMAND until it succeeds
within() {
	local end=$((SECONDS + $1))
	until "${@:2}"; do
		[ $SECONDS -lt $end ] || { echo "not within $1 s: ${*:2}"; return 1; }
		sleep 1
	done
}

# step [NAME]: the step before has passed, and this one begins
step() {
	[ "$current" = 'setting up' ] || echo "ok $((++passed)) $current ($((SECONDS - began)) s)"
	current=${1-} began=$SECONDS
}

# report: prints the result. A step that has not ended has failed.
report() {
	[ -z "$current" ] || echo "not ok $((passed + 1)) $current"
	echo "$passed passed, $((${#current} > 0)) failed, 0 skipped"
	[ -z "$current" ]
}
