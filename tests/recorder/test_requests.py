"""A requester gets its replies from a recorder, which shows it nothing else."""

import asyncio
import signal
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim import AsyncClient, Client, ClientConfig
from seriatim.auth.users import User
from seriatim.errors import Disconnected, FollowRefused, NoAnswer
from seriatim.recorder.follow import subscription
from seriatim.recorder.follow.bus import VenueBus
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.schemas import Roles
from tests.bus.bus_help import external_driver
from tests.recorder.recorder_help import recorder_counters, running
from tests.recorder.subscriber_help import echoing
from tests.waiting import TIMEOUT_S, wait_for

KEY = b"k" * 32
ALICE = User("alice", b"a" * 32, Roles.PUBLISH)


@pytest.fixture(scope="module")
def operator(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClientConfig]:
    with external_driver() as aeron_dir, running(tmp_path_factory.mktemp("bus"), aeron_dir, key=KEY, users=(ALICE,)):
        config = ClientConfig(aeron_dir=aeron_dir, key=KEY, timeout_s=TIMEOUT_S)
        with echoing(config):
            yield config


@pytest.fixture
def alice(operator: ClientConfig) -> ClientConfig:
    return replace(operator, user=ALICE.name, key=ALICE.key)


def test_threads_share_one_stream_and_each_gets_its_reply(alice: ClientConfig):
    sent = [b"%d" % index for index in range(100)]
    with Client(alice) as client, ThreadPoolExecutor(4) as pool:
        assert client.request("echo", b"").user == "operator"
        with patch.object(subscription, "subscribe_to_replies", side_effect=AssertionError("a second stream")):
            assert list(pool.map(lambda payload: client.request("echo", payload).payload, sent)) == sent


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


def test_a_keyed_retry_finds_the_earlier_reply(alice: ClientConfig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.client._replies.KEPT_MAX", 1)
    with Client(alice, name="desk") as client:
        first = client.request("echo", b"once", key="k")
        assert client.request("echo", b"once", key="k") == first
        client.request("echo", b"evicts it")
        assert client.request("echo", b"once", key="k") == first
    with Client(alice, name="desk") as client:
        assert client.request("echo", b"once", key="k") == first


def test_an_idle_requester_frees_its_slot(alice: ClientConfig, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.client._replies.IDLE_S", 0.0)
    with Client(alice) as client:
        client.request("echo", b"")
        wait_for(lambda: not client._replies._is_running and recorder_counters(alice.aeron_dir)["followers"] == 1)
        assert client.request("echo", b"again").payload == b"again"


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


def test_the_timeout_names_a_missing_recorder(tmp_path: Path, aeron_dir: str):
    with (
        running(tmp_path, aeron_dir, is_recorded=False),
        Client(ClientConfig(aeron_dir=aeron_dir, recorder="")) as client,
        pytest.raises(NoAnswer, match=r"none is configured|no recorder has responded"),
    ):
        client.request("echo", b"", timeout_s=0.05)
