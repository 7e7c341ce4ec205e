// SPDX-License-Identifier: GPL-2.0
/*
 * Most instructions of a small request go into its packets, so requests should share them. But
 * many programs submit one request with each system call, and a plug ends with that call.
 *
 * Such a program has no more requests when it sleeps. A worker can't wait for that: whether it
 * preempts the program depends on their nice values, and on their recent use of the CPU. So each
 * CPU has an uncorker, a thread with SCHED_BATCH, which preempts no task. When it gets the CPU, it
 * lets the connections send. If the CPU stays busy, a timer does that.
 */
#include <linux/percpu.h>
#include <linux/sched.h>
#include <linux/smpboot.h>
#include <uapi/linux/sched/types.h>

#include "lib/compat.h"
#include "net/conn.h"
#include "net/cork.h"

#define MAX_WAIT_NS	(200 * NSEC_PER_USEC)
/* Fewer messages than this are not worth that wait. */
#define WORTH_WAITING	4
/* A program that sleeps after so many requests waits for the link, and not for the CPU. */
#define SHORT_BURST	8
/* For so many jiffies, a program is expected to behave as before. */
#define HISTORY_JIFFIES	(HZ / 20)

struct dstb_uncorker {
	raw_spinlock_t lock;		/* protects corks and added; irq-safe */
	struct list_head corks;
	u32 added;			/* calls of dstb_cork() for them */
	unsigned long in_vain;		/* jiffies of the last wait that was not worth it */
	struct hrtimer timer;
};

static DEFINE_PER_CPU(struct dstb_uncorker, uncorkers);
static DEFINE_PER_CPU(struct task_struct *, threads);

/* Returns how many additions have waited. */
static u32 send_all(struct dstb_uncorker *uncorker)
{
	struct dstb_cork *cork, *next;
	unsigned long flags;
	u32 added;

	raw_spin_lock_irqsave(&uncorker->lock, flags);
	list_for_each_entry_safe(cork, next, &uncorker->corks, entry) {
		list_del(&cork->entry);
		/* A task that still saw cork->uncorker set has queued its message before this. */
		xchg(&cork->uncorker, NULL);
		dstb_conn_send_later(cork->conn);
	}
	added = uncorker->added;
	uncorker->added = 0;
	hrtimer_try_to_cancel(&uncorker->timer);
	raw_spin_unlock_irqrestore(&uncorker->lock, flags);
	return added;
}

static enum hrtimer_restart timer_fn(struct hrtimer *timer)
{
	struct dstb_uncorker *uncorker = container_of(timer, struct dstb_uncorker, timer);

	/* The program polls or computes, so it would wait in vain each time. */
	if (send_all(uncorker) < WORTH_WAITING)
		WRITE_ONCE(uncorker->in_vain, jiffies);
	return HRTIMER_NORESTART;
}

static bool is_recent(unsigned long stamp)
{
	return jiffies - stamp < HISTORY_JIFFIES;
}

/*
 * A burst is what one task submits without sleeping. Returns true if this task goes on with one,
 * and bursts have been long. That is only a hint, so CPUs may race here.
 */
static bool expects_more(struct dstb_cork *cork)
{
	unsigned long burst = (unsigned long)current + current->nvcsw;
	u32 length = READ_ONCE(cork->burst) == burst ? READ_ONCE(cork->length) + 1 : 1;

	WRITE_ONCE(cork->burst, burst);
	WRITE_ONCE(cork->length, length);
	if (length > SHORT_BURST)
		WRITE_ONCE(cork->was_long, jiffies);
	return length > 1 && is_recent(READ_ONCE(cork->was_long));
}

static void wait_for_more(struct dstb_uncorker *uncorker, struct dstb_cork *cork)
{
	unsigned long flags;

	raw_spin_lock_irqsave(&uncorker->lock, flags);
	uncorker->added++;
	if (!cmpxchg(&cork->uncorker, NULL, uncorker)) {
		list_add_tail(&cork->entry, &uncorker->corks);
		if (list_is_singular(&uncorker->corks)) {
			hrtimer_start(&uncorker->timer, MAX_WAIT_NS, HRTIMER_MODE_REL_PINNED);
			wake_up_process(this_cpu_read(threads));
		}
	}
	raw_spin_unlock_irqrestore(&uncorker->lock, flags);
}

/**
 * dstb_cork() - send the queued messages of a connection together with those that follow
 * @cork:	of the connection
 *
 * A worker sends them. It is woken at the latest when this task sleeps, or after 0.2 ms.
 *
 * Context: process; does not sleep.
 */
void dstb_cork(struct dstb_cork *cork)
{
	struct dstb_uncorker *uncorker = get_cpu_ptr(&uncorkers);

	/* A worker that is pending has not preempted this task, and sends all for free. */
	if (expects_more(cork) && !is_recent(READ_ONCE(uncorker->in_vain)) &&
	    !work_pending(&cork->conn->tx_work))
		wait_for_more(uncorker, cork);
	else
		dstb_conn_send_later(cork->conn);
	put_cpu_ptr(&uncorkers);
}

/**
 * dstb_cork_exit() - take a cork from its uncorker, so that it can be freed
 * @cork:	the cork; nothing is added to it any more
 *
 * Context: any.
 */
void dstb_cork_exit(struct dstb_cork *cork)
{
	struct dstb_uncorker *uncorker;
	unsigned long flags;
	int cpu;

	/* An uncorker uses the connection after it clears cork->uncorker. So take each lock. */
	for_each_possible_cpu(cpu) {
		uncorker = per_cpu_ptr(&uncorkers, cpu);
		raw_spin_lock_irqsave(&uncorker->lock, flags);
		if (READ_ONCE(cork->uncorker) == uncorker)
			list_del(&cork->entry);
		raw_spin_unlock_irqrestore(&uncorker->lock, flags);
	}
}

static void thread_setup(unsigned int cpu)
{
	const struct sched_attr attr = { .sched_policy = SCHED_BATCH };

	WARN_ON_ONCE(sched_setattr_nocheck(current, &attr));
}

static int thread_should_run(unsigned int cpu)
{
	return !list_empty(&per_cpu(uncorkers, cpu).corks);
}

static void thread_fn(unsigned int cpu)
{
	send_all(per_cpu_ptr(&uncorkers, cpu));
}

static struct smp_hotplug_thread hotplug = {
	.store = &threads,
	.setup = thread_setup,
	.thread_should_run = thread_should_run,
	.thread_fn = thread_fn,
	.thread_comm = "dstb_cork/%u",
};

/* Starts the uncorkers when the module is loaded. Returns 0 or a negative errno. */
int dstb_corks_init(void)
{
	int cpu;

	for_each_possible_cpu(cpu) {
		struct dstb_uncorker *uncorker = per_cpu_ptr(&uncorkers, cpu);

		raw_spin_lock_init(&uncorker->lock);
		INIT_LIST_HEAD(&uncorker->corks);
		dstb_hrtimer_setup(&uncorker->timer, timer_fn);
	}
	return smpboot_register_percpu_thread(&hotplug);
}

/* Ends the uncorkers. No cork may be left. */
void dstb_corks_exit(void)
{
	int cpu;

	smpboot_unregister_percpu_thread(&hotplug);
	for_each_possible_cpu(cpu)
		hrtimer_cancel(&per_cpu(uncorkers, cpu).timer);
}
