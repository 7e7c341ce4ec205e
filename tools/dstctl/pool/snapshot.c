// SPDX-License-Identifier: GPL-2.0
/*
 * Takes, checks, shows, clones and removes one snapshot in the pool of this machine. Each step can
 * be repeated.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "pool/snapshot.h"

static const char *lv_of(const struct pool *pool, const json_t *snapshot)
{
	return pool_lv(pool, json_text(snapshot, "name"));
}

int snapshot_activate(const struct pool *pool, const json_t *snapshot)
{
	return check_no_holes(snapshot) ||
	       lvm(pool, WORDS("lvchange", "-ay", "-K", lv_of(pool, snapshot)));
}

static int deactivate(const struct pool *pool, const json_t *snapshot)
{
	return lvm(pool, WORDS("lvchange", "-an", lv_of(pool, snapshot)));
}

/* Undoes snapshot_activate(), unless somebody else reads the snapshot. That may be NULL. */
void snapshot_release(const struct pool *pool, const json_t *snapshot)
{
	struct program program;

	if (snapshot && !json_flag(snapshot, "open"))
		lvm_run(pool, WORDS("lvchange", "-an", lv_of(pool, snapshot)), &program);
}

int check_snapshot_name(const char *name)
{
	if (!strchr("-.", *name) && dstb_name_len(name, SNAPSHOT_NAME_MAX + 1))
		return 0;
	return refuse("'%s' is not a name for a snapshot. Use up to %d %s", name, SNAPSHOT_NAME_MAX,
		      "letters and digits, with '_', '.' or '-' inside");
}

const char *new_snapshot_id(void)
{
	return textf("%08x", arc4random());
}

/* Gives @tags the id and the time of a new snapshot, unless it has them. Returns its name. */
static const char *name_snapshot(json_t *tags)
{
	json_object_update_missing_new(tags, json_pack("{s:s, s:s}", "id", new_snapshot_id(),
						       "time", textf("%jd", (intmax_t)time(NULL))));
	json_object_set_new(tags, "state", json_string("new"));
	return snapshot_name(tags);
}

/* Returns the latest ready automatic snapshot, or NULL. Needs no lock, and keeps no memory. */
const json_t *auto_snapshot_of(const json_t *snapshots, const json_t *copy)
{
	const json_t *latest = NULL, *snapshot;
	size_t i;

	json_array_foreach(snapshots, i, snapshot)
		if (is_auto(snapshot, copy) && json_is(snapshot, "state", "ready") &&
		    lvm_number(snapshot, "time") >= lvm_number(latest, "time"))
			latest = snapshot;
	return latest;
}

/* Checks the room for a snapshot. With parity, its @tags then suspend the overcommit. */
static int reserve_room(const struct pool *pool, const json_t *copy, json_t *tags)
{
	const json_t *json = pool_json(pool);
	static struct dstb_super super;
	bool parity = disk_read_super(json_text(copy, "device"), &super) == DSTB_DISK_VALID &&
		      dstb_has_parity(&super.geo);

	if (parity)
		json_object_set_new(tags, "data_shards", json_sprintf("%u", super.geo.data));
	if (!is_auto(tags, copy))
		return check_snapshot_room(json, "this machine",
					   json_number(copy, "snapshot_needs"), parity);
	if (json_number(copy, "reserved"))
		return check_counter(json, "this machine");
	return check_snapshot_room(json, "this machine", json_number(copy, "size"), false);
}

/* Returns the tags that a snapshot gets from its copy. Needs no lock. */
json_t *inherited_tags(const json_t *copy)
{
	const json_t *inherited = split("volume first_name uuid owner", " ");
	json_t *tags = kept(json_pack("{s:O*, s:O*}", "family", json_object_get(copy, "family"),
				      CLASS_TAG, json_object_get(copy, CLASS_TAG)));
	const char *key;
	size_t i;

	for (i = 0; (key = word_at(inherited, i)); i++)
		json_object_set(tags, key, json_object_get(copy, key));
	return tags;
}

