// SPDX-License-Identifier: GPL-2.0
/*
 * The interface to BPF: the struct_ops type, its kfuncs, and the rules for the verifier.
 *
 * BPF holds its update_mutex around ->reg, ->update, and the ->unreg of a detach. dstb_policy_lock
 * nests inside it.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/bpf.h>
#include <linux/bpf_verifier.h>
#include <linux/btf.h>
#include <linux/btf_ids.h>
#include <linux/capability.h>
#include <linux/module.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "lib/compat.h"
#include "lib/event.h"
#include "lib/name.h"
#include "policy/policy.h"

#define MEMBER(name)	offsetof(struct dstb_policy_ops, name)

/* One bit for each callback, for kfunc_in[] and dstb_policy_callbacks(). */
#define IN_LAYOUT	BIT(0)
#define IN_PLACE	BIT(1)
#define IN_PICK_READ	BIT(2)
#define IN_RESYNC_NEXT	BIT(3)
#define IN_ASSESS	BIT(4)
#define IN_IO_ERROR	BIT(5)
#define IN_ARBITRATE	BIT(6)
#define IN_TICK		BIT(7)
#define IN_WRITE_BEHIND	BIT(8)

#define IN_RECOVERY	(IN_RESYNC_NEXT | IN_ASSESS | IN_IO_ERROR | IN_ARBITRATE | IN_TICK | \
			 IN_WRITE_BEHIND)

static const struct callback {
	u32 offset;
	u32 bit;
	bool sleepable;
} callbacks[] = {
	{ MEMBER(layout),	IN_LAYOUT,	.sleepable = true },
	{ MEMBER(place),	IN_PLACE },
	{ MEMBER(pick_read),	IN_PICK_READ },
	{ MEMBER(resync_next),	IN_RESYNC_NEXT },
	{ MEMBER(assess),	IN_ASSESS },
	{ MEMBER(io_error),	IN_IO_ERROR },
	{ MEMBER(arbitrate),	IN_ARBITRATE },
	{ MEMBER(tick),		IN_TICK },
	{ MEMBER(write_behind),	IN_WRITE_BEHIND },
};

/*
 * The BTF id lists hold the ids from build time. When the kernel loads the module, it shifts the
 * ids of all the module's types by the same distance. ops_check_member() computes this distance.
 */
static struct btf *own_btf;
static const struct btf_type *ops_type;	/* struct dstb_policy_ops in own_btf */
static u32 distance;

BTF_ID_LIST_SINGLE(ops_id, struct, dstb_policy_ops)
BTF_ID_LIST_SINGLE(layout_args_id, struct, dstb_layout_args)
BTF_ID_LIST_SINGLE(pick_id, struct, dstb_pick)
BTF_ID_LIST_SINGLE(tick_id, struct, dstb_tick)
BTF_ID_LIST_SINGLE(resync_next_id, struct, dstb_resync_next)
BTF_ID_LIST_SINGLE(assess_id, struct, dstb_assess)
BTF_ID_LIST_SINGLE(io_error_id, struct, dstb_io_error)
BTF_ID_LIST_SINGLE(write_behind_id, struct, dstb_write_behind)

static u32 member_offset(const struct btf_type *type, const struct btf_member *member)
{
	return __btf_member_bit_offset(type, member) / BITS_PER_BYTE;
}

/* Returns the callback that @prog implements, or NULL if @prog is not part of a policy. */
static const struct callback *callback_of(const struct bpf_prog *prog)
{
	const struct btf_type *type;
	u32 offset, i;

	if (prog->type != BPF_PROG_TYPE_STRUCT_OPS || !own_btf || prog->aux->attach_btf != own_btf)
		return NULL;
	type = btf_type_by_id(own_btf, prog->aux->attach_btf_id);
	if (!type || prog->expected_attach_type >= btf_type_vlen(type))
		return NULL;
	offset = member_offset(type, &btf_type_member(type)[prog->expected_attach_type]);
	for (i = 0; i < ARRAY_SIZE(callbacks); i++)
		if (callbacks[i].offset == offset)
			return &callbacks[i];
	return NULL;
}

