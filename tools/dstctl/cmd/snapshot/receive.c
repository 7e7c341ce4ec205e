// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl snapshot receive. The volume stays as it is until all of the stream has come, and is
 * checked. A full stream goes into a new volume, which gets its name last. A difference is kept in
 * a temporary volume, and then written like a rollback: with a mark, which keeps all others from
 * opening the volume. If that is interrupted, a rollback to the base undoes it.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "cmd/snapshot/transport.h"
#include "cmd/volume/writer.h"

/* Has the volume that is open. */
static struct snapshot_job taken;
static struct rollback base = { .vol = &taken.vol };

static void close_volume(void)
{
	cluster_close(&taken.vol.cluster);
}

static int open_volume(const struct reception *r, const char *name)
{
	struct pooled *vol = &taken.vol;

	close_volume();
	if (open_job(vol, r->ctx, kept(json_pack("{s:s}", "name", name))))
		return EXIT_REFUSED;
	vol->uuid = NULL;
	if (reach_snapshots(&vol->cluster, name, NULL) || pooled_read(vol, vol->ctx))
		return EXIT_REFUSED;
	base.mark = json_number(vol->volume, "rollback");
	return 0;
}

/* Returns the snapshot of the open volume with this identity, or NULL. */
static const json_t *find_identity(const struct stream_snapshot *wanted)
{
	const json_t *all = all_snapshots(&taken.vol.cluster), *lv;
	const char *identity = identity_text(wanted);
	size_t i;

	json_array_foreach(all, i, lv)
		if (json_is(lv, "uuid", taken.vol.uuid ?: "") && json_is(lv, "state", "ready") &&
		    !strcmp(identity_of(lv), identity))
			return lv;
	return NULL;
}

static int take_received(const struct reception *r)
{
	const json_t *done = find_identity(&r->stream.header.snapshot);

	if (done) {
		complete_snapshot(&taken.vol.cluster, done);
		return 0;
	}
	taken.id = new_snapshot_id();
	taken.seconds = "60";
	taken.tag = textf(STREAM_TAG "=%s", identity_text(&r->stream.header.snapshot));
	return check_runs(&taken.vol) || await_resume(&taken.vol) || choose_holders(&taken) ||
	       take_snapshot(&taken);
}

/* ---- a difference ---- */

/* Returns true if the volume has the mark that an interrupted command has given it. */
static bool has_own_mark(const struct reception *r)
{
	return base.mark && (base.mark | ROLLBACK_WRITES) == json_number(r->state, "mark");
}

/* Only the primary can write. Nobody notices if a volume that is not open gets another one. */
static int become_primary(const struct reception *r)
{
	struct pooled *vol = &taken.vol;
	const char *name = r->ctx->args[0];
	struct utsname host;

	if (vol->primary == vol->cluster.all)
		return 0;
	if (!running_on(vol, vol->cluster.all))
		return refuse_with(EREMOTE, "volume %s runs on %s. Receive the stream there", name,
				   vol->primary->name);
	close_volume();
	uname(&host);
	if (run_dstctl(WORDS("volume", "demote", name, "--to", host.nodename)) ||
	    run_dstctl(WORDS("volume", "wait", name, "--until=primary", "--timeout=60")) ||
	    open_volume(r, name) || check_runs(vol))
		return EXIT_REFUSED;
	return vol->primary != vol->cluster.all &&
	       refuse("volume %s has moved to %s. Repeat the command", name, vol->primary->name);
}

static int check_closed(const struct reception *r)
{
	if (!has_own_mark(r) && check_no_rollback(&taken.vol.cluster, taken.vol.name, NULL))
		return EXIT_REFUSED;
	if (!base.mark && json_number(taken.vol.volume, "open") &&
	    json_array_size(json_object_get(taken.vol.volume, "services")))
		return refuse_with(EBUSY, "volume %s is in use on %s. Stop its services",
				   taken.vol.name, taken.vol.primary->name);
	return check_rollback_unused(&base);
}

static const char *last_received_text(void)
{
	const json_t *all = all_snapshots(&taken.vol.cluster), *lv;
	const char *text = "It has not received any";
	size_t i;

	json_array_foreach(all, i, lv)
		if (json_is(lv, "uuid", taken.vol.uuid) && *json_text(lv, STREAM_TAG))
			text = textf("It has last received %s, with the ID %08x there",
				     json_text(lv, "snapshot"), parse_identity(identity_of(lv)).id);
	return text;
}