/**
 * snapshot_take() - take a snapshot of a copy, in the state "new"
 * @pool:	need not be locked, so that a quiesced volume waits for no other command. If it has
 *		only its configuration, the caller has checked the room
 * @copy:	the copy
 * @tags:	"snapshot" with the user's name for it, and any others. Gets those that it lacks
 *
 * Return: its name in the pool, or NULL after an error. pool_read() then finds it.
 */
const char *snapshot_take(const struct pool *pool, const json_t *copy, json_t *tags)
{
	const char *name;
	json_t *command;

	json_object_update_missing(tags, inherited_tags(copy));
	name = name_snapshot(tags);
	if (json_find(pool->snapshots, "name", name))
		return name;
	if (check_no_holes(copy))
		return NULL;
	if (pool->thin && reserve_room(pool, copy, tags))
		return NULL;
	if (is_auto(tags, copy) && auto_snapshot_of(pool->snapshots, copy) &&
	    lvm_number(spare_of(pool, copy), "lv_size") == json_number(copy, "size"))
		return spare_fill(pool, copy, tags) ? NULL : name;
	if (is_auto(tags, copy) && spare_remove(pool, copy))
		return NULL;
	/* LVM's backup in /etc can wait until the snapshot is accepted. */
	command = WORDS("lvcreate", "--snapshot", "-pr", "-ky", "--autobackup", "n", "--name",
			pool_lv(pool, name), lv_of(pool, copy));
	json_array_extend(command, tag_options(NULL, tags));
	return lvm(pool, command) ? NULL : name;
}

static int refuse_snapshot(const json_t *snapshot, const char *why)
{
	return refuse_with(ESTALE, "snapshot %s@%s can't be used: %s",
			   json_text(snapshot, "volume"), json_text(snapshot, "snapshot"), why);
}

static int read_active(const json_t *snapshot, struct image *image)
{
	const char *why = image_read(image, json_text(snapshot, "device"));

	return why ? refuse_snapshot(snapshot, why) : 0;
}

/* Reads the metadata of a snapshot. The caller calls image_free() in any case. */
int snapshot_read(const struct pool *pool, const json_t *snapshot, struct image *image)
{
	int status;

	if (json_flag(snapshot, "open") && json_flag(snapshot, "active"))
		return read_active(snapshot, image);
	status = snapshot_activate(pool, snapshot) || read_active(snapshot, image);
	return deactivate(pool, snapshot) || status;
}

/* Adds the tags of a ready snapshot to @tags. Returns NULL, or why it is not consistent. */
static const char *add_ready_tags(const json_t *snapshot, const struct dstb_super *super,
				  bool whole, json_t *tags)
{
	uintmax_t generation = super->label.record.gen.index;
	char timeline[TIMELINE_SIZE];

	json_object_set_new(tags, "timeline", json_string(timeline_text(super, timeline)));
	json_object_set_new(tags, "copies", json_sprintf("%u", super->geo.copies));
	json_object_set_new(tags, "min_copies", json_sprintf("%u", super->geo.min_copies));
	if (dstb_has_parity(&super->geo))
		json_object_set_new(tags, "data_shards", json_sprintf("%u", super->geo.data));
	json_object_set_new(tags, "state", json_string("ready"));
	json_object_set_new(tags, "generation", json_sprintf("%ju", generation));
	json_object_set_new(tags, "node", json_sprintf("%u", dstb_super_number(super)));
	json_object_set_new(tags, "volume_size",
			    json_sprintf("%ju", (uintmax_t)super->geo.capacity << 9));
	json_object_set_new(tags, "data_offset",
			    json_sprintf("%ju", (uintmax_t)super->geo.data_offset << 9));
	if ((!whole || dstb_has_parity(&super->geo)) && strcmp(disk_state(super), "quiesced"))
		return "the volume was not quiesced, or this copy was not in sync";
	if (*json_text(snapshot, "generation") && lvm_number(snapshot, "generation") != generation)
		return "it is from another point in time";
	return disk_why_inconsistent(super);
}

