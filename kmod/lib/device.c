// SPDX-License-Identifier: GPL-2.0
/*
 * The block device of a volume is called dstN, and its partitions dstNpM. So no name of a volume
 * can collide with a partition of another one. User space makes the links in /dev/dst.
 */
#include <linux/file.h>
#include <linux/blkdev.h>
#include <linux/idr.h>
#include <net/net_namespace.h>

#include "lib/client.h"
#include "lib/device.h"
#include "lib/fault.h"

static DEFINE_IDA(numbers);

/* ---- files in sysfs, for udev ---- */

static const struct dstb_client *client_of(struct device *dev)
{
	return dev_to_disk(dev)->private_data;
}

static ssize_t name_show(struct device *dev, struct device_attribute *attr, char *buf)
{
	return sysfs_emit(buf, "%s\n", client_of(dev)->name);
}
static DEVICE_ATTR_RO(name);

/* 1 if requests may have to wait. */
static ssize_t blocked_show(struct device *dev, struct device_attribute *attr, char *buf)
{
	return sysfs_emit(buf, "%d\n", client_of(dev)->is_blocked(client_of(dev)));
}
static DEVICE_ATTR_RO(blocked);

static ssize_t scan_contents_show(struct device *dev, struct device_attribute *attr, char *buf)
{
	return sysfs_emit(buf, "%d\n", READ_ONCE(client_of(dev)->scan_contents));
}
static DEVICE_ATTR_RO(scan_contents);

static ssize_t rollback_show(struct device *dev, struct device_attribute *attr, char *buf)
{
	return sysfs_emit(buf, "%d\n", READ_ONCE(client_of(dev)->rollback));
}
static DEVICE_ATTR_RO(rollback);

/* NVMe uses the same format for a namespace that has a UUID. */
static ssize_t wwid_show(struct device *dev, struct device_attribute *attr, char *buf)
{
	return sysfs_emit(buf, "uuid.%pUb\n", &client_of(dev)->uuid);
}
static DEVICE_ATTR_RO(wwid);

static struct attribute *attrs[] = {
	&dev_attr_name.attr, &dev_attr_blocked.attr, &dev_attr_scan_contents.attr,
	&dev_attr_rollback.attr, &dev_attr_wwid.attr, NULL,
};

static const struct attribute_group group = { .name = "dst", .attrs = attrs };
static const struct attribute_group *groups[] = { &group, NULL };

/* ---- links to the underlying disks ---- */

/* A disk that returns gets its old name, while another node may still have the dead one open. */
static bool is_name_shown(const struct dstb_device *device, const struct block_device *bdev)
{
	const struct dstb_device_link *link;

	list_for_each_entry(link, &device->links, list)
		if (link->shown && link->bdev != bdev &&
		    !strcmp(dev_name(&link->bdev->bd_device), dev_name(&bdev->bd_device)))
			return true;
	return false;
}

/*
 * The block layer links only disks that are open exclusively. The disk of a shared export is not. A
 * missing link is no error: only programs like lsblk read it.
 */
static void show_link(struct dstb_device *device, struct dstb_device_link *link)
{
	link->shown = device->disk && READ_ONCE(link->bdev->bd_holder) &&
		      !is_name_shown(device, link->bdev) &&
		      !bd_link_disk_holder(link->bdev, device->disk);
}

static void hide_link(struct dstb_device *device, struct dstb_device_link *link)
{
	if (link->shown)
		bd_unlink_disk_holder(link->bdev, device->disk);
	link->shown = false;
}

/**
 * dstb_device_link() - show in sysfs that the volume uses a disk
 * @device:	the device; it need not be added yet
 * @link:	memory for the link
 * @bdev:	the disk; it must stay open until dstb_device_unlink()
 *
 * Context: process, may sleep.
 */
void dstb_device_link(struct dstb_device *device, struct dstb_device_link *link,
		      struct block_device *bdev)
{
	guard(mutex)(&device->links_lock);
	link->bdev = bdev;
	list_add_tail(&link->list, &device->links);
	show_link(device, link);
}

/**
 * dstb_device_unlink() - the reverse of dstb_device_link()
 * @device:	the device
 * @link:	the link; nothing happens if it is not in use
 *
 * Context: process, may sleep.
 */
void dstb_device_unlink(struct dstb_device *device, struct dstb_device_link *link)
{
	guard(mutex)(&device->links_lock);
	if (!link->bdev)
		return;
	hide_link(device, link);
	list_del(&link->list);
	link->bdev = NULL;
}

/* ---- openers ---- */

static void release_net(struct dstb_device *device)
{
	if (device->net)
		put_net(device->net);
	device->net = NULL;
}

/**
 * dstb_device_open() - count an opener
 * @device:	the device
 * @client:	its volume
 *
 * The end of a namespace stops its volumes. An open device keeps the namespace alive, so a mounted
 * file system does not lose its device.
 *
 * Context: process.
 * Return: 0, or -ENXIO during a stop or a rollback. Not -EBUSY: udev would run no rules.
 */
int dstb_device_open(struct dstb_device *device, const struct dstb_client *client)
{
	int err = 0;

	spin_lock(&device->lock);
	if (READ_ONCE(client->rollback) && READ_ONCE(client->sole_opener) != dstb_process_id())
		err = -ENXIO;
	else if (!device->closed && !device->net)
		device->net = maybe_get_net(client->net);
	if (!err && !device->net)
		err = -ENXIO;
	if (!err)
		device->openers++;
	spin_unlock(&device->lock);
	return err;
}

