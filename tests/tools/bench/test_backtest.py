"""`seriatim bench backtest`: its strategy, and the causes that it finds for differences from the peer."""

import json
from pathlib import Path

import pytest

from seriatim import backtest, open_journal
from seriatim.engine import CancelOrder, NewOrder, Side
from seriatim.tools.bench.backtest import plan_for
from seriatim.tools.bench.backtest.book_events import order_rows
from seriatim.tools.bench.backtest.differences import compare
from seriatim.tools.bench.backtest.quoter import requote
from tests.command_line import error_of, output_of
from tests.dataset.timed_journals import OAK, START_NS, entry, opening, write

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


def test_a_difference_has_a_cause_only_if_the_recording_supports_it(day: Path):
    plan = plan_for(journal := open_journal(day), 100)
    result = backtest(journal, requote(1, plan), order_latency_s=0.001, market_data_latency_s=0.001)
    rows = [list(order_rows(each, OAK)) for each in (journal, result.journal)]
    peer = [[price, 1, 0] for price in (100, 110) * 10]
    peer[1][2], peer[3][2] = START_NS + 2_050_000_000, START_NS + 2_150_000_000  # as hftbacktest 2.4.4 fills them
    lots = {"no_fill": 0, "same_fill": 100, "peer_fills_whole_order": 7, "peer_misses_trade_through": 30}
    assert dict(compare(plan, rows[0], rows[1], peer)["own_lots"]) == lots
    peer[1][2], peer[8][0], peer[10][2], peer[12][1] = 0, 99, START_NS + 2_550_000_000, 0
    assert compare(plan, rows[0], rows[1], peer)["quotes_by_cause"]["unexplained"] == 4
