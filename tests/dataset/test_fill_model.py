"""How a program takes part in an imported day's trades: cases worked out on paper, in a backtest and in a playback."""

import asyncio
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from seriatim import AsyncClient, Client, backtest, open_journal
from seriatim.dataset.backtesting.result import Backtest
from seriatim.dataset.playing.playback import Playback
from seriatim.dataset.playing.targets import find_targets
from seriatim.dataset.source import JournalRange
from seriatim.engine import Filled, MassCancel, NewOrder, OrdType, Side, TimeInForce
from seriatim.marketdata import AsyncReceiver
from seriatim.venue.supervisor.node import SupervisedNode
from tests.dataset.imported import import_file, save
from tests.venue import Venue

START = datetime(2024, 3, 1, 14, 30, tzinfo=UTC)
DAY_S = 86_400
END = "60 A B 1 1 999"
Fills = list[tuple[int, int, int]]
"""ClOrdID, quantity and price."""


def imported(folder: Path, *records: str, symbol: str = "OAK") -> Path:
    """Import Databento records with the fields seconds, action, side, price, size and order id."""
    lines = ["ts_recv,ts_event,publisher_id,instrument_id,action,side,price,size,order_id,flags,symbol"]
    for seconds, *fields in map(str.split, records):
        moment = f"{START + timedelta(seconds=float(seconds)):%Y-%m-%dT%H:%M:%S.%f}000Z"
        lines.append(",".join([moment, moment, "1", "1", *(each.strip("-") for each in fields), "0", symbol]))
    import_file(save(folder, "\n".join(lines) + "\n"), folder / "recorded", "--tick-size", 1)
    return folder / "recorded"


def executed(seconds: int, side: str, price: int, *fills: tuple[int, int]) -> list[str]:
    """The records of a trade with these resting orders and their quantities. `side` is the aggressor's."""
    resting = "AB"[side == "A"]
    trade = f"{seconds} T {side} {price} {sum(lots for _, lots in fills)} 0"
    return [
        trade,
        *(f"{seconds} {action} {resting} {price} {lots} {order}" for action in "FC" for order, lots in fills),
    ]


def auction(price: int, volume: int, *fills: tuple[str, int, int]) -> list[str]:
    """The records of an auction at second 5, with the side, id and quantity of each displayed participant."""
    records = (f"5 {action} {side} {price} {lots} {order}" for action in "FC" for side, order, lots in fills)
    return [f"5 T N {price} {volume} 0", *records]


def buy(cl_ord_id: int, quantity: int, price: int, **terms: TimeInForce) -> NewOrder:
    return NewOrder(cl_ord_id, 1, Side.BUY, quantity, price, **terms)


def sell(cl_ord_id: int, quantity: int, price: int) -> NewOrder:
    return NewOrder(cl_ord_id, 1, Side.SELL, quantity, price)


def stop(cl_ord_id: int, side: Side, quantity: int, price: int) -> NewOrder:
    return NewOrder(cl_ord_id, 1, side, quantity, ord_type=OrdType.STOP, stop_price=price)


def run(journal: Path, *orders: NewOrder, at_s: float = 1, **options: str) -> Backtest:
    async def program() -> None:
        async with AsyncClient() as client:
            await asyncio.sleep(START.timestamp() + at_s - time.time())
            for order in orders:
                await client.call(order)
            await asyncio.Event().wait()

    return backtest(journal, program, **options)


def backtested(journal: Path, *orders: NewOrder, **options: Any) -> Fills:
    fills = run(journal, *orders, **options).fills.to_pylist()
    return summed((fill["client_order_id"], fill["quantity"], fill["price"]) for fill in fills)


def summed(fills: Iterator[tuple]) -> Fills:
    totals: dict[tuple[int, int], int] = {}
    for order, quantity, price in fills:
        totals[int(order), int(price)] = totals.get((int(order), int(price)), 0) + int(quantity)
    return sorted((order, quantity, price) for (order, price), quantity in totals.items())


