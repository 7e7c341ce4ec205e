// SPDX-License-Identifier: GPL-2.0
/*
 * dst-serve: the start, signals, reloads and the main loop.
 */
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/io_class.h"
#include "common/text_file.h"
#include "serve.h"

#ifdef WITH_SYSTEMD
#include <systemd/sd-daemon.h>
#else
#define SD_LISTEN_FDS_START	3

static int sd_listen_fds(int unset)
{
	return 0;
}

static void sd_notify(int unset, const char *state)
{
}
#endif

#define START_MS	10000

static struct options options;
static struct config config;
static struct watch signals;
static enum { STARTING, RUNNING, STOPPING } phase;
static int exit_status;
static u64 failed_before;	/* exports_failed_last_flushes() when stop() began */

/* The options of the command line replace those in the file. */
static json_t *read_settings(char *error)
{
	struct file_error why;
	json_t *json;

	if (!options.file)
		return json_incref(options.json);
	json = read_json(options.file, &why);
	if (why.fault == FILE_DAMAGED || why.fault == FILE_EMPTY)
		fail(error, "%s. Correct the file", why.text);
	else if (!json)
		fail(error, "%s", why.text);
	json_object_update(json, options.json);
	return json;
}

/* Replaces the settings, the keys and the certificates. After an error nothing has changed. */
static bool load(void)
{
	struct config fresh = { 0 };
	char error[ERROR_SIZE];
	json_t *json = read_settings(error);

	if (!json)
		say("%s", error);
	else if (!config_parse(&fresh, json, error))
		say("%s%s%s", options.file ?: "", options.file ? ": " : "", error);
	else if (!tls_load(&fresh.tls, error))
		say("%s", error);
	else
		*error = '\0';
	config_free(*error ? &fresh : &config);
	if (!*error)
		config = fresh;
	return !*error;
}

/* Returns true if the sessions of an export can stay when it gets these settings. */
static bool is_compatible(const struct export *exp, const struct spec *spec)
{
	const struct spec *own = &exp->spec;

	return exp->goal < GOAL_LEAVE && !strcmp(own->config.name, spec->config.name) &&
	       !strcmp(own->store.path, spec->store.path) &&
	       !strcmp(own->store.nbd, spec->store.nbd) &&
	       own->config.read_only == spec->config.read_only &&
	       own->config.shared == spec->config.shared &&
	       (export_is_open(exp) || own->store.create == spec->store.create);
}

/* Updates each export from the settings, or makes it leave. start_exports() adds the others. */
static void apply(void)
{
	struct export *exp;
	size_t i;

	list_for_each_entry(exp, &exports, list) {
		for (i = 0; i < config.nr && !is_compatible(exp, &config.specs[i]); i++)
			;
		if (i == config.nr) {
			exp->goal = max_t(enum goal, exp->goal, GOAL_LEAVE);
			continue;
		}
		export_update(exp, &config.specs[i]);
		*config.specs[i].config.name = '\0';
	}
	loop_changed();
}

/* Returns true if an export that is being removed still has the name or the file. */
static bool must_wait(const struct spec *spec)
{
	const struct export *exp;

	list_for_each_entry(exp, &exports, list)
		if (exp->goal >= GOAL_LEAVE && (!strcmp(exp->spec.config.name, spec->config.name) ||
						!strcmp(exp->spec.store.path, spec->store.path)))
			return true;
	return false;
}

static void start_exports(void)
{
	struct spec *spec;

	for (spec = config.specs; spec < config.specs + config.nr; spec++) {
		if (!*spec->config.name || must_wait(spec))
			continue;
		if (!export_new(spec)) {
			say("export %s: out of memory or threads", spec->config.name);
			exit_status = EXIT_FAILURE;
		}
		*spec->config.name = '\0';
	}
}

static void stop(void)
{
	phase = STOPPING;
	failed_before = exports_failed_last_flushes();
	sd_notify(0, "STOPPING=1");
	config.nr = 0;
	apply();
}

static void signals_ready(struct watch *watch, u32 events)
{
	struct signalfd_siginfo info;

	if (read(watch->fd, &info, sizeof(info)) != sizeof(info))
		return;
	if (info.ssi_signo != SIGHUP && phase == STOPPING) {
		say("ending without a flush, because of a second signal");
		log_stop();
		_exit(EXIT_FAILURE);
	} else if (info.ssi_signo != SIGHUP) {
		stop();
	} else if (phase != STOPPING && load()) {
		say("the settings are reloaded");
		apply();
	} else if (phase != STOPPING) {
		say("the old settings stay");
	}
}

/*
 * With --config, an export that fails keeps trying, because its disk or its address may come later.
 * One that hangs does not keep the others from being ready.
 */
static void check_start(void)
{
	const struct export *exp;

	list_for_each_entry(exp, &exports, list) {
		if (*export_error(exp) && !options.file) {
			exit_status = EXIT_FAILURE;
			stop();
			return;
		}
		if (!*export_error(exp) && exp->step != STEP_SERVING &&
		    !(options.file && loop_due(exp->open_at + START_MS)))
			return;
	}
	phase = RUNNING;
	sd_notify(0, "READY=1");
}

/* Takes all steps that are possible now. */
static void run_steps(void)
{
	conns_send();
	while (loop_take_change()) {
		start_exports();
		/* Close unused listeners first: their address may conflict with a new one. */
		listeners_step();
		/* Exports come before connections, so that a failed store gets no new session. */
		exports_step();
		conns_step();
		control_step();
		if (phase == STARTING)
			check_start();
		conns_send();
		loop_arm();
	}
}

static bool set_up(char *error)
{
	struct rlimit files;
	sigset_t set;

	umask(077);
	/* Commands take and return up to a MiB all the time. That must not cost a system call. */
	mallopt(M_MMAP_THRESHOLD, 2 * DST_WIRE_MAX_REQUEST);
	mallopt(M_TRIM_THRESHOLD, 2 * DST_WIRE_MAX_WINDOW);
	mallopt(M_ARENA_MAX, 1);
	if (!getrlimit(RLIMIT_NOFILE, &files)) {
		files.rlim_cur = files.rlim_max;
		setrlimit(RLIMIT_NOFILE, &files);
	}
	listeners_inherit(SD_LISTEN_FDS_START, sd_listen_fds(1));
	/* The log may be a closed pipe, and a file may reach its limit. The calls report both. */
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	sigemptyset(&set);
	sigaddset(&set, SIGHUP);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGTERM);
	sigprocmask(SIG_BLOCK, &set, NULL);
	if (!log_start() || !loop_init() || !workers_init() ||
	    !watch_add(&signals, signalfd(-1, &set, SFD_CLOEXEC), EPOLLIN, signals_ready))
		return fail(error, "can't start: %s", strerror(errno));
	return control_init(error);
}

static int run(void)
{
	loop_changed();
	for (run_steps(); !list_empty(&exports) || (options.file && phase != STOPPING); run_steps())
		loop_wait(true);
	return exports_failed_last_flushes() != failed_before ? EXIT_FAILURE : exit_status;
}

int main(int argc, char **argv)
{
	int status = options_parse(&options, argc, argv);
	char error[ERROR_SIZE] = "";

	if (status >= 0)
		return status;
	use_default_io_class();
	if (!load())
		return EXIT_FAILURE;
	if (options.check)
		return EXIT_SUCCESS;
	status = set_up(error) ? run() : EXIT_FAILURE;
	if (*error)
		say("%s", error);
	log_stop();
	/* exit() would wait for a thread that hangs in a write to the log. */
	_exit(status);
}
