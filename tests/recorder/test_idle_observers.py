"""The recorder and the publisher use little CPU while the venue is idle."""

import time
from pathlib import Path

import pytest

from seriatim.aeron import Aeron
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import PublisherProcess
from tests.bus.bus_help import SMALL_SEGMENTS
from tests.idling import idling
from tests.recorder.recorder_help import WatchedRecorder

pytestmark = pytest.mark.system

COUNTERS = 1_000


@pytest.mark.serial
def test_idle_observers_park_however_many_counters_the_driver_has(tmp_path: Path):
    with (
        SupervisedNode(tmp_path / "journal", options=SMALL_SEGMENTS) as venue,
        WatchedRecorder(venue.journal, tmp_path / "log", venue.aeron_dir) as recorder,
        PublisherProcess(venue.journal, tmp_path / "public", venue.aeron_dir) as publisher,
        Aeron(venue.aeron_dir, idle="yield") as aeron,
    ):
        recorder.wait_for("recorder caught up")
        counters = [aeron.add_counter(1_001, "another's") for _ in range(COUNTERS)]
        observers = idling([recorder.process.pid, publisher.process.pid], lambda: time.sleep(3))
        assert len(counters) == COUNTERS
    for observer in observers:  # each process has two threads that wake up to poll for requests
        assert observer.wake_ups_per_s < 450, observer  # typically 280
        assert observer.relative_cpu < 3, observer  # typically 1
