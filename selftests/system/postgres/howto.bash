# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Reads the commands of a how-to page.

# follow PAGE FUNCTION: calls FUNCTION MACHINE COMMAND for each command in the section "Set up". A line without a prompt goes on
# with the command before it.
follow() {
	local prompt command machine
	while read -r -d '' -u 7 prompt command; do
		case $prompt in both) prompt='alpha beta' ;; all) prompt='alpha beta gamma' ;; esac
		for machine in $prompt; do
			echo "# $machine# ${command%%$'\n'*}"
			"$2" "$machine" "$command"
		done
	done 7< <(perl -0ne '($_) = /^## Set up\n(.*?)^## /ms;
		while (/^    (\w+)# +(.*\n(?:    (?!\w+# ).*\n)*)/mg) { print "$1 ", $2 =~ s/^    //mgr, "\0" }' "$1")
}
