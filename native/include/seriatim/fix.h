/* The FIX gateway (native/src/gateways/fix.rs). One thread runs the order entry loop, which never blocks, and one the
 * market data loop. A third, the conductor, serves their requests and may block. */
#pragma once

#include <aeronc.h>

#include "engine.h"
#include "replica.h"
#include "sockets.h"

/* The result of a load test. */
typedef struct {
    uint64_t commands, events, fills, elapsed_ns, latencies;
} seriatim_load_result_t;

/* The Aeron resources of a session. The caller owns them, and keeps them open while the session lives. */
typedef struct {
    aeron_t *client;
    aeron_exclusive_publication_t *publication;
    aeron_subscription_t *subscription;
    int64_t *asleep; /* its thread's futex word: the value of an Aeron counter of type 5304 */
} seriatim_streams_t;

typedef struct seriatim_fix seriatim_fix_t;

/* A request or notification from the loops to the conductor. `kind`:
 *   1  connect to the venue; the previous streams may be closed
 *   2  authenticate `client`, which has sent the Logon in `bytes` from the address in `text`
 *   3  log `session` on again
 *   4  fetch the events `first` to `last` of `session`
 *   5  fetch all instruments
 *   6  the session of `client` is open; `first` is 1 once its Logon is accepted
 *   7  `client` has closed for the reason in `text`; `bytes` is its address if it never sent a valid Logon
 *   8  append `bytes` to the message log
 *   9  like 2, for market data
 */
typedef struct {
    uint8_t kind;
    uint32_t client;      /* the connection's unique id */
    uint32_t session;     /* the client's session at the venue */
    uint64_t first, last; /* event numbers, inclusive */
    const uint8_t *bytes;
    size_t byte_count;
    const char *text;
} seriatim_fix_wish_t;

/* Takes ownership of the non-blocking listening sockets for `orders` and `market` data, even on failure. `tls` may be
 * NULL. `dictionaries` are in the format of gateways/fix/src/session/dictionary.rs; the standard ones are built in. */
int seriatim_fix_new(const int *orders, size_t order_count, const int *market, size_t market_count,
                     const seriatim_tls_t *tls, const char *const *dictionaries, size_t dictionary_count,
                     bool logs_messages, seriatim_fix_t **gateway);
void seriatim_fix_free(seriatim_fix_t *gateway);
/* Runs in the calling thread until the gateway is stopped. */
int seriatim_fix_run(const seriatim_fix_t *gateway);
int seriatim_fix_run_market(const seriatim_fix_t *gateway);
void seriatim_fix_stop(const seriatim_fix_t *gateway);
/* Returns 1 and the next request, valid until the next call; 0 on timeout. */
int seriatim_fix_wish(const seriatim_fix_t *gateway, uint64_t timeout_ns, seriatim_fix_wish_t *wish);

/* Recent order latencies. Any thread may read them without blocking a loop. The label is NULL after the last index. */
const char *seriatim_fix_figure_label(size_t index);
uint64_t seriatim_fix_figure(const seriatim_fix_t *gateway, size_t index);

/* Supplies streams to the venue, which must stay open until the gateway requests new ones. It does so at the latest
 * when nothing has arrived on them for `silence_ns`. */
void seriatim_fix_connected(const seriatim_fix_t *gateway, const seriatim_streams_t *streams, int64_t silence_ns);
/* The settings with which a client is admitted. */
typedef struct {
    int64_t day_began_ns;    /* time of today's sequence number reset; 0 without daily resets */
    int64_t cancel_after_ns; /* its orders are cancelled after this long without a connection; 0 for never */
    uint32_t messages_per_s; /* rate limit, beyond which input waits; 0 for no limit */
    uint32_t dictionary;     /* 0 for its version's standard one, or a 1-based index into `dictionaries` */
} seriatim_fix_admission_t;
/* Admits a client, with the bus Logon message for its session. */
void seriatim_fix_log_on(const seriatim_fix_t *gateway, uint32_t client, const seriatim_fix_admission_t *admission,
                         const uint8_t *message, size_t length, uint64_t correlation_id);
/* Admits a market data client. */
void seriatim_fix_admit_subscriber(const seriatim_fix_t *gateway, uint32_t client,
                                   const seriatim_fix_admission_t *admission);
/* Replaces the books that are served. Another thread feeds the receiver, and leaves its updates to the gateway. */
void seriatim_fix_books(const seriatim_fix_t *gateway, const seriatim_receiver_t *receiver);
/* Signals that the books have changed. */
void seriatim_fix_books_changed(const seriatim_fix_t *gateway);
/* Sends the client a Logout with this text. */
void seriatim_fix_log_out(const seriatim_fix_t *gateway, uint32_t client, const char *reason);
/* Closes the connection; `reason` is for the gateway's log. */
void seriatim_fix_refuse(const seriatim_fix_t *gateway, uint32_t client, const char *reason);
/* Supplies the session's events from `first_event` on, and its own commands, both in a recorder's format. */
void seriatim_fix_events(const seriatim_fix_t *gateway, uint32_t client, uint64_t first_event, const uint8_t *rows,
                         size_t count, const uint8_t *commands, size_t length);
void seriatim_fix_instruments(const seriatim_fix_t *gateway, const seriatim_instrument_t *rows, size_t count);

/* Takes ownership of a connection, logs on, and sends orders for `duration_ns`, with up to `window` awaiting a report.
 * Each is for one lot of `symbol`, at a price at which it rests. */
int seriatim_fix_load(int socket, const char *client, const char *venue, const char *symbol, uint32_t window,
                      uint64_t duration_ns, uint32_t *latencies_ns, size_t latency_count,
                      seriatim_load_result_t *result);
