# SPDX-License-Identifier: GPL-2.0
"""Checks a device in blocks of 4 KiB, some of which may fail. The status is 1 if one has wrong data.

compare DEVICE FILE...          each block fails, or is as in one of the files. Prints how many fail
write DEVICE STATE BLOCK...     writes new versions, and notes in STATE which ones each block may have
check DEVICE STATE BLOCK...     each block fails, or has such a version
cleared DEVICE STATE BLOCK...   the same. Those that fail may have zeroes from now on
strict DEVICE STATE BLOCK...    the same, and none fails
"""
import mmap
import os
import struct
import sys

BLOCK = 4096
CHUNK = 16 * BLOCK


def read(fd, at, size=BLOCK):
    buffer = mmap.mmap(-1, size)
    try:
        return buffer[:] if os.preadv(fd, [buffer], at) == size else None
    except OSError:
        return None


def write(fd, at, data):
    buffer = mmap.mmap(-1, BLOCK)
    buffer.write(data)
    try:
        return os.pwrite(fd, buffer, at) == BLOCK
    except OSError:
        return False


def compare(fd, paths):
    files = [open(path, "rb").read() for path in paths]
    failing = 0
    for chunk in range(0, len(files[0]), CHUNK):
        if read(fd, chunk, CHUNK) == files[0][chunk:chunk + CHUNK]:
            continue
        for at in range(chunk, chunk + CHUNK, BLOCK):
            data = read(fd, at)
            failing += data is None
            if data and all(data != file[at:at + BLOCK] for file in files):
                sys.exit(f"block {at // BLOCK} is wrong")
    print(failing)


def contents(block, version):
    return struct.pack("QQ", block, version) * (BLOCK // 16) if version else bytes(BLOCK)


def visit(fd, action, block, versions):
    if action == "write":
        version = int.from_bytes(os.urandom(4)) + 1
        return [version] if write(fd, block * BLOCK, contents(block, version)) else versions + [version]
    data = read(fd, block * BLOCK)
    if data is None and action == "strict":
        sys.exit(f"block {block} fails")
    if data and all(data != contents(block, version) for version in versions):
        sys.exit(f"block {block} is wrong: {struct.unpack('QQ', data[:16])}, not {versions}")
    return versions + [0] if data is None and action == "cleared" else versions


def main(action, device, *args):
    fd = os.open(device, (os.O_RDWR if action == "write" else os.O_RDONLY) | os.O_DIRECT)
    if action == "compare":
        return compare(fd, args)
    lines = [[int(word) for word in line.split()] for line in open(args[0])] if os.path.exists(args[0]) else []
    state = {line[0]: line[1:] for line in lines}
    for block in map(int, args[1:]):
        state[block] = visit(fd, action, block, state.get(block, [0]))
    with open(args[0], "w") as file:
        for block, versions in state.items():
            print(block, *versions, file=file)
    return None


main(*sys.argv[1:])
