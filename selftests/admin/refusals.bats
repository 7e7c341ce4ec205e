#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0
# Invalid requests, and their error messages. net/wire.bats tests invalid network messages,
# and policy/load.bats tests invalid answers of policies.
load ../lib/helpers
load ../lib/volumes

peer=$BATS_TEST_DIRNAME/../build/wirepeer
hostile=$BATS_TEST_DIRNAME/../build/hostile

# usage REGEX COMMAND...: the command must fail with status 2 (usage error), and its first line on stderr must match REGEX
usage() {
	local regex=$1 status=0 message
	shift
	message=$("$@" 2>&1 > /dev/null) || status=$?
	message=${message%%$'\n'*}
	if [ $status = 2 ] && [[ $message =~ $regex ]]; then return; fi
	echo "expected status 2 and: $regex"
	echo "got status $status and: $message"
	return 1
}

# target MODE [OPTION...]: starts a target that misbehaves. Its output is in $BATS_TEST_TMPDIR/MODE.
target() {
	local out=$BATS_TEST_TMPDIR/$1
	sock=/tmp/$1
	defer rm -f "$sock"
	background "$peer" "$@" "$sock" > "$out"
	retry 5 grep -q listening "$out"
}
# remote EXPORT: prints the address of an export at the last such target
remote() { echo "dst+unix:///$1?socket=$sock"; }

# nothing_made: fails if the refused command left a volume
nothing_made() {
	equal volumes "$(dstctl volume list --json | jq length)" 0
	not sysfs v
}

as_nobody() { setpriv --reuid=65534 --regid=65534 --clear-groups "$@"; }

# ---- permissions

@test "users other than root can neither change nor list anything" {
	local root='this needs root privileges'
	refused "$root" as_nobody dstctl volume list
	refused "$root" as_nobody dstctl policy list
	refused "$root" as_nobody dstctl export list
	refused "$root" as_nobody dstctl volume stop v
	refused "$root" as_nobody dstctl volume create v --policy linear /dev/null
	refused "$root" as_nobody dstctl export add e /dev/null --listen dst://127.0.0.1
	refused "$root" as_nobody dstctl export remove --force e
	refused "$root" as_nobody dstctl map v 0
	refused 'listening to events needs root privileges' as_nobody dstctl events --timeout 1
}

@test "root in a user namespace has no permissions" {
	refused 'this needs root privileges' as_nobody unshare --map-root-user --net dstctl volume list
	refused 'this needs root privileges' as_nobody unshare --map-root-user --net dstctl volume stop v
}

@test "CAP_NET_ADMIN alone is not enough" {
	refused 'this needs CAP_SYS_ADMIN' setpriv --bounding-set=-sys_admin --inh-caps=-sys_admin dstctl volume stop v
}

@test "without the module, the error message says that the module is missing" {
	local modprobe
	modprobe=$(cat /proc/sys/kernel/modprobe)
	defer module_load
	module_unload
	# Otherwise the kernel would load the module on demand.
	defer eval "echo $modprobe > /proc/sys/kernel/modprobe"
	echo /bin/false > /proc/sys/kernel/modprobe
	refused 'dstblk' dstctl volume list
}

# ---- names

@test "a volume name has 1 to 27 letters, digits, _ . or -" {
	local a
	a=$(disk a 8)
	policies linear
	refused "name of the volume, 'x{28}', is longer than 27" dstctl volume create "$(printf 'x%.0s' {1..28})" --policy linear "$a"
	refused "name of the volume, 'a/b', may consist" dstctl volume create a/b --policy linear "$a"
	refused "name of the volume, '../b', may consist" dstctl volume create ../b --policy linear "$a"
	refused "name of the volume, 'a b', may consist" dstctl volume create 'a b' --policy linear "$a"
	refused "name of the volume, 'a!b', may consist" dstctl volume create 'a!b' --policy linear "$a"
	refused "name of the volume, 'ä', may consist" dstctl volume create 'ä' --policy linear "$a"
	refused "name of the volume is empty" dstctl volume create '' --policy linear "$a"
	refused "name of the volume can't be '[.][.]'" dstctl volume create .. --policy linear "$a"
	nothing_made
	volume "$(printf 'x%.0s' {1..27})" --policy linear "$a"
}

