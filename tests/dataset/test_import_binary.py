"""Import of the ITCH 5.0 and DBN messages that `exchange_model` does not generate, built from the specifications."""

import re
import sys
from decimal import Decimal
from pathlib import Path

import databento_dbn as dbn
import pytest

from seriatim.dataset.source import JournalRange
from seriatim.schemas import TradingPhase
from tests.dataset.exchange_model import BUY, OPEN_NS, SELL, dbn_metadata, itch, itch_add, mbo
from tests.dataset.imported import Imported, import_file, refusal, save

DAY_NS = 86_400 * 10**9
OAK = dbn_metadata({"OAK": [100]})


def add(order: int, side: str, shares: int, dollars: int, at_ns: int = OPEN_NS) -> bytes:
    return itch_add(1, at_ns, order, side, shares, "OAK", dollars * 10_000)


def phase_at(imported: Imported, time_ns: int) -> int:
    source = JournalRange(imported.journal)
    with source.replica_at(source.seq_at(time_ns)) as replica:
        return replica.instruments()["phase"][0]


def test_crossed_itch_orders_do_not_match_during_a_halt(tmp_path: Path):
    halt, quoting, trading = (itch("H", 1, OPEN_NS + at, "8s1s5x", "OAK", state) for at, state in enumerate("HQT"))
    orders = add(1, "B", 10, 102, OPEN_NS + 1) + add(2, "S", 7, 100, OPEN_NS + 1)
    cross = b"".join(itch("C", 1, OPEN_NS + 2, "QIQ1sI", order, 7, 1, "N", 1_010_000) for order in (1, 2))
    total = itch("Q", 1, OPEN_NS + 2, "Q8sIQ1s", 7, "OAK", 1_010_000, 1, "H")
    at_better_price = itch("C", 1, OPEN_NS + 3, "QIQ1sI", 1, 1, 2, "Y", 1_030_000) + itch("B", 1, OPEN_NS + 3, "Q", 2)
    imported = Imported(tmp_path, halt + quoting + orders + trading + cross + total + at_better_price)
    phases = [phase_at(imported, OPEN_NS + at) for at in range(3)]
    assert phases == [TradingPhase.HALT, TradingPhase.PRE_OPEN, TradingPhase.CONTINUOUS]
    assert (imported.orders(BUY), imported.orders(SELL), imported.makers) == ([(1, 102, 2)], [], [])
    assert imported.findings == {"other_price": 1, "cross_trade": 1}


def test_itch_orders_that_cross_or_trade_through_invent_no_trade(tmp_path: Path):
    execute = itch("E", 1, OPEN_NS, "QIQ", 1, 1, 1)
    orders = add(1, "B", 5, 100) + add(2, "B", 5, 101) + execute + add(3, "S", 5, 99) + execute
    imported = Imported(tmp_path, orders + itch("D", 1, OPEN_NS, "Q", 3) + itch("E", 1, OPEN_NS, "QIQ", 2, 5, 2))
    assert imported.findings == {"better_price_open": 1, "crossed_book": 1, "while_not_matching": 1}
    assert (imported.orders(BUY), imported.makers) == ([(1, 100, 3)], [2])


def test_an_itch_import_handles_thousands_of_stocks_and_non_book_messages(tmp_path: Path):
    sizes = {"S": 12, "Y": 20, "L": 26, "V": 35, "W": 12, "K": 28, "J": 35, "h": 21, "I": 50, "N": 20, "O": 48, "z": 17}
    others = [itch(kind, 0, OPEN_NS, f"{size - 11}x") for kind, size in sizes.items()]
    orders = [itch_add(65_535 - each, OPEN_NS, each + 1, "B", 1, f"S{each}", 100) for each in range(9_000)]
    report = import_file(save(tmp_path, b"".join([*others, *orders, b"\0\0"])), tmp_path / "journal")
    assert (report["messages"], len(report["instruments"]), report["live_orders"]) == (9_012, 9_000, 9_000)


