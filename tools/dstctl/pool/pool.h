/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The pools of this machine. A pool is a thin pool of LVM. Each node in it is a logical volume
 * (LV), whose tags say what it is.
 *
 * A function that returns an int returns an exit status, and has printed the error.
 */
#ifndef DSTCTL_POOL_H
#define DSTCTL_POOL_H

#include "disk/disk.h"
#include "lib/name.h"
#include "pool/room.h"
#include "pool/words.h"

#define POOL_FILE	"/etc/dst/pool.json"
#define POOLS_FOLDER	"/etc/dst/pools"
#define MAX_POOLS	16
#define POOL_ID_PREFIX	"id:"	/* no host name begins like this */
#define LV_PREFIX	"dst-"	/* an LV has the name of its export after this */
#define SPARE_PREFIX	"dst.spare."	/* a spare LV has the name of its copy after this */
#define ROUND_PREFIX	"dst.move.round"	/* a snapshot for "copy move" */
#define REPLICA_PREFIX	SNAPSHOT_PREFIX "fill+"	/* see replica.c */
#define FILL_VOLUME	"dst-fill-"	/* the raw volume that writes to a replica */
#define CLASS_TAG	"pool_class"	/* Kubernetes has "class" and "pool" for its own use */
#define HOST_OWNER	"host"	/* the owner of the copies that dstctl itself starts and deletes */
#define MIB		1048576ULL
#define THIN_LIMIT	0x1000000ULL	/* of thin ids, and of thin_counter() */
#define OWN_TAG		"dst.pool"	/* of a volume group that DST has made */
#define MAX_CHUNK	MIB		/* the longest write of a repair */

/**
 * struct program - another program that runs
 * @pid:	its process
 * @ended:	a file that becomes readable when it has ended
 * @files:	collect its output and its errors
 * @status:	its exit status, when it has ended
 * @output:	what it wrote to stdout, when it has ended
 * @errors:	what it wrote to stderr, when it has ended
 */
struct program {
	pid_t pid;
	int ended;
	int files[2];
	int status;
	const char *output;
	const char *errors;
};

/* program.c */
void program_start_with(struct program *program, const json_t *command, int input, int output);
void program_start(struct program *program, const json_t *command, int socket);
bool program_wait(struct program *program, int ms);
void program_end(struct program *program, int ms);
const char *program_error(const struct program *program);
const char *program_run(const json_t *command);

/**
 * struct pool - a pool of this machine
 * @path:	of its file
 * @config:	from that file: see pool_check_config()
 * @error:	why it can't be used, or NULL
 * @thin:	what LVM reports about the thin pool
 * @lvs:	what LVM reports about each thin LV in it
 * @promised:	bytes of all its thin LVs, except @snapshots
 * @unallocated: bytes of its disks into which the thin pool can still grow
 * @leaving:	the row of pool_disks() for a disk that is being taken out, or NULL
 * @times_tag:	says when its metadata LV and the spare were made: see metadata_lv.c
 * @repaired:	LVM has repaired its metadata, and its LVs do not have their tag yet
 * @copies:	an object for each copy: "name", "device", "size", "active", and its tags
 * @snapshots:	like @copies, with "thin_id", "open", and "cloning": the name of an incomplete clone
 * @replicas:	likewise, for the snapshots that are on their way from another machine
 */
struct pool {
	const char *path;
	json_t *config;
	const char *error;
	const json_t *thin;
	json_t *lvs;
	uint64_t promised;
	uint64_t unallocated;
	const json_t *leaving;
	const char *times_tag;
	bool repaired;
	json_t *copies;
	json_t *snapshots;
	json_t *replicas;
};

struct pools {
	size_t nr;
	struct pool all[MAX_POOLS];
};

static inline struct pool *pools_end(struct pools *pools)
{
	return pools->all + pools->nr;
}

