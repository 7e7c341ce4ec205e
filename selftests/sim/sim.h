/* SPDX-License-Identifier: GPL-2.0 */
/*
 * sim: tests a volume against random failures. The machines are network namespaces of one kernel
 * that runs in virtual time. This header declares what the files share, lowest layer first.
 */
#ifndef _SIM_H
#define _SIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "dst/dst.h"
#include "history.h"

#define ARRAY_SIZE(a) (sizeof(a) / sizeof((a)[0]))
#define BIT(n) (1U << (n))
#define MACHINES 4
#define MAX_DISKS 10
#define SETS BIT(MAX_DISKS - 1) /* of the disks that a volume may use */
#define WITNESS (parity.data ? 8U : 3U) /* the disk of the witness */
#define SHARED (parity.data ? 9U : 6U) /* that of shared.c; the volume uses only those before it */
#define DISKS (SHARED + 1) /* disk d is in machine d % MACHINES */
#define NO_DISK DISKS
#define CLONE DISKS /* the disk of behind.c; it is in no machine */
#define RESTORED(disk) (CLONE + 1 + (disk)) /* those of snapshot.c */
#define SNAPSHOT(disk) RESTORED(SHARED + (disk))
#define VOLUME "v"
#define DATA_START 2048U /* first sector of the data on a disk */
#define SLOT 1048576U /* bytes that a holder has of an extent */
#define BLOCK_BYTES 4096U /* have one checksum */
#define MAX_EXTENTS 256
#define FIRST_MOVING_SEED 10000 /* earlier seeds keep the scenarios that they always had */
#define FIRST_WRITE_BEHIND_SEED 20000
#define FIRST_RACK_SEED 30000 /* from here on, disks are of all models */
#define PARITY_SEEDS 100000 /* of each four ranges of this length, the second has parity */
#define PARITY_RACKS 50000 /* in such a range, the first of 20000 racks */
#define OUTAGES 77000 /* in each other range, the first of 1000 scenarios of outage.c */
#define GUESTS 79000 /* the same for guests.c */
#define BACKLOG (8 << 20) /* bytes: the least that DST allows */
#define HISTORY_LOG "/tmp/history"

/* Commands of the operator that other code asks for. */
#define ASSEMBLE "volume assemble"
#define STOP "volume stop"
#define KILL "volume stop --force"
#define FORK "volume recover, alone"
#define CHANGE "node add, remove or replace"
#define REBALANCE "volume rebalance"
#define RESET "connection reset"
#define BOOT "export add"
#define RESTART "export remove and add"
#define ATTACH "volume attach"
#define ROLE "volume promote or demote"
#define PAUSE "export suspend and resume"

/* All is 0 in a scenario without parity. */
struct parity {
	unsigned int data; /* shards of each extent */
	unsigned int spare; /* P, or P and Q */
	bool checks_rescue; /* what can be read after it must be right */
};

extern struct parity parity;

/* Returns the size of a set of disks. Such a set has BIT(disk) for each of them. */
static inline unsigned int count(unsigned int disks)
{
	return (unsigned int)__builtin_popcount(disks);
}

/* Returns a number below @limit. */
static inline unsigned int draw(u64 *random, u64 limit)
{
	return (unsigned int)(random_next(random) % limit);
}

/* Returns one disk of a set that is not empty. */
static inline unsigned int draw_disk(u64 *random, unsigned int disks)
{
	for (unsigned int n = draw(random, count(disks)); n; n--)
		disks &= disks - 1;
	return (unsigned int)__builtin_ctz(disks);
}

/* ---- util.c: time, text, processes ---- */

/* Virtual seconds since the simulation began. */
double now(void);
/* The same for a time of the kernel's clock. */
double time_of(double uptime);
void sleep_until(double when);
/* Kills the calling process after @ms. */
void die_after(unsigned int ms);
/* Prints a line that begins with the time. */
__printf(1, 2) void say(const char *format, ...);
/* Reports a fault of DST with the state of all machines, and exits with HISTORY_VIOLATED. */
__printf(1, 2) __noreturn void finding(const char *format, ...);
extern void (*before_finding_ends)(void);
/* Writes to a file of /sys or /proc. Returns 0 or a negative errno. */
__printf(2, 3) int put(const char *path, const char *format, ...);
/* Runs a shell command. Returns 0 if it succeeded. */
__printf(1, 2) int shell(const char *format, ...);

