/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A volume is a block device over an ordered set of nodes.
 */
#ifndef _DSTB_VOLUME_H
#define _DSTB_VOLUME_H

#include <linux/kref.h>

#include "moves/moves.h"

struct dstb_errmsg;
struct seq_file;

/**
 * struct dstb_left_out - why an assembly goes on without a node. It outlasts each attempt
 * @why:	the reason; empty if the node is not left out
 * @advice:	goes with @why
 * @unreachable: no export has answered at its address
 * @late:	it could not be connected within DSTB_HURRY_MS
 * @awaited:	it was late, and is needed, so it gets the usual time
 * @heard:	it has heard a writer lately
 * @unnamed:	the operator has left it out of a forced assembly, so @why is no error
 */
struct dstb_left_out {
	char why[DSTB_MSG_LEN];
	enum dst_advice advice;
	bool unreachable;
	bool late;
	bool awaited;
	bool heard;
	bool unnamed;
};

/**
 * struct dstb_name_owner - reserves the name and the uuid of a volume for an attachment
 * @list:	in the list of all name owners
 * @client:	has the name, the uuid and the network namespace
 * @news:	is completed when its volume has stopped, or has changed who may use its device
 */
struct dstb_name_owner {
	struct list_head list;
	const struct dstb_client *client;
	struct completion *news;
};

/* Which of the attached machines have the block device of a volume. */
enum dstb_sharing {
	DSTB_UNSHARED,		/* the primary */
	DSTB_SHARED,		/* all */
	DSTB_GUEST,		/* all, but only one of them writes */
};

enum dstb_stop {
	DSTB_STOP_CLEAN,	/* after its requests, and with a record of that */
	DSTB_STOP_QUICK,	/* after its requests, without waiting for any node */
	DSTB_STOP_FORCE,	/* also if it is open. Its requests fail */
};

/**
 * struct dstb_rescue - what it costs to start a volume without its absent nodes
 * @dry_run:	in: only fill in the rest
 * @named_only: in: the nodes that the superblocks name are not asked
 * @absent:	a bit for the number of each node with data that is absent
 * @abandons:	the absent nodes are given up for good
 * @no_quorum:	the other nodes are no quorum
 * @torn:	with parity: the rows of the last writes may lose blocks, besides @lost
 * @old:	sectors of the extents that go back to a stale copy
 * @mixed:	those of them whose copy is not from one point in time
 * @lost:	sectors of the extents that have no copy left
 */
struct dstb_rescue {
	bool dry_run;
	bool named_only;
	u8 absent[DSTB_MAX_NODES / BITS_PER_BYTE];
	bool abandons;
	bool no_quorum;
	bool torn;
	u64 old;
	u64 mixed;
	u64 lost;
};

/**
 * struct dstb_volume_config - the arguments of a creation or an assembly
 * @name:	1 to 27 characters
 * @uuid:	null to generate one, or to assemble the volume that has @name
 * @policy:	name of a registered policy
 * @opts:	how this machine uses the nodes
 * @settings:	of a new volume. An assembly uses them until it has elected a superblock. Then only
 *		the given ones stay, and are stored
 * @overwrite:	accept disks that are not blank
 * @risk:	what an assembly may lose
 * @rescue:	what it does lose
 * @unattended:	no person has asked for it, so this machine must have been the last primary
 * @silence_ms:	with DSTB_OPEN_IF_SILENT: as the operator has given it; 0 for a standby
 * @host:	the name of this machine; valid or empty
 * @key:	for nodes with TLS that the superblocks name: the pre-shared key, or empty
 * @capacity:	for a creation: see struct dstb_shape
 * @limit:	for a creation: see struct dstb_shape
 * @block_size:	for a creation: in bytes; 0 for the largest of the nodes
 * @failover_ms: for a creation: see struct dst_disk_super
 * @sharing:	for a creation
 * @sums:	for a creation: says only whether checksums are off
 * @prefer:	as a standby, this machine claims the volume before the others
 * @client:	as a standby, it never claims the volume
 * @holder:	has reserved @name for this volume, or NULL
 * @absent:	a bit for each of @nodes that the assembly does not ask
 * @nr_params:	length of @params
 * @params:	parameters of the policy
 * @nr_nodes:	1..DSTB_MAX_NODES
 * @nodes:	for a creation: at least one node with data, then the witnesses. The caller checks
 *		this. Has room for DSTB_MAX_NODES: an assembly adds those that the superblocks name
 * @left_out:	for each of @nodes, why the assembly goes on without it
 * @changes:	how often the assembly has begun again, because a superblock had changed
 */
