// SPDX-License-Identifier: GPL-2.0
/*
 * Files use the page cache, and block devices O_DIRECT. On a device, the page cache would accept
 * writes that a thin disk has no room for, and hide bad sectors.
 *
 * If the kernel can't write a cached page, it drops the new data. It reports that once for each
 * open file, to the next sync. If two threads shared an open file, one of them could get the error,
 * and the other one could acknowledge a flush. So each thread opens the file itself.
 */
#include <fcntl.h>
#include <libgen.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "arbiter/arbiter.h"
#include "store.h"

#define LOCK_TRIES	20	/* one every 100 ms: a killed process may still be ending */

static bool open_failed(const struct store_config *config, int err, char *error)
{
	if (err == EBUSY || err == EWOULDBLOCK)
		return fail(error, "%s is busy: stop what uses it%s", config->path,
			    err == EBUSY ? "" : ". 'lslocks' names that process");
	if (err == EROFS)
		return fail(error, "%s is read-only: export it --read-only", config->path);
	if (err == ENOENT && !config->create)
		return fail(error, "%s does not exist. --create SIZE makes a file", config->path);
	return fail(error, "can't open %s: %s", config->path, strerror(err));
}

static int open_flags(const struct store *store)
{
	return O_CLOEXEC | O_NOCTTY | (store->config->read_only ? O_RDONLY : O_RDWR) |
	       (store->is_block ? O_DIRECT : 0);
}

/*
 * flock() and O_EXCL last until the last write of a killed process has ended (R6). A lock of
 * fcntl() does not. Returns the file, or -1 with errno.
 */
static int open_locked(const struct store *store)
{
	const struct store_config *config = store->config;
	int flags = open_flags(store), fd, err;

	if (store->is_block)
		return open(config->path, flags | (config->read_only ? 0 : O_EXCL));
	fd = open(config->path, flags | (config->create ? O_CREAT : 0), 0600);
	if (fd < 0 || !flock(fd, LOCK_NB | (config->read_only ? LOCK_SH : LOCK_EX)))
		return fd;
	err = errno;
	close(fd);
	errno = err;
	return -1;
}

/* Makes the file's directory entry durable. A flush does not, and the file may be new. */
static int sync_folder(const char *path)
{
	char copy[sizeof(((struct store_config *)NULL)->path)];
	int fd, err;

	strscpy(copy, path, sizeof(copy));
	fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return errno == EACCES ? 0 : -1;
	err = fsync(fd) && errno != EINVAL;
	close(fd);
	return err;
}

/* On overlayfs, check_cache() sees no error, because the pages belong to the file below. */
static bool is_on_overlay(int fd)
{
	struct statfs fs;

	return !fstatfs(fd, &fs) && fs.f_type == OVERLAYFS_SUPER_MAGIC;
}

/* Any user who can read the file could take its lock, and so block the next start. */
static void close_to_others(int fd, const struct stat *st, const char *path)
{
	if (st->st_mode & 0007 && !fchmod(fd, st->st_mode & 07770))
		say("%s was open to all users. Now only its owner and its group have access", path);
}

static bool open_first(struct store *store, struct stat *st, char *error)
{
	const struct store_config *config = store->config;
	bool exists = !stat(config->path, st);
	int tries = LOCK_TRIES, fd;

	store->is_block = exists && S_ISBLK(st->st_mode);
	if (exists && !store->is_block && !S_ISREG(st->st_mode))
		return fail(error, "%s is neither a file nor a block device", config->path);
	if (!exists && config->create && str_has_prefix(config->path, "/dev/") &&
	    !str_has_prefix(config->path, "/dev/shm/"))
		return fail(error, "%s does not exist, and --create makes no devices",
			    config->path);
	while ((fd = open_locked(store)) < 0 &&
	       (errno == EBUSY || errno == EWOULDBLOCK) && --tries)
		usleep(100 * 1000);
	store->fds[0] = fd;
	if (fd < 0 || fstat(fd, st))
		return open_failed(config, errno, error);
	if (store->is_block || config->read_only)
		return true;
	if (!*config->nbd && is_on_overlay(fd))
		return fail(error,
			    "%s is on overlayfs, which can return old data after a write error. Move it to another file system: in a container, to a mounted volume",
			    config->path);
	close_to_others(fd, st, config->path);
	/* A file that exists keeps its size. An empty one is from a start that was killed. */
	if (config->create && !st->st_size) {
		if (ftruncate(fd, (off_t)config->create) || fsync(fd))
			return fail(error, "can't create %s: %s", config->path, strerror(errno));
		say("created the empty file %s", config->path);
	} else if ((u64)st->st_size < config->create) {
		say("warning: %s exists, and stays smaller than --create says. %s", config->path,
		    "'truncate' enlarges it");
	}
	if (sync_folder(config->path))
		return fail(error, "can't sync the folder of %s: %s", config->path,
			    strerror(errno));
	return true;
}

