# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Completion for dst-serve. The options come from its own help.
_dst_serve() {
	local word=${COMP_WORDS[COMP_CWORD]}
	[ "${COMP_WORDS[COMP_CWORD - 1]}" != --encryption ] || mapfile -t COMPREPLY < <(compgen -W 'on off' -- "$word")
	[[ $word == -* ]] || return 0
	mapfile -t COMPREPLY < <(compgen -W "$("$1" --help | sed -n 's/^  \(--[a-z-]*\).*/\1/p')" -- "$word")
}
complete -o default -F _dst_serve dst-serve
