# shellcheck shell=bash disable=SC2034,SC2154
# SPDX-License-Identifier: GPL-2.0
# Commands on the volume of the quick start, with the NVMe disks of `first-hour`. A clone may take three times as long as a new volume.
# systems: dst
# shellcheck source=selftests/bench/guest/ssds.sh
. /x/bench/guest/ssds.sh

# timed_command LABEL ARGUMENT...
timed_command() {
	took on alpha dstctl "${@:2}" > /dev/null
	figure "$1" "$us" us ${goal:+'<=' "$goal"}
}
ssds NVMe 450
pooled 100 /dev/sim{0,1}
random 32 --number_ios=500
timed_command "a new volume" volume create other --size 100G --on alpha,beta
create=$us
timed_command "a snapshot" snapshot create v base
goal=$((3 * create)) timed_command "a clone" volume clone v@base guest
