/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The name in an X.509 certificate. Also built for user space, to be fuzzed.
 */
#ifndef _DSTB_SUBJECT_H
#define _DSTB_SUBJECT_H

#ifdef __KERNEL__
#include <linux/string.h>
#include <linux/types.h>
#else
#include "lib/user.h"
#endif

bool dstb_subject_name(const u8 *subject, size_t len, char *name, size_t size);

#endif /* _DSTB_SUBJECT_H */
