/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An attachment ties a machine to a volume for longer than a struct dstb_volume lasts. With
 * failover, it makes the machine the primary or a standby. A raw volume is an attachment, too.
 *
 * Each has a thread, which takes one step at a time. Commands only ask it for something.
 */
#ifndef _DSTB_ATTACH_H
#define _DSTB_ATTACH_H

#include "attach/poller.h"
#include "attach/proxy.h"
#include "target/export.h"

/* Bits of dstb_attachment.requests. */
enum dstb_request_bit {
	DSTB_ASK_END,
	DSTB_ASK_STAY,		/* a command is about to ask for the end: don't claim the volume */
	DSTB_ASK_HAND_OVER,	/* the primary of a shared volume is to release it */
	DSTB_ASK_PROMOTE,	/* the standby is to become the primary now */
	DSTB_ASK_RECONNECT,	/* the export of a raw volume may have grown */
	DSTB_ASK_RESUME,	/* no other writer has had that export while it was restarted */
};

/**
 * struct dstb_primary - an attachment while it has the volume
 * @forward:	takes the requests of the standbys of a shared volume
 * @disk:	of the volume, with a reference
 * @contact:	jiffies at which it last had a quorum and a copy in sync
 * @last_complete_at: jiffies at which it last had all extents, or no standby was ready
 * @generation:	of the volume, when the attachment last copied its nodes
 * @sharing:	of the volume when it was made
 * @writers:	of a guest's disk, as its latest record has them or is about to
 */
struct dstb_primary {
	struct dstb_forward forward;
	struct gendisk *disk;
	unsigned long contact;
	unsigned long last_complete_at;
	u64 generation;
	enum dstb_sharing sharing;
	struct dstb_writers writers;
};

/**
 * struct dstb_standby - an attachment while another machine may have the volume
 * @next_claim:	jiffies before which it makes no claim
 * @ready_since: jiffies since which it could claim; 0 if it can't
 * @tries:	claims that have failed in a row
 * @error:	why the last one has failed
 * @wait_all_until: jiffies until which it waits for all nodes that answer, after a failed claim; or
 *		0
 * @yields_to:	after a demote: it makes no claim while the latest record has this writer's term
 * @takes_back:	it claims despite @yields_to, if no successor has appeared in time
 * @stepped_down: it has stepped down for lack of nodes, so the other standbys go first
 * @for_write:	it has asked for its own promotion, because a write waits for that
 * @fork:	see dstb_elect_standby()
 * @heard:	the DST_WIRE_NOTE_* that the nodes have reported
 * @notes:	the DST_WIRE_NOTE_* that it sends
 * @routed:	jiffies at which its requests last had a route, or no primary was heard
 * @failures:	demotes in a row because a service had failed
 * @failed:	jiffies of the last one
 * @asked:	jiffies at which it asked the primary to hand over; 0 if it does not wait for that
 * @has_primary: nodes with half of the votes hear a writer
 * @advice:	the next step for the reason of the attachment
 */
struct dstb_standby {
	unsigned long next_claim;
	unsigned long ready_since;
	u32 tries;
	char error[DSTB_MSG_LEN];
	unsigned long wait_all_until;
	u64 yields_to;
	bool takes_back;
	bool stepped_down;
	bool for_write;
	struct dstb_seen_fork fork;
	u16 heard;
	u16 notes;
	unsigned long routed;
	u32 failures;
	unsigned long failed;
	unsigned long asked;
	bool has_primary;
	enum dst_advice advice;
};

/**
 * struct dstb_attachment - this machine's part in a volume
 * @holder:	keeps its name
 * @list:	in the list of attachments, or empty
 * @serial:	increases with each new one, and is above that of each volume
 * @kref:	held by its thread, and by each caller of dstb_attach_get()
 * @client:	the name, uuid and namespace of the volume
 * @requests:	enum dstb_request_bit
 * @news:	wakes the thread
 * @steps:	counts the steps of the thread, for commands that wait for a result
 * @ended:	completes when the thread has removed everything
 * @step_lock:	held for each step, and by a command that takes one itself
 * @lock:	inside @step_lock. Changes of all that follows need both, so readers need one
 * @cfg:	the known nodes, and the options of this machine
 * @super:	the latest superblock that it has seen; NULL for a raw volume
 * @vol:	the volume with a reference, while this machine is the primary
 * @poller:	while it is a standby
 * @proxy:	the block device of a shared or raw volume
 * @reason:	why a standby could not take over, or empty
 * @since:	jiffies of the last change of its role, or of its connection if it is raw
 * @timeline:	the one that the users of a shared volume have seen, plus 1; or 0. Needs only
 *		@step_lock
 * @ticket:	by which the record of a guest's disk may name this machine as a writer; or 0
 * @expected_until: jiffies until which it looks for a record with a new @ticket; or 0. Needs only
 *		@step_lock
 * @primary:	needs only @step_lock
 * @standby:	needs only @step_lock, except for @standby.has_primary and @standby.notes
 */
