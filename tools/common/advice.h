/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Adds the next step to a text of the module.
 */
#ifndef DST_ADVICE_H
#define DST_ADVICE_H

#define ADVICE_SIZE	4096

const char *with_advice(const char *text, char buf[static ADVICE_SIZE]);

/* The same with a buffer that lasts until the end of the block. */
#define advised(text)	with_advice(text, (char[ADVICE_SIZE]) { 0 })

#endif /* DST_ADVICE_H */
