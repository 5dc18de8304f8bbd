/* Makes a client wake its driver for its commands, and mark itself as a client that the driver need not poll. */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "aeron_alloc.h"
#include "aeron_client.h"
#include "driver_agent.h"

typedef struct
{
    aeron_t *client;
    void *wrapped;
    aeron_agent_do_work_func_t do_work;
    aeron_agent_on_close_func_t on_close;
    int fifo_fd;
    int64_t woken_position; /* the tail of the driver's command buffer at the last wake-up */
    bool is_marked;
}
waking_client_t;

static void wake_for_commands(waking_client_t *waking)
{
    aeron_mpsc_rb_t *commands = &waking->client->conductor.to_driver_buffer;
    int64_t position = aeron_mpsc_rb_producer_position(commands);
    if (position != waking->woken_position && position != aeron_mpsc_rb_consumer_position(commands) &&
        1 == write(waking->fifo_fd, "", 1))
    {
        waking->woken_position = position;
    }
}

/* Marks the client's heartbeat counter. Returns false if there is none yet: the first command creates it. */
static bool mark(aeron_client_conductor_t *conductor)
{
    aeron_counters_reader_t *counters = &conductor->counters_reader;
    int32_t id = aeron_counters_reader_find_by_type_id_and_registration_id(
        counters, AERON_COUNTER_CLIENT_HEARTBEAT_TIMESTAMP_TYPE_ID, conductor->client_id);
    if (AERON_NULL_COUNTER_ID != id)
    {
        aeron_counter_value_descriptor_t *value = (void *)aeron_counters_reader_addr(counters, id);
        __atomic_store_n(&value->reference_id, WAKES_DRIVER, __ATOMIC_RELAXED);
    }
    return AERON_NULL_COUNTER_ID != id;
}

static int client_do_work(void *state)
{
    waking_client_t *waking = state;
    int work_count = waking->do_work(waking->wrapped);
    wake_for_commands(waking);
    if (work_count > 0 && !waking->is_marked)
    {
        waking->is_marked = mark(&waking->client->conductor);
    }
    return work_count;
}

static void client_on_close(void *state)
{
    waking_client_t *waking = state;
    waking->on_close(waking->wrapped);
    wake_for_commands(waking);
    close(waking->fifo_fd);
    aeron_free(waking);
}

int seriatim_client_wake_driver(aeron_t *client)
{
    char path[AERON_MAX_PATH + sizeof(FIFO_NAME)];
    snprintf(path, sizeof(path), "%s/" FIFO_NAME, aeron_context_get_dir(client->context));
    /* Opened for reading too, so that a write after the driver's exit raises no SIGPIPE. */
    int fd = open(path, O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    struct stat status;
    waking_client_t *waking;
    bool is_fifo = 0 == fstat(fd, &status) && S_ISFIFO(status.st_mode);
    if (!is_fifo || aeron_alloc((void **)&waking, sizeof(*waking)) < 0)
    {
        if (fd >= 0)
        {
            close(fd);
        }
        return is_fifo ? SERIATIM_AERON : 0; /* without a FIFO the driver polls */
    }
    aeron_agent_runner_t *runner = &client->runner;
    *waking = (waking_client_t){ client, runner->agent_state, runner->do_work, runner->on_close, fd, 0, false };
    runner->agent_state = waking;
    runner->do_work = client_do_work;
    runner->on_close = client_on_close;
    return 0;
}

/* For programs that are linked without a driver, and so without driver_invoker.c. */
__attribute__((weak)) bool seriatim_invoker_open(uint64_t fifo_device, uint64_t fifo_inode, void *invoker)
{
    return false;
}
