// SPDX-License-Identifier: GPL-2.0
/*
 * Changes the settings of a running volume. All checks come before the first change.
 *
 * The name, the failover time and the parameters of the policy are in the superblocks, so they need
 * a commit. The other time-outs belong to this machine, and can change in any state.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/slab.h>

#include "lib/event.h"
#include "volume/volume.h"

struct change {
	struct dstb_volume *vol;
	const char *name;		/* the new one, or NULL */
	struct dstb_mapping *draft;	/* with the new parameters, or NULL */
	u32 failover_ms;		/* the new one */
	struct netlink_ext_ack *extack;
	int err;			/* result of change_fn() */
};

/* Applies @settings to the *@nr parameters in @params, which has room for twice the maximum. */
static int merge_params(struct dstb_param *params, u32 *nr, const struct dstb_settings *settings,
			struct netlink_ext_ack *extack)
{
	u32 i, k;

	for (i = 0; i < settings->nr_params; i++) {
		const struct dstb_param *param = &settings->params[i];

		for (k = 0; k < *nr && strcmp(params[k].name, param->name); k++)
			;
		if (!(settings->removed & BIT(i))) {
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

static int draft_params(struct change *c, const struct dstb_settings *settings)
{
	struct dstb_param *params __free(kfree) =
		kcalloc(2 * DSTB_MAX_PARAMS, sizeof(*params), GFP_KERNEL);
	struct dstb_mapping *map = &c->vol->set.map, *draft;
	u32 nr = map->nr_params;
	int err;

	if (!params)
		return -ENOMEM;
	memcpy(params, map->params, sizeof(map->params));
	err = merge_params(params, &nr, settings, c->extack);
	if (err)
		return err;
	draft = dstb_mapping_draft_params(map, params, nr, c->extack);
	if (IS_ERR(draft))
		return PTR_ERR(draft);
	c->draft = draft;
	return 0;
}

/* Changes both the name and the mapping, or neither. */
static int apply(struct change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	int err;

	if (!c->draft)
		return c->name ? dstb_volume_take_name(c->vol, c->name, c->extack) : 0;
	guard(mutex)(&set->nodes_lock);
	err = dstb_mapping_switch_begin(&set->map, c->draft, c->extack);
	if (err)
		return err;
	if (c->name)
		err = dstb_volume_take_name(c->vol, c->name, c->extack);
	if (!err)
		dstb_mapping_switch(&set->map, c->draft);
	dstb_mapping_switch_end();
	return err;
}

static bool may_amend(struct dstb_members *members)
{
	bool may = dstb_commit(members) && members->path->quorum;

	spin_lock_irq(&members->set->lock);
	may = may && dstb_core_may_amend(members->set->core);
	spin_unlock_irq(&members->set->lock);
	return may;
}

static int apply_and_commit(struct change *c)
{
	struct dstb_members *members = &c->vol->members;
	const struct dstb_client *client = &c->vol->set.client;
	int err;

	if (!may_amend(members))
		return dstb_error(c->extack, -EAGAIN,
				  "volume '%s' can't store a change now, because nodes are missing. Try again when they are back",
				  client->name);
	err = apply(c);
	if (err)
		return err;
	strscpy(members->super->name, client->name);
	dstb_super_fill_params(members->super, &c->vol->set.map);
	members->super->failover_ms = c->failover_ms;
	WRITE_ONCE(c->vol->set.client.failover_ms, c->failover_ms);
	members->amended = true;
	if (dstb_commit(members) && !members->amended)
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

/* Requests and the resync read the mapping without a lock, so they pause while it changes. */
static int change_stored(struct change *c)
{
	const char *what;
	int err = c->draft ? dstb_volume_freeze(c->vol, &what) : 0;

	if (err)
		return dstb_error(c->extack, err, "%s while waiting for %s. Nothing was changed",
				  err == -EINTR ? "interrupted" : "timed out", what);
	dstb_meta_call(&c->vol->set.meta_wq, change_fn, c);
	if (c->draft)
		dstb_volume_thaw(c->vol);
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

static int set_locked(struct dstb_volume *vol, const struct dstb_settings *settings,
		      struct netlink_ext_ack *extack)
{
	struct change c = { .vol = vol, .extack = extack };
	const char *old_name = vol->set.client.name;
	u32 old_failover = vol->set.client.failover_ms;
	bool stored;
	int err = 0;

	if (settings->name[0] && strcmp(settings->name, old_name))
		c.name = settings->name;
	c.failover_ms = settings->failover_ms == DSTB_KEEP ? old_failover : settings->failover_ms;
	stored = c.name || settings->nr_params || c.failover_ms != old_failover;
	if (stored)
		err = dstb_volume_check_serving(vol, extack);
	if (!err && c.failover_ms != old_failover)
		err = dstb_failover_check(vol, c.failover_ms, vol->members.super->shared, extack);
	if (!err && settings->nr_params)
		err = draft_params(&c, settings);
	if (!err && stored)
		err = change_stored(&c);
	dstb_mapping_free_draft(c.draft);
	if (vol->set.client.name != old_name)
		report_rename(vol, old_name);
	if (err && c.err != -EIO)
		return err;
	if (settings->io_timeout_ms != DSTB_KEEP)
		WRITE_ONCE(vol->set.opts.io_timeout_ms, settings->io_timeout_ms);
	if (settings->grace_ms != DSTB_KEEP)
		WRITE_ONCE(vol->set.opts.grace_ms, settings->grace_ms);
	return err;
}

/**
 * dstb_volume_set() - change settings of a running volume
 * @vol:	the volume
 * @settings:	the changes
 * @extack:	gets the error message
 *
 * A grace time that has begun keeps its length.
 *
 * Context: process; sleeps. The caller holds a reference of vol->users.
 * Return: 0; -EIO if all has changed, but no quorum has stored that yet; or another negative errno
 * if nothing has changed.
 */
int dstb_volume_set(struct dstb_volume *vol, const struct dstb_settings *settings,
		    struct netlink_ext_ack *extack)
{
	int err;

	if (mutex_lock_interruptible(&vol->control_lock))
		return dstb_error(extack, -EINTR, "interrupted while waiting for another command");
	err = set_locked(vol, settings, extack);
	mutex_unlock(&vol->control_lock);
	return err;
}
