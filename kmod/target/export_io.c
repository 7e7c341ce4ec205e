// SPDX-License-Identifier: GPL-2.0
/*
 * Commands at the target: receive them, submit them from the connection's worker, and reply.
 *
 * A command takes its pages from the pool when its header arrives. It returns them at the latest
 * when the socket has taken its reply.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/blkdev.h>
#include <linux/highmem.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>

#include "lib/compat.h"
#include "lib/trace.h"
#include "target/target.h"
#include "uapi/dst_disk.h"

/* ---- replies ---- */

/* Returns the payload size of a successful reply. The payload is in the command's pages. */
static u32 reply_bytes(const struct dstb_cmd *cmd)
{
	return cmd->op == DST_WIRE_READ ? cmd->length : 0;
}

static void reply(struct dstb_cmd *cmd, u32 status)
{
	struct dstb_tconn *tc = cmd->tc;
	struct dstb_wire_msg msg = {
		.op = cmd->op,
		.flags = DST_WIRE_F_REPLY,
		.tag = cmd->tag,
		.status = status,
		.length = status ? 0 : reply_bytes(cmd),
		.epoch = tc->session->grant.limits.epoch,
	};

	/* This may be an interrupt, so the sender computes the checksum. */
	if (unlikely(dstb_wire_has_data_digest(&tc->session->grant.limits)))
		cmd->msg.unsealed = msg.length;
	cmd->msg.copy = cmd->buf.reserved;
	atomic_inc(&tc->replying);
	/* pairs with dstb_export_io_header() */
	smp_store_release(&cmd->state, DSTB_CMD_REPLYING);
	dstb_conn_queue(&tc->conn, &cmd->msg, &msg);
	/*
	 * submit_work_fn() sends the replies that its own task queues. This includes interrupts of
	 * that task, because it clears the pointer before it sends.
	 */
	if (READ_ONCE(tc->submitter) != current)
		dstb_conn_send_later(&tc->conn);
}

/* Frees a command after the socket has taken its reply, or the reply was discarded. */
void dstb_export_io_sent(struct dstb_msg *msg)
{
	struct dstb_cmd *cmd = container_of(msg, struct dstb_cmd, msg);
	struct dstb_tconn *tc = cmd->tc;

	dstb_pool_give(&tc->pool, &cmd->buf, true);
	/* Return the pages before FREE is visible. Pairs with dstb_export_io_header(). */
	smp_store_release(&cmd->state, DSTB_CMD_FREE);
	/* A full barrier: if dstb_export_io_header() reads 0, it also finds the pages. */
	atomic_dec_return(&tc->replying);
	dstb_conn_resume(&tc->conn);
}

/* Puts the checksum of its payload into the header of a reply. */
void dstb_export_io_seal(struct dstb_msg *msg)
{
	struct dstb_cmd *cmd = container_of(msg, struct dstb_cmd, msg);
	u32 left = msg->payload, crc = 0, len;
	struct page *page;

	list_for_each_entry(page, &cmd->buf.pages, lru) {
		len = min_t(u32, left, PAGE_SIZE);
		crc = dstb_wire_crc(crc, page_address(page), len);
		left -= len;
	}
	dstb_wire_set_payload_crc(msg->hdr, crc);
}

/* Fills at most @max vectors with the payload of a reply, from byte @off. Returns their number. */
u32 dstb_export_io_vecs(struct dstb_msg *msg, u32 off, struct bio_vec *vecs, u32 max)
{
	struct dstb_cmd *cmd = container_of(msg, struct dstb_cmd, msg);
	u32 left = msg->payload - off, nr = 0;
	struct page *page;

	list_for_each_entry(page, &cmd->buf.pages, lru) {
		u32 len;

		if (off >= PAGE_SIZE) {
			off -= PAGE_SIZE;
			continue;
		}
		if (nr == max || !left)
			break;
		len = min_t(u32, left, PAGE_SIZE - off);
		bvec_set_page(&vecs[nr++], page, len, off);
		left -= len;
		off = 0;
	}
	return nr;
}

/* ---- the device ---- */

static_assert(DSTB_TARGET_RANGE <= DSTB_MAX_ZEROES);

