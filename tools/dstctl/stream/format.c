// SPDX-License-Identifier: GPL-2.0
#include <assert.h>

#include "stream/format.h"
#include "lib/name.h"

#define MAGIC		"DSTSNAP\n"
#define HAS_BASE	1U
#define MAX_SIZE	0x1000000000000000ULL

#pragma pack(push, 1)
struct wire_snapshot {
	u8 uuid[16];
	__le32 id;
};

struct wire_header {
	char magic[8];
	__le32 version;
	__le32 flags;
	__le64 size;
	__le32 block_size;
	struct wire_snapshot snapshot;
	struct wire_snapshot base;
	/* The identity covers all above. */
	__le64 from;
	__le64 max_bytes;
	char name[STREAM_NAME_SIZE];
	u8 reserved[8];
	__le32 crc;
};

struct wire_record {
	__le32 type;
	__le32 identity;
	__le64 after;
	__le64 offset;
	__le64 length;
	__le32 data_crc;
	__le32 crc;
};

#pragma pack(pop)

static_assert(sizeof(struct wire_header) == STREAM_HEADER_BYTES, "the size is in the format");
static_assert(sizeof(struct wire_record) == STREAM_RECORD_BYTES, "the size is in the format");

static u32 crc_of(const void *data, size_t len)
{
	return ~crc32c(~0U, data, len);
}

static struct wire_header to_wire(const struct stream_header *header)
{
	struct wire_header wire = {
		.version = cpu_to_le32(STREAM_VERSION), .size = cpu_to_le64(header->size),
		.flags = cpu_to_le32(header->has_base ? HAS_BASE : 0),
		.block_size = cpu_to_le32(header->block_size),
		.snapshot.id = cpu_to_le32(header->snapshot.id),
		.base.id = cpu_to_le32(header->base.id), .from = cpu_to_le64(header->from),
		.max_bytes = cpu_to_le64(header->max_bytes),
	};

	memcpy(wire.magic, MAGIC, sizeof(wire.magic));
	memcpy(wire.snapshot.uuid, header->snapshot.uuid, sizeof(wire.snapshot.uuid));
	memcpy(wire.base.uuid, header->base.uuid, sizeof(wire.base.uuid));
	memcpy(wire.name, header->name, strnlen(header->name, sizeof(wire.name) - 1));
	wire.crc = cpu_to_le32(crc_of(&wire, offsetof(struct wire_header, crc)));
	return wire;
}

void stream_begin(struct stream *stream, const struct stream_header *header)
{
	const struct wire_header wire = to_wire(header);

	*stream = (struct stream){
		.header = *header, .position = header->from,
		.identity = crc_of(&wire, offsetof(struct wire_header, from)),
	};
}

void stream_encode_header(const struct stream *stream, u8 out[static STREAM_HEADER_BYTES])
{
	const struct wire_header wire = to_wire(&stream->header);

	memcpy(out, &wire, sizeof(wire));
}

static bool is_boundary(const struct stream_header *header, u64 offset)
{
	return offset == header->size || (offset < header->size && !(offset % STREAM_UNIT));
}

static const char *check_header(const struct stream_header *header)
{
	u64 most_records = header->size / STREAM_UNIT + 2;
	u32 block = header->block_size;

	if (block < 512 || block > STREAM_UNIT || block & (block - 1) || !header->size ||
	    header->size > MAX_SIZE || header->size % block)
		return "its header has an impossible size";
	if (!is_boundary(header, header->from) ||
	    header->max_bytes > header->size + most_records * STREAM_RECORD_BYTES)
		return "its header has an impossible position or length";
	if (!dstb_name_len(header->name, sizeof(header->name)) || strchr("-.", *header->name))
		return "its header has an impossible name";
	return NULL;
}

