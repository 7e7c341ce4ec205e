// SPDX-License-Identifier: GPL-2.0
/*
 * What a machine does that finds two timelines.
 *
 * After a forced quorum, the missing nodes may still be a quorum. Whoever reads both sides
 * stores the later fork on the disks of the earlier one. So these disks don't start by themselves,
 * even if all machines reboot, and the other side is away.
 *
 * A writer of the earlier side may no longer read any disk of the later one. So the later writer
 * takes a disk from the earlier one, and stores its own fork there.
 */
#include "recovery/election.h"

static bool counts(const struct dstb_record *record, DSTB_COUNTER id)
{
	u32 i = dstb_record_find(record, id);

	return i < record->nr && !(record->entries[i].flags & DST_DISK_NODE_ABANDONED);
}

/**
 * dstb_find_foreign() - look for a member that another timeline has written
 * @record:	the record from which a machine would claim the volume
 * @labels:	of all disks that it can read, also those that have a writer; NULL for the others
 * @nr:		length of @labels
 *
 * Only a person knows which side of a fork counts. So no machine claims by itself while it finds
 * one. A disk that the operator has given up does not count.
 *
 * Return: the index of its label, or @nr.
 */
u32 dstb_find_foreign(const struct dstb_record *record, const struct dstb_label *const *labels,
		      u32 nr)
{
	u32 k;

	for (k = 0; k < nr; k++) {
		if (labels[k] && counts(record, labels[k]->id) &&
		    labels[k]->record.forks[0].timeline != record->forks[0].timeline &&
		    dstb_record_relate(&labels[k]->record, record) != DSTB_ANCESTOR)
			break;
	}
	return k;
}

static bool is_read(const struct dstb_label *const *labels, u32 nr, DSTB_COUNTER id)
{
	while (nr--)
		if (labels[nr] && labels[nr]->id == id)
			return true;
	return false;
}

static bool is_later(struct dstb_seen_fork fork, const struct dstb_record *record)
{
	return fork.timeline > record->forks[0].timeline &&
	       (!fork.member || counts(record, fork.member));
}

/**
 * dstb_find_later_fork() - look for a timeline that was started after that of a record
 * @record:	the record
 * @labels:	as for dstb_find_foreign()
 * @nr:		length of @labels
 *
 * What a disk has stored about a member counts only while that member can't be read. The next
 * record clears it, because only the operator can let this side go on.
 *
 * Return: the latest such fork; its timeline is 0 if there is none.
 */
struct dstb_seen_fork dstb_find_later_fork(const struct dstb_record *record,
					   const struct dstb_label *const *labels, u32 nr)
{
	struct dstb_seen_fork latest = {};
	u32 k;

	for (k = 0; k < nr; k++) {
		const struct dstb_label *label = labels[k];
		struct dstb_seen_fork fork;

		if (!label)
			continue;
		fork = dstb_label_fork(label);
		if (!is_later(fork, record) && !dstb_gen_before(label->record.gen, record->gen) &&
		    !is_read(labels, nr, label->later.member))
			fork = label->later;
		if (is_later(fork, record) && fork.timeline > latest.timeline)
			latest = fork;
	}
	return latest;
}

/**
 * dstb_label_lacks_fork() - decide whether a disk must store a fork
 * @label:	what the disk says
 * @fork:	what a machine has read on another disk
 *
 * Return: true if @fork is later than all that the disk knows.
 */
bool dstb_label_lacks_fork(const struct dstb_label *label, struct dstb_seen_fork fork)
{
	return is_later(fork, &label->record) &&
	       (fork.timeline > label->later.timeline ||
		(fork.timeline == label->later.timeline && !fork.member && label->later.member)) &&
	       !dstb_term_is_far_ahead(fork.timeline, label->promised);
}

/**
 * dstb_label_store_fork() - add a fork to a label
 * @label:	what the disk says, and is to say
 * @fork:	one that it lacks
 *
 * The operator may force this side too. Its promise then makes that the later fork.
 */
void dstb_label_store_fork(struct dstb_label *label, struct dstb_seen_fork fork)
{
	label->later = fork;
	if (label->promised < fork.timeline)
		label->promised = fork.timeline;
}

/**
 * dstb_elect_standby() - decide whether a standby claims the volume
 * @election:	gets the details
 * @seen:	the latest fork that it has read. Kept between the calls, for the disks to store
 * @readable:	the labels of all disks that it can read; NULL for the others
 * @silent:	those of them that have heard no writer for the failover time, or were released
 * @nr:		length of both
 *
 * The claim itself is an assembly from @silent, which also reads the map.
 *
 * Return: DSTB_ELECTED, or why not.
 */
enum dstb_outcome dstb_elect_standby(struct dstb_election *election, struct dstb_seen_fork *seen,
				     const struct dstb_label *const *readable,
				     const struct dstb_label *const *silent, u32 nr)
{
	enum dstb_outcome outcome = dstb_elect(election, silent, nr, DSTB_RISK_NONE, NULL);
	const struct dstb_record *record;
	u32 k;

	if (outcome == DSTB_NO_LABEL)
		return outcome;
	record = &silent[election->winner]->record;
	for (k = 0; k < nr; k++) {
		const struct dstb_label *l = readable[k];

		if (l && counts(record, l->id) &&
		    (l->id == seen->member || l->record.forks[0].timeline > seen->timeline))
			*seen = dstb_label_fork(l);
	}
	if (dstb_find_foreign(record, readable, nr) < nr || is_later(*seen, record) ||
	    dstb_find_later_fork(record, readable, nr).timeline)
		return DSTB_SPLIT_BRAIN;
	return outcome;
}
