// SPDX-License-Identifier: GPL-2.0
/*
 * A guest's disk, around the real kmod/recovery/writers.c. The steps are those of
 * kmod/attach/writer.c. This takes from the other worlds that only the primary's writes land, and
 * that an election finds the committed record or a later one.
 */
#include <err.h>
#include <stdlib.h>

#include "recovery/writers.h"

#define BIT(n)	(1U << (n))

static u32 most_tickets, most_faults;

static struct dstb_writers writers_of(struct record record)
{
	return (struct dstb_writers) { .now.ticket = record.now, .next.ticket = record.next };
}

static enum dstb_write_rule rule_with(const struct world *w, const struct dstb_writers *latest)
{
	struct dstb_writers committed = writers_of(w->records[0]);

	return dstb_write_rule_primary(&committed, latest, w->machines[w->primary].ticket);
}

static bool propose(struct world *w, const struct dstb_writers *writers, u8 starts)
{
	if (w->latest == RECORDS - 1)
		return false;
	w->records[w->latest + 1] = (struct record) {
		writers->now.ticket, writers->next.ticket, starts ?: w->records[w->latest].starts,
	};
	w->latest++;
	return true;
}

/* A command has then ended, so its promise holds. */
static void settle_on(struct world *w, u32 index)
{
	struct record record = w->records[index];

	memset(w->records, 0, sizeof(w->records));
	w->records[0] = record;
	w->latest = 0;
	w->shut_out |= BIT(record.starts) - 1;
	if (record.next)
		w->shut_out |= (BIT(record.next) - 1) & ~BIT(record.now);
}

static bool name(struct world *w, enum dstb_naming how, u8 ticket)
{
	struct dstb_writers writers = writers_of(w->records[w->latest]);

	if (w->primary == NOBODY)
		return false;
	dstb_writers_name(&writers, how, &(struct dstb_writer) { .ticket = ticket });
	if (rule_with(w, &writers) != DSTB_WRITE_GOES && w->machines[w->primary].writing)
		return false;
	return propose(w, &writers, how == DSTB_NAME_WRITER ? ticket : 0);
}

/* The old guest of the machine has closed the device. */
static bool draw_ticket(struct world *w, struct machine *m)
{
	if (m->writing || w->tickets == most_tickets)
		return false;
	m->ticket = ++w->tickets;
	m->has_lost = false;
	return true;
}

static bool start(struct world *w, struct machine *m)
{
	w->may_fail |= BIT(w->tickets + 1) - 1;
	return draw_ticket(w, m) && name(w, DSTB_NAME_WRITER, m->ticket);
}

static bool prepare_migration(struct world *w, struct machine *m)
{
	for (u32 i = 0; i <= w->latest; i++)
		w->may_fail |= BIT(w->records[i].next);
	return draw_ticket(w, m) && name(w, DSTB_NAME_NEXT, m->ticket);
}

static bool release(struct world *w, struct machine *m)
{
	u8 ticket = m->ticket;

	m->ticket = 0;
	return ticket && !m->writing && name(w, DSTB_NAME_NOBODY, ticket);
}

static bool is_primary(const struct world *w, const struct machine *m)
{
	return m - w->machines == w->primary;
}

static bool commit(struct world *w, struct machine *m)
{
	if (!is_primary(w, m) || !w->latest)
		return false;
	settle_on(w, w->latest);
	return true;
}

static bool begin_write(struct world *w, struct machine *m)
{
	struct dstb_writers writers = writers_of(w->records[w->latest]);

	if (!is_primary(w, m) || m->writing)
		return false;
	switch (rule_with(w, &writers)) {
	case DSTB_WRITE_SUCCEEDS_WRITER:
		w->may_fail |= BIT(writers.now.ticket);
		dstb_writers_succeed(&writers);
		return propose(w, &writers, 0);
	case DSTB_WRITE_GOES:
		m->writing = true;
		return true;
	case DSTB_WRITE_FAILS:
		if (m->ticket && !(w->may_fail & BIT(m->ticket)))
			broken("a write fails, although nobody has displaced its machine");
		return false;
	default:
		return false;
	}
}

static bool end_write(struct world *w, struct machine *m)
{
	if (!m->writing)
		return false;
	if (w->shut_out & BIT(m->ticket))
		broken("a machine writes after another one has displaced it");
	if (m->has_lost)
		broken("a guest goes on after its write was lost");
	w->shut_out |= BIT(m->ticket) - 1;
	m->writing = false;
	m->unflushed = true;
	return true;
}

static bool flush(struct world *w, struct machine *m)
{
	m->unflushed = false;
	return is_primary(w, m);
}

static bool step_down(struct world *w, struct machine *m)
{
	if (!is_primary(w, m))
		return false;
	m->has_lost |= m->unflushed;
	if (m->unflushed)
		m->ticket = 0;
	m->writing = false;
	m->unflushed = false;
	w->primary = NOBODY;
	return true;
}

static bool hand_over(struct world *w, struct machine *m)
{
	return !m->writing && !m->unflushed && !w->latest && step_down(w, m);
}

/* The command of a record that is lost has failed, so its machine starts no guest. */
static bool claim(struct world *w, struct machine *m, u32 index)
{
	if (w->primary != NOBODY || index > w->latest)
		return false;
	for (u32 i = index + 1; i <= w->latest; i++)
		w->may_fail |= (BIT(w->records[i].now) | BIT(w->records[i].next)) &
			       ~(BIT(w->records[index].now) | BIT(w->records[index].next));
	settle_on(w, index);
	w->primary = m - w->machines;
	return true;
}

static const struct {
	const char *what;
	bool (*step)(struct world *w, struct machine *m);
} rules[] = {
	{ "starts a guest", start },
	{ "is named as the next writer", prepare_migration },
	{ "releases the disk", release },
	{ "commits", commit },
	{ "gets a write", begin_write },
	{ "ends its write", end_write },
	{ "flushes", flush },
	{ "hands the volume over", hand_over },
	{ "loses the volume", step_down },
};

void world_steps(const struct world *w)
{
	struct world next;

	for (u32 m = 0; m < MACHINES; m++) {
		for (u32 i = 0; i < sizeof(rules) / sizeof(*rules); i++) {
			next = *w;
			next.faults += rules[i].step == step_down;
			if (next.faults <= most_faults && rules[i].step(&next, &next.machines[m]))
				reach(&next, rules[i].what, m, 0);
		}
		for (u32 i = 0; i < RECORDS; i++) {
			next = *w;
			if (claim(&next, &next.machines[m], i))
				reach(&next, "takes over, %u records after the commit", m, i);
		}
	}
}

/* No ticket has the number 0. */
void world_settle(struct world *w)
{
	w->shut_out &= ~1U;
	w->may_fail &= ~1U;
}

void world_init(struct world *w)
{
	*w = (struct world) {};
}

void world_parse(int argc, char **argv)
{
	if (argc != 3 || atoi(argv[1]) > 6)
		errx(2, "usage: checker TICKETS FAULTS, with at most 6 tickets");
	most_tickets = atoi(argv[1]);
	most_faults = atoi(argv[2]);
}