/* Returns NULL, or what is wrong. Only a snapshot that says so may be a part of its volume. */
static const char *read_new(const json_t *snapshot, struct image *image)
{
	const char *path = json_text(snapshot, "device");

	if (lvm_number(snapshot, "parts") ||
	    (disk_read_super(path, &image->super) == DSTB_DISK_VALID &&
	     dstb_has_parity(&image->super.geo)))
		return image_load(image, path);
	return image_read(image, path);
}

/* Writes and other commands may have come between the first check of the room and the snapshot. */
static int confirm_room(const struct pool *pool, const json_t *snapshot, json_t *tags)
{
	json_t *entry = json_find(pool->snapshots, "name", json_text(snapshot, "name"));
	const json_t *json;

	/* Count as if it had this tag already. */
	json_object_set(entry, "mapped", json_object_get(tags, "mapped"));
	json = pool_json(pool);
	json_object_update(tags, count_tag(pool));
	json_object_del(entry, "mapped");
	if (*json_text(snapshot, "auto") ||
	    !check_pinning(json, "this machine", 0, lvm_number(tags, "data_shards")))
		return provide_room(pool, json, 0);
	lvm(pool, WORDS("lvremove", "--yes", lv_of(pool, snapshot)));
	return EXIT_REFUSED;
}

/* Makes a snapshot ready if its own superblock says that it is quiesced, or at least @whole. */
int snapshot_accept(const struct pool *pool, const json_t *snapshot, bool whole)
{
	json_t *tags = kept(json_object());
	static struct image image;
	const char *why;

	if (json_is(snapshot, "state", "ready"))
		return 0;
	if (snapshot_activate(pool, snapshot))
		return EXIT_REFUSED;
	why = read_new(snapshot, &image);
	why = why ?: add_ready_tags(snapshot, &image.super, whole, tags);
	image_free(&image);
	json_object_set_new(tags, "mapped", json_sprintf("%ju", (uintmax_t)thin_mapped(snapshot)));
	if (deactivate(pool, snapshot))
		return EXIT_REFUSED;
	if (why)
		return refuse_snapshot(snapshot, why);
	if (confirm_room(pool, snapshot, tags))
		return EXIT_REFUSED;
	return set_tags(pool, snapshot, tags);
}

static int dmsetup(const struct pool *pool, const json_t *snapshot, const char *verb,
		   const char *option, const char *file)
{
	const char *name = strrchr(snapshot_device(pool, snapshot), '/') + 1;

	return !program_run(WORDS("dmsetup", verb, "--verifyudev", option, name, file));
}

/* Makes snapshot_device() a read-only device with the contents of the volume. */
int snapshot_map(const struct pool *pool, const json_t *snapshot)
{
	static struct image image;
	FILE *table;
	int status;

	if (json_flag(snapshot, "open"))
		return 0;
	table = tmpfile();
	if (!table)
		return refuse("can't make a temporary file: %s", strerror(errno));
	status = snapshot_activate(pool, snapshot) || read_active(snapshot, &image);
	if (!status)
		image_print_table(&image, json_text(snapshot, "device"), table);
	if (fflush(table) || ferror(table))
		status = refuse("can't write a temporary file: %s", strerror(errno));
	status = status || dmsetup(pool, snapshot, "create", "--readonly",
				   textf("/proc/%d/fd/%d", getpid(), fileno(table)));
	image_free(&image);
	fclose(table);
	return status;
}

/* Removes snapshot_device(), unless it is in use. */
int snapshot_unmap(const struct pool *pool, const json_t *snapshot)
{
	const char *device = snapshot_device(pool, snapshot);

	if (json_flag(snapshot, "open") &&
	    (disk_is_busy(device) || dmsetup(pool, snapshot, "remove", "--retry", NULL)))
		return refuse_with(EBUSY, "%s is in use. Unmount it, or end that use", device);
	return json_flag(snapshot, "active") ? deactivate(pool, snapshot) : 0;
}

/* Returns a file that exists while a snapshot is open only for "snapshot send". */
const char *sending_mark(const json_t *snapshot)
{
	return textf(LOCK_FOLDER "/sending-%s", json_text(snapshot, "name"));
}

