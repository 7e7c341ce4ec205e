// SPDX-License-Identifier: GPL-2.0
/*
 * sim: the key of all links. A quarter of the scenarios has none, and so sends without a copy.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "sim.h"

bool keyed;

void key_draw(u64 seed)
{
	u64 random = random_start(seed, 1009);
	FILE *file;

	keyed = random_next(&random) % 4;
	say("links are %s", keyed ? "encrypted" : "in the clear");
	if (!keyed)
		return;
	/* So that faults also meet the renewal of keys. */
	if (random_next(&random) % 2 && put("/sys/kernel/debug/dst/rekey_bytes", "%d", 1 << 18))
		fail("the module has no fault points");
	/* For dstctl and dst-serve. Its secret is that of key_load(). */
	mkdir("/etc/dst", 0700);
	mkdir("/etc/dst/keys", 0700);
	file = fopen("/etc/dst/keys/" KEY, "we");
	if (!file || fchmod(fileno(file), 0600) || fprintf(file, "%064d\n", 1) < 0 || fclose(file))
		fail("can't write the key");
}

int key_load(struct dst_handle *dst)
{
	static const unsigned char secret[DST_KEY_SECRET_BYTES] = {
		[DST_KEY_SECRET_BYTES - 1] = 1,
	};

	return keyed ? dst_key__set(dst, KEY, secret, 1) : 0;
}

const char *allowed_peers(void)
{
	return keyed ? "key:" KEY "@10.0.0.0/24" : "10.0.0.0/24";
}

const char *remote_name(unsigned int m, unsigned int disk)
{
	static char text[64];

	snprintf(text, sizeof(text), "dst://%s/d%u%s", address(m), disk, keyed ? "?key=" KEY : "");
	return text;
}

int disk_named(const struct dst_node_info *info)
{
	const char *end = info->where + strcspn(info->where, "?"), *digits = end;

	while (digits > info->where && digits[-1] >= '0' && digits[-1] <= '9')
		digits--;
	if (keyed && !info->local && info->encryption > DST_ENCRYPTION_ON)
		finding("the link to %s is not encrypted", info->where);
	return digits < end ? atoi(digits) : -1;
}
