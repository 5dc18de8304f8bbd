/* The simulator: a venue in one thread under a virtual clock, network and disk (native/src/simulator.rs). */
#pragma once

#include "replica.h"

/* Parameters of a simulation. */
typedef struct {
    uint64_t seed;
    uint64_t steps;
    uint32_t faults; /* bit n: the fault whose name has index n may happen */
    uint32_t clients;
    uint8_t durability; /* 1 relaxed, 2 fsync; 3 quorum, for a cluster */
    uint8_t nodes; /* 1, 3 or 5 */
} seriatim_simulation_t;

/* The result of a simulation. */
typedef struct {
    uint64_t steps;
    uint64_t trace;
    uint64_t counts[128];
    char violation[512];
} seriatim_simulation_result_t;

/* The state of a simulated client. */
typedef struct {
    uint64_t next_number;
    uint64_t answered; /* every command up to this one is acknowledged */
    uint64_t window;
    uint64_t instance; /* distinguishes it from other clients of its session */
    uint64_t next_in, counts_from; /* of its gateway, as reported at logon */
    uint32_t session; /* 0 before its first logon, and while it is closed */
    uint32_t epoch;
} seriatim_world_client_t;

typedef struct seriatim_run seriatim_run_t;
typedef struct seriatim_world seriatim_world_t;

/* Names, or NULL after the last. */
const char *seriatim_simulation_fault(size_t index);
const char *seriatim_simulation_count(size_t nodes, size_t index);
/* The mask of the faults that apply to this number of nodes. */
uint32_t seriatim_simulation_faults(size_t nodes);
/* A run. Each call advances it by at most `steps`, so that the caller can be interrupted in between. Returns 1 once
 * it has ended and `result` is written. */
int seriatim_run_new(const seriatim_simulation_t *simulation, seriatim_run_t **run);
void seriatim_run_free(seriatim_run_t *run);
int seriatim_run_advance(seriatim_run_t *run, uint64_t steps, seriatim_simulation_result_t *result);

/* A simulated venue with clients that the caller drives, besides the autonomous ones. */
int seriatim_world_new(const seriatim_simulation_t *simulation, seriatim_world_t **world);
void seriatim_world_free(seriatim_world_t *world);
/* Returns 1 if an invariant is violated. */
int seriatim_world_step(seriatim_world_t *world, uint64_t steps, bool with_faults);
/* `act`: 1 crash the node, 2 restart it cleanly, 3 heal all faults, 4 run all checks. Returns 1 if an invariant is
 * violated. */
int seriatim_world_act(seriatim_world_t *world, uint8_t act);
/* Returns 1 if nothing is left to do. `state` is that of the committed log. */
int seriatim_world_look(const seriatim_world_t *world, seriatim_simulation_result_t *result, seriatim_state_t *state,
                        int64_t *now_ns);
/* Adds a client for a new session, or for the one that an encoded Claim message names; returns its index. */
int seriatim_world_add_client(seriatim_world_t *world, const uint8_t *claim, size_t length);
/* Returns 1 if the command was accepted, 0 if the client is not logged on or its window is full. */
int seriatim_world_send(seriatim_world_t *world, size_t client, const uint8_t *body, size_t length, uint64_t *number);
/* Returns 0; 1 if the client restarted because the log lost acknowledged commands; 2 if it restarted otherwise. */
int seriatim_world_poll(seriatim_world_t *world, size_t client, seriatim_event_row_t *rows, size_t capacity,
                        size_t *count);
/* Writes its session's live orders in the committed log, like seriatim_replica_orders but with average prices. Returns
 * 0 until the log has caught up with the client. */
int seriatim_world_orders(seriatim_world_t *world, size_t client, seriatim_live_order_t *orders, size_t capacity,
                          size_t *count, uint64_t *last_event);
/* Queries a command's result; the response is an Outcome event. Returns 0 if the number is unused. */
int seriatim_world_query(seriatim_world_t *world, size_t client, uint64_t number);
/* Disconnects the client, which forgets its unacknowledged commands, or lets it log on to its session again. */
int seriatim_world_connect(seriatim_world_t *world, size_t client, bool connected);
/* Returns 1 if the client is closed, or is logged on with every command acknowledged. */
int seriatim_world_client(seriatim_world_t *world, size_t client, seriatim_world_client_t *fields);
