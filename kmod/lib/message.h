/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Error messages for the sender of a netlink command, or for the reason of a state.
 */
#ifndef _DSTB_MESSAGE_H
#define _DSTB_MESSAGE_H

#include <linux/compiler_attributes.h>
#include <linux/string.h>

#include "uapi/dst_netlink.h"

struct netlink_ext_ack;

#define DSTB_REASON_LEN	256	/* room for the reason of a state, with its NUL */
#define DSTB_MSG_LEN	256	/* room for a message, with its NUL */

/**
 * struct dstb_errmsg - what is wrong. After a success, it is a warning
 * @text:	one line; or empty
 * @advice:	names the next step
 * @extack:	of the netlink request, while its handler runs. Only control/ uses it
 */
struct dstb_errmsg {
	char text[DSTB_MSG_LEN];
	enum dst_advice advice;
	struct netlink_ext_ack *extack;
};

static inline const char *dstb_errmsg_or(const struct dstb_errmsg *errmsg, const char *otherwise)
{
	return errmsg->text[0] ? errmsg->text : otherwise;
}

/* Only keeps a message from being repeated. All other decisions go by codes. */
static inline bool dstb_is_news(const char *text, const char *last)
{
	return strcmp(text, last);
}

const char *dstb_strerror(int err);
__printf(2, 3)
void dstb_set_error_msg(struct dstb_errmsg *errmsg, const char *format, ...);

/* Sets the message, and evaluates to @err: "return dstb_error(errmsg, -EBUSY, ...)". */
#define dstb_error(errmsg, err, ...) ({ dstb_set_error_msg(errmsg, __VA_ARGS__); (err); })

static inline void dstb_set_advice(struct dstb_errmsg *errmsg, enum dst_advice advice)
{
	if (errmsg)
		errmsg->advice = advice;
}

/* Like dstb_error(), for a refusal that has a next step. */
#define dstb_advise(errmsg, err, advice, ...) \
	({									\
		struct dstb_errmsg *__msg = (errmsg);				\
										\
		dstb_set_error_msg(__msg, __VA_ARGS__);				\
		dstb_set_advice(__msg, advice);					\
		(err);								\
	})

#endif /* _DSTB_MESSAGE_H */
