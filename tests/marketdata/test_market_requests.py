"""Receivers' requests, and the limit on requesters."""

import time
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace

import pytest

from seriatim.marketdata import Receiver, recovery
from seriatim.marketdata.line import Line
from tests.marketdata.market_help import market, publisher_counters
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

NO_SNAPSHOT_CYCLE = ("--snapshot-interval", "3600")
REQUESTERS_MAX = 64


def advance_clock_per_response(monkeypatch: pytest.MonkeyPatch, step_s: float) -> None:
    """Advance the clock of gap recovery only with each batch of responses, so that a late publisher causes no retry."""
    now, poll_responses = time.monotonic(), Line.poll_responses

    def poll_and_advance(line: Line) -> bool:
        nonlocal now
        if has_received := poll_responses(line):
            now += step_s
        return has_received

    monkeypatch.setattr(Line, "poll_responses", poll_and_advance)
    monkeypatch.setattr(recovery, "time", SimpleNamespace(monotonic=lambda: now))


def test_a_gap_that_is_being_filled_is_requested_once(tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch):
    advance_clock_per_response(monkeypatch, 2 * recovery.RETRY_S)
    with market(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:
        receiver.wait_until_current()
        venue.publisher.kill()
        venue.trade(40_000)  # one response batch holds a tenth of their messages
        venue.publisher.start()
        venue.check(receiver)
        assert receiver.feed_state.counts["skipped"] == 0
        assert 1 <= receiver.requests_sent <= 5


def test_idle_requesters_are_evicted_for_new_ones(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir, *NO_SNAPSHOT_CYCLE) as venue, ExitStack() as stack:
        venue.trade(100)
        venue.next_number()  # waits until the trades are published
        for _ in range(REQUESTERS_MAX + 3):
            receiver = stack.enter_context(Receiver(aeron_dir=aeron_dir))
            receiver.wait_until_current(TIMEOUT_S)
        assert publisher_counters(aeron_dir)["requesters"] <= REQUESTERS_MAX


def test_a_disconnected_requester_is_released_at_once(tmp_path: Path, aeron_dir: str):
    with market(tmp_path, aeron_dir, *NO_SNAPSHOT_CYCLE) as venue:
        venue.next_number()  # a snapshot cycle at the start would make the request unnecessary
        with Receiver(aeron_dir=aeron_dir) as receiver:
            venue.check(receiver)
            wait_for(lambda: publisher_counters(aeron_dir)["requesters"] == 1)
        wait_for(lambda: publisher_counters(aeron_dir)["requesters"] == 0)


def test_snapshots_in_flight_are_not_requested_again(tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch):
    advance_clock_per_response(monkeypatch, 2 * recovery.SNAPSHOT_RETRY_S)
    rate_limit = ("--requester-mib-per-s", "1")
    with market(tmp_path, aeron_dir, *NO_SNAPSHOT_CYCLE, *rate_limit) as venue:
        venue.trade(150_000)  # the snapshot takes over three seconds at this rate
        venue.next_number()
        with Receiver(aeron_dir=aeron_dir) as receiver:
            venue.check(receiver)
            assert receiver.feed_state.orders * 62 > 3 << 20
            assert receiver.requests_sent == 1
