// SPDX-License-Identifier: GPL-2.0
/*
 * A raw volume shows one export as it is, from its first sector, and connects again until it is
 * stopped or fenced.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/delay.h>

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

static int connect(struct dstb_attachment *att, bool resume, struct dstb_errmsg *errmsg)
{
	struct dstb_proxy *proxy = att->proxy;
	struct dstb_endpoint *ep = proxy->ep;
	int err = dstb_proxy_connect(proxy, &att->cfg->nodes[0].at, resume, errmsg);

	if (err)
		return err;
	if (dstb_endpoint_note_instance(ep) && dstb_endpoint_is_unflushed(ep)) {
		if (!READ_ONCE(proxy->lost_writes))
			pr_err("volume %s: node 0 may have lost writes with its cache. All flushes fail until the volume is cleared\n",
			       att->client.name);
		WRITE_ONCE(proxy->lost_writes, true);
		WRITE_ONCE(ep->disk.flushed, dstb_endpoint_cover_cache(ep));
	}
	dstb_proxy_open(proxy, NULL);
	dstb_proxy_grow(proxy, ep->disk.size);
	return 0;
}

/* Connects for the first time, and adds the block device. Sleeps. */
int dstb_raw_begin(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	const struct dstb_endpoint *ep;
	struct queue_limits lim;
	int err;

	att->proxy = dstb_proxy_create(&att->client, &att->cfg->opts, &att->news);
	if (!att->proxy)
		return -ENOMEM;
	dstb_proxy_configure(att->proxy, &att->cfg->settings.values);
	err = connect(att, false, errmsg);
	if (err)
		return err;
	ep = att->proxy->ep;
	lim = ep->disk.lim;
	lim.max_hw_sectors = ep->disk.max_sectors;
	/* The export may return with a cache. */
	if (att->cfg->opts.role != DST_ROLE_READER)
		lim.features |= BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA;
	lim.max_secure_erase_sectors = 0;
	/* The limits of a node are made for stacking. Linux 6.12 refuses this one without zones. */
	lim.max_zone_append_sectors = 0;
	dstb_limits_no_unmap_zeroes(&lim);
	att->proxy->client.emulates_zeroes = dstb_endpoint_emulates_zeroes(ep);
	err = dstb_proxy_add(att->proxy, &lim, ep->disk.size, errmsg);
	if (!err)
		dstb_event_volume(&att->client, "", "active", "");
	return err;
}

/* Requests wait meanwhile. Those that end within a second need not be repeated. */
static void disconnect(struct dstb_proxy *proxy)
{
	dstb_proxy_shut(proxy, DSTB_PROXY_HOLDS);
	/* A target that asks for the end of a session still answers. */
	if (dstb_endpoint_connections(proxy->ep))
		dstb_proxy_drain(proxy, HZ);
	dstb_proxy_disconnect(proxy, 0);
}

/* A fenced volume stays away: its requests would overwrite the data of the new writer. */
static void begin_outage(struct dstb_attachment *att)
{
	struct dstb_proxy *proxy = att->proxy;
	char why[DSTB_REASON_LEN];

	if (proxy->settings.of[DST_SET_NO_WAIT] || proxy->fenced)
		dstb_proxy_shut(proxy, DSTB_PROXY_FAILS);
	WRITE_ONCE(proxy->outages, proxy->outages + 1);
	spin_lock_irq(&proxy->lock);
	strscpy(why, proxy->why);
	spin_unlock_irq(&proxy->lock);
	if (!proxy->fenced) {
		report(att, false, why);
		return;
	}
	pr_err("volume %s is fenced: %s\n", att->client.name, why);
	dstb_event_volume(&att->client, "active", "fenced", why);
}

static bool reconnect(struct dstb_attachment *att, bool resume)
{
	struct dstb_errmsg errmsg = {};

	if (att->proxy->fenced)
		return false;
	if (!connect(att, resume, &errmsg))
		return true;
	dstb_proxy_set_why(att->proxy, dstb_errmsg_or(&errmsg, "can't connect"));
	return false;
}

/* Returns the jiffies until the next step. */
unsigned long dstb_raw_step(struct dstb_attachment *att)
{
	bool asked = test_bit(DSTB_ASK_RECONNECT, &att->requests);
	bool resume = test_bit(DSTB_ASK_RESUME, &att->requests);
	struct dstb_proxy *proxy = att->proxy;

	if (!dstb_proxy_is_open(proxy)) {
		bool was_fenced = proxy->fenced;

		if (reconnect(att, resume))
			report(att, true, "");
		else if (proxy->fenced && !was_fenced)
			begin_outage(att);
	} else if (READ_ONCE(proxy->broken)) {
		/* A session that breaks at each request must not make this spin. */
		bool brief = jiffies - att->since < HZ;

		disconnect(proxy);
		begin_outage(att);
		if (brief)
			msleep(200);
		return 0;
	} else if (asked) {
		/* Only a new session learns the size. That is no outage. */
		disconnect(proxy);
		if (!reconnect(att, false))
			begin_outage(att);
	}
	if (asked)
		clear_bit(DSTB_ASK_RECONNECT, &att->requests);
	if (resume)
		clear_bit(DSTB_ASK_RESUME, &att->requests);
	if (dstb_proxy_is_open(proxy) || READ_ONCE(proxy->fenced))
		return MAX_SCHEDULE_TIMEOUT;
	return min(jiffies - att->since + HZ / 10, RETRY_MAX);
}
