/* SPDX-License-Identifier: (GPL-2.0 WITH Linux-syscall-note) OR BSD-2-Clause */
/*
 * The wire protocol, version 1. Little-endian. Each message is a header of 48 bytes and an optional
 * payload. docs/dev/protocol.md is the specification.
 */
#ifndef _UAPI_DST_WIRE_H
#define _UAPI_DST_WIRE_H

#include <linux/types.h>

#define DST_WIRE_MAGIC		0x57545344	/* "DSTW" on the wire */
#define DST_WIRE_VERSION	1
#define DST_WIRE_PORT		7700

#define DST_WIRE_MAX_REQUEST	(1U << 20)	/* bytes of data in one command, at most */
#define DST_WIRE_MAX_DEPTH	1024		/* commands under way on one connection, at most */
/* bytes of data under way on one connection, at most */
#define DST_WIRE_MAX_WINDOW	(64U << 20)
#define DST_WIRE_MAX_RANGE	(1U << 22)	/* sectors of one DISCARD or WRITE_ZEROES */
#define DST_WIRE_UNIT		4096U		/* data counts against the window in whole units */
#define DST_WIRE_MAX_CONNS	64		/* connections of one session, at most */
#define DST_WIRE_MAX_CHAIN	16		/* depth of stacked volumes, at most */
#define DST_WIRE_NAME		64		/* of an export, with the terminating zero */
#define DST_WIRE_KEY_NAME	32		/* of a key, likewise */
#define DST_WIRE_SECRET		32		/* bytes of a secret, a nonce and a proof */
#define DST_WIRE_TAG		16		/* bytes that authenticate a message of Noise */
#define DST_WIRE_TEXT		200		/* of a REJECT, no terminating zero needed */
/* timeout from accept to HELLO, and from connect to WELCOME */
#define DST_WIRE_HANDSHAKE_MS	5000
#define DST_WIRE_PING_MS	3000		/* longest time from one PING to the next */
/* silence after which either side gives the session up */
#define DST_WIRE_DEAD_MS	12000
/* a writer serves no reads this long after a node has last heard it, whatever their clocks do */
#define DST_WIRE_LEASE_MS	5500
#define DST_WIRE_RELEASED	0xffffffffU	/* as a silence: no writer counts on the export */

/*
 * enum dst_wire_op - opcodes
 *
 * A reply has the opcode of its command and DST_WIRE_F_REPLY.
 */
enum dst_wire_op {
	DST_WIRE_HELLO = 1, /* payload: struct dst_wire_hello; once */
	DST_WIRE_WELCOME = 2, /* payload: struct dst_wire_welcome; or REJECT */
	DST_WIRE_REJECT =
		3, /* payload: text of at most DST_WIRE_TEXT bytes; status is the reason */
	DST_WIRE_READ = 4, /* a successful reply carries length bytes */
	DST_WIRE_WRITE = 5, /* payload: length bytes */
	DST_WIRE_FLUSH = 6,
	DST_WIRE_DISCARD = 7, /* length is in sectors, as in WRITE_ZEROES */
	DST_WIRE_WRITE_ZEROES = 8,
	/*
	 * Its sector has DST_WIRE_NOTE_*. The low half of the reply's sector is the silence of the
	 * export, in milliseconds. The next 16 bits count the standbys whose last PING had
	 * DST_WIRE_F_READY. The last 16 bits have the notes of all standbys and writers. Its tag is
	 * the oldest release that a standby has named in its HELLO, or 0
	 */
	DST_WIRE_PING = 9,
	DST_WIRE_BYE = 10, /* no reply: the session ends in an orderly way; status as in REJECT */
	/* target to initiator, no reply: finish the running commands, and end the session */
	DST_WIRE_SUSPENDING = 11,
	/* before HELLO; the tag is an enum dst_wire_tls. A TLS handshake follows the reply */
	DST_WIRE_STARTTLS = 12,
	DST_WIRE_AUTH = 13, /* payload: struct dst_wire_auth; right before HELLO */
	DST_WIRE_CHALLENGE = 14, /* payload: struct dst_wire_[long_]challenge; or REJECT */
	/* with DST_WIRE_FEAT_RECENT: drop the writes from before the previous FORGET */
	DST_WIRE_FORGET = 15,
	/* payload: the second message of Noise. HELLO and all later messages are in TLS records */
	DST_WIRE_ENCRYPT = 16,
};

