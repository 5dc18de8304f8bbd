/* Reserves the space of a large log buffer without touching its pages.
 *
 * Aeron also clears and maps every page of a buffer that is not sparse, which takes about a millisecond per MiB. Most
 * large buffers are never filled. The reservation alone makes a full file system an error here, not a SIGBUS later.
 */

#define _GNU_SOURCE /* for `fallocate` */

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "driver_agent.h"

/* Buffers with terms up to this length are touched, because orders pass through them. */
#define TOUCHED_TERM_BYTES_MAX (1 << 20)

static int map_log(aeron_mapped_raw_log_t *log, const char *path, bool sparse, uint64_t term_bytes, uint64_t page_bytes)
{
    if (sparse || term_bytes <= TOUCHED_TERM_BYTES_MAX)
    {
        return aeron_raw_log_map(log, path, sparse, term_bytes, page_bytes);
    }
    if (aeron_raw_log_map(log, path, true, term_bytes, page_bytes) < 0)
    {
        return -1;
    }
    int fd = open(path, O_RDWR | O_CLOEXEC);
    int error = fd < 0 || fallocate(fd, 0, 0, (off_t)log->mapped_file.length) < 0 ? errno : 0;
    if (fd >= 0)
    {
        close(fd);
    }
    if (0 != error)
    {
        aeron_raw_log_free(log, path);
        AERON_SET_ERR(error, "Failed to allocate file space: %s", path);
        return -1;
    }
    return 0;
}

int seriatim_driver_context_set_touch_large_terms(aeron_driver_context_t *context, bool is_on)
{
    context->raw_log_map_func = is_on ? aeron_raw_log_map : map_log;
    return 0;
}
