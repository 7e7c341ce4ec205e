# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# What the tests of the CSI driver need on this host. Sets here, project, cache, work, driver, conda and bin.
# shellcheck disable=SC2034 # for who sources this
# shellcheck source=selftests/vm/common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../vm/common.sh"
driver=$project/tools/dst-csi conda=$cache/kubernetes-1.34 bin=$work-csi

# needs_kubernetes: installs Kubernetes and Helm, which Debian lacks. Without micromamba, the test is skipped.
needs_kubernetes() {
	[ ! -e "$conda/done" ] || return 0
	if ! command -v micromamba > /dev/null; then
		echo "skipped: Kubernetes comes from conda-forge, and this machine has no micromamba"
		echo "0 passed, 0 failed, 1 skipped"
		exit 0
	fi
	mkdir -p "$cache"
	flock "$conda.lock" micromamba create -y -q -p "$conda" -c conda-forge kubernetes-{server,node,client}=1.34 kubernetes-helm >&2
	touch "$conda/done"
}

# build_tools PACKAGE...: builds these programs of sidecars/go.mod into $bin. "tool" stands for all
build_tools() { GOBIN=$bin "$driver/go" -C "$project/selftests/kubernetes/sidecars" install -ldflags=-s "$@"; }