/**
 * dstb_device_release() - the reverse of dstb_device_open()
 * @device:	the device
 *
 * Context: process.
 */
void dstb_device_release(struct dstb_device *device)
{
	spin_lock(&device->lock);
	if (!--device->openers)
		release_net(device);
	spin_unlock(&device->lock);
}

/**
 * dstb_device_close() - refuse new openers, because the volume will be stopped
 * @device:	the device
 * @force:	also if it is open
 *
 * Context: process.
 * Return: 0 for the one caller that may stop the volume; -EBUSY if the device is open; -EALREADY if
 * it was closed before.
 */
int dstb_device_close(struct dstb_device *device, bool force)
{
	int err = 0;

	spin_lock(&device->lock);
	if (device->closed) {
		err = -EALREADY;
	} else if (device->openers && !force) {
		err = -EBUSY;
	} else {
		device->closed = true;
		release_net(device);
	}
	spin_unlock(&device->lock);
	return err;
}

/* ---- setup and teardown ---- */

/**
 * dstb_device_init() - prepare a device
 * @device:	zeroed memory
 *
 * Context: any.
 */
void dstb_device_init(struct dstb_device *device)
{
	device->number = -1;
	mutex_init(&device->links_lock);
	INIT_LIST_HEAD(&device->links);
	spin_lock_init(&device->lock);
}

/**
 * dstb_device_add() - name a disk, and add it to the system
 * @device:	the device
 * @disk:	its disk, ready for requests. Its private_data is a struct dstb_client
 *
 * This reads nothing from the disk: dstb_device_scan() must follow.
 *
 * Context: process, may sleep.
 * Return: 0 or a negative errno.
 */
int dstb_device_add(struct dstb_device *device, struct gendisk *disk)
{
	struct dstb_device_link *link;
	int err;

	device->number = ida_alloc(&numbers, GFP_KERNEL);
	if (device->number < 0)
		return device->number;
	snprintf(disk->disk_name, DISK_NAME_LEN, "dst%d", device->number);
	set_bit(GD_SUPPRESS_PART_SCAN, &disk->state);
	if (dstb_fault_any_buffers)
		disk->queue->limits.dma_alignment = 1;
	err = device_add_disk(NULL, disk, disk->flags & GENHD_FL_HIDDEN ? NULL : groups);
	if (err)
		return err;
	mutex_lock(&device->links_lock);
	device->disk = disk;
	list_for_each_entry(link, &device->links, list)
		show_link(device, link);
	mutex_unlock(&device->links_lock);
	return 0;
}

/**
 * dstb_device_scan() - add or remove the partitions of a disk, as its client's scan_contents says
 * @disk:	the disk, which was added; it may have been deleted since
 *
 * While a partition is open, all of them stay. Each later open of the disk tries again.
 *
 * Context: process; sleeps until the reads have ended.
 */
void dstb_device_scan(struct gendisk *disk)
{
	const struct dstb_client *client = disk->private_data;
	static DEFINE_SPINLOCK(lock); /* the last of two callers must see the last setting */
	struct file *file;

	if (disk->flags & GENHD_FL_HIDDEN)
		return;
	scoped_guard(spinlock, &lock) {
		if (READ_ONCE(client->scan_contents))
			clear_bit(GD_SUPPRESS_PART_SCAN, &disk->state);
		else if (test_and_set_bit(GD_SUPPRESS_PART_SCAN, &disk->state))
			return;
	}
	/* The next open scans. This is what device_add_disk() would have done. */
	set_bit(GD_NEED_PART_SCAN, &disk->state);
	file = bdev_file_open_by_dev(disk_devt(disk), BLK_OPEN_READ, NULL, NULL);
	/* A worker's fput() is deferred, and a stop would find the disk in use. */
	if (!IS_ERR(file))
		__fput_sync(file);
}

/**
 * dstb_device_changed() - make udev look at the device and its partitions again
 * @device:	the device; it may have been deleted
 *
 * Context: process, may sleep.
 */
void dstb_device_changed(struct dstb_device *device)
{
	guard(mutex)(&device->links_lock);
	if (device->disk)
		disk_uevent(device->disk, KOBJ_CHANGE);
}

/**
 * dstb_device_del() - the reverse of dstb_device_add()
 * @device:	the device
 *
 * Context: process, may sleep.
 */
void dstb_device_del(struct dstb_device *device)
{
	struct gendisk *disk = device->disk;
	struct dstb_device_link *link;

	mutex_lock(&device->links_lock);
	list_for_each_entry(link, &device->links, list)
		hide_link(device, link);
	device->disk = NULL;
	mutex_unlock(&device->links_lock);
	del_gendisk(disk);
}

/**
 * dstb_device_exit() - release the name dstN
 * @device:	the device; its disk is freed. Until then, a file system that is still mounted after
 *		a forced stop uses the name in /sys/fs
 *
 * Context: any.
 */
void dstb_device_exit(struct dstb_device *device)
{
	if (device->number >= 0)
		ida_free(&numbers, device->number);
}
