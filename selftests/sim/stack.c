// SPDX-License-Identifier: GPL-2.0
/* sim: a tree of volumes. In some scenarios each export serves a linear volume on its disk. */
#include <errno.h>
#include <stdio.h>

#include "sim.h"

bool stacked;

static const char *name_of(unsigned int disk)
{
	static char name[16];

	if (disk > CLONE)
		disk -= RESTORED(0);
	snprintf(name, sizeof(name), "lower%u", disk == CLONE ? cloned : disk);
	return name;
}

unsigned int data_start(void)
{
	return stacked ? 2 * DATA_START : DATA_START;
}

const char *stack_device(unsigned int disk)
{
	static char device[16];
	struct dst_handle *dst;
	struct status status;

	snprintf(device, sizeof(device), "/dev/sim%u", disk);
	if (!stacked)
		return device;
	machine_enter(machine_of(disk));
	dst = dst_handle__new();
	status = status_of(dst, name_of(disk));
	dst_handle__free(dst);
	return volume_device(&status);
}

enum how { OLD_VOLUME, NEW_VOLUME, NEW_BY_FORCE };

/* Half of these volumes have checksums, and so turn silent damage into bad sectors. */
static int start(struct dst_handle *dst, unsigned int disk, const char *device, enum how how)
{
	DST_OPTS(dst_volume_opts, opts, .overwrite = how == NEW_BY_FORCE,
		 .checksums = how != OLD_VOLUME && disk % 2 ? DST_OFF : DST_KEEP);
	bool create = how != OLD_VOLUME;
	struct dst_volume_spec *spec = NULL;
	int err;

	err = dst_volume_spec__new(dst, name_of(disk), create ? "linear" : NULL, &opts, &spec) ?:
	      dst_volume_spec__add_node(spec, device, NULL);
	if (!err && create)
		err = dst_volume__create(dst, spec);
	else if (!err)
		err = dst_volume__assemble(dst, spec, NULL);
	dst_volume_spec__free(spec);
	return err;
}

const char *stack_start(struct dst_handle *dst, unsigned int disk)
{
	double limit = now() + 100;
	static char device[16];
	struct status status;

	snprintf(device, sizeof(device), "/dev/sim%u", disk);
	if (!stacked)
		return device;
	while (!(status = status_of(dst, name_of(disk))).there) {
		int err = start(dst, disk, device, OLD_VOLUME);

		/* The disk has no superblock. The creation refuses it unless it is blank. */
		if (err == -ENODEV) {
			err = start(dst, disk, device, NEW_VOLUME);
			/* With a bad sector, only the operator knows that it is blank. */
			if (err == -ENODATA)
				err = start(dst, disk, device, NEW_BY_FORCE);
		}
		/* The machine boots again when the fault ends. */
		if (err && !disk_is_good(disk))
			return NULL;
		if (err && now() > limit)
			finding("the volume on disk %u does not start: %s", disk,
				dst_handle__error(dst));
		if (err)
			sleep_until(now() + 0.5);
	}
	/* The disk may have grown while it was off, or have been set back to a smaller volume. */
	stack_tend(dst, disk, 0);
	return volume_device(&status);
}

void stack_stop(struct dst_handle *dst, unsigned int disk)
{
	if (stacked)
		stop_by_force(dst, name_of(disk));
}

int stack_tend(struct dst_handle *dst, unsigned int disk, unsigned int unused)
{
	int err = 0;

	(void)unused;
	if (status_of(dst, name_of(disk)).states[0] == DST_NODE_STATE_FAILED)
		err = dst_node__resume(dst, name_of(disk), 0);
	if (!err && status_of(dst, name_of(disk)).info.writes_lost)
		err = dst_volume__clear(dst, name_of(disk));
	err = err ?: dst_volume__resize(dst, name_of(disk), NULL);
	return err == -ENOSPC ? 0 : err;
}
