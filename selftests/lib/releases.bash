# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# The module pretends to be a later release. A session keeps what both ends have said when it began. dstctl and dst-serve don't pretend.

read -r _ this_release < <(dstctl --version)
# shellcheck disable=SC2034 # used by the tests
this_format=${this_release%.*} next_format=1.$((${this_format#1.} + 1))

# later: from now on the module has the next minor release. earlier: it has its own again
later() { echo 1 > /sys/kernel/debug/dst/releases && defer earlier; }
earlier() { echo 0 > /sys/kernel/debug/dst/releases; }

# harmless COMMAND...: it may fail. It must not call a disk damaged, or lead to its loss. It asks for a newer DST.
harmless() {
	local said
	said=$("$@" 2>&1) || :
	if grep -qiE 'damaged|overwrite|wipe|accept-data-loss|node replace|node remove' <<< "$said" || ! grep -q newer <<< "$said"; then
		printf '%s\n' "$*:" "$said"
		return 1
	fi
}
