// SPDX-License-Identifier: GPL-2.0
/*
 * Lists the snapshots of all machines, and starts replicate.c for the volumes that need it.
 *
 * The timer does that after a change of the nodes or the snapshots that this machine knows, while
 * work is left, and now and then: another machine may have found damage, or be lost.
 */
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cluster/journal.h"
#include "cmd/snapshot/upkeep.h"

#define WORK_MS		55000
#define RETRY_MS	180000
#define AUDIT_MS	900000

/**
 * struct audit - the snapshots of all machines
 * @ctx:	the command line
 * @is_order:	a person waits for it
 * @survey:	the machines
 * @lists:	for each machine, its "pool show"; or NULL
 * @families:	for each uuid, an array with an object for each machine: its "copies",
 *		"snapshots" and "replicas" with that uuid
 * @jobs:	for keep_snapshots()
 * @end:	when they stop
 */
struct audit {
	const struct context *ctx;
	bool is_order;
	struct survey survey;
	const json_t *lists[MAX_MACHINES];
	json_t *families;
	json_t *jobs;
	int64_t end;
};

static void sort_in(struct audit *a, size_t machine, const char *kind, bool adds)
{
	json_t *lv, *family;
	size_t i;

	json_array_foreach(json_object_get(a->lists[machine], kind), i, lv) {
		family = json_object_get(a->families, json_text(lv, "uuid"));
		if (!json_is(lv, "owner", HOST_OWNER) ||
		    (!family && (!adds || *json_text(lv, "auto"))))
			continue;
		family = family ?: kept(json_array());
		json_object_set(a->families, json_text(lv, "uuid"), family);
		while (json_array_size(family) < a->survey.cluster.nr)
			json_array_append_new(family, json_pack("{s:[], s:[], s:[]}", "copies",
								"snapshots", "replicas"));
		json_array_append(json_object_get(json_array_get(family, machine), kind), lv);
	}
}

static int list_all(struct audit *a)
{
	struct cluster *cluster = &a->survey.cluster;
	json_t *statuses[MAX_MACHINES];
	size_t i;

	if (survey_take(&a->survey, NULL))
		return EXIT_REFUSED;
	for (i = 0; i < cluster->nr; i++) {
		statuses[i] = cluster->all[i].result;
		cluster->all[i].result = NULL;
		if (json_array_size(from_all_pools(statuses[i], "copies")) ||
		    a->survey.view.machines[i].state == MACHINE_WELL)
			machine_ask(&cluster->all[i], WORDS("pool", "show"));
	}
	cluster_wait(cluster);
	a->families = kept(json_object());
	a->jobs = kept(json_array());
	for (i = 0; i < cluster->nr; i++) {
		a->lists[i] = cluster->all[i].result;
		cluster->all[i].result = statuses[i];
		sort_in(a, i, "snapshots", true);
		sort_in(a, i, "replicas", true);
	}
	for (i = 0; i < cluster->nr; i++)
		sort_in(a, i, "copies", false);
	return 0;
}

static const json_t *any_lv(const json_t *part)
{
	return json_array_get(json_object_get(part, "snapshots"), 0) ?:
	       json_array_get(json_object_get(part, "replicas"), 0);
}

/* Gives @vol the views that cluster_open() would read. Returns false if its volume is stopped. */
static bool view_family(struct audit *a, const char *uuid, struct pooled *vol)
{
	const json_t *family = json_object_get(a->families, uuid);
	json_t *view;
	size_t i;
	int k;

	*vol = (struct pooled){ .ctx = a->ctx, .uuid = uuid, .cluster = a->survey.cluster };
	json_array_foreach(family, i, view) {
		json_object_set(view, "pool", json_object_get(a->lists[i], "pool"));
		if (!json_object_get(a->lists[i], "replicas"))
			json_object_del(view, "replicas");
		vol->cluster.all[i].view = view;
		vol->name = any_lv(view) ? json_text(any_lv(view), "volume") : vol->name;
	}
	for (k = 0; k < a->survey.nr; k++) {
		if (!json_is(json_array_get(a->survey.statuses, (size_t)k), "uuid", uuid))
			continue;
		vol->volume = json_array_get(a->survey.statuses, (size_t)k);
		vol->primary = &vol->cluster.all[a->survey.volumes[k].primary];
		vol->name = json_text(vol->volume, "name");
	}
	return vol->primary || !has_copies(vol);
}

static bool is_keeper(const struct pooled *vol)
{
	const struct machine *here = vol->cluster.all, *m;

	for (m = here + 1; !vol->primary && m < here + vol->cluster.nr; m++)
		if (any_lv(m->view) && json_object_get(m->view, "replicas") &&
		    strcmp(json_text(m->hello, "host"), json_text(here->hello, "host")) < 0)
			return false;
	return vol->primary ? vol->primary == here : !!any_lv(here->view);
}

