#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# io.max and LUKS on a mirror, as in docs/user/operation.md. The kernel for virtual time has neither.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members

# The tests run without udev.
export DM_DISABLE_UDEV=1
export BATS_TEST_TIMEOUT=$((400 * ${DST_SLACK:-1}))

in_group() { (echo "$BASHPID" > "$BATS_TEST_TMPDIR/groups/slow/cgroup.procs"; exec dd "$@" status=none); }
# limited DD-OPERAND...: dd takes more than 3 s in the group. The limits are far below what an emulated machine does.
limited() {
	local began=${EPOCHREALTIME/./} ms
	in_group "$@"
	ms=$(((${EPOCHREALTIME/./} - began) / 1000))
	[ $ms -gt 3000 ]
}

@test "io.max limits a volume but not its legs, and LUKS keeps its data from the copies" {
	warning_allow 'keyslots area .* is very small'
	local groups=$BATS_TEST_TMPDIR/groups key=$BATS_TEST_TMPDIR/key
	requires module dm_crypt
	pair 8
	mkdir "$groups"
	mount -t cgroup2 groups "$groups"
	defer umount "$groups"
	echo +io > "$groups/cgroup.subtree_control"
	mkdir "$groups/slow"
	defer retry 10 rmdir "$groups/slow"
	echo "$(lsblk -dno MAJ:MIN /dev/dst/v | xargs) wbps=4096 riops=2" > "$groups/slow/io.max"
	limited if=/dev/zero of=/dev/dst/v bs=4k count=4 oflag=direct
	limited if=/dev/dst/v of=/dev/null bs=4k count=10 iflag=direct
	# A leg that waited for this limit would make a healthy disk look silent.
	echo "$(lsblk -dno MAJ:MIN /dev/dst/v | xargs) wbps=max riops=max" > "$groups/slow/io.max"
	echo "$(lsblk -dno MAJ:MIN /dev/a | xargs) wbps=4096 wiops=2" > "$groups/slow/io.max"
	in_group if=/dev/zero of=/dev/dst/v bs=64k count=2 oflag=direct conv=fsync
	equal outages "$(node_field v 0 outages)" 0

	modprobe dm_crypt
	head -c 64 /dev/urandom > "$key"
	# The default header is larger than this volume, and the default key function takes long under emulation.
	cryptsetup luksFormat -q --offset 2048 --pbkdf pbkdf2 --pbkdf-force-iterations 1000 /dev/dst/v "$key"
	defer eval '[ ! -e /dev/mapper/secret ] || cryptsetup close secret'
	cryptsetup open /dev/dst/v secret --key-file "$key" --allow-discards
	dd of=/dev/mapper/secret conv=fsync status=none <<< confidential
	cryptsetup close secret
	dstctl node suspend v 0
	cryptsetup open /dev/dst/v secret --key-file "$key"
	equal "from the remote copy" "$(head -n 1 /dev/mapper/secret)" confidential
	equal "on that copy" "$(dd if=/dev/b bs=1M iflag=direct status=none | grep -aoE 'aes-xts|confidential' | uniq)" aes-xts
}
