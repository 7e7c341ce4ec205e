// SPDX-License-Identifier: GPL-2.0
/*
 * Sessions at the target. A session opens when the claim of a HELLO is granted, and closes with its
 * last connection. All functions except dstb_tsession_hello() need dstb_target_lock.
 */
#include <linux/blkdev.h>
#include <linux/slab.h>
#include <linux/wait_bit.h>

#include "lib/event.h"
#include "lib/work.h"
#include "net/transport.h"
#include "target/target.h"

/*
 * Serializes HELLOs with their allocations, so that at most one connection without a session has a
 * page pool. Taken before dstb_target_lock.
 */
static DEFINE_MUTEX(hello_lock);

/* Connections of sessions whose work runs on each CPU. Under dstb_target_lock. */
static DEFINE_PER_CPU(u32, cpu_conns);

__printf(3, 4)
static void reject(struct dstb_tconn *tc, u32 status, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	vscnprintf(tc->ctl->text, sizeof(tc->ctl->text), fmt, args);
	va_end(args);
	dstb_tconn_answer(tc, status);
}

/* The limits apply to all connections of a session, and are set before the first one is live. */
static void negotiate_limits(struct dstb_tsession *sess, const struct dst_wire_hello *h)
{
	struct dstb_wire_limits *lim = &sess->limits;

	*lim = sess->export->limits;
	/* Each write of a shared volume must be durable, which a discard or zeroes can't be. */
	if (sess->forward)
		*lim = (struct dstb_wire_limits) {
			.size = bdev_nr_sectors(sess->bdev),
			.block_size = bdev_logical_block_size(sess->bdev),
		};
	lim->epoch = dstb_target_random_id();
	lim->depth = min_t(u32, le16_to_cpu(h->depth), DSTB_TARGET_DEPTH);
	lim->features = le32_to_cpu(h->features) & DSTB_WIRE_FEATURES;
	sess->window = min(le32_to_cpu(h->window), DSTB_TARGET_WINDOW) & ~(DST_WIRE_UNIT - 1);
	lim->max_request = min3(le32_to_cpu(h->max_request) & ~(DST_WIRE_UNIT - 1),
				DST_WIRE_MAX_REQUEST, sess->window);
	lim->read_only |= sess->info.role == DST_WIRE_READER;
}

/* Fills in a zeroed session from a granted claim and its validated HELLO. */
void dstb_tsession_init(struct dstb_tsession *sess, struct dstb_export *exp,
			const struct dstb_claim *claim, const struct dst_wire_hello *hello)
{
	INIT_LIST_HEAD(&sess->tconns);
	sess->export = exp;
	if (claim->wanted.role == DST_WIRE_FORWARD)
		sess->forward = dstb_forward_find(exp, &claim->ident.client);
	sess->bdev = sess->forward ? sess->forward->bdev : exp->bdev;
	sess->ident = claim->ident;
	sess->peer = claim->peer;
	sess->right = claim->right;
	sess->held = claim->wanted;
	strscpy(sess->info.name, claim->peer.name, sizeof(sess->info.name));
	/* A reader can't be a part of a cycle, so its chain must not keep a new node out. */
	sess->chain_len = dstb_role_writes(claim->wanted.role) ? le16_to_cpu(hello->chain_len) : 0;
	memcpy(sess->chain, hello->chain, sizeof(sess->chain));
	sess->info.id = dstb_target_random_id();
	sess->info.client = claim->ident.client;
	strscpy(sess->info.volume, claim->volume, sizeof(sess->info.volume));
	sess->info.role = claim->wanted.role;
}

/* Adds a session to its export. */
void dstb_tsession_opened(struct dstb_tsession *sess)
{
	struct dstb_export *exp = sess->export;

	lockdep_assert_held(&dstb_target_lock);
	list_add_tail(&sess->list, &exp->sessions);
	if (dstb_role_writes(sess->info.role))
		dstb_silence_begin(&exp->silence, jiffies, sess->local);
	if (sess->forward)
		sess->forward->sessions++;
	dstb_event_session(exp->net, exp->config.name, "", "open", sess->info.volume);
}

static void leave_forward(struct dstb_tsession *sess)
{
	struct dstb_forward *forward = sess->forward;

	if (sess->bye_flags & DST_WIRE_F_HAND_OVER && sess->right == DST_RIGHT_TAKEOVER)
		forward->hand_over(forward);
	WRITE_ONCE(forward->sessions, forward->sessions - 1);
	smp_mb(); /* count, then wake */
	wake_up_var(forward);
}

