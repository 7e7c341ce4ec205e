// SPDX-License-Identifier: GPL-2.0
/*
 * /sys/kernel/debug/dst/volumes shows the requests and commands in flight.
 * "journals" shows the journals of the reader's network namespace, and where their shards are.
 * "meters" shows whether requests are being counted. The fault points are in lib/fault.c.
 */
#include <linux/debugfs.h>
#include <linux/nsproxy.h>
#include <linux/seq_file.h>
#include <net/net_namespace.h>

#include "control/debugfs.h"
#include "parity/parity.h"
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
		   READ_ONCE(queue->pace.classes[DSTB_CLASS_READ].limit),
		   READ_ONCE(queue->pace.classes[DSTB_CLASS_WRITE].limit));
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
