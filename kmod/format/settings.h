/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The settings of a volume, and their rules. A new one needs a name in enum dst_setting, a check
 * here, and an attribute in control/netlink_settings.c. All other code handles them alike.
 */
#ifndef _DSTB_SETTINGS_H
#define _DSTB_SETTINGS_H

#include "recovery/record.h"

#define DSTB_MAX_WAIT_MS	3600000U

/* A value for each enum dst_setting. */
struct dstb_settings {
	u64 of[DST_NR_SETTINGS];
};

#define DSTB_DEFAULT_SETTINGS ((struct dstb_settings) { .of[DST_SET_GRACE_MS] = DST_GRACE_DEFAULT })

/* The settings of a command. Bit n of @given says that it names setting n. */
struct dstb_given_settings {
	struct dstb_settings values;
	u32 given;
};

/* Overwrites the settings that a command names. */
static inline void dstb_settings_merge(struct dstb_settings *to,
				       const struct dstb_given_settings *from)
{
	u32 i;

	for (i = 0; i < DST_NR_SETTINGS; i++)
		if (from->given >> i & 1)
			to->of[i] = from->values.of[i];
}

/* Returns NULL, or why a volume can't have these settings. */
static inline const char *dstb_settings_check(const struct dstb_settings *settings, bool shared)
{
	const u64 *of = settings->of;

	if (of[DST_SET_IO_TIMEOUT_MS] &&
	    (of[DST_SET_IO_TIMEOUT_MS] < 1000 || of[DST_SET_IO_TIMEOUT_MS] > DSTB_MAX_WAIT_MS))
		return "the I/O timeout must be 1 to 3600 s";
	if (of[DST_SET_GRACE_MS] > DSTB_MAX_WAIT_MS && of[DST_SET_GRACE_MS] != DST_GRACE_DEFAULT)
		return "the grace time must be 0 to 3600 s";
	if ((of[DST_SET_PAUSED] | of[DST_SET_NO_WAIT] | of[DST_SET_DATA_DIGEST] |
	     of[DST_SET_SCAN_CONTENTS]) > 1)
		return "a switch must be 0 or 1";
	if (of[DST_SET_NO_WAIT] && shared)
		return "the requests of a shared volume always wait for a primary";
	return NULL;
}

/* Returns the grace time. By default that of a mirror is short: another copy can take over. */
static inline u32 dstb_settings_grace_ms(u64 setting, u32 copies)
{
	if (setting != DST_GRACE_DEFAULT)
		return (u32)setting;
	return copies > 1 ? 5000 : 30000;
}

/* Returns the dirty limit in bytes. The default takes 40 minutes to compare at 460 MB/s. */
static inline u64 dstb_settings_dirty_limit(u64 setting)
{
	return setting ?: 1ULL << 40;
}

#endif /* _DSTB_SETTINGS_H */
