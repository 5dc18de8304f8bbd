"""`open_journal` and `Journal.at`: the state at any seq or time, checked against the reference engine."""

import json
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from contextlib import redirect_stderr, redirect_stdout
from decimal import Decimal
from io import StringIO
from pathlib import Path

import numpy as np
import pytest

from seriatim import Client, administer, open_journal
from seriatim._common.log import Log
from seriatim.config import RetentionPolicy
from seriatim.dataset.source import JournalRange
from seriatim.dataset.times import format_time
from seriatim.engine import (
    NO_PRICE,
    Accepted,
    AcceptedExtended,
    BustTrade,
    Filled,
    NewOrder,
    SetPhase,
    Side,
    TradeBusted,
)
from seriatim.errors import ConfigError, InvalidMoment, PositionGone
from seriatim.journal import Block, JournalDamaged, JournalError, Meta, NotAJournal
from seriatim.journal.format.layout import scan, segment_path, snapshot_path
from seriatim.journal.storage.meta_pages import used_bytes
from seriatim.marketdata import JournalBooks
from seriatim.recorder.builder import snapshot_schedule
from seriatim.recorder.truncation.truncate import truncate
from seriatim.schemas import Tick
from seriatim.schemas import TradingPhase as Phase
from seriatim.sequencer.recovery import snapshot_store
from seriatim.sequencer.recovery.overrides import seal
from seriatim.sequencer.replica import Replica
from seriatim.tools.commands.book import day_volume, journal_books
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.journal.state import journal_state
from seriatim.tools.commands.market_source import past_books
from seriatim.tools.output import progress
from seriatim.venue.supervisor.node import SupervisedNode
from tests.command_line import error_of, output_of
from tests.dataset import timed_journals as timed
from tests.dataset.timed_journals import ELM, OAK, START_NS, USERS, ns, write
from tests.golden.journals import KEY, NAMES, unpacked
from tests.golden.reference_replica import ReferenceReplica
from tests.waiting import TIMEOUT_S, wait_for

