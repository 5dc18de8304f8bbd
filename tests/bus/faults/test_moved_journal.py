"""Renaming a journal directory while a node writes to it."""

import json
import time
from functools import partial
from pathlib import Path
from statistics import median

import pytest

from seriatim.client import Client
from seriatim.engine import EventKind
from seriatim.errors import LogonRefused
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import instrument, order, replayed, small_node
from tests.waiting import wait_for

pytestmark = pytest.mark.system

NOTICED_WITHIN_S = 1.0


def logged_error(venue: SupervisedNode, event: str, times: int = 1) -> str:
    """Return the `error` field of the node's latest log line for `event`, defaulting to `event` itself.

    Return "" if the event has been logged fewer than `times` times.
    """
    lines = [json.loads(line) for line in list(venue.log) if f'"event": "{event}"' in line]
    return lines[-1].get("error", event) if len(lines) >= times else ""


def test_a_moved_journal_stops_intake_within_a_second_until_it_is_moved_back(tmp_path: Path):
    journal, new_path = tmp_path / "journal", tmp_path / "elsewhere"
    with small_node(journal) as venue:
        with Client(venue.client_config()) as client:
            client.call(instrument())
            detection_times_s = []
            for times in (1, 2, 3):
                moved_at = time.monotonic()
                journal.rename(new_path)
                error = wait_for(partial(logged_error, venue, "journal moved, intake stopped", times))
                detection_times_s.append(time.monotonic() - moved_at)
                assert f"{journal} was moved to {new_path}" in error
                with pytest.raises(LogonRefused, match="was moved"):
                    Client(venue.client_config()).connect()
                new_path.rename(journal)
                wait_for(partial(logged_error, venue, "journal path restored, intake resumed", times))
            assert median(detection_times_s) < NOTICED_WITHIN_S, detection_times_s
            assert client.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
        journal.rename(new_path)
        state = venue.stop()
        error = wait_for(partial(logged_error, venue, "journal moved or deleted"))
        assert f"{journal} was moved to {new_path}" in error
    assert list(tmp_path.iterdir()) == [new_path]
    assert replayed(new_path).state_hash == int(state["state_hash"], 16)
