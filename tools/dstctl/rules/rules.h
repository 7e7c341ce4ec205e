/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rules of the cluster: where a node goes, and when it moves. They are pure functions of the
 * views below, which cluster/view.c fills. selftests/unit/cluster_rules.c tests them.
 */
#ifndef DSTCTL_RULES_H
#define DSTCTL_RULES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MAX_MACHINES	128
#define MAX_POOL_VIEWS	16
#define NO_INDEX		(-1)	/* in place of the index of a machine or a node */

enum machine_state { MACHINE_WELL, MACHINE_AWAY, MACHINE_NO_POOL, MACHINE_POOL_FAULT };

/**
 * struct pool_view - a pool that works
 * @class:	or ""
 * @by_class_only: it takes no copies of volumes without a class
 * @limit:	the bytes that it can promise
 * @demand:	the bytes that it has promised, or will for planned moves
 * @block_size:	of its disks
 */
struct pool_view {
	const char *class;
	bool by_class_only;
	uint64_t limit;
	uint64_t demand;
	uint32_t block_size;
};

enum absence {
	ABSENCE_OPEN,		/* healing has still to decide */
	ABSENCE_LEFT_BEHIND,	/* it is long away, but none of its volumes heals */
	ABSENCE_HEALED_AWAY,	/* its nodes were rebuilt elsewhere, except for such volumes */
};

/**
 * struct machine_view - a machine and its pools
 * @name:	for messages
 * @zone:	machines that fail together have the same one; or ""
 * @state:	whether any of its pools can be used
 * @maintenance: it may be away on purpose
 * @evacuated:	the operator has emptied it
 * @second_site: it has asynchronous copies, so it may be far away
 * @absence:	if it is away, what has become of its nodes
 * @is_old:	it has DST 1.0, which lets each copy stand by
 * @nr_dead:	how many of its pools can't be read
 * @nr_pools:	number of @pools
 * @pools:	those that work
 * @witnesses:	how many it has
 * @primaries:	how many volumes run there
 * @rebuilds:	how many copies are on their way there
 * @shared:	for each other machine, how many volumes have copies on both
 */
struct machine_view {
	const char *name;
	const char *zone;
	enum machine_state state;
	bool maintenance;
	bool evacuated;
	bool second_site;
	enum absence absence;
	bool is_old;
	int nr_dead;
	int nr_pools;
	struct pool_view pools[MAX_POOL_VIEWS];
	uint32_t witnesses;
	uint32_t primaries;
	uint32_t rebuilds;
	uint16_t shared[MAX_MACHINES];
};

/**
 * struct cluster_view - all machines
 * @nr:		their number
 * @machines:	the first one is this machine
 * @unwanted:	for each of them: the operator has named other machines for the command
 * @heals:	healing is on
 * @heal_after_ms: for so long, a lost node may return
 */
struct cluster_view {
	int nr;
	struct machine_view machines[MAX_MACHINES];
	bool unwanted[MAX_MACHINES];
	bool heals;
	uint64_t heal_after_ms;
};

/* What one machine is to one volume. */
enum mark {
	MARK_COPY	= 1 << 0,	/* it has a synchronous copy that stays */
	MARK_WITNESS	= 1 << 1,	/* it has a witness that stays */
	MARK_TAKEN	= 1 << 2,	/* it has a node, a former copy, or a volume of this name */
	MARK_SERVICES	= 1 << 3,	/* it has the services of the volume */
	MARK_CLIENT	= 1 << 4,	/* it uses the volume, and never takes over */
	MARK_REFUSED	= 1 << 5,	/* the last attempt to give it a node has failed */
	MARK_HERE	= 1 << 6,	/* the operator gives the command there */
	MARK_SNAPSHOT	= 1 << 7,	/* it has the snapshot of a clone, which saves copying */
	MARK_FIRST	= MARK_SNAPSHOT,	/* either way, it gets the first copy */
};

enum services_need { SERVICES_NONE, SERVICES_WANTED, SERVICES_NEEDED };

/**
 * struct wish - a node that needs a machine
 * @bytes:	that it takes from a pool
 * @class:	of its volume. NULL and "" mean none
 * @block_size:	of its volume, or 0 for any
 * @witness:	it has no data
 * @new_format:	DST 1.0 can't run its volume
 * @urgent:	it restores redundancy, so it should not share a link with other rebuilds
 * @ordered:	a person moves it, so an evacuated machine is the last resort
 * @services:	what its machine should have
 * @most_in_zone: the most copies that a zone may have, or 0 for any number
 * @marks:	enum mark, for each machine
 */
