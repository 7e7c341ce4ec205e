// SPDX-License-Identifier: GPL-2.0
/*
 * Waits while a volume copies data, and shows the progress. This asks only the primary.
 */
#include <string.h>
#include <unistd.h>

#include "cluster/move.h"

#define PRINT_MS	10000
#define RECONNECT_MS	3000

/*
 * A new asynchronous copy is in sync at first. Within a second, it reconnects in write-behind mode,
 * and the volume may lack a quorum meanwhile. A copy that the volume needs stays in sync.
 */
bool is_about_to_reconnect(const json_t *status, const json_t *node)
{
	return json_is(status, "policy", "sites") && json_is(node, "state", "in-sync") &&
	       json_number(node, "since_ms") < RECONNECT_MS;
}

/* Returns a text that changes whenever the status on the primary may allow another step. */
const char *fingerprint_of(const json_t *status)
{
	const char *text = textf("%s %d %d", json_text(status, "state"),
				 json_flag(status, "has_votes"), is_moving(status));
	const json_t *node;
	size_t i;

	for_each_node(status, i, node)
		text = textf("%s %s %d", text, json_text(node, "state"),
			     is_about_to_reconnect(status, node));
	return text;
}

static int check_progress(const struct pooled *vol, const json_t *status, const json_t *node,
			  bool has_waited)
{
	const char *why = why_no_progress(status, node);

	if (node && has_waited && !json_number(node, "connections") &&
	    json_number(node, "since_ms") > SILENCE_MS)
		why = why ?: "the new node can't be reached";
	if (!why)
		return 0;
	return refuse("%s: volume %s has not finished copying: %s. %s", vol->primary->name,
		      vol->name, why, "See 'dstctl status' there, and repeat the command");
}

/**
 * await_news() - wait until the status on the primary has another fingerprint
 * @vol:	is open. This can take hours, so its lock is released
 * @ms:		the longest wait
 * @must_progress: refuse if the copying stands still
 * @to:		the machine that gets the data, or NULL
 *
 * Return: an exit status.
 */
int await_news(struct pooled *vol, int ms, bool must_progress, const struct machine *to)
{
	int64_t end = now_ms() + ms, first_print = now_ms() + PRINT_MS, print_at = first_print;
	const char *before = fingerprint_of(vol->volume);
	char text[MESSAGE_SIZE];
	const json_t *status;
	bool same = true;
	size_t count;

	if (cluster_lock(&vol->cluster, ""))
		return EXIT_REFUSED;
	for (count = kept_count(); same && now_ms() < end; kept_release(count)) {
		sleep(1);
		if (machine_run(&vol->cluster, vol->primary, WORDS("volume", "show", vol->name)))
			return EXIT_REFUSED;
		status = vol->primary->result;
		same = !strcmp(before, fingerprint_of(status));
		if (same && must_progress &&
		    check_progress(vol, status,
				   to ? machine_node(to, status, to == vol->primary) : NULL,
				   now_ms() >= first_print))
			return EXIT_REFUSED;
		if (now_ms() < print_at || vol->ctx->json || !*copying_text(status, text))
			continue;
		printf("%s: %s\n", vol->name, text);
		fflush(stdout);
		print_at = now_ms() + PRINT_MS;
	}
	return 0;
}
