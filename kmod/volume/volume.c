// SPDX-License-Identifier: GPL-2.0
/*
 * Builds and stops a volume, and provides its block device.
 *
 * The nodes, pools and map exist until a stop has drained path.inflight. The struct lasts until
 * its last reference is dropped. So a device that is still open after a forced stop is safe: its
 * requests get no reference of path.inflight, and fail.
 */
#include <linux/blkdev.h>
#include <linux/module.h>
#include <linux/random.h>
#include <linux/sched/signal.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>
#include <linux/wait_bit.h>
#include <net/net_namespace.h>

#include "lib/compat.h"
#include "lib/wait.h"
#include "node/account.h"
#include "target/target.h"
#include "volume/volume.h"

static void held_work_fn(struct work_struct *work)
{
	dstb_io_release_held(container_of(work, struct dstb_io_path, held_work));
}

/* ---- the block device ---- */

/* Requests may have to wait for a node or a quorum. A quiesce holds no read, and ends soon. */
static bool volume_is_blocked(const struct dstb_client *client)
{
	const struct dstb_volume *vol = dstb_volume_of(client);
	bool blocked = !READ_ONCE(vol->path.quorum) || !dstb_io_may_read(&vol->path) ||
		       dstb_io_lacks_copies(&vol->path) || READ_ONCE(vol->set.torn);
	const struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(&vol->set, i)); i++)
		blocked |= !node->config.witness && !dstb_node_is_ready(node) &&
			   !dstb_cond_is_given_up(dstb_node_cond(node));
	return blocked;
}

static void volume_submit_bio(struct bio *bio)
{
	dstb_submit_bio(&dstb_volume_of(bio->bi_bdev->bd_disk->private_data)->path, bio);
}

static void volume_resubmit_bio(struct bio *bio)
{
	dstb_io_resubmit(&dstb_volume_of(bio->bi_bdev->bd_disk->private_data)->path, bio);
}

static int volume_open(struct gendisk *disk, blk_mode_t mode)
{
	struct dstb_volume *vol = dstb_volume_of(disk->private_data);

	return dstb_device_open(&vol->device, &vol->set.client);
}

static void volume_close(struct gendisk *disk)
{
	dstb_device_release(&dstb_volume_of(disk->private_data)->device);
}

static void volume_free_disk(struct gendisk *disk)
{
	dstb_volume_put(dstb_volume_of(disk->private_data));
}

static const struct block_device_operations volume_fops = {
	.owner = THIS_MODULE,
	.submit_bio = volume_submit_bio,
	.open = volume_open,
	.release = volume_close,
	.free_disk = volume_free_disk,
};

/* ---- memory ---- */

/* The module is pinned until here, because the block layer may drop the last reference late. */
static void volume_release(struct kref *kref)
{
	struct dstb_volume *vol = container_of(kref, struct dstb_volume, kref);

	dstb_device_exit(&vol->device);
	kfree(vol);
	module_put(THIS_MODULE);
}

/**
 * dstb_volume_put() - drop a reference
 * @vol:	the volume
 *
 * Context: any.
 */
void dstb_volume_put(struct dstb_volume *vol)
{
	kref_put(&vol->kref, volume_release);
}

/* ---- building and stopping ---- */

static void users_release(struct percpu_ref *ref)
{
	complete(&container_of(ref, struct dstb_volume, users)->unused);
}

static void inflight_release(struct percpu_ref *ref)
{
	complete(&container_of(ref, struct dstb_io_path, inflight)->drained);
}

static bool update_use(struct dstb_node_set *set)
{
	return dstb_client_set_use(&set->client, dstb_setting(set, DST_SET_SCAN_CONTENTS),
				   dstb_setting(set, DST_SET_ROLLBACK));
}

