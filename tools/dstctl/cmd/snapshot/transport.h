/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The parts of "dstctl snapshot send" and "receive". Each int is an exit status.
 */
#ifndef DSTCTL_TRANSPORT_H
#define DSTCTL_TRANSPORT_H

#include "cmd/snapshot/rollback.h"
#include "stream/format.h"

/* A snapshot that was received has its identity in this tag. */
#define STREAM_TAG	"stream"

/**
 * struct meter - the progress of a stream
 * @name:	of the snapshot, for people
 * @start_ms:	when it began
 * @print_ms:	when the next line is due
 */
struct meter {
	const char *name;
	int64_t start_ms;
	int64_t print_ms;
};

/* transport.c */
const char *identity_of(const json_t *snapshot);
const char *identity_text(const struct stream_snapshot *snapshot);
struct stream_snapshot parse_identity(const char *text);
const char *token_for(uint32_t identity, uint64_t position);
bool parse_token(const char *token, uint32_t *identity, uint64_t *position);
const char *temporary_name(const char *volume, const char *kind, const char *unique);
int run_dstctl(json_t *words);
const json_t *status_here(const struct context *ctx, const char *volume);
int open_volume_here(const struct context *ctx, const char *volume, int flags);
void show_progress(const struct context *ctx, struct meter *meter, uint64_t done, uint64_t total);

/**
 * struct reception - a stream that is being received
 * @ctx:	the command line. Its first argument is the volume
 * @stream:	the stream
 * @name:	for the new snapshot
 * @staging:	the temporary volume. It becomes the volume, or keeps the records of a difference
 * @state:	what is remembered of it: see receive_state.c
 */
struct reception {
	const struct context *ctx;
	struct stream stream;
	const char *name;
	const char *staging;
	json_t *state;
};

/* receive_state.c */
int load_reception(struct reception *r);
int store_reception(struct reception *r, const char *key, uint64_t value);
const char *reception_token(const struct reception *r);
int provide_staging(struct reception *r);
int end_reception(struct reception *r);

/* receive_data.c */
int check_not_interrupted(void);
int check_no_more_input(void);
int read_header(struct reception *r);
int stage_records(struct reception *r);
int apply_records(struct reception *r, int target);

#endif /* DSTCTL_TRANSPORT_H */