/* Removes a session whose commands have all completed. The caller frees it. */
void dstb_tsession_closed(struct dstb_tsession *sess, const char *why)
{
	struct dstb_export *exp = sess->export;

	lockdep_assert_held(&dstb_target_lock);
	dstb_event_session(exp->net, exp->config.name, sess->fenced ? "fenced" : "open", "closed",
			   why);
	list_del(&sess->list);
	if (dstb_role_writes(sess->info.role))
		dstb_silence_end(&exp->silence, jiffies,
				 sess->info.role == DST_WIRE_WRITER &&
				 sess->right == DST_RIGHT_TAKEOVER &&
				 sess->bye_flags & DST_WIRE_F_RELEASE);
	atomic_sub(sess->ready, &exp->standbys);
	if (sess->forward)
		leave_forward(sess);
	wake_up_all(&exp->gone);
	dstb_claim_kick(exp);
}

/* Follows an enlarged device, also in the open sessions. An export never shrinks. */
static void update_size(struct dstb_export *exp)
{
	u64 size = round_down(bdev_nr_sectors(exp->bdev), exp->limits.block_size >> SECTOR_SHIFT);
	struct dstb_tsession *sess;

	if (size <= exp->limits.size)
		return;
	exp->limits.size = size;
	list_for_each_entry(sess, &exp->sessions, list)
		if (!sess->forward)
			WRITE_ONCE(sess->limits.size, size);
}

static struct dstb_tsession *session_new(struct dstb_tconn *tc, struct dstb_export *exp)
{
	const struct dst_wire_hello *h = &tc->hello;
	struct dstb_tsession *sess;

	sess = kzalloc(sizeof(*sess), GFP_KERNEL);
	if (!sess) {
		reject(tc, DST_WIRE_ENOMEM, "the target is out of memory");
		return NULL;
	}
	dstb_tsession_init(sess, exp, &tc->claim, h);
	dstb_transport_peer_text(tc->conn.sock, sess->info.peer, sizeof(sess->info.peer));
	update_size(exp);
	negotiate_limits(sess, h);
	/*
	 * One connection for each CPU, since each takes 4 MiB. Allow at least two, so that tests on
	 * one CPU can break one of them.
	 */
	sess->nr_conns = min3((u32)le16_to_cpu(h->nr_conns), DSTB_TARGET_CONNS,
			      max(num_online_cpus(), 2U));
	return sess;
}

static struct dstb_tsession *session_find(struct dstb_tconn *tc, struct dstb_export *exp)
{
	u32 index = le16_to_cpu(tc->hello.conn);
	struct dstb_tsession *sess;
	struct dstb_tconn *other;

	list_for_each_entry(sess, &exp->sessions, list) {
		if (sess->info.id != le64_to_cpu(tc->hello.session) || sess->dead)
			continue;
		if (!dstb_claim_is_from(&tc->claim, &sess->ident, &sess->peer, sess->right) ||
		    sess->local || index >= sess->nr_conns || tc->hello.role != sess->info.role)
			break;
		list_for_each_entry(other, &sess->tconns, list)
			if (other->index == index)
				goto none;
		return sess;
	}
none:
	reject(tc, DST_WIRE_ESESSION, "no such session at export '%s'", exp->config.name);
	return NULL;
}

static void describe_device(const struct dstb_tsession *sess, struct dst_wire_welcome *w)
{
	const struct dstb_wire_limits *lim = &sess->limits;
	struct block_device *bdev = sess->bdev;
	const struct dstb_client *below = dstb_client_of(bdev);
	u16 device = 0;

	/* A standby can't know what its primary has flushed. So all its writes get FUA. */
	if (bdev_write_cache(bdev) && !sess->forward)
		device |= DST_WIRE_DEV_VWC;
	if (bdev_get_queue(bdev)->limits.features & BLK_FEAT_ROTATIONAL)
		device |= DST_WIRE_DEV_ROTATIONAL;
	if (below) {
		device |= DST_WIRE_DEV_VOLUME;
		export_uuid(w->volume, &below->uuid);
	}
	w->device = cpu_to_le16(device);
	w->block_size = cpu_to_le32(lim->block_size);
	w->size = cpu_to_le64(lim->size);
	w->physical_block_size = cpu_to_le32(bdev_physical_block_size(bdev));
	w->io_min = cpu_to_le32(bdev_io_min(bdev));
	w->io_opt = cpu_to_le32(bdev_io_opt(bdev));
	w->discard_granularity = cpu_to_le32(bdev_discard_granularity(bdev));
	w->max_discard = cpu_to_le32(lim->max_discard);
	w->max_write_zeroes = cpu_to_le32(lim->max_write_zeroes);
}

