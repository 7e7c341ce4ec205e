// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl config restore: starts what was saved.
 *
 * Each volume starts in its own process, so all volumes wait for a dead machine at the same time.
 * An export can offer a volume, and a volume can use other volumes and exports of this machine. So
 * an object waits until the saved objects below it have started or failed.
 *
 * A round tries each object once. The configuration does not show all stacking, for example through
 * the device mapper. So if a round has started a volume, another round tries the failed objects.
 * At the end, the messages are printed in the order of the configuration.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/pooled.h"

enum kind { POLICY, EXPORT, VOLUME };

static const char *const kind_names[] = { "policy", "export", "volume" };

enum state {
	WAITING,	/* for the objects below it */
	SCANNING,	/* a volume waits for the inventory of the disks */
	STARTING,	/* the process of a volume runs */
	FAILED,		/* in this round */
	GIVEN_UP,	/* another round would not help, and the error was printed */
	DONE,		/* the object was started, or ran already */
};

/**
 * struct item - an object to restore
 * @saved:	its settings, and the last error of a policy or export
 * @kind:	what it is
 * @state:	how far it is
 * @child:	starts a volume, and has the messages of the last attempt
 */
struct item {
	struct saved saved;
	enum kind kind;
	enum state state;
	struct child child;
};

/**
 * struct plan - all objects to restore
 * @ctx:	the command line
 * @path:	of the configuration
 * @nr:		number of objects
 * @items:	the policies, then the exports, then the volumes
 * @places:	the index in @items for each name under which a volume or export can be a node
 * @inventory:	the disks of this machine
 * @spare_exports: see struct saved
 * @stale:	a volume needs an update of @inventory
 * @progress:	this round has started a volume
 * @status:	exit status for errors that belong to no object
 */
struct plan {
	const struct context *ctx;
	const char *path;
	size_t nr;
	struct item *items;
	json_t *places;
	struct inventory inventory;
	json_t *spare_exports;
	bool stale;
	bool progress;
	int status;
};

/* ---- stacking ---- */

/* The places are the link of a volume, export:NAME, and each listen address with /NAME. */
static void add_places(struct plan *plan, size_t index)
{
	const struct item *item = &plan->items[index];
	json_t *number = kept(number_json(index));
	const char *name = item->saved.name;
	const json_t *listen;
	size_t i;

	if (item->kind == VOLUME)
		json_object_set(plan->places, textf(LINK_FOLDER "%s", name), number);
	if (item->kind != EXPORT)
		return;
	json_object_set(plan->places, textf("export:%s", name), number);
	json_array_foreach(json_object_get(item->saved.json, "listen"), i, listen)
		json_object_set(plan->places, textf("%s/%s", json_string_value(listen), name),
				number);
}

/* Returns the length of @where without the options of an address, or the -partN of a link. */
static size_t place_length(const char *where)
{
	const char *part = strrchr(where, '-');

	if (!is_device_path(where))
		return strcspn(where, "?");
	if (part && !strncmp(part, "-part", 5) && part[5] &&
	    !part[5 + strspn(part + 5, "0123456789")])
		return (size_t)(part - where);
	return strlen(where);
}

static bool is_pending(const struct item *item)
{
	return item->state == WAITING || item->state == SCANNING || item->state == STARTING;
}

/* Returns true if @where names a saved object that this round may still start. */
static bool is_to_come(const struct plan *plan, const char *where)
{
	const json_t *index = json_object_getn(plan->places, where, place_length(where));

	return index && is_pending(&plan->items[json_integer_value(index)]);
}

static bool must_wait(const struct plan *plan, const struct item *item)
{
	const json_t *nodes = json_object_get(item->saved.json, "nodes");
	size_t i;

	if (item->kind == EXPORT)
		return is_to_come(plan, json_text(item->saved.json, "device"));
	for (i = 0; i < json_array_size(nodes); i++)
		if (is_to_come(plan, json_text(json_array_get(nodes, i), "where")))
			return true;
	return false;
}

