// SPDX-License-Identifier: GPL-2.0
/*
 * Calculates the demand of a pool: the most that any writes can fill. That is the size of each
 * copy, the size of each asynchronous copy again, and the chunks that other snapshots pin.
 *
 * An exact count of the pinned chunks would read all metadata. So the least of three upper bounds
 * is used:
 * 1. The sum of what each snapshot maps, from its tag "mapped".
 * 2. All that is filled, less the copies that share with no snapshot. Only LVs of one family can
 *    share chunks: a copy, its snapshots, their clones, and so on.
 * 3. An earlier result, from the tag "counted", plus what later snapshots map. Writes raise the
 *    second bound, although they pin nothing.
 * A replica (replica.c) counts like a snapshot, with the room that its writes may still take.
 */
#include <string.h>
#include <sys/param.h>

#include "pool/pool.h"

/*
 * Metadata for one chunk in dm-thin's B-trees: a mapping in a block that is a third full, and a
 * reference count in a block that is half full.
 */
#define MAPPING_BYTES	(3 * 16 + 2 * 12)

/**
 * struct account - the sums for a pool, in bytes
 * @reserves:	for the automatic snapshot of each uuid
 * @pinning:	has the families with other snapshots as keys
 * @unshared:	for each other family, the most that one of its copies maps
 * @shareable:	the second bound
 * @counted:	the bound for the snapshots that were never automatic ones
 * @pinned:	the bound for all snapshots without a reserve
 */
struct account {
	json_t *reserves;
	json_t *pinning;
	json_t *unshared;
	uint64_t shareable;
	uint64_t counted;
	uint64_t pinned;
};

const char *family_of(const json_t *lv)
{
	return textf("%.8s", json_text(lv, json_object_get(lv, "family") ? "family" : "uuid"));
}

/* Returns true for a snapshot that "snapshot auto" has taken of @copy, until it is renamed. */
bool is_auto(const json_t *snapshot, const json_t *copy)
{
	return json_is(snapshot, "uuid", json_text(copy, "uuid")) && *json_text(snapshot, "auto") &&
	       json_is(snapshot, "snapshot", json_text(snapshot, "auto"));
}

/* Returns true for a clone that needs no room: it is only read, to fill copies in other pools. */
bool is_temporary_clone(const json_t *lv)
{
	return json_is(lv, "temporary", "yes");
}

/* Only a clone that was interrupted has the name of a snapshot, and the role of a copy. */
bool is_unfinished_clone(const json_t *lv)
{
	return strchr(json_text(lv, "name"), '+') && json_is(lv, "role", "data") &&
	       json_is(lv, "state", "new");
}

/* Returns the most metadata that writes to so many bytes can take. */
uint64_t mapping_bytes(uint64_t bytes, uint64_t chunk)
{
	return chunk ? bytes / chunk * MAPPING_BYTES : 0;
}

static void raise_to(json_t *object, const char *key, uint64_t value)
{
	if (value > json_number(object, key))
		json_object_set_new(object, key, number_json(value));
}

static uint64_t sum_of(json_t *object)
{
	uint64_t sum = 0;
	const char *key;
	json_t *value;

	json_object_foreach(object, key, value)
		sum += json_number(object, key);
	return sum;
}

/* The tag TRANSACTION:BYTES covers the snapshots from before that transaction of the thin pool. */
static void find_last_count(const json_t *lvs, uint64_t *transaction, uint64_t *bytes)
{
	uintmax_t when, count;
	const json_t *lv;
	size_t i;

	json_array_foreach(lvs, i, lv) {
		if (sscanf(json_text(lv, "counted"), "%ju:%ju", &when, &count) == 2 &&
		    (when > *transaction || (when == *transaction && count < *bytes))) {
			*transaction = when;
			*bytes = count;
		}
	}
}

/* Applies the first and the third bound. No stored count covers a former automatic snapshot. */
static void count_snapshots(const struct pool *pool, struct account *a)
{
	uint64_t transaction = 0, last = 0, earlier = 0, later = 0, renamed = 0, mapped;
	const json_t *lv, *copy;
	bool was_auto;
	size_t i;

	find_last_count(pool->copies, &transaction, &last);
	find_last_count(pool->snapshots, &transaction, &last);
	json_array_foreach(pool->snapshots, i, lv) {
		mapped = lvm_number(lv, "mapped") ?: json_number(lv, "size");
		was_auto = *json_text(lv, "auto");
		copy = was_auto ? json_find(pool->copies, "uuid", json_text(lv, "uuid")) : NULL;
		if (is_auto(lv, copy)) {
			raise_to(a->reserves, json_text(lv, "uuid"),
				 MAX(mapped, json_number(copy, "size")));
			continue;
		}
		if (is_unfinished_clone(lv) &&
		    json_find(pool->snapshots, "name", json_text(lv, "origin")))
			continue;
		raise_to(a->pinning, family_of(lv), 1);
		if (was_auto)
			renamed += mapped;
		else if (MAX(lvm_number(lv, "transaction_id"),
			     lvm_number(lv, "since")) < transaction)
			earlier += mapped;
		else
			later += mapped;
	}
	json_array_foreach(pool->replicas, i, lv) {
		raise_to(a->pinning, family_of(lv), 1);
		later += json_number(lv, "size");
	}
	a->counted = MIN(earlier, last) + later;
	a->pinned = a->counted + renamed;
}

