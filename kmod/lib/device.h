/* SPDX-License-Identifier: GPL-2.0 */
/*
 * How the block device of a volume relates to the rest of the system: its kernel name, the disks
 * that sysfs shows below it, its openers, and the network namespace that they keep alive.
 */
#ifndef _DSTB_DEVICE_H
#define _DSTB_DEVICE_H

#include <linux/blkdev.h>
#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/spinlock.h>

struct dstb_client;
struct net;

/**
 * struct dstb_device_link - a local disk that a volume uses
 * @list:	in the links of the device
 * @bdev:	the disk; NULL while this is in no list
 * @shown:	sysfs shows the link
 */
struct dstb_device_link {
	struct list_head list;
	struct block_device *bdev;
	bool shown;
};

/**
 * struct dstb_device - the block device of a volume
 * @number:	N of its kernel name, dstN; negative until it is added
 * @scanned:	no read of its partition table is due
 * @links_lock:	protects @disk and @links
 * @disk:	the device while it is in sysfs, else NULL
 * @links:	the local disks that the volume has open
 * @lock:	protects the following members
 * @openers:	how often the device and its partitions are open
 * @closed:	the volume is being stopped, so each new open fails
 * @net:	the network namespace that the openers keep alive, or NULL
 */
struct dstb_device {
	int number;
	bool scanned;
	struct mutex links_lock; /* protects disk, links */
	struct gendisk *disk;
	struct list_head links;
	spinlock_t lock; /* protects openers, closed, net */
	u32 openers;
	bool closed;
	struct net *net;
};

/* A write or a flush has failed, and nobody waits for it any more. Any context. */
static inline void dstb_disk_note_loss(struct block_device *bdev)
{
	errseq_set(&bdev->bd_mapping->wb_err, -EIO);
}

/* Returns a number that changes with @base, and after each dstb_disk_note_loss(). Any context. */
static inline u64 dstb_disk_instance(struct block_device *bdev, u64 base)
{
	errseq_t losses = 0;

	errseq_check_and_advance(&bdev->bd_mapping->wb_err, &losses);
	return base + ((u64)losses << 32);
}

void dstb_device_init(struct dstb_device *device);
void dstb_device_exit(struct dstb_device *device);
int dstb_device_add(struct dstb_device *device, struct gendisk *disk);
void dstb_device_scan(struct gendisk *disk);
void dstb_device_changed(struct dstb_device *device);
void dstb_device_del(struct dstb_device *device);
void dstb_device_link(struct dstb_device *device, struct dstb_device_link *link,
		      struct block_device *bdev);
void dstb_device_unlink(struct dstb_device *device, struct dstb_device_link *link);
int dstb_device_open(struct dstb_device *device, const struct dstb_client *client);
void dstb_device_release(struct dstb_device *device);
int dstb_device_close(struct dstb_device *device, bool force);

#endif /* _DSTB_DEVICE_H */
