#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""Writes the first inputs of a subject. They are mostly valid, so that the fuzzer begins behind the first checks.

usage: seeds.py SUBJECT FOLDER    for netlink, it also prints the number and the name of each command of dst.yaml
"""
import hmac
import random
import socket
import struct
import sys
from pathlib import Path

import yaml

root = Path(__file__).resolve().parents[3]
sys.path.append(str(root / "selftests/protocol"))
from codec import *

CONNECT, MESSAGE, BYTES, SLEEP, CLOSE = range(5)
STRANGER, DEAF, KEYED, FILL = 4, 8, 32, 0x7777
PROOFS = [struct.pack("<H", FILL)] * 9 + [b""]
UNKNOWN_ID = int.from_bytes(hmac.digest((2).to_bytes(32), b"id", "sha256")[:4], "little") | 1
MARKS = [None, None, MARK_OFF, MARK_UNAVAILABLE, MARK_MPTCP] + [MARK_ENCRYPT] * 7
VOLUME = bytes(range(0xC0, 0xD0))
rng = random.Random(1)
pick = lambda *choices: rng.choice(choices)


def step(verb, options=0, data=b""):
    return struct.pack("<BBH", verb, options, len(data)) + data


def message(link, op, payload=b"", **fields):
    """The fuzzer takes a header_crc of 0 for the right one."""
    return step(MESSAGE, link, encode(op, **{"length": len(payload), "epoch": FILL, **fields})[:HEADER.size] + bytes(4) + payload)


def nonce(mark):
    return bytes(24) + MARK + bytes([mark]) if mark else b""


def auth(link, export):
    """Any peer can see the id of a secret."""
    if export not in (b"keyed", b"locked") and pick(0, 1, 1, 1):
        return b""
    key, secret_id = pick((b"k", FILL), (b"unknown", UNKNOWN_ID)) if export == b"locked" else (b"k", FILL)
    mark = pick(*MARKS)
    return message(link, AUTH, AUTH_BODY.pack(nonce=nonce(mark), key=key, export=export, target_port=FILL, secret_id=secret_id), epoch=0) + (
        message(link | pick(*[0] * 9, STRANGER), ENCRYPT, pick(*PROOFS).ljust(48, b"\0"), epoch=0) if mark == MARK_ENCRYPT else b"")


def challenge(link, mark):
    noise = pick(*PROOFS).ljust(48, b"\0") if mark == MARK_ENCRYPT else b""
    return message(link | pick(*[0] * 9, STRANGER), CHALLENGE, CHALLENGE_BODY.pack(nonce=nonce(mark), proof=pick(*PROOFS)) + noise, epoch=0)


def hello(link, **fields):
    fields = dict(version_min=1, version_max=1, nr_conns=2, depth=16, chain_len=1, max_request=1 << 17, window=1 << 20, volume=b"v",
                  failover_ms=5500, release=0x10000, chain=fields["client"], proof=pick(*PROOFS)) | fields
    return step(CONNECT, link | pick(0, 0, 0, 0, STRANGER)) + auth(link, fields["export"]) + message(link, HELLO, HELLO_BODY.pack(**fields), epoch=0)


def command(link, features):
    if features & HAS_RECENT and pick(0, 0, 1):
        fields = pick({"op": FORGET}, {"op": READ, "flags": RECENT, "sector": pick(0, 248), "length": pick(512, 4096, 1 << 17)})
        return message(link, tag=rng.randrange(16), **fields)
    op = pick(READ, READ, WRITE, WRITE, WRITE, FLUSH, DISCARD, WRITE_ZEROES, PING)
    fields = {"tag": rng.randrange(16), "flags": pick(0, 0, ORDERED, ORDERED | BARRIER) if op not in (READ, PING) else 0}
    if op in (READ, WRITE):
        fields |= {"sector": pick(0, 64, 4096), "length": pick(512, 4096, 4096, 1 << 17)}
    elif op in (DISCARD, WRITE_ZEROES):
        fields |= {"sector": pick(0, 64, 4096), "length": pick(1, 8, 2048)}
    elif op == PING:
        fields = {"flags": pick(0, READY), "sector": pick(0, 1, 0x8000)}
    if op == WRITE:
        fields |= {"flags": fields["flags"] | pick(0, FUA), "payload_crc": FILL if features & HAS_DATA_DIGEST else 0}
    return message(link | pick(0, DEAF), op, **fields)


def target():
    data, export = b"", pick(b"e", b"e", b"shared", b"ro", b"guarded", b"closed", b"slow", b"slow", b"d", b"keyed", b"locked")
    for link in (0, 2)[:pick(1, 2)]:
        role, flags = pick(*[(WRITER, flag) for flag in (0, 0, 0, TAKEOVER, PROBE, IF_OLDER, IF_SILENT, IF_LAST)], (READER, 0),
                           (READER, STANDBY), (SHARED, 0), (FORWARD if export == b"d" else READER, 0))
        who = dict(export=export, role=role, client=pick(VOLUME, VOLUME, b"other"), instance=pick(1, 2), term=pick(0, 1, 9), features=pick(0, 1, 2))
        data += hello(link, hello_flags=flags, **who)
        links = [link]
        if pick(0, 0, 1):
            data += hello(link + 1, conn=1, session=FILL, **who)
            links.append(link + 1)
        data += b"".join(command(pick(*links), who["features"]) for _ in range(rng.randrange(7)))
        data += pick(b"", b"", step(SLEEP, link, b"\x96"), step(CLOSE, link), message(link, BYE, flags=pick(0, RELEASE, HAND_OVER)))
    return data + pick(*[b""] * 9, step(CONNECT, 3) + message(3, STARTTLS, tag=pick(PSK, X509), epoch=0))


def initiator():
    digest, keyed, conns = pick(0, 1), pick(0, KEYED), pick(1, 1, 1, 1, 2)
    welcome = WELCOME_BODY.pack(version=1, nr_conns=conns, depth=pick(1, 16), device=pick(0, CACHE, CACHE | 16, READ_ONLY), features=digest,
                                max_request=pick(1 << 16, 1 << 17), window=1 << 20, block_size=pick(512, 4096), session=7, epoch=9, size=1 << 14,
                                physical_block_size=4096, discard_granularity=4096, max_discard=pick(0, 2048), max_write_zeroes=pick(0, 2048),
                                instance=5, release=0x10000)
    mark = pick(*MARKS)
    proof = lambda link: challenge(link, mark) if keyed else b""
    greet = lambda link: step(CONNECT, link | digest * STRANGER | keyed) + proof(link) + message(link, WELCOME, welcome, epoch=0)
    data = b"".join(map(greet, range(conns)))
    for _ in range(rng.randrange(40)):
        link = pick(0, 0, 0, conns - 1)
        reply = message(link, 0, flags=REPLY, tag=FILL, length=FILL, payload_crc=digest * FILL, status=pick(*[OK] * 30, *range(10)))
        data += pick(*[reply] * 20, step(SLEEP, link, pick(b"\x02", b"\x20")), step(CLOSE) + greet(0), message(link, SUSPENDING),
                     message(link, BYE, status=pick(0, EGONE, EFENCED, ESUSPENDED)),
                     step(CONNECT) + message(0, REJECT, b"no", status=rng.randrange(32, 48), epoch=0))
    return data


SPEC = yaml.safe_load((root / "docs/dev/netlink/dst.yaml").read_text())
SETS = {each["name"]: {attr["name"]: {"number": number, **attr} for number, attr in enumerate(each["attributes"], 1)}
        for each in SPEC["attribute-sets"]}
COMMANDS = [(number, mode, each) for number, each in enumerate(SPEC["operations"]["list"], 1) for mode in ("do", "dump") if mode in each]
NUMBERS = {command["name"].removeprefix("volume-"): number for number, _, command in COMMANDS} | {"write": 0}
PATIENT, WAIT = 0x0E, 0xF0
# What the script "fixture" has, and a little that it lacks.
VALUES = {
    "volume.name": "v v v p w w s u u new", "export.name": "e g new", "volume": "v p w", "new-name": "new v", "policy": "mirror mirror spread",
    "param.name": "copies data parity min_copies", "param.value": [1, 2, 3], "export": "e g", "index": [0, 1, 2, 3], "transport": [0],
    "path": "/dev/sim8 /dev/sim10 /dev/sim8 /dev/sim10 /dev/sim7 /dev/sim9 /dev/dst0", "size": [2 << 20, 4 << 20, 1 << 30, 1 << 62],
    "sockaddr": [struct.pack("<H", socket.AF_INET) + struct.pack(">HI8x", port, 0x7F000001) for port in (7700, 7700, 7702)],
    "prefix": [bytes(10) + b"\xff\xff\x7f\0\0\1"], "prefix-len": [128], "right": [1, 2], "key.name": "k new", "secrets": [bytes(n) for n in (32, 64, 256)],
    "ticket": [0, 1, 2], "naming": [0, 1, 2], "writer": "here there",
    "block-size": [512, 4096], "sector": [0, 8, 4095], "nr-sectors": [8], "absent": [bytes([n]).ljust(32, b"\0") for n in (1, 2)],
}
# Most requests have these attributes, if their command takes them.
NEEDED = ("policy", "node", "path", "listen", "allow", "sector", "secrets", "ticket", "naming")
# A nest has the attributes of one of these lines, and perhaps others.
NESTS = {"node": ["index", "index", "path", "path", "index path", "addr export", "export"], "addr": ["transport sockaddr", "transport sockaddr key"], "param": ["name value"],
         "rule": ["right prefix prefix-len", "right prefix prefix-len", "right name"], "trial-node": ["size weight"]}


def value(group, attr):
    kind, checks = attr["type"], attr.get("checks", {})
    choices = VALUES.get(f"{group}.{attr['name']}", VALUES.get(attr["name"]))
    if kind == "nest":
        inner = attr["nested-attributes"]
        return attributes(inner, pick(*NESTS[inner]).split(), list(SETS[inner]), 0.3)
    if kind == "string":
        return pick(*(choices or "k key:k").split()).encode() + b"\0"
    if kind == "binary":
        return pick(*choices) if choices else rng.randbytes(checks.get("exact-len", 8))
    if kind == "flag":
        return b""
    size = int(kind[1:]) // 8
    low, high = checks.get("min", 0), checks.get("max", (1 << 8 * size) - 1)
    return pick(*choices or [max(low, min(high, n)) for n in (0, 1, 1, 2, 100, 10000, 10000, high)]).to_bytes(size, "little")


def attribute(attr, body):
    return struct.pack("<HH", 4 + len(body), attr["number"] | (attr["type"] == "nest") << 15) + body + bytes(-len(body) % 4)


def attributes(group, names, others, more):
    data = b""
    while others and rng.random() < more:
        names = [*names, pick(*others)]
    for attr in (SETS[group][name] for name in names):
        data += attribute(attr, value(group, attr))
    return data


def request(number, mode, command):
    known = command[mode].get("request", {}).get("attributes", [])
    names = known[:1] + [name for name in NEEDED if name in known[1:] and pick(0, 1, 1, 1)]
    return step(number, mode == "dump", attributes(command["attribute-set"], names, known[1:], 0.5))


# Some commands succeed only after several others. A number is a node: by its index, or from 13 on by its disk.
STORIES = [
    "create mirror 13 14 15, node-suspend 1, node-resume 1, node-suspend 2, node-remove 2",
    "create mirror 13 14, write, node-suspend 1, node-replace 1:15",
    "create mirror 13, write, node-add 14 overwrite",
    "create mirror 13 14, stop, assemble force-quorum 14, write, stop, assemble force-quorum 13, write, node-replace 1:14 same-disk, node-resolve 1",
    "create mirror 13 14 15, write, node-suspend 2, write, stop, assemble force-quorum accept-data-loss dry-run 15",
    "create mirror 13 14, quiesce, resume, scrub, rebalance, upgrade, node-set zoned",
    "create spread 13 14 15, write, stop, assemble force-quorum accept-data-loss 13, clear",
]
# This machine becomes the writer of the guest's disk, and another one follows it.
GUEST_STORY = "ticket ticket=1, writer ticket=1 naming=0, write, writer ticket=2 naming=1, writer ticket=1 naming=2, write, ticket"


def word_attribute(word):
    volume, node = SETS["volume"], SETS["node"]
    if word in volume:
        return attribute(volume[word], b"")
    if "=" in word:
        name, number = word.split("=")
        return attribute(volume[name], int(number).to_bytes(int(volume[name]["type"][1:]) // 8, "little"))
    if word == "zoned":
        return attribute(volume["node"], attribute(node["index"], bytes(4)) + attribute(node["zone"], struct.pack("<I", 1)))
    if word.startswith("export:"):
        return attribute(volume["node"], attribute(node["export"], word.removeprefix("export:").encode() + b"\0"))
    if word.isalpha():
        return attribute(volume["policy"], word.encode() + b"\0") + attribute(volume["overwrite"], b"")
    return attribute(volume["node"], b"".join(attribute(node["path"], b"/dev/sim%d\0" % n) if n >= 13 else
                                              attribute(node["index"], struct.pack("<I", n)) for n in map(int, word.split(":"))))


def story(text, name=b"story"):
    return b"".join(step(NUMBERS[verb], WAIT, attribute(SETS["volume"]["name"], name + b"\0") + b"".join(map(word_attribute, words)))
                    for verb, *words in map(str.split, text.split(",")))


def opening():
    """What needs the fixture as it was made, and the largest trial. That is too slow for the corpus."""
    trial, node = SETS["trial"], SETS["trial-node"]
    disk = attribute(trial["node"], attribute(node["size"], struct.pack("<Q", 1 << 62)))
    return (story("quiesce, resume, demote force, promote", b"v") + story("attach export:g", b"s") +
            story(GUEST_STORY, b"u") + story("export-suspend, export-resume", b"e") +
            step(NUMBERS["policy-try"], PATIENT, attribute(trial["policy"], b"mirror\0") + 2 * disk))


def netlink():
    return b"".join(request(*pick(*COMMANDS)) for _ in range(pick(1, 2, 4))) + pick(b"", b"", b"", step(0))


subject, folder = sys.argv[1:]
for seed in range(800 if subject == "netlink" else 400):
    Path(folder, str(seed)).write_bytes(globals()[subject]())
if subject == "netlink":
    for number, text in enumerate(STORIES):
        Path(folder, f"story{number}").write_bytes(story(f"stop force, {text}"))
    Path(folder, "guest").write_bytes(story(GUEST_STORY, b"u"))
    Path(f"{folder}.opening").write_bytes(opening())
    print(*sorted({f"{number} {command['name']}" for number, _, command in COMMANDS}), sep="\n")
