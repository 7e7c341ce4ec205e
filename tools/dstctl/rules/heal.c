// SPDX-License-Identifier: GPL-2.0
/*
 * A node that has been neither in sync nor syncing for some time is rebuilt on another machine.
 * The old node stays a member until the new one has all data, so it can still return.
 */
#include <string.h>

#include "rules/rules.h"

/* Returns what the successor of a node needs. */
struct wish wish_for(const struct volume_view *volume, int node)
{
	const struct node_view *old = &volume->nodes[node], *n;
	struct wish wish = {
		.witness = old->role == ROLE_WITNESS, .block_size = volume->block_size,
		.new_format = strcmp(volume->format ?: "", "1.0") > 0,
		.services = volume->has_services ? SERVICES_WANTED : SERVICES_NONE,
		.class = volume->class,
	};

	wish.bytes = wish.witness ? volume->witness_bytes : volume->copy_bytes;
	memcpy(wish.marks, volume->marks, sizeof(wish.marks));
	for (n = volume->nodes; n < volume->nodes + volume->nr; n++) {
		if (n->machine == NO_INDEX || (n == old && n->copy_gone))
			continue;
		wish.marks[n->machine] |= n == old || n->role == ROLE_ASYNC ? MARK_TAKEN :
					  n->role == ROLE_WITNESS ? MARK_WITNESS : MARK_COPY;
	}
	return wish;
}

static enum wait why_volume_waits(const struct volume_view *volume)
{
	return volume->activity == VOLUME_DOWN ? WAIT_QUORUM :
	       volume->activity == VOLUME_PAUSED ? WAIT_PAUSED :
	       volume->activity == VOLUME_BUSY ? WAIT_BUSY : WAIT_NONE;
}

static bool has_leaving_node(const struct volume_view *volume)
{
	int i;

	for (i = 0; i < volume->nr; i++)
		if (volume->nodes[i].leaving)
			return true;
	return false;
}

/* Returns why a node must not move, whatever the other machines offer; or WAIT_NONE. */
enum wait why_node_stays(const struct cluster_view *view, const struct volume_view *volume,
			 int node, enum cause cause)
{
	const struct node_view *n = &volume->nodes[node];

	if (!volume->heals || (!view->heals && cause != CAUSE_BALANCE))
		return WAIT_OFF;
	if (n->condition == NODE_HELD)
		return WAIT_PERSON;
	if (n->role == ROLE_WHOLE_DISK)
		return WAIT_WHOLE_DISK;
	if (n->role == ROLE_ASYNC || view->machines[volume->primary].second_site)
		return WAIT_SECOND_SITE;
	if (n->role == ROLE_COPY && !volume->can_rebuild)
		return WAIT_POLICY;
	if (n->machine != NO_INDEX && view->machines[n->machine].maintenance)
		return WAIT_MAINTENANCE;
	if (why_volume_waits(volume))
		return why_volume_waits(volume);
	if (has_leaving_node(volume))
		return WAIT_BUSY;
	return n->condition == NODE_LOST && n->lost_ms < view->heal_after_ms ? WAIT_DELAY :
									       WAIT_NONE;
}

/*
 * Returns true if several machines are away, and more than a third. They likely have a common
 * fault, such as a switch. Rebuilding all their copies would only fill the other pools.
 */
bool is_outage(const struct cluster_view *view)
{
	const struct machine_view *m;
	int all = 0, away = 0;

	for (m = view->machines; m < view->machines + view->nr; m++) {
		if (m->state == MACHINE_NO_POOL || m->second_site ||
		    (m->state == MACHINE_AWAY &&
		     (m->absence != ABSENCE_OPEN || m->evacuated || m->maintenance)))
			continue;
		all++;
		away += m->state == MACHINE_AWAY;
	}
	return away > 1 && 3 * away > all;
}

static struct decision decide(const struct cluster_view *view, const struct volume_view *volume,
			      int node, enum cause cause)
{
	struct decision d = {
		.node = node, .cause = cause, .to = NO_INDEX, .wish = wish_for(volume, node),
		.wait = why_node_stays(view, volume, node, cause),
	};

	d.wish.urgent = true;
	if (cause == CAUSE_SERVICES)
		d.wish.services = SERVICES_NEEDED;
	if (!d.wait && is_outage(view))
		d.wait = WAIT_OUTAGE;
	if (!d.wait)
		d.to = choose_machine(view, &d.wish);
	if (!d.wait && d.to == NO_INDEX)
		d.wait = cause == CAUSE_SERVICES ? WAIT_SERVICES : WAIT_MACHINE;
	return d;
}

/*
 * The machine of a witness may be the only one with room for a lost copy, or the only one in
 * another zone. Then the witness moves first. Returns that decision, or else @copy.
 */
static struct decision make_place(const struct cluster_view *view, const struct volume_view *volume,
				  struct decision copy)
{
	const struct node_view *n;
	struct decision witness;
	struct wish wish;

