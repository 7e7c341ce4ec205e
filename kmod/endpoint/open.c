// SPDX-License-Identifier: GPL-2.0
/*
 * Creates, opens and frees endpoints. struct dstb_endpoint_ops hides how their kinds differ.
 */
#include <linux/inet.h>
#include <linux/slab.h>
#include <net/ipv6.h>

#include "endpoint/endpoint.h"

#define STALLED	msecs_to_jiffies(DST_WIRE_PING_MS + 2000)

/**
 * dstb_endpoints_init() - prepare a group without endpoints
 * @group:	has its callbacks, client, options and device. Settings and faults are optional
 *
 * Context: process, may sleep.
 * Return: 0 or -ENOMEM. Call dstb_endpoints_exit() in both cases.
 */
int dstb_endpoints_init(struct dstb_endpoints *group)
{
	static const struct dstb_settings defaults;
	static struct dstb_faults no_faults;

	group->settings = group->settings ?: &defaults;
	group->faults = group->faults ?: &no_faults;
	init_waitqueue_head(&group->bulk_wait);
	mutex_init(&group->lock);
	INIT_LIST_HEAD(&group->all);
	group->workers = dstb_workers_create();
	return group->workers ? 0 : -ENOMEM;
}

/* The reverse of dstb_endpoints_init(). Frees the disks that a volume has left over. May sleep. */
void dstb_endpoints_exit(struct dstb_endpoints *group)
{
	struct dstb_endpoint *ep, *next;

	if (!group->workers)
		return;
	list_for_each_entry_safe(ep, next, &group->all, list)
		dstb_endpoint_free(ep);
	dstb_workers_put(group->workers);
}

static const struct dstb_endpoint_ops *ops_of(const struct dstb_location *at)
{
	if (str_has_prefix(at->path, DSTB_PATH_EXPORT))
		return &dstb_endpoint_export_ops;
	return at->path[0] ? &dstb_endpoint_local_ops : &dstb_endpoint_remote_ops;
}

/*
 * The exclusive open of a disk can outlast its endpoint: the disk hangs, or an export has taken it
 * over. So the holder is not the address of the endpoint, but a new odd number, which no object
 * has.
 */
static void *new_holder(void)
{
	static atomic_long_t last;

	return (void *)(2 * atomic_long_inc_return(&last) + 1);
}

/**
 * dstb_endpoint_alloc() - allocate an endpoint, without opening it
 * @group:	of its owner
 * @at:		its location
 * @number:	for messages
 *
 * Context: process, may sleep.
 * Return: the endpoint; NULL without memory.
 */
struct dstb_endpoint *dstb_endpoint_alloc(struct dstb_endpoints *group,
					  const struct dstb_location *at, u32 number)
{
	struct dstb_endpoint *ep __free(kfree) = kzalloc(sizeof(*ep), GFP_KERNEL);

	if (!ep)
		return NULL;
	ep->stats.counts = kcalloc(nr_cpu_ids, sizeof(*ep->stats.counts), GFP_KERNEL);
	if (!ep->stats.counts)
		return NULL;
	ep->group = group;
	ep->at = *at;
	ep->ops = ops_of(at);
	ep->number = number;
	ep->local.holder = new_holder();
	ep->progress.answered = jiffies;
	ep->timing.streamed = jiffies - HZ;
	spin_lock_init(&ep->lock);
	INIT_LIST_HEAD(&ep->list);
	dstb_bdev_init(ep);
	dstb_throttle_init(ep);
	guard(mutex)(&group->lock);
	if (group->opts->use == DSTB_USE_VOLUME)
		list_add_tail(&ep->list, &group->all);
	return_ptr(ep);
}

/* Closes and frees an endpoint that has no users left, or NULL. May sleep. */
void dstb_endpoint_free(struct dstb_endpoint *ep)
{
	if (!ep)
		return;
	dstb_endpoint_close(ep);
	scoped_guard(mutex, &ep->group->lock)
		list_del(&ep->list);
	dstb_meter_free(&ep->stats.meter);
	kfree(ep->stats.counts);
	kfree(ep);
}

/*
 * Gives an endpoint another location. It is closed, or has just entered the export there. Its owner
 * keeps the readers of the location away.
 */
void dstb_endpoint_relocate(struct dstb_endpoint *ep, const struct dstb_location *to)
{
	ep->at = *to;
	WRITE_ONCE(ep->ops, ops_of(to));
	ep->local.dev = to->dev;
	ep->local.holder = new_holder();
}

/* Names a disk for a message, where its node has no number yet. The result may be in @name. */
const char *dstb_location_name(const struct dstb_location *at, struct dstb_disk_name *name)
{
	char addr[DSTB_ADDR_TEXT];

	if (at->path[0])
		return at->path;
	scnprintf(name->text, sizeof(name->text), "%s/%s",
		  dstb_addr_text(&at->addr, addr, sizeof(addr)), at->export);
	return name->text;
}

