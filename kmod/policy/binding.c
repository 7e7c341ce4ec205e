// SPDX-License-Identifier: GPL-2.0
/*
 * Binds a volume to its policy. Also handles a policy that is detached while volumes use it, and
 * is loaded again later, and one whose program is replaced.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/bpf.h>
#include <linux/mutex.h>
#include <linux/rcupdate.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "policy/policy.h"

static LIST_HEAD(bindings);			/* under dstb_policy_lock */
static DECLARE_WAIT_QUEUE_HEAD(unpinned);	/* woken when a binding is unpinned */
static struct workqueue_struct *reattach_wq;

static void set_draft(struct dstb_binding *binding, const struct dstb_draft *draft)
{
	lockdep_assert_held(&dstb_policy_lock);
	*binding->draft = *draft;
	binding->draft->binding = binding;
	binding->draft->ops = binding->policy ? binding->policy->ops : NULL;
	binding->draft->program = binding->policy ? binding->policy->program : 0;
	WRITE_ONCE(binding->heal_ms, draft->layout.heal_ms);
}

/*
 * Binds a binding without a policy to that of @use, and takes the reference of its link. If a
 * detach has begun meanwhile, the policy is lost at once.
 */
static void attach(struct dstb_binding *binding, const struct dstb_draft *draft,
		   struct dstb_policy_use *use)
{
	struct dstb_policy *policy = use->policy;

	mutex_lock(&dstb_policy_lock);
	binding->policy = policy->dead ? NULL : policy;
	set_draft(binding, draft);
	binding->refusal[0] = 0;
	if (list_empty(&binding->list))
		list_add_tail(&binding->list, &bindings);
	if (binding->policy) {
		policy->nr_volumes++;
		swap(binding->link, use->link);
		rcu_assign_pointer(binding->live, binding->draft);
	}
	mutex_unlock(&dstb_policy_lock);
}

/*
 * Asks another program about a volume. It must not take copies away, or make writes wait, without
 * the operator.
 */
static int ask_other_program(struct dstb_draft *draft, const struct dstb_policy_ops *ops,
			     char *why)
{
	u32 copies = draft->layout.copies, min_copies = draft->layout.min_copies;
	int err = dstb_draft_ask_layout(draft, ops, why);

	if (err || (draft->layout.copies == copies && draft->layout.min_copies == min_copies))
		return err;
	scnprintf(why, DSTB_REASON_LEN, "it wants %u copies and min_copies=%u, not %u and %u",
		  draft->layout.copies, draft->layout.min_copies, copies, min_copies);
	return -EINVAL;
}

/* Offers the volume to the policy of @use. After a refusal, the binding waits for another one. */
static int offer(struct dstb_binding *binding, struct dstb_policy_use *use)
{
	struct dstb_draft *draft __free(kvfree) = dstb_draft_of(binding);
	const struct dstb_policy_ops *ops = use->policy->ops;
	char why[DSTB_REASON_LEN] = "out of memory";
	int err;

	err = draft ? ask_other_program(draft, ops, why) : -ENOMEM;
	if (!err) {
		attach(binding, draft, use);
		return 0;
	}
	guard(mutex)(&dstb_policy_lock);
	strscpy(binding->refusal, why);
	return err;
}

static void pin(struct dstb_binding *binding)
{
	lockdep_assert_held(&dstb_policy_lock);
	WRITE_ONCE(binding->pins, binding->pins + 1);
}

/* The binding may be freed before this returns. */
static void unpin(struct dstb_binding *binding)
{
	mutex_lock(&dstb_policy_lock);
	WRITE_ONCE(binding->pins, binding->pins - 1);
	mutex_unlock(&dstb_policy_lock);
	wake_up_all(&unpinned);
}

/* Takes dstb_policy_lock when no detach or reattach uses the binding. */
static void lock_unpinned(struct dstb_binding *binding)
{
	mutex_lock(&dstb_policy_lock);
	while (binding->pins) {
		mutex_unlock(&dstb_policy_lock);
		wait_event(unpinned, !READ_ONCE(binding->pins));
		mutex_lock(&dstb_policy_lock);
	}
}

/* Takes the binding from its policy and from the list. No callback may be running for it. */
static void unbind(struct dstb_binding *binding)
{
	struct dstb_policy *policy = NULL;
	struct bpf_link *link = NULL;

	lock_unpinned(binding);
	list_del_init(&binding->list);
	binding->retry = false;
	RCU_INIT_POINTER(binding->live, NULL);
	swap(policy, binding->policy);
	swap(link, binding->link);
	if (policy)
		policy->nr_volumes--;
	mutex_unlock(&dstb_policy_lock);
	if (link)
		bpf_link_put(link);
}

/**
 * dstb_binding_init() - bind a volume to its policy
 * @binding:	zeroed, except for owner_ops and volume
 * @draft:	the policy, its parameters, and the inputs of layout(); is copied
 * @required:	fail without the policy. Otherwise it is lost until one of that name accepts
 * @errmsg:	gets the error message; may be NULL
 *
 * Calls layout(). Call dstb_binding_exit() after an error, too.
 *
 * Context: process, may sleep. Takes dstb_policy_lock.
 * Return: 0 or -ENOMEM. With @required also the errors of dstb_draft_lay_out().
 */
