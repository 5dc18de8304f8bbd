"""Chooses the parts of a listing that a host applies: the edits of its venue file, not its content."""

import hashlib
from collections.abc import Collection, Mapping, Sequence
from dataclasses import astuple, replace

from seriatim.engine import AssignCalendar, Calendar, InstrumentTable
from seriatim.venue.funds_plan import FundsPlanner
from seriatim.venue.listing import InstrumentEntry, Listing, Step, plan_steps

Digests = dict[str, str]
"""A digest for each calendar and asset, for a user's fees, and for an instrument's sizes, calendar and fees."""


def digests_of(listing: Listing) -> Digests:
    """The parts of a listing that can be edited separately."""
    texts = {f"[calendar.{calendar.name}]": _calendar_text(calendar) for calendar in listing.calendars}
    for entry in listing.instruments:
        texts[_sizes(entry)] = f"{entry.tick_size.normalize()} {entry.lot_size.normalize()}"
        texts[_assignment(entry)] = entry.calendar
        if entry.funding:
            texts[_funding(entry)] = " ".join(map(str, astuple(entry.funding)))
    texts |= {f"[asset.{asset.name}]": str(asset.decimals) for asset in listing.assets}
    texts |= {user_fees(each.owner): f"{each.maker_fee} {each.taker_fee}" for each in listing.fees}
    return {name: hashlib.sha256(text.encode()).hexdigest()[:16] for name, text in texts.items()}


def additions(listing: Listing, table: InstrumentTable, planner: FundsPlanner, recorded: Collection[str]) -> set[str]:
    """The parts that the venue has never had. Nothing else is taken from a file of unknown age."""
    calendars = {calendar.name for calendar in planner.settings.engine.calendars} if listing.calendars else ()
    new = [entry for entry in listing.instruments if not table.history(entry.symbol)]
    names = {f"[calendar.{calendar.name}]" for calendar in listing.calendars if calendar.name not in calendars}
    names |= {f"[asset.{asset.name}]" for asset in listing.assets}
    names |= {user_fees(each.owner) for each in listing.fees if each.owner not in planner.user_rates} - {*recorded}
    unfunded = {terms.symbol for terms in table if terms.id not in planner.instruments} | {each.symbol for each in new}
    names |= {_funding(entry) for entry in listing.instruments if entry.funding and entry.symbol in unfunded}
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
        funding = entry.funding if _funding(entry) in chosen or entry.symbol not in table else None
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


def _funding(entry: InstrumentEntry) -> str:
    return f"[instrument.{entry.symbol}] fees"


def _sizes(entry: InstrumentEntry) -> str:
    return f"[instrument.{entry.symbol}] sizes"


def _assignment(entry: InstrumentEntry) -> str:
    return f"[instrument.{entry.symbol}] calendar"


def _calendar_text(calendar: Calendar) -> str:
    days = *calendar.weekdays.items(), *calendar.dates.items()
    phases = (f"{day} {sorted((str(at), int(phase)) for at, phase in hours.items())}" for day, hours in days)
    return " ".join((calendar.zone, *sorted(phases)))