/* ---- a round ---- */

static bool needs_inventory(const struct item *item)
{
	return !json_flag(item->saved.json, "raw") && !json_flag(item->saved.json, "attached");
}

/* A standby gets its device later. */
static bool has_device(const struct saved *volume)
{
	return !json_flag(volume->json, "attached");
}

/* Policies and exports wait for no disk and no machine, so this process starts them. */
static void begin(struct plan *plan, struct item *item)
{
	switch (item->kind) {
	case POLICY:
		item->state = start_policy(plan->ctx, &item->saved) ? FAILED : DONE;
		break;
	case EXPORT:
		item->state = start_export(plan->ctx, &item->saved) ? FAILED : DONE;
		break;
	case VOLUME:
		item->state = volume_runs(plan->ctx, &item->saved) ? DONE : SCANNING;
		child_free(&item->child);
		plan->stale |= item->state == SCANNING && needs_inventory(item);
		break;
	}
}

/* Begins each object that has nothing to wait for. Returns true if there was one. */
static bool begin_ready(struct plan *plan)
{
	struct item *item;
	bool any = false;

	for (item = plan->items; item < plan->items + plan->nr; item++) {
		if (item->state != WAITING || must_wait(plan, item))
			continue;
		begin(plan, item);
		any = true;
	}
	return any;
}

struct job {
	const struct plan *plan;
	struct saved *volume;
};

/* Runs in the child. It needs its own netlink socket. */
static int run_job(void *arg)
{
	const struct job *job = arg;
	struct context ctx = *job->plan->ctx;
	struct saved volume = {
		.name = job->volume->name, .json = job->volume->json,
		.spare_exports = job->plan->spare_exports,
	};

	ctx.dst = dst_handle__new();
	if (!ctx.dst)
		return EXIT_REFUSED;
	if (!start_volume(&ctx, &volume, &job->plan->inventory)) {
		if (has_device(&volume))
			wait_for_udev(volume.name);
		return 0;
	}
	return volume.why ? refuse("volume %s: %s", volume.name, volume.why) : EXIT_REFUSED;
}

/* Starts a process for each volume whose disks are known. @complete: the inventory is complete. */
static void start_jobs(struct plan *plan, bool complete)
{
	struct item *item;
	int err;

	for (item = plan->items; item < plan->items + plan->nr; item++) {
		struct job job = { plan, &item->saved };

		if (item->state != SCANNING)
			continue;
		if (!complete && needs_inventory(item) &&
		    !disks_are_in_place(&item->saved, &plan->inventory))
			continue;
		err = child_start(&item->child, run_job, &job);
		item->state = err ? FAILED : STARTING;
		free(item->saved.why);
		if (!err || asprintf(&item->saved.why, "can't start a process: %s",
				     strerror(-err)) < 0)
			item->saved.why = NULL;
		children_thin_out();
	}
}

static int link_volume(const struct dst_volume_info *info, void *status)
{
	if (info->major)
		*(int *)status |= add_links(info->major, info->minor);
	return 0;
}

/* Takes the results of the processes that have ended. Returns true if there was one. */
static bool finish_jobs(struct plan *plan)
{
	struct item *item;
	bool any = false;

	for (item = plan->items; item < plan->items + plan->nr; item++) {
		if (item->state != STARTING || item->child.pid)
			continue;
		any = true;
		item->state = FAILED;
		if (item->child.status)
			continue;
		/* Other objects may use the link. Old links go before the first volume is used. */
		if (!plan->progress)
			plan->status |= update_links();
		else
			dst_volume__for_each(plan->ctx->dst, item->saved.name, link_volume,
					     &plan->status);
		item->state = has_device(&item->saved) && check_link(item->saved.name) ? GIVEN_UP :
											 DONE;
		plan->progress = true;
	}
	return any;
}

static struct item *find_state(const struct plan *plan, enum state state)
{
	struct item *item;

