// SPDX-License-Identifier: GPL-2.0
/*
 * Remote endpoints: exports of other machines. A leg goes to the queue of the CPU it is started on.
 */
#include <linux/delay.h>
#include <linux/smp.h>

#include "endpoint/endpoint.h"
#include "net/transport.h"

/* A standby reads only the superblocks. This keeps its reserve at the target small. */
#define STANDBY_WINDOW	(DST_DISK_COPIES * DST_DISK_SUPER_SECTORS << SECTOR_SHIFT)
#define BUSY_PAUSE_MS	200

static struct dstb_session *open_session(struct dstb_endpoint *ep, u32 depth,
					 struct dstb_errmsg *errmsg)
{
	struct dstb_endpoints *group = ep->group;
	const struct dstb_session_config cfg = {
		.ops = &group->ops->session, .owner = ep, .client = group->client,
		.wq = group->workers->connect, .addr = &ep->at.addr, .export = ep->at.export,
		.role = dstb_endpoint_role(ep), .connections = group->opts->connections,
		.io_timeout_ms = &group->settings->of[DST_SET_IO_TIMEOUT_MS],
		.patient = &ep->patient, .metadata = group->opts->use != DSTB_USE_RAW,
		.depth = depth, .notes = &ep->notes,
		.window = group->opts->use == DSTB_USE_STANDBY ? STANDBY_WINDOW : 0,
		.flags = dstb_endpoint_hello_flags(ep),
		.lease = group->opts->use == DSTB_USE_VOLUME, .faults = group->faults,
		.data_digest = READ_ONCE(group->settings->of[DST_SET_DATA_DIGEST]),
		.digest_errors = &ep->stats.digest_errors, .hurry = ep->hurry,
	};
	struct dstb_session *session = dstb_session_open(&cfg, errmsg);

	/* A stop does not wait for the target, which may not have noticed it yet. */
	if (session == ERR_PTR(-EBUSY) && ep->mode == DSTB_OPEN_IF_FREE) {
		msleep(BUSY_PAUSE_MS);
		dstb_set_error_msg(errmsg, "%s", "");
		session = dstb_session_open(&cfg, errmsg);
	}
	if (IS_ERR(session) || group->opts->use != DSTB_USE_VOLUME || session->limits.read_only ||
	    session->limits.max_write_zeroes >= DSTB_MIN_ZEROES)
		return session;
	dstb_session_close(session, true);
	return ERR_PTR(dstb_error(errmsg, -EMEDIUMTYPE,
				  "the target of export '%s' does not write zeroes. Update it",
				  ep->at.export));
}

/* Returns true if a disk has a session from before a change of DST_SET_DATA_DIGEST. Any context. */
bool dstb_endpoint_has_old_session(const struct dstb_endpoint *ep)
{
	const struct dstb_session *session;

	guard(rcu)();
	session = rcu_dereference(ep->session);
	return session &&
	       session->config.data_digest !=
	       READ_ONCE(ep->group->settings->of[DST_SET_DATA_DIGEST]);
}

/**
 * dstb_endpoints_probe() - ask a target about an export, without opening or ending a session
 * @group:	the endpoints of the volume
 * @to:		where the export is
 * @welcome:	gets the answer
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps, seconds at most.
 * Return: 0 or a negative errno.
 */
int dstb_endpoints_probe(const struct dstb_endpoints *group, const struct dstb_location *to,
			 struct dst_wire_welcome *welcome, struct dstb_errmsg *errmsg)
{
	const struct dstb_session_config cfg = {
		.client = group->client, .addr = &to->addr, .export = to->export,
		.role = DST_ROLE_READER, .probe = true,
	};
	u8 encryption;
	struct socket *sock = dstb_handshake(&cfg, 0, 1, 0, welcome, &encryption, errmsg);

	if (!IS_ERR(sock))
		dstb_transport_release(sock);
	return PTR_ERR_OR_ZERO(sock);
}

static enum dst_provisioning provisioning_of(const struct dstb_session *session)
{
	if (session->device & DST_WIRE_DEV_THIN)
		return session->limits.max_write_zeroes >= DSTB_MAX_ZEROES ?
		       DST_PROVISIONING_THIN : DST_PROVISIONING_UNKNOWN;
	return session->device & DST_WIRE_DEV_THICK ? DST_PROVISIONING_THICK :
						      DST_PROVISIONING_UNKNOWN;
}

