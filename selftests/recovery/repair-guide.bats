#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Follows docs/user/repair.md, and the repairs of howto-pair.md. Their commands must work, and print the lines that they quote.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/members
load ../lib/machines
load ../lib/guide

export page=repair.md
warning_allow 'has been outdated since' 'has no redundancy'

# disks NAME...: makes disks, such as /dev/sdb
disks() { local name; for name; do disk "$name" 64 > /dev/null; done; }
# filled POLICY NODE...: creates the volume "data", which begins with $old
filled() {
	policies "$1"
	patterns 48
	volume data --policy "$@"
	put "$old" /dev/dst/data
	in_sync data
}

@test "the guide replaces a dead disk" {
	disks sdb sdc sdd
	filled mirror /dev/sdb /dev/sdc
	defer rm -f /etc/dst/dst.json
	disk_gone sdb
	put "$new" /dev/dst/data
	page=howto-pair.md section "Replace a disk"
	step 3
	step
	step
	step
	stop data
	same_bytes /dev/sdc /dev/sdd $((48 << 20))
}

@test "the guide starts the second machine of a pair" {
	size=64 machines a b
	on a volume create data --policy mirror export:a "$(at b)"
	defer _volume_gone data b
	patterns
	put "$old" /dev/dst/data
	ns=a in_sync data
	isolate a
	on a volume stop data --force
	section "The primary is lost"
	ns=b step
	ns=b step
	got "$old" /dev/dst/data
	reconnect a
	ns=b in_sync data
}

@test "the guide goes on after two disks are lost" {
	disks sdb sdc sdd sde sdf
	filled spread --size 96M /dev/sd{b,c,d,e,f}
	defer rm -f /var/tmp/data.img
	defer _volume_gone data init
	disk_gone sdb
	disk_gone sdc
	section "If no copy in sync is left"
	step
	step
	step
	step
	section "Lost extents"
	step
	not got "$old" /dev/dst/data
	retry 120 volume_is data moving false
	step
	cmp -n $((48 << 20)) /var/tmp/data.img /dev/dst/data
	put "$new" /dev/dst/data
	got "$new" /dev/dst/data
}

@test "the guide repairs copies that differ" {
	disks sdb sdc
	filled mirror /dev/sdb /dev/sdc
	dstctl volume set data --checksums off
	spoil /dev/sdc $((1 << 20)) 4096
	not dstctl volume scrub data --wait
	section "Copies that differ"
	step
	step
	step
	dstctl status data
	stop data
	same_bytes /dev/sdb /dev/sdc $((48 << 20))
}

@test "the guide ends a split brain" {
	disks sdb sdc
	filled mirror /dev/sdb /dev/sdc
	stop data
	recovered data /dev/sdc
	put "$old" /dev/dst/data
	stop data
	recovered data /dev/sdb
	put "$new" /dev/dst/data
	stop data
	refused "split brain" dstctl volume assemble data /dev/sdb /dev/sdc
	section "Split brain"
	step
	step 3
	step
	in_sync data
	got "$new" /dev/dst/data
	stop data
	same_bytes /dev/sdb /dev/sdc $((48 << 20))
}
