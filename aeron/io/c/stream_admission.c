/* Limits the memory that senders without a key can make a server allocate.
 *
 * Aeron allocates three terms of the sender's choice for each setup frame. A server's subscription opts out with the
 * URI parameter `min-charge`, which other drivers ignore. Each of its images then counts against the budgets below,
 * with at least that term length, until the server trusts it. A refused sender repeats its setup frame every 100 ms.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "driver_agent.h"
#include "warnings.h"
#include "aeron_fragment_assembler.h"
#include "aeron_image.h"
#include "aeron_publication_image.h"

/* Aeron's default. The subscription's own `term-length` raises it. */
#define TERM_BYTES_MAX (16 << 20)
/* Sums of term lengths. One sender's driver or host cannot use up a port's budget. */
#define SILENT_BYTES_PER_SOCKET (16 << 20)
#define BYTES_PER_HOST (64 << 20)
#define BYTES_PER_PORT (128 << 20)
/* Far above the longest valid message, so that a node can still report one that is merely too long. */
#define ASSEMBLED_BYTES_MAX (1 << 20)

typedef aeron_command_create_publication_image_t request_t;

/* Returns an image's flag, which is in padding that the driver shares with the subscriber. */
static volatile uint8_t *is_trusted(aeron_logbuffer_metadata_t *metadata)
{
    return &metadata->pad2[sizeof(metadata->pad2) - 1];
}

void seriatim_image_trust(aeron_image_t *image)
{
    *is_trusted(image->metadata) = true;
}

/* Like Aeron's handler of an image's controlled assembler, but discards a message that never ends. */
int seriatim_bounded_assembler_handler(void *state, const uint8_t *buffer, size_t length, aeron_header_t *header)
{
    aeron_image_controlled_fragment_assembler_t *assembler = state;
    if (assembler->buffer_builder->limit > ASSEMBLED_BYTES_MAX)
    {
        aeron_buffer_builder_reset(assembler->buffer_builder);
    }
    return aeron_image_controlled_fragment_assembler_handler(assembler, buffer, length, header);
}

/* Returns the size that follows `key` in a channel, or 0. */
static int64_t size_in(const char *channel, const char *key)
{
    const char *found = strstr(channel, key);
    char text[24];
    uint64_t bytes;
    bool is_valid = NULL != found && 1 == sscanf(found + strlen(key), "%23[^|]", text) &&
        aeron_parse_size64(text, &bytes) >= 0 && bytes <= AERON_LOGBUFFER_TERM_MAX_LENGTH;
    return is_valid ? (int64_t)bytes : 0;
}

static bool is_same_host(const struct sockaddr_storage *one, const struct sockaddr_storage *other)
{
    const struct sockaddr_in *one4 = (const void *)one, *other4 = (const void *)other;
    const struct sockaddr_in6 *one6 = (const void *)one, *other6 = (const void *)other;
    return one->ss_family == other->ss_family && (AF_INET == one->ss_family ?
        one4->sin_addr.s_addr == other4->sin_addr.s_addr : IN6_ARE_ADDR_EQUAL(&one6->sin6_addr, &other6->sin6_addr));
}

static in_port_t port_of(const struct sockaddr_storage *address)
{
    return ((const struct sockaddr_in *)address)->sin_port; /* IPv6 has it at the same offset */
}

/* True if nothing has been received. The cleaned position begins at the image's first one. */
static bool is_silent(aeron_publication_image_t *image)
{
    return aeron_counter_get_acquire(image->rcv_hwm_position.value_addr) == image->conductor_fields.clean_position;
}

/* Returns the reason for which a subscription refuses a stream, or NULL. */
static const char *refusal(aeron_driver_conductor_t *conductor, const request_t *request, const char *channel)
{
    int64_t charge_min = size_in(channel, "min-charge="), own_term_bytes = size_in(channel, "term-length=");
    if (0 == charge_min)
    {
        return NULL;
    }
    if (request->term_length > MAX(TERM_BYTES_MAX, own_term_bytes))
    {
        return "its terms are too long. Add term-length=1m to the sender's channel";
    }
    int64_t silent = request->term_length, host = MAX(silent, charge_min), port = host;
    for (size_t i = 0; i < conductor->publication_images.length; i++)
    {
        aeron_publication_image_t *image = conductor->publication_images.array[i].image;
        if (image->conductor_fields.endpoint == request->endpoint && image->stream_id == request->stream_id &&
            !*is_trusted(image->log_meta_data))
        {
            int64_t charge = MAX(image->term_length, charge_min);
            bool is_host = is_same_host(&image->source_address, &request->src_address);
            bool is_socket = is_host && port_of(&image->source_address) == port_of(&request->src_address);
            port += charge;
            host += is_host ? charge : 0;
            silent += is_socket && is_silent(image) ? image->term_length : 0;
        }
    }
    int64_t scale = MAX(own_term_bytes >> 20, 1); /* an operator who has chosen longer terms gets as many streams */
    bool fits =
        silent <= scale * SILENT_BYTES_PER_SOCKET && host <= scale * BYTES_PER_HOST && port <= scale * BYTES_PER_PORT;
    return fits ? NULL : "too many streams have not logged on. It is admitted once others log on or end";
}

static void refuse(aeron_driver_conductor_t *conductor, const request_t *request, const char *reason)
{
    aeron_driver_context_t *context = conductor->context;
    aeron_receive_channel_endpoint_t *endpoint = request->endpoint;
    const char *channel = endpoint->conductor_fields.udp_channel->original_uri;
    char text[512]; /* without the sender's address, with which it could fill the log */
    int length = (int)strcspn(channel, "|");
    snprintf(text, sizeof(text), WARNING_PREFIX "refused a stream on %.*s: %s", length, channel, reason);
    aeron_distinct_error_log_record(&conductor->error_log, ENOBUFS, text);
    aeron_threading_mode_t mode = context->threading_mode;
    if (AERON_THREADING_MODE_SHARED == mode || AERON_THREADING_MODE_INVOKER == mode)
    {
        /* On the receiver's own thread, waiting for space in its queue would be a deadlock. */
        aeron_receive_channel_endpoint_on_remove_matching_state(
            endpoint, request->session_id, request->stream_id, AERON_DATA_PACKET_DISPATCHER_IMAGE_INIT_IN_PROGRESS);
    }
    else
    {
        aeron_driver_receiver_proxy_on_remove_init_in_progress(
            context->receiver_proxy, endpoint, request->session_id, request->stream_id);
    }
}

void seriatim_driver_conductor_on_create_publication_image(void *state, void *item)
{
    aeron_driver_conductor_t *conductor = state;
    const request_t *request = item;
    for (size_t i = 0; i < conductor->network_subscriptions.length; i++)
    {
        aeron_subscription_link_t *link = &conductor->network_subscriptions.array[i];
        bool is_match = link->endpoint == request->endpoint && link->stream_id == request->stream_id;
        const char *reason = is_match ? refusal(conductor, request, link->channel) : NULL;
        if (NULL != reason)
        {
            refuse(conductor, request, reason);
            return;
        }
    }
    aeron_driver_conductor_on_create_publication_image(conductor, item);
}