/*
 * Copies a struct to a program that may know a shorter or a longer version of it: truncates it, or
 * pads it with zeroes. If @src is NULL, zeroes @dst and returns -ERANGE.
 */
static __always_inline int copy_out(void *dst, u32 dst_size, const void *src, u32 src_size)
{
	if (!src) {
		memset(dst, 0, dst_size);
		return -ERANGE;
	}
	if (likely(dst_size == src_size))
		memcpy(dst, src, src_size); /* a constant size, so no call */
	else
		memcpy_and_pad(dst, dst_size, src, src_size, 0);
	return 0;
}

/*
 * The kfuncs. kfunc_in[] lists the callbacks that may call each of them.
 *
 * The first argument is a trusted pointer, which the verifier has traced to the argument of the
 * callback. A program can reach no other object of that type, so container_of() is safe.
 */
__bpf_kfunc_start_defs();

/**
 * dstb_layout_node() - get the slots, weight, zone, flags and value of a node
 * @args:	the argument of layout()
 * @node:	index of the node
 * @out:	gets a struct dstb_layout_node
 * @out__sz:	size of @out. The struct is truncated, or padded with zeroes
 *
 * Return: 0, or -ERANGE if the node does not exist.
 */
__bpf_kfunc int dstb_layout_node(struct dstb_layout_args *args, u32 node, void *out, u32 out__sz)
{
	struct dstb_layout_ctx *ctx = container_of(args, struct dstb_layout_ctx, args);

	if (node >= args->nr_nodes)
		return copy_out(out, out__sz, NULL, 0);
	return copy_out(out, out__sz, &ctx->draft->nodes[node], sizeof(struct dstb_layout_node));
}

/**
 * dstb_layout_set_value() - store a number with a node, for place()
 * @args:	the argument of layout()
 * @node:	index of the node
 * @value:	the number
 *
 * Return: 0, or -ERANGE if the node does not exist.
 */
__bpf_kfunc int dstb_layout_set_value(struct dstb_layout_args *args, u32 node, u64 value)
{
	struct dstb_layout_ctx *ctx = container_of(args, struct dstb_layout_ctx, args);

	if (node >= args->nr_nodes)
		return -ERANGE;
	ctx->draft->nodes[node].value = value;
	return 0;
}

/**
 * dstb_layout_param() - read a parameter of the volume
 * @args:	the argument of layout()
 * @name__str:	name of the parameter
 * @dflt:	the result if the operator did not give the parameter
 *
 * The volume is refused if it has a parameter that layout() does not read.
 *
 * Return: the value.
 */
__bpf_kfunc u64 dstb_layout_param(struct dstb_layout_args *args, const char *name__str, u64 dflt)
{
	struct dstb_draft *draft = container_of(args, struct dstb_layout_ctx, args)->draft;
	u32 i;

	for (i = 0; i < draft->nr_params; i++) {
		if (strcmp(draft->params[i].name, name__str))
			continue;
		draft->params[i].asked = true;
		return draft->params[i].value;
	}
	return dflt;
}

/**
 * dstb_layout_refuse() - refuse the volume, regardless of the result of layout()
 * @args:	the argument of layout()
 * @why__str:	the message for the operator; truncated to fit DSTB_REASON_LEN
 *
 * Return: -EINVAL, for layout() to return.
 */
__bpf_kfunc int dstb_layout_refuse(struct dstb_layout_args *args, const char *why__str)
{
	struct dstb_layout_ctx *ctx = container_of(args, struct dstb_layout_ctx, args);

	strscpy(ctx->why, *why__str ? why__str : "refused", DSTB_REASON_LEN);
	return -EINVAL;
}