static int open_disk(struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	struct queue_limits lim;
	struct gendisk *disk;
	int err;

	err = dstb_limits_stack(vol, &lim, errmsg);
	if (err)
		return err;
	disk = blk_alloc_disk(&lim, NUMA_NO_NODE);
	if (IS_ERR(disk))
		return dstb_error(errmsg, PTR_ERR(disk), "can't create the block device: %s",
				  dstb_strerror(PTR_ERR(disk)));
	disk->fops = &volume_fops;
	disk->private_data = &vol->set.client;
	update_use(&vol->set);
	set_capacity(disk, vol->set.map.geo.capacity);
	/* The device of a shared volume outlives this primary: attach/proxy.c. */
	vol->sharing = vol->members.super->guest  ? DSTB_GUEST :
		       vol->members.super->shared ? DSTB_SHARED : DSTB_UNSHARED;
	if (vol->sharing)
		disk->flags |= GENHD_FL_HIDDEN;
	vol->set.write_through = vol->sharing == DSTB_SHARED || vol->path.parity;
	vol->path.disk = disk;
	/* Dropped by volume_free_disk(), which runs only if the disk was added. */
	kref_get(&vol->kref);
	err = dstb_device_add(&vol->device, disk);
	if (err) {
		dstb_set_error_msg(errmsg, "can't add the block device: %s", dstb_strerror(err));
		dstb_volume_put(vol);
	}
	return err;
}

/* Waits for each item, because flushing a workqueue would also wait for a disk that hangs. */
static void stop_work(struct dstb_volume *vol)
{
	u32 i;

	disable_work_sync(&vol->path.held_work);
	flush_work(&vol->path.erase_work);
	flush_work(&vol->path.flushed_work);
	for (i = 0; i < vol->set.nr_nodes; i++)
		disable_work_sync(&vol->set.nodes[i]->pending.work);
}

/* Lets another machine take over at once: recovery/silence.c. No request is left. */
static void prepare_release(struct dstb_node_set *set)
{
	unsigned long end = jiffies + HZ / 5;
	u32 i;

	for (i = 0; set->started && i < set->nr_nodes; i++) {
		/* A later writer may count on a node that has not joined. */
		if (!dstb_node_is_up(set->nodes[i]))
			dstb_node_close_for_good(set->nodes[i]);
		/* Only an idle session ends with a BYE, and a heartbeat may be under way. */
		WRITE_ONCE(set->nodes[i]->ep->in_service, false);
		wait_var_event_timeout(set->nodes[i]->ep, !dstb_endpoint_busy(set->nodes[i]->ep),
				       dstb_time_left(end));
	}
	WRITE_ONCE(set->client.bye_flags, DST_WIRE_F_RELEASE);
}

/* Undoes volume_build(), even a partial one. The disk is not registered, and no request runs. */
static void volume_destroy(struct dstb_volume *vol, bool has_run, bool release)
{
	u32 i;

	dstb_fault_remove(&vol->set.faults);
	dstb_tick_stop(&vol->members);
	dstb_parity_stop(vol->path.parity);
	/* A write of the resync to a disk that hangs ends only when its grace time does. */
	dstb_resync_stop(vol->members.sync);
	disable_delayed_work_sync(&vol->layout_work);
	dstb_moves_stop(&vol->moves);
	dstb_member_halt(&vol->set);
	dstb_member_stop(&vol->members, has_run && !vol->set.client.dead);
	dstb_binding_exit(&vol->set.binding);
	if (vol->path.wq)
		stop_work(vol);
	dstb_volume_unlist(vol);
	if (release)
		prepare_release(&vol->set);
	/* Close all nodes before freeing any: a message from one target may affect them all. */
	for (i = 0; vol->set.nodes && i < vol->set.nr_nodes; i++)
		if (vol->set.nodes[i])
			dstb_node_close_for_good(vol->set.nodes[i]);
	for (i = 0; vol->set.nodes && i < vol->set.nr_nodes; i++)
		if (vol->set.nodes[i])
			dstb_node_destroy(vol->set.nodes[i]);
	dstb_moves_exit(&vol->moves);
	dstb_resync_exit(vol->members.sync);
	dstb_member_exit(&vol->members);
	dstb_meta_io_exit(&vol->set);
	dstb_io_exit(&vol->path);
	if (vol->set.store_wq)
		destroy_workqueue(vol->set.store_wq);
	if (vol->set.meta_wq)
		destroy_workqueue(vol->set.meta_wq);
	dstb_endpoints_exit(&vol->set.endpoints);
	/* dstb_io_frozen() must also fail the bios of a volume whose build has failed. */
	vol->path.entry = DSTB_ENTRY_ENDED;
	percpu_ref_exit(&vol->path.inflight);
	percpu_ref_exit(&vol->users);
	kvfree(vol->set.core);
	vfree(vol->set.map.entries);
	kfree(vol->set.nodes);
	vol->set.nodes = NULL;
	if (vol->path.disk)
		put_disk(vol->path.disk);
	complete_all(&vol->stopped);
	dstb_volume_put(vol);
}