@test "a volume name that exists is refused, also in another network namespace" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	netns x
	policies linear
	volume v --policy linear "$a"
	refused "volume name 'v' is taken$" dstctl volume create v --policy linear "$b"
	refused "volume name 'v' is taken in another network namespace" in_ns x dstctl volume create v --policy linear "$b"
	equal state "$(volume_field v state)" active
	refused "(no|is no) volume (named '|)v" in_ns x dstctl volume stop v
}

@test "commands for missing objects are refused, and the message names the object" {
	local a
	a=$(disk a 8)
	policies linear
	volume v --policy linear "$a"
	refused "no volume w runs" dstctl volume stop w
	refused "no volume w runs" dstctl volume show w
	refused "no volume w runs" dstctl node show w
	refused "no volume w runs" dstctl map w 0
	refused "no volume w runs" dstctl status w
	refused "there is no export w" dstctl export show w
	refused "no export named 'w'" dstctl export remove --force w
	refused "policy w is not loaded" dstctl policy show w
	refused "policy w is not loaded" dstctl policy unload w
	refused "sector 14336 is past the end, the volume has 14336" dstctl map v 14336
	refused "sector 18446744073709551615 is past the end" dstctl map v 18446744073709551615
}

# ---- policies

@test "an unknown policy is refused, and the message says to load it" {
	local a
	a=$(disk a 8)
	refused "there is no policy 'nosuch'. The choices are: .*mirror" dstctl volume create v --policy nosuch "$a"
	refused "there is no policy 'raid1'. Did you mean 'mirror'" dstctl volume create v --policy raid1 "$a"
	refused "name of the policy, 'x{16}', is longer than 15" dstctl volume create v --policy "$(printf 'x%.0s' {1..16})" "$a"
	refused "name of the policy, 'a/b', may" dstctl volume create v --policy a/b "$a"
	usage "missing option --policy" dstctl volume create v "$a"
	nothing_made
}

@test "policy load refuses a file that is not a policy" {
	no_policies
	echo nonsense > "$BATS_TEST_TMPDIR/x.bpf.o"
	refused "is not a BPF object file" dstctl policy load "$BATS_TEST_TMPDIR/x.bpf.o"
	: > "$BATS_TEST_TMPDIR/empty.bpf.o"
	refused "is not a BPF object file" dstctl policy load "$BATS_TEST_TMPDIR/empty.bpf.o"
	head -c 2000 /usr/lib/dst/policies/linear.bpf.o > "$BATS_TEST_TMPDIR/cut.bpf.o"
	refused "is not a BPF object file|BPF" dstctl policy load "$BATS_TEST_TMPDIR/cut.bpf.o"
	refused "'/nonexistent/x.o': No such file" dstctl policy load /nonexistent/x.o
	refused "no policy 'nosuch' ships with DST" dstctl policy load nosuch
	equal policies "$(dstctl policy list --json | jq 'map(select(.loaded)) | length')" 0
}

@test "unknown parameters and invalid values are refused" {
	local a
	a=$(disk a 8)
	policies linear stripe
	refused "policy 'linear' has no parameter 'stripe'" dstctl volume create v --policy linear --param stripe=64k "$a"
	refused "stripe is not a power of two of at least 4096" dstctl volume create v --policy stripe --param stripe=5000 "$a"
	refused "stripe is larger than an extent" dstctl volume create v --policy stripe --param stripe=1G "$a"
	refused "parameter 'stripe' is given twice" dstctl volume create v --policy stripe --param stripe=64k --param stripe=64k "$a"
	refused "name of the parameter, 'x{32}', is longer than 31" dstctl volume create v --policy stripe \
		--param "$(printf 'x%.0s' {1..32})=1" "$a"
	refused "stripe is not a power of two" dstctl volume create v --policy stripe --param stripe=0 "$a"
	usage "'64x' is not a number" dstctl volume create v --policy stripe --param stripe=64x "$a"
	usage "'-1' is not a number" dstctl volume create v --policy stripe --param stripe=-1 "$a"
	usage "'stripe' is not KEY=VALUE" dstctl volume create v --policy stripe --param stripe "$a"
	nothing_made
}