/* A marked nonce ends with these seven bytes, and then an enum dst_wire_mark. */
#define DST_WIRE_MARK		"DSTmark"

/* enum dst_wire_mark - what an initiator offers, and what a target decides */
enum dst_wire_mark {
	DST_WIRE_UNMARKED = 0,		/* never sent: the nonce is all random */
	DST_WIRE_MARK_ENCRYPT = 1,
	DST_WIRE_MARK_OFF = 2,		/* the operator has turned encryption off */
	DST_WIRE_MARK_UNAVAILABLE = 3,	/* a kernel was built without it */
	DST_WIRE_MARK_MPTCP = 4,	/* the address has Multipath TCP */
};

/* enum dst_wire_tls - the method of authentication */
enum dst_wire_tls {
	DST_WIRE_TLS_PSK = 1,
	DST_WIRE_TLS_X509 = 2,
};

/* the payloads of WRITE, and of the replies to READ, have a payload_crc */
#define DST_WIRE_FEAT_DATA_DIGEST (1U << 0)
/* the export keeps a filter of its recent writes. Only for DST_WIRE_WRITER */
#define DST_WIRE_FEAT_RECENT	(1U << 1)

#define DST_WIRE_RECENT_BYTES	(1U << 17)	/* of that filter */
#define DST_WIRE_RECENT_FACTOR_1 0x9e3779b97f4a7c15ULL	/* of its two hashes */
#define DST_WIRE_RECENT_FACTOR_2 0xc2b2ae3d27d4eb4fULL

#define DST_WIRE_F_REPLY	(1U << 0)
#define DST_WIRE_F_FUA		(1U << 1)	/* WRITE: on stable storage before the reply */
#define DST_WIRE_F_NOUNMAP	(1U << 2)	/* WRITE_ZEROES: keep the space allocated */
#define DST_WIRE_F_RELEASE	(1U << 3)	/* BYE: no lease rests on this export */
#define DST_WIRE_F_HAND_OVER	(1U << 4)	/* BYE: this standby asks the primary to release */
#define DST_WIRE_F_READY	(1U << 5)	/* PING: this standby could take over */
/* WRITE, FLUSH, DISCARD and WRITE_ZEROES: it starts after earlier barriers of its connection */
#define DST_WIRE_F_ORDERED	(1U << 6)
#define DST_WIRE_F_BARRIER	(1U << 7)	/* with ORDERED: no other one runs beside it */
#define DST_WIRE_F_COMPARE	(1U << 8)	/* WRITE: the device may have much of this data */
#define DST_WIRE_F_RECENT	(1U << 9)	/* READ: from the filter of recent writes */

/* The machines of a volume tell each other these things through its targets. */
#define DST_WIRE_NOTES		16
/* Why a standby is not ready: */
#define DST_WIRE_NOTE_ABSTAINS	(1U << 0)	/* it makes no claim */
#define DST_WIRE_NOTE_FOREIGN	(1U << 1)	/* a node has another timeline */
#define DST_WIRE_NOTE_NO_QUORUM	(1U << 2)	/* it reaches too few nodes beside the primary's */
#define DST_WIRE_NOTE_NO_COPY	(1U << 3)	/* these nodes lack some data */
#define DST_WIRE_NOTE_CUT_OFF	(1U << 4)	/* it would win, but does not see the primary */
/* More about a standby: */
#define DST_WIRE_NOTE_WILLING	(1U << 5)	/* it has all data, counting the primary's nodes */
#define DST_WIRE_NOTE_NO_POLICY	(1U << 6)	/* it lacks the policy */
#define DST_WIRE_NOTE_NO_ROUTE	(1U << 7)	/* its requests do not reach the primary */
#define DST_WIRE_NOTE_CHOSEN	(1U << 8)	/* it is ready, and the record's successor */
#define DST_WIRE_NOTE_NAMED	(1U << 9)	/* it is willing, and the record's successor */
#define DST_WIRE_NOTE_PREFERRED	(1U << 10)	/* it goes before the others */
#define DST_WIRE_NOTE_NO_WRITES	(1U << 11)	/* it is ready, but would lack min_copies */
/* From the primary: */
#define DST_WIRE_NOTE_NEEDED	(1U << 12)	/* some data has no copy on other machines */
#define DST_WIRE_NOTE_FEW_COPIES (1U << 13)	/* some data has fewer than min_copies there */
#define DST_WIRE_NOTE_CHOOSES	(1U << 14)	/* the record names a successor */
/* Its status has a problem with this node. Sent to all targets, it concerns the volume. */
#define DST_WIRE_NOTE_TROUBLE	(1U << 15)

