/* The thread of a shared-mode driver. It parks until a datagram arrives, a client wakes it (../src/sender_parking.rs)
 * or its next deadline (driver_deadlines.c). Meanwhile other threads may run its duty cycles (driver_invoker.c).
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "aeron_alloc.h"
#include "driver_agent.h"

/* The counters that clients look for; see ../src. */
#define PARKED_TYPE_ID 5306
#define PARKED_LONG_TYPE_ID 5307
#define WAKES_CLIENTS_TYPE_ID 5310
#define SHARES_SOCKETS_TYPE_ID 5311
/* Duty cycles between two looks at the sockets. */
#define CYCLES_MAX 4
#define PATH_BYTES (AERON_MAX_PATH + sizeof(FIFO_NAME))

/* Runs duty cycles, the first of which reads the `ready` sockets. Returns true if work remains. Needs the lock. */
bool seriatim_agent_run(driver_agent_t *agent, ready_t *ready)
{
    aeron_driver_context_t *context = agent->driver->context;
    aeron_duty_cycle_tracker_t *trackers[] = {
        context->conductor_duty_cycle_tracker, context->sender_duty_cycle_tracker, context->receiver_duty_cycle_tracker
    };
    int64_t now_ns = aeron_nano_clock();
    for (size_t i = 0; i < sizeof(trackers) / sizeof(*trackers); i++)
    {
        trackers[i]->update(trackers[i]->state, now_ns); /* a park is not a stalled duty cycle */
    }
    if (NULL != ready && ready->has_control)
    {
        agent->driver->sender.control_poll_timeout_ns = 0;
    }
    seriatim_running_agent = agent;
    agent->ready = ready;
    for (int i = 0; i < CYCLES_MAX; i++)
    {
        int work_count = seriatim_agent_duty_cycle(agent);
        agent->ready = NULL;
        if (work_count <= 0)
        {
            return false;
        }
    }
    return true;
}

void seriatim_agent_wake(driver_agent_t *agent)
{
    ssize_t written = write(agent->fifo_fd, "", 1);
    (void)written; /* a full FIFO wakes the driver too */
}

static int thread_do_work(void *state)
{
    driver_agent_t *agent = state;
    pthread_mutex_lock(&agent->lock);
    __atomic_store_n(agent->parked, RUNNING, __ATOMIC_RELAXED);
    int64_t now_ns = aeron_nano_clock();
    agent->was_woken = agent->thread_ready.is_woken;
    seriatim_agent_coalesce_timers(agent, now_ns);
    bool is_busy = seriatim_agent_run(agent, &agent->thread_ready);
    if (!is_busy)
    {
        __atomic_store_n(agent->parked, PARKED, __ATOMIC_RELAXED);
        atomic_thread_fence(memory_order_seq_cst);
        is_busy = seriatim_agent_run(agent, NULL); /* an earlier publisher could not see the announcement */
    }
    park_t park = is_busy ? (park_t){ 0 } : seriatim_agent_plan_park(agent, now_ns);
    agent->parked_until_ns = park.until_ns;
    agent->yields = park.yields;
    agent->accepts_invoker = park.accepts_invoker;
    __atomic_store_n(agent->parked_long, park.until_ns - now_ns > MS_NS ? PARKED : RUNNING, __ATOMIC_RELAXED);
    pthread_mutex_unlock(&agent->lock);
    return is_busy;
}

static void thread_idle(void *state, int work_count)
{
    driver_agent_t *agent = state;
    if (agent->yields)
    {
        sched_yield();
    }
    seriatim_epoll_wait(agent->thread_epoll_fd, agent->parked_until_ns - aeron_nano_clock(), &agent->thread_ready);
    if (agent->thread_ready.is_woken)
    {
        char bytes[4096];
        ssize_t count = read(agent->fifo_fd, bytes, sizeof(bytes));
        (void)count; /* any bytes that remain end the next park */
    }
}

void seriatim_agent_release(driver_agent_t *agent)
{
    if (0 != --agent->references)
    {
        return;
    }
    int fds[] = { agent->fifo_fd, agent->thread_epoll_fd, agent->invoker_epoll_fd, agent->invoker_fd };
    for (size_t i = 0; i < sizeof(fds) / sizeof(*fds); i++)
    {
        if (fds[i] >= 0)
        {
            close(fds[i]);
        }
    }
    aeron_free(agent);
}

static void agent_on_close(void *state)
{
    driver_agent_t *agent = state;
    seriatim_agent_unregister(agent);
    pthread_mutex_lock(&agent->lock);
    seriatim_running_agent = agent;
    agent->on_close(agent->wrapped);
    agent->driver->context->udp_channel_transport_bindings = agent->wrapped_bindings;
    agent->driver = NULL;
    agent->accepts_invoker = false;
    seriatim_client_fifos_free(agent->client_fifos);
    pthread_mutex_unlock(&agent->lock);
    seriatim_agent_release(agent);
}