int dstb_binding_init(struct dstb_binding *binding, const struct dstb_draft *draft, bool required,
		      struct dstb_errmsg *errmsg)
{
	struct dstb_policy_use use;
	bool found;
	int err;

	binding->draft = kvmalloc(sizeof(*draft), GFP_KERNEL);
	if (!binding->draft)
		return -ENOMEM;
	mutex_lock(&dstb_policy_lock);
	set_draft(binding, draft);
	list_add_tail(&binding->list, &bindings);
	found = dstb_policy_use(draft->policy, &use);
	mutex_unlock(&dstb_policy_lock);
	if (!found)
		return required ? dstb_draft_missing(draft, errmsg) : 0;
	err = offer(binding, &use);
	if (err && required)
		dstb_set_error_msg(errmsg, "%s", binding->refusal);
	dstb_policy_unuse(&use);
	return required ? err : 0;
}

/**
 * dstb_binding_switch() - make a draft the layout of a volume
 * @binding:	the binding, for which no callback runs meanwhile
 * @draft:	after dstb_draft_lay_out(). It may name another policy
 * @errmsg:	gets the error message
 *
 * Context: process, may sleep. Takes dstb_policy_lock.
 * Return: 0, or -ENOPKG if the program that has made @draft is gone. After an error nothing
 * has changed.
 */
int dstb_binding_switch(struct dstb_binding *binding, const struct dstb_draft *draft,
			struct dstb_errmsg *errmsg)
{
	struct dstb_policy_use use;
	bool same;
	int err;

	lock_unpinned(binding);
	same = binding->policy && binding->policy->program == draft->program &&
	       !binding->policy->replacing;
	if (same)
		set_draft(binding, draft);
	mutex_unlock(&dstb_policy_lock);
	err = same ? 0 : dstb_draft_use(draft, &use, errmsg);
	if (same || err)
		return err;
	unbind(binding);
	attach(binding, draft, &use);
	dstb_policy_unuse(&use);
	return 0;
}

/**
 * dstb_binding_exit() - release a binding
 * @binding:	the binding, which must no longer be in use. It may be zeroed
 *
 * Context: process. Takes dstb_policy_lock, and waits for running callbacks of the owner.
 */
void dstb_binding_exit(struct dstb_binding *binding)
{
	if (binding->draft)
		unbind(binding);
	kvfree(binding->draft);
	binding->draft = NULL;
}

/* Stops new calls of @policy, and pins its bindings. Returns their number. */
static u32 unpublish(struct dstb_policy *policy)
{
	struct dstb_binding *binding;
	u32 nr = 0;

	mutex_lock(&dstb_policy_lock);
	policy->dead = true;
	list_for_each_entry(binding, &bindings, list) {
		if (binding->policy != policy)
			continue;
		rcu_assign_pointer(binding->live, NULL);
		pin(binding);
		nr++;
	}
	mutex_unlock(&dstb_policy_lock);
	return nr;
}

/* Unbinds one binding from @policy and returns it, or NULL. The caller puts *@link. */
static struct dstb_binding *detach_next(struct dstb_policy *policy, struct bpf_link **link)
{
	struct dstb_binding *binding;

	guard(mutex)(&dstb_policy_lock);
	list_for_each_entry(binding, &bindings, list) {
		if (binding->policy != policy)
			continue;
		*link = binding->link;
		binding->policy = NULL;
		binding->link = NULL;
		policy->nr_volumes--;
		return binding;
	}
	return NULL;
}

/*
 * Unbinds all bindings from @policy. Afterwards the policy has no users, and can get no new ones.
 * ->unreg usually holds BPF's update_mutex, so this waits only for callbacks, never for I/O.
 */
void dstb_binding_policy_detached(struct dstb_policy *policy)
{
	u32 nr = unpublish(policy);
	struct dstb_binding *binding;
	struct bpf_link *link;

	/*
	 * Wait for the sleepable callbacks, for drafts that use the policy, and for a reattach
	 * in progress.
	 */
	synchronize_srcu(&policy->srcu);
	/* Wait for the other callbacks: the layout must be unused. */
	if (nr)
		synchronize_rcu();
	while ((binding = detach_next(policy, &link))) {
		binding->owner_ops->changed(binding);
		unpin(binding);
		if (link)
			bpf_link_put(link);
	}
}

/* Returns the next binding whose policy was reloaded, pinned and with @use filled in; or NULL. */
static struct dstb_binding *next_retry(struct dstb_policy_use *use)
{
	struct dstb_binding *binding;

	guard(mutex)(&dstb_policy_lock);
	list_for_each_entry(binding, &bindings, list) {
		if (!binding->retry)
			continue;
		binding->retry = false;
		if (binding->policy || !dstb_policy_use(binding->draft->policy, use))
			continue;
		pin(binding);
		return binding;
	}
	return NULL;
}

