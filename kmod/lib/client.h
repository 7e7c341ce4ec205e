/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The part of a volume that targets, events and other volumes see.
 */
#ifndef _DSTB_CLIENT_H
#define _DSTB_CLIENT_H

#include <linux/blkdev.h>
#include <linux/module.h>

#include "lib/message.h"
#include "lib/wait.h"
#include "uapi/dst_policy.h"
#include "uapi/dst_wire.h"

/**
 * struct dstb_client - the identity of a volume; the private_data of its disk
 * @name:	its name: one of @names. Read it without a lock
 * @names:	a rename fills the other one, so that no reader sees half of a name
 * @uuid:	its identity
 * @net:	its network namespace; the volume stops when the namespace ends
 * @instance:	random, not 0: tells targets that the volume was started again
 * @term:	for its sessions: see struct dstb_reservation
 * @failover_ms: the silence after which a standby takes over; 0: never
 * @silence_ms:	for a HELLO with IF_SILENT: for how long the target must have heard no writer
 * @ping_flags:	DST_WIRE_F_* for its PINGs
 * @notes:	DST_WIRE_NOTE_* for its PINGs
 * @bye_flags:	DST_WIRE_F_* for the sessions that it closes
 * @depth:	height of the stack of local volumes that has this one on top
 * @dead:	it was stopped by force, or fenced: requests and handshakes fail
 * @halted:	it is being stopped, and opens no more sessions
 * @emulates_zeroes: one of its nodes emulates zeroes, so they are also slow for a volume above it
 * @scan_contents: the host may act on what its block device holds
 * @rollback:	a rollback to a snapshot is unfinished, so only @sole_opener may open its block
 *		device
 * @sole_opener: from dstb_process_id(), or 0
 * @fill_stacking: lists the volume, and the volumes stacked on it, in a HELLO. May sleep
 * @is_blocked:	returns true if a request to its block device may have to wait. Any context
 */
struct dstb_client {
	const char *name;
	char names[2][DSTB_VOLUME_NAME_LEN];
	uuid_t uuid;
	struct net *net;
	u64 instance;
	u64 term;
	u32 failover_ms;
	u32 silence_ms;
	u16 ping_flags;
	u16 notes;
	u16 bye_flags;
	u32 depth;
	bool dead;
	bool halted;
	bool emulates_zeroes;
	bool scan_contents;
	bool rollback;
	u64 sole_opener;
	void (*fill_stacking)(const struct dstb_client *client, struct dst_wire_hello *hello);
	bool (*is_blocked)(const struct dstb_client *client);
};

/* Identifies the calling process, also against a later one with the same pid. */
static inline u64 dstb_process_id(void)
{
	return current->group_leader->start_time << 22 | task_tgid_nr(current);
}

/* Sets who may use the block device. Returns true if udev and the scan must follow. */
static inline bool dstb_client_set_use(struct dstb_client *client, bool scan, bool rollback)
{
	bool changed = client->scan_contents != (scan && !rollback) || client->rollback != rollback;

	WRITE_ONCE(client->scan_contents, scan && !rollback);
	WRITE_ONCE(client->rollback, rollback);
	return changed;
}

/* Sets @dead, and wakes those who wait for the address of @client. Any context. */
static inline void dstb_client_kill(struct dstb_client *client)
{
	WRITE_ONCE(client->dead, true);
	dstb_wake_var(client);
}

/* Returns true if a handshake is of no use any more. Any context. */
static inline bool dstb_client_is_ending(const struct dstb_client *client)
{
	return READ_ONCE(client->dead) || READ_ONCE(client->halted);
}

/* Callers for one volume must exclude each other. */
static inline void dstb_client_set_name(struct dstb_client *client, const char *name)
{
	char *unused = client->names[client->name == client->names[0]];

	strscpy(unused, name, DSTB_VOLUME_NAME_LEN);
	smp_store_release(&client->name, unused); /* readers depend on the address */
}

/* Returns the volume behind an open block device, or NULL if it is no volume. */
static inline const struct dstb_client *dstb_client_of(struct block_device *bdev)
{
	return bdev->bd_disk->fops->owner == THIS_MODULE ? bdev->bd_disk->private_data : NULL;
}

void dstb_client_init_like(struct dstb_client *client, const struct dstb_client *like);
u32 dstb_stacking_add(u8 chain[][16], u32 len, const u8 *uuid);
bool dstb_stacking_loops(struct block_device *bdev, const struct dst_wire_hello *hello, char *name,
			 size_t size);

#endif /* _DSTB_CLIENT_H */