static int volume_prepare(struct dstb_volume *vol)
{
	int err;

	err = percpu_ref_init(&vol->users, users_release, 0, GFP_KERNEL) ?:
	      percpu_ref_init(&vol->path.inflight, inflight_release, PERCPU_REF_ALLOW_REINIT,
			      GFP_KERNEL) ?:
	      dstb_endpoints_init(&vol->set.endpoints);
	if (err)
		return err;
	vol->set.nodes = kcalloc(DSTB_MAX_NODES, sizeof(*vol->set.nodes), GFP_KERNEL);
	vol->set.core = vzalloc(sizeof(*vol->set.core));
	vol->set.workers = vol->set.endpoints.workers;
	vol->set.meta_wq = alloc_ordered_workqueue("dstb-meta", WQ_MEM_RECLAIM);
	vol->set.store_wq = alloc_workqueue("dstb-store", WQ_MEM_RECLAIM | WQ_UNBOUND,
					    WQ_MAX_ACTIVE);
	if (!vol->set.nodes || !vol->set.core || !vol->set.meta_wq || !vol->set.store_wq)
		return -ENOMEM;
	vol->set.core->map = &vol->set.map;
	return dstb_meta_io_init(&vol->set) ?: dstb_member_init(&vol->members);
}

static int volume_build(struct dstb_volume *vol, struct dstb_volume_config *cfg,
			struct dstb_errmsg *errmsg)
{
	int err;

	err = volume_prepare(vol);
	if (!err)
		err = vol->members.assembled ? dstb_assemble_nodes(vol, cfg, errmsg) :
		      dstb_create_nodes(vol, cfg, errmsg);
	if (!err)
		err = dstb_io_init(&vol->path);
	if (!err)
		err = vol->members.assembled ? dstb_assemble_metadata(vol, cfg, errmsg) :
		      dstb_create_metadata(vol, cfg, errmsg);
	if (!err)
		err = open_disk(vol, errmsg);
	if (err && !vol->members.assembled)
		dstb_create_undo(vol);
	return err;
}

static void nodes_commit(struct dstb_node_set *set)
{
	dstb_meta_now(&dstb_members_of(set)->commit_work);
}

static void nodes_changed(struct dstb_node_set *set)
{
	struct dstb_volume *vol = dstb_volume_of(&set->client);
	const struct dstb_node *node;
	u32 i;

	dstb_volume_update(vol);
	guard(rcu)();
	for (i = 0; READ_ONCE(set->started) && (node = dstb_nodes_at(set, i)); i++)
		if (READ_ONCE(node->config.leaving) || READ_ONCE(vol->moves.needs_width))
			queue_delayed_work(dstb_run_wq, &vol->layout_work, 0);
}

static void requeue(struct dstb_leg *leg)
{
	if (leg->node)
		dstb_node_pend(leg);
	else
		dstb_leg_unreachable(leg);
}

/*
 * Returns true if the volume may stop before the bio of @leg ends. The primary of a shared volume
 * may not: it must get its bios back before it becomes a standby.
 */
static bool may_outlive(const struct dstb_leg *leg)
{
	const struct dstb_volume *vol = dstb_volume_of(leg->ep->group->client);

	return READ_ONCE(vol->set.client.dead) && !(vol->path.disk->flags & GENHD_FL_HIDDEN);
}

