/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The main thread's events, its timer, and the log.
 *
 * An event only does I/O, and calls loop_changed() if more is to be done. After the events, the
 * main thread looks at all objects and takes their next steps. Only that pass frees an object.
 */
#ifndef DST_SERVE_LOOP_H
#define DST_SERVE_LOOP_H

#include <sys/epoll.h>

#include "lib/user_kernel.h"

#define ERROR_SIZE	512	/* of each buffer for a message that is called "error" */

/* A file descriptor that the loop waits for. @fd is -1 when it is closed. */
struct watch {
	int fd;
	u32 events;
	void (*ready)(struct watch *watch, u32 events);
};

/* Allows a number of log lines in each period. */
struct rate {
	unsigned long since;
	u32 lines;
};

bool loop_init(void);
void loop_wait(bool block);
void loop_changed(void);
bool loop_take_change(void);
bool loop_due(unsigned long deadline);
void loop_arm(void);

bool watch_add(struct watch *watch, int fd, u32 events, void (*ready)(struct watch *, u32));
void watch_set(struct watch *watch, u32 events);
void watch_close(struct watch *watch);

__printf(1, 2) void say(const char *format, ...);
__printf(2, 3) bool fail(char *error, const char *format, ...);
bool rate_allows(struct rate *rate, u32 lines, unsigned long period_ms);

#endif /* DST_SERVE_LOOP_H */
