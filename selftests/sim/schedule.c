// SPDX-License-Identifier: GPL-2.0
/*
 * sim: draws the events of a round, and runs them. Each event draws its own random numbers, so
 * leaving one out does not change the others. The search for the fewest failing events needs that.
 */
#include <stdlib.h>
#include <string.h>

#include "sim.h"

#define EVENTS 12 /* at most, in a round, and a quiesce */
#define DAMAGES 3 /* at most, beside these */
#define STAYING 32 /* at most, from earlier rounds */

static struct event events[EVENTS + 1 + DAMAGES], staying[STAYING];
static unsigned int nr_events, nr_staying;

static bool suits_volume(const struct event_kind *kind)
{
	if (kind->flags & PARITY)
		return parity.data;
	if (kind->flags & WRITE_BEHIND)
		return volume.write_behind;
	return volume.moves || (!(kind->flags & MOVES) &&
				(!(kind->flags & MIRROR) || volume_is_mirror()));
}

static const struct event_kind *choose(u64 *random, u64 among)
{
	unsigned int all = 0, i, n;

	for (n = 0, i = 0;; i = (i + 1) % nr_kinds) {
		const struct event_kind *kind = kinds + i;
		bool fits = suits_volume(kind) && among >> i & 1;

		if (!n) {
			all += fits ? kind->weight : 0;
			if (i + 1 < nr_kinds)
				continue;
			if (!all)
				return NULL;
			n = 1 + (unsigned int)(random_next(random) % all);
		} else if (fits) {
			if (n <= kind->weight)
				return kind;
			n -= kind->weight;
		}
	}
}

static bool draw_stay(unsigned int flags, u64 random)
{
	return flags & FOR_GOOD || (flags & STAYS && !(random % (flags & OFTEN ? 2 : 5)));
}

/* Returns a bit for the kind with that name, and for each one with these flags. */
static u64 find_kinds(const char *name, unsigned int flags)
{
	unsigned int i;
	u64 found = 0;

	for (i = 0; i < nr_kinds; i++)
		if (!strcmp(kinds[i].name, name) || kinds[i].flags & flags)
			found |= 1ULL << i;
	return found;
}

static struct event *draw_event(u64 seed, unsigned int round, u64 among, double from, double lasts)
{
	struct event *e = events + nr_events;
	double share;
	u64 random;

	*e = (struct event){ .id = round * 100 + nr_events++ };
	random = random_start(seed, 10000 + e->id);
	e->kind = choose(&random, among);
	e->a = (unsigned int)random_next(&random) >> 4;
	e->b = (unsigned int)random_next(&random) >> 4;
	e->c = (unsigned int)random_next(&random) >> 4;
	e->at = from + 2 + (lasts - 2) * (double)(random_next(&random) % 1000) / 1000;
	/* Short ones more often: much happens in the first seconds. */
	share = (double)(random_next(&random) % 1000 + 20) / 1000;
	e->until = e->at + e->kind->longest * share * share;
	if (e->until > from + lasts)
		e->until = from + lasts;
	e->stays = draw_stay(e->kind->flags, random_next(&random));
	return e;
}

/* A quiesce begins just before another event, often the first one, so that the two meet. */
static void draw_quiesce(u64 seed, unsigned int round, double from, double lasts)
{
	struct event *e = draw_event(seed, round, find_kinds("quiesce", 0), from, lasts);
	double length = e->until - e->at + 1;
	const struct event *next = events, *other;

	for (other = events; other < e && e->c & 64; other++)
		if (other->at < next->at)
			next = other;
	e->at = next->at - e->c % 20 * 0.1;
	e->until = e->at + length < from + lasts ? e->at + length : from + lasts;
}

/*
 * Requests and commits soon reveal a dead disk, and many faults soon leave no quorum. So each third
 * round is quiet: it has one fault that stays, few others, and often no load.
 *
 * With parity, the first round begins with a crash, and has few other events.
 */
