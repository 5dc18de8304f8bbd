"""An imported journal has each of the exchange's trades once, at its price, and the tick size that the file implies."""

import csv
import gzip
import random
from decimal import Decimal
from pathlib import Path

import databento_dbn as dbn
import pytest

from seriatim import open_journal
from seriatim._core.importing import itch_message_bytes
from tests.command_line import output_of
from tests.dataset.exchange_model import (
    BUY,
    OPEN_NS,
    SELL,
    as_csv,
    as_dbn,
    as_itch,
    as_lobster,
    dbn_metadata,
    itch,
    itch_add,
    mbo,
    random_day,
)
from tests.dataset.imported import AAPL, DATA, Imported, import_file, needs_data, refusal, save
from tests.dataset.order_histories import History, as_lines

EVENTS, MBO = "time,id,action,side,price,quantity", "ts_event,action,side,price,size,order_id,symbol"
STATES = "time,id,status,side,price,quantity,cum_qty"


def trades_of(journal: Path, *more: str) -> list[tuple]:
    """Price and quantity of each row of the table `trades`, and more of its columns."""
    rows = open_journal(journal).trades.to_arrow().to_pylist()
    return [tuple(row[name] for name in ("price", "quantity", *more)) for row in rows]


def bar(trades: list[tuple]) -> tuple:
    """Open, high, low, close, volume and value."""
    prices = [price for price, _ in trades]
    totals = sum(quantity for _, quantity in trades), sum(price * quantity for price, quantity in trades)
    return prices[0], max(prices), min(prices), prices[-1], *totals


def lines(text: str) -> str:
    return text.replace(" ", "\n") + "\n"


@pytest.mark.parametrize("encode", [as_lobster, as_itch, as_dbn, as_csv])
def test_a_day_with_gaps_and_icebergs_keeps_its_bar(tmp_path: Path, encode):
    rng, day = random.Random(1), random_day(1, 600, is_fifo=False)
    lost = ("delete", "reduce") if encode is as_itch else ("delete", "reduce", "add")  # an `E` has no price of its own
    day.messages = [
        each._replace(quantity=each.quantity + 20) if each.kind == "execute" and rng.random() < 0.1 else each
        for each in day.messages
        if each.kind not in lost or rng.random() < 0.8
    ]
    expected = [(Decimal(it.price) / 100, it.quantity) for it in day.messages if it.kind in ("execute", "hidden")]
    imported = Imported(tmp_path, encode(day))
    assert bar(trades_of(imported.journal)) == bar(expected)
    volume, matched = bar(expected)[4], sum(trade[3] for trade in imported.trades)
    assert list(imported.report["volume"].values()) == [volume, volume, matched, volume - matched]
    assert imported.report["warnings"] == []


def test_itch_crosses_count_once_and_broken_trades_are_busted(tmp_path: Path):
    messages = [
        itch_add(1, OPEN_NS, 1, "B", 7, "OAK", 1_020_000),
        itch("C", 1, OPEN_NS, "QIQ1sI", 1, 7, 11, "N", 1_010_000),
        itch("Q", 1, OPEN_NS, "Q8sIQ1s", 50, "OAK", 1_010_000, 12, "O"),
        itch("Q", 1, OPEN_NS, "Q8sIQ1s", 0, "OAK", 0, 13, "C"),
        itch_add(1, OPEN_NS, 2, "S", 9, "OAK", 1_030_000),
        itch("E", 1, OPEN_NS, "QIQ", 2, 1, 14),
        itch("C", 1, OPEN_NS, "QIQ1sI", 2, 2, 15, "Y", 1_029_950),
        itch("P", 1, OPEN_NS, "Q1sI8sIQ", 0, "B", 3, "OAK", 1_000_000, 16),
        itch("E", 1, OPEN_NS, "QIQ", 99, 4, 17),
        *(itch("B", 1, OPEN_NS, "Q", number) for number in (14, 16, 16)),
    ]
    imported = Imported(tmp_path, b"".join(messages), "--tick-size", "0.01")
    assert trades_of(imported.journal, "reported") == [
        *((101, 50, "auction"), (103, 1, None), (Decimal("102.995"), 2, "other"), (100, 3, "hidden")),
        *((100, 4, "other"), (103, -1, None), (100, -3, "hidden")),
    ]
    assert imported.report["volume"] == {"file": 56, "journal": 56, "matched": 0, "reported": 56}
    assert (imported.findings["estimated_price"], imported.findings["broken_trade"]) == (1, 1)
    assert (len(imported.report["warnings"]), imported.orders(SELL)) == (2, [(2, 103, 6)])
    assert (
        open_journal(imported.journal).order("1", by="client_order_id", session="book").events["reason"][-1].as_py()
        == "executed"
    )


