# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# For a VM that is the machine alpha, with systemd. The machines beta and gamma are network namespaces in it.

# boot_systemd WORD...: the first process becomes systemd, which runs this script with these words
boot_systemd() {
	local generator
	# Without a machine ID, systemd would ask for the host name and the time zone.
	tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id
	printf '%s\n' '[Service]' "ExecStart=$0 $*" > /etc/systemd/system/test.service
	# Start only what the test needs: each unit costs seconds under emulation.
	printf '%s\n' '[Unit]' 'Wants=basic.target test.service' > /etc/systemd/system/test.target
	systemctl mask --quiet ldconfig.service systemd-udev-trigger.service systemd-sysusers.service lvm2-monitor.service \
		systemd-journal-catalog-update.service systemd-hwdb-update.service systemd-binfmt.service systemd-journal-flush.service timers.target
	mkdir -p /etc/systemd/system-generators
	for generator in /usr/lib/systemd/system-generators/*; do
		[[ $generator == *@(fstab|postgresql)* ]] || ln -s /dev/null "/etc/systemd/system-generators/${generator##*/}"
	done
	# All machines have the same udev. This hides the block device of beta from systemd.
	cat > /etc/udev/rules.d/99-zz-test.rules <<-'R'
	KERNEL=="dst*", ACTION=="add", TEST=="/run/next-is-beta", ENV{ON_BETA}="1"
	KERNEL=="dst*", ACTION=="change", IMPORT{db}="ON_BETA"
	ENV{ON_BETA}=="1", ENV{SYSTEMD_READY}="0"
	R
	exec /usr/lib/systemd/systemd --unit=test.target
}

# network: connects the machines to a switch, each through its eth0
network() {
	local m n=1
	modprobe -a dstblk bridge veth loop
	echo 1 > /sys/kernel/debug/dst/machines
	for m in switch beta gamma; do ip netns add $m; done
	touch /run/netns/alpha
	mount --bind /proc/1/ns/net /run/netns/alpha
	printf '%s\n' 'link add switch type bridge' 'address add 192.0.2.100/24 dev switch' 'link set switch up' | ip -n switch -batch -
	for m in alpha beta gamma; do
		printf '%s\n' "link add $m type veth peer name eth0 netns $m" "link set $m master switch up" | ip -n switch -batch -
		printf '%s\n' "address add 192.0.2.$n/24 dev eth0" 'link set eth0 up' 'link set lo up' | ip -n $m -batch -
		n=$((n + 1))
	done
}
on() { nsenter --net="/run/netns/$1" "${@:2}"; }
cut_off() { ip -n switch link set "$1" nomaster; }
reconnect() { ip -n switch link set "$1" master switch; }
# next_is alpha|beta: says which machine gets the next block device
next_is() { if [ "$1" = beta ]; then touch /run/next-is-beta; else rm -f /run/next-is-beta; fi; }

# within SECONDS COMMAND...: repeats COMMAND until it succeeds
within() {
	local end=$((SECONDS + $1))
	until "${@:2}"; do
		[ $SECONDS -lt $end ] || { echo "not within $1 s: ${*:2}"; return 1; }
		sleep 0.5
	done
}
# What is saved in /etc/dst is alpha's. The status of beta would miss alpha's export, so it gets an empty folder.
healthy() {
	mkdir -p /etc/dst
	dstctl status > /dev/null && on beta unshare --mount sh -c 'mount -t tmpfs beta /etc/dst && dstctl status' > /dev/null
}

# run_steps FUNCTION...: runs each in a shell of its own, until one fails. Then shuts the machine down.
run_steps() {
	local step
	set +e
	for step; do
		(
			set -Ee
			trap 'echo "failed in line $LINENO: $BASH_COMMAND"' ERR
			$step
		)
		# shellcheck disable=SC2181 # within a condition, "set -e" would have no effect
		[ $? = 0 ] || { echo "not ok $step"; dstctl status; journalctl -b -n 60 -o short-monotonic --no-pager --no-hostname; break; }
		[[ $step == @(set_up|shutdown) ]] || echo "ok $step, at $SECONDS s"
	done
	echo 0 > /x/status/status
	systemctl start --no-block --job-mode=replace-irreversibly poweroff.target
}
