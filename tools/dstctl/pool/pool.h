/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The pool of this machine, and the way to the pools of others. A pool is a thin pool of LVM. Each
 * node in it is a logical volume (LV), whose tags say what it is.
 *
 * A function that returns an int returns an exit status, and has printed the error.
 */
#ifndef DSTCTL_POOL_H
#define DSTCTL_POOL_H

#include "disk/disk.h"
#include "lib/name.h"
#include "pool/words.h"

#define POOL_FILE	"/etc/dst/pool.json"
#define LV_PREFIX	"dst-"	/* an LV has the name of its export after this */
#define HOST_OWNER	"host"	/* the owner of the copies that dstctl itself starts and deletes */
#define MIB		1048576ULL
#define OWN_TAG		"dst.pool"	/* of a volume group that DST has made */
#define MAX_CHUNK	MIB		/* the longest write of a repair */

/**
 * struct program - another program that runs
 * @pid:	its process
 * @ended:	a file that becomes readable when it has ended
 * @files:	collect its output and its errors
 * @status:	its exit status, when it has ended
 * @output:	what it wrote to stdout, likewise
 * @errors:	what it wrote to stderr, likewise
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
 * struct pool - the pool of this machine
 * @config:	POOL_FILE: "group", "thin", "disks", "listen", "allow", "key", "tls", "overcommit"
 * @error:	why it can't be used, or NULL
 * @demand:	the most bytes that its thin LVs and their snapshots could fill
 * @thin:	what LVM reports about the thin pool
 * @lvs:	likewise about each thin LV in it
 * @promised:	bytes of all its thin LVs, except @snapshots
 * @copies:	an object for each copy: "name", "device", "size", "active", and its tags
 * @snapshots:	likewise, also with "thin_id", "open", and in "cloning" an incomplete clone
 */
struct pool {
	json_t *config;
	const char *error;
	uint64_t demand;
	const json_t *thin;
	json_t *lvs;
	uint64_t promised;
	json_t *copies;
	json_t *snapshots;
};

/* lvm.c */
void lvm_only_watch(void);
int lvm(const struct pool *pool, json_t *command);
json_t *lvm_report(struct pool *pool, const char *kind, const char *fields);
uint64_t lvm_number(const json_t *row, const char *field);
bool lvm_find_disks(struct pool *pool);

/* pool.c */
bool pool_read(struct pool *pool);
const char *pool_check_config(const struct pool *pool);
bool pool_load(struct pool *pool);
int pool_require_zeroing(const struct pool *pool);
int pool_lock(void);
void pool_unlock(void);
int pool_open(struct pool *pool);
const char *pool_name(const struct pool *pool);
const char *pool_lv(const struct pool *pool, const char *copy);
json_t *pool_missing_keys(const struct pool *pool);
json_t *pool_json(const struct pool *pool);
int check_reserve(const json_t *pool, const char *machine, uint64_t bytes, bool parity);
int check_promise(const json_t *pool, const char *machine, uint64_t bytes);
int check_room(const json_t *pool, const char *machine, uint64_t bytes);
bool is_unfinished_clone(const json_t *lv);
bool is_pool_device(const char *path);
bool is_pooled(const struct context *ctx, const char *volume);
bool runs_here(const struct dstb_super *super);
bool pool_starts(const struct context *ctx, const char *uuid);
const char *copy_name(const char *volume, const char *uuid);
const char *copy_address(const json_t *config, const char *copy, const char *key);
const char *snapshot_name(const json_t *tags);
const char *snapshot_device(const struct pool *pool, const json_t *snapshot);
json_t *tag_options(const json_t *copy, json_t *tags);
int set_tags(const struct pool *pool, const json_t *copy, json_t *tags);
const char *half_deleted_text(const json_t *copy);
uint64_t disk_size_for(uint64_t size, uint64_t data_offset, uint64_t extent_size);
uint64_t new_disk_size(uint64_t size, uint64_t max_size, uint8_t data, bool witness);

/* layout.c */
const char *metadata_area_for(const struct pool *pool);
uint64_t metadata_for(uint64_t size, uint64_t chunk);
uint64_t metadata_reserve_for(uint64_t size, uint64_t chunk);
uint64_t grown_metadata(const struct pool *pool, uint64_t room);
int make_thin_pool(struct pool *pool);

/* thin.c */
void thin_release_metadata(const struct pool *pool);
const char *thin_read_metadata(const struct pool *pool, json_t *command);
int thin_finish_creation(const struct pool *pool);

/* watch.c */
json_t *pool_watch(void);

#define MAX_MACHINES	32
#define PULSE_MS	5000	/* both ends of a connection send an empty line so often */
#define SILENCE_MS	60000	/* and give the other end up after so long */

/**
 * struct lines - a connection that carries one JSON value in each line
 * @fd:		to read from
 * @heard_ms:	when the last byte came
 * @buf:	what has come, and was not taken yet
 * @len:	length of @buf
 */
struct lines {
	int fd;
	int64_t heard_ms;
	char *buf;
	size_t len;
};

/* lines.c */
void lines_send(int fd, const json_t *json);
bool lines_read(struct lines *lines);
json_t *lines_take(struct lines *lines);

/* steps.c */
const char *why_no_step(const struct context *agent, const json_t *words);

/* agent.c */
int pool_serve(struct context *ctx);

/**
 * struct machine - a machine that runs steps of a command
 * @name:	for ssh and for messages
 * @id:		is the same under each of its names
 * @away:	why it can't be reached, or NULL
 * @agent:	"dstctl pool serve", or the ssh that runs it
 * @lines:	the connection to it
 * @asked:	its reply is due
 * @reply:	the last one, until it was reported
 * @result:	the JSON that its last command has printed
 * @view:	its "pool show VOL --json", read while the name was locked
 */
struct machine {
	const char *name;
	const char *id;
	const char *away;
	struct program agent;
	struct lines lines;
	bool asked;
	const json_t *reply;
	json_t *result;
	const json_t *view;
};

/**
 * struct cluster - the machines of a command
 * @nr:		their number
 * @all:	the first one is this machine
 * @names:	the index for each name
 * @also:	a second volume that each lock includes, or NULL
 * @all_keys:	the agents get the option --all-keys. A forced command of ssh ignores that
 */
struct cluster {
	size_t nr;
	struct machine all[MAX_MACHINES];
	json_t *names;
	const char *also;
	bool all_keys;
};

/* cluster.c */
int check_volume_name(const char *volume);
int cluster_reach(struct cluster *cluster, const json_t *names);
int cluster_open(struct cluster *cluster, const char *volume, const json_t *names);
int cluster_lock(struct cluster *cluster, const char *volume);
int cluster_look(struct cluster *cluster, const char *volume);
struct machine *cluster_find(struct cluster *cluster, const char *name);
struct machine *cluster_end(struct cluster *cluster);
const char *name_in(struct cluster *cluster, const struct machine *machine, const json_t *lv);
void machine_request(struct machine *machine, json_t *request);
void machine_ask(struct machine *machine, json_t *command);
int cluster_wait(struct cluster *cluster);
int machine_run(struct cluster *cluster, struct machine *machine, json_t *command);

#endif /* DSTCTL_POOL_H */
