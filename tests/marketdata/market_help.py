"""Helpers for market data tests: a venue with a publisher, and checks of a receiver's books."""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

import numpy as np

from seriatim.aeron import CncFile
from seriatim.client import Client
from seriatim.engine import CancelOrder, Engine
from seriatim.marketdata import Books, Receiver, UpdateKind
from seriatim.marketdata.feed import MARKET_COUNTER_TYPE_ID
from seriatim.marketdata.settings import MARKET_STREAM, SNAPSHOT_STREAM
from seriatim.tools.drill.book_checker import digest_of_books, digest_of_engine
from tests.bus.bus_help import counters, flow, instrument, send_all
from tests.venue import Venue
from tests.waiting import wait_for

INSTRUMENT = 1
UNKNOWN_ORDER_ID = 1 << 62
SILENCE_S = LAG_MAX_S = 2.0
PUBLISHER_LIMIT_TYPE_ID = 1
"""Type id of the Aeron counter that a driver keeps for each publication."""

publisher_counters = partial(counters, type_id=MARKET_COUNTER_TYPE_ID)
HEARTBEAT_TYPE_ID = 11
"""Type id of the counter with which Aeron's driver tracks a client's liveness."""


class PublishingVenue:
    """A running node and its publisher, a client, and an oracle engine that executes the same commands."""

    def __init__(self, venue: Venue, client: Client) -> None:
        self.venue, self.publisher, self.client = venue.node, venue.publisher, client
        self.engine, self.next_id = Engine(), 1
        client.call(instrument())
        self.engine.execute_bytes(client.session, instrument().encode())

    def trade(self, count: int, seed: int = 1) -> None:
        """Send `count` commands and wait for their responses."""
        commands = flow(seed, count, first_id=self.next_id)
        self.next_id += count
        send_all(self.client, commands)
        engine_commands = commands.copy()
        engine_commands["session"] = self.client.session
        self.engine.apply_array(engine_commands)

    def next_number(self) -> int:
        """Wait until all acknowledged commands are published, and return the number of the next public message."""
        # The node's counters may lag behind its responses. A rejected command has a seq but no public message.
        seq = int(self.client.call(CancelOrder(UNKNOWN_ORDER_ID))["seq"][-1])
        wait_for(lambda: publisher_counters(self.venue.aeron_dir).get("public seq", 0) >= seq)
        return publisher_counters(self.venue.aeron_dir)["public number"] + 1

    def check(self, receiver: Receiver) -> None:
        """Wait until the receiver has caught up, and check that its book matches the engine's."""
        number = self.next_number()

        def has_caught_up() -> bool:
            receiver.poll()
            return receiver.is_current and receiver.feed_state.next_number == number

        try:
            wait_for(has_caught_up)
        except AssertionError as error:
            error.add_note(
                f"wanted {number}, silent: {receiver.is_silent}, asked {receiver.requests_sent}, {receiver.feed_state}"
            )
            raise
        assert_same(receiver.books, self.engine)


def assert_same(books: Books, engine: Engine) -> None:
    """Compare the books level by level and order by order."""
    assert digest_of_books(books, INSTRUMENT) == digest_of_engine(engine, INSTRUMENT)
    assert books.feed_state.counts["wrong"] == 0


def wait_for_old_streams(aeron_dir: str) -> None:
    """Wait until the driver has released the streams of killed publishers. A receiver opened earlier would receive
    their last messages.
    """
    streams = {str(MARKET_STREAM), str(SNAPSHOT_STREAM)}

    def are_released() -> bool:
        with CncFile(aeron_dir) as file:
            # A label: pub-lmt: registration session stream channel
            return not any(limit.label.split()[3] in streams for limit in file.counters.find(PUBLISHER_LIMIT_TYPE_ID))

    wait_for(are_released)


@contextmanager
def market(folder: Path, aeron_dir: str | None, *options: str) -> Iterator[PublishingVenue]:
    """Start a venue with one instrument. Without `aeron_dir` the node runs its own driver."""
    if aeron_dir is not None:
        wait_for_old_streams(aeron_dir)
    with Venue(folder, aeron_dir=aeron_dir or "", publisher=options, listing=()) as venue, venue.client() as client:
        yield PublishingVenue(venue, client)


class LineState(NamedTuple):
    """One of a receiver's open lines. A line that replaces another has a new serial number."""

    serial: int
    next_number: int
    is_evicted: bool
    request_streams: int


def lines_of(receiver: Receiver) -> list[LineState]:
    return [LineState(*line) for line in receiver._reader.lines()]


class LossyBooks(Books):
    """Books that can lose a batch of public messages."""

    loses_next = False

    def take(self, data: np.ndarray, offsets: np.ndarray, lengths: np.ndarray, source: int = 0) -> None:
        if self.loses_next and source == 0 and lengths.max() > 100:  # more than heartbeats
            self.loses_next = False
        else:
            super().take(data, offsets, lengths, source)


class Listener:
    """A receiver, and the numbers of all the messages that it has applied."""

    def __init__(self, receiver: Receiver) -> None:
        self.receiver = receiver
        self.numbers: list[np.ndarray] = []

    def poll(self) -> bool:
        """Poll, and return True if the receiver is current."""
        updates = self.receiver.poll()
        self.numbers.append(updates["number"][updates["kind"] != UpdateKind.SNAPSHOT])
        return self.receiver.is_current

    def check_complete(self, venue: PublishingVenue) -> None:
        """Wait until the receiver has caught up, and check that no message was skipped or repeated."""
        number = venue.next_number()
        wait_for(lambda: self.poll() and self.receiver.feed_state.next_number == number)
        published = np.concatenate(self.numbers)
        assert (np.diff(published) == 1).all()
        assert self.receiver.feed_state.counts["skipped"] == 0
        venue.check(self.receiver)
