// SPDX-License-Identifier: GPL-2.0
/*
 * Checks the rules of tools/dstctl/rules on random clusters. "selftests/lint units" runs this.
 * usage: cluster_rules [SEED]    with a seed, only that cluster
 */
#include <string.h>

#include "property.h"
#include "rules/rules.h"

#define SEEDS		3000
#define GIB		((uint64_t)1024 * 1024 * 1024)
#define DELAY_MS	600000
#define MAX_VOLUMES	64

static struct cluster_view view;
static struct volume_view volumes[MAX_VOLUMES];
static const char *class;	/* of the volumes in this cluster */
/* How often the interesting cases came up. A generator that never reaches them tests nothing. */
static unsigned int placed, refused, healed, waits[WAIT_LAST_COPY + 1], steps[STEP_FORGET + 1];
static unsigned int orders[STEP_FORGET + 1], places;

static bool one_in(int n)
{
	return !below(n);
}

static void equal_machines(int nr)
{
	class = "";
	view = (struct cluster_view){ .nr = nr, .heals = true, .heal_after_ms = DELAY_MS };
	while (nr--)
		view.machines[nr] = (struct machine_view){
			.name = "m", .zone = "", .nr_pools = 1,
			.pools = { { .class = "", .limit = 1000 * GIB, .block_size = 512 } },
		};
}

static void random_pools(struct machine_view *m)
{
	uint32_t block_size = one_in(10) ? 4096 : 512;
	struct pool_view *pool;

	m->nr_pools = 1 + below(3);
	for (pool = m->pools; pool < m->pools + m->nr_pools; pool++) {
		pool->class = one_in(2) ? "hdd" : "nvme";
		pool->by_class_only = strcmp(pool->class, m->pools->class);
		pool->limit = (uint64_t)(10 + below(200)) * GIB;
		pool->demand = pool->limit / 10 * (uint64_t)below(11);
		pool->block_size = block_size;
	}
}

static void random_machines(void)
{
	static const char *const zones[] = { "north", "south", "east", "" };
	int nr_zones = below(5);
	struct machine_view *m;

	equal_machines(3 + below(10));
	for (m = view.machines; m < view.machines + view.nr; m++) {
		m->zone = nr_zones ? zones[below(nr_zones)] : "";
		m->state = one_in(5) ? 1 + below(3) : MACHINE_WELL;
		m->maintenance = one_in(15);
		m->evacuated = one_in(20);
		m->second_site = one_in(20);
		m->absence = m->state == MACHINE_AWAY && one_in(3) ? 1 + below(2) : ABSENCE_OPEN;
		m->is_old = one_in(10);
		random_pools(m);
	}
	class = one_in(3) ? "hdd" : "";
}

static bool has_room(const struct machine_view *m, uint64_t bytes, bool witness)
{
	const struct pool_view *pool;

	for (pool = m->pools; pool < m->pools + m->nr_pools; pool++)
		if (pool->demand + bytes <= pool->limit &&
		    (witness || !strcmp(pool->class, *class ? class : m->pools->class)))
			return true;
	return false;
}

static bool takes_nodes(const struct machine_view *m, uint64_t bytes, bool witness)
{
	return m->state == MACHINE_WELL && !m->maintenance && !m->evacuated && !m->second_site &&
	       has_room(m, bytes, witness);
}

/* A machine that is away may have any class. */
static bool may_hold(int machine)
{
	struct cluster_view one = { .nr = 1, .machines = { view.machines[machine] } };

	return count_hosts(&one) &&
	       (one.machines->state != MACHINE_WELL || has_room(one.machines, 0, false));
}

static bool same_zone(int a, int b)
{
	return *view.machines[a].zone && !strcmp(view.machines[a].zone, view.machines[b].zone);
}

