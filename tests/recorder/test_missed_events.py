"""A reconnecting client gets its missed events exactly once and in order, or their count if they are unavailable."""

import json
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any, Self

import numpy as np
import pytest

from seriatim.auth.users import User
from seriatim.client import Client, Link
from seriatim.client.history import SessionHistory
from seriatim.config import IPC, ClientConfig, RecorderConfig
from seriatim.engine import EVENT, BustTrade, DropCopy, EventKind
from seriatim.errors import FollowRefused, LogRewound, PositionGone
from seriatim.journal import HistoryTruncated, JournalReader
from seriatim.journal.format.layout import segment_path
from seriatim.recorder.event_log import EventLog, reader
from seriatim.recorder.event_log.entries import SegmentFile
from seriatim.recorder.event_log.layout import segments
from seriatim.recorder.replay.session_source import SessionSource
from seriatim.schemas import Boolean, EventsRequest, MissedReason, Roles, Side, decode
from seriatim.sequencer.recovery.replay import replay
from seriatim.sequencer.replica import Replica
from seriatim.sequencer.settings import venue_settings
from seriatim.venue.supervisor.helpers import free_port, freeze
from seriatim.venue.supervisor.node import SupervisedNode
from tests.bus.bus_help import SMALL_SEGMENTS, counters, flow, instrument, order, send_all
from tests.recorder.recorder_help import WatchedRecorder, node_without_ticks, record_once
from tests.venue import RecorderThread, ThreadedVenue
from tests.waiting import TIMEOUT_S, wait_for

ORDERS = 60
"""Number of resting orders, of one lot each."""
LIVENESS_S = 3.5
"""The driver's client liveness timeout in these tests."""
DISCOVERY_TIMEOUT_S = 2.0
"""As in client/src/reader/fetch.rs."""


class Maker:
    """Runs `maker_process`, which may be paused, killed, and restarted from the last event that it reported."""

    def __init__(self, aeron_dir: str, session: int, last_event: int, recorder: str) -> None:
        self._aeron_dir, self._session, self._recorder = aeron_dir, session, recorder
        self.reports: list[dict[str, Any]] = [{"last_event": last_event}]

    def start(self) -> None:
        command = [sys.executable, "-m", "tests.recorder.maker_process", self._aeron_dir, str(self._session)]
        last_event = str(self.reports[-1]["last_event"])
        self.process = subprocess.Popen([*command, last_event, self._recorder], stdout=subprocess.PIPE, text=True)
        self._listener = threading.Thread(target=self._listen, daemon=True)
        self._listener.start()

    def _listen(self) -> None:
        assert self.process.stdout is not None
        self.reports += map(json.loads, self.process.stdout)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        self._listener.join()

    def numbers(self, name: str) -> list[int]:
        """All numbers that the process reported under this key."""
        return [number for line in list(self.reports) for number in line.get(name, ())]

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.process.send_signal(signal.SIGCONT)
        self.kill()


@pytest.fixture
def venue(tmp_path: Path, aeron_dir: str) -> Iterator[SupervisedNode]:
    with SupervisedNode(tmp_path / "journal", aeron_dir=aeron_dir, options=SMALL_SEGMENTS) as venue:
        yield venue


def rest_orders(venue: SupervisedNode) -> tuple[int, int]:
    """Create a session with resting orders. Return its id and its last event number."""
    with Client(venue.client_config()) as maker:
        maker.call(instrument())
        for cl_ord_id in range(1, ORDERS + 1):
            maker.call(order(cl_ord_id, Side.SELL, 100 + cl_ord_id, 1))
        return maker.session, maker.last_event.number


