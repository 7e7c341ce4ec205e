// SPDX-License-Identifier: GPL-2.0
/*
 * Chooses the machine for a node: of a new volume or a clone, or in place of another node.
 */
#include <string.h>

#include "rules/rules.h"

/* A clone leaves a machine with its snapshot only for one that has so many copies less. */
#define SNAPSHOT_WORTH	3

/* A witness is small, and can do with any class. */
static bool suits(const struct pool_view *pool, const struct wish *wish)
{
	if (wish->witness)
		return true;
	return wish->class && *wish->class ? !strcmp(pool->class, wish->class) :
					     !pool->by_class_only;
}

static uint64_t room_in(const struct pool_view *pool)
{
	return pool && pool->limit > pool->demand ? pool->limit - pool->demand : 0;
}

/* Returns the pool in which a machine would put a node, or NULL. */
const struct pool_view *pool_for(const struct machine_view *machine, const struct wish *wish)
{
	const struct pool_view *best = NULL, *pool;

	for (pool = machine->pools; pool < machine->pools + machine->nr_pools; pool++)
		if (suits(pool, wish) && (!best || room_in(pool) > room_in(best)))
			best = pool;
	return best;
}

uint64_t room_on(const struct machine_view *machine, const struct wish *wish)
{
	return room_in(pool_for(machine, wish));
}

static struct pool_view sum_of_pools(const struct machine_view *machine, const struct wish *wish)
{
	const struct pool_view *pool;
	struct pool_view sum = { 0 };

	for (pool = machine->pools; pool < machine->pools + machine->nr_pools; pool++) {
		sum.limit += suits(pool, wish) ? pool->limit : 0;
		sum.demand += suits(pool, wish) ? pool->demand : 0;
	}
	return sum;
}

/* Returns the share of its pools for @wish that a machine has promised after so many more bytes. */
double fill_with(const struct machine_view *machine, const struct wish *wish, double bytes)
{
	struct pool_view sum = sum_of_pools(machine, wish);

	return ((double)sum.demand + bytes) / (double)(sum.limit ?: 1);
}

void add_demand(struct machine_view *machine, const struct wish *wish)
{
	const struct pool_view *pool = pool_for(machine, wish);

	if (pool)
		machine->pools[pool - machine->pools].demand += wish->bytes;
}

/* The view does not say which pool has a node, so this takes it from the fullest one. */
void drop_demand(struct machine_view *machine, const struct wish *wish)
{
	struct pool_view *fullest = NULL, *pool;

	for (pool = machine->pools; pool < machine->pools + machine->nr_pools; pool++)
		if (suits(pool, wish) && (!fullest || pool->demand > fullest->demand))
			fullest = pool;
	if (fullest)
		fullest->demand -= fullest->demand < wish->bytes ? fullest->demand : wish->bytes;
}

/* A machine without a zone is a zone of its own. */
static bool share_zone(const struct cluster_view *view, int a, int b)
{
	const char *zone = view->machines[a].zone;

	return a == b || (*zone && !strcmp(zone, view->machines[b].zone));
}

/* Returns the copies in the zone of a machine. For a witness, other witnesses count too. */
uint32_t count_in_zone(const struct cluster_view *view, const struct wish *wish, int machine)
{
	uint8_t marks = wish->witness ? MARK_COPY | MARK_WITNESS : MARK_COPY;
	uint32_t count = 0;
	int i;

	for (i = 0; i < view->nr; i++)
		count += wish->marks[i] & marks && share_zone(view, machine, i);
	return count;
}

static enum lack lack_for_any(const struct cluster_view *view, int machine)
{
	const struct machine_view *m = &view->machines[machine];

	if (m->state != MACHINE_WELL)
		return m->state == MACHINE_AWAY ? LACK_ANSWER :
		       m->state == MACHINE_NO_POOL ? LACK_POOL : LACK_WORKING_POOL;
	if (m->maintenance)
		return LACK_MAINTENANCE;
	if (view->unwanted[machine])
		return LACK_WANTED;
	if (m->second_site)
		return LACK_SECOND_SITE;
	return m->evacuated ? LACK_EVACUATED : LACK_NOTHING;
}

enum lack lack_of(const struct cluster_view *view, const struct wish *wish, int machine)
{
	const struct machine_view *m = &view->machines[machine];
	enum lack lack = lack_for_any(view, machine);
	uint8_t marks = wish->marks[machine];

