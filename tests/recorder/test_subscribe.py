"""A subscriber receives each message once and in order, from every source and every kind of start."""

import asyncio
import json
import random
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from seriatim import Client, ClientConfig, RecorderConfig, SequencedMessage, subscribe, subscribe_async
from seriatim.engine import NewOrder, Side
from seriatim.errors import ConfigError, NoRecorder, PositionGone
from seriatim.journal import JournalClosed
from seriatim.journal.storage.bounds import journal_start
from seriatim.recorder.follow import LogPosition
from seriatim.recorder.follow.bus import VenueBus
from seriatim.recorder.follow.bus_request import BusRequest
from seriatim.recorder.follow.subscription import follow_bus
from tests.bus.bus_help import external_driver, instrument
from tests.recorder.recorder_help import record_once, remove_segments
from tests.recorder.subscriber_help import payloads, take
from tests.venue import RecorderThread, ThreadedVenue
from tests.waiting import TIMEOUT_S, wait_for


@dataclass
class Venue:
    folder: Path
    client: Client

    def source(self, name: str) -> dict[str, Any]:
        return {"config": self.client.config} | ({} if name == "remote" else {name: self.folder / name})


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Venue]:
    folder = tmp_path_factory.mktemp("bus")
    with (
        external_driver() as aeron_dir,
        ThreadedVenue(folder, aeron_dir),
        Client(ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S)) as client,
    ):
        client.call(instrument())
        yield Venue(folder, client)


@pytest.fixture(params=["journal", "log", "remote"])
def source(request: pytest.FixtureRequest, venue: Venue) -> dict[str, Any]:
    return venue.source(request.param)


@pytest.fixture
def topic(request: pytest.FixtureRequest) -> str:
    return request.node.name[-60:]


