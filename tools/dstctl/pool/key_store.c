// SPDX-License-Identifier: GPL-2.0
/*
 * The keys of this machine. Their files are the record, and the module has what was last loaded.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pool/keys.h"

const char *key_path(const char *name)
{
	return textf(KEY_FOLDER "/%s", name);
}

/* Returns a secret as a line of its file. */
const char *secret_text(const struct dstb_secret *secret)
{
	char text[2 * DST_WIRE_SECRET + 1];
	size_t i;

	for (i = 0; i < DST_WIRE_SECRET; i++)
		sprintf(text + 2 * i, "%02x", secret->bytes[i]);
	return textf("%s", text);
}

const char *secret_checksum(const struct dstb_secret *secret)
{
	return textf("%08x", secret->id);
}

struct dstb_secret random_secret(void)
{
	uint8_t bytes[DST_WIRE_SECRET];
	struct dstb_secret secret;

	if (getentropy(bytes, sizeof(bytes)))
		exit(refuse("can't get random numbers: %s", strerror(errno)));
	dstb_secret_init(&secret, bytes);
	return secret;
}

/* Returns NULL, or why the file of a key must not be replaced: it may have the last good secret. */
const char *why_key_stays(const char *name)
{
	struct file_error error;
	struct dstb_key key;

	read_secrets(key_path(name), &key, &error);
	return must_keep(&error) ? textf("%s. %s", error.text, key_advice(&error)) : NULL;
}

/* Writes the file of a key, as a whole and durably. */
const char *key_write(const struct dstb_key *key, bool replace)
{
	const char *path = key_path(key->name), *error = why_key_stays(key->name);
	char temporary[] = KEY_FOLDER "/.XXXXXX";
	uint32_t i = 0;
	int fd;

	if (error)
		return error;
	mkdir("/etc/dst", 0755);
	mkdir(KEY_FOLDER, 0700);
	fd = mkostemp(temporary, O_CLOEXEC);
	if (fd < 0)
		return textf("can't create %s: %s", path, strerror(errno));
	while (i < key->nr && dprintf(fd, "%s\n", secret_text(&key->secrets[i])) > 0)
		i++;
	if (i < key->nr || fsync(fd) || (replace ? rename : link)(temporary, path) ||
	    sync_folder(KEY_FOLDER) || sync_folder("/etc/dst"))
		error = textf("can't create %s: %s", path, strerror(errno));
	unlink(temporary);
	close(fd);
	return error;
}

/* Makes the file of a key with a random secret. */
const char *key_generate(const char *name, bool replace)
{
	struct dstb_key key = { .nr = 1, .secrets = { random_secret() } };

	snprintf(key.name, sizeof(key.name), "%s", name);
	return key_write(&key, replace);
}

/* A container can damage the keyring. That must not stop the volumes without TLS. */
static const char *load_key(const struct context *ctx, const struct dstb_key *key)
{
	uint8_t secrets[DSTB_MAX_SECRETS][DST_WIRE_SECRET];
	const char *warning = keyring_update(key);
	uint32_t i;

	if (warning)
		warn("warning: %s", warning);
	for (i = 0; i < key->nr; i++)
		memcpy(secrets[i], key->secrets[i].bytes, DST_WIRE_SECRET);
	if (dst_key__set(ctx->dst, key->name, secrets, key->nr))
		return textf("can't load the key %s: %s", key->name, error_text(ctx));
	return NULL;
}

/* Reads a file into @key, and loads it. After an error, the module keeps what it had. */
const char *key_activate(const struct context *ctx, const char *name, struct dstb_key *key)
{
	int lock = lock_file("keys", true);
	char why[MESSAGE_SIZE];
	const char *error = read_key(KEY_FOLDER, name, key, why, sizeof(why)) ? load_key(ctx, key) :
										textf("%s", why);

	if (lock >= 0)
		close(lock);
	return error;
}

/* Takes a key out of the module if its file is gone. */
const char *key_revoke_if_removed(const struct context *ctx, const char *name)
{
	int lock = lock_file("keys", true);
	struct dstb_key key = { 0 };
	const char *error;

	snprintf(key.name, sizeof(key.name), "%s", name);
	error = path_exists(key_path(name)) ? NULL : load_key(ctx, &key);
	if (lock >= 0)
		close(lock);
	return error;
}
