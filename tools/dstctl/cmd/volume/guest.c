// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume acquire, volume release, volume path, volume set --guest
 *
 * The module keeps a displaced machine from writing, whatever these commands do. They only keep a
 * guest that runs from being displaced by mistake.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "cmd/volume/forward_export.h"
#include "cmd/volume/guest.h"
#include "cmd/volume/writer.h"

#define CLAIM_MS	15000	/* after the failover time, for a standby to take over */
#define MAX_WAIT_MS	75000
#define DEVICE_MS	10000
#define POLL_US		20000

/**
 * struct acquisition - this machine is to write to a guest's disk
 * @ctx:	the command line
 * @vol:	the volume. Without pools, only its status is set, and that is of this machine
 * @ticket:	the new one of this machine
 */
struct acquisition {
	const struct context *ctx;
	struct pooled vol;
	uint64_t ticket;
};

static int check_is_guest(const json_t *volume)
{
	const char *name = json_text(volume, "name");

	if (json_flag(volume, "guest"))
		return 0;
	return refuse_with(EINVAL,
			   "volume %s is no guest's disk. 'dstctl volume set %s --guest' makes it one",
			   name, name);
}

static int name_in_pools(struct pooled *vol, enum dst_naming naming, uint64_t ticket)
{
	const char *host = naming == DST_NAMING_NOBODY ? NULL : own_host();

	return machine_run(&vol->cluster, vol->primary,
			   WORDS("volume", "writer", vol->name, "--as", naming_words[naming],
				 "--ticket", number_word(ticket), host ? "--host" : NULL, host));
}

/* Without pools there is no ssh. Each write of another machine takes the volume back. */
static int name_as_primary(const struct context *ctx, enum dst_naming naming, uint64_t ticket)
{
	const char *host = naming == DST_NAMING_NOBODY ? NULL : own_host();
	int64_t end = now_ms() + DEVICE_MS;
	int err;

	do
		err = dst_volume__promote(ctx->dst, ctx->args[0]) ?:
		      dst_volume__name_writer(ctx->dst, ctx->args[0], naming, ticket, host);
	while (err == -EREMOTE && now_ms() < end);
	return err ? refused(ctx) : 0;
}

static int name_writer(const struct context *ctx, struct pooled *vol, enum dst_naming naming,
		       uint64_t ticket)
{
	return vol->primary ? name_in_pools(vol, naming, ticket) :
			      name_as_primary(ctx, naming, ticket);
}

/* ---- acquire ---- */

/* The old host of the guest may have died a moment ago, and was the primary. */
static int await_primary(struct pooled *vol, const struct context *ctx)
{
	int64_t begin = now_ms(), ms;
	const struct machine *m;

	for (;; sleep(1)) {
		if (pooled_open(vol, ctx, NULL))
			return EXIT_REFUSED;
		for (m = vol->cluster.all, ms = 0; m < cluster_end(&vol->cluster); m++)
			if (running_on(vol, m))
				ms = CLAIM_MS +
				     (int64_t)json_number(running_on(vol, m), "failover_ms");
		if (vol->primary || now_ms() > begin + MIN(ms, MAX_WAIT_MS))
			return check_runs(vol);
	}
}

static int attach_here(struct pooled *vol)
{
	const json_t *addresses = addresses_of(vol);
	const struct context *ctx = vol->ctx;
	struct dst_volume_spec *spec;
	size_t i;
	int err;

	if (key_give(&vol->cluster, vol->key, vol->primary, vol->cluster.all))
		return EXIT_REFUSED;
	if (node_on(vol, vol->cluster.all))
		addresses = WORDS(textf("export:%s", vol->copy));
	err = dst_volume_spec__new(ctx->dst, vol->name, NULL, NULL, &spec);
	if (err)
		return refused(ctx);
	for (i = 0; !err && word_at(addresses, i); i++)
		err = dst_volume_spec__add_node(spec, word_at(addresses, i), NULL);
	err = err ?: dst_volume__attach(ctx->dst, spec, NULL);
	dst_volume_spec__free(spec);
	return err ? refused(ctx) : 0;
}

