// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl monitor: runs a command when a volume or the pool needs the operator.
 *
 * It looks at states, not at events: an event only makes it look sooner. So it also reports what
 * happened before it started, and a lost event loses no alert. An alert is one reason to call the
 * operator, such as a failed node. A report includes all alerts that the volume has at that time.
 */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/journal.h"
#include "cmd/cmd.h"

#define POLL_MS		10000
#define SETTLE_MS	200			/* one failure causes several events */
#define RETRY_MS	60000			/* after the command has failed */
#define STEADY_MS	(600 * 1000)		/* outages are forgotten after that long */
#define FLAPS		5			/* so many outages are an alert */
#define DAMAGE_MS	(3600 * 1000)		/* repairs are an alert for that long */
#define MAX_LAG_MS	10000	/* an asynchronous copy that is further behind is slow */
#define URGENT_PERCENT	90	/* of a pool's data or metadata */
#define RUN_COMMAND	"exec timeout -k 5 60 /bin/sh -c \"$DST_MONITOR_COMMAND\""

/**
 * struct monitor - the state of the monitor
 * @ctx:	the command line
 * @delay_ms:	how long a problem must last that may end by itself
 * @repeat_ms:	after which an alert is reported again
 * @moves:	the position for read_moves()
 * @volumes:	by uuid: an object with "alerts", "links", "disks", "remind_at" and "retry_at". The
 *		alerts are by name, each with "event", "due_at" and "told". "remind_at" is 0 until a
 *		report. The links and the disks are by address: is_flapping(), has_new_damage()
 */
struct monitor {
	const struct context *ctx;
	int64_t delay_ms;
	int64_t repeat_ms;
	long moves;
	json_t *volumes;
};

/* Unlike SIG_IGN, a handler is not inherited by the command. */
static void ignore_signal(int number)
{
	(void)number;
}

/* Returns true if the command has succeeded. It gets @text on its standard input. */
static bool run_command(const char *command, const char *text)
{
	FILE *input;
	int status;

	setenv("DST_MONITOR_COMMAND", command, 1);
	input = popen(RUN_COMMAND, "w");
	if (input)
		fputs(text, input);
	status = input ? pclose(input) : -1;
	if (status)
		warn("warning: '%s' has failed with status %d", command,
		     WIFEXITED(status) ? WEXITSTATUS(status) : -1);
	return !status;
}

/* Prints a line, and runs the command. Returns false if that has failed. */
static bool report(const struct context *ctx, const char *event, const char *volume,
		   const char *summary, const char *text)
{
	json_t *json = json_pack("{s:s, s:s, s:s}", "event", event, "volume", volume, "summary",
				 summary);

	if (ctx->json)
		json_dumpf(json, stdout, JSON_COMPACT);
	else
		printf("%s: %s", event, summary);
	json_decref(json);
	putchar('\n');
	fflush(stdout);
	setenv("DST_EVENT", event, 1);
	setenv("DST_VOLUME", volume, 1);
	setenv("DST_SUMMARY", summary, 1);
	return !option(ctx, "run") || run_command(option(ctx, "run"), text);
}

/* The status also has the pool, the module, the configuration, and exports that do not run. */
static bool is_volume(const json_t *entry)
{
	return *json_text(entry, "uuid") && !json_is(entry, "state", "pool");
}

static bool report_volume(const struct context *ctx, const char *event, const json_t *volume)
{
	char summary[MESSAGE_SIZE], *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);
	bool told;

	if (!out)
		return false;
	print_status(out, volume, &(struct terminal){ .columns = 78 });
	fclose(out);
	snprintf(summary, sizeof(summary), "%s%s is %s: %s",
		 is_volume(volume) ? "volume " : json_is(volume, "state", "pool") ? "pool " : "",
		 json_text(volume, "name"), json_text(volume, "health"),
		 json_text(volume, "summary"));
	if (!strcmp(event, "node-flapping"))
		snprintf(summary, sizeof(summary), "volume %s loses a node again and again",
			 json_text(volume, "name"));
	if (!strcmp(event, "resync-paused"))
		snprintf(summary, sizeof(summary), "the resync of volume %s is paused",
			 json_text(volume, "name"));
	if (!strcmp(event, "node-full"))
		snprintf(summary, sizeof(summary), "a disk of volume %s has no space left",
			 json_text(volume, "name"));
	if (!strcmp(event, "node-damaged"))
		snprintf(summary, sizeof(summary), "a disk of volume %s has returned wrong data",
			 json_text(volume, "name"));
	if (!strcmp(event, "node-slow"))
		snprintf(summary, sizeof(summary), "a node of volume %s can't keep up",
			 json_text(volume, "name"));
	if (!strcmp(event, "packet-loss"))
		snprintf(summary, sizeof(summary), "a link of volume %s loses packets",
			 json_text(volume, "name"));
	if (!strcmp(event, "policy-missing") || !strcmp(event, "moves-stuck"))
		snprintf(summary, sizeof(summary), "volume %s can't move its data",
			 json_text(volume, "name"));
	told = report(ctx, event, json_text(volume, "name"), summary, text);
	free(text);
	return told;
}

