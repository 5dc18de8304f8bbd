"""The recorder and the publisher use little CPU while the venue is idle."""

import time
from pathlib import Path

import pytest

from seriatim.aeron import Aeron
from seriatim.marketdata import Receiver
from tests.bus.bus_help import flow, has_logged, send_all
from tests.idling import idling
from tests.venue import Venue
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

COUNTERS = 1_000


@pytest.mark.serial
def test_idle_observers_park_however_many_counters_the_driver_has(tmp_path: Path):
    with (
        Venue(tmp_path, recorder=("--segment-mib", "1"), publisher=(), listing=()) as venue,
        Aeron(venue.aeron_dir, idle="yield") as aeron,
    ):
        wait_for(lambda: has_logged(venue.recorder, "recorder caught up"))
        counters = [aeron.add_counter(1_001, "another's") for _ in range(COUNTERS)]
        observers = idling([venue.recorder.process.pid, venue.publisher.process.pid], lambda: time.sleep(3))
        assert len(counters) == COUNTERS
    for observer in observers:  # each process has two threads that wake up to poll for requests
        assert observer.wake_ups_per_s < 450, observer  # typically 280
        assert observer.relative_cpu < 3, observer  # typically 1


def test_a_publisher_stops_polling_for_its_only_receiver_which_has_stalled(tmp_path: Path):
    with (
        Venue(tmp_path, publisher=()) as venue,
        Receiver(aeron_dir=venue.aeron_dir) as receiver,
        venue.client() as client,
    ):
        receiver.wait_until_current(TIMEOUT_S)
        send_all(client, flow(1, 60_000))
        wait_for(lambda: idling([venue.publisher.process.pid], lambda: time.sleep(2))[0].wake_ups_per_s < 200)
        wait_for(lambda: receiver.poll() is not None and receiver.is_current and receiver.feed_state.seq > 60_000)