struct dstb_volume_config {
	char name[DSTB_VOLUME_NAME_LEN];
	uuid_t uuid;
	char policy[DSTB_POLICY_NAME_LEN];
	struct dstb_options opts;
	struct dstb_given_settings settings;
	bool overwrite;
	enum dstb_risk risk;
	struct dstb_rescue rescue;
	bool unattended;
	u32 silence_ms;
	char host[DSTB_HOST_LEN];
	char key[DST_WIRE_KEY_NAME];
	u64 capacity;
	u64 limit;
	u32 block_size;
	u32 failover_ms;
	struct dstb_sums_state sums;
	enum dstb_sharing sharing;
	bool prefer;
	bool client;
	const struct dstb_name_owner *holder;
	DECLARE_BITMAP(absent, DSTB_MAX_NODES);
	u32 nr_params;
	struct dstb_param params[DSTB_MAX_PARAMS];
	u32 nr_nodes;
	struct dstb_node_config *nodes;
	struct dstb_left_out *left_out;
	u32 changes;
};

static inline bool dstb_is_standby_claim(const struct dstb_volume_config *cfg)
{
	return cfg->opts.open_mode == DSTB_OPEN_IF_SILENT && !cfg->silence_ms;
}

/**
 * struct dstb_volume - a volume: one object of each layer, and what the operator sees
 * @set:	its nodes
 * @sums:	its checksums
 * @damage:	what is wrong with its data
 * @wi:		its write-intent bitmap
 * @path:	its requests
 * @members:	its membership and resync
 * @moves:	its passes and first writes
 * @layout_work: removes a leaving node when other nodes have its data, and widens the map
 * @list:	in the list of volumes, under its mutex
 * @serial:	increases with each new volume; the list is in this order
 * @kref:	held by the list, the disk and each caller of dstb_volume_get()
 * @device:	its name, openers and links in sysfs
 * @sharing:	when that device was added
 * @users:	held by each running command or query. A stop waits for them before it drains I/O
 * @stopped:	its stop has ended
 * @unused:	completed when @users reaches zero
 * @state:	enum dst_volume_state. Changes under the lock of @path, as @reason does
 * @reason:	explains @state to the user
 * @control_lock: one change by the operator at a time
 * @releasing:	a node is being removed, and its disk is still open. Written under @control_lock
 * @wrote:	a creation has begun to write metadata, and must erase it if it fails
 * @stop:	the kind of the stop under way
 * @drained_once: a stop has drained all requests, and starts the teardown. Under @control_lock
 */
struct dstb_volume {
	struct dstb_node_set set;
	struct dstb_sums sums;
	struct dstb_damage damage;
	struct dstb_write_intent wi;
	struct dstb_io_path path;
	struct dstb_members members;
	struct dstb_moves moves;
	struct delayed_work layout_work;
	struct list_head list;
	u64 serial;
	struct kref kref;
	struct dstb_device device;
	enum dstb_sharing sharing;
	struct percpu_ref users;
	struct completion stopped;
	struct completion unused;
	u32 state;
	char reason[DSTB_REASON_LEN];
	struct mutex control_lock; /* changes by the operator */
	bool releasing;
	bool wrote;
	enum dstb_stop stop;
	bool drained_once;
};

/**
 * struct dstb_quiesce_point - a quiesce, as its commands report it
 * @generation:	index of its record
 * @ms:		how long writes may wait; after its end, how long they did
 * @copies:	a bit for the number of each node that has its data
 */
struct dstb_quiesce_point {
	u64 generation;
	u32 ms;
	u8 copies[DSTB_MAX_NODES / BITS_PER_BYTE];
};

/**
 * struct dstb_edit - the arguments of 'volume set'
 * @name:	the new name; empty to keep it
 * @settings:	those that change
 * @failover_ms: as in struct dst_disk_super; DSTB_KEEP to keep it
 * @sets_sums:	use @no_sums
 * @no_sums:	checksums are to be off
 * @guest:	it is to become a guest's disk
 * @policy:	the new policy; empty to keep it
 * @nr_params:	length of @params
 * @params:	parameters of the policy to set or to remove. The others stay, if the policy does
 * @removed:	bit n: remove the parameter that @params[n] names
 */
