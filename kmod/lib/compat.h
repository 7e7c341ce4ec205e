/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Every difference between the kernels that DST supports (6.12 and newer), and nothing else. A
 * difference shows by a macro of the kernel, or by a probe in probes.c.
 */
#ifndef _DSTB_COMPAT_H
#define _DSTB_COMPAT_H

#include <crypto/chacha20poly1305.h>
#include <crypto/curve25519.h>
#include <crypto/hmac.h>
#include <crypto/sha2.h>
#include <linux/bio.h>
#include <linux/blk-mq.h>
#include <linux/blkdev.h>
#include <linux/btf.h>
#include <linux/dcache.h>
#include <linux/fs.h>
#include <linux/hrtimer.h>
#include <linux/namei.h>
#include <linux/net.h>
#include <linux/raid/pq.h>
#include <linux/raid/xor.h>
#include <linux/socket.h>
#include <linux/workqueue.h>
#include <net/net_namespace.h>
#include <net/netlink.h>

#include "probes.h"

/*
 * Debian's kernels zero all stack variables. This exempts a large variable on the path of each
 * request. The code must write it before it reads it.
 */
#if __has_attribute(__uninitialized__)
#define DSTB_UNINITIALIZED __attribute__((__uninitialized__))
#else
#define DSTB_UNINITIALIZED
#endif

/* Trusted arguments are every kfunc's default since 7.0. */
#ifndef KF_TRUSTED_ARGS
#define KF_TRUSTED_ARGS 0
#endif

#ifndef NLA_POLICY_MAX_LEN
#define NLA_POLICY_MAX_LEN(_len) NLA_POLICY_MAX(NLA_BINARY, _len)
#endif

/* New in 6.17 and 6.12.97. Before, a workqueue without WQ_UNBOUND was per CPU. */
#ifndef DSTB_HAS_WQ_PERCPU
#define WQ_PERCPU 0
#endif

/* Addresses of no fixed size got a type of their own in 6.19. The result suits both types. */
static inline void *dstb_sockaddr(struct sockaddr_storage *ss)
{
	return ss;
}

/* 6.17 added a limit for zeroes that unmap. It must be 0 or equal max_write_zeroes_sectors. */
static inline void dstb_limits_no_unmap_zeroes(struct queue_limits *lim)
{
#ifdef DSTB_HAS_UNMAP_ZEROES
	lim->max_hw_wzeroes_unmap_sectors = 0;
#endif
}

/* New in 6.14, and in later releases of 6.12. */
#ifndef DSTB_HAS_UPDATE_FROZEN
static inline int queue_limits_commit_update_frozen(struct request_queue *queue,
						    struct queue_limits *lim)
{
	int err;

	blk_mq_freeze_queue(queue);
	err = queue_limits_commit_update(queue, lim);
	blk_mq_unfreeze_queue(queue);
	return err;
}
#endif

/* The RAID6 library of 7.3 has functions in place of pointers. */
#ifndef RAID6_MIN_DISKS
#define raid6_gen_syndrome	raid6_call.gen_syndrome
#define raid6_recov_2data	raid6_2data_recov
#define raid6_recov_datap	raid6_datap_recov
#endif

/* Adds @nr sources to @to. Older kernels take only a few at a time. Process context. */
static inline void dstb_xor(void *to, void **sources, u32 nr, u32 bytes)
{
#ifdef MAX_XOR_BLOCKS
	for (u32 i = 0; i < nr; i += MAX_XOR_BLOCKS)
		xor_blocks(min_t(u32, nr - i, MAX_XOR_BLOCKS), bytes, to, sources + i);
#else
	xor_gen(to, sources, nr, bytes);
#endif
}

/* HMAC-SHA256 (RFC 2104) with a key of 32 bytes. Before 6.17, the kernel's own needs memory. */
static inline void dstb_hmac(const u8 *key, const void *data, size_t len, u8 *mac)
{
#ifdef DSTB_HAS_HMAC_LIBRARY
	hmac_sha256_usingrawkey(key, SHA256_DIGEST_SIZE, data, len, mac);
#else
	u8 block[SHA256_BLOCK_SIZE];
	struct sha256_state state;

	for (int outer = 0; outer < 2; outer++) {
		memset(block, outer ? HMAC_OPAD_VALUE : HMAC_IPAD_VALUE, sizeof(block));
		for (int i = 0; i < SHA256_DIGEST_SIZE; i++)
			block[i] ^= key[i];
		sha256_init(&state);
		sha256_update(&state, block, sizeof(block));
		sha256_update(&state, outer ? mac : data, outer ? SHA256_DIGEST_SIZE : len);
		sha256_final(&state, mac);
	}
	memzero_explicit(block, sizeof(block));
#endif
}

