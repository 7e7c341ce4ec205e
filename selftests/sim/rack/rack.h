/* SPDX-License-Identifier: GPL-2.0 */
/*
 * sim: rack scenarios. A volume has up to twelve disks of all kinds, and stays on machine 0. Few
 * things happen, one after the other, so the oracle can know each sector on each disk. This header
 * declares what the files share, lowest layer first. A set of disks has BIT(disk) for each of them.
 */
#ifndef _RACK_H
#define _RACK_H

#include "../sim.h"

#define BAYS 15 /* disks, with the spare ones */
#define MOST_NODES 12
#define MOST_EXTENTS 48
#define MOST_COLUMNS 4 /* of data, with parity */
#define MOST_JOURNAL 8 /* extents */
#define ROWS 4 /* with parity: those of an extent that consist of cells */
#define CHUNK 65536ULL /* with parity: the bytes that a shard has of a stripe */
#define CELLS (parity.data ? ROWS * parity.data : 8) /* in an extent */
#define MOST_CELLS (ROWS * MOST_COLUMNS)
#define CELL_SECTORS 8
#define CELL_BYTES (CELL_SECTORS * SECTOR_SIZE)
#define DIRTY 20 /* seconds for which the region of a write stays marked */
#define MIB 1048576ULL

#define for_each_disk(disk, set) \
	for (unsigned int _left = (set); _left && ((disk) = __builtin_ctz(_left), true); \
	     _left &= _left - 1)

/* ---- layout.c: the disks, and the volume that is made of them ---- */

struct bay {
	unsigned int machine;
	unsigned int weight;
	u64 sectors;
	const struct model *model;
	int contents; /* simdisk's file */
	double filled_at;
};

struct rack {
	struct bay bays[BAYS];
	unsigned int nr_nodes; /* at first */
	const char *policy; /* at first */
	unsigned int copies; /* the parameter at first; 0: none */
	unsigned int min_copies;
	unsigned int heal; /* seconds */
	unsigned int nr_extents; /* at first */
	u64 extent_size;
	bool zones; /* a new node gets the zone of its machine */
	unsigned int thin; /* a set of disks */
};

extern struct rack rack;

/* Returns the bytes of the volume that an extent holds. */
static inline u64 extent_bytes(void)
{
	return rack.extent_size * (parity.data ?: 1);
}

void rack_draw(u64 seed);
/* Makes a new disk of the model that its bay has. */
void bay_fill(unsigned int disk);
void bay_enlarge(unsigned int disk, unsigned int extents);
/* Returns the sectors that a thin disk has allocated. */
u64 bay_allocated(unsigned int disk);
/* Reads a block, also of a disk that is off. Returns 0, EIO or ENODATA, as simdisk says. */
int bay_peek(unsigned int disk, u64 sector, void *buf);
/* Returns the names of these disks for dstctl. With @as_new, each has its zone and its weight. */
const char *bay_names(unsigned int disks, bool as_new);
/* Returns the options of dstctl that give a policy its parameters. */
const char *policy_params(const char *policy, unsigned int copies, unsigned int min_copies);

/* ---- view.c: what DST says ---- */

struct place {
	unsigned int holders; /* a set of disks */
	u64 sectors[BAYS]; /* where the extent begins on each holder */
	u8 shards[BAYS]; /* of each holder. Without parity, each has another one */
	bool begins_written;
	bool lost;
};

struct view {
	bool runs;
	struct dst_volume_info info; /* without the strings */
	bool heals; /* its policy does */
	unsigned int nodes[BAYS]; /* the number of each member */
	u64 sizes[BAYS]; /* of its data area, in bytes */
	u64 repaired[BAYS]; /* the bytes that have failed their checksums on it */
	unsigned int votes[BAYS];
	unsigned int zones[BAYS]; /* 0: none. A replacement has that of the old disk */
	/* Sets of disks: */
	unsigned int members;
	unsigned int in_sync;
	unsigned int working; /* in sync, in a resync, or write-behind */
	unsigned int rejected;
	unsigned int nameless; /* DST does not know where they are */
	unsigned int leaving;
	unsigned int roomy; /* have a free slot */
	unsigned int nr_extents;
	struct place places[MOST_EXTENTS];
	struct place journal[MOST_JOURNAL];
};

extern struct view view;

/* Reads the state. Reads the map if that may have changed, and with @anew. */
void view_update(bool anew);
/* Returns the offset in the volume of an offset in an extent, in bytes. */
u64 view_offset(unsigned int extent, u64 within);
/* Returns the extent that has an offset in the volume, in bytes. */
unsigned int view_extent_at(u64 offset);
/* Returns the votes of these disks, minus those of the other members. */
int view_lead(unsigned int disks);
bool view_is_unwritten(u64 offset);
/* Returns the set of shards that these disks hold. */
unsigned int place_shards(const struct place *place, unsigned int disks);
/* Returns true if they hold so many copies of each extent and of the journal. k shards are one. */
bool view_has_copies(unsigned int disks, unsigned int copies);

/* ---- truth.c: the faults, and what each cell must hold ---- */