/* Adds an alert to @alerts. One that is already in @before keeps its state. */
static void add_alert(json_t *alerts, const json_t *before, const char *event, const char *detail,
		      int64_t delay_ms)
{
	char name[MESSAGE_SIZE];
	json_t *alert;

	snprintf(name, sizeof(name), "%s %s", event, detail);
	alert = json_incref(json_object_get(before, name));
	if (!alert)
		alert = json_pack("{s:s, s:I, s:b}", "event", event, "due_at",
				  (json_int_t)(now_ms() + delay_ms), "told", false);
	json_object_set_new(alerts, name, alert);
}

/* Returns true if the node has had FLAPS outages, and no steady time between them or since. */
static bool is_flapping(json_t *links, const json_t *node)
{
	const json_t *before = json_object_get(links, json_text(node, "where"));
	uint64_t outages = json_number(node, "outages"), now = (uint64_t)now_ms();
	uint64_t first = json_number(before, "first"), last_at = json_number(before, "last_at");

	if (outages != json_number(before, "outages"))
		last_at = now;
	if (!before || outages < first || now - last_at > STEADY_MS)
		first = outages;
	json_object_set_new(links, json_text(node, "where"),
			    json_pack("{s:I, s:I, s:I}", "outages", (json_int_t)outages, "first",
				      (json_int_t)first, "last_at", (json_int_t)last_at));
	return outages - first >= FLAPS;
}

/* Returns true if blocks of the node were repaired within DAMAGE_MS, or before the first look. */
static bool has_new_damage(json_t *disks, const json_t *node)
{
	const json_t *before = json_object_get(disks, json_text(node, "where"));
	uint64_t repaired = json_number(node, "checksum_repaired"), now = (uint64_t)now_ms();
	uint64_t until = json_number(before, "until");

	if (repaired && repaired != json_number(before, "repaired"))
		until = now + DAMAGE_MS;
	json_object_set_new(disks, json_text(node, "where"),
			    json_pack("{s:o, s:o}", "repaired", number_json(repaired), "until",
				      number_json(until)));
	return now < until;
}

/* Returns true if the resync of a node runs, or waits for a pause or the policy. */
static bool is_in_resync(const json_t *node)
{
	return json_is(node, "state", "syncing") || json_flag(node, "resync_postponed");
}

static bool has_resync(const json_t *nodes)
{
	const json_t *node;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (is_in_resync(node))
			return true;
	return false;
}

static void add_error_alerts(const json_t *volume, const json_t *before, json_t *alerts)
{
	if (json_number(volume, "unreadable"))
		add_alert(alerts, before, "data-unreadable", "", 0);
	if (json_number(volume, "failed_writes"))
		add_alert(alerts, before, "data-unwritable", "", 0);
}

static void add_node_alerts(const struct monitor *monitor, const json_t *volume, json_t *state,
			    json_t *alerts)
{
	const json_t *before = json_object_get(state, "alerts");
	const json_t *nodes = json_object_get(volume, "nodes"), *node;
	size_t i;

	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (json_is(node, "state", "failed") || json_flag(node, "wants_replacement") ||
		    (json_flag(node, "needed") && json_flag(node, "failing")))
			add_alert(alerts, before, "node-failed", json_text(node, "where"), 0);
	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (json_flag(node, "full"))
			add_alert(alerts, before, "node-full", json_text(node, "where"), 0);
	add_error_alerts(volume, before, alerts);
	if (json_number(volume, "mismatched"))
		add_alert(alerts, before, "copies-differ", "", 0);
	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (!json_is(node, "state", "in-sync") && !is_in_resync(node) &&
		    !json_is(node, "state", "failed") && !json_is(node, "state", "write-behind") &&
		    !json_flag(node, "full") && !json_flag(node, "slow"))
			add_alert(alerts, before, "node-missing", json_text(node, "where"),
				  monitor->delay_ms);
	for (i = 0; (node = json_array_get(nodes, i)); i++)
		if (json_flag(node, "slow") ||
		    (json_is(node, "state", "write-behind") &&
		     json_number(node, "lag_ms") > MAX_LAG_MS))
			add_alert(alerts, before, "node-slow", json_text(node, "where"),
				  monitor->delay_ms);
	for (i = 0; (node = json_array_get(nodes, i)); i++) {
		if (json_number(node, "packet_loss") >= PACKET_LOSS)
			add_alert(alerts, before, "packet-loss", json_text(node, "where"),
				  monitor->delay_ms);
		if (is_flapping(json_object_get(state, "links"), node))
			add_alert(alerts, before, "node-flapping", json_text(node, "where"), 0);
		if (has_new_damage(json_object_get(state, "disks"), node))
			add_alert(alerts, before, "node-damaged", json_text(node, "where"), 0);
	}
}

