// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes superblocks. format/superblock.c encodes them, and recovery/ interprets them.
 *
 * A disk has two superblocks. They get the same contents, one after the other. So a torn write
 * leaves one intact, and a sector that goes bad later does not take a vote back.
 *
 * store.c calls dstb_super_write() and dstb_super_promise(), one at a time for each node. The other
 * I/O needs life->lock once the volume has started.
 */
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/vmalloc.h>

#include "members/area.h"
#include "members/members.h"

#define BUF_BYTES	(DSTB_SUPER_BUF_SECTORS << SECTOR_SHIFT)

/* ---- reading ---- */

/* Reads up to the first bad block of one superblock. The rest stays zero. */
static blk_status_t read_blocks(struct dstb_endpoint *ep, struct dstb_meta_io mio, u32 copy)
{
	u32 at = copy * DST_DISK_SUPER_SECTORS, i;

	mio.sector = at;
	mio.nr_sectors = BLOCK_SECTORS;
	mio.buf += at << SECTOR_SHIFT;
	for (i = 0; i < DST_DISK_SUPER_SECTORS / BLOCK_SECTORS; i++) {
		dstb_meta_io_at(ep, &mio, 1);
		if (mio.status) {
			memset(mio.buf, 0, BLOCK);
			break;
		}
		mio.sector += BLOCK_SECTORS;
		mio.buf += BLOCK;
	}
	return mio.status;
}

/* Tells a bad sector from a disk that fails all reads. The block after the superblocks is free. */
static bool takes_reads(struct dstb_endpoint *ep, struct dstb_meta_io mio)
{
	mio.sector = AREA_SECTORS;
	mio.nr_sectors = BLOCK_SECTORS;
	dstb_meta_io_at(ep, &mio, 1);
	return !mio.status;
}

/* @mio says in which states a member is read. */
static int read_super(struct dstb_endpoint *ep, struct dstb_meta_io mio, struct dstb_super *super,
		      enum dstb_disk_state *state, const char **why)
{
	void *area __free(kvfree) = kvmalloc(AREA_BYTES, GFP_KERNEL);
	u32 copy;

	if (!area)
		return -ENOMEM;
	mio.op = REQ_OP_READ;
	mio.nr_sectors = AREA_SECTORS;
	mio.buf = area;
	dstb_meta_io_at(ep, &mio, 1);
	if (mio.status == BLK_STS_TRANSPORT)
		return -ENOLINK;
	if (mio.status)
		memset(area, 0, AREA_BYTES);
	for (copy = 0; mio.status && copy < DST_DISK_COPIES; copy++)
		if (read_blocks(ep, mio, copy) == BLK_STS_TRANSPORT)
			return -ENOLINK;
	*state = dstb_disk_pick(area, super, why);
	if (!dstb_disk_has_head(*state) && mio.status) {
		if (!takes_reads(ep, mio))
			return blk_status_to_errno(mio.status);
		/* The bad sector may hide a superblock, so the disk does not count as blank. */
		*state = DSTB_DISK_CORRUPT;
		*why = "unreadable sector";
	}
	return 0;
}

/**
 * dstb_super_read() - read the superblock of a node
 * @ep:		the disk, open
 * @super:	gets it, if it is valid
 * @state:	gets whether the disk has a valid superblock, a newer or damaged one, or none
 * @why:	gets a description of the damage
 *
 * Context: process, may sleep.
 * Return: 0, or a negative errno if the disk can't be read.
 */
int dstb_super_read(struct dstb_endpoint *ep, struct dstb_super *super, enum dstb_disk_state *state,
		    const char **why)
{
	return read_super(ep, (struct dstb_meta_io) { .always = true }, super, state, why);
}

/**
 * dstb_super_refresh() - read the superblock of a node again, with less I/O than dstb_super_read()
 * @ep:		the disk, open
 * @last:	the superblock that it had
 * @super:	gets the present one
 *
 * Reads only the blocks that @last took, because a standby does this all the time.
 *
 * Context: process, may sleep.
 * Return: 0; -ENOLINK without a session; or -EAGAIN if it takes dstb_super_read() to tell.
 */
int dstb_super_refresh(struct dstb_endpoint *ep, const struct dstb_super *last,
		       struct dstb_super *super)
{
	void *area __free(kvfree) = kvzalloc(AREA_BYTES, GFP_KERNEL);
	u32 bytes = round_up(dstb_super_bytes(last), BLOCK), copy;
	const struct dst_disk_super *disk;
	const char *why;

	for (copy = 0; area && copy < DST_DISK_COPIES; copy++) {
		struct dstb_meta_io mio = {
			.op = REQ_OP_READ, .always = true, .sector = copy * DST_DISK_SUPER_SECTORS,
			.nr_sectors = bytes >> SECTOR_SHIFT,
			.buf = area + (copy * DST_DISK_SUPER_SECTORS << SECTOR_SHIFT),
		};

		dstb_meta_io_at(ep, &mio, 1);
		if (mio.status == BLK_STS_TRANSPORT)
			return -ENOLINK;
		disk = mio.buf;
		if (mio.status || le32_to_cpu(disk->bytes) > bytes)
			return -EAGAIN;
	}
	return area && dstb_disk_pick(area, super, &why) == DSTB_DISK_VALID ? 0 : -EAGAIN;
}

