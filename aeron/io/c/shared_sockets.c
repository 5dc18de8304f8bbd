/* Lets a publication send from a subscription's socket, so that a connection is one UDP flow (../src/flow.rs).
 *
 * A unicast publication names the subscription in `response-correlation-id`. Aeron itself uses that parameter only with
 * subscriptions that have a control address, which are left alone. Its response channels would need a second port on
 * each server, and a client that knows that port. Only for shared threading mode: this touches all three agents' state.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <limits.h>
#include <poll.h>

#include "aeron_alloc.h"
#include "driver_agent.h"

/* The share of a socket's buffer that a publication may use between two checks for free space. */
#define UNCHECKED_BYTES_MAX (32 * 1024)
/* Roughly what the kernel charges for a datagram beyond its payload. */
#define DATAGRAM_OVERHEAD_BYTES 768

/* A publication, and the socket that it sends from. */
typedef struct
{
    aeron_network_publication_t *publication;
    aeron_receive_channel_endpoint_t *owner;
    aeron_udp_channel_transport_t *socket;
    size_t unchecked_bytes;
}
flow_t;

typedef struct
{
    aeron_driver_context_t *context;
    aeron_int64_to_ptr_hash_map_t by_stream; /* of flow_t, by stream id and session id */
}
flows_t;

/* Returns the flow of a valid frame that a sender sends or receives, or NULL. */
static flow_t *flow_of(flows_t *flows, const void *frame)
{
    const aeron_data_header_t *data = frame; /* a setup frame has its ids at the same offsets */
    const aeron_nak_header_t *control = frame; /* as have status, error and round-trip frames */
    int16_t type = data->frame_header.type;
    bool is_data = AERON_HDR_TYPE_DATA == type || AERON_HDR_TYPE_PAD == type || AERON_HDR_TYPE_SETUP == type;
    int64_t key = is_data ? aeron_map_compound_key(data->stream_id, data->session_id) :
        aeron_map_compound_key(control->stream_id, control->session_id);
    return aeron_int64_to_ptr_hash_map_get(&flows->by_stream, key);
}

/* Keeps a burst to about half of the socket's buffer, below which Linux reports it as writable. A full buffer would
 * hold up the socket's quiet publications, and drop the status messages that keep the opposite direction moving. */
static bool has_space(flow_t *flow)
{
    if (flow->unchecked_bytes >= UNCHECKED_BYTES_MAX &&
        0 != poll(&(struct pollfd){ .fd = flow->socket->fd, .events = POLLOUT }, 1, 0))
    {
        flow->unchecked_bytes = 0;
    }
    return flow->unchecked_bytes < UNCHECKED_BYTES_MAX;
}

static int on_send(
    void *flows,
    aeron_udp_channel_outgoing_interceptor_t *next,
    aeron_udp_channel_transport_t *transport,
    struct sockaddr_storage *address,
    struct iovec *iov,
    size_t count,
    int64_t *bytes_sent)
{
    flow_t *flow = NULL == flows ? NULL : flow_of(flows, iov[0].iov_base);
    if (NULL == flow || transport != &flow->publication->endpoint->transport)
    {
        return next->outgoing_send_func(
            next->interceptor_state, next->next_interceptor, transport, address, iov, count, bytes_sent);
    }
    if (!has_space(flow))
    {
        return 0;
    }
    /* The transport stays the sender's, because the bindings keep their state in it. */
    aeron_socket_t own_fd = transport->fd;
    struct sockaddr_storage *connected_address = transport->connected_address;
    transport->fd = flow->socket->fd;
    transport->connected_address = NULL;
    int sent = next->outgoing_send_func(
        next->interceptor_state, next->next_interceptor, transport, address, iov, count, bytes_sent);
    transport->fd = own_fd;
    transport->connected_address = connected_address;
    for (int i = 0; i < sent; i++)
    {
        flow->unchecked_bytes += iov[i].iov_len + DATAGRAM_OVERHEAD_BYTES;
    }
    return sent;
}

