"""The example services, under simulated faults."""

import json
import runpy
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim import administer
from seriatim.engine import BustTrade, Instrument, NewOrder, RejectReason, Side
from seriatim.errors import CommandRejected
from tests.waiting import TIMEOUT_S

EXAMPLES = Path(__file__).parents[2] / "examples"
LossLimit = runpy.run_path(str(EXAMPLES / "loss_limit.py"))["LossLimit"]
BoxOffice = runpy.run_path(str(EXAMPLES / "box_office.py"))["BoxOffice"]


@pytest.mark.seriatim(seeds=3, nodes=3)
def test_the_loss_limit_stops_the_loser_once_and_ignores_a_busted_trade(simulated_venue):
    limit = simulated_venue.service(LossLimit)
    loser, winner, breaches = simulated_venue.client(), simulated_venue.client(), simulated_venue.subscribe("breaches")
    administer(winner, Instrument(1, "OAK", Decimal("0.01"), Decimal(1)))
    for number, (lots, price) in enumerate([(500, 1000), (100, 1000), (1, 900), (1, 899)], 1):
        administer(winner, NewOrder(number, 1, Side.SELL, lots, price))
        administer(loser, NewOrder(number, 1, Side.BUY, lots, price))
        if number == 1:
            administer(winner, BustTrade(1))
    assert json.loads(breaches.receive(TIMEOUT_S).payload) == {"session": loser.session, "loss": 10_101}
    with pytest.raises(CommandRejected) as rejected:
        administer(loser, NewOrder(5, 1, Side.BUY, 1, 1))
    assert rejected.value.reason == RejectReason.KILLED
    administer(winner, NewOrder(5, 1, Side.SELL, 1, 800))
    administer(simulated_venue.client(), NewOrder(1, 1, Side.BUY, 1, 800))
    simulated_venue.check()
    assert (breaches.receive(0), limit.state.stopped) == (None, {loser.session})


@pytest.mark.seriatim(seeds=3, nodes=3)
def test_the_box_office_sells_a_seat_once_and_releases_a_lapsed_hold(simulated_venue):
    simulated_venue.service(BoxOffice)
    first, second = simulated_venue.client(), simulated_venue.client()
    assert first.request("hold", b"\xff").payload == b"unavailable"
    assert [client.request("hold", b"A7").payload for client in (first, second)] == [b"held", b"unavailable"]
    simulated_venue.advance(660)
    assert second.request("hold", b"A7").payload == b"held"
    assert [client.request("buy", b"A7").payload for client in (first, second)] == [b"unavailable", b"bought"]
    simulated_venue.advance(660)
    simulated_venue.check()
    announced = simulated_venue.subscribe("sold", "released")
    assert [message.topic for message in iter(lambda: announced.receive(0), None)] == ["released", "sold"]
