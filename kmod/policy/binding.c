// SPDX-License-Identifier: GPL-2.0
/*
 * Binds a mapping to its policy, from layout() to exit(). Also handles a policy that is detached
 * while volumes use it, and is loaded again later.
 */
#include <linux/blkdev.h>
#include <linux/bpf.h>
#include <linux/log2.h>
#include <linux/math64.h>
#include <linux/mutex.h>
#include <linux/rcupdate.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "policy/policy.h"

#define MAX_SECTORS	(LLONG_MAX >> SECTOR_SHIFT)
#define SAMPLE_SECTORS	2048U

static LIST_HEAD(mappings);			/* under dstb_policy_lock */
static DECLARE_WAIT_QUEUE_HEAD(unpinned);	/* woken when a mapping is unpinned */
static struct workqueue_struct *reattach_wq;

static __printf(2, 3) void explain(char *why, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	vsnprintf(why, DSTB_REASON_LEN, fmt, args);
	va_end(args);
}

/*
 * Returns the sector of sample @i, of DSTB_MAPPING_SAMPLES. The samples are the first block, the
 * last block, and blocks at uneven distances, so that they don't fall in step with a stripe. Never
 * change the samples or their hash: superblocks store the resulting fingerprint.
 */
u64 dstb_mapping_sample(const struct dstb_layout *layout, u32 i)
{
	u32 block = layout->block_size >> SECTOR_SHIFT;
	u64 blocks = div_u64(layout->capacity, block);
	u64 step = div_u64(blocks, DSTB_MAPPING_SAMPLES - 1);

	if (!i)
		return 0;
	if (i == DSTB_MAPPING_SAMPLES - 1)
		return (blocks - 1) * block;
	if (!step)
		return min_t(u64, i, blocks - 1) * block;
	return (step * i + mul_u64_u64_shr(i * 0x9e3779b97f4a7c15ULL, step, 64)) * block;
}

static u64 mix(u64 hash, u64 value)
{
	hash = (hash ^ value) * 0x9e3779b97f4a7c15ULL;
	return hash ^ (hash >> 32);
}

static u32 answer_hash(const struct dstb_placement *answer)
{
	u64 hash = mix(0, answer->nr_legs);
	u32 i;

	for (i = 0; i < answer->nr_legs; i++) {
		hash = mix(hash, answer->legs[i].node);
		hash = mix(hash, answer->legs[i].sector);
	}
	return hash;
}

/* Adds sample @i to the fingerprint. place() must agree for one block and for a long run. */
static int hash_sample(struct dstb_mapping *map, const struct dstb_policy_ops *ops, u32 i,
		       char *why)
{
	u32 block = map->layout.block_size >> SECTOR_SHIFT;
	u64 sector = dstb_mapping_sample(&map->layout, i);
	u32 many = min_t(u64, round_up(SAMPLE_SECTORS, block), map->layout.capacity - sector);
	struct dstb_placement answer;
	const char *wrong;

	rcu_read_lock();
	wrong = dstb_place_ask(map, ops, sector, block, &answer);
	if (!wrong) {
		map->fingerprint[i] = answer_hash(&answer);
		wrong = dstb_place_ask(map, ops, sector, many, &answer);
		if (!wrong && map->fingerprint[i] != answer_hash(&answer))
			wrong = "two calls gave different answers";
	}
	rcu_read_unlock();
	if (!wrong)
		return 0;
	explain(why, "place() is wrong at sector %llu: %s", sector, wrong);
	return -EINVAL;
}

