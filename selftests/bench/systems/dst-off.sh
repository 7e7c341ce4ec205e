# shellcheck shell=bash disable=SC2034
# SPDX-License-Identifier: GPL-2.0
# DST without checksums and encryption, and so without a copy of the data.
settings=(--checksums off) encryption=off
# shellcheck source=selftests/bench/systems/dst.sh
. /x/bench/systems/dst.sh
