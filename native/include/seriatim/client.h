/* The client side of one logon; for one thread at a time (native/src/client/session.rs). */
#pragma once

#include <aeronc.h>

#include "engine.h"

typedef struct seriatim_session seriatim_session_t;

/* The result of a logon. */
typedef struct {
    uint64_t next_number; /* of the session's next command */
    uint64_t next_event;  /* of the first event to be delivered; 0 if events are not numbered */
    uint64_t next_in;     /* the next sequence number that its gateway expects from its client */
    uint64_t counts_from; /* the event at which its gateway's sequence numbers were reset */
    uint32_t session, epoch, window;
    uint32_t order_epoch; /* the log's epoch, if a crash can lose delivered events; else 0 */
    uint32_t logic_version; /* under which its commands are executed; 0 from a node too old to report it */
} seriatim_logon_t;

/* The last session event that a client has, and the log's epoch at the time if a crash can lose delivered events. */
typedef struct {
    uint64_t number;
    uint32_t epoch;
} seriatim_last_event_t;

/* The events `first` to `last`, to be delivered before anything that is polled next; `epoch` as above. If `last` is
 * `first - 1`, a crash may have lost events that the client has received. If it is lower, a crash has lost some. */
typedef struct {
    uint64_t first, last;
    uint32_t epoch;
} seriatim_missed_t;

/* The result of a load test. */
typedef struct {
    uint64_t commands, events, fills, elapsed_ns, latencies;
} seriatim_load_result_t;

/* An error that resending cannot repair. */
typedef struct {
    uint64_t first, last; /* numbers of commands, or 0 */
    uint8_t kind;         /* 1 logged off, 2 logged on elsewhere, 3 refused, 4 lost by the log, 5 unknown */
    uint8_t reason;       /* of a refusal: the schema's RefusalReason */
} seriatim_trouble_t;

/* The Aeron resources of a session. The caller owns them, and keeps them open while the session lives. */
typedef struct {
    aeron_t *client;
    aeron_exclusive_publication_t *publication;
    aeron_subscription_t *subscription;
    int64_t *asleep; /* its thread's futex word: the value of an Aeron counter of type 5304 */
} seriatim_streams_t;
/* Creates a session that is logged on over a dedicated link. `last` is the client's last event, or NULL to receive only
 * new events. */
int seriatim_session_new(const seriatim_streams_t *streams, const seriatim_logon_t *logon,
                         const seriatim_last_event_t *last, seriatim_session_t **session);
void seriatim_session_free(seriatim_session_t *session);
/* Resumes after a new logon, over a new connection or, with `streams` NULL, over the session's shared link. Resends
 * unacknowledged commands. Returns 0, or the kind of `trouble`. */
int seriatim_session_resume(seriatim_session_t *session, const seriatim_streams_t *streams,
                            const seriatim_logon_t *logon, seriatim_trouble_t *trouble);
/* Returns 0 while the session is logged on. Once its end was polled, this, send and poll return
 * SERIATIM_SESSION_CLOSED. */
int seriatim_session_check_open(const seriatim_session_t *session);
/* Sends rows until the window is full. */
int seriatim_session_send(seriatim_session_t *session, const seriatim_command_row_t *rows, size_t count, size_t *taken);
/* Sends a row or, if that is NULL, an SBE message, and writes its command number; returns 0 if the window is full. */
int seriatim_session_submit(seriatim_session_t *session, const seriatim_command_row_t *row, const uint8_t *body,
                            size_t length, uint64_t *number);
/* The result of a call: `count` rows after the event `before`. If the command is acknowledged, the first `own` rows are
 * its events. `seq` is that of the last row. */
typedef struct {
    seriatim_last_event_t before;
    uint64_t number, seq;
    size_t count, own;
    bool is_answered;
} seriatim_called_t;
/* Submits, then waits and polls. An error of the poll is left for the next poll to report. */
int seriatim_session_call(seriatim_session_t *session, const seriatim_command_row_t *row, const uint8_t *body,
                          size_t length, seriatim_event_row_t *rows, size_t capacity, int64_t now_ns,
                          uint64_t timeout_ns, seriatim_called_t *called);
/* Queries a command's result; returns 0 if the number is unused. The response is an event row of kind 25. */
int seriatim_session_query(seriatim_session_t *session, uint64_t number);
/* Reads events, and resends commands that are due. `capacity` must be at least 4,096, so that a whole fragment fits.
 * `now_ns` is from any monotonic clock. Returns 0, or the kind of `trouble`. */
int seriatim_session_poll(seriatim_session_t *session, seriatim_event_row_t *rows, size_t capacity, int64_t now_ns,
                          size_t *count, seriatim_trouble_t *trouble);
/* Waits up to the timeout for something to read; returns 1 if there is something. */
int seriatim_session_wait(seriatim_session_t *session, uint64_t timeout_ns);
void seriatim_session_numbers(const seriatim_session_t *session, uint64_t *next, uint64_t *answered);
/* The last event that was polled, or delivered before the last logon. */
void seriatim_session_last_event(const seriatim_session_t *session, seriatim_last_event_t *last);
/* Returns 1, once, if the last logon found events missing; else 0. */
int seriatim_session_missed(seriatim_session_t *session, seriatim_missed_t *missed);
/* Sends the rows repeatedly for `duration_ns`, and times each acknowledgement. */
int seriatim_session_load(seriatim_session_t *session, const seriatim_command_row_t *rows, size_t count,
                          uint64_t id_stride, uint32_t window, uint64_t duration_ns, uint32_t *latencies_ns,
                          size_t latency_count, seriatim_load_result_t *result);
