"""The driver, patched to use Seriatim's cleaning function, zeroes the consumed part of an IPC term."""

from pathlib import Path

from aeron_help import offer_until_sent

from seriatim.aeron import Aeron, MediaDriver
from tests.waiting import wait_for

IPC = "aeron:ipc?term-length=512k|mtu=65504"
MESSAGE = b"\xff" * 40_000
"""Longer than the driver's cleaning threshold, a sixteenth of a term. Every other message ends in the middle of a cache
line.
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
