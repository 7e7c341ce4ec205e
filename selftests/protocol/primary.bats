#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# The rules of docs/dev/protocol.md that need a volume with failover: forwarding, and the release of an export.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

export real_size=1

# at_export MACHINE CODE: runs Python on that machine. t is its export, and "forward" has the fields of a HELLO for volume v.
at_export() {
	in_ns "$1" env PYTHONPATH="$BATS_TEST_DIRNAME" python3 -uB -c "
from initiator import *
t = Target(SimpleNamespace(address='${ip[$1]}', export='$1', key=None, certificate=None))
forward = dict(role=FORWARD, client=bytes.fromhex('${uuid//-/}'))
$2"
}
shared() {
	cluster --shared "$@"
	uuid=$(ns=a volume_field v uuid)
}

# Protocol: T41
@test "only one export of the primary accepts the role forward" {
	warning_allow 'is shared'
	shared
	at_export a 't.open(**forward).read()'
	at_export b 't.hello(**forward).refused(ENOTPRIMARY)'
	ns=a exported second "$(disk second 8)" --listen "${ip[a]}"
	at_export a 't.hello(**forward, export=b"second").refused(ENOTPRIMARY)'
}

# Protocol: T42 T43
@test "a primary that steps down ends a forwarding session without a reply, and passes its write to nobody" {
	warning_allow 'is shared'
	local out=$BATS_TEST_TMPDIR/out
	shared
	: > "$out"
	background at_export a "
conn = t.open(**forward)
conn.call(WRITE, b'A' * BLOCK)
print('open')
time.sleep(1)
conn.submit(WRITE, b'B' * BLOCK)
conn.gets(BYE, ENOTPRIMARY)
conn.is_closed()" >> "$out"
	retry 5 grep -q open "$out"
	isolate a
	wait "$background"
	becomes b primary
	reconnect a
	retry 30 writes_on a
	ns=b in_sync v
	equal data "$(dd if="$(device a)" bs=4k count=1 iflag=direct status=none | tr -s AB)" A
}

@test "a primary without free memory does not let the write of a dead standby overwrite a later write" {
	warning_allow 'is shared|is down until the node is resumed'
	local out=$BATS_TEST_TMPDIR/out no_pages=/sys/kernel/debug/dst/target_no_pages writer
	shared --param min_copies=2
	dd if=/dev/zero of="$(device a)" bs=1M count=4 oflag=direct status=none
	defer eval "echo 0 > $no_pages"
	echo 1 > $no_pages
	on a node suspend v 1
	: > "$out"
	# While writes wait for the copy, the standby sends 4 MiB on each connection. The last write of each goes to the first block.
	background at_export a "
first = t.open(**forward, nr_conns=8, window=64 << 20, max_request=1 << 20, depth=128)
conns = [first] + [t.join(first, conn=n).welcomed() for n in range(1, first.welcome.nr_conns)]
for conn in conns:
    for tag in range(1, 4):
        conn.submit(WRITE, b'S' * (1 << 20), tag=tag, sector=tag << 11)
    conn.submit(WRITE, b'S' * (1 << 20))
time.sleep(0.5)
print('dead')
time.sleep(5)" >> "$out"
	retry 5 grep -q dead "$out"
	background eval "echo later | dd of=$(device a) bs=4k conv=sync,nocreat oflag=direct status=none"
	writer=$background
	sleep 0.5
	on a node resume v 1
	wait "$writer"
	sleep 6
	equal "first block" "$(dd if="$(device a)" bs=4k count=1 iflag=direct status=none | tr -d '\0' | tr -s S)" later
	equal "next block" "$(dd if="$(device a)" bs=4k skip=1 count=1 iflag=direct status=none | tr -s S)" S
}

# Protocol: T44
@test "a forwarded write reaches the caches of both copies with FUA" {
	warning_allow 'is shared'
	local issued=/sys/kernel/tracing/events/block/block_rq_issue/enable
	cache=8 shared
	echo > /sys/kernel/tracing/trace
	echo 1 > $issued
	defer eval "echo 0 > $issued"
	at_export a 't.open(**forward).write(length=3 * BLOCK)'
	equal "writes with FUA" "$(grep -cE ' WF[A-Z]* 12288 ' /sys/kernel/tracing/trace)" 2
}

# Protocol: I21
@test "a primary that stops releases its exports, but a writer that has not committed its term does not" {
	local m uuid=
	released() { at_export w 'print(t.open(role=READER).silence() == RELEASED)'; }
	modprobe dm_flakey
	dm=1 cluster
	on b volume stop v
	on a volume stop v
	equal released "$(released)" True
	for m in a b; do dm_table $m "0 $(sectors /dev/$m) flakey /dev/$m 0 0 600 1 error_writes"; done
	not on a volume assemble v --takeover export:a "$(at b)" "$(at w)"
	equal released "$(released)" False
}
