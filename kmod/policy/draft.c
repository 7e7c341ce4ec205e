// SPDX-License-Identifier: GPL-2.0
/*
 * Asks a policy for a layout and for the holders of extents, and checks its answers. A draft is
 * only a question, so a wrong answer changes no volume.
 */
#include <linux/log2.h>
#include <linux/slab.h>

#include "policy/policy.h"
#include "uapi/dst_disk.h"

#define explain(why, ...) ({ scnprintf(why, DSTB_REASON_LEN, __VA_ARGS__); -EINVAL; })

/**
 * dstb_draft_of() - copy the layout of a volume, to try a change
 * @binding:	the binding of the volume
 *
 * Context: process, may sleep. Takes dstb_policy_lock.
 * Return: the draft, to be freed with kvfree(); or NULL.
 */
struct dstb_draft *dstb_draft_of(const struct dstb_binding *binding)
{
	struct dstb_draft *draft = kvmalloc(sizeof(*draft), GFP_KERNEL);

	if (!draft)
		return NULL;
	guard(mutex)(&dstb_policy_lock);
	*draft = *binding->draft;
	draft->binding = NULL;
	return draft;
}

/* Reports why the policy of @draft can't be used. Takes dstb_policy_lock. Returns -ENOPKG. */
int dstb_draft_missing(const struct dstb_draft *draft, struct dstb_errmsg *errmsg)
{
	const struct dstb_policy *policy;

	guard(mutex)(&dstb_policy_lock);
	policy = dstb_policy_find(draft->policy);
	if (policy && !policy->dead)
		return dstb_error(errmsg, -ENOPKG,
				  "policy '%s' has just got another program. Repeat the command",
				  draft->policy);
	return dstb_advise(errmsg, -ENOPKG, DST_ADVICE_NO_POLICY, "policy '%s' is not loaded",
			   draft->policy);
}

/* With @program 0, any one will do. */
static int use_program(const struct dstb_draft *draft, u64 program, struct dstb_policy_use *use,
		       struct dstb_errmsg *errmsg)
{
	const struct dstb_policy *policy;

	scoped_guard(mutex, &dstb_policy_lock) {
		policy = dstb_policy_find(draft->policy);
		if (policy && (!program || program == policy->program) &&
		    dstb_policy_use(draft->policy, use))
			return 0;
	}
	return dstb_draft_missing(draft, errmsg);
}

/*
 * Keeps the program that has made @draft until dstb_policy_unuse(). Sleeps. Returns 0 or -ENOPKG.
 */
int dstb_draft_use(const struct dstb_draft *draft, struct dstb_policy_use *use,
		   struct dstb_errmsg *errmsg)
{
	return use_program(draft, draft->program ?: U64_MAX, use, errmsg);
}

static int check_stripes(const struct dstb_layout *layout, const struct dstb_layout_args *args,
			 char *why)
{
	if (args->columns == layout->columns && args->chunk == layout->chunk)
		return 0;
	if (args->nr_extents)
		return explain(why,
			       "the stripes of a volume can't change. Only a new volume can have these");
	if (!args->columns || args->columns > args->nr_nodes)
		return explain(why, "layout() returned %u columns for %u nodes", args->columns,
			       args->nr_nodes);
	if (!is_power_of_2(args->chunk) || args->chunk < args->block_size / 512 ||
	    args->chunk > args->extent_sectors)
		return explain(why, "a chunk of %llu bytes is not a power of two from %u to %llu",
			       args->chunk * 512ULL, args->block_size, args->extent_sectors * 512);
	return 0;
}

static int check_parity(const struct dstb_layout *layout, const struct dstb_layout_args *args,
			char *why)
{
	u32 parity = args->copies - args->data;

	if (args->nr_extents && layout->data &&
	    (args->data != layout->data || args->copies != layout->copies))
		return explain(why,
			       "the volume has %u+%u shards, and that can't change. Copy its data to a new volume",
			       layout->data, layout->copies - layout->data);
	if (args->data < 2)
		return 0;
	if (args->nr_extents && !layout->data)
		return explain(why,
			       "a volume with copies can't get parity. Copy its data to a new volume");
	if (args->data > DST_DISK_MAX_DATA || !parity || parity > DST_DISK_MAX_PARITY)
		return explain(why,
			       "layout() returned %u shards of data for %u holders. Valid are 2 to %d, and 1 or 2 holders more",
			       args->data, args->copies, DST_DISK_MAX_DATA);
	if (args->columns != 1 || args->chunk)
		return explain(why, "layout() returned columns or a chunk together with parity");
	if (args->min_copies > parity + 1)
		return explain(why,
			       "layout() returned a min_copies of %u, the valid range is 1 to %u",
			       args->min_copies, parity + 1);
	return 0;
}

/* Returns the name of a parameter that layout() has not asked for, or NULL. */
static const char *unknown_param(const struct dstb_draft *draft)
{
	u32 i;

	for (i = 0; i < draft->nr_params; i++)
		if (!draft->params[i].asked)
			return draft->params[i].name;
	return NULL;
}

static int check_layout(const struct dstb_draft *draft, const struct dstb_layout_args *args,
			char *why)
{
	u32 nodes = args->nr_nodes - args->nr_leaving;
	const char *unknown = unknown_param(draft);

	if (unknown)
		return explain(why, "policy '%s' has no parameter '%s'", draft->policy, unknown);
	if (!args->copies || args->copies > DSTB_MAX_LEGS)
		return explain(why, "layout() returned %u copies, the valid range is 1 to %d",
			       args->copies, DSTB_MAX_LEGS);
	if (args->copies > nodes)
		return explain(why, "layout() returned %u copies for %u nodes", args->copies,
			       nodes);
	if (!args->min_copies || args->min_copies > args->copies)
		return explain(why,
			       "layout() returned a min_copies of %u, the valid range is 1 to %u",
			       args->min_copies, args->copies);
	return check_parity(&draft->layout, args, why) ?: check_stripes(&draft->layout, args, why);
}

