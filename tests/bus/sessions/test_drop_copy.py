"""Drop copies over the bus: a session's events are also delivered to another session."""

from pathlib import Path

import numpy as np
import pytest

from seriatim.auth.users import User
from seriatim.client import Client
from seriatim.config import ClientConfig, NodeConfig
from seriatim.engine import EVENT, DropCopy, EventKind
from seriatim.schemas import MissedReason, RejectReason, Roles, Side
from seriatim.sequencer.node import Node
from tests.bus.bus_help import instrument, order, replayed, small_config, small_node
from tests.waiting import wait_for

KEYS = {"": b"venue", "desk": b"desk's", "watch": b"watch's"}
DROP_COPY_TEMPLATE_ID = 17
USERS = (User("desk", KEYS["desk"], Roles.TRADE), User("watch", KEYS["watch"], Roles.OBSERVE))


def poll_events(client: Client, count: int) -> np.ndarray:
    """Poll until at least `count` events have arrived, and return them."""
    events = np.zeros(0, EVENT)

    def has_enough() -> bool:
        nonlocal events
        events = np.concatenate((events, client.poll()))
        return len(events) >= count

    wait_for(has_enough)
    return events


def is_drop_copy_ack(events: np.ndarray, session: int) -> bool:
    row = events[0]
    # In an `Administered` row, the `account` column holds the id of the command's subject.
    return (row["kind"], row["template_id"], row["account"]) == (EventKind.ADMINISTERED, DROP_COPY_TEMPLATE_ID, session)


@pytest.fixture
def config(tmp_path: Path, aeron_dir: str) -> NodeConfig:
    return small_config(tmp_path / "journal", aeron_dir, key=KEYS[""], users=USERS)


def client(config: NodeConfig, user: str, session: int = 0) -> Client:
    return Client(ClientConfig(aeron_dir=config.aeron_dir, user=user, key=KEYS[user]), session=session)


def test_an_observer_receives_a_sessions_events_until_it_unsubscribes(config: NodeConfig):
    with (
        Node(config),
        client(config, "") as operator,
        client(config, "desk") as desk,
        client(config, "watch") as observer,
    ):
        operator.call(instrument())
        assert is_drop_copy_ack(observer.call(DropCopy(desk.session)), desk.session)
        originals = desk.call(order(1))
        operator.call(order(1, Side.SELL))
        originals = np.concatenate((originals, poll_events(desk, 1)))
        copies = poll_events(observer, 2)
        assert copies["kind"].tolist() == [EventKind.ACCEPTED, EventKind.FILLED]
        assert set(copies["session"].tolist()) == {desk.session}
        assert copies["number"].tolist() == [0, 0]
        compared = ["seq", "time_ns", "index", "kind", "order_id", "cl_ord_id", "price", "quantity", "leaves", "side"]
        assert copies[compared].tolist() == originals[compared].tolist()
        assert (observer.answered, observer.next_number) == (1, 2)
        assert is_drop_copy_ack(observer.call(DropCopy(desk.session, on=False)), desk.session)
        desk.call(order(2))
        assert not len(observer.poll())


def test_a_drop_copy_needs_the_observe_role_or_the_same_user(config: NodeConfig):
    with (
        Node(config),
        client(config, "desk") as desk,
        client(config, "desk") as sibling,
        client(config, "") as operator,
    ):
        assert is_drop_copy_ack(desk.call(DropCopy(sibling.session)), sibling.session)
        for session, reason in ((operator.session, RejectReason.NOT_ALLOWED), (999, RejectReason.UNKNOWN_SESSION)):
            refused = desk.call(DropCopy(session))[0]
            assert (refused["kind"], refused["template_id"], refused["reason"]) == (EventKind.REJECTED, 17, reason)
        sibling.call(order(1))
        assert poll_events(desk, 1)["session"].tolist() == [sibling.session]


@pytest.mark.system
def test_a_drop_copy_subscription_survives_a_node_crash(journal: Path):
    with small_node(journal) as venue, Client(venue.client_config()) as desk, Client(venue.client_config()) as observer:
        desk.call(instrument())
        observer.call(DropCopy(desk.session))
        venue.kill()
        venue.start()
        observer.call(order(1))
        desk.call(order(2))
        missed, copy = poll_events(observer, 2)
        assert (missed["kind"], missed["reason"]) == (EventKind.EVENTS_MISSED, MissedReason.COPIES)
        assert copy["session"] == desk.session
        state = venue.stop()
    assert state["state_hash"] == replayed(journal).as_dict()["state_hash"]
