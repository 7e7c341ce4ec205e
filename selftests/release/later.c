// SPDX-License-Identifier: GPL-2.0
/*
 * For LD_PRELOAD: turns dstctl into that of a later release. Each request gets an unknown
 * attribute, or with $COMMAND an unknown command.
 */
#include <linux/genetlink.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

long sendto(int fd, struct nlmsghdr *nlh, size_t len, int flags, void *to, unsigned int to_len)
{
	if (nlh->nlmsg_type != GENL_ID_CTRL && getenv("COMMAND")) {
		((struct genlmsghdr *)NLMSG_DATA(nlh))->cmd = 200;
	} else if (nlh->nlmsg_type != GENL_ID_CTRL) {
		*(struct nlattr *)((char *)nlh + len) = (struct nlattr){ 4, 500 };
		len += 4;
		nlh->nlmsg_len = len;
	}
	return syscall(SYS_sendto, fd, nlh, len, flags, to, to_len);
}
