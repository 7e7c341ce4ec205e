/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The main thread's events and its timer.
 *
 * An event only does I/O, and calls loop_changed() if more is to be done. After the events, the
 * main thread looks at all objects and takes their next steps. Only that pass frees an object.
 */
#ifndef DST_SERVE_LOOP_H
#define DST_SERVE_LOOP_H

#include <sys/epoll.h>

#include "log.h"

/* A file descriptor that the loop waits for. @fd is -1 when it is closed. */
struct watch {
	int fd;
	u32 events;
	void (*ready)(struct watch *watch, u32 events);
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

#endif /* DST_SERVE_LOOP_H */
