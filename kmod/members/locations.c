// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps the superblocks' list of where the nodes are. An address belongs to a member only after
 * the disk there has been read, so only nodes that are up, and new disks, count.
 */
#include <net/ipv6.h>

#include "members/members.h"
#include "target/export.h"

/* Gets the address from which this machine connects to another one, or zeroes. */
static void find_own_address(const struct dstb_node_set *set, struct in6_addr *own)
{
	const struct dstb_session *session;
	u32 i;

	*own = (struct in6_addr) {};
	guard(rcu)();
	for (i = 0; i < set->nr_nodes && ipv6_addr_any(own); i++) {
		session = rcu_dereference(set->nodes[i]->ep->session);
		if (session)
			*own = session->own;
	}
}

static void locate(struct dstb_node *node, const struct in6_addr *own, struct dst_disk_location *at)
{
	const struct dstb_location *config = &node->ep->at;

	if (!config->path[0])
		dstb_location_from_addr(at, &config->addr, config->export);
	else if (dstb_location_export(config))
		dstb_export_locate(node->set->client.net, dstb_location_export(config), own, at);
	else
		memset(at, 0, sizeof(*at));
}

/* Gets the name of the export of node @i, if that is a local copy. Returns false after the last. */
static bool get_own_export(const struct dstb_node_set *set, u32 i, char *name)
{
	struct dstb_node *node;

	*name = 0;
	guard(rcu)();
	node = dstb_nodes_at(set, i);
	if (!node || node->config.witness)
		return false;
	guard(spinlock_irq)(&node->lock);
	if (node->ep->at.path[0] && dstb_location_export(&node->ep->at))
		strscpy(name, dstb_location_export(&node->ep->at), DSTB_EXPORT_NAME_LEN);
	return true;
}

/**
 * dstb_locations_forward_export() - find the export at which a primary takes the requests of
 *		standbys
 * @set:	the nodes of a shared volume
 * @name:	gets its name, or ""; DSTB_EXPORT_NAME_LEN bytes
 *
 * That is an export without a disk, which has the name of the volume. Or else it is that of a copy,
 * whether its disk works or not. The allow-list of any other is not meant for this data.
 *
 * Context: process, may sleep.
 * Return: true if there is one.
 */
bool dstb_locations_forward_export(const struct dstb_node_set *set, char *name)
{
	u32 i;

	strscpy(name, set->client.name, DSTB_EXPORT_NAME_LEN);
	if (dstb_export_is_diskless(set->client.net, name))
		return true;
	for (i = 0; get_own_export(set, i, name); i++)
		if (dstb_export_instance_of(set->client.net, name))
			return true;
	return false;
}

static void locate_forward_export(struct dstb_members *members, const struct in6_addr *own)
{
	const struct dstb_node_set *set = members->set;
	struct dstb_super *super = members->super;
	struct dst_disk_location at = {};
	char name[DSTB_EXPORT_NAME_LEN];

	if (super->shared && dstb_locations_forward_export(set, name))
		dstb_export_locate(set->client.net, name, own, &at);
	super->primary_at = at;
}

/* The node that the record names stays. Among the others, a disk that works goes first. */
static u32 rank_as_own(const struct dstb_members *members, const struct dstb_node *node)
{
	const struct dstb_super *super = members->super;

	if (!node->disk.here || (!node->ep->at.path[0] && !super->failover_ms))
		return 0;
	if (dstb_disk_id(super->nodes[node->index].uuid) == super->primary_node)
		return 4;
	return dstb_node_is_up(node) ? 2 + !!node->ep->at.path[0] : !!super->failover_ms;
}

/**
 * dstb_locations_note_own() - name a node of this machine in the next record
 * @members:	the membership of the volume
 *
 * It tells the standbys which nodes fail together with the primary. Any change of the table may
 * bring the first such node, or take the named one.
 *
 * Context: the volume's meta_wq, or while the volume is made.
 */
void dstb_locations_note_own(struct dstb_members *members)
{
	const struct dstb_node_set *set = members->set;
	struct dstb_super *super = members->super;
	u32 best = 0, rank, i;
	u64 id = 0;

	for (i = 0; i < set->nr_nodes; i++) {
		rank = rank_as_own(members, set->nodes[i]);
		if (rank > best)
			id = dstb_disk_id(super->nodes[i].uuid);
		best = max(best, rank);
	}
	super->primary_node = id;
}

/**
 * dstb_locations_update() - note where the nodes are that are up, for the next record
 * @members:	the membership of the volume
 *
 * Context: the volume's meta_wq, or while the volume is made. May sleep.
 */
void dstb_locations_update(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	struct dst_disk_location at, *stored;
	struct in6_addr own;
	u32 i;

	find_own_address(set, &own);
	for (i = 0; i < set->nr_nodes; i++) {
		stored = &members->super->nodes[i].location;
		at = *stored;
		if (dstb_node_is_up(set->nodes[i]))
			locate(set->nodes[i], &own, &at);
		if (memcmp(at.address, stored->address, sizeof(at.address)))
			WRITE_ONCE(set->nodes[i]->disk.machine, 0);
		*stored = at;
	}
	dstb_machines_update(set);
	locate_forward_export(members, &own);
	dstb_locations_note_own(members);
}

/*
 * Notes where a new disk is, for its first record. If this primary fails, the next one must find
 * the disk although it has no superblock yet. On the meta_wq.
 */
void dstb_locations_note_new(struct dstb_node *node)
{
	struct in6_addr own;

	find_own_address(node->set, &own);
	locate(node, &own, &dstb_members_of(node->set)->super->nodes[node->index].location);
}

/**
 * dstb_locations_set_primary() - note that this machine makes the next records
 * @members:	the membership of a volume that is being made; its recovery core is started
 * @host:	the name of this machine; valid or empty
 *
 * Context: process, may sleep.
 */
void dstb_locations_set_primary(struct dstb_members *members, const char *host)
{
	const struct dstb_node_set *set = members->set;
	struct dstb_super *super = members->super;
	u32 i = set->nr_nodes;

	strscpy_pad(super->primary_host, host);
	super->primary_node = 0;
	while (i--) {
		/*
		 * The operator has chosen a side. Forget the other side: finding it would block
		 * assemblies.
		 */
		if (set->core->forced && !dstb_endpoint_has_location(set->nodes[i]->ep))
			super->nodes[i].location = (struct dst_disk_location) {};
	}
	dstb_locations_update(members);
}