/* Counts the zones, and each machine without one, as if all machines were back. */
static int count_zones(void)
{
	int zones = 0, i, k;
	bool is_new;

	for (i = 0; i < view.nr; i++) {
		for (is_new = may_hold(i), k = 0; is_new && k < i; k++)
			is_new = !same_zone(i, k) || !may_hold(k);
		zones += is_new;
	}
	return zones;
}

static void check_placement(void)
{
	static struct cluster_view before;
	struct placement p = {
		.copies = 1 + below(4), .witnesses = below(2), .witness_bytes = GIB,
		.copy_bytes = (uint64_t)(1 + below(60)) * GIB,
	};
	int fitting = 0, zones, i, k;

	random_machines();
	p.wish.class = class;
	before = view;
	zones = count_zones();
	for (i = 0; i < view.nr; i++)
		fitting += takes_nodes(&view.machines[i], p.copy_bytes, false);
	if (!place_volume(&view, &p)) {
		MUST(zones < count_hosts(&view) || fitting < p.copies + p.witnesses);
		for (i = 0; i < view.nr; i++)
			MUST(lack_of(&view, &p.wish, i));
		refused++;
		return;
	}
	placed++;
	MUST(p.nr == p.copies + p.witnesses);
	for (i = 0; i < p.nr; i++) {
		MUST(takes_nodes(&before.machines[p.machines[i]],
				 i < p.copies ? p.copy_bytes : p.witness_bytes, i >= p.copies));
		for (k = 0; k < i; k++) {
			MUST(p.machines[i] != p.machines[k]);
			MUST(i >= p.copies || zones < p.copies ||
			     !same_zone(p.machines[i], p.machines[k]));
		}
	}
}

static void add_volume(struct volume_view *v)
{
	struct placement p = {
		.copies = 2, .witnesses = 1, .copy_bytes = 10 * GIB, .witness_bytes = GIB / 16,
	};
	int i;

	MUST(place_volume(&view, &p));
	*v = (struct volume_view){
		.primary = p.machines[0], .heals = true, .can_rebuild = true, .can_switch = true,
		.copy_bytes = p.copy_bytes, .witness_bytes = p.witness_bytes, .nr = 3,
	};
	for (i = 0; i < 3; i++)
		v->nodes[i] = (struct node_view){
			.machine = p.machines[i], .role = i < 2 ? ROLE_COPY : ROLE_WITNESS,
		};
}

static int spread_of_copies(int nr_volumes)
{
	int copies[MAX_MACHINES] = { 0 }, least = nr_volumes, most = 0, i;

	for (i = 0; i < 2 * nr_volumes; i++)
		copies[volumes[i / 2].nodes[i % 2].machine]++;
	for (i = 0; i < view.nr; i++) {
		least = copies[i] < least ? copies[i] : least;
		most = copies[i] > most ? copies[i] : most;
	}
	return most - least;
}

/* Equal pools fill evenly. After a loss, no survivor sends or gets more than twice its share. */
static void check_evenness(void)
{
	int sends[MAX_MACHINES] = { 0 }, lost = 0, dead, share, i, k;
	struct decision d;

	equal_machines(4 + below(6));
	for (i = 0; i < MAX_VOLUMES; i++) {
		add_volume(&volumes[i]);
		MUST(spread_of_copies(i + 1) <= 2);
	}
	dead = below(view.nr);
	view.machines[dead].state = MACHINE_AWAY;
	for (i = 0; i < MAX_VOLUMES; i++) {
		for (k = 0; k < 2; k++) {
			if (volumes[i].nodes[k].machine != dead)
				continue;
			volumes[i].primary = volumes[i].nodes[!k].machine;
			volumes[i].nodes[k].condition = NODE_LOST;
			volumes[i].nodes[k].lost_ms = DELAY_MS;
			d = plan_healing(&view, &volumes[i]);
			MUST(d.node == k && !d.wait);
			begin_move(&view, &volumes[i], &d);
			sends[volumes[i].primary]++;
			lost++;
		}
	}
	share = (lost + view.nr - 2) / (view.nr - 1);
	for (i = 0; i < view.nr; i++)
		MUST(sends[i] <= 2 * share && (int)view.machines[i].rebuilds <= 2 * share);
}