struct dstb_edit {
	char name[DSTB_VOLUME_NAME_LEN];
	struct dstb_given_settings settings;
	u32 failover_ms;
	bool sets_sums;
	bool no_sums;
	bool guest;
	char policy[DSTB_POLICY_NAME_LEN];
	u32 nr_params;
	struct dstb_param params[DSTB_MAX_PARAMS];
	u32 removed;
};

/**
 * struct dstb_effect - what a command does to the data
 * @dry_run:	in: only check the command, and fill in the rest
 * @accept_loss: in: the operator accepts that data may be lost, or gets fewer copies
 * @to_copy:	out: sectors that are to be written to other nodes
 * @capacity:	out: the size of the volume afterwards, in sectors
 * @copies:	out: that the policy wants afterwards; 0 if it was not asked
 */
struct dstb_effect {
	bool dry_run;
	bool accept_loss;
	u64 to_copy;
	u64 capacity;
	u32 copies;
};

/**
 * struct dstb_change - a copy of the description of a running volume, for a command: change.c
 * @vol:	the volume
 * @effect:	of the command
 * @errmsg:	gets the error message
 * @name:	its name
 * @format:	its format
 * @no_sums:	it has no checksums
 * @guest:	it is a guest's disk
 * @failover_ms: its failover time
 * @settings:	its settings
 * @joins:	a node that enters the table at its index, or NULL
 * @predecessor: the node whose extents @joins gets, or NULL
 * @leaves:	a node that leaves the table, or NULL
 * @witness:	a witness that gets @zone, or NULL. The other nodes are in @draft
 * @zone:	see @witness
 * @draft:	the layout; NULL until dstb_change_draft()
 * @moving:	with @draft: a pass is to follow
 * @added:	index of the node that @draft has got, or DSTB_NO_NODE
 * @removed:	index of the one that it has lost, or DSTB_NO_NODE
 * @map:	the map for @draft, which is not used without one. After the switch, the old map
 * @locks:	the extent locks for @map; after the switch, the old ones
 * @pools:	the request pools for @map; after the switch, the old ones
 * @prepare:	optional: adapts what is no part of the description. On the meta_wq, in the freeze
 * @finish:	follows each @prepare that has succeeded, before the commit. Undoes it unless @made
 * @made:	the volume has the new description
 * @stored:	a quorum of its nodes has stored the new description
 */
struct dstb_change {
	struct dstb_volume *vol;
	struct dstb_effect *effect;
	struct dstb_errmsg *errmsg;
	char name[DSTB_VOLUME_NAME_LEN];
	u32 format;
	bool no_sums;
	bool guest;
	u32 failover_ms;
	struct dstb_settings settings;
	struct dstb_node *joins;
	struct dstb_node *predecessor;
	struct dstb_node *leaves;
	struct dstb_node *witness;
	u32 zone;
	struct dstb_draft *draft;
	bool moving;
	u32 added;
	u32 removed;
	struct dstb_map *map;
	struct dstb_extent_lock_array locks;
	struct dstb_io_pools pools;
	int (*prepare)(struct dstb_change *c);
	void (*finish)(struct dstb_change *c);
	bool made;
	bool stored;
};

#define DSTB_KEEP	U32_MAX
#define DSTB_MAJORITY	U32_MAX		/* for dstb_volume_scrub() */

/**
 * struct dstb_node_saved_state - how a node was before a command suspended it
 * @suspended:	the operator had suspended it
 * @failed:	it was a local disk that had failed
 * @reason:	the reason of its state
 */
struct dstb_node_saved_state {
	bool suspended;
	bool failed;
	char reason[DSTB_REASON_LEN];
};

static inline struct dstb_volume *dstb_volume_of(const struct dstb_client *client)
{
	return container_of(client, struct dstb_volume, set.client);
}

#define DSTB_TRUSTED	2

/*
 * Returns the weight of the locations that node @i names, among @nr known nodes. A disk of this
 * machine is trusted alone, as is a node that this machine has saved as a copy, or that a trusted
 * node names as one. Any other node needs a second one that agrees, unless there are only two.
 */