/**
 * dstb_layout_nodes() - get the nodes of the layout
 * @layout:	the argument of a callback
 * @rdonly_buf_size: up to DSTB_MAX_NODES * sizeof(struct dstb_layout_node), a constant
 *
 * Return: an array of struct dstb_layout_node, or NULL if @rdonly_buf_size is too large.
 */
__bpf_kfunc u8 *dstb_layout_nodes(struct dstb_layout *layout, const size_t rdonly_buf_size)
{
	if (rdonly_buf_size > DSTB_MAX_NODES * sizeof(struct dstb_layout_node))
		return NULL;
	return (u8 *)container_of(layout, struct dstb_draft, layout)->nodes;
}

/**
 * dstb_place_holder() - get a node that holds the extent now
 * @where:	the argument of place()
 * @i:		0..nr_holders-1. The holders are in ascending order
 *
 * Return: the index of the node, or -ERANGE.
 */
__bpf_kfunc int dstb_place_holder(struct dstb_place *where, u32 i)
{
	const struct dstb_place_ctx *ctx = container_of(where, struct dstb_place_ctx, where);

	return i < where->nr_holders ? ctx->holders[i] : -ERANGE;
}

/**
 * dstb_place_node() - add a holder to the answer of place()
 * @where:	the argument of place()
 * @node:	index of the node
 *
 * Return: 0, or -E2BIG for more than DSTB_MAX_LEGS holders. That makes the whole answer wrong.
 */
__bpf_kfunc int dstb_place_node(struct dstb_place *where, u32 node)
{
	struct dstb_place_ctx *ctx = container_of(where, struct dstb_place_ctx, where);

	if (ctx->nr_wanted >= DSTB_MAX_LEGS) {
		ctx->nr_wanted = DSTB_MAX_LEGS + 1;
		return -E2BIG;
	}
	ctx->wanted[ctx->nr_wanted++] = node;
	return 0;
}

/**
 * dstb_pick_view() - get the state and the counters of a leg's node
 * @pick:	the argument of pick_read()
 * @leg:	a leg, 0..nr_legs-1
 * @view:	gets a struct dstb_node_view
 * @view__sz:	size of @view. The struct is truncated, or padded with zeroes
 *
 * Return: 0, or -ERANGE if the leg does not exist.
 */
__bpf_kfunc int dstb_pick_view(struct dstb_pick *pick, u32 leg, void *view, u32 view__sz)
{
	struct dstb_pick_ctx *ctx = container_of(pick, struct dstb_pick_ctx, pick);
	struct dstb_node_view full = {};

	if (leg >= pick->nr_legs)
		return copy_out(view, view__sz, NULL, 0);
	dstb_leg_view(&ctx->legs[leg], &full);
	full.size = ctx->draft->nodes[full.node].slots * ctx->draft->layout.extent_sectors;
	full.weight = ctx->draft->nodes[full.node].weight;
	full.zone = ctx->draft->nodes[full.node].zone;
	full.machine = ctx->draft->nodes[full.node].machine;
	return copy_out(view, view__sz, &full, sizeof(full));
}

/**
 * dstb_member_view() - get the state and the counters of any node
 * @layout:	the argument of a recovery callback
 * @node:	index of the node; witnesses come last
 * @view:	gets a struct dstb_node_view
 * @view__sz:	size of @view. The struct is truncated, or padded with zeroes
 *
 * Return: 0, or -ERANGE if the node does not exist.
 */
__bpf_kfunc int dstb_member_view(struct dstb_layout *layout, u32 node, void *view, u32 view__sz)
{
	struct dstb_binding *binding = container_of(layout, struct dstb_draft, layout)->binding;
	struct dstb_node_view full = {};

	if (!binding->owner_ops->view(binding, node, &full))
		return copy_out(view, view__sz, NULL, 0);
	return copy_out(view, view__sz, &full, sizeof(full));
}

