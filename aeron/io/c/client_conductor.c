/* Gives ../src/conductor.rs access to the parts of a client's conductor that Aeron's API hides. */

#include "aeron_client.h"

/* `Progress` in ../src/conductor.rs. */
typedef struct
{
    int64_t broadcast_position, until_keepalive_ns;
    size_t images, registrations;
}
seriatim_conductor_progress_t;

/* Only for the thread that runs the conductor. */
seriatim_conductor_progress_t seriatim_conductor_progress(aeron_t *client)
{
    aeron_client_conductor_t *conductor = &client->conductor;
    int64_t keepalive_ns = conductor->time_of_last_keepalive_ns + (int64_t)conductor->keepalive_interval_ns;
    return (seriatim_conductor_progress_t){
        .broadcast_position = conductor->to_client_buffer.next_record,
        .until_keepalive_ns = keepalive_ns - conductor->nano_clock(),
        .images = conductor->image_by_key_map.size,
        .registrations = conductor->registering_resources.length,
    };
}

volatile int64_t *seriatim_conductor_broadcast_tail(aeron_t *client)
{
    return &client->conductor.to_client_buffer.descriptor->tail_counter;
}

/* Call between `aeron_init` and `aeron_start`. */
void seriatim_conductor_set_idle(aeron_t *client, aeron_idle_strategy_func_t idle, void *state)
{
    client->runner.idle_strategy = idle;
    client->runner.idle_strategy_state = state;
}

/* Returns the state that was passed to `seriatim_conductor_set_idle`, or NULL. */
void *seriatim_conductor_idle_state(aeron_t *client)
{
    void *state = client->runner.idle_strategy_state;
    return state == client->context->idle_strategy_state ? NULL : state;
}
