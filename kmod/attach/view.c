// SPDX-License-Identifier: GPL-2.0
/*
 * What a standby knows about its volume: the latest superblock, and where the nodes are. Nodes
 * come and go while it stands by, so it learns from the superblocks that its poller reads.
 */
#include <linux/slab.h>

#include "attach/attach.h"

#define FIRST_LOOK	msecs_to_jiffies(3 * DST_WIRE_HANDSHAKE_MS)

/* Returns the superblock of node @i, if that belongs to the volume. Needs the poller's lock. */
const struct dstb_super *dstb_view_super(const struct dstb_attachment *att, u32 i)
{
	const struct dstb_super *super = att->poller->nodes[i].super;

	if (!super)
		return NULL;
	if (uuid_is_null(&att->cfg->uuid))
		return strcmp(super->name, att->client.name) ? NULL : super;
	return memcmp(super->volume, &att->cfg->uuid, UUID_SIZE) ? NULL : super;
}

/*
 * One hostile node must not change what a standby knows. So trusted nodes must have reached
 * generation @gen.
 */
static bool is_confirmed(const struct dstb_volume_config *cfg,
			 const struct dstb_super *const *supers, struct dstb_gen gen)
{
	u32 credit = 0, i;

	for (i = 0; i < cfg->nr_nodes; i++)
		if (supers[i] && !dstb_gen_before(supers[i]->label.record.gen, gen))
			credit += dstb_trust_of(cfg, cfg->nr_nodes, i);
	return credit >= DSTB_TRUSTED;
}

static bool has_writer(const struct dstb_attachment *att, u32 i)
{
	s64 silence = dstb_poller_silence(att->poller, i);

	return silence != DSTB_NO_ANSWER && silence < DSTB_QUIET_MS;
}

/* A disk that a fork has left behind may have the latest record. The side that runs counts. */
static bool is_left_behind(const struct dstb_attachment *att,
			   const struct dstb_super *const *supers, u32 i)
{
	u32 credit = 0, k;

	for (k = 0; k < att->cfg->nr_nodes; k++)
		if (supers[k] &&
		    dstb_record_yields_to(&supers[i]->label.record, &supers[k]->label.record) &&
		    has_writer(att, k))
			credit += dstb_trust_of(att->cfg, att->cfg->nr_nodes, k);
	return credit >= DSTB_TRUSTED && !has_writer(att, i);
}

/*
 * What a standby knows may never have been committed. But it goes back to an older record only if
 * at least half of the nodes answer.
 */
static const struct dstb_super *find_latest(const struct dstb_attachment *att,
					    const struct dstb_super *const *supers)
{
	const struct dstb_super *latest = NULL;
	u32 answers = 0, i;
	struct dstb_gen gen;

	for (i = 0; i < att->cfg->nr_nodes; i++) {
		if (!supers[i])
			continue;
		answers++;
		gen = supers[i]->label.record.gen;
		if (is_confirmed(att->cfg, supers, gen) && !is_left_behind(att, supers, i) &&
		    (!latest || dstb_gen_before(latest->label.record.gen, gen)))
			latest = supers[i];
	}
	if (!latest || (2 * answers < att->cfg->nr_nodes &&
			dstb_gen_before(latest->label.record.gen, att->super->label.record.gen)))
		return att->super;
	return latest;
}

/* Returns true if no member is at known node @i any more, or all have other locations. */
static bool is_obsolete(const struct dstb_attachment *att, const struct dstb_super *const *supers,
			u32 i)
{
	const struct dstb_record *record = &att->super->label.record;
	const struct dstb_volume_config *cfg = att->cfg;
	u64 id = cfg->nodes[i].id;
	u32 others = 0, k;

	if (supers[i] && !dstb_gen_before(supers[i]->label.record.gen, record->gen))
		return false;
	for (k = 0; k < att->poller->nr; k++) {
		if (k != i && id && !supers[i] && supers[k] && supers[k]->label.id == id)
			return true;
		others += k != i && dstb_record_find(record, cfg->nodes[k].id) < record->nr;
	}
	return dstb_record_find(record, id) == record->nr && others >= record->nr;
}

/* The operator may have given an export of this machine by its address. Returns true then. */
static bool make_local(struct dstb_attachment *att, const struct dstb_super *latest)
{
	struct dstb_node_config *node = att->cfg->nodes;
	const struct dst_disk_location *at;
	u32 i;

	for (; node < att->cfg->nodes + att->cfg->nr_nodes; node++) {
		i = dstb_record_find(&latest->label.record, node->id);
		if (node->at.path[0] || i == latest->label.record.nr)
			continue;
		at = &latest->nodes[i].location;
		if (dstb_location_is_at(at, &node->at.addr, node->at.export) &&
		    dstb_discover_is_own(att->client.net, at, &node->at.addr)) {
			scnprintf(node->at.path, sizeof(node->at.path), DSTB_PATH_EXPORT "%s",
				  at->export);
			return true;
		}
	}
	return false;
}

