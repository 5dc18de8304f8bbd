"""`seriatim admin instrument`: define instruments and set their rules, phases and schedules."""

from dataclasses import replace
from datetime import UTC, datetime, tzinfo
from decimal import Decimal
from functools import partial
from typing import Any

import click

from seriatim.client import fetch_instruments
from seriatim.config import ClientConfig
from seriatim.engine import ClearSchedule, Instrument, SchedulePhase, SetInstrumentRules, SetPhase, TradingPhase
from seriatim.errors import ConfigError
from seriatim.tools.commands.admin import life_cycle
from seriatim.tools.commands.admin.execution import Action, execute, sends_command
from seriatim.tools.commands.admin.fees import define_funded, funding_from, funding_options
from seriatim.tools.commands.admin.instrument_names import BySymbol, InstrumentName, resolve_terms
from seriatim.tools.commands.admin.param_types import ID, LOTS, PhaseName, Zone, next_time_ns, ticks, ticks_times_lots
from seriatim.tools.commands.admin.result_text import HOUR_NS
from seriatim.tools.commands.admin.targets import INSTRUMENT, instrument_or_all, require_settings
from seriatim.tools.options.shared import option
from seriatim.venue.values import Price, Symbol

DAY_NS, WEEK_NS = 24 * HOUR_NS, 168 * HOUR_NS


@click.group("instrument", short_help="List, amend and delist; set rules and phases.")
def command() -> None:
    """List, amend and delist instruments, and set their rules, phases and schedules.

    Name an instrument by its ID or by its symbol. Write a symbol that consists of digits as symbol:7203.

    \b
    Examples:
      seriatim admin instrument define 1 OAK --tick-size 0.01 --lot-size 1
      seriatim admin instrument rules 1 --band 9000 11000 --collar 250
      seriatim admin instrument phase OAK opening-auction
    """


for subcommand in life_cycle.COMMANDS:
    command.add_command(subcommand)


@command.command("define", short_help="Define a new instrument.")
@click.argument("instrument", type=ID)
@click.argument("symbol", type=Symbol())
@option("--tick-size", type=Price(), metavar="SIZE", required=True, help="Price increment, such as 0.01.")
@option("--lot-size", type=Price(), metavar="SIZE", required=True, help="Quantity increment, such as 1.")
@funding_options
@sends_command
def define_command(
    instrument: int, symbol: str, tick_size: Decimal, lot_size: Decimal, **options: Any
) -> Instrument | Action:
    """Define an instrument with the numeric ID INSTRUMENT and a SYMBOL of up to 16 characters.

    It starts in continuous trading. Repeating a definition changes nothing; a different definition for the same ID is
    rejected. Assets can be added later, and the fee cap changed, while the instrument has no live orders.

    \b
    Examples:
      seriatim admin instrument define 1 OAK --tick-size 0.01 --lot-size 1
      seriatim admin instrument define 2 BTC/USD --tick-size 0.01 \\
          --lot-size 0.00000001 --base BTC --quote USD --taker-fee 0.2%
    """
    terms, funding = Instrument(instrument, symbol, tick_size, lot_size), funding_from(options)
    return partial(define_funded, terms, funding) if funding else terms


@command.command("rules", short_help="Set the price band, collar and order size limits.")
@INSTRUMENT
@option("--band", type=(Price(), Price()), metavar="LOW HIGH", help="Reject orders priced outside this range.")
@option("--collar", type=Price(), help="Maximum distance of a trade from the last price.")
@option("--reference-price", type=Price(), help="Centre of the collar until the first trade.")
@option("--min-quantity", type=LOTS, help="Minimum order quantity, in lots.")
@option("--min-value", type=Price(), help="Minimum order value, in ticks × lots.")
@option("--max-quantity", type=LOTS, help="Maximum order quantity, in lots.")
@option("--max-value", type=Price(), help="Maximum order value, in ticks × lots.")
@option("--tick-size", type=Price(), metavar="SIZE", help="The instrument's tick size, to give prices in its currency.")
@option("--lot-size", type=Price(), metavar="SIZE", help="The instrument's lot size, to give values in its currency.")
@option("--none", "none", is_flag=True, help="Remove all rules.")
@sends_command
def rules_command(
    *,
    instrument: int,
    band: tuple[Decimal, Decimal] | None,
    collar: Decimal | None,
    reference_price: Decimal | None,
    min_quantity: int | None,
    min_value: Decimal | None,
    max_quantity: int | None,
    max_value: Decimal | None,
    tick_size: Decimal | None,
    lot_size: Decimal | None,
    none: bool,
) -> SetInstrumentRules | Action:
    """Replace all rules of INSTRUMENT. Rules that you omit are removed.

    Prices are whole ticks. With --tick-size they are in the instrument's currency; a value then also needs
    --lot-size, and is rounded to whole ticks × lots. Quantities are always in lots. The result is printed in ticks.

    \b
    Examples:
      seriatim admin instrument rules 1 --band 9000 11000 --collar 250
      seriatim admin instrument rules 1 --tick-size 0.01 --band 90.00 110.00 \\
          --collar 2.50 --reference-price 100 --max-quantity 10000
      seriatim admin instrument rules 1 --tick-size 0.01 --lot-size 100 \\
          --min-value 10 --max-value 250000
      seriatim admin instrument rules 1 --none
    """
    require_settings(none, band, collar, reference_price, min_quantity, min_value, max_quantity, max_value)
    if lot_size is not None and tick_size is None:
        raise click.UsageError("--lot-size requires --tick-size; without both, values are in ticks × lots.")

    def as_ticks(option: str, price: Decimal | None) -> int | None:
        return None if price is None else ticks(price, tick_size, option)

    low, high = band or (None, None)
    rules = SetInstrumentRules(
        instrument=instrument,
        band_low=as_ticks("--band", low),
        band_high=as_ticks("--band", high),
        collar=as_ticks("--collar", collar),
        reference_price=as_ticks("--reference-price", reference_price),
        order_quantity_max=max_quantity,
        order_value_max=None if max_value is None else ticks_times_lots(max_value, tick_size, lot_size),
        order_quantity_min=min_quantity,
        order_value_min=None
        if min_value is None
        else ticks_times_lots(min_value, tick_size, lot_size, is_minimum=True),
    )
    return (
        partial(set_checked_rules, rules, tick_size, lot_size)
        if tick_size and isinstance(instrument, BySymbol)
        else rules
    )


