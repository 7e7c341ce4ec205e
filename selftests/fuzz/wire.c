// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes kmod/format/wire.c, which checks all messages from a peer.
 *
 * After the flags, the input has the limits of a session (struct limits), a header and its payload:
 * AUTH or HELLO, or with FUZZ_OTHER WELCOME.
 */
#include "fuzz.h"
#include "format/wire.h"

/**
 * struct limits - the limits that the target granted, as the fuzzer chooses them
 * @size:	log2 of the size modulo 55, and in the bits from 6 on, a number to subtract
 * @epoch:	like the next ones, as in struct dstb_wire_limits; grant() limits their range
 * @max_discard: in sectors
 * @max_write_zeroes: in sectors
 * @depth:	less 1
 * @max_request: in units of DST_WIRE_UNIT, less 1
 * @block_shift: log2 of the block size, less 9
 * @read_only:	bit 0: writes are not allowed
 * @features:	DST_WIRE_FEAT_* flags
 * @unused:	padding
 */
struct limits {
	u64 size;
	u64 epoch;
	u32 max_discard;
	u32 max_write_zeroes;
	u16 depth;
	u16 max_request;
	u8 block_shift;
	u8 read_only;
	u8 features;
	u8 unused;
};

/* Turns the fuzzer's choice into limits that a target can grant. */
static struct dstb_wire_limits grant(const struct limits *from)
{
	u32 block = 512U << from->block_shift % 4;
	struct dstb_wire_limits lim = {
		.size = ((1ULL << from->size % 55) - (from->size >> 6) % 8) & ~(block / 512 - 1ULL),
		.depth = from->depth % DST_WIRE_MAX_DEPTH + 1,
		.features = from->features & DSTB_WIRE_FEATURES,
		.max_request = (from->max_request % 256 + 1) * DST_WIRE_UNIT,
		.max_discard = from->max_discard % (DST_WIRE_MAX_RANGE + 1),
		.max_write_zeroes = from->max_write_zeroes % (DST_WIRE_MAX_RANGE + 1),
		.block_size = block,
		.epoch = from->epoch,
		.read_only = from->read_only & 1,
	};

	return lim;
}

static void fix_checksum(struct dst_wire_hdr *hdr)
{
	u32 crc;

	hdr->magic = cpu_to_le32(DST_WIRE_MAGIC);
	crc = ~crc32c(~0U, hdr, offsetof(struct dst_wire_hdr, header_crc));
	hdr->header_crc = cpu_to_le32(crc);
}

static void check_range(const struct dstb_wire_msg *msg, u64 nr,
			const struct dstb_wire_limits *lim)
{
	MUST(nr && nr <= lim->size && msg->sector <= lim->size - nr);
	MUST(!((msg->sector * 512 | nr * 512) & (lim->block_size - 1)));
}

/* The target relies on these properties of a command, and does not check them again. */
static void check_command(const struct dstb_wire_msg *msg, const struct dstb_wire_limits *lim)
{
	if (fuzz_refused(dstb_wire_check_command(msg, lim)))
		return;
	MUST(msg->epoch == lim->epoch && !(msg->flags & DST_WIRE_F_REPLY));
	MUST(dstb_wire_payload(msg) <= lim->max_request);
	MUST(!msg->payload_crc || (msg->op == DST_WIRE_WRITE && dstb_wire_has_data_digest(lim)));
	MUST(!(msg->flags & DST_WIRE_F_BARRIER) || msg->flags & DST_WIRE_F_ORDERED);
	MUST(!(msg->flags & DST_WIRE_F_ORDERED) ||
	     (msg->op >= DST_WIRE_WRITE && msg->op <= DST_WIRE_WRITE_ZEROES));
	if (msg->op == DST_WIRE_FORGET || msg->flags & DST_WIRE_F_RECENT) {
		MUST(lim->features & DST_WIRE_FEAT_RECENT && msg->tag < lim->depth);
		MUST(msg->op == (msg->length ? DST_WIRE_READ : DST_WIRE_FORGET));
		MUST(msg->length <= lim->max_request && !(msg->length & 511));
		MUST(msg->sector < DST_WIRE_RECENT_BYTES / 512 &&
		     msg->sector * 512 + msg->length <= DST_WIRE_RECENT_BYTES);
		return;
	}
	switch (msg->op) {
	case DST_WIRE_READ:
	case DST_WIRE_WRITE:
		MUST(msg->tag < lim->depth && msg->length <= lim->max_request);
		MUST(!(msg->length & 511));
		MUST(dstb_wire_window(msg->length) >= msg->length);
		check_range(msg, msg->length / 512, lim);
		break;
	case DST_WIRE_DISCARD:
		MUST(msg->tag < lim->depth && msg->length <= lim->max_discard);
		check_range(msg, msg->length, lim);
		break;
	case DST_WIRE_WRITE_ZEROES:
		MUST(msg->tag < lim->depth && msg->length <= lim->max_write_zeroes);
		check_range(msg, msg->length, lim);
		break;
	case DST_WIRE_FLUSH:
		MUST(msg->tag < lim->depth);
		break;
	default:
		MUST(msg->op == DST_WIRE_PING || msg->op == DST_WIRE_BYE);
	}
	if (lim->read_only)
		MUST(msg->op != DST_WIRE_WRITE && msg->op != DST_WIRE_DISCARD &&
		     msg->op != DST_WIRE_WRITE_ZEROES);
}

