// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Handles and options.
 */
#include <bpf/libbpf_version.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

/* The compiler may find other headers than pkg-config does. */
#if LIBBPF_MAJOR_VERSION * 100 + LIBBPF_MINOR_VERSION < 104
#error "DST needs libbpf 1.4 or newer, and these headers are of an older libbpf"
#endif

const char *dst_version(void)
{
	return DST_VERSION;
}

const char *dst_module_version(struct dst_handle *handle)
{
	FILE *file = fopen("/sys/module/dstblk/version", "re");

	if (!file || fscanf(file, "%31s", handle->module) != 1)
		*handle->module = '\0';
	if (file)
		fclose(file);
	return handle->module;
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

uint32_t dst_handle__advice(const struct dst_handle *handle)
{
	return handle->advice;
}

int dst_handle__errno(const struct dst_handle *handle)
{
	return handle->err;
}

const char *dst_handle__log(const struct dst_handle *handle)
{
	return handle->log ? handle->log : "";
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