static int check_layout(const struct dstb_mapping *map, const struct dstb_layout_args *args,
			char *why)
{
	u32 mask = (args->block_size >> SECTOR_SHIFT) - 1;
	u64 sum = 0;
	u32 i;

	for (i = 0; i < args->nr_nodes; i++)
		sum += map->nodes[i].size;
	if (!args->capacity)
		explain(why, "layout() returned a capacity of 0");
	else if (args->capacity & mask)
		explain(why, "layout() returned %llu sectors, not a multiple of the block size",
			args->capacity);
	else if (args->capacity > sum)
		explain(why, "layout() returned %llu sectors, the nodes have %llu",
			args->capacity, sum);
	else if (args->capacity > MAX_SECTORS)
		explain(why, "layout() returned %llu sectors, the maximum is %llu",
			args->capacity, (u64)MAX_SECTORS);
	else if (args->run & mask)
		explain(why,
			"layout() returned runs of %llu sectors, not a multiple of the block size",
			args->run);
	else if (!args->copies || args->copies > DSTB_MAX_LEGS)
		explain(why, "layout() returned %u copies, the valid range is 1 to %d",
			args->copies, DSTB_MAX_LEGS);
	else if (args->copies > args->nr_nodes)
		explain(why, "layout() returned %u copies for %u nodes",
			args->copies, args->nr_nodes);
	else if (!args->min_copies || args->min_copies > args->copies)
		explain(why, "layout() returned a min_copies of %u, the valid range is 1 to %u",
			args->min_copies, args->copies);
	else
		return 0;
	return -EINVAL;
}

static int check_params(const struct dstb_mapping *map, char *why)
{
	u32 i;

	for (i = 0; i < map->nr_params; i++) {
		if (map->params[i].asked)
			continue;
		explain(why, "policy '%s' has no parameter '%s'", map->policy_name,
			map->params[i].name);
		return -EINVAL;
	}
	return 0;
}

/* Calls layout() or its default, which fills in map->layout and the values of the nodes. */
static int lay_out(struct dstb_mapping *map, const struct dstb_policy_ops *ops, char *why)
{
	struct dstb_layout *layout = &map->layout;
	struct dstb_layout_ctx ctx = {
		.args.version = layout->version,
		.args.nr_nodes = layout->nr_nodes,
		.args.block_size = layout->block_size,
		.map = map,
		.why = why,
	};
	int err;
	u32 i;

	why[0] = 0;
	for (i = 0; i < map->nr_params; i++)
		map->params[i].asked = false;
	dstb_default_layout(&ctx.args, map->nodes);
	err = ops->layout ? ops->layout(&ctx.args) : 0;
	if (why[0])
		return -EINVAL;
	if (err) {
		explain(why, "layout() of policy '%s' returned %d", map->policy_name, err);
		return err > 0 || err < -MAX_ERRNO ? -EINVAL : err;
	}
	layout->copies = ctx.args.copies;
	layout->min_copies = ctx.args.min_copies;
	layout->capacity = ctx.args.capacity;
	layout->run = ctx.args.run;
	memcpy(layout->priv, ctx.args.priv, sizeof(layout->priv));
	return check_params(map, why) ?: check_layout(map, &ctx.args, why);
}

/*
 * Computes the layout and the fingerprint of @map from its nodes and parameters. Sleeps. The caller
 * protects @ops with dstb_policy_use(). On errors, @why gets a message of up to DSTB_REASON_LEN.
 */
int dstb_mapping_prepare(struct dstb_mapping *map, const struct dstb_policy_ops *ops, char *why)
{
	u32 i;
	int err;

	err = lay_out(map, ops, why);
	for (i = 0; !err && i < DSTB_MAPPING_SAMPLES; i++) {
		err = hash_sample(map, ops, i, why);
		cond_resched();
	}
	return err;
}

static int call_init(const struct dstb_mapping *map, const struct dstb_policy_ops *ops, char *why)
{
	struct dstb_init init = {
		.nr_nodes = map->layout.nr_nodes,
		.copies = map->layout.copies,
		.capacity = map->layout.capacity,
	};
	int err;

	if (!ops->init)
		return 0;
	strscpy(init.volume, map->volume, sizeof(init.volume));
	export_uuid(init.uuid, &map->uuid);
	err = ops->init(&init);
	if (!err)
		return 0;
	explain(why, "init() of policy '%s' returned %d", map->policy_name, err);
	return err > 0 || err < -MAX_ERRNO ? -EINVAL : err;
}