/**
 * dstb_resync_lacked() - find the next region that a node lacks
 * @next:	the argument of resync_next()
 * @from:	the region at which the search starts
 *
 * Return: the region, or nr_regions if there is none.
 */
__bpf_kfunc u32 dstb_resync_lacked(struct dstb_resync_next *next, u32 from)
{
	const struct dstb_resync_ctx *ctx = container_of(next, struct dstb_resync_ctx, next);

	return ctx->lacked(ctx->sync, min(from, next->nr_regions));
}

__bpf_kfunc_end_defs();

/* A kfunc must be in all three lists. kfunc_ids and kfunc_in must have the same order. */
BTF_KFUNCS_START(kfunc_set)
BTF_ID_FLAGS(func, dstb_layout_node, KF_TRUSTED_ARGS)
BTF_ID_FLAGS(func, dstb_layout_set_value, KF_TRUSTED_ARGS)
BTF_ID_FLAGS(func, dstb_layout_param, KF_TRUSTED_ARGS)
BTF_ID_FLAGS(func, dstb_layout_refuse, KF_TRUSTED_ARGS)
BTF_ID_FLAGS(func, dstb_layout_nodes, KF_TRUSTED_ARGS | KF_RET_NULL)
BTF_ID_FLAGS(func, dstb_place_holder, KF_TRUSTED_ARGS)
BTF_ID_FLAGS(func, dstb_place_node, KF_TRUSTED_ARGS)
BTF_ID_FLAGS(func, dstb_pick_view, KF_TRUSTED_ARGS)
BTF_ID_FLAGS(func, dstb_member_view, KF_TRUSTED_ARGS)
BTF_ID_FLAGS(func, dstb_resync_lacked, KF_TRUSTED_ARGS)
BTF_KFUNCS_END(kfunc_set)

BTF_ID_LIST(kfunc_ids)
BTF_ID(func, dstb_layout_node)
BTF_ID(func, dstb_layout_set_value)
BTF_ID(func, dstb_layout_param)
BTF_ID(func, dstb_layout_refuse)
BTF_ID(func, dstb_layout_nodes)
BTF_ID(func, dstb_place_holder)
BTF_ID(func, dstb_place_node)
BTF_ID(func, dstb_pick_view)
BTF_ID(func, dstb_member_view)
BTF_ID(func, dstb_resync_lacked)

static const u32 kfunc_in[] = {
	IN_LAYOUT,					/* dstb_layout_node */
	IN_LAYOUT,					/* dstb_layout_set_value */
	IN_LAYOUT,					/* dstb_layout_param */
	IN_LAYOUT,					/* dstb_layout_refuse */
	IN_PLACE | IN_PICK_READ | IN_RECOVERY,		/* dstb_layout_nodes */
	IN_PLACE,					/* dstb_place_holder */
	IN_PLACE,					/* dstb_place_node */
	IN_PICK_READ,					/* dstb_pick_view */
	IN_RECOVERY,					/* dstb_member_view */
	IN_RESYNC_NEXT,					/* dstb_resync_lacked */
};

static int kfunc_filter(const struct bpf_prog *prog, u32 kfunc_id)
{
	const struct callback *callback = callback_of(prog);
	u32 i;

	if (!callback)
		return -EACCES;
	kfunc_id -= prog->aux->attach_btf_id - ops_id[0];
	for (i = 0; i < ARRAY_SIZE(kfunc_in); i++)
		if (kfunc_ids[i] == kfunc_id)
			return kfunc_in[i] & callback->bit ? 0 : -EACCES;
	return -EACCES;
}

static const struct btf_kfunc_id_set kfuncs = {
	.owner = THIS_MODULE,
	.set = &kfunc_set,
	.filter = kfunc_filter,
};

static const struct bpf_func_proto *func_proto(enum bpf_func_id func, const struct bpf_prog *prog)
{
	const struct callback *callback = callback_of(prog);

	/* A tail call could lead to a program that was checked as another callback. */
	if (!callback || func == BPF_FUNC_tail_call)
		return NULL;
	return bpf_base_func_proto(func, prog);
}

