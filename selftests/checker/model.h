/* SPDX-License-Identifier: GPL-2.0 */
/* What the files of the checker's world share: views of a state. */
#ifndef _MODEL_H
#define _MODEL_H

#include "world.h"

#define ARRAY_SIZE(a)		(sizeof(a) / sizeof((a)[0]))
/* Loops over i. */
#define for_each_member(h)	for (u32 i = 0; i < (h)->core.record.nr; i++)

static inline struct disk *disk_of(struct world *w, const struct host *h, u32 i)
{
	return &w->disks[h->disks[i]];
}

static inline struct host *other_host(struct world *w, const struct host *h)
{
	return &w->hosts[h == w->hosts];
}

/* Returns the members with data that have at least these states, and these marks. */
static inline u8 copies(const struct host *h, enum dstb_link link, enum dstb_data_state data,
			u16 marks)
{
	u8 set = 0;

	/* No branch depends on the state: the CPU would often mispredict it. */
	for (u32 i = 0; i < DISKS; i++) {
		const struct dstb_member *m = &h->core.members[i];

		set |= ((m->link >= link) & (m->data >= data) & !(marks & ~m->marks)) << i;
	}
	/* Witnesses come last. */
	return set & (BIT(h->core.record.copies) - 1);
}

#define ALL(h)		copies(h, DSTB_LINK_DOWN, DSTB_DATA_OUTDATED, 0)
#define WRITTEN(h)	copies(h, DSTB_LINK_DOWN, DSTB_DATA_SYNCING, 0)
#define IN_SYNC(h)	copies(h, DSTB_LINK_DOWN, DSTB_DATA_IN_SYNC, 0)
#define READY(h)	copies(h, DSTB_LINK_READY, DSTB_DATA_SYNCING, 0)
#define MARKED(h, mark)	copies(h, DSTB_LINK_DOWN, DSTB_DATA_OUTDATED, DSTB_MARK_ ## mark)

/* Returns the members whose disks are dead. The machine does not know that. */
static inline u8 dead_members(const struct world *w, const struct host *h)
{
	u8 set = 0;

	for (u32 i = 0; w->dead && i < h->core.record.nr; i++)
		set |= (w->dead >> h->disks[i] & 1) << i;
	return set;
}

static inline u8 first_of(u8 set)
{
	return set & -set;
}

/* Returns the members that may serve a read or a resync. */
static inline u8 sources(const struct host *h)
{
	u8 have = WRITTEN(h) & ~h->lacks;

	return (h->unclean ? first_of(have) : have) & READY(h);
}

static inline bool is_stopping(const struct host *h)
{
	return h->core.wanted & DST_DISK_CLEAN;
}

static inline u32 member_with_session(const struct host *h, u32 disk)
{
	for_each_member(h)
		if (h->disks[i] == disk && h->core.members[i].link)
			return i;
	return NONE;
}

static inline void end_sessions(struct world *w, u32 disk)
{
	for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
		if (member_with_session(h, disk) != NONE)
			dstb_core_link_down(&h->core, member_with_session(h, disk));
}

static inline bool crash(struct world *w, struct host *h, u32 unused)
{
	memset(h, 0, sizeof(*h));
	return true;
}

/* All writes come from a standby of a shared volume, which repeats each until it has a reply. */
static inline bool is_forwarding(void)
{
	return config.kinds & BIT(FORWARD);
}

static inline bool is_heartbeat_urgent(const struct host *h, u32 i)
{
	return dstb_core_needs_evidence(&h->core) &&
	       dstb_core_counts(&h->core, i, DSTB_OTHERS_READY) &&
	       !dstb_core_counts(&h->core, i, DSTB_OTHERS_PROVEN);
}

/* assembly.c */
void find_disks(struct world *w, struct host *h);
bool restart(struct world *w, struct host *h, u32 set);
bool force(struct world *w, struct host *h, u32 set);
bool rescue(struct world *w, struct host *h, u32 set);
bool fail_over(struct world *w, struct host *h, u32 set);
bool release(struct world *w, struct host *h, u32 unused);

/* promises.c. Each calls broken() if the state breaks a promise. */
void check_reads(const struct world *w, const struct host *h);
void check_end(const struct world *w);
void check_way_out(const struct world *w);

/* reduce.c */
void reduce(struct world *w);

#endif /* _MODEL_H */
