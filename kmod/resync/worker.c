// SPDX-License-Identifier: GPL-2.0
/*
 * The worker asks its jobs how urgent their next step is, and takes the most urgent one. No other
 * place decides between jobs.
 *
 * It works in rounds. A job leaves the round when it is done, or can't go on. So it never holds up
 * those that are less urgent. A kick begins a new round, and so does the time for another try.
 */
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "lib/wait.h"
#include "resync/resync.h"

#define RETRY	(1UL * HZ)	/* until a job that could not go on gets another try */
#define RETRY_MAX (16UL * HZ)	/* likewise, for a rebuild that keeps failing */
#define TURN	(10UL * HZ)	/* of jobs that are equally urgent */

/* A job, while the worker runs. */
struct entry {
	const struct dstb_job *job;
	enum dstb_urgency urgency;
	enum dstb_step state;
	unsigned long used;	/* jiffies, since it has last left a round */
};

struct schedule {
	struct dstb_sync *sync;
	struct entry *entries;	/* the last one has no job */
	struct entry *turn;	/* the one whose copies may be under way, or NULL */
	unsigned long retry;	/* jiffies of the next round, or 0 if no job waits for it */
};

static void end_turn(struct schedule *s)
{
	dstb_copies_finish(s->sync);
	if (s->turn && s->turn->job->end_turn)
		s->turn->job->end_turn(s->sync);
	s->turn = NULL;
}

static void begin_round(struct schedule *s)
{
	struct entry *e;

	end_turn(s);
	atomic_xchg(&s->sync->kicked, 0); /* then look for work: pairs with dstb_resync_kick() */
	for (e = s->entries; e->job; e++)
		e->state = DSTB_STEP_MORE;
	s->retry = 0;
	s->sync->next_lost = 0;
	s->sync->resync.single_copy_cursor = 0;
}

/* A resync and a healing can both take days. Among equals, the one that has had less time wins. */
static bool comes_before(const struct entry *a, const struct entry *b)
{
	return a->urgency != b->urgency ? a->urgency < b->urgency : a->used / TURN < b->used / TURN;
}

static struct entry *most_urgent(struct schedule *s)
{
	struct entry *best = NULL, *e;

	for (e = s->entries; e->job; e++) {
		if (e->state != DSTB_STEP_MORE)
			continue;
		e->urgency = e->job->urgency(s->sync);
		if (e->urgency != DSTB_URGENCY_NONE && (!best || comes_before(e, best)))
			best = e;
	}
	return best;
}

static void take_step(struct schedule *s, struct entry *e)
{
	struct dstb_sync *sync = s->sync;
	unsigned long began = jiffies, retry;

	s->turn = e;
	e->state = e->job->step(sync);
	dstb_sync_obey_limit(sync);
	dstb_copier_get(sync); /* a locked region should not wait for its first copier */
	dstb_copies_reap(sync);
	e->used += jiffies - began;
	if (e->state == DSTB_STEP_LATER) {
		/* A bad disk makes each try slow. The other jobs get as much time. */
		retry = (jiffies + clamp(e->used, RETRY, TURN)) | 1;
		if (!s->retry || time_after(retry, s->retry))
			s->retry = retry;
	}
	if (e->state != DSTB_STEP_MORE)
		e->used = 0;
}

/* Each round gives a step to a long job, so that frequent kicks can't starve those. */
static bool ends_round(const struct schedule *s, const struct entry *last)
{
	return last->state == DSTB_STEP_MORE && last->urgency >= DSTB_URGENCY_COPIES &&
	       (atomic_read(&s->sync->kicked) || (s->retry && time_after(jiffies, s->retry)));
}

/* Returns true if all jobs are done. */
static bool run_jobs(struct dstb_sync *sync)
{
	struct entry entries[] = {
		{ &dstb_repair_job }, { &dstb_verify_job }, { sync->mover->recheck },
		{ &dstb_restore_lost_job }, { &dstb_resync_job }, { sync->mover->move },
		{ &dstb_check_job }, { &dstb_scrub_job }, { &dstb_summing_job }, {}
	};
	struct schedule s = { .sync = sync, .entries = entries };
	struct entry *next;

	begin_round(&s);
	while (!READ_ONCE(sync->stop)) {
		next = most_urgent(&s);
		if (s.turn && next != s.turn) {
			end_turn(&s); /* its results may change the choice */
			continue;
		}
		if (!next)
			return !s.retry;
		take_step(&s, next);
		if (ends_round(&s, next))
			begin_round(&s);
		cond_resched();
	}
	end_turn(&s);
	return false;
}

/*
 * Returns the new value of sync->running. The worker does not begin in a stop, a quiesce or a
 * replay.
 */
static bool set_running(struct dstb_sync *sync, bool running)
{
	guard(spinlock_irq)(&sync->lock);
	sync->running = running && !READ_ONCE(sync->stop) && !READ_ONCE(sync->set->quiesced) &&
			READ_ONCE(sync->set->torn) != DSTB_TORN_ANY;
	return sync->running;
}

/* Returns true if the worker uses the volume now. Any context. */
bool dstb_resync_is_running(struct dstb_sync *sync)
{
	guard(spinlock_irqsave)(&sync->lock);
	return sync->running;
}

/*
 * With parity, each try reads all shards, and writes the stripes that have enough of them again.
 * The other stripes may wait for a disk for days. A node that returns kicks the worker.
 */
