/* SPDX-License-Identifier: GPL-2.0 */
/*
 * One volume in pools, open on all its machines. Each int is an exit status.
 */
#ifndef DSTCTL_CLUSTER_POOLED_H
#define DSTCTL_CLUSTER_POOLED_H

#include "cluster/catch_up.h"
#include "cluster/long_names.h"

/* This tag is "yes" in a copy that must not stand by until its machine has the services. */
#define UNIQUE_NAME	"unique_name"
#define NEEDS_SERVICES	"needs_services"

/**
 * struct pooled - a volume in pools, as its machines see it
 * @ctx:	the command line
 * @name:	of the volume
 * @uuid:	of the volume, or NULL if no machine has a copy
 * @copy:	the name of its copies
 * @key:	the name of their key, or NULL
 * @class:	of its pools; "" for none. NULL until a copy or the caller tells it
 * @primary:	where it runs, or NULL
 * @volume:	its status there
 * @cluster:	its machines
 */
struct pooled {
	const struct context *ctx;
	const char *name;
	const char *uuid;
	const char *copy;
	const char *key;
	const char *class;
	struct machine *primary;
	const json_t *volume;
	struct cluster cluster;
};

/* standbys.c */
bool machine_has_services(const struct machine *machine);
int stand_by(struct pooled *vol, struct machine *machine);
int pooled_failover(const struct context *ctx);
int take_first_snapshot(struct pooled *vol, struct machine *machine);

/* pooled.c */
int pooled_open(struct pooled *vol, const struct context *ctx, const json_t *machines);
int pooled_open_settled(struct pooled *vol, const struct context *ctx, const json_t *machines);
int pooled_read(struct pooled *vol, const struct context *ctx);
int pooled_find_copy(struct pooled *vol);
int check_same_volume(struct pooled *vol, const json_t *machines);
int check_exists(const struct pooled *vol);
int check_runs(struct pooled *vol);
int refuse_odd_size(const struct context *ctx, uint64_t size);
const json_t *copy_on(const struct pooled *vol, const struct machine *machine);
const json_t *export_on(const struct pooled *vol, const struct machine *machine);
bool is_async_on(const struct pooled *vol, const struct machine *machine);
const json_t *running_on(const struct pooled *vol, const struct machine *machine);
const json_t *node_on(const struct pooled *vol, const struct machine *machine);
const char *place_on(const struct pooled *vol, const struct machine *machine);
const char *why_unusable(const struct machine *machine);
bool has_old_release(const struct machine *machine);
int refuse_old_for_guest(const struct machine *machine);
int check_usable(const struct machine *machine);
int share_key(struct pooled *vol, const json_t *machines);
int check_fits(const struct pooled *vol, const struct machine *machine, uint64_t disk_size);
const json_t *pool_on(const struct pooled *vol, const struct machine *machine, bool witness);
int check_new_copy(const struct pooled *vol, const struct machine *machine, uint64_t disk_size,
		   bool witness, bool async);
uint64_t disk_size_of(const struct pooled *vol, uint64_t size);
json_t *create_words(const struct pooled *vol, uint64_t disk_size, bool witness,
		     const json_t *machines);
const char *long_name_option(const struct pooled *vol);
int await_given_up(struct pooled *vol);
int await_tags(struct pooled *vol);
int tag_copies(struct pooled *vol, const char *tag);
int note_departure(struct pooled *vol, const struct machine *machine);
int note_update(struct pooled *vol, const struct machine *machine);
int reach_departures(struct pooled *vol, const char *name);
int check_no_other_standby(struct pooled *vol);
int make_ready(struct pooled *vol);

#endif /* DSTCTL_CLUSTER_POOLED_H */
