# SPDX-License-Identifier: GPL-2.0
"""The tests of the rules for targets. Each gets a Target without a writer. Its docstring says what must be true."""
import os
import time

from codec import *
from initiator import AT_ONCE, BLOCK, QUIET, Skip, random_id

TESTS = []
SECTORS = BLOCK // 512
FAILOVER_MS = 5500


def rule(number):
    return lambda test: TESTS.append((number, test))


def each(cases, check):
    """Calls check() for each value of the dictionary. A failure names its key."""
    for name, case in cases.items():
        try:
            check(case)
        except Broken as error:
            raise Broken(f"{name}: {error}") from None


def example(op):
    """Returns the bytes of an example in the document. Its dump leaves out the lines that have only zeroes."""
    with open(os.path.join(os.path.dirname(__file__), "examples.txt")) as file:
        dump = file.read().split("\n\n")[op - HELLO]
    data = bytearray(HEADER_BYTES + (HELLO_BODY if op == HELLO else WELCOME_BODY).size)
    for line in dump.splitlines():
        offset, digits = line.split(":")
        part = bytes.fromhex(digits)
        data[int(offset):int(offset) + len(part)] = part
    return bytes(data)


# ---- messages, and opening a session

# This comes first. After a device has refused WRITE_ZEROES, its WELCOME has another bit.
@rule("T1")
def example_bytes(t):
    """the example HELLO gets the example WELCOME, except for its random numbers and its release"""
    t.needs("example")
    conn = t.dial()
    conn.send(example(HELLO))
    got, wanted = conn.gets(WELCOME).bytes, example(WELCOME)
    ours = WELCOME_BODY.unpack(wanted[HEADER_BYTES:])
    theirs = {**vars(WELCOME_BODY.unpack(got[HEADER_BYTES:])), "session": ours.session, "epoch": ours.epoch, "instance": ours.instance,
              "machine": ours.machine, "release": 0}
    expect(got[:HEADER_BYTES] + WELCOME_BODY.pack(**theirs) == wanted, f"got {got.hex()}")


@rule("T1")
def replies(t):
    """each reply has the fields of its opcode, and the commands do what they say"""
    conn = t.open()
    w = conn.welcome
    tag, last = w.depth - 1, w.size - w.max_request // 512
    data = conn.write(last, w.max_request, tag=tag, flags=FUA)
    expect(conn.read(last, w.max_request) == data, "READ does not return what was written")
    conn.call(FLUSH, tag=tag)
    expect(not conn.call(PING).tag, "the reply to PING has a tag, without a standby")
    for op, flags, limit in (WRITE_ZEROES, 0, w.max_write_zeroes), (WRITE_ZEROES, NOUNMAP, w.max_write_zeroes), (DISCARD, 0, w.max_discard):
        if limit < SECTORS:
            continue
        data = b"".join(conn.write(n * SECTORS) for n in range(3))
        conn.submit(op, tag=tag, flags=flags, sector=SECTORS, length=SECTORS)
        msg = conn.receive()
        expect(msg and (msg.op, msg.tag) == (op, tag) and msg.status in (OK, ENOTSUPP if op == DISCARD else OK),
               f"reply to opcode {op}: {msg}")
        expect(conn.read(0) + conn.read(2 * SECTORS) == data[:BLOCK] + data[-BLOCK:], f"opcode {op} exceeds its range")
        expect(op == DISCARD or conn.read(SECTORS) == bytes(BLOCK), "WRITE_ZEROES leaves data")


@rule("T2")
def no_hello(t):
    """a connection without HELLO is closed after 5 s"""
    conn, start = t.connect(), time.monotonic()
    conn.is_closed(seconds=5 + AT_ONCE)
    expect(time.monotonic() - start > 4.5, "it was closed too early")


