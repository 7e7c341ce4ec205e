/* SPDX-License-Identifier: GPL-2.0 */
/* For a test in one file: prints each failure, counts it, and goes on. */
#ifndef _CHECK_H
#define _CHECK_H

#include <stdio.h>

static int failed;

#define CHECK(condition, ...) do {						\
	if (!(condition)) {							\
		printf("%s:%d: %s: ", __FILE__, __LINE__, #condition);		\
		printf(__VA_ARGS__);						\
		putchar('\n');							\
		failed++;							\
	}									\
} while (0)

#endif /* _CHECK_H */
