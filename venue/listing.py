"""The instruments and calendars of a venue file, and the commands that apply them to a running venue."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from itertools import count
from typing import Any

import click

from seriatim._common.log import Log
from seriatim._common.validation import check_keys, named_tables
from seriatim.client import administer
from seriatim.config import ClientConfig
from seriatim.engine import (
    AmendInstrument,
    AssignCalendar,
    Calendar,
    Command,
    Engine,
    Instrument,
    InstrumentTable,
    Rejected,
)
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected, ConfigError
from seriatim.schemas import RejectReason
from seriatim.venue.calendar_file import read_calendars
from seriatim.venue.operator_session import operator_client
from seriatim.venue.values import Price, Symbol

log = Log("seriatim.up")

FIRST_INSTRUMENT = Instrument(1, "OAK", Decimal("0.01"), Decimal(1))
"""The default instrument, listed in a new venue that has no venue file."""

Step = tuple[str, Command]
"""A command, preceded by the name of the TOML table that it comes from."""


@dataclass(frozen=True, slots=True)
class InstrumentEntry:
    """A table `[instrument.SYMBOL]`."""

    symbol: str
    tick_size: Decimal
    lot_size: Decimal
    calendar: str

    def terms(self, instrument: int) -> Instrument:
        """Its definition under this id."""
        return Instrument(instrument, self.symbol, self.tick_size, self.lot_size)


@dataclass(frozen=True, slots=True)
class Listing:
    """The part of a venue file that is stored in the log."""

    instruments: tuple[InstrumentEntry, ...] = ()
    calendars: tuple[Calendar, ...] = ()


def read_listing(document: Mapping[str, Any]) -> Listing:
    """Read the instruments and calendars of a parsed file. Raises ConfigError."""
    calendars = read_calendars(document)
    names = ["", *(calendar.name for calendar in calendars)]
    entries = (_read_instrument(symbol, table, names) for symbol, table in named_tables(document, "instrument"))
    return Listing(tuple(entries), calendars)


def _read_instrument(symbol: str, table: Mapping[str, Any], calendars: list[str]) -> InstrumentEntry:
    table_name = f"[instrument.{symbol}]"
    if nested := next((key for key, value in table.items() if isinstance(value, dict)), None):
        raise ConfigError(
            f'{table_name} has a table {nested}; quote a symbol with a dot: [instrument."{symbol}.{nested}"]'
        )
    check_keys(table, ("tick-size", "lot-size", "calendar"), table_name)
    if (calendar := table.get("calendar", "")) not in calendars:
        raise ConfigError(f"{table_name} names the calendar {calendar!r}, but there is no table [calendar.{calendar}]")
    try:
        tick_size, lot_size = (Price().convert(str(table[key]), None, None) for key in ("tick-size", "lot-size"))
        return InstrumentEntry(Symbol().convert(symbol, None, None), tick_size, lot_size, calendar)
    except KeyError as error:
        raise ConfigError(f"{table_name} lacks {error.args[0]}; add it") from None
    except click.BadParameter as error:
        raise ConfigError(f"{table_name}: {error.message}") from None


def plan_steps(listing: Listing, previous: Listing | None, table: InstrumentTable) -> list[Step]:
    """Return the commands for the tables that differ from `previous`, which is None at startup. They first run on a
    scratch engine with the venue's instruments, so that a rejection raises ConfigError before anything is sent.
    """
    steps = list(_instrument_steps(listing, previous, table))
    engine = Engine()
    for instrument in table:
        engine.apply(1, instrument)
    for table_name, command in (*_calendar_steps(listing, None), *steps):
        if isinstance(event := engine.apply(1, command)[0], Rejected):
            raise ConfigError(f"{table_name}: {reject_text(event.reason)}")
    return [*_calendar_steps(listing, previous), *steps]


def send_steps(operator: ClientConfig, steps: list[Step]) -> None:
    """Send the commands. Raises ConfigError or a client's error."""
    with operator_client(operator) as client:
        for table_name, command in steps:
            try:
                administer(client, command)
            except CommandRejected as error:
                is_unassignment = isinstance(command, AssignCalendar) and not command.calendar
                if is_unassignment and error.reason == RejectReason.UNKNOWN_COMMAND:
                    continue  # the venue's logic version has no calendars
                raise ConfigError(f"{table_name}: {error}; earlier calendars and instruments were applied") from None


def _calendar_steps(listing: Listing, previous: Listing | None) -> Iterator[Step]:
    for calendar in listing.calendars:
        if previous is None or calendar not in previous.calendars:
            yield from ((f"[calendar.{calendar.name}]", command) for command in calendar.commands())


def _instrument_steps(listing: Listing, previous: Listing | None, table: InstrumentTable) -> Iterator[Step]:
    """Yield the commands for the instrument tables.

    Tick and lot sizes that the venue has retired are applied again only if their table is edited while the venue runs.
    Otherwise an outdated file would undo an operator's amendment or delisting at the next start, and cancel orders.
    """
    before = {entry.symbol: entry for entry in (previous or listing).instruments}
    new_ids = count(table.next_id)
    for entry in listing.instruments:
        table_name, old = f"[instrument.{entry.symbol}]", before.get(entry.symbol)
        if previous is not None and entry == old:
            continue
        known = [terms for terms in table.history(entry.symbol) if terms == entry.terms(terms.id)]
        is_edited = old is None or old.terms(0) != entry.terms(0)
        if known and known[-1].id not in table.retired:
            terms = known[-1]
        elif known and not is_edited:
            log.warning(
                "an instrument was amended or delisted since its table was written; update it", table=table_name
            )
            terms = table.current(known[-1].id)
        else:
            terms = entry.terms(next(new_ids))
            yield table_name, AmendInstrument(table[entry.symbol].id, terms) if entry.symbol in table else terms
        if terms.id not in table.retired:
            yield table_name, AssignCalendar(terms.id, entry.calendar)