static const struct dstb_owner_ops endpoints_ops = {
	.session.suspending = dstb_member_suspending,
	.session.lost = dstb_member_lost,
	.session.requeue = requeue,
	.tracker.requeue = requeue,
	.tracker.detach = dstb_read_detach,
	.tracker.resubmit = volume_resubmit_bio,
	.tracker.may_outlive = may_outlive,
	.hung = dstb_member_hung,
	.lets_start = dstb_node_lets_start,
	.rate = dstb_assessment_rate_sample,
};

static const struct dstb_node_set_ops nodes_ops = {
	.init_node = dstb_life_init,
	.commit = nodes_commit,
	.changed = nodes_changed,
};

static bool repair_read(struct dstb_node *node, u64 sector, u32 nr_sectors)
{
	struct dstb_members *members = dstb_members_of(node->set);

	dstb_suspect_mark(members->wi, sector >> node->set->map.geo.shift);
	return dstb_resync_queue_repair(members->sync, node, sector, nr_sectors);
}

/* Each object gets the objects below it, and the callbacks for its news. */
static void connect_layers(struct dstb_volume *vol)
{
	vol->set.client.fill_stacking = dstb_stacking_fill;
	vol->set.client.is_blocked = volume_is_blocked;
	vol->set.ops = &nodes_ops;
	vol->set.owner = &vol->members;
	vol->set.endpoints = (struct dstb_endpoints) {
		.ops = &endpoints_ops, .client = &vol->set.client, .opts = &vol->set.opts,
		.settings = &vol->set.settings, .device = &vol->device, .faults = &vol->set.faults,
	};
	vol->sums.set = &vol->set;
	vol->sums.requests = &vol->path.inflight;
	vol->wi.set = &vol->set;
	vol->wi.sums = &vol->sums;
	vol->wi.damage = &vol->damage;
	vol->path.set = &vol->set;
	vol->path.wi = &vol->wi;
	vol->path.repair = repair_read;
	vol->members.set = &vol->set;
	vol->members.wi = &vol->wi;
	vol->members.path = &vol->path;
}

static struct dstb_volume *volume_alloc(struct net *net, const struct dstb_volume_config *cfg)
{
	struct dstb_volume *vol;
	u32 i;

	/* The netlink handler holds no reference, so the module may be unloading. */
	if (!try_module_get(THIS_MODULE))
		return NULL;
	vol = kzalloc(sizeof(*vol), GFP_KERNEL);
	if (!vol) {
		module_put(THIS_MODULE);
		return NULL;
	}
	kref_init(&vol->kref);
	connect_layers(vol);
	dstb_client_set_name(&vol->set.client, cfg->name);
	vol->set.client.uuid = cfg->uuid;
	if (uuid_is_null(&vol->set.client.uuid))
		uuid_gen(&vol->set.client.uuid);
	vol->set.client.net = net;
	dstb_device_init(&vol->device);
	init_completion(&vol->stopped);
	init_completion(&vol->unused);
	init_completion(&vol->path.drained);
	spin_lock_init(&vol->path.lock);
	INIT_LIST_HEAD(&vol->path.parked);
	INIT_WORK(&vol->path.held_work, held_work_fn);
	INIT_DELAYED_WORK(&vol->layout_work, dstb_layout_work_fn);
	dstb_tick_init(&vol->members);
	vol->state = DST_VOLUME_STATE_ASSEMBLING;
	vol->set.opts = cfg->opts;
	vol->set.settings = cfg->settings.values;
	vol->set.nr_nodes = cfg->nr_nodes;
	for (i = 0; i < cfg->nr_nodes; i++)
		vol->set.nr_data += !cfg->nodes[i].settings.witness;
	do {
		vol->set.client.instance = get_random_u64();
	} while (!vol->set.client.instance);
	spin_lock_init(&vol->set.lock);
	mutex_init(&vol->control_lock);
	mutex_init(&vol->set.nodes_lock);
	return vol;
}

struct scan {
	struct work_struct work;
	struct dstb_volume *vol;
};