@rule("T3")
def invalid_hello(t):
    """an invalid HELLO gets no answer"""
    def hello(header={}, more=b"", **fields):
        return encode(HELLO, HELLO_BODY.pack(**t.identity(**fields)) + more, **header)

    def check(data):
        conn = t.dial()
        conn.send(data)
        conn.is_closed()

    cases = [{"version_min": 0}, {"version_min": 2}, {"role": 4}, {"hello_flags": 64}, {"hello_flags": TAKEOVER | PROBE},
             {"hello_flags": STANDBY}, {"hello_flags": TAKEOVER, "role": READER}, {"hello_flags": IF_OLDER, "role": SHARED},
             {"hello_flags": IF_SILENT, "failover_ms": FAILOVER_MS - 1}, {"conn": 1, "session": 1}, {"session": 1},
             {"conn": 1, "nr_conns": 2}, {"conn": 1, "nr_conns": 2, "session": 1, "hello_flags": PROBE}, {"nr_conns": 0},
             {"nr_conns": 65}, {"depth": 0}, {"chain_len": 0}, {"chain_len": 17}, {"max_request": 4095}, {"window": 4095},
             {"instance": 0}, {"volume": b""}, {"volume": b"v" * 32}, {"export": b"a/b"}, {"more": bytes(8)}]
    cases += [{"header": {name: 2}} for name in ("magic", "version", "flags", "tag", "status", "sector", "payload_crc", "epoch", "reserved")]
    each({"PING first": encode(PING), **{str(case): hello(**case) for case in cases}}, check)


@rule("T57")
def spare(t):
    """a HELLO of a later release is welcome, whatever it has in its spare bytes"""
    t.open(release=0xFFFFFFFF, spare=b"\xff" * 32).write()


@rule("T4")
def same_grant(t):
    """all connections of a session get the same WELCOME, whatever the later ones ask for"""
    first = t.open(nr_conns=2)
    if first.welcome.nr_conns < 2:
        raise Skip("the target grants one connection")
    second = t.join(first, depth=1, window=BLOCK, max_request=BLOCK, features=HAS_DATA_DIGEST).welcomed()
    expect(second.welcome == first.welcome, f"{first.welcome}, but {second.welcome}")
    expect(first.write() == second.read(), "the connections have different data")


@rule("T5")
def wrong_join(t):
    """a connection joins only the session that it names, as its initiator, and with a free number"""
    first = t.open(nr_conns=2)
    granted = first.welcome.nr_conns
    cases = [{"session": first.welcome.session ^ 1 << 63}, {"client": os.urandom(16)}, {"instance": random_id()}, {"role": READER}]
    if granted < 64:
        cases.append({"conn": granted, "nr_conns": 64})
    each({str(case): case for case in cases}, lambda case: t.join(first, **case).refused(ESESSION))
    if granted > 1:
        t.join(first).welcomed()
        t.join(first).refused(ESESSION)
    first.call(PING)


@rule("T6")
def reader(t):
    """a reader gets a read-only session beside a writer"""
    writer = t.open()
    data, conn = writer.write(), t.open(role=READER)
    expect(conn.welcome.device & READ_ONLY and not writer.welcome.device & READ_ONLY, "wrong bit read-only")
    expect(conn.read() == data, "the reader gets other data")
    conn.call(FLUSH)
    conn.submit(WRITE, bytes(BLOCK))
    conn.is_closed()
    expect(writer.read() == data, "the reader has written")


# ---- HELLO, WELCOME and PROBE

@rule("T11")
def loop(t):
    """a volume can't use an export of itself"""
    w = t.open(role=READER).welcome
    if not w.device & IS_VOLUME:
        raise Skip("the export is no volume")
    t.hello(client=w.volume).refused(ELOOP)
    client = os.urandom(16)
    t.hello(client=client, chain=client + w.volume, chain_len=2).refused(ELOOP)


