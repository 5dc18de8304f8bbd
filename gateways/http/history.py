"""Searches a session's past events for closed orders or executions, one checkpoint interval at a time."""

import time
from typing import NamedTuple

from seriatim._core.http_orders import HistoryPage
from seriatim.gateways.http.session_loader import SessionReplay

TIME_MAX_NS = 2**63 - 1
STEP_EVENTS = 16_384
"""The usual distance between a session's checkpoints."""
SEARCH_S = 2.0
"""After this time a search returns what it has found, so that neither its client nor other searches wait for long."""


class Search(NamedTuple):
    """A request for one page. `Filter` in `src/trading/history.rs` documents the filter fields."""

    wants_executions: bool
    since_ns: int
    until_ns: int
    instruments: list[int] | None
    side: int | None
    order_id: int | None
    client_order_id: str | None
    is_filled: bool | None
    limit: int
    is_newest_first: bool


class Progress(NamedTuple):
    """The state of a search after one page."""

    remaining: range = range(0)
    """The event numbers that the next page searches."""
    is_truncated: bool = False
    """True if events that might have matched are no longer in the event log."""


def fill(page: HistoryPage, replay: SessionReplay, search: Search, events: range) -> Progress:
    """Fill the page from this range of event numbers. This call blocks, and may raise SeriatimError."""
    if search.since_ns > 0:
        events = range(_bisect_time(page, replay, events, search.since_ns).start, events.stop)
    if search.until_ns < TIME_MAX_NS:
        events = range(events.start, _bisect_time(page, replay, events, search.until_ns).stop)
    if not events:
        return Progress()
    scan = _scan_backwards if search.is_newest_first else _scan_forwards
    return scan(page, replay, search, events, time.monotonic() + SEARCH_S)


def _bisect_time(page: HistoryPage, replay: SessionReplay, events: range, time_ns: int) -> range:
    """Bisect the checkpoints to narrow `events` to a short range around `time_ns`."""
    first, low, high = events.start, events.start, events.stop
    while high - low > STEP_EVENTS:
        middle = (low + high) // 2
        checkpoint_event = replay.start(middle)
        if page.time_ns < time_ns:
            first, low = max(first, checkpoint_event + 1), middle
        else:
            high = middle
    return range(first, high)


def _scan_backwards(
    page: HistoryPage, replay: SessionReplay, search: Search, events: range, deadline: float
) -> Progress:
    while True:
        checkpoint_event, has_earlier = replay.start(events[-1] - 1), page.time_ns >= search.since_ns
        if checkpoint_event >= events[-1]:
            return Progress(is_truncated=has_earlier)
        replay.advance(events[-1])
        if page.overflow is not None:
            return Progress(range(events.start, page.overflow + 1))
        events = range(events.start, checkpoint_event + 1 if has_earlier else 0)
        if not events or time.monotonic() > deadline:
            return Progress(events)


def _scan_forwards(
    page: HistoryPage, replay: SessionReplay, search: Search, events: range, deadline: float
) -> Progress:
    is_truncated = replay.start(events.start - 1) >= events.start and page.time_ns >= search.since_ns
    while True:
        replay.advance(min(max(page.last_event, events.start) + STEP_EVENTS, events[-1]))
        events = range(page.overflow or page.last_event + 1, events.stop)
        if not events or page.overflow is not None or time.monotonic() > deadline:
            return Progress(events, is_truncated)
