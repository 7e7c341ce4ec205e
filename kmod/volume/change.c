// SPDX-License-Identifier: GPL-2.0
/*
 * The one way in which a command changes the description of a running volume. It holds the
 * control_lock, and edits the copy that dstb_change_begin() makes. What dstb_change_commit() then
 * does depends only on the difference:
 *
 * - Other settings take effect in any state: settings.c.
 * - All else needs a quorum, and is made and committed on the meta_wq.
 * - Another map (relayout.c) or table of nodes (table.c) also needs a freeze, and so does turning
 *   checksums on or off. Requests then wait until a quorum has the new record.
 *
 * All that can fail comes before the switch. So a change is made as a whole, or not at all.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "lib/event.h"
#include "volume/volume.h"

#define PAUSE_MS	10000

static bool renames(const struct dstb_change *c)
{
	return strcmp(c->name, c->vol->set.client.name);
}

static bool changes_table(const struct dstb_change *c)
{
	return c->joins || c->leaves;
}

static bool turns_sums(const struct dstb_change *c)
{
	return c->no_sums != c->vol->sums.state.off;
}

static bool makes_guest(const struct dstb_change *c)
{
	return c->guest != c->vol->members.super->guest;
}

static bool needs_quorum(const struct dstb_change *c)
{
	return renames(c) || c->failover_ms != c->vol->set.client.failover_ms || c->witness ||
	       c->format != c->vol->members.super->format || c->draft || changes_table(c) ||
	       turns_sums(c) || makes_guest(c);
}

static int report_busy(struct dstb_errmsg *errmsg, int err, const char *what)
{
	return dstb_error(errmsg, err, "%s while waiting for %s. Nothing was changed",
			  err == -EINTR ? "interrupted" : "timed out", what);
}

static int check_alive(const struct dstb_change *c)
{
	if (!READ_ONCE(c->vol->set.client.dead))
		return 0;
	return dstb_error(c->errmsg, -EBUSY, "volume '%s' is fenced, or being stopped",
			  c->vol->set.client.name);
}

static int check_quorum(const struct dstb_change *c)
{
	int err = check_alive(c);

	if (err || READ_ONCE(c->vol->path.quorum))
		return err;
	return dstb_commit_refuse(&c->vol->set, c->errmsg);
}

/**
 * dstb_change_begin() - copy the description of a volume, except for its layout
 * @c:		gets the copy. dstb_change_end() must follow
 * @vol:	the volume
 * @effect:	of the command
 * @errmsg:	gets the error message
 *
 * Context: process. The caller holds the control_lock until the end of the change.
 */
void dstb_change_begin(struct dstb_change *c, struct dstb_volume *vol, struct dstb_effect *effect,
		       struct dstb_errmsg *errmsg)
{
	lockdep_assert_held(&vol->control_lock);
	*c = (struct dstb_change) {
		.vol = vol, .effect = effect, .errmsg = errmsg,
		.format = vol->members.super->format, .no_sums = vol->sums.state.off,
		.guest = vol->members.super->guest,
		.failover_ms = vol->set.client.failover_ms, .settings = vol->set.settings,
	};
	strscpy(c->name, vol->set.client.name);
	effect->capacity = vol->set.map.geo.capacity;
}

/**
 * dstb_change_draft() - copy the layout, too
 * @c:		the change
 *
 * This pauses the resync's worker until dstb_relayout_end(), so that no extent moves.
 *
 * Context: process; sleeps.
 * Return: 0 or a negative errno.
 */
int dstb_change_draft(struct dstb_change *c)
{
	int err = check_quorum(c);

	if (err)
		return err;
	err = dstb_resync_pause(c->vol->members.sync, PAUSE_MS);
	if (err)
		return report_busy(c->errmsg, err, "the resync to pause");
	c->draft = dstb_draft_of(&c->vol->set.binding);
	if (!c->draft) {
		dstb_resync_resume(c->vol->members.sync);
		return -ENOMEM;
	}
	dstb_relayout_begin(c);
	return 0;
}

/**
 * dstb_change_check() - check the difference between a change and its volume
 * @c:		the change
 *
 * dstb_change_commit() calls this. A command may also do it earlier, before a step that costs much.
 *
 * Context: process; may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_change_check(const struct dstb_change *c)
{
	const struct dstb_volume *vol = c->vol;
	int err = dstb_volume_check_settings(vol, &c->settings, c->errmsg);

	if (!err && needs_quorum(c))
		err = check_quorum(c);
	if (!err && c->failover_ms != vol->set.client.failover_ms)
		err = dstb_failover_check(vol, c->failover_ms,
					  vol->members.super->shared || c->guest, c->errmsg);
	if (!err && makes_guest(c) && dstb_settings_check(&c->settings, true))
		err = dstb_error(c->errmsg, -EINVAL, "%s", dstb_settings_check(&c->settings, true));
	if (!err && makes_guest(c))
		err = dstb_failover_check_guest(vol, c->errmsg);
	if (!err && (turns_sums(c) || makes_guest(c)) &&
	    !dstb_super_has_room(vol->members.super, c->guest))
		err = dstb_error(c->errmsg, -ENOSPC,
				 "a later release has filled the superblock. Use that release for this change");
	if (!err && changes_table(c))
		err = dstb_table_check(c);
	return err;
}

/* ---- on the meta_wq ---- */

