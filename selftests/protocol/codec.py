# SPDX-License-Identifier: GPL-2.0
"""The messages of docs/dev/protocol.md. This file follows that text, and shares no code with DST."""
import os
import struct
from types import SimpleNamespace

HELLO, WELCOME, REJECT, READ, WRITE, FLUSH, DISCARD, WRITE_ZEROES, PING, BYE, SUSPENDING, STARTTLS, AUTH, CHALLENGE, FORGET = range(1, 16)
ENCRYPT = 16
REPLY, FUA, NOUNMAP, RELEASE, HAND_OVER, READY, ORDERED, BARRIER, COMPARE, RECENT = (1 << bit for bit in range(10))
WRITER, READER, SHARED, FORWARD = range(4)
TAKEOVER, PROBE, IF_OLDER, IF_SILENT, STANDBY, IF_LAST = (1 << bit for bit in range(6))
HAS_DATA_DIGEST, HAS_RECENT = 1, 2
CACHE, READ_ONLY, ROTATIONAL, IS_VOLUME = (1 << bit for bit in range(4))
PSK, X509 = 1, 2
OK, EIO, ENOSPC, ENOTSUPP, EROFS, EINVAL, ETIMEDOUT, ENOMEM, EBADCRC, ECANCELED = range(10)
ENOENT, EBUSY, EVERSION, ELOOP, ELIMIT, ESESSION, EPROTO, EGONE, EFENCED, ESUSPENDED = range(32, 42)
EACCES, ENOTPRIMARY, ERESTARTED, EKEY, ETLS = range(43, 48)
MAGIC, HEADER_BYTES, RELEASED = 0x57545344, 48, 0xFFFFFFFF
MARK, MARK_ENCRYPT, MARK_OFF, MARK_UNAVAILABLE, MARK_MPTCP = b"DSTmark", 1, 2, 3, 4
RECORD_HEAD, MAX_TEXT, APPLICATION_DATA = 5, 1 << 14, 23


class Broken(Exception):
    """The peer does not follow the protocol."""


def expect(condition, text):
    if not condition:
        raise Broken(text)


def _crc_of_byte(crc):
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


_CRCS = [_crc_of_byte(byte) for byte in range(256)]


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ _CRCS[crc & 255 ^ byte]
    return crc ^ 0xFFFFFFFF


class Layout:
    """A table of the document. Each field is NAME:FORMAT, with a format of the module struct."""

    def __init__(self, fields):
        self.fields = dict(field.split(":") for field in fields.split())
        self.struct = struct.Struct("<" + "".join(self.fields.values()))
        self.size = self.struct.size

    def pack(self, **values):
        assert values.keys() <= self.fields.keys(), values
        return self.struct.pack(*(values.get(name, b"" if kind[-1] == "s" else 0) for name, kind in self.fields.items()))

    def unpack(self, data):
        return SimpleNamespace(**dict(zip(self.fields, self.struct.unpack(data))))


HEADER = Layout("magic:I version:B op:B flags:H tag:I status:I sector:Q length:I payload_crc:I epoch:Q reserved:I")
HELLO_BODY = Layout("version_min:B version_max:B role:B hello_flags:B conn:H nr_conns:H depth:H chain_len:H max_request:I "
                    "window:I features:I instance:Q session:Q client:16s volume:32s export:64s chain:256s term:Q "
                    "failover_ms:I release:I proof:32s spare:32s")
WELCOME_BODY = Layout("version:B reserved:B nr_conns:H depth:H device:H max_request:I window:I features:I block_size:I "
                      "session:Q epoch:Q size:Q physical_block_size:I io_min:I io_opt:I discard_granularity:I "
                      "max_discard:I max_write_zeroes:I instance:Q volume:16s machine:Q release:I spare:68s")
AUTH_BODY = Layout("nonce:32s key:32s export:64s initiator:16s target:16s initiator_port:H target_port:H secret_id:I tls:I reserved:I")
CHALLENGE_BODY = Layout("nonce:32s proof:32s")


class Key:
    """The key in a file, with its first secret or another one."""

    def __init__(self, path, secret=None):
        with open(path) as file:
            self.name, self.secret = path.split("/")[-1], secret or bytes.fromhex(file.readline())
        self.id, self.psk = int.from_bytes(self.hmac(b"id")[:4], "little") | 1, self.hmac(b"psk")

    def hmac(self, *parts):
        import hmac  # This takes long under emulation, and most runs don't need it.
        return hmac.digest(self.secret, b"".join(parts), "sha256")


def encode(op, payload=b"", **fields):
    head = HEADER.pack(**{"magic": MAGIC, "version": 1, "op": op, "length": len(payload), **fields})
    return head + struct.pack("<I", crc32c(head)) + payload


def decode(head):
    """Returns the fields of a header."""
    msg = HEADER.unpack(head[:HEADER.size])
    expect(msg.magic == MAGIC and msg.version == 1 and not msg.reserved, f"invalid header: {msg}")
    expect(head[HEADER.size:] == struct.pack("<I", crc32c(head[:HEADER.size])), "wrong header_crc")
    return msg


def payload_bytes(msg):
    if msg.flags & REPLY:
        return msg.length if msg.op == READ else 0
    return msg.length if msg.op in (AUTH, CHALLENGE, ENCRYPT, HELLO, WELCOME, REJECT, WRITE) else 0


def new_nonce(mark=None):
    return os.urandom(32) if mark is None else os.urandom(24) + MARK + bytes([mark])


def mark_of(nonce):
    return nonce[31] if nonce[24:31] == MARK else None


def record_size(data):
    """Returns the bytes of the first record. That is more than len(data) if its header is not complete."""
    return RECORD_HEAD + int.from_bytes(data[3:RECORD_HEAD])


def changed(data, at):
    data = bytearray(data)
    data[at] ^= 1
    return bytes(data)


def window_bytes(msg):
    return (msg.length + 4095) // 4096 * 4096 if msg.op in (READ, WRITE) else 0
