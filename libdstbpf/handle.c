// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Handles, errors, options, and the check of names.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

const char *dst_version(void)
{
	return DST_VERSION;
}

struct dst_handle *dst_handle__new(void)
{
	return calloc(1, sizeof(struct dst_handle));
}

void dst_handle__free(struct dst_handle *handle)
{
	if (!handle)
		return;
	if (handle->nl)
		mnl_socket_close(handle->nl);
	free(handle->log);
	free(handle);
}

const char *dst_handle__error(const struct dst_handle *handle)
{
	return handle->error;
}

const char *dst_handle__warning(const struct dst_handle *handle)
{
	return handle->warning;
}

int dst_handle__errno(const struct dst_handle *handle)
{
	return handle->err;
}

const char *dst_handle__log(const struct dst_handle *handle)
{
	return handle->log ? handle->log : "";
}

int dsti_error(struct dst_handle *handle, int err, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(handle->error, sizeof(handle->error), format, args);
	va_end(args);
	handle->err = -err;
	return err;
}

/*
 * Copies the options into a struct as this library knows it. Options that an older program does not
 * know become zero. Options that this library does not know must be zero.
 */
int dsti_opts(struct dst_handle *handle, const void *given, void *known, size_t size)
{
	const unsigned char *bytes = given;
	size_t i, sz;

	memset(known, 0, size);
	if (!given)
		return 0;
	memcpy(&sz, given, sizeof(sz));
	if (sz < sizeof(sz))
		return dsti_error(handle, -EINVAL, "the size field of the options is not set");
	for (i = size; i < sz; i++)
		if (bytes[i])
			return dsti_error(handle, -E2BIG,
					  "an option is set that this libdstbpf (%s) does not know",
					  DST_VERSION);
	memcpy(known, given, sz < size ? sz : size);
	return 0;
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
