// SPDX-License-Identifier: GPL-2.0
/*
 * checker WRITES FAULTS
 *
 * A model of the order of transactions in kmod/parity/journal.c and replay.c. It has no members and
 * no shards: ../parity/ has these. A fault is a crash, an abandoned transaction or a stalled one.
 */
#include <err.h>
#include <stdlib.h>

#include "ring/ring.h"

/* Loops over c, in the memory m. */
#define for_each_coder() \
	for (typeof(m->coders + 0) c = m->coders; c < m->coders + CODERS && c->stage; c++)

static u32 most_writes, most_faults;

static u8 oldest_open(const struct memory *m)
{
	return m->coders[0].stage ? m->coders[0].transaction.at.position : m->head;
}

static u32 count(const struct memory *m, enum stage stage)
{
	u32 nr = 0;

	for (u32 i = 0; i < CODERS; i++)
		nr += m->coders[i].stage == stage;
	return nr;
}

static bool is_locked(const struct memory *m, u32 stripe)
{
	for_each_coder()
		if (c->stage != STALLED && c->transaction.stripe == stripe)
			return true;
	return false;
}

static void open_transaction(struct memory *m, struct transaction new, enum stage stage)
{
	m->coders[CODERS - count(m, IDLE)] = (struct coder) { new, stage, m->barrier };
	m->head++;
}

static bool close_transaction(struct memory *m, u32 i)
{
	memmove(m->coders + i, m->coders + i + 1, (CODERS - 1 - i) * sizeof(*m->coders));
	m->coders[CODERS - 1] = (struct coder) {};
	return true;
}

/* ---- writes ---- */

static bool reserve(struct world *w, struct memory *m, u32 stripe)
{
	struct transaction new = { { w->tail.id, m->head }, w->tail.position, stripe, ++w->writes };

	if (m->phase != OPEN || w->writes > most_writes || !count(m, IDLE) ||
	    count(m, STALLED) || is_locked(m, stripe) || w->unwritten & 1 << stripe ||
	    m->head - w->tail.position >= LINES)
		return false;
	if (new.finished >= m->barrier)
		new.finished = oldest_open(m);
	w->lines[m->head % LINES] = (struct line) { new };
	w->readable[stripe] |= 1 << new.value;
	open_transaction(m, new, STORING);
	return true;
}

static bool store(struct world *w, struct memory *m, u32 i)
{
	if (m->coders[i].stage != STORING)
		return false;
	w->lines[m->coders[i].transaction.at.position % LINES].whole = true;
	m->coders[i].stage = STORED;
	return true;
}

static bool begin_placing(struct world *w, struct memory *m, u32 i)
{
	struct coder *coder = &m->coders[i];

	for_each_coder()
		if (c < coder && c->stage == STORING)
			return false;
	if (coder->stage != STORED || w->tail.position < coder->barrier)
		return false;
	if (w->stripes[coder->transaction.stripe] != coder->transaction.value &&
	    !(w->unwritten & 1 << coder->transaction.stripe))
		w->stripes[coder->transaction.stripe] = TORN;
	coder->stage = PLACING;
	return true;
}

static bool finish(struct world *w, struct memory *m, u32 i)
{
	const struct transaction *placed = &m->coders[i].transaction;

	if (m->coders[i].stage < PLACING)
		return false;
	if (!(w->unwritten & 1 << placed->stripe))
		w->stripes[placed->stripe] = placed->value;
	if (m->coders[i].stage == PLACING && m->phase == OPEN)
		w->readable[placed->stripe] = 1 << placed->value;
	return close_transaction(m, i);
}

static bool commit_tail(struct world *w, struct memory *m, u32 steps)
{
	w->tail.position += steps + 1;
	return m->phase == OPEN && w->tail.position <= oldest_open(m);
}

static bool discard(struct world *w, struct memory *m, u32 stripe)
{
	if (w->unwritten & 1 << stripe || w->writes == most_writes || is_locked(m, stripe) ||
	    m->phase < (count(m, STALLED) ? REPLAYED : OPEN))
		return false;
	w->unwritten |= 1 << stripe;
	w->stripes[stripe] = 0;
	w->readable[stripe] = 0;
	m->discarded = m->head;
	return true;
}

/* The subextent of a first write is zeroed. The zeroes count as a write, so that old data shows. */
static bool zero(struct world *w, struct memory *m, u32 stripe)
{
	if (!(w->unwritten & 1 << stripe) || m->phase != OPEN || count(m, STALLED) ||
	    ++w->writes > most_writes || oldest_open(m) < m->discarded)
		return false;
	if (w->tail.position < m->discarded)
		w->tail.position = oldest_open(m);
	w->unwritten &= ~(1 << stripe);
	w->stripes[stripe] = w->writes;
	w->readable[stripe] = 1 << w->writes;
	return true;
}

/* ---- faults ---- */

static bool abandon(struct world *w, struct memory *m, u32 i)
{
	u8 end = m->coders[i].transaction.at.position + 1;

	if (m->phase != OPEN || !m->coders[i].stage || m->coders[i].stage > STORED)
		return false;
	for_each_coder()
		if (c > m->coders + i && c->barrier < end)
			c->barrier = end;
	if (m->barrier < end)
		m->barrier = end;
	return close_transaction(m, i);
}

static bool stall(struct world *w, struct memory *m, u32 i)
{
	if (m->coders[i].stage != PLACING)
		return false;
	m->coders[i].stage = STALLED;
	return true;
}

static bool crash(struct world *w, struct memory *m, u32 unused)
{
	*m = (struct memory) { .head = w->tail.position, .start = w->tail.position };
	return true;
}