/* ---- disk.c: commands for the driver simdisk ---- */

void disk_init(void);
__printf(2, 3) void disk_command(unsigned int disk, const char *format, ...);

/* A model of disk. */
struct model {
	const char *name;
	bool zeroes; /* it has a command that writes them */
	bool discard;
	unsigned int chunk; /* sectors that it allocates at a time; 0: it is not thin */
	bool stale; /* space that nobody has written shows the data of an earlier user */
	bool pooled; /* DST is told that it is thin. It skips some discards, as dm-thin may */
};

const struct model *model_draw(u64 *random);
void model_apply(const struct model *model, unsigned int disk);
bool model_may_fill(const struct model *model);

/* The lightest load takes the paths of a heavy one: dstb_fault_eager in kmod/lib/fault.h. */
static inline bool is_eager(u64 seed)
{
	return seed >= FIRST_RACK_SEED && seed / 2 % 2;
}

extern unsigned int cloned; /* the disk whose contents CLONE has got */

/* CLONE gets what the disk would hold after a power cut. */
void disk_clone(unsigned int disk);

enum fault { HANG_READS, HANG_WRITES, FAIL_READS, FAIL_WRITES, SLOW, NR_FAULTS };

/* Faults overlap, so they are counted: @change is 1 or -1. */
void disk_fault(unsigned int disk, enum fault fault, int change);
bool disk_has(unsigned int disk, enum fault fault);
bool disk_hangs(unsigned int disk);
/* Returns true if at that time it had hung for so long that the kernel reports who waits for it. */
bool disk_hung_long(unsigned int disk, double when);
/* In the process of a command, only this one knows of the changes since the command began. */
bool disk_is_good(unsigned int disk);
/* Returns true if the disk stores nothing. */
bool disk_is_dead(unsigned int disk);

/* ---- key.c: the key of all links ---- */

#define KEY "sim"

extern bool keyed; /* the links have it */

void key_draw(u64 seed);
/* Gives it to the machine of @dst. Returns 0 or a negative errno. */
int key_load(struct dst_handle *dst);
/* Returns the entry for the allow-list of an export. */
const char *allowed_peers(void);
/* Returns the address of a disk in machine @m, until the next call. */
const char *remote_name(unsigned int m, unsigned int disk);
/* Returns the disk of a node, or -1 if it has no address. A link in the clear is a finding. */
int disk_named(const struct dst_node_info *info);

/* ---- sums.c: blocks and their checksums, on the disks ---- */

extern bool checksums; /* the volume has them */

/* Where a disk has a block. */
struct site {
	unsigned int disk;
	u64 block; /* its first sector */
	u64 table; /* the sector with its sum */
	unsigned int index; /* of that sum */
};

void checksums_draw(u64 seed);
/* These also work while the disk is off or hangs. They return 0, or an errno of simdisk. */
int disk_peek(unsigned int disk, u64 sector, void *buf, size_t bytes);
int disk_poke(unsigned int disk, u64 sector, void *buf, size_t bytes);
/* @at is in bytes from the start of a data area of @node_bytes. */
struct site site_of(unsigned int disk, const struct dst_volume_info *info, u64 node_bytes, u64 at);
/* Returns true if the table has the sum of this data there. Ignores the CRC of the table. */
bool site_has_sum(const struct site *site, const void *block);
/* These return what they have done, or NULL. A lost write brings @older back, if that is given. */
const char *site_damage_block(const struct site *site, u64 *random, const void *older);
const char *site_damage_table(const struct site *site, u64 *random);
/* Empties the cache of sums, as a lack of memory does. */
void sums_evict(void);
/* @repaired has the counters of @disks. Only those of @damaged disks may grow. */
void repairs_watch(const u64 *repaired, unsigned int disks, unsigned int damaged);

/* ---- status.c: any volume, by its name ---- */

