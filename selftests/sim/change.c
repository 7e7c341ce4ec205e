// SPDX-License-Identifier: GPL-2.0
/* sim: the events that change the members, the size or the policy, and so move extents. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "sim.h"

#define DATA_DISKS (SHARED - 1) /* all before SHARED, except that of the witness */
#define FIRST_SIZE 8 /* MiB, and so extents */
#define LARGEST 24 /* the volume does not grow beyond so many MiB */

bool pass_cancelled, pass_ever_cancelled;

/* A policy with its parameter "copies", or 0 if it has none. */
static const struct plan {
	const char *policy;
	unsigned int copies;
} plans[] = {
	{ "linear", 0 }, { "mirror", 0 }, { "mirror", 0 }, { "stripe", 1 }, { "stripe", 2 },
	{ "stripe", 2 }, { "spread", 1 }, { "spread", 2 }, { "spread", 2 }, { "spread", 2 },
	{ "spread", 3 }, { "random", 1 }, { "random", 2 }, { "random", 2 }, { "random", 2 },
	{ "random", 3 },
	/* Only with volume.write_behind: */
	{ "sites", 0 }, { "sites", 0 }, { "sites", 0 }, { "sites", 0 }, { "sites", 0 },
	{ "sites", 0 }, { "random", 2 }, { "random", 2 }, { "random", 3 }, { "random", 3 },
};

#define PLAIN_PLANS 16

static unsigned int copies_of(const struct plan *plan, unsigned int nodes)
{
	return plan->copies ?: strcmp(plan->policy, "linear") ? nodes : 1;
}

/* Returns the index of a plan that suits so many nodes. */
static unsigned int draw_plan(u64 *random, unsigned int nodes)
{
	unsigned int i;

	do {
		i = (unsigned int)(random_next(random) %
				   (volume.write_behind ? ARRAY_SIZE(plans) : PLAIN_PLANS));
	} while (plans[i].copies > nodes);
	return i;
}

/*
 * Two thirds of the scenarios have moves. Half of these have so little room that slots are reused.
 */
static void draw_moves(u64 seed)
{
	static const unsigned int sizes[] = { 1, 2, 3, 3, 3, 4, 4, 5 };
	u64 random = random_start(seed, 1004);
	unsigned int copies, columns, i;
	const struct plan *plan;

	volume.moves = (seed >= FIRST_MOVING_SEED && random_next(&random) % 3) ||
		       volume.write_behind;
	if (!volume.moves)
		return;
	volume.nr_disks = sizes[random_next(&random) % ARRAY_SIZE(sizes)];
	for (i = 0; i < volume.nr_disks; i++)
		volume.disks[i] = i + (i >= WITNESS);
	volume.witness = random_next(&random) % 4 < (volume.nr_disks % 2 ? 1U : 3U);
	plan = &plans[draw_plan(&random, volume.nr_disks)];
	copies = copies_of(plan, volume.nr_disks);
	volume.policy = plan->policy;
	volume.copies = plan->copies;
	volume.min_copies = copies > 1 && !(random_next(&random) % 5) ? 2 : 1;
	volume.heal = 5U << random_next(&random) % 4;
	volume.zones = random_next(&random) % 2;
	columns = strcmp(plan->policy, "stripe") ? 1 : volume.nr_disks / copies;
	volume.size = (FIRST_SIZE + columns - 1) / columns * columns;
	volume.mebibytes = volume.size;
	if (random_next(&random) % 2)
		volume.mebibytes = (volume.size * copies + volume.nr_disks - 1) / volume.nr_disks;
	for (i = 0; i < SHARED; i++)
		volume.extra[i] = i == WITNESS ? 0 : (unsigned int)(random_next(&random) % 4);
	say("extents move: %u of them, copies %u, heal %u s%s", volume.size, copies, volume.heal,
	    volume.zones ? ", a zone for each machine" : "");
}

