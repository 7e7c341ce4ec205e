# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A new mirror of two disks of 8 TiB that write 200 MB/s, and have no command for zeroes, as SATA disks do. One is 0.2 ms away, at
# 10 Gbit/s. Each step gets a new volume, and also runs on a plain disk of that kind. The disks need no time to seek.
# systems: dst
modprobe simdisk
wire 200 10
n=0
# sata: makes a new disk, and sets $dev
sata() {
	local command
	n=$((n + 1)) dev=/dev/sim$n
	for command in "add $((8 << 31)) 1" "delay 100 100" "rate 200" "zeroes 0" "discard 0" "off 0" on; do
		echo "$n $command" > /sys/module/simdisk/parameters/command
	done
}
plain() { sata; }
mirrored() {
	local first
	sata
	first=$dev
	sata
	exported "$dev"
	dev=/dev/dst/v
	create_unwritten mirror "$first" "$url"
}
# ext4 writes to each of its groups, which would fill the memory of this machine. So both file systems get 256 GiB.
make_ext4() { mkfs.ext4 -q -F "$dev" 256G; }
make_xfs() { mkfs.xfs -q -f -d size=256g "$dev"; }
# The disks store no zeroes, and DST does not look at the data of a write.
restore() { dd if=/dev/zero of="$dev" bs=1M count=256 conv=fsync status=none; }
for step in ext4 xfs restore random scattered beside; do
	for kind in plain mirrored; do
		$kind
		label=${kind/mirrored/mirror}
		case $step in
		restore)
			took restore
			figure "$label: a restore" $(((256 << 20) / us)) MB/s
			;;
		random)
			timed "$dev" 100 write spread=$((7 << 20))
			figure "$label: a random first write" "$p50" us
			if [ $kind = plain ]; then continue; fi
			figure "$label: the slowest of 100" "$most" us '<=' 55000
			;;
		scattered)
			load --rw=randwrite --bs=4k --iodepth=32 --number_ios=500 --zero_buffers
			figure "$label: scattered first writes at depth 32" "$iops" "a second"
			;;
		beside)
			if [ $kind = plain ]; then continue; fi
			load --rw=write --bs=1M --iodepth=64 --size=1G --offset=7T --zero_buffers &
			sleep 1
			timed "$dev" 8 write stride=1024 pause=50
			wait $!
			figure "$label: the slowest of 8 first writes beside a stream" "$most" us
			;;
		*)
			took "make_$step"
			figure "$label: mkfs.$step" "$us" us
			;;
		esac
		[ $kind = plain ] || down
	done
done
