// SPDX-License-Identifier: GPL-2.0
/*
 * The block device of a shared volume. On a standby, its route is the export of the primary.
 */
#include <linux/slab.h>

#include "attach/attach.h"

#define DEAD	(4 * HZ) /* a primary that says nothing for so long is not waited for */

/* Makes the proxy, if the volume is shared and has none yet. Returns 0 or -ENOMEM. */
int dstb_shared_prepare(struct dstb_attachment *att)
{
	struct dstb_options opts = att->cfg->opts;
	struct dstb_proxy *proxy = att->proxy;

	if (!att->super->shared)
		return 0;
	opts.role = DST_ROLE_FORWARD;
	proxy = proxy ?: dstb_proxy_create(&att->client, &opts, &att->news);
	if (proxy && att->super->guest && !proxy->guest) {
		dstb_proxy_set_writes(proxy, DSTB_PROXY_FAILS);
		WRITE_ONCE(proxy->guest, true);
	}
	guard(mutex)(&att->lock);
	att->proxy = proxy;
	return proxy ? 0 : -ENOMEM;
}

/*
 * Adds the block device when it has its first route, because udev reads it at once. Its limits
 * must suit any primary. Only a guest's disk has a write cache.
 */
int dstb_shared_show(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	struct queue_limits lim = {
		.logical_block_size = att->super->geo.block_size,
		.max_hw_sectors = DST_WIRE_MAX_REQUEST >> SECTOR_SHIFT,
		.max_segments = USHRT_MAX,
		.max_segment_size = UINT_MAX,
		.features = BLK_FEAT_STABLE_WRITES,
		/* Then no split of a discard cuts a subextent. */
		.discard_granularity = dstb_subextents_sectors(&att->super->geo, 1) << SECTOR_SHIFT,
		.max_hw_discard_sectors = SZ_64M >> SECTOR_SHIFT,
	};
	const struct dstb_proxy *proxy = att->proxy;
	u64 sectors = proxy->bdev ? bdev_nr_sectors(proxy->bdev) : proxy->ep->disk.size;

	if (proxy->guest)
		dstb_proxy_cache_limits(&lim);
	if (!proxy->disk)
		return dstb_proxy_add(att->proxy, &lim, sectors, errmsg);
	dstb_proxy_grow(att->proxy, sectors);
	return 0;
}

/* Lets the requests wait for the next route, unless they fail. */
void dstb_shared_hold(struct dstb_attachment *att)
{
	if (dstb_proxy_is_open(att->proxy))
		dstb_proxy_shut(att->proxy, DSTB_PROXY_HOLDS);
}

/* Returns true until all users of an earlier timeline have closed the device. */
static bool keeps_failing(struct dstb_attachment *att)
{
	struct dstb_proxy *proxy = att->proxy;

	if (proxy->mode == DSTB_PROXY_FAILS && !READ_ONCE(proxy->device.openers)) {
		att->timeline = 0;
		dstb_proxy_shut(proxy, DSTB_PROXY_HOLDS);
	}
	return proxy->mode == DSTB_PROXY_FAILS;
}

/**
 * dstb_shared_open() - send the requests to a primary
 * @att:	the attachment; its proxy is shut
 * @bdev:	as for dstb_proxy_open()
 * @timeline:	of that primary
 *
 * Another timeline may lack writes that the users of the device have made or read. They must not go
 * on as if nothing had happened (R8). So all requests fail until they have closed it.
 *
 * Context: process, with the step_lock. May sleep.
 * Return: false if the requests fail.
 */
bool dstb_shared_open(struct dstb_attachment *att, struct block_device *bdev, u64 timeline)
{
	if (att->timeline && att->timeline != timeline + 1 && READ_ONCE(att->proxy->device.openers))
		dstb_proxy_shut(att->proxy, DSTB_PROXY_FAILS);
	if (keeps_failing(att))
		return false;
	att->timeline = timeline + 1;
	dstb_proxy_open(att->proxy, bdev);
	return true;
}