/* Writes and discards go on, so each copy is read before and after the pool. */
static void count_filled(const struct pool *pool, struct account *a)
{
	uint64_t filled, mapped;
	json_t *copy;
	size_t i;

	json_array_foreach(pool->copies, i, copy)
		json_object_set_new(copy, "used", number_json(thin_mapped(copy)));
	filled = thin_filled(pool);
	json_array_foreach(pool->copies, i, copy) {
		if (json_number(a->pinning, family_of(copy)))
			continue;
		mapped = thin_mapped(copy);
		raise_to(a->unshared, family_of(copy), MIN(mapped, json_number(copy, "used")));
	}
	a->shareable = sub_sat(filled, sum_of(a->unshared));
	a->counted = MIN(a->counted, a->shareable);
	a->pinned = MIN(a->pinned, a->shareable);
}

static void count(const struct pool *pool, struct account *a)
{
	const json_t *copy;
	size_t i;

	a->reserves = kept(json_object());
	a->pinning = kept(json_object());
	a->unshared = kept(json_object());
	/*
	 * A new asynchronous copy has no automatic snapshot yet, so reserve the room for it here.
	 */
	json_array_foreach(pool->copies, i, copy)
		if (json_is(copy, "async", "yes") && json_is(copy, "state", "new"))
			raise_to(a->reserves, json_text(copy, "uuid"), json_number(copy, "size"));
	count_snapshots(pool, a);
	count_filled(pool, a);
	json_array_foreach(pool->replicas, i, copy) {
		a->shareable += lvm_number(copy, "room");
		a->pinned += lvm_number(copy, "room");
	}
}

/* Returns the tag "counted", for an LV that has just got room. It is empty without snapshots. */
json_t *count_tag(const struct pool *pool)
{
	const char *transaction = json_text(pool->thin, "transaction_id");
	struct account a;

	count(pool, &a);
	return kept(json_pack("{s:s*}", "counted",
			      a.counted ? textf("%s:%ju", transaction, (uintmax_t)a.counted) :
					  NULL));
}

static void describe_copies(const struct pool *pool, const struct account *a)
{
	uint64_t mapped, more;
	json_t *copy;
	size_t i;

	json_array_foreach(pool->copies, i, copy) {
		mapped = json_number(copy, "used") ?: json_number(copy, "size");
		more = a->shareable + json_number(a->unshared, family_of(copy)) - a->pinned;
		json_object_set_new(copy, "snapshot_needs", number_json(MIN(mapped, more)));
		json_object_set_new(copy, "reserved",
				    number_json(json_number(a->reserves, json_text(copy, "uuid"))));
	}
}

/* Returns the name of one of @lvs that is a snapshot or a clone with parity, or NULL. */
static json_t *find_shared_shards(const json_t *lvs)
{
	const json_t *lv;
	size_t i;

	json_array_foreach(lvs, i, lv)
		if (lvm_number(lv, "data_shards"))
			return json_object_get(lv, "name");
	return NULL;
}

static void set_number(json_t *json, const char *key, uint64_t value)
{
	json_object_set_new(json, key, number_json(value));
}

/* LVM's area must hold two versions of its list. LVM gives a new LV the highest id plus 1. */
static void add_limits(const struct pool *pool, json_t *json)
{
	uint64_t area = lvm_number(pool->thin, "vg_mda_size") / 2 ?: 1, id = 0;
	const json_t *row;
	size_t i;

	json_array_foreach(pool->lvs, i, row)
		id = MAX(id, lvm_number(row, "thin_id"));
	set_number(json, "lvs", json_array_size(pool->lvs));
	set_number(json, "lvm_area_percent",
		   100 * sub_sat(area, lvm_number(pool->thin, "vg_mda_free")) / area);
	set_number(json, "thin_ids_percent", 100 * (id + 1) / THIN_LIMIT);
	set_number(json, "snapshot_counter_percent", 100 * thin_counter(pool) / THIN_LIMIT);
}

/**
 * add_account() - add the demand, the room and the limits of a pool to its description
 * @pool:	the pool. Its copies get "used", "reserved" and "snapshot_needs"
 * @json:	the description, which has the fill already
 *
 * A hundredth of the pool is not promised: the kernel takes a new chunk before it frees the old
 * one, and an automatic snapshot is renewed before the old one goes.
 *
 * A snapshot or a clone with parity turns the overcommit off: an overwrite that finds no room would
 * stall the journal of the volume.
 */
void add_account(const struct pool *pool, json_t *json)
{
	json_t *shards = find_shared_shards(pool->snapshots) ?: find_shared_shards(pool->copies);
	uint64_t factor = shards ? 1 : json_number(pool->config, "overcommit") ?: 1;
	uint64_t size = json_number(json, "size"), writable, demand, limit;
	uint64_t chunk = lvm_number(pool->thin, "chunk_size");
	struct account a;

	count(pool, &a);
	describe_copies(pool, &a);
	writable = pool->promised + sum_of(a.reserves);
	demand = writable + a.pinned;
	limit = factor > 1 ? factor * size : size / 100 * 99 / MIB * MIB;
	set_number(json, "promised", pool->promised);
	set_number(json, "reserved", demand - pool->promised);
	set_number(json, "demand", demand);
	set_number(json, "limit", limit);
	set_number(json, "free", sub_sat(limit, demand));
	json_object_set_new(json, "can_fill", json_boolean(demand > size - pool->unallocated));
	/* After an interrupted command, the thin pool may fill although space is unallocated. */
	if (pool->unallocated && json_flag(json, "active") && !json_flag(json, "can_fill"))
		set_number(json, "data_percent", 100 * json_number(json, "used") / size);
	json_object_set(json, "reserves_for", shards);
	set_number(json, "chunk_size", chunk);
	set_number(json, "metadata_limit", metadata_limit(pool));
	set_number(json, "metadata_demand",
		   json_number(json, "metadata_used") + mapping_bytes(MIN(writable, size), chunk));
	add_limits(pool, json);
}
