// SPDX-License-Identifier: GPL-2.0
/*
 * Remote nodes: exports of other machines. A leg goes to the queue of the CPU it is started on.
 */
#include <linux/smp.h>

#include "net/transport.h"
#include "node/node.h"

/* A standby reads only the superblocks. This keeps its reserve at the target small. */
#define STANDBY_WINDOW	(DST_DISK_COPIES * DST_DISK_SUPER_SECTORS << SECTOR_SHIFT)
#define ASYNC_DEPTH	512	/* a backlog has one connection, and often a long link */

static struct dstb_session *open_session(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	struct dstb_node_set *set = node->set;
	const struct dstb_session_config cfg = {
		.ops = &set->ops->session, .owner = node, .client = &set->client,
		.addr = &node->config.addr, .export = node->config.export,
		.role = dstb_node_role(node), .connections = set->opts.connections,
		.io_timeout_ms = &set->settings.of[DST_SET_IO_TIMEOUT_MS],
		.metadata = set->opts.use != DSTB_USE_RAW,
		.depth = READ_ONCE(node->trail.verdict) == DSTB_TRAIL_ASYNC ? ASYNC_DEPTH : 0,
		.window = set->opts.use == DSTB_USE_STANDBY ? STANDBY_WINDOW : 0,
		.flags = dstb_node_hello_flags(node),
		.lease = &set->leased, .faults = &set->faults,
		.data_digest = dstb_setting(set, DST_SET_DATA_DIGEST),
		.digest_errors = &node->stats.digest_errors,
	};
	struct dstb_session *session = dstb_session_open(&cfg, errmsg);

	if (IS_ERR(session) || set->opts.use != DSTB_USE_VOLUME || session->limits.read_only ||
	    session->limits.max_write_zeroes >= DSTB_MIN_ZEROES)
		return session;
	dstb_session_close(session, true);
	return ERR_PTR(dstb_error(errmsg, -EMEDIUMTYPE,
				  "the target of export '%s' does not write zeroes. Update it",
				  node->config.export));
}

/* Returns true if a node has a session from before a change of DST_SET_DATA_DIGEST. Any context. */
bool dstb_node_has_old_session(const struct dstb_node *node)
{
	const struct dstb_session *session;

	guard(rcu)();
	session = rcu_dereference(node->session);
	return session &&
	       session->config.data_digest != dstb_setting(node->set, DST_SET_DATA_DIGEST);
}

/**
 * dstb_nodes_probe() - ask a target about an export, without opening or ending a session
 * @set:	the nodes of the volume
 * @to:		where the export is
 * @welcome:	gets the answer
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps, seconds at most.
 * Return: 0 or a negative errno.
 */
int dstb_nodes_probe(const struct dstb_node_set *set, const struct dstb_node_config *to,
		     struct dst_wire_welcome *welcome, struct dstb_errmsg *errmsg)
{
	const struct dstb_session_config cfg = {
		.client = &set->client, .addr = &to->addr, .export = to->export,
		.role = DST_ROLE_READER, .probe = true,
	};
	struct socket *sock = dstb_handshake(&cfg, 0, 1, 0, welcome, errmsg);

	if (!IS_ERR(sock))
		dstb_transport_release(sock);
	return PTR_ERR_OR_ZERO(sock);
}

static void install_session(struct dstb_node *node, struct dstb_session *session)
{
	node->disk.size = session->limits.size;
	node->disk.max_sectors = session->limits.max_request >> 9;
	node->disk.volatile_cache = session->device & DST_WIRE_DEV_VWC;
	node->disk.read_only = session->limits.read_only;
	node->disk.lim = session->lim;
	WRITE_ONCE(node->health.best_trip_ns,
		   min_not_zero(node->health.best_trip_ns, session->first_trip_ns));
	node->disk.target.has_rival = session->device & DST_WIRE_DEV_HAS_WRITER;
	WRITE_ONCE(node->disk.target.machine_id, session->machine_id);
	WRITE_ONCE(node->disk.emulates_zeroes, session->device & DST_WIRE_DEV_SLOW_ZEROES);
	rcu_assign_pointer(node->session, session);
}

