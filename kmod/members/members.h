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
#include <linux/wait_bit.h>

#include "io/io.h"
#include "node/meta_io.h"
#include "resync/resync.h"

struct dstb_errmsg;

#define DSTB_SUPER_BUF_SECTORS	DST_DISK_SUPER_SECTORS

/**
 * struct dstb_side_write - brings one side of the map of a disk up to date
 * @side:	the side
 * @version:	of the map
 * @nr:		how many writes that takes
 * @copies:	the writes, with copies of their blocks. NULL: it reads the map itself
 */
struct dstb_side_write {
	u8 side;
	u64 version;
	u32 nr;
	struct dstb_meta_io *copies;
};

/**
 * struct dstb_store - what is on its way to the metadata of one disk: see store.c
 * @work:	writes it, on set->store_wq
 * @busy:	@work owns this object, and disk.map of the node. Under set->lock
 * @borrows:	@work reads data that the meta_wq owns, so the meta_wq must wait for it
 * @what:	enum dstb_write. With DSTB_WRITE_NOTHING, it has only @sides
 * @gen:	of its record
 * @map_gen:	of that record
 * @sides:	the side that the superblock of the disk does not name, and then the other one
 * @super:	the write of its superblock
 * @status:	its result
 * @mios:	for a batch of writes of the map
 */
struct dstb_store {
	struct dstb_meta_work work;
	bool busy;
	bool borrows;
	u8 what;
	struct dstb_gen gen;
	struct dstb_gen map_gen;
	struct dstb_side_write sides[2];
	struct dstb_meta_io super;
	blk_status_t status;
	struct dstb_meta_io mios[32];
};

/**
 * struct dstb_life - the life of a node. Only its worker changes this, except as noted
 * @node:	the node
 * @since:	jiffies at which node->life_state has last changed. Read anywhere
 * @cause:	the text of the event that has led to it
 * @outlook:	what follows from that for the requests; or empty
 * @needed:	@outlook is that no other node has its data
 * @declined:	@cause is that it was reached, but has refused a write or can't join. Read anywhere
 * @open_err:	why it could not be opened the last time, or 0
 * @advice:	enum dst_advice; goes with @open_err
 * @rejection:	enum dst_rejection; set by the admission before it posts DSTB_ON_REJECTED
 * @grace:	posts DSTB_ON_GRACE_OVER
 * @grace_end:	jiffies until which requests wait for it. Read anywhere
 * @grace_time:	length of that wait in jiffies; 0 if the next loss begins a new one
 * @joined:	jiffies at which it last joined
 * @retry:	posts DSTB_ON_RETRY
 * @retry_due:	jiffies at which the last attempt is or was due
 * @tries:	attempts to connect since its last loss, and sessions that broke at once
 * @entering:	its admission waits for the meta_wq. Set by @connect_work
 * @obstructs:	rounds of the watch in which it has held up work on other nodes. Set by the watch
 * @unlocks:	locks.unlocks in the last round of the watch, which sets this
 * @lock:	held by whoever opens, inspects or closes the node, once the volume has started
 * @works:	how often @connect_work and @close_work are queued or running
 * @connect_work: opens and admits it
 * @close_work:	closes it
 * @store:	writes its records
 */
struct dstb_life {
	struct dstb_node *node;
	unsigned long since;
	char cause[DSTB_REASON_LEN];
	char outlook[64];
	bool needed;
	bool declined;
	int open_err;
	u8 advice;
	u8 rejection;
	struct timer_list grace;
	unsigned long grace_end;
	unsigned long grace_time;
	unsigned long joined;
	struct timer_list retry;
	unsigned long retry_due;
	u32 tries;
	bool entering;
	u32 obstructs;
	u32 unlocks;
	struct mutex lock; /* serializes opening, inspecting and closing */
	atomic_t works;
	struct work_struct connect_work;
	struct work_struct close_work;
	struct dstb_store store;
};

