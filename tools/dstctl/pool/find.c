// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the disks of a pool among those of the host, and lets the host's LVM find them.
 *
 * The name of a group says little: the disk of a guest may have a group with the same name. So a
 * known pool is found by its id, and a new one only among the disks that the host's LVM uses.
 */
#include <string.h>

#include "pool/pool.h"

#define NO_VOLUMES \
	"devices/global_filter=[\"r|^/dev/dst[0-9]|\",\"r|dst[+]|\",\"r|/dst-opaque/|\"]"
#define AMBIGUOUS \
	"two volume groups have a thin pool %s. See 'pvs -o +vg_uuid', and hide the wrong disk with global_filter in lvm.conf"

/* Returns NO_VOLUMES, with the patterns of the host's own global_filter at its end. */
static const char *host_filter(void)
{
	const char *line = lvm_ask(WORDS("lvmconfig", "devices/global_filter")) ?: "";
	const char *first = strchr(line, '"'), *last = strrchr(line, '"');

	if (!first)
		return NO_VOLUMES;
	return textf("%.*s,%.*s]", (int)strlen(NO_VOLUMES) - 1, NO_VOLUMES, (int)(last + 1 - first),
		     first);
}

static json_t *scan(const char *kind, const char *fields, bool hidden_too)
{
	const char *error;

	if (!hidden_too)
		return lvm_rows(kind, WORDS("-o", fields), host_filter(), &error);
	return lvm_rows(kind, WORDS("-o", fields, "--foreign", "--devicesfile", ""),
			NO_VOLUMES " devices/filter=[\"a|.*|\"]", &error);
}

static bool search(struct pool *pool, bool hidden_too)
{
	const json_t *rows = scan("lv", "vg_name,vg_uuid,lv_name,lv_uuid,segtype", hidden_too);
	json_t *disks = kept(json_array()), *row;
	const char *group = NULL;
	size_t i;

	json_array_foreach(rows, i, row) {
		if (!is_thin_pool_of(pool, row) || (group && json_is(row, "vg_uuid", group)))
			continue;
		if (group) {
			pool->error = textf(AMBIGUOUS, pool_name(pool));
			return false;
		}
		group = json_text(row, "vg_uuid");
	}
	rows = group ? scan("pv", "pv_name,vg_uuid", hidden_too) : NULL;
	json_array_foreach(rows, i, row)
		if (json_is(row, "vg_uuid", group) && is_block(json_text(row, "pv_name")))
			json_array_append(disks, json_object_get(row, "pv_name"));
	return json_array_size(disks) && !json_object_set(pool->config, "disks", disks);
}

/*
 * Searches for the disks of the pool. Returns true if there are any. A person may have given
 * "pool create" a disk that the host hides from LVM, so such disks are the last place to look.
 */
bool lvm_find_disks(struct pool *pool)
{
	struct pool found = { .config = pool->config };

	if (search(&found, false) && pool_read(&found))
		return true;
	if (*json_text(pool->config, "id") && search(&found, true))
		return true;
	pool->error = found.error ?: pool->error;
	return false;
}

/* Returns true if the output of lvmdevices has the disk of a row. */
static bool is_listed(const char *list, const json_t *disk)
{
	return strstr(list ?: "",
		      textf("PVID=%s", join(split(json_text(disk, "pv_uuid"), "-"), "")));
}

static void edit_devices_file(const char *option, const char *disk)
{
	if (!lvm_ask(WORDS("lvmdevices", "--yes", option, disk)))
		warn("warning: LVM's devices file is out of date. Run 'lvm lvmdevices %s %s'",
		     option, disk);
}

/*
 * Adds the disks of the pool to LVM's devices file, if the host uses one. Without a file, the list
 * fails. A new file must not be made, because it would hide all other disks of the host.
 */
void lvm_register_disks(const struct pool *pool)
{
	const char *list = lvm_ask(WORDS("lvmdevices"));
	struct pool view = *pool;
	const json_t *disks = list ? pool_disks(&view) : NULL, *disk;
	size_t i;

	json_array_foreach(disks, i, disk)
		if (!is_listed(list, disk) && is_block(json_text(disk, "pv_name")))
			edit_devices_file("--adddev", json_text(disk, "pv_name"));
}

/* Takes a disk that has left the group out of the devices file. @disk: a row with "pv_uuid". */
void lvm_unregister_disk(const json_t *disk)
{
	if (is_listed(lvm_ask(WORDS("lvmdevices")) ?: "", disk))
		edit_devices_file("--delpvid", json_text(disk, "pv_uuid"));
}
