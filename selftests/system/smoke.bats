#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The module itself, without volumes and exports.
load ../lib/helpers

module_file() { modinfo -F filename dstblk; }

@test "the module has the BTF sections that policies need" {
	local file
	file=$(module_file)
	for section in .BTF .BTF.base .BTF_ids; do
		readelf -SW "$file" | grep -qF " $section " || { echo "$file has no $section"; return 1; }
	done
}

@test "the module loads and unloads" {
	defer module_unload
	module_load
	[ -d /sys/module/dstblk ]
	[ -e /sys/kernel/btf/dstblk ]
	module_unload
	[ ! -d /sys/module/dstblk ]
}

@test "the module taints the kernel only as out of tree and unsigned" {
	defer module_unload
	module_load
	# Other flags, such as P (proprietary) and F (forced), must not be set.
	[[ $(cat /sys/module/dstblk/taint) =~ ^[OE]*$ ]]
	equal license "$(modinfo -F license dstblk)" GPL
}

@test "the module and dstctl have the same version" {
	defer module_unload
	module_load
	equal version "dstctl $(cat /sys/module/dstblk/version)" "$(dstctl --version)"
}

@test "an unknown module parameter is reported in the kernel log" {
	defer module_unload
	module_load no_such_parameter=1
	dmesg_since | grep -q "dstblk: unknown parameter 'no_such_parameter' ignored"
}

@test "a module without BTF is refused with a message" {
	local file=$BATS_TEST_TMPDIR/dstblk.ko module
	objcopy -R .BTF -R .BTF.base "$(module_file)" "$file"
	for module in $(modinfo -F depends dstblk | tr , ' '); do modprobe "$module"; done
	defer module_unload
	not insmod "$file"
	[ ! -d /sys/module/dstblk ]
	dmesg_since | grep -q "dstblk: this module has no BTF that fits the running kernel, so no policy could be registered"
	# The failed attempt does not prevent loading the correct module.
	module_load
	[ -e /sys/kernel/btf/dstblk ]
}
