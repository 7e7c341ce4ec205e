# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# For selftests/release/with-1.0, on top of pools.bash: the machine $OLD_MACHINE has the programs of DST 1.0.

eval "_new_$(declare -f hosts)"
hosts() {
	_new_hosts "$@" || return
	[[ " $* " != *" $OLD_MACHINE "* ]] || install_old "$OLD_MACHINE"
}

# _programs: prints the paths that differ between the releases
_programs() { echo /usr/sbin/dstctl /usr/lib/dst /usr/lib/*/libdstbpf.so.1; }

# install_old MACHINE: also its sshd runs 1.0 from now on. upgrade MACHINE: undoes that
install_old() {
	local path
	warning_allow "$1 has DST 1.0, which can't copy snapshots"
	for path in $(_programs); do inside "$1" mount --bind "/x/old/root$path" "$path" || return; done
	[[ $(inside "$1" dstctl --version) == *' 1.0.0'* ]]
}
upgrade() { local path; for path in $(_programs); do inside "$1" umount --lazy "$path" || return; done; }
