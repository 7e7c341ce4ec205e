#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# A port that drops jumbo frames lets the handshake pass. The messages must name the network and both machines, and no disk.
load ../lib/helpers
load ../lib/volumes
load ../lib/recovery
load ../lib/machines

# drops MACHINE input|output: its port drops large packets in that direction. passes MACHINE: ends that
drops() {
	local m
	for m in "${all[@]}"; do
		[ "$m" = "$1" ] || { ip -n "$m" link set "to-$1" mtu 9000 && ip -n "$1" link set "to-$m" mtu 9000; }
	done
	in_ns "$1" nft "table inet port { chain c { type filter hook $2 priority 0; meta length > 1500 drop; }; }"
}
passes() { in_ns "$1" nft delete table inet port; }
blames() { echo "the network from ${ip[a]} to dst://${ip[$1]}:7700/$1 .*MTU"; }

commands_name_the_network() {
	machines a b c
	drops b "$1"
	refused "$(blames b)" on a volume create v --policy mirror export:a "$(at b)"
	passes b
	on a volume create v --policy mirror export:a "$(at b)" --overwrite
	ns=a in_sync v
	drops c "$1"
	refused "$(blames c)" on a node add v "$(at c)"
	refused "$(blames c)" on a node replace v 1 "$(at c)"
	on a node suspend v 1
	refused "$(blames c)" on a node replace v 1 "$(at c)"
	drops b "$1"
	on a node resume v 1
	retry 60 _tells a "$(blames b)"
	passes b
	ns=a in_sync v 60
	on a volume stop v
	drops b "$1"
	refused "$(blames b)" on a volume assemble v export:a "$(at b)"
}

@test "large packets to a machine are dropped" { commands_name_the_network input; }

@test "large packets from a machine are dropped" { commands_name_the_network output; }

@test "a machine that wants to stand by gets no large packets" {
	machines a b c w
	on b volume create v --policy mirror export:b "$(at c)" --witness "$(at w)" --failover 10
	drops a input
	refused "$(blames b)" on a volume attach v "$(at b)"
}
