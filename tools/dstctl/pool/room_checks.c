// SPDX-License-Identifier: GPL-2.0
/*
 * Refuses a copy, a growth, a snapshot or a clone for which a pool has no room: see account.c.
 */
#include <errno.h>
#include <sys/param.h>

#include "pool/pool.h"

#define FULL_PERCENT	95
#define GROW_PERCENT	60	/* of the metadata; the status warns later */
#define ADD_DISK	"'dstctl pool add' gives it another disk"
#define MAKE_ROOM	"Delete snapshots, or add a disk with 'dstctl pool add'"

static int check_fault(const json_t *pool, const char *machine)
{
	if (json_is(pool, "fault", "out_of_data"))
		return refuse_with(ENOSPC, "the pool of %s is full. " ADD_DISK, machine);
	if (*json_text(pool, "fault"))
		return refuse("LVM calls the pool of %s '%s'. See lvmthin(7)", machine,
			      json_text(pool, "fault"));
	return 0;
}

/* The rest of LVM's area is for changes of tags, and for removals. */
static int check_new_lv(const json_t *pool, const char *machine)
{
	if (json_number(pool, "lvm_area_percent") >= FULL_PERCENT)
		return refuse_with(ENOSPC, "LVM's metadata area on %s is full, with %ju %s. %s",
				   machine, (uintmax_t)json_number(pool, "lvs"),
				   "copies and snapshots", "Delete snapshots that you do not need");
	if (json_number(pool, "thin_ids_percent") >= 100)
		return refuse_with(ENOSPC, "the pool of %s has used up LVM's thin ids. %s", machine,
				   "Move its volumes to other machines, and make the pool anew");
	return 0;
}

/* Refuses each snapshot before the kernel's counter overflows: see thin_counter(). */
int check_counter(const json_t *pool, const char *machine)
{
	if (json_number(pool, "snapshot_counter_percent") < 99)
		return 0;
	return refuse_with(ENOSPC, "the snapshot counter of the pool of %s is at its limit. %s",
			   machine, "A reboot of that machine resets it");
}

static int check_not_full(const json_t *pool, const char *machine, uint64_t bytes)
{
	bool can_fill = json_number(pool, "demand") + bytes > json_number(pool, "size");

	if ((can_fill && json_number(pool, "data_percent") >= FULL_PERCENT) ||
	    json_number(pool, "metadata_percent") >= FULL_PERCENT)
		return refuse_with(ENOSPC, "the pool of %s is full. " ADD_DISK, machine);
	return 0;
}

static bool overcommits(const json_t *pool)
{
	return json_number(pool, "limit") > json_number(pool, "size");
}

static uint64_t metadata_demand(const json_t *pool, uint64_t bytes)
{
	return json_number(pool, "metadata_demand") +
	       mapping_bytes(overcommits(pool) ? 0 : bytes, json_number(pool, "chunk_size"));
}

/* Under a snapshot, scattered writes duplicate all mappings of a copy. */
static int check_metadata(const json_t *pool, const char *machine, uint64_t bytes)
{
	uint64_t lacks = sub_sat(metadata_demand(pool, bytes), json_number(pool, "metadata_limit"));

	if (!lacks || overcommits(pool))
		return 0;
	return refuse_with(ENOSPC, "the pool of %s lacks %s of metadata for %s. " MAKE_ROOM,
			   machine, sized(lacks), "later writes under its snapshots");
}

static const char *parity_note(const json_t *pool, bool parity)
{
	const char *other = json_text(pool, "reserves_for");

	if (json_number(pool, "overcommit") <= 1 || (!parity && !*other))
		return "";
	return textf("A snapshot or a clone with parity%s allows no overcommit. ",
		     *other ? textf(" (%s)", other) : "");
}