ENTRIES = timed.random_entries(1, 400)
SEGMENT_ENDS = 100, 200, 300, 400
log = Log("seriatim.test")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Four segments, with snapshots after the second and the third."""
    folder = tmp_path_factory.mktemp("moments") / "journal"
    for end in SEGMENT_ENDS:
        write(folder, ENTRIES[:end])
        if end in (200, 300):
            write_snapshot(folder)
    return folder


@pytest.fixture
def copy(folder: Path, tmp_path: Path) -> Path:
    return shutil.copytree(folder, tmp_path / "copy")


def json_lines(*arguments: object) -> list[dict]:
    return list(map(json.loads, output_of(*arguments, "--json").splitlines()))


@pytest.mark.system
def test_after_every_command_the_state_is_that_of_the_reference_engine(folder: Path):
    journal, reference, accounts, positions = open_journal(folder), ReferenceReplica(set()), {}, Counter()
    for frame in timed.frames_of(ENTRIES):
        for event in reference.apply(frame):
            if isinstance(event, Accepted | AcceptedExtended):
                accounts[event.order_id] = event.account
            elif isinstance(event, Filled | TradeBusted):
                assert event.contra is not None
                lots = event.quantity * (1 if (event.side == Side.BUY) == isinstance(event, Filled) else -1)
                for party, bought in ((event.own, lots), (event.contra, -lots)):
                    positions[party.session, accounts[party.order_id], event.instrument] += bought
        state, engine = journal.at(frame.seq), reference.engine
        assert (state.seq, state.time_ns, state.engine.snapshot()) == (frame.seq, frame.time_ns, engine.snapshot())
        terms = {each.id: each for each in state.instruments}
        for each in terms.values():
            levels = state.book(each.symbol, depth=None)
            for side, found in ((Side.BUY, levels.bids), (Side.SELL, levels.asks)):
                expected = engine.levels(each.id, side, 1_000)
                assert found == [
                    (ticks * each.tick_size, lots * each.lot_size, orders) for ticks, lots, orders in expected
                ]
        live = sorted((*row, session) for session in USERS for row in engine.orders(session))
        assert [(it.order_id, it.session, it.user, it.price, it.leaves, it.side) for it in state.orders] == [
            (
                *(row[0], row[-1], USERS[row[-1]]),
                None if row[2] == NO_PRICE else row[2] * terms[row[7]].tick_size,
                *((row[4] - row[5]) * terms[row[7]].lot_size, "buy" if row[9] == Side.BUY else "sell"),
            )
            for row in live
        ]
        assert frame.seq % 4 or state.positions == [
            (USERS[session], session, None, account, terms[instrument].symbol, lots * terms[instrument].lot_size)
            for (session, account, instrument), lots in sorted(positions.items())
            if lots
        ]
    assert len(state.positions) > 5 < len(state.orders)
    assert f"{state.state_hash:016x}" == journal_state(folder)["state_hash"]


@pytest.mark.system
@pytest.mark.parametrize("name", NAMES)
def test_journals_of_earlier_releases_give_the_reference_state(name: str, tmp_path: Path):
    folder = unpacked(name, tmp_path)
    journal, frames = open_journal(folder, key=KEY), timed.stored_frames(folder)
    with journal.source.reader() as reader:
        reference = ReferenceReplica(set(reader.meta.skips()))
    for frame in frames[:600]:
        reference.apply(frame)
        if frame.seq % 53 == 0:
            assert journal.at(frame.seq).engine.snapshot() == reference.engine.snapshot()
    last = journal.at()
    assert f"{last.state_hash:016x}" == journal_state(folder, key=KEY)["state_hash"]
    assert len(last.orders) == last.engine.live_orders
    assert not any(sum(it.quantity for it in last.positions if it.symbol == each.symbol) for each in last.instruments)


@pytest.mark.system
@pytest.mark.parametrize("name", NAMES)
def test_historical_statistics_match_the_public_feed(name: str, tmp_path: Path):
    folder = unpacked(name, tmp_path)
    (tmp_path / "key").write_bytes(KEY)
    source = JournalRange(folder, key=KEY)
    check_statistics(source, tmp_path / "key", range(source.last_seq, 0, -1 - source.last_seq // 5))


def test_the_volume_of_a_moment_is_that_of_its_trading_day_without_busts(tmp_path: Path):
    def trade(lots: int) -> list[tuple[int, NewOrder]]:
        return [(2, NewOrder(lots, OAK.id, Side.SELL, lots, 100)), (4, NewOrder(lots, OAK.id, Side.BUY, lots, 100))]

    closed, auction, continuous = (
        (1, SetPhase(phase, OAK.id)) for phase in (Phase.CLOSED, Phase.OPENING_AUCTION, Phase.CONTINUOUS)
    )
    first_day = *trade(1), *trade(2), (1, BustTrade(1)), closed
    entries = timed.scripted(
        *first_day, auction, *trade(4), continuous, *trade(8), (1, BustTrade(2)), (1, BustTrade(3))
    )
    for end in (13, 17, len(entries)):
        write_snapshot(write(tmp_path / "journal", entries[:end]))
    volumes = check_statistics(JournalRange(tmp_path / "journal"), None, range(8, len(entries) + 1))
    assert volumes == [0, 1, 1, 3, 2, 2, 0, 0, 0, 4, 4, 12, 12, 8]


def check_statistics(source: JournalRange, key_file: Path | None, seqs: range) -> list[int | None]:
    """Compare `book --at` with the public books of a whole replay, and return the first instrument's volumes."""
    volumes = []
    for seq in seqs:
        public, (books, moment) = past_books(source.with_seqs(0, seq)), journal_books(source.folder, key_file, seq)
        for instrument in public.instruments:
            expected, found = public.statistics(instrument), books.statistics(instrument)
            assert (found.last, *day_volume(books, instrument, moment)) == (
                expected.last,
                expected.volume,
                expected.trades,
            )
        volumes.append(day_volume(books, OAK.id, moment)[0])
    return volumes


@pytest.mark.system
def test_a_time_means_the_last_command_at_or_before_it(folder: Path):
    source, times = JournalRange(folder), [entry.time_ns for entry in ENTRIES]
    for time_ns in sorted({time_ns + offset for time_ns in times[::23] for offset in (-1, 0, 1)})[1:]:
        assert source.seq_at(format_time(time_ns)) == sum(each <= time_ns for each in times)
        assert source.between(since=format_time(time_ns)).first_seq == sum(each < time_ns for each in times) + 1


