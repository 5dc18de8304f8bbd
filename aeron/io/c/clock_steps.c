/* Lets drivers and clients survive a step of the wall clock, and a paused machine.
 *
 * Aeron judges liveness by the wall clock: a client checks the driver's heartbeat in the CnC file, and the driver
 * checks each client's heartbeat timestamp. After a clock step or a suspend, each looks dead until its next heartbeat.
 * The same happens after a virtual machine or container was paused: the first process to run finds all others silent.
 * So both conductors check the clock before each duty cycle, and do not count time in which they were not running
 * themselves. Timestamps remain wall-clock times, because unpatched drivers, clients and tools compare them with the
 * wall clock.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <stdlib.h>
#include <time.h>

#include "aeron_alloc.h"
#include "aeron_client.h"
#include "aeron_driver.h"
#include "../../../native/include/seriatim/aeron.h"

/* Far more than clock slewing moves in one duty cycle, and far less than a liveness timeout. */
#define STEP_MS_MIN 1000
/* No conductor idles this long between duty cycles: it was paused, and its peers may have been too. */
#define PAUSE_MS_MIN 1000

/* Wrappers around a driver's agent and a client's agent, installed by `seriatim_*_survive_clock_steps`. */
typedef struct
{
    aeron_driver_t *driver;
    void *agent; /* the driver, or its conductor where that has a thread of its own */
    aeron_agent_do_work_func_t do_work;
    aeron_agent_on_close_func_t on_close;
    int64_t wall_ms, steady_ms; /* at the last duty cycle */
}
steady_driver_t;

typedef struct
{
    aeron_t *client;
    aeron_agent_do_work_func_t do_work;
    aeron_agent_on_close_func_t on_close;
    int64_t heartbeat_ms; /* the driver's latest heartbeat */
    int64_t seen_ms;     /* when it was first seen, by the steady clock */
    int64_t steady_ms;    /* at the last duty cycle */
}
steady_client_t;

/* Monotonic time, which stops while the machine is suspended. Like Aeron's epoch clock it is the coarse variant, which
 * costs a spinning driver almost nothing. */
