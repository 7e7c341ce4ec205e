// SPDX-License-Identifier: GPL-2.0
/*
 * Opens, monitors and closes sessions.
 *
 * An error on one connection ends the whole session, in fail_work. It marks the session broken, and
 * waits for an RCU grace period, after which no task is starting a leg. Then it closes all
 * connections. Their last packets may still wait in this machine, with the pages of writes. When
 * these packets have left, the legs go back to the node, which ends them or keeps them for the next
 * session. dstb_session_close() takes the same steps.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/delay.h>
#include <linux/sizes.h>
#include <linux/slab.h>
#include <net/sock.h>
#include <net/tcp.h>

#include "initiator/initiator.h"
#include "lib/compat.h"
#include "lib/work.h"
#include "net/keys.h"
#include "net/transport.h"
#include "uapi/dst_disk.h"

#define TICK		HZ
#define CPUS_PER_CONN	4U
#define PER_CPU_CONNS	8U
#define IO_TIMEOUT_MS	30000
#define NEVER_MS	(24 * 3600 * 1000)
#define OPEN_MS		20000		/* for all connections of a session */
#define LONG_TRANSFER	SZ_32K		/* bytes in a socket */
#define MAX_IO_OPT	(16U << 20)	/* bytes */
#define MAX_DRAIN	(4 * HZ)	/* for the last packets. ARP keeps a packet for 3 s */
#define REKEY_MARGIN	(64ULL << 30)	/* bytes, for commands that delay the new keys */
#define DRAIN_POLL_MS	10		/* a closed socket reports no events */

static void close_queues(struct dstb_session *session)
{
	u32 i;

	set_bit(0, &session->broken);
	synchronize_rcu();
	guard(mutex)(&session->socket_lock);
	for (i = 0; i < session->nr_open; i++)
		dstb_queue_close(session->queues[i]);
	if (!session->closed_at)
		session->closed_at = jiffies ?: 1;
}

/*
 * Gives the legs of the closed queues back, or returns false while packets may have their pages
 * (R10). The wait has a limit, because a network card that hangs must not stop the volume.
 * A dead volume does not wait: its writes fail, and its users must end before a standby takes over.
 */
static bool try_requeue(struct dstb_session *session)
{
	bool lent = false;
	u32 i;

	for (i = 0; i < session->nr_open && !READ_ONCE(session->config.client->dead); i++)
		lent |= dstb_queue_has_lent_pages(session->queues[i]);
	if (lent && time_before(jiffies, session->closed_at + MAX_DRAIN))
		return false;
	if (lent)
		pr_warn_ratelimited("volume %s: packets for export '%s' are stuck in this machine. If they arrive later, that disk may get wrong data in the sectors of its last writes\n",
				    session->config.client->name, session->config.export);
	for (i = 0; i < session->nr_open; i++)
		dstb_queue_requeue_all(session->queues[i]);
	return true;
}

/* This does not sleep between its tries, because the ticks of all sessions share its workqueue. */
static void requeue_work_fn(struct work_struct *work)
{
	struct dstb_session *session = container_of(work, struct dstb_session, requeue_work.work);

	if (!try_requeue(session))
		queue_delayed_work(dstb_watch_wq, &session->requeue_work,
				   msecs_to_jiffies(DRAIN_POLL_MS));
}

static void fail_work_fn(struct work_struct *work)
{
	struct dstb_session *session = container_of(work, struct dstb_session, fail_work);
	char reason[DSTB_CONN_REASON] = "stopped";
	u32 bye, i;

	for (i = 0; i < session->nr_queues; i++) {
		if (session->queues[i]->conn.reason[0]) {
			strscpy(reason, session->queues[i]->conn.reason, sizeof(reason));
			break;
		}
	}
	smp_rmb(); /* read reason before bye; queue_notice() writes them in the opposite order */
	bye = READ_ONCE(session->bye);
	/* A BYE on one connection is the real reason. The others may only have seen the close. */
	if (bye)
		strscpy(reason, dstb_queue_bye_reason(bye), sizeof(reason));
	/* Report before any leg ends: a write's completion must know which node missed it. */
	session->config.ops->lost(session->config.owner, bye, reason);
	dstb_fault_wait(session->config.faults, &session->config.faults->lost_ms);
	close_queues(session);
	requeue_work_fn(&session->requeue_work.work);
}

/*
 * Returns the jiffies since the peer has last acknowledged new data. Neither time of TCP tells that
 * alone: a peer that hears nothing repeats old acknowledgements, which renew rcv_tstamp, and the
 * first packet after a pause renews delivered_mstamp. A torn value only moves a timeout.
 */
