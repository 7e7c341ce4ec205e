// SPDX-License-Identifier: GPL-2.0
/*
 * Starts one saved policy, export or volume. config_restore.c decides when.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/config/config.h"
#include "pool/pool.h"

/* Keeps the library's error message. */
static int failed(const struct context *ctx, struct saved *item)
{
	free(item->why);
	item->why = strdup(error_text(ctx));
	return -1;
}

static uint32_t number(const json_t *json, const char *key)
{
	return (uint32_t)json_integer_value(json_object_get(json, key));
}

/* Returns "" for an element that is not a string. The library refuses this address. */
static const char *text_at(const json_t *array, size_t i)
{
	const char *text = json_string_value(json_array_get(array, i));

	return text ? text : "";
}

/* ---- policies, exports ---- */

static int one_policy(const struct dst_policy_info *info, void *arg)
{
	(void)info;
	(void)arg;
	return 0;
}

int start_policy(const struct context *ctx, struct saved *item)
{
	if (!dst_policy__for_each(ctx->dst, item->name, one_policy, NULL) ||
	    !dst_policy__load(ctx->dst, item->name, NULL))
		return 0;
	return failed(ctx, item);
}

/* Returns 1 if the export has another device, or lets in other peers. */
static int one_export(const struct dst_export_info *info, void *arg)
{
	const json_t *allow = json_object_get(arg, "allow");
	const char *device = json_text(arg, "device");
	size_t i;

	if (info->tls != json_flag(arg, "tls") || info->nr_allow != json_array_size(allow) ||
	    info->cleartext != json_flag(arg, "cleartext"))
		return 1;
	for (i = 0; i < info->nr_allow; i++)
		if (strcmp(info->allow[i], text_at(allow, i)))
			return 1;
	return strcmp(info->device, device) && !same_device(info->device, device);
}

int start_export(const struct context *ctx, struct saved *item)
{
	const json_t *listen = json_object_get(item->json, "listen");
	const json_t *allow = json_object_get(item->json, "allow");
	struct dst_export_spec *spec;
	size_t i;
	int err;

	DST_OPTS(dst_export_opts, opts, .read_only = json_flag(item->json, "read_only"),
		 .shared = json_flag(item->json, "shared"), .tls = json_flag(item->json, "tls"),
		 .cleartext = json_flag(item->json, "cleartext"),
		 .max_sessions = number(item->json, "max_sessions"));
	err = dst_export__for_each(ctx->dst, item->name, one_export, (void *)item->json);
	if (!err)
		return 0;
	if (dst_export_spec__new(ctx->dst, item->name, json_text(item->json, "device"), &opts,
				 &spec))
		return failed(ctx, item);
	for (i = 0, err = 0; !err && i < json_array_size(listen); i++)
		err = dst_export_spec__add_listen(spec, text_at(listen, i));
	for (i = 0; !err && i < json_array_size(allow); i++)
		err = dst_export_spec__allow(spec, text_at(allow, i));
	if (!err)
		err = dst_export__add(ctx->dst, spec);
	dst_export_spec__free(spec);
	return err ? failed(ctx, item) : 0;
}

/* ---- volumes ---- */

static int one_volume(const struct dst_volume_info *info, void *arg)
{
	return memcmp(info->uuid, arg, 16) ? 1 : 0;
}

/**
 * struct place - a saved path that the scan did not find to be a node
 * @volume:	uuid of the volume
 * @may_be:	the disk may be a node of the volume
 */
struct place {
	uint8_t volume[16];
	bool may_be;
};

/*
 * A blank disk may have replaced the node. A disk with a superblock of the volume may be a node
 * too: the scan leaves it out if it seems to be part of another node.
 *
 * Other disks are not opened exclusively, because the assembly of their volume could fail then.
 */
static bool probe_place(const char *where, void *arg)
{
	struct dstb_super *super = malloc(sizeof(*super));
	struct place *place = arg;
	char *holds = NULL;
	bool is_node;

	switch (super ? disk_read_super(where, super) : DSTB_DISK_FOREIGN) {
	case DSTB_DISK_BLANK:
		holds = disk_describe(where, &is_node);
		place->may_be = !holds;
		break;
	case DSTB_DISK_VALID:
	case DSTB_DISK_NEWER:
		place->may_be = !memcmp(super->volume, place->volume, sizeof(place->volume));
		break;
	default:
		break;
	}
	free(holds);
	free(super);
	return place->may_be && !disk_is_busy(where);
}

