// SPDX-License-Identifier: GPL-2.0
/*
 * The threads of an export.
 *
 * To wake a thread costs more than most jobs. So one thread works through the queue of its thread
 * group, and calls a second one only when it is about to wait for the disk. It also reports
 * finished jobs in batches.
 */
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/eventfd.h>

#include "workers.h"

#define STACK_BYTES	(256 << 10)
#define BATCH_BYTES	(512 << 10)	/* a thread reports at the latest after so much data */

/**
 * struct queue - a thread group of one export
 * @lock:	protects all that follows, except @added
 * @jobs:	that no thread has taken
 * @wake:	idle threads wait here
 * @first:	number of its first thread
 * @limit:	of its threads
 * @started:	threads that were made
 * @numbered:	threads that have taken their number
 * @idle:	threads that wait for @wake, and were not woken
 * @active:	threads that will look at @jobs without waiting for the disk first
 * @stop:	the threads must end
 * @added:	there are jobs for which workers_start() has not run. For the main thread
 * @threads:	the threads
 */
struct queue {
	pthread_mutex_t lock; /* protects the counters and the jobs */
	struct list_head jobs;
	sem_t wake;
	u32 first, limit, started, numbered, idle, active;
	bool stop;
	bool added;
	pthread_t threads[NR_THREADS];
};

struct workers {
	struct queue queues[NR_GROUPS];
};

/* Finished jobs of one thread that it has not reported yet. */
struct batch {
	struct list_head jobs;
	u32 bytes;
};

static pthread_mutex_t finished_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list_head finished = { &finished, &finished };
static struct watch wakeup;

static struct job *take_first(struct list_head *jobs)
{
	struct job *job = list_empty(jobs) ? NULL : list_first_entry(jobs, struct job, list);

	if (job)
		list_del(&job->list);
	return job;
}

static void move_all(struct list_head *from, struct list_head *to)
{
	struct job *job;

	while ((job = take_first(from)))
		list_add_tail(&job->list, to);
}

static void report(struct batch *batch)
{
	bool first;

	if (list_empty(&batch->jobs))
		return;
	pthread_mutex_lock(&finished_lock);
	first = list_empty(&finished);
	move_all(&batch->jobs, &finished);
	pthread_mutex_unlock(&finished_lock);
	batch->bytes = 0;
	if (first)
		eventfd_write(wakeup.fd, 1);
}

/* The eventfd is edge-triggered, so nobody has to read its counter. */
static void wakeup_ready(struct watch *watch, u32 events)
{
	struct list_head jobs = { &jobs, &jobs };
	struct job *job;

	pthread_mutex_lock(&finished_lock);
	move_all(&finished, &jobs);
	pthread_mutex_unlock(&finished_lock);
	while ((job = take_first(&jobs)))
		job->done(job);
}

bool workers_init(void)
{
	return watch_add(&wakeup, eventfd(0, EFD_CLOEXEC), EPOLLIN | EPOLLET, wakeup_ready);
}

static void *work(void *arg);

/* Needs the lock. If this fails, the threads that exist do the work. */
static bool add_thread(struct queue *queue)
{
	pthread_attr_t attr;
	int err;

	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, STACK_BYTES);
	err = pthread_create(&queue->threads[queue->started], &attr, work, queue);
	pthread_attr_destroy(&attr);
	queue->started += !err;
	queue->active += !err;
	return !err;
}

/* Makes sure that a thread looks at the jobs soon, if one can. Releases the lock. */
static void call_thread(struct queue *queue)
{
	bool needed = !queue->active && !list_empty(&queue->jobs), wake = needed && queue->idle;

	queue->idle -= wake;
	queue->active += wake;
	if (needed && !wake && queue->started < queue->limit)
		add_thread(queue);
	pthread_mutex_unlock(&queue->lock);
	if (wake)
		sem_post(&queue->wake);
}

static void do_job(struct queue *queue, struct job *job, u32 thread, struct batch *batch)
{
	if (!job->quick || !job->quick(job, thread)) {
		pthread_mutex_lock(&queue->lock);
		queue->active--;
		call_thread(queue);
		report(batch);
		job->run(job, thread);
		pthread_mutex_lock(&queue->lock);
		queue->active++;
		pthread_mutex_unlock(&queue->lock);
	}
	batch->bytes += job->bytes;
	list_add_tail(&job->list, &batch->jobs);
	if (batch->bytes >= BATCH_BYTES)
		report(batch);
}

static void *work(void *arg)
{
	struct batch batch = { .jobs = { &batch.jobs, &batch.jobs } };
	struct queue *queue = arg;
	struct job *job;
	u32 thread;

	pthread_mutex_lock(&queue->lock);
	thread = queue->first + queue->numbered++;
	while (!queue->stop) {
		job = take_first(&queue->jobs);
		queue->active -= !job;
		queue->idle += !job;
		pthread_mutex_unlock(&queue->lock);
		if (job) {
			do_job(queue, job, thread, &batch);
		} else {
			report(&batch);
			while (sem_wait(&queue->wake))
				;
		}
		pthread_mutex_lock(&queue->lock);
	}
	pthread_mutex_unlock(&queue->lock);
	return NULL;
}

/*
 * Each thread group gets its first thread at once, so that a job can always run. Returns NULL
 * without memory or threads.
 */
struct workers *workers_new(void)
{
	static const u32 limits[NR_GROUPS] = { 1, 4, NR_THREADS - 5 };
	struct workers *workers = calloc(1, sizeof(*workers));
	u32 first = 0, group;
	bool ok = true;

	for (group = 0; workers && group < NR_GROUPS; first += limits[group++]) {
		struct queue *queue = &workers->queues[group];

		pthread_mutex_init(&queue->lock, NULL);
		INIT_LIST_HEAD(&queue->jobs);
		sem_init(&queue->wake, 0, 0);
		queue->first = first;
		queue->limit = limits[group];
		pthread_mutex_lock(&queue->lock);
		ok &= add_thread(queue);
		pthread_mutex_unlock(&queue->lock);
	}
	if (ok)
		return workers;
	workers_free(workers);
	return NULL;
}

/* Queues a job. Call workers_start() after the last one of a batch. */
void workers_add(struct workers *workers, enum group group, struct job *job)
{
	struct queue *queue = &workers->queues[group];

	pthread_mutex_lock(&queue->lock);
	list_add_tail(&job->list, &queue->jobs);
	pthread_mutex_unlock(&queue->lock);
	queue->added = true;
}

void workers_start(struct workers *workers)
{
	struct queue *queue;

	for (queue = workers->queues; queue < workers->queues + NR_GROUPS; queue++) {
		if (!queue->added)
			continue;
		queue->added = false;
		pthread_mutex_lock(&queue->lock);
		call_thread(queue);
	}
}

/* All jobs are done, so the threads end at once. */
void workers_free(struct workers *workers)
{
	struct queue *queue;
	u32 i;

	for (queue = workers->queues; queue < workers->queues + NR_GROUPS; queue++) {
		pthread_mutex_lock(&queue->lock);
		queue->stop = true;
		pthread_mutex_unlock(&queue->lock);
		for (i = 0; i < queue->started; i++)
			sem_post(&queue->wake);
		for (i = 0; i < queue->started; i++)
			pthread_join(queue->threads[i], NULL);
	}
	free(workers);
}
