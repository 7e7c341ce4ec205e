# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# Three copies, 4+2 and 3+2 each survive two failures. All disks are behind one link of 10 Gbit/s and 0.2 ms, unless one is called
# local. A stream has 16 requests at a time. md is RAID1 or RAID6 with chunks of 64 KiB and a stripe cache of 2048. Its journal is on
# a local disk, so it costs the link nothing, and is lost with the machine.
# systems: dst md
wire 200 10
mib=192 n=0
# begin NAME K [local]: makes a full array with two disks more than K
begin() {
	local i
	kind=$1 disks=()
	for ((i = 0; i < $2 + 2; i++)); do new_disk "$2"; done
	near=${3:+${disks[0]}} array $mib "$2" "${disks[@]}"
	load --rw=write --bs=3M --iodepth=4
}
new_disk() {
	disk d$((++n)) $((mib / $1 + 130))
	disks+=("/dev/d$n")
}
end() {
	down
	rmdir "${disks[@]/#\/dev//sys/kernel/config/nullb}"
}
# small read|write [GOAL...], many read|write, stream read|write KIB [GOAL...]: each reports a figure
small() {
	timed "$dev" 200 "$1" spread=$mib
	figure "$kind: $1 of 4 KiB" $((mean = 1000000 / rate)) us "${@:2}"
}
many() {
	load --rw="rand$1" --iodepth=32 --number_ios=4000
	figure "$kind: $1s of 4 KiB at depth 32" "$iops" "a second"
}
stream() {
	load --rw="$1" --bs="$2k" --iodepth=16 --io_size=$(($2 < mib ? $2 : mib))M
	figure "$kind: stream of $1s of $2 KiB" "$mbs" MB/s "${@:3}"
}
# has_rebuilt MIB: the new disk has got so much
has_rebuilt() {
	local stat
	read -ra stat < "/sys/block/d$n/stat"
	((stat[6] >= $1 << 11))
}
received() { cat /sys/class/net/wire/statistics/rx_bytes; }

begin "3 copies" 1
small write; write=$mean
many write
stream write 1024; streamed=$mbs
for kib in 256 64 16; do stream write $kib; done
small read; read=$mean
stream read 1024
end

begin 4+2 4
small write '<=' $((write * 35 / 10))
many write
stream write 1024 '>=' $((streamed * 85 / 100))
for kib in 256 64 16; do stream write $kib; done
small read '<=' "$read"; read=$mean
stream read 1024
lose_last
kind="4+2, degraded"
# A sixth of the reads need the lost disk.
timed "$dev" 200 read spread=$mib
figure "$kind: read of 4 KiB, p99" "$p99" us '<=' $((2 * read))
stream read 1024
small write
sleep 10    # a resync yields to recent requests
new_disk 4
replace_last /dev/d$n
poll=0.01 eventually has_rebuilt 4
before=$(received)
poll=0.005 took eventually has_rebuilt 40
figure "4+2: a rebuild fills the link to" $((($(received) - before) * 100 / us / link)) % '>=' 80
end

begin 3+2 3
small write '<=' $((write * 35 / 10))
stream write 1024 '>=' $((streamed * 85 / 100))
end

begin "3 copies, one local" 1 local
stream write 1024; streamed=$mbs
small read; read=$mean
end

begin "4+2, one local" 4 local
stream write 1024 '>=' $((streamed * 85 / 100))
small read '<=' "$read"
