# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# The module pretends to be a later release. A session keeps what both ends have said when it began. dstctl and dst-serve don't pretend.

read -r _ this_release < <(dstctl --version)
IFS=. read -r _ _minor _ <<< "$this_release"
# shellcheck disable=SC2034 # used by the tests
next_format=1.$((_minor + 1))

# later: from now on the module has the next minor release, which has a new format. earlier: it has its own release again
later() { later_without_format && echo "${next_format#1.}" > /sys/kernel/debug/dst/format; }
later_without_format() { echo 1 > /sys/kernel/debug/dst/releases && defer earlier; }
earlier() { echo 0 | tee /sys/kernel/debug/dst/{releases,format} > /dev/null; }

# harmless COMMAND...: it may fail. It must not call a disk damaged, or lead to its loss. It asks for a newer DST.
harmless() {
	local said
	said=$("$@" 2>&1) || :
	if grep -qiE 'damaged|overwrite|wipe|accept-data-loss|node replace|node remove' <<< "$said" || ! grep -q newer <<< "$said"; then
		printf '%s\n' "$*:" "$said"
		return 1
	fi
}
