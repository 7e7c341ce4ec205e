// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the nodes of a volume among the unused block devices of this machine.
 */
#include <stdlib.h>
#include <string.h>

#include "disk/disk.h"

static int by_index(const void *a, const void *b)
{
	const struct found *x = a, *y = b;

	return (x->super->index > y->super->index) - (x->super->index < y->super->index);
}

/* Returns the newest superblock. Its list of nodes is up to date. */
const struct dstb_super *newest_super(const struct scan *scan)
{
	const struct dstb_super *best = scan->found[0].super;
	size_t i;

	for (i = 1; i < scan->nr; i++)
		if (dstb_gen_before(best->label.record.gen, scan->found[i].super->label.record.gen))
			best = scan->found[i].super;
	return best;
}

/* Returns true if the superblock lists the node. */
bool has_node(const struct dstb_super *super, const uint8_t node[16])
{
	uint32_t i;

	for (i = 0; i < super->label.record.nr; i++)
		if (!memcmp(super->nodes[i].uuid, node, 16))
			return true;
	return false;
}

/* Removes disks that were replaced: the newest superblock does not list them. */
static void drop_foreign_nodes(struct scan *scan)
{
	const struct dstb_super *best = newest_super(scan);
	size_t i, nr = 0;

	for (i = 0; i < scan->nr; i++) {
		if (scan->found[i].super == best || has_node(best, scan->found[i].super->node)) {
			scan->found[nr++] = scan->found[i];
		} else {
			free(scan->found[i].path);
			free(scan->found[i].super);
		}
	}
	scan->nr = nr;
}

static int check_pair(const char *volume, const struct found *a, const struct found *b)
{
	char uuid[37], other[37];

	if (memcmp(a->super->volume, b->super->volume, 16))
		return refuse("two volumes have the name %s, %s and %s: give the uuid", volume,
			      uuid_text(a->super->volume, uuid),
			      uuid_text(b->super->volume, other));
	if (!memcmp(a->super->node, b->super->node, 16))
		return refuse("%s and %s are copies of one node: name the disks instead of --scan",
			      a->path, b->path);
	return 0;
}

static int check_scan(const char *volume, const struct scan *scan)
{
	int status = 0;
	size_t i, j;

	for (i = 1; i < scan->nr; i++)
		for (j = 0; j < i && !status; j++)
			status = check_pair(volume, &scan->found[j], &scan->found[i]);
	return status;
}

/* Like inventory_pick(), with a new and complete inventory. */
int scan_all(const char *volume, struct scan *scan)
{
	json_t *config = load_json(CONFIG_FILE);
	struct inventory inventory = { .config = config };
	int status = inventory_update(&inventory), left;

	memset(scan, 0, sizeof(*scan));
	while (!status && (left = inventory_check(&inventory)) >= 0)
		children_wait(left);
	if (!status)
		status = inventory_pick(&inventory, volume, scan);
	inventory_free(&inventory);
	json_decref(config);
	return status;
}

/*
 * Sorts the nodes by index, and removes disks that are no longer nodes. Prints an error if the name
 * belongs to two volumes, or if two disks are copies of one node.
 */
int scan_sort(const char *volume, struct scan *scan)
{
	int status;

	if (!scan->nr)
		return 0;
	qsort(scan->found, scan->nr, sizeof(*scan->found), by_index);
	status = check_scan(volume, scan);
	if (!status)
		drop_foreign_nodes(scan);
	return status;
}

int scan_for(const char *volume, struct scan *scan)
{
	int status = scan_all(volume, scan);

	return status ? status : scan_sort(volume, scan);
}

void scan_free(struct scan *scan)
{
	size_t i;

	for (i = 0; i < scan->nr; i++) {
		free(scan->found[i].path);
		free(scan->found[i].super);
	}
	free(scan->found);
	memset(scan, 0, sizeof(*scan));
}
