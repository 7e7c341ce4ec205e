# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# For the tests of what the status promises, on top of machines.bash.

export BATS_TEST_TIMEOUT=1800
in_time() { for _ in {1..40}; do "$@" && return; sleep 20; done; "$@"; }
# more NAME...: further exports. The first letter of each name is its machine
# shellcheck disable=SC2154 # ip
more() { for name; do ns=${name:0:1} exported "$name" "$(disk "$name" 16)" --listen "dst://${ip[${name:0:1}]}"; done; defer _all_stopped; }
url() { echo "dst://${ip[${1:0:1}]}/$1"; }
nodes() { on "$1" node show v --json | jq -c "map($2)"; }
nodes_are() { [ "$(nodes "$1" "$2")" = "$3" ]; }
mark() { printf '%-4096s' "$2" | dd of="$(device "$1")" bs=4k seek="${3:-100}" iflag=fullblock oflag=direct,dsync conv=nocreat status=none; }
marked() { equal block "$(dd if="$(device "$1")" bs=4k skip="${3:-100}" count=1 iflag=direct status=none | tr -d ' \0')" "$2"; }
