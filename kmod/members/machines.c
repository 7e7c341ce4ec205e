// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out which nodes are on one machine: their targets say so, or they have the same address.
 * A node that is away stays with the nodes that it was with.
 *
 * Each machine has a small number in the record. It keeps that, because policies sort by it.
 */
#include "members/members.h"
#include "net/location.h"

/* Returns true if the node is a disk or an export of this machine, with or without a socket. */
static bool is_here(const struct dstb_node *node)
{
	struct net *net = node->set->client.net;

	return node->ep->at.path[0] || dstb_addr_is_own(net, &node->ep->at.addr) ||
	       READ_ONCE(node->ep->disk.target.machine_id) == dstb_machine_id(net);
}

static bool is_open(const struct dstb_node *node)
{
	return dstb_node_is_up(node) || !node->disk.machine;
}

static bool are_together(const struct dstb_node *a, const struct dstb_node *b)
{
	bool open = is_open(a) && is_open(b);

	/* The address of a node that was missing at the assembly may be a guess. */
	if (!open && a->disk.machine && b->disk.machine)
		return a->disk.machine == b->disk.machine;
	if (a->disk.here || b->disk.here)
		return a->disk.here && b->disk.here;
	return dstb_addr_same_host(&a->ep->at.addr, &b->ep->at.addr) ||
	       (open && a->ep->disk.target.machine_id &&
		a->ep->disk.target.machine_id == b->ep->disk.target.machine_id);
}

/* Gives each node in @first the index of the first node of its machine. */
static void find_groups(const struct dstb_node_set *set, u8 *first)
{
	u32 low, high, i, k, n;

	for (i = 0; i < set->nr_nodes; i++) {
		WRITE_ONCE(set->nodes[i]->disk.here, is_here(set->nodes[i]));
		first[i] = i;
		for (k = 0; k < i; k++) {
			if (first[k] == first[i] || !are_together(set->nodes[i], set->nodes[k]))
				continue;
			low = min(first[k], first[i]);
			high = max(first[k], first[i]);
			for (n = high; n <= i; n++)
				first[n] = first[n] == high ? low : first[n];
		}
	}
}

/**
 * dstb_machines_update() - number the machines of all nodes, for policies and for the next record
 * @set:	the nodes of a volume. One with machine 0 is new or was relocated, and is open
 *
 * Context: the volume's meta_wq, or while the volume is made.
 */
void dstb_machines_update(struct dstb_node_set *set)
{
	DECLARE_BITMAP(taken, DSTB_MAX_NODES + 1) = { 1 };
	u16 numbers[DSTB_MAX_NODES] = {};
	u8 first[DSTB_MAX_NODES];
	u32 i;

	find_groups(set, first);
	for (i = 0; i < set->nr_nodes; i++)
		if (!numbers[first[i]] && !__test_and_set_bit(set->nodes[i]->disk.machine, taken))
			numbers[first[i]] = set->nodes[i]->disk.machine;
	guard(spinlock_irq)(&set->lock);
	set->core->home = 0;
	for (i = 0; i < set->nr_nodes; i++) {
		if (!numbers[first[i]])
			numbers[first[i]] = find_first_zero_bit(taken, DSTB_MAX_NODES + 1);
		__set_bit(numbers[first[i]], taken);
		set->core->record.entries[i].machine = numbers[first[i]];
		WRITE_ONCE(set->nodes[i]->disk.machine, numbers[first[i]]);
		if (set->nodes[i]->disk.here)
			set->core->home = numbers[first[i]];
	}
}

/* Finds the machine of an open node that is about to be added. Needs the control_lock. */
void dstb_machines_add(struct dstb_node *node)
{
	DECLARE_BITMAP(taken, DSTB_MAX_NODES + 1) = { 1 };
	const struct dstb_node_set *set = node->set;
	u32 i;

	node->disk.here = is_here(node);
	for (i = 0; i < set->nr_nodes && !node->disk.machine; i++) {
		if (are_together(node, set->nodes[i]))
			node->disk.machine = set->nodes[i]->disk.machine;
		__set_bit(set->nodes[i]->disk.machine, taken);
	}
	node->disk.machine = node->disk.machine ?: find_first_zero_bit(taken, DSTB_MAX_NODES + 1);
}