/* The status of a reply is below this. An initiator treats an unknown one as DST_WIRE_EIO. */
#define DST_WIRE_REPLY_STATUSES	32

/* enum dst_wire_status - the result of a command */
enum dst_wire_status {
	DST_WIRE_OK = 0,
	DST_WIRE_EIO = 1,		/* the disk failed */
	DST_WIRE_ENOSPC = 2,
	DST_WIRE_ENOTSUPP = 3,		/* the device does not support the command */
	DST_WIRE_EROFS = 4,
	DST_WIRE_EINVAL = 5,
	DST_WIRE_ETIMEDOUT = 6,
	DST_WIRE_ENOMEM = 7,
	DST_WIRE_EBADCRC = 8,		/* WRITE: wrong payload_crc, so nothing was written */
	DST_WIRE_ECANCELED = 9,		/* not executed, because an ordered command has failed */
	/* only in REJECT and BYE */
	DST_WIRE_ENOENT = 32,		/* no such export */
	DST_WIRE_EBUSY = 33,		/* another writer uses the export */
	DST_WIRE_EVERSION = 34,		/* no version in common */
	DST_WIRE_ELOOP = 35,		/* a volume would be stacked on itself */
	DST_WIRE_ELIMIT = 36,		/* too many sessions or connections */
	DST_WIRE_ESESSION = 37,		/* no such session */
	DST_WIRE_EPROTO = 38,		/* reserved, never sent */
	DST_WIRE_EGONE = 39,		/* the export was removed */
	DST_WIRE_EFENCED = 40,		/* another writer has taken the export */
	DST_WIRE_ESUSPENDED = 41,	/* the export is suspended: try again later */
	DST_WIRE_EACCES = 43,		/* the peer is not allowed to do this */
	DST_WIRE_ENOTPRIMARY = 44,	/* FORWARD: the volume is not served through this export */
	DST_WIRE_ERESTARTED = 45,	/* IF_LAST: the export has had no writer since its start */
	DST_WIRE_EKEY = 46,		/* AUTH: the target lacks the key, or has another secret */
	DST_WIRE_ETLS = 47,		/* AUTH: connect again, and begin with STARTTLS */
};

/**
 * struct dst_wire_hdr - the header of each message
 * @magic:	DST_WIRE_MAGIC
 * @version:	DST_WIRE_VERSION
 * @op:		enum dst_wire_op
 * @flags:	DST_WIRE_F_*
 * @tag:	identifies a command and its reply. The initiator chooses it below the granted depth
 * @status:	enum dst_wire_status; 0 in commands
 * @sector:	first sector of 512 bytes
 * @length:	bytes of data of READ and WRITE; sectors of DISCARD and WRITE_ZEROES; else
 *		bytes of payload
 * @payload_crc: crc32c of the payload with DST_WIRE_FEAT_DATA_DIGEST; else 0
 * @epoch:	of the session; 0 in HELLO
 * @reserved:	0
 * @header_crc:	crc32c of the 44 bytes before
 */
struct dst_wire_hdr {
	__le32 magic;
	__u8 version;
	__u8 op;
	__le16 flags;
	__le32 tag;
	__le32 status;
	__le64 sector;
	__le32 length;
	__le32 payload_crc;
	__le64 epoch;
	__le32 reserved;
	__le32 header_crc;
} __attribute__((packed, aligned(8)));

/**
 * struct dst_wire_ends - the addresses of a connection. All zero unless it uses IP
 * @initiator:	IPv6, in network byte order. IPv4 is mapped to IPv6
 * @target:	likewise
 * @initiator_port: its TCP port
 * @target_port: likewise
 */
