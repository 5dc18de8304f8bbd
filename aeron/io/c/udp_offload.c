/* UDP transport bindings that use Linux's segmentation and receive offloads (UDP_SEGMENT and UDP_GRO, see udp(7)).
 *
 * A run of equally long datagrams then passes through the network stack as one buffer. The datagrams on the wire are
 * unchanged, so the other end needs no support. Sockets that cannot use an offload work as in Aeron's own bindings.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <errno.h>
#include <netinet/in.h>
#include <string.h>

#include "aeron_driver_context.h"
#include "media/aeron_udp_channel_transport.h"
#include "media/aeron_udp_transport_poller.h"
#include "util/aeron_error.h"
#include "driver_agent.h"

/* From <linux/udp.h>; older C libraries lack them. */
#define SEGMENT_OPTION 103
#define GRO_OPTION 104
#define SEGMENTS_MAX 64
/* The longest UDP payload over IPv4. */
#define RUN_BYTES_MAX 65507

/* The offload that a socket uses, kept in its `bindings_clientd`. */
enum offload { OFFLOAD_NONE, OFFLOAD_SEGMENT, OFFLOAD_RECEIVE };

typedef union
{
    char bytes[CMSG_SPACE(sizeof(int))];
    size_t alignment;
}
control_t;

static enum offload offload_of(const aeron_udp_channel_transport_t *transport)
{
    return (enum offload)(uintptr_t)transport->bindings_clientd;
}

bool seriatim_udp_offloads_receive(const aeron_udp_channel_transport_t *transport)
{
    return OFFLOAD_RECEIVE == offload_of(transport);
}

static void set_offload(aeron_udp_channel_transport_t *transport, enum offload offload)
{
    transport->bindings_clientd = (void *)(uintptr_t)offload;
}

static int transport_init(
    aeron_udp_channel_transport_t *transport,
    struct sockaddr_storage *bind_addr,
    struct sockaddr_storage *multicast_if_addr,
    struct sockaddr_storage *connect_addr,
    aeron_udp_channel_transport_params_t *params,
    aeron_driver_context_t *context,
    aeron_udp_channel_transport_affinity_t affinity)
{
    if (aeron_udp_channel_transport_init(
        transport, bind_addr, multicast_if_addr, connect_addr, params, context, affinity) < 0)
    {
        return -1;
    }
    int off = 0, on = 1;
    bool is_unicast = !aeron_is_addr_multicast(bind_addr);
    /* A kernel that does not know the option would ignore it in a control message, and send one long datagram. */
    if (AERON_UDP_CHANNEL_TRANSPORT_AFFINITY_SENDER == affinity && is_unicast && NULL != connect_addr &&
        0 == setsockopt(transport->fd, IPPROTO_UDP, SEGMENT_OPTION, &off, sizeof(off)))
    {
        set_offload(transport, OFFLOAD_SEGMENT);
    }
    if (AERON_UDP_CHANNEL_TRANSPORT_AFFINITY_RECEIVER == affinity && is_unicast && !params->is_media_timestamping &&
        0 == setsockopt(transport->recv_fd, IPPROTO_UDP, GRO_OPTION, &on, sizeof(on)))
    {
        set_offload(transport, OFFLOAD_RECEIVE);
    }
    return 0;
}

/* Returns the number of leading datagrams that the kernel can cut from one buffer: only the last may be shorter. */
static size_t run_length(const struct iovec *iov, size_t count)
{
    size_t length = 1, bytes = iov[0].iov_len;
    while (length < count && length < SEGMENTS_MAX && iov[length - 1].iov_len == iov[0].iov_len &&
        iov[length].iov_len <= iov[0].iov_len && bytes + iov[length].iov_len <= RUN_BYTES_MAX)
    {
        bytes += iov[length++].iov_len;
    }
    return length;
}

static ssize_t send_run(int fd, struct sockaddr_storage *address, struct iovec *iov, size_t count)
{
    control_t control = { 0 };
    uint16_t segment_bytes = (uint16_t)iov[0].iov_len;
    struct msghdr message = {
        .msg_name = address,
        .msg_namelen = NULL == address ? 0 : AERON_ADDR_LEN(address),
        .msg_iov = iov,
        .msg_iovlen = count,
        .msg_control = control.bytes,
        .msg_controllen = CMSG_SPACE(sizeof(segment_bytes)),
    };
    struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    header->cmsg_level = IPPROTO_UDP;
    header->cmsg_type = SEGMENT_OPTION;
    header->cmsg_len = CMSG_LEN(sizeof(segment_bytes));
    memcpy(CMSG_DATA(header), &segment_bytes, sizeof(segment_bytes));
    return sendmsg(fd, &message, 0);
}