/* The initiator relies on these properties of a notice. */
static void check_notice(const struct dstb_wire_msg *msg, u64 epoch)
{
	MUST(dstb_wire_errno(msg->status) < 0);
	if (fuzz_refused(dstb_wire_check_notice(msg, epoch)))
		return;
	MUST(msg->op == DST_WIRE_BYE || msg->op == DST_WIRE_SUSPENDING);
	MUST(msg->epoch == epoch && !msg->flags && !dstb_wire_payload(msg));
}

static void check_hello(const struct dstb_wire_msg *msg, const struct dst_wire_hello *hello)
{
	u32 conn = le16_to_cpu(hello->conn), conns = le16_to_cpu(hello->nr_conns);

	if (fuzz_refused(dstb_wire_check_hello(msg, hello)))
		return;
	MUST(conn < conns && conns <= DST_WIRE_MAX_CONNS && !conn == !hello->session);
	MUST(le16_to_cpu(hello->chain_len) && le16_to_cpu(hello->chain_len) <= DST_WIRE_MAX_CHAIN);
	MUST(memchr(hello->volume, 0, sizeof(hello->volume)) && hello->volume[0]);
	MUST(memchr(hello->export, 0, sizeof(hello->export)) && hello->export[0]);
	MUST(hello->role <= DST_WIRE_FORWARD);
	MUST(hello->hello_flags <= DST_WIRE_HELLO_IF_LAST);
	MUST(!(hello->hello_flags & (hello->hello_flags - 1)));
	MUST(!hello->hello_flags || !hello->conn);
	MUST(!(hello->hello_flags & ~DST_WIRE_HELLO_PROBE) || hello->role == DST_WIRE_WRITER ||
	     (hello->hello_flags == DST_WIRE_HELLO_STANDBY && hello->role == DST_WIRE_READER) ||
	     (hello->hello_flags == DST_WIRE_HELLO_IF_LAST && hello->role == DST_WIRE_SHARED));
	MUST(hello->instance);
	MUST(le32_to_cpu(hello->max_request) >= DST_WIRE_UNIT);
	MUST(le32_to_cpu(hello->window) >= DST_WIRE_UNIT && hello->depth);
}

static void check_welcome(const struct dstb_wire_msg *msg, const struct dst_wire_welcome *welcome)
{
	u32 max_request = le32_to_cpu(welcome->max_request), window = le32_to_cpu(welcome->window);
	u32 block = le32_to_cpu(welcome->block_size), depth = le16_to_cpu(welcome->depth);

	if (fuzz_refused(dstb_wire_check_welcome(msg, welcome)))
		return;
	MUST(depth && depth <= DST_WIRE_MAX_DEPTH);
	MUST(welcome->nr_conns && le16_to_cpu(welcome->nr_conns) <= DST_WIRE_MAX_CONNS);
	MUST(max_request >= DST_WIRE_UNIT && max_request <= DST_WIRE_MAX_REQUEST);
	MUST(window >= max_request && window <= DST_WIRE_MAX_WINDOW);
	MUST(block >= 512 && block <= 4096 && !(block & (block - 1)));
	MUST(le32_to_cpu(welcome->physical_block_size) >= block);
	MUST(welcome->size && le64_to_cpu(welcome->size) <= 1ULL << 54);
	MUST(le32_to_cpu(welcome->max_discard) <= DST_WIRE_MAX_RANGE);
	MUST(le32_to_cpu(welcome->max_write_zeroes) <= DST_WIRE_MAX_RANGE);
	MUST(welcome->session && welcome->epoch && welcome->instance);
	MUST(!(le32_to_cpu(welcome->features) & ~DSTB_WIRE_FEATURES));
}

