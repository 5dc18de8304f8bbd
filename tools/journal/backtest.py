"""`seriatim journal backtest`: a program, run against a recorded day."""

import json
import sys
from contextlib import redirect_stdout
from decimal import Decimal
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from seriatim._common.extras import optional_extra
from seriatim._common.numbers import U64_MAX
from seriatim.dataset.times import Moment
from seriatim.tools.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.moments import range_options, typed_zone
from seriatim.tools.options.param_types import Duration, Integer, NonEmptyPath
from seriatim.tools.options.shared import option
from seriatim.tools.output import progress

if TYPE_CHECKING:
    from seriatim.dataset.backtesting.result import Backtest


class Latency(Duration):
    """A duration that may be zero."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        return 0 if value in ("0", "0us", "0ms", "0s") else super().convert(value, param, ctx)


@click.command("backtest", short_help="Run a trading program against the journal.")
@JOURNAL
@click.argument("program")
@click.argument("arguments", metavar="[-- ARGUMENTS]", nargs=-1)
@option("--out", type=NonEmptyPath(file_okay=False), help="Keep the resulting journal in this new directory.")
@option("--plot", type=NonEmptyPath(dir_okay=False), help="Draw fills, position and profit in a .png or .html file.")
@range_options
@option("--zone", help="Zone of the range and the plot, such as 'New York'. [default: the range's, or UTC]")
@option("--symbol", "symbols", multiple=True, metavar="SYMBOL", help="Play only this instrument. Repeatable.")
@option(
    "--order-latency",
    "order_latency_s",
    type=Latency(),
    default="0",
    help="One-way delay of the program's commands, and of their events, such as 500us.",
)
@option("--market-data-latency", "market_data_latency_s", type=Latency(), default="0", help="Delay of market data.")
@option("--fee-rate", default="0", metavar="FRACTION", help="Fee as a fraction of traded value; negative for a rebate.")
@option("--seed", type=Integer(0, U64_MAX), default=0, help="Seed of the program's random numbers.")
@KEY_FILE
@option("--json", "as_json", is_flag=True, help="Print the result as JSON, and the program's output to stderr.")
def backtest_command(
    *,
    folder: Path,
    program: str,
    arguments: tuple[str, ...],
    out: Path | None,
    plot: Path | None,
    since: Moment | None,
    until: Moment | None,
    zone: str | None,
    key_file: Path | None,
    as_json: bool,
    **options: Any,
) -> None:
    """Run PROGRAM against the orders in directory JOURNAL, in recorded time, and print its fills and profit.

    PROGRAM is a Python file or module, optionally followed by :FUNCTION. That function, by default `main`, is called
    without arguments, and cancelled when the recording ends. ARGUMENTS become its `sys.argv`.

    Positions are marked at the recording's last mid price, or without one at its last trade. The plot shows the
    instrument with the most fills.

    \b
    Examples:
      seriatim journal backtest aapl market_maker.py --plot result.png
      seriatim journal backtest aapl bot.py:trade --order-latency 1ms --out result
      seriatim journal backtest aapl bots.quoter --fee-rate 0.0001 -- --size 100
    """
    from seriatim.dataset.backtesting.run import backtest  # noqa: PLC0415 - loads NumPy and the engine
    from seriatim.dataset.journal import open_journal  # noqa: PLC0415
    from seriatim.tools.journal.backtest_program import run_program  # noqa: PLC0415

    with optional_extra("plot" if plot else "query"):  # before the run, which may be long
        import_module("pyarrow")
        if plot:
            from seriatim.dataset.backtesting.plot import check_path  # noqa: PLC0415 - optional

            check_path(plot)
    journal = open_journal(folder, since, until, key_file=key_file, zone=zone or typed_zone(since, until))
    with progress("backtesting", 1) as advance_to, redirect_stdout(sys.stderr if as_json else sys.stdout):
        journal.source.on_progress = lambda seq, last_seq: advance_to(seq / max(last_seq, 1))
        result = backtest(journal, partial(run_program, program, arguments), out=out, **options)
    if as_json:
        summary = {symbol: totals._asdict() for symbol, totals in result.summary.items()}
        files = {"journal": out and str(out), "plot": plot and str(plot)}
        fields = {"hash": result.hash, "summary": summary, "rejects": result.rejects, **files}
        print(json.dumps(fields, default="{:f}".format))
    else:
        _print_summary(result, out)
    if plot:
        result.plot(plot)


def _print_summary(result: "Backtest", out: Path | None) -> None:
    from seriatim.dataset.backtesting.result import InstrumentSummary  # noqa: PLC0415 - loads the engine
    from seriatim.tools.output.rows import print_table  # noqa: PLC0415 - optional

    if result.summary:
        names = "symbol", *InstrumentSummary._fields
        rows = [
            (symbol, *("-" if amount is None else f"{Decimal(amount):,f}" for amount in totals))
            for symbol, totals in result.summary.items()
        ]
        print_table(names, rows, [name != "symbol" for name in names])
    else:
        print("The program sent no order for a listed instrument.")
    print()
    if result.rejects:
        print("Rejected commands:", ", ".join(f"{count:,} {reason}" for reason, count in result.rejects.items()))
    print("Hash:", result.hash)
    print("Journal:", out or "not kept; add --out DIRECTORY")