int seriatim_driver_close(aeron_driver_t *driver)
{
    aeron_agent_runner_t *runner = &driver->runners[AERON_AGENT_RUNNER_SHARED];
    if (thread_do_work == runner->do_work)
    {
        AERON_SET_RELEASE(runner->running, false);
        seriatim_agent_wake(runner->agent_state);
    }
    if (AERON_THREADING_MODE_SHARED == driver->context->threading_mode)
    {
        AERON_SET_RELEASE(driver->runners[AERON_AGENT_RUNNER_NATIVE_RESOURCE_AGENT].running, false);
        seriatim_resource_thread_wake(driver);
    }
    return aeron_driver_close(driver);
}

static char *path_in(char *path, aeron_driver_context_t *context, const char *name)
{
    snprintf(path, PATH_BYTES, "%s/%s", context->aeron_dir, name);
    return path;
}

/* Creates the FIFO, if the file system can. Whoever may only read Aeron's files must not consume wake-ups. */
static void create_fifo(aeron_driver_context_t *context)
{
    char path[PATH_BYTES];
    struct stat cnc;
    if (0 == stat(path_in(path, context, AERON_CNC_FILE), &cnc))
    {
        mode_t writers = cnc.st_mode & 0222;
        mkfifo(path_in(path, context, FIFO_NAME), writers | writers << 1);
    }
}

static bool add_counter(aeron_driver_conductor_t *conductor, int32_t type_id, const char *label)
{
    return aeron_counters_manager_allocate(&conductor->counters_manager, type_id, NULL, 0, label, strlen(label)) >= 0;
}

/* The counter must exist. */
static int64_t *find_counter(aeron_counters_manager_t *counters, int32_t type_id)
{
    int32_t id = 0;
    while (type_id != ((aeron_counter_metadata_descriptor_t *)counters->metadata)[id].type_id)
    {
        id++;
    }
    return aeron_counters_manager_addr(counters, id);
}

/* `aeron_driver_init` calls this before it admits clients, which look for the FIFO and the counters only once. */
int seriatim_driver_conductor_init(aeron_driver_conductor_t *conductor, aeron_driver_context_t *context)
{
    int result = aeron_driver_conductor_init(conductor, context);
    if (result < 0 || AERON_THREADING_MODE_SHARED != context->threading_mode)
    {
        return result;
    }
    create_fifo(context);
    bool is_added = add_counter(conductor, PARKED_TYPE_ID, "sender parked") &&
        add_counter(conductor, PARKED_LONG_TYPE_ID, "conductor parked") &&
        add_counter(conductor, WAKES_CLIENTS_TYPE_ID, "wakes clients") &&
        add_counter(conductor, SHARES_SOCKETS_TYPE_ID, "shares sockets");
    return is_added ? seriatim_share_sockets(context) : -1;
}

int seriatim_driver_install_parking(aeron_driver_t *driver, bool parks)
{
    char path[PATH_BYTES];
    driver_agent_t *agent;
    if (aeron_alloc((void **)&agent, sizeof(*agent)) < 0)
    {
        return SERIATIM_AERON;
    }
    aeron_agent_runner_t *runner = &driver->runners[AERON_AGENT_RUNNER_SHARED];
    *agent = (driver_agent_t){
        .wrapped = runner->agent_state,
        .do_work = runner->do_work,
        .on_close = runner->on_close,
        .wrapped_bindings = driver->context->udp_channel_transport_bindings,
        .parked = find_counter(&driver->conductor.counters_manager, PARKED_TYPE_ID),
        .parked_long = find_counter(&driver->conductor.counters_manager, PARKED_LONG_TYPE_ID),
        .fifo_fd = open(path_in(path, driver->context, FIFO_NAME), O_RDWR | O_NONBLOCK | O_CLOEXEC),
        .thread_epoll_fd = -1,
        .invoker_epoll_fd = -1,
        .driver = driver,
        .client_fifos = seriatim_client_fifos_new(driver->context->aeron_dir),
        .invoker_fd = -1,
        .references = 1,
    };
    pthread_mutex_init(&agent->lock, NULL);
    runner->agent_state = agent;
    runner->do_work = seriatim_agent_duty_cycle;
    runner->on_close = agent_on_close;
    if (!parks)
    {
        return 0;
    }
    if (seriatim_agent_watch_sockets(agent) < 0)
    {
        AERON_SET_ERR(errno, "%s", "cannot create the driver's epoll descriptors");
        return SERIATIM_AERON;
    }
    runner->do_work = thread_do_work;
    runner->idle_strategy = thread_idle;
    runner->idle_strategy_state = agent;
    seriatim_agent_register(agent);
    return 0;
}