/* addresses.c */
const char *host_of(const char *uri);
json_t *own_addresses(void);
bool is_ip_address(const char *text);
bool resolves_to(const char *name, const char *address);
bool accepts_connections(const char *uri);

/* superblock.c */
void add_superblock(json_t *copy);
const json_t *superblock_of(const json_t *copy);
bool has_other_address(const json_t *copy, const char *listen);
bool is_later(const json_t *superblock, const json_t *than);

/* hung_disk.c */
const char *why_pool_hangs(const struct pool *pool);

/* lost_label.c */
const char *fence_if_overwritten(const struct pool *pool);

/* lvm.c */
void lvm_only_watch(const struct pool *pool);
void lvm_start(const struct pool *pool, json_t *command, struct program *program);
int lvm_run(const struct pool *pool, json_t *command, struct program *program);
int lvm(const struct pool *pool, json_t *command);
const char *lvm_ask(const json_t *command);
json_t *lvm_rows(const char *kind, json_t *options, const char *settings, const char **error);
json_t *lvm_report(struct pool *pool, const char *kind, const char *fields);
const char *pool_name(const struct pool *pool);
const char *pool_id(const json_t *thin);
bool is_thin_pool_of(const struct pool *pool, const json_t *row);
uint64_t lvm_number(const json_t *row, const char *field);

/* find.c */
bool lvm_find_disks(struct pool *pool);
void lvm_register_disks(const struct pool *pool);
void lvm_unregister_disk(const json_t *disk);

/* metadata_lv.c */
const char *stored_times_tag(const struct pool *pool);
bool is_old_metadata(const struct pool *pool, const json_t *row);
void pool_find_repair(struct pool *pool, const json_t *rows);

/* repair.c */
int pool_note_repair(struct pool *pool);
int pool_expect_repair(const struct pool *pool);
int check_no_holes(const json_t *lv);
int pool_activate(const struct pool *pool);
const char *pool_refusal(const struct pool *pool);

static inline bool may_have_holes(const json_t *lv)
{
	return json_is(lv, "holes", "maybe");
}

/* pool.c */
bool pool_read(struct pool *pool);
int pool_require_zeroing(const struct pool *pool);
int pool_lock(void);
void pool_unlock(void);
const char *pool_lv(const struct pool *pool, const char *copy);
json_t *pool_missing_keys(const struct pool *pool);
json_t *pool_json(const struct pool *pool);
bool is_fill_volume(const struct dst_volume_info *info);
bool is_pool_device(const char *path);
bool is_pooled(const struct context *ctx, const char *volume);
bool runs_here(const struct dstb_super *super);
bool pool_starts(const struct context *ctx, const char *uuid);
const json_t *pool_node_of(const json_t *volume);
const char *first_name(const json_t *tags);
const char *copy_name(const char *volume, const char *uuid);
const char *copy_address(const json_t *config, const char *copy, const char *key);
const char *snapshot_name(const json_t *tags);
const char *snapshot_device(const struct pool *pool, const json_t *snapshot);
json_t *tag_options(const json_t *copy, json_t *tags);
int set_tags(const struct pool *pool, const json_t *copy, json_t *tags);
const char *half_deleted_text(const json_t *copy);

/**
 * struct spreading - how a volume is dealt out to its nodes
 * @holders:	of each extent; 0 if each node holds all
 * @nodes:	with data
 * @spare:	it keeps room to heal
 */
struct spreading {
	uint64_t holders;
	uint64_t nodes;
	bool spare;
};

/* sizes.c */
uint64_t disk_size_for(uint64_t size, uint64_t data_offset, uint64_t extent_size);
uint64_t new_disk_size(uint64_t size, uint64_t max_size, uint8_t data, bool witness,
		       const struct spreading *s);
uint64_t slots_for(const json_t *volume, uint64_t size, int more);

/* pool_file.c */
const char *pool_check_config(const struct pool *pool);
bool pool_load(struct pool *pool, const char *path);
const char *replace_json(const char *path, const json_t *json);

