# SPDX-License-Identifier: GPL-2.0
# Waits for a line in FIFO, and then watches a load. Prints the nanoseconds for which the only CPU was busy for each 4 KiB that DISK
# has written, and how many those were in a second.
# usage: busy.py DISK FIFO
import sys
import time


def sample():
    lines = [line.split() for line in open('/proc/timer_list') if 'now at' in line or 'sleeptime' in line]
    now, *idle = (int(words[-2]) for words in lines)
    return now, sum(idle), int(open(f'/sys/block/{sys.argv[1]}/stat').read().split()[6]) // 8


open(sys.argv[2]).readline()
time.sleep(0.04)
before = sample()
time.sleep(0.15)
ns, idle, writes = (b - a for a, b in zip(before, sample()))
print(round((ns - idle) / writes), round(1e9 * writes / ns))