/* Commits all that is pending, and checks that the record of this change may follow. */
static int commit_pending(struct dstb_change *c)
{
	if (changes_table(c))
		return dstb_table_prepare(c);
	if (dstb_commit_may_amend(&c->vol->members))
		return 0;
	return dstb_error(c->errmsg, -EAGAIN,
			  "volume '%s' can't store a change now, because nodes are missing. Try again when they are back",
			  c->vol->set.client.name);
}

static int switch_nodes_and_map(struct dstb_change *c)
{
	struct dstb_node_set *set = &c->vol->set;
	int err;

	guard(mutex)(&set->nodes_lock);
	/* Checked under nodes_lock, so that a later volume_kill() sees the new table. */
	err = check_alive(c);
	if (!err && c->map)
		err = dstb_binding_switch(&set->binding, c->draft, c->errmsg);
	if (err)
		return err;
	if (c->map)
		dstb_relayout_catch_up(c);
	spin_lock_irq(&set->lock);
	if (c->joins)
		dstb_table_add(c);
	if (c->leaves)
		dstb_table_remove(c);
	if (c->map)
		dstb_relayout_apply(c);
	if (c->map && !changes_table(c))
		dstb_core_resize(set->core);
	spin_unlock_irq(&set->lock);
	if (c->draft)
		dstb_relayout_applied(c);
	if (c->joins && c->map)
		dstb_node_update_depth(c->joins);
	return 0;
}

static int apply_change(struct dstb_change *c)
{
	struct dstb_super *super = c->vol->members.super;
	bool rename = renames(c);
	int err = rename ? dstb_volume_take_name(c->vol, c->name, c->errmsg) : 0;

	if (err)
		return err;
	err = switch_nodes_and_map(c);
	if (err && rename)
		dstb_volume_take_name(c->vol, super->name, NULL);
	if (err)
		return err;
	strscpy(super->name, c->name);
	WRITE_ONCE(super->format, c->format);
	if (turns_sums(c))
		dstb_sums_turn(&c->vol->sums, c->no_sums);
	/* The attachment then assembles the volume again, for another kind of device. */
	super->guest = c->guest;
	super->shared |= c->guest;
	super->failover_ms = c->failover_ms;
	WRITE_ONCE(c->vol->set.client.failover_ms, c->failover_ms);
	if (c->witness) {
		super->nodes[c->witness->index].zone = c->zone;
		WRITE_ONCE(c->witness->config.zone, c->zone);
	}
	if (c->joins)
		dstb_locations_note_new(c->joins);
	if (c->leaves)
		dstb_resync_drop_repairs(c->vol->members.sync, c->leaves);
	c->made = true;
	return 0;
}

struct call {
	struct dstb_change *change;
	int err;
};

static void store_fn(void *arg)
{
	struct call *call = arg;
	struct dstb_change *c = call->change;

	call->err = dstb_relayout_reserve(c) ?: commit_pending(c) ?: c->prepare ? c->prepare(c) : 0;
	if (call->err)
		return;
	call->err = apply_change(c);
	if (c->finish)
		c->finish(c);
	c->stored = c->made && dstb_commit_description(&c->vol->members);
}

/* ---- in the task of the command ---- */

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

static int store(struct dstb_change *c)
{
	bool freeze = c->map || changes_table(c) || turns_sums(c);
	int err = c->map ? dstb_relayout_alloc(c) : 0;
	struct call call = { c };
	const char *what;

	if (err)
		return err;
	err = freeze ? dstb_volume_freeze(c->vol, &what) : 0;
	if (err)
		return report_busy(c->errmsg, err, what);
	dstb_meta_call(c->vol->set.meta_wq, store_fn, &call);
	if (freeze)
		dstb_volume_thaw(c->vol);
	return call.err;
}

/**
 * dstb_change_commit() - check a change. Unless this is a dry run, make it and commit it
 * @c:		the change
 *
 * Context: process; sleeps.
 * Return: 0, or a negative errno if nothing has changed.
 */
int dstb_change_commit(struct dstb_change *c)
{
	struct dstb_volume *vol = c->vol;
	const char *old_name = vol->set.client.name;
	int err = dstb_change_check(c);

	if (!err && !c->effect->dry_run && needs_quorum(c))
		err = store(c);
	dstb_relayout_end(c);
	if (err || c->effect->dry_run)
		return err;
	if (vol->set.client.name != old_name)
		report_rename(vol, old_name);
	if (changes_table(c)) {
		dstb_volume_changed();
		dstb_volume_update(vol);
	}
	dstb_volume_apply_settings(vol, &c->settings, c->errmsg);
	return 0;
}

/**
 * dstb_change_end() - free a change, and get the result of its command
 * @c:		the change
 * @err:	the result so far
 *
 * Context: process; may sleep.
 * Return: 0; -EINPROGRESS if the change is made, but no quorum has stored it yet; or @err.
 */
int dstb_change_end(struct dstb_change *c, int err)
{
	dstb_relayout_end(c);
	if (err || !c->made || c->stored)
		return err;
	/* Adding or removing a node takes a while. The quorum may have returned meanwhile. */
	if (changes_table(c))
		return dstb_commit_check_stored(&c->vol->set, c->errmsg);
	return dstb_commit_report_unstored(&c->vol->set, c->errmsg);
}
