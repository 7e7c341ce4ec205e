/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The requests of a volume with parity. docs/dev/parity.md has the rules.
 *
 * A read of a healthy shard has one leg, and takes no lock. All other requests wait in a queue for
 * a parity worker. The worker takes a batch of them, locks their rows, and serves them with
 * synchronous I/O. Its writes are one transaction: they go to the journal first, and then to their
 * place.
 */
#ifndef _DSTB_PARITY_H
#define _DSTB_PARITY_H

#include "parity/rows.h"

#define DSTB_PARITY_READERS	3
#define DSTB_PARITY_WRITERS	6
#define DSTB_MAX_PARITY_WORKERS	64	/* a replay makes more if all have stalled */

/**
 * struct dstb_parity_worker - serves one batch of reads or of writes, in preallocated memory
 * @parity:	of its volume
 * @rw:		READ or WRITE
 * @work:	takes a batch, and serves it
 * @list:	among the idle parity workers, or the stalled ones
 * @open:	among the open transactions. The journal's lock protects it, and the next three
 * @position:	of its transaction in the journal
 * @barrier:	the transaction goes to its place only when the committed tail has got here
 * @stored:	the journal has the transaction. In the replay: it could be read
 * @data:	the rows of the batch
 * @log:	the same memory after a header, with addresses in the journal
 * @access:	for the journal, and for rows that have no requests any more
 */
struct dstb_parity_worker {
	struct dstb_parity *parity;
	int rw;
	struct work_struct work;
	struct list_head list;
	struct list_head open;
	u64 position;
	u64 barrier;
	bool stored;
	struct dstb_rows data;
	struct dstb_rows log;
	struct dstb_row_access access;
};

enum dstb_journal_phase {
	DSTB_JOURNAL_SCANNING,	/* the replay looks for the unfinished transactions */
	DSTB_JOURNAL_REPLAYING,
	DSTB_JOURNAL_REPLAYED,	/* all of them are finished, or stalled */
	DSTB_JOURNAL_OPENING,	/* it has a new id, which is not committed yet */
	DSTB_JOURNAL_OPEN,
};

/**
 * struct dstb_journal - the journal of a volume. Positions count rows
 * @lock:	protects the rest. Nobody waits for I/O with it
 * @phase:	enum dstb_journal_phase. Read anywhere
 * @tail:	the committed one, while it is open. Else the one that records are to have
 * @asked:	the position of the last tail that was given to a commit
 * @head:	of the next transaction, also in the replay
 * @barrier:	the end of the last transaction that was aborted, or has ended erasures
 * @discarded:	@head when subextents last became unwritten
 * @open:	parity workers whose transactions are not finished, the oldest first
 * @stalled:	those of them that have no requests any more. @work tries them again
 * @err:	why they have stalled, or why the replay does not go on; or 0. Read anywhere
 * @end:	of the transactions that the replay repeats. Only @work uses it and the next three
 * @unreadable:	jiffies since which the replay can't read a transaction, or 0
 * @latest:	for each of their rows, the position of the last one that has it
 * @loaded:	the parity worker with the transaction that the replay stores again, or NULL
 * @changes:	counts the changes of all this. Read anywhere; wait for the node set
 * @work:	replay.c
 */
struct dstb_journal {
	struct mutex lock; /* protects the state of the journal, and of its transactions */
	u8 phase;
	struct dstb_tail tail;
	u64 asked;
	u64 head;
	u64 barrier;
	u64 discarded;
	struct list_head open;
	struct list_head stalled;
	int err;
	u64 end;
	unsigned long unreadable;
	struct xarray latest;
	struct dstb_parity_worker *loaded;
	u32 changes;
	struct delayed_work work;
};

/**
 * struct dstb_parity_worker_queue - the reads or the writes that wait for a parity worker
 * @requests:	the oldest first
 * @idle:	parity workers
 * @starting:	a parity worker is about to take a batch
 */
struct dstb_parity_worker_queue {
	struct list_head requests;
	struct list_head idle;
	bool starting;
};

/**
 * struct dstb_parity_ops - callbacks to the owner. They may sleep
 * @commit_lost: commits the list of lost sectors; returns false if that is not possible now
 * @commit_hidden: likewise, that new parity hides a difference. The caller holds the extent lock
 * @check:	lets the worker compare the shards of the region that has @address
 * @replayed:	work that has waited for the journal may go on
 */
struct dstb_parity_ops {
	bool (*commit_lost)(struct dstb_node_set *set);
	bool (*commit_hidden)(struct dstb_node_set *set, u32 extent);
	void (*check)(struct dstb_node_set *set, u64 address);
	void (*replayed)(struct dstb_node_set *set);
};

