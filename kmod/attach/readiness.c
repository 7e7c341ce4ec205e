// SPDX-License-Identifier: GPL-2.0
/*
 * Could a standby take over if the primary's machine failed now? Only the standby knows which nodes
 * it reaches, so it decides. It has no map, so the primary tells it whether other machines have all
 * data. Both send notes in their PINGs, and the targets pass them on.
 */
#include <linux/crc32c.h>
#include <linux/inet.h>
#include <net/ipv6.h>

#include "attach/readiness.h"
#include "policy/policy.h"

#define TAKE_BACK	(8 * HZ)	/* after a demote that has found no successor */
#define ROUTE_TIME	(5 * HZ)	/* a new primary is found sooner */

/* ---- the election ---- */

/* Returns true if member @id is on the machine of the primary. */
static bool is_with_primary(const struct dstb_super *super, u64 id)
{
	const struct dstb_record *record = &super->label.record;
	u32 i = dstb_record_find(record, id), k = dstb_record_find(record, super->primary_node);

	return i < record->nr && k < record->nr && dstb_record_same_machine(record, i, k);
}

/* Returns true if member @id would give no vote after the loss of the primary's machine. */
static bool is_useless(const struct dstb_super *super, u64 id)
{
	u32 i = dstb_record_find(&super->label.record, id);

	return is_with_primary(super, id) ||
	       (i < super->label.record.nr && super->nodes[i].unwritable);
}

/* A disk may hang behind a target that answers. So it must have been read since it fell silent. */
static bool is_silent(struct dstb_poller *poller, u32 i, s64 ms)
{
	return dstb_poller_silence(poller, i) >= ms &&
	       (!ms || READ_ONCE(poller->nodes[i].was_silent));
}

/*
 * Returns true if a claim could use node @i, which must be silent for @ms. A real claim tries even
 * a barred node, because the last attempt to connect is some seconds old.
 */
static bool is_usable(struct dstb_poller *poller, u32 i, s64 ms)
{
	return is_silent(poller, i, ms) && (ms || !READ_ONCE(poller->nodes[i].barred)) &&
	       jiffies - READ_ONCE(poller->nodes[i].answered) < DSTB_OVERDUE;
}

static void note_copy(const struct dstb_attachment *att, struct dstb_poll *s,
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
	s->own_in_sync |= flags & DST_DISK_NODE_IN_SYNC;
}

/* Elects among the nodes that are silent for @ms. If @without is set, the primary's don't count. */
void dstb_readiness_poll(struct dstb_attachment *att, struct dstb_poll *s, s64 ms, bool without)
{
	const struct dstb_super *super;
	u32 nr = att->poller->nr, i, k;

	guard(mutex)(&att->poller->lock);
	s->complete = true;
	for (i = 0; i < nr; i++) {
		super = dstb_view_super(att, i);
		s->readable[i] = super ? &super->label : NULL;
		s->labels[i] = super && is_usable(att->poller, i, ms) ? &super->label : NULL;
		if (super && without && is_useless(att->super, super->label.id))
			s->labels[i] = NULL;
		for (k = 0; k < i && s->labels[i]; k++)
			if (s->labels[k] && s->labels[k]->id == super->label.id)
				s->labels[i] = NULL;
		s->complete &= !!s->labels[i];
		if (super)
			note_copy(att, s, super, att->cfg->nodes[i].at.path[0]);
	}
	s->outcome = dstb_elect_standby(&s->election, &att->standby.fork, s->readable, s->labels,
					nr);
	att->poller->fork = att->standby.fork;
}

/* Counts the members that have heard a writer just now. */
static struct dstb_votes count_hearing(struct dstb_attachment *att)
{
	const struct dstb_record *record = &att->super->label.record;
	struct dstb_votes hearing = {};
	s64 silence;
	u32 i, k;

	for (k = 0; k < att->poller->nr; k++) {
		silence = dstb_poller_silence(att->poller, k);
		i = dstb_record_find(record, att->cfg->nodes[k].id);
		if (i < record->nr && silence != DSTB_NO_ANSWER && silence < DSTB_QUIET_MS)
			dstb_votes_add(&hearing, record, i);
	}
	return hearing;
}

/* ---- the standby ---- */

/* Returns what a record has for the name or the address of a machine; not 0. */
u32 dstb_successor_id(const char *machine)
{
	return crc32c(~0U, machine, strlen(machine)) ?: 1;
}