const char *stream_decode_header(struct stream *stream, const u8 in[static STREAM_HEADER_BYTES])
{
	struct stream_header header;
	struct wire_header wire;

	memcpy(&wire, in, sizeof(wire));
	if (memcmp(wire.magic, MAGIC, sizeof(wire.magic)))
		return "it is not from 'dstctl snapshot send'";
	if (le32_to_cpu(wire.version) > STREAM_VERSION)
		return "it needs a newer DST, or its header is damaged";
	if (le32_to_cpu(wire.crc) != crc_of(&wire, offsetof(struct wire_header, crc)))
		return "its header is damaged";
	if (le32_to_cpu(wire.flags) & ~HAS_BASE)
		return "it needs a newer DST";
	header = (struct stream_header){
		.size = le64_to_cpu(wire.size), .from = le64_to_cpu(wire.from),
		.max_bytes = le64_to_cpu(wire.max_bytes),
		.block_size = le32_to_cpu(wire.block_size),
		.has_base = le32_to_cpu(wire.flags), .snapshot.id = le32_to_cpu(wire.snapshot.id),
		.base.id = le32_to_cpu(wire.base.id),
	};
	memcpy(header.snapshot.uuid, wire.snapshot.uuid, sizeof(header.snapshot.uuid));
	memcpy(header.base.uuid, wire.base.uuid, sizeof(header.base.uuid));
	memcpy(header.name, wire.name, sizeof(header.name));
	stream_begin(stream, &header);
	return wire.version ? check_header(&header) : "its header has an impossible version";
}

/* Returns the bytes that follow a record. */
u64 stream_data_bytes(const struct stream_record *record)
{
	return record->type == STREAM_DATA ? record->length : 0;
}

/* Encodes the next record, and sets its CRC. stream_advance() must follow. */
void stream_encode_record(const struct stream *stream, struct stream_record *record,
			  const void *data, u8 out[static STREAM_RECORD_BYTES])
{
	struct wire_record wire = {
		.type = cpu_to_le32(record->type), .identity = cpu_to_le32(stream->identity),
		.after = cpu_to_le64(stream->position), .offset = cpu_to_le64(record->offset),
		.length = cpu_to_le64(record->length),
	};

	record->data_crc = crc_of(data, (size_t)stream_data_bytes(record));
	wire.data_crc = cpu_to_le32(record->data_crc);
	wire.crc = cpu_to_le32(crc_of(&wire, offsetof(struct wire_record, crc)));
	memcpy(out, &wire, sizeof(wire));
}

static const char *check_record(const struct stream *stream, const struct stream_record *record)
{
	const struct stream_header *header = &stream->header;

	if (record->type == STREAM_END)
		return record->offset == header->size && !record->length ? NULL :
		       "its end is at an impossible place";
	if (record->offset < stream->position || !is_boundary(header, record->offset) ||
	    !record->length || record->length > header->size - record->offset ||
	    !is_boundary(header, record->offset + record->length) ||
	    stream_data_bytes(record) > STREAM_MAX_DATA)
		return "a record has an impossible range";
	if (stream->bytes + STREAM_RECORD_BYTES + stream_data_bytes(record) > header->max_bytes)
		return "it is longer than its header says";
	return NULL;
}

/* Decodes the next record. stream_check_data() and stream_advance() must follow. */
const char *stream_decode_record(const struct stream *stream, struct stream_record *record,
				 const u8 in[static STREAM_RECORD_BYTES])
{
	struct wire_record wire;

	memcpy(&wire, in, sizeof(wire));
	if (le32_to_cpu(wire.crc) != crc_of(&wire, offsetof(struct wire_record, crc)))
		return "a record is damaged";
	if (le32_to_cpu(wire.identity) != stream->identity)
		return "a record is from another stream";
	if (le64_to_cpu(wire.after) != stream->position)
		return "a record is missing, repeated or out of order";
	if (!wire.type || le32_to_cpu(wire.type) > STREAM_END)
		return "a record is of an unknown type";
	*record = (struct stream_record){
		.type = le32_to_cpu(wire.type), .offset = le64_to_cpu(wire.offset),
		.length = le64_to_cpu(wire.length), .data_crc = le32_to_cpu(wire.data_crc),
	};
	return check_record(stream, record);
}

const char *stream_check_data(const struct stream_record *record, const void *data)
{
	return crc_of(data, (size_t)stream_data_bytes(record)) == record->data_crc ? NULL :
	       "the data of a record is damaged";
}

void stream_advance(struct stream *stream, const struct stream_record *record)
{
	if (record->type == STREAM_END)
		return;
	stream->position = record->offset + record->length;
	stream->bytes += STREAM_RECORD_BYTES + stream_data_bytes(record);
}