/* The code of each problem is an event. A pool is reported again at URGENT_PERCENT. */
static void add_pool_alerts(const struct monitor *monitor, const json_t *pool, const json_t *before,
			    json_t *alerts)
{
	bool urgent = json_number(pool, "data_percent") >= URGENT_PERCENT ||
		      json_number(pool, "metadata_percent") >= URGENT_PERCENT;
	const json_t *problem;
	const char *code;
	size_t i;

	json_array_foreach(json_object_get(pool, "problems"), i, problem) {
		code = json_text(problem, "code");
		if (strncmp(code, "pool-", 5))
			continue;
		/* The pool is not active early in a boot, and LVM may be slow for a moment. */
		add_alert(alerts, before, code, "",
			  json_flag(pool, "active") ? 0 : monitor->delay_ms);
		if (urgent)
			add_alert(alerts, before, code, "urgent", 0);
	}
}

/* Returns the alerts of a volume, the worst first. A node that is syncing raises none. */
static json_t *find_alerts(const struct monitor *monitor, const json_t *volume, json_t *state)
{
	const json_t *before = json_object_get(state, "alerts");
	const json_t *nodes = json_object_get(volume, "nodes");
	json_t *alerts = json_object();
	char moved[32];

	if (json_flag(volume, "writes_lost"))
		add_alert(alerts, before, "writes-lost", "", 0);
	if (json_number(volume, "lost_extents"))
		add_alert(alerts, before, "extents-lost", "", 0);
	if (json_is(volume, "state", "pool"))
		add_pool_alerts(monitor, volume, before, alerts);
	else if (health_of(volume) == DOWN)
		add_alert(alerts, before, "down", "", monitor->delay_ms);
	/* The nodes of a fenced volume are healthy. A standby leaves its nodes to the primary. */
	if (json_is(volume, "state", "standby"))
		add_error_alerts(volume, before, alerts);
	else if (!json_is(volume, "state", "fenced"))
		add_node_alerts(monitor, volume, state, alerts);
	if (json_flag(volume, "module_missing") && health_of(volume) != DOWN)
		add_alert(alerts, before, "module-missing", "", monitor->delay_ms);
	if (json_find(json_object_get(volume, "problems"), "code", "config-broken") &&
	    health_of(volume) != DOWN)
		add_alert(alerts, before, "config-broken", "", monitor->delay_ms);
	if (json_flag(volume, "policy_missing"))
		add_alert(alerts, before, "policy-missing", "", monitor->delay_ms);
	/* The progress is part of the alert's name, so any progress restarts the delay. */
	snprintf(moved, sizeof(moved), "%ju", (uintmax_t)json_number(volume, "move_done"));
	if (json_flag(volume, "moves_stuck"))
		add_alert(alerts, before, "moves-stuck", moved, monitor->delay_ms);
	if (json_flag(volume, "resync_paused") && has_resync(nodes))
		add_alert(alerts, before, "resync-paused", "", monitor->delay_ms);
	if (json_flag(volume, "failover_blocked") && !has_resync(nodes))
		add_alert(alerts, before, "no-failover", "", monitor->delay_ms);
	if (json_number(volume, "unready_copies"))
		add_alert(alerts, before, "copy-unready", "", monitor->delay_ms);
	return alerts;
}

/* Returns the event to report now, or NULL. */
static const char *due_event(const json_t *state, const json_t *volume)
{
	uint64_t now = (uint64_t)now_ms(), remind_at = json_number(state, "remind_at"), due_at;
	json_t *alerts = json_object_get(state, "alerts"), *alert;
	const char *name;

	if (now < json_number(state, "retry_at"))
		return NULL;
	json_object_foreach(alerts, name, alert) {
		due_at = json_flag(alert, "told") ? remind_at : json_number(alert, "due_at");
		if (now >= due_at)
			return json_text(alert, "event");
	}
	if (!remind_at || json_object_size(alerts) || health_of(volume) != HEALTHY)
		return NULL;
	return "healthy";
}