static void call_exit(const struct dstb_mapping *map, const struct dstb_policy_ops *ops,
		      enum dstb_exit_reason reason)
{
	struct dstb_exit exit = { .reason = reason };

	if (!ops->exit)
		return;
	strscpy(exit.volume, map->volume, sizeof(exit.volume));
	export_uuid(exit.uuid, &map->uuid);
	ops->exit(&exit);
}

/* Binds @map to the policy, and moves the link reference to it. Fails if a detach has begun. */
static bool attach(struct dstb_mapping *map, struct dstb_policy_use *use)
{
	guard(mutex)(&dstb_policy_lock);
	if (use->policy->dead)
		return false;
	if (list_empty(&map->list))
		list_add_tail(&map->list, &mappings);
	map->policy = use->policy;
	map->policy->nr_volumes++;
	map->generation++;
	map->link = use->link;
	use->link = NULL;
	rcu_assign_pointer(map->ops, map->policy->ops);
	return true;
}

static void pin(struct dstb_mapping *map)
{
	lockdep_assert_held(&dstb_policy_lock);
	WRITE_ONCE(map->pins, map->pins + 1);
}

/* The mapping may be freed before this returns. */
static void unpin(struct dstb_mapping *map)
{
	mutex_lock(&dstb_policy_lock);
	WRITE_ONCE(map->pins, map->pins - 1);
	mutex_unlock(&dstb_policy_lock);
	wake_up_all(&unpinned);
}

static int check_config(const struct dstb_mapping_config *cfg, char *why)
{
	u32 i;

	if (cfg->nr_nodes < 1 || cfg->nr_nodes > DSTB_MAX_NODES)
		explain(why, "%u nodes, the valid range is 1 to %d", cfg->nr_nodes, DSTB_MAX_NODES);
	else if (cfg->nr_params > DSTB_MAX_PARAMS)
		explain(why, "%u parameters, the maximum is %d", cfg->nr_params, DSTB_MAX_PARAMS);
	else if (cfg->block_size < SECTOR_SIZE || !is_power_of_2(cfg->block_size))
		explain(why, "invalid block size of %u bytes", cfg->block_size);
	else
		why[0] = 0;
	for (i = 0; !why[0] && i < cfg->nr_nodes; i++)
		if (cfg->nodes[i].size > MAX_SECTORS)
			explain(why, "node %u has an invalid size of %llu sectors",
				i, cfg->nodes[i].size);
	return why[0] ? -EINVAL : 0;
}

static int fill(struct dstb_mapping *map, const struct dstb_mapping_config *cfg,
		const struct dstb_mapping_ops *owner_ops, char *why)
{
	int err;

	memset(map, 0, sizeof(*map));
	INIT_LIST_HEAD(&map->list);
	err = check_config(cfg, why);
	if (err)
		return err;
	map->nodes = kvcalloc(DSTB_MAX_NODES, sizeof(*map->nodes), GFP_KERNEL);
	if (!map->nodes) {
		explain(why, "out of memory");
		return -ENOMEM;
	}
	memcpy(map->nodes, cfg->nodes, cfg->nr_nodes * sizeof(*map->nodes));
	map->owner_ops = owner_ops;
	strscpy(map->policy_name, cfg->policy, sizeof(map->policy_name));
	strscpy(map->volume, cfg->volume, sizeof(map->volume));
	map->uuid = cfg->uuid;
	map->nr_params = cfg->nr_params;
	memcpy(map->params, cfg->params, cfg->nr_params * sizeof(*map->params));
	map->layout.version = 1;
	map->layout.nr_nodes = cfg->nr_nodes;
	map->layout.block_size = cfg->block_size;
	return 0;
}