struct status {
	bool there; /* not on a standby */
	struct dst_volume_info info; /* without the strings */
	char policy[16];
	bool pass_needs_sync;
	unsigned int nr_nodes;
	unsigned int numbers[MAX_DISKS];
	unsigned int states[MAX_DISKS];
	unsigned int rejections[MAX_DISKS];
	unsigned int disks[MAX_DISKS]; /* of each node, or NO_DISK */
	unsigned int lag_ms[MAX_DISKS]; /* of each disk */
	u64 repaired[MAX_DISKS]; /* of each disk: the bytes that have failed their checksums */
	unsigned int votes[MAX_DISKS]; /* of each node */
	/* Sets of disks: */
	unsigned int located; /* those in @disks */
	unsigned int recorded; /* a superblock may call them copies in sync */
	unsigned int outdated; /* their state is outdated, syncing or write-behind */
	unsigned int write_behind;
	unsigned int asynchronous; /* the policy wants them in write-behind mode */
	unsigned int lagging; /* their backlog is not empty */
	unsigned int slow; /* connected, and given up as slow */
	unsigned int distant; /* slow, and far from the home. Only in volume.status */
	unsigned int complete; /* in sync, or write-behind as asynchronous copies */
	unsigned int last_holders; /* are not in sync, but have last copies */
	unsigned int needed; /* have data that no other node has */
	unsigned int leaving;
	unsigned int in_sync; /* their state is in-sync */
	unsigned int steady; /* and DST reports no trouble */
};

/* The simulator knows a node by its place in the table. This returns its number, for a command. */
unsigned int number_of(struct dst_handle *dst, unsigned int node);
bool is_fenced(const struct status *status);
struct status status_of(struct dst_handle *dst, const char *name);
/* Returns the path of the volume's device. */
const char *volume_device(const struct status *status);
/* Returns its bytes, or 0 if it does not exist. */
u64 volume_device_size(const struct status *status);
/* Stops the volume by force, if it is there. */
int stop_by_force(struct dst_handle *dst, const char *name);

/* ---- stack.c: linear volumes between the disks and their exports ---- */

extern bool stacked; /* this scenario has them */

/* Returns the device that has the node of VOLUME on that disk. The caller changes its machine. */
const char *stack_device(unsigned int disk);
/* Returns the sector of a disk at which the data of VOLUME begins. */
unsigned int data_start(void);
/* Returns the device that an export of the disk serves. Starts its volume, or returns NULL. */
const char *stack_start(struct dst_handle *dst, unsigned int disk);
void stack_stop(struct dst_handle *dst, unsigned int disk);
/* What an operator does after the disk has failed, or has grown. */
int stack_tend(struct dst_handle *dst, unsigned int disk, unsigned int unused);

/* ---- net.c: each two machines have a link ---- */

struct link {
	unsigned int cut; /* number of events that block it now */
	unsigned int loss; /* packets lost, per cent */
	unsigned int delay_ms; /* plus or minus half of that */
	unsigned int distance_ms; /* a delay that is no fault */
	unsigned int flaps; /* number of events that block it again and again */
	unsigned int up_ms; /* a link that flaps works for so long, */
	unsigned int down_ms; /* and is then blocked for so long */
	bool down;
};

/* links[a][b] is the direction from machine a to machine b. */
extern struct link links[MACHINES][MACHINES];

void net_init(void);
/* Applies links[from][to]. */
void link_update(unsigned int from, unsigned int to);
/* Returns true if the link has no fault. */
bool link_is_good(unsigned int from, unsigned int to);
/* Lets links flap. */
void net_watch(void);
const char *address(unsigned int machine);

/* ---- server.c: machines that run dst-serve, and no volume ---- */

void servers_draw(u64 seed);
bool is_server(unsigned int m);
/* Returns the set of their disks. */
unsigned int served_disks(void);
/* Sends "suspend" or "resume" to the dst-serve of this machine, and prints its answer. */
void server_request(const char *verb, unsigned int disk);
/* Starts dst-serve, unless it runs. The caller is on machine @m. */
void server_start(unsigned int m);
/* Sends the signal, and waits for the end. That takes as long as a disk hangs. */
void server_stop(unsigned int m, int signal);
/* A dst-serve that ends by itself is a finding. */
void servers_watch(void);

/* ---- machine.c: machines with their disks and exports ---- */

struct machine {
	int net; /* its network namespace */
	bool on;
	unsigned int lives; /* how often it lost power */
	bool wants_boot; /* an export may be missing */
	struct dst_handle *dst; /* only for requests that return at once */
};

extern struct machine machines[MACHINES];

