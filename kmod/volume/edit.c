// SPDX-License-Identifier: GPL-2.0
/*
 * 'volume set' and 'node set'. All checks come before the first change.
 */
#include <linux/slab.h>

#include "volume/volume.h"

/* Applies @edit to the *@nr parameters in @params, which has room for twice the maximum. */
static int merge_params(struct dstb_param *params, u32 *nr, const struct dstb_edit *edit,
			struct dstb_errmsg *errmsg)
{
	u32 i, k;

	for (i = 0; i < edit->nr_params; i++) {
		const struct dstb_param *param = &edit->params[i];

		for (k = 0; k < *nr && strcmp(params[k].name, param->name); k++)
			;
		if (!(edit->removed & BIT(i))) {
			params[k] = *param;
			*nr += k == *nr;
		} else if (k < *nr) {
			params[k] = params[--*nr];
		} else {
			return dstb_error(errmsg, -EINVAL, "parameter '%s' is not set",
					  param->name);
		}
	}
	if (*nr > DSTB_MAX_PARAMS)
		return dstb_error(errmsg, -E2BIG, "more than %u parameters", DSTB_MAX_PARAMS);
	return 0;
}

/* Refuses a min_copies that some extents lack. Their writes would wait until a pass ends. */
static int check_min_copies(const struct dstb_change *c, const struct dstb_geometry *geo)
{
	struct dstb_node_set *set = &c->vol->set;
	u32 fewest;

	scoped_guard(spinlock_irq, &set->lock)
		fewest = dstb_copies_of(geo, dstb_map_fewest(&set->map));
	if (geo->min_copies <= max_t(u32, fewest, set->map.geo.min_copies))
		return 0;
	return dstb_error(c->errmsg, -EINVAL,
			  "writes would wait until all data has %u copies. Raise min_copies after the data is copied",
			  geo->min_copies);
}

static bool sets_param(const struct dstb_edit *edit, const char *name)
{
	u32 i;

	for (i = 0; i < edit->nr_params; i++)
		if (!strcmp(edit->params[i].name, name))
			return !(edit->removed & BIT(i));
	return false;
}

/* Gives a new policy a parameter of the old one, if it accepts that. @geo gets the result. */
static int inherit(struct dstb_change *c, const char *name, u32 value, struct dstb_geometry *geo)
{
	struct dstb_draft *draft = c->draft;
	struct dstb_param *param = &draft->params[draft->nr_params];

	if (draft->nr_params == DSTB_MAX_PARAMS)
		return 0;
	*param = (struct dstb_param) { .value = value };
	strscpy(param->name, name);
	draft->nr_params++;
	if (dstb_draft_lay_out(draft, NULL))
		draft->nr_params--;
	return dstb_relayout_ask(c, geo);
}

/* Data gets less redundancy only if the operator names the number, or accepts any. */
static int keep_copies(struct dstb_change *c, const struct dstb_edit *edit, bool new_policy,
		       struct dstb_geometry *geo)
{
	const struct dstb_geometry *old = &c->vol->set.map.geo;
	bool copies = !sets_param(edit, "copies"), least = !sets_param(edit, "min_copies");
	int err = 0;

	if (new_policy && copies && geo->copies < old->copies)
		err = inherit(c, "copies", old->copies, geo);
	if (!err && new_policy && least && geo->min_copies < old->min_copies)
		err = inherit(c, "min_copies", min(old->min_copies, geo->copies), geo);
	if (err || c->effect->accept_loss)
		return err;
	if (copies && geo->copies < old->copies)
		return dstb_advise(c->errmsg, -EINVAL, DST_ADVICE_FEWER_COPIES,
				   "the data has %u copies, and policy '%s' would keep only %u",
				   old->copies, c->draft->policy, geo->copies);
	if (new_policy && least && geo->min_copies < old->min_copies)
		return dstb_error(c->errmsg, -EINVAL,
				  "policy '%s' can't keep min_copies=%u. Lower that parameter first",
				  c->draft->policy, old->min_copies);
	return 0;
}

static int draft_layout(struct dstb_change *c, const struct dstb_edit *edit)
{
	struct dstb_param *params __free(kfree) =
		kcalloc(2 * DSTB_MAX_PARAMS, sizeof(*params), GFP_KERNEL);
	int err = params ? dstb_change_draft(c) : -ENOMEM;
	struct dstb_draft *draft = c->draft;
	struct dstb_geometry geo;
	bool new_policy;

	if (err)
		return err;
	new_policy = edit->policy[0] && strcmp(edit->policy, draft->policy);
	if (new_policy) {
		strscpy(draft->policy, edit->policy);
		draft->nr_params = 0;
	}
	memcpy(params, draft->params, sizeof(draft->params));
	err = merge_params(params, &draft->nr_params, edit, c->errmsg);
	if (err)
		return err;
	memcpy(draft->params, params, sizeof(draft->params));
	return dstb_relayout_ask(c, &geo) ?: keep_copies(c, edit, new_policy, &geo) ?:
	       check_min_copies(c, &geo) ?: dstb_relayout_copy(c, &geo) ?:
	       dstb_relayout_plan_pass(c);
}

