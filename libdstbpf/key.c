// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * The pre-shared keys of the module.
 */
#include <errno.h>

#include "netlink_gen.h"

int dst_key__set(struct dst_handle *handle, const char *name, const void *secrets, uint32_t nr)
{
	int err = dsti_check_name(handle, "key", name, DST_KEY_NAME_MAX);
	struct nlmsghdr *nlh;

	if (err)
		return err;
	if (nr > DST_KEY_SECRETS_MAX)
		return dsti_error(handle, -E2BIG, "a key has at most %u secrets",
				  DST_KEY_SECRETS_MAX);
	nlh = dsti_request(handle, DST_CMD_KEY_SET, 0, NULL);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_strz(nlh, DST_A_KEY_NAME, name);
	if (nr)
		mnl_attr_put(nlh, DST_A_KEY_SECRETS, nr * DST_KEY_SECRET_BYTES, secrets);
	return dsti_call(handle, nlh, NULL);
}

struct key_call {
	int (*fn)(const char *name, void *arg);
	void *arg;
};

static int visit_key(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	const struct nlattr *tb[DST_A_KEY_MAX + 1];
	const struct key_call *call = arg;

	(void)pool;
	dsti_parse(tb, DST_A_KEY_MAX, nlh);
	return call->fn(dsti_str(tb[DST_A_KEY_NAME]), call->arg);
}

int dst_key__for_each(struct dst_handle *handle, int (*fn)(const char *name, void *arg), void *arg)
{
	struct key_call call = { fn, arg };

	return dsti_get(handle, DST_CMD_KEY_GET, true, DST_A_KEY_NAME, NULL, visit_key, &call);
}
