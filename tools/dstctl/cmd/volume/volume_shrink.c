// SPDX-License-Identifier: GPL-2.0
/*
 * Decides whether a smaller size would cut off the contents of a volume.
 *
 * A format that tells its end must end within the new size. A format that does not, such as LUKS,
 * may reach to the end of the volume. Without a known format, all beyond the new size must be
 * blank.
 */
#include <errno.h>
#include <stdalign.h>
#include <sys/param.h>

#include "cmd/pooled.h"
#include "disk/adopt.h"

static int check_blank(const char *name, const char *path, uint64_t from, uint64_t end)
{
	static alignas(MAX_BLOCK) char chunk[MIB];
	uint64_t at, len, i;

	for (at = from - from % MAX_BLOCK; at < end; at += len) {
		len = MIN(MIB, end - at);
		if (!disk_read(path, chunk, len, (off_t)at))
			return refuse_with(EIO,
					   "volume %s can't be read beyond the new size. See 'dstctl status %s'. --accept-data-loss DESTROYS all data beyond the new size",
					   name, name);
		i = at < from ? from - at : 0;
		if (chunk[i] || memcmp(chunk + i, chunk + i + 1, len - i - 1))
			return refuse_with(EEXIST,
					   "volume %s has data beyond %s, in no format that DST knows. Check that nothing needs it. --accept-data-loss DESTROYS all data beyond the new size",
					   name, sized(from));
	}
	return 0;
}

/* Refuses if the volume, which runs here, may have data beyond @size. Returns an exit status. */
int check_contents_fit(const json_t *volume, uint64_t size)
{
	const char *name = json_text(volume, "name"), *path = volume_device(volume);
	static struct contents found;
	bool cuts_partition;

	if (health_of(volume) == DOWN)
		return refuse_with(EAGAIN,
				   "volume %s is down, so DST can't see where its data ends. See 'dstctl status %s'",
				   name, name);
	if (check_answers(path) || contents_read(path, 0, &found))
		return EXIT_REFUSED;
	cuts_partition = found.partitions > size;
	if (found.least > size && !cuts_partition && !strcmp(found.type, "gpt"))
		return refuse_with(EEXIST,
				   "the partitions of volume %s fit, but its GPT is invalid without its end. Add --accept-data-loss, and then run 'sgdisk -e /dev/dst/%s'",
				   name, name);
	if (found.least > size)
		return refuse_with(EEXIST,
				   "the %s on volume %s has %ju bytes, and would be cut. Shrink that first. --accept-data-loss DESTROYS all data beyond the new size",
				   cuts_partition ? "partition table" : found.type, name,
				   (uintmax_t)(cuts_partition ? found.partitions : found.least));
	if (*found.endless)
		return refuse_with(EEXIST,
				   "volume %s holds %s, so DST can't tell where its data ends. Check that it fits. --accept-data-loss DESTROYS all data beyond the new size",
				   name, found.endless);
	/* The page cache has the superblock of an ext4 that is mounted here. */
	if (found.unclean && !(!strncmp(found.type, "ext", 3) && disk_is_busy(path)))
		return refuse_with(EEXIST,
				   "the %s on volume %s was not unmounted cleanly, so its size is not certain. Mount and unmount it. --accept-data-loss DESTROYS all data beyond the new size",
				   found.type, name);
	return found.nr ? 0 : check_blank(name, path, size, json_number(volume, "size"));
}
