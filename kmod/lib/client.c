// SPDX-License-Identifier: GPL-2.0
/*
 * Helpers for clients, and stacks of them. endpoint/stacking.c explains how cycles are found.
 */
#include <linux/random.h>

#include "lib/client.h"

/* Makes a new instance with the name, the uuid, the namespace and the failover time of @like. */
void dstb_client_init_like(struct dstb_client *client, const struct dstb_client *like)
{
	dstb_client_set_name(client, like->name);
	client->uuid = like->uuid;
	client->net = like->net;
	client->failover_ms = like->failover_ms;
	client->instance = get_random_u64() ?: 1;
	client->depth = 1;
}

/**
 * dstb_stacking_add() - add a volume to a chain, unless the chain has it or is full
 * @chain:	uuids of stacked volumes, with room for DST_WIRE_MAX_CHAIN
 * @len:	its length
 * @uuid:	of the volume
 *
 * Context: any.
 * Return: the new length.
 */
u32 dstb_stacking_add(u8 chain[][16], u32 len, const u8 *uuid)
{
	u32 i;

	for (i = 0; i < len; i++)
		if (!memcmp(chain[i], uuid, sizeof(chain[i])))
			return len;
	if (len < DST_WIRE_MAX_CHAIN)
		memcpy(chain[len++], uuid, sizeof(*chain));
	return len;
}

/**
 * dstb_stacking_loops() - check whether a volume would be stacked on itself
 * @bdev:	the device that an initiator wants to use
 * @hello:	the HELLO of that initiator, already validated
 * @name:	gets the name of the volume, if there is a cycle
 * @size:	of @name
 *
 * Context: process.
 * Return: true if @bdev is a volume in the chain of @hello.
 */
bool dstb_stacking_loops(struct block_device *bdev, const struct dst_wire_hello *hello, char *name,
			 size_t size)
{
	const struct dstb_client *below = dstb_client_of(bdev);
	u32 i;

	for (i = 0; below && i < le16_to_cpu(hello->chain_len); i++) {
		if (!memcmp(hello->chain[i], &below->uuid, sizeof(below->uuid))) {
			strscpy(name, below->name, size);
			return true;
		}
	}
	return false;
}
