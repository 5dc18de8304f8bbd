"""A node and its followers in this process, whose logs are compared with a replay."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Event

import numpy as np

from seriatim import Client, ClientConfig
from seriatim.engine import Side
from seriatim.journal import JournalReader
from seriatim.journal.storage.bounds import journal_end
from seriatim.marketdata import MarketReplica, Publisher, Receiver
from seriatim.marketdata.public_log import PublicLog
from seriatim.marketdata.settings import feed_of
from seriatim.recorder.follow import Follower
from tests.bus.bus_help import NO_IDLE_TICKS_NS, flow, instrument, send_all
from tests.recorder.recorder_help import logged, replayed_events, take_until
from tests.venue import RecorderThread, ThreadedVenue
from tests.waiting import TIMEOUT_S, wait_for


class LiveVenue:
    def __init__(self, client: Client, thread: RecorderThread) -> None:
        self.client, self.recorder, self.companion, self._thread = client, thread.recorder, thread.companion, thread

    @property
    def publisher(self) -> Publisher:
        return self.companion.publisher

    @property
    def end_seq(self) -> int:
        return journal_end(self.recorder.config.journal)

    def trade(self, seed: int, commands: int) -> None:
        for part in np.array_split(flow(seed, commands), max(commands // 100, 1)):
            send_all(self.client, part)

    def await_shared(self) -> None:
        recorder, publisher = self.recorder, self.publisher
        wait_for(lambda: publisher.is_serving and publisher._replica.release() is recorder._replica.release())
        wait_for(lambda: recorder._follower.is_on_ring and recorder.state.seq >= self.end_seq)

    def await_books(self, receiver: Receiver) -> None:
        wait_for(lambda: self.publisher.state.seq >= self.end_seq)
        wait_for(lambda: [receiver.poll(), receiver.feed_state.next_number == self.publisher.next_number][-1])
        wait_for(lambda: [receiver.poll(), receiver.is_current][-1])
        assert np.array_equal(receiver.levels(1, Side.BUY), self.publisher._market.levels(1, Side.BUY))

    def await_live_streams(self, *followers: Follower) -> list[np.ndarray]:
        rows = [take_until(follower, self.end_seq) for follower in followers]
        sessions = self.recorder._link.service._replay._followers
        wait_for(lambda: sum(session.is_live for session in list(sessions.values())) == len(followers))
        return rows

    @contextmanager
    def python_held(self) -> Iterator[None]:
        """Hold the recorder's own thread between two duty cycles."""
        is_held, is_released = Event(), Event()
        self._thread.between_cycles(lambda: (is_held.set(), is_released.wait()))
        try:
            assert is_held.wait(TIMEOUT_S)
            yield
        finally:
            is_released.set()


@contextmanager
def live_venue(folder: Path, aeron_dir: str, segment_bytes: int = 64 << 20, **settings) -> Iterator[LiveVenue]:
    """A node, and a recorder with its publisher. On exit both logs must equal those of a separate replay."""
    both = {"segment_bytes": segment_bytes, "snapshot_every": settings.pop("snapshot_every", 1_000)}
    with (
        ThreadedVenue(folder, aeron_dir, is_recorded=False, node={"tick_interval_ns": NO_IDLE_TICKS_NS}) as threads,
        Client(ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)) as client,
    ):
        client.call(instrument())
        with threads.new_recorder(publisher=both, **both, **settings) as thread:
            venue = LiveVenue(client, thread)
            venue.await_shared()
            yield venue
            venue.await_shared()
        assert np.array_equal(logged(folder / "log"), replayed_events(folder / "journal"))
        assert logged_packets(folder / "public") == replayed_packets(folder / "journal")


def split(packets) -> list[bytes]:
    bounds = zip(packets.offsets, packets.lengths, strict=True)
    return [packets.data[start : start + length].tobytes() for start, length in bounds]


def logged_packets(folder: Path) -> list[bytes]:
    found, number = [], 1
    with PublicLog(folder) as log:
        while len(packets := log.packets(number, 2**63)):
            found, number = found + split(packets), packets.next_number
    return found


def replayed_packets(journal: Path) -> list[bytes]:
    with JournalReader(journal) as reader, MarketReplica(feed_of(reader.meta.cluster_id)) as market:
        return [packet for block in reader for packet in split(market.apply_with_packets(block.data))]
