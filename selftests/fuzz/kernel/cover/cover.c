// SPDX-License-Identifier: GPL-2.0
/*
 * Counts the basic blocks of a module that was compiled with -fsanitize-coverage=trace-pc. KCOV
 * would see only the calling task, but a target runs in work items.
 *
 * A read of /sys/kernel/debug/cover returns the counters, and clears them. The file "reached"
 * beside it names the function of each block that has run.
 *
 * A child of vfork() is killed if it computes for long in that module, as by an impatient user.
 */
#include <linux/debugfs.h>
#include <linux/hash.h>
#include <linux/module.h>
#include <linux/sched/signal.h>
#include <linux/seq_file.h>

#define BITS		17
#define PATIENCE	BIT(23)	/* basic blocks */

static u8 counters[1 << BITS];
static unsigned long places[1 << BITS], blocks;
static struct dentry *file, *reached;

void __sanitizer_cov_trace_pc(void);
void notrace __sanitizer_cov_trace_pc(void)
{
	u8 *counter = &counters[hash_long(_RET_IP_, BITS)];

	if (!*counter)
		places[counter - counters] = _RET_IP_;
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

static int reached_show(struct seq_file *out, void *unused)
{
	for (u32 i = 0; i < ARRAY_SIZE(places); i++)
		if (places[i])
			seq_printf(out, "%ps\n", (void *)places[i]);
	return 0;
}

/* With a small buffer, seq_file would look all names up again and again. */
static int reached_open(struct inode *inode, struct file *open)
{
	return single_open_size(open, reached_show, NULL, SZ_2M);
}

static const struct file_operations reached_fops = {
	.owner = THIS_MODULE, .open = reached_open, .read = seq_read, .release = single_release,
};

static int __init cover_init(void)
{
	reached = debugfs_create_file("reached", 0400, NULL, NULL, &reached_fops);
	file = debugfs_create_file("cover", 0400, NULL, NULL, &cover_fops);
	return PTR_ERR_OR_ZERO(file);
}
module_init(cover_init);

static void __exit cover_exit(void)
{
	debugfs_remove(reached);
	debugfs_remove(file);
}
module_exit(cover_exit);

MODULE_DESCRIPTION("Coverage of a module, for fuzzing");
MODULE_LICENSE("GPL");