static u32 time_since_progress(const struct tcp_sock *tp)
{
	u32 us = tcp_stamp_us_delta(tcp_clock_us(), data_race(tp->delivered_mstamp)); /* as above */

	return max_t(u32, us / jiffies_to_usecs(1),
		     tcp_jiffies32 - data_race(tp->rcv_tstamp)); /* likewise */
}

/*
 * On a full link, a large write can take seconds, and the PINGs wait behind it. The target is not
 * silent while its TCP acknowledges such data.
 */
static void note_transfer(struct dstb_session *session, struct dstb_queue *queue)
{
	struct dstb_conn *conn = &queue->conn;
	const struct tcp_sock *tp;
	unsigned long acked;

	guard(rcu)(); /* keeps the socket open, unless the session is broken or the queue held */
	/* pairs with dstb_queue_resume() */
	if (smp_load_acquire(&queue->held) || READ_ONCE(session->broken) ||
	    !sk_is_tcp(conn->sock->sk))
		return;
	tp = tcp_sk(conn->sock->sk);
	if (!data_race(tp->packets_out) || /* a wrong answer only delays a timeout */
	    READ_ONCE(tp->write_seq) - READ_ONCE(tp->snd_una) < LONG_TRANSFER)
		return;
	acked = jiffies - time_since_progress(tp);
	if (!time_in_range(session->transferred, acked, jiffies))
		WRITE_ONCE(session->transferred, acked);
	if (time_after(acked, READ_ONCE(conn->rx_stamp)))
		WRITE_ONCE(conn->rx_stamp, acked);
}

static void tick_fn(struct work_struct *work)
{
	struct dstb_session *session =
		container_of(to_delayed_work(work), struct dstb_session, tick);
	u32 nr = smp_load_acquire(&session->nr_open), i; /* pairs with open_queues() */
	u32 timeout_ms = READ_ONCE(*session->config.io_timeout_ms) ?: IO_TIMEOUT_MS;
	bool pings = session->config.lease ||
		     READ_ONCE(session->config.client->failover_ms);
	u64 keyed = dstb_session_keyed_bytes(session);

	if (READ_ONCE(session->broken))
		return;
	if (keyed > dstb_rekey_bytes)
		queue_work(session->config.wq, &session->renew_work);
	if (READ_ONCE(*session->config.patient))
		timeout_ms = max(timeout_ms, DSTB_HUNG_MS);
	/* The primary has its own timeouts. A new session would wait for the same request. */
	if (session->config.role == DST_WIRE_FORWARD)
		timeout_ms = NEVER_MS;
	for (i = 0; i < nr; i++) {
		struct dstb_queue *queue = session->queues[i];
		const char *why;

		note_transfer(session, queue);
		why = dstb_queue_overdue(queue, msecs_to_jiffies(timeout_ms));
		if (!why && keyed > dstb_rekey_bytes + REKEY_MARGIN)
			why = "the encryption needs new keys";
		if (!i && *session->addr.key &&
		    !dstb_key_find(session->config.client->net, session->addr.key,
				   READ_ONCE(session->secret_id), NULL))
			why = "its key was removed or replaced";
		if (why) {
			dstb_conn_fail(&queue->conn, "%s", why);
			return;
		}
		/* The target also times out on silence. A mirror renews its lease each tick. */
		if ((!i && pings) ||
		    time_after(jiffies,
			       READ_ONCE(queue->ping_stamp) + msecs_to_jiffies(DST_WIRE_PING_MS)))
			dstb_queue_ping(queue);
	}
	queue_delayed_work(dstb_watch_wq, &session->tick, TICK);
}

/* A target may grant more than the HELLO asked for. The excess is not used. */
static u32 granted_depth(const struct dstb_session *session, const struct dst_wire_welcome *w)
{
	return min_t(u32, le16_to_cpu(w->depth), session->config.depth ?: DSTB_WANTED_DEPTH);
}

static u32 granted_window(const struct dst_wire_welcome *w)
{
	return min(le32_to_cpu(w->window), DSTB_WANTED_WINDOW);
}

