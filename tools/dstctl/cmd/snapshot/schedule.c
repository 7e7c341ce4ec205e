// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot schedule, and the work of the timer for it. A schedule is in the shared settings
 * of its volume, and the primary runs it. Its snapshots have their name in the tag "scheduled", so
 * one that a person has renamed is no longer its own.
 */
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "cluster/journal.h"
#include "cmd/snapshot/snapshots.h"
#include "rules/retention.h"

#define MAX_KEPT	1000

static const char *const periods[NR_PERIODS] = { "hourly", "daily", "weekly", "monthly" };

static struct retention retention_of(const json_t *entry)
{
	struct retention retention;
	int i;

	for (i = 0; i < NR_PERIODS; i++)
		retention.keep[i] = json_number(entry, periods[i]);
	return retention;
}

/* ---- the timer ---- */

/* Returns the snapshots of the schedule, the newest first. */
static json_t *own_snapshots(struct pooled *vol)
{
	json_t *all = all_snapshots(&vol->cluster), *own = kept(json_array()), *lv;
	const struct machine *m;
	bool is_own;
	size_t i;

	json_array_foreach(all, i, lv) {
		is_own = json_is(lv, "uuid", vol->uuid) && json_is(lv, "state", "ready") &&
			 *json_text(lv, "scheduled");
		for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
			is_own &= !snapshot_on(m, lv) ||
				  json_is(snapshot_on(m, lv), "snapshot",
					  json_text(lv, "scheduled"));
		if (is_own)
			json_array_insert(own, 0, lv);
	}
	return own;
}

static const json_t *later_sent(const json_t *a, const json_t *b)
{
	return lvm_number(a, "sent") > lvm_number(b, "sent") ? a : b;
}

/* Of two streams in one second, either may be the later one. */
static bool sent_with(const json_t *a, const json_t *b)
{
	return lvm_number(a, "sent") == lvm_number(b, "sent");
}

/*
 * Returns the ids of what a receiver may still need: the snapshot and the base of the last stream,
 * of the last complete difference, of the last complete stream, and of the first one after that.
 */
static json_t *pinned_by_streams(struct pooled *vol)
{
	const json_t *last = NULL, *difference = NULL, *complete = NULL, *cut = NULL, *lv;
	json_t *sent = kept(json_array()), *ids = kept(json_array());
	const struct machine *m;
	size_t i;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		json_array_foreach(json_object_get(m->view, "snapshots"), i, lv)
			if (json_is(lv, "uuid", vol->uuid) && lvm_number(lv, "sent"))
				json_array_append(sent, (json_t *)lv);
	json_array_foreach(sent, i, lv) {
		last = later_sent(lv, last);
		if (json_is(lv, "sent_all", "yes"))
			complete = later_sent(lv, complete);
		if (json_is(lv, "sent_all", "yes") && !json_is(lv, "sent_from", "none"))
			difference = later_sent(lv, difference);
	}
	json_array_foreach(sent, i, lv)
		if (later_sent(lv, complete) != complete && (!cut || later_sent(cut, lv) == cut))
			cut = lv;
	json_array_foreach(sent, i, lv)
		if (sent_with(lv, last) || sent_with(lv, difference) || sent_with(lv, complete) ||
		    sent_with(lv, cut))
			json_array_extend(ids, WORDS(json_text(lv, "id"),
						     json_text(lv, "sent_from")));
	return ids;
}

static bool is_needed(struct pooled *vol, const json_t *snapshot, const json_t *pinned)
{
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (json_flag(snapshot_on(m, snapshot), "open") ||
		    *json_text(snapshot_on(m, snapshot), "cloning"))
			return true;
	return has_word(pinned, json_text(snapshot, "id"));
}

static int prune(struct pooled *vol, const struct retention *retention)
{
	json_t *own = own_snapshots(vol), *expired = kept(json_array());
	const json_t *pinned = pinned_by_streams(vol);
	size_t nr = json_array_size(own), i;
	int64_t *times = calloc(nr + 1, sizeof(*times));
	bool *stays = calloc(nr + 1, sizeof(*stays));

	for (i = 0; times && i < nr; i++)
		times[i] = (int64_t)lvm_number(json_array_get(own, i), "time");
	if (times && stays)
		choose_kept(retention, times, nr, stays);
	for (i = 0; times && stays && i < nr; i++)
		if (!stays[i] && !is_needed(vol, json_array_get(own, i), pinned))
			json_array_append(expired, json_array_get(own, i));
	free(times);
	free(stays);
	return remove_snapshots(&vol->cluster, expired);
}

static bool is_due(struct pooled *vol, const struct retention *retention, time_t now)
{
	const json_t *own = own_snapshots(vol), *lv;
	size_t i;

	json_array_foreach(own, i, lv)
		if (current_period(retention, (int64_t)lvm_number(lv, "time")) ==
		    current_period(retention, now))
			return false;
	return true;
}

/* Those of a killed timer would stay for ever, because the next one has another name. */
static int remove_unfinished(struct pooled *vol)
{
	json_t *all = all_snapshots(&vol->cluster), *unfinished = kept(json_array()), *lv;
	size_t i;

	json_array_foreach(all, i, lv)
		if (json_is(lv, "uuid", vol->uuid) && json_is(lv, "state", "new") &&
		    *json_text(lv, "scheduled"))
			json_array_append(unfinished, lv);
	return remove_snapshots(&vol->cluster, unfinished);
}

