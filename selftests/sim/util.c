// SPDX-License-Identifier: GPL-2.0
/* sim: time, text, processes. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include "sim.h"

void (*before_finding_ends)(void);

static double clock_now(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

double time_of(double uptime)
{
	static double begin;

	if (!begin)
		begin = uptime;
	return uptime - begin;
}

double now(void)
{
	return time_of(clock_now());
}

void sleep_until(double when)
{
	double left = when - now();
	struct timespec t;

	if (left <= 0)
		return;
	t.tv_sec = (time_t)left;
	/* At least a little: time that does not pass by itself must not stand still. */
	t.tv_nsec = (long)((left - (double)t.tv_sec) * 1e9) / 1000 * 1000 + 999;
	while (nanosleep(&t, &t) && errno == EINTR)
		;
}

void die_after(unsigned int ms)
{
	struct itimerval timer = { .it_value = { ms / 1000, ms % 1000 * 1000 } };

	setitimer(ITIMER_REAL, &timer, NULL);
}

static void say_args(const char *before, const char *format, va_list args)
{
	char text[1024];
	int len = snprintf(text, sizeof(text), "[%8.3f] %s", now(), before);

	len += vsnprintf(text + len, sizeof(text) - (size_t)len - 1, format, args);
	if ((size_t)len > sizeof(text) - 2)
		len = sizeof(text) - 2;
	text[len++] = '\n';
	/* One write: others say something, too. */
	if (write(STDOUT_FILENO, text, (size_t)len) < 0)
		_exit(2);
}

void say(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	say_args("", format, args);
	va_end(args);
}

void finding(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	say_args("FOUND: ", format, args);
	va_end(args);
	for (unsigned int m = 0; m < MACHINES; m++)
		shell("nsenter --net=/run/netns/m%u dstctl status 2>&1 | sed 's/^/machine %u: /'",
		      m, m);
	shell("dmesg | sed '1,/taints kernel/d; /%s/d; s/^/kernel: /' | tail -n 1000",
	      "O error, dev sim\\|blk_print_req_error");
	if (before_finding_ends)
		before_finding_ends();
	_exit(HISTORY_VIOLATED);
}

int put(const char *path, const char *format, ...)
{
	char text[256];
	va_list args;
	int fd, len, err = 0;

	va_start(args, format);
	len = vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (write(fd, text, (size_t)len) != len)
		err = -errno;
	close(fd);
	return err;
}

int shell(const char *format, ...)
{
	char text[4096];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	fflush(stdout);
	return system(text);
}