	if (lack && !(wish->ordered && lack == LACK_EVACUATED))
		return lack;
	if (marks & (MARK_COPY | MARK_WITNESS | MARK_TAKEN))
		return LACK_TAKEN;
	if (wish->new_format && m->is_old)
		return LACK_RELEASE;
	if (!pool_for(m, wish))
		return LACK_CLASS;
	if (room_on(m, wish) < wish->bytes)
		return LACK_ROOM;
	if (marks & MARK_REFUSED)
		return LACK_REFUSED;
	if (wish->witness)
		return LACK_NOTHING;
	if (wish->block_size && pool_for(m, wish)->block_size > wish->block_size)
		return LACK_SECTORS;
	if (wish->most_in_zone && count_in_zone(view, wish, machine) >= wish->most_in_zone)
		return LACK_ZONE;
	if (wish->services && !(marks & MARK_SERVICES) &&
	    (wish->services == SERVICES_NEEDED || m->is_old))
		return LACK_SERVICES;
	return LACK_NOTHING;
}

/*
 * Each volume that a machine already shares with the other copies counts as half a copy. If the
 * same machines were always paired, one machine would have to send all data after a loss.
 */
static double cost_of(const struct cluster_view *view, const struct wish *wish, int machine)
{
	const struct machine_view *m = &view->machines[machine];
	double copies = wish->marks[machine] & MARK_SNAPSHOT ? -SNAPSHOT_WORTH : 0;
	int i;

	for (i = 0; i < view->nr; i++)
		if (wish->marks[i] & MARK_COPY)
			copies += m->shared[i] / 2.0;
	return fill_with(m, wish, copies * (double)wish->bytes);
}

#define NR_KEYS	8

/* Fills @keys in the order of their weight. Less is better. Small pools get the witnesses. */
static void rank(const struct cluster_view *view, const struct wish *wish, int machine,
		 double keys[static NR_KEYS])
{
	const struct machine_view *m = &view->machines[machine];
	uint8_t marks = wish->marks[machine];
	bool copy = !wish->witness;

	*keys++ = lack_for_any(view, machine) || !pool_for(m, wish);
	*keys++ = copy && marks & MARK_CLIENT;
	*keys++ = count_in_zone(view, wish, machine);
	*keys++ = copy && wish->services && !(marks & MARK_SERVICES);
	*keys++ = copy && wish->urgent ? m->rebuilds : 0;
	*keys++ = copy ? cost_of(view, wish, machine) : m->witnesses;
	*keys++ = copy && !(marks & MARK_HERE);
	*keys = copy ? -(double)room_on(m, wish) : (double)sum_of_pools(m, wish).limit;
}

bool is_better(const struct cluster_view *view, const struct wish *wish, int machine, int than)
{
	double ours[NR_KEYS], theirs[NR_KEYS];
	int i = 0;

	rank(view, wish, machine, ours);
	rank(view, wish, than, theirs);
	while (i < NR_KEYS - 1 && ours[i] == theirs[i])
		i++;
	return ours[i] < theirs[i];
}

/* Returns the best machine that lacks nothing, or NO_INDEX. */
int choose_machine(const struct cluster_view *view, const struct wish *wish)
{
	int best = NO_INDEX, i;

	for (i = 0; i < view->nr; i++)
		if (!lack_of(view, wish, i) && (best == NO_INDEX || is_better(view, wish, i, best)))
			best = i;
	return best;
}

/* Counts a node for a machine, so that the next choice knows of it. */
void give_node(struct cluster_view *view, struct wish *wish, int machine)
{
	struct machine_view *m = &view->machines[machine];
	int i;

	add_demand(m, wish);
	m->witnesses += wish->witness;
	m->rebuilds += wish->urgent && !wish->witness;
	for (i = 0; !wish->witness && i < view->nr; i++) {
		if (wish->marks[i] & MARK_COPY) {
			m->shared[i]++;
			view->machines[i].shared[machine]++;
		}
	}
	wish->marks[machine] |= wish->witness ? MARK_WITNESS : MARK_COPY;
}

/* A machine that is away or in maintenance will take nodes again. */
static bool is_host(const struct machine_view *m)
{
	return m->state != MACHINE_NO_POOL && !m->evacuated && !m->second_site &&
	       m->absence != ABSENCE_HEALED_AWAY;
}

/* Returns how many machines could take the nodes of a new volume if all of them worked. */
int count_hosts(const struct cluster_view *view)
{
	int count = 0, i;

	for (i = 0; i < view->nr; i++)
		count += is_host(&view->machines[i]);
	return count;
}

/* Returns the witnesses that leave a majority after @may_fail of the @holders have failed. */
int witnesses_for(int holders, int may_fail)
{
	return holders > 2 * may_fail ? 0 : 2 * may_fail + 1 - holders;
}

