// SPDX-License-Identifier: GPL-2.0
/*
 * The life of an export. The operator sets its goal, and the export takes steps towards it.
 *
 * A store that may have lost writes is never used again. The export ends all sessions, closes the
 * store, and opens it with a new instance id, from which each initiator learns of the loss.
 */
#include <stdlib.h>

#include "serve.h"

#define RETRY_MS	2000	/* after an error of the store or of an address */

static u64 failed_last_flushes;

struct export *export_find(const char *name)
{
	struct export *exp;

	list_for_each_entry(exp, &exports, list)
		if (!strcmp(exp->spec.config.name, name))
			return exp;
	return NULL;
}

/* Adds an export, which then opens its store. Returns false without memory or threads. */
bool export_new(const struct spec *spec)
{
	struct export *exp = calloc(1, sizeof(*exp));

	if (exp)
		exp->workers = workers_new();
	if (!exp || !exp->workers) {
		free(exp);
		return false;
	}
	exp->spec = *spec;
	dstb_arbiter_init(&exp->arb, &session_ops, &spec->config);
	exp->arb.suspended = true;
	exp->open_at = jiffies;
	list_add_tail(&exp->list, &exports);
	loop_changed();
	return true;
}

/* Takes new addresses, limits and allow-lists. @spec has the same store. */
void export_update(struct export *exp, const struct spec *spec)
{
	exp->spec.config = spec->config;
	memcpy(exp->spec.listen, spec->listen, sizeof(spec->listen));
	exp->arb.config.max_sessions = spec->config.max_sessions ?: DSTB_DEFAULT_SESSIONS;
	dstb_arbiter_set_access(&exp->arb, &spec->config.access);
	exp->listen_at = jiffies;
	loop_changed();
}

/* Returns why the export does not work as its settings say, or "". */
const char *export_error(const struct export *exp)
{
	static const char deleted[] =
		"its file was deleted or replaced. Its data is lost when the export ends";

	if (exp->deleted)
		return deleted;
	return *exp->listen_error ? exp->listen_error : exp->store_error;
}

/* Returns true if a job may use the store. */
bool export_is_open(const struct export *exp)
{
	return exp->step >= STEP_IDLE && exp->step <= STEP_FLUSHING;
}

/* Returns how many exports have ended with a flush that has failed. */
u64 exports_failed_last_flushes(void)
{
	return failed_last_flushes;
}

/* ---- the job ---- */

/* The step does not change while the job runs. */
static void run_job(struct job *job, u32 thread)
{
	static const struct dstb_wire_msg flush = { .op = DST_WIRE_FLUSH };
	struct export *exp = container_of(job, struct export, job);

	*exp->job_error = '\0';
	if (exp->step == STEP_OPENING)
		store_open(&exp->store, &exp->spec.store, exp->job_error);
	else if (exp->step == STEP_CLOSING)
		store_close(&exp->store);
	else if (!exp->spec.store.read_only)
		store_execute(&exp->store, &flush, NULL, thread);
}

static void job_done(struct job *job)
{
	container_of(job, struct export, job)->job_runs = false;
	loop_changed();
}

static void enter(struct export *exp, enum step step)
{
	exp->step = step;
	exp->since = jiffies;
	exp->busy_at = exp->since;
	exp->arb.suspended = step != STEP_SERVING;
	/* The store may have changed anywhere since the export has last served. */
	if (step == STEP_SERVING)
		dstb_recent_note_all(&exp->recent);
	dstb_session_request_kick_all(&exp->arb);
	loop_changed();
	if (step != STEP_OPENING && step != STEP_FLUSHING && step != STEP_CLOSING)
		return;
	exp->job = (struct job) { .run = run_job, .done = job_done };
	exp->job_runs = true;
	workers_add(exp->workers, GROUP_OTHER, &exp->job);
	workers_start(exp->workers);
}

/* ---- the steps ---- */

/* Keeps the message of an attempt, which is empty after a success. Logs only what is new. */
static void note_attempt(struct export *exp, char *kept, const char *error)
{
	if (*error && strcmp(kept, error))
		say("export %s: %s", exp->spec.config.name, error);
	strscpy(kept, error, ERROR_SIZE);
	if (*error)
		loop_changed();
}

static void open_listeners(struct export *exp)
{
	const struct spec *spec = &exp->spec;
	char error[ERROR_SIZE] = "";
	u32 i;

	if (exp->goal >= GOAL_LEAVE || (*exp->listen_error && !loop_due(exp->listen_at)))
		return;
	for (i = 0; i < spec->config.nr_listen; i++)
		listener_open(&spec->config.listen[i], spec->listen[i], error);
	note_attempt(exp, exp->listen_error, error);
	exp->listen_at = jiffies + RETRY_MS;
}

