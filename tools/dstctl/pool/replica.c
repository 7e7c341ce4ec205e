// SPDX-License-Identifier: GPL-2.0
/*
 * Gives the pool a snapshot that another machine has. The replica begins as a thin snapshot of a
 * similar LV here, so it shares their equal chunks. It is exported, and the other machine writes
 * the rest (fill.c). Only then does it get the name of a snapshot.
 *
 * Its tag "room" reserves what these writes may take, and "filled" says how far they are.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "pool/snapshot.h"

#define MAX_ROOM	(16384 * MIB)	/* for one call of fill_replica() */
#define LITTLE_ROOM	(64 * MIB)

static const char *lv_of(const struct pool *pool, const json_t *replica)
{
	return textf("%s/" REPLICA_PREFIX "%s", json_text(pool->config, "group"),
		     snapshot_name(replica));
}

const char *replica_device(const struct pool *pool, const json_t *replica)
{
	return textf("/dev/%s", lv_of(pool, replica));
}

/* The name of a snapshot ends with the start of its uuid, and its id. */
const char *replica_export(const char *name)
{
	return textf("fill.%s", join(split(name + sub_sat(strlen(name), 2 * SNAPSHOT_ID_LEN + 1),
					   "+"), "-"));
}

/* All keys of a snapshot are tags, except for these. Some of them are only true in its own pool. */
json_t *portable_tags(const json_t *snapshot)
{
	json_t *own = WORDS("name", "device", "size", "active", "open", "cloning", "in_pool",
			    "thin_id", "transaction_id", "state", "family", "counted", "mapped",
			    "holes", "digest", "scrubbed", "room", "filled", "base", "source",
			    "since", "key", "pools", "kept", "parts", "others");
	json_t *tags = kept(json_object()), *value;
	const char *key;

	json_object_foreach((json_t *)snapshot, key, value)
		if (json_string_length(value) && !has_word(own, key))
			json_object_set(tags, key, value);
	return tags;
}

/* @more is another option for the same change, or NULL. */
static int change_tags(const struct pool *pool, const json_t *replica, json_t *tags,
		       const char *more)
{
	json_t *command = WORDS("lvchange", lv_of(pool, replica), more);

	json_array_extend(command, tag_options(replica, tags));
	return json_array_size(command) > 2 && lvm(pool, command);
}

/* @base is a snapshot, a copy, or NULL. The chunks of a copy are not pinned yet. */
int replica_create(const struct pool *pool, const json_t *base, uint64_t size, json_t *tags)
{
	const char *lv = lv_of(pool, tags), *bytes = textf("%jub", (uintmax_t)size);
	uint64_t needs = json_number(base, "snapshot_needs");
	json_t *command;

	if (base)
		command = WORDS("lvcreate", "--snapshot", "-prw", "-ky", "--name", lv,
				pool_lv(pool, json_text(base, "name")));
	else
		command = WORDS("lvcreate", "--thinpool", pool_name(pool), "-ky", "-an", "--name",
				lv, "-V", bytes);
	json_object_set_new(tags, "family", json_string(family_of(base ?: tags)));
	json_object_set_new(tags, "state", json_string("new"));
	json_array_extend(command, tag_options(NULL, tags));
	return check_no_holes(base) ||
	       check_snapshot_room(pool_json(pool), "this machine", needs,
				   lvm_number(tags, "data_shards")) ||
	       lvm(pool, command);
}

/* A thin LV that shrinks would keep the chunks beyond its new end. */
static int resize(const struct pool *pool, const json_t *replica, uint64_t size)
{
	uint64_t before = json_number(replica, "size");
	int fd = size < before ? open(replica_device(pool, replica), O_WRONLY | O_CLOEXEC) : -1;

	if (fd >= 0) {
		ioctl(fd, BLKDISCARD, (uint64_t []){ size, before - size });
		close(fd);
	}
	return size != before &&
	       lvm(pool, WORDS(size < before ? "lvreduce" : "lvextend", "--force", "-L",
			       textf("%jub", (uintmax_t)size), lv_of(pool, replica)));
}

