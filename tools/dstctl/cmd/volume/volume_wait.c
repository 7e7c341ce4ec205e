// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume wait, volume scrub: wait for a state. Each event causes a check of the state.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

/* Also check the state without an event, because some changes have none. */
#define POLL_MS	500
#define COMMIT_MS 2000	/* for the nodes to store that sectors are no longer lost */
#define GROWTH_MS 60000	/* a standby reads the superblocks every ten seconds */

/*
 * Calls @check until it returns a value other than 0: 1 if the state is reached, -1 after an error
 * that was printed. Returns this value, or 0 if the time @end has come. @end is a time of now_ms(),
 * or 0 for no limit.
 */
int wait_until(const struct context *ctx, int64_t end, int (*check)(void *arg), void *arg)
{
	struct dst_events *events;
	int result;
	int64_t left;

	/* Listen for events before the first check, so that no change is missed. */
	if (dst_events__open(ctx->dst, &events)) {
		refused(ctx);
		return -1;
	}
	while (!(result = check(arg))) {
		left = end ? end - now_ms() : POLL_MS;
		if (left <= 0)
			break;
		if (await_change(events, left < POLL_MS ? (int)left : POLL_MS)) {
			refused(ctx);
			result = -1;
			break;
		}
	}
	dst_events__close(events);
	return result;
}

bool is_paused(const struct context *ctx, const char *name)
{
	json_t *volumes = running_status(ctx, name);
	const json_t *volume = json_array_get(volumes, 0);
	bool paused = json_flag(volume, "resync_paused");

	json_decref(volumes);
	return paused;
}

/* ---- size ---- */

struct growth {
	const struct context *ctx;
	uint64_t size;
};

/* A device that does not exist yet counts as grown: it will appear with the right size. */
static int has_size(const struct dst_volume_info *info, void *arg)
{
	const struct growth *growth = arg;
	char path[64], sectors[32];
	FILE *file;
	bool has;

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/size", info->major, info->minor);
	file = fopen(path, "re");
	if (!file)
		return 1;
	has = fgets(sectors, sizeof(sectors), file) &&
	      strtoull(sectors, NULL, 10) >= growth->size >> 9;
	fclose(file);
	return has;
}

static int check_size(void *arg)
{
	const struct context *ctx = ((struct growth *)arg)->ctx;
	int result = dst_volume__for_each(ctx->dst, ctx->args[0], has_size, arg);

	if (result < 0)
		refused(ctx);
	return result;
}

/* Waits until the device of the first argument has at least @size bytes. Returns an exit status. */
int wait_for_size(const struct context *ctx, uint64_t size)
{
	struct growth growth = { ctx, size };
	int result = wait_until(ctx, now_ms() + GROWTH_MS, check_size, &growth);

	if (!result)
		refuse("the device of volume %s still has its old size. See 'dstctl status'",
		       ctx->args[0]);
	return result > 0 ? 0 : EXIT_REFUSED;
}

/* ---- wait ---- */

struct wait {
	const struct context *ctx;
	const char *name;
	const char *until;
	json_t *volume;	/* its last status */
};

static int check_volume(void *arg)
{
	struct wait *wait = arg;
	json_t *volumes = running_status(wait->ctx, wait->name);

	if (!volumes) {
		refused(wait->ctx);
		return -1;
	}
	json_decref(wait->volume);
	wait->volume = json_incref(json_array_get(volumes, 0));
	json_decref(volumes);
	if (!wait->volume ||
	    (json_is(wait->volume, "state", "fenced") && !json_flag(wait->volume, "attached"))) {
		refuse("volume %s is fenced, and stays so until it is stopped", wait->name);
		return -1;
	}
	if (!strcmp(wait->until, "primary") || !strcmp(wait->until, "standby"))
		return json_is(wait->volume, "state", "standby") == !strcmp(wait->until, "standby");
	/* Only a standby of a shared volume serves requests. */
	if (json_is(wait->volume, "state", "standby") && !strcmp(wait->until, "up") &&
	    !json_flag(wait->volume, "shared"))
		return 0;
	if (!strcmp(wait->until, "active"))
		return json_is(wait->volume, "state", "active");
	if (!strcmp(wait->until, "up"))
		return health_of(wait->volume) != DOWN;
	return !missing_copies(wait->volume) && !json_number(wait->volume, "unverified") &&
	       !is_moving(wait->volume);
}

static const char *current_state(const json_t *volume)
{
	if (json_flag(volume, "resync_paused"))
		return "paused in its resync";
	if (json_flag(volume, "resync_deferred"))
		return "waiting for its policy to allow the resync";
	if (json_flag(volume, "moving"))
		return "moving data";
	if (is_moving(volume))
		return "waiting for a node to leave";
	if (json_is(volume, "state", "active") && json_number(volume, "unverified"))
		return "comparing its copies";
	return json_text(volume, "state");
}

