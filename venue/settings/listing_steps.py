"""Turns the planner's writes of assets, fees, calendars and instruments into the engine's commands."""

from dataclasses import replace
from datetime import date, time
from decimal import Decimal
from itertools import count

from seriatim.cluster.settings.differences import kind_of
from seriatim.cluster.settings.listing import DAYS, Listed
from seriatim.cluster.settings.planner import Objection, Value, Writes
from seriatim.engine import (
    AmendInstrument,
    Asset,
    AssignCalendar,
    Calendar,
    Command,
    Engine,
    FundedInstrument,
    Instrument,
    Rejected,
    SetFees,
    SetHalt,
    TradingPhase,
)
from seriatim.engine.amounts import rate_text
from seriatim.engine.reasons import reject_text
from seriatim.errors import ConfigError
from seriatim.venue.funding import Funding, asset_named, check_sizes

LOGIC_VERSIONS = {"timezone": 7, "calendar": 7, "decimals": 8, "maker-fee": 8}
"""The first logic version for an entry that has this field."""


class _Pending(ConfigError):
    """The change is valid, but not possible now."""


class ListingSteps:
    """The `commands` of each entry, or its objection. They run on a scratch engine, so that nothing is sent of a change
    that the venue would reject.
    """

    def __init__(self, listed: Listed, writes: Writes) -> None:
        self.commands: dict[str, list[Command]] = {}
        self.objections: dict[str, Objection] = {}
        self._listed, self._new_ids, engine = listed, count(listed.next_id), _scratch_engine(listed, writes)
        assets = ((name, value) for name, value in (writes | listed.values).items() if kind_of(name) == "asset")
        self._assets = tuple(_asset(name, value) for name, value in assets if value)
        for name, value in writes.items():
            try:
                commands = self._commands(name, value or {})
                for command in commands:
                    if isinstance(event := engine.apply(1, command)[0], Rejected):
                        raise ConfigError(reject_text(event.reason))
                self.commands[name] = commands
            except ConfigError as error:
                self.objections[name] = Objection("pending" if isinstance(error, _Pending) else "invalid", str(error))

    def _commands(self, name: str, value: Value) -> list[Command]:
        (kind, _, own_name), held = name.partition("/"), self._listed.values.get(name)
        if (needed := max((LOGIC_VERSIONS.get(each, 0) for each in value), default=0)) > self._listed.logic_version > 0:
            raise _Pending(f"it needs logic version {needed}; upgrade the venue first")
        if kind == "asset":
            if held:
                raise ConfigError(f"it has {held['decimals']} decimals for good; for others, name a new asset")
            return [_asset(name, value)]
        if kind == "fees":
            return [SetFees(rate_of(value, "maker-fee"), rate_of(value, "taker-fee"), owner=own_name)]
        return [*calendar_of(name, value).commands()] if kind == "calendar" else self._instrument(name, value, held)

    def _instrument(self, name: str, value: Value, held: Value | None) -> list[Command]:
        old_id = self._listed.ids.get(name, 0)
        keeps_id = held is not None and _terms(name, held, 0) == _terms(name, value, 0)
        terms = _terms(name, value, old_id if keeps_id else next(self._new_ids))
        current = _funded(terms, held or {}, None)
        wanted = _funded(terms, value, current)
        self._check_assets(current, wanted)
        needs_empty_book = wanted is not None and (current is None or current.fee_cap != wanted.fee_cap)
        commands: list[Command] = [wanted] if wanted and wanted != current else []
        if held is None:
            commands = commands or [terms]
        elif not keeps_id:
            commands.insert(0, AmendInstrument(old_id, terms))
            if needs_empty_book and old_id not in self._listed.halted:
                # The successor inherits the halt, so no order can enter before it has its assets and cap.
                commands = [SetHalt(old_id, on=True), *commands, SetHalt(terms.id, on=False)]
        elif wanted and needs_empty_book and old_id in self._listed.with_orders:
            raise _Pending(_live_orders_text(current, wanted))
        calendar = value.get("calendar", "")
        is_assigned = calendar == (held or {}).get("calendar", "") and (keeps_id or not calendar)
        return commands if is_assigned else [*commands, AssignCalendar(terms.id, calendar)]

    def _check_assets(self, current: FundedInstrument | None, wanted: FundedInstrument | None) -> None:
        if current and not wanted:
            raise ConfigError("a funds check is permanent; keep base and quote")
        if current and wanted and (current.base, current.quote) != (wanted.base, wanted.quote):
            raise ConfigError(f"it trades {current.base} for {current.quote} for good; for others, list a new symbol")
        if wanted:
            check_sizes(wanted.terms, *(asset_named(name, self._assets) for name in (wanted.base, wanted.quote)))


def calendar_of(name: str, value: Value) -> Calendar:
    """The inverse of `calendar_value`."""
    days = {
        day: {time.fromisoformat(at): TradingPhase[phase] for at, phase in map(str.split, hours)}
        for day, hours in value.items()
        if day != "timezone"
    }
    weekdays = {number: days.pop(day) for number, day in enumerate(DAYS, 1) if day in days}
    dates = {date.fromisoformat(day): hours for day, hours in days.items()}
    return Calendar(name.partition("/")[2], value["timezone"], weekdays, dates)


def rate_of(value: Value, name: str) -> Decimal | None:
    """A field in percent, as a fraction."""
    return Decimal(f"{value[name].removesuffix('%')}e-2") if name in value else None


def _asset(name: str, value: Value) -> Asset:
    return Asset(name.partition("/")[2], value["decimals"])


def _terms(name: str, value: Value, instrument: int) -> Instrument:
    return Instrument(instrument, name.partition("/")[2], Decimal(value["tick-size"]), Decimal(value["lot-size"]))


def _funded(terms: Instrument, value: Value, current: FundedInstrument | None) -> FundedInstrument | None:
    if "base" not in value:
        return None
    maker, taker = (rate_of(value, name) or Decimal(0) for name in ("maker-fee", "taker-fee"))
    return Funding(value["base"], value["quote"], maker, taker, rate_of(value, "fee-cap")).command(terms, current)


def _live_orders_text(current: FundedInstrument | None, wanted: FundedInstrument) -> str:
    if current is None:
        return "it has live orders, which hold no funds; cancel them before you add base and quote"
    return (
        f"its live orders hold fees of {rate_text(current.fee_cap)}, so fee-cap cannot become "
        f"{rate_text(wanted.fee_cap)}; keep the rates within the cap, or cancel the orders first"
    )


def _scratch_engine(listed: Listed, writes: Writes) -> Engine:
    engine = Engine()
    for name, value in listed.values.items():
        commands: list[Command] = []
        if kind_of(name) == "asset":
            commands = [_asset(name, value)]
        elif kind_of(name) == "calendar":  # this machine may lack its zone
            commands = [*replace(calendar_of(name, value), zone="UTC").commands()]
        elif name in listed.ids and name in writes:
            commands = [_funded(terms := _terms(name, value, listed.ids[name]), value, None) or terms]
        for command in commands:
            engine.apply(1, command)
    return engine
