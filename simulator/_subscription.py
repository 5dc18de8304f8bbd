"""`seriatim.subscribe` on a simulated venue."""

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

from seriatim.errors import NoAnswer
from seriatim.recorder.event_log.position import LogPosition, at_or_after
from seriatim.recorder.event_log.record import Events
from seriatim.recorder.follow.arguments import check_start
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.subscription import Start, Subscription, T, checked_timeout
from seriatim.simulator._log import SimulatedLog

if TYPE_CHECKING:
    from seriatim.simulator.venue import SimulatedVenue


class SimulatedSubscription(Subscription[T]):
    """A wait advances virtual time. Without a timeout it raises NoAnswer like `run_until`, so that no test hangs."""

    def __init__(
        self, venue: "SimulatedVenue", topics: Sequence[str], start: Start, *, events: bool = False, recipient: int = 0
    ) -> None:
        self._venue = venue
        super().__init__(SimulatedBus(venue._log), topics, start=start, events=events, recipient=recipient)

    def _fill(self, timeout_s: float | None) -> bool:
        poll = partial(super()._fill, 0)
        wait_s = self._venue._timing.wait_s if timeout_s is None else checked_timeout(timeout_s)
        self._venue._advance(wait_s, lambda: poll() or self._is_stopped)
        if not (has_item := poll()) and timeout_s is None and not self._is_stopped:
            raise NoAnswer(f"seed {self._venue.seed}: no message arrived within {wait_s} virtual seconds")
        return has_item


class SimulatedBus:
    """The `Bus` of a simulated venue."""

    def __init__(self, log: SimulatedLog) -> None:
        self._log = log

    def monotonic(self) -> float:
        return self._log.host.now_ns() / 1e9

    def last_seq(self) -> int:
        return self._log.last_seq

    def follow(self, from_seq: int, after: LogPosition | None, wanted: BusRequest) -> "SimulatedReader":  # noqa: ARG002
        seq, index = (from_seq, 0) if after is None else check_start(1, 0, None, after, "events")[:2]
        return SimulatedReader(self._log, seq, index)


class SimulatedReader:
    """A `BusReader` that returns what is committed, without waiting."""

    def __init__(self, log: SimulatedLog, seq: int, index: int) -> None:
        self._log, self._seq, self._index = log, seq, index
        self.read_position: LogPosition | None = None

    def wait(self, timeout_s: float) -> Events | None:  # noqa: ARG002
        self._log.refresh()
        if (start := self._log.index_after(self._seq - 1)) == len(self._log):
            return None
        batch, self.read_position = self._log.read(start, len(self._log))
        batch = batch.where(at_or_after(batch.rows, self._seq, self._index))
        self._seq, self._index = self.read_position.seq + 1, 0
        return batch

    def stop(self) -> None:
        """Do nothing: it has no wait to end."""

    def close(self) -> None:
        """Do nothing: the venue owns the log."""
