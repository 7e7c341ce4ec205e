# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# 4+2 on 6 local disks
# against: dst-mirror
up() {
	for n in {0..5}; do disk "nullb$n" > /dev/null || return; done
	dst_volume v spread --param data=4 --param parity=2 --size 64M /dev/nullb{0..5} && dst_synced v
}
down() { dst_volume_gone v; for n in {0..5}; do disk_gone "nullb$n"; done; }
