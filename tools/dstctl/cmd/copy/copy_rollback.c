// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl copy rollback: the steps of a rollback on the primary. Without --from, it changes the
 * rollback mark (show/rollback.h) of the volume, and stops or starts its services. With --from, it
 * writes some ranges.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/snapshot/rollback.h"
#include "cmd/volume/writer.h"

#define SETTLE_MS	3000	/* for udev to close a device, or a shared one to get a setting */
#define POLL_US		50000

static const json_t *status_of(const struct context *ctx, const char *name)
{
	return json_array_get(kept(running_status(ctx, name)), 0);
}

/* While the mark is set, only the process that has stored it last can open the device. */
int store_mark(const struct context *ctx, uint64_t mark)
{
	DST_OPTS(dst_volume_settings, settings, .has_rollback = true, .rollback = mark);

	if (dst_volume__set(ctx->dst, ctx->args[0], &settings))
		return refused(ctx);
	if (!*dst_handle__warning(ctx->dst))
		return 0;
	return refuse_with(EAGAIN, "too few nodes of volume %s can store a change. %s",
			   ctx->args[0], "See 'dstctl status'");
}

static int await_unused(const struct context *ctx)
{
	int64_t end = now_ms() + SETTLE_MS;

	while (json_number(status_of(ctx, ctx->args[0]), "open")) {
		if (now_ms() > end)
			return refuse_with(EBUSY, "volume %s is in use. %s", ctx->args[0],
					   "Unmount it, or stop its guest, and repeat the command");
		usleep(POLL_US);
	}
	return 0;
}

static void control_services(const char *volume, const char *verb)
{
	json_t *units = kept(services_of(volume));

	if (json_array_size(units) && systemd_runs() && !systemctl(verb, units))
		warn("warning: the services of volume %s did not %s. See: journalctl -e", volume,
		     verb);
}

static int change_mark(const struct context *ctx, uint64_t old, uint64_t new)
{
	const char *name = ctx->args[0];

	if (new && !old) {
		control_services(name, "stop");
		if (await_unused(ctx)) {
			control_services(name, "start");
			return EXIT_REFUSED;
		}
	}
	if ((new && become_only_writer(ctx)) || store_mark(ctx, new))
		return EXIT_REFUSED;
	if (old && !new)
		control_services(name, "start");
	return ctx->json ? print_json(json_pack("{s:o}", "mark", number_json(new))) : 0;
}

/* Each argument after the first is a list of FIRST+COUNT, in chunks. */
static bool take_ranges(const struct context *ctx, struct ranges *ranges)
{
	uintmax_t first, count, end = 0;
	const char *text;
	int i, len;

	for (i = 1; i < ctx->nargs; i++) {
		for (text = ctx->args[i]; *text; text += len + (text[len] == ',')) {
			if (sscanf(text, "%14ju+%14ju%n", &first, &count, &len) != 2 || first < end)
				return false;
			end = first + count;
			ranges_add(ranges, first * CHUNK_SECTORS, end * CHUNK_SECTORS, false);
		}
	}
	return true;
}

/* The link in /dev/dst may not exist yet. */
static const char *device_of(const json_t *volume)
{
	char path[PATH_MAX];

	if (!realpath(textf("/sys/dev/block/%ju:%ju", (uintmax_t)json_number(volume, "major"),
			    (uintmax_t)json_number(volume, "minor")), path))
		return "";
	return textf("/dev%s", strrchr(path, '/'));
}

static int open_device(const char *path, int flags)
{
	int64_t end = now_ms() + SETTLE_MS;
	int fd;

	while ((fd = open(path, flags | O_DIRECT | O_CLOEXEC)) < 0 && now_ms() < end)
		usleep(POLL_US);
	if (fd < 0)
		refuse("can't open %s: %s", path, strerror(errno));
	return fd;
}

static int write_from(const char *path, const json_t *volume, struct update *update)
{
	int err = 0;

	update->block = (size_t)(2 * MIB * (json_number(volume, "data_shards") ?: 1));
	update->source = open_device(path, O_RDONLY);
	if (update->source < 0)
		return EXIT_REFUSED;
	update->target = open_device(device_of(volume), O_RDWR | O_EXCL);
	if (update->target >= 0) {
		err = disk_update(update);
		close(update->target);
	}
	close(update->source);
	if (err)
		return refuse_with(-err, "can't write to volume %s: %s. See 'dstctl status'",
				   json_text(volume, "name"), strerror(-err));
	return update->target < 0;
}

/*
 * Only a machine with DST 1.0 asks for this. It verifies no checksums. Closes the snapshot
 * afterwards, unless it was open. The pool is unlocked during the writes.
 */
static int write_from_snapshot(const char *name, const json_t *volume, struct update *update)
{
	struct pool pool;
	const json_t *snapshot = pool_open(&pool, name) ? NULL : ready_snapshot(&pool, name);
	int status;

	if (!snapshot || snapshot_map(&pool, snapshot))
		return EXIT_REFUSED;
	pool_unlock();
	status = write_from(snapshot_device(&pool, snapshot), volume, update);
	if (!json_flag(snapshot, "open") && !pool_open(&pool, name))
		snapshot_unmap(&pool, json_find(pool.snapshots, "name", name));
	return status;
}

static int write_from_clone(const struct context *ctx, const json_t *volume, struct update *update)
{
	const json_t *clone = status_of(ctx, rollback_clone_name(json_text(volume, "uuid")));

	return clone ? write_from(device_of(clone), volume, update) : refused(ctx);
}

static int write_ranges(const struct context *ctx, const json_t *volume, uint64_t mark)
{
	const char *from = option(ctx, "from");
	static struct update update;

	if (!take_ranges(ctx, &update.ranges))
		return usage_error(ctx, "give ascending ranges of chunks, such as 0+16,64+1");
	if (json_number(volume, "rollback") != mark || !(mark & ROLLBACK_WRITES))
		return refuse_with(ESTALE, "volume %s is not in this rollback", ctx->args[0]);
	if (store_mark(ctx, mark) || become_only_writer(ctx) ||
	    (strcmp(from, "clone") ? write_from_snapshot(from, volume, &update) :
				     write_from_clone(ctx, volume, &update)))
		return EXIT_REFUSED;
	return print_json(json_pack("{s:o, s:o, s:o}", "changed", number_json(update.changed),
				    "unreadable", number_json(update.unreadable),
				    "bad_offset", number_json(update.bad_offset)));
}

int copy_rollback(struct context *ctx)
{
	const json_t *volume;
	uint64_t mark = 0;

	if (!option_number(ctx, "mark", 0, INT64_MAX, &mark))
		return EXIT_USAGE;
	volume = status_of(ctx, ctx->args[0]);
	if (!volume)
		return refused(ctx);
	if (json_is(volume, "state", "standby"))
		return refuse_with(EREMOTE, "this machine is no longer the primary of volume %s",
				   ctx->args[0]);
	if (option(ctx, "from"))
		return write_ranges(ctx, volume, mark);
	return change_mark(ctx, json_number(volume, "rollback"), mark);
}
