#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A kernel without the module is reported before the reboot, and after it. system/packages has the real DKMS.
load ../lib/helpers
load ../lib/volumes

export BATS_TEST_TIMEOUT=400

# saved: this machine has only an export
saved() {
	exported e "$(disk a 8)"
	dstctl config save
	defer rm /etc/dst/config.json
}
# alerts SECONDS: prints what the monitor tells in that time
# shellcheck disable=SC2016 # for the monitor's shell
alerts() { timeout "$1" dstctl monitor --delay 20 --run 'echo $DST_VOLUME:$DST_EVENT' | grep -E '^(module|export):' | sort | xargs; }

@test "a new kernel without the module is reported until the module is there" {
	warning_allow 'has no module dstblk' 'DKMS builds it if'
	saved
	defer rm -rf /boot/vmlinuz-99 /lib/modules/99 /run/dst/new-kernels
	touch /boot/vmlinuz-99
	run -0 /etc/kernel/postinst.d/zz-dst 99
	[[ $output == *"WARNING: Linux 99 has no module dstblk"* ]]
	run -3 dstctl status
	[[ $output == *"dkms autoinstall -k 99"* ]]
	dstctl metrics | grep -x 'dst_module_missing 1'
	equal alerts "$(alerts 100)" module:dstblk:module-missing
	cp -a "/lib/modules/$(uname -r)" /lib/modules/99
	dstctl status
	equal hook "$(/etc/kernel/postinst.d/zz-dst 99 2>&1)" ""
}

@test "a machine that has booted without the module says so, and names what does not run" {
	local file
	saved
	dstctl export remove e
	run -4 dstctl status
	[[ $output == *export:e*"config restore"* ]]
	module_unload
	file=$(modinfo -n dstblk)
	mv "$file" "$BATS_TEST_TMPDIR/"
	defer eval "mv $BATS_TEST_TMPDIR/dstblk.ko $file && module_load"
	run -4 dstctl status
	[[ $output == *"it is not built for Linux $(uname -r)"* ]]
	equal alerts "$(alerts 200)" "export:e:down module:dstblk:down"
	dstctl version | grep -x "installed module: none for this kernel"
}
