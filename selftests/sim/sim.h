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
#define MACHINES 4
#define DISKS 7 /* disk d is in machine d % MACHINES */
#define WITNESS 3 /* the disk of the witness */
#define SHARED 6 /* the disk of shared.c; the volume uses only the disks before it */
#define VOLUME "v"
#define DATA_START 2048U /* first sector of the data on a disk */
#define HISTORY_LOG "/tmp/history"

/* ---- util.c: time, text, processes ---- */

/* Virtual seconds since the simulation began. */
double now(void);
void sleep_until(double when);
/* Prints a line that begins with the time. */
__printf(1, 2) void say(const char *format, ...);
/* Reports a fault of DST with the state of all machines, and exits with HISTORY_VIOLATED. */
__printf(1, 2) __noreturn void finding(const char *format, ...);
/* Writes to a file of /sys or /proc. Returns 0 or a negative errno. */
__printf(2, 3) int put(const char *path, const char *format, ...);
/* Runs a shell command. Returns 0 if it succeeded. */
__printf(1, 2) int shell(const char *format, ...);

/* ---- disk.c: commands for the driver simdisk ---- */

__printf(2, 3) void disk_command(unsigned int disk, const char *format, ...);

/* ---- status.c: any volume, by its name ---- */

struct status {
	bool there;
	struct dst_volume_info info; /* without the strings */
	unsigned int nr_nodes;
	unsigned int states[DISKS];
};

struct status status_of(struct dst_handle *dst, const char *name);
/* Returns the path of the volume's device. */
const char *volume_device(const struct status *status);
/* Stops the volume by force, if it is there. */
int stop_by_force(struct dst_handle *dst, const char *name);

/* ---- stack.c: linear volumes between the disks and their exports ---- */

extern bool stacked; /* this scenario has them */

/* Returns the sector of a disk at which the data of VOLUME begins. */
unsigned int data_start(void);
/* Returns the device that an export of the disk serves. Starts its volume if necessary. */
const char *stack_start(struct dst_handle *dst, unsigned int disk);
void stack_stop(struct dst_handle *dst, unsigned int disk);
/* What an operator does after the disk has failed, or has grown. */
int stack_tend(struct dst_handle *dst, unsigned int disk, unsigned int unused);

/* ---- net.c: each two machines have a link ---- */

struct link {
	unsigned int cut; /* number of events that block it now */
	unsigned int loss; /* packets lost, per cent */
	unsigned int delay_ms; /* plus or minus half of that */
};

/* links[a][b] is the direction from machine a to machine b. */
extern struct link links[MACHINES][MACHINES];

void net_init(void);
/* Applies links[from][to]. */
void link_update(unsigned int from, unsigned int to);
const char *address(unsigned int machine);

/* ---- machine.c: machines with their disks and exports ---- */

struct machine {
	int net; /* its network namespace */
	bool on;
	unsigned int lives; /* how often it lost power */
	struct dst_handle *dst; /* only for requests that return at once */
};

extern struct machine machines[MACHINES];

/* Moves the calling process to the machine. */
void machine_enter(unsigned int m);
void machine_init(bool cache);
/* The machine loses power: its disks lose their caches. Then it boots, with the same disks. */
void machine_off(unsigned int m);
void machine_on(unsigned int m);
unsigned int machine_of(unsigned int disk);
void exports_remove(struct dst_handle *dst, unsigned int m);
int exports_add(struct dst_handle *dst, unsigned int m);
/* exports_add() as a command of the operator. */
int machine_boot(struct dst_handle *dst, unsigned int m, unsigned int unused);
/* Swaps the cables of two disks, whose exports are removed. With @a == @b, none are swapped. */
void disks_swap(unsigned int a, unsigned int b);

/* ---- operator.c: commands, each in its own process: some take long ---- */

typedef int command_fn(struct dst_handle *dst, unsigned int a, unsigned int b);

/* Starts a command on a machine; its result is printed. */
void operator_does(unsigned int m, const char *what, command_fn *fn, unsigned int a,
		   unsigned int b);
