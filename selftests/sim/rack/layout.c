// SPDX-License-Identifier: GPL-2.0
/* sim: draws the disks of a rack, and the shape of its volume. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "rack.h"

#define FOLDER "/sys/kernel/debug/simdisk"

struct rack rack;

static const struct shape {
	const char *policy;
	unsigned int copies;
	unsigned int least_nodes;
	unsigned int most_nodes;
} shapes[] = {
	{ "spread", 2, 4, 6 },	{ "spread", 2, 4, 6 },	{ "spread", 2, 4, 8 },
	{ "spread", 2, 7, 12 }, { "spread", 2, 12, 12 }, { "spread", 3, 5, 12 },
	{ "spread", 3, 5, 12 }, { "spread", 1, 3, 6 },	{ "mirror", 0, 2, 2 },
	{ "mirror", 0, 3, 3 },	{ "stripe", 2, 4, 8 },	{ "stripe", 1, 2, 4 },
	{ "linear", 0, 1, 4 },	{ "tier", 0, 3, 6 },
};

static const struct parity_shape {
	unsigned int data;
	unsigned int spare;
	unsigned int nr_nodes;
	unsigned int nr_machines; /* with equal shares of the disks; 0: as in other racks */
} parity_shapes[] = {
	{ 4, 2, 6, 3 }, { 4, 2, 6, 3 }, { 4, 2, 6, 3 }, { 4, 2, 8, 4 }, { 4, 2, 9, 3 },
	{ 4, 2, 7, 0 }, { 2, 1, 3, 3 }, { 2, 1, 5, 0 }, { 3, 1, 4, 4 }, { 2, 2, 6, 3 },
};

static bool has_policy(const char *policy)
{
	return !strcmp(rack.policy, policy);
}

static void draw_shape(u64 *random)
{
	const struct shape *shape = &shapes[draw(random, ARRAY_SIZE(shapes))];
	unsigned int columns = 1;
	bool usual;

	rack.policy = shape->policy;
	rack.copies = shape->copies;
	rack.nr_nodes = shape->least_nodes +
			draw(random, shape->most_nodes - shape->least_nodes + 1);
	rack.min_copies = rack.copies == 3 && draw(random, 2) ? 2 : 1;
	rack.heal = 20U << draw(random, 3);
	/* Each volume from 1 GiB to 256 GiB has extents of 4 MiB. */
	usual = !draw(random, 4);
	rack.extent_size = usual ? 4 * MIB : MIB;
	if (!draw(random, 4))
		rack.extent_size = 4 * MIB << 2 * draw(random, 3);
	rack.nr_extents = rack.extent_size > MIB ? 4 + draw(random, 4) :
						   6 + rack.nr_nodes + draw(random, 8);
	if (has_policy("stripe")) {
		rack.nr_nodes -= rack.nr_nodes % rack.copies;
		columns = rack.nr_nodes / rack.copies;
	}
	rack.nr_extents = (rack.nr_extents + columns - 1) / columns * columns;
}

/* Half of the racks have one model only: DST may treat a volume by what all its disks can do. */
static void draw_bays(u64 *random)
{
	unsigned int copies = has_policy("mirror") ? rack.nr_nodes : rack.copies ?: 1;
	unsigned int slots = 2 * rack.nr_extents * copies / rack.nr_nodes + 2, disk;
	const struct model *only = draw(random, 2) ? model_draw(random) : NULL;
	unsigned int spread = draw(random, 4);

	rack.zones = spread && has_policy("spread") && rack.nr_nodes >= 8 && draw(random, 2);
	for (disk = 0; disk < BAYS; disk++) {
		struct bay *bay = &rack.bays[disk];
		u64 bytes = (slots + (disk < rack.nr_nodes ? draw(random, 3) : 2)) *
			    rack.extent_size + (rack.extent_size > MIB ? 66 : 2) * MIB;

		bay->machine = !spread ? 0 : spread == 1 && !rack.zones ? draw(random, MACHINES) :
									  disk % MACHINES;
		bay->weight = has_policy("tier") && !(disk % 3) ? 200 : 100;
		bay->sectors = bytes >> SECTOR_SHIFT;
		bay->model = only && disk < rack.nr_nodes ? only : model_draw(random);
		bay->contents = -1;
	}
}

