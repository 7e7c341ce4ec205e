# shellcheck shell=bash disable=SC2034
# SPDX-License-Identifier: GPL-2.0
# md on dm-integrity with its bitmap.
integrity=B
# shellcheck source=selftests/bench/systems/md.sh
. /x/bench/systems/md.sh
