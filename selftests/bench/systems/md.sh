# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# md RAID1 with a write-intent bitmap, or RAID6 with a journal on a local disk. Its remote disks use NVMe/TCP.
# shellcheck source=selftests/bench/systems/nvme.sh
. /x/bench/systems/nvme.sh
modules raid1

mirror() {
	local disks=("$1") name
	for name in "${@:2}"; do single "$name"; disks+=("$dev"); done
	dev=/dev/md0 last=${disks[-1]}
	MDADM_NO_UDEV=1 mdadm --create $dev --quiet --run --level=1 --raid-devices=$# --assume-clean --bitmap=internal \
		--data-offset=1M ${gib:+--size=${gib}G} "${disks[@]}"
	sleep 30    # until the bitmap is clear
}
whole() { gib=$1 mirror "${@:2}"; }
array() {
	local disks=() name layout=(--level=1 --bitmap=internal --size="$1M")
	for name in "${@:3}"; do
		if [ "$name" = "${near-}" ]; then dev=$name; else single "$name"; fi
		disks+=("$dev")
	done
	if [ "$2" != 1 ]; then
		[ -b /dev/journal ] || disk journal 128
		layout=(--level=6 --chunk=64K --write-journal=/dev/journal --size="$(($1 / $2))M")
	fi
	dev=/dev/md0 last=${disks[-1]}
	MDADM_NO_UDEV=1 mdadm --create $dev --quiet --run --raid-devices=${#disks[@]} --assume-clean --data-offset=1M "${layout[@]}" "${disks[@]}"
	[ "$2" = 1 ] || echo 2048 > /sys/block/md0/md/stripe_cache_size
	echo 10000000 | tee /sys/block/md0/md/sync_speed_{min,max} > /dev/null
}
lose_last() { mdadm --quiet /dev/md0 --fail "$last"; }
leave() { lose_last; }
# That resync would take an hour of CPU time here. md copies each chunk that its bitmap has.
come_back() {
	local dirty
	dirty=$(mdadm --examine-bitmap /dev/sim0 | sed -n 's/.* \([0-9]*\) dirty .*/\1/p')
	got=$((dirty * $(< /sys/block/md0/md/bitmap/chunksize) >> 10))
}
replace_last() {
	single "$1"
	mdadm --quiet /dev/md0 --add "$dev"
	dev=/dev/md0
}
down() {
	MDADM_NO_UDEV=1 mdadm --quiet --stop /dev/md0
	unexport
}