/* An existing volume needs a policy that finds the data where it was written. */
static int check_fingerprint(const struct dstb_mapping *map, const u32 *fingerprint, char *why)
{
	u32 i;

	for (i = 0; fingerprint && i < DSTB_MAPPING_SAMPLES; i++) {
		if (map->fingerprint[i] == fingerprint[i])
			continue;
		explain(why,
			"policy '%s' does not match the volume: it places sector %llu elsewhere. Load the original policy",
			map->policy_name, dstb_mapping_sample(&map->layout, i));
		return -EINVAL;
	}
	return 0;
}

static int create(struct dstb_mapping *map, const struct dstb_mapping_config *cfg,
		  struct dstb_policy_use *use, char *why)
{
	const struct dstb_policy_ops *ops = use->policy->ops;
	int err;

	err = dstb_mapping_prepare(map, ops, why);
	if (!err)
		err = check_fingerprint(map, cfg->fingerprint, why);
	if (!err)
		err = call_init(map, ops, why);
	if (err)
		return err;
	if (attach(map, use))
		return 0;
	call_exit(map, ops, DSTB_EXIT_FAILED);
	explain(why, "policy '%s' was unloaded meanwhile", map->policy_name);
	return -ENOENT;
}

/**
 * dstb_mapping_init() - lay a volume out with a policy
 * @map:	the mapping to initialize
 * @cfg:	its configuration, which is copied
 * @owner_ops:	the callbacks of the volume. They may run before this function returns
 * @extack:	gets the error message; may be NULL
 *
 * Calls layout(), checks its answer and some samples of place(), and calls init().
 *
 * Context: process, may sleep. Takes dstb_policy_lock.
 * Return: 0; -ENOENT if the policy is not loaded; -EINVAL for a wrong answer; -ENOMEM; or the error
 * of layout() or init(). An error leaves nothing to undo.
 */
int dstb_mapping_init(struct dstb_mapping *map, const struct dstb_mapping_config *cfg,
		      const struct dstb_mapping_ops *owner_ops, struct netlink_ext_ack *extack)
{
	struct dstb_policy_use use;
	char why[DSTB_REASON_LEN];
	bool found;
	int err;

	err = fill(map, cfg, owner_ops, why);
	if (err)
		goto out;
	mutex_lock(&dstb_policy_lock);
	found = dstb_policy_use(map->policy_name, &use);
	mutex_unlock(&dstb_policy_lock);
	if (found) {
		err = create(map, cfg, &use, why);
		dstb_policy_unuse(&use);
	} else {
		explain(why, "policy '%s' is not loaded. Load it with 'dstctl policy load'",
			map->policy_name);
		err = -ENOPKG;
	}
	if (!err)
		return 0;
out:
	kvfree(map->nodes);
	map->nodes = NULL;
	return dstb_error(extack, err, "%s", why);
}

/**
 * dstb_mapping_exit() - call the policy's exit(), and release a mapping
 * @map:	the mapping, which must no longer be in use
 * @reason:	for the policy's exit()
 *
 * Context: process. Takes dstb_policy_lock, and waits for running callbacks of the owner.
 */
void dstb_mapping_exit(struct dstb_mapping *map, enum dstb_exit_reason reason)
{
	struct dstb_policy *policy;
	struct bpf_link *link;
	int idx;

	mutex_lock(&dstb_policy_lock);
	while (map->pins) {
		mutex_unlock(&dstb_policy_lock);
		wait_event(unpinned, !READ_ONCE(map->pins));
		mutex_lock(&dstb_policy_lock);
	}
	list_del(&map->list);
	RCU_INIT_POINTER(map->ops, NULL);
	policy = map->policy;
	link = map->link;
	if (policy) {
		policy->nr_volumes--;
		/* ->unreg no longer finds this mapping. SRCU makes it wait for exit(). */
		idx = dstb_policy_srcu_lock(policy);
	}
	mutex_unlock(&dstb_policy_lock);

	if (policy) {
		call_exit(map, policy->ops, reason);
		dstb_policy_srcu_unlock(policy, idx);
	}
	if (link)
		bpf_link_put(link);
	kvfree(map->nodes);
	map->nodes = NULL;
}