static int64_t steady_clock_ms(void)
{
    struct timespec now = { 0 };
    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

typedef struct
{
    int64_t wall_ms, steady_ns;
}
cycle_time_t;

/* The clocks as checked before this thread's running duty cycle. Each is 0 while it runs freely. */
static _Thread_local cycle_time_t cycle;

/* Aeron's clock. It stands still during a duty cycle, because a step or a suspend may also come after the check. */
static int64_t cycle_clock_ms(void)
{
    return 0 != cycle.wall_ms ? cycle.wall_ms : aeron_epoch_clock();
}

/* A client's monotonic clock. It stands still too: Aeron ends a client that sees too long a time between two cycles. */
static int64_t cycle_clock_ns(void)
{
    return 0 != cycle.steady_ns ? cycle.steady_ns : aeron_nano_clock();
}

static int work_at(cycle_time_t now, aeron_agent_do_work_func_t do_work, void *agent)
{
    cycle_time_t outer = cycle;
    cycle = now;
    int work = do_work(agent);
    cycle = outer;
    return work;
}

/* Shifts a client's timestamp by the step, unless it is closer to the new time: then the client has updated it. */
static void shift_timestamp(volatile int64_t *timestamp, int64_t wall_ms, int64_t step_ms)
{
    int64_t old_ms = aeron_counter_get_acquire(timestamp);
    if (llabs(old_ms - (wall_ms - step_ms)) < llabs(old_ms - wall_ms))
    {
        __atomic_compare_exchange_n(timestamp, &old_ms, old_ms + step_ms, false, __ATOMIC_RELEASE, __ATOMIC_RELAXED);
    }
}

static void apply_step(aeron_driver_conductor_t *conductor, int64_t wall_ms, int64_t step_ms)
{
    for (size_t i = 0; i < conductor->clients.length; i++)
    {
        shift_timestamp(conductor->clients.array[i].heartbeat_timestamp.value_addr, wall_ms, step_ms);
    }
    /* Make the conductor read the clock and publish a heartbeat in this duty cycle, instead of on its timer. */
    conductor->clock_update_deadline_ns = 0;
    conductor->timeout_check_deadline_ns = 0;
}

static int driver_do_work(void *state)
{
    steady_driver_t *steady = state;
    int64_t wall_ms = aeron_epoch_clock(), steady_ms = steady_clock_ms(), ran_ms = steady_ms - steady->steady_ms;
    int64_t step_ms = wall_ms - steady->wall_ms - (ran_ms < PAUSE_MS_MIN ? ran_ms : 0);
    if (llabs(step_ms) >= STEP_MS_MIN)
    {
        apply_step(&steady->driver->conductor, wall_ms, step_ms);
    }
    steady->wall_ms = wall_ms;
    steady->steady_ms = steady_ms;
    return work_at((cycle_time_t){ .wall_ms = wall_ms }, steady->do_work, steady->agent);
}

static void driver_on_close(void *state)
{
    steady_driver_t *steady = state;
    steady->on_close(steady->agent);
    aeron_free(steady);
}

int seriatim_driver_survive_clock_steps(aeron_driver_t *driver)
{
    steady_driver_t *steady;
    if (aeron_alloc((void **)&steady, sizeof(*steady)) < 0)
    {
        return SERIATIM_AERON;
    }
    aeron_agent_runner_t *runner = &driver->runners[AERON_AGENT_RUNNER_CONDUCTOR]; /* same index as the shared runner */
    steady->driver = driver;
    steady->agent = runner->agent_state;
    steady->do_work = runner->do_work;
    steady->on_close = runner->on_close;
    steady->wall_ms = aeron_epoch_clock();
    steady->steady_ms = steady_clock_ms();
    driver->context->epoch_clock = cycle_clock_ms;
    runner->agent_state = steady;
    runner->do_work = driver_do_work;
    runner->on_close = driver_on_close;
    return 0;
}

/* Skips the duty cycle while the driver looks dead by the wall clock only: the driver will apply the step shortly.
 * Unlike in stock Aeron, a paused client does not terminate itself. If the driver ran meanwhile and timed the
 * client out, the driver reports that. */
static int client_do_work(void *state)
{
    steady_client_t *steady = state;
    aeron_client_conductor_t *conductor = &steady->client->conductor;
    int64_t heartbeat_ms = aeron_mpsc_rb_consumer_heartbeat_time_value(&conductor->to_driver_buffer);
    int64_t steady_ns = aeron_nano_clock(), steady_ms = steady_ns / 1000000;
    int64_t timeout_ms = (int64_t)conductor->driver_timeout_ms;
    bool was_paused = steady_ms - steady->steady_ms >= PAUSE_MS_MIN;
    steady->steady_ms = steady_ms;
    if (was_paused)
    {
        conductor->time_of_last_service_ns = steady_ns;
    }
    if (heartbeat_ms != steady->heartbeat_ms || was_paused)
    {
        steady->heartbeat_ms = heartbeat_ms;
        steady->seen_ms = steady_ms;
    }
    int64_t wall_ms = aeron_epoch_clock();
    bool looks_dead = AERON_NULL_VALUE != heartbeat_ms && wall_ms - heartbeat_ms > timeout_ms;
    if (looks_dead && steady_ms - steady->seen_ms <= timeout_ms)
    {
        return 0;
    }
    return work_at((cycle_time_t){ .wall_ms = wall_ms, .steady_ns = steady_ns }, steady->do_work, steady->client);
}

static void client_on_close(void *state)
{
    steady_client_t *steady = state;
    steady->on_close(steady->client);
    aeron_free(steady);
}

int seriatim_client_survive_clock_steps(aeron_t *client)
{
    steady_client_t *steady;
    if (aeron_alloc((void **)&steady, sizeof(*steady)) < 0)
    {
        return SERIATIM_AERON;
    }
    steady->client = client;
    steady->steady_ms = aeron_nano_clock() / 1000000;
    steady->do_work = client->runner.do_work;
    steady->on_close = client->runner.on_close;
    client->conductor.epoch_clock = cycle_clock_ms;
    client->conductor.nano_clock = cycle_clock_ns;
    client->runner.agent_state = steady;
    client->runner.do_work = client_do_work;
    client->runner.on_close = client_on_close;
    return 0;
}
