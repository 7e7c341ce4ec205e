/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The one form of wait_var_event() that the kernel lacks.
 */
#ifndef _DSTB_WAIT_H
#define _DSTB_WAIT_H

#include <linux/jiffies.h>
#include <linux/wait_bit.h>

/*
 * Like wait_var_event_timeout(), but sleeps in the task @state. Evaluates to 0 after the timeout,
 * to -ERESTARTSYS after a signal, and else to a positive number.
 */
#define dstb_wait_var(var, condition, state, timeout)					\
	___wait_var_event(var, ___wait_cond_timeout(condition), state, 0, timeout,	\
			  __ret = schedule_timeout(__ret))

/* Returns the jiffies until @end; 0 if that has passed. */
static inline long dstb_time_left(unsigned long end)
{
	return max_t(long, end - jiffies, 0);
}

/* Wakes those who wait for @var, after a change of their condition. Any context. */
static inline void dstb_wake_var(void *var)
{
	smp_mb(); /* change, then wake */
	wake_up_var(var);
}

#endif /* _DSTB_WAIT_H */
