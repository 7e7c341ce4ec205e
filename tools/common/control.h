/* SPDX-License-Identifier: GPL-2.0 */
/*
 * How dstctl talks to dst-serve.
 *
 * Each dst-serve listens on an abstract UNIX socket. So it needs no folder, and is visible in its
 * network namespace only, like an export of the module. It answers root and its own user.
 *
 * A client sends one line, and reads the answer up to the end of the stream:
 * - "list": an array with the JSON of "dstctl export show" for each export.
 * - "head NAME": the first CONTROL_HEAD_BYTES of the export's data, or fewer if it is smaller.
 *   Nothing if they can't be read.
 * - "suspend NAME", "resume NAME", "remove NAME": {} when it is done, or an object with "error" and
 *   a positive "errno".
 */
#ifndef DST_CONTROL_H
#define DST_CONTROL_H

#include "uapi/dst_disk.h"

#define CONTROL_PREFIX		"dst-serve/"	/* of the socket's name. 16 hex digits follow */
#define CONTROL_HEAD_BYTES	(DST_DISK_UNUSED_SECTOR * 512U)	/* all superblocks */

#endif /* DST_CONTROL_H */