/* The device appears when this machine has reached the primary. */
static int await_device(const struct context *ctx, uint64_t ticket)
{
	int64_t end = now_ms() + DEVICE_MS;
	const json_t *volume;

	for (; now_ms() < end; usleep(POLL_US)) {
		volume = guest_status(ctx);
		if (json_flag(volume, "guest") && json_number(volume, "major") &&
		    json_flag(volume, "has_primary") && (!ticket || names_ticket(volume, ticket)))
			return 0;
	}
	return refuse_with(ETIMEDOUT,
			   "this machine does not hear from the primary of volume %s. See 'dstctl status'",
			   ctx->args[0]);
}

static int prepare_in_pools(struct acquisition *a)
{
	struct pooled *vol = &a->vol;

	vol->cluster.absent = ABSENT_ANY;
	if (await_primary(vol, a->ctx) || check_is_guest(vol->volume))
		return EXIT_REFUSED;
	if (is_async_on(vol, vol->cluster.all))
		return refuse("this machine is the second site of volume %s. %s", vol->name,
			      "Start its guest at the first site");
	return (!running_on(vol, vol->cluster.all) && attach_here(vol)) ||
	       add_forward_export(vol->ctx, vol->key) || await_device(a->ctx, 0);
}

/* Only the primary is sure to have the latest record. */
static int prepare_alone(struct acquisition *a)
{
	const struct context *ctx = a->ctx;

	if (!guest_status(ctx))
		return refused(ctx);
	if (check_is_guest(guest_status(ctx)))
		return EXIT_REFUSED;
	if (!option(ctx, "read") && dst_volume__promote(ctx->dst, ctx->args[0]))
		return refused(ctx);
	a->vol.volume = guest_status(ctx);
	return await_device(ctx, 0);
}

/* Returns the name of the other machine that has the device open with the ticket in @key. */
static const char *user_of(struct acquisition *a, const char *key, const char *host_key)
{
	uint64_t ticket = json_number(a->vol.volume, key);
	const json_t *volume;
	struct machine *m;

	if (!a->vol.primary && ticket && ticket != json_number(a->vol.volume, "ticket"))
		return *json_text(a->vol.volume, host_key) ? json_text(a->vol.volume, host_key) :
							     "another machine";
	for (m = a->vol.cluster.all + 1; ticket && m < cluster_end(&a->vol.cluster); m++) {
		volume = running_on(&a->vol, m);
		if (json_number(volume, "ticket") == ticket && json_number(volume, "open"))
			return m->name;
	}
	return NULL;
}

/* Returns true if the writer may run a guest, although it has not said so. */
static bool is_writer_unknown(struct acquisition *a)
{
	const struct machine *m = cluster_locate(&a->vol.cluster,
						 json_text(a->vol.volume, "writer"));

	return a->vol.primary && json_number(a->vol.volume, "writer_ticket") && (!m || m->away);
}

static int take_role(struct acquisition *a)
{
	const char *writer = user_of(a, "writer_ticket", "writer");
	const char *next = user_of(a, "next_ticket", "next_writer");
	uint64_t old = json_number(a->vol.volume, "writer_ticket");
	const struct context *ctx = a->ctx;
	bool follows = option(ctx, "next") && (writer || next || is_writer_unknown(a));

	if (!option(ctx, "next") && !option(ctx, "force") && (writer || next))
		return refuse_with(EBUSY, "volume %s is in use on %s. %s. %s", ctx->args[0],
				   writer ?: next, "End its guest there, and release it",
				   "With --force, the writes of that guest fail");
	if (set_ticket(ctx, a->ticket))
		return EXIT_REFUSED;
	/* A guest has migrated to the next writer, and has not written there yet. */
	if (follows && next && !writer && old &&
	    name_writer(ctx, &a->vol, DST_NAMING_NOBODY, old))
		return EXIT_REFUSED;
	if (name_writer(ctx, &a->vol, follows ? DST_NAMING_NEXT : DST_NAMING_WRITER, a->ticket) ||
	    await_device(ctx, a->ticket))
		return EXIT_REFUSED;
	return !follows && dst_volume__promote(ctx->dst, ctx->args[0]) ? refused(ctx) : 0;
}

