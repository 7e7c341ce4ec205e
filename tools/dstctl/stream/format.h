/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The codec of a stream of snapshots: see docs/dev/stream.md. All functions are pure. Those that
 * return a text return NULL if all is well. selftests/fuzz/stream.c fuzzes them.
 */
#ifndef DSTCTL_STREAM_FORMAT_H
#define DSTCTL_STREAM_FORMAT_H

#include "lib/user.h"

#define STREAM_VERSION		1
#define STREAM_HEADER_BYTES	160
#define STREAM_RECORD_BYTES	40
#define STREAM_MAX_DATA		1048576U	/* of one record */
#define STREAM_UNIT		4096U		/* of offsets and lengths, except at the end */
#define STREAM_NAME_SIZE	64

/* A snapshot, as the cluster knows it in which it was taken. */
struct stream_snapshot {
	u8 uuid[16];
	u32 id;
};

/**
 * struct stream_header - the start of a stream. Sizes are in bytes
 * @size:	of the volume in the snapshot
 * @from:	the stream leaves out what lies before this offset
 * @max_bytes:	that its records take
 * @block_size:	the logical one of the volume
 * @has_base:	the stream has only what differs from @base
 * @snapshot:	the one that the stream gives
 * @base:	zero, unless @has_base
 * @name:	of @snapshot
 */
struct stream_header {
	u64 size;
	u64 from;
	u64 max_bytes;
	u32 block_size;
	bool has_base;
	struct stream_snapshot snapshot;
	struct stream_snapshot base;
	char name[STREAM_NAME_SIZE];
};

enum stream_type { STREAM_DATA = 1, STREAM_ZEROES, STREAM_END };

/**
 * struct stream_record - a range of the volume
 * @type:	only STREAM_DATA is followed by data
 * @offset:	where it begins
 * @length:	its bytes
 * @data_crc:	of its data
 */
struct stream_record {
	enum stream_type type;
	u64 offset;
	u64 length;
	u32 data_crc;
};

/**
 * struct stream - how far a stream has come, at either end
 * @header:	its header
 * @identity:	is the same for all streams from this base to this snapshot
 * @position:	the offset after the last record
 * @bytes:	of the records so far
 */
struct stream {
	struct stream_header header;
	u32 identity;
	u64 position;
	u64 bytes;
};

void stream_begin(struct stream *stream, const struct stream_header *header);
void stream_encode_header(const struct stream *stream, u8 out[static STREAM_HEADER_BYTES]);
const char *stream_decode_header(struct stream *stream, const u8 in[static STREAM_HEADER_BYTES]);
void stream_encode_record(const struct stream *stream, struct stream_record *record,
			  const void *data, u8 out[static STREAM_RECORD_BYTES]);
const char *stream_decode_record(const struct stream *stream, struct stream_record *record,
				 const u8 in[static STREAM_RECORD_BYTES]);
const char *stream_check_data(const struct stream_record *record, const void *data);
u64 stream_data_bytes(const struct stream_record *record);
void stream_advance(struct stream *stream, const struct stream_record *record);

#endif /* DSTCTL_STREAM_FORMAT_H */