/**
 * dstb_mapping_lost() - test whether the policy of a mapping is detached
 * @map:	the mapping
 *
 * Context: any.
 * Return: true if dstb_place() would return -EAGAIN now.
 */
bool dstb_mapping_lost(const struct dstb_mapping *map)
{
	return !rcu_access_pointer(map->ops);
}

/* Stops new calls of @policy, and pins its mappings. Returns their number. */
static u32 unpublish(struct dstb_policy *policy)
{
	struct dstb_mapping *map;
	u32 nr = 0;

	mutex_lock(&dstb_policy_lock);
	policy->dead = true;
	list_for_each_entry(map, &mappings, list) {
		if (map->policy != policy)
			continue;
		rcu_assign_pointer(map->ops, NULL);
		pin(map);
		nr++;
	}
	mutex_unlock(&dstb_policy_lock);
	return nr;
}

/* Unbinds one mapping from @policy and returns it, or NULL. The caller puts *@link. */
static struct dstb_mapping *detach_next(struct dstb_policy *policy, struct bpf_link **link)
{
	struct dstb_mapping *map;

	guard(mutex)(&dstb_policy_lock);
	list_for_each_entry(map, &mappings, list) {
		if (map->policy != policy)
			continue;
		*link = map->link;
		map->policy = NULL;
		map->link = NULL;
		policy->nr_volumes--;
		return map;
	}
	return NULL;
}

/*
 * Unbinds all mappings from @policy. Afterwards the policy has no users, and can get no new ones.
 * ->unreg usually holds BPF's update_mutex, so this waits only for callbacks, never for I/O.
 */
void dstb_mapping_policy_detached(struct dstb_policy *policy)
{
	u32 nr = unpublish(policy);
	struct dstb_mapping *map;
	struct bpf_link *link;

	/*
	 * Wait for the sleepable callbacks, and for a reattach() in progress. So the owner gets
	 * back() before lost().
	 */
	synchronize_srcu(&policy->srcu);
	/* Wait for the other callbacks: exit() must be last, and the layout must be unused. */
	if (nr)
		synchronize_rcu();
	while ((map = detach_next(policy, &link))) {
		call_exit(map, policy->ops, DSTB_EXIT_DETACHED);
		map->owner_ops->lost(map);
		unpin(map);
		if (link)
			bpf_link_put(link);
	}
}

/* Copies the inputs of a layout, to try another policy or other nodes. NULL: out of memory. */
struct dstb_mapping *dstb_mapping_scratch(const struct dstb_mapping *map)
{
	struct dstb_mapping *scratch;

	scratch = kzalloc(sizeof(*scratch), GFP_KERNEL);
	if (!scratch)
		return NULL;
	scratch->nodes = kvmemdup(map->nodes, DSTB_MAX_NODES * sizeof(*map->nodes), GFP_KERNEL);
	if (!scratch->nodes) {
		kfree(scratch);
		return NULL;
	}
	scratch->layout.version = map->layout.version;
	scratch->layout.nr_nodes = map->layout.nr_nodes;
	scratch->layout.block_size = map->layout.block_size;
	strscpy(scratch->policy_name, map->policy_name, sizeof(scratch->policy_name));
	scratch->nr_params = map->nr_params;
	memcpy(scratch->params, map->params, sizeof(scratch->params));
	return scratch;
}

/**
 * dstb_mapping_free_draft() - free a draft or a scratch mapping
 * @scratch:	from dstb_mapping_draft() or dstb_mapping_scratch(); may be NULL
 *
 * Context: process.
 */
void dstb_mapping_free_draft(struct dstb_mapping *scratch)
{
	if (scratch)
		kvfree(scratch->nodes);
	kfree(scratch);
}

