# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Functions for tests that create volumes, on top of helpers.bash: `load ../lib/volumes`. The module is loaded before the first test of
# a file and unloaded after the last. The end of a test removes the volumes and exports that these functions created. To run a
# function in a network namespace, set ns: ns=b volume v --policy linear ...

setup_file() { module_load; }
teardown_file() { module_unload; }

# at_most SECONDS COMMAND...: fails if the command takes longer
at_most() {
	local seconds=$1 status=0
	shift
	timeout -k 5 "$seconds" "$@" || status=$?
	if [ $status -ge 124 ]; then echo "not done after $seconds s: $*"; fi
	return $status
}

# together N FUNCTION: runs N calls of the function in parallel, with the arguments 0 to N-1
together() {
	local pids=() i pid
	for ((i = 0; i < $1; i++)); do
		"$2" "$i" 3>&- 4>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid"; done
}

dst() { in_ns "${ns:-init}" dstctl "$@"; }

# policies NAME...: loads policies that DST ships. Loading is slow, so they stay loaded for the next tests of the file, until
# module_unload or no_policies.
policies() {
	local name
	for name; do
		[ ! -e "/sys/fs/bpf/dst/$name" ] || continue
		dstctl policy load "$name" || return
		_is_kept "/sys/fs/bpf/dst/$name" || echo "/sys/fs/bpf/dst/$name" >> "$BATS_FILE_TMPDIR/policies"
	done
}

# volume NAME ARGUMENT...: creates a volume, with the arguments of dstctl volume create. Like each new volume, it is unwritten:
# DST answers a read with zeroes, and a resync has nothing to copy. A test that needs data on the disks sets prefilled=1.
volume() {
	dst volume create "$@" || return
	defer _volume_gone "$1" "${ns:-init}"
	[[ ! ${prefilled-} || " $* " == *" --raw "* ]] || make_written "/dev/dst/$1"
}
# make_written DEVICE: fills a volume with zeroes, so that each request reaches its disks. The disks must lack a command for zeroes
make_written() { blkdiscard --zeroout --force ${real_size:+--length 64M} "$1" 2> /dev/null && dd if=/dev/null of="$1" conv=fsync,notrunc status=none; }
_volume_gone() {
	local ns=$2
	sysfs "$1" > /dev/null || return 0
	stop "$1" || { dst volume stop "$1" --force; return 1; }
}
# stop NAME: stops a volume. It retries, because a process may still be closing the device (io_uring does so in the background).
stop() { retry 10 in_ns "${ns:-init}" timeout -k 5 60 dstctl volume stop "$1"; }

# exported NAME DEVICE [OPTION...]: adds an export. Without --listen its address is dst://127.0.0.1.
# Without --allow it allows any peer. With target=serve, and in a file NAME-serve.bats, a process of dst-serve has it.
exported() {
	local listen=()
	[[ " $* " == *" --listen "* ]] || listen=(--listen dst://127.0.0.1)
	[[ " $* " == *" --allow "* ]] || listen+=(--allow any)
	if [[ ${target-} == serve || $BATS_TEST_FILENAME == *-serve.bats ]]; then
		serving "$1" "$@" "${listen[@]}" || return
	else
		dst export add "$@" "${listen[@]}" || return
	fi
	defer _export_gone "$1" "${ns:-init}"
}
# serving NAME ARGUMENT...: starts dst-serve, and waits until it offers export NAME. Sets $served to its pid. Its log is the file
# serve.NAME. The array serve_with may have a command that starts it.
serving() {
	local log=$BATS_TEST_TMPDIR/serve.$1 enter=()
	[ "${ns:-init}" = init ] || enter=(nsenter --net="/run/netns/$ns")
	: > "$log"
	# shellcheck disable=SC2154 # serve_with
	"${enter[@]}" "${serve_with[@]}" dst-serve "${@:2}" 3>&- 4>&- < /dev/null >> "$log" 2>&1 &
	served=$!
	defer kill_wait $served
	retry 10 grep -q "export $1: .* bytes, on " "$log" || { cat "$log"; return 1; }
}
_export_gone() {
	local ns=$2 said
	said=$(dst export remove --force "$1" 2>&1) || ! dst export show "$1" > /dev/null 2>&1 || { echo "$said"; return 1; }
}

# shown KIND NAME FIELD [INDEX]: sets $value to a field of `dstctl KIND show`, for node INDEX. Tests poll such fields, and under
# emulation each process takes 5 to 20 ms, jq 35 ms. So this function starts only dstctl, and parses the format that dstctl
# prints. It does not support objects, arrays, or values with a backslash.
shown() {
	local file=$BATS_TEST_TMPDIR/shown.$BASHPID indent='  ' n=-1 line lines
	dst "$1" show "$2" --json > "$file" || return
	mapfile -t lines < "$file"
	[ "$1" != node ] || indent='    '
	for line in "${lines[@]}"; do
		case $line in
		"  {") n=$((n + 1)) ;;
		"$indent\"$3\": "*) [ -z "${4-}" ] || [ $n = "$4" ] || continue; break ;;
		esac
	done
	if [[ $line != "$indent\"$3\": "* || $line == *\\* || $line == *['{['] ]]; then echo "$1 $2 shows no plain $3"; return 1; fi
	value=${line#*: } value=${value%,} value=${value#\"} value=${value%\"}
}
# volume_is NAME FIELD VALUE, node_is NAME INDEX FIELD VALUE: true if the field has that value
volume_field() { shown volume "$1" "$2" && echo "$value"; }
volume_is() { shown volume "$1" "$2" && [ "$value" = "$3" ]; }
node_field() { shown node "$1" "$3" "$2" && echo "$value"; }
node_is() { shown node "$1" "$3" "$2" && [ "$value" = "$4" ]; }
# node_has NAME INDEX FIELD NUMBER: true if the field is at least NUMBER
node_has() { shown node "$1" "$3" "$2" && [ "$value" -ge "$4" ]; }
# quiet VOLUME: waits until no region is marked as dirty
quiet() { retry 60 volume_is "$1" dirty 0; }
# used: prints the MiB that each node of v holds
used() { dstctl node show v --json | jq -r 'map(.used / 1048576) | join(" ")'; }
sessions() { shown export "$1" nr_sessions && echo "$value"; }
sessions_are() { shown export "$1" nr_sessions && [ "$value" = "$2" ]; }

