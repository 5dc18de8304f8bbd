/* Idle strategy for a driver without sockets.
 *
 * Aeron's idle strategies park briefly, because a packet may arrive meanwhile. Over shared memory no message passes
 * through the driver: it only creates streams and advances publication limits. So a driver without sockets neither
 * spins nor yields, which would take the core from the publishers, and it parks for longer once it has been idle for a
 * while.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include "aeron_alloc.h"
#include "aeron_driver.h"
#include "../../../native/include/seriatim/aeron.h"

/* The first park after work: a node at full speed fills a stream's window of half a MiB in about 500 us. Each further
 * park is twice as long, up to three doublings. */
#define PARK_NS_MIN 100000
#define DOUBLINGS_MAX 3
/* Idle duty cycles before the long parks begin: a fifth of a second, longer than any gap in active traffic. */
#define IDLE_CYCLES_MIN 250

typedef struct
{
    aeron_driver_conductor_t *conductor;
    aeron_idle_strategy_func_t idle;
    void *idle_state;
    int idle_cycles;
    seriatim_driver_nap_func_t park; /* the long park */
    void *agent;
    aeron_agent_do_work_func_t do_work;
    aeron_agent_on_close_func_t on_close;
}
parking_driver_t;

static bool has_sockets(aeron_driver_conductor_t *conductor)
{
    return aeron_driver_conductor_num_send_channel_endpoints(conductor) > 0 ||
        aeron_driver_conductor_num_receive_channel_endpoints(conductor) > 0;
}

static void driver_idle(void *state, int work_count)
{
    parking_driver_t *parking = state;
    if (work_count > 0 || has_sockets(parking->conductor))
    {
        parking->idle_cycles = 0;
        parking->idle(parking->idle_state, work_count);
    }
    else if (++parking->idle_cycles > IDLE_CYCLES_MIN)
    {
        parking->idle_cycles = parking->park() ? 0 : IDLE_CYCLES_MIN;
    }
    else
    {
        int parks = parking->idle_cycles - 1;
        aeron_nano_sleep(PARK_NS_MIN << (parks < DOUBLINGS_MAX ? parks : DOUBLINGS_MAX));
    }
}

static int driver_do_work(void *state)
{
    parking_driver_t *parking = state;
    return parking->do_work(parking->agent);
}

static void driver_on_close(void *state)
{
    parking_driver_t *parking = state;
    parking->on_close(parking->agent);
    aeron_free(parking);
}

int seriatim_driver_nap_without_sockets(aeron_driver_t *driver, seriatim_driver_nap_func_t park)
{
    parking_driver_t *parking;
    if (aeron_alloc((void **)&parking, sizeof(*parking)) < 0)
    {
        return SERIATIM_AERON;
    }
    aeron_agent_runner_t *runner = &driver->runners[AERON_AGENT_RUNNER_SHARED];
    parking->conductor = &driver->conductor;
    parking->park = park;
    parking->idle = runner->idle_strategy;
    parking->idle_state = runner->idle_strategy_state;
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