static int check_bytes(const json_t *pool, const char *machine, uint64_t bytes, const char *what)
{
	uint64_t reserved = json_number(pool, "reserved");

	if (check_fault(pool, machine))
		return EXIT_REFUSED;
	if (bytes <= json_number(pool, "free"))
		return bytes && reserved && check_metadata(pool, machine, bytes);
	return refuse_with(ENOSPC, "the pool of %s has room for %s, and this needs %s%s. %s%s",
			   machine, sized(json_number(pool, "free")), sized(bytes), what,
			   parity_note(pool, false),
			   reserved ? textf("Snapshots reserve %s. " MAKE_ROOM, sized(reserved)) :
				      ADD_DISK);
}

/*
 * Checks the room for a clone of so many bytes. Unlike check_room(), this accepts a pool that is
 * nearly full, because the clone may be all that is left of a volume.
 */
int check_promise(const json_t *pool, const char *machine, uint64_t bytes)
{
	return check_bytes(pool, machine, bytes, "") || check_new_lv(pool, machine);
}

/* Refuses if the pool can't promise so many more bytes, or may soon be full. */
int check_room(const json_t *pool, const char *machine, uint64_t bytes)
{
	return check_not_full(pool, machine, bytes) || check_bytes(pool, machine, bytes, "");
}

/**
 * check_copy_room() - check that a copy can be created, or can grow
 * @pool:	from pool_json()
 * @machine:	its name
 * @copy:	the copy, or NULL for a new one
 * @size:	its new size
 * @async:	a new one will be asynchronous
 *
 * Return: an exit status.
 */
int check_copy_room(const json_t *pool, const char *machine, const json_t *copy, uint64_t size,
		    bool async)
{
	uint64_t bytes = sub_sat(size, json_number(copy, "size"));

	if (!bytes)
		return 0;
	if ((async || json_number(copy, "reserved")) &&
	    check_bytes(pool, machine, 2 * bytes, " with its automatic snapshot"))
		return EXIT_REFUSED;
	return check_room(pool, machine, bytes) || (!copy && check_new_lv(pool, machine));
}

/* Refuses if snapshots can't pin so many more bytes. @parity: the new one has shards. */
int check_pinning(const json_t *pool, const char *machine, uint64_t bytes, bool parity)
{
	uint64_t limit = json_number(pool, parity && overcommits(pool) ? "size" : "limit");
	uint64_t lacks = sub_sat(json_number(pool, "demand") + bytes, limit);

	if (!lacks)
		return check_metadata(pool, machine, 0);
	return refuse_with(ENOSPC, "the pool of %s lacks %s of room for this snapshot: %s. %s%s",
			   machine, sized(lacks), "overwrites could then fill the pool",
			   parity_note(pool, parity),
			   "Run fstrim, delete snapshots, or add a disk with 'dstctl pool add'");
}

/* Like check_pinning(), with all other checks for a snapshot that does not exist yet. */
int check_snapshot_room(const json_t *pool, const char *machine, uint64_t bytes, bool parity)
{
	return check_fault(pool, machine) || check_pinning(pool, machine, bytes, parity) ||
	       check_not_full(pool, machine, bytes) || check_new_lv(pool, machine) ||
	       check_counter(pool, machine);
}

/**
 * provide_room() - extend the data and the metadata of the thin pool, if that may be needed
 * @pool:	the pool, which is locked
 * @json:	from pool_json()
 * @bytes:	that the pool is about to promise
 *
 * Return: an exit status.
 */
int provide_room(const struct pool *pool, const json_t *json, uint64_t bytes)
{
	uint64_t metadata = json_number(json, "metadata_size"), limit = metadata_limit(pool);
	uint64_t demand = json_number(json, "demand") + bytes;
	uint64_t data = lvm_number(pool->thin, "lv_size");

	/* As in add_account(), a hundredth stays free. Growing by more makes growth rare. */
	if (pool->unallocated && demand + demand / 99 > data) {
		data = MIN(round_up(demand + demand / 32, MIB), data + pool->unallocated);
		metadata = MAX(metadata, metadata_for(data, json_number(json, "chunk_size")));
	}
	if (metadata > limit || 100 * metadata_demand(json, bytes) >= GROW_PERCENT * metadata)
		metadata = limit;
	return pool_extend(pool, data, metadata, NULL);
}
