// SPDX-License-Identifier: GPL-2.0
/*
 * Gives a session new keys, unnoticed by its owner. A lost link would cost an asynchronous copy its
 * backlog, and fail the requests of a volume that must not wait.
 *
 * Linux 6.12 can't change the keys of a socket. So new legs wait, and when no command is left, a
 * new session replaces this one at the target, and each queue gets a new socket. IF_LAST and the
 * same WELCOME prove that nothing has happened in between. Each error breaks the session.
 */
#include <linux/delay.h>
#include <linux/sched/mm.h>

#include "initiator/initiator.h"
#include "lib/message.h"
#include "net/keys.h"
#include "net/transport.h"
#include "recovery/reservation.h"

#define DRAIN	HZ		/* without progress, new legs go on */
#define PAUSE	(30 * HZ)	/* until the next try then */

static u32 count_commands(const struct dstb_session *session)
{
	u32 nr = 0, i;

	for (i = 0; i < session->nr_queues; i++)
		nr += bitmap_weight(session->queues[i]->tags, session->queues[i]->depth);
	return nr;
}

/* Returns true if no queue has a command or a PING, and none can get one. */
static bool drain(struct dstb_session *session)
{
	unsigned long end = jiffies + DRAIN;
	u32 before = U32_MAX, left, i;

	for (i = 0; i < session->nr_queues; i++)
		WRITE_ONCE(session->queues[i]->held, true);
	synchronize_rcu(); /* as in close_queues() */
	/* The lease needs the PINGs, so these end last. */
	for (i = 0; i < session->nr_queues; before = left) {
		left = count_commands(session);
		if (left < before)
			end = jiffies + DRAIN;
		if (READ_ONCE(session->broken) || time_after(jiffies, end))
			return false;
		if (!left && dstb_queue_bar_pings(session->queues[i]))
			i++;
		else
			fsleep(USEC_PER_MSEC);
	}
	return true;
}

/* The target will close the old sockets, which must not count as a failure. */
static bool detach(struct dstb_session *session)
{
	u32 i;

	guard(mutex)(&session->socket_lock);
	for (i = 0; i < session->nr_queues; i++)
		if (READ_ONCE(session->broken) || !dstb_conn_stop(&session->queues[i]->conn) ||
		    READ_ONCE(session->queues[i]->conn.broken))
			return false;
	return true;
}

/* Returns true if a WELCOME differs from the first one only as that of a new session must. */
static bool grants_the_same(const struct dstb_session *session, struct dst_wire_welcome *w)
{
	const struct dst_wire_welcome *first = &session->welcome;
	__le16 rival = cpu_to_le16(DST_WIRE_DEV_HAS_WRITER);

	if (le64_to_cpu(w->size) < le64_to_cpu(first->size))
		return false;
	w->size = first->size;
	w->session = first->session;
	w->epoch = first->epoch;
	w->nr_conns = first->nr_conns;
	w->device = (w->device & ~rival) | (first->device & rival);
	return !memcmp(w, first, sizeof(*w));
}

static int renew_queue(struct dstb_session *session, const struct dstb_session_config *cfg,
		       u32 index, struct dstb_errmsg *errmsg)
{
	struct dst_wire_welcome w;
	struct socket *sock;
	u8 encryption;

	sock = dstb_handshake(cfg, index, session->nr_queues, index ? session->id : 0, &w,
			      &encryption, errmsg);
	if (IS_ERR(sock))
		return PTR_ERR(sock);
	guard(mutex)(&session->socket_lock);
	if (!index) {
		session->id = le64_to_cpu(w.session);
		session->limits.epoch = le64_to_cpu(w.epoch);
		session->sent = 0;
		session->resent = 0;
	}
	if (READ_ONCE(session->broken) || encryption != session->encryption ||
	    le64_to_cpu(w.epoch) != session->limits.epoch || !grants_the_same(session, &w)) {
		dstb_transport_release(sock);
		return dstb_error(errmsg, -ESTALE, "the export has changed");
	}
	dstb_queue_connect(session->queues[index], sock);
	dstb_queue_resume(session->queues[index]);
	return 0;
}

/* Notes the secret that the next handshakes of a session will prove. May sleep. */
void dstb_session_note_secret(struct dstb_session *session)
{
	struct dstb_secret secret;

	if (*session->addr.key &&
	    dstb_key_find(session->config.client->net, session->addr.key, 0, &secret))
		WRITE_ONCE(session->secret_id, secret.id);
	memzero_explicit(&secret, sizeof(secret));
}

static void renew(struct dstb_session *session)
{
	struct dstb_session_config cfg = session->config;
	struct dstb_errmsg errmsg = {};
	u32 i, k;

	if (!drain(session)) {
		for (i = 0; i < session->nr_queues; i++)
			dstb_queue_resume(session->queues[i]);
		session->renew_failed_at = jiffies ?: 1;
		return;
	}
	dstb_session_note_secret(session);
	cfg.hurry = false;
	cfg.flags = dstb_role_writes(cfg.role) ? DST_WIRE_HELLO_IF_LAST :
						 cfg.flags & DST_WIRE_HELLO_STANDBY;
	if (!detach(session)) {
		dstb_conn_fail(&session->queues[0]->conn, "the target closed the session");
		return;
	}
	/* Ordered commands use the last queue, so that comes second. */
	for (i = 0; i < session->nr_queues; i++) {
		/* Those that wait for their turn have no peer that could be silent. */
		for (k = 1; k < session->nr_queues; k++)
			if (session->queues[k]->held)
				WRITE_ONCE(session->queues[k]->conn.rx_stamp, jiffies);
		if (renew_queue(session, &cfg, i ? session->nr_queues - i : 0, &errmsg)) {
			dstb_conn_fail(&session->queues[0]->conn, "%s",
				       dstb_errmsg_or(&errmsg, "the encryption needs new keys"));
			return;
		}
	}
}

/* Returns how many bytes the busiest connection of a session has encrypted with its keys. */
u64 dstb_session_keyed_bytes(const struct dstb_session *session)
{
	u32 nr = smp_load_acquire(&session->nr_open), i; /* pairs with open_queues() */
	u64 most = 0;

	for (i = 0; i < nr; i++)
		most = max(most, READ_ONCE(session->queues[i]->conn.tls_bytes));
	return most;
}

/* The work that gives an open session new keys, if it needs them. */
void dstb_session_renew_fn(struct work_struct *work)
{
	struct dstb_session *session = container_of(work, struct dstb_session, renew_work);
	/* Memory reclaim may wait for the legs that wait for this. */
	unsigned int noio = memalloc_noio_save();

	if (dstb_session_keyed_bytes(session) > dstb_rekey_bytes &&
	    (!session->renew_failed_at || jiffies - session->renew_failed_at > PAUSE))
		renew(session);
	memalloc_noio_restore(noio);
}
