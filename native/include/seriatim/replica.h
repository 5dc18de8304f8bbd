/* A replica: sessions and engine, advanced block by block (native/src/sequencer/replica.rs). */
#pragma once

#include "engine.h"

typedef struct seriatim_replica seriatim_replica_t;

/* The log position and state hashes of a replica or a node. */
typedef struct {
    uint64_t seq;
    int64_t time_ns;
    uint64_t index;
    uint64_t outcome_hash;
    uint64_t state_hash;
    uint64_t live_orders;
    uint64_t last_order_id;
    uint32_t epoch;
    uint32_t sessions;
    uint32_t logic_version;
    uint8_t header_hash[32];
} seriatim_state_t;

seriatim_replica_t *seriatim_replica_new(void);
void seriatim_replica_free(seriatim_replica_t *replica);
/* Marks the command with this seq to be rejected; `crc` is the CRC-32C of its frame without the stamp. */
void seriatim_replica_skip(seriatim_replica_t *replica, uint64_t seq, uint32_t crc);
/* Executes the next block of the log, or several consecutive ones; returns their number of frames. */
int seriatim_replica_apply(seriatim_replica_t *replica, const uint8_t *bytes, size_t length);
/* Returns true if any session belongs to a user other than the operator. */
bool seriatim_replica_has_users(const seriatim_replica_t *replica);
/* Returns 1 if a user (16 bytes, padded with zeros), or a gateway on that user's behalf, may log on to a session;
 * otherwise 0, or SERIATIM_NOT_FOUND for an unknown session. */
int seriatim_replica_may_log_on(
    const seriatim_replica_t *replica, uint32_t session, const uint8_t *user, bool is_gateway);
/* Returns the number of a session's last event; 0 if there is none, or the logic version does not number events. */
uint64_t seriatim_replica_last_event(const seriatim_replica_t *replica, uint32_t session);
void seriatim_replica_state(const seriatim_replica_t *replica, seriatim_state_t *state);
/* Writes a session's live orders, oldest first, and the number of its last event (0 if the logic version does not
 * number events). Returns how many orders there are; those beyond `capacity` are left out. */
size_t seriatim_replica_orders(const seriatim_replica_t *replica, uint32_t session, seriatim_live_order_t *orders,
                               size_t capacity, uint64_t *last_event);
/* Writes up to `depth` levels of a book, best first; returns how many. */
size_t seriatim_replica_levels(const seriatim_replica_t *replica, uint32_t instrument, uint8_t side,
                               seriatim_level_t *levels, size_t depth);
/* Writes the terms of all instruments, by ascending id. Returns how many there are; those beyond `capacity` are left
 * out. */
size_t seriatim_replica_instruments(const seriatim_replica_t *replica, seriatim_instrument_t *terms, size_t capacity);
/* Saves the state after the last block as a snapshot (docs/internals/snapshot-format.md); `cluster` is the log's
 * 16-byte id. */
int seriatim_replica_save(const seriatim_replica_t *replica, const uint8_t *cluster, seriatim_bytes_t **bytes);
/* Restores a replica from a snapshot; SERIATIM_BAD_SNAPSHOT if it is invalid, or from another cluster's log. */
int seriatim_replica_load(const uint8_t *bytes, size_t length, const uint8_t *cluster, seriatim_replica_t **replica);

/* --- Users -------------------------------------------------------------------------------------------------------- */

/* A session that has a name. */
typedef struct {
    uint32_t session;
    uint32_t has_orders; /* 1 if it has a live order, else 0 */
    uint8_t name[64];    /* UTF-8, padded with zeros */
    uint8_t tag[16];     /* the last client tag that a logon gave it; zeros for none */
} seriatim_named_session_t;

/* Returns true if a user (16 bytes, padded with zeros) is disabled, or was removed from the list of users. */
bool seriatim_replica_is_disabled(const seriatim_replica_t *replica, const uint8_t *user);
/* Writes a user's named sessions, by ascending id. Returns how many there are; those beyond `capacity` are left out. */
size_t seriatim_replica_named_sessions(const seriatim_replica_t *replica, const uint8_t *user,
                                       seriatim_named_session_t *rows, size_t capacity);
