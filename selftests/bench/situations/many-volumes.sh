# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A machine has 200 small mirrors, each of a local disk and a remote one. All are idle. Both ends run in one kernel with one CPU.
# systems: dst
wire 200 10
for name in {a,b}{1..200}; do disk "$name" 4 memory_backed=0 hw_queue_depth=8; done
echo 3 > /proc/sys/vm/drop_caches
before=$(free_mib) n=0
# It stops before the memory of this kernel runs out.
while ((n < 200 && (n % 10 || $(free_mib) > 200))); do
	n=$((n + 1))
	far dstctl export add e$n /dev/b$n --listen "$there" --allow any > /dev/null
	dstctl volume create v$n --policy mirror --overwrite /dev/a$n "dst://$there/e$n" > /dev/null
done
sleep 15
echo 3 > /proc/sys/vm/drop_caches
figure "volumes that fit into this kernel" $n volumes '>=' 200
figure "memory of both ends" $((before - $(free_mib))) MiB '<=' 400
