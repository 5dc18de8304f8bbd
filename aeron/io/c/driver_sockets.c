/* Makes a parking driver read only the sockets that ended its park, so that an idle duty cycle makes no system call.
 *
 * Each data socket is in two epoll sets with EPOLLEXCLUSIVE: first the invoker's, then that of the driver's thread.
 * Linux notifies them in that order, and stops at the first in which a thread waits. So the driver's thread receives
 * whenever no invoker waits, without a timeout. Only speed depends on the order, which epoll_ctl(2) leaves open.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <errno.h>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "driver_agent.h"

#ifndef SYS_epoll_pwait2
#define SYS_epoll_pwait2 441 /* older C libraries lack it */
#endif

/* An event carries one of these, and a descriptor. A pointer could dangle by the time that its thread has the lock. */
enum source { SOURCE_WAKEUP, SOURCE_DATA, SOURCE_CONTROL };

/* The driver whose duty cycle this thread runs. Aeron passes no state to a poller's functions. */
_Thread_local driver_agent_t *seriatim_running_agent;

static uint64_t event_key(enum source source, int fd)
{
    return (uint64_t)source << 32 | (uint32_t)fd;
}

static int epoll_add(int epoll_fd, enum source source, int fd)
{
    uint32_t events = EPOLLIN | (SOURCE_DATA == source ? EPOLLEXCLUSIVE : 0);
    struct epoll_event event = { .events = events, .data.u64 = event_key(source, fd) };
    return epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event);
}

int seriatim_epoll_add_wakeup(int epoll_fd, int fd)
{
    return epoll_add(epoll_fd, SOURCE_WAKEUP, fd);
}

void seriatim_epoll_wait(int epoll_fd, int64_t timeout_ns, ready_t *ready)
{
    static atomic_bool lacks_pwait2; /* before Linux 5.11, or under an old seccomp profile */
    timeout_ns = MAX(timeout_ns, 0);
    struct timespec timeout = { .tv_sec = timeout_ns / (1000 * MS_NS), .tv_nsec = timeout_ns % (1000 * MS_NS) };
    if (lacks_pwait2)
    {
        if (timeout_ns > 0 && timeout_ns < MS_NS)
        {
            ppoll(&(struct pollfd){ .fd = epoll_fd, .events = POLLIN }, 1, &timeout, NULL);
        }
        ready->count = epoll_wait(epoll_fd, ready->events, EVENTS_MAX, (int)MIN(timeout_ns / MS_NS, INT32_MAX));
    }
    else
    {
        ready->count = (int)syscall(SYS_epoll_pwait2, epoll_fd, ready->events, EVENTS_MAX, &timeout, NULL, 0);
        if (ready->count < 0 && EINTR != errno)
        {
            lacks_pwait2 = true;
        }
    }
    ready->is_woken = ready->has_data = ready->has_control = false;
    for (int i = 0; i < ready->count; i++)
    {
        enum source source = (enum source)(ready->events[i].data.u64 >> 32);
        ready->is_woken |= SOURCE_WAKEUP == source;
        ready->has_data |= SOURCE_DATA == source;
        ready->has_control |= SOURCE_CONTROL == source;
    }
}

static enum source source_of(driver_agent_t *agent, aeron_udp_transport_poller_t *poller)
{
    return poller == &agent->driver->receiver.poller ? SOURCE_DATA : SOURCE_CONTROL;
}

static int poller_remove(aeron_udp_transport_poller_t *poller, aeron_udp_channel_transport_t *transport)
{
    driver_agent_t *agent = seriatim_running_agent;
    epoll_ctl(agent->invoker_epoll_fd, EPOLL_CTL_DEL, transport->recv_fd, NULL);
    epoll_ctl(agent->thread_epoll_fd, EPOLL_CTL_DEL, transport->recv_fd, NULL);
    return agent->wrapped_bindings->poller_remove_func(poller, transport);
}

