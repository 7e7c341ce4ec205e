// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/crew.h"

#define STAGGER_MS	100	/* sshd drops connections while ten others are logging in */

/* A worker ends with its command, and its agents then complete the steps that run. */
static void work(const struct crew *crew, json_t *job, int result, pid_t parent)
{
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(EXIT_REFUSED);
	json_object_set(job, "failed", json_boolean(crew->work(crew->arg, job)));
	if (json_flag(job, "failed"))
		json_object_set_new(job, "error", text_json(last_error()));
	fflush(stdout);
	_exit(!!json_dumpfd(job, result, JSON_COMPACT));
}

/* The crew must have room. A job whose worker can't start ends as failed. */
void crew_start(struct crew *crew, json_t *job)
{
	struct worker *new = &crew->workers[crew->nr];
	pid_t parent = getpid();

	if (crew->nr++)
		usleep(STAGGER_MS * 1000);
	fflush(stdout);
	*new = (struct worker){ .job = job, .result = memfd_create("job", MFD_CLOEXEC) };
	new->pid = new->result < 0 ? -1 : fork();
	if (!new->pid)
		work(crew, job, new->result, parent);
	new->ended = new->pid < 0 ? -1 : (int)syscall(SYS_pidfd_open, new->pid, 0);
}

static json_t *dismiss(struct crew *crew, struct worker *worker)
{
	json_t *job = worker->job, *result;

	if (worker->pid > 0)
		waitpid(worker->pid, NULL, 0);
	lseek(worker->result, 0, SEEK_SET);
	result = json_loadfd(worker->result, 0, NULL);
	if (!result) {
		refuse("the process for volume %s was killed, or has not started",
		       json_text(job, "name"));
		result = json_pack("{s:b, s:o}", "failed", true, "error", text_json(last_error()));
	}
	/* The caller may still use texts of the job. */
	kept(json_copy(job));
	json_object_update_new(job, result);
	close(worker->result);
	close(worker->ended);
	*worker = crew->workers[--crew->nr];
	return job;
}

/* Returns a job that has ended within @ms, or NULL. -1 means no limit. */
json_t *crew_wait(struct crew *crew, int ms)
{
	struct pollfd files[MAX_WORKERS];
	size_t i;

	for (i = 0; i < crew->nr; i++) {
		if (crew->workers[i].ended < 0)
			return dismiss(crew, &crew->workers[i]);
		files[i] = (struct pollfd){ .fd = crew->workers[i].ended, .events = POLLIN };
	}
	if (TEMP_FAILURE_RETRY(poll(files, crew->nr, ms)) > 0)
		for (i = 0; i < crew->nr; i++)
			if (files[i].revents)
				return dismiss(crew, &crew->workers[i]);
	return NULL;
}

static bool has_room(const struct crew *crew, const json_t *job)
{
	const char *lane = json_text(job, "lane");
	size_t same = 0, i;

	for (i = 0; *lane && i < crew->nr; i++)
		same += json_is(crew->workers[i].job, "lane", lane);
	return crew->nr < MAX_WORKERS && same < MAX_REBUILDS;
}

/* Does all jobs, in their order. Of those with the same "lane", only MAX_REBUILDS run at once. */
void crew_run(struct crew *crew, const json_t *jobs)
{
	json_t *left = kept(json_copy((json_t *)jobs));
	size_t i;

	while (json_array_size(left) || crew->nr) {
		for (i = 0; i < json_array_size(left); i++) {
			if (!has_room(crew, json_array_get(left, i)))
				continue;
			crew_start(crew, json_array_get(left, i));
			json_array_remove(left, i--);
		}
		crew_wait(crew, -1);
	}
}
