// SPDX-License-Identifier: GPL-2.0
/*
 * sim: draws the events of a round, and runs them. Each event draws its own random numbers, so
 * leaving one out does not change the others. The search for the fewest failing events needs that.
 */
#include <stdlib.h>
#include <string.h>

#include "sim.h"

#define EVENTS 12 /* at most, in a round */

static struct event events[EVENTS];
static unsigned int nr_events;

/*
 * A scenario has half of all kinds, so that those are seen together that others would come between:
 * Groce et al., "Swarm Testing", 2012.
 */
static u32 kinds_drawn;

static const struct event_kind *choose(u64 *random, bool first)
{
	unsigned int all = 0, i, n;

	for (n = 0, i = 0;; i = (i + 1) % nr_kinds) {
		const struct event_kind *kind = kinds + i;
		bool fits = !(kind->flags & FIRST) == !first &&
			    (!(kind->flags & MIRROR) || !strcmp(volume.policy, "mirror")) &&
			    (first || kinds_drawn >> i & 1);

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

void events_draw(u64 seed, unsigned int round, double from, double lasts)
{
	u64 random = random_start(seed, 2000);
	const char *always;
	unsigned int i;
	double share;

	kinds_drawn = (u32)(random_next(&random) >> 8);
	/* One of these is always there: most others need a node that is lost. */
	always = random_next(&random) % 2 ? "cut" : "power";
	for (i = 0; i < nr_kinds; i++)
		if (!strcmp(kinds[i].name, always))
			kinds_drawn |= 1U << i;
	random = random_start(seed, 2000 + round);
	nr_events = 3 + (unsigned int)(random_next(&random) % (EVENTS - 2));
	for (i = 0; i < nr_events; i++) {
		struct event *e = events + i;

		memset(e, 0, sizeof(*e));
		e->id = round * 100 + i;
		random = random_start(seed, 10000 + e->id);
		e->kind = choose(&random, !i && random_next(&random) % 2);
		if (!e->kind)
			e->kind = choose(&random, false);
		e->a = (unsigned int)random_next(&random) >> 4;
		e->b = (unsigned int)random_next(&random) >> 4;
		e->c = (unsigned int)random_next(&random) >> 4;
		e->at = from + 2 + (lasts - 2) * (double)(random_next(&random) % 1000) / 1000;
		if (e->kind && e->kind->flags & FIRST)
			e->at = from + 1;
		/* Short ones more often: much happens in the first seconds. */
		share = (double)(random_next(&random) % 1000 + 20) / 1000;
		e->until = e->at + e->kind->longest * share * share;
		if (e->until > from + lasts)
			e->until = from + lasts;
	}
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

/* Returns how long it took. All others wait for that long, too. */
static double let_happen(struct event *e)
{
	double begun = now(), took;
	unsigned int i;

	if (e->on) {
		say("%u: ends", e->id);
		if (e->kind->end)
			e->kind->end(e);
		e->kind = NULL;
	} else {
		e->on = e->kind->begin(e);
		if (!e->on || !e->kind->end)
			e->kind = NULL;
	}
	took = now() - begun;
	for (i = 0; i < nr_events; i++) {
		events[i].at += took;
		events[i].until += took;
	}
	return took;
}

/*
 * When a node changes its state, or a region has been copied, the next event often begins at once,
 * and not at its own time. The module has most to do then, and events would rarely hit these
 * moments.
 */
static void hasten(void)
{
	static unsigned int before[DISKS];
	struct event *next = NULL, *e;
	static bool copied;
	struct status status;
	bool copies, begins;
	double at;

	if (!home_is_on())
		return;
	status = volume_status((unsigned int)volume.home);
	copies = volume_copies_region(&status);
	begins = copies && !copied;
	copied = copies;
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
	double when;

	for (i = 0; i < nr_events; i++)
		if (listed(without, events[i].id))
			events[i].kind = NULL;
	do {
		e = next_event(until, &when);
		while (now() < when) {
			load_watch();
			operator_busy();
			hasten();
			sleep_until(now() + 0.2 < when ? now() + 0.2 : when);
			e = next_event(until, &when);
		}
		if (e)
			until += let_happen(e);
	} while (e);
}
