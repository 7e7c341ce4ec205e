# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# iSCSI: the initiator of open-iscsi and the kernel's target (LIO), with one session
# packages: open-iscsi
iqn=iqn.2026-01.local:disk portal=127.0.0.1:3260 target=/sys/kernel/config/target
up() {
	modprobe -a target_core_iblock iscsi_target_mod iscsi_tcp sd_mod
	mkdir -p $target/core/iblock_0/disk "$target/iscsi/$iqn/tpgt_1/lun/lun_0" "$target/iscsi/$iqn/tpgt_1/np/$portal"
	echo "udev_path=$(disk nullb0)" > $target/core/iblock_0/disk/control
	echo 1 > $target/core/iblock_0/disk/enable
	cd "$target/iscsi/$iqn/tpgt_1" || return
	ln -s $target/core/iblock_0/disk lun/lun_0/disk
	echo 0 > attrib/authentication
	echo 1 > attrib/generate_node_acls
	echo 0 > attrib/demo_mode_write_protect
	echo 1 > enable
	cd - > /dev/null || return
	echo InitiatorName=iqn.2026-01.local:host > /etc/iscsi/initiatorname.iscsi
	iscsid > /dev/null 2>&1
	iscsiadm -m node -o new -T $iqn -p $portal >&2
	appears '/dev/sd?' iscsiadm -m node -T $iqn -p $portal --login
}
down() {
	iscsiadm -m node -T $iqn -p $portal --logout >&2
	kill "$(cat /run/iscsid.pid)"
	echo 0 > "$target/iscsi/$iqn/tpgt_1/enable"
	rm "$target/iscsi/$iqn/tpgt_1/lun/lun_0/disk"
	rmdir "$target/iscsi/$iqn/tpgt_1/np/$portal" "$target/iscsi/$iqn/tpgt_1/lun/lun_0" "$target/iscsi/$iqn/tpgt_1" "$target/iscsi/$iqn"
	rmdir $target/core/iblock_0/disk $target/core/iblock_0
	disk_gone nullb0
}
