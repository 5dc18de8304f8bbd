"""`seriatim.subscribe` on a simulated venue."""

from collections.abc import Sequence
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING

from seriatim._transport.state_query import NodeState
from seriatim.errors import NoAnswer, SeriatimError
from seriatim.recorder.event_log.position import LogPosition
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.subscription import Start, Subscription, T, checked_timeout
from seriatim.simulator._reads import SimulatedSource, StreamReader

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue


class SimulatedSubscription(Subscription[T]):
    """A wait advances virtual time. Without a timeout it raises NoAnswer like `run_until`, so that no test hangs.

    Whatever its timeout, a call first lets the stream catch up with the committed log, unless the recorders are away.
    """

    def __init__(self, venue: "SimulatedVenue", topics: Sequence[str], start: Start, *, events: bool = False) -> None:
        self._venue, self._simulated_bus = venue, SimulatedBus(venue)
        super().__init__(self._simulated_bus, topics, start=start, events=events)

    def receive_many(self, timeout_s: float | None = None) -> list[T]:
        items, seq = super().receive_many(timeout_s), self._venue.native.last_event_seq()
        with suppress(SeriatimError):  # the next call meets it again
            while items and self._lacks(seq) and (more := super().receive_many(0)):
                items += more
        return items

    def _lacks(self, seq: int) -> bool:
        return self._simulated_bus.sources[-1].next_seq <= seq

    def _fill(self, timeout_s: float | None) -> bool:
        venue, poll = self._venue, partial(super()._fill, 0)
        wait_s = venue._timing.wait_s if timeout_s is None else checked_timeout(timeout_s)
        end_ns, seq = venue.now_ns + wait_s * 1e9, venue.native.last_event_seq()

        def is_done() -> bool:
            return poll() or self._is_stopped

        if venue.native.has_recorder():
            catch_up_s = venue._timing.recovery_ns / 1e9
            venue._run_until(lambda: is_done() or not self._lacks(seq), faults=True, timeout_s=catch_up_s)
        venue._advance(max(end_ns - venue.now_ns, 0) / 1e9, is_done, lambda: self._lacks(venue.native.last_event_seq()))
        if not (has_item := poll()) and timeout_s is None and not self._is_stopped:
            raise NoAnswer(f"seed {venue.seed}: no message arrived within {wait_s} virtual seconds")
        return has_item


class SimulatedBus:
    """The `Bus` of one subscription."""

    def __init__(self, venue: "SimulatedVenue") -> None:
        self._venue = venue
        self.sources: list[SimulatedSource] = []
        """Its streams, of which the last is in use."""
        venue._buses.append(self)

    def monotonic(self) -> float:
        return self._venue.now_ns / 1e9

    def end(self) -> NodeState:
        link = self._venue._reader_link
        with closing(link.ask_for_seq()) as read:
            while (state := read.poll()) is None:
                read.wait(link.config.timeout_s)
        return NodeState(*state)

    def follow(self, from_seq: int, after: LogPosition | None, wanted: BusRequest) -> StreamReader:
        reader = StreamReader.start(self._venue._reader_link, from_seq, after, wanted)
        self.sources.append(reader.source)
        reader.source.open()
        return reader
