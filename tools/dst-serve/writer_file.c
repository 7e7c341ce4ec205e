// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps the last writer of an export in a file: see kmod/arbiter/last_writer.c.
 */
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "serve.h"

/* Several servers of one user may have exports with the same name, so the disk counts too. */
static void find_path(const struct export *exp, char path[static PATH_MAX])
{
	const char *service = getenv("STATE_DIRECTORY"), *state = getenv("XDG_STATE_HOME");
	const char *disk = exp->spec.store.path, *home = getenv("HOME");

	scnprintf(path, PATH_MAX, "%s%s/writers/%s-%08x", service ?: state ?: home ?: "/root",
		  service ? "" : state ? "/dst-serve" : "/.local/state/dst-serve",
		  exp->spec.config.name, crc32c(~0U, disk, strlen(disk)));
}

static void make_folders(char *path)
{
	char *slash;

	for (slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
		*slash = '\0';
		mkdir(path, 0700);
	}
}

/* Returns what an earlier process has stored, or 0. May wait for a disk. */
u64 writer_load(const struct export *exp)
{
	char path[PATH_MAX];
	__le64 id;
	int fd;

	find_path(exp, path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	if (read(fd, &id, sizeof(id)) != sizeof(id))
		id = 0;
	close(fd);
	return le64_to_cpu(id);
}

static void run_store(struct job *job, u32 thread)
{
	struct export *exp = container_of(job, struct export, writer.job);
	__le64 id = cpu_to_le64(exp->arb.writer.wanted);
	char path[PATH_MAX];
	int fd;

	find_path(exp, path);
	make_folders(path);
	fd = open(path, O_WRONLY | O_CREAT | O_SYNC | O_CLOEXEC, 0600);
	exp->writer.err = fd >= 0 && write(fd, &id, sizeof(id)) == sizeof(id) ? 0 : errno ?: EIO;
	if (fd >= 0)
		close(fd);
}

static void store_done(struct job *job)
{
	struct export *exp = container_of(job, struct export, writer.job);
	char path[PATH_MAX];

	find_path(exp, path);
	if (exp->writer.err && rate_allows(&exp->logs[0], 60, 60 * HZ))
		say("export %s: can't store its writer in %s: %s. Make that folder writable",
		    exp->spec.config.name, path, strerror(exp->writer.err));
	dstb_writer_stored(&exp->arb, !exp->writer.err);
	loop_changed();
}

/* The store_writer() of the arbiter. */
void writer_store(struct dstb_arbiter *arb)
{
	struct export *exp = container_of(arb, struct export, arb);

	exp->writer.job = (struct job) { .run = run_store, .done = store_done };
	workers_add(exp->workers, LANE_OTHER, &exp->writer.job);
	workers_start(exp->workers);
}
