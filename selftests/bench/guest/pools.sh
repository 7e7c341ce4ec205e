# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# For situations with a cluster of pools. The machines m1, m2 and so on share the kernel, and each has its own cable to a switch.
# ssh has a second network.
export DST_SSH=/x/sim/plain-ssh
declare -a init
echo 1 > /sys/kernel/debug/dst/machines
echo 'hosts: files' > /etc/nsswitch.conf
ip link add switch up type bridge
ip link add office up type bridge

# inside N COMMAND...: runs the command on mN
inside() { nsenter -t "${init[$1]}" -m -u -n "${@:2}"; }
on() { inside "$1" dstctl "${@:2}"; }
# cable N NETEM-OPTION...: sets both directions of its link
cable() {
	tc qdisc replace dev "m$1" root netem limit 1000 "${@:2}"
	inside "$1" tc qdisc replace dev eth0 root netem limit 1000 "${@:2}"
}
# machine N: makes it, with a pool of 16 GiB. Its disk is a file of the host, and takes no time
machine() {
	local disk
	truncate -s 16G "/x/disks/$1"
	disk=$(losetup -f --show "/x/disks/$1")
	echo "198.51.100.$1 m$1" >> /etc/hosts
	unshare --mount --uts --net sleep infinity &
	init[$1]=$!
	sleep 0.1
	ip link add "m$1" up master switch type veth peer name eth0 netns "${init[$1]}"
	ip link add "ssh$1" up master office type veth peer name eth1 netns "${init[$1]}"
	inside "$1" bash -es "$1" "$disk" <<-'M'
		hostname m$1
		for folder in /run /etc/lvm /etc/dst /dev/mapper; do mount -t tmpfs tmp $folder; done
		mkdir /run/lock
		printf '%s\n' "address add 192.0.2.$1/24 dev eth0" 'link set eth0 up' 'link set lo up' \
			"address add 198.51.100.$1/24 dev eth1" 'link set eth1 up' | ip -batch -
		cat > /etc/lvm/lvm.conf <<-C
			devices { filter = [ "a|^$2\$|", "r|.*|" ] }
			activation { reserved_memory = 0 reserved_stack = 0 monitoring = 0 mlock_filter = [ "/" ] }
			allocation { zero_metadata = 0 }
		C
		$DST_SSH &> /dev/null &
	M
	on "$1" pool create "$disk" --listen "192.0.2.$1" > /dev/null
}
# cluster N: makes so many machines, which know each other
cluster() {
	local m
	for m in $(seq "$1"); do machine "$m"; done
	on 1 machine add "$(seq -s , -f m%g 2 "$1")" > /dev/null
}
