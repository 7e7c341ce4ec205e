// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps the last writer of an export in a file: see arbiter/last_writer.c. The kernel's SCSI target
 * keeps its reservations like this. The file is in the mounts of the host, not of a container.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/file.h>
#include <linux/fs.h>

#include "lib/compat.h"
#include "lib/work.h"
#include "target/target.h"

/* Reads the file into @id, or writes a nonzero @id to it. Returns 0 or a negative errno. */
static int transfer(const struct dstb_export *exp, __le64 *id)
{
	int flags = O_NOFOLLOW | O_NONBLOCK | (*id ? O_WRONLY | O_CREAT | O_SYNC : O_RDONLY);
	char path[sizeof(DST_WRITERS_FOLDER) + DSTB_EXPORT_NAME_LEN];
	struct file *file;
	loff_t pos = 0;
	ssize_t done;

	scnprintf(path, sizeof(path), DST_WRITERS_FOLDER "/%s", exp->arb.config.name);
	file = dstb_open_host_file(path, flags, 0600);
	if (IS_ERR(file))
		return PTR_ERR(file);
	done = *id ? kernel_write(file, id, sizeof(*id), &pos) :
		     kernel_read(file, id, sizeof(*id), &pos);
	fput(file);
	return done < 0 ? done : done == sizeof(*id) ? 0 : -EIO;
}

static void load_fn(struct work_struct *work)
{
	struct dstb_export *exp = container_of(work, struct dstb_export, writer_work);
	__le64 id = 0;

	if (!transfer(exp, &id))
		dstb_writer_loaded(&exp->arb, le64_to_cpu(id));
}

static void store_fn(struct work_struct *work)
{
	struct dstb_export *exp = container_of(work, struct dstb_export, writer_work);
	__le64 id = cpu_to_le64(exp->arb.writer.wanted);
	int err = transfer(exp, &id);

	if (err)
		pr_warn_ratelimited("export %s: can't store its writer in %s (error %d). Make that folder writable\n",
				    exp->arb.config.name, DST_WRITERS_FOLDER, -err);
	guard(mutex)(&dstb_target_lock);
	dstb_writer_stored(&exp->arb, !err);
}

/* Reads the last writer of an export that is being added. Sleeps, without dstb_target_lock. */
void dstb_writer_file_load(struct dstb_export *exp)
{
	INIT_WORK(&exp->writer_work, load_fn);
	queue_work(dstb_run_wq, &exp->writer_work);
	flush_work(&exp->writer_work);
	INIT_WORK(&exp->writer_work, store_fn);
}

/* The store_writer() of the arbiter. Needs dstb_target_lock. */
void dstb_writer_file_store(struct dstb_arbiter *arb)
{
	struct dstb_export *exp = container_of(arb, struct dstb_export, arb);

	queue_work(dstb_run_wq, &exp->writer_work);
}