@rule("T12")
def limits(t):
    """each field of WELCOME is in its range, for the smallest and the largest wishes"""
    def check(wishes):
        conn = t.open(**wishes)
        w = conn.welcome
        conn.leave()
        expect(w.version == 1 and not w.reserved and not w.device & ~0xdf and w.session and w.epoch and w.instance and
               1 <= w.nr_conns <= 64 and 1 <= w.depth <= 1024 and not w.features & ~(wishes["features"] & 3) and
               w.max_request in range(4096, (1 << 20) + 1, 4096) and w.max_request <= w.window <= 64 << 20 and
               w.block_size in (512, 1024, 2048, 4096) and w.physical_block_size in [1 << n for n in range(21)] and
               w.physical_block_size >= w.block_size and 0 < w.size <= 1 << 54 and
               not any(size % w.block_size for size in (w.size * 512, w.io_min, w.io_opt, w.discard_granularity)) and
               max(w.max_discard, w.max_write_zeroes) <= 1 << 22, str(w))

    most = 0xFFFFFFFF
    each({"smallest": dict(depth=1, max_request=4096, window=4096, features=0),
          "odd": dict(max_request=20001, window=10001, features=HAS_DATA_DIGEST),
          "largest": dict(version_max=255, nr_conns=64, depth=0xFFFF, max_request=most, window=most, features=most)}, check)


@rule("T13")
def probe(t):
    """a PROBE ends no session, and opens none"""
    writer = t.open()
    for like in None, writer:
        w = t.open(like, hello_flags=PROBE).welcome
        expect(w.instance == writer.welcome.instance and w.session and w.epoch, str(w))
    writer.is_quiet().leave()
    t.open(hello_flags=PROBE)
    t.open()


@rule("T14")
def grow(t):
    """an open session can use the sectors that a PROBE has reported"""
    conn = t.open()
    t.hook("grow")
    size = t.open(hello_flags=PROBE).welcome.size
    if size == conn.welcome.size:
        raise Skip("the target does not grow")
    expect(conn.write(size - SECTORS) == conn.read(size - SECTORS), "READ does not return what was written")


# ---- lost caches

@rule("T15")
def restart_with_cache(t):
    """a target that was killed with data in its cache has a new instance"""
    conn = t.open()
    if not conn.welcome.device & CACHE:
        raise Skip("the export has no cache")
    conn.write()
    t.hook("restart")
    conn.is_closed(after=(BYE,))
    expect(t.returned().welcome.instance != conn.welcome.instance, "the instance is the same")


@rule("T16")
def failed_flush(t):
    """after a failed flush, the data is still there, or the session ends and the instance is new"""
    conn = t.open()
    conn.write(flags=FUA)
    data = conn.write()
    t.hook("fail")
    conn.submit(FLUSH)
    conn.receive()
    t.hook("release")
    time.sleep(QUIET)
    conn.submit(FLUSH)
    msg = conn.receive()
    if msg and msg.op == FLUSH:
        expect(not msg.status, "the session goes on, but it can't flush")
        # A read now could come from a cache whose data the disk lacks.
        t.hook("restart")
        conn.is_closed(after=(BYE,))
        expect(t.returned().read() == data, "the write is lost, but the session went on")
    else:
        new = t.returned()
        expect(new.welcome.instance != conn.welcome.instance or new.read() == data, "the write is lost, but the instance is the same")


# ---- commands

@rule("T17")
def flush(t):
    """FLUSH waits for the disk, also for a write on another connection"""
    conns = t.pair()
    if not conns[0].welcome.device & CACHE:
        raise Skip("the export has no cache")
    conns[0].write()
    t.hook("hold")
    conns[-1].submit(FLUSH)
    conns[-1].is_quiet()
    t.hook("release")
    conns[-1].gets(FLUSH)
    conns[0].write()
    t.hook("fail")
    conns[-1].submit(FLUSH)
    msg = conns[-1].receive()
    expect(not msg or msg.status, "FLUSH succeeds, although the disk fails")


