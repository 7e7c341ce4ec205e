// SPDX-License-Identifier: GPL-2.0
/*
 * 'volume set' and 'node set'. All checks come before the first change.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/slab.h>

#include "lib/event.h"
#include "volume/volume.h"

struct change {
	struct dstb_volume *vol;
	const char *name;		/* the new one, or NULL */
	struct dstb_relayout r;		/* has a draft if the policy or its parameters change */
	u32 failover_ms;		/* the new one */
	struct netlink_ext_ack *extack;
	int err;			/* result of change_fn() */
};

/* Applies @edit to the *@nr parameters in @params, which has room for twice the maximum. */
static int merge_params(struct dstb_param *params, u32 *nr, const struct dstb_edit *edit,
			struct netlink_ext_ack *extack)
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
			return dstb_error(extack, -EINVAL, "parameter '%s' is not set",
					  param->name);
		}
	}
	if (*nr > DSTB_MAX_PARAMS)
		return dstb_error(extack, -E2BIG, "more than %u parameters", DSTB_MAX_PARAMS);
	return 0;
}

/* All writes would wait until the pass has copied the last extent. */
static int check_min_copies(const struct change *c, const struct dstb_geometry *geo)
{
	struct dstb_node_set *set = &c->vol->set;
	u32 fewest;

	scoped_guard(spinlock_irq, &set->lock)
		fewest = dstb_map_fewest(&set->map);
	if (geo->min_copies <= max_t(u32, fewest, set->map.geo.min_copies))
		return 0;
	return dstb_error(c->extack, -EINVAL,
			  "writes would wait until all data has %u copies. Raise min_copies after the data is copied",
			  geo->min_copies);
}

static bool gives(const struct dstb_edit *edit, const char *name)
{
	u32 i;

	for (i = 0; i < edit->nr_params; i++)
		if (!strcmp(edit->params[i].name, name))
			return !(edit->removed & BIT(i));
	return false;
}

/* Gives a new policy a parameter of the old one, if it accepts that. @geo gets the result. */
static int inherit(struct change *c, const char *name, u32 value, struct dstb_geometry *geo)
{
	struct dstb_draft *draft = c->r.draft;
	struct dstb_param *param = &draft->params[draft->nr_params];

	if (draft->nr_params == DSTB_MAX_PARAMS)
		return 0;
	*param = (struct dstb_param) { .value = value };
	strscpy(param->name, name);
	draft->nr_params++;
	if (dstb_draft_lay_out(draft, NULL))
		draft->nr_params--;
	return dstb_relayout_ask(&c->r, geo);
}

/* Data gets less redundancy only if the operator names the number, or accepts any. */
static int keep_copies(struct change *c, const struct dstb_edit *edit, bool new_policy,
		       struct dstb_geometry *geo)
{
	const struct dstb_geometry *old = &c->vol->set.map.geo;
	bool copies = !gives(edit, "copies"), least = !gives(edit, "min_copies");
	int err = 0;

	if (new_policy && copies && geo->copies < old->copies)
		err = inherit(c, "copies", old->copies, geo);
	if (!err && new_policy && least && geo->min_copies < old->min_copies)
		err = inherit(c, "min_copies", min(old->min_copies, geo->copies), geo);
	if (err || c->r.effect->discard)
		return err;
	if (copies && geo->copies < old->copies)
		return dstb_error(c->extack, -EINVAL,
				  "the data has %u copies, and policy '%s' would keep only %u. --discard erases the others",
				  old->copies, c->r.draft->policy, geo->copies);
	if (new_policy && least && geo->min_copies < old->min_copies)
		return dstb_error(c->extack, -EINVAL,
				  "policy '%s' can't keep min_copies=%u. Lower that parameter first",
				  c->r.draft->policy, old->min_copies);
	return 0;
}

