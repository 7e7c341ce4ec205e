# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# md RAID1 with a write-intent bitmap. Its remote disks use NVMe/TCP.
# shellcheck source=selftests/bench/systems/nvme.sh
. /x/bench/systems/nvme.sh
modules md-mod raid1

mirror() {
	local disks=("$1") name
	for name in "${@:2}"; do single "$name"; disks+=("$dev"); done
	dev=/dev/md0
	MDADM_NO_UDEV=1 mdadm --create $dev --quiet --run --level=1 --raid-devices=$# --assume-clean --bitmap=internal \
		--data-offset=1M "${disks[@]}"
	sleep 30    # until the bitmap is clear
}
