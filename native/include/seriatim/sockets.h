/* The FIX gateway's TLS settings and books (native/src/gateways/sockets.rs). */
#pragma once

#include "common.h"

/* PEM texts. */
typedef struct {
    const char *certificates; /* the chain, leaf first */
    const char *key;
    const char *authorities; /* each client needs a certificate that one of them has signed; NULL for none */
} seriatim_tls_t;

/* The books that a gateway serves: `address` of seriatim._core.marketdata.Books. */
typedef struct seriatim_receiver_t seriatim_receiver_t;