@test "more than 16 parameters are refused" {
	local a i params=()
	a=$(disk a 8)
	policies linear
	for ((i = 0; i < 17; i++)); do params+=(--param "p$i=1"); done
	refused "at most 16 parameters" dstctl volume create v --policy linear "${params[@]}" "$a"
	nothing_made
}

@test "a policy that offers more than the nodes hold gets only their size" {
	dstctl policy load "$hostile/capacity_big.bpf.o"
	defer dstctl policy unload capacity_big
	volume v --policy capacity_big "$(disk a 8)"
	volume_is v size $((7 << 20))
	refused "MiB are missing" dstctl volume resize v --size 8M
	stop v
}

@test "a policy that answers invalid sizes or numbers of copies is refused" {
	local a name
	a=$(disk a 8 blocksize=4096)
	for name in capacity_0 copies_0 copies_17; do
		dstctl policy load "$hostile/$name.bpf.o"
		defer dstctl policy unload "$name"
	done
	refused "policy 'capacity_0' finds no room on these nodes" dstctl volume create v --policy capacity_0 "$a"
	refused 'layout\(\) returned 0 copies, the valid range is 1 to 16' dstctl volume create v --policy copies_0 "$a"
	refused 'layout\(\) returned 17 copies, the valid range is 1 to 16' dstctl volume create v --policy copies_17 "$a"
	nothing_made
}

# ---- nodes

@test "a node that is too small is refused" {
	local a b
	a=$(disk a 8) b=$(disk b 1)
	policies linear
	refused "$b is too small: 2097152 bytes, at least 3145728 are needed" dstctl volume create v --policy linear "$a" "$b"
	nothing_made
	volume v --policy linear "$a"
}

@test "a node that does not exist, or is not a block device, is refused" {
	local a
	a=$(disk a 8)
	policies linear
	refused "'/dev/nosuch': No such file or directory" dstctl volume create v --policy linear "$a" /dev/nosuch
	refused '/dev/null is not a block device' dstctl volume create v --policy linear "$a" /dev/null
	refused '/etc is not a block device' dstctl volume create v --policy linear "$a" /etc
	truncate -s 8M "$BATS_TEST_TMPDIR/file"
	refused ".*/file is not a block device" dstctl volume create v --policy linear "$BATS_TEST_TMPDIR/file"
	mknod "$BATS_TEST_TMPDIR/gone" b 240 7
	refused '.*/gone does not exist' dstctl volume create v --policy linear "$BATS_TEST_TMPDIR/gone"
	usage 'missing argument NODE' dstctl volume create v --policy linear
	nothing_made
}

@test "a node that is in use is refused" {
	local a b
	a=$(disk a 8) b=$(disk b 64)
	policies linear
	volume u --policy linear "$a"
	refused "$a is busy: something else uses it" dstctl volume create v --policy linear "$a"
	mkfs.ext4 -q "$b"
	mounted "$b" "$BATS_TEST_TMPDIR/mnt"
	refused "$b is busy: something else uses it" dstctl volume create v --policy linear "$b"
	exported e /dev/dst/u
	refused "/dev/dst/u is busy: it is exported. Give it as export:e" dstctl volume create v --policy linear /dev/dst/u
}

@test "a read-only node is refused" {
	local a
	a=$(disk a 8)
	policies linear
	blockdev --setro "$a"
	refused "$a is read-only" dstctl volume create v --policy linear "$a"
	nothing_made
}

