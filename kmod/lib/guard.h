/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Sparse does not see that guard() unlocks, and reports each such function as unbalanced. So this
 * hides the lock from it too, as the kernel does for guard(rcu). Other locks are checked.
 */
#ifndef _DSTB_GUARD_H
#define _DSTB_GUARD_H

#include <linux/cleanup.h>

#ifdef __CHECKER__
#undef guard
#define guard(...) dstb_unseen_guard
#define dstb_unseen_guard(...) ((void)(0, ##__VA_ARGS__))
#endif

#endif /* _DSTB_GUARD_H */
