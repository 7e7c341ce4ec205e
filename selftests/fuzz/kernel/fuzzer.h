/* SPDX-License-Identifier: GPL-2.0 */
/*
 * An input is a list of steps. Each has a header of 4 bytes: its verb, a byte of options, and the
 * length of its data. seeds.py writes the first ones.
 */
#ifndef FUZZER_H
#define FUZZER_H

#include <stdalign.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MUST(condition) ((condition) ? (void)0 : fail(#condition))

struct step {
	uint8_t verb;
	uint8_t options;
	size_t len;
	const uint8_t *data;
};

/**
 * struct subject - what is fuzzed
 * @name:	in $SUBJECT
 * @batch:	inputs until the volumes and exports are made again
 * @begin:	before each input, or NULL
 * @step:	for each step
 * @end:	after each input, or NULL
 */
struct subject {
	const char *name;
	unsigned int batch;
	void (*begin)(void);
	void (*step)(const struct step *step);
	void (*end)(void);
};

extern const struct subject target, initiator, netlink;

void fail(const char *what);

#endif
