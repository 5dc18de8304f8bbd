"""`publish` and `publish_many` of the blocking and the asyncio client, against a real node."""

import asyncio
import signal
import threading
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import repeat
from pathlib import Path

import pytest

from seriatim import subscribe
from seriatim.client import AsyncClient, Client, Link
from seriatim.cluster.clients import venue_config
from seriatim.engine import EventKind, Side
from seriatim.errors import CommandRejected, Disconnected, OutcomeUnknown, PublishIncomplete
from seriatim.schemas import RejectReason
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import order, popen, small_node, suspended
from tests.bus.either_client import client, client_class, venue  # noqa: F401
from tests.bus.messages import logged, numbered
from tests.cluster.cluster_help import new_cluster
from tests.waiting import TIMEOUT_S, wait_for

# ruff: noqa: F811
blocking_only = pytest.mark.parametrize("client_class", [Client], indirect=True, ids=["blocking"])


def test_a_message_gets_its_seq_and_a_repeated_key_gets_the_first(client: Client, venue: SupervisedNode):
    payloads = [b"", bytearray(b"a"), memoryview(b"abc")[::2], order(1), bytes(16_000)]
    seqs = [client.publish("single", payload) for payload in payloads]
    keyed = client.publish("single", b"once", key="k")
    assert client.publish("single", b"once", key="k") == client.publish_many("single", [b"once"], key="k") == keyed
    with pytest.raises(CommandRejected, match="use a new key") as rejected:
        client.publish("single", b"other", key="k")
    assert rejected.value.reason == RejectReason.KEY_REUSED
    assert logged(venue, "single") == {**dict(zip(seqs, map(bytes, payloads), strict=True)), keyed: b"once"}
    client.publish_many("kinds", payloads)
    assert list(logged(venue, "kinds").values()) == list(map(bytes, payloads))


def test_invalid_arguments_send_nothing(client: Client):
    for topic in ("", "é" * 33, "a\nb"):
        for publish, payload in ((client.publish, b""), (client.publish_many, [])):
            with pytest.raises(ValueError, match="1 to 64 bytes"):
                publish(topic, payload)
    with pytest.raises(ValueError, match="16001 bytes, and the limit is 16000"):
        client.publish("t", bytes(16_001))
    for payloads in (b"one", "text", 3):
        with pytest.raises(TypeError, match="iterable of payloads"):
            client.publish_many("t", payloads)
    assert (client.publish_many("t", []), client.next_number) == (0, 1)


def test_a_batch_above_the_window_leaves_only_other_events_for_poll(client: Client, venue: SupervisedNode):
    payloads = numbered(70_000)
    client.submit(order(1, Side.BUY))
    client.submit(order(2, Side.SELL))
    last = client.publish_many("many", iter(payloads))
    assert client.poll()["kind"].tolist() == [EventKind.ACCEPTED] * 2 + [EventKind.FILLED] * 2
    assert client.last_event.number == 70_004
    messages = logged(venue, "many")
    assert (list(messages.values()), max(messages)) == (payloads, last)


@pytest.mark.parametrize(("invalid", "cause"), [(bytes(16_001), ValueError), ("text", TypeError)], ids=["long", "str"])
def test_a_keyed_batch_continues_after_an_invalid_payload(
    client: Client, venue: SupervisedNode, invalid: bytes, cause: type
):
    topic, payloads = cause.__name__, numbered(500)
    with pytest.raises(PublishIncomplete, match=r"published: 300, up to seq \d+. No others") as stopped:
        client.publish_many(topic, [*payloads[:300], invalid, b"never"], key="batch")
    assert (stopped.value.published, stopped.value.sent, type(stopped.value.__cause__)) == (300, 300, cause)
    assert client.publish_many(topic, payloads, key="batch") == client.publish_many(topic, payloads, key="batch")
    with pytest.raises(PublishIncomplete, match=r"use a new key.*rejected: 1") as stopped:
        client.publish_many(topic, [*payloads[:7], b"changed", *payloads[8:]], key="batch")
    assert (stopped.value.published, stopped.value.rejected) == (7, 1)
    assert (list(logged(venue, topic).values()), len(client.poll())) == (payloads, 0)


def test_a_batch_to_a_silent_node_holds_at_most_8_mib_and_reports_it(venue: SupervisedNode):
    with Client(venue.client_config(timeout_s=1.0)) as client:
        with suspended(venue), pytest.raises(PublishIncomplete, match="perhaps published: 524") as stopped:
            client.publish_many("silent", repeat(bytes(16_000), 2_000))
        assert (stopped.value.published, type(stopped.value.__cause__)) == (0, OutcomeUnknown)
        assert next(client.events(timeout_s=TIMEOUT_S))["number"][0] == 1


