/* Native support for the bindings in aeron/: safe handles, and many messages per call (native/src/aeron/). The message
 * of an error from Aeron is in `aeron_errmsg`. */
#pragma once

#include <aeronc.h>
#include <aeronmd.h>

#include "common.h"

/* --- Gates -------------------------------------------------------------------------------------------------------- */

/* A gate guards one Aeron object. Every call on the object is made between enter and leave. */
typedef struct seriatim_gate seriatim_gate_t;
typedef struct seriatim_inbox seriatim_inbox_t;
/* Takes ownership of `resource` (kind: 1 driver, 2 client, 3 publication, 4 exclusive publication, 5 subscription, 6
 * counter, 7 image), the `context` of a driver or client, and the reference to `inbox`. `parent` is its owner's gate,
 * or NULL. */
int32_t seriatim_gate_new(int32_t kind, void *resource, void *context, seriatim_gate_t *parent, seriatim_inbox_t *inbox,
                          seriatim_gate_t **gate);
void seriatim_gate_free(seriatim_gate_t *gate);
int32_t seriatim_gate_enter(seriatim_gate_t *gate);
void seriatim_gate_leave(seriatim_gate_t *gate);
/* Refuses further calls at once. The object is released when the last running call leaves the gate, and a client after
 * all of its objects. Returns 1 if it was released, 0 if a running call will release it. */
int32_t seriatim_gate_close(seriatim_gate_t *gate);
/* Call in the child of a fork. All existing gates then belong to the parent, and refuse calls. */
void seriatim_gate_forked(void);

/* Call between `aeron_init` and `aeron_start`. Makes the conductor thread park when idle. */
void seriatim_client_install_parking(aeron_t *client);
/* Call inside the gate of a client or of one of its objects, after giving the conductor a command. */
void seriatim_wake_conductor(seriatim_gate_t *gate);

/* Makes a driver use the kernel's UDP offloads (aeron/io/c/udp_offload.c). */
int seriatim_driver_context_set_udp_offload(aeron_driver_context_t *context, bool is_on);
/* See aeron/io/c/log_buffers.c. */
int seriatim_driver_context_set_touch_large_terms(aeron_driver_context_t *context, bool is_on);
/* Call right after `aeron_driver_init`, in shared threading mode (aeron/io/c/resource_thread.c). */
int seriatim_driver_add_resource_thread(aeron_driver_t *driver);
/* Call between Aeron's `_init` and `_start`. Makes the driver or client survive wall clock steps and suspends. */
int seriatim_driver_survive_clock_steps(aeron_driver_t *driver);
int seriatim_client_survive_clock_steps(aeron_t *client);
/* Call next. Makes the client wake its driver for commands, and promises that it does so for offers too. */
int seriatim_client_wake_driver(aeron_t *client);
/* Call just before `_start`. Makes a shared-mode driver wake its clients and, if it `parks`, park when it is idle. */
int seriatim_driver_install_parking(aeron_driver_t *driver, bool parks);
/* Exempts an image from the limits on senders without a key (aeron/io/c/stream_admission.c). */
void seriatim_image_trust(aeron_image_t *image);
/* Replaces `aeron_driver_close`, which does not wake parked threads. */
int seriatim_driver_close(aeron_driver_t *driver);
/* For aeron/io/c/driver_wakeups.c. */
void *seriatim_client_fifos_new(const char *dir);
void seriatim_client_fifos_free(void *fifos);
void seriatim_unpark(void *fifos, int64_t *word, int32_t counter_id);
/* Type of the counters on which threads park (aeron/io/src/parking.rs). */
#define SERIATIM_FUTEX_WORD_TYPE_ID 5304

/* --- Reports of Aeron's conductor --------------------------------------------------------------------------------- */

/* An inbox queues the reports of Aeron's conductor thread until `take` (1, or 0 when empty). `share` creates a second
 * reference, for a gate. The handlers are for Aeron, with the inbox as client data. */
typedef struct seriatim_report
{
    int32_t kind; /* 1 error, 2 available image, 3 unavailable image */
    int32_t code, session_id;
    int64_t correlation_id, position;
    char text[1024]; /* error message or source identity */
}
seriatim_report_t;
seriatim_inbox_t *seriatim_inbox_new(void);
seriatim_inbox_t *seriatim_inbox_share(seriatim_inbox_t *inbox);
void seriatim_inbox_free(seriatim_inbox_t *inbox);
int32_t seriatim_inbox_pending(seriatim_inbox_t *inbox);
int32_t seriatim_inbox_take(seriatim_inbox_t *inbox, seriatim_report_t *out);
void seriatim_on_error(void *inbox, int code, const char *message);
void seriatim_on_publication_error(void *inbox, aeron_publication_error_values_t *error);
void seriatim_on_available_image(void *inbox, aeron_subscription_t *subscription, aeron_image_t *image);
void seriatim_on_unavailable_image(void *inbox, aeron_subscription_t *subscription, aeron_image_t *image);
void seriatim_log_nothing(const char *text);

/* --- Offering ----------------------------------------------------------------------------------------------------- */

