// SPDX-License-Identifier: GPL-2.0
/*
 * checker WRITES FAULTS
 *
 * A model of the order of transactions in kmod/parity/journal.c and replay.c. It has no members and
 * no shards: ../parity/ has these. A fault is a crash, an aborted transaction or a stalled one.
 */
#include <err.h>
#include <stdlib.h>

#include "ring/ring.h"

/* Loops over c, in the memory m. */
#define for_each_worker() \
	for (typeof(m->workers + 0) c = m->workers; c < m->workers + WORKERS && c->stage; c++)

static u32 most_writes, most_faults;

static u8 oldest_open(const struct memory *m)
{
	return m->workers[0].stage ? m->workers[0].transaction.at.position : m->head;
}

static u32 count(const struct memory *m, enum stage stage)
{
	u32 nr = 0;

	for (u32 i = 0; i < WORKERS; i++)
		nr += m->workers[i].stage == stage;
	return nr;
}

static bool is_locked(const struct memory *m, u32 row)
{
	for_each_worker()
		if (c->stage != STALLED && c->transaction.row == row)
			return true;
	return false;
}

static void open_transaction(struct memory *m, struct transaction new, enum stage stage)
{
	m->workers[WORKERS - count(m, IDLE)] = (struct worker) { new, stage, m->barrier };
	m->head++;
}

static bool close_transaction(struct memory *m, u32 i)
{
	memmove(m->workers + i, m->workers + i + 1, (WORKERS - 1 - i) * sizeof(*m->workers));
	m->workers[WORKERS - 1] = (struct worker) {};
	return true;
}

/* ---- writes ---- */

static bool reserve(struct world *w, struct memory *m, u32 row)
{
	struct transaction new = { { w->tail.id, m->head }, w->tail.position, row, ++w->writes };

	if (m->phase != OPEN || w->writes > most_writes || !count(m, IDLE) ||
	    count(m, STALLED) || is_locked(m, row) || w->unwritten & 1 << row ||
	    m->head - w->tail.position >= LINES)
		return false;
	if (new.finished >= m->barrier)
		new.finished = oldest_open(m);
	w->lines[m->head % LINES] = (struct line) { new };
	w->readable[row] |= 1 << new.value;
	open_transaction(m, new, STORING);
	return true;
}

static bool store(struct world *w, struct memory *m, u32 i)
{
	if (m->workers[i].stage != STORING)
		return false;
	w->lines[m->workers[i].transaction.at.position % LINES].whole = true;
	m->workers[i].stage = STORED;
	return true;
}

static bool begin_placing(struct world *w, struct memory *m, u32 i)
{
	struct worker *worker = &m->workers[i];

	for_each_worker()
		if (c < worker && c->stage == STORING)
			return false;
	if (worker->stage != STORED || w->tail.position < worker->barrier)
		return false;
	if (w->rows[worker->transaction.row] != worker->transaction.value &&
	    !(w->unwritten & 1 << worker->transaction.row))
		w->rows[worker->transaction.row] = TORN;
	worker->stage = PLACING;
	return true;
}

static bool finish(struct world *w, struct memory *m, u32 i)
{
	const struct transaction *placed = &m->workers[i].transaction;

	if (m->workers[i].stage < PLACING)
		return false;
	if (!(w->unwritten & 1 << placed->row))
		w->rows[placed->row] = placed->value;
	if (m->workers[i].stage == PLACING && m->phase == OPEN)
		w->readable[placed->row] = 1 << placed->value;
	return close_transaction(m, i);
}

static bool commit_tail(struct world *w, struct memory *m, u32 steps)
{
	w->tail.position += steps + 1;
	return m->phase == OPEN && w->tail.position <= oldest_open(m);
}

static bool discard(struct world *w, struct memory *m, u32 row)
{
	if (w->unwritten & 1 << row || w->writes == most_writes || is_locked(m, row) ||
	    m->phase < (count(m, STALLED) ? REPLAYED : OPEN))
		return false;
	w->unwritten |= 1 << row;
	w->rows[row] = 0;
	w->readable[row] = 0;
	m->discarded = m->head;
	return true;
}

