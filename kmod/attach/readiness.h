/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Whether a standby could take over. Each standby decides that, and the primary reports it.
 */
#ifndef _DSTB_READINESS_H
#define _DSTB_READINESS_H

#include "attach/attach.h"

#define DSTB_COPY_NOTES		(DST_WIRE_NOTE_NEEDED | DST_WIRE_NOTE_FEW_COPIES)
#define DSTB_PRIMARY_NOTES	(DSTB_COPY_NOTES | DST_WIRE_NOTE_CHOOSES | DST_WIRE_NOTE_TROUBLE)

/**
 * struct dstb_poll - what the poller has found
 * @readable:	the labels of the nodes that answer, else NULL
 * @labels:	those of the nodes that count
 * @election:	among them
 * @outcome:	its result
 * @complete:	all nodes count
 * @own_index:	of a node of this machine in the record, or 0
 * @own_in_sync: that copy is in sync
 * @has_rival:	a copy on a machine other than this one and the primary is in sync
 */
struct dstb_poll {
	const struct dstb_label *readable[DSTB_MAX_NODES];
	const struct dstb_label *labels[DSTB_MAX_NODES];
	struct dstb_election election;
	enum dstb_outcome outcome;
	bool complete;
	u32 own_index;
	bool own_in_sync;
	bool has_rival;
};

void dstb_readiness_poll(struct dstb_attachment *att, struct dstb_poll *s, s64 ms, bool without);
const char *dstb_readiness_abstains(struct dstb_attachment *att, enum dst_advice *advice);
bool dstb_readiness_update(struct dstb_attachment *att, struct dstb_poll *s);
u32 dstb_successor_id(const char *machine);
bool dstb_is_successor(const struct dstb_attachment *att);
u16 dstb_primary_notes(struct dstb_node_set *set, enum dstb_others others);
const char *dstb_readiness_heard(struct dstb_node_set *set);

#endif /* _DSTB_READINESS_H */