/* Waits until no record or map is on its way to a node. Sleeps. */
static inline void dstb_store_drain(struct dstb_node *node)
{
	wait_var_event(node->set->owner, !READ_ONCE(node->life->store.busy));
	flush_work(&node->life->store.work.now);
}

/* Returns true if the node is away because of its disk or its export, and not because of a link. */
static inline bool dstb_life_refuses_writes(const struct dstb_node *node)
{
	return dstb_life_state(node) == DSTB_LIFE_FAILED ||
	       READ_ONCE(node->life->open_err) == -EROFS;
}

/* Returns true if the node is lost, and was neither given up nor suspended. */
static inline bool dstb_life_is_awaited(const struct dstb_node *node)
{
	return dstb_life_state(node) < DSTB_LIFE_PAUSED &&
	       dstb_cond_is_missed(dstb_node_cond(node));
}

/* Returns true if DST tries to bring the node into service. */
static inline bool dstb_life_is_returning(const struct dstb_node *node)
{
	return dstb_life_state(node) <= DSTB_LIFE_PAUSED && !READ_ONCE(node->set->client.dead);
}

/**
 * struct dstb_map_io - writes the extent map to the disks. Only the meta_wq uses this
 * @version:	counts the changes of the map since the volume has started, from 1
 * @whole:	the version in which all of the map has last changed
 * @changed:	for each block, the version in which it has last changed
 * @old_shares:	XOR of the old checksum shares of the granules that the next version changes
 * @work:	brings the second side of each disk up to date
 */
struct dstb_map_io {
	u64 version;
	u64 whole;
	u64 *changed;
	u32 old_shares;
	struct dstb_meta_work work;
};

/**
 * struct dstb_record_request - what the attachment of a primary asks for
 * @successor:	see struct dst_disk_primary
 * @find_forward_export: look for the forward export again
 * @names_writers: use @writers. Both are under the lock of the node set
 * @writers:	of a guest's disk
 */
struct dstb_record_request {
	u32 successor;
	bool find_forward_export;
	bool names_writers;
	struct dstb_writers writers;
};

/**
 * struct dstb_last_written - the last record that was written to any disk: see description.c
 * @gen:	its generation
 * @hash:	of the description that it was written with; 0 matches none
 */
struct dstb_last_written {
	struct dstb_gen gen;
	u64 hash;
};

/**
 * struct dstb_quiesce - the latest quiesce of a volume. Under the lock of the node set
 * @begins:	a command holds the writes, and has not committed its record yet
 * @since:	when writes began to wait
 * @deadline:	jiffies at which it ends by itself
 * @generation:	index of its record
 * @released:	@generation of the last quiesce whose end the nodes have stored
 */
struct dstb_quiesce {
	bool begins;
	ktime_t since;
	unsigned long deadline;
	u64 generation;
	u64 released;
};

/**
 * struct dstb_members - the membership of a volume
 * @set:	its nodes, and the recovery core. This object is their owner
 * @wi:		its bitmap
 * @path:	its requests
 * @sync:	its resync
 * @super:	the content of the superblocks. After the start, only the meta_wq changes it
 * @kept:	NULL, or see dstb_super_keep()
 * @kept_lock:	protects @kept
 * @last_written: what the disks have got of @super. Only the meta_wq uses this
 * @stored:	the settings that a quorum is known to have. Under the lock of @set
 * @stored_writers: the same for the writers of a guest's disk. A change wakes @stored
 * @super_bufs:	DSTB_SUPER_BUF_SECTORS for work on the meta_wq
 * @map_io:	writes the extent map
 * @recall_work: clears the hot bits, and then pauses the nodes whose exports are being suspended
 * @commit_work: runs dstb_commit() on the meta_wq
 * @write_behind_work: looks after the write-behind nodes, on the meta_wq
 * @write_behind_forbidden: how many callers need all nodes in sync. Under set->nodes_lock
 * @write_behind_later: a command relies on the nodes that are in sync. Under set->nodes_lock
 * @generation:	index of the last committed record
 * @votes:	nodes that vote now
 * @request:	what the attachment wants of the next record. Any task sets it
 * @quiesce:	its latest quiesce
 * @assembled:	the volume was assembled, not created
 * @fenced:	why the volume is fenced, or empty. Under the lock of @path
 * @fenced_by:	the timeline of the disk that has shown this. Set once, with @fenced
 * @watch_work:	renews the lease, looks for silent disks, and sends heartbeats
 * @tick_work:	calls the policy's tick()
 * @ticks:	number of ticks so far; only @tick_work uses it
 * @pass_wanted: tick() has asked for a pass
 * @command:	the task that has the volume's control_lock for a command, or NULL
 * @command_since: jiffies at which it got the lock
 * @pass_rests:	the operator's pass has done what it can for now. DST_DISK_MOVING stays set
 */
