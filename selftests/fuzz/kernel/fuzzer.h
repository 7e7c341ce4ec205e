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

#define MAX_STEPS	48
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
 * @mutate:	changes an input, and returns its size. NULL: libFuzzer does that
 */
struct subject {
	const char *name;
	unsigned int batch;
	void (*begin)(void);
	void (*step)(const struct step *step);
	void (*end)(void);
	size_t (*mutate)(uint8_t *data, size_t size, size_t room);
};

extern const struct subject target, initiator, netlink, disks;

void fail(const char *what);
size_t fuzz_mutate_bytes(uint8_t *data, size_t size, size_t room);

#endif
