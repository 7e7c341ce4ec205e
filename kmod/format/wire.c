// SPDX-License-Identifier: GPL-2.0
/*
 * Encodes, decodes and validates the messages of the wire protocol. All functions are pure.
 */
#include "format/wire.h"
#include "lib/name.h"

#ifdef __KERNEL__
#include <linux/crc32c.h>
#include <linux/errno.h>
#include <linux/string.h>
#include <asm/byteorder.h>
#endif

#define HEADER_CRC_LEN	offsetof(struct dst_wire_hdr, header_crc)
#define BYE_FLAGS	(DST_WIRE_F_RELEASE | DST_WIRE_F_HAND_OVER)
#define ORDER_FLAGS	(DST_WIRE_F_ORDERED | DST_WIRE_F_BARRIER)
#define ALL_FLAGS	(DST_WIRE_F_REPLY | DST_WIRE_F_FUA | DST_WIRE_F_NOUNMAP | BYE_FLAGS | \
			 DST_WIRE_F_READY | ORDER_FLAGS | DST_WIRE_F_COMPARE | DST_WIRE_F_RECENT)

/**
 * dstb_wire_crc() - compute the checksum of a payload, fragment by fragment
 * @crc:	the result for the fragments before; 0 for the first fragment
 * @data:	the fragment
 * @len:	its length in bytes
 *
 * Context: any.
 * Return: the CRC-32C of all fragments so far.
 */
u32 dstb_wire_crc(u32 crc, const void *data, u32 len)
{
	return ~crc32c(~crc, data, len);
}

/**
 * dstb_wire_encode() - encode a header
 * @hdr:	gets the header, with its crc
 * @msg:	the contents
 *
 * Context: any.
 */
void dstb_wire_encode(struct dst_wire_hdr *hdr, const struct dstb_wire_msg *msg)
{
	hdr->magic = cpu_to_le32(DST_WIRE_MAGIC);
	hdr->version = DST_WIRE_VERSION;
	hdr->op = msg->op;
	hdr->flags = cpu_to_le16(msg->flags);
	hdr->tag = cpu_to_le32(msg->tag);
	hdr->status = cpu_to_le32(msg->status);
	hdr->sector = cpu_to_le64(msg->sector);
	hdr->length = cpu_to_le32(msg->length);
	hdr->payload_crc = cpu_to_le32(msg->payload_crc);
	hdr->epoch = cpu_to_le64(msg->epoch);
	hdr->reserved = 0;
	hdr->header_crc = cpu_to_le32(~crc32c(~0U, hdr, HEADER_CRC_LEN));
}

/**
 * dstb_wire_set_payload_crc() - put the checksum of the payload into an encoded header
 * @hdr:	the header; it gets a new crc of its own
 * @crc:	from dstb_wire_crc()
 *
 * Context: any.
 */
void dstb_wire_set_payload_crc(struct dst_wire_hdr *hdr, u32 crc)
{
	hdr->payload_crc = cpu_to_le32(crc);
	hdr->header_crc = cpu_to_le32(~crc32c(~0U, hdr, HEADER_CRC_LEN));
}

/**
 * dstb_wire_decode() - decode a header, and make all checks that don't need the session
 * @hdr:	the received header
 * @msg:	gets the contents; undefined after an error
 *
 * Context: any.
 * Return: NULL, or a description of the protocol error.
 */
const char *dstb_wire_decode(const struct dst_wire_hdr *hdr, struct dstb_wire_msg *msg)
{
	if (le32_to_cpu(hdr->magic) != DST_WIRE_MAGIC)
		return "bad magic";
	if (le32_to_cpu(hdr->header_crc) != (u32)~crc32c(~0U, hdr, HEADER_CRC_LEN))
		return "bad header crc";
	if (hdr->version != DST_WIRE_VERSION)
		return "unknown version";
	if (hdr->reserved)
		return "reserved field not zero";
	msg->op = hdr->op;
	msg->flags = le16_to_cpu(hdr->flags);
	msg->tag = le32_to_cpu(hdr->tag);
	msg->status = le32_to_cpu(hdr->status);
	msg->sector = le64_to_cpu(hdr->sector);
	msg->length = le32_to_cpu(hdr->length);
	msg->payload_crc = le32_to_cpu(hdr->payload_crc);
	msg->epoch = le64_to_cpu(hdr->epoch);
	if (msg->op < DST_WIRE_HELLO || msg->op > DST_WIRE_ENCRYPT)
		return "unknown opcode";
	if (msg->flags & ~ALL_FLAGS)
		return "unknown flag";
	return NULL;
}

