// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Reads netlink attributes, and keeps the memory of a decoded message. netlink_gen.c uses this.
 */
#include <errno.h>
#include <linux/genetlink.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

struct dsti_block {
	struct dsti_block *next;
	uint64_t data[];
};

/* Returns memory that lasts until dsti_pool_free(). Out of memory: NULL, with pool->err set. */
void *dsti_pool_alloc(struct dsti_pool *pool, size_t size)
{
	struct dsti_block *block = malloc(sizeof(*block) + size);

	if (!block) {
		pool->err = dsti_error(pool->handle, -ENOMEM, "out of memory");
		return NULL;
	}
	block->next = pool->blocks;
	pool->blocks = block;
	return block->data;
}

const char *dsti_pool_strdup(struct dsti_pool *pool, const char *text)
{
	char *copy = dsti_pool_alloc(pool, strlen(text) + 1);

	return copy ? strcpy(copy, text) : "";
}

/* Returns a copy of an array of *@nr items of @size bytes, with @item appended. */
const void *dsti_pool_append(struct dsti_pool *pool, const void *array, uint32_t *nr,
			     const void *item, size_t size)
{
	char *copy = dsti_pool_alloc(pool, (*nr + 1) * size);

	if (!copy)
		return array;
	if (*nr)
		memcpy(copy, array, *nr * size);
	memcpy(copy + (*nr)++ * size, item, size);
	return copy;
}

void dsti_pool_free(struct dsti_pool *pool)
{
	struct dsti_block *block;

	while ((block = pool->blocks)) {
		pool->blocks = block->next;
		free(block);
	}
}

struct dsti_attrs dsti_message_attrs(const struct nlmsghdr *nlh)
{
	return (struct dsti_attrs){ mnl_nlmsg_get_payload_offset(nlh, GENL_HDRLEN),
				    (int)mnl_nlmsg_get_payload_len(nlh) - (int)GENL_HDRLEN };
}

struct dsti_attrs dsti_nest_attrs(const struct nlattr *nest)
{
	return (struct dsti_attrs){ mnl_attr_get_payload(nest), mnl_attr_get_payload_len(nest) };
}

void dsti_parse(const struct nlattr **tb, unsigned int max, const struct nlmsghdr *nlh)
{
	const struct nlattr *attr;

	memset(tb, 0, (max + 1) * sizeof(*tb));
	mnl_attr_for_each(attr, nlh, sizeof(struct genlmsghdr))
		if (mnl_attr_get_type(attr) <= max)
			tb[mnl_attr_get_type(attr)] = attr;
}

void dsti_parse_nest(const struct nlattr **tb, unsigned int max, const struct nlattr *nest)
{
	const struct nlattr *attr;

	memset(tb, 0, (max + 1) * sizeof(*tb));
	mnl_attr_for_each_nested(attr, nest)
		if (mnl_attr_get_type(attr) <= max)
			tb[mnl_attr_get_type(attr)] = attr;
}

uint32_t dsti_u32(const struct nlattr *attr)
{
	return attr && mnl_attr_get_payload_len(attr) >= sizeof(uint32_t) ? mnl_attr_get_u32(attr) :
									    0;
}

uint8_t dsti_u8(const struct nlattr *attr)
{
	return attr && mnl_attr_get_payload_len(attr) ? mnl_attr_get_u8(attr) : 0;
}

uint64_t dsti_u64(const struct nlattr *attr)
{
	return attr && mnl_attr_get_payload_len(attr) >= sizeof(uint64_t) ? mnl_attr_get_u64(attr) :
									    0;
}

const char *dsti_str(const struct nlattr *attr)
{
	return attr && mnl_attr_validate(attr, MNL_TYPE_NUL_STRING) >= 0 ? mnl_attr_get_str(attr) :
									   "";
}

void dsti_uuid(const struct nlattr *attr, uint8_t uuid[16])
{
	memset(uuid, 0, 16);
	if (attr && mnl_attr_get_payload_len(attr) == 16)
		memcpy(uuid, mnl_attr_get_payload(attr), 16);
}
