// SPDX-License-Identifier: GPL-2.0
/*
 * Reads and writes superblocks. format/superblock.c encodes them, and recovery/ interprets them.
 *
 * A disk has two superblocks. They get the same contents, one after the other. So a torn write
 * leaves one intact, and a sector that goes bad later does not take a vote back.
 *
 * dstb_super_write() and dstb_super_promise() run in the context of dstb_commit(). The other I/O
 * needs life->lock once the volume has started.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "members/area.h"
#include "members/inventory.h"

#define BATCH		8U		/* disks that are written at a time, at most */
#define BUF_BYTES	(DSTB_SUPER_BUF_SECTORS << SECTOR_SHIFT) /* for their superblocks */

/* ---- reading ---- */

/* Reads up to the first bad block of one superblock. The rest stays zero. */
static blk_status_t read_blocks(struct dstb_meta_io mio, u32 copy)
{
	u32 at = copy * DST_DISK_SUPER_SECTORS, i;

	mio.sector = at;
	mio.nr_sectors = BLOCK_SECTORS;
	mio.buf += at << SECTOR_SHIFT;
	for (i = 0; i < DST_DISK_SUPER_SECTORS / BLOCK_SECTORS; i++) {
		dstb_meta_io_run(mio.node->set, &mio, 1);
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
static bool takes_reads(struct dstb_meta_io mio)
{
	mio.sector = AREA_SECTORS;
	mio.nr_sectors = BLOCK_SECTORS;
	dstb_meta_io_run(mio.node->set, &mio, 1);
	return !mio.status;
}

/* @mio names the node, and in which states to read it. */
static int read_super(struct dstb_meta_io mio, struct dstb_super *super,
		      enum dstb_disk_state *state, const char **why)
{
	void *area __free(kvfree) = kvmalloc(AREA_BYTES, GFP_KERNEL);
	u32 copy;

	if (!area)
		return -ENOMEM;
	mio.op = REQ_OP_READ;
	mio.nr_sectors = AREA_SECTORS;
	mio.buf = area;
	dstb_meta_io_run(mio.node->set, &mio, 1);
	if (mio.status == BLK_STS_TRANSPORT)
		return -ENOLINK;
	if (mio.status)
		memset(area, 0, AREA_BYTES);
	for (copy = 0; mio.status && copy < DST_DISK_COPIES; copy++)
		if (read_blocks(mio, copy) == BLK_STS_TRANSPORT)
			return -ENOLINK;
	*state = dstb_disk_pick(area, super, why);
	if (*state != DSTB_DISK_VALID && mio.status) {
		if (!takes_reads(mio))
			return blk_status_to_errno(mio.status);
		/* The bad sector may hide a superblock, so the disk does not count as blank. */
		*state = DSTB_DISK_CORRUPT;
		*why = "unreadable sector";
	} else if (*state == DSTB_DISK_VALID && super->ro_compat) {
		/* A volume with metadata writes to its disks. */
		*state = DSTB_DISK_CORRUPT;
		*why = "needs a newer DST";
	}
	return 0;
}

/**
 * dstb_super_read() - read the superblock of a node
 * @node:	the node, open
 * @super:	gets it, if it is valid
 * @state:	gets whether the disk has a valid superblock, a damaged one, or none
 * @why:	gets a description of the damage
 *
 * Context: process, may sleep.
 * Return: 0, or a negative errno if the disk can't be read.
 */
int dstb_super_read(struct dstb_node *node, struct dstb_super *super, enum dstb_disk_state *state,
		    const char **why)
{
	return read_super((struct dstb_meta_io) { .node = node, .always = true }, super, state,
			  why);
}

/* ---- writing ---- */

/**
 * struct store - a superblock on its way to both places of a disk
 * @mio:	the write, except for its sector; gets the result
 * @sequence:	of the superblock that was written last. The next one goes to the other place
 * @stored:	places that have it
 * @skipped:	the first place has failed
 */
struct store {
	struct dstb_meta_io *mio;
	u64 sequence;
	u8 stored;
	bool skipped;
};

static bool takes_writes(struct dstb_meta_io mio)
{
	mio.sector = AREA_SECTORS;
	mio.nr_sectors = BLOCK_SECTORS;
	mio.buf = page_address(ZERO_PAGE(0));
	dstb_meta_io_run(mio.node->set, &mio, 1);
	return !mio.status;
}

/*
 * Returns true if another write must follow. A place that can't be written is left out, but not on
 * a disk that fails all writes. Such a disk must not tear its only good superblock. Nor does it
 * count with the first one alone, because the second one may stay valid, with an older record.
 */
static bool end_write(struct store *store, const struct dstb_meta_io *write)
{
	if (!write->status) {
		store->sequence++;
		/* A torn write stands for a crash. */
		store->stored += write->nr_sectors < store->mio->nr_sectors ? DST_DISK_COPIES : 1;
		return store->stored < DST_DISK_COPIES;
	}
	if (write->status != BLK_STS_TRANSPORT && (store->stored || !store->skipped) &&
	    takes_writes(*store->mio)) {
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

/* Writes to at most BATCH disks in parallel. Skips those whose write has a status already. */
static void store_all(struct dstb_node_set *set, struct store *stores, u32 nr)
{
	struct dstb_meta_io writes[BATCH];
	u32 left = 0, i;

	for (i = 0; i < nr; i++) {
		writes[i] = *stores[i].mio;
		writes[i].nr_sectors = dstb_fault_tear(&set->faults, writes[i].nr_sectors);
		if (writes[i].status)
			writes[i].node = NULL;
		left += !!writes[i].node;
	}
	while (left) {
		for (i = 0; i < nr; i++) {
			dstb_disk_set_sequence(writes[i].buf, stores[i].sequence + 1);
			writes[i].sector = (~stores[i].sequence & 1) * DST_DISK_SUPER_SECTORS;
		}
		dstb_meta_io_run(set, writes, nr);
		for (i = 0; i < nr; i++) {
			if (!writes[i].node || end_write(&stores[i], &writes[i]))
				continue;
			WRITE_ONCE(writes[i].node->disk.one_super, stores[i].stored == 1);
			writes[i].node = NULL;
			left--;
		}
	}
}

static u32 bytes_of(const struct dstb_super *super)
{
	return round_up(dstb_disk_bytes(super->label.record.nr, super->nr_lost), BLOCK);
}

/* Prepares a write of @super. It fails if no disk could be read with that superblock. */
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

/*
 * Writes the latest record with its map to the nodes in @mios, which are up. Each entry gets its
 * status.
 */
void dstb_super_write(struct dstb_members *members, struct dstb_meta_io *mios, u32 nr)
{
	struct dstb_super *super = members->super;
	struct store stores[BATCH];
	blk_status_t map_status[BATCH];
	u32 bytes, batch, i;

	for (i = 0; i < nr; i++) {
		mios[i].status = dstb_inventory_failure(mios[i].node);
		/* Either side of the map may count. Rewriting the superblock settles which one. */
		if (!mios[i].status && mios[i].node->disk.map.unsure)
			mios[i].status = dstb_super_promise(mios[i].node);
	}
	dstb_map_io_write(members, mios, nr);
	dstb_inventory_reserve_new(mios, nr);
	dstb_description_say(members);
	super->label.record = members->set->core->record;
	super->label.promised = members->set->core->term;
	super->label.later = (struct dstb_seen_fork) {};
	bytes = bytes_of(super);
	for (; nr; mios += batch, nr -= batch) {
		batch = min3(nr, BUF_BYTES / bytes, BATCH);
		for (i = 0; i < batch; i++) {
			struct dstb_node *node = mios[i].node;

			super->index = node->index;
			memcpy(super->node, super->nodes[super->index].uuid, sizeof(super->node));
			super->map_side = dstb_map_io_next_side(node);
			super->inventory = node->sync.inventory && node->sync.inventory->stored;
			map_status[i] = mios[i].status;
			mios[i] = encode(node, super, members->super_bufs + i * bytes);
			mios[i].status = map_status[i] ?: mios[i].status;
			stores[i] = (struct store) { &mios[i], node->disk.super_seq };
		}
		store_all(members->set, stores, batch);
		for (i = 0; i < batch; i++) {
			mios[i].node->disk.super_seq = stores[i].sequence;
			if (!map_status[i])
				dstb_map_io_stored(mios[i].node, !mios[i].status);
		}
	}
}

/* Stores @super, and updates its sequence number. */
static blk_status_t store_one(struct dstb_node *node, struct dstb_super *super, bool always)
{
	void *buf __free(kvfree) = kvmalloc(bytes_of(super), GFP_KERNEL);
	struct dstb_meta_io mio;
	struct store store = { &mio, super->sequence };

	if (!buf)
		return BLK_STS_TRANSPORT; /* not the fault of the disk */
	mio = encode(node, super, buf);
	mio.always = always;
	store_all(node->set, &store, 1);
	super->sequence = store.sequence;
	return mio.status;
}

/* Stores the volume's term on a node that is up, and keeps the node's own record. */
blk_status_t dstb_super_promise(struct dstb_node *node)
{
	struct dstb_super *theirs __free(kvfree) = kvmalloc(sizeof(*theirs), GFP_KERNEL);
	struct dstb_meta_io mio = { .node = node, .joining = true };
	enum dstb_disk_state state;
	blk_status_t status;
	const char *why;
	int err = theirs ? read_super(mio, theirs, &state, &why) : -ENOMEM;

	if (err == -ENOMEM || err == -ENOLINK)
		return BLK_STS_TRANSPORT;
	if (err || state != DSTB_DISK_VALID)
		return BLK_STS_IOERR;
	theirs->label.promised = node->set->core->term;
	status = store_one(node, theirs, false);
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
	return blk_status_to_errno(store_one(node, super, true));
}

/**
 * dstb_super_store_fork() - tell a disk that another one has a later lineage
 * @node:	the node, open as a writer; its link is down, and it has no request
 * @fork:	what the other disk has
 *
 * This changes no record. A disk that fails is left as it is, because the others may be enough.
 *
 * Context: process; sleeps as long as the node's timeouts allow.
 */
void dstb_super_store_fork(struct dstb_node *node, struct dstb_seen_fork fork)
{
	struct dstb_super *theirs __free(kvfree) = kvmalloc(sizeof(*theirs), GFP_KERNEL);
	enum dstb_disk_state state;
	const char *why;

	if (!theirs || dstb_super_read(node, theirs, &state, &why) || state != DSTB_DISK_VALID ||
	    !dstb_label_lacks_fork(&theirs->label, fork))
		return;
	dstb_label_store_fork(&theirs->label, fork);
	store_one(node, theirs, true);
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
	members->super = kvzalloc(sizeof(*members->super), GFP_KERNEL);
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