static bool listens(const struct export *exp)
{
	u32 i;

	for (i = 0; i < exp->spec.config.nr_listen; i++)
		if (listener_find(&exp->spec.config.listen[i]))
			return true;
	return false;
}

static void end_opening(struct export *exp)
{
	note_attempt(exp, exp->store_error, exp->job_error);
	exp->open_at = jiffies + (*exp->job_error ? RETRY_MS : RETRY_MS / 2);
	if (*exp->job_error) {
		enter(exp, STEP_CLOSED);
		return;
	}
	exp->instance = dstb_target_random_id();
	exp->arb.limits = exp->store.limits;
	/*
	 * The silence begins only now: until this open, an earlier process may have served a
	 * writer.
	 */
	dstb_silence_begin(&exp->arb.silence, jiffies, false);
	say("export %s: %s, %ju bytes, on %s%s", exp->spec.config.name, exp->spec.store.path,
	    (uintmax_t)exp->arb.limits.size << 9, exp->spec.listen[0],
	    exp->spec.config.nr_listen > 1 ? " and other addresses" : "");
	enter(exp, STEP_IDLE);
}

static void step_idle(struct export *exp)
{
	if (!exp->store.lost && exp->goal == GOAL_SERVE)
		enter(exp, STEP_SERVING);
	if (exp->head.busy || exp->step != STEP_IDLE ||
	    (!exp->store.lost && exp->goal < GOAL_LEAVE))
		return;
	if (exp->store.lost) {
		say("export %s: %s has failed (%s). Writes since the last flush may be lost",
		    exp->spec.config.name, exp->spec.store.path, strerror(exp->store.lost));
		exp->losses++;
		failed_last_flushes += exp->goal >= GOAL_LEAVE;
	}
	enter(exp, STEP_CLOSING);
}

/* Returns true if the initiators that were asked to leave have had their time. */
static bool time_is_up(struct export *exp)
{
	const struct session *sess;
	u32 running = 0;

	for_each_session(sess, exp)
		running += session_running(sess);
	return list_empty(&exp->arb.grants) || loop_due(exp->since + DSTB_LEAVE_MS) ||
	       (!running && loop_due(exp->busy_at + DSTB_IDLE_MS));
}

static void drain(struct export *exp, u32 status, const char *why)
{
	dstb_arbiter_end_all(&exp->arb, status, why);
	enter(exp, STEP_DRAINING);
}

/* For STEP_SERVING and STEP_SUSPENDING, in which sessions execute commands. */
static void serve(struct export *exp)
{
	enum step wanted = exp->goal == GOAL_SERVE ? STEP_SERVING : STEP_SUSPENDING;
	struct session *sess;

	if (exp->store.lost) {
		drain(exp, DST_WIRE_ESESSION, "the disk has lost its cache");
	} else if (exp->goal == GOAL_DROP) {
		drain(exp, DST_WIRE_EGONE, "the export was removed");
	} else if (exp->step != wanted) {
		enter(exp, wanted);
		for_each_session(sess, exp)
			if (wanted == STEP_SUSPENDING)
				session_ask_to_leave(sess);
	} else if (wanted == STEP_SUSPENDING && time_is_up(exp)) {
		drain(exp, DST_WIRE_ESUSPENDED, "the export is suspended");
	}
}

static void export_free(struct export *exp)
{
	list_del(&exp->list);
	workers_free(exp->workers);
	free(exp->head.data);
	free(exp);
	loop_changed();
}

static void take_step(struct export *exp)
{
	switch (exp->step) {
	case STEP_CLOSED:
		if (exp->goal >= GOAL_LEAVE)
			export_free(exp);
		else if (listens(exp) && loop_due(exp->open_at))
			enter(exp, STEP_OPENING);
		break;
	case STEP_OPENING:
		end_opening(exp);
		break;
	case STEP_IDLE:
		step_idle(exp);
		break;
	case STEP_SERVING:
	case STEP_SUSPENDING:
		serve(exp);
		break;
	case STEP_DRAINING:
		if (list_empty(&exp->arb.grants))
			enter(exp, STEP_FLUSHING);
		break;
	case STEP_FLUSHING:
		enter(exp, STEP_IDLE);
		break;
	case STEP_CLOSING:
		enter(exp, STEP_CLOSED);
	}
}

/* The export goes on, because the open file may be the last copy of the data. */
static void check_name(struct export *exp)
{
	bool before = exp->deleted;

	exp->deleted = export_is_open(exp) && file_is_deleted(&exp->store);
	if (exp->deleted && !before)
		say("export %s: %s", exp->spec.config.name, export_error(exp));
}

void exports_step(void)
{
	struct export *exp, *next;

	list_for_each_entry_safe(exp, next, &exports, list) {
		open_listeners(exp);
		check_name(exp);
		if (!exp->job_runs)
			take_step(exp);
	}
}
