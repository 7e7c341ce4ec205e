// SPDX-License-Identifier: GPL-2.0
/*
 * Reads a pool of this machine.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "pool/keys.h"

#define IS_MISSING \
	"the thin pool %s is missing, or lacks a disk. See 'pvs'. If it is lost for good, and each volume has a copy in sync elsewhere, run 'dstctl pool remove' and 'dstctl pool create'"

static const char *const lv_fields[] = {
	"lv_uuid", "lv_time", "devices", "vg_uuid",
	"vg_name", "vg_missing_pv_count", "lv_when_full", "lv_name", "lv_size", "lv_tags",
	"lv_active_locally", "lv_health_status", "lv_metadata_size", "segtype", "pool_lv",
	"chunk_size", "data_percent", "metadata_percent", "thin_id", "lv_dm_path",
	"lv_check_needed", "vg_tags", "zero", "discards", "transaction_id", "origin",
	"vg_size", "vg_extent_size", "vg_free", "vg_mda_size", "vg_mda_free", NULL,
};

/* Returns the name of the LV of a copy or a snapshot. */
static const char *lv_name(const char *name)
{
	return textf("%s%s", strchr(name, '+') ? SNAPSHOT_PREFIX : LV_PREFIX, name);
}

/* Each tag "dst.KEY=VALUE" becomes a key. */
static json_t *copy_json(const json_t *row)
{
	const json_t *tags = split(json_text(row, "lv_tags"), ",");
	const char *lv = json_text(row, "lv_name"), *tag, *value;
	json_t *copy = kept(json_object());
	size_t i;

	for (i = 0; (tag = word_at(tags, i)); i++) {
		value = strchr(tag, '=');
		if (value && !strncmp(tag, "dst.", 4))
			json_object_setn_new(copy, tag + 4, (size_t)(value - tag - 4),
					     json_string(value + 1));
	}
	/* A snapshot that someone has made with LVM is no copy, whatever its tags are. */
	tag = copy_name(first_name(copy), json_text(copy, "uuid"));
	if (strcmp(lv, lv_name(tag)))
		tag = snapshot_name(copy);
	if (strcmp(lv, lv_name(tag)) && strcmp(lv, textf(REPLICA_PREFIX "%s", tag)))
		return NULL;
	json_object_set_new(copy, "name", json_string(tag));
	json_object_set_new(copy, "device",
			    json_sprintf("/dev/%s/%s", json_text(row, "vg_name"), lv));
	json_object_set_new(copy, "size", number_json(lvm_number(row, "lv_size")));
	json_object_set_new(copy, "active", json_boolean(lvm_number(row, "lv_active_locally")));
	return copy;
}

static void add_lv(struct pool *pool, json_t *row)
{
	json_t *lv = copy_json(row);

	json_array_append(pool->lvs, row);
	json_object_set_new(lv, "in_pool", json_string(pool_name(pool)));
	json_object_set(lv, "thin_id", json_object_get(row, "thin_id"));
	if (pool->repaired)
		json_object_set_new(lv, "holes", json_string("maybe"));
	if (!strncmp(json_text(row, "lv_name"), SPARE_PREFIX, strlen(SPARE_PREFIX)) ||
	    !strncmp(json_text(row, "lv_name"), ROUND_PREFIX, strlen(ROUND_PREFIX)))
		return;
	if (!strchr(json_text(lv, "name"), '+')) {
		pool->promised += is_temporary_clone(lv) ? 0 : lvm_number(row, "lv_size");
		json_array_append(pool->copies, lv);
		return;
	}
	json_object_set(lv, "transaction_id", json_object_get(row, "transaction_id"));
	if (!strncmp(json_text(row, "lv_name"), REPLICA_PREFIX, strlen(REPLICA_PREFIX))) {
		json_array_append(pool->replicas, lv);
		return;
	}
	json_object_set_new(lv, "open", json_boolean(is_block(snapshot_device(pool, lv))));
	json_array_append(pool->snapshots, lv);
}

/* A clone that was interrupted needs the same snapshot when it is repeated. */
static void mark_origins(struct pool *pool)
{
	const json_t *copy;
	size_t i;

	json_array_foreach(pool->copies, i, copy)
		if (json_is(copy, "state", "new"))
			json_object_set(json_find(pool->snapshots, "name",
						  json_text(copy, "origin")),
					"cloning", json_object_get(copy, "volume"));
}

