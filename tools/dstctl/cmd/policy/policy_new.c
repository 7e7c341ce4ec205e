// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl policy new: copies the files of bpf/skeleton, which are part of this program.
 */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "cmd/cmd.h"

#define PLACEHOLDER	"skeleton"
#define NAME_CHARS	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* The Makefile generates these from the files. */
extern const char skeleton_source[], skeleton_makefile[];

/* Writes @text to @file in the folder @name, with @name for each PLACEHOLDER. */
static int write_file(const char *name, const char *file, const char *text)
{
	char path[2 * DST_POLICY_NAME_MAX + sizeof("/Makefile")];
	const char *next;
	FILE *out;

	snprintf(path, sizeof(path), "%s/%s", name, file);
	out = fopen(path, "wxe");
	if (!out)
		return refuse_with(errno, "can't create %s: %m", path);
	for (; (next = strstr(text, PLACEHOLDER)); text = next + strlen(PLACEHOLDER))
		fprintf(out, "%.*s%s", (int)(next - text), text, name);
	fputs(text, out);
	return fclose(out) ? refuse_with(errno, "can't write %s: %m", path) : 0;
}

static int has_name(const struct dst_policy_info *info, void *name)
{
	return !strcmp(info->name, name);
}

int policy_new(struct context *ctx)
{
	char source[DST_POLICY_NAME_MAX + sizeof(".bpf.c")], *name = ctx->args[0];

	/* The name is also used as a C identifier. */
	if (!isalpha((unsigned char)*name) || name[strspn(name, NAME_CHARS)] ||
	    strlen(name) > DST_POLICY_NAME_MAX)
		return usage_error(ctx, "name '%s' must begin with a letter, and have up to %d %s",
				   name, DST_POLICY_NAME_MAX, "letters, digits or _");
	if (dst_shipped_policy__for_each(ctx->dst, has_name, name) > 0)
		return refuse_with(EEXIST, "DST ships a policy %s. Choose another name", name);
	if (mkdir(name, 0777))
		return refuse_with(errno, "can't create the folder %s: %m", name);
	snprintf(source, sizeof(source), "%s.bpf.c", name);
	if (write_file(name, source, skeleton_source) ||
	    write_file(name, "Makefile", skeleton_makefile))
		return EXIT_REFUSED;
	if (ctx->json)
		return print_json(json_pack("{s:s}", "created", name));
	printf("Edit %s/%s. To build and try it: make -C %s test\n", name, source, name);
	return 0;
}
