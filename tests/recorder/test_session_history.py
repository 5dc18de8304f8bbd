"""A gateway rereads its client's events and commands, even after the journal was truncated."""

import struct
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import numpy as np
import pytest

from seriatim._common.log import Log
from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.auth.users import User
from seriatim.client import Client
from seriatim.client.history import SessionHistory
from seriatim.config import IPC, ClientConfig, RecorderConfig
from seriatim.engine import EVENT
from seriatim.errors import FollowRefused, NoRecorder, PositionGone
from seriatim.journal import EventLogDamaged
from seriatim.journal.format.layout import segment_path
from seriatim.journal.storage.bounds import journal_start
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.recorder import Recorder
from seriatim.recorder.replay.session import TIME_SLICE_S
from seriatim.recorder.replay.session_source import SessionSource
from seriatim.recorder.truncation.truncate import truncate
from seriatim.schemas import Boolean, FollowEnd, Roles, SetNumbers, Side
from seriatim.sequencer.service.quota import SendQuota
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, flow, instrument, order
from tests.files import flip_all
from tests.recorder.recorder_help import WatchedRecorder, node_without_ticks, record_once
from tests.venue import RecorderThread, ThreadedVenue
from tests.waiting import TIMEOUT_S, wait_for

COMMAND_HEADER = struct.Struct("<QII")
"""The header of a command body: its seq, its length, and padding."""


