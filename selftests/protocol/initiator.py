# SPDX-License-Identifier: GPL-2.0
"""An initiator that sends what a test tells it to, and checks the form of each message that it receives."""
import os
import shlex
import socket
import subprocess
import time
from urllib.parse import parse_qs, urlsplit

from codec import *

PATIENCE = 20   # seconds for a message that must come
AT_ONCE = 3     # seconds for what happens "at once". All timeouts of a target are longer
QUIET = 1       # seconds without a message that must not come
BLOCK = 4096
UNDO = {"hold": "release", "fail": "release", "clear": "encrypt", "suspend": "resume"}


class Skip(Exception):
    """The test needs something that the command line does not give."""


class TurnedAway(Broken):
    """The target has sent REJECT, or closed the connection, instead of the answer that a test wants."""


def random_id():
    return int.from_bytes(os.urandom(8), "little") | 1


def end_of(name, address):
    """Returns the two fields of AUTH for one end of a connection with IP."""
    host = address[0] if ":" in address[0] else "::ffff:" + address[0]
    return {name: socket.inet_pton(socket.AF_INET6, host), f"{name}_port": address[1]}


class Connection:
    def __init__(self, sock):
        self.sock, self.input, self.hello, self.welcome = sock, b"", None, None
        self.tls, self.key, self.auth, self.challenge, self.proof = False, None, None, None, b""
        self.noise, self.sending, self.receiving, self.records = None, None, None, b""

    def ends(self):
        if self.sock.family not in (socket.AF_INET, socket.AF_INET6):
            return {}
        return {**end_of("initiator", self.sock.getsockname()), **end_of("target", self.sock.getpeername())}

    def send(self, data):
        self.send_raw(self.sending.seal_all(data) if self.sending else data)

    def send_raw(self, data, pause_at=0):
        """If the target has closed the connection, the next receive() tells."""
        self.sock.settimeout(PATIENCE)
        try:
            if pause_at:
                self.sock.sendall(data[:pause_at])
                time.sleep(0.01)
            self.sock.sendall(data[pause_at:])
        except ConnectionError:
            pass

    def _has(self, size, seconds):
        self.sock.settimeout(seconds)
        while len(self.input) < size:
            try:
                data = self.sock.recv(1 << 16)
            except TimeoutError:
                raise
            except OSError:
                return False
            if not data:
                expect(self.receiving is None or self.records[:1] in (b"", bytes([APPLICATION_DATA])), "the last bytes are no record")
                return False
            self.input += self._decrypt(data) if self.receiving else data
        return True

    def _decrypt(self, data):
        self.records, text = self.records + data, b""
        while len(self.records) >= (size := record_size(self.records)):
            text += self.receiving.open(self.records[:size])
            self.records = self.records[size:]
        return text

    def receive(self, seconds=PATIENCE):
        """Returns a message, or None if the target has closed the connection. Raises TimeoutError."""
        if not self._has(HEADER_BYTES, seconds):
            return None
        msg = decode(self.input[:HEADER_BYTES])
        self._check(msg)
        end = HEADER_BYTES + payload_bytes(msg)
        if not self._has(end, seconds):
            return None
        msg.bytes, msg.payload, self.input = self.input[:end], self.input[HEADER_BYTES:end], self.input[end:]
        has_crc = self.welcome and self.welcome.features & HAS_DATA_DIGEST
        expect(msg.payload_crc == (crc32c(msg.payload) if has_crc else 0), f"wrong payload_crc: {msg.payload_crc:#x}")
        return msg

    def _check(self, msg):
        """Checks a header against the table of fields."""
        if self.welcome:
            used = {READ: "tag status length", PING: "sector tag", BYE: "status", SUSPENDING: "",
                    **dict.fromkeys((WRITE, FLUSH, DISCARD, WRITE_ZEROES, FORGET), "tag status")}
        else:
            used = {CHALLENGE: "length", WELCOME: "length", REJECT: "status length", STARTTLS: ""}
        expect(msg.op in used, f"opcode out of turn: {msg}")
        is_reply = msg.op not in (CHALLENGE, WELCOME, REJECT, BYE, SUSPENDING)
        expect(msg.flags == (REPLY if is_reply else 0), f"wrong flags: {msg}")
        expect(msg.epoch == (self.welcome.epoch if self.welcome else 0), f"wrong epoch: {msg}")
        for name in ("tag", "status", "sector", "length"):
            expect(name in used[msg.op] or not getattr(msg, name), f"{name} is not 0: {msg}")
        expect(not is_reply or msg.status < 32, f"status of a reply: {msg}")
        expect(not is_reply or not msg.status or not msg.length, f"payload after an error: {msg}")
        expect(msg.op != WELCOME or msg.length == WELCOME_BODY.size, f"length of WELCOME: {msg}")
        expect(msg.op != CHALLENGE or msg.length in (CHALLENGE_BODY.size, CHALLENGE_BODY.size + 48), f"length of CHALLENGE: {msg}")
        expect(msg.op != REJECT or (msg.status and msg.length <= 200), f"invalid REJECT: {msg}")

    def gets(self, op, status=OK, seconds=PATIENCE):
        msg = self.receive(seconds)
        if not msg:
            raise TurnedAway(f"wanted opcode {op} with status {status}, but the target closed the connection")
        if (msg.op, msg.status) != (op, status):
            kind, text = (TurnedAway, msg.payload) if msg.op == REJECT else (Broken, b"")
            raise kind(f"wanted opcode {op} with status {status}, got {msg.op} with {msg.status}: {text}")
        return msg

    def is_quiet(self):
        try:
            msg = self.receive(QUIET)
        except TimeoutError:
            return self
        raise Broken(f"the target must wait, but it has sent opcode {msg.op}" if msg else "the target closed the connection")

    def is_closed(self, after=(), seconds=AT_ONCE):
        """The target must close the connection. It may only send the opcodes in `after` before."""
        try:
            while msg := self.receive(seconds):
                expect(msg.op in after, f"the target must close the connection, but it has sent opcode {msg.op}")
        except TimeoutError:
            raise Broken("the target keeps the connection open") from None
        self.sock.close()

    def challenged(self, answer=True):
        """Verifies the proof of the target, and computes that for HELLO. With `answer`, sends ENCRYPT if that is due."""
        payload = self.gets(CHALLENGE).payload
        proven, noise = payload[:CHALLENGE_BODY.size], payload[CHALLENGE_BODY.size:]
        self.challenge = SimpleNamespace(**vars(CHALLENGE_BODY.unpack(proven)), noise=noise)
        expect(self.challenge.proof == self.key.hmac(b"T", self.auth, self.challenge.nonce), "the proof of the target is wrong")
        self.proof = self.key.hmac(b"I", self.auth, self.challenge.nonce)
        expect(bool(noise) == (mark_of(self.challenge.nonce) == MARK_ENCRYPT), "the length of CHALLENGE does not fit its mark")
        if noise:
            from cipher import Noise  # This takes long under emulation, and most runs don't need it.
            self.noise = Noise(self.key.hmac(b"noise"), self.auth + proven)
            self.noise.read(noise)
        return self.encrypted() if answer else self

    def begin_records(self):
        """Returns the payload for ENCRYPT."""
        from cipher import Records
        message = self.noise.write()
        self.receiving, self.sending = map(Records, self.noise.split())
        return message

    def encrypted(self):
        if self.noise:
            self.send_raw(encode(ENCRYPT, self.begin_records()))
        return self

    def welcomed(self):
        self.welcome = WELCOME_BODY.unpack(self.gets(WELCOME).payload)
        return self

    def refused(self, status):
        self.gets(REJECT, status)
        self.sock.close()

    def message(self, op, payload=b"", **fields):
        crc = crc32c(payload) if self.welcome.features & HAS_DATA_DIGEST else 0
        return encode(op, payload, **{"epoch": self.welcome.epoch, "payload_crc": crc, **fields})

    def submit(self, op, payload=b"", **fields):
        self.send(self.message(op, payload, **fields))

    def call(self, op, payload=b"", **fields):
        self.submit(op, payload, **fields)
        msg = self.gets(op)
        expect(op == PING or msg.tag == fields.get("tag", 0), f"wrong tag in a reply: {msg.tag}")
        return msg

    def read(self, sector=0, length=BLOCK):
        return self.call(READ, sector=sector, length=length).payload

    def write(self, sector=0, length=BLOCK, **fields):
        """Writes random data, and returns it."""
        data = os.urandom(length)
        self.call(WRITE, data, sector=sector, **fields)
        return data

    def silence(self):
        return self.call(PING).sector & 0xFFFFFFFF

    def leave(self, flags=0):
        self.submit(BYE, flags=flags)
        self.is_closed(after=(BYE,))


