/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Writes to a local disk that a mirror can leave behind, if the disk never ends them.
 */
#ifndef _DSTB_ABANDON_H
#define _DSTB_ABANDON_H

#include <linux/blk_types.h>

#include "lib/leg.h"

struct dstb_disk_writes;

/* What happens to the data of a write after it has ended. */
enum dstb_write_data {
	DSTB_PAGES_CHANGES,	/* its owner may change it */
	DSTB_PAGES_STAYS,	/* nothing changes it */
	DSTB_PAGES_COPY,		/* the disk must never see a change, so it gets a copy */
};

struct dstb_disk_writes *dstb_disk_writes_open(dev_t dev, void (*requeue)(struct dstb_leg *leg));
void dstb_disk_writes_close(struct dstb_disk_writes *writes, void (*release)(void *arg), void *arg);
struct bio *dstb_disk_write_alloc(struct dstb_disk_writes *writes, struct bio *data,
				  enum dstb_write_data kind);
void dstb_disk_write_submit(struct dstb_disk_writes *writes, struct bio *bio,
			    struct dstb_leg *owner);
void dstb_disk_writes_abandon(struct dstb_disk_writes *writes, bool may_change);
bool dstb_disk_hangs(dev_t dev);

#endif /* _DSTB_ABANDON_H */
