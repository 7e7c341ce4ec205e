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
	int status = pooled_open(vol, ctx, split(option(ctx, "on"), ","));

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
		export = json_object_get(copy_on(vol, m), "export");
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

/* A machine that is cut off hears no primary, although the volume may be in use. */
static int check_not_elsewhere(struct pooled *vol)
{
	const struct machine *m;

	if (vol->primary || option(vol->ctx, "force") ||
	    (!has_copy_in(vol, "ready") && !has_copy_in(vol, "new")))
		return 0;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (m->away)
			return refuse_with(EHOSTUNREACH, "%s. Volume %s may run there. %s",
					   why_unusable(m), vol->name,
					   "--force DESTROYS the other copies anyway");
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
	json_t *left = kept(json_array());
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
	if (check_not_elsewhere(&vol) || keep_auto_snapshots(&vol) ||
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
		} else if (copy_on(&vol, m) &&
			   machine_run(&vol.cluster, m,
				       WORDS("copy", "remove", vol.copy, "--discard"))) {
			return EXIT_REFUSED;
		}
		warn_of_snapshots(m, vol.name);
	}
	if (ctx->json)
		return print_json(json_pack("{s:s, s:O}", "deleted", vol.name, "left_on", left));
	printf("%s: deleted\n", vol.name);
	return 0;
}
