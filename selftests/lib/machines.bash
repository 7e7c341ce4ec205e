# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Several machines in one kernel, on top of volumes.bash and recovery.bash. Each is a network namespace with one address, one
# export and its own link to each other machine. The volume is always v.

declare -gA ip=([a]=10.9.0.1 [b]=10.9.0.2 [c]=10.9.0.3 [d]=10.9.0.4 [w]=10.9.0.9)

# on MACHINE ARGUMENT...: runs dstctl there
on() { in_ns "$1" dstctl "${@:2}"; }
# at MACHINE: prints the address of its export. With tls=KEY, all exports need that key.
at() { echo "dst${tls:++tls}://${ip[$1]}/$1${tls:+?key=$tls}"; }
now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }

# machines NAME...: makes them. The disk of w is too small for data. With dm=1, each export is on /dev/mapper/NAME.
# With cache=MB, the other disks have a volatile cache.
machines() {
	local m other n
	policies mirror
	echo 1 > /sys/kernel/debug/dst/machines
	defer eval 'echo 0 > /sys/kernel/debug/dst/machines'
	all=("$@")
	netns "$@"
	for ((n = 0; n < $#; n++)); do
		m=${all[n]}
		ip -n "$m" address add "${ip[$m]}/32" dev lo
		for other in "${all[@]:0:n}"; do
			ip -n "$m" link add "to-$other" type veth peer name "to-$m" netns "$other"
			_route "$m" "$other"
			_route "$other" "$m"
		done
		if [ "$m" = w ]; then disk w 2; else disk "$m" "${size:-16}" ${cache:+"cache=$cache"}; fi > /dev/null
		[ ! "${dm-}" ] || dm_linear "$m" "/dev/$m" > /dev/null
		offers "$m"
		defer _export_gone "$m" "$m"
	done
	# No machine may take over while the others are cleaned up.
	defer _all_stopped
}
_route() {
	printf '%s\n' "link set to-$2 up" "route add ${ip[$2]} dev to-$2 src ${ip[$1]}" | ip -n "$1" -batch -
	[ "${DST_KERNEL-}" != uml ] || slow_link "$1" "$2" delay 50us limit 100000
}
_all_stopped() {
	local m
	for m in "${all[@]}"; do ! has_role "$m" standby || on "$m" volume stop v --force; done
	for m in "${all[@]}"; do ! on "$m" volume show v > /dev/null 2>&1 || on "$m" volume stop v --force; done
}
offers() { on "$1" export add "$1" "/dev/${dm:+mapper/}$1" --listen "dst://${ip[$1]}" --allow "${tls:+key:$tls@}10.9.0.0/24" ${tls:+--tls} > /dev/null; }

# cluster [OPTION...]: v is a mirror on a and b with the witness w. a is the primary and b a standby. The failover time is 10 s.
cluster() {
	machines a b w
	on a volume create v --policy mirror export:a "$(at b)" --witness "$(at w)" --failover 10 "$@"
	ns=a in_sync v
	on b volume attach v
	all_well a b
}

# has_role MACHINE primary|standby
has_role() {
	local value
	ns=$1 shown volume v state 2> /dev/null || return
	if [ "$value" = standby ]; then [ "$2" = standby ]; else [ "$2" = primary ]; fi
}
# becomes MACHINE primary|standby [SECONDS]
becomes() { on "$1" volume wait v --until "$2" --timeout "${3:-30}"; }
# healthy MACHINE...: status finds no problem on any of them
healthy() { local m; for m; do on "$m" status > /dev/null || return; done; }
# all_well MACHINE...: that is so within 30 s
all_well() { local m; retry 30 healthy "$@" || { for m; do on "$m" status; done; return 1; }; }
# tells MACHINE REGEX: status says so there, within 10 s
tells() { retry 10 _tells "$@" || { on "$1" status; return 1; }; }
_tells() { [[ $(on "$1" status) =~ $2 ]]; }

# device MACHINE: prints its block device. All machines share /dev/dst, so this is the kernel's name.
device() {
	local major
	ns=$1 shown volume v major && major=$value && ns=$1 shown volume v minor || return
	echo "/dev/$(basename "$(readlink "/sys/dev/block/$major:$value")")"
}
# writes_on MACHINE: one durable write behind the part that history uses
writes_on() {
	local dev
	dev=$(device "$1" 2> /dev/null) && [ -b "$dev" ] &&
		dd if=/dev/zero of="$dev" bs=4k count=1 seek=3000 oflag=direct,dsync conv=nocreat status=none
}
# loses_packets: a few writes on a, whose status then names a lossy link
loses_packets() { for _ in {1..10}; do writes_on a || return; done; [[ $(on a status) =~ packets ]]; }

# isolate MACHINE, reconnect MACHINE: cuts and restores all its links
isolate() { local m; for m in "${all[@]}"; do [ "$m" = "$1" ] || cut_link "$1" "$m"; done; }
reconnect() { local m; for m in "${all[@]}"; do [ "$m" = "$1" ] || restore_link "$1" "$m"; done; }

# power_off MACHINE...: they say nothing more, and forget all but their disks
power_off() {
	local m
	for m; do isolate "$m"; done
	for m; do
		! on "$m" volume show v > /dev/null 2>&1 || on "$m" volume stop v --force
		on "$m" export remove --force "$m"
		kill_connections "$m" 7700 2> /dev/null
	done
}
# boot MACHINE [OPTION...]: it offers its disk again, and attaches the volume unless it is the witness
boot() {
	reconnect "$1"
	offers "$1"
	[ "$1" = w ] || on "$1" volume attach v "${@:2}"
}

# copies_equal: the disks of a and b have the same data
copies_equal() { same_bytes /dev/a /dev/b "$(data_bytes /dev/a)"; }