static bool may_hold(const struct machine_view *m, const struct wish *wish)
{
	return is_host(m) && (m->state != MACHINE_WELL || pool_for(m, wish));
}

/* Returns the copies that fit if a zone takes at most @most. */
static int count_places(const struct cluster_view *view, const struct wish *wish, int most)
{
	int places = 0, earlier, i, k;

	for (i = 0; i < view->nr; i++) {
		for (earlier = 0, k = 0; k < i; k++)
			earlier += may_hold(&view->machines[k], wish) && share_zone(view, i, k);
		places += may_hold(&view->machines[i], wish) && earlier < most;
	}
	return places;
}

static uint32_t most_in_zone(const struct cluster_view *view, const struct wish *wish, int copies)
{
	int most = 1;

	while (most < copies && count_places(view, wish, most) < copies)
		most++;
	return (uint32_t)most;
}

/* Returns true if volumes of @bytes in all find a place for each of their copies in @rooms. */
static bool has_room(const struct cluster_view *view, const uint64_t *rooms, uint32_t most,
		     int copies, uint64_t bytes)
{
	uint64_t sum = 0, in_zone;
	int i, k;

	for (i = 0; i < view->nr; i++) {
		for (k = 0; !share_zone(view, i, k); k++)
			;
		if (k < i)
			continue;
		for (in_zone = 0; k < view->nr; k++)
			if (share_zone(view, i, k))
				in_zone += rooms[k] < bytes ? rooms[k] : bytes;
		sum += in_zone / most < bytes ? in_zone : bytes * most;
	}
	return sum / (uint64_t)copies >= bytes;
}

/* Returns the sum of the sizes of many new volumes that fit now, or that would fit @if_empty. */
uint64_t usable_room(const struct cluster_view *view, const struct wish *wish, int copies,
		     bool if_empty)
{
	uint64_t rooms[MAX_MACHINES] = { 0 }, room = 0, bit;
	uint32_t most = most_in_zone(view, wish, copies);
	const struct machine_view *m;
	const struct pool_view *pool;
	int i;

	for (i = 0, m = view->machines; i < view->nr; i++, m++)
		for (pool = m->pools; pool < m->pools + m->nr_pools; pool++)
			if (suits(pool, wish) && !lack_for_any(view, i))
				rooms[i] += if_empty ? pool->limit : room_in(pool);
	for (bit = 1ULL << 62; bit; bit >>= 1)
		if (has_room(view, rooms, most, copies, room | bit))
			room |= bit;
	return room;
}

/* The first copy of a clone needs the snapshot. */
static int choose_first(const struct cluster_view *view, const struct wish *wish)
{
	struct wish narrow = *wish;
	bool is_clone = false;
	int i;

	for (i = 0; i < view->nr; i++) {
		is_clone |= !!(wish->marks[i] & MARK_SNAPSHOT);
		narrow.marks[i] |= wish->marks[i] & MARK_SNAPSHOT ? 0 : MARK_TAKEN;
	}
	return choose_machine(view, is_clone ? &narrow : wish);
}

/* The operator expects the device on the machine of the command. */
static bool is_better_primary(const struct cluster_view *view, const struct wish *wish, int machine,
			      int than)
{
	uint8_t ours = wish->marks[machine], differs = ours ^ wish->marks[than];

	if (differs & MARK_SNAPSHOT)
		return ours & MARK_SNAPSHOT;
	if (differs & MARK_HERE)
		return ours & MARK_HERE;
	return view->machines[machine].primaries < view->machines[than].primaries;
}

/* Chooses all machines of a new volume, and counts its nodes. Returns false if they are too few. */
bool place_volume(struct cluster_view *view, struct placement *p)
{
	struct wish *wish = &p->wish;
	int machine;

	wish->most_in_zone = most_in_zone(view, wish, p->copies);
	for (p->nr = 0; p->nr < p->copies + p->witnesses; p->nr++) {
		wish->witness = p->nr >= p->copies;
		wish->bytes = wish->witness ? p->witness_bytes : p->copy_bytes;
		machine = p->nr ? choose_machine(view, wish) : choose_first(view, wish);
		if (machine == NO_INDEX)
			return false;
		give_node(view, wish, machine);
		p->machines[p->nr] = machine;
		if (!wish->witness && is_better_primary(view, wish, machine, p->machines[0])) {
			p->machines[p->nr] = p->machines[0];
			p->machines[0] = machine;
		}
	}
	view->machines[p->machines[0]].primaries++;
	return true;
}