static u32 wire_status(const struct dstb_cmd *cmd, blk_status_t status)
{
	/*
	 * A SCSI disk says BLK_STS_TARGET when it rejects its first UNMAP. Other drivers clear the
	 * limit. blk-lib.c and dm.c test it too.
	 */
	if (status && cmd->op == DST_WIRE_DISCARD &&
	    (status == BLK_STS_TARGET || !bdev_max_discard_sectors(cmd->tc->session->bdev)))
		return DST_WIRE_ENOTSUPP;
	switch (status) {
	case BLK_STS_OK:
		return DST_WIRE_OK;
	case BLK_STS_NOSPC:
		return DST_WIRE_ENOSPC;
	case BLK_STS_NOTSUPP:
		return DST_WIRE_ENOTSUPP;
	case BLK_STS_TIMEOUT:
		return DST_WIRE_ETIMEDOUT;
	case BLK_STS_RESOURCE:
		return DST_WIRE_ENOMEM;
	case BLK_STS_INVAL:
		return DST_WIRE_EINVAL;
	default:
		return DST_WIRE_EIO;
	}
}

static void bios_put(struct dstb_tconn *tc)
{
	if (atomic_dec_and_test(&tc->bios))
		complete(&tc->idle);
}

static void kick_submit(struct dstb_tconn *tc)
{
	queue_work_on(tc->conn.cpu, tc->conn.wq, &tc->submit_work);
}

/* The lock keeps the reply in front of those to later commands. */
static noinline void reply_in_order(struct dstb_cmd *cmd, u32 status)
{
	struct dstb_tconn *tc = cmd->tc;
	unsigned long flags;

	spin_lock_irqsave(&tc->order_lock, flags);
	reply(cmd, status);
	if (dstb_order_end(&tc->order, status))
		kick_submit(tc);
	spin_unlock_irqrestore(&tc->order_lock, flags);
}

static void cmd_done(struct dstb_cmd *cmd, u32 status)
{
	struct dstb_tconn *tc = cmd->tc;

	trace_dstb_cmd_done(cmd->op, cmd->tag, cmd->sector, cmd->length, status);
	if (unlikely(tc->session->forward) && cmd->arrival.start)
		dstb_arrival_end(tc->session->forward->arrivals, &cmd->arrival);
	if (!reply_bytes(cmd))
		dstb_pool_give(&tc->pool, &cmd->buf, false);
	if (unlikely(cmd->flags & DST_WIRE_F_ORDERED))
		reply_in_order(cmd, status);
	else
		reply(cmd, status);
	bios_put(tc); /* the connection may be freed after this */
}

static void note_error(struct dstb_tconn *tc, const struct bio *bio)
{
	const struct dstb_forward *forward = tc->session->forward;
	struct dstb_recent *recent = tc->session->export->recent;

	if (recent && !forward && bio_op(bio) == REQ_OP_WRITE)
		dstb_recent_note_all(recent);
	/* A reply on a broken connection is never sent. So the standby repeats its command. */
	if (forward && READ_ONCE(forward->client->dead))
		dstb_conn_fail(&tc->conn, "this machine is no longer the primary");
	else if (!forward && op_is_write(bio_op(bio)) && READ_ONCE(tc->conn.broken))
		dstb_disk_note_loss(tc->session->bdev);
}

/*
 * Repeats a failed WRITE_ZEROES as a write: only that shows whether the device is faulty. An
 * ordered command keeps its turn meanwhile.
 */
static noinline void retry_as_write(struct dstb_cmd *cmd, struct bio *bio)
{
	struct dstb_tconn *tc = cmd->tc;

	if (dstb_zeroes_are_refused(bio->bi_status))
		WRITE_ONCE(tc->session->export->refuses_zeroes, true);
	bio_put(bio);
	/* The command may complete at once. Keep the connection alive. */
	atomic_inc(&tc->bios);
	llist_add(&cmd->ready, &tc->unzeroed);
	queue_work(tc->conn.wq, &tc->zero_work);
	bios_put(tc);
}

static void cmd_end_io(struct bio *bio)
{
	struct dstb_cmd *cmd = bio->bi_private;
	u32 status = wire_status(cmd, bio->bi_status);

	if (unlikely(status) && bio_op(bio) == REQ_OP_WRITE_ZEROES) {
		retry_as_write(cmd, bio);
		return;
	}
	if (unlikely(status))
		note_error(cmd->tc, bio);
	bio_put(bio);
	cmd_done(cmd, status);
}