static int take_due(struct snapshot_job *t, time_t now)
{
	char name[32];
	struct tm tm;

	strftime(name, sizeof(name), "scheduled-%Y%m%d-%H%M", gmtime_r(&now, &tm));
	t->name = textf("%s", name);
	t->id = new_snapshot_id();
	t->tag = textf("scheduled=%s", name);
	if (json_array_size(snapshots_called(&t->vol.cluster, name, "ready")))
		return refuse("another snapshot has the name %s", name);
	return remove_unfinished(&t->vol) || plan_snapshot(t) || take_snapshot(t) ||
	       cluster_look(&t->vol.cluster, t->vol.name);
}

/* Only periods with a snapshot count. So after a failure, only a lower number deletes any. */
static int run_schedule(void *ctx, json_t *job)
{
	static struct snapshot_job t;
	struct pooled *vol = &t.vol;
	struct retention retention;
	time_t now = time(NULL);
	int status;

	status = open_job(vol, ctx, job);
	vol->cluster.absent = ABSENT_UNUSED;
	status = status || reach_snapshots(&vol->cluster, vol->name, NULL) ||
		 pooled_read(vol, vol->ctx) || pooled_find_copy(vol);
	/* This machine may have missed a change. */
	retention = retention_of(setting(&vol->cluster, textf("schedule:%s", vol->uuid)));
	if (!status && current_period(&retention, now) >= 0) {
		status = is_due(vol, &retention, now) && take_due(&t, now);
		status |= prune(vol, &retention);
	}
	cluster_close(&vol->cluster);
	return status;
}

/* Takes the snapshots that are due, for the volumes whose primary this machine is. */
void run_schedules(const struct context *ctx)
{
	const json_t *settings = json_object_get(cluster_file_read(), "settings"), *entry, *status;
	json_t *before = kept(schedules_load()), *now = kept(json_object());
	struct crew crew = { .work = run_schedule, .arg = (void *)ctx };
	json_t *volumes = kept(running_status(ctx, NULL)), *jobs = kept(json_array()), *job;
	int lock = lock_file("schedules", false);
	struct retention retention;
	const char *uuid, *turn;
	size_t i;

	json_array_foreach(volumes, i, status) {
		uuid = json_text(status, "uuid");
		entry = json_object_get(settings, textf("schedule:%s", uuid));
		retention = retention_of(entry);
		if (lock < 0 || !is_pooled_primary(status) || current_period(&retention, 0) < 0)
			continue;
		turn = textf("%ju %jd", (uintmax_t)json_number(entry, "serial"),
			     (intmax_t)current_period(&retention, time(NULL)));
		job = json_object_get(before, uuid);
		if (!json_is(job, "turn", turn) || json_flag(job, "failed")) {
			job = kept(json_pack("{s:s, s:s, s:s, s:s}", "name",
					     json_text(status, "name"),
					     "uuid", uuid, "turn", turn, "lane", "schedules"));
			json_array_append(jobs, job);
		}
		json_object_set(now, uuid, job);
	}
	crew_run(&crew, jobs);
	if (lock >= 0 && (json_array_size(jobs) || !json_equal(now, before)))
		schedules_store(now);
	close(lock);
}

/* ---- the command ---- */

static int print_schedule(const struct context *ctx, const json_t *entry)
{
	json_t *json = kept(json_pack("{s:s}", "volume", ctx->args[0]));
	json_t *words = kept(json_array());
	uintmax_t keep;
	int i;

	for (i = 0; i < NR_PERIODS; i++) {
		keep = json_number(entry, periods[i]);
		json_object_set_new(json, periods[i], number_json(keep));
		json_array_extend(words, WORDS(keep ? textf("%ju %s", keep, periods[i]) : NULL));
	}
	if (ctx->json)
		return print_json(json_incref(json));
	if (json_array_size(words))
		printf("%s: keeps %s snapshots\n", ctx->args[0], join(words, ", "));
	else
		printf("%s: has no schedule\n", ctx->args[0]);
	return 0;
}

/* A period that is not given keeps its number: a default of 0 would delete its snapshots. */
int snapshot_schedule(struct context *ctx)
{
	json_t *values = kept(json_object()), *changes = kept(json_object()), *entry;
	static struct pooled vol;
	const char *id;
	uint64_t keep;
	int i;

	for (i = 0; i < NR_PERIODS; i++) {
		keep = 0;
		if (!option_number(ctx, periods[i], 0, MAX_KEPT, &keep))
			return EXIT_USAGE;
		if (option(ctx, periods[i]) && option(ctx, "off"))
			return usage_error(ctx, "give either --off, or numbers");
		if (option(ctx, periods[i]) || option(ctx, "off"))
			json_object_set_new(values, periods[i], number_json(keep));
	}
	vol.cluster.absent = ABSENT_ANY;
	if (pooled_open(&vol, ctx, NULL) || check_exists(&vol) || cluster_reach_all(&vol.cluster))
		return EXIT_REFUSED;
	id = textf("schedule:%s", vol.uuid);
	if (!json_object_size(values))
		return print_schedule(ctx, setting(&vol.cluster, id));
	for (i = 0; i < (int)vol.cluster.nr; i++)
		if (json_is(copy_on(&vol, &vol.cluster.all[i]), "role", "data") &&
		    has_old_release(&vol.cluster.all[i]))
			return refuse("%s has DST 1.0, which runs no schedule. Upgrade it first",
				      vol.cluster.all[i].name);
	entry = edit_setting(&vol.cluster, changes, id);
	json_object_update(entry, values);
	return store_settings(&vol.cluster, changes) || print_schedule(ctx, entry);
}
