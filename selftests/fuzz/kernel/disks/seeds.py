#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""Writes the first inputs of the subject "disks", and prints functions of the module that they must reach.

usage: seeds.py FOLDER
"""
import re
import sys
from pathlib import Path

here = Path(__file__).parent
VERBS = re.findall(r"\w+", re.search(r"enum verb {(.*?)}", (here / "disks.h").read_text(), re.S)[1])
NAMES = dict(set=0, flip=1, add=2, bit=4, ones=5, recover=3, dry=7, no_journal=11)
for table in re.findall(r"_fields\[\] = {(.*?)}", (here / "forge.c").read_text(), re.S):
    NAMES |= {("node." if kind == "N" else "") + name: n for n, (kind, name) in enumerate(re.findall(r"([SN])\((.*?)\)", table))}

# A step is: its verb, its disks, and a struct args.
SETTLE = "use, wait - 0 0 0 24"
STORIES = [(6, "attach 012, wait - 0 0 0 250, use"), (4, f"assemble 013 no_journal, {SETTLE}"), (4, f"assemble 02 recover, {SETTLE}")]
for volume, (disks, left) in enumerate([("012", "3"), ("012", "2"), ("0123", "23"), ("012", "01"), ("0123", "12"), ("012", "01")]):
    STORIES += [(volume, f"assemble {disks}, use, command, wait - 0 0 0 24, stop"),
                (volume, f"assemble {left} dry, assemble {left} recover, {SETTLE}")]
RETURNING = [(0, "bitmap 1 0 1 ones"), (3, "bitmap 1 0 1 ones"), (0, "super 1 gen.index 0 bit 20"), (1, "super 1 forks[0].timeline 0 bit 33"),
             (3, "shape 1 capacity 255 bit 20"), (0, "super 1 index 0 set 2")]
STORIES += [(volume, f"assemble 012, suspend - 0 1, use, {forgery}, resume - 0 1, {SETTLE}") for volume, forgery in RETURNING]
STORIES += [(1, f"shape 012 block_size 255 bit 12, lost 012 2 170 bit 63, lost 012 6 170 bit 62, assemble 012, command, {SETTLE}"),
            (1, f"lost 012 212 170 flip 0, assemble 012, {SETTLE}")]

# Each of these has once crashed the kernel, or kept it busy for ever.
FOUND = {
    "two-winners": (0, "fault 0, assemble 03 dry"),
    "abandoned-winner": (1, "node 0 node.flags 0 flip 6, super 0 gen.index 0 add, super 0 map.crc 0 add, assemble 012 recover"),
    "row-beyond-end": (3, "journal 012 192 240 bit 36, assemble 012, wait - 0 0 0 255, use"),
    "write-spins": (3, "members 0123 249 185 9 152, shape 03 7 18 79 94, shape 0123 136 39 49 12, map 0123 169 87 246 31, "
                    f"members 03 249 175 1 10, stripes 0123 255 121 189 44, lost 0123 161 97 54 164, map 12 216 106 238 235, assemble 01 recover, {SETTLE}"),
    "huge-map": (1, "members 0, shape 0 data_offset 0 bit 21, shape 0 capacity 0 bit 35, assemble 0 recover"),
}


def step(verb, disks="", *args):
    mask = sum(1 << int(disk) for disk in disks.strip("-"))
    return bytes([VERBS.index(verb.upper()), mask, 4, 0, *(int(NAMES.get(arg, arg)) for arg in args)]).ljust(8, b"\0")


for name, (volume, text) in [*enumerate(STORIES), *FOUND.items()]:
    steps = [step(*words.split()) for words in text.split(",")]
    Path(sys.argv[1], str(name)).write_bytes(bytes([volume, 0, 4, 0, 0, 0, 0, 0]) + b"".join(steps))
print("dstb_core_forecast_rescue", "dstb_core_rescue", "dstb_shards_rescue", "dstb_transaction_unpack", "dstb_stripes_merge",
      "dstb_erase_parity", "dstb_bitmap_merge", "dstb_elect_standby", sep="\n")
