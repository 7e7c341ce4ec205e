// SPDX-License-Identifier: GPL-2.0
/*
 * /sys/kernel/debug/dst/volumes shows the requests and commands in flight, and the lost sectors.
 * "journals" shows the journals of the reader's network namespace, and where their shards are.
 * "meters" shows whether requests are being counted. The fault points are in lib/fault.c.
 */
#include <linux/debugfs.h>
#include <linux/nsproxy.h>
#include <linux/seq_file.h>
#include <net/net_namespace.h>

#include "control/debugfs.h"
#include "parity/parity.h"
#include "regions/erasures.h"
#include "volume/volume.h"

static struct dentry *root;

static void show_queue(struct seq_file *m, struct dstb_queue *queue)
{
	u32 cmds = bitmap_weight(queue->tags, queue->session->limits.depth);

	seq_printf(m, "    queue %u: commands %u window %d waiting %d broken %lu silent %u ms\n",
		   queue->index, cmds, atomic_read(&queue->window), !list_empty(&queue->waiting),
		   queue->conn.broken, jiffies_to_msecs(jiffies - READ_ONCE(queue->conn.rx_stamp)));
	seq_printf(m, "      round trip %llu ns, paced %u, limit of reads %u, of writes %u\n",
		   READ_ONCE(queue->session->rtt_ns), READ_ONCE(queue->pace.nr),
		   READ_ONCE(queue->pace.lanes[DSTB_LANE_READ].limit),
		   READ_ONCE(queue->pace.lanes[DSTB_LANE_WRITE].limit));
}

static void show_block(struct seq_file *m, const struct dstb_geometry *geo, u64 first,
		       const char *what)
{
	if (first < geo->capacity)
		seq_printf(m, "  %s: sectors %llu to %llu\n", what, first,
			   min(first + DST_DISK_STRIPE, geo->capacity) - 1);
}

/* As show_listed(), with parity. Any block of a disputed stripe may be the wrong one. */
static void show_blocks(struct seq_file *m, struct dstb_write_intent *wi, u64 base,
			const char *what)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u64 first, at = base;
	u32 i;

	while (!base && dstb_erasures_next(wi, &at, &first))
		show_block(m, geo, first, what);
	for (; base && READ_ONCE(wi->lost.nr) && dstb_lost_next(&wi->lost, &at);
	     at += DST_DISK_STRIPE)
		for (i = 0; i < geo->data; i++)
			show_block(m, geo, dstb_sector_in(geo, at - base, i), what);
}

/* Lists the lost sectors, or with a @base of DST_DISK_DISPUTED the disputed ones. */
static void show_listed(struct seq_file *m, struct dstb_write_intent *wi, u64 base,
			const char *what)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	u64 first, nr, at = base;

	if (dstb_has_parity(geo)) {
		show_blocks(m, wi, base, what);
		return;
	}
	while (READ_ONCE(wi->lost.nr) && dstb_lost_next(&wi->lost, &at)) {
		first = dstb_sector_of(geo, at - base);
		/* In a stripe, the next chunk of an extent is elsewhere in the volume. */
		for (nr = 1, at++; dstb_sector_of(geo, at - base) == first + nr; nr++, at++)
			if (!dstb_lost_has(&wi->lost, at, 1))
				break;
		seq_printf(m, "  %s: sectors %llu to %llu\n", what, first, first + nr - 1);
	}
}

/* Lists the regions whose resync waits for a repair. */
static void show_waiting(struct seq_file *m, struct dstb_volume *vol)
{
	const struct dstb_geometry *geo = &vol->set.map.geo;
	u64 size = BIT_ULL(vol->wi.shift), run, first, at;
	u32 nr;

	for (nr = 0; READ_ONCE(vol->set.map.nr_unlisted); nr++) {
		guard(spinlock_irq)(&vol->set.lock);
		if (!vol->set.started || nr >= dstb_extent_region(&vol->wi, geo->nr_extents))
			return;
		if (!dstb_sync_would_erase(vol->members.sync, nr))
			continue;
		run = geo->columns > 1 ? min_t(u64, geo->chunk, size) : size;
		for (at = nr * size; at < (nr + 1) * size; at += run) {
			first = dstb_sector_of(geo, at);
			seq_printf(m, "  waits: sectors %llu to %llu\n", first, first + run - 1);
		}
	}
}

