"""An operator can limit and stop a service, and a rate limit costs it no message."""

from pathlib import Path

import pytest

from seriatim import Client, administer, subscribe
from seriatim.engine import RiskScope, SetKillSwitch, SetLimits
from tests.recorder.subscriber_help import take
from tests.services.copies import Copy, counters, service_venue
from tests.waiting import wait_for

pytestmark = pytest.mark.system


def test_limited_messages_are_reported_and_follow_once_the_limit_ends_also_after_a_restart(tmp_path: Path):
    with service_venue(tmp_path) as venue:
        copy = Copy(venue, "Tally")
        venue.start()
        config = venue.client_config()
        with Client(config) as client, subscribe("out", config=config) as subscription:
            client.publish("in", b"")
            session = take(subscription, 1)[0].session
            administer(client, SetLimits(RiskScope.SESSION, session, rate_interval_ns=3_600 * 10**9, messages_max=2))
            client.publish_many("in", [b""] * 5)
            wait_for(lambda: sum(counters(venue.aeron_dir, "messages rejected").values()) > 0)
            copy.await_log("outputs wait for a limit")

            assert copy.exit_code() == 0
            waits = copy.text.count("outputs wait for a limit")
            copy.spawn()
            wait_for(lambda: copy.text.count("outputs wait for a limit") > waits)
            administer(client, SetLimits(RiskScope.SESSION, session))
            assert [each.payload for each in take(subscription, 5)] == [b"2", b"3", b"4", b"5", b"6"]

            administer(client, SetKillSwitch(RiskScope.SESSION, session, engaged=True))
            client.publish("in", b"")
            copy.await_log("an output was rejected")
            administer(client, SetKillSwitch(RiskScope.SESSION, session, engaged=False))
            client.publish("in", b"")
            assert take(subscription, 1)[0].payload == b"8"