static int draft_layout(struct change *c, const struct dstb_edit *edit)
{
	struct dstb_param *params __free(kfree) =
		kcalloc(2 * DSTB_MAX_PARAMS, sizeof(*params), GFP_KERNEL);
	int err = params ? dstb_relayout_begin(&c->r) : -ENOMEM;
	struct dstb_draft *draft = c->r.draft;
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
	err = merge_params(params, &draft->nr_params, edit, c->extack);
	if (err)
		return err;
	memcpy(draft->params, params, sizeof(draft->params));
	return dstb_relayout_ask(&c->r, &geo) ?: keep_copies(c, edit, new_policy, &geo) ?:
	       check_min_copies(c, &geo) ?: dstb_relayout_copy(&c->r, &geo) ?:
	       dstb_relayout_plan_pass(&c->r);
}

/* Changes both the name and the layout, or neither. */
static int apply(struct change *c)
{
	char old[DSTB_VOLUME_NAME_LEN];
	int err;

	strscpy(old, c->vol->set.client.name, sizeof(old));
	err = c->name ? dstb_volume_take_name(c->vol, c->name, c->extack) : 0;
	if (err || !c->r.draft)
		return err;
	err = dstb_relayout_switch(&c->r);
	if (err && c->name)
		dstb_volume_take_name(c->vol, old, NULL);
	return err;
}

static int apply_and_commit(struct change *c)
{
	struct dstb_members *members = &c->vol->members;
	const struct dstb_client *client = &c->vol->set.client;
	int err;

	if (!dstb_commit_may_amend(members))
		return dstb_error(c->extack, -EAGAIN,
				  "volume '%s' can't store a change now, because nodes are missing. Try again when they are back",
				  client->name);
	err = apply(c);
	if (err)
		return err;
	strscpy(members->super->name, client->name);
	members->super->failover_ms = c->failover_ms;
	WRITE_ONCE(c->vol->set.client.failover_ms, c->failover_ms);
	if (dstb_commit_description(members))
		return 0;
	return dstb_error(c->extack, -EIO,
			  "volume '%s' is changed, but too few nodes have stored that. DST stores it when they are back",
			  client->name);
}

/* Runs on the meta_wq. */
static void change_fn(void *arg)
{
	struct change *c = arg;

	c->err = apply_and_commit(c);
}

static int change_frozen(struct dstb_relayout *r)
{
	struct change *c = container_of(r, struct change, r);

	change_fn(c);
	return c->err;
}

static int change_stored(struct change *c)
{
	if (c->r.draft)
		return dstb_relayout_frozen(&c->r, change_frozen);
	dstb_meta_call(c->vol->set.meta_wq, change_fn, c);
	return c->err;
}

static void report_rename(struct dstb_volume *vol, const char *old)
{
	const char *state = dstb_volume_state_name(READ_ONCE(vol->state));
	char reason[DSTB_REASON_LEN];

	pr_info("volume %s is now called %s\n", old, vol->set.client.name);
	scnprintf(reason, sizeof(reason), "its name was %s", old);
	dstb_event_volume(&vol->set.client, state, state, reason);
	dstb_device_changed(&vol->device);
	dstb_fault_remove(&vol->set.faults);
	dstb_volume_add_faults(vol);
}

static int set_locked(struct dstb_volume *vol, const struct dstb_edit *edit,
		      struct dstb_effect *effect, struct netlink_ext_ack *extack)
{
	struct change c = { .vol = vol, .r = { vol, effect, extack }, .extack = extack };
	bool layout = edit->policy[0] || edit->nr_params;
	const char *old_name = vol->set.client.name;
	u32 old_failover = vol->set.client.failover_ms;
	struct dstb_settings new = vol->set.settings;
	bool stored;
	int err;

	dstb_settings_merge(&new, &edit->settings);
	err = dstb_volume_check_settings(vol, &new, extack);
	if (edit->name[0] && strcmp(edit->name, old_name))
		c.name = edit->name;
	c.failover_ms = edit->failover_ms == DSTB_KEEP ? old_failover : edit->failover_ms;
	stored = c.name || layout || c.failover_ms != old_failover;
	if (!err && stored)
		err = dstb_volume_check_serving(vol, extack);
	if (!err && c.failover_ms != old_failover)
		err = dstb_failover_check(vol, c.failover_ms, vol->members.super->shared, extack);
	effect->capacity = vol->set.map.geo.capacity;
	if (!err && layout)
		err = draft_layout(&c, edit);
	if (!err && stored && !effect->dry_run)
		err = change_stored(&c);
	dstb_relayout_end(&c.r);
	if (vol->set.client.name != old_name)
		report_rename(vol, old_name);
	if (effect->dry_run || (err && c.err != -EIO))
		return err;
	dstb_volume_apply_settings(vol, &new, extack);
	return err;
}

