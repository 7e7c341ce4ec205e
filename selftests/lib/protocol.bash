# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0
# Functions for tests with the programs in protocol/: `load ../lib/protocol`.
protocol=$BATS_TEST_DIRNAME/../protocol

# conforms ARGUMENT...: runs conform. No test may fail, and it must skip exactly the tests of the rules in $skips.
conforms() {
	local out=$BATS_TEST_TMPDIR/conform.tap
	in_ns "${ns:-init}" "$protocol/conform" "$@" > "$out" 3>&- 4>&- || { grep -v '^ok' "$out"; return 1; }
	equal skipped "$(awk '/# SKIP/ { print $3 }' "$out" | paste -sd ' ')" "${skips-}"
}

# key NAME: creates the pre-shared key test-NAME
key() {
	dstctl key create "test-$1" > /dev/null
	defer dstctl key load
	defer rm -f "/etc/dst/keys/test-$1"
}

# meddling [TRICK...]: starts the relay "meddler". Its output is the file $seen. The test fails if the relay sees $private.
private="DST private"
meddling() {
	seen=$BATS_TEST_TMPDIR/seen
	background "$protocol/meddler" "$private" "$@" > "$seen" 2>&1
	retry 10 grep -q listening "$seen"
	defer not grep -m 9 -E '^broken|Error' "$seen"
}

# openssl says this although it needs -key for the certificate's own key.
warning_allow 'Not using -key or -newkey for signing'

# certificate FILE NAME [OPTION...]: makes FILE.pem for the host NAME. The first one is that of the CA.
certificate() (
	cd "$BATS_TEST_TMPDIR" || exit
	if [ "$1" = ca ]; then
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout key -subj /CN=ca -out ca.pem 2> /dev/null
	else
		openssl req -x509 -key key -CA ca.pem -CAkey key -subj "/O=test/CN=$2" -addext "subjectAltName=DNS:$2" \
			-addext basicConstraints=CA:FALSE -out "$1.pem" "${@:3}"
	fi
)