/* Two zones have two machines each. Whichever is lost, the copies end in different zones. */
static void check_zones(void)
{
	struct volume_view *v = volumes;
	struct decision d;
	int lost, i;

	for (lost = 0; lost < 2; lost++) {
		equal_machines(4);
		for (i = 0; i < view.nr; i++)
			view.machines[i].zone = i < 2 ? "north" : "south";
		add_volume(v);
		v->primary = v->nodes[!lost].machine;
		v->nodes[lost].condition = NODE_LOST;
		v->nodes[lost].lost_ms = DELAY_MS;
		view.machines[v->nodes[lost].machine].state = MACHINE_AWAY;
		for (i = 0; i < 2 && v->nodes[lost].condition; i++) {
			d = plan_healing(&view, v);
			MUST(!d.wait);
			v->nodes[d.node].machine = d.to;
			v->nodes[d.node].condition = NODE_WORKS;
		}
		MUST(!v->nodes[lost].condition);
		MUST(!same_zone(v->nodes[0].machine, v->nodes[1].machine));
	}
}

/* A new machine gets its share, and a second rebalance finds nothing to do. */
static void check_balance(void)
{
	int nr = 8 + below(MAX_VOLUMES - 7), moves = 0, to, i;
	struct decision d;

	equal_machines(4 + below(6));
	view.nr--;
	for (i = 0; i < nr; i++)
		add_volume(&volumes[i]);
	view.nr++;
	while ((i = plan_balance(&view, volumes, nr, &d)) != NO_INDEX) {
		MUST(volumes[i].nodes[d.node].machine != volumes[i].primary);
		MUST(d.to != volumes[i].nodes[0].machine && d.to != volumes[i].nodes[1].machine &&
		     d.to != volumes[i].nodes[2].machine);
		begin_move(&view, &volumes[i], &d);
		volumes[i].nodes[d.node].machine = d.to;
		volumes[i].move.phase = MOVE_NONE;
		MUST(++moves <= 2 * nr / view.nr + 2);
	}
	MUST(spread_of_copies(nr) <= 2);
	for (i = 0, moves = 0; i < nr; i++) {
		to = better_primary(&view, &volumes[i]);
		if (to == NO_INDEX)
			continue;
		MUST(to == volumes[i].nodes[0].machine || to == volumes[i].nodes[1].machine);
		view.machines[volumes[i].primary].primaries--;
		view.machines[to].primaries++;
		volumes[i].primary = to;
		MUST(++moves <= nr);
		i = -1;
	}
}

static void random_volume(struct volume_view *v, int nr)
{
	int i;

	*v = (struct volume_view){
		.activity = one_in(6) ? 1 + below(3) : VOLUME_IDLE, .heals = !one_in(15),
		.can_rebuild = !one_in(15), .moving = one_in(8), .has_services = one_in(3),
		.copy_bytes = (uint64_t)(1 + below(40)) * GIB, .witness_bytes = GIB,
		.block_size = 512, .class = class, .nr = nr,
	};
	for (i = 0; i < view.nr; i++)
		v->marks[i] = (one_in(3) ? MARK_SERVICES : 0) | (one_in(12) ? MARK_TAKEN : 0);
	for (i = 0; i < nr; i++)
		v->nodes[i] = (struct node_view){
			.machine = i, .role = one_in(8) ? below(4) : i == 2,
			.condition = !i || !one_in(2) ? NODE_WORKS :
				     one_in(2) ? NODE_LOST : below(4),
			.lost_ms = DELAY_MS - 1 + (uint64_t)below(4), .leaving = one_in(30),
			.irreplaceable = one_in(8), .no_standby = one_in(6), .relapsed = one_in(4),
		};
}

