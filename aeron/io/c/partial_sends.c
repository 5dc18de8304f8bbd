/* Resumes a send after the datagrams that a full socket has taken.
 *
 * Aeron repeats a partly sent batch or retransmission from its start, and the duplicates keep the socket full. On a
 * multi-destination channel it drops the rest instead, which each receiver must then request. Response channels,
 * which Seriatim does not use, keep Aeron's behaviour.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include "driver_agent.h"

/* Time for which a datagram may wait in a full socket: the default buffer drains in this time at 5 Mbit/s. */
#define QUEUED_NS_MAX (200 * MS_NS)

/* A range of a term buffer on its way to all destinations. */
typedef struct
{
    char *begin, *end; /* `begin` is NULL between two ranges */
    char *next;        /* the first byte that the current destination lacks */
    uint32_t first_destination, destinations_done;
}
fan_out_t;

typedef struct
{
    aeron_network_publication_t aeron;
    fan_out_t batch, resent_datagram;
    /* Positions in the latest retransmission. */
    int64_t resend_begin, resend_next, resend_end;
    int64_t resent_ns, full_ns;
    bool is_resend_blocked; /* the socket has refused the datagram at `resend_next` */
    bool is_resend_turn;    /* new data and an unfinished retransmission take turns at a full socket */
    stuck_position_t requested;
}
publication_t;

/* Makes each allocation of aeron_network_publication.c large enough for our fields. */
int seriatim_alloc(void **publication, size_t bytes)
{
    return aeron_alloc(publication, MAX(bytes, sizeof(publication_t)));
}

bool seriatim_is_resend_blocked(const aeron_network_publication_t *publication)
{
    return ((const publication_t *)publication)->is_resend_blocked;
}

static int64_t position_at(const aeron_network_publication_t *publication, int32_t term_id, int32_t term_offset)
{
    return aeron_logbuffer_compute_position(
        term_id, term_offset, publication->position_bits_to_shift, publication->initial_term_id);
}

static int64_t position_of(const publication_t *publication, const aeron_data_header_t *frame)
{
    return position_at(&publication->aeron, frame->term_id, frame->term_offset);
}

static char *end_of(const struct iovec *datagram)
{
    return (char *)datagram->iov_base + datagram->iov_len;
}

/* Stores the parts of datagrams between two frame boundaries, and returns their number. */
static int clip(const struct iovec *iov, size_t count, char *begin, char *end, struct iovec *parts)
{
    int length = 0;
    for (size_t i = 0; i < count; i++)
    {
        char *from = MAX(begin, (char *)iov[i].iov_base), *to = MIN(end, end_of(&iov[i]));
        if (from < to)
        {
            parts[length++] = (struct iovec){ from, (size_t)(to - from) };
        }
    }
    return length;
}

/* Returns the first frame that some destination lacks, or NULL. A batch may have grown since the last attempt. */
static void *send_to_all(
    aeron_send_channel_endpoint_t *endpoint, fan_out_t *range, struct iovec *iov, size_t count, int64_t *bytes_sent)
{
    aeron_udp_destination_tracker_t *tracker = endpoint->destination_tracker;
    struct iovec parts[AERON_NETWORK_PUBLICATION_MAX_MESSAGES_PER_SEND];
    int64_t now_ns = aeron_clock_cached_nano_time(tracker->cached_clock);
    size_t length = tracker->destinations.length;
    bool has_expired = false;
    if (range->begin != iov->iov_base)
    {
        *range = (fan_out_t){ iov->iov_base, end_of(&iov[count - 1]), iov->iov_base, range->first_destination + 1, 0 };
    }
    for (; range->destinations_done < length; range->destinations_done++, range->next = range->begin)
    {
        aeron_udp_destination_entry_t *to =
            &tracker->destinations.array[((size_t)range->first_destination + range->destinations_done) % length];
        bool is_expired =
            !tracker->is_manual_control_mode && now_ns > to->time_of_last_activity_ns + tracker->destination_timeout_ns;
        has_expired |= is_expired;
        int due = is_expired || AF_UNSPEC == to->addr.ss_family ? 0 : clip(iov, count, range->next, range->end, parts);
        int sent = 0 == due ? 0 : aeron_send_channel_send_endpoint_address(endpoint, &to->addr, parts, due, bytes_sent);
        if (sent < 0)
        {
            aeron_udp_channel_transport_log_error(&endpoint->transport); /* and the others need not wait for it */
        }
        else if (sent < due)
        {
            range->next = parts[sent].iov_base;
            return range->begin;
        }
    }
    if (has_expired)
    {
        aeron_udp_destination_tracker_send(tracker, &endpoint->transport, iov, 0, &(int64_t){ 0 }); /* removes them */
    }
    range->begin = NULL;
    *bytes_sent = MAX(*bytes_sent, (int64_t)iov->iov_len); /* Aeron takes less for a short send */
    return clip(iov, count, range->end, end_of(&iov[count - 1]), parts) > 0 ? parts[0].iov_base : NULL;
}

