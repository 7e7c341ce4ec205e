# SPDX-License-Identifier: GPL-2.0
"""Disks with volatile caches (selftests/sim/disk), LVM's metadata on them, and mapped devices."""
import contextlib
import fcntl
import itertools
import os
import re
import struct

from system import read_file, write_file

DM_REMOVE, DM_RESUME = 0xC138FD04, 0xC138FD06


class Disk:
    numbers = itertools.count()

    def __init__(self, mib):
        self.number, self.mib = next(Disk.numbers), mib
        self.added = False      # to a pool that had enough room
        self.path = f"/dev/sim{self.number}"
        self.tell(f"add {mib * 2048} 1")
        self.tell("delay 100 900")

    def tell(self, command):
        write_file("/sys/module/simdisk/parameters/command", f"{self.number} {command}")

    def grow(self, mib):
        self.mib += mib
        self.tell(f"grow {mib * 2048}")

    def peek(self, offset, length):
        """Also works while the disk is off, or hangs."""
        with open(f"/sys/kernel/debug/simdisk/{self.number}/contents", "rb", 0) as file:
            return os.pread(file.fileno(), (length + 511) // 512 * 512, offset)[:length]

    def metadata(self):
        """Returns the sequence number and the text of LVM's metadata, which lies in a ring."""
        header = self.peek(4096, 512)
        if header[4:9] != b" LVM2":
            return 0, ""
        start, size, offset, length = struct.unpack_from("<4Q", header, 24)
        first = min(length, size - offset)
        text = self.peek(start + offset, first) + self.peek(start + 512, length - first)
        number = re.search(rb"seqno = (\d+)", text)
        return int(number[1]) if number else 0, text.decode(errors="replace")


def logical_volumes(disks):
    """Returns the tags and the size of each copy and snapshot, by name. Asks no program."""
    text = max(disk.metadata() for disk in disks)[1]
    found = {}
    for name, body in re.findall(r"^(dst[-+]\S+) \{$(.*?)^\}", text, re.M | re.S):
        extent = int(re.search(r"extent_size = (\d+)", text)[1]) * 512
        found[name] = dict(re.findall(r'"dst\.(\w+)=([^"]*)"', body), lv=name,
                           size=int(re.search(r"extent_count = (\d+)", body)[1]) * extent)
    return found


def height(device):
    """Returns how many layers of mapped devices lie below this one."""
    below = os.listdir(f"/sys/block/{device}/slaves")
    return max((1 + height(each) for each in below if each.startswith("dm-")), default=0)


def mapped_devices(group):
    """
    Returns the path of each device of the device mapper that has this group in its name.
    Lower devices come first, because a thin volume can't resume before its pool.
    """
    found = []
    for device in os.listdir("/sys/block"):
        # Another machine may remove a device meanwhile.
        with contextlib.suppress(OSError):
            if device.startswith("dm-"):
                name = read_file(f"/sys/block/{device}/dm/name")
                if group in name:
                    found.append((height(device), name, f"/dev/{device}"))
    return {name: path for _, name, path in sorted(found)}


def tell_mapper(request, names):
    """Ignores errors: a device may still be in use."""
    with open("/dev/mapper/control", "rb", 0) as control:
        for name in names:
            try:
                fcntl.ioctl(control, request,
                            struct.pack("<5I28x264s", 4, 0, 0, 312, 312, name.encode()))
            except OSError:
                pass
