// SPDX-License-Identifier: GPL-2.0
/*
 * Fills the views of rules/snapshots.h from what the machines say, and words what is wrong.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cmd/snapshot/history.h"

/* Returns true if a machine that answers has a copy of the volume. */
bool has_copies(const struct pooled *vol)
{
	const struct machine *m;

	for (m = vol->cluster.all; m < vol->cluster.all + vol->cluster.nr; m++)
		if (copy_on(vol, m))
			return true;
	return false;
}

static enum site site_of(const struct history *h, const struct machine *machine)
{
	struct pooled *vol = h->vol;
	const json_t *own = setting(&vol->cluster, machine_setting_id(&vol->cluster, machine));
	const json_t *node = node_on(vol, machine);
	bool takes = !why_unusable(machine) && !has_old_release(machine);

	if (node && is_async(vol, node))
		return SITE_APART;
	if (node && !json_flag(node, "witness") && !json_flag(node, "leaving"))
		return takes && copy_on(vol, machine) && json_is(node, "state", "in-sync") ?
		       SITE_HOME : SITE_LATER;
	if (why_unusable(machine) || json_flag(node, "leaving"))
		return SITE_APART;
	if (json_flag(own, "evacuated"))
		return SITE_RETIRED;
	if (!vol->primary && (has_word(h->homes, machine->pool) ||
			      json_find(json_object_get(machine->view, "snapshots"), "uuid",
					vol->uuid)))
		return takes ? SITE_HOME : SITE_LATER;
	return SITE_FORMER;
}

/* The driver for Kubernetes owns its snapshots, and those of a second site renew themselves. */
static bool is_kept(const struct history *h, const json_t *lv)
{
	return json_is(lv, "uuid", h->vol->uuid) && json_is(lv, "state", "ready") &&
	       json_is(lv, "owner", HOST_OWNER) && !*json_text(lv, "auto") && !is_base(lv);
}

/* Completes a history that has its volume and its homes. */
void read_history(struct history *h, bool is_order)
{
	struct cluster *cluster = &h->vol->cluster;
	const json_t *all = all_snapshots(cluster);
	size_t i;

	for (i = 0; i < cluster->nr; i++)
		h->sites[i] = (uint8_t)site_of(h, &cluster->all[i]);
	h->may_drop = is_order || (!is_off(setting(cluster, "cluster"), "heal") &&
				   !is_off(setting(cluster, textf("volume:%s", h->vol->uuid)),
					   "heal"));
	h->snapshots = kept(json_array());
	for (i = json_array_size(all); i--;)
		if (is_kept(h, json_array_get(all, i)))
			json_array_append(h->snapshots, json_array_get(all, i));
}

/* Returns true if @source has a block right that is damaged in @lv. */
static bool can_mend(const json_t *source, const json_t *lv)
{
	struct ranges ours = { 0 }, theirs = { 0 };
	uint64_t before;
	bool helps;

	parse_damage(json_text(source, "damaged"), &theirs);
	before = ranges_sectors(&theirs);
	parse_damage(json_text(source, "damaged"), &ours);
	parse_damage(json_text(lv, "damaged"), &ours);
	helps = ranges_sectors(&ours) > before;
	free(ours.all);
	free(theirs.all);
	return helps;
}

static int find_mender(struct cluster *cluster, const json_t *lv, bool has_parts)
{
	const json_t *source;
	int found = NO_INDEX, i;

	for (i = 0; i < (int)cluster->nr; i++) {
		source = usable_on(&cluster->all[i], lv);
		if (source && !has_old_release(&cluster->all[i]) && can_mend(source, lv) &&
		    (!has_parts || json_is(source, "node", json_text(lv, "node"))) &&
		    (found == NO_INDEX || !is_damaged(source)))
			found = i;
	}
	return found;
}

/* Only a scrub gives a snapshot without checksums its tag "digest". */
static bool copies_differ(const struct history *h, const json_t *snapshot)
{
	const char *first = "", *digest;
	const struct machine *m;

	for (m = h->vol->cluster.all; m < cluster_end(&h->vol->cluster); m++) {
		digest = is_damaged(ready_on(m, snapshot)) ? "" :
			 json_text(ready_on(m, snapshot), "digest");
		if (*first && *digest && strcmp(first, digest))
			return true;
		first = *first ? first : digest;
	}
	return false;
}