/* A machine with a copy is at another site. Without moves, the volume is a mirror or "sites". */
static void draw_sites(u64 random)
{
	unsigned int ms = 1U << random_next(&random) % 6, far, m;

	if (!volume.moves) {
		volume.policy = random_next(&random) % 4 ? "sites" : "mirror";
		if (volume.nr_disks == 1 || !strcmp(volume.policy, "mirror")) {
			volume.nr_disks = 3;
			volume.disks[2] = 2;
			volume.witness = false;
		}
	}
	far = machine_of(volume.disks[volume.nr_disks - 1]);
	volume.far = BIT(far);
	/* A stripe can keep its copies apart only if both sites have as many nodes. */
	volume.zones |= !strcmp(volume.policy, "stripe") && volume.copies > 1 &&
			volume.nr_disks % 2;
	volume.zones |= !strcmp(volume.policy, "spread") && volume.copies > 2;
	for (m = 0; m < MACHINES; m++) {
		if (m == far)
			continue;
		links[m][far].distance_ms = ms;
		links[far][m].distance_ms = ms;
		link_update(m, far);
		link_update(far, m);
	}
	say("with write-behind copies; machine %u is %u ms away", far, ms);
}

void change_draw(u64 seed)
{
	u64 random = random_start(seed, 1005);

	volume.write_behind = seed >= FIRST_WRITE_BEHIND_SEED && random_next(&random) % 2;
	if (!volume.write_behind || random_next(&random) % 3 == 0)
		draw_moves(seed);
	if (volume.write_behind)
		draw_sites(random);
}

/* ---- running a command ---- */

static bool may_change(void)
{
	return volume.status.there && !operator_runs(CHANGE);
}

static int (*refusable)(struct dst_handle *dst, unsigned int a, unsigned int b);

/*
 * A new size needs all copies. Since the last status, one may have become slow or asynchronous, or
 * a write-behind one may have begun to get in sync.
 */
static bool has_just_lost_copy(struct dst_handle *dst)
{
	struct dst_handle *other = dst_handle__new(); /* @dst keeps its error */
	struct status status = status_of(other, VOLUME);

	dst_handle__free(other);
	return dst_handle__advice(dst) == DST_ADVICE_SLOW_COPY ||
	       status.asynchronous & volume.status.in_sync ||
	       volume.status.write_behind & ~status.write_behind;
}

/* The node is the last one in sync, and the others are write-behind. The refusal has advice. */
static bool leaves_only_write_behind(struct dst_handle *dst)
{
	return dst_handle__advice(dst) == DST_ADVICE_CATCH_UP && volume.status.write_behind;
}

/* Room may be missing, the policy may not accept the nodes, or another node may be leaving. */
static int run_refusable(struct dst_handle *dst, unsigned int a, unsigned int b)
{
	int err = refusable(dst, a, b);

	if (err == -EMEDIUMTYPE && refusable == node_replace &&
	    volume.extra[b] < volume.extra[volume.disks[a]])
		err = -ENOSPC;
	if (err != -ENOSPC && err != -EINVAL && (err != -EBUSY || !volume.status.leaving) &&
	    !(err == -EAGAIN && refusable == volume_resize && volume.write_behind &&
	      has_just_lost_copy(dst)) &&
	    !(err && leaves_only_write_behind(dst)))
		return err;
	say("    refused: %s", dst_handle__error(dst));
	return 0;
}

/* A quiesced volume keeps its size. */
static bool needs_service(command_fn *fn)
{
	return volume.status.info.quiesce_ms && fn == volume_resize;
}

/* A lower volume holds its requests while it grows. Fault points make that a disk that hangs. */
static bool stalls_disks(command_fn *fn)
{
	return fn == volume_resize && stacked && volume_has_delays();
}

/* With faults, DST may refuse the command. Without any, it must have a reason. */
static bool change(command_fn *fn, unsigned int a, unsigned int b)
{
	unsigned int m = (unsigned int)volume.home;
	bool owed = machines_are_good() && !operator_busy() && !oracle_may_refuse() &&
		    oracle_is_perfect() && !needs_service(fn) && !stalls_disks(fn);

	oracle_change();
	refusable = fn;
	if (!owed)
		operator_does(m, CHANGE, fn, a, b);
	else if (operator_did(m, CHANGE, volume.moves ? run_refusable : fn, a, b))
		finding("a healthy volume can't be changed");
	standby_disturb();
	return true;
}

