// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Tests addresses, sizes, names and options. Needs no kernel module.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dst/dst.h"

static struct dst_handle *handle;
static int failed;

#define CHECK(condition, ...) do {						\
	if (!(condition)) {							\
		printf("%s:%d: %s: ", __FILE__, __LINE__, #condition);		\
		printf(__VA_ARGS__);						\
		printf(" (%s)\n", dst_handle__error(handle));			\
		failed = 1;							\
	}									\
} while (0)

static void good(const char *text, unsigned int flags, enum dst_transport transport,
		 const char *again)
{
	struct dst_addr *addr, *copy;
	size_t len;
	int err = dst_addr__parse(handle, text, flags, &addr);
	const struct sockaddr *sa;

	CHECK(!err, "%s", text);
	if (err)
		return;
	CHECK(dst_addr__transport(addr) == transport, "%s", text);
	CHECK(!strcmp(dst_addr__text(addr), again), "%s became %s", text, dst_addr__text(addr));
	sa = dst_addr__sockaddr(addr, &len);
	err = dst_addr__from_sockaddr(handle, sa, len, dst_addr__export(addr), &copy);
	CHECK(!err, "%s", text);
	if (!err) {
		/* A sockaddr says nothing of TLS, MPTCP and keys. */
		CHECK(transport >= DST_TRANSPORT_TLS || strstr(again, "?key=") ||
		      !strcmp(dst_addr__text(copy), again),
		      "%s became %s", text, dst_addr__text(copy));
		dst_addr__free(copy);
	}
	dst_addr__free(addr);
}

static void bad(const char *text, unsigned int flags, const char *why)
{
	struct dst_addr *addr = NULL;
	int err = dst_addr__parse(handle, text, flags, &addr);

	CHECK(err < 0, "%s was taken", text);
	CHECK(strstr(dst_handle__error(handle), why), "%s: wanted '%s'", text, why);
	if (!err)
		dst_addr__free(addr);
}

