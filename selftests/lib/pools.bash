# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Machines with pools, on top of machines.bash. Each also has its own host name, /etc/dst, locks and sshd. They share the device mapper.
# shellcheck disable=SC2154 # machines.bash sets these variables

export LVM_SUPPRESS_FD_WARNINGS=1
# LVM would wait for a volume without a quorum.
_only_loops=(--config 'devices/global_filter=["a|/loop|","r|.*|"]')

# inside MACHINE COMMAND...: runs the command there
inside() { nsenter -t "$(< "$BATS_TEST_TMPDIR/$1.pid")" -m -u -n "${@:2}"; }
on() { if [ -s "$BATS_TEST_TMPDIR/$1.pid" ]; then inside "$1" dstctl "${@:2}"; else in_ns "$1" dstctl "${@:2}"; fi; }
# runs_on MACHINE VOLUME: true if it is the primary or a standby there
runs_on() { on "$1" volume show "$2" --json | jq -e .state > /dev/null; }

_install_ssh() {
	local m
	[ ! -e /root/.ssh/authorized_keys ] || return 0
	cp -r /x/ssh/etc/{ssh,passwd} /etc/
	cp -a /x/ssh/usr/. /usr/
	mkdir -p /root/.ssh /run/{sshd,dst-pool} /etc/dst
	ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
	cp /root/.ssh/{id_ed25519.pub,authorized_keys}
	echo "* $(< /root/.ssh/id_ed25519.pub)" > /root/.ssh/known_hosts
	printf '%s\n' 'HostKey /root/.ssh/id_ed25519' 'KexAlgorithms curve25519-sha256' 'PerSourcePenalties no' > /etc/ssh/sshd_config
	for m in "${!ip[@]}"; do echo "${ip[$m]} $m"; done >> /etc/hosts
}

