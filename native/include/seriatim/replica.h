/* A replica's rows (native/src/sequencer/replica.rs, native/src/python/replica.rs). */
#pragma once

#include "engine.h"

/* A session that has a name. */
typedef struct {
    uint32_t session;
    uint32_t has_orders; /* 1 if it has a live order, else 0 */
    uint8_t name[64];    /* UTF-8, padded with zeros */
    uint8_t tag[16];     /* the last client tag that a logon gave it; zeros for none */
} seriatim_named_session_t;
