// SPDX-License-Identifier: GPL-2.0
/*
 * Locks between commands. Each user who can open a file can lock it. So a lock is a file of its
 * own, which only root can create and open.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cli.h"

/* Takes a lock, which lasts until the returned file is closed. Returns -1 and errno otherwise. */
int lock_path(const char *path, bool wait)
{
	int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0 || !flock(fd, LOCK_EX | (wait ? 0 : LOCK_NB)))
		return fd;
	close(fd);
	return -1;
}

/* Like lock_path(), for a lock in LOCK_FOLDER. @name may come from another machine. */
int lock_file(const char *name, bool wait)
{
	char path[PATH_MAX];

	if (strchr(name, '/')) {
		errno = EINVAL;
		return -1;
	}
	mkdir(LOCK_FOLDER, 0700);
	snprintf(path, sizeof(path), LOCK_FOLDER "/%s", name);
	return lock_path(path, wait);
}
