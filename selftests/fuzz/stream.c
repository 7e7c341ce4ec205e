// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes tools/dstctl/stream/format.c, which checks what "dstctl snapshot receive" reads.
 *
 * After the flags, the input is a stream.
 */
#include "fuzz.h"
#include "stream/format.h"

static void put_crc(u8 *to, const u8 *data, size_t len)
{
	__le32 crc = cpu_to_le32(~crc32c(~0U, data, len));

	memcpy(to, &crc, sizeof(crc));
}

/* The offsets are those of docs/dev/stream.md. */
static void mend_record(const struct stream *stream, u8 *record, size_t left)
{
	__le32 identity = cpu_to_le32(stream->identity);
	__le64 length;

	memcpy(record + 4, &identity, sizeof(identity));
	memcpy(&length, record + 24, sizeof(length));
	put_crc(record + 32, record + STREAM_RECORD_BYTES,
		*record == STREAM_DATA && le64_to_cpu(length) <= left ? le64_to_cpu(length) : 0);
	put_crc(record + 36, record, 36);
}

/* What is accepted must lie in the volume, in order, and be what the encoder would write. */
static void read_records(struct stream *stream, u8 *at, const u8 *end, bool mend)
{
	struct stream_record record = { 0 };
	u8 again[STREAM_RECORD_BYTES];

	while (record.type != STREAM_END && end - at >= STREAM_RECORD_BYTES) {
		if (mend)
			mend_record(stream, at, (size_t)(end - at) - STREAM_RECORD_BYTES);
		if (fuzz_refused(stream_decode_record(stream, &record, at)))
			return;
		at += STREAM_RECORD_BYTES;
		MUST(stream_data_bytes(&record) <= STREAM_MAX_DATA);
		MUST(record.offset >= stream->position && record.offset <= stream->header.size);
		MUST(record.length <= stream->header.size - record.offset);
		MUST(!(record.offset % stream->header.block_size) &&
		     !(record.length % stream->header.block_size));
		if (stream_data_bytes(&record) > (size_t)(end - at) ||
		    fuzz_refused(stream_check_data(&record, at)))
			return;
		stream_encode_record(stream, &record, at, again);
		MUST(!memcmp(again, at - STREAM_RECORD_BYTES, sizeof(again)));
		at += stream_data_bytes(&record);
		stream_advance(stream, &record);
		MUST(stream->bytes <= stream->header.max_bytes);
	}
}

int fuzz_one(const uint8_t *data, size_t len)
{
	struct stream stream;
	u8 *bytes;

	if (len <= STREAM_HEADER_BYTES)
		return 0;
	bytes = fuzz_copy(data + 1, --len);
	if (*data & FUZZ_MEND)
		put_crc(bytes + STREAM_HEADER_BYTES - 4, bytes, STREAM_HEADER_BYTES - 4);
	if (!fuzz_refused(stream_decode_header(&stream, bytes))) {
		MUST(memchr(stream.header.name, 0, STREAM_NAME_SIZE));
		MUST(!strchr(stream.header.name, '/') && *stream.header.name != '-');
		read_records(&stream, bytes + STREAM_HEADER_BYTES, bytes + len, *data & FUZZ_MEND);
	}
	free(bytes);
	return 0;
}

#ifdef FUZZ_SEEDS
int main(int argc, char **argv)
{
	struct stream_record records[] = {
		{ STREAM_ZEROES, 4096, 8192, 0 }, { STREAM_DATA, 16384, 4096, 0 },
		{ STREAM_DATA, 65536, 512, 0 }, { STREAM_END, 66048, 0, 0 },
	};
	const struct stream_header header = {
		.size = 66048, .max_bytes = 8192, .block_size = 512, .has_base = true, .name = "s",
	};
	static u8 bytes[8192];
	u8 *at = bytes + STREAM_HEADER_BYTES;
	struct stream stream;
	size_t i;

	MUST(argc == 2);
	stream_begin(&stream, &header);
	stream_encode_header(&stream, bytes);
	for (i = 0; i < sizeof(records) / sizeof(*records); i++) {
		stream_encode_record(&stream, &records[i], at + STREAM_RECORD_BYTES, at);
		stream_advance(&stream, &records[i]);
		at += STREAM_RECORD_BYTES + stream_data_bytes(&records[i]);
	}
	fuzz_seed(argv[1], "stream", 0, bytes, (size_t)(at - bytes));
	fuzz_seed(argv[1], "stream", FUZZ_MEND, bytes, (size_t)(at - bytes));
	return 0;
}
#endif
