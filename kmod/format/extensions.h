/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The extensions of a superblock that this release knows, and their codec.
 */
#ifndef _DSTB_EXTENSIONS_H
#define _DSTB_EXTENSIONS_H

#include "recovery/writers.h"

#define DSTB_SUMS_BYTES	(sizeof(struct dst_disk_extension) + sizeof(struct dst_disk_sums_state))
#define DSTB_WRITERS_BYTES (sizeof(struct dst_disk_extension) + sizeof(struct dst_disk_writers))

/* A struct dst_disk_stamp in the CPU's byte order. All zero: none. */
struct dstb_stamp {
	u64 era;
	u64 count;
};

/* A struct dst_disk_sums_state in the CPU's byte order. Without a salt, there are no sums. */
struct dstb_sums_state {
	u64 salt;
	u64 summed;
	struct dstb_stamp floor;
	u32 era;
	bool rescued;
	bool off;			/* DST_DISK_EXTENSION_NO_SUMS. Then there is no salt */
};

static inline struct dst_disk_stamp dstb_stamp_encode(struct dstb_stamp stamp)
{
	return (struct dst_disk_stamp) { cpu_to_le32((u32)stamp.era), cpu_to_le64(stamp.count) };
}

static inline struct dstb_stamp dstb_stamp_decode(struct dst_disk_stamp stamp)
{
	return (struct dstb_stamp) { le32_to_cpu(stamp.era), le64_to_cpu(stamp.count) };
}

static inline bool dstb_stamp_before(struct dstb_stamp a, struct dstb_stamp b)
{
	return a.era != b.era ? a.era < b.era : a.count < b.count;
}

/* Returns the length of the extension that says whether a volume has checksums. */
static inline u32 dstb_sums_bytes(const struct dstb_sums_state *sums)
{
	return sums->salt ? DSTB_SUMS_BYTES : sums->off ? sizeof(struct dst_disk_extension) : 0;
}

static inline void dstb_put_sums(struct dst_disk_extension *own, const struct dstb_sums_state *sums)
{
	struct dst_disk_sums_state *state = (void *)own->data;

	if (sums->salt) {
		own->type = cpu_to_le16(DST_DISK_EXTENSION_SUMS);
		own->bytes = cpu_to_le32(sizeof(*state));
		state->salt = cpu_to_le64(sums->salt);
		state->summed = cpu_to_le64(sums->summed);
		state->floor = dstb_stamp_encode(sums->floor);
		state->era = cpu_to_le32(sums->era);
		state->flags = cpu_to_le32(sums->rescued ? DST_DISK_SUMS_RESCUED : 0);
	} else if (sums->off) {
		own->type = cpu_to_le16(DST_DISK_EXTENSION_NO_SUMS);
		own->flags = cpu_to_le16(DST_DISK_EXTENSION_KEEP);
	}
}

/* Returns false for an extension that says nothing about checksums. The last one counts. */
static inline bool dstb_get_sums(struct dstb_sums_state *sums,
				 const struct dst_disk_extension *extension)
{
	const struct dst_disk_sums_state *state = (const void *)extension->data;
	u32 type = le16_to_cpu(extension->type);

	if (type == DST_DISK_EXTENSION_SUMS && le32_to_cpu(extension->bytes) >= sizeof(*state)) {
		sums->salt = le64_to_cpu(state->salt);
		sums->summed = le64_to_cpu(state->summed);
		sums->floor = dstb_stamp_decode(state->floor);
		sums->era = le32_to_cpu(state->era);
		sums->rescued = le32_to_cpu(state->flags) & DST_DISK_SUMS_RESCUED;
		sums->off = false;
		return true;
	}
	if (type != DST_DISK_EXTENSION_NO_SUMS)
		return false;
	memset(sums, 0, sizeof(*sums));
	sums->off = true;
	return true;
}

static inline void dstb_put_writers(struct dst_disk_extension *own,
				    const struct dstb_writers *writers)
{
	struct dst_disk_writers *disk = (void *)own->data;

	own->type = cpu_to_le16(DST_DISK_EXTENSION_WRITERS);
	own->bytes = cpu_to_le32(sizeof(*disk));
	disk->now.ticket = cpu_to_le64(writers->now.ticket);
	disk->next.ticket = cpu_to_le64(writers->next.ticket);
	memcpy(disk->now.host, writers->now.host, sizeof(disk->now.host));
	memcpy(disk->next.host, writers->next.host, sizeof(disk->next.host));
}

/* Returns false for an extension that names no writers. */
static inline bool dstb_get_writers(struct dstb_writers *writers,
				    const struct dst_disk_extension *extension)
{
	const struct dst_disk_writers *disk = (const void *)extension->data;

	if (le16_to_cpu(extension->type) != DST_DISK_EXTENSION_WRITERS ||
	    le32_to_cpu(extension->bytes) < sizeof(*disk))
		return false;
	writers->now.ticket = le64_to_cpu(disk->now.ticket);
	writers->next.ticket = le64_to_cpu(disk->next.ticket);
	memcpy(writers->now.host, disk->now.host, sizeof(writers->now.host));
	memcpy(writers->next.host, disk->next.host, sizeof(writers->next.host));
	return true;
}

#endif /* _DSTB_EXTENSIONS_H */
