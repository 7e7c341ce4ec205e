// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Tries a policy on nodes that need not exist.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "netlink_gen.h"

struct dst_trial {
	struct dst_handle *handle;
	char policy[DST_POLICY_NAME_MAX + 1];
	struct bpf_link *link;	/* of a policy from a file; else NULL */
	struct dsti_params params;
	uint32_t nr_nodes;
	struct dst_trial_node_opts nodes[DSTI_MAX_NODES];
};

int dst_trial__new(struct dst_handle *handle, const char *what, struct dst_trial **trialp)
{
	struct dst_trial *trial = calloc(1, sizeof(*trial));
	int err;

	if (!trial)
		return dsti_error(handle, -ENOMEM, "out of memory");
	trial->handle = handle;
	err = dsti_hold_policy(handle, what, trial->policy, &trial->link);
	if (err)
		free(trial);
	else
		*trialp = trial;
	return err;
}

void dst_trial__free(struct dst_trial *trial)
{
	if (trial && trial->link)
		dsti_release_policy(trial->handle, trial->policy, trial->link);
	free(trial);
}

int dst_trial__add_param(struct dst_trial *trial, const char *name, uint64_t value)
{
	return dsti_add_param(trial->handle, &trial->params, name, value);
}

int dst_trial__add_node(struct dst_trial *trial, const struct dst_trial_node_opts *opts)
{
	int err;

	if (trial->nr_nodes == DSTI_MAX_NODES)
		return dsti_error(trial->handle, -E2BIG, "a volume has at most %u nodes",
				  DSTI_MAX_NODES);
	err = dsti_opts(trial->handle, opts, &trial->nodes[trial->nr_nodes],
			DSTI_KNOWN(dst_trial_node_opts));
	if (!err)
		trial->nr_nodes++;
	return err;
}

static void put_node(struct nlmsghdr *nlh, const struct dst_trial_node_opts *node)
{
	struct nlattr *nest = mnl_attr_nest_start(nlh, DST_A_TRIAL_NODE);

	mnl_attr_put_u64(nlh, DST_A_TRIAL_NODE_SIZE, node->size);
	if (node->weight)
		mnl_attr_put_u32(nlh, DST_A_TRIAL_NODE_WEIGHT, node->weight);
	mnl_attr_put_u32(nlh, DST_A_TRIAL_NODE_ZONE, node->zone);
	if (node->machine)
		mnl_attr_put_u32(nlh, DST_A_TRIAL_NODE_MACHINE, node->machine);
	if (node->added)
		mnl_attr_put(nlh, DST_A_TRIAL_NODE_ADDED, 0, NULL);
	if (node->removed)
		mnl_attr_put(nlh, DST_A_TRIAL_NODE_REMOVED, 0, NULL);
	mnl_attr_nest_end(nlh, nest);
}

struct trial_call {
	int (*fn)(const struct dst_trial_info *info, void *arg);
	void *arg;
};

static int visit_trial(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	const struct trial_call *call = arg;
	struct dst_trial_info info;

	dsti_decode_trial(pool, dsti_message_attrs(nlh), &info);
	return pool->err ? pool->err : call->fn(&info, call->arg);
}

/* The largest request has 14 KiB, which fits into the buffer. */
int dst_trial__run(struct dst_trial *trial, uint64_t size,
		   int (*fn)(const struct dst_trial_info *info, void *arg), void *arg)
{
	struct trial_call call = { .fn = fn, .arg = arg };
	uint32_t nr_nodes = trial->nr_nodes, i;
	struct nlmsghdr *nlh;
	size_t room;

	trial->nr_nodes = 0;
	nlh = dsti_request(trial->handle, DST_CMD_POLICY_TRY, 0, &room);
	if (!nlh)
		return -trial->handle->err;
	mnl_attr_put_strz(nlh, DST_A_TRIAL_POLICY, trial->policy);
	if (size)
		mnl_attr_put_u64(nlh, DST_A_TRIAL_SIZE, size);
	dsti_put_params(nlh, room, DST_A_TRIAL_PARAM, &trial->params);
	for (i = 0; i < nr_nodes; i++)
		put_node(nlh, &trial->nodes[i]);
	return dsti_call_each(trial->handle, nlh, visit_trial, &call);
}
