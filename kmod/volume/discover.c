// SPDX-License-Identifier: GPL-2.0
/*
 * Completes a list of nodes from the locations in their superblocks.
 *
 * A location counts only if the nodes that name it are trusted. Otherwise a hostile witness could
 * name its own host as a copy.
 */
#include "target/export.h"
#include "volume/volume.h"

static bool is_agreed(const struct dstb_volume_config *cfg, const struct dstb_super *const *supers,
		      u32 nr, u64 id, const struct dst_disk_location *at)
{
	u32 votes = 0, i, k;

	for (k = 0; k < nr; k++) {
		if (!supers[k])
			continue;
		i = dstb_record_find(&supers[k]->label.record, id);
		if (i < supers[k]->label.record.nr &&
		    !memcmp(&supers[k]->nodes[i].location, at, sizeof(*at)))
			votes += dstb_trust_of(cfg, nr, k);
	}
	return votes >= DSTB_TRUSTED;
}

static bool is_found(const struct dstb_super *const *supers, u32 nr, u64 id)
{
	while (nr--)
		if (supers[nr] && supers[nr]->label.id == id)
			return true;
	return false;
}

/* Returns the node of @cfg that leads to @at, or NULL. */
static struct dstb_node_config *find_at(struct net *net, const struct dstb_volume_config *cfg,
					const struct dst_disk_location *at)
{
	struct dstb_node_config *node;

	for (node = cfg->nodes; node < cfg->nodes + cfg->nr_nodes; node++) {
		if (!dstb_location_export(&node->at) ||
		    strcmp(dstb_location_export(&node->at), at->export))
			continue;
		if (node->at.path[0] ? dstb_export_is_at(net, at) :
				       dstb_location_is_at(at, &node->at.addr, node->at.export))
			return node;
	}
	return NULL;
}

/**
 * dstb_discover_addr() - make the address of a location
 * @net:	the network namespace
 * @cfg:	has the key. Otherwise that of its first address or export with a key is used
 * @at:		a valid location, not all zero
 * @addr:	gets the address
 *
 * Context: process, may sleep.
 */
void dstb_discover_addr(struct net *net, const struct dstb_volume_config *cfg,
			const struct dst_disk_location *at, struct dstb_addr *addr)
{
	const struct dstb_node_config *node;
	char key[DST_WIRE_KEY_NAME];

	strscpy(key, cfg->key);
	for (node = cfg->nodes; node < cfg->nodes + cfg->nr_nodes && !*key; node++) {
		if (!node->at.path[0])
			strscpy(key, node->at.addr.key);
		else if (dstb_location_export(&node->at))
			dstb_export_key(net, dstb_location_export(&node->at), key);
	}
	dstb_location_to_addr(at, key, addr);
}

/*
 * Returns true if the location @at, with the address @addr, can be used without a socket. A forged
 * superblock must not get past the key of another export that way. May sleep.
 */
bool dstb_discover_is_own(struct net *net, const struct dst_disk_location *at,
			  const struct dstb_addr *addr)
{
	char key[DST_WIRE_KEY_NAME] = "";

	dstb_export_key(net, at->export, key);
	return dstb_export_is_at(net, at) && (!*key || !strcmp(key, addr->key));
}

static void add(struct net *net, struct dstb_volume_config *cfg, u64 id,
		const struct dst_disk_location *at)
{
	struct dstb_node_config *node = &cfg->nodes[cfg->nr_nodes++];

	memset(node, 0, sizeof(*node));
	node->id = id;
	node->learned = true;
	dstb_discover_addr(net, cfg, at, &node->at.addr);
	if (dstb_discover_is_own(net, at, &node->at.addr)) {
		memset(&node->at.addr, 0, sizeof(node->at.addr));
		scnprintf(node->at.path, sizeof(node->at.path), DSTB_PATH_EXPORT "%s", at->export);
	} else {
		strscpy(node->at.export, at->export);
	}
}

/*
 * A trusted disk may have missed changes of the members. The copies that it names are trusted, too,
 * and know the rest. The location counts, because any node can claim the id of a copy.
 */
static void trust_copies(struct net *net, struct dstb_volume_config *cfg,
			 const struct dstb_super *const *supers, const struct dstb_super *super)
{
	const struct dstb_record *record = &super->label.record;
	struct dstb_node_config *node;
	const struct dstb_super *there;
	u32 i;

	for (i = 0; i < record->nr && !dstb_record_is_witness(record, i); i++) {
		node = super->nodes[i].location.transport ?
		       find_at(net, cfg, &super->nodes[i].location) : NULL;
		there = node ? supers[node - cfg->nodes] : NULL;
		if (there && there->label.id == record->entries[i].id)
			node->settings.trusted = true;
	}
}

/**
 * dstb_identify_nodes() - give each known node the id of the member that is there, or is expected
 *		there, and note which ones are trusted
 * @net:	as for dstb_discover()
 * @cfg:	the known nodes
 * @supers:	as for dstb_discover()
 * @latest:	as for dstb_discover()
 *
 * Context: process, may sleep.
 */
void dstb_identify_nodes(struct net *net, struct dstb_volume_config *cfg,
			 const struct dstb_super *const *supers, const struct dstb_super *latest)
{
	struct dstb_node_config *node;
	u32 i;

	for (i = 0; i < latest->label.record.nr; i++) {
		const struct dst_disk_location *at = &latest->nodes[i].location;
		u64 id = latest->label.record.entries[i].id;

		node = at->transport ? find_at(net, cfg, at) : NULL;
		if (node && !is_found(supers, cfg->nr_nodes, id))
			node->id = id;
	}
	for (i = 0; i < cfg->nr_nodes; i++) {
		if (!supers[i])
			continue;
		node = &cfg->nodes[i];
		node->id = supers[i]->label.id;
		if (node->at.path[0] || node->settings.trusted)
			trust_copies(net, cfg, supers, supers[i]);
	}
}

/**
 * dstb_discover() - add the members that were not found, at the locations that superblocks name
 * @net:	the network namespace; its own exports are used without a socket
 * @cfg:	the known nodes, after dstb_identify_nodes()
 * @supers:	for each known node, its superblock of this volume, or NULL
 * @latest:	the one with the latest record
 *
 * Context: process, may sleep.
 * Return: true if @cfg has more nodes now.
 */
bool dstb_discover(struct net *net, struct dstb_volume_config *cfg,
		   const struct dstb_super *const *supers, const struct dstb_super *latest)
{
	u32 known = cfg->nr_nodes, i;

	for (i = 0; i < latest->label.record.nr; i++) {
		const struct dst_disk_location *at = &latest->nodes[i].location;
		u64 id = latest->label.record.entries[i].id;

		if (at->transport && !is_found(supers, known, id) && !find_at(net, cfg, at) &&
		    cfg->nr_nodes < DSTB_MAX_NODES && is_agreed(cfg, supers, known, id, at))
			add(net, cfg, id, at);
	}
	return cfg->nr_nodes > known;
}
