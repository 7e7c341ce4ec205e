# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# The machines of the README, on top of vms.bash: each is a VM with sshd and a root that lasts, and installs the packages.
# For a script that has also set the array $all to their names, and $files to the folder from selftests/system/packages/prepare.
# shellcheck disable=SC2154 # all, files, howto
# shellcheck source=selftests/howto/vms.bash
. "$howto/vms.bash"

# The machine $switch joins all cables, so the others lose each other while it is off. If it is not in $all, it does nothing else.
switch=${switch:-gamma}
power_on() {
	local m cables=(-e "$tmp/$1.link=$tmp/to-$1.link")
	if [ "$1" = "$switch" ]; then
		cables=()
		for m in "${all[@]}"; do [ "$m" = "$switch" ] || cables+=(-e "$tmp/to-$m.link=$tmp/$m.link"); done
	fi
	start_vm "$1" -t 14400 -x files="$files" -x packages="$howto/../system/packages" -d "system=$tmp/$1.system" "${cables[@]}" \
		exec /x/howto/vm-guest blank
}
each() { local m; for m in "${all[@]}"; do on "$m" "$1"; done; }

# install_packages SYSTEM-DISK: boots each machine from a copy of that disk, with $tmp/MACHINE.disk as /dev/sdb
install_packages() {
	local m
	extra=$("$howto/install" ssh openssh-server openssh-client)
	# All machines have the host keys of that installation. root logs in with one of them.
	mkdir -p "$shared/ssh"
	install -m 600 "$extra/etc/ssh/ssh_host_ed25519_key" "$shared/ssh/id_ed25519"
	cp "$extra/etc/ssh/ssh_host_ed25519_key.pub" "$shared/ssh/authorized_keys"
	echo "* $(< "$shared/ssh/authorized_keys")" > "$shared/ssh/known_hosts"
	for m in $(printf '%s\n' "${all[@]}" "$switch" | sort -u); do
		cp --sparse=always "$1" "$tmp/$m.system"
		power_on "$m"
	done
	each '! command -v dstctl || exit 1; { apt-get install -y /x/files/old/*.deb; echo $? > /run/installed; } &> /run/apt.log &'
	limit=1500 each 'until [ -s /run/installed ]; do sleep 5; done; grep -qx 0 /run/installed || { cat /run/apt.log; false; }'
}

# On a busy host, another machine may need minutes more for its boot.
healthy() { limit=1500 on "$1" 'for n in {1..200}; do dstctl status > /dev/null && exit; sleep 3; done; false'; }
all_healthy() { local m; for m in "${all[@]}"; do healthy "$m"; done; }
# add_file MACHINE FOLDER, has_files MACHINE FOLDER
add_file() { on "$1" "cd $2; head -c 1M /dev/urandom > \$SRANDOM.data; sync -f .; sha256sum ./*.data > /x/shared/sums"; }
has_files() { on "$1" "cd $2; sha256sum --quiet --strict -c /x/shared/sums"; }
is_mounted() { on "$1" 'mountpoint -q /srv'; }
# find_primary: sets $primary to the machine that has /srv
find_primary() { for primary in "${!vm_job[@]}"; do ! is_mounted "$primary" || return 0; done; false; }