/*
 * Returns true if the saved path may be a node. If the path does not exist, the disk may appear
 * later. If something else has the path now, it is not a node.
 */
static bool may_be_node(const char *where, const char *volume)
{
	struct place place = { .may_be = false };

	if (!path_exists(where))
		return true;
	return is_block(where) && parse_uuid(volume, place.volume) &&
	       probe_with_timeout(where, probe_place, &place, sizeof(place)) && place.may_be;
}

static bool is_found(const struct scan *scan, const char *where)
{
	size_t i;

	for (i = 0; i < scan->nr; i++)
		if (same_device(scan->found[i].path, where))
			return true;
	return false;
}

static const char *saved_place(const json_t *nodes, size_t i)
{
	return json_text(json_array_get(nodes, i), "where");
}

static bool is_foreign_node(const json_t *node, const struct dstb_super *super)
{
	uint8_t uuid[16] = { 0 };

	return parse_uuid(json_text(node, "uuid"), uuid) && !has_node(super, uuid);
}

/*
 * Returns true if the node was removed from the volume after the save. The newest superblock lists
 * neither removed nodes nor replaced ones. If some may have been replaced, this returns false.
 */
static bool was_removed(const json_t *nodes, size_t index, const struct scan *scan)
{
	size_t nr = json_array_size(nodes), foreign = 0, i;
	const struct dstb_super *super;

	if (!scan->nr)
		return false;
	super = newest_super(scan);
	for (i = 0; i < nr; i++)
		foreign += is_foreign_node(json_array_get(nodes, i), super);
	return foreign + super->label.record.nr == nr &&
	       is_foreign_node(json_array_get(nodes, index), super);
}

/*
 * Returns how many nodes have no known place: the scan did not find them, and they have no saved
 * address.
 */
static size_t missing_of(const json_t *nodes, const struct scan *scan)
{
	size_t nr = json_array_size(nodes), have = scan->nr, i;

	for (i = 0; i < json_array_size(nodes); i++)
		have += *saved_place(nodes, i) && !is_device_path(saved_place(nodes, i)) &&
			!was_removed(nodes, i, scan);
	/* Some nodes may have been removed after the save. */
	if (scan->nr && newest_super(scan)->label.record.nr < nr)
		nr = newest_super(scan)->label.record.nr;
	return nr > have ? nr - have : 0;
}

/*
 * Adds the nodes that the scan found, whatever their paths are now. Then adds the remote nodes, and
 * the saved paths of missing nodes, in the saved order. DST identifies nodes that can't be reached
 * by this order, and the others by their superblocks.
 */
static int find_nodes(const struct saved *item, const struct inventory *inventory,
		      const struct scan *scan, struct dst_volume_spec *spec)
{
	const json_t *nodes = json_object_get(item->json, "nodes");
	size_t i, missing = missing_of(nodes, scan);
	const char *where;
	int err = 0;

	DST_OPTS(dst_node_opts, opts, .may_be_absent = true);
	for (i = 0; !err && i < scan->nr; i++)
		err = dst_volume_spec__add_node(spec, scan->found[i].path, NULL);
	for (i = 0; !err && i < json_array_size(nodes); i++) {
		where = saved_place(nodes, i);
		if (!*where || was_removed(nodes, i, scan))
			continue;
		if (is_device_path(where)) {
			if (!missing || is_found(scan, where) ||
			    inventory_timed_out(inventory, where) ||
			    !may_be_node(where, json_text(item->json, "uuid")))
				continue;
			missing--;
		}
		err = dst_volume_spec__add_node(spec, where, &opts);
		/* The host's name can't be looked up. The superblocks have its last address. */
		if ((err == -ENOENT || err == -EHOSTUNREACH) && !is_device_path(where))
			err = 0;
	}
	return err;
}

