// SPDX-License-Identifier: GPL-2.0
/*
 * Evens out the fill of the pools and the primaries, or empties a machine. Each move of a rebalance
 * makes the cluster better by a clear margin, so it comes to rest.
 */
#include "rules/rules.h"

static bool is_at_rest(const struct volume_view *volume)
{
	int i;

	for (i = 0; i < volume->nr; i++)
		if (volume->nodes[i].condition != NODE_WORKS || volume->nodes[i].leaving)
			return false;
	return volume->heals && !volume->activity && !volume->moving && !volume->move.phase;
}

/* Returns the machine to which a copy should move, or NO_INDEX. */
static int better_machine(const struct cluster_view *view, int from, struct wish *wish)
{
	uint32_t crowd = count_in_zone(view, wish, from), there;
	double fill = fill_with(&view->machines[from], wish, 0);
	struct wish narrow = *wish;
	int i;

	for (i = 0; i < view->nr; i++) {
		there = count_in_zone(view, wish, i);
		if (there > crowd ||
		    (there == crowd &&
		     fill_with(&view->machines[i], wish, 1.5 * (double)wish->bytes) > fill))
			narrow.marks[i] |= MARK_TAKEN;
	}
	return choose_machine(view, &narrow);
}

/* The primary keeps its copy, or it would have to read over the network. */
static bool may_move(const struct cluster_view *view, const struct volume_view *volume, int node)
{
	const struct node_view *n = &volume->nodes[node];

	return n->role == ROLE_COPY && n->machine != NO_INDEX && n->machine != volume->primary &&
	       view->machines[n->machine].state == MACHINE_WELL &&
	       !why_node_stays(view, volume, node, CAUSE_BALANCE);
}

/* Finds the next copy to move from the fullest pool. Returns its volume's index, or NO_INDEX. */
int plan_balance(const struct cluster_view *view, const struct volume_view *volumes, int nr,
		 struct decision *best)
{
	struct decision d = { .cause = CAUSE_BALANCE };
	int found = NO_INDEX, from, i;
	double most = -1;

	for (i = 0; i < nr; i++) {
		for (d.node = 0; is_at_rest(&volumes[i]) && d.node < volumes[i].nr; d.node++) {
			from = volumes[i].nodes[d.node].machine;
			if (!may_move(view, &volumes[i], d.node))
				continue;
			d.wish = wish_for(&volumes[i], d.node);
			if (fill_with(&view->machines[from], &d.wish, 0) <= most)
				continue;
			d.wish.services = volumes[i].has_services ? SERVICES_NEEDED : SERVICES_NONE;
			d.to = better_machine(view, from, &d.wish);
			if (d.to == NO_INDEX)
				continue;
			most = fill_with(&view->machines[from], &d.wish, 0);
			*best = d;
			found = i;
		}
	}
	return found;
}

/* Returns the standby that should be the primary of a volume, or NO_INDEX. */
int better_primary(const struct cluster_view *view, const struct volume_view *volume)
{
	uint32_t least = view->machines[volume->primary].primaries;
	const struct machine_view *m;
	const struct node_view *n;
	int best = NO_INDEX;

	if (!volume->can_switch || volume->has_services || !is_at_rest(volume))
		return NO_INDEX;
	for (n = volume->nodes; n < volume->nodes + volume->nr; n++) {
		if (n->role != ROLE_COPY || n->machine == NO_INDEX || n->no_standby ||
		    volume->marks[n->machine] & MARK_CLIENT)
			continue;
		m = &view->machines[n->machine];
		if (m->state == MACHINE_WELL && !m->maintenance && m->primaries + 1 < least) {
			least = m->primaries + 1;
			best = n->machine;
		}
	}
	return best;
}

/*
 * Lets the view offer only the machines that are @named, unless that is NULL. A person may also
 * choose those that DST itself would leave alone.
 */
void begin_evacuation(struct cluster_view *view, const bool *named)
{
	struct machine_view *m;
	int i;

	for (i = 0, m = view->machines; i < view->nr; i++, m++) {
		m->is_old = false;
		view->unwanted[i] = named && !named[i];
		if (named && named[i]) {
			m->maintenance = false;
			m->evacuated = false;
			m->second_site = false;
		}
	}
}

/* Decides where a node of so many bytes goes. No setting of the healing holds it back. */
struct decision plan_evacuation(const struct cluster_view *view, const struct volume_view *volume,
				int node, uint64_t bytes)
{
	struct decision d = { .node = node, .cause = CAUSE_ORDER, .wish = wish_for(volume, node) };

	d.wish.bytes = bytes;
	d.wish.urgent = true;
	d.wish.ordered = true;
	if (volume->nodes[node].machine != NO_INDEX)
		d.wish.marks[volume->nodes[node].machine] |= MARK_TAKEN;
	d.to = choose_machine(view, &d.wish);
	d.wait = d.to == NO_INDEX ? WAIT_MACHINE : WAIT_NONE;
	return d;
}