static int open_with_base(const struct reception *r)
{
	const char *name = r->ctx->args[0];

	if (open_volume(r, name))
		return EXIT_REFUSED;
	if (!taken.vol.uuid)
		return refuse_with(ENOENT, "there is no volume %s, and the stream is a %s", name,
				   "difference. First receive its base in full");
	if (check_runs(&taken.vol))
		return EXIT_REFUSED;
	base.snapshot = find_identity(&r->stream.header.base);
	if (base.snapshot)
		return 0;
	return refuse_with(ENOENT,
			   "volume %s lacks the snapshot that the stream builds on, with the ID %08x at its source. %s. Receive the streams in order, or send the difference from a snapshot that both sides have",
			   name, r->stream.header.base.id, last_received_text());
}

/* Chunks that the volume does not share with its base may still be equal, as after a resync. */
static int compare_with_base(const struct reception *r, uint64_t *changed)
{
	const char *name = r->ctx->args[0], *clone = rollback_clone_name(taken.vol.uuid);
	struct update update = { .ranges = base.ranges, .block = 2 * MIB, .dry_run = true };
	int status, err = 0;

	base.cloned = true;
	status = remove_rollback_clone(&base) || start_rollback_clone(&base);
	close_volume();
	update.source = status ? -1 : open_volume_here(r->ctx, clone, O_RDONLY | O_DIRECT);
	status = update.source < 0 || (base.mark && store_mark(r->ctx, base.mark));
	update.target = status ? -1 : open_volume_here(r->ctx, name, O_RDONLY | O_DIRECT);
	if (update.target >= 0)
		err = disk_update(&update);
	close(update.source);
	close(update.target);
	*changed = update.changed;
	if (err || update.unreadable)
		refuse("can't compare volume %s with its snapshot. See 'dstctl status'", name);
	status = update.target < 0 || err || update.unreadable;
	return open_with_base(r) || remove_rollback_clone(&base) || status;
}

static int check_unchanged(const struct reception *r)
{
	const char *name = r->ctx->args[0];
	uint64_t changed = 0;

	free(base.ranges.all);
	base.ranges = (struct ranges){ 0 };
	if (await_resume(&taken.vol))
		return EXIT_REFUSED;
	find_rollback_ranges(&base);
	if (base.ranges.nr && compare_with_base(r, &changed))
		return EXIT_REFUSED;
	if (!changed)
		return 0;
	return refuse_with(ESTALE,
			   "volume %s has changed since its snapshot %s, which the stream builds on. 'dstctl snapshot rollback %s %s' undoes that, and keeps the changes as a snapshot",
			   name, json_text(base.snapshot, "snapshot"), name,
			   json_text(base.snapshot, "snapshot"));
}

/* The volume stays closed until its snapshot is taken, so that must fit before the first write. */
static int check_fits_after(uint64_t bytes)
{
	int status;

	taken.to_write = bytes;
	status = choose_holders(&taken);
	taken.to_write = 0;
	return status;
}

static int check_difference(const struct reception *r)
{
	const struct stream_header *header = &r->stream.header;

	if (open_with_base(r))
		return EXIT_REFUSED;
	if (header->size % json_number(taken.vol.volume, "block_size"))
		return refuse("volume %s has larger blocks than its source", r->ctx->args[0]);
	if (json_array_size(snapshots_called(&taken.vol.cluster, r->name, "ready")))
		return refuse_with(EEXIST,
				   "another snapshot %s@%s exists. 'dstctl snapshot receive %s NAME' gives the new one another name",
				   r->ctx->args[0], r->name, r->ctx->args[0]);
	if (check_closed(r) || become_primary(r) || open_with_base(r))
		return EXIT_REFUSED;
	/* With parts, a comparison reads the whole volume. So only begin_writes() makes one. */
	return !has_own_mark(r) && ((!has_parts(base.snapshot) && check_unchanged(r)) ||
				    check_fits_after(header->max_bytes));
}

static int grow_volume(const struct reception *r)
{
	if (json_number(status_here(r->ctx, r->ctx->args[0]), "size") >= r->stream.header.size)
		return 0;
	return run_dstctl(WORDS("volume", "resize", r->ctx->args[0], "--size",
				number_word(r->stream.header.size)));
}

