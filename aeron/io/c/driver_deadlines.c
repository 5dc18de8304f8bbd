/* Decides how long an idle driver may park: until its next timer, unless it awaits something that wakes nobody. */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include "driver_agent.h"
#include "aeron_publication_image.h"

/* The longest park. The first command of a client that does not wake its driver waits this long. */
#define PARK_NS_MAX (100 * MS_NS)
/* The first park after a publication limit has moved: a node at full speed fills a stream's window in 500 µs. */
#define LIMIT_PARK_NS_MIN (MS_NS / 10)
/* The range of parks while the driver polls. The kernel adds its timer slack of 50 µs. */
#define POLL_NS_MIN 8000
#define POLL_NS_MAX MS_NS
/* A lasting stall, such as that of a stopped subscriber, is polled this many times within its duration. */
#define POLLS_PER_STALL 64
/* Without sockets no message passes through the driver, so clients that do not wake it need fewer polls. */
#define IPC_POLL_NS_MAX (2 * MS_NS)
/* Time for which the driver yields after traffic if some publishers do not wake it. They often respond at once. */
#define YIELD_NS 40000

typedef struct
{
    int64_t now_ns, next_ns;
    bool coalesces;
}
timers_t;

/* Sums of the positions of all streams. */
typedef struct
{
    uint64_t traffic, limits;
    uint64_t unfinished; /* zero unless something must be polled */
}
positions_t;

/* Visits a timer that Aeron fires after `*time_ns + delay_ns`. One that is overdue after a duty cycle is inactive. */
static void visit_timer(timers_t *timers, int64_t *time_ns, int64_t delay_ns, int64_t period_ns)
{
    int64_t left_ns = *time_ns + delay_ns + 1 - timers->now_ns;
    if (left_ns > 0 && timers->coalesces && left_ns < MIN(period_ns / 2, PARK_NS_MAX) * 9 / 10)
    {
        *time_ns -= left_ns;
    }
    else if (left_ns > 0)
    {
        timers->next_ns = MIN(timers->next_ns, timers->now_ns + left_ns);
    }
}

/* Returns the time of the next timer. Aeron's remaining timers take a second, and fire after any park. */
static int64_t visit_timers(aeron_driver_t *driver, int64_t now_ns, bool coalesces)
{
    const int64_t heartbeat_ns = AERON_NETWORK_PUBLICATION_HEARTBEAT_TIMEOUT_NS;
    const int64_t setup_ns = AERON_NETWORK_PUBLICATION_SETUP_TIMEOUT_NS;
    /* The margin keeps this limit after the timers of the same period that the duty cycle has just set. */
    timers_t timers = { now_ns, now_ns + PARK_NS_MAX + MS_NS, coalesces };
    visit_timer(&timers, &driver->conductor.timeout_check_deadline_ns, 0, (int64_t)driver->context->timer_interval_ns);
    for (size_t i = 0; i < driver->sender.network_publications.length; i++)
    {
        aeron_network_publication_t *publication = driver->sender.network_publications.array[i].publication;
        visit_timer(&timers, &publication->time_of_last_data_or_heartbeat_ns, heartbeat_ns, heartbeat_ns);
        visit_timer(&timers, &publication->time_of_last_setup_ns, setup_ns, setup_ns);
    }
    for (size_t i = 0; i < driver->receiver.images.length; i++)
    {
        aeron_publication_image_t *image = driver->receiver.images.array[i].image;
        visit_timer(&timers, &image->next_sm_deadline_ns, 0, image->sm_timeout_ns);
    }
    return timers.next_ns;
}

/* When one timer is due, makes those due that are well into their period, so that they share wake-ups from then on. */
void seriatim_agent_coalesce_timers(driver_agent_t *agent, int64_t now_ns)
{
    if (now_ns >= agent->timer_ns)
    {
        agent->timer_ns = INT64_MAX;
        visit_timers(agent->driver, now_ns, true);
    }
}

static void add_unfinished(positions_t *positions, bool is_unfinished, int64_t position)
{
    positions->unfinished += is_unfinished ? (uint64_t)position + 1 : 0;
}

static void add_ipc_publication(positions_t *positions, aeron_ipc_publication_t *publication)
{
    int64_t limit = *publication->pub_lmt_position.value_addr;
    bool is_back_pressured = AERON_IPC_PUBLICATION_STATE_ACTIVE == publication->conductor_fields.state &&
        publication->log_meta_data->is_connected && *publication->pub_pos_position.value_addr >= limit;
    positions->limits += (uint64_t)limit;
    add_unfinished(positions, is_back_pressured, limit);
}

static void add_network_publication(positions_t *positions, aeron_network_publication_t *publication)
{
    int64_t produced = aeron_network_publication_producer_position(publication);
    int64_t sent = *publication->snd_pos_position.value_addr, limit = *publication->pub_lmt_position.value_addr;
    /* A socket was full, or a claim is open. If the window is closed instead, a status message ends the park. */
    bool has_unsent =
        produced > sent && *publication->snd_lmt_position.value_addr - sent >= (int64_t)publication->mtu_length;
    positions->traffic += (uint64_t)sent;
    add_unfinished(positions, publication->log_meta_data->is_connected && (has_unsent || produced >= limit), limit);
    add_unfinished(positions, publication->retransmit_handler.active_retransmit_count > 0, 0);
    add_unfinished(positions, publication->log_meta_data->is_connected && seriatim_is_resend_blocked(publication), 0);
}

