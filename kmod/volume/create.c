// SPDX-License-Identifier: GPL-2.0
/*
 * Creates a volume: opens and inspects its disks, and writes their first metadata.
 */
#include <linux/slab.h>

#include "net/location.h"
#include "target/export.h"
#include "volume/inspect.h"

/* Refuses a disk that is not blank (R4). */
static int check_unused(struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	struct dstb_super *super __free(kvfree) = kvzalloc(sizeof(*super), GFP_KERNEL);
	struct dstb_node *node = c->node;
	enum dstb_disk_state state;
	const char *why = NULL;
	u64 sector;
	int err;

	err = super ? dstb_super_read(node->ep, super, &state, &why) : -ENOMEM;
	if (!err && state == DSTB_DISK_VALID)
		return dstb_advise(errmsg, -EEXIST, DST_ADVICE_OTHER_VOLUME,
				   "node %u belongs to volume '%s'", node->number, super->name);
	if (!err && state == DSTB_DISK_NEWER)
		return dstb_refuse_newer(node->ep->at.path[0] ? node->ep->at.path :
								node->ep->at.export, super, errmsg);
	if (!err)
		err = dstb_super_check_blank(node->ep, &sector);
	if (err == -EEXIST)
		dstb_advise(errmsg, 0, DST_ADVICE_NOT_BLANK, "node %u is not blank (sector %llu)",
			    node->number, sector);
	else if (err)
		dstb_set_error_msg(errmsg, "node %u can't be read (%s)", node->number,
				   dstb_strerror(err));
	return err;
}

static int inspect_disks(struct dstb_node_set *set, bool overwrite, struct dstb_errmsg *errmsg)
{
	u32 block, i;

	for (i = 0; i < set->nr_nodes; i++) {
		block = set->nodes[i]->ep->disk.lim.logical_block_size;
		if (block > DSTB_MAX_BLOCK)
			return dstb_error(errmsg, -EMEDIUMTYPE,
					  "node %u has blocks of %u bytes, the maximum is %u", i,
					  block, DSTB_MAX_BLOCK);
	}
	return overwrite ? 0 : dstb_step_all(set, check_unused, false, errmsg);
}

/* Returns true if @remote is the address of @own, which is an export of this machine. */
static bool leads_to(struct net *net, const struct dstb_location *remote,
		     const struct dstb_location *own)
{
	const char *name = dstb_location_export(own);
	struct dst_disk_location at = {};

	if (remote->path[0] || !own->path[0] || !name || strcmp(name, remote->export))
		return false;
	dstb_location_from_addr(&at, &remote->addr, remote->export);
	return dstb_export_is_at(net, &at);
}

/*
 * Refuses an export of this machine that is given both as export:NAME and by its address. Its
 * second session would wait for the first, until the handshake times out.
 */
static int check_own_exports(struct net *net, const struct dstb_volume_config *cfg,
			     struct dstb_errmsg *errmsg)
{
	u32 i, k;

	for (i = 0; i < cfg->nr_nodes; i++)
		for (k = 0; k < cfg->nr_nodes; k++)
			if (leads_to(net, &cfg->nodes[i].at, &cfg->nodes[k].at))
				return dstb_error(errmsg, -EEXIST,
						  "nodes %u and %u are the same export, '%s' of this machine. Give it only once",
						  min(i, k), max(i, k), cfg->nodes[i].at.export);
	return 0;
}

static int open_to_write(struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	return dstb_endpoint_open(c->ep, c->node->set->opts.open_mode, errmsg);
}

/*
 * Reopens exports for writing. This may end the session of a writer, so it comes after the
 * inspection. A second inspection finds writes that another machine has made in between.
 */
static int own_disks(struct dstb_node_set *set, struct dstb_errmsg *errmsg)
{
	u32 i;

	for (i = 0; i < set->nr_nodes; i++)
		if (dstb_endpoint_is_inspected(set->nodes[i]->ep))
			return dstb_step_all(set, dstb_step_own, true, errmsg) ?:
			       inspect_disks(set, false, errmsg);
	return 0;
}

/* Returns -EIO if a node was lost before the recovery core was started and could be told. */
int dstb_volume_check_links(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	u32 i;

	for (i = 0; i < vol->set.nr_nodes; i++) {
		struct dstb_node *node = vol->set.nodes[i];

		if (vol->members.assembled && !node->disk.super_seq)
			continue;
		dstb_admit_instance(node);
		if (dstb_node_is_up(node) && !dstb_endpoint_is_breaking(node->ep))
			continue;
		dstb_node_link_down(node, DSTB_ON_LOST, "its connection broke");
		return dstb_error(errmsg, -EIO, "node %u failed: its connection broke",
				  node->number);
	}
	return 0;
}

