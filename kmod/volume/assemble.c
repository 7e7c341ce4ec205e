// SPDX-License-Identifier: GPL-2.0
/*
 * Assembles an existing volume from the superblocks of its nodes.
 *
 * Exports are first opened as a reader, so a refused assembly does not disturb their writer.
 * recovery/election.c chooses the record. Then the nodes are opened for writing, which with
 * --takeover ends the sessions of the previous writer. Their superblocks are read again, and the
 * volume is claimed.
 *
 * If a node fails one of these later steps, the attempt ends with -ERESTART. The next attempt
 * leaves that node out. An attempt also ends with -ERESTART if the superblocks name nodes that were
 * not given. So the elected record never changes within an attempt: the map and the nodes are made
 * for it.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/sched/signal.h>
#include <linux/slab.h>

#include "volume/assembly.h"

#define MAX_CHANGES	3 /* restarts of a takeover, if the old writer commits meanwhile */

/* ---- reading ---- */

static bool is_unreachable(int err)
{
	return err == -ETIME || err == -ETIMEDOUT || err == -ENOLINK ||
	       err == -ECONNREFUSED || err == -EHOSTUNREACH || err == -ENETUNREACH;
}

static int read_all(struct assembly *as, const struct dstb_volume_config *cfg,
		    struct dstb_errmsg *errmsg)
{
	struct dstb_candidate *c;
	u32 i;

	for (i = 0, c = as->all; i < as->nr; i++, c++) {
		c->why = cfg->left_out[i].why;
		c->super = kvzalloc(sizeof(*c->super), GFP_KERNEL);
		c->ep = dstb_endpoint_alloc(&as->vol->set.endpoints, &cfg->nodes[i].at, i);
		if (!c->super || !c->ep)
			return -ENOMEM;
		/* A forced assembly needs each node. A standby names only nodes that answer. */
		c->ep->hurry = !cfg->left_out[i].awaited && !cfg->risk &&
			       !dstb_is_standby_claim(cfg);
	}
	dstb_inspect_all(as->all, as->nr);
	for (i = 0, c = as->all; i < as->nr; i++, c++) {
		c->ep->hurry = false;
		as->left_out[i].late |= c->err == -ETIME;
		/* A local disk is in use. -EBUSY would tell the caller that a takeover helps. */
		if (c->err == -EBUSY && cfg->nodes[i].at.path[0])
			return dstb_error(errmsg, -ETXTBSY, "%s", c->message);
		if (c->err == -EEXIST || c->err == -ENOMEM)
			return dstb_error(errmsg, c->err, "%s", c->message);
		if (c->err) {
			dstb_leave_out(as, c, "%s", c->message);
			as->left_out[i].advice = c->advice;
		}
		as->left_out[i].unreachable |= is_unreachable(c->err);
		as->left_out[i].unnamed |= cfg->risk && cfg->nodes[i].learned;
		as->labels[i] = c->valid ? &c->super->label : NULL;
	}
	return fatal_signal_pending(current) ? -EINTR : 0;
}

/* ---- deciding ---- */

/* Returns true if @c has the wanted name, or a node of the same volume has it. */
static bool has_name(const struct assembly *as, const struct dstb_candidate *c)
{
	const struct dstb_candidate *other;

	for (other = as->all; other < as->all + as->nr; other++)
		if (other->valid && !strcmp(other->super->name, as->vol->set.client.name) &&
		    !memcmp(other->super->volume, c->super->volume, sizeof(c->super->volume)))
			return true;
	return false;
}

/* A node that missed a rename has the old name. Either name works, and the given one is stored. */
static bool is_wanted(const struct assembly *as, const struct dstb_candidate *c, const uuid_t *uuid)
{
	if (!uuid_is_null(uuid))
		return !memcmp(c->super->volume, uuid, UUID_SIZE);
	return !strcmp(c->super->name, as->vol->set.client.name) || has_name(as, c);
}

/* A disk of a later release may have the latest data. So the others must not go on without it. */
static int check_not_newer(const struct assembly *as, const uuid_t *uuid,
			   struct dstb_errmsg *errmsg)
{
	struct dstb_disk_name name;
	u32 i;

