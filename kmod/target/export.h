/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Exports: block devices that other machines may use as nodes (the kernel target).
 */
#ifndef _DSTB_EXPORT_H
#define _DSTB_EXPORT_H

#include <linux/list.h>
#include <linux/types.h>
#include <linux/uuid.h>

#include "arbiter/config.h"
#include "lib/client.h"
#include "lib/arrivals.h"
#include "net/location.h"

struct bio;
struct net;
struct dstb_errmsg;
struct dstb_export;

/* An export with this path has no disk. It only offers the shared volume of the same name. */
#define DSTB_NO_DISK	"none"

struct dstb_export *dstb_export_prepare(struct net *net, const struct dstb_export_config *cfg,
					void *holder, struct dstb_errmsg *errmsg);
void dstb_export_publish(struct dstb_export *exp);
void dstb_export_cancel(struct dstb_export *exp);
int dstb_export_remove(struct net *net, const char *name, struct dstb_errmsg *errmsg);
struct dstb_export *dstb_export_get(struct net *net, const char *name);
struct dstb_export *dstb_export_next(struct net *net, u64 serial, const char *name);
u32 dstb_export_generation(void);
void dstb_export_put(struct dstb_export *exp);

/* export_access.c */
#define DSTB_KEEP_TLS	BIT(0)
#define DSTB_KEEP_CLEAR	BIT(1)

int dstb_export_set_access(struct net *net, const char *name, struct dstb_access *access,
			   u32 keep, bool force, struct dstb_errmsg *errmsg);

/**
 * struct dstb_forward - a shared volume that takes the requests of its standbys through an export
 * @list:	in the list of all, or empty
 * @client:	the volume
 * @bdev:	its block device
 * @arrivals:	of the writes to @bdev, from all machines
 * @export:	name of the export
 * @timeline:	of the volume. Its sessions get that plus 1 as the instance
 * @sessions:	with the role FORWARD, until their commands have ended; also of a former export
 * @reads_only:	it is a guest's disk, whose standbys do not write
 * @hand_over:	a standby asks for the volume. Must not sleep
 */
struct dstb_forward {
	struct list_head list;
	const struct dstb_client *client;
	struct block_device *bdev;
	struct dstb_arrivals *arrivals;
	char export[DSTB_EXPORT_NAME_LEN];
	u64 timeline;
	struct list_head sessions;
	bool reads_only;
	void (*hand_over)(struct dstb_forward *forward);
};

/* forward.c */
void dstb_forward_start(struct dstb_forward *forward);
void dstb_forward_stop(struct dstb_forward *forward);
bool dstb_forward_wait(struct dstb_forward *forward, unsigned long timeout);

/* export_location.c */
void dstb_export_key(struct net *net, const char *name, char *key);
bool dstb_export_is_diskless(struct net *net, const char *name);
bool dstb_export_is_at(struct net *net, const struct dst_disk_location *at);
void dstb_export_locate(struct net *net, const char *name, const struct in6_addr *own,
			struct dst_disk_location *at);

/* export_suspend.c */
int dstb_export_suspend(struct net *net, const char *name, struct dstb_errmsg *errmsg);
int dstb_export_resume(struct net *net, const char *name, struct dstb_errmsg *errmsg);

/* export_local.c: volumes of this kernel that use an export without a socket */
struct dstb_local_session;
struct dstb_local_session *dstb_export_attach(const struct dstb_client *client,
					      struct dstb_export *exp, u32 role, u8 flags,
					      void (*leave)(void *arg, u32 status, const char *why),
					      void *arg, struct dstb_errmsg *errmsg);
bool dstb_export_recent(struct dstb_local_session *ls, struct bio *to);
void dstb_export_leave(struct dstb_local_session *ls, u16 flags);
void dstb_export_detach(struct dstb_local_session *ls);
u64 dstb_export_instance_of(struct net *net, const char *name);

#endif /* _DSTB_EXPORT_H */
