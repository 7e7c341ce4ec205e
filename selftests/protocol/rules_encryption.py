# SPDX-License-Identifier: GPL-2.0
"""Like rules.py, for encryption. These tests choose their own marks, with or without --encrypt."""
import os
import time

from codec import (AUTH, BYE, EACCES, ENCRYPT, ENOENT, ESESSION, FLUSH, HELLO, HELLO_BODY, MARK, MARK_ENCRYPT, MARK_MPTCP, MARK_OFF,
                   MARK_UNAVAILABLE, MAX_TEXT, PING, READ, READER, RECORD_HEAD, TAKEOVER, WRITE, changed, encode, expect, mark_of)
from initiator import BLOCK, Skip
from rules import each, rule
from rules_access import replayed, stays_out


def challenged(t, mark=MARK_ENCRYPT):
    """Returns a connection without TLS, just after its CHALLENGE."""
    t.needs("key")
    conn = t.connect()
    if t.options.tls or not conn.ends():
        raise Skip("needs TCP, and an export that does not require TLS")
    return t.auth(conn, mark=mark).challenged(answer=False)


def dial(t, mark=MARK_ENCRYPT):
    return challenged(t, mark).encrypted()


def hello_bytes(t, conn, **fields):
    return encode(HELLO, HELLO_BODY.pack(proof=conn.proof, **t.identity(**fields)))


def works(conn):
    expect(conn.write() == conn.read(), "READ does not return what was written")


@rule("T71")
def unmarked(t):
    """an AUTH without a mark, or with TLS, gets a CHALLENGE without one"""
    def check(end):
        conn = t.auth(nonce=os.urandom(24) + end).challenged()
        expect(mark_of(conn.challenge.nonce) is None, "the nonce is marked")
        t.open(on=conn, role=READER).leave()

    marked = MARK + bytes([MARK_ENCRYPT])
    ends = [os.urandom(8), *(changed(marked, at) for at in range(len(MARK)))] + [marked] * t.options.tls
    each({end.hex(): end for end in ends}, check)


def answers(t, usual):
    def check(mark):
        conn = dial(t, mark)
        got = mark_of(conn.challenge.nonce)
        expect(got == (mark if mark in (MARK_UNAVAILABLE, MARK_MPTCP) else usual), f"the answer is {got}")
        t.open(on=conn, role=READER).leave()

    each({f"mark {mark}": mark for mark in (0, 1, 2, 3, 4, 5, 255)}, check)


@rule("T72")
def marks(t):
    """the marks 3 and 4 get the same mark, and all others get ENCRYPT"""
    answers(t, MARK_ENCRYPT)


@rule("T72")
def marks_when_off(t):
    """an export without encryption answers with OFF instead"""
    challenged(t)
    t.hook("clear")
    answers(t, MARK_OFF)


@rule("T73")
def unasked_tls(t):
    """an export that does not require TLS refuses a marked AUTH with TLS"""
    t.needs("tls", "other_export")
    export = t.options.other_export.encode()
    t.open(on=t.auth(mark=None, export=export).challenged(), export=export, role=READER)
    each({f"mark {mark}": mark for mark in range(6)}, lambda mark: stays_out(t, t.auth(mark=mark, export=export), EACCES))


@rule("T74")
def new_ephemeral(t):
    """the same AUTH gets a new ephemeral key"""
    conn, keys = challenged(t), set()
    for _ in range(4):
        keys.add(conn.noise.re)
        conn = replayed(t, conn)
    expect(len(keys) == 4, "the ephemeral keys repeat")


