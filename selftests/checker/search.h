/* SPDX-License-Identifier: GPL-2.0 */
/* What the search in main.c and a world know of each other. */
#ifndef _SEARCH_H
#define _SEARCH_H

struct world;

/* A step has led from the current state to @next. */
void reach(struct world *next, const char *what, unsigned int host, unsigned int which);
/* The current state, or a step from it, breaks a promise. */
void broken(const char *promise);

void world_parse(int argc, char **argv);
void world_init(struct world *w);
void world_settle(struct world *w);
void world_steps(const struct world *w);

#endif /* _SEARCH_H */