static void reattach_fn(struct work_struct *work)
{
	struct dstb_policy_use use;
	struct dstb_binding *binding;
	/* Memory reclaim may depend on the requests that wait for the policy. */
	unsigned int noio = memalloc_noio_save();

	while ((binding = next_retry(&use))) {
		if (offer(binding, &use))
			pr_warn("volume %s runs without its policy: %s\n", binding->volume,
				binding->refusal);
		binding->owner_ops->changed(binding);
		unpin(binding);
		dstb_policy_unuse(&use);
		cond_resched();
	}
	memalloc_noio_restore(noio);
}

static DECLARE_WORK(reattach_work, reattach_fn);

/*
 * Offers a new policy to the bindings that lost a policy of the same name. A work item does the
 * rest, because ->reg holds BPF's update_mutex.
 */
void dstb_binding_policy_registered(const struct dstb_policy *policy)
{
	struct dstb_binding *binding;

	guard(mutex)(&dstb_policy_lock);
	list_for_each_entry(binding, &bindings, list) {
		if (binding->policy || strcmp(binding->draft->policy, policy->ops->name))
			continue;
		binding->retry = true;
		queue_work(reattach_wq, &reattach_work);
	}
}

/* ---- another program ---- */

/* Returns the first binding of @policy that has a successor, or that has none. */
static struct dstb_binding *find_bound(const struct dstb_policy *policy, bool has_successor)
{
	struct dstb_binding *binding;

	lockdep_assert_held(&dstb_policy_lock);
	list_for_each_entry(binding, &bindings, list)
		if (binding->policy == policy && !!binding->successor == has_successor)
			return binding;
	return NULL;
}

/* Pins the next binding, and gives it a successor. Returns 1 if none is left, or an error. */
static int prepare_next(struct dstb_policy *policy, const struct dstb_policy_ops *ops)
{
	struct dstb_draft *draft = kvmalloc(sizeof(*draft), GFP_KERNEL);
	char why[DSTB_REASON_LEN];
	int err;

	if (!draft)
		return -ENOMEM;
	scoped_guard(mutex, &dstb_policy_lock) {
		struct dstb_binding *binding = find_bound(policy, false);

		if (!binding) {
			kvfree(draft);
			return 1;
		}
		*draft = *binding->draft;
		draft->ops = ops;
		binding->successor = draft;
		pin(binding);
	}
	err = ask_other_program(draft, ops, why);
	guard(mutex)(&dstb_policy_lock);
	if (err)
		scnprintf(policy->refusal, sizeof(policy->refusal), "volume %s: %s",
			  draft->binding->volume, why);
	return err;
}

/* Callbacks use the successors meanwhile, so each call has a program and its own layout. */
static void take_successors(struct dstb_policy *policy, struct dstb_policy_ops *ops)
{
	struct dstb_binding *binding;

	scoped_guard(mutex, &dstb_policy_lock)
		list_for_each_entry(binding, &bindings, list)
			if (binding->policy == policy)
				rcu_assign_pointer(binding->live, binding->successor);
	synchronize_rcu();
	scoped_guard(mutex, &dstb_policy_lock) {
		policy->ops = ops;
		policy->program = dstb_policy_new_program();
		list_for_each_entry(binding, &bindings, list) {
			if (binding->policy != policy)
				continue;
			set_draft(binding, binding->successor);
			rcu_assign_pointer(binding->live, binding->draft);
		}
	}
	synchronize_rcu();
}

static struct dstb_binding *drop_successor(struct dstb_policy *policy)
{
	struct dstb_binding *binding;

	guard(mutex)(&dstb_policy_lock);
	policy->replacing = false;
	binding = find_bound(policy, true);
	if (binding) {
		kvfree(binding->successor);
		binding->successor = NULL;
	}
	return binding;
}

/**
 * dstb_binding_policy_replace() - give a policy another program, if that accepts all its volumes
 * @policy:	the policy; its member refusal gets the reason for an error
 * @ops:	the new program
 *
 * The callbacks of the volumes go on without a gap. Commands that ask the policy meanwhile fail.
 *
 * Context: process, under BPF's update_mutex. Waits for callbacks, but never for I/O.
 * Return: 0; or a negative errno, and the old program stays.
 */
int dstb_binding_policy_replace(struct dstb_policy *policy, struct dstb_policy_ops *ops)
{
	struct dstb_binding *binding;
	int result;

	scoped_guard(mutex, &dstb_policy_lock) {
		policy->replacing = true;
		policy->refusal[0] = 0;
	}
	synchronize_srcu(&policy->srcu);
	do {
		result = prepare_next(policy, ops);
	} while (!result);
	if (result > 0)
		take_successors(policy, ops);
	while ((binding = drop_successor(policy))) {
		binding->owner_ops->changed(binding);
		unpin(binding);
	}
	dstb_binding_policy_registered(policy);
	flush_work(&reattach_work);
	return min(result, 0);
}

int dstb_binding_module_init(void)
{
	/* Memory reclaim may write to a volume that waits for this work. */
	reattach_wq = alloc_ordered_workqueue("dstb_reattach", WQ_MEM_RECLAIM);
	return reattach_wq ? 0 : -ENOMEM;
}

void dstb_binding_module_exit(void)
{
	destroy_workqueue(reattach_wq);
}
