// SPDX-License-Identifier: GPL-2.0
/*
 * checker HOLDERS BLOCKS WRITES FAULTS EVENTS KIND...
 *
 * What happens to the world of checksums.h. A fault is silent: a disk changes or loses something.
 * The primary notices an event. A stop also stands for a quiesce, and the start of its clone.
 */
#include <err.h>
#include <stdlib.h>

#include "checksums/checksums.h"

/* The argument of a power cut: the holder, and a bit for each block and the table that it loses. */
#define CUT_TABLE	BIT(BLOCKS)
#define CUT_SHIFT	4
#define CUTS		(HOLDERS << CUT_SHIFT)

struct config config;

static const char *const kind_names[KINDS] = {
	[ROT] = "rot", [LOST_WRITE] = "lost_write", [TABLE_ROT] = "table_rot",
	[LOST_TABLE] = "lost_table", [CRASH] = "crash", [STOP] = "stop", [FAIL] = "fail",
	[LEAVE] = "leave", [POWER] = "power", [RESTART] = "restart", [DROP] = "drop",
	[RESCUE] = "rescue", [OLD_RELEASE] = "old_release", [GROW] = "grow", [SHRINK] = "shrink",
	[PARTIAL] = "partial", [SCRIBBLE] = "scribble", [WORK] = "",
};

/* ---- disks and exports ---- */

static bool rot(struct world *w, struct memory *m, u32 h)
{
	w->disks[h].cached.data[0] = GARBAGE + h;
	w->disks[h].durable.data[0] = GARBAGE + h;
	return h < config.holders;
}

static void damage(struct sector *sector)
{
	*sector = (struct sector) {};
}

static bool rot_table(struct world *w, struct memory *m, u32 h)
{
	damage(&w->disks[h].cached.tables[w->record.place]);
	damage(&w->disks[h].durable.tables[w->record.place]);
	return h < config.holders;
}

static bool restart_export(struct world *w, struct memory *m, u32 h)
{
	w->disks[h].recent[0] = ALL_BLOCKS;
	w->disks[h].recent[1] = 0;
	return h < config.holders;
}

static bool cut_power(struct world *w, struct memory *m, u32 cut)
{
	struct disk *disk = &w->disks[cut >> CUT_SHIFT];

	if (cut & (BIT(CUT_SHIFT) - 1) & ~(CUT_TABLE | ALL_BLOCKS))
		return false;
	for_each_block()
		if (cut & BIT(b))
			disk->cached.data[b] = disk->durable.data[b];
	if (cut & CUT_TABLE)
		memcpy(disk->cached.tables, disk->durable.tables, sizeof(disk->cached.tables));
	disk->durable = disk->cached;
	return restart_export(w, m, cut >> CUT_SHIFT);
}

/* ---- while the primary runs ---- */

/* The copies in @holders may be newer anywhere. */
static void make_stale(struct world *w, struct memory *m, u32 holders)
{
	for_each_disk(holders)
		m->newer[h] = ALL_BLOCKS;
	m->stale = true;
	m->was_stale = true;
	m->unclean = true;
	m->resync = 0;
	w->oracle.anywhere = true;
}

static bool is_last_copy(const struct world *w, u32 h)
{
	return w->record.in_sync == BIT(h);
}

static void take_away(struct world *w, struct memory *m, u32 h)
{
	if (h == first_copy(w))
		note_lost_choice(w);
	if (w->record.in_sync & BIT(h))
		m->current |= BIT(h);
	else
		m->missed |= BIT(h);
	w->record.in_sync &= ~BIT(h);
	m->syncing &= ~BIT(h);
	m->lacking &= ~BIT(h);
	m->write.legs &= ~BIT(h);
	m->store.has_failed |= m->store.legs >> h & 1;
	m->store.legs &= ~BIT(h);
	m->telling &= ~BIT(h);
}

static bool give_up(struct world *w, struct memory *m, u32 h)
{
	if (!(connected(w) & BIT(h)) || is_last_copy(w, h) ||
	    (h == first_copy(w) && m->write.writer == MEND && m->write.legs & ~BIT(h)))
		return false;
	take_away(w, m, h);
	return true;
}

