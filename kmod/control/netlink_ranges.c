// SPDX-License-Identifier: GPL-2.0
/*
 * Lists the sectors of a volume that need the operator: lost ones, and those whose copies differ.
 */
#include <net/genetlink.h>
#include <net/sock.h>

#include "control/netlink.h"
#include "regions/erasures.h"
#include "volume/volume.h"

/**
 * struct listing - one call of the dump. It walks all ranges, and skips those that were sent
 * @skb:	gets the messages
 * @cb:		the dump
 * @seen:	ranges so far
 * @full:	@skb has no more room
 */
struct listing {
	struct sk_buff *skb;
	struct netlink_callback *cb;
	unsigned long seen;
	bool full;
};

static void put_range(struct listing *list, enum dst_range_kind kind, u64 first, u64 nr)
{
	struct dstb_netlink_dump *ctx = (void *)list->cb->ctx;
	struct sk_buff *skb = list->skb;
	void *head;

	if (list->full || list->seen++ < ctx->part)
		return;
	head = dstb_netlink_dump_begin(skb, list->cb, DST_CMD_RANGE_GET);
	list->full = dstb_netlink_dump_end(skb, head, !head ||
					   nla_put_u32(skb, DST_A_RANGE_KIND, kind) ||
					   nla_put_u64_64bit(skb, DST_A_RANGE_SECTOR, first, 0) ||
					   nla_put_u64_64bit(skb, DST_A_RANGE_NR_SECTORS, nr, 0));
	ctx->part += !list->full;
}

static void put_block(struct listing *list, enum dst_range_kind kind,
		      const struct dstb_geometry *geo, u64 first)
{
	if (first < geo->capacity)
		put_range(list, kind, first, min_t(u64, DST_DISK_ROW, geo->capacity - first));
}

/* Any block of a mismatched row may be the wrong one. */
static void put_blocks(struct listing *list, struct dstb_write_intent *wi)
{
	const struct dstb_geometry *geo = &wi->set->map.geo;
	struct dstb_lost *lost = &wi->damage->lost;
	u64 first, at = 0;
	u32 i;

	while (!list->full && dstb_erasures_next(wi, &at, &first))
		put_block(list, DST_RANGE_KIND_LOST, geo, first);
	for (at = DST_DISK_MISMATCHED; READ_ONCE(lost->nr) && dstb_lost_next(lost, &at);
	     at += DST_DISK_ROW)
		for (i = 0; i < geo->data; i++)
			put_block(list, DST_RANGE_KIND_DIFFER, geo,
				  dstb_sector_in(geo, at - DST_DISK_MISMATCHED, i));
}

static void put_sectors(struct listing *list, enum dst_range_kind kind,
			struct dstb_write_intent *wi)
{
	u64 base = kind == DST_RANGE_KIND_DIFFER ? DST_DISK_MISMATCHED : 0, at = base, first, nr;
	const struct dstb_geometry *geo = &wi->set->map.geo;
	struct dstb_lost *lost = &wi->damage->lost;

	while (!list->full && READ_ONCE(lost->nr) && dstb_lost_next(lost, &at)) {
		first = dstb_sector_of(geo, at - base);
		/* With several columns, the next chunk of an extent is elsewhere in the volume. */
		for (nr = 1, at++; dstb_sector_of(geo, at - base) == first + nr; nr++, at++)
			if (!dstb_lost_has(lost, at, 1))
				break;
		put_range(list, kind, first, nr);
	}
}

/* Lists the regions whose resync waits for a repair. */
static void put_waiting(struct listing *list, struct dstb_volume *vol)
{
	const struct dstb_geometry *geo = &vol->set.map.geo;
	u64 size = BIT_ULL(vol->wi.shift), run, at;
	u32 nr;

	for (nr = 0; READ_ONCE(vol->set.map.nr_overflow) && !list->full; nr++) {
		guard(spinlock_irq)(&vol->set.lock);
		if (!vol->set.started || nr >= dstb_extent_region(&vol->wi, geo->nr_extents))
			return;
		if (!dstb_sync_would_erase(vol->members.sync, nr))
			continue;
		run = geo->columns > 1 ? min_t(u64, geo->chunk, size) : size;
		for (at = nr * size; at < (nr + 1) * size; at += run)
			put_range(list, DST_RANGE_KIND_WAITS, dstb_sector_of(geo, at), run);
	}
}

/* Lists the extents that may be wrong, because they were copied while their copies differed. */
static void put_maybe_wrong(struct listing *list, struct dstb_node_set *set)
{
	const struct dstb_geometry *geo = &set->map.geo;
	u64 first, last;
	u32 extent;

	for (extent = 0; READ_ONCE(set->map.nr_maybe_wrong) && !list->full; extent++) {
		guard(spinlock_irq)(&set->lock);
		if (!set->started || extent >= geo->nr_extents)
			return;
		if (!(dstb_map_flags(&set->map, extent) & DST_DISK_EXTENT_MAYBE_WRONG))
			continue;
		first = dstb_sector_of(geo, dstb_extent_sectors(geo, extent));
		last = dstb_extent_sectors(geo, extent + 1) - 1;
		last = dstb_has_parity(geo) ? dstb_sector_in(geo, last, geo->data - 1) :
					      dstb_sector_of(geo, last);
		put_range(list, DST_RANGE_KIND_MAYBE_WRONG, first,
			  min(last + 1, geo->capacity) - first);
	}
}

static void put_all(struct listing *list, struct dstb_volume *vol)
{
	if (dstb_has_parity(&vol->set.map.geo)) {
		put_blocks(list, &vol->wi);
	} else {
		put_sectors(list, DST_RANGE_KIND_LOST, &vol->wi);
		put_sectors(list, DST_RANGE_KIND_DIFFER, &vol->wi);
	}
	put_waiting(list, vol);
	put_maybe_wrong(list, &vol->set);
}

int dstb_nl_range_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	const struct nlattr *attr = genl_info_dump(cb)->attrs[DST_A_RANGE_VOLUME];
	struct listing list = { .skb = skb, .cb = cb };
	char name[DSTB_VOLUME_NAME_LEN];
	struct dstb_volume *vol = NULL;
	int err = -ENOENT;

	if (!dstb_netlink_name(attr, "volume", name, sizeof(name), NULL))
		vol = dstb_volume_get(sock_net(skb->sk), name);
	if (vol && dstb_netlink_hold(vol)) {
		put_all(&list, vol);
		dstb_netlink_release(vol);
		err = list.full ? -EMSGSIZE : 0;
	}
	if (vol)
		dstb_volume_put(vol);
	if (err == -ENOENT)
		NL_SET_ERR_MSG_ATTR(cb->extack, attr, "that volume has no primary here");
	return err;
}