/*
 * Makes a new map at the end of a rollback to a snapshot. An outdated copy may have only half of
 * the rollback. It gets no record with a later map, so its superblock keeps DST_SET_ROLLBACK.
 */
static int renew_map(struct dstb_change *c)
{
	struct dstb_geometry geo;

	return dstb_change_draft(c) ?: dstb_relayout_ask(c, &geo) ?: dstb_relayout_copy(c, &geo);
}

/**
 * dstb_volume_set() - change settings of a running volume
 * @vol:	the volume
 * @edit:	the changes
 * @effect:	of the command
 * @errmsg:	gets the error message
 *
 * A grace time that has begun keeps its length.
 *
 * Context: process; sleeps. The caller holds a reference of vol->users.
 * Return: as dstb_change_end().
 */
int dstb_volume_set(struct dstb_volume *vol, const struct dstb_edit *edit,
		    struct dstb_effect *effect, struct dstb_errmsg *errmsg)
{
	int err = dstb_volume_lock(vol, errmsg);
	struct dstb_change c;

	if (err)
		return err;
	dstb_change_begin(&c, vol, effect, errmsg);
	dstb_settings_merge(&c.settings, &edit->settings);
	if (edit->name[0])
		strscpy(c.name, edit->name);
	if (edit->failover_ms != DSTB_KEEP)
		c.failover_ms = edit->failover_ms;
	if (edit->sets_sums)
		c.no_sums = edit->no_sums;
	c.guest |= edit->guest;
	if (edit->policy[0] || edit->nr_params)
		err = draft_layout(&c, edit);
	else if (dstb_setting(&vol->set, DST_SET_ROLLBACK) && !c.settings.of[DST_SET_ROLLBACK])
		err = renew_map(&c);
	err = dstb_change_end(&c, err ?: dstb_change_commit(&c));
	if (!err && !effect->dry_run && edit->settings.given & BIT(DST_SET_ROLLBACK))
		WRITE_ONCE(vol->set.client.sole_opener, dstb_process_id());
	dstb_volume_rescan(vol);
	dstb_volume_unlock(vol);
	return err;
}

/* ---- nodes ---- */

/* No policy sees a witness. Its zone only tells what the volume survives. */
static int configure_witness(struct dstb_change *c, struct dstb_node *node, const u32 *zone,
			     u32 weight)
{
	if (weight || !zone)
		return dstb_error(c->errmsg, -EINVAL,
				  "node %u is a witness. Only a node with data has a weight",
				  node->number);
	c->witness = node;
	c->zone = *zone;
	return 0;
}

static int configure(struct dstb_change *c, struct dstb_node *node, const u32 *zone, u32 weight)
{
	struct dstb_layout_node *drafted;
	int err;

	if (node->config.witness)
		return configure_witness(c, node, zone, weight);
	err = dstb_change_draft(c);
	if (err)
		return err;
	drafted = &c->draft->nodes[node->index];
	drafted->zone = zone ? *zone : drafted->zone;
	drafted->weight = weight ?: drafted->weight;
	/* Also if nothing can move: the pass then reports the extents that find no room. */
	c->moving = true;
	return dstb_relayout_plan(c);
}

/**
 * dstb_node_configure() - change the zone or the weight of a node, and start a pass
 * @vol:	the volume
 * @number:	of the node
 * @zone:	the new zone, or NULL to keep it
 * @weight:	the new weight, or 0 to keep it
 * @effect:	of the command
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps. The caller holds a reference of vol->users.
 * Return: as dstb_volume_set().
 */
int dstb_node_configure(struct dstb_volume *vol, u32 number, const u32 *zone,
			u32 weight, struct dstb_effect *effect, struct dstb_errmsg *errmsg)
{
	int err = dstb_volume_lock(vol, errmsg);
	struct dstb_node *node;
	struct dstb_change c;

	if (err)
		return err;
	dstb_change_begin(&c, vol, effect, errmsg);
	node = dstb_node_of(vol, number, errmsg);
	err = PTR_ERR_OR_ZERO(node) ?: configure(&c, node, zone, weight) ?: dstb_change_commit(&c);
	err = dstb_change_end(&c, err);
	dstb_volume_unlock(vol);
	return err;
}
