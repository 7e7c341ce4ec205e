// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps the superblocks' list of where the nodes are. An address belongs to a member only after
 * the superblock there has been read, so only nodes that are up count.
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
		session = rcu_dereference(set->nodes[i]->session);
		if (session)
			*own = session->own;
	}
}

static void locate(struct dstb_node *node, const struct in6_addr *own, struct dst_disk_location *at)
{
	const struct dstb_node_config *config = &node->config;

	if (!config->path[0])
		dstb_location_from_addr(at, &config->addr, config->export);
	else if (dstb_node_export(config))
		dstb_export_locate(node->set->client.net, dstb_node_export(config), own, at);
	else
		memset(at, 0, sizeof(*at));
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
		if (READ_ONCE(set->nodes[i]->up))
			locate(set->nodes[i], &own, &at);
		members->amended |= !!memcmp(&at, stored, sizeof(at));
		*stored = at;
	}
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
		if (set->nodes[i]->up && set->nodes[i]->config.path[0])
			super->primary_node = dstb_disk_id(super->nodes[i].uuid);
		/* The operator has chosen a side. Finding the other would block assemblies. */
		if (set->core->forced && !dstb_node_has_location(set->nodes[i]))
			super->nodes[i].location = (struct dst_disk_location) {};
	}
	dstb_locations_update(members);
}
