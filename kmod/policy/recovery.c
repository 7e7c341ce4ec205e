// SPDX-License-Identifier: GPL-2.0
/*
 * Calls the recovery callbacks of a policy, and checks their answers. A wrong answer is counted,
 * and replaced by the default. Callers report the results of their own checks with
 * dstb_recovery_fault().
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/atomic.h>
#include <linux/minmax.h>
#include <linux/printk.h>
#include <linux/rcupdate.h>

#include "policy/recovery.h"

/**
 * dstb_recovery_fault() - count and log a wrong answer of a policy
 * @binding:	the binding
 * @callback:	name of the callback
 * @answer:	the wrong value
 * @wrong:	a short description of the error
 *
 * Context: any.
 */
void dstb_recovery_fault(struct dstb_binding *binding, const char *callback, s64 answer,
			 const char *wrong)
{
	atomic64_inc(&binding->faults);
	pr_warn_ratelimited("volume %s: %s() of '%s' returned %lld, %s; using the default\n",
			    binding->volume, callback, binding->draft->policy, answer, wrong);
}

/**
 * dstb_has_callback() - test whether the policy implements a callback
 * @binding:	the binding
 * @offset:	of the callback in struct dstb_policy_ops; see dstb_policy_has()
 *
 * Context: any.
 * Return: true if it does; false also while the policy is lost.
 */
bool dstb_has_callback(struct dstb_binding *binding, size_t offset)
{
	struct dstb_draft *live;
	bool has;

	rcu_read_lock();
	live = rcu_dereference(binding->live);
	has = live && *(void *const *)((const void *)live->ops + offset);
	rcu_read_unlock();
	return has;
}

/**
 * dstb_ask_resync_next() - ask which region the resync copies next
 * @binding:	the binding
 * @next:	the question; must be part of a struct dstb_resync_ctx
 *
 * The caller must check that a node lacks the chosen region.
 *
 * Context: any but hard interrupts. The caller keeps the binding and the nodes alive.
 * Return: 0 if region and pause_ms of @next are valid, DSTB_RESYNC_LATER, or -1 for the default.
 */
int dstb_ask_resync_next(struct dstb_binding *binding, struct dstb_resync_next *next)
{
	struct dstb_draft *live;
	int answer = -1;

	rcu_read_lock();
	live = rcu_dereference(binding->live);
	if (live && live->ops->resync_next)
		answer = live->ops->resync_next(&live->layout, next);
	rcu_read_unlock();
	if (answer < 0 || answer == DSTB_RESYNC_LATER)
		return max(answer, -1);
	if (answer)
		dstb_recovery_fault(binding, "resync_next", answer, "no valid answer");
	else if (next->region >= next->nr_regions)
		dstb_recovery_fault(binding, "resync_next", next->region,
				    "a region that does not exist");
	else if (next->pause_ms > DSTB_RESYNC_PAUSE_MAX)
		dstb_recovery_fault(binding, "resync_next", next->pause_ms,
				    "a pause that is too long");
	else
		return 0;
	return -1;
}

/**
 * dstb_ask_assess() - ask whether writes wait for a node
 * @binding:	the binding
 * @question:	describes the node. Its outputs are preset, and are valid afterwards
 *
 * Context: any but hard interrupts. The caller keeps the binding and the nodes alive.
 * Return: the verdict of the policy, or the proposed one.
 */
enum dstb_assess_verdict dstb_ask_assess(struct dstb_binding *binding, struct dstb_assess *question)
{
	const struct dstb_assess preset = *question;
	struct dstb_draft *live;
	int answer = -1;

	rcu_read_lock();
	live = rcu_dereference(binding->live);
	if (live && live->ops->assess)
		answer = live->ops->assess(&live->layout, question);
	rcu_read_unlock();
	if (answer > DSTB_ASSESS_SLOW)
		dstb_recovery_fault(binding, "assess", answer, "no verdict");
	else if (question->copies > DSTB_MAX_LEGS)
		dstb_recovery_fault(binding, "assess", question->copies, "too many copies");
	else if (question->hold_down_ms > DSTB_HOLD_DOWN_MAX)
		dstb_recovery_fault(binding, "assess", question->hold_down_ms,
				    "a time that is too long");
	else
		return answer >= 0 ? answer : preset.proposed;
	*question = preset;
	return preset.proposed;
}

