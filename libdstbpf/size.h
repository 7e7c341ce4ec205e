/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/*
 * The parser of sizes. The library, dstctl and dst-serve all compile it.
 */
#ifndef DST_SIZE_H
#define DST_SIZE_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#define DSTI_SIZE_BLOCK	4096	/* the largest block size of a volume */

/**
 * struct dsti_size - a parsed size
 * @bytes:	its value, rounded up to a byte
 * @fraction:	the text has a decimal point
 * @too_large:	the only error is that @bytes would overflow
 */
struct dsti_size {
	uint64_t bytes;
	bool fraction;
	bool too_large;
};

/* Returns the power of two for which a suffix stands, or -1. */
static inline int dsti_size_shift(const char *suffix)
{
	static const char letters[] = "kKmMgGtTpPeE";
	const char *letter = *suffix ? strchr(letters, *suffix) : NULL;

	if (letter)
		suffix += suffix[1] == 'i' || suffix[1] == 'I' ? 2 : 1;
	if (*suffix && strcasecmp(suffix, "B"))
		return -1;
	return letter ? 10 * (int)((letter - letters) / 2 + 1) : 0;
}

/* Returns 0.DIGITS times 2^@shift, rounded up. Each step stays below 10 * 2^60. */
static inline uint64_t dsti_size_fraction(const char *digits, size_t nr, int shift)
{
	uint64_t bytes = 0;

	while (nr--)
		bytes = (((uint64_t)(digits[nr] - '0') << shift) + bytes + 9) / 10;
	return bytes;
}

/* Returns NULL, or why @text is not a size. */
static inline const char *dsti_size_parse(const char *text, struct dsti_size *size)
{
	size_t whole = strspn(text, "0123456789"), i;
	const char *decimals = text + whole + (text[whole] == '.');
	size_t nr_decimals = strspn(decimals, "0123456789");
	const char *suffix = decimals + nr_decimals;
	int shift = dsti_size_shift(suffix + (*suffix == ' ' && suffix[1]));
	uint64_t bytes = 0;
	bool over = false;

	*size = (struct dsti_size){ .fraction = text[whole] == '.' };
	if (*text == '-' || *text == '+')
		return "it can't be negative or relative. Give the whole amount, without a sign";
	if (*suffix == ',')
		return "it has a comma. Write a fraction as in 1.5T, and thousands as in 1500G";
	if (*suffix == '.')
		return "it has more than one point. Write thousands without a separator";
	if (size->fraction ? !nr_decimals : !whole)
		return "it lacks digits. Give a number with an optional suffix, as in 100G or 1.5T";
	if (shift < 0)
		return "its suffix is unknown. Use k, M, G, T, P or E, with or without B, i or iB";
	if (size->fraction && !shift)
		return "it has a fraction, but no suffix. Give a whole number, or one such as 1.5G";
	for (i = 0; i < whole; i++)
		over |= __builtin_mul_overflow(bytes, 10, &bytes) ||
			__builtin_add_overflow(bytes, text[i] - '0', &bytes);
	size->too_large = over || bytes > UINT64_MAX >> shift ||
			  __builtin_add_overflow(bytes << shift,
						 dsti_size_fraction(decimals, nr_decimals, shift),
						 &size->bytes);
	return size->too_large ? "it is too large. The limit is 16E" : NULL;
}

/*
 * Like dsti_size_parse(), for a volume or a disk. A size with a fraction is approximate, so it is
 * rounded up to whole blocks.
 */
static inline const char *dsti_size_parse_blocks(const char *text, struct dsti_size *size)
{
	const char *why = dsti_size_parse(text, size);

	if (why)
		return why;
	if (!size->bytes)
		return "it must be more than 0";
	if (size->bytes > INT64_MAX)
		return "it is too large. The limit is 8E";
	if (size->fraction)
		size->bytes += -size->bytes % DSTI_SIZE_BLOCK;
	return NULL;
}

#endif /* DST_SIZE_H */