static bool is_for_sender(const aeron_frame_header_t *frame, size_t length)
{
    return length >= sizeof(aeron_nak_header_t) &&
        (AERON_HDR_TYPE_SM == frame->type || AERON_HDR_TYPE_NAK == frame->type || AERON_HDR_TYPE_ERR == frame->type ||
        AERON_HDR_TYPE_RTTM == frame->type);
}

static void on_receive(
    void *state,
    aeron_udp_channel_incoming_interceptor_t *next,
    aeron_udp_channel_transport_t *transport,
    void *receiver,
    void *endpoint,
    void *destination,
    uint8_t *buffer,
    size_t length,
    struct sockaddr_storage *address,
    struct timespec *timestamp)
{
    flows_t *flows = state;
    flow_t *flow = NULL != flows && is_for_sender((void *)buffer, length) ? flow_of(flows, buffer) : NULL;
    if (NULL == flow || transport != flow->socket)
    {
        next->incoming_func(
            next->interceptor_state, next->next_interceptor, transport, receiver, endpoint, destination, buffer, length,
            address, timestamp);
        return;
    }
    /* The datagram counts as the receiver's work, so the sender gets another duty cycle before the driver parks. */
    aeron_send_channel_endpoint_t *own = flow->publication->endpoint;
    own->data_paths->recv_func(
        own->data_paths, &own->transport, own->sender_proxy->sender, own, NULL, buffer, length, address, NULL);
}

static bool is_plain_unicast(const aeron_udp_channel_t *channel)
{
    return !channel->is_multicast && !channel->has_explicit_control &&
        AERON_UDP_CHANNEL_CONTROL_MODE_NONE == channel->control_mode;
}

/* Returns the endpoint from whose socket a publication is to send, or NULL. */
static aeron_receive_channel_endpoint_t *find_owner(flows_t *flows, aeron_network_publication_t *publication)
{
    aeron_driver_conductor_t *conductor = flows->context->conductor_proxy->conductor;
    for (size_t i = 0; i < conductor->network_subscriptions.length; i++)
    {
        aeron_subscription_link_t *link = &conductor->network_subscriptions.array[i];
        if (link->registration_id == publication->response_correlation_id &&
            is_plain_unicast(link->endpoint->conductor_fields.udp_channel) &&
            is_plain_unicast(publication->endpoint->conductor_fields.udp_channel))
        {
            return link->endpoint;
        }
    }
    return NULL;
}

/* Gives the socket the publication's type of service, and its buffer size for each stream, up to the kernel's limit. */
static void adopt_options(flow_t *flow)
{
    aeron_send_channel_endpoint_t *own = flow->publication->endpoint;
    int fd = flow->socket->fd, bytes = 0, tos = own->conductor_fields.udp_channel->socket_tos;
    if (0 == getsockopt(own->transport.fd, SOL_SOCKET, SO_SNDBUF, &bytes, &(socklen_t){ sizeof(bytes) }))
    {
        bytes = (int)MIN(bytes * flow->owner->conductor_fields.image_ref_count, INT_MAX);
        setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
    }
    if (AERON_NULL_VALUE != tos)
    {
        bool is_ipv6 = AF_INET6 == own->current_data_addr.ss_family;
        setsockopt(fd, is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, is_ipv6 ? IPV6_TCLASS : IP_TOS, &tos, sizeof(tos));
    }
}

static int add_flow(flows_t *flows, int64_t key, aeron_network_publication_t *publication)
{
    aeron_receive_channel_endpoint_t *owner = find_owner(flows, publication);
    flow_t *flow = NULL;
    if (NULL == owner)
    {
        return 0;
    }
    if (aeron_alloc((void **)&flow, sizeof(*flow)) < 0 ||
        aeron_int64_to_ptr_hash_map_put(&flows->by_stream, key, flow) < 0)
    {
        aeron_free(flow);
        return -1;
    }
    *flow = (flow_t){ publication, owner, &owner->destinations.array[0].destination->transport, 0 };
    /* Like an image, the publication keeps the socket open after the subscription, until it has drained. */
    aeron_receive_channel_endpoint_inc_image_ref_count(owner);
    adopt_options(flow);
    return 0;
}

