// SPDX-License-Identifier: GPL-2.0
/*
 * The description is what a superblock says beside its record: the name, the policy, the settings,
 * the nodes and the lost sectors. Each commit compares it with what the latest record has said, and
 * makes a new record if they differ. So code that changes it need not tell anybody.
 *
 * All of this runs in the context of dstb_commit().
 */
#include <linux/siphash.h>
#include <linux/timekeeping.h>
#include <linux/wait_bit.h>

#include "members/members.h"

static void note_node(struct dstb_super *super, const struct dstb_node *node)
{
	struct dstb_super_node *entry = &super->nodes[node->index];

	/* A standby only reads the disk, and would count on its vote. */
	entry->unwritable = super->failover_ms && !dstb_node_is_up(node) &&
			    (entry->unwritable || dstb_life_refuses_writes(node));
	if (node->config.witness)
		return;
	/* Standbys would report such a copy as outdated. */
	entry->async = dstb_node_is_async_copy(node);
	/* A rescue must know which disks are new. */
	entry->blank = READ_ONCE(node->sync.blank);
	if (dstb_node_is_whole(node))
		entry->excused = false;
}

/* Notes what the standbys must know about this machine. */
static void note_roles(struct dstb_members *members)
{
	members->super->successor = READ_ONCE(members->request.successor);
	scoped_guard(spinlock_irq, &members->set->lock)
		if (members->request.names_writers)
			members->super->writers = members->request.writers;
	dstb_locations_note_own(members);
	if (!READ_ONCE(members->request.find_forward_export))
		return;
	WRITE_ONCE(members->request.find_forward_export, false);
	dstb_locations_update(members);
}

/**
 * dstb_description_update() - collect the parts of the description that other tasks change
 * @members:	the membership of the volume
 */
void dstb_description_update(struct dstb_members *members)
{
	struct dstb_node_set *set = members->set;
	struct dstb_super *super = members->super;
	struct dstb_scrub_status scrub;
	u32 i;

	super->settings = dstb_settings_get(set);
	scoped_guard(spinlock_irq, &set->lock)
		memcpy(&super->sums, &members->wi->sums->state, sizeof(super->sums));
	for (i = 0; i < set->nr_nodes; i++)
		note_node(super, set->nodes[i]);
	note_roles(members);
	if (dstb_mismatch_update_sector_holders(members->wi) && set->started)
		dstb_meta_later(&members->commit_work, HZ);
	dstb_lost_store(&members->wi->damage->lost, super);
	/* After the list, so that no mismatch is stored without its warning. */
	dstb_resync_status(members->sync, &scrub);
	super->scrub = scrub.last;
}

/* Lets the next record free the finished transactions of the journal, if the volume has one. */
void dstb_description_note_tail(struct dstb_members *members)
{
	dstb_journal_note_tail(members->path->parity, &members->super->journal);
}

/*
 * A hash, because a copy to compare with would take 100 KiB. The key is random, and the result is
 * never 0.
 */
static u64 hash_description(const struct dstb_members *members)
{
	const struct dstb_record *record = &members->set->core->record;
	const struct dstb_super *super = members->super;
	siphash_key_t key = { { members->set->client.instance } };
	const void *start = (const void *)super + offsetof(struct dstb_super, name);
	u32 i;

	/* The core makes no new record when the machine of a node changes, so hash that here. */
	for (i = 0; i < record->nr; i++)
		key.key[1] = siphash_1u32(record->entries[i].machine, &key);
	key.key[1] = siphash(start, (const void *)(super->nodes + record->nr) - start, &key);
	return siphash(super->lost, super->nr_lost * sizeof(*super->lost), &key) ?: 1;
}

/**
 * dstb_description_differs() - compare the description with the last record that was written
 * @members:	the membership of the volume
 *
 * Return: true if a disk may have that record with another description.
 */
bool dstb_description_differs(const struct dstb_members *members)
{
	return hash_description(members) != members->last_written.hash;
}

/* A rescue takes the copy that has left last. So a copy that leaves now gets a later second. */
static u32 time_of_leaving(const struct dstb_members *members)
{
	u32 now = ktime_get_real_seconds(), time = now, since, i;

	for (i = 0; i < members->set->nr_data; i++) {
		since = members->super->nodes[i].outdated;
		/* A time far ahead is from a wrong clock. */
		if (since >= time && since - now < members->set->nr_data)
			time = since + 1;
	}
	return time;
}

/* Notes since when each copy is outdated. A write-behind one has all writes before this record. */
static void note_outdated(struct dstb_members *members)
{
	u32 leaving = time_of_leaving(members), i;

	for (i = 0; i < members->set->nr_data; i++) {
		u32 *since = &members->super->nodes[i].outdated;

		if (dstb_record_in_sync(&members->set->core->record, i))
			*since = 0;
		else if (dstb_node_is_whole_write_behind(members->set->nodes[i]))
			*since = ktime_get_real_seconds();
		else if (!*since)
			*since = leaving;
	}
}

/**
 * dstb_description_encode() - note that disks are about to get the latest record
 * @members:	the membership of the volume
 *
 * A disk that gets a record late may get it with a newer description. A new record must follow
 * then, even if the description changes back.
 */
void dstb_description_encode(struct dstb_members *members)
{
	struct dstb_gen gen = members->set->core->record.gen;

	if (dstb_gen_before(members->last_written.gen, gen)) {
		note_outdated(members);
		members->last_written =
			(struct dstb_last_written){ gen, hash_description(members) };
	} else if (dstb_description_differs(members)) {
		members->last_written.hash = 0;
	}
}

/**
 * dstb_description_committed() - tell those who wait that a quorum has the present description
 * @members:	the membership of the volume
 *
 * Return: true if writes to lost sectors may be acknowledged now.
 */
bool dstb_description_committed(struct dstb_members *members)
{
	scoped_guard(spinlock_irq, &members->set->lock) {
		members->stored = members->super->settings;
		members->stored_writers = members->super->writers;
		wake_up_var(&members->stored);
	}
	dstb_journal_committed(members->path->parity, &members->super->journal);
	return dstb_lost_committed(&members->wi->damage->lost, members->super);
}

/* Asks for a record although nothing differs, to store the latest bitmap sequence numbers. */
void dstb_description_renew(struct dstb_members *members)
{
	members->last_written.hash = 0;
	dstb_nodes_kick_commit(members->set);
}
