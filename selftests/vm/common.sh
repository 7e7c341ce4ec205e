# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Variables and functions that the test scripts share. To be sourced. Sets here, project, cache and work.
here=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")
project=$(dirname "$(dirname "$here")")
cache=${DST_CACHE:-~/.cache/dst}
# Each checkout has its own build folder, so that several checkouts can share a cache.
# shellcheck disable=SC2034 # for who sources this
work=$cache/build/$(printf %s "$project" | sha256sum | cut -c1-8)

# Test files that run on each stock kernel. The other files run only in virtual time, where waiting costs nothing.
# shellcheck disable=SC2034 # likewise
stock_tests="boot data dm-thin limit-encrypt load smoke tls"
# Test files that run only in virtual time on a kernel with KASAN, kmemleak and others.
# shellcheck disable=SC2034 # likewise
debug_tests="churn"
# Test files that need two CPUs that run at the same time. They run only if both KERNELS and TESTS name them.
# shellcheck disable=SC2034 # likewise
parallel_tests="parallel"

# The outermost script of this run, or the make that has started it.
if [ -z "${DST_RUN-}" ]; then
	export DST_RUN=$$
	[ "$(cat /proc/$PPID/comm 2> /dev/null)" != make ] || DST_RUN=$PPID
fi

# is_wanted: false if a script above this shell has ended, even by SIGKILL. Its children have got another parent then.
is_wanted() {
	local pid=$BASHPID stat
	while [ "$pid" != "$DST_RUN" ]; do
		read -r stat 2> /dev/null < "/proc/$pid/stat" || return
		read -r _ pid _ <<< "${stat##*) }"
	done
}

die() { echo "${0##*/}: $*" >&2; exit 2; }
discard() { rm -rf --one-file-system "$1"; }    # keeps the contents of file systems that are mounted in there

# room_for_vms: prints how many VMs can run at once: one for each CPU that this process may use, if there is enough memory
room_for_vms() {
	awk -v cpus="$(nproc)" '$1 == "MemAvailable:" { n = int($2 / (5 * 1024 * 1024)); print (n < 1 ? 1 : n > cpus ? cpus : n) }' /proc/meminfo
}

# use_one_cpu N: binds this shell and its future children to one of the CPUs that it may use. N + 1 selects the next one.
use_one_cpu() {
	local pid=$BASHPID range allowed=()
	for range in $(taskset -pc $pid | sed 's/.*: //; s/,/ /g'); do
		mapfile -t -O ${#allowed[@]} allowed < <(seq "${range%-*}" "${range#*-}")
	done
	taskset -pc "${allowed[$1 % ${#allowed[@]}]}" $pid > /dev/null
}

# host_needs COMMAND:PACKAGE...: installs PACKAGE on this host if COMMAND is missing. COMMAND may also be the path of a file.
host_needs() {
	local pair what missing=
	for pair; do
		what=${pair%%:*}
		case $what in
		/*) [ -e "$what" ] ;;
		*) PATH=$PATH:/usr/sbin:/sbin command -v "$what" > /dev/null ;;
		esac || missing+=" ${pair#*:}"
	done
	[ "$missing" ] || return 0
	echo "${0##*/}: installing on this host:$missing" >&2
	# Run one apt at a time, because apt does not wait for the lock on its package lists.
	(
		flock 8
		apt-get update -qq >&2
		# shellcheck disable=SC2086 # a list of words
		DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends -o DPkg::Lock::Timeout=300 $missing > /dev/null
	) 8> /run/lock/dst-apt
}

# find_mirror: prints the URL of the Debian archive: DST_MIRROR, or the one that this host's apt uses. On Debian's cloud images,
# apt reads a list of mirrors from a file (mirror+file:/etc/apt/mirrors/debian.list). The new tree does not have that file, so
# this takes the first URL from it.
find_mirror() {
	local url=${DST_MIRROR-}
	known() {
		apt-cache policy | awk '
			$1 ~ /^-?[0-9]+$/ { url = $2 }
			/o=Debian,/ && /c=main/ && $0 !~ /security|updates|backports/ { print url; exit }'
	}
	[ "$url" ] || url=$(known)
	if [ -z "$url" ]; then flock /run/lock/dst-apt apt-get update -qq >&2; url=$(known); fi
	if [[ $url == mirror+file:* ]]; then url=$(awk '/^https?:/ { print $1; exit }' "/${url#*:/}"); fi
	[ "$url" ] || die "apt here has no Debian main archive; set DST_MIRROR=URL"
	echo "$url"
}

# kernel_find NAME: finds the kernel of a line such as 6.12. Sets version, image, build and kdir (a path in the tree).
# If the tree no longer has that line, because backports moved on, takes the newest kernel of the same major version.
# "kcsan" is the kernel of selftests/sim/kernel --kcsan. It has no modules in the tree, so version is empty.
kernel_find() {
	if [ "$1" = kcsan ]; then
		build=$("$project/selftests/sim/kernel" --kcsan)
		version='' image=$build/linux build=${build##*/}
		return
	fi
	image=$(printf '%s\n' "$cache/rootfs/boot/vmlinuz-$1"[.+-]* | sort -V | tail -n 1)
	if [ ! -e "$image" ]; then
		image=$(printf '%s\n' "$cache/rootfs/boot/vmlinuz-${1%%.*}."* | sort -V | tail -n 1)
		[ -e "$image" ] || die "no kernel $1 in $cache/rootfs"
		echo "${0##*/}: no kernel $1 here; taking ${image##*/vmlinuz-}" >&2
	fi
	# shellcheck disable=SC2034 # for who sources this
	version=${image#*/vmlinuz-} kdir=/usr/src/linux-headers-${image#*/vmlinuz-} build=${image#*/vmlinuz-}
}