static int check_size(struct dstb_endpoint *ep, struct dstb_errmsg *errmsg)
{
	struct dstb_disk_name buf;
	const char *name = dstb_location_name(&ep->at, &buf);

	if (ep->disk.size < DSTB_MIN_SECTORS)
		return dstb_error(errmsg, -ENOSPC,
				  "%s is too small: %llu bytes, at least %llu are needed",
				  name, (u64)ep->disk.size << 9, (u64)DSTB_MIN_SECTORS << 9);
	if (ep->disk.size > DSTB_MAX_SECTORS)
		return dstb_error(errmsg, -EFBIG, "%s has %llu sectors, the maximum is %llu",
				  name, ep->disk.size, DSTB_MAX_SECTORS);
	if (ep->disk.read_only && !dstb_endpoint_is_inspected(ep))
		return dstb_error(errmsg, -EROFS, "%s is read-only", name);
	return 0;
}

static void set_mode(struct dstb_endpoint *ep, enum dstb_open_mode mode)
{
	WRITE_ONCE(ep->recalled, false);
	ep->mode = ep->ops->connections ? mode : DSTB_OPEN_IF_FREE;
}

/**
 * dstb_endpoint_open() - open or connect an endpoint for the first time
 * @ep:		the endpoint
 * @mode:	how to open it
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps, seconds at most.
 * Return: 0, and its size and limits are known; or a negative errno, and it is not open.
 */
int dstb_endpoint_open(struct dstb_endpoint *ep, enum dstb_open_mode mode,
		       struct dstb_errmsg *errmsg)
{
	int err;

	set_mode(ep, mode);
	dstb_throttle_locate(ep);
	err = ep->ops->open(ep, errmsg);
	if (err)
		return err;
	err = check_size(ep, errmsg);
	if (err)
		ep->ops->close(ep);
	return err;
}

/**
 * dstb_endpoint_reopen() - close an endpoint if it is open, and open it again
 * @ep:		the endpoint
 * @mode:	how to open it
 * @needs:	what its disk must offer
 * @errmsg:	gets the error message
 *
 * Another writer may have used the disk meanwhile, so the caller must inspect it again.
 * Context: process; sleeps, seconds at most.
 * Return: 0, or a negative errno, and it is closed.
 */
int dstb_endpoint_reopen(struct dstb_endpoint *ep, enum dstb_open_mode mode,
			 const struct dstb_needs *needs, struct dstb_errmsg *errmsg)
{
	set_mode(ep, mode);
	dstb_throttle_locate(ep);
	return ep->ops->reopen(ep, needs, errmsg);
}

/* Returns true if the open export or disk has restarted since the last call. May sleep. */
bool dstb_endpoint_note_instance(struct dstb_endpoint *ep)
{
	u64 before = ep->disk.instance;

	ep->disk.instance = ep->ops->instance(ep);
	return before && before != ep->disk.instance;
}

/**
 * dstb_endpoint_connections() - count the working connections of an endpoint
 * @ep:		the endpoint
 *
 * Context: any.
 * Return: their number; 1 for an attached local export, 0 for a local disk.
 */
u32 dstb_endpoint_connections(const struct dstb_endpoint *ep)
{
	/* dstb_endpoint_relocate() may change the operations meanwhile. */
	const struct dstb_endpoint_ops *ops = READ_ONCE(ep->ops);

	return ops->connections ? ops->connections(ep) : 0;
}

/**
 * dstb_location_export() - get the name of an endpoint's export
 * @at:		where the endpoint is
 *
 * Return: the name, or NULL for a local disk.
 */
const char *dstb_location_export(const struct dstb_location *at)
{
	if (str_has_prefix(at->path, DSTB_PATH_EXPORT))
		return at->path + strlen(DSTB_PATH_EXPORT);
	return at->path[0] ? NULL : at->export;
}

/**
 * dstb_endpoint_is_breaking() - check whether the session of an endpoint is about to end
 * @ep:		the endpoint
 *
 * Context: any.
 * Return: true if it is. Its owner may have been told already.
 */
bool dstb_endpoint_is_breaking(const struct dstb_endpoint *ep)
{
	return READ_ONCE(ep->ops)->connections && !dstb_endpoint_connections(ep);
}

/* A target answers each PING, even if its disk hangs. */
static bool has_stalled(const struct dstb_session *session)
{
	unsigned long end = READ_ONCE(session->closed_at);
	u32 i;

	for (i = 0; end && i < session->nr_queues; i++)
		if (time_after(end, READ_ONCE(session->queues[i]->conn.rx_stamp) + STALLED))
			return true;
	return false;
}

/**
 * dstb_endpoint_blame_network() - explain why the first I/O of a new session has failed
 * @ep:		the endpoint, before it is closed
 * @errmsg:	gets another message, if a connection has fallen silent
 *
 * The packets of a handshake are small. So a port that drops large ones shows only afterwards.
 *
 * Context: any.
 * Return: true if @errmsg has changed.
 */
bool dstb_endpoint_blame_network(const struct dstb_endpoint *ep, struct dstb_errmsg *errmsg)
{
	const struct dstb_session *session;
	char own[INET6_ADDRSTRLEN];
	struct dstb_disk_name name;

	guard(rcu)();
	session = rcu_dereference(ep->session);
	if (!session || ipv6_addr_any(&session->own) || !has_stalled(session))
		return false;
	if (ipv6_addr_v4mapped(&session->own))
		scnprintf(own, sizeof(own), "%pI4", &session->own.s6_addr32[3]);
	else
		scnprintf(own, sizeof(own), "%pI6c", &session->own);
	dstb_set_error_msg(errmsg,
			   "the network from %s to %s passes the handshake, but no data. A port may drop large packets: check the MTU",
			   own, dstb_location_name(&ep->at, &name));
	return true;
}