static int poller_add(aeron_udp_transport_poller_t *poller, aeron_udp_channel_transport_t *transport)
{
    driver_agent_t *agent = seriatim_running_agent;
    enum source source = source_of(agent, poller);
    if (agent->wrapped_bindings->poller_add_func(poller, transport) < 0)
    {
        return -1;
    }
    if ((SOURCE_DATA == source && epoll_add(agent->invoker_epoll_fd, source, transport->recv_fd) < 0) ||
        epoll_add(agent->thread_epoll_fd, source, transport->recv_fd) < 0)
    {
        AERON_SET_ERR(errno, "Failed to epoll_ctl(EPOLL_CTL_ADD), fd: %d", transport->recv_fd);
        poller_remove(poller, transport);
        return -1;
    }
    return 0;
}

/* Returns the socket of an event, if it is one of this poller's and has a datagram. */
static aeron_udp_channel_transport_t *readable_transport(
    aeron_udp_transport_poller_t *poller, enum source source, struct epoll_event *event)
{
    for (size_t i = 0; i < poller->transports.length; i++)
    {
        aeron_udp_channel_transport_t *transport = poller->transports.array[i].transport;
        if (event_key(source, transport->recv_fd) != event->data.u64)
        {
            continue;
        }
        /* An absent peer leaves an error pending on a connected socket, which would end every park at once. */
        if (event->events & EPOLLERR)
        {
            getsockopt(transport->recv_fd, SOL_SOCKET, SO_ERROR, &(int){ 0 }, &(socklen_t){ sizeof(int) });
        }
        return event->events & EPOLLIN ? transport : NULL;
    }
    return NULL;
}

static int poller_poll(
    aeron_udp_transport_poller_t *poller,
    struct mmsghdr *messages,
    size_t capacity,
    int64_t *bytes_received,
    aeron_udp_transport_recv_func_t recv_func,
    aeron_udp_channel_transport_recvmmsg_func_t recvmmsg_func,
    void *clientd)
{
    driver_agent_t *agent = seriatim_running_agent;
    enum source source = source_of(agent, poller);
    ready_t *ready = agent->ready;
    int total = 0;
    bool has_unread = NULL != ready && EVENTS_MAX == ready->count;
    if (SOURCE_DATA == source && agent->has_unread)
    {
        agent->has_unread = false;
        total = agent->wrapped_bindings->poller_poll_func(
            poller, messages, capacity, bytes_received, recv_func, recvmmsg_func, clientd);
        has_unread = total > 0;
    }
    for (int i = 0; NULL != ready && total >= 0 && i < ready->count; i++)
    {
        aeron_udp_channel_transport_t *transport = readable_transport(poller, source, &ready->events[i]);
        int count = NULL == transport ? 0 :
            recvmmsg_func(transport, messages, capacity, bytes_received, recv_func, clientd);
        if (count < 0)
        {
            aeron_udp_channel_transport_log_error(transport);
        }
        else if (count > 0)
        {
            /* Aeron's own function passes a timeout of zero, with which the kernel stops after one datagram. */
            has_unread |= count == (int)capacity || !seriatim_udp_offloads_receive(transport);
            total += count;
        }
    }
    if (SOURCE_DATA == source && NULL != ready)
    {
        ready->has_data = false;
    }
    if (SOURCE_DATA == source && has_unread)
    {
        agent->has_unread = true;
    }
    return total;
}

/* Returns -1 and sets `errno` on failure. */
int seriatim_agent_watch_sockets(driver_agent_t *agent)
{
    if ((agent->thread_epoll_fd = epoll_create1(EPOLL_CLOEXEC)) < 0 ||
        (agent->invoker_epoll_fd = epoll_create1(EPOLL_CLOEXEC)) < 0 ||
        (agent->fifo_fd >= 0 && seriatim_epoll_add_wakeup(agent->thread_epoll_fd, agent->fifo_fd) < 0))
    {
        return -1;
    }
    agent->bindings = *agent->wrapped_bindings;
    agent->bindings.poller_add_func = poller_add;
    agent->bindings.poller_remove_func = poller_remove;
    agent->driver->context->udp_channel_transport_bindings = &agent->bindings;
    agent->driver->sender.poller_poll_func = poller_poll;
    agent->driver->receiver.poller_poll_func = poller_poll;
    return 0;
}