/* ---- members ---- */

/* Returns a disk that the volume does not use. */
static unsigned int spare_disk(const struct event *e)
{
	unsigned int disk = e->b % SHARED;

	while ((volume_copies() | BIT(WITNESS)) & BIT(disk))
		disk = (disk + 1) % SHARED;
	return disk;
}

/* Returns how many nodes with data are not leaving. */
static unsigned int staying_nodes(void)
{
	return count(volume_copies() & ~volume.status.leaving);
}

bool node_is_replaced(struct event *e)
{
	unsigned int node = e->a % volume.nr_disks, disk;

	if (!may_change() || volume.nr_disks == DATA_DISKS)
		return false;
	disk = spare_disk(e);
	say("%u: node %u is replaced by disk %u", e->id, node, disk);
	oracle_ruin(disk);
	return change(node_replace, node, disk);
}

static int node_add(struct dst_handle *dst, unsigned int disk, unsigned int weight)
{
	DST_OPTS(dst_node_add_opts, opts, .overwrite = true, .weight = weight,
		 .zone = zone_of(disk));

	return dst_node__add(dst, VOLUME, where((unsigned int)volume.home, disk), &opts, NULL);
}

bool node_is_added(struct event *e)
{
	unsigned int disk;

	if (!may_change() || volume.nr_disks >= (volume.moves ? DATA_DISKS : 3))
		return false;
	disk = spare_disk(e);
	say("%u: disk %u is added", e->id, disk);
	oracle_ruin(disk);
	return change(node_add, disk, volume.moves ? 50U << e->c / 128 % 3 : 0);
}

static int node_remove(struct dst_handle *dst, unsigned int node, unsigned int unused)
{
	(void)unused;
	return dst_node__remove(dst, VOLUME, number_of(dst, node), NULL);
}

bool node_is_removed(struct event *e)
{
	unsigned int node = e->a % volume.nr_disks;

	/* Failover needs three votes. */
	if (!may_change() || staying_nodes() < (volume.moves ? 2 : 3) ||
	    (volume.failover_ms && staying_nodes() + volume.witness < 4))
		return false;
	say("%u: node %u is removed", e->id, node);
	return change(node_remove, node, 0);
}

/* ---- size ---- */

int volume_resize(struct dst_handle *dst, unsigned int mebibytes, unsigned int unused)
{
	DST_OPTS(dst_volume_resize_opts, opts, .size = (u64)mebibytes << 20, .shrink = !!mebibytes);
	int err;

	(void)unused;
	stacks_enlarge();
	err = dst_volume__resize(dst, VOLUME, &opts);
	if (err != -EBUSY || !strstr(dst_handle__error(dst), "is quiesced") ||
	    status_of(dst, VOLUME).info.quiesce_ms)
		return err;
	/* A quiesce whose time is over lasts until its end is committed. */
	sleep_until(now() + 10);
	return dst_volume__resize(dst, VOLUME, &opts);
}

/* With moves, the volume grows by a row, or loses the rows that the load does not use yet. */
bool disks_grow(struct event *e)
{
	const struct dst_volume_info *info = &volume.status.info;
	unsigned int size = (unsigned int)((info->size + volume_row(info)) >> 20);

	if (!volume.moves) {
		say("%u: all disks grow, and the volume is resized", e->id);
		disks_enlarge();
		return on_home("volume resize", volume_resize, 0);
	}
	if (!may_change())
		return false;
	if (size > LARGEST || (info->size > volume_used() && e->a % 2 && !volume.shared))
		size = (unsigned int)(volume_used() >> 20);
	say("%u: the volume is resized to %u MiB%s", e->id, size,
	    e->b % 3 ? "; its disks grow" : "");
	if (e->b % 3)
		disks_enlarge();
	return change(volume_resize, size, 0);
}

