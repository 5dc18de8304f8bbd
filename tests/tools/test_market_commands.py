"""`seriatim book` and `seriatim trades`: on a journal, and on a publisher's stream."""

import json
import signal
import subprocess
from pathlib import Path

import pytest
from click.testing import CliRunner

from seriatim.engine import BustTrade, NewOrder, Side
from seriatim.tools.main import cli
from tests.command_line import SERIATIM
from tests.marketdata.market_help import market
from tests.tools.written_journal import Written
from tests.waiting import TIMEOUT_S


def run(*arguments: str | Path, code: int = 0) -> str:
    """Run a command; return its output, or its error message if it exits with 1."""
    result = CliRunner().invoke(cli, [str(argument) for argument in arguments], env={"COLUMNS": "80"})
    assert result.exit_code == code, (result.output, result.exception)
    return (str(result.exception) if code == 1 else result.output).strip()


def test_a_journals_book_is_shown_with_its_best_prices(written: Written):
    title, *_, level = run("book", written.folder, "--once").splitlines()
    assert title == "1 OAK: continuous, last 100, volume 50, trades 50"
    assert level.split() == ["100", "50", "50"]


def test_a_journals_book_as_json_is_in_ticks_and_lots(written: Written):
    book = json.loads(run("book", written.folder, "--once", "--json"))
    assert (book["instrument"], book["symbol"], book["phase"], book["last"]) == (1, "OAK", "CONTINUOUS", 100)
    assert (book["bids"], book["asks"]) == ([], [{"price": 100, "quantity": 50, "orders": 50}])
    assert 0 < book["seq"] <= written.state["seq"]


def test_a_journals_trades_are_listed_up_to_the_requested_number(written: Written):
    header, *lines = run("trades", written.folder, "--once").splitlines()
    assert "aggressor" in header
    assert [line.split()[2:] for line in lines] == [
        [str(trade), "1", "OAK", "100", "1", "buy"] for trade in range(41, 51)
    ]
    assert len(run("trades", written.folder, "--once", "--last", "3").splitlines()) == 4
    assert len(run("trades", written.folder, "--once", "--json").splitlines()) == 50


def test_an_unlisted_instrument_is_an_error(written: Written):
    for command in ("book", "trades"):
        assert run(command, written.folder, "--once", "--instrument", "7", code=1).startswith(
            "instrument 7 is not listed"
        )


def test_an_instrument_can_be_named_by_its_symbol(written: Written):
    for command in ("book", "trades"):
        assert run(command, written.folder, "--once", "--instrument", "OAK") == run(command, written.folder, "--once")
        error = run(command, written.folder, "--once", "--instrument", "ELM", code=1)
        assert error == "no instrument has the symbol ELM; symbols: OAK"


def test_without_a_journal_or_a_publisher_the_error_suggests_both(tmp_path: Path):
    error = run("book", "--once", "--aeron-dir", tmp_path / "none", code=1)
    assert "no media driver" in error
    assert "`seriatim up`" in error
    assert "--once requires JOURNAL" in run("trades", "--once", code=2)


@pytest.mark.system
def test_live_trades_can_be_followed_from_the_journal_or_the_publisher(tmp_path: Path):
    with market(tmp_path, None) as venue:
        sources = (str(venue.venue.journal),), ("--aeron-dir", venue.venue.aeron_dir)
        command = [*SERIATIM, "trades"]
        processes = [subprocess.Popen([*command, *source], stdout=subprocess.PIPE, text=True) for source in sources]
        try:
            assert all("aggressor" in next_line(process) for process in processes)  # both are following
            venue.client.call(NewOrder(1, 1, Side.SELL, 3, 10_050))
            venue.client.call(NewOrder(2, 1, Side.BUY, 2, 10_060))
            for process in processes:
                assert next_line(process).split()[2:] == ["1", "1", "OAK", "100.50", "2", "buy"]
            venue.client.call(BustTrade(1))
            for process in processes:
                assert next_line(process).endswith("void")
                process.send_signal(signal.SIGINT)
                assert process.wait(TIMEOUT_S) == 0
        finally:
            for process in processes:
                process.kill()
                process.communicate()


def next_line(process: subprocess.Popen[str]) -> str:
    assert process.stdout is not None
    return process.stdout.readline().rstrip()