static bool range_ok(u64 sector, u64 nr_sectors, const struct dstb_wire_limits *lim)
{
	u32 mask = (lim->block_size >> 9) - 1;

	return nr_sectors && nr_sectors <= lim->size && sector <= lim->size - nr_sectors &&
	       !((sector | nr_sectors) & mask);
}

static const char *check_data(const struct dstb_wire_msg *msg, const struct dstb_wire_limits *lim)
{
	if (!msg->length || msg->length > lim->max_request)
		return "length out of bounds";
	if (msg->length & 511)
		return "length not in sectors";
	if (!range_ok(msg->sector, msg->length >> 9, lim))
		return "sector out of bounds";
	return NULL;
}

static const char *check_range(const struct dstb_wire_msg *msg, u32 max,
			       const struct dstb_wire_limits *lim)
{
	if (!msg->length || msg->length > max)
		return "length out of bounds";
	if (!range_ok(msg->sector, msg->length, lim))
		return "sector out of bounds";
	return NULL;
}

static const char *check_recent(const struct dstb_wire_msg *msg, const struct dstb_wire_limits *lim)
{
	const struct dstb_wire_limits filter = {
		.size = DST_WIRE_RECENT_BYTES >> 9, .max_request = lim->max_request,
		.block_size = 512,
	};

	if (!(lim->features & DST_WIRE_FEAT_RECENT))
		return "recent writes were not negotiated";
	if (msg->op == DST_WIRE_READ)
		return check_data(msg, &filter);
	return msg->length || msg->sector ? "FORGET with a range" : NULL;
}

/**
 * dstb_wire_check_command() - check a command against the limits of its session
 * @msg:	the command, decoded
 * @lim:	the limits that the target has granted
 *
 * A write in a read-only session is a protocol error too, because the WELCOME has told the peer.
 *
 * Context: any.
 * Return: NULL, or a description of the protocol error.
 */
const char *dstb_wire_check_command(const struct dstb_wire_msg *msg,
				    const struct dstb_wire_limits *lim)
{
	u16 flags = msg->flags & DST_WIRE_F_ORDERED ? ORDER_FLAGS : 0;
	const char *why = NULL;

	if (msg->epoch != lim->epoch)
		return "wrong epoch";
	if (msg->status)
		return "status in a command";
	if (msg->payload_crc && !dstb_wire_has_data_digest(lim))
		return "digest was not negotiated";
	if (msg->payload_crc && msg->op != DST_WIRE_WRITE)
		return "digest without a payload";
	if (msg->op == DST_WIRE_BYE || msg->op == DST_WIRE_PING) {
		if (msg->tag || msg->length ||
		    msg->sector >> (msg->op == DST_WIRE_PING ? DST_WIRE_NOTES : 0))
			return "reserved field not zero";
		return msg->flags & ~(msg->op == DST_WIRE_BYE ? BYE_FLAGS : DST_WIRE_F_READY) ?
		       "flag not allowed" : NULL;
	}
	if (msg->tag >= lim->depth)
		return "tag out of bounds";

	switch (msg->op) {
	case DST_WIRE_READ:
		flags = DST_WIRE_F_RECENT;
		why = msg->flags & flags ? check_recent(msg, lim) : check_data(msg, lim);
		break;
	case DST_WIRE_FORGET:
		flags = 0;
		why = check_recent(msg, lim);
		break;
	case DST_WIRE_WRITE:
		flags |= DST_WIRE_F_FUA | DST_WIRE_F_COMPARE;
		why = check_data(msg, lim);
		break;
	case DST_WIRE_FLUSH:
		why = msg->length || msg->sector ? "flush with a range" : NULL;
		break;
	case DST_WIRE_DISCARD:
		why = check_range(msg, lim->max_discard, lim);
		break;
	case DST_WIRE_WRITE_ZEROES:
		flags |= DST_WIRE_F_NOUNMAP;
		why = check_range(msg, lim->max_write_zeroes, lim);
		break;
	default:
		return "opcode not allowed here";
	}
	if (why)
		return why;
	if (msg->flags & ~flags)
		return "flag not allowed";
	if (lim->read_only && msg->op != DST_WIRE_READ && msg->op != DST_WIRE_FLUSH)
		return "write to a read-only session";
	return NULL;
}

/**
 * dstb_wire_check_notice() - check an unsolicited message of a target: BYE or SUSPENDING
 * @msg:	its header, decoded
 * @epoch:	of the session
 *
 * Context: any.
 * Return: NULL, or a description of the protocol error.
 */
const char *dstb_wire_check_notice(const struct dstb_wire_msg *msg, u64 epoch)
{
	if (msg->op != DST_WIRE_BYE && msg->op != DST_WIRE_SUSPENDING)
		return "opcode not allowed here";
	if (msg->epoch != epoch)
		return "wrong epoch";
	if (msg->flags)
		return "flag not allowed";
	if (msg->tag || msg->sector || msg->length || msg->payload_crc)
		return "reserved field not zero";
	if (msg->op == DST_WIRE_SUSPENDING && msg->status)
		return "status in a notice";
	return NULL;
}

