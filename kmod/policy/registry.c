// SPDX-License-Identifier: GPL-2.0
/*
 * The registered policies, by name.
 */
#include <linux/bpf.h>

#include "policy/policy.h"

/* policy.h says what it protects. */
DEFINE_MUTEX(dstb_policy_lock);
LIST_HEAD(dstb_policies);	/* under dstb_policy_lock */

/* Also finds a policy that is being detached. Returns NULL if the name is free. */
struct dstb_policy *dstb_policy_find(const char *name)
{
	struct dstb_policy *policy;

	lockdep_assert_held(&dstb_policy_lock);
	list_for_each_entry(policy, &dstb_policies, list)
		if (!strcmp(policy->ops->name, name))
			return policy;
	return NULL;
}

u64 dstb_policy_new_program(void)
{
	static u64 last;

	lockdep_assert_held(&dstb_policy_lock);
	return ++last;
}

int dstb_policy_publish(struct dstb_policy *policy)
{
	guard(mutex)(&dstb_policy_lock);
	if (dstb_policy_find(policy->ops->name))
		return -EEXIST;
	policy->program = dstb_policy_new_program();
	list_add_tail(&policy->list, &dstb_policies);
	return 0;
}

/*
 * Takes the SRCU lock of a policy and a reference to its link, until dstb_policy_unuse(). The
 * caller holds dstb_policy_lock, and may release it afterwards. Returns false if the policy is not
 * loaded, or is being detached or replaced.
 */
bool dstb_policy_use(const char *name, struct dstb_policy_use *use)
{
	struct dstb_policy *policy = dstb_policy_find(name);

	if (!policy || policy->dead || policy->replacing)
		return false;
	use->link = NULL;
	if (policy->link) {
		use->link = bpf_link_inc_not_zero(policy->link);
		/* The last reference is gone, so ->unreg will follow. */
		if (IS_ERR(use->link))
			return false;
	}
	use->policy = policy;
	use->idx = dstb_policy_srcu_lock(policy);
	return true;
}

/* Call without dstb_policy_lock. To keep the link reference, set use->link to NULL first. */
void dstb_policy_unuse(struct dstb_policy_use *use)
{
	dstb_policy_srcu_unlock(use->policy, use->idx);
	if (use->link)
		bpf_link_put(use->link);
}