struct dstb_members {
	struct dstb_node_set *set;
	struct dstb_write_intent *wi;
	struct dstb_io_path *path;
	struct dstb_sync *sync;
	struct dstb_super *super;
	struct dstb_super *kept;
	struct mutex kept_lock; /* protects kept */
	struct dstb_last_written last_written;
	struct dstb_settings stored;
	struct dstb_writers stored_writers;
	void *super_bufs;
	struct dstb_map_io map_io;
	struct work_struct recall_work;
	struct dstb_meta_work commit_work;
	struct dstb_meta_work write_behind_work;
	u32 write_behind_forbidden;
	bool write_behind_later;
	u64 generation;
	u32 votes;
	struct dstb_record_request request;
	struct dstb_quiesce quiesce;
	bool assembled;
	char fenced[DSTB_REASON_LEN];
	struct dstb_seen_fork fenced_by;
	struct delayed_work watch_work;
	struct delayed_work tick_work;
	u64 ticks;
	bool pass_wanted;
	struct task_struct __rcu *command;
	unsigned long command_since;
	bool pass_rests;
};

/* Returns true while a pass runs that the operator has started. Any context. */
static inline bool dstb_pass_is_ordered(const struct dstb_members *members)
{
	return READ_ONCE(members->super->mode) & DST_DISK_MOVING && !READ_ONCE(members->pass_rests);
}

static inline struct dstb_members *dstb_members_of(const struct dstb_node_set *set)
{
	return set->owner;
}

/* admission.c */
enum dstb_data_risk dstb_admit_instance(struct dstb_node *node);
void dstb_admit_added(struct dstb_node *node);
bool dstb_admit_new_disk(struct dstb_node *node);
void dstb_admit(struct dstb_node *node);

/* area.c */
int dstb_super_read_bitmap_seq(struct dstb_node *node, struct dstb_super *super);
int dstb_super_check_blank(struct dstb_endpoint *ep, u64 *sector);
int dstb_super_test_write(struct dstb_endpoint *ep);
int dstb_super_wipe(struct dstb_endpoint *ep);

/* callbacks.c */
u32 dstb_recovery_flags(const struct dstb_node *node);
void dstb_recovery_view(struct dstb_node *node, struct dstb_node_view *view);
void dstb_recovery_policy_changed(struct dstb_members *members);
bool dstb_recovery_retries(struct dstb_node *node, u32 *ms);
bool dstb_recovery_arbitrate(struct dstb_node *node, u64 theirs);
void dstb_tick_init(struct dstb_members *members);
void dstb_tick_start(struct dstb_members *members);
void dstb_tick_stop(struct dstb_members *members);

/* commit.c */
bool dstb_commit(struct dstb_members *members);
bool dstb_commit_description(struct dstb_members *members);
void dstb_commit_work_fn(void *arg);
int dstb_commit_refuse(const struct dstb_node_set *set, struct dstb_errmsg *errmsg);
int dstb_commit_check_votes(struct dstb_node_set *set, const struct dstb_node *leaving,
			    struct dstb_errmsg *errmsg);
int dstb_commit_before_change(struct dstb_members *members, const struct dstb_node *leaving,
			      struct dstb_errmsg *errmsg);