/* Sets @pool->thin, and returns the rows of its group. Returns NULL if it has set an error. */
static json_t *read_group(struct pool *pool)
{
	json_t *rows = lvm_report(pool, "lv", join(word_list(lv_fields), ","));
	json_t *group = kept(json_array()), *row;
	size_t i;

	json_array_foreach(rows, i, row) {
		if (json_is(row, "vg_name", json_text(pool->config, "group")))
			json_array_append(group, row);
		if (is_thin_pool_of(pool, row))
			pool->thin = row;
	}
	if (!pool->thin)
		return rows ? kept(json_array()) : NULL;
	/* LVM's commands take only the name of a group. */
	json_array_foreach(group, i, row)
		if (!json_is(row, "vg_uuid", json_text(pool->thin, "vg_uuid")))
			pool->error = textf("the pool's disks have two groups named %s. See 'pvs'",
					    json_text(row, "vg_name"));
	return pool->error ? NULL : group;
}

/* Asks LVM about the pool that @pool->config names. Returns false if it has set an error. */
bool pool_read(struct pool *pool)
{
	const char *thin = json_text(pool->config, "thin");
	json_t *rows, *row;
	size_t i;

	*pool = (struct pool){ .path = pool->path, .config = pool->config };
	pool->copies = kept(json_array());
	pool->snapshots = kept(json_array());
	pool->replicas = kept(json_array());
	pool->lvs = kept(json_array());
	rows = read_group(pool);
	pool_find_repair(pool, rows);
	json_array_foreach(rows, i, row)
		if (json_is(row, "pool_lv", thin))
			add_lv(pool, row);
	mark_origins(pool);
	/* The file has the id while a disk is dead. */
	if (pool->thin)
		json_object_set_new(pool->config, "id", json_string(pool_id(pool->thin)));
	if (lvm_number(pool->thin, "vg_missing_pv_count") && pool_owns_group(pool) &&
	    !json_is(pool->thin, "lv_health_status", "partial"))
		pool->error = textf("the pool %s lacks a disk that has none of its data. %s",
				    pool_name(pool),
				    "Attach it again, or run 'dstctl pool remove DISK'");
	else if (rows && (!pool->thin || lvm_number(pool->thin, "vg_missing_pv_count")))
		pool->error = textf(IS_MISSING, pool_name(pool));
	if (!pool->error)
		pool_read_disks(pool);
	return !pool->error;
}

/* DST relies on the pool to zero new chunks. Otherwise they could show another volume's data. */
int pool_require_zeroing(const struct pool *pool)
{
	if (!json_is(pool->thin, "zero", "0"))
		return 0;
	warn("warning: the thin pool %s did not zero its new chunks. It does from now on",
	     pool_name(pool));
	return lvm(pool, WORDS("lvchange", "--zero", "y", pool_name(pool)));
}

static int held_lock = -1;

/* Keeps other commands from changing any pool, until pool_unlock() or the end of dstctl. */
int pool_lock(void)
{
	held_lock = lock_file("pool", true);
	if (held_lock >= 0)
		return 0;
	return refuse("can't lock the pool: %s", strerror(errno));
}

void pool_unlock(void)
{
	close(held_lock);
	held_lock = -1;
}

/* Returns GROUP/LV for the name of a copy or a snapshot. */
const char *pool_lv(const struct pool *pool, const char *copy)
{
	return textf("%s/%s", json_text(pool->config, "group"), lv_name(copy));
}

static json_t *share_json(const json_t *row, const char *percent, const char *size)
{
	return number_json((uint64_t)(strtod(json_text(row, percent), NULL) / 100 *
				      (double)lvm_number(row, size)));
}

/* LVM knows the fill only while the pool is active. */
static void add_fill(json_t *json, const json_t *thin)
{
	bool active = *json_text(thin, "data_percent") &&
		      !json_is(thin, "lv_health_status", "failed");

	json_object_set_new(json, "active", json_boolean(active));
	json_object_set_new(json, "metadata_size",
			    number_json(lvm_number(thin, "lv_metadata_size")));
	if (!active)
		return;
	json_object_set_new(json, "used", share_json(thin, "data_percent", "lv_size"));
	json_object_set_new(json, "metadata_used",
			    share_json(thin, "metadata_percent", "lv_metadata_size"));
	json_object_set_new(json, "data_percent", number_json(lvm_number(thin, "data_percent")));
	json_object_set_new(json, "metadata_percent",
			    number_json(lvm_number(thin, "metadata_percent")));
	json_object_set_new(json, "needs_check",
			    json_boolean(json_is(thin, "lv_check_needed", "1")));
}