/* A reader has a ticket that the record does not name. So it counts as having acquired the disk. */
static int become_reader(const struct acquisition *a)
{
	const json_t *volume = guest_status(a->ctx);

	return (!json_number(volume, "ticket") && !json_number(volume, "open") &&
		set_ticket(a->ctx, a->ticket)) || set_read_only(a->ctx, true);
}

static int report_writers(const struct context *ctx)
{
	const json_t *volume = guest_status(ctx);
	char text[MESSAGE_SIZE];

	if (wait_for_link(ctx->args[0]))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_incref((json_t *)volume));
	printf("%s: %s\n", json_text(volume, "device"), writers_text(volume, text));
	return 0;
}

static bool has_copy_here(const json_t *volume)
{
	const json_t *node;
	size_t i;

	for_each_node(volume, i, node)
		if (!json_flag(node, "witness") && json_flag(node, "local"))
			return true;
	return false;
}

/* The next command needs a primary. If no standby takes over, a failover does later. */
static void hand_over(const struct context *ctx)
{
	DST_OPTS(dst_volume_demote_opts, opts);
	int64_t end = now_ms() + DEVICE_MS;

	if (!is_primary_status(guest_status(ctx)) ||
	    dst_volume__demote(ctx->dst, ctx->args[0], &opts))
		return;
	while (!json_flag(guest_status(ctx), "has_primary") && now_ms() < end)
		usleep(POLL_US);
}

/* A machine without a copy attaches only for its guest. Else it would be in the way of a rename. */
static int leave(const struct context *ctx, const json_t *volume)
{
	const char *name = ctx->args[0];

	if (!pool_node_of(volume))
		return 0;
	if (!has_copy_here(volume) && !is_in_config("volumes", name)) {
		hand_over(ctx);
		if (dst_volume__stop(ctx->dst, name, NULL) || update_links())
			return refused(ctx);
	}
	return remove_forward_export(ctx);
}

int volume_acquire(struct context *ctx)
{
	static struct acquisition a;
	const json_t *before = guest_status(ctx);
	bool is_named;
	int status;

	if (!!option(ctx, "next") + !!option(ctx, "force") + !!option(ctx, "read") > 1)
		return usage_error(ctx, "give only one of --next, --force and --read");
	a.ctx = ctx;
	a.ticket = new_ticket();
	status = goes_to_pools(ctx) ? prepare_in_pools(&a) : prepare_alone(&a);
	is_named = names_ticket(a.vol.volume, json_number(before, "ticket"));
	if (!status && option(ctx, "read"))
		return (!is_named && become_reader(&a)) || report_writers(ctx);
	/* A manager may ask again for the disk of a guest that runs here. */
	if (!status && (option(ctx, "next") || option(ctx, "again")) && is_named &&
	    json_number(before, "open"))
		return report_writers(ctx);
	if (!status && !take_role(&a))
		return report_writers(ctx);
	if (!json_number(before, "ticket") && json_flag(guest_status(ctx), "guest") &&
	    !dst_volume__set_ticket(ctx->dst, ctx->args[0], 0))
		leave(ctx, guest_status(ctx));
	return EXIT_REFUSED;
}

/* ---- release ---- */

/* The record may keep a ticket that no machine has any more. That does no harm. */
static void strike_ticket(const struct context *ctx, const json_t *volume)
{
	static struct pooled vol = { .cluster.absent = ABSENT_ANY };
	uint64_t ticket = json_number(volume, "ticket");

	if (!names_ticket(volume, ticket))
		return;
	mute_errors(true);
	if (is_primary_status(volume) ||
	    (!getenv(STEP_VARIABLE) && goes_to_pools(ctx) && !pooled_open(&vol, ctx, NULL) &&
	     vol.primary))
		name_writer(ctx, &vol, DST_NAMING_NOBODY, ticket);
	mute_errors(false);
}

int volume_release(struct context *ctx)
{
	const json_t *volume = guest_status(ctx);

	if (!volume && dst_handle__errno(ctx->dst) != ENOENT)
		return refused(ctx);
	if ((volume && check_is_guest(volume)) ||
	    (json_number(volume, "major") && set_ticket(ctx, 0)))
		return EXIT_REFUSED;
	strike_ticket(ctx, volume);
	if (leave(ctx, volume))
		return EXIT_REFUSED;
	return ctx->json ? print_json(json_pack("{s:s}", "released", ctx->args[0])) : 0;
}

