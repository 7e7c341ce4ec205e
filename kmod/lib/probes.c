// SPDX-License-Identifier: GPL-2.0
/*
 * Finds out which interfaces a kernel has. Its version does not tell, because distributions
 * backport them. Kbuild compiles this once for each probe, and defines DSTB_HAS_NAME in probes.h if
 * that succeeds. This file is no part of the module.
 */
#include <crypto/sha2.h>
#include <linux/blkdev.h>
#include <linux/hrtimer.h>
#include <linux/namei.h>
#include <linux/workqueue.h>

static __maybe_unused size_t probe(void)
{
#if defined(PROBE_HRTIMER_SETUP)
	return (size_t)hrtimer_setup;
#elif defined(PROBE_UNMAP_ZEROES)
	return offsetof(struct queue_limits, max_hw_wzeroes_unmap_sectors);
#elif defined(PROBE_START_REMOVING)
	return (size_t)start_removing_dentry;
#elif defined(PROBE_HMAC_LIBRARY)
	return (size_t)hmac_sha256_usingrawkey;
#elif defined(PROBE_WQ_PERCPU)
	return WQ_PERCPU;
#elif defined(PROBE_UPDATE_FROZEN)
	return (size_t)queue_limits_commit_update_frozen;
#else
	return 0;
#endif
}
