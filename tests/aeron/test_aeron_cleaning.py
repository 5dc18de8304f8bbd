"""The driver zeroes what was read of an IPC stream by a function of ours."""

from pathlib import Path

from aeron_help import offer_until_sent, wait_for

from seriatim.aeron import Aeron, MediaDriver

IPC = "aeron:ipc?term-length=512k|mtu=65504"
MESSAGE = b"\xff" * 40_000
"""More than the driver waits for, a sixteenth of a term. Every second one ends in the middle of a cache line."""


def test_all_that_was_read_is_zeroed_and_nothing_behind_it(driver: MediaDriver, aeron: Aeron, stream_id: int) -> None:
    with aeron.add_exclusive_publication(IPC, stream_id) as sender, aeron.add_subscription(IPC, stream_id) as reader:
        ends = [offer_until_sent(lambda: sender.offer(MESSAGE)) for _ in range(4)]
        log = Path(driver.dir, "publications", f"{sender.registration_id}.logbuffer")
        written = log.read_bytes()[: ends[-1]]
        for end in ends:
            assert wait_for(lambda: reader.poll(lambda *_: None, 1)) == 1
            wait_for(lambda end=end: log.read_bytes()[: ends[-1]] == bytes(end) + written[end:])
