"""With LOBSTER's order book file, the journal's best levels are the file's after every message."""

import gzip
import zipfile
from collections import Counter
from io import BytesIO
from pathlib import Path

import pytest

from seriatim.schemas import Side
from tests.dataset.exchange_model import BUY, OPEN_NS, SELL, Day, as_lobster, random_day, without_replaces
from tests.dataset.imported import Imported, import_file, refusal, save

NAME = "OAK_2012-06-21_34200000_57600000_{}_1.csv"
MESSAGES = "1,1,11,100,1000000,1\n2,1,12,50,1000100,1\n3,3,12,50,1000100,1\n4,4,7,120,1001000,-1\n"
BOOK = "1001000,300,1000000,100\n1001000,300,1000100,50\n1001000,300,999000,200\n1001000,180,999000,200\n"


def book_row(asks: list[tuple], bids: list[tuple], levels: int) -> str:
    pairs = zip(asks + [(9_999_999_999, 0)] * levels, bids + [(-9_999_999_999, 0)] * levels, strict=False)
    return ",".join(f"{ask[0]},{ask[1]},{bid[0]},{bid[1]}" for ask, bid in list(pairs)[:levels])


def download(seed: int, levels: int) -> tuple[Day, list[str]]:
    """The messages that change the best levels from the middle of a day on, and the book after each."""
    sizes, day, rows = {BUY: Counter(), SELL: Counter()}, Day(), [""]
    for number, each in enumerate(without_replaces(random_day(seed, 700))):
        sizes[each.side][each.price * 100] += {"add": 1, "hidden": 0}.get(each.kind, -1) * each.quantity
        row = book_row(sorted((+sizes[SELL]).items()), sorted((+sizes[BUY]).items(), reverse=True), levels)
        if row != rows[-1] or each.kind == "hidden":
            day.messages.append(each._replace(time_ns=OPEN_NS + number))
            rows.append(row)
    return Day(day.messages[60:]), rows[61:]


@pytest.mark.parametrize("levels", [1, 2, 5])
def test_the_book_equals_each_row_and_every_execution_is_matched(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, levels: int
):
    monkeypatch.setattr("seriatim.dataset.importing.numeric_text.BLOCK_CHARACTERS", 3_000)
    (day, rows), ours = download(levels, levels), {}

    class Watched(Imported):
        def _execute(self, time_ns: int, command: bytes) -> None:
            super()._execute(time_ns, command)
            ours[time_ns] = book_row(*(list(self.engine.levels(1, Side(side), levels)) for side in (SELL, BUY)), levels)

    imported = Watched(tmp_path, as_lobster(day), "--order-book", save(tmp_path, "\n".join(rows), "book"))
    assert list(ours.values()) == rows
    assert [trade[3] for trade in imported.trades] == [each.quantity for each in day.messages if each.kind == "execute"]
    assert set(imported.findings) <= {"hidden_trade", "stale_order", "unseen_order"}


def test_orders_keep_their_priority_out_of_view_unless_later_messages_show_that_they_left(tmp_path: Path):
    steps = [
        *(("1,1,5,100,1", "100,5"), ("1,2,5,100,1", "100,10"), ("1,3,1,200,1", "200,1")),
        ("3,3,1,200,1", "100,10"),  # order 1 has left unseen, and order 4 has come
        *(("4,2,5,100,1", "100,5"), ("4,4,5,100,1", "-9999999999,0")),
    ]
    book = save(tmp_path, "".join(f"9999999999,0,{row}\n" for _, row in steps), "book")
    imported = Imported(tmp_path, "".join(f"1,{message}\n" for message, _ in steps), "--order-book", book)
    assert (imported.makers, imported.findings) == ([2, 4], {"stale_order": 1, "unseen_order": 1})


