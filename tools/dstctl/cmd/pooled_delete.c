// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume delete: marks all copies, stops the standbys, then the primary, and removes the
 * copies. No boot starts a copy with that mark.
 */
#include <errno.h>
#include <unistd.h>

#include "cmd/snapshots.h"

#define UDEV_READ_SECONDS	3

/* udev opens the device for a moment after each change. */
static int open_settled(struct pooled *vol, const struct context *ctx)
{
	const json_t *machines = split(option(ctx, "on"), ",");
	int status = pooled_open(vol, ctx, machines) || check_not_namesake(vol, machines);

	if (status || !json_number(vol->volume, "open"))
		return status;
	sleep(UDEV_READ_SECONDS);
	return pooled_open(vol, ctx, NULL);
}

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

/* Each standby watches each export as a reader. */
static uint64_t count_watchers(struct pooled *vol)
{
	const struct machine *m;
	const json_t *session;
	uint64_t most = 0, nr;
	size_t i;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		nr = 0;
		json_array_foreach(json_object_get(export_on(vol, m), "sessions"), i, session)
			nr += json_is(session, "role", "reader");
		most = nr > most ? nr : most;
	}
	return most;
}

/*
 * A machine that is cut off hears no primary, although the volume may be in use. And each standby
 * of a shared volume may have it open.
 */
static int check_not_elsewhere(struct pooled *vol)
{
	const struct machine *m;
	uint64_t standbys = 0;

	if ((vol->primary && !json_flag(vol->volume, "shared")) || option(vol->ctx, "force") ||
	    (!has_copy_in(vol, "ready") && !has_copy_in(vol, "new")))
		return 0;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (m->away)
			return refuse_with(EHOSTUNREACH, "%s. Volume %s may run there. %s",
					   why_unusable(m), vol->name,
					   "--force DESTROYS the other copies anyway");
		standbys += running_on(vol, m) && m != vol->primary;
	}
	if (vol->primary && standbys < count_watchers(vol))
		return refuse_with(EBUSY, "volume %s is shared with a machine without a copy. %s",
				   vol->name, "Stop it there, or name that machine with --on");
	return 0;
}

/* Returns true if the volume has gone on without the copy on this machine. */
static bool was_replaced(struct pooled *vol)
{
	const struct machine *here = vol->cluster.all, *m;
	const json_t *copy;
	bool others = false;

	if (vol->primary)
		return !node_on(vol, here);
	for (m = here + 1; m < cluster_end(&vol->cluster); m++) {
		copy = copy_on(vol, m);
		if (has_word(split(json_text(copy, "machines"), "+"),
			     name_in(&vol->cluster, here, copy)))
			return false;
		others |= !!copy;
	}
	return others;
}

/* Returns why the copy on this machine no longer belongs with the others, or NULL. */
static const char *why_apart(struct pooled *vol)
{
	const char *ours = json_text(export_on(vol, vol->cluster.all), "lineage"), *theirs;
	const struct machine *m;

	for (m = vol->cluster.all; *ours && m < cluster_end(&vol->cluster); m++) {
		theirs = json_text(export_on(vol, m), "lineage");
		if (*theirs && strcmp(ours, theirs))
			return textf("has other data on %s, after a start without a quorum",
				     m->name);
	}
	return was_replaced(vol) ? "no longer has the copy of this machine as a node" : NULL;
}

/* On a machine that has returned, the operator may mean only its old copy. */
static int check_not_left_behind(struct pooled *vol)
{
	const struct machine *here = vol->cluster.all;
	const char *why = why_apart(vol);

	if (!why || here == vol->primary || !json_is(copy_on(vol, here), "state", "ready"))
		return 0;
	return refuse_with(ESTALE,
			   "volume %s %s. %s. 'dstctl copy remove %s --accept-data-loss' %s",
			   vol->name, why, "To delete it everywhere, run this on its primary",
			   vol->copy, "DESTROYS only the copy here");
}

/* An automatic snapshot goes with its copy. */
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

/* A volume that someone has opened after it was marked must start again at the next boot. */
static int unmark(struct pooled *vol)
{
	make_ready(vol);
	return refuse("volume %s was not deleted. %s", vol->name,
		      "To keep it, run 'dstctl config restore' on its standbys");
}

/* After the loss of the first site, an automatic snapshot may be all that is left. */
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

int volume_delete(struct context *ctx)
{
	json_t *left = kept(json_array()), *gone = kept(json_array());
	static struct pooled vol;
	struct machine *m;
	size_t i;

	if (open_settled(&vol, ctx))
		return EXIT_REFUSED;
	for (i = 1; !vol.uuid && i < vol.cluster.nr; i++)
		if (check_usable(&vol.cluster.all[i]))
			return EXIT_REFUSED;
	if (check_exists(&vol) || check_unused(&vol))
		return has_copy_in(&vol, "deleting") ? unmark(&vol) : EXIT_REFUSED;
	if (check_not_left_behind(&vol) || check_not_elsewhere(&vol) ||
	    keep_auto_snapshots(&vol) || close_auto_snapshots(&vol) ||
	    tag_copies(&vol, "state=deleting") || stop(&vol))
		return EXIT_REFUSED;
	/* The copy that has led to the others goes last, so that a repetition finds them, too. */
	for (i = vol.cluster.nr; i--;) {
		m = &vol.cluster.all[i];
		if (i && why_unusable(m)) {
			warn("warning: %s. The copy %s may be left there. To remove it, run %s %s",
			     why_unusable(m), vol.copy,
			     textf("'dstctl volume delete %s' on", vol.name), m->name);
			json_array_extend(left, WORDS(m->name));
		} else if (copy_on(&vol, m)) {
			if (machine_run(&vol.cluster, m,
					WORDS("copy", "remove", vol.copy, "--accept-data-loss")))
				return EXIT_REFUSED;
			json_array_insert_new(gone, 0, json_string(m->name));
		}
		warn_of_snapshots(m, vol.name);
	}
	if (ctx->json)
		return print_json(json_pack("{s:s, s:O}", "deleted", vol.name, "left_on", left));
	printf("%s: deleted on %s\n", vol.name, join(gone, ", "));
	return 0;
}