	for (i = 0; i < as->nr; i++)
		if (as->all[i].err == -ENOEXEC && is_wanted(as, &as->all[i], uuid))
			return dstb_refuse_newer(dstb_name_of(as, i, &name), as->all[i].super,
						 errmsg);
	return 0;
}

static void leave_out_others(struct assembly *as, const uuid_t *uuid)
{
	const char *name = as->vol->set.client.name;
	struct dstb_disk_name disk;
	struct dstb_candidate *c;
	u32 i;

	for (i = 0, c = as->all; i < as->nr; i++, c++) {
		if (!c->valid || is_wanted(as, c, uuid))
			continue;
		if (strcmp(c->super->name, name))
			dstb_leave_out(as, c, "%s belongs to volume '%s', not to '%s'",
				       dstb_name_of(as, i, &disk), c->super->name, name);
		else
			dstb_leave_out(as, c, "%s belongs to another volume with this name",
				       dstb_name_of(as, i, &disk));
	}
}

/* Leaves out the node with the highest promise, if that is far ahead of all others. */
static void leave_out_far_ahead(struct assembly *as)
{
	u32 top = as->nr, i;
	struct dstb_disk_name name;
	u64 others = 0;

	for (i = 0; i < as->nr; i++)
		if (as->labels[i] &&
		    (top == as->nr || as->labels[i]->promised > as->labels[top]->promised))
			top = i;
	for (i = 0; i < as->nr; i++)
		if (as->labels[i] && i != top)
			others = max(others, as->labels[i]->promised);
	if (others && dstb_term_is_far_ahead(as->labels[top]->promised, others))
		dstb_leave_out(as, &as->all[top], "the superblock of %s is damaged: term too high",
			       dstb_name_of(as, top, &name));
}

/* Returns -ERESTART if there are more nodes to ask. */
static int discover(struct assembly *as, struct dstb_volume_config *cfg)
{
	const struct dstb_super **supers __free(kfree) =
		kcalloc(as->nr, sizeof(*supers), GFP_KERNEL);
	u32 i;

	if (!supers)
		return -ENOMEM;
	/* A standby has done this already, and has no time for nodes that may be dead. */
	if (dstb_is_standby_claim(cfg))
		return 0;
	if (dstb_elect(&as->election, as->labels, as->nr, 0, NULL) == DSTB_NO_LABEL)
		return 0;
	for (i = 0; i < as->nr; i++)
		supers[i] = as->all[i].valid ? as->all[i].super : NULL;
	dstb_identify_nodes(as->vol->set.client.net, cfg, supers, supers[as->election.winner]);
	if (cfg->rescue.named_only)
		return 0;
	return dstb_discover(as->vol->set.client.net, cfg, supers, supers[as->election.winner]) ?
		       -ERESTART : 0;
}

static bool has_same_map(const struct dstb_super *a, const struct dstb_super *b)
{
	return !memcmp(&a->label.record.map_gen, &b->label.record.map_gen,
		       sizeof(struct dstb_gen)) &&
	       a->map_crc == b->map_crc && !memcmp(&a->geo, &b->geo, sizeof(a->geo));
}

/*
 * Reads the map of the latest record from any node that has it. A writer that still runs may be
 * overwriting it. So only if @owned, a failure means damage: these nodes then count as missing.
 */
static int read_map(struct assembly *as, bool owned, struct dstb_errmsg *errmsg)
{
	u32 winner = dstb_elect_record(as->labels, as->nr);
	struct dstb_map *map = &as->vol->set.map;
	const struct dstb_super *super;
	struct dstb_candidate *c;
	const char *why = "no member has it";
	int err;

	if (as->map || winner == as->nr)
		return 0;
	super = as->all[winner].super;
	if (!map->entries && dstb_assembly_alloc_map(as, winner, map, errmsg))
		return -ENOMEM;
	for (c = as->all; c < as->all + as->nr && !as->map; c++) {
		if (!c->valid || c->excluded || !has_same_map(c->super, super))
			continue;
		err = dstb_map_read(c->ep, super, c->super->map_side, map, &why);
		if (err == -ENOMEM)
			return err;
		if (!err)
			as->map = map;
	}
	if (as->map || !owned)
		return 0;
	/* Leave the winner out even if it is excluded. Otherwise it would win each attempt. */
	for (c = as->all; c < as->all + as->nr; c++)
		if (c->valid && has_same_map(c->super, super))
			dstb_leave_out(as, c, "the extent map of node %u is damaged: %s",
				       dstb_super_number(c->super), why);
	return -ERESTART;
}

