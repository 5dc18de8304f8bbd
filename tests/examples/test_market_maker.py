"""`examples/market_maker.py` runs unchanged on a live venue, through simulated failovers, and in a backtest."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from seriatim import backtest
from seriatim.engine import BustTrade, NewOrder, Side
from seriatim.marketdata import Receiver
from tests.command_line import output_of
from tests.examples.market_maker_campaign import BUGS, PROGRAM, failures, load
from tests.marketdata.market_help import market
from tests.waiting import TIMEOUT_S, wait_for


def test_it_has_under_60_lines():
    assert len(PROGRAM.read_text().splitlines()) < 60


@pytest.mark.system
def test_it_quotes_requotes_and_leaves_no_order(tmp_path: Path, aeron_dir: str):
    def wait_for_book(bids: list[tuple[int, int]], asks: list[tuple[int, int]]) -> None:
        def book() -> list[list[tuple[int, int]]]:
            receiver.poll()
            return [receiver.levels(1, side)[["price", "quantity"]].tolist() for side in (Side.BUY, Side.SELL)]

        wait_for(lambda: book() == [bids, asks])

    with market(tmp_path, aeron_dir) as venue, Receiver(aeron_dir=aeron_dir) as receiver:
        environment = {**os.environ, "AERON_DIR": aeron_dir}
        maker = subprocess.Popen(
            [sys.executable, PROGRAM], env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        )
        try:
            wait_for_book([(9_995, 10)], [(10_005, 10)])
            # After selling 10 lots at 10,005 the maker is short, so it quotes around 10,006.
            venue.client.call(NewOrder(1, 1, Side.BUY, 10, 10_005))
            wait_for_book([(10_001, 10)], [(10_011, 10)])
            # The maker sees this trade inside its spread only through market data.
            venue.client.call(NewOrder(2, 1, Side.SELL, 1, 10_008))
            venue.client.call(NewOrder(3, 1, Side.BUY, 1, 10_008))
            wait_for_book([(10_004, 10)], [(10_014, 10)])
            venue.client.call(BustTrade(1))  # the maker is flat again
            wait_for_book([(10_003, 10)], [(10_013, 10)])
            venue.client.call(BustTrade(2))  # and nothing has traded
            wait_for_book([(9_995, 10)], [(10_005, 10)])
            maker.send_signal(signal.SIGINT)
            assert (maker.communicate(timeout=TIMEOUT_S)[0], maker.returncode) == ("", 0)
            wait_for_book([], [])
        finally:
            maker.kill()
            maker.communicate()


@pytest.mark.parametrize(
    "seeds",
    [
        3,
        pytest.param(40, marks=pytest.mark.system),
        pytest.param(1_000, marks=[pytest.mark.soak, pytest.mark.timeout(1_800)]),
    ],
)
def test_it_survives_simulated_faults(seeds: int):
    assert list(failures(None, seeds)) == []


@pytest.mark.system
@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found_within_30_seeds_and_only_with_faults(bug: str):
    seed, _ = next(failures(bug, 30))
    assert list(failures(bug, seed + 1, faults=())) == []


def test_before_the_first_trade_it_takes_its_price_from_the_book(tmp_path: Path):
    (tmp_path / "oak.csv").write_text(
        "time,id,action,side,price,quantity\n"
        "2024-03-01T14:30:00Z,1,add,sell,585.91,7\n"
        "2024-03-01T14:30:01Z,2,add,buy,585.33,7\n"
    )
    output_of("journal", "import", tmp_path / "oak.csv", tmp_path / "oak")
    totals = backtest(tmp_path / "oak", load()).summary["OAK"]
    assert (totals.orders, totals.fills) == (2, 0)