/* Returns true if the node was saved with an address or as export:NAME, not with a path. */
static bool is_elsewhere(const json_t *nodes, const uint8_t node[16])
{
	const char *where;
	char uuid[37];
	size_t i;

	uuid_text(node, uuid);
	for (i = 0; i < json_array_size(nodes); i++) {
		where = saved_place(nodes, i);
		if (!strcmp(json_text(json_array_get(nodes, i), "uuid"), uuid))
			return *where && !is_device_path(where);
	}
	return false;
}

/*
 * Leaves out each disk with the superblock of a node that the volume uses through an export. Such a
 * disk is a copy of the node, for example a snapshot.
 */
static void drop_copies(const json_t *nodes, struct scan *scan)
{
	size_t i, nr = 0;

	for (i = 0; i < scan->nr; i++) {
		if (!is_elsewhere(nodes, scan->found[i].super->node)) {
			scan->found[nr++] = scan->found[i];
			continue;
		}
		/* The export itself may have taken the disk after the inventory. */
		if (!disk_is_busy(scan->found[i].path))
			warn("warning: %s is left out: it is a copy of another node",
			     scan->found[i].path);
		free(scan->found[i].path);
		free(scan->found[i].super);
	}
	scan->nr = nr;
}

static int advise_manual_start(const struct context *ctx, struct saved *item, const char *verb)
{
	free(item->why);
	if (asprintf(&item->why, "%s. To use it here, run 'dstctl volume %s %s'. %s. %s",
		     error_text(ctx), verb, item->name,
		     "Never do that on a clone: see 'Cloned machines' in 'man dstctl'",
		     "To leave the volume to another machine, run 'dstctl config save'") < 0)
		item->why = NULL;
	return -1;
}

/* Adds advice to the error, because a retry does not help if the nodes are dead. */
static int advise_recover(const struct context *ctx, struct saved *item)
{
	free(item->why);
	if (asprintf(&item->why, "%s. If nodes are lost for good, 'dstctl volume recover %s' %s",
		     error_text(ctx), item->name,
		     "says what a start without them costs") < 0)
		item->why = NULL;
	return -1;
}

/* Finds the disks of this machine that belong to the volume. */
static int find_disks(const struct saved *item, const struct inventory *inventory,
		      struct scan *scan)
{
	const char *uuid = json_text(item->json, "uuid");
	int status = inventory_pick(inventory, uuid, scan);

	if (status)
		return status;
	drop_copies(json_object_get(item->json, "nodes"), scan);
	return scan_sort(uuid, scan);
}

static int assemble(const struct context *ctx, struct saved *item,
		    const struct inventory *inventory, const struct dst_volume_opts *opts)
{
	DST_OPTS(dst_volume_assemble_opts, how, .unattended = true);
	struct dst_volume_spec *spec;
	struct scan scan;
	int err;

	if (find_disks(item, inventory, &scan)) {
		/* find_disks() has printed the error. */
		scan_free(&scan);
		return -1;
	}
	err = dst_volume_spec__new(ctx->dst, item->name, NULL, opts, &spec);
	if (!err) {
		err = find_nodes(item, inventory, &scan, spec);
		if (!err)
			err = dst_volume__assemble(ctx->dst, spec, &how);
		how.force_quorum = err == -EAGAIN && are_current_half(item->name, &scan) &&
				   !forget_current_disks(item->name);
		if (how.force_quorum)
			err = dst_volume__assemble(ctx->dst, spec, &how);
		dst_volume_spec__free(spec);
	}
	scan_free(&scan);
	if (!err && how.force_quorum)
		warn("warning: volume %s has started with half of its disks", item->name);
	if (!err)
		note_current_disks(ctx, item->name);
	if (err == -EREMCHG)
		return advise_manual_start(ctx, item, "assemble");
	if (err == -EAGAIN || err == -ENODATA)
		return advise_recover(ctx, item);
	return err ? failed(ctx, item) : 0;
}

