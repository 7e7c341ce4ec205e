# SPDX-License-Identifier: GPL-2.0
# The function "timed" of the script "situation", which describes the arguments.
import mmap
import os
import random
import sys
import time

count, steps = int(sys.argv[2]), dict((word + '=').split('=')[:2] for word in sys.argv[3:])
fd = os.open(sys.argv[1], os.O_RDWR | os.O_DIRECT | os.O_DSYNC * ('dsync' in steps))
page, took = mmap.mmap(-1, 4096), []
page.write(b'x' * 4096)
random.seed(1)
for n in range(count):
    at = 4096 * random.randrange(256 * int(steps.get('spread', 1)))
    if 'stride' in steps:
        at = (n + 1) * int(steps['stride']) << 20
    if 'at' in steps:
        at = int(steps['at'].split()[n]) << 20
    if 'append' in steps:
        at = os.fstat(fd).st_size
    began = time.monotonic()
    if 'read' in steps:
        os.preadv(fd, [page], at)
    if 'write' in steps:
        os.pwrite(fd, page, at)
    if 'fsync' in steps:
        os.fdatasync(fd)
    took.append(max(1e6 * (time.monotonic() - began), 1))
    if 'pause' in steps:
        time.sleep(int(steps['pause']) / 1000)
took.sort()
print(*(round(x) for x in (1e6 * count / sum(took), took[count // 2], took[count * 99 // 100], took[-1])))