struct dstb_attachment {
	struct dstb_name_owner holder;
	struct list_head list;
	u64 serial;
	struct kref kref;
	struct dstb_client client;
	unsigned long requests;
	struct completion news;
	u32 steps;
	struct completion ended;
	struct mutex step_lock; /* one step at a time */
	struct mutex lock; /* protects what status shows */
	struct dstb_volume_config *cfg;
	struct dstb_super *super;
	struct dstb_volume *vol;
	struct dstb_poller *poller;
	struct dstb_proxy *proxy;
	char reason[DSTB_REASON_LEN];
	unsigned long since;
	u64 timeline;
	u64 ticket;
	unsigned long expected_until;
	struct dstb_primary primary;
	struct dstb_standby standby;
};

/* The time that requests get to end before a hand-over. If they take longer, it is tried again. */
#define DSTB_HAND_OVER_WAIT	(HZ / 2)

static inline void dstb_attach_ask(struct dstb_attachment *att, enum dstb_request_bit request)
{
	set_bit(request, &att->requests);
	smp_mb__after_atomic(); /* ask, then wake: pairs with thread_fn() */
	complete(&att->news);
}

/* attachment.c */
struct dstb_attachment *dstb_attach_new(struct net *net, const struct dstb_volume_config *cfg,
					bool raw);
int dstb_attach_run(struct dstb_attachment *att, struct dstb_errmsg *errmsg);
void dstb_attach_discard(struct dstb_attachment *att);
struct dstb_attachment *dstb_attach_get(struct net *net, const char *name);
struct dstb_attachment *dstb_attach_next(struct net *net, u64 serial, const char *name);
void dstb_attach_put(struct dstb_attachment *att);
void dstb_attach_net_exit(struct net *net);

/* commands.c */
int dstb_attach_make(struct net *net, struct dstb_volume_config *cfg, bool assemble,
		     struct dstb_volume **volp, struct dstb_errmsg *errmsg);
int dstb_attach_volume(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
		       struct dstb_errmsg *errmsg);
int dstb_attach_standby(struct net *net, struct dstb_volume_config *cfg,
			struct dstb_errmsg *errmsg);
int dstb_attach_raw(struct net *net, const struct dstb_volume_config *cfg,
		    struct dstb_errmsg *errmsg);
int dstb_attach_stop(struct dstb_attachment *att, bool force, struct dstb_errmsg *errmsg);
int dstb_attach_demote(struct dstb_attachment *att, bool force, bool failed, const char *to,
		       struct dstb_errmsg *errmsg);
int dstb_attach_promote(struct dstb_attachment *att, struct dstb_errmsg *errmsg);
int dstb_attach_clear(struct dstb_attachment *att, struct dstb_errmsg *errmsg);
int dstb_attach_resize(struct dstb_attachment *att, struct dstb_errmsg *errmsg);
int dstb_attach_resume(struct dstb_attachment *att, struct dstb_errmsg *errmsg);

/* primary.c */
int dstb_primary_begin(struct dstb_attachment *att, struct dstb_volume *vol,
		       struct dstb_errmsg *errmsg);
unsigned long dstb_primary_step(struct dstb_attachment *att);
void dstb_primary_end(struct dstb_attachment *att, enum dstb_stop how, const char *why);

/* raw.c */
int dstb_raw_begin(struct dstb_attachment *att, struct dstb_errmsg *errmsg);
unsigned long dstb_raw_step(struct dstb_attachment *att);

/* shared.c */
int dstb_shared_prepare(struct dstb_attachment *att);
int dstb_shared_show(struct dstb_attachment *att, struct dstb_errmsg *errmsg);
void dstb_shared_hold(struct dstb_attachment *att);
bool dstb_shared_open(struct dstb_attachment *att, struct block_device *bdev, u64 timeline);
void dstb_shared_step(struct dstb_attachment *att);

/* view.c */
int dstb_view_first(struct dstb_attachment *att, struct dstb_errmsg *errmsg);
bool dstb_view_update(struct dstb_attachment *att);
void dstb_view_close(struct dstb_attachment *att);
const struct dstb_super *dstb_view_super(const struct dstb_attachment *att, u32 i);

/* writer.c */
void dstb_writer_stand_by(struct dstb_attachment *att);
void dstb_writer_lead(struct dstb_attachment *att);
bool dstb_writer_is_busy(const struct dstb_attachment *att);
void dstb_writer_step_down(struct dstb_attachment *att);
int dstb_writer_set_ticket(struct dstb_attachment *att, u64 ticket, struct dstb_errmsg *errmsg);
int dstb_writer_name(struct dstb_attachment *att, enum dstb_naming how,
		     const struct dstb_writer *who, struct dstb_errmsg *errmsg);

/* standby.c */
unsigned long dstb_standby_step(struct dstb_attachment *att);

#endif /* _DSTB_ATTACH_H */
