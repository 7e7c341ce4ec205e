/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/*
 * Types, kfuncs and macros for policies. A policy includes this file. See docs/user/policies.md.
 */
#ifndef _DST_POLICY_BPF_H
#define _DST_POLICY_BPF_H

#include <linux/bpf.h>
#include <linux/types.h>
#include <stdbool.h>
#include <bpf/bpf_core_read.h>
#include <bpf/bpf_helpers.h>
#include <bpf/bpf_tracing.h>

/*
 * Types of the kernel module. libbpf finds their members by name when it loads the policy, so a
 * policy also works with a newer module that has more members.
 */
#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)
#include "dst_policy.h"
#pragma clang attribute pop

#define DSTB_SECTOR_SHIFT	9

#ifndef EINVAL
#define EINVAL			22
#endif

/* For layout(). */
extern int dstb_layout_node(struct dstb_layout_args *args, __u32 node, void *out,
			    __u32 out__sz) __ksym;
extern int dstb_layout_set_value(struct dstb_layout_args *args, __u32 node, __u64 value) __ksym;
extern __u64 dstb_layout_param(struct dstb_layout_args *args, const char *name__str,
			       __u64 dflt) __ksym;
extern int dstb_layout_refuse(struct dstb_layout_args *args, const char *why__str) __ksym;
/* For place(), pick_read(), and the callbacks for failures. */
extern __u8 *dstb_layout_nodes(struct dstb_layout *layout, const __u64 rdonly_buf_size) __ksym;
/* For place(). */
extern int dstb_place_holder(struct dstb_place *where, __u32 i) __ksym;
extern int dstb_place_node(struct dstb_place *where, __u32 node) __ksym;
/* For pick_read(). */
extern int dstb_pick_view(struct dstb_pick *pick, __u32 leg, void *view, __u32 view__sz) __ksym;

/* For the callbacks for failures: resync_next() and those after it. Witnesses come last. */
extern int dstb_member_view(struct dstb_layout *layout, __u32 node, void *view,
			    __u32 view__sz) __ksym;
/* For resync_next(). */
extern __u32 dstb_resync_lacked(struct dstb_resync_next *next, __u32 from) __ksym;

/*
 * Returns the nodes of the layout: an array of DSTB_MAX_NODES, zero from nr_nodes on. It is never
 * NULL, but the verifier requires a check.
 */
static __always_inline const struct dstb_layout_node *dstb_nodes(struct dstb_layout *layout)
{
	return (void *)dstb_layout_nodes(layout, DSTB_MAX_NODES * sizeof(struct dstb_layout_node));
}

/* Returns node @i of dstb_nodes(). The verifier accepts any @i. */
static __always_inline const struct dstb_layout_node *
dstb_node(const struct dstb_layout_node *nodes, __u64 i)
{
	barrier_var(i);
	return &nodes[i % DSTB_MAX_NODES];
}

/* For layout(): returns a copy of node @i. */
static __always_inline struct dstb_layout_node dstb_get_node(struct dstb_layout_args *args, __u32 i)
{
	struct dstb_layout_node node = {};

	dstb_layout_node(args, i, &node, sizeof(node));
	return node;
}

/* For layout(): returns the slots of the smallest node that is not leaving. */
static __always_inline __u64 dstb_fewest_slots(struct dstb_layout_args *args)
{
	__u32 fewest = ~0U, i;

	bpf_for(i, 0, args->nr_nodes) {
		struct dstb_layout_node node = dstb_get_node(args, i);

		if (!(node.flags & DSTB_VIEW_LEAVING) && node.slots < fewest)
			fewest = node.slots;
	}
	return fewest;
}

/* For layout(): returns true if the nodes are on more than one machine. */
static __always_inline bool dstb_has_machines(struct dstb_layout_args *args)
{
	__u32 i;

	bpf_for(i, 1, args->nr_nodes)
		if (dstb_get_node(args, i).machine != dstb_get_node(args, 0).machine)
			return true;
	return false;
}

