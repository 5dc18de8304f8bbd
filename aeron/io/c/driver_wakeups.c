/* Makes a driver wake its parked clients: subscribers and spies for new data, and conductors for its responses. */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <limits.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "driver_agent.h"
#include "aeron_publication_image.h"

static void unpark_client(driver_agent_t *agent, aeron_client_t *client)
{
    aeron_driver_conductor_t *conductor = &agent->driver->conductor;
    aeron_counter_metadata_descriptor_t *metadata = (void *)conductor->counters_manager.metadata;
    for (size_t i = 0; i < client->counter_links.length; i++)
    {
        int32_t id = client->counter_links.array[i].counter_id;
        if (SERIATIM_FUTEX_WORD_TYPE_ID == metadata[id].type_id)
        {
            volatile int64_t *word = &counter_value(conductor, id)->counter_value;
            /* A thread needs no system call to wake itself. */
            if (word != agent->invoker_word || !aeron_cas_int64(word, PARKED_ON_FIFO, RUNNING))
            {
                seriatim_unpark(agent->client_fifos, (int64_t *)word, id);
            }
            return;
        }
    }
}

/* Wakes the subscribers that have not read up to `end`. */
static void unpark_subscribers(driver_agent_t *agent, aeron_subscribable_t *subscribers, int64_t end)
{
    aeron_driver_conductor_t *conductor = &agent->driver->conductor;
    for (size_t i = 0; i < subscribers->length; i++)
    {
        aeron_counter_value_descriptor_t *position = counter_value(conductor, subscribers->array[i].counter_id);
        bool has_unread = position->counter_value < end;
        for (size_t j = 0; has_unread && j < conductor->clients.length; j++)
        {
            if (conductor->clients.array[j].client_id == position->owner_id)
            {
                unpark_client(agent, &conductor->clients.array[j]);
            }
        }
    }
}

static void unpark_spies(driver_agent_t *agent)
{
    aeron_driver_conductor_t *conductor = &agent->driver->conductor;
    size_t count = conductor->spy_subscriptions.length > 0 ? conductor->network_publications.length : 0;
    for (size_t i = 0; i < count; i++)
    {
        aeron_network_publication_t *publication = conductor->network_publications.array[i].publication;
        int64_t end = *publication->pub_pos_position.value_addr;
        unpark_subscribers(agent, &publication->conductor_fields.subscribable, end);
    }
}

int seriatim_agent_duty_cycle(void *state)
{
    driver_agent_t *agent = state;
    aeron_driver_conductor_t *conductor = &agent->driver->conductor;
    int64_t *received_bytes = agent->driver->receiver.total_bytes_received_counter, received_before = *received_bytes;
    volatile int64_t *responses = &conductor->to_clients.descriptor->tail_counter;
    aeron_spsc_rb_t *sender_commands = agent->driver->sender.sender_proxy.command_queue;
    int work_count = agent->do_work(agent->wrapped);
    if (*received_bytes != received_before)
    {
        atomic_thread_fence(memory_order_seq_cst); /* a subscriber that parks now sees the data, or is seen parked */
        for (size_t i = 0; i < conductor->publication_images.length; i++)
        {
            aeron_publication_image_t *image = conductor->publication_images.array[i].image;
            unpark_subscribers(agent, &image->conductor_fields.subscribable, *image->rcv_hwm_position.value_addr);
        }
    }
    unpark_spies(agent);
    /* The conductor confirms a change of destinations before the sender has made it. */
    if (*responses != agent->woken_responses && 0 == aeron_spsc_rb_size(sender_commands))
    {
        agent->woken_responses = *responses;
        syscall(SYS_futex, responses, FUTEX_WAKE, INT_MAX, NULL, NULL, 0);
    }
    return work_count;
}
