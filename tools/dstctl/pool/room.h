/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a pool can still take. The checks need only pool_json(), so they also work for the pools of
 * other machines. Each returns an exit status, and has printed the error.
 */
#ifndef DSTCTL_ROOM_H
#define DSTCTL_ROOM_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct pool;

/* account.c */
void add_account(const struct pool *pool, json_t *json);
json_t *count_tag(const struct pool *pool);
const char *family_of(const json_t *lv);
bool is_auto(const json_t *snapshot, const json_t *copy);
bool is_temporary_clone(const json_t *lv);
bool is_unfinished_clone(const json_t *lv);
uint64_t mapping_bytes(uint64_t bytes, uint64_t chunk);

/* room_checks.c */
int check_counter(const json_t *pool, const char *machine);
int check_promise(const json_t *pool, const char *machine, uint64_t bytes);
int check_room(const json_t *pool, const char *machine, uint64_t bytes);
int check_copy_room(const json_t *pool, const char *machine, const json_t *copy, uint64_t size,
		    bool async);
int check_pinning(const json_t *pool, const char *machine, uint64_t bytes, bool parity);
int check_snapshot_room(const json_t *pool, const char *machine, uint64_t bytes, bool parity);
int provide_room(const struct pool *pool, const json_t *json, uint64_t bytes);

#endif /* DSTCTL_ROOM_H */