/* The arbiter takes a secret_id of 0 for "no AUTH", and prints both names. */
static void check_auth(const struct dstb_wire_msg *msg, const u8 *data)
{
	struct dst_wire_auth *auth = fuzz_copy(data, sizeof(*auth));

	if (!fuzz_refused(dstb_wire_check_auth(msg, auth))) {
		MUST(dstb_wire_payload(msg) == sizeof(*auth) && auth->secret_id);
		MUST(memchr(auth->key, 0, sizeof(auth->key)) && auth->key[0]);
		MUST(memchr(auth->export, 0, sizeof(auth->export)) && auth->export[0]);
	}
	free(auth);
}

/* The caller of the codec must have the whole payload, so shorter inputs are ignored. */
static void check_payload(const struct dstb_wire_msg *msg, const u8 *data, size_t len, u8 flags)
{
	size_t want = flags & FUZZ_OTHER ? sizeof(struct dst_wire_welcome) :
					   sizeof(struct dst_wire_hello);
	void *payload;

	if (len < want)
		return;
	payload = fuzz_copy(data, want);
	if (flags & FUZZ_OTHER)
		check_welcome(msg, payload);
	else
		check_hello(msg, payload);
	free(payload);
}

/* A checksum does not depend on the fragments, and a header stays valid when it gets one. */
static void check_crc(struct dst_wire_hdr *hdr, const u8 *data, u32 len)
{
	u32 crc = dstb_wire_crc(dstb_wire_crc(0, data, len / 2), data + len / 2, len - len / 2);
	struct dstb_wire_msg msg;

	MUST(dstb_wire_crc(0, "123456789", 9) == 0xe3069283);
	MUST(crc == dstb_wire_crc(0, data, len));
	dstb_wire_set_payload_crc(hdr, crc);
	MUST(!dstb_wire_decode(hdr, &msg) && msg.payload_crc == crc);
}

int fuzz_one(const uint8_t *data, size_t len)
{
	size_t head = 1 + sizeof(struct limits) + sizeof(struct dst_wire_hdr);
	struct dst_wire_hdr *hdr, again;
	struct dstb_wire_limits lim;
	struct dstb_wire_msg msg;
	struct limits limits;

	if (len < head)
		return 0;
	memcpy(&limits, data + 1, sizeof(limits));
	lim = grant(&limits);
	hdr = fuzz_copy(data + 1 + sizeof(limits), sizeof(*hdr));
	if (data[0] & FUZZ_MEND)
		fix_checksum(hdr);
	if (!fuzz_refused(dstb_wire_decode(hdr, &msg))) {
		dstb_wire_encode(&again, &msg);
		MUST(!memcmp(hdr, &again, sizeof(again)));
		check_command(&msg, &lim);
		check_notice(&msg, lim.epoch);
		if (msg.op == DST_WIRE_STARTTLS && !fuzz_refused(dstb_wire_check_starttls(&msg)))
			MUST(msg.tag && msg.tag <= DST_WIRE_TLS_X509 && !dstb_wire_payload(&msg));
		if (!fuzz_refused(dstb_wire_check_challenge(&msg)))
			MUST(dstb_wire_payload(&msg) == sizeof(struct dst_wire_long_challenge) ||
			     dstb_wire_payload(&msg) == sizeof(struct dst_wire_challenge));
		if (!fuzz_refused(dstb_wire_check_encrypt(&msg)))
			MUST(dstb_wire_payload(&msg) == DST_WIRE_NOISE);
		if (msg.op == DST_WIRE_AUTH && len - head >= sizeof(struct dst_wire_auth))
			check_auth(&msg, data + head);
		check_payload(&msg, data + head, len - head, data[0]);
		check_crc(&again, data + head, len - head);
	}
	free(hdr);
	return 0;
}

#ifdef FUZZ_SEEDS
static u8 buf[4096];

