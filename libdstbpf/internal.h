/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/*
 * Declarations that the files of libdstbpf share. The names begin with dsti_. libdstbpf.map does
 * not export them.
 */
#ifndef DST_INTERNAL_H
#define DST_INTERNAL_H

#include <libmnl/libmnl.h>

#include "parse.h"

/* handle.c */
int dsti_opts(struct dst_handle *handle, const void *given, void *known, size_t size);
/*
 * The size of the members that this library knows. A struct without "reserved" has no padding, so
 * its whole size is known.
 */
#define DSTI_KNOWN(type) offsetof(struct type, reserved)

/**
 * struct dsti_answer - the messages that answer a request
 * @buf:	the messages, one after the other
 * @len:	bytes in @buf
 * @size:	size of @buf
 * @disturbed:	an object was added or removed during the dump
 */
struct dsti_answer {
	char *buf;
	size_t len;
	size_t size;
	bool disturbed;
};

/**
 * struct dsti_pool - the memory of one decoded message
 * @handle:	gets the error message
 * @blocks:	the allocations
 * @err:	0, or a negative errno if the message could not be decoded
 */
struct dsti_pool {
	struct dst_handle *handle;
	struct dsti_block *blocks;
	int err;
};

/* Appends @item to @array, which has @nr items. Both are members of a struct of information. */
#define DSTI_APPEND(pool, array, nr, item) ({					\
	__auto_type _to = &(array);						\
	__auto_type _item = (item);						\
										\
	*_to = dsti_pool_append(pool, *_to, &(nr), &_item, sizeof(_item));	\
})

/* The attributes of a message or of a nest: @len bytes from @first on. */
struct dsti_attrs {
	void *first;
	int len;
};

/* The name of an attribute, for error messages. A NULL @name ends a list. */
struct dsti_attr_name {
	uint16_t type;
	const char *name;
	const struct dsti_attr_name *nested;
};

typedef int (*dsti_visit_fn)(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg);

/* netlink.c */
int dsti_connect(struct dst_handle *handle);
int dsti_module_lacks(struct dst_handle *handle, const char *what);
int dsti_find_family(struct dst_handle *handle);
struct nlmsghdr *dsti_request(struct dst_handle *handle, uint8_t cmd, uint16_t flags, size_t *size);
int dsti_call(struct dst_handle *handle, struct nlmsghdr *request, struct dsti_answer *answer);
int dsti_simple(struct dst_handle *handle, uint8_t cmd, uint16_t attr, const char *name,
		uint16_t flag);
int dsti_call_each(struct dst_handle *handle, struct nlmsghdr *request, dsti_visit_fn visit,
		   void *arg);
int dsti_get(struct dst_handle *handle, uint8_t cmd, bool dump, uint16_t attr, const char *name,
	     dsti_visit_fn visit, void *arg);

/* decode.c */
void *dsti_pool_alloc(struct dsti_pool *pool, size_t size);
const char *dsti_pool_strdup(struct dsti_pool *pool, const char *text);
const void *dsti_pool_append(struct dsti_pool *pool, const void *array, uint32_t *nr,
			     const void *item, size_t size);
void dsti_pool_free(struct dsti_pool *pool);
struct dsti_attrs dsti_message_attrs(const struct nlmsghdr *nlh);
struct dsti_attrs dsti_nest_attrs(const struct nlattr *nest);
void dsti_parse(const struct nlattr **tb, unsigned int max, const struct nlmsghdr *nlh);
void dsti_parse_nest(const struct nlattr **tb, unsigned int max, const struct nlattr *nest);
uint8_t dsti_u8(const struct nlattr *attr);
uint32_t dsti_u32(const struct nlattr *attr);
uint64_t dsti_u64(const struct nlattr *attr);
const char *dsti_str(const struct nlattr *attr);
void dsti_uuid(const struct nlattr *attr, uint8_t uuid[16]);

#define DSTI_PATH_LEN	256

/**
 * struct dsti_place - where a node is
 * @path:	path of a local block device, or export:NAME; empty if @addr is set
 * @addr:	address of a remote node, for dst_addr__free(); or NULL
 */
struct dsti_place {
	char path[DSTI_PATH_LEN];
	struct dst_addr *addr;
};

/* node.c */
void dsti_touch(const char *path);
int dsti_place(struct dst_handle *handle, const char *where, bool may_be_absent,
	       struct dsti_place *place);
bool dsti_put_place(struct nlmsghdr *nlh, size_t size, const struct dsti_place *place);

/* provisioning.c */
uint32_t dsti_provisioning(const char *path);
bool dsti_is_empty(const char *path);

/* volume.c */
int dsti_call_plan(struct dst_handle *handle, struct nlmsghdr *request, struct dst_plan *plan);
void dsti_take_plan(const struct dsti_answer *answer, struct dst_plan *plan);

#define DSTI_MAX_NODES	256
#define DSTI_MAX_PARAMS	16

/* The parameters for a policy. */
struct dsti_params {
	uint32_t nr;
	struct dsti_param {
		char name[DST_PARAM_NAME_MAX + 1];
		uint64_t value;
	} list[DSTI_MAX_PARAMS];
};

/* volume.c */
int dsti_add_param(struct dst_handle *handle, struct dsti_params *params, const char *name,
		   uint64_t value);
bool dsti_put_params(struct nlmsghdr *nlh, size_t size, uint16_t type,
		     const struct dsti_params *params);

struct bpf_link;

/* policy.c */
int dsti_hold_policy(struct dst_handle *handle, const char *what,
		     char name[static DST_POLICY_NAME_MAX + 1], struct bpf_link **link);
void dsti_release_policy(struct dst_handle *handle, const char *name, struct bpf_link *link);
int dsti_require_policy(struct dst_handle *handle, const char *name);

/* policy_log.c */
int dsti_explain_open(struct dst_handle *handle, const char *path, int err);
int dsti_explain_load(struct dst_handle *handle, const char *path, int err);

/* netlink_addr.c */
bool dsti_put_addr(struct nlmsghdr *nlh, size_t size, uint16_t type, const struct dst_addr *addr);
const char *dsti_export_text(struct dsti_pool *pool, const struct nlattr *nest,
			     const char *export_name);
const char *dsti_addr_text(struct dsti_pool *pool, const struct nlattr *nest);
void dsti_put_rule(struct nlmsghdr *nlh, const struct dsti_rule *rule);
const char *dsti_rule_text(struct dsti_pool *pool, const struct nlattr *nest);

#endif /* DST_INTERNAL_H */
