"""`Journal.without` and `Journal.diff`, against the reference engine and a plain model of shifting ids."""

import json
import pickle
import random
import shutil
from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

import pytest

from seriatim import open_journal
from seriatim.dataset.diff import DifferingTrade
from seriatim.engine import (
    Accepted,
    AcceptedExtended,
    BustTrade,
    CancelOrder,
    Event,
    Filled,
    NewOrder,
    ReplaceOrder,
    Side,
    TradeBusted,
    command_body,
)
from seriatim.engine.reference import ReferenceEngine
from seriatim.errors import InvalidMoment
from seriatim.journal import EventLogMismatch
from seriatim.recorder.event_log import Record, encode_record
from seriatim.recorder.event_log.writer import record_entries
from seriatim.schemas import Tick
from seriatim.tools.commands.journal.snapshot import write_snapshot
from tests.command_line import error_of, output_of, run_main
from tests.dataset import timed_journals as timed
from tests.dataset.timed_journals import ELM, OAK, SECOND, Entry, scripted, write
from tests.golden.journals import KEY, NAMES, unpacked
from tests.golden.reference_replica import ReferenceReplica
from tests.recorder.recorder_help import record_once
from tests.tiers import short_and_long

ENTRIES = timed.random_entries(3, 300)
CANCEL_BY_ID, REPLACE_BY_ID, BUST = 110, 111, 65  # template ids
NO_SUCH_ID = 2**62


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A journal with a snapshot in the middle, which must not be used after an omitted command."""
    folder = write(tmp_path_factory.mktemp("diff") / "journal", ENTRIES[:150])
    write_snapshot(folder)
    return write(folder, ENTRIES)


def history_without(entries: list[Entry], omitted: set[int]) -> tuple[list[Entry], list[list[Event]], ReferenceEngine]:
    """The commands, events and final engine of a history in which some seqs are skipped.

    Order and trade ids in later commands are translated to those of the new history.
    """
    reference, orders, trades, altered, events = ReferenceReplica(omitted), {}, {}, [], []
    for entry, original in zip(entries, timed.reference_events(entries), strict=True):
        template, original_id = int.from_bytes(entry.body[2:4], "little"), int.from_bytes(entry.body[8:16], "little")
        ids = {CANCEL_BY_ID: orders, REPLACE_BY_ID: orders, BUST: trades}.get(template)
        new_id = original_id if ids is None else ids.get(original_id, NO_SUCH_ID)
        altered.append(
            entry._replace(body=entry.body[:8] + new_id.to_bytes(8, "little") + entry.body[16:])
            if ids is not None
            else entry
        )
        *_, frame = timed.frames_of([altered[-1]])
        events.append(reference.apply(replace(frame, seq=len(altered))))
        accepts = (
            [it.order_id for it in each if isinstance(it, Accepted | AcceptedExtended)]
            for each in (original, events[-1])
        )
        orders |= zip(*accepts, strict=False)
        fills = [it for it in events[-1] if isinstance(it, Filled)]
        for fill in (it for it in original if isinstance(it, Filled)):
            parties = [orders.get(order_id) for order_id in order_ids(fill)]
            if same := next((it for it in fills if order_ids(it) == parties), None):
                trades[fill.trade_id] = same.trade_id
                fills.remove(same)
    return altered, events, reference.engine


def order_ids(trade: Filled) -> list[int]:
    assert trade.contra is not None
    return [trade.own.order_id, trade.contra.order_id]


def trades_in(events: list[list[Event]]) -> Counter[tuple]:
    """Count trades and busts, keyed by seq, symbol, price, quantity and each party's session and client order id."""
    found = Counter()
    for seq, each in enumerate(events, 1):
        for trade in (it for it in each if isinstance(it, Filled | TradeBusted)):
            terms, parties = {1: OAK, 2: ELM}[trade.instrument], [trade.own, trade.contra]
            ids = [(it.session, it.cl_ord_id) for it in (parties if trade.side == Side.BUY else parties[::-1]) if it]
            amounts = trade.price * terms.tick_size, trade.quantity * terms.lot_size
            found[seq, terms.symbol, *amounts, *ids, isinstance(trade, TradeBusted)] += 1
    return found


def trade_counts(trades: Iterable[DifferingTrade]) -> Counter[tuple]:
    def parties(trade: DifferingTrade) -> tuple:
        return (trade.buy_session, trade.buy_cl_ord_id), (trade.sell_session, trade.sell_cl_ord_id)

    return Counter((it.seq, it.symbol, it.price, it.quantity, *parties(it), it.is_bust) for it in trades)