/* Returns the index of the member expected at a node without a superblock, if it is free. */
static u32 expected_index(const struct dstb_record *record, const unsigned long *taken, u64 id)
{
	u32 index = id ? dstb_record_find(record, id) : record->nr;

	return index < record->nr && !test_bit(index, taken) ? index : record->nr;
}

/* If the command names all members, guess by its order. If it names more, don't guess. */
static u32 guessed_index(const struct dstb_record *record, const unsigned long *taken, u32 i,
			 u32 given)
{
	if (given > record->nr)
		return record->nr;
	return given == record->nr && !test_bit(i, taken) ? i :
							    find_first_zero_bit(taken, record->nr);
}

/*
 * A node with a superblock gets its index in the record. The others get the unused indices: first
 * those that the operator has given where the superblocks expect them, then the other given ones,
 * then the learned ones. A saved configuration may be older than the superblocks, so there the
 * learned ones come first. A node that is left over gets the number of members.
 */
static int assign_indices(struct assembly *as, const struct dstb_volume_config *cfg,
			  struct dstb_errmsg *errmsg)
{
	const struct dstb_record *record = &as->best->super->label.record;
	DECLARE_BITMAP(taken, DST_DISK_MAX_NODES + 1) = {};
	const struct dstb_node_config *node;
	u32 given = 0, round, i;
	struct dstb_candidate *c;
	struct dstb_disk_name name;

	for (i = 0, c = as->all; i < as->nr; i++, c++) {
		given += !cfg->nodes[i].learned;
		c->index = c->valid ? dstb_record_find(record, c->super->label.id) : record->nr;
		c->excluded = c->valid && (c->index == record->nr ||
					   as->election.found[c->index] == DSTB_FOUND_DIVERGED);
		__set_bit(c->index, taken);
	}
	for (round = 0; round < 3; round++) {
		for (c = as->all, node = cfg->nodes; c < as->all + as->nr; c++, node++) {
			if (c->valid || c->index < record->nr)
				continue;
			if (round == 1 && !node->learned)
				c->index = guessed_index(record, taken, c - as->all, given);
			else if (round == 2 || !node->learned || cfg->unattended)
				c->index = expected_index(record, taken, node->id);
			__set_bit(c->index, taken);
		}
	}
	for (c = as->all; given > record->nr && !cfg->unattended && c < as->all + given; c++)
		if (!c->valid && c->index == record->nr)
			return dstb_error(errmsg, -E2BIG,
					  "%u nodes were given, the volume has %u. %s shows no superblock of it, and may have been removed. Assemble without that node",
					  given, record->nr, dstb_name_of(as, c - as->all, &name));
	return 0;
}

/* Makes the nodes of the record. A missing one gets no location, and former members are closed. */
static int make_nodes(struct assembly *as)
{
	static const struct dstb_node_config nowhere = {};
	struct dstb_node_set *set = &as->vol->set;
	struct dstb_endpoint *ep;
	struct dstb_candidate *c;
	u32 i;

	set->nr_nodes = as->best->super->label.record.nr;
	for (i = 0, c = as->all; i < as->nr; i++, c++) {
		if (c->index == set->nr_nodes) {
			dstb_endpoint_free(c->ep);
			c->ep = NULL;
			continue;
		}
		c->node = dstb_node_alloc(set, c->index, c->ep, &as->nodes[i].settings);
		if (!c->node)
			return -ENOMEM;
		set->nodes[c->index] = c->node;
	}
	for (i = 0; i < set->nr_nodes; i++) {
		if (set->nodes[i])
			continue;
		ep = dstb_endpoint_alloc(&set->endpoints, &nowhere.at, i);
		set->nodes[i] = dstb_node_alloc(set, i, ep, &nowhere.settings);
		if (!set->nodes[i])
			return -ENOMEM;
	}
	return 0;
}