/* Moves the calling process to the machine. */
void machine_enter(unsigned int m);
unsigned int machine_here(void);
void machine_init(u64 seed);
/* The machine loses power: its disks lose their caches. Then it boots, with the same disks. */
void machine_off(unsigned int m);
void machine_on(unsigned int m);
/* Cuts all its links, or restores them. */
void machine_isolate(unsigned int m, bool cut);
unsigned int machine_of(unsigned int disk);
/* Returns the set of its disks. */
unsigned int disks_of(unsigned int m);
/* Returns true if no command works on the exports of the machine, and none is due. */
bool machine_exports(unsigned int m);
bool machine_has_hung_disk(unsigned int m);
/* Returns true if no machine, link or disk has a fault. */
bool machines_are_good(void);
/* Adds the exports that are missing. */
void machines_watch(void);
/* A dst-serve gets @signal. */
void exports_remove(struct dst_handle *dst, unsigned int m, int signal);
int exports_add(struct dst_handle *dst, unsigned int m);
/* exports_add() as a command of the operator. */
int machine_boot(struct dst_handle *dst, unsigned int m, unsigned int unused);
/* Swaps the cables of two disks, whose exports are removed. With @a == @b, none are swapped. */
void disks_swap(unsigned int a, unsigned int b);
/* Returns the disk that is attached in the place of @disk. */
unsigned int disk_attached(unsigned int disk);

/* ---- operator.c: commands, each in its own process: some take long ---- */

typedef int command_fn(struct dst_handle *dst, unsigned int a, unsigned int b);

/* Starts a command on a machine; its result is printed. */
void operator_does(unsigned int m, const char *what, command_fn *fn, unsigned int a,
		   unsigned int b);
/* Runs a command and waits for it. Returns 0 if it succeeded. */
int operator_did(unsigned int m, const char *what, command_fn *fn, unsigned int a, unsigned int b);
/* Notices which commands have ended. Returns how many still run. */
unsigned int operator_busy(void);
/* Kills the commands of a machine that lost power. */
void operator_dies(unsigned int m);
/* Have these ended? What they do in the kernel goes on until then. */
bool operator_is_dead(unsigned int m);
/* Does a command with that text run? */
bool operator_runs(const char *what);
bool operator_runs_on(unsigned int m, const char *what);
/* A fault explains that the commands of a machine have not ended so far. */
void operator_is_patient(unsigned int m);
/* Kills all commands with that text. */
void operator_gives_up(const char *what);

/* A check that runs beside the scenario, in a process of its own. */
struct side_check {
	pid_t pid;
	double since;
};

/* Returns true in the new process. */
bool side_check_fork(struct side_check *check);
/* Gives that process a machine without any link. */
struct dst_handle *side_machine(void);
/* Returns true until it has ended. Its failure is a finding about @what. */
bool side_check_runs(struct side_check *check, const char *what);

/* ---- connection.c ---- */

/* Breaks a connection to an export, then the ones that replace it: @b in all. @a is a seed. */
command_fn connections_break;

/* ---- volume.c: the volume and its load ---- */

struct volume {
	const char *policy; /* at first */
	bool moves; /* the scenario has policies and commands that move extents */
	bool write_behind; /* the scenario has policies and events for write-behind copies */
	bool zones; /* each machine is a zone */
	unsigned int far; /* a bit for the machine at the other site, if there is one */
	unsigned int copies; /* the parameter at first; 0: none */
	unsigned int heal; /* seconds: the parameter of spread */
	unsigned int size; /* MiB at first; 0: as large as the disks allow */
	unsigned int extra[MAX_DISKS]; /* MiB that each disk has beyond @mebibytes */
	unsigned int nr_disks;
	unsigned int disks[MAX_DISKS]; /* of node 0, 1, ... */
	bool witness;
	unsigned int min_copies;
	bool data_digest;
	unsigned int mebibytes; /* of data on a disk, at first */
	unsigned int grace_ms;
	unsigned int io_timeout_ms;
	unsigned int connections;
	unsigned int failover_ms;
	bool shared;
	bool cache; /* disks have volatile caches */
	bool paged; /* a copy is or was at a dst-serve, which always claims a cache */
	bool discards; /* the load includes discards */
	unsigned int writers;
	unsigned int flush_every; /* so many writes of a writer */
	int home; /* the machine where it should run */
	bool errors; /* requests may fail in this round: a disk failed or lost its cache */
	bool crashed; /* the volume ended without a flush: what was not flushed may be lost */
	bool wanted; /* it has to be assembled on its home */
	bool by_hand; /* home_watch() must not assemble it */
	bool bursts; /* the next load is short, and has large writes */
	bool rushes; /* the next load is short, and has hardly any pauses */
	bool hurries; /* loads have short pauses */
	bool probed; /* the check may write to it */
	unsigned int idle; /* no load starts while this is not 0 */
	unsigned int unplaced; /* members whose location the volume does not know */
	struct status status; /* on its home, at the last home_watch() */
	double changed; /* when its nodes, its map or its generation last changed there */
};

