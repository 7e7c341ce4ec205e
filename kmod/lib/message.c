// SPDX-License-Identifier: GPL-2.0
/* Error messages. Those of netlink have only 79 characters, and workers have no netlink request. */
#include <linux/kernel.h>

#include "lib/message.h"

/**
 * dstb_set_error_msg() - set the message that goes with an error
 * @errmsg:	gets it; may be NULL
 * @format:	of the message. It names no program or option: see dstb_advise()
 *
 * Context: any.
 */
void dstb_set_error_msg(struct dstb_errmsg *errmsg, const char *format, ...)
{
	va_list args;

	if (!errmsg)
		return;
	errmsg->advice = DST_ADVICE_NONE;
	va_start(args, format);
	vscnprintf(errmsg->text, sizeof(errmsg->text), format, args);
	va_end(args);
}