/* Sets of disks. */
struct faults {
	unsigned int dead;
	unsigned int off;
	unsigned int cut; /* their machine is */
	unsigned int slow; /* in one place */
	unsigned int full;
	unsigned int was_full; /* must return by themselves */
	unsigned int unfinished; /* new, and never in sync so far */
	unsigned int sure; /* were in sync at a calm time, and had no fault since */
	unsigned int survivor; /* of a pair, and may still think that it can start alone */
};

extern struct faults faults;

/* A block of the volume that the load uses. Its writes have the versions 1, 2 and so on. */
struct cell {
	unsigned int extent;
	u64 within; /* bytes from the start of the extent, on a holder */
	/* It may hold the versions from @oldest to @newest, and zeroes if that is set. */
	unsigned int oldest;
	unsigned int newest;
	bool zeroes;
	unsigned int discarded; /* the last version before a discard. A disk may still show it */
	double filled_at; /* since when it can't hold zeroes */
	/* Since its last write: */
	double renewed_at;
	bool spoiled; /* a copy has got a bad sector */
	bool garbled; /* a copy has changed silently */
	bool reported; /* and a scrub has found that */
	unsigned int rotten; /* with checksums: the disks with such a change */
	unsigned int newer; /* the disks that may be newer than its sum: C16 and C18 */
	bool in_window; /* W1, W2 or W4: a silent change may have got a sum, or be unverified */
	bool latent; /* at the last look, a holder had a bad sector that nothing had read */
	bool ruined; /* no holder has it, and DST is not to blame */
	unsigned int doomed; /* a write under way whose last holder in sync died with it; or 0 */
	bool stranded; /* no holder in sync had it at some time */
	bool forgotten; /* its region was written, so DST can't know that a holder has it */
	bool foreign; /* a recovery may show what a disk had before its resync */
	bool cold; /* the load leaves it alone */
	bool was_garbled; /* ever */
	bool was_damaged; /* ever, in any way */
	bool has_timed_out; /* ever: DST has stopped waiting for a local disk to write it */
	bool may_lack_sum; /* since the last scrub: a part was written while it had damage */
	bool busy; /* it has a request */
};

struct fate {
	bool touched; /* written since its last discard */
	double written_at;
	double whole_at; /* when all its holders were last sure */
	unsigned int bad_tables; /* the disks whose sums of it have had damage, since a scrub */
	bool may_be_lost; /* after a recovery */
	bool may_be_mixed; /* likewise */
	struct cell cells[MOST_CELLS];
};

extern struct fate fates[MOST_EXTENTS];
extern bool has_word; /* the operator has allowed DST to give data up */

static inline unsigned int cell_index(const struct cell *cell)
{
	return (unsigned int)(cell - fates[cell->extent].cells);
}

static inline unsigned int cell_column(const struct cell *cell)
{
	return parity.data ? cell_index(cell) % parity.data : 0;
}

static inline bool may_be_unreadable(const struct cell *cell)
{
	return cell->spoiled || (checksums && cell->garbled);
}

#define for_each_cell(cell) \
	for (unsigned int _n = 0; _n < view.nr_extents * CELLS && \
	     ((cell) = &fates[_n / CELLS].cells[_n % CELLS], true); _n++)

void truth_draw(u64 seed);
unsigned int faulty_disks(void);
/* A fault has begun or ended, or a command has run. */
void truth_disturb(void);
double calm_seconds(void);
/* Returns true if the volume must serve requests for the extent that need so many copies. */
bool is_owed(unsigned int extent, unsigned int copies);
bool is_read_owed(const struct cell *cell);
u64 cell_offset(const struct cell *cell);
/* Returns its first sector on a holder. */
u64 cell_sector(const struct cell *cell, unsigned int disk);
const char *cell_name(const struct cell *cell);
/* Returns true if it must hold a write. */
bool cell_has_data(const struct cell *cell);
/* Puts its newest version into @buf. */
void cell_fill(const struct cell *cell, void *buf);
/* Returns where a holder has it, or a shard of its row. */
struct site cell_site(const struct cell *cell, unsigned int disk);
/* Puts its next version into @buf. */
void cell_begin_write(struct cell *cell, void *buf);
/* It has its newest version now, or zeroes, and no damage. */
void cell_renew(struct cell *cell, bool zeroes);
/* Returns NULL if the cell may hold @buf, and else what is wrong. */
const char *cell_assess(const struct cell *cell, const void *buf, bool allow_garbled);
/* Returns those of @disks that hold the cell, and can read what it must have. */
unsigned int cell_good_disks(const struct cell *cell, unsigned int disks);
/* Checks that DST has given no data up. With @excused, a fault or the operator has done that. */
void truth_scan(bool excused);
void truth_note_death(unsigned int disk);
/* The same for the extents that have other holders or damage. Call this often. */
void truth_watch(void);
/* A recovery is about to give the dead disks up. Returns the MiB that it must at least announce. */
unsigned int truth_rescue(void);
/* After a recovery without a quorum: accepts the copies that an older map names. */
void truth_accept_older_map(void);
/* If it has @announced mixed data, the copies that were not in sync may show anything. */
void truth_note_mixed(bool announced);
/* Like truth_rescue(), with parity. */
void truth_rescue_shards(void);
/* volume clear has made the lost extents unwritten. */
void truth_clear(void);

