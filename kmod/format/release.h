/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Releases of DST as numbers, and the formats that they know. Also compiled in user space.
 *
 * A volume of format N may use all that release 1.N has added to the disks. So that release and
 * each later one can run it, and no earlier one. A release that adds nothing has no format of its
 * own. docs/dev/compatibility.md has the rules.
 */
#ifndef _DSTB_RELEASE_H
#define _DSTB_RELEASE_H

#ifdef __KERNEL__
#include <linux/stdarg.h>	/* sprintf.h of Linux 6.12.0 needs it, and does not include it */
#include <linux/sprintf.h>
#include <linux/types.h>
#else
#include <stdio.h>

#include "lib/user.h"
#endif

#include "version.h"

#define DSTB_RELEASE(major, minor)	((major) << 16 | (minor) << 8)
#define DSTB_NEWEST_FORMAT		1
#define DSTB_GUEST_FORMAT		1
#define DSTB_MAX_FORMAT			255

#ifdef DSTB_FAULT_POINTS
/* The module pretends to be so many minor releases later, and to know this later format. */
extern u8 dstb_fault_releases, dstb_fault_format;
#else
#define dstb_fault_releases		0
#define dstb_fault_format		0
#endif

/* Returns this release: a byte each for the major, minor and patch number. */
static inline u32 dstb_release(void)
{
	u32 release = 0, number = 0;
	const char *c;

	for (c = DST_VERSION; *c; c++) {
		release = *c == '.' ? (release + number) << 8 : release;
		number = *c == '.' ? 0 : number * 10 + (u32)(*c - '0');
	}
	return release + number + DSTB_RELEASE(0, dstb_fault_releases);
}

/* Returns the newest format that this release knows. */
static inline u32 dstb_newest_format(void)
{
	return dstb_fault_format ?: DSTB_NEWEST_FORMAT;
}

/* Returns true if a release is known, and too old for a format. */
static inline bool dstb_release_lacks(u32 release, u32 format)
{
	return release && release < DSTB_RELEASE(1, format);
}

/* Returns the older one of two releases. 0 stands for none, or for a program that is not DST. */
static inline u32 dstb_older_release(u32 a, u32 b)
{
	return !a || (b && b < a) ? b : a;
}

struct dstb_release_text {
	char text[16];
};

/* Returns a text such as "1.0.2", which is in @buf. It is empty for 0. */
static inline const char *dstb_release_text(u32 release, struct dstb_release_text *buf)
{
	buf->text[0] = 0;
	if (release)
		snprintf(buf->text, sizeof(buf->text), "%u.%u.%u", release >> 16,
			 release >> 8 & 0xff, release & 0xff);
	return buf->text;
}

/* Returns the name of a format, such as "1.0". */
static inline const char *dstb_format_text(u32 format, struct dstb_release_text *buf)
{
	snprintf(buf->text, sizeof(buf->text), "1.%u", format);
	return buf->text;
}

#endif /* _DSTB_RELEASE_H */
