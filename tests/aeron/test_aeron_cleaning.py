"""The driver, patched to use Seriatim's cleaning function, zeroes the consumed part of an IPC term."""

from pathlib import Path

import pytest
from aeron_help import compile_library, offer_until_sent, run_program

from seriatim.aeron import Aeron, MediaDriver
from tests.waiting import wait_for

IPC = "aeron:ipc?term-length=512k|mtu=65504"
MESSAGE = b"\xff" * 40_000
"""Longer than the driver's cleaning threshold, a sixteenth of a term. Every other message ends in the middle of a cache
line.
"""
COUNTING_MEMSET = """
long long_memsets;
void *memset(void *start, int value, unsigned long length)
{
    long_memsets += length >= 16384;
    for (volatile char *byte = start; length > 0; length--) *byte++ = value;
    return start;
}
"""
COUNT_MEMSETS = f"""
import ctypes
from pathlib import Path
from seriatim.aeron import Aeron, MediaDriver
from tests.aeron.aeron_help import offer_until_sent, receive
from tests.waiting import wait_for

with MediaDriver() as driver, Aeron(driver) as aeron:
    publication, subscription = aeron.add_exclusive_publication("{IPC}", 1), aeron.add_subscription("{IPC}", 1)
    end = offer_until_sent(lambda: publication.offer(b"x" * {len(MESSAGE)}))
    log_buffer = Path(driver.dir, "publications", f"{{publication.registration_id}}.logbuffer")
    count = ctypes.c_long.in_dll(ctypes.CDLL(None), "long_memsets")
    count.value = 0
    receive(subscription, 1)
    wait_for(lambda: not any(log_buffer.read_bytes()[:end]))
    print(count.value)
"""


def test_exactly_the_consumed_bytes_are_zeroed(driver: MediaDriver, aeron: Aeron, stream_id: int) -> None:
    with (
        aeron.add_exclusive_publication(IPC, stream_id) as publication,
        aeron.add_subscription(IPC, stream_id) as subscription,
    ):
        ends = [offer_until_sent(lambda: publication.offer(MESSAGE)) for _ in range(4)]
        log_buffer = Path(driver.dir, "publications", f"{publication.registration_id}.logbuffer")
        written = log_buffer.read_bytes()[: ends[-1]]
        for end in ends:
            assert wait_for(lambda: subscription.poll(lambda *_: None, 1)) == 1
            wait_for(lambda end=end: log_buffer.read_bytes()[: ends[-1]] == bytes(end) + written[end:])


@pytest.mark.system
def test_on_amd_processors_a_term_is_not_zeroed_with_memset(tmp_path: Path) -> None:
    result = run_program(COUNT_MEMSETS, LD_PRELOAD=compile_library(COUNTING_MEMSET, tmp_path))
    is_amd = "AuthenticAMD" in Path("/proc/cpuinfo").read_text()
    assert result.stdout == ("0\n" if is_amd else "1\n"), result.stderr
