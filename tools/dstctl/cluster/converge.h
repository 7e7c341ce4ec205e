/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The loop that carries out the move of a volume, for the timer and for commands. Each int is an
 * exit status.
 */
#ifndef DSTCTL_CONVERGE_H
#define DSTCTL_CONVERGE_H

#include "cluster/view.h"

/**
 * struct outcome - how far converge() has come
 * @memory:	from memory_load(), or NULL. Gets refusals and relapses
 * @quiet:	print no events
 * @wait:	why the move does not go on now; WAIT_NONE if the volume has no move any more
 * @text:	@wait in words
 * @moved:	a move has ended with the node on its new machine
 * @refusal:	why the new machine has not taken the node, or NULL
 */
struct outcome {
	json_t *memory;
	bool quiet;
	enum wait wait;
	const char *text;
	bool moved;
	const char *refusal;
};

/* converge.c */
const char *fingerprint_of(const json_t *status);
int converge(struct pooled *vol, struct outcome *outcome);
int converge_volume(const struct context *ctx, const json_t *status, struct outcome *outcome,
		    bool waits);
int settle_move(struct pooled *vol, const json_t *node, bool agrees, bool *moved);

/* healer.c */
int heal_volumes(const struct context *ctx, json_t *(*read_status)(const struct context *ctx,
								   const char *name));

#endif /* DSTCTL_CONVERGE_H */