/**
 * dstb_ask_io_error() - ask how to handle an error of a node's disk
 * @binding:	the binding
 * @error:	the question
 *
 * Context: any but hard interrupts. The caller keeps the binding and the nodes alive.
 * Return: an enum dstb_io_verdict that is valid for this error, or -1 for the default.
 */
int dstb_ask_io_error(struct dstb_binding *binding, struct dstb_io_error *error)
{
	bool read = error->error == DSTB_ERROR_READ;
	struct dstb_draft *live;
	int answer = -1;

	rcu_read_lock();
	live = rcu_dereference(binding->live);
	if (live && live->ops->io_error)
		answer = live->ops->io_error(&live->layout, error);
	rcu_read_unlock();
	if (answer < 0)
		return -1;
	if (answer > DSTB_IO_RETRY || answer == (read ? DSTB_IO_RETRY : DSTB_IO_KEEP))
		dstb_recovery_fault(binding, "io_error", answer,
				    "an action that is invalid for this error");
	else if (answer == DSTB_IO_RETRY && (error->retry_ms < DSTB_RETRY_MIN ||
					     error->retry_ms > DSTB_RETRY_MAX))
		dstb_recovery_fault(binding, "io_error", error->retry_ms,
				    "a retry delay that is out of range");
	else
		return answer;
	return -1;
}

/**
 * dstb_ask_arbitrate() - ask whether to discard the data of a node after a split brain
 * @binding:	the binding
 * @question:	describes the node
 *
 * Context: any but hard interrupts. The caller keeps the binding and the nodes alive.
 * Return: true to discard the data. The default is false.
 */
bool dstb_ask_arbitrate(struct dstb_binding *binding, struct dstb_arbitrate *question)
{
	struct dstb_draft *live;
	int answer = -1;

	rcu_read_lock();
	live = rcu_dereference(binding->live);
	if (live && live->ops->arbitrate)
		answer = live->ops->arbitrate(&live->layout, question);
	rcu_read_unlock();
	if (answer > 1)
		dstb_recovery_fault(binding, "arbitrate", answer, "neither yes nor no");
	return answer == 1;
}

/**
 * dstb_ask_write_behind() - ask whether a node is an asynchronous copy
 * @binding:	the binding
 * @question:	describes the node. Its outputs are preset, and are valid afterwards
 *
 * Context: any but hard interrupts. The caller keeps the binding and the nodes alive.
 * Return: the verdict of the policy, or the default.
 */
enum dstb_write_behind_verdict dstb_ask_write_behind(struct dstb_binding *binding,
						     struct dstb_write_behind *question)
{
	const struct dstb_write_behind preset = *question;
	struct dstb_draft *live;
	int answer = -1;

	rcu_read_lock();
	live = rcu_dereference(binding->live);
	if (live && live->ops->write_behind)
		answer = live->ops->write_behind(&live->layout, question);
	rcu_read_unlock();
	if (answer > DSTB_WRITE_BEHIND_ASYNC)
		dstb_recovery_fault(binding, "write_behind", answer, "no verdict");
	else if (!question->copies || question->copies > DSTB_MAX_LEGS)
		dstb_recovery_fault(binding, "write_behind", question->copies,
				    "a number of copies that is out of range");
	else if (question->limit < DSTB_BACKLOG_MIN || question->limit > DSTB_BACKLOG_MAX)
		dstb_recovery_fault(binding, "write_behind", question->limit,
				    "a limit that is out of range");
	else
		return answer >= 0 ? answer : DSTB_WRITE_BEHIND_NO;
	*question = preset;
	return DSTB_WRITE_BEHIND_NO;
}

/**
 * dstb_call_tick() - call the policy's tick()
 * @binding:	the binding
 * @tick:	the argument of tick()
 *
 * Context: any but hard interrupts. The caller keeps the binding and the nodes alive.
 * Return: false if the policy has no tick(), or is lost.
 */
bool dstb_call_tick(struct dstb_binding *binding, struct dstb_tick *tick)
{
	struct dstb_draft *live;
	bool has;

	rcu_read_lock();
	live = rcu_dereference(binding->live);
	has = live && live->ops->tick;
	if (has)
		live->ops->tick(&live->layout, tick);
	rcu_read_unlock();
	return has;
}