/* Chooses further machines for the snapshots of a deleted volume. */
static void choose_homes(struct audit *a, struct history *h, json_t *homes)
{
	const json_t *newest = json_array_get(h->snapshots, 0), *snapshot;
	struct wish wish = { .bytes = lvm_number(newest, "mapped"), .class = class_of(newest) };
	struct cluster *cluster = &h->vol->cluster;
	static struct snapshot_view view;
	int lack = 0, to;
	size_t i;

	json_array_foreach(h->snapshots, i, snapshot) {
		view_snapshot(&view, h, snapshot);
		lack = MAX(lack, view.parts ? view.parts - lacking_copies(&view) : view.most);
	}
	for (i = 0; i < cluster->nr; i++) {
		lack -= h->sites[i] >= SITE_LATER;
		wish.marks[i] = h->sites[i] >= SITE_LATER ? MARK_COPY :
				a->survey.view.machines[i].is_old ? MARK_TAKEN : 0;
	}
	while (lack-- > 0 && (to = choose_machine(&a->survey.view, &wish)) != NO_INDEX) {
		give_node(&a->survey.view, &wish, to);
		json_array_extend(homes, WORDS(cluster->all[to].pool));
		h->sites[to] = SITE_HOME;
	}
}

/* With @may_spread, the snapshots of a deleted volume may get further machines. */
static void plan_family(struct audit *a, struct history *h, bool may_spread)
{
	json_t *machines = machines_of(&a->survey, h->vol->uuid), *homes = kept(json_array());
	const struct machine *m;

	if (!h->vol->primary && may_spread)
		choose_homes(a, h, homes);
	if (!has_chores(h))
		return;
	for (m = h->vol->cluster.all + 1; m < cluster_end(&h->vol->cluster); m++)
		if ((any_lv(m->view) || has_word(homes, m->pool)) && !has_word(machines, m->ssh))
			json_array_extend(machines, WORDS(m->ssh));
	json_array_append_new(a->jobs, json_pack("{s:s, s:s, s:O, s:O, s:s}", "name", h->vol->name,
						 "uuid", h->vol->uuid, "machines", machines,
						 "homes", homes, "lane", "snapshots"));
}

static int work(void *audit, json_t *job)
{
	const struct audit *a = audit;

	return keep_snapshots(a->ctx, job, a->is_order, a->end);
}

static void run_jobs(struct audit *a)
{
	struct crew crew = { .work = work, .arg = a };

	survey_end(&a->survey);
	crew_run(&crew, a->jobs);
}

/**
 * move_snapshots() - let the snapshots follow after a command has moved many volumes
 * @ctx:	the command line. The machines of its --to are the only new ones
 * @jobs:	each has the "uuid" of such a volume
 * @from:	an evacuated machine, whose other snapshots move too; or NULL
 */
void move_snapshots(const struct context *ctx, const json_t *jobs, const char *from)
{
	const json_t *to = from ? machines_in(ctx, "to") : NULL, *family;
	struct cluster *cluster;
	static struct pooled vol;
	struct history h = { .vol = &vol };
	static struct audit a;
	bool *unwanted = a.survey.view.unwanted;
	const struct machine *m;
	const char *uuid;
	size_t i;

	a = (struct audit){ .ctx = ctx, .is_order = true, .end = INT64_MAX };
	cluster = &a.survey.cluster;
	if (cluster_reach(cluster, to) || cluster_reach_all(cluster) ||
	    cluster_reach(cluster, WORDS(from)) || list_all(&a))
		return;
	for (i = 0; word_at(to, 0) && i < cluster->nr; i++)
		unwanted[i] = true;
	for (i = 0; word_at(to, i); i++)
		unwanted[cluster_find(cluster, word_at(to, i)) - cluster->all] = false;
	m = from ? cluster_find(cluster, from) : NULL;
	json_object_foreach(a.families, uuid, family) {
		if (!view_family(&a, uuid, &vol) ||
		    (!json_find(jobs, "uuid", uuid) &&
		     !(m && (any_lv(json_array_get(family, (size_t)(m - cluster->all))) ||
			     (!vol.primary && !a.lists[m - cluster->all])))))
			continue;
		read_history(&h, true);
		plan_family(&a, &h, true);
		if (awaited_upgrade(&h))
			warn("warning: some snapshots of volume %s can't move yet: %s", vol.name,
			     awaited_upgrade(&h));
	}
	run_jobs(&a);
	for (i = 0; i < json_array_size(a.jobs); i++)
		if (json_flag(json_array_get(a.jobs, i), "failed"))
			warn("warning: some snapshots of volume %s have not moved yet. %s",
			     json_text(json_array_get(a.jobs, i), "name"), "DST tries again");
}

/* ---- the timer ---- */