static int build_table(struct assembly *as)
{
	const struct dstb_super *super = as->best->super;
	struct dstb_volume *vol = as->vol;
	u32 i;

	if (make_nodes(as))
		return -ENOMEM;
	vol->set.nr_data = 0;
	for (i = 0; i < vol->set.nr_nodes; i++) {
		struct dstb_node *node = vol->set.nodes[i];
		const struct dstb_super_node *entry = &super->nodes[i];

		node->number = entry->number;
		node->ep->number = entry->number;
		node->config.weight = entry->weight;
		node->config.zone = entry->zone;
		node->disk.machine = super->label.record.entries[i].machine;
		node->config.witness = dstb_record_is_witness(&super->label.record, i);
		node->config.leaving = entry->leaving;
		node->data_sectors = entry->size;
		import_uuid(&node->disk.uuid, entry->uuid);
		vol->set.nr_data += !node->config.witness;
	}
	*vol->members.super = *super;
	strscpy(vol->members.super->name, vol->set.client.name);
	vol->set.client.failover_ms = super->failover_ms;
	return 0;
}

/* This comes before the nodes are opened for writing, because a session keeps its digests. */
static int take_settings(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
			 struct dstb_errmsg *errmsg)
{
	struct dstb_settings settings = vol->members.super->settings;

	dstb_settings_merge(&settings, &cfg->settings);
	dstb_settings_set(&vol->set, &settings);
	return dstb_volume_check_settings(vol, &settings, errmsg);
}

/* Returns -ERESTART if a disk can't hold its part of the elected volume. */
static int leave_out_unfit(struct assembly *as)
{
	u32 block_size = as->best->super->geo.block_size;
	struct dstb_candidate *c;
	int result = 0;

	for (c = as->all; c < as->all + as->nr; c++) {
		const struct dstb_node *node = c->node;

		if (!node || !c->valid)
			continue;
		if (node->ep->disk.size < dstb_node_min_size(node))
			dstb_leave_out(as, c,
				       "node %u is too small: %llu bytes, at least %llu are needed",
				       c->node->number, (u64)node->ep->disk.size << 9,
				       dstb_node_min_size(node) << 9);
		else if (!node->config.witness &&
			 node->ep->disk.lim.logical_block_size > block_size)
			dstb_leave_out(as, c, "node %u has larger blocks than the volume",
				       c->node->number);
		if (!c->valid)
			result = -ERESTART;
	}
	return result;
}

/* ---- opening for writing ---- */

/* Returns true if the last writer of a disk has lost the volume to the elected record's writer. */
static bool has_old_writer(const struct assembly *as, const struct dstb_candidate *c)
{
	return is_other_writer(c->super->label.record.gen.term,
			       as->best->super->label.record.gen.term);
}

static int acquire_all(struct assembly *as, struct dstb_volume_config *cfg,
		       struct dstb_errmsg *errmsg)
{
	struct dstb_client *client = &as->vol->set.client;
	struct dstb_candidate *c;
	int result = 0;

	if (dstb_is_standby_claim(cfg) && !client->failover_ms)
		return dstb_error(errmsg, -EPERM, "failover was turned off");
	client->term = dstb_term_above(as->election.promised, client->instance);
	for (c = as->all; c < as->all + as->nr; c++)
		if (c->node && (!c->valid || c->excluded))
			dstb_endpoint_close(c->ep);
	dstb_acquire_all(as->all, as->nr);
	for (c = as->all; c < as->all + as->nr; c++) {
		if (!c->err)
			continue;
		if (c->err == -ESTALE && cfg->opts.open_mode == DSTB_OPEN_TAKEOVER &&
		    cfg->changes++ < MAX_CHANGES)
			return -ERESTART;
		/* Without --takeover, an assembly yields to a writer that it can see. */
		if (c->err == -ESTALE || (c->err == -EBUSY && !has_old_writer(as, c)))
			return dstb_error(errmsg, -EBUSY, "%s", c->message);
		if (c->err == -ENOMEM || c->err == -ELOOP || c->err == -ENOEXEC)
			return dstb_advise(errmsg, c->err, c->advice, "%s", c->message);
		dstb_leave_out(as, c, "%s", c->message);
		result = -ERESTART;
	}
	return fatal_signal_pending(current) ? -EINTR : result;
}

static bool is_at(const struct dstb_node *node, const struct dstb_location *place)
{
	return !strcmp(node->ep->at.path, place->path) &&
	       !strcmp(node->ep->at.export, place->export) &&
	       (place->path[0] || dstb_addr_equal(&node->ep->at.addr, &place->addr));
}

