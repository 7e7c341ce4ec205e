// SPDX-License-Identifier: GPL-2.0
/*
 * Endpoints that are exports of this kernel. I/O goes straight to the disk, but the export decides
 * which writer owns it. This lets a machine use a disk that it also exports to its partner.
 */
#include <linux/blkdev.h>

#include "endpoint/endpoint.h"
#include "target/target.h"

/* Keeps ping() from running after the end of its session, which would count a standby for ever. */
static DEFINE_SPINLOCK(ping_lock);

static const char *export_name(const struct dstb_endpoint *ep)
{
	return ep->at.path + strlen(DSTB_PATH_EXPORT);
}

/* Runs under dstb_target_lock. The export waits until the owner has closed the endpoint. */
static void leave(void *arg, u32 status, const char *why)
{
	struct dstb_endpoint *ep = arg;

	if (status == DST_WIRE_ESUSPENDED) {
		ep->group->ops->session.suspending(ep);
		return;
	}
	WRITE_ONCE(ep->local.ended, true);
	ep->group->ops->session.lost(ep, status, dstb_queue_bye_reason(status));
}

static void release_session(void *attached)
{
	dstb_export_detach(attached);
}

static void export_close(struct dstb_endpoint *ep)
{
	struct dstb_local_session *attached = ep->local.attached;

	if (!attached)
		return;
	dstb_bdev_drain(ep);
	ep->local.holes = NULL;
	WRITE_ONCE(ep->local.recent, NULL);
	scoped_guard(spinlock_irq, &ping_lock)
		WRITE_ONCE(ep->local.attached, NULL);
	dstb_export_leave(attached, READ_ONCE(ep->group->client->bye_flags));
	dstb_tracker_close(xchg(&ep->local.tracker, NULL), release_session, attached);
}

/* The second session of a volume would take the place of the first. */
static bool check_duplicate(const struct dstb_endpoint *ep, struct dstb_errmsg *errmsg)
{
	const struct dstb_endpoint *other;

	guard(mutex)(&ep->group->lock);
	list_for_each_entry(other, &ep->group->all, list) {
		if (other == ep || !READ_ONCE(other->local.attached) ||
		    strcmp(other->at.path, ep->at.path))
			continue;
		dstb_set_error_msg(errmsg, "nodes %u and %u are the same export, '%s'",
				   min(other->number, ep->number), max(other->number, ep->number),
				   export_name(ep));
		return true;
	}
	return false;
}

static int attach(struct dstb_endpoint *ep, struct dstb_export *exp, struct dstb_errmsg *errmsg)
{
	struct dstb_local_session *attached;

	WRITE_ONCE(ep->local.ended, false);
	attached = dstb_export_attach(ep->group->client, exp, dstb_endpoint_role(ep),
				      dstb_endpoint_hello_flags(ep), leave, ep, errmsg);
	if (IS_ERR(attached))
		return PTR_ERR(attached);
	ep->local.holes = exp->holes;
	WRITE_ONCE(ep->local.recent, exp->recent);
	smp_store_release(&ep->local.attached, attached); /* pairs with export_report() */
	ep->disk.target.has_rival = attached->sess.grant.has_rival;
	return 0;
}

/**
 * dstb_endpoint_enter_export() - make a local disk the writer of its new export, while legs go on
 * @ep:		the disk. Its owner keeps it from being opened or closed, and then relocates it
 * @exp:	the export, which is only prepared
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep.
 * Return: 0; or a negative errno, and nothing has changed.
 */
int dstb_endpoint_enter_export(struct dstb_endpoint *ep, struct dstb_export *exp,
			       struct dstb_errmsg *errmsg)
{
	int err;

	if (ep->local.bdev != exp->bdev)
		return dstb_error(errmsg, -EAGAIN, "node %u has just lost its disk. Try again",
				  ep->number);
	err = attach(ep, exp, errmsg);
	if (err)
		return err;
	/*
	 * The export has a new instance number, but the disk has not restarted. Adjust the known
	 * number, so that only a loss of the cache that is not noticed yet still shows.
	 */
	if (ep->disk.instance)
		WRITE_ONCE(ep->disk.instance,
			   ep->disk.instance - exp->bdev->bd_disk->diskseq + exp->instance);
	bdev_fput(xchg(&ep->local.file, NULL));
	return 0;
}

static int export_open(struct dstb_endpoint *ep, struct dstb_errmsg *errmsg)
{
	const struct dstb_endpoints *group = ep->group;
	struct dstb_export *exp;
	int err;

	if (check_duplicate(ep, errmsg))
		return -EEXIST;
	exp = dstb_export_get(group->client->net, export_name(ep));
	if (!exp)
		return dstb_error(errmsg, -ENOENT, "no export named '%s' here", export_name(ep));
	err = attach(ep, exp, errmsg);
	dstb_export_put(exp);
	if (err)
		return err;
	ep->local.bdev = ep->local.attached->sess.export->bdev; /* open as long as the session */
	dstb_bdev_track(ep);
	dstb_device_link(ep->group->device, &ep->local.link, ep->local.bdev);
	dstb_bdev_limits(ep, ep->local.attached->sess.export->arb.config.provisioning);
	return 0;
}

static u32 export_connections(const struct dstb_endpoint *ep)
{
	return READ_ONCE(ep->local.attached) && !READ_ONCE(ep->local.ended);
}

/* Tells the export what a remote one learns from a PING: whether this machine could take over. */
static void ping(const struct dstb_endpoint *ep)
{
	const struct dstb_client *client = ep->group->client;
	struct dstb_local_session *attached;
	struct dstb_wire_msg msg = {};

	guard(spinlock_irqsave)(&ping_lock);
	attached = smp_load_acquire(&ep->local.attached); /* pairs with attach() */
	msg.flags = READ_ONCE(client->ping_flags);
	msg.sector = READ_ONCE(client->notes);
	if (attached)
		dstb_grant_ping(&attached->sess.grant, &msg);
}

static void export_report(const struct dstb_endpoint *ep, bool ask, struct dstb_report *report)
{
	/* Pairs with export_open() */
	const struct dstb_local_session *attached = smp_load_acquire(&ep->local.attached);

	if (ask)
		ping(ep);
	if (!attached || READ_ONCE(ep->local.ended))
		return;
	report->time = jiffies ?: 1;
	report->silence_ms = dstb_arbiter_silence(attached->sess.grant.arbiter);
	report->standbys = atomic_read(&attached->sess.grant.arbiter->standbys);
	report->oldest = READ_ONCE(attached->sess.grant.arbiter->oldest_standby);
	report->notes = dstb_arbiter_notes(attached->sess.grant.arbiter);
}

static u64 export_instance(const struct dstb_endpoint *ep)
{
	const struct dstb_local_session *attached = ep->local.attached;

	if (!attached)
		return 0;
	guard(mutex)(&dstb_target_lock);
	return dstb_disk_instance(attached->sess.export->bdev, attached->sess.export->instance);
}

const struct dstb_endpoint_ops dstb_endpoint_export_ops = {
	.open = export_open,
	.reopen = dstb_bdev_reopen,
	.start = dstb_bdev_start,
	.abort = dstb_bdev_abort,
	.oldest = dstb_bdev_oldest,
	.close = export_close,
	.connections = export_connections,
	.report = export_report,
	.instance = export_instance,
};
