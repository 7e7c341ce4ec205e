/* SPDX-License-Identifier: GPL-2.0 */
/*
 * When a schedule takes a snapshot, and which ones it keeps. These are pure functions, as in
 * rules.h. Times are seconds since 1970, and periods are those of UTC.
 */
#ifndef DSTCTL_RETENTION_H
#define DSTCTL_RETENTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum period { HOURLY, DAILY, WEEKLY, MONTHLY, NR_PERIODS };

/* For each kind of period, how many of them keep their last snapshot. */
struct retention {
	uint64_t keep[NR_PERIODS];
};

int64_t period_of(enum period period, int64_t time);
int64_t current_period(const struct retention *retention, int64_t now);
void choose_kept(const struct retention *retention, const int64_t *times, size_t nr, bool *stays);

#endif /* DSTCTL_RETENTION_H */