/*
 * Returns true if the device has a volatile cache that WELCOME did not announce. The initiator does
 * not flush such a cache.
 */
static bool has_new_cache(const struct dstb_cmd *cmd)
{
	const struct dstb_tsession *sess = cmd->tc->session;

	return !sess->announced_cache && bdev_write_cache(sess->bdev);
}

static blk_opf_t cmd_opf(const struct dstb_cmd *cmd)
{
	switch (cmd->op) {
	case DST_WIRE_READ:
		return REQ_OP_READ;
	case DST_WIRE_WRITE:
		return REQ_OP_WRITE | REQ_SYNC | REQ_IDLE |
		       (cmd->flags & DST_WIRE_F_FUA || has_new_cache(cmd) ? REQ_FUA : 0);
	case DST_WIRE_FLUSH:
		return REQ_OP_WRITE | REQ_SYNC | REQ_PREFLUSH;
	case DST_WIRE_DISCARD:
		return REQ_OP_DISCARD | REQ_SYNC;
	default:
		return REQ_OP_WRITE_ZEROES | REQ_SYNC |
		       (cmd->flags & DST_WIRE_F_NOUNMAP ? REQ_NOUNMAP : 0);
	}
}

/* Submits the bio of a WRITE_ZEROES or a comparison, in the way that suits the device. */
static noinline void handle_special(const struct dstb_cmd *cmd, struct bio *bio, bool failed)
{
	const struct dstb_tsession *sess = cmd->tc->session;

	/* WRITE_ZEROES has no FUA. */
	if (has_new_cache(cmd))
		bio->bi_opf |= REQ_FUA;
	if (dstb_tsession_provisioning(sess) == DST_PROVISIONING_THIN &&
	    dstb_thin_takes(bio->bi_opf | DSTB_REQ_COMPARE)) {
		dstb_thin_submit(&sess->export->thin, bio);
		return;
	}
	if (cmd->op == DST_WIRE_WRITE_ZEROES &&
	    (failed || bio->bi_opf & REQ_FUA ||
	     !dstb_disk_takes_zeroes(sess->bdev, READ_ONCE(sess->export->refuses_zeroes)))) {
		dstb_zeroes_emulate(bio);
		bio->bi_opf |= REQ_IDLE;
	}
	submit_bio(bio);
}

/* Executes a FORGET, or a READ of the recent writes. */
static noinline void handle_recent(struct dstb_cmd *cmd)
{
	struct dstb_export *exp = cmd->tc->session->export;
	u32 done = 0, len;
	struct page *page;

	if (cmd->op == DST_WIRE_FORGET)
		dstb_export_forget(exp);
	list_for_each_entry(page, &cmd->buf.pages, lru) {
		len = min_t(u32, cmd->length - done, PAGE_SIZE);
		dstb_recent_read(exp->recent, (cmd->sector << SECTOR_SHIFT) + done,
				 page_address(page), len);
		done += len;
	}
	cmd_done(cmd, DST_WIRE_OK);
}

/* With @failed, the device has failed the command as a WRITE_ZEROES. */
static void cmd_submit(struct dstb_cmd *cmd, bool failed)
{
	const struct dstb_tsession *sess = cmd->tc->session;
	bool data = !list_empty(&cmd->buf.pages);
	u32 left = cmd->length;
	struct page *page;
	struct bio *bio;

	if (unlikely(cmd->refusal)) {
		cmd_done(cmd, cmd->refusal);
		return;
	}
	if (unlikely(cmd->op == DST_WIRE_FORGET || cmd->flags & DST_WIRE_F_RECENT)) {
		handle_recent(cmd);
		return;
	}
	/* A disk that stores nothing fills no page. It must not seem to have kept its canary. */
	if (unlikely(cmd->sector == DST_DISK_CANARY_SECTOR) && cmd->op == DST_WIRE_READ)
		list_for_each_entry(page, &cmd->buf.pages, lru)
			clear_highpage(page);
	bio = bio_alloc_bioset(sess->bdev, data ? DIV_ROUND_UP(left, PAGE_SIZE) : 0, cmd_opf(cmd),
			       GFP_NOIO, &sess->export->bios);
	bio->bi_iter.bi_sector = cmd->sector;
	bio->bi_private = cmd;
	bio->bi_end_io = cmd_end_io;
	list_for_each_entry(page, &cmd->buf.pages, lru) {
		__bio_add_page(bio, page, min_t(u32, left, PAGE_SIZE), 0);
		left -= min_t(u32, left, PAGE_SIZE);
	}
	if (!data && cmd->op != DST_WIRE_FLUSH)
		bio->bi_iter.bi_size = cmd->length << 9;
	if (cmd->op != DST_WIRE_READ && cmd->length && sess->export->recent && !sess->forward)
		dstb_recent_note(sess->export->recent, cmd->sector, bio_sectors(bio));
	if (unlikely(sess->export->holes) && !sess->forward &&
	    dstb_holes_absorb(sess->export->holes, bio))
		bio_endio(bio);
	else if (unlikely(cmd->op == DST_WIRE_WRITE_ZEROES || cmd->flags & DST_WIRE_F_COMPARE))
		handle_special(cmd, bio, failed);
	else
		submit_bio(bio);
}