/*
 * Calls layout() or its default, and fills in the outputs of @draft. Sleeps. The caller protects
 * @ops with dstb_policy_use(). On errors, @why gets a message of up to DSTB_REASON_LEN.
 */
int dstb_draft_ask_layout(struct dstb_draft *draft, const struct dstb_policy_ops *ops, char *why)
{
	struct dstb_layout *layout = &draft->layout;
	struct dstb_layout_ctx ctx = {
		.args.nr_nodes = layout->nr_nodes,
		.args.block_size = layout->block_size,
		.args.nr_extents = layout->nr_extents,
		.args.extent_sectors = layout->extent_sectors,
		.draft = draft,
		.why = why,
	};
	int err;
	u32 i;

	why[0] = 0;
	for (i = 0; i < draft->nr_params; i++)
		draft->params[i].asked = false;
	for (i = 0; i < layout->nr_nodes; i++)
		ctx.args.nr_leaving += !!(draft->nodes[i].flags & DSTB_VIEW_LEAVING);
	dstb_default_layout(&ctx.args, draft);
	err = ops->layout ? ops->layout(&ctx.args) : 0;
	if (why[0])
		return -EINVAL;
	if (err) {
		scnprintf(why, DSTB_REASON_LEN, "layout() of policy '%s' returned %d (%s)",
			  draft->policy, err, dstb_strerror(dstb_policy_errno(err)));
		return dstb_policy_errno(err);
	}
	err = check_layout(draft, &ctx.args, why);
	if (err)
		return err;
	draft->capacity = ctx.args.capacity;
	layout->nr_leaving = ctx.args.nr_leaving;
	layout->copies = ctx.args.copies;
	layout->data = ctx.args.data > 1 ? ctx.args.data : 0;
	layout->min_copies = ctx.args.min_copies;
	layout->columns = ctx.args.columns;
	layout->chunk = ctx.args.chunk;
	layout->heal_ms = ctx.args.heal_ms;
	memcpy(layout->priv, ctx.args.priv, sizeof(layout->priv));
	return 0;
}

/**
 * dstb_draft_lay_out() - ask the policy of a draft for its layout
 * @draft:	has the policy, its parameters, the nodes, and the inputs of layout(). Gets the rest
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep. Takes dstb_policy_lock.
 * Return: 0; -ENOPKG if the policy is not loaded; -EINVAL for a refusal or a wrong answer; or the
 * error of layout().
 */
int dstb_draft_lay_out(struct dstb_draft *draft, struct dstb_errmsg *errmsg)
{
	struct dstb_policy_use use;
	char why[DSTB_REASON_LEN];
	int err = use_program(draft, 0, &use, errmsg);

	if (err)
		return err;
	draft->program = use.policy->program;
	err = dstb_draft_ask_layout(draft, use.policy->ops, why);
	dstb_policy_unuse(&use);
	if (!err)
		return 0;
	return dstb_advise(errmsg, err,
			   err == -EINVAL && unknown_param(draft) ? DST_ADVICE_NO_PARAMETER : 0,
			   "%s", why);
}

static bool has(const u32 *nodes, u32 nr, u32 node)
{
	while (nr--)
		if (nodes[nr] == node)
			return true;
	return false;
}

static const char *check_holders(const struct dstb_draft *draft, const struct dstb_place_ctx *ctx)
{
	u32 node, i;

	if (ctx->nr_wanted != draft->layout.copies)
		return ctx->nr_wanted < draft->layout.copies ? "fewer copies than the layout has" :
							       "more copies than the layout has";
	for (i = 0; i < ctx->nr_wanted; i++) {
		node = ctx->wanted[i];
		if (node >= draft->layout.nr_nodes)
			return "a copy on a node that does not exist, or holds no data";
		if (has(ctx->wanted, i, node))
			return "two copies on one node";
		if (draft->nodes[node].flags & DSTB_VIEW_LEAVING &&
		    !has(ctx->holders, ctx->where.nr_holders, node))
			return "a new copy on a node that is leaving";
	}
	return NULL;
}

/*
 * Calls place() or its default. @ctx has the extent and its holders, and gets the wanted ones. The
 * caller protects @ops with dstb_policy_use(). Returns an enum dstb_place_verdict; or -EINVAL, and
 * @wrong says why.
 */
int dstb_draft_ask_place(struct dstb_draft *draft, const struct dstb_policy_ops *ops,
			 struct dstb_place_ctx *ctx, const char **wrong)
{
	int verdict;

	ctx->nr_wanted = 0;
	rcu_read_lock();
	verdict = ops->place ? ops->place(&draft->layout, &ctx->where) :
			       dstb_default_place(draft, ctx);
	rcu_read_unlock();
	if (verdict == DSTB_PLACE_NAMED)
		*wrong = check_holders(draft, ctx);
	else if (verdict == DSTB_PLACE_KEEP)
		*wrong = ctx->where.nr_holders ? NULL : "no copies";
	else
		*wrong = verdict == DSTB_PLACE_FULL ? NULL : "it returned an error";
	return *wrong ? -EINVAL : verdict;
}
