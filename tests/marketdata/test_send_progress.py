"""A feed that its own driver cannot send asks for back pressure. One that waits for its receivers does not."""

import pytest

from seriatim._common.limits import DRIVER_SETTINGS
from seriatim.aeron import Aeron, MediaDriver
from seriatim.marketdata.outbox import publisher_channel
from seriatim.marketdata.send_progress import BEHIND_S, RECOVERED_S, SendBacklog, SendProgress
from seriatim.marketdata.settings import MARKET_STREAM
from seriatim.venue.supervisor.helpers import free_port
from tests.waiting import wait_for

WINDOW = 1 << 20


def test_a_sender_that_falls_behind_shows_its_seq_until_it_has_kept_up():
    backlog = SendBacklog()
    assert backlog.sample(0, seq=10, position=100, sent=100, limit=WINDOW) is None
    assert backlog.sample(1, seq=20, position=200, sent=150, limit=WINDOW) is None
    assert backlog.sample(1 + 2 * BEHIND_S, seq=30, position=300, sent=199, limit=WINDOW) == 10
    assert backlog.sample(2, seq=30, position=300, sent=200, limit=WINDOW) == 20
    assert backlog.sample(3, seq=40, position=400, sent=400, limit=WINDOW) == 40
    assert backlog.sample(3 + RECOVERED_S, seq=50, position=500, sent=400, limit=WINDOW) is None


def test_a_sender_that_waits_for_its_receivers_is_never_behind():
    backlog = SendBacklog()
    assert {backlog.sample(now, now, position=WINDOW + now, sent=1_000, limit=1_100) for now in range(10)} == {None}


@pytest.mark.system
def test_the_drivers_counters_show_a_receiver_that_does_not_read():
    control = f"aeron:udp?control=127.0.0.1:{free_port()}"
    with MediaDriver(**DRIVER_SETTINGS) as driver, Aeron(driver) as aeron:
        publication = aeron.add_exclusive_publication(
            publisher_channel(f"{control}|control-mode=dynamic"), MARKET_STREAM
        )
        subscription = aeron.add_subscription(f"{control}|endpoint=127.0.0.1:0|rcv-wnd=128k", MARKET_STREAM)
        wait_for(lambda: publication.is_connected and subscription.is_connected)
        progress = SendProgress(aeron, publication, lambda: 1, lambda: pytest.fail("it has asked for back pressure"))
        while publication.position < WINDOW:
            publication.offer(bytes(1_000))
        wait_for(lambda: 0 <= (values := aeron.counters.values(progress._ids))[1] - values[0] < 2_000)
        assert 100_000 < aeron.counters.values(progress._ids)[0] < WINDOW
        samples = set()
        wait_for(lambda: progress.poll() or samples.add(progress._sample_at) or len(samples) > 10)