/* Returns true if the record names this standby as the next primary. Needs the step_lock. */
bool dstb_is_successor(const struct dstb_attachment *att)
{
	const struct dstb_session *session;
	char own[INET6_ADDRSTRLEN];
	u32 i;

	guard(rcu)();
	for (i = 0; i < att->poller->nr; i++) {
		session = rcu_dereference(att->poller->nodes[i].ep->session);
		if (!session)
			continue;
		if (ipv6_addr_v4mapped(&session->own))
			scnprintf(own, sizeof(own), "%pI4", &session->own.s6_addr32[3]);
		else
			scnprintf(own, sizeof(own), "%pI6c", &session->own);
		if (dstb_successor_id(own) == att->super->successor)
			return true;
	}
	scnprintf(own, sizeof(own), "%.*s", (int)strcspn(att->cfg->host, "."), att->cfg->host);
	return dstb_successor_id(own) == att->super->successor ||
	       dstb_successor_id(att->cfg->host) == att->super->successor;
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

/* As for dstb_locations_forward_export(), the disk of a copy need not work. */
static bool has_forward_export(const struct dstb_attachment *att)
{
	const struct dstb_record *record = &att->super->label.record;
	const struct dstb_node_config *node;
	u32 i;

	for (node = att->cfg->nodes; node < att->cfg->nodes + att->cfg->nr_nodes; node++) {
		i = dstb_record_find(record, node->id);
		if (node->at.path[0] && i < record->nr && !dstb_record_is_witness(record, i) &&
		    dstb_export_instance_of(att->client.net, dstb_location_export(&node->at)))
			return true;
	}
	return dstb_export_is_diskless(att->client.net, att->client.name);
}

/* Returns why this machine makes no claim, whatever the nodes say; or NULL. May set @advice. */
const char *dstb_readiness_abstains(struct dstb_attachment *att, enum dst_advice *advice)
{
	struct dstb_standby *standby = &att->standby;

	if (standby->yields_to && dstb_term_above(0, standby->yields_to) !=
				  dstb_term_above(0, att->super->label.record.gen.term))
		standby->yields_to = 0;
	if (standby->takes_back && jiffies - att->since > TAKE_BACK)
		standby->yields_to = 0;
	if (!att->super->failover_ms)
		return "failover is turned off";
	if (test_bit(DSTB_ASK_STAY, &att->requests))
		return "it is being stopped";
	if (att->cfg->client)
		return "it is attached as a client";
	if (standby->yields_to) {
		*advice = DST_ADVICE_DEMOTED;
		return "it was demoted";
	}
	if (is_penalized(standby))
		return "a service has failed here lately";
	if (att->super->shared && !has_forward_export(att)) {
		*advice = DST_ADVICE_STANDBY_FORWARD_EXPORT;
		return "no export of this machine has a copy, so other standbys could not reach it";
	}
	return NULL;
}

/*
 * Returns false if some extent may have fewer than @copies, which is 1 or min_copies, on the nodes
 * that this machine reaches. If @without is set, the primary's don't count. Beyond what the primary
 * says, this assumes that any nodes may share an extent.
 */
static bool reaches_copies(struct dstb_attachment *att, bool without, u32 copies)
{
	u16 note = copies > 1 ? DST_WIRE_NOTE_FEW_COPIES : DST_WIRE_NOTE_NEEDED;
	const struct dstb_record *record = &att->super->label.record;
	bool needed = att->standby.heard & note, its;
	DECLARE_BITMAP(reached, DSTB_MAX_NODES + 1) = {};
	u32 missing = 0, elsewhere = 0, stale = 0, i;
	const struct dstb_super *super;

	guard(mutex)(&att->poller->lock);
	for (i = 0; i < att->poller->nr; i++) {
		super = dstb_view_super(att, i);
		if (super && is_usable(att->poller, i, 0))
			__set_bit(dstb_record_find(record, super->label.id), reached);
	}
	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++) {
		its = is_with_primary(att->super, record->entries[i].id);
		stale += !dstb_record_in_sync(record, i);
		if (test_bit(i, reached) && !(without && its))
			continue;
		if (record->entries[i].rank)
			return false;
		missing += dstb_record_in_sync(record, i);
		elsewhere += dstb_record_in_sync(record, i) && !its;
	}
	if (needed && without)
		return false;
	return !missing || (!elsewhere && !needed) ||
	       missing + stale + copies <= dstb_full_copies(&att->super->geo);
}