def set_checked_rules(
    rules: SetInstrumentRules, tick_size: Decimal, lot_size: Decimal | None, config: ClientConfig, as_json: bool
) -> None:
    """Send rules for a symbol. Raises ConfigError if the given tick or lot size differs from the instrument's."""
    terms = resolve_terms(rules.instrument, fetch_instruments(config))
    if tick_size != terms.tick_size or lot_size not in (None, terms.lot_size):
        raise ConfigError(
            f"{terms.symbol} has the tick size {terms.tick_size:f} and the lot size {terms.lot_size:f}; use these sizes"
        )
    execute(config, replace(rules, instrument=terms.id), as_json)


@command.command("phase", short_help="Set the trading phase now.")
@click.argument("arguments", nargs=-1, required=True, metavar="[INSTRUMENT] PHASE")
@option("--all", "all_instruments", is_flag=True, help="Apply to all instruments.")
@sends_command
def phase_command(arguments: tuple[str, ...], all_instruments: bool) -> SetPhase:
    """Set the trading PHASE of INSTRUMENT, or with --all of every instrument.

    \b
      closed           only cancels are accepted; Day orders expire
      pre-open         orders are accepted but not matched
      opening-auction  orders are collected and uncrossed at the end
      continuous       orders are matched on arrival
      halt             only cancels are accepted, until the next phase
      closing-auction  like opening-auction

    An auction uncrosses at a single price when any other phase except `halt` is set.

    \b
    Examples:
      seriatim admin instrument phase OAK opening-auction
      seriatim admin instrument phase --all continuous
    """
    *instrument_names, phase = arguments
    if len(instrument_names) > 1:
        raise click.UsageError("give one INSTRUMENT and one PHASE.")
    instrument = InstrumentName()(instrument_names[0]) if instrument_names else None
    return SetPhase(PhaseName()(phase), instrument_or_all(instrument, all_instruments))


@command.command("schedule", short_help="Schedule a phase change: once, daily or weekly.")
@INSTRUMENT
@option("--at", metavar="TIME", help="2026-01-05T09:00, or 09:00 for its next occurrence.")
@option("--phase", type=PhaseName(), help="Phase to switch to.")
@option("--daily", is_flag=True, help="Repeat every 24 hours.")
@option("--weekly", is_flag=True, help="Repeat every 7 × 24 hours.")
@option("--zone", type=Zone(), default="UTC", help="Time zone of --at.")
@option("--clear", is_flag=True, help="Remove the instrument's whole schedule.")
@sends_command
def schedule_command(
    *,
    instrument: int,
    at: str | None,
    phase: TradingPhase | None,
    daily: bool,
    weekly: bool,
    zone: tzinfo,
    clear: bool,
) -> SchedulePhase | ClearSchedule:
    """Schedule a phase change of INSTRUMENT: once, daily or weekly.

    An instrument can have up to 64 entries. A day is exactly 24 hours; for local time, weekends and holidays use
    `seriatim admin calendar`.

    \b
    Examples:
      seriatim admin instrument schedule 1 --at 09:00 --phase opening-auction \\
          --daily
      seriatim admin instrument schedule 1 --at 2030-01-07T17:30 --weekly \\
          --phase closed --zone Europe/London
      seriatim admin instrument schedule 1 --clear
    """
    if clear:
        if at or phase or daily or weekly:
            raise click.UsageError("--clear cannot be combined with a new entry; clear first, then schedule.")
        return ClearSchedule(instrument)
    if at is None or phase is None:
        raise click.UsageError("give both --at and --phase, or --clear.")
    if daily and weekly:
        raise click.UsageError("give --daily or --weekly, not both.")
    interval_ns = DAY_NS if daily else WEEK_NS if weekly else 0
    return SchedulePhase(instrument, phase, next_time_ns(at, zone, datetime.now(UTC)), interval_ns)