int volume_wait(struct context *ctx)
{
	struct wait wait = { .ctx = ctx, .name = ctx->args[0], .until = option(ctx, "until") };
	uint64_t timeout = 0, size = 0;
	int result;

	if (strcmp(wait.until, "in-sync") && strcmp(wait.until, "up") &&
	    strcmp(wait.until, "active") && strcmp(wait.until, "primary") &&
	    strcmp(wait.until, "standby"))
		return usage_error(ctx,
				   "--until: '%s' is not in-sync, up, active, primary or standby",
				   wait.until);
	if (!option_number(ctx, "timeout", 1, 1000000, &timeout) ||
	    !option_size(ctx, "size", &size))
		return EXIT_USAGE;
	result = wait_until(ctx, timeout ? now_ms() + (int64_t)timeout * 1000 : 0, check_volume,
			    &wait);
	if (!result)
		refuse("volume %s is still %s after %ju s, not %s: dstctl status %s", wait.name,
		       current_state(wait.volume), (uintmax_t)timeout, wait.until, wait.name);
	if (result > 0 && size && wait_for_size(ctx, size))
		result = -1;
	/* Without udev, nothing else makes the link after a failover. */
	if (result > 0 && json_flag(wait.volume, "attached") &&
	    (json_number(wait.volume, "major") ? wait_for_link(wait.name) : update_links()))
		result = -1;
	if (result > 0 && ctx->json)
		print_json(json_incref(wait.volume));
	json_decref(wait.volume);
	return result > 0 ? 0 : EXIT_REFUSED;
}

/* ---- scrub ---- */

struct scrub {
	const struct context *ctx;
	uint64_t done;
	uint64_t total;
	uint64_t skipped;
	uint64_t errors;
	uint64_t repaired;
	uint64_t lost;
	bool unreadable;
	bool fenced;
	uint64_t mismatched;
};

static int copy_scrub(const struct dst_volume_info *info, void *arg)
{
	struct scrub *scrub = arg;

	scrub->done = info->scrub_done;
	scrub->total = info->scrub_total;
	scrub->skipped = info->scrub_skipped;
	scrub->errors = info->scrub_errors;
	scrub->repaired = info->last_scrub_repaired;
	scrub->lost = info->lost;
	scrub->unreadable = info->lost || (info->scrub_skipped && info->unreadable);
	scrub->mismatched = info->mismatched;
	scrub->fenced = info->state == DST_VOLUME_STATE_FENCED;
	return 0;
}

static int check_scrub(void *arg)
{
	struct scrub *scrub = arg;

	if (dst_volume__for_each(scrub->ctx->dst, scrub->ctx->args[0], copy_scrub, scrub)) {
		refused(scrub->ctx);
		return -1;
	}
	if (scrub->fenced) {
		refuse("volume %s is fenced, so its scrub has ended. See 'dstctl status'",
		       scrub->ctx->args[0]);
		return -1;
	}
	return scrub->done >= scrub->total;
}

static int check_nothing_lost(void *arg)
{
	const struct scrub *scrub = arg;

	return check_scrub(arg) < 0 ? -1 : !scrub->lost;
}

static int report_scrub(const struct scrub *scrub)
{
	const char *name = scrub->ctx->args[0];
	char text[96] = "nothing differs", compared[32], other[32], skipped[128] = "";
	uint64_t done = scrub->done - scrub->skipped;
	bool repaired = scrub->repaired == scrub->errors;
	bool good = !scrub->skipped && !scrub->lost && !scrub->mismatched;

	if (scrub->ctx->json) {
		print_json(json_pack("{s:s, s:I, s:I, s:I, s:b, s:I}", "volume", name, "compared",
				     (json_int_t)done, "skipped", (json_int_t)scrub->skipped,
				     "differed", (json_int_t)scrub->errors, "repaired",
				     scrub->errors && repaired, "lost", (json_int_t)scrub->lost));
		return good ? 0 : EXIT_REFUSED;
	}
	if (scrub->unreadable)
		strcpy(text, "some data can't be read ('dstctl status' shows what to do)");
	if (scrub->errors)
		snprintf(text, sizeof(text), repaired ? "%s differed and were repaired" :
			 "%s differ ('dstctl status' shows what to do)",
			 size_text(scrub->errors, other));
	if (scrub->skipped)
		snprintf(skipped, sizeof(skipped), "; %s not compared on every copy",
			 size_text(scrub->skipped, other));
	else if (scrub->mismatched && scrub->errors == scrub->repaired)
		strcpy(skipped,
		       "; but copies that differed may agree on wrong data ('dstctl status')");
	if (scrub->lost)
		snprintf(skipped + strlen(skipped), sizeof(skipped) - strlen(skipped),
			 "; %s are still lost", size_text(scrub->lost, other));
	size_text(done, compared);
	if (!good)
		return refuse("volume %s: %s compared, %s%s", name, compared, text, skipped);
	printf("volume %s: %s compared, %s\n", name, compared, text);
	return 0;
}

