/* SPDX-License-Identifier: GPL-2.0 */
/*
 * history: tests whether a device keeps what was written. Each sector that it writes names its
 * write. It logs each write before it is issued and after it is acknowledged. Later, it checks the
 * contents of each sector against the logs.
 *
 * This header is shared by its files.
 */
#ifndef _HISTORY_H
#define _HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef unsigned long long u64; /* for %llu */
typedef uint32_t u32;
typedef uint8_t u8;

#define SECTOR_SIZE 512U
#define SECTOR_SHIFT 9
#define CHUNK_SECTORS 2048U /* read at a time */
#define READ_SECTORS 16U /* the longest read of a reader */
#define MAX_THREADS 256
#define JOINED 128U /* index of the first writer and reader of a run that joins another run */

/* Exit status. */
enum {
	HISTORY_OK = 0,
	HISTORY_VIOLATED = 1,
	HISTORY_TROUBLE = 2, /* usage error, or the check is impossible */
};

/* Identifies a write. @run is a random number for each `history write`. All zero: no write. */
struct key {
	u64 run;
	u64 seq;
	u32 writer;
};

/* What a sector of 512 bytes can be. */
enum kind {
	KIND_ZERO,
	KIND_WRITTEN, /* a complete sector of a write by history */
	KIND_TORN, /* has history's magic, but a wrong crc */
	KIND_OTHER,
};

struct content {
	enum kind kind;
	struct key key;
	u64 sector; /* the sector that it was written to */
	u64 first; /* first sector of its write */
	u32 count; /* length of its write in sectors */
};

struct options {
	const char *command;
	const char *device;
	const char *other; /* compare: the second device */
	const char **logs;
	int nr_logs;
	const char *settle;
	u64 seed;
	u64 offset; /* in sectors, like size, min and max */
	u64 size;
	u32 min;
	u32 max;
	unsigned int writers;
	unsigned int readers;
	unsigned int seconds;
	u64 writes; /* of each writer; 0: no limit */
	unsigned int pause; /* longest time between two requests of a thread, in milliseconds */
	unsigned int flush_every;
	unsigned int fua; /* per cent of the writes */
	u64 discard; /* write: discard aligned ranges of so many sectors, or parts of them */
	unsigned int show;
	u32 errors; /* write: number of errors to tolerate */
	bool join; /* write: another run goes on, on another machine */
	bool flushed; /* check: writes are durable when flushed, not when acknowledged */
	bool behind; /* check: the device is a copy that may have stopped at any time */
	bool holes; /* check: leave out what can't be read. Not together with settle */
	bool any_base; /* check: the device may have had any content at first */
};

extern struct options opt;

__printf(1, 2) __noreturn void fail(const char *format, ...);
void *get_memory(void *old, size_t bytes);

/* xorshift64*: the same seed gives the same writes. */
u64 random_next(u64 *state);
u64 random_start(u64 seed, u64 thread);

/* ---- sector.c ---- */

u32 crc32c(const void *buf, size_t len);
void sector_fill(void *buf, const struct key *key, u64 sector, u64 first,
		 u32 count);
void sector_read(const void *buf, struct content *content);
/* Describes @content in @text, for example as "zeroes". */
const char *content_text(const struct content *content, char *text,
			 size_t room);
bool content_equal(const struct content *a, const struct content *b);

/* ---- device.c ---- */

int device_open(const char *path, int flags);
u64 device_sectors(int fd, const char *path);
unsigned int device_block(int fd);
void *device_buffer(size_t bytes);
/* Reads all @count sectors, or ends the program. */
void device_read(int fd, const char *path, void *buf, u64 sector, u32 count);

/* ---- log.c: writes the log ---- */

void log_open(const char *path);
/* When this returns, the line has left the process. log.c says when it has left the machine. */
__printf(1, 2) void log_line(const char *format, ...);
void log_close(void);

/* ---- past.c: reads the logs. A position is the number of an entry in all logs, from 1 on ---- */

#define POS_NEVER UINT64_MAX

/*
 * A write. From position @end on, it can no longer reach the disk, because it was acknowledged, it
 * failed, or the machine was killed. A sector may hold it later if no write that must have survived
 * was issued after @end. A discard counts as a write of zeroes that is never acknowledged.
 */
struct write {
	struct key key;
	u64 sector;
	u32 count;
	u32 round;
	u64 issued;
	u64 acked; /* or POS_NEVER */
	u64 end;
	u64 flushed; /* when it was issued, its run had flushed all acknowledged before this */
	u32 next; /* the next write with the same hash: its index plus one */
	bool fua;
	bool durable;
	bool settled; /* an earlier check has found it */
	bool given_up; /* not flushed before an error, so it may be lost */
};

/* What a read returned for a sector. The read began at position @from and ended at @to. */
struct seen {
	struct content content;
	u64 sector;
	u64 from;
	u64 to;
	u32 round;
};

struct past {
	struct write *writes;
	size_t nr;
	struct seen *seen;
	size_t nr_seen;
	u64 first; /* the range of sectors; a later run may have a longer one */
	u64 sectors;
	u64 nr_acked;
	u64 nr_flushes;
	u32 round; /* number of rounds: each header in a log begins one */
	/* Writes to sector first + n, oldest first: entry[start[n]] to entry[start[n + 1] - 1] */
	u64 *start;
	u32 *entry;
};

bool key_equal(const struct key *a, const struct key *b);
void past_read(struct past *past, const char *const *logs, int nr);
/* Returns the newest write with @key to @sector that was issued before @before, or NULL. */
const struct write *past_find(const struct past *past, const struct key *key,
			      u64 sector, u64 before);

/* ---- the commands; each returns the exit status ---- */

int command_write(void);
int command_check(void);
int command_compare(void);

#endif /* _HISTORY_H */