BOOK = "0 A B 100 10 1", "0 A B 98 100 2", "0 A A 110 100 3"
CROSSED = "0 A B 100 40 1", "0 A A 100 40 2", "0 A A 103 5 3", "0 A B 97 5 4"
BOTH_FILLED = auction(100, 40, ("B", 1, 40), ("A", 2, 40))
WITH_UNKNOWN_ORDER = "5 T A 100 20 0", "5 F B 100 4 77", "5 F B 100 10 1", "5 C B 100 10 1"
CASES: dict[str, tuple[list[str], list[NewOrder], Fills]] = {
    "a hidden trade meets a better bid first": (
        [*BOOK, "5 T A 102 30 0"],
        [buy(1, 20, 104), buy(2, 20, 102), buy(3, 20, 101)],
        [(1, 20, 104), (2, 10, 102)],
    ),
    "a hidden trade between ticks does not reach the tick below": (
        [*BOOK, "5 T A 102.5 30 0"],
        [buy(1, 5, 103), buy(2, 5, 102)],
        [(1, 5, 103)],
    ),
    "a buyer fills no bid": ([*BOOK, "5 T B 102 30 0"], [buy(1, 5, 102)], []),
    "a trade without a side fills either side": (
        [*BOOK, "5 T N 102 3 0", "6 T N 107 4 0"],
        [buy(1, 5, 102), sell(2, 5, 106)],
        [(1, 3, 102), (2, 4, 106)],
    ),
    "a hidden trade does not pass the queue that it passed over": (
        [*BOOK, "5 T A 100 30 0"],
        [buy(1, 5, 101), buy(2, 5, 100)],
        [(1, 5, 101)],
    ),
    "an iceberg's reserve comes after the displayed orders": (
        [*BOOK, "5 T A 100 60 0", "5 F B 100 60 1", "5 M B 100 10 1"],
        [buy(1, 45, 101), buy(2, 20, 100)],
        [(1, 45, 101), (2, 5, 100)],
    ),
    "a sweep is one order, so the maker that was displaced is served next": (
        [*BOOK, "2 A B 99 10 5", *executed(5, "A", 100, (1, 10)), *executed(5, "A", 99, (5, 10))],
        [buy(1, 10, 101), buy(2, 10, 99)],
        [(1, 10, 101)],
    ),
    "displaced hidden lots are served before a worse bid": (
        [*BOOK, "2 A B 101 10 5", "5 T A 102 10 0", *executed(5, "A", 101, (5, 10))],
        [buy(1, 10, 103), buy(2, 10, 101)],
        [(1, 10, 103)],
    ),
    "the part of an aggressor that rested trades with the displaced maker first": (
        [*BOOK, *executed(5, "A", 100, (1, 10)), "5 A A 100 12 7"],
        [buy(1, 10, 101), buy(2, 10, 100)],
        [(1, 10, 101), (2, 2, 100)],
    ),
    "so does the rest of an aggressor that was a modified order": (
        [*BOOK, "0 A A 109 15 9", *executed(5, "A", 100, (1, 10)), "5 M A 99 5 9"],
        [buy(1, 10, 101), buy(2, 5, 99)],
        [(1, 10, 101)],
    ),
    "a modified order does not sell the lots again that the program has bought": (
        [
            *BOOK,
            "0 A A 109 10 9",
            "5 T A 100 10 9",
            "5 F A 100 10 9",
            "5 F B 100 10 1",
            "5 C B 100 10 1",
            "5 C A 109 10 9",
        ],
        [buy(1, 7, 109), buy(2, 10, 102)],
        [(1, 7, 109), (2, 3, 102)],
    ),
    "two aggressors are two steps": (
        [*BOOK, "2 A B 99 10 5", *executed(5, "A", 100, (1, 10)), *executed(6, "A", 99, (5, 10))],
        [buy(1, 10, 101), buy(2, 10, 99)],
        [(1, 10, 101), (2, 10, 99)],
    ),
    "an order that was passed over stays ahead": (
        [*BOOK, "2 A B 100 9 5", *executed(5, "A", 100, (5, 4)), *executed(6, "A", 100, (5, 5))],
        [buy(1, 5, 100)],
        [],
    ),
    "the queue moves on once that order has traded": (
        [*BOOK, "2 A B 100 9 5", *executed(5, "A", 100, (5, 4)), *executed(6, "A", 100, (1, 10), (5, 2))],
        [buy(1, 5, 100), buy(2, 1, 101)],
        [(1, 2, 100), (2, 1, 101)],
    ),
    "an order that is older than the file is ahead at its price": (
        [*BOOK, *executed(5, "A", 102, (77, 8))],
        [buy(1, 5, 103), buy(2, 5, 102)],
        [(1, 5, 103)],
    ),
    "the fills of an aggressor may be listed in any order": (
        [*BOOK, "2 A B 100 9 5", *executed(5, "A", 100, (5, 9), (1, 10))],
        [buy(1, 5, 100)],
        [(1, 5, 100)],
    ),
    "orders that were passed over keep their order": (
        [
            *(*BOOK, "0 A B 100 5 6", "2 A B 100 9 5"),
            *executed(4, "A", 100, (5, 1)),
            *executed(5, "A", 100, (1, 10), (6, 5), (5, 3)),
        ],
        [buy(1, 5, 100)],
        [(1, 3, 100)],
    ),
    "the hidden lots of a trade with an older order come last": (
        [*BOOK, *WITH_UNKNOWN_ORDER],
        [buy(1, 20, 100)],
        [(1, 6, 100)],
    ),
    "no order is older than a clear": (["0 R N - 0 0", *BOOK, *WITH_UNKNOWN_ORDER], [buy(1, 20, 100)], [(1, 10, 100)]),
    "an order that is smaller in a snapshot keeps its place": (
        [*BOOK, "3 R N - 0 0", "3 A B 100 6 1", "3 A B 98 100 2", "3 A A 110 100 3", *executed(5, "A", 100, (1, 6))],
        [buy(1, 5, 100)],
        [],
    ),
    "a replace changes an order that was passed over by as much as in the file": (
        [*BOOK, "0 A B 100 9 5", *executed(4, "A", 100, (5, 4)), "5 M B 107 5 5"],
        [sell(1, 20, 107)],
        [(1, 5, 107)],
    ),
    "a hidden trade triggers a stop": ([*BOOK, "5 T A 102 30 0"], [stop(1, Side.SELL, 5, 102)], [(1, 5, 100)]),
    "a trade between ticks triggers no stop that it has not reached": (
        [*BOOK, "4 T A 105 1 0", "5 T A 102.5 1 0", "6 T B 107.5 1 0"],
        [stop(1, Side.SELL, 5, 102), stop(2, Side.BUY, 5, 108)],
        [],
    ),
    "a stop waits for the end of the sweep that triggers it": (
        [*BOOK, "0 A B 99 10 5", *executed(5, "A", 100, (1, 10)), *executed(5, "A", 99, (5, 10))],
        [stop(1, Side.SELL, 5, 100)],
        [(1, 5, 98)],
    ),
    "a stop waits for an aggressor with hidden lots": (
        [*BOOK, "0 A B 97 9 5", *executed(5, "A", 100, (1, 10)), "5 T A 99 1 0", *executed(5, "A", 98, (2, 100))],
        [stop(1, Side.SELL, 5, 100)],
        [(1, 5, 97)],
    ),
    "a stop does not meet an order that its aggressor has ended": (
        [*BOOK, *executed(5, "A", 100, (1, 10))],
        [buy(1, 3, 101), stop(2, Side.SELL, 3, 100)],
        [(1, 3, 101), (2, 3, 98)],
    ),
    "a stop comes after the part of its aggressor that rests": (
        [*BOOK, *executed(5, "A", 100, (1, 10)), "5 A A 100 50 7", *executed(9, "B", 100, (7, 20))],
        [replace(stop(1, Side.SELL, 5, 100), ord_type=OrdType.STOP_LIMIT, price=100)],
        [],
    ),
    "hidden lots trigger a stop if the displayed ones have gone": (
        [*BOOK, "5 T A 100 60 0", "5 F B 100 10 1", "5 C B 100 10 1"],
        [sell(1, 10, 100), buy(2, 1, 110), stop(3, Side.SELL, 5, 100)],
        [(1, 10, 100), (2, 1, 110), (3, 5, 98)],
    ),
    "an auction serves a better recorded limit first": (
        [
            "0 A B 105 30 1",
            "0 A B 100 20 5",
            "0 A A 100 40 2",
            *auction(100, 40, ("B", 1, 30), ("B", 5, 10), ("A", 2, 40)),
        ],
        [buy(1, 25, 101)],
        [(1, 10, 100)],
    ),
    "an auction fills better limits at its price": (
        [*CROSSED, *BOTH_FILLED],
        [buy(1, 10, 105), sell(2, 3, 95), sell(3, 3, 99)],
        [(1, 10, 100), (2, 3, 100), (3, 3, 100)],
    ),
    "an auction does not depend on the side that the file lists first": (
        [*CROSSED, *auction(100, 40, ("A", 2, 40), ("B", 1, 40))],
        [buy(1, 10, 101)],
        [(1, 10, 100)],
    ),
    "an auction fills nothing behind its last participant": ([*CROSSED, *BOTH_FILLED], [buy(1, 10, 100)], []),
    "an auction serves the queue at its price in order": (
        [
            *CROSSED,
            "2 A B 100 7 5",
            "2 A A 99 7 6",
            *auction(100, 47, ("B", 1, 40), ("B", 5, 7), ("A", 6, 7), ("A", 2, 40)),
        ],
        [buy(1, 10, 100), buy(2, 2, 101)],
        [(1, 5, 100), (2, 2, 100)],
    ),
    "an auction triggers a stop when trading resumes": (
        [*CROSSED, *BOTH_FILLED],
        [stop(1, Side.BUY, 2, 100)],
        [(1, 2, 103)],
    ),
}
"""The records, the orders that the program sends at second 1, and their fills."""