/* The stream may have taken hours, so all is checked again. The mark then keeps it true. */
static int begin_writes(struct reception *r)
{
	uint64_t mark = (uint64_t)(arc4random_uniform(ROLLBACK_MAX_SERIAL) + 1) <<
			ROLLBACK_SERIAL_SHIFT;

	if (open_with_base(r) || check_closed(r) || become_primary(r) || open_with_base(r))
		return EXIT_REFUSED;
	if (has_own_mark(r) && json_number(r->state, "writes"))
		return 0;
	mark |= (uint32_t)strtoul(json_text(base.snapshot, "id"), NULL, 16);
	json_object_del(r->state, "writes");
	if (check_rollback_writable(&base) || store_reception(r, "mark", mark | ROLLBACK_WRITES))
		return EXIT_REFUSED;
	if (!set_rollback_mark(&base, mark) && !check_rollback_unused(&base) &&
	    !check_unchanged(r) && !check_fits_after(json_number(r->state, "spooled")) &&
	    !check_not_interrupted())
		return store_reception(r, "writes", 1);
	if (taken.vol.primary)
		remove_rollback_mark(&base);
	return EXIT_REFUSED;
}

static int write_difference(struct reception *r)
{
	uint64_t mark;
	int status, fd;

	if (grow_volume(r) || begin_writes(r))
		return EXIT_REFUSED;
	close_volume();
	mark = json_number(r->state, "mark");
	fd = store_mark(r->ctx, mark) || become_only_writer(r->ctx) ? -1 :
	     open_volume_here(r->ctx, r->ctx->args[0], O_WRONLY | O_EXCL);
	status = fd < 0 || apply_records(r, fd);
	close(fd);
	/* With ROLLBACK_WRITES, no snapshot would count as whole. */
	return status || store_mark(r->ctx, mark & ~ROLLBACK_WRITES) ||
	       open_volume(r, r->ctx->args[0]) || take_received(r) || remove_rollback_mark(&base);
}

/* ---- a full stream ---- */

static int check_full(const struct reception *r)
{
	if (!taken.vol.uuid && !status_here(r->ctx, r->ctx->args[0]))
		return 0;
	return refuse_with(EEXIST, "volume %s exists, and the stream is a full one. %s",
			   r->ctx->args[0], "Give another name, or send a difference");
}

static int give_name(const struct reception *r)
{
	int status = open_volume(r, r->staging) || take_received(r);

	close_volume();
	return status || run_dstctl(WORDS("volume", "set", r->staging, "--name", r->ctx->args[0]));
}

/* ---- the command ---- */

static int check_position(struct reception *r)
{
	const char *name = r->ctx->args[0];
	uint64_t from = r->stream.header.from;

	if (json_object_size(r->state) && json_number(r->state, "identity") != r->stream.identity)
		return refuse_with(EBUSY,
				   "another stream for volume %s was interrupted. Repeat its 'snapshot send' with --resume %s. Or 'dstctl snapshot receive %s --abort' gives it up",
				   name, reception_token(r), name);
	if (from && !json_object_size(r->state))
		return refuse("the stream lacks its start, and volume %s has none here. %s", name,
			      "Send it without --resume");
	if (from && from != json_number(r->state, "position"))
		return refuse("the stream goes on at another place. Send it with --resume %s",
			      reception_token(r));
	if (from || !json_object_size(r->state))
		return 0;
	json_object_del(r->state, "spooled");
	return store_reception(r, "position", 0);
}

static int refuse_unfinished(const struct reception *r)
{
	const char *name = r->ctx->args[0];

	close_volume();
	if (!*json_text(r->state, "uuid"))
		return EXIT_REFUSED;
	if (r->ctx->json)
		print_json(json_pack("{s:s, s:s}", "volume", name, "token", reception_token(r)));
	if (json_number(status_here(r->ctx, name), "rollback") && json_number(r->state, "writes"))
		return refuse_with(EAGAIN,
				   "volume %s can't be opened until this is complete. Repeat 'snapshot send' with --resume %s. Or go back with 'dstctl snapshot rollback %s %08x'",
				   name, reception_token(r), name,
				   (uint32_t)json_number(r->state, "mark"));
	return refuse_with(EAGAIN,
			   "volume %s is as it was. To go on, repeat 'snapshot send' with --resume %s, or give an intact copy of the whole stream. 'dstctl snapshot receive %s --abort' frees the room of what has come",
			   name, reception_token(r), name);
}