/* The sectors that a scrub has restored last count as lost until the next commit. */
static int await_scrub(struct scrub *scrub)
{
	if (wait_until(scrub->ctx, 0, check_scrub, scrub) <= 0 ||
	    (scrub->lost &&
	     wait_until(scrub->ctx, now_ms() + COMMIT_MS, check_nothing_lost, scrub) < 0))
		return EXIT_REFUSED;
	return report_scrub(scrub);
}

/* Starts a scrub of each volume that has none under way, unless only one of its copies is left. */
static int scrub_all(const struct context *ctx)
{
	json_t *volumes = module_is_loaded() ? running_status(ctx, NULL) : json_array();
	json_t *started = json_array();
	int status = volumes ? 0 : refused(ctx);
	const json_t *volume;
	const char *name;
	size_t i;

	for (i = 0; (volume = json_array_get(volumes, i)); i++) {
		name = json_text(volume, "name");
		if (!can_scrub(volume) || json_is(volume, "state", "standby") ||
		    json_number(volume, "scrub_done") < json_number(volume, "scrub_total"))
			continue;
		if (health_of(volume) == DOWN ||
		    (can_compare(volume) && working_copies(volume) < 2))
			warn("warning: volume %s is left out: it is %s", name,
			     json_text(volume, "health"));
		else if (dst_volume__scrub(ctx->dst, name, NULL))
			status = refused(ctx);
		else
			json_array_append_new(started, json_string(name));
	}
	json_decref(volumes);
	if (ctx->json)
		return print_json(json_pack("{s:o}", "started", started)) | status;
	json_decref(started);
	return status;
}

/* Returns what a repair may destroy. Returns NULL if it needs no consent, or will be refused. */
static const char *risk_of_repair(const struct context *ctx)
{
	const json_t *volume;
	json_t *volumes;
	bool votes;

	if (option(ctx, "wrong"))
		return "THE MISMATCHED SECTORS OF THE NAMED NODE ARE OVERWRITTEN";
	if (option(ctx, "source"))
		return "THE VERSION THAT YOU DO NOT CHOOSE IS OVERWRITTEN";
	volumes = running_status(ctx, ctx->args[0]);
	volume = json_array_get(volumes, 0);
	votes = !volume ||
		(!json_number(volume, "data_shards") && json_number(volume, "copies") > 2);
	json_decref(volumes);
	return votes ? "THE MAJORITY OVERWRITES THE OTHER COPIES, EVEN IF IT IS WRONG" : NULL;
}

int volume_scrub(struct context *ctx)
{
	bool repair = option(ctx, "repair"), end = option(ctx, "stop");
	bool consents = option(ctx, "accept-data-loss");
	struct scrub scrub = { .ctx = ctx };
	uint64_t source = 0, wrong = 0;
	const char *risk;

	DST_OPTS(dst_volume_scrub_opts, opts, .repair = repair, .end = end,
		 .accept = consents && !repair);
	if (!option_number(ctx, "source", 0, 255, &source) ||
	    !option_number(ctx, "wrong", 0, 255, &wrong))
		return EXIT_USAGE;
	if (option(ctx, "source") && !repair)
		return usage_error(ctx, "--source needs --repair");
	if (option(ctx, "wrong") && !repair)
		return usage_error(ctx, "--wrong needs --repair");
	if (!ctx->nargs == !option(ctx, "all"))
		return usage_error(ctx, "give either VOL or --all");
	if (!ctx->nargs && (end || repair || opts.accept || option(ctx, "wait")))
		return usage_error(ctx, "--all can't be combined with other options");
	if (!ctx->nargs)
		return scrub_all(ctx);
	if (end && (repair || opts.accept || option(ctx, "wait")))
		return usage_error(ctx, "--stop can't be combined with other options");
	risk = repair && !consents ? risk_of_repair(ctx) : NULL;
	if (risk)
		return usage_error(ctx, "missing option --accept-data-loss: %s", risk);
	opts.has_source = option(ctx, "source");
	opts.source = (uint8_t)source;
	opts.has_wrong = option(ctx, "wrong");
	opts.wrong = (uint8_t)wrong;
	if (dst_volume__scrub(ctx->dst, ctx->args[0], &opts))
		return refused(ctx);
	if (!end && is_paused(ctx, ctx->args[0]))
		warn("warning: the scrub is paused. To go on: dstctl volume set %s --resync resume",
		     ctx->args[0]);
	if (option(ctx, "wait"))
		return await_scrub(&scrub);
	if (ctx->json)
		return print_json(json_pack("{s:s}", end ? "stopped" : "started", ctx->args[0]));
	return 0;
}
