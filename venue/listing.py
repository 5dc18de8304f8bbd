"""Reads the instruments, calendars, assets and fees of a venue file."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import Any

import click

from seriatim._common.validation import check_keys, named_tables
from seriatim.engine import (
    Asset,
    Calendar,
    Instrument,
    SetFees,
)
from seriatim.errors import ConfigError
from seriatim.venue.calendar_file import read_calendars
from seriatim.venue.funding import Funding
from seriatim.venue.funds_file import FUNDING_KEYS, read_assets, read_funding, take_user_rates
from seriatim.venue.values import Price, Symbol

FIRST_INSTRUMENT = Instrument(1, "OAK", Decimal("0.01"), Decimal(1))
"""The default instrument, listed in a new venue that has no venue file."""


@dataclass(frozen=True, slots=True)
class InstrumentEntry:
    """A table `[instrument.SYMBOL]`."""

    symbol: str
    tick_size: Decimal
    lot_size: Decimal
    calendar: str
    funding: Funding | None = None

    def terms(self, instrument: int) -> Instrument:
        """Its definition under this id."""
        return Instrument(instrument, self.symbol, self.tick_size, self.lot_size)


@dataclass(frozen=True, slots=True)
class Listing:
    """The part of a venue file that is stored in the log."""

    instruments: tuple[InstrumentEntry, ...] = ()
    calendars: tuple[Calendar, ...] = ()
    assets: tuple[Asset, ...] = ()
    fees: tuple[SetFees, ...] = ()
    """The users' own rates."""
    users_without_rates: tuple[str, ...] = field(default=(), compare=False)


def read_listing(document: Mapping[str, Any]) -> Listing:
    """Read the listing of a parsed file, and remove the rates from its users' tables. Raises ConfigError."""
    calendars, assets, fees = read_calendars(document), read_assets(document), take_user_rates(document)
    names = ["", *(calendar.name for calendar in calendars)]
    by_name, tables = {asset.name: asset for asset in assets}, named_tables(document, "instrument")
    entries = tuple(_read_instrument(symbol, table, names, by_name) for symbol, table in tables)
    others = document.get("user", {}).keys() - {each.owner for each in fees}
    return Listing(entries, calendars, assets, fees, tuple(sorted(others)))


def _read_instrument(
    symbol: str, table: Mapping[str, Any], calendars: list[str], assets: Mapping[str, Asset]
) -> InstrumentEntry:
    table_name = f"[instrument.{symbol}]"
    if nested := next((key for key, value in table.items() if isinstance(value, dict)), None):
        raise ConfigError(
            f'{table_name} has a table {nested}; quote a symbol with a dot: [instrument."{symbol}.{nested}"]'
        )
    check_keys(table, ("tick-size", "lot-size", "calendar", *FUNDING_KEYS), table_name)
    if (calendar := table.get("calendar", "")) not in calendars:
        raise ConfigError(f"{table_name} names the calendar {calendar!r}, but there is no table [calendar.{calendar}]")
    try:
        tick_size, lot_size = (Price().convert(str(table[key]), None, None) for key in ("tick-size", "lot-size"))
        entry = InstrumentEntry(Symbol().convert(symbol, None, None), tick_size, lot_size, calendar)
    except KeyError as error:
        raise ConfigError(f"{table_name} lacks {error.args[0]}; add it") from None
    except click.BadParameter as error:
        raise ConfigError(f"{table_name}: {error.message}") from None
    return replace(entry, funding=read_funding(table, entry.terms(0), assets))