static void fill_welcome(struct dstb_tconn *tc, struct dstb_tsession *sess)
{
	const struct dstb_wire_limits *lim = &sess->limits;
	struct dst_wire_welcome *w = &tc->ctl->welcome;

	memset(w, 0, sizeof(*w));
	describe_device(sess, w);
	/* The initiator uses the WELCOME of its first connection. */
	if (!tc->hello.conn)
		sess->announced_cache = w->device & cpu_to_le16(DST_WIRE_DEV_VWC);
	w->version = DST_WIRE_VERSION;
	w->nr_conns = cpu_to_le16(sess->nr_conns);
	w->depth = cpu_to_le16(lim->depth);
	if (lim->read_only)
		w->device |= cpu_to_le16(DST_WIRE_DEV_READ_ONLY);
	w->max_request = cpu_to_le32(lim->max_request);
	w->window = cpu_to_le32(sess->window);
	w->features = cpu_to_le32(lim->features);
	w->instance = cpu_to_le64(dstb_disk_instance(sess->export->bdev, sess->export->instance));
	w->session = cpu_to_le64(sess->info.id);
	w->epoch = cpu_to_le64(lim->epoch);
}

/* Sends the answer that a session would get, but opens none. The peer closes the connection. */
static void answer_probe(struct dstb_tconn *tc, struct dstb_export *exp)
{
	u32 status = dstb_claim_probe(&tc->claim, exp, &tc->hello, tc->ctl->text);
	struct dstb_tsession *sess;

	if (status) {
		dstb_tconn_answer(tc, status);
		return;
	}
	sess = session_new(tc, exp);
	if (!sess)
		return;
	fill_welcome(tc, sess);
	kfree(sess);
	dstb_tconn_answer(tc, DST_WIRE_OK);
}

/*
 * Returns the CPU with the fewest connections. Each connection of a session chooses among different
 * CPUs, so that the session can use all its connections in parallel.
 */
static int pick_cpu(const struct dstb_tsession *sess, u32 index)
{
	int best = cpumask_local_spread(index, NUMA_NO_NODE), cpu;

	/* cpumask_local_spread() returns nr_cpu_ids if a CPU has just gone offline. */
	if (best >= nr_cpu_ids)
		return raw_smp_processor_id();
	while ((index += sess->nr_conns) < num_online_cpus()) {
		cpu = cpumask_local_spread(index, NUMA_NO_NODE);
		if (cpu < nr_cpu_ids && per_cpu(cpu_conns, cpu) < per_cpu(cpu_conns, best))
			best = cpu;
	}
	return best;
}

/* Moves a connection from its listener to a session, and sends WELCOME. */
static void join(struct dstb_tconn *tc, struct dstb_tsession *sess)
{
	if (list_empty(&sess->tconns))
		dstb_tsession_opened(sess);
	list_move_tail(&tc->list, &sess->tconns);
	wake_up_all(&tc->listener->gone);
	tc->listener = NULL;
	tc->session = sess;
	per_cpu(cpu_conns, tc->conn.cpu)++;
	tc->index = le16_to_cpu(tc->hello.conn);
	fill_welcome(tc, sess);
	/* The peer was silent while its claim waited. That must not count as a timeout. */
	WRITE_ONCE(tc->conn.rx_stamp, jiffies);
	/* Publishes the session. Pairs with tconn_header() and tconn_broken(). */
	smp_store_release(&tc->state, DSTB_TCONN_LIVE);
	dstb_tconn_answer(tc, DST_WIRE_OK);
}

static void claim_kick(struct dstb_claim *claim)
{
	queue_work(dstb_wq, &container_of(claim, struct dstb_tconn, claim)->hello_work);
}

/* Returns true if the claim is granted. Otherwise parks the connection, or sends REJECT. */
static bool decide_claim(struct dstb_tconn *tc, struct dstb_export *exp)
{
	u32 status = dstb_claim_decide(&tc->claim, exp, &tc->hello, tc->ctl->text);

	if (!status)
		return true;
	if (status == DSTB_CLAIM_WAIT)
		WRITE_ONCE(tc->state, DSTB_TCONN_PARKED);
	else
		dstb_tconn_answer(tc, status);
	return false;
}

