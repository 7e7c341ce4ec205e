// SPDX-License-Identifier: GPL-2.0
/*
 * The links /dev/dst/NAME and /dev/dst/NAME-partN. udev makes them (dst-volume.rules). Where no
 * udev runs, dstctl makes the same links from what sysfs says.
 */
#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "disk/disk.h"

#define UDEV_WAIT_MS	5000

/*
 * The socket file alone says nothing: it stays when udev has ended. And udev logs a warning for
 * each connection without a message. So this connects with the wrong type of socket, which
 * fails with EPROTOTYPE only if udev is there.
 */
bool udev_runs(void)
{
	const struct sockaddr_un control = { AF_UNIX, "/run/udev/control" };
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool runs;

	if (fd < 0)
		return false;
	runs = connect(fd, (const struct sockaddr *)&control, sizeof(control)) &&
	       errno == EPROTOTYPE;
	close(fd);
	return runs;
}

/*
 * Returns the link for a block device that is a volume or a partition of one, else NULL. The caller
 * frees it.
 */
char *volume_link(const char *device)
{
	char name[64], partition[16], *path;

	device_attribute(device, "partition", partition, sizeof(partition));
	device_attribute(device, *partition ? "../dst/name" : "dst/name", name, sizeof(name));
	if (!*name ||
	    asprintf(&path, LINK_FOLDER "%s%s%s", name, *partition ? "-part" : "", partition) < 0)
		return NULL;
	return path;
}

static bool is_up_to_date(const char *path)
{
	char *link = volume_link(path);
	bool current = link && !strcmp(link, path);

	free(link);
	return current;
}

/* The next volume gets the kernel name of a stopped one. An old link would lead to its data. */
static int remove_if_old(const char *path)
{
	struct stat st;

	if (lstat(path, &st) || !S_ISLNK(st.st_mode) || is_up_to_date(path))
		return 0;
	if (unlink(path) && errno != ENOENT)
		return refuse("can't remove the link %s: %s", path, strerror(errno));
	return 0;
}

static int add_link(const char *device)
{
	char *link = volume_link(device), target[64];
	int status = 0;

	snprintf(target, sizeof(target), "..%s", device + strlen("/dev"));
	if (link && symlink(target, link) && errno != EEXIST)
		status = refuse("can't make the link %s: %s", link, strerror(errno));
	free(link);
	return status;
}

static int visit_paths(const char *pattern, int (*fn)(const char *path))
{
	int status = 0;
	glob_t paths;
	size_t i;

	if (glob(pattern, GLOB_PERIOD | GLOB_NOSORT, NULL, &paths))
		return 0;
	for (i = 0; i < paths.gl_pathc; i++)
		status |= fn(paths.gl_pathv[i]);
	globfree(&paths);
	return status;
}

static int lock_links(void)
{
	int lock = lock_path("/run/dst-links.lock", true);

	mkdir(LINK_FOLDER, 0755);
	return lock;
}

static void unlock_links(int lock)
{
	/* This only removes an empty folder. */
	rmdir(LINK_FOLDER);
	if (lock >= 0)
		close(lock);
}

/* Makes the links match the volumes that run now. Returns an exit status. */
int update_links(void)
{
	int status, lock = lock_links();

	status = visit_paths(LINK_FOLDER "*", remove_if_old);
	status |= visit_paths("/dev/dst[0-9]*", add_link);
	unlock_links(lock);
	return status;
}

/* @folder is that of a volume or a partition in sysfs. */
static int add_link_of(const char *folder)
{
	char real[PATH_MAX], device[64];

	if (!realpath(folder, real))
		return 0;
	snprintf(device, sizeof(device), "/dev%.32s", strrchr(real, '/'));
	return add_link(device);
}

/* Adds the links of one volume and its partitions, and removes none. Returns an exit status. */
int add_links(uint32_t major, uint32_t minor)
{
	int status, lock = lock_links();
	char path[64];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major, minor);
	status = add_link_of(path);
	strcat(path, "/dst[0-9]*");
	status |= visit_paths(path, add_link_of);
	unlock_links(lock);
	return status;
}

/* Gives udev some time to make the link of a new volume. */
void wait_for_udev(const char *name)
{
	int64_t end = now_ms() + (udev_runs() ? UDEV_WAIT_MS : 0);
	char path[64];

	snprintf(path, sizeof(path), LINK_FOLDER "%s", name);
	while (now_ms() < end && !is_up_to_date(path))
		usleep(20 * 1000);
}

/* Prints an error if the link of a new volume is wrong or missing. Returns an exit status. */
int check_link(const char *name)
{
	char path[64];

	snprintf(path, sizeof(path), LINK_FOLDER "%s", name);
	if (is_up_to_date(path))
		return 0;
	return refuse("volume %s was started, but %s does not lead to it. Is /dev a devtmpfs?",
		      name, path);
}

/* Returns when the link of a new volume exists, with an exit status. */
int wait_for_link(const char *name)
{
	wait_for_udev(name);
	return update_links() ? EXIT_REFUSED : check_link(name);
}

/* Returns the kernel's path for the status of a volume. Its link may not be there yet. */
const char *volume_device(const json_t *volume)
{
	static char path[PATH_MAX];
	char link[64], folder[PATH_MAX];

	snprintf(link, sizeof(link), "/sys/dev/block/%ju:%ju",
		 (uintmax_t)json_number(volume, "major"), (uintmax_t)json_number(volume, "minor"));
	if (!realpath(link, folder))
		return json_text(volume, "device");
	snprintf(path, sizeof(path), "/dev%s", strrchr(folder, '/'));
	return path;
}
