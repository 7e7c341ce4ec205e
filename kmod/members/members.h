/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Runs the recovery core: reports what happens to nodes, and carries out the commits that it asks
 * for.
 */
#ifndef _DSTB_MEMBERS_H
#define _DSTB_MEMBERS_H

#include <linux/blk_types.h>
#include <linux/types.h>
#include <linux/uuid.h>

#include "io/io.h"
#include "members/life.h"
#include "node/meta_io.h"
#include "resync/resync.h"

struct netlink_ext_ack;

/**
 * struct dstb_members - the membership of a volume
 * @set:	its nodes, and the recovery core. This object is their owner
 * @wi:		its bitmap
 * @path:	its requests
 * @sync:	its resync; NULL without a bitmap
 * @super:	the content of the superblocks; NULL without metadata. After the start, only the
 *		meta_wq uses it
 * @super_bufs:	buffer for one batch of superblock writes
 * @commit_work: runs dstb_commit() on the meta_wq
 * @generation:	index of the last committed record
 * @votes:	nodes that vote now
 * @vetoed:	the policy finds them too few. Under the lock of @set
 * @amended:	@super has a change outside of the record, and no record was made since
 * @assembled:	the volume was assembled, not created
 * @degraded_ok: --degraded overrules the policy's quorum() until that agrees
 * @fenced:	why the volume is fenced, or empty. Under the lock of @path
 * @watch_work:	renews the lease, looks for silent disks, and sends heartbeats
 * @tick_work:	calls the policy's tick()
 * @ticks:	number of ticks so far; only @tick_work uses it
 */
struct dstb_members {
	struct dstb_node_set *set;
	struct dstb_write_intent *wi;
	struct dstb_io_path *path;
	struct dstb_sync *sync;
	struct dstb_super *super;
	void *super_bufs;
	struct dstb_meta_work commit_work;
	u64 generation;
	u32 votes;
	bool vetoed;
	bool amended;
	bool assembled;
	bool degraded_ok;
	char fenced[DSTB_REASON_LEN];
	struct delayed_work watch_work;
	struct delayed_work tick_work;
	u64 ticks;
};

static inline struct dstb_members *dstb_members_of(const struct dstb_node_set *set)
{
	return set->owner;
}

/* admission.c */
enum dstb_doubt dstb_admit_instance(struct dstb_node *node);
void dstb_admit_added(struct dstb_node *node);
void dstb_admit_new_disk(struct dstb_node *node);
void dstb_admit(struct dstb_node *node);

/* area.c */
int dstb_super_read_stamp(struct dstb_node *node, struct dstb_super *super);
int dstb_super_check_blank(struct dstb_node *node, u64 *sector);
int dstb_super_test_write(struct dstb_node *node);
int dstb_super_wipe(struct dstb_node *node);

/* callbacks.c */
void dstb_recovery_view(struct dstb_node *node, struct dstb_node_view *view);
void dstb_recovery_policy_back(struct dstb_members *members);
bool dstb_recovery_quorum(struct dstb_members *members, u32 votes);
bool dstb_recovery_hold(struct dstb_node *node, enum dstb_node_event_kind event, u32 *ms);
bool dstb_recovery_retries(struct dstb_node *node, u32 *ms);
bool dstb_recovery_arbitrate(struct dstb_node *node, u64 theirs);
void dstb_tick_init(struct dstb_members *members);
void dstb_tick_start(struct dstb_members *members);
void dstb_tick_stop(struct dstb_members *members);

/* commit.c */
bool dstb_commit(struct dstb_members *members);
void dstb_commit_work_fn(void *arg);
int dstb_commit_check_votes(struct dstb_node_set *set, const struct dstb_node *leaving,
			    struct netlink_ext_ack *extack);
int dstb_commit_before_change(struct dstb_members *members, const struct dstb_node *leaving,
			      struct netlink_ext_ack *extack);
int dstb_member_first_commit(struct dstb_members *members, struct netlink_ext_ack *extack);
void dstb_commit_clean(struct dstb_members *members);

/* join.c */
void dstb_join_failed(struct dstb_node *node, int err);
bool dstb_join(struct dstb_node *node);
void dstb_join_explain(struct dstb_node *node);
void dstb_member_synced(struct dstb_node *node);

/* leave.c */
void dstb_member_lost(struct dstb_node *node, u32 bye, const char *reason);
void dstb_member_leaving(struct dstb_node *node);
void dstb_member_fence(struct dstb_members *members, const char *reason);

/* members.c */
int dstb_member_init(struct dstb_members *members);
int dstb_member_init_mirror(struct dstb_members *members);
void dstb_member_start(struct dstb_members *members);
void dstb_member_quiesce(struct dstb_node_set *set);
void dstb_member_stop(struct dstb_members *members, bool clean);
void dstb_member_exit(struct dstb_members *members);

/* super.c */
int dstb_super_read(struct dstb_node *node, struct dstb_super *super, enum dstb_disk_state *state,
		    const char **why);
void dstb_super_write(struct dstb_members *members, struct dstb_meta_io *mios, u32 nr);
blk_status_t dstb_super_promise(struct dstb_node *node);
int dstb_super_rewrite(struct dstb_node *node, struct dstb_super *super);
int dstb_super_init(struct dstb_members *members);
void dstb_super_exit(struct dstb_members *members);

/* watch.c */
void dstb_lease_renew(struct dstb_members *members);
void dstb_lease_wait(void);
bool dstb_watch_is_flapping(const struct dstb_node *node);
unsigned long dstb_watch_probation(const struct dstb_node *node);
void dstb_watch_forgive(struct dstb_node *node);
void dstb_watch_work_fn(struct work_struct *work);

#endif /* _DSTB_MEMBERS_H */