static inline u32 dstb_trust_of(const struct dstb_volume_config *cfg, u32 nr, u32 i)
{
	const struct dstb_node_config *node = &cfg->nodes[i];

	return nr <= 2 || node->at.path[0] || node->settings.trusted ? DSTB_TRUSTED : 1;
}

/* Describes a node with data to the policy. */
static inline struct dstb_layout_node dstb_node_layout(const struct dstb_node *node)
{
	return (struct dstb_layout_node) {
		.slots = dstb_geometry_slots(&node->set->map.geo, node->data_sectors),
		.weight = node->config.weight,
		.zone = node->config.zone,
		.machine = READ_ONCE(node->disk.machine),
		.flags = node->config.leaving ? DSTB_VIEW_LEAVING : 0,
	};
}

/* add_remove.c */
int dstb_node_add(struct dstb_volume *vol, const struct dstb_node_config *cfg, bool overwrite,
		  u32 *number, struct dstb_effect *effect, struct dstb_errmsg *errmsg);
int dstb_node_add_successor(struct dstb_node *old, const struct dstb_location *cfg,
			    bool overwrite, struct dstb_effect *effect,
			    struct dstb_errmsg *errmsg);
int dstb_node_remove(struct dstb_volume *vol, u32 number, struct dstb_effect *effect,
		     struct dstb_errmsg *errmsg);
bool dstb_volume_is_removing(struct dstb_volume *vol);
void dstb_layout_work_fn(struct work_struct *work);

/* assemble.c */
int dstb_assemble_nodes(struct dstb_volume *vol, struct dstb_volume_config *cfg,
			struct dstb_errmsg *errmsg);
int dstb_assemble_metadata(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
			   struct dstb_errmsg *errmsg);

/* change.c */
void dstb_change_begin(struct dstb_change *c, struct dstb_volume *vol, struct dstb_effect *effect,
		       struct dstb_errmsg *errmsg);
int dstb_change_draft(struct dstb_change *c);
int dstb_change_check(const struct dstb_change *c);
int dstb_change_commit(struct dstb_change *c);
int dstb_change_end(struct dstb_change *c, int err);

/* commands.c */
#define DSTB_FREEZE_MS	10000	/* limit for the resync to pause, and for requests to finish */
struct dstb_node *dstb_node_of(struct dstb_volume *vol, u32 number,
			       struct dstb_errmsg *errmsg);
int dstb_node_check_not_last_holder(const struct dstb_node *node, struct dstb_errmsg *errmsg);
u64 dstb_node_written(const struct dstb_node *node);
void dstb_node_save_state(struct dstb_node *node, struct dstb_node_saved_state *saved);
void dstb_node_restore(struct dstb_node *node, const struct dstb_node_saved_state *saved);
int dstb_node_suspend(struct dstb_volume *vol, u32 number,
		      struct dstb_errmsg *errmsg);
int dstb_node_resume(struct dstb_volume *vol, u32 number,
		     struct dstb_errmsg *errmsg);
int dstb_node_resolve(struct dstb_volume *vol, u32 number,
		      struct dstb_errmsg *errmsg);
int dstb_volume_lock(struct dstb_volume *vol, struct dstb_errmsg *errmsg);
void dstb_volume_unlock(struct dstb_volume *vol);
int dstb_volume_freeze(struct dstb_volume *vol, const char **what);
void dstb_volume_thaw(struct dstb_volume *vol);
int dstb_volume_scrub(struct dstb_volume *vol, struct dstb_scrub_order *order, u32 source,
		      u32 wrong, struct dstb_errmsg *errmsg);

/* create.c */
void dstb_super_fill_node(struct dstb_super_node *entry, const struct dstb_node *node);
void dstb_super_fill_params(struct dstb_super *super, const struct dstb_draft *draft);
int dstb_volume_check_witnesses(const struct dstb_node_set *set, const struct dstb_geometry *geo,
				struct dstb_errmsg *errmsg);
int dstb_volume_check_links(struct dstb_volume *vol, struct dstb_errmsg *errmsg);
int dstb_create_nodes(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
		      struct dstb_errmsg *errmsg);
int dstb_create_metadata(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
			 struct dstb_errmsg *errmsg);
void dstb_create_undo(struct dstb_volume *vol);

/* discover.c */
void dstb_identify_nodes(struct net *net, struct dstb_volume_config *cfg,
			 const struct dstb_super *const *supers, const struct dstb_super *latest);
