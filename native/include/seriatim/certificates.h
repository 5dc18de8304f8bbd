/* The certificates of a new cluster (native/src/certificates.rs). */
#pragma once

#include "common.h"

/* Creates a certificate authority for the cluster with this 16-byte id, and a certificate for each member. Writes PEM
 * texts to `out`, separated by NUL: certificate and key of the authority, then of each member. Returns their length. */
int seriatim_cluster_certificates(
    const uint8_t *cluster, const uint64_t *members, size_t count, uint8_t *out, size_t capacity);
