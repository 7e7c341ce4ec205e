// SPDX-License-Identifier: GPL-2.0
/*
 * An NBD server as a store, through libnbd.
 *
 * dst-serve starts the server itself, and the server inherits the lock on the file. So no other
 * process gets the file while this server may still execute a write (R6).
 */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "arbiter/arbiter.h"
#include "store.h"

#ifdef WITH_LIBNBD
#include <libnbd.h>

#define FIRST_FREE_FD	10	/* libnbd and the shell use some below */

static __thread int lock_to_inherit;

/* Runs in the new process. A signal for dst-serve must not end the server before the last flush. */
static void prepare_child(void)
{
	sigset_t none;

	fcntl(lock_to_inherit, F_DUPFD, FIRST_FREE_FD);
	setpgid(0, 0);
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

static void hook_fork(void)
{
	pthread_atfork(NULL, NULL, prepare_child);
}

static bool launch(struct store *store, char *error)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	char line[COMMAND_SIZE + 8], shell[] = "/bin/sh", option[] = "-c";
	char *argv[4] = { shell, option, line };

	pthread_once(&once, hook_fork);
	lock_to_inherit = store->fds[0];
	snprintf(line, sizeof(line), "exec %s", store->config->nbd);
	store->nbd = nbd_create();
	if (store->nbd && !nbd_connect_systemd_socket_activation(store->nbd, argv))
		return true;
	return fail(error, "the NBD server '%s' does not start. It must exist, and %s (%s)",
		    store->config->nbd, "support systemd's socket activation", nbd_get_error());
}

bool server_open(struct store *store, char *error)
{
	struct dstb_wire_limits *lim = &store->limits;
	int64_t least, most;

	if (!launch(store, error))
		return false;
	least = nbd_get_block_size(store->nbd, LIBNBD_SIZE_MINIMUM);
	most = nbd_get_block_size(store->nbd, LIBNBD_SIZE_MAXIMUM);
	if (least > DST_WIRE_UNIT || (most > 0 && most < DST_WIRE_MAX_REQUEST))
		return fail(error, "the NBD server must take requests from 4 KiB to 1 MiB");
	if (!lim->read_only && nbd_is_read_only(store->nbd))
		return fail(error, "the NBD server is read-only: export it --read-only");
	if (!lim->read_only && nbd_can_flush(store->nbd) != 1)
		return fail(error, "the NBD server can't flush, so no write would be durable");
	lim->block_size = (u32)max_t(int64_t, least, 512);
	lim->size = (u64)max_t(int64_t, nbd_get_size(store->nbd), 0) / lim->block_size *
		    (lim->block_size >> 9);
	/* The server can't discard or zero a block device, because dst-serve has it with O_EXCL. */
	if (!store->is_block && nbd_can_trim(store->nbd) == 1)
		lim->max_discard = DSTB_TARGET_RANGE;
	store->emulates_zeroes = store->is_block || nbd_can_zero(store->nbd) != 1;
	store->physical_block_size = DST_WIRE_UNIT;
	return true;
}

static int send_command(struct nbd_handle *nbd, const struct dstb_wire_msg *msg, void *data)
{
	bool fua = command_syncs(msg) && nbd_can_fua(nbd) == 1;
	u64 at = msg->sector << 9, bytes = command_bytes(msg);

	switch (msg->op) {
	case DST_WIRE_WRITE:
		return nbd_pwrite(nbd, data, bytes, at, fua ? LIBNBD_CMD_FLAG_FUA : 0) ?:
		       command_syncs(msg) && !fua ? nbd_flush(nbd, 0) : 0;
	case DST_WIRE_FLUSH:
		return nbd_flush(nbd, 0);
	case DST_WIRE_DISCARD:
		return nbd_trim(nbd, bytes, at, 0);
	case DST_WIRE_WRITE_ZEROES:
		return nbd_zero(nbd, bytes, at,
				msg->flags & DST_WIRE_F_NOUNMAP ? LIBNBD_CMD_FLAG_NO_HOLE : 0);
	default:
		return nbd_pread(nbd, data, bytes, at, 0);
	}
}

/*
 * A durable write has failed for lack of space. This repeats it without FUA, and returns true if it
 * fails the same way. Then the write was refused, and not its sync, so no earlier write is lost.
 */
static bool was_refused(struct nbd_handle *nbd, const struct dstb_wire_msg *msg, void *data)
{
	return msg->op == DST_WIRE_WRITE &&
	       nbd_pwrite(nbd, data, msg->length, msg->sector << 9, 0) &&
	       is_no_space(nbd_get_errno());
}

/* Like file_execute(). A server that has died has lost its cache. */
int server_execute(struct store *store, const struct dstb_wire_msg *msg, void *data)
{
	int err;

	pthread_mutex_lock(&store->lock);
	err = send_command(store->nbd, msg, data) ? nbd_get_errno() ?: EIO : 0;
	if (err && command_syncs(msg) && !(is_no_space(err) && was_refused(store->nbd, msg, data)))
		store->lost = err;
	if (err && nbd_aio_is_ready(store->nbd) != 1)
		store->lost = err;
	pthread_mutex_unlock(&store->lock);
	return err;
}

/* Waits until the server has ended. */
void server_close(struct store *store)
{
	if (!store->nbd)
		return;
	nbd_shutdown(store->nbd, 0);
	nbd_kill_subprocess(store->nbd, SIGTERM);
	nbd_close(store->nbd);
	store->nbd = NULL;
}
#else
bool server_open(struct store *store, char *error)
{
	return fail(error, "--nbd needs a dst-serve that was built with libnbd");
}

int server_execute(struct store *store, const struct dstb_wire_msg *msg, void *data)
{
	abort(); /* no store has a server */
}

void server_close(struct store *store)
{
}
#endif