/* Each offers through a publication's gate and returns the stream's new position. `reserved_value` goes into the
 * header of every frame. */
int64_t seriatim_offer(seriatim_gate_t *gate, const uint8_t *message, size_t length, int64_t reserved_value);
int64_t seriatim_offer_parts(seriatim_gate_t *gate, aeron_iovec_t *parts, size_t count, int64_t reserved_value);
/* Offer many messages, and return how many were sent. `position` receives the last position, or the failure's code. */
int64_t seriatim_offer_rows(
    seriatim_gate_t *gate,
    const uint8_t *rows,
    size_t length,
    size_t stride,
    size_t count,
    int64_t reserved_value,
    int64_t *position);
int64_t seriatim_offer_lengths(
    seriatim_gate_t *gate,
    const uint8_t *messages,
    const int64_t *lengths,
    const int64_t *offsets,
    size_t count,
    int64_t reserved_value,
    int64_t *position);
/* Space in the log buffer for a message that the caller writes there. A successful claim holds its gate until it is
 * finished (commit 1, or abort 0). */
typedef struct seriatim_claim
{
    aeron_buffer_claim_t buffer;
    int32_t term_id;
}
seriatim_claim_t;
int64_t seriatim_claim(seriatim_gate_t *gate, size_t length, seriatim_claim_t *claim);
int32_t seriatim_claim_finish(seriatim_gate_t *gate, seriatim_claim_t *claim, int32_t commit);

/* --- Polling ------------------------------------------------------------------------------------------------------ */

/* Fragments of one image, in place in Aeron's memory; valid until the next call on the poller. */
typedef struct seriatim_fragments
{
    const uint8_t *base;
    int64_t length;
    int64_t position;
    int32_t count;
    int32_t events;
    int32_t session_id;
    int32_t stream_id;
    int32_t term_id;
    int32_t term_offset;
    int32_t initial_term_id;
    int32_t spans[768]; /* start, end, flags of each of 256 fragments */
    int32_t ends[256];
    int64_t reserved_values[256];
}
seriatim_fragments_t;
/* A poller reads a subscription or one image, whose gate outlives it. To poll, call `_begin`, then `_commit` and
 * `_next` any number of times, then `_end`. Omit `_end` if `_begin` or `_next` returned 0. */
typedef struct seriatim_poller seriatim_poller_t;
seriatim_poller_t *seriatim_poller_new(seriatim_gate_t *gate);
void seriatim_poller_free(seriatim_poller_t *poller);
int32_t seriatim_poller_begin(seriatim_poller_t *poller, int32_t limit, seriatim_fragments_t *block);
int32_t seriatim_poller_next(seriatim_poller_t *poller, int32_t limit, seriatim_fragments_t *block);
void seriatim_poller_commit(seriatim_poller_t *poller, int64_t position);
void seriatim_poller_end(seriatim_poller_t *poller);
/* Drops the unfinished message of a publisher's session that has ended. */
void seriatim_poller_forget(seriatim_poller_t *poller, int32_t session_id);

/* Any thread may call these on a subscription's poller, inside its gate, while another thread polls. `_images` writes
 * up to `capacity` images and returns the total; `_image` returns NULL for an unknown session. Images are retained for
 * the caller, who releases them. */
int32_t seriatim_poller_is_connected(seriatim_poller_t *poller);
size_t seriatim_poller_images(seriatim_poller_t *poller, aeron_image_t **images, size_t capacity);
aeron_image_t *seriatim_poller_image(seriatim_poller_t *poller, int32_t session_id);

/* The caller's storage for many messages: one buffer, and arrays with an entry per message. */
typedef struct seriatim_batch
{
    uint8_t *data;
    size_t capacity;
    size_t used;
    size_t needed;
    int32_t max_messages;
    int32_t count;
    int32_t events;
    int64_t *offsets;
    int64_t *lengths;
    int64_t *positions;
    int32_t *session_ids;
    int64_t *reserved_values;
}
seriatim_batch_t;
/* Refills the batch; returns the number of messages. */
int32_t seriatim_poll_batch(seriatim_poller_t *poller, seriatim_batch_t *batch, int32_t assemble);

/* --- Counters, and native baselines for benchmarks ---------------------------------------------------------------- */

/* Operation: 0 get, 1 set, 2 add. `value` holds the operand, and receives the previous value. */
int32_t seriatim_counter_apply(seriatim_gate_t *gate, int32_t operation, int64_t *value);

/* The benchmarks' work, done by native threads without Python. The first returns messages per second, the second the
 * number of round trips measured. */
int64_t seriatim_bench_throughput(
    seriatim_gate_t *publication, seriatim_gate_t *subscription, size_t length, uint64_t duration_ns);
int64_t seriatim_bench_ping_pong(
    seriatim_gate_t *ping_out,
    seriatim_gate_t *ping_in,
    seriatim_gate_t *pong_out,
    seriatim_gate_t *pong_in,
    size_t length,
    uint32_t spins_before_yield,
    size_t count,
    uint64_t *round_trips_ns);
