// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume delete: marks all copies, stops the standbys, then the primary, and removes the
 * copies. No boot starts a copy with that mark. A machine that is away gets a note.
 */
#include <errno.h>

#include "cmd/snapshot/snapshots.h"
#include "cmd/volume/guest.h"
#include "show/votes.h"

static int check_unused(struct pooled *vol)
{
	const struct machine *m;
	const json_t *export;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (json_number(running_on(vol, m), "open"))
			return refuse_with(EBUSY, "volume %s is in use on %s. Unmount it first",
					   vol->name, m->name);
		export = export_on(vol, m);
		if (!vol->primary && json_flag(export, "primary_connected"))
			return refuse_with(EBUSY, "volume %s runs on %s (%s). Stop it there first",
					   vol->name, json_text(export, "primary"),
					   json_text(export, "primary_peer"));
	}
	return 0;
}

static bool has_copy_in(struct pooled *vol, const char *state)
{
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (json_is(copy_on(vol, m), "state", state))
			return true;
	return false;
}

/* Only the writer and the next writer can run the guest of a guest's disk. */
static bool may_use(struct pooled *vol, const struct machine *machine)
{
	return !json_flag(vol->volume, "guest") || health_of(vol->volume) == DOWN ||
	       cluster_locate(&vol->cluster, json_text(vol->volume, "writer")) == machine ||
	       cluster_locate(&vol->cluster, json_text(vol->volume, "next_writer")) == machine;
}

/* A machine without a copy that does not answer is not among those of the volume. */
static int check_writer_answers(struct pooled *vol, const char *key)
{
	const char *host = json_text(vol->volume, key);

	if (!*host || cluster_locate(&vol->cluster, host))
		return 0;
	return refuse_with(EHOSTUNREACH,
			   "can't reach %s, and the guest of volume %s may run there. --force DESTROYS the volume anyway",
			   host, vol->name);
}

/*
 * Refuses if the volume may be in use on a machine that is away. That machine may be the primary,
 * if this one is cut off. It may also be a standby that has a shared volume open.
 */
static int check_not_elsewhere(struct pooled *vol)
{
	bool shared = json_flag(vol->volume, "shared");
	const struct machine *m;

	if ((vol->primary && !shared && health_of(vol->volume) != DOWN) ||
	    option(vol->ctx, "force") || (!has_copy_in(vol, "ready") && !has_copy_in(vol, "new")))
		return 0;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (m->away && may_use(vol, m))
			return refuse_with(EHOSTUNREACH, "%s. Volume %s may run there. %s",
					   why_unusable(m), vol->name,
					   "--force DESTROYS the other copies anyway");
	return shared && (check_writer_answers(vol, "writer") ||
			  check_writer_answers(vol, "next_writer") || check_no_other_standby(vol));
}

/* Returns true if the volume has gone on without the copy on this machine. */
static bool was_replaced(struct pooled *vol)
{
	const json_t *own = superblock_of(copy_on(vol, vol->cluster.all));
	const json_t *latest = latest_superblock(&vol->cluster, vol->uuid);

	if (vol->primary)
		return !node_on(vol, vol->cluster.all);
	return own && !json_find(json_object_get(latest, "nodes"), "uuid", json_text(own, "node"));
}

/* Returns why the copy on this machine no longer belongs with the others, or NULL. */
static const char *why_copy_is_stale(struct pooled *vol)
{
	const char *ours = json_text(export_on(vol, vol->cluster.all), "timeline"), *theirs;
	const struct machine *m;

	for (m = vol->cluster.all; *ours && m < cluster_end(&vol->cluster); m++) {
		theirs = json_text(export_on(vol, m), "timeline");
		if (*theirs && strcmp(ours, theirs))
			return textf("has other data on %s, after a start without a quorum",
				     m->name);
	}
	return was_replaced(vol) ? "no longer has the copy of this machine as a node" : NULL;
}

/* On a machine that has returned, the operator may mean only its old copy. */
static int check_copy_not_stale(struct pooled *vol)
{
	const struct machine *here = vol->cluster.all;
	const char *why = why_copy_is_stale(vol);

	if (!why || here == vol->primary || !json_is(copy_on(vol, here), "state", "ready"))
		return 0;
	return refuse_with(ESTALE,
			   "volume %s %s. %s. 'dstctl copy remove %s --accept-data-loss' %s",
			   vol->name, why, "To delete it everywhere, run this on its primary",
			   vol->copy, "DESTROYS only the copy here");
}