def test_a_databento_trade_counts_once_at_its_own_time(tmp_path: Path):
    events = [
        "A,B,101,40,1 A,A,100,40,2",
        "T,N,100,40,0 F,B,100,40,1 F,A,100,40,2 C,B,101,40,1 C,A,100,40,2",
        "A,B,99,3,3 A,A,103,5,4",
        "T,A,99,13,0 F,B,99,13,3 M,B,99,2,3",
        "T,B,103,8,0 F,A,103,5,4 C,A,103,5,4",  # CME's implied orders have no fills
        "T,N,100.5,25,0",
    ]
    rows = [f"{OPEN_NS + at * 10**9},{row},OAK" for at, event in enumerate(events) for row in event.split()]
    imported = Imported(tmp_path, lines(" ".join([MBO, *rows, f"{OPEN_NS + 50 * 10**9},A,B,1,1,9,ELM"])))
    assert trades_of(imported.journal, "reported") == [
        *((100, 40, "auction"), (99, 3, None), (99, 10, "iceberg"), (103, 5, None), (103, 3, "hidden")),
        (Decimal("100.5"), 25, "hidden"),
    ]
    assert (trades_of(imported.journal, "time")[-1][2].second, imported.report["instruments"][0]["tick_size"]) == (
        5,
        "1",
    )
    assert (
        open_journal(imported.journal).order("2", by="client_order_id", session="book").events["reason"][-1].as_py()
        == "executed"
    )


@pytest.mark.parametrize(
    "rows",
    [
        f"{EVENTS} 1,1,add,buy,10,9 2,1,fill,buy,10,5 2,2,fill,sell,10,5",
        f"{EVENTS} 1,1,add,buy,10,2 1,3,add,buy,10,9 2,2,fill,sell,10,5 2,1,fill,buy,10,2 2,3,fill,buy,10,3",
        f"{EVENTS} 2,1,fill,buy,10,2 2,2,fill,sell,10,2 2,3,fill,buy,10,3 2,4,fill,sell,10,3",
        f"{EVENTS} 1,1,add,buy,10,9 2,2,add,sell,10,5 2,1,fill,buy,10,5 2,2,fill,sell,10,5",
        f"{EVENTS} 1,1,add,buy,10,9 2,2,add,sell,10,5 2.001,,trade,,10,5",
        f"{EVENTS} 1,1,add,buy,10,2 2,2,add,sell,10,5 2,1,fill,buy,10,5 2,2,fill,sell,10,5",
        f"{EVENTS} 1,1,add,buy,10,2 2,2,add,sell,9,5 2,2,fill,sell,10,5 2,1,fill,buy,10,5",
        f"{EVENTS} 1,1,add,buy,10,2 2,1,fill,buy,10,2 2,,trade,,10,3",
        f"{EVENTS} 1,1,add,buy,11,5 2,2,add,sell,10,5 9,1,fill,buy,10,5 9,2,fill,sell,10,5",
        f"{EVENTS} 1,1,add,buy,9,9 2,2,add,sell,9,5 2,2,fill,sell,10,5 2,7,fill,buy,10,5",
        f"{STATES},last_qty 1,1,PARTIALLY_FILLED,buy,10,8,3,0 2,1,FILLED,buy,10,8,8,5",
        f"{STATES} 1,1,NEW,buy,10,5,0 2,1,FILLED,buy,10,5,5 3,1,FILLED,buy,10,5,5",
        f"{STATES} 2,1,PARTIALLY_FILLED,buy,10,5,2 3,1,FILLED,buy,10,5,5",
    ],
)
def test_several_csv_rows_of_one_trade_count_once(tmp_path: Path, rows: str):
    imported = Imported(tmp_path, lines(rows))
    assert (bar(trades_of(imported.journal)), imported.report["volume"]["file"]) == ((10, 10, 10, 10, 5, 50), 5)


@pytest.mark.parametrize("has_ids", [True, False])
@pytest.mark.parametrize("convention", ["bitstamp", "kraken", "binance"])
def test_a_file_of_trades_decides_although_orders_are_missing(tmp_path: Path, convention: str, has_ids: bool):
    history = History(rng := random.Random(2), 150)
    pairs = zip(*([each for each in history.events if each.name == name] for name in ("made", "took")), strict=True)
    rows = [f"{made.time_ms},{made.price},{made.quantity},{made.order.id},{took.order.id}" for made, took in pairs]
    header = "time,price,size," + ("maker,taker" if has_ids else "a,b")
    lost = {each.order.id for each in history.events if rng.random() < 0.05}
    history.events = [each for each in history.events if each.order.id not in lost]
    trades = save(tmp_path, lines(" ".join([header, *rows])), "trades.csv")
    imported = Imported(tmp_path, "".join(as_lines(history, convention)), "--trades", trades)
    assert bar(trades_of(imported.journal)) == bar([trade[1:] for trade in history.trades])
    assert imported.report["volume"]["matched"] > imported.report["volume"]["reported"] > 0