int dstb_commit_report_unstored(const struct dstb_node_set *set, struct dstb_errmsg *errmsg);
int dstb_commit_check_stored(struct dstb_node_set *set, struct dstb_errmsg *errmsg);
bool dstb_commit_may_amend(struct dstb_members *members);
bool dstb_member_has_data(struct dstb_node_set *set);
int dstb_member_first_commit(struct dstb_members *members, struct dstb_errmsg *errmsg);
void dstb_commit_clean(struct dstb_members *members);

/* description.c */
void dstb_description_update(struct dstb_members *members);
bool dstb_description_differs(const struct dstb_members *members);
void dstb_description_encode(struct dstb_members *members);
void dstb_description_note_tail(struct dstb_members *members);
void dstb_description_renew(struct dstb_members *members);
bool dstb_description_committed(struct dstb_members *members);

/* suspect.c */
bool dstb_member_commit_suspect(struct dstb_node_set *set, u32 extent, u8 flags);
bool dstb_member_commit_bit(struct dstb_node_set *set, u32 nr);
enum dstb_forget_cost dstb_member_forget_cost(const struct dstb_node *node, bool unverified);
void dstb_member_verify(const struct dstb_node *node);
int dstb_member_refuse_last(const struct dstb_node *node, struct dstb_errmsg *errmsg);
int dstb_member_check_forget(const struct dstb_node *node, bool unverified,
			     struct dstb_errmsg *errmsg);

/* join.c */
void dstb_join_failed(struct dstb_node *node, int err);
bool dstb_join_together(struct dstb_members *members);
bool dstb_join(struct dstb_node *node);
void dstb_join_explain(struct dstb_node *node);
void dstb_member_synced(struct dstb_node *node);

/* leave.c */
void dstb_member_add_to_table(struct dstb_node *node);
void dstb_member_lost(struct dstb_endpoint *ep, u32 bye, const char *reason);
void dstb_member_hung(struct dstb_endpoint *ep, const char *reason);
void dstb_member_suspending(struct dstb_endpoint *ep);
void dstb_member_recall_work_fn(struct work_struct *work);
void dstb_member_set_aside(struct dstb_node *node, const char *reason);
void dstb_member_fence(struct dstb_members *members, const struct dstb_label *theirs,
		       const char *reason);

/* life.c */
int dstb_life_init(struct dstb_node *node);
void dstb_life_start(struct dstb_node *node);
void dstb_life_stop(struct dstb_node *node);
void dstb_life_command(struct dstb_node *node, enum dstb_life_event event, const char *reason);
int dstb_life_suspend(struct dstb_node *node, struct dstb_errmsg *errmsg);
int dstb_life_remove(struct dstb_node *node, struct dstb_errmsg *errmsg);

/* link.c */
void dstb_link_connect_fn(struct work_struct *work);
void dstb_link_close_fn(struct work_struct *work);
void dstb_link_queue(struct dstb_life *life, struct work_struct *work);
void dstb_link_wait_for_disk(struct dstb_node *node);
int dstb_link_settle(struct dstb_node *node, struct dstb_errmsg *errmsg);

/* locations.c */
bool dstb_locations_forward_export(const struct dstb_node_set *set, char *name);
void dstb_locations_note_own(struct dstb_members *members);
void dstb_locations_note_new(struct dstb_node *node);
void dstb_locations_update(struct dstb_members *members);
void dstb_locations_set_primary(struct dstb_members *members, const char *host);

/* machines.c */
void dstb_machines_update(struct dstb_node_set *set);
void dstb_machines_add(struct dstb_node *node);

/* map_io.c */
void *dstb_map_alloc(const struct dstb_geometry *geo);
int dstb_map_read(struct dstb_endpoint *ep, const struct dstb_super *super, u32 side,
		  struct dstb_map *map, const char **why);
