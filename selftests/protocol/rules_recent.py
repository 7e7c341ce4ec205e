# SPDX-License-Identifier: GPL-2.0
"""Like rules.py, for recent writes."""
from collections.abc import Iterable

from codec import (BYE, COMPARE, DISCARD, FLUSH, FORGET, FUA, HAS_DATA_DIGEST, HAS_RECENT, ORDERED, READ, READER, RECENT, SUSPENDING,
                   TAKEOVER, WRITE, WRITE_ZEROES, WRITER, expect)
from initiator import BLOCK, PATIENCE, Connection, Skip, Target
from rules import SECTORS, each, rule

FILTER_BYTES = 1 << 17
FACTORS = 0x9E3779B97F4A7C15, 0xC2B2AE3D27D4EB4F
EVERYTHING = b"\xff" * FILTER_BYTES


def filter_of(blocks: Iterable[int]) -> bytes:
    data = bytearray(FILTER_BYTES)
    for block in blocks:
        for factor in FACTORS:
            product = (block // 64 + 1) * factor % (1 << 64)
            bit = (product >> 50) * 64 + (block + (product >> 44)) % 64
            data[bit // 8] |= 1 << bit % 8
    return bytes(data)


def recent(conn: Connection) -> bytes:
    step = min(conn.welcome.max_request, FILTER_BYTES)
    return b"".join(conn.call(READ, flags=RECENT, sector=at // 512, length=min(step, FILTER_BYTES - at)).payload
                    for at in range(0, FILTER_BYTES, step))


def has_exactly(conn: Connection, blocks: Iterable[int], when: str) -> None:
    blocks = list(blocks)
    expect(recent(conn) == filter_of(blocks), f"{when}, the filter is not that of the blocks {blocks}")


def emptied(t: Target, features: int = 0, **fields: int) -> Connection:
    """Returns a new session of a writer, whose export has no recent writes."""
    conn = t.open(features=HAS_RECENT | features, **fields)
    if not conn.welcome.features & HAS_RECENT:
        raise Skip("the target has no RECENT")
    conn.call(FORGET)
    conn.call(FORGET)
    return conn


@rule("T66")
def only_writer(t):
    """only a writer that wants the feature gets it"""
    emptied(t).leave()
    for conn in t.open(role=READER, features=HAS_RECENT), t.open():
        expect(not conn.welcome.features, f"granted to the role {conn.hello.get('role', WRITER)}")


@rule("T67")
def ranges(t):
    """each block that a command touches is noted, also across groups, and no READ or FLUSH notes one"""
    def check(case):
        op, sector, sectors, flags = case
        conn = emptied(t, hello_flags=TAKEOVER)
        if op == WRITE:
            conn.write(sector, sectors * 512, flags=flags)
        else:
            conn.submit(op, sector=sector, length=sectors, flags=flags)
            expect(conn.receive(), "the target closed the connection")
        conn.read(8 * SECTORS)
        conn.call(FLUSH)
        has_exactly(conn, range(sector // SECTORS, (sector + sectors - 1) // SECTORS + 1), "after the command")

    w = t.open(role=READER).welcome
    least = w.block_size // 512
    cases = [(WRITE, 0, SECTORS, 0), (WRITE, 64 * SECTORS - least, 2 * least, FUA), (WRITE, 127 * SECTORS, SECTORS, COMPARE),
             (WRITE, w.size - SECTORS, SECTORS, ORDERED)]
    cases += [(op, 60 * SECTORS, 140 * SECTORS, 0) for op, most in ((WRITE_ZEROES, w.max_write_zeroes), (DISCARD, w.max_discard))
              if most >= 140 * SECTORS]
    each({str(case): case for case in cases}, check)


@rule("T67")
def other_session(t):
    """a successor finds the write of a session without the feature, also with digests and in small parts"""
    emptied(t).leave()
    t.open().write(70 * SECTORS)
    has_exactly(t.open(hello_flags=TAKEOVER, features=HAS_RECENT | HAS_DATA_DIGEST, max_request=3 * BLOCK), [70], "after a takeover")


@rule("T67")
def before_the_disk(t):
    """a write is noted while the disk still has it"""
    conn = emptied(t, window=2 * FILTER_BYTES)
    t.stuck(conn)
    has_exactly(conn, [0], "during the write")


@rule("T68")
def generations(t):
    """a write stays at the first FORGET, and goes at the second"""
    conn = emptied(t)
    conn.write(SECTORS)
    conn.call(FORGET, tag=conn.welcome.depth - 1)
    conn.write(100 * SECTORS)
    has_exactly(conn, [1, 100], "after one FORGET")
    conn.call(FORGET)
    has_exactly(conn, [100], "after two")
    conn.write(100 * SECTORS)
    conn.call(FORGET)
    has_exactly(conn, [100], "after a second write to a noted block")
    conn.call(FORGET)
    has_exactly(conn, [], "after two more")


def has_everything(conn: Connection, when: str) -> None:
    for _ in range(2):
        expect(recent(conn) == EVERYTHING, f"{when}, some blocks are not noted")
        conn.call(FORGET)
    has_exactly(conn, [], "after two FORGETs")


@rule("T69")
def new_start(t):
    """everything is noted after a restart, and after a suspension"""
    conn = emptied(t)
    t.hook("restart")
    conn.is_closed(after=(BYE, SUSPENDING), seconds=PATIENCE)
    conn = t.returned(features=HAS_RECENT)
    has_everything(conn, "after a restart")
    conn.leave()
    t.hook("suspend")
    t.hook("resume")
    has_everything(t.returned(features=HAS_RECENT), "after a suspension")


@rule("T70")
def failure(t):
    """everything is noted after a write or a flush has failed"""
    def check(op):
        conn = emptied(t, hello_flags=TAKEOVER)
        conn.write()
        t.hook("fail")
        conn.submit(op, bytes(BLOCK) if op == WRITE else b"", flags=FUA if op == WRITE else 0)
        msg = conn.receive()
        expect(not msg or msg.op != op or msg.status, "the command has succeeded")
        t.hook("release")
        has_everything(t.returned(features=HAS_RECENT, hello_flags=TAKEOVER), "after the failure")

    each({"WRITE": WRITE, "FLUSH": FLUSH}, check)


@rule("T47")
def violations(t):
    """an invalid command for recent writes closes the connection"""
    def check(case):
        features, fields = case
        conn = t.open(hello_flags=TAKEOVER, features=features)
        conn.submit(**fields)
        conn.is_closed()

    emptied(t)
    read = {"op": READ, "flags": RECENT, "length": BLOCK}
    cases = [(0, read), (0, {"op": FORGET})]
    cases += [(HAS_RECENT, {**read, **wrong}) for wrong in (
        {"length": 0}, {"length": 8}, {"sector": FILTER_BYTES // 512 - 1}, {"sector": (1 << 64) - SECTORS}, {"flags": RECENT | FUA},
        {"op": WRITE_ZEROES, "length": SECTORS}, {"op": FLUSH, "length": 0})]
    cases += [(HAS_RECENT, {"op": FORGET, **wrong}) for wrong in (
        {"sector": SECTORS}, {"length": BLOCK}, {"flags": ORDERED}, {"flags": RECENT})]
    each({str(case): case for case in cases}, check)