void events_draw(u64 seed, unsigned int round, double from, double lasts)
{
	u64 random = random_start(seed, 2000), kinds_drawn = random_next(&random) >> 8;
	bool quiet = (parity.data ? seed / 4 + round : round) % 3 == 1;
	unsigned int nr;

	/*
	 * A scenario has half of all kinds, so that those are seen together that others would come
	 * between: Groce et al., "Swarm Testing", 2012. Most of them need a node that is lost.
	 */
	kinds_drawn |= find_kinds(random_next(&random) % 2 ? "cut" : "power", 0);
	kinds_drawn |= find_kinds(parity.data ? "crash" : "policy", WRITE_BEHIND);
	kinds_drawn &= ~find_kinds("", DAMAGE);
	random = random_start(seed, 2000 + round);
	nr = 3 + (unsigned int)(random_next(&random) % (EVENTS - 2));
	nr_events = 0;
	if (parity.data && round == 1) {
		draw_event(seed, round, find_kinds("crash", 0), from, lasts)->at = from;
		nr = 1 + nr % 4;
	} else if (quiet) {
		draw_event(seed, round, find_kinds("", CREEPS), from, lasts)->stays = true;
		if (random_next(&random) % 3) {
			struct event *e =
				draw_event(seed, round, find_kinds("idle", 0), from, lasts);

			e->at = from;
			e->until = from + lasts;
		}
		nr = nr_events + (unsigned int)(random_next(&random) % 5);
	}
	while (nr_events < nr)
		draw_event(seed, round, kinds_drawn, from, lasts);
	if (!quiet && (!parity.data || !(random_next(&random) % 6)))
		draw_quiesce(seed, round, from, lasts);
	/* A third of the scenarios with checksums show that DST finds no damage where none is. */
	for (nr = checksums && seed / 8 % 3 ? draw(&random, DAMAGES + 1) : 0; nr; nr--)
		draw_event(seed, round, find_kinds("", DAMAGE), from, lasts);
}

bool listed(const char *list, unsigned int id)
{
	char *end;

	while (list && *list) {
		if (strtoul(list, &end, 10) == id)
			return true;
		list = *end ? end + 1 : end;
	}
	return false;
}

/* Returns the event that begins or ends next, if that is before @until, and when. */
static struct event *next_event(double until, double *when)
{
	struct event *next = NULL;
	unsigned int i;

	*when = until;
	for (i = 0; i < nr_events; i++) {
		struct event *e = events + i;
		double at = e->on ? e->until : e->at;

		if (!e->kind || at > *when)
			continue;
		next = e;
		*when = at;
	}
	return next;
}

static void watch_all(void)
{
	unsigned int m;

	operator_busy();
	net_watch();
	machines_watch();
	home_watch();
	map_watch();
	oracle_watch();
	damage_watch();
	load_watch();
	behind_watch();
	snapshots_watch();
	for (m = 0; m < MACHINES; m++)
		if (machine_has_hung_disk(m) || (int)m != volume.home ? !machines_are_good() :
									!!oracle_may_refuse())
			operator_is_patient(m);
}

void pass_time(double seconds)
{
	sleep_until(now() + seconds);
	watch_all();
}

static void end_event(struct event *e)
{
	say("%u: ends", e->id);
	e->kind->end(e);
	e->kind = NULL;
}

unsigned int events_staying(void)
{
	return nr_staying;
}

void events_end_all(void)
{
	while (nr_staying) {
		end_event(&staying[--nr_staying]);
		watch_all();
	}
}

/* Returns how long it took. All others wait for that long, too. */
static double let_happen(struct event *e)
{
	double begun = now(), took;
	unsigned int i;

	if (e->on) {
		end_event(e);
	} else {
		e->on = e->kind->begin(e);
		if (e->on && e->stays && nr_staying < STAYING) {
			say("%u: stays", e->id);
			staying[nr_staying++] = *e;
			e->kind = NULL;
		} else if (!e->on || !e->kind->end) {
			e->kind = NULL;
		}
	}
	watch_all();
	took = now() - begun;
	for (i = 0; i < nr_events; i++) {
		events[i].at += took;
		events[i].until += took;
	}
	return took;
}

/*
 * When a node changes its state, a region has been copied, or a pass begins or moves an extent, the
 * next event often begins at once, and not at its own time. The module has most to do then, and
 * events would rarely hit these moments.
 */
static void hasten(void)
{
	static unsigned int before[MAX_DISKS], moved;
	struct status status = volume.status;
	struct event *next = NULL, *e;
	static bool copied;
	bool copies, begins;
	double at;

	if (!status.there)
		return;
	copies = volume_copies_region(&status);
	begins = copies && !copied;
	copied = copies;
	begins |= volume.moves && status.info.moving && moved != map.changes + 1;
	moved = status.info.moving ? map.changes + 1 : 0;
	if (!begins && !memcmp(before, status.states, sizeof(before)))
		return;
	memcpy(before, status.states, sizeof(before));
	for (e = events; e < events + nr_events; e++)
		if (e->kind && !e->on && (!next || e->at < next->at))
			next = e;
	at = now() + (next ? next->c % 16 * 0.05 : 0);
	if (!next || next->c & 64 || at > next->at)
		return;
	next->until -= next->at - at;
	next->at = at;
}

void events_run(double until, const char *without)
{
	struct event *e;
	unsigned int i;
	double step = parity.data ? 0.4 : 0.2, when;

	for (i = 0; i < nr_events; i++)
		if (listed(without, events[i].id))
			events[i].kind = NULL;
	do {
		e = next_event(until, &when);
		while (now() < when) {
			pass_time(now() + step < when ? step : when - now());
			hasten();
			e = next_event(until, &when);
		}
		if (e)
			until += let_happen(e);
	} while (e);
}
