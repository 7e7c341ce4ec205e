// SPDX-License-Identifier: GPL-2.0
/* sim: simdisk's commands, and the faults that each disk has. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "sim.h"

#define HUNG_TASK 120 /* seconds after which the kernel reports a task that waits for a disk */

unsigned int cloned;

static int faults[2 * MAX_DISKS][NR_FAULTS];
static int *nr_faults; /* of each disk; shared with the processes of commands */

/* For each disk: since when it hangs, and the last long hang that has ended. */
static struct {
	double since;
	double long_from;
	double long_until;
} hangs[MAX_DISKS];

static const struct model *applied[MAX_DISKS];

void disk_init(void)
{
	nr_faults = mmap(NULL, ARRAY_SIZE(faults) * sizeof(*nr_faults), PROT_READ | PROT_WRITE,
			 MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (nr_faults == MAP_FAILED)
		fail("no memory for the faults of the disks");
}

/* Does what a rule of udev would do. Another disk may have had the number of this device. */
static void describe(unsigned int disk)
{
	bool pooled = disk < MAX_DISKS && applied[disk] && applied[disk]->pooled;
	char path[64];
	struct stat st;
	FILE *file;

	snprintf(path, sizeof(path), "/dev/sim%u", disk);
	if (stat(path, &st))
		return;
	mkdir("/run/udev", 0755);
	mkdir("/run/udev/data", 0755);
	snprintf(path, sizeof(path), "/run/udev/data/b%u:%u", major(st.st_rdev), minor(st.st_rdev));
	file = fopen(path, "we");
	if (!file || fputs(pooled ? "E:DST_PROVISIONING=thin\n" : "", file) < 0 || fclose(file))
		fail("%s: %s", path, strerror(errno));
}

void disk_command(unsigned int disk, const char *format, ...)
{
	char text[64];
	va_list args;
	int err;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	err = put("/sys/module/simdisk/parameters/command", "%u %s", disk, text);
	if (err)
		fail("disk %u: %s: %s", disk, text, strerror(-err));
	if (!strcmp(text, "on") || !strncmp(text, "add", 3) || !strncmp(text, "thin", 4))
		describe(disk);
}

const struct model *model_draw(u64 *random)
{
	static const struct model models[] = {
		{ "NVMe", true, true, 0, false, false },
		{ "NVMe, used", true, true, 0, true, false },
		{ "a SATA SSD", false, true, 0, false, false },
		{ "a volume in a pool with large chunks", false, true, 1024, false, true },
		{ "a hard disk, used", false, false, 0, true, false },
		{ "a sparse file", true, true, 8, false, false },
		{ "a volume in a pool", false, true, 128, false, true },
		{ "a thin volume without zeroing", false, true, 512, true, false },
		{ "a thin volume without zeroing, large chunks", false, true, 4096, true, false },
		{ "a thin LUN without zeroing", true, true, 512, true, false },
	};

	return &models[random_next(random) % ARRAY_SIZE(models)];
}

void model_apply(const struct model *model, unsigned int disk)
{
	applied[disk] = model;
	disk_command(disk, "skip %d", model->pooled ? 40 : 0);
	disk_command(disk, "zeroes %d", model->zeroes);
	disk_command(disk, "discard %d", model->discard);
	disk_command(disk, "thin %u %d", model->chunk, model->stale);
}

/* Returns true if zeroes would take room on such a disk. */
bool model_may_fill(const struct model *model)
{
	return model->chunk && !model->pooled && (model->stale || !model->zeroes);
}

void disk_clone(unsigned int disk)
{
	cloned = disk;
	disk_command(CLONE, "off 0");
	disk_command(CLONE, "clone %u 50", disk);
	disk_command(CLONE, "on");
}

bool disk_has(unsigned int disk, enum fault fault)
{
	return faults[disk][fault];
}

void disk_fault(unsigned int disk, enum fault fault, int change)
{
	bool hung = disk_hangs(disk);

	faults[disk][fault] += change;
	nr_faults[disk] += change;
	if (!hung)
		hangs[disk].since = now();
	if (hung && !disk_hangs(disk) && now() > hangs[disk].since + HUNG_TASK) {
		hangs[disk].long_from = hangs[disk].since + HUNG_TASK;
		hangs[disk].long_until = now();
	}
	disk_command(disk, "hang %d", disk_has(disk, HANG_READS) + 2 * disk_has(disk, HANG_WRITES));
	disk_command(disk, "fail %d", disk_has(disk, FAIL_READS) + 2 * disk_has(disk, FAIL_WRITES));
	if (!disk_has(disk, SLOW))
		disk_command(disk, "delay 1000 20000");
}

bool disk_hangs(unsigned int disk)
{
	return disk_has(disk, HANG_READS) || disk_has(disk, HANG_WRITES);
}

bool disk_hung_long(unsigned int disk, double when)
{
	return (disk_hangs(disk) && when > hangs[disk].since + HUNG_TASK) ||
	       (when > hangs[disk].long_from && when <= hangs[disk].long_until);
}

bool disk_is_dead(unsigned int disk)
{
	return disk_has(disk, HANG_WRITES) || disk_has(disk, FAIL_WRITES);
}

bool disk_is_good(unsigned int disk)
{
	return !nr_faults[disk];
}