/*
 * Makes a replica active, with this size, and reserves room for more writes. It takes only half of
 * what is free, so that other commands can go on meanwhile.
 */
int replica_open(const struct pool *pool, json_t *replica, uint64_t size, json_t *tags)
{
	uint64_t before = lvm_number(replica, "room"), room;
	const json_t *json = pool_json(pool);

	room = sub_sat(json_number(json, "limit") + before, json_number(json, "demand"));
	if (json_number(json, "limit") > json_number(json, "size"))
		room = MIN(room, sub_sat(json_number(json, "size") / 10 * 9,
					 json_number(json, "used")));
	room = MIN(room > LITTLE_ROOM ? room / 2 : room, MAX_ROOM);
	if (room < MAX_CHUNK)
		return refuse_with(ENOSPC, "the pool %s has no room for the snapshot. %s",
				   pool_name(pool),
				   "Run fstrim, delete snapshots, or add a disk with 'dstctl pool add'");
	json_object_set_new(tags, "room", json_string(number_word(room)));
	if (check_no_holes(replica) || provide_room(pool, json, sub_sat(room, before)) ||
	    change_tags(pool, replica, tags, NULL))
		return EXIT_REFUSED;
	if (!json_flag(replica, "active") &&
	    lvm(pool, WORDS("lvchange", "-ay", "-K", lv_of(pool, replica))))
		return EXIT_REFUSED;
	return resize(pool, replica, size);
}

/* The replica must be the very snapshot that the tags describe. */
static int check_complete(const struct pool *pool, const json_t *replica, json_t *tags)
{
	const char *path = replica_device(pool, replica);
	static struct image image;
	struct ranges doubts = { 0 };
	const char *why = image_load(&image, path);
	char uuid[37];

	if (!why && (!json_is(replica, "uuid", uuid_text(image.super.volume, uuid)) ||
		     image.super.label.record.gen.index != lvm_number(tags, "generation") ||
		     dstb_super_number(&image.super) != lvm_number(tags, "node")))
		why = "it is from another point in time, or of another node";
	image_free(&image);
	if (why)
		return refuse_with(ESTALE, "the replica %s is not complete: %s",
				   json_text(replica, "name"), why);
	parse_damage(json_text(tags, "damaged"), &doubts);
	parse_damage(json_text(replica, "damaged"), &doubts);
	json_object_set_new(tags, "damaged", json_string(check_doubts(path, &doubts)));
	free(doubts.all);
	return 0;
}

/* Makes a replica that is no longer exported a snapshot with @tags. It replaces a damaged one. */
int replica_accept(const struct pool *pool, const json_t *replica, json_t *tags)
{
	const json_t *old = json_find(pool->snapshots, "name", json_text(replica, "name"));
	const char *lv = lv_of(pool, replica);
	const json_t *device = kept(json_pack("{s:s}", "device", replica_device(pool, replica)));

	if (!json_is(replica, "state", "ready")) {
		if (check_no_holes(replica) || lvm(pool, WORDS("lvchange", "-ay", "-K", lv)) ||
		    check_complete(pool, replica, tags))
			return EXIT_REFUSED;
		json_object_update_new(tags, json_pack("{s:s, s:s, s:s, s:s}", "state", "ready",
						       "mapped", number_word(thin_mapped(device)),
						       "room", "0", "filled", "0"));
		json_object_set(tags, "since", json_object_get(pool->thin, "transaction_id"));
		if (lvm(pool, WORDS("lvchange", "-an", lv)) ||
		    change_tags(pool, replica, tags, "-pr"))
			return EXIT_REFUSED;
	}
	return (old && snapshot_remove(pool, old)) ||
	       lvm(pool, WORDS("lvrename", lv, pool_lv(pool, json_text(replica, "name"))));
}

int replica_remove(const struct pool *pool, const json_t *replica)
{
	return lvm(pool, WORDS("lvremove", "--yes", lv_of(pool, replica)));
}
