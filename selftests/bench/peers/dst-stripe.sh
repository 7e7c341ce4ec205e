# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# a stripe over 2 local disks, with chunks of 64 KiB
# against: dm-stripe
up() { a=$(disk nullb0) && b=$(disk nullb1) && dst_volume v stripe --param stripe=64k "$a" "$b"; }
down() { dst_volume_gone v; disk_gone nullb0; disk_gone nullb1; }
