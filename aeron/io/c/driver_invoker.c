/* Lets the threads of a driver's own process run its duty cycles, as in Aeron's invoker mode (../src/invoker.rs).
 *
 * Unlike there, the driver keeps its thread, which runs the timers and takes over whatever an invoker leaves. An
 * invoker never waits for that thread.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <fcntl.h>
#include <unistd.h>

#include "driver_agent.h"

/* Sends in a row that each take longer than the pause before them. After that many, the driver's thread is woken: it
 * serves all streams in one duty cycle, and on another core. */
#define SEND_STREAK_MAX 4

/* The parking drivers of this process. */
static driver_agent_t *agents;
static pthread_mutex_t agents_lock = PTHREAD_MUTEX_INITIALIZER;

/* To a forked child, its parent's drivers are external. */
static void forget_agents(void)
{
    agents = NULL;
    pthread_mutex_init(&agents_lock, NULL);
}

__attribute__((constructor)) static void add_fork_handler(void)
{
    pthread_atfork(NULL, NULL, forget_agents);
}

void seriatim_agent_register(driver_agent_t *agent)
{
    if (0 == fstat(agent->fifo_fd, &agent->fifo_stat))
    {
        pthread_mutex_lock(&agents_lock);
        agent->next = agents;
        agents = agent;
        pthread_mutex_unlock(&agents_lock);
    }
}

void seriatim_agent_unregister(driver_agent_t *agent)
{
    pthread_mutex_lock(&agents_lock);
    for (driver_agent_t **link = &agents; NULL != *link; link = &(*link)->next)
    {
        if (*link == agent)
        {
            *link = agent->next;
            break;
        }
    }
    pthread_mutex_unlock(&agents_lock);
}

static bool try_lock(driver_agent_t *agent)
{
    if (0 != pthread_mutex_trylock(&agent->lock))
    {
        return false;
    }
    if (NULL == agent->driver)
    {
        pthread_mutex_unlock(&agent->lock);
        return false;
    }
    return true;
}

/* Runs duty cycles. Returns true if the driver's thread must end its park early. */
static bool invoke(driver_agent_t *agent, ready_t *ready, int64_t now_ns)
{
    bool is_busy = seriatim_agent_run(agent, ready);
    if (NULL != ready && ready->has_data)
    {
        agent->has_unread = true; /* the receiver is paused; see resource_thread.c */
    }
    if (is_busy)
    {
        return true;
    }
    park_t park = seriatim_agent_plan_park(agent, now_ns);
    agent->accepts_invoker = park.accepts_invoker;
    return park.until_ns < agent->parked_until_ns;
}

static bool invoker_send(driver_agent_t *agent)
{
    if (!try_lock(agent))
    {
        return false;
    }
    int64_t start_ns = aeron_nano_clock(), pause_ns = start_ns - agent->sent_ns;
    bool needs_thread = invoke(agent, NULL, start_ns);
    agent->sent_ns = aeron_nano_clock();
    agent->send_streak = pause_ns < agent->sent_ns - start_ns ? MIN(agent->send_streak + 1, SEND_STREAK_MAX) : 0;
    needs_thread |= SEND_STREAK_MAX == agent->send_streak;
    pthread_mutex_unlock(&agent->lock);
    return !needs_thread;
}

static bool invoker_is_accepted(driver_agent_t *agent)
{
    return agent->accepts_invoker && !agent->has_invoker;
}

/* Adds an invoker's descriptor in place of the previous invoker's. The set holds a duplicate, because the number of a
 * closed descriptor could be reused. */
static bool watch_invoker(driver_agent_t *agent, uint64_t id, int fd)
{
    if (agent->invoker_fd >= 0)
    {
        epoll_ctl(agent->invoker_epoll_fd, EPOLL_CTL_DEL, agent->invoker_fd, NULL);
        close(agent->invoker_fd);
    }
    agent->invoker_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    agent->invoker_id = 0 == seriatim_epoll_add_wakeup(agent->invoker_epoll_fd, agent->invoker_fd) ? id : 0;
    return agent->invoker_id == id;
}

/* Returns true if the park continues, because the datagrams were heartbeats or for other clients. */
static bool receive(driver_agent_t *agent, ready_t *ready, int32_t counter_id)
{
    bool needs_thread = true, is_parked = false;
    if (try_lock(agent))
    {
        agent->invoker_word = &counter_value(&agent->driver->conductor, counter_id)->counter_value;
        needs_thread = invoke(agent, ready, aeron_nano_clock());
        is_parked = PARKED_ON_FIFO == *agent->invoker_word;
        agent->invoker_word = NULL;
        pthread_mutex_unlock(&agent->lock);
    }
    else
    {
        agent->has_unread = true;
        agent->accepts_invoker = false; /* the unread datagrams would end each wait at once */
    }
    if (needs_thread)
    {
        seriatim_agent_wake(agent);
    }
    return is_parked && !ready->is_woken && agent->accepts_invoker;
}

static bool invoker_wait(driver_agent_t *agent, uint64_t id, int fd, int32_t counter_id, int64_t timeout_ns)
{
    ready_t ready = { 0 };
    if (atomic_exchange(&agent->has_invoker, true))
    {
        return false;
    }
    if (agent->invoker_id == id || watch_invoker(agent, id, fd))
    {
        int64_t start_ns = aeron_nano_clock(), left_ns = timeout_ns;
        while (left_ns > 0)
        {
            seriatim_epoll_wait(agent->invoker_epoll_fd, left_ns, &ready);
            bool is_parked = ready.has_data && receive(agent, &ready, counter_id);
            left_ns = is_parked ? timeout_ns - (aeron_nano_clock() - start_ns) : 0;
        }
    }
    else
    {
        agent->accepts_invoker = false;
    }
    agent->has_invoker = false;
    return ready.is_woken;
}

/* `Invoker` in ../src/invoker.rs, which documents the functions. */
typedef struct
{
    driver_agent_t *agent;
    bool (*send)(driver_agent_t *);
    bool (*is_accepted)(driver_agent_t *);
    bool (*wait)(driver_agent_t *, uint64_t, int, int32_t, int64_t);
    void (*release)(driver_agent_t *);
}
invoker_t;

bool seriatim_invoker_open(uint64_t fifo_device, uint64_t fifo_inode, void *invoker)
{
    pthread_mutex_lock(&agents_lock);
    driver_agent_t *agent = agents;
    while (NULL != agent && (agent->fifo_stat.st_dev != fifo_device || agent->fifo_stat.st_ino != fifo_inode))
    {
        agent = agent->next;
    }
    if (NULL != agent)
    {
        agent->references++;
        *(invoker_t *)invoker =
            (invoker_t){ agent, invoker_send, invoker_is_accepted, invoker_wait, seriatim_agent_release };
    }
    pthread_mutex_unlock(&agents_lock);
    return NULL != agent;
}