/* Returns true if the known nodes have changed. Needs both locks. */
static bool learn_nodes(struct dstb_attachment *att, const struct dstb_super *const *supers)
{
	struct dstb_volume_config *cfg = att->cfg;
	const struct dstb_super *latest;
	u32 i;

	latest = find_latest(att, supers);
	if (memcmp(&latest->label.record.gen, &att->super->label.record.gen,
		   sizeof(struct dstb_gen)))
		*att->super = *latest;
	dstb_identify_nodes(att->client.net, cfg, supers, latest);
	if (dstb_discover(att->client.net, cfg, supers, latest) || make_local(att, latest))
		return true;
	for (i = 0; latest != att->super && i < cfg->nr_nodes; i++) {
		if (!is_obsolete(att, supers, i))
			continue;
		memmove(&cfg->nodes[i], &cfg->nodes[i + 1],
			(--cfg->nr_nodes - i) * sizeof(*cfg->nodes));
		return true;
	}
	return false;
}

static const struct dstb_super **list_supers(const struct dstb_attachment *att)
{
	const struct dstb_super **supers = kcalloc(att->poller->nr, sizeof(*supers), GFP_KERNEL);
	u32 i;

	for (i = 0; supers && i < att->poller->nr; i++)
		supers[i] = dstb_view_super(att, i);
	return supers;
}

/* Stops the poller, if there is one. Sleeps. */
void dstb_view_close(struct dstb_attachment *att)
{
	struct dstb_poller *poller = att->poller;

	mutex_lock(&att->lock);
	att->poller = NULL;
	mutex_unlock(&att->lock);
	dstb_poller_stop(poller);
}

static bool open_poller(struct dstb_attachment *att)
{
	struct dstb_poller *poller = dstb_poller_start(&att->client, att->cfg, &att->news);

	guard(mutex)(&att->lock);
	att->poller = poller;
	return poller;
}

/* Reads the superblocks. Returns true if the attachment has a poller for its known nodes. */
bool dstb_view_update(struct dstb_attachment *att)
{
	struct dstb_poller *old = att->poller;
	const struct dstb_super **supers;
	bool changed;

	if (!old)
		return open_poller(att);
	mutex_lock(&att->lock);
	mutex_lock(&old->lock);
	supers = list_supers(att);
	changed = supers && learn_nodes(att, supers);
	mutex_unlock(&old->lock);
	if (changed)
		att->poller = NULL;
	mutex_unlock(&att->lock);
	kfree(supers);
	if (!changed)
		return true;
	dstb_poller_stop(old);
	return open_poller(att);
}

/* A clone has the disk and the configuration of its original, but another address. */
static int check_not_clone(struct dstb_attachment *att, const struct dstb_super *super, u32 i,
			   struct dstb_errmsg *errmsg)
{
	const struct dst_disk_location *at = &super->nodes[super->index].location;

	if (!att->cfg->unattended || !att->cfg->nodes[i].at.path[0] || !at->transport ||
	    dstb_export_is_at(att->client.net, at))
		return 0;
	return dstb_error(errmsg, -EREMCHG,
			  "the volume has node %u at another address than %s. This machine may be a clone",
			  dstb_super_number(super), att->cfg->nodes[i].at.path);
}

/* Returns -EAGAIN while the nodes that have answered do not tell. Needs the poller's lock. */
static int identify(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	const struct dstb_super *super, *found = NULL;
	enum dst_advice advice = DST_ADVICE_NONE;
	bool waits = false, newer = false;
	const char *why = "";
	u32 i;

	for (i = 0; i < att->poller->nr; i++) {
		const struct dstb_watched *w = &att->poller->nodes[i];

		if (!w->super && !w->why[0] && att->cfg->nodes[i].at.path[0])
			return -EAGAIN;
		waits |= !w->super && !w->why[0];
		super = dstb_view_super(att, i);
		if (super && check_not_clone(att, super, i, errmsg))
			return -EREMCHG;
		if (!super && !newer) {
			why = w->super ? "a node belongs to another volume" : w->why;
			advice = READ_ONCE(w->advice);
		}
		newer |= READ_ONCE(w->newer);
		if (!super)
			continue;
		if (!found || dstb_gen_before(found->label.record.gen, super->label.record.gen))
			found = super;
	}
	if (waits && (!found || !found->failover_ms))
		return -EAGAIN;
	if (!found)
		return dstb_advise(errmsg, newer ? -ENOEXEC : -ENODEV,
				   newer ? DST_ADVICE_NEWER : advice, "no node is available; %s",
				   why);
	if (!found->failover_ms)
		return dstb_advise(errmsg, -EINVAL, DST_ADVICE_NO_FAILOVER_THERE,
				   "the volume has no failover");
	*att->super = *found;
	import_uuid(&att->cfg->uuid, found->volume);
	att->client.uuid = att->cfg->uuid;
	return 0;
}

/* Reads the first superblock of a new standby. Sleeps until a node has answered, or none can. */
int dstb_view_first(struct dstb_attachment *att, struct dstb_errmsg *errmsg)
{
	unsigned long end = jiffies + FIRST_LOOK;
	int err;

	if (!open_poller(att))
		return -ENOMEM;
	do {
		if (wait_for_completion_killable_timeout(&att->news, dstb_time_left(end)) < 0)
			return -EINTR;
		mutex_lock(&att->poller->lock);
		err = identify(att, errmsg);
		mutex_unlock(&att->poller->lock);
	} while (err == -EAGAIN && time_before(jiffies, end));
	return err == -EAGAIN ? dstb_error(errmsg, -ENODEV, "no node is available") : err;
}
