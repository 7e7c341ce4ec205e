// SPDX-License-Identifier: GPL-2.0
/*
 * The operator gives up the members whose links are down, for good. Each extent whose current
 * copies were all there goes to its best copy that is left, or is lost. The rules are the same for
 * a volume that runs, and for one that is being assembled.
 */
#include "recovery/core.h"

enum kind { ANY, INVALID, INCONSISTENT, NEW, WHOLE };

/* Returns true if member @i holds data, and is given up. */
static bool is_absent(const struct dstb_core *core, u32 i)
{
	return !core->members[i].link && !dstb_record_is_witness(&core->record, i);
}

/*
 * The order of the members: whole ones first, and then the newest. A new disk comes before an old
 * one that is not whole. So the old one can stay where the new one is better: may_stay().
 */
static u64 quality(const struct dstb_core *core, const struct dstb_remains *remains, u32 i)
{
	const struct dstb_member *m = &core->members[i];
	u64 kind = remains->blank[i] ? NEW : m->doubt == DSTB_DOUBT_INVALID ? INVALID :
		   m->marks & DSTB_MARK_INCONSISTENT ? INCONSISTENT : WHOLE;

	return m->link ? kind << 32 | (remains->blank[i] ?: remains->outdated[i] ?: ~0U) : 0;
}

/* Returns the pieces of an extent in which the slot of a stale holder has data of the volume. */
static u32 pieces_of(const struct dstb_core *core, const struct dstb_remains *remains, u32 i,
		     u32 extent)
{
	if (remains->blank[i] && core->members[i].doubt == DSTB_DOUBT_INVALID)
		return 0;
	return remains->pieces ? remains->pieces(remains, i, extent) : ~0U;
}

/* Returns the pieces of an extent that its holders of one kind have together. */
static u32 pieces_of_all(const struct dstb_core *core, const struct dstb_remains *remains,
			 u32 extent, const struct dstb_extent *entry, enum kind kind)
{
	u32 pieces = 0, i, k;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		if (core->members[i].link &&
		    (kind == ANY || quality(core, remains, i) >> 32 == kind))
			pieces |= pieces_of(core, remains, i, extent);
	}
	return pieces & entry->written;
}

/*
 * Of the copies that are not whole, the one with the most pieces of this extent is the best, and
 * then the newest. An old disk lacks only later writes, but a new one may lack data of any age. So
 * a new disk counts only if it has each piece that an old one has.
 */
static u64 merit(const struct dstb_core *core, const struct dstb_remains *remains, u32 i,
		 u32 extent, const struct dstb_extent *entry)
{
	u64 overall = quality(core, remains, i), kind = overall >> 32, pieces, time = 0;
	u32 has;

	if (!overall || kind == WHOLE)
		return overall ? overall | 1ULL << 63 : 0;
	has = pieces_of(core, remains, i, extent);
	if (has && kind == NEW && pieces_of_all(core, remains, extent, entry, INCONSISTENT) & ~has)
		has = 0;
	pieces = dstb_count_pieces(has);
	if (pieces && core->members[i].doubt != DSTB_DOUBT_INVALID)
		time = remains->outdated[i] ?: ~0U;
	/* A new disk has got its pieces after that time. Without any, it is the last resort. */
	return pieces << 36 | time << 4 | (pieces || kind != NEW ? kind + 1 : 1);
}

/* Returns the position of the holder whose copy an extent keeps, or entry->nr if none is there. */
static u32 find_best(const struct dstb_core *core, const struct dstb_remains *remains, u32 extent,
		     const struct dstb_extent *entry, bool *fresh)
{
	u32 best = entry->nr, i, k;
	u64 most = 0, its;

	*fresh = false;
	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		*fresh = core->members[i].link && core->members[i].doubt != DSTB_DOUBT_INVALID &&
			 dstb_core_is_current(core, entry, i);
		if (*fresh)
			return k;
		its = merit(core, remains, i, extent, entry);
		if (its > most) {
			most = its;
			best = k;
		}
	}
	return best;
}

/*
 * Returns true if some data of an extent has no copy. A new disk has only what it has got. But
 * beside an old disk it lacks only later writes, as that one does.
 */
static bool is_lost(const struct dstb_core *core, const struct dstb_remains *remains, u32 extent,
		    const struct dstb_extent *entry)
{
	bool fresh;
	u32 best = find_best(core, remains, extent, entry, &fresh), i;

	if (best == entry->nr || fresh || !entry->written)
		return best == entry->nr && entry->written;
	i = dstb_slot_node(entry->slots[best]);
	return remains->blank[i] && entry->written & ~pieces_of(core, remains, i, extent) &&
	       !pieces_of_all(core, remains, extent, entry, INCONSISTENT);
}

/**
 * dstb_core_fallback() - find the stale copy that a rescue gives to an extent
 * @core:	the core
 * @remains:	what the stale copies have
 * @extent:	the extent
 *
 * Return: that member, or DSTB_ANY_NODE if the extent has a current copy there, or no copy at all.
 */