static void scan_fn(struct work_struct *work)
{
	struct scan *scan = container_of(work, struct scan, work);
	struct dstb_volume *vol = scan->vol;

	dstb_device_scan(vol->path.disk);
	WRITE_ONCE(vol->device.scanned, true);
	dstb_wake_var(&vol->device.scanned);
	percpu_ref_put(&vol->users);
	dstb_volume_put(vol);
	kfree(scan);
}

/*
 * Reads the partition table, and drops the caller's reference of @vol->users. These reads wait for
 * a lost copy like any other. So the caller waits only for @patience, and can be killed.
 */
static void scan_partitions(struct dstb_volume *vol, unsigned long patience)
{
	struct scan *scan = kmalloc(sizeof(*scan), GFP_KERNEL | __GFP_NOFAIL);

	INIT_WORK(&scan->work, scan_fn);
	scan->vol = vol;
	kref_get(&vol->kref);
	queue_work(dstb_run_wq, &scan->work);
	dstb_wait_var(&vol->device.scanned, READ_ONCE(vol->device.scanned), TASK_KILLABLE,
		      patience);
}

/**
 * dstb_volume_rescan() - make the kernel and udev follow DST_SET_SCAN_CONTENTS and DST_SET_ROLLBACK
 * @vol:	the volume; the caller holds @vol->users
 *
 * Context: process, with the control_lock. Sleeps for a second at most.
 */
void dstb_volume_rescan(struct dstb_volume *vol)
{
	if (!update_use(&vol->set))
		return;
	/* First, because the rules for a partition use the result for its disk. */
	dstb_device_changed(&vol->device);
	WRITE_ONCE(vol->device.scanned, false);
	percpu_ref_get(&vol->users);
	scan_partitions(vol, HZ);
	dstb_name_owner_notify(vol);
}

static void blame_network(const struct dstb_node_set *set, struct dstb_errmsg *errmsg)
{
	u32 i;

	for (i = 0; set->nodes && i < set->nr_nodes; i++)
		if (set->nodes[i])
			dstb_endpoint_blame_network(set->nodes[i]->ep, errmsg);
}

static int make_once(struct net *net, struct dstb_volume_config *cfg, bool assemble,
		     struct dstb_volume **volp, struct dstb_errmsg *errmsg)
{
	struct dstb_volume *vol = volume_alloc(net, cfg);
	int err;

	if (!vol)
		return -ENOMEM;
	vol->members.assembled = assemble;
	err = dstb_volume_reserve(vol, cfg->holder, errmsg);
	if (err) {
		dstb_volume_put(vol);
		return err;
	}
	err = volume_build(vol, cfg, errmsg);
	if (err) {
		if (!assemble)
			blame_network(&vol->set, errmsg);
		/* The next standby need not wait for the failover time again. */
		volume_destroy(vol, false, cfg->opts.open_mode == DSTB_OPEN_IF_SILENT);
		return err;
	}
	kref_get(&vol->kref);
	/* A published volume can be stopped. This reference delays its teardown. */
	percpu_ref_get(&vol->users);
	mutex_lock(&vol->control_lock);
	dstb_volume_publish(vol);
	dstb_volume_add_faults(vol);
	dstb_member_start(&vol->members);
	dstb_moves_start(&vol->moves);
	mutex_unlock(&vol->control_lock);
	dstb_tick_start(&vol->members);
	dstb_volume_update(vol);
	/* A disk may hang in these reads. Only now can the watch or a forced stop end them. */
	scan_partitions(vol, cfg->opts.open_mode == DSTB_OPEN_IF_SILENT ? HZ : 30 * HZ);
	*volp = vol;
	return 0;
}

/**
 * dstb_volume_make() - create or assemble a volume
 * @net:	network namespace of its sockets
 * @cfg:	its configuration. An assembly fills in the policy and its parameters
 * @assemble:	the volume already exists on its nodes
 * @volp:	gets the volume with a reference
 * @errmsg:	gets the error message
 *
 * Context: process; may sleep for seconds.
 * Return: 0, or a negative errno. No volume is left then.
 */
int dstb_volume_make(struct net *net, struct dstb_volume_config *cfg, bool assemble,
		     struct dstb_volume **volp, struct dstb_errmsg *errmsg)
{
	struct dstb_disk_name name;
	int err;
	u32 i;