static void addresses(void)
{
	char text[400];

	good("dst://127.0.0.1/x", DST_ADDR_REMOTE, DST_TRANSPORT_TCP, "dst://127.0.0.1:7700/x");
	good("dst://127.0.0.1:1/a.b-c_D", DST_ADDR_REMOTE, DST_TRANSPORT_TCP,
	     "dst://127.0.0.1:1/a.b-c_D");
	good("dst://[::1]/x?key=k", DST_ADDR_REMOTE, DST_TRANSPORT_TCP, "dst://[::1]:7700/x?key=k");
	good("dst+tls://[::1]/x", DST_ADDR_REMOTE, DST_TRANSPORT_TLS, "dst+tls://[::1]:7700/x");
	good("dst+tls://[::1]/x?key=k", DST_ADDR_REMOTE, DST_TRANSPORT_TLS,
	     "dst+tls://[::1]:7700/x?key=k");
	good("dst+tls://[::1]/x?name=b.example", DST_ADDR_REMOTE, DST_TRANSPORT_TLS,
	     "dst+tls://[::1]:7700/x?name=b.example");
	good("dst+mptcp://[::]", DST_ADDR_LISTEN, DST_TRANSPORT_MPTCP, "dst+mptcp://[::]:7700");
	good("dst://[::1]/x", DST_ADDR_REMOTE, DST_TRANSPORT_TCP, "dst://[::1]:7700/x");
	good("dst://[fd00::1]:65535/x", DST_ADDR_REMOTE, DST_TRANSPORT_TCP,
	     "dst://[fd00::1]:65535/x");
	good("dst://[fe80::1%lo]/x", DST_ADDR_REMOTE, DST_TRANSPORT_TCP,
	     "dst://[fe80::1%lo]:7700/x");
	good("dst://[fe80::1%1]/x", DST_ADDR_REMOTE, DST_TRANSPORT_TCP,
	     "dst://[fe80::1%lo]:7700/x");
	good("dst://[fe80::1%987654321]/x", DST_ADDR_REMOTE, DST_TRANSPORT_TCP,
	     "dst://[fe80::1%987654321]:7700/x");
	good("dst://0.0.0.0:7700", DST_ADDR_LISTEN, DST_TRANSPORT_TCP, "dst://0.0.0.0:7700");
	good("dst://[::]", DST_ADDR_LISTEN, DST_TRANSPORT_TCP, "dst://[::]:7700");
	good("dst://[::]/", DST_ADDR_LISTEN, DST_TRANSPORT_TCP, "dst://[::]:7700");
	good("dst+unix:///x?socket=/run/s", DST_ADDR_REMOTE, DST_TRANSPORT_UNIX,
	     "dst+unix:///x?socket=/run/s");
	good("dst+unix:///?socket=/run/s", DST_ADDR_LISTEN, DST_TRANSPORT_UNIX,
	     "dst+unix:///?socket=/run/s");
	good("dst+vsock://1/x", DST_ADDR_REMOTE, DST_TRANSPORT_VSOCK, "dst+vsock://1:7700/x");
	good("dst+vsock://any:7700", DST_ADDR_LISTEN, DST_TRANSPORT_VSOCK, "dst+vsock://any:7700");
	good("dst+vsock://-1", DST_ADDR_LISTEN, DST_TRANSPORT_VSOCK, "dst+vsock://any:7700");

	bad("", 0, "does not begin with");
	bad("127.0.0.1/x", 0, "does not begin with");
	bad("nbd://127.0.0.1/x", 0, "does not begin with");
	bad("dst+tls://127.0.0.1", DST_ADDR_LISTEN, "--tls");
	bad("dst+tls://127.0.0.1/x?key=", 0, "key");
	bad("dst+tls://127.0.0.1/x?psk=a", 0, "may follow");
	bad("dst://127.0.0.1", 0, "export is missing");
	bad("dst://127.0.0.1/", 0, "export is missing");
	bad("dst:///x", 0, "host is missing");
	bad("dst://", DST_ADDR_LISTEN, "host is missing");
	bad("dst://127.0.0.1:0/x", 0, "port");
	bad("dst://127.0.0.1:65536/x", 0, "port");
	bad("dst://127.0.0.1:/x", 0, "port");
	bad("dst://127.0.0.1:7x/x", 0, "port");
	bad("dst://127.0.0.1:-1/x", 0, "port");
	bad("dst://::1/x", 0, "brackets");
	bad("dst://[::1/x", 0, "']' is missing");
	bad("dst://[::1]7700/x", 0, "may follow ']'");
	bad("dst://127.0.0.1/a/b", 0, "may consist of");
	bad("dst://127.0.0.1/..", 0, "can't be");
	bad("dst://127.0.0.1/x?y=1", 0, "only 'key=NAME' may follow");
	bad("dst://127.0.0.1?key=k", DST_ADDR_LISTEN, "has no '?' parameters");
	bad("dst://127.0.0.1/x", DST_ADDR_LISTEN, "can't have an export name");
	bad("dst://256.0.0.1.invalid/x", 0, "host");
	bad("dst+unix:///x", 0, "is missing");
	bad("dst+unix:///x?socket=", 0, "must start with '/'");
	bad("dst+unix:///x?socket=run", 0, "must start with '/'");
	bad("dst+unix:///x?socket=/a&b=c", 0, "only parameter");
	bad("dst+unix://host/x?socket=/a", 0, "no host");
	bad("dst+vsock://any/x", 0, "to listen on");
	bad("dst+vsock://x/x", 0, "CID");
	bad("dst+vsock://4294967296/x", 0, "CID");
	snprintf(text, sizeof(text), "dst+unix:///x?socket=/%0107d", 0);
	bad(text, 0, "longer than 107");
	snprintf(text, sizeof(text), "dst://127.0.0.1/%064d", 0);
	bad(text, 0, "longer than 63");
	bad("dst://127.0.0.1/x", 8, "flags");
}

static void size(const char *text, int want, uint64_t bytes)
{
	uint64_t value = 0;
	int err = dst_size__parse(text, &value);

	CHECK(err == want && value == bytes, "%s is %d, %llu", text, err,
	      (unsigned long long)value);
}