class Collected:
    """Collects the output of a `SessionHistory`."""

    def __init__(self) -> None:
        self.rows = np.zeros(0, EVENT)
        self.bodies: dict[int, bytes] = {}
        """Command bodies by seq."""

    def __call__(self, first_event: int, rows: memoryview, commands: memoryview) -> None:
        self.first_event = first_event - len(self.rows)
        events = np.frombuffer(rows, EVENT)
        assert events.flags.aligned, "native code reads them in place"
        self.rows = np.concatenate((self.rows, events))
        while commands:
            seq, length, zero = COMMAND_HEADER.unpack_from(commands)
            assert zero == 0
            self.bodies[seq] = bytes(commands[COMMAND_HEADER.size : COMMAND_HEADER.size + length])
            commands = commands[COMMAND_HEADER.size + -(-length // 8) * 8 :]

    def gateway_fields(self) -> list[bytes]:
        """For each event, the gateway fields at the end of the command that it responds to."""
        fields = [self.bodies.get(seq, b"").rpartition(b"|")[2] for seq in self.rows["seq"].tolist()]
        return [text if number else b"" for text, number in zip(fields, self.rows["number"].tolist(), strict=True)]


@contextmanager
def history(config: ClientConfig, session: int, first: int, last: int) -> Iterator[tuple[SessionHistory, Collected]]:
    received = Collected()
    query = SessionHistory(config, session, first, last, received)
    try:
        yield query, received
    finally:
        query.close()


def read(config: ClientConfig, session: int, first: int, last: int) -> Collected:
    """Read a range of events completely."""
    with history(config, session, first, last) as (query, received):
        wait_for(query.poll)
    assert (received.first_event, len(received.rows)) == (first, last + 1 - first)
    return received


def with_fields(command: object, fields: bytes) -> bytes:
    """A command followed by gateway fields."""
    return bytes(command) + b"|" + fields


def trade(client: Client, other: Client) -> list[bytes]:
    """Trade between both clients. Return the gateway fields expected for each of `client`'s events."""
    client.call(instrument())
    client.call(with_fields(order(1, Side.SELL, 100, 5), b"first"), next_in=7)
    other.call(with_fields(order(1, Side.BUY, 100, 2), b"another's"))
    client.call(order(2, Side.SELL, 101, 5))
    client.call(with_fields(order(3, Side.BUY, 101, 8), b"with itself"))
    client.call(with_fields(SetNumbers(next_in=9, restarts=Boolean.FALSE), b"said"))
    other.call(with_fields(order(2, Side.BUY, 1, 2), b"another's"))
    self_trade = b"", b"with itself"  # a self-trade: as the maker, then as the taker
    return [b"", b"first", b"", b"", self_trade[1], *self_trade, *self_trade, b"said"]


@pytest.mark.system
def test_each_event_comes_with_its_command_even_after_truncation(tmp_path: Path):
    journal, log = tmp_path / "journal", tmp_path / "log"
    with SupervisedNode(journal, options=SMALL_SEGMENTS) as venue, Client(venue.client_config()) as client:
        with Client(venue.client_config()) as other:
            fields = trade(client, other)
        session, last = client.session, len(fields)
        venue.stop()
    for _ in range(4):
        write_snapshot(journal)
        with node_without_ticks(journal) as client:
            client.call(order(1))
    record_once(journal, log)
    assert truncate(journal, Log("seriatim.test")).removed
    assert journal_start(journal) > last
    with (
        SupervisedNode(journal, options=SMALL_SEGMENTS) as venue,
        WatchedRecorder(journal, log, venue.aeron_dir) as recorder,
    ):
        config = venue.client_config(recorder=IPC)
        assert read(config, session, 1, last).gateway_fields() == fields
        recorder.stop()
        recorder.start()
        assert read(config, session, 6, 8).gateway_fields() == fields[5:8], "from one event of a command to another"
        recorder.stop()
        with (
            WatchedRecorder(journal, tmp_path / "late log", venue.aeron_dir),
            history(config, session, 1, last) as (query, _),
            pytest.raises(PositionGone) as raised,
        ):
            wait_for(query.poll)
        assert raised.value.seq == last + 1, "a log that began later has nothing of this session"


@pytest.mark.system
def test_a_pool_outlasts_a_restart_of_its_recorder(tmp_path: Path, aeron_dir: str):
    received = Collected()
    with SupervisedNode(tmp_path / "journal", aeron_dir=aeron_dir, options=SMALL_SEGMENTS) as venue:
        config = venue.client_config(recorder=IPC)
        with (
            Client(config) as client,
            WatchedRecorder(venue.journal, tmp_path / "log", aeron_dir) as recorder,
            closing(RecorderConnectionPool()) as pool,
        ):
            for event, restart in enumerate((recorder.stop, recorder.kill, lambda: None), 1):
                client.call(order(event))
                wait_for(SessionHistory(config, client.session, event, event, received, lines=pool).poll)
                restart()
                recorder.start()
            assert len(received.rows) == 3


@pytest.mark.system
def test_a_query_fails_if_the_row_sizes_differ(tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("seriatim.client._session_orders.LIVE_ORDER", np.dtype("V8"))
    with (
        ThreadedVenue(tmp_path, aeron_dir),
        Client(ClientConfig(aeron_dir=aeron_dir, recorder=IPC)) as client,
        pytest.raises(FollowRefused) as refused,
    ):
        client.orders()
    assert refused.value.reason is FollowEnd.UNSUPPORTED_VERSION


@pytest.mark.system
def test_a_damaged_command_is_never_returned_and_is_rebuilt(tmp_path: Path):
    journal, log = tmp_path / "journal", tmp_path / "log"
    with SupervisedNode(journal, options=SMALL_SEGMENTS) as venue, Client(venue.client_config()) as client:
        client.call(with_fields(order(1), b"unmistakable"))
        session = client.session
        venue.stop()
    record_once(journal, log)
    flip_all(segment_path(log, 1), b"unmistakable")
    with EventLog(log) as events, pytest.raises(EventLogDamaged, match=r"checksum.*restart the recorder"):
        events.session_events(session, 1)
    _, log_lines = record_once(journal, log)
    assert any("event log damaged" in line["event"] for line in log_lines)
    with EventLog(log) as events:
        received = events.session_events(session, 1)
        assert received is not None
        assert b"unmistakable" in received.commands


@pytest.mark.system
def test_reading_a_quiet_session_skips_the_records_of_other_sessions(tmp_path: Path, aeron_dir: str):
    journal, folder = tmp_path / "journal", tmp_path / "log"
    with (
        SupervisedNode(journal, aeron_dir=aeron_dir, options=SMALL_SEGMENTS) as venue,
        Recorder(RecorderConfig(journal=journal, log=folder, aeron_dir=aeron_dir)) as recorder,
        Client(venue.client_config()) as busy,
        Client(venue.client_config()) as quiet,
        EventLog(folder) as log,
    ):

        def record(events: np.ndarray) -> None:
            wait_for(lambda: not recorder.do_work() and log.next_seq > events["seq"][0])

        record(busy.call(instrument()))
        for number in range(1, 6):
            record(quiet.call(with_fields(order(number, price=1), b"%d" % number)))
            busy.send(flow(1_000 * number, 999, number))
            busy.wait_all()
            record(busy.call(order(number)))
        batch = log.session_events(quiet.session, 1, 100 * EVENT.itemsize)
    received = Collected()
    received(batch.first_event, memoryview(batch.rows.tobytes()), memoryview(batch.commands))
    assert received.gateway_fields() == [b"1", b"2", b"3", b"4", b"5"]


@pytest.mark.system
def test_a_slow_recorder_gives_responses_as_much_time_as_its_other_work(
    copied: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    reads, read_batch = [], SessionSource.messages

    def read_slowly(*arguments):
        reads[-1] += 1
        time.sleep(TIME_SLICE_S)
        return read_batch(*arguments)

    def has_read_twice() -> bool:
        time.sleep(20 * TIME_SLICE_S)
        reads.append(0)
        recorder.do_work()
        return query.poll() or reads[-1] > 1

    monkeypatch.setattr(SessionSource, "messages", read_slowly)
    settings = RecorderConfig(journal=copied / "journal", log=copied / "log", aeron_dir=aeron_dir, serve=(IPC,))
    config = ClientConfig(aeron_dir=aeron_dir, recorder=IPC)
    with Recorder(settings) as recorder, history(config, 1, 1, 2**32) as (query, _):
        wait_for(has_read_twice)


@pytest.mark.system
def test_a_history_resumes_when_the_recorder_restarts(tmp_path: Path, aeron_dir: str):
    count = 6_000  # more than fit in one message
    with SupervisedNode(tmp_path / "journal", aeron_dir=aeron_dir, options=SMALL_SEGMENTS) as venue:
        config = venue.client_config(recorder=IPC)
        with Client(config) as client:
            client.call(instrument())
            for cl_ord_id in range(1, count + 1):
                client.submit(with_fields(order(cl_ord_id), b"%d" % cl_ord_id + b" " * 200))
            client.wait_all()
            session, last = client.session, client.last_event.number
        options = "--follower-mib-per-s", "1"
        with (
            WatchedRecorder(venue.journal, tmp_path / "log", aeron_dir, *options) as recorder,
            history(config, session, 1, last + 1) as (query, received),
        ):
            wait_for(lambda: query.poll() or len(received.rows))
            recorder.kill()
            assert 0 < len(received.rows) < last, "it was killed in the middle"
            recorder.start()
            with Client(config, session=session) as client:
                client.call(with_fields(order(count + 1), b"%d" % (count + 1)))
            wait_for(query.poll)
    assert received.rows["cl_ord_id"].tolist() == list(range(count + 2))
    assert list(map(int, received.gateway_fields()[1:])) == list(range(1, count + 2))


def test_a_history_query_without_permission_or_recorder_raises(tmp_path: Path, aeron_dir: str):
    users = User("desk", b"desk's", Roles.TRADE), User("rival", b"rival's", Roles.TRADE | Roles.OBSERVE)
    rival = ClientConfig(user="rival", key=b"rival's", aeron_dir=aeron_dir, recorder=IPC)
    with (
        ThreadedVenue(tmp_path, aeron_dir, key=b"venue", users=users),
        Client(ClientConfig(user="desk", key=b"desk's", aeron_dir=aeron_dir)) as desk,
    ):
        desk.call(order(1))
        with history(rival, desk.session, 1, 1) as (query, _), pytest.raises(FollowRefused) as refused:
            wait_for(query.poll)
        assert refused.value.reason is FollowEnd.NOT_ALLOWED
    for recorder in (IPC, ""):
        config = ClientConfig(recorder=recorder, aeron_dir=aeron_dir, reconnect_s=1.0)
        with history(config, 1, 1, 1) as (query, _), pytest.raises(NoRecorder, match="recorder"):
            wait_for(query.poll)


@pytest.mark.system
def test_a_response_is_exempt_from_the_followers_rate_limit(
    copied: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    with EventLog(copied / "log") as log:
        last = 0
        while received := log.session_events(1, last + 1):
            last = received.next_event - 1
    bytes_per_s = 1 << 10
    assert last * EVENT.itemsize / bytes_per_s > 10 * TIMEOUT_S, "at this rate the response would time out"
    source = {"journal": copied / "journal", "log": copied / "log", "aeron_dir": aeron_dir}
    monkeypatch.setattr(
        "seriatim.recorder.replay.session.SendQuota", lambda _, stalled_s: SendQuota(bytes_per_s, stalled_s)
    )
    with RecorderThread(RecorderConfig(**source)):
        read(ClientConfig(aeron_dir=aeron_dir, recorder=IPC, timeout_s=TIMEOUT_S), 1, 1, last)