	for (item = plan->items; item < plan->items + plan->nr; item++)
		if (item->state == state)
			return item;
	return NULL;
}

/* Starts what can start now, then waits for news. Returns false at the end of the round. */
static bool advance(struct plan *plan)
{
	struct item *item;
	int timeout_ms;

	/* Exports start first, or the inventory would mistake their disks for unused nodes. */
	while (begin_ready(plan))
		;
	/*
	 * The inventory opens disks exclusively, so it comes before the assemblies that need them.
	 */
	if (plan->stale)
		plan->status |= inventory_update(&plan->inventory);
	plan->stale = false;
	timeout_ms = inventory_check(&plan->inventory);
	start_jobs(plan, timeout_ms < 0);
	if (finish_jobs(plan))
		return true;
	if (find_state(plan, SCANNING) || find_state(plan, STARTING)) {
		children_wait(timeout_ms);
		return true;
	}
	/* If objects are left, they wait for each other. Try the first one all the same. */
	item = find_state(plan, WAITING);
	if (item)
		begin(plan, item);
	return item;
}

/* Tries each object that is left once. Returns true if another round may start more. */
static bool run_round(struct plan *plan)
{
	struct item *item;

	for (item = plan->items; item < plan->items + plan->nr; item++)
		if (item->state == FAILED)
			item->state = WAITING;
	inventory_forget_answers(&plan->inventory);
	plan->progress = false;
	while (advance(plan))
		;
	/* A standby may have become the primary since it has started. */
	if (plan->progress)
		plan->status |= update_links();
	return plan->progress && find_state(plan, FAILED);
}

/* ---- all of it ---- */

static int plan_array(struct plan *plan, const json_t *all, const char *key, enum kind kind)
{
	const json_t *array = json_object_get(all, key), *json;
	struct item *items;
	const char *why;
	size_t i;

	items = realloc(plan->items, (plan->nr + json_array_size(array) + 1) * sizeof(*items));
	if (!items)
		return refuse("out of memory");
	plan->items = items;
	for (i = 0; i < json_array_size(array); i++) {
		json = json_array_get(array, i);
		why = config_check_entry(key, json);
		if (why)
			refuse("%s: %s", plan->path, why);
		items[plan->nr++] = (struct item){
			.saved = { .name = json_text(json, "name"), .json = json }, .kind = kind,
			.state = why ? GIVEN_UP : WAITING,
		};
		if (!why)
			add_places(plan, plan->nr - 1);
	}
	return 0;
}

/*
 * Returns the exports that may have become nodes after the save. Each attached volume reads them,
 * so those with a known volume are left out.
 */
static json_t *find_spare_exports(const json_t *all)
{
	json_t *places = kept(json_object()), *spare = kept(json_array()), *export;
	const json_t *volume, *node;
	size_t i, k;

	json_array_foreach(json_object_get(all, "volumes"), i, volume)
		for_each_node(volume, k, node)
			json_object_set(places, json_text(node, "where"), json_true());
	json_array_foreach(json_object_get(all, "exports"), i, export)
		if (!json_flag(places, textf("export:%s", json_text(export, "name"))))
			json_array_append(spare, export);
	return spare;
}

static int make_plan(struct plan *plan, const json_t *all)
{
	plan->spare_exports = find_spare_exports(all);
	plan->places = kept(json_object());
	if (plan_array(plan, all, "policies", POLICY) || plan_array(plan, all, "exports", EXPORT) ||
	    plan_array(plan, all, "volumes", VOLUME))
		return EXIT_REFUSED;
	if (config_check_top(all))
		plan->status = refuse("%s: %s", plan->path, config_check_top(all));
	return 0;
}

