// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume resize, for a volume in pools: enlarges the copies, resizes the volume, and gives
 * back to the pools what the copies no longer need. A machine that is away does its part later.
 * The timer does the same for a volume whose copies lack room for their checksums.
 */
#include <sys/param.h>
#include <unistd.h>

#include "cluster/journal.h"
#include "cmd/pooled.h"

#define FOR_CHECKSUMS	"checksums" /* in place of a pool, among the refusals of the journal */
#define VOLUMES_A_RUN	4	/* healing waits for them */

static bool has_data(const struct pooled *vol, const struct machine *machine)
{
	return json_is(copy_on(vol, machine), "role", "data") && node_on(vol, machine);
}

/* The pool of a failed node may still be readable, but take no changes. */
static bool can_grow(const struct pooled *vol, const struct machine *machine)
{
	return has_data(vol, machine) && !json_is(node_on(vol, machine), "state", "failed");
}

/* Only a node in service gets the new superblock, so only its copy can shrink. */
static bool is_in_service(const struct pooled *vol, const struct machine *machine)
{
	return has_data(vol, machine) && has_word(WORDS("in-sync", "syncing", "write-behind"),
						  json_text(node_on(vol, machine), "state"));
}

/* A node may have more slots than its share, and all of them need room for their checksums. */
static uint64_t disk_size_on(const struct pooled *vol, const struct machine *machine, uint64_t size)
{
	uint64_t has = size < json_number(vol->volume, "size") ? 0 :
		       json_number(node_on(vol, machine), "size");

	return disk_size_of(vol, MAX(has, slots_for(vol->volume, size, 0)));
}

static int check_machines(struct pooled *vol, uint64_t size)
{
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (can_grow(vol, m) && check_fits(vol, m, disk_size_on(vol, m, size)))
			return EXIT_REFUSED;
	return 0;
}

static int resize_on_primary(struct pooled *vol, uint64_t size)
{
	json_t *command = WORDS("volume", "resize", vol->name, "--local", "--fit-disks", "--size",
				number_word(size));

	return machine_run(&vol->cluster, vol->primary,
			   pass_options(vol->ctx, command, "size fit-disks"));
}

static bool is_absent(const struct pooled *vol, const struct machine *machine)
{
	if (why_unusable(machine))
		return !json_flag(node_on(vol, machine), "witness");
	return has_data(vol, machine) && !is_in_service(vol, machine);
}

static int note_absent(struct pooled *vol)
{
	struct machine *m;
	bool any = false;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (!is_absent(vol, m))
			continue;
		if (note_update(vol, m))
			return EXIT_REFUSED;
		warn("warning: %s gets the new size when it is back in service", m->name);
		any = true;
	}
	/* An idle volume notices a dead pool only when it commits something. */
	return any && resize_on_primary(vol, json_number(vol->volume, "size"));
}

/* Enlarges either the copies that are in service, or the others. */
static int grow_copies(struct pooled *vol, uint64_t size, bool in_service)
{
	struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (can_grow(vol, m) && is_in_service(vol, m) == in_service &&
		    json_number(copy_on(vol, m), "size") < disk_size_on(vol, m, size))
			machine_ask(m, WORDS("copy", "grow", vol->copy, "--size",
					     number_word(disk_size_on(vol, m, size))));
	return cluster_wait(&vol->cluster);
}

/* Cuts each copy to the size that the primary has for it now. This also undoes a refused growth. */
static int shrink_copies(struct pooled *vol)
{
	struct machine *m;
	uint64_t size;

	if (cluster_look(&vol->cluster, vol->name) || pooled_read(vol, vol->ctx) || check_runs(vol))
		return EXIT_REFUSED;
	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		if (!is_in_service(vol, m))
			continue;
		size = disk_size_of(vol, json_number(node_on(vol, m), "size"));
		if (size < json_number(copy_on(vol, m), "size"))
			machine_ask(m, WORDS("copy", "shrink", vol->copy, "--size",
					     number_word(size)));
	}
	return cluster_wait(&vol->cluster);
}

/*
 * Waits until the standbys of a shared volume have the new size. Skips remote ones that are cut off
 * from the primary: they get it when they reconnect.
 */
static int await_devices(struct pooled *vol, uint64_t size)
{
	const json_t *volume;
	struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		volume = running_on(vol, m);
		if (m != vol->primary && json_flag(volume, "shared") &&
		    (m == vol->cluster.all || json_flag(volume, "has_primary")))
			machine_ask(m, WORDS("volume", "wait", vol->name, "--until=up",
					     "--timeout=60", "--size", number_word(size)));
	}
	return cluster_wait(&vol->cluster);
}

