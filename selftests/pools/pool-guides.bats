#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Follows the guides for pools, snapshots and keys in docs/user. Their commands must work, and print the lines that they quote.
# shellcheck disable=SC2034,SC2154 # the libraries use ip and page, and set pv
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
load ../lib/guide
export BATS_TEST_TIMEOUT=600 DM_DISABLE_UDEV=1

setup() {
	common_setup
	ip=([alpha]=192.0.2.1 [beta]=192.0.2.2 [gamma]=192.0.2.3 [delta]=192.0.2.4 [omega]=192.0.2.9)
}

# on_machine MACHINE COMMAND: the pages have fixed names for disks and for random ids. This puts the real ones into the
# command, and the fixed ones into its output.
on_machine() {
	local command=$2 name id='[0-9a-f]{8}' fixed=''
	local -A disks=([sdb]=${pv[$1]} [sdc]=${sdc-} [sdd]=${sdd-})
	for name in "${!disks[@]}"; do
		[ "${disks[$name]}" ] || continue
		command=${command//\/dev\/$name/${disks[$name]}} fixed+="s,${disks[$name]}\\b,/dev/$name,g; "
	done
	if [[ $command =~ pool-$id ]]; then
		command=${command/${BASH_REMATCH[0]}/$(key_of "$1")}
	elif [[ $command =~ [a-z-]+-$id(\+$id)? ]]; then
		name=${BASH_REMATCH[0]}
		command=${command/"$name"/$(on "$1" pool show | grep -oE -m 1 "$(sed -E "s/\+/[+]/; s/$id/$id/g" <<< "$name")")}
	fi
	inside "$1" bash -c "$command" 2>&1 |
		sed -E "$fixed s/\\b$id\\b/6107ada6/g; s/data-$id/data-ba1740d5/g; s/pool-$id/pool-f6e6762d/g; s/rollback-$id/rollback-b00081f5/"
	return "${PIPESTATUS[0]}"
}
# filled MACHINE VOLUME: writes new data there. kept MACHINE VOLUME: the volume has that data
filled() { head -c 2M /dev/urandom | tee "$BATS_TEST_TMPDIR/data" | dd of="$(device_of "$@")" bs=1M iflag=fullblock oflag=direct conv=fsync status=none; }
kept() { has_filling "$(device_of "$@")"; }

@test "the guides make pools and a volume, and use its snapshots and its key" {
	warning_allow 'keeps its snapshots'
	bytes=10G hosts alpha beta gamma
	page=pools.md
	steps "Set up" 4
	steps "Create a volume" 1
	steps "See all machines" 1
	steps Room 1

	page=snapshots.md
	mkfs.ext4 -q -T largefile4 -J size=4 -O sparse_super2 /dev/dst/data
	steps "Take a snapshot" 2
	filled alpha data
	on alpha snapshot create data tuesday
	steps "Read files from a snapshot" 3
	steps "Clone a snapshot" 1
	steps "Roll back" 2
	cmp -n 4M /dev/dst/{data,test}
	steps "List the changes" 1
	steps Scrub 1
	steps "Rename or delete a snapshot" 2
	steps "Take snapshots by a schedule" 1

	page=pools.md
	steps "Resize a volume" 1
	steps "Rename a volume" 1
	steps "Delete a volume" 1
}

# bats test_tags=slow
@test "the guides change the machines of a volume, and replace its secret" {
	warning_allow "can't read the pool of"
	pools alpha beta gamma delta
	on alpha volume create data --size 8M --on alpha
	filled alpha data
	page=howto-machines.md
	steps "Add or remove a copy" 3

	page=keys.md
	steps Pools 1
	steps "Replace a secret" 1

	page=howto-machines.md
	crash beta
	blkdiscard --force "${pv[beta]}" 2> /dev/null
	steps "Replace a lost pool" 3
	steps "Move or replace a copy" 1

	on alpha node replace data 3 --on beta
	on beta volume create test --size 8M --on beta
	on beta snapshot create test monday
	steps "Retire a machine" 3
	step < <(yes)
	step
	all_well alpha gamma delta
	kept alpha data
}

# bats test_tags=slow
@test "the guide sends snapshots to another cluster and into files" {
	pools alpha omega
	mkdir -p /backup
	defer rm -r /backup
	on alpha volume create data --size 8M --on alpha
	filled alpha data
	page=howto-send.md
	steps "Send a volume" 2
	filled alpha data
	steps "Send the changes" 2
	kept omega standby
	steps "Use files" 4
	kept alpha restored
}

@test "the guide makes a cluster, and uses a volume on a machine without a copy" {
	policies spread
	bytes=10G pools alpha beta gamma delta
	page=cluster.md
	steps "Add machines" 3
	steps "Create a volume" 1
	filled alpha data
	steps "Use a volume from any machine" 3
	kept delta data
	steps "Plan a long downtime" 2
	steps "Change the delay, or turn healing off" 3
	steps Rebalance 2
	page=parity.md steps "Make a volume" 1
}

# bats test_tags=slow
@test "the guide gives machines a second pool, and moves a volume" {
	local m
	declare -gA second
	for m in alpha beta; do second[$m]=$(loop_disk "$m-c" 10G); done
	bytes=10G pools alpha beta gamma
	on_machine() { inside "$1" sh -c "$(sed "s|/dev/sdb|${pv[$1]}|; s|/dev/sdc|${second[$1]}|" <<< "$2")"; }
	page=pools.md
	steps "Several pools" 3
	filled alpha backups
	step
	kept alpha backups
}

# bats test_tags=slow
@test "the guide changes the disks of a pool" {
	requires module dm_mirror
	sdc=$(loop_disk sdc 64M) sdd=$(loop_disk sdd 64M)
	# LVM does not deactivate the spare of the metadata after a move.
	defer eval "dmsetup ls | grep -o '^dst_alpha-[^[:space:]]*' | xargs -r dmsetup remove --noudevsync"
	bytes=64M pools alpha
	on alpha volume create data --size 8M --on alpha
	filled alpha data
	page=howto-pool-disks.md
	steps "Add a disk" 1
	truncate -s 128M "$BATS_TEST_TMPDIR/sdc.img"
	losetup --set-capacity "$sdc"
	steps "Use a disk that has grown" 1
	steps "Replace a disk" 1
	steps "Take a disk out" 1
	kept alpha data
}

# bats test_tags=slow
@test "the guide starts a second site from its copy and from its snapshot, and fails back" {
	warning_allow 'has been outdated since' 'may have later writes' 'keeps its snapshots' 'the clone has no copy there' 'may lack snapshots'
	policies sites
	bytes=10G pools alpha beta omega
	page=howto-second-site.md
	steps "Set up" 1
	filled alpha data
	sleep 20
	step

	isolate omega
	sleep 20
	steps "If the first site is lost" 2
	kept omega data
	reconnect omega
	section "When the first site returns"
	step 1 9< "$(device_of omega data)"
	step
	kept alpha data

	retry 120 eval 'on alpha node show data | grep -q write-behind'
	# As the timer does.
	retry 30 eval 'dstctl node probe /dev/dst_omega/dst-data-* --whole &> /dev/null'
	on omega snapshot auto
	isolate omega
	sleep 20
	steps "Start the snapshot" 1
	reconnect omega
	section "When the first site returns"
	skip_step
	skip_step
	step
	step
	kept alpha data
}

@test "the guide gives a key to a new volume on whole disks, and to one that runs" {
	bytes=16M hosts alpha beta gamma
	page=howto-pair.md
	steps "Make a key" 2
	steps "Without a witness" 2
	on alpha volume stop data
	on beta export set disk-b --allow 192.0.2.1
	defer on beta export remove disk-b --force
	defer on alpha volume stop data
	on alpha volume assemble data "${pv[alpha]}" dst://192.0.2.2/disk-b
	steps "Add a key to a running volume" 5
	all_well alpha
}

# bats test_tags=slow
@test "the guide shows the encryption of the links, and turns it off and on" {
	pools alpha beta gamma
	on alpha volume create data --size 8M --on alpha,beta --witness-on gamma
	on beta export add disk-b "$(disk sdc 4)" --listen 192.0.2.2 --allow "key:$(key_of beta)"
	defer on beta export remove disk-b
	filled alpha data
	all_well alpha
	page=encryption.md
	steps "Check the links" 1

	steps "For a pool" 3
	tells alpha "links to .*: in the clear"
	all_well alpha
	step
	steps "For a whole disk" 1
	on beta export show disk-b --json | jq -e .cleartext

	steps "Turn it on again" 2
	on alpha pool show --json | jq -e '.pool.cleartext == false'
	on beta export show disk-b --json | jq -e '.cleartext == false'
	kept alpha data
}

@test "the guide for guests makes disks, and moves their writer" {
	bytes=10G pools alpha beta gamma
	on alpha machine add beta gamma
	page=guests.md
	steps "Create a disk" 2
	steps "Migrate a guest" 2
	steps "Start a guest elsewhere" 1
	steps "Make a disk from another volume" 5
}