/* Checks that each witness whose size is known has room for a map of this shape. */
int dstb_volume_check_witnesses(const struct dstb_node_set *set, const struct dstb_geometry *geo,
				struct dstb_errmsg *errmsg)
{
	u64 size;
	u32 i;

	for (i = set->nr_data; i < set->nr_nodes; i++) {
		size = READ_ONCE(set->nodes[i]->ep->disk.size);
		if (size && size < dstb_witness_min_size(geo))
			return dstb_error(errmsg, -ENOSPC,
					  "witness %u is too small for the extent map: it needs %llu MiB",
					  set->nodes[i]->number,
					  dstb_mib(dstb_witness_min_size(geo)));
	}
	return 0;
}

static int describe_disks(const struct dstb_node_set *set, const struct dstb_volume_config *cfg,
			  struct dstb_shape *shape, struct dstb_errmsg *errmsg)
{
	u32 block, i;

	shape->capacity = cfg->capacity;
	shape->limit = cfg->limit;
	shape->block_size = cfg->block_size ?: SECTOR_SIZE;
	for (i = 0; i < set->nr_data; i++) {
		shape->sizes[i] = set->nodes[i]->ep->disk.size;
		block = set->nodes[i]->ep->disk.lim.logical_block_size;
		if (cfg->block_size && block > cfg->block_size)
			return dstb_error(errmsg, -EMEDIUMTYPE,
					  "node %u has blocks of %u bytes, so the volume can't have smaller ones",
					  i, block);
		shape->block_size = max(shape->block_size, block);
	}
	return 0;
}

/* Asks the policy for the map. */
static int lay_out(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
		   struct dstb_errmsg *errmsg)
{
	struct dstb_shape *shape __free(kfree) = kzalloc(sizeof(*shape), GFP_KERNEL);
	struct dstb_draft *draft __free(kvfree) = dstb_volume_draft(vol, cfg);
	struct dstb_node_set *set = &vol->set;
	int err;
	u32 i;

	if (!shape || !draft)
		return -ENOMEM;
	err = describe_disks(set, cfg, shape, errmsg) ?:
	      dstb_shape_new(draft, &set->map, shape, errmsg);
	if (err)
		return err;
	for (i = 0; i < set->nr_data; i++)
		set->nodes[i]->data_sectors = shape->sizes[i];
	return dstb_volume_check_witnesses(set, &set->map.geo, errmsg) ?:
	       dstb_volume_bind(vol, cfg, draft, errmsg);
}

static void start_core(struct dstb_node_set *set)
{
	struct dstb_record *record = &set->core->record;
	u32 i;

	spin_lock_irq(&set->lock);
	record->nr = set->nr_nodes;
	for (i = set->nr_data; i < set->nr_nodes; i++)
		record->entries[i].flags = DST_DISK_NODE_WITNESS;
	dstb_core_create(set->core, set->client.instance);
	for (i = 0; i < set->nr_nodes; i++)
		dstb_member_add_to_table(set->nodes[i]);
	dstb_nodes_publish(set);
	spin_unlock_irq(&set->lock);
}

/* A new volume gets the oldest format that suffices. */
static u32 format_of(const struct dstb_volume_config *cfg)
{
	return cfg->sharing == DSTB_GUEST ? DSTB_GUEST_FORMAT : 0;
}

/* Opens the nodes of a new volume, makes its map, and starts the recovery core. */
int dstb_create_nodes(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
		      struct dstb_errmsg *errmsg)
{
	u32 i;
	int err;

	for (i = 0; i < vol->set.nr_nodes; i++) {
		struct dstb_endpoint *ep =
			dstb_endpoint_alloc(&vol->set.endpoints, &cfg->nodes[i].at, i);

		vol->set.nodes[i] = dstb_node_alloc(&vol->set, i, ep, &cfg->nodes[i].settings);
		if (!vol->set.nodes[i])
			return -ENOMEM;
	}
	err = check_own_exports(vol->set.client.net, cfg, errmsg) ?:
	      dstb_step_all(&vol->set, cfg->overwrite ? open_to_write : dstb_step_inspect, true,
			    errmsg);
	if (err)
		return err;
	dstb_machines_update(&vol->set);
	err = dstb_failover_check(vol, cfg->failover_ms, cfg->sharing, errmsg) ?:
	      dstb_check_releases(&vol->set, format_of(cfg), errmsg) ?:
	      inspect_disks(&vol->set, cfg->overwrite, errmsg) ?:
	      lay_out(vol, cfg, errmsg) ?: own_disks(&vol->set, errmsg);
	if (err)
		return err;
	start_core(&vol->set);
	return dstb_volume_check_links(vol, errmsg);
}