@pytest.mark.system
@pytest.mark.parametrize("is_recorded", [pytest.param(True, marks=pytest.mark.smoke), False])
def test_a_client_gets_each_event_once_across_a_pause_a_node_restart_and_a_kill(
    venue: SupervisedNode, tmp_path: Path, is_recorded: bool
):
    session, last_event = rest_orders(venue)
    assert last_event == ORDERS + 1
    with ExitStack() as stack:
        if is_recorded:
            log, driver = tmp_path / "log", venue.aeron_dir
            stack.enter_context(WatchedRecorder(venue.journal, log, driver)).await_serving()
        taker = stack.enter_context(Client(venue.client_config(timeout_s=TIMEOUT_S)))
        maker = stack.enter_context(Maker(venue.aeron_dir, session, last_event, IPC if is_recorded else ""))

        def trade(count: int) -> None:
            for cl_ord_id in range(taker.next_number, taker.next_number + count):
                assert taker.call(order(cl_ord_id, Side.BUY, 1_000, 1))["kind"].tolist()

        def all_received() -> bool:
            return len(maker.numbers("filled")) + sum(maker.numbers("missed")) >= taker.next_number - 1

        trade(5)
        wait_for(all_received)
        freeze(maker.process)
        trade(10)
        time.sleep(LIVENESS_S + 1.0)
        wait_for(lambda: counters(venue.aeron_dir)["connections"] == 1)  # the node has dropped the maker
        trade(10)
        maker.process.send_signal(signal.SIGCONT)
        wait_for(all_received)
        venue.stop()
        venue.start()
        trade(10)
        wait_for(all_received)
        maker.kill()
        trade(10)
        maker.start()
        trade(5)
        wait_for(all_received)
    filled, missed = maker.numbers("filled"), sum(maker.numbers("missed"))
    assert len(filled) + missed == 50
    if is_recorded:
        assert (filled, missed) == (list(range(1, 51)), 0)
    else:
        assert filled == sorted(set(filled))
        assert missed >= 20, "while it was paused, and when it was dead"


def poll_events(client: Client, count: int) -> np.ndarray:
    """The next `count` events."""
    events = np.zeros(0, EVENT)

    def enough() -> bool:
        nonlocal events
        events = np.concatenate((events, client.poll()))
        return len(events) >= count

    wait_for(enough)
    return events


def test_the_log_returns_the_events_that_the_session_received(tmp_path: Path, aeron_dir: str):
    """Covers both sides of trades, a self-trade, and busts by the maker and by others. Flags are not compared."""
    log = tmp_path / "log"
    with ThreadedVenue(tmp_path, aeron_dir):
        config = ClientConfig(aeron_dir=aeron_dir)
        with Client(config) as first, Client(config) as second, Client(config) as operator:
            clients = first, second, operator
            delivered = {
                client.session: [operator.call(instrument())] if client is operator else [] for client in clients
            }
            steps = [
                *((first, order(1, Side.SELL, 100, 5)), (second, order(1, Side.BUY, 100, 3))),
                *((first, order(2, Side.BUY, 100, 4)), (second, order(2, Side.SELL, 90, 9)), (first, b"nonsense")),
                *((operator, BustTrade(1)), (first, BustTrade(2)), (second, BustTrade(3))),
            ]
            for sender, command in steps:
                number = sender.submit(command)
                while sender.answered < number:
                    delivered[sender.session].append(sender.poll())
            with Replica() as replica, JournalReader(tmp_path / "journal") as reader:
                replay((block.data for block in reader), replica)
                last = {session.id: session.last_event for session in venue_settings(replica).sessions}
            for client in clients:
                while client.last_event.number < last[client.session]:
                    delivered[client.session].append(client.poll())
        with EventLog(log) as events:
            for session, batches in delivered.items():
                wait_for(lambda session=session: events.session_events(session, last[session]) is not None)
                rows, event = [], 1
                while event <= last[session]:
                    batch = events.session_events(session, event)
                    assert batch is not None
                    assert batch.first_event <= event
                    rows.append(batch.between(event, last[session]).rows)
                    event = batch.next_event
                received, read = np.concatenate(batches), np.concatenate(rows)
                received["flags"] = 0
                assert received.tolist() == read.tolist()
                assert events.session_events(session, last[session] + 1) is None


def test_a_client_that_passes_its_last_event_gets_the_later_ones(tmp_path: Path, aeron_dir: str):
    with ThreadedVenue(tmp_path, aeron_dir):
        config = ClientConfig(aeron_dir=aeron_dir, recorder=IPC)
        with Client(config) as taker:
            with Client(config) as maker:
                maker.call(instrument())
                for cl_ord_id in (1, 2, 3):
                    maker.call(order(cl_ord_id, Side.SELL, 100, 1))
                session, last_event = maker.session, maker.last_event
            assert last_event == (4, 0)
            for cl_ord_id in (1, 2):
                taker.call(order(cl_ord_id, Side.BUY, 100, 1))
            with Client(config, session=session, last_event=last_event) as maker:
                taker.call(order(3, Side.BUY, 100, 1))
                fills = poll_events(maker, 3)
                assert fills["cl_ord_id"].tolist() == [1, 2, 3]
                assert (fills["kind"] == EventKind.FILLED).all()
                assert fills["liquidity"].tolist() == [1, 1, 1]
                assert maker.last_event.number == 7
                maker.close()
                maker.connect()
                assert not len(maker.poll()), "no event is repeated"