static int on_publication(
    void *state,
    aeron_udp_channel_transport_t *transport,
    aeron_network_publication_t *publication,
    aeron_udp_channel_interceptor_notification_type_t type)
{
    flows_t *flows = state;
    int64_t key = aeron_map_compound_key(publication->stream_id, publication->session_id);
    flow_t *flow = aeron_int64_to_ptr_hash_map_get(&flows->by_stream, key);
    if (AERON_UDP_CHANNEL_INTERCEPTOR_ADD_NOTIFICATION == type)
    {
        return NULL == flow ? add_flow(flows, key, publication) : 0;
    }
    if (NULL != flow && publication == flow->publication)
    {
        aeron_receive_channel_endpoint_dec_image_ref_count(flow->owner);
        aeron_receive_channel_endpoint_try_remove_endpoint(flow->owner);
        aeron_free(aeron_int64_to_ptr_hash_map_remove(&flows->by_stream, key));
    }
    return 0;
}

/* Aeron gives each agent an interceptor in each direction. Only the sender's outgoing one owns a state. */
static int init_outgoing(void **state, aeron_driver_context_t *context, aeron_udp_channel_transport_affinity_t agent)
{
    if (AERON_UDP_CHANNEL_TRANSPORT_AFFINITY_SENDER != agent)
    {
        return 0;
    }
    if (aeron_alloc(state, sizeof(flows_t)) < 0)
    {
        return -1;
    }
    flows_t *flows = *state;
    flows->context = context;
    return aeron_int64_to_ptr_hash_map_init(&flows->by_stream, 16, AERON_MAP_DEFAULT_LOAD_FACTOR);
}

/* The receiver is initialized after the sender, and uses its state. */
static int init_incoming(void **state, aeron_driver_context_t *context, aeron_udp_channel_transport_affinity_t agent)
{
    if (AERON_UDP_CHANNEL_TRANSPORT_AFFINITY_RECEIVER == agent)
    {
        aeron_driver_sender_t *sender = context->sender_proxy->sender;
        aeron_udp_channel_outgoing_interceptor_t *each = sender->data_paths.outgoing_interceptors;
        while (on_send != each->outgoing_send_func)
        {
            each = each->next_interceptor;
        }
        *state = each->interceptor_state;
    }
    return 0;
}

static void free_flow(void *unused, int64_t key, void *flow)
{
    aeron_free(flow);
}

static int close_outgoing(void *state)
{
    flows_t *flows = state;
    if (NULL != flows)
    {
        aeron_int64_to_ptr_hash_map_for_each(&flows->by_stream, free_flow, NULL);
        aeron_int64_to_ptr_hash_map_delete(&flows->by_stream);
        aeron_free(flows);
    }
    return 0;
}

/* Adds the interceptor to one of the context's lists, which frees it. */
static int prepend_interceptor(aeron_udp_channel_interceptor_bindings_t **list)
{
    aeron_udp_channel_interceptor_bindings_t *bindings;
    if (aeron_alloc((void **)&bindings, sizeof(*bindings)) < 0)
    {
        return -1;
    }
    *bindings = (aeron_udp_channel_interceptor_bindings_t){
        .outgoing_init_func = init_outgoing,
        .outgoing_send_func = on_send,
        .outgoing_publication_notification_func = on_publication,
        .outgoing_close_func = close_outgoing,
        .incoming_init_func = init_incoming,
        .incoming_func = on_receive,
        .meta_info = { .name = "shared sockets", .type = "interceptor", .next_interceptor_bindings = *list },
    };
    *list = bindings;
    return 0;
}

/* Must precede the initialization of the sender and the receiver. */
int seriatim_share_sockets(aeron_driver_context_t *context)
{
    return prepend_interceptor(&context->udp_channel_outgoing_interceptor_bindings) < 0 ? -1 :
        prepend_interceptor(&context->udp_channel_incoming_interceptor_bindings);
}
