"""Following over Aeron: keys, rate limits, slow and malformed peers, and recorder restarts."""

import os
import time
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Literal
from unittest.mock import Mock

import numpy as np
import pytest

import seriatim
from seriatim.aeron import Aeron, ExclusivePublication
from seriatim.auth._follow_proof import PROTOCOL_VERSION
from seriatim.config import FOLLOW_STREAM, IPC, RecorderConfig
from seriatim.engine.events import InstrumentDefined
from seriatim.errors import ConfigError, FollowRefused, LogRewound, NoAnswer, PositionGone
from seriatim.journal.storage.bounds import first_after_epoch, journal_end, journal_start
from seriatim.recorder.event_log import SequencedEvent
from seriatim.recorder.replay.session import CONNECT_TIMEOUT_S, ReplaySession
from seriatim.schemas import Connect, FollowContent, FollowEnd, FollowRequest
from seriatim.venue.supervisor.helpers import free_port
from tests.bus.bus_help import external_driver
from tests.recorder.recorder_help import (
    WatchedRecorder,
    caught_up,
    make_journal,
    recorder_counters,
    remove_segments,
    replayed_events,
    take_until,
)
from tests.refusals import has_reason
from tests.waiting import wait_for

KEY = b"between us"


@pytest.fixture(scope="module")
def serving(recorded: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The driver of a keyless recorder that serves `recorded` over IPC."""
    log = tmp_path_factory.mktemp("serving") / "log"
    rate = ("--follower-mib-per-s", "500")
    with external_driver() as folder, caught_up(recorded / "journal", log, folder, *rate):
        yield folder


@pytest.mark.system
def test_events_and_commands_arrive_complete_from_any_position(serving: str, recorded: Path):
    aeron_dir = serving
    all_events, end = replayed_events(recorded / "journal"), journal_end(recorded / "journal")
    position = all_events[all_events["index"] == 1][100]
    seq = int(position["seq"])
    for from_seq, from_index in ((1, 0), (seq, 1)):
        with seriatim.follow(from_seq, "events", channel=IPC, aeron_dir=aeron_dir, from_index=from_index) as follow:
            is_expected = (all_events["seq"] > from_seq) | (
                (all_events["seq"] == from_seq) & (all_events["index"] >= from_index)
            )
            assert np.array_equal(take_until(follow, end), all_events[is_expected])
            assert follow.end_seq == end
    with seriatim.follow(seq, channel=IPC, aeron_dir=aeron_dir) as follow:
        assert take_until(follow, end)["seq"].tolist() == list(range(seq, end + 1))
    with seriatim.follow(3, "events", channel=IPC, aeron_dir=aeron_dir) as follow:
        first = next(follow.objects())
        assert isinstance(first, SequencedEvent)
        assert isinstance(first.event, InstrumentDefined)
        assert first.event.instrument.symbol == "OAK"
    wait_for(lambda: recorder_counters(aeron_dir)["followers"] == 0)


def test_typed_errors_cross_the_wire(serving: str, recorded: Path):
    aeron_dir = serving
    epoch_start = first_after_epoch(recorded / "journal", 1)
    assert epoch_start is not None
    contents: tuple[Literal["order", "events"], ...] = ("order", "events")
    for content in contents:
        with pytest.raises(LogRewound) as rewound:
            seriatim.follow(epoch_start + 5, content, channel=IPC, aeron_dir=aeron_dir, epoch=1)
        assert rewound.value.seq == epoch_start
    with pytest.raises(FollowRefused, check=has_reason(FollowEnd.DENIED)):
        seriatim.follow(1, channel=IPC, aeron_dir=aeron_dir, key=b"wrong")
    with pytest.raises(NoAnswer, match="no recorder"):
        seriatim.follow(1, channel=f"aeron:udp?endpoint=127.0.0.1:{free_port()}", aeron_dir=aeron_dir, timeout_s=0.5)
    with pytest.raises(NoAnswer, match="no media driver"):
        seriatim.follow(1, channel=IPC, aeron_dir=str(recorded / "no-driver"), timeout_s=0.2)


@pytest.mark.system
def test_truncation_is_reported_over_the_wire(copied: Path, aeron_dir: str):
    port = free_port()
    channel, key_file = f"aeron:udp?endpoint=127.0.0.1:{port}", copied / "key"
    key_file.write_bytes(KEY)
    options = ("--serve", channel, "--key-file", str(key_file))
    with caught_up(copied / "journal", copied / "log", aeron_dir, *options):
        remove_segments(copied / "journal", kept=2)
        with pytest.raises(PositionGone) as raised:
            seriatim.follow(1, channel=channel, aeron_dir=aeron_dir, key=KEY)
        assert raised.value.seq == journal_start(copied / "journal") > 1
        with seriatim.follow(1, "events", channel=channel, aeron_dir=aeron_dir, key=KEY + b"\n") as follow:
            assert take_until(follow, 10)["seq"][0] == 3


@pytest.mark.system
def test_udp_needs_the_key(recorded: Path, tmp_path: Path, aeron_dir: str):
    channel = f"aeron:udp?endpoint=127.0.0.1:{free_port()}"
    with pytest.raises(ConfigError, match="needs a key"):
        RecorderConfig(journal=recorded / "journal", log=tmp_path / "log", serve=(channel,))
    key_file = tmp_path / "key"
    key_file.write_bytes(KEY)
    options = ("--serve", channel, "--key-file", str(key_file))
    end = journal_end(recorded / "journal")
    with caught_up(recorded / "journal", tmp_path / "log", aeron_dir, *options):
        for key in (b"", KEY + b"!"):
            with pytest.raises(FollowRefused) as refused:
                seriatim.follow(1, channel=channel, aeron_dir=aeron_dir, key=key)
            assert refused.value.reason == FollowEnd.DENIED
        with seriatim.follow(1, channel=channel, aeron_dir=aeron_dir, key=KEY) as follow:
            assert take_until(follow, end)["seq"].tolist() == list(range(1, end + 1))
        with seriatim.follow(1, "events", channel=channel, aeron_dir=aeron_dir, key=KEY) as follow:
            assert np.array_equal(take_until(follow, end), replayed_events(recorded / "journal"))


@pytest.mark.system
def test_only_users_with_the_observe_role_can_follow(copied: Path, aeron_dir: str):
    keys = {"desk": b"desk's", "control": b"control's", "": KEY}
    users = copied / "users.toml"
    for name, role in (("desk", "trade"), ("control", "observe")):
        (copied / f"{name}.key").write_bytes(keys[name])
        with users.open("a") as file:
            file.write(f'[{name}]\nkey-file = "{name}.key"\nroles = ["{role}"]\n')
    (copied / "venue.key").write_bytes(KEY)
    options = ("--key-file", str(copied / "venue.key"), "--users", str(users))
    with WatchedRecorder(copied / "journal", copied / "log", aeron_dir, *options) as recorder:
        recorder.await_serving()
        refusals = [("desk", "desk", FollowEnd.NOT_ALLOWED), ("control", "desk", FollowEnd.DENIED)]
        for user, key, reason in (*refusals, ("nobody", "", FollowEnd.DENIED)):
            with pytest.raises(FollowRefused) as refused:
                seriatim.follow(1, user=user, key=keys[key], channel=IPC, aeron_dir=aeron_dir)
            assert refused.value.reason == reason
        for user in ("control", ""):
            with seriatim.follow(1, user=user, key=keys[user], channel=IPC, aeron_dir=aeron_dir) as follow:
                assert take_until(follow, 5)["seq"][0] == 1


def test_a_peer_without_a_proof_or_with_malformed_messages_gets_no_data(serving: str):
    with Aeron(serving, name="stranger") as aeron:
        responses = aeron.add_subscription(IPC, 777_001)
        publication = aeron.add_exclusive_publication(IPC, FOLLOW_STREAM)
        wait_for(lambda: publication.is_connected)
        request = FollowRequest(
            correlation_id=1,
            from_seq=1,
            from_index=0,
            epoch=0,
            proof=bytes(32),
            content=FollowContent.ORDER,
            cluster=bytes(16),
        ).encode()
        connect = Connect(
            correlation_id=1, response_stream=777_001, protocol_version=PROTOCOL_VERSION, response_channel=IPC
        ).encode()
        unsupported_connect = Connect(
            correlation_id=1,
            response_stream=777_001,
            protocol_version=PROTOCOL_VERSION,
            response_channel="aeron:ipc?sparse=true",
        ).encode()
        for message in (b"", b"x", unsupported_connect, os.urandom(500), request, connect[:20], connect, request):
            wait_for(lambda message=message: publication.offer(message) >= 0)
        received: list[int] = []

        def ended() -> bool:
            responses.poll(lambda data, _: received.append(int.from_bytes(data[2:4], "little")))
            return len(received) == 2

        wait_for(ended)
        assert received == [21, 73]  # Challenge, FollowEnded


@pytest.mark.system
@pytest.mark.serial
def test_a_slow_consumer_blocks_no_other_follower_and_resumes_later(tmp_path: Path, aeron_dir: str):
    journal = tmp_path / "journal"
    make_journal(journal, commands=150_000)
    end = journal_end(journal)
    with caught_up(journal, tmp_path / "log", aeron_dir, "--follower-mib-per-s", "500") as recorder:
        with (
            seriatim.follow(1, "events", channel=IPC, aeron_dir=aeron_dir) as slow,
            seriatim.follow(1, "events", channel=IPC, aeron_dir=aeron_dir) as fast,
        ):
            wait_for(lambda: slow.poll() is not None)
            batches: list[np.ndarray] = []

            def read_until_eviction() -> list[dict[str, Any]]:
                evictions = recorder.logged("slow follower disconnected")
                if not evictions and (events := fast.poll()) is not None:
                    batches.append(events.rows)
                return evictions

            stalled_seq = wait_for(read_until_eviction)[0]["next_seq"]
            assert 1 < stalled_seq < end
            assert fast.next_seq > min(2 * stalled_seq, end), "the fast follower waited for the slow one's eviction"
            first, all_events = take_until(fast, end, earlier=batches), replayed_events(journal)
            resume_seq = slow.next_seq
            rest = take_until(slow, end)
        assert np.array_equal(first, all_events)
        assert np.array_equal(rest[rest["seq"] > resume_seq], all_events[all_events["seq"] > resume_seq])


def test_a_session_without_a_request_times_out_but_not_because_the_service_was_held_up(monkeypatch: pytest.MonkeyPatch):
    clock = SimpleNamespace(now_s=0.0, monotonic=lambda: clock.now_s)
    monkeypatch.setattr("seriatim.recorder.replay.session.time", clock)
    session = ReplaySession(Mock(ExclusivePublication), None, 1 << 20, lambda _: None)

    def has_ended_after(cycles: int, cycle_s: float) -> bool:
        for _ in range(cycles):
            clock.now_s += cycle_s
            session.do_work(end_seq=0)
        return session.ended

    assert not has_ended_after(1, 2 * CONNECT_TIMEOUT_S)
    assert has_ended_after(100, CONNECT_TIMEOUT_S / 100)


@pytest.mark.system
def test_one_follower_is_sent_no_more_than_its_rate(recorded: Path, tmp_path: Path, aeron_dir: str):
    size = replayed_events(recorded / "journal").nbytes
    with caught_up(recorded / "journal", tmp_path / "log", aeron_dir, "--follower-mib-per-s", "2"):
        started_at = time.monotonic()  # the recorder begins to send before `follow` returns
        with seriatim.follow(1, "events", channel=IPC, aeron_dir=aeron_dir) as follow:
            take_until(follow, journal_end(recorded / "journal"))
            rate = size / (time.monotonic() - started_at)
    assert rate < 1.5 * (2 << 20)


@pytest.mark.system
def test_followers_resume_when_the_recorder_restarts(recorded: Path, tmp_path: Path, aeron_dir: str):
    all_events, end = replayed_events(recorded / "journal"), journal_end(recorded / "journal")
    with (
        caught_up(recorded / "journal", tmp_path / "log", aeron_dir, "--follower-mib-per-s", "2") as recorder,
        seriatim.follow(1, "events", channel=IPC, aeron_dir=aeron_dir) as follow,
    ):
        before = take_until(follow, 5_000)
        resume_seq = int(follow.next_seq)
        for stop in (recorder.stop, recorder.kill):
            stop()
            recorder.start()
        after = take_until(follow, end)
    assert np.array_equal(before, all_events[all_events["seq"] <= 5_000])
    assert np.array_equal(after[after["seq"] >= resume_seq], all_events[all_events["seq"] >= resume_seq])
