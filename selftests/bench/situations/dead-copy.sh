# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A mirror of three copies: one local, two 0.2 ms away. A database commits every 50 ms. Then the machine of one copy dies without a
# word.
# systems: dst md
wire 200 10
for name in a b c; do disk $name 66 cache_size=16; done
mirror /dev/{a,b,c}
timed "$dev" 20 write fsync pause=50
{
	sleep 1.3
	far nft -f - <<< "table inet t {
		chain in { type filter hook input priority 0; tcp dport $port drop; }
		chain out { type filter hook output priority 0; tcp sport $port drop; }
	}"
} &
timed "$dev" 400 write fsync pause=50
wait $!
figure "longest write+fsync" "$most" us '<=' 2000000