/* Returns the keys of the pool and of the host's copies whose files are missing or unusable. */
json_t *pool_missing_keys(const struct pool *pool)
{
	json_t *missing = kept(json_array());
	const json_t *user = pool->config;
	char why[MESSAGE_SIZE];
	struct dstb_key key;
	const char *name;
	size_t i;

	for (i = 0; user; user = json_array_get(pool->copies, i++)) {
		name = json_text(user, "key");
		if ((!i || json_is(user, "owner", HOST_OWNER)) && !has_word(missing, name) &&
		    is_key_name(name) && !read_key(KEY_FOLDER, name, &key, why, sizeof(why)))
			json_array_extend(missing, WORDS(name));
	}
	return missing;
}

/* Describes a pool that has no error. Sizes are in bytes. */
json_t *pool_json(const struct pool *pool)
{
	uint64_t size = lvm_number(pool->thin, "lv_size") + pool->unallocated;
	json_t *json = kept(json_copy(pool->config));

	json_object_set_new(json, "name", json_string(pool_name(pool)));
	if (strcmp(default_class(kept(load_json(POOL_FILE))), json_text(json, "class")))
		json_object_set_new(json, "by_class_only", json_true());
	json_object_set_new(json, "size", number_json(size));
	json_object_set_new(json, "block_size", number_json(thin_block_size(pool)));
	json_object_set_new(json, "tls", json_boolean(json_flag(pool->config, "tls")));
	json_object_set_new(json, "cleartext", json_boolean(json_flag(pool->config, "cleartext")));
	json_object_set(json, "missing_keys", pool_missing_keys(pool));
	json_object_set_new(json, "unallocated", number_json(pool->unallocated));
	json_object_set(json, "leaving_disk", json_object_get(pool->leaving, "pv_name"));
	add_fill(json, pool->thin);
	add_account(pool, json);
	json_object_set(json, "fault", json_object_get(pool->thin, "lv_health_status"));
	return json;
}

static bool is_in_group(const char *path, const char *file)
{
	json_t *config = load_json(file);
	const char *dash = strrchr(path, '-');
	char start[PATH_MAX];
	bool is_replica = strstr(path, "/" REPLICA_PREFIX);

	snprintf(start, sizeof(start), "/dev/%s/%s", json_text(config, "group"),
		 is_replica ? REPLICA_PREFIX : LV_PREFIX);
	json_decref(config);
	if (is_replica)
		return !strncmp(path, start, strlen(start));
	return !strncmp(path, start, strlen(start)) && dash >= path + strlen(start) &&
	       strlen(dash + 1) == 8 && strspn(dash + 1, "0123456789abcdef") == 8;
}

/* Such a volume lasts for some seconds, and is neither saved nor watched. */
bool is_fill_volume(const struct dst_volume_info *info)
{
	return info->raw && !strncmp(info->name, FILL_VOLUME, strlen(FILL_VOLUME));
}

/* Returns true for the path of a copy or a replica. This runs no LVM, and keeps no memory. */
bool is_pool_device(const char *path)
{
	json_t *files = pool_paths();
	bool found = false;
	size_t i;

	for (i = 0; !found && word_at(files, i); i++)
		found = is_in_group(path, word_at(files, i));
	json_decref(files);
	return found;
}

static int is_pool_export(const struct dst_export_info *info, void *arg)
{
	(void)arg;
	return is_pool_device(info->device);
}

static int is_pool_node(const struct dst_node_info *info, void *dst)
{
	return !strncmp(info->where, "export:", 7) &&
	       dst_export__for_each(dst, info->where + 7, is_pool_export, NULL) > 0;
}

/* Returns true if a volume that runs here has a copy in the pool of this machine. */
bool is_pooled(const struct context *ctx, const char *volume)
{
	return path_exists(POOL_FILE) &&
	       dst_node__for_each(ctx->dst, volume, is_pool_node, ctx->dst) > 0;
}

