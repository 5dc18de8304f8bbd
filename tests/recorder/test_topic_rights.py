"""A user with the role `topics` publishes and reads what is listed for it, and learns nothing else."""

from collections.abc import Iterator
from dataclasses import replace
from decimal import Decimal
from functools import partial
from pathlib import Path

import numpy as np
import pytest

from seriatim import Client, ClientConfig, subscribe
from seriatim._core import bus
from seriatim.auth.users import User
from seriatim.engine import Instrument, NewOrder, Side
from seriatim.errors import CommandRejected, FollowRefused
from seriatim.recorder.follow.bus import BusFollower, VenueBus
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.schemas import Administered, ManageService, Publish, Roles, ServiceAction, ServiceMark, ServiceState
from tests.bus.bus_help import external_driver
from tests.recorder.subscriber_help import echoing, payloads
from tests.venue import ThreadedVenue
from tests.waiting import TIMEOUT_S

pytestmark = pytest.mark.system

KEY = b"k" * 32
ANN = User("ann", b"a" * 32, Roles.TOPICS, publish_topics=["echo", "out.*"], read_topics=["in", "news.*"])
BOB = User("bob", b"b" * 32, Roles.PUBLISH | Roles.TRADE)


class TopicVenue(ThreadedVenue):
    """A venue whose user `ann` can be changed."""

    def __init__(self, folder: Path, aeron_dir: str, ann: User = ANN) -> None:
        super().__init__(folder, aeron_dir, key=KEY, users=(ann, BOB))
        self.operator = ClientConfig(aeron_dir=aeron_dir, key=KEY, timeout_s=TIMEOUT_S)
        self.ann, self.bob = (replace(self.operator, user=user.name, key=user.key) for user in (ANN, BOB))

    def change_ann(self, **fields) -> None:
        users, recorder = (replace(ANN, **fields), BOB), self.recorder_thread.recorder
        self.node.reload(replace(self.node.config, users=users))
        reload = partial(recorder.reload, replace(recorder.config, users=users))
        self.recorder_thread.between_cycles(reload).result(TIMEOUT_S)


@pytest.fixture
def venue(tmp_path: Path) -> Iterator[TopicVenue]:
    with external_driver() as aeron_dir, TopicVenue(tmp_path, aeron_dir) as running_venue:
        yield running_venue


def test_a_reload_changes_what_a_logon_may_publish_and_a_rejected_key_is_free(venue: TopicVenue):
    with Client(venue.ann) as ann:
        ann.publish("out.1", b"")
        with pytest.raises(CommandRejected, match="publish-topics"):
            ann.publish("in", b"", key="k")
        venue.change_ann(publish_topics=["in"])
        ann.publish("in", b"", key="k")
        with pytest.raises(CommandRejected):
            ann.publish("out.1", b"")


def test_a_restart_keeps_the_listed_rights_and_no_others(tmp_path: Path, aeron_dir: str):
    for allowed, other in ("a", "b"), ("b", "a"):
        with TopicVenue(tmp_path, aeron_dir, replace(ANN, publish_topics=[allowed])) as venue, Client(venue.ann) as ann:
            ann.publish(allowed, b"")
            with pytest.raises(CommandRejected):
                ann.publish(other, b"")


def test_a_request_gets_its_reply_from_the_node_and_again_from_the_recorder(venue: TopicVenue):
    with echoing(venue.operator), Client(venue.ann) as ann:
        reply = ann.request("echo", b"once", key="k")
        assert ann.request("echo", b"once", key="k") == reply


def test_a_subscription_gets_its_topics_until_one_is_withdrawn(venue: TopicVenue):
    with (
        Client(venue.bob) as bob,
        subscribe("in", start="now", config=venue.ann) as kept,
        subscribe("news.a", config=venue.ann) as lost,
    ):
        for payload in b"stored", b"live", b"live again":
            for topic in "secret", "in", "news.a":
                bob.publish(topic, payload)
            assert payloads(kept, 1) == payloads(lost, 1) == [payload]
        venue.change_ann(read_topics=["in"])
        for topic in "in", "news.a":
            bob.publish(topic, b"later")
        with pytest.raises(FollowRefused, match="read-topics"):
            lost.receive(TIMEOUT_S)
        assert payloads(kept, 1) == [b"later"]


