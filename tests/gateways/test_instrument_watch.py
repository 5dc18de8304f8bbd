"""The instrument watch, against a real recorder."""

import math
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from itertools import count

import numpy as np
import pytest

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.config import ClientConfig
from seriatim.gateways import instrument_watch
from seriatim.gateways.instrument_watch import InstrumentWatch
from tests.gateways.deployment import Deployment
from tests.waiting import TIMEOUT_S, wait_for

IDS = count(7_000)

Watched = tuple[InstrumentWatch, list[np.ndarray]]


@pytest.fixture
def watched(deployment: Deployment, monkeypatch: pytest.MonkeyPatch) -> Iterator[Watched]:
    """A watch, and the rows that it has delivered."""
    monkeypatch.setattr(instrument_watch, "INTERVAL_S", 0.01)
    config, delivered = ClientConfig(aeron_dir=deployment.aeron_dir, timeout_s=TIMEOUT_S), []
    with closing(RecorderConnectionPool()) as pool:
        watch = InstrumentWatch(lambda: config, pool, lambda rows, _: delivered.append(rows), lambda: None)
        yield watch, delivered
        watch.stop()
        watch.join()


def poll_until(watch: InstrumentWatch, condition: Callable[[], object]) -> None:
    wait_for(lambda: watch.poll() or condition())


def test_an_unused_watch_queries_only_on_request(watched: Watched):
    watch, delivered = watched
    for requests in 1, 2:
        assert watch.due_at == math.inf
        since = watch.request()
        poll_until(watch, lambda since=since: watch.as_of >= since)
        assert len(delivered) == requests


def test_a_periodic_query_delivers_only_a_change(deployment: Deployment, watched: Watched):
    watch, delivered = watched
    watch.use()
    assert not watch.has_resumed
    poll_until(watch, lambda: watch.has_resumed)
    since = time.monotonic()
    poll_until(watch, lambda: watch.as_of >= since)
    assert len(delivered) == 1
    deployment.define(new := next(IDS), f"W{new}")
    poll_until(watch, lambda: new in delivered[-1]["id"])


def test_the_pause_after_a_large_table_does_not_count_as_silence(watched: Watched, monkeypatch: pytest.MonkeyPatch):
    watch, delivered = watched
    monkeypatch.setattr(instrument_watch, "pause_after", lambda _: 1_000.0)
    watch.request()
    poll_until(watch, lambda: delivered)
    assert watch.deadline(watch.request(), 2.0) == watch.due_at + 2.0


def test_a_query_from_before_a_restore_is_not_delivered(watched: Watched):
    watch, delivered = watched
    watch.request()
    watch.poll()
    watch.clear()
    cleared_at = time.monotonic()
    poll_until(watch, lambda: delivered)
    assert (watch.as_of >= cleared_at, len(delivered)) == (True, 1)
