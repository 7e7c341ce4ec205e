// SPDX-License-Identifier: GPL-2.0
/*
 * Counts the basic blocks of a module that was compiled with -fsanitize-coverage=trace-pc. KCOV
 * would see only the calling task, but a target runs in work items.
 *
 * A read of /sys/kernel/debug/cover returns the counters, and clears them.
 *
 * A child of vfork() is killed if it computes for long in that module, as by an impatient user.
 */
#include <linux/debugfs.h>
#include <linux/hash.h>
#include <linux/module.h>
#include <linux/sched/signal.h>

#define BITS		17
#define PATIENCE	BIT(23)	/* basic blocks */

static u8 counters[1 << BITS];
static unsigned long blocks;
static struct dentry *file;

void __sanitizer_cov_trace_pc(void);
void notrace __sanitizer_cov_trace_pc(void)
{
	u8 *counter = &counters[hash_long(_RET_IP_, BITS)];

	*counter += *counter != U8_MAX;
	if (!preemptible() || !current->vfork_done || current->flags & PF_KTHREAD)
		return;
	if (++blocks % PATIENCE == 0)
		send_sig(SIGKILL, current, 1);
}
EXPORT_SYMBOL(__sanitizer_cov_trace_pc);

static ssize_t cover_read(struct file *open, char __user *to, size_t len, loff_t *pos)
{
	ssize_t done = simple_read_from_buffer(to, len, pos, counters, sizeof(counters));

	memset(counters, 0, sizeof(counters));
	blocks = 0;
	return done;
}

static const struct file_operations cover_fops = { .owner = THIS_MODULE, .read = cover_read };

static int __init cover_init(void)
{
	file = debugfs_create_file("cover", 0400, NULL, NULL, &cover_fops);
	return PTR_ERR_OR_ZERO(file);
}
module_init(cover_init);

static void __exit cover_exit(void)
{
	debugfs_remove(file);
}
module_exit(cover_exit);

MODULE_DESCRIPTION("Coverage of a module, for fuzzing");
MODULE_LICENSE("GPL");