/* paths.c */
const char *pool_file_name(const json_t *config, const char *suffix);
json_t *pool_paths(void);
const char *machine_pool_id(const json_t *first);
const char *pool_lock_name(const struct pool *pool, const char *name);
json_t *last_names(const json_t *config);

/* pools.c */
void pools_load(struct pools *pools);
struct pool *pool_with(struct pools *pools, const char *word);
struct pool *any_pool(struct pools *pools);
struct pool *pool_named(struct pools *pools, const char *name);
json_t *pools_json(struct pools *pools);
json_t *lvs_of_pools(struct pools *pools, bool snapshots);
json_t *all_copies(void);
bool pool_find(struct pool *pool, const char *word);
json_t *config_with_copy(const char *copy);
int pool_prepare(struct pool *pool);
int pool_open(struct pool *pool, const char *word);
int pool_reopen(struct pool *pool);

/* classes.c */
bool option_class(const struct context *ctx, const char **class);
const char *default_class(const json_t *first);
const char *class_of(const json_t *lv);
bool is_of_class(const json_t *pool, const char *class);
const json_t *best_pool(const json_t *pools, const char *class, bool witness);
const char *class_text(const char *class);

/* With this option, pvmove sets up its mirror, and then sleeps until it is killed. */
#define PVMOVE_NO_POLL	"--interval=+2000000000"

/* disks.c */
json_t *pool_disks(struct pool *pool);
const json_t *pool_find_disk(const json_t *disks, const char *path);
void pool_read_disks(struct pool *pool);
const char *pool_find_mirror(struct pool *pool);
int pool_abort_move(const struct pool *pool);
int pool_set_leaving(struct pool *pool, const json_t *disk);
int pool_extend(const struct pool *pool, uint64_t data, uint64_t metadata, json_t *disks);

/**
 * struct extent_move - a range of extents that moves to another disk
 * @from:	the path of its disk
 * @to:		the path of the other disk
 * @extents:	"FIRST+COUNT"
 * @offset:	its first byte on @from
 * @bytes:	its length
 * @report:	is called often, with the share of @bytes that is done
 */
struct extent_move {
	const char *from;
	const char *to;
	const char *extents;
	uint64_t offset;
	uint64_t bytes;
	void (*report)(struct extent_move *move, uint64_t done);
};

/* pvmove.c */
int pool_move_extents(struct pool *pool, struct extent_move *move);

/* layout.c */
bool pool_owns_group(const struct pool *pool);
const char *metadata_area_for(const struct pool *pool);
uint64_t metadata_for(uint64_t size, uint64_t chunk);
uint64_t metadata_reserve_for(uint64_t size, uint64_t chunk);
uint64_t metadata_limit(const struct pool *pool);
uint64_t grown_metadata(const struct pool *pool, uint64_t room);
int make_thin_pool(struct pool *pool);

/* spare.c */
const json_t *spare_of(const struct pool *pool, const json_t *copy);
int spare_make(const struct pool *pool, const json_t *copy, const json_t *snapshot);
int spare_remove(const struct pool *pool, const json_t *copy);
int spare_fill(const struct pool *pool, const json_t *copy, json_t *tags);

/* thin.c */
void thin_release_metadata(const struct pool *pool);
int thin_read_metadata(const struct pool *pool, json_t *command,
		       bool (*take)(const char *line, void *arg), void *arg);
int thin_finish_creation(const struct pool *pool);
uint64_t thin_mapped(const json_t *lv);
uint64_t thin_filled(const struct pool *pool);
uint64_t thin_block_size(const struct pool *pool);
uint64_t thin_counter(const struct pool *pool);
int thin_empty(const struct pool *pool, const json_t *lv);
int thin_snapshot_into(const struct pool *pool, const json_t *lv, const json_t *copy);

/* counter.c */
int reset_counter(const struct pool *pool);

/* watch.c */
json_t *pool_watch(const char *path);

#endif /* DSTCTL_POOL_H */
