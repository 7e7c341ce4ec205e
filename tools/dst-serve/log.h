/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The log, and error messages.
 */
#ifndef DST_SERVE_LOG_H
#define DST_SERVE_LOG_H

#include "lib/user_kernel.h"

#define ERROR_SIZE	512	/* of each buffer for a message that is called "error" */

/* Allows a number of log lines in each period. */
struct rate {
	unsigned long since;
	u32 lines;
};

bool log_start(void);
void log_stop(void);
__printf(1, 2) void say(const char *format, ...);
__printf(2, 3) bool fail(char *error, const char *format, ...);
bool rate_allows(struct rate *rate, u32 lines, unsigned long period_ms);

#endif /* DST_SERVE_LOG_H */