def test_a_book_that_crosses_during_a_halt_does_not_trade(tmp_path: Path):
    messages = "1,7,0,0,-1,-1\n2,1,5,3,300,1\n3,7,0,0,1,-1\n4,6,-1,40,200,-1\n"
    book = save(tmp_path, "200,5,100,5\n" + "200,5,300,3\n" * 2 + "200,2,100,5\n", "book")
    imported = Imported(tmp_path, messages, "--order-book", book)
    assert [order[2] for order in imported.orders(SELL) + imported.orders(BUY)] == [2, 5]
    assert imported.report["volume"] == {"file": 40, "journal": 40, "matched": 0, "reported": 40}


def test_the_file_is_found_beside_the_messages_or_in_their_archive(tmp_path: Path):
    with zipfile.ZipFile(data := BytesIO(), "w") as archive:
        archive.writestr(NAME.format("message"), MESSAGES)
        archive.writestr(NAME.format("orderbook"), BOOK)
    assert import_file(save(tmp_path, data.getvalue(), "day.zip"), tmp_path / "zip")["volume"]["matched"] == 120
    rows = (f"{index};{';'.join(row.split(',')[::-1])}" for index, row in enumerate(BOOK.split()))
    saved = "\r\n".join([";Bid Size 1;Bid Price 1;Ask Size 1;Ask Price 1", *rows])
    save(tmp_path, gzip.compress(saved.encode()), NAME.format("orderbook") + ".gz")
    file = save(tmp_path, MESSAGES, NAME.format("message"))
    assert import_file(file, tmp_path / "with", "--tick-size", "0.01")["volume"]["matched"] == 120
    assert import_file(file, tmp_path / "without", "--no-order-book")["volume"]["reported"] == 120


@pytest.mark.parametrize(
    ("book", "problem"),
    [
        (BOOK[: BOOK.rindex("1001000")], "no row for the message in line 4"),
        (BOOK[:-5], "other than 4 numbers in line 4"),
        ("2001000,300,999000,100\n" * 4, "of another day"),
        (BOOK.replace("1001000", "100.1"), "dollars × 10,000 in line 1"),
        (MESSAGES, "has 6 columns"),
    ],
    ids=lambda value: "" if "\n" in value else value,
)
def test_a_wrong_file_is_named(tmp_path: Path, book: str, problem: str):
    assert problem in refusal(tmp_path, MESSAGES, "--order-book", save(tmp_path, book, "book"))


@pytest.mark.parametrize("book", ["", BOOK[:-5], "2001000,300,999000,100\n" * 4], ids=["empty", "short", "other"])
def test_a_wrong_file_that_was_only_found_is_ignored_with_a_warning(tmp_path: Path, book: str):
    save(tmp_path, book, NAME.format("orderbook"))
    file = save(tmp_path, MESSAGES, NAME.format("message"))
    found, without = import_file(file, tmp_path / "found"), import_file(file, tmp_path / "without", "--no-order-book")
    assert (found["outcome_hash"], found["messages"]) == (without["outcome_hash"], 4)
    assert NAME.format("orderbook") in found["warnings"][0]


def test_a_file_that_falls_out_of_step_late_is_refused(tmp_path: Path):
    sizes = range(1, 1_500)
    messages = "".join(f"1,1,{size},{size},100,1\n" for size in sizes if size != 1_100)
    book = save(tmp_path, "".join(f"200,1,100,{size * (size + 1) // 2}\n" for size in sizes), "book")
    assert "from their line 1,100 on" in refusal(tmp_path, messages, "--order-book", book)


@pytest.mark.parametrize("has_book", [False, True])
def test_a_bid_between_cents_below_a_dollar_does_not_prevent_a_tick_of_a_cent(tmp_path: Path, has_book: bool):
    book = save(tmp_path, f"{book_row([], [(100, 5)], 2)}\n{book_row([], [(151, 7), (100, 5)], 2)}\n", "book")
    options = ("--order-book", book) if has_book else ()
    imported = Imported(tmp_path, "1,1,1,5,100,1\n2,1,2,7,151,1\n", "--tick-size", "0.01", *options)
    assert [order[::2] for order in imported.orders(BUY)] == [(1, 5)]
    assert "bids below one dollar" in imported.report["warnings"][0]
    assert "not a multiple" in refusal(tmp_path, "1,1,1,5,151,-1\n", "--tick-size", "0.01")
