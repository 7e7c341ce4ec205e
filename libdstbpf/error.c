// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Errors, and the check of names.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "parse.h"

#define KERNEL_ENOTSUPP		524
#define FIRST_LIBBPF_ERRNO	4000

int dsti_error(struct dst_handle *handle, int err, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(handle->error, sizeof(handle->error), format, args);
	va_end(args);
	handle->err = -err;
	handle->advice = DST_ADVICE_NONE;
	return err;
}

/* Like strerror(), for a negative errno. The kernel and libbpf have some that libc lacks. */
const char *dsti_error_text(int err)
{
	if (err == -KERNEL_ENOTSUPP)
		return strerror(EOPNOTSUPP);
	if (-err >= FIRST_LIBBPF_ERRNO)
		return "libbpf finds the file invalid";
	return strerror(-err);
}

/* Reports that a dump has not found a volume. */
void dsti_not_running(struct dst_handle *handle, const char *volume)
{
	dsti_error(handle, -ENOENT, "no volume %s runs on this machine", volume);
	handle->advice = DST_ADVICE_NOT_RUNNING;
}

int dsti_check_name(struct dst_handle *handle, const char *what, const char *name, size_t max)
{
	static const char allowed[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-";
	size_t len = strlen(name);

	if (!len)
		return dsti_error(handle, -EINVAL, "the name of the %s is empty", what);
	if (len > max)
		return dsti_error(handle, -ENAMETOOLONG,
				  "the name of the %s, '%s', is longer than %zu characters", what,
				  name, max);
	if (strspn(name, allowed) != len)
		return dsti_error(handle, -EINVAL,
				  "the name of the %s, '%s', may consist of [A-Za-z0-9_.-] only",
				  what, name);
	if (!strcmp(name, ".") || !strcmp(name, ".."))
		return dsti_error(handle, -EINVAL, "the name of the %s can't be '%s'", what, name);
	return 0;
}