/* Returns the DST_WIRE_NOTE_* for what keeps this machine from taking over, or 0. */
static u16 find_obstacle(struct dstb_attachment *att, const struct dstb_poll *s, bool has_primary,
			 const char **text)
{
	switch (s->outcome) {
	case DSTB_ELECTED:
		if (reaches_copies(att, has_primary, 1))
			return 0;
		*text = reaches_copies(att, false, 1) ?
			"some data may have no copy beside those of the primary" :
			"it does not reach a node that may have the last copy of some data";
		return DST_WIRE_NOTE_NO_COPY;
	case DSTB_SPLIT_BRAIN:
		*text = "split brain: some nodes were started without a quorum";
		return DST_WIRE_NOTE_FOREIGN;
	case DSTB_NO_COPY:
		*text = has_primary ? "only the primary has a copy in sync" :
				      "it reaches no copy in sync. The others have missed writes";
		return DST_WIRE_NOTE_NO_COPY;
	default:
		*text = has_primary ? "it reaches too few nodes beside the primary's" :
				      "it reaches too few nodes";
		return DST_WIRE_NOTE_NO_QUORUM;
	}
}

static bool sees_newer_disk(const struct dstb_poller *poller)
{
	u32 i;

	for (i = 0; i < poller->nr; i++)
		if (READ_ONCE(poller->nodes[i].newer))
			return true;
	return false;
}

/* The silent nodes may be of the old timeline, and win. Then the claim would be refused. */
static bool sees_two_timelines(struct dstb_attachment *att)
{
	const struct dstb_super *super;
	const struct dstb_label *label;
	u32 i;

	guard(mutex)(&att->poller->lock);
	for (i = 0; i < att->poller->nr; i++) {
		super = dstb_view_super(att, i);
		label = super ? &super->label : NULL;
		if (!is_silent(att->poller, i, DSTB_QUIET_MS) &&
		    !dstb_find_foreign(&att->super->label.record, &label, 1))
			return true;
	}
	return false;
}

static u16 standby_notes(struct dstb_attachment *att, u16 obstacle, bool hears, bool has_primary)
{
	struct dstb_standby *standby = &att->standby;
	u16 notes = obstacle;

	if (!att->proxy || READ_ONCE(att->proxy->mode) != DSTB_PROXY_HOLDS || !hears ||
	    time_before(standby->routed, att->since))
		standby->routed = jiffies;
	if (jiffies - standby->routed > ROUTE_TIME)
		notes |= DST_WIRE_NOTE_NO_ROUTE;
	if (!has_policy(att))
		notes |= DST_WIRE_NOTE_NO_POLICY;
	if (!obstacle && !reaches_copies(att, has_primary, att->super->geo.min_copies))
		notes |= DST_WIRE_NOTE_NO_WRITES;
	if (!(obstacle & (DST_WIRE_NOTE_ABSTAINS | DST_WIRE_NOTE_FOREIGN)) &&
	    reaches_copies(att, false, 1))
		notes |= DST_WIRE_NOTE_WILLING;
	if (standby->heard & DST_WIRE_NOTE_CHOOSES && notes & DST_WIRE_NOTE_WILLING &&
	    dstb_is_successor(att))
		notes |= DST_WIRE_NOTE_NAMED | (obstacle ? 0 : DST_WIRE_NOTE_CHOSEN);
	if (notes & DST_WIRE_NOTE_WILLING && att->cfg->prefer)
		notes |= DST_WIRE_NOTE_PREFERRED;
	return notes;
}

static void publish_notes(struct dstb_poller *poller, u16 flags, u16 notes)
{
	struct dstb_client *client = &poller->client;

	if (client->ping_flags == flags && client->notes == notes)
		return;
	WRITE_ONCE(client->ping_flags, flags);
	WRITE_ONCE(client->notes, notes);
	dstb_poller_ask(poller, DSTB_READ_AGAIN);
}