/* Leaves out the nodes that have failed in this attempt. Returns -ERESTART if any, else @err. */
static int leave_out_failed(struct dstb_volume *vol, const struct dstb_volume_config *cfg, int err)
{
	struct dstb_errmsg reason;
	u32 i, k;

	for (i = 0; i < vol->set.nr_nodes && err != -ENOMEM; i++) {
		struct dstb_node *node = vol->set.nodes[i];

		if (!node->disk.super_seq ||
		    (dstb_node_is_up(node) &&
		     !(vol->set.core->members[i].marks & DSTB_MARK_MISSED)))
			continue;
		if (!dstb_endpoint_blame_network(node->ep, &reason))
			dstb_events_last_trouble(&node->events, reason.text);
		for (k = 0; k < cfg->nr_nodes; k++) {
			if (*cfg->left_out[k].why || !is_at(node, &cfg->nodes[k].at))
				continue;
			scnprintf(cfg->left_out[k].why, DSTB_MSG_LEN, "node %u failed: %s",
				  node->number, reason.text);
			pr_warn("volume %s: %s\n", vol->set.client.name, cfg->left_out[k].why);
			err = -ERESTART;
		}
	}
	return err;
}

/* The command succeeds, so its message is a warning. */
static void report_old_copy(const struct assembly *as, struct dstb_errmsg *errmsg)
{
	const struct dstb_super *super = as->best->super;
	time64_t since = super->nodes[super->index].outdated;

	if (as->election.alone && since && dstb_label_is_whole(&super->label))
		dstb_set_error_msg(errmsg,
				   "this copy has been outdated since %ptTs UTC. The volume may lack all later writes",
				   &since);
}

/* Returns -ECANCELED after a dry run. It takes the nodes from no writer, and changes nothing. */
static int forecast(struct assembly *as, struct dstb_volume_config *cfg,
		    struct dstb_errmsg *errmsg)
{
	struct dstb_core *core __free(kvfree) = kvzalloc(sizeof(*core), GFP_KERNEL);
	struct dstb_candidate *c;
	int err;

	if (!core)
		return -ENOMEM;
	for (c = as->all; c < as->all + as->nr; c++) {
		if (!c->valid || c->excluded || !dstb_super_read_bitmap_seq(c->node, c->super))
			continue;
		dstb_leave_out(as, c, "node %u can't be read any more", c->node->number);
		return -ERESTART;
	}
	err = read_map(as, true, errmsg) ?: dstb_assembly_elect(as, cfg->risk, errmsg);
	if (err)
		return err;
	core->map = as->map;
	dstb_core_assemble(core, &as->election, as->labels, as->nr, as->vol->set.client.instance);
	report_old_copy(as, errmsg);
	return dstb_assembly_rescue(as, cfg, core, errmsg) ?: -ECANCELED;
}

static int bind_policy(struct dstb_volume *vol, struct dstb_volume_config *cfg,
		       struct dstb_errmsg *errmsg)
{
	const struct dstb_super *super = vol->members.super;
	struct dstb_draft *draft __free(kvfree) = NULL;
	u32 i;

	strscpy(cfg->policy, super->policy, sizeof(cfg->policy));
	cfg->nr_params = super->nr_params;
	for (i = 0; i < super->nr_params; i++) {
		strscpy(cfg->params[i].name, super->params[i].name, sizeof(cfg->params[i].name));
		cfg->params[i].value = super->params[i].value;
	}
	draft = dstb_volume_draft(vol, cfg);
	return draft ? dstb_volume_bind(vol, cfg, draft, errmsg) : -ENOMEM;
}

/* Returns true if the last writer was this machine, and could have used only its own disks. */
static bool has_no_other_writer(const struct dstb_volume *vol, const struct dstb_volume_config *cfg)
{
	const struct dstb_super *super = vol->members.super;
	u32 i;

	for (i = 0; i < vol->set.nr_nodes; i++)
		if (vol->set.nodes[i]->ep->at.path[0] != '/' || super->nodes[i].location.transport)
			return false;
	return !strcmp(super->primary_host, cfg->host);
}

