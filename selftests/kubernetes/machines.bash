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
			set port { type ipv4_addr; }
			chain firewall {
				type filter hook forward priority 0;
				ip daddr @port tcp dport 7700 reject
			}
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

# loop_disk MACHINE SIZE [OPTION...]: prints a new disk, with these options of losetup
loop_disk() {
	truncate -s "$2" "${disks:-/var/tmp/machines}/$1.img"
	losetup -f --show "${@:3}" "${disks:-/var/tmp/machines}/$1.img"
}

make_machine() {
	local m=$1 address=10.9.1.${1#n}
	ip netns add "$m"
	ip link add "$m" up type veth peer name eth0 netns "$m"
	printf '%s\n' "address add 10.9.0.254/32 dev $m" "route add $address dev $m" | ip -batch -
	printf '%s\n' "link set lo up" "link set eth0 up" "address add $address/32 dev eth0" "route add 10.9.0.254 dev eth0" \
		"route add default via 10.9.0.254" | ip -n "$m" -batch -
	echo "$address $m" >> /etc/hosts
	loop_disk "$m" 4G > "/var/tmp/machines/$m.disk"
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

# remove_disk MACHINE: takes its disk away, whatever state its pool is in. Its agent must be dead.
remove_disk() {
	local image=${disks:-/var/tmp/machines}/$1.img
	lose_power "$1" || for _ in 1 2 3 4; do dmsetup ls | grep -o "^dst_$1-\S*" | xargs -rn1 dmsetup remove --noudevsync || :; done
	# If the disk was removed before, another machine may have its loop device now. So the image selects the device.
	losetup --associated "$image" --noheadings --output NAME | xargs -r losetup -d
	on "$1" rm -rf "/dev/dst_$1" "$image"
}

# device_of MACHINE VOLUME
device_of() { echo "/dev/$(basename "$(readlink "/sys/dev/block/$(on "$1" dstctl volume show "$2" --json | jq -r '"\(.major):\(.minor)"')")")"; }

# pretend_release MINOR MACHINE...: the module acts as release 1.MINOR with a new format, and these machines show that version
pretend_release() {
	local m
	echo $(($1 - $(dstctl --version | cut -d . -f 2))) > /sys/kernel/debug/dst/releases
	echo "$1" > /sys/kernel/debug/dst/format
	echo "1.$1.0" > /var/tmp/machines/version
	for m in "${@:2}"; do on "$m" mount --bind /var/tmp/machines/version /sys/module/dstblk/version; done
}

# use_tools MACHINE [ROOT]: the machine gets the programs that are installed in ROOT, or else its own again
use_tools() {
	local path
	for path in /usr/sbin/dstctl /usr/lib/dst /usr/lib/*/libdstbpf.so.1; do
		if [ "${2-}" ]; then on "$1" mount --bind "$2$path" "$path"; elif on "$1" mountpoint -q "$path"; then on "$1" umount --lazy "$path"; fi
	done
}

# change_module COMMAND...: unloads the module, and lets that command load another one. All machines must be off.
change_module() {
	rm -f /sys/fs/bpf/dst/*
	timeout 60 sh -c 'until rmmod dstblk; do sleep 1; done'
	"$@"
	echo 1 > /sys/kernel/debug/dst/machines
}

# mount_secret FOLDER [HELM-OPTION...]: applies the chart's Secret, and swaps it in as a kubelet does
mount_secret() {
	local new name value
	new=$(mktemp -d "$1.XXXXXX")
	helm template dst /x/bin/chart --namespace dst --kube-version 1.34.0 -s templates/key.yaml "${@:2}" |
		kubectl apply --validate=false -f - &> /dev/null
	for _ in {1..30}; do
		kubectl -n dst get secret dst-key -o json | jq -r '.data // {} | to_entries[] | "\(.key) \(.value)"' |
			while read -r name value; do base64 -d <<< "$value" > "$new/$name"; done
		if [ -s "$new/key" ] || [ -s "$new/default" ]; then ln -sfn "$new" "$1"; return; fi
		sleep 1
	done
	return 1
}

# cut_off storage|api|all MACHINE...: drops these packets of theirs. cut_off port MACHINE...: rejects connections to their pools
# mend: ends that for all
cut_off() {
	local m set
	for m in "${@:2}"; do
		for set in ${1/all/storage api}; do echo "add element inet faults $set { 10.9.1.${m#n} }"; done
	done | nft -f -
}
mend() { nft 'flush set inet faults storage; flush set inet faults api; flush set inet faults port'; }

# lose_power MACHINE: ends all that its kernel has. Its programs must be dead, and its links cut.
lose_power() {
	local name
	for name in $(on "$1" dstctl volume list --json | jq -r '.[].name'); do on "$1" dstctl volume stop "$name" --force; done
	on "$1" findmnt -rno TARGET | grep ^/var/lib/kubelet/ | sort -r | while read -r name; do on "$1" umount -lc "$name"; done
	for name in $(on "$1" dstctl export list --json | jq -r '.[].name'); do on "$1" dstctl export remove "$name" --force; done
	on "$1" sh -c 'rm -f /run/dst-csi/*'
	[ ! -e "/dev/mapper/dst_$1-pool_tdata" ] || DM_DISABLE_UDEV=1 vgchange --devices "$(< "/var/tmp/machines/$1.disk")" -qq -an "dst_$1"
}