static int resize(struct pooled *vol, uint64_t size)
{
	uint64_t now = json_number(vol->volume, "size");
	int status;

	if (size > json_number(vol->volume, "max_size"))
		return refuse("volume %s can't grow beyond %s, its --max-size. %s", vol->name,
			      sized(json_number(vol->volume, "max_size")),
			      "Copy its data to a new, larger volume");
	if (check_machines(vol, size))
		return EXIT_REFUSED;
	/* The primary explains what a smaller size needs, and changes nothing. */
	if (option(vol->ctx, "dry-run") || (size < now && !option(vol->ctx, "shrink")))
		return size < now && resize_on_primary(vol, size);
	if (await_given_up(vol) || note_absent(vol))
		return EXIT_REFUSED;
	/* If a copy that is out of service can't grow now, its note enlarges it later. */
	grow_copies(vol, size, false);
	status = grow_copies(vol, size, true) || resize_on_primary(vol, size);
	if (status || size <= now)
		status |= shrink_copies(vol);
	return status || await_devices(vol, size);
}

int pooled_resize(struct context *ctx)
{
	bool dry_run = option(ctx, "dry-run");
	static struct pooled vol;
	uint64_t size = 0;

	if (!option_size(ctx, "size", &size))
		return EXIT_USAGE;
	if (size % 4096)
		return refuse_odd_size(ctx, size);
	if (!size)
		return usage_error(ctx, "a volume in pools needs --size SIZE, a multiple of 4k");
	if (pooled_open(&vol, ctx, NULL) || check_runs(&vol))
		return EXIT_REFUSED;
	size = size_as_meant(option(ctx, "size"), size, json_number(vol.volume, "size"));
	if (resize(&vol, size))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s, s:o, s:b}", "resized", vol.name, "size",
					    number_json(size), "dry_run", dry_run));
	printf("%s: %s%s\n", vol.name, dry_run ? "would have " : "", sized(size));
	return 0;
}

/* Returns true if a copy lacks room for its checksums, and a resize would disturb nothing. */
static bool is_due(const json_t *volume)
{
	const json_t *node;
	bool lacks = false;
	size_t i;

	for_each_node(volume, i, node) {
		if (!has_word(WORDS("in-sync", "write-behind"), json_text(node, "state")))
			return false;
		lacks |= json_number(node, "checksums_lack") &&
			 is_pool_address(json_text(node, "where"), json_text(volume, "uuid"));
	}
	return lacks && !is_moving(volume);
}

/* Returns true for a clone that only serves to read or to write a snapshot. */
static bool is_short_lived(struct pooled *vol)
{
	const struct machine *m;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++)
		if (is_temporary_clone(copy_on(vol, m)) || *json_text(copy_on(vol, m), "rollback"))
			return true;
	return false;
}

static int keep_size(void *ctx, json_t *job)
{
	static struct pooled vol;
	int status = open_job(&vol, ctx, job) || pooled_open(&vol, vol.ctx, NULL) ||
		     check_runs(&vol) || pooled_find_copy(&vol);

	if (!status && is_due(vol.volume) && !is_short_lived(&vol)) {
		status = resize(&vol, json_number(vol.volume, "size"));
		if (!status && !vol.ctx->json)
			printf("%s: its copies have grown, to make room for checksums\n", vol.name);
	}
	cluster_close(&vol.cluster);
	return status;
}

/*
 * DST 1.0 has left no room for checksums in the copies of a volume with small extents. A failure is
 * no error: the status tells what is lacking, and the next try comes when a refusal expires. Each
 * run begins with another volume, so that those which fail do not hold up the rest.
 */
void make_room_for_checksums(const struct context *ctx)
{
	json_t *volumes = kept(running_status(ctx, NULL)), *jobs = kept(json_array());
	size_t nr = json_array_size(volumes), first = (size_t)now_ms(), i;
	struct context plain = *ctx;
	struct crew crew = { .work = keep_size, .arg = &plain };
	int lock = lock_file("healing", false);
	json_t *memory, *status;
	const char *uuid;

	if (lock < 0)
		return;
	memory = kept(memory_load());
	for (i = 0; i < nr && json_array_size(jobs) < VOLUMES_A_RUN; i++) {
		status = json_array_get(volumes, (first + i) % nr);
		uuid = json_text(status, "uuid");
		if (!is_pooled_primary(status) || !is_due(status) ||
		    was_refused(memory, uuid, FOR_CHECKSUMS))
			continue;
		note_refusal(memory, uuid, FOR_CHECKSUMS);
		json_array_append_new(jobs, json_pack("{s:s, s:s}", "name",
						      json_text(status, "name"), "uuid", uuid));
	}
	memory_store(memory);
	close(lock);
	plain.nopts = 0;
	crew_run(&crew, jobs);
}
