// SPDX-License-Identifier: GPL-2.0
/*
 * Adding, listing and removing exports.
 */
#include <linux/blkdev.h>
#include <linux/module.h>
#include <linux/slab.h>
#include <net/net_namespace.h>

#include "lib/compat.h"
#include "lib/event.h"
#include "lib/work.h"
#include "target/target.h"

/* under dstb_target_lock */
static u64 last_serial;
static u32 generation = 1; /* incremented when an export is added or removed */

/* ---- the device ---- */

static int open_device(struct dstb_export *exp, void *holder, struct dstb_errmsg *errmsg)
{
	const struct dstb_export_config *cfg = &exp->arb.config;
	blk_mode_t mode = BLK_OPEN_READ | (cfg->read_only ? 0 : BLK_OPEN_WRITE);
	/*
	 * A single writer needs the device exclusively. The device of a shared or read-only export
	 * may have other users, and may even be mounted.
	 */
	bool exclusive = !cfg->read_only && !cfg->shared;
	struct file *file;

	file = bdev_file_open_by_path(cfg->path, mode, exclusive ? holder : NULL, NULL);
	if (IS_ERR(file)) {
		int err = PTR_ERR(file);

		if (err == -EBUSY)
			dstb_advise(errmsg, 0, DST_ADVICE_DISK_BUSY, "%s is busy", cfg->path);
		else if (err == -EACCES || err == -EROFS)
			dstb_advise(errmsg, 0, DST_ADVICE_DISK_READ_ONLY, "%s is read-only",
				    cfg->path);
		else if (err == -ENOTBLK)
			dstb_set_error_msg(errmsg,
					   "%s is not a block device. dst-serve can export a file",
					   cfg->path);
		else
			dstb_set_error_msg(errmsg, "can't open %s (%s)", cfg->path,
					   dstb_strerror(err));
		return err;
	}
	exp->bdev_file = file;
	exp->bdev = file_bdev(file);
	if (bdev_is_zoned(exp->bdev))
		return dstb_error(errmsg, -EOPNOTSUPP,
				  "%s is a zoned device, which can't be exported", cfg->path);
	if (bdev_logical_block_size(exp->bdev) > DST_WIRE_UNIT)
		return dstb_error(errmsg, -EOPNOTSUPP,
				  "%s has blocks of %u bytes, at most %u can be exported",
				  cfg->path, bdev_logical_block_size(exp->bdev), DST_WIRE_UNIT);
	if (!bdev_nr_sectors(exp->bdev))
		return dstb_error(errmsg, -ENODEV, "%s has size 0", cfg->path);
	if (exclusive && cfg->empty && cfg->provisioning == DST_PROVISIONING_THIN)
		exp->holes = dstb_holes_new(exp->bdev);
	if (exclusive)
		exp->recent = kvzalloc(sizeof(*exp->recent), GFP_KERNEL);
	return exclusive && !exp->recent ? -ENOMEM : 0;
}

/* Returns the longest range that a command may have, if the device takes @max sectors at a time. */
static u32 range_limit(const struct dstb_export *exp, u32 max)
{
	return round_down(min(max, DSTB_TARGET_RANGE),
			  exp->arb.limits.block_size >> SECTOR_SHIFT);
}

static void read_limits(struct dstb_export *exp)
{
	struct dstb_wire_limits *lim = &exp->arb.limits;

	lim->block_size = bdev_logical_block_size(exp->bdev);
	lim->size = round_down(bdev_nr_sectors(exp->bdev), lim->block_size >> SECTOR_SHIFT);
	lim->max_discard = range_limit(exp, bdev_max_discard_sectors(exp->bdev));
	lim->max_write_zeroes = DSTB_TARGET_RANGE;
	lim->read_only = exp->arb.config.read_only;
}

static u32 sessions_above(const struct dstb_export *exp, u8 chain[][16], u32 len)
{
	const struct dstb_tsession *sess;
	u32 i;

	dstb_for_each_session(sess, exp)
		for (i = 0; sess->local && i < sess->chain_len; i++)
			len = dstb_stacking_add(chain, len, sess->chain[i]);
	return len;
}