static int check_same_layout(const struct dstb_mapping *map, const struct dstb_mapping *other,
			     char *why)
{
	const struct dstb_layout *a = &map->layout, *b = &other->layout;
	u32 i;

	if (a->capacity != b->capacity || a->run != b->run || a->copies != b->copies) {
		explain(why,
			"policy '%s' was reloaded with a different layout: %llu sectors, runs of %llu, %u copies. Load the original policy",
			map->policy_name, b->capacity, b->run, b->copies);
		return -EINVAL;
	}
	for (i = 0; i < DSTB_MAPPING_SAMPLES; i++) {
		if (map->fingerprint[i] == other->fingerprint[i])
			continue;
		explain(why,
			"policy '%s' was reloaded but places sector %llu elsewhere. Load the original policy",
			map->policy_name, dstb_mapping_sample(a, i));
		return -EINVAL;
	}
	return 0;
}

/*
 * The new policy places sectors in the same way, but its layout() may store other private values.
 * They have no readers while the policy is lost.
 */
static void take_layout(struct dstb_mapping *map, const struct dstb_mapping *from)
{
	WRITE_ONCE(map->layout.min_copies, from->layout.min_copies);
	memcpy(map->layout.priv, from->layout.priv, sizeof(map->layout.priv));
	memcpy(map->nodes, from->nodes, DSTB_MAX_NODES * sizeof(*map->nodes));
}

/* Binds a pinned mapping to its reloaded policy, unless the policy would move data. */
static void reattach(struct dstb_mapping *map, struct dstb_policy_use *use)
{
	const struct dstb_policy_ops *ops = use->policy->ops;
	struct dstb_mapping *scratch = dstb_mapping_scratch(map);
	char why[DSTB_REASON_LEN] = "out of memory";
	int err;

	err = scratch ? dstb_mapping_prepare(scratch, ops, why) : -ENOMEM;
	if (!err)
		err = check_same_layout(map, scratch, why);
	if (!err)
		err = call_init(map, ops, why);
	if (!err)
		take_layout(map, scratch);
	dstb_mapping_free_draft(scratch);

	if (err)
		map->owner_ops->refused(map, why);
	else if (attach(map, use))
		map->owner_ops->back(map);
	else
		call_exit(map, ops, DSTB_EXIT_DETACHED);
}

/* Returns the next mapping whose policy was reloaded, pinned and with @use filled in; or NULL. */
static struct dstb_mapping *next_retry(struct dstb_policy_use *use)
{
	struct dstb_mapping *map;

	guard(mutex)(&dstb_policy_lock);
	list_for_each_entry(map, &mappings, list) {
		if (!map->retry)
			continue;
		map->retry = false;
		if (!dstb_policy_use(map->policy_name, use))
			continue;
		pin(map);
		return map;
	}
	return NULL;
}

static void reattach_fn(struct work_struct *work)
{
	struct dstb_policy_use use;
	struct dstb_mapping *map;
	/* Memory reclaim may depend on the requests that wait for the policy. */
	unsigned int noio = memalloc_noio_save();

	while ((map = next_retry(&use))) {
		reattach(map, &use);
		unpin(map);
		dstb_policy_unuse(&use);
		cond_resched();
	}
	memalloc_noio_restore(noio);
}

static DECLARE_WORK(reattach_work, reattach_fn);

/*
 * Offers a new policy to the mappings that lost a policy of the same name. A work item does the
 * rest, because ->reg holds BPF's update_mutex.
 */
void dstb_mapping_policy_registered(const struct dstb_policy *policy)
{
	struct dstb_mapping *map;

	guard(mutex)(&dstb_policy_lock);
	list_for_each_entry(map, &mappings, list) {
		if (map->policy || strcmp(map->policy_name, policy->ops->name))
			continue;
		map->retry = true;
		queue_work(reattach_wq, &reattach_work);
	}
}

int dstb_mapping_module_init(void)
{
	/* Memory reclaim may write to a volume that waits for this work. */
	reattach_wq = alloc_ordered_workqueue("dstb_reattach", WQ_MEM_RECLAIM);
	return reattach_wq ? 0 : -ENOMEM;
}

void dstb_mapping_module_exit(void)
{
	destroy_workqueue(reattach_wq);
}
