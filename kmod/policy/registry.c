// SPDX-License-Identifier: GPL-2.0
/*
 * The registered policies, by name.
 */
#include <linux/bpf.h>

#include "policy/policy.h"

/* policy.h says what it protects. */
DEFINE_MUTEX(dstb_policy_lock);
LIST_HEAD(dstb_policies);	/* under dstb_policy_lock */

/**
 * dstb_policy_find() - look a policy up
 * @name:	its name
 *
 * Context: process, with dstb_policy_lock.
 * Return: the policy, or NULL.
 */
struct dstb_policy *dstb_policy_find(const char *name)
{
	struct dstb_policy *policy;

	lockdep_assert_held(&dstb_policy_lock);
	list_for_each_entry(policy, &dstb_policies, list)
		if (!strcmp(policy->ops->name, name))
			return policy;
	return NULL;
}

/**
 * dstb_policy_publish() - add a policy to the registry
 * @policy:	the policy
 *
 * Context: process, may sleep.
 * Return: 0, or a negative errno if its name is taken.
 */
int dstb_policy_publish(struct dstb_policy *policy)
{
	guard(mutex)(&dstb_policy_lock);
	if (dstb_policy_find(policy->ops->name))
		return -EEXIST;
	list_add_tail(&policy->list, &dstb_policies);
	return 0;
}

/**
 * dstb_policy_use() - begins to use a policy
 * @name:	its name
 * @use:	filled
 *
 * Until dstb_policy_unuse(), its sleepable callbacks may be called, and its link has one more
 * reference. The caller holds dstb_policy_lock, and may release it then.
 *
 * Return: whether there is such a policy.
 */
bool dstb_policy_use(const char *name, struct dstb_policy_use *use)
{
	struct dstb_policy *policy = dstb_policy_find(name);

	if (!policy || policy->dead)
		return false;
	use->link = NULL;
	if (policy->link) {
		use->link = bpf_link_inc_not_zero(policy->link);
		/* Its last reference is gone, ->unreg is on its way. */
		if (IS_ERR(use->link))
			return false;
	}
	use->policy = policy;
	use->idx = dstb_policy_srcu_lock(policy);
	return true;
}

/**
 * dstb_policy_unuse() - the reverse of dstb_policy_use()
 * @use:	what it filled; the link is set to NULL by who keeps the reference
 *
 * Process context; dstb_policy_lock is not held.
 */
void dstb_policy_unuse(struct dstb_policy_use *use)
{
	dstb_policy_srcu_unlock(use->policy, use->idx);
	if (use->link)
		bpf_link_put(use->link);
}