/* Returns the publication of a datagram from a term buffer; NULL for heartbeats and other frames. */
static publication_t *publication_of(aeron_send_channel_endpoint_t *endpoint, const aeron_data_header_t *frame)
{
    int16_t type = frame->frame_header.type;
    if ((AERON_HDR_TYPE_DATA != type && AERON_HDR_TYPE_PAD != type) || 0 == frame->frame_header.frame_length)
    {
        return NULL;
    }
    int64_t key = aeron_map_compound_key(frame->stream_id, frame->session_id);
    return aeron_int64_to_ptr_hash_map_get(&endpoint->publication_dispatch_map, key);
}

/* Returns `count` if all datagrams are sent, -1 after an error, and otherwise less. */
int seriatim_send_channel_send(
    aeron_send_channel_endpoint_t *endpoint, struct iovec *iov, size_t count, int64_t *bytes_sent)
{
    publication_t *publication = publication_of(endpoint, iov->iov_base);
    volatile int64_t *position = NULL == publication ? NULL : publication->aeron.snd_pos_position.value_addr;
    bool is_new = NULL != publication && position_of(publication, iov->iov_base) == *position;
    if (is_new && publication->is_resend_blocked && publication->is_resend_turn)
    {
        return 0;
    }
    void *unsent;
    if (NULL != publication && NULL != endpoint->destination_tracker)
    {
        fan_out_t *range = is_new ? &publication->batch : &publication->resent_datagram;
        unsent = send_to_all(endpoint, range, iov, count, bytes_sent);
    }
    else
    {
        int sent = aeron_send_channel_send(endpoint, iov, count, bytes_sent);
        if (NULL == publication || sent < 0)
        {
            return sent;
        }
        unsent = (size_t)sent < count ? iov[sent].iov_base : NULL;
    }
    publication->is_resend_turn = *bytes_sent > 0 ? is_new : publication->is_resend_turn;
    if (NULL == unsent)
    {
        return (int)count;
    }
    publication->full_ns = aeron_clock_cached_nano_time(publication->aeron.cached_clock);
    if (is_new)
    {
        aeron_counter_set_release(position, position_of(publication, unsent));
    }
    else
    {
        publication->resend_next = position_of(publication, unsent);
        publication->is_resend_blocked = true;
        *bytes_sent = 0; /* ends Aeron's loop */
    }
    return 0;
}

static int continue_resend(publication_t *publication)
{
    aeron_network_publication_t *aeron = &publication->aeron;
    int64_t position = publication->resend_next, length = publication->resend_end - position;
    int32_t term_id =
        aeron_logbuffer_compute_term_id_from_position(position, aeron->position_bits_to_shift, aeron->initial_term_id);
    publication->is_resend_blocked = false;
    publication->resent_ns = aeron_clock_cached_nano_time(aeron->cached_clock);
    return aeron_network_publication_resend(aeron, term_id, (int32_t)(position & aeron->term_length_mask), length);
}

/* Begins a retransmission, unless the latest one has the first requested frame, and may still be in the socket. */
static int resend(void *state, int32_t term_id, int32_t term_offset, size_t length)
{
    publication_t *publication = state;
    int64_t position = position_at(&publication->aeron, term_id, term_offset);
    int64_t now_ns = aeron_clock_cached_nano_time(publication->aeron.cached_clock);
    if (publication->resend_begin <= position && position < publication->resend_end &&
        now_ns - MIN(publication->full_ns, publication->resent_ns) < QUEUED_NS_MAX)
    {
        return 0;
    }
    seriatim_check_sent_mtu(&publication->aeron, &publication->requested, position, length);
    publication->resend_begin = publication->resend_next = position;
    publication->resend_end = position + (int64_t)length;
    publication->resent_datagram.begin = NULL;
    return continue_resend(publication);
}

int seriatim_retransmit_handler_on_nak(
    aeron_retransmit_handler_t *handler,
    int32_t term_id,
    int32_t term_offset,
    int32_t length,
    size_t term_bytes,
    size_t mtu_bytes,
    aeron_flow_control_strategy_t *flow_control,
    int64_t now_ns,
    aeron_retransmit_handler_resend_func_t replaced,
    void *publication)
{
    return aeron_retransmit_handler_on_nak(
        handler, term_id, term_offset, length, term_bytes, mtu_bytes, flow_control, now_ns, resend, publication);
}

/* Aeron calls this in each duty cycle, after it has sent new data. */
int seriatim_retransmit_handler_process_timeouts(
    aeron_retransmit_handler_t *handler, int64_t now_ns, aeron_retransmit_handler_resend_func_t replaced, void *state)
{
    publication_t *publication = state;
    if (publication->is_resend_blocked && continue_resend(publication) < 0)
    {
        aeron_udp_channel_transport_log_error(&publication->aeron.endpoint->transport);
    }
    return aeron_retransmit_handler_process_timeouts(handler, now_ns, resend, publication);
}