/**
 * struct dstb_parity - what a volume with parity has besides its I/O path
 * @path:	that path
 * @ops:	callbacks to the owner
 * @wq:		runs the parity workers and the replay. None waits for one that has not begun
 * @journal:	its journal
 * @lock:	protects the next three; irq-safe. The range lock nests inside it
 * @queues:	for READ and WRITE
 * @admitted:	writes that count in their regions, or are about to
 * @waiting:	the other writes
 * @nr_workers:	length of @workers. Only the journal's work changes it
 * @workers:	all of them
 */
struct dstb_parity {
	struct dstb_io_path *path;
	const struct dstb_parity_ops *ops;
	struct workqueue_struct *wq;
	struct dstb_journal journal;
	spinlock_t lock; /* protects queues, admitted, waiting */
	struct dstb_parity_worker_queue queues[2];
	u32 admitted;
	struct list_head waiting;
	u32 nr_workers;
	struct dstb_parity_worker *workers[DSTB_MAX_PARITY_WORKERS];
};

/* Returns true if some rows are whole only in memory and in the journal. Any context. */
static inline bool dstb_journal_is_stalled(const struct dstb_parity *parity)
{
	return !list_empty_careful(&parity->journal.stalled);
}

/* batch.c */
bool dstb_parity_add_worker(struct dstb_parity *parity, int rw);

/* journal.c */
int dstb_journal_refusal(const struct dstb_parity *parity, int rw);
const char *dstb_journal_trouble(const struct dstb_parity *parity);
void dstb_journal_changed(struct dstb_parity *parity);
void dstb_journal_locate(struct dstb_parity_worker *worker, u64 position, u32 nr, u32 want);
int dstb_journal_store(struct dstb_parity_worker *worker);
void dstb_journal_finish(struct dstb_parity_worker *worker);
void dstb_journal_stall(struct dstb_parity_worker *worker, int err);
void dstb_journal_note_discard(struct dstb_parity *parity);
int dstb_journal_settle(struct dstb_parity *parity);
bool dstb_journal_has_discarded(struct dstb_parity *parity);
bool dstb_journal_is_live(struct dstb_parity *parity, u64 address);
void dstb_journal_ask_commit(struct dstb_parity *parity);
void dstb_journal_note_tail(struct dstb_parity *parity, struct dstb_tail *tail);
void dstb_journal_committed(struct dstb_parity *parity, const struct dstb_tail *tail);

/* modify.c */
int dstb_modify_refusal(struct dstb_rows *s, const struct dstb_row *row);
int dstb_modify_begin(struct dstb_parity_worker *worker);

/* parity.c */
int dstb_parity_init(struct dstb_io_path *path, const struct dstb_parity_ops *ops,
		     struct dstb_tail *tail);
void dstb_parity_start(struct dstb_parity *parity);
void dstb_parity_stop(struct dstb_parity *parity);
void dstb_parity_exit(struct dstb_parity *parity);

/* queue.c */
u32 dstb_request_rows(const struct dstb_io *io, u64 *address);
u32 dstb_parity_event_count(const struct dstb_parity *parity);
void dstb_parity_workers_end(struct dstb_io *io, int err, u32 events);
void dstb_parity_workers_request(struct dstb_io *io);
void dstb_parity_workers_again(struct dstb_io *io);
void dstb_parity_workers_resume(struct dstb_intent *intent);
void dstb_parity_workers_refuse_writes(struct dstb_parity *parity);
void dstb_parity_workers_take(struct dstb_parity_worker *worker, struct list_head *batch);
struct dstb_parity_worker *dstb_parity_worker_get(struct dstb_parity *parity);
void dstb_parity_worker_put(struct dstb_parity_worker *worker);

/* replay.c */
void dstb_replay_end(struct dstb_parity *parity);
void dstb_replay_work_fn(struct work_struct *work);

/* request.c */
extern const struct dstb_io_coding dstb_parity_coding;

/* scan.c */
int dstb_scan_headers(struct dstb_parity_worker *worker, u64 *start, u64 *last);
int dstb_scan_load(struct dstb_parity_worker *worker, u64 position);

/* transaction.c */
void dstb_transaction_seal(struct dstb_parity_worker *worker, u64 id, u64 finished);
const struct dst_disk_transaction *dstb_transaction_header(const struct dstb_parity_worker *worker,
							   u32 i, u64 id, u64 position);
void dstb_transaction_list(struct dstb_parity_worker *worker,
			   const struct dst_disk_transaction *header);
bool dstb_transaction_unpack(struct dstb_parity_worker *worker,
			     const struct dst_disk_transaction *header);
int dstb_transaction_erase_parity(struct dstb_parity_worker *worker);
int dstb_transaction_end_mismatches(struct dstb_parity_worker *worker);
void dstb_transaction_placed(struct dstb_parity_worker *worker);

#endif /* _DSTB_PARITY_H */
