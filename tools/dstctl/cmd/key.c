// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl key ...: pre-shared keys for TLS. kmod/net/tlshd.c says how they are stored in the
 * kernel's keyring.
 */
#include <errno.h>
#include <fcntl.h>
#include <keyutils.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "common/key_file.h"
#include "disk/disk.h"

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
	errno = ENOKEY;
	return ring;
}

/* Returns the keyring, or -1. Only a process that has linked it may read and remove its keys. */
static key_serial_t open_keyring(void)
{
	key_serial_t ring;

	if (!path_exists("/sys/module/nvme_keyring") && system("/sbin/modprobe -q nvme-keyring")) {
		errno = ENOKEY;
		return -1;
	}
	ring = find_keyring();
	return ring < 0 || keyctl_link(ring, KEY_SPEC_PROCESS_KEYRING) ? -1 : ring;
}

/* A key that has changed is revoked, so the target ends the connections that use it. */
static bool put_key(key_serial_t ring, const char *type, const char *name, const uint8_t *key)
{
	char description[PATH_MAX], loaded[KEY_BYTES];
	key_serial_t old;

	snprintf(description, sizeof(description), "dst:%s:", name);
	old = (key_serial_t)keyctl_search(ring, type, description, 0);
	if (old >= 0 && keyctl_read(old, loaded, sizeof(loaded)) == KEY_BYTES &&
	    !memcmp(loaded, key, KEY_BYTES))
		return true;
	if (old >= 0 && (keyctl_revoke(old) || keyctl_unlink(old, ring)))
		return false;
	return add_key(type, description, key, KEY_BYTES, ring) >= 0;
}

/* Revokes a key of DST whose file is gone. @about is "TYPE;UID;GID;PERMISSIONS;DESCRIPTION". */
static int drop_if_removed(key_serial_t ring, key_serial_t key, char *about, int len, void *status)
{
	char name[DST_KEY_NAME_MAX + 1], path[64];

	if (len < 0 || sscanf(about, "%*[^;];%*d;%*d;%*x;dst:%31[^:]:", name) != 1)
		return 0;
	snprintf(path, sizeof(path), KEY_FOLDER "/%s", name);
	if (!path_exists(path) && (keyctl_revoke(key) || keyctl_unlink(key, ring)))
		*(int *)status = refuse("can't revoke the key %s: %s", name, strerror(errno));
	return 0;
}

/* @loaded gets the name, and 16 bits of a checksum to compare the key with another machine's. */
static int load_key(key_serial_t ring, const char *name, json_t *loaded)
{
	uint8_t key[KEY_BYTES] = { 0 };
	char error[512];

	if (!read_key(KEY_FOLDER, name, key, error, sizeof(error)))
		return refuse("%s", error);
	if (!put_key(ring, "psk", name, key) || !put_key(ring, "user", name, key))
		return refuse("can't load the key %s: %s", name, strerror(errno));
	json_array_append_new(loaded,
			      json_pack("{s:s, s:o}", "name", name, "checksum",
					json_sprintf("%04x", crc32c(0, key, KEY_BYTES) >> 16)));
	return 0;
}

/*
 * Makes the keyring match the files. Appends each key to the array @loaded, which may be NULL.
 * Returns an exit status.
 */
int load_keys(json_t *loaded)
{
	struct dirent **entries = NULL;
	int status = 0, nr, i;
	key_serial_t ring;

	if (!path_exists(KEY_FOLDER) && !path_exists("/sys/module/nvme_keyring"))
		return 0;
	ring = open_keyring();
	if (ring < 0)
		return refuse("can't use the keyring of the module nvme-keyring: %s",
			      strerror(errno));
	nr = scan_keys(KEY_FOLDER, &entries);
	if (nr < 0)
		return refuse("can't read %s: %s", KEY_FOLDER, strerror(errno));
	for (i = 0; i < nr; i++) {
		status |= load_key(ring, entries[i]->d_name, loaded);
		free(entries[i]);
	}
	free(entries);
	recursive_key_scan(ring, drop_if_removed, &status);
	return status;
}

int key_load(struct context *ctx)
{
	json_t *loaded = json_array(), *key;
	int status = load_keys(loaded);
	size_t i;

	if (ctx->json)
		return print_json(loaded) | status;
	for (i = 0; (key = json_array_get(loaded, i)); i++)
		printf(KEY_FOLDER "/%s is loaded, checksum %s\n", json_text(key, "name"),
		       json_text(key, "checksum"));
	if (!i && !status)
		puts("there are no keys in " KEY_FOLDER);
	json_decref(loaded);
	return status;
}

int key_create(struct context *ctx)
{
	char path[64], text[2 * KEY_BYTES + 1];
	uint8_t key[KEY_BYTES];
	int fd, i, status = 0;

	if (!is_key_name(ctx->args[0]))
		return usage_error(ctx, "a key's name has up to 31 letters, digits and '_.-'");
	if (getentropy(key, sizeof(key)))
		return refuse("can't get random numbers: %s", strerror(errno));
	for (i = 0; i < KEY_BYTES; i++)
		sprintf(text + 2 * i, "%02x", key[i]);
	mkdir("/etc/dst", 0755);
	mkdir(KEY_FOLDER, 0700);
	snprintf(path, sizeof(path), KEY_FOLDER "/%s", ctx->args[0]);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return refuse("can't create %s: %s", path, strerror(errno));
	if (dprintf(fd, "%s\n", text) < 0 || fsync(fd)) {
		status = refuse("can't write %s: %s", path, strerror(errno));
		unlink(path);
	}
	close(fd);
	return status ? status : key_load(ctx);
}
