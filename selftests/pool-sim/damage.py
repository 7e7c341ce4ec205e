# SPDX-License-Identifier: GPL-2.0
"""The last round of a story with checksums: a copy changes silently, and then a command uses it."""
import fcntl
import mmap
import os
import struct
import time
from random import Random

import commands
import oracle
from admin import Operator
from machines import Machine
from model import BLOCK, Access, Volume, device_in, snapshots
from system import MIB, demand, say, write_file

STORED = 30             # seconds after which the sums of a write are durable, and no bit is set
BLKDISCARD = 0x1277
TABLE = 520 * 512       # of a small volume, with a page for each slot: docs/dev/checksums.md


def overwrite(fd: int, offset: int, data: bytes) -> None:
    block = mmap.mmap(-1, BLOCK)
    block.write(data)
    os.pwrite(fd, block, offset)


def spoil(dice: Random, volume: Volume, machine: Machine, text: str, kinds: list[str]) -> None:
    """Damages the block that has this text, and maybe its sum."""
    device, start = machine.device_of(volume.copy_on(machine)["lv"]), volume.status["data_offset"]
    blocks = Access(device, start // MIB).blocks
    demand(text in blocks, f"the copy of {volume} on {machine} lacks {text}")
    slot, kind = blocks.index(text), dice.choice(kinds)
    with open(os.open(device, os.O_WRONLY | os.O_DIRECT | os.O_DSYNC), "wb", 0) as file:
        if kind == "a hole":
            fcntl.ioctl(file, BLKDISCARD, struct.pack("2Q", start + slot * MIB, MIB))
        elif kind == "a changed byte":
            overwrite(file.fileno(), start + slot * MIB, text.capitalize().encode())
        else:
            overwrite(file.fileno(), start + slot * MIB, b"another write")
        if kind.endswith("table"):
            overwrite(file.fileno(), TABLE + slot * BLOCK, dice.randbytes(BLOCK))
    say(f"the copy of {volume} on {machine} has {kind} in place of {text}")
    volume.damaged.add(machine)
    if dice.random() < 0.5:
        write_file("/proc/sys/vm/drop_caches", "2")


def lose_only_copy(volume: Volume, mib: int) -> None:
    """The read must fail, and the status must name the block. A write ends the loss."""
    device = device_in(volume.status)
    access = Access(device, mib)
    demand(access.error and not access.blocks, f"{volume} returns {access.blocks[:1]}")
    time.sleep(5)
    volume.find_primary()
    demand((volume.status["lost_offset"], volume.status["lost"]) == (mib * MIB, BLOCK),
           f"the status of {volume} does not name the damaged block")
    demand(not Access(device, mib, *volume.data[mib]).error, f"{volume} takes no write there")


def use_damaged_copy(operator: Operator, volume: Volume) -> None:
    """Each of these commands keeps a right copy. A snapshot has the damage, and a right copy."""
    plans = [commands.grow, commands.demote, commands.add_node, commands.take_snapshot]
    before = list(snapshots)
    command = operator.plan(volume, operator.dice.sample(plans, len(plans)))
    if command:
        operator.give(command)
    if snapshots != before:
        volume.write(operator.dice)
        del snapshots[:len(before)]     # so that the plan takes the new one
        command = operator.plan(volume, [commands.roll_back])
        snapshots[:0] = before
        if command:
            operator.give(command)


def play(operator: Operator, volume: Volume) -> None:
    dice = operator.dice
    text = volume.write(dice)
    demand(text, f"{volume} is healthy, but takes no write")
    time.sleep(STORED)
    kinds = ["a hole", "a changed byte", "a misdirected write"]
    if len(volume.holders("data")) > 1:
        kinds.append("a misdirected write, and a damaged table")
    spoil(dice, volume, dice.choice(volume.holders("data", "async")), text, kinds)
    if len(volume.holders("data", "async")) == 1:
        lose_only_copy(volume, volume.data.index({text}))
    else:
        if len(volume.holders("data")) > 1:
            use_damaged_copy(operator, volume)
            time.sleep(STORED)
        demand(volume.find_primary(), f"{volume} has no primary")
        if dice.random() < 0.5:
            oracle.check_data(device_in(volume.status), volume.data, volume)
        volume.primary.must(f"volume scrub {volume} --wait")
    operator.settle()