def test_a_range_yields_exactly_its_commands(folder: Path):
    for first, last in ((1, 400), (7, 7), (95, 205), (301, 999), (401, 401)):
        runs = JournalRange(folder, first, last).runs()
        seqs = [frame.seq for run in runs for block in run for frame in block.frames() if frame.seq >= first]
        assert seqs == list(range(first, min(last, 400) + 1))


def test_a_time_of_day_in_a_multi_day_journal_needs_a_date_or_a_one_day_range(tmp_path: Path):
    times = [ns(f"2026-03-0{day}T{hour}:00Z") for day in (7, 8, 9) for hour in (14, 15, 16)]  # clocks change on the 8th
    write(tmp_path / "days", timed.opening(times[0]) + [timed.entry(each, 0, Tick()) for each in times])
    journal = open_journal(tmp_path / "days")
    with pytest.raises(InvalidMoment, match="occurs 3 times"):
        journal.at("10:15 New York")
    assert [journal.at(f"2026-03-0{day} 10:15 New York").time_ns for day in (7, 8)] == [times[1], times[3]]
    assert journal.between("2026-03-08", "2026-03-08").at("15:30").time_ns == times[4]
    assert journal.at("2026-03-08").time_ns == times[5]
    part = journal.between("2026-03-09 10:30 New York", "11:30")
    assert (part.first_seq, part.last_seq) == (15, 15)
    assert open_journal(tmp_path / "days", zone="New York").at("2026-03-07 10:15").time_ns == times[1]


@pytest.mark.parametrize(
    ("moment", "message"),
    [
        ("09:31", "before.*2026-01-05 14:30:00 UTC.*'09:31 New York'"),
        ("15:00 New York", "after.*2026-01-05 09:30:00 America/New_York"),
        (401, "seq 401.*seq 400"),
    ],
)
def test_a_moment_outside_the_journal_is_refused(folder: Path, moment: str | int, message: str):
    with pytest.raises(InvalidMoment, match=message):
        open_journal(folder).at(moment)