static void apply_grant(struct dstb_session *session, const struct dst_wire_welcome *w, u32 wanted)
{
	struct dstb_wire_limits *lim = &session->limits;
	struct queue_limits *queue = &session->lim;
	u32 device = le16_to_cpu(w->device);

	session->id = le64_to_cpu(w->session);
	session->window = granted_window(w);
	session->nr_queues = min_t(u32, wanted, le16_to_cpu(w->nr_conns));
	session->device = device;
	session->instance = le64_to_cpu(w->instance);
	session->machine_id = le64_to_cpu(w->machine);
	session->release = le32_to_cpu(w->release);
	lim->size = le64_to_cpu(w->size);
	lim->depth = granted_depth(session, w);
	lim->features = le32_to_cpu(w->features);
	lim->max_request = le32_to_cpu(w->max_request);
	lim->max_discard = le32_to_cpu(w->max_discard);
	lim->max_write_zeroes = le32_to_cpu(w->max_write_zeroes);
	lim->block_size = le32_to_cpu(w->block_size);
	lim->epoch = le64_to_cpu(w->epoch);
	lim->read_only = device & DST_WIRE_DEV_READ_ONLY;

	blk_set_stacking_limits(queue);
	queue->logical_block_size = lim->block_size;
	queue->physical_block_size = le32_to_cpu(w->physical_block_size);
	queue->io_min = max(le32_to_cpu(w->io_min), lim->block_size);
	queue->io_opt = le32_to_cpu(w->io_opt);
	/* io_opt determines the readahead, so a target must not make it arbitrarily large. */
	if (queue->io_opt > MAX_IO_OPT)
		queue->io_opt = 0;
	queue->discard_granularity = le32_to_cpu(w->discard_granularity);
	queue->max_hw_discard_sectors = lim->max_discard;
	queue->max_discard_sectors = lim->max_discard;
	queue->max_write_zeroes_sectors = lim->max_write_zeroes;
	if (device & DST_WIRE_DEV_SLOW_ZEROES)
		queue->max_write_zeroes_sectors = min(lim->max_write_zeroes, lim->max_request >> 9);
	queue->features = BLK_FEAT_NOWAIT |
			  (device & DST_WIRE_DEV_VWC ? BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA : 0) |
			  (device & DST_WIRE_DEV_ROTATIONAL ? BLK_FEAT_ROTATIONAL : 0);
}

static int open_queue(struct dstb_session *session, u32 index, struct socket *sock,
		      struct dstb_errmsg *errmsg)
{
	struct dst_wire_welcome w;
	struct dstb_queue *queue;
	u8 encryption;

	queue = dstb_queue_create(session, index);
	if (IS_ERR(queue)) {
		dstb_transport_release(sock);
		return PTR_ERR(queue);
	}
	session->queues[index] = queue;
	if (!sock) {
		sock = dstb_handshake(&session->config, index, session->nr_queues, session->id, &w,
				      &encryption, errmsg);
		if (IS_ERR(sock))
			return PTR_ERR(sock);
		if (le64_to_cpu(w.epoch) != session->limits.epoch ||
		    encryption != session->encryption ||
		    granted_depth(session, &w) != session->limits.depth ||
		    le32_to_cpu(w.features) != session->limits.features ||
		    granted_window(&w) != session->window) {
			dstb_set_error_msg(errmsg,
					   "the target grants different limits to connections of one session");
			dstb_transport_release(sock);
			return -EPROTO;
		}
	}
	dstb_queue_connect(queue, sock);
	return 0;
}

/*
 * Opening all queues may take longer than either end tolerates silence. So the tick already runs
 * for the queues that are open.
 */
static int open_queues(struct dstb_session *session, struct socket *first, unsigned long end,
		       struct dstb_errmsg *errmsg)
{
	u32 i;
	int err;

	queue_delayed_work(dstb_watch_wq, &session->tick, TICK);
	for (i = 0; i < session->nr_queues; i++) {
		if (i && time_after(jiffies, end))
			return dstb_advise(errmsg, -ETIMEDOUT, DST_ADVICE_SLOW_CONNECT,
					   "connecting to the target takes too long");
		err = open_queue(session, i, i ? NULL : first, errmsg);
		if (err)
			return err;
		/* Publish the queue before the count. Pairs with tick_fn(). */
		smp_store_release(&session->nr_open, i + 1);
	}
	return 0;
}

/* One request reads both superblocks, so the target must allow requests of that size. */
static int check_grant(const struct dstb_session *session, struct dstb_errmsg *errmsg)
{
	u32 needed = DST_DISK_COPIES * DST_DISK_SUPER_SECTORS << SECTOR_SHIFT;
	u32 granted = min(session->limits.max_request, session->window);

	if (!session->config.metadata || granted >= needed)
		return 0;
	return dstb_error(errmsg, -EMEDIUMTYPE,
			  "the target limits requests to %u bytes, superblocks need %u", granted,
			  needed);
}

/* Each connection costs memory and a handshake. So on a large machine a few CPUs share one. */
static u32 default_connections(void)
{
	u32 cpus = num_online_cpus();

	return clamp_t(u32, cpus / CPUS_PER_CONN, min(cpus, PER_CPU_CONNS), DST_WIRE_MAX_CONNS);
}