static void zero_work_fn(struct work_struct *work)
{
	struct dstb_tconn *tc = container_of(work, struct dstb_tconn, zero_work);
	unsigned int noio = memalloc_noio_save();
	struct dstb_cmd *cmd, *next;

	llist_for_each_entry_safe(cmd, next, llist_del_all(&tc->unzeroed), ready)
		cmd_submit(cmd, true);
	memalloc_noio_restore(noio);
}

/* Returns the oldest ordered command that waits, if it may start now. */
static struct dstb_cmd *take_turn(struct dstb_tconn *tc)
{
	struct dstb_cmd *cmd = list_first_entry(&tc->ordered, struct dstb_cmd, turn);

	spin_lock_irq(&tc->order_lock);
	if (dstb_order_start(&tc->order, cmd->flags)) {
		list_del(&cmd->turn);
		if (tc->order.failed)
			cmd->refusal = DST_WIRE_ECANCELED;
	} else {
		cmd = NULL;
	}
	spin_unlock_irq(&tc->order_lock);
	return cmd;
}

static void submit_work_fn(struct work_struct *work)
{
	struct dstb_tconn *tc = container_of(work, struct dstb_tconn, submit_work);
	unsigned int noio = memalloc_noio_save();
	unsigned int throttle = current->flags & PF_LOCAL_THROTTLE;
	struct dstb_cmd *cmd, *next;
	struct blk_plug plug;

	/* Don't get throttled for dirty pages whose writeback waits for this worker. */
	current->flags |= PF_LOCAL_THROTTLE;
	WRITE_ONCE(tc->submitter, current);
	blk_start_plug(&plug);
	llist_for_each_entry_safe(cmd, next, llist_reverse_order(llist_del_all(&tc->ready)), ready)
		if (unlikely(cmd->flags & DST_WIRE_F_ORDERED))
			list_add_tail(&cmd->turn, &tc->ordered);
		else
			cmd_submit(cmd, false);
	while (unlikely(!list_empty(&tc->ordered)) && (cmd = take_turn(tc)))
		cmd_submit(cmd, false);
	blk_finish_plug(&plug);
	WRITE_ONCE(tc->submitter, NULL);
	barrier(); /* clear the pointer before sending: see reply() */
	dstb_conn_send(&tc->conn);
	current_restore_flags(throttle, PF_LOCAL_THROTTLE);
	memalloc_noio_restore(noio);
}

/* ---- receiving: runs under the socket lock, possibly in softirq ---- */

/*
 * Checks the header of a command, and reserves its tag and pages. The peer may reuse both before
 * our sendmsg() of the earlier reply has returned. Returns DSTB_RX_PAUSE in that case, and if
 * memory is short.
 */
enum dstb_rx_verdict dstb_export_io_header(struct dstb_tconn *tc, const struct dstb_wire_msg *msg)
{
	bool data = msg->op == DST_WIRE_READ || msg->op == DST_WIRE_WRITE;
	const char *why = dstb_wire_check_command(msg, &tc->session->grant.limits);
	struct dstb_cmd *cmd;
	u8 state;

