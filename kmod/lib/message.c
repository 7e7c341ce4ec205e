// SPDX-License-Identifier: GPL-2.0
/* Error messages of any length. NL_SET_ERR_MSG_FMT() truncates them after 79 characters. */
#include <linux/atomic.h>
#include <linux/kernel.h>
#include <linux/netlink.h>

#include "lib/message.h"

#define LONG_MESSAGES	64

/**
 * dstb_set_error_msg() - set the message that goes with an error
 * @extack:	of the command; may be NULL
 * @format:	of the message, of up to 255 characters
 *
 * @extack itself has room for 79 characters. A longer message is valid until the module has set 63
 * other long ones. The netlink core copies it into the reply when the command returns.
 *
 * Context: any.
 */
void dstb_set_error_msg(struct netlink_ext_ack *extack, const char *format, ...)
{
	static char messages[LONG_MESSAGES][DSTB_MSG_LEN];
	char text[DSTB_MSG_LEN], *message;
	static atomic_t next;
	va_list args;
	int len;

	if (!extack)
		return;
	/* An argument may be the old message of @extack. */
	va_start(args, format);
	len = vscnprintf(text, sizeof(text), format, args);
	va_end(args);
	message = len < NETLINK_MAX_FMTMSG_LEN ?
			  extack->_msg_buf :
			  messages[(u32)atomic_inc_return(&next) % LONG_MESSAGES];
	memcpy(message, text, len + 1);
	extack->_msg = message;
}
