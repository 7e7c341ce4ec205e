# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# Each disk has a machine of its own, 0.2 ms from the others. The primary is cut off with its disk while it has 32 writes of 1 MiB
# under way. A figure is the time until a standby has written 4 KiB, with `--failover 10`. Parity may take 2 s longer than a mirror.
# systems: dst
echo 1 > /sys/kernel/debug/dst/machines
echo 1 > /proc/sys/net/ipv4/ip_forward
ip address add 192.0.2.100/32 dev lo
on() { nsenter --net="/run/netns/m$1" "${@:2}"; }
# cable MACHINE NETEM-OPTION...: sets both directions of its link to this machine, which forwards the packets
cable() {
	tc qdisc replace dev "m$1" root netem limit 1000000 "${@:2}"
	on "$1" tc qdisc replace dev eth0 root netem limit 1000000 "${@:2}"
}
# device MACHINE: prints its block device. All machines share /dev/dst.
device() { echo "/dev/$(basename "$(readlink "/sys/dev/block/$(on "$1" dstctl volume show v --json | jq -r '"\(.major):\(.minor)"')")")"; }
takes_over() {
	on 2 dstctl volume wait v --until primary --timeout 60
	dd if=/dev/zero of="$(device 2)" bs=4k count=1 oflag=direct,dsync conv=nocreat status=none
}
# fail_over MACHINES POLICY...: sets $us
fail_over() {
	local m nodes=()
	for m in $(seq "$1"); do
		cable "$m" delay 50us rate "${gbit}gbit"
		disk "d$m" 256
		on "$m" dstctl export add "e$m" "/dev/d$m" --listen "192.0.2.$m" --allow key:k --encryption "${encryption:-on}"
		nodes+=("dst://192.0.2.$m/e$m?key=k")
	done
	on 1 dstctl volume create v export:e1 "${nodes[@]:1}" --size 64M --max-size 1T --failover 10 --policy "${@:2}"
	on 2 dstctl volume attach v
	dev=$(device 1)
	load --rw=write --bs=1M --iodepth=4
	poll=1 eventually on 2 dstctl status
	fio --name=stream --filename="$dev" --direct=1 --ioengine=io_uring --thread --rw=write --bs=1M --iodepth=32 --loops=100 &> /dev/null &
	poll=0.02 eventually has_written $(($(sectors) + (24 << 11)))
	cable 1 loss 100%
	took takes_over
	wait $! || :
	for m in 1 2; do on $m dstctl volume stop v --force; done
	for m in $(seq "$1"); do
		on "$m" dstctl export remove --force "e$m"
		rmdir "/sys/kernel/config/nullb/d$m"
	done
}
sectors() { awk '{ print $7 }' /sys/block/d2/stat; }
has_written() { (($(sectors) >= $1)); }

for m in {1..6}; do
	ip netns add "m$m"
	printf '%s\n' "link add m$m type veth peer name eth0 netns m$m" "link set m$m up" "route add 192.0.2.$m dev m$m" | ip -batch -
	printf '%s\n' 'link set lo up' "address add 192.0.2.$m/32 dev eth0" 'link set eth0 up' 'route add default via 192.0.2.100 dev eth0 onlink' |
		ip -n "m$m" -batch -
done
for gbit in 10 1; do
	fail_over 3 mirror
	figure "$gbit Gbit/s, 3 copies" $((mirrored = us)) us
	fail_over 6 spread --param data=4 --param parity=2
	figure "$gbit Gbit/s, 4+2" "$us" us '<=' $((mirrored + 2000000))
done