def test_a_call_returns_its_own_events_first_and_last_event_waits_for_the_others(tmp_path: Path, aeron_dir: str):
    with ThreadedVenue(tmp_path, aeron_dir, is_recorded=False):
        config = ClientConfig(aeron_dir=aeron_dir)
        with Client(config) as maker, Client(config) as taker:
            maker.call(instrument())
            maker.call(order(1, Side.SELL, 100, 1))
            taker.call(order(1, Side.BUY, 100, 1))
            maker.call(order(2, Side.SELL, 100, 1))
            assert maker.last_event.number == 2, "the fill was not returned yet"
            assert maker.poll()["kind"].tolist() == [EventKind.FILLED]
            assert maker.last_event.number == 4


def check_refused(config: ClientConfig, session: int) -> None:
    with (
        closing(SessionHistory(config, session, 1, 2, print)) as history,
        pytest.raises(FollowRefused, match="not_allowed"),
    ):
        wait_for(history.poll)


@pytest.mark.system
def test_events_that_a_recorder_refuses_are_reported_as_missed(
    venue: SupervisedNode, tmp_path: Path, capsys: pytest.CaptureFixture[str]
):
    session, last_event = rest_orders(venue)
    config = RecorderConfig(journal=venue.journal, log=tmp_path / "log", aeron_dir=venue.aeron_dir, key=b"another")
    with RecorderThread(config), Client(venue.client_config(recorder=IPC), session=session, last_event=0) as maker:
        [row] = poll_events(maker, 1)
        assert (row["quantity"], row["reason"], maker.last_event.number) == (
            last_event,
            MissedReason.REFUSED,
            last_event,
        )
    assert "recorder refused" in capsys.readouterr().out


def test_a_user_can_read_its_own_events_but_not_another_users(tmp_path: Path, aeron_dir: str):
    keys = {"": b"venue", "desk": b"desk's", "rival": b"rival's"}
    users = User("desk", keys["desk"], Roles.TRADE), User("rival", keys["rival"], Roles.TRADE | Roles.OBSERVE)

    def client(user: str, **options: Any) -> Client:
        return Client(ClientConfig(aeron_dir=aeron_dir, user=user, key=keys[user], recorder=IPC), **options)

    with ThreadedVenue(tmp_path, aeron_dir, key=keys[""], users=users), client("") as operator:
        operator.call(instrument())
        with client("desk") as desk:
            desk.call(order(1, Side.SELL, 100, 1))
            session = desk.session
        operator.call(order(1, Side.BUY, 100, 1))
        with client("desk", session=session, last_event=0) as desk:
            assert poll_events(desk, 2)["kind"].tolist() == [EventKind.ACCEPTED, EventKind.FILLED]
        check_refused(client("rival").config, session)


def test_a_gateway_reads_the_missed_events_of_the_users_it_acts_for(tmp_path: Path, aeron_dir: str):
    keys = {"": b"venue", "desk": b"desk's", "fix": b"gateway's"}
    users = User("desk", keys["desk"], Roles.TRADE), User("fix", keys["fix"], Roles.TRADE | Roles.GATEWAY)
    configs = {name: ClientConfig(aeron_dir=aeron_dir, user=name, key=key, recorder=IPC) for name, key in keys.items()}
    with ThreadedVenue(tmp_path, aeron_dir, key=keys[""], users=users), Client(configs[""]) as operator:
        operator.call(instrument())
        with Client(configs["desk"], name="one") as desk:
            desk.call(order(1, Side.SELL, 100, 1))
        operator.call(order(1, Side.BUY, 100, 1))
        with Client(configs["fix"], name="one", on_behalf_of="desk", last_event=0) as gateway:
            assert poll_events(gateway, 2)["kind"].tolist() == [EventKind.ACCEPTED, EventKind.FILLED]
            assert not len(gateway.orders().orders)
        check_refused(configs["fix"], operator.session)  # nobody acts for the operator