/**
 * dstb_wire_check_starttls() - check the request for TLS
 * @msg:	a STARTTLS, decoded
 *
 * Context: any.
 * Return: NULL, or a description of the protocol error.
 */
const char *dstb_wire_check_starttls(const struct dstb_wire_msg *msg)
{
	if (msg->flags || msg->status || msg->sector || msg->length || msg->payload_crc ||
	    msg->epoch)
		return "malformed STARTTLS";
	if (msg->tag != DST_WIRE_TLS_PSK && msg->tag != DST_WIRE_TLS_X509)
		return "unknown method of TLS";
	return NULL;
}

/**
 * dstb_wire_errno() - convert the status of a REJECT or BYE to an errno
 * @status:	enum dst_wire_status; unknown values are allowed
 *
 * Context: any.
 * Return: a negative errno; -ECONNREFUSED if no other one fits.
 */
int dstb_wire_errno(u32 status)
{
	switch (status) {
	case DST_WIRE_EROFS:
		return -EROFS;
	case DST_WIRE_ETIMEDOUT:
		return -ETIMEDOUT;
	case DST_WIRE_ENOMEM:
		return -ENOMEM;
	case DST_WIRE_ENOENT:
		return -ENOENT;
	case DST_WIRE_EBUSY:
		return -EBUSY;
	case DST_WIRE_EACCES:
		return -EACCES;
	case DST_WIRE_EVERSION:
		return -EPROTONOSUPPORT;
	case DST_WIRE_ELOOP:
		return -ELOOP;
	case DST_WIRE_ELIMIT:
		return -EUSERS;
	case DST_WIRE_ESUSPENDED:
		return -EAGAIN;
	case DST_WIRE_ENOTPRIMARY:
		return -EREMOTE;
	case DST_WIRE_EFENCED:
		return -EREMCHG;
	case DST_WIRE_ERESTARTED:
		return -EOWNERDEAD;
	default:
		return -ECONNREFUSED;
	}
}

static bool has_only_length(const struct dstb_wire_msg *msg, u32 length)
{
	return !msg->flags && !msg->tag && !msg->status && !msg->sector && !msg->payload_crc &&
	       !msg->epoch && msg->length == length;
}

static const char *check_role(const struct dst_wire_hello *hello)
{
	u8 flags = hello->hello_flags;

	if (hello->role > DST_WIRE_FORWARD)
		return "unknown role";
	if (flags > DST_WIRE_HELLO_IF_LAST || flags & (flags - 1))
		return "unknown flag, or takeover by a probe";
	if (flags && hello->conn)
		return "takeover or probe not on the first connection";
	if (flags == DST_WIRE_HELLO_STANDBY)
		return hello->role == DST_WIRE_READER ? NULL : "standby without the reader role";
	if (flags == DST_WIRE_HELLO_IF_LAST && hello->role == DST_WIRE_SHARED)
		return NULL;
	if (flags & ~DST_WIRE_HELLO_PROBE && hello->role != DST_WIRE_WRITER)
		return "takeover without the writer role";
	if (flags == DST_WIRE_HELLO_IF_SILENT &&
	    le32_to_cpu(hello->failover_ms) < DST_WIRE_LEASE_MS)
		return "failover time shorter than a lease";
	return NULL;
}

/**
 * dstb_wire_check_hello() - check a HELLO
 * @msg:	its header, decoded
 * @hello:	its payload; the caller has received all msg->length bytes
 *
 * Context: any.
 * Return: NULL, or a description of the protocol error.
 */
const char *dstb_wire_check_hello(const struct dstb_wire_msg *msg,
				  const struct dst_wire_hello *hello)
{
	u32 conn = le16_to_cpu(hello->conn), nr_conns = le16_to_cpu(hello->nr_conns);
	u32 chain = le16_to_cpu(hello->chain_len);
	const char *why = check_role(hello);

	if (!has_only_length(msg, sizeof(*hello)))
		return "malformed HELLO";
	if (!hello->version_min || hello->version_min > hello->version_max)
		return "no version";
	if (why)
		return why;
	if (!hello->instance)
		return "no instance";
	if (!nr_conns || nr_conns > DST_WIRE_MAX_CONNS || conn >= nr_conns)
		return "connection number out of bounds";
	if (!conn != !hello->session)
		return "session number in the wrong place";
	if (!le16_to_cpu(hello->depth) || le32_to_cpu(hello->max_request) < DST_WIRE_UNIT ||
	    le32_to_cpu(hello->window) < DST_WIRE_UNIT)
		return "requested limits too small";
	if (!chain || chain > DST_WIRE_MAX_CHAIN)
		return "chain length out of bounds";
	/* Names appear in logs and on terminals, so their characters are restricted. */
	if (!dstb_name_len(hello->export, sizeof(hello->export)) ||
	    !dstb_name_len(hello->volume, sizeof(hello->volume)))
		return "invalid name";
	return NULL;
}

