// SPDX-License-Identifier: GPL-2.0
/*
 * The operator gives up the members whose links are down, for good. Each extent whose current
 * copies are all on these members goes to its best copy that is left, or is lost. That happens only
 * in an assembly, before its first record.
 *
 * A whole copy goes before an unfinished one, and a newer before an older. A new disk whose first
 * resync has not ended counts for nothing.
 */
#include "recovery/core.h"

enum kind { EMPTY = 1, INVALID, UNFINISHED, WHOLE };

/* Returns true if member @i holds data, and is given up. */
static bool is_absent(const struct dstb_core *core, u32 i)
{
	return !core->members[i].link && !dstb_record_is_witness(&core->record, i);
}

/* Returns a number that is higher for a better member; 0 if it is not there. */
static u64 quality(const struct dstb_core *core, const struct dstb_stale_copies *stale, u32 i)
{
	const struct dstb_member *m = &core->members[i];
	u64 kind = !stale->copies[i].map ? EMPTY :
		   m->data_risk == DSTB_DATA_RISK_INVALID ? INVALID :
		   m->marks & DSTB_MARK_INCONSISTENT ? UNFINISHED : WHOLE;

	return m->link ? kind << 32 | (stale->copies[i].outdated ?: ~0U) : 0;
}

/*
 * Gets the subextents of an extent that the holder of @slot has. Its own map says which were
 * written when it left. Returns false if that slot has no version of the extent.
 */
static bool find_subextents(const struct dstb_stale_copies *stale, u32 extent, u32 slot,
			    u32 *subextents)
{
	const struct dstb_stale_copy *copy = &stale->copies[dstb_slot_node(slot)];
	struct dstb_extent own;
	u32 k;

	*subextents = 0;
	if (!copy->map || extent >= copy->map->geo.nr_extents)
		return copy->map;
	dstb_map_get(copy->map, extent, &own);
	k = dstb_extent_find(&own, copy->index);
	if (own.written && (k == own.nr || dstb_slot_index(own.slots[k]) != dstb_slot_index(slot)))
		return false;
	*subextents = own.written;
	return !(own.flags & DST_DISK_EXTENT_LOST);
}

/**
 * struct choice - the copy that an extent keeps
 * @member:	its holder, or DSTB_ANY_NODE if none is there
 * @subextents:	the written subextents that it has
 * @fresh:	it is current
 * @lost:	the extent has data, and that holder has no version of it
 */
struct choice {
	u32 member;
	u32 subextents;
	bool fresh;
	bool lost;
};

static struct choice choose_copy(const struct dstb_core *core,
				 const struct dstb_stale_copies *stale, u32 extent,
				 const struct dstb_extent *entry)
{
	struct choice best = { .member = DSTB_ANY_NODE, .lost = entry->written };
	u32 subextents, i, k;
	u64 most = 0, its;
	bool usable;

	for (k = 0; k < entry->nr; k++) {
		i = dstb_slot_node(entry->slots[k]);
		if (!core->members[i].link)
			continue;
		if (core->members[i].data_risk != DSTB_DATA_RISK_INVALID &&
		    dstb_core_is_current(core, entry, i))
			return (struct choice) { i, entry->written, true, false };
		usable = find_subextents(stale, extent, entry->slots[k], &subextents);
		its = (u64)usable << 63 | quality(core, stale, i);
		if (its <= most)
			continue;
		most = its;
		best = (struct choice){ i, usable ? subextents & entry->written : 0, false,
					entry->written && !usable };
	}
	return best;
}

/**
 * dstb_core_forecast_rescue() - find out what dstb_core_rescue() would cost
 * @core:	the core
 * @stale:	what the stale copies have
 * @cost:	gets the result
 */
void dstb_core_forecast_rescue(const struct dstb_core *core, const struct dstb_stale_copies *stale,
			       struct dstb_rescue_cost *cost)
{
	struct dstb_extent entry;
	struct choice best;
	u32 extent;

	memset(cost, 0, sizeof(*cost));
	if (dstb_has_parity(&core->map->geo)) {
		dstb_shards_rescue(core, NULL, stale, cost);
		return;
	}
	for (extent = 0; extent < core->map->geo.nr_extents; extent++) {
		dstb_map_get(core->map, extent, &entry);
		best = choose_copy(core, stale, extent, &entry);
		cost->lost += best.lost;
		if (best.lost || best.fresh || !entry.written)
			continue;
		cost->old++;
		cost->mixed += !!(core->members[best.member].marks & DSTB_MARK_INCONSISTENT);
	}
}

/* What the rescue does with each member that is there. */
struct rescue_plan {
	bool takes[DSTB_MAX_MEMBERS];	/* its stale copy of some extent is the best one */
	bool shares[DSTB_MAX_MEMBERS];	/* it holds an extent with another one that is there */
};

/* Returns true if accept_all() takes member @i before member @other. */
static bool comes_first(const struct dstb_core *core, const struct dstb_stale_copies *stale, u32 i,
			u32 other)
{
	u64 its = quality(core, stale, i), theirs = quality(core, stale, other);

	return its > theirs || (its == theirs && i < other);
}

