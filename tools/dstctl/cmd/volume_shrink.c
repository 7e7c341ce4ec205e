// SPDX-License-Identifier: GPL-2.0
/*
 * Decides whether a smaller size would cut off the contents of a volume.
 *
 * A format that tells its end must end within the new size. A format that does not, such as LUKS,
 * may reach to the end of the volume. Without a known format, all beyond the new size must be blank.
 */
#include <sys/param.h>

#include "cmd/pooled.h"
#include "disk/adopt.h"

#define ANYWAY	"--accept-data-loss DESTROYS all data beyond the new size"

static int check_blank(const char *name, const char *path, uint64_t from, uint64_t end)
{
	static char chunk[MIB] __attribute__((aligned(MAX_BLOCK)));
	uint64_t at, len, i;

	for (at = from - from % MAX_BLOCK; at < end; at += len) {
		len = MIN(MIB, end - at);
		if (!disk_read(path, chunk, len, (off_t)at))
			return refuse("volume %s can't be read beyond the new size. See 'dstctl status %s'. " ANYWAY,
				      name, name);
		i = at < from ? from - at : 0;
		if (chunk[i] || memcmp(chunk + i, chunk + i + 1, len - i - 1))
			return refuse("volume %s has data beyond %s, in no format that DST knows. Check that nothing needs it. " ANYWAY,
				      name, sized(from));
	}
	return 0;
}

/* Refuses if the volume, which runs here, may have data beyond @size. Returns an exit status. */
int check_contents_fit(const json_t *volume, uint64_t size)
{
	const char *name = json_text(volume, "name"), *path = volume_device(volume);
	static struct contents found;

	if (health_of(volume) == DOWN)
		return refuse("volume %s is down, so DST can't see where its data ends. See 'dstctl status %s'",
			      name, name);
	if (contents_read(path, 0, &found))
		return EXIT_REFUSED;
	if (found.least > size && found.partitions <= size && !strcmp(found.type, "gpt"))
		return refuse("the partitions of volume %s fit, but its GPT is invalid without its end. Add --accept-data-loss, and then run 'sgdisk -e /dev/dst/%s'",
			      name, name);
	if (found.least > size)
		return refuse("the %s on volume %s has %ju bytes, and would be cut. Shrink that first. " ANYWAY,
			      found.partitions > size ? "partition table" : found.type, name,
			      (uintmax_t)(found.partitions > size ? found.partitions : found.least));
	if (*found.endless)
		return refuse("volume %s holds %s, so DST can't tell where its data ends. Check that it fits. " ANYWAY,
			      name, found.endless);
	/* The page cache has the superblock of an ext4 that is mounted here. */
	if (found.unclean && !(!strncmp(found.type, "ext", 3) && disk_is_busy(path)))
		return refuse("the %s on volume %s was not unmounted cleanly, so its size is not certain. Mount and unmount it. " ANYWAY,
			      found.type, name);
	return found.nr ? 0 : check_blank(name, path, size, json_number(volume, "size"));
}
