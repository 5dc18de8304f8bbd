"""Stored and served checkpoints match a replay from the first event, no matter where the ledger was resumed."""

import math
import random
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, closing
from copy import deepcopy
from dataclasses import replace
from pathlib import Path

import pytest

from seriatim._transport.recorder_connection import RecorderConnectionPool
from seriatim.auth.users import User
from seriatim.client import Client
from seriatim.client._session import LastEvent
from seriatim.client._session_orders import live_orders
from seriatim.client.checkpoint import Checkpoint as Response
from seriatim.client.checkpoint import CheckpointQuery
from seriatim.config import IPC, ClientConfig, RecorderConfig
from seriatim.engine import BustTrade, EventKind, ReduceOrder, ReplaceOrder
from seriatim.errors import FollowRefused, PositionGone
from seriatim.journal import JournalReader
from seriatim.journal.format.block import crc32c
from seriatim.journal.format.layout import scan, segment_path, snapshot_path
from seriatim.journal.maintenance.backup import backup
from seriatim.recorder import Recorder
from seriatim.recorder.checkpointer import Checkpointer
from seriatim.recorder.event_log import EventLog, examine
from seriatim.recorder.event_log.checkpoints import payload_of, session_checkpoint
from seriatim.recorder.event_log.layout import checkpoint_key, entry_of, segments
from seriatim.recorder.event_log.reader import SEQ_MAX
from seriatim.recorder.replay import response, service
from seriatim.recorder.replay import session as replay_session
from seriatim.recorder.venue_state import venue_state
from seriatim.schemas import CancelOrder, Challenge, Roles, Side, decode
from seriatim.sequencer.replica import Replica
from seriatim.tools.commands.journal.restore import restore
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.bus.bus_help import MID_TICKS, flow, instrument, order, send_all
from tests.files import flip_all
from tests.recorder.checkpoint_model import Checkpoint, replayed
from tests.recorder.recorder_help import remove_segments, short_segments
from tests.venue import RecorderThread, ThreadedVenue
from tests.waiting import TIMEOUT_S, wait_for

ANNA, BERT, FIRM, UNNAMED, BUSY = range(1, 6)
NAMES = {ANNA: "anna", BERT: "bert", FIRM: "firm", UNNAMED: "", BUSY: "busy"}
"""The sessions by id. The commands of `FIRM` have FIX fields, and `BUSY` sends enough for periodic checkpoints."""
STARTS = 4
BUSY_COMMANDS = 4_000
CHECKPOINT_EVENTS = 16_384


def log_on(stack: ExitStack, aeron_dir: str, *, is_new: bool = False) -> dict[int, Client]:
    """A client for each of `NAMES`."""
    clients = {}
    for session, name in NAMES.items():
        resumed = {"name": name} if name or is_new else {"session": session}
        clients[session] = stack.enter_context(Client(config_of(aeron_dir, recorder=""), **resumed))
        assert clients[session].session == session
    return clients


def trade_at_random(clients: dict[int, Client], rng: random.Random, trade_ids: list[int]) -> None:
    """Send a random command of a random session."""
    session = rng.choice((ANNA, BERT, FIRM, UNNAMED))
    client, price = clients[session], MID_TICKS + rng.randint(-4, 4)
    new_id, old_id = client.next_number, max(1, client.next_number - rng.randint(1, 6))
    fields = b"11=id-%d\x01" % new_id if session == FIRM else rng.choice((b"", b"oid=%d" % new_id))
    side, account = rng.choice((Side.BUY, Side.SELL)), rng.randint(0, 2)
    commands = {
        bytes(order(new_id, side, price, rng.randint(1, 30), instrument=2, account=account)) + fields: 10,
        bytes(CancelOrder(orig_cl_ord_id=old_id)) + fields: 2,
        ReplaceOrder(new_id, old_id, price, rng.randint(1, 40)): 3,
        ReduceOrder(old_id, 1): 1,
        BustTrade(rng.choice(trade_ids or [1])): 2,
    }
    events = client.call(rng.choices(list(commands), list(commands.values()))[0])
    trade_ids += events["orig_cl_ord_id"][events["kind"] == EventKind.FILLED].tolist()


def record(folder: Path, log: str = "log", snapshot_every: int = 0) -> None:
    """Record the whole journal."""
    settings = {"segment_bytes": 256 << 10, "snapshot_every": snapshot_every, "aeron_dir": str(folder / "no-driver")}
    config = RecorderConfig(journal=folder / "journal", log=folder / log, **settings)
    with short_segments(BUSY_COMMANDS), Recorder(config) as recorder:
        recorder.catch_up()
        if snapshot_every:
            wait_for(lambda: recorder.do_work() is None or recorder.snapshots.taken)