def imported_case(folder: Path, case: str) -> Path:
    records = sorted(CASES[case][0], key=lambda record: int(record.split()[0]))
    return imported(folder, *records, END, symbol=f"CASE{list(CASES).index(case)}")


@pytest.mark.parametrize("case", CASES)
def test_a_backtest(tmp_path: Path, case: str):
    _, orders, fills = CASES[case]
    assert backtested(imported_case(tmp_path, case), *orders) == fills


@pytest.mark.parametrize("case", CASES)
def test_without_the_program_the_day_is_the_same(tmp_path: Path, case: str):
    journal = imported_case(tmp_path, case)
    days = backtest(journal, asyncio.sleep(0)).journal, open_journal(journal)
    played, recorded = (day.trades.select("time", "price", "quantity", "reported").to_arrow() for day in days)
    assert played == recorded
    assert not days[0].diff(days[1])


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SupervisedNode]:
    """A venue with a recorder, for which each playback would otherwise wait."""
    with Venue(tmp_path_factory.mktemp("venue"), recorder=("--segment-mib", "1"), listing=()) as venue:
        yield venue.node


class InterruptedPlayback(Playback):
    """Plays at full speed, and calls `at_second_one` between the commands before that second and after it."""

    at_second_one: Callable[[], None] | None

    def _due(self, times_ns: np.ndarray, position: int) -> tuple[int, float]:
        if self.at_second_one and times_ns[position] > (START.timestamp() + 1) * 1e9:
            self._drain()
            self.at_second_one = self.at_second_one()
        return position + 1, 0


