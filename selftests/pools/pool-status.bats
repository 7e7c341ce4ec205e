#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The status, the metrics and the alerts of a pool, of its copies and of many volumes.
# shellcheck disable=SC2154 # the helpers set these variables
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools

export BATS_TEST_TIMEOUT=400

# finds MACHINE STATUS TEXT [VOLUME]: the status has this exit status, and these entries with problems, each as NAME:HEALTH:CODE
finds() {
	local json status=0
	json=$(on "$1" status "${@:4}" --json) || status=$?
	equal "status of $1" "$status $(jq -r 'map("\(.name):\(.health):\(.problems[].code)") | join(" ")' <<< "$json")" "$2 $3"
}
# obey MACHINE CODE: runs the commands of this problem. NEW-DISK is the disk of the machine c.
obey() {
	local commands
	commands=$(on "$1" status --json | jq -er --arg code "$2" 'first(.[].problems[] | select(.code == $code)).commands[]')
	inside "$1" sh -exc "${commands//NEW-DISK/${pv[c]-}}"
}
metric() { on "$1" metrics | awk -v name="$2{" 'index($1, name) == 1 { print $2 }'; }
monitored() { background nsenter -t "$(< "$BATS_TEST_TMPDIR/$1.pid")" -m -u -n dstctl monitor --delay 5 > "$BATS_TEST_TMPDIR/told"; }
told() { retry 60 grep "$1" "$BATS_TEST_TMPDIR/told" || { cat "$BATS_TEST_TMPDIR/told"; return 1; }; }
lvm_here() { DM_DISABLE_UDEV=1 lvm "$@" "${_only_loops[@]}"; }
copy_of() { on "$1" pool show "$2" --json | jq -r '.copies[0].name'; }
# grows FIRST COUNT: writes these MiB of v
grows() { yes | dd of="$(device a)" bs=1M seek="$1" count="$2" iflag=fullblock oflag=direct conv=fsync status=none; }

# bats test_tags=slow
@test "each healthy volume has one line, and one with a problem has all" {
	pools a b w
	pair
	on a volume create plain --size 8M --on b,a --witness-on w
	all_well a b w
	on a export remove a
	run -0 on a status
	equal lines "${#lines[@]}" 3
	equal v "${lines[0]}" "v        20M  primary  HEALTHY: survives any 1 machine"
	equal plain "${lines[1]}" "plain      -  in-sync  the primary is b (${ip[b]})"
	[[ ${lines[2]} == "pool dst_a/pool  HEALTHY: "* ]]
	equal witness "$(on w status | grep -c 'witness  the primary is')" 2
	on a status v | grep '^  1  b '
	on a status --full | grep '^export plain'
	equal primaries "$(on b volume list | awk 'NR > 1 { print $1, $NF }' | sort | xargs)" "plain b v a"
	on b node suspend plain 1
	run -3 on b status
	[[ ${lines[0]} == "v "*"standby  HEALTHY"* ]]
	[[ ${lines[1]} == plain*DEGRADED* ]]
	[[ $output == *"dstctl node resume plain 1"* ]]
	tells a 'primary: not connected'
}