/* For layout(): sets copies, and min_copies from the parameter of that name. May refuse. */
static __always_inline int dstb_set_copies(struct dstb_layout_args *args, __u64 copies)
{
	__u64 min_copies = dstb_layout_param(args, "min_copies", 1);

	if (!copies || copies > DSTB_MAX_LEGS)
		return dstb_layout_refuse(args, "copies must be from 1 to 16");
	if (copies > args->nr_nodes - args->nr_leaving)
		return dstb_layout_refuse(args,
					  "there are fewer nodes than copies. Add a node, or lower the parameter copies");
	if (!min_copies || min_copies > copies)
		return dstb_layout_refuse(args,
					  "min_copies must be from 1 to the number of copies. Change that parameter first");
	args->copies = copies;
	args->min_copies = min_copies;
	return 0;
}

/* For layout(): like dstb_set_copies(), for so many shards of @data and of @parity. May refuse. */
static __always_inline int dstb_set_shards(struct dstb_layout_args *args, __u64 data, __u64 parity)
{
	__u64 min_copies = dstb_layout_param(args, "min_copies", 1);

	if (data < 2 || data > DSTB_MAX_LEGS - 2)
		return dstb_layout_refuse(args, "data must be from 2 to 14");
	if (parity < 1 || parity > 2)
		return dstb_layout_refuse(args, "parity must be 1 or 2");
	if (data + parity > args->nr_nodes - args->nr_leaving)
		return dstb_layout_refuse(args,
					  "there are fewer nodes than shards of data and parity. Add a node");
	if (!min_copies || min_copies > parity + 1)
		return dstb_layout_refuse(args, "min_copies must be from 1 to parity + 1");
	args->data = data;
	args->copies = data + parity;
	args->min_copies = min_copies;
	return 0;
}

/* For place(): returns true if node @i holds the extent now. */
static __always_inline bool dstb_holds(struct dstb_place *where, __u32 i)
{
	__u32 k;

	bpf_for(k, 0, where->nr_holders)
		if (dstb_place_holder(where, k) == (int)i)
			return true;
	return false;
}

/* For place(): returns true if node @i is not leaving, and has the extent or room for it. */
static __always_inline bool dstb_fits(const struct dstb_layout_node *nodes,
				      struct dstb_place *where, __u32 i)
{
	const struct dstb_layout_node *node = dstb_node(nodes, i);

	return !(node->flags & DSTB_VIEW_LEAVING) && (node->free_slots || dstb_holds(where, i));
}

/* For place(): returns a holder that is not leaving or abandoned, at best one in sync; or -1. */
static __always_inline int dstb_best_holder(const struct dstb_layout_node *nodes,
					    struct dstb_place *where)
{
	int best = -1;
	__u32 k;

	bpf_for(k, 0, where->nr_holders) {
		int holder = dstb_place_holder(where, k);
		__u32 flags = dstb_node(nodes, holder)->flags;

		if (flags & (DSTB_VIEW_LEAVING | DSTB_VIEW_ABANDONED))
			continue;
		if (flags & DSTB_VIEW_IN_SYNC)
			return holder;
		best = holder;
	}
	return best;
}

/* For layout(): each node that is not leaving gets a copy of all data. May refuse. */
static __always_inline int dstb_mirror_layout(struct dstb_layout_args *args)
{
	__u32 copies = args->nr_nodes - args->nr_leaving;

	if (copies > DSTB_MAX_LEGS)
		return dstb_layout_refuse(args, "a mirror has at most 16 nodes");
	args->capacity = dstb_fewest_slots(args);
	return dstb_set_copies(args, copies);
}