/*
 * Answers a HELLO or parks the connection, and returns 0. If an acceptable connection has no page
 * pool yet, returns its window in bytes instead. The caller allocates the pool, and calls again.
 */
static u32 hello_locked(struct dstb_tconn *tc)
{
	const struct dst_wire_hello *h = &tc->hello;
	struct dstb_tsession *sess;
	struct dstb_export *exp;
	u32 window;

	if (h->version_min > DST_WIRE_VERSION || h->version_max < DST_WIRE_VERSION) {
		reject(tc, DST_WIRE_EVERSION,
		       "no common protocol version: the target has version %u",
		       DST_WIRE_VERSION);
		return 0;
	}
	exp = dstb_export_find(tc->listener, h->export);
	if (!dstb_target_allows(tc, exp))
		return 0;
	if (!exp) {
		reject(tc, DST_WIRE_ENOENT, "no export named '%s' here", h->export);
		return 0;
	}
	if (h->hello_flags & DST_WIRE_HELLO_PROBE) {
		answer_probe(tc, exp);
		return 0;
	}
	if (h->conn && exp->suspended) {
		reject(tc, DST_WIRE_ESUSPENDED, "export '%s' is suspended: try again later",
		       exp->config.name);
		return 0;
	}
	if (!h->conn && !decide_claim(tc, exp))
		return 0;
	sess = h->conn ? session_find(tc, exp) : session_new(tc, exp);
	if (!sess)
		return 0;
	if (!tc->cmds) {
		window = sess->window;
		if (list_empty(&sess->tconns))
			kfree(sess);
		return window;
	}
	dstb_conn_move(&tc->conn, exp->wq, pick_cpu(sess, le16_to_cpu(h->conn)));
	join(tc, sess);
	return 0;
}

static void claim_fill(struct dstb_tconn *tc)
{
	const struct dst_wire_hello *h = &tc->hello;
	struct dstb_claim *claim = &tc->claim;

	claim->kick = claim_kick;
	import_uuid(&claim->ident.client, h->client);
	claim->ident.instance = le64_to_cpu(h->instance);
	claim->peer = tc->peer;
	claim->volume = h->volume;
	claim->wanted.role = h->role;
	claim->wanted.flags = h->hello_flags;
	claim->wanted.term = le64_to_cpu(h->term);
}

/*
 * Handles a HELLO, in hello_work. Runs again for a parked connection. It skips a broken connection,
 * so that a peer that has gone fences no writer.
 */
void dstb_tsession_hello(struct dstb_tconn *tc)
{
	u32 window;

	mutex_lock(&hello_lock);
again:
	mutex_lock(&dstb_target_lock);
	/* A spurious kick may come after the answer. */
	if (READ_ONCE(tc->conn.broken) || tc->answered)
		goto unlock;
	if (!tc->claim.kick)
		claim_fill(tc);
	WRITE_ONCE(tc->state, DSTB_TCONN_DECIDING);
	window = hello_locked(tc);
	if (window) {
		tc->digests = tc->digests ?: dstb_digests_get(&tc->peer, dstb_export_io_digest);
		/* The allocation may be slow. A queued claim keeps its place meanwhile. */
		mutex_unlock(&dstb_target_lock);
		if (tc->digests && !dstb_export_io_init(tc, window))
			goto again;
		mutex_lock(&dstb_target_lock);
		reject(tc, DST_WIRE_ENOMEM, "the target is out of memory");
	}
	if (tc->state != DSTB_TCONN_PARKED)
		dstb_claim_drop(&tc->claim);
unlock:
	/* The second decision may differ from the first. Only a live connection keeps its pool. */
	if (tc->state != DSTB_TCONN_LIVE)
		dstb_export_io_exit(tc);
	mutex_unlock(&dstb_target_lock);
	mutex_unlock(&hello_lock);
}

/* Ends the session of a closed connection, which the caller has removed from sess->tconns. */
void dstb_tsession_leave(struct dstb_tconn *tc)
{
	struct dstb_tsession *sess = tc->session;
	struct dstb_tconn *other;

	lockdep_assert_held(&dstb_target_lock);
	per_cpu(cpu_conns, tc->conn.cpu)--;
	if (!sess->dead)
		strscpy(sess->why, tc->conn.reason, sizeof(sess->why));
	sess->dead = true;
	list_for_each_entry(other, &sess->tconns, list)
		dstb_conn_fail(&other->conn, "another connection of the session ended");
	if (list_empty(&sess->tconns)) {
		dstb_tsession_closed(sess, sess->why);
		kfree(sess);
	}
}