/**
 * dstb_export_extend_chain() - extend a chain by the volumes that are stacked on it through exports
 * @chain:	uuids of volumes
 * @len:	number of entries in @chain
 *
 * Context: process, may sleep.
 * Return: the new length.
 */
u32 dstb_export_extend_chain(u8 chain[][16], u32 len)
{
	const struct dstb_export *exp;
	const struct dstb_client *below;
	u32 i;

	guard(mutex)(&dstb_target_lock);
	for (i = 0; i < len; i++) {
		list_for_each_entry(exp, &dstb_exports, list) {
			below = exp->added && exp->bdev ? dstb_client_of(exp->bdev) : NULL;
			if (below && !memcmp(chain[i], &below->uuid, sizeof(below->uuid)))
				len = sessions_above(exp, chain, len);
		}
	}
	return len;
}

/* ---- lookup and status ---- */

/**
 * dstb_export_get() - find an export by name
 * @net:	network namespace
 * @name:	name of the export
 *
 * Context: process, may sleep.
 * Return: the export with a reference, or NULL.
 */
struct dstb_export *dstb_export_get(struct net *net, const char *name)
{
	struct dstb_export *exp;

	guard(mutex)(&dstb_target_lock);
	exp = dstb_export_lookup(net, name);
	if (!exp || !exp->added)
		return NULL;
	kref_get(&exp->kref);
	return exp;
}

/**
 * dstb_export_next() - iterate over the exports of a network namespace
 * @net:	the namespace
 * @serial:	serial number of the previous export, which may be gone; 0 to begin
 * @name:	only one with this name, or NULL
 *
 * Context: process, may sleep.
 * Return: the next export with a reference, or NULL.
 */
struct dstb_export *dstb_export_next(struct net *net, u64 serial, const char *name)
{
	struct dstb_export *exp;

	guard(mutex)(&dstb_target_lock);
	list_for_each_entry(exp, &dstb_exports, list) {
		if (exp->serial > serial && exp->added && net_eq(exp->net, net) &&
		    (!name || !strcmp(name, exp->arb.config.name))) {
			kref_get(&exp->kref);
			return exp;
		}
	}
	return NULL;
}

/**
 * dstb_export_generation() - get a number that changes when an export is added or removed
 *
 * Context: any.
 * Return: the number, never 0.
 */
u32 dstb_export_generation(void)
{
	return READ_ONCE(generation) ?: 1;
}

static void export_release(struct kref *kref)
{
	struct dstb_export *exp = container_of(kref, struct dstb_export, kref);

	kvfree(exp->holes);
	kvfree(exp->recent);
	kfree_rcu(exp, rcu);
	module_put(THIS_MODULE);
}

/**
 * dstb_export_put() - drop a reference
 * @exp:	the export
 *
 * Context: process.
 */
void dstb_export_put(struct dstb_export *exp)
{
	kref_put(&exp->kref, export_release);
}

/* ---- adding and removing ---- */

/*
 * Drops dstb_target_lock, which a volume needs to reconnect to an export of this kernel. A
 * partition scan may wait for such a volume, and blocks the close of the device.
 */
static void close_device(struct dstb_export *exp)
{
	struct file *file = exp->bdev_file;

	exp->bdev = NULL;
	exp->bdev_file = NULL;
	mutex_unlock(&dstb_target_lock);
	if (file)
		bdev_fput(file);
	mutex_lock(&dstb_target_lock);
}

/*
 * Frees what the connections have used. Runs without dstb_target_lock: memory reclaim under the
 * kernel's locks for workqueues and bio sets may wait for a volume that needs it.
 */
static void free_queues(struct dstb_export *exp)
{
	wait_event_idle(exp->gone, list_empty(&exp->arb.grants));
	/* The close_work of the last connection may still be running. */
	if (exp->close_wq)
		destroy_workqueue(exp->close_wq);
	if (exp->wq)
		destroy_workqueue(exp->wq);
	bioset_exit(&exp->bios);
}

static void finish_work_fn(struct work_struct *work)
{
	struct dstb_export *exp = container_of(work, struct dstb_export, finish_work);

	free_queues(exp);
	dstb_export_put(exp);
}

