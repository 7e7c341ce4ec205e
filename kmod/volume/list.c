// SPDX-License-Identifier: GPL-2.0
/*
 * The list of volumes. It keeps their names and UUIDs unique.
 */
#include <net/net_namespace.h>

#include "lib/name.h"
#include "lib/wait.h"
#include "target/target.h"
#include "volume/volume.h"

#define MAX_VOLUMES	1024
#define ENDING_WAIT	(10 * HZ)	/* for a volume whose network namespace is ending */

static LIST_HEAD(volumes);
static LIST_HEAD(name_owners);
/* Protects both lists. The teardown of a volume frees its nodes only after it has left the list. */
static DEFINE_MUTEX(volumes_lock);
static u64 last_serial;
static u32 generation = 1; /* counts additions and removals of volumes and nodes */

static void count_change(void)
{
	WRITE_ONCE(generation, generation + 1);
	dstb_wake_var(&generation);
}

/* Names and UUIDs are global, unless a test treats each network namespace as a machine. */
static bool same_machine(const struct dstb_node_set *set, struct net *net)
{
	return !dstb_fault_machines || net_eq(set->client.net, net);
}

static struct dstb_volume *find(struct net *net, const char *name)
{
	struct dstb_volume *vol;

	lockdep_assert_held(&volumes_lock);
	list_for_each_entry(vol, &volumes, list)
		if (!strcmp(vol->set.client.name, name) && same_machine(&vol->set, net))
			return vol;
	return NULL;
}

/* Returns the network namespace of the volume or the name owner that has @name, or NULL. */
static struct net *find_net(struct net *net, const char *name)
{
	const struct dstb_volume *vol = find(net, name);
	const struct dstb_name_owner *holder;

	if (vol)
		return vol->set.client.net;
	list_for_each_entry(holder, &name_owners, list)
		if (!strcmp(holder->client->name, name) &&
		    (!dstb_fault_machines || net_eq(holder->client->net, net)))
			return holder->client->net;
	return NULL;
}

/* Returns a name owner other than @own that has @name, or the uuid of @client. */
static const struct dstb_name_owner *find_owner(const struct dstb_client *client, const char *name,
						const struct dstb_name_owner *own)
{
	const struct dstb_name_owner *holder;

	lockdep_assert_held(&volumes_lock);
	list_for_each_entry(holder, &name_owners, list)
		if (holder != own &&
		    (!dstb_fault_machines || net_eq(holder->client->net, client->net)) &&
		    (!strcmp(holder->client->name, name) ||
		     uuid_equal(&holder->client->uuid, &client->uuid)))
			return holder;
	return NULL;
}

static int name_taken(const struct dstb_client *client, const struct dstb_client *other,
		      struct dstb_errmsg *errmsg)
{
	return dstb_error(errmsg, -EEXIST, "volume name '%s' is taken%s", other->name,
			  net_eq(other->net, client->net) ? "" : " in another network namespace");
}

static int check_owners(const struct dstb_client *client, const char *name,
			const struct dstb_name_owner *own, struct dstb_errmsg *errmsg)
{
	const struct dstb_name_owner *holder = find_owner(client, name, own);

	if (!holder)
		return 0;
	/* Only a raw volume has no failover time. */
	if (!holder->client->failover_ms && !strcmp(holder->client->name, name))
		return name_taken(client, holder->client, errmsg);
	return dstb_error(errmsg, -EEXIST, "volume '%s' is attached to this machine already",
			  holder->client->name);
}

static int check_uuid(struct net *net, const uuid_t *uuid, struct dstb_errmsg *errmsg)
{
	struct dstb_volume *vol;

	lockdep_assert_held(&volumes_lock);
	list_for_each_entry(vol, &volumes, list) {
		if (!uuid_equal(&vol->set.client.uuid, uuid) || !same_machine(&vol->set, net))
			continue;
		return dstb_error(errmsg, -EEXIST, "a volume with uuid %pUb is already running",
				  uuid);
	}
	return 0;
}

/**
 * dstb_volume_get() - find a volume by its name
 * @net:	its network namespace
 * @name:	its name
 *
 * Context: process, may sleep.
 * Return: the volume with a reference, or NULL.
 */
struct dstb_volume *dstb_volume_get(struct net *net, const char *name)
{
	struct dstb_volume *vol;

	guard(mutex)(&volumes_lock);
	vol = find(net, name);
	if (!vol || !vol->path.added || !net_eq(vol->set.client.net, net))
		return NULL;
	kref_get(&vol->kref);
	return vol;
}

/**
 * dstb_volume_get_net() - the network namespace in which a command finds a volume
 * @net:	the namespace of the command
 * @name:	the name of the volume
 *
 * An open volume keeps its namespace alive, even if no process can enter it any more. So the
 * initial namespace must be able to reach the volumes of all others.
 *
 * Context: process, may sleep.
 * Return: the namespace of the volume, or @net; with a reference.
 */
struct net *dstb_volume_get_net(struct net *net, const char *name)
{
	struct net *its;