static bool lose_cache(struct world *w, struct memory *m, u32 cut)
{
	u32 h = cut >> CUT_SHIFT;

	if (!is_last_copy(w, h)) {
		if (!give_up(w, m, h))
			return false;
		m->missed |= BIT(h);
		m->current &= ~BIT(h);
		return cut_power(w, m, cut);
	}
	if (m->write.writer)
		return false;
	note_lost_sums(w);
	note_lost_writes(w);
	m->current = 0;
	m->unclean = is_marked(w);
	if (is_marked(w))
		make_stale(w, m, BIT(h)); /* a lost cache */
	return cut_power(w, m, cut);
}

/* Returns whether disk @h has marked the region itself. */
static bool connect_disk(struct world *w, struct memory *m, u32 h)
{
	bool has_bit = w->bits & BIT(h);

	if (has_bit || is_marked(w) || w->record.blank & BIT(h))
		w->bits |= connected(w) | BIT(h);
	m->missed &= ~BIT(h);
	m->current &= ~BIT(h);
	return has_bit;
}

static bool is_away(const struct world *w, u32 h)
{
	return all_holders() & ~connected(w) & BIT(h);
}

static bool return_for_resync(struct world *w, struct memory *m, u32 h)
{
	if (!is_away(w, h) || !(m->missed & BIT(h)) || m->write.writer || m->resync)
		return false;
	connect_disk(w, m, h);
	m->syncing |= BIT(h);
	m->lacking |= is_marked(w) << h;
	return true;
}

static bool return_in_sync(struct world *w, struct memory *m, u32 h)
{
	bool has_bit;

	if (!is_away(w, h) || m->missed & BIT(h) || m->resync)
		return false;
	has_bit = connect_disk(w, m, h);
	flush(w, BIT(h));
	w->record.in_sync |= BIT(h);
	if (has_bit) {
		make_stale(w, m, BIT(h)); /* its table may be old */
		w->record.rescued = true; /* also for the next primary */
	}
	note_lost_sums(w);
	return true;
}

/* The last copy dies, and one that has missed no acknowledged write takes its place. */
static bool return_as_last_copy(struct world *w, struct memory *m, u32 h)
{
	u32 last = first_copy(w);

	if (!(m->current & BIT(h)) || !is_last_copy(w, last) || m->write.writer)
		return false;
	m->resync = 0;
	m->missed &= ~BIT(h);
	m->lacking = m->syncing;
	return_in_sync(w, m, h);
	take_away(w, m, last);
	m->missed |= BIT(last);
	note_old_copy(w, h);
	return true;
}

static bool drop_page(struct world *w, struct memory *m, u32 unused)
{
	if (!m->page.changed || m->store.sector.stamp || m->write.writer || m->new_floor)
		return false;
	note_lost_sums(w);
	note_lost_choice(w);
	m->page = (struct page) {};
	m->resync = 0;
	if (is_marked(w))
		make_stale(w, m, w->record.in_sync); /* the sums are gone */
	return true;
}

static bool begin_growing(struct world *w, struct memory *m, u32 unused)
{
	if (m->new_floor || m->store.sector.stamp)
		return false;
	m->new_floor = NEW_STAMP;
	m->page.changed = true; /* for the new place */
	return true;
}

static void move_table(struct world *w, u8 floor)
{
	w->record.place = !w->record.place;
	w->record.floor = floor;
}

static bool end_growing(struct world *w, struct memory *m, u32 unused)
{
	if (!m->new_floor || !is_stored(m))
		return false;
	flush(w, connected(w)); /* before the old place is void */
	move_table(w, m->new_floor);
	m->new_floor = 0;
	return true;
}

static bool shrink(struct world *w, struct memory *m, u32 unused)
{
	if (m->new_floor || m->store.sector.stamp)
		return false;
	confirm(w, &m->page);
	move_table(w, NEW_STAMP);
	m->page.changed = true;
	w->oracle.has_new_table = true;
	return true;
}

static bool crash(struct world *w, struct memory *m, u32 unused)
{
	note_lost_sums(w);
	note_lost_writes(w);
	*m = (struct memory) {};
	return true;
}

