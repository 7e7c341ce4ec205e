// SPDX-License-Identifier: GPL-2.0
/*
 * The list of volumes: names taken, volumes found.
 */
#include <linux/delay.h>
#include <linux/netlink.h>
#include <net/net_namespace.h>

#include "lib/fault.h"
#include "lib/message.h"
#include "node/node.h"
#include "volume/stacking.h"
#include "volume/volume.h"

#define MAX_VOLUMES	1024
#define ENDING_WAIT	(10 * HZ)	/* for a volume whose network namespace is ending */

static LIST_HEAD(volumes);
/* Protects the list, and the nodes of all that is in it from being destroyed. */
static DEFINE_MUTEX(volumes_lock);
static u32 nr_volumes;
static u64 last_serial;
static u32 generation = 1; /* one more with each volume, or node of one, that comes or goes */

/**
 * dstb_volume_lock() - keep volumes from being taken apart, while they are looked at
 *
 * Context: process, may sleep. Not while a reference to a volume is all that is needed.
 */
void dstb_volume_lock(void)
{
	mutex_lock(&volumes_lock);
}

/**
 * dstb_volume_unlock() - the reverse of dstb_volume_lock()
 */
void dstb_volume_unlock(void)
{
	mutex_unlock(&volumes_lock);
}

/* Names and uuids are taken for all network namespaces, unless a test has each be a machine. */
static bool same_machine(const struct dstb_volume *vol, struct net *net)
{
	return !dstb_fault_machines || net_eq(vol->net, net);
}

static struct dstb_volume *find(struct net *net, const char *name)
{
	struct dstb_volume *vol;

	lockdep_assert_held(&volumes_lock);
	list_for_each_entry(vol, &volumes, list)
		if (!strcmp(vol->name, name) && same_machine(vol, net))
			return vol;
	return NULL;
}

static bool find_uuid(struct net *net, const uuid_t *uuid)
{
	struct dstb_volume *vol;

	lockdep_assert_held(&volumes_lock);
	list_for_each_entry(vol, &volumes, list)
		if (uuid_equal(&vol->uuid, uuid) && same_machine(vol, net))
			return true;
	return false;
}

/**
 * dstb_volume_get() - a volume by its name
 * @net:	network namespace
 * @name:	its name
 *
 * Context: process, may sleep.
 * Return: the volume with a reference, or NULL.
 */
struct dstb_volume *dstb_volume_get(struct net *net, const char *name)
{
	struct dstb_volume *vol;

	mutex_lock(&volumes_lock);
	vol = find(net, name);
	if (vol && (!vol->added || !net_eq(vol->net, net)))
		vol = NULL;
	if (vol)
		kref_get(&vol->kref);
	mutex_unlock(&volumes_lock);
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
	struct dstb_volume *vol;

	guard(mutex)(&volumes_lock);
	vol = net_eq(net, &init_net) ? find(net, name) : NULL;
	return vol && maybe_get_net(vol->net) ? vol->net : get_net(net);
}

/**
 * dstb_volume_next() - the volumes of a network namespace, one after the other
 * @net:	the namespace
 * @serial:	of the one before, whether it is still there or not; 0 to begin
 *
 * Context: process, may sleep.
 * Return: the next with a reference, or NULL.
 */
struct dstb_volume *dstb_volume_next(struct net *net, u64 serial)
{
	struct dstb_volume *vol, *next = NULL;

	mutex_lock(&volumes_lock);
	list_for_each_entry(vol, &volumes, list) {
		if (vol->serial > serial && vol->added && net_eq(vol->net, net)) {
			kref_get(&vol->kref);
			next = vol;
			break;
		}
	}
	mutex_unlock(&volumes_lock);
	return next;
}

/**
 * dstb_volume_generation() - what has changed since, if a volume has come or gone
 *
 * Context: any.
 * Return: not 0.
 */
u32 dstb_volume_generation(void)
{
	return READ_ONCE(generation) ?: 1;
}

void dstb_volume_for_each(struct seq_file *m,
			  void (*show)(struct seq_file *m, struct dstb_volume *vol))
{
	struct dstb_volume *vol;

	lockdep_assert_held(&volumes_lock);
	list_for_each_entry(vol, &volumes, list)
		if (vol->added)
			show(m, vol);
}

/**
 * dstb_volume_changed() - nodes of a volume have come or gone
 *
 * Context: process, may sleep.
 */
void dstb_volume_changed(void)
{
	mutex_lock(&volumes_lock);
	WRITE_ONCE(generation, generation + 1);
	mutex_unlock(&volumes_lock);
}

static bool has_disk(const struct dstb_volume *vol, const struct gendisk *disk)
{
	struct dstb_node *node;
	bool found = false;
	u32 i;

	/* A block_device is freed after a grace period. */
	rcu_read_lock();
	for (i = 0; !found && (node = dstb_volume_node(vol, i)); i++) {
		const struct block_device *bdev = READ_ONCE(node->bdev);

		found = bdev && bdev->bd_disk == disk;
	}
	rcu_read_unlock();
	return found;
}