	guard(mutex)(&volumes_lock);
	its = net_eq(net, &init_net) ? find_net(net, name) : NULL;
	return its && maybe_get_net(its) ? its : get_net(net);
}

/**
 * dstb_volume_next() - iterate over the volumes of a network namespace
 * @net:	the namespace
 * @serial:	serial number of the previous volume, which may be gone; 0 to begin
 * @name:	only one with this name, or NULL
 *
 * Context: process, may sleep.
 * Return: the next volume with a reference, or NULL.
 */
struct dstb_volume *dstb_volume_next(struct net *net, u64 serial, const char *name)
{
	struct dstb_volume *vol;

	guard(mutex)(&volumes_lock);
	list_for_each_entry(vol, &volumes, list) {
		if (vol->serial > serial && vol->path.added && net_eq(vol->set.client.net, net) &&
		    (!name || !strcmp(name, vol->set.client.name))) {
			kref_get(&vol->kref);
			return vol;
		}
	}
	return NULL;
}

/**
 * dstb_volume_generation() - get the counter with which a netlink dump detects changes
 *
 * Context: any.
 * Return: a number that changes when a volume or a node is added or removed; never 0.
 */
u32 dstb_volume_generation(void)
{
	return READ_ONCE(generation) ?: 1;
}

/**
 * dstb_volume_for_each() - show the volumes of all network namespaces
 * @m:		for @show
 * @show:	called for each volume
 *
 * Context: process, may sleep.
 */
void dstb_volume_for_each(struct seq_file *m,
			  void (*show)(struct seq_file *m, struct dstb_volume *vol))
{
	struct dstb_volume *vol;

	guard(mutex)(&volumes_lock);
	list_for_each_entry(vol, &volumes, list)
		if (vol->path.added)
			show(m, vol);
}

/* Tells netlink dumps that a node was added or removed. */
void dstb_volume_changed(void)
{
	guard(mutex)(&volumes_lock);
	count_change();
}

static bool has_disk(const struct dstb_node_set *set, const struct gendisk *disk)
{
	struct dstb_node *node;
	bool found = false;
	u32 i;

	/* A block_device is freed after a grace period. */
	rcu_read_lock();
	for (i = 0; !found && (node = dstb_nodes_at(set, i)); i++) {
		const struct block_device *bdev = READ_ONCE(node->ep->local.bdev);

		found = bdev && bdev->bd_disk == disk;
	}
	rcu_read_unlock();
	return found;
}

/* Adds the volumes that have @below as a local node. Returns the new length of the chain. */
static u32 add_above(u8 chain[][16], u32 len, const struct gendisk *below)
{
	const struct dstb_volume *vol;

	lockdep_assert_held(&volumes_lock);
	list_for_each_entry(vol, &volumes, list)
		if (below && vol->path.added && has_disk(&vol->set, below))
			len = dstb_stacking_add(chain, len, (const u8 *)&vol->set.client.uuid);
	return len;
}

static const struct gendisk *disk_of(const u8 *uuid)
{
	const struct dstb_volume *vol;

	lockdep_assert_held(&volumes_lock);
	list_for_each_entry(vol, &volumes, list)
		if (vol->path.added && !memcmp(uuid, &vol->set.client.uuid, UUID_SIZE))
			return vol->path.disk;
	return NULL;
}

/* Like find(), but waits for a volume of a dying namespace to stop. Drops the lock meanwhile. */
static struct dstb_volume *find_after_wait(struct net *net, const char *name)
{
	unsigned long end = jiffies + ENDING_WAIT;
	struct net *its;
	u32 seen;

	while ((its = find_net(net, name)) && !check_net(its) && time_before(jiffies, end)) {
		seen = generation;
		mutex_unlock(&volumes_lock);
		wait_var_event_timeout(&generation, READ_ONCE(generation) != seen,
				       dstb_time_left(end));
		mutex_lock(&volumes_lock);
	}
	return find(net, name);
}

/* Checks that @name is valid, and that @other, which has that name, is NULL. */
static int check_name(const struct dstb_client *client, const char *name,
		      const struct dstb_volume *other, struct dstb_errmsg *errmsg)
{
	if (dstb_name_is_of_partition(name))
		return dstb_error(errmsg, -EINVAL,
				  "volume name '%s' ends like the name of a partition: choose another one",
				  name);
	return other ? name_taken(client, &other->set.client, errmsg) : 0;
}

/* Reserves the name and UUID until dstb_volume_unlist(), so that the slow build needs no lock. */
int dstb_volume_reserve(struct dstb_volume *vol, const struct dstb_name_owner *holder,
			struct dstb_errmsg *errmsg)
{
	const struct dstb_client *client = &vol->set.client;
	int err;

	guard(mutex)(&volumes_lock);
	err = check_name(client, client->name, find_after_wait(client->net, client->name),
			 errmsg) ?:
	      check_owners(client, client->name, holder, errmsg) ?:
	      check_uuid(client->net, &client->uuid, errmsg);
	if (err)
		return err;
	if (list_count_nodes(&volumes) == MAX_VOLUMES)
		return dstb_error(errmsg, -EUSERS, "the maximum of %u volumes is reached",
				  MAX_VOLUMES);
	vol->serial = ++last_serial;
	list_add_tail(&vol->list, &volumes);
	return 0;
}

