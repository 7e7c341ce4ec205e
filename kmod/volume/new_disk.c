// SPDX-License-Identifier: GPL-2.0
/*
 * Checks a disk that is about to join a running volume. It must not be a member already, and it
 * must be blank unless the operator lets DST overwrite it.
 */
#include "target/export.h"
#include "volume/inspect.h"

/*
 * Refuses the disk of another member that is given under a different name. Opening it succeeds if
 * that member is suspended or outdated, so only the superblock reveals it. Only with @overwrite
 * may a node get its own disk again, or one of a later release.
 */
static int check_not_member(struct dstb_node *node, bool overwrite, struct dstb_errmsg *errmsg)
{
	struct dstb_super *theirs __free(kvfree) = kvzalloc(sizeof(*theirs), GFP_NOIO);
	const struct dstb_super *ours = dstb_members_of(node->set)->super;
	enum dstb_disk_state state;
	const char *why;
	int err;
	u32 i;

	err = theirs ? dstb_super_read(node->ep, theirs, &state, &why) : -ENOMEM;
	/* An unreadable superblock is useless to a member, and overwriting may repair it. */
	if (err == -EIO || err == -ENODATA)
		return 0;
	if (err)
		return dstb_error(errmsg, err, "the new disk can't be read: %s",
				  dstb_strerror(err));
	if (state == DSTB_DISK_NEWER && !overwrite)
		return dstb_refuse_newer("the new disk", theirs, errmsg);
	for (i = 0; dstb_disk_has_head(state) && i < node->set->nr_nodes; i++)
		if ((node->set->nodes[i] != node || !overwrite) &&
		    !memcmp(theirs->node, ours->nodes[i].uuid, sizeof(theirs->node)))
			return dstb_error(errmsg, -EEXIST,
					  "the disk is already node %u of the volume",
					  ours->nodes[i].number);
	return 0;
}

/* Checks the open disk of 'node add' or 'node replace'. No worker may use it meanwhile. */
int dstb_check_new_disk(struct dstb_node *node, bool overwrite, struct dstb_errmsg *errmsg)
{
	u32 release = dstb_endpoint_release(node->ep);
	struct dstb_release_text text;
	int err, known;
	u64 sector;

	if (node->ep->disk.lim.logical_block_size > DSTB_MAX_BLOCK)
		return dstb_error(errmsg, -EMEDIUMTYPE,
				  "the new disk has blocks of %u bytes, the maximum is %u",
				  node->ep->disk.lim.logical_block_size, DSTB_MAX_BLOCK);
	if (dstb_release_lacks(release, dstb_members_of(node->set)->super->format))
		return dstb_error(errmsg, -ENOEXEC,
				  "the machine of the new disk runs DST %s, which is older than the format of the volume. Upgrade it first",
				  dstb_release_text(release, &text));
	if (overwrite)
		return check_not_member(node, true, errmsg);
	err = dstb_super_check_blank(node->ep, &sector);
	known = err && err != -ENOLINK ? check_not_member(node, false, errmsg) : 0;
	if (known == -EEXIST || known == -ENOEXEC)
		return known;
	if (err == -EEXIST)
		return dstb_advise(errmsg, err, DST_ADVICE_NOT_BLANK,
				   "the new disk is not blank (sector %llu)", sector);
	if (err == -ENOLINK)
		return dstb_error(errmsg, err, "the new disk does not answer");
	if (err && err != -ENOMEM)
		dstb_advise(errmsg, 0, DST_ADVICE_NOT_BLANK,
			    "the new disk can't be read (%s)", dstb_strerror(err));
	return err;
}

/* Gets the instance number of the export at @to, or 0 for a disk that is not exported. */
static int find_instance(struct dstb_node_set *set, const struct dstb_location *to,
			 u64 *instance, struct dstb_errmsg *errmsg)
{
	struct dst_wire_welcome welcome;
	int err;

	*instance = 0;
	if (to->path[0]) {
		if (dstb_location_export(to))
			*instance =
				dstb_export_instance_of(set->client.net, dstb_location_export(to));
		return 0;
	}
	err = dstb_addr_check(&to->addr, errmsg) ?:
		dstb_endpoints_probe(&set->endpoints, to, &welcome, errmsg);
	if (!err)
		*instance = le64_to_cpu(welcome.instance);
	return err;
}

/*
 * Refuses the export of another node under a different address. Connecting to it would end that
 * node's session before the superblock could be read.
 */
static int check_export(struct dstb_node_set *set, const struct dstb_node *node,
			const struct dstb_location *to, struct dstb_errmsg *errmsg)
{
	u64 instance;
	int err;
	u32 i;

	err = find_instance(set, to, &instance, errmsg);
	for (i = 0; !err && instance && i < set->nr_nodes; i++) {
		const struct dstb_node *other = set->nodes[i];
		const char *name = dstb_location_export(&other->ep->at);

		/* Compare the name too: other implementations may not use random numbers. */
		if (other == node || READ_ONCE(other->ep->disk.instance) != instance || !name ||
		    strcmp(name, dstb_location_export(to)))
			continue;
		err = dstb_error(errmsg, -EEXIST, "the export is already node %u of the volume",
				 other->number);
	}
	return err;
}

/*
 * Returns -EEXIST if a node other than @node (may be NULL) already uses the disk at @to. Probes the
 * target, which may take seconds or fail. The caller holds the control_lock.
 */
int dstb_check_location(struct dstb_volume *vol, const struct dstb_node *node,
			const struct dstb_location *to, struct dstb_errmsg *errmsg)
{
	u32 i;

	for (i = 0; i < vol->set.nr_nodes; i++) {
		const struct dstb_location *other = &vol->set.nodes[i]->ep->at;

		if (vol->set.nodes[i] == node || strcmp(other->path, to->path) ||
		    (!to->path[0] && (!dstb_addr_equal(&other->addr, &to->addr) ||
				      strcmp(other->export, to->export))))
			continue;
		return dstb_error(errmsg, -EEXIST, "the disk is already node %u of the volume",
				  vol->set.nodes[i]->number);
	}
	return check_export(&vol->set, node, to, errmsg);
}