@pytest.mark.parametrize(
    ("message", "problem"),
    [
        (itch("A", 1, OPEN_NS, "Q", 2), "too short"),
        (b"\0\0?" + bytes(30), "has an unknown type"),
        (add(2, "X", 1, 1), "B and S"),
        (add(2, "B", 1, 1, OPEN_NS + DAY_NS), "end of the day"),
        (itch_add(1, OPEN_NS, 2, "B", 1, "ELM", 1), "stock locate"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_an_invalid_itch_message_is_named(tmp_path: Path, message: bytes, problem: str):
    assert re.search(f"message 2 .*{problem}", refusal(tmp_path, add(1, "B", 1, 1) + message))


def test_a_dbn_modify_keeps_priority_only_if_the_order_shrinks_in_place(tmp_path: Path):
    orders = [mbo("A", "B", order, 100, 5) for order in range(1, 6)]
    changes = mbo("M", "B", 1, 100, 6), mbo("M", "B", 2, 100, 4), mbo("M", "B", 3, 99, 1), mbo("M", "A", 4, 200, 2)
    imported = Imported(
        tmp_path, b"".join([OAK, *orders, *changes, mbo("M", "B", 9, 100, 1), mbo("N", "N", 0, None, 0)])
    )
    assert imported.orders(BUY) == [(2, 1, 4), (5, 1, 5), (1, 1, 6), (9, 1, 1), (3, Decimal("0.99"), 1)]
    assert (imported.orders(SELL), imported.findings) == ([(4, 2, 2)], {"restored_order": 1})


def test_dbn_fills_change_the_book_once(tmp_path: Path):
    """As on CME: a modified order sweeps a plain order and a refilling iceberg, and its remainder rests."""
    book = mbo("A", "A", 1, 200, 3), mbo("A", "A", 2, 200, 2), mbo("A", "A", 3, 300, 5), mbo("A", "B", 4, 100, 20)
    fills = mbo("T", "B", 4, 200, 9), mbo("F", "B", 4, 200, 9), mbo("F", "A", 1, 200, 3), mbo("F", "A", 2, 200, 6)
    changes = mbo("C", "A", 1, 200, 3), mbo("M", "A", 2, 400, 2), mbo("M", "B", 4, 200, 11)
    partial = mbo("T", "B", 7, 300, 2), mbo("F", "A", 3, 300, 2), mbo("M", "A", 3, 300, 3), mbo("C", "A", 3, 300, 1)
    imported = Imported(tmp_path, b"".join([OAK, *book, *fills, *changes, *partial]))
    assert [trade[2:] for trade in imported.trades] == [(2, 3), (2, 2), (3, 2)]
    assert (imported.orders(BUY), imported.orders(SELL)) == ([(4, 2, 11)], [(3, 3, 2), (2, 4, 2)])
    assert imported.findings == {"above_open_quantity": 1}


def event(number: int, *records: tuple[str, str, int, int, int]) -> bytes:
    """The MBO records of one event in the exchange's matching engine."""
    return b"".join(mbo(*record, ts_event=OPEN_NS + number) for record in records)


def test_dbn_self_match_cancels_are_applied_before_the_rest_of_their_event(tmp_path: Path):
    """CME reports self-match cancels last. Another channel's record may be interleaved with an event's records."""
    book = event(0, ("A", "A", 1, 100, 1), ("A", "A", 2, 101, 1), ("A", "A", 3, 101, 1), ("A", "A", 4, 102, 1))
    sweep = event(1, ("T", "B", 9, 101, 1), ("F", "A", 3, 101, 1), *(("C", "A", each, 101, 1) for each in (1, 2, 3)))
    entry = event(2, ("A", "B", 5, 102, 2), ("C", "A", 4, 102, 1))
    other = mbo("A", "B", 1, 100, 1, publisher_id=2, ts_event=OPEN_NS + 3)
    split = event(3, ("T", "A", 9, 102, 1)) + other + event(3, ("F", "B", 5, 102, 1), ("M", "B", 5, 102, 1))
    imported = Imported(tmp_path, OAK + book + sweep + entry + split)
    assert (imported.makers, imported.findings) == ([3, 5], {})
    assert (imported.orders(BUY), imported.orders(SELL)) == ([(5, Decimal("1.02"), 1)], [])


def test_dbn_auction_fills_are_not_matched(tmp_path: Path):
    book = event(0, ("A", "B", 1, 102, 5), ("A", "A", 2, 100, 3))
    cme = event(
        1,
        ("T", "N", 0, 101, 3),
        ("F", "N", 1, 101, 3),
        ("F", "N", 2, 101, 3),
        ("C", "A", 2, 100, 3),
        ("M", "B", 1, 102, 2),
    )
    non_printable = event(2, ("F", "B", 1, 102, 1), ("C", "B", 1, 102, 1))
    imported = Imported(tmp_path, OAK + book + cme + non_printable)
    assert (imported.trades, imported.orders(BUY)) == ([], [(1, Decimal("1.02"), 1)])
    assert imported.findings == {"crossed_book": 1, "cross_trade": 1}
    assert (imported.report["auction_executions"], imported.report["executions"]) == (3, 0)


def test_dbn_instruments_swap_ids_overnight_share_order_ids_and_are_cleared_separately(tmp_path: Path):
    snapshot = {
        "instrument_id": 101,
        "ts_event": OPEN_NS - DAY_NS,
        "ts_recv": OPEN_NS + DAY_NS,
        "flags": dbn.F_SNAPSHOT,
    }
    records = [
        dbn_metadata({"OAK": [100, 101], "ELM   120721C00150000": [101, 100]}),
        *(mbo("A", "B", 1, 125, 5), mbo("A", "B", 1, 300, 6, instrument_id=101), mbo("A", "B", 2, -25, 1)),
        mbo("A", "B", 1, 100, 7, publisher_id=2),
        mbo("A", "B", 0, 100, 7, flags=dbn.F_TOB),
        *(mbo("R", "N", 0, None, 0, **snapshot), mbo("A", "A", 3, 150, 4, **snapshot)),
        mbo("C", "B", 1, 300, 2, ts_event=OPEN_NS + DAY_NS),
    ]
    imported = Imported(tmp_path, b"".join(records))
    assert (imported.orders(BUY), imported.orders(SELL)) == ([], [(3, Decimal("1.5"), 4)])
    assert [order[1:] for order in imported.orders(BUY, "ELM_120721C001~2") + imported.orders(BUY, "OAK~3")] == [
        (3, 4),
        (1, 7),
    ]
    assert (imported.findings, imported.report["times_adjusted"]) == ({"out_of_range": 1, "price_levels": 1}, 0)
    assert "--tick-size 0.1" in refusal(tmp_path, b"".join(records), "--tick-size", "0.1")
    assert Imported(tmp_path, b"".join(records), "--tick-size", "0.25").orders(SELL) == imported.orders(SELL)


@pytest.mark.parametrize("version", [1, 3])
def test_a_recorded_live_session_has_symbols_and_halts_among_its_records(tmp_path: Path, version: int):
    raw, header = dbn.SType.RAW_SYMBOL, (1, 100, OPEN_NS)
    if version == 1:
        mapping = dbn.SymbolMappingMsgV1(*header, "OAK.FUT", "OAK", 0, 0)
    else:
        mapping = dbn.SymbolMappingMsg(*header, raw, "OAK.FUT", raw, "OAK", 0, 0)
    halt = dbn.StatusMsg(*header, OPEN_NS, action=dbn.StatusAction.HALT)
    with_send_time = b"\x10" + mbo("A", "B", 2, 100, 5)[1:] + bytes(8)
    records = dbn_metadata({}, version, None), mapping, mbo("A", "B", 1, 100, 5), with_send_time, halt
    imported = Imported(tmp_path, b"".join(map(bytes, records)))
    assert (imported.orders(BUY), phase_at(imported, OPEN_NS)) == ([(1, 1, 5), (2, 1, 5)], TradingPhase.HALT)


def test_a_dbn_file_that_cannot_be_read_names_the_remedy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    assert "request the schema mbo" in refusal(tmp_path, dbn_metadata({}, 3, dbn.Schema.TRADES))
    assert "upgrade databento-dbn" in refusal(tmp_path, b"DBN\x08" + OAK[4:])
    assert "record 1 is too short" in refusal(tmp_path, OAK + bytes(56))
    monkeypatch.setitem(sys.modules, "databento_dbn", None)
    assert "pip install 'seriatim[dbn]'" in refusal(tmp_path, OAK)
