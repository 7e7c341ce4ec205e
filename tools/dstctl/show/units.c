// SPDX-License-Identifier: GPL-2.0
/*
 * Formats sizes, times, rates and uuids.
 */
#include <stdio.h>
#include <string.h>

#include "show/show.h"

#define BAR_WIDTH	12

/* Returns a size as text, for example 64M, 1.50G or 513. It may be rounded. */
const char *size_text(uint64_t bytes, char buf[static 32])
{
	static const char suffixes[] = "kMGTP";
	int i;

	for (i = 4; i >= 0; i--) {
		uint64_t unit = 1ULL << (10 * (i + 1));

		if (bytes < unit)
			continue;
		if (bytes % unit == 0)
			snprintf(buf, 32, "%ju%c", (uintmax_t)(bytes / unit), suffixes[i]);
		else
			snprintf(buf, 32, "%.2f%c", (double)bytes / (double)unit, suffixes[i]);
		return buf;
	}
	snprintf(buf, 32, "%ju%s", (uintmax_t)bytes, bytes ? "B" : "");
	return buf;
}

/*
 * size_text() rounds. Returns @current if the size that a person has @typed is only that rounded
 * form of @current. Otherwise returns @size, which is the value of @typed.
 */
uint64_t size_as_meant(const char *typed, uint64_t size, uint64_t current)
{
	uint64_t exact, printed;
	char text[32];

	if (!typed || !strchr(typed, '.') || dst_size__parse(typed, &exact) ||
	    dst_size__parse(size_text(current, text), &printed) || exact != printed)
		return size;
	/* A size such as 1.5T asks for at least so much. */
	return size < current || !strcmp(typed, text) ? current : size;
}

const char *uuid_text(const uint8_t uuid[16], char buf[static 37])
{
	char *p = buf;
	int i;

	for (i = 0; i < 16; i++)
		p += sprintf(p, "%s%02x", i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "",
			     uuid[i]);
	return buf;
}

const char *duration_text(uint64_t ms, char buf[static 32])
{
	static const struct {
		const char *name;
		uint64_t seconds;
	} units[] = { { "d", 86400 }, { "h", 3600 }, { "min", 60 }, { "s", 1 } };
	uint64_t seconds = (ms + 500) / 1000;
	size_t i = 0;

	while (units[i].seconds > 1 && seconds < 2 * units[i].seconds)
		i++;
	snprintf(buf, 32, "%ju %s", (uintmax_t)(seconds / units[i].seconds), units[i].name);
	return buf;
}

const char *rate_text(uint64_t bytes, char buf[static 32])
{
	static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB" };
	double value = (double)bytes;
	size_t i = 0;

	while (value >= 1024 && i < 4) {
		value /= 1024;
		i++;
	}
	snprintf(buf, 32, i && value < 10 ? "%.1f %s/s" : "%.0f %s/s", value, units[i]);
	return buf;
}

/* Returns the progress of a resync or a scrub. */
unsigned int percent(uint64_t done, uint64_t total)
{
	if (!total || done >= total)
		return 100;
	return (unsigned int)((double)done * 100 / (double)total);
}

/* "37 %, 120 MiB/s, 40 s left" */
const char *progress_text(uint64_t done, uint64_t total, uint64_t rate, char buf[static 64])
{
	char speed[32], left[32], size[32];

	if (rate && done < total)
		snprintf(buf, 64, "%u %%, %.20s, %.20s left", percent(done, total),
			 rate_text(rate, speed),
			 duration_text((total - done) / rate * 1000, left));
	else if (done < total)
		snprintf(buf, 64, "%u %%, %.20s left", percent(done, total),
			 size_text(total - done, size));
	else
		snprintf(buf, 64, "%u %%", percent(done, total));
	return buf;
}

/* "[=====>      ] 37 %, 120 MiB/s, 40 s left" */
const char *bar_text(uint64_t done, uint64_t total, uint64_t rate, char buf[static 96])
{
	unsigned int i, full = percent(done, total) * BAR_WIDTH / 100;
	char bar[BAR_WIDTH + 1] = "", text[64];

	for (i = 0; i < BAR_WIDTH; i++)
		bar[i] = i < full ? '=' : i == full ? '>' : ' ';
	snprintf(buf, 96, "[%s] %s", bar, progress_text(done, total, rate, text));
	return buf;
}

/* Returns @total - @left, or 0 if @left is larger. */
uint64_t sub_sat(uint64_t total, uint64_t left)
{
	return left < total ? total - left : 0;
}

/* glibc's roundup() loses the upper 32 bits if @unit is a constant of the type unsigned int. */
uint64_t round_up(uint64_t number, uint64_t unit)
{
	return (number + unit - 1) / unit * unit;
}

/* Returns "'" if a word has characters that are special for the shell, else "". */
const char *shell_quote(const char *word)
{
	return strpbrk(word, " ?&*[];$") ? "'" : "";
}
