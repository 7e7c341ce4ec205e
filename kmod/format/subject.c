// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the common name in the subject of a certificate (RFC 5280, 4.1.2.4). The kernel parses the
 * certificate, but keeps its subject only in DER: sets of sequences, each of an OID and a value.
 */
#include "format/subject.h"

#include "lib/name.h"

struct der {
	const u8 *data;
	size_t len;
};

/* Moves the contents of the first element of @from to @element. Returns false if there is none. */
static bool take(struct der *from, struct der *element)
{
	size_t head = 2, len, i;

	if (from->len < head)
		return false;
	len = from->data[1];
	if (len & 0x80) {
		head += len & 0x7f;
		if (head == 2 || head > 4 || head > from->len)
			return false;
		for (len = 0, i = 2; i < head; i++)
			len = len << 8 | from->data[i];
	}
	if (len > from->len - head)
		return false;
	*element = (struct der) { from->data + head, len };
	from->data += head + len;
	from->len -= head + len;
	return true;
}

/**
 * dstb_subject_name() - get the common name of a certificate
 * @subject:	the contents of its subject, in DER
 * @len:	bytes of @subject
 * @name:	gets the name
 * @size:	of @name
 *
 * Context: any.
 * Return: true if there is exactly one common name, it fits, and it consists of [A-Za-z0-9_.-].
 */
bool dstb_subject_name(const u8 *subject, size_t len, char *name, size_t size)
{
	static const u8 common_name[] = { 0x55, 0x04, 0x03 };
	struct der all = { subject, len }, set, pair, oid, value = {};

	while (take(&all, &set)) {
		while (set.len) {
			if (!take(&set, &pair) || !take(&pair, &oid))
				return false;
			if (oid.len != sizeof(common_name) ||
			    memcmp(oid.data, common_name, sizeof(common_name)))
				continue;
			if (value.data || !take(&pair, &value))
				return false;
		}
	}
	if (all.len || !value.len || value.len >= size)
		return false;
	memcpy(name, value.data, value.len);
	name[value.len] = '\0';
	return dstb_name_len(name, size) == value.len;
}
