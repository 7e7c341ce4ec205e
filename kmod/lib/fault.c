// SPDX-License-Identifier: GPL-2.0
/*
 * The debugfs files of the fault points.
 */
#include <linux/debugfs.h>
#include <linux/jiffies.h>

#include "lib/fault.h"
#include "lib/wait.h"

DEFINE_STATIC_KEY_FALSE(dstb_fault_used);

/* The fault points of all exports. They use only reply_ms. */
struct dstb_faults dstb_target_faults;

bool dstb_fault_machines;
bool dstb_fault_eager;
bool dstb_fault_any_buffers;
u8 dstb_fault_releases, dstb_fault_format;
bool dstb_target_no_pages;
bool dstb_fault_no_records;
u64 dstb_rekey_bytes = DSTB_REKEY_BYTES;

static DECLARE_WAIT_QUEUE_HEAD(delay_changed);
static struct dentry *faults_dir;
static u32 first_region_ms; /* region_ms of volumes that are made from now on */

/* A test ends the wait early if it shortens @ms. */
void dstb_fault_wait_slow(struct dstb_faults *faults, const u32 *ms)
{
	unsigned long begin = jiffies;
	u32 seen;

	atomic_inc(&faults->waiting);
	do {
		seen = READ_ONCE(*ms);
	} while (wait_event_idle_timeout(delay_changed, READ_ONCE(*ms) != seen,
					 dstb_time_left(begin + msecs_to_jiffies(seen))));
	atomic_dec(&faults->waiting);
}

static int delay_get(void *ms, u64 *value)
{
	*value = READ_ONCE(*(u32 *)ms);
	return 0;
}

static int delay_set(void *ms, u64 value)
{
	WRITE_ONCE(*(u32 *)ms, value);
	wake_up_all(&delay_changed);
	return 0;
}
DEFINE_DEBUGFS_ATTRIBUTE(delay_fops, delay_get, delay_set, "%llu\n");

static void add_delay(const char *name, struct dentry *dir, u32 *ms)
{
	debugfs_create_file_unsafe(name, 0600, dir, ms, &delay_fops);
}

static int holds_get(void *data, u64 *value)
{
	struct dstb_faults *faults = data;

	*value = faults->hold_legs;
	return 0;
}

static int holds_set(void *data, u64 value)
{
	struct dstb_faults *faults = data;

	/* The key is never disabled again, because only tests get here. */
	static_branch_enable(&dstb_fault_used);
	WRITE_ONCE(faults->hold_legs, value);
	faults->release(faults);
	return 0;
}
DEFINE_DEBUGFS_ATTRIBUTE(holds_fops, holds_get, holds_set, "%llu\n");

static int lose_get(void *data, u64 *value)
{
	struct dstb_faults *faults = data;

	*value = READ_ONCE(faults->lose_reply);
	return 0;
}

static int lose_set(void *data, u64 value)
{
	struct dstb_faults *faults = data;

	static_branch_enable(&dstb_fault_used);
	WRITE_ONCE(faults->lose_reply, value);
	return 0;
}
DEFINE_DEBUGFS_ATTRIBUTE(lose_fops, lose_get, lose_set, "%llu\n");

/**
 * dstb_fault_module_init() - create the global fault points, and the folder for those of volumes
 * @root:	the module's folder in debugfs. Its removal also removes these files
 */
void dstb_fault_module_init(struct dentry *root)
{
	faults_dir = debugfs_create_dir("faults", root);
	debugfs_create_u32("first_region_ms", 0600, root, &first_region_ms);
	add_delay("target_reply_ms", root, &dstb_target_faults.reply_ms);
	debugfs_create_atomic_t("target_waiting", 0400, root, &dstb_target_faults.waiting);
	debugfs_create_bool("target_no_pages", 0600, root, &dstb_target_no_pages);
	debugfs_create_bool("machines", 0600, root, &dstb_fault_machines);
	debugfs_create_bool("eager", 0600, root, &dstb_fault_eager);
	debugfs_create_bool("any_buffers", 0600, root, &dstb_fault_any_buffers);
	debugfs_create_u8("releases", 0600, root, &dstb_fault_releases);
	debugfs_create_u8("format", 0600, root, &dstb_fault_format);
	debugfs_create_bool("no_records", 0600, root, &dstb_fault_no_records);
	debugfs_create_u64("rekey_bytes", 0600, root, &dstb_rekey_bytes);
}

/**
 * dstb_fault_add() - create the folder with the fault points of a volume
 * @faults:	its fault points
 * @name:	of the folder
 * @release:	starts the legs that are no longer held
 *
 * Context: process, may sleep.
 */
void dstb_fault_add(struct dstb_faults *faults, const char *name,
		    void (*release)(struct dstb_faults *faults))
{
	faults->release = release;
	faults->region_ms = READ_ONCE(first_region_ms);
	faults->dir = debugfs_create_dir(name, faults_dir);
	add_delay("intent_ms", faults->dir, &faults->intent_ms);
	add_delay("commit_before_ms", faults->dir, &faults->commit_before_ms);
	add_delay("commit_after_ms", faults->dir, &faults->commit_after_ms);
	add_delay("lost_ms", faults->dir, &faults->lost_ms);
	debugfs_create_u32("super_sectors", 0600, faults->dir, &faults->super_sectors);
	add_delay("region_ms", faults->dir, &faults->region_ms);
	add_delay("bye_ms", faults->dir, &faults->bye_ms);
	debugfs_create_u32("backlog_bytes", 0600, faults->dir, &faults->backlog_bytes);
	debugfs_create_atomic_t("waiting", 0400, faults->dir, &faults->waiting);
	debugfs_create_file_unsafe("hold_legs", 0600, faults->dir, faults, &holds_fops);
	debugfs_create_file_unsafe("lose_reply", 0600, faults->dir, faults, &lose_fops);
}

/**
 * dstb_fault_remove() - remove the folder of a volume, and end all waits at its fault points
 * @faults:	of a volume that still has its nodes
 *
 * Context: process, may sleep.
 */
void dstb_fault_remove(struct dstb_faults *faults)
{
	debugfs_remove(faults->dir);
	faults->dir = NULL;
	/* Without the files, a test can no longer end these waits. */
	WRITE_ONCE(faults->intent_ms, 0);
	WRITE_ONCE(faults->commit_before_ms, 0);
	WRITE_ONCE(faults->commit_after_ms, 0);
	WRITE_ONCE(faults->lost_ms, 0);
	WRITE_ONCE(faults->region_ms, 0);
	WRITE_ONCE(faults->bye_ms, 0);
	wake_up_all(&delay_changed);
}