# hosts NAME...: makes the machines. ${pv[NAME]} is a blank disk of $bytes (default 256M).
hosts() {
	local m
	requires file /x/ssh
	_install_ssh
	policies linear
	declare -gA pv
	size=2 machines "$@"
	for m; do
		pv[$m]=$(loop_disk "$m" "${bytes:-256M}")
		# shellcheck disable=SC2016 # for the inner shell
		in_ns "$m" unshare --mount --uts sh -c 'hostname $0 && mount -t tmpfs tmp /etc/dst && mount -t tmpfs tmp /run/dst-pool &&
			/usr/sbin/sshd -o "PidFile=$1/$0.pid"' "$m" "$BATS_TEST_TMPDIR" 3>&- 4>&-
		retry 10 test -s "$BATS_TEST_TMPDIR/$m.pid"
	done
	defer _hosts_gone
}
_hosts_gone() {
	local m
	for m in "${all[@]}"; do _forget "$m"; kill "$(< "$BATS_TEST_TMPDIR/$m.pid")"; done
	rm -f "$BATS_TEST_TMPDIR"/*.pid
}
_forget() {
	local name
	for name in $(on "$1" volume list | awk 'NR > 1 { print $1 }'); do on "$1" volume stop "$name" --force; done
	for name in $(on "$1" export list | awk '/dst-/ { print $1 }'); do on "$1" export remove "$name" --force 2> /dev/null; done
	for name in /dev/mapper/dst+*."dst_$1"; do [ ! -e "$name" ] || dmsetup remove --noudevsync "$name"; done
	[ ! -e "/dev/mapper/dst_$1-pool_tdata" ] || DM_DISABLE_UDEV=1 vgchange "${_only_loops[@]}" -qq -an "dst_$1"
	# The further pools may lie on disks that have died, so this does without LVM.
	for _ in 1 2 3 4; do
		for name in /dev/mapper/dst_"$1"_*; do [ ! -e "$name" ] || DM_DISABLE_UDEV=1 dmsetup remove "$name" 2> /dev/null || :; done
	done
	rm -rf /dev/dst_"$1"_*
}

# pool MACHINE [OPTION...]: makes its pool
pool() { on "$1" pool create "${pv[$1]}" --listen "${ip[$1]}" "${@:2}"; }
# pools NAME...: makes machines with pools
pools() { local m; hosts "$@"; for m; do pool "$m"; done; }
# pair [OPTION...]: creates v on a and b, with a witness on w and failover
pair() { on a volume create v --size 20M --on a,b --witness-on w --failover 10 "$@"; }

# crash MACHINE...: they lose power. They are back, but have not run dst.service yet.
crash() {
	local m
	for m; do isolate "$m"; done
	for m; do _forget "$m"; kill_connections "$m" 7700 2> /dev/null; done
	# The module forgets the keys whose files it does not see.
	for m; do in_ns "$m" dstctl key load > /dev/null; done
	for m; do reconnect "$m"; done
}
# restore MACHINE...: does what dst.service does, which tries again until the other machines are up
restore() {
	local m failed=()
	for m; do on "$m" config restore || failed+=("$m"); done
	for m in "${failed[@]}"; do on "$m" config restore || { sleep 15 && on "$m" config restore; }; done
}

# restrict_key: gives root's key the options of pools.md
restrict_key() {
	defer cp /root/.ssh/{id_ed25519.pub,authorized_keys}
	sed -i '1s|^|restrict,command="/usr/sbin/dstctl pool serve" |' /root/.ssh/authorized_keys
}
# tick MACHINE...: does what dst-sync.timer does each minute
tick() { local m; for m; do on "$m" machine sync --if-pending; done; }
# places MACHINE [VOLUME]: prints the machines of its copies, and after a slash those of its witnesses
places() {
	{ on "$1" machine list --json || :; } |
		jq -r --arg v "${2:-v}" '.volumes[] | select(.name == $v) | [.copies, .witnesses] | map(sort | join(",")) | join("/")'
}

# copy_of MACHINE: prints the name of its copy of v
copy_of() { on "$1" pool show v --json | jq -r '.copies[0].name'; }
# key_of MACHINE: prints the name of the key of its pool
key_of() { inside "$1" jq -r .key /etc/dst/pool.json; }
# holders: prints the machine of each copy that LVM has
holders() { lvs "${_only_loops[@]}" --noheadings -o vg_name -S 'lv_name=~^dst-' 2> /dev/null | sed 's/ *dst_//' | xargs; }
# fill MACHINE: writes new data to v. intact MACHINE: v has that data
fill() { head -c 2M /dev/urandom | tee "$BATS_TEST_TMPDIR/data" | dd of="$(device "$1")" bs=1M iflag=fullblock oflag=direct conv=fsync status=none; }
intact() { has_filling "$(device "$1")"; }

# snapshots: prints the machine of each snapshot that LVM has
snapshots() { lvs "${_only_loops[@]}" --noheadings -o vg_name -S 'lv_name=~"^dst[+]"' 2> /dev/null | sed 's/ *dst_//' | xargs; }
# device_of MACHINE VOLUME: like device, for any volume
device_of() { echo "/dev/$(basename "$(readlink "/sys/dev/block/$(on "$1" volume show "$2" --json | jq -r '"\(.major):\(.minor)"')")")"; }
# has_filling DEVICE: it has the data of the last fill
has_filling() { dd if="$1" bs=1M count=2 iflag=direct status=none | cmp - "$BATS_TEST_TMPDIR/data"; }

# killed N ARGUMENT...: runs dstctl on a, and kills it when it has asked for N steps that change something. False if it ends before.
# strace delays each message, so the kill comes before the next one.
killed() {
	local left=$1 line
	while read -r line; do
		[[ $line == *'\"run\":[\"'[cnv]* ]] || continue
		((--left == 0)) || continue
		kill -KILL "$(< "$BATS_TEST_TMPDIR/victim")"
		echo "killed after $line"
	done < <(inside a sh -c "echo \$\$ > $BATS_TEST_TMPDIR/victim
		exec strace -D -f -b execve -s 60 -e trace=write -e inject=write:delay_enter=1ms dstctl ${*:2}" 2>&1)
	((left <= 0))
	((left <= 0))
}