static bool many_are_away(void)
{
	const struct machine_view *m;
	int away = 0, there = 0;

	for (m = view.machines; m < view.machines + view.nr; m++) {
		if (m->second_site)
			continue;
		there += m->state == MACHINE_WELL || m->state == MACHINE_POOL_FAULT;
		away += m->state == MACHINE_AWAY && m->absence == ABSENCE_OPEN &&
			!m->maintenance && !m->evacuated;
	}
	return away >= 2 && 2 * away > there;
}

/* These are the rules of docs/user/cluster.md. */
static bool may_heal(const struct volume_view *v, const struct node_view *n)
{
	int i;

	for (i = 0; i < v->nr; i++)
		if (v->nodes[i].leaving)
			return false;
	return view.heals && v->heals && v->activity == VOLUME_IDLE && !many_are_away() &&
	       !view.machines[v->primary].second_site && !view.machines[n->machine].maintenance &&
	       (n->role == ROLE_WITNESS || (n->role == ROLE_COPY && v->can_rebuild));
}

static bool may_get(const struct volume_view *v, const struct node_view *n, int to)
{
	const struct machine_view *m = &view.machines[to];

	if (to < v->nr || v->marks[to] & MARK_TAKEN)
		return false;
	if (n->role == ROLE_WITNESS)
		return takes_nodes(m, v->witness_bytes, true);
	return takes_nodes(m, v->copy_bytes, false) && m->pools->block_size <= v->block_size &&
	       !(m->is_old && v->has_services && !(v->marks[to] & MARK_SERVICES));
}

static bool is_due(const struct node_view *n)
{
	return n->condition == NODE_LOST && n->lost_ms >= DELAY_MS;
}

static void check_healing(void)
{
	struct volume_view *v = volumes;
	const struct node_view *n;
	struct decision d;
	int to;

	random_machines();
	view.heals = !one_in(15);
	random_volume(v, 3);
	d = plan_healing(&view, v);
	if (d.node == NO_INDEX || d.wait) {
		waits[d.wait]++;
		for (n = v->nodes; n < v->nodes + v->nr; n++) {
			MUST(n->condition < NODE_LOST || d.wait);
			for (to = 0; to < view.nr; to++)
				MUST(!is_due(n) || !may_heal(v, n) || !may_get(v, n, to));
		}
		return;
	}
	healed++;
	n = &v->nodes[d.node];
	MUST(may_heal(v, n) && may_get(v, n, d.to));
	places += d.cause == CAUSE_PLACE;
	if (d.cause == CAUSE_LOST)
		MUST(is_due(n));
	else if (d.cause == CAUSE_PLACE)
		MUST(n->role == ROLE_WITNESS && n->condition == NODE_WORKS &&
		     takes_nodes(&view.machines[n->machine], v->copy_bytes, false) &&
		     (is_due(&v->nodes[1]) || is_due(&v->nodes[2])));
	else
		MUST(n->no_standby && (n->role == ROLE_WITNESS || v->marks[d.to] & MARK_SERVICES));
}