/* The tags "parts" and "kept" may be missing. "pools" then still has the first holders. */
void view_snapshot(struct snapshot_view *view, const struct history *h, const json_t *snapshot)
{
	uint64_t first = json_array_size(split(json_text(snapshot, "pools"), "+"));
	uint64_t copies = lvm_number(snapshot, "copies");
	uint64_t data = lvm_number(snapshot, "data_shards");
	struct cluster *cluster = &h->vol->cluster;
	struct holder_view *holder = view->holders;
	int homes = 0, pools = 0, i;
	const json_t *lv;

	view->nr = (int)cluster->nr;
	view->most = (int)(lvm_number(snapshot, "kept") ?: first);
	view->parts = (int)(lvm_number(snapshot, "parts") ?: data ? MAX(first, copies) : 0);
	view->may_fail = (int)sub_sat(copies, data ?: 1);
	/* Of copies that differ, any may be the only right one. */
	view->may_drop = h->may_drop && (view->parts || !copies_differ(h, snapshot));
	for (i = 0; i < view->nr; i++, holder++) {
		lv = ready_on(&cluster->all[i], snapshot);
		*holder = (struct holder_view){
			.site = h->sites[i], .part = (int)lvm_number(lv, "node"),
			.holds = !lv ? HOLDS_NOTHING :
				 !usable_on(&cluster->all[i], lv) ? HOLDS_BROKEN :
				 is_damaged(lv) ? HOLDS_DAMAGED : HOLDS_GOOD,
			.busy = json_flag(lv, "open") || *json_text(lv, "cloning"),
			.is_old = has_old_release(&cluster->all[i]),
			.mender = is_damaged(lv) ? find_mender(cluster, lv, view->parts) : NO_INDEX,
		};
		homes += holder->site >= SITE_LATER;
		pools += *cluster->all[i].pool && holder->site != SITE_RETIRED;
		view->most = MAX(view->most, (int)lvm_number(lv, "kept"));
	}
	view->wanted = h->vol->primary ? MIN(homes, (int)full_copies(h->vol->volume)) :
					 MIN(pools, view->most);
}

static bool has_leftovers(const struct history *h)
{
	const struct machine *m;
	const json_t *lv;
	size_t i;

	for (m = h->vol->cluster.all; m < cluster_end(&h->vol->cluster); m++) {
		json_array_foreach(json_object_get(m->view, "snapshots"), i, lv)
			if (is_base(lv) && json_is(lv, "uuid", h->vol->uuid))
				return true;
		if (json_find(json_object_get(m->view, "replicas"), "uuid", h->vol->uuid))
			return true;
	}
	return false;
}

bool has_chores(const struct history *h)
{
	static struct snapshot_view view;
	const json_t *snapshot;
	size_t i;

	json_array_foreach(h->snapshots, i, snapshot) {
		view_snapshot(&view, h, snapshot);
		if (next_fill(&view).to != NO_INDEX || next_drop(&view) != NO_INDEX)
			return true;
	}
	return has_leftovers(h);
}

/* Says which machine needs an upgrade before the snapshots can be copied, or returns NULL. */
const char *awaited_upgrade(const struct history *h)
{
	static struct snapshot_view view;
	const json_t *snapshot;
	size_t i;
	int old;

	json_array_foreach(h->snapshots, i, snapshot) {
		view_snapshot(&view, h, snapshot);
		old = old_in_the_way(&view);
		if (old != NO_INDEX)
			return textf("%s has DST 1.0, which can't copy snapshots. Upgrade it",
				     h->vol->cluster.all[old].name);
	}
	return NULL;
}

/* Says why a machine with a copy in sync does not list its snapshots, or returns NULL. */
static const char *why_unlisted(const struct history *h)
{
	const struct cluster *cluster = &h->vol->cluster;
	size_t i;

	for (i = 0; i < cluster->nr; i++)
		if (h->sites[i] == SITE_LATER && cluster->all[i].away &&
		    json_is(node_on(h->vol, &cluster->all[i]), "state", "in-sync"))
			return why_unusable(&cluster->all[i]);
	return NULL;
}

/*
 * Returns what the status says: "name", the names of the snapshots that are "lacking" a copy, that
 * lack "parts", and whose copies "differ", and how many failures the first two kinds "survive".
 * "upgrade" and "unlisted" have the texts of the two functions above.
 */
json_t *assess_history(const struct history *h)
{
	json_t *all = kept(json_pack("{s:s, s:[], s:[], s:[]}", "name", h->vol->name, "lacking",
				     "parts", "differ"));
	static struct snapshot_view view;
	int least = MAX_MACHINES;
	const json_t *snapshot;
	json_t *name;
	size_t i;

	json_array_foreach(h->snapshots, i, snapshot) {
		view_snapshot(&view, h, snapshot);
		name = json_object_get(snapshot, "snapshot");
		if (lacking_copies(&view)) {
			json_array_append(json_object_get(all, view.parts ? "parts" : "lacking"),
					  name);
			least = MIN(least, survived_failures(&view));
		}
		if (!view.parts && copies_differ(h, snapshot))
			json_array_append(json_object_get(all, "differ"), name);
	}
	json_object_set_new(all, "survive", json_integer(least));
	json_object_set_new(all, "upgrade", json_string(awaited_upgrade(h)));
	json_object_set_new(all, "unlisted", json_string(why_unlisted(h)));
	return all;
}
