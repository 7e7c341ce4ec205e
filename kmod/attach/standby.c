// SPDX-License-Identifier: GPL-2.0
/*
 * A standby claims the volume when more than half of the nodes have heard no writer for the
 * failover time, or were released, and these nodes would win an election. The claim is an assembly
 * from only these nodes. So it waits neither for a dead machine, nor for a lease.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/netlink.h>
#include <linux/random.h>
#include <linux/slab.h>

#include "attach/attach.h"
#include "policy/policy.h"

#define POLL		(HZ / 4)
#define POLL_FAST	(HZ / 25)
/* A better standby gets this much of a head start. */
#define RANK_DELAY	msecs_to_jiffies(300)
/* Equal standbys would each get some of the nodes. So each has its own turn. */
#define TURN		(RANK_DELAY / 4)
#define NOTICE		(HZ + POLL) /* a standby learns of a release with its next PING */
#define REREAD		(3 * HZ / 2) /* until the lookout reads a node that has fallen silent */
#define OVERDUE		(DSTB_READ_AGAIN + 5 * HZ) /* a disk that was not read for so long hangs */
#define HAND_OVER_LIMIT	(DSTB_HAND_OVER_WAIT + HZ / 4) /* then the primary has not released */

/**
 * struct survey - what the lookout has found
 * @labels:	of the nodes that count, else NULL
 * @election:	among them
 * @outcome:	its result
 * @complete:	all nodes count
 * @own_index:	of a node of this machine in the record, or 0
 * @own_copy:	an export of this machine has a copy
 * @own_in_sync: that copy is in sync
 * @has_rival:	so is a copy on a machine other than this one and the primary
 */
struct survey {
	const struct dstb_label *labels[DSTB_MAX_NODES];
	struct dstb_election election;
	enum dstb_outcome outcome;
	bool complete;
	u32 own_index;
	bool own_copy;
	bool own_in_sync;
	bool has_rival;
};

/* Returns true if member @id has the same address as the primary's own node. */
static bool is_with_primary(const struct dstb_super *super, u64 id)
{
	const struct dstb_record *record = &super->label.record;
	u32 i = dstb_record_find(record, id), k = dstb_record_find(record, super->primary_node);
	const struct dst_disk_location *at;

	if (i == record->nr || k == record->nr)
		return false;
	at = &super->nodes[i].location;
	return i == k || (at->transport && !memcmp(at->address, super->nodes[k].location.address,
						   sizeof(at->address)));
}

/* A disk may hang behind a target that answers. So it must have been read since it fell silent. */
static bool is_silent(struct dstb_lookout *lookout, u32 i, s64 ms)
{
	return dstb_lookout_silence(lookout, i) >= ms &&
	       (!ms || READ_ONCE(lookout->nodes[i].was_silent));
}

static void note_copy(const struct dstb_attachment *att, struct survey *s,
		      const struct dstb_super *super, bool own)
{
	u32 flags = dstb_label_own_flags(&super->label);

	if (flags & DST_DISK_NODE_WITNESS)
		return;
	if (!own) {
		s->has_rival |= flags & DST_DISK_NODE_IN_SYNC &&
				!is_with_primary(att->super, super->label.id);
		return;
	}
	s->own_index = super->index;
	s->own_copy = true;
	s->own_in_sync |= flags & DST_DISK_NODE_IN_SYNC;
}

/* Elects among the nodes that are silent for @ms. If @without is set, the primary's don't count. */
static void elect(struct dstb_attachment *att, struct survey *s, s64 ms, bool without)
{
	const struct dstb_super *super;
	u32 nr = att->lookout->nr, i, k;

	guard(mutex)(&att->lookout->lock);
	s->complete = true;
	for (i = 0; i < nr; i++) {
		super = dstb_sight_super(att, i);
		s->labels[i] = super && is_silent(att->lookout, i, ms) ? &super->label : NULL;
		if (super && without && is_with_primary(att->super, super->label.id))
			s->labels[i] = NULL;
		for (k = 0; k < i && s->labels[i]; k++)
			if (s->labels[k] && s->labels[k]->id == super->label.id)
				s->labels[i] = NULL;
		s->complete &= !!s->labels[i];
		if (super)
			note_copy(att, s, super, att->cfg->nodes[i].path[0]);
	}
	s->outcome = dstb_elect(&s->election, s->labels, nr, DSTB_RISK_NONE, NULL);
}

