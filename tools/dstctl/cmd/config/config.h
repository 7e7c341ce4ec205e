/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The configuration file that "config save" writes and "config restore" reads. It is a JSON object
 * with "version", "policies", "exports" and "volumes".
 */
#ifndef DSTCTL_CONFIG_H
#define DSTCTL_CONFIG_H

#include <fcntl.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

#define CONFIG_VERSION	1
#define SERVICES_FOLDER	CONFIG_FOLDER "/services"	/* a file for each volume, a unit a line */
#define CURRENT_FOLDER	CONFIG_FOLDER "/current"	/* see current_disks.c */

/**
 * struct saved - a policy, export or volume of the configuration
 * @name:	its name
 * @json:	its settings
 * @spare_exports: for a volume: the exports that are no saved node of any volume, or NULL
 * @why:	why it could not be started; to be freed
 */
struct saved {
	const char *name;
	const json_t *json;
	const json_t *spare_exports;
	char *why;
};

/* config_check.c */
const char *config_check_frame(const json_t *all);
const char *config_check_top(const json_t *all);
const char *config_check_entry(const char *array, const json_t *json);
const char *config_check(const json_t *all);

/* config_start.c. Each start_*() returns 0, or -1 after an error. */
int start_policy(const struct context *ctx, struct saved *item);
int start_export(const struct context *ctx, struct saved *item);
int start_volume(const struct context *ctx, struct saved *item, const struct inventory *inventory);
bool volume_runs(const struct context *ctx, const struct saved *item);
bool disks_are_in_place(const struct saved *item, const struct inventory *inventory);

/* config_save.c */
int write_config(const json_t *all, const char *path);
int write_json(const json_t *json, const char *path);
int save_exported_node(const struct context *ctx, const char *export);

/* entries.c */
void index_entry(json_t *index, json_t *entry);
json_t *index_entries(const json_t *array);
const json_t *find_entry(const json_t *index, const char *key, const json_t *other);
bool has_entry(const json_t *index, const json_t *other);

/* file_problems.c */
json_t *broken_files(void);

/* settings.c */
bool config_mentions(const char *word);
int check_rename(const struct context *ctx, const char *old, const char *name);
int update_saved(const char *kind, const char *id, const json_t *now, const char *const *keys);

/* volume_services.c */
int forget_services(const char *volume);

/* current_disks.c */
void note_current_disks(const struct context *ctx, const char *name);
void refresh_current_disks(const struct context *ctx, const char *name);
int forget_current_disks(const char *volume);
bool are_current_half(const char *volume, const struct scan *scan);

#endif /* DSTCTL_CONFIG_H */
