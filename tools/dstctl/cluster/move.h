/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Moves the nodes and the primary of a volume in pools between machines. The volume is open, see
 * pooled_open(), and has a primary. Each int is an exit status.
 */
#ifndef DSTCTL_MOVE_H
#define DSTCTL_MOVE_H

#include "cluster/new_copies.h"

/**
 * struct move - a node that a volume is to get
 * @vol:	the volume
 * @to:		the machine of the new node
 * @old:	the node that the new one replaces, or NULL
 * @like:	a node whose weight the new one gets, or NULL
 * @same_zone:	it also gets the zone of @like
 * @witness:	the new node has no data
 * @async:	the new node is at another site than the primary
 * @returns:	the primary will move to that site
 * @tag:	one more KEY=VALUE for its copy, or NULL
 */
struct move {
	struct pooled *vol;
	struct machine *to;
	const json_t *old;
	const json_t *like;
	bool same_zone;
	bool witness;
	bool async;
	bool returns;
	const char *tag;
};

/* move_primary.c */
int reopen(struct pooled *vol);
int save_on(struct pooled *vol, struct machine *machine, const char *next);
int start_on(struct pooled *vol, struct machine *machine);
int restart_on(struct pooled *vol, struct machine *machine);
int demote_primary(struct pooled *vol);

/* news.c */
#define LOOK_MS		60000	/* a wait ends after so long, even if the primary has no news */
bool is_about_to_reconnect(const json_t *status, const json_t *node);
const char *fingerprint_of(const json_t *status);
int await_news(struct pooled *vol, int ms, bool must_progress, const struct machine *to);

/* move_node.c */
const char *number_of(const json_t *node);
bool is_current(const json_t *node);
bool is_async(const struct pooled *vol, const json_t *node);
struct move replacement_of(struct pooled *vol, const json_t *node, struct machine *to);
bool is_on(const struct pooled *vol, const json_t *node, const struct machine *machine);
uint64_t replacement_size(const json_t *volume, const json_t *node);
int move_check_target(const struct move *move);
int move_check(const struct move *move);
int move_check_copy(const struct move *move);
int move_begin(const struct move *move);
int keep_startable(struct pooled *vol, bool own_changes, const char *next);
int begin_removal(struct pooled *vol, const json_t *node, bool force);
int await_removal(struct pooled *vol, const json_t *node);
int remove_node(struct pooled *vol, const json_t *node, bool force);
int report_departures(struct pooled *vol);

#endif /* DSTCTL_MOVE_H */
