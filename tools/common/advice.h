/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Adds the next step to a text of the module.
 */
#ifndef DST_ADVICE_H
#define DST_ADVICE_H

#include "uapi/dst_netlink.h"

#define ADVICE_SIZE	256

const char *advice_text(unsigned int advice, const char *volume, char buf[static ADVICE_SIZE]);

/* Like advice_text(). The result lasts until the end of the block. */
#define advice_for(advice, volume)	advice_text(advice, volume, (char[ADVICE_SIZE]) { 0 })

#endif /* DST_ADVICE_H */
