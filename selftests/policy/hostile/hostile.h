/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/*
 * Helpers for test policies. Each policy gives one kind of wrong answer.
 *
 * Most policies first work as a correct mirror of up to 16 nodes, so that a test can create a
 * volume. The test then sets the switch, an array map k_NAME with one __u32:
 *
 *   bpftool map update name k_NAME key 0 0 0 0 value 1 0 0 0
 */
#ifndef _HOSTILE_H
#define _HOSTILE_H

#include "dst_policy.bpf.h"

#define HOSTILE_SWITCH(id)								\
struct {										\
	__uint(type, BPF_MAP_TYPE_ARRAY);						\
	__uint(max_entries, 1);								\
	__type(key, __u32);								\
	__type(value, __u32);								\
} k_##id SEC(".maps")

/* Returns the value of the switch. */
static __always_inline __u32 hostile_switch(void *map)
{
	__u32 key = 0, *value = bpf_map_lookup_elem(map, &key);

	return value ? *value : 0;
}

static __always_inline void hostile_mirror_layout(struct dstb_layout_args *args)
{
	__u32 copies = args->nr_nodes - args->nr_leaving;

	args->capacity = dstb_fewest_slots(args);
	args->copies = copies < DSTB_MAX_LEGS ? copies : DSTB_MAX_LEGS;
}

static __always_inline int hostile_mirror_place(struct dstb_layout *layout,
						struct dstb_place *where)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);
	__u32 i;

	if (!nodes)
		return -EINVAL;
	bpf_for(i, 0, layout->nr_nodes)
		if (!(dstb_node(nodes, i)->flags & DSTB_VIEW_LEAVING))
			dstb_place_node(where, i);
	return DSTB_PLACE_NAMED;
}

/* HOSTILE_RECOVERY(NAME, MEMBERS...) defines a mirror with the extra callbacks in MEMBERS. */
#define HOSTILE_RECOVERY(id, members...)						\
int DSTB_PROG(layout, id##_layout, struct dstb_layout_args *args)			\
{											\
	hostile_mirror_layout(args);							\
	return 0;									\
}											\
int DSTB_PROG(place, id##_place, struct dstb_layout *layout, struct dstb_place *where)	\
{											\
	return hostile_mirror_place(layout, where);					\
}											\
DSTB_POLICY(id, .layout = (void *)id##_layout, .place = (void *)id##_place, members)

/* HOSTILE_LAYOUT(NAME) { BODY }: layout() sets up a mirror, then runs BODY. */
#define HOSTILE_LAYOUT(id)								\
static int wrong(struct dstb_layout_args *args);					\
int DSTB_PROG(layout, id##_layout, struct dstb_layout_args *args)			\
{											\
	hostile_mirror_layout(args);							\
	return wrong(args);								\
}											\
int DSTB_PROG(place, id##_place, struct dstb_layout *layout, struct dstb_place *where)	\
{											\
	return hostile_mirror_place(layout, where);					\
}											\
DSTB_POLICY(id, .layout = (void *)id##_layout, .place = (void *)id##_place);		\
static __always_inline int wrong(struct dstb_layout_args *args)

#endif /* _HOSTILE_H */