/* Automatic snapshots are deleted with their copy, so they must be closed first. */
static int close_auto_snapshots(struct pooled *vol)
{
	const json_t *last;
	struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		last = auto_snapshot_of(json_object_get(m->view, "snapshots"), copy_on(vol, m));
		if (check_not_cloning(last))
			return EXIT_REFUSED;
		if (json_flag(last, "open") &&
		    machine_run(&vol->cluster, m, WORDS("copy", "close", json_text(last, "name"))))
			return EXIT_REFUSED;
	}
	return 0;
}

/* Takes back the tag "state=deleting" after a refusal, so that the next boot starts the volume. */
static int unmark(struct pooled *vol)
{
	make_ready(vol);
	return refuse("volume %s was not deleted. %s", vol->name,
		      "To keep it, run 'dstctl config restore' on its standbys");
}

/*
 * With --force and no primary, turns automatic snapshots into ordinary ones, which are not deleted.
 * After the loss of the first site, they may be all that is left.
 */
static int keep_auto_snapshots(struct pooled *vol)
{
	json_t *snapshots;
	const json_t *last;
	struct machine *m;

	if (vol->primary || !option(vol->ctx, "force"))
		return 0;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		snapshots = json_object_get(m->view, "snapshots");
		last = auto_snapshot_of(snapshots, copy_on(vol, m));
		if (!last)
			continue;
		machine_ask(m, WORDS("copy", "set", json_text(last, "name"), "--tag=auto=-"));
		json_object_del(json_find(snapshots, "name", json_text(last, "name")), "auto");
	}
	return cluster_wait(&vol->cluster);
}

static int stop(struct pooled *vol)
{
	json_t *command = WORDS("volume", "stop", vol->name);
	struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (running_on(vol, m) && m != vol->primary)
			machine_ask(m, command);
	if (!cluster_wait(&vol->cluster) &&
	    (!vol->primary || !machine_run(&vol->cluster, vol->primary, command)))
		return 0;
	return unmark(vol);
}

/* The flag "clean" is not enough, because a clean stop also sets it on a copy in a resync. */
static bool has_final_data(struct pooled *vol, const json_t *latest)
{
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (json_is(export_on(vol, m), "copy", "in-sync") &&
		    !is_later(latest, superblock_of(copy_on(vol, m))))
			return json_flag(latest, "clean");
	return false;
}

/*
 * Stores the last term in the note if no absent copy can have later writes. For that, the command
 * must have stopped a working primary, or see the data of a clean stop; and the absent nodes must
 * be too few to start the volume. A note without a term deletes no copy with data.
 */
static void note_last_term(struct pooled *vol, json_t *note)
{
	const json_t *latest = latest_superblock(&vol->cluster, vol->uuid);
	const struct machine *m;
	size_t seen = 0;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		seen += !!superblock_of(copy_on(vol, m));
	if (!(has_final_data(vol, latest) || (vol->primary && health_of(vol->volume) != DOWN)) ||
	    !are_enough_votes(seen, json_array_size(json_object_get(latest, "nodes"))))
		return;
	json_object_set(note, "term", json_object_get(latest, "term"));
	json_object_set(note, "timeline", json_object_get(latest, "timeline"));
}

/* Stores the note if some copy can't be removed now. */
static int note_absent(struct pooled *vol, json_t *note)
{
	const json_t *former = pending_pools(&vol->cluster, NOTE_DEPARTURE, vol->uuid);
	const struct machine *m;
	size_t i;

	for (i = 0; word_at(former, i); i++)
		if (!cluster_find(&vol->cluster, word_at(former, i)))
			note_add_pool(note, word_at(former, i));
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (why_unusable(m))
			note_add_pool(note, m->pool);
		if (m->away && !*m->pool)
			warn("warning: the copy %s may be left on %s. Repeat the command there",
			     vol->copy, m->name);
	}
	if (!json_array_size(json_object_get(note, "pending")))
		return 0;
	if (cluster_look(&vol->cluster, vol->name))
		return EXIT_REFUSED;
	note_last_term(vol, note);
	return note_store(&vol->cluster, note);
}

