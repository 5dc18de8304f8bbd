"""Loads a session's orders, executions and positions from a recorder: a checkpoint, and the events after it."""

from collections.abc import Callable
from contextlib import closing
from typing import Protocol, TypeVar

from seriatim._common.limits import FIRST_GENERATION, RESTORED_GENERATION_MIN
from seriatim._core.http_orders import HistoryPage
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.client.checkpoint import CheckpointQuery
from seriatim.client.history import SessionHistory
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, Disconnected
from seriatim.gateways.http.native_orders import OrderTracker

T = TypeVar("T")

RESUMABLE_EVENTS = 100_000
"""Events replayed at a logon, if the event log has them. Mirrors `src/limits.rs`, which gives the reason."""
NO_EPOCH = 2**32 - 1
"""Greater than every epoch."""


class SessionView(Protocol):
    """The state of a session, with or without a logon."""

    id: int
    generation: int
    orders: OrderTracker
    is_logged_off: bool
    """True once the state is abandoned, which ends its queries."""


class SessionReplay:
    """Replays parts of a session's history into `target`. Its methods block, and raise SeriatimError."""

    def __init__(
        self,
        config: ClientConfig,
        pool: RecorderConnectionPool,
        view: SessionView,
        target: OrderTracker | HistoryPage,
    ) -> None:
        self._config, self._pool, self._view, self._target = config, pool, view, target
        self._restored_epoch = NO_EPOCH if view.generation == FIRST_GENERATION else RESTORED_GENERATION_MIN

    def start(self, event: int) -> int:
        """Load the newest checkpoint at or before this event, or else the oldest one. Return its last event."""
        with closing(CheckpointQuery(self._config, self._view.id, event, lines=self._pool)) as query:
            checkpoint = _wait_for(query.poll, query.wait, self._view)
        if not self._target.start_at(checkpoint.data, self._restored_epoch):
            raise ConfigError("the recorder's checkpoint cannot be read; run the same release in recorder and gateway")
        return checkpoint.last_event

    def advance(self, last: int) -> None:
        """Apply the events up to and including `last`."""

        def replay(_: int, rows: memoryview, commands: memoryview) -> None:
            if history.epoch >= self._restored_epoch:
                self._target.mark_restored()
            self._target.replay(rows, commands)

        first = self._target.last_event + 1
        with closing(SessionHistory(self._config, self._view.id, first, last, replay, lines=self._pool)) as history:
            _wait_for(history.poll, history.wait, self._view)


def load_session(config: ClientConfig, pool: RecorderConnectionPool, view: SessionView, last_event: int) -> None:
    """Bring `view.orders` up to `last_event`. Blocks, and raises SeriatimError."""
    replay = SessionReplay(config, pool, view, view.orders)
    if last_event and replay.start(max(last_event - RESUMABLE_EVENTS, 0)) > last_event:
        raise Disconnected("the event log was truncated during the logon")
    replay.advance(last_event)
    if view.generation != FIRST_GENERATION:
        view.orders.mark_restored()


def fetch_events(
    config: ClientConfig, pool: RecorderConnectionPool, view: SessionView, events: range
) -> list[tuple[memoryview, memoryview]]:
    """Return these events, as arguments for `OrderTracker.replay`. Blocks, and raises SeriatimError."""
    chunks: list[tuple[memoryview, memoryview]] = []

    def keep(_: int, rows: memoryview, commands: memoryview) -> None:
        chunks.append((rows, commands))

    with closing(SessionHistory(config, view.id, events[0], events[-1], keep, lines=pool)) as history:
        _wait_for(history.poll, history.wait, view)
    return chunks


def _wait_for(poll: Callable[[], T | None], wait: Callable[[], None], view: SessionView) -> T:
    while not (result := poll()):
        if view.is_logged_off:  # after a restore, the recorder may never have the events
            raise Disconnected("the logon ended while the session was being loaded")
        wait()
    return result
