// SPDX-License-Identifier: GPL-2.0
/*
 * Helpers for volumes that are stacked. node/stacking.c explains how cycles are found.
 */
#include "lib/client.h"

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
