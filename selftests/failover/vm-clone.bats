#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A clone of the primary's VM boots with its disk and its configuration, but at another address. It has the same system UUID.
# system/reboot tests a clone with another UUID.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

# All machines share /dev, so the clone sees the disks of the others.
warning_allow 'is left out: it is a copy of another node'

# original OPTION...: v is a mirror on a and b. The export of a listens on a wildcard, so that of its clone c can, too.
original() {
	machines a b c w
	on a export remove a
	on c export remove c
	on a export add a /dev/a --listen dst://0.0.0.0 --allow 10.9.0.0/24
	defer _export_gone c a
	defer _all_stopped
	on a volume create v --policy mirror --grace 1 export:a "$(at b)" "$@"
	ns=a in_sync v
	# A first write commits a record, which would give an older clone away.
	dd if=/dev/zero of="$(device a)" bs=1M count=14 oflag=direct,dsync status=none
	on a config save "$BATS_TEST_TMPDIR/a.json"
}
# clone: c gets the disk and the configuration of a
clone() {
	dd if=/dev/a of=/dev/c bs=1M iflag=direct oflag=direct status=none
	jq '.exports[0].device = "/dev/c"' "$BATS_TEST_TMPDIR/a.json" > "$BATS_TEST_TMPDIR/c.json"
}
# restores MACHINE: does what dst.service does at boot
restores() { on "$1" config restore "$BATS_TEST_TMPDIR/$1.json"; }
# not_restored MACHINE REGEX: that fails with this message, and starts no volume
not_restored() {
	run -1 restores "$1"
	[[ $output =~ $2 ]] || { echo "$output"; return 1; }
	not on "$1" volume show v
}

# bats test_tags=slow
@test "with failover, a clone does not attach, even if it could form a quorum with the witness" {
	original --witness "$(at w)" --failover 10
	on b volume attach v
	all_well a b
	history_start "$(device a)" --size 8M --pause 20
	clone
	cut_link a w
	cut_link c b
	sleep 15
	not_restored c "may be a clone"
	history_goes_on
	history_stop
	power_off a
	not_restored c "may be a clone"
	becomes b primary
	history_check "$(device b)"
}

@test "without failover, an old clone starts neither beside its original, nor while that reboots" {
	original
	clone
	history_start "$(device a)" --size 8M --pause 200
	sleep 30
	not_restored c "is busy"
	history_stop
	power_off a
	# The export of b ends the session of a.
	sleep 15
	not_restored c "is a clone"
	reconnect a
	restores a
	ns=a in_sync v
	history_check "$(device a)"
}