static void sizes(void)
{
	size("0", 0, 0);
	size("512", 0, 512);
	size("1k", 0, 1024);
	size("1K", 0, 1024);
	size("128M", 0, 128ULL << 20);
	size("3G", 0, 3ULL << 30);
	size("4T", 0, 4ULL << 40);
	size("8191P", 0, 8191ULL << 50);
	size("18446744073709551615", 0, UINT64_MAX);
	size("18446744073709551616", -ERANGE, 0);
	size("16384P", -ERANGE, 0);
	size("", -EINVAL, 0);
	size("k", -EINVAL, 0);
	size("-1", -EINVAL, 0);
	size("+1", -EINVAL, 0);
	size(" 1", -EINVAL, 0);
	size("1 ", -EINVAL, 0);
	size("0x10", -EINVAL, 0);
	size("512B", 0, 512);
	size("120 MiB", 0, 120 << 20);
	size(".5T", 0, 512ULL << 30);
	size("0.1k", 0, 103);
	size("1.0000000000000000000000000000000000000001k", 0, 1025);
	size("15.999999999999999999E", 0, UINT64_MAX);
	size("15.9999999999999999999E", -ERANGE, 0);
	size("1.5", -EINVAL, 0);
	size("1.5B", -EINVAL, 0);
	size("1.G", -EINVAL, 0);
	size("1,5T", -EINVAL, 0);
	size("1.000.000k", -EINVAL, 0);
	size("1iB", -EINVAL, 0);
	size("1GG", -EINVAL, 0);
	size("1e3", -EINVAL, 0);
}

/* Multiplies the decimal digits of @number by 2^@shift, as on paper. Returns false at 2^64. */
static bool on_paper(uint64_t number, int decimals, int shift, uint64_t *bytes)
{
	unsigned char digits[48] = { 0 };
	bool rest = false;
	int i, carry;

	for (i = 0; number; number /= 10)
		digits[i++] = number % 10;
	while (shift--) {
		for (i = 0, carry = 0; i < 48; i++, carry /= 10) {
			carry += 2 * digits[i];
			digits[i] = carry % 10;
		}
	}
	for (i = 47, *bytes = 0; i >= decimals; i--)
		if (__builtin_mul_overflow(*bytes, 10, bytes) ||
		    __builtin_add_overflow(*bytes, digits[i], bytes))
			return false;
	for (; i >= 0; i--)
		rest |= digits[i];
	return !__builtin_add_overflow(*bytes, rest, bytes);
}

/* Each spelling of a random size gives the least number of bytes that is not below it. */
static void random_sizes(void)
{
	static const char *const ends[] = { "", "B", "b", "i", "iB", "ib", "IB" };
	int round, decimals, letter, len;
	char digits[32], text[64];
	uint64_t number, bytes;

	srandom(1);
	for (round = 0; round < 20000; round++) {
		number = ((uint64_t)random() << 31 | (uint64_t)random()) >> random() % 62;
		decimals = (int)(random() % 20);
		letter = (int)(random() % 12);
		len = snprintf(digits, sizeof(digits), "%0*llu", decimals + 1,
			       (unsigned long long)number) - decimals;
		snprintf(text, sizeof(text), "%.*s%s%s%c%s", len, digits, decimals ? "." : "",
			 digits + len, "kKmMgGtTpPeE"[letter], ends[random() % 7]);
		if (on_paper(number, decimals, 10 * (letter / 2 + 1), &bytes))
			size(text, 0, bytes);
		else
			size(text, -ERANGE, 0);
	}
}

/*
 * Structs of options must not end with padding. Padding may not be zero, and an older library could
 * not detect a new member there.
 */