static bool stop(struct world *w, struct memory *m, u32 unused)
{
	if (m->write.writer || !is_stored(m))
		return false;
	flush(w, connected(w));
	w->record.clean = !m->unclean;
	if (!w->record.clean)
		return crash(w, m, 0);
	*m = (struct memory) {};
	return true;
}

/* ---- without a primary ---- */

static bool cut_idle_power(struct world *w, struct memory *m, u32 cut)
{
	return config.kinds & BIT(POWER) && cut_power(w, m, cut);
}

static bool run_old_release(struct world *w, struct memory *m, u32 unused)
{
	u8 value = ++w->writes + 1;

	if (w->writes > config.writes || w->record.in_sync != all_holders() || w->record.lost ||
	    !w->record.clean)
		return false;
	for_each_disk(all_holders())
		w->disks[h].cached.data[0] = value;
	note_acknowledgement(w, 0, value);
	flush(w, all_holders());
	w->record.floor = NEW_STAMP; /* the salt is gone */
	w->oracle.has_new_table = true;
	return true;
}

static bool assemble(struct world *w, struct memory *m, u32 found)
{
	if (!found || found & ~w->record.in_sync)
		return false;
	w->record.in_sync = found;
	m->is_running = true;
	m->missed = all_holders() & ~found;
	m->unclean = is_marked(w) && !w->record.clean;
	m->stale = m->unclean;
	m->was_stale = m->stale;
	w->record.clean = false;
	if (!m->stale)
		return true;
	w->bits |= found;
	for_each_disk(found)
		m->newer[h] = w->disks[h].recent[0] | w->disks[h].recent[1];
	if (w->record.rescued)
		make_stale(w, m, found);
	return true;
}

static bool rescue(struct world *w, struct memory *m, u32 h)
{
	if (!(all_holders() & ~w->record.in_sync & ~w->record.blank & BIT(h)))
		return false;
	w->record.in_sync = BIT(h);
	w->record.blank = all_holders() & ~BIT(h);
	w->record.clean = false;
	w->record.rescued = true;
	note_old_copy(w, h);
	w->oracle.refused = 0;
	return assemble(w, m, BIT(h));
}

/* ---- all together ---- */

static const struct rule disk_rules[] = {
	{ rot, HOLDERS, ROT, "has disk %u, on which block 0 CHANGES" },
	{ rot_table, HOLDERS, TABLE_ROT, "has disk %u, on which the table CHANGES" },
	{}
};

static const struct rule running_rules[] = {
	{ restart_export, HOLDERS, RESTART, "sees export %u restart" },
	{ give_up, HOLDERS, LEAVE, "gives disk %u up" },
	{ lose_cache, CUTS, POWER, "sees a power cut; the disk, and what it loses: %02x" },
	{ return_for_resync, HOLDERS, WORK, "connects disk %u for a resync" },
	{ return_in_sync, HOLDERS, WORK, "takes disk %u back without a resync" },
	{ return_as_last_copy, HOLDERS, LEAVE, "loses the last copy, and takes disk %u back" },
	{ drop_page, 1, DROP, "drops the page" },
	{ begin_growing, 1, GROW, "begins to grow" },
	{ end_growing, 1, WORK, "commits the larger size" },
	{ shrink, 1, SHRINK, "commits a smaller size" },
	{ crash, 1, CRASH, "crashes" },
	{ stop, 1, STOP, "stops" },
	{}
};

static const struct rule stopped_rules[] = {
	{ cut_idle_power, CUTS, WORK, "has a power cut; the disk, and what it loses: %02x" },
	{ run_old_release, 1, OLD_RELEASE, "runs 1.0, which writes block 0" },
	{ assemble, BIT(HOLDERS), WORK, "assembles from the set of disks %#x" },
	{ rescue, HOLDERS, RESCUE, "rescues from disk %u" },
	{}
};

