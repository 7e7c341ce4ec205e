# shellcheck shell=bash disable=SC2034 # storage_legs is for lib.sh
# SPDX-License-Identifier: GPL-2.0
# The volumes are DST mirrors. When this VM is killed, the target may still hold its old connections: --takeover ends them.
# If the target is killed instead, policy "last" sends reads to the remote copies whenever possible.
storage_legs=2
storage_up() {
	local volume=$1 how=$2 policy=mirror file=mirror
	shift 2
	# shellcheck disable=SC2154 # victim: initiator's
	if [ "$victim" = target ]; then policy=last file=/x/selftests/build/last.bpf.o; fi
	modprobe dstblk || return
	[ -e "/sys/fs/bpf/dst/$policy" ] || dstctl policy load "$file" || return
	if [ "$how" = create ]; then
		dstctl volume create "$volume" --policy "$policy" "$@"
	else
		dstctl volume assemble "$volume" "$@" --takeover
	fi
}
storage_device() { echo "/dev/dst/$1"; }
storage_in_sync() { dstctl volume wait "$1" --until in-sync --timeout 120 || { dstctl status "$1"; return 1; }; }
storage_down() { dstctl volume stop "$1"; }
