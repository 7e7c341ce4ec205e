// SPDX-License-Identifier: GPL-2.0
/*
 * A raw volume has no metadata, so only its target can tell it that another writer has come
 * meanwhile. The target may restart before the raw volume returns. So it stores a change of the
 * writer before the new one gets its session, as SCSI does with persistent reservations.
 *
 * An export that no raw volume has written stores nothing.
 */
#include "arbiter/arbiter.h"

#define ANY_OTHER	1 /* in place of the id of a writer that has metadata */

/* Reports what an export finds on stable storage when it starts; 0 for nothing. */
void dstb_writer_loaded(struct dstb_arbiter *arb, u64 id)
{
	arb->writer = (struct dstb_last_writer) { .id = id, .stored = id };
}

/* Reports the end of store_writer(). */
void dstb_writer_stored(struct dstb_arbiter *arb, bool ok)
{
	struct dstb_claim *claim;

	if (ok)
		arb->writer.stored = arb->writer.wanted;
	arb->writer.wanted = 0;
	list_for_each_entry(claim, &arb->claims, list)
		claim->kick(claim);
}

/*
 * Stores the writer of a claim that nothing else holds up. Returns DST_WIRE_OK, DSTB_CLAIM_WAIT, or
 * DST_WIRE_EIO. A target that has never stored a writer may lack a place for it, and works without.
 */
u32 dstb_writer_check(struct dstb_claim *claim, struct dstb_arbiter *arb,
		      const struct dst_wire_hello *hello)
{
	bool raw = le32_to_cpu(hello->features) & DST_WIRE_FEAT_REMEMBER;
	u64 id = raw ? dstb_writer_id(&claim->ident, claim->wanted.role) : ANY_OTHER;
	struct dstb_last_writer *writer = &arb->writer;

	if (!dstb_role_writes(claim->wanted.role))
		return DST_WIRE_OK;
	if (writer->wanted)
		return DSTB_CLAIM_WAIT;
	if (writer->stored == id || (!writer->stored && (!raw || claim->has_stored)))
		return DST_WIRE_OK;
	if (claim->has_stored)
		return DST_WIRE_EIO;
	claim->has_stored = true;
	writer->wanted = id;
	arb->ops->store_writer(arb);
	return DSTB_CLAIM_WAIT;
}