@blocking_only
def test_a_generator_may_pause_and_use_the_client(client: Client, venue: SupervisedNode):
    def payloads() -> Iterator[bytes]:
        yield from numbered(10)
        wait_for(lambda: len(logged(venue, "slow")) == 10)
        assert client.call(order(1, price=1))["kind"].tolist() == [EventKind.ACCEPTED]
        client.close()
        client.connect()
        yield b"never"

    with pytest.raises(PublishIncomplete) as stopped:
        client.publish_many("slow", payloads())
    assert (stopped.value.published, stopped.value.sent, type(stopped.value.__cause__)) == (10, 10, Disconnected)


@blocking_only
def test_an_interrupt_notes_the_exact_count(client: Client, venue: SupervisedNode, monkeypatch: pytest.MonkeyPatch):
    def payloads() -> Iterator[bytes]:
        yield b""
        threading.Timer(0.002, signal.raise_signal, [signal.SIGINT]).start()
        yield from repeat(b"", 20_000_000)

    monkeypatch.setattr("seriatim.client._publishing.INTERRUPT_GRACE_S", 60)
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt) as interrupt:
            client.publish_many("interrupted", payloads())
    finally:
        signal.signal(signal.SIGINT, previous)
    seqs = logged(venue, "interrupted")
    assert interrupt.value.__notes__ == [f"Messages published: {len(seqs)}, up to seq {max(seqs)}. No others were sent"]


@blocking_only
def test_threads_share_the_sessions_of_a_link(venue: SupervisedNode):
    payloads = numbered(5_000, 300)
    with Link(venue.client_config()) as link, ThreadPoolExecutor(3) as pool:
        sessions = link.session(), link.session()
        lasts = list(pool.map(lambda n: sessions[n % 2].publish_many(f"thread {n}", payloads), range(3)))
        assert [len(session.poll()) for session in sessions] == [0, 0]
    for n, last in enumerate(lasts):
        messages = logged(venue, f"thread {n}")
        assert (list(messages.values()), max(messages)) == (payloads, last)


@blocking_only
def test_tasks_run_beside_a_batch_and_can_cancel_it(venue: SupervisedNode):
    async def payloads() -> AsyncIterator[bytes]:
        for payload in numbered(3):
            await asyncio.sleep(0)
            yield payload

    async def run() -> None:
        async with AsyncClient(venue.client_config()) as client:
            endless = asyncio.create_task(client.publish_many("endless", repeat(b"", 20_000_000)))
            await asyncio.gather(client.publish_many("task", payloads()), client.call(order(1, price=1)))
            assert endless.cancel()
            with pytest.raises(asyncio.CancelledError, match="Messages published"):
                await endless

    asyncio.run(run())
    assert list(logged(venue, "task").values()) == numbered(3)


@pytest.mark.system
def test_a_venue_at_logic_version_7_asks_for_an_upgrade(journal: Path):
    with small_node(journal, None, "--logic-version", "7") as node, Client(node.client_config()) as client:
        with pytest.raises(CommandRejected, match="logic version 8"):
            client.publish("t", b"")
        with pytest.raises(PublishIncomplete, match="logic version 8") as stopped:
            client.publish_many("t", repeat(b"", 1_000_000))
        assert 0 < stopped.value.sent == stopped.value.rejected < client.window


@pytest.mark.system
@pytest.mark.parametrize(("count", "size_bytes"), [(70_000, 32), (2_000, 16_000)])
def test_a_batch_continues_when_the_leader_is_killed(tmp_path: Path, aeron_dir: str, count: int, size_bytes: int):
    payloads = numbered(count, size_bytes)

    def with_a_kill() -> Iterator[bytes]:
        yield from payloads[: count // 2]
        popen(leader).kill()
        yield from payloads[count // 2 :]

    with new_cluster(tmp_path) as cluster:
        leader = cluster.leader()
        config = replace(venue_config(**cluster.connection(aeron_dir)), timeout_s=TIMEOUT_S, reconnect_s=TIMEOUT_S)
        with Client(config) as client:
            last = client.publish_many("t", with_a_kill())
            assert not {EventKind.ADMINISTERED, EventKind.OUTCOME} & set(client.poll()["kind"].tolist())
        survivor = next(member for member in cluster.members if member is not leader)
        with subscribe("t", journal=survivor.journal, config=config) as subscription:
            messages = [subscription.receive(TIMEOUT_S) for _ in payloads]
    assert ([message.payload for message in messages], messages[-1].seq) == (payloads, last)
