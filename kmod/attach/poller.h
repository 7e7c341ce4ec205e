/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A poller watches the nodes of a volume for a standby. It has a reader's session with each.
 */
#ifndef _DSTB_POLLER_H
#define _DSTB_POLLER_H

#include "volume/volume.h"

/**
 * struct dstb_watched - a node under watch
 * @ep:		its disk. Only @work opens and closes it
 * @work:	connects, and reads the superblock
 * @lost:	its session has ended, or must end
 * @answered:	jiffies at which its disk has last ended a read
 * @read_time:	jiffies at which the superblock was read
 * @was_silent:	its writers were silent then
 * @newer:	only a later release can read its superblock
 * @store_time:	jiffies of the last attempt to store a fork on it, or 0
 * @probe_time:	jiffies of the last attempt to make a new connection
 * @failed_probes: how many of these have failed in a row
 * @barred:	its session works, but new connections fail
 * @barred_why:	how they fail
 * @super:	its superblock; NULL if it has no valid one, or is not connected
 * @why:	why @super is NULL; empty before the first attempt has ended
 * @advice:	enum dst_advice, from its last attempt to connect
 */
struct dstb_watched {
	struct dstb_endpoint *ep;
	struct delayed_work work;
	bool lost;
	unsigned long answered;
	unsigned long read_time;
	bool was_silent;
	bool newer;
	unsigned long store_time;
	unsigned long probe_time;
	u32 failed_probes;
	bool barred;
	char barred_why[DSTB_MSG_LEN];
	struct dstb_super *super;
	char why[DSTB_MSG_LEN];
	u8 advice;
};

/**
 * struct dstb_poller - the nodes under watch
 * @client:	identifies the standby
 * @endpoints:	of @nodes
 * @device:	for @endpoints; never added
 * @news:	completed after each change
 * @lock:	protects @fork, and @super, @why and @barred_why of the nodes
 * @fork:	the latest one that the standby has read. Nodes of earlier timelines store it
 * @nr:		length of @nodes
 * @nodes:	in the order of the configuration
 */
struct dstb_poller {
	struct dstb_client client;
	struct dstb_endpoints endpoints;
	struct dstb_device device;
	struct completion *news;
	struct mutex lock; /* protects fork, super, why */
	struct dstb_seen_fork fork;
	u32 nr;
	struct dstb_watched nodes[] __counted_by(nr);
};

/* A primary sends a PING every second. One that is silent for so long is in trouble. */
#define DSTB_QUIET_MS	2500U
#define DSTB_READ_AGAIN	(10UL * HZ) /* the interval for reading each superblock */
#define DSTB_OVERDUE	(DSTB_READ_AGAIN + 5 * HZ) /* a disk that was not read for so long hangs */
#define DSTB_NO_ANSWER	(-1LL)	/* in place of a silence */

struct dstb_poller *dstb_poller_start(const struct dstb_client *like,
				      const struct dstb_volume_config *cfg,
				      struct completion *news);
void dstb_poller_stop(struct dstb_poller *poller);
s64 dstb_poller_silence(struct dstb_poller *poller, u32 i);
u16 dstb_poller_node_notes(struct dstb_poller *poller, u32 i);
u16 dstb_poller_notes(struct dstb_poller *poller);
void dstb_poller_ask(struct dstb_poller *poller, unsigned long age);

#endif /* _DSTB_POLLER_H */
