/* Keeps a subscription's destination whose control address cannot be reached when it is added.
 *
 * Aeron would remove it again, and in doing so stores through a null pointer. Here the error is logged, and the
 * receiver repeats its request to that address, as it does for a subscription's own control address.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include "driver_agent.h"

int seriatim_add_pending_setup_destination(
    aeron_receive_channel_endpoint_t *endpoint,
    aeron_driver_receiver_t *receiver,
    aeron_receive_destination_t *destination,
    int32_t session_id,
    int32_t stream_id)
{
    if (aeron_receive_channel_endpoint_add_pending_setup_destination(
        endpoint, receiver, destination, session_id, stream_id) < 0)
    {
        aeron_driver_receiver_log_error(receiver);
    }
    return 0;
}
