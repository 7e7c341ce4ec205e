# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# The volume of the quick start, on the NVMe disks of `first-hour`. A database commits every 50 ms. Then the machine of the second copy
# dies without a word. A figure is the worst of several deaths, at different times between two PINGs.
# systems: dst md drbd
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

worst=0
for after in 1.1 1.35 1.6 1.85; do
	ssds NVMe 3
	pooled 1 /dev/sim{0,1}
	ports=$port-$((port + 1))    # each side of DRBD listens on one
	timed "$dev" 20 write fsync pause=50
	{
		sleep $after
		far nft -f - <<< "table inet t {
			chain in { type filter hook input priority 0; ip daddr $there drop; tcp dport $ports drop; }
			chain out { type filter hook output priority 0; ip saddr $there drop; tcp sport $ports drop; }
		}"
	} &
	timed "$dev" 100 write fsync pause=50
	wait $!
	worst=$((most > worst ? most : worst))
	far nft delete table inet t
	sleep 20
	unpool
done
figure "longest write+fsync" "$worst" us '<=' 2000000
