/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rules for names, whether they come from the operator, a policy, a peer or a disk. This file
 * is also compiled in user space.
 */
#ifndef _DSTB_NAME_H
#define _DSTB_NAME_H

#ifdef __KERNEL__
#include <linux/string.h>
#include <linux/types.h>
#else
#include <string.h>
#endif

static inline bool dstb_name_char(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       c == '_' || c == '.' || c == '-';
}

/**
 * dstb_name_len() - validate a name, and return its length
 * @s:		the name; untrusted
 * @size:	size of its buffer, including the NUL
 *
 * Context: any.
 * Return: the length in bytes. 0 if the name is empty, is not terminated, or has a character
 * outside [A-Za-z0-9_.-].
 */
static inline size_t dstb_name_len(const char *s, size_t size)
{
	size_t i;

	for (i = 0; i < size && s[i]; i++)
		if (!dstb_name_char(s[i]))
			return 0;
	return i < size ? i : 0;
}

/* Returns true if the name ends like the link of a partition, /dev/dst/NAME-part1. */
static inline bool dstb_name_is_of_partition(const char *name)
{
	const char *end = strrchr(name, '-');

	if (!end || strncmp(end, "-part", strlen("-part")))
		return false;
	end += strlen("-part");
	return *end && !end[strspn(end, "0123456789")];
}

#endif /* _DSTB_NAME_H */
