"""A slow service works off a backlog steadily, and its standby leaves it alone."""

import time
from itertools import pairwise
from pathlib import Path

import pytest

from seriatim import Client, SequencedMessage, Service, subscribe
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.runner import Phase, Runner
from tests.recorder.subscriber_help import take
from tests.services.copies import Copy, service_venue
from tests.services.scripted_log import ScriptedLog

TAKEOVER_NS = 300_000_000


class Laborious(Service):
    topics = ("in",)
    clock_ns = 0

    def on_message(self, message: SequencedMessage) -> None:
        self.clock_ns += TAKEOVER_NS
        self.publish("out", message.payload)


def test_a_standby_takes_over_only_after_it_has_read_its_backlog(tmp_path: Path):
    def new_client(*_: object) -> Client:
        raise InterruptedError

    log, service = ScriptedLog(), Laborious()
    for number in range(20):
        log.publish("in", at_ns=number)
    runner = Runner(ServiceMachine(service, "s"), new_client, lambda: service.clock_ns, Intervals(TAKEOVER_NS, 10**9))
    runner.phase = Phase.STANDBY
    for batch, position in log.batches(tmp_path, 1):
        runner.apply(batch, position)
        runner.turn()
    for _ in range(4):
        service.clock_ns += int(runner.turn())
    with pytest.raises(InterruptedError):
        runner.turn()


@pytest.mark.system
def test_outputs_do_not_wait_for_the_end_of_a_long_batch(tmp_path: Path):
    with service_venue(tmp_path) as venue:
        Copy(venue, "Slow")
        venue.start()
        config = venue.client_config()
        with Client(config) as client, subscribe("out", config=config) as subscription:
            began_ns = time.time_ns()
            client.publish_many("in", [b""] * 2_000)
            outputs = take(subscription, 2_000)
    assert [int(each.payload) for each in outputs] == list(range(1, 2_001))
    times_ns = [began_ns, *(each.time_ns for each in outputs)]
    assert max(later - earlier for earlier, later in pairwise(times_ns)) < (times_ns[-1] - began_ns) / 4