	cfg->left_out = kvcalloc(DSTB_MAX_NODES, sizeof(*cfg->left_out), GFP_KERNEL);
	if (!cfg->left_out)
		return -ENOMEM;
	for_each_set_bit(i, cfg->absent, cfg->nr_nodes) {
		scnprintf(cfg->left_out[i].why, DSTB_MSG_LEN,
			  "%s can't be reached, or has heard a primary lately",
			  dstb_location_name(&cfg->nodes[i].at, &name));
		cfg->left_out[i].unnamed = cfg->risk;
	}
	/* A node that fails a step counts as missing, and the election runs again. */
	do {
		err = make_once(net, cfg, assemble, volp, errmsg);
	} while (err == -ERESTART && !fatal_signal_pending(current));
	kvfree(cfg->left_out);
	return err == -ERESTART ? -EINTR : err;
}

/* Fails all requests except those that a local disk has. Does not wait for them. */
static void fail_requests(struct dstb_volume *vol)
{
	u32 i;

	dstb_nodes_drop(&vol->set);
	for (i = 0; i < vol->set.nr_nodes; i++) {
		struct dstb_node *node = vol->set.nodes[i];

		if (dstb_endpoint_is_remote(node->ep))
			dstb_endpoint_abort(node->ep, "stopped by force", false);
		dstb_node_end_pending(node);
	}
	dstb_write_intent_kick(&vol->wi);
	dstb_io_release_held(&vol->path);
	dstb_io_release_parked(&vol->path);
}

/*
 * Fails running and waiting requests. @gone also notifies the openers of the disk. Only the task
 * that tears the volume down may set it.
 */
static void volume_kill(struct dstb_volume *vol, bool gone)
{
	/* A change tests dead under nodes_lock, so the table can't change after this. */
	mutex_lock(&vol->set.nodes_lock);
	spin_lock_irq(&vol->path.lock);
	dstb_client_kill(&vol->set.client);
	spin_unlock_irq(&vol->path.lock);
	mutex_unlock(&vol->set.nodes_lock);
	fail_requests(vol);
	if (gone)
		blk_mark_disk_dead(vol->path.disk);
	/* This may wait for a local disk. The second pass covers nodes that were connecting. */
	dstb_member_halt(&vol->set);
	fail_requests(vol);
}

static void volume_stop(struct dstb_volume *vol)
{
	bool force = vol->stop == DSTB_STOP_FORCE, release;

	if (force || READ_ONCE(vol->set.client.dead))
		volume_kill(vol, true);
	dstb_device_del(&vol->device);
	/* Wait for commands first, because one of them may have frozen the volume. */
	percpu_ref_kill(&vol->users);
	wait_for_completion_state(&vol->unused, TASK_IDLE);
	spin_lock_irq(&vol->path.lock);
	vol->path.entry = DSTB_ENTRY_ENDED;
	spin_unlock_irq(&vol->path.lock);
	dstb_wake_var(&vol->set); /* for dstb_rows_must_yield() */
	reinit_completion(&vol->path.drained);
	percpu_ref_kill(&vol->path.inflight);
	/* A hung local disk may take for ever. TASK_IDLE avoids the hung task warning. */
	wait_for_completion_state(&vol->path.drained, TASK_IDLE);
	mutex_lock(&vol->control_lock);
	vol->drained_once = true;
	mutex_unlock(&vol->control_lock);
	release = !READ_ONCE(vol->set.client.dead);
	if (vol->stop == DSTB_STOP_QUICK)
		dstb_client_kill(&vol->set.client);
	dstb_volume_set_stopped(vol, force ? "stopped by force" : "");
	dstb_name_owner_notify(vol);
	volume_destroy(vol, true, release);
}

/*
 * Fails the requests that another task's stop waits for. The control_lock keeps that task from
 * tearing the volume down meanwhile. If the teardown has begun, the watch gives the silent nodes
 * up.
 */
