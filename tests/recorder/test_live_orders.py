"""A client queries its session's live orders, and gets a snapshot as of a known event number."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim.auth.users import User
from seriatim.client import Client
from seriatim.client._session_orders import live_orders
from seriatim.config import IPC, ClientConfig
from seriatim.engine import NO_PRICE, BustTrade, NewOrder, ReduceOrder, ReplaceOrder
from seriatim.errors import FollowRefused, NoAnswer, NoRecorder
from seriatim.schemas import FollowEnd, OrdType, Roles, Side
from tests.bus.bus_help import instrument, order
from tests.venue import ThreadedVenue

COMPARED_COLUMNS = ["cl_ord_id", "side", "price", "stop_price", "quantity", "filled", "average_price"]


def rows(orders: np.ndarray) -> list[tuple[Any, ...]]:
    """The columns that matter to a client."""
    return orders[COMPARED_COLUMNS].tolist()


def test_a_client_gets_its_live_orders_as_the_venue_has_them(tmp_path: Path, aeron_dir: str):
    with ThreadedVenue(tmp_path, aeron_dir):
        config = ClientConfig(aeron_dir=aeron_dir, recorder=IPC)
        with Client(config) as maker, Client(config) as taker:
            assert maker.orders().orders.tolist() == []
            maker.call(instrument())
            for cl_ord_id, price in ((1, 100), (2, 101), (3, 102), (4, 103)):
                maker.call(order(cl_ord_id, Side.SELL, price, 10))
            taker.call(order(1, Side.BUY, 102, 25))
            maker.call(ReplaceOrder(3, 3, 110, 20))
            taker.call(order(2, Side.BUY, 110, 11))
            maker.call(ReduceOrder(3, 2))
            maker.call(NewOrder(9, 1, Side.BUY, 5, ord_type=OrdType.STOP, stop_price=200))
            received = maker.orders()
            assert rows(received.orders) == [
                (3, Side.SELL, 110, NO_PRICE, 18, 6, (5 * 102 + 110) / 6),
                (9, Side.BUY, NO_PRICE, 200, 5, 0, 0.0),
            ]
            while maker.last_event.number < received.last_event.number:
                maker.poll()
            assert maker.last_event == received.last_event
            assert rows(taker.orders().orders) == []
            maker.call(BustTrade(3))  # the 5 at 102
            assert rows(maker.orders().orders)[0] == (3, Side.SELL, 110, NO_PRICE, 18, 6, 110.0)


@pytest.mark.system
def test_a_query_includes_every_order_that_the_client_has_seen_accepted(tmp_path: Path, aeron_dir: str):
    """The recorder waits until it has caught up with the client."""
    with ThreadedVenue(tmp_path, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir, recorder=IPC)) as client:
        client.call(instrument())
        for cl_ord_id in range(1, 30):
            client.call(order(cl_ord_id))
            assert client.orders().orders["cl_ord_id"].tolist() == list(range(1, cl_ord_id + 1))


@pytest.mark.system
def test_orders_spanning_several_messages_arrive_complete(tmp_path: Path, aeron_dir: str):
    with ThreadedVenue(tmp_path, aeron_dir), Client(ClientConfig(aeron_dir=aeron_dir, recorder=IPC)) as client:
        client.call(instrument())
        for cl_ord_id in range(1, 6_001):
            client.submit(order(cl_ord_id))
        client.wait_all()
        assert client.orders().orders["cl_ord_id"].tolist() == list(range(1, 6_001))


def test_an_orders_query_without_a_recorder_raises(tmp_path: Path, aeron_dir: str):
    with ThreadedVenue(tmp_path, aeron_dir, is_recorded=False):
        for recorder in ("", IPC):
            config = ClientConfig(aeron_dir=aeron_dir, recorder=recorder)
            with Client(config) as client:
                client._link.config = replace(config, timeout_s=1.0)  # for the query, but not for the logon
                with pytest.raises(NoRecorder, match="recorder"):
                    client.orders()
    assert issubclass(NoRecorder, NoAnswer)


def test_a_user_cannot_query_another_users_orders(tmp_path: Path, aeron_dir: str):
    users = User("desk", b"desk's", Roles.TRADE), User("rival", b"rival's", Roles.TRADE | Roles.OBSERVE)
    with (
        ThreadedVenue(tmp_path, aeron_dir, key=b"venue", users=users),
        Client(ClientConfig(aeron_dir=aeron_dir, recorder=IPC, user="desk", key=b"desk's")) as desk,
    ):
        assert len(desk.orders().orders) == 0
        rival = ClientConfig(aeron_dir=aeron_dir, user="rival", key=b"rival's")
        with pytest.raises(FollowRefused) as refused:
            live_orders(rival, desk.session, desk.last_event)
        assert refused.value.reason is FollowEnd.NOT_ALLOWED
