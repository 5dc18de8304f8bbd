"""Messages, and other commands with bytes after their `Origin`, on a simulated venue."""

import struct
from datetime import UTC, datetime
from decimal import Decimal

import pytest

from seriatim._core.bus import PAYLOAD_BYTES_MAX
from seriatim.engine import EventKind, Instrument, NewOrder, RejectReason, Side
from seriatim.errors import NoAnswer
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
        assert len(venue.subscribe("a").receive_many()) == 21


def test_a_subscription_starts_anywhere(simulated_venue):
    venue, client = simulated_venue, simulated_venue.client()
    client.publish("a", b"old")
    venue.advance(60)
    moment, from_now = datetime.fromtimestamp(venue.now_ns / 1e9 - 30, UTC), venue.subscribe("a", start="now")
    client.publish("b", b"other")
    seq = client.publish("a", b"new")
    first = venue.subscribe("a")
    assert next(first).payload == b"old"
    for subscription in (from_now, *(venue.subscribe("a", start=start) for start in (seq, moment, first.position))):
        assert [message.payload for message in subscription.receive_many()] == [b"new"]
    assert from_now.receive(3_600) is None
    with pytest.raises(NoAnswer, match="no message arrived"):
        next(from_now)


def test_a_subscription_continues_between_the_events_of_a_command(simulated_venue):
    client = simulated_venue.client()
    client.call(Instrument(1, "OAK", Decimal(1), Decimal(1)))
    client.call(NewOrder(1, 1, Side.BUY, 1, 100))
    client.call(NewOrder(2, 1, Side.SELL, 1, 100))
    client.publish("a", b"")
    items, position = simulated_venue.subscribe(events=True).receive_many(), None
    assert len({item.seq for item in items}) < len(items)
    for item in items:
        subscription = simulated_venue.subscribe(events=True, start=position)
        assert next(subscription) == item
        position = subscription.position