static bool inside(int off, int size, size_t from, size_t end)
{
	return off >= (int)from && off + size <= (int)end;
}

/* The verifier calls this for each write through a pointer to a kernel type. */
static int struct_access(struct bpf_verifier_log *log, const struct bpf_reg_state *reg, int off,
			 int size)
{
	u32 id = reg->btf_id - READ_ONCE(distance);
	bool writable = false;

	/* An untrusted pointer, such as the result of a cast, may point anywhere. */
	if (reg->btf != own_btf || !(reg->type & PTR_TRUSTED)) {
		bpf_log(log, "dstblk: only the callback's arguments can be written to\n");
		return -EACCES;
	}
	if (id == layout_args_id[0])
		writable = inside(off, size, offsetof(struct dstb_layout_args, capacity),
				  offsetofend(struct dstb_layout_args, priv));
	else if (id == pick_id[0])
		writable = inside(off, size, offsetof(struct dstb_pick, hedge_us),
				  offsetofend(struct dstb_pick, hedge_us));
	else if (id == tick_id[0])
		writable = inside(off, size, offsetof(struct dstb_tick, pass),
				  offsetofend(struct dstb_tick, pass));
	else if (id == resync_next_id[0])
		writable = inside(off, size, offsetof(struct dstb_resync_next, region),
				  offsetofend(struct dstb_resync_next, pause_ms));
	else if (id == assess_id[0])
		writable = inside(off, size, offsetof(struct dstb_assess, copies),
				  offsetofend(struct dstb_assess, wants_replacement));
	else if (id == io_error_id[0])
		writable = inside(off, size, offsetof(struct dstb_io_error, retry_ms),
				  offsetofend(struct dstb_io_error, retry_ms));
	else if (id == write_behind_id[0])
		writable = inside(off, size, offsetof(struct dstb_write_behind, copies),
				  offsetofend(struct dstb_write_behind, resync));
	if (writable)
		return SCALAR_VALUE;
	bpf_log(log, "dstblk: the member at offset %d is read-only\n", off);
	return -EACCES;
}

static const struct bpf_verifier_ops verifier_ops = {
	.get_func_proto = func_proto,
	.is_valid_access = bpf_tracing_btf_ctx_access,
	.btf_struct_access = struct_access,
};

static int ops_init(struct btf *btf)
{
	own_btf = btf;
	return 0;
}

/* Called when a program is loaded, before the other checks of the verifier. */
static int ops_check_member(const struct btf_type *type, const struct btf_member *member,
			    const struct bpf_prog *prog)
{
	const struct callback *callback = callback_of(prog);

	if (!callback)
		return -EINVAL;
	WRITE_ONCE(distance, prog->aux->attach_btf_id - ops_id[0]);
	return prog->sleepable == callback->sleepable ? 0 : -EINVAL;
}

/* The text is shown on terminals, so it may have no control characters but @separator. */
static int copy_text(char *to, const char *from, char separator)
{
	u32 i;

	for (i = 0; i < DSTB_POLICY_TEXT_LEN - 1; i++)
		if (from[i] != separator && (from[i] < ' ' || from[i] > '~'))
			break;
	if (from[i]) {
		pr_info("the description and the parameters of a policy must each have less than %d printable ASCII characters\n",
			DSTB_POLICY_TEXT_LEN);
		return -EINVAL;
	}
	memcpy(to, from, i + 1);
	return 1;
}