/* @parent leads from a device in sysfs to its whole disk. */
static bool disk_has_zeroes(dev_t dev, const char *parent)
{
	char path[96], digit = '0';
	int fd;

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/%s/queue/write_zeroes_max_bytes",
		 major(dev), minor(dev), parent);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	if (read(fd, &digit, 1) != 1)
		digit = '0';
	close(fd);
	return digit != '0';
}

/* A hole behind the end of a file changes nothing, and shows whether its file system has holes. */
static bool zeroes_quickly(const struct store *store)
{
	struct stat st;

	if (fstat(store->fds[0], &st))
		return false;
	if (store->is_block)
		return disk_has_zeroes(st.st_rdev, ".") || disk_has_zeroes(st.st_rdev, "..");
	return !fallocate(store->fds[0], FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE, st.st_size, 1);
}

static bool read_limits(struct store *store, char *error)
{
	int logical = 512, read_only = 0, fd = store->fds[0];
	unsigned int physical = DST_WIRE_UNIT;
	struct dstb_wire_limits *lim = &store->limits;

	if (store->is_block &&
	    (ioctl(fd, BLKSSZGET, &logical) || ioctl(fd, BLKPBSZGET, &physical) ||
				ioctl(fd, BLKROGET, &read_only)))
		return open_failed(store->config, errno, error);
	if (read_only && !lim->read_only)
		return open_failed(store->config, EROFS, error);
	if (logical > (int)DST_WIRE_UNIT)
		return fail(error, "%s has blocks of %d bytes, at most %u can be exported",
			    store->config->path, logical, DST_WIRE_UNIT);
	lim->block_size = (u32)logical;
	lim->size = file_sectors(store) & ~(u64)((lim->block_size >> 9) - 1);
	/* Only an attempt shows whether this works. The initiator accepts ENOTSUPP. */
	lim->max_discard = DSTB_TARGET_RANGE;
	store->emulates_zeroes = !lim->read_only && !zeroes_quickly(store);
	store->physical_block_size = physical;
	return true;
}

static bool open_again(const struct store *store, const struct stat *first, int *fd, char *error)
{
	const struct store_config *config = store->config;
	struct stat st;

	*fd = open(config->path, open_flags(store));
	if (*fd < 0 || fstat(*fd, &st))
		return open_failed(config, errno, error);
	if (st.st_dev != first->st_dev || st.st_ino != first->st_ino)
		return fail(error, "%s was replaced while it was opened", config->path);
	return true;
}

/* Locks and opens the file. The caller calls file_close(), also after an error. */
bool file_open(struct store *store, char *error)
{
	const struct store_config *config = store->config;
	struct stat first;
	int i;

	for (i = 0; i < NR_THREADS; i++)
		store->fds[i] = -1;
	store->error_fd = -1;
	if (!open_first(store, &first, error))
		return false;
	/*
	 * After an error of an earlier user, the cache may have data that the disk lacks. That
	 * error does not count here: the export has a new instance anyway.
	 */
	fdatasync(store->fds[0]);
	posix_fadvise(store->fds[0], 0, 0, POSIX_FADV_DONTNEED);
	if (*config->nbd)
		return true;
	for (i = 1; i < NR_THREADS; i++)
		if (!open_again(store, &first, &store->fds[i], error))
			return false;
	return open_again(store, &first, &store->error_fd, error) && read_limits(store, error);
}

void file_close(struct store *store)
{
	int i = NR_THREADS;

	if (store->error_fd >= 0)
		close(store->error_fd);
	while (i--)
		if (store->fds[i] >= 0)
			close(store->fds[i]);
}

/*
 * Returns the size that the file has now. The main thread asks, so this must not wait. lseek()
 * would: it needs a lock that a hung read of a device holds.
 */