static unsigned long retry_delay(const struct dstb_sync *sync)
{
	unsigned long since = sync->resync.failing_since;

	return sync->path->parity && since ? clamp(jiffies - since, RETRY, RETRY_MAX) : RETRY;
}

static void sync_work_fn(struct work_struct *work)
{
	struct dstb_sync *sync = container_of(to_delayed_work(work), struct dstb_sync, work);
	unsigned int noio;
	bool done;

	/* set->max_sectors is not known yet. dstb_member_start() kicks the worker later. */
	if (!READ_ONCE(sync->set->started) || !set_running(sync, true))
		return;
	noio = memalloc_noio_save();
	/* Allocate before a region is locked, so that no request waits for this memory. */
	done = dstb_copiers_init(sync) && run_jobs(sync);
	dstb_copiers_exit(sync);
	dstb_write_intent_sweep(sync->wi);
	if (done)
		xa_destroy(&sync->unreadable);
	else if (!READ_ONCE(sync->stop))
		queue_delayed_work(sync->wq, &sync->work, retry_delay(sync));
	memalloc_noio_restore(noio);
	set_running(sync, false);
	wake_up_all(&sync->wi->wait);
	dstb_wake_var(sync->set); /* the copies may be equal now */
}

/* ---- control ---- */

static void ask_to_stop(struct dstb_sync *sync)
{
	WRITE_ONCE(sync->stop, true);
	wake_up(&sync->set->endpoints.bulk_wait);
	wake_up_all(&sync->wi->wait);
	dstb_wake_var(sync->set);
}

/**
 * dstb_resync_stop() - stop the worker permanently
 * @sync:	the worker, or NULL
 *
 * Context: process; sleeps until the worker's I/O has ended.
 */
void dstb_resync_stop(struct dstb_sync *sync)
{
	if (!sync)
		return;
	ask_to_stop(sync);
	disable_delayed_work_sync(&sync->work);
}

static void restart_worker(struct dstb_sync *sync)
{
	scoped_guard(spinlock_irq, &sync->lock)
		WRITE_ONCE(sync->stop, false);
	dstb_resync_kick(sync);
}

/**
 * dstb_resync_pause() - stop the worker until dstb_resync_resume()
 * @sync:	the worker
 * @ms:		how long to wait for the worker's I/O, in milliseconds
 *
 * Context: process, may sleep. The caller holds the volume's control_lock.
 * Return: 0, -ETIMEDOUT or -EINTR. After an error, the worker continues.
 */
int dstb_resync_pause(struct dstb_sync *sync, u32 ms)
{
	long left;

	if (sync->pauses++)
		return 0;
	ask_to_stop(sync);
	left = wait_event_interruptible_timeout(sync->wi->wait, !dstb_resync_is_running(sync),
						msecs_to_jiffies(ms));
	if (left > 0)
		return 0;
	sync->pauses--;
	restart_worker(sync);
	return left ? -EINTR : -ETIMEDOUT;
}

/**
 * dstb_resync_resume() - resume the worker after dstb_resync_pause()
 * @sync:	the worker
 *
 * Context: process.
 */
void dstb_resync_resume(struct dstb_sync *sync)
{
	if (--sync->pauses)
		return;
	dstb_resync_forget_policy(sync);
	sync->summing.runs = false; /* a command may have set the pass back */
	restart_worker(sync);
}

/**
 * dstb_resync_init() - create the worker of a volume
 * @syncp:	gets the worker
 * @path:	the I/O path of the volume
 * @ops:	callbacks to the owner
 * @last_scrub:	what the superblock says about earlier scrubs
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_resync_exit() in both cases.
 */
int dstb_resync_init(struct dstb_sync **syncp, struct dstb_io_path *path,
		     const struct dstb_sync_ops *ops, const struct dstb_scrub_result *last_scrub)
{
	struct dstb_sync *sync = kvzalloc(sizeof(*sync), GFP_KERNEL);
	struct dstb_write_intent *wi = path->wi;

	if (!sync)
		return -ENOMEM;
	*syncp = sync;
	sync->set = wi->set;
	sync->wi = wi;
	sync->path = path;
	sync->ops = ops;
	sync->status.last = *last_scrub;
	sync->resync.ahead_from = jiffies;
	sync->verified = jiffies;
	wi->damage->reverify = wi->set->map.nr_suspect;
	spin_lock_init(&sync->lock);
	mutex_init(&sync->damage_lock);
	mutex_init(&sync->suspect_lock);
	xa_init(&sync->unreadable);
	INIT_KFIFO(sync->repairs);
	INIT_DELAYED_WORK(&sync->work, sync_work_fn);
	init_waitqueue_head(&sync->copier_ended);
	INIT_LIST_HEAD(&sync->copies);
	INIT_LIST_HEAD(&sync->idle_copiers);
	INIT_LIST_HEAD(&sync->running_copiers);
	/* No rescuer: requests wait only for a resync that already has a worker. */
	sync->wq = alloc_workqueue("dstb-sync-%s", WQ_UNBOUND, 1, sync->set->client.name);
	return sync->wq ? 0 : -ENOMEM;
}

/**
 * dstb_resync_exit() - free the worker
 * @sync:	the stopped worker, or NULL
 *
 * Context: process, may sleep.
 */
void dstb_resync_exit(struct dstb_sync *sync)
{
	if (!sync)
		return;
	if (sync->wq)
		destroy_workqueue(sync->wq);
	xa_destroy(&sync->unreadable);
	kvfree(sync);
}
