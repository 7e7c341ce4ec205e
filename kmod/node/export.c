// SPDX-License-Identifier: GPL-2.0
/*
 * Nodes that are exports of this kernel. I/O goes straight to the disk, but the export decides
 * which writer owns it. This lets a machine use a disk that it also exports to its partner.
 */
#include <linux/blkdev.h>

#include "node/node.h"
#include "target/target.h"

static const char *export_name(const struct dstb_node *node)
{
	return dstb_node_export(&node->config);
}

/* Runs under dstb_target_lock. The export waits until the worker of the node has closed it. */
static void leave(void *arg, u32 status, const char *why)
{
	struct dstb_node *node = arg;

	if (status == DST_WIRE_ESUSPENDED) {
		node->set->ops->session.suspending(node);
		return;
	}
	WRITE_ONCE(node->local.ended, true);
	node->set->ops->session.lost(node, status, dstb_queue_bye_reason(status));
}

static void release_session(void *attached)
{
	dstb_export_detach(attached);
}

static void export_close(struct dstb_node *node)
{
	struct dstb_local_session *attached = node->local.attached;

	if (!attached)
		return;
	dstb_node_bdev_drain(node);
	WRITE_ONCE(node->local.attached, NULL);
	dstb_export_leave(attached, READ_ONCE(node->set->client.bye_flags));
	dstb_tracker_close(xchg(&node->local.tracker, NULL), release_session, attached);
}

/* The second session of a volume would take the place of the first. */
static bool same_twice(const struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	const struct dstb_node *other;
	bool twice = false;
	u32 i;

	rcu_read_lock();
	for (i = 0; !twice && (other = dstb_nodes_at(node->set, i)); i++) {
		twice = other != node && READ_ONCE(other->local.attached) &&
			!strcmp(other->config.path, node->config.path);
		if (twice)
			dstb_set_error_msg(errmsg, "nodes %u and %u are the same export, '%s'",
					   min(other->number, node->number),
					   max(other->number, node->number),
					   export_name(node));
	}
	rcu_read_unlock();
	return twice;
}

static int export_open(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	const struct dstb_node_set *set = node->set;
	struct dstb_local_session *attached;

	if (same_twice(node, errmsg))
		return -EEXIST;
	WRITE_ONCE(node->local.ended, false);
	attached = dstb_export_attach(&set->client, export_name(node), dstb_node_role(node),
				      dstb_node_hello_flags(node), leave, node, errmsg);
	if (IS_ERR(attached))
		return PTR_ERR(attached);
	smp_store_release(&node->local.attached, attached); /* pairs with export_report() */
	node->disk.target.has_rival = attached->sess.grant.has_rival;
	node->local.bdev = attached->sess.export->bdev; /* open as long as the session lasts */
	dstb_node_bdev_track(node);
	dstb_device_link(node->set->device, &node->local.link, node->local.bdev);
	dstb_node_bdev_limits(node);
	return 0;
}

static u32 export_connections(const struct dstb_node *node)
{
	return READ_ONCE(node->local.attached) && !READ_ONCE(node->local.ended);
}

static void export_report(const struct dstb_node *node, bool ask, struct dstb_report *report)
{
	/* Pairs with export_open() */
	const struct dstb_local_session *attached = smp_load_acquire(&node->local.attached);

	if (!attached || READ_ONCE(node->local.ended))
		return;
	report->time = jiffies ?: 1;
	report->silence_ms = dstb_arbiter_silence(attached->sess.grant.arbiter);
	report->standbys = atomic_read(&attached->sess.grant.arbiter->standbys);
	report->notes = dstb_arbiter_notes(attached->sess.grant.arbiter);
}

static u64 export_instance(const struct dstb_node *node)
{
	const struct dstb_local_session *attached = node->local.attached;

	if (!attached)
		return 0;
	guard(mutex)(&dstb_target_lock);
	return dstb_disk_instance(attached->sess.export->bdev, attached->sess.export->instance);
}

const struct dstb_node_ops dstb_node_export_ops = {
	.open = export_open,
	.reopen = dstb_node_bdev_reopen,
	.start = dstb_node_bdev_start,
	.oldest = dstb_node_bdev_oldest,
	.close = export_close,
	.connections = export_connections,
	.report = export_report,
	.instance = export_instance,
};