static int remote_open(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	const struct dstb_node_set *set = node->set;
	struct dstb_session *session;
	u32 i;
	int err;

	err = dstb_addr_check(&node->config.addr, errmsg);
	if (err)
		return err;
	for (i = 0; i < node->index; i++) {
		const struct dstb_node_config *other = &set->nodes[i]->config;

		if (!other->path[0] && dstb_addr_equal(&other->addr, &node->config.addr) &&
		    !strcmp(other->export, node->config.export))
			return dstb_error(errmsg, -EEXIST,
					  "nodes %u and %u are the same export, '%s'",
					  set->nodes[i]->number, node->number, node->config.export);
	}
	session = open_session(node, errmsg);
	if (IS_ERR(session))
		return PTR_ERR(session);
	install_session(node, session);
	return 0;
}

static void remote_close(struct dstb_node *node)
{
	struct dstb_session *session = rcu_dereference_protected(node->session, true);

	if (!session)
		return;
	/* The session itself waits for the RCU grace period that remote_start() needs. */
	RCU_INIT_POINTER(node->session, NULL);
	dstb_session_close(session, !dstb_node_busy(node));
}

/*
 * Checks a reconnected export against the size and limits that the volume already has.
 * is_supported() checks discards and writes of zeroes later, for each leg.
 */
static int check_export(const struct dstb_node *node, const struct dstb_session *session,
			struct dstb_errmsg *errmsg)
{
	const struct dstb_wire_limits *lim = &session->limits;
	const struct dstb_node_set *set = node->set;
	const char *why = NULL;

	if (set->opts.use == DSTB_USE_RAW)
		return 0;
	if (lim->size < dstb_node_min_size(node))
		return dstb_error(errmsg, -EMEDIUMTYPE,
				  "the export is too small: %llu bytes, at least %llu are needed",
				  (u64)lim->size << 9, dstb_node_min_size(node) << 9);
	if (lim->read_only && !dstb_node_is_inspected(node))
		why = "is read-only";
	else if (node->config.witness || !set->started)
		return 0;
	else if (lim->block_size > set->map.geo.block_size)
		why = "has larger blocks than the volume";
	else if (lim->max_request >> 9 < set->max_sectors)
		why = "has a smaller maximum request size than the volume";
	if (!why)
		return 0;
	return dstb_error(errmsg, -EMEDIUMTYPE, "the export %s", why);
}

static int remote_reopen(struct dstb_node *node, struct dstb_errmsg *errmsg)
{
	struct dstb_session *session;
	int err;

	remote_close(node);
	session = open_session(node, errmsg);
	if (IS_ERR(session))
		return PTR_ERR(session);
	err = check_export(node, session, errmsg);
	if (err) {
		dstb_session_close(session, !dstb_node_busy(node));
		return err;
	}
	install_session(node, session);
	return 0;
}

/*
 * An unsupported command would end the session. After a reconnect, the target may support less than
 * it did when the volume got its limits.
 */
static bool is_supported(const struct dstb_leg *leg, const struct dstb_session *session)
{
	const struct dstb_wire_limits *lim = &session->limits;
	const struct dstb_request *req = leg->req;

	if (req->op == REQ_OP_DISCARD)
		return req->nr_sectors <= lim->max_discard;
	return req->op != REQ_OP_WRITE_ZEROES || req->nr_sectors <= lim->max_write_zeroes;
}

/* A target keeps the order only within a connection. */
static struct dstb_queue *ordered_queue(const struct dstb_session *session)
{
	return session->queues[session->nr_queues - 1];
}

/* A write may follow its bit only in the session that has got the bit. */
static bool has_lost_its_bit(const struct dstb_leg *leg)
{
	if (likely(!leg->req->order) || leg->req->internal)
		return false;
	smp_rmb(); /* the condition, then the count: pairs with dstb_node_set_cond() */
	return atomic_read(&leg->node->set->joins) != leg->req->joins;
}

static void remote_start(struct dstb_leg *leg)
{
	struct dstb_session *session;
	enum dstb_queue_result queued;
	struct dstb_queue *queue;

	rcu_read_lock();
	session = rcu_dereference(leg->node->session);
	/* The session may be a new one by now. It gets no requests before the node is ready. */
	if (unlikely(!session || !dstb_leg_may_start(leg) || has_lost_its_bit(leg))) {
		rcu_read_unlock();
		dstb_node_pend(leg);
		return;
	}
	/* Check under RCU, against the same session that gets the leg. */
	if (unlikely(!is_supported(leg, session))) {
		rcu_read_unlock();
		dstb_leg_end(leg, BLK_STS_NOTSUPP);
		return;
	}
	queue = unlikely(leg->req->order) ? ordered_queue(session) :
		session->queues[raw_smp_processor_id() % session->nr_queues];
	queued = dstb_queue_start(queue, leg);
	/* Keep the queue while sending: the leg may end, and the session be replaced. */
	if (queued == DSTB_QUEUE_SEND)
		kref_get(&queue->kref);
	rcu_read_unlock();
	if (queued == DSTB_QUEUE_SEND) {
		dstb_queue_send(queue);
		dstb_queue_put(queue);
	} else if (unlikely(queued == DSTB_QUEUE_BROKEN)) {
		dstb_node_pend(leg);
	}
}