#define ENDS_WITH(type, last, size) \
	CHECK(offsetof(struct type, last) + (size) == sizeof(struct type), #type)

static void check_padding(void)
{
	ENDS_WITH(dst_policy_load_opts, reserved, 7);
	ENDS_WITH(dst_policy_unload_opts, pin_dir, sizeof(char *));
	ENDS_WITH(dst_trial_node_opts, reserved, 4);
	ENDS_WITH(dst_volume_opts, reserved, 2);
	ENDS_WITH(dst_volume_upgrade_opts, reserved, 7);
	ENDS_WITH(dst_node_opts, reserved, sizeof(size_t) - 3);
	ENDS_WITH(dst_volume_assemble_opts, reserved, 5);
	ENDS_WITH(dst_recovery_cost, reserved, sizeof(size_t) - 3);
	ENDS_WITH(dst_volume_attach_opts, reserved, sizeof(size_t) - 1);
	ENDS_WITH(dst_volume_demote_opts, reserved, 5);
	ENDS_WITH(dst_volume_scrub_opts, reserved, 1);
	ENDS_WITH(dst_volume_stop_opts, reserved, sizeof(size_t) - 1);
	ENDS_WITH(dst_node_replace_opts, reserved, sizeof(size_t) - 4);
	ENDS_WITH(dst_node_add_opts, reserved, sizeof(size_t) - 3);
	ENDS_WITH(dst_node_settings, reserved, sizeof(size_t) - 2);
	ENDS_WITH(dst_node_remove_opts, reserved, sizeof(size_t) - 2);
	ENDS_WITH(dst_volume_resize_opts, reserved, 5);
	ENDS_WITH(dst_volume_rebalance_opts, reserved, sizeof(size_t) - 2);
	ENDS_WITH(dst_export_settings, cleartext, sizeof(uint8_t));
}

struct newer_opts {
	struct dst_volume_opts known;
	uint64_t future;
};

static void check_opts(void)
{
	DST_OPTS(dst_volume_upgrade_opts, upgrade, .reserved[0] = true);
	struct newer_opts newer = { .known.sz = sizeof(newer) };
	struct dst_volume_spec *spec = NULL;
	struct dst_volume_opts opts = { .sz = 0 };
	unsigned int i;

	CHECK(!dst_volume_spec__new(handle, "v", "p", &newer.known, &spec),
	      "zero bytes of a newer program");
	for (i = 0; i < 16; i++) {
		char name[8];

		snprintf(name, sizeof(name), "p%u", i);
		CHECK(!dst_volume_spec__add_param(spec, name, i), "%s", name);
	}
	CHECK(dst_volume_spec__add_param(spec, "more", 1) == -E2BIG, "17 parameters");
	for (i = 0; i < 256; i++)
		CHECK(!dst_volume_spec__add_node(spec, "/dev/null", NULL), "node %u", i);
	CHECK(dst_volume_spec__add_node(spec, "/dev/null", NULL) == -E2BIG, "257 nodes");
	dst_volume_spec__free(spec);
	newer.future = 1;
	CHECK(dst_volume_spec__new(handle, "v", "p", &newer.known, &spec) == -E2BIG,
	      "an unknown option");
	CHECK(dst_volume__upgrade(handle, "v", &upgrade) == -E2BIG,
	      "an unknown option that fits behind the known ones");
	CHECK(dst_volume_spec__new(handle, "v", "p", &opts, &spec) == -EINVAL,
	      "options without a size");
	CHECK(dst_volume_spec__new(handle, "v/w", "p", NULL, &spec) == -EINVAL, "a slash");
	CHECK(dst_volume_spec__new(handle, "v", "1234567890123456", NULL, &spec) == -ENAMETOOLONG,
	      "a long name");
}

/* Checks that the library refused a call, and that its message has @why. */
static void refused(int err, const char *why)
{
	CHECK(err < 0, "%s", why);
	CHECK(strstr(dst_handle__error(handle), why), "wanted '%s'", why);
}

static void check_nodes(void)
{
	DST_OPTS(dst_node_opts, witness, .witness = true);
	DST_OPTS(dst_volume_opts, overwrite, .overwrite = true);
	DST_OPTS(dst_volume_scrub_opts, scrub, .repair = true, .end = true);
	struct dst_volume_spec *spec = NULL;

	CHECK(!dst_volume_spec__new(handle, "v", NULL, NULL, &spec), "no policy");
	refused(dst_volume_spec__add_node(spec, "export:", NULL), "is empty");
	refused(dst_volume_spec__add_node(spec, "export:a/b", NULL), "may consist of");
	CHECK(!dst_volume_spec__add_node(spec, "export:a", NULL), "a local export");
	refused(dst_volume__create(handle, spec), "needs a policy");
	CHECK(!dst_volume_spec__add_node(spec, "export:b", &witness), "a witness");
	refused(dst_volume_spec__add_node(spec, "export:c", NULL), "comes after a witness");
	refused(dst_volume__assemble(handle, spec, NULL), "witnesses are in the superblocks");
	dst_volume_spec__free(spec);
	CHECK(!dst_volume_spec__new(handle, "v", "p", NULL, &spec), "a policy");
	refused(dst_volume__assemble(handle, spec, NULL), "its policy and parameters are in");
	dst_volume_spec__free(spec);
	CHECK(!dst_volume_spec__new(handle, "v", NULL, &overwrite, &spec), "overwrite");
	refused(dst_volume__assemble(handle, spec, NULL), "for a new volume");
	dst_volume_spec__free(spec);
	refused(dst_volume__scrub(handle, "v", &scrub), "can't be combined");
	refused(dst_node__replace(handle, "v", 0, "/nonexistent", NULL), "No such file");
}

int main(void)
{
	handle = dst_handle__new();
	if (!handle)
		return 1;
	addresses();
	sizes();
	random_sizes();
	check_padding();
	check_opts();
	check_nodes();
	dst_handle__free(handle);
	if (!failed)
		printf("libdstbpf: addresses, sizes and options passed\n");
	return failed;
}
