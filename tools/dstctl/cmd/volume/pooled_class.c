// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume set --class: moves the copies of a volume to pools of another class, one after the
 * other. A copy stays on its machine if that has such a pool.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cmd/pooled.h"

#define RETURN_MS	120000	/* for the resync of what a copy has missed while it was switched */

static bool has_copy(const struct pooled *vol, const struct machine *machine)
{
	return node_on(vol, machine) && json_is(copy_on(vol, machine), "role", "data");
}

static bool is_in_sync(const json_t *volume)
{
	const json_t *node;
	size_t i;

	for_each_node(volume, i, node)
		if (!is_current(node))
			return false;
	return is_primary_status(volume) && !is_moving(volume);
}

/* Each copy is away for a moment, so the others must be complete. */
static int await_sync(struct pooled *vol, int ms)
{
	int64_t end = now_ms() + ms;

	while (!is_in_sync(vol->volume)) {
		if (now_ms() >= end)
			return refuse_with(EAGAIN, "volume %s has a node that is not in sync. %s",
					   vol->name, "Repeat the command when it is healthy");
		sleep(1);
		if (machine_run(&vol->cluster, vol->primary, WORDS("volume", "show", vol->name)))
			return EXIT_REFUSED;
		vol->volume = vol->primary->result;
	}
	return 0;
}

static json_t *move_words(const struct pooled *vol)
{
	return WORDS("copy", "move", vol->copy, "--class", option(vol->ctx, "class"));
}

/* Returns the machine for the copy on @from: itself if it has the class. NULL after an error. */
static const char *choose_target(struct survey *s, int index, const struct machine *from)
{
	const struct machine *m = cluster_locate(&s->cluster, from->pool);
	const json_t *status = json_array_get(s->statuses, (size_t)index);
	struct volume_view *v = &s->volumes[index];
	struct wish wish;
	int node = 0, to;

	while (node < v->nr - 1 && &s->cluster.all[v->nodes[node].machine] != m)
		node++;
	wish = wish_for(v, node);
	if (m && pool_for(&s->view.machines[m - s->cluster.all], &wish))
		return from->name;
	wish.services = v->has_services ? SERVICES_NEEDED : SERVICES_NONE;
	to = v->nodes[node].role == ROLE_COPY ? choose_machine(&s->view, &wish) : NO_INDEX;
	if (to == NO_INDEX) {
		refuse_with(ENOSPC, "no machine has %s for %s: %s. %s", class_text(wish.class),
			    node_text(status, node_in(status, node)), lacks_text(&s->view, &wish),
			    "'dstctl pool create DISK --class NAME' makes a pool");
		return NULL;
	}
	give_node(&s->view, &wish, to);
	v->nodes[node].machine = to;
	return s->view.machines[to].name;
}

/* Adds the target of each copy that has to move to @plan, by the name of its machine. */
static int make_plan(struct pooled *vol, struct survey *s, const char *class, json_t *plan)
{
	const char *target;
	json_t *command;
	struct machine *m;
	int index = 0;

	while (index < s->nr &&
	       !json_is(json_array_get(s->statuses, (size_t)index), "uuid", vol->uuid))
		index++;
	if (index == s->nr)
		return refuse("volume %s has just lost its primary. Repeat the command", vol->name);
	s->volumes[index].class = class;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (node_on(vol, m) && check_usable(m))
			return EXIT_REFUSED;
		if (!has_copy(vol, m) || is_of_class(json_object_get(m->view, "pool"), class))
			continue;
		target = choose_target(s, index, m);
		if (!target)
			return EXIT_REFUSED;
		command = move_words(vol);
		json_array_extend(command, WORDS("--dry-run"));
		if (target == m->name && machine_run(&vol->cluster, m, command))
			return EXIT_REFUSED;
		json_object_set_new(plan, m->name, json_string(target));
	}
	return 0;
}

static int replace_node(struct pooled *vol, struct machine *from, const char *to)
{
	json_t *command = WORDS("/proc/self/exe", "node", "replace", vol->name,
				number_of(node_on(vol, from)), "--on", to);
	struct program program;

	program_start_with(&program, command, -1, vol->ctx->json ? -1 : STDOUT_FILENO);
	program_wait(&program, -1);
	return program.status ? refuse("%s", program_error(&program)) : 0;
}

/* This can take hours, so the volume's lock is released first. */
static int move_copy(struct pooled *vol, const char *from, const char *to)
{
	struct machine *m = cluster_find(&vol->cluster, from);
	bool stays = !strcmp(from, to);

	if (!vol->ctx->json)
		printf("%s: the copy on %s %s to %s\n", vol->name, from,
		       option(vol->ctx, "dry-run") ? "would move" : "moves",
		       stays ? "another pool there" : to);
	fflush(stdout);
	if (option(vol->ctx, "dry-run"))
		return 0;
	return cluster_lock(&vol->cluster, "") ||
	       (stays ? machine_run(&vol->cluster, m, move_words(vol)) :
			replace_node(vol, m, to)) ||
	       reopen(vol) || await_sync(vol, RETURN_MS);
}

int volume_set_class(const struct context *ctx)
{
	json_t *plan = kept(json_object()), *to;
	static struct survey survey;
	static struct pooled vol;
	const char *class, *from;

	if (json_array_size(pass_options(ctx, kept(json_array()), "class dry-run wait")))
		return usage_error(ctx, "give --class without other settings");
	if (!option_class(ctx, &class))
		return EXIT_USAGE;
	if (!goes_to_pools(ctx))
		return refuse("volume %s is not in pools, so it has no class", ctx->args[0]);
	if (pooled_open(&vol, ctx, NULL) || check_runs(&vol) || await_sync(&vol, 0) ||
	    survey_take(&survey, NULL) || make_plan(&vol, &survey, class, plan))
		return EXIT_REFUSED;
	survey_end(&survey);
	if (json_flag(vol.volume, "no_wait") && json_object_size(plan))
		return refuse("with --no-wait on, requests may fail while a copy is switched. %s",
			      "Turn it off for the move");
	if (!option(ctx, "dry-run") &&
	    tag_copies(&vol, textf(CLASS_TAG "=%s", option(ctx, "class"))))
		return EXIT_REFUSED;
	json_object_foreach(plan, from, to)
		if (move_copy(&vol, from, json_string_value(to)))
			return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s, s:s, s:O}", "volume", vol.name, "class", class,
					    "moves", plan));
	if (!option(ctx, "dry-run"))
		printf("%s: all copies are in pools of %s\n", vol.name,
		       *class ? class_text(class) : "the default class");
	return 0;
}