extern struct volume volume;

void volume_draw(u64 seed);
/* From the next load on, each region of a resync takes @ms, and no other fault point waits. */
void volume_slow_resync(unsigned int ms);
/* Returns how machine @m addresses a disk. */
const char *where(unsigned int m, unsigned int disk);
unsigned int zone_of(unsigned int disk);
/* Returns true if a fault point delays the module. */
bool volume_has_delays(void);
/* Returns true if it is a mirror, and will stay one. */
bool volume_is_mirror(void);
/* Returns true if a copy has a volatile cache, or a former copy had one. */
bool volume_has_cache(void);
/* Return sets of disks: those with data, and these with the witness. */
unsigned int volume_copies(void);
unsigned int volume_members(void);
enum start { TO_CREATE, TO_ASSEMBLE, TO_ATTACH };
int volume_spec_new(struct dst_handle *dst, unsigned int m, unsigned int disks, enum start how,
		    struct dst_volume_spec **spec);
void volume_create(void);
/* Creates a mirror of disks 0 and 1 with a witness, and with the default timeouts. */
void create_with_dstctl(const char *options);
/* Returns the seconds in which the volume must get over any fault of a minority. */
double volume_patience(void);
/* Returns the bytes of a row of extents. */
u64 volume_row(const struct dst_volume_info *info);
/* Returns the bytes that the load uses. The volume must not get smaller. */
u64 volume_used(void);
/* From now on the load uses the whole volume. Its size must be committed. */
void volume_use_all(void);
/* Each disk grows by a MiB. */
void disks_enlarge(void);
/* Lets the volumes between the disks and their exports grow. The caller changes its machine. */
void stacks_enlarge(void);
/* Returns the offset of a block that the load does not use. */
off_t volume_free_block(void);
struct status volume_status(unsigned int m);
/* Does a resync wait at a fault point, after it has copied a region? */
bool volume_copies_region(const struct status *status);
command_fn volume_stop;
command_fn volume_kill;
command_fn volume_scrub;
command_fn node_resume;
/* Returns true if a line of the history's log begins with that letter. */
bool log_has(char entry);
/* Returns true if writes that were not flushed may be lost: after a crash, or a reported error. */
bool history_is_flushed_only(void);
/* What an operator does if the volume reports lost writes. */
void volume_confirm_loss(void);
/* Ends the load, and starts a clean stop on the home. Does not wait for either. */
void volume_begin_stop(void);
/* Starts the load when the volume is there, and checks how it ended. Call this often. */
void load_watch(void);
bool load_runs_on(unsigned int m);
bool load_runs(void);
/* Kills the load of a machine, and does not wait for its requests. */
void load_abandon(unsigned int m);
/* The device of a shared volume is about to end on that machine, with a power cut or by force. */
void load_dies(unsigned int m);
/* Asks the load to stop, and does not wait. */
void load_leave(void);

/* ---- map.c: the extent map ---- */

struct extent {
	bool unwritten;
	unsigned int holders; /* a set of disks */
	u64 sectors[MAX_DISKS]; /* where it begins in the data area of each holder */
	u8 shards[MAX_DISKS]; /* of each holder */
	/* Of all maps that an assembly could find: */
	unsigned int may_hold; /* the holders in any of them */
	u8 fewest[SETS]; /* the copies that each set of disks has in all of them */
};

/* The map that the home had when it was last seen. */
struct map {
	unsigned int nr;
	unsigned int journal; /* so many of them come before those with data */
	unsigned int changes; /* counts how often it has changed */
	struct extent extents[MAX_EXTENTS];
	bool stale;		/* it has changed while it was read, so the next watch reads it */
};

extern struct map map;