static int ops_init_member(const struct btf_type *type, const struct btf_member *member,
			   void *kdata, const void *udata)
{
	const struct dstb_policy_ops *user = udata;
	struct dstb_policy_ops *ops = kdata;

	WRITE_ONCE(ops_type, type);
	switch (member_offset(type, member)) {
	case MEMBER(name):
		if (!dstb_name_len(user->name, DSTB_POLICY_NAME_LEN)) {
			pr_info("a policy name must have 1 to %d characters from A-Z a-z 0-9 _ . -\n",
				DSTB_POLICY_NAME_LEN - 1);
			return -EINVAL;
		}
		strscpy(ops->name, user->name, sizeof(ops->name));
		return 1;
	case MEMBER(abi):
		if (user->abi != DSTB_POLICY_ABI) {
			pr_info("policy '%.15s' was built for ABI %u, but this module has ABI %u\n",
				user->name, user->abi, DSTB_POLICY_ABI);
			return -EPROTONOSUPPORT;
		}
		ops->abi = user->abi;
		return 1;
	case MEMBER(description):
		return copy_text(ops->description, user->description, ' ');
	case MEMBER(parameters):
		return copy_text(ops->parameters, user->parameters, '\n');
	case MEMBER(flags):
		return user->flags ? -EINVAL : 1;
	}
	return 0;
}

/*
 * Runs under BPF's update_mutex, or under the map's mutex if there is no link. So ->unreg can't
 * start before this returns.
 */
static int ops_reg(void *kdata, struct bpf_link *link)
{
	struct dstb_policy *policy;
	int err;

	if (!capable(CAP_SYS_ADMIN))
		return -EPERM;
	policy = kzalloc(sizeof(*policy), GFP_KERNEL);
	if (!policy)
		return -ENOMEM;
	policy->ops = kdata;
	policy->link = link;
	err = init_srcu_struct(&policy->srcu);
	if (err)
		goto err_free;
	err = dstb_policy_publish(policy);
	if (err)
		goto err_srcu;
	if (__is_defined(DSTB_OUT_OF_TREE))
		dstb_bpftool_workaround(policy->ops, own_btf, READ_ONCE(ops_type));
	dstb_event_policy(policy->ops->name, NULL, "registered", NULL);
	dstb_binding_policy_registered(policy);
	return 0;

err_srcu:
	cleanup_srcu_struct(&policy->srcu);
err_free:
	kfree(policy);
	return err;
}

/* The policy leaves the list last, so that its name can't be registered during the detach. */
static void ops_unreg(void *kdata, struct bpf_link *link)
{
	struct dstb_policy_ops *ops = kdata;
	struct dstb_policy *policy;

	mutex_lock(&dstb_policy_lock);
	policy = dstb_policy_find(ops->name);
	mutex_unlock(&dstb_policy_lock);
	if (WARN_ON_ONCE(!policy || policy->ops != ops))
		return;

	dstb_binding_policy_detached(policy);
	dstb_event_policy(ops->name, "registered", "detached", NULL);

	mutex_lock(&dstb_policy_lock);
	list_del(&policy->list);
	mutex_unlock(&dstb_policy_lock);
	cleanup_srcu_struct(&policy->srcu);
	kfree(policy);
}

static int ops_update(void *kdata, void *old_kdata, struct bpf_link *link)
{
	struct dstb_policy_ops *ops = kdata, *old = old_kdata;
	struct dstb_policy *policy;
	int err;

	if (!capable(CAP_SYS_ADMIN))
		return -EPERM;
	scoped_guard(mutex, &dstb_policy_lock)
		policy = dstb_policy_find(ops->name);
	if (!policy || policy->ops != old) {
		pr_info("policy '%s' can't replace '%s': its name differs\n", ops->name, old->name);
		return -EINVAL;
	}
	err = dstb_binding_policy_replace(policy, ops);
	if (err) {
		pr_info("policy '%s' keeps its program: %s\n", ops->name, policy->refusal);
		return err;
	}
	if (__is_defined(DSTB_OUT_OF_TREE))
		dstb_bpftool_workaround(ops, own_btf, READ_ONCE(ops_type));
	dstb_event_policy(ops->name, "registered", "registered", "its program was replaced");
	return 0;
}

