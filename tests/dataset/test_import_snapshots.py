"""A snapshot within a file replaces the book, but leaves the orders that it repeats in their places."""

import asyncio
from pathlib import Path

import pytest

from seriatim import AsyncClient, backtest
from seriatim.engine import NewOrder, Side
from tests.dataset.imported import Imported

WORDS = {"A": "add", "R": "clear", "F": "fill"}
BOOK = ["A,B,100,10,1", "A,B,100,10,2", "A,B,100,10,3", "A,A,105,10,4"]
CLEAR = "R,B,,0,0"


def imported(folder: Path, file_format: str, *seconds: list[str]) -> Imported:
    lines = ["ts_recv,ts_event,publisher_id,instrument_id,flags,symbol,action,side,price,size,order_id"]
    for second, rows in enumerate(seconds):
        time = f"2024-03-01T00:00:0{second}Z"
        for action, side, price, *rest in (row.split(",") for row in rows):
            if name := WORDS.get(action) if file_format == "csv" else action:
                lines.append(",".join([time, time, "1,1,0,OAK", name, side, price and f"{price}.0", *rest]))
    return Imported(folder, "\n".join(lines) + "\n", "--format", file_format, "--tick-size", "1")


@pytest.mark.parametrize(
    ("file_format", "start"), [("csv", [CLEAR]), ("databento-csv", [CLEAR]), ("databento-csv", [])]
)
def test_a_strategy_gains_neither_priority_nor_liquidity(tmp_path: Path, file_format: str, start: list[str]):
    async def program() -> None:
        async with AsyncClient() as client:
            await asyncio.sleep(0.5)
            await client.call(NewOrder(1, 1, Side.BUY, 5, 100))
            await client.call(NewOrder(2, 1, Side.BUY, 10, 105))
            await asyncio.sleep(2)
            await client.call(NewOrder(3, 1, Side.BUY, 10, 105))

    day = imported(tmp_path, file_format, BOOK, start + BOOK, ["T,A,100,5,0", "F,B,100,5,1"], ["A,B,90,1,5"])
    assert backtest(day.journal, program).summary["OAK"].bought == 10


@pytest.mark.parametrize("queue", [{}, {2: 10, 1: 10, 3: 10}, {1: 10, 9: 10, 3: 10}, {1: 7, 2: 10}, {3: 10, 4: 10}])
@pytest.mark.parametrize("file_format", ["csv", "databento-csv"])
def test_the_book_equals_a_snapshot_that_differs(tmp_path: Path, file_format: str, queue: dict[int, int]):
    day = imported(tmp_path, file_format, BOOK, [CLEAR, *(f"A,B,100,{lots},{id_}" for id_, lots in queue.items())])
    assert [order[::2] for order in day.orders(Side.BUY) + day.orders(Side.SELL)] == list(queue.items())


@pytest.mark.parametrize("ids", [[2, 1, 3], [9, 1, 2, 3], [1, 9, 2, 3]])
def test_a_snapshot_without_a_clear_also_sets_the_priority(tmp_path: Path, ids: list[int]):
    day = imported(tmp_path, "databento-csv", BOOK, [f"A,B,100,10,{each}" for each in ids])
    assert [order[0] for order in day.orders(Side.BUY)] == ids
