"""Chooses the parts of a listing that a host applies: the edits of its venue file, not its content."""

import hashlib
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import TypeVar

from seriatim.engine import AssignCalendar, Calendar, InstrumentTable, SetFees
from seriatim.errors import ConfigError
from seriatim.venue.funding import Funding
from seriatim.venue.funds_plan import FundsPlanner
from seriatim.venue.listing import InstrumentEntry, Listing, Step, plan_steps

Digests = dict[str, str]
"""A digest for each calendar and asset, for a user's fees, and for an instrument's sizes, calendar and fees. That of a
part with several keys has one word per key.
"""
Part = TypeVar("Part", InstrumentEntry, Funding, SetFees)

SIZE_KEYS = "tick_size", "lot_size"
RATE_KEYS = "maker_fee", "taker_fee"
FUNDING_KEYS = "base", "quote", *RATE_KEYS, "fee_cap"


def digests_of(listing: Listing) -> Digests:
    """The parts of a listing that can be edited separately."""
    digests = {f"[calendar.{calendar.name}]": _digest(_calendar_text(calendar)) for calendar in listing.calendars}
    for entry in listing.instruments:
        digests[_sizes(entry)] = _digest_keys(entry, SIZE_KEYS)
        digests[_assignment(entry)] = _digest(entry.calendar)
        if entry.funding:
            digests[instrument_fees(entry.symbol)] = _digest_keys(entry.funding, FUNDING_KEYS)
    digests |= {f"[asset.{asset.name}]": _digest(asset.decimals) for asset in listing.assets}
    return digests | {user_fees(each.owner): _digest_keys(each, RATE_KEYS) for each in listing.fees}


def merge_edits(listing: Listing, before: Digests, table: InstrumentTable, planner: FundsPlanner) -> Listing:
    """Give the keys that are unchanged since `before` the venue's values, because one command sets a whole part. Raises
    ConfigError if a rate then exceeds its cap.
    """

    def merged(name: str, part: Part, keys: Sequence[str], current: object) -> Part:
        if current is None or name not in before:
            return part
        values = {key: getattr(part, key) for key in keys}
        old = zip(keys, before[name].split(), strict=False)
        kept = (key for key, digest in old if values[key] is not None and digest == _digest(values[key]))
        try:
            return replace(part, **{key: getattr(current, key) for key in kept})
        except ConfigError as error:
            raise ConfigError(f"{name}, with the cluster's values for the unedited keys: {error}") from None

    def merged_entry(entry: InstrumentEntry) -> InstrumentEntry:
        if entry.symbol not in table:
            return entry
        terms, name = table[entry.symbol], instrument_fees(entry.symbol)
        funding = entry.funding and merged(name, entry.funding, FUNDING_KEYS, planner.instruments.get(terms.id))
        return merged(_sizes(entry), replace(entry, funding=funding), SIZE_KEYS, terms)

    fees = (merged(user_fees(each.owner), each, RATE_KEYS, planner.user_rates.get(each.owner)) for each in listing.fees)
    return replace(listing, instruments=tuple(map(merged_entry, listing.instruments)), fees=tuple(fees))


def additions(listing: Listing, table: InstrumentTable, planner: FundsPlanner, recorded: Collection[str]) -> set[str]:
    """The parts that the venue has never had. Nothing else is taken from a file of unknown age."""
    calendars = {calendar.name for calendar in planner.settings.engine.calendars} if listing.calendars else ()
    new = [entry for entry in listing.instruments if not table.history(entry.symbol)]
    names = {f"[calendar.{calendar.name}]" for calendar in listing.calendars if calendar.name not in calendars}
    names |= {f"[asset.{asset.name}]" for asset in listing.assets}
    names |= {user_fees(each.owner) for each in listing.fees if each.owner not in planner.user_rates} - {*recorded}
    unfunded = {terms.symbol for terms in table if terms.id not in planner.instruments} | {each.symbol for each in new}
    names |= {
        instrument_fees(entry.symbol) for entry in listing.instruments if entry.funding and entry.symbol in unfunded
    }
    return names | {*map(_sizes, new), *map(_assignment, new)}


def never_applied(edits: Digests, versions: Mapping[str, Sequence[str]]) -> set[str]:
    """The edits that no host has applied. Any other is in effect, or was superseded while this host was down."""
    return {name for name, digest in edits.items() if digest not in versions.get(name, ())}


def plan_edits(
    listing: Listing, chosen: Collection[str], table: InstrumentTable, planner: FundsPlanner, *, is_reload: bool
) -> list[Step]:
    """The commands for the `chosen` parts. Raises ConfigError."""
    entries: list[InstrumentEntry] = []
    skipped = {f"[calendar.{calendar.name}]" for calendar in listing.calendars}.difference(chosen)
    for entry in listing.instruments:
        funding = entry.funding if instrument_fees(entry.symbol) in chosen or entry.symbol not in table else None
        if _sizes(entry) in chosen:
            entries.append(replace(entry, funding=funding))
        elif (funding or _assignment(entry) in chosen) and entry.symbol in table:
            terms = table[entry.symbol]
            entries.append(replace(entry, tick_size=terms.tick_size, lot_size=terms.lot_size, funding=funding))
        if _assignment(entry) not in chosen and entry.symbol in table:
            skipped.add(_assignment(entry))
    fees = tuple(each for each in listing.fees if user_fees(each.owner) in chosen)
    edited = replace(listing, instruments=tuple(entries), fees=fees)
    steps = plan_steps(edited, Listing() if is_reload else None, table, planner)
    return [
        (name, command)
        for name, command in steps
        if (f"{name} calendar" if isinstance(command, AssignCalendar) else name) not in skipped
    ]


def user_fees(user: str | None) -> str:
    """The name of the part that has a user's rates."""
    return f"[user.{user}] fees"


def instrument_fees(symbol: str) -> str:
    """The name of the part that has an instrument's assets, rates and cap."""
    return f"[instrument.{symbol}] fees"


def _digest(value: object) -> str:
    return hashlib.sha256(str(value.normalize() if isinstance(value, Decimal) else value).encode()).hexdigest()[:16]


def _digest_keys(part: object, keys: Sequence[str]) -> str:
    return " ".join(_digest(getattr(part, key)) for key in keys)


def _sizes(entry: InstrumentEntry) -> str:
    return f"[instrument.{entry.symbol}] sizes"


def _assignment(entry: InstrumentEntry) -> str:
    return f"[instrument.{entry.symbol}] calendar"


def _calendar_text(calendar: Calendar) -> str:
    days = *calendar.weekdays.items(), *calendar.dates.items()
    phases = (f"{day} {sorted((str(at), int(phase)) for at, phase in hours.items())}" for day, hours in days)
    return " ".join((calendar.zone, *sorted(phases)))