static void escalate_stop(struct dstb_volume *vol)
{
	guard(mutex)(&vol->control_lock);
	if (!vol->drained_once && !READ_ONCE(vol->set.client.dead))
		volume_kill(vol, false);
	dstb_client_kill(&vol->set.client);
}

static void escalate_fn(void *arg)
{
	struct dstb_volume *vol = arg;

	escalate_stop(vol);
	dstb_volume_put(vol);
}

/* Applies force to the stop of another task, and waits some seconds for its end. */
static int force_stop(struct net *net, struct dstb_volume *vol, struct dstb_errmsg *errmsg)
{
	int err;

	kref_get(&vol->kref);
	err = dstb_run_killable(net, escalate_fn, vol, errmsg);
	if (err)
		return err;
	if (wait_for_completion_killable_timeout(&vol->stopped, 10 * HZ) > 0)
		return 0;
	return dstb_error(errmsg, -EINPROGRESS,
			  "volume '%s' is being stopped, and waits for a local disk to answer",
			  vol->set.client.name);
}

/* Succeeds for only one caller. Without @force, the device must not be open. */
static int volume_begin_stop(struct dstb_volume *vol, bool force, struct dstb_errmsg *errmsg)
{
	int err = dstb_device_close(&vol->device, force);

	if (err == -EALREADY)
		return force ? -EINPROGRESS :
			       dstb_error(errmsg, -EBUSY, "volume '%s' is being stopped",
					  vol->set.client.name);
	if (err)
		dstb_set_error_msg(errmsg, "volume '%s' is in use (mounted, exported, open)",
				   vol->set.client.name);
	return err;
}

static void stop_fn(void *arg)
{
	struct dstb_volume *vol = arg;

	volume_stop(vol);
	dstb_volume_put(vol);
}

/**
 * dstb_volume_stop() - stop a volume
 * @net:	its network namespace
 * @name:	its name
 * @force:	stop it even if it is open, and fail its requests
 * @errmsg:	gets the error message
 *
 * Context: process; waits for the I/O on local disks. If the caller is killed, the stop goes on.
 * Return: 0, -ENOENT, -EBUSY, -EINTR; -EINPROGRESS if the stop goes on, but takes too long.
 */
int dstb_volume_stop(struct net *net, const char *name, bool force, struct dstb_errmsg *errmsg)
{
	struct dstb_volume *vol = dstb_volume_get(net, name);
	int err;

	if (!vol)
		return dstb_error(errmsg, -ENOENT, "no volume %s runs on this machine", name);
	err = volume_begin_stop(vol, force, errmsg);
	if (!err) {
		vol->stop = force ? DSTB_STOP_FORCE : DSTB_STOP_CLEAN;
		kref_get(&vol->kref);
		err = dstb_run_killable(net, stop_fn, vol, errmsg);
	} else if (err == -EINPROGRESS) {
		err = force_stop(net, vol, errmsg);
	}
	dstb_volume_put(vol);
	return err;
}

/**
 * dstb_volume_end() - stop a volume in this task
 * @vol:	the volume
 * @how:	the kind of stop. DSTB_STOP_FORCE also applies to the stop of another task
 *
 * Context: process; waits for the I/O on local disks, and can't be killed.
 * Return: false if the volume is open, or if another task stops it or has stopped it.
 */
bool dstb_volume_end(struct dstb_volume *vol, enum dstb_stop how)
{
	int err = volume_begin_stop(vol, how == DSTB_STOP_FORCE, NULL);

	if (err == -EINPROGRESS)
		escalate_stop(vol);
	if (err)
		return false;
	vol->stop = how;
	volume_stop(vol);
	return true;
}

/**
 * dstb_volume_net_exit() - stop all volumes of a network namespace by force
 * @net:	the namespace, which is being destroyed
 *
 * Context: process, may sleep.
 */
void dstb_volume_net_exit(struct net *net)
{
	struct dstb_volume *vol;

	while ((vol = dstb_volume_next(net, 0, NULL))) {
		if (!dstb_volume_end(vol, DSTB_STOP_FORCE))
			wait_for_completion_state(&vol->stopped, TASK_IDLE);
		dstb_volume_put(vol);
	}
}