/**
 * dstb_session_open() - open a session with all its connections
 * @cfg:	the volume that connects, and the export
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps for at most OPEN_MS and one handshake.
 * Return: the session, or an ERR_PTR.
 */
struct dstb_session *dstb_session_open(const struct dstb_session_config *cfg,
				       struct dstb_errmsg *errmsg)
{
	u32 wanted = cfg->connections ?: default_connections(), i;
	unsigned long end = jiffies + msecs_to_jiffies(OPEN_MS);
	struct dstb_session *session;
	struct socket *sock;
	int err;

	session = kzalloc(sizeof(*session), GFP_KERNEL);
	if (!session)
		return ERR_PTR(-ENOMEM);
	session->config = *cfg;
	session->addr = *cfg->addr;
	strscpy(session->export, cfg->export, sizeof(session->export));
	session->config.addr = &session->addr;
	session->config.export = session->export;
	session->heard = jiffies;
	mutex_init(&session->socket_lock);
	INIT_WORK(&session->renew_work, dstb_session_renew_fn);
	INIT_WORK(&session->fail_work, fail_work_fn);
	INIT_DELAYED_WORK(&session->requeue_work, requeue_work_fn);
	INIT_DELAYED_WORK(&session->tick, tick_fn);
	/* Handle a broken connection only after all connections are open. */
	disable_work(&session->fail_work);
	disable_work(&session->renew_work);

	dstb_session_note_secret(session);
	sock = dstb_handshake(cfg, 0, wanted, 0, &session->welcome, &session->encryption, errmsg);
	if (IS_ERR(sock)) {
		kfree(session);
		return ERR_CAST(sock);
	}
	apply_grant(session, &session->welcome, wanted);
	dstb_transport_get_own(sock, &session->own);
	if (sk_is_tcp(sock->sk)) {
		session->first_trip_ns = (u64)tcp_min_rtt(tcp_sk(sock->sk)) * NSEC_PER_USEC + 1;
		/* A SYN that has met the end of an outage says nothing about the link. */
		session->resent = data_race(tcp_sk(sock->sk)->total_retrans);
	}
	err = check_grant(session, errmsg);
	if (err) {
		dstb_transport_release(sock);
		kfree(session);
		return ERR_PTR(err);
	}
	err = open_queues(session, sock, end, errmsg);
	if (err) {
		dstb_session_close(session, true);
		return ERR_PTR(err);
	}
	enable_work(&session->renew_work);
	enable_work(&session->fail_work);
	for (i = 0; i < session->nr_queues; i++)
		if (READ_ONCE(session->queues[i]->conn.broken))
			queue_work(dstb_watch_wq, &session->fail_work);
	return session;
}

/**
 * dstb_session_ask() - get a new report soon, instead of within a second
 * @session:	the session of a volume with failover; the caller keeps it from being freed
 *
 * Context: any.
 */
void dstb_session_ask(struct dstb_session *session)
{
	mod_delayed_work(dstb_watch_wq, &session->tick, 0);
}

/**
 * dstb_session_abort() - break a session, so that it gives its legs back within a bounded time
 * @session:	the session; the caller keeps it from being freed
 * @why:	the reason, for the operator
 *
 * Context: any.
 */
void dstb_session_abort(struct dstb_session *session, const char *why)
{
	dstb_conn_fail(&session->queues[0]->conn, "%s", why);
}

/**
 * dstb_session_close() - close and free a session
 * @session:	the session; its remaining legs go to ops->requeue
 * @idle:	the session has no legs, so the target gets a BYE
 *
 * Context: process, may sleep.
 */
void dstb_session_close(struct dstb_session *session, bool idle)
{
	u32 i;

	disable_work_sync(&session->renew_work);
	disable_delayed_work_sync(&session->tick);
	/* The target closes its end after BYE, which must not count as a failure. */
	disable_work_sync(&session->fail_work);
	disable_delayed_work_sync(&session->requeue_work);
	/*
	 * BYE pushes out all queued data. That must not include pages that go back now (R10).
	 * The target closes the session when it gets the first BYE.
	 */
	for (i = 0; idle && i < session->nr_open && !READ_ONCE(session->broken); i++)
		dstb_queue_bye(session->queues[i]);
	close_queues(session);
	while (!try_requeue(session))
		msleep(DRAIN_POLL_MS);
	for (i = 0; i < session->nr_queues; i++)
		if (session->queues[i])
			dstb_queue_put(session->queues[i]);
	kfree(session);
}
