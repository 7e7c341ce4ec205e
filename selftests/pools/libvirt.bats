#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Follows howto-libvirt.md with Debian's libvirt and QEMU. The guest is howto/migration-guest.s, which writes and verifies.
# shellcheck disable=SC2034,SC2154 # the libraries use ip and page, and set pv
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines
load ../lib/pools
load ../lib/guide
export BATS_TEST_TIMEOUT=1500 DM_DISABLE_UDEV=1 page=howto-libvirt.md

setup() {
	common_setup
	requires file /x/libvirt
	ip=([alpha]=192.0.2.1 [beta]=192.0.2.2 [gamma]=192.0.2.3)
	tmp=$BATS_TEST_TMPDIR
}

on_machine() { inside "$1" bash -c "cd $tmp; ${2//\/dev\/sdb/${pv[$1]}}"; }
virsh_on() { inside "$1" virsh "${@:2}"; }
migrates() { virsh_on "$1" migrate web "qemu+ssh://$2/system" --live --persistent --p2p --tunnelled; }

# All machines see all devices of this kernel, so dstctl may link the wrong one. A last hook does what each machine's udev would do.
install_libvirt() {
	cp -a /x/libvirt/usr/. /usr/
	cp -a /x/libvirt/etc/{libvirt,group} /etc/
	grep libvirt /x/libvirt/etc/passwd >> /etc/passwd
	printf '%s\n' 'user = "root"' 'group = "root"' 'security_driver = "none"' 'cgroup_controllers = []' 'namespaces = []' \
		'stdio_handler = "file"' 'remember_owner = 0' > /etc/libvirt/qemu.conf
	install /dev/fd/0 /etc/libvirt/hooks/qemu.d/zzz-links <<-'H'
		#!/bin/bash
		cat > /dev/null
		rm -f /dev/dst/*
		dstctl volume list --json | jq -r '.[] | select(.major > 0) | "\(.name) \(.major):\(.minor)"' | while read -r name number; do
			ln -s "../$(basename "$(readlink "/sys/dev/block/$number")")" "/dev/dst/$name"
		done
	H
	mkdir -p /dev/dst /{run,var/lib,var/log,var/cache}/libvirt /run/dst/libvirt
}
run_libvirt() { inside "$1" libvirtd --daemon --config /run/libvirt/conf --pid-file /run/libvirt/pid 3>&- 4>&-; }
# shellcheck disable=SC2016 # for the inner shell
start_libvirt() {
	inside "$1" bash -ec 'for folder in /dev/dst /{run,var/lib,var/log}/libvirt /run/dst/libvirt /etc/libvirt/qemu; do
			mount -t tmpfs tmp $folder
		done
		printf "%s\n" "auth_unix_rw = \"none\"" "host_uuid = \"$(< /proc/sys/kernel/random/uuid)\"" > /run/libvirt/conf'
	run_libvirt "$1"
	defer stop_libvirt "$1"
}
stop_libvirt() {
	local domain
	for domain in $(virsh_on "$1" list --name); do virsh_on "$1" destroy "$domain"; done
	kill "$(inside "$1" cat /run/libvirt/pid)"
}

# The guest prints a line for each sector that it has written and read back, and an X after an error.
make_guest() {
	as --32 -o "$tmp/guest.o" "$BATS_TEST_DIRNAME/../howto/migration-guest.s"
	ld -m elf_i386 -Ttext 0x7c00 -e 0x7c00 --oformat binary -o "$tmp/guest" "$tmp/guest.o"
	qemu-img convert -O qcow2 "$tmp/guest" "$tmp/debian.qcow2"
}
write_domain() {
	local console="<qemu:commandline xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>" word
	for word in -chardev file,id=said,append=on,path=/run/libvirt/said -device isa-debugcon,chardev=said; do
		console+="<qemu:arg value='$word'/>"
	done
	sed -n "/^<domain/,/^<.domain/ { s/kvm/qemu/; s/GiB'>2/MiB'>8/; s|</domain>|$console</qemu:commandline>&|; p }" \
		"$BATS_TEST_DIRNAME/../build/$page" > "$tmp/web.xml"
}
lines() { inside "$1" sh -c 'touch /run/libvirt/said; wc -l < /run/libvirt/said'; }
has_lines() { (($(lines "$1") >= $2)); }
has_failed() { inside "$1" grep -q X /run/libvirt/said; }
guest_writes() { retry 120 has_lines "$1" $(($(lines "$1") + 5)) && not has_failed "$1"; }
is_primary() { on "$1" volume wait web --until primary --timeout 10; }
knows_writer() { [ "$(on "$1" volume show web --json | jq -r .writer)" = "$2" ]; }
# refuses REGEX MACHINE ARGUMENT...: virsh fails, and shows that
refuses() { run -1 virsh_on "${@:2}"; echo "$output"; [[ $output =~ $1 ]]; }
# has_sectors MACHINE N: each of the sectors 1 to N has its number
has_sectors() {
	dd if="$(device_of "$1" web)" bs=$((($2 + 1) * 512)) count=1 iflag=direct status=none |
		od -An -v -tu4 -w512 -j 512 | awk -v all="$2" '$1 == NR { n++ } END { exit n != all }'
}

# bats test_tags=slow
@test "a guest of libvirt migrates, starts only once, and starts elsewhere when its host loses power or is cut off" {
	local m written
	hosts alpha beta gamma
	for m in alpha beta; do truncate -s 10G "$(losetup -nO BACK-FILE "${pv[$m]}")"; losetup -c "${pv[$m]}"; done
	install_libvirt
	steps "Set up the hosts" 4
	make_guest
	steps "Create the disk" 4
	for m in alpha beta gamma; do start_libvirt $m; done
	write_domain
	steps "Start the guest" 3
	refuses "volume web is in use on alpha" beta start web
	guest_writes alpha

	echo "# to a host with a copy, to one without, and back" >&3
	steps "Migrate the guest" 1
	guest_writes beta
	is_primary beta
	migrates beta gamma
	guest_writes gamma
	is_primary gamma
	refuses "volume web is in use on gamma" alpha start web
	migrates gamma alpha
	guest_writes alpha
	not runs_on gamma web

	echo "# a migration fails after the hook has run" >&3
	virsh_on alpha dumpxml --migratable web | sed 's/isa-debugcon/no-such-device/' > "$tmp/bad.xml"
	refuses no-such-device alpha migrate web qemu+ssh://beta/system --live --xml "$tmp/bad.xml"
	guest_writes alpha
	is_primary alpha
	refuses "volume web is in use on alpha" beta start web

	echo "# a migration fails between two calls of the hook" >&3
	install /dev/fd/0 /etc/libvirt/hooks/qemu.d/zzzz-refuse <<< $'#!/bin/sh\ncat > /dev/null\n[ "$2" != migrate ]'
	refuses zzzz-refuse alpha migrate web qemu+ssh://beta/system --live
	rm /etc/libvirt/hooks/qemu.d/zzzz-refuse
	inside beta test -s /run/dst/libvirt/web.arrives
	refuses "volume web is in use on alpha" beta start web
	guest_writes alpha

	echo "# its host loses power" >&3
	written=$(($(lines alpha) + $(lines beta) + $(lines gamma)))
	isolate alpha
	kill -KILL "$(inside alpha cat /run/libvirt/pid)" "$(inside alpha cat /run/libvirt/qemu/web.pid)"
	crash alpha
	virsh_on beta start web --paused
	has_sectors beta "$written"
	restore alpha
	retry 60 knows_writer alpha beta
	not dd if=/dev/zero of="$(device_of alpha web)" bs=4k count=1 oflag=direct conv=nocreat status=none
	has_sectors beta "$written"
	inside alpha rm -r /run/libvirt/qemu
	run_libvirt alpha
	refuses "volume web is in use on beta" alpha start web
	# The guest begins at its first sector again.
	dd if=/dev/zero of="$(device_of beta web)" seek=1 count="$((written + 100))" oflag=direct conv=nocreat,fsync status=none
	for m in alpha beta gamma; do inside $m truncate -s 0 /run/libvirt/said; done
	virsh_on beta resume web

	# From here on the guest is mostly paused. While it waits for its disk, a virtual second takes most of a real minute.
	echo "# its host is cut off" >&3
	guest_writes beta
	virsh_on beta suspend web
	written=$(($(lines alpha) + $(lines beta) + $(lines gamma)))
	isolate beta
	virsh_on alpha start web --paused
	has_sectors alpha "$written"
	dd if="$(device_of alpha web)" of="$tmp/before" bs=4M count=1 iflag=direct status=none
	reconnect beta
	retry 60 knows_writer beta alpha
	virsh_on beta resume web
	retry 60 has_failed beta
	virsh_on beta destroy web
	virsh_on alpha destroy web
	dd if="$(device_of alpha web)" bs=4M count=1 iflag=direct status=none | cmp - "$tmp/before"
	all_well alpha beta gamma
	steps "When a host dies" 1
	guest_writes alpha
	virsh_on alpha suspend web

	echo "# other domains: with the same disk, with a missing one, and with an ordinary volume" >&3
	for m in web missing plain; do sed "s|>web<|>with $m<|; s|dst/web|dst/$m|" "$tmp/web.xml" > "$tmp/with-$m.xml"; done
	refuses "dstctl: .*(in use|open)" alpha create "$tmp/with-web.xml"
	virsh_on alpha resume web
	guest_writes alpha
	virsh_on alpha destroy web
	refuses "dstctl: .*missing" alpha create "$tmp/with-missing.xml"
	on alpha volume create plain --size 20M --on alpha,beta
	virsh_on alpha create "$tmp/with-plain.xml" --paused
	virsh_on alpha destroy "with plain"
	runs_on alpha plain
}
