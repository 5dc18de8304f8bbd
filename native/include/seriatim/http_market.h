/* Market data over HTTP (native/src/gateways/http_market.rs). One thread runs the WebSocket loop, one maintains the
 * books, and any other may query them. */
#pragma once

#include "replica.h"
#include "sockets.h"

typedef struct seriatim_web seriatim_web_t;

typedef struct {
    uint64_t clients; /* at present */
    uint64_t deaf;    /* disconnected as slow consumers */
} seriatim_web_counts_t;

/* Takes ownership of the non-blocking listening sockets, even on failure. `tls` may be NULL. `keys` are the SHA-256
 * hashes of the API keys, 32 bytes each. A client is sent `per_second` messages per instrument unless it requests
 * another rate. */
int seriatim_web_new(const int *sockets, size_t count, const seriatim_tls_t *tls, const uint8_t *keys, size_t key_count,
                     uint32_t per_second, seriatim_web_t **gateway);
void seriatim_web_free(seriatim_web_t *gateway);
/* Runs in the calling thread until the gateway is stopped. */
int seriatim_web_run(const seriatim_web_t *gateway);
void seriatim_web_stop(const seriatim_web_t *gateway);
/* Replaces the books that are served. Another thread feeds the receiver; only the gateway may take its updates. */
void seriatim_web_books(const seriatim_web_t *gateway, const seriatim_receiver_t *receiver);
/* Signals that the books have changed. */
void seriatim_web_books_changed(const seriatim_web_t *gateway);
void seriatim_web_counts(const seriatim_web_t *gateway, seriatim_web_counts_t *counts);
/* Returns 1 and a JSON response. `query` selects it: 1 = the symbol's book, `number` levels deep; 2 = its trades after
 * `number`; 3 = its statistics; 4 = its bars of `interval_s` that changed after `number`. Returns 2 for an unknown
 * instrument, and 0 if market data are unavailable. */
int seriatim_web_answer(const seriatim_web_t *gateway, const char *symbol, uint8_t query, uint64_t number,
                        uint32_t interval_s, seriatim_bytes_t **bytes);

/* --- Many clients, for benchmarks --------------------------------------------------------------------------------- */

typedef struct seriatim_web_load seriatim_web_load_t;

typedef struct {
    uint64_t messages, bytes;
    uint64_t told;    /* clients that have received a message */
    uint64_t cut_off; /* slow consumers that were disconnected */
    uint64_t lost;    /* other clients that were disconnected */
} seriatim_web_loaded_t;

/* Connects clients to a local port. All subscribe to all instruments, and `slow` of them never read. */
int seriatim_web_load_new(uint16_t port, const char *key, size_t clients, size_t slow, seriatim_web_load_t **load);
void seriatim_web_load_free(seriatim_web_load_t *load);
/* Reads for `duration_ns`, and returns the totals since the start. */
int seriatim_web_load_run(seriatim_web_load_t *load, uint64_t duration_ns, seriatim_web_loaded_t *loaded);