/* Refuses a snapshot, which may be NULL, if a clone of it is incomplete. Needs no lock. */
int check_not_cloning(const json_t *snapshot)
{
	const char *clone = json_text(snapshot, "cloning");

	if (!*clone)
		return 0;
	return refuse_with(EBUSY, "the clone %s still needs snapshot %s@%s. %s", clone,
			   json_text(snapshot, "volume"), json_text(snapshot, "snapshot"),
			   "Repeat its 'dstctl volume clone', or delete that clone");
}

int snapshot_remove(const struct pool *pool, const json_t *snapshot)
{
	return check_not_cloning(snapshot) || snapshot_unmap(pool, snapshot) ||
	       lvm(pool, WORDS("lvremove", "--yes", lv_of(pool, snapshot)));
}

/* Removes the automatic snapshots of a copy, except @but. If @but is NULL, also the spare. */
int remove_auto_snapshots(const struct pool *pool, const json_t *copy, const json_t *but)
{
	bool needs_spare = but && !spare_of(pool, copy);
	int status = but ? 0 : spare_remove(pool, copy);
	const json_t *old;
	size_t i;

	json_array_foreach(pool->snapshots, i, old) {
		if (!is_auto(old, copy) || json_is(old, "id", json_text(but, "id")))
			continue;
		if (needs_spare)
			status |= check_not_cloning(old) || snapshot_unmap(pool, old) ||
				  spare_make(pool, copy, old);
		else
			status |= snapshot_remove(pool, old);
		needs_spare = false;
	}
	return status;
}

static int remove_unfinished(const struct pool *pool, const char *volume)
{
	const json_t *old;
	size_t i;

	json_array_foreach(pool->snapshots, i, old)
		if (json_is(old, "volume", volume) && is_unfinished_clone(old) &&
		    snapshot_remove(pool, old))
			return EXIT_REFUSED;
	return 0;
}

/**
 * snapshot_clone() - make a copy of a new volume from a snapshot
 * @pool:	the pool, which does not have that copy yet
 * @snapshot:	a ready one
 * @tags:	of the copy, with "volume" and "uuid"
 * @how:	as for disk_clone(), without the name, the uuid and the force
 *
 * The LV gets the name of a copy only after it has got its new identity. So nothing can export it
 * while it could be taken for a node of the origin.
 *
 * Return: an exit status.
 */
int snapshot_clone(const struct pool *pool, const json_t *snapshot, json_t *tags,
		   const struct clone_request *how)
{
	const struct clone_request request = {
		.name = json_text(tags, "volume"), .uuid = json_text(tags, "uuid"), .force = true,
		.nodes = how->nodes, .twin = how->twin, .shared_ms = how->shared_ms,
		.guest = how->guest,
	};
	const char *lv = pool_lv(pool, name_snapshot(tags));
	const char *copy = pool_lv(pool, copy_name(request.name, request.uuid));
	/* A rollback only reads its clone. */
	bool only_read = *json_text(tags, "rollback") || is_temporary_clone(tags);
	uint64_t size = only_read ? 0 : json_number(snapshot, "size");
	json_t *command = WORDS("lvcreate", "--snapshot", "-prw", "-kn", "-ay", "--name", lv,
				lv_of(pool, snapshot));

	json_object_update(tags, count_tag(pool));
	json_object_set_new(tags, "family", json_string(family_of(snapshot)));
	json_object_set(tags, "data_shards", json_object_get(snapshot, "data_shards"));
	json_array_extend(command, tag_options(NULL, tags));
	/* LVM renames an inactive LV much faster. */
	return check_no_holes(snapshot) || remove_unfinished(pool, request.name) ||
	       check_promise(pool_json(pool), "this machine", size) ||
	       provide_room(pool, pool_json(pool), size) ||
	       lvm(pool, command) || disk_clone(textf("/dev/%s", lv), &request) ||
	       lvm(pool, WORDS("lvchange", "-an", lv)) || lvm(pool, WORDS("lvrename", lv, copy)) ||
	       lvm(pool, WORDS("lvchange", "-ay", copy));
}
