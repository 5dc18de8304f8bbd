"""Every row of a file has a command or a finding, or states what the journal has already."""

import json
import random
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from seriatim.schemas import Side
from tests.dataset.exchange_model import BUY, MIDNIGHT_NS, OPEN_NS, SELL, dbn_metadata, itch, itch_add, mbo
from tests.dataset.imported import Imported, save

EVENTS = "time,id,action,side,price,quantity"


class Row(NamedTuple):
    time_ns: int
    action: str
    order: int
    side: int
    price: int
    quantity: int


def random_rows(rng: random.Random, actions: str) -> list[Row]:
    """Rows without regard for the book: they cross it, repeat each other, and name orders that have ended."""
    rows, orders = list[Row](), dict[int, Row]()
    for number in range(150):
        action, order = rng.choice(["add", *actions.split()]), rng.randint(1, 6)
        action = action if number else "add"  # the first row also defines the instrument
        terms = order, rng.choice((BUY, SELL)), rng.randint(100, 103), rng.randint(1, 6)
        row = Row(OPEN_NS + number * 2 * 10**9, action, *terms)
        if action != "add" and order in orders:
            row = row._replace(side=orders[order].side, price=rng.choice((orders[order].price,) * 3 + (row.price,)))
        rows.append(row)
        if action in ("add", "modify"):
            orders[order] = row
    return rows


def as_events(rows: list[Row], more: str = "") -> bytes:
    cells = ((each.time_ns, each.order, each.action, *each[3:]) for each in rows)
    return "".join(
        [f"{EVENTS}{more}\n", *(",".join(map(str, each)) + "," * bool(more) + "\n" for each in cells)]
    ).encode()


