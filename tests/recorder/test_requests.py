"""A requester gets its replies from the node, and missed ones from a recorder, which shows it nothing else."""

import asyncio
import signal
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim import AsyncClient, Client, ClientConfig, Link, subscribe
from seriatim._core.bus import encode
from seriatim.auth.users import User
from seriatim.errors import Disconnected, FollowRefused, NoAnswer, NoRecorder
from seriatim.recorder.follow.bus import VenueBus
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.schemas import Roles
from tests.bus.bus_help import external_driver
from tests.recorder.recorder_help import recorder_counters
from tests.recorder.subscriber_help import echoing, take
from tests.venue import ThreadedVenue
from tests.waiting import TIMEOUT_S, wait_for

KEY = b"k" * 32
ALICE = User("alice", b"a" * 32, Roles.PUBLISH)


@pytest.fixture(scope="module")
def operator(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClientConfig]:
    with (
        external_driver() as aeron_dir,
        ThreadedVenue(tmp_path_factory.mktemp("bus"), aeron_dir, key=KEY, users=(ALICE,)),
    ):
        config = ClientConfig(aeron_dir=aeron_dir, key=KEY, timeout_s=TIMEOUT_S)
        with echoing(config):
            yield config


@pytest.fixture
def alice(operator: ClientConfig) -> ClientConfig:
    return replace(operator, user=ALICE.name, key=ALICE.key)


def test_hundreds_of_threads_and_sessions_wait_at_once_without_a_follower(alice: ClientConfig):
    def ask(caller: Client, payload: bytes) -> bytes:
        return caller.request("held", payload).payload

    sent = [b"%d" % index for index in range(300)]
    with (
        subscribe("held", start="now", config=replace(alice, user="", key=KEY)) as requests,
        Link(alice) as link,
        ThreadPoolExecutor(len(sent)) as pool,
    ):
        replies = pool.map(ask, link.sessions(100) * 3, sent)
        held, replier = take(requests, len(sent)), link.session()
        wait_for(lambda: recorder_counters(alice.aeron_dir)["followers"] == 2)  # this subscriber, and that of `echo`
        for request in reversed(held):
            replier.submit(encode("held", request.payload, request.seq, request.session))
        assert list(replies) == sent


def test_a_takeover_ends_a_wait_although_nothing_polls(alice: ClientConfig, operator: ClientConfig):
    with (
        subscribe("unanswered", start="now", config=operator) as requests,
        Client(alice, name="till") as first,
        ThreadPoolExecutor(1) as pool,
    ):
        waiting = pool.submit(first.request, "unanswered", b"")
        take(requests, 1)
        with Client(alice, name="till"), pytest.raises(Disconnected, match="logged on elsewhere"):
            waiting.result()


def test_tasks_get_their_replies_and_closing_ends_a_wait(alice: ClientConfig):
    async def main() -> None:
        sent = [b"%d" % index for index in range(100)]
        async with AsyncClient(alice) as client:
            unanswered = asyncio.create_task(client.request("nobody", b""))
            replies = await asyncio.gather(*(client.request("echo", payload) for payload in sent))
            assert [reply.payload for reply in replies] == sent
            with pytest.raises(NoAnswer, match="check that a service runs"):
                await client.request("nobody", b"", timeout_s=0.01)
        with pytest.raises(Disconnected, match="closed"):
            await unanswered

    asyncio.run(main())


def test_a_signal_handlers_timeout_is_not_taken_for_the_requests(alice: ClientConfig):
    def interrupt(*_: object) -> None:
        raise TimeoutError("the caller's own")

    previous = signal.signal(signal.SIGUSR1, interrupt)
    timer = threading.Timer(0.2, signal.pthread_kill, (threading.get_ident(), signal.SIGUSR1))
    try:
        with Client(alice) as client:
            timer.start()
            with pytest.raises(TimeoutError, match="the caller's own"):
                client.request("nobody", b"")
    finally:
        timer.cancel()
        signal.signal(signal.SIGUSR1, previous)


def test_a_keyed_retry_finds_the_first_reply_as_it_was_forwarded(alice: ClientConfig):
    with Client(alice, name="desk") as client:
        first = client.request("echo", b"once", key="k")
        assert (first.user, first.topic, first.payload) == ("operator", "echo", b"once")
        client.call(encode("echo", b"a second reply", first.reply_to, client.session))
        assert client.request("echo", b"once", key="k") == first
    with Client(alice, name="desk") as client:
        assert client.request("echo", b"once", key="k") == first


def test_a_keyed_retry_waits_for_a_reply_that_does_not_exist_yet(alice: ClientConfig):
    with Client(alice) as client, Client(alice) as replier, ThreadPoolExecutor(1) as pool:
        seq = client.publish("late", b"", key="k")
        with pytest.raises(NoAnswer, match=f"seq {seq}"):
            client.request("late", b"", key="k", timeout_s=0.1)
        reply = pool.submit(client.request, "late", b"", key="k")
        replier.call(encode("late", b"now", seq, client.session))
        assert reply.result().payload == b"now"


def test_a_publisher_is_served_nothing_but_its_own_replies(alice: ClientConfig, operator: ClientConfig):
    bus = VenueBus(None, None, alice)
    with Client(alice) as client, Client(operator, name="secret") as other:
        own = BusRequest(True, (), client.session)
        for change in {"recipient": other.session}, {"recipient": 0}, {"topics": ("echo",)}, {"is_selective": False}:
            with pytest.raises(FollowRefused, match="observe"), bus.follow(1, None, own._replace(**change)) as refused:
                refused.wait(TIMEOUT_S)
        other.request("echo", b"secret")
        reply = client.request("echo", b"")
        with bus.follow(1, None, own) as follower:
            for _ in range(3):  # from the log, and then live
                batch = follower.wait(TIMEOUT_S)
                assert batch.rows["seq"].tolist() == [reply.seq]
                assert b"secret" not in batch.commands + batch.attribution
                other.request("echo", b"secret")
                reply = client.request("echo", b"")


def test_only_a_repeated_request_needs_a_recorder(tmp_path: Path, aeron_dir: str):
    with (
        ThreadedVenue(tmp_path, aeron_dir, is_recorded=False),
        Client(ClientConfig(aeron_dir=aeron_dir, recorder="")) as client,
    ):
        with pytest.raises(NoAnswer, match="check that a service runs"):
            client.request("echo", b"", timeout_s=0.05, key="k")
        with pytest.raises(NoRecorder, match="none is configured"):
            client.request("echo", b"", key="k")