/* Reserves a name until dstb_name_owner_remove(). @vol is NULL, or the volume that has it now. */
int dstb_name_owner_add(struct dstb_name_owner *holder, const struct dstb_volume *vol,
			struct dstb_errmsg *errmsg)
{
	const struct dstb_client *client = holder->client;
	int err;

	guard(mutex)(&volumes_lock);
	err = vol ? 0 :
		    check_name(client, client->name, find_after_wait(client->net, client->name),
			       errmsg) ?:
		    check_uuid(client->net, &client->uuid, errmsg);
	err = err ?: check_owners(client, client->name, NULL, errmsg);
	if (!err)
		list_add(&holder->list, &name_owners);
	return err;
}

/* Tells the attachment of a volume, if any, that the volume has stopped or changed. May sleep. */
void dstb_name_owner_notify(const struct dstb_volume *vol)
{
	const struct dstb_name_owner *holder;

	guard(mutex)(&volumes_lock);
	holder = find_owner(&vol->set.client, vol->set.client.name, NULL);
	if (holder)
		complete(holder->news);
}

void dstb_name_owner_remove(struct dstb_name_owner *holder)
{
	guard(mutex)(&volumes_lock);
	list_del_init(&holder->list);
	count_change();
}

/* Gives a volume another name, if that is free. Does not change its superblocks. */
int dstb_volume_take_name(struct dstb_volume *vol, const char *name, struct dstb_errmsg *errmsg)
{
	int err;

	guard(mutex)(&volumes_lock);
	if (find_owner(&vol->set.client, vol->set.client.name, NULL))
		return dstb_advise(errmsg, -EBUSY, DST_ADVICE_NAME_IN_USE,
				   "standbys and services know the volume by its name");
	err = check_name(&vol->set.client, name, find(vol->set.client.net, name), errmsg) ?:
	      check_owners(&vol->set.client, name, NULL, errmsg);
	if (err)
		return err;
	dstb_client_set_name(&vol->set.client, name);
	count_change();
	return 0;
}

/* Gives a volume that is being assembled the UUID from its superblocks. */
int dstb_volume_take_uuid(struct dstb_volume *vol, const u8 *uuid, struct dstb_errmsg *errmsg)
{
	uuid_t id;

	import_uuid(&id, uuid);
	guard(mutex)(&volumes_lock);
	if (!uuid_equal(&id, &vol->set.client.uuid) && check_uuid(vol->set.client.net, &id, errmsg))
		return -EEXIST;
	vol->set.client.uuid = id;
	return 0;
}

/* Lets commands find a volume that is completely built. */
void dstb_volume_publish(struct dstb_volume *vol)
{
	guard(mutex)(&volumes_lock);
	spin_lock_irq(&vol->path.lock);
	vol->path.added = true;
	spin_unlock_irq(&vol->path.lock);
	count_change();
}

void dstb_volume_unlist(struct dstb_volume *vol)
{
	guard(mutex)(&volumes_lock);
	list_del(&vol->list);
	count_change();
}

/*
 * Lists @client and the volumes stacked on its @disk in @hello, so that the target can detect a
 * loop. Only the nearest DST_WIRE_MAX_CHAIN fit. @disk is NULL until there is one. May sleep.
 */
void dstb_stacking_fill_disk(const struct dstb_client *client, const struct gendisk *disk,
			     struct dst_wire_hello *hello)
{
	u32 len = 1, i;

	export_uuid(hello->chain[0], &client->uuid);
	if (disk) {
		mutex_lock(&volumes_lock);
		for (i = 0; i < len; i++)
			len = add_above(hello->chain, len, i ? disk_of(hello->chain[i]) : disk);
		mutex_unlock(&volumes_lock);
		len = dstb_export_extend_chain(hello->chain, len);
	}
	hello->chain_len = cpu_to_le16(len);
}

/* The fill_stacking() of a volume. */
void dstb_stacking_fill(const struct dstb_client *client, struct dst_wire_hello *hello)
{
	dstb_stacking_fill_disk(client, dstb_volume_of(client)->path.disk, hello);
}

/* Sends the legs that a test has held back with a fault point. */
static void release_legs(struct dstb_faults *faults)
{
	struct dstb_node_set *set = container_of(faults, struct dstb_node_set, faults);
	struct dstb_node *node;
	u32 i;

	guard(rcu)();
	for (i = 0; (node = dstb_nodes_at(set, i)); i++)
		queue_work(set->workers->io, &node->pending.work);
}

/* Creates the folder with the fault points, under the name that identifies the volume. Sleeps. */
void dstb_volume_add_faults(struct dstb_volume *vol)
{
	dstb_fault_add(&vol->set.faults,
		       dstb_fault_machines ? vol->path.disk->disk_name : vol->set.client.name,
		       release_legs);
}