/*
 * A manager may leave a guest's disk acquired on a machine without a copy. That would be in the way
 * of a rename or a delete. @vol is open, and is read again.
 */
int detach_idle_hosts(struct pooled *vol)
{
	const json_t *volume;
	struct machine *m;
	bool any = false;

	for (m = vol->cluster.all; m < cluster_end(&vol->cluster); m++) {
		volume = running_on(vol, m);
		if (!json_flag(volume, "guest") || json_number(volume, "open") ||
		    json_is(copy_on(vol, m), "role", "data"))
			continue;
		if (machine_run(&vol->cluster, m, WORDS("volume", "release", vol->name)))
			return EXIT_REFUSED;
		any = true;
	}
	return any && await_primary(vol, vol->ctx);
}

/* The volume need not exist, so a manager can write the path into the definition of a guest. */
int volume_path(struct context *ctx)
{
	const char *device = textf(LINK_FOLDER "%s", ctx->args[0]);

	if (check_volume_name(ctx->args[0]))
		return EXIT_REFUSED;
	return ctx->json ? print_json(json_pack("{s:s}", "device", device)) : puts(device) < 0;
}

/* ---- set --guest ---- */

static int check_closed(const json_t *volume, const char *machine)
{
	if (!json_number(volume, "open"))
		return 0;
	return refuse_with(EBUSY, "volume %s is in use on %s. End that use first",
			   json_text(volume, "name"), machine);
}

static int make_guest_here(const struct context *ctx)
{
	DST_OPTS(dst_volume_settings, settings, .guest = true);
	const json_t *volume = guest_status(ctx);

	if (json_array_size(json_object_get(volume, "services")))
		return refuse("volume %s has services, which could not write. %s %s --remove'",
			      ctx->args[0], "First run 'dstctl volume services", ctx->args[0]);
	if (!json_flag(volume, "guest") && check_closed(volume, "this machine"))
		return EXIT_REFUSED;
	if (!json_flag(volume, "guest") && json_flag(volume, "shared") &&
	    json_flag(volume, "has_standby") && !getenv(STEP_VARIABLE))
		return refuse_with(EBUSY, "a standby may have the shared volume %s open. %s",
				   ctx->args[0], "First run 'dstctl volume stop' on each standby");
	if (dst_volume__set(ctx->dst, ctx->args[0], &settings))
		return refused(ctx);
	/* The primary starts the volume again, with another device. */
	for (int64_t end = now_ms() + DEVICE_MS; now_ms() < end; usleep(POLL_US))
		if (json_flag(guest_status(ctx), "guest") && is_primary_status(guest_status(ctx)) &&
		    (json_number(guest_status(ctx), "ticket") ||
		     dst_volume__set_ticket(ctx->dst, ctx->args[0], 0) != -EAGAIN))
			break;
	return await_device(ctx, 0) || wait_for_link(ctx->args[0]);
}

static int make_guest_in_pools(const struct context *ctx)
{
	static struct pooled vol;
	struct machine *m;

	if (pooled_open_settled(&vol, ctx, NULL) || check_runs(&vol))
		return EXIT_REFUSED;
	if (json_flag(vol.volume, "guest"))
		return 0;
	for (m = vol.cluster.all; m < cluster_end(&vol.cluster); m++)
		if (check_closed(running_on(&vol, m), m->name))
			return EXIT_REFUSED;
	return (json_flag(vol.volume, "shared") && check_no_other_standby(&vol)) ||
	       machine_run(&vol.cluster, vol.primary,
			   WORDS("volume", "set", vol.name, "--local", "--guest"));
}

int volume_set_guest(const struct context *ctx)
{
	if (json_array_size(pass_options(ctx, kept(json_array()), "guest local")))
		return usage_error(ctx, "give --guest without other settings");
	if (goes_to_pools(ctx) ? make_guest_in_pools(ctx) : make_guest_here(ctx))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s}", "changed", ctx->args[0]));
	printf("%s is a guest's disk. 'dstctl volume acquire %s' lets a machine write to it\n",
	       ctx->args[0], ctx->args[0]);
	return 0;
}
