// SPDX-License-Identifier: GPL-2.0
/*
 * The list of attachments, and their threads.
 */
#include <linux/kthread.h>
#include <linux/module.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <net/net_namespace.h>

#include "attach/attach.h"
#include "lib/event.h"
#include "lib/wait.h"

static LIST_HEAD(attachments);
static DEFINE_MUTEX(attachments_lock); /* protects the list */
static u64 last_serial = BIT_ULL(62);

/**
 * dstb_attach_next() - iterate over the attachments of a network namespace
 * @net:	the namespace
 * @serial:	serial number of the previous attachment or volume; 0 to begin
 * @name:	only one with this name, or NULL
 *
 * Context: process, may sleep.
 * Return: the next attachment with a reference, or NULL.
 */
struct dstb_attachment *dstb_attach_next(struct net *net, u64 serial, const char *name)
{
	struct dstb_attachment *att;

	guard(mutex)(&attachments_lock);
	list_for_each_entry(att, &attachments, list) {
		if (att->serial > serial && net_eq(att->client.net, net) &&
		    (!name || !strcmp(name, att->client.name))) {
			kref_get(&att->kref);
			return att;
		}
	}
	return NULL;
}

/**
 * dstb_attach_get() - find an attachment by the name of its volume
 * @net:	its network namespace
 * @name:	the name
 *
 * Context: process, may sleep.
 * Return: the attachment with a reference, or NULL.
 */
struct dstb_attachment *dstb_attach_get(struct net *net, const char *name)
{
	struct dstb_attachment *att;

	guard(mutex)(&attachments_lock);
	list_for_each_entry(att, &attachments, list) {
		if (!strcmp(att->client.name, name) && net_eq(att->client.net, net)) {
			kref_get(&att->kref);
			return att;
		}
	}
	return NULL;
}

static void release(struct kref *kref)
{
	struct dstb_attachment *att = container_of(kref, struct dstb_attachment, kref);

	if (att->cfg)
		kvfree(att->cfg->nodes);
	kvfree(att->cfg);
	kvfree(att->super);
	kfree(att);
	module_put(THIS_MODULE);
}

/**
 * dstb_attach_put() - drop a reference
 * @att:	the attachment, or NULL
 *
 * Context: process.
 */
void dstb_attach_put(struct dstb_attachment *att)
{
	if (att)
		kref_put(&att->kref, release);
}

/* Returns an attachment with a copy of @cfg that does nothing yet, or NULL without memory. */
struct dstb_attachment *dstb_attach_new(struct net *net, const struct dstb_volume_config *cfg,
					bool raw)
{
	struct dstb_attachment *att = kzalloc(sizeof(*att), GFP_KERNEL);

	/* The netlink handler holds no reference, so the module may be unloading. */
	if (!att || !try_module_get(THIS_MODULE)) {
		kfree(att);
		return NULL;
	}
	kref_init(&att->kref);
	INIT_LIST_HEAD(&att->list);
	INIT_LIST_HEAD(&att->holder.list);
	init_completion(&att->news);
	init_completion(&att->ended);
	mutex_init(&att->step_lock);
	mutex_init(&att->lock);
	dstb_client_set_name(&att->client, cfg->name);
	att->client.uuid = cfg->uuid;
	if (uuid_is_null(&att->client.uuid))
		uuid_gen(&att->client.uuid);
	att->client.net = net;
	att->client.failover_ms = raw ? 0 : DST_DISK_MIN_FAILOVER; /* any value but 0 will do */
	att->holder.client = &att->client;
	att->holder.news = &att->news;
	att->since = jiffies;
	att->standby.next_claim = jiffies;
	att->standby.routed = jiffies;
	att->super = raw ? NULL : kvzalloc(sizeof(*att->super), GFP_KERNEL);
	att->cfg = kvmemdup(cfg, sizeof(*cfg), GFP_KERNEL);
	if (att->cfg) {
		att->cfg->holder = &att->holder;
		att->cfg->nodes = kvcalloc(raw ? 1 : DSTB_MAX_NODES, sizeof(*cfg->nodes),
					   GFP_KERNEL);
	}
	if (!att->cfg || !att->cfg->nodes || (!raw && !att->super)) {
		dstb_attach_put(att);
		return NULL;
	}
	if (cfg->nr_nodes)
		memcpy(att->cfg->nodes, cfg->nodes, cfg->nr_nodes * sizeof(*cfg->nodes));
	return att;
}

