# SPDX-License-Identifier: GPL-2.0
"""The story's log, processes, and system calls. A call is much cheaper here than a program."""
import ctypes
import json
import os
import select
import signal
import time

MIB = 1 << 20
libc = ctypes.CDLL(None, use_errno=True)


class Finding(Exception):
    """DST has broken a promise."""


def demand(condition, text):
    if not condition:
        raise Finding(text)


def say(text):
    for line in text.splitlines():
        print(f"[{time.monotonic():7.2f}] {line}", flush=True)


def read_file(path):
    with open(path) as file:
        return file.read().strip()


def write_file(path, text):
    with open(path, "w") as file:
        file.write(text)


def mount(source, folder, kind):
    os.makedirs(folder, exist_ok=True)
    if libc.mount(source.encode(), folder.encode(), kind.encode(), 0, None):
        raise OSError(ctypes.get_errno(), f"can't mount {folder}")


class Process:
    """A program in the namespaces of the caller. Its status is None while it runs."""

    def __init__(self, *words):
        self.status = None
        self.files = [os.memfd_create("output"), os.memfd_create("errors")]
        moves = [(os.POSIX_SPAWN_DUP2, fd, to) for to, fd in enumerate(self.files, 1)]
        self.pid = os.posix_spawnp(words[0], [str(word) for word in words], os.environ,
                                   file_actions=moves, setsid=True, setsigdef=[signal.SIGPIPE])
        self.ended = os.pidfd_open(self.pid)
        self.files.append(self.ended)

    def __del__(self):
        for fd in self.files:
            os.close(fd)

    def wait(self, seconds):
        if self.status is None and select.select([self.ended], [], [], seconds)[0]:
            self.status = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        return self.status is not None

    def wait_for_changes(self, count):
        """Waits until LVM has begun so many changes on any machine, or this program has ended."""
        in_open = 0x20
        watch = libc.inotify_init1(os.O_CLOEXEC)
        libc.inotify_add_watch(watch, b"/usr/lib/dst/lvm-sync.so", in_open)   # each one loads it
        for _ in range(count):
            if select.select([self.ended, watch], [], [], 120)[0] != [watch]:
                break
            os.read(watch, 4096)
        os.close(watch)

    def kill(self):
        if not self.wait(0):
            os.kill(self.pid, signal.SIGKILL)

    def text(self, fd):
        return os.pread(fd, os.fstat(fd).st_size, 0).decode(errors="replace")

    @property
    def output(self):
        return self.text(self.files[0])

    @property
    def said(self):
        return self.text(self.files[1]) + self.output

    @property
    def json(self):
        return json.loads(self.output or "null")


def run(*words):
    """Runs a program that the simulator itself needs."""
    process = Process(*words)
    if not process.wait(300) or process.status:
        raise RuntimeError(f"{words} has failed: {process.said}")
    return process.output


def ip(*commands):
    write_file("/tmp/ip-batch", "\n".join(commands) + "\n")
    run("ip", "-batch", "/tmp/ip-batch")
