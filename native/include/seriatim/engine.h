/* The engine's rows: those of engine/src/protocol/rows.rs and native/src/engine/, and the dtypes of seriatim.engine. */
#pragma once

#include "common.h"

/* A command as a row of an array. */
typedef struct {
    uint8_t kind, side, ord_type, time_in_force;
    uint32_t instrument, account, session;
    uint64_t cl_ord_id, orig_cl_ord_id;
    int64_t price, quantity;
} seriatim_command_row_t;

/* An event as a row of an array. */
typedef struct {
    uint64_t seq;
    int64_t time_ns;
    uint64_t number, order_id, cl_ord_id, orig_cl_ord_id;
    int64_t price, quantity, leaves;
    uint64_t contra_order_id, contra_cl_ord_id;
    int64_t contra_leaves;
    uint32_t contra_session, session, index, instrument, account;
    uint16_t template_id;
    uint8_t kind, side, ord_type, time_in_force, reason, liquidity, priority_kept, flags;
    uint8_t outcome; /* of a response to a duplicate or a query: the schema's OutcomeKind */
    uint8_t reserved[1];
} seriatim_event_row_t;

/* The terms of an instrument. */
typedef struct {
    int64_t tick_mantissa, lot_mantissa;
    uint32_t id;
    int8_t tick_exponent, lot_exponent;
    uint8_t symbol[16];
    uint8_t phase; /* the current trading phase, where reported; else 0 */
} seriatim_instrument_t;

/* A live order of a session. */
typedef struct {
    uint64_t order_id, cl_ord_id;
    int64_t price, stop_price; /* in ticks, or INT64_MIN */
    int64_t quantity, filled;  /* in lots; `quantity` includes `filled` */
    double average_price;      /* in ticks; 0 here, to be set by a caller that knows the fills */
    uint32_t instrument, account;
    uint8_t side, ord_type, time_in_force;
    uint8_t reserved[5];
} seriatim_live_order_t;