/* Returns its copies among @disks. With parity, k shards are one, and each further one is one. */
unsigned int extent_copies(const struct extent *extent, unsigned int disks);
/* Returns what debugfs says about the journal on a machine. The caller moves there. */
const char *journal_text(unsigned int m);
/* Reads the map again, if that may have changed. Call this after volume.status is read. */
void map_watch(void);
/* The map is committed, so no earlier one can return. */
void map_settle(void);
/* Extents may have moved unseen to @disks. Then they have @copies holders; 0: any number. */
void map_guess(unsigned int disks, unsigned int copies);
/* Returns the disks that hold extent @e in any map that is possible. */
unsigned int map_may_hold(unsigned int e);
/* Returns true if in each such map, the extent has so many copies among @disks. */
bool map_extent_has(unsigned int e, unsigned int disks, unsigned int copies);
/* The same for all extents. */
bool map_has(unsigned int disks, unsigned int copies);
/* Reads what a holder has of an extent, from its disk. */
void extent_read(const struct extent *extent, unsigned int disk, void *buf);
/* Returns the disks that hold all extents in each such map. */
unsigned int map_whole(void);

/* ---- home.c: assemblies and takeovers ---- */

/* The last assembly of a machine. */
struct claim {
	bool runs;
	bool has_volume;
	bool stands_by;
	bool steps_down; /* its volume has not ended yet */
	bool fenced; /* that volume knows that it has lost. Not kept for the home */
	bool had_votes; /* at some time it could reach a quorum */
	bool had_trouble; /* a fault or a rival could make it fail after its first record */
	bool miscabled; /* it may have found a disk in the place of another one */
	double since;
	double wrote_until; /* the end of the last one that may have written a record */
};

extern struct claim claims[MACHINES];

int assemble_disks(struct dst_handle *dst, unsigned int m, unsigned int disks,
		   const struct dst_volume_assemble_opts *opts);
/* Returns true if the machine that should have the volume has power. */
bool home_is_on(void);
/* Returns how many machines try to assemble the volume. */
unsigned int home_is_claimed(void);
/* Returns true if an assembly can begin on the machine. */
bool home_is_possible(unsigned int m);
/* Makes @m the home. With @clean, the volume is stopped on its old home first. */
void home_move(unsigned int m, bool clean);
/* Machine @m tries one takeover. If @kill_ms is not 0, the command is killed after that time. */
void home_challenge(unsigned int m, unsigned int kill_ms);
/* Reads volume.status and the members, and assembles the volume if necessary. */
void home_watch(void);

/* ---- standby.c: a volume with failover ---- */

command_fn standby_promote;
command_fn standby_demote;
/* A command may have changed the members, and no watch has seen it run. */
void standby_disturb(void);
/* Returns true if faults or commands may have made the primary step down lately. */
bool standby_may_have_stepped_down(void);
bool standby_may_be_primary(unsigned int m);
/* Attaches the machines, and finds the home. */
void standby_watch(void);

/* ---- oracle.c: what DST must do, given the faults so far ---- */

enum { ROT_SUPER_0 = 1, ROT_SUPER_1 = 2, ROT_BITMAP = 4 };

/* Events report what the state of links, machines and disks does not show. */
void oracle_disturb(void); /* any node may be lost for a moment */
void oracle_ruin(unsigned int disk);
void oracle_save(void); /* all disks have got a snapshot */
void oracle_roll_back(unsigned int disk);
void oracle_fork(unsigned int disk);
void oracle_rot(unsigned int disk, unsigned int parts);
void oracle_power_cut(unsigned int disk);
void oracle_spot(unsigned int disk);
void oracle_takeover(void); /* by a standby */
void oracle_swap(unsigned int disks); /* they have changed places */
void oracle_change(void); /* of the members */
void oracle_forced(unsigned int disks); /* a forced start or a recovery has assembled these */
void oracle_repaired(void); /* all members are in sync, and their data is checked */
void oracle_watch(void);