struct wish {
	uint64_t bytes;
	const char *class;
	uint32_t block_size;
	bool witness;
	bool new_format;
	bool urgent;
	bool ordered;
	enum services_need services;
	uint32_t most_in_zone;
	uint8_t marks[MAX_MACHINES];
};

/* Why a machine can't take a node. */
enum lack {
	LACK_NOTHING,
	LACK_ANSWER,
	LACK_POOL,
	LACK_WORKING_POOL,
	LACK_MAINTENANCE,
	LACK_EVACUATED,
	LACK_WANTED,
	LACK_SECOND_SITE,
	LACK_TAKEN,
	LACK_RELEASE,
	LACK_CLASS,
	LACK_ROOM,
	LACK_SECTORS,
	LACK_ZONE,
	LACK_SERVICES,
	LACK_REFUSED,
};

/**
 * struct placement - the machines of a new volume
 * @copies:	how many get a copy or a shard
 * @witnesses:	how many get a witness
 * @copy_bytes:	that a copy takes from its pool
 * @witness_bytes: likewise
 * @wish:	the caller sets the marks and the block size. After a failure: the node that is left
 * @nr:		how many machines were found
 * @machines:	the primary, the other copies, and the witnesses
 */
struct placement {
	int copies;
	int witnesses;
	uint64_t copy_bytes;
	uint64_t witness_bytes;
	struct wish wish;
	int nr;
	int machines[MAX_MACHINES];
};

/* choose.c */
const struct pool_view *pool_for(const struct machine_view *machine, const struct wish *wish);
uint64_t room_on(const struct machine_view *machine, const struct wish *wish);
double fill_with(const struct machine_view *machine, const struct wish *wish, double bytes);
void add_demand(struct machine_view *machine, const struct wish *wish);
void drop_demand(struct machine_view *machine, const struct wish *wish);
uint32_t count_in_zone(const struct cluster_view *view, const struct wish *wish, int machine);
enum lack lack_of(const struct cluster_view *view, const struct wish *wish, int machine);
bool is_better(const struct cluster_view *view, const struct wish *wish, int machine, int than);
int choose_machine(const struct cluster_view *view, const struct wish *wish);
void give_node(struct cluster_view *view, struct wish *wish, int machine);
int count_hosts(const struct cluster_view *view);
int witnesses_for(int holders, int may_fail);
uint64_t usable_room(const struct cluster_view *view, const struct wish *wish, int copies,
		     bool if_empty);
bool place_volume(struct cluster_view *view, struct placement *placement);

enum node_role { ROLE_COPY, ROLE_WITNESS, ROLE_ASYNC, ROLE_WHOLE_DISK };

/* A node is held if a person has to decide: it was suspended or abandoned, or has diverged. */
enum condition { NODE_WORKS, NODE_SYNCING, NODE_LOST, NODE_HELD };

/**
 * struct node_view - a node of a volume
 * @machine:	where it is, or NO_INDEX
 * @role:	what it is
 * @condition:	whether it works
 * @lost_ms:	for how long it has been lost since it was last in sync
 * @leaving:	the module is removing it
 * @irreplaceable: it may have data that no other node has
 * @copy_gone:	the pool of its machine works, and no longer has its copy
 * @no_standby:	its machine does not stand by, for lack of the services
 * @relapsed:	it has returned during a rebuild before, and did not get in sync
 */
struct node_view {
	int machine;
	enum node_role role;
	enum condition condition;
	uint64_t lost_ms;
	bool leaving;
	bool irreplaceable;
	bool copy_gone;
	bool no_standby;
	bool relapsed;
};

/*
 * With CAUSE_PLACE, a witness leaves its machine to a lost copy. An order comes from a person:
 * "node add", "node replace", "machine evacuate" or a failback.
 */
enum cause { CAUSE_LOST, CAUSE_SERVICES, CAUSE_BALANCE, CAUSE_PLACE, CAUSE_ORDER };
enum move_phase { MOVE_NONE, MOVE_PLANNED, MOVE_BEGUN, MOVE_DROPPED };

