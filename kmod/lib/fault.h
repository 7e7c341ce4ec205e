/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Fault points let tests inject errors, and hold race windows open. They exist only in a module
 * that was built with FAULT_POINTS=1, and are off until a test sets them. A delay ends early when
 * it is set to 0.
 *
 * Each volume has its own in /sys/kernel/debug/dst/faults/VOLUME. All exports share
 * /sys/kernel/debug/dst/target_*.
 */
#ifndef _DSTB_FAULT_H
#define _DSTB_FAULT_H

#include <linux/atomic.h>
#include <linux/bits.h>
#include <linux/jump_label.h>
#include <linux/minmax.h>
#include <linux/types.h>

struct dentry;

/**
 * struct dstb_faults - the fault points of a volume, or of all exports; 0 means off
 * @intent_ms:	delay after the bit of a region is durable, before the data is written
 * @commit_before_ms: delay before a new record is written
 * @commit_after_ms: delay after a new record is written, before it counts as committed
 * @super_sectors: tears each write of a superblock after this many sectors
 * @lost_ms:	delay after a node is found to be lost, before its session ends
 * @region_ms:	delay after the resync has copied a region, before it counts as copied
 * @bye_ms:	delay before a received BYE is handled. It does not apply to plain TCP, whose
 *		receiver may not sleep
 * @reply_ms:	at the target: delay while a reply with data is sent
 * @hold_legs:	the legs for node n are held back while bit n is set
 * @lose_reply:	enum dst_wire_op: the next reply to such a command is dropped, which resets this
 * @backlog_bytes: a backlog that has so many bytes gets no more memory for data
 * @waiting:	number of tasks that are in a delay now; read-only
 * @release:	called when @hold_legs has changed
 * @dir:	the folder
 */
struct dstb_faults {
	u32 intent_ms;
	u32 commit_before_ms;
	u32 commit_after_ms;
	u32 super_sectors;
	u32 lost_ms;
	u32 region_ms;
	u32 bye_ms;
	u32 reply_ms;
	u32 hold_legs;
	u32 lose_reply;
	u32 backlog_bytes;
	atomic_t waiting;
	void (*release)(struct dstb_faults *faults);
	struct dentry *dir;
};

/* RFC 8446, 5.5: a key of AES-GCM is good for 2^24.5 records of 16 KiB, which is 362 GiB. */
#define DSTB_REKEY_BYTES	(256ULL << 30)

#ifdef DSTB_FAULT_POINTS

extern struct dstb_faults dstb_target_faults;

/*
 * Each network namespace stands for a machine: volumes of two of them may have the same name and
 * uuid. The folder with the fault points of a volume then has its kernel name, dstN.
 */
extern bool dstb_fault_machines;

/* The lightest load starts the background zeroing, makes bits hot, and is first-write data. */
extern bool dstb_fault_eager;

/* The block layer lets unaligned buffers pass to new devices, as Linux 6.18 to 7.1 do. */
extern bool dstb_fault_any_buffers;

/* See dstb_release() and dstb_newest_format(). */
extern u8 dstb_fault_releases, dstb_fault_format;

/* The pools of the target can't grow, as if there were no free memory. */
extern bool dstb_target_no_pages;
#define dstb_fault_no_pages()	READ_ONCE(dstb_target_no_pages)

/* New connections behave as on a kernel that was built without TLS. */
extern bool dstb_fault_no_records;

/* An encrypted connection gets new keys after so many bytes. Tests lower this. */
extern u64 dstb_rekey_bytes;

DECLARE_STATIC_KEY_FALSE(dstb_fault_used);

void dstb_fault_wait_slow(struct dstb_faults *faults, const u32 *ms);

/* Sleeps for the delay @ms, which is a member of @faults. Context: process. */
static inline void dstb_fault_wait(struct dstb_faults *faults, const u32 *ms)
{
	if (unlikely(READ_ONCE(*ms)))
		dstb_fault_wait_slow(faults, ms);
}

/* Returns true if regions must be copied one by one, so that each gets its own delay. */
static inline bool dstb_fault_slows_regions(const struct dstb_faults *faults)
{
	return READ_ONCE(faults->region_ms);
}

/* Returns true if the legs for the node with this index must be held back. */
static inline bool dstb_fault_hold(const struct dstb_faults *faults, u32 node)
{
	return static_branch_unlikely(&dstb_fault_used) && node < 32 &&
	       READ_ONCE(faults->hold_legs) & BIT(node);
}

/* Returns true, once, if a reply to @op (enum dst_wire_op) must be dropped. */
static inline bool dstb_fault_lose(struct dstb_faults *faults, u8 op)
{
	return static_branch_unlikely(&dstb_fault_used) &&
	       cmpxchg(&faults->lose_reply, op, 0) == op;
}

/* Returns how many of the @nr sectors of a superblock are written. */
static inline u32 dstb_fault_tear(const struct dstb_faults *faults, u32 nr)
{
	return min_not_zero(nr, faults->super_sectors);
}

/* Returns true if a backlog of @bytes gets no more memory for data. */
static inline bool dstb_fault_backlog_full(const struct dstb_faults *faults, u64 bytes)
{
	return bytes >= (READ_ONCE(faults->backlog_bytes) ?: U64_MAX);
}

void dstb_fault_module_init(struct dentry *root);
void dstb_fault_add(struct dstb_faults *faults, const char *name,
		    void (*release)(struct dstb_faults *faults));
void dstb_fault_remove(struct dstb_faults *faults);

#else /* DSTB_FAULT_POINTS */

#define dstb_fault_machines	false
#define dstb_fault_eager	false
#define dstb_fault_any_buffers	false
#define dstb_fault_no_pages()	false
#define dstb_fault_no_records	false
#define dstb_rekey_bytes	DSTB_REKEY_BYTES
/* A macro, because an argument may be dstb_target_faults, which does not exist. */
#define dstb_fault_wait(...)	do {} while (0)

static inline bool dstb_fault_slows_regions(const struct dstb_faults *faults)
{
	return false;
}

static inline bool dstb_fault_hold(const struct dstb_faults *faults, u32 node)
{
	return false;
}

static inline bool dstb_fault_lose(struct dstb_faults *faults, u8 op)
{
	return false;
}

static inline u32 dstb_fault_tear(const struct dstb_faults *faults, u32 nr)
{
	return nr;
}

static inline bool dstb_fault_backlog_full(const struct dstb_faults *faults, u64 bytes)
{
	return false;
}

static inline void dstb_fault_module_init(struct dentry *root)
{
}

static inline void dstb_fault_add(struct dstb_faults *faults, const char *name,
				  void (*release)(struct dstb_faults *faults))
{
}

static inline void dstb_fault_remove(struct dstb_faults *faults)
{
}

#endif /* DSTB_FAULT_POINTS */

#endif /* _DSTB_FAULT_H */
