"""What a cluster keeps when its leader changes, in virtual time."""

from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pytest

from seriatim.client import administer
from seriatim.engine import (
    AssignCalendar,
    Calendar,
    CancelOn,
    CancelReason,
    ConfigureSession,
    DropCopy,
    EventKind,
    Instrument,
    NewOrder,
    Side,
    TradingPhase,
)
from seriatim.schemas import RejectReason
from seriatim.simulator import SimulatedVenue

INSTRUMENT = Instrument(9, "SIM", Decimal(1), Decimal(1))
QUIET_S = 0.1
"""Several election timeouts."""


def order(cl_ord_id: int) -> NewOrder:
    return NewOrder(cl_ord_id, INSTRUMENT.id, Side.BUY, 1, 100)


def test_five_members_continue_without_two_but_acknowledge_nothing_without_three():
    with SimulatedVenue(nodes=5, faults=()) as venue:
        client = venue.client()
        client.call(INSTRUMENT)
        killed = {venue.kill_leader(), venue.kill_leader()}
        assert client.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
        venue.kill(min(set(venue.followers()) - killed))
        client.submit(order(2))
        assert not client.wait(QUIET_S)
        assert venue.order.live_orders == 1
        assert venue.check().live_orders == 2


@pytest.mark.parametrize("fault", [SimulatedVenue.kill_leader, SimulatedVenue.restart])
@pytest.mark.parametrize("seed", range(5))
def test_a_client_keeps_its_orders_and_a_subscriber_misses_no_copy(fault, seed: int):
    with SimulatedVenue(seed, nodes=3, faults=()) as venue:
        venue.stop_recorder()  # so that only the new leader has the missed events
        trader, subscriber = venue.client(), venue.client()
        trader.call(INSTRUMENT)
        trader.call(ConfigureSession(CancelOn.DISCONNECT))
        subscriber.call(DropCopy(trader.session))
        for cl_ord_id in range(1, 41):
            trader.submit(order(cl_ord_id))
            venue.run(10)
            if cl_ord_id == 20:
                fault(venue)
        state = venue.check()
        assert (state.epoch, state.live_orders) == (2, 40)
        for client in (trader, subscriber):
            assert client.poll()[["kind", "cl_ord_id"]].tolist() == [(EventKind.ACCEPTED, n) for n in range(1, 41)]


def test_the_orders_of_a_client_that_does_not_return_to_the_new_leader_are_cancelled():
    with SimulatedVenue(nodes=3, faults=()) as venue:
        doomed, subscriber = venue.client(), venue.client()
        doomed.call(INSTRUMENT)
        doomed.call(ConfigureSession(CancelOn.DISCONNECT))
        doomed.call(order(1))
        subscriber.call(DropCopy(doomed.session))
        venue.kill_leader()
        doomed.close()
        venue.run_until(lambda: venue.order.live_orders == 0)
        assert venue.check().epoch == 2
        assert subscriber.poll()[["kind", "reason"]].tolist() == [(EventKind.CANCELLED, CancelReason.DISCONNECTED)]


def test_a_calendar_still_closes_its_instrument_after_a_failover():
    with SimulatedVenue(nodes=3, faults=()) as venue:
        client = venue.client()
        now = datetime.fromtimestamp(venue.now_ns // 10**9, UTC)
        opens, closes = now - timedelta(days=1), now + timedelta(seconds=2)
        weekdays = {
            opens.isoweekday(): {opens.time(): TradingPhase.CONTINUOUS},
            closes.isoweekday(): {closes.time(): TradingPhase.CLOSED},
        }
        for command in (INSTRUMENT, *Calendar("short", "UTC", weekdays).commands(), AssignCalendar(9, "short")):
            administer(client, command)
        venue.kill_leader()
        assert client.call(order(1))["kind"].tolist() == [EventKind.ACCEPTED]
        venue.run_until(lambda: venue.now_ns > closes.timestamp() * 1e9 + QUIET_S * 1e9)
        assert client.call(order(2))["reason"].tolist() == [RejectReason.WRONG_PHASE]
