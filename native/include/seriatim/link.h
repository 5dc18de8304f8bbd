/* A connection that many sessions share: one ingress publication, one egress subscription. Only one thread at a time
 * may use the link and its sessions (native/src/client/link.rs). */
#pragma once

#include "client.h"

typedef struct seriatim_link seriatim_link_t;

/* The node's response to a logon. */
typedef struct {
    seriatim_logon_t logon;
    bool takes_copies; /* of other sessions' events */
    bool tells_apart;  /* the node names each copy's recipient; without that a link carries one session */
    uint8_t refusal;   /* 0 if logged on; else the schema's RefusalReason, and the other fields are unset */
} seriatim_logon_answer_t;

int seriatim_link_new(const seriatim_streams_t *streams, seriatim_link_t **link);
/* The caller still owns the link's sessions, which become disconnected. */
void seriatim_link_free(seriatim_link_t *link);
/* Switches to a new connection, on which each session must log on again. */
int seriatim_link_reconnect(seriatim_link_t *link, const seriatim_streams_t *streams);
/* Call before closing the streams. Every call then fails until the link is reconnected. */
void seriatim_link_disconnect(seriatim_link_t *link);
/* 0, or SERIATIM_DISCONNECTED once node or driver are gone. */
int seriatim_link_check_connected(const seriatim_link_t *link);
/* Sends a Logon with this correlation id; `session` is the one that logs on again, or NULL. Many may be pending. */
int seriatim_link_log_on(seriatim_link_t *link, const seriatim_session_t *session, const uint8_t *message,
                         size_t length, uint64_t correlation_id);
/* Waits up to the timeout for a logon's response; returns 1 and the response, once. */
int seriatim_link_answer(seriatim_link_t *link, uint64_t correlation_id, uint64_t timeout_ns,
                         seriatim_logon_answer_t *answer);
/* Abandons a pending logon. */
void seriatim_link_give_up(seriatim_link_t *link, uint64_t correlation_id);
/* Creates a session that is logged on, like `seriatim_session_new`. */
int seriatim_link_session(seriatim_link_t *link, const seriatim_logon_t *logon, const seriatim_last_event_t *last,
                          seriatim_session_t **session);
/* Waits up to the timeout for sessions with something to read, and writes their slots, longest waiting first. Also
 * resends commands that are due; `now_ns` is from the clock of the sessions' polls. */
int seriatim_link_ready(seriatim_link_t *link, int64_t now_ns, uint64_t timeout_ns, uint32_t *slots, size_t capacity,
                        size_t *count);
/* For an event loop: returns a descriptor, owned by the link, that becomes readable when `seriatim_link_ready` may find
 * something. Call that with a timeout of 0 until it finds nothing, which rearms the descriptor. */
int seriatim_link_fd(seriatim_link_t *link);
/* Runs `seriatim_session_load` on these sessions at once. `window` and `latency_count` are per session; unused
 * latencies are 0. */
int seriatim_link_load(seriatim_link_t *link, seriatim_session_t *const *sessions, size_t session_count,
                       const seriatim_command_row_t *rows, size_t count, uint64_t id_stride, uint32_t window,
                       uint64_t duration_ns, uint32_t *latencies_ns, size_t latency_count,
                       seriatim_load_result_t *result);
/* Returns the session's slot, which is unique among the live sessions of its link. */
uint32_t seriatim_session_place(const seriatim_session_t *session);
/* Ends the session's logon as a disconnect would, while the link's other sessions continue. */
void seriatim_session_leave(seriatim_session_t *session);
