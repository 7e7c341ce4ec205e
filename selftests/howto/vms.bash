# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# The machines of a how-to page: alpha and beta are VMs with systemd, and gamma is a network namespace in beta's VM,
# unless it gets a VM, too.
# For a script that has set $howto to this folder, and $page. The folder $shared is /x/shared in both VMs.
# shellcheck disable=SC2154 # howto, page
# shellcheck source=selftests/vm/common.sh
. "$howto/../vm/common.sh"
# shellcheck source=selftests/howto/page.bash
. "$howto/page.bash"
# shellcheck source=selftests/lib/complaints.bash
. "$howto/../lib/complaints.bash"
kernel=${KERNEL:-6.12} tmp=$(mktemp -d)
shared=$tmp/shared
declare -A boots=() sent=() vm_job=()
trap finish EXIT
trap 'exit 130' INT TERM HUP

finish() {
	local vm
	set +e
	for vm in "${!vm_job[@]}"; do
		if [ "$current" ]; then
			limit=30 on "$vm" 'dstctl status; journalctl -b -n 30 --no-pager'
			tail -n 30 "$tmp/console.$vm.${boots[$vm]}"
		fi
		power_off "$vm"
	done
	discard "$tmp"
	report || exit 1
}

# machines MEGABYTES: boots both VMs with the packages of the page, and a blank disk of this size
machines() {
	local name=${page##*/howto-}
	"$here/build" "$kernel" > "$tmp/build" 2>&1 || { tail -n 40 "$tmp/build"; return 1; }
	# shellcheck disable=SC2046 # a list of words
	extra=$("$howto/install" "${name%.md}" $(packages))
	qemu=$("$here/qemu")
	mkdir "$shared"
	megabytes=$1
	truncate -s "$1M" "$tmp/alpha.disk" "$tmp/beta.disk"
	power_on alpha
	power_on beta
	on alpha true
	on beta true
}

power_on() {
	local peer=beta
	[ "$1" = alpha ] || peer=alpha
	start_vm "$1" -x qemu="${qemu%/*}" -e "$tmp/$1.link=$tmp/$peer.link" exec /x/howto/vm-guest init
}

# start_vm MACHINE OPTION... COMMAND...: the words are for vm/boot. COMMAND also gets MACHINE, and the number of this boot.
start_vm() {
	local cpu=0
	[[ $1 == @(alpha|delta) ]] || cpu=1
	boots[$1]=$((${boots[$1]-0} + 1)) sent[$1]=0
	(
		use_one_cpu $cpu
		exec "$here/boot" -k "$kernel" -s 1 -m 1G -c "$tmp/console.$1.${boots[$1]}" -p "$tmp/$1.pid" -x howto="$howto" \
			-x extra="$extra" -o shared="$shared" -d "sdb=$tmp/$1.disk" "${@:2}" "$1" "${boots[$1]}"
	) &
	vm_job[$1]=$!
}

power_off() {
	kill -KILL "$(< "$tmp/$1.pid")" || kill "${vm_job[$1]}"
	wait "${vm_job[$1]}" || :
	unset "vm_job[$1]"
}

# keep_etc MACHINE: its next boot has the /etc that it has now. All other writes to the root of a VM are lost.
keep_etc() { on "$1" "tar -C / -cf /x/shared/$1.etc etc"; }

# [limit=SECONDS] on MACHINE COMMAND: runs this line of shell there. Not for a subshell, because it counts the commands.
on() {
	local vm=$1 command=$2 end=$((SECONDS + ${limit:-600})) file
	if [ "$vm" = gamma ] && [ ! "${boots[gamma]-}" ]; then
		command="mount --bind /tmp/gamma /etc/dst; $command"
		vm=beta command="nsenter --net=/run/netns/gamma unshare --mount bash -ec ${command@Q}"
	fi
	sent[$vm]=$((sent[$vm] + 1))
	file=$shared/$vm.${boots[$vm]}.${sent[$vm]}
	echo "$command" > "$file.new"
	mv "$file.new" "$file"
	until [ -s "$file.status" ]; do
		kill -0 "${vm_job[$vm]}" 2> /dev/null || { echo "$vm has died"; return 1; }
		[ $SECONDS -lt $end ] || { echo "$vm does not finish: $2"; return 1; }
		sleep 0.2
	done
	tr -d '\r' < "$file.output" | sed 's/^/#     /'
	return "$(< "$file.status")"
}

# has_lines FILE N: a file in $shared is that long
has_lines() { [ -e "$shared/$1" ] && [ "$(wc -l < "$shared/$1")" -ge "$2" ]; }

# goes_on FILE N SECONDS: the file gets N more lines in that time
goes_on() {
	local before=0
	[ ! -e "$shared/$1" ] || before=$(wc -l < "$shared/$1")
	within "$3" has_lines "$1" $((before + $2))
}

# copies_equal: compares the disks, without the metadata. Nothing may write meanwhile.
copies_equal() { cmp -i 1M -n $(((megabytes - 2) << 20)) "$tmp/alpha.disk" "$tmp/beta.disk"; }

# no_complaints [REGEX]: no kernel has complained, except in lines that match
no_complaints() { if cat "$tmp"/console.* | grep -avE "${1:-^$}" | grep -aE -A 30 "$complaints"; then return 1; fi; }
