/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Error messages for the sender of a netlink command.
 */
#ifndef _DSTB_MESSAGE_H
#define _DSTB_MESSAGE_H

#include <linux/compiler_attributes.h>

struct netlink_ext_ack;

#define DSTB_REASON_LEN	256	/* room for the reason of a state, with its NUL */
#define DSTB_MSG_LEN	256	/* room for a message, with its NUL */

__printf(2, 3)
void dstb_set_error_msg(struct netlink_ext_ack *extack, const char *format, ...);

/* Sets the message, and evaluates to @err: "return dstb_error(extack, -EBUSY, ...)". */
#define dstb_error(extack, err, ...) ({ dstb_set_error_msg(extack, __VA_ARGS__); (err); })

#endif /* _DSTB_MESSAGE_H */