# Protocol: I16
@test "the same disk or export twice is refused, whatever its path or address" {
	local a
	a=$(disk a 8)
	policies linear
	refused "nodes 0 and 1 are the same device, $a" dstctl volume create v --policy linear "$a" "$a"
	ln -s "$a" "$BATS_TEST_TMPDIR/link"
	refused "nodes 0 and 1 are the same device, $BATS_TEST_TMPDIR/link" dstctl volume create v --policy linear "$a" \
		"$BATS_TEST_TMPDIR/link"
	exported e "$a"
	refused "nodes 0 and 1 are the same export, 'e'" dstctl volume create v --policy linear \
		dst://127.0.0.1/e dst://127.0.0.1:7700/e
	dstctl export remove --force e
	exported f "$a"
	refused "nodes 0 and 1 are the same export, 'f'" at_most 20 dstctl volume create v --policy linear export:f export:f
	ip address add 10.9.9.1/32 dev lo
	defer ip address del 10.9.9.1/32 dev lo
	exported g "$(disk g 8)" --listen dst://10.9.9.1:7701
	refused "nodes 0 and 1 are the same export, 'g' of this machine" \
		dstctl volume create v --policy linear export:g dst://10.9.9.1:7701/g
	nothing_made
}

@test "a volume can't be its own node" {
	local a
	a=$(disk a 8)
	policies linear
	volume v --policy linear "$a"
	refused "volume name 'v' is taken" dstctl volume create v --policy linear /dev/dst/v
}

@test "more than 256 nodes are refused" {
	local nodes
	policies linear
	mapfile -t nodes < <(seq -f 'dst://127.0.0.1/e%g' 257)
	refused 'a volume has at most 256 nodes' dstctl volume create v --policy linear "${nodes[@]}"
	nothing_made
}

# ---- addresses and targets

@test "an invalid address of a node is refused" {
	local uri
	policies linear
	while read -r uri; do
		refused "bad address|name of the export" dstctl volume create v --policy linear "$uri"
	done <<-'URIS'
	dst://
	dst:///e
	dst://127.0.0.1
	dst://127.0.0.1/
	dst://127.0.0.1/a/b
	dst://127.0.0.1:0/e
	dst://127.0.0.1:65536/e
	dst://127.0.0.1:x/e
	dst://127.0.0.1:/e
	dst://no.such.host.invalid/e
	dst://::1/e
	dst://[::1/e
	dst://[::1]x/e
	dst://127.0.0.1/e?socket=/x
	dst+unix:///e
	dst+unix:///e?socket=
	dst+unix:///e?socket=relative
	dst+unix://host/e?socket=/x
	dst+vsock://any/e
	dst+vsock://x/e
	dst+vsock://4294967296/e
	dst+vsock://1:4294967295/e
	http://127.0.0.1/e
	dsts://127.0.0.1/e
	URIS
	nothing_made
}

@test "an address to listen on is refused if it is invalid, or not of this machine" {
	local a uri
	a=$(disk a 8)
	for uri in dst://127.0.0.1/e dst:// dst+unix:///e?socket=/tmp/x dst+unix:///?socket=x dst+vsock://any/e nonsense; do
		refused 'bad address' dstctl export add e "$a" --listen "$uri"
	done
	refused "can't listen on .*203.0.113.1.*: not an address of this machine" \
		dstctl export add e "$a" --listen dst://203.0.113.1 --allow any
	netns far
	refused "can't listen on .*: only in the initial network namespace" \
		in_ns far dstctl export add e "$a" --listen dst+vsock://any:7700 --allow any
	refused "can't listen on .*/nonexistent/" dstctl export add e "$a" --listen 'dst+unix:///?socket=/nonexistent/sock'
	usage "missing option --listen" dstctl export add e "$a"
	equal exports "$(dstctl export list --json | jq length)" 0
}