static bool has_ended(const struct dstb_attachment *att)
{
	const struct dstb_endpoint *ep = att->proxy->ep;

	/* Only a new session has the new size, or other data digests. */
	if (READ_ONCE(att->proxy->broken) || ep->disk.size < att->super->geo.capacity ||
	    dstb_endpoint_has_old_session(ep))
		return true;
	guard(rcu)();
	return ep->ops->silence(ep) > DEAD;
}

/* Returns true if node @i is a copy on another machine, which answers. */
static bool may_be_primary(struct dstb_attachment *att, u32 i)
{
	const struct dstb_record *record = &att->super->label.record;
	const struct dstb_node_config *node = &att->cfg->nodes[i];
	u32 k;

	/* A hostile witness could show the id of a copy, to get the data. */
	for (k = 0; k < record->nr; k++)
		if (dstb_record_is_witness(record, k) &&
		    dstb_location_is_at(&att->super->nodes[k].location, &node->at.addr,
					node->at.export))
			return false;
	k = dstb_record_find(record, node->id);
	return !node->at.path[0] && dstb_poller_silence(att->poller, i) != DSTB_NO_ANSWER &&
	       k < record->nr && !dstb_record_is_witness(record, k);
}

static void try_route(struct dstb_attachment *att, const struct dstb_location *to)
{
	struct dstb_proxy *proxy = att->proxy;
	struct dstb_errmsg errmsg = {};
	int err = dstb_proxy_connect(proxy, to, false, &errmsg);

	if (!err && !dstb_shared_open(att, NULL, proxy->ep->ops->instance(proxy->ep) - 1))
		dstb_proxy_disconnect(proxy, 0);
	else if (err && err != -EREMOTE)
		dstb_proxy_set_why(proxy, dstb_errmsg_or(&errmsg, "can't connect"));
}

/* A dead address costs seconds. So the nodes that name it must hear its writer now. */
static bool is_forward_export_agreed(struct dstb_attachment *att)
{
	const struct dst_disk_location *at = &att->super->primary_at;
	const struct dstb_super *super;
	u32 credit = 0, i;

	guard(mutex)(&att->poller->lock);
	for (i = 0; i < att->poller->nr; i++) {
		super = dstb_view_super(att, i);
		if (super && super->label.promised == super->label.record.gen.term &&
		    !READ_ONCE(att->poller->nodes[i].was_silent) &&
		    !memcmp(&super->primary_at, at, sizeof(*at)))
			credit += dstb_trust_of(att->cfg, att->poller->nr, i);
	}
	return at->transport && credit >= DSTB_TRUSTED;
}

/* The record names the forward export, also if that has no disk, or one that hangs. */
static void try_forward_export(struct dstb_attachment *att)
{
	struct dstb_location *to __free(kfree) = kzalloc(sizeof(*to), GFP_KERNEL);

	if (!to || !att->standby.has_primary || !is_forward_export_agreed(att))
		return;
	dstb_discover_addr(att->client.net, att->cfg, &att->super->primary_at, &to->addr);
	strscpy(to->export, att->super->primary_at.export);
	try_route(att, to);
}

/* Keeps the requests of a standby going to the primary. Sleeps for a handshake at times. */
void dstb_shared_step(struct dstb_attachment *att)
{
	struct dstb_proxy *proxy = att->proxy;
	struct dstb_errmsg errmsg = {};
	u32 i;

	dstb_proxy_configure(proxy, &att->super->settings);
	if (dstb_proxy_is_open(proxy) && has_ended(att)) {
		dstb_proxy_shut(proxy, DSTB_PROXY_HOLDS);
		dstb_proxy_disconnect(proxy, 0);
	}
	if (keeps_failing(att))
		return;
	/* To ask the copies is quicker than to wait for the record of a new primary. */
	for (i = 0; i < att->cfg->nr_nodes && proxy->mode == DSTB_PROXY_HOLDS; i++)
		if (may_be_primary(att, i))
			try_route(att, &att->cfg->nodes[i].at);
	if (proxy->mode == DSTB_PROXY_HOLDS)
		try_forward_export(att);
	if (dstb_proxy_is_open(proxy))
		dstb_shared_show(att, &errmsg);
}