void dstb_discover_addr(struct net *net, const struct dstb_volume_config *cfg,
			const struct dst_disk_location *at, struct dstb_addr *addr);
bool dstb_discover_is_own(struct net *net, const struct dst_disk_location *at,
			  const struct dstb_addr *addr);
bool dstb_discover(struct net *net, struct dstb_volume_config *cfg,
		   const struct dstb_super *const *supers, const struct dstb_super *latest);

/* edit.c */
int dstb_node_configure(struct dstb_volume *vol, u32 number, const u32 *zone,
			u32 weight, struct dstb_effect *effect, struct dstb_errmsg *errmsg);
int dstb_volume_set(struct dstb_volume *vol, const struct dstb_edit *edit,
		    struct dstb_effect *effect, struct dstb_errmsg *errmsg);

/* export_node.c */
struct dstb_export_config;
int dstb_export_disk(struct net *net, const struct dstb_export_config *cfg,
		     struct dstb_errmsg *errmsg);

/* failover.c */
int dstb_failover_check(const struct dstb_volume *vol, u32 ms, bool shared,
			struct dstb_errmsg *errmsg);
int dstb_failover_check_guest(const struct dstb_volume *vol, struct dstb_errmsg *errmsg);
int dstb_failover_check_node(const struct dstb_volume *vol, const struct dstb_location *node,
			     struct dstb_errmsg *errmsg);
int dstb_failover_check_suspend(const struct dstb_node *node, struct dstb_errmsg *errmsg);
int dstb_failover_check_removal(const struct dstb_volume *vol, struct dstb_errmsg *errmsg);

/* volume.c */
void dstb_volume_rescan(struct dstb_volume *vol);
void dstb_volume_put(struct dstb_volume *vol);
int dstb_volume_make(struct net *net, struct dstb_volume_config *cfg, bool assemble,
		     struct dstb_volume **volp, struct dstb_errmsg *errmsg);
int dstb_volume_stop(struct net *net, const char *name, bool force, struct dstb_errmsg *errmsg);
bool dstb_volume_end(struct dstb_volume *vol, enum dstb_stop how);
void dstb_volume_net_exit(struct net *net);

/* limits.c */
int dstb_limits_stack(struct dstb_volume *vol, struct queue_limits *lim,
		      struct dstb_errmsg *errmsg);
int dstb_limits_check_node(const struct dstb_volume *vol, const struct dstb_node *node,
			   struct dstb_errmsg *errmsg);
void dstb_limits_shorten(struct dstb_volume *vol, const struct dstb_node *node);
int dstb_limits_set(struct dstb_volume *vol, const struct queue_limits *lim);
int dstb_limits_add(struct dstb_volume *vol, struct dstb_node *node, struct queue_limits *old);

/* list.c */
struct dstb_volume *dstb_volume_get(struct net *net, const char *name);
struct net *dstb_volume_get_net(struct net *net, const char *name);
struct dstb_volume *dstb_volume_next(struct net *net, u64 serial, const char *name);
u32 dstb_volume_generation(void);
void dstb_volume_for_each(struct seq_file *m,
			  void (*show)(struct seq_file *m, struct dstb_volume *vol));
void dstb_volume_changed(void);
int dstb_volume_reserve(struct dstb_volume *vol, const struct dstb_name_owner *holder,
			struct dstb_errmsg *errmsg);
int dstb_name_owner_add(struct dstb_name_owner *holder, const struct dstb_volume *vol,
			struct dstb_errmsg *errmsg);
void dstb_name_owner_notify(const struct dstb_volume *vol);
void dstb_name_owner_remove(struct dstb_name_owner *holder);
int dstb_volume_take_name(struct dstb_volume *vol, const char *name,
			  struct dstb_errmsg *errmsg);
int dstb_volume_take_uuid(struct dstb_volume *vol, const u8 *uuid, struct dstb_errmsg *errmsg);
void dstb_volume_publish(struct dstb_volume *vol);
void dstb_volume_unlist(struct dstb_volume *vol);
void dstb_stacking_fill_disk(const struct dstb_client *client, const struct gendisk *disk,
			     struct dst_wire_hello *hello);
void dstb_stacking_fill(const struct dstb_client *client, struct dst_wire_hello *hello);
void dstb_volume_add_faults(struct dstb_volume *vol);