	if (copy.wish.witness || (copy.wait && copy.wait != WAIT_MACHINE))
		return copy;
	for (n = volume->nodes; n < volume->nodes + volume->nr; n++) {
		if (n->role != ROLE_WITNESS || n->condition != NODE_WORKS || n->machine == NO_INDEX)
			continue;
		wish = copy.wish;
		wish.marks[n->machine] &= (uint8_t)~(MARK_WITNESS | MARK_TAKEN);
		if (lack_of(view, &wish, n->machine) ||
		    (!copy.wait && count_in_zone(view, &wish, n->machine) >=
				   count_in_zone(view, &wish, copy.to)))
			continue;
		witness = decide(view, volume, (int)(n - volume->nodes), CAUSE_PLACE);
		if (!witness.wait)
			return witness;
	}
	return copy;
}

/* Decides about a volume that has no move. If all lost nodes wait, this is about the first one. */
struct decision plan_healing(const struct cluster_view *view, const struct volume_view *volume)
{
	struct decision first = { .node = NO_INDEX }, d;
	bool all_work = true;
	int i;

	for (i = 0; i < volume->nr; i++) {
		all_work &= volume->nodes[i].condition == NODE_WORKS;
		if (volume->nodes[i].condition < NODE_LOST)
			continue;
		d = make_place(view, volume, decide(view, volume, i, CAUSE_LOST));
		if (!d.wait)
			return d;
		first = first.node == NO_INDEX ? d : first;
	}
	for (i = 0; all_work && volume->has_services && i < volume->nr; i++)
		if (volume->nodes[i].no_standby && volume->nodes[i].machine != volume->primary)
			return decide(view, volume, i, CAUSE_SERVICES);
	return first;
}

/* Gives a volume the move of a decision, and counts it in the view. */
void begin_move(struct cluster_view *view, struct volume_view *volume, struct decision *d)
{
	const struct node_view *old = &volume->nodes[d->node];
	struct machine_view *from = old->machine == NO_INDEX ? NULL : &view->machines[old->machine];
	bool in_place = old->machine == d->to;

	volume->move = (struct move_view){
		.phase = MOVE_PLANNED, .cause = d->cause, .node = d->node, .to = d->to,
		.successor = in_place ? d->node : NO_INDEX,
		/* One of two nodes is no quorum for a third one. So the lost one is replaced. */
		.in_place = in_place || (d->cause == CAUSE_LOST && volume->nr == 2),
	};
	give_node(view, &d->wish, d->to);
	if (from && d->cause != CAUSE_LOST)
		drop_demand(from, &d->wish);
}

static enum move_step wait_for(enum wait why, enum wait *wait)
{
	*wait = why;
	return STEP_WAIT;
}

/* Returns true if the volume has all its copies, apart from the new one of its move. */
static bool has_all_copies(const struct volume_view *volume)
{
	int i;

	for (i = 0; i < volume->nr; i++)
		if (i != volume->move.successor && volume->nodes[i].role == ROLE_COPY &&
		    volume->nodes[i].condition != NODE_WORKS)
			return false;
	return true;
}

/* After a failover, the primary may have the copy that a rebalance was to move. */
static bool moves_from_primary(const struct volume_view *volume, const struct node_view *old)
{
	return volume->move.cause == CAUSE_BALANCE && old->machine == volume->primary;
}

/* Returns a node that is due for a rebuild, and has the role of the new node; or NO_INDEX. */
int find_lost_peer(const struct cluster_view *view, const struct volume_view *volume)
{
	const struct move_view *move = &volume->move;
	int i;

	for (i = 0; i < volume->nr; i++)
		if (i != move->successor && volume->nodes[i].condition == NODE_LOST &&
		    volume->nodes[i].role == volume->nodes[move->successor].role &&
		    !why_node_stays(view, volume, i, CAUSE_LOST))
			return i;
	return NO_INDEX;
}

/* The reasons for a move may have ended since it was planned. */
static bool is_still_due(const struct cluster_view *view, const struct volume_view *volume)
{
	const struct move_view *move = &volume->move;
	const struct node_view *old = &volume->nodes[move->node];
	enum wait why;

	if (view->machines[move->to].maintenance)
		return false;
	if (old->condition != (move->cause == CAUSE_LOST ? NODE_LOST : NODE_WORKS))
		return false;
	if (move->cause == CAUSE_PLACE && has_all_copies(volume))
		return false;
	if (move->cause != CAUSE_LOST && move->cause != CAUSE_PLACE &&
	    (!has_all_copies(volume) || moves_from_primary(volume, old)))
		return false;
	why = why_node_stays(view, volume, move->node, move->cause);
	/* A new primary counts the delay anew. */
	return !why || why == WAIT_DELAY;
}

static enum move_step first_step(const struct cluster_view *view, const struct volume_view *volume,
				 enum wait *wait)
{
	const struct move_view *move = &volume->move;

	if (move->phase != MOVE_PLANNED || move->node == NO_INDEX || move->to == NO_INDEX ||
	    (move->cause != CAUSE_ORDER && !is_still_due(view, volume)))
		return STEP_FORGET;
	if (move->has_slot || volume->nodes[move->node].role == ROLE_WITNESS)
		return STEP_ADD;
	return wait_for(WAIT_SLOT, wait);
}