/* CFI stubs, never called. BPF finds the arguments of each callback by these names. */
static int dstb_policy_ops__layout(struct dstb_layout_args *args)
{
	return 0;
}

static int dstb_policy_ops__place(struct dstb_layout *layout, struct dstb_place *where)
{
	return 0;
}

static int dstb_policy_ops__pick_read(struct dstb_layout *layout, struct dstb_pick *pick)
{
	return 0;
}

static int dstb_policy_ops__resync_next(struct dstb_layout *layout, struct dstb_resync_next *next)
{
	return 0;
}

static int dstb_policy_ops__assess(struct dstb_layout *layout, struct dstb_assess *assess)
{
	return 0;
}

static int dstb_policy_ops__io_error(struct dstb_layout *layout, struct dstb_io_error *error)
{
	return 0;
}

static int dstb_policy_ops__arbitrate(struct dstb_layout *layout, struct dstb_arbitrate *arbitrate)
{
	return 0;
}

static void dstb_policy_ops__tick(struct dstb_layout *layout, struct dstb_tick *tick)
{
}

static int dstb_policy_ops__write_behind(struct dstb_layout *layout,
					 struct dstb_write_behind *write_behind)
{
	return 0;
}

static struct dstb_policy_ops stubs = {
	.layout = dstb_policy_ops__layout,
	.place = dstb_policy_ops__place,
	.pick_read = dstb_policy_ops__pick_read,
	.resync_next = dstb_policy_ops__resync_next,
	.assess = dstb_policy_ops__assess,
	.io_error = dstb_policy_ops__io_error,
	.arbitrate = dstb_policy_ops__arbitrate,
	.tick = dstb_policy_ops__tick,
	.write_behind = dstb_policy_ops__write_behind,
};

static struct bpf_struct_ops struct_ops = {
	.verifier_ops = &verifier_ops,
	.init = ops_init,
	.check_member = ops_check_member,
	.init_member = ops_init_member,
	.reg = ops_reg,
	.unreg = ops_unreg,
	.update = ops_update,
	.cfi_stubs = &stubs,
	.name = "dstb_policy_ops",
	.owner = THIS_MODULE,
};

/**
 * dstb_policy_callbacks() - list the callbacks that a policy implements
 * @ops:	the policy
 *
 * Context: any.
 * Return: bit n is set for callback n of @ops; layout is 0.
 */
u32 dstb_policy_callbacks(const struct dstb_policy_ops *ops)
{
	u32 bits = 0, i;

	for (i = 0; i < ARRAY_SIZE(callbacks); i++)
		if (*(void *const *)((const void *)ops + callbacks[i].offset))
			bits |= callbacks[i].bit;
	return bits;
}

/**
 * dstb_policy_module_init() - register the policy type and the kfuncs with BPF
 *
 * Policies can register only after the module has initialized. The type can't be unregistered: BPF
 * drops it when the module is unloaded.
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno; -ENOEXEC if the module has no usable BTF.
 */
int dstb_policy_module_init(void)
{
	int err;

	err = dstb_binding_module_init();
	if (err)
		return err;
	err = register_btf_kfunc_id_set(BPF_PROG_TYPE_STRUCT_OPS, &kfuncs);
	if (!err)
		err = register_bpf_struct_ops(&struct_ops, dstb_policy_ops);
	/* Without BTF, both calls return 0 and do nothing. */
	if (!err && !own_btf) {
		pr_err("this module has no BTF that fits the running kernel, so no policy could be registered: build it with pahole against this kernel's headers\n");
		err = -ENOEXEC;
	}
	if (err)
		dstb_binding_module_exit();
	return err;
}

/**
 * dstb_policy_module_exit() - undo dstb_policy_module_init()
 *
 * Context: process. No policy or binding is left, because policies and volumes hold the module.
 */
void dstb_policy_module_exit(void)
{
	WARN_ON(!list_empty(&dstb_policies));
	dstb_binding_module_exit();
}
