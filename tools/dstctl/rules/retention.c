// SPDX-License-Identifier: GPL-2.0
#include <time.h>

#include "rules/retention.h"

#define HOUR	3600
#define DAY	(24 * HOUR)

/* Returns a number for the hour, day, week or month of a time. A week begins on Monday. */
int64_t period_of(enum period period, int64_t time)
{
	time_t when = (time_t)time;
	struct tm tm = { 0 };

	if (period != MONTHLY)
		return period == HOURLY ? time / HOUR :
		       period == DAILY ? time / DAY : (time / DAY + 3) / 7;
	gmtime_r(&when, &tm);
	return 12 * (int64_t)tm.tm_year + tm.tm_mon;
}

/* Returns a number for the time in which a schedule wants one snapshot; -1 if it wants none. */
int64_t current_period(const struct retention *retention, int64_t now)
{
	if (retention->keep[HOURLY] || retention->keep[DAILY])
		return period_of(retention->keep[HOURLY] ? HOURLY : DAILY, now);
	if (!retention->keep[WEEKLY] && !retention->keep[MONTHLY])
		return -1;
	/* A month may begin within a week. */
	return (retention->keep[WEEKLY] ? period_of(WEEKLY, now) : 0) +
	       (retention->keep[MONTHLY] ? period_of(MONTHLY, now) : 0);
}

/*
 * Sets a flag in @stays for each of @times, which descend. Only periods that have a snapshot count,
 * so an outage or a wrong clock never uses them up.
 */
void choose_kept(const struct retention *retention, const int64_t *times, size_t nr, bool *stays)
{
	uint64_t count;
	int period;
	size_t i;

	for (i = 0; i < nr; i++)
		stays[i] = false;
	for (period = 0; period < NR_PERIODS; period++) {
		for (count = 0, i = 0; i < nr && count < retention->keep[period]; i++) {
			if (i && period_of(period, times[i]) == period_of(period, times[i - 1]))
				continue;
			stays[i] = true;
			count++;
		}
	}
}