@rule("T18")
def half_a_write(t):
    """a WRITE changes nothing before its last byte"""
    conn, reader = t.open(), t.open(role=READER)
    size = min(conn.welcome.max_request, reader.welcome.max_request)
    old, new = conn.write(length=size), os.urandom(size)
    message = conn.message(WRITE, new)
    conn.send(message[:-1])
    conn.is_quiet()
    expect(reader.read(length=size) == old, "a part was written")
    conn.send(message[-1:])
    conn.gets(WRITE)
    expect(reader.read(length=size) == new, "the data was not written")


@rule("T19")
def fua(t):
    """a WRITE with FUA waits for the disk"""
    conn = t.open()
    t.stuck(conn)
    t.hook("release")
    conn.gets(WRITE)


def held_in_order(t, first, *later):
    """Leaves an ordered write at the disk, and sends one to block 1 for each of the flags in `later`.
    Returns the connection, the old data of that block, and the new data of each write."""
    conn = t.open()
    old, data = conn.write(SECTORS, flags=FUA), [os.urandom(BLOCK) for _ in later]
    t.hook("hold")
    conn.send(conn.message(WRITE, os.urandom(BLOCK), flags=FUA | ORDERED | first) +
              b"".join(conn.message(WRITE, data[n], sector=SECTORS, tag=n + 1, flags=ORDERED | flags) for n, flags in enumerate(later)))
    return conn.is_quiet(), old, data


def has_not_started(t, first, second):
    """Sends two writes with these flags. Then again with a first one that fails, so that the second must be canceled."""
    conn, _, _ = held_in_order(t, first, second)
    t.hook("release")
    expect([conn.gets(WRITE).tag for _ in range(2)] == [0, 1], "the replies have the wrong order")
    old = conn.read(SECTORS)
    conn.leave()
    conn = with_checksums(t)
    data = os.urandom(BLOCK)
    conn.send(conn.message(WRITE, data, flags=ORDERED | first, payload_crc=crc32c(data) ^ 1) +
              conn.message(WRITE, data, sector=SECTORS, tag=1, flags=ORDERED | second))
    conn.gets(WRITE, EBADCRC)
    conn.gets(WRITE, ECANCELED)
    expect(conn.read(SECTORS) == old, "the second write was executed")


@rule("T49")
def barrier_waits(t):
    """a barrier starts after the ordered commands before it"""
    has_not_started(t, 0, BARRIER)


@rule("T50")
def behind_a_barrier(t):
    """an ordered command starts after the barrier before it"""
    has_not_started(t, BARRIER, 0)


@rule("T51")
def canceled(t):
    """after the disk has failed an ordered command, later ones are canceled, and others are not"""
    conn = t.open()
    old = conn.write(SECTORS, flags=FUA)
    t.hook("fail")
    conn.submit(WRITE, os.urandom(BLOCK), flags=FUA | ORDERED)
    msg = conn.receive()
    expect(not msg or msg.status, "the write succeeds, although the disk fails")
    t.hook("release")
    conn.submit(WRITE, os.urandom(BLOCK), sector=SECTORS, flags=ORDERED)
    # The target may also end the session, because it has lost its cache.
    if (msg := conn.receive()) and msg.op == WRITE:
        expect(msg.status == ECANCELED, f"the later write has status {msg.status}")
        conn.write(2 * SECTORS)
    expect(t.returned(like=conn).read(SECTORS) == old, "the later write was executed")


@rule("T52")
def order_at_the_end(t):
    """commands that wait for their turn are executed before a BYE, and don't pass a barrier after a break"""
    conn, _, data = held_in_order(t, 0, BARRIER, BARRIER, 0)
    conn.submit(BYE)
    new = t.hello(conn).is_quiet()
    t.hook("release")
    expect(new.welcomed().read(SECTORS) == data[-1], "the last write is missing")
    new.leave()
    conn, _, _ = held_in_order(t, 0)
    first, second = os.urandom(BLOCK), os.urandom(BLOCK)
    conn.send(conn.message(WRITE, first, sector=SECTORS, tag=1, flags=ORDERED | BARRIER) +
              conn.message(WRITE, second, sector=2 * SECTORS, tag=2, flags=ORDERED))
    conn.is_quiet()
    new = t.hello(conn).is_quiet()
    t.hook("release")
    expect(new.welcomed().read(2 * SECTORS) != second or new.read(SECTORS) == first, "a write has passed the barrier")