/* ---- writing ---- */

/**
 * struct store - a superblock on its way to both places of a disk
 * @ep:		the disk
 * @mio:	the write, except for its sector; gets the result
 * @sequence:	of the superblock that was written last. The next one goes to the other place
 * @stored:	places that have it
 * @skipped:	the first place has failed
 */
struct store {
	struct dstb_endpoint *ep;
	struct dstb_meta_io *mio;
	u64 sequence;
	u8 stored;
	bool skipped;
};

static bool takes_writes(struct dstb_endpoint *ep, struct dstb_meta_io mio)
{
	mio.sector = AREA_SECTORS;
	mio.nr_sectors = BLOCK_SECTORS;
	mio.buf = page_address(ZERO_PAGE(0));
	dstb_meta_io_at(ep, &mio, 1);
	return !mio.status;
}

/*
 * Returns true if another write must follow. A place that can't be written is skipped, unless the
 * disk fails all writes. Then the other place is not tried, because that could tear the only good
 * superblock. And if only the first write has succeeded, the disk does not count: the second
 * superblock may stay valid, with an older record.
 */
static bool end_write(struct store *store, const struct dstb_meta_io *write)
{
	if (!write->status) {
		store->sequence++;
		/* An injected torn write simulates a crash, so no second write follows. */
		store->stored += write->nr_sectors < store->mio->nr_sectors ? DST_DISK_COPIES : 1;
		return store->stored < DST_DISK_COPIES;
	}
	if (write->status != BLK_STS_TRANSPORT && (store->stored || !store->skipped) &&
	    takes_writes(store->ep, *store->mio)) {
		if (store->stored)
			return false;
		store->skipped = true;
		store->sequence++;
		return true;
	}
	store->sequence -= store->skipped && !store->stored;
	store->mio->status = write->status;
	return false;
}

/* Writes to both places, unless @mio has a status already. Returns the new sequence number. */
static u64 store_both(struct dstb_endpoint *ep, struct dstb_meta_io *mio, u64 sequence)
{
	struct store store = { ep, mio, sequence };
	struct dstb_meta_io write = *mio;

	if (mio->status)
		return sequence;
	write.nr_sectors = dstb_fault_tear(ep->group->faults, write.nr_sectors);
	do {
		dstb_disk_set_sequence(write.buf, store.sequence + 1);
		write.sector = (~store.sequence & 1) * DST_DISK_SUPER_SECTORS;
		dstb_meta_io_at(ep, &write, 1);
	} while (end_write(&store, &write));
	if (ep->node)
		WRITE_ONCE(ep->node->disk.one_super, store.stored == 1);
	return store.sequence;
}

static u32 bytes_of(const struct dstb_super *super)
{
	return round_up(dstb_super_bytes(super), BLOCK);
}

/* Prepares a write of @super. The write fails if a reader would reject that superblock. */
static struct dstb_meta_io encode(struct dstb_node *node, const struct dstb_super *super, void *buf)
{
	memset(buf, 0, bytes_of(super));
	dstb_disk_encode(super, buf);
	return (struct dstb_meta_io) {
		.node = node, .op = REQ_OP_WRITE, .fua = true, .joining = true,
		.nr_sectors = bytes_of(super) >> SECTOR_SHIFT, .buf = buf,
		.status = dstb_disk_check_label(&super->label) ? BLK_STS_INVAL : BLK_STS_OK,
	};
}

/**
 * dstb_super_encode() - prepare a write of the latest record
 * @node:	the node
 * @side:	of its disk, which will have the map of that record
 *
 * Context: that of dstb_commit().
 * Return: the write. Its buffer needs kfree(). Without memory it is members->super_bufs instead.
 */
struct dstb_meta_io dstb_super_encode(struct dstb_node *node, u32 side)
{
	struct dstb_members *members = dstb_members_of(node->set);
	struct dstb_super *super = members->super;

	super->label.record = node->set->core->record;
	super->label.promised = node->set->core->term;
	super->label.later = (struct dstb_seen_fork) {};
	super->index = node->index;
	memcpy(super->node, super->nodes[super->index].uuid, sizeof(super->node));
	super->map_side = side;
	return encode(node, super, kmalloc(bytes_of(super), GFP_STORE) ?: members->super_bufs);
}

/* Carries out a write from dstb_super_encode(), which gets its status. Sleeps. */
void dstb_super_write(struct dstb_meta_io *mio)
{
	mio->node->disk.super_seq = store_both(mio->node->ep, mio, mio->node->disk.super_seq);
}