@test "a volume that the next boot would not start is never healthy, and never left out" {
	local copy node table name
	pools a
	on a volume create v --size 8M --on a
	fill a
	copy=$(copy_of a v) node=dst_a-dst--${copy//-/--}
	monitored a
	on a copy set "$copy" --tag state=new
	finds a 3 v:degraded:copy-new v
	told '^copy-unready: volume v is degraded: it will not start at boot'
	kill_wait "$background"
	on a metrics > "$BATS_TEST_TMPDIR/metrics"
	for name in dst_volume_unready_copies $(grep -oE 'dst_pool_[a-z_]+' /usr/share/dst/alerts.yml); do
		grep "^$name{" "$BATS_TEST_TMPDIR/metrics"
	done
	on a copy set "$copy" --tag state=deleting
	finds a 3 v:degraded:copy-deleting
	obey a copy-deleting
	finds a 0 ""

	on a volume stop v
	on a export remove "$copy"
	finds a 4 v:down:not-running
	on a copy set "$copy" --tag owner=other
	finds a 0 ""
	on a copy set "$copy" --tag owner=host
	table=$(dmsetup table "$node")
	dm_fail "$node"
	finds a 4 v:down:copy-unreadable
	dm_table "$node" "$table"
	lvm_here lvchange -an "dst_a/dst-$copy"
	finds a 4 v:down:copy-inactive v
	crash a
	finds a 4 "v:down:copy-inactive dst_a/pool:down:pool-inactive"
	obey a copy-inactive
	intact a
	refused typo on a status typo
	on a copy create v --uuid 0123456789abcdef0123456789abcdef --size 8M
	finds a 3 dst_a/pool:degraded:copy-new
}

# bats test_tags=slow
@test "a pool warns before it is full, and the advice brings a full one back" {
	bytes=68M hosts a c
	pool a --overcommit 2
	on a volume create v --size 44M --on a
	fill a
	grows 2 38
	# It has room for all that it has promised.
	on a pool list | grep -E '^dst_a/pool +healthy +48M +48M +48M +8[0-9]% '
	on a volume resize v --size 60M
	finds a 3 dst_a/pool:degraded:pool-filling
	equal "chunks in use" $((($(metric a dst_pool_used_bytes) + 32768) >> 16)) "$(dmsetup status dst_a-pool-tpool | awk '{ print $6 + 0 }')"
	monitored a
	told '^pool-filling: pool dst_a/pool is degraded: 8'
	grows 40 4
	told '^pool-filling: .* 9. % of 48M'
	not grows 44 16
	told '^pool-full: '
	run -4 on a status v
	equal metric "$(metric a dst_pool_down)" 1
	intact a
	blkdiscard -f -o 20M "$(device a)"
	told '^healthy: pool'
	kill_wait "$background"
	not grows 20 40
	obey a pool-full
	grows 20 40
	sleep 180
	finds a 0 ""
	intact a
}

# bats test_tags=slow
@test "a snapshot fills the overcommitted pools of a mirror, and deleting it is enough" {
	bytes=44M hosts a b
	pool a --overcommit 2
	pool b --overcommit 2
	on a volume create v --size 20M --on a,b
	fill a
	grows 2 16
	finds a 0 ""
	on a snapshot create v old
	finds a 3 dst_a/pool:degraded:pool-filling
	not grows 2 16
	finds b 4 dst_b/pool:down:pool-full
	on a snapshot delete v old
	sleep 180
	grows 2 16
	all_well a b
	intact a
}

# bats test_tags=slow
@test "a pool warns before its metadata is full, and the advice brings a full one back" {
	local id=1000 n
	hosts a b c
	pool a
	lvm_here vgcreate -s 1M dst_b "${pv[b]}"
	lvm_here lvcreate --thinpool dst_b/pool -l 100%FREE --poolmetadatasize 2M
	on b pool create dst_b/pool --listen "${ip[b]}" --allow any
	on a volume create v --size 100M --on a,b
	fill a
	# leave BLOCKS: each thin device takes a block of the metadata
	leave() {
		for ((n = $(dmsetup status dst_b-pool-tpool | awk -F '[ /]' '{ print $6 - $5 }'); n > $1; n--)); do
			dmsetup message dst_b-pool-tpool 0 create_thin $((id++)) || break
		done
	}
	leave 140
	finds b 3 dst_b/pool:degraded:pool-metadata-filling
	leave 2
	grows 2 70
	finds b 4 dst_b/pool:down:pool-metadata-full
	obey b pool-metadata-full
	finds b 0 ""
	on a node resume v 1
	all_well a b
	on a node suspend v 0
	intact a
}

@test "a pool that could not write its metadata is down until a reboot" {
	local table broken at=2
	pools a
	on a volume create v --size 20M --on a
	fill a
	table=$(dmsetup table dst_a-pool_tmeta)
	for broken in "${table/linear/flakey} 0 1 1 error_writes" "${table/linear*/error}"; do
		dm_table dst_a-pool_tmeta "$broken"
		not inside a timeout 60 dd if=/dev/urandom of="/dev/dst_a/dst-$(copy_of a v)" bs=1M seek=$((at += 4)) count=1 conv=fsync
		dm_table dst_a-pool_tmeta "$table"
		equal problem "$(on a pool list --json | jq -r '.[0] | "\(.health) \(.problems[0].code)"')" "down pool-needs-check"
		crash a
		restore a
		all_well a
		intact a
	done
}

@test "neither a lock of LVM nor a hung disk holds up the status, and the monitor collects no processes" {
	local began
	hosts a
	dm_linear below "${pv[a]}"
	defer env DM_DISABLE_UDEV=1 vgchange --devices /dev/mapper/below -an dst_a
	defer _forget a
	on a pool create /dev/mapper/below --listen "${ip[a]}" --allow any
	on a volume create v --size 8M --on a
	inside a flock /run/lock/lvm/V_dst_a sh -c '! timeout 5 lvs --devices /dev/mapper/below && timeout 5 dstctl status'
	monitored a
	defer dmsetup resume --noudevsync below
	dmsetup suspend --noudevsync below
	began=$SECONDS
	equal metric "$(metric a dst_pool_down)" 1
	[ $((SECONDS - began)) -le 15 ]
	told '^pool-unreadable: '
	sleep 60
	equal "processes of LVM" "$(pgrep -cx lvm)" 1
	[ "$(pgrep -cP "$background")" -le 2 ]
	dmsetup resume --noudevsync below
	told '^healthy: pool'
}

@test "pool create refuses a thin pool in which a bad sector under a snapshot could not be repaired" {
	local chunk
	take() { on a pool create dst_a/pool --listen "${ip[a]}" --allow any; }
	thin_pool() { lvm_here lvcreate -qq --thinpool dst_a/pool -L 96M --zero n "$@"; }
	warning_allow 'did not zero its new chunks'
	hosts a
	lvm_here vgcreate dst_a "${pv[a]}"
	for chunk in 192k 2M; do
		thin_pool --chunksize $chunk
		refused "has chunks of $chunk, .* --chunksize" take
		equal zero "$(lvm_here lvs --noheadings --binary -o zero dst_a/pool | xargs)" 0
		lvm_here lvremove -qq --yes dst_a/pool
	done
	thin_pool --chunksize 1M --discards ignore
	refused "'lvchange --discards nopassdown dst_a/pool'" take
	not inside a test -e /etc/dst/pool.json
	lvm_here lvchange -an dst_a/pool
	lvm_here lvchange --discards nopassdown dst_a/pool
	take
	lvm_here lvchange -an dst_a/pool
	lvm_here lvchange --discards ignore dst_a/pool
	take
}