/* Lists the extents that were copied in doubt. The log has only the first of their sectors. */
static void show_suspect(struct seq_file *m, struct dstb_node_set *set)
{
	const struct dstb_geometry *geo = &set->map.geo;
	u32 extent;
	u64 last;

	for (extent = 0; READ_ONCE(set->map.nr_copied); extent++) {
		guard(spinlock_irq)(&set->lock);
		if (!set->started || extent >= geo->nr_extents)
			return;
		if (!(dstb_map_flags(&set->map, extent) & DST_DISK_EXTENT_COPIED))
			continue;
		last = dstb_extent_sectors(geo, extent + 1) - 1;
		last = dstb_has_parity(geo) ? dstb_sector_in(geo, last, geo->data - 1) :
					      dstb_sector_of(geo, last);
		seq_printf(m, "  suspect: sectors %llu to %llu\n",
			   dstb_sector_of(geo, dstb_extent_sectors(geo, extent)),
			   min(last, geo->capacity - 1));
	}
}

static void show_volume(struct seq_file *m, struct dstb_volume *vol)
{
	struct dstb_session *session;
	struct dstb_node *node;
	u32 i, j;

	seq_printf(m, "%s: %s open %u held %u\n", vol->set.client.name,
		   dstb_volume_state_name(READ_ONCE(vol->state)), READ_ONCE(vol->device.openers),
		   READ_ONCE(vol->path.nr_held));
	rcu_read_lock();
	for (i = 0; (node = dstb_nodes_at(&vol->set, i)); i++) {
		seq_printf(m, "  node %u: %s in flight %d\n", node->number,
			   dstb_node_state_name(READ_ONCE(node->state)),
			   dstb_counts_in_flight(node->ep->stats.counts));
		session = rcu_dereference(node->ep->session);
		for (j = 0; session && j < session->nr_queues; j++)
			show_queue(m, session->queues[j]);
	}
	rcu_read_unlock();
	show_listed(m, &vol->wi, 0, "lost");
	show_listed(m, &vol->wi, DST_DISK_DISPUTED, "differ");
	if (!percpu_ref_tryget_live(&vol->users))
		return;
	show_waiting(m, vol);
	show_suspect(m, &vol->set);
	percpu_ref_put(&vol->users);
}

static int volumes_show(struct seq_file *m, void *unused)
{
	dstb_volume_for_each(m, show_volume);
	return 0;
}
DEFINE_SHOW_ATTRIBUTE(volumes);

static void show_journal(struct seq_file *m, struct dstb_volume *vol)
{
	static const char * const phases[] = {
		[DSTB_JOURNAL_SCANNING] = "scanning", [DSTB_JOURNAL_REPLAYING] = "replaying",
		[DSTB_JOURNAL_REPLAYED] = "replayed", [DSTB_JOURNAL_OPENING] = "opening",
		[DSTB_JOURNAL_OPEN] = "open",
	};
	struct dstb_node_set *set = &vol->set;
	struct dstb_extent entry;
	u32 extent, i;

	if (!net_eq(set->client.net, current->nsproxy->net_ns) ||
	    !percpu_ref_tryget_live(&vol->users))
		return;
	spin_lock_irq(&set->lock);
	if (vol->path.parity)
		seq_printf(m, "%s: %s\n", set->client.name,
			   phases[READ_ONCE(vol->path.parity->journal.phase)]);
	for (extent = 0; extent < dstb_journal_extents(&set->map.geo); extent++) {
		dstb_map_get(&set->map, extent, &entry);
		for (i = 0; i < entry.nr; i++)
			seq_printf(m, "  extent %u shard %u node %u slot %u\n", extent,
				   entry.shards[i],
				   set->nodes[dstb_slot_node(entry.slots[i])]->number,
				   dstb_slot_index(entry.slots[i]));
	}
	spin_unlock_irq(&set->lock);
	percpu_ref_put(&vol->users);
}

static int journals_show(struct seq_file *m, void *unused)
{
	dstb_volume_for_each(m, show_journal);
	return 0;
}
DEFINE_SHOW_ATTRIBUTE(journals);

static int meters_show(struct seq_file *m, void *unused)
{
	seq_puts(m, static_key_enabled(&dstb_metering) ? "on\n" : "off\n");
	return 0;
}
DEFINE_SHOW_ATTRIBUTE(meters);

/**
 * dstb_debugfs_init() - create /sys/kernel/debug/dst
 *
 * Context: process, may sleep.
 */
void dstb_debugfs_init(void)
{
	root = debugfs_create_dir("dst", NULL);
	debugfs_create_file("volumes", 0400, root, NULL, &volumes_fops);
	debugfs_create_file("journals", 0400, root, NULL, &journals_fops);
	debugfs_create_file("meters", 0400, root, NULL, &meters_fops);
	dstb_fault_module_init(root);
}

/**
 * dstb_debugfs_exit() - remove /sys/kernel/debug/dst
 *
 * Context: process, may sleep.
 */
void dstb_debugfs_exit(void)
{
	debugfs_remove(root);
}