/* Returns the number of datagrams sent, or -1. */
static int transport_send(
    aeron_udp_channel_data_paths_t *data_paths,
    aeron_udp_channel_transport_t *transport,
    struct sockaddr_storage *address,
    struct iovec *iov,
    size_t count,
    int64_t *bytes_sent)
{
    size_t sent = 0;
    while (count - sent > 1 && OFFLOAD_SEGMENT == offload_of(transport))
    {
        size_t length = run_length(iov + sent, count - sent);
        bool is_connected = NULL != transport->connected_address; /* see shared_sockets.c */
        ssize_t bytes = send_run(transport->fd, is_connected ? NULL : address, iov + sent, length);
        if (bytes < 0)
        {
            /* The device cannot checksum the segments, or they exceed the path's MTU. */
            if (EIO == errno || EINVAL == errno || EMSGSIZE == errno)
            {
                set_offload(transport, OFFLOAD_NONE);
            }
            break;
        }
        sent += length;
        *bytes_sent += bytes;
    }
    /* Aeron's function sends the rest, and handles any error that has ended the loop.
     *
     * A datagram to a closed local port makes the next send fail with ECONNREFUSED. A failed send clears that
     * error, so a partly sent batch continues until two sends in a row fail. */
    for (int failures = 0; sent < count && failures < 2;)
    {
        int more =
            aeron_udp_channel_transport_send(data_paths, transport, address, iov + sent, count - sent, bytes_sent);
        if (more < 0 || (0 == more && 0 == sent))
        {
            return more;
        }
        failures = 0 == more ? failures + 1 : 0;
        sent += (size_t)more;
    }
    return (int)sent;
}

/* Returns the length of the datagrams that the kernel has joined into a message. */
static size_t segment_bytes_of(struct mmsghdr *message)
{
    struct cmsghdr *header = CMSG_FIRSTHDR(&message->msg_hdr);
    int bytes = 0;
    if (NULL != header && IPPROTO_UDP == header->cmsg_level && GRO_OPTION == header->cmsg_type)
    {
        memcpy(&bytes, CMSG_DATA(header), sizeof(bytes));
    }
    return bytes > 0 ? (size_t)bytes : message->msg_len;
}

static void deliver(
    aeron_udp_channel_transport_t *transport,
    struct mmsghdr *message,
    aeron_udp_transport_recv_func_t recv_func,
    void *clientd)
{
    uint8_t *buffer = message->msg_hdr.msg_iov[0].iov_base;
    size_t segment_bytes = segment_bytes_of(message);
    for (size_t offset = 0; offset < message->msg_len; offset += segment_bytes)
    {
        size_t rest = message->msg_len - offset, length = rest < segment_bytes ? rest : segment_bytes;
        /* Aeron reads frames through aligned pointers, and its data frames keep that alignment. */
        uint8_t *datagram = 0 == offset % sizeof(int64_t) ? buffer + offset : memmove(buffer, buffer + offset, length);
        recv_func(
            transport->data_paths, transport, clientd, transport->dispatch_clientd, transport->destination_clientd,
            datagram, length, message->msg_hdr.msg_name, NULL);
    }
}

/* Returns the number of messages received, or -1. */
static int transport_receive(
    aeron_udp_channel_transport_t *transport,
    struct mmsghdr *messages,
    size_t capacity,
    int64_t *bytes_received,
    aeron_udp_transport_recv_func_t recv_func,
    void *clientd)
{
    if (OFFLOAD_RECEIVE != offload_of(transport))
    {
        return aeron_udp_channel_transport_recvmmsg(transport, messages, capacity, bytes_received, recv_func, clientd);
    }
    control_t controls[AERON_DRIVER_RECEIVER_IO_VECTOR_LENGTH_MAX];
    for (size_t i = 0; i < capacity; i++)
    {
        messages[i].msg_hdr.msg_control = controls[i].bytes;
        messages[i].msg_hdr.msg_controllen = sizeof(controls[i].bytes);
    }
    int count = recvmmsg(transport->recv_fd, messages, (unsigned)capacity, 0, NULL), error = errno;
    for (int i = 0; i < count; i++)
    {
        deliver(transport, &messages[i], recv_func, clientd);
        *bytes_received += messages[i].msg_len;
    }
    /* The messages are shared with the driver's other sockets. */
    for (size_t i = 0; i < capacity; i++)
    {
        messages[i].msg_hdr.msg_control = NULL;
        messages[i].msg_hdr.msg_controllen = 0;
        messages[i].msg_hdr.msg_namelen = sizeof(struct sockaddr_storage);
    }
    if (count < 0 && EAGAIN != error && EINTR != error && ECONNREFUSED != error)
    {
        AERON_SET_ERR(error, "Failed to recvmmsg, fd=%d", transport->recv_fd);
        return -1;
    }
    return count < 0 ? 0 : count;
}

static aeron_udp_channel_transport_bindings_t bindings = {
    .init_func = transport_init,
    .reconnect_func = aeron_udp_channel_transport_reconnect,
    .close_func = aeron_udp_channel_transport_close,
    .recvmmsg_func = transport_receive,
    .send_func = transport_send,
    .get_so_rcvbuf_func = aeron_udp_channel_transport_get_so_rcvbuf,
    .bind_addr_and_port_func = aeron_udp_channel_transport_bind_addr_and_port,
    .poller_init_func = aeron_udp_transport_poller_init,
    .poller_close_func = aeron_udp_transport_poller_close,
    .poller_add_func = aeron_udp_transport_poller_add,
    .poller_remove_func = aeron_udp_transport_poller_remove,
    .poller_poll_func = aeron_udp_transport_poller_poll,
    .meta_info = { .name = "offload", .type = "media" },
};

int seriatim_driver_context_set_udp_offload(aeron_driver_context_t *context, bool is_on)
{
    /* Keep any custom bindings that were selected through Aeron's environment variable. */
    bool is_default = aeron_udp_channel_transport_send == context->udp_channel_transport_bindings->send_func;
    return is_on && is_default ? aeron_driver_context_set_udp_channel_transport_bindings(context, &bindings) : 0;
}