/**
 * dstb_volume_above() - add the volumes that have one of a chain as a local node
 * @chain:	the chain
 * @len:	its length
 * @i:		which one
 *
 * Context: process; dstb_volume_lock() held.
 * Return: its length now.
 */
u32 dstb_volume_above(u8 chain[][16], u32 len, u32 i)
{
	const struct dstb_volume *vol, *below = NULL;

	lockdep_assert_held(&volumes_lock);
	list_for_each_entry(vol, &volumes, list)
		if (vol->added && !memcmp(chain[i], &vol->uuid, sizeof(vol->uuid)))
			below = vol;
	if (!below)
		return len;
	list_for_each_entry(vol, &volumes, list)
		if (vol->added && has_disk(vol, below->disk))
			len = dstb_chain_add(chain, len, (const u8 *)&vol->uuid);
	return len;
}

/* Returns true if the name ends like the link of a partition, /dev/dst/NAME-part1. */
static bool is_partition_name(const char *name)
{
	const char *end = strrchr(name, '-');

	if (!end || !str_has_prefix(end, "-part"))
		return false;
	end += strlen("-part");
	return *end && !end[strspn(end, "0123456789")];
}

/* As find(), but waits for a volume to go whose namespace is ending. Drops the lock for that. */
static struct dstb_volume *find_lasting(struct net *net, const char *name)
{
	unsigned long end = jiffies + ENDING_WAIT;
	struct dstb_volume *vol;

	while ((vol = find(net, name)) && !check_net(vol->net) && time_before(jiffies, end)) {
		mutex_unlock(&volumes_lock);
		msleep(100);
		mutex_lock(&volumes_lock);
	}
	return vol;
}

/**
 * dstb_volume_reserve() - take the name: slow work can follow without a lock
 * @vol:	the volume
 * @extack:	gets the sentence
 *
 * Context: process, may sleep.
 * Return: 0, -EINVAL, -EEXIST, or -EUSERS.
 */
int dstb_volume_reserve(struct dstb_volume *vol, struct netlink_ext_ack *extack)
{
	struct dstb_volume *other;
	int err = 0;

	if (is_partition_name(vol->name)) {
		dstb_set_error_msg(extack,
				   "volume name '%s' ends like the name of a partition: choose another one",
				   vol->name);
		return -EINVAL;
	}
	mutex_lock(&volumes_lock);
	other = find_lasting(vol->net, vol->name);
	if (other) {
		dstb_set_error_msg(extack, "volume name '%s' is taken%s", vol->name,
				   net_eq(other->net, vol->net) ? "" :
								  " in another network namespace");
		err = -EEXIST;
	} else if (find_uuid(vol->net, &vol->uuid)) {
		dstb_set_error_msg(extack, "a volume with uuid %pUb is already running",
				   &vol->uuid);
		err = -EEXIST;
	} else if (nr_volumes == MAX_VOLUMES) {
		dstb_set_error_msg(extack, "the maximum of %u volumes is reached",
				   MAX_VOLUMES);
		err = -EUSERS;
	} else {
		vol->serial = ++last_serial;
		list_add_tail(&vol->list, &volumes);
		nr_volumes++;
	}
	mutex_unlock(&volumes_lock);
	return err;
}

/**
 * dstb_volume_take_uuid() - a volume that is being assembled learns who it is
 * @vol:	the volume
 * @uuid:	what its superblocks say
 * @extack:	gets the sentence
 *
 * Context: process, may sleep.
 * Return: 0, or -EEXIST when it is there already.
 */
int dstb_volume_take_uuid(struct dstb_volume *vol, const u8 *uuid, struct netlink_ext_ack *extack)
{
	uuid_t id;
	int err = 0;

	import_uuid(&id, uuid);
	mutex_lock(&volumes_lock);
	if (find_uuid(vol->net, &id)) {
		dstb_set_error_msg(extack, "a volume with uuid %pUb is already running", &id);
		err = -EEXIST;
	} else {
		vol->uuid = id;
	}
	mutex_unlock(&volumes_lock);
	return err;
}

/**
 * dstb_volume_show() - a volume is all there: others may find it
 * @vol:	the volume
 *
 * Context: process, may sleep.
 */
void dstb_volume_show(struct dstb_volume *vol)
{
	mutex_lock(&volumes_lock);
	spin_lock_irq(&vol->lock);
	vol->added = true;
	spin_unlock_irq(&vol->lock);
	WRITE_ONCE(generation, generation + 1);
	mutex_unlock(&volumes_lock);
}

/**
 * dstb_volume_unlist() - the reverse of dstb_volume_reserve()
 * @vol:	the volume
 *
 * Context: process, may sleep.
 */
void dstb_volume_unlist(struct dstb_volume *vol)
{
	mutex_lock(&volumes_lock);
	list_del(&vol->list);
	WRITE_ONCE(generation, generation + 1);
	nr_volumes--;
	mutex_unlock(&volumes_lock);
}