@short_and_long("rounds", 1, 3)
def test_a_journal_with_omitted_commands_matches_the_reference_engine(folder: Path, rounds: int):
    journal, before, rng, changes = (
        open_journal(folder),
        trades_in(timed.reference_events(ENTRIES)),
        random.Random(1),
        0,
    )
    candidates = [seq for seq, entry in enumerate(ENTRIES, 1) if entry.session and seq > 7]
    for omitted in [rng.sample(candidates, count) for count in (1, 1, 2, 3) * rounds]:
        other = journal
        for seq in omitted:
            other = other.without(seq)
        _, events, engine = history_without(ENTRIES, set(omitted))
        assert other.at().engine.snapshot() == engine.snapshot()
        diff, after = journal.diff(other), trades_in(events)
        assert diff.first is not None
        assert (diff.first.kind, diff.first.seq) == ("events", min(omitted))
        assert (trade_counts(diff.gone), trade_counts(diff.new)) == (before - after, after - before)
        changes += len(diff.gone)
    assert changes > 5 * (rounds - 1)


def test_commands_that_name_shifted_ids_reach_the_same_orders_and_trades(tmp_path: Path):
    entries = scripted(
        (2, NewOrder(1, OAK.id, Side.SELL, 5, 100)),  # seq 8, order 1
        (2, NewOrder(2, OAK.id, Side.SELL, 5, 101)),
        (2, NewOrder(3, OAK.id, Side.SELL, 5, 102)),
        (2, NewOrder(4, OAK.id, Side.SELL, 5, 110)),
        (2, CancelOrder(order_id=2)),
        (2, ReplaceOrder(order_id=3, price=103)),
        (4, NewOrder(1, OAK.id, Side.BUY, 2, 100)),  # trade 1, which needs order 1
        (2, CancelOrder(order_id=1)),
        (4, NewOrder(2, OAK.id, Side.BUY, 1, 103)),
        (4, NewOrder(3, OAK.id, Side.BUY, 3, 103)),  # trade 3
        (1, BustTrade(1)),
        (1, BustTrade(3)),
    )
    journal = open_journal(write(tmp_path / "journal", entries))
    other = journal.without(8)
    assert [(it.cl_ord_id, it.price) for it in other.at().orders] == [
        (3, Decimal("1.03")),
        (4, Decimal("1.10")),
        (1, 1),
    ]
    assert [it.quantity for it in other.at().positions] == [-1, 1]
    assert other.at(7).state_hash == journal.at(7).state_hash
    diff = journal.diff(other)
    assert ([(it.trade_id, it.is_bust) for it in diff.gone], diff.new) == ([(1, False), (1, True)], [])
    assert (diff.a.totals["OAK"].trades, diff.b.totals["OAK"].trades, diff.b.rejects) == (1, 1, 3)
    assert [it.seq for it in journal.between(16).diff(other.between(16)).gone] == [18]
    assert other.trades.to_arrow()["seq"].to_pylist() == [16, 17, 19]
    assert other.between(17).trades.to_arrow()["trade_id"].to_pylist() == [2, 2]
    cancel = [
        frame for run in other.between(12).source.runs() for block in run for frame in block.frames() if frame.seq == 12
    ]
    assert [bytes(frame.body[40:]) for frame in cancel] == [command_body(CancelOrder(order_id=1))]


