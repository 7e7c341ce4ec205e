// SPDX-License-Identifier: GPL-2.0
/*
 * The proxy of a guest's disk has the write cache of the volume behind it. That cache must be empty
 * before the route changes. One task at a time calls these functions, and they may sleep.
 */
#include "attach/proxy.h"
#include "lib/compat.h"

void dstb_proxy_cache_limits(struct queue_limits *lim)
{
	lim->features |= BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA;
	lim->max_write_zeroes_sectors = lim->max_hw_discard_sectors;
}

/* For a device that was added before its volume became a guest's disk. It is closed. */
int dstb_proxy_announce_cache(struct dstb_proxy *proxy)
{
	struct queue_limits lim;

	if (bdev_write_cache(proxy->disk->part0))
		return 0;
	lim = queue_limits_start_update(proxy->disk->queue);
	dstb_proxy_cache_limits(&lim);
	return queue_limits_commit_update_frozen(proxy->disk->queue, &lim);
}

/* Lets new writes wait. Returns true if the others have ended within @timeout jiffies. */
bool dstb_proxy_end_writes(struct dstb_proxy *proxy, unsigned long timeout)
{
	bool drained;

	if (proxy->writes != DSTB_PROXY_OPEN)
		return true;
	dstb_proxy_set_writes(proxy, DSTB_PROXY_HOLDS);
	if (!dstb_proxy_is_open(proxy))
		return dstb_proxy_drain(proxy, timeout);
	dstb_proxy_shut(proxy, DSTB_PROXY_HOLDS);
	drained = dstb_proxy_drain(proxy, timeout);
	dstb_proxy_open(proxy, proxy->bdev);
	return drained;
}

/*
 * Flushes the route of a proxy that has drained. Its writes wait from now on. Returns true if it
 * has drained again within @timeout jiffies. The flush may have failed.
 */
bool dstb_proxy_flush(struct dstb_proxy *proxy, unsigned long timeout)
{
	struct bio *bio;

	if (!dstb_proxy_has_unflushed(proxy) || proxy->mode == DSTB_PROXY_FAILS)
		return true;
	dstb_proxy_set_writes(proxy, DSTB_PROXY_HOLDS);
	dstb_proxy_open(proxy, proxy->bdev);
	bio = bio_alloc(proxy->disk->part0, 0, REQ_OP_WRITE | REQ_PREFLUSH, GFP_NOIO);
	bio->bi_end_io = bio_put;
	submit_bio_noacct(bio);
	dstb_proxy_shut(proxy, DSTB_PROXY_HOLDS);
	return dstb_proxy_drain(proxy, timeout);
}

/* Returns true if the route that has ended had writes which were not flushed. */
bool dstb_proxy_forget_unflushed(struct dstb_proxy *proxy)
{
	bool unflushed = dstb_proxy_has_unflushed(proxy);

	atomic64_set(&proxy->flushes.needed, 0);
	return unflushed;
}