static int report(const struct reception *r)
{
	if (r->ctx->json)
		return print_json(json_pack("{s:s, s:s, s:o}", "volume", r->ctx->args[0],
					    "snapshot", r->name,
					    "received", number_json(r->stream.bytes)));
	printf("%s%s@%s: received %s\n", isatty(STDERR_FILENO) && isatty(STDOUT_FILENO) ?
	       "\033[K" : "", r->ctx->args[0], r->name, sized(r->stream.bytes));
	return 0;
}

/* An interrupted command may have come so far that only the cleaning is left. */
static int finish_repeated(struct reception *r, const json_t *snapshot)
{
	if (json_number(r->state, "identity") != r->stream.identity)
		return refuse_with(EEXIST, "volume %s has this snapshot already, as %s",
				   r->ctx->args[0], json_text(snapshot, "snapshot"));
	complete_snapshot(&taken.vol.cluster, snapshot);
	if (has_own_mark(r) && remove_rollback_mark(&base))
		return EXIT_REFUSED;
	close_volume();
	return end_reception(r) || report(r);
}

static int receive(struct reception *r)
{
	const struct stream_header *header = &r->stream.header;
	const json_t *snapshot;

	if (read_header(r))
		return EXIT_REFUSED;
	r->name = r->ctx->args[1] ?: header->name;
	taken.name = r->name;
	if (check_snapshot_name(r->name) || open_volume(r, r->ctx->args[0]))
		return EXIT_REFUSED;
	snapshot = find_identity(&header->snapshot);
	if (snapshot)
		return finish_repeated(r, snapshot);
	if ((header->has_base ? check_difference(r) : check_full(r)) || check_position(r))
		return EXIT_REFUSED;
	close_volume();
	if (provide_staging(r))
		return EXIT_REFUSED;
	if (stage_records(r) || (header->has_base ? write_difference(r) : give_name(r)))
		return refuse_unfinished(r);
	close_volume();
	return end_reception(r) || report(r) || check_no_more_input();
}

static int print_token(const struct reception *r)
{
	if (!json_object_size(r->state))
		return refuse_with(ENOENT, "no stream for volume %s was interrupted here",
				   r->ctx->args[0]);
	if (r->ctx->json)
		return print_json(json_pack("{s:s, s:s}", "volume", r->ctx->args[0], "token",
					    reception_token(r)));
	return puts(reception_token(r)) < 0;
}

/* The snapshot of a full stream may have been taken. It must not outlast its volume. */
static int abort_reception(struct reception *r)
{
	const char *name = r->ctx->args[0];
	uint64_t mark = json_number(status_here(r->ctx, name), "rollback");

	if (mark && (mark | ROLLBACK_WRITES) == json_number(r->state, "mark"))
		return refuse_with(EBUSY,
				   "volume %s has a part of the stream. First run '%s %s %08x'",
				   name, "dstctl snapshot rollback", name, (uint32_t)mark);
	if (*json_text(r->state, "uuid") && !json_number(r->state, "has_base") &&
	    (open_volume(r, r->staging) ||
	     (json_is(r->state, "uuid", taken.vol.uuid ?: "") &&
	      remove_snapshots(&taken.vol.cluster, all_snapshots(&taken.vol.cluster)))))
		return EXIT_REFUSED;
	close_volume();
	if (end_reception(r))
		return EXIT_REFUSED;
	return r->ctx->json ? print_json(json_pack("{s:s}", "aborted", name)) : 0;
}

int snapshot_receive(struct context *ctx)
{
	static struct reception r;

	r.ctx = ctx;
	if ((option(ctx, "token") || option(ctx, "abort")) &&
	    (ctx->nargs > 1 || ctx->nopts - ctx->json > 1))
		return usage_error(ctx, "give --token or --abort with only the volume");
	if (ctx->nargs > 1 && strchr(ctx->args[1], '/'))
		return usage_error(ctx, "'%s' is no name. To read a file, put '<' before it",
				   ctx->args[1]);
	if (check_volume_name(ctx->args[0]) || load_reception(&r))
		return EXIT_REFUSED;
	return option(ctx, "token") ? print_token(&r) :
	       option(ctx, "abort") ? abort_reception(&r) : receive(&r);
}
