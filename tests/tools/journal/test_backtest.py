"""`seriatim journal backtest`: its options, its output, and the kinds of script that it is given."""

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from seriatim import open_journal
from seriatim.engine import NewOrder, Side
from tests.command_line import error_of, output_of, run_main
from tests.dataset.timed_journals import scripted, write

BACKTEST = "journal", "backtest", "day"
EXAMPLE = Path(__file__).parents[3] / "examples/market_maker.py"
CLOSED_COROUTINE = "import asyncio\n(work := asyncio.sleep(1)).close()\n"  # an open one would warn in a later test
BUYER = """
import asyncio, sys
from seriatim import AsyncClient, Client
from seriatim.engine import NewOrder, Side

ORDER = NewOrder(1, 1, Side.BUY, int(sys.argv[2]), 10_000)

async def main():
    async with AsyncClient() as client:
        await client.call(ORDER)
    print("sent")
    sys.exit(0)

def blocking():
    with Client() as client:
        client.call(ORDER)
    print("sent")
"""


@pytest.fixture(autouse=True)
def day(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """A book of 99.00 to 103.00, and after three seconds a seller of 4."""
    orders = (Side.BUY, 100, 9_900), (Side.SELL, 100, 10_300), (Side.SELL, 4, 9_900), (Side.BUY, 1, 1)
    write(tmp_path / "day", scripted(*((2, NewOrder(at, 1, *order)) for at, order in enumerate(orders, 1))))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", sys.path.copy())
    Path("strategy.py").write_text(BUYER)
    yield
    sys.modules.pop("strategy", None)


def test_the_example_runs_unchanged_and_leaves_a_journal():
    lines = output_of(*BACKTEST, EXAMPLE, "--out", "result", "--fee-rate", "-0.001").splitlines()
    assert lines[2].split()[3:] == ["1", "4", "0", "4", "101", "-0.3998", "4.5998"]
    assert len(open_journal("result").trades.to_arrow()) == 1


@pytest.mark.parametrize("program", ["strategy.py", "strategy", "strategy.py:blocking"])
def test_a_script_gets_its_arguments_and_does_not_print_into_the_json(program: str):
    completed = run_main(*BACKTEST, program, "--json", "--", "--lots", 3)
    assert (completed.returncode, completed.stderr) == (0, "sent\n")
    totals = json.loads(completed.stdout)["summary"]["OAK"]
    assert (totals["orders"], totals["position"], totals["profit"]) == (1, "3", "3")


@pytest.mark.parametrize(
    ("options", "fees", "profit"),
    [
        ("--maker-fee-per-lot -0.002 --taker-fee-per-lot 0.003", "-0.006", "3.006"),
        ("--multiplier 2 --multiplier OAK=50 --multiplier ELM=5 --fee-per-lot 0.85", "2.55", "147.45"),
        ("--maker-fee-rate OAK=0.001 --taker-fee-rate 0.5", "0.3", "2.7"),
        ("--fee-rate 0.5 --fee-rate 0.001", "0.3", "2.7"),
    ],
)
def test_costs_are_given_for_all_symbols_or_for_one(options: str, fees: str, profit: str):
    result = json.loads(output_of(*BACKTEST, "strategy.py", "--json", *options.split(), "--", "--lots", 3))
    assert (result["summary"]["OAK"]["fees"], result["summary"]["OAK"]["profit"]) == (fees, profit)


def test_costs_that_cannot_apply_are_refused_before_the_run():
    assert "did you mean 'OAK'" in error_of(*BACKTEST, "strategy.py", "--multiplier", "oak=5")
    assert "contradicts" in error_of(*BACKTEST, "strategy.py", "--fee-rate", "0.1", "--taker-fee-rate", "0.2")
    assert "has both 5 and 6" in error_of(*BACKTEST, "strategy.py", "--multiplier=OAK=5", "--multiplier=OAK=6", code=2)


@pytest.mark.parametrize("options", ["--order-latency 1.1s", "--until 9:30:02 --zone EST", "--since 11"])
def test_latency_and_range_make_the_order_miss_the_seller(options: str):
    result = json.loads(output_of(*BACKTEST, "strategy.py", "--json", *options.split(), "--", "--lots", 3))
    assert result["summary"]["OAK"]["fills"] == 0


def test_orders_for_an_instrument_that_is_not_played_are_reported():
    output = output_of(*BACKTEST, "strategy.py", "--symbol", "ELM", "--", "--lots", 3)
    assert "no order for a listed instrument" in output
    assert "Rejected commands: 1 unknown_instrument" in output


@pytest.mark.parametrize(
    ("source", "message"),
    [
        (f"{CLOSED_COROUTINE}asyncio.run(work)", "call asyncio.run only under"),
        (f"{CLOSED_COROUTINE}def main(): asyncio.run(work)", "name the async function"),
        ("async def trade(): pass", "has no function main"),
        ("async def main(size): pass", "missing a required argument: 'size'"),
        ("async def main(): open('missing')", 'strategy.py", line 1, in main'),
        ("async def main(): raise SystemExit(3)", "exited with 3"),
        ("import no_such_library", "raised ModuleNotFoundError"),
        ("async def", "raised SyntaxError"),
    ],
)
def test_a_script_that_fails_is_explained_and_leaves_no_journal(source: str, message: str):
    Path("strategy.py").write_text(source)
    assert message in error_of(*BACKTEST, "strategy.py", "--out", "result")
    assert not list(Path().glob("*result*"))


@pytest.mark.system
def test_the_plot_is_checked_before_the_run_and_written_after_it():
    assert ".png or .html" in error_of(*BACKTEST, EXAMPLE, "--out", "result", "--plot", "plot.jpg")
    assert "no directory" in error_of(*BACKTEST, EXAMPLE, "--out", "result", "--plot", "no/plot.png")
    output_of(*BACKTEST, EXAMPLE, "--out", "result", "--plot", "plot.html", "--until", "9:31 New York")
    assert "<title>Backtest of OAK from 2026-01-05 09:30" in Path("plot.html").read_text()


def test_an_exit_handler_of_the_program_reaches_no_live_venue():
    Path("strategy.py").write_text(f"{BUYER}\nimport atexit\natexit.register(blocking)\n")
    command = [sys.executable, "-m", "seriatim", *BACKTEST, "strategy.py", "--", "--lots", "3"]
    assert (
        "from a library's thread or an exit handler"
        in subprocess.run(command, capture_output=True, text=True, check=True).stderr
    )