/*
 * Returns true if the bitmap says how holder @i differs from the best copy, and that one will be
 * the source. So @i can stay, and may still have a sector that the best copy can't read.
 */
static bool may_stay(const struct dstb_core *core, const struct dstb_stale_copies *stale,
		     const struct rescue_plan *t, u32 i, u32 best, bool fresh)
{
	if (t->takes[i] && (core->members[i].data_risk == DSTB_DATA_RISK_INVALID ||
			    (!fresh && comes_first(core, stale, i, best))))
		return false;
	return fresh ||
	       (core->members[best].data_risk != DSTB_DATA_RISK_INVALID && !core->members[i].rank);
}

/* Makes the entry that an extent gets. The absent holders stay, and need a full resync. */
static void rescue_entry(const struct dstb_core *core, const struct dstb_stale_copies *stale,
			 struct rescue_plan *t, u32 extent, struct dstb_extent *to)
{
	struct dstb_extent from;
	u32 there = 0, i, k;
	struct choice best;

	dstb_map_get(core->map, extent, &from);
	best = choose_copy(core, stale, extent, &from);
	*to = from;
	to->nr = 0;
	to->written = best.subextents;
	if (best.lost)
		to->flags |= DST_DISK_EXTENT_LOST;
	if (from.written && !to->written)
		to->flags &= DST_DISK_EXTENT_LOST;
	for (k = 0; k < from.nr; k++) {
		i = dstb_slot_node(from.slots[k]);
		if (i != best.member && core->members[i].link &&
		    !may_stay(core, stale, t, i, best.member, best.fresh))
			continue;
		there += !!core->members[i].link;
		dstb_extent_add(to, from.slots[k], 0);
	}
	for (k = 0; there > 1 && k < to->nr; k++)
		t->shares[dstb_slot_node(to->slots[k])] = true;
}

static void rescue_entries(const struct dstb_core *core, struct dstb_map *map,
			   const struct dstb_stale_copies *stale, struct rescue_plan *t)
{
	struct dstb_extent to;
	struct choice best;
	u32 extent;

	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		dstb_map_get(map, extent, &to);
		best = choose_copy(core, stale, extent, &to);
		if (best.member != DSTB_ANY_NODE && !best.fresh)
			t->takes[best.member] = true;
	}
	for (extent = 0; extent < map->geo.nr_extents; extent++) {
		rescue_entry(core, stale, t, extent, &to);
		dstb_map_set(map, extent, &to);
	}
}

/* The member joins again, because it has other extents now than when it last did. */
static void accept_stale(struct dstb_core *core, u32 i, bool shares)
{
	struct dstb_member *m = &core->members[i];

	if (m->data_risk == DSTB_DATA_RISK_INVALID)
		m->bitmap_seq = 0;
	if (m->data_risk != DSTB_DATA_RISK_CACHE_LOST)
		m->data_risk = DSTB_DATA_RISK_NONE;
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

/*
 * Accepts the chosen stale copies, the best first. Each gets a lower rank than the one before, so
 * the best copy of an extent becomes its last holder.
 */
static void accept_all(struct dstb_core *core, const struct dstb_stale_copies *stale,
		       struct rescue_plan *t)
{
	u32 best, i;

	for (;;) {
		for (i = 0, best = core->record.nr; i < core->record.nr; i++)
			if (t->takes[i] &&
			    (best == core->record.nr || comes_first(core, stale, i, best)))
				best = i;
		if (best == core->record.nr)
			return;
		t->takes[best] = false;
		accept_stale(core, best, t->shares[best]);
	}
}

static void abandon(struct dstb_member *m)
{
	m->rank = 0;
	m->data = DSTB_DATA_OUTDATED;
	m->data_risk = DSTB_DATA_RISK_INVALID;
	m->marks &= ~DSTB_MARK_OUTDATING;
	m->marks = (m->marks & ~DSTB_MARK_CURRENT) | DSTB_MARK_ABANDONED;
}

/**
 * dstb_core_rescue() - give the absent members up for good
 * @core:	the core, right after dstb_core_assemble()
 * @map:	core->map, which is changed
 * @stale:	as for dstb_core_forecast_rescue()
 */
void dstb_core_rescue(struct dstb_core *core, struct dstb_map *map,
		      const struct dstb_stale_copies *stale)
{
	struct rescue_plan t = {};
	u32 i;

	if (dstb_has_parity(&map->geo))
		dstb_shards_rescue(core, map, stale, &(struct dstb_rescue_cost) {});
	else
		rescue_entries(core, map, stale, &t);
	for (i = 0; i < core->record.nr; i++) {
		if (is_absent(core, i))
			abandon(&core->members[i]);
		else if (!t.takes[i] && core->members[i].data_risk == DSTB_DATA_RISK_INVALID)
			core->members[i].rank = 0;
	}
	accept_all(core, stale, &t);
	dstb_core_settle_ranks(core);
	/* The first record of the term has this map. */
	core->record.map_gen = (struct dstb_gen) { core->term, core->record.gen.index + 1 };
}
