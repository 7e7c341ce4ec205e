# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# A volume group of LVM on the volume v, on top of machines.bash. The machines share the device mapper.
export LVM_SUPPRESS_FD_WARNINGS=1

# group SIZE: makes a cluster with the thin volume my-vg/db. $primary is the machine that has it.
group() {
	export LVM_SYSTEM_DIR=$BATS_TEST_TMPDIR
	[ -e /run/udev/control ] || export DM_DISABLE_UDEV=1
	echo 'activation { monitoring = 0 } backup { backup = 0 archive = 0 }
		devices { filter = [ "a|^/dev/dst[0-9]|", "r|.*|" ] }' > "$LVM_SYSTEM_DIR/lvm.conf"
	size=64 cluster
	primary=a standby=b
	defer rm -rf --one-file-system /dev/my-vg
	defer unit stop
	vgcreate -qq my-vg /dev/dst/v
	lvcreate -qq --thin -l 90%FREE -c 64k -V "$1" -n db my-vg/pool 2> /dev/null
	unit start
}

# unit start|stop: does what dst-lvm@v.service does
unit() { /usr/lib/dst/lvm "$1" v; }
# no_devices REGEX: the device mapper has none with such a name
no_devices() { ! dmsetup ls | grep -E "^($1)"; }

# lose_device: the primary is cut off until it steps down. take_over: the standby then gets the group
lose_device() { isolate "$primary" && becomes "$primary" standby; }
take_over() {
	becomes "$standby" primary
	reconnect "$primary"
	read -r primary standby <<< "$standby $primary"
	unit start
	all_well a b
}
