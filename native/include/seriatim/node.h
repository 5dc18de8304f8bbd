/* A node: one thread runs it, the journal thread takes blocks from it, and any thread may stop it
 * (native/src/sequencer/node.rs). */
#pragma once

#include <aeronc.h>

#include "journal.h"
#include "replica.h"

typedef struct seriatim_node seriatim_node_t;

/* A user that may log on. */
typedef struct {
    const uint8_t *key; /* shared with that user, for logons */
    size_t key_length;
    uint8_t name[16]; /* ASCII, padded with zeros; empty for the operator */
    uint8_t roles;    /* the schema's Roles */
} seriatim_user_t;

/* Accounts or self-trade groups that belong to one user alone. */
typedef struct {
    uint32_t first, last;
    uint8_t user[16]; /* the name, as in seriatim_user_t */
    uint8_t kind;     /* the schema's AssignedKind */
} seriatim_assigned_t;

/* A node's configuration. Its arrays are copied. The caller owns Aeron's objects and the counters, and keeps them open
 * until the node is freed. */
typedef struct {
    aeron_t *client;
    aeron_subscription_t **subscriptions; /* of ingress */
    size_t subscription_count;
    int64_t **counters; /* one address for each label */
    int64_t *asleep;    /* its thread's futex word: the value of an Aeron counter of type 5304 */
    const seriatim_user_t *users;
    size_t user_count;
    const seriatim_assigned_t *assigned; /* to those users */
    size_t assigned_count;
    uint8_t nonce_seed[32]; /* secret and random */
    int64_t tick_interval_ns;
    int64_t session_expiry_ns; /* 0 for never */
    uint64_t park_max_ns, backlog_bytes; /* the backlog is per client */
    uint32_t room_orders; /* orders to preallocate memory for */
    uint32_t logic_version; /* of the epoch that it opens; 0 for the newest */
    uint8_t durability; /* the schema's Durability */
    bool hot;           /* spin when idle */
    bool answers_beyond_loopback; /* over UDP; otherwise only to this machine */
    bool listed_users_only;       /* gateways cannot log on for names that `users` lacks */
} seriatim_node_config_t;

/* A block for the journal. */
typedef struct {
    uint64_t index;
    const uint8_t *bytes; /* unchanged until the block is persisted */
    size_t length;
    const uint8_t *packed; /* as stored: packed if requested; valid equally long */
    size_t packed_length;
} seriatim_block_t;

/* A warning for the node's log. */
typedef struct {
    uint8_t kind;                 /* 1: logons were denied; 2: sessions are running out */
    uint8_t user[16], source[64]; /* the last logon's claimed user and source; ASCII, padded with zeros */
    uint64_t count;               /* how many logons, or how many sessions are left */
} seriatim_notice_t;

/* The label of counter `index`, or NULL after the last. */
const char *seriatim_node_counter_label(size_t index);
/* Takes ownership of `replica`, even on failure. The node's blocks get `term`. */
int seriatim_node_new(
    const seriatim_node_config_t *config, uint64_t term, seriatim_replica_t *replica, seriatim_node_t **node);
void seriatim_node_free(seriatim_node_t *node);
/* Runs in the calling thread until the node is stopped. */
int seriatim_node_run(const seriatim_node_t *node);
/* Commits blocks through `appender`, unless it is NULL, and waits for the next one that it does not take. Returns 1 for
 * a block, 0 on timeout, 2 if the node has ended, 3 if a notice is pending. */
int seriatim_node_next_block(
    const seriatim_node_t *node, uint32_t timeout_ms, const seriatim_appender_t *appender, seriatim_block_t *block);
/* Requests packed blocks, as the newest journal format stores them. */
void seriatim_node_pack_blocks(const seriatim_node_t *node);
/* Reports that all blocks up to `index` are committed. */
void seriatim_node_persisted(const seriatim_node_t *node, uint64_t index);
/* Takes the next notice; returns false if there is none. */
bool seriatim_node_notice(const seriatim_node_t *node, seriatim_notice_t *notice);
/* Stops or resumes accepting new commands. */
void seriatim_node_stop_intake(const seriatim_node_t *node, bool stopped);
/* Finishes the accepted commands, then ends. */
void seriatim_node_stop(const seriatim_node_t *node);
/* Ends at once: the journal has failed. */
void seriatim_node_abort(const seriatim_node_t *node);
/* Writes the node's final state, once `seriatim_node_run` has returned. */
void seriatim_node_state(const seriatim_node_t *node, seriatim_state_t *state);

/* Returns true if an unauthenticated peer may name this response channel: IPC, or UDP to this machine or, with
 * `beyond_loopback`, to any. For every service that responds over Aeron. */
bool seriatim_is_for_answers(const char *channel, bool beyond_loopback);