/* Returns why the volume may refuse requests, or NULL if it must serve them. */
const char *oracle_may_refuse(void);
/* Returns the documented limit that allows wrong data, or NULL. */
const char *oracle_excuse(void);
/* Returns true if all members are healthy, and surely in sync or asynchronous. */
bool oracle_is_perfect(void);
/* Returns true if the data is surely complete, so that some command must start the volume. */
bool oracle_has_data(void);
/* Returns true if the other disks surely have all data. */
bool oracle_can_spare(unsigned int disks);
bool oracle_is_majority(unsigned int disks);
bool oracle_may_be_fenced(void);
bool oracle_may_lose_sectors(void);
/* Returns true if the only copy of an extent may have failed requests since the last repair. */
bool oracle_had_bare_failure(void);
bool oracle_has_spots(void);
/* Return sets of disks. */
unsigned int oracle_healthy(void);
unsigned int oracle_healthy_for(unsigned int m);
unsigned int oracle_ruined(void);
unsigned int oracle_spotted(void);
unsigned int oracle_holding_reads(void); /* local disks that hang: DST can't take a read back */

/* ---- repair.c ---- */

command_fn node_replace;
/* Resumes nodes. With @all, also replaces those that are destroyed. Call this often. */
void repair_nodes(bool all);
bool repair_random_policy(void);
/* Begins a cancelled pass again, and enlarges the disks if one lacks room. Call this often. */
void repair_pass(void);
/* Makes the volume wait for a distant copy, which never gets fast; or takes that back. */
void repair_distant(bool wait);
/* Gives a shared volume that is in sync a copy on a machine that can be its primary. */
void repair_sharing(void);
/* Assembles the volume with a forced start or a recovery. Ends the scenario if no copy is left. */
void repair_volume(void);

/* ---- behind.c: the promise of a write-behind copy ---- */

/* The history begins again, with what the volume holds now. */
void behind_restart(void);
/* Now and then, checks what such a copy would hold after a power cut. Call this often. */
void behind_watch(void);

/* ---- shared.c ---- */

/* Writes block @b through a shared volume on machine @a, and reads it through a read-only one. */
command_fn shared_use;
/* Stops these two volumes. */
void shared_stop(struct dst_handle *dst);

/* ---- event.c ---- */

struct event {
	unsigned int id;
	const struct event_kind *kind;
	double at;
	double until;
	unsigned int a; /* random: which machine, disk and so on */
	unsigned int b;
	unsigned int c;
	bool on;
	bool stays; /* does not end with its round */
};

/**
 * struct event_kind - a kind of event
 * @name:	for the reader of the table
 * @weight:	how often it is drawn, compared with the others
 * @flags:	STAYS, MIRROR, OFTEN, FOR_GOOD, CREEPS, MOVES, WRITE_BEHIND, PARITY, DAMAGE
 * @longest:	how long it lasts at most, in seconds
 * @begin:	starts it; returns false if it is impossible in the current state
 * @end:	undoes it; NULL if there is nothing to undo
 */
struct event_kind {
	const char *name;
	unsigned int weight;
	unsigned int flags;
	unsigned int longest;
	bool (*begin)(struct event *e);
	void (*end)(struct event *e);
};

enum {
	STAYS = 1, /* may stay during the check, and for more rounds */
	MIRROR = 2, /* only for mirrors, and with volume.moves */
	OFTEN = 4, /* stays in half of the cases, not in a fifth */
	FOR_GOOD = 8, /* always stays */
	CREEPS = 16, /* DST has to find it: the fault of a quiet round */
	MOVES = 32, /* only with volume.moves */
	WRITE_BEHIND = 64, /* only with volume.write_behind */
	PARITY = 128, /* only with parity */
	DAMAGE = 256, /* is drawn after all others, so that it does not change them */
};

extern const struct event_kind kinds[];
extern const unsigned int nr_kinds;

/* A last round: the source of a resync loses its cache. Returns false if the volume has none. */
bool events_lose_source(u64 seed, unsigned int round);

/* Returns a machine other than @m that can run a volume. */
unsigned int other_host(unsigned int m, unsigned int random);
/* Removes the power of a machine. Returns false if it has none. */
bool cut_power(unsigned int m);
/* Runs a command on the home. Returns false if that has no power. */
bool on_home(const char *what, command_fn *fn, unsigned int a);

/* ---- change.c: events that change the members, the size or the policy ---- */

extern bool pass_cancelled; /* by the operator, since the volume was last complete */
extern bool pass_ever_cancelled;

