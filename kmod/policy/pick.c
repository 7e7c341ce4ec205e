// SPDX-License-Identifier: GPL-2.0
/*
 * Calls pick_read(), the only callback on the path of a request, and checks its answer.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/printk.h>
#include <linux/rcupdate.h>

#include "lib/compat.h"
#include "policy/policy.h"

static noinline void choice_fault(struct dstb_binding *binding, const char *callback, int answer,
				  u32 nr_legs)
{
	atomic64_inc(&binding->faults);
	pr_warn_ratelimited("volume %s: %s() of '%s' returned %d for %u copies; using the default\n",
			    binding->volume, callback, binding->draft->policy, answer, nr_legs);
}

/* If the policy names a leg, the read is hedged only if the policy also sets hedge_us. */
static u32 check_hedge(struct dstb_binding *binding, u32 hedge_us, bool named)
{
	if (unlikely(hedge_us > DSTB_HEDGE_MAX && hedge_us != DSTB_HEDGE_NEVER)) {
		atomic64_inc(&binding->faults);
		pr_warn_ratelimited("volume %s: pick_read() of '%s' set hedge_us to %u; using the default\n",
				    binding->volume, binding->draft->policy, hedge_us);
		hedge_us = DSTB_HEDGE_DEFAULT;
	}
	return named && hedge_us == DSTB_HEDGE_DEFAULT ? DSTB_HEDGE_NEVER : hedge_us;
}

/**
 * dstb_pick_read() - choose the leg that serves a read
 * @binding:	the binding
 * @sector:	first sector, in the volume
 * @nr_sectors:	length
 * @legs:	the legs to choose from, all in sync
 * @nr_legs:	number of @legs: at least 2, or 1 with parity
 * @hedge_us:	gets microseconds, DSTB_HEDGE_DEFAULT or DSTB_HEDGE_NEVER
 *
 * A wrong answer of the policy is counted, and replaced by the default.
 *
 * Context: any but hard interrupts. The caller keeps the binding and the nodes alive.
 * Return: an index into @legs.
 */
u32 dstb_pick_read(struct dstb_binding *binding, u64 sector, u32 nr_sectors,
		   const struct dstb_pick_leg *legs, u32 nr_legs, u32 *hedge_us)
{
	struct dstb_draft *live;
	struct dstb_pick_ctx ctx DSTB_UNINITIALIZED;
	int leg = -1;

	*hedge_us = DSTB_HEDGE_DEFAULT;
	rcu_read_lock();
	live = rcu_dereference(binding->live);
	if (live && live->ops->pick_read) {
		ctx.pick.sector = sector;
		ctx.pick.nr_sectors = nr_sectors;
		ctx.pick.nr_legs = nr_legs;
		ctx.pick.hedge_us = DSTB_HEDGE_DEFAULT;
		ctx.pick.reserved = 0;
		ctx.legs = legs;
		ctx.draft = live;
		leg = live->ops->pick_read(&live->layout, &ctx.pick);
		*hedge_us = check_hedge(binding, ctx.pick.hedge_us, leg >= 0);
	}
	rcu_read_unlock();
	if (likely(leg >= 0 && leg < nr_legs))
		return leg;
	if (unlikely(leg >= 0))
		choice_fault(binding, "pick_read", leg, nr_legs);
	return dstb_default_pick_read(legs, nr_legs);
}
