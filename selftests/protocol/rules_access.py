# SPDX-License-Identifier: GPL-2.0
"""Like rules.py, for TLS and keys."""
import os
import socket
import struct

from codec import *
from initiator import AT_ONCE, Skip
from rules import each, rule


# ---- TLS

@rule("T7")
def without_tls(t):
    """a target without TLS refuses STARTTLS with EACCES"""
    if t.options.key or t.options.certificate:
        raise Skip("the target may have TLS")
    for method in PSK, X509:
        conn = t.connect()
        conn.send(encode(STARTTLS, tag=method))
        conn.refused(EACCES)


def handshake_fails(t, method, **how):
    try:
        conn = t.start_tls(method, **how)
        t.hello(on=conn, role=READER)
    except TimeoutError:
        raise
    except OSError:
        return
    conn.is_closed()


@rule("T8")
def shared_key(t):
    """TLS uses the derived key, which opens no export"""
    t.needs("tls")
    conn = t.open()
    expect(conn.write() == conn.read(), "READ does not return what was written")
    handshake_fails(t, PSK, psk=t.key.secret)
    t.hello(on=t.stream(), role=READER).refused(EACCES)
    conn, derived = t.dial(), Key(t.options.key, t.key.psk)
    t.hello(on=conn, role=READER, proof=derived.hmac(b"I", conn.auth, conn.challenge.nonce)).refused(EACCES)


@rule("T9")
def certificates(t):
    """the target has a certificate, and demands one"""
    t.needs("certificate")
    conn = t.open(on=t.start_tls(X509))
    expect(conn.sock.getpeercert(binary_form=True), "the target has no certificate")
    handshake_fails(t, X509, anonymous=True)


@rule("T10")
def no_ticket(t):
    """the target sends no session ticket"""
    methods = [method for method, given in ((PSK, t.options.tls), (X509, t.options.certificate)) if given]
    if not methods:
        raise Skip("needs --tls or --certificate")
    for method in methods:
        conn = t.open(on=t.dial() if method == PSK else t.start_tls(X509), role=READER)
        conn.call(PING)
        expect(not conn.sock.session.has_ticket, f"got a ticket with method {method}")


# ---- keys

def replayed(t, old):
    """Resets a connection, and sends the same AUTH on a new one with the same addresses and ports."""
    where = dict(zip(("source", "port"), old.sock.getsockname())) if old.ends() else {}
    old.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    old.sock.close()
    return t.auth(t.stream(**where), **vars(AUTH_BODY.unpack(old.auth))).challenged()


@rule("T58")
def nonces(t):
    """the same AUTH gets a nonce that is new in each part, except for its mark"""
    conn, parts = t.auth().challenged(), set()
    wanted = 4 if mark_of(conn.challenge.nonce) is None else 3
    for _ in range(3):
        conn = replayed(t, conn)
        parts.update(struct.unpack("4Q", conn.challenge.nonce)[:wanted])
    expect(len(parts) == 3 * wanted, f"the nonces repeat: {parts}")


@rule("T59")
def invalid_auth(t):
    """an invalid AUTH gets no answer"""
    cases = [{"key": b""}, {"key": b"k" * 32}, {"key": b"../k"}, {"export": b""}, {"export": b"e" * 64}, {"secret_id": 0}, {"tls": 2},
             {"reserved": 1}, {"more": bytes(8)}]
    cases += [{"header": {name: 2}} for name in ("flags", "tag", "status", "sector", "length", "payload_crc", "epoch")]
    each({str(case): case for case in cases}, lambda case: t.auth(**case).is_closed())


@rule("T59")
def only_hello(t):
    """only HELLO may follow AUTH"""
    def check(data):
        conn = t.auth().challenged()
        conn.send(data or encode(AUTH, conn.auth))
        conn.is_closed()

    each({"AUTH": None, "STARTTLS": encode(STARTTLS, tag=PSK), "CHALLENGE": encode(CHALLENGE, bytes(64)), "PING": encode(PING),
          "READ": encode(READ, length=4096)}, check)