static int start_core(struct assembly *as, struct dstb_volume_config *cfg,
		      struct dstb_errmsg *errmsg)
{
	struct dstb_volume *vol = as->vol;
	struct dstb_core *core = vol->set.core;
	int err;
	u32 i;

	spin_lock_irq(&vol->set.lock);
	dstb_core_assemble(core, &as->election, as->labels, as->nr, vol->set.client.instance);
	for (i = 0; i < vol->set.nr_nodes; i++) {
		dstb_member_add_to_table(vol->set.nodes[i]);
		vol->set.nodes[i]->sync.blank = as->best->super->nodes[i].blank;
	}
	spin_unlock_irq(&vol->set.lock);
	err = dstb_assembly_rescue(as, cfg, core, errmsg);
	guard(spinlock_irq)(&vol->set.lock);
	/* With IF_SILENT, each voter has confirmed that it has heard no writer for a lease. */
	if (cfg->opts.open_mode == DSTB_OPEN_IF_SILENT || has_no_other_writer(vol, cfg))
		dstb_core_lease_expired(core);
	dstb_nodes_publish(&vol->set);
	return err;
}

static int assemble(struct assembly *as, struct dstb_volume_config *cfg,
		    struct dstb_errmsg *errmsg)
{
	struct dstb_volume *vol = as->vol;
	int err;

	err = read_all(as, cfg, errmsg) ?: check_not_newer(as, &cfg->uuid, errmsg);
	if (err)
		return err;
	leave_out_others(as, &cfg->uuid);
	leave_out_far_ahead(as);
	err = dstb_check_same_volume(as, errmsg) ?: discover(as, cfg) ?:
	      read_map(as, false, errmsg) ?: dstb_assembly_elect(as, cfg->risk, errmsg) ?:
	      dstb_check_late(as, cfg) ?: assign_indices(as, cfg, errmsg) ?:
	      dstb_volume_take_uuid(vol, as->best->super->volume, errmsg) ?: build_table(as) ?:
	      take_settings(vol, cfg, errmsg) ?: leave_out_unfit(as) ?:
	      dstb_check_timelines(as, cfg, errmsg);
	if (err)
		return err;
	vol->set.client.silence_ms = max(cfg->silence_ms, vol->set.client.failover_ms);
	if (cfg->silence_ms && dstb_leave_out_heard(as, vol->set.client.silence_ms))
		return -ERESTART;
	if (cfg->rescue.dry_run)
		return cfg->silence_ms ? -ECANCELED : forecast(as, cfg, errmsg);
	/*
	 * Elect again with the bitmap sequence numbers. They can be compared only when no other
	 * writer is left.
	 */
	err = bind_policy(vol, cfg, errmsg) ?: acquire_all(as, cfg, errmsg) ?:
	      read_map(as, true, errmsg) ?: dstb_assembly_elect(as, cfg->risk, errmsg) ?:
	      dstb_check_succession(as, cfg, errmsg) ?: start_core(as, cfg, errmsg);
	if (err)
		return err;
	vol->members.super->sums.rescued |= as->election.needs_rescue;
	if (as->election.needs_rescue)
		report_old_copy(as, errmsg);
	err = dstb_volume_check_links(vol, errmsg);
	return err ? leave_out_failed(vol, cfg, err) : 0;
}

/*
 * Opens the nodes in @cfg, which may be in any order, and starts the recovery core. @vol gets its
 * superblock and map, and @cfg gets the policy and its parameters. Writes nothing to the disks.
 */
int dstb_assemble_nodes(struct dstb_volume *vol, struct dstb_volume_config *cfg,
			struct dstb_errmsg *errmsg)
{
	struct assembly as = {
		.vol = vol, .nr = cfg->nr_nodes, .left_out = cfg->left_out, .nodes = cfg->nodes,
	};
	u32 i;
	int err;

	as.all = kvcalloc(as.nr, sizeof(*as.all), GFP_KERNEL);
	if (!as.all)
		return -ENOMEM;
	as.labels = kcalloc(as.nr, sizeof(*as.labels), GFP_KERNEL);
	err = as.labels ? assemble(&as, cfg, errmsg) : -ENOMEM;
	if (err)
		err = dstb_assembly_error(&as, err, errmsg);
	if (err && as.best && !cfg->rescue.dry_run)
		dstb_store_later_forks(&as);
	kfree(as.labels);
	for (i = 0; i < as.nr; i++)
		kvfree(as.all[i].super);
	kvfree(as.all);
	return err;
}

