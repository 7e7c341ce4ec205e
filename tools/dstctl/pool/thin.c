// SPDX-License-Identifier: GPL-2.0
/*
 * Talks to the kernel's thin pool directly, where LVM has no command.
 */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pool/pool.h"

#define COUNTER_OFFSET	44	/* of "time" in the kernel's struct thin_disk_superblock */
#define WHILE_SUSPENDED \
	"dmsetup suspend --nolockfs \"$0\" && \"$@\"; s=$?; dmsetup resume \"$0\" && exit $s"

static const char *metadata_device(const struct pool *pool)
{
	return textf("%s_tmeta", json_text(pool->thin, "lv_dm_path"));
}

static const char *pool_device(const struct pool *pool)
{
	return textf("%s-tpool", json_text(pool->thin, "lv_dm_path"));
}

static json_t *message(const struct pool *pool, const char *text)
{
	return WORDS("dmsetup", "message", pool_device(pool), "0", text);
}

/* Runs a program that may fail. */
static void try_program(const json_t *command)
{
	struct program program;

	program_start(&program, command, -1);
	program_wait(&program, -1);
}

/* Returns the status line of a device's target, or "". Unlike dmsetup, it starts no process. */
static const char *target_status(const char *path)
{
	struct {
		struct dm_ioctl head;
		struct dm_target_spec target;
		char text[512];
	} io = {
		.head = {
			.version = { DM_VERSION_MAJOR }, .data_size = sizeof(io) - 1,
			.data_start = sizeof(io.head), .flags = DM_NOFLUSH_FLAG,
		},
	};
	struct stat st;
	int fd, err;

	if (stat(path, &st))
		return "";
	fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	if (fd < 0)
		return "";
	io.head.dev = st.st_rdev;
	err = ioctl(fd, DM_TABLE_STATUS, &io);
	close(fd);
	return err ? "" : textf("%s", io.text);
}

/* Releases the metadata snapshot. If a reader was killed, it takes room even after a boot. */
void thin_release_metadata(const struct pool *pool)
{
	char held;

	/* The kernel would log an error if there is none. */
	if (sscanf(target_status(pool_device(pool)), "%*s %*s %*s %c", &held) != 1 || held != '-')
		try_program(message(pool, "release_metadata_snap"));
}

static void read_lines(int fd, bool (*take)(const char *line, void *arg), void *arg)
{
	FILE *file = fdopen(fd, "r");
	bool wants_more = true;
	char line[256];

	while (file && fgets(line, sizeof(line), file))
		wants_more = wants_more && take(line, arg);
	if (file)
		fclose(file);
	else
		close(fd);
}

/**
 * thin_read_metadata() - run a program of thin-provisioning-tools on the active pool
 * @pool:	the pool, which is locked
 * @command:	the program and its options
 * @take:	gets each line of its output, which can be huge, until it returns false
 * @arg:	for @take
 *
 * Return: an exit status.
 */
int thin_read_metadata(const struct pool *pool, json_t *command,
		       bool (*take)(const char *line, void *arg), void *arg)
{
	struct program program;
	int ends[2];

	thin_release_metadata(pool);
	if (!program_run(message(pool, "reserve_metadata_snap")))
		return EXIT_REFUSED;
	if (pipe2(ends, O_CLOEXEC))
		return refuse("can't make a pipe: %s", strerror(errno));
	json_array_extend(command, WORDS(metadata_device(pool), "-m"));
	program_start_with(&program, command, -1, ends[1]);
	close(ends[1]);
	read_lines(ends[0], take, arg);
	program_wait(&program, -1);
	thin_release_metadata(pool);
	if (program.status)
		return refuse("%s has failed: %s", word_at(command, 0), program_error(&program));
	return 0;
}

/**
 * thin_finish_creation() - complete an lvcreate that a power cut has interrupted
 * @pool:	the pool, which is locked and active
 *
 * LVM stores the new LV, lets the kernel create it, and then raises the kernel's transaction id.
 * Until then it can't activate the LV. If the kernel has created a snapshot already, each later
 * lvcreate and lvremove fails, too. LVM completes an interrupted lvremove by itself.
 *
 * Return: an exit status.
 */