u64 file_sectors(const struct store *store)
{
	struct statx st;
	u64 bytes;

	if (store->is_block)
		return ioctl(store->fds[0], BLKGETSIZE64, &bytes) ? 0 : bytes >> 9;
	if (statx(store->fds[0], "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_SIZE, &st))
		return 0;
	return st.stx_size >> 9;
}

/* Returns true if the file has no name any more. Like file_sectors(), this does not wait. */
bool file_is_deleted(const struct store *store)
{
	struct statx st;

	return !store->is_block &&
	       !statx(store->fds[0], "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_NLINK, &st) &&
	       !st.stx_nlink;
}

/*
 * A read may have got old data, in place of a page that the kernel could not write. This asks for
 * such an error. Its range is behind the end of any file, so it does not wait.
 */
static int check_cache(struct store *store, int fd)
{
	if (!store->limits.read_only && !store->is_block &&
	    sync_file_range(fd, 1LL << 62, 1, SYNC_FILE_RANGE_WAIT_BEFORE) &&
	    (errno == EIO || is_no_space(errno)))
		store->lost = errno;
	return store->lost;
}

/* Returns true if it has read all data from the cache. Otherwise call file_execute(). */
bool file_read_cached(struct store *store, const struct dstb_wire_msg *msg, void *data, u32 thread)
{
	struct iovec vec = { data, msg->length };
	int fd = store->fds[thread];

	return !store->nbd &&
	       preadv2(fd, &vec, 1, (off_t)(msg->sector << 9),
		       RWF_NOWAIT) == (ssize_t)msg->length &&
	       !check_cache(store, fd);
}

static int transfer(int fd, const struct dstb_wire_msg *msg, void *data, int flags)
{
	struct iovec vec = { data, msg->length };
	off_t at = (off_t)(msg->sector << 9);
	ssize_t done;

	while (vec.iov_len) {
		if (msg->op == DST_WIRE_WRITE)
			done = pwritev2(fd, &vec, 1, at, flags);
		else
			done = pread(fd, vec.iov_base, vec.iov_len, at);
		if (done < 0 && errno == EINTR)
			continue;
		if (done <= 0)
			return done ? errno : EIO;
		vec = (struct iovec) { (char *)vec.iov_base + done, vec.iov_len - (size_t)done };
		at += done;
	}
	return 0;
}

/* Discards or zeroes a range. A block device allows that only on fds[0], which has O_EXCL. */
static int change_range(const struct store *store, const struct dstb_wire_msg *msg)
{
	u64 range[] = { msg->sector << 9, command_bytes(msg) };
	int fd = store->fds[0], keep = FALLOC_FL_KEEP_SIZE, err = EOPNOTSUPP;
	off_t at = (off_t)range[0], len = (off_t)range[1];

	if (msg->op == DST_WIRE_DISCARD && store->is_block)
		return ioctl(fd, BLKDISCARD, range) ? errno : 0;
	if (!(msg->flags & DST_WIRE_F_NOUNMAP))
		err = fallocate(fd, keep | FALLOC_FL_PUNCH_HOLE, at, len) ? errno : 0;
	if (err == EOPNOTSUPP && msg->op == DST_WIRE_WRITE_ZEROES)
		err = fallocate(fd, keep | FALLOC_FL_ZERO_RANGE, at, len) ? errno : 0;
	return err;
}

/*
 * A failed sync may have dropped any earlier write, and the next one would succeed. So the store
 * counts as lost.
 */
static int sync_all(struct store *store, int fd)
{
	int err = fdatasync(fd) ? errno : 0;

	if (err)
		store->lost = err;
	return err;
}

static int write_durably(struct store *store, int fd, const struct dstb_wire_msg *msg, void *data)
{
	int err;

	/* In two steps, because a device that fails the write itself loses no other one. */
	if (store->is_block)
		return transfer(fd, msg, data, 0) ?: sync_all(store, fd);
	/* Unlike fdatasync(), RWF_DSYNC does not wait for the other dirty pages. */
	err = transfer(fd, msg, data, RWF_DSYNC);
	/*
	 * ENOSPC from the write itself loses nothing. A sync of the spare descriptor tells whether
	 * the error came from writeback instead.
	 */
	if (err && (!is_no_space(err) || fdatasync(store->error_fd)))
		store->lost = err;
	return err;
}

/* Returns 0 or a positive errno. Sets store->lost if earlier writes may be lost. */
int file_execute(struct store *store, const struct dstb_wire_msg *msg, void *data, u32 thread)
{
	int fd = store->fds[thread], err;

	switch (msg->op) {
	case DST_WIRE_READ:
		return transfer(fd, msg, data, 0) ?: check_cache(store, fd);
	case DST_WIRE_WRITE:
		err = command_syncs(msg) ? write_durably(store, fd, msg, data) :
					   transfer(fd, msg, data, 0);
		/* A disk that was removed has size 0, so writes get ENOSPC. Report EIO. */
		return err && store->is_block && msg->sector >= file_sectors(store) ? EIO : err;
	case DST_WIRE_FLUSH:
		return sync_all(store, fd);
	default:
		return change_range(store, msg);
	}
}
