"""The instruments, calendars, assets and fees of a venue file, and the commands that apply them to a running venue."""

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from decimal import Decimal
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import click

from seriatim._common.log import Log
from seriatim._common.validation import check_keys, named_tables
from seriatim.client import administer
from seriatim.client._funds import query_funds
from seriatim.config import ClientConfig
from seriatim.engine import (
    Asset,
    AssignCalendar,
    Calendar,
    Engine,
    Funds,
    Instrument,
    InstrumentTable,
    Rejected,
    SetFees,
)
from seriatim.engine.reasons import reject_text
from seriatim.errors import CommandRejected, ConfigError
from seriatim.schemas import RejectReason
from seriatim.venue.calendar_file import read_calendars
from seriatim.venue.funding import Funding, optional_funds
from seriatim.venue.funds_file import FUNDING_KEYS, read_assets, read_funding, take_user_rates
from seriatim.venue.funds_plan import FundsPlanner, Step, journal_settings
from seriatim.venue.operator_session import operator_client
from seriatim.venue.values import Price, Symbol

log = Log("seriatim.up")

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

    def clearing(self, had_rates: Collection[str | None]) -> "Listing":
        """This listing, with the removal of the rates that these users' tables no longer have."""
        cleared = (SetFees(None, None, owner=user) for user in self.users_without_rates if user in had_rates)
        return replace(self, fees=(*self.fees, *cleared), users_without_rates=())

    def without_funding(self, symbols: Collection[str]) -> "Listing":
        """This listing, as if these instruments' tables had no assets and fees."""
        entries = (replace(entry, funding=None) if entry.symbol in symbols else entry for entry in self.instruments)
        return replace(self, instruments=tuple(entries))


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


def funds_planner(listing: Listing, operator: ClientConfig, journal: Path) -> FundsPlanner:
    """Query a venue's funds. A listing without any also works with the recorders of an older release."""
    funds = query_funds(operator, all_owners=True) if listing.assets or listing.fees else optional_funds(operator)
    return FundsPlanner(funds or Funds(), partial(journal_settings, journal, operator.key))


def check_still_funded(listing: Listing, previous: Listing, operator: Callable[[], ClientConfig]) -> None:
    """Raise ConfigError if an edit takes a funded instrument's assets away."""
    funded = {entry.symbol for entry in previous.instruments if entry.funding}
    if edited := funded & {entry.symbol for entry in listing.instruments if not entry.funding}:
        funds = query_funds(operator())
        for each in funds.instruments:
            if each.terms.symbol in edited and each.terms.id not in funds.retired:
                raise ConfigError(f"[instrument.{each.terms.symbol}]: a funds check is permanent; keep base and quote")


def plan_steps(listing: Listing, previous: Listing | None, table: InstrumentTable, planner: FundsPlanner) -> list[Step]:
    """Return the commands for the tables that differ from `previous`, which is None at startup. They first run on a
    scratch engine with the venue's instruments, so that a rejection raises ConfigError before anything is sent.
    """
    assets, steps = (
        list(planner.asset_steps(listing.assets)),
        list(_instrument_steps(listing, previous, table, planner)),
    )
    old_fees = previous.fees if previous else ()
    if previous is not None:
        listing = listing.clearing({each.owner for each in old_fees})
    fees = list(
        planner.user_steps((each for each in listing.fees if each not in old_fees), listing.users_without_rates)
    )
    engine = Engine()
    for command in (*planner.funds.assets, *(planner.instruments.get(terms.id, terms) for terms in table)):
        engine.apply(1, command)
    for table_name, command in (*assets, *fees, *_calendar_steps(listing, None), *steps):
        if isinstance(event := engine.apply(1, command)[0], Rejected):
            raise ConfigError(f"{table_name}: {reject_text(event.reason)}")
    return [*assets, *fees, *_calendar_steps(listing, previous), *steps]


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
                if isinstance(command, Asset) and error.reason == RejectReason.UNKNOWN_COMMAND:
                    raise ConfigError(f"{table_name}: assets need logic version 8; upgrade the venue first") from None
                raise ConfigError(f"{table_name}: {error}; earlier tables were applied") from None


def _calendar_steps(listing: Listing, previous: Listing | None) -> Iterator[Step]:
    for calendar in listing.calendars:
        if previous is None or calendar not in previous.calendars:
            yield from ((f"[calendar.{calendar.name}]", command) for command in calendar.commands())


def _instrument_steps(
    listing: Listing, previous: Listing | None, table: InstrumentTable, planner: FundsPlanner
) -> Iterator[Step]:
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
        if terms.id in table.retired:
            continue
        funding = None if previous and old and old.funding == entry.funding else entry.funding
        try:
            if terms.id in table:
                commands = planner.update(terms, funding, is_start=previous is None) if funding else []
            elif entry.symbol in table:
                commands = planner.amend(table[entry.symbol].id, terms, funding)
            else:
                commands = [entry.funding.command(terms, None) if entry.funding else terms]
        except ConfigError as error:
            raise ConfigError(f"{table_name}: {error}") from None
        if commands == [terms] and (listing.assets or planner.funds.assets):
            log.warning("a new instrument has no base and quote, and so no funds check", table=table_name)
        yield from ((table_name, command) for command in (*commands, AssignCalendar(terms.id, entry.calendar)))