@pytest.mark.parametrize("case", CASES)
def test_a_playback(node: SupervisedNode, tmp_path: Path, case: str):
    _, orders, fills = CASES[case]
    journal, events = imported_case(tmp_path, case), []
    with Client(node.client_config()) as strategy, Client(node.client_config()) as client:
        (target,) = find_targets(client, list(open_journal(journal).at().instruments)).values()
        playback = InterruptedPlayback(JournalRange(journal), client)
        own = [replace(order, instrument=target.instrument) for order in orders]
        playback.at_second_one = lambda: events.extend(event for order in own for event in strategy.call(order).typed())
        playback.run()
        events += [*strategy.call(MassCancel()).typed(), *strategy.poll().typed()]
    assert summed((it.cl_ord_id, it.quantity, it.price) for it in events if isinstance(it, Filled)) == fills
    assert playback.result()["rejected"] == {}


def test_a_day_order_ends_with_its_day_and_another_stays(tmp_path: Path):
    monday = 3 * DAY_S
    journal = imported(tmp_path, *BOOK, END, f"{monday} R N - 0 0", f"{monday + 1} A A 90 100 4")
    assert backtested(journal, buy(1, 5, 105, time_in_force=TimeInForce.DAY), buy(2, 5, 104)) == [(2, 5, 104)]


@pytest.mark.parametrize("options", [{}, {"since": "2024-03-01 15:00"}, {"until": "2024-03-01 18:00"}])
def test_nothing_fills_at_night(tmp_path: Path, options: dict[str, str]):
    journal = imported(tmp_path, *BOOK, END, f"{DAY_S} A B 2 1 998")
    assert run(journal, buy(1, 5, 110), at_s=3_600, **options).rejects == {"wrong_phase": 1}