/* Stores @super, and updates its sequence number. */
static blk_status_t store_one(struct dstb_endpoint *ep, struct dstb_super *super, bool always)
{
	void *buf __free(kvfree) = kvmalloc(bytes_of(super), GFP_KERNEL);
	struct dstb_meta_io mio;

	if (!buf)
		return BLK_STS_TRANSPORT; /* not the fault of the disk */
	mio = encode(ep->node, super, buf);
	mio.always = always;
	super->sequence = store_both(ep, &mio, super->sequence);
	return mio.status;
}

/* Stores the volume's term on a node that is up, and keeps the node's own record. */
blk_status_t dstb_super_promise(struct dstb_node *node)
{
	struct dstb_super *theirs __free(kvfree) = kvmalloc(sizeof(*theirs), GFP_KERNEL);
	struct dstb_meta_io mio = { .joining = true };
	enum dstb_disk_state state;
	blk_status_t status;
	const char *why;
	int err = theirs ? read_super(node->ep, mio, theirs, &state, &why) : -ENOMEM;

	if (err == -ENOMEM || err == -ENOLINK)
		return BLK_STS_TRANSPORT;
	if (err || state != DSTB_DISK_VALID)
		return BLK_STS_IOERR;
	theirs->label.promised = node->set->core->term;
	status = store_one(node->ep, theirs, false);
	node->disk.super_seq = theirs->sequence;
	if (!status)
		dstb_map_io_found(node, theirs);
	return status;
}

/**
 * dstb_super_rewrite() - write the superblock of a returning node again, without a change
 * @node:	the node, open as a writer; its link is down
 * @super:	what was read from it. Gets the new sequence number
 *
 * Its last session may have ended between the two writes of a record. That record counts from now
 * on, so both places must have it. This also tests the disk, as dstb_super_test_write() does.
 *
 * Context: process; sleeps as long as the node's timeouts allow.
 * Return: 0 or a negative errno.
 */
int dstb_super_rewrite(struct dstb_node *node, struct dstb_super *super)
{
	return blk_status_to_errno(store_one(node->ep, super, true));
}

/**
 * dstb_super_store_fork() - tell a disk that another one has a later timeline
 * @ep:		the disk, open as a writer; its link is down, and it has no request
 * @fork:	what the other disk has
 *
 * This changes no record. A disk that fails is left as it is, because the others may be enough.
 *
 * Context: process; sleeps as long as the node's timeouts allow.
 */
void dstb_super_store_fork(struct dstb_endpoint *ep, struct dstb_seen_fork fork)
{
	struct dstb_super *theirs __free(kvfree) = kvmalloc(sizeof(*theirs), GFP_KERNEL);
	enum dstb_disk_state state;
	const char *why;

	if (!theirs || dstb_super_read(ep, theirs, &state, &why) || state != DSTB_DISK_VALID ||
	    !dstb_label_lacks_fork(&theirs->label, fork))
		return;
	dstb_label_store_fork(&theirs->label, fork);
	store_one(ep, theirs, true);
}

/**
 * dstb_super_keep() - copy a committed superblock for dstb_super_get(), if the volume has failover
 * @members:	the membership of the volume
 *
 * Context: that of dstb_commit(). Only the commit that begins the failover allocates memory.
 */
void dstb_super_keep(struct dstb_members *members)
{
	const struct dstb_super *super = members->super;

	guard(mutex)(&members->kept_lock);
	if (!members->kept && super->failover_ms)
		members->kept = kvmalloc(sizeof(*super), GFP_KERNEL | __GFP_NOFAIL);
	else if (!members->kept || members->set->core->phase != DSTB_COMMITTED ||
		 !dstb_gen_before(members->kept->label.record.gen, super->label.record.gen))
		return;
	*members->kept = *super;
}

/**
 * dstb_super_get() - get the superblock of a volume with failover
 * @members:	the membership of the volume
 * @super:	gets it
 * @known:	the generation that the caller has got before, or 0. Gets the new one
 *
 * Context: process, may sleep. Does not wait for the meta_wq, which may hang.
 * Return: false if there is no newer one.
 */
bool dstb_super_get(struct dstb_members *members, struct dstb_super *super, u64 *known)
{
	guard(mutex)(&members->kept_lock);
	if (!members->kept || members->kept->label.record.gen.index == *known)
		return false;
	*super = *members->kept;
	*known = super->label.record.gen.index;
	return true;
}

/* Call dstb_super_exit() also after a failure. */
int dstb_super_init(struct dstb_members *members)
{
	mutex_init(&members->kept_lock);
	members->super_bufs = kvmalloc(BUF_BYTES, GFP_KERNEL);
	members->super = vzalloc(sizeof(*members->super));
	members->set->mios = kvcalloc(DST_DISK_MAX_NODES, sizeof(*members->set->mios), GFP_KERNEL);
	return members->super_bufs && members->super && members->set->mios ? 0 : -ENOMEM;
}

void dstb_super_exit(struct dstb_members *members)
{
	kvfree(members->kept);
	kvfree(members->super_bufs);
	kvfree(members->super);
	kvfree(members->set->mios);
}
