// SPDX-License-Identifier: GPL-2.0
/*
 * Counts requests for each CPU, and switches all meters off when nobody has asked for a while.
 */
#include <linux/mutex.h>
#include <linux/percpu.h>
#include <linux/workqueue.h>

#include "lib/meter.h"

DEFINE_STATIC_KEY_FALSE(dstb_metering);

static DEFINE_MUTEX(switch_lock);	/* protects dstb_metering and off_at */
static unsigned long off_at;		/* jiffies; valid while the meters are on */

static enum dst_io_op kind_of(enum req_op op)
{
	switch (op) {
	case REQ_OP_READ:
		return DST_IO_OP_READ;
	case REQ_OP_WRITE:
		return DST_IO_OP_WRITE;
	case REQ_OP_FLUSH:
		return DST_IO_OP_FLUSH;
	default:
		return DST_IO_OP_ERASE;
	}
}

/**
 * dstb_meter_count() - count a request or a leg that has ended
 * @meter:	the meter
 * @req:	the request
 * @started_ns:	from dstb_meter_start()
 *
 * Context: any. The caller tests dstb_metering first.
 */
void dstb_meter_count(struct dstb_meter *meter, const struct dstb_request *req, u64 started_ns)
{
	struct dstb_counts __percpu *counts = READ_ONCE(meter->counts);
	u64 took = ktime_get_ns() - started_ns;
	u32 bucket = min(fls64(div_u64(took, NSEC_PER_USEC)), DSTB_METER_BUCKETS - 1);
	enum dst_io_op kind = kind_of(req->op);

	if (!counts || !started_ns)
		return;
	this_cpu_add(counts->ops[kind].sectors, req->nr_sectors);
	this_cpu_add(counts->ops[kind].busy_ns, took);
	this_cpu_inc(counts->ops[kind].histogram[bucket]);
}

/**
 * dstb_meter_read() - sum up the counts of all CPUs
 * @meter:	the meter
 * @spare:	from dstb_meter_alloc(). If @meter has no memory yet, it takes that of @spare
 * @sum:	gets the counts since the first call
 *
 * Context: any.
 */
void dstb_meter_read(struct dstb_meter *meter, struct dstb_meter *spare, struct dstb_counts *sum)
{
	const struct dstb_op_counts *from;
	struct dstb_op_counts *to;
	int cpu, i;

	if (!cmpxchg(&meter->counts, NULL, spare->counts))
		spare->counts = NULL;
	memset(sum, 0, sizeof(*sum));
	for_each_possible_cpu(cpu) {
		from = per_cpu_ptr(meter->counts, cpu)->ops;
		for (to = sum->ops; to < sum->ops + DSTB_METER_OPS; to++, from++) {
			to->sectors += READ_ONCE(from->sectors);
			to->busy_ns += READ_ONCE(from->busy_ns);
			for (i = 0; i < DSTB_METER_BUCKETS; i++)
				to->histogram[i] += READ_ONCE(from->histogram[i]);
		}
	}
}

/**
 * dstb_meter_alloc() - give a meter its memory, unless it has that
 * @meter:	a meter that only the caller uses
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM.
 */
int dstb_meter_alloc(struct dstb_meter *meter)
{
	if (!meter->counts)
		meter->counts = alloc_percpu(struct dstb_counts);
	return meter->counts ? 0 : -ENOMEM;
}

/**
 * dstb_meter_free() - free the memory of a meter
 * @meter:	a meter that is no longer used
 *
 * Context: any.
 */
void dstb_meter_free(struct dstb_meter *meter)
{
	free_percpu(meter->counts);
}

static void switch_off_fn(struct work_struct *work)
{
	unsigned long now = jiffies;

	guard(mutex)(&switch_lock);
	if (time_before(now, off_at))
		queue_delayed_work(system_long_wq, to_delayed_work(work), off_at - now);
	else
		static_branch_disable(&dstb_metering);
}

static DECLARE_DELAYED_WORK(switch_off, switch_off_fn);

/**
 * dstb_meters_run() - make all meters count for at least some time from now
 * @ms:		the time in milliseconds
 *
 * Context: process, may sleep.
 */
void dstb_meters_run(u32 ms)
{
	unsigned long delay = msecs_to_jiffies(ms), end = jiffies + delay;

	guard(mutex)(&switch_lock);
	if (!static_key_enabled(&dstb_metering) || time_after(end, off_at))
		off_at = end;
	static_branch_enable(&dstb_metering);
	queue_delayed_work(system_long_wq, &switch_off, delay);
}

/**
 * dstb_meters_exit() - stop the timer, after the last dstb_meters_run()
 *
 * Context: process, may sleep.
 */
void dstb_meters_exit(void)
{
	disable_delayed_work_sync(&switch_off);
}