/*
 * Does not wait for forwarded commands. They wait for their volume, and that may need the disk,
 * which a new export can offer only after this one has closed it.
 */
static void export_close(struct dstb_export *exp)
{
	u32 i;

	lockdep_assert_held(&dstb_target_lock);
	exp->removed = true;
	wake_up_all(&exp->gone);
	dstb_session_request_kick_all(&exp->arb);
	dstb_arbiter_end_all(&exp->arb, DST_WIRE_EGONE, "the export was removed");
	mutex_unlock(&dstb_target_lock);
	/* A hung disk may take for ever. An idle wait avoids the hung task warning. */
	wait_event_idle(exp->gone, !READ_ONCE(exp->disk_sessions));
	mutex_lock(&dstb_target_lock);
	for (i = 0; i < exp->arb.config.nr_listen; i++) {
		if (exp->listeners[i])
			dstb_listener_put(exp->listeners[i]);
		exp->listeners[i] = NULL;
	}
	close_device(exp);
	if (list_empty(&exp->arb.grants)) {
		mutex_unlock(&dstb_target_lock);
		free_queues(exp);
		mutex_lock(&dstb_target_lock);
	} else {
		kref_get(&exp->kref);
		queue_work(dstb_run_wq, &exp->finish_work);
	}
	list_del(&exp->list);
	WRITE_ONCE(generation, generation + 1);
	dstb_export_put(exp);
}

/* This and export_listen() run without dstb_target_lock: a hung device may block for minutes. */
static int export_open(struct dstb_export *exp, void *holder, struct dstb_errmsg *errmsg)
{
	int err;

	if (strcmp(exp->arb.config.path, DSTB_NO_DISK)) {
		err = open_device(exp, holder, errmsg);
		if (err)
			return err;
		read_limits(exp);
	}
	/* Silence counts only from now: until the open, an earlier export may have had a writer. */
	dstb_silence_begin(&exp->arb.silence, jiffies, false);
	err = bioset_init(&exp->bios, BIO_POOL_SIZE, 0, BIOSET_NEED_BVECS);
	if (err)
		return err;
	exp->wq = alloc_workqueue("dstb-export", WQ_MEM_RECLAIM | WQ_PERCPU, 0);
	exp->close_wq = alloc_workqueue("dstb-close", WQ_MEM_RECLAIM | WQ_UNBOUND, 0);
	dstb_thin_init(&exp->thin, exp->wq);
	return exp->wq && exp->close_wq ? 0 : -ENOMEM;
}

static int export_listen(struct dstb_export *exp, struct dstb_errmsg *errmsg)
{
	u32 i;

	for (i = 0; i < exp->arb.config.nr_listen; i++) {
		struct dstb_listener *listener =
			dstb_listener_get(exp->net, &exp->arb.config.listen[i], errmsg);

		if (IS_ERR(listener))
			return PTR_ERR(listener);
		exp->listeners[i] = listener;
	}
	return 0;
}

static int check_listen(const struct dstb_addr *addr, const struct dstb_access *access,
			struct dstb_errmsg *errmsg)
{
	int err = dstb_addr_check(addr, errmsg);
	char text[DSTB_ADDR_TEXT];
	const char *why;
	bool open;

	if (err)
		return err;
	why = dstb_check_listen(addr, access, &open);
	if (!why)
		return 0;
	return dstb_advise(errmsg, -EINVAL, open ? DST_ADVICE_OPEN_TO_ALL : DST_ADVICE_NONE,
			   "%s: %s", dstb_addr_text(addr, text, sizeof(text)), why);
}

/* Lists the export, but keeps it invisible and closed to initiators until it is complete. */
static int reserve_name(struct dstb_export *exp, struct dstb_errmsg *errmsg)
{
	guard(mutex)(&dstb_target_lock);
	if (dstb_export_lookup(exp->net, exp->arb.config.name))
		return dstb_error(errmsg, -EEXIST, "export name '%s' is taken",
				  exp->arb.config.name);
	/* The netlink handler holds no reference, so the module may be unloading. */
	if (!try_module_get(THIS_MODULE))
		return dstb_error(errmsg, -ENODEV, "the module is being unloaded");
	exp->removed = true;
	exp->serial = ++last_serial;
	list_add_tail(&exp->list, &dstb_exports);
	return 0;
}

