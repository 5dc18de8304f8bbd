"""The recorder and the publisher use little CPU while the venue is idle."""

import time
from pathlib import Path

import pytest

from seriatim.aeron import Aeron
from seriatim.client import Client
from seriatim.config import ClientConfig
from seriatim.marketdata import Receiver
from seriatim.venue.supervisor.node import SupervisedNode
from seriatim.venue.supervisor.services import PublisherProcess
from tests.bus.bus_help import SMALL_SEGMENTS, flow, instrument, send_all
from tests.idling import idling
from tests.recorder.recorder_help import WatchedRecorder
from tests.waiting import TIMEOUT_S, wait_for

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


def test_a_publisher_stops_polling_for_its_only_receiver_which_has_stalled(tmp_path: Path):
    with (
        SupervisedNode(tmp_path / "journal", options=SMALL_SEGMENTS) as venue,
        PublisherProcess(venue.journal, tmp_path / "public", venue.aeron_dir) as publisher,
        Receiver(aeron_dir=venue.aeron_dir) as receiver,
        Client(ClientConfig(aeron_dir=venue.aeron_dir, timeout_s=TIMEOUT_S)) as client,
    ):
        receiver.wait_until_current(TIMEOUT_S)
        client.call(instrument())
        send_all(client, flow(1, 60_000))
        wait_for(lambda: idling([publisher.process.pid], lambda: time.sleep(2))[0].wake_ups_per_s < 200)
        wait_for(lambda: receiver.poll() is not None and receiver.is_current and receiver.feed_state.seq > 60_000)
