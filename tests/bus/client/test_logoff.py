"""After a logoff, every client call reports that the session is closed and how to resume it."""

from collections.abc import Callable
from typing import Any

import pytest

from seriatim.client import Client
from seriatim.engine import EventKind
from seriatim.errors import SessionEnded
from seriatim.schemas import Logoff, SessionClosed, SessionEnd
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import flow, order
from tests.bus.either_client import client, client_class, venue  # noqa: F401
from tests.waiting import wait_for

CLIENT_CALLS: list[Callable[[Client], Any]] = [
    lambda client: client.poll(),
    lambda client: client.send(flow(1, 1)),
    lambda client: client.submit(order(2, price=1)),
    lambda client: client.call(order(2, price=1)),
    lambda client: list(client.events()),
]


def test_the_response_to_a_logoff_is_session_closed(client: Client):
    [row] = client.call(Logoff())
    assert (row["kind"], row["reason"]) == (SessionClosed.TEMPLATE_ID, SessionEnd.LOGOFF)
    assert (row["session"], row["number"]) == (client.session, 1)
    assert client.answered == 1
    assert len(client.wait_all()) == 0


@pytest.mark.parametrize("use", CLIENT_CALLS)
def test_every_call_after_a_logoff_raises_session_ended(client: Client, use: Callable[[Client], Any]):
    client.submit(Logoff())
    wait_for(lambda: len(client.poll()))
    for _ in range(2):
        with pytest.raises(SessionEnded, match=f"session {client.session} is closed.*session={client.session}"):
            use(client)


def test_events_that_arrive_with_session_closed_are_delivered(client: Client):
    """The commands are sent without polling and committed in one block, so their events share one Aeron message."""
    for number in range(1, 6):
        client.submit(order(number, price=1))
    client.submit(Logoff())
    events = client.wait_all()
    assert events["kind"].tolist() == [EventKind.ACCEPTED] * 5 + [SessionClosed.TEMPLATE_ID]


def test_a_logged_off_session_resumes_after_a_new_logon(venue: SupervisedNode, client: Client):
    client.call(order(1, price=1))
    client.call(Logoff())
    with Client(venue.client_config(), session=client.session) as resumed:
        assert (resumed.epoch, resumed.next_number) == (client.epoch + 1, 3)
        assert resumed.call(order(2, price=1))["kind"].tolist() == [EventKind.ACCEPTED]