@rule("T53")
def past_the_order(t):
    """READ and PING pass ordered commands that wait"""
    conn, old, _ = held_in_order(t, BARRIER, BARRIER)
    conn.call(PING)
    expect(conn.call(READ, tag=2, sector=SECTORS, length=BLOCK).payload == old, "a write has not waited")


def with_checksums(t):
    conn = t.open(features=HAS_DATA_DIGEST)
    if not conn.welcome.features & HAS_DATA_DIGEST:
        raise Skip("the target has no DATA_DIGEST")
    return conn


@rule("T20")
def wrong_checksum(t):
    """a WRITE with a wrong checksum gets EBADCRC, and changes nothing"""
    conn = with_checksums(t)
    old, new = conn.write(), os.urandom(BLOCK)
    conn.submit(WRITE, new, payload_crc=crc32c(new) ^ 1)
    conn.gets(WRITE, EBADCRC)
    expect(conn.read() == old, "the data was written")


@rule("T21")
def checksum(t):
    """replies have the checksum of their payload, also while its sectors are overwritten"""
    conn = with_checksums(t)
    conn.read()
    if conn.welcome.depth < 2 or conn.welcome.window < 2 * BLOCK:
        return
    for _ in range(4):
        conn.send(conn.message(READ, length=BLOCK) + conn.message(WRITE, os.urandom(BLOCK), tag=1))
        replies = [conn.receive(), conn.receive()]  # This compares the checksums.
        expect(all(msg and not msg.status for msg in replies), "a command has failed")


# ---- dead connections, and ending a session

@rule("T22")
def no_lease_for_the_old_writer(t):
    """a fenced or replaced session gets no reply to PING, but a reader does"""
    reader, old = t.open(role=READER), t.open()
    for how in {"like": old}, {"hello_flags": TAKEOVER}:
        new = t.open(**how)
        old.submit(PING)
        old.is_closed(after=(BYE,))
        reader.call(PING)
        old = new


@rule("T23")
def ping_at_a_busy_disk(t):
    """PING gets its reply while the disk hangs"""
    conn = t.open()
    t.stuck(conn)
    for _ in range(3):
        conn.submit(PING)
        conn.gets(PING, seconds=AT_ONCE)


@rule("T24")
def dead(t):
    """a session ends after 12 s without a message"""
    conn, start = t.open(), time.monotonic()
    conn.is_closed(after=(BYE,), seconds=15 + AT_ONCE)
    expect(time.monotonic() - start > 11.5, "it has ended too early")


@rule("T25")
def one_connection_breaks(t):
    """a session ends with any of its connections"""
    for broken in 0, 1:
        conns = t.pair(hello_flags=TAKEOVER)
        if len(conns) < 2:
            raise Skip("the target grants one connection")
        conns[broken].sock.close()
        conns[1 - broken].is_closed(after=(BYE,))
        t.join(conns[0]).refused(ESESSION)


@rule("T26")
def before_bye(t):
    """a WRITE just before BYE is executed"""
    conn, data = t.open(), os.urandom(BLOCK)
    conn.send(conn.message(WRITE, data) + conn.message(BYE))
    conn.is_closed(after=(WRITE, BYE))
    expect(t.open(conn).read() == data, "the data was not written")


