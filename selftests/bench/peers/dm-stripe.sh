# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# device-mapper's stripe over 2 local disks, with chunks of 64 KiB
up() {
	a=$(disk nullb0) && b=$(disk nullb1) && dm stripe "0 $((2 * $(blockdev --getsz "$a"))) striped 2 128 $a 0 $b 0"
}
down() { dm_gone stripe; disk_gone nullb0; disk_gone nullb1; }
