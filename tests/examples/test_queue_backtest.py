"""The backtest example runs on an hour of real data, and its queue positions follow price-time priority."""

import itertools
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.examples.queue_backtest import LOTS, Backtest, backtest
from tests.waiting import TIMEOUT_S

ROOT = Path(__file__).resolve().parents[2]
FILE = Path(os.environ.get("SERIATIM_DATA", ROOT.parent / "shared/data/aapl-2012-06-21-message-50.csv.gz"))

needs_file = pytest.mark.skipif(
    not FILE.is_file(), reason=f"LOBSTER's sample is not at {FILE}; set SERIATIM_DATA to its path"
)


@pytest.fixture(scope="module")
def hour() -> Backtest:
    return backtest(FILE)


@needs_file
def test_bids_are_filled_but_never_overfilled(hour):
    summary = hour.summary()
    assert summary["bids"] > summary["bids_filled"] > 50
    assert all(0 <= bid.filled <= LOTS for bid in hour.bids)


@needs_file
def test_later_orders_never_move_ahead_in_the_queue(hour):
    for bid in hour.bids:
        for before, after in itertools.pairwise(bid.seen):
            assert after.orders_ahead <= before.orders_ahead
            assert after.quantity_ahead <= before.quantity_ahead


@needs_file
def test_a_bid_is_filled_only_from_the_front(hour):
    partly_filled = [position for bid in hour.bids for position in bid.seen if position.leaves < LOTS]
    assert partly_filled
    assert all(position.orders_ahead == 0 for position in partly_filled)


@pytest.mark.system
@needs_file
def test_the_same_hour_gives_the_same_outcome(hour):
    assert backtest(FILE).engine.outcome_hash == hour.engine.outcome_hash


@pytest.mark.system
def test_without_a_file_it_prints_its_usage():
    command = [sys.executable, "-m", "tests.examples.queue_backtest"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)
    assert result.returncode == 1
    assert result.stderr.startswith("usage: ")
    assert len(result.stderr.splitlines()) == 1
