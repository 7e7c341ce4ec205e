/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Shared by the fuzzers. An input begins with a byte of FUZZ_* flags. With -DFUZZ_SEEDS, a fuzzer
 * is built as a program that writes the seeds (selftests/fuzz/run).
 */
#ifndef _DSTB_FUZZ_H
#define _DSTB_FUZZ_H

#include <stdio.h>
#include <stdlib.h>

#include "lib/user.h"

#define FUZZ_MEND	1	/* correct the checksums, to reach the code behind them */
#define FUZZ_OTHER	2	/* each fuzzer defines its meaning */

#define MUST(condition) do {							\
	if (!(condition)) {							\
		fprintf(stderr, "%s:%d: %s\n", __FILE__, __LINE__, #condition);	\
		abort();							\
	}									\
} while (0)

/*
 * Copies @data to a buffer of exactly @len bytes, so that ASan finds any read past its end. The
 * buffer is aligned to 8 bytes.
 */
static inline void *fuzz_copy(const void *data, size_t len)
{
	void *copy = malloc(len ? len : 1);

	MUST(copy);
	memcpy(copy, data, len);
	return copy;
}

/* Returns true if @why is a refusal. It must fit into netlink's 79 characters with a prefix. */
static inline bool fuzz_refused(const char *why)
{
	if (!why)
		return false;
	MUST(*why && strlen(why) < 70);
	return true;
}

/* The function that libFuzzer calls. selftests/fuzz/run renames it. Returns 0. */
int fuzz_one(const uint8_t *data, size_t len);

/* Writes the seed FOLDER/NAME: @flags, then @len bytes. */
static inline void fuzz_seed(const char *folder, const char *name, u8 flags, const void *data,
			     size_t len)
{
	char path[512];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s-%u", folder, name, flags);
	file = fopen(path, "w");
	MUST(file && fputc(flags, file) == flags && fwrite(data, 1, len, file) == len);
	MUST(!fclose(file));
}

#endif /* _DSTB_FUZZ_H */