@test "an address that is in use is refused" {
	local a
	a=$(disk a 8)
	background python3 -c 'import socket, time; s = socket.create_server(("127.0.0.1", 7701)); time.sleep(600)'
	retry 20 eval 'ss -Hltn "sport = :7701" | grep -q .'
	refused "can't listen on .*127.0.0.1:7701.*: the address is in use" dstctl export add e "$a" --listen dst://127.0.0.1:7701
	: > /tmp/sock
	defer rm /tmp/sock
	refused "can't listen on .*sock.*: the address is in use" dstctl export add e "$a" --listen 'dst+unix:///?socket=/tmp/sock'
	# A refused export releases the addresses that it already had.
	refused "can't listen on" dstctl export add e "$a" --listen dst://127.0.0.1:7702 --listen dst://127.0.0.1:7701
	exported e "$a" --listen dst://127.0.0.1:7702
}

@test "if no target listens at the address, the message says so" {
	policies linear
	refused 'dst://127.0.0.1:7709.*: connection refused: no export listens on this address' dstctl volume create v --policy linear \
		dst://127.0.0.1:7709/e
	refused ': no such socket' dstctl volume create v --policy linear 'dst+unix:///e?socket=/nonexistent'
	: > /tmp/sock
	defer rm /tmp/sock
	refused 'connection refused: no export listens on this address' dstctl volume create v --policy linear \
		'dst+unix:///e?socket=/tmp/sock'
	refused "can't be reached from here" dstctl volume create v --policy linear dst://203.0.113.1/e
	nothing_made
}

@test "a target that accepts a connection and stays silent causes a timeout after 5 seconds" {
	local start=$SECONDS
	policies linear
	target silent
	refused 'connected, but no answer for 5 s' dstctl volume create v --policy linear "$(remote e)"
	[ $((SECONDS - start)) -ge 4 ]
	[ $((SECONDS - start)) -le 10 ]
	nothing_made
}

@test "a target that does not answer at all causes a timeout" {
	policies linear
	netns x
	link init x
	# Drop all packets to the port.
	in_ns x nft 'add table inet t; add chain inet t c { type filter hook input priority 0; tcp dport 7700 drop; }'
	refused ": no answer. Check the network and the firewalls between .+ and that machine" at_most 10 dstctl volume create v --policy linear "dst://$(address x init)/e"
}

@test "a server with another protocol is refused" {
	policies linear
	target http
	refused 'does not follow the DST protocol: bad magic' dstctl volume create v --policy linear "$(remote e)"
	target noise
	refused 'does not follow the DST protocol: bad magic' dstctl volume create v --policy linear "$(remote e)"
	target echo
	refused 'does not follow the DST protocol: no WELCOME' dstctl volume create v --policy linear "$(remote e)"
	target hangup
	refused 'connection lost in the handshake' dstctl volume create v --policy linear "$(remote e)"
	nothing_made
}

@test "a long address does not truncate the error message" {
	local long
	policies linear
	long=/tmp/$(printf 'x%.0s' {1..90})
	: > "$long"
	defer rm "$long"
	refused 'connection refused: no export listens on this address' dstctl volume create v --policy linear "dst+unix:///e?socket=$long"
}

@test "a server with another protocol is refused over TCP" {
	policies linear
	sock=127.0.0.1:7703
	background "$peer" http $sock > "$BATS_TEST_TMPDIR/out"
	retry 5 grep -q listening "$BATS_TEST_TMPDIR/out"
	refused '127.0.0.1:7703.* does not follow the DST protocol: bad magic' dstctl volume create v --policy linear dst://127.0.0.1:7703/e
}

@test "a WELCOME message with any invalid field is refused" {
	local bad
	policies linear
	background "$peer" named 127.0.0.1:7703 > "$BATS_TEST_TMPDIR/named"
	retry 5 grep -q listening "$BATS_TEST_TMPDIR/named"
	for bad in depth:depth deep:depth window:window request:request request-odd:request conns:connections version:version \
		session:session epoch:epoch instance:instance features:grants size-0:size size-huge:size size-odd:size block-0:block block-odd:block \
		block-huge:block physical:block length:WELCOME status:WELCOME op:WELCOME \
		flags:WELCOME reserved:reserved; do
		refused "does not follow the DST protocol: .*${bad#*:}" dstctl volume create v --policy linear "dst://127.0.0.1:7703/${bad%:*}"
	done
	refused "limits requests to 65536 bytes, superblocks need 131072" dstctl volume create v --policy linear "dst://127.0.0.1:7703/narrow"
	nothing_made
}

