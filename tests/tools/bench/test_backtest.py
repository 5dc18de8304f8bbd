"""`seriatim bench backtest`: its strategy, and the causes that it finds for differences from the peer."""

import json
from bisect import insort
from pathlib import Path

import pytest

from seriatim import backtest, open_journal
from seriatim.dataset.backtesting.result import RECORDING_USER
from seriatim.engine import CancelOrder, NewOrder, Side
from seriatim.tools.bench.backtest import plan_for
from seriatim.tools.bench.backtest.book_events import Action, BookEvent, order_rows, recorded_events
from seriatim.tools.bench.backtest.differences import compare
from seriatim.tools.bench.backtest.quoter import requote
from tests.command_line import error_of, output_of
from tests.dataset.imported import Imported
from tests.dataset.timed_journals import START_NS, entry, opening, write

pytestmark = pytest.mark.system

COMMANDS_BY_MS = {
    1: NewOrder(1, 1, Side.BUY, 30, 98),
    2: NewOrder(2, 1, Side.BUY, 5, 100),
    3: NewOrder(3, 1, Side.SELL, 5, 110),
    2_050: NewOrder(4, 1, Side.BUY, 105, 110),  # fills the ask and all of quote 1
    2_051: CancelOrder(4),
    2_052: NewOrder(5, 1, Side.SELL, 5, 110),
    2_150: NewOrder(6, 1, Side.BUY, 12, 110),  # has only 7 for quote 3
    2_151: CancelOrder(6),
    2_152: NewOrder(7, 1, Side.SELL, 5, 110),
    2_250: CancelOrder(2),
    2_251: NewOrder(8, 1, Side.SELL, 30, 98),  # trades through quote 4
    2_252: NewOrder(9, 1, Side.BUY, 5, 100),
    4_000: CancelOrder(9),
}


@pytest.fixture
def day(tmp_path: Path) -> Path:
    commands = [entry(START_NS + ms * 10**6, 2, command) for ms, command in COMMANDS_BY_MS.items()]
    return write(tmp_path / "day", opening()[:-1] + commands)


def test_the_command_requotes_both_sides_and_needs_one_instrument(day: Path, tmp_path: Path):
    result = json.loads(output_of("bench", "backtest", day, "--runs", 2, "--folder", tmp_path, "--json"))
    assert (result["orders"], result["fills"]) == (20, 3)
    assert list(tmp_path.iterdir()) == [day]
    assert "one instrument" in error_of("bench", "backtest", write(tmp_path / "two", opening()), "--folder", tmp_path)


LOBSTER_BY_MS = {
    1: ["1,1,30,98,1", "1,2,5,100,1", "1,3,5,110,-1"],
    2_050: ["4,3,5,110,-1", "5,0,100,110,-1", "1,4,5,110,-1"],  # a hidden seller, behind quote 1
    2_150: ["4,4,5,110,-1", "5,0,7,110,-1", "1,5,5,110,-1"],  # only 7 for quote 3
    2_240: ["3,2,5,100,1"],
    2_250: ["4,1,30,98,1", "1,6,5,100,1"],  # through quote 4, whose 30 lots order 1 does not get
    2_340: ["1,7,5,100,1"],
    2_350: ["4,7,5,100,1"],  # passes over order 6 and quote 6
    2_430: ["3,5,5,110,-1"],
    2_450: ["5,0,9,111,1", "1,8,5,110,-1"],  # a hidden buyer, above quote 9
    2_540: ["1,9,20,110,-1"],
    2_550: ["4,8,5,110,-1", "4,9,15,110,-1"],  # quote 11 takes the 15 lots of order 9
    2_650: ["4,9,4,110,-1"],
    2_750: ["4,9,1,110,-1", "5,0,50,110,-1", "1,10,5,110,-1"],  # order 9 takes them back from quote 15
    2_850: ["5,0,9,105,1"],  # inside the spread
    4_000: ["3,6,5,100,1"],
}
PEER_FILLS_MS = {1: 2_050, 3: 2_150, 6: 2_350, 9: 2_450, 11: 2_550, 15: 2_750}
"""By quote, as in hftbacktest 2.4.4."""


class Comparison:
    """The inputs of `compare` for a day that has each cause."""

    def __init__(self, folder: Path) -> None:
        lines = [(ms, *line.split(",")) for ms, each in LOBSTER_BY_MS.items() for line in each]
        text = "".join(
            f"{34_200 + ms / 1e3:.3f},{kind},{order},{lots},{price}00,{side}\n"
            for ms, kind, order, lots, price, side in lines
        )
        journal = open_journal(Imported(folder, text, "--tick-size", "0.01").journal)
        (terms,), self.plan = journal.at().instruments, plan_for(journal, 100)
        result = backtest(journal, requote(1, self.plan), order_latency_s=0.001, market_data_latency_s=0.001)
        self.events, self.rows = recorded_events(journal, terms), list(order_rows(result.journal, terms))
        self.peer = [[price, 1, 0] for price in (100, 110) * 10]
        for number, ms in PEER_FILLS_MS.items():
            self.peer[number][2] = self.time_ns(ms)

    def time_ns(self, ms: int) -> int:
        return self.plan.start_ns + (ms - 2_000) * 10**6

    def totals(self, name: str) -> dict[str, int]:
        return dict(compare(self.plan, self.events, self.rows, self.peer)[name])


@pytest.fixture
def comparison(tmp_path: Path) -> Comparison:
    return Comparison(tmp_path)


def test_each_difference_has_its_cause(comparison: Comparison):
    assert comparison.totals("own_lots") == {
        "unexplained": 0,
        "no_fill": 0,
        "same_fill": 100,
        "peer_fills_whole_order": 7 + 15,
        "peer_misses_trade_through": 30,
        "peer_passes_the_queue": 0,
        "peer_crosses_hidden_order": 0,
        "earlier_fill_changed_queue": 35,
    }


def test_an_own_fill_with_a_wrong_size_or_time_is_unexplained(comparison: Comparison):
    fills = [row for row in comparison.rows if row["kind"] == "filled" and row["user"] != RECORDING_USER]
    assert len(fills) == 5
    for row in fills:
        right = row.copy()
        for name, error in ("trade_quantity", 1), ("trade_quantity", -1), ("time", 1), ("kind", " not"):
            row[name] += error
            assert comparison.totals("quotes_by_cause")["unexplained"] == 1, row
            row.update(right)


def test_a_hidden_trade_that_both_backtests_miss_is_unexplained(comparison: Comparison):
    insort(comparison.events, BookEvent(comparison.time_ns(2_950), Action.HIDDEN, False, 0, 110.5, 50))
    assert comparison.totals("quotes_by_cause")["unexplained"] == 1


def test_a_peers_outcome_that_its_model_cannot_give_is_unexplained(comparison: Comparison):
    peer = comparison.peer
    peer[1][2], peer[8][0], peer[12][1], peer[16][2] = 0, 99, 0, comparison.time_ns(2_850)
    assert comparison.totals("quotes_by_cause")["unexplained"] == 4
