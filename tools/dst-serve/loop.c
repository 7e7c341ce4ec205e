// SPDX-License-Identifier: GPL-2.0
/*
 * The main thread's events and its timer. All times are milliseconds of "jiffies".
 */
#include <sys/timerfd.h>
#include <unistd.h>

#include "loop.h"

#define BATCH	64

static int epoll_fd;
static struct watch timer;
static bool changed;
/* The earliest deadline that loop_due() has seen in this pass. */
static unsigned long wake_at;
static bool must_wake;

/* Waits for @events on @fd, which the watch owns from now on, even if this fails. */
bool watch_add(struct watch *watch, int fd, u32 events, void (*ready)(struct watch *, u32))
{
	struct epoll_event event = { .events = events, .data.ptr = watch };

	*watch = (struct watch) { fd, events, ready };
	if (fd >= 0 && !epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event))
		return true;
	watch_close(watch);
	return false;
}

void watch_set(struct watch *watch, u32 events)
{
	struct epoll_event event = { .events = events, .data.ptr = watch };

	if (watch->fd >= 0 && watch->events != events)
		epoll_ctl(epoll_fd, EPOLL_CTL_MOD, watch->fd, &event);
	watch->events = events;
}

void watch_close(struct watch *watch)
{
	if (watch->fd < 0)
		return;
	/* A child process may have the same file open for a moment. */
	epoll_ctl(epoll_fd, EPOLL_CTL_DEL, watch->fd, NULL);
	close(watch->fd);
	watch->fd = -1;
}

static void timer_ready(struct watch *watch, u32 events)
{
	changed = true;
}

bool loop_init(void)
{
	epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	return watch_add(&timer, timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC), EPOLLIN,
			 timer_ready);
}

/* Handles one batch of events. */
void loop_wait(bool block)
{
	struct epoll_event events[BATCH];
	int nr = epoll_wait(epoll_fd, events, BATCH, block ? -1 : 0), i;

	for (i = 0; i < nr; i++) {
		struct watch *watch = events[i].data.ptr;

		if (watch->fd >= 0)
			watch->ready(watch, events[i].events);
	}
}

/* Asks for a pass over all objects. */
void loop_changed(void)
{
	changed = true;
}

/* Returns true if a pass must begin. */
bool loop_take_change(void)
{
	if (!changed)
		return false;
	changed = false;
	must_wake = false;
	return true;
}

/* Returns true if the time has come. Otherwise there will be another pass then. */
bool loop_due(unsigned long deadline)
{
	if (!time_before(jiffies, deadline))
		return true;
	if (!must_wake || time_before(deadline, wake_at))
		wake_at = deadline;
	must_wake = true;
	return false;
}

/* Ends a pass. Without a deadline, the thread sleeps until the next event. */
void loop_arm(void)
{
	long ms = must_wake ? max((long)(wake_at - jiffies), 1L) : 0;
	struct itimerspec in = { .it_value = { ms / 1000, ms % 1000 * 1000000 } };

	timerfd_settime(timer.fd, 0, &in, NULL);
}