class Target:
    """The export under test. `options` has the command line of conform."""

    def __init__(self, options):
        self.options, self.connections, self.undo, self.hooks = options, [], [], []
        self.key = options.key and Key(options.key)

    def needs(self, *names):
        for name in names:
            if not getattr(self.options, name):
                raise Skip(f"needs --{name.replace('_', '-')}")

    def hook(self, action, wait=True):
        self.needs("hook")
        if action in UNDO:
            self.undo.append(UNDO[action])
        elif action in self.undo:
            self.undo.remove(action)
        process = subprocess.Popen([*shlex.split(self.options.hook), action], stdin=subprocess.DEVNULL, stdout=2)
        if wait:
            expect(not process.wait(), f"the hook has failed: {action}")
        else:
            self.hooks.append(process)
        return process

    def undo_hooks(self):
        while self.hooks:
            self.hooks.pop().wait()
        while self.undo:
            self.hook(self.undo[0])

    def connect(self, source=None, port=0, address=None):
        address = address or self.options.address
        url = urlsplit(address if "://" in address else "dst://" + address)
        if url.scheme == "dst+unix":
            sock = socket.socket(socket.AF_UNIX)
            sock.connect(parse_qs(url.query)["socket"][0])
        elif url.scheme == "dst+vsock":
            sock = socket.socket(socket.AF_VSOCK)
            sock.connect((int(url.hostname), url.port or 7700))
        else:
            sock = socket.create_connection((url.hostname, url.port or 7700), PATIENCE, source and (source, port))
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.connections.append(Connection(sock))
        return self.connections[-1]

    def start_tls(self, method, psk=None, anonymous=False, **where):
        """Returns a connection after its handshake. Raises OSError if that fails."""
        import ssl  # This takes long under emulation, and most runs don't need it.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.minimum_version, context.check_hostname = ssl.TLSVersion.TLSv1_3, False
        if method == PSK:
            context.set_psk_client_callback(lambda hint: (f"dst:{self.key.name}:{self.key.id:08x}:", psk or self.key.psk))
        else:
            # With an authority to verify the target, OpenSSL would add that to our own certificate.
            context.verify_mode = ssl.CERT_NONE
            if not anonymous:
                context.load_cert_chain(self.options.certificate, self.options.private_key)
        conn = self.connect(**where)
        conn.send(encode(STARTTLS, tag=method))
        conn.gets(STARTTLS)
        conn.sock, conn.tls = context.wrap_socket(conn.sock), True
        return conn

    def stream(self, **where):
        """Returns a connection on which AUTH is due."""
        return self.start_tls(PSK, **where) if self.options.tls else self.connect(**where)

    def auth(self, on=None, using=None, header={}, more=b"", **fields):
        """Sends an AUTH for the Key `using`. The field "mark" is that of its nonce, or None."""
        self.needs("key")
        nonce = new_nonce(fields.pop("mark", MARK_ENCRYPT if self.options.encrypt else None))
        conn = on or self.stream()
        conn.key = key = using or self.key
        conn.auth = AUTH_BODY.pack(**{"nonce": nonce, "key": key.name.encode(), "export": self.options.export.encode(),
                                      "secret_id": key.id, "tls": conn.tls, **conn.ends(), **fields})
        conn.send(encode(AUTH, conn.auth + more, **header))
        return conn

    def dial(self, source=None):
        """Returns a connection on which HELLO is due."""
        if self.key:
            conn = self.auth(self.stream(source=source)).challenged()
            expect(conn.sending or conn.tls or not self.options.encrypt, "the target does not encrypt")
            return conn
        return self.start_tls(X509, source=source) if self.options.certificate else self.connect(source)

    def identity(self, **fields):
        """Returns the fields of the HELLO of a new initiator."""
        client = fields.get("client", os.urandom(16))
        return {"version_min": 1, "version_max": 1, "nr_conns": 1, "depth": 8, "max_request": 1 << 16, "window": 1 << 16,
                "instance": random_id(), "client": client, "chain": client, "chain_len": 1, "volume": b"conform",
                "export": self.options.export.encode(), **fields}

    def hello(self, like=None, on=None, **fields):
        """Sends a HELLO. It differs only in `fields` from that of the connection `like`."""
        conn = on or self.dial()
        conn.hello = {**like.hello, **fields} if like else self.identity(**fields)
        conn.send(encode(HELLO, HELLO_BODY.pack(**{"proof": conn.proof, **conn.hello})))
        return conn

    def open(self, like=None, **fields):
        return self.hello(like, **fields).welcomed()

    def join(self, first, **fields):
        return self.hello(first, **{"conn": 1, "session": first.welcome.session, "hello_flags": 0, **fields})

    def pair(self, **fields):
        """Returns the connections of a new session: two, if the target grants them."""
        first = self.open(nr_conns=2, **fields)
        return [first, self.join(first).welcomed()] if first.welcome.nr_conns > 1 else [first]

    def stuck(self, conn):
        """Leaves a write of this session at the disk, until the hook "release". Returns its data."""
        data = os.urandom(BLOCK)
        self.hook("hold")
        conn.submit(WRITE, data, flags=FUA, tag=1)
        conn.is_quiet()
        return data

    def attempt(self, seconds=PATIENCE, dial=None, **fields):
        """Tries for that long to open a session with a target that may be away. Returns its connection, or None."""
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            try:
                conn = self.hello(on=dial and dial(), **fields)
                msg = conn.receive(left)
                if msg and msg.op == WELCOME:
                    conn.welcome = WELCOME_BODY.unpack(msg.payload)
                    return conn
                conn.sock.close()
            except (OSError, TurnedAway):
                pass
            time.sleep(0.5)
        return None

    def returned(self, **fields):
        conn = self.attempt(**fields)
        expect(conn, "the target gives no session")
        return conn

    def reset(self):
        """Undoes what a test has done, and waits until the export has no writer."""
        for conn in self.connections:
            conn.sock.close()
        self.connections = []
        self.undo_hooks()
        self.returned(hello_flags=TAKEOVER).leave()