def test_a_drop_copy_session_is_notified_of_missed_copies(tmp_path: Path, aeron_dir: str):
    with ThreadedVenue(tmp_path, aeron_dir, is_recorded=False):
        config = ClientConfig(aeron_dir=aeron_dir)
        with Client(config) as desk, Client(config) as drop_copy:
            desk.call(instrument())
            drop_copy.call(DropCopy(desk.session))
            drop_copy.close()
            desk.call(order(1))
            drop_copy.connect()
            row = poll_events(drop_copy, 1)[0]
            assert (row["kind"], row["quantity"], row["reason"]) == (EventKind.EVENTS_MISSED, 0, MissedReason.COPIES)
            assert drop_copy.last_event.number == 1, "copies do not use the recipient's event numbers"


def test_a_session_without_events_does_not_count_as_truncated(tmp_path: Path):
    with node_without_ticks(tmp_path / "journal") as silent, Client(silent.config) as later:
        later.call(instrument())
    record_once(tmp_path / "journal", tmp_path / "log")
    with EventLog(tmp_path / "log") as log:
        assert log.session_events(later.session, 1) is not None
        assert log.session_events(silent.session, 1) is None


def test_an_unknown_session_has_no_events_and_event_zero_is_refused(recorded: Path):
    with EventLog(recorded / "log") as log:
        assert log.session_events(1, 1) is not None
        assert log.session_events(99, 1) is None
        with pytest.raises(ValueError, match="event is 0"):
            log.session_events(1, 0)


def test_sequential_reads_open_each_segment_only_a_few_times(recorded: Path, monkeypatch: pytest.MonkeyPatch):
    opened: list[Path] = []

    def open_counted(path: Path) -> SegmentFile:
        opened.append(path)
        return SegmentFile(path)

    monkeypatch.setattr(reader, "SegmentFile", open_counted)
    monkeypatch.setattr(reader, "OPEN_SEGMENTS_MAX", 1)
    with EventLog(recorded / "log") as log:
        event, first_events = 1, []
        while delivered := log.session_events(1, event):
            first_events.append(delivered.first_event)
            event = delivered.next_event
        forward_opens = len(opened)
        for first in reversed(first_events[1:]):
            delivered = log.session_events(1, first - 1)
            assert delivered is not None
            assert delivered.next_event == first
    segment_count = len(set(opened))
    assert segment_count > 2  # it varies with the sizes of the blocks
    assert forward_opens <= 3 * segment_count
    assert len(opened) - forward_opens <= 3 * segment_count


@pytest.mark.system
def test_a_client_learns_the_number_of_its_first_rolled_back_event(tmp_path: Path):
    """The log has events 1 to 5 in epoch 1, and 6 to 10 in epoch 2. So an event 6 of epoch 1 was rolled back."""
    journal, log = tmp_path / "journal", tmp_path / "log"
    with (
        SupervisedNode(journal, options=SMALL_SEGMENTS) as venue,
        Client(venue.client_config(timeout_s=TIMEOUT_S)) as client,
    ):
        client.call(instrument())
        for cl_ord_id in range(1, 5):
            client.call(order(cl_ord_id))
        venue.stop()
        venue.start()
        for cl_ord_id in range(5, 10):
            client.call(order(cl_ord_id))
        session = client.session
        venue.stop()
    record_once(journal, log)

    def query(last_seen: int, to_event: int, epoch: int) -> SessionSource:
        fields = {"session": session, "from_event": last_seen + 1, "to_event": to_event, "epoch": epoch}
        request = EventsRequest(correlation_id=1, proof=bytes(32), user="", commands=Boolean.FALSE, **fields)
        return SessionSource(events, replica, lambda: None, request, lambda: True)

    with EventLog(log) as events, Replica() as replica, JournalReader(journal) as reader:
        replay((block.data for block in reader), replica)
        for last_seen, to_event in ((7, 10), (7, 7), (10, 8)):
            with pytest.raises(LogRewound) as rewound:
                query(last_seen, to_event, 1).messages(100)
            assert rewound.value.seq == 6
        for last_seen, to_event, epoch in ((5, 10, 1), (8, 10, 2), (8, 10, 0)):
            source = query(last_seen, to_event, epoch)
            delivered = []
            while not source.is_complete:
                delivered += map(decode, source.messages(2))
            assert sum(header.rows for header in delivered) == to_event - last_seen
        with pytest.raises(LogRewound) as rewound:
            query(5, 3, 1).messages(100)
        assert rewound.value.seq == 4, "the session has fewer events than the client has seen"