/* Returns how many nodes have heard a writer just now. */
static u32 count_hearing(struct dstb_attachment *att)
{
	u32 hear = 0, i;
	s64 silence;

	for (i = 0; i < att->lookout->nr; i++) {
		silence = dstb_lookout_silence(att->lookout, i);
		hear += silence != DSTB_NO_ANSWER && silence < DSTB_QUIET_MS;
	}
	return hear;
}

/* Returns true if the primary may have left just now, so that it pays to ask all nodes at once. */
static bool has_hint(struct dstb_attachment *att)
{
	u32 i;

	for (i = 0; i < att->lookout->nr; i++)
		if (dstb_lookout_silence(att->lookout, i) == DST_WIRE_RELEASED)
			return true;
	return att->proxy && !dstb_proxy_is_open(att->proxy);
}

static bool has_policy(const struct dstb_attachment *att)
{
	guard(mutex)(&dstb_policy_lock);
	return dstb_policy_find(att->super->policy);
}

/* Only a failed service makes a standby pause for so long. */
static bool is_penalized(const struct dstb_standby *standby)
{
	return standby->failures && time_before(jiffies + 10 * HZ, standby->next_claim);
}

/* Returns why this machine makes no claim, whatever the nodes say; or NULL. */
static const char *abstains(struct dstb_attachment *att, const struct survey *s)
{
	struct dstb_standby *standby = &att->standby;

	if (standby->yields_to && dstb_term_above(0, standby->yields_to) !=
				  dstb_term_above(0, att->super->label.record.gen.term))
		standby->yields_to = 0;
	if (!att->super->failover_ms)
		return "failover is turned off";
	if (test_bit(DSTB_ASK_STAY, &att->requests))
		return "it is being stopped";
	if (standby->yields_to)
		return "it was demoted. 'dstctl volume promote' takes the volume back";
	if (is_penalized(standby))
		return "a service has failed here lately";
	if (att->super->mode & DST_DISK_POLICY_VOTES && !has_policy(att))
		return "the policy of the volume decides about its quorum, and is not loaded";
	if (att->super->shared && !s->own_copy)
		return "no export of this machine has a copy";
	return NULL;
}

static const char *outcome_text(const struct survey *s, bool has_primary)
{
	switch (s->outcome) {
	case DSTB_ELECTED:
		return NULL;
	case DSTB_SPLIT_BRAIN:
		return "the nodes have a split brain";
	case DSTB_NO_COPY:
		return has_primary ? "only the primary has a copy in sync" :
				     "it reaches no copy in sync. The others have missed writes";
	default:
		return has_primary ? "it reaches too few nodes beside the primary's" :
				     "it reaches too few nodes";
	}
}

/*
 * Returns false if some extent may have no current copy on the nodes that this machine reaches. A
 * standby has no map, so it assumes that any nodes may share an extent.
 */
static bool reaches_all_data(struct dstb_attachment *att)
{
	const struct dstb_record *record = &att->super->label.record;
	DECLARE_BITMAP(reached, DSTB_MAX_NODES + 1) = {};
	const struct dstb_super *super;
	u32 missing = 0, stale = 0, i;

	guard(mutex)(&att->lookout->lock);
	for (i = 0; i < att->lookout->nr; i++) {
		super = dstb_sight_super(att, i);
		if (super && is_silent(att->lookout, i, 0) &&
		    jiffies - READ_ONCE(att->lookout->nodes[i].answered) < OVERDUE)
			__set_bit(dstb_record_find(record, super->label.id), reached);
	}
	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++) {
		if (record->entries[i].rank && !test_bit(i, reached))
			return false;
		if (dstb_record_in_sync(record, i))
			missing += !test_bit(i, reached);
		else
			stale++;
	}
	return !missing || missing + stale < att->super->geo.copies;
}