/* ---- policies and passes ---- */

static int set_policy(struct dst_handle *dst, unsigned int i, unsigned int min_copies)
{
	char texts[3][32];
	const char *const params[] = { texts[0], texts[1], texts[2] };

	DST_OPTS(dst_volume_settings, settings, .policy = plans[i].policy, .params = params,
		 .accept_data_loss = true);

	if (plans[i].copies)
		sprintf(texts[settings.nr_params++], "copies=%u", plans[i].copies);
	if (strcmp(plans[i].policy, "linear"))
		sprintf(texts[settings.nr_params++], "min_copies=%u", min_copies);
	if (!strcmp(plans[i].policy, "spread"))
		sprintf(texts[settings.nr_params++], "heal=%u", volume.heal);
	if (!strcmp(plans[i].policy, "sites"))
		sprintf(texts[settings.nr_params++], "backlog=%u", BACKLOG);
	if (!strcmp(plans[i].policy, "random") && volume.write_behind)
		sprintf(texts[settings.nr_params++], "write_behind=1");
	return dst_volume__set(dst, VOLUME, &settings);
}

/* The numbers of shards stay. */
static int set_parity_policy(struct dst_handle *dst, unsigned int random, unsigned int min_copies)
{
	char texts[4][32];
	const char *const params[] = { texts[0], texts[1], texts[2], texts[3] };

	DST_OPTS(dst_volume_settings, settings, .policy = random ? "random" : "spread",
		 .params = params, .nr_params = random ? 3 : 4);

	sprintf(texts[0], "data=%u", parity.data);
	sprintf(texts[1], "parity=%u", parity.spare);
	sprintf(texts[2], "min_copies=%u", min_copies);
	sprintf(texts[3], "heal=%u", volume.heal);
	return dst_volume__set(dst, VOLUME, &settings);
}

bool policy_changes(struct event *e)
{
	u64 random = random_start(e->a, 0);
	unsigned int i, copies, min_copies;

	if (!may_change())
		return false;
	if (parity.data) {
		min_copies = map_has(volume_copies(), 2) && !(e->b % 5) ? 2 : 1;
		say("%u: the policy becomes %s, min_copies %u", e->id,
		    e->a % 2 ? "random" : "spread", min_copies);
		return change(set_parity_policy, e->a % 2, min_copies);
	}
	i = draw_plan(&random, staying_nodes());
	copies = copies_of(&plans[i], staying_nodes());
	min_copies = copies > 1 && map_has(volume_copies(), 2) && !(e->b % 5) ? 2 : 1;
	say("%u: the policy becomes %s, copies %u, min_copies %u", e->id, plans[i].policy, copies,
	    min_copies);
	return change(set_policy, i, min_copies);
}

int volume_rebalance(struct dst_handle *dst, unsigned int end, unsigned int unused)
{
	DST_OPTS(dst_volume_rebalance_opts, opts, .end = end);

	(void)unused;
	return dst_volume__rebalance(dst, VOLUME, &opts);
}

int volume_pause(struct dst_handle *dst, unsigned int pause, unsigned int unused)
{
	DST_OPTS(dst_volume_settings, settings, .paused = pause ? DST_ON : DST_OFF);

	(void)unused;
	return dst_volume__set(dst, VOLUME, &settings);
}

bool pass_begins(struct event *e)
{
	say("%u: rebalance", e->id);
	return on_home(REBALANCE, volume_rebalance, 0);
}

bool pass_pauses(struct event *e)
{
	say("%u: resyncs and moves are paused", e->id);
	return on_home(REBALANCE, volume_pause, true);
}

void pass_goes_on(struct event *e)
{
	(void)e;
	on_home(REBALANCE, volume_pause, false);
}

bool pass_is_cancelled(struct event *e)
{
	say("%u: the pass is cancelled", e->id);
	pass_cancelled = true;
	pass_ever_cancelled = true;
	return on_home(REBALANCE, volume_rebalance, true);
}