struct dst_wire_ends {
	__u8 initiator[16];
	__u8 target[16];
	__le16 initiator_port;
	__le16 target_port;
} __attribute__((packed));

/**
 * struct dst_wire_auth - the initiator asks the target to prove a key. Both proofs cover all of it
 * @nonce:	random, and new for each connection. It may have a mark
 * @key:	name of the key
 * @export:	name of the export
 * @ends:	as the initiator sees them
 * @secret_id:	says which secret of the key the initiator has; not 0
 * @tls:	1 if the connection has TLS, else 0
 * @reserved:	0
 */
struct dst_wire_auth {
	__u8 nonce[DST_WIRE_SECRET];
	char key[DST_WIRE_KEY_NAME];
	char export[DST_WIRE_NAME];
	struct dst_wire_ends ends;
	__le32 secret_id;
	__le32 tls;
	__le32 reserved;
} __attribute__((packed, aligned(8)));

/**
 * struct dst_wire_challenge - the target's answer to AUTH
 * @nonce:	random, and new for each connection. It has a mark only if that of AUTH has one
 * @proof:	that the target has the secret
 */
struct dst_wire_challenge {
	__u8 nonce[DST_WIRE_SECRET];
	__u8 proof[DST_WIRE_SECRET];
} __attribute__((packed, aligned(8)));

#define DST_WIRE_NOISE		(DST_WIRE_SECRET + DST_WIRE_TAG)	/* bytes of its messages */

/**
 * struct dst_wire_long_challenge - that answer if its nonce has DST_WIRE_MARK_ENCRYPT
 * @nonce:	as in struct dst_wire_challenge
 * @proof:	likewise
 * @noise:	the first message of Noise
 */
struct dst_wire_long_challenge {
	__u8 nonce[DST_WIRE_SECRET];
	__u8 proof[DST_WIRE_SECRET];
	__u8 noise[DST_WIRE_NOISE];
} __attribute__((packed, aligned(8)));

/* enum dst_wire_role - the access that an initiator requests */
enum dst_wire_role {
	DST_WIRE_WRITER = 0,		/* read and write, as the only writer */
	DST_WIRE_READER = 1,
	DST_WIRE_SHARED = 2,		/* read and write, together with other shared writers */
	DST_WIRE_FORWARD = 3,		/* read and write the volume, whose primary is the target */
};

/* take the export over, and end the session of its writer. Only with DST_WIRE_WRITER */
#define DST_WIRE_HELLO_TAKEOVER	(1U << 0)
/* only query the properties and the instance of the export: WELCOME opens no session */
#define DST_WIRE_HELLO_PROBE	(1U << 1)
/* as TAKEOVER, but only from a writer of the same volume whose session has a lower term */
#define DST_WIRE_HELLO_IF_OLDER	(1U << 2)
/* as TAKEOVER, but only if all writers have been silent for failover_ms, or have released it */
#define DST_WIRE_HELLO_IF_SILENT (1U << 3)
/* this reader may come back with IF_SILENT. Only with DST_WIRE_READER */
#define DST_WIRE_HELLO_STANDBY	(1U << 4)
/* refuse with EFENCED if another writer has had the export since this one. Also with SHARED */
#define DST_WIRE_HELLO_IF_LAST	(1U << 5)

/**
 * struct dst_wire_hello - the initiator's half of the handshake on each connection
 * @version_min: lowest supported version
 * @version_max: highest supported version
 * @role:	enum dst_wire_role
 * @hello_flags: DST_WIRE_HELLO_*
 * @conn:	number of this connection, 0..nr_conns-1; number 0 opens the session
 * @nr_conns:	requested number of connections
 * @depth:	requested limit of commands in flight on each connection
 * @chain_len:	volumes in @chain
 * @max_request: requested limit of data in one command, in bytes
 * @window:	requested limit of data in flight on each connection, in bytes
 * @features:	requested DST_WIRE_FEAT_*; the target ignores unknown bits
 * @instance:	random, not 0; new with each start of the volume. A session with the same client and
 *		instance replaces the previous one, after its commands have finished
 * @session:	0 for @conn 0; else the session from the WELCOME on connection 0
 * @client:	uuid of the initiator's volume
 * @volume:	name of the initiator's volume
 * @export:	name of the export
 * @chain:	@client, then the uuids of the volumes that are stacked on it
 * @term:	orders the writers of one volume; 0 if the initiator has none
 * @failover_ms: with DST_WIRE_HELLO_IF_SILENT, at least DST_WIRE_LEASE_MS; else ignored
 * @release:	of DST: major << 16 | minor << 8 | patch. 0 for another program
 * @proof:	of the key that AUTH has named. Without AUTH it is ignored
 * @spare:	sent as 0, and ignored
 */
