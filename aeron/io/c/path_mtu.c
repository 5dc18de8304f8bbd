/* Reports a path that silently drops large datagrams, in the error logs of the drivers at both of its ends.
 *
 * Heartbeats and retransmission requests still pass on such a path, but one gap is never repaired.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "driver_agent.h"
#include "warnings.h"
#include "aeron_publication_image.h"

/* Covers 200 retransmissions, and ends before members and clients replace their streams. */
#define STUCK_NS (2000 * MS_NS)
/* A longer silence, of five heartbeats, means that small datagrams are lost too. */
#define SILENCE_NS_MAX (500 * MS_NS)
/* Every IPv4 path carries a frame of this length. */
#define SMALL_BYTES 512

/* Records that a gap was seen at `position`. Returns true once for each `STUCK_NS` in which it was seen throughout. */
static bool is_stuck(stuck_position_t *gap, int64_t position, int64_t now_ns, int64_t interval_ns_max)
{
    bool is_same = position == gap->position && now_ns - gap->last_ns <= interval_ns_max;
    bool is_due = is_same && now_ns - gap->first_ns >= STUCK_NS;
    *gap = (stuck_position_t){ position, is_same && !is_due ? gap->first_ns : now_ns, now_ns };
    return is_due;
}

static void report(aeron_distinct_error_log_t *log, size_t mtu_bytes, const char *direction, const char *peer)
{
    const char *port = strrchr(peer, ':'); /* left out, or each reconnect would add an entry */
    char text[512];
    snprintf(
        text, sizeof(text),
        MTU_WARNING ": datagrams of up to %zu bytes %s %.*s are lost, while small ones arrive. Restart the media "
        "drivers at both ends with AERON_MTU_LENGTH set to a multiple of 32 that is at least 48 below the path's MTU",
        mtu_bytes, direction, NULL == port ? INT_MAX : (int)(port - peer), peer);
    aeron_distinct_error_log_record(log, EMSGSIZE, text);
}

/* Call for each retransmission. */
void seriatim_check_sent_mtu(
    aeron_network_publication_t *publication, stuck_position_t *gap, int64_t position, size_t length)
{
    aeron_send_channel_endpoint_t *endpoint = publication->endpoint;
    /* A receiver also repeats its request for data that the sender no longer has. */
    bool is_retained = *publication->snd_pos_position.value_addr - position <= publication->term_buffer_length / 2;
    if (MIN(length, publication->mtu_length) > SMALL_BYTES && is_retained &&
        is_stuck(gap, position, aeron_clock_cached_nano_time(publication->cached_clock), SILENCE_NS_MAX))
    {
        const char *peer = endpoint->conductor_fields.udp_channel->uri.params.udp.endpoint;
        report(endpoint->transport.error_log, publication->mtu_length, "to", NULL == peer ? "a receiver" : peer);
    }
}

void seriatim_publication_image_on_time_event(
    aeron_driver_conductor_t *conductor, aeron_publication_image_t *image, int64_t now_ns, int64_t now_ms)
{
    _Static_assert(sizeof(stuck_position_t) <= sizeof(image->padding_before), "the padding must hold the gap");
    int64_t rebuilt = *image->rcv_pos_position.value_addr;
    int64_t interval_ns_max = (int64_t)conductor->context->timer_interval_ns + SILENCE_NS_MAX;
    if (AERON_PUBLICATION_IMAGE_STATE_ACTIVE == image->conductor_fields.state &&
        rebuilt < aeron_counter_get_acquire(image->rcv_hwm_position.value_addr) &&
        MIN(image->loss_length, (size_t)image->mtu_length) > SMALL_BYTES &&
        now_ns - image->time_of_last_packet_ns <= SILENCE_NS_MAX &&
        is_stuck((stuck_position_t *)image->padding_before, rebuilt, now_ns, interval_ns_max))
    {
        report(&conductor->error_log, (size_t)image->mtu_length, "from", image->source_identity);
    }
    aeron_publication_image_on_time_event(conductor, image, now_ns, now_ms);
}
