/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/* The part of libdstbpf that listens to events. Include dst.h, and not this file. */
#ifndef DST_DST_EVENTS_H
#define DST_DST_EVENTS_H

/* Events */

/**
 * dst_events__open() - begin to listen to events
 * @handle:	the handle. Free it after the listener
 * @events:	the listener, for dst_events__close()
 *
 * Return: 0 or a negative errno.
 */
int dst_events__open(struct dst_handle *handle, struct dst_events **events);

/**
 * dst_events__fd() - get a file descriptor for poll()
 * @events:	the listener
 *
 * Return: a file descriptor that is readable when there are events.
 */
int dst_events__fd(const struct dst_events *events);

/**
 * dst_events__wait() - wait for events
 * @events:	the listener
 * @timeout_ms:	how long, in milliseconds; -1: no limit
 * @fn:		is called for each event
 * @arg:	for @fn
 *
 * Return: the number of events, which can be 0 before the time is over, or a negative errno:
 * -ENOBUFS if events were lost (read the states again, and go on), -EINTR after a signal,
 * -ECANCELED if @fn returned non-zero, -ENODEV if the module was unloaded (close the listener).
 */
int dst_events__wait(struct dst_events *events, int timeout_ms,
		     int (*fn)(const struct dst_event_info *info, void *arg), void *arg);

/**
 * dst_events__close() - stop listening to events
 * @events:	the listener, or NULL
 */
void dst_events__close(struct dst_events *events);

#endif /* DST_DST_EVENTS_H */