def test_a_cancel_does_not_shorten_a_night(tmp_path: Path):
    journal = imported(tmp_path, *BOOK, END, f"{7 * 3_600} C B 98 100 2", f"{14 * 3_600} A B 2 1 998")
    assert run(journal, buy(1, 5, 110), at_s=3_600).rejects == {"wrong_phase": 1}


def test_a_day_order_ends_in_a_market_that_never_closes(tmp_path: Path):
    hours = (f"{hour * 3_600} A B 2 1 {100 + hour}" for hour in range(6, 30, 6))
    journal = imported(tmp_path, *BOOK, *hours, f"{DAY_S + 1} A A 101 100 4")
    assert backtested(journal, buy(1, 5, 105, time_in_force=TimeInForce.DAY), buy(2, 5, 104)) == [(2, 5, 104)]


def test_a_stop_knows_the_last_price_before_since(tmp_path: Path):
    journal = imported(tmp_path, *BOOK, "2 T A 102 1 0", END)
    assert backtested(journal, stop(1, Side.SELL, 5, 103), at_s=20, since="14:30:10") == [(1, 5, 100)]


def statistics_at(journal: Path, *moments_s: float, **options: str) -> list:
    """What a receiver that is there from the start, and one that has just joined, report at each moment."""
    seen = []

    async def program() -> None:
        async with AsyncReceiver() as early:
            for moment_s in moments_s:
                await asyncio.sleep(START.timestamp() + moment_s - time.time())
                async with AsyncReceiver() as late:
                    for feed in early, late:
                        await feed.poll()
                        seen.append(feed.statistics(1))

    backtest(journal, program, **options)
    return seen


@pytest.mark.parametrize("day", [0, 1, 4, 10])
@pytest.mark.parametrize("hours", [(0, 2, 4, 6), (0, 6, 12, 18)], ids=["with nights", "never closed"])
def test_statistics_include_the_day_before_since(tmp_path: Path, hours: tuple[int, ...], day: int):
    times_s = [each * DAY_S + hour * 3_600 for each in range(12) for hour in hours]
    trades = [f"{time_s + 2} T A {101 + index % 7} {index + 1} 0" for index, time_s in enumerate(times_s)]
    journal = imported(tmp_path, *BOOK, *trades)
    since_s = day * DAY_S + hours[2] * 3_600 - 60
    moments_s = since_s + 1, since_s + 120, (day + 1) * DAY_S + 60
    seen = statistics_at(journal, *moments_s, since=f"{START + timedelta(seconds=since_s)}")
    assert seen == statistics_at(journal, *moments_s)
    assert [each.trades for each in seen[::2]] == [2, 3, 1]
    assert seen[0].volume == 8 * day + 3


def test_a_waiting_stop_leaves_the_order_of_trades(tmp_path: Path):
    journal = imported(tmp_path, *BOOK, *executed(5, "A", 100, (1, 10)), "5 T A 99 1 0", END)
    assert run(journal, stop(1, Side.BUY, 1, 200)).journal.trades.to_arrow()["price"].to_pylist() == [100, 99]


@pytest.mark.parametrize("crossing", ["3,add,buy,103,23", "3,add,buy,103,40", "9,modify,buy,103,23"])
def test_an_order_that_crosses_a_reordered_queue_keeps_the_volume(tmp_path: Path, crossing: str):
    rows = "9,add,buy,90,5", "1,add,sell,103,20", "2,add,sell,103,24", "2,execute,sell,103,9", crossing
    rows += "4,add,buy,103,12", "5,add,sell,80,1", "6,add,buy,50,1"
    lines = (f"{START + timedelta(seconds=2 * index):%Y-%m-%dT%H:%M:%SZ},{row}\n" for index, row in enumerate(rows))
    import_file(save(tmp_path, "time,id,action,side,price,quantity\n" + "".join(lines)), tmp_path / "recorded")
    journals = open_journal(tmp_path / "recorded"), run(tmp_path / "recorded").journal
    recorded, result = (each.trades.to_arrow().select(["price", "quantity"]).to_pylist() for each in journals)
    assert sorted(result, key=str) == sorted(recorded, key=str)