@test "a WELCOME message with unusual hints does no harm" {
	policies linear
	target good --bad odd-hints
	defer not sysfs v
	# Either the target is refused with one message, or the volume works.
	if dstctl volume create v --policy linear "$(remote e)" 2> "$BATS_TEST_TMPDIR/err"; then
		dd if=/dev/urandom of=/dev/dst/v bs=64k count=4 oflag=direct status=none
		stop v
	else
		equal lines "$(wc -l < "$BATS_TEST_TMPDIR/err")" 1
	fi
}

@test "the text of a REJECT message is shown as one line of printable text" {
	policies linear
	target reject --text 'come back tomorrow'
	refused 'come back tomorrow' dstctl volume create v --policy linear "$(remote e)"
	target control-reject
	refused '[?]' dstctl volume create v --policy linear "$(remote e)"
	target long-reject
	refused 'malformed REJECT' dstctl volume create v --policy linear "$(remote e)"
	target reject --text '%s%s%s%n%p'
	refused '%s%s%s%n%p' dstctl volume create v --policy linear "$(remote e)"
	nothing_made
}

@test "a remote disk that is too small is refused" {
	policies linear
	target good --size 4095
	refused '/e is too small: 2096640 bytes, at least 3145728' dstctl volume create v --policy linear "$(remote e)"
	retry 5 grep -q bye "$BATS_TEST_TMPDIR/good"
}

# ---- exports

@test "an export name that is invalid or in use is refused" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	exported e "$a"
	refused "export name 'e' is taken" dstctl export add e "$b" --listen dst://127.0.0.1:7705
	refused "name of the export, 'a/b', may" dstctl export add a/b "$b" --listen dst://127.0.0.1
	refused "name of the export, 'x{64}', is longer than 63" dstctl export add "$(printf 'x%.0s' {1..64})" "$b" \
		--listen dst://127.0.0.1
	exported "$(printf 'x%.0s' {1..63})" "$b"
}

@test "an export that does not exist at the target is refused" {
	local a b
	a=$(disk a 8) b=$(disk b 8)
	policies linear
	exported e "$a"
	refused "dst://127.0.0.1:7700: no export named 'f' here" dstctl volume create v --policy linear dst://127.0.0.1/f
	# An export is only available at the addresses on which it listens.
	exported f "$b" --listen dst://127.0.0.1:7706
	refused "dst://127.0.0.1:7706: no export named 'e' here" dstctl volume create v --policy linear dst://127.0.0.1:7706/e
	nothing_made
}

@test "volume assemble names the node that can't be reached, and the reason" {
	local a b c
	a=$(disk a 8) b=$(disk b 8)
	policies linear mirror
	exported e "$b"
	volume v --policy mirror "$a" dst://127.0.0.1/e
	stop v
	refused "1 of 2 nodes are available; dst://127.0.0.1:7700: no export named 'nosuch' here.*volume recover" \
		dstctl volume assemble v "$a" dst://127.0.0.1/nosuch
	refused "1 of 2 nodes are available; dst://127.0.0.1:7701: connection refused: no export listens on this address. If .*volume recover" \
		dstctl volume assemble v --scan dst://127.0.0.1:7701/e
	refused "no node is available; dst://127.0.0.1:7700: no export named 'nosuch'" \
		dstctl volume assemble v dst://127.0.0.1/nosuch
	nothing_made
	volume w --policy linear --overwrite "$a" dst://127.0.0.1/e
	stop w
	refused "dst://127.0.0.1:7700: no export named 'nosuch' here. Repair that node" \
		dstctl volume recover w --force-quorum --accept-data-loss "$a" dst://127.0.0.1/nosuch
	# A node that is there, but missed writes, does not count as the only copy.
	c=$(disk c 8)
	volume u --policy mirror --overwrite dst://127.0.0.1/e "$a" --witness "$c"
	dst node suspend u 1
	dd if=/dev/zero of=/dev/dst/u bs=4k count=1 oflag=direct status=none
	stop u
	refused "dst://127.0.0.1:7700: no export named 'nosuch' here. Repair that node" \
		dstctl volume recover u --force-quorum --accept-data-loss dst://127.0.0.1/nosuch "$a" "$c"
}

