// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * The sectors of a volume that need the operator.
 */
#include <errno.h>

#include "netlink_gen.h"

struct range_call {
	int (*fn)(const struct dst_range_info *info, void *arg);
	void *arg;
};

static int visit_range(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	const struct range_call *call = arg;
	struct dst_range_info info;

	dsti_decode_range(pool, dsti_message_attrs(nlh), &info);
	return pool->err ? pool->err : call->fn(&info, call->arg);
}

int dst_range__for_each(struct dst_handle *handle, const char *name,
			int (*fn)(const struct dst_range_info *info, void *arg), void *arg)
{
	int err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	struct range_call call = { fn, arg };
	struct nlmsghdr *nlh;

	if (err)
		return err;
	nlh = dsti_request(handle, DST_CMD_RANGE_GET, NLM_F_DUMP, NULL);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_strz(nlh, DST_A_RANGE_VOLUME, name);
	return dsti_call_each(handle, nlh, visit_range, &call);
}