/* A resync of the old copy is quicker than a rebuild, unless its disk fails again and again. */
static bool has_returned(const struct node_view *old, bool new_is_complete)
{
	return old->condition == NODE_WORKS ||
	       (old->condition == NODE_SYNCING && !old->relapsed && !new_is_complete);
}

/* The new node is complete. A person or a failure may have given the old one a reason to stay. */
static enum move_step last_step(const struct cluster_view *view, const struct volume_view *volume,
				enum wait *wait)
{
	const struct move_view *move = &volume->move;
	const struct node_view *old = &volume->nodes[move->node];
	enum wait why = why_node_stays(view, volume, move->node, move->cause);

	if (move->cause != CAUSE_LOST && !has_all_copies(volume)) {
		if (find_lost_peer(view, volume) != NO_INDEX)
			return STEP_REDIRECT;
		if (old->role == ROLE_COPY)
			return wait_for(WAIT_OTHER_COPY, wait);
	}
	if (why == WAIT_PERSON || why == WAIT_OFF || why == WAIT_MAINTENANCE)
		return wait_for(why, wait);
	if (old->irreplaceable)
		return wait_for(WAIT_LAST_COPY, wait);
	return moves_from_primary(volume, old) && !volume->nodes[move->successor].irreplaceable ?
	       STEP_DROP : STEP_REMOVE;
}

/*
 * For an order, the module itself removes the old node, unless the replacement of a witness was
 * interrupted. If the new node is lost, the order ends, so that the volume can heal again.
 */
static enum move_step step_of_order(const struct cluster_view *view,
				    const struct volume_view *volume, enum wait *wait)
{
	const struct move_view *move = &volume->move;
	const struct node_view *new = &volume->nodes[move->successor], *old = NULL;
	bool lost = new->condition == NODE_LOST && new->lost_ms >= view->heal_after_ms;

	if (move->node != NO_INDEX && move->node != move->successor)
		old = &volume->nodes[move->node];
	if (lost && !old)
		return STEP_FORGET;
	if (old && !new->leaving &&
	    (move->phase == MOVE_DROPPED ||
	     (lost && view->heals && volume->heals &&
	      (move->to == NO_INDEX || !view->machines[move->to].maintenance)))) {
		if (why_volume_waits(volume))
			return wait_for(why_volume_waits(volume), wait);
		return new->irreplaceable ? wait_for(WAIT_LAST_COPY, wait) : STEP_DROP;
	}
	if (new->condition != NODE_WORKS || volume->moving || has_leaving_node(volume))
		return wait_for(WAIT_COPYING, wait);
	if (!old || old->role != ROLE_WITNESS || new->role != ROLE_WITNESS)
		return STEP_FINISH;
	return volume->activity == VOLUME_DOWN ? wait_for(WAIT_QUORUM, wait) : STEP_REMOVE;
}

/**
 * next_step() - decide how the move of a volume goes on
 * @view:	needs only the settings, and those of the machines of @volume
 * @volume:	has a move
 * @wait:	gets the reason for STEP_WAIT
 *
 * This depends only on what the machines have now, so any machine can go on after an interruption.
 *
 * Return: the step.
 */
enum move_step next_step(const struct cluster_view *view, const struct volume_view *volume,
			 enum wait *wait)
{
	const struct move_view *move = &volume->move;
	const struct node_view *old = move->node == NO_INDEX ? NULL : &volume->nodes[move->node];
	const struct node_view *new = move->successor == NO_INDEX ? NULL :
								&volume->nodes[move->successor];
	bool complete, lost;

	*wait = WAIT_NONE;
	if (!new || (move->in_place && new->copy_gone))
		return first_step(view, volume, wait);
	if (move->phase == MOVE_PLANNED)
		return STEP_FORGET;
	if (move->cause == CAUSE_ORDER)
		return step_of_order(view, volume, wait);
	if (volume->activity == VOLUME_DOWN || volume->activity == VOLUME_BUSY)
		return wait_for(why_volume_waits(volume), wait);
	if (new->leaving || (old && old->leaving))
		return wait_for(WAIT_COPYING, wait);
	complete = new->condition == NODE_WORKS && !volume->moving;
	lost = new->condition == NODE_LOST && new->lost_ms >= view->heal_after_ms;
	if (!old || move->in_place) {
		if (new->condition == NODE_WORKS)
			return STEP_FINISH;
		return lost || move->phase == MOVE_DROPPED ? STEP_FORGET :
							     wait_for(WAIT_COPYING, wait);
	}
	if (move->phase == MOVE_DROPPED || lost ||
	    (move->cause == CAUSE_LOST && has_returned(old, complete)))
		return new->irreplaceable ? wait_for(WAIT_LAST_COPY, wait) : STEP_DROP;
	if (!complete)
		return wait_for(why_volume_waits(volume) ?: WAIT_COPYING, wait);
	return last_step(view, volume, wait);
}
