/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A note (remote/notes.c) records work that some pools still have to do. These are the kinds of
 * notes, with their JSON members. Each int is an exit status.
 */
#ifndef DSTCTL_CATCH_UP_H
#define DSTCTL_CATCH_UP_H

#include "remote/remote.h"

#define NOTE_DELETE_SNAPSHOT	"delete-snapshot" /* "snapshot": its name in the pools; "time" */
#define NOTE_RENAME_SNAPSHOT	"rename-snapshot" /* "snapshot", "time", and the new "name" */
#define NOTE_DELETE_VOLUME	"delete-volume"	/* the last "term" and "timeline", if known */
#define NOTE_RENAME_VOLUME	"rename-volume"	/* "volume" is the new name; "former_name" */
#define NOTE_DEPARTURE		"departure"	/* remove the copy once it is no longer a node */
#define NOTE_UPDATE		"update"	/* apply a new size, address or standby role */

/* These tags have the serial of the last rename, so that an older note changes nothing. */
#define SNAPSHOT_SERIAL		"snapshot_renamed"
#define VOLUME_SERIAL		"volume_renamed"

const char *note_text(const json_t *note);
bool note_apply(struct cluster *cluster, json_t *note);
bool note_has_work(struct cluster *cluster, const json_t *note);
int note_resume(struct cluster *cluster, json_t *note);
int open_and_catch_up(struct cluster *cluster, const char *volume, const json_t *names);
json_t *pending_machines(struct cluster *cluster, const json_t *note);
void warn_of_pending(struct cluster *cluster, const json_t *note);
void note_supersede(struct cluster *cluster, json_t *note, const char *tag);
json_t *pending_pools(struct cluster *cluster, const char *kind, const char *volume);
int note_once(struct cluster *cluster, const char *kind, const char *volume, const char *uuid,
	      const struct machine *machine);

#endif /* DSTCTL_CATCH_UP_H */
