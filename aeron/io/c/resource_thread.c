/* Gives the native resource agent of a driver in shared threading mode its own thread, as it has in the other modes.
 *
 * That agent allocates and frees log buffers, which takes about a millisecond per MiB. On the shared thread, each new
 * connection would stop all network traffic for that long, including Raft's heartbeats.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "driver_agent.h"

/* The park timeout if the name resolver has duty cycles of its own, which the default one has not. */
static const struct timespec RESOLVER_PARK = { .tv_nsec = 20 * MS_NS };

/* Returns the agent's futex word, 1 after a wake-up. It is a field of its command queue that Aeron does not use. */
static volatile int64_t *futex_word(aeron_driver_t *driver)
{
    _Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the low half must come first");
    return &driver->context->native_resource_agent_command_queue.descriptor->consumer_heartbeat;
}

void seriatim_resource_thread_wake(aeron_driver_t *driver)
{
    __atomic_exchange_n(futex_word(driver), 1, __ATOMIC_SEQ_CST);
    syscall(SYS_futex, futex_word(driver), FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
}

static void resource_agent_idle(void *state, int work_count)
{
    aeron_driver_t *driver = state;
    aeron_driver_context_t *context = driver->context;
    /* A read that only skips the padding at the queue's end counts as no work. */
    if (0 == work_count && 0 == aeron_spsc_rb_size(&context->native_resource_agent_command_queue))
    {
        bool is_default = seriatim_has_default_resolver(context);
        syscall(SYS_futex, futex_word(driver), FUTEX_WAIT_PRIVATE, 0, is_default ? NULL : &RESOLVER_PARK, NULL, 0);
        __atomic_exchange_n(futex_word(driver), 0, __ATOMIC_SEQ_CST);
    }
}

/* The conductor does not read its queue while it awaits an image's buffer. The sender and the receiver spin if they
 * find that queue full, which on the conductor's own thread is a deadlock. So they pause before it fills: first the
 * receiver, which queues a command for each new connection. */
static int network_do_work(aeron_driver_t *driver)
{
    aeron_mpsc_rb_t *queue = driver->conductor.conductor_proxy.command_queue;
    size_t used_bytes = (size_t)aeron_mpsc_rb_size(queue);
    int work_count = used_bytes < queue->capacity / 4 * 3 ? aeron_driver_sender_do_work(&driver->sender) : 0;
    return work_count + (used_bytes < queue->capacity / 2 ? aeron_driver_receiver_do_work(&driver->receiver) : 0);
}

static int shared_do_work(void *state)
{
    aeron_driver_t *driver = state;
    aeron_driver_conductor_t *conductor = &driver->conductor;
    aeron_spsc_rb_t *commands = &driver->context->native_resource_agent_command_queue;
    int64_t tail = commands->descriptor->tail_position;
    /* The conductor counts each poll of an unfinished command as work, and would spin until the agent is done. */
    int unfinished = (NULL != conductor->client_command) + (NULL != conductor->driver_command);
    int work_count = network_do_work(driver);
    work_count += aeron_driver_conductor_do_work(conductor);
    if (commands->descriptor->tail_position != tail)
    {
        seriatim_resource_thread_wake(driver);
    }
    else if (unfinished > 0 && aeron_spsc_rb_size(commands) > 0)
    {
        return work_count > unfinished ? work_count : 0;
    }
    return work_count;
}

int seriatim_driver_add_resource_thread(aeron_driver_t *driver)
{
    /* The shared runner still closes the agent, after both threads have stopped. */
    if (aeron_agent_init(
        &driver->runners[AERON_AGENT_RUNNER_NATIVE_RESOURCE_AGENT], AERON_DRIVER_AGENT_ROLE_NAME_NATIVE_RESOURCE_AGENT,
        &driver->native_resource_agent, aeron_driver_native_resource_agent_on_start, &driver->native_resource_agent,
        aeron_driver_native_resource_agent_do_work, NULL, resource_agent_idle, driver) < 0)
    {
        return SERIATIM_AERON;
    }
    aeron_agent_runner_t *shared = &driver->runners[AERON_AGENT_RUNNER_SHARED];
    shared->on_start = driver->context->agent_on_start_func;
    shared->on_start_state = driver->context->agent_on_start_state;
    shared->do_work = shared_do_work;
    return 0;
}
