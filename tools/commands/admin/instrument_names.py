"""Instruments on the command line, named by ID or by symbol."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from typing import Any, Self

import click

from seriatim._transport.state_query import look_up_symbol
from seriatim.client import fetch_instruments
from seriatim.config import ClientConfig
from seriatim.engine import Command, Instrument, InstrumentTable
from seriatim.errors import ConfigError, FollowRefused, NoAnswer, NoRecorder
from seriatim.tools.commands.admin.param_types import ID
from seriatim.venue.values import Symbol

LISTED_MAX = 8
"""Maximum number of symbols or IDs in an error message."""
HINT_TIMEOUT_S = 2.0
"""Time to wait for a recorder that is only needed for a better error message."""


class BySymbol(int):
    """An instrument named by its symbol. Its integer value is 0; `resolve_instrument` resolves it."""

    def __new__(cls, symbol: str) -> Self:
        instance = super().__new__(cls)
        instance.symbol = symbol
        return instance

    symbol: str


class InstrumentName(click.ParamType):
    """An instrument ID, or a BySymbol. A symbol that consists of digits is written as `symbol:7203`."""

    name = "instrument"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        if isinstance(value, str) and not value.isdecimal():
            return BySymbol(Symbol().convert(value.removeprefix("symbol:"), param, ctx))
        return ID(value, param, ctx)


def resolve_instrument(instrument: int, listed: Iterable[tuple[int, str]]) -> int:
    """Resolve an instrument against (ID, symbol) pairs. Raises ConfigError if its symbol is unknown or ambiguous."""
    if not isinstance(instrument, BySymbol):
        return instrument
    listed = list(listed)
    ids = [instrument_id for instrument_id, symbol in listed if symbol == instrument.symbol]
    if len(ids) == 1:
        return ids[0]
    if ids:
        raise ConfigError(f"instruments {abbreviate(ids)} have the symbol {instrument.symbol}; name one by its ID")
    symbols = abbreviate(sorted({symbol for _, symbol in listed}))
    raise ConfigError(f"no instrument has the symbol {instrument.symbol}; symbols: {symbols}")


def resolve_terms(instrument: int, table: InstrumentTable) -> Instrument:
    """The definition with this ID, or the listed one with this symbol. Raises ConfigError or InstrumentLookupError."""
    if isinstance(instrument, BySymbol) and instrument.symbol not in table and table.history(instrument.symbol):
        return table[instrument.symbol]  # raises an error that reports the renaming or delisting
    return table[resolve_instrument(instrument, ((terms.id, terms.symbol) for terms in table))]


def resolve_history(names: Iterable[int], table: InstrumentTable) -> frozenset[int]:
    """Resolve names to IDs. A symbol expands to every ID, past and present, of the instrument that last used it."""
    ids: set[int] = set()
    for name in names:
        if not isinstance(name, BySymbol):
            ids.add(name)
            continue
        former = [] if name.symbol in table else table.history(name.symbol)
        current = table.current(former[-1].id) if former else resolve_terms(name, table)
        ids |= {current.id, *(each for each in table.retired if table.current(each) == current)}
    return frozenset(ids)


def abbreviate(names: list[Any]) -> str:
    """The first few names as text."""
    more = f" and {len(names) - LISTED_MAX:,} more" if len(names) > LISTED_MAX else ""
    return ", ".join(map(str, names[:LISTED_MAX])) + more or "none yet"


def resolve_symbol(command: Command, config: ClientConfig) -> Command:
    """The command with its symbol resolved to an ID by the node. Raises ConfigError or NoAnswer."""
    instrument = getattr(command, "instrument", None)
    if not isinstance(instrument, BySymbol):
        return command
    found = look_up_symbol(config, instrument.symbol)
    if found.matches == 1:
        return replace(command, instrument=found.instrument)
    if found.matches is None:
        return replace(command, instrument=_resolve_by_recorder(instrument, config))
    with suppress(NoAnswer, FollowRefused):  # its error names the other symbols, or a renaming
        _resolve_by_recorder(instrument, replace(config, timeout_s=min(config.timeout_s, HINT_TIMEOUT_S)))
    if found.matches:
        raise ConfigError(f"{found.matches} instruments have the symbol {instrument.symbol}; name one by its ID")
    raise ConfigError(f"no instrument has the symbol {instrument.symbol}; `seriatim admin show` lists them")


def _resolve_by_recorder(instrument: BySymbol, config: ClientConfig) -> int:
    try:
        table = fetch_instruments(config)
    except NoRecorder as error:
        raise NoRecorder(f"{error}, or name the instrument by its ID instead of {instrument.symbol}") from error
    return resolve_terms(instrument, table).id