/* The primary counts only the standbys that would take over. */
static void tell_ready(struct dstb_lookout *lookout, bool ready)
{
	u16 flags = ready ? DST_WIRE_F_READY : 0;

	if (lookout->set.client.ping_flags == flags)
		return;
	WRITE_ONCE(lookout->set.client.ping_flags, flags);
	dstb_lookout_ask(lookout, DSTB_READ_AGAIN);
}

/* Tells the operator whether this machine could take over. Returns true if it would try. */
static bool judge(struct dstb_attachment *att, struct survey *s)
{
	u32 hearing = count_hearing(att);
	bool has_primary = 2 * hearing >= att->super->label.record.nr;
	bool has_data = reaches_all_data(att);
	const char *why, *obstacle;

	elect(att, s, 0, has_primary);
	why = abstains(att, s);
	tell_ready(att->lookout, !why && has_data);
	if (has_primary) {
		att->standby.error[0] = 0;
		att->standby.tries = 0;
	}
	/* A pause was to let another machine claim the volume, and one has done so. */
	if (has_primary && !att->standby.has_primary && !is_penalized(&att->standby))
		att->standby.next_claim = jiffies;
	if (!has_primary && hearing && !s->complete)
		obstacle = "it reaches only some nodes, and one of them still hears a primary";
	else
		obstacle = outcome_text(s, has_primary);
	if (!obstacle && !has_data)
		obstacle = "it does not reach a node that may have the last copy of some data";
	guard(mutex)(&att->lock);
	att->standby.has_primary = has_primary;
	strscpy(att->reason, why ?: obstacle ?: att->standby.error);
	return !why;
}

/* Two standbys may each have got some nodes. Both wait for a random time. */
static void back_off(struct dstb_attachment *att, const char *why)
{
	struct dstb_standby *standby = &att->standby;
	u32 ms = 200U << min(standby->tries++, 5U);

	if (strcmp(standby->error, why))
		pr_warn("volume %s: can't take over: %s\n", att->client.name, why);
	strscpy(standby->error, why);
	standby->wary_until = (jiffies + 6 * msecs_to_jiffies(att->super->failover_ms)) ?: 1;
	standby->next_claim = jiffies + msecs_to_jiffies(get_random_u32_inclusive(ms / 4, ms));
}

static void claim(struct dstb_attachment *att, const struct survey *s)
{
	struct dstb_volume_config *cfg = att->cfg;
	struct netlink_ext_ack extack = {};
	struct dstb_volume *vol;
	int err;
	u32 i;

	for (i = 0; i < cfg->nr_nodes; i++)
		__assign_bit(i, cfg->absent, !s->labels[i]);
	cfg->opts.open_mode = DSTB_OPEN_IF_SILENT;
	cfg->opts.role = DST_ROLE_WRITER;
	cfg->risk = DSTB_RISK_NONE;
	cfg->unattended = false;
	err = dstb_volume_make(att->client.net, cfg, true, &vol, &extack);
	if (!err) {
		pr_info("volume %s: this machine has taken over\n", att->client.name);
		err = dstb_primary_begin(att, vol, &extack);
		dstb_volume_put(vol);
	}
	if (err && att->vol)
		dstb_primary_end(att, DSTB_STOP_FORCE, "its block device can't be added");
	if (err)
		back_off(att, extack._msg ?: "out of memory");
}

/*
 * After a failed claim, postpones the next one while a node has heard a writer lately. A silent
 * node may accept no writer, because its disk hangs. Two standbys would each wait for it with one
 * good node, in turns, and neither would ever find both good nodes free.
 */
static void wait_for_rivals(struct dstb_attachment *att)
{
	struct dstb_standby *standby = &att->standby;
	u32 ms = att->super->failover_ms, i;
	s64 silence;

	if (!standby->wary_until ||
	    time_after(jiffies, standby->ready_since + msecs_to_jiffies(2 * ms)))
		return;
	for (i = 0; i < att->lookout->nr; i++) {
		silence = dstb_lookout_silence(att->lookout, i);
		if (silence != DSTB_NO_ANSWER && silence < ms &&
		    time_before(standby->next_claim, jiffies + REREAD))
			standby->next_claim = jiffies + REREAD;
	}
}