int thin_finish_creation(const struct pool *pool)
{
	uintmax_t next = lvm_number(pool->thin, "transaction_id");
	const char *last = textf("%ju", next - 1), *id, *create;
	const json_t *lv = json_find(pool->lvs, "transaction_id", last);
	const json_t *origin = json_find(pool->lvs, "lv_name", json_text(lv, "origin"));
	struct program program;

	if (!lv || lvm_number(origin, "lv_active_locally") ||
	    strncmp(target_status(pool_device(pool)), textf("%s ", last), strlen(last) + 1))
		return 0;
	id = json_text(lv, "thin_id");
	create = origin ? textf("create_snap %s %s", id, json_text(origin, "thin_id")) :
			  textf("create_thin %s", id);
	program_start(&program, message(pool, create), -1);
	program_wait(&program, -1);
	if (program.status && !strstr(program.errors, "File exists"))
		return refuse("can't complete the interrupted creation of %s: %s. See lvmthin(7)",
			      json_text(lv, "lv_name"), program_error(&program));
	return !program_run(message(pool, textf("set_transaction_id %s %ju", last, next)));
}

/* Returns the bytes that a copy or a snapshot maps; 0 if it is inactive. LVM would round them. */
uint64_t thin_mapped(const json_t *lv)
{
	return strtoull(target_status(json_text(lv, "device")), NULL, 10) << 9;
}

/* Returns the bytes of the pool that are filled, or its size if they are unknown. */
uint64_t thin_filled(const struct pool *pool)
{
	uintmax_t chunks;

	if (sscanf(target_status(pool_device(pool)), "%*s %*s %ju/", &chunks) != 1)
		return lvm_number(pool->thin, "lv_size");
	return chunks * lvm_number(pool->thin, "chunk_size");
}

/* Returns the size of the sectors that the pool's copies have; 0 if the pool is inactive. */
uint64_t thin_block_size(const struct pool *pool)
{
	return device_number(textf("%s_tdata", json_text(pool->thin, "lv_dm_path")),
			     "queue/logical_block_size");
}

/**
 * thin_counter() - read how many snapshots the kernel has taken in a pool
 * @pool:	the pool
 *
 * Each mapping stores this counter in 24 bits, next to the number of its chunk. The kernel does not
 * check for an overflow, which would send writes and reads to wrong chunks: see pack_block_time()
 * in its dm-thin-metadata.c.
 *
 * Return: the counter, or 0 if the pool is inactive or unreadable.
 */
uint64_t thin_counter(const struct pool *pool)
{
	static alignas(4096) uint32_t super[1024];

	if (!disk_read(metadata_device(pool), super, sizeof(super), 0))
		return 0;
	return le32toh(super[COUNTER_OFFSET / sizeof(*super)]);
}

/* An earlier run may have deleted the device. Any other error fails the creation that follows. */
static const char *delete_device(const struct pool *pool, const json_t *lv)
{
	const char *id = json_text(lv, "thin_id");

	try_program(message(pool, textf("delete %s", id)));
	return id;
}

/* Destroys the contents of an inactive LV. */
int thin_empty(const struct pool *pool, const json_t *lv)
{
	return !program_run(message(pool, textf("create_thin %s", delete_device(pool, lv))));
}

/*
 * Replaces the contents of an inactive LV by a snapshot of an active copy. A shell suspends the
 * copy, and resumes it even if dstctl dies.
 */
int thin_snapshot_into(const struct pool *pool, const json_t *lv, const json_t *copy)
{
	const char *create = textf("create_snap %s %s", delete_device(pool, lv),
				   json_text(copy, "thin_id"));
	json_t *command = WORDS("sh", "-c", WHILE_SUSPENDED, json_text(copy, "device"));

	json_array_extend(command, message(pool, create));
	return !program_run(command);
}