def test_each_kind_of_start_selects_its_first_message(venue: Venue, source: dict, topic: str):
    seqs = [venue.client.publish(name, b"%d" % index) for index, name in enumerate([topic, "other", topic, topic])]
    with subscribe(topic, **source) as subscription:
        first, second, third = take(subscription, 3)
    assert first == SequencedMessage(seqs[0], first.time_ns, topic, b"0", venue.client.session, "operator")
    time = datetime.fromtimestamp(0, UTC) + timedelta(microseconds=third.time_ns // 1_000)
    for start, expected in (seqs[1], second), (time, third):
        with subscribe(topic, start=start, **source) as subscription:
            assert take(subscription, 1) == [expected]
    with subscribe(start="now", **source) as subscription:
        now = subscription.position
        assert subscription.receive(0) is None
        venue.client.publish("other", b"new")
        assert payloads(subscription, 1) == [b"new"]
    with subscribe(start=now, **source) as subscription:
        assert payloads(subscription, 1) == [b"new"]


def test_messages_and_fills_share_one_order_and_each_has_its_position(venue: Venue, source: dict, topic: str):
    client = venue.client
    client.call(NewOrder(client.next_number, 1, Side.BUY, quantity=1, price=100))
    start = client.publish(topic, b"before")
    client.call(NewOrder(client.next_number, 1, Side.SELL, quantity=1, price=100))
    client.publish("other", b"")
    client.publish(topic, b"after")
    kinds = []
    for _ in range(4):
        with subscribe(topic, start=start, events=True, **source) as subscription:
            [item] = take(subscription, 1)
        kinds.append(item.payload if isinstance(item, SequencedMessage) else type(item.event).__name__)
        start = LogPosition(*json.loads(json.dumps(subscription.position)))
    assert kinds == [b"before", "Accepted", "Filled", b"after"]


def test_the_position_advances_on_a_quiet_topic(venue: Venue, source: dict, topic: str):
    with subscribe(topic, start="now", **source) as subscription:
        for _ in range(2):  # the second time on the live stream
            seq = venue.client.publish("other", b"")
            wait_for(lambda seq=seq: subscription.receive_many(0.05) == [] and subscription.position.seq >= seq)
    venue.client.publish(topic, b"next")
    with subscribe(topic, start=subscription.position, **source) as resumed:
        assert payloads(resumed, 1) == [b"next"]


def test_the_recorder_sends_only_the_wanted_topic(venue: Venue, topic: str):
    client, bus = venue.client, VenueBus(None, None, venue.client.config)
    with bus.follow(client.publish("other", b"unwanted"), None, BusRequest(True, (topic,))) as follower:
        for _ in range(3):
            client.publish("other", b"unwanted")
            seq, batch = client.publish(topic, b""), follower.wait(TIMEOUT_S)
            assert batch.rows["seq"].tolist() == [seq]
            assert b"unwanted" not in batch.commands


def test_more_topics_than_a_request_holds(venue: Venue):
    topics = [f"{index:064}" for index in range(2_000)]
    with subscribe(*topics, start=venue.client.publish("other", b""), **venue.source("remote")) as subscription:
        venue.client.publish(topics[-1], b"last")
        assert payloads(subscription, 1) == [b"last"]


def test_an_interrupt_loses_no_batch_and_stop_ends_a_wait(venue: Venue, topic: str):
    with subscribe(topic, start=venue.client.publish(topic, b"kept"), **venue.source("journal")) as subscription:
        interrupt = patch("seriatim.recorder.follow.subscription.select_items", side_effect=KeyboardInterrupt)
        with interrupt, pytest.raises(KeyboardInterrupt):
            subscription.receive(TIMEOUT_S)
        assert payloads(subscription, 1) == [b"kept"]
        with ThreadPoolExecutor(1) as pool:
            rest = pool.submit(list, subscription)
            subscription.stop()
            assert rest.result(TIMEOUT_S) == []
    with pytest.raises(JournalClosed):
        subscription.receive(0)


def test_an_async_wait_that_is_cancelled_loses_nothing(venue: Venue, topic: str):
    async def main() -> None:
        async with subscribe_async(topic, start="now", **venue.source("remote")) as subscription:
            assert await subscription.receive(0.01) is None
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(anext(subscription), 0.01)
            last_seq = venue.client.publish_many(topic, [b"1", b"2"])
            first = await anext(subscription)
            assert first.payload == b"1"
            assert first.seq <= subscription.position.seq < last_seq
            assert [message.payload for message in await subscription.receive_many(TIMEOUT_S)] == [b"2"]
        assert [message async for message in subscription] == []

    asyncio.run(main())


def test_a_record_in_pieces_arrives_whole(venue: Venue, topic: str, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.recorder.replay.session.PIECE_ROWS", 1)
    client, start = venue.client, venue.client.publish(topic, bytes(1_000))
    client.call(NewOrder(client.next_number, 1, Side.BUY, quantity=1, price=100))
    seq = int(client.call(NewOrder(client.next_number, 1, Side.SELL, quantity=1, price=100))["seq"][0])
    with subscribe(topic, start=start, **venue.source("remote")) as subscription:
        assert payloads(subscription, 1) == [bytes(1_000)]
    with follow_bus(seq, **venue.source("remote")) as follower:
        assert follower.wait(TIMEOUT_S).rows["index"].tolist() == [0, 1]


def test_a_burst_of_the_largest_payloads_outruns_ring_and_stream(venue: Venue, source: dict, topic: str):
    sent = [random.Random(index).randbytes(16_000) for index in range(700)]
    with subscribe(topic, start=venue.client.publish(topic, b""), **source) as subscription:
        take(subscription, 1)
        assert subscription.receive(0.05) is None
        venue.client.publish_many(topic, sent)
        assert payloads(subscription, len(sent)) == sent


def test_now_excludes_what_a_lagging_recorder_has_yet_to_record(tmp_path: Path, aeron_dir: str):
    config, journal, log = ClientConfig(aeron_dir=aeron_dir), tmp_path / "journal", tmp_path / "log"
    with ThreadedVenue(tmp_path, aeron_dir, is_recorded=False), Client(config) as client:
        record_once(journal, log)
        client.publish("news", b"old")
        with patch.dict("os.environ", AERON_DIR=str(tmp_path / "none")), pytest.raises(ConfigError, match="may lag"):
            subscribe(start="now", log=log)
        with (
            patch.dict("os.environ", AERON_DIR=aeron_dir),
            subscribe(start="now", log=log) as by_node,
            subscribe(start="now", log=log, journal=journal) as by_journal,
        ):
            client.publish("news", b"new")
            with RecorderThread(RecorderConfig(journal=journal, log=log, aeron_dir=aeron_dir)):
                assert payloads(by_node, 1) == payloads(by_journal, 1) == [b"new"]


def test_only_the_beginning_skips_truncated_history(venue_folder: Path):
    remove_segments(journal := venue_folder / "journal", 2)
    with subscribe(events=True, journal=journal) as subscription:
        assert take(subscription, 1)[0].seq >= journal_start(journal) > 1
    for start in 1, datetime(2000, 1, 1, tzinfo=UTC):
        with pytest.raises(PositionGone):
            subscribe(start=start, journal=journal)


def test_a_time_just_after_the_start_of_a_truncated_event_log_is_found(venue_folder: Path):
    remove_segments(venue_folder / "journal", 2)
    record_once(venue_folder / "journal", log := venue_folder / "later")
    with subscribe(events=True, log=log) as subscription:
        first = take(subscription, 1)[0]
    time = datetime.fromtimestamp(0, UTC) + timedelta(microseconds=first.time_ns // 1_000 + 1)
    with subscribe(start=time, events=True, log=log) as subscription:
        assert take(subscription, 1)[0].seq > first.seq > 1


def test_a_missing_recorder_is_reported(venue: Venue):
    with pytest.raises(NoRecorder, match="none is configured"):
        subscribe(config=replace(venue.client.config, recorder=""))


@pytest.mark.parametrize(
    ("topic", "start"), [("", 1), (["a"], 1), ("a", 0), ("a", "end"), ("a", datetime.fromisoformat("2026-01-01"))]
)
def test_invalid_arguments_are_rejected(tmp_path: Path, topic: Any, start: Any):
    with pytest.raises(ConfigError):
        subscribe(topic, start=start, journal=tmp_path)


def test_a_remote_follower_of_events_that_names_its_topics_gets_no_other_messages(venue: Venue, topic: str):
    first = venue.client.publish(topic, b"first")
    venue.client.publish_many("flood", [b"unwanted"] * 100)
    last, commands = venue.client.publish(topic, b"last"), b""
    with VenueBus(None, None, venue.client.config).follow(first, None, BusRequest(False, (topic,))) as follower:
        while follower.next_seq <= last:
            commands += follower.wait(TIMEOUT_S).commands
    assert [word in commands for word in (b"first", b"unwanted", b"last")] == [True, False, True]
