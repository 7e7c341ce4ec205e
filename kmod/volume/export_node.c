// SPDX-License-Identifier: GPL-2.0
/*
 * Exports a disk that a running volume has open. Its node becomes export:NAME, and stays in
 * service: its requests go straight to the same disk before and after.
 *
 * The disk has one writer at all times (R5). The export shares the volume's exclusive open of the
 * device, so no other program can get in between. And it stays closed to peers until the volume has
 * its session as the writer. From then on, the usual rules fence the volume.
 */
#include <linux/blkdev.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "target/export.h"
#include "volume/volume.h"

struct relocation {
	struct dstb_node *node;
	struct dstb_location to;
};

/* A node that is resumed opens its disk again. */
static bool has_local_disk(const struct dstb_node *node)
{
	return READ_ONCE(node->ep->local.file) || (dstb_life_state(node) == DSTB_LIFE_SUSPENDED &&
						   READ_ONCE(node->ep->at.path[0]) == '/');
}

/* Returns the node whose local disk is @dev. Only the control_lock keeps it. */
static struct dstb_node *find_node(const struct dstb_volume *vol, dev_t dev)
{
	struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(&vol->set, i)); i++)
		if (has_local_disk(node) && READ_ONCE(node->ep->local.dev) == dev)
			break;
	return node;
}

/* Returns the volume that has @dev as a local disk, with a reference and vol->users; or NULL. */
static struct dstb_volume *find_volume(struct net *net, dev_t dev)
{
	struct dstb_volume *vol;
	u64 serial = 0;

	while ((vol = dstb_volume_next(net, serial, NULL))) {
		if (percpu_ref_tryget_live(&vol->users)) {
			if (find_node(vol, dev))
				break;
			percpu_ref_put(&vol->users);
		}
		serial = vol->serial;
		dstb_volume_put(vol);
	}
	return vol;
}

/* The meta_wq reads the location of a node in service without a lock. */
static void relocate_fn(void *arg)
{
	struct relocation *r = arg;

	dstb_relocate(r->node, &r->to);
}

static void commit_fn(void *members)
{
	dstb_locations_update(members);
	dstb_commit(members);
}

static int enter_export(struct relocation *r, struct dstb_export *exp, struct dstb_errmsg *errmsg)
{
	struct dstb_node *node = r->node;
	int err = dstb_link_settle(node, errmsg);
	unsigned int noio;

	if (err)
		return err;
	/* A reconnect needs life->lock, and memory reclaim may wait for that reconnect. */
	noio = memalloc_noio_save();
	mutex_lock(&node->life->lock);
	err = dstb_endpoint_enter_export(node->ep, exp, errmsg);
	if (!err) {
		dstb_meta_call(node->set->meta_wq, relocate_fn, r);
		dstb_export_publish(exp);
	}
	mutex_unlock(&node->life->lock);
	memalloc_noio_restore(noio);
	return err;
}

static int check_relocation(const struct relocation *r, struct dstb_errmsg *errmsg)
{
	const struct dstb_node_set *set = r->node->set;
	const struct dstb_node *other;
	u32 i;

	if (dstb_life_state(r->node) == DSTB_LIFE_SUSPENDED)
		return dstb_error(errmsg, -EBUSY,
				  "this disk is node %u of volume '%s', which is suspended. Resume or remove it first",
				  r->node->number, set->client.name);
	guard(rcu)();
	for (i = 0; (other = dstb_nodes_at(set, i)); i++)
		if (!strncmp(other->ep->at.path, r->to.path, sizeof(r->to.path)))
			return dstb_error(errmsg, -EEXIST,
					  "node %u of volume '%s' is %s. Choose another name",
					  other->number, set->client.name, r->to.path);
	return 0;
}

static int export_node(struct dstb_volume *vol, dev_t dev, const struct dstb_export_config *cfg,
		       struct dstb_errmsg *errmsg)
{
	struct relocation *r __free(kfree) = kzalloc(sizeof(*r), GFP_KERNEL);
	struct dstb_export *exp;
	int err;

	if (!r)
		return -ENOMEM;
	r->node = find_node(vol, dev);
	if (!r->node)
		return dstb_error(errmsg, -EAGAIN, "volume '%s' has just closed %s. Try again",
				  vol->set.client.name, cfg->path);
	scnprintf(r->to.path, sizeof(r->to.path), DSTB_PATH_EXPORT "%s", cfg->name);
	r->to.dev = dev;
	err = check_relocation(r, errmsg);
	if (err)
		return err;
	exp = dstb_export_prepare(vol->set.client.net, cfg, r->node->ep->local.holder, errmsg);
	if (IS_ERR(exp))
		return PTR_ERR(exp);
	err = enter_export(r, exp, errmsg);
	if (err)
		dstb_export_cancel(exp);
	else
		dstb_meta_call(vol->set.meta_wq, commit_fn, &vol->members);
	return err;
}

/**
 * dstb_export_disk() - export a block device, which may be a local disk of a running volume
 * @net:	network namespace of the export, and of that volume
 * @cfg:	the settings, which are copied
 * @errmsg:	gets the error message
 *
 * A read-only or shared export does not own its disk, so it leaves the volume as it is.
 *
 * Context: process, may sleep.
 * Return: 0; or a negative errno, and nothing has changed.
 */
int dstb_export_disk(struct net *net, const struct dstb_export_config *cfg,
		     struct dstb_errmsg *errmsg)
{
	struct dstb_volume *vol = NULL;
	struct dstb_export *exp;
	dev_t dev;
	int err;

	if (!cfg->read_only && !cfg->shared && cfg->path[0] == '/' && !lookup_bdev(cfg->path, &dev))
		vol = find_volume(net, dev);
	if (!vol) {
		exp = dstb_export_prepare(net, cfg, NULL, errmsg);
		if (!IS_ERR(exp))
			dstb_export_publish(exp);
		return PTR_ERR_OR_ZERO(exp);
	}
	err = dstb_volume_lock(vol, errmsg);
	if (!err) {
		err = export_node(vol, dev, cfg, errmsg);
		dstb_volume_unlock(vol);
	}
	percpu_ref_put(&vol->users);
	dstb_volume_put(vol);
	return err;
}