u32 dstb_core_fallback(const struct dstb_core *core, const struct dstb_remains *remains, u32 extent)
{
	struct dstb_extent entry;
	bool fresh;
	u32 best;

	dstb_map_get(core->map, extent, &entry);
	best = find_best(core, remains, extent, &entry, &fresh);
	return best < entry.nr && !fresh ? dstb_slot_node(entry.slots[best]) : DSTB_ANY_NODE;
}

/* Returns the pieces of an extent that only other stale copies than its best one have. */
static u32 dropped_pieces(const struct dstb_core *core, const struct dstb_remains *remains,
			  u32 extent, const struct dstb_extent *entry)
{
	u32 best = dstb_core_fallback(core, remains, extent);

	if (best == DSTB_ANY_NODE)
		return 0;
	return pieces_of_all(core, remains, extent, entry, ANY) &
	       ~pieces_of(core, remains, best, extent);
}

/**
 * dstb_core_forecast_rescue() - find out what dstb_core_rescue() would cost
 * @core:	the core
 * @remains:	what the stale copies have
 * @toll:	gets the result
 */
void dstb_core_forecast_rescue(const struct dstb_core *core, const struct dstb_remains *remains,
			       struct dstb_toll *toll)
{
	struct dstb_extent entry;
	u32 extent, i;
	bool fresh;

	memset(toll, 0, sizeof(*toll));
	for (i = 0; i < core->record.nr; i++)
		toll->absent[i] = is_absent(core, i);
	if (dstb_has_parity(&core->map->geo)) {
		dstb_shards_forecast_rescue(core, remains, toll);
		return;
	}
	for (extent = 0; extent < core->map->geo.nr_extents; extent++) {
		dstb_map_get(core->map, extent, &entry);
		if (is_lost(core, remains, extent, &entry)) {
			toll->lost++;
		} else if (find_best(core, remains, extent, &entry, &fresh) < entry.nr) {
			toll->left++;
			toll->old += !fresh && entry.written;
		}
		toll->pieces += dstb_count_pieces(dropped_pieces(core, remains, extent, &entry));
		if (remains->pause)
			remains->pause(remains, extent);
	}
}

/**
 * dstb_core_strand() - stop waiting for the members that dstb_core_rescue() will give up
 * @core:	the core of a running volume, between two rounds of writes
 *
 * This needs no evidence, and loses nothing. Without a quorum it starts a lineage. Parity has no
 * heirs, so its members stay in sync until the rescue.
 */
void dstb_core_strand(struct dstb_core *core)
{
	bool leave[DSTB_MAX_MEMBERS], forks = !dstb_core_has_quorum(core);
	u32 i;

	for (i = 0; i < core->record.nr; i++) {
		leave[i] = is_absent(core, i) && core->members[i].data == DSTB_DATA_IN_SYNC;
		if (core->members[i].link)
			continue;
		core->members[i].marks &= ~(DSTB_MARK_SURVIVOR | DSTB_MARK_CURRENT);
		if (!leave[i])
			core->members[i].data = DSTB_DATA_OUTDATED;
	}
	if (!dstb_has_parity(&core->map->geo))
		dstb_core_bequeath(core, leave);
	/* Nobody has shown that it works, so no commit may wait for that. */
	for (i = 0; i < core->record.nr; i++)
		if (leave[i] || dstb_has_parity(&core->map->geo))
			core->members[i].marks &= ~DSTB_MARK_CURRENT;
	if (!forks)
		return;
	dstb_core_claim(core, core->term);
	dstb_core_fork(core);
}

/* What the members that are there have become. */
struct takers {
	bool takes[DSTB_MAX_MEMBERS];	/* its stale copy of some extent is the best one */
	bool shares[DSTB_MAX_MEMBERS];	/* it holds an extent with another one that is there */
};

/* Returns true if accept_all() takes member @i before member @other. */
static bool comes_first(const struct dstb_core *core, const struct dstb_remains *remains, u32 i,
			u32 other)
{
	u64 its = quality(core, remains, i), theirs = quality(core, remains, other);

	return its > theirs || (its == theirs && i < other);
}

/*
 * Returns true if the bitmap says how holder @i differs from the best copy, and that one will be
 * the source. So @i can stay, and may still have a sector that the best copy can't read.
 */
static bool may_stay(const struct dstb_core *core, const struct dstb_remains *remains,
		     const struct takers *t, u32 i, u32 best, bool fresh)
{
	if (t->takes[i] && (core->members[i].doubt == DSTB_DOUBT_INVALID ||
			    (!fresh && comes_first(core, remains, i, best))))
		return false;
	return fresh || (core->members[best].doubt != DSTB_DOUBT_INVALID && !core->members[i].rank);
}

