# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# dst-serve on the disk, with O_DIRECT, over TCP
# against: nbdkit
up() {
	dst-serve e "$(disk nullb0)" --listen 127.0.0.1 >&2 &
	server=$!
	sleep 1
	dst_volume v minimal dst://127.0.0.1/e --same-machine
}
down() { dst_volume_gone v; kill "$server"; wait "$server"; disk_gone nullb0; }