static void install_session(struct dstb_endpoint *ep, struct dstb_session *session)
{
	ep->disk.size = session->limits.size;
	ep->disk.max_sectors = session->limits.max_request >> 9;
	ep->disk.volatile_cache = session->device & DST_WIRE_DEV_VWC;
	ep->disk.read_only = session->limits.read_only;
	ep->disk.lim = session->lim;
	WRITE_ONCE(ep->timing.best_trip_ns,
		   min_not_zero(ep->timing.best_trip_ns, session->first_trip_ns));
	ep->disk.target.has_rival = session->device & DST_WIRE_DEV_HAS_WRITER;
	WRITE_ONCE(ep->disk.target.machine_id, session->machine_id);
	WRITE_ONCE(ep->disk.target.release, session->release);
	WRITE_ONCE(ep->disk.emulates_zeroes, session->device & DST_WIRE_DEV_SLOW_ZEROES);
	WRITE_ONCE(ep->disk.provisioning, provisioning_of(session));
	rcu_assign_pointer(ep->session, session);
}

static int check_duplicate(const struct dstb_endpoint *ep, struct dstb_errmsg *errmsg)
{
	const struct dstb_endpoint *other;

	guard(mutex)(&ep->group->lock);
	list_for_each_entry(other, &ep->group->all, list) {
		if (other == ep)
			break;
		if (!other->at.path[0] && dstb_addr_equal(&other->at.addr, &ep->at.addr) &&
		    !strcmp(other->at.export, ep->at.export))
			return dstb_error(errmsg, -EEXIST,
					  "nodes %u and %u are the same export, '%s'",
					  other->number, ep->number, ep->at.export);
	}
	return 0;
}

static int remote_open(struct dstb_endpoint *ep, struct dstb_errmsg *errmsg)
{
	int err = dstb_addr_check(&ep->at.addr, errmsg) ?: check_duplicate(ep, errmsg);
	struct dstb_session *session;

	if (err)
		return err;
	session = open_session(ep, 0, errmsg);
	if (IS_ERR(session))
		return PTR_ERR(session);
	install_session(ep, session);
	return 0;
}

static void remote_close(struct dstb_endpoint *ep)
{
	struct dstb_session *session = rcu_dereference_protected(ep->session, true);

	if (!session)
		return;
	/* The session itself waits for the RCU grace period that remote_start() needs. */
	RCU_INIT_POINTER(ep->session, NULL);
	dstb_session_close(session, !dstb_endpoint_busy(ep));
}

/*
 * Checks a reconnected export against the size and limits that the volume already has.
 * is_supported() checks discards and writes of zeroes later, for each leg.
 */
static int check_export(const struct dstb_endpoint *ep, const struct dstb_session *session,
			const struct dstb_needs *needs, struct dstb_errmsg *errmsg)
{
	const struct dstb_wire_limits *lim = &session->limits;
	const struct dstb_endpoints *group = ep->group;
	const char *why = NULL;

	if (group->opts->use == DSTB_USE_RAW)
		return 0;
	if (lim->size < needs->size)
		return dstb_error(errmsg, -EMEDIUMTYPE,
				  "the export is too small: %llu bytes, at least %llu are needed",
				  (u64)lim->size << 9, needs->size << 9);
	if (lim->read_only && !dstb_endpoint_is_inspected(ep))
		why = "is read-only";
	else if (needs->block_size && lim->block_size > needs->block_size)
		why = "has larger blocks than the volume";
	else if (lim->max_request >> 9 < needs->max_sectors)
		why = "has a smaller maximum request size than the volume";
	if (!why)
		return 0;
	return dstb_error(errmsg, -EMEDIUMTYPE, "the export %s", why);
}

static int remote_reopen(struct dstb_endpoint *ep, const struct dstb_needs *needs,
			 struct dstb_errmsg *errmsg)
{
	struct dstb_session *session;
	int err;

	remote_close(ep);
	session = open_session(ep, needs->depth, errmsg);
	if (IS_ERR(session))
		return PTR_ERR(session);
	err = check_export(ep, session, needs, errmsg);
	if (err) {
		dstb_session_close(session, !dstb_endpoint_busy(ep));
		return err;
	}
	install_session(ep, session);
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

	if (unlikely(dstb_leg_is_for_export(leg)))
		return lim->features & DST_WIRE_FEAT_RECENT;
	if (req->op == REQ_OP_DISCARD)
		return req->nr_sectors <= lim->max_discard;
	return req->op != REQ_OP_WRITE_ZEROES || req->nr_sectors <= lim->max_write_zeroes;
}

/* A target keeps the order only within a connection. */
static struct dstb_queue *ordered_queue(const struct dstb_session *session)
{
	return session->queues[session->nr_queues - 1];
}

/* The session may be a new one by now. It gets no requests before the owner has admitted it. */
static bool may_start(const struct dstb_leg *leg)
{
	return likely(READ_ONCE(leg->ep->in_service) && !leg->req->order) || !leg->node ||
	       leg->ep->group->ops->lets_start(leg);
}