def as_lobster(rows: list[Row]) -> bytes:
    types = {"add": 1, "cancel": 2, "delete": 3, "execute": 4}
    cells = (
        ((it.time_ns - MIDNIGHT_NS) // 10**9, types[it.action], it.order, it.quantity, it.price, 3 - 2 * it.side)
        for it in rows
    )
    return "".join(",".join(map(str, each)) + "\n" for each in cells).encode()


def as_itch(rows: list[Row]) -> bytes:
    def encode(it: Row) -> bytes:
        return {
            "add": itch_add(1, it.time_ns, it.order, " BS"[it.side], it.quantity, "OAK", it.price),
            "cancel": itch("X", 1, it.time_ns, "QI", it.order, it.quantity - 1),
            "delete": itch("D", 1, it.time_ns, "Q", it.order),
            "execute": itch("E", 1, it.time_ns, "QIQ", it.order, it.quantity, 0),
            "cross": itch("C", 1, it.time_ns, "QIQ1sI", it.order, it.quantity - 1, 0, "N", it.price),
        }[it.action]

    return b"".join(map(encode, rows))


def dbn_fields(it: Row) -> tuple[str, str, int, int, int]:
    letter = {"add": "A", "cancel": "C", "modify": "M", "execute": "F", "clear": "R"}[it.action]
    return letter, " BA"[it.side], it.order, it.price, it.quantity - (letter == "C")


def as_dbn(rows: list[Row]) -> bytes:
    return dbn_metadata({"OAK": [100]}) + b"".join(mbo(*dbn_fields(it), ts_event=it.time_ns) for it in rows)


def as_databento_csv(rows: list[Row]) -> bytes:
    lines = (",".join(map(str, (it.time_ns, *dbn_fields(it), "OAK\n"))) for it in rows)
    return "".join(["ts_event,action,side,order_id,price,size,symbol\n", *lines]).encode()


FORMS: dict[str, tuple[Callable[[list[Row]], bytes], str]] = {
    "csv": (as_events, "add modify modify cancel delete execute clear"),
    "csv without executions": (as_events, "add modify modify delete"),
    "csv with states": (lambda rows: as_events(rows, ",status"), "add modify modify cancel delete execute"),
    "lobster": (as_lobster, "cancel delete execute"),
    "itch": (as_itch, "cancel delete execute cross"),
    "dbn": (as_dbn, "cancel modify execute clear"),
    "databento-csv": (as_databento_csv, "cancel modify execute clear"),
}


class Watched(Imported):
    """An import with its findings, and the price and quantity of each order after each time that has a command."""

    def __init__(self, folder: Path, content: bytes | str, *options: object) -> None:
        self.books: dict[int, dict[int, tuple[int, int]]] = {0: {}}
        super().__init__(folder, content, "--findings", folder / "findings", *options)
        self.found = [json.loads(line) for line in (folder / "findings").read_text().splitlines()]

    def _execute(self, time_ns: int, command: bytes) -> None:
        super()._execute(time_ns, command)
        if any(command[24:28]) and self.engine.instrument(1):  # the command has a session
            levels = ((side, price) for side in (BUY, SELL) for price, *_ in self.engine.levels(1, Side(side), 99))
            queues = ((price, each) for side, price in levels for each in self.engine.queue(1, side, price))
            self.books[time_ns] = {each[1]: (price, each[2]) for price, each in queues}


@pytest.mark.parametrize("seed", [*range(3), *(pytest.param(each, marks=pytest.mark.soak) for each in range(3, 50))])
@pytest.mark.parametrize("form", FORMS)
def test_no_row_of_a_random_file_vanishes(tmp_path: Path, form: str, seed: int):
    encode, actions = FORMS[form]
    rows = random_rows(random.Random(seed), actions)
    imported = Watched(
        tmp_path, encode(rows), *["--tick-size", "0.01" if form == "dbn" else "1"] * ("csv" in form or form == "dbn")
    )
    report, first_line = imported.report, 1 + ("csv" in form)
    assert (report["messages"], report["other_messages"]) == (len(rows), 0)
    reported, silent, filled = {each["message"] for each in imported.found}, 0, set[int]()
    for line, row in enumerate(rows, first_line):
        book = imported.books[max(time_ns for time_ns in imported.books if time_ns <= row.time_ns)]
        filled |= {row.order} if row.action == "execute" else set()
        if line in reported or row.time_ns in imported.books or row.action == "execute":
            continue
        silent += 1
        assert {
            "modify": book.get(row.order) == (row.price, row.quantity),
            "cancel": row.order not in book or (encode in (as_dbn, as_databento_csv) and row.order in filled),
            "delete": row.order not in book,
            "clear": not book,
        }.get(row.action), (line, row, book)
    assert report["confirmations"] == silent
    assert report["executions"] + report["auction_executions"] >= sum(row.action == "execute" for row in rows)


@pytest.mark.parametrize(
    ("rows", "orders", "findings"),
    [
        ("300,1,modify,buy,10,90", [(1, 10, 90)], {}),
        ("2,1,modify,buy,10,90", [(1, 10, 90)], {}),
        ("2,1,modify,buy,10,70", [(1, 10, 70)], {}),
        ("2,1,modify,buy,10,70 2,1,modify,buy,10,50", [(1, 10, 50)], {}),
        ("2,1,modify,buy,10,90 2,1,modify,buy,10,50", [(1, 10, 50)], {"other_fill": 1}),
        ("2,1,modify,buy,10,50 3,1,modify,buy,10,50", [(1, 10, 50)], {"no_change": 1}),
        ("300,3,modify,sell,11,5", [(1, 10, 50), (3, 11, 5)], {"restored_order": 1}),
        ("2,3,modify,sell,10,5", [(1, 10, 50)], {"other_fill": 1}),
        ("3,4,add,sell,9,60 3,4,modify,sell,10,10", [(4, 9, 10)], {}),
        ("3,4,add,sell,9,60 4,4,modify,sell,10,10", [(4, 9, 10)], {"other_fill": 1}),
        ("3,4,add,sell,9,60 300,4,modify,sell,10,10", [(4, 10, 10)], {}),
        ("3,4,add,sell,9,60 300,4,modify,sell,10,7", [(4, 10, 7)], {}),
    ],
)
def test_a_modify_after_fills_is_an_amendment_unless_it_reports_them(
    tmp_path: Path, rows: str, orders: list, findings: dict
):
    text = f"{EVENTS} 1,1,add,buy,10,100 2,2,add,sell,10,30 2,3,add,sell,10,20 {rows} "
    imported = Imported(tmp_path, text.replace(" ", "\n"))
    assert (imported.orders(BUY) + imported.orders(SELL), imported.findings) == (orders, findings)


@pytest.mark.parametrize(
    ("row", "orders"),
    [
        ("modify,buy,11,120,30,10,30,90", [(1, 11, 90)]),
        ("fill,buy,10,100,30,10,50,50", [(1, 10, 50)]),
        ("fill,buy,10,100,30,10,100,0", []),
    ],
)
def test_what_a_row_states_beyond_its_fill_takes_effect(tmp_path: Path, row: str, orders: list):
    imported = Imported(tmp_path, f"{EVENTS},last_qty,last_px,filled,leaves\n1,1,add,buy,10,100,,,0,100\n2,1,{row}\n")
    assert (imported.orders(BUY), [trade[2:] for trade in imported.trades]) == (orders, [(10, 30)])
    assert (imported.report["applied"], imported.report["other_messages"]) == (2, 0)


def test_the_rows_that_a_reader_leaves_out_are_findings_with_their_lines(tmp_path: Path):
    rows = "1,1,new,buy,10,5,limit", "2,1,pending,,,,", "3,2,new,buy,10,5,stop", "4,3,rejected,buy,10,5,limit"
    found = Watched(tmp_path, "\n".join(["time,id,status,side,price,quantity,type", *rows, ""])).found
    expected = [(3, "no_change"), (4, "conditional_orders"), (5, "rejected_by_exchange")]
    assert sorted((each["message"], each["finding"]) for each in found) == expected


def test_trades_of_other_symbols_are_counted(tmp_path: Path):
    trades = save(tmp_path, "time,symbol,price,size\n2,OAK,10,1\n2,ELM,10,1\n", "trades.csv")
    imported = Imported(tmp_path, f"{EVENTS},symbol\n1,1,add,buy,10,5,OAK\n", "--trades", trades)
    assert "trades.csv: trades of other symbols are left out: 1" in imported.report["notes"]