@rule("T27")
def cut_write(t):
    """an incomplete WRITE is dropped with its connection, whichever end closes that"""
    conn = t.open()
    old = conn.write()
    for we_close in True, False:
        message = conn.message(WRITE, os.urandom(BLOCK))
        conn.send(message[:-1])
        conn.is_quiet()
        if we_close:
            conn.sock.close()
        new = t.open(conn)
        if not we_close:
            conn.send(message[-1:])
        expect(new.is_quiet().read() == old, "the data was written")
        conn = new


# ---- reconnecting

@rule("T28")
def replace(t):
    """a HELLO of the same instance closes all connections of the old session"""
    conns = t.pair()
    new = t.open(conns[0])
    for conn in conns:
        conn.is_closed(after=(BYE,))
    expect(new.welcome.epoch != conns[0].welcome.epoch, "the epoch is the same")


def waits_for_the_disk(t, old, **hello):
    data = t.stuck(old)
    new = t.hello(**hello).is_quiet()
    t.hook("release")
    expect(new.welcomed().read() == data, "the old write is missing")


@rule("T29")
def replace_waits(t):
    """the new session begins when the disk has completed the writes of the old one"""
    old = t.open()
    waits_for_the_disk(t, old, like=old)


@rule("T30")
def newer_hello(t):
    """of two HELLOs of one instance that wait, the newer one gets the session"""
    old = t.open()
    t.stuck(old)
    first = t.hello(old).is_quiet()
    second = t.hello(old)
    first.refused(ESESSION)
    second.is_quiet()
    t.hook("release")
    second.welcomed().call(PING)


@rule("T31")
def impostor(t):
    """a peer that may only read can't replace the writer's session"""
    t.needs("reader_source")
    writer = t.open()
    t.hello(writer, on=t.dial(t.options.reader_source)).refused(EACCES)
    t.open(writer, on=t.dial(t.options.reader_source), role=READER)
    writer.is_quiet().write()


@rule("T32")
def restart_waits(t):
    """a target that was killed gives no session while its old write is at the disk"""
    old = t.open()
    t.stuck(old)
    t.hook("restart")
    # A process may keep its sockets until its last write has ended.
    time.sleep(QUIET)
    expect(not t.attempt(5, hello_flags=TAKEOVER), "got a session")
    t.hook("release")
    t.returned()


# ---- taking over

@rule("T33")
def busy(t):
    """a writer excludes other instances, and IF_OLDER only gets past a lower term of the same volume"""
    writer = t.open(term=5)
    same = {"client": writer.hello["client"]}
    cases = [{}, same, {"instance": writer.hello["instance"]}, {"role": SHARED}, {"hello_flags": IF_OLDER, "term": 6},
             {**same, "hello_flags": IF_OLDER, "term": 5}, {**same, "hello_flags": IF_OLDER, "term": 4}]
    each({str(case): case for case in cases}, lambda case: t.hello(**case).refused(EBUSY))
    writer.write()
    t.open(**same, hello_flags=IF_OLDER, term=6)
    writer.gets(BYE, EFENCED)


@rule("T34")
def fence(t):
    """TAKEOVER ends all connections of the writer with EFENCED, but no reader, and not if it is refused"""
    reader, conns = t.open(role=READER), t.pair()
    t.hello(hello_flags=TAKEOVER, version_min=255, version_max=255).refused(EVERSION)
    conns[0].write()
    t.open(hello_flags=TAKEOVER)
    # BYE may get lost. But these connections are idle, so one of them must get it.
    byes = [msg for conn in conns if (msg := conn.receive(AT_ONCE))]
    expect(byes and all((msg.op, msg.status) == (BYE, EFENCED) for msg in byes), f"got {byes}")
    for conn in conns:
        conn.is_closed()
    reader.read()


@rule("T35")
def takeover_waits(t):
    """TAKEOVER gets its session when the disk has completed the writes of the fenced one"""
    waits_for_the_disk(t, t.open(), hello_flags=TAKEOVER)