/* ---- the metadata ---- */

static int read_bitmap(struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	struct dstb_node *node = c->node;
	struct dstb_write_intent *wi = dstb_members_of(node->set)->wi;
	int err;

	if (node->disk.super_seq && dstb_node_is_up(node))
		dstb_map_io_compare(node);
	if (node->config.witness ||
	    !(dstb_node_in_sync(node) || (dstb_node_is_last_holder(node) && dstb_node_is_up(node))))
		return 0;
	if (wi->sums->on && !wi->sums->state.rescued &&
	    !(node->set->core->record.flags & DST_DISK_CLEAN))
		rcu_assign_pointer(node->sums.recent, dstb_node_read_recent(node));
	err = dstb_bitmap_load(wi, node) ?:
	      dstb_stripes_load(&wi->stripes, node, node->set->core, wi->bits, false);
	if (err)
		dstb_set_error_msg(errmsg, "can't read the bitmap of node %u: %s",
				   node->number, dstb_strerror(err));
	return err;
}

/* An extent that has lost all its data may have no holder in sync, and has nothing to compare. */
static void skip_lost_extents(struct dstb_write_intent *wi)
{
	const struct dstb_map *map = &wi->set->map;
	u32 extent, nr;

	for_each_set_bit(nr, wi->unclean, map->nr_lost ? wi->nr_regions : 0) {
		extent = dstb_region_extent(wi, nr);
		if (!(dstb_map_flags(map, extent) & DST_DISK_EXTENT_LOST) ||
		    dstb_map_written(map, extent))
			continue;
		__clear_bit(nr, wi->unclean);
		__clear_bit(nr, wi->stale);
	}
}

static int read_bitmaps(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	struct dstb_write_intent *wi = &vol->wi;
	int err;
	u32 i;

	/* A blank disk keeps version 0, so that dstb_stripes_join() merges its table (M6). */
	for (i = 0; i < vol->set.nr_data; i++)
		if (!vol->set.nodes[i]->sync.blank || dstb_node_in_sync(vol->set.nodes[i]))
			vol->set.nodes[i]->sync.stripes_version = wi->stripes.version;
	err = dstb_step_all(&vol->set, read_bitmap, false, errmsg);
	/* Writes were under way: their regions may differ between copies (R3). */
	if (!(vol->set.core->record.flags & DST_DISK_CLEAN))
		bitmap_copy(vol->path.parity ? wi->unchecked : wi->unclean, wi->bits,
			    wi->nr_regions);
	if (vol->sums.on &&
	    (vol->sums.state.rescued || !(vol->set.core->record.flags & DST_DISK_CLEAN)))
		dstb_stale_after_crash(wi);
	skip_lost_extents(wi);
	return err;
}

/* Reads the bitmaps, claims the volume, and commits the first record of the new term. */
int dstb_assemble_metadata(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
			   struct dstb_errmsg *errmsg)
{
	int err;
	u32 i;

	for (i = 0; i < vol->set.nr_nodes; i++) {
		struct dstb_node *node = vol->set.nodes[i];

		/* After a crash, a cache may hold writes of the last writer. Shards have FUA. */
		if (!(vol->set.core->record.flags & DST_DISK_CLEAN) &&
		    node->ep->disk.volatile_cache && !dstb_has_parity(&vol->set.map.geo))
			dstb_endpoint_note_cached(node->ep);
		node->sums.was_skipped = !dstb_node_is_up(node) || !dstb_node_in_sync(node);
		if (!node->disk.super_seq)
			dstb_events_post(&node->events, DSTB_ON_LOST,
					 dstb_endpoint_has_location(node->ep) ?
						 "was missing when the volume was assembled" :
						 "was not given at assembly");
	}
	err = dstb_member_init_regions(&vol->members) ?:
		dstb_moves_init(&vol->moves, &vol->members) ?:
	      read_bitmaps(vol, errmsg);
	dstb_locations_set_primary(&vol->members, cfg->host);
	err = err ?: dstb_member_first_commit(&vol->members, errmsg);
	return err ? leave_out_failed(vol, cfg, err) : 0;
}
