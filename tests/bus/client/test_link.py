"""A link multiplexes independent sessions over one connection."""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from seriatim.client import Client, Link, LinkSession
from seriatim.engine import (
    COMMAND,
    CancelOn,
    CommandKind,
    ConfigureSession,
    DropCopy,
    EventKind,
    SessionClosed,
    SessionEnd,
)
from seriatim.errors import ConfigError, Disconnected, LogonRefused, SessionEnded
from seriatim.schemas import Logoff, OrdType, RefusalReason, Side, TimeInForce
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import counters, flow, instrument, order, send_all, small_node
from tests.waiting import wait_for

SESSION_COUNT = 300


@pytest.fixture
def link(venue: SupervisedNode) -> Iterator[Link]:
    with Link(venue.client_config()) as link:
        yield link


def read_all(link: Link, sessions: list[LinkSession], count: int) -> dict[int, list[np.ndarray]]:
    """Poll until `count` events have arrived, and return them by receiving session."""
    received: dict[int, list[np.ndarray]] = {session.session: [] for session in sessions}

    def has_enough() -> bool:
        for session in link.ready(timeout_s=0.1):
            received[session.session].extend(session.poll())
        return sum(map(len, received.values())) >= count

    wait_for(has_enough)
    return received


def test_sessions_of_a_link_trade_with_each_other_and_each_receives_its_own_fill(link: Link):
    buyer, seller = link.session(), link.session()
    assert buyer.call(order(1, price=50))["kind"].tolist() == [EventKind.ACCEPTED]
    assert seller.call(order(1, Side.SELL, price=50))["kind"].tolist() == [EventKind.ACCEPTED, EventKind.FILLED]
    fill = buyer.poll()
    assert (fill["kind"].tolist(), fill["number"].tolist()) == ([EventKind.FILLED], [0])
    assert (buyer.last_event.number, seller.last_event.number) == (2, 2)
    assert not len(seller.poll())


def test_many_sessions_log_on_at_once_over_one_connection(venue: SupervisedNode, link: Link):
    sessions = link.sessions(SESSION_COUNT)
    assert len({session.session for session in sessions}) == SESSION_COUNT
    for session in sessions:
        session.submit(order(1, price=1, quantity=1))
    received = read_all(link, sessions, SESSION_COUNT)
    assert all(len(events) == 1 and events[0]["number"] == 1 for events in received.values())
    assert all(session.answered == 1 for session in sessions)
    wait_for(lambda: counters(venue.aeron_dir)["connections"] == 1)


@pytest.mark.system
def test_a_flooding_session_does_not_starve_another(link: Link):
    flood, other = link.session(), link.session()
    commands = flow(seed=61, count=60_000)
    sent = flood.send(commands)
    assert other.call(order(1, price=1))["number"].tolist() == [1]
    assert flood.answered < sent, "the other session got its response before the flood ended"
    send_all(flood, commands[sent:])
    assert flood.answered == len(commands)


def test_a_drop_copy_goes_to_the_links_subscribing_session(link: Link):
    trader, watcher = link.session(), link.session()
    watcher.call(DropCopy(trader.session))
    original = trader.call(order(1, price=2))
    copy = wait_for(lambda: watcher.poll() if link.ready(0.1) else None)
    assert (original["number"].tolist(), copy["number"].tolist()) == ([1], [0])
    assert copy["session"].tolist() == [trader.session]
    assert not len(trader.poll())


def test_a_session_closed_on_a_link_is_resumed_by_another_client(venue: SupervisedNode, link: Link):
    closing_session, other_session = link.session(), link.session()
    closing_session.call(order(1, price=3))
    closing_session.close()
    with Client(venue.client_config(), session=closing_session.session) as client:
        assert client.next_number == 2
        assert client.call(order(2, price=3))["number"].tolist() == [2]
        assert other_session.call(order(1, price=3))["number"].tolist() == [1]
    closing_session.connect()
    assert closing_session.call(order(3, price=3))["number"].tolist() == [3]


def test_taking_over_a_links_session_does_not_affect_its_other_sessions(venue: SupervisedNode, link: Link):
    taken_over, other_session = link.session(), link.session()
    with Client(venue.client_config(), session=taken_over.session) as client:
        with pytest.raises(Disconnected, match="logged on elsewhere"):
            wait_for(lambda: link.ready(0.1) and len(taken_over.poll()))
        assert client.call(order(1, price=3))["number"].tolist() == [1]
    successor = link.session(session=other_session.session)
    with pytest.raises(Disconnected, match="logged on elsewhere"):
        wait_for(lambda: len(other_session.poll()))
    assert successor.call(order(1, price=3))["number"].tolist() == [1]


