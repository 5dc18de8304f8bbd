"""A plot of an import has only the depth that its file vouches for."""

from collections import Counter
from datetime import UTC
from pathlib import Path

import pytest

from seriatim import backtest, open_journal
from seriatim.dataset.chart import draw
from seriatim.dataset.coverage import Extent, coverage_of
from seriatim.dataset.market_series import MarketSeries, market_series
from tests.command_line import output_of
from tests.dataset.exchange_model import (
    BUY,
    OPEN_NS,
    SELL,
    Day,
    Message,
    as_csv,
    as_dbn,
    as_lobster,
    dbn_metadata,
    itch_messages,
    mbo,
    random_day,
    without_replaces,
)
from tests.dataset.imported import Imported, import_file, save

Levels = dict[tuple[int, int], int]
"""Quantities by side and price."""


def best(book: Levels, side: int, levels: int) -> list[tuple[int, int]]:
    found = sorted(((price, lots) for (each, price), lots in book.items() if each == side), reverse=side == BUY)
    return found[:levels]


def download(folder: Path, levels: int, *options: str) -> tuple[Path, list[tuple[int, Levels]]]:
    """Import LOBSTER's files from the middle of a day on. Return the journal, and the whole book at each time."""
    sizes, books, messages, rows = Counter[tuple[int, int]](), [], list[Message](), [""]
    for each in without_replaces(random_day(levels, 700)):
        sizes[each.side, each.price * 100] += {"add": 1, "hidden": 0}.get(each.kind, -1) * each.quantity
        books.append((each.time_ns, dict(+sizes)))
        sides = ([*best(+sizes, side, levels), *[(0, 0)] * levels][:levels] for side in (SELL, BUY))
        row = ",".join(f"{ask[0]},{ask[1]},{bid[0]},{bid[1]}" for ask, bid in zip(*sides, strict=True))
        if row != rows[-1]:
            messages.append(each)
            rows.append(row)
    save(folder, "\n".join(rows[61:]), f"OAK_2012-06-21_orderbook_{levels}.csv")
    file = save(folder, as_lobster(Day(messages[60:])), f"OAK_2012-06-21_message_{levels}.csv")
    import_file(file, folder / "journal", *options)
    return folder / "journal", books


def samples(series: MarketSeries, books: list[tuple[int, Levels]]) -> list[tuple[Levels, Levels]]:
    """The drawn and the true levels at the end of each interval."""
    drawn = [dict[tuple[int, int], int]() for _ in series.volume]
    for sample, side, price, lots, _ in series.depth.tolist():
        drawn[sample][side, price] = lots
    true = [next(book for time_ns, book in reversed(books) if time_ns < end_ns) for end_ns in series.edges_ns[1:]]
    return list(zip(drawn, true, strict=True))


@pytest.mark.parametrize("levels", [1, 2])
def test_with_an_order_book_file_exactly_its_levels_are_drawn(tmp_path: Path, levels: int):
    journal, books = download(tmp_path, levels)
    for drawn, true in samples(market_series(open_journal(journal)), books):
        assert all(best(drawn, side, 99) == best(true, side, levels) for side in (BUY, SELL))


@pytest.mark.parametrize("bounds", [{}, {"since": 50, "until": 120}])
@pytest.mark.parametrize("levels", [1, 2, 3])
def test_without_it_only_levels_that_were_in_the_book_are_drawn(tmp_path: Path, levels: int, bounds: dict):
    journal, books = download(tmp_path, levels, "--no-order-book")
    pairs = samples(market_series(open_journal(journal, **bounds)), books)[:-1]
    assert all(drawn.keys() <= true.keys() for drawn, true in pairs)
    assert all(len(best(drawn, side, 99)) <= levels for drawn, _ in pairs for side in (BUY, SELL))
    assert sum(len(drawn) for drawn, _ in pairs) > len(pairs)


def test_an_order_out_of_view_is_drawn_only_if_a_later_message_names_it(tmp_path: Path):
    lines = "1,1,1,5,100,1 2,1,2,6,101,1 3,1,3,7,102,1 4,1,4,8,103,1 5,3,1,5,100,1 6,3,4,8,103,1 7,1,5,1,102,-1"
    journal = Imported(tmp_path, lines.replace(" ", "\n")).journal
    for until in None, 8:
        depth = market_series(open_journal(journal, until=until)).depth
        assert depth[depth["sample"] == depth["sample"][depth["price"] == 103][0]]["price"].tolist() == [103, 100]


def test_the_coverage_is_in_the_caption_and_survives_a_backup_and_a_backtest(tmp_path: Path):
    async def idle() -> None: ...

    journal, _ = download(tmp_path, 2)
    output_of("journal", "backup", journal, tmp_path / "backup")
    for each in open_journal(tmp_path / "backup"), backtest(journal, idle).journal:
        assert coverage_of(each.source) == (Extent.LEVELS, 2)
    assert "best 2 levels" in draw(market_series(open_journal(journal)), UTC).axes[1].get_title("left")


def test_a_file_is_whole_only_from_an_empty_book_or_a_snapshot(tmp_path: Path):
    day, start = random_day(1, 20), dbn_metadata({"OAK": [100], "ELM": [101]})
    snapshot, change = mbo("A", "B", 1, 100, 5, flags=40), mbo("A", "B", 2, 100, 5, instrument_id=101)
    header, _, rows = as_csv(day).partition(b"\n")
    whole = b"".join(itch_messages(day)), start + snapshot, header + f"\n{OPEN_NS},OAK,,clear,,,\n".encode() + rows
    gap = mbo("A", "B", 2, 100, 5, flags=4)
    partial = (
        b"".join(itch_messages(day)[1:]),
        as_dbn(day),
        start + snapshot + change,
        start + snapshot + gap,
        as_csv(day),
    )
    for extent, files in (Extent.WHOLE, whole), (Extent.PARTIAL, partial):
        journals = [open_journal(Imported(tmp_path, each).journal) for each in files]
        assert [coverage_of(each.source).extent for each in journals] == [extent] * len(files)