/* Draws the nodes and the policy of a scenario with moves, or with write-behind copies. */
void change_draw(u64 seed);
/* @a is 0 to start a pass or to go on, or one of these: */
command_fn volume_rebalance;
/* @a is the size in MiB, or 0 for the largest one. */
command_fn volume_resize;
bool node_is_replaced(struct event *e);
bool node_is_added(struct event *e);
bool node_is_removed(struct event *e);
bool disks_grow(struct event *e);
bool policy_changes(struct event *e);
bool pass_begins(struct event *e);
command_fn volume_pause;
bool pass_pauses(struct event *e);
void pass_goes_on(struct event *e);
bool pass_is_cancelled(struct event *e);

/* ---- parity.c: what only scenarios with parity have ---- */

/* Sets "parity". Call this first, because the number of disks depends on it. */
void parity_init(u64 seed);
/* Draws the nodes and the policy. */
void parity_draw(u64 seed);
/* Writes some data, and waits until the oracle is sure of all nodes. */
void parity_warm_up(void);
bool primary_crashes(struct event *e);
void crash_ends(struct event *e);
/* A last round: more disks fail than there are parities. Returns false if there is none. */
bool parity_lose_too_much(u64 seed, unsigned int round);
/* Adds a column of data to P and Q. The last column comes first. */
void parity_add(u64 *p, u64 *q, const u64 *column, size_t words);
/* Computes the parity of all data on the disks. Returns 1 if a disk has another one. */
int parity_compare(void);

/* ---- damage.c: silent damage, on a volume with checksums ---- */

/* Returns the size of the range with the cold blocks, at the start of the volume. */
u64 cold_bytes(void);
void cold_write(void);
/* A thread of the load. */
void *cold_read_at_random(void *unused);
/* Returns true if a read of that process has failed, and no damage explains that. */
bool cold_was_refused(pid_t reader);
/* Reads the cold blocks. The volume must serve. */
void cold_check(void);
/* All faults have ended. Checks the blocks that may be beyond repair, and writes them again. */
void cold_mend(void);
/* Writes the cold blocks again, but only if they may be beyond repair. */
void cold_restore(void);
/* Returns 1 if the table of a holder lacks the sum of a block. */
int tables_compare(void);
bool block_is_damaged(struct event *e);
/* A last round. Returns false if there is none. */
bool damage_under_load(u64 seed, unsigned int round);
void damage_note_restart(unsigned int m); /* of its exports */
void damage_watch(void);
bool damage_is_left(void);
/* Returns the disks that have damage in the range of the history. */
unsigned int damage_hot_disks(void);
/* Returns true if DST may wait for a block, as for a bad sector. */
bool damage_may_hinder(void);
void damage_repaired(void);

/* ---- snapshot.c: the promise of a quiesce ---- */

void snapshots_init(u64 seed);
bool quiesce_begins(struct event *e);
void quiesce_ends(struct event *e);
/* Now and then, takes snapshots of some disks and checks them. Call this often. */
void snapshots_watch(void);

/* ---- schedule.c ---- */

/* Returns true if @id is in a list like "101,203". */
bool listed(const char *list, unsigned int id);
/* Draws the events of a round, then runs them; @without lists numbers of events to leave out. */
void events_draw(u64 seed, unsigned int round, double from, double lasts);
void events_run(double until, const char *without);
/* Returns how many events have stayed. */
unsigned int events_staying(void);
void events_end_all(void);
/* Lets time pass, and calls all watches. */
void pass_time(double seconds);

/* ---- check.c ---- */

/* Waits until all nodes are in sync and no region is dirty. Taking too long is a finding. */
void wait_until_in_sync(void);

/* Runs a function in its own process, and calls all watches meanwhile. Returns 0 if it did. */
int run_beside(int (*command)(void));
/* Scrubs the volume, and waits for the end. */
void scrub_all(void);
/* Checks the sectors that the home can read. */
void check_remains(void);
bool check_has_lost_data(void);
/* Checks the service and the data while faults stay. With @repair, ends them and checks again. */
void check_all(unsigned int round, bool repair);
/* A line of the kernel's log that matches is a finding from now on. */
void kernel_listen(const char *regex);
/* Reads new lines of the kernel's log. */
void kernel_check(void);

/* ---- outage.c, guests.c and rack/: the other kinds of scenario ---- */

void guests_run(u64 seed, unsigned int rounds);
void outages_run(u64 seed, unsigned int rounds);
void rack_run(u64 seed, unsigned int rounds, const char *without);

#endif /* _SIM_H */
