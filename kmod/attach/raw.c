// SPDX-License-Identifier: GPL-2.0
/*
 * A raw volume shows one export as it is, from its first sector, and connects again for ever.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/delay.h>
#include <linux/netlink.h>

#include "attach/attach.h"
#include "lib/compat.h"
#include "lib/event.h"

#define RETRY_MAX	(2UL * HZ)

static void report(struct dstb_attachment *att, bool connected, const char *why)
{
	mutex_lock(&att->lock);
	att->since = jiffies;
	mutex_unlock(&att->lock);
	if (connected)
		pr_info("volume %s is active\n", att->client.name);
	else
		pr_warn("volume %s: node 0 reconnecting: %s\n", att->client.name, why);
	dstb_event_node(&att->client, 0, connected ? "reconnecting" : "in-sync",
			connected ? "in-sync" : "reconnecting", why);
	dstb_event_volume(&att->client, connected ? "degraded" : "active",
			  connected ? "active" : "degraded", why);
}

static int connect(struct dstb_attachment *att, struct netlink_ext_ack *extack)
{
	struct dstb_proxy *proxy = att->proxy;
	struct dstb_node *node = proxy->node;
	int err = dstb_proxy_connect(proxy, &att->cfg->nodes[0], extack);

	if (err)
		return err;
	if (dstb_admit_instance(node) == DSTB_DOUBT_CACHE_LOST) {
		dstb_node_report_loss(node);
		WRITE_ONCE(node->disk.flushed, atomic_read(&node->disk.cached));
	}
	dstb_proxy_open(proxy, NULL);
	dstb_proxy_grow(proxy, node->disk.size);
	return 0;
}

/* Connects for the first time, and adds the block device. Sleeps. */
int dstb_raw_begin(struct dstb_attachment *att, struct netlink_ext_ack *extack)
{
	const struct dstb_node *node;
	struct queue_limits lim;
	int err;

	att->proxy = dstb_proxy_create(&att->client, &att->cfg->opts, &att->news);
	err = att->proxy ? connect(att, extack) : -ENOMEM;
	if (err)
		return err;
	node = att->proxy->node;
	lim = node->disk.lim;
	lim.max_hw_sectors = node->disk.max_sectors;
	/* The export may return with a cache. */
	if (att->cfg->opts.role != DST_ROLE_READER)
		lim.features |= BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA;
	lim.max_secure_erase_sectors = 0;
	dstb_limits_plain_zeroes(&lim);
	err = dstb_proxy_add(att->proxy, &lim, node->disk.size, extack);
	if (!err)
		dstb_event_volume(&att->client, "", "active", "");
	return err;
}

static void disconnect(struct dstb_attachment *att)
{
	struct dstb_proxy *proxy = att->proxy;
	char why[DSTB_REASON_LEN];

	dstb_proxy_shut(proxy, DSTB_GATE_HOLDS);
	/* A target that asks for the end of a session still answers. */
	if (dstb_node_connections(proxy->node))
		dstb_proxy_drain(proxy, HZ);
	dstb_proxy_disconnect(proxy, 0);
	WRITE_ONCE(proxy->node->health.outages, proxy->node->health.outages + 1);
	spin_lock_irq(&proxy->lock);
	strscpy(why, proxy->why);
	spin_unlock_irq(&proxy->lock);
	report(att, false, why);
}

/* Returns the jiffies until the next step. */
unsigned long dstb_raw_step(struct dstb_attachment *att)
{
	struct dstb_proxy *proxy = att->proxy;
	struct netlink_ext_ack extack = {};
	unsigned long lasted = jiffies - att->since;

	if (dstb_proxy_is_open(proxy)) {
		if (!READ_ONCE(proxy->broken) && !test_bit(DSTB_ASK_RECONNECT, &att->requests))
			return MAX_SCHEDULE_TIMEOUT;
		disconnect(att);
		/* A session that breaks at each request must not make this spin. */
		if (lasted < HZ)
			msleep(200);
	}
	if (!connect(att, &extack)) {
		report(att, true, "");
	} else {
		dstb_proxy_set_why(proxy, extack._msg ?: "can't connect");
		if (att->cfg->opts.no_wait)
			dstb_proxy_shut(proxy, DSTB_GATE_FAILS);
	}
	clear_bit(DSTB_ASK_RECONNECT, &att->requests);
	return min(jiffies - att->since + HZ / 10, RETRY_MAX);
}
