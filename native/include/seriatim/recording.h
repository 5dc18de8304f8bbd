/* A recording: a replica's events as rows, with their index data (native/src/sequencer/recording.rs). */
#pragma once

#include "replica.h"

typedef struct seriatim_recording seriatim_recording_t;

/* The first command number, or session event number, of a session in some blocks. */
typedef struct {
    uint64_t number;
    uint32_t session;
    uint32_t reserved;
} seriatim_first_number_t;

/* A command that caused no event for its sender, so that no row carries its number. */
typedef struct {
    uint64_t seq, number;
    uint32_t session;
    uint32_t reserved;
} seriatim_answered_t;

/* The output of one call's blocks. The recording owns the arrays, which are valid until the next call. */
typedef struct {
    const seriatim_event_row_t *events; /* by seq, then index */
    size_t event_count;
    const seriatim_instrument_t *terms; /* of the instruments that were defined */
    size_t term_count;
    const seriatim_first_number_t *sessions; /* one for each session with a command */
    size_t session_count;
    const seriatim_first_number_t *told; /* one for each session with session events, if those are numbered */
    size_t told_count;
    const seriatim_answered_t *answered; /* by seq */
    size_t answered_count;
    const uint8_t *kept; /* commands with gateway fields; see sequencer/src/event_log/session_commands.rs */
    size_t kept_bytes;
    uint32_t commands;
} seriatim_recorded_t;

seriatim_recording_t *seriatim_recording_new(void);
void seriatim_recording_free(seriatim_recording_t *recording);
/* Like seriatim_replica_apply, and returns the blocks' output. */
int seriatim_recording_apply(seriatim_recording_t *recording, seriatim_replica_t *replica, const uint8_t *bytes,
                             size_t length, seriatim_recorded_t *recorded);
/* Writes the state hash right after `seq` to `hash`. Returns 1, or 0 if it was not recorded or is too old. */
int seriatim_recording_hash(const seriatim_recording_t *recording, uint64_t seq, uint64_t *hash);
/* Writes one session's events from `rows`, which hold whole commands. Returns how many there are; those beyond
 * `capacity` are left out. `answered` is sorted by seq. */
size_t seriatim_session_events(const seriatim_event_row_t *rows, size_t count, const seriatim_answered_t *answered,
                               size_t answered_count, uint32_t session, seriatim_event_row_t *events, size_t capacity);
/* Writes those `kept` commands that the session events in `rows` acknowledge, stopping before the first event whose
 * command does not fit. Returns the number of events covered; `written` receives the number of bytes. */
size_t seriatim_answered_commands(const uint8_t *kept, size_t kept_bytes, const seriatim_event_row_t *rows,
                                  size_t count, uint8_t *commands, size_t capacity, size_t *written);