/* Makes the entry that an extent gets. The absent holders stay, and need a full resync. */
static void trim(const struct dstb_core *core, const struct dstb_remains *remains, struct takers *t,
		 u32 extent, struct dstb_extent *to)
{
	struct dstb_extent from;
	u32 there = 0, best, i, k;
	bool fresh;

	dstb_map_get(core->map, extent, &from);
	k = find_best(core, remains, extent, &from, &fresh);
	best = k < from.nr ? dstb_slot_node(from.slots[k]) : DSTB_ANY_NODE;
	*to = from;
	to->nr = 0;
	if (is_lost(core, remains, extent, &from))
		to->flags |= DST_DISK_EXTENT_LOST;
	if (!fresh)
		to->written &= k < from.nr ? pieces_of(core, remains, best, extent) : 0;
	if (from.written && !to->written)
		to->flags &= DST_DISK_EXTENT_LOST;
	for (k = 0; k < from.nr; k++) {
		i = dstb_slot_node(from.slots[k]);
		if (i != best && core->members[i].link &&
		    !may_stay(core, remains, t, i, best, fresh))
			continue;
		there += !!core->members[i].link;
		dstb_extent_add(to, from.slots[k], 0);
	}
	for (k = 0; there > 1 && k < to->nr; k++)
		t->shares[dstb_slot_node(to->slots[k])] = true;
}

static void trim_all(const struct dstb_core *core, struct dstb_map *map,
		     const struct dstb_remains *remains, struct takers *t)
{
	struct dstb_extent to;
	u32 extent, i;

	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		i = dstb_core_fallback(core, remains, extent);
		if (i != DSTB_ANY_NODE)
			t->takes[i] = true;
	}
	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		trim(core, remains, t, extent, &to);
		dstb_map_set(map, extent, &to);
	}
}

/* The member joins again, because it has other extents now than when it last did. */
static void accept_stale(struct dstb_core *core, u32 i, bool shares)
{
	struct dstb_member *m = &core->members[i];

	if (m->doubt == DSTB_DOUBT_INVALID)
		m->stamp = 0;
	if (m->doubt != DSTB_DOUBT_CACHE_LOST)
		m->doubt = DSTB_DOUBT_NONE;
	m->link = DSTB_LINK_UP;
	m->data = shares ? DSTB_DATA_OUTDATED : DSTB_DATA_IN_SYNC;
	if (!shares) {
		m->rank = 0;
		m->marks &= ~DSTB_MARK_INCONSISTENT;
	} else if (!m->rank) {
		dstb_core_free_rank(core, 1);
		m->rank = 1;
	}
}

/* Each gets a lower rank than the one before. So the best copy of an extent becomes its heir. */
static void accept_all(struct dstb_core *core, const struct dstb_remains *remains, struct takers *t)
{
	u32 best, i;

	for (;;) {
		for (i = 0, best = core->record.nr; i < core->record.nr; i++)
			if (t->takes[i] &&
			    (best == core->record.nr || comes_first(core, remains, i, best)))
				best = i;
		if (best == core->record.nr)
			return;
		t->takes[best] = false;
		accept_stale(core, best, t->shares[best]);
	}
}

/* What a resync has brought may differ from the stale source. So it begins again. */
static void restart_resync(struct dstb_member *m)
{
	if (m->link != DSTB_LINK_READY || m->data != DSTB_DATA_SYNCING)
		return;
	m->link = DSTB_LINK_UP;
	m->data = DSTB_DATA_OUTDATED;
}

static void abandon(struct dstb_member *m)
{
	m->rank = 0;
	m->data = DSTB_DATA_OUTDATED;
	m->doubt = DSTB_DOUBT_INVALID;
	m->marks &= ~DSTB_MARK_OUTDATING;
	m->marks = (m->marks & ~DSTB_MARK_CURRENT) | DSTB_MARK_ABANDONED;
}

/**
 * dstb_core_rescue() - give the absent members up for good
 * @core:	the core: after dstb_core_assemble(), or after dstb_core_strand() and a commit. Then
 *		dstb_core_new_map() must follow. No member trails, and no request is under way.
 *		Each member that is not in sync then lacks all regions that the bitmap marks
 * @map:	core->map, which is changed
 * @remains:	as for dstb_core_forecast_rescue()
 */
void dstb_core_rescue(struct dstb_core *core, struct dstb_map *map,
		      const struct dstb_remains *remains)
{
	struct takers t = {};
	bool stale;
	u32 i;

	if (dstb_has_parity(&map->geo))
		dstb_shards_rescue(core, map, remains, t.takes);
	else
		trim_all(core, map, remains, &t);
	stale = memchr(t.takes, true, core->record.nr);
	for (i = 0; i < core->record.nr; i++) {
		if (is_absent(core, i))
			abandon(&core->members[i]);
		else if (!t.takes[i] && core->members[i].doubt == DSTB_DOUBT_INVALID)
			core->members[i].rank = 0;
		if (stale)
			restart_resync(&core->members[i]);
	}
	accept_all(core, remains, &t);
	dstb_core_settle_ranks(core);
	/* In an assembly, the first record of the term has this map. */
	if (core->phase == DSTB_CLAIMING)
		core->record.map_gen = (struct dstb_gen) { core->term, core->record.gen.index + 1 };
}
