# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# An asynchronous copy takes 200 ms for each write, so it falls behind while a program writes 400 MiB.
# systems: dst
wire 200 10
for name in a c; do big $name; done
table c "0 2048 linear /dev/c-meta 0" "2048 $((404 << 11)) linear /dev/c 0"
distant /dev/mapper/{a,c}
table c "0 2048 delay /dev/c-meta 0 0 /dev/c-meta 0 200" "2048 $((404 << 11)) delay /dev/c 0 0 /dev/c 0 200"
before=$(free_mib)
least=$before
load --rw=write --bs=1M --size=400M --iodepth=4 &
while free=$(free_mib) && kill -0 $! 2> /dev/null; do
	least=$((free < least ? free : least))
	sleep 0.02
done
wait $!
figure "most memory in use, with that of the program" $((before - least)) MiB '<=' 128
timed "$dev" 1 fsync
figure "the next fsync" "$most" us '<=' 1000000