/* Writes two seeds: the limits of a usual session, @msg, and @len bytes of payload. */
static void seed(const char *folder, const char *name, u8 flags, const struct dstb_wire_msg *msg,
		 const void *payload, size_t len)
{
	struct limits limits = {
		.size = 20, .depth = 63, .max_request = 255, .max_discard = 1 << 20,
		.max_write_zeroes = 1 << 20, .epoch = 5, .features = DSTB_WIRE_FEATURES,
	};
	size_t head = sizeof(limits) + sizeof(struct dst_wire_hdr);
	struct dst_wire_hdr hdr;

	dstb_wire_encode(&hdr, msg);
	memcpy(buf, &limits, sizeof(limits));
	memcpy(buf + sizeof(limits), &hdr, sizeof(hdr));
	if (len)
		memcpy(buf + head, payload, len);
	fuzz_seed(folder, name, flags, buf, head + len);
	fuzz_seed(folder, name, flags | FUZZ_MEND, buf, head + len);
}

int main(int argc, char **argv)
{
	struct dst_wire_hello hello = {
		.version_min = 1, .version_max = 1, .role = DST_WIRE_WRITER,
		.nr_conns = cpu_to_le16(1), .depth = cpu_to_le16(64), .chain_len = cpu_to_le16(1),
		.max_request = cpu_to_le32(1 << 20), .window = cpu_to_le32(4 << 20),
		.instance = cpu_to_le64(9), .volume = "vol", .export = "exp",
	};
	struct dst_wire_welcome welcome = {
		.version = 1, .nr_conns = cpu_to_le16(1), .depth = cpu_to_le16(64),
		.max_request = cpu_to_le32(1 << 20), .window = cpu_to_le32(4 << 20),
		.block_size = cpu_to_le32(512), .physical_block_size = cpu_to_le32(4096),
		.session = cpu_to_le64(3), .epoch = cpu_to_le64(5), .size = cpu_to_le64(1 << 20),
		.instance = cpu_to_le64(8),
	};
	struct dst_wire_auth auth = { .key = "k", .export = "exp", .secret_id = cpu_to_le32(1) };
	struct dstb_wire_msg msg;
	char name[16];
	u8 op;

	MUST(argc == 2);
	msg = (struct dstb_wire_msg) { .op = DST_WIRE_HELLO, .length = sizeof(hello) };
	seed(argv[1], "hello", 0, &msg, &hello, sizeof(hello));
	msg = (struct dstb_wire_msg) { .op = DST_WIRE_WELCOME, .length = sizeof(welcome) };
	seed(argv[1], "welcome", FUZZ_OTHER, &msg, &welcome, sizeof(welcome));
	msg = (struct dstb_wire_msg) { .op = DST_WIRE_AUTH, .length = sizeof(auth) };
	seed(argv[1], "auth", 0, &msg, &auth, sizeof(auth));
	msg = (struct dstb_wire_msg) { .op = DST_WIRE_CHALLENGE, .length = 2 * DST_WIRE_SECRET };
	seed(argv[1], "challenge", 0, &msg, NULL, 0);
	msg.length += DST_WIRE_NOISE;
	seed(argv[1], "long-challenge", 0, &msg, NULL, 0);
	msg = (struct dstb_wire_msg) { .op = DST_WIRE_ENCRYPT, .length = DST_WIRE_NOISE };
	seed(argv[1], "encrypt", 0, &msg, NULL, 0);
	for (op = DST_WIRE_READ; op <= DST_WIRE_STARTTLS; op++) {
		snprintf(name, sizeof(name), "op%u", op);
		msg = (struct dstb_wire_msg) { .op = op, .epoch = 5, .tag = op };
		if (op == DST_WIRE_READ || op == DST_WIRE_WRITE)
			msg.length = 4096;
		else if (op == DST_WIRE_DISCARD || op == DST_WIRE_WRITE_ZEROES)
			msg.length = 8;
		seed(argv[1], name, 0, &msg, NULL, 0);
	}
	msg = (struct dstb_wire_msg) {
		.op = DST_WIRE_FLUSH, .epoch = 5, .flags = DST_WIRE_F_ORDERED | DST_WIRE_F_BARRIER,
	};
	seed(argv[1], "barrier", 0, &msg, NULL, 0);
	msg = (struct dstb_wire_msg) { .op = DST_WIRE_FORGET, .epoch = 5 };
	seed(argv[1], "forget", 0, &msg, NULL, 0);
	msg = (struct dstb_wire_msg) {
		.op = DST_WIRE_READ, .epoch = 5, .flags = DST_WIRE_F_RECENT, .length = 4096,
	};
	seed(argv[1], "recent", 0, &msg, NULL, 0);
	return 0;
}
#endif