/* Returns a number that changes with the nodes of the primaries here, and with the snapshots. */
static uint32_t own_fingerprint(const struct context *ctx)
{
	const json_t *volumes = kept(running_status(ctx, NULL)), *item, *node;
	const json_t *paths = kept(pool_paths()), *pool;
	const char *text;
	uint32_t sum = 0;
	size_t i, k;

	json_array_foreach(volumes, i, item) {
		for_each_node(is_pooled_primary(item) ? item : NULL, k, node) {
			text = textf("%s %d", json_text(node, "uuid"), is_current(node));
			sum += crc32c(1, text, strlen(text));
		}
	}
	for (i = 0; word_at(paths, i); i++) {
		pool = kept(pool_watch(word_at(paths, i)));
		json_array_foreach(json_object_get(pool, "snapshots"), k, item) {
			text = textf("%s %s %s %s %d", json_text(item, "name"),
				     json_text(item, "state"), json_text(item, "damaged"),
				     json_text(item, "scrubbed"),
				     !!json_find(json_object_get(pool, "copies"), "uuid",
						 json_text(item, "uuid")));
			sum += *json_text(item, "auto") ? 0 : crc32c(1, text, strlen(text));
		}
		sum += (uint32_t)json_number(pool, "replicas");
	}
	return sum;
}

/* A lost machine of a deleted volume's snapshots gets the same time to return as any other. */
static bool is_overdue(const struct audit *a, const struct history *h, json_t *entry,
		       const json_t *before)
{
	const struct cluster_view *view = &a->survey.view;
	uint64_t since = json_number(before, "since") ?: (uint64_t)now_ms();
	json_t *pools = kept(json_array()), *snapshot;
	const struct machine *m;
	bool may_return = false;
	size_t i;

	if (!json_array_size(json_object_get(entry, "lacking")))
		return h->may_drop;
	json_object_set_new(entry, "since", number_json(since));
	json_array_foreach(h->snapshots, i, snapshot)
		json_array_extend(pools, split(json_text(snapshot, "pools"), "+"));
	for (i = 0, m = h->vol->cluster.all; i < (size_t)view->nr; i++, m++) {
		if (!why_unusable(m) || !has_word(pools, m->pool))
			continue;
		if (view->machines[i].maintenance)
			return false;
		may_return = true;
	}
	return h->may_drop && !is_outage(view) &&
	       (!may_return || (uint64_t)now_ms() >= since + view->heal_after_ms);
}

/* Sets the "volumes" of @memory, and returns when the next audit is due; 0 for never. */
static int64_t audit_own(struct audit *a, json_t *memory)
{
	const json_t *before = kept(json_incref(json_object_get(memory, "volumes"))), *family;
	json_t *volumes = kept(json_object()), *entry;
	static struct pooled vol;
	struct history h = { .vol = &vol };
	int64_t ms = 0;
	const char *uuid;

	json_object_foreach(a->families, uuid, family) {
		if (!view_family(a, uuid, &vol))
			continue;
		if (any_lv(vol.cluster.all->view) && !vol.primary)
			ms = ms ?: AUDIT_MS;
		if (!is_keeper(&vol))
			continue;
		read_history(&h, false);
		entry = assess_history(&h);
		json_object_set(entry, "deleted", json_boolean(!vol.primary));
		json_object_set(entry, "why",
				json_object_get(json_object_get(before, uuid), "why"));
		json_object_set(volumes, uuid, entry);
		plan_family(a, &h, is_overdue(a, &h, entry, json_object_get(before, uuid)));
		ms = json_integer_value(json_object_get(entry, "survive")) < MAX_MACHINES ?
		     RETRY_MS : ms ?: AUDIT_MS;
	}
	json_object_set(memory, "volumes", volumes);
	return ms ? now_ms() + ms : 0;
}

static void audit(struct audit *a, json_t *memory)
{
	json_object_set_new(memory, "fingerprint", number_json(own_fingerprint(a->ctx)));
	json_object_set_new(memory, "due_at",
			    json_integer(list_all(a) ? now_ms() + RETRY_MS : audit_own(a, memory)));
	if (json_array_size(a->jobs))
		json_object_set_new(memory, "due_at", json_integer(1));
	upkeep_store(memory);
}

/* Without @may_work, this only brings the status up to date: volumes heal first. */
int tend_snapshots(const struct context *ctx, bool may_work)
{
	int lock = lock_file("snapshots", false);
	json_t *memory = kept(upkeep_load()), *jobs, *job;
	uint64_t due = json_number(memory, "due_at");
	static struct audit a;
	size_t i;

	if (lock < 0 || (json_number(memory, "fingerprint") == own_fingerprint(ctx) &&
			 (!due || (uint64_t)now_ms() < due)))
		return 0;
	a = (struct audit){ .ctx = ctx };
	audit(&a, memory);
	a.end = now_ms() + WORK_MS;
	jobs = a.jobs;
	if (may_work && json_array_size(jobs)) {
		run_jobs(&a);
		json_array_foreach(jobs, i, job)
			json_object_set_new(json_object_get(json_object_get(memory, "volumes"),
							    json_text(job, "uuid")),
					    "why", json_string(json_text(job, "error")));
		audit(&a, memory);
	}
	survey_end(&a.survey);
	close(lock);
	return 0;
}
