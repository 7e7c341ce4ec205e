/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The I/O priority of DST's programs.
 */
#ifndef DST_IO_CLASS_H
#define DST_IO_CLASS_H

#include <linux/ioprio.h>
#include <sys/syscall.h>
#include <unistd.h>

/*
 * Gives this thread, and the threads and programs that it starts, the class of the module's own
 * requests. A disk holds a lower class for 10 s, and a volume may wait for this program meanwhile.
 */
static inline void use_default_io_class(void)
{
	syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_PRIO_VALUE(IOPRIO_CLASS_BE, 4));
}

#endif /* DST_IO_CLASS_H */