@rule("T75")
def wrong_encrypt(t):
    """only the right ENCRYPT may follow the mark ENCRYPT, and a wrong one fences nobody"""
    def check(forge):
        conn = challenged(t)
        conn.send_raw(forge(conn, conn.begin_records()))
        conn.is_closed()

    def takeover(conn):
        return hello_bytes(t, conn, hello_flags=TAKEOVER)

    def other_psk(conn, right):
        from cipher import Noise
        conn.noise = Noise(t.key.psk, conn.auth + conn.challenge.nonce + conn.challenge.proof)
        conn.noise.re, conn.noise.is_second = conn.challenge.noise[:32], True
        return encode(ENCRYPT, conn.begin_records()) + conn.sending.seal(takeover(conn))

    writer, recorded = t.open(on=dial(t)), challenged(t).begin_records()
    cases = {"HELLO": lambda conn, right: takeover(conn),
             "HELLO behind ENCRYPT": lambda conn, right: encode(ENCRYPT, right) + takeover(conn),
             "only records": lambda conn, right: conn.sending.seal(takeover(conn)),
             "AUTH": lambda conn, right: encode(AUTH, conn.auth),
             "zeroes": lambda conn, right: encode(ENCRYPT, bytes(48)),
             "recorded": lambda conn, right: encode(ENCRYPT, recorded),
             "reflected": lambda conn, right: encode(ENCRYPT, conn.challenge.noise),
             "short": lambda conn, right: encode(ENCRYPT, right[:-1]),
             "long": lambda conn, right: encode(ENCRYPT, right + b"\0"),
             "the pre-shared key of TLS": other_psk}
    for at in 0, 31, 32, 47:
        cases[f"byte {at}"] = lambda conn, right, at=at: encode(ENCRYPT, changed(right, at))
    for name in "flags", "tag", "status", "sector", "payload_crc", "epoch":
        cases[name] = lambda conn, right, name=name: encode(ENCRYPT, right, **{name: 2})
    each(cases, check)
    works(writer)


@rule("T59")
def undue_encrypt(t):
    """an ENCRYPT that is not due gets no answer"""
    def check(conn):
        conn = conn()
        conn.send(encode(ENCRYPT, os.urandom(48), epoch=conn.welcome.epoch if conn.welcome else 0))
        conn.is_closed()

    each({"no mark": lambda: challenged(t, None), "another mark": lambda: challenged(t, MARK_MPTCP), "no AUTH": t.connect,
          "twice": lambda: dial(t), "in a session": lambda: t.open(on=dial(t))}, check)


@rule("T2")
def stalled(t):
    """a connection without HELLO is also closed before ENCRYPT, after it, and inside a record"""
    conns = [challenged(t), dial(t), dial(t)]
    conns[2].send_raw(conns[2].sending.seal(hello_bytes(t, conns[2]))[:-1])
    time.sleep(5)
    for conn in conns:
        conn.is_closed()


