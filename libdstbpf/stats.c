// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * The counters of volumes and nodes.
 */
#include <errno.h>

#include "netlink_gen.h"

struct stats_call {
	int (*fn)(const struct dst_stats_info *info, void *arg);
	void *arg;
};

static int visit_stats(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	const struct stats_call *call = arg;
	struct dst_stats_info info;

	dsti_decode_stats(pool, dsti_message_attrs(nlh), &info);
	return pool->err ? pool->err : call->fn(&info, call->arg);
}

int dst_stats__for_each(struct dst_handle *handle, const char *volume, uint32_t count_ms,
			int (*fn)(const struct dst_stats_info *info, void *arg), void *arg)
{
	int err = volume ? dsti_check_name(handle, "volume", volume, DST_VOLUME_NAME_MAX) : 0;
	struct stats_call call = { fn, arg };
	struct nlmsghdr *nlh;

	if (err)
		return err;
	nlh = dsti_request(handle, DST_CMD_STATS_GET, NLM_F_DUMP, NULL);
	if (!nlh)
		return -handle->err;
	if (volume)
		mnl_attr_put_strz(nlh, DST_A_STATS_VOLUME, volume);
	if (count_ms)
		mnl_attr_put_u32(nlh, DST_A_STATS_COUNT_MS, count_ms);
	err = dsti_call_each(handle, nlh, visit_stats, &call);
	if (err == -ENOENT && volume)
		dsti_not_running(handle, volume);
	return err;
}