@rule("T36")
def no_memory(t):
    """a fenced writer with a lower term gets a session when the new writer has gone"""
    old = t.open(term=1)
    t.open(old, instance=random_id(), term=2, hello_flags=TAKEOVER).leave()
    t.open(old).write()


@rule("T37")
def takeovers_in_order(t):
    """of the TAKEOVERs that wait, each is admitted, and is fenced by the next"""
    t.stuck(t.open())
    conns = [t.hello(hello_flags=TAKEOVER).is_quiet() for _ in range(3)]
    t.hello().refused(EBUSY)
    t.hook("release")
    for conn in conns[:-1]:
        conn.welcomed().is_closed(after=(BYE,))
    conns[-1].welcomed().is_quiet().write()


@rule("T54")
def if_last(t):
    """a writer with IF_LAST is refused after another one, also if that has left"""
    first = t.open()
    first.leave()
    t.open(first, hello_flags=IF_LAST).leave()
    other = t.open()
    t.hello(first, hello_flags=IF_LAST).refused(EFENCED)
    other.leave()
    t.hello(first, hello_flags=IF_LAST).refused(EFENCED)


@rule("T55")
def forgets(t):
    """after a restart, a writer with IF_LAST is refused until it has connected without that"""
    first = t.open()
    first.leave()
    t.hook("restart")
    time.sleep(QUIET)
    t.returned(role=READER).leave()
    t.hello(first, hello_flags=IF_LAST).refused(ERESTARTED)
    t.open(first).leave()
    t.open(first, hello_flags=IF_LAST).leave()


# ---- failover

@rule("T38")
def silence(t):
    """the reply to PING has the silence, and counts the ready standbys"""
    standby, writer = t.open(role=READER, hello_flags=STANDBY), t.open()
    for _ in range(2):
        start = time.monotonic()
        writer.call(PING)
        time.sleep(2)
        ms = standby.silence()
        expect(1900 <= ms <= (time.monotonic() - start) * 1000 + 100, f"the silence is {ms} ms, 2 s after a PING")
    for flags, count in (READY, 1), (READY, 1), (0, 0):
        standby.call(PING, flags=flags)
        expect(writer.call(PING, flags=READY).sector >> 32 == count, f"the number of standbys is not {count}")
    for notes in 0x8001, 2, 0:
        standby.call(PING, sector=notes)
        expect(writer.call(PING, sector=4).sector >> 48 == notes | 4, f"the notes {notes} are not passed on")
    for flags in 0, RELEASE:
        writer.leave(flags)
        time.sleep(QUIET)
        expect((standby.silence() == RELEASED) == bool(flags), f"wrong silence after BYE with flags {flags}")
        writer = t.open()
        expect(standby.silence() < QUIET * 1000, "the silence goes on with a new writer")


@rule("T56")
def oldest_standby(t):
    """the reply to PING has the release of the oldest standby"""
    writer = t.open(release=0x10000)
    t.open(role=READER, release=0x10001)
    standbys = [t.open(role=READER, hello_flags=STANDBY, release=release) for release in (0, 0x20000, 0x10203)]
    for wanted in 0x10203, 0x20000, 0:
        expect(writer.call(PING).tag == wanted, f"the oldest standby is not {wanted:#x}")
        standbys.pop().leave()
        time.sleep(QUIET)


def claim(t, old):
    return t.hello(old, instance=random_id(), hello_flags=IF_SILENT, failover_ms=FAILOVER_MS)


@rule("T39")
def if_silent(t):
    """IF_SILENT fences a writer of the same volume, but only after its silence"""
    old = t.open()
    for _ in range(2):
        time.sleep(4)
        claim(t, old).refused(EBUSY)
        old.call(PING)
    time.sleep(6)
    t.hello(hello_flags=IF_SILENT, failover_ms=FAILOVER_MS).refused(EBUSY)
    claim(t, old).welcomed()
    old.gets(BYE, EFENCED)