static int report(struct pooled *vol, const json_t *note, const json_t *gone)
{
	json_t *left = pending_machines(&vol->cluster, note);

	if (json_number(note, "term"))
		warn_of_pending(&vol->cluster, note);
	else if (json_array_size(left))
		warn("warning: volume %s may have later writes on %s, so it stays there. %s",
		     vol->name, join(left, ", "), "The same command DESTROYS it there");
	if (vol->ctx->json)
		return print_json(json_pack("{s:s, s:O}", "deleted", vol->name, "left_on", left));
	printf("%s: deleted on %s\n", vol->name, join(gone, ", "));
	return 0;
}

/* With DST 1.0, other machines may have got the same name. A repeated delete must spare them. */
static int check_is_meant(struct pooled *vol)
{
	const struct machine *m, *holder = NULL;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (json_is(copy_on(vol, m), UNIQUE_NAME, "yes"))
			return 0;
		holder = holder ?: copy_on(vol, m) ? m : NULL;
	}
	if (!holder || vol->cluster.search != SEARCH_USED || option(vol->ctx, "on"))
		return 0;
	return refuse_with(ENOENT, "this machine has no volume %s. %s %s, add --on %s", vol->name,
			   "To delete the one on", holder->name, holder->name);
}

/* They go first, because a repeated command finds them only through their volume. */
static int delete_own_snapshots(struct pooled *vol)
{
	json_t *all = all_snapshots(&vol->cluster), *own = kept(json_array()), *snapshot;
	size_t i;

	json_array_foreach(all, i, snapshot)
		if (json_is(snapshot, "uuid", vol->uuid) && !is_base(snapshot))
			json_array_append(own, snapshot);
	return json_array_size(own) && (delete_snapshots(&vol->cluster, vol->name, own) ||
					pooled_open(vol, vol->ctx, NULL) || check_unused(vol));
}

int volume_delete(struct context *ctx)
{
	json_t *gone = kept(json_array()), *note;
	static struct pooled vol;
	struct machine *m;
	size_t i;

	vol.cluster.snapshots = option(ctx, "snapshots");
	if (reach_departures(&vol, ctx->args[0]) ||
	    pooled_open_settled(&vol, ctx, machines_in(ctx, "on")))
		return EXIT_REFUSED;
	for (i = 1; !vol.uuid && i < vol.cluster.nr; i++)
		if (check_usable(&vol.cluster.all[i]))
			return EXIT_REFUSED;
	if (check_is_meant(&vol))
		return EXIT_REFUSED;
	if (check_exists(&vol) || check_unused(&vol))
		return has_copy_in(&vol, "deleting") ? unmark(&vol) : EXIT_REFUSED;
	note = note_new(&vol.cluster, NOTE_DELETE_VOLUME, vol.name, vol.uuid);
	if (check_copy_not_stale(&vol) || check_not_elsewhere(&vol) ||
	    (option(ctx, "snapshots") && delete_own_snapshots(&vol)) || detach_idle_hosts(&vol) ||
	    keep_auto_snapshots(&vol) || close_auto_snapshots(&vol) ||
	    tag_copies(&vol, "state=deleting") || stop(&vol) || note_absent(&vol, note))
		return EXIT_REFUSED;
	/* The copy here goes last, because a repeated command finds the other copies through it. */
	for (i = vol.cluster.nr; i--;) {
		m = &vol.cluster.all[i];
		if (!copy_on(&vol, m) &&
		    json_is(json_object_get(m->view, "volume"), "uuid", vol.uuid) &&
		    save_on(&vol, m, NULL))
			return EXIT_REFUSED;
		if (copy_on(&vol, m) && !note_is_for(note, m->pool)) {
			if (machine_run(&vol.cluster, m,
					WORDS("copy", "remove", vol.copy, "--accept-data-loss")))
				return EXIT_REFUSED;
			json_array_insert_new(gone, 0, json_string(m->name));
		}
		warn_of_snapshots(m, vol.name);
	}
	return report(&vol, note, gone);
}