@pytest.mark.system
@pytest.mark.parametrize("name", NAMES)
def test_any_command_of_an_earlier_release_can_be_left_out(name: str, tmp_path: Path):
    folder = unpacked(name, tmp_path)
    journal = open_journal(folder, key=KEY)
    assert not journal.diff(folder)
    seqs = [
        frame.seq for frame in timed.stored_frames(folder) if 10 <= int.from_bytes(frame.body[42:44], "little") <= 15
    ]
    for seq in seqs[:: max(len(seqs) // 4, 1)]:
        diff = journal.diff(journal.without(seq))
        assert diff.first is not None
        assert diff.first.seq == seq
    assert seqs


def test_only_a_command_of_a_client_can_be_left_out(folder: Path):
    for seq, message in ((2, "seq 2 is OpenSession"), (301, "no seq 301"), (0, "no seq 0"), ("10:15", "not a seq")):
        with pytest.raises(InvalidMoment, match=message):
            open_journal(folder).without(seq)  # type: ignore[arg-type]


def another_day(entries: list[Entry], *, session_shift: int = 0) -> list[Entry]:
    """The same commands a day later, after more logons and with more ticks."""
    users = dict.fromkeys(range(1, session_shift + 1), "idle") | {
        id_ + session_shift: it for id_, it in timed.USERS.items()
    }
    later = timed.opening(users=users)
    for at, entry in enumerate(entries[7:]):
        later.append(entry._replace(session=entry.session and entry.session + session_shift))
        later += [timed.entry(entry.time_ns, 0, Tick())] * (at % 5 == 0)
    return [entry._replace(time_ns=entry.time_ns + 86_400 * SECOND) for entry in later]


@pytest.mark.system
@pytest.mark.parametrize("session_shift", [0, 3])
def test_a_diff_ignores_shifted_seqs_times_and_ids(session_shift: int, folder: Path, tmp_path: Path):
    journal = open_journal(folder)
    assert not journal.diff(write(tmp_path / "same", another_day(ENTRIES, session_shift=session_shift), 7))
    seq = next(it.seq for it in journal.diff(write(tmp_path / "none", ENTRIES[:7])).gone if it.seq > 40)
    altered, _, _ = history_without(ENTRIES, {seq})
    incomplete = write(
        tmp_path / "lacking", another_day(altered[: seq - 1] + altered[seq:], session_shift=session_shift)
    )
    diff, expected = journal.diff(incomplete), journal.diff(journal.without(seq))
    assert diff.first is not None
    assert (diff.first.kind, diff.first.seq) == ("command", seq)
    gone, new = (
        Counter(key[1:] for key in trade_counts(trades).elements()) for trades in (expected.gone, expected.new)
    )
    assert Counter(key[1:] for key in trade_counts(diff.gone).elements()) == gone - new
    assert len(diff.new) == (new - gone).total()
    assert 0 < len(diff.gone) < diff.a.totals["OAK"].trades


def test_equal_orders_of_two_sessions_are_told_apart(tmp_path: Path):
    sell, buy = NewOrder(1, OAK.id, Side.SELL, 5, 100), NewOrder(1, OAK.id, Side.BUY, 5, 100)
    journal = open_journal(write(tmp_path / "a", scripted((2, sell), (3, sell), (4, buy))))
    for other in (journal.without(8), write(tmp_path / "b", scripted((3, sell), (4, buy)))):
        diff = journal.diff(other)
        assert diff.first is not None
        assert (diff.first.seq, [it.sell_session for it in diff.gone + diff.new]) == (8, [2, 3])


def test_imported_aggressors_with_generated_ids_are_matched_by_time(tmp_path: Path):
    def imported(name: str, seconds: list[int]) -> Path:
        buys = [NewOrder(number, OAK.id, Side.BUY, 1, 100) for number in range(1, len(seconds) + 1)]
        takers = [
            timed.entry(timed.START_NS + second * SECOND, 4, buy) for second, buy in zip(seconds, buys, strict=True)
        ]
        return write(tmp_path / name, scripted((2, NewOrder(77, OAK.id, Side.SELL, 50, 100))) + takers)

    diff = open_journal(imported("whole", [2, 3, 4, 5])).diff(imported("lacking", [2, 4, 5]))
    assert ([trade.time_ns for trade in diff.gone], diff.new) == ([timed.START_NS + 3 * SECOND], [])


def test_a_replica_that_diverged_is_caught_at_its_first_differing_command(tmp_path: Path):
    original = write(tmp_path / "original", ENTRIES[:100])
    replica = shutil.copytree(original, tmp_path / "replica")
    write(original, ENTRIES)
    behind = open_journal(original).diff(replica).first
    assert behind is not None
    assert (behind.kind, behind.seq, behind.b) == ("end", 101, None)
    seq = next(seq for seq in range(150, 300) if ENTRIES[seq].time_ns > ENTRIES[seq - 1].time_ns)
    write(
        replica,
        [*ENTRIES[: seq - 1], ENTRIES[seq - 1]._replace(time_ns=ENTRIES[seq - 1].time_ns + 1), *ENTRIES[seq:]],
        7,
    )
    diff = open_journal(original).diff(replica)
    assert diff.first is not None
    assert (diff.first.kind, diff.first.seq, diff.gone, diff.new) == ("command", seq, [], [])


def test_an_event_log_of_another_build_is_caught_at_its_first_differing_command(
    folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    journal = open_journal(shutil.copytree(folder, tmp_path / "journal"))
    record_once(journal.source.folder, tmp_path / "log")
    assert not journal.diff(tmp_path / "log")
    assert not journal.between(57, 222).diff(tmp_path / "log")
    seq = min(key[0] for key in trades_in(timed.reference_events(ENTRIES)) if key[0] > 200 and not key[-1])

    def entries_with_a_fault(first_seq: int, data: bytes, *indexes, **named):
        record = Record.decode(data)
        rows = record.events.rows
        rows["price"][(rows["seq"] == seq) & (rows["kind"] == 42)] += 1  # 42: Filled
        return record_entries(first_seq, encode_record(record, rows, record.events.listings), *indexes, **named)

    with monkeypatch.context() as patched:
        patched.setattr("seriatim.recorder.builder.committer.record_entries", entries_with_a_fault)
        record_once(journal.source.folder, tmp_path / "faulty")
    diff = journal.diff(tmp_path / "faulty")
    assert diff.first is not None
    assert (diff.first.kind, diff.first.seq, {it.seq for it in diff.gone + diff.new}) == ("events", seq, {seq})
    assert diff.new[0].price > diff.gone[0].price
    with pytest.raises(EventLogMismatch, match="not the event log"):
        open_journal(write(tmp_path / "other", ENTRIES)).diff(tmp_path / "log")


def test_an_event_log_with_the_same_events_but_another_state_is_caught(tmp_path: Path):
    original = write(tmp_path / "original", timed.opening())
    replica = shutil.copytree(original, tmp_path / "replica")
    for folder, delay_ns in ((original, 1), (replica, 2)):
        write(folder, [*timed.opening(), timed.entry(timed.START_NS + delay_ns, 0, Tick())])
    record_once(replica, tmp_path / "log")
    first = open_journal(original).diff(tmp_path / "log").first
    assert first is not None
    assert (first.kind, first.seq) == ("state", 8)


def test_a_range_is_compared_with_the_same_range_of_a_copy(folder: Path, tmp_path: Path):
    diff = open_journal(folder, 100, 200).diff(shutil.copytree(folder, tmp_path / "copy"))
    assert (diff.first, diff.b.first_seq, diff.b.last_seq) == (None, 100, 200)


def test_a_diff_reports_the_latest_of_identical_trades_as_gone_and_can_be_pickled(tmp_path: Path):
    trade = (2, NewOrder(1, OAK.id, Side.SELL, 5, 100)), (4, NewOrder(1, OAK.id, Side.BUY, 5, 100))
    a = write(tmp_path / "a", [each._replace(time_ns=each.time_ns + 1) for each in scripted(*trade * 4)])
    b = write(tmp_path / "b", scripted((3, NewOrder(1, OAK.id, Side.BUY, 1, 1)), *trade * 2))
    diff = pickle.loads(pickle.dumps(open_journal(a).diff(b)))
    assert ([each.trade_id for each in diff.gone], diff.new) == ([3, 4], [])
    assert [each.trade_id for each in diff.a.own_trades(1)] == [3]


def test_a_command_after_the_range_cannot_be_left_out(folder: Path):
    assert "ends with seq 100" in error_of("journal", "diff", folder, "--without", 200, "--until", 100)


def test_the_command_prints_the_first_difference_the_trades_and_the_totals(tmp_path: Path):
    sells = [(2, NewOrder(price, OAK.id, Side.SELL, 5, price)) for price in (10_000, 10_050)]
    folder = write(tmp_path / "journal", scripted(*sells, (4, NewOrder(1, OAK.id, Side.BUY, 5, 10_050))))
    result = json.loads(output_of("journal", "diff", folder, "--without", 8, "--json"))
    first = result["first_difference"]
    assert (first["seq"], first["a"]["message"], first["b"]["events"][0]["reason"]) == (8, "NewOrder", "SKIPPED")
    assert [trade["price"] for trade in result["gone"] + result["new"]] == ["100.00", "100.50"]
    assert result["b"]["totals"]["OAK"]["vwap"] == "100.50"
    text = " ".join(output_of("journal", "diff", folder, "--without", 8).split())
    assert "First difference at seq 8" in text
    assert "Trades: 1 gone, 1 new" in text
    assert "vwap 100.00 100.50 +0.50" in text
    assert output_of("journal", "diff", folder, folder, "--exit-code").endswith("No difference\n")
    assert run_main("journal", "diff", folder, "--until", 8, "--b-since", 9, "--exit-code").returncode == 3
    for arguments in ((), (folder, "--without", 8)):
        assert "Give either B" in error_of("journal", "diff", folder, *arguments, code=2)
