/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A plan asks a policy for the holders of extents, and chooses their slots. It works on any map:
 * that of a volume, a copy of it, or that of a volume that does not exist.
 */
#ifndef _DSTB_PLAN_H
#define _DSTB_PLAN_H

#include "policy/policy.h"
#include "regions/extent_lock.h"

#define DSTB_NO_NODE	U32_MAX

/**
 * struct dstb_plan - the state for a series of questions to place()
 * @draft:	the layout; its free_slots follow the answers
 * @map:	has the present holders
 * @locks:	has the heat of the extents, or NULL
 * @use:	keeps the policy, between dstb_plan_begin() and dstb_plan_end()
 * @taken:	a bit for each slot of each node that is in use, or reserved
 * @first:	for each node, its first bit in @taken
 * @hint:	for each node, a slot below which none is free
 * @going:	for each node, how many of its free_slots are still in use, until their moves end
 * @why:	describes the last wrong answer
 */
struct dstb_plan {
	struct dstb_draft *draft;
	struct dstb_map *map;
	const struct dstb_extent_locks *locks;
	struct dstb_policy_use use;
	unsigned long *taken;
	u32 first[DSTB_MAX_NODES];
	u32 hint[DSTB_MAX_NODES];
	u32 going[DSTB_MAX_NODES];
	char why[DSTB_REASON_LEN];
};

/**
 * struct dstb_forecast - what a pass would do if no node failed
 * @moves:	extents whose holders change
 * @to_copy:	sectors that are written to new holders
 * @no_room:	extents that find no room
 * @missing:	copies that the extents lack afterwards, apart from those on leaving nodes
 * @wrong:	wrong answers of the policy
 * @why:	describes the last of them
 */
struct dstb_forecast {
	u32 moves;
	u64 to_copy;
	u32 no_room;
	u32 missing;
	u32 wrong;
	char why[DSTB_REASON_LEN];
};

/**
 * struct dstb_shape - what the operator asks of a new volume
 * @capacity:	its size in sectors; 0: as large as possible
 * @limit:	the sectors to which it must be able to grow; 0 for the default
 * @block_size:	in bytes
 * @tight:	output: the disks hold @capacity only without their tables of sums
 * @sizes:	for each node: the sectors of its disk. Gets those of its data area
 */
struct dstb_shape {
	u64 capacity;
	u64 limit;
	u32 block_size;
	bool tight;
	u64 sizes[DSTB_MAX_NODES];
};

/* plan.c */
struct dstb_plan *dstb_plan_new(struct dstb_draft *draft, struct dstb_map *map,
				const struct dstb_extent_locks *locks);
void dstb_plan_free(struct dstb_plan *plan);
int dstb_plan_begin(struct dstb_plan *plan, struct dstb_errmsg *errmsg);
void dstb_plan_end(struct dstb_plan *plan);
bool dstb_plan_is_free(const struct dstb_plan *plan, u32 slot);
int dstb_plan_ask(struct dstb_plan *plan, u32 extent, const struct dstb_extent *from,
		  struct dstb_place_ctx *ctx);
int dstb_plan_reserve(struct dstb_plan *plan, const struct dstb_extent *from, const u32 *nodes,
		      u32 nr, struct dstb_extent *to);
void dstb_plan_release(struct dstb_plan *plan, const struct dstb_extent *gone,
		       const struct dstb_extent *kept);
void dstb_plan_expect(struct dstb_plan *plan, const struct dstb_extent *from,
		      const struct dstb_extent *to, int moves);
u32 dstb_count_new(const struct dstb_extent *from, const struct dstb_extent *to);
int dstb_plan_run(struct dstb_plan *plan, const unsigned long *extents,
		  struct dstb_forecast *forecast, struct dstb_errmsg *errmsg);
int dstb_forecast_check(const struct dstb_forecast *forecast, const struct dstb_draft *draft,
			const struct dstb_geometry *geo, struct dstb_errmsg *errmsg);

DEFINE_FREE(dstb_plan, struct dstb_plan *, dstb_plan_free(_T))

/* shape.c */
int dstb_shape_copy(struct dstb_map *to, const struct dstb_geometry *geo,
		    const struct dstb_map *from, u32 added, u32 removed);
int dstb_shape_forecast(struct dstb_draft *draft, const struct dstb_map *map,
			const struct dstb_extent_locks *locks, const unsigned long *extents,
			struct dstb_forecast *forecast, struct dstb_errmsg *errmsg);
int dstb_shape_size(const struct dstb_draft *draft, struct dstb_geometry *geo, u64 capacity,
		    struct dstb_errmsg *errmsg);
int dstb_shape_extend(struct dstb_draft *draft, struct dstb_map *map, u32 first, bool exact,
		      struct dstb_errmsg *errmsg);
int dstb_shape_new(struct dstb_draft *draft, struct dstb_map *map, struct dstb_shape *shape,
		   struct dstb_errmsg *errmsg);

/* Returns whole MiB, rounded up, for a message. */
static inline u64 dstb_mib(u64 sectors)
{
	return DIV_ROUND_UP_ULL(sectors, SZ_1M >> 9);
}

#endif /* _DSTB_PLAN_H */
