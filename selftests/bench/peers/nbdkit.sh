# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# the kernel's NBD client and "nbdkit file" on the disk, through the page cache, over TCP
# packages: nbd-client
up() {
	modprobe nbd nbds_max=1
	nbdkit --foreground --ipaddr 127.0.0.1 file "$(disk nullb0)" >&2 &
	server=$!
	sleep 1
	nbd-client -N disk -C "$(nproc)" 127.0.0.1 /dev/nbd0 >&2 && cached /dev/nbd0
}
down() { nbd-client -d /dev/nbd0 >&2; kill "$server"; wait "$server"; disk_gone nullb0; }
