# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Machines in one kernel, for the tests of the CSI driver. nN has the address 10.9.1.N, a disk, and its own network, mounts and name.
# All their packets pass this network namespace.

start_network() {
	modprobe -qa dstblk veth loop dm-thin-pool ext4 xfs || :
	echo 1 > /sys/kernel/debug/dst/machines
	echo 1 > /proc/sys/net/ipv4/ip_forward
	mkdir -p /etc/dst /run/{dst-pool,dst-csi} /var/lib/kubelet /var/tmp/machines
	nft -f - <<-'N'
		table inet faults {
			set storage { type ipv4_addr; }
			set api { type ipv4_addr; }
			chain faults {
				type filter hook prerouting priority 0;
				ip saddr @storage ip daddr 10.9.1.0/24 drop
				ip daddr @storage ip saddr 10.9.1.0/24 drop
				ip saddr @api ip daddr 10.96.0.1 drop
			}
		}
	N
}

# on MACHINE COMMAND...
on() { nsenter -t "$(< "/var/tmp/machines/$1.pid")" -m -u -n "${@:2}"; }

make_machine() {
	local m=$1 address=10.9.1.${1#n}
	ip netns add "$m"
	ip link add "$m" up type veth peer name eth0 netns "$m"
	printf '%s\n' "address add 10.9.0.254/32 dev $m" "route add $address dev $m" | ip -batch -
	printf '%s\n' "link set lo up" "link set eth0 up" "address add $address/32 dev eth0" "route add 10.9.0.254 dev eth0" \
		"route add default via 10.9.0.254" | ip -n "$m" -batch -
	echo "$address $m" >> /etc/hosts
	truncate -s 4G "${disks:-/var/tmp/machines}/$m.img"
	losetup -f --show "${disks:-/var/tmp/machines}/$m.img" > "/var/tmp/machines/$m.disk"
	# shellcheck disable=SC2016 # for the inner shell
	nsenter --net="/run/netns/$m" unshare --mount --uts sh -c 'hostname $0
		for folder in /etc/dst /run/dst-pool /run/dst-csi /var/lib/kubelet; do mount -t tmpfs $0 $folder; done
		mount --make-rshared /
		echo $$ > /var/tmp/machines/$0.pid; exec sleep infinity' "$m" &> /dev/null &
	disown
	until [ -s "/var/tmp/machines/$m.pid" ]; do sleep 0.05; done
}

# make_pool MACHINE [OPTION...]
make_pool() { on "$1" dstctl pool create "$(< "/var/tmp/machines/$1.disk")" --listen "10.9.1.${1#n}" "${@:2}"; }

# mount_secret FOLDER [HELM-OPTION...]: renders the chart's Secret, and swaps it in as a kubelet does
mount_secret() {
	local new name value
	new=$(mktemp -d "$1.XXXXXX")
	helm template dst /x/bin/chart --kube-version 1.34.0 -s templates/key.yaml "${@:2}" 2> /dev/null | grep -E '^  [a-z]+: ' |
		while read -r name value; do base64 -d <<< "$value" > "$new/${name%:}"; done
	[ -s "$new/key" ] && ln -sfn "$new" "$1"
}

# cut_off storage|api|all MACHINE...: drops these packets of theirs. mend: ends that for all
cut_off() {
	local m set
	for m in "${@:2}"; do
		for set in ${1/all/storage api}; do echo "add element inet faults $set { 10.9.1.${m#n} }"; done
	done | nft -f -
}
mend() { nft 'flush set inet faults storage; flush set inet faults api'; }

# lose_power MACHINE: ends all that its kernel has. Its programs must be dead, and its links cut.
lose_power() {
	local name
	for name in $(on "$1" dstctl volume list --json | jq -r '.[].name'); do on "$1" dstctl volume stop "$name" --force; done
	on "$1" findmnt -rno TARGET | grep ^/var/lib/kubelet/ | sort -r | while read -r name; do on "$1" umount -lc "$name"; done
	for name in $(on "$1" dstctl export list --json | jq -r '.[].name'); do on "$1" dstctl export remove "$name" --force; done
	on "$1" sh -c 'rm -f /run/dst-csi/*'
	[ ! -e "/dev/mapper/dst_$1-pool_tdata" ] || DM_DISABLE_UDEV=1 vgchange --devices "$(< "/var/tmp/machines/$1.disk")" -qq -an "dst_$1"
}
