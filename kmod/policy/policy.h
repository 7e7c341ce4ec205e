/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Policies: the struct_ops type, its kfuncs, and the registry of names.
 */
#ifndef _DSTB_POLICY_H
#define _DSTB_POLICY_H

#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/srcu.h>
#include <linux/types.h>

#include "policy/interface.h"
#include "uapi/dst_disk.h"
#include "uapi/dst_policy.h"

struct bpf_link;
struct dstb_sync;

/* A registered policy. dstb_policy_lock protects all members but srcu. */
struct dstb_policy {
	struct list_head list;		/* in dstb_policies */
	struct dstb_policy_ops *ops;	/* in BPF's memory */
	struct bpf_link *link;		/* valid while listed; NULL if registered without a link */
	struct srcu_struct srcu;	/* held around layout() */
	u64 program;			/* identifies @ops, among those of all times */
	bool dead;			/* being detached: no new users, but the name is taken */
	bool replacing;			/* no new users either */
	u32 nr_volumes;			/* bindings that are bound to it */
	char refusal[DSTB_REASON_LEN];	/* why the last replacement has failed, or empty */
};

/* Keeps a policy alive, so that its sleepable callbacks can be called. */
struct dstb_policy_use {
	struct dstb_policy *policy;
	struct bpf_link *link;		/* a reference; NULL if the policy has no link */
	int idx;			/* from srcu_read_lock() */
};

/*
 * Each *_ctx struct wraps the argument of a callback. The BPF program sees only the first member.
 * The kfuncs reach the other members with container_of().
 */
struct dstb_layout_ctx {
	struct dstb_layout_args args;
	struct dstb_draft *draft;
	char *why;			/* DSTB_REASON_LEN bytes, for dstb_layout_refuse() */
};

struct dstb_place_ctx {
	struct dstb_place where;
	u32 holders[DST_DISK_MAX_WIDTH]; /* the present ones */
	u32 wanted[DST_DISK_MAX_WIDTH];
	u32 nr_wanted;			/* DSTB_MAX_LEGS + 1 after too many */
};

struct dstb_pick_ctx {
	struct dstb_pick pick;
	const struct dstb_pick_leg *legs;
	const struct dstb_draft *draft;
};

/**
 * struct dstb_resync_ctx - the context of a call of resync_next()
 * @next:	the argument that the program sees
 * @sync:	passed to @lacked
 * @lacked:	finds the next region that a node lacks
 */
struct dstb_resync_ctx {
	struct dstb_resync_next next;
	const struct dstb_sync *sync;
	u32 (*lacked)(const struct dstb_sync *sync, u32 from);
};

/*
 * Protects the lists of policies and bindings. Nests inside BPF's update_mutex. Never held while a
 * callback runs.
 */
extern struct mutex dstb_policy_lock;
extern struct list_head dstb_policies;

/* The SRCU section spans functions. Hide it from sparse, which checks each function by itself. */
static inline int dstb_policy_srcu_lock(struct dstb_policy *policy)
{
	int idx = srcu_read_lock(&policy->srcu);

	__release(&policy->srcu);
	return idx;
}

static inline void dstb_policy_srcu_unlock(struct dstb_policy *policy, int idx)
{
	__acquire(&policy->srcu);
	srcu_read_unlock(&policy->srcu, idx);
}

/* Returns the errno for a result of layout() that is not 0. */
static inline int dstb_policy_errno(int result)
{
	return result > 0 || result < -MAX_ERRNO ? -EINVAL : result;
}

/* binding.c */
void dstb_binding_policy_detached(struct dstb_policy *policy);
void dstb_binding_policy_registered(const struct dstb_policy *policy);
int dstb_binding_policy_replace(struct dstb_policy *policy, struct dstb_policy_ops *ops);
int dstb_binding_module_init(void);
void dstb_binding_module_exit(void);

/* bpftool.c, only outside the kernel's tree */
struct btf;
struct btf_type;
void dstb_bpftool_workaround(const struct dstb_policy_ops *ops, const struct btf *btf,
			     const struct btf_type *type);

/* default.c */
void dstb_default_layout(struct dstb_layout_args *args, struct dstb_draft *draft);
int dstb_default_place(const struct dstb_draft *draft, struct dstb_place_ctx *ctx);

/* draft.c */
int dstb_draft_missing(const struct dstb_draft *draft, struct dstb_errmsg *errmsg);
int dstb_draft_use(const struct dstb_draft *draft, struct dstb_policy_use *use,
		   struct dstb_errmsg *errmsg);
int dstb_draft_ask_layout(struct dstb_draft *draft, const struct dstb_policy_ops *ops, char *why);
int dstb_draft_ask_place(struct dstb_draft *draft, const struct dstb_policy_ops *ops,
			 struct dstb_place_ctx *ctx, const char **wrong);

/* registry.c */
struct dstb_policy *dstb_policy_find(const char *name);
int dstb_policy_publish(struct dstb_policy *policy);
u64 dstb_policy_new_program(void);
bool dstb_policy_use(const char *name, struct dstb_policy_use *use);
void dstb_policy_unuse(struct dstb_policy_use *use);

/* struct_ops.c */
int dstb_layout_node(struct dstb_layout_args *args, u32 node, void *out, u32 out__sz);
int dstb_layout_set_value(struct dstb_layout_args *args, u32 node, u64 value);
u64 dstb_layout_param(struct dstb_layout_args *args, const char *name__str, u64 dflt);
int dstb_layout_refuse(struct dstb_layout_args *args, const char *why__str);
u8 *dstb_layout_nodes(struct dstb_layout *layout, const size_t rdonly_buf_size);
int dstb_place_holder(struct dstb_place *where, u32 i);
int dstb_place_node(struct dstb_place *where, u32 node);
int dstb_pick_view(struct dstb_pick *pick, u32 leg, void *view, u32 view__sz);
int dstb_member_view(struct dstb_layout *layout, u32 node, void *view, u32 view__sz);
u32 dstb_resync_lacked(struct dstb_resync_next *next, u32 from);
u32 dstb_policy_callbacks(const struct dstb_policy_ops *ops);
int dstb_policy_module_init(void);
void dstb_policy_module_exit(void);

#endif /* _DSTB_POLICY_H */
