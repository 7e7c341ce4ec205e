// SPDX-License-Identifier: GPL-2.0
/*
 * Refuses an assembly that has won its election, but is not what the operator means: the volume has
 * gone on elsewhere, or the disks are snapshots.
 */
#include "volume/assembly.h"

/* Returns true if a disk was rolled back, or is the clone of a disk that has been used since. */
static bool was_rolled_back(const struct assembly *as, const struct dstb_candidate *c)
{
	const struct dstb_record *record = &as->best->super->label.record;

	return as->election.found[c->index] == DSTB_FOUND_INVALID &&
	       c->super->label.bitmap_seq != DSTB_NO_BITMAP_SEQ &&
	       !(record->entries[c->index].flags & DST_DISK_NODE_INVALID);
}

/*
 * Refuses if all given disks are snapshots. The operator wants their data, but the current nodes,
 * which their superblocks name, would overwrite it.
 */
static int check_not_snapshots(const struct assembly *as, const struct dstb_volume_config *cfg,
			       struct dstb_errmsg *errmsg)
{
	const struct dstb_candidate *c, *named = NULL;

	if (cfg->unattended || cfg->holder)
		return 0;
	for (c = as->all; c < as->all + as->nr; c++) {
		if (cfg->nodes[c - as->all].learned || !c->node || !c->valid ||
		    c->node->config.witness)
			continue;
		if (!was_rolled_back(as, c))
			return 0;
		named = c;
	}
	if (!named)
		return 0;
	return dstb_advise(errmsg, -EUCLEAN, DST_ADVICE_OLD_COPY,
			   "the given disk is an old copy of node %u, such as a snapshot, and the other nodes would overwrite it",
			   named->node->number);
}

/* Returns true if a disk of this machine shows that the volume has gone on without it. */
static bool was_superseded(const struct assembly *as, const struct dstb_candidate *c)
{
	const struct dstb_record *record = &as->best->super->label.record;
	const struct dstb_label *label = &c->super->label;

	return (label->promised < record->gen.term &&
		is_other_writer(label->promised, record->gen.term)) || was_rolled_back(as, c);
}

static bool was_last_primary(const struct assembly *as, const char *host)
{
	const struct dstb_super *super = as->best->super;
	u32 own = dstb_record_find(&super->label.record, super->primary_node);
	const struct dstb_candidate *c, *home = NULL;
	bool remote = false;

	for (c = as->all; c < as->all + as->nr; c++) {
		remote |= c->node && !c->ep->at.path[0];
		if (c->node && c->index == own)
			home = c;
	}
	if (!remote)
		return true;
	if (home && !home->ep->at.path[0])
		return false;
	return home && home->valid ? !was_superseded(as, home) : !strcmp(super->primary_host, host);
}

/* A former primary or a clone also has a saved configuration. It must not start unattended. */
static int check_last_primary(const struct assembly *as, const struct dstb_volume_config *cfg,
			      struct dstb_errmsg *errmsg)
{
	const char *host = as->best->super->primary_host;

	if (!cfg->unattended || was_last_primary(as, cfg->host))
		return 0;
	return dstb_error(errmsg, -EREMCHG,
			  "another machine%s%s%s has used the volume since this one, or this machine is a clone or was rolled back",
			  *host ? " (" : "", host, *host ? ")" : "");
}

/*
 * An unattended assembly may force the quorum only with at least half of the nodes. Fewer could be
 * outvoted later.
 */
static int check_half(const struct assembly *as, const struct dstb_volume_config *cfg,
		      struct dstb_errmsg *errmsg)
{
	u32 nr = as->best->super->label.record.nr;

	if (!cfg->unattended || !cfg->risk || 2 * as->election.votes >= nr)
		return 0;
	return dstb_error(errmsg, -EAGAIN, "only %u of %u nodes can be written", as->election.votes,
			  nr);
}

/*
 * Makes the checks that need the bitmap sequence numbers. Call this when no other writer is left.
 * Returns 0 or an errno.
 */
int dstb_check_succession(const struct assembly *as, const struct dstb_volume_config *cfg,
			  struct dstb_errmsg *errmsg)
{
	return check_half(as, cfg, errmsg) ?: check_last_primary(as, cfg, errmsg) ?:
	       check_not_snapshots(as, cfg, errmsg);
}

/*
 * Checks for nodes of another timeline. If there are any, only the operator may start the volume.
 * Nobody may while a later timeline still has a writer.
 */
int dstb_check_timelines(const struct assembly *as, const struct dstb_volume_config *cfg,
			 struct dstb_errmsg *errmsg)
{
	const struct dstb_record *record = &as->best->super->label.record;
	struct dstb_seen_fork later = dstb_find_later_fork(record, as->labels, as->nr);
	const struct dstb_candidate *c;
	u32 i;

	for (i = 0, c = as->all; i < as->nr; i++, c++) {
		if (!c->node || dstb_find_foreign(record, &as->labels[i], 1))
			continue;
		if (c->ep->disk.target.has_rival && !as->election.forced &&
		    dstb_record_yields_to(record, &as->labels[i]->record))
			return dstb_error(errmsg, -ENOTUNIQ,
					  "split brain: another machine has started the volume from node %u without a quorum, and still runs it. Give the other nodes to that machine, or stop it there first",
					  c->node->number);
		if (cfg->unattended || cfg->opts.open_mode == DSTB_OPEN_IF_SILENT)
			return dstb_advise(errmsg, -ENOTUNIQ, DST_ADVICE_SPLIT_NODE,
					   "split brain: node %u was written independently of the others",
					   c->node->number);
	}
	if (!later.timeline || cfg->risk)
		return 0;
	i = dstb_record_find(record, later.member);
	return dstb_advise(errmsg, -ENOTUNIQ, DST_ADVICE_FORCED_NODE,
			   "split brain: node %u was started without a quorum, and may have newer data",
			   i < record->nr ? as->best->super->nodes[i].number : i);
}

/* After a refused assembly, tells the disks of each timeline about the later ones. Sleeps. */
void dstb_store_later_forks(const struct assembly *as)
{
	const struct dstb_needs needs = { .size = DSTB_MIN_SECTORS };
	struct dstb_errmsg errmsg = {};
	struct dstb_seen_fork fork;
	struct dstb_endpoint *ep;
	u32 i;

	for (i = 0; i < as->nr; i++) {
		ep = as->all[i].ep;
		if (!ep || !as->labels[i])
			continue;
		fork = dstb_find_later_fork(&as->labels[i]->record, as->labels, as->nr);
		if (dstb_label_lacks_fork(as->labels[i], fork) &&
		    !dstb_endpoint_reopen(ep, DSTB_OPEN_IF_FREE, &needs, &errmsg))
			dstb_super_store_fork(ep, fork);
	}
}
