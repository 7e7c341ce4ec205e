# SPDX-License-Identifier: GPL-2.0
"""What the operator expects to exist, and the data that was written to it."""
import itertools
import mmap
import os
import threading

from machines import Machine, machines
from system import MIB, say

BLOCK = 4096
volumes, snapshots = [], []
checksums = True    # new volumes get them
write_numbers = itertools.count(1)


class Access(threading.Thread):
    """Writes the first block of one MiB, or reads that of each. It may outlast its 90 seconds."""

    def __init__(self, path, first=0, text=None):
        super().__init__(daemon=True)
        self.path, self.first, self.text = path, first, text
        self.blocks, self.error = [], "it does not answer"
        self.start()
        self.join(90)

    def transfer(self, fd):
        block = mmap.mmap(-1, BLOCK)
        if self.text:
            block.write(self.text.encode().ljust(BLOCK, b"\0"))
            os.pwrite(fd, block, self.first * MIB)
            return
        for offset in range(self.first * MIB, os.lseek(fd, 0, os.SEEK_END), MIB):
            os.preadv(fd, [block], offset)
            self.blocks.append(block[:].rstrip(b"\0").decode(errors="replace"))

    def run(self):
        mode = os.O_WRONLY | os.O_DSYNC if self.text else os.O_RDONLY
        try:
            with open(os.open(self.path, mode | os.O_DIRECT), "rb", 0) as device:
                self.transfer(device.fileno())
            self.error = None
        except OSError as error:
            self.error = error.strerror


def resized(data, mib):
    """Data is a list with a set for each MiB: the texts that its first block may have."""
    return (data + [{""}] * mib)[:mib]


def device_in(status):
    link = os.readlink(f"/sys/dev/block/{status['major']}:{status['minor']}")
    return "/dev/" + os.path.basename(link)


def is_primary(status):
    return status and status["state"] not in ("standby", "stopped", "fenced", "exported")


class Volume:
    def __init__(self, name, roles, data, failover=False, shared=False):
        self.name, self.data, self.failover, self.shared = name, data, failover, shared
        self.roles = roles      # for each of its machines: "data", "witness" or "async"
        self.damaged = set()    # the machines whose copies have had silent damage
        self.uuid = self.primary = self.status = self.last_write = None

    def __repr__(self):
        return self.name

    def holders(self, *roles):
        return [m for m, role in self.roles.items() if role in roles]

    def copy_on(self, machine):
        return next((lv for name, lv in machine.lvs().items()
                     if name.startswith("dst-") and lv["uuid"] == self.uuid), None)

    def status_on(self, machine):
        return next((each for each in machine.ask("volume list").json
                     if each["uuid"] == self.uuid), None)

    def find_primary(self):
        """Sets primary and status, from the machines that are in the network."""
        for machine in sorted(machines, key=lambda m: (m != self.primary, m not in self.roles)):
            self.status = machine.plugged and self.status_on(machine)
            if is_primary(self.status):
                self.primary = machine
                return machine
        self.primary = self.status = None
        return None

    def node_on(self, machine):
        """Returns the number of a node. The volume must have a primary."""
        place = "export:" if machine == self.primary else f"//{machine.address}:"
        return next((node["index"] for node in self.primary.ask(f"node show {self}").json
                     if place in node["where"]), None)

    @property
    def busy(self):
        return self.last_write and self.last_write.is_alive()

    def write(self, dice, machine=None):
        """Returns the text, if the write was acknowledged."""
        mib, text = dice.randrange(len(self.data)), f"write {next(write_numbers)}"
        status = self.status_on(machine) if machine else self.find_primary() and self.status
        if self.busy or not status or not status["has_votes"]:
            return None
        self.last_write = Access(device_in(status), mib, text)
        error = self.last_write.error
        say(f"{machine or self.primary}: {text} to MiB {mib} of {self}: {error or 'done'}")
        self.data[mib] = self.data[mib] | {text} if error else {text}
        return None if error else text


class Snapshot:
    def __init__(self, volume, lv, data):
        self.volume, self.name, self.lv, self.data = volume, lv["snapshot"], lv["lv"], list(data)
        self.copies = len(self.holders)     # that it must keep when its volume is deleted

    @property
    def holders(self) -> list[Machine]:
        return [m for m in machines if m.lvs().get(self.lv, {}).get("state") == "ready"]

    def __repr__(self):
        return f"{self.volume}@{self.name}"


def all_lvs():
    return [lv for machine in machines for lv in machine.lvs().values()]