static void draw_parity(u64 *random)
{
	const struct parity_shape *shape = &parity_shapes[draw(random, ARRAY_SIZE(parity_shapes))];
	unsigned int first, disk;
	u64 journal;

	parity.data = shape->data;
	parity.spare = shape->spare;
	rack.policy = "spread";
	rack.copies = parity.data + parity.spare;
	rack.nr_nodes = shape->nr_nodes;
	rack.min_copies = parity.spare == 2 && !draw(random, 8) ? 2 : 1;
	rack.heal = 40U << draw(random, 3);
	rack.extent_size = draw(random, 2) ? MIB : 4 * MIB << 2 * draw(random, 3);
	rack.nr_extents = 2 + draw(random, 3);
	draw_bays(random);
	journal = rack.extent_size == MIB ? 4 * MIB : 32 * MIB;
	first = draw(random, 2);
	for (disk = 0; disk < BAYS; disk++) {
		bay_enlarge(disk, (unsigned int)(journal / rack.extent_size) ?: 1);
		if (shape->nr_machines)
			rack.bays[disk].machine = (first + disk % shape->nr_machines) % MACHINES;
	}
	say("parity %u+%u", parity.data, parity.spare);
}

void rack_draw(u64 seed)
{
	u64 random = random_start(seed, 1100);

	if (parity.data) {
		draw_parity(&random);
	} else {
		draw_shape(&random);
		draw_bays(&random);
	}
	say("a rack: %s on %u disks, copies %u, min_copies %u, %u extents of %llu MiB, heal %u s%s",
	    rack.policy, rack.nr_nodes, rack.copies, rack.min_copies, rack.nr_extents,
	    rack.extent_size / MIB, rack.heal, rack.zones ? ", a zone for each machine" : "");
}

void bay_fill(unsigned int disk)
{
	struct bay *bay = &rack.bays[disk];
	char path[64];

	if (bay->contents >= 0) {
		close(bay->contents);
		disk_command(disk, "remove");
	}
	say("    disk %u, in machine %u: %s", disk, bay->machine, bay->model->name);
	disk_command(disk, "add %llu 0", bay->sectors);
	bay->filled_at = now();
	disk_command(disk, "delay 500 5000");
	model_apply(bay->model, disk);
	if (bay->model->chunk)
		rack.thin |= BIT(disk);
	/* The first and the last MiB are blank, so that DST takes the disk. */
	else if (bay->model->stale && rack.extent_size == MIB)
		disk_command(disk, "stale 2048 %llu", bay->sectors - 4096);
	snprintf(path, sizeof(path), FOLDER "/%u/contents", disk);
	bay->contents = open(path, O_RDONLY | O_CLOEXEC);
	if (bay->contents < 0)
		fail("%s: %s", path, strerror(errno));
}

void bay_enlarge(unsigned int disk, unsigned int extents)
{
	u64 sectors = extents * rack.extent_size >> SECTOR_SHIFT;

	rack.bays[disk].sectors += sectors;
	if (rack.bays[disk].contents >= 0)
		disk_command(disk, "grow %llu", sectors);
}

u64 bay_allocated(unsigned int disk)
{
	char path[64];
	u64 sectors;
	FILE *file;

	snprintf(path, sizeof(path), FOLDER "/%u/allocated", disk);
	file = fopen(path, "re");
	if (!file || fscanf(file, "%llu", &sectors) != 1)
		fail("%s has no number", path);
	fclose(file);
	return sectors;
}

int bay_peek(unsigned int disk, u64 sector, void *buf)
{
	if (pread(rack.bays[disk].contents, buf, CELL_BYTES, (off_t)sector << SECTOR_SHIFT) ==
	    CELL_BYTES)
		return 0;
	if (errno != EIO && errno != ENODATA)
		fail("sector %llu of disk %u: %s", sector, disk, strerror(errno));
	return errno;
}

const char *bay_names(unsigned int disks, bool as_new)
{
	static char text[BAYS * 64];
	unsigned int disk;
	char *end = text;

	for_each_disk(disk, disks) {
		const struct bay *bay = &rack.bays[disk];

		if (end > text)
			*end++ = ' ';
		if (bay->machine)
			end += sprintf(end, "%s", remote_name(bay->machine, disk));
		else
			end += sprintf(end, "/dev/sim%u", disk);
		if (as_new && rack.zones)
			end += sprintf(end, ",zone=%u", 1 + bay->machine);
		if (as_new && bay->weight != 100)
			end += sprintf(end, ",weight=%u", bay->weight);
	}
	*end = 0;
	return text;
}

const char *policy_params(const char *policy, unsigned int copies, unsigned int min_copies)
{
	static char text[128];
	char *end = text;

	*end = 0;
	if (parity.data)
		end += sprintf(end, " --param data=%u --param parity=%u", parity.data,
			       parity.spare);
	else if (copies)
		end += sprintf(end, " --param copies=%u", copies);
	if (min_copies > 1)
		end += sprintf(end, " --param min_copies=%u", min_copies);
	if (!strcmp(policy, "spread"))
		sprintf(end, " --param heal=%u --param spare=0", rack.heal);
	if (!strcmp(policy, "tier"))
		sprintf(end, " --param hot=4");
	return text;
}
