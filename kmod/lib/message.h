/* SPDX-License-Identifier: GPL-2.0 */
/* Messages of errors for whoever gave a command. */
#ifndef _DSTB_MESSAGE_H
#define _DSTB_MESSAGE_H

#include <linux/compiler_attributes.h>

struct netlink_ext_ack;

#define DSTB_REASON_LEN	256	/* a sentence for people, with the terminating zero */
#define DSTB_MSG_LEN	256	/* room for a message, with its NUL */

__printf(2, 3)
void dstb_set_error_msg(struct netlink_ext_ack *extack, const char *format, ...);

#endif /* _DSTB_MESSAGE_H */
