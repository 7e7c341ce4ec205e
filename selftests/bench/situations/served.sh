# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# A remote SATA disk of `first-hour` takes 32 durable writes of 4 KiB at a time, as from a shared volume or one with parity. The goal
# for `dst-serve` is 60 % of the rate of the module.
# systems: dst
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

# durable ADDRESS
durable() {
	dstctl volume create v --raw "$1" > /dev/null
	random 32 --number_ios=4000 --sync=dsync
	down
}
ssds SATA 1
exported /dev/sim0
durable "$url"
figure "the module" "$iops" "a second"
goal=$((iops * 60 / 100))
far dst-serve d /dev/sim1 --listen "dst://$there:7800" --allow any 2> /dev/null &
sleep 1
durable "dst://$there:7800/d"
figure dst-serve "$iops" "a second" '>=' $goal