@pytest.mark.parametrize("number", [*((START_NS + 30 * 10**9) // 10**digits for digits in (3, 6, 9)), 20260105])
def test_a_time_in_digits_is_not_taken_for_a_seq_beyond_the_end(folder: Path, number: int):
    for attempt in (open_journal(folder).at, lambda until: open_journal(folder, until=until)):
        with pytest.raises(InvalidMoment, match=r"time.* '2026-01-05( 14:30:30 UTC)?'"):
            attempt(number)
    assert open_journal(folder, until=10**9).last_seq == 400


def test_the_zone_of_a_journal_applies_to_typed_times_and_not_to_instants(folder: Path):
    since_ns, journal = ENTRIES[20].time_ns, open_journal(folder, zone="New York")
    expected = open_journal(folder, since_ns, "14:30:40Z")
    for since in (since_ns, np.datetime64(since_ns, "ns")):
        part = journal.between(since, "09:30:40")
        assert (part.first_seq, part.last_seq) == (expected.first_seq, expected.last_seq)
    assert journal.between(since_ns, "04:30:40 Honolulu").last_seq == expected.last_seq
    with pytest.raises(InvalidMoment, match="unknown time zone '5'"):
        open_journal(folder, zone=5)


def test_invalid_ranges_instruments_and_journals_raise_clear_errors(folder: Path, tmp_path: Path):
    for since, until in ((200, 100), ("14:31", "14:30:30")):
        with pytest.raises(InvalidMoment, match="reversed"):
            open_journal(folder, since, until)
    with pytest.raises(ConfigError, match=r"'ASH'.*ELM, OAK"):
        open_journal(folder).at(50).book("ASH")
    with pytest.raises(ConfigError, match="name an instrument"):
        open_journal(folder).at(50).book()
    with pytest.raises(NotAJournal):
        open_journal(tmp_path / "nothing")
    empty = open_journal(write(tmp_path / "empty", []))
    assert (empty.last_seq, empty.at().orders, empty.at(0).positions) == (0, [], [])
    with pytest.raises(InvalidMoment, match="no command"):
        empty.at("2026-01-05")


def test_the_end_of_a_live_journal_is_fixed_when_it_is_opened(tmp_path: Path):
    frames = list(timed.frames_of(ENTRIES))
    with timed.writer_of(tmp_path / "live") as writer:
        timed.append(writer, frames[:150])
        journal = open_journal(tmp_path / "live")
        timed.append(writer, frames[150:])
        assert journal.at().seq == max(run.end.next_seq for run in journal.source.runs()) - 1 == 150
        assert open_journal(tmp_path / "live").last_seq == 400


def test_a_journal_that_was_replaced_is_not_read_as_the_one_that_was_opened(copy: Path):
    journal = open_journal(copy)
    shutil.rmtree(copy)
    write(copy, timed.random_entries(2, 400))
    with pytest.raises(JournalError, match="replaced or restored"):
        journal.at(50)


def test_a_read_fails_if_its_journal_is_replaced_meanwhile(copy: Path, tmp_path: Path):
    restored = shutil.copytree(copy, tmp_path / "restored")
    for folder, time_ns in ((copy, 1), (restored, 2)):
        write(folder, [*ENTRIES, timed.entry(ENTRIES[-1].time_ns + time_ns, 0, Tick())])
    runs = open_journal(copy).source.runs()
    next(runs)
    copy.rename(tmp_path / "replaced")
    restored.rename(copy)
    with pytest.raises(JournalError, match="replaced or restored"):
        list(runs)


def test_a_truncation_does_not_silently_shorten_the_tables_of_an_open_journal(copy: Path):
    journal = open_journal(copy)
    later = journal.between(since=250)
    trades, instruments = later.trades.to_arrow(), journal.instruments.to_arrow()
    output_of("journal", "truncate", copy, "--archive", copy.with_name("archive"))
    with pytest.raises(PositionGone, match="truncated since"):
        journal.trades.to_arrow()
    assert (later.trades.to_arrow(), journal.instruments.to_arrow()) == (trades, instruments)


@pytest.mark.system
def test_a_journal_keeps_a_history_of_snapshots_which_does_not_hold_back_truncation(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(snapshot_store, "HISTORY_INTERVAL_COMMANDS", 100)
    monkeypatch.setattr(snapshot_store, "HISTORY_BYTES_PER_COMMAND", 1 << 20)
    folder, seqs, archive = tmp_path / "journal", {}, tmp_path / "archive"
    for end in range(40, 401, 40):
        seqs[write_snapshot(write(folder, ENTRIES[:end]))["index"]] = end
    assert [seqs[index] for index in scan(folder).snapshots] == [120, 240, 320, 360, 400]
    state_hash = open_journal(folder).at(250).state_hash
    kept_bytes = sum(used_bytes(segment_path(folder, first)) for first in scan(folder).segments[-5:])
    assert truncate(folder, log, RetentionPolicy(kept_bytes, archive=archive)).first_seq == 201
    assert [seqs[index] for index in scan(folder).snapshots] == [240, 320, 360, 400]
    assert open_journal(folder).at(250).state_hash == state_hash
    assert truncate(folder, log, RetentionPolicy(0, archive=archive)).first_seq == 321


def test_a_busy_recorder_does_not_pause_past_the_next_snapshot_of_the_history(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(snapshot_schedule, "PAUSE_FACTOR", 10**9)
    with Replica() as replica, snapshot_schedule.SnapshotSchedule(tmp_path, 10, bytes(16), 0, log) as schedule:
        schedule.take(replica)
    assert [schedule.is_due(seq) for seq in (999_999, 1_000_000)] == [False, True]


def test_a_snapshot_of_a_lost_tail_is_not_kept_as_history(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(snapshot_store, "HISTORY_INTERVAL_COMMANDS", 10)
    folder = write(tmp_path / "journal", ENTRIES[:20])
    other = write(shutil.copytree(folder, tmp_path / "other"), ENTRIES[:20] + ENTRIES[21:40])
    stale = Path(shutil.copy(write_snapshot(other)["snapshot"], folder))
    for end in (200, 210, 220):
        assert stale.exists()
        write_snapshot(write(folder, ENTRIES[:end]))
    assert not stale.exists()


@pytest.mark.system
def test_a_truncated_journal_serves_retained_moments_and_reports_earlier_ones_as_gone(folder: Path, copy: Path):
    opened_before, whole = open_journal(copy), open_journal(folder)
    output_of("journal", "truncate", copy, "--archive", copy.with_name("archive"))
    assert open_journal(copy.with_name("archive")).at(150).state_hash == whole.at(150).state_hash
    journal = open_journal(copy)
    assert journal.first_seq == 201
    for seq in (200, 201, 333):
        assert (journal.at(seq).state_hash, journal.at(seq).positions) == (
            whole.at(seq).state_hash,
            whole.at(seq).positions,
        )
    for attempt in (journal.at, journal.between, opened_before.at):
        for moment in (150, "14:30:10"):
            with pytest.raises(PositionGone):
                attempt(moment)
    assert not journal.diff(whole)
    assert json_lines("book", copy, "--at", 333) == json_lines("book", folder, "--at", 333)
    for index in scan(copy).snapshots:  # rewrite without the ledger, like an older release
        path, journal_id = snapshot_path(copy, index), journal.source.journal_id
        path.write_bytes(Replica.load(path.read_bytes(), journal_id).save(journal_id))
    assert json_lines("book", copy, "--at", 333)[0]["volume"] is None
    assert "volume" not in output_of("book", copy, "--at", 333)


def test_nothing_is_read_past_a_missing_segment(copy: Path):
    segment_path(copy, scan(copy).segments[1]).unlink()
    with pytest.raises(JournalDamaged):
        open_journal(copy)
    ends = []
    with pytest.raises(JournalDamaged):
        ends.extend(run.end.next_seq for run in JournalRange(copy, allow_gaps=True).runs())
    assert ends[-1] == 101
    assert JournalRange(copy, allow_gaps=True).seq_at(format_time(ENTRIES[-1].time_ns)) == 400


def test_a_read_leaves_snapshots_from_which_later_reads_start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(snapshot_store, "HISTORY_INTERVAL_COMMANDS", 1_000)
    ticks = [timed.entry(ENTRIES[-1].time_ns, 0, Tick())] * 6_000
    folder, reached = write(tmp_path / "journal", ENTRIES + ticks, block_frames=500), []
    journal = open_journal(folder, on_progress=lambda seq, _: reached.append(seq))

    def first_reached() -> int:
        reached.clear()
        assert f"{journal.at(6_400).state_hash:016x}" == journal_state(folder)["state_hash"]
        return min(reached, default=6_400)

    assert first_reached() < 1_500
    cached = list((tmp_path / "cache").rglob("*.snapshot"))
    assert len(cached) > 1
    assert {path.stat().st_mode & 0o777 for path in cached} == {0o600}
    assert first_reached() > 4_000
    for path in cached:
        path.write_bytes(path.read_bytes()[:-9] + b"corrupted")
    assert first_reached() < 1_500
    assert first_reached() > 4_000
    monkeypatch.setenv("SERIATIM_CACHE_MIB", "0")
    assert first_reached() < 1_500


def test_the_cache_respects_its_size_limit_and_an_unusable_cache_is_ignored(
    folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(snapshot_store, "HISTORY_INTERVAL_COMMANDS", 10)
    monkeypatch.setenv("SERIATIM_CACHE_MIB", "1")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    older = tmp_path / "seriatim" / "snapshots" / "older.snapshot"
    older.parent.mkdir(0o700, parents=True)
    older.write_bytes(bytes(1 << 20))
    expected = open_journal(folder).at(190).state_hash
    assert not older.exists()
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder / "meta.lmdb"))
    assert open_journal(folder).at(190).state_hash == expected


def test_the_cache_is_not_shared_between_copies_overrides_or_users(
    folder: Path, copy: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(snapshot_store, "HISTORY_INTERVAL_COMMANDS", 10)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    cache, without = tmp_path / "seriatim" / "snapshots", open_journal(folder).without(20)
    original = open_journal(copy).at(190).state_hash
    skip = without.source._skip
    with Meta(copy) as meta:
        meta.put_skip(skip.seq, seal(b"", meta.cluster_id, skip.seq, skip.crc))
    skipped = open_journal(copy).at(190).state_hash
    assert open_journal(folder).at(190).state_hash == original != skipped
    shutil.rmtree(cache)
    cache.mkdir()
    cache.chmod(0o777)
    assert open_journal(copy).at(190).state_hash == skipped
    assert not any(cache.iterdir())


FORKING = """
import multiprocessing, os, sys, threading
from seriatim import open_journal
from seriatim.journal import UsedAfterFork
from seriatim.journal.storage import environment
journal = open_journal(sys.argv[1])
scan = journal.source.runs()
next(scan)
is_held = threading.Event()
def hold():  # as a thread does while it opens a file
    with environment._guard:
        is_held.set()
        threading.Event().wait(0.1)
threading.Thread(target=hold).start()
is_held.wait()
with multiprocessing.get_context("fork").Pool(1) as pool:
    states = pool.map_async(journal.at, [50, 250]).get(60)
assert [state.state_hash for state in states] == [journal.at(seq).state_hash for seq in (50, 250)]
assert [run.end.next_seq for run in scan][-1] == 401
with journal.source.reader() as reader, environment.open_environment(reader.meta.path).reading():
    if os.fork() == 0:
        try: journal.at(50)
        except UsedAfterFork as error: print(error, flush=True)
        os._exit(0)
    os.wait()
"""


@pytest.mark.system
def test_forked_workers_read_a_journal_that_their_parent_is_scanning(folder: Path):
    result = subprocess.run([sys.executable, "-c", FORKING, folder], capture_output=True, text=True, check=False)
    assert (result.returncode, "start method 'spawn'" in result.stdout) == (0, True), result.stderr


def test_the_engine_of_a_moment_is_a_copy(tmp_path: Path):
    entries = timed.scripted((2, NewOrder(1, OAK.id, Side.SELL, 5, 10_025)), (2, NewOrder(2, ELM.id, Side.BUY, 7, 3)))
    state = open_journal(write(tmp_path / "journal", entries)).at("09:30:02 New York")
    assert isinstance(state.engine.apply(4, NewOrder(1, OAK.id, Side.BUY, 5, 10_025))[1], Filled)
    assert (state.book("OAK").asks, state.book(ELM.id).bids) == (
        [(Decimal("100.25"), 5, 1)],
        [(1.5, Decimal("0.7"), 1)],
    )
    assert repr(state.book("OAK")).splitlines()[-1].split() == ["100.25", "5", "1"]


@pytest.mark.system
@pytest.mark.parametrize("seq", [57, 250, 333])
def test_the_at_option_matches_a_journal_that_ends_at_that_seq(seq: int, folder: Path, tmp_path: Path):
    ended = tmp_path / "ended"
    with timed.writer_of(ended) as writer:
        timed.append(writer, list(timed.frames_of(ENTRIES[:seq])))
        assert json_lines("admin", "show", folder, "--at", seq) == json_lines("admin", "show", ended)
    (state,), (expected,) = json_lines("journal", "state", folder, "--at", seq), json_lines("journal", "state", ended)
    assert state.pop("header_hash") is None, "the seq is in the middle of a block"
    assert {**state, "index": expected["index"]}.items() <= expected.items()
    books = [{**each, "seq": seq, "time_ns": ENTRIES[seq - 1].time_ns} for each in json_lines("book", ended, "--once")]
    assert json_lines("book", folder, "--at", seq) == books
    assert f"volume {books[0]['volume']}," in output_of("book", folder, "--at", seq)


def test_the_at_option_starts_from_a_given_snapshot_and_refuses_a_later_one(folder: Path, tmp_path: Path):
    write_snapshot(folder, tmp_path / "snapshot", at_seq=100)
    command = "journal", "state", folder, "--from", tmp_path / "snapshot", "--at"
    assert json_lines(*command, 150) == json_lines("journal", "state", folder, "--at", 150)
    assert "was made after seq 100" in error_of(*command, 50)


def test_the_trades_command_filters_by_period(folder: Path):
    trades = json_lines("trades", folder, "--once")
    first, last = trades[len(trades) // 2], trades[-3]
    within = [trade for trade in trades if first["seq"] <= trade["seq"] <= last["seq"]]
    assert json_lines("trades", folder, "--since", first["seq"], "--until", last["seq"]) == within
    since = format_time(last["time_ns"])
    assert json_lines("trades", folder, "--since", since) == [it for it in trades if it["time_ns"] >= last["time_ns"]]
    assert len(output_of("trades", folder, "--until", last["seq"]).splitlines()) > 11
    assert json_lines("trades", folder, "--until", last["seq"], "--last", 2) == within[-2:]
    assert output_of("trades", folder, "--until", format_time(START_NS)).split()[-1] == "aggressor"


def test_a_bad_moment_is_a_usage_error():
    assert "unknown time zone 'Mars'" in error_of("book", "journal", "--at", "10:15 Mars", code=2)
    assert "requires JOURNAL" in error_of("book", "--at", "10:15", code=2)
    assert "require JOURNAL" in error_of("trades", "--since", "10:15", code=2)


def test_the_empty_blocks_of_a_cluster_are_skipped(tmp_path: Path):
    frames = list(timed.frames_of(ENTRIES[:90]))
    with timed.writer_of(tmp_path / "member") as writer:
        for part in ([], frames[:30], [], frames[30:60], frames[60:]):
            timed.append(writer, part)
            end = writer.position
            empty = Block.build(
                end.index + 1, end.next_seq, [], time_ns=end.time_ns, previous_hash=end.hash, entry_type=2
            )
            writer.append(empty.index, empty.data)
    member, single = open_journal(tmp_path / "member"), open_journal(write(tmp_path / "single", ENTRIES[:90]))
    for moment in (1, 30, 31, 60, 90, *(format_time(ENTRIES[seq - 1].time_ns) for seq in (1, 30, 31, 90))):
        assert member.at(moment).state_hash == single.at(moment).state_hash
    assert not member.diff(single)
    assert member.without(30).at(61).state_hash == single.without(30).at(61).state_hash


@pytest.mark.system
def test_a_journal_whose_node_was_killed_ends_with_the_last_acknowledged_command(tmp_path: Path):
    with SupervisedNode(tmp_path / "journal", options=("--segment-mib", "2")) as venue:
        with Client(venue.client_config(timeout_s=TIMEOUT_S)) as client:
            administer(client, OAK)
            for number in range(1, 21):
                client.call(NewOrder(number, OAK.id, Side.BUY, 1, number))
            wait_for(lambda: len(open_journal(venue.journal).at().orders) == 20)  # published just after the ack
        venue.kill()
    journal = open_journal(venue.journal)
    assert (journal.last_seq, len(journal.at().orders)) == (journal_state(venue.journal)["seq"], 20)


@pytest.mark.parametrize("command", ["book", "trades"])
def test_ctrl_c_stops_a_command_that_has_not_caught_up(command: str, folder: Path, monkeypatch: pytest.MonkeyPatch):
    poll, deadline = JournalBooks.poll, time.monotonic() + TIMEOUT_S

    def poll_behind_a_busy_node(market: JournalBooks) -> object:
        assert time.monotonic() < deadline, "the signal is ignored"
        signal.raise_signal(signal.SIGINT)
        updates, market.has_caught_up = poll(market), False
        return updates

    monkeypatch.setattr(JournalBooks, "poll", poll_behind_a_busy_node)
    assert '"bids"' not in output_of(command, folder, "--json")


def test_ctrl_c_stops_a_read_and_leaves_the_journal_usable(folder: Path):
    journal = open_journal(folder, on_progress=lambda *_: signal.raise_signal(signal.SIGINT))
    with pytest.raises(KeyboardInterrupt):
        journal.diff(journal.without(200))
    journal.source.on_progress = None
    assert journal.at(150).seq == 150


def test_a_progress_bar_does_not_divert_redirected_output():
    class Terminal(StringIO):
        def isatty(self) -> bool:
            return True

    with redirect_stdout(StringIO()) as file, redirect_stderr(Terminal()), progress("reading", 1):
        print("a trade")
    assert file.getvalue() == "a trade\n"