/* Distributions have the two libraries for WireGuard. A kernel without them sends in the clear. */
#define DSTB_CAN_ENCRYPT	(IS_ENABLED(CONFIG_TLS) && \
				 IS_REACHABLE(CONFIG_CRYPTO_LIB_CURVE25519) && \
				 IS_REACHABLE(CONFIG_CRYPTO_LIB_CHACHA20POLY1305))

/* X25519 (RFC 7748). A @point of NULL is the base point. Returns false if the result is zero. */
static inline bool dstb_x25519(u8 *result, const u8 *secret, const u8 *point)
{
	return DSTB_CAN_ENCRYPT && (point ? curve25519(result, secret, point) :
					    curve25519_generate_public(result, secret));
}

/*
 * ChaCha20-Poly1305 (RFC 8439) in place, with the nonce 0, and a @hash of 32 bytes as associated
 * data. The tag follows the @len bytes of @text. Returns false if it is wrong.
 */
static inline bool dstb_aead(bool seal, const u8 *key, const u8 *hash, u8 *text, size_t len)
{
	if (DSTB_CAN_ENCRYPT && seal)
		chacha20poly1305_encrypt(text, text, len, hash, SHA256_DIGEST_SIZE, 0, key);
	return DSTB_CAN_ENCRYPT &&
	       (seal || chacha20poly1305_decrypt(text, text, len + CHACHA20POLY1305_AUTHTAG_SIZE,
						 hash, SHA256_DIGEST_SIZE, 0, key));
}

/* Sets up a timer for relative times. hrtimer_setup() is new in 6.13. */
static inline void dstb_hrtimer_setup(struct hrtimer *timer,
				      enum hrtimer_restart (*fn)(struct hrtimer *timer))
{
#ifdef DSTB_HAS_HRTIMER_SETUP
	hrtimer_setup(timer, fn, CLOCK_MONOTONIC, HRTIMER_MODE_REL);
#else
	hrtimer_init(timer, CLOCK_MONOTONIC, HRTIMER_MODE_REL);
	timer->function = fn;
#endif
}

/* Like bio_split(), but heeds REQ_NOWAIT. Returns NULL on failure, also on newer kernels. */
static inline struct bio *dstb_bio_split(struct bio *bio, int sectors, struct bio_set *bs)
{
	gfp_t gfp = bio->bi_opf & REQ_NOWAIT ? GFP_NOWAIT | __GFP_NOWARN : GFP_NOIO;
	struct bio *front = bio_split(bio, sectors, gfp, bs);

	return IS_ERR(front) ? NULL : front;
}

/**
 * dstb_paths_begin() - make a kernel thread look up paths from the root of init
 *
 * On 7.x a kernel thread has an empty root directory. Other tasks keep their own root.
 *
 * Return: the argument for dstb_paths_end().
 */
static inline struct fs_struct *dstb_paths_begin(void)
{
#ifdef scoped_with_init_fs
	return current->flags & PF_KTHREAD ? __override_init_fs() : NULL;
#else
	return NULL;
#endif
}

/**
 * dstb_paths_end() - restore the root of the thread
 * @own:	the result of dstb_paths_begin()
 */
static inline void dstb_paths_end(struct fs_struct *own)
{
#ifdef scoped_with_init_fs
	if (own)
		__revert_init_fs(own);
#endif
}

/**
 * dstb_start_removing() - start_removing_dentry(), also for kernels before 6.19
 * @parent:	the directory; locked on success
 * @child:	the entry to remove
 *
 * Return: @child with one more reference, or an ERR_PTR if it is no longer in @parent.
 */
static inline struct dentry *dstb_start_removing(struct dentry *parent, struct dentry *child)
{
#ifdef DSTB_HAS_START_REMOVING
	return start_removing_dentry(parent, child);
#else
	inode_lock_nested(d_inode(parent), I_MUTEX_PARENT);
	if (child->d_parent == parent && !d_unhashed(child))
		return dget(child);
	inode_unlock(d_inode(parent));
	return ERR_PTR(-EINVAL);
#endif
}

/**
 * dstb_end_removing() - unlock the directory, and drop the reference on the entry
 * @parent:	the directory
 * @child:	the result of dstb_start_removing()
 */
static inline void dstb_end_removing(struct dentry *parent, struct dentry *child)
{
#ifdef DSTB_HAS_START_REMOVING
	end_removing(child);
#else
	inode_unlock(d_inode(parent));
	dput(child);
#endif
}

#endif /* _DSTB_COMPAT_H */
