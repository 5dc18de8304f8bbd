"""Messages, and other commands with bytes after their `Origin`, on a simulated venue."""

import struct

import pytest

from seriatim._core.bus import PAYLOAD_BYTES_MAX
from seriatim.engine import EventKind, RejectReason
from seriatim.simulator import SimulatedVenue

CANCEL = struct.pack("<4HQ", 8, 11, 5301, 6, 1)


@pytest.mark.seriatim(faults=())
def test_gateway_fields_may_follow_a_key_or_a_number(simulated_venue):
    client = simulated_venue.client()
    client.call(CANCEL + b"58=note\x01", next_in=2)
    client.call(CANCEL + b"58=note\x01", key="once")
    assert client.call(CANCEL + b"58=note\x01", key="once")["kind"] == [EventKind.OUTCOME]
    assert client.call(CANCEL + b"58=else\x01", key="once")["reason"] == [RejectReason.KEY_REUSED]
    simulated_venue.check()


@pytest.mark.parametrize("nodes", [1, 3])
def test_the_largest_messages_are_published_once_despite_faults(nodes):
    with SimulatedVenue(1, nodes=nodes, clients=1) as venue:
        client = venue.client()
        assert client.publish("a", b"x", key="once") == client.publish("a", b"x", key="once")
        client.publish_many("a", [bytes(PAYLOAD_BYTES_MAX)] * 20)
        venue.check()
