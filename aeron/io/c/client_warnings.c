/* Lets a client explain a timeout with its driver's report of a path's MTU (path_mtu.c). */

#include <stdio.h>
#include <string.h>
#include <sys/uio.h>

#include "aeron_client.h"
#include "aeron_cnc_file_descriptor.h"
#include "concurrent/aeron_distinct_error_log.h"
#include "warnings.h"

/* Age up to which a report may explain a timeout. */
#define RECENT_MS 15000

static void copy_report(int32_t count, int64_t first_ms, int64_t last_ms, const char *text, size_t length, void *state)
{
    struct iovec *buffer = state;
    size_t skipped = strlen(WARNING_PREFIX);
    if (length > strlen(MTU_WARNING) && 0 == memcmp(text, MTU_WARNING, strlen(MTU_WARNING)))
    {
        snprintf(buffer->iov_base, buffer->iov_len, "%.*s", (int)(length - skipped), text + skipped);
    }
}

/* Copies a recent report of a client's driver into `text`, if there is one. */
void seriatim_client_mtu_warning(aeron_t *client, char *text, size_t capacity)
{
    aeron_cnc_metadata_t *cnc = client->context->cnc_map.addr;
    aeron_error_log_read(
        aeron_cnc_error_log_buffer(cnc), (size_t)cnc->error_log_buffer_length, copy_report,
        &(struct iovec){ text, capacity }, aeron_epoch_clock() - RECENT_MS);
}