/* The subextent of a first write is zeroed. The zeroes count as a write, so that old data shows. */
static bool zero(struct world *w, struct memory *m, u32 row)
{
	if (!(w->unwritten & 1 << row) || m->phase != OPEN || count(m, STALLED) ||
	    ++w->writes > most_writes || oldest_open(m) < m->discarded)
		return false;
	if (w->tail.position < m->discarded)
		w->tail.position = oldest_open(m);
	w->unwritten &= ~(1 << row);
	w->rows[row] = w->writes;
	w->readable[row] = 1 << w->writes;
	return true;
}

/* ---- faults ---- */

static bool abort_transaction(struct world *w, struct memory *m, u32 i)
{
	u8 end = m->workers[i].transaction.at.position + 1;

	if (m->phase != OPEN || !m->workers[i].stage || m->workers[i].stage > STORED)
		return false;
	for_each_worker()
		if (c > m->workers + i && c->barrier < end)
			c->barrier = end;
	if (m->barrier < end)
		m->barrier = end;
	return close_transaction(m, i);
}

static bool stall(struct world *w, struct memory *m, u32 i)
{
	if (m->workers[i].stage != PLACING)
		return false;
	m->workers[i].stage = STALLED;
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

static void supersede(struct memory *m, u32 row)
{
	for_each_worker()
		if (c->transaction.row == row)
			close_transaction(m, c - m->workers);
}

static bool load(struct world *w, struct memory *m, u32 luck)
{
	const struct transaction *found = read_line(w, luck);

	if (m->phase != REPLAYING || !count(m, IDLE) ||
	    count(m, IDLE) + count(m, STALLED) < WORKERS)
		return false;
	if (!found) {
		m->phase = REPLAYED;
		return true;
	}
	supersede(m, found->row);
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
	{ reserve, ROWS, REQUEST, "begins a transaction for row %u" },
	{ discard, ROWS, REQUEST, "discards row %u" },
	{ zero, ROWS, REQUEST, "zeroes row %u for a first write" },
	{ store, WORKERS, WORK, "has stored open transaction %u" },
	{ begin_placing, WORKERS, WORK, "begins to place open transaction %u" },
	{ finish, WORKERS, WORK, "has placed open transaction %u" },
	{ commit_tail, LINES, WORK, "commits a tail that is 1 + %u further" },
	{ scan, 2, WORK, "reads a header; luck: %u" },
	{ seal_end, 1, WORK, "zeroes the header at the end" },
	{ load, 2, WORK, "reads a transaction; luck: %u" },
	{ end_replay, 1, WORK, "commits a new id" },
	{ abort_transaction, WORKERS, FAULT, "aborts open transaction %u" },
	{ stall, WORKERS, FAULT, "lets open transaction %u stall" },
	{ crash, 1, FAULT, "crashes, and assembles" },
	{}
};

static bool is_idle(const struct world *w)
{
	return w->memory.phase == OPEN && w->tail.position == w->memory.head;
}

static void check_read(const struct world *w, u32 row)
{
	const struct memory *m = &w->memory;
	u8 value = w->rows[row];

	if (m->phase < REPLAYED || is_locked(m, row) || w->unwritten & 1 << row)
		return;
	for_each_worker()
		if (c->transaction.row == row)
			value = c->transaction.value;
	if (value == TORN)
		broken("R4: a read rebuilds from a torn row");
	if (!(w->readable[row] & 1 << value))
		broken("R1 or R3: a read returns an old value");
}

void world_steps(const struct world *w)
{
	bool progress = false;

	for (u32 row = 0; row < ROWS; row++)
		check_read(w, row);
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
	for (u32 row = 0; row < ROWS && is_idle(w); row++)
		w->readable[row] &= 1 << w->rows[row];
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
