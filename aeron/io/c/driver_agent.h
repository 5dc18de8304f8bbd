/* The state that Seriatim adds to a driver in shared threading mode, and the functions that its parts share. */

#ifndef SERIATIM_DRIVER_AGENT_H
#define SERIATIM_DRIVER_AGENT_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "aeron_driver.h"
#include "../../../native/include/seriatim/aeron.h"

/* As in ../src/sender_parking.rs and ../src/parking.rs. */
#define FIFO_NAME "sender-wakeup"
#define RUNNING 0
#define PARKED INT64_C(0x21207065656c7361) /* "asleep !" */
#define PARKED_ON_FIFO INT64_C(0x216f666966206e6f) /* "on fifo!" */
/* The `reference_id` of the heartbeat counter of a client that wakes its driver. */
#define WAKES_DRIVER PARKED

#define MS_NS INT64_C(1000000)
#define EVENTS_MAX 64

/* The result of one wait. */
typedef struct
{
    struct epoll_event events[EVENTS_MAX];
    int count;
    bool is_woken, has_data, has_control;
}
ready_t;

/* Tracks when some positions last moved. The driver looks at them less often the longer they stand still. */
typedef struct
{
    uint64_t position_sum;
    int64_t moved_ns;
}
backoff_t;

typedef struct driver_agent
{
    /* Constant while the driver runs. */
    void *wrapped;
    aeron_agent_do_work_func_t do_work;
    aeron_agent_on_close_func_t on_close;
    aeron_udp_channel_transport_bindings_t bindings, *wrapped_bindings;
    int64_t *parked, *parked_long; /* the values of the counters that announce a park */
    int fifo_fd, thread_epoll_fd, invoker_epoll_fd;
    struct stat fifo_stat;

    /* Held by the thread that runs duty cycles. Only the driver's own thread ever waits for it. */
    pthread_mutex_t lock;
    aeron_driver_t *driver; /* NULL once it is closed */
    void *client_fifos;
    int64_t woken_responses; /* the tail of the broadcast buffer when conductors were last woken */
    ready_t *ready;
    volatile int64_t *invoker_word; /* the futex word of the thread that has the lock, if that thread is parked */
    int64_t timer_ns, parked_until_ns;
    backoff_t unfinished, limits, traffic;
    int64_t sent_ns;
    int send_streak;
    bool was_woken; /* a client has ended the last park of the driver's thread */

    /* Used only by the driver's thread. */
    ready_t thread_ready;
    bool yields;

    /* Used only by the thread that has set `has_invoker`. */
    uint64_t invoker_id;
    int invoker_fd;

    atomic_bool has_invoker, accepts_invoker;
    /* An invoker was notified of datagrams, instead of the driver's thread, and may not have read them all. */
    atomic_bool has_unread;
    atomic_int references;
    struct driver_agent *next;
}
driver_agent_t;

/* A plan for the driver's next park. */
typedef struct
{
    int64_t until_ns;
    bool yields, accepts_invoker;
}
park_t;

/* The position of a gap, and when it was first and last seen. */
typedef struct
{
    int64_t position, first_ns, last_ns;
}
stuck_position_t;

static inline aeron_counter_value_descriptor_t *counter_value(aeron_driver_conductor_t *conductor, int32_t id)
{
    return (aeron_counter_value_descriptor_t *)conductor->counters_manager.values + id;
}

/* driver_idle.c */
bool seriatim_agent_run(driver_agent_t *agent, ready_t *ready);
void seriatim_agent_wake(driver_agent_t *agent);
void seriatim_agent_release(driver_agent_t *agent);
/* driver_deadlines.c */
park_t seriatim_agent_plan_park(driver_agent_t *agent, int64_t cycle_ns);
void seriatim_agent_coalesce_timers(driver_agent_t *agent, int64_t now_ns);
/* driver_sockets.c */
int seriatim_agent_watch_sockets(driver_agent_t *agent);
int seriatim_epoll_add_wakeup(int epoll_fd, int fd);
void seriatim_epoll_wait(int epoll_fd, int64_t timeout_ns, ready_t *ready);
extern _Thread_local driver_agent_t *seriatim_running_agent;
/* driver_wakeups.c */
int seriatim_agent_duty_cycle(void *agent);
/* driver_invoker.c */
void seriatim_agent_register(driver_agent_t *agent);
void seriatim_agent_unregister(driver_agent_t *agent);
/* name_lookups.c */
bool seriatim_has_default_resolver(const aeron_driver_context_t *context);
/* path_mtu.c */
void seriatim_check_sent_mtu(
    aeron_network_publication_t *publication, stuck_position_t *gap, int64_t position, size_t length);
/* resource_thread.c */
void seriatim_resource_thread_wake(aeron_driver_t *driver);
/* shared_sockets.c */
int seriatim_share_sockets(aeron_driver_context_t *context);

/* True while a retransmission waits for space in its socket (partial_sends.c). */
bool seriatim_is_resend_blocked(const aeron_network_publication_t *publication);
/* udp_offload.c */
bool seriatim_udp_offloads_receive(const aeron_udp_channel_transport_t *transport);

#endif
