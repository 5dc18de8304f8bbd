"""A runner whose log and node are on different histories. Each history is a simulated venue."""

import pytest

from seriatim import Service
from seriatim.errors import ServiceDiverged
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.runner import Phase, Runner
from seriatim.simulator import SimulatedVenue
from seriatim.simulator.client import STEPS_PER_POLL, TIMEOUT_S, SimulatedClient

INTERVALS = Intervals(takeover_ns=10_000_000, snapshot_ns=10**9)
TURNS = 200


class Echo(Service):
    topics = ("in",)

    def on_message(self, message):
        self.publish("out", message.payload)


class ManualCopy:
    """A copy that reads the log that the test gives it, and logs on to the current `venue`."""

    def __init__(self, venue):
        self.venue = venue
        self.runner = Runner(ServiceMachine(Echo(), "Echo"), self._new_client, venue.native.now_ns, INTERVALS)

    def _new_client(self, name, yields):
        return SimulatedClient(self.venue, self.venue.native.add_client(False, TIMEOUT_S), name=name, yields=yields)

    def read(self, venue):
        log = venue._log
        log.refresh()
        if (start := log.index_after(self.runner.machine.seq)) < len(log):
            self.runner.apply(*log.read(start, len(log)))

    def run(self, *, reading=None):
        for _ in range(TURNS):
            if reading is not None:
                self.read(reading)
            self.runner.turn()
            self.venue.run(STEPS_PER_POLL)


@pytest.fixture
def histories():
    """A history that was lost, and the one that has replaced it. They begin with the same input."""
    with SimulatedVenue(faults=()) as lost, SimulatedVenue(faults=()) as kept:
        for venue in lost, kept:
            venue.client().publish("in", b"a")
        yield lost, kept


def overtake(venue):
    """Take a history past the seq and the time of the other one."""
    venue.advance(60)
    venue.client().publish_many("other", [b""] * 100)


def outputs(venue):
    return [message.payload for message in venue.subscribe("out").receive_many(0.1)]


def claim_after_a_lost_output(lost, kept):
    """Return a copy whose logon has reported an output, and that has read past its probe without finding it."""
    predecessor = ManualCopy(lost)
    predecessor.run(reading=lost)
    predecessor.runner.close()
    assert outputs(lost) == [b"a"]
    copy = ManualCopy(kept)
    copy.run()
    copy.read(kept)
    copy.venue = lost
    copy.run()
    assert copy.runner.phase is Phase.CLAIMING
    overtake(kept)
    copy.read(kept)
    return copy


def test_a_logon_that_a_relaxed_node_has_lost_is_no_divergence(histories):
    lost, kept = histories
    copy = claim_after_a_lost_output(lost, kept)
    copy.runner.turn()  # before its client has noticed the crash
    lost.client(name="service:Echo")  # ends its logon, as the crash does
    lost.run(1_000)
    copy.venue = kept
    copy.run(reading=kept)
    assert copy.runner.phase is Phase.ACTIVE
    assert outputs(kept) == [b"a"]


def test_a_logon_that_lasts_and_contradicts_the_log_is_a_divergence(histories):
    copy = claim_after_a_lost_output(*histories)
    with pytest.raises(ServiceDiverged, match=r"expected output 1 .* the log is at output 2"):
        copy.run()


def test_a_copy_sends_nothing_for_a_history_that_a_restore_has_replaced(histories):
    lost, restored = histories
    lost.client().publish_many("in", [b"lost"] * 100)
    restored.advance(60)
    copy = ManualCopy(restored)
    copy.run(reading=lost)
    assert copy.runner.machine.seq > copy.runner._sender.ack.seq
    assert (copy.runner.phase, outputs(restored)) == (Phase.SYNCING, [])