def test_a_refused_logon_reports_its_reason_and_does_not_affect_other_sessions(link: Link):
    session = link.session()
    with pytest.raises(LogonRefused) as refused:
        link.session(session=1_000_000)
    assert refused.value.reason is RefusalReason.UNKNOWN_SESSION
    assert session.call(order(1, price=3))["number"].tolist() == [1]


@pytest.mark.system
def test_all_sessions_log_on_again_after_a_node_crash(journal: Path, aeron_dir: str):
    with small_node(journal, aeron_dir) as venue, Link(venue.client_config(recorder="")) as link:
        maker, taker, *others = link.sessions(20)
        maker.call(instrument())
        maker.call(order(1, price=9))
        venue.kill()
        taker.submit(order(1, Side.SELL, price=9))
        venue.start()
        received = read_all(link, [maker, taker, *others], 3)
        kinds = {session: [event["kind"] for event in events] for session, events in received.items() if events}
        assert kinds[maker.session] in ([EventKind.FILLED], [EventKind.EVENTS_MISSED])
        assert kinds[taker.session] == [EventKind.ACCEPTED, EventKind.FILLED]
        for session in others:
            assert session.call(order(1, price=1))["number"].tolist() == [1]


def test_a_link_cannot_connect_twice_and_closing_it_closes_its_sessions(venue: SupervisedNode):
    link = Link(venue.client_config())
    with pytest.raises(Disconnected, match="not connected"):
        link.session()
    with link:
        session = link.session()
        with pytest.raises(ConfigError, match="this link is connected"):
            link.connect()
    with pytest.raises(Disconnected, match="not connected"):
        session.poll()
    with link:
        session.connect()
        assert session.call(order(1, price=3))["number"].tolist() == [1]


@pytest.mark.soak
@pytest.mark.timeout(300)
def test_only_the_slow_session_is_cut_off_and_it_learns_how_many_events_it_missed(journal: Path):
    count = 700_000  # more than 64 MiB of fills
    sells = np.zeros(count, COMMAND)
    sells["kind"], sells["side"], sells["ord_type"] = CommandKind.NEW_ORDER, Side.SELL, OrdType.LIMIT
    sells["time_in_force"], sells["instrument"] = TimeInForce.GOOD_TILL_CANCEL, 1
    sells["cl_ord_id"], sells["price"], sells["quantity"] = np.arange(1, count + 1), 70, 1
    with SupervisedNode(journal, durability="relaxed") as venue, Link(venue.client_config(recorder="")) as link:
        slow, other = link.session(), link.session()
        other.call(instrument())
        slow.call(order(1, price=70, quantity=count))
        received = send_all(other, sells)
        assert (received["kind"] == EventKind.FILLED).sum() == count
        fills, missed = 0, 0

        def all_accounted_for() -> bool:
            nonlocal fills, missed
            events = slow.poll()
            fills += int((events["kind"] == EventKind.FILLED).sum())
            missed += int(events["quantity"][events["kind"] == EventKind.EVENTS_MISSED].sum())
            return fills + missed == count

        wait_for(all_accounted_for)
        assert missed > 0
        assert slow.call(order(2, price=1))["number"].tolist() == [2]
        assert link.connections == 1


def test_closing_a_session_triggers_cancel_on_disconnect(link: Link):
    closing_session, watcher = link.session(), link.session()
    closing_session.call(ConfigureSession(CancelOn.DISCONNECT))
    closing_session.call(order(1, price=4))
    watcher.call(DropCopy(closing_session.session))
    closing_session.close()
    copy = wait_for(lambda: watcher.poll() if watcher.wait(0.1) else None)
    assert (copy["kind"].tolist(), copy["session"].tolist()) == ([EventKind.CANCELLED], [closing_session.session])


def test_a_logoff_ends_only_its_session_which_can_log_on_again(link: Link):
    logged_off, other_session = link.session(), link.session()
    assert logged_off.call(Logoff()).typed() == [SessionClosed(logged_off.session, SessionEnd.LOGOFF)]
    with pytest.raises(SessionEnded):
        logged_off.call(order(1, price=4))
    assert other_session.call(order(1, price=4))["number"].tolist() == [1]
    logged_off.close()
    logged_off.connect()
    assert logged_off.call(order(1, price=4))["number"].tolist() == [2]


@pytest.mark.system
def test_a_session_that_cannot_reconnect_raises_on_its_next_call_and_the_others_resume(journal: Path, aeron_dir: str):
    with small_node(journal, aeron_dir) as venue, Link(venue.client_config(recorder="")) as link:
        taken_over, other_session = link.sessions(2)
        other_session.call(instrument())
        venue.kill()
        venue.start()
        with Client(venue.client_config(), session=taken_over.session):
            assert wait_for(lambda: link.ready(0.1)) == [taken_over]
            with pytest.raises(Disconnected, match="logged on elsewhere"):
                taken_over.poll()
            assert other_session.call(order(1, price=1))["number"].tolist() == [2]