static void remote_start(struct dstb_leg *leg)
{
	struct dstb_session *session;
	enum dstb_queue_result queued;
	struct dstb_queue *queue;

	rcu_read_lock();
	session = rcu_dereference(leg->ep->session);
	if (unlikely(!session || !may_start(leg))) {
		rcu_read_unlock();
		dstb_leg_give_back(leg);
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
		dstb_leg_give_back(leg);
	}
}

static void remote_abort(struct dstb_endpoint *ep, const char *why, bool outdated)
{
	struct dstb_session *session;

	rcu_read_lock();
	session = rcu_dereference(ep->session);
	if (session)
		dstb_session_abort(session, why);
	rcu_read_unlock();
}

static void remote_oldest(const struct dstb_endpoint *ep, struct dstb_oldest *oldest)
{
	const struct dstb_session *session = rcu_dereference(ep->session);
	u32 i;

	for (i = 0; session && !READ_ONCE(session->broken) && i < session->nr_queues; i++)
		dstb_queue_oldest(session->queues[i], oldest);
	if (session)
		oldest->transferred = READ_ONCE(session->transferred);
}

/*
 * Returns 0 as soon as one connection is broken. The session's fail_work is about to close the
 * others, so the endpoint must not join with this session.
 */
static u32 remote_connections(const struct dstb_endpoint *ep)
{
	struct dstb_session *session;
	u32 nr = 0, i;

	rcu_read_lock();
	session = rcu_dereference(ep->session);
	if (session && !READ_ONCE(session->broken))
		nr = session->nr_queues;
	for (i = 0; i < nr; i++)
		if (READ_ONCE(session->queues[i]->conn.broken))
			nr = 0;
	rcu_read_unlock();
	return nr;
}

static unsigned long remote_heard(const struct dstb_endpoint *ep)
{
	unsigned long heard = jiffies - MAX_JIFFY_OFFSET;
	struct dstb_session *session;

	rcu_read_lock();
	session = rcu_dereference(ep->session);
	if (session)
		heard = READ_ONCE(session->heard);
	rcu_read_unlock();
	return heard;
}

static unsigned long remote_silence(const struct dstb_endpoint *ep)
{
	const struct dstb_session *session = rcu_dereference(ep->session);
	unsigned long last = session ? READ_ONCE(session->queues[0]->conn.rx_stamp) : jiffies;

	if (session && time_in_range(READ_ONCE(session->transferred), last, jiffies))
		last = READ_ONCE(session->transferred);
	return jiffies - last;
}

static void remote_report(const struct dstb_endpoint *ep, bool ask, struct dstb_report *report)
{
	struct dstb_session *session = rcu_dereference(ep->session);

	if (!session || READ_ONCE(session->broken))
		return;
	/* A torn report is harmless: a claim is only tried too early, or delayed. */
	*report = data_race(session->report);
	if (ask)
		dstb_session_ask(session);
}

static u64 remote_round_trip(const struct dstb_endpoint *ep, bool ask)
{
	struct dstb_session *session;
	u64 ns = 0;

	rcu_read_lock();
	session = rcu_dereference(ep->session);
	if (session && !READ_ONCE(session->broken)) {
		ns = READ_ONCE(session->rtt_ns);
		if (ask)
			dstb_queue_ping(session->queues[0]);
	}
	rcu_read_unlock();
	return ns;
}

static bool remote_is_backed_up(const struct dstb_endpoint *ep)
{
	struct dstb_session *session;
	struct dstb_pace *pace;

	guard(rcu)();
	session = rcu_dereference(ep->session);
	if (!session || READ_ONCE(session->broken))
		return false;
	pace = &ordered_queue(session)->pace;
	return !list_empty_careful(&pace->classes[DSTB_CLASS_ORDERED].waiting);
}

static u64 remote_instance(const struct dstb_endpoint *ep)
{
	struct dstb_session *session;
	u64 instance = 0;

	rcu_read_lock();
	session = rcu_dereference(ep->session);
	if (session)
		instance = session->instance;
	rcu_read_unlock();
	return instance;
}

const struct dstb_endpoint_ops dstb_endpoint_remote_ops = {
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

/* Returns the enum dst_encryption of the link to any endpoint. Any context. */
u32 dstb_endpoint_encryption(const struct dstb_endpoint *ep)
{
	const struct dstb_session *session;

	if (!dstb_endpoint_is_remote(ep))
		return DST_ENCRYPTION_LOCAL;
	guard(rcu)();
	session = rcu_dereference(ep->session);
	return session && !READ_ONCE(session->broken) ? session->encryption :
							DST_ENCRYPTION_UNKNOWN;
}
