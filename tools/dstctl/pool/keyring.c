// SPDX-License-Identifier: GPL-2.0
/*
 * Gives tlshd what TLS needs of a key. kmod/net/tlshd.c says how that is stored in the keyring.
 */
#include <errno.h>
#include <keyutils.h>
#include <stdlib.h>
#include <string.h>

#include "pool/keys.h"

/* Not find_key_by_type_and_desc(): any user can make a keyring that this function would match. */
static key_serial_t find_keyring(void)
{
	FILE *keys = fopen("/proc/keys", "re");
	key_serial_t ring = -1;
	char row[256], *about;
	int name;

	while (keys && ring < 0 && fgets(row, sizeof(row), keys)) {
		key_serial_t id = (key_serial_t)strtol(row, NULL, 16);

		if (keyctl_describe_alloc(id, &about) < 0)
			continue;
		name = 0;
		if (sscanf(about, "keyring;0;0;%*x;%n", &name) == 0 &&
		    !strcmp(about + name, ".nvme"))
			ring = id;
		free(about);
	}
	if (keys)
		fclose(keys);
	return ring;
}

/* Returns the keyring, or -1. Only a process that has linked it may read and remove its keys. */
static key_serial_t open_keyring(void)
{
	key_serial_t ring;

	if (!path_exists("/sys/module/nvme_keyring") && system("/sbin/modprobe -q nvme-keyring"))
		return -1;
	ring = find_keyring();
	return ring < 0 || keyctl_link(ring, KEY_SPEC_PROCESS_KEYRING) ? -1 : ring;
}

/* A correct entry is not replaced, because a running handshake may use its serial number. */
static bool put_psk(key_serial_t ring, const char *type, const char *name,
		    const struct dstb_secret *secret)
{
	const char *identity = textf(DSTB_TLS_IDENTITY, name, secret->id);
	key_serial_t old = (key_serial_t)keyctl_search(ring, type, identity, 0);
	char loaded[DST_WIRE_SECRET];
	uint8_t psk[DST_WIRE_SECRET];

	dstb_secret_derive_psk(secret, psk);
	if (old >= 0 && keyctl_read(old, loaded, sizeof(loaded)) == sizeof(psk) &&
	    !memcmp(loaded, psk, sizeof(psk)))
		return true;
	return add_key(type, identity, psk, sizeof(psk), ring) >= 0;
}

/* @about is "TYPE;UID;GID;PERMISSIONS;DESCRIPTION". */
static int drop_if_old(key_serial_t ring, key_serial_t entry, char *about, int len, void *arg)
{
	const struct dstb_key *key = arg;
	char name[DST_WIRE_KEY_NAME];
	uint32_t id;

	if (len >= 0 && sscanf(about, "%*[^;];%*d;%*d;%*x;dst:%31[^:]:%x", name, &id) == 2 &&
	    !strcmp(name, key->name) && !dstb_key_secret(key, id))
		keyctl_unlink(entry, ring);
	return 0;
}

/* Makes the keyring match the secrets of a key. A kernel without that keyring has no TLS. */
const char *keyring_update(const struct dstb_key *key)
{
	static key_serial_t ring;
	uint32_t i;

	ring = ring ?: open_keyring();
	if (ring < 0)
		return NULL;
	recursive_key_scan(ring, drop_if_old, (void *)key);
	for (i = 0; i < key->nr; i++)
		if (!put_psk(ring, "psk", key->name, &key->secrets[i]) ||
		    !put_psk(ring, "user", key->name, &key->secrets[i]))
			return textf("TLS can't use the key %s: %s", key->name, strerror(errno));
	return NULL;
}
