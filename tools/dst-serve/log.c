// SPDX-License-Identifier: GPL-2.0
/*
 * The log, and error messages.
 *
 * Standard error may be a file on a disk that hangs, or a pipe that nobody reads. So a thread
 * writes there. The lines wait for it in a pipe, and are dropped when that is full.
 */
#include <fcntl.h>
#include <pthread.h>
#include <time.h>
#include <unistd.h>

#include "common/text.h"
#include "log.h"

#define STOP_SECONDS	2	/* for the last lines */

static int ends[2] = { -1, STDERR_FILENO };
static pthread_t writer;

static void *copy_lines(void *unused)
{
	char buf[4096];
	ssize_t len;

	while ((len = read(ends[0], buf, sizeof(buf))) > 0)
		fwrite(buf, 1, (size_t)len, stderr);
	return NULL;
}

/* Until this has run, say() writes to standard error itself. */
bool log_start(void)
{
	if (!pipe2(ends, O_CLOEXEC) && !fcntl(ends[1], F_SETFL, O_NONBLOCK) &&
	    !pthread_create(&writer, NULL, copy_lines, NULL))
		return true;
	ends[1] = STDERR_FILENO;
	return false;
}

/* Waits for the last lines. No other thread may call say() any more. */
void log_stop(void)
{
	struct timespec limit = { .tv_sec = time(NULL) + STOP_SECONDS };

	if (ends[1] == STDERR_FILENO)
		return;
	close(ends[1]);
	ends[1] = STDERR_FILENO;
	pthread_timedjoin_np(writer, NULL, &limit);
}

/* Prints a line of the log. Any thread. */
void say(const char *format, ...)
{
	char line[2 * ERROR_SIZE];
	va_list args;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	dprintf(ends[1], "dst-serve: %s\n", clean_text(line, "\n"));
}

/* Puts a message into @error, and returns false. Any thread. */
bool fail(char *error, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(error, ERROR_SIZE, format, args);
	va_end(args);
	return false;
}

bool rate_allows(struct rate *rate, u32 lines, unsigned long period_ms)
{
	if (!rate->lines || jiffies - rate->since >= period_ms)
		*rate = (struct rate) { .since = jiffies };
	if (rate->lines == lines)
		return false;
	rate->lines++;
	return true;
}