static void add_image(positions_t *positions, aeron_publication_image_t *image)
{
    int64_t received = *image->rcv_hwm_position.value_addr, rebuilt = *image->rcv_pos_position.value_addr;
    int64_t window = image->next_sm_receiver_window_length, used = received - image->next_sm_position;
    bool is_read = NULL != image->endpoint && NULL == image->invalidation_reason &&
        aeron_driver_subscribable_has_working_positions(&image->conductor_fields.subscribable);
    /* Aeron sends a status message once subscribers have read a quarter of the window. While the sender has plenty of
     * the window left, that can wait for its next datagram. */
    bool awaits_subscribers = used > window / 4 && used + image->mtu_length > window / 2;
    bool has_status_message = image->end_sm_change != image->last_sm_change_number;
    positions->traffic += (uint64_t)received;
    add_unfinished(positions, is_read && (rebuilt < received || awaits_subscribers || has_status_message), rebuilt);
}

static positions_t sum_positions(aeron_driver_t *driver)
{
    aeron_driver_conductor_t *conductor = &driver->conductor;
    int64_t responses = conductor->to_clients.descriptor->tail_counter;
    positions_t positions = { .traffic = (uint64_t)responses };
    bool has_command = NULL != conductor->client_command || NULL != conductor->driver_command ||
        aeron_mpsc_rb_size(&conductor->to_driver_commands) > 0 ||
        aeron_mpsc_rb_size(conductor->conductor_proxy.command_queue) > 0 ||
        aeron_spsc_rb_size(driver->sender.sender_proxy.command_queue) > 0 ||
        aeron_spsc_rb_size(driver->receiver.receiver_proxy.command_queue) > 0;
    add_unfinished(&positions, has_command, responses);
    for (size_t i = 0; i < conductor->ipc_publications.length; i++)
    {
        add_ipc_publication(&positions, conductor->ipc_publications.array[i].publication);
    }
    for (size_t i = 0; i < driver->sender.network_publications.length; i++)
    {
        add_network_publication(&positions, driver->sender.network_publications.array[i].publication);
    }
    for (size_t i = 0; i < driver->receiver.images.length; i++)
    {
        add_image(&positions, driver->receiver.images.array[i].image);
    }
    return positions;
}

static bool all_clients_wake(aeron_driver_conductor_t *conductor)
{
    for (size_t i = 0; i < conductor->clients.length; i++)
    {
        aeron_client_t *client = &conductor->clients.array[i];
        int64_t *mark = &counter_value(conductor, client->heartbeat_timestamp.counter_id)->reference_id;
        if (!client->closed_by_command && WAKES_DRIVER != __atomic_load_n(mark, __ATOMIC_RELAXED))
        {
            return false;
        }
    }
    return true;
}

/* Returns the time since the positions last moved. Parking for that long doubles each park. */
static int64_t still_ns(backoff_t *backoff, uint64_t position_sum, int64_t now_ns)
{
    if (position_sum != backoff->position_sum)
    {
        *backoff = (backoff_t){ position_sum, now_ns };
    }
    return now_ns - backoff->moved_ns;
}

static void shorten(park_t *park, int64_t now_ns, int64_t park_ns, int64_t min_ns, int64_t max_ns)
{
    park->until_ns = MIN(park->until_ns, now_ns + MIN(MAX(park_ns, min_ns), max_ns));
}

/* Plans the park after an idle duty cycle that began at or after `cycle_ns`. */
park_t seriatim_agent_plan_park(driver_agent_t *agent, int64_t cycle_ns)
{
    aeron_driver_t *driver = agent->driver;
    positions_t positions = sum_positions(driver);
    int64_t unfinished_ns = still_ns(&agent->unfinished, positions.unfinished, cycle_ns);
    int64_t traffic_ns = still_ns(&agent->traffic, positions.traffic, cycle_ns);
    agent->timer_ns = visit_timers(driver, cycle_ns, false);
    park_t park = { .until_ns = agent->timer_ns };
    shorten(&park, cycle_ns, still_ns(&agent->limits, positions.limits, cycle_ns), LIMIT_PARK_NS_MIN, 2 * PARK_NS_MAX);
    if (0 != positions.unfinished || agent->has_unread)
    {
        /* Each back-pressured offer ends a long park, so a short one follows. */
        int64_t stall_ns = agent->has_unread || agent->was_woken ? 0 : unfinished_ns;
        shorten(&park, cycle_ns, unfinished_ns, LIMIT_PARK_NS_MIN / 2, MAX(POLL_NS_MAX, stall_ns / POLLS_PER_STALL));
    }
    if (all_clients_wake(&driver->conductor))
    {
        park.accepts_invoker = driver->receiver.images.length > 0;
    }
    else if (driver->sender.network_publications.length > 0)
    {
        park.yields = traffic_ns < YIELD_NS;
        shorten(&park, cycle_ns, traffic_ns - YIELD_NS, POLL_NS_MIN, park.yields ? 0 : POLL_NS_MAX);
    }
    else
    {
        shorten(&park, cycle_ns, traffic_ns, LIMIT_PARK_NS_MIN, IPC_POLL_NS_MAX);
    }
    return park;
}