@test "a device that can't be exported is refused" {
	local a empty
	warning_allow 'file is smaller than 512 bytes'
	a=$(disk a 8)
	refused "'/dev/nosuch': No such file" dstctl export add e /dev/nosuch --listen dst://127.0.0.1
	refused '/dev/null is not a block device' dstctl export add e /dev/null --listen dst://127.0.0.1
	empty=$(loop_disk empty 0)
	refused "$empty has size 0" dstctl export add e "$empty" --listen dst://127.0.0.1
	blockdev --setro "$a"
	refused "$a is read-only: export it --read-only" dstctl export add e "$a" --listen dst://127.0.0.1
	exported e "$a" --read-only
}

@test "a device in use can only be exported with --read-only or --shared" {
	local a
	a=$(disk a 8)
	dm_linear user "$a"
	refused "$a is busy: stop what uses it, or export it --read-only" \
		dstctl export add e "$a" --listen dst://127.0.0.1
	exported e "$a" --read-only
	exported f "$a" --shared
}

@test "a second writer is refused, and the message names the first one" {
	local a
	a=$(disk a 8)
	policies linear
	exported e "$a"
	volume v --policy linear dst://127.0.0.1/e
	refused "node 0 belongs to volume 'v'. 'dstctl volume assemble' starts .* --overwrite destroys" dstctl volume create w --policy linear dst://127.0.0.1/e
	refused "export 'e' is busy: volume 'v' uses it as writer" dstctl volume create w --policy linear --overwrite dst://127.0.0.1/e
	refused "export e has the last copy in sync of volume v, .* Stop the volume" dstctl export remove e
	refused "export 'e' is not shared" dstctl volume create w --raw --shared dst://127.0.0.1/e
	volume w --raw --read-only dst://127.0.0.1/e
}

@test "a writer is refused on a read-only export" {
	local a
	a=$(disk a 8)
	policies linear
	exported e "$a" --read-only
	refused "export 'e' is read-only: use it with --raw --read-only" dstctl volume create v --policy linear dst://127.0.0.1/e
	volume v --raw --read-only dst://127.0.0.1/e
}

@test "an export refuses more sessions than --max-sessions" {
	local a
	a=$(disk a 8)
	exported e "$a" --read-only --max-sessions 1
	volume v --raw --read-only dst://127.0.0.1/e
	refused "export 'e' already has the maximum of 1 sessions" dstctl volume create w --raw --read-only dst://127.0.0.1/e
	stop v
	retry 5 dstctl volume create w --raw --read-only dst://127.0.0.1/e
	defer _volume_gone w init
}

@test "a volume that would contain itself is refused, and the message names it" {
	local a
	a=$(disk a 8)
	policies linear
	exported inner "$a"
	volume v --policy linear dst://127.0.0.1/inner
	exported outer /dev/dst/v --shared
	run "$peer" --role reader --chain "$(volume_field v uuid)" hello 127.0.0.1:7700 outer
	equal status "$status" 3
	[[ $output =~ "export 'outer' is stacked on volume 'v', which would then contain itself" ]]
}

@test "node add and node replace refuse a disk that lies on the same volume" {
	local a b w
	a=$(disk a 32) b=$(disk b 32) w=$(disk w 16)
	policies linear mirror
	volume v --policy mirror "$a" "$b" --witness "$w"
	volume upper --policy linear /dev/dst/v
	refused "is stacked on volume 'upper', which would then contain itself" at_most 20 dstctl node add v /dev/dst/upper --overwrite
	refused "is stacked on volume 'upper', which would then contain itself" at_most 20 dstctl node replace v 2 /dev/dst/upper --overwrite
	node_is v 2 where "$w"
	retry 10 node_is v 2 state in-sync
	dd if=/dev/zero of=/dev/dst/upper bs=64k count=4 oflag=direct status=none
}