static void remote_abort(struct dstb_node *node, const char *why)
{
	struct dstb_session *session;

	rcu_read_lock();
	session = rcu_dereference(node->session);
	if (session)
		dstb_session_abort(session, why);
	rcu_read_unlock();
}

static void remote_oldest(const struct dstb_node *node, struct dstb_oldest *oldest)
{
	const struct dstb_session *session = rcu_dereference(node->session);
	u32 i;

	for (i = 0; session && !READ_ONCE(session->broken) && i < session->nr_queues; i++)
		dstb_queue_oldest(session->queues[i], oldest);
}

/*
 * Returns 0 as soon as one connection is broken. The session's fail_work is about to close the
 * others, so the node must not join with this session.
 */
static u32 remote_connections(const struct dstb_node *node)
{
	struct dstb_session *session;
	u32 nr = 0, i;

	rcu_read_lock();
	session = rcu_dereference(node->session);
	if (session && !READ_ONCE(session->broken))
		nr = session->nr_queues;
	for (i = 0; i < nr; i++)
		if (READ_ONCE(session->queues[i]->conn.broken))
			nr = 0;
	rcu_read_unlock();
	return nr;
}

static unsigned long remote_heard(const struct dstb_node *node)
{
	unsigned long heard = jiffies - MAX_JIFFY_OFFSET;
	struct dstb_session *session;

	rcu_read_lock();
	session = rcu_dereference(node->session);
	if (session)
		heard = READ_ONCE(session->heard);
	rcu_read_unlock();
	return heard;
}

static unsigned long remote_silence(const struct dstb_node *node)
{
	const struct dstb_session *session = rcu_dereference(node->session);
	unsigned long last = session ? READ_ONCE(session->queues[0]->conn.rx_stamp) : jiffies;

	return jiffies - last;
}

static void remote_report(const struct dstb_node *node, bool ask, struct dstb_report *report)
{
	struct dstb_session *session = rcu_dereference(node->session);

	if (!session || READ_ONCE(session->broken))
		return;
	/* A torn report only starts a claim, or delays one. */
	*report = data_race(session->report);
	if (ask)
		dstb_session_ask(session);
}

static u64 remote_round_trip(const struct dstb_node *node, bool ask)
{
	struct dstb_session *session;
	u64 ns = 0;

	rcu_read_lock();
	session = rcu_dereference(node->session);
	if (session && !READ_ONCE(session->broken)) {
		ns = READ_ONCE(session->rtt_ns);
		if (ask)
			dstb_queue_ping(session->queues[0]);
	}
	rcu_read_unlock();
	return ns;
}

static bool remote_is_backed_up(const struct dstb_node *node)
{
	struct dstb_session *session;

	guard(rcu)();
	session = rcu_dereference(node->session);
	return session && !READ_ONCE(session->broken) &&
	       !list_empty_careful(&ordered_queue(session)->pace.lanes[DSTB_LANE_ORDERED].waiting);
}

static u64 remote_instance(const struct dstb_node *node)
{
	struct dstb_session *session;
	u64 instance = 0;

	rcu_read_lock();
	session = rcu_dereference(node->session);
	if (session)
		instance = session->instance;
	rcu_read_unlock();
	return instance;
}

const struct dstb_node_ops dstb_node_remote_ops = {
	.open = remote_open,
	.reopen = remote_reopen,
	.start = remote_start,
	.abort = remote_abort,
	.oldest = remote_oldest,
	.close = remote_close,
	.connections = remote_connections,
	.heard = remote_heard,
	.silence = remote_silence,
	.report = remote_report,
	.instance = remote_instance,
	.round_trip = remote_round_trip,
	.is_backed_up = remote_is_backed_up,
	.keeps_order = true,
};
