#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Pools on hosts that have their own settings: of LVM, and in /etc/hosts.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
load ../lib/lvm-conf

export BATS_TEST_TIMEOUT=400 DM_DISABLE_UDEV=1

# thin_pool DISK: makes the inactive thin pool dst_a/data there, as an administrator would
thin_pool() {
	vgcreate -qq --devices "$1" dst_a "$1"
	lvcreate -qq --devices "$1" -an -L 100M --thinpool dst_a/data
} 2> /dev/null
disks() { on a pool show --json | jq -r '.pool.disks | join(" ")'; }
# renamed DISK: the pool's disk has swapped its name with this one during a reboot
renamed() { crash a; inside a sed -i "s,\"${pv[a]}\",\"$1\"," /etc/dst/pool.json; }
listed() { lvm lvmdevices | awk '{ print $2 }' | sort | xargs; }

# bats test_tags=slow
@test "a pool works with other settings for output, activation and new thin pools" {
	hosts a b
	lvm_conf "$other_output"'
		activation { volume_list = [ "root" ] auto_set_activation_skip = 0 thin_pool_autoextend_threshold = 50 }
		allocation { thin_pool_discards = "ignore" thin_pool_zero = 0 thin_pool_metadata_require_separate_pvs = 1 physical_extent_size = 131072 }
		metadata { record_lvs_history = 1 pvmetadatacopies = 0 }
		devices { issue_discards = 1 scan_lvs = 1 preferred_names = [ "^/dev/block/" ] }'
	pool a
	on a volume create v --size 110M --on a
	dd if=/dev/urandom of="$(device a)" bs=1M count=110 oflag=direct status=none
	fill a
	on a volume create small --size 8M --on a
	on a snapshot create small one
	on a pool replace "${pv[a]}" "${pv[b]}"
	crash a
	restore a
	all_well a
	intact a
	on a snapshot delete small one
	refused 'lvchange has failed: .*[Ii]nvalid' on a copy set "$(copy_of a)" --tag 'key=a b'
	lvm_conf 'log { verbose = 0 }'
	equal pool "$(lvs -H "${_only_loops[@]}" --noheadings -o discards -S 'lv_name=pool || lv_historical=1' | xargs)" passdown
}

# bats test_tags=slow
@test "the devices file gets the disks of the pool, and loses those that leave" {
	hosts a b c
	lvm_conf 'devices { use_devicesfile = 1 }'
	pool a
	not test -e /etc/lvm/devices/system.devices
	lvm lvmdevices -qq --adddev "${pv[c]}"
	restore a
	equal 'after a boot' "$(listed)" "${pv[a]} ${pv[c]}"
	on a pool replace "${pv[a]}" "${pv[b]}"
	equal 'after a replacement' "$(listed)" "${pv[b]} ${pv[c]}"
	on a pool add "${pv[a]}" --overwrite
	equal 'disks of the group' "$(vgs --noheadings -o pv_count,vg_missing_pv_count dst_a | xargs)" '2 0'
	local advice
	advice=$(on a pool remove | sed -n 's/^To free them: //p')
	yes | sh -c "$advice"
	pool a --overwrite
	equal 'a new pool' "$(vgs --noheadings -o pv_name dst_a | xargs)" "${pv[a]}"
}

@test "a group with the same name is never taken for the pool, and a disk that the host hides is not read" {
	hosts a b
	thin_pool "${pv[a]}"
	thin_pool "${pv[b]}"
	local create=(on a pool create dst_a/data --listen "${ip[a]}") reads
	refused 'two volume groups have a thin pool dst_a/data' "${create[@]}"
	lvm_conf 'devices { global_filter = "r|loop|" }'
	refused "that 'lvs' lists" "${create[@]}"

	lvm_conf "devices { global_filter = [ \"r|/dev/zd.*|\", \"r|^${pv[b]}\$|\" ] }"
	reads=$(< "/sys/block/${pv[b]##*/}/stat")
	"${create[@]}"
	equal disks "$(disks)" "${pv[a]}"
	equal 'requests to the hidden disk' "$(< "/sys/block/${pv[b]##*/}/stat")" "$reads"
	on a volume create v --size 8M --on a
	fill a

	# The host shows both disks, and then only the wrong one.
	for filter in none "${pv[a]}"; do
		lvm_conf "devices { filter = [ \"r|^$filter\$|\" ] }"
		renamed "${pv[b]}"
		vgchange -qq --devices "${pv[a]}" -an dst_a
		restore a
		equal disks "$(disks)" "${pv[a]}"
		intact a
	done
	refused 'LVM' on a pool add "${pv[b]}"
	crash a
	vgchange -qq --devices "${pv[a]}" -an dst_a
}

@test "the status names a system ID that keeps the pool from starting" {
	hosts a
	lvm_conf 'global { system_id_source = "uname" }'
	pool a
	lvm_conf 'global { system_id_source = "lvmlocal" } local { system_id = "a" }'
	crash a
	lvm_conf 'global { system_id_source = "lvmlocal" } local { system_id = "other" }'
	refused 'system ID a with local system ID other' on a config restore
	run -4 on a status --json
	[[ $output == *'system ID a with local system ID other'* ]]
}

# bats test_tags=slow
@test "a host name that is a loopback address is refused, and so is a loopback address among several machines" {
	hosts a b
	sed "s/^${ip[a]} a\$/127.0.1.1 a/" /etc/hosts > "$BATS_TEST_TMPDIR/hosts"
	inside a mount --bind "$BATS_TEST_TMPDIR/hosts" /etc/hosts
	refused 'only a loopback address' on a pool create "${pv[a]}" --listen a
	refused 'only a loopback address' on a export add e "${pv[a]}" --listen dst://a:7701
	run ! inside a dst-serve e "$BATS_TEST_TMPDIR/hosts" --listen a:7701
	[[ $output == *'only a loopback address'* ]]
	on b pool create "${pv[b]}" --listen b

	on a pool create "${pv[a]}" --listen 127.0.0.1
	on a volume create v --size 8M --on a
	on b volume create w --size 8M --on b
	local cause='the pool of a listens on the loopback address 127.0.0.1'
	refused "$cause" on b volume create x --size 8M --on a,b
	refused "$cause" on a node add v --on b
	refused "$cause" on b node add w --on a
	equal copies "$(holders)" 'a b'
	pool a
	all_well a
	on a node add v --on b

	echo "${ip[a]} a" >> "$BATS_TEST_TMPDIR/hosts"
	on a pool create "${pv[a]}" --listen a | grep -F "${ip[a]}"
}
