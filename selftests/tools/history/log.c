// SPDX-License-Identifier: GPL-2.0
/*
 * Writes the log. Each line is one write(), and log_line() returns after it. If the file has no
 * buffer in this machine, the line has therefore left the machine before the request that follows
 * it. Such files are a port of virtio-serial without an ioeventfd (vm/boot -l), a file on 9p
 * without a cache, and a tty (drained after each line).
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "history.h"

static struct {
	pthread_mutex_t lock;
	const char *path;
	int fd;
	bool tty;
} out = { .lock = PTHREAD_MUTEX_INITIALIZER, .fd = -1 };

void log_open(const char *path)
{
	struct termios termios;

	out.path = path;
	out.fd = open(path,
		      O_WRONLY | O_CREAT | O_APPEND | O_NOCTTY | O_CLOEXEC,
		      0644);
	if (out.fd < 0)
		fail("%s: %s", path, strerror(errno));
	out.tty = isatty(out.fd);
	if (out.tty && !tcgetattr(out.fd, &termios)) {
		cfmakeraw(&termios);
		tcsetattr(out.fd, TCSANOW, &termios);
	}
}

static void write_all(const char *text, size_t len)
{
	while (len) {
		ssize_t n = write(out.fd, text, len);

		if (n < 0 && errno == EINTR)
			continue;
		/* Without a log, the device must not be written any more. */
		if (n <= 0)
			fail("%s: %s", out.path, strerror(errno));
		text += n;
		len -= (size_t)n;
	}
}

void log_line(const char *format, ...)
{
	char line[2048];
	va_list args;
	int len;

	va_start(args, format);
	len = vsnprintf(line, sizeof(line) - 1, format, args);
	va_end(args);
	if (len < 0 || (size_t)len >= sizeof(line) - 1)
		fail("a line too long for the log");
	line[len++] = '\n';
	pthread_mutex_lock(&out.lock);
	write_all(line, (size_t)len);
	if (out.tty)
		tcdrain(out.fd);
	pthread_mutex_unlock(&out.lock);
}

void log_close(void)
{
	if (out.fd >= 0 && close(out.fd))
		fail("%s: %s", out.path, strerror(errno));
	out.fd = -1;
}