# Guards against: DST checks this only when the node is added, when the other volume does not use this one yet.
@test "a suspended node that lies on its own volume by now is not connected again" {
	local a b c said
	a=$(disk a 16) b=$(disk b 32) c=$(disk c 32)
	policies mirror
	volume lower --policy mirror "$b" "$c"
	volume v --policy mirror "$a" /dev/dst/lower
	retry 60 node_is v 1 in_sync true
	dstctl node suspend v 1
	dstctl node add lower /dev/dst/v --witness
	dstctl node resume v 1
	retry 20 eval '[[ $(node_field v 1 reason) =~ "which would then contain itself" ]]'
	not node_is v 1 state in-sync
	dstctl node remove lower 2
	# DST also retries by itself from time to time, so the node may already be in service.
	said=$(dstctl node resume v 1 2>&1) || [[ $said == *"node 1 is in service" ]]
	retry 60 node_is v 1 state in-sync
}

@test "an export with a UNIX socket on a frozen file system is refused at once" {
	local a device
	a=$(disk a 8)
	device=$(loop_disk fs 16M)
	mke2fs -q -t ext4 "$device"
	mounted "$device" /tmp/fs
	fsfreeze -f /tmp/fs
	defer eval 'fsfreeze -u /tmp/fs 2> /dev/null || :'
	refused "can't listen on .*/fs/s: its file system is frozen" \
		at_most 20 dstctl export add e "$a" --listen 'dst+unix:///?socket=/tmp/fs/s'
	fsfreeze -u /tmp/fs
	exported e "$a" --listen 'dst+unix:///?socket=/tmp/fs/s'
}

# ---- command line

@test "usage errors exit with status 2" {
	usage "there is no command 'volume frobnicate'" dstctl volume frobnicate
	usage "there is no command 'frobnicate'" dstctl frobnicate
	usage "'volume' needs a subcommand" dstctl volume
	usage "there is no option '--frobnicate'" dstctl volume list --frobnicate
	usage "unexpected argument 'x'" dstctl volume list x
	usage "is given twice" dstctl volume create v --policy a --policy b /dev/null
	usage "takes a value" dstctl volume create v /dev/null --policy
	usage "takes no value" dstctl volume stop v --force=1
	usage "'x' is not a sector number" dstctl map v x
	usage "--connections: '0' is not a number from 1 to 64" dstctl volume create v --policy linear --connections 0 /dev/null
	usage "--connections: '65'" dstctl volume create v --policy linear --connections 65 /dev/null
	usage "--io-timeout: '0'" dstctl volume create v --policy linear --io-timeout 0 /dev/null
	usage "--max-sessions: '0'" dstctl export add e /dev/null --listen dst://127.0.0.1 --max-sessions 0
	usage "can't be combined" dstctl volume create v --raw --read-only --shared dst://127.0.0.1/e
}

@test "volume stop refuses a volume in use, and says so" {
	local a
	a=$(disk a 8)
	policies linear
	volume v --policy linear "$a"
	exec 9< /dev/dst/v
	defer eval 'exec 9<&-'
	refused "volume 'v' is in use .mounted, exported, open." dstctl volume stop v
	exec 9<&-
	stop v
}

@test "random netlink messages do no harm" {
	local a
	a=$(disk a 8)
	policies linear
	volume v --policy linear "$a"
	python3 "$BATS_TEST_DIRNAME/../tools/nlstorm.py" 1 1500
	python3 "$BATS_TEST_DIRNAME/../tools/nlstorm.py" 2 1500
	equal state "$(volume_field v state)" active
	dd if=/dev/dst/v of=/dev/null bs=64k count=4 iflag=direct status=none
}