/**
 * struct move_view - the move of one node to another machine
 * @phase:	how far it is
 * @cause:	why it was planned
 * @node:	the old node, or NO_INDEX if that has left
 * @to:		the other machine, or NO_INDEX if that is unknown now
 * @successor:	the node on that machine, or NO_INDEX
 * @in_place:	the old node itself gets a new copy, usually on its machine. It is @successor then
 * @has_slot:	the other machine can take one more rebuild now
 */
struct move_view {
	enum move_phase phase;
	enum cause cause;
	int node;
	int to;
	int successor;
	bool in_place;
	bool has_slot;
};

/* What keeps a volume from changing its nodes. */
enum activity { VOLUME_IDLE, VOLUME_DOWN, VOLUME_PAUSED, VOLUME_BUSY };

/**
 * struct volume_view - a volume that runs
 * @primary:	its machine
 * @activity:	whether it can change
 * @heals:	the operator lets DST move its nodes
 * @can_rebuild: its policy gives a new copy the data of a lost one
 * @moving:	the module moves extents
 * @has_services: it has failover, and services that follow it
 * @can_switch:	it has failover and is not open, so nobody notices another primary
 * @copy_bytes:	that a copy takes from a pool
 * @witness_bytes: likewise
 * @block_size:	its own
 * @format:	the oldest release that can run it, or NULL
 * @class:	of its pools. NULL and "" mean none
 * @marks:	for each machine, those of enum mark that @nodes do not tell
 * @move:	the one move that it can have
 * @nr:		number of @nodes
 * @nodes:	first those with data
 */
struct volume_view {
	int primary;
	enum activity activity;
	bool heals;
	bool can_rebuild;
	bool moving;
	bool has_services;
	bool can_switch;
	uint64_t copy_bytes;
	uint64_t witness_bytes;
	uint32_t block_size;
	const char *format;
	const char *class;
	uint8_t marks[MAX_MACHINES];
	struct move_view move;
	int nr;
	struct node_view nodes[MAX_MACHINES];
};

/* Why healing waits. */
enum wait {
	WAIT_NONE,
	WAIT_OFF,
	WAIT_WHOLE_DISK,
	WAIT_SECOND_SITE,
	WAIT_PERSON,
	WAIT_POLICY,
	WAIT_QUORUM,
	WAIT_DELAY,
	WAIT_PAUSED,
	WAIT_BUSY,
	WAIT_MAINTENANCE,
	WAIT_OUTAGE,
	WAIT_MACHINE,
	WAIT_SERVICES,
	WAIT_SLOT,
	WAIT_COPYING,
	WAIT_OTHER_COPY,
	WAIT_LAST_COPY,
};

/**
 * struct decision - what is to happen to a volume
 * @node:	the node that this is about, or NO_INDEX if all is well
 * @wait:	why it does not move now, or WAIT_NONE
 * @cause:	why it should move
 * @to:		its new machine, unless it waits
 * @wish:	what that machine must offer
 */
struct decision {
	int node;
	enum wait wait;
	enum cause cause;
	int to;
	struct wish wish;
};

enum move_step {
	STEP_WAIT,
	STEP_ADD,	/* make the new node */
	STEP_REMOVE,	/* remove the old node */
	STEP_DROP,	/* remove the new node */
	STEP_REDIRECT,	/* let the new node replace another one, which is lost */
	STEP_FINISH,	/* give the new machine its role, and end the move */
	STEP_FORGET,	/* end the move, which has changed nothing */
};

/* heal.c */
#define MAX_REBUILDS	4	/* of copies at once, to one machine */
struct wish wish_for(const struct volume_view *volume, int node);
enum wait why_node_stays(const struct cluster_view *view, const struct volume_view *volume,
			 int node, enum cause cause);
bool is_outage(const struct cluster_view *view);
struct decision plan_healing(const struct cluster_view *view, const struct volume_view *volume);
void begin_move(struct cluster_view *view, struct volume_view *volume, struct decision *decision);
int find_lost_peer(const struct cluster_view *view, const struct volume_view *volume);
enum move_step next_step(const struct cluster_view *view, const struct volume_view *volume,
			 enum wait *wait);

/* balance.c */
void begin_evacuation(struct cluster_view *view, const bool *named);
struct decision plan_evacuation(const struct cluster_view *view, const struct volume_view *volume,
				int node, uint64_t bytes);
int plan_balance(const struct cluster_view *view, const struct volume_view *volumes, int nr,
		 struct decision *decision);
int better_primary(const struct cluster_view *view, const struct volume_view *volume);

#endif /* DSTCTL_RULES_H */