/* Like dstb_wire_check_hello(), for an AUTH. */
const char *dstb_wire_check_auth(const struct dstb_wire_msg *msg, const struct dst_wire_auth *auth)
{
	if (!has_only_length(msg, sizeof(*auth)) || !auth->secret_id || auth->reserved ||
	    le32_to_cpu(auth->tls) > 1)
		return "malformed AUTH";
	if (!dstb_name_len(auth->export, sizeof(auth->export)) ||
	    !dstb_name_len(auth->key, sizeof(auth->key)))
		return "invalid name";
	return NULL;
}

/* Checks the header of the answer to an AUTH. Returns NULL, or a description of the error. */
const char *dstb_wire_check_challenge(const struct dstb_wire_msg *msg)
{
	return msg->op == DST_WIRE_CHALLENGE &&
	       (has_only_length(msg, sizeof(struct dst_wire_long_challenge)) ||
		has_only_length(msg, sizeof(struct dst_wire_challenge))) ? NULL : "no CHALLENGE";
}

/* Like dstb_wire_check_challenge(), for the answer to a CHALLENGE with a message of Noise. */
const char *dstb_wire_check_encrypt(const struct dstb_wire_msg *msg)
{
	return msg->op == DST_WIRE_ENCRYPT && has_only_length(msg, DST_WIRE_NOISE) ? NULL :
										     "no ENCRYPT";
}

static bool is_pow2(u32 n)
{
	return n && !(n & (n - 1));
}

/**
 * dstb_wire_check_welcome() - check a WELCOME
 * @msg:	its header, decoded
 * @w:		its payload; the caller has received all msg->length bytes
 *
 * Context: any.
 * Return: NULL, or a description of the protocol error.
 */
const char *dstb_wire_check_welcome(const struct dstb_wire_msg *msg,
				    const struct dst_wire_welcome *w)
{
	u32 depth = le16_to_cpu(w->depth), max_request = le32_to_cpu(w->max_request);
	u32 window = le32_to_cpu(w->window), lbs = le32_to_cpu(w->block_size),
	    pbs = le32_to_cpu(w->physical_block_size);
	u32 conns = le16_to_cpu(w->nr_conns);

	if (msg->op != DST_WIRE_WELCOME || msg->flags || msg->status || msg->epoch ||
	    msg->length != sizeof(*w))
		return "malformed WELCOME";
	if (w->reserved)
		return "reserved field not zero";
	if (w->version != DST_WIRE_VERSION)
		return "version that was not offered";
	if (!depth || depth > DST_WIRE_MAX_DEPTH || !conns || conns > DST_WIRE_MAX_CONNS)
		return "granted depth or connections out of bounds";
	if (max_request < DST_WIRE_UNIT || max_request > DST_WIRE_MAX_REQUEST ||
	    max_request & (DST_WIRE_UNIT - 1))
		return "granted request size out of bounds";
	if (window < max_request || window > DST_WIRE_MAX_WINDOW)
		return "granted window out of bounds";
	if (!is_pow2(lbs) || lbs < 512 || lbs > DST_WIRE_UNIT || !is_pow2(pbs) || pbs < lbs ||
	    pbs > 1 << 20)
		return "block size out of bounds";
	if (!le64_to_cpu(w->size) || le64_to_cpu(w->size) > 1ULL << 54 ||
	    le64_to_cpu(w->size) & ((lbs >> 9) - 1))
		return "size out of bounds";
	if (le32_to_cpu(w->io_min) & (lbs - 1) || le32_to_cpu(w->io_opt) & (lbs - 1) ||
	    le32_to_cpu(w->discard_granularity) & (lbs - 1))
		return "preferred sizes are not multiples of the block size";
	if (le32_to_cpu(w->max_discard) > DST_WIRE_MAX_RANGE ||
	    le32_to_cpu(w->max_write_zeroes) > DST_WIRE_MAX_RANGE)
		return "longest discard or zeroes out of bounds";
	if (!w->instance)
		return "no instance";
	if (!w->session || !w->epoch)
		return "no session number or no epoch";
	if (le32_to_cpu(w->features) & ~DSTB_WIRE_FEATURES)
		return "grants a feature that was not requested";
	return NULL;
}