/* Claims the volume if it is time. A machine with --prefer goes first, then a copy in sync. */
static void consider(struct dstb_attachment *att, struct survey *s)
{
	unsigned long delay = RANK_DELAY * (!s->own_in_sync ? 2 : !att->cfg->prefer) +
			      TURN * (s->own_index % 4);
	struct dstb_standby *standby = &att->standby;

	elect(att, s, att->super->failover_ms, false);
	if (s->outcome != DSTB_ELECTED) {
		standby->ready_since = 0;
		return;
	}
	standby->ready_since = standby->ready_since ?: jiffies ?: 1;
	/* The standbys of a shared volume lose their sessions, so they all look at once. */
	if (s->has_rival && !att->cfg->prefer && !att->proxy && has_hint(att))
		delay += NOTICE;
	/* A node that is left out must be resynced, so even a promote waits for its report. */
	if (test_bit(DSTB_ASK_PROMOTE, &att->requests))
		delay = s->complete ? 0 : RANK_DELAY / 2;
	wait_for_rivals(att);
	if (time_before(jiffies, standby->next_claim) ||
	    time_before(jiffies, standby->ready_since + delay))
		return;
	standby->ready_since = 0;
	claim(att, s);
}

/* Asks the primary of a shared volume to release it. Returns true while that may still happen. */
static bool ask_primary(struct dstb_attachment *att, struct survey *s)
{
	struct dstb_standby *standby = &att->standby;
	struct dstb_proxy *proxy = att->proxy;

	if (standby->asked && time_before(jiffies, standby->asked + HAND_OVER_LIMIT))
		return true;
	if (standby->asked) {
		/* The requests have waited long enough. They get a turn before the next attempt. */
		standby->asked = 0;
		standby->next_claim = jiffies + HZ;
	}
	if (!test_bit(DSTB_ASK_PROMOTE, &att->requests) || !dstb_proxy_is_open(proxy) ||
	    time_before(jiffies, standby->next_claim))
		return false;
	/* The primary stays alive, so its nodes count. */
	elect(att, s, 0, false);
	if (s->outcome != DSTB_ELECTED || abstains(att, s))
		return false;
	dstb_proxy_shut(proxy, DSTB_PROXY_HOLDS);
	if (!dstb_proxy_drain(proxy, DSTB_HAND_OVER_WAIT / 2)) {
		dstb_proxy_open(proxy, NULL);
		standby->next_claim = jiffies + HZ / 2;
		return false;
	}
	dstb_proxy_disconnect(proxy, DST_WIRE_F_HAND_OVER);
	standby->asked = jiffies ?: 1;
	return true;
}

/* Returns the jiffies until the next step. */
unsigned long dstb_standby_step(struct dstb_attachment *att)
{
	struct survey *s __free(kfree) = kzalloc(sizeof(*s), GFP_KERNEL);
	bool hurry = test_bit(DSTB_ASK_PROMOTE, &att->requests);

	if (!s || !dstb_sight_update(att) || dstb_shared_prepare(att))
		return HZ;
	/* A time in the past must not wrap around into the future. */
	if (time_after(jiffies, att->standby.next_claim))
		att->standby.next_claim = jiffies;
	if (time_after(jiffies, att->standby.wary_until))
		att->standby.wary_until = 0;
	if (judge(att, s))
		consider(att, s);
	if (att->vol || !att->lookout)
		return 0;
	if (att->proxy && !ask_primary(att, s))
		dstb_shared_step(att);
	/* A former primary must read the record of its successor, to name it and to be ready. */
	if (att->standby.has_primary &&
	    (att->standby.yields_to || time_in_range(jiffies, att->since, att->since + 3 * HZ)))
		dstb_lookout_ask(att->lookout, HZ / 2);
	else if (hurry || has_hint(att))
		dstb_lookout_ask(att->lookout, 2 * HZ);
	/* An outage that lasts is not worth a quick answer. */
	if (hurry || att->standby.ready_since || (!att->standby.has_primary && !*att->reason))
		return POLL_FAST;
	return has_hint(att) ? POLL / 3 : POLL;
}