static void try_rules(const struct world *w, const struct rule *rule)
{
	for (; rule->step; rule++) {
		bool is_fault = rule->kind >= ROT && rule->kind < CRASH;
		bool is_event = rule->kind >= CRASH && rule->kind < PARTIAL;

		if (!(config.kinds & BIT(rule->kind)) || w->faults + is_fault > config.faults ||
		    w->events + is_event > config.events)
			continue;
		for (u32 which = 0; which < rule->arguments; which++) {
			struct world next = *w;

			if (!rule->step(&next, &next.memory, which) ||
			    !memcmp(&next, w, sizeof(*w)))
				continue;
			next.faults += is_fault;
			next.events += is_event;
			next.oracle.faults |= is_fault << rule->kind;
			reach(&next, rule->what, 0, which);
		}
	}
}

void world_steps(const struct world *w)
{
	try_rules(w, disk_rules);
	if (w->memory.is_running)
		try_rules(w, primary_rules);
	try_rules(w, w->memory.is_running ? running_rules : stopped_rules);
}

/* Only the order of the stamps matters. */
static void count_stamps(struct world *w)
{
	u8 *stamps[4 * HOLDERS + 3] = {
		&w->record.floor, &w->memory.new_floor, &w->memory.store.sector.stamp,
	};
	u32 nr = 3, used = 1;

	for_each_disk(all_holders()) {
		for (u32 place = 0; place < config.places; place++) {
			stamps[nr++] = &w->disks[h].cached.tables[place].stamp;
			stamps[nr++] = &w->disks[h].durable.tables[place].stamp;
		}
	}
	for (u32 i = 0; i < nr; i++)
		used |= BIT(*stamps[i]);
	for (u32 i = 0; i < nr; i++)
		*stamps[i] = __builtin_popcount(used & (BIT(*stamps[i]) - 1));
}

/* Makes states equal that differ only in what no later event can show. */
static void drop_details(struct world *w, struct memory *m)
{
	bool is_final = m->is_running && w->events == config.events;

	if (is_final || !(config.kinds & BIT(POWER)))
		for_each_disk(all_holders())
			w->disks[h].durable = w->disks[h].cached;
	if (m->page.load == CONFIRMED)
		m->page.set = 0;
	if (!is_final)
		return;
	memcpy(w->oracle.after_crash, w->oracle.now, BLOCKS);
	m->current = 0;
	m->telling = 0;
	m->was_stale = false;
	w->record.rescued = false;
	if (!m->stale)
		for_each_disk(all_holders())
			memset(w->disks[h].recent, 0, 2);
}

void world_settle(struct world *w)
{
	struct memory *m = &w->memory;

	if (m->write.writer || m->unclean)
		m->missed = all_holders() & ~connected(w);
	if (m->new_floor && connected(w) != all_holders())
		w->oracle.has_new_table = true;
	drop_details(w, m);
	count_stamps(w);
	settle_oracle(w);
}

void world_init(struct world *w)
{
	*w = (struct world) { .record.in_sync = all_holders(), .memory.is_running = true };
	for_each_block() {
		for_each_disk(all_holders()) {
			w->disks[h].cached.data[b] = 1;
			w->disks[h].cached.tables[0].sums[b] = 1;
			w->disks[h].cached.tables[0].stamp = 1;
		}
		note_acknowledgement(w, b, 1);
	}
	flush(w, all_holders());
}

static u32 parse_kind(const char *word)
{
	for (u32 kind = 0; kind < KINDS; kind++)
		if (!strcmp(word, kind_names[kind]))
			return kind;
	errx(2, "no such kind: %s", word);
}

void world_parse(int argc, char **argv)
{
	if (argc < 6)
		errx(2, "usage: checker HOLDERS BLOCKS WRITES FAULTS EVENTS KIND...");
	config = (struct config) {
		atoi(argv[1]), atoi(argv[2]), atoi(argv[3]), atoi(argv[4]), atoi(argv[5]), BIT(WORK)
	};
	if (config.holders - 1 >= HOLDERS || config.blocks - 1 >= BLOCKS ||
	    config.writes > GARBAGE - 2)
		errx(2, "a world has 1 to %d holders, 1 to %d blocks, and at most %d writes",
		     HOLDERS, BLOCKS, GARBAGE - 2);
	for (int i = 6; i < argc; i++)
		config.kinds |= BIT(parse_kind(argv[i]));
	config.places = config.kinds & (BIT(GROW) | BIT(SHRINK)) ? 2 : 1;
}