/* Lets initiators use a prepared export. It may be removed at any time from now on. May sleep. */
void dstb_export_publish(struct dstb_export *exp)
{
	guard(mutex)(&dstb_target_lock);
	exp->removed = false;
	exp->added = true;
	WRITE_ONCE(generation, generation + 1);
	dstb_event_export(exp->net, exp->arb.config.name, "", "added", exp->arb.config.path);
}

/* Frees a prepared export. May sleep. */
void dstb_export_cancel(struct dstb_export *exp)
{
	guard(mutex)(&dstb_target_lock);
	export_close(exp);
}

/**
 * dstb_export_prepare() - make an export that no initiator can find yet
 * @net:	network namespace of the export and its sockets
 * @cfg:	the settings, which are copied
 * @holder:	with which the caller has the device open exclusively; or NULL
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep.
 * Return: the export, for dstb_export_publish() or dstb_export_cancel(); or an ERR_PTR.
 */
struct dstb_export *dstb_export_prepare(struct net *net, const struct dstb_export_config *cfg,
					void *holder, struct dstb_errmsg *errmsg)
{
	struct dstb_export *exp;
	int err;
	u32 i;

	for (i = 0; i < cfg->nr_listen; i++) {
		err = check_listen(&cfg->listen[i], &cfg->access, errmsg);
		if (err)
			return ERR_PTR(err);
	}
	exp = kzalloc(sizeof(*exp), GFP_KERNEL);
	if (!exp)
		return ERR_PTR(-ENOMEM);
	kref_init(&exp->kref);
	dstb_arbiter_init(&exp->arb, &dstb_target_ops, cfg);
	exp->net = net;
	exp->instance = dstb_target_random_id();
	spin_lock_init(&exp->forget_lock);
	init_waitqueue_head(&exp->gone);
	INIT_WORK(&exp->finish_work, finish_work_fn);

	err = reserve_name(exp, errmsg);
	if (err) {
		kfree(exp);
		return ERR_PTR(err);
	}
	err = export_open(exp, holder ?: exp, errmsg) ?: export_listen(exp, errmsg);
	if (!err)
		return exp;
	dstb_export_cancel(exp);
	return ERR_PTR(err);
}

static void remove_fn(void *arg)
{
	struct dstb_export *exp = arg;

	mutex_lock(&dstb_target_lock);
	export_close(exp);
	dstb_event_export(exp->net, exp->arb.config.name,
			  exp->arb.suspended ? "suspended" : "added", "removed", "");
	mutex_unlock(&dstb_target_lock);
	dstb_export_put(exp);
}

/**
 * dstb_export_remove() - end the sessions of an export, wait for its device, and remove it
 * @net:	network namespace
 * @name:	name of the export
 * @errmsg:	gets the error message
 *
 * Context: process; sleeps until the device is idle. A fatal signal ends the wait, not the removal.
 * Return: 0, -ENOENT, -EINTR, or -EINPROGRESS if that takes too long.
 */
int dstb_export_remove(struct net *net, const char *name, struct dstb_errmsg *errmsg)
{
	struct dstb_export *exp;

	mutex_lock(&dstb_target_lock);
	exp = dstb_export_require(net, name, errmsg);
	if (exp) {
		exp->removed = true; /* excludes a second removal */
		kref_get(&exp->kref);
	}
	mutex_unlock(&dstb_target_lock);
	return exp ? dstb_run_killable(net, remove_fn, exp, errmsg) : -ENOENT;
}

/**
 * dstb_export_net_exit() - remove the exports of a network namespace that is being destroyed
 * @net:	the namespace
 *
 * Context: process, may sleep.
 */
void dstb_export_net_exit(struct net *net)
{
	struct dstb_export *exp;

	guard(mutex)(&dstb_target_lock);
again:
	list_for_each_entry(exp, &dstb_exports, list) {
		if (net_eq(exp->net, net) && !exp->removed) {
			export_close(exp);
			goto again; /* export_close() has dropped the lock */
		}
	}
}
