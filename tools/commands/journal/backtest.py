"""`seriatim journal backtest`: a program, run against a recorded day."""

import json
import sys
from collections.abc import Callable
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
from seriatim.tools.commands.journal.options import JOURNAL, KEY_FILE
from seriatim.tools.options.moments import range_options, typed_zone
from seriatim.tools.options.param_types import Duration, Integer, NonEmptyPath
from seriatim.tools.options.shared import F, option
from seriatim.tools.output import progress

if TYPE_CHECKING:
    from seriatim.dataset.backtesting.result import Backtest


class Latency(Duration):
    """A duration that may be zero."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        return 0 if value in ("0", "0us", "0ms", "0s") else super().convert(value, param, ctx)


def _by_symbol(_: click.Context, parameter: click.Parameter, texts: tuple[str, ...]) -> dict[str | None, str]:
    """The values of a cost option by symbol, with None for all symbols."""
    amounts: dict[str | None, str] = {}
    for text in texts:
        name, separator, amount = text.rpartition("=")
        symbol = name if separator else None
        may_repeat = parameter.name == "fee_rate" and symbol is None  # in 0.4.0, the last one counts
        if amounts.get(symbol, amount) != amount and not may_repeat:
            raise click.BadParameter(f"{symbol or 'every symbol'} has both {amounts[symbol]} and {amount}; give one.")
        amounts[symbol] = amount
    return amounts


def cost_option(name: str, unit: str, description: str) -> Callable[[F], F]:
    """An option that takes an amount for all symbols, and amounts for single ones."""
    return option(name, multiple=True, callback=_by_symbol, metavar=f"[SYMBOL=]{unit}", help=description)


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
@cost_option("--fee-rate", "FRACTION", "Fee as a fraction of the traded value.")
@cost_option("--maker-fee-rate", "FRACTION", "The same, only for resting orders.")
@cost_option("--taker-fee-rate", "FRACTION", "The same, only for incoming orders and auctions.")
@cost_option("--fee-per-lot", "AMOUNT", "Fee for each lot, which is the instrument's lot size.")
@cost_option("--maker-fee-per-lot", "AMOUNT", "The same, only for resting orders.")
@cost_option("--taker-fee-per-lot", "AMOUNT", "The same, only for incoming orders and auctions.")
@cost_option("--multiplier", "NUMBER", "Contract multiplier: a fill's value is price * quantity * NUMBER. [default: 1]")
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

    A fill pays its fee rate plus its fee per lot, and a negative fee is a rebate. Repeat these options and --multiplier
    with SYMBOL= for the symbols that differ.

    \b
    Examples:
      seriatim journal backtest aapl market_maker.py --plot result.png
      seriatim journal backtest aapl bot.py:trade --order-latency 1ms --out result
      seriatim journal backtest aapl bots.quoter --fee-rate 0.0001 -- --size 100
      seriatim journal backtest aapl bot.py --maker-fee-per-lot -0.002
      seriatim journal backtest cme bot.py --multiplier ESH5=50 --fee-per-lot 0.85
    """
    from seriatim.dataset.backtesting.run import backtest  # noqa: PLC0415 - loads NumPy and the engine
    from seriatim.dataset.journal import open_journal  # noqa: PLC0415
    from seriatim.tools.commands.journal.backtest_program import run_program  # noqa: PLC0415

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
