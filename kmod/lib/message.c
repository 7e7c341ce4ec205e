// SPDX-License-Identifier: GPL-2.0
/* Error messages. Those of netlink have only 79 characters, and workers have no netlink request. */
#include <linux/errname.h>
#include <linux/kernel.h>

#include "lib/message.h"

/* Returns words for a negative errno, or the name of a rare one. Any context. */
const char *dstb_strerror(int err)
{
	static const struct {
		int err;
		const char *text;
	} words[] = {
		{ EIO, "I/O error" },
		{ ENODATA, "bad sector" },
		{ EILSEQ, "wrong checksum" },
		{ EREMOTEIO, "error of the device" },
		{ ENOSPC, "no space left" },
		{ ENOLINK, "no answer" },
		{ ETIMEDOUT, "timed out" },
		{ ENOMEM, "out of memory" },
		{ ENODEV, "no such device" },
		{ EBUSY, "in use" },
		{ EAGAIN, "not possible now" },
		{ EINVAL, "invalid request" },
		{ EOPNOTSUPP, "not supported" },
		{ EPERM, "not permitted" },
		{ EACCES, "permission denied" },
		{ EMEDIUMTYPE, "unexpected contents" },
		{ EBADMSG, "damaged message" },
		{ EPIPE, "closed by the peer" },
		{ ECONNRESET, "reset by the peer" },
		{ ECONNABORTED, "aborted on this machine" },
		{ EHOSTUNREACH, "the machine is unreachable" },
		{ ENETUNREACH, "the network is unreachable" },
	};
	u32 i;

	for (i = 0; i < ARRAY_SIZE(words); i++)
		if (words[i].err == -err)
			return words[i].text;
	return errname(-err) ?: "unknown error";
}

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
