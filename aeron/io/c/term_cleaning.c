/* Zeroes the consumed part of an IPC term buffer, so that it can be reused.
 *
 * Those bytes are in the caches of the publisher and the subscriber. On an AMD processor whose cores have separate
 * last-level caches, reclaiming them takes 10 ns per cache line, a tenth of an order's cost. Non-temporal stores take
 * half as long, and are no slower on cores that share the cache. The build makes Aeron's aeron_ipc_publication.c call
 * this function instead of memset.
 */

#include <stdint.h>
#include <string.h>

#ifdef __x86_64__
#include <emmintrin.h>

#define LINE_BYTES 64
/* Shorter ranges are left to memset. */
#define STREAMED_BYTES_MIN 16384

static void zero_non_temporal(uint8_t *start, uint8_t *end)
{
    uint8_t *first_line = start + -(uintptr_t)start % LINE_BYTES, *last_line = end - (uintptr_t)end % LINE_BYTES;
    memset(start, 0, (size_t)(first_line - start));
    for (__m128i *chunk = (__m128i *)first_line; chunk < (__m128i *)last_line; chunk++)
    {
        _mm_stream_si128(chunk, _mm_setzero_si128());
    }
    memset(last_line, 0, (size_t)(end - last_line));
    /* A release store does not order non-temporal stores, and the driver advances the publication limit next. */
    _mm_sfence();
}
#endif

void *seriatim_clean_term(void *start, int value, size_t length)
{
#ifdef __x86_64__
    if (value == 0 && length >= STREAMED_BYTES_MIN && __builtin_cpu_is("amd"))
    {
        zero_non_temporal(start, (uint8_t *)start + length);
        return start;
    }
#endif
    return memset(start, value, length);
}