def test_a_volume_that_differs_is_a_warning(tmp_path: Path):
    file = save(tmp_path, lines(f"{EVENTS} 1,1,add,buy,10,2 2,1,fill,buy,10,2 3,,trade,,-1,3"))
    text = " ".join(output_of("journal", "import", file, tmp_path / "journal").split())
    assert "Warning: the journal's volume is 2, but the file's is 5; there are prices or quantities outside" in text


@pytest.mark.parametrize("row", [f"{EVENTS} 1,{{0}},add,buy,{{1}},1", f"{MBO} {OPEN_NS},A,B,{{1}},1,{{0}},OAK"])
def test_a_tick_size_needs_enough_prices(tmp_path: Path, row: str):
    cases = [*((step, 12, step) for step in ("0.25", "0.05", "5", "0.03125", "1")), ("0.25", 3, "0.01"), ("3", 30, "1")]
    header, row = row.split()
    for step, count, tick_size in cases:
        rows = (row.format(order, Decimal(step) * (400 + order)) for order in range(1, count + 1))
        assert Imported(tmp_path, lines(" ".join([header, *rows]))).report["instruments"][0]["tick_size"] == tick_size


def test_a_dbn_definition_gives_the_tick_size(tmp_path: Path):
    definition = dbn.InstrumentDefMsg(
        *(1, 100, OPEN_NS, OPEN_NS, 250_000_000, 10**9, "OAK", "OAK", "FUT"),
        *(dbn.InstrumentClass.FUTURE, dbn.SecurityUpdateAction.ADD),
    )
    imported = Imported(tmp_path, dbn_metadata({"OAK": [100]}, 3, None) + bytes(definition) + mbo("A", "B", 1, 900, 5))
    assert (imported.report["instruments"][0]["tick_size"], imported.orders(BUY)) == ("0.25", [(1, 9, 5)])
    assert "at 1.0050 at message 1" in refusal(tmp_path, "1,1,1,5,10050,1", "--tick-size", "0.01")


@pytest.mark.system
@needs_data
def test_the_aapl_hour_has_every_trade_also_with_a_tick_of_one_cent(tmp_path: Path):
    rows = csv.reader(gzip.decompress(AAPL.read_bytes()).decode().splitlines())
    expected = [(Decimal(row[4]) / 10_000, int(row[3])) for row in rows if row[1] in "456"]
    assert import_file(AAPL, tmp_path / "aapl", "--tick-size", "0.01")["warnings"] == []
    assert trades_of(tmp_path / "aapl") == expected


@pytest.mark.system
@needs_data
def test_the_itch_sample_has_every_trade(tmp_path: Path):
    data, offset = gzip.decompress((file := DATA / "itch/ex20101224.TEST_ITCH_50.gz").read_bytes()), 2
    prices, expected = {}, []
    while message := data[offset : offset + 50]:
        kind, offset = chr(message[0]), offset + itch_message_bytes(message[0]) + 2
        if kind in "AFU":
            prices[message[19:27] if kind == "U" else message[11:19]] = (
                message[31:35] if kind == "U" else message[32:36]
            )
        elif kind in "EP":
            expected += [
                (prices.get(message[11:19]), message[19:23]) if kind == "E" else (message[32:36], message[20:24])
            ]
    import_file(file, tmp_path / "itch")
    for (price, shares), ours in zip(expected, trades_of(tmp_path / "itch"), strict=True):
        assert ours == (Decimal(int.from_bytes(price)) / 10_000 if price else ours[0], int.from_bytes(shares))


@pytest.mark.system
@needs_data
def test_the_bitstamp_sample_has_the_bar_of_its_trades(tmp_path: Path):
    file = DATA / "bitstamp/trades.csv"
    expected = [
        (Decimal(row["price"]), Decimal(row["amount"])) for row in csv.DictReader(file.read_text().splitlines())
    ]
    report = import_file(DATA / "bitstamp/orders.csv.gz", tmp_path / "btc", "--trades", file)
    assert bar(trades_of(tmp_path / "btc")) == bar(expected)
    trades = report["exchange_trades"]
    assert (report["messages"], trades["trades"], trades["quantity"]) == (314_057, 284, 15.02983915)
    assert trades["reproduced"] == 284 - report["differences"]["trade_not_reproduced"]["count"] > 275
