/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The way to the pools of other machines. The superblocks say which machines have a volume.
 * CLUSTER_FILE only has hints for ssh, and notes of work that some machine still has to do.
 * SETTINGS_FILE has the settings that all machines share, and the moves that are under way.
 *
 * A function that returns an int returns an exit status, and has printed the error.
 */
#ifndef DSTCTL_REMOTE_H
#define DSTCTL_REMOTE_H

#include "pool/keys.h"
#include "rules/rules.h"

#define CLUSTER_FILE	"/etc/dst/cluster.json"
#define SETTINGS_FILE	"/etc/dst/cluster-settings.json"
#define STEP_VARIABLE	"DST_IS_STEP"	/* is set for the steps of an agent, which use no ssh */
#define POOL_PROTOCOL	1	/* of "dstctl pool serve" in all releases 1.x */
#define KEEPALIVE_MS	5000	/* both ends of a connection send an empty line so often */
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

/* cluster_file.c */
#define CLUSTER_FILE_ADVICE \
	"Correct the file. If you remove it, you lose pending work that only this machine knows of"
json_t *cluster_file_load(struct file_error *error);
json_t *cluster_file_read(void);
bool is_later_setting(const json_t *entry, const json_t *than);
bool is_expired_setting(const json_t *entry);
void cluster_file_merge(json_t *file, json_t *changes);
const char *cluster_file_update(json_t *changes);

/* silence.c */
bool is_silent(const char *uri);
bool needs_probe(const char *uri);
void probe_machines(const json_t *pools, const json_t *logins);

/* steps.c */
const char *why_no_step(const struct context *agent, const json_t *words);

/* agent.c */
int pool_serve(struct context *ctx);

/**
 * struct machine - a machine that runs steps of a command
 * @name:	for messages and for cluster_find()
 * @ssh:	the name under which ssh has reached it, or NULL
 * @id:		is the same under each of its names, until it reboots
 * @pool:	the id of its pool, or ""
 * @listen:	the address of that pool, or ""
 * @away:	why it can't be reached, or NULL
 * @hello:	the first message of its agent, or NULL
 * @file:	its CLUSTER_FILE with its "settings", or NULL
 * @agent:	"dstctl pool serve", or the ssh that runs it
 * @lines:	the connection to it
 * @asked:	a request was sent, and its reply was not reported yet
 * @reply:	the last one, until it was reported
 * @result:	the JSON that its last command has printed
 * @view:	its "pool show VOL --json", read while the name was locked
 */
struct machine {
	const char *name;
	const char *ssh;
	const char *id;
	const char *pool;
	const char *listen;
	const char *away;
	const json_t *hello;
	json_t *file;
	struct program agent;
	struct lines lines;
	bool asked;
	const json_t *reply;
	json_t *result;
	const json_t *view;
};

/* Which machines may be left out although they run: ssh can't reach them. */
enum absent { ABSENT_NONE, ABSENT_UNUSED, ABSENT_ANY };

/* Whether all known machines are asked, if those reached so far know nothing of the volume. */
enum search_use { SEARCH_NEVER, SEARCH_ALLOWED, SEARCH_USED };

/**
 * struct cluster - the machines of a command
 * @nr:		their number
 * @all:	the first one is this machine
 * @names:	the index for each name, address and id of a pool
 * @failures:	the error for each name that ssh has not reached
 * @also:	a second volume that each lock includes, or NULL
 * @all_keys:	the agents get the option --all-keys. A forced command of ssh ignores that
 * @absent:	ABSENT_ANY for a command that changes nothing. ABSENT_UNUSED for healing
 * @snapshots:	also reach the machines that have only snapshots of the volume
 * @search:	cluster_open() allows it
 * @hides_warnings: the warnings of steps would mislead, so they are not printed
 */
struct cluster {
	size_t nr;
	struct machine all[MAX_MACHINES];
	json_t *names;
	json_t *failures;
	const char *also;
	bool all_keys;
	enum absent absent;
	bool snapshots;
	enum search_use search;
	bool hides_warnings;
};

/* connections.c */
bool is_ssh_name(const char *name);
int cluster_connect(struct cluster *cluster, const json_t *names);
struct machine *cluster_add(struct cluster *cluster, const char *name);
void cluster_alias(struct cluster *cluster, const char *name, const struct machine *machine);
int cluster_lock(struct cluster *cluster, const char *volume);
struct machine *cluster_find(struct cluster *cluster, const char *name);
struct machine *cluster_end(struct cluster *cluster);
void machine_request(struct machine *machine, json_t *request);
void machine_ask(struct machine *machine, json_t *command);
void machine_store(struct machine *machine, const char *part, json_t *changes);
int cluster_wait(struct cluster *cluster);
int cluster_wait_for_any(struct cluster *cluster);
void cluster_close(struct cluster *cluster);
int machine_run(struct cluster *cluster, struct machine *machine, json_t *command);

/* hints.c */
json_t *hints_for(struct cluster *cluster, const char *key);
json_t *known_pools(struct cluster *cluster);
struct machine *cluster_locate(struct cluster *cluster, const char *key);
bool pool_is_gone(struct cluster *cluster, const char *pool);
int cluster_try(struct cluster *cluster, const json_t *keys);
int cluster_require(struct cluster *cluster, const json_t *keys);
int cluster_reach(struct cluster *cluster, const json_t *names);
int cluster_reach_all(struct cluster *cluster);
void share_hints(struct cluster *cluster, const struct machine *renamed);

/* machine_names.c */
json_t *machines_in(const struct context *ctx, const char *option_name);
void name_machines(json_t *volume, const json_t *file);

/* settings.c */
const json_t *setting(struct cluster *cluster, const char *id);
json_t *all_settings(struct cluster *cluster);
void share_settings(struct cluster *cluster);
json_t *edit_setting(struct cluster *cluster, json_t *changes, const char *id);
int store_settings(struct cluster *cluster, json_t *changes);
const char *machine_setting_id(struct cluster *cluster, const struct machine *machine);

/* members.c */
const json_t *machine_copy(const struct machine *machine, const char *uuid);
const json_t *machine_volume(const struct machine *machine, const char *uuid);
const json_t *machine_node(const struct machine *machine, const json_t *volume, bool is_primary);
bool is_primary_status(const json_t *volume);
bool is_pooled_primary(const json_t *volume);
void ask_for_statuses(struct cluster *cluster);
struct machine *cluster_primary(struct cluster *cluster, const char *uuid);
const json_t *latest_superblock(struct cluster *cluster, const char *uuid);
int check_volume_name(const char *volume);
int cluster_add_members(struct cluster *cluster);
int cluster_look(struct cluster *cluster, const char *volume);
int cluster_open(struct cluster *cluster, const char *volume, const json_t *names);

/* notes.c */
json_t *cluster_notes(struct cluster *cluster);
json_t *note_new(struct cluster *cluster, const char *kind, const char *volume, const char *uuid);
void note_add_pool(json_t *note, const char *pool);
void note_drop_pool(json_t *note, const char *pool);
bool note_is_for(const json_t *note, const char *pool);
int note_store(struct cluster *cluster, json_t *note);

/* key_agent.c */
const char *why_no_pool_key(const char *name);
const char *key_serve(const struct context *ctx, const json_t *request, json_t *output);

/* key_share.c */
int key_give(struct cluster *cluster, const char *name, struct machine *from, struct machine *to);
int key_restore(const char *name);
int key_rotate(struct cluster *cluster, const char *name, const json_t *names, bool force);

#endif /* DSTCTL_REMOTE_H */