struct dst_wire_hello {
	__u8 version_min;
	__u8 version_max;
	__u8 role;
	__u8 hello_flags;
	__le16 conn;
	__le16 nr_conns;
	__le16 depth;
	__le16 chain_len;
	__le32 max_request;
	__le32 window;
	__le32 features;
	__le64 instance;
	__le64 session;
	__u8 client[16];
	char volume[32];
	char export[DST_WIRE_NAME];
	__u8 chain[DST_WIRE_MAX_CHAIN][16];
	__le64 term;
	__le32 failover_ms;
	__le32 release;
	__u8 proof[DST_WIRE_SECRET];
	__u8 spare[32];
} __attribute__((packed, aligned(8)));

/* the device has a volatile write cache, so it needs FLUSH and FUA */
#define DST_WIRE_DEV_VWC	(1U << 0)
#define DST_WIRE_DEV_READ_ONLY	(1U << 1)
#define DST_WIRE_DEV_ROTATIONAL	(1U << 2)
#define DST_WIRE_DEV_VOLUME	(1U << 3)	/* the export is a DST volume, @volume its uuid */
#define DST_WIRE_DEV_SLOW_ZEROES (1U << 4)	/* the target emulates WRITE_ZEROES with writes */
#define DST_WIRE_DEV_HAS_WRITER	(1U << 5)	/* another initiator has a session that writes */
#define DST_WIRE_DEV_THICK	(1U << 6)	/* the device has all its space */
/* it is thin, and WRITE_ZEROES without NOUNMAP is quick and takes no room */
#define DST_WIRE_DEV_THIN	(1U << 7)

/**
 * struct dst_wire_welcome - the target's answer to HELLO
 * @version:	the version that both ends use from now on
 * @reserved:	0
 * @nr_conns:	granted number of connections
 * @depth:	granted limit of commands in flight on each connection
 * @device:	DST_WIRE_DEV_*
 * @max_request: bytes of data in one command, at most
 * @window:	granted limit of data in flight on each connection, in bytes. Each command is
 *		rounded up to DST_WIRE_UNIT
 * @features:	granted DST_WIRE_FEAT_*, a subset of those requested on connection 0
 * @session:	number of the session
 * @epoch:	of the session: in every later message
 * @size:	of the export in sectors
 * @block_size:	logical, in bytes
 * @physical_block_size: in bytes
 * @io_min:	preferred smallest I/O in bytes
 * @io_opt:	preferred I/O in bytes, 0 for none
 * @discard_granularity: in bytes
 * @max_discard: in sectors; 0: no DISCARD
 * @max_write_zeroes: in sectors; 0: no WRITE_ZEROES
 * @instance:	random, not 0; new with each start of the export. After a change, the device may
 *		have lost its volatile cache. With DST_WIRE_FORWARD: the volume's timeline plus 1
 * @volume:	uuid of the exported volume with DST_WIRE_DEV_VOLUME
 * @machine:	the same for exports that fail together, until the next boot; 0: not known
 * @release:	as in struct dst_wire_hello
 * @spare:	sent as 0, and ignored
 */
struct dst_wire_welcome {
	__u8 version;
	__u8 reserved;
	__le16 nr_conns;
	__le16 depth;
	__le16 device;
	__le32 max_request;
	__le32 window;
	__le32 features;
	__le32 block_size;
	__le64 session;
	__le64 epoch;
	__le64 size;
	__le32 physical_block_size;
	__le32 io_min;
	__le32 io_opt;
	__le32 discard_granularity;
	__le32 max_discard;
	__le32 max_write_zeroes;
	__le64 instance;
	__u8 volume[16];
	__le64 machine;
	__le32 release;
	__u8 spare[68];
} __attribute__((packed, aligned(8)));

#endif /* _UAPI_DST_WIRE_H */
