"""A simulated receiver's feed: the production reader, and its routes from all publishers."""

from collections.abc import Collection
from typing import TYPE_CHECKING

from seriatim._core.simulator import QueueReader
from seriatim.marketdata import Books
from seriatim.marketdata.books import observer_of
from seriatim.simulator.feed._faults import FeedFault, FeedFaults
from seriatim.simulator.feed._publishers import CLOCK_START_NS, Publishers
from seriatim.simulator.feed._route import HEARTBEAT_INTERVAL_NS, Route

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue

FIRST_HEARTBEAT_LEAD_NS = 1_000
"""A reader needs two heartbeats to measure a publisher's lag. The first is this much earlier, so that joining takes no
time.
"""


class SimulatedFeed:
    """The publishers and the feed's faults of one venue. They cost nothing before its first receiver."""

    def __init__(self, venue: "SimulatedVenue", selection: Collection[int] | None) -> None:
        self._venue = venue
        self.faults = FeedFaults(venue.seed, selection, venue._timeline, CLOCK_START_NS)
        self._publishers: Publishers | None = None
        self._now_ns = CLOCK_START_NS

    @property
    def publishers(self) -> Publishers:
        if self._publishers is None:
            self._publishers = Publishers(self._venue.native)
        return self._publishers

    def now_ns(self) -> int:
        """The time on the receivers' clocks. It stops when the venue ends."""
        if not self._venue.has_ended:
            self._now_ns = CLOCK_START_NS + self._venue.native.client_clock_ns()
        return self._now_ns

    def heal(self) -> None:
        self.faults.heal(self.now_ns())

    def close(self) -> None:
        self._publishers = None


class FeedLine:
    """One receiver's `FeedStatus`. `fault_names` are the faults that it meets.

    Nothing is sent between its polls: each poll first sends what the publishers would have sent since the last.
    """

    def __init__(
        self, feed: SimulatedFeed, books: Books, fault_names: Collection[str], *, asks: bool, gap_max: int | None
    ) -> None:
        self._feed, self._books, self._fault_names = feed, books, fault_names
        self._reader = QueueReader(books.native(), len(feed.publishers.all), asks, gap_max)
        self._routes: list[Route] = []
        self.due_ns = 0
        """The time at which the next poll is due, unless the log grows before."""

    def join(self, *, from_start: bool) -> None:
        """Subscribe at the feed's first message, or else at its end, with a snapshot."""
        publishers, now_ns = self._feed.publishers, self._feed.now_ns()
        publishers.refresh()
        for publisher in publishers.all:
            first_batch = 0 if from_start else publisher.end.batches
            self._routes.append(route := Route(publishers, publisher, self._reader, self._feed.faults, first_batch))
            if not from_start:
                route.send_heartbeat(now_ns - 2 * FIRST_HEARTBEAT_LEAD_NS, None, is_forced=True)
                route.send_snapshots(now_ns, None)
                route.heartbeats = 0  # it may wait long for the first poll

    def poll(self, *, settles: bool) -> None:
        """Apply what has arrived. If it `settles`, the network takes no time, so that a loss is also repaired."""
        self._feed.publishers.refresh()
        now_ns, routes = self._feed.now_ns(), self._routes
        has_joined = self._books.native().feed is not None
        fault = self._feed.faults.current(now_ns, self._fault_names) if has_joined else None
        control_fault = None if settles and fault is not None and fault.name == "feed-loss" else fault
        for route in routes:
            route.send_messages(fault)
        joining = [route for route in routes if route.heartbeats < 2 and route.is_sending(now_ns)]
        if joining:
            for route in joining:
                route.send_heartbeat(now_ns - FIRST_HEARTBEAT_LEAD_NS, control_fault, is_forced=True)
            self._read(now_ns - FIRST_HEARTBEAT_LEAD_NS)
        for route in routes:
            route.send_heartbeat(now_ns, control_fault, is_forced=settles or route in joining)
            route.send_snapshots(now_ns, control_fault)
        while self._exchange(now_ns, control_fault) and settles:
            pass
        heartbeats_ns = (route.heartbeat_ns for route in routes if route.is_sending(now_ns))
        self.due_ns = min(self.due_ns, min(heartbeats_ns, default=now_ns) + HEARTBEAT_INTERVAL_NS)

    def _exchange(self, now_ns: int, fault: FeedFault | None) -> bool:
        """Serve the earlier requests, and read. Return True if the reader has sent new ones."""
        requests_sent = self.requests_sent
        for route in self._routes:
            route.serve(fault)
        self._read(now_ns)
        return self.requests_sent > requests_sent

    def _read(self, now_ns: int) -> None:
        self.due_ns = now_ns
        while self.due_ns <= now_ns:
            self.due_ns = self._reader.poll(observer_of(self._books), now_ns)

    def close(self) -> None:
        self._reader.close()

    @property
    def requests_sent(self) -> int:
        return self._reader.requests_sent

    @property
    def live_publishers(self) -> int:
        return self._reader.live_publishers(self._feed.now_ns())

    @property
    def is_silent(self) -> bool:
        return self._reader.is_silent(self._feed.now_ns())

    @property
    def lag_s(self) -> float:
        return self._reader.lag_s(self._feed.now_ns())

    @property
    def is_current(self) -> bool:
        return self._reader.is_current(self._feed.now_ns())

    def explain(self, channels: str) -> str:
        return self._reader.explain(channels, self._feed.now_ns())
