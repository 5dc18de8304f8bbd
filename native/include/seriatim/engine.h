/* The matching engine without a bus (native/src/engine/). Calls on one engine from several threads are serialized.
 * After a panic, every call returns SERIATIM_PANIC with its message. Rows are those of engine/src/protocol/rows.rs and
 * of seriatim.engine.COMMAND and EVENT. */
#pragma once

#include "common.h"

typedef struct seriatim_engine_t seriatim_engine_t;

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

typedef struct {
    uint64_t outcome_hash, last_order_id, live_orders;
} seriatim_engine_state_t;

/* Writes the row's SBE message to `body`, which holds 128 bytes; returns its length. */
size_t seriatim_command_encode(const seriatim_command_row_t *row, uint8_t *body);
/* An engine that holds at most `orders_max` live orders. */
int seriatim_engine_new(uint32_t orders_max, seriatim_engine_t **engine);
void seriatim_engine_free(seriatim_engine_t *engine);
/* Preallocates memory for `orders` more orders; returns 1, or 0 if that fails. */
int64_t seriatim_engine_make_room(const seriatim_engine_t *engine, uint32_t orders);
/* Switches the logic version and clears all assignments; returns 1, or 0 if the version is unknown or too old for the
 * engine's users. */
int64_t seriatim_engine_set_logic_version(const seriatim_engine_t *engine, uint32_t version);
/* Writes pending events, then executes commands, numbered from `first`, while `events` has space; `executed` receives
 * how many. Returns the number of events written. Call again with the rest until all are executed and fewer than
 * `capacity` events are returned. */
int64_t seriatim_engine_apply(const seriatim_engine_t *engine, const seriatim_command_row_t *commands, size_t count,
                              uint64_t first, size_t *executed, seriatim_event_row_t *events, size_t capacity);
/* Executes an SBE body; returns how many events are pending for seriatim_engine_apply. */
int64_t seriatim_engine_execute(const seriatim_engine_t *engine, uint32_t session, const uint8_t *body, size_t length);
/* Defines an instrument; returns how many events are pending for seriatim_engine_apply. */
int64_t seriatim_engine_define(const seriatim_engine_t *engine, uint32_t session, const seriatim_instrument_t *terms);
/* Writes the engine's outcome hash and order counts. */
int64_t seriatim_engine_position(const seriatim_engine_t *engine, seriatim_engine_state_t *state);
/* The whole state as a snapshot (docs/internals/snapshot-format.md). */
int64_t seriatim_engine_snapshot(const seriatim_engine_t *engine, seriatim_bytes_t **bytes);
/* Restores an engine from a snapshot; SERIATIM_BAD_SNAPSHOT if the bytes are invalid. */
int seriatim_engine_load(const uint8_t *bytes, size_t length, seriatim_engine_t **engine);

/* --- Instruments and levels --------------------------------------------------------------------------------------- */

/* A price level: price in ticks, quantity in lots, number of orders. */
typedef struct {
    int64_t price, quantity;
    uint32_t orders;
} seriatim_level_t;

/* The terms of an instrument; returns 1, or 0 if there is none. */
int64_t seriatim_engine_instrument(const seriatim_engine_t *engine, uint32_t id, seriatim_instrument_t *terms);
/* The best levels of one side (1 buy, 2 sell); returns how many. */
int64_t seriatim_engine_levels(const seriatim_engine_t *engine, uint32_t instrument, uint8_t side,
                               seriatim_level_t *levels, size_t capacity);

/* --- Queues at a price -------------------------------------------------------------------------------------------- */

/* The orders at a price, in priority order: writes up to `capacity`; returns how many there are. */
typedef struct {
    uint64_t order_id, cl_ord_id;
    int64_t leaves;
    uint32_t session, account;
} seriatim_queued_t;
int64_t seriatim_engine_queue(const seriatim_engine_t *engine, uint32_t instrument, uint8_t side, int64_t price,
                              seriatim_queued_t *queued, size_t capacity);
/* A live order's queue position, with the quantity ahead of it; returns 1, or 0 if there is no such order. */
typedef struct {
    int64_t price, leaves, quantity_ahead;
    uint32_t orders_ahead, instrument;
    uint8_t side;
} seriatim_queue_position_t;
int64_t seriatim_engine_queue_position(const seriatim_engine_t *engine, uint32_t session, uint64_t cl_ord_id,
                                       seriatim_queue_position_t *position);

/* --- Live orders of a session ------------------------------------------------------------------------------------- */

/* Live orders of a session, the oldest first: writes up to `capacity`; returns how many there are. */
typedef struct {
    uint64_t order_id, cl_ord_id;
    int64_t price, stop_price; /* in ticks, or INT64_MIN */
    int64_t quantity, filled;  /* in lots; `quantity` includes `filled` */
    double average_price;      /* in ticks; 0 here, to be set by a caller that knows the fills */
    uint32_t instrument, account;
    uint8_t side, ord_type, time_in_force;
    uint8_t reserved[5];
} seriatim_live_order_t;
int64_t seriatim_engine_orders(const seriatim_engine_t *engine, uint32_t session, seriatim_live_order_t *orders,
                               size_t capacity);

