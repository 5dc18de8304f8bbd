/* Replaces the idle strategy of a shared-mode driver with those of ../src/driver_parking.rs and sender_parking.rs, and
 * makes the driver wake the parked subscribers of the images that it has received data for.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "aeron_alloc.h"
#include "aeron_driver.h"
#include "aeron_publication_image.h"
#include "../../../native/include/seriatim/aeron.h"

/* As in ../src/sender_parking.rs. */
#define COUNTER_TYPE_ID 5306
#define FIFO_NAME "sender-wakeup"
#define COUNTER_LABEL "sender parked"
#define EVENTS_MAX 64

typedef struct
{
    aeron_driver_t *driver;
    void *agent;
    aeron_agent_do_work_func_t do_work;
    aeron_agent_on_close_func_t on_close;
    uint32_t idle_cycles;
    seriatim_sender_parker_t parker;
}
parking_driver_t;

/* An absent peer leaves an error pending on a connected socket, which would end every park at once. Aeron reads only
 * the sockets that have data, and ignores that error when it sends. */
static void clear_socket_errors(aeron_udp_transport_poller_t *poller)
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(poller->fd, events, EVENTS_MAX, 0);
    for (int i = 0; i < count; i++)
    {
        aeron_udp_channel_transport_t *transport = events[i].data.ptr;
        int error;
        socklen_t length = sizeof(error);
        getsockopt(transport->recv_fd, SOL_SOCKET, SO_ERROR, &error, &length);
    }
}

static void driver_idle(void *state, int work_count)
{
    parking_driver_t *parking = state;
    aeron_driver_conductor_t *conductor = &parking->driver->conductor;
    bool has_sockets = aeron_driver_conductor_num_send_channel_endpoints(conductor) > 0 ||
        aeron_driver_conductor_num_receive_channel_endpoints(conductor) > 0;
    seriatim_sender_parker_t *parker = &parking->parker;
    if (parker->is_control_ready && 0 == work_count)
    {
        clear_socket_errors(&parking->driver->sender.poller);
    }
    parker->is_control_ready = false;
    parking->idle_cycles = work_count > 0 ? 0 : seriatim_driver_idle(has_sockets ? parker : NULL, parking->idle_cycles);
}

static aeron_counter_value_descriptor_t *counter_value(aeron_driver_conductor_t *conductor, int32_t id)
{
    return (aeron_counter_value_descriptor_t *)conductor->counters_manager.values + id;
}

static void unpark_client(aeron_driver_conductor_t *conductor, aeron_client_t *client)
{
    aeron_counter_metadata_descriptor_t *metadata = (void *)conductor->counters_manager.metadata;
    for (size_t i = 0; i < client->counter_links.length; i++)
    {
        int32_t id = client->counter_links.array[i].counter_id;
        if (SERIATIM_FUTEX_WORD_TYPE_ID == metadata[id].type_id)
        {
            seriatim_unpark((int64_t *)&counter_value(conductor, id)->counter_value);
            return;
        }
    }
}

static void unpark_subscribers(aeron_driver_conductor_t *conductor, aeron_publication_image_t *image)
{
    aeron_subscribable_t *subscribers = &image->conductor_fields.subscribable;
    for (size_t i = 0; i < subscribers->length; i++)
    {
        aeron_counter_value_descriptor_t *position = counter_value(conductor, subscribers->array[i].counter_id);
        bool has_unread = position->counter_value < *image->rcv_hwm_position.value_addr;
        for (size_t j = 0; has_unread && j < conductor->clients.length; j++)
        {
            if (conductor->clients.array[j].client_id == position->owner_id)
            {
                unpark_client(conductor, &conductor->clients.array[j]);
            }
        }
    }
}

static int driver_do_work(void *state)
{
    parking_driver_t *parking = state;
    aeron_driver_conductor_t *conductor = &parking->driver->conductor;
    int64_t *received_bytes = parking->driver->receiver.total_bytes_received_counter;
    int64_t received_before = *received_bytes;
    int64_t timer_deadline_ns = conductor->timeout_check_deadline_ns;
    int work_count = parking->do_work(parking->agent);
    /* Aeron counts each check of its timeouts as work, which would keep an idle driver in its short parks. */
    work_count -= conductor->timeout_check_deadline_ns != timer_deadline_ns;
    if (*received_bytes == received_before)
    {
        return work_count;
    }
    atomic_thread_fence(memory_order_seq_cst); /* a subscriber that parks now sees the data, or is seen parked */
    for (size_t i = 0; i < conductor->publication_images.length; i++)
    {
        unpark_subscribers(conductor, conductor->publication_images.array[i].image);
    }
    return work_count;
}

static void driver_on_close(void *state)
{
    parking_driver_t *parking = state;
    parking->on_close(parking->agent);
    if (parking->parker.fifo_fd >= 0)
    {
        close(parking->parker.fifo_fd);
    }
    aeron_free(parking);
}

/* Creates the FIFO with the permissions of Aeron's own files. Returns -1 if the file system has no FIFOs. */
static int create_fifo(const char *aeron_dir)
{
    char path[AERON_MAX_PATH + sizeof(FIFO_NAME)];
    snprintf(path, sizeof(path), "%s/" FIFO_NAME, aeron_dir);
    return mkfifo(path, 0666) < 0 ? -1 : open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
}

int seriatim_driver_install_parking(aeron_driver_t *driver)
{
    parking_driver_t *parking;
    aeron_counters_manager_t *counters = &driver->conductor.counters_manager;
    int32_t counter_id =
        aeron_counters_manager_allocate(counters, COUNTER_TYPE_ID, NULL, 0, COUNTER_LABEL, sizeof(COUNTER_LABEL) - 1);
    if (counter_id < 0 || aeron_alloc((void **)&parking, sizeof(*parking)) < 0)
    {
        return SERIATIM_AERON;
    }
    aeron_agent_runner_t *runner = &driver->runners[AERON_AGENT_RUNNER_SHARED];
    parking->driver = driver;
    parking->parker = (seriatim_sender_parker_t){
        .counter = aeron_counters_manager_addr(counters, counter_id),
        .data_fd = driver->receiver.poller.fd,
        .control_fd = driver->sender.poller.fd,
        .fifo_fd = create_fifo(driver->context->aeron_dir),
    };
    parking->agent = runner->agent_state;
    parking->do_work = runner->do_work;
    parking->on_close = runner->on_close;
    runner->idle_strategy = driver_idle;
    runner->idle_strategy_state = parking;
    runner->agent_state = parking;
    runner->do_work = driver_do_work;
    runner->on_close = driver_on_close;
    return 0;
}