static void check_volume(const struct monitor *monitor, const json_t *volume, json_t *state)
{
	json_t *alerts = find_alerts(monitor, volume, state), *alert;
	const char *event, *name;
	int64_t remind_at;

	json_object_set_new(state, "alerts", alerts);
	event = due_event(state, volume);
	if (!event)
		return;
	if (!report_volume(monitor->ctx, event, volume)) {
		json_object_set_new(state, "retry_at", json_integer(now_ms() + RETRY_MS));
		return;
	}
	json_object_foreach(alerts, name, alert)
		json_object_set_new(alert, "told", json_true());
	remind_at = json_object_size(alerts) ? now_ms() + monitor->repeat_ms : 0;
	json_object_set_new(state, "remind_at", json_integer(remind_at));
}

/*
 * Loads the primary's new policy. If that fails, an alert follows. The name comes from a disk, so
 * the library must not take it for a path. No policy of DST has a dot in its name.
 */
static void load_shipped_policy(const struct context *ctx, const char *name)
{
	if (!strpbrk(name, "./"))
		dst_policy__load(ctx->dst, name, NULL);
}

/* The operator must learn that a copy is on another machine now, even if all is healthy again. */
static void report_moves(struct monitor *monitor)
{
	json_t *events = read_moves(&monitor->moves), *event;
	char summary[MESSAGE_SIZE];
	size_t i;

	json_array_foreach(events, i, event) {
		snprintf(summary, sizeof(summary), "volume %s: %s", json_text(event, "name"),
			 json_text(event, "reason"));
		if (json_is(event, "new", "begun"))
			report(monitor->ctx, "node-rebuild", json_text(event, "name"), summary,
			       summary);
	}
	json_decref(events);
}

static void add_pools(const struct context *ctx, json_t *volumes)
{
	json_t *pools = pool_statuses(ctx, volumes, NULL);

	json_array_extend(volumes, pools);
	json_decref(pools);
}

/* Forgets the volumes that are gone. Returns an exit status. */
static int check_volumes(struct monitor *monitor)
{
	json_t *volumes = full_status(monitor->ctx, NULL), *states, *state;
	const json_t *volume;
	const char *key;
	size_t i;

	if (!volumes)
		return refused(monitor->ctx);
	report_moves(monitor);
	relocate_hosts(volumes);
	add_pools(monitor->ctx, volumes);
	states = json_object();
	for (i = 0; (volume = json_array_get(volumes, i)); i++) {
		key = json_text(volume, is_volume(volume) ? "uuid" : "name");
		state = json_incref(json_object_get(monitor->volumes, key));
		state = state ? state : json_pack("{s:{}, s:{}}", "links", "disks");
		if (json_is(volume, "state", "standby") &&
		    json_flag(volume, "standby_lacks_policy"))
			load_shipped_policy(monitor->ctx, json_text(volume, "policy"));
		check_volume(monitor, volume, state);
		json_object_set_new(states, key, state);
	}
	json_decref(monitor->volumes);
	monitor->volumes = states;
	json_decref(volumes);
	return 0;
}

/* Waits for an event, or POLL_MS. The module may be loaded or unloaded at any time. */
static void wait_for_event(const struct context *ctx, struct dst_events **events)
{
	struct pollfd more = { .events = POLLIN };
	int64_t end;

	if (!*events && (!module_is_loaded() || dst_events__open(ctx->dst, events))) {
		poll(NULL, 0, POLL_MS);
		return;
	}
	more.fd = dst_events__fd(*events);
	if (poll(&more, 1, POLL_MS) <= 0)
		return;
	for (end = now_ms() + SETTLE_MS; now_ms() < end;) {
		if (!await_change(*events, SETTLE_MS))
			continue;
		dst_events__close(*events);
		*events = NULL;
		return;
	}
}

int run_monitor(struct context *ctx)
{
	struct monitor monitor = { .ctx = ctx, .moves = -1 };
	struct dst_events *events = NULL;
	uint64_t delay = 60, repeat = 86400;
	int status;

	if (!option_number(ctx, "delay", 0, 86400, &delay) ||
	    !option_number(ctx, "repeat", 10, 31 * 86400, &repeat))
		return EXIT_USAGE;
	monitor.delay_ms = (int64_t)delay * 1000;
	monitor.repeat_ms = (int64_t)repeat * 1000;
	signal(SIGPIPE, ignore_signal);
	if (option(ctx, "test") && !option(ctx, "run"))
		return usage_error(ctx, "--test needs --run, with the command to test");
	if (option(ctx, "test"))
		return !report(ctx, "test", "", "this is a test", "Alerts of DST come this way.\n");
	while (!(status = check_volumes(&monitor)))
		wait_for_event(ctx, &events);
	dst_events__close(events);
	json_decref(monitor.volumes);
	return status;
}