/* --- Order state, derived from events ----------------------------------------------------------------------------- */

typedef struct {
    uint64_t order_id, cl_ord_id;
    int64_t price, stop_price;                /* in ticks, or INT64_MIN */
    int64_t quantity, leaves, filled, busted; /* in lots; `filled` leaves out busted trades */
    uint64_t value_low;                       /* filled value in ticks x lots, as two halves of 128 bits */
    int64_t value_high;
    uint8_t cancel_reason; /* 0 unless it was cancelled */
    uint8_t reserved[7];
} seriatim_order_state_t;
/* Applies events to the orders in `rows`, which are sorted by id; events of other orders are skipped. Returns 0. */
int seriatim_order_states_apply(seriatim_order_state_t *rows, size_t row_count, const seriatim_event_row_t *events,
                                size_t event_count);

/* --- Auctions ----------------------------------------------------------------------------------------------------- */

/* The indicative uncross: price in ticks, volume in lots, and demand minus supply at that price. Returns 1, or 0 if the
 * book is not crossed or the instrument is unknown. */
typedef struct {
    int64_t price, volume, surplus;
} seriatim_uncross_t;
int64_t seriatim_engine_indicative(const seriatim_engine_t *engine, uint32_t instrument, seriatim_uncross_t *uncross);

/* --- Time and sessions -------------------------------------------------------------------------------------------- */

/* Sets the time of the following commands; an earlier time than before is ignored. Returns 0. */
int64_t seriatim_engine_set_time(const seriatim_engine_t *engine, int64_t time_ns);
/* Like seriatim_engine_apply, but runs each command at its own time, after timers due by then. Events carry times. */
int64_t seriatim_engine_apply_timed(const seriatim_engine_t *engine, const seriatim_command_row_t *commands,
                                    const int64_t *times_ns, size_t count, uint64_t first, size_t *executed,
                                    seriatim_event_row_t *events, size_t capacity);
/* Runs due timers and unfinished work; returns how many events are pending for seriatim_engine_apply. */
int64_t seriatim_engine_tick(const seriatim_engine_t *engine);
/* The earliest time at which a tick would do something, INT64_MIN for unfinished work; returns 1, or 0 if there is
 * none. */
int64_t seriatim_engine_next_due(const seriatim_engine_t *engine, int64_t *due_ns);
/* Ends a logon (`end`: the schema's SessionEnd); returns how many events are pending for seriatim_engine_apply. */
int64_t seriatim_engine_session_closed(const seriatim_engine_t *engine, uint32_t session, uint8_t end);

/* --- Ownership ---------------------------------------------------------------------------------------------------- */

/* Sets a session's user, once. A name is 16 bytes, padded with zeros. */
int64_t seriatim_engine_session_opened(const seriatim_engine_t *engine, uint32_t session, const uint8_t *user);
/* Assigns accounts (kind 1) or self-trade groups (2) to a user; returns 1, or 0 if that is refused. */
int64_t seriatim_engine_assign(const seriatim_engine_t *engine, uint8_t kind, uint32_t first, uint32_t last,
                               const uint8_t *user);
/* Assigns a session to a tenant of its user; returns 1, or 0 if that is refused. A tenant's name contains a space. */
int64_t seriatim_engine_set_tenant(const seriatim_engine_t *engine, uint32_t session, const uint8_t *tenant,
                                   bool inherits);
/* Records that a user has entered or left the list of users; returns 1, or 0 if it cannot. */
int64_t seriatim_engine_set_listed(const seriatim_engine_t *engine, const uint8_t *user, bool listed);

/* --- Benchmarks --------------------------------------------------------------------------------------------------- */

/* Executes commands, drops their events, and returns the nanoseconds taken. Unless `each_ns` is NULL it receives each
 * command's time, at the cost of two clock readings per command. */
int64_t seriatim_engine_measure(const seriatim_engine_t *engine, const seriatim_command_row_t *commands, size_t count,
                                uint32_t *each_ns, uint64_t *events);
/* Returns the nanoseconds that seriatim_engine_apply takes for the commands in arrays of `array_length`, with all
 * events written to the same buffer. */
int64_t seriatim_engine_measure_arrays(const seriatim_engine_t *engine, const seriatim_command_row_t *commands,
                                       size_t count, size_t array_length, seriatim_event_row_t *events,
                                       size_t capacity);
/* Takes `count` empty measurements: the clock's overhead in the time of a single command. */
void seriatim_measure_clock(uint32_t *each_ns, size_t count);
