/* A replica's rows (native/src/sequencer/replica.rs, native/src/python/replica.rs). */
#pragma once

#include "engine.h"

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

/* A session that has a name. */
typedef struct {
    uint32_t session;
    uint32_t has_orders; /* 1 if it has a live order, else 0 */
    uint8_t name[64];    /* UTF-8, padded with zeros */
    uint8_t tag[16];     /* the last client tag that a logon gave it; zeros for none */
} seriatim_named_session_t;