/* ---- shards.c: with parity, which shards of each row are good. truth.c asks it ---- */

void shards_draw(u64 seed);
/* Updates the account. Compares the disks with it: @all rows, or those with damage. */
void shards_watch(bool all, bool excused);
/* Returns true if a read must work, whatever other rows lack. */
bool shards_owe_read(const struct cell *cell);
bool shards_may_fail(const struct cell *cell, bool write);
/* Returns true if a silent change may show in the first sector of the cell. */
bool shards_may_mislead(const struct cell *cell);
/* A write was acknowledged. */
void shards_note_write(const struct cell *cell);
void shards_note_discard(const struct cell *cell);
/* Returns those of @disks that have a good shard of its row. */
unsigned int shards_good_disks(const struct cell *cell, unsigned int disks);
void shards_note_damage(const struct cell *damaged, unsigned int disk, bool silent);
/* Returns true if a shard of its row fails its sum; and if the others can't rebuild that now. */
bool shards_are_rotten(const struct cell *cell);
bool shards_are_bare(const struct cell *cell);
/* A silent change of its row may have got a sum, or has none. */
void shards_open_window(const struct cell *cell);
/* A scrub has read all shards. It must have repaired or reported each fault. */
void shards_check_scrub(void);
/* Returns true if a row has a bad sector, and too few other shards to rebuild it. */
bool shards_are_bad_beyond_repair(void);
/* Returns true while DST owes the repair of a bad sector that it has met. */
bool shards_await_repair(void);
/* A recovery gives up the parity of rows with too few shards, and of a @torn extent. */
void shards_rescue(unsigned int extent, bool torn);
/* After volume clear, the blocks that a recovery has lost must not fail any more. */
void shards_note_clear(void);
/* Returns true if the shards of its row differ, and DST can't know which are right. */
bool shards_need_backup(const struct cell *cell);
/* The repairs are over, so each shard must be good. */
void shards_check_all(void);

/* ---- rot.c: with checksums, silent damage and the windows of docs/dev/checksums.md ---- */

/* These return what they have done, or NULL. */
const char *rot_block(struct cell *cell, unsigned int disk, u64 *random);
const char *rot_table(struct cell *cell, unsigned int disk, u64 *random);
/* The volume crashes, or a disk leaves. Marked regions may become stale. */
void rot_note_crash(void);
/* A recovery may go back to copies that are not in sync. */
void rot_note_rescue(void);
/* Finds the cells that are in a window, and checks what DST has copied, listed and counted. */
void rot_watch(void);
/* A scrub has read all holders. It must have repaired each cell that one of them has, and sums. */
void rot_check_scrub(void);
/* On a healthy volume, each cell must have a sum, unless something explains its lack. */
void rot_check_sums(void);
/* The repairs are over. */
void rot_forget(void);

/* ---- load.c: requests and commands ---- */

extern bool load_is_idle;

void load_open(void);
/* Waits for the requests of a volume that was stopped, and closes it. */
void load_close(void);
/* Starts a request, unless the cell has one. With checksums, some go in two parts. */
void load_request(struct cell *cell, bool write);
/* Lets time pass, with a few random requests. */
void load_run(double seconds);
/* Waits for all requests that the volume must serve. */
void load_drain(void);
/* Discards a range, and waits for that. */
void load_discard(u64 offset, u64 bytes);
/* With parity: writes the whole stripe of a cell in one request, and waits for that. */
void load_restore_stripe(const struct cell *member);
/* Reads the MiB around each cell. All but the cells must be zeroes. */
void load_check_gaps(void);
/* Runs dstctl on a machine, while the load goes on. Returns true if it succeeded. */
__printf(2, 3) bool dstctl(unsigned int m, const char *format, ...);
/* Returns true if the output of the last command has this text. */
bool dstctl_said(const char *text);
/* Returns the MiB of the size that follows this text there, or 0. */
double dstctl_said_mib(const char *text);

/* ---- repair.c: the operator ---- */

void disk_export(unsigned int disk);
void disk_unexport(unsigned int disk);
/* Cuts a machine off, or connects it again. */
void rack_cut(unsigned int m, bool cut);
/* Ends the faults of these disks, unless they are dead. */
void faults_end(unsigned int disks);
/* Gives disks that work again back to the volume. */
void nodes_tend(void);
/* Runs a command. If DST asks for --accept-data-loss, repeats it with that if @agree. */
__printf(2, 3) bool dstctl_or_discard(bool agree, const char *format, ...);
/* Puts a new disk into a bay that the volume does not use, or whose disk is dead. */
void disk_renew(unsigned int disk);
void rack_stop(bool force);
/* Assembles the volume from the members that answer. */
bool rack_start(const char *verb, const char *options);
/* Ends all faults, gets all data back that is left, and checks it. False if none is left. */
bool rack_mend(u64 random);

#endif /* _RACK_H */