/* Removes everything that an attachment has, except its memory. Sleeps. */
void dstb_attach_discard(struct dstb_attachment *att)
{
	struct dstb_proxy *proxy = att->proxy;
	bool idle = proxy && !READ_ONCE(proxy->device.openers);

	guard(mutex)(&att->step_lock);
	if (proxy)
		dstb_proxy_shut(proxy, DSTB_PROXY_FAILS);
	if (att->vol)
		dstb_primary_end(att, idle ? DSTB_STOP_CLEAN : DSTB_STOP_FORCE, NULL);
	dstb_view_close(att);
	mutex_lock(&att->lock);
	att->proxy = NULL;
	mutex_unlock(&att->lock);
	dstb_proxy_destroy(proxy);
	mutex_lock(&attachments_lock);
	list_del_init(&att->list);
	mutex_unlock(&attachments_lock);
	dstb_name_owner_remove(&att->holder);
}

/* Returns the jiffies until the next step. */
static unsigned long step(struct dstb_attachment *att)
{
	guard(mutex)(&att->step_lock);
	if (!att->super)
		return dstb_raw_step(att);
	return att->vol ? dstb_primary_step(att) : dstb_standby_step(att);
}

static void count_step(struct dstb_attachment *att)
{
	smp_store_release(&att->steps, att->steps + 1); /* pairs with steps_of() */
	dstb_wake_var(&att->steps);
}

static int thread_fn(void *arg)
{
	/* Memory reclaim may write to a proxy, and wait for this thread. */
	unsigned int noio = memalloc_noio_save();
	struct dstb_attachment *att = arg;
	bool was_primary;
	long pause;

	for (;;) {
		reinit_completion(&att->news);
		smp_mb(); /* forget old news, then look: pairs with dstb_attach_ask() */
		if (test_bit(DSTB_ASK_END, &att->requests))
			break;
		pause = step(att);
		count_step(att);
		wait_for_completion_interruptible_timeout(&att->news, pause);
	}
	was_primary = att->vol;
	dstb_attach_discard(att);
	if (!was_primary)
		dstb_event_volume(&att->client, att->super ? "standby" : "active", "stopped", "");
	memalloc_noio_restore(noio);
	complete_all(&att->ended);
	count_step(att);
	/* The module must outlast the last instruction of this thread. */
	__module_get(THIS_MODULE);
	dstb_attach_put(att);
	module_put_and_kthread_exit(0);
}

/* Lists an attachment that has begun as primary, standby or raw volume, and starts its thread. */
int dstb_attach_run(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	struct task_struct *thread = kthread_create(thread_fn, att, "dstb/%s", att->client.name);

	if (IS_ERR(thread))
		return dstb_error(errmsg, PTR_ERR(thread), "can't start a thread: %s",
				  dstb_strerror(PTR_ERR(thread)));
	kref_get(&att->kref);
	mutex_lock(&attachments_lock);
	att->serial = ++last_serial;
	list_add_tail(&att->list, &attachments);
	mutex_unlock(&attachments_lock);
	dstb_volume_changed();
	wake_up_process(thread);
	return 0;
}

/**
 * dstb_attach_net_exit() - end all attachments of a network namespace
 * @net:	the namespace, which is being destroyed
 *
 * Context: process, may sleep.
 */
void dstb_attach_net_exit(struct net *net)
{
	struct dstb_attachment *att;

	while ((att = dstb_attach_next(net, 0, NULL))) {
		dstb_attach_ask(att, DSTB_ASK_END);
		wait_for_completion(&att->ended);
		dstb_attach_put(att);
	}
}