static void check_steps(void)
{
	struct volume_view *v = volumes;
	const struct node_view *old = &v->nodes[1], *new = &v->nodes[3];
	struct move_view *move = &v->move;
	enum move_step step;
	enum wait wait;

	equal_machines(5);
	random_volume(v, 3 + !one_in(4));
	*move = (struct move_view){
		.phase = v->nr > 3 && !one_in(4) ? MOVE_BEGUN : 1 + below(3),
		.cause = below(old->role == ROLE_WITNESS ? CAUSE_ORDER : CAUSE_PLACE),
		.node = one_in(6) ? NO_INDEX : 1, .to = 3, .successor = v->nr > 3 ? 3 : NO_INDEX,
		.has_slot = !one_in(4),
	};
	step = next_step(&view, v, &wait);
	steps[step]++;
	waits[wait]++;
	MUST((step == STEP_WAIT) == (wait != WAIT_NONE));
	MUST(v->activity != VOLUME_DOWN || step == STEP_WAIT || step == STEP_FORGET);
	if (step == STEP_ADD)
		MUST(move->phase == MOVE_PLANNED && v->nr == 3 && move->node == 1 &&
		     (move->has_slot || old->role == ROLE_WITNESS) &&
		     (move->cause != CAUSE_LOST ||
		      (old->condition == NODE_LOST && may_heal(v, old))));
	if (step == STEP_REMOVE)
		MUST(new->condition == NODE_WORKS && !v->moving && !old->irreplaceable &&
		     move->phase == MOVE_BEGUN &&
		     (move->cause != CAUSE_LOST || old->condition != NODE_WORKS));
	if (step == STEP_REMOVE)
		MUST(old->condition != NODE_HELD && v->heals &&
		     !view.machines[old->machine].maintenance);
	if (step == STEP_REMOVE && move->cause != CAUSE_LOST && old->role == ROLE_COPY)
		MUST(v->nodes[2].role != ROLE_COPY || v->nodes[2].condition == NODE_WORKS);
	if (step == STEP_REDIRECT)
		MUST(new->condition == NODE_WORKS && !v->moving &&
		     may_heal(v, &v->nodes[find_lost_peer(&view, v)]));
	if (step == STEP_DROP)
		MUST(move->node == 1 && !old->leaving && !new->irreplaceable);
	if (step == STEP_FINISH)
		MUST(move->node == NO_INDEX && new->condition == NODE_WORKS);
	if (v->nr > 3 && move->node == 1 && move->phase == MOVE_BEGUN && !v->activity &&
	    move->cause == CAUSE_LOST && old->condition == NODE_SYNCING && !old->relapsed &&
	    new->condition == NODE_SYNCING && !new->irreplaceable && !new->leaving && !old->leaving)
		MUST(step == STEP_DROP);
}

/* No setting holds an order back. It removes only a witness, or a new node that is lost. */
static void check_orders(void)
{
	struct volume_view *v = volumes;
	const struct node_view *old = &v->nodes[1], *new = &v->nodes[3];
	struct move_view *move = &v->move;
	enum move_step step;
	enum wait wait;

	equal_machines(5);
	view.heals = !one_in(4);
	random_volume(v, 3 + !one_in(4));
	v->nodes[1].role = one_in(2) ? ROLE_WITNESS : old->role;
	v->nodes[3].role = one_in(2) ? old->role : new->role;
	*move = (struct move_view){
		.phase = v->nr > 3 ? MOVE_BEGUN : 1 + below(2), .cause = CAUSE_ORDER, .to = 3,
		.node = one_in(4) ? NO_INDEX : 1, .successor = v->nr > 3 ? 3 : NO_INDEX,
		.has_slot = true,
	};
	step = next_step(&view, v, &wait);
	orders[step]++;
	MUST((step == STEP_WAIT) == (wait != WAIT_NONE));
	MUST((step == STEP_ADD) == (move->phase == MOVE_PLANNED && move->node == 1));
	if (step == STEP_REMOVE)
		MUST(move->node == 1 && old->role == ROLE_WITNESS && new->role == ROLE_WITNESS &&
		     v->activity != VOLUME_DOWN);
	if (step == STEP_REMOVE || step == STEP_FINISH)
		MUST(new->condition == NODE_WORKS && !v->moving && !old->leaving);
	if (step == STEP_DROP)
		MUST(move->node == 1 && is_due(new) && !new->irreplaceable && view.heals &&
		     v->heals && !v->activity);
	if (v->nr > 3 && is_due(new) && !new->irreplaceable && !new->leaving && view.heals &&
	    v->heals && !v->activity)
		MUST(step == STEP_DROP || step == STEP_FORGET);
}