	if (why)
		return dstb_conn_violation(&tc->conn, why);
	cmd = &tc->cmds[msg->tag];
	/* pairs with reply() and dstb_export_io_sent() */
	state = smp_load_acquire(&cmd->state);
	if (state == DSTB_CMD_REPLYING)
		return DSTB_RX_PAUSE;
	if (state != DSTB_CMD_FREE)
		return dstb_conn_violation(&tc->conn, "tag in use");
	if (data) {
		/* Read this first: the last reply may return its pages at any time. */
		bool replying = atomic_read_acquire(&tc->replying);
		int err = dstb_pool_take(&tc->pool, &cmd->buf, msg->length);

		if (unlikely(err == -ENOSPC && !replying))
			return dstb_conn_violation(&tc->conn, "window exceeded");
		if (unlikely(err))
			return DSTB_RX_PAUSE;
	}
	cmd->op = msg->op;
	cmd->refusal = DST_WIRE_OK;
	cmd->flags = msg->flags;
	cmd->sector = msg->sector;
	cmd->length = msg->length;
	cmd->state = DSTB_CMD_BUSY;
	if (msg->op == DST_WIRE_WRITE) {
		cmd->fill = NULL;
		cmd->crc = 0;
		dstb_export_io_fragment(tc);
	}
	return DSTB_RX_OK;
}

/* Adds the page that has just been received to the checksum of a WRITE. */
static void add_to_crc(struct dstb_cmd *cmd)
{
	cmd->crc = dstb_wire_crc(cmd->crc, page_address(cmd->fill), cmd->tc->conn.rx_vec.bv_len);
}

/* Sets up the next page for the payload of a WRITE. */
void dstb_export_io_fragment(struct dstb_tconn *tc)
{
	struct dstb_conn *conn = &tc->conn;
	struct dstb_cmd *cmd = &tc->cmds[conn->rx_msg.tag];
	u32 left;

	if (!cmd->fill) {
		cmd->fill = list_first_entry(&cmd->buf.pages, struct page, lru);
		left = cmd->length;
	} else {
		if (unlikely(dstb_wire_has_data_digest(&tc->session->grant.limits)))
			add_to_crc(cmd);
		cmd->fill = list_next_entry(cmd->fill, lru);
		left = conn->rx_left;
	}
	bvec_set_page(&conn->rx_vec, cmd->fill, min_t(u32, left, PAGE_SIZE), 0);
	iov_iter_bvec(&conn->rx_iter, ITER_DEST, &conn->rx_vec, 1, conn->rx_vec.bv_len);
}

/*
 * Refuses a WRITE whose data is damaged. The initiator then breaks the connection. If the target
 * broke it, the initiator would not learn the reason.
 */
static noinline void verify_write(struct dstb_cmd *cmd, u32 crc)
{
	const struct dstb_tsession *sess = cmd->tc->session;

	add_to_crc(cmd);
	if (cmd->crc == crc)
		return;
	pr_warn_ratelimited("export %s: refused a write from %s: wrong data digest\n",
			    sess->export->arb.config.name, sess->address);
	cmd->refusal = DST_WIRE_EBADCRC;
}

static void start_forwarded(struct dstb_arrival *turn)
{
	cmd_submit(container_of(turn, struct dstb_cmd, arrival), false);
}

/*
 * Orders a forwarded write as soon as it has arrived. Its standby may die now, and a later write of
 * another machine must not overtake it. Returns true if it must wait.
 */
static noinline bool waits_for_turn(struct dstb_cmd *cmd)
{
	u32 nr = cmd->op == DST_WIRE_WRITE ? cmd->length >> SECTOR_SHIFT : cmd->length;

	return (cmd->op == DST_WIRE_WRITE || cmd->op == DST_WIRE_DISCARD) &&
	       !(cmd->flags & DST_WIRE_F_ORDERED) &&
	       !dstb_arrival_add(cmd->tc->session->forward->arrivals, &cmd->arrival, cmd->sector,
				 nr, start_forwarded);
}

/* Queues a command that has arrived completely. */
void dstb_export_io_message(struct dstb_tconn *tc, const struct dstb_wire_msg *msg)
{
	struct dstb_cmd *cmd = &tc->cmds[msg->tag];

	atomic_inc(&tc->bios);
	if (unlikely(dstb_wire_has_data_digest(&tc->session->grant.limits)) &&
	    cmd->op == DST_WIRE_WRITE)
		verify_write(cmd, msg->payload_crc);
	/* The standby may not know yet that the volume has become a guest's disk. */
	if (unlikely(tc->session->forward) && tc->session->forward->reads_only &&
	    cmd->op != DST_WIRE_READ && cmd->op != DST_WIRE_FLUSH)
		cmd->refusal = DST_WIRE_EROFS;
	if (unlikely(tc->session->forward) && waits_for_turn(cmd))
		return;
	llist_add(&cmd->ready, &tc->ready);
}