@pytest.fixture(scope="module")
def history(tmp_path_factory: pytest.TempPathFactory, aeron_dir: str) -> Path:
    """A directory with `journal`, which has a segment and a snapshot per start, and its event log `log`. Each start's
    recorder resumes from the previous snapshot. `backup` lacks the last start.
    """
    folder, rng, trade_ids = tmp_path_factory.mktemp("history"), random.Random(7), []
    for start in range(STARTS):
        with ThreadedVenue(folder, aeron_dir, is_recorded=False), ExitStack() as stack:
            clients = log_on(stack, aeron_dir, is_new=not start)
            clients[ANNA].call(instrument(1 + start))
            clients[ANNA].call(instrument(2 + start))
            for part in range(10):
                first_id = 1 + start * BUSY_COMMANDS + part * BUSY_COMMANDS // 10
                send_all(clients[BUSY], flow(first_id, BUSY_COMMANDS // 10, first_id))
                for _ in range(12):
                    trade_at_random(clients, rng, trade_ids)
        record(folder)
        write_snapshot(folder / "journal")
        if start == STARTS - 2:
            backup(folder / "journal", folder / "backup")
    return folder


@pytest.fixture
def folder(history: Path, tmp_path: Path) -> Path:
    """A writable copy of `history`."""
    return Path(shutil.copytree(history, tmp_path / "copy", ignore=shutil.ignore_patterns("*.claim")))


def config_of(aeron_dir: str, **settings: object) -> ClientConfig:
    return replace(ClientConfig(aeron_dir=aeron_dir, timeout_s=TIMEOUT_S, reconnect_s=60.0, recorder=IPC), **settings)


def stored(log_folder: Path, session: int) -> dict[int, bytes]:
    """A session's stored checkpoints by event number."""
    checkpoints, event = {}, SEQ_MAX
    with EventLog(log_folder) as log:
        while event >= 0 and (entry := log.last_entry(checkpoint_key(session, 0), checkpoint_key(session, event))):
            _, event = entry_of(entry.key, b"x") or (0, 0)
            checkpoints[event], event = payload_of(entry.value), event - 1
    return checkpoints


def compared(history: Path, session: int, checkpoints: dict[int, bytes]) -> Iterator[tuple[Checkpoint, Checkpoint]]:
    """Yield each checkpoint, decoded, with the result of a replay from the first event."""
    assert checkpoints
    unmatched = set(checkpoints)
    with EventLog(history / "log") as log:
        for expected in replayed(log, session):
            if expected.last_event in unmatched:
                unmatched.remove(expected.last_event)
                decoded = Checkpoint.decode(checkpoints[expected.last_event])
                yield decoded, replace(deepcopy(expected), gateway=decoded.gateway)
    assert not unmatched


def assert_exact(history: Path, log: Path, sessions: tuple[int, ...] = (ANNA, BERT, FIRM)) -> None:
    for session in sessions:
        for decoded, expected in compared(history, session, stored(log, session)):
            assert decoded == expected
            assert bool(decoded.gateway) == (session == FIRM) or not decoded.orders


def newest_snapshot(journal: Path) -> bytes:
    return snapshot_path(journal, scan(journal).snapshots[-1]).read_bytes()


def remove_ledgers(journal: Path, kept: int = 0) -> None:
    """Rewrite all but the last `kept` snapshots as earlier releases wrote them."""
    with JournalReader(journal) as reader:
        indices = scan(journal).snapshots
        for path in (snapshot_path(journal, index) for index in indices[: len(indices) - kept]):
            with Replica.load(path.read_bytes(), reader.meta.cluster_id) as replica:
                path.write_bytes(replica.save(reader.meta.cluster_id))


def query_checkpoint(
    config: ClientConfig, session: int, event: int, pool: RecorderConnectionPool | None = None
) -> Response:
    with closing(CheckpointQuery(config, session, event, lines=pool)) as query:
        return wait_for(query.poll)


@pytest.mark.system
def test_every_stored_checkpoint_equals_a_replay_from_the_first_event(history: Path):
    assert_exact(history, history / "log", (ANNA, BERT, FIRM, BUSY))
    anna = Checkpoint.decode(max(stored(history / "log", ANNA).items())[1])
    assert any(execution[-2] for execution in anna.executions), "the history has busts"
    assert any(order.fields for order in anna.orders.values())
    assert stored(history / "log", UNNAMED) == {}


def test_a_resumed_ledger_gives_the_same_snapshot_as_a_full_replay(history: Path, folder: Path):
    for index in scan(folder / "journal").snapshots:
        snapshot_path(folder / "journal", index).unlink()
    write_snapshot(folder / "journal")
    assert newest_snapshot(folder / "journal") == newest_snapshot(history / "journal")


def test_a_busy_session_gets_checkpoints_within_a_segment(folder: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(Checkpointer, "take_all", lambda _: [])
    config = RecorderConfig(journal=folder / "journal", log=folder / "large", aeron_dir=str(folder / "no-driver"))
    with Recorder(config) as recorder:
        recorder.catch_up()
    assert [event // CHECKPOINT_EVENTS for event in stored(config.log, BUSY)] == [1]
    assert stored(config.log, ANNA) == {}


@pytest.mark.system
def test_each_segment_suffices_without_the_earlier_ones(history: Path, folder: Path):
    first_seqs = segments(folder / "log")
    assert len(first_seqs) >= 3
    for first_seq in first_seqs[:-1]:
        segment_path(folder / "log", first_seq).unlink()
        with EventLog(folder / "log") as log, EventLog(history / "log") as whole:
            for session in (ANNA, BERT, FIRM, BUSY):
                oldest = session_checkpoint(log, session, 1)
                assert oldest is not None
                assert oldest.last_event > 1
                assert (log.session_events(session, oldest.last_event + 1) is None) == (
                    whole.session_events(session, oldest.last_event + 1) is None
                )
            oldest_state = venue_state(log)
            with pytest.raises(PositionGone):
                venue_state(log, oldest_state.seq - 1)
            for seq in (oldest_state.seq, oldest_state.seq + 7, SEQ_MAX):
                state, expected = venue_state(log, seq), venue_state(whole, seq)
                assert (state.seq, state.time_ns, state.positions) == (
                    expected.seq,
                    expected.time_ns,
                    expected.positions,
                )
                assert state.orders.tolist() == expected.orders.tolist()


@pytest.mark.parametrize("seq", [500, 9_000, SEQ_MAX])
def test_the_venue_state_has_the_orders_and_positions_of_all_sessions(history: Path, seq: int):
    orders, positions = {}, {}
    with EventLog(history / "log") as log:
        for session in (ANNA, BERT, FIRM, UNNAMED):
            before = Checkpoint()
            for state in replayed(log, session):
                if state.stamp[0] <= seq:
                    before = replace(state, orders=dict(state.orders), positions=dict(state.positions))
            orders |= {order_id: (session, live.leaves, live.seq) for order_id, live in before.orders.items()}
            positions |= {(session, *key): lots for key, lots in before.positions.items()}
        venue = venue_state(log, seq)
        definitions = [events.rows[events.rows["kind"] == EventKind.INSTRUMENT_DEFINED] for events in log.range(1, seq)]
    rows = venue.orders[venue.orders["session"] != BUSY]
    assert {row["state"]["order_id"]: (row["session"], row["state"]["leaves"], row["seq"]) for row in rows} == orders
    assert {key: lots for key, lots in venue.positions.items() if key[0] != BUSY} == positions
    assert venue.terms["id"].tolist() == sorted(
        {number for rows in definitions for number in rows["instrument"].tolist()}
    )
    assert not venue.is_partial


def test_a_new_log_on_a_truncated_journal_begins_with_exact_checkpoints(history: Path, folder: Path):
    remove_segments(folder / "journal", 2)
    record(folder, "new")
    assert_exact(history, folder / "new")
    with EventLog(folder / "new") as log:
        assert venue_state(log).seq == log.first_seq - 1 > 0


@pytest.mark.system
def test_checkpoints_stay_exact_across_a_restore_beside_the_old_log_and_on_an_empty_disk(folder: Path, aeron_dir: str):
    remove_segments(folder / "backup", 2)
    shutil.rmtree(folder / "journal")
    restore(folder / "backup", folder / "journal")
    rng, trade_ids = random.Random(8), []
    with ThreadedVenue(folder, aeron_dir, is_recorded=False), ExitStack() as stack:
        clients = log_on(stack, aeron_dir)
        clients[BERT] = stack.enter_context(Client(config_of(aeron_dir, recorder=""), name="newcomer"))
        newcomer = clients[BERT].session
        for _ in range(120):
            trade_at_random(clients, rng, trade_ids)
    assert newcomer > 1 << 20
    record(folder)
    assert list((folder / "log").glob("set-aside-*"))
    assert_exact(folder, folder / "log")
    record(folder, "new")
    assert_exact(folder, folder / "new")
    with (
        EventLog(folder / "new") as new,
        EventLog(folder / "log") as whole,
        RecorderThread(RecorderConfig(journal=folder / "journal", log=new.folder, aeron_dir=aeron_dir)),
    ):
        assert new.first_seq > whole.first_seq == 1
        state, expected = venue_state(new, SEQ_MAX), venue_state(whole, SEQ_MAX)
        assert (state.orders.tolist(), state.positions) == (expected.orders.tolist(), expected.positions)
        for session in (ANNA, BERT, FIRM, newcomer):
            *_, last = replayed(whole, session)
            decoded = Checkpoint.decode(query_checkpoint(config_of(aeron_dir), session, SEQ_MAX).data)
            assert decoded == replace(last, gateway=decoded.gateway)


@pytest.mark.system
@pytest.mark.parametrize("has_ledgers", [True, False])
def test_average_prices_need_no_events_and_are_never_guessed(
    history: Path, folder: Path, aeron_dir: str, has_ledgers: bool
):
    if not has_ledgers:
        remove_ledgers(folder / "journal")
    for index in scan(folder / "journal").snapshots[:-1]:
        snapshot_path(folder / "journal", index).unlink()
    remove_segments(folder / "journal", 1)
    prices, expected = {}, {}
    config = RecorderConfig(journal=folder / "journal", log=folder / "new", aeron_dir=aeron_dir)
    with RecorderThread(config), EventLog(history / "log") as log:
        for session in NAMES:
            *_, last = replayed(log, session)
            for order_id, live in last.orders.items():
                is_known = has_ledgers or not live.traded + live.busted
                expected[order_id] = live.value / max(live.traded, 1) if is_known else math.nan
            orders = live_orders(config_of(aeron_dir), session, LastEvent(last.last_event)).orders
            prices |= dict(orders[["order_id", "average_price"]].tolist())
    assert prices == pytest.approx(expected, nan_ok=True)
    assert any(expected.values()), "some live orders have trades"


@pytest.mark.system
@pytest.mark.parametrize("is_truncated", [False, True])
def test_a_snapshot_without_a_ledger_is_completed_from_the_journal_or_the_log(
    history: Path, folder: Path, is_truncated: bool
):
    remove_ledgers(folder / "journal")
    if is_truncated:
        remove_segments(folder / "journal", 2)
    else:
        for first_seq in segments(folder / "log")[1:]:
            segment_path(folder / "log", first_seq).unlink()
        write_snapshot(folder / "journal")
        assert newest_snapshot(folder / "journal") == newest_snapshot(history / "journal")
        remove_ledgers(folder / "journal")
    record(folder, snapshot_every=10**9 if is_truncated else 1)
    assert_exact(history, folder / "log")
    if is_truncated:
        assert newest_snapshot(folder / "journal") == newest_snapshot(history / "journal")


def test_retention_spares_the_log_until_a_snapshot_holds_the_ledger(folder: Path):
    remove_ledgers(folder / "journal")
    remove_segments(folder / "journal", 2)
    paths = {"journal": folder / "journal", "log": folder / "log", "aeron_dir": str(folder / "no-driver")}
    first_seqs = segments(folder / "log")
    with Recorder(RecorderConfig(**paths, keep_bytes=0, fix_hold_ns=0)) as recorder:
        recorder.truncate_log()
        assert segments(folder / "log") == first_seqs
        wait_for(lambda: recorder.do_work() is None or recorder.snapshots.taken)
        recorder.truncate_log()
        assert segments(folder / "log") == first_seqs[-2:]


def test_a_new_log_skips_snapshots_without_a_ledger_if_a_later_one_has_it(history: Path, folder: Path):
    remove_ledgers(folder / "journal", kept=2)
    remove_segments(folder / "journal", 2)
    record(folder, "new")
    assert_exact(history, folder / "new")


def test_without_any_history_a_checkpoint_has_the_engines_orders(history: Path, folder: Path):
    remove_ledgers(folder / "journal")
    remove_segments(folder / "journal", 2)
    record(folder, "new")
    for session in (ANNA, FIRM):
        for decoded, expected in compared(history, session, stored(folder / "new", session)):
            assert decoded.is_partial
            assert {
                order_id: (live.cl_ord_id, live.price, live.leaves) for order_id, live in decoded.orders.items()
            } == {order_id: (live.cl_ord_id, live.price, live.leaves) for order_id, live in expected.orders.items()}
    with EventLog(folder / "new") as log:
        assert venue_state(log).is_partial


def test_a_damaged_checkpoint_is_found(folder: Path):
    first_seq = segments(folder / "log")[-1]
    with EventLog(folder / "log") as log:
        entry = log.last_entry(checkpoint_key(BUSY, 0), checkpoint_key(BUSY, SEQ_MAX))
    assert entry is not None
    flip_all(segment_path(folder / "log", first_seq), entry.value[8:72])
    assert "a checkpoint" in (examine(folder / "log")[-1].problem or "")


@pytest.mark.system
def test_a_recorder_serves_the_checkpoint_from_which_its_log_continues(
    history: Path, folder: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(replay_session, "PIECE_ROWS", 8)  # many chunks
    checkpoints, config = stored(folder / "log", BUSY), config_of(aeron_dir)
    second = sorted(checkpoints)[1]
    recorder = RecorderConfig(journal=folder / "journal", log=folder / "log", aeron_dir=aeron_dir)
    with RecorderThread(recorder), closing(RecorderConnectionPool()) as pool:
        newest = query_checkpoint(config, BUSY, SEQ_MAX, pool)
        for decoded, expected in compared(history, BUSY, {newest.last_event: newest.data}):
            assert decoded == expected
        with EventLog(history / "log") as log:
            assert log.session_events(BUSY, newest.last_event + 1) is None
        assert (
            query_checkpoint(config, BUSY, second + 1, pool)
            == query_checkpoint(config, BUSY, second, pool)
            == (second, checkpoints[second])
        )
        assert query_checkpoint(config, BUSY, 1, pool) == query_checkpoint(config, UNNAMED, SEQ_MAX, pool) == (0, b"")
        segment_path(folder / "log", segments(folder / "log")[0]).unlink()
        assert query_checkpoint(config, BUSY, 1, pool) == min(stored(folder / "log", BUSY).items())


def test_a_query_that_is_repeated_after_a_corrupt_chunk_returns_each_chunk_once(
    tmp_path: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    config, errors = config_of(aeron_dir), [0, 1]
    monkeypatch.setattr(replay_session, "PIECE_ROWS", 1)
    with ThreadedVenue(tmp_path, aeron_dir), Client(config, name="own") as client:
        for command in (instrument(), *map(order, range(1, 21))):
            client.call(command)
        client.poll()
        wait_for(lambda: query_checkpoint(config, client.session, SEQ_MAX).last_event == client.last_event.number)
        intact = query_checkpoint(config, client.session, SEQ_MAX)
        monkeypatch.setattr(response, "crc32c", lambda *data: crc32c(*data) ^ (errors.pop(0) if errors else 0))
        assert query_checkpoint(config, client.session, SEQ_MAX) == intact
        assert errors == []


def test_only_a_sessions_user_gets_its_checkpoint(tmp_path: Path, aeron_dir: str):
    users = {name: User(name, name.encode() * 8, Roles.TRADE) for name in ("anna", "bert")}
    anna, bert = (config_of(aeron_dir, user=name, key=user.key) for name, user in users.items())
    with (
        ThreadedVenue(tmp_path, aeron_dir, key=b"venue" * 8, users=tuple(users.values())),
        Client(anna, name="own") as client,
    ):
        client.call(order(1))
        wait_for(lambda: query_checkpoint(anna, client.session, SEQ_MAX).last_event == 1)
        for config in (bert, replace(anna, key=bert.key)):
            with pytest.raises(FollowRefused):
                query_checkpoint(config, client.session, SEQ_MAX)


@pytest.mark.system
def test_querying_a_recorder_of_an_earlier_release_returns_an_empty_checkpoint(
    folder: Path, aeron_dir: str, monkeypatch: pytest.MonkeyPatch
):
    def challenge_of_schema_5(correlation_id: int, nonce: bytes) -> object:
        message = Challenge(correlation_id=correlation_id, nonce=nonce).encode()
        return decode(message[:6] + (5).to_bytes(2, "little") + message[8:])

    monkeypatch.setattr(service, "Challenge", challenge_of_schema_5)
    monkeypatch.setattr(service, "Query", service.EventsRequest)
    with RecorderThread(RecorderConfig(journal=folder / "journal", log=folder / "log", aeron_dir=aeron_dir)):
        assert query_checkpoint(config_of(aeron_dir), ANNA, SEQ_MAX) == (0, b"")
