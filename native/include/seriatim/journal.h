/* The journal's write-ahead log (native/src/journal.rs). A function that returns int returns 0, or the errno of a
 * failed system call, or a negative code. A list of stored blocks has a little-endian u32 length before each. */
#pragma once

#include "blocks.h"
#include "common.h"

/* --- Readers ------------------------------------------------------------------------------------------------------ */

typedef struct {
    seriatim_bytes_t *blocks; /* unpacked and concatenated; NULL if there are none */
    uint64_t last_index;      /* the last published block */
    bool has_index;           /* false without a valid index file */
    bool is_overwritten;      /* the block after `blocks` is in a segment by now, or is corrupt */
} seriatim_wal_published_t;

/* Reads published blocks from `first` to at most `last`: as many as fit into `bytes_max`, but at least one. */
int seriatim_wal_read(
    const char *folder, uint64_t first, uint64_t last, size_t bytes_max, seriatim_wal_published_t *published);
/* Lists the stored blocks after `end` that a log without a writer shows to be committed. `damage` receives the
 * description of damage after them, which is empty if there is none. */
int seriatim_wal_recover(
    const char *folder, const seriatim_log_end_t *end, seriatim_bytes_t **blocks, seriatim_bytes_t **damage);

/* --- Checkpoints -------------------------------------------------------------------------------------------------- */

typedef struct seriatim_wal seriatim_wal_t;

/* Opens the files, and starts the index anew after block `checkpointed`. */
int seriatim_wal_open(const char *folder, uint64_t checkpointed, seriatim_wal_t **wal);
void seriatim_wal_free(seriatim_wal_t *wal);
/* Lists the published stored blocks after `end`: as many as fit into `bytes_max`, but at least one. `published`
 * receives the index of the last published block. */
int seriatim_wal_batch(
    const seriatim_wal_t *wal, const seriatim_log_end_t *end, size_t bytes_max, seriatim_bytes_t **blocks,
    uint64_t *published);

/* --- A single node's appends; any thread may call these ----------------------------------------------------------- */

typedef struct seriatim_appender seriatim_appender_t;

/* Turns the zero-filled file `wal.new` into an empty log after `end`. `salt` must be random and secret. */
int seriatim_appender_new(
    const char *folder, uint64_t salt, const seriatim_log_end_t *end, seriatim_appender_t **appender);
void seriatim_appender_free(seriatim_appender_t *appender);
/* Commits and publishes a stored block whose unpacked size is `block_bytes`, unless it does not fit. */
int seriatim_appender_append(
    const seriatim_appender_t *appender, const uint8_t *stored, size_t length, size_t block_bytes, bool *is_appended);
/* Writes the end of the log. */
void seriatim_appender_end(const seriatim_appender_t *appender, seriatim_log_end_t *end);
/* Returns the total unpacked size of the appended blocks. */
uint64_t seriatim_appender_bytes(const seriatim_appender_t *appender);
/* Frees the space of the blocks through `index`, which are durable in segments. */
void seriatim_appender_checkpointed(const seriatim_appender_t *appender, uint64_t index);
/* Continues after blocks that were committed directly to a segment. */
void seriatim_appender_continue_after(const seriatim_appender_t *appender, const seriatim_log_end_t *end);
/* Requests a checkpoint, as an append does once a quarter of the log is in use. */
void seriatim_appender_request_checkpoint(const seriatim_appender_t *appender);
/* Waits for such a request; returns false on timeout. */
bool seriatim_appender_await_request(const seriatim_appender_t *appender, uint32_t timeout_ms);