/* Starts the submission of the queued commands. May also run without the socket lock. */
void dstb_export_io_received(struct dstb_tconn *tc)
{
	if (!llist_empty(&tc->ready))
		kick_submit(tc);
}

/* ---- setup and teardown ---- */

/* Ends the commands of a closed connection that have not started. None can start afterwards. */
static void drop_waiting(struct dstb_tconn *tc)
{
	struct dstb_cmd *cmd, *next;

	disable_work_sync(&tc->submit_work);
	llist_for_each_entry(cmd, llist_del_all(&tc->ready), ready)
		list_add_tail(&cmd->turn, &tc->ordered);
	list_for_each_entry_safe(cmd, next, &tc->ordered, turn) {
		cmd->flags = 0; /* tc->order does not count it */
		cmd_done(cmd, DST_WIRE_EIO);
	}
}

/* Waits, without a time limit, until all commands of a closed connection have completed. */
void dstb_export_io_stop(struct dstb_tconn *tc)
{
	bool left = tc->session && READ_ONCE(tc->session->grant.left);

	if (!tc->cmds)
		return;
	/* The commands before a BYE are executed. After a break, those that wait are dropped. */
	if (left)
		dstb_export_io_received(tc);
	else
		drop_waiting(tc);
	bios_put(tc);
	/* A hung disk may take for ever. TASK_IDLE avoids the hung task warning. */
	wait_for_completion_state(&tc->idle, TASK_IDLE);
	cancel_work_sync(&tc->zero_work);
	disable_work_sync(&tc->submit_work);
}

/*
 * Allocates tc->depth commands. The first connection of a session also gets a reserve of
 * @reserve_bytes. Call dstb_export_io_exit() even on error.
 */
int dstb_export_io_init(struct dstb_tconn *tc, u32 reserve_bytes)
{
	/* The initiator can try again later, so don't invoke the OOM killer. */
	const gfp_t gfp = GFP_KERNEL | __GFP_NORETRY | __GFP_NOWARN;
	struct dst_wire_hdr *hdr;
	u32 i;

	init_llist_head(&tc->ready);
	INIT_LIST_HEAD(&tc->ordered);
	spin_lock_init(&tc->order_lock);
	INIT_WORK(&tc->submit_work, submit_work_fn);
	init_llist_head(&tc->unzeroed);
	INIT_WORK(&tc->zero_work, zero_work_fn);
	atomic_set(&tc->bios, 1);
	init_completion(&tc->idle);
	tc->hdrs = alloc_pages(gfp | __GFP_COMP, get_order(tc->depth * sizeof(*hdr)));
	if (!tc->hdrs)
		return -ENOMEM;
	if (!tc->login.hello.conn) {
		tc->reserve = dstb_reserve_alloc(reserve_bytes, gfp);
		if (!tc->reserve)
			return -ENOMEM;
	}
	tc->cmds = kvcalloc(tc->depth, sizeof(*tc->cmds), gfp);
	if (!tc->cmds)
		return -ENOMEM;
	hdr = page_address(tc->hdrs);
	for (i = 0; i < tc->depth; i++) {
		tc->cmds[i].tc = tc;
		tc->cmds[i].tag = i;
		tc->cmds[i].msg.hdr = hdr++;
		INIT_LIST_HEAD(&tc->cmds[i].buf.pages);
	}
	return 0;
}

/*
 * The connection is closed and drained, or has no session. Afterwards, both this function and
 * dstb_export_io_init() may be called again.
 */
void dstb_export_io_exit(struct dstb_tconn *tc)
{
	u32 i;

	if (tc->cmds && tc->session) {
		/* A command that was still being received has pages. */
		for (i = 0; i < tc->depth; i++)
			dstb_pool_give(&tc->pool, &tc->cmds[i].buf, false);
		dstb_pool_exit(&tc->pool);
	}
	kvfree(tc->cmds);
	tc->cmds = NULL;
	dstb_reserve_free(tc->reserve);
	tc->reserve = NULL;
	if (tc->hdrs)
		__free_pages(tc->hdrs, compound_order(tc->hdrs));
	tc->hdrs = NULL;
}