void dstb_map_prepare(struct dstb_map *map);
void dstb_map_io_compare(struct dstb_node *node);
void dstb_map_io_replaced(struct dstb_members *members, const struct dstb_map *old);
void dstb_map_io_found(struct dstb_node *node, const struct dstb_super *super);
void dstb_map_io_touch(struct dstb_members *members, u32 extent);
void dstb_map_io_changed(struct dstb_members *members, bool whole);
u32 dstb_map_io_plan(struct dstb_node *node);
bool dstb_map_io_plan_refresh(struct dstb_node *node);
bool dstb_map_io_copy(struct dstb_node *node);
blk_status_t dstb_map_io_write(struct dstb_node *node);
void dstb_map_io_stored(struct dstb_node *node, bool ok);
int dstb_map_io_reserve(struct dstb_node *node, const struct dstb_geometry *geo);
void dstb_map_io_init(struct dstb_members *members);
int dstb_map_io_track(struct dstb_members *members);
void dstb_map_io_exit(struct dstb_members *members);

/* members.c */
int dstb_member_init(struct dstb_members *members);
int dstb_member_init_regions(struct dstb_members *members);
void dstb_member_start(struct dstb_members *members);
void dstb_member_halt(struct dstb_node_set *set);
void dstb_member_stop(struct dstb_members *members, bool clean);
void dstb_member_exit(struct dstb_members *members);

/* quiesce.c */
void dstb_quiesce_publish(struct dstb_members *members);
void dstb_quiesce_end(struct dstb_members *members);
unsigned long dstb_quiesce_left(struct dstb_members *members);

/* relocate.c */
void dstb_relocate(struct dstb_node *node, const struct dstb_location *to);
bool dstb_relocate_if_own(struct dstb_node *node, const struct dstb_location *to);

/* assessment.c */
u32 dstb_assessment_rate_sample(const struct dstb_leg *leg);
unsigned long dstb_assessment_watch(struct dstb_members *members);
bool dstb_assessment_delays_resync(const struct dstb_node *node);
void dstb_assessment_new_policy(struct dstb_node_set *set);
void dstb_assessment_reset(struct dstb_node *node);

/* store.c */
bool dstb_store_records(struct dstb_members *members);
void dstb_store_refresh(void *arg);
void dstb_store_drain_all(struct dstb_node_set *set);
void dstb_store_init(struct dstb_node *node);

/* super.c */
int dstb_super_read(struct dstb_endpoint *ep, struct dstb_super *super, enum dstb_disk_state *state,
		    const char **why);
int dstb_super_refresh(struct dstb_endpoint *ep, const struct dstb_super *last,
		       struct dstb_super *super);
struct dstb_meta_io dstb_super_encode(struct dstb_node *node, u32 side);
void dstb_super_write(struct dstb_meta_io *mio);
blk_status_t dstb_super_promise(struct dstb_node *node);
int dstb_super_rewrite(struct dstb_node *node, struct dstb_super *super);
void dstb_super_store_fork(struct dstb_endpoint *ep, struct dstb_seen_fork fork);
void dstb_super_keep(struct dstb_members *members);
bool dstb_super_get(struct dstb_members *members, struct dstb_super *super, u64 *known);
int dstb_super_init(struct dstb_members *members);
void dstb_super_exit(struct dstb_members *members);

/* write_behind.c */
void dstb_write_behind_watch(struct dstb_members *members);
void dstb_write_behind_postpone(struct dstb_members *members, bool later);
void dstb_write_behind_forbid(struct dstb_members *members);
void dstb_write_behind_allow(struct dstb_members *members);
void dstb_write_behind_wait(struct dstb_members *members);
bool dstb_write_behind_end_all(struct dstb_members *members);
bool dstb_write_behind_stop(struct dstb_node *node);
void dstb_write_behind_work_fn(void *arg);
void dstb_write_behind_link_up(struct dstb_node *node);

/* watch.c */
void dstb_lease_renew(struct dstb_members *members);
void dstb_lease_wait(void);
bool dstb_watch_last_contact(struct dstb_members *members, unsigned long *time);
struct dstb_report dstb_watch_standbys(const struct dstb_node_set *set);
void dstb_watch_work_fn(struct work_struct *work);

#endif /* _DSTB_MEMBERS_H */