def test_a_client_of_a_relaxed_node_continues_although_its_last_event_was_truncated(copied: Path):
    segment_path(copied / "log", 1).unlink()
    with EventLog(copied / "log") as events, Replica() as replica, JournalReader(copied / "journal") as reader:
        replay((block.data for block in reader), replica)
        with pytest.raises(HistoryTruncated) as truncated:
            events.session_events(1, 1)
        first = truncated.value.first_index

        def query(from_event: int) -> SessionSource:
            fields = {"session": 1, "from_event": from_event, "to_event": first, "epoch": 1}
            request = EventsRequest(correlation_id=1, proof=bytes(32), user="", commands=Boolean.FALSE, **fields)
            return SessionSource(events, replica, lambda: None, request, lambda: True)

        assert [decode(message).first_event for message in query(first).messages(100)] == [first]
        with pytest.raises(PositionGone) as gone:
            query(first - 1).messages(100)
        assert gone.value.seq == first


@pytest.mark.system
@pytest.mark.parametrize("is_recorded", [True, False])
def test_many_sessions_of_a_link_catch_up(venue: SupervisedNode, tmp_path: Path, is_recorded: bool):
    count = 24
    with ExitStack() as stack:
        if is_recorded:
            stack.enter_context(WatchedRecorder(venue.journal, tmp_path / "log", venue.aeron_dir))
        taker = stack.enter_context(Client(venue.client_config()))
        taker.call(instrument())
        with Link(venue.client_config()) as link:
            sessions = [session.session for session in link.sessions(count) if len(session.call(order(1, price=100)))]
        taker.call(order(1, Side.SELL, 100, 10 * count))
        # An explicitly configured recorder is waited for, for `reconnect_s`.
        long_timeouts = {"timeout_s": TIMEOUT_S, "reconnect_s": TIMEOUT_S}
        with Link(venue.client_config(recorder=IPC if is_recorded else None, **long_timeouts)) as link:
            missing = {session: link.session(session, last_event=1) for session in sessions}
            received_at: list[float] = []

            def all_received() -> bool:
                for session in link.ready(0.1):
                    kinds = session.poll()["kind"].tolist()
                    if kinds:
                        assert kinds == [EventKind.FILLED if is_recorded else EventKind.EVENTS_MISSED]
                        del missing[session.session]
                        received_at.append(time.monotonic())
                return not missing

            wait_for(all_received)
            assert is_recorded or received_at[-1] - received_at[0] < DISCOVERY_TIMEOUT_S, (
                "only the first session waits for a recorder"
            )


@pytest.mark.system
def test_a_client_tries_the_next_recorder_if_the_first_has_truncated_its_events(tmp_path: Path, aeron_dir: str):
    channels = tuple(f"aeron:udp?endpoint=127.0.0.1:{free_port()}" for _ in range(2))
    config = ClientConfig(aeron_dir=aeron_dir, key=b"venue", recorders=channels, timeout_s=TIMEOUT_S)
    shared: dict[str, Any] = {"journal": tmp_path / "journal", "aeron_dir": aeron_dir, "key": config.key}
    with ThreadedVenue(tmp_path, aeron_dir, is_recorded=False, key=config.key), ExitStack() as stack:
        with Client(config) as maker, Client(config) as other:
            session, first = maker.session, maker.call(instrument())
            for part in np.array_split(flow(1, 15_000), 15):  # a large block would get a large segment
                send_all(other, part)
        for number, channel in enumerate(channels):
            log = tmp_path / f"log-{number}"
            stack.enter_context(
                RecorderThread(RecorderConfig(log=log, serve=(channel,), segment_bytes=1 << 20, **shared))
            )
        for number, expected in enumerate((first["kind"][0], EventKind.EVENTS_MISSED)):
            log = tmp_path / f"log-{number}"
            wait_for(lambda log=log: len(segments(log)) > 1)
            min(log.glob("0*.lmdb")).unlink()
            with Client(config, session=session, last_event=0) as maker:
                assert poll_events(maker, 1)["kind"].tolist() == [expected]
