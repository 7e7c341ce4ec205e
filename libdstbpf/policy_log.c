// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Finds the cause in what libbpf and the verifier have said about a policy that was refused.
 */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "internal.h"

#define LINE_SIZE	200

/* What an author has to do about the most common errors of the verifier. */
static const struct {
	const char *error;
	const char *hint;
} hints[] = {
	{ "_or_null", "Check the pointer for NULL first" },
	{ "outside of the allowed memory range", "Check the index against a constant first" },
	{ "unbounded", "Check the index against a constant first" },
	{ "is not allowed", "This callback may not call that function" },
	{ "infinite loop", "Use bpf_for()" },
};

/* Returns the last place of @word in @log that begins before @end, or NULL. */
static const char *find_last(const char *log, const char *end, const char *word)
{
	const char *last = NULL;

	for (; (log = strstr(log, word)) && log < end; log++)
		last = log;
	return last;
}

/* Copies the line of @log that ends at @end. */
static void copy_line(const char *log, const char *end, char line[static LINE_SIZE])
{
	const char *begin;

	while (end > log && end[-1] == '\n')
		end--;
	for (begin = end; begin > log && begin[-1] != '\n'; begin--)
		;
	snprintf(line, LINE_SIZE, "%.*s", (int)(end - begin), begin);
}

/*
 * The verifier prints "; CODE @ FILE:LINE" before the instructions of a source line, if the policy
 * was compiled with -g. This takes the last one that is not in a header of DST or libbpf.
 */
static void find_source(const char *log, const char *end, char *text, size_t size)
{
	char line[LINE_SIZE];
	const char *at;

	*text = '\0';
	while (!*text && (end = find_last(log, end, "\n; "))) {
		copy_line(log, strchrnul(end + 1, '\n'), line);
		at = find_last(line, line + sizeof(line), " @ ");
		if (at && fnmatch(" @ dst_*.h:*", at, 0) && fnmatch(" @ bpf_*.h:*", at, 0))
			snprintf(text, size, ", at %s: %.*s", at + 3, (int)(at - line) - 2,
				 line + 2);
	}
}

/* The error is the last line before the statistics, or before the long report of new kernels. */
static int explain_verifier(struct dst_handle *handle, const char *path, int err, const char *end)
{
	char error[LINE_SIZE], source[LINE_SIZE + 8];
	const char *hint = NULL;
	size_t i;

	end = find_last(handle->log, end, "\nVerification failed:") ?: end;
	/* After "infinite loop", the verifier prints the states at both ends of the loop. */
	end = find_last(handle->log, end, "\ncur state:") ?: end;
	copy_line(handle->log, end, error);
	find_source(handle->log, end, source, sizeof(source));
	for (i = 0; i < ARRAY_SIZE(hints) && !hint; i++)
		if (strstr(error, hints[i].error))
			hint = hints[i].hint;
	return dsti_error(handle, err, "the kernel refuses '%s': %s%s%s%s", path, error, source,
			  hint ? " -- " : "", hint ?: "");
}

/* Copies the word that follows @text in @log. Returns false if there is none. */
static bool word_after(const char *log, const char *text, char word[static 64])
{
	const char *at = strstr(log, text);

	return at && sscanf(at + strlen(text), "%63[A-Za-z0-9_]", word) == 1;
}

/* Sets the error message after bpf_object__open_file() has failed with @err. */
int dsti_explain_open(struct dst_handle *handle, const char *path, int err)
{
	const char *log = handle->log;
	char line[LINE_SIZE];

	if (!strstr(log, "struct_ops"))
		return dsti_error(handle, err, "'%s' is not a BPF object file: %s", path,
				  dsti_error_text(err));
	copy_line(log, strchrnul(strstr(log, "struct_ops"), '\n'), line);
	return dsti_error(handle, err, "'%s' is no valid policy (%s). %s", path, line,
			  "Begin each callback with DSTB_PROG()");
}

/* Sets the error message after bpf_object__load() has returned @err. */
int dsti_explain_load(struct dst_handle *handle, const char *path, int err)
{
	const char *log = handle->log, *end = find_last(log, strchr(log, '\0'), "\nprocessed ");
	char word[64], what[LINE_SIZE];

	if (err == -E2BIG)
		return dsti_error(handle, err,
				  "the kernel refuses '%s': it is too complex for the verifier",
				  path);
	if (word_after(log, "Cannot find member ", word) ||
	    word_after(log, "extern (func ksym) '", word)) {
		snprintf(what, sizeof(what), "'%s' in '%.100s'", word, path);
		return dsti_module_lacks(handle, what);
	}
	if (strstr(log, "isn't referenced anywhere") && word_after(log, "prog '", word))
		return dsti_error(handle, err,
				  "'%s': no callback of DSTB_POLICY() is the function %s. Add it there, or remove it",
				  path, word);
	if (end)
		return explain_verifier(handle, path, err, end);
	return dsti_error(handle, err, "the kernel refuses '%s': %s", path, dsti_error_text(err));
}