/* Runs a command and waits for it. Returns 0 if it succeeded. */
int operator_did(unsigned int m, const char *what, command_fn *fn, unsigned int a, unsigned int b);
/* Returns how many commands still run. */
unsigned int operator_busy(void);
/* Kills the commands of a machine that lost power. */
void operator_dies(unsigned int m);
/* Have these ended? What they do in the kernel goes on until then. */
bool operator_is_dead(unsigned int m);
/* Does a command with that text run? */
bool operator_runs(const char *what);
/* Kills all commands with that text. */
void operator_gives_up(const char *what);

/* ---- connection.c ---- */

/* Breaks a connection to an export, then the ones that replace it: @b in all. @a is a seed. */
command_fn connections_break;

/* ---- volume.c: the volume and its load ---- */

struct volume {
	const char *policy; /* mirror, linear or stripe */
	unsigned int nr_disks;
	unsigned int disks[DISKS]; /* of node 0, 1, ... */
	bool witness;
	unsigned int min_copies;
	bool checksum;
	unsigned int grace_ms;
	unsigned int io_timeout_ms;
	unsigned int connections;
	bool cache; /* disks have volatile caches */
	bool discards; /* the load includes discards */
	unsigned int writers;
	unsigned int flush_every; /* so many writes of a writer */
	int home; /* the machine where it should run */
	bool errors; /* requests may fail in this round: a disk failed or lost its cache */
	bool crashed; /* the volume ended without a flush: what was not flushed may be lost */
};

extern struct volume volume;

void volume_draw(u64 seed);
/* From the next load on, each region of a resync takes @ms, and no other fault point waits. */
void volume_slow_resync(unsigned int ms);
/* Returns how machine @m addresses a disk. */
const char *where(unsigned int m, unsigned int disk);
void volume_create(void);
struct status volume_status(unsigned int m);
/* Does a resync wait at a fault point, after it has copied a region? */
bool volume_copies_region(const struct status *status);
command_fn volume_assemble;
command_fn volume_stop;
command_fn volume_kill;
command_fn volume_resume;
command_fn node_resume;
/* What an operator does for nodes that do not come back by themselves. */
void nodes_resume(void);
/* What an operator does if the volume reports lost writes. */
void volume_confirm_loss(void);
/* Starts the load when the volume is there, and checks how it ended. Call this often. */
void load_watch(void);
/* Stops the load. A request that hangs is a finding. */
void load_stop(void);
bool load_runs_on(unsigned int m);
/* Asks the load to stop, and does not wait. */
void load_leave(void);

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
};

/**
 * struct event_kind - a kind of event
 * @name:	for the reader of the table
 * @weight:	how often it is drawn, compared with the others
 * @flags:	FIRST, MIRROR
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
	FIRST = 1, /* destroys a copy: only while all copies are in sync, so at most one a round */
	MIRROR = 2, /* only for mirrors */
};

extern const struct event_kind kinds[];
extern const unsigned int nr_kinds;

/* Returns true if the machine that should have the volume has power. */
bool home_is_on(void);
/* A last round: the source of a resync loses its cache. Returns false if the volume has none. */
bool events_lose_source(u64 seed, unsigned int round);

/* ---- schedule.c ---- */

/* Returns true if @id is in a list like "101,203". */
bool listed(const char *list, unsigned int id);
/* Draws the events of a round, then runs them; @without lists numbers of events to leave out. */
void events_draw(u64 seed, unsigned int round, double from, double lasts);
void events_run(double until, const char *without);

/* ---- check.c ---- */

/* Waits until all nodes are in sync and no region is dirty. Taking too long is a finding. */
void wait_until_in_sync(void);

/* All events have ended: checks data, copies, and the kernel's log. */
void check_all(unsigned int round);
/* A line of the kernel's log that matches is a finding from now on. */
void kernel_listen(const char *regex);

#endif /* _SIM_H */
