/* SPDX-License-Identifier: GPL-2.0 */
/*
 * One attempt to assemble a volume.
 */
#ifndef _DSTB_ASSEMBLY_H
#define _DSTB_ASSEMBLY_H

#include "volume/inspect.h"

struct assembly {
	struct dstb_volume *vol;
	u32 nr;					/* length of all and labels */
	struct dstb_candidate *all;			/* in the order of the command */
	struct dstb_candidate *best;			/* has the elected record */
	const struct dstb_label **labels;	/* NULL for a node without a valid superblock */
	struct dstb_left_out *left_out;		/* in the order of the command */
	const struct dstb_node_config *nodes;	/* also in that order */
	struct dstb_election election;
	const struct dstb_map *map;		/* of the elected record; NULL until it is read */
};

static inline bool is_other_writer(u64 term, u64 other)
{
	return dstb_term_above(0, term) != dstb_term_above(0, other);
}

/* absent.c */
__printf(3, 4)
void dstb_leave_out(struct assembly *as, struct dstb_candidate *c, const char *format, ...);
int dstb_check_late(const struct assembly *as, const struct dstb_volume_config *cfg);
bool dstb_leave_out_heard(struct assembly *as, u32 ms);
int dstb_assembly_error(const struct assembly *as, int err, struct dstb_errmsg *errmsg);

/* refusal.c */
const char *dstb_name_of(const struct assembly *as, u32 i, struct dstb_disk_name *name);
int dstb_check_same_volume(const struct assembly *as, struct dstb_errmsg *errmsg);
int dstb_assembly_alloc_map(const struct assembly *as, u32 i, struct dstb_map *map,
			    struct dstb_errmsg *errmsg);
int dstb_assembly_elect(struct assembly *as, enum dstb_risk risk, struct dstb_errmsg *errmsg);

/* rescue.c */
int dstb_assembly_rescue(struct assembly *as, struct dstb_volume_config *cfg,
			 const struct dstb_core *core, struct dstb_errmsg *errmsg);

/* succession.c */
int dstb_check_timelines(const struct assembly *as, const struct dstb_volume_config *cfg,
			 struct dstb_errmsg *errmsg);
void dstb_store_later_forks(const struct assembly *as);
int dstb_check_succession(const struct assembly *as, const struct dstb_volume_config *cfg,
			  struct dstb_errmsg *errmsg);

#endif /* _DSTB_ASSEMBLY_H */