/* With failover, each synchronous copy attaches. Otherwise the last primary starts the volume. */
bool runs_here(const struct dstb_super *super)
{
	if (super->failover_ms)
		return !dstb_record_is_witness(&super->label.record, super->index) &&
		       !disk_is_async(super);
	return super->primary_node == dstb_disk_id(super->node);
}

static bool probe_runs_here(const char *path, void *reply)
{
	static struct dstb_super super;

	(void)reply;
	return disk_read_super(path, &super) == DSTB_DISK_VALID && runs_here(&super);
}

static int starts_volume(const struct dst_export_info *info, void *uuid)
{
	char reply = 0;

	return is_pool_address(info->name, uuid) && is_pool_device(info->device) &&
	       probe_with_timeout(info->device, probe_runs_here, &reply, sizeof(reply));
}

/* Returns true if the next boot starts or attaches the volume with this uuid from the pool. */
bool pool_starts(const struct context *ctx, const char *uuid)
{
	return path_exists(POOL_FILE) &&
	       dst_export__for_each(ctx->dst, NULL, starts_volume, (void *)uuid) > 0;
}

/* Returns a node from the status of a volume that is in a pool, if possible a remote one. */
const json_t *pool_node_of(const json_t *volume)
{
	const json_t *found = NULL, *node;
	size_t i;

	for_each_node(volume, i, node)
		if (is_pool_address(json_text(node, "where"), json_text(volume, "uuid")) &&
		    !strstr(json_text(found, "where"), "://"))
			found = node;
	return found;
}

/* Returns the name with which a volume was created. Its LVs and exports keep that name. */
const char *first_name(const json_t *tags)
{
	return json_text(tags, *json_text(tags, "first_name") ? "first_name" : "volume");
}

/*
 * Returns the name of a volume's copy, and of its export. It differs from that of an earlier volume
 * with the same name. LVM reserves many words that begin with '_'.
 */
const char *copy_name(const char *volume, const char *uuid)
{
	return textf("%s-%.8s", join(split(volume, "_"), "-"), uuid);
}

/* Returns the address at which other machines reach a copy. @config: that of its pool. */
const char *copy_address(const json_t *config, const char *copy, const char *key)
{
	return textf("%s/%s?key=%s", json_text(config, "listen"), copy, key);
}

/* Returns the name of a snapshot in the pool. The user's name for it is only a tag. */
const char *snapshot_name(const json_t *tags)
{
	return textf("%s+%s", copy_name(first_name(tags), json_text(tags, "uuid")),
		     json_text(tags, "id"));
}

/* Returns the device that shows the volume in a snapshot while that is open. */
const char *snapshot_device(const struct pool *pool, const json_t *snapshot)
{
	return textf("/dev/mapper/" SNAPSHOT_PREFIX "%s@%s.%s", first_name(snapshot),
		     json_text(snapshot, "id"), json_text(pool->config, "group"));
}

/* Returns LVM's options that give @tags to @copy, which is NULL if it is new. */
json_t *tag_options(const json_t *copy, json_t *tags)
{
	json_t *options = kept(json_array()), *value;
	const char *key, *old, *new;

	json_object_foreach(tags, key, value) {
		old = json_text(copy, key);
		new = json_text(tags, key);
		if (!strcmp(old, new))
			continue;
		if (*old)
			json_array_extend(options, WORDS("--deltag", textf("dst.%s=%s", key, old)));
		json_array_extend(options, WORDS("--addtag", textf("dst.%s=%s", key, new)));
	}
	return options;
}

/* Changes some tags of a copy or a snapshot, all at once. */
int set_tags(const struct pool *pool, const json_t *copy, json_t *tags)
{
	json_t *command = WORDS("lvchange", pool_lv(pool, json_text(copy, "name")));

	json_array_extend(command, tag_options(copy, tags));
	return json_array_size(command) > 2 ? lvm(pool, command) : 0;
}

/* Returns the message about a copy in the state "deleting". */
const char *half_deleted_text(const json_t *copy)
{
	const char *volume = json_text(copy, "volume");

	return textf("volume %s is half deleted. 'dstctl volume delete %s' DESTROYS it. %s %s %s",
		     volume, volume, "To keep it, run 'dstctl copy set", json_text(copy, "name"),
		     "--tag state=ready' and 'dstctl config restore' on each of its machines");
}
