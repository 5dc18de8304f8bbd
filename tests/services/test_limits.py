"""An operator can limit and stop a service, and no message that this costs goes unreported."""

from pathlib import Path

import pytest

from seriatim import Client, ClientConfig, administer, subscribe
from seriatim.engine import RiskScope, SetKillSwitch, SetLimits
from seriatim.metrics.counters import counts
from seriatim.venue.supervisor.venue import SupervisedVenue
from tests.recorder.subscriber_help import take
from tests.services.copies import Copy, counters
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system


def test_limited_messages_reach_no_subscriber_and_are_reported_and_a_kill_switch_stops_the_copy(tmp_path: Path):
    with SupervisedVenue(tmp_path) as venue:
        venue.add_driver()
        venue.add_node()
        venue.add_recorders()
        copy = Copy(venue, "Tally")
        venue.start()
        config = ClientConfig(aeron_dir=venue.aeron_dir, timeout_s=TIMEOUT_S)
        with Client(config) as client, subscribe("out", config=config) as subscription:
            client.publish("in", b"")
            session = take(subscription, 1)[0].session
            administer(client, SetLimits(RiskScope.SESSION, session, rate_interval_ns=3_600 * 10**9, messages_max=2))
            client.publish_many("in", [b""] * 5)
            wait_for(lambda: list(counters(venue.aeron_dir, "messages rejected").values()) == [3])
            copy.await_log("reaches no subscriber")

            assert copy.exit_code() == 0
            copy.spawn()  # its probe is over the limit too
            rejected = rate_rejects(venue)
            wait_for(lambda: rate_rejects(venue) > rejected + 1)
            administer(client, SetLimits(RiskScope.SESSION, session))
            client.publish("in", b"")
            assert [each.payload for each in take(subscription, 3)] == [b"2", b"3", b"7"]

            administer(client, SetKillSwitch(RiskScope.SESSION, session, engaged=True))
            client.publish("in", b"")
            copy.await_log("release the kill switch")
            assert copy.process is not None
            assert copy.process.wait(TIMEOUT_S) == 1


def rate_rejects(venue: SupervisedVenue) -> int:
    return next(each.value for each in counts(venue.aeron_dir) if each.labels == {"reason": "RateExceeded"})