# data_bytes DISK: prints the size of the data area: whole MiB, minus the first one (metadata) and the last one.
# With real_size=1, it leaves out the 100 GiB that tests do not use.
data_bytes() {
	local mib=$(($(blockdev --getsize64 "$1") >> 20))
	[ ! "${real_size-}" ] || mib=$((mib % (100 << 10)))
	echo $((mib - 2 << 20))
}
# queue VOLUME ATTRIBUTE: prints an attribute of the volume's request queue
queue() { cat "$(sysfs "$1")/queue/$2"; }

# ---- data

# verified DEVICE JOBS MEGABYTES [OPTION...]: each job writes that many MB in blocks of different sizes, and verifies them
verified() {
	local device=$1 jobs=$2 size=$3
	shift 3
	fio --name=verified --filename="$device" --ioengine=io_uring --direct=1 --iodepth=32 --rw=randwrite \
		--numjobs="$jobs" --size="${size}M" --offset_increment="${size}M" \
		--bssplit=512/25:1k/5:4k/25:12k/5:64k/20:256k/10:1M/10 --verify=crc32c --verify_fatal=1 --group_reporting \
		--output="$BATS_TEST_TMPDIR/fio" "$@" && return
	cat "$BATS_TEST_TMPDIR/fio"
	return 1
}

# numbered FILE MEGABYTES [FIRST]: creates a file in which each sector contains its own position, counted from MiB FIRST. So a
# comparison finds data in the wrong place.
numbered() {
	perl -e '
		my ($file, $number, $first) = @ARGV;
		open(my $out, ">:raw", $file) or die("$file: $!\n");
		for my $mib (($first // 0) + 1 .. ($first // 0) + $number) {
			syswrite($out, join("", map { pack("vv", $_, $mib) x 128 } 0 .. 2047)) == 1 << 20 or die("$file: $!\n");
		}
		close($out) or die("$file: $!\n");' "$@"
}

# put FILE DEVICE [SEEK-MB]: writes the file with direct I/O. got FILE DEVICE [SKIP-MB]: compares the device with the file
put() {
	local start
	data_start "$2"
	dd if="$1" of="$2" bs=1M seek=$(((start >> 20) + ${3:-0})) oflag=direct conv=notrunc status=none
}
got() {
	local size start
	data_start "$2"
	size=$(stat -c %s "$1")
	# This is faster than cmp, which reads 4 KiB at a time.
	if ((start + ${3:-0} == 0 && size % (1 << 20) == 0)); then
		"$BATS_TEST_DIRNAME/../build/history" compare "$1" "$2"
		return
	fi
	dd if="$2" bs=1M skip=$(((start >> 20) + ${3:-0})) count=$(((size + 1048575) >> 20)) iflag=direct status=none | cmp -n "$size" - "$1"
}
# zeroes DEVICE OFFSET LENGTH: true if that range reads as zeroes
zeroes() {
	local start
	data_start "$1"
	blockdev --flushbufs "$1" && cmp -i $((start + $(numfmt --from=iec "${2^^}"))):0 -n "$3" "$1" /dev/zero
}

# mounted DEVICE FOLDER [OPTION...]: mounts the device. The end of the test unmounts it.
mounted() {
	local device=$1 folder=$2
	shift 2
	mkdir -p "$folder"
	mount "$@" "$device" "$folder" || return
	defer _unmounted "$folder"
}
_unmounted() { ! mountpoint -q "$1" || umount "$1"; }