/* ---- the replay ---- */

/* Returns the transaction at the head, or NULL. One that is not whole is found only with @luck. */
static const struct transaction *read_line(const struct world *w, bool luck)
{
	const struct line *line = &w->lines[w->memory.head % LINES];
	struct tail at = line->transaction.at;

	if (at.id != w->tail.id || at.position != w->memory.head)
		return NULL;
	return line->whole || luck ? &line->transaction : NULL;
}

static bool scan(struct world *w, struct memory *m, u32 luck)
{
	const struct transaction *header = read_line(w, luck);

	if (m->phase != SCANNING)
		return false;
	m->head += !!header;
	if (!header)
		m->phase = SCANNED;
	else if (header->finished > m->start)
		m->start = header->finished;
	return true;
}

static bool seal_end(struct world *w, struct memory *m, u32 unused)
{
	if (m->phase != SCANNED)
		return false;
	if (m->head < w->tail.position + LINES)
		w->lines[m->head % LINES] = (struct line) {};
	*m = (struct memory) { .phase = REPLAYING, .head = m->start };
	return true;
}

static void supersede(struct memory *m, u32 stripe)
{
	for_each_coder()
		if (c->transaction.stripe == stripe)
			close_transaction(m, c - m->coders);
}

static bool load(struct world *w, struct memory *m, u32 luck)
{
	const struct transaction *found = read_line(w, luck);

	if (m->phase != REPLAYING || !count(m, IDLE) || count(m, IDLE) + count(m, STALLED) < CODERS)
		return false;
	if (!found) {
		m->phase = REPLAYED;
		return true;
	}
	supersede(m, found->stripe);
	open_transaction(m, *found, STORING);
	return true;
}

static bool end_replay(struct world *w, struct memory *m, u32 unused)
{
	if (m->phase != REPLAYED || count(m, STALLED))
		return false;
	w->tail = (struct tail) { w->tail.id + 1 };
	*m = (struct memory) { .phase = OPEN };
	return true;
}

/* ---- all together ---- */

static const struct rule {
	bool (*step)(struct world *w, struct memory *m, u32 which);
	u32 arguments;
	enum { WORK, REQUEST, FAULT } kind;
	const char *what;
} rules[] = {
	{ reserve, STRIPES, REQUEST, "begins a transaction for stripe %u" },
	{ discard, STRIPES, REQUEST, "discards stripe %u" },
	{ zero, STRIPES, REQUEST, "zeroes stripe %u for a first write" },
	{ store, CODERS, WORK, "has stored open transaction %u" },
	{ begin_placing, CODERS, WORK, "begins to place open transaction %u" },
	{ finish, CODERS, WORK, "has placed open transaction %u" },
	{ commit_tail, LINES, WORK, "commits a tail that is 1 + %u further" },
	{ scan, 2, WORK, "reads a header; luck: %u" },
	{ seal_end, 1, WORK, "zeroes the header at the end" },
	{ load, 2, WORK, "reads a transaction; luck: %u" },
	{ end_replay, 1, WORK, "commits a new id" },
	{ abandon, CODERS, FAULT, "abandons open transaction %u" },
	{ stall, CODERS, FAULT, "lets open transaction %u stall" },
	{ crash, 1, FAULT, "crashes, and assembles" },
	{}
};

static bool is_idle(const struct world *w)
{
	return w->memory.phase == OPEN && w->tail.position == w->memory.head;
}

static void check_read(const struct world *w, u32 stripe)
{
	const struct memory *m = &w->memory;
	u8 value = w->stripes[stripe];

	if (m->phase < REPLAYED || is_locked(m, stripe) || w->unwritten & 1 << stripe)
		return;
	for_each_coder()
		if (c->transaction.stripe == stripe)
			value = c->transaction.value;
	if (value == TORN)
		broken("R4: a read rebuilds from a torn stripe");
	if (!(w->readable[stripe] & 1 << value))
		broken("R1 or R3: a read returns an old value");
}

void world_steps(const struct world *w)
{
	bool progress = false;

	for (u32 stripe = 0; stripe < STRIPES; stripe++)
		check_read(w, stripe);
	for (const struct rule *rule = rules; rule->step; rule++) {
		for (u32 which = 0; which < rule->arguments; which++) {
			struct world next = *w;

			next.faults += rule->kind == FAULT;
			if (next.faults > most_faults || !rule->step(&next, &next.memory, which))
				continue;
			progress |= rule->kind == WORK;
			reach(&next, rule->what, 0, which);
		}
	}
	if (!progress && !is_idle(w))
		broken("R9: the journal does not become empty");
}

void world_settle(struct world *w)
{
	/* What a read returns now must stay. */
	for (u32 stripe = 0; stripe < STRIPES && is_idle(w); stripe++)
		w->readable[stripe] &= 1 << w->stripes[stripe];
	if (w->memory.phase == OPEN && w->tail.position >= w->memory.discarded)
		w->memory.discarded = 0;
	/* An id never returns. */
	for (struct line *line = w->lines; line < w->lines + LINES; line++)
		if (line->transaction.at.id != w->tail.id)
			*line = (struct line) {};
}

void world_init(struct world *w)
{
	*w = (struct world) { .memory.phase = OPEN, .tail.id = 1, .readable = { 1, 1 } };
}

void world_parse(int argc, char **argv)
{
	if (argc != 3 || atoi(argv[1]) >= TORN)
		errx(2, "usage: checker WRITES FAULTS, with at most %d writes", TORN - 1);
	most_writes = atoi(argv[1]);
	most_faults = atoi(argv[2]);
}