/* News from the primary means that it has made a record. */
static void track_primary(struct dstb_attachment *att, bool has_primary)
{
	struct dstb_standby *standby = &att->standby;
	u16 heard = dstb_poller_notes(att->poller);

	if ((heard ^ standby->heard) & DSTB_PRIMARY_NOTES)
		dstb_poller_ask(att->poller, 0);
	else if (heard & DST_WIRE_NOTE_CHOOSES)
		dstb_poller_ask(att->poller, HZ / 2);
	standby->heard = heard;
	if (!has_primary)
		return;
	standby->error[0] = 0;
	standby->tries = 0;
	standby->stepped_down &= jiffies - att->since < ROUTE_TIME;
	/* End the pause between claims: it was to let another machine claim, and one has. */
	if (!standby->has_primary && !is_penalized(standby))
		standby->next_claim = jiffies;
}

/* Tells the operator and the primary whether this machine could take over. True if it would try. */
bool dstb_readiness_update(struct dstb_attachment *att, struct dstb_poll *s)
{
	struct dstb_votes hearing = count_hearing(att);
	bool has_primary = dstb_votes_commit(&hearing, &att->super->label.record);
	enum dst_advice advice = DST_ADVICE_NONE;
	const char *why, *text = NULL;
	u16 obstacle, notes;

	track_primary(att, has_primary);
	dstb_readiness_poll(att, s, 0, has_primary);
	if (sees_two_timelines(att))
		s->outcome = DSTB_SPLIT_BRAIN;
	why = dstb_readiness_abstains(att, &advice);
	obstacle = why ? DST_WIRE_NOTE_ABSTAINS : find_obstacle(att, s, has_primary, &text);
	if (!has_primary && hearing.members && !s->complete && obstacle != DST_WIRE_NOTE_FOREIGN) {
		text = "it reaches only some nodes, and one of them still hears a primary";
		obstacle = obstacle ?: DST_WIRE_NOTE_CUT_OFF;
	}
	if (!why && text && sees_newer_disk(att->poller)) {
		text = "the volume needs a newer DST";
		advice = DST_ADVICE_NEWER;
	}
	notes = standby_notes(att, obstacle, hearing.members, has_primary);
	publish_notes(att->poller, obstacle ? 0 : DST_WIRE_F_READY, notes);
	guard(mutex)(&att->lock);
	att->standby.has_primary = has_primary;
	att->standby.notes = notes;
	att->standby.advice = advice;
	strscpy(att->reason, why ?: text ?: att->standby.error);
	return !why;
}

/* ---- the primary ---- */

/* Returns the DSTB_COPY_NOTES: which copies the other machines lack. Process context. */
u16 dstb_primary_notes(struct dstb_node_set *set, enum dstb_others others)
{
	bool here[DSTB_MAX_NODES];
	u32 i;

	guard(spinlock_irq)(&set->lock);
	for (i = 0; i < set->nr_nodes; i++)
		here[i] = set->nodes[i]->disk.here;
	if (dstb_core_keeps_data(set->core, here, others, set->map.geo.min_copies))
		return 0;
	return dstb_core_keeps_data(set->core, here, others, 1) ? DST_WIRE_NOTE_FEW_COPIES :
								  DSTB_COPY_NOTES;
}

/**
 * dstb_readiness_heard() - report what the standbys say about their readiness
 * @set:	the nodes of a volume that runs here
 *
 * Context: process.
 * Return: NULL if a standby could take over, or why none could.
 */
const char *dstb_readiness_heard(struct dstb_node_set *set)
{
	struct dstb_report heard = dstb_watch_standbys(set);

	if (!READ_ONCE(set->client.failover_ms))
		return "failover is turned off";
	/* The standbys learn that from this machine, a moment later. */
	if (dstb_primary_notes(set, DSTB_OTHERS_READY) & DST_WIRE_NOTE_NEEDED)
		return "some data has no copy in sync on another machine";
	if (heard.standbys)
		return NULL;
	if (dstb_release_lacks(heard.oldest, READ_ONCE(dstb_members_of(set)->super->format)))
		return "the standby needs a newer DST for the format of the volume";
	if (heard.notes & DST_WIRE_NOTE_FOREIGN)
		return "the standby has found a split brain";
	if (heard.notes & DST_WIRE_NOTE_NO_QUORUM)
		return "the standby reaches too few nodes of other machines";
	if (heard.notes & DST_WIRE_NOTE_NO_COPY)
		return "the standby reaches no copy of some data";
	if (heard.notes & DST_WIRE_NOTE_CUT_OFF)
		return "the standby reaches too few of the nodes that hear this machine";
	return heard.notes & DST_WIRE_NOTE_ABSTAINS ? "the standby abstains" :
						      "no machine stands by";
}
