# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Settings of LVM that differ from its defaults.

# lvm_conf TEXT: all machines have these settings, in addition to those of lvm.conf
lvm_conf() {
	if [ -z "${LVM_SYSTEM_DIR-}" ]; then
		defer rm -rf /etc/lvm/devices
		defer rm -f /etc/lvm/lvmlocal.conf
	fi
	echo "$1" > "${LVM_SYSTEM_DIR:-/etc/lvm}/lvmlocal.conf"
}

# shellcheck disable=SC2034 # for the tests
other_output='log { report_command_log = 1 command_log_selection = "all" verbose = 1 silent = 1 command_names = 1 prefix = "lvm: " }
	global { units = "H" suffix = 0 }
	report { output_format = "json_std" compact_output = 1 aligned = 0 buffered = 0 headings = 2 separator = ";" list_item_separator = "|"
		prefixes = 1 quoted = 0 columns_as_rows = 1 binary_values_as_numeric = 1 time_format = "%c" mark_hidden_devices = 0
		two_word_unknown_device = 1 lvs_sort = "-lv_time" pvsegs_sort = "-pvseg_start" }'