@rule("T40")
def heard_meanwhile(t):
    """IF_SILENT is refused if the target hears the writer while the HELLO waits"""
    old = t.open()
    t.stuck(old)
    time.sleep(5)
    again = t.hello(old).is_quiet()
    standby = claim(t, old).is_quiet()
    t.hook("release")
    again.welcomed()
    standby.refused(EBUSY)
    again.call(PING)


@rule("T41")
def not_primary(t):
    """the role forward is refused for a volume whose primary is not there"""
    t.hello(role=FORWARD).refused(ENOTPRIMARY)


# ---- suspending

@rule("T45")
def suspending(t):
    """a suspend sends SUSPENDING on each connection, and refuses each HELLO. Commands go on"""
    conns = t.pair()
    t.hook("suspend", wait=False)
    for conn in conns:
        conn.gets(SUSPENDING)
    conns[0].write()
    for fields in {"role": READER}, {"hello_flags": TAKEOVER}, {"like": conns[0]}:
        t.hello(**fields).refused(ESUSPENDED)


@rule("T46")
def suspend_without_flush(t):
    """the instance is new if the flush of a suspend has failed"""
    conn = t.open()
    if not conn.welcome.device & CACHE:
        raise Skip("the export has no cache")
    conn.write()
    conn.leave()
    t.hook("fail")
    t.hook("suspend", wait=False).wait()
    t.hook("release")
    t.hook("resume")
    expect(t.returned().welcome.instance != conn.welcome.instance, "the instance is the same")


# ---- errors and versions

@rule("T47")
def violations(t):
    """an invalid command gets no reply, and closes the connection"""
    def check(case):
        conn = t.open(hello_flags=TAKEOVER)
        conn.send(case(conn) if callable(case) else conn.message(**case))
        conn.is_closed()

    w = t.open(role=READER).welcome
    read = {"op": READ, "length": BLOCK}
    cases = [{**read, **wrong} for wrong in (
        {"magic": 0}, {"version": 2}, {"reserved": 1}, {"epoch": 0}, {"status": 1}, {"payload_crc": 1}, {"tag": w.depth},
        {"flags": REPLY}, {"flags": FUA}, {"flags": ORDERED}, {"flags": COMPARE}, {"flags": 1024}, {"length": 0}, {"length": BLOCK - 1}, {"length": w.max_request + BLOCK},
        {"sector": w.size}, {"sector": w.size - SECTORS, "length": 2 * BLOCK}, {"sector": (1 << 64) - SECTORS})]
    cases += [{"op": op} for op in (0, HELLO, WELCOME, REJECT, SUSPENDING, STARTTLS, AUTH, CHALLENGE, 16, DISCARD, WRITE_ZEROES)]
    cases += [{"op": FLUSH, "sector": SECTORS}, {"op": FLUSH, "flags": BARRIER}, {"op": PING, "flags": ORDERED},
              {"op": PING, "tag": 1}, {"op": PING, "flags": RELEASE},
              {"op": DISCARD, "length": w.max_discard + SECTORS}, {"op": WRITE_ZEROES, "length": w.max_write_zeroes + SECTORS}]
    if w.block_size > 512:
        cases.append({**read, "sector": 1})
    each({"header_crc": lambda conn: (data := conn.message(PING))[:-1] + bytes([data[-1] ^ 1]),
          **{str(case): case for case in cases}}, check)


@rule("T47")
def too_much(t):
    """a tag that is in use, or more data than the window allows, closes the connection"""
    conn = t.open()
    t.stuck(conn)
    conn.submit(FLUSH, tag=1)
    conn.is_closed()
    t.reset()
    conn = t.open(window=BLOCK)
    if conn.welcome.window == BLOCK:
        t.stuck(conn)
        conn.submit(READ, length=BLOCK)
        conn.is_closed()


@rule("T48")
def version(t):
    """a HELLO without a common version gets EVERSION"""
    t.hello(version_min=200, version_max=255).refused(EVERSION)
