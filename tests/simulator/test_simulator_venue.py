"""`SimulatedVenue`, used as a strategy's test would use it."""

import numpy as np
import pytest

from seriatim.engine import COMMAND, CommandKind, EventKind, NewOrder
from seriatim.errors import ConfigError
from seriatim.schemas import Decimal, DefineInstrument, OrdType, Side, TimeInForce
from seriatim.simulator import SimulatedVenue

ONE = Decimal(mantissa=1, exponent=0)
TERMS = DefineInstrument(instrument=9, symbol="SIM", tick_size=ONE, lot_size=ONE)


def order(cl_ord_id: int, side: Side = Side.BUY) -> NewOrder:
    return NewOrder(cl_ord_id, 9, side, 5, 100, OrdType.LIMIT, TimeInForce.GOOD_TILL_CANCEL, account=1)


def test_two_orders_match(simulated_venue: SimulatedVenue):
    buyer, seller = simulated_venue.client(), simulated_venue.client()
    buyer.call(TERMS)
    buyer.call(order(1))
    events = seller.call(order(1, Side.SELL))
    state = simulated_venue.check()
    assert state.seq > 0
    # After a reconnect the outcome may arrive instead of the events.
    kinds = set(events["kind"].tolist())
    assert EventKind.ACCEPTED in kinds or kinds == {EventKind.OUTCOME}


@pytest.mark.seriatim(seeds=5, faults=("crash", "cut", "twice"), clients=1)
def test_every_command_gets_a_response_despite_faults(simulated_venue: SimulatedVenue):
    client = simulated_venue.client()
    client.call(TERMS)
    rows = np.zeros(40, COMMAND)
    rows["kind"], rows["cl_ord_id"], rows["side"] = CommandKind.NEW_ORDER, np.arange(1, 41), np.arange(40) % 2 + 1
    rows["price"], rows["quantity"], rows["instrument"] = 100, 1, 9
    rows["ord_type"], rows["time_in_force"] = OrdType.LIMIT, TimeInForce.GOOD_TILL_CANCEL
    sent = 0
    while sent < len(rows):
        sent += client.send(rows[sent : sent + 7])
        simulated_venue.run(50)
        if sent == 21:
            simulated_venue.crash()
    events = client.wait_all()
    assert client.answered == 41
    assert len(events)
    simulated_venue.check()  # raises if an invariant is violated
    assert simulated_venue.outcome.exercised["crashes"] >= 1


def test_a_session_survives_a_long_outage():
    with SimulatedVenue(seed=3, faults=()) as venue:
        client = venue.client()
        client.call(TERMS)
        session, outage_end_ns = client.session, venue.now_ns + 1_000_000_000
        while venue.now_ns < outage_end_ns:
            venue.crash()
            venue.run(10)
        client.call(order(1))
        assert client.session == session
        assert venue.check().live_orders == 1


def test_the_same_seed_gives_the_same_run():
    def fingerprint(seed: int) -> tuple[int, int]:
        with SimulatedVenue(seed) as venue:
            client = venue.client()
            client.submit(TERMS)
            venue.run(2_000)
            return venue.check().state_hash, venue.outcome.trace

    assert fingerprint(5) == fingerprint(5)
    assert fingerprint(5) != fingerprint(6)


def test_an_unknown_fault_is_refused():
    with pytest.raises(ConfigError, match="no fault 'meteor'"):
        SimulatedVenue(faults=("meteor",))