def test_anything_more_is_refused(venue: TopicVenue):
    many = tuple(f"news.{number:050}" for number in range(20))
    with Client(venue.bob, name="service:other") as bob:
        for config, wanted in (
            (venue.ann, BusRequest()),
            (venue.ann, BusRequest(True)),
            (venue.ann, BusRequest(False, ("in",))),
            (venue.ann, BusRequest(True, ("in", "echo"))),
            (venue.ann, BusRequest(True, ("in",), bob.session)),
            (venue.ann, BusRequest(True, (), bob.session)),
            (venue.ann, BusRequest(False, ("echo",), is_private=True)),
            (venue.ann, BusRequest(False, ("in",), bob.session, is_private=True)),
            (venue.ann, BusRequest(False, many, is_private=True)),
            (venue.bob, BusRequest(False, (), bob.session, is_private=True)),
        ):
            with (
                pytest.raises(FollowRefused, match="read-topics"),
                VenueBus(None, None, config).follow(1, None, wanted) as refused,
            ):
                refused.wait(TIMEOUT_S)


def read_through(follower: BusFollower, seq: int) -> tuple[np.ndarray, bytes]:
    """The rows up to a seq, and all other bytes that came with them."""
    batches = [follower.wait(TIMEOUT_S)]
    while not len(batches[-1]) or batches[-1].rows["seq"][-1] < seq:
        batches.append(follower.wait(TIMEOUT_S))
    assert not any(len(batch.listings) for batch in batches)
    return np.concatenate([it.rows for it in batches]), b"".join(it.commands + it.attribution for it in batches)


@pytest.mark.parametrize("knows_session", [False, True])
def test_a_private_stream_has_only_what_a_service_needs(venue: TopicVenue, knows_session: bool):
    def send(client: Client, command: bytes) -> int:
        return int(client.call(command)["seq"][0])

    def about(user: str) -> bytes:
        fields = {"name": f"of {user}", "new_name": "", "logic_version": 0, "seq": 0, "callback": 0}
        return bus.encode_probe(ManageService(action=ServiceAction.ADMIT, user=user, **fields).encode())

    def traffic() -> tuple[list[int], int]:
        """Return the seqs that the stream must have, and the last one."""
        state = bus.encode_probe(ServiceState(seq=1, bytes_before=0, bytes_left=0).encode())
        wanted = [
            bob.publish("in", b""),
            own.publish("out.a", b""),
            send(own, bus.encode("forbidden", b"", 0, 0)),
            send(own, state),
            send(sibling, bus.encode_probe(ServiceMark().encode())),
            send(bob, bus.encode("any", b"", 1, own.session)),
            send(operator, about("ann")),
        ]
        of_sibling = [send(sibling, state), send(bob, bus.encode("any", b"", 1, sibling.session))]
        send(operator, about("secret"))
        send(stranger, bus.encode("in", b"secret", 1, bob.session))
        send(stranger, state)
        plain.publish("out.a", b"secret")
        bob.publish("secret", b"")
        bob.call(NewOrder(1, 1, Side.SELL, quantity=1, price=100))
        return wanted + ([] if knows_session else of_sibling), send(bob, bus.encode("secret", b"", 0, 0))

    with (
        Client(venue.operator) as operator,
        Client(venue.bob) as bob,
        Client(venue.bob, name="service:secret") as stranger,
        Client(venue.ann, name="service:one") as own,
        Client(venue.ann, name="service:two") as sibling,
        Client(venue.ann, name="secret") as plain,
    ):
        operator.call(Instrument(1, "OAK", Decimal(1), Decimal(1)))
        wanted, last = traffic()
        request = BusRequest(False, ("in",), own.session * knows_session, is_private=True)
        with VenueBus(None, None, venue.ann).follow(1, None, request) as follower:
            for _ in range(3):  # from the log, and then live
                rows, text = read_through(follower, last)
                assert rows["seq"][rows["session"] != 0].tolist() == wanted
                assert b"secret" not in text
                assert b"service:one" in text
                blanks, expected = rows[rows["session"] == 0], np.zeros(1, rows.dtype)
                expected["kind"], expected["template_id"] = Administered.TEMPLATE_ID, Publish.TEMPLATE_ID
                assert blanks["time_ns"].all()
                blanks["seq"] = blanks["time_ns"] = blanks["index"] = 0
                assert (blanks == expected).all()
                wanted, last = traffic()
