# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# The kernel's NVMe/TCP host and target. I/O fails a second after a connection is lost. By default it would wait ten minutes.
modules sgl nvme-core nvme-fabrics nvme-tcp nvmet nvmet-tcp

# has_namespace NQN: sets $dev if its block device has appeared
has_namespace() {
	local block
	for block in /sys/block/nvme*n1; do
		[[ -b /dev/${block##*/} && $(cat "$block/device/subsysnqn") = "$1" ]] || continue
		dev=/dev/${block##*/}
		return 0
	done
	return 1
}
single() {
	port=$((port + 1))
	local target=/sys/kernel/config/nvmet nqn=nqn.2026-01.test:$port a
	mkdir -p "$target/subsystems/$nqn/namespaces/1" "$target/ports/$port"
	for a in attr_allow_any_host=1 namespaces/1/device_path="$1" namespaces/1/enable=1; do
		echo "${a#*=}" > "$target/subsystems/$nqn/${a%%=*}"
	done
	for a in adrfam=ipv4 trtype=tcp trsvcid=$port traddr="$there"; do echo "${a#*=}" > "$target/ports/$port/addr_${a%%=*}"; done
	far ln -s "$target/subsystems/$nqn" "$target/ports/$port/subsystems/"
	echo "transport=tcp,traddr=$there,trsvcid=$port,nqn=$nqn,fast_io_fail_tmo=1" > /dev/nvme-fabrics
	eventually has_namespace "$nqn"
}
unexport() {
	local file
	nvme disconnect-all
	for file in /sys/kernel/config/nvmet/subsystems/*/namespaces/1/enable; do echo 0 > "$file"; done
}
down() { unexport; }