/* A node leaves for a machine that has room, and that the operator has named or DST would take. */
static void check_evacuation(void)
{
	static struct cluster_view before;
	struct volume_view *v = volumes;
	bool named[MAX_MACHINES], has_names = one_in(2), fits;
	int node = below(3), fitting = 0, i;
	struct machine_view *m;
	struct decision d;

	random_machines();
	random_volume(v, 3);
	for (i = 0; i < view.nr; i++)
		named[i] = i != node && one_in(2);
	before = view;
	begin_evacuation(&view, has_names ? named : NULL);
	d = plan_evacuation(&view, v, node, GIB);
	for (i = 0, m = before.machines; i < view.nr; i++, m++) {
		m->evacuated = false;
		fits = has_names ? named[i] && m->state == MACHINE_WELL &&
				   has_room(m, GIB, d.wish.witness) :
				   takes_nodes(m, GIB, d.wish.witness);
		fits &= i >= v->nr && !(v->marks[i] & MARK_TAKEN) &&
			(d.wish.witness || m->pools->block_size <= v->block_size);
		MUST(fits || d.to != i);
		MUST(!fits || view.machines[i].evacuated || !view.machines[d.to].evacuated);
		fitting += fits;
	}
	MUST(!d.wait == (fitting > 0));
}

static void check_votes(void)
{
	int holders, may_fail, voters;

	for (holders = 1; holders <= 16; holders++) {
		for (may_fail = 0; may_fail < holders; may_fail++) {
			voters = holders + witnesses_for(holders, may_fail);
			MUST(2 * (voters - may_fail) > voters);
			MUST(voters == holders || 2 * (voters - 1 - may_fail) <= voters - 1);
		}
	}
}

/* No more volumes find machines than the room promises. */
static void check_room(void)
{
	struct placement p;
	int copies = 1 + below(3);
	uint64_t room;

	random_machines();
	p = (struct placement){ .wish.class = one_in(2) ? "hdd" : "" };
	room = usable_room(&view, &p.wish, copies, false);
	MUST(room <= usable_room(&view, &p.wish, copies, true));
	for (;; room -= 10 * GIB) {
		p = (struct placement){
			.copies = copies, .copy_bytes = 10 * GIB, .wish.class = p.wish.class,
		};
		if (!place_volume(&view, &p))
			return;
		MUST(room >= 10 * GIB);
	}
}

static void check_known_rooms(void)
{
	const struct wish wish = { 0 };

	equal_machines(3);
	MUST(usable_room(&view, &wish, 2, false) == 1500 * GIB);
	MUST(!usable_room(&view, &wish, 4, false));
	view.machines[2].pools->limit = 10 * GIB;
	MUST(usable_room(&view, &wish, 2, false) == 1005 * GIB);
	MUST(usable_room(&view, &wish, 3, false) == 10 * GIB);
	view.machines[0].zone = "north";
	view.machines[1].zone = "north";
	MUST(usable_room(&view, &wish, 2, false) == 10 * GIB);
	view.machines[2].pools->demand = 4 * GIB;
	MUST(usable_room(&view, &wish, 2, false) == 6 * GIB);
	MUST(usable_room(&view, &wish, 2, true) == 10 * GIB);
}

int main(int argc, char **argv)
{
	unsigned int last = argc > 1 ? (unsigned int)atoi(argv[1]) : SEEDS;
	int i;

	check_votes();
	check_zones();
	check_known_rooms();
	for (seed = argc > 1 ? last : 1; seed <= last; seed++) {
		srandom(seed);
		check_placement();
		check_room();
		for (i = 0; i < 5; i++) {
			check_healing();
			check_steps();
			check_orders();
			check_evacuation();
		}
		if (seed % 20 == 0) {
			check_evenness();
			check_balance();
		}
	}
	if (argc > 1)
		return 0;
	MUST(placed > SEEDS / 10 && refused > SEEDS / 10 && healed > SEEDS / 10 && places);
	for (i = 0; i <= WAIT_LAST_COPY; i++)
		MUST(waits[i]);
	for (i = 0; i <= STEP_FORGET; i++)
		MUST(steps[i] && (orders[i] || i == STEP_REDIRECT));
	printf("cluster rules: %u clusters\n", SEEDS);
	return 0;
}