static int create_raw(const struct context *ctx, struct saved *item, struct dst_volume_opts *opts)
{
	struct dst_volume_spec *spec;
	int err;

	opts->raw = true;
	opts->read_only = json_flag(item->json, "read_only");
	opts->shared = json_flag(item->json, "shared") && !opts->read_only;
	if (dst_volume_spec__new(ctx->dst, item->name, NULL, opts, &spec))
		return failed(ctx, item);
	err = dst_volume_spec__add_node(spec, saved_place(json_object_get(item->json, "nodes"), 0),
					NULL);
	if (!err)
		err = dst_volume__create(ctx->dst, spec);
	dst_volume_spec__free(spec);
	return err ? failed(ctx, item) : 0;
}

/*
 * One node is enough, so a host that can't be looked up is left out. A disk of this machine may
 * have become a node after the save.
 */
static int attach(const struct context *ctx, struct saved *item, const struct dst_volume_opts *opts)
{
	DST_OPTS(dst_volume_attach_opts, how, .unattended = true);
	const json_t *nodes = json_object_get(item->json, "nodes");
	struct dst_volume_spec *spec;
	const json_t *export;
	const char *where;
	size_t i;
	int err;

	if (dst_volume_spec__new(ctx->dst, item->name, NULL, opts, &spec))
		return failed(ctx, item);
	json_array_foreach(item->spare_exports, i, export) {
		where = textf("export:%s", json_text(export, "name"));
		if ((!is_pool_device(json_text(export, "device")) ||
		     is_pool_address(where, json_text(item->json, "uuid"))) &&
		    is_original_node(export, item->name))
			dst_volume_spec__add_node(spec, where, NULL);
	}
	for (i = 0; i < json_array_size(nodes); i++) {
		DST_OPTS(dst_node_opts, saved,
			 .trusted = !json_flag(json_array_get(nodes, i), "witness"));

		if (*saved_place(nodes, i) && !is_device_path(saved_place(nodes, i)))
			dst_volume_spec__add_node(spec, saved_place(nodes, i), &saved);
	}
	err = dst_volume__attach(ctx->dst, spec, &how);
	dst_volume_spec__free(spec);
	if (err == -EREMCHG)
		return advise_manual_start(ctx, item, "attach");
	return err ? failed(ctx, item) : 0;
}

bool volume_runs(const struct context *ctx, const struct saved *item)
{
	uint8_t uuid[16] = { 0 };

	return parse_uuid(json_text(item->json, "uuid"), uuid) &&
	       !dst_volume__for_each(ctx->dst, item->name, one_volume, uuid);
}

/*
 * Returns true if the volume need not wait for the rest of the inventory: each local node has
 * answered at its saved path. A disk at another path may be a copy of a node that is slow to
 * answer.
 */
bool disks_are_in_place(const struct saved *item, const struct inventory *inventory)
{
	const json_t *nodes = json_object_get(item->json, "nodes");
	uint8_t uuid[16] = { 0 };
	size_t i;

	for (i = 0; i < json_array_size(nodes); i++)
		if (is_device_path(saved_place(nodes, i)) &&
		    (!parse_uuid(json_text(json_array_get(nodes, i), "uuid"), uuid) ||
		     !inventory_has_node(inventory, uuid, saved_place(nodes, i))))
			return false;
	return true;
}

/* Some errors are printed at once. Then @item->why is not set. */
int start_volume(const struct context *ctx, struct saved *item, const struct inventory *inventory)
{
	uint8_t uuid[16] = { 0 };

	DST_OPTS(dst_volume_opts, opts, .uuid = uuid,
		 .connections = number(item->json, "connections"));
	if (!parse_uuid(json_text(item->json, "uuid"), uuid)) {
		free(item->why);
		item->why = strdup("its uuid is invalid");
		return -1;
	}
	if (json_flag(item->json, "raw")) {
		opts.no_wait = json_flag(item->json, "no_wait");
		opts.data_digest = json_flag(item->json, "data_digest");
		opts.scan_contents = json_flag(item->json, "scan_contents");
		opts.io_timeout_ms = number(item->json, "io_timeout_ms");
		return create_raw(ctx, item, &opts);
	}
	opts.prefer = json_flag(item->json, "prefer");
	opts.client = json_flag(item->json, "client");
	opts.key = *json_text(item->json, "key") ? json_text(item->json, "key") : NULL;
	return json_flag(item->json, "attached") ? attach(ctx, item, &opts) :
						   assemble(ctx, item, inventory, &opts);
}