/* The place() for dstb_mirror_layout(). */
static __always_inline int dstb_mirror_place(struct dstb_layout *layout, struct dstb_place *where)
{
	const struct dstb_layout_node *nodes = dstb_nodes(layout);
	__u32 i;

	if (!nodes)
		return -EINVAL;
	bpf_for(i, 0, layout->nr_nodes) {
		if (dstb_node(nodes, i)->flags & DSTB_VIEW_LEAVING)
			continue;
		if (!dstb_fits(nodes, where, i))
			return DSTB_PLACE_FULL;
		dstb_place_node(where, i);
	}
	return DSTB_PLACE_NAMED;
}

/* A set of nodes is an array of DSTB_MAX_NODES / 8 bytes. */
static __always_inline void dstb_set_add(__u8 *set, __u64 i)
{
	barrier_var(i);
	set[i % DSTB_MAX_NODES / 8] |= 1 << i % 8;
}

static __always_inline bool dstb_set_has(const __u8 *set, __u64 i)
{
	barrier_var(i);
	return set[i % DSTB_MAX_NODES / 8] >> i % 8 & 1;
}

static __always_inline __u64 dstb_min(__u64 a, __u64 b)
{
	return a < b ? a : b;
}

static __always_inline __u64 dstb_max(__u64 a, __u64 b)
{
	return a > b ? a : b;
}

/* Returns 64 bits that look random, and depend only on @x (SplitMix64). */
static __always_inline __u64 dstb_hash(__u64 x)
{
	x = (x + 1) * 0x9e3779b97f4a7c15ULL;
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
	x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
	return x ^ x >> 31;
}

/*
 * DSTB_PROG(CALLBACK, NAME, ARGUMENTS...) begins a function that implements a callback:
 *
 *	int DSTB_PROG(place, my_place, struct dstb_layout *layout, struct dstb_place *where)
 *	{
 *		return where->nr_holders ? DSTB_PLACE_KEEP : DSTB_PLACE_FULL;
 *	}
 *
 * The macro puts the function into the section that the callback needs. Unlike with BPF_PROG() of
 * libbpf, an argument may have the name "ctx".
 */
#define DSTB_PROG(callback, name, args...)						\
name(unsigned long long *_dstb_args);							\
static __always_inline typeof(name(0)) _dstb_##name(args);				\
SEC(_DSTB_SEC_##callback)								\
typeof(name(0)) name(unsigned long long *_dstb_args)					\
{											\
	return _dstb_##name(___bpf_apply(_DSTB_ARGS, ___bpf_narg(args)));		\
}											\
static __always_inline typeof(name(0)) _dstb_##name(args)

#define _DSTB_SEC_layout	"struct_ops.s/layout"
#define _DSTB_SEC_place		"struct_ops/place"
#define _DSTB_SEC_pick_read	"struct_ops/pick_read"
#define _DSTB_SEC_resync_next	"struct_ops/resync_next"
#define _DSTB_SEC_assess	"struct_ops/assess"
#define _DSTB_SEC_io_error	"struct_ops/io_error"
#define _DSTB_SEC_arbitrate	"struct_ops/arbitrate"
#define _DSTB_SEC_tick		"struct_ops/tick"
#define _DSTB_SEC_write_behind	"struct_ops/write_behind"

#define _DSTB_SEC_ops		".struct_ops.link"

#define _DSTB_ARGS1		(void *)_dstb_args[0]
#define _DSTB_ARGS2		(void *)_dstb_args[0], (void *)_dstb_args[1]

/*
 * DSTB_POLICY(NAME, MEMBERS...) defines the policy NAME. The name has up to 15 characters.
 *
 *	DSTB_POLICY(mine, .place = (void *)my_place);
 *
 * Define one policy in each file: bpftool 7.5 and 7.8 do not register a second one.
 */
#define DSTB_POLICY(id, members...)							\
char _license[] SEC("license") = "Dual BSD/GPL";						\
SEC(_DSTB_SEC_ops)									\
struct dstb_policy_ops id = {								\
	.name = #id,									\
	.abi = DSTB_POLICY_ABI,								\
	members										\
}

#endif /* _DST_POLICY_BPF_H */
