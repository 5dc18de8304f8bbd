"""Chooses the instruments and calendars that a host applies: the edits of its venue file, not its content."""

import hashlib
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from seriatim.engine import AssignCalendar, Calendar, InstrumentTable
from seriatim.venue.listing import InstrumentEntry, Listing, Step, plan_steps

Digests = dict[str, str]
"""A digest for each `[calendar.NAME]`, `[instrument.SYMBOL] sizes` and `[instrument.SYMBOL] calendar`."""


def digests_of(listing: Listing) -> Digests:
    """The parts of a listing that can be edited separately."""
    texts = {f"[calendar.{calendar.name}]": _calendar_text(calendar) for calendar in listing.calendars}
    for entry in listing.instruments:
        texts[_sizes(entry)] = f"{entry.tick_size.normalize()} {entry.lot_size.normalize()}"
        texts[_assignment(entry)] = entry.calendar
    return {name: hashlib.sha256(text.encode()).hexdigest()[:16] for name, text in texts.items()}


def additions(listing: Listing, table: InstrumentTable, calendars: Collection[str]) -> set[str]:
    """The parts that the venue has never had. Nothing else is taken from a file of unknown age."""
    new = [entry for entry in listing.instruments if not table.history(entry.symbol)]
    names = {f"[calendar.{calendar.name}]" for calendar in listing.calendars if calendar.name not in calendars}
    return names | {*map(_sizes, new), *map(_assignment, new)}


def never_applied(edits: Digests, versions: Mapping[str, Sequence[str]]) -> set[str]:
    """The edits that no host has applied. Any other is in effect, or was superseded while this host was down."""
    return {name for name, digest in edits.items() if digest not in versions.get(name, ())}


def plan_edits(listing: Listing, chosen: Collection[str], table: InstrumentTable, *, is_reload: bool) -> list[Step]:
    """The commands for the `chosen` parts. Raises ConfigError."""
    entries: list[InstrumentEntry] = []
    skipped = {f"[calendar.{calendar.name}]" for calendar in listing.calendars}.difference(chosen)
    for entry in listing.instruments:
        if _sizes(entry) in chosen:
            entries.append(entry)
        elif _assignment(entry) in chosen and entry.symbol in table:
            terms = table[entry.symbol]
            entries.append(replace(entry, tick_size=terms.tick_size, lot_size=terms.lot_size))
        if _assignment(entry) not in chosen and entry.symbol in table:
            skipped.add(_assignment(entry))
    steps = plan_steps(replace(listing, instruments=tuple(entries)), Listing() if is_reload else None, table)
    return [
        (name, command)
        for name, command in steps
        if (f"{name} calendar" if isinstance(command, AssignCalendar) else name) not in skipped
    ]


def _sizes(entry: InstrumentEntry) -> str:
    return f"[instrument.{entry.symbol}] sizes"


def _assignment(entry: InstrumentEntry) -> str:
    return f"[instrument.{entry.symbol}] calendar"


def _calendar_text(calendar: Calendar) -> str:
    days = *calendar.weekdays.items(), *calendar.dates.items()
    phases = (f"{day} {sorted((str(at), int(phase)) for at, phase in hours.items())}" for day, hours in days)
    return " ".join((calendar.zone, *sorted(phases)))