@rule("T2")
def no_proof(t):
    """a connection without HELLO is also closed after a CHALLENGE"""
    t.auth().challenged().is_closed(seconds=5 + AT_ONCE)


def stays_out(t, conn, status):
    """The target must refuse the AUTH. It has made no challenge, so it might compare a proof with zeroes."""
    conn.gets(REJECT, status)
    t.hello(on=conn).is_closed()


@rule("T60")
def other_key(t):
    """the key of another export gets no proof"""
    t.needs("other_key", "other_export")
    key, export = Key(t.options.other_key), t.options.other_export.encode()
    t.open(on=t.auth(using=key, export=export).challenged(), export=export, role=READER)
    stays_out(t, t.auth(using=key), EACCES)


@rule("T61")
def other_secret(t):
    """another secret under the same name gets EKEY"""
    t.needs("key")
    stays_out(t, t.auth(using=Key(t.options.key, os.urandom(32))), EKEY)


@rule("T62")
def relayed(t):
    """an AUTH that was made for another connection gets no proof"""
    def check(name):
        conn = t.stream()
        value = getattr(AUTH_BODY.unpack(AUTH_BODY.pack(tls=conn.tls, **conn.ends())), name)
        stays_out(t, t.auth(conn, **{name: changed(value, 15) if isinstance(value, bytes) else value ^ 1}), EACCES)

    each({name: name for name in ("initiator", "target", "initiator_port", "target_port", "tls")}, check)


@rule("T63")
def needs_tls(t):
    """an export with TLS gives no proof in the clear"""
    t.needs("tls")
    stays_out(t, t.auth(t.connect()), ETLS)


@rule("T64")
def wrong_proof(t):
    """a proof that is missing, damaged or reflected gets no session, and fences nobody"""
    def check(forge):
        conn = t.dial()
        t.hello(on=conn, proof=forge(conn), hello_flags=TAKEOVER).refused(EACCES)

    t.needs("key")
    writer = t.open()
    each({"zeroes": lambda conn: b"", "first byte": lambda conn: changed(conn.proof, 0), "last byte": lambda conn: changed(conn.proof, 31),
          "the target's own": lambda conn: conn.challenge.proof,
          "the target's for its own nonce": lambda conn: t.auth(nonce=conn.challenge.nonce).challenged().challenge.proof,
          "the writer's": lambda conn: writer.proof}, check)
    expect(writer.write() == writer.read(), "READ does not return what was written")


@rule("T64")
def replay(t):
    """a recorded handshake gets no session, even from the same address and port"""
    t.needs("key")
    old = t.open(role=READER)
    t.hello(old, on=replayed(t, old), proof=old.proof).refused(EACCES)


@rule("T64")
def other_export(t):
    """a proof for another export gets no session, although the key opens both"""
    t.needs("other_export")
    t.hello(on=t.auth(export=t.options.other_export.encode()).challenged()).refused(EACCES)


@rule("T64")
def other_target(t):
    """neither the AUTH nor the proof for another target gets a session, although the key opens both"""
    t.needs("other_target")
    there = t.auth(t.stream(address=t.options.other_target)).challenged()
    auth = AUTH_BODY.unpack(there.auth)
    t.auth(**vars(auth)).refused(EACCES)
    t.hello(on=t.auth(nonce=auth.nonce).challenged(), proof=there.proof).refused(EACCES)
    t.open(on=there, role=READER)


@rule("T65")
def without_key(t):
    """a correct peer without the key can't read, write, probe, take over or join, even with the writer's identity"""
    t.needs("key")
    writer = t.open(nr_conns=2)
    cases = [{}, {"role": READER}, {"role": FORWARD}, {"hello_flags": PROBE}, {"hello_flags": TAKEOVER}, {"proof": writer.proof},
             {"conn": 1, "session": writer.welcome.session}]
    each({str(case): case for case in cases}, lambda case: t.hello(writer, on=t.stream(), **case).refused(EACCES))
    writer.write()
