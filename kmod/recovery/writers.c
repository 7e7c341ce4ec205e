// SPDX-License-Identifier: GPL-2.0
/*
 * Which machine may write to a guest's disk.
 */
#include "recovery/writers.h"

/* Makes the next writer the writer. */
void dstb_writers_succeed(struct dstb_writers *writers)
{
	writers->now = writers->next;
	writers->next = (struct dstb_writer) {};
}

/* Applies a command for the machine @who, whose ticket is not 0. A repetition changes nothing. */
void dstb_writers_name(struct dstb_writers *writers, enum dstb_naming how,
		       const struct dstb_writer *who)
{
	bool writes = writers->now.ticket == who->ticket;

	if (how == DSTB_NAME_WRITER && !writes)
		*writers = (struct dstb_writers) { .now = *who };
	else if (how == DSTB_NAME_NEXT && !writes)
		writers->next = *who;
	else if (how == DSTB_NAME_NOBODY && writes)
		dstb_writers_succeed(writers);
	else if (how == DSTB_NAME_NOBODY && writers->next.ticket == who->ticket)
		writers->next = (struct dstb_writer) {};
}

/* The record that a standby has @seen may be old. So it only saves a claim that is in vain. */
enum dstb_write_rule dstb_write_rule_standby(const struct dstb_writers *seen, u64 ticket)
{
	return ticket && (seen->now.ticket == ticket || seen->next.ticket == ticket) ?
	       DSTB_WRITE_CLAIMS : DSTB_WRITE_FAILS;
}

/*
 * The next primary may elect either record. So both must name the writer: the @committed one, and
 * the @latest one that this primary has made.
 */
enum dstb_write_rule dstb_write_rule_primary(const struct dstb_writers *committed,
					     const struct dstb_writers *latest, u64 ticket)
{
	if (dstb_write_rule_standby(latest, ticket) == DSTB_WRITE_FAILS)
		return DSTB_WRITE_FAILS;
	if (latest->now.ticket != ticket)
		return DSTB_WRITE_SUCCEEDS_WRITER;
	return committed->now.ticket == ticket ? DSTB_WRITE_GOES : DSTB_WRITE_AWAITS_COMMIT;
}