@rule("T76")
def all_in_records(t):
    """REJECT, WELCOME, replies and BYE come in records of application data"""
    t.hello(on=dial(t), export=b"no-such-export").refused(ENOENT)
    conn = t.open(on=dial(t), window=1 << 20)
    size = conn.welcome.max_request
    data = conn.write(0, size)
    tags = range(min(conn.welcome.depth, conn.welcome.window // size))
    conn.send(b"".join(conn.message(READ, tag=tag, length=size) for tag in tags))
    expect(all(conn.gets(READ).payload == data for _ in tags), "READ does not return what was written")
    t.hello(conn, on=dial(t))
    conn.gets(BYE, ESESSION)


@rule("T77")
def valid_records(t):
    """records may have any length and padding, and may end anywhere in a message"""
    def check(seal):
        data = os.urandom(size)
        conn.send_raw(seal(conn.message(WRITE, data) + conn.message(PING)))
        expect({conn.receive().op for _ in range(2)} == {WRITE, PING} and conn.read(0, size) == data, "the data is wrong")

    def padded(text, part, padding):
        return b"".join(conn.sending.seal(text[at:at + part], padding=padding) for at in range(0, len(text), part))

    conn = t.open(on=dial(t))
    size = min(conn.welcome.max_request, 2 * MAX_TEXT)
    cases = {f"{part} bytes": lambda text, part=part: conn.sending.seal_all(text, part) for part in (47, 49, MAX_TEXT - 1, MAX_TEXT)}
    each({**cases, "single bytes": lambda text: conn.sending.seal_all(text[:100], 1) + conn.sending.seal_all(text[100:]),
          "a byte of padding": lambda text: padded(text, MAX_TEXT - 1, 1),
          "mostly padding": lambda text: padded(text, 4000, MAX_TEXT - 4000)}, check)


@rule("T77")
def split_records(t):
    """ENCRYPT and the records behind it may arrive together, or in two parts that meet at any byte"""
    def check(at):
        conn = challenged(t)
        data = encode(ENCRYPT, conn.begin_records()) + conn.sending.seal(hello_bytes(t, conn, role=READER))
        conn.send_raw(data, pause_at=at)
        conn.welcomed().leave()

    each({f"byte {at} of ENCRYPT": at for at in (0, 1, 47, 48, 49, 95, 96, 97, 100, 101, 102, -1)}, check)
    conn = t.open(on=dial(t))
    for at in range(2 * (RECORD_HEAD + 24 + 1 + 16)):
        conn.send_raw(conn.sending.seal_all(conn.message(PING), 24), pause_at=at)
        conn.gets(PING)


@rule("T77")
def wrong_records(t):
    """a record that is changed, out of order, too long or no application data ends the session, and is not executed"""
    def check(forge):
        conn = t.returned(hello_flags=TAKEOVER, dial=lambda: dial(t))
        conn.send_raw(forge(conn, conn.message(WRITE, os.urandom(BLOCK))))
        conn.is_closed()
        expect(reader.read() == data, "the target has executed the WRITE")

    def skipped(conn, write):
        conn.sending.seal(conn.message(FLUSH))
        return conn.sending.seal(write)

    def repeated(conn, write):
        record = conn.sending.seal(conn.message(PING))
        conn.send_raw(record)
        conn.gets(PING)
        return record + conn.sending.seal(write)

    def reflected(conn, write):
        return conn.receiving.seal(write)

    data, reader = t.open(on=dial(t)).write(), t.open(on=dial(t), role=READER)
    cases = {"in the clear": lambda conn, write: write, "skipped": skipped, "repeated": repeated, "the target's key": reflected,
             "a wrong second half": lambda conn, write: changed(conn.sending.seal_all(write, 3000), -1),
             "too long": lambda conn, write: conn.sending.seal(write.ljust(MAX_TEXT + 1, b"\0")),
             "too much padding": lambda conn, write: conn.sending.seal(write, padding=MAX_TEXT + 1 - len(write)),
             "only padding": lambda conn, write: conn.sending.seal(b"", kind=0, padding=9) + conn.sending.seal(write)}
    for at in 1, 2, RECORD_HEAD, RECORD_HEAD + 100, -17, -16, -1:
        cases[f"byte {at}"] = lambda conn, write, at=at: changed(conn.sending.seal(write), at)
    for kind in 20, 21, 22, 24:
        cases[f"type {kind}"] = lambda conn, write, kind=kind: conn.sending.seal(write, kind)
    for size in 0, 16, 17, 0xFFFF:
        cases[f"length {size}"] = lambda conn, write, size=size: b"\x17\3\3" + size.to_bytes(2) + bytes(min(size, 17))
    each(cases, check)


@rule("T77")
def empty_record(t):
    """an empty record is ignored, or ends the session at once"""
    conn = t.open(on=dial(t))
    conn.send_raw(conn.sending.seal(b"") + conn.sending.seal(conn.message(PING)))
    msg = conn.receive(3)
    expect(not msg or msg.op == PING, f"got {msg}")


@rule("T78")
def switched(t):
    """the switch ends the sessions and handshakes with the other mark, and no others"""
    others = [t.open(on=dial(t, mark), role=READER) for mark in (None, MARK_UNAVAILABLE, MARK_MPTCP)]
    for action in "clear", "encrypt":
        conn, late = t.open(on=dial(t)), dial(t)
        t.hook(action)
        conn.gets(BYE, ESESSION)
        conn.is_closed()
        t.hello(on=late, role=READER).refused(ESESSION)
        conn = t.open(on=dial(t))
        t.hook(action)
        works(conn)
        conn.leave()
        for other in others:
            other.read()
