# shellcheck shell=bash disable=SC2034
# SPDX-License-Identifier: GPL-2.0
# DRBD on dm-integrity with its bitmap.
integrity=B
# shellcheck source=selftests/bench/systems/drbd.sh
. /x/bench/systems/drbd.sh
