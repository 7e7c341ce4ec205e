/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The subject "disks". The first step of an input chooses one of the volumes of the script
 * "fixture". The options of each other step have a bit for each of its disks.
 */
#ifndef DISKS_H
#define DISKS_H

#include "../fuzzer.h"
#include "format/superblock.h"

#define NR_DISKS	4
#define COUNT(array)	(sizeof(array) / sizeof(*(array)))

/* seeds.py reads these names. */
enum verb {
	SUPER, NODE, SHAPE, MEMBERS, LOST, MAP, BITMAP, STRIPES, JOURNAL,
	FAULT, ASSEMBLE, ATTACH, USE, WAIT, SUSPEND, RESUME, COMMAND, STOP, NR_VERBS
};

/**
 * struct args - the data of a step. All values have a meaning
 * @what:	selects a field, or a variant of the verb
 * @index:	selects a node, an extent or another entry
 * @how:	selects how @value changes a field
 * @value:	a number
 */
struct args {
	u8 what;
	u8 index;
	u8 how;
	u8 value;
};

u64 forge(int disk, enum verb verb, struct args args);

#endif