/* new_disk.c */
int dstb_check_new_disk(struct dstb_node *node, bool overwrite, struct dstb_errmsg *errmsg);
int dstb_check_location(struct dstb_volume *vol, const struct dstb_node *node,
			const struct dstb_location *to, struct dstb_errmsg *errmsg);

/* quiesce.c */
int dstb_volume_quiesce(struct dstb_volume *vol, struct dstb_quiesce_point *point,
			struct dstb_errmsg *errmsg);
int dstb_volume_resume(struct dstb_volume *vol, struct dstb_quiesce_point *point,
		       struct dstb_errmsg *errmsg);

/* rebalance.c */
void dstb_volume_widen(struct dstb_volume *vol);
int dstb_volume_rebalance(struct dstb_volume *vol, bool end, struct dstb_effect *effect,
			  struct dstb_errmsg *errmsg);

/* relayout.c */
void dstb_relayout_begin(struct dstb_change *c);
void dstb_relayout_add(struct dstb_change *c);
void dstb_relayout_remove(struct dstb_change *c, u32 index);
int dstb_relayout_ask(struct dstb_change *c, struct dstb_geometry *geo);
int dstb_relayout_copy(struct dstb_change *c, const struct dstb_geometry *geo);
int dstb_relayout_assign(struct dstb_change *c);
int dstb_relayout_plan_pass(struct dstb_change *c);
int dstb_relayout_plan(struct dstb_change *c);
int dstb_relayout_alloc(struct dstb_change *c);
int dstb_relayout_reserve(struct dstb_change *c);
void dstb_relayout_catch_up(struct dstb_change *c);
void dstb_relayout_apply(struct dstb_change *c);
void dstb_relayout_applied(struct dstb_change *c);
void dstb_relayout_end(struct dstb_change *c);

/* The disks that may take the place of a node. */
enum dstb_accept {
	DSTB_ACCEPT_OWN,	/* only its own disk */
	DSTB_ACCEPT_BLANK,	/* also a blank one */
	DSTB_ACCEPT_ANY,	/* any disk, which is overwritten */
};

/* replace.c */
int dstb_node_replace(struct dstb_volume *vol, u32 number,
		      const struct dstb_location *cfg, enum dstb_accept accept,
		      struct dstb_effect *effect, struct dstb_errmsg *errmsg);

/* clear.c */
int dstb_volume_clear(struct dstb_volume *vol, struct dstb_errmsg *errmsg);

/* resize.c */
void dstb_volume_show_size(struct dstb_volume *vol);
int dstb_volume_resize(struct dstb_volume *vol, u64 capacity, bool shrink, bool fit,
		       struct dstb_effect *effect, struct dstb_errmsg *errmsg);

/* settings.c */
int dstb_volume_check_settings(const struct dstb_volume *vol, const struct dstb_settings *new,
			       struct dstb_errmsg *errmsg);
void dstb_volume_apply_settings(struct dstb_volume *vol, const struct dstb_settings *new,
				struct dstb_errmsg *errmsg);

/* state.c */
const char *dstb_volume_state_name(u32 state);
u32 dstb_volume_count_in_sync(const struct dstb_volume *vol);
void dstb_volume_update(struct dstb_volume *vol);
struct dstb_draft *dstb_volume_draft(const struct dstb_volume *vol,
				     const struct dstb_volume_config *cfg);
int dstb_volume_bind(struct dstb_volume *vol, const struct dstb_volume_config *cfg,
		     const struct dstb_draft *draft, struct dstb_errmsg *errmsg);
void dstb_volume_set_stopped(struct dstb_volume *vol, const char *reason);

/* table.c */
u32 dstb_table_free_number(const struct dstb_volume *vol);
int dstb_table_check(const struct dstb_change *c);
int dstb_table_prepare(struct dstb_change *c);
void dstb_table_add(struct dstb_change *c);
void dstb_table_remove(struct dstb_change *c);

/* upgrade.c */
int dstb_check_releases(const struct dstb_node_set *set, u32 format, struct dstb_errmsg *errmsg);
int dstb_volume_upgrade(struct dstb_volume *vol, struct dstb_effect *effect,
			struct dstb_errmsg *errmsg);

#endif /* _DSTB_VOLUME_H */