void dstb_super_fill_node(struct dstb_super_node *entry, const struct dstb_node *node)
{
	memset(entry, 0, sizeof(*entry));
	export_uuid(entry->uuid, &node->disk.uuid);
	entry->number = node->number;
	entry->size = node->data_sectors;
	entry->weight = node->config.weight;
	entry->zone = node->config.zone;
	entry->leaving = node->config.leaving;
}

void dstb_super_fill_params(struct dstb_super *super, const struct dstb_draft *draft)
{
	u32 i;

	strscpy_pad(super->policy, draft->policy);
	super->nr_params = draft->nr_params;
	for (i = 0; i < draft->nr_params; i++) {
		strscpy_pad(super->params[i].name, draft->params[i].name);
		super->params[i].value = draft->params[i].value;
	}
}

static void fill_super(struct dstb_volume *vol, const struct dstb_volume_config *cfg)
{
	struct dstb_super *super = vol->members.super;
	u32 i;

	export_uuid(super->volume, &vol->set.client.uuid);
	strscpy(super->name, vol->set.client.name, sizeof(super->name));
	super->failover_ms = cfg->failover_ms;
	super->next_number = vol->set.nr_nodes % DSTB_MAX_NODES;
	super->shared = cfg->sharing;
	super->guest = cfg->sharing == DSTB_GUEST;
	super->format = format_of(cfg);
	super->sums = cfg->sums;
	vol->set.client.failover_ms = cfg->failover_ms;
	dstb_super_fill_params(super, vol->set.binding.draft);
	dstb_map_io_changed(&vol->members, true);
	for (i = 0; i < vol->set.nr_nodes; i++) {
		struct dstb_node *node = vol->set.nodes[i];

		uuid_gen(&node->disk.uuid);
		dstb_super_fill_node(&super->nodes[i], node);
		vol->set.core->record.entries[i].id = dstb_disk_id(super->nodes[i].uuid);
	}
}

/* All extents are unwritten, so the copies are equal, and the bitmap is empty. */
static int begin_tracking(struct dstb_volume *vol)
{
	DECLARE_BITMAP(written, DSTB_MAX_NODES) = {};
	struct dstb_write_intent *wi = &vol->wi;
	int err;
	u32 i;

	err = dstb_member_init_regions(&vol->members) ?:
		dstb_moves_init(&vol->moves, &vol->members);
	if (err)
		return err;
	bitmap_set(written, 0, vol->set.nr_data);
	dstb_bitmap_write_many(wi, written);
	dstb_stripes_store(wi);
	for (i = 0; i < vol->set.nr_data && !err; i++)
		if (!test_bit(i, written))
			err = dstb_bitmap_write_all(wi, vol->set.nodes[i]);
	return err;
}

static int wipe(struct dstb_candidate *c, struct dstb_errmsg *errmsg)
{
	return dstb_super_wipe(c->ep);
}

/* Writes the bitmaps and superblocks. After a failure, the caller must call dstb_create_undo(). */
int dstb_create_metadata(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
			 struct dstb_errmsg *errmsg)
{
	int err = dstb_step_all(&vol->set, wipe, false, NULL);

	if (!err) {
		fill_super(vol, cfg);
		dstb_locations_set_primary(&vol->members, cfg->host);
		vol->wrote = true;
		err = begin_tracking(vol);
	}
	if (err)
		return dstb_error(errmsg, err, "can't write metadata: %s",
				  err == -ENOSPC ? "a node has no space left" : dstb_strerror(err));
	err = dstb_member_first_commit(&vol->members, errmsg);
	/* Write the second side of the map now. Until then, one bad sector could lose the map. */
	if (!err)
		dstb_store_refresh(&vol->members);
	dstb_store_drain_all(&vol->set);
	return err;
}

/* Erases the metadata after a failed creation, so that the disks can be used again. */
void dstb_create_undo(struct dstb_volume *vol)
{
	u32 i;

	for (i = 0; vol->wrote && i < vol->set.nr_nodes; i++)
		if (vol->set.nodes[i] && dstb_node_is_up(vol->set.nodes[i]))
			dstb_super_wipe(vol->set.nodes[i]->ep);
	vol->set.client.dead = true; /* prevents further commits */
}