/* Prints the messages of the last attempt. */
static void print_messages(const struct item *item)
{
	const char *why = item->saved.why;

	if (item->child.len)
		fwrite(item->child.output, item->child.len, 1, stderr);
	if (item->state != FAILED || (item->child.len && item->child.status > 0))
		return;
	if (!why && item->kind == VOLUME && item->child.status < 0)
		why = "the process that starts it was killed";
	refuse("%s %s: %s", kind_names[item->kind], item->saved.name,
	       why && *why ? why : "out of memory");
}

static int report_failures(const struct plan *plan)
{
	json_t *done = json_array(), *left = json_array();
	const struct item *item;
	int status = 0;

	for (item = plan->items; item < plan->items + plan->nr; item++) {
		print_messages(item);
		json_array_append_new(item->state == DONE ? done : left,
				      json_sprintf("%s %s", kind_names[item->kind],
						   item->saved.name));
		if (item->state != DONE)
			status = EXIT_REFUSED;
	}
	if (plan->ctx->json) {
		print_json(json_pack("{s:o, s:o}", "restored", done, "failed", left));
	} else {
		json_decref(done);
		json_decref(left);
	}
	return status;
}

/* Returns the configuration, or NULL after an error. A pool starts with an empty one. */
static json_t *read_config(struct plan *plan)
{
	bool with_pool = !plan->ctx->nargs && path_exists(POOL_FILE);
	struct file_error error;
	json_t *all = read_json(plan->path, &error);

	if (all && !config_check_frame(all))
		return all;
	if (all)
		file_fails(&error, FILE_DAMAGED, "%s: %s", plan->path, config_check_frame(all));
	json_decref(all);
	if (error.fault == FILE_EMPTY)
		plan->status = refuse("%s. %s", error.text,
				      "Restore it from a backup, or start all volumes and exports, and run 'dstctl config save'");
	else if (error.fault == FILE_DAMAGED)
		plan->status = refuse("%s. Nothing in the file starts until you correct it",
				      error.text);
	else if (error.fault == FILE_UNREADABLE || !with_pool)
		plan->status = refuse("%s", error.text);
	if (!with_pool)
		return NULL;
	return json_pack("{s:i, s:[], s:[], s:[]}", "version", CONFIG_VERSION, "policies",
			 "exports", "volumes");
}

static int restore_pools(json_t *config)
{
	const json_t *paths = kept(pool_paths());
	int status = end_interrupted_move(NULL, true);
	size_t i;

	for (i = 0; word_at(paths, i); i++)
		status |= restore_pool(word_at(paths, i), config);
	return end_interrupted_move(NULL, false) || status;
}

/*
 * Volumes must not wait for ssh, so pending notes are applied after they have started. If a note
 * had work to do, this returns -EAGAIN without a report: a volume that has failed to start may be
 * deleted now.
 */
static int restore(struct context *ctx, bool catches_up)
{
	struct plan plan = { .ctx = ctx, .path = ctx->nargs ? ctx->args[0] : CONFIG_FILE };
	json_t *all = read_config(&plan);
	int status;
	size_t i;

	if (!all)
		return EXIT_REFUSED;
	if (!ctx->nargs)
		plan.status |= restore_pools(all);
	plan.inventory.config = all;
	status = make_plan(&plan, all);
	if (!status) {
		status = load_keys(ctx, NULL);
		while (run_round(&plan))
			;
		status |= plan.status;
		if (catches_up && catch_up_at_boot())
			status = -EAGAIN;
		else
			status |= report_failures(&plan);
	}
	for (i = 0; i < plan.nr; i++) {
		free(plan.items[i].saved.why);
		child_free(&plan.items[i].child);
	}
	inventory_free(&plan.inventory);
	free(plan.items);
	json_decref(all);
	return status;
}

int config_restore(struct context *ctx)
{
	int status;

	if ((!ctx->nargs || !strcmp(ctx->args[0], CONFIG_FILE)) && claim_config())
		return EXIT_REFUSED;
	status = restore(ctx, !ctx->nargs && path_exists(POOL_FILE));
	return status == -EAGAIN ? restore(ctx, false) : status;
}
