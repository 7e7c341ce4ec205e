/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The loop that carries out the move of a volume, for the timer and for commands. Each int is an
 * exit status.
 */
#ifndef DSTCTL_CONVERGE_H
#define DSTCTL_CONVERGE_H

#include "cluster/crew.h"
#include "cluster/view.h"

/**
 * struct outcome - how far converge() has come
 * @memory:	from memory_load(), or NULL
 * @quiet:	print no events
 * @wait:	why the move does not go on now; WAIT_NONE if the volume has no move any more
 * @text:	@wait in words
 * @ordered:	the machine that gets the data of an order, or NULL
 * @moved:	a move has ended with the node on its new machine
 * @refusal:	why the new machine has not taken the node, or NULL
 * @refused_by:	the id of its pool
 * @relapsed:	the uuid of an old node for whose sake the rebuild was dropped, or NULL
 */
struct outcome {
	const json_t *memory;
	bool quiet;
	enum wait wait;
	const char *text;
	const struct machine *ordered;
	bool moved;
	const char *refusal;
	const char *refused_by;
	const char *relapsed;
};

/* converge.c */
int store_phase(struct pooled *vol, enum move_phase phase);
int mark_ready(struct pooled *vol, struct machine *machine);
int converge(struct pooled *vol, struct outcome *outcome);
int await_move(struct pooled *vol, struct outcome *outcome);
int open_job(struct pooled *vol, const struct context *ctx, const json_t *job);

/* order.c */
int order_begin(const struct move *move);
int order_complete(const struct move *move);
int settle_move(struct pooled *vol, const json_t *node, bool agrees, bool *moved);

/* healer.c */
bool heal_volumes(const struct context *ctx, json_t *(*read_status)(const struct context *ctx,
								    const char *name));

#endif /* DSTCTL_CONVERGE_H */