/**
 * dstb_volume_set() - change settings of a running volume
 * @vol:	the volume
 * @edit:	the changes
 * @effect:	of the command
 * @extack:	gets the error message
 *
 * A grace time that has begun keeps its length.
 *
 * Context: process; sleeps. The caller holds a reference of vol->users.
 * Return: 0; -EIO if all has changed, but no quorum has stored that yet; or another negative errno
 * if nothing has changed.
 */
int dstb_volume_set(struct dstb_volume *vol, const struct dstb_edit *edit,
		    struct dstb_effect *effect, struct netlink_ext_ack *extack)
{
	int err = dstb_volume_lock(vol, extack);

	if (err)
		return err;
	err = set_locked(vol, edit, effect, extack);
	mutex_unlock(&vol->control_lock);
	return err;
}

/* ---- nodes ---- */

struct witness_zone {
	struct dstb_node *node;
	u32 zone;
	bool done;
};

static void set_witness_zone(void *arg)
{
	struct witness_zone *c = arg;
	struct dstb_members *members = dstb_members_of(c->node->set);

	if (!dstb_commit_may_amend(members))
		return;
	members->super->nodes[c->node->index].zone = c->zone;
	WRITE_ONCE(c->node->config.zone, c->zone);
	c->done = dstb_commit(members);
}

/* No policy sees a witness. Its zone only tells what the volume survives. */
static int configure_witness(struct dstb_relayout *r, struct dstb_node *node, const u32 *zone,
			     u32 weight)
{
	struct witness_zone c = { node, zone ? *zone : 0, r->effect->dry_run };

	if (weight || !zone)
		return dstb_error(r->extack, -EINVAL,
				  "node %u is a witness. Only a node with data has a weight",
				  node->number);
	if (!c.done)
		dstb_meta_call(node->set->meta_wq, set_witness_zone, &c);
	return c.done ? 0 : dstb_commit_refuse(node->set, r->extack);
}

static int configure(struct dstb_relayout *r, struct dstb_node *node, const u32 *zone,
		     u32 weight)
{
	struct dstb_layout_node *drafted;
	struct dstb_geometry geo;
	int err;

	if (node->config.witness)
		return configure_witness(r, node, zone, weight);
	err = dstb_relayout_begin(r);
	if (err)
		return err;
	drafted = &r->draft->nodes[node->index];
	drafted->zone = zone ? *zone : drafted->zone;
	drafted->weight = weight ?: drafted->weight;
	/* Also if nothing can move: the pass then reports the extents that find no room. */
	r->mode |= DST_DISK_MOVING;
	err = dstb_relayout_ask(r, &geo) ?: dstb_relayout_copy(r, &geo) ?:
	      dstb_relayout_plan_pass(r);
	return err || r->effect->dry_run ? err : dstb_relayout_frozen(r, dstb_relayout_commit);
}

/**
 * dstb_node_configure() - change the zone or the weight of a node, and start a pass
 * @vol:	the volume
 * @number:	of the node
 * @zone:	the new zone, or NULL to keep it
 * @weight:	the new weight, or 0 to keep it
 * @effect:	of the command
 * @extack:	gets the error message
 *
 * Context: process; sleeps. The caller holds a reference of vol->users.
 * Return: as dstb_volume_set().
 */
int dstb_node_configure(struct dstb_volume *vol, u32 number, const u32 *zone,
			u32 weight, struct dstb_effect *effect, struct netlink_ext_ack *extack)
{
	struct dstb_relayout r = { .vol = vol, .effect = effect, .extack = extack };
	int err = dstb_volume_lock(vol, extack);
	struct dstb_node *node;

	if (err)
		return err;
	node = dstb_node_of(vol, number, extack);
	err = dstb_volume_check_serving(vol, extack) ?: PTR_ERR_OR_ZERO(node) ?:
	      configure(&r, node, zone, weight);
	dstb_relayout_end(&r);
	mutex_unlock(&vol->control_lock);
	return err;
}
